#include "broker/replica/statistics.h"

#include "broker/replica/follower/follower.h"
#include "broker/replica/leader/compaction_progress.h"
#include "broker/replica/leader/follower_tracking.h"
#include "broker/replica/leader/isr.h"
#include "broker/replica/replica_internal.h"

struct replica_statistics replica_statistics(const struct replica *replica)
{
    struct replica_statistics out = {.is_offline = replica->state == REPLICA_FAILED,
                                     .is_leader = replica->state == REPLICA_ONLINE &&
                                                  replica->role == REPLICA_LEADER,
                                     .compaction_waits = compaction_is_waiting(replica),
                                     .min_isr = replica_min_isr(replica)};
    out.conflict_offset = replica->following != NULL ? replica->following->conflict_offset : -1;
    out.is_recovering =
        (replica->recovery != NULL || replica->store_recovery == STORE_RECOVERY_STARTED) &&
        replica->role != REPLICA_LEADER;
    for (int32_t i = 0; i < replica_follower_count(replica); i++) {
        int64_t lag = replica_follower_statistics(replica, i).lag;
        out.follower_lag = lag > out.follower_lag ? lag : out.follower_lag;
    }
    return out;
}

struct follower_statistics replica_follower_statistics(const struct replica *replica, int32_t index)
{
    const struct follower *follower = &replica->followers.items[index];
    int64_t lag =
        log_end(replica->log) - (follower->end >= 0 ? follower->end : replica->epoch_start);
    struct lag_record record = follower_lag_record(replica, follower);
    return (struct follower_statistics){.broker_id = follower->id,
                                        .slow_seconds = record.slow_seconds,
                                        .slow_lag_ms = record.worst_ms,
                                        .is_in_sync = isr_has(replica, follower->id),
                                        .end_offset = follower->end,
                                        .lag = lag > 0 ? lag : 0,
                                        .behind_since_ms = follower->behind_since_ms >= 0
                                                               ? follower->behind_since_ms
                                                               : env_now_ms(replica->manager->env)};
}

const struct replica_traffic *replica_traffic(const struct replica *replica)
{
    return &replica->traffic;
}

void replica_count_consumed(struct replica *replica, int64_t bytes, int64_t records)
{
    if (bytes > 0) {
        replica_note_change(replica, &replica->manager->traffic_samples, &replica->bytes_out_trail,
                            replica->traffic.bytes_out);
    }
    replica->traffic.bytes_out += bytes;
    replica->traffic.records_out += records;
    replica_mark_changed(replica);
}

struct replica_samples replica_samples(const struct replica *replica,
                                       const struct sample_query *query)
{
    const struct replica_manager *manager = replica->manager;
    return (struct replica_samples){
        .high_watermark = sample_log_encode(&manager->watermark_samples, &replica->watermark_trail,
                                            replica->high_watermark, query),
        .bytes_in = sample_log_encode(&manager->traffic_samples, &replica->bytes_in_trail,
                                      replica->traffic.bytes_in, query),
        .bytes_out = sample_log_encode(&manager->traffic_samples, &replica->bytes_out_trail,
                                       replica->traffic.bytes_out, query)};
}

struct change_table *replicas_changes(struct replica_manager *manager)
{
    return &manager->changes;
}

int64_t replicas_count(const struct replica_manager *manager)
{
    return (int64_t)manager->count;
}

bool replicas_commit_acks_one(const struct replica_manager *manager)
{
    return !manager->has_previous_release;
}

bool replica_is_deleted(const struct replica *replica)
{
    return replica->deleting;
}

int32_t replicas_count_unclosed(const struct replica_manager *manager)
{
    int32_t unvisited = manager->changes.count - manager->scan.next_slot;
    return manager->opening + manager->closing + (manager->scan.manager != NULL ? unvisited : 0);
}

int64_t replica_lag(const struct replica *replica)
{
    if (replica->state != REPLICA_ONLINE || replica->role == REPLICA_LEADER) {
        return 0;
    }
    int64_t reported = replica->following != NULL ? replica->following->leader_high_watermark : -1;
    int64_t high_watermark = reported >= 0 ? reported : replica->high_watermark;
    int64_t local_end = replica_local_end(replica);
    return high_watermark > local_end ? high_watermark - local_end : 0;
}

int32_t *replicas_list_slow_followers(const struct replica_manager *manager, struct arena *arena,
                                      int32_t *count)
{
    int32_t *ids = arena_array(arena, SLOW_FOLLOWERS_MAX, sizeof *ids);
    *count = slow_followers_list(&manager->slow_followers, env_now_ms(manager->env), ids);
    return ids;
}
