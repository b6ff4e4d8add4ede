/* Describes the data that brokers have set aside. */
#include "console/core/health/condition_causes.h"

#include "common/base/runbooks.h"
#include "console/base/advice.h"
#include "console/core/snapshot/storage/set_aside_report.h"

int64_t set_aside_count_unexplained(const struct model *m)
{
    return ARRAY_SUM(int64_t, b, m->brokers, m->broker_count,
                     set_aside_report_of(b)->unexplained.count);
}

int64_t set_aside_count_kept(const struct model *m)
{
    return ARRAY_SUM(int64_t, b, m->brokers, m->broker_count, set_aside_report_of(b)->kept.count);
}

void set_aside_describe_cause(const struct model *m, struct model_cause *out)
{
    bool is_unexplained = out->reason == MODEL_REASON_UNEXPLAINED;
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
