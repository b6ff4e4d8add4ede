/* The values of a replica and of its manager that every layer reads, and a replica's watches. */
#include "broker/metadata/min_isr.h"
#include "broker/metadata/restores.h"
#include "broker/replica/replica_internal.h"

const char *replica_topic(const struct replica *replica)
{
    return replica->topic;
}

int32_t replica_partition(const struct replica *replica)
{
    return replica->key.partition;
}

const struct uuid *replica_topic_id(const struct replica *replica)
{
    return &replica->key.topic_id;
}

struct log *replica_log(const struct replica *replica)
{
    return replica->state == REPLICA_ONLINE ? replica->log : NULL;
}

struct log_dir *replica_dir(const struct replica *replica)
{
    return replica->dir;
}

int32_t replica_leader_epoch(const struct replica *replica)
{
    return replica->leader_epoch;
}

int32_t replica_initial_epoch(const struct replica *replica)
{
    return replica->initial_epoch;
}

int32_t replica_leader_id(const struct replica *replica)
{
    return replica->leader_id;
}

bool replica_durable(const struct replica *replica)
{
    return replica->settings->log.flush_messages == 1;
}

int64_t replica_local_end(const struct replica *replica)
{
    ASSERT(replica->log != NULL);
    return replica_durable(replica) ? log_durable_end(replica->log) : log_end(replica->log);
}

int64_t replica_high_watermark(const struct replica *replica)
{
    return replica->high_watermark;
}

/* The previous leader may have reported a high watermark of 3 while this replica had heard only of
 * 2. Reporting 2 would make the end offset go backwards for consumers (KIP-207). */
bool replica_high_watermark_known(const struct replica *replica)
{
    return replica->role != REPLICA_LEADER || replica->high_watermark >= replica->epoch_start;
}

void replica_clamp_high_watermark(struct replica *replica)
{
    replica_mark_changed(replica);
    int64_t end = log_end(replica->log);
    replica->high_watermark = MIN(replica->high_watermark, end);
    replica->high_watermark = MAX(replica->high_watermark, log_start(replica->log));
}

int32_t replica_min_isr(const struct replica *replica)
{
    return min_isr_required(replica->settings->log.min_insync_replicas, replica->min_isr_cap);
}

int32_t replica_isr_count(const struct replica *replica)
{
    return replica->isr.count;
}

int32_t replica_count(const struct replica *replica)
{
    return replica->replica_count;
}

int32_t replica_follower_count(const struct replica *replica)
{
    return replica->state == REPLICA_ONLINE && replica->role == REPLICA_LEADER
               ? replica->followers.count
               : 0;
}

bool isr_has(const struct replica *replica, int32_t id)
{
    return ids_contain((struct image_ids){replica->isr.ids, replica->isr.count}, id);
}

/* A pending addition counts at once, and a pending removal does not, because the controller may
 * elect any member of either the old or the new ISR (tests/scenarios/replica/isr-shrink.txt). */
bool isr_maximal_has(const struct replica *replica, int32_t id)
{
    const struct isr *isr = &replica->isr;
    return isr_has(replica, id) ||
           (isr->change == ISR_EXPANDING &&
            ids_contain((struct image_ids){isr->proposed, isr->proposed_count}, id));
}

int32_t isr_maximal_count(const struct replica *replica)
{
    const struct isr *isr = &replica->isr;
    return isr->change == ISR_EXPANDING ? isr->proposed_count : isr->count;
}

const struct image_partition *replica_metadata(const struct replica *replica)
{
    const struct replica_manager *manager = replica->manager;
    return image_partition_of(replica->awaits_update ? manager->update.previous : manager->image,
                              &replica->key.topic_id, replica->key.partition);
}

bool replica_is_restoring(const struct replica *replica)
{
    return replica->restore != NULL &&
           restores_is_pending(replica->manager->image, &replica->key.topic_id);
}

int64_t replica_restore_bytes(const struct replica *replica)
{
    const struct image *image = replica->manager->image;
    if (!restores_is_pending(image, &replica->key.topic_id) || replica->settings->log.tiered) {
        return 0;
    }
    LOCAL_ARENA(arena);
    restored_partition row =
        restores_get_partition(image, &replica->key.topic_id, replica->key.partition, &arena);
    return MAX(row.total_bytes, 0);
}

bool replicas_any_dir_offline(const struct replica_manager *manager)
{
    return ARRAY_ANY(dir, manager->dirs, manager->dir_count, log_dir_failed(*dir));
}

const struct image_broker *replicas_broker(const struct replica_manager *manager, int32_t id)
{
    return manager->image != NULL ? image_broker(manager->image, id) : NULL;
}

int64_t replicas_broker_epoch(const struct replica_manager *manager)
{
    const struct image_broker *self = replicas_broker(manager, manager->config.broker_id);
    return self != NULL ? self->epoch : -1;
}

int64_t replicas_fetch_slice(const struct replica_manager *manager)
{
    /* Fetching a partition costs less than changing its metadata. */
    return 4 * (int64_t)manager->config.replication.fetch_slice_items;
}

void replica_watch(struct replica *replica, struct replica_watch *watch)
{
    ASSERT(watch->fire != NULL);
    list_init(&watch->node);
    list_push(&replica->watches, &watch->node);
}

void replica_watch_cancel(struct replica_watch *watch)
{
    list_remove(&watch->node);
}

void replica_fire_watches(struct replica *replica)
{
    replica_mark_changed(replica);
    struct list fired;
    list_init(&fired);
    list_splice(&fired, &replica->watches);
    struct list *node;
    while ((node = list_pop(&fired)) != NULL) {
        struct replica_watch *watch = CONTAINER_OF(node, struct replica_watch, node);
        watch->fire(watch);
    }
}
