/* Replicated state for which Kafka has no metadata record: tables of string keys and values.
 *
 * A row is a ConfigRecord of a broker whose id is negative and identifies the table. Apache Kafka
 * and Barnabas 0.9.0 keep such records without acting on them, and no config API accepts such an
 * id. The image holds rows apart from configs, so a change costs O(log rows), and appears in no
 * config listing. An image_delta names no rows.
 *
 * Other software may have run the cluster since a row was written. A reader must check the row
 * against the image, and tolerate any text. Threading and lifetimes are as in image.h. */
#pragma once

#include "broker/metadata/image.h"
#include "broker/metadata/record_serde.h"

enum stored_table {
    STORED_CLUSTER, /* facts about the whole cluster */
    STORED_MOVES,   /* see owned_moves.h */
    STORED_DRAINS,  /* the draining and drained brokers, by decimal id */
    STORED_INTENTS,
    STORED_MAINTENANCE,
    STORED_CANCELLED_MOVES,
    STORED_POLICIES,           /* see controller/policies.h */
    STORED_BLOCKED_PRINCIPALS, /* see controller/blocked_principals.c for these two */
    STORED_NODE_PRINCIPALS,
    STORED_HELD_TOPICS, /* see held_topics.h for these three */
    STORED_HELD_PARTS,
    STORED_UNDELETED,
    STORED_RESTORES, /* see restores.h for these two */
    STORED_RESTORED_PARTITIONS,
    STORED_GROUP_CONFIG_RESERVE, /* see controller/group_config_limit.h */
    STORED_TABLE_COUNT
};

/* A key of STORED_CLUSTER. Its row exists if a release with self-healing created the cluster. The
 * value is random, and tells apart clusters that were created with the same id. */
#define STORED_KEY_NEW_CLUSTER "created.with.self.healing"
/* Another one: the metadata offset of the last change to STORED_BLOCKED_PRINCIPALS. */
#define STORED_KEY_BLOCKS_OFFSET "blocked.principals.offset"

struct stored_row {
    const char *key;
    const char *value;
};

/* Returns the row's value, or NULL. */
const char *stored_table_get(const struct image *image, enum stored_table table, const char *key);
size_t stored_table_count(const struct image *image, enum stored_table table);
/* Returns how many more rows the table may hold. A writer must not add more than that. */
size_t stored_table_room(const struct image *image, enum stored_table table);
/* Visits the rows whose key is >= `from`, in byte order. */
struct image_iterator stored_table_iterate(const struct image *image, enum stored_table table,
                                           const char *from);
#define FOR_EACH_ROW(item, image, table, from)                                                     \
    IMAGE_LOOP(stored_row, item, stored_table_iterate(image, table, from))
/* Adds a record that sets a row, or deletes it if `value` is NULL. Each string must be shorter than
 * 32 KiB. */
void stored_table_put(struct record_list *records, enum stored_table table, const char *key,
                      const char *value);

/* Returns true, and sets *table, if a ConfigRecord of this resource is a row. */
bool stored_table_of_resource(int type, struct wire_str name, enum stored_table *table);
/* Returns true if the broker has a row in STORED_DRAINS, whatever its value. */
bool stored_table_has_drain(const struct image *image, int32_t broker_id);
/* Returns the value of STORED_KEY_BLOCKS_OFFSET, or -1. */
int64_t stored_table_blocks_offset(const struct image *image);
