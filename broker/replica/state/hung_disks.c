#include "broker/replica/state/hung_disks.h"

#include "broker/log/dir/dir_statistics.h"
#include "broker/replica/replica_internal.h"

/* A batch stays queued after its request has timed out and released its memory charge, so the
 * producers' retries would otherwise accumulate for as long as the disk hangs. */
enum { HUNG_UNWRITTEN_MAX_BYTES = 16 << 20 };

static bool has_pending_write(const struct replica *replica, const struct log_dir *dir)
{
    return replica->dir == dir && replica->state == REPLICA_ONLINE &&
           replica_local_end(replica) < log_assigned_end(replica->log);
}

bool replicas_write_is_blocked(struct replica_manager *manager, const struct log_dir *dir,
                               struct pending_write *sample)
{
    struct replica *replica = replicas_find(manager, &sample->topic_id, sample->partition);
    if (replica != NULL && has_pending_write(replica, dir) &&
        replica_local_end(replica) == sample->stored_end) {
        return true;
    }
    /* The replicas take turns, so that a busy one cannot hide one that is blocked. */
    *sample = (struct pending_write){0};
    for (unsigned left = manager->count; left > 0; left--) {
        replica = replica != NULL && replica->next != NULL ? replica->next : manager->first;
        if (has_pending_write(replica, dir)) {
            *sample = (struct pending_write){replica->key.topic_id, replica->key.partition,
                                             replica_local_end(replica)};
            break;
        }
    }
    return false;
}

void replicas_set_hung_dirs(struct replica_manager *manager, uint64_t hung, uint64_t unreliable)
{
    manager->hung_dirs = hung;
    manager->unreliable_dirs = unreliable;
}

static bool mask_has(const struct replica_manager *manager, uint64_t mask,
                     const struct log_dir *dir)
{
    for (int i = 0; mask != 0; i++, mask >>= 1) {
        if ((mask & 1) != 0 && manager->dirs[i] == dir) {
            return true;
        }
    }
    return false;
}

bool replicas_dir_is_hung(const struct replica_manager *manager, const struct log_dir *dir)
{
    return mask_has(manager, manager->hung_dirs, dir);
}

/* If a partition must stay on a hung disk, its writes fail with KAFKA_STORAGE_ERROR once 16 MiB are
 * queued. */
bool hung_disk_blocks_append(const struct replica *replica)
{
    return replicas_dir_is_hung(replica->manager, replica->dir) &&
           log_dir_unwritten_bytes(replica->dir) >= HUNG_UNWRITTEN_MAX_BYTES;
}

bool hung_disk_blocks_fetch(const struct replica *replica)
{
    const struct replica_manager *manager = replica->manager;
    return mask_has(manager, manager->unreliable_dirs, replica->dir) &&
           !isr_has(replica, manager->config.broker_id) &&
           replica->isr.count >= replica_min_isr(replica);
}

bool replicas_are_all_replaceable(const struct replica_manager *manager)
{
    for (const struct replica *replica = manager->first; replica != NULL; replica = replica->next) {
        if (isr_has(replica, manager->config.broker_id) &&
            replica->isr.count <= replica_min_isr(replica)) {
            return false;
        }
    }
    return true;
}
