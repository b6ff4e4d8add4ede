/* Replicated state for which Kafka has no metadata record: the tables of stored_rows.h.
 *
 * A row is a ConfigRecord of a broker whose id is negative and identifies the table. Apache Kafka
 * keeps such records without acting on them, and no config API accepts such an id. The image holds
 * rows apart from configs, so a change costs O(log rows), and appears in no config listing. An
 * image_delta names no rows.
 *
 * Other software may have run the cluster since a row was written, so a reader must check the row
 * against the image. An unreadable row still exists: stored_table_find() returns it, and the caller
 * takes the course that destroys nothing. FOR_EACH_ROW skips it, so no sweep deletes it.
 * Threading and lifetimes are as in image.h. */
#pragma once

#include "broker/metadata/image.h"
#include "broker/metadata/record_serde.h"
#include "common/wire/stored_rows.h"

/* Returns the row, which may be unreadable, or NULL. */
const struct stored_row *stored_table_find(const struct image *image, enum stored_table table,
                                           const char *key);
bool stored_table_has(const struct image *image, enum stored_table table, const char *key);
/* Returns the `number` of the row, or -1 if it is missing or unreadable. */
int64_t stored_table_number(const struct image *image, enum stored_table table, const char *key);
/* Returns true if the row has `value`, a struct of the table's schema, or is missing if `value` is
 * NULL. */
bool stored_table_holds(const struct image *image, enum stored_table table, const char *key,
                        const void *value);
/* The count includes the unreadable rows. */
size_t stored_table_count(const struct image *image, enum stored_table table);
/* Returns how many more rows the table may hold. A writer must not add more than that. */
size_t stored_table_room(const struct image *image, enum stored_table table);
/* Returns the number of unreadable rows in all tables. */
size_t stored_table_count_unreadable(const struct image *image);

/* Visits the readable or the unreadable rows whose key is >= `from`, in byte order. */
struct image_iterator stored_table_iterate(const struct image *image, enum stored_table table,
                                           bool is_readable, const char *from);
#define FOR_EACH_ROW(item, image, table, from)                                                     \
    IMAGE_LOOP(stored_row, item, stored_table_iterate(image, table, true, from))
#define FOR_EACH_UNREADABLE_ROW(item, image, table)                                                \
    IMAGE_LOOP(stored_row, item, stored_table_iterate(image, table, false, ""))

/* Visits the readable rows and then the others. `break` does not end this loop. */
#define FOR_EACH_ROW_OF_ANY_STATUS(item, image, table)                                             \
    for (int item##_pass = 0; item##_pass < 2; item##_pass++)                                      \
    IMAGE_LOOP(stored_row, item, stored_table_iterate(image, table, item##_pass == 0, ""))

/* Adds the record that sets a row to `value`, a struct of the table's schema. */
void stored_table_put(struct record_list *records, enum stored_table table, const char *key,
                      const void *value);
/* Like stored_table_put, for a table of stored_number, or for the number of a stored_fact. */
void stored_table_put_number(struct record_list *records, enum stored_table table, const char *key,
                             int64_t number);
void stored_table_delete(struct record_list *records, enum stored_table table, const char *key);
/* Adds a record with an encoded value, or a deletion if `text` is NULL. The key and `text` must be
 * shorter than 32 KiB. */
void stored_table_put_text(struct record_list *records, enum stored_table table, const char *key,
                           const char *text);

/* Returns true, and sets *table, if a ConfigRecord of this resource is a row. */
bool stored_table_of_resource(int type, struct wire_str name, enum stored_table *table);
/* Returns true if the broker has a row in STORED_DRAINS, whatever its value. */
bool stored_table_has_drain(const struct image *image, int32_t broker_id);
/* Returns the number of STORED_KEY_BLOCKS_OFFSET, or -1. */
int64_t stored_table_blocks_offset(const struct image *image);
/* Applies a row's ConfigRecord to the image. A NULL `text` deletes the row. */
void stored_table_apply(struct image *image, enum stored_table table, const char *key,
                        const char *text);
