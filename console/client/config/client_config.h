/* The table of connection settings: Kafka's client configs and the console's own. Values come from
 * console.ini, a Kafka client properties file or the command line. */
#pragma once

#include "common/base/config.h"

/* The setting definitions, terminated by an entry whose name is NULL. */
extern const struct setting_def client_config_defs[];

/* Returns settings with default values. Free them with client_config_free(). */
struct settings *client_config_new(void);
void client_config_free(struct settings *s);

/* Returns true if security.protocol includes `layer`, which is "SSL" or "SASL". */
bool client_config_uses(const struct settings *s, const char *layer);
