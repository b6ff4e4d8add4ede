/* The stored tables, and the codec of their rows. broker/log/FORMAT.md gives the formats,
 * and broker/metadata/stored_tables.h keeps the rows in the metadata log. Any thread. */
#pragma once

#include "common/wire/wire.h"

enum stored_table {
    STORED_CLUSTER,
    STORED_MOVES,
    STORED_DRAINS,
    STORED_INTENTS,
    STORED_MAINTENANCE,
    STORED_CANCELLED_MOVES,
    STORED_POLICIES,
    STORED_BLOCKED_PRINCIPALS,
    STORED_NODE_PRINCIPALS,
    STORED_HELD_TOPICS,
    STORED_HELD_PARTS,
    STORED_UNDELETED,
    STORED_UNCLEAN_RESTARTS,
    STORED_FORMER_NAMES,
    STORED_RESTORES,
    STORED_RESTORED_PARTITIONS,
    STORED_GROUP_CONFIG_RESERVE,
    STORED_DELETED_BACKUPS,
    STORED_BACKUP_PURGES,
    STORED_FINAL_UPLOADS,
    STORED_TOPIC_PURGES,
    STORED_DELETED_BORROWERS,
    STORED_ADOPTED_TRANSACTIONS,
    STORED_NAME_EPOCHS,
    STORED_STORE_LEASE,
    STORED_EVACUATIONS,
    STORED_REPLICATION_DEFAULTS,
    STORED_PLANNED_OUTAGES,
    STORED_SHARED_ENTRIES,
    STORED_SHARED_PARTS,
    STORED_TABLE_COUNT
};

/* A key of STORED_NAME_EPOCHS is a name's CRC-32C modulo this number, or the number itself. */
enum { STORED_NAME_HASHES = 16384 };

/* The keys of STORED_CLUSTER. The row of the first one exists if Barnabas created the cluster.
 * Its id is random, and tells apart clusters with the same cluster id. */
#define STORED_KEY_NEW_CLUSTER "created.with.self.healing"
/* Exists if Barnabas created the cluster, which then keeps a backup history. */
#define STORED_KEY_BACKUP_HISTORY "created.with.backup.history"
/* The metadata offset of the last change to STORED_BLOCKED_PRINCIPALS. */
#define STORED_KEY_BLOCKS_OFFSET "blocked.principals.offset"
/* The metadata offset of the last change to STORED_SHARED_ENTRIES. */
#define STORED_KEY_SHARED_OFFSET "shared.entries.offset"
/* Brokers hand out no producer id below this number. */
#define STORED_KEY_MIN_PRODUCER_ID "min.producer.id"
/* Exists from `format --keep-partitions` until the first `topic undelete --strays` has ended. No
 * topic is created automatically meanwhile, because it could take the name of a stray. */
#define STORED_KEY_AWAITS_ADOPTION "awaits.adoption"
/* The time at which __consumer_offsets was adopted. */
#define STORED_KEY_OFFSETS_ADOPTED "offsets.adopted"
/* The time since which self-healing has been paused. */
#define STORED_KEY_PAUSED "self.healing.paused"
/* A release level. The controller that stored it has rewritten all rows without a version, and
 * refuses the brokers of earlier releases. */
#define STORED_KEY_OLDEST_RELEASE "oldest.release"
/* Exists if an operator has set the cluster-wide min.insync.replicas. The controller stores a value
 * of 1 by itself, so the value does not show that. */
#define STORED_KEY_MIN_ISR_CHOSEN "min.insync.replicas.chosen"
/* The key "rows.versioned" is retired, and upgraded clusters still have its row. */

enum stored_key_kind {
    STORED_BY_NAME,      /* any text */
    STORED_BY_BROKER,    /* "4" */
    STORED_BY_TOPIC,     /* "TOPIC_ID" */
    STORED_BY_PARTITION, /* "TOPIC_ID:3" */
    STORED_BY_PART,      /* "TOPIC_ID/3" */
    STORED_BY_GOAL,      /* "fill:4", or "rack:-1" for a goal of the whole cluster */
    STORED_BY_NODE_SLOT, /* "4 0": a node id and an index */
    STORED_BY_RULE,      /* "PREFIX NAME" */
    STORED_BY_ENTRY,     /* "ID" of a shared entry */
    STORED_BY_ENTRY_PART /* "ID/3" */
};

struct stored_table_def {
    const char *name;     /* in messages, backups and exports */
    const char *resource; /* the negative broker id of its ConfigRecords */
    size_t rows_max;
    enum stored_key_kind key_kind;
    const struct wire_message *schema;
    bool (*is_valid)(const void *value); /* checks the ranges of the fields; may be NULL */
    bool is_backed_up; /* The cluster's description in the object store has its rows. */
    bool is_exported;  /* `cluster export` writes a section with the table's name. */
};
extern const struct stored_table_def stored_table_defs[STORED_TABLE_COUNT];

enum { STORED_MOVE_REPLICAS_MAX = 32, STORED_PARTS_MAX = 2048 };

struct stored_key {
    char text[56];
};
struct stored_key stored_key_of_broker(int32_t broker_id);
struct stored_key stored_key_of_partition(const struct uuid *topic_id, int32_t partition);
struct stored_key stored_key_of_part(const struct uuid *topic_id, int32_t index);
struct stored_key stored_key_of_entry_part(const char *id, int32_t index);
struct stored_key stored_key_of_goal(int trigger, int32_t broker_id);
struct stored_key stored_key_of_node_slot(int32_t node_id, int32_t index);

/* The parts of a key. Those that its kind lacks are zero. */
struct stored_key_parts {
    struct uuid topic_id;
    int32_t node_id;
    int32_t index; /* a partition, a part, a slot or an enum healing_trigger */
};

enum stored_status {
    STORED_READABLE,
    STORED_LATER_VERSION, /* A later release wrote the value. */
    STORED_MALFORMED_VALUE,
    STORED_MALFORMED_KEY
};

struct stored_row {
    const char *key;
    const char *text; /* the encoded value */
    enum stored_table table;
    enum stored_status status;
    struct stored_key_parts parts; /* valid unless the status is STORED_MALFORMED_KEY */
    /* The first field of a readable value, if it is an integer, and otherwise -1. */
    int64_t number;
};

/* Checks a key and an encoded value, which may be any text. The result borrows both. */
struct stored_row stored_row_parse(enum stored_table table, const char *key, const char *text);
/* Decodes a row into `value`, a struct of the table's schema, which then points only into `arena`.
 * Returns false, and leaves `value` as it is, if `row` is NULL or not readable. */
bool stored_row_read(const struct stored_row *row, struct arena *arena, void *value);
/* Returns the text of `value`, a struct of the table's schema, in `arena`. If a string is too long
 * for the schema, the text is malformed. */
const char *stored_row_encode(enum stored_table table, const void *value, struct arena *arena);

/* Returns the table with this resource name, or STORED_TABLE_COUNT. */
enum stored_table stored_table_of(struct wire_str resource);
