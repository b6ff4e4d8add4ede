/* The parts of `topic alter` that `cluster apply` shares. */
#pragma once

#include "console/core/snapshot/model.h"
#include "console/features/settings/config_list.h"

struct model_settings;
struct model_topic;

/* Like model_find_setting(), but also knows the configs that barnabasd lists only while they are
 * set. Apache Kafka refuses to set them. */
const struct model_setting *alter_configs_find_topic_setting(const struct model_settings *s,
                                                             const char *key);
/* Describes a cluster default as if it were an override, from the configs of any broker. Returns
 * false if the name is unknown. */
bool alter_configs_find_default(struct arena *arena, const struct model_settings *broker,
                                const char *key, struct model_setting *out);
/* Adds and returns a row that changes the config `now` of `t`, or a default if `t` is NULL, and
 * declares its effect. Appends "OLD -> NEW" to `out`. */
struct action_row *alter_configs_add_row(struct action_plan *plan, const struct model_topic *t,
                                         const struct model_setting *now,
                                         struct config_change change, char out[TEXT_MAX]);
/* Returns true if `value` lowers any of a topic's retention limits, or gives it another cleanup
 * policy. NULL removes the override; an unknown inherited value counts as the worst case. */
bool alter_configs_changes_retention(const struct model_setting *now, const char *value);
