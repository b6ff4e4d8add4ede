/* Applies DescribeSelfHealing to a snapshot. A value from a later release is shown as unknown. */
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/healing.h"

#include "common/wire/messages/describe_self_healing.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/snapshot/fields.h"

/* Allocates the list `to` for the items of the response's array `from`, up to the limit. */
#define NEW_LIST(to, length, from)                                                                 \
    ((length) = MIN((from).count, MODEL_MAX_HEALING_ITEMS),                                        \
     (to) = arena_array(arena, (size_t)(length) + 1, sizeof *(to)))

static int64_t measure(int64_t value)
{
    return model_or_unknown(MIN(value, FIELD_MAX_QUANTITY));
}

/* Three counters can be added up in an int. */
static int64_t counter(int32_t value)
{
    return MAX(0, MIN(value, INT32_MAX / 4));
}

static const char *join_ids(struct arena *arena, const int32_t *ids, int32_t count)
{
    char text[TEXT_MAX] = "";
    for (int32_t i = 0; i < MIN(count, TEXT_MAX); i++) {
        text_add(text, "%s%d", i == 0 ? "" : ",", (int)ids[i]);
    }
    return arena_strdup(arena, text);
}

static struct model_goal read_goal(struct arena *arena,
                                   const struct describe_self_healing_response_goal *from)
{
    struct model_goal g = {
        .trigger = (enum healing_trigger)MIN((uint8_t)from->trigger, HEALING_TRIGGER_COUNT),
        .broker = from->broker_id,
        .state = (enum healing_goal_state)MIN((uint8_t)from->state, HEALING_GOAL_DONE + 1),
        .requested = from->requested,
        .reason = wire_str_dup(arena, from->reason),
        .since_ms = untrusted_quantity(from->since_ms),
        .starts_in_ms = measure(from->starts_in_ms),
        .moves_done = counter(from->moves_done),
        .moves_running = counter(from->moves_running),
        .moves_waiting = counter(from->moves_waiting),
        .bytes_done = measure(from->bytes_done),
        .bytes_left = measure(from->bytes_left),
        .bytes_per_s =
            from->state == HEALING_GOAL_RUNNING ? measure(from->bytes_per_second) : MODEL_NONE,
        .max_bytes_per_s = measure(from->max_bytes_per_second),
        .time_left_ms =
            from->state == HEALING_GOAL_RUNNING ? measure(from->time_left_ms) : MODEL_NONE};
    NEW_LIST(g.obstacles, g.obstacle_count, from->blocked);
    for (int i = 0; i < g.obstacle_count; i++) {
        const struct describe_self_healing_response_blocked *b = &from->blocked.items[i];
        g.obstacles[i] = (struct model_obstacle){
            wire_str_dup(arena, b->cause), wire_str_dup(arena, b->remedy),
            counter(b->partition_count), b->topic.size > 0 ? wire_str_dup(arena, b->topic) : NULL,
            b->topic.size > 0 ? measure(b->partition) : MODEL_NONE};
    }
    return g;
}

/* The goals share one array, in which each has a range. */
static void read_moves(struct arena *arena, struct model_healing *h,
                       const struct describe_self_healing_response *r)
{
    struct model_move *next = NULL;
    int count = 0;
    NEW_LIST(next, count, r->moves);
    const struct model_move *end = next + count;
    for (struct model_goal *g = h->goals; g < h->goals + h->goal_count; g++) {
        g->moves = next;
        FOR_EACH(from, r->moves.items, count) {
            if (from->trigger == (int)g->trigger && from->broker_id == g->broker && next < end) {
                *next++ = (struct model_move){
                    wire_str_dup(arena, from->topic),
                    from->partition,
                    from->running,
                    join_ids(arena, from->original_replicas.items, from->original_replicas.count),
                    join_ids(arena, from->target_replicas.items, from->target_replicas.count),
                    measure(from->size_bytes),
                    measure(from->copied_bytes)};
                g->move_count++;
            }
        }
    }
}

void apply_healing(struct model *draft, const struct describe_self_healing_response *r,
                   int64_t requested_ms)
{
    struct arena *arena = &draft->arena;
    struct model_healing *h = draft->healing = arena_alloc(arena, sizeof *h);
    *h = (struct model_healing){.requested_ms = requested_ms,
                                .state =
                                    (enum healing_state)MIN((uint8_t)r->state, HEALING_UNSUPPORTED),
                                .state_reason = wire_str_dup(arena, r->state_reason),
                                .has_evacuations = r->has_evacuations,
                                .has_handovers = r->has_handovers,
                                .older_node = MAX(r->older_node_id, MODEL_NO_BROKER),
                                .rebuild_delay_ms = measure(r->rebuild_delay_ms),
                                .disk_threshold_percent = measure(r->disk_threshold_percent),
                                .max_bytes_per_s = measure(r->max_bytes_per_second),
                                .max_moves_per_broker = measure(r->max_moves_per_broker)};
    /* The release that has HEALING_GROW also changed the cap. */
    h->ignores_adding_replicas = r->modes.count > HEALING_GROW && r->older_node_id < 0;
    for (int i = 0; i < MIN(r->modes.count, HEALING_TRIGGER_COUNT); i++) {
        h->modes[i] = (enum healing_mode)MIN((uint8_t)r->modes.items[i], HEALING_MODE_AUTO + 1);
    }
    FOR_EACH(id, r->slow_followers.items, MIN(r->slow_followers.count, MODEL_MAX_SLOW_FOLLOWERS)) {
        h->slow_followers[h->slow_follower_count++] = *id;
    }
    NEW_LIST(h->goals, h->goal_count, r->goals);
    for (int i = 0; i < h->goal_count; i++) {
        h->goals[i] = read_goal(arena, &r->goals.items[i]);
    }
    read_moves(arena, h, r);
    NEW_LIST(h->marks, h->mark_count, r->maintenance);
    for (int i = 0; i < h->mark_count; i++) {
        h->marks[i].broker = r->maintenance.items[i].broker_id;
        h->marks[i].since_ms = untrusted_quantity(r->maintenance.items[i].since_ms);
    }
    NEW_LIST(h->evacuations, h->evacuation_count, r->evacuations);
    for (int i = 0; i < h->evacuation_count; i++) {
        uint8_t state = (uint8_t)r->evacuations.items[i].state;
        h->evacuations[i] =
            (struct model_evacuation){r->evacuations.items[i].broker_id,
                                      (enum evacuation_state)MIN(state, EVACUATION_RETURNING)};
    }
    NEW_LIST(h->decisions, h->decision_count, r->decisions);
    for (int i = 0, from = r->decisions.count - 1; i < h->decision_count; i++, from--) {
        h->decisions[i].at_ms = untrusted_quantity(r->decisions.items[from].time_ms);
        h->decisions[i].text = wire_str_dup(arena, r->decisions.items[from].text);
    }
}
