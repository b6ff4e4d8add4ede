/* The dynamic broker configs that decide how anyone logs in, or who is trusted. Whoever changes
 * them can become a super user. `name` may have a listener prefix. */
#pragma once

#include "broker/config/broker_config.h"

bool login_settings_include(const struct broker_settings *bs, const char *name);
/* Returns true if such a config would apply to a listener that only nodes use, and so must come
 * from the configuration file. Keystores and truststore files are excepted, because Kafka's tools
 * renew them this way. `inter_broker` is that listener of the node that would get the config,
 * or NULL if it has none apart from the clients'. */
bool login_settings_is_read_only(const struct broker_settings *bs, const char *name,
                                 const char *inter_broker);
