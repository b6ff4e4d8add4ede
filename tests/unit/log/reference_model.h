/* A reference model of the batches that a log must contain, for long randomized tests. */
#pragma once

#include "broker/log/log.h"
#include "common/wire/batch.h"

struct model_batch {
    int64_t base;
    int64_t last;
    int64_t max_timestamp;
    struct buf *bytes;
    int32_t epoch;
    int64_t producer_id;
    int32_t last_sequence;
};

struct model_batches {
    struct model_batch *items; /* Sorted by offset, except in the `history` list. */
    size_t count;
    size_t capacity;
};

struct reference_model {
    struct model_batches current; /* Batches that were appended and not truncated. */
    struct model_batches history; /* All batches appended since the topic was created. */
};

/* Adds one batch whose offset and epoch are already assigned. Takes its own reference to
 * `bytes`. */
void model_add(struct reference_model *m, struct buf *bytes);
/* Removes the batches whose last offset is at least `offset`. */
void model_truncate(struct reference_model *m, int64_t offset);
void model_clear(struct reference_model *m);
/* Returns the index of the first batch that ends at or after `offset`, or current.count. */
size_t model_index_of(const struct reference_model *m, int64_t offset);
/* Returns the producer's last batch, or NULL. */
const struct model_batch *model_last_batch_of(const struct reference_model *m, int64_t producer_id);
/* Asserts that `data`, read from `offset`, matches consecutive batches of the model. */
void model_check_read(const struct reference_model *m, int64_t offset, const uint8_t *data,
                      size_t size);
/* Updates the model after a crash. `data` is the recovered log from offset `start`. Asserts that it
 * is unchanged below `durable` and that every later batch was appended at some time. */
void model_reconcile(struct reference_model *m, int64_t start, int64_t durable, const uint8_t *data,
                     size_t size);
