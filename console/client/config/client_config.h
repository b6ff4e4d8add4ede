/* The table of connection settings: Kafka's client configs and the console's own. Values come from
 * console.ini, a Kafka client properties file or the command line. */
#pragma once

#include "common/base/config.h"

/* The settings that a feature adds, such as the address of a service. */
struct client_settings {
    const struct setting_def *defs; /* Ends with a row whose name is NULL. */
    /* Checks a context's complete settings. */
    enum err (*check)(const struct settings *s, struct err_text *text);
};

/* Keeps the pointer. Call this only before main(). */
void client_config_add(const struct client_settings *settings);
/* Returns the client's own definitions and then the added ones, followed by NULL. */
const struct setting_def *const *client_config_parts(void);
/* Returns the first error of the added checks. */
enum err client_config_check(const struct settings *s, struct err_text *text);

/* Returns settings with default values. Free them with client_config_free(). */
struct settings *client_config_new(void);
void client_config_free(struct settings *s);

/* Returns true if security.protocol includes `layer`, which is "SSL" or "SASL". */
bool client_config_uses(const struct settings *s, const char *layer);
