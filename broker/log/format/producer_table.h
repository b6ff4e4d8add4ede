/* The producers of one log, sorted by ID, in pages that are copied on write.
 *
 * Sharing a table costs one step per page, so the event loop can give a worker an unchanging copy
 * of a million producers. A zeroed table is empty. Reference counts are not atomic: all tables that
 * share pages must be modified and freed on one thread. Other threads may read them. */
#pragma once

#include "common/base/prelude.h"

enum {
    PRODUCER_BATCHES = 5, /* Kafka's ProducerStateEntry.NUM_BATCHES_TO_RETAIN */
    PRODUCERS_PER_PAGE = 64
};

struct producer_batch {
    int16_t epoch;
    int32_t first_sequence;
    int32_t last_sequence;
    int64_t first_offset;
    int64_t last_offset;
    int64_t timestamp;
};

/* A marker of this producer id removes all producers without an open transaction. A restore writes
 * one, because the ids in the restored batches may be those of this cluster's producers. */
#define PRODUCER_RESET_ID (INT64_MAX - 1)

struct producer {
    int64_t id;
    int16_t epoch;
    int16_t count;
    int32_t coordinator_epoch; /* epoch in the producer's last transaction marker, or -1 */
    /* The offset of the producer's last transaction marker, or -1 if it has none. If a snapshot has
     * not given the offset, this is an upper bound, which may be INT64_MAX. */
    int64_t marker_offset;
    int64_t txn_first_offset; /* -1 if no transaction is open */
    int64_t last_timestamp;
    int64_t last_active_ms;
    bool active;            /* the producer has appended since the last expiry check */
    bool has_older_batches; /* the log may hold batches of this producer that `batches` lacks */
    uint32_t owner;         /* an index in producers.owners plus 1, or 0 */
    struct producer_batch batches[PRODUCER_BATCHES]; /* the latest batches, oldest first */
};

/* The items are followed by a copy of their IDs. A search reads at most 8 cache lines of those,
 * where each ID in `items` has a line of its own. */
struct producer_page {
    int references;
    int count; /* from 1 to PRODUCERS_PER_PAGE */
    struct producer items[];
};

enum { PRODUCER_TABLE_ENTRY_BYTES = sizeof(struct producer) + sizeof(int64_t) };

struct producer_page_entry {
    int64_t first_id;
    int64_t max_offset; /* A truncation above this offset affects no producer of the page. */
    struct producer_page *page;
};

struct producer_table {
    struct producer_page_entry *pages;
    size_t page_count;
    size_t page_capacity;
    size_t count;
};

/* Zero-initialize this to iterate over a table that does not change meanwhile. */
struct producer_iterator {
    size_t page;
    int item;
};

/* Each step reads what the one before it has loaded, and the first reads table->pages. */
enum producer_prefetch_step {
    PRODUCER_PREFETCH_PAGE,
    PRODUCER_PREFETCH_IDS,
    PRODUCER_PREFETCH_ITEM
};

void producer_table_free(struct producer_table *table);
/* Returns a copy that later changes to `table` do not affect. The caller frees it. */
struct producer_table producer_table_share(const struct producer_table *table);
/* Returns the producer with the next higher ID, or NULL. */
const struct producer *producer_table_next(const struct producer_table *table,
                                           struct producer_iterator *iterator);
/* Returns NULL for an unknown ID. The result is valid until the table changes. */
const struct producer *producer_table_find(const struct producer_table *table, int64_t id);
/* Starts to load a part of what producer_table_find() reads into the CPU's cache. */
void producer_table_prefetch(const struct producer_table *table, int64_t id,
                             enum producer_prefetch_step step);
/* Returns a producer for modification. An unknown one is added, without batches, markers or an open
 * transaction. A truncation to `max_offset` or below will visit the producer. */
struct producer *producer_table_edit(struct producer_table *table, int64_t id, int64_t max_offset);
/* Returns the index of the page in which `id` belongs; 0 for an empty table. */
size_t producer_table_page_of(const struct producer_table *table, int64_t id);
/* Calls `keep` for each producer of one page, which it may modify, and removes those for which it
 * returns false. Returns the index that the following page now has. */
size_t producer_table_filter_page(struct producer_table *table, size_t index,
                                  bool (*keep)(void *ctx, struct producer *producer), void *ctx);
