/* The internal topics that hold the cluster's own state, and the cleanup settings that keep it.
 *
 * Source: the configs with which Kafka 4.4.0 creates them; KIP-932 and KIP-405. */
#pragma once

#include "common/base/prelude.h"

enum cleanup_setting { CLEANUP_POLICY, CLEANUP_MS, CLEANUP_BYTES, CLEANUP_SETTINGS };

extern const char *const cleanup_setting_names[CLEANUP_SETTINGS];

struct state_topic {
    const char *name;
    const char *contents;                      /* For example "committed offsets". */
    const char *safe_values[CLEANUP_SETTINGS]; /* NULL where the safe policy ignores a setting. */
};

/* Returns NULL for any other topic. */
const struct state_topic *state_topic_find(const char *name);
/* Returns one of the `safe_values` of a state topic, by the name of its setting. */
const char *state_topic_safe_value(const char *topic, const char *setting);
/* Returns true if `value` can delete live records. An unknown (NULL) value can. */
bool state_topic_is_unsafe(const struct state_topic *topic, enum cleanup_setting id,
                           const char *value);
