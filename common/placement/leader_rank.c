#include "common/placement/leader_rank.h"

enum leader_rank leader_rank_of(struct leader_candidate candidate)
{
    return !candidate.is_eligible       ? LEADER_INELIGIBLE
           : candidate.is_unresponsive  ? LEADER_UNRESPONSIVE
           : candidate.has_failing_disk ? LEADER_FAILING_DISK
           : candidate.has_broken_link  ? LEADER_BROKEN_LINK
           : candidate.is_evacuated     ? LEADER_EVACUATED
           : candidate.is_lagging       ? LEADER_LAGGING
           : candidate.is_slow          ? LEADER_SLOW
                                        : LEADER_HEALTHY;
}

const char *leader_rank_text(enum leader_rank rank)
{
    static const char *const texts[] = {[LEADER_HEALTHY] = "is healthy",
                                        [LEADER_SLOW] = "is slow",
                                        [LEADER_LAGGING] = "is a slow follower",
                                        [LEADER_EVACUATED] = "is in maintenance",
                                        [LEADER_BROKEN_LINK] = "is unreachable for a follower",
                                        [LEADER_FAILING_DISK] = "has a full or hung disk",
                                        [LEADER_UNRESPONSIVE] = "does not respond",
                                        [LEADER_INELIGIBLE] = "is offline or not in the ISR"};
    return texts[rank];
}
