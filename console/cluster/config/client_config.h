/* The table of connection settings: Kafka's client configs and the console's own. Values come from
 * console.ini, a Kafka client properties file or the command line. */
#ifndef CONSOLE_CLUSTER_CONFIG_CLIENT_CONFIG_H
#define CONSOLE_CLUSTER_CONFIG_CLIENT_CONFIG_H

#include "common/base/buf.h"
#include "common/base/config.h"

/* The setting definitions, terminated by an entry whose name is NULL. */
extern const struct setting_def client_config_defs[];

/* Returns settings with default values. Free them with client_config_free(). */
struct settings *client_config_new(void);
void client_config_free(struct settings *s);

/* Loads the Kafka client properties file named by command.config, if any. Command-line options
 * always override its values. The file overrides console.ini only if its path was given on the
 * command line.
 *
 * Appends the names of ignored properties to `unused`, separated by commas. Returns a file_read()
 * error, or ERR_INVALID with `text` set to "FILE:LINE: ...". */
enum err client_config_load(struct settings *s, struct bytes *unused, struct err_text *text);
/* Returns ERR_INVALID if a password setting contains a ${...} variable, which the console does not
 * resolve. Appends a warning to `notice` for each file with a secret that every user can read. */
enum err client_config_check_secrets(const struct settings *s, struct bytes *notice,
                                     struct err_text *text);

#endif
