/* Describes the marks of maintenance that an operator may have forgotten. */
#include "console/features/healing/conditions.h"

#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/planned_outages.h"

/* A mark on a broker that is down appears as the obstacle of its rebuild. */
static bool is_forgotten(const struct model *m, const struct model_maintenance *mark)
{
    enum { HOUR_MS = 3600000 };
    return model_broker_is_alive(m, mark->broker) && m->taken_ms - mark->since_ms > HOUR_MS &&
           planned_outage_find(m, mark->broker) == NULL;
}

static int64_t count_forgotten_marks(const struct model *m)
{
    const struct model_healing *h = model_healing_of(m);
    return ARRAY_SUM(int64_t, mark, h->marks, h->mark_count, is_forgotten(m, mark));
}

static void describe_forgotten_mark(const struct model *m, struct model_cause *out)
{
    const struct model_healing *h = model_healing_of(m);
    const struct model_maintenance *first =
        ARRAY_FIND(mark, h->marks, h->mark_count, is_forgotten(m, mark));
    ASSERT(first != NULL);
    text_add(out->what, "broker %d has been in maintenance for %s", (int)first->broker,
             TEXT_AGE(m->taken_ms - first->since_ms));
    text_add(out->symptoms, "self-healing ignores %s running broker%s",
             TEXT_COUNT(count_forgotten_marks(m)), text_plural(count_forgotten_marks(m)));
    text_add(out->remedy, ": barnabas broker return-leaders %d", (int)first->broker);
    cause_add_broker(out, first->broker);
}

/* clang-format off */
const struct health_condition healing_conditions[] = {
    {.after = MODEL_REASON_NO_RACK, .order = 1,
        .key = "maintenance_forgotten", .severity = MODEL_HEALTH_OK,
        .what = "brokers in maintenance",
        .cause = "a running broker was marked over an hour ago, and would not be rebuilt",
        .advice = "if the work is done, end the maintenance",
        .view = "self-healing", .unfiltered = true,
        .count = count_forgotten_marks, .describe = describe_forgotten_mark,
        .no_alert = "No metric counts the marks."},
    {},
};
/* clang-format on */
