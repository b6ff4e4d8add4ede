#include "console/features/records/scan/batch_reader.h"

enum { MAX_HEADERS = 100000, MAX_CONTROL_BATCH_BYTES = 4096 };

/* A transaction marker, or the first offset of an aborted transaction. */
struct transaction_event {
    int64_t producer_id;
    int64_t offset;
    bool is_marker;
    enum message_status outcome;
};

DEFINE_ORDER(compare_events, struct transaction_event, COMPARE(a->producer_id, b->producer_id),
             COMPARE(a->offset, b->offset), COMPARE(a->is_marker, b->is_marker));

/* Returns the index of the first event that sorts after the batch, or `count`. */
static size_t event_after(const struct transaction_event *events, size_t count,
                          const struct batch *batch)
{
    struct transaction_event key = {.producer_id = batch->producer_id,
                                    .offset = batch_last_offset(batch)};
    return BISECT(i, count, compare_events(&events[i], &key) <= 0);
}

static enum message_status marker_outcome(const uint8_t *data, const struct batch *batch)
{
    struct record_iterator records;
    struct record record;
    int type = -1;
    if (record_iterator_init(&records, data, batch->size, MAX_CONTROL_BATCH_BYTES, NULL) ==
        ERR_NONE) {
        type = record_iterator_next(&records, &record) ? record_control_type(record.key) : -1;
        record_iterator_free(&records);
    }
    return type == CONTROL_COMMIT  ? MESSAGE_COMMITTED
           : type == CONTROL_ABORT ? MESSAGE_ABORTED
                                   : MESSAGE_PLAIN;
}

void batch_reader_init(struct batch_reader *r, const struct fetch_response_partition *data,
                       int64_t next_offset, int64_t end_offset)
{
    *r = (struct batch_reader){
        .next_offset = next_offset,
        .partition = data->partition_index,
        .end_offset = end_offset,
        .stable_offset = data->last_stable_offset,
        .unread = wire_in_of(data->records.data,
                             data->records.size > 0 ? (size_t)data->records.size : 0)};
    FOR_EACH_ITEM(aborted, data->aborted_transactions) {
        *MEM_PUSH(r->events, r->event_count, r->event_capacity) = (struct transaction_event){
            aborted->producer_id, aborted->first_offset, false, MESSAGE_ABORTED};
    }
    struct batch batch;
    for (struct wire_in in = r->unread;
         batch_parse(in.at, wire_in_left(&in), &batch, NULL) == ERR_NONE; in.at += batch.size) {
        if ((batch.attributes & BATCH_CONTROL) != 0) {
            *MEM_PUSH(r->events, r->event_count, r->event_capacity) = (struct transaction_event){
                batch.producer_id, batch.base_offset, true, marker_outcome(in.at, &batch)};
        }
    }
    ARRAY_SORT(r->events, r->event_count, compare_events);
}

void marker_index_add(struct marker_index *index, struct wire_records records, int64_t keep_from)
{
    struct batch batch;
    for (struct wire_in in = wire_in_of(records.data, (size_t)records.size);
         batch_parse(in.at, wire_in_left(&in), &batch, NULL) == ERR_NONE; in.at += batch.size) {
        if (batch_next_offset(&batch) <= index->next_offset) {
            continue;
        }
        index->next_offset = batch_next_offset(&batch);
        if ((batch.attributes & BATCH_CONTROL) != 0) {
            *MEM_PUSH(index->events, index->count, index->capacity) = (struct transaction_event){
                batch.producer_id, batch.base_offset, true, marker_outcome(in.at, &batch)};
        }
    }
    ARRAY_SORT(index->events, index->count, compare_events);
    /* Of a producer's consecutive markers with one outcome, the last can stand for all. This keeps
     * the index small behind a transaction that has been hanging for days. */
    size_t kept = 0;
    for (size_t i = 0; i < index->count; i++) {
        const struct transaction_event *e = &index->events[i];
        if (e->offset >= keep_from &&
            (i + 1 == index->count || e[1].producer_id != e->producer_id ||
             e[1].outcome != e->outcome)) {
            index->events[kept++] = *e;
        }
    }
    index->count = kept;
}

bool marker_index_resolves(const struct marker_index *index, const struct batch *batch)
{
    size_t next = event_after(index->events, index->count, batch);
    return next < index->count && index->events[next].producer_id == batch->producer_id;
}

bool marker_index_find_unresolved(const struct marker_index *index, struct wire_records records,
                                  int64_t end_offset, struct batch *out)
{
    for (struct wire_in in = wire_in_of(records.data, (size_t)records.size);
         batch_parse(in.at, wire_in_left(&in), out, NULL) == ERR_NONE &&
         out->base_offset < end_offset;
         in.at += out->size) {
        if ((out->attributes & (BATCH_TRANSACTIONAL | BATCH_CONTROL)) == BATCH_TRANSACTIONAL &&
            !marker_index_resolves(index, out)) {
            return true;
        }
    }
    return false;
}

void marker_index_free(struct marker_index *index)
{
    mem_free(index->events);
    *index = (struct marker_index){0};
}

void batch_reader_add_markers(struct batch_reader *r, const struct marker_index *index)
{
    for (size_t i = 0; i < index->count; i++) {
        *MEM_PUSH(r->events, r->event_count, r->event_capacity) = index->events[i];
    }
    ARRAY_SORT(r->events, r->event_count, compare_events);
}

void batch_reader_free(struct batch_reader *r)
{
    record_iterator_free(&r->records);
    mem_free(r->events);
    mem_free(r->headers);
    *r = (struct batch_reader){0};
}

static enum message_status transaction_status(const struct batch_reader *r,
                                              const struct batch *batch)
{
    size_t next = event_after(r->events, r->event_count, batch);
    if (next > 0 && r->events[next - 1].producer_id == batch->producer_id &&
        !r->events[next - 1].is_marker) {
        return MESSAGE_ABORTED;
    }
    if (batch->base_offset < r->stable_offset) {
        return MESSAGE_COMMITTED;
    }
    /* Another producer's open transaction may be what holds the last stable offset back. */
    bool ended = next < r->event_count && r->events[next].producer_id == batch->producer_id;
    return ended ? r->events[next].outcome : MESSAGE_UNCOMMITTED;
}

/* Moves past the batch's last offset, whose record compaction may have removed. */
static enum batch_read close_batch(struct batch_reader *r, const struct batch *batch, bool readable,
                                   struct err_text *error)
{
    int64_t end =
        batch_next_offset(batch) < r->end_offset ? batch_next_offset(batch) : r->end_offset;
    if (!readable) {
        err_wrap(error, "offsets %" PRId64 " to %" PRId64 " are unreadable", r->next_offset,
                 end - 1);
    }
    r->next_offset = end > r->next_offset ? end : r->next_offset;
    r->batch_is_open = false;
    record_iterator_free(&r->records);
    return readable ? BATCH_READ_AGAIN : BATCH_READ_SKIPPED;
}

static enum batch_read open_batch(struct batch_reader *r, struct err_text *error)
{
    struct batch batch;
    const uint8_t *data = r->unread.at;
    enum err e = batch_parse(data, wire_in_left(&r->unread), &batch, error);
    if (e != ERR_NONE) {
        /* A broker may cut the last batch of a response short. */
        return e == ERR_TRUNCATED ? BATCH_READ_END : BATCH_READ_FAILED;
    }
    r->unread.at += batch.size;
    if (batch.base_offset >= r->end_offset || batch_next_offset(&batch) <= r->next_offset) {
        return close_batch(r, &batch, true, error);
    }
    if (!batch_crc_ok(data, &batch)) {
        err_set(error, "CRC mismatch");
        return close_batch(r, &batch, false, error);
    }
    if (batch.records_count == 0) {
        return close_batch(r, &batch, true, error);
    }
    if (record_iterator_init(&r->records, data, batch.size, BATCH_READER_MAX_BYTES, error) !=
        ERR_NONE) {
        return close_batch(r, &batch, false, error);
    }
    r->batch_is_open = true;
    r->status = (batch.attributes & BATCH_CONTROL) != 0         ? marker_outcome(data, &batch)
                : (batch.attributes & BATCH_TRANSACTIONAL) != 0 ? transaction_status(r, &batch)
                                                                : MESSAGE_PLAIN;
    return BATCH_READ_AGAIN;
}

enum batch_read batch_reader_next(struct batch_reader *r, struct message *out,
                                  struct err_text *error)
{
    const struct batch *batch = &r->records.batch;
    struct record record;
    if (r->next_offset >= r->end_offset) {
        return BATCH_READ_END;
    }
    if (!r->batch_is_open) {
        return open_batch(r, error);
    }
    do {
        if (!record_iterator_next(&r->records, &record) || record.offset >= r->end_offset) {
            err_set(error, "malformed record");
            return close_batch(r, batch, r->records.in.error == ERR_NONE, error);
        }
    } while (record.offset < r->next_offset);
    r->next_offset = record.offset + 1;
    if (record.header_count > MAX_HEADERS) {
        err_set(error, "offset %" PRId64 " was skipped: it has over %d headers", record.offset,
                MAX_HEADERS);
        return BATCH_READ_SKIPPED;
    }
    size_t header_count = 0;
    for (struct record_header header; record_next_header(&record, &header);) {
        *MEM_PUSH(r->headers, header_count, r->header_capacity) = header;
    }
    *out = (struct message){.partition = r->partition,
                            .offset = record.offset,
                            .timestamp_ms = record.timestamp,
                            .producer_id = batch->producer_id,
                            .codec = batch_codec(batch),
                            .status = r->status,
                            .is_marker = (batch->attributes & BATCH_CONTROL) != 0,
                            .key.raw = record.key,
                            .value.raw = record.value,
                            .headers = r->headers,
                            .header_count = (int32_t)header_count};
    return BATCH_READ_RECORD;
}
