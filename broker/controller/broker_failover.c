/* Updates leaders, ISRs and ELRs when a broker or log directory goes offline, a broker returns, or
 * min.insync.replicas changes. */
#include <inttypes.h>

#include "broker/controller/controller_internal.h"

enum { ELECTION_BUSY_RETRY_MS = 10 };

struct failover {
    struct controller *controller;
    int32_t leaving;
    int32_t returning;
    /* the id of the broker being removed if it may have lost data, otherwise NO_BROKER */
    int32_t unclean;
    struct record_list *records;
    struct err_text reason;
    size_t changed;
    /* the number of partitions that stay leaderless because their only electable replica has lost
     * its log directory */
    size_t blocked;
    size_t empty; /* partitions whose new leader has an empty log */
    /* Only replicas in these log directories are failed over. NULL means all of the broker's
     * replicas. */
    const struct uuid *directories;
    int32_t directory_count;
};

/* Adds a PartitionChangeRecord if the partition's leader or ISR must change. */
static bool update_partition(void *ctx, const struct image_topic *topic,
                             const struct image_partition *partition)
{
    struct failover *failover = ctx;
    ASSERT(failover->leaving == NO_BROKER || failover->returning == NO_BROKER);
    struct arena arena = {0};
    struct partition_change change =
        partition_change_of(failover->controller, topic, partition, &arena, failover->reason.text);
    change.returning = failover->returning;
    change.unclean = failover->unclean;
    partition_change_exclude(&change, failover->leaving);
    struct image_partition after;
    failover->changed += partition_change_add(&change, failover->records, &after);
    failover->blocked += partition_change_blocked_by_directory(&change, &after);
    failover->empty += partition_change_leader_is_empty(&change, &after);
    arena_free(&arena);
    return true;
}

static struct failover failover_init(struct controller *controller, struct record_list *records)
{
    return (struct failover){.controller = controller,
                             .leaving = NO_BROKER,
                             .returning = NO_BROKER,
                             .unclean = NO_BROKER,
                             .records = records};
}

size_t failover_remove_broker(struct controller *controller, int32_t broker_id,
                              struct record_list *records, const char *event)
{
    ASSERT(broker_id >= 0);
    struct failover failover = failover_init(controller, records);
    err_set(&failover.reason, "broker %" PRId32 " %s", broker_id, event);
    failover.leaving = broker_id;
    image_each_isr_partition(controller->image, broker_id, update_partition, &failover);
    return failover.changed;
}

size_t failover_remove_unclean_broker(struct controller *controller, int32_t broker_id,
                                      struct record_list *records, const char *event)
{
    ASSERT(broker_id >= 0 && elr_enabled(controller->image));
    struct failover failover = failover_init(controller, records);
    err_set(&failover.reason, "broker %" PRId32 " %s", broker_id, event);
    failover.leaving = broker_id;
    failover.unclean = broker_id;
    image_each_isr_partition(controller->image, broker_id, update_partition, &failover);
    image_each_elr_partition(controller->image, broker_id, update_partition, &failover);
    return failover.changed;
}

static bool visit_if_replaceable(void *ctx, const struct image_topic *topic,
                                 const struct image_partition *partition)
{
    struct failover *failover = ctx;
    struct arena arena = {0};
    struct partition_change change =
        partition_change_of(failover->controller, topic, partition, &arena, failover->reason.text);
    struct image_partition after;
    if (partition_change_drop_unhealthy(&change)) {
        failover->changed += partition_change_add(&change, failover->records, &after);
    }
    arena_free(&arena);
    return true;
}

size_t failover_remove_unresponsive(struct controller *controller, int32_t broker_id,
                                    struct record_list *records, const char *event)
{
    struct failover failover = failover_init(controller, records);
    err_set(&failover.reason, "broker %" PRId32 " %s", broker_id, event);
    image_each_isr_partition(controller->image, broker_id, visit_if_replaceable, &failover);
    return failover.changed;
}

static bool visit_directory(void *ctx, const struct image_topic *topic,
                            const struct image_partition *partition)
{
    struct failover *failover = ctx;
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        if (partition->replicas.ids[i] == failover->leaving &&
            uuids_contain(failover->directories, failover->directory_count,
                          &partition->directories[i])) {
            update_partition(failover, topic, partition);
        }
    }
    return true;
}

size_t failover_remove_directories(struct controller *controller, int32_t broker_id,
                                   const struct uuid *directories, int32_t count,
                                   struct record_list *records)
{
    ASSERT(broker_id >= 0 && count > 0);
    struct failover failover = failover_init(controller, records);
    err_set(&failover.reason, "broker %" PRId32 " reported a log directory failure", broker_id);
    failover.leaving = broker_id;
    failover.directories = directories;
    failover.directory_count = count;
    image_each_isr_partition(controller->image, broker_id, visit_directory, &failover);
    return failover.changed;
}

size_t failover_restore_broker(struct controller *controller, int32_t broker_id,
                               struct record_list *records)
{
    ASSERT(broker_id >= 0);
    struct failover failover = failover_init(controller, records);
    err_set(&failover.reason, "broker %" PRId32 " is unfenced", broker_id);
    failover.returning = broker_id;
    image_each_leaderless(controller->image, update_partition, &failover);
    if (failover.empty > 0) {
        logger_warn(controller_logger(controller),
                    "controller: %zu partition(s) restart with an empty log: broker %" PRId32
                    " restarted without the log directory that held their data",
                    failover.empty, broker_id);
    }
    if (failover.blocked > 0) {
        logger_warn(
            controller_logger(controller),
            "controller: %zu partition(s) remain offline because their last in-sync replica "
            "lost its log directory; restore the directory, or run an unclean leader "
            "election, which takes the most complete remaining log",
            failover.blocked);
    }
    return failover.changed;
}

bool failover_elect_leaderless(struct controller *controller)
{
    ASSERT(controller->epoch != -1);
    struct record_list records = {0};
    struct failover failover = failover_init(controller, &records);
    err_set(&failover.reason, "a replica of the offline partition can now be elected");
    image_each_leaderless(controller->image, update_partition, &failover);
    bool ok = true;
    if (failover.changed > 0) {
        logger_info(controller_logger(controller),
                    "controller: elected leaders for %zu offline partition(s)", failover.changed);
        ok = controller_append(controller, &records, false) == ERR_NONE;
    }
    record_list_free(&records);
    return ok;
}

void failover_on_election_timer(struct env_timer *timer)
{
    struct controller *controller = CONTAINER_OF(timer, struct controller, election_timer);
    if (controller_is_busy(controller)) {
        env_timer_after(controller->env, timer, ELECTION_BUSY_RETRY_MS);
    } else if (!controller->resigned) {
        (void)failover_elect_leaderless(controller); /* A failed append is logged. */
        tasks_resume_deferred(controller);
    }
}

struct clearing {
    struct controller *controller;
    const struct image *image; /* the image with the pending records applied */
    struct record_list *records;
    int32_t cleared;
};

static bool clear_where_unsafe(void *ctx, const struct image_topic *topic,
                               const struct image_partition *partition)
{
    struct clearing *clearing = ctx;
    struct arena arena = {0};
    struct partition_change change = partition_change_of(clearing->controller, topic, partition,
                                                         &arena, "min.insync.replicas changed");
    change.min_isr = elr_min_isr(clearing->controller, clearing->image, topic->name);
    struct image_partition after;
    if (elr_high_watermark_can_advance(&change, partition)) {
        clearing->cleared += partition_change_add(&change, clearing->records, &after);
    }
    arena_free(&arena);
    return true;
}

void failover_clear_unsafe_elrs(struct controller *controller, const struct image *next_image,
                                struct record_list *records)
{
    if (records->count == 0) {
        return;
    }
    struct clearing clearing = {controller, next_image, records, 0};
    image_each_with_elr(controller->image, clear_where_unsafe, &clearing);
    if (clearing.cleared > 0) {
        logger_info(controller_logger(controller),
                    "controller: cleared the eligible leader replicas of %" PRId32
                    " partition(s) whose ISR satisfies the new min.insync.replicas",
                    clearing.cleared);
    }
}
