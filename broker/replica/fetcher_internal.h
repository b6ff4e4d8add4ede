/* The state that fetcher.c, which decides when to send a request, shares with fetcher_session.c,
 * which decides what the request lists. */
#pragma once

#include "broker/replica/follower.h"
#include "common/wire/messages/fetch.h"

struct fetch_call {
    struct fetcher *fetcher;
    struct rpc_call rpc;
    struct arena arena; /* Owns the memory of the request. */
};

struct fetcher {
    struct replica_manager *manager;
    struct list node; /* Entry in manager->fetchers. */
    int32_t source;
    enum rpc_channel channel;
    /* The partitions that this fetcher replicates. Those in the session are near the back. */
    struct list members;
    int32_t member_count;
    int32_t writing_count; /* The number of partitions with unfinished disk writes. */
    int64_t writes_due_ms; /* When the fetcher stops waiting for them. */
    /* Fetch session state. */
    int32_t session_id;
    int32_t session_epoch; /* The epoch of the next request; 0 means a full fetch. */
    int32_t session_count; /* The number of partitions in the session. */
    /* Partitions whose fetch position may have changed since the last Fetch request. */
    struct list pending;
    struct list joining; /* Partitions that wait for room in a request, oldest first. */
    struct heap delayed; /* Partitions that are not ready, by the time of their next check. */
    bool has_grown;      /* The last request enlarged the session. */
    bool lists_all;      /* The next full fetch must list every partition. */
    bool is_long_poll;   /* The last request may wait for longer than SHORT_WAIT_MS. */
    int64_t short_wait_until_ms;
    struct bytes forgotten; /* Array of replica_key to remove from the leader's session. */
    bool sent;
    int64_t due_ms; /* When the in-flight request's max_wait_ms ends. */
    int64_t responded_ms;
    int32_t overdue_doublings;
    struct fetch_call calls[2];
    struct fetch_call *current; /* These two point into `calls`. */
    struct fetch_call *superseded;
    int32_t failures;
    int64_t retry_at_ms;
    struct env_timer timer;
    struct env_timer supersede_timer;
    struct env_post send_post;
};

/* Queues a partition for the next review. Returns true if it has begun to wait to join. */
bool fetcher_session_queue(struct following *following);
/* Removes a partition from the session and from all queues. */
void fetcher_session_remove(struct following *following);
/* Queues the session's partitions to be sent again, in this session or in a new one. */
void fetcher_session_requeue(struct fetcher *fetcher, bool keeps_session);
/* Leaves in fetcher->pending the partitions that the next request must list, and pauses those that
 * cannot be fetched. Returns the earliest time at which another one can join, or INT64_MAX. */
int64_t fetcher_session_review(struct fetcher *fetcher);
/* Lists the reviewed and the forgotten partitions in `request`, whose memory `call` owns. May lower
 * *wake_ms, the time by which the leader should respond. */
void fetcher_session_fill(struct fetch_call *call, struct fetch_request *request, int64_t *wake_ms);
/* Passes the partitions of a successful response to their followers. */
void fetcher_session_apply(const struct fetch_call *call, const struct client_result *result);
