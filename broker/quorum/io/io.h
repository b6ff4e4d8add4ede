/* The work in flight: requests in both directions, worker tasks and writes of quorum-state. */
#pragma once

#include "broker/quorum/format/format.h"
#include "broker/quorum/state/voter_set.h"

/* Returns the only partition of the response. */
struct fetch_response_partition *quorum_fetch_partition(struct quorum_pending *pending);
void quorum_fetch_respond(struct quorum_pending *pending, enum kafka_error error);
/* Returns true if the replica's last record is not in the local log. Outputs where they differ. */
bool quorum_fetch_diverges(const struct quorum_pending *pending, int32_t *epoch,
                           int64_t *end_offset);
/* Responds now, or once there are records, a new high watermark, or the end of the wait. */
void quorum_fetch_delay(struct quorum_pending *pending);
/* Completes the delayed fetches that have new records, a new high watermark or an expired
 * timeout. */
void quorum_poll_delayed_fetches(struct quorum *quorum);
/* Completes all delayed fetches after this node has lost leadership. */
void quorum_fail_delayed_fetches(struct quorum *quorum);

/* Returns true if the peer is remote, has no request in flight and is not in backoff. */
bool quorum_may_send(const struct quorum *quorum, const struct quorum_peer *peer);
void quorum_send(struct quorum *quorum, struct quorum_peer *peer, int16_t api_key,
                 int16_t min_version, int16_t max_version, const void *body);
/* Sends a Fetch for `partition`, of which the caller sets only the offsets and the last epoch. */
void quorum_send_fetch_request(struct quorum *quorum, struct quorum_peer *peer, int32_t replica_id,
                               struct fetch_request_partition *partition);
/* Ignores the responses to all requests in flight, and clears all backoffs. */
void quorum_abandon_outbound(struct quorum *quorum);
void quorum_download_cancel(struct quorum *quorum);
/* Copies the leader's address from a NodeEndpoints array to `out`. Evaluates to `out`, or to NULL
 * if it is missing. */
#define QUORUM_FIND_ENDPOINT(array, leader, out)                                                   \
    __extension__({                                                                                \
        const struct quorum_endpoint *found_ = NULL;                                               \
        for (int32_t i_ = 0; i_ < (array).count && found_ == NULL; i_++) {                         \
            if ((array).items[i_].node_id == (leader) &&                                           \
                quorum_parse_endpoint((array).items[i_].host, (array).items[i_].port, (out))) {    \
                found_ = (out);                                                                    \
            }                                                                                      \
        }                                                                                          \
        found_;                                                                                    \
    })

/* Responds to AddRaftVoter or RemoveRaftVoter. */
void quorum_voter_request_respond(struct quorum_pending *pending, enum kafka_error error,
                                  const char *why);
/* Responds to the pending change's request, if that still waits. The change continues. */
void quorum_change_respond(struct quorum *quorum, enum kafka_error error, const char *why);
void quorum_change_end(struct quorum *quorum, enum kafka_error error, const char *why);
/* Completes the pending voter change if the high watermark has passed its record. */
void quorum_change_committed(struct quorum *quorum);
void quorum_upgrade_end(struct quorum *quorum); /* discards leader.reported_voters */

/* Rereads the file, and rewrites it if it has changed. Does nothing during a write. */
void quorum_state_file_recheck(struct quorum *quorum);
/* Starts to read the file. `on_persisted` runs after each later write has been fsynced. Neither
 * callback runs after an error of the file, or during shutdown. */
void quorum_state_file_open(struct quorum *quorum, quorum_done_fn *on_loaded,
                            quorum_done_fn *on_persisted);
void quorum_state_file_write(struct quorum *quorum); /* starts persisting quorum->election */
/* Like quorum_state_file_write(), but no request or response waits for it. */
void quorum_state_file_refresh(struct quorum *quorum);
void quorum_check_state_file(const struct quorum_state_file *file); /* asserts invariants */

bool quorum_requests_busy(const struct quorum *quorum);
/* Queues a completed response for delivery. */
void quorum_respond(struct quorum_pending *pending);
/* Sends the response once the current epoch and vote have been fsynced to the quorum-state file. */
void quorum_respond_when_durable(struct quorum_pending *pending);
void quorum_send_durable_votes(struct quorum *quorum);
/* Responds with vote_granted=false to the Vote requests that are still waiting for the vote to be
 * fsynced to the quorum-state file. */
void quorum_reject_pending_votes(struct quorum *quorum);
/* Allocates a one-element, zeroed array for a field of a Kafka message, such as its topic list.
 * Evaluates to a pointer to the element. */
#define QUORUM_NEW_SINGLETON(array, arena)                                                         \
    ((array).count = 1, (array).items = arena_alloc((arena), sizeof *(array).items))
/* Fills a response's NodeEndpoints array with the current leader, if known. */
#define QUORUM_PUT_LEADER_ENDPOINT(quorum, array, call)                                            \
    do {                                                                                           \
        struct quorum_endpoint endpoint_;                                                          \
        if (quorum_leader_endpoint((quorum), (call)->listener, &endpoint_)) {                      \
            (array).items = arena_array((call)->arena, 1, sizeof *(array).items);                  \
            (array).count = 1;                                                                     \
            (array).items[0].node_id = (quorum)->election.leader_id;                               \
            (array).items[0].host = wire_str(arena_strdup((call)->arena, endpoint_.host));         \
            (array).items[0].port = endpoint_.port;                                                \
        }                                                                                          \
    } while (0)

/* Allocates a zeroed snapshot I/O job of `size` bytes, whose first member is a struct quorum_task.
 * The job is freed automatically after its `finished` callback has run. */
void *quorum_task_new(struct quorum *quorum, size_t size, const struct quorum_task_ops *ops);
void quorum_task_submit(struct quorum_task *task, enum env_worker worker);

/* Leaves the quorum permanently and reports the error to the server. */
void quorum_fail(struct quorum *quorum, enum err error, const struct err_text *text);
/* Closes the log once no I/O or request is outstanding. Call it whenever one completes during
 * shutdown. */
void quorum_try_finish_close(struct quorum *quorum);
