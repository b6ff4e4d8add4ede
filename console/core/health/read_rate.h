/* Estimates a member's consume rate from commits that may be ahead of its work.
 *
 * Observed with Kafka 4.4.0's consumer and group.protocol=consumer: a background thread makes the
 * automatic commit, which usually includes the batch that poll() has just returned, but not always.
 * A consumer that steadily processed 78 records/s advanced its commits by 500, 65, 1,000 and 500
 * records, at intervals of 7 s. Two successive commits therefore gave anything from 9 to 143
 * records/s. The median of the rates between all pairs of commits (the Theil-Sen estimator) ignores
 * such a commit.
 *
 * Each pair also bounds the rate, because a commit is at most one batch ahead. A step of 65 in 7 s
 * means at most 565 / 7 = 81 records/s, and one of 1,000 at least 500 / 7 = 71. */
#pragma once

#include "console/core/snapshot/groups/commit_history.h"

struct read_rate {
    double milli;     /* The estimate, in thousandths of a record per second. */
    double min_milli; /* The bounds of the true rate. They include the estimate. */
    double max_milli;
    double ahead_records; /* The member may have committed this many unprocessed records. */
    bool is_tentative;    /* One unusual commit may have decided the estimate. */
    bool is_final;        /* A verdict must not wait for closer bounds. */
};

/* Adds a commit that is later than those in the series. It replaces one that it follows closely. */
void read_rate_add_commit(struct commit_series *series, int64_t at_ms, int64_t offset);
/* Adds the series of a partition to `sum`, which is that of the member's other partitions or empty.
 * A shorter series belongs to a partition that was idle before. */
void read_rate_add_partition(struct commit_series *sum, const struct commit_series *partition);
/* The series must have at least two commits. */
struct read_rate read_rate_estimate(const struct commit_series *series);
