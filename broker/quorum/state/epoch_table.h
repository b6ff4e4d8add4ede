/* Identifies a metadata log by the first batch of each leader epoch.
 *
 * Raft takes two records with the same offset and epoch for equal. That fails if controllers start
 * without their disks or from old copies, because they then use epochs again. An epoch's first
 * batch holds the time of the election and, from a Barnabas leader, a random number. Its CRC thus
 * tells two uses of one epoch apart, also in a log that Kafka has written.
 *
 * The second batch stands in for a first one that is damaged.
 *
 * A table may lack any epoch, because of damage, its size limit, or a snapshot by Kafka.
 * Only the entries that it has are evidence. Nothing here does I/O. Kafka has no equivalent. */
#pragma once

#include "common/wire/batch.h"
#include "common/wire/wire.h"

enum { EPOCH_TABLE_MAX = 1024 }; /* The oldest entries are replaced by new ones. */

struct epoch_start {
    int32_t epoch;
    int32_t previous_epoch; /* the epoch of the record before `offset`, or 0 if unknown */
    int64_t offset;
    uint32_t crc;
    /* The log has a metadata record of this epoch. A leader appends none before its first batch is
     * committed, so this shows a commit that no offset checkpoint has recorded yet. */
    bool has_records;
    int64_t second_offset; /* where the first batch ends */
    uint32_t second_crc;   /* of the epoch's batch at that offset, or 0 if unknown */
};

/* Logs that have not diverged have only one batch with a given epoch and offset. */
struct batch_identity {
    int32_t epoch; /* 0 for none */
    int64_t offset;
    uint32_t crc;
};

/* A zeroed table is empty. The owner frees `items`. */
struct epoch_table {
    struct epoch_start *items; /* ascending */
    size_t count;
    size_t capacity;
    /* The earliest batch of the latest epoch that had no entry when its batches were noted. */
    struct batch_identity unlisted;
};

/* A committed record. */
struct commit_mark {
    int32_t epoch; /* 0 if no record is known to be committed */
    int64_t offset;
    int64_t epoch_offset; /* the first offset of its epoch, or -1 if unknown */
    uint32_t epoch_crc;
    struct batch_identity unlisted; /* as in the table */
};

/* Notes a validated batch of the log. Batches may be repeated, and may come in any order. */
void epoch_table_add_batch(struct epoch_table *table, const struct batch *batch,
                           const uint8_t *data, int32_t previous_epoch);
/* Adds the entries in the value of a SnapshotHeaderRecord. An invalid value has none. */
void epoch_table_read_header(struct epoch_table *table, struct wire_bytes value);
/* Encodes a SnapshotHeaderRecord with the table's entries. */
void epoch_table_put_header(const struct epoch_table *table, int64_t timestamp_ms,
                            struct wire_out *value);
/* Returns a new table with the entries below `end_offset`. */
struct epoch_table epoch_table_copy(const struct epoch_table *table, int64_t end_offset);
void epoch_table_truncate(struct epoch_table *table, int64_t end_offset);
/* Returns the CRC of the epoch's first batch, or -1 if the table lacks the epoch. */
int64_t epoch_table_checksum(const struct epoch_table *table, int32_t epoch);

/* Returns the last record that is known to be committed. The caller knows that the records below
 * `committed_end` are, and that the last of them has `epoch`, which is 0 if it is unknown. */
struct commit_mark epoch_table_mark(const struct epoch_table *table, int64_t committed_end,
                                    int32_t epoch);
/* Returns true if no single log can contain both `theirs` and this log's committed records, of
 * which `own` is the last. The node whose mark is further ahead has the better evidence, so both
 * nodes must ask. */
bool epoch_table_contradicts(const struct epoch_table *table, struct commit_mark own,
                             struct commit_mark theirs);
