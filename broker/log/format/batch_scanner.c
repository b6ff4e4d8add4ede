/* Iterates over the record batches of a file. */
#include "broker/log/format/batch_scanner.h"

#include "broker/env/env.h"
#include "common/wire/legacy_message.h"
#include "common/wire/record_iterator.h"

/* One read usually fills a borrowed buffer, so a job that misses the page cache repeats little. */
enum { FIRST_CHUNK_BYTES = 5 << 10, CHUNK_BYTES = 64 << 10, BORROWED_READ_BYTES = 1 << 20 };

void batch_scanner_init(struct batch_scanner *s, struct env_fs *fs, struct env_file *file,
                        int64_t at, int64_t size)
{
    ASSERT(at >= 0);
    *s = (struct batch_scanner){.fs = fs, .file = file, .start = at, .at = at, .size = size};
}

void batch_scanner_free(struct batch_scanner *s)
{
    if (!s->is_borrowed) {
        mem_free(s->chunk);
    }
    s->is_borrowed = false;
    s->chunk = NULL;
    s->chunk_size = s->chunk_capacity = 0;
}

void batch_scanner_read_into(struct batch_scanner *s, struct scanned_batch *last, uint8_t *buffer,
                             size_t capacity)
{
    ASSERT(last->bytes == s->chunk + (last->position - s->chunk_at));
    size_t buffered = s->chunk_size - (size_t)(last->position - s->chunk_at);
    if (buffered >= capacity) {
        return;
    }
    memcpy(buffer, last->bytes, buffered);
    batch_scanner_free(s);
    s->is_borrowed = true;
    last->bytes = s->chunk = buffer;
    s->chunk_at = last->position;
    s->chunk_size = buffered;
    s->chunk_capacity = capacity;
}

/* Appends to the borrowed buffer until it holds the next `want` bytes. After a failure, the caller
 * repeats the read in its own buffer, and reports that result. */
static bool fill_borrowed(struct batch_scanner *s, size_t want)
{
    size_t needed = (size_t)(s->at - s->chunk_at) + want;
    if (s->at < s->chunk_at || needed > s->chunk_capacity) {
        return false;
    }
    size_t limit = MIN(s->chunk_capacity, (size_t)(s->size - s->chunk_at));
    size_t end = MAX(needed, MIN(s->chunk_size + BORROWED_READ_BYTES, limit));
    size_t got = 0;
    enum err e = env_fs_read(s->fs, s->file, s->chunk + s->chunk_size, end - s->chunk_size,
                             s->chunk_at + (int64_t)s->chunk_size, &got, NULL);
    s->chunk_size += e == ERR_NONE ? got : 0;
    return s->chunk_size >= needed;
}

/* Ensures that the buffer holds the next `want` bytes, which must lie within the file. */
static enum err fill(struct batch_scanner *s, size_t want, struct err_text *text)
{
    ASSERT(s->at + (int64_t)want <= s->size);
    if (s->at >= s->chunk_at && s->at + (int64_t)want <= s->chunk_at + (int64_t)s->chunk_size) {
        return ERR_NONE;
    }
    if (s->is_borrowed) {
        if (fill_borrowed(s, want)) {
            return ERR_NONE;
        }
        batch_scanner_free(s);
    }
    /* A lookup needs only an index interval or two batches, so the chunks grow with the scan. */
    int64_t ahead = MIN(MAX(s->at - s->start, FIRST_CHUNK_BYTES), CHUNK_BYTES);
    size_t size = MAX(want + BATCH_HEADER_BYTES, (size_t)ahead);
    if ((int64_t)size > s->size - s->at) {
        size = (size_t)(s->size - s->at);
    }
    /* The buffer often ends with the first part of the wanted bytes. */
    int64_t end = s->chunk_at + (int64_t)s->chunk_size;
    size_t kept = s->at >= s->chunk_at && s->at < end ? (size_t)(end - s->at) : 0;
    if (kept > 0) {
        memmove(s->chunk, s->chunk + (s->at - s->chunk_at), kept);
    }
    if (size > s->chunk_capacity) {
        s->chunk = mem_realloc(s->chunk, size);
        s->chunk_capacity = size;
    }
    size_t got = 0;
    int64_t from = s->at + (int64_t)kept;
    enum err e = env_fs_read(s->fs, s->file, s->chunk + kept, size - kept, from, &got, text);
    if (e == ERR_IO && size > want) {
        /* The unreadable sector may lie in the bytes that were only read ahead. */
        e = env_fs_read(s->fs, s->file, s->chunk + kept, want - kept, from, &got, text);
    }
    s->chunk_at = s->at;
    s->chunk_size = e == ERR_NONE ? kept + got : 0;
    if (e == ERR_NONE && s->chunk_size < want) {
        return ERR_FAIL(text, ERR_CORRUPT, "the file has only %lld bytes, expected %lld",
                        (long long)(s->chunk_at + (int64_t)s->chunk_size), (long long)s->size);
    }
    return e;
}

/* Returns the error for bytes that are not a batch header. Replaces `text` if they are an intact
 * message in an older format. */
static enum err reject_header(struct batch_scanner *s, struct err_text *text)
{
    size_t left = (size_t)(s->size - s->at);
    size_t size = left < BATCH_HEADER_BYTES ? left : BATCH_HEADER_BYTES;
    enum err e = fill(s, size, text);
    size = e == ERR_NONE ? legacy_message_size(s->chunk + (s->at - s->chunk_at), size) : 0;
    if (size > 0 && size <= left) {
        e = fill(s, size, text);
        s->found_legacy =
            e == ERR_NONE && legacy_message_is_valid(s->chunk + (s->at - s->chunk_at), size);
    }
    if (s->found_legacy) {
        err_set(text, LEGACY_MESSAGE_ERROR);
    }
    RETURN_IF_ERROR(e);
    return ERR_CORRUPT;
}

enum err batch_scanner_next(struct batch_scanner *s, bool whole, struct scanned_batch *out,
                            struct err_text *text)
{
    int64_t left = s->size - s->at;
    s->found_legacy = false;
    if (left <= 0) {
        return ERR_NOT_FOUND;
    }
    if (left < BATCH_HEADER_BYTES) {
        err_set(text, "incomplete batch header: only %lld bytes remain at file position %lld",
                (long long)left, (long long)s->at);
        return reject_header(s, text);
    }
    RETURN_IF_ERROR(fill(s, BATCH_HEADER_BYTES, text));
    struct err_text reason = {{0}};
    const uint8_t *head = s->chunk + (s->at - s->chunk_at);
    enum err e = batch_parse_header(head, BATCH_HEADER_BYTES, &out->batch, &reason);
    if (e == ERR_NONE && (int64_t)out->batch.size > left) {
        err_set(&reason,
                "the batch header specifies a size of %u bytes, but only %lld remain in the file",
                out->batch.size, (long long)left);
        e = ERR_CORRUPT;
    }
    if (e != ERR_NONE) {
        err_set(text, "invalid batch at position %lld: %s", (long long)s->at, reason.text);
        return reject_header(s, text);
    }
    bool derive = s->exact_timestamps && batch_max_timestamp_is_unset(&out->batch);
    if (whole || derive) {
        e = fill(s, out->batch.size, text);
        RETURN_IF_ERROR(e);
        head = s->chunk + (s->at - s->chunk_at);
        bool intact = batch_crc_ok(head, &out->batch);
        if (intact && derive) {
            (void)batch_derive_max_timestamp(head, &out->batch, 0);
        } else if (!intact && whole) {
            return ERR_FAIL(text, ERR_CORRUPT,
                            "the batch at position %lld (offset %lld) does not match its CRC",
                            (long long)s->at, (long long)out->batch.base_offset);
        }
    }
    out->position = s->at;
    out->bytes = head;
    s->at += (int64_t)out->batch.size;
    return ERR_NONE;
}
