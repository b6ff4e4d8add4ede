/* The rows of the entries that consoles share (common/wire/schema/alter_shared_entry.msg).
 *
 * An entry is one row of STORED_SHARED_ENTRIES, which every write replaces, and rows of
 * STORED_SHARED_PARTS with its objects and its body, which only a new body replaces. One batch
 * writes them all. Without its objects, nobody can tell who may see an entry, so an entry with an
 * unreadable row is not listed. Threading and lifetimes are as in image.h. */
#pragma once

#include "broker/metadata/stored_tables.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/shared_entries.h"

/* Returns the metadata offset of the last change of any entry, or 0. */
int64_t shared_rows_version(const struct image *image);
/* Returns the sum of the readable entries' size_bytes. */
int64_t shared_rows_total_bytes(const struct image *image);
/* Returns what a row with this encoded value counts towards an entry's size_bytes. */
int32_t shared_rows_size_of(const char *text);

/* Returns false if the part is missing or unreadable. */
bool shared_rows_read_part(const struct image *image, const char *id, int32_t index,
                           struct arena *arena, struct stored_shared_part *part);

/* Adds the records of the parts that hold the objects and the body of `content`, and sets the
 * counts of `entry`. Returns what they count towards its size_bytes. */
int64_t shared_rows_put_parts(struct record_list *records, const char *id,
                              const struct stored_shared_part *content,
                              struct stored_shared_entry *entry);
/* These add the records that delete all parts of an entry, or the entry too. */
void shared_rows_delete_parts(const struct image *image, struct record_list *records,
                              const char *id);
void shared_rows_delete(const struct image *image, struct record_list *records, const char *id);
