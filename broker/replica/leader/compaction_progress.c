/* Coordinates compaction between the replicas of a partition (broker/log/cleaner/removal.h).
 *
 * Happy path: each follower reports its clean offset in a private tag of Fetch. The leader returns
 * the lowest one of all assigned replicas, and no replica removes a tombstone or marker beyond it.
 * A new leader knows no clean offsets, so removal pauses until every replica has fetched from it.
 *
 * Failure modes:
 * - A replica that has missed a removal copies the partition again (follower/compaction_copy.c).
 * - An Apache Kafka follower reports nothing. Its fetch offset takes the place of its clean offset,
 *   because it has the tombstones and markers below that offset.
 * - An Apache Kafka leader returns nothing, so its followers wait for their timeout. */
#include "broker/replica/leader/compaction_progress.h"

#include "broker/log/cleaner/removal.h"
#include "broker/log/repair/damage.h"
#include "broker/metadata/min_isr.h"
#include "broker/replica/replica_internal.h"

/* In-sync replicas often compact a little later than the leader, which deserves no warning. */
enum { WARN_AFTER_MS = 3600 * 1000, WARN_INTERVAL_MS = 10000 };

static int64_t follower_clean_offset(const struct follower *follower)
{
    int64_t offset = follower->clean_offset > 0 ? follower->clean_offset : follower->end;
    return offset > 1 ? offset : 1;
}

bool compaction_can_spare(const struct replica *replica, const struct follower *follower)
{
    return follower->needs_copy && replica->isr.change == ISR_STEADY &&
           log_damage_count(replica->log) == 0 &&
           replica->isr.count - isr_has(replica, follower->id) >=
               min_isr_required(replica_min_isr(replica), replica->replica_count - 1);
}

bool compaction_allows_copy(const struct replica *replica, const struct follower *follower)
{
    return compaction_can_spare(replica, follower) && !isr_has(replica, follower->id) &&
           !ids_contain(replica_metadata(replica)->elr, follower->id);
}

int32_t compaction_discarding_follower(const struct replica *replica)
{
    const struct isr *isr = &replica->isr;
    FOR_EACH_ITEM(follower, replica->followers) {
        if (follower->needs_copy && isr->change == ISR_SHRINKING &&
            isr->proposed_count == replica->replica_count - 1 &&
            !ids_contain((struct image_ids){isr->proposed, isr->proposed_count}, follower->id)) {
            return follower->id;
        }
    }
    return -1;
}

void compaction_update_leader(struct replica *replica)
{
    int64_t own = replica->followers.count > 0 ? log_clean_offset(replica->log) : INT64_MAX;
    struct replica_clean_offsets lowest = {own, own};
    FOR_EACH_ITEM(follower, replica->followers) {
        int64_t offset = follower_clean_offset(follower);
        if (offset < lowest.all) {
            lowest.all = offset;
        }
        if (offset < lowest.in_sync && follower->end >= 0 && isr_has(replica, follower->id)) {
            lowest.in_sync = offset;
        }
    }
    log_set_replica_clean_offsets(replica->log, lowest);
}

bool compaction_is_waiting(const struct replica *replica)
{
    return replica->role == REPLICA_LEADER && log_removal_wait_ms(replica->log) >= 0;
}

void compaction_warn_if_waiting(struct replica *replica)
{
    struct replica_manager *manager = replica->manager;
    const struct follower *slowest = NULL;
    FOR_EACH_ITEM(follower, replica->followers) {
        if (slowest == NULL || follower_clean_offset(follower) < follower_clean_offset(slowest)) {
            slowest = follower;
        }
    }
    int64_t wait_ms = log_removal_wait_ms(replica->log);
    if (slowest == NULL || wait_ms < (isr_has(replica, slowest->id) ? WARN_AFTER_MS : 0)) {
        return;
    }
    bool warn = logger_limit_is_first(&manager->compaction_warning, env_now_ms(manager->env),
                                      WARN_INTERVAL_MS);
    replica_log_line(replica, warn ? LOGGER_WARN : LOGGER_INFO,
                     "%s-%d: compaction has kept expired tombstones and transaction markers for "
                     "%lld s, because broker %d has not compacted up to them. Start that broker or "
                     "reassign the partition; they are removed anyway after "
                     "log.cleaner.replica.timeout.ms",
                     replica->topic, replica->key.partition, (long long)(wait_ms / 1000),
                     slowest->id);
}

void compaction_on_fetch(struct replica *replica, struct follower *follower,
                         const struct replica_fetch *fetch)
{
    bool changed = follower->clean_offset != fetch->clean_offset || fetch->needs_copy;
    int64_t removed = log_removed_offset(replica->log);
    /* A Barnabas follower acts on the removed offset itself. */
    if (fetch->clean_offset == 0 && replica->settings->log.compacted &&
        fetch->fetch_offset > log_start(replica->log) && fetch->fetch_offset < removed &&
        !follower->is_below_removed) {
        replica_log_line(replica, LOGGER_WARN,
                         "%s-%d: broker %d resumes at offset %lld, but compaction has removed "
                         "tombstones or transaction markers up to offset %lld. Its copy may keep "
                         "deleted records; if it runs Apache Kafka, stop it and delete its copy",
                         replica->topic, replica->key.partition, follower->id,
                         (long long)fetch->fetch_offset, (long long)removed);
    }
    follower->is_below_removed = fetch->fetch_offset < removed;
    follower->clean_offset = fetch->clean_offset;
    follower->needs_copy = fetch->needs_copy;
    if (changed) {
        env_post(replica->manager->env, &replica->advance_post);
    }
}

static bool is_described(const struct log *log)
{
    return log_configuration(log)->compacted || log_removed_offset(log) > 0;
}

struct replica_clean_offsets compaction_lowest_offsets(const struct log *log)
{
    return is_described(log) ? log_replica_clean_offsets(log) : (struct replica_clean_offsets){0};
}

void compaction_describe(const struct log *log, struct fetch_response_partition *part)
{
    size_t ranges = log_damage_count(log);
    part->damage_end_offset = ranges > 0 ? log_damage_at(log, ranges - 1)->next_offset : -1;
    if (is_described(log)) {
        struct replica_clean_offsets lowest = log_replica_clean_offsets(log);
        part->clean_offset = log_clean_offset(log);
        part->removed_offset = log_removed_offset(log);
        part->lowest_clean_offset = lowest.all;
        part->lowest_in_sync_clean_offset = lowest.in_sync;
    }
}
