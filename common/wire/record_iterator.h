/* The parser of the records in a batch (Kafka: DefaultRecord). */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/batch.h"

struct offset_set;

/* Fills in batch->max_timestamp if the producer left it unset, by scanning the records in `data`.
 * The batch's bytes are not modified. Returns false if the scan stopped at the decompression limit
 * `budget_bytes` (0 means no limit). */
bool batch_derive_max_timestamp(const void *data, struct batch *batch, size_t budget_bytes);

enum { RECORD_KEY_BYTES_MAX = 64 << 20 };

struct record_stream_options {
    int32_t max_record_bytes; /* maximum decompressed size of one record; 0 for no limit */
    size_t budget_bytes;      /* maximum decompressed size of the batch; 0 for no limit */
    bool keys;                /* also return each record's key (up to RECORD_KEY_BYTES_MAX) */
    bool any_offsets;         /* accept offsets outside the range that the header declares */
};

/* An iterator over the records of one batch. The batch's bytes must outlive it. */
struct record_iterator {
    struct batch batch;
    struct wire_in in;           /* the unparsed record bytes; in.error holds any parse error */
    uint64_t decompressed_bytes; /* bytes decompressed so far */
    /* The remaining fields are private. */
    struct record_stream_options options;
    int32_t left;
    uint64_t record_end;
    struct decompressor *stream; /* streaming decompressor; NULL if all records are in memory */
    struct bytes window;
    struct bytes key;
};

/* Starts iterating over the records of the batch in `data`. The whole batch is decompressed first,
 * into at most `limit_bytes`. Records remain valid until record_iterator_free. On failure, returns
 * an error from batch_parse or batch_decompress, and the iterator need not be freed. */
enum err record_iterator_init(struct record_iterator *w, const void *data, size_t size,
                              size_t limit_bytes, struct err_text *text);
/* Starts an iteration that decompresses as it goes, in bounded memory. It provides offsets,
 * timestamps and the sizes of keys and values, but no value bytes or headers. Key bytes, if
 * requested, are valid until the next record. */
void record_iterator_stream(struct record_iterator *w, const void *data, const struct batch *batch,
                            struct record_stream_options options);
/* Reads the next record into *out. Returns false at the end of the batch or on an error, which is
 * stored in w->in.error: ERR_CORRUPT (a malformed record or a wrong record count), ERR_UNSUPPORTED
 * (an unknown codec), ERR_TOO_LARGE (an oversized record or key) or ERR_BUSY (more than
 * options.budget_bytes were decompressed). */
bool record_iterator_next(struct record_iterator *w, struct record *out);
/* Parses only the leading fields of the next record, so that the caller can copy the rest
 * unchanged. *out receives the timestamp and offset. If options.keys is set, it also receives the
 * key and the size of the value. *tail_bytes receives the size of the rest of the record, which is
 * not validated. */
bool record_iterator_next_head(struct record_iterator *w, struct record *out, int32_t *tail_bytes);
/* After record_iterator_next_head, returns the next chunk of the record's unparsed bytes, or an
 * empty chunk at the end of the record. The chunk is valid until the next call. */
struct wire_bytes record_iterator_read_tail(struct record_iterator *w);
bool record_next_header(struct record *r, struct record_header *out);
void record_iterator_free(struct record_iterator *w);

/* Returns the type in a control record's key, or -1 if the key is too short. */
int16_t record_control_type(struct wire_bytes key);

/* Skips the iterator's next records while their offsets are in `set`, several times faster than
 * record_iterator_next. Skipped records are not validated. The function may stop early, so the
 * record that follows can still be in `set`. */
void record_iterator_skip_offsets(struct record_iterator *w, const struct offset_set *set);
