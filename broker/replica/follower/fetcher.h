/* Replica fetchers, which batch the partitions of each leader into Fetch requests. */
#pragma once

#include "common/base/prelude.h"

struct following;
struct replica;
struct replica_manager;

/* Chooses the fetcher by following.source, following.behind and the topic's flush.messages. */
void fetcher_join(struct replica *replica);
void fetcher_leave(struct replica *replica);
/* Tells the fetcher that the partition's fetch position or readiness has changed, so that the next
 * incremental Fetch request is updated. */
void fetcher_mark_changed(struct replica *replica);
/* Sets whether the partition has pending writes. Call it again whenever some of them finish: after
 * a second without a call, the fetcher calls follower_stop_awaiting_write(). */
void fetcher_set_writing(struct following *following, bool is_writing);

/* The combined state of the fetchers for one broker. */
struct fetch_activity {
    int64_t responded_ms; /* When a whole response last arrived, or INT64_MIN. */
    int64_t progress_ms;  /* When part of an incomplete response last arrived, or INT64_MIN. */
    bool is_overdue;      /* A response should have arrived by now. */
};

struct fetch_activity fetchers_activity(const struct replica_manager *manager, int32_t source);
/* Resends, on new connections, the Fetch requests to `source` that were overdue at `at_ms`. */
void fetchers_restart_overdue(struct replica_manager *manager, int32_t source, int64_t at_ms);
void fetchers_stop(struct replica_manager *manager);
