/* Describes unavailable Connect clusters and failed connectors. */
#include "console/base/advice.h"
#include "console/features/connect/facts.h"

static int64_t connect_count_unavailable(const struct model *m)
{
    return ARRAY_SUM(int, c, connect_of(m)->clusters, connect_of(m)->cluster_count,
                     c->error != NULL);
}

static void connect_describe_unavailable(const struct model *m, struct model_cause *out)
{
    text_add(out->what, "cannot read Connect cluster%s", text_plural(connect_count_unavailable(m)));
    FOR_EACH(c, connect_of(m)->clusters, connect_of(m)->cluster_count) {
        if (c->error != NULL) {
            bool is_first = out->symptoms[0] == '\0';
            text_add(out->what, "%s %s", is_first ? "" : ",", c->name);
            text_add(out->symptoms, "%s%s", is_first ? "" : "; ", c->error);
        }
    }
}

static bool connector_has_failed(const struct model_connector *c)
{
    return c->last_seen_ms == 0 && connector_worst_status(c)->state == CONNECT_FAILED;
}

static int64_t connect_count_failed(const struct model *m)
{
    return ARRAY_SUM(int, c, connect_of(m)->connectors, connect_of(m)->connector_count,
                     connector_has_failed(c));
}

static int connect_describe_failed(const struct model *m, const struct model_reason *r,
                                   struct model_cause *out)
{
    enum { MAX_CAUSES = 5 };
    int count = 0;
    FOR_EACH_CONNECTOR(c, m) {
        if (!connector_has_failed(c)) {
            continue;
        }
        const struct connect_status *worst = connector_worst_status(c);
        int failed = connector_count_tasks(c, CONNECT_FAILED);
        struct model_cause *cause = &out[count++];
        *cause =
            (struct model_cause){r->id, r->severity, .since_ms = r->count == 1 ? r->since_ms : 0};
        if (count == MAX_CAUSES && r->count > count) {
            text_add(cause->what, "%s more connectors failed", TEXT_COUNT(r->count - count + 1));
            text_add(cause->remedy, "%s", r->advice);
            break;
        }
        cause->subject = (struct cause_subject){"connector", c->id};
        text_add(cause->what, "%sconnector %s failed",
                 worst == &c->status ? ""
                 : failed == 1       ? TEXT_FORMAT("task %d of ", (int)worst->task)
                                     : TEXT_FORMAT("%d tasks of ", failed),
                 c->id);
        text_add(cause->symptoms, "%s", worst->cause != NULL ? worst->cause : "");
        advice_add(cause->remedy, "see: barnabas connector describe %s", ADVICE_NAME(c->id));
    }
    return count;
}

/* clang-format off */
const struct health_condition connect_conditions[] = {
    {.after = MODEL_REASON_COMPACTION_STALLED, .order = 1,
        .key = "connect_unavailable", .severity = MODEL_HEALTH_WARNING,
        .what = "Connect clusters unavailable",
        .cause = "the state of their connectors is unknown",
        .advice = "check the workers",
        .view = "connectors", .unfiltered = true,
        .count = connect_count_unavailable, .describe = connect_describe_unavailable,
        .no_alert = "Kafka Connect has its own metrics."},
    {.after = MODEL_REASON_COMPACTION_STALLED, .order = 1,
        .key = "connector_failed", .severity = MODEL_HEALTH_WARNING,
        .what = "connectors failed",
        .cause = "Kafka Connect does not restart a failed task",
        .advice = "see: barnabas connector list",
        .view = "connectors", .name = "failed",
        .count = connect_count_failed, .describe_each = connect_describe_failed,
        .no_alert = "Kafka Connect has its own metrics."},
    {},
};
/* clang-format on */
