/* Automatic preferred leader election (auto.leader.rebalance.enable). Leader changes pause
 * producers, so it runs periodically and moves a limited number of partitions at a time.
 *
 * A preferred replica that is inactive, out of sync, unresponsive, on a hung disk or unreachable
 * for a follower is skipped until the next check. So is one that ranks below the current leader,
 * because it is in maintenance or a slow follower. As in Kafka's KRaft controller, there is no
 * minimum imbalance threshold. */
#include "broker/controller/partitions/handover.h"
#include "broker/metadata/partitions_by_broker.h"

enum { SLICES_PER_BATCH = 2, NEXT_BATCH_DELAY_MS = 10 };

struct balance {
    struct controller *controller;
    struct record_list *records;
    int32_t moved;
    int32_t waiting; /* partitions whose preferred replica cannot lead yet */
};

static bool is_preferred_fit(struct controller *controller, const struct image_partition *partition)
{
    struct image_ids isr = partition->isr;
    enum leader_rank rank = election_rank(controller, partition, isr, partition->replicas.ids[0]);
    return rank < LEADER_BROKEN_LINK &&
           (partition->leader == NO_BROKER ||
            rank <= election_rank(controller, partition, isr, partition->leader));
}

bool leader_rebalance_elect(struct controller *controller, const struct image_topic *topic,
                            const struct image_partition *partition, struct record_list *records)
{
    LOCAL_ARENA(arena);
    int32_t preferred = partition->replicas.ids[0];
    struct partition_change change = partition_change_of(
        controller, topic, partition, &arena, "automatic election of the preferred leader");
    (void)handover_to_preferred(&change);
    struct image_partition after;
    return partition_change_may_elect(&change, preferred) &&
           is_preferred_fit(controller, partition) &&
           partition_change_add(&change, records, &after);
}

static bool elect_preferred(void *ctx, const struct image_topic *topic,
                            const struct image_partition *partition)
{
    struct balance *balance = ctx;
    if (balance->moved + balance->waiting ==
        SLICES_PER_BATCH * controller_slice_items(balance->controller)) {
        return false;
    }
    bool moved = leader_rebalance_elect(balance->controller, topic, partition, balance->records);
    balance->moved += moved;
    balance->waiting += !moved;
    return true;
}

/* Returns the delay until the next step in milliseconds, or -1 if the append failed. */
static int64_t rebalance_leaders(struct controller *controller)
{
    struct record_list records = {0};
    struct balance balance = {controller, &records, 0, 0};
    bool is_complete =
        image_scan_partitions(controller->image, IMAGE_IMBALANCED, NO_BROKER,
                              &controller->balance_cursor, elect_preferred, &balance);
    int64_t wait_ms =
        is_complete ? controller->config.leader_rebalance_interval_ms : NEXT_BATCH_DELAY_MS;
    if (balance.moved > 0) {
        env_info(controller->env,
                 "controller: automatic leader rebalance moved %" PRId32
                 " partition(s) to their preferred leader; skipped %" PRId32
                 " partition(s) whose preferred replica is unavailable",
                 balance.moved, balance.waiting);
        if (controller_append(controller, &records, false) != ERR_NONE) {
            wait_ms = -1;
        }
    }
    record_list_free(&records);
    return wait_ms;
}

static void on_rebalance_timer(struct env_timer *timer)
{
    struct controller *controller = CONTAINER_OF(timer, struct controller, balance_timer);
    ASSERT(controller->epoch != -1);
    if (controller_is_busy(controller) || controller_has_backlog(controller)) {
        env_timer_after(controller->env, timer, NEXT_BATCH_DELAY_MS);
        return;
    }
    int64_t wait_ms = rebalance_leaders(controller);
    if (wait_ms >= 0) {
        env_timer_after(controller->env, timer, wait_ms);
    }
}

void leader_rebalance_start(struct controller *controller)
{
    controller->balance_cursor = (struct image_cursor){0};
    controller->balance_timer.fire = on_rebalance_timer;
    if (controller->config.leader_rebalance_interval_ms > 0) {
        env_timer_after(controller->env, &controller->balance_timer,
                        controller->config.leader_rebalance_interval_ms);
    }
}
