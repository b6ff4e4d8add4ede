/* The condition with which the controller reports unfinished purges. */
#include "console/features/topics/conditions.h"

/* clang-format off */
const struct health_condition topics_conditions[] = {
    {.after = MODEL_REASON_NO_RACK,
        .key = "purge_unfinished", .severity = MODEL_HEALTH_OK,
        .what = "purges unfinished",
        .cause = "a broker or the object store may still have records of a purged topic",
        .advice = "see what they wait for: barnabas topic list --deleted",
        .no_alert = "No metric counts purges."},
    {},
};
/* clang-format on */
