/* A reference model of the batches that a log must contain, for long randomized tests. */
#ifndef TESTS_UNIT_LOG_HAD_H
#define TESTS_UNIT_LOG_HAD_H

#include "broker/log/log.h"
#include "common/wire/batch.h"

struct had {
    int64_t base;
    int64_t last;
    int64_t max_timestamp;
    struct buf *bytes;
    int32_t epoch;
    int64_t producer_id;
    int32_t last_sequence;
};

struct had_list {
    struct had *items; /* Sorted by offset, except in the `history` list. */
    size_t count;
    size_t capacity;
};

struct had_model {
    struct had_list now;  /* Batches that were appended and not truncated. */
    struct had_list ever; /* All batches appended since the topic was created. */
};

/* Adds one batch whose offset and epoch are already assigned. Takes its own reference to
 * `bytes`. */
void had_add(struct had_model *m, struct buf *bytes);
/* Removes the batches whose last offset is at least `offset`. */
void had_cut(struct had_model *m, int64_t offset);
void had_forget(struct had_model *m);
/* Returns the index of the first batch that ends at or after `offset`, or current.count. */
size_t had_from(const struct had_model *m, int64_t offset);
/* Returns the producer's last batch, or NULL. */
const struct had *had_last_of(const struct had_model *m, int64_t producer_id);
/* Asserts that `data`, read from `offset`, matches consecutive batches of the model. */
void had_check(const struct had_model *m, int64_t offset, const uint8_t *data, size_t size);
/* Updates the model after a crash. `data` is the recovered log from offset `start`. Asserts that it
 * is unchanged below `durable` and that every later batch was appended at some time. */
void had_adopt(struct had_model *m, int64_t start, int64_t durable, const uint8_t *data,
               size_t size);

#endif
