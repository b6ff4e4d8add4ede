#include "broker/tier/reader/batch_scan.h"

#include "common/wire/record_iterator.h"

struct scan_cursor scan_cursor_at_start(const struct remote_segment *segment, int64_t offset)
{
    return (struct scan_cursor){
        .offset = offset, .previous_end_offset = segment->start_offset, .indexed_end_offset = -1};
}

static enum err report_damage(const struct batch_scan *scan, const char *cause,
                              struct err_text *text)
{
    return ERR_FAIL(text, ERR_CORRUPT, "the batch for offset %lld, at byte %d, is damaged: %s",
                    (long long)scan->cursor.offset, scan->cursor.position, cause);
}

/* Parses the header of the next batch. Returns ERR_TRUNCATED if more bytes are needed. */
static enum err read_header(const struct batch_scan *scan, const uint8_t *data, size_t size,
                            struct batch *batch, struct err_text *text)
{
    const struct scan_cursor *cursor = &scan->cursor;
    int64_t left_bytes = scan->segment->size_bytes - cursor->position;
    enum err error = batch_parse_header(data, size, batch, NULL);
    if (error == ERR_TRUNCATED && left_bytes >= BATCH_HEADER_BYTES) {
        return error;
    }
    if (error != ERR_NONE || batch->size > left_bytes || batch->size > scan->max_batch_bytes) {
        return report_damage(scan, "its header is not that of a record batch in format v2", text);
    }
    if (batch->base_offset < cursor->previous_end_offset ||
        batch->base_offset > scan->segment->end_offset ||
        (cursor->indexed_end_offset >= 0 &&
         batch_next_offset(batch) > cursor->indexed_end_offset)) {
        return report_damage(scan, "its base offset is out of order", text);
    }
    return ERR_NONE;
}

/* A topic that was once compacted has gaps. A damaged base offset looks like one, except that the
 * batch then overlaps the next one. */
static enum err confirm_offsets(const struct batch_scan *scan, const uint8_t *data, size_t size,
                                const struct batch *batch, struct err_text *text)
{
    const struct scan_cursor *cursor = &scan->cursor;
    int64_t left_bytes = scan->segment->size_bytes - cursor->position - (int64_t)batch->size;
    if (cursor->follows_damage && batch->base_offset > cursor->offset) {
        return report_damage(scan, "the batch before it does not match its CRC", text);
    }
    bool is_confirmed = batch_last_offset(batch) <= scan->segment->end_offset;
    if (is_confirmed && batch->base_offset > cursor->previous_end_offset &&
        !cursor->follows_damage && left_bytes >= BATCH_HEADER_BYTES) {
        struct batch next;
        enum err error = batch_parse_header(data + batch->size, size - batch->size, &next, NULL);
        if (error == ERR_TRUNCATED) {
            return error;
        }
        is_confirmed = error != ERR_NONE || next.base_offset >= batch_next_offset(batch);
    }
    return is_confirmed ? ERR_NONE : report_damage(scan, "its base offset is out of order", text);
}

static void restore_leader_epoch(const struct remote_segment *segment, uint8_t *data,
                                 struct batch *batch)
{
    int32_t epoch = -1;
    for (int32_t i = 0;
         i < segment->epoch_count && segment->epochs[i].start_offset <= batch->base_offset; i++) {
        epoch = segment->epochs[i].epoch;
    }
    if (epoch >= 0 && batch->partition_leader_epoch != epoch &&
        batch->partition_leader_epoch != -1) {
        batch->partition_leader_epoch = epoch;
        batch_set_leader_epoch(data, epoch);
    }
}

static void search_records(struct batch_scan *scan, const uint8_t *data, const struct batch *batch)
{
    if (batch->max_timestamp < scan->timestamp_ms && !batch_max_timestamp_is_unset(batch)) {
        return;
    }
    int64_t from_offset = scan->cursor.offset;
    int32_t epoch = batch->partition_leader_epoch;
    struct record_iterator records;
    struct record record;
    record_iterator_stream(&records, data, batch, (struct record_stream_options){0});
    while (scan->match.offset < 0 && record_iterator_next(&records, &record)) {
        if (record.offset >= from_offset && record.timestamp >= scan->timestamp_ms) {
            scan->match = (struct scan_match){record.offset, record.timestamp, epoch};
        }
    }
    if (records.in.error != ERR_NONE) { /* As in the local log, so that no record is skipped. */
        int64_t offset = batch->base_offset > from_offset ? batch->base_offset : from_offset;
        scan->match = (struct scan_match){offset, batch->max_timestamp, epoch};
    }
    record_iterator_free(&records);
}

/* Advances by one batch, which begins at input position `at`. */
static enum err scan_batch(struct batch_scan *scan, uint8_t *data, size_t size, size_t at,
                           struct err_text *text)
{
    struct scan_cursor *cursor = &scan->cursor;
    struct batch batch;
    enum err error = read_header(scan, data, size, &batch, text);
    RETURN_IF_ERROR(error);
    cursor->batch_bytes = (int32_t)batch.size;
    if (batch.size > size) {
        return ERR_TRUNCATED;
    }
    bool is_intact = batch_crc_ok(data, &batch);
    if (batch_next_offset(&batch) > cursor->offset) {
        error = is_intact ? confirm_offsets(scan, data, size, &batch, text)
                          : report_damage(scan, "it does not match its CRC", text);
        RETURN_IF_ERROR(error);
        restore_leader_epoch(scan->segment, data, &batch);
        if (scan->timestamp_ms != -1) {
            search_records(scan, data, &batch);
        } else {
            scan->batches_at = at - scan->batches_bytes;
            scan->batches_bytes += batch.size;
            scan->has_transactions |= (batch.attributes & BATCH_TRANSACTIONAL) != 0;
        }
        cursor->offset = batch_next_offset(&batch);
    } else if (!is_intact && cursor->position + cursor->batch_bytes == scan->segment->size_bytes) {
        return report_damage(scan, "it does not match its CRC", text);
    }
    cursor->previous_end_offset = is_intact ? batch_next_offset(&batch) : batch.base_offset;
    cursor->follows_damage = !is_intact;
    cursor->indexed_end_offset = -1;
    cursor->position += cursor->batch_bytes;
    return ERR_NONE;
}

enum err batch_scan_run(struct batch_scan *scan, uint8_t *data, size_t size, struct err_text *text)
{
    int32_t start = scan->cursor.position;
    enum err error = ERR_NONE;
    scan->match.offset = -1;
    while (error == ERR_NONE && scan->match.offset < 0 &&
           scan->cursor.position < scan->segment->size_bytes) {
        size_t at = (size_t)(scan->cursor.position - start);
        error = scan_batch(scan, data + at, size - at, at, text);
    }
    if (error == ERR_CORRUPT && scan->cursor.indexed_end_offset >= 0) {
        return ERR_STALE;
    }
    return error == ERR_TRUNCATED ? ERR_NONE : error;
}
