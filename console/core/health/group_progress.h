/* Evaluates a group's status and consume rate by comparing consecutive samples of its offsets. */
#pragma once

#include "console/core/snapshot/model.h"

enum {
    /* The observation needed to report a problem: twice the default auto.commit.interval.ms. */
    GROUP_MIN_OBSERVED_MS = 10000,
    /* A partition with lag is stalled after two and a half commit intervals without a commit, but
     * not before the 30 s default of Kafka Streams' commit.interval.ms has passed. */
    GROUP_MIN_STALL_MS = 35000,
    /* Between two bursts, the lag of even a slow consumer shrinks, so a trend takes this long. */
    GROUP_BURST_TREND_MS = 60000,
    /* The limit while the interval is unknown. Kafka Connect commits every 60 s by default. */
    GROUP_DEFAULT_STALL_MS = 75000
};

/* Sets in_order_offset in a share group, on which its time lag depends. `previous` is the same
 * group in the previous snapshot, or NULL. */
void group_progress_update_positions(struct model_group *g, const struct model_group *previous);
/* Sets the status and rate of `g` and of each of its offsets, whose lag and time lag must be
 * current. `previous` is the same group in the previous snapshot, or NULL. */
void group_progress_update(struct model *draft, struct model_group *g,
                           const struct model_group *previous);
/* The part of group_progress_update() on which later samples depend. It serves a past sample. */
void group_progress_evaluate_offsets(struct model *draft, struct model_group *g,
                                     const struct model_group *previous);
/* Returns for how long the partitions with lag have all been observed, or INT64_MAX if none has. */
int64_t group_progress_observed_ms(const struct model_group *g);
/* Returns true if a partition is stalled although its consumer has been replaced repeatedly. */
bool group_progress_outlasts_restarts(const struct model_group *g);
/* Returns true if a partition without a commit will be stalled unless the next seconds excuse it.
 */
bool group_progress_suspects_crash_loop(const struct model *m, const struct model_group *g);
/* Returns an assigned or fetched partition that has records but no committed offset, or NULL. */
const struct model_offset *group_find_uncommitted(const struct model_group *g);
/* Returns true if records have recently arrived in a partition that no member consumes. */
bool group_has_unconsumed_writes(const struct model_group *g);
