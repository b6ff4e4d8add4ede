/* Describes this user's newest interrupted change. */
#include "console/features/changes/conditions.h"

static int64_t count_interrupted(const struct model *m)
{
    return m->interrupted != NULL;
}

static void describe_interrupted(const struct model *m, struct model_cause *out)
{
    text_add(out->what, "%s", m->interrupted);
    text_format(out->remedy, "%s", m->interrupted_advice);
}

/* clang-format off */
const struct health_condition changes_conditions[] = {
    {.after = MODEL_REASON_HEALING,
        .key = "change_interrupted", .severity = MODEL_HEALTH_OK,
        .what = "changes interrupted",
        .cause = "a change was stopped, or its console was closed",
        .advice = "see: barnabas change list",
        .view = "changes", .unfiltered = true,
        .count = count_interrupted, .describe = describe_interrupted,
        .no_alert = "Only the console's change journal records it."},
    {},
};
/* clang-format on */
