/* The row formats of release 0.10.0. Private to this module. `schema` is that of `table`. */
#pragma once

#include "common/wire/stored_rows.h"

bool stored_0_10_decode(enum stored_table table, const struct wire_message *schema, const char *key,
                        const char *text, struct arena *arena, void *value);
/* Returns false for a table that the release lacks. It ignores the rows of such a table. */
bool stored_0_10_encode(enum stored_table table, const struct wire_message *schema, const char *key,
                        const void *value, struct bytes *out);
/* Returns the table under whose resource that release kept the rows of `table`. */
enum stored_table stored_0_10_host_of(enum stored_table table);
/* Returns the table of a row that it kept under the resource of `host`. */
enum stored_table stored_0_10_table_of(enum stored_table host, const char *key);
