/* The names of the self-healing enums, for messages, metrics and stored rows. */
#include "common/wire/self_healing.h"

static const char *name_at(const char *const *names, size_t count, int index)
{
    return index >= 0 && (size_t)index < count ? names[index] : "unknown";
}

const char *healing_trigger_name(int trigger)
{
    static const char *const names[] = {"rebuild", "drain",     "rack", "disk",
                                        "fill",    "rebalance", "grow"};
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

struct err_text healing_goal_name(enum healing_trigger trigger, int broker_id)
{
    struct err_text text;
    const char *name = trigger == HEALING_RACK   ? "rack repair"
                       : trigger == HEALING_DISK ? "disk relief"
                       : trigger == HEALING_GROW ? "addition of replicas"
                                                 : healing_trigger_name((int)trigger);
    err_set(&text, broker_id >= 0 ? "the %s of broker %d" : "the %s", name, broker_id);
    return text;
}

bool healing_trigger_has_broker(int trigger)
{
    return trigger == HEALING_REBUILD || trigger == HEALING_DRAIN || trigger == HEALING_FILL;
}
