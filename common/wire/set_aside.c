#include "common/wire/set_aside.h"

const char *set_aside_kind_name(int kind)
{
    static const char *const names[SET_ASIDE_KINDS] = {"held",      "unassigned", "stray",
                                                       "discarded", "skipped",    "journal"};
    return kind >= 0 && kind < SET_ASIDE_KINDS ? names[kind] : "unknown";
}

const char *set_aside_state_name(int state)
{
    static const char *const names[SET_ASIDE_STATES] = {"unchecked", "kept", "reclaimable",
                                                        "unexplained", "erasing"};
    return state >= 0 && state < SET_ASIDE_STATES ? names[state] : "unknown";
}
