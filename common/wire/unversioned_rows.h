/* The formats of rows without a version prefix. Private to this module. `schema` is that of
 * `table`. */
#pragma once

#include "common/wire/stored_rows.h"

bool unversioned_row_decode(enum stored_table table, const struct wire_message *schema,
                            const char *key, const char *text, struct arena *arena, void *value);
/* Returns the table under whose resource the unversioned rows of `table` are kept. */
enum stored_table unversioned_row_host_of(enum stored_table table);
/* Returns the table of an unversioned row under the resource of `host`. */
enum stored_table unversioned_row_table_of(enum stored_table host, const char *key);
