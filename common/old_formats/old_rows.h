/* Converts the stored rows that have no version prefix. Release 0.10.0 wrote only those. Release
 * 0.11.0 wrote them in a cluster's first minute, and beside a node of Apache Kafka. Any thread. */
#pragma once

#include "common/wire/stored_rows.h"

/* Returns the text of a row in today's format: `text` itself if it is NULL, has a version or is
 * malformed, and otherwise a string in `arena`. `table` is that of the row's resource. It is
 * changed if the row now belongs to another table. */
[[nodiscard]] const char *old_rows_convert(enum stored_table *table, const char *key,
                                           const char *text, struct arena *arena);
/* Returns the table under whose resource the old rows of `table` were kept, or STORED_TABLE_COUNT
 * if it has only ever had rows with a version. */
[[nodiscard]] enum stored_table old_rows_host_of(enum stored_table table);
