/* Hands the leaders off evacuated brokers, and back when their evacuations end. No assignment
 * changes, so the rows of STORED_EVACUATIONS are the only state, and evacuations can overlap.
 *
 * Happy path: a round scans the partitions of one broker after the other, a slice at a time. For an
 * evacuated broker, it asks for a handover wherever election_choose_successor() finds a successor.
 * For a returning broker, it asks for one wherever the broker is the preferred replica, whatever
 * auto.leader.rebalance.enable says. The row is deleted when the broker leads all of those.
 * Rounds repeat for as long as there is a row.
 *
 * Failure modes:
 * - No follower can take over, or the returning broker is down or out of sync. The partition keeps
 *   its leader, and a later round finds it again.
 * - A handover fails. It may have paused producers, so the next round starts later.
 * - The controller fails. Its successor starts a new round from the rows.
 * - A Kafka node joins. It would ignore the request, so no further leader is handed off.
 *
 * A pause of self-healing does not stop an evacuation. */
#include "broker/controller/mixed_cluster.h"
#include "broker/controller/partitions/handover.h"
#include "broker/metadata/stored_tables.h"

enum { NEXT_STEP_MS = 10, NEXT_ROUND_MS = 500, AFTER_FAILURE_MS = 5000 };
enum { SKIPS_PER_ITEM = 16 /* Passing over a partition is much cheaper than changing it. */ };

struct step {
    struct controller *controller;
    struct evacuation_scan *scan;
    struct record_list records;
    int64_t visits_left;
};

static void hand_off(struct step *step, const struct image_topic *topic,
                     const struct image_partition *partition)
{
    LOCAL_ARENA(arena);
    struct partition_change change =
        partition_change_of(step->controller, topic, partition, &arena, "evacuation");
    if (election_choose_successor(&change) != NO_BROKER) {
        struct image_partition after;
        handover_request(&change, HANDOVER_EVACUATION);
        (void)partition_change_add(&change, &step->records, &after);
    }
}

static bool visit_partition(void *ctx, const struct image_topic *topic,
                            const struct image_partition *partition)
{
    struct step *step = ctx;
    struct evacuation_scan *scan = step->scan;
    if (step->visits_left <= 0) {
        return false;
    }
    bool is_returning = scan->state == EVACUATION_RETURNING;
    if ((is_returning ? partition->replicas.ids[0] : partition->leader) != scan->broker_id) {
        step->visits_left--;
        return true;
    }
    step->visits_left -= SKIPS_PER_ITEM;
    scan->left_count++;
    if (is_returning) {
        (void)leader_rebalance_elect(step->controller, topic, partition, &step->records);
    } else if (partition->handover == HANDOVER_NONE) {
        hand_off(step, topic, partition);
    }
    return true;
}

static void delete_row(struct step *step, const char *why)
{
    int32_t id = step->scan->broker_id;
    stored_table_delete(&step->records, STORED_EVACUATIONS, stored_key_of_broker(id).text);
    env_info(step->controller->env,
             "controller: the evacuation of broker %" PRId32 " is over, because %s", id, why);
}

/* Returns true if the scan of the broker is complete. */
static bool continue_scan(struct step *step)
{
    const struct image *image = step->controller->image;
    struct evacuation_scan *scan = step->scan;
    enum evacuation_state state = evacuations_state_of(image, scan->broker_id);
    if (state != scan->state) {
        return true; /* The next round begins again with the new state. */
    }
    if (image_broker(image, scan->broker_id) == NULL) {
        delete_row(step, "the broker was unregistered");
        return true;
    }
    if (evacuation_hands_off(state)) {
        return mixed_cluster_find_kafka_node(step->controller) >= 0 ||
               image_scan_partitions(image, IMAGE_IN_ISR, scan->broker_id, &scan->cursor,
                                     visit_partition, step);
    }
    bool is_complete = image_scan_partitions(image, IMAGE_IMBALANCED, NO_BROKER, &scan->cursor,
                                             visit_partition, step);
    if (is_complete && scan->left_count == 0) {
        delete_row(step, "it leads all partitions whose preferred replica it has");
    }
    return is_complete;
}

/* Returns the scan of the first row after that of `previous`, or none at the end of the round. */
static struct evacuation_scan begin_scan(const struct image *image,
                                         const struct evacuation_scan *previous)
{
    struct stored_key after = {""};
    if (previous->state != EVACUATION_NONE) {
        after = stored_key_of_broker(previous->broker_id);
    }
    FOR_EACH_ROW(row, image, STORED_EVACUATIONS, after.text) {
        if (strcmp(row->key, after.text) != 0) {
            return (struct evacuation_scan){
                row->parts.node_id, .state = evacuations_state_of(image, row->parts.node_id)};
        }
    }
    return (struct evacuation_scan){0};
}

static void take_step(struct controller *controller)
{
    struct evacuation_scan *scan = &controller->evacuations.scan;
    struct step step = {controller, scan,
                        .visits_left = SKIPS_PER_ITEM * controller_slice_items(controller)};
    if (scan->state == EVACUATION_NONE || continue_scan(&step)) {
        *scan = begin_scan(controller->image, scan);
    }
    if (step.records.count > 0 && controller_append(controller, &step.records, false) != ERR_NONE) {
        *scan = (struct evacuation_scan){0};
    }
    record_list_free(&step.records);
}

static void on_evacuation_timer(struct env_timer *timer)
{
    struct controller *controller = CONTAINER_OF(timer, struct controller, evacuations.timer);
    struct evacuation_loop *loop = &controller->evacuations;
    ASSERT(controller->epoch != -1);
    if (controller->resigned) {
        return;
    }
    if (controller_is_busy(controller) || controller_has_backlog(controller)) {
        env_timer_after(controller->env, timer, NEXT_STEP_MS);
        return;
    }
    if (loop->scan.state == EVACUATION_NONE && loop->has_failed_handover) {
        loop->has_failed_handover = false;
        loop->scan = begin_scan(controller->image, &loop->scan);
        env_timer_after(controller->env, timer, AFTER_FAILURE_MS);
        return;
    }
    take_step(controller);
    if (stored_table_count(controller->image, STORED_EVACUATIONS) > 0) {
        env_timer_after(controller->env, timer,
                        loop->scan.state != EVACUATION_NONE ? NEXT_STEP_MS : NEXT_ROUND_MS);
    }
}

void evacuation_wake(struct controller *controller)
{
    struct evacuation_loop *loop = &controller->evacuations;
    loop->has_failed_handover = false;
    /* A scan that began before the request is no proof that a return is complete. */
    loop->scan.left_count++;
    loop->timer.fire = on_evacuation_timer;
    env_timer_after(controller->env, &loop->timer, 0);
}
