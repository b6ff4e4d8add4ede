/* The row formats of release 0.10.0. Private to this module. `schema` is that of `table`. */
#pragma once

#include "common/wire/stored_rows.h"

bool unversioned_row_decode(enum stored_table table, const struct wire_message *schema,
                            const char *key, const char *text, struct arena *arena, void *value);
/* Returns false for a table that the release lacks. It ignores the rows of such a table. */
bool unversioned_row_encode(enum stored_table table, const struct wire_message *schema,
                            const char *key, const void *value, struct bytes *out);
/* Returns the table under whose resource that release kept the rows of `table`. */
enum stored_table unversioned_row_host_of(enum stored_table table);
/* Returns the table of a row that it kept under the resource of `host`. */
enum stored_table unversioned_row_table_of(enum stored_table host, const char *key);
