/* The constraints between the settings of a tiered topic (KIP-405, KIP-950).
 *
 * Source: Kafka's LogConfig.validateTopicLogConfigValues. */
#pragma once

#include "common/base/prelude.h"

struct broker_settings;
struct topic_settings;

/* Each function returns ERR_NONE, or ERR_INVALID with a message in `text`. */

/* Accepts any topic that is neither tiered nor backed up. */
enum err tiered_topic_config_check(const struct broker_settings *bs,
                                   const struct topic_settings *topic, struct err_text *text);
/* Rejects a change that ends a topic's use of the store without consent to the deletion of remote
 * segments. */
enum err tiered_topic_config_check_change(const struct topic_settings *before,
                                          const struct topic_settings *after,
                                          struct err_text *text);
/* Checks the local retention in the broker's defaults, if tiered storage is enabled. */
enum err tiered_topic_config_check_defaults(const struct broker_settings *bs,
                                            struct err_text *text);
