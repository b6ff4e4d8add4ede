/* Replica fetchers, which batch the partitions of each leader into Fetch requests. */
#pragma once

#include "common/base/prelude.h"

struct fetcher;
struct replica;
struct replica_manager;

void fetcher_join(struct replica *replica);
void fetcher_leave(struct replica *replica);
/* Moves the partition to the fetcher reserved for replicas that are far behind, or back to its
 * normal fetcher, according to following.behind. */
void fetcher_move(struct replica *replica);
/* Tells the fetcher that the partition's fetch position or readiness has changed, so that the next
 * incremental Fetch request is updated. */
void fetcher_mark_changed(struct replica *replica);
/* Increments or decrements the number of partitions whose disk writes the fetcher waits for. */
void fetcher_count_writing(struct fetcher *fetcher, bool increment);
/* Returns the retry delay after `failures` consecutive failures. */
int64_t fetcher_backoff_ms(const struct replica_manager *manager, int32_t failures);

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
