/* Reads the record batches of a file in order. Worker threads only. */
#pragma once

#include "common/wire/batch.h"

/* Iterates over the batches of a file. It reads ahead in chunks, so small batches need few reads
 * and the bodies of large batches can be skipped. */
struct batch_scanner {
    struct env_fs *fs;
    struct env_file *file;
    int64_t start;         /* file position at which the scan began */
    int64_t at;            /* file position of the next batch */
    int64_t size;          /* file size in bytes */
    bool exact_timestamps; /* if a header has no maximum timestamp, compute it from the records */
    bool found_legacy;     /* an intact message in format v0 or v1 caused the last ERR_CORRUPT */
    bool is_borrowed;      /* `chunk` is the buffer of batch_scanner_read_into() */
    uint8_t *chunk;
    size_t chunk_capacity;
    int64_t chunk_at;
    size_t chunk_size;
};

struct scanned_batch {
    struct batch batch; /* the parsed header */
    int64_t position;
    /* The encoded header, or the whole batch if requested. Valid until the next batch is
     * scanned. */
    const uint8_t *bytes;
};

void batch_scanner_init(struct batch_scanner *s, struct env_fs *fs, struct env_file *file,
                        int64_t at, int64_t size);
void batch_scanner_free(struct batch_scanner *s);
/* Makes the scanner read the file into `buffer`, from `last`, the whole batch that it has just
 * returned. It writes each byte at most once, so checked batches stay as they were checked. It may
 * return to its own memory at any time, which scanned_batch.bytes shows. Updates last->bytes. The
 * caller keeps `buffer` until the scan ends. */
void batch_scanner_read_into(struct batch_scanner *s, struct scanned_batch *last, uint8_t *buffer,
                             size_t capacity);
/* Reads the next batch header and advances past the batch. With `whole`, also reads the records and
 * checks the CRC. Returns ERR_NOT_FOUND at the end of the file, and ERR_CORRUPT for an incomplete
 * or invalid batch. */
enum err batch_scanner_next(struct batch_scanner *s, bool whole, struct scanned_batch *out,
                            struct err_text *text);
