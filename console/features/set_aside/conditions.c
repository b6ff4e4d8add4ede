/* Describes the data that brokers have set aside. */
#include "console/features/set_aside/conditions.h"

#include "common/base/runbooks.h"
#include "console/base/advice.h"
#include "console/core/snapshot/storage/set_aside_report.h"

static int64_t set_aside_count_unexplained(const struct model *m)
{
    return ARRAY_SUM(int64_t, b, m->brokers, m->broker_count,
                     set_aside_report_of(b)->unexplained.count);
}

static int64_t set_aside_count_kept(const struct model *m)
{
    return ARRAY_SUM(int64_t, b, m->brokers, m->broker_count, set_aside_report_of(b)->kept.count);
}

static void set_aside_describe_cause(const struct model *m, struct model_cause *out)
{
    bool is_unexplained = out->reason == health_condition_find("unexplained_data");
    struct set_aside_tally sum = {0};
    char brokers[TEXT_MAX] = "";
    int broker_count = 0;
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct set_aside_report *r = set_aside_report_of(b);
        const struct set_aside_tally *tally = is_unexplained ? &r->unexplained : &r->kept;
        if (tally->count > 0) {
            text_add(brokers, "%s%d", broker_count++ > 0 ? ", " : "", (int)b->id);
            cause_add_broker(out, b->id);
            sum.count += tally->count;
            sum.bytes = model_sum(sum.bytes, tally->bytes);
            sum.has_adoptable |= tally->has_adoptable;
            sum.unadoptable = text_or(sum.unadoptable, tally->unadoptable);
        }
    }
    text_add(out->what, "%s %s set aside on broker%s %s",
             is_unexplained ? "unexplained data" : "stray replicas or discarded records",
             is_unexplained ? "is" : "are", text_plural(broker_count), brokers);
    text_add(out->symptoms, "%s in %s item%s%s", TEXT_SIZE(sum.bytes), TEXT_COUNT(sum.count),
             text_plural(sum.count), is_unexplained ? ", which may be the last copy" : "");
    if (is_unexplained && sum.has_adoptable) {
        text_format(out->remedy, "if the metadata is empty or old, put the current one back; ");
        advice_add(out->remedy, "if it is lost (" RUNBOOK_LOST_METADATA
                                "), run: barnabas topic undelete --strays '*'; ");
        advice_add(out->remedy, "otherwise read and purge the items of: barnabas set-aside list");
    } else if (is_unexplained && sum.unadoptable != NULL) {
        text_format(out->remedy, "a lost cluster has left this; ");
        advice_add(out->remedy,
                   "once all its topics are adopted, run: barnabas set-aside purge topic=%s",
                   ADVICE_NAME(sum.unadoptable));
    }
}

/* clang-format off */
const struct health_condition set_aside_conditions[] = {
    {.after = MODEL_REASON_WRITES_FAIL,
        .key = "unexplained_data", .severity = MODEL_HEALTH_WARNING,
        .what = "set-aside items unexplained",
        .cause = "they may be the last copy of their records",
        .advice = "see the reasons with: barnabas set-aside list",
        .view = "set-aside", .name = "unexplained",
        .count = set_aside_count_unexplained, .describe = set_aside_describe_cause,
        .alerts[0] = {.name = "BarnabasUnexplainedData", .duration = "5m",
            .expr = "barnabas_set_aside_unexplained_items > 0",
            .summary = "{{ $labels.instance }} has data in {{ $labels.path }} that the metadata "
                "cannot explain.",
            .runbook = "The broker has [set aside](repair.md#set-aside-data) data "
                "that may be the last copy, "
                "and does not erase it by itself. `barnabas set-aside list` gives the reasons. "
                "If the cluster runs with empty or old metadata, put the current metadata back. "
                "If that is lost, [adopt the topics](runbooks.md#lost-metadata). Otherwise read "
                "each item "
                "with `barnabas set-aside consume ID`, and erase it with `barnabas set-aside "
                "purge ID`."}},
    {.after = MODEL_REASON_NO_RACK, .order = 2,
        .key = "data_set_aside", .severity = MODEL_HEALTH_OK,
        .what = "items set aside",
        .cause = "brokers keep stray replicas or discarded records",
        .advice = "see: barnabas set-aside list",
        .view = "set-aside", .unfiltered = true,
        .count = set_aside_count_kept, .describe = set_aside_describe_cause,
        .no_alert = "The data expires by itself, and is erased when space is needed."},
    {},
};
/* clang-format on */
