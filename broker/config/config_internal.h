/* Declarations private to the config module. */
#ifndef BROKER_CONFIG_CONFIG_INTERNAL_H
#define BROKER_CONFIG_CONFIG_INTERNAL_H

#include "broker/config/broker_config.h"

enum { TOPIC_SYNONYMS_MAX = 3 };

/* A broker setting that provides the default of a topic setting. `scale` converts the broker
 * setting's unit to the topic setting's, for example hours to milliseconds. */
struct topic_synonym {
    const char *name;
    int64_t scale;
};

/* Validates each value from the configuration file and the command line. Constraints between
 * settings are not checked here. */
enum err broker_settings_check_values(const struct broker_settings *bs, struct err_text *text);

/* Returns the name of an invalid authorizer setting, with a message in `text`, or else NULL. */
const char *broker_settings_check_authorizer(const struct broker_settings *bs,
                                             struct err_text *text);

/* Returns the name of an invalid group.consumer.* setting, with a message in `text`, or else NULL.
 */
const char *broker_settings_check_groups(const struct broker_settings *bs, struct err_text *text);
/* Checks a group's or broker's setting against its group.consumer.min.* and max.* limits, if any.
 */
enum err group_timing_check(const struct broker_settings *bs, const char *name, const char *value,
                            struct err_text *text);

/* Returns the config value `text` in normalized form, allocated from `arena`. Returns `text`
 * unchanged if it cannot be parsed. */
const char *setting_canonical(const struct setting_def *def, const char *text, struct arena *arena);

/* Returns the broker settings that provide the default of topic setting `name`, or NULL if there
 * are none. The array is in order of precedence and ends with a NULL name. */
const struct topic_synonym *topic_synonyms(const char *name);
/* Returns the broker setting `name` followed by its lower-precedence synonyms, for example
 * log.roll.ms and log.roll.hours. Returns NULL if `name` is not the default for any topic
 * setting. */
const struct topic_synonym *broker_synonyms(const char *name);
void topic_defaults_free(struct broker_settings *bs);

#endif
