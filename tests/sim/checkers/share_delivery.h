/* Checks what the members of a share group receive and acknowledge (KIP-932).
 *
 * 1. A record is done only after a member has accepted or rejected it, or after it may have reached
 *    the delivery limit. A fetch without a response may have used up one delivery.
 * 2. A leader never delivers a record while another lock on it is valid. A lock is valid until its
 *    duration has passed, its holder acknowledges the record, or its holder's session ends. Locks
 *    are not stored, so a new leader voids all of a partition's locks, even while their holders
 *    and the replaced leader still believe in them. Locks are compared only within a leader epoch.
 * 3. Once an acceptance or rejection is confirmed, neither that leader nor a later one delivers the
 *    record again. After a confirmed release, they deliver it only with a higher count. A replaced
 *    leader may deliver it until it learns of its replacement, because delivering writes nothing.
 *
 * Times are virtual microseconds. */
#pragma once

#include "tests/sim/result.h"

#include <stdint.h>

enum { SHARE_PARTS_MAX = 3 };
enum share_ack { ACK_GAP, ACK_ACCEPT, ACK_RELEASE, ACK_REJECT, ACK_RENEW };

/* What the checker knows of one member's share sessions with one broker. Zero it to begin. */
struct share_session_history {
    int generation; /* The number of sessions that have ended. */
    /* When a record that the session holds went to another member, or 0. That is a violation only
     * if the session was still open, which the response to a later request proves. */
    int64_t conflict_us;
    int conflict_part;
    int64_t conflict_offset;
};

/* One partition's part of a request that has got its response. */
struct share_exchange {
    struct share_session_history *session;
    int part;
    int64_t sent_us;
    int64_t received_us;
    /* The bounds of the leader epoch in which the broker has handled the request. */
    int32_t min_leader_epoch;
    int32_t max_leader_epoch;
};

struct share_history *share_history_new(struct run_status *status, int64_t lock_duration_ms,
                                        int delivery_limit);
void share_history_free(struct share_history *history); /* `history` may be NULL. */

/* Notes that an excused loss has separated the group's state from the partition's records. Its
 * deliveries and its progress are no longer checked. */
void share_history_lose_state(struct share_history *history, int part);
bool share_history_has_lost_state(const struct share_history *history, int part);

/* Adds 1 when a fetch of the partition is sent, and -1 when its response arrives. */
void share_history_count_fetch(struct share_history *history, int part, int change);
/* `may_vanish` is true if compaction can remove the record. */
void share_history_delivered(struct share_history *history, const struct share_exchange *exchange,
                             int64_t offset, int delivery_count, bool may_vanish);
void share_history_ack_sent(struct share_history *history,
                            const struct share_session_history *session, int part, int64_t offset,
                            enum share_ack ack);
/* `delivery_count` is that of the delivery that was acknowledged. */
void share_history_ack_confirmed(struct share_history *history,
                                 const struct share_exchange *exchange, int64_t offset,
                                 enum share_ack ack, int delivery_count);
/* A request that was sent at `sent_us` has found the session open. */
void share_history_session_is_open(struct share_history *history,
                                   const struct share_session_history *session, int64_t sent_us);
void share_history_session_ended(struct share_session_history *session);
/* Returns true if the broker may consider the offset done, should it hold a record. */
bool share_history_may_be_done(struct share_history *history, int part, int64_t offset);
