/* Re-encodes a record batch, for recompression on produce and for compaction. Any thread. */
#pragma once

#include "common/wire/compress.h"
#include "common/wire/offset_set.h"

struct batch;
struct record;

struct batch_rewrite {
    enum batch_codec codec;
    int level;                 /* compression level */
    size_t size_hint;          /* expected uncompressed size in bytes */
    int64_t delete_horizon_ms; /* Unix time to store in the header (KIP-534), or -1 */
    bool renumber;             /* give the records consecutive offsets */
    int32_t max_bytes;         /* limit on the size of the new batch */
    /* Returns true to keep `record`, whose value bytes and headers are not loaded. If this callback
     * is NULL, all records are kept. */
    bool (*keep)(void *ctx, const struct record *record);
    void *ctx;
    /* The offsets of records that may be dropped without a call of `keep`. May be NULL. */
    const struct offset_set *rejected;
};

/* Appends the new batch to `out`. `data` holds the whole batch, whose records the caller has
 * already parsed without error. The offset range, producer and sequence are preserved, even if no
 * record is left. Values are streamed, so memory use does not depend on their decompressed size.
 * Returns false, and appends nothing, if the result would exceed max_bytes. */
bool batch_rewrite(const uint8_t *data, const struct batch *batch, const struct batch_rewrite *how,
                   struct bytes *out);
