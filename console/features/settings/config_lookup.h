/* Finds a config in what a broker has listed, and knows the configs that it lists only while they
 * are set. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

/* Returns a config's current state, or NULL if the resource has no such config. The unlisted ones
 * are the throttle rates, the configs of one listener, and barnabasd's own. */
const struct model_setting *config_lookup_find(enum config_resource type,
                                               const struct model_settings *s, const char *key);
/* Describes a cluster default as if it were an override, from the configs of any broker. Returns
 * false if the name is unknown. */
bool config_lookup_default(struct arena *arena, const struct model_settings *broker,
                           const char *key, struct model_setting *out);
/* Returns `value`, or else the value that a broker derives from its other configs, or NULL. */
const char *config_lookup_in_force(const struct model_settings *s, const char *key,
                                   const char *value, char out[TEXT_MAX]);
/* Returns true for the dynamic broker configs that Apache Kafka does not have. */
bool config_lookup_is_barnabasd_only(const char *key);
