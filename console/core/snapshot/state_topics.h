/* The internal topics that hold the cluster's own state, and the cleanup settings that keep it.
 *
 * Source: the configs with which Kafka 4.4.0 creates them; KIP-932 and KIP-405. */
#pragma once

#include "console/core/snapshot/model.h"

struct state_topic {
    const char *name;
    const char *contents;                      /* For example "committed offsets". */
    const char *safe_values[CLEANUP_SETTINGS]; /* NULL where the safe policy ignores a setting. */
};

extern const char *const cleanup_setting_names[CLEANUP_SETTINGS];

/* Returns NULL for any other topic. */
const struct state_topic *state_topics_find(const char *name);
/* Returns true if `value` can delete live records. An unknown (NULL) value can. */
bool state_topics_is_unsafe(const struct state_topic *topic, enum cleanup_setting id,
                            const char *value);
/* Returns true if model_topic.cleanup must be read for `t`. */
bool state_topics_needs_cleanup(const struct model *m, const struct model_topic *t);
/* Returns the value of model_topic.unsafe_cleanup. */
int state_topics_find_unsafe(const struct model *m, const struct model_topic *t);
