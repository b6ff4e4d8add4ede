/* Previews of goals. The planning job of plan.c computes them, so a preview is the first plan that
 * the request would have.
 *
 * Happy path: a request takes the only slot, the loop collects the replicas' sizes, a worker plans,
 * and a repetition of the request takes the result. Other clients repeat theirs meanwhile.
 *
 * Failure modes: a client that stops asking loses the slot. After a failover, the next repetition
 * starts the preview again. */
#include "broker/controller/healing/healing_internal.h"
#include "common/wire/reflection.h"

enum { ABANDONED_MS = 3000 };

void preview_answer(struct healing *healing, struct api_call *call, struct goal_id goal)
{
    const struct alter_self_healing_request *request = call->request;
    struct alter_self_healing_response *response = call->response;
    struct preview *result = &healing->preview.result;
    bool is_own = healing->preview.id == request->preview_id &&
                  result->goal.trigger == goal.trigger && result->goal.broker_id == goal.broker_id;
    bool is_abandoned = !is_own && healing->preview.state != PREVIEW_PLANNING &&
                        healing->observed_ms - healing->preview.asked_ms > ABANDONED_MS;
    ASSERT(request->validate_only);
    response->preview.state = HEALING_PREVIEW_PENDING;
    if (healing->preview.state == PREVIEW_IDLE || is_abandoned) {
        arena_free(&result->arena);
        *result = (struct preview){.goal = goal};
        healing->preview.id = request->preview_id;
        healing->preview.state = PREVIEW_REQUESTED;
        step_schedule(healing, 0);
    } else if (!is_own) {
        return;
    }
    healing->preview.asked_ms = healing->observed_ms;
    if (healing->preview.state == PREVIEW_READY) {
        wire_value_copy(wire_value_of(&wire_alter_self_healing_response, 0, response),
                        wire_value_view(&wire_alter_self_healing_response, 0, &result->response),
                        call->arena);
        response->preview.state = HEALING_PREVIEW_READY;
        arena_free(&result->arena);
        healing->preview.state = PREVIEW_IDLE;
    }
}

/* Returns NULL if the list is full. */
static struct alter_self_healing_response_entry *
add_entry(struct preview *preview, const struct image *image, struct partition_id partition)
{
    struct alter_self_healing_response_preview *plan = &preview->response.preview;
    if (plan->entries.count == HEALING_MAX_PREVIEW_ENTRIES) {
        return NULL;
    }
    if (plan->entries.count == 0) {
        ITEMS_RESERVE_EXACT(&preview->arena, plan->entries, HEALING_MAX_PREVIEW_ENTRIES);
    }
    const struct image_topic *topic = image_topic_by_id(image, &partition.topic_id);
    struct alter_self_healing_response_entry *entry = &plan->entries.items[plan->entries.count++];
    entry->topic = wire_str(topic != NULL ? arena_strdup(&preview->arena, topic->name) : "");
    entry->partition = partition.index;
    return entry;
}

void preview_add_move(struct preview *preview, const struct image *image,
                      const struct planned_move *move)
{
    struct alter_self_healing_response_entry *entry = add_entry(preview, image, move->partition);
    if (entry != NULL) {
        entry->target_replicas.items =
            arena_dup(&preview->arena, move->target.ids,
                      (size_t)move->target.count * sizeof *move->target.ids);
        entry->target_replicas.count = move->target.count;
        entry->cancels = move->destination == NO_BROKER;
    }
}

void preview_add_obstacle(struct preview *preview, const struct image *image,
                          struct partition_id partition, enum obstacle obstacle)
{
    struct alter_self_healing_response_entry *entry = add_entry(preview, image, partition);
    preview->response.preview.blocked_count++;
    preview->response.preview.lacks_space |= (int)obstacle == PLACEMENT_CAUSE_NO_SPACE;
    if (entry != NULL) {
        entry->cause = wire_str(explain_obstacle(NULL, obstacle));
    }
}
