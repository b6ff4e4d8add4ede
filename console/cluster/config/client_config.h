/* settings: what may be said of a cluster. One table: Kafka's names for its clients' settings,
 * and ours. They stand in a section of console.ini, in a file of Kafka's client properties, or on
 * the command line. */
#ifndef CONSOLE_CLUSTER_CONFIG_CLIENT_CONFIG_H
#define CONSOLE_CLUSTER_CONFIG_CLIENT_CONFIG_H

#include "common/base/buf.h"
#include "common/base/config.h"

/* Ends with a row without a name. */
extern const struct setting_def way_rows[];

/* All at their defaults. */
struct settings *way_settings_new(void);
void way_settings_free(struct settings *s);

/* Takes the properties of the file that command.config names, if there is one. What stands in a
 * context wins over them, unless the file was named on the command line; an argument always wins.
 * `unused` gets the names of those that have no effect here, with commas. ERR_IO, ERR_INVALID with
 * text "FILE:LINE: ...". */
enum err way_settings_load(struct settings *s, struct bytes *unused, struct err_text *text);

#endif
