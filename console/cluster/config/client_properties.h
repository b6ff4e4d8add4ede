/* Completes the connection settings (client_config.h) from a Kafka client properties file. */
#pragma once

#include "common/base/prelude.h"

struct settings;

/* Loads the file named by command.config, if any, and replaces the ${...} variables in it and in
 * the values from console.ini. Command-line options always override the file. The file overrides
 * console.ini only if its path was given on the command line.
 *
 * Appends to `notice`, separated by "; ", the properties that have no effect and the files with a
 * secret that every user can read. Returns a file_read() error, or ERR_INVALID with `text` set to
 * "FILE:LINE: ...". */
enum err client_properties_load(struct settings *s, struct bytes *notice, struct err_text *text);
