#include "console/features/partitions/controller_plan.h"

#include "common/wire/kafka_error.h"
#include "console/client/admin/private_apis.h"
#include "console/core/engine/selection.h"
#include "console/core/snapshot/healing.h"

void controller_plan_resolve(struct action_spec *spec, const struct model *m,
                             enum healing_trigger trigger)
{
    if (m->healing != NULL || m->awaits_healing) {
        struct controller_plan unasked = {.trigger = trigger};
        spec->data = arena_dup(&spec->arena, &unasked, sizeof unasked);
        spec->query = controller_plan_query;
        spec->planning_ms = CONTROLLER_PLAN_TIMEOUT_MS;
    }
}

static void read_response(struct action_query *q, const struct admin_result *result, void *item)
{
    const struct alter_self_healing_response *response = result->response;
    struct controller_plan *out = item;
    struct arena *arena = &q->action->spec.arena;
    enum kafka_error code = response->error_code;
    out->is_pending =
        kafka_error_retriable(code) || response->preview.state == HEALING_PREVIEW_PENDING;
    if (code == KAFKA_INVALID_REQUEST || code == KAFKA_INVALID_REPLICATION_FACTOR) {
        out->refusal = wire_str_dup(arena, response->error_message);
    } else if (code == KAFKA_NONE && response->preview.state == HEALING_PREVIEW_READY) {
        response = admin_copy_response(result, arena);
        out->preview = &response->preview;
    }
}

void controller_plan_query(struct action_query *q, const struct action_spec *spec,
                           const struct model *m)
{
    struct controller_plan *out = spec->data;
    if (out->asked_ms == 0) {
        out->asked_ms = q->started_ms;
        out->is_pending = !spec->copy.is_exact;
    }
    out->is_pending &= (m->awaits_healing || model_stores_intents(m)) &&
                       q->started_ms - out->asked_ms < CONTROLLER_PLAN_TIMEOUT_MS;
    if (!out->is_pending || m->awaits_healing) {
        return;
    }
    int32_t *ids = arena_array(&q->arena, SELECTION_MAX_BROKERS, sizeof *ids);
    int count = selection_brokers(spec, ids).count;
    /* The controller previews one goal at a time. It only validates those of several brokers. */
    struct alter_self_healing_request body = {
        .operation = HEALING_START,
        .trigger = (int8_t)out->trigger,
        .broker_ids = {.items = ids, .count = ids[0] == MODEL_NO_BROKER ? 0 : count},
        .validate_only = true,
        .preview_id = count > 1 ? 0 : out->asked_ms};
    q->is_optional = true; /* The next query repeats a request that fails. */
    admin_alter_self_healing(action_query_admin(q, read_response, out), body);
}

struct planning_outcome *controller_plan_outcomes(const struct controller_plan *from,
                                                  const struct planning *input,
                                                  const struct model *m, struct arena *arena)
{
    struct planning_outcome *all = planning_outcomes(input, &(struct placement){0}, arena);
    FOR_EACH_ITEM(entry, from->preview->entries) {
        const struct model_topic *t = model_find_topic(m, wire_str_dup(arena, entry->topic));
        const struct model_partition *p =
            t != NULL ? model_find_partition(m, t->name, entry->partition) : NULL;
        if (p == NULL) {
            continue; /* The totals count it. */
        }
        struct planning_outcome *out =
            &all[input->first_of_topic[t - m->topics] + (p - t->partitions)];
        struct action_brokers target = {entry->target_replicas.items, entry->target_replicas.count};
        if (entry->cancels) {
            out->cancels = model_is_reassigning(p);
        } else if (target.count <= 0) {
            out->obstacle = arena_strdup(arena, TEXT_SAFE(wire_str_dup(arena, entry->cause)));
        } else if (target.count == p->replica_count) {
            /* Every move but that of a rebuild ends with the election of the preferred leader. */
            bool keeps_leader = from->trigger == HEALING_REBUILD;
            struct placement_change change = {.replicas = target.ids,
                                              .replica_count = target.count,
                                              .leader = keeps_leader ? p->leader : target.ids[0]};
            out->change = arena_dup(arena, &change, sizeof change);
        }
    }
    return all;
}

void controller_plan_describe(struct action_plan *plan, const struct controller_plan *from)
{
    if (from == NULL || from->preview == NULL) {
        PLAN_DETAIL(plan, "run by",
                    "the controller, which gave no plan and may choose other moves");
        return;
    }
    const struct alter_self_healing_response_preview *preview = from->preview;
    PLAN_DETAIL(plan, "run by", "the controller; its plan has %d move%s of %s, %d blocked",
                (int)preview->move_count, text_plural(preview->move_count),
                TEXT_SIZE(preview->move_bytes), (int)preview->blocked_count);
    if (preview->entries.count < (int64_t)preview->move_count + preview->blocked_count) {
        PLAN_NOTE(plan, "The list and the other figures cover only the first %d moves.",
                  (int)preview->entries.count);
    }
    const struct alter_self_healing_response_entry *disk =
        ARRAY_FIND(e, preview->entries.items, preview->entries.count, e->topic.size == 0);
    if (disk != NULL) {
        PLAN_NOTE(plan, "The work will be blocked: %s.",
                  TEXT_SAFE(wire_str_dup(&plan->arena, disk->cause)));
    }
}
