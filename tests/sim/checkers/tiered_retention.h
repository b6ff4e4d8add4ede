/* Knows which records of the expiring topic the brokers may have deleted, and checks that they keep
 * all others. Its batches have equal sizes, so offsets also measure bytes. */
#pragma once

#include "common/wire/batch.h"
#include "tests/sim/simulation.h"

#define EXPIRING_TOPIC "expiring"

enum { EXPIRING_PARTITIONS = 2, EXPIRING_BATCH_RECORDS = 3, EXPIRING_BATCH_BYTES = 106 };

struct expiring_partition {
    struct batch *acked; /* By position in the log. The size is 0 for an unacknowledged batch. */
    size_t count;
    size_t capacity;
    int64_t max_end_offset;  /* The highest log end offset that any replica has had. */
    int64_t released_offset; /* DeleteRecords or disabling may delete the records below it. */
};

struct retention_history {
    int64_t retention_ms;    /* -1 for no limit */
    int64_t retention_bytes; /* -1 for no limit */
    int64_t max_wall_ms;     /* The latest value of clocks_latest_ms() for any broker. */
    /* Tiering is enabled for a broker that has applied the metadata up to this offset. */
    int64_t enabled_offset;
    bool was_disabled;
    struct expiring_partition partitions[EXPIRING_PARTITIONS];
};

void retention_history_free(struct retention_history *history);
/* Records a batch, with the base offset at which it was acknowledged. */
void retention_history_acked(struct simulation *run, int32_t partition, const struct batch *batch);
/* Checks a batch that a consumer has read. */
void retention_history_read(struct simulation *run, int32_t partition, const struct batch *batch);
/* Call this for each committed batch of the cluster's metadata, once the image includes it. */
void retention_history_on_metadata(struct simulation *run, const uint8_t *data,
                                   const struct batch *batch);
/* Records that a client sends DeleteRecords for the records below `offset`. */
void retention_history_release(struct simulation *run, const char *topic, int32_t partition,
                               int64_t offset);
/* Notes the replicas' end offsets, and checks their log start offsets. */
void retention_history_check(struct simulation *run);
/* Returns the first offset that must be readable, which is 0 unless the topic is EXPIRING_TOPIC or
 * restored. */
int64_t retention_history_first_offset(const struct simulation *run, const char *topic,
                                       int32_t partition);
