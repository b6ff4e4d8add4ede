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

/* Completes the connection settings (client_config.h) from a Kafka client properties file. */

/* Loads the file named by command.config, if any, and replaces the ${...} variables in it and in
 * the values from console.ini. Command-line options always override the file. The file overrides
 * console.ini only if its path was given on the command line.
 *
 * Appends to `notice`, separated by "; ", the properties that have no effect and the files with a
 * secret that every user can read. Returns a file_read() error, or ERR_INVALID with `text` set to
 * "FILE:LINE: ...". */
enum err client_properties_load(struct settings *s, struct bytes *notice, struct err_text *text);
