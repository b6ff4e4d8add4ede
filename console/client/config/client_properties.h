/* Completes the connection settings (client_config.h) from a properties file of the Java client or
 * of librdkafka. */
#pragma once

#include "common/base/prelude.h"

struct settings;

/* Loads the file named by command.config, if any, and replaces the ${...} variables in it and in
 * the values from console.ini. Command-line options always override the file. The file overrides
 * console.ini only if its path was given on the command line.
 *
 * `needs_address` says that the user has named no cluster in another way. A file without an address
 * is then refused if a property that the console does not know may be meant as one. The command
 * would otherwise change the default cluster.
 *
 * Appends to `notice`, separated by "; ", the properties that have no effect and the files with a
 * secret that every user can read. Returns a file_read_text() error, or ERR_INVALID with `text` set
 * to "FILE:LINE: ...". */
enum err client_properties_load(struct settings *s, bool needs_address, struct bytes *notice,
                                struct err_text *text);
