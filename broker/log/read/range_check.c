/* Checks the CRCs and offsets of batches that have already been located and validated once. */
#include "broker/log/read/range_check.h"

#include "broker/log/format/batch_scanner.h"

struct offset_bounds {
    int64_t offset; /* The next batch must end above this offset. */
    int64_t next_offset;
    bool started; /* The next batch must also not start below `offset`. */
};

/* The CRC does not cover the base offset. */
static enum err check_offsets(struct offset_bounds *bounds, const struct batch *batch, bool is_last,
                              struct err_text *text)
{
    bool in_order = batch->base_offset < bounds->next_offset &&
                    batch->base_offset >= (bounds->started ? bounds->offset : 0);
    int64_t end = in_order ? batch_next_offset(batch) : -1;
    if (end <= bounds->offset ||
        (is_last ? end != bounds->next_offset : end >= bounds->next_offset)) {
        err_set(text, "the batch with base offset %lld is outside the expected range [%lld, %lld)",
                (long long)batch->base_offset, (long long)bounds->offset,
                (long long)bounds->next_offset);
        return ERR_CORRUPT;
    }
    bounds->offset = end;
    bounds->started = true;
    return ERR_NONE;
}

static enum err recheck_file_range(struct env_fs *fs, struct env_send_part *part, int64_t from,
                                   int64_t until, struct err_text *text)
{
    struct env_validation *validation = &part->validation;
    struct offset_bounds bounds = {validation->offset, validation->next_offset, false};
    struct batch_scanner scan;
    int64_t end = part->at + part->size;
    enum err e = ERR_NONE;
    batch_scanner_init(&scan, fs, part->file, part->at, end);
    /* The header of the batch after the window confirms the offsets of the one before it. */
    for (bool in_window = true; e == ERR_NONE && in_window && scan.at < end;) {
        struct scanned_batch found;
        in_window = scan.at < until;
        e = batch_scanner_next(&scan, in_window, &found, text);
        if (e == ERR_NONE) {
            e = check_offsets(&bounds, &found.batch, scan.at == end, text);
        }
        if (e == ERR_NONE && scan.at <= from) {
            part->at = scan.at;
            part->size = (uint32_t)(end - scan.at);
            validation->offset = bounds.offset;
        }
    }
    batch_scanner_free(&scan);
    return e;
}

struct env_validation log_read_validation(const struct log_read *read, int64_t started_ms)
{
    return (struct env_validation){.recheck = recheck_file_range,
                                   .time_ms = MIN(started_ms, read->untested_since_ms),
                                   .offset = read->offset,
                                   .next_offset = read->next_offset};
}

enum err log_check_copy(const struct buf *copy, int64_t offset, int64_t next_offset,
                        struct err_text *text)
{
    struct offset_bounds bounds = {offset, next_offset, false};
    enum err e = ERR_NONE;
    for (size_t at = 0; e == ERR_NONE && at < copy->size;) {
        struct batch batch;
        if (batch_parse(copy->data + at, copy->size - at, &batch, NULL) != ERR_NONE ||
            !batch_crc_ok(copy->data + at, &batch)) {
            err_set(text, "the batch at offset %lld was damaged after it had been checked",
                    (long long)bounds.offset);
            return ERR_CORRUPT;
        }
        at += batch.size;
        e = check_offsets(&bounds, &batch, at == copy->size, text);
    }
    return e;
}
