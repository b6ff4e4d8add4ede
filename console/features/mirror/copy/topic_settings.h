/* Decides which settings a mirror topic gets. No I/O. Results point into the arena and the
 * arguments. */
#pragma once

#include "console/features/mirror/copy/cleanup.h"

struct mirror_topic_facts {
    const struct mirror_settings *source;    /* The effective settings, in the source's terms. */
    const struct mirror_settings *overrides; /* The operator's, which replace the source's. */
    const struct mirror_settings *copy; /* The effective ones, or NULL before the topic exists. */
    /* The settings that the destination has refused to change. May be NULL. */
    const struct mirror_settings *refused;
    int32_t source_replicas; /* 0 if the source does not show them. */
    int32_t copy_replicas;
    bool are_replicas_chosen;
};

struct mirror_settings_plan {
    /* What to set on the destination. None of these changes removes records. They can be made one
     * at a time, in this order. */
    struct mirror_settings changes;
    /* The changes that would remove records, as "retention.ms=1000 retention.bytes=5", or "". */
    const char *held;
    /* The names of the source's own settings and the overrides that the copy does not get, or "".
     */
    const char *left_out;
    bool keeps_less; /* Until the changes, the copy removes records that it should keep. */
    /* The refused setting that keeps the copy from removing what its source removes, no more and no
     * less, or NULL. The changes then turn that cleanup off, if the destination allows it. */
    const struct mirror_setting *obstacle;
};

struct mirror_settings_plan mirror_settings_plan(const struct mirror_topic_facts *facts,
                                                 struct arena *arena);
/* Returns the source's translated settings with the overrides, and sets *cleanup to their effect.
 */
struct mirror_settings mirror_settings_wanted(const struct mirror_topic_facts *facts,
                                              struct cleanup *cleanup, struct arena *arena);
/* Returns ERR_INVALID for an override of the cleanup that has no meaning. The destination judges
 * all others. */
enum err mirror_settings_check_overrides(const struct mirror_settings *overrides,
                                         struct err_text *text);

/* A mirror's reports name what its operator has chosen, so that a promotion does not undo that. The
 * mask has this bit, and the following ones for the rows of setting_rules. */
enum { MIRROR_CHOSEN_REPLICAS = 1 };
int64_t mirror_settings_to_mask(const struct mirror_settings *overrides, bool are_replicas_chosen);
/* Returns those of the copy's settings that `mask` names. */
struct mirror_settings mirror_settings_from_mask(int64_t mask, const struct mirror_settings *copy,
                                                 struct arena *arena);
