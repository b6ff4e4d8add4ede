/* Updates leaders and ISRs when a broker or log directory goes offline, or a broker returns. */
#include <inttypes.h>

#include "broker/controller/controller_internal.h"

struct walk {
    struct controller *controller;
    int32_t leaving;
    int32_t returning;
    int32_t unclean; /* the leaving broker if it may have lost data, or NO_BROKER */
    struct record_list *records;
    size_t changed;
    size_t starved;                 /* partitions left leaderless by a missing log directory */
    size_t empty;                   /* partitions whose new leader has an empty log */
    const struct uuid *directories; /* the leaving broker's offline directories, or NULL for all */
    int32_t directory_count;
};

/* Adds a PartitionChangeRecord if the partition's leader or ISR must change. */
static void visit(struct walk *walk, const struct image_topic *topic,
                  const struct image_partition *partition)
{
    ASSERT(walk->leaving == NOBODY || walk->returning == NOBODY);
    struct arena arena = {0};
    struct partition_change change =
        partition_change_of(walk->controller, topic, partition, &arena);
    change.returning = walk->returning;
    change.unclean = walk->unclean;
    partition_change_exclude(&change, walk->leaving);
    struct image_partition after;
    walk->changed += partition_change_add(&change, walk->records, &after);
    walk->starved += partition_change_starved(&change, &after);
    walk->empty += partition_change_begins_empty(&change, &after);
    arena_free(&arena);
}

static bool visit_partition(void *ctx, const struct image_topic *topic,
                            const struct image_partition *partition)
{
    visit(ctx, topic, partition);
    return true;
}

static struct walk walk_of(struct controller *controller, struct record_list *records)
{
    return (struct walk){.controller = controller,
                         .leaving = NOBODY,
                         .returning = NOBODY,
                         .unclean = NOBODY,
                         .records = records};
}

size_t leaders_leave(struct controller *controller, int32_t broker_id, struct record_list *records)
{
    ASSERT(broker_id >= 0);
    struct walk walk = walk_of(controller, records);
    walk.leaving = broker_id;
    image_each_isr_partition(controller->image, broker_id, visit_partition, &walk);
    return walk.changed;
}

size_t leaders_fall(struct controller *controller, int32_t broker_id, struct record_list *records)
{
    ASSERT(broker_id >= 0 && elr_enabled(controller->image));
    struct walk walk = walk_of(controller, records);
    walk.leaving = broker_id;
    walk.unclean = broker_id;
    image_each_isr_partition(controller->image, broker_id, visit_partition, &walk);
    image_each_elr_partition(controller->image, broker_id, visit_partition, &walk);
    return walk.changed;
}

static bool visit_directory(void *ctx, const struct image_topic *topic,
                            const struct image_partition *partition)
{
    struct walk *walk = ctx;
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        if (partition->replicas.ids[i] == walk->leaving &&
            uuids_hold(walk->directories, walk->directory_count, &partition->directories[i])) {
            visit(walk, topic, partition);
        }
    }
    return true;
}

size_t leaders_leave_directories(struct controller *controller, int32_t broker_id,
                                 const struct uuid *directories, int32_t count,
                                 struct record_list *records)
{
    ASSERT(broker_id >= 0 && count > 0);
    struct walk walk = walk_of(controller, records);
    walk.leaving = broker_id;
    walk.directories = directories;
    walk.directory_count = count;
    image_each_isr_partition(controller->image, broker_id, visit_directory, &walk);
    return walk.changed;
}

size_t leaders_return(struct controller *controller, int32_t broker_id, struct record_list *records)
{
    ASSERT(broker_id >= 0);
    struct walk walk = walk_of(controller, records);
    walk.returning = broker_id;
    image_each_leaderless(controller->image, visit_partition, &walk);
    if (walk.empty > 0) {
        trace_warn(controller_trace(controller),
                   "controller: %zu partition(s) restart with an empty log: broker %" PRId32
                   " returned without the log directory that held them",
                   walk.empty, broker_id);
    }
    if (walk.starved > 0) {
        trace_warn(controller_trace(controller),
                   "controller: %zu partition(s) remain offline because their last in-sync replica "
                   "lost its log directory; restore the directory, or run an unclean leader "
                   "election and accept data loss",
                   walk.starved);
    }
    return walk.changed;
}

bool leaders_seek(struct controller *controller)
{
    ASSERT(controller->epoch != -1);
    struct record_list records = {0};
    struct walk walk = walk_of(controller, &records);
    image_each_leaderless(controller->image, visit_partition, &walk);
    bool going = true;
    if (walk.changed > 0) {
        trace_info(controller_trace(controller),
                   "controller: elected leaders for %zu offline partition(s)", walk.changed);
        going = controller_append(controller, &records, false) == ERR_NONE;
    }
    record_list_free(&records);
    return going;
}
