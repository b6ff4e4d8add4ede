/* Describes unavailable Connect clusters and failed connectors. */
#include "console/core/health/condition_causes.h"

#include "console/base/advice.h"
#include "console/core/snapshot/connect.h"

int64_t connect_count_unavailable(const struct model *m)
{
    return ARRAY_SUM(int, c, connect_of(m)->clusters, connect_of(m)->cluster_count,
                     c->error != NULL);
}

void connect_describe_unavailable(const struct model *m, struct model_cause *out)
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

int64_t connect_count_failed(const struct model *m)
{
    return ARRAY_SUM(int, c, connect_of(m)->connectors, connect_of(m)->connector_count,
                     connector_has_failed(c));
}

int connect_describe_failed(const struct model *m, const struct model_reason *r,
                            struct model_cause *out)
{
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
        if (count == MODEL_MAX_CONNECTOR_CAUSES && r->count > count) {
            text_add(cause->what, "%s more connectors failed", TEXT_COUNT(r->count - count + 1));
            text_add(cause->remedy, "%s", r->advice);
            break;
        }
        cause->connector = c->id;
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
