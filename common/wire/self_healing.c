/* The names of the self-healing enums, for messages, metrics and stored rows. */
#include "common/wire/self_healing.h"

#include <stddef.h>

static const char *name_at(const char *const *names, size_t count, int index)
{
    return index >= 0 && (size_t)index < count ? names[index] : "unknown";
}

const char *healing_trigger_name(int trigger)
{
    static const char *const names[] = {"rebuild", "drain", "rack", "disk", "fill", "rebalance"};
    return name_at(names, sizeof names / sizeof names[0], trigger);
}

const char *healing_mode_name(int mode)
{
    static const char *const names[] = {"off", "propose", "auto"};
    return name_at(names, sizeof names / sizeof names[0], mode);
}

const char *healing_state_name(int state)
{
    static const char *const names[] = {"active", "paused", "halted", "unsupported"};
    return name_at(names, sizeof names / sizeof names[0], state);
}

const char *healing_goal_state_name(int state)
{
    static const char *const names[] = {"waiting", "planning", "proposed",
                                        "running", "blocked",  "done"};
    return name_at(names, sizeof names / sizeof names[0], state);
}

bool healing_trigger_has_broker(int trigger)
{
    return trigger == HEALING_REBUILD || trigger == HEALING_DRAIN || trigger == HEALING_FILL;
}
