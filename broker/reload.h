/* Reads the configuration again while the node runs (SIGHUP). */
#pragma once

#include "common/base/prelude.h"

struct broker_settings;
struct logger;
struct options;
struct os;

/* Applies the logger.* settings and the PLAIN passwords to `running` and to the logger, and logs
 * the name of every other setting that differs from `running`. An invalid configuration changes
 * nothing. Blocks while it reads files. Returns NULL if the node now matches its configuration, or
 * else a static message. */
const char *reload_configuration(struct os *os, const struct options *options,
                                 struct broker_settings *running, struct logger *logger);
/* Returns true, with the cause, if `loaded` has a lower credentials.version than the node uses.
 * Such settings would bring back passwords that a rotation has replaced. */
bool reload_is_outdated(const struct broker_settings *loaded, int64_t running_version,
                        struct err_text *why);
/* Sets running->restart_settings to the names of the settings that differ in `loaded`. */
void reload_list_restart_settings(struct broker_settings *running,
                                  const struct broker_settings *loaded);
/* Returns true if an ssl.* or sasl.* setting differs in `loaded`. */
bool reload_changes_credentials(const struct broker_settings *running,
                                const struct broker_settings *loaded);
