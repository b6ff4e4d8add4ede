/* The situations last only for one callback, so the linker passes the calls through this file. */
#include "tests/sim/checkers/pipelining.h"

#include <stdio.h>

#include "broker/api/fetch/fetch_progress.h"
#include "broker/log/log_internal.h"
#include "broker/replica/follower/fetcher_internal.h"
#include "broker/replica/leader/follower_tracking.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"

__typeof__(fetch_progress_send) __real_fetch_progress_send, __wrap_fetch_progress_send;
__typeof__(follower_stop) __real_follower_stop, __wrap_follower_stop;
__typeof__(follower_handle_response) __real_follower_handle_response,
    __wrap_follower_handle_response;

static struct simulation *observed;

void pipelining_observe(struct simulation *run)
{
    observed = run;
}

/* Only the records that fill the window may exceed it, as a single batch can (KIP-74). */
void __wrap_fetch_progress_send(struct fetch_progress *progress, struct fetch_window *window,
                                int64_t next_offset, int64_t bytes)
{
    ASSERT(observed != NULL);
    if (window->in_flight_bytes >= window->limit_bytes) {
        report_violation(&observed->status,
                         "a leader sends %" PRId64 " bytes, although %" PRId64
                         " are in flight in a window of %" PRId64,
                         bytes, window->in_flight_bytes, window->limit_bytes);
    }
    __real_fetch_progress_send(progress, window, next_offset, bytes);
    observed->stats->pipelining.full_windows += fetch_progress_room_bytes(progress, window) <= 0;
}

static struct replica_manager *replicas_of(int32_t id)
{
    const struct broker *broker = observed->servers[id - 1].broker;
    return broker != NULL ? broker->replicas : NULL;
}

/* Returns true if a pipelining follower has yet to store records that its leader has sent. */
static bool has_records_in_flight(const struct replica *replica)
{
    const struct following *following = replica->following;
    if (following == NULL || following->state != FETCH_REPLICATING || replica->log == NULL) {
        return false;
    }
    struct replica_manager *source = replicas_of(following->source);
    const struct replica *leader =
        source != NULL ? replicas_find(source, &replica->key.topic_id, replica->key.partition)
                       : NULL;
    const struct follower *follower =
        leader != NULL ? followers_find(leader, replica->manager->config.broker_id) : NULL;
    return !list_empty(&following->writing) ||
           (follower != NULL && follower->served_offset >= following->next_offset);
}

void __wrap_follower_stop(struct replica *replica)
{
    if (simulation_observes(observed) && has_records_in_flight(replica)) {
        observed->stats->pipelining.leader_changes +=
            replica->leader_id != replica->following->source;
    }
    __real_follower_stop(replica);
}

/* Returns the bytes that a log directory's lagging or stalled followers have yet to write. The
 * count is independent of the broker's own, and omits the records of earlier leader epochs. */
static int64_t count_catch_up_bytes(const struct replica_manager *manager,
                                    const struct log_dir *dir)
{
    int64_t bytes = 0;
    for (const struct replica *other = manager->first; other != NULL; other = other->next) {
        if (other->dir != dir || other->following == NULL || other->settings->log.frees_space ||
            other->following->leader_high_watermark < 0 ||
            !(other->following->behind || other->following->write_overdue)) {
            continue;
        }
        LIST_FOREACH_ENTRY(pending, &other->log->activity->writer.batches,
                           const struct pending_batch, node) {
            bytes += pending->batch.size;
        }
    }
    return bytes;
}

static void check_catch_up_bound(const struct replica *replica, int64_t unwritten_bytes)
{
    const struct replica_manager *manager = replica->manager;
    int64_t limit =
        RECEIVE_IN_SYNC_WINDOWS * (int64_t)manager->config.replication.fetch_response_max_bytes;
    if (unwritten_bytes > limit && !replica->settings->log.frees_space) {
        report_violation(&observed->status,
                         "broker %d appends to %s-%d, although %" PRId64
                         " bytes for catching up wait for its disk, where the limit is %" PRId64,
                         manager->config.broker_id, replica->topic, replica->key.partition,
                         unwritten_bytes, limit);
    }
}

/* The truncated partition is probing, so the other responses of its session are in flight. */
int32_t __wrap_follower_handle_response(struct replica *replica,
                                        const struct fetch_response_partition *part,
                                        struct buf *frame)
{
    const struct fetcher *fetcher = replica->following->fetcher;
    int64_t end = log_assigned_end(replica->log);
    int64_t unwritten_bytes =
        part->records.size > 0 ? count_catch_up_bytes(replica->manager, replica->dir) : 0;
    int32_t appended_bytes = __real_follower_handle_response(replica, part, frame);
    if (appended_bytes > 0) {
        check_catch_up_bound(replica, unwritten_bytes);
    }
    observed->stats->pipelining.truncations += fetcher->is_pipelined && fetcher->call_count > 0 &&
                                               replica->following != NULL &&
                                               log_assigned_end(replica->log) < end;
    return appended_bytes;
}

void pipelining_on_power_failure(const struct server *server)
{
    for (int32_t id = 1; observed != NULL && id <= observed->server_count; id++) {
        const struct replica_manager *manager = replicas_of(id);
        for (const struct replica *replica = manager != NULL ? manager->first : NULL;
             replica != NULL; replica = replica->next) {
            if (has_records_in_flight(replica) &&
                (id == server->id || replica->following->source == server->id)) {
                observed->stats->pipelining.power_failures++;
                return;
            }
        }
    }
}

bool pipelining_report_coverage(const struct pipelining_stats *stats)
{
    bool is_covered = stats->leader_changes > 0 && stats->truncations > 0 &&
                      stats->power_failures > 0 && stats->full_windows > 0;
    if (!is_covered) {
        printf("a situation with pipelined responses in flight is not covered; see the summary\n");
    }
    return is_covered;
}
