#include "broker/tier/plan/mode.h"

bool tier_mode_may_change(enum tier_mode from, enum tier_mode to)
{
    if (from == to) {
        return true;
    }
    if (!tier_mode_has_replica(from)) {
        return to == TIER_MODE_ATTACHED ||
               (tier_mode_saw_removal(from) && tier_mode_saw_removal(to));
    }
    if (!tier_mode_has_replica(to) || from == TIER_MODE_ATTACHED) {
        return true;
    }
    return to == TIER_MODE_TIERED ? from != TIER_MODE_MIRROR_ONLY
                                  : from == TIER_MODE_TIERED && to == TIER_MODE_OVERLAPPING;
}
