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

/* Validates each value from the configuration file and the command line on its own. */
enum err broker_settings_check_values(const struct broker_settings *bs, struct err_text *text);

/* The canonical form of `text`, valid as long as `arena`; `text` itself if it does not parse. */
const char *setting_canonical(const struct setting_def *def, const char *text, struct arena *arena);

/* The synonyms of a topic setting in order of precedence, ending with a NULL name; or NULL. */
const struct topic_synonym *topic_synonyms(const char *name);
/* The remainder of the synonym list that contains the broker setting `name`, from `name` on; or
 * NULL. */
const struct topic_synonym *broker_synonyms(const char *name);
void topic_defaults_free(struct broker_settings *bs);

#endif
