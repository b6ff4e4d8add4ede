/* What a partition's remote segments are to this broker. The replica's role is separate. */
#pragma once

#include "common/base/prelude.h"

/* The transitions:
 *
 *   any mode without a replica -> ATTACHED                   A replica is attached.
 *   ATTACHED -> any other mode with a replica                Its first review.
 *   BECOMING_TIERED -> TIERED, and OVERLAPPING <-> TIERED    A later review.
 *   any mode with a replica -> any mode without one          The replica is detached.
 *   HELD <-> ORPHAN                                          The topic is purged, or deleted.
 *
 * A change of remote.storage.enable detaches the replica and attaches it again. */
enum tier_mode {
    /* Without a replica. */
    TIER_MODE_DETACHED, /* This broker has not seen the topic's removal, and must not assume it. */
    TIER_MODE_HELD,     /* It has seen the topic deleted, but an undelete or restore may follow. */
    TIER_MODE_ORPHAN,   /* It has seen the topic deleted for good, or its tiering turned off. */
    /* With a replica. */
    TIER_MODE_ATTACHED,    /* No review has chosen the mode yet. */
    TIER_MODE_MIRROR_ONLY, /* The log is not tiered, but is copied for its restore points. */
    /* The log is tiered, but may have copies from before a compaction, made to mirror it. */
    TIER_MODE_BECOMING_TIERED,
    /* The same, for a replica that has not seen tiering begin. It can only tell that copies of
     * compacted records overlap, or are missing. */
    TIER_MODE_OVERLAPPING,
    TIER_MODE_TIERED /* Remote segments may take the place of local ones. */
};

enum { TIER_MODES = TIER_MODE_TIERED + 1 };

/* Returns true if the transition is listed above, or the two modes are equal. */
bool tier_mode_may_change(enum tier_mode from, enum tier_mode to);

static inline bool tier_mode_has_replica(enum tier_mode mode)
{
    return mode >= TIER_MODE_ATTACHED;
}

/* Returns true if the remote segments only mirror the local ones, and must not take their place. */
static inline bool tier_mode_mirrors_log(enum tier_mode mode)
{
    return tier_mode_has_replica(mode) && mode != TIER_MODE_TIERED;
}

/* Returns true if the log has been mirrored ever since it was not tiered. */
static inline bool tier_mode_began_untiered(enum tier_mode mode)
{
    return mode == TIER_MODE_MIRROR_ONLY || mode == TIER_MODE_BECOMING_TIERED;
}

/* Returns true if an ordinary change of the metadata has removed the topic or its tiering. */
static inline bool tier_mode_saw_removal(enum tier_mode mode)
{
    return mode == TIER_MODE_HELD || mode == TIER_MODE_ORPHAN;
}
