/* Describes the nodes that a console has marked for a restart or a retirement. */
#include "console/features/restart/conditions.h"

#include "console/core/snapshot/planned_outages.h"

enum { MAX_CAUSES = 4 };

static int64_t planned_outage_causes_count(const struct model *m)
{
    return planned_outages_of(m)->count;
}

static void describe_mark(const struct model *m, const struct planned_outage *mark,
                          struct model_cause *out)
{
    const char *role = model_find_broker(m, mark->node) != NULL ? "broker" : "node";
    text_add(out->symptoms, "marked %s ago", TEXT_AGE(MAX(model_now_ms(m) - mark->since_ms, 0)));
    if (planned_outage_is_abandoned(mark)) {
        text_add(out->what, "%s %d has an abandoned %s by %.100s", role, (int)mark->node,
                 planned_outage_purpose(mark), mark->owner);
        text_add(out->symptoms, ", its console silent for %s", TEXT_AGE(mark->silent_ms));
        planned_outage_advise(mark, out->remedy);
    } else {
        text_add(out->what, "%s %d is being %s by %.100s", role, (int)mark->node,
                 mark->is_retirement ? "retired" : "restarted", mark->owner);
        text_add(out->remedy, "wait until that has ended");
    }
    if (mark->next_nodes[0] != '\0') {
        text_add(out->symptoms, ", still to restart: %.60s%s", mark->next_nodes,
                 strlen(mark->next_nodes) > 60 ? "..." : "");
    }
    cause_add_broker(out, mark->node);
}

/* The abandoned marks come first, because only they need an operator. */
static int planned_outage_causes_describe(const struct model *m, const struct model_reason *r,
                                          struct model_cause *out)
{
    const struct model_planned_outages *all = planned_outages_of(m);
    int count = 0;
    for (int pass = 0; pass < 2; pass++) {
        FOR_EACH(mark, all->items, all->count) {
            if (count < MAX_CAUSES && planned_outage_is_abandoned(mark) == (pass == 0)) {
                out[count] = (struct model_cause){
                    .reason = r->id, .severity = r->severity, .since_ms = r->since_ms};
                describe_mark(m, mark, &out[count++]);
            }
        }
    }
    return count;
}

/* clang-format off */
const struct health_condition restart_conditions[] = {
    {.after = MODEL_REASON_GROUP_OUTAGE,
        .key = "planned_outage", .severity = MODEL_HEALTH_OK,
        .what = "planned outages",
        .cause = "a console has marked a node for a restart or a retirement",
        .advice = "wait; if that console has died, continue or end its run",
        .view = "brokers", .unfiltered = true,
        .count = planned_outage_causes_count, .describe_each = planned_outage_causes_describe,
        .no_alert = "An operator has asked for it, and a node that stays down has its own alert."},
    {},
};
/* clang-format on */
