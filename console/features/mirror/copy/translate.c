/* A broker takes a hole outside a compacted range for lost data, so each gap gets a batch:
 * - Markers and aborted records become a marker without a producer. With an empty batch instead,
 *   librdkafka would show lag for good, and raise an error after ten such responses.
 * - Compacted or deleted records become a placeholder, which brokers hide. With a marker
 *   instead, kafka-go would deliver a record that the source does not have. */
#include "console/features/mirror/copy/translate.h"

#include "common/wire/legacy_message.h"
#include "common/wire/mirror.h"
#include "common/wire/record_iterator.h"

enum { DECOMPRESSED_BYTES_MAX = 256 << 20 };

/* Finds the aborted batches as Kafka's consumer does (KIP-98). */
struct aborts {
    struct fetch_response_aborted_transaction *items; /* Sorted by first offset. */
    size_t count;
    size_t begun;       /* The number of items whose first offset has been reached. */
    int64_t *producers; /* Those of the begun items whose marker has not been reached. */
    size_t producer_count;
};

DEFINE_ORDER(compare_aborts, struct fetch_response_aborted_transaction,
             COMPARE(a->first_offset, b->first_offset))

static struct aborts aborts_of(const struct fetch_response_partition *in, struct arena *arena)
{
    struct aborts aborts = {.count = (size_t)MAX(in->aborted_transactions.count, 0)};
    if (aborts.count > 0) {
        aborts.items =
            arena_dup(arena, in->aborted_transactions.items, aborts.count * sizeof *aborts.items);
        aborts.producers = arena_array(arena, aborts.count, sizeof *aborts.producers);
        ARRAY_SORT(aborts.items, aborts.count, compare_aborts);
    }
    return aborts;
}

/* Returns true for a marker or an aborted batch. It must see every batch, in order. */
static bool is_skipped_by_consumers(struct aborts *aborts, const struct batch *batch)
{
    while (aborts->begun < aborts->count &&
           aborts->items[aborts->begun].first_offset <= batch_last_offset(batch)) {
        aborts->producers[aborts->producer_count++] = aborts->items[aborts->begun++].producer_id;
    }
    int64_t *producer =
        ARRAY_FIND(id, aborts->producers, aborts->producer_count, *id == batch->producer_id);
    if (producer != NULL && (batch->attributes & BATCH_CONTROL)) {
        *producer = aborts->producers[--aborts->producer_count];
    }
    return (batch->attributes & BATCH_CONTROL) ||
           (producer != NULL && (batch->attributes & BATCH_TRANSACTIONAL));
}

static void write_header_without_producer(uint8_t *data, struct batch header)
{
    header.attributes &= (uint16_t)~BATCH_TRANSACTIONAL;
    header.producer_id = -1;
    header.producer_epoch = -1;
    header.base_sequence = -1;
    batch_write_header(data, &header);
}

static void put_field(struct wire_out *out, struct wire_bytes field)
{
    wire_put_varint(out, field.size);
    wire_put_raw(out, field.data, (size_t)MAX(field.size, 0));
}

static void put_record(struct wire_out *out, const struct batch *header, struct record *record)
{
    LOCAL_WIRE_OUT(body);
    wire_put_i8(&body, 0);
    wire_put_varint(&body,
                    (int64_t)((uint64_t)record->timestamp - (uint64_t)header->base_timestamp));
    wire_put_varint(&body, record->offset - header->base_offset);
    put_field(&body, record->key);
    put_field(&body, record->value);
    wire_put_varint(&body, record->header_count);
    for (struct record_header h; record_next_header(record, &h);) {
        put_field(&body, (struct wire_bytes){(const uint8_t *)h.key.data, h.key.size});
        put_field(&body, h.value);
    }
    wire_put_varint(out, (int64_t)body.bytes.size);
    wire_put_raw(out, body.bytes.data, body.bytes.size);
}

/* Appends the part of a batch from the offset `from` on. After DeleteRecords, a source's log may
 * start at 105 although its first batch has the offsets 100 to 109. Five of those are deleted. */
static enum err append_tail(struct bytes *out, const uint8_t *data, const struct batch *batch,
                            int64_t from, struct err_text *text)
{
    struct record_iterator walk;
    RETURN_IF_ERROR(record_iterator_init(&walk, data, batch->size, DECOMPRESSED_BYTES_MAX, text));
    struct batch header = *batch;
    header.base_offset = from;
    header.last_offset_delta = (int32_t)(batch_last_offset(batch) - from);
    header.records_count = 0;
    header.max_timestamp = -1;
    LOCAL_WIRE_OUT(records);
    for (struct record record; record_iterator_next(&walk, &record);) {
        if (record.offset >= from) {
            put_record(&records, &header, &record);
            header.records_count++;
            header.max_timestamp = MAX(header.max_timestamp, record.timestamp);
        }
    }
    enum err error = walk.in.error;
    record_iterator_free(&walk);
    if (error != ERR_NONE) {
        return ERR_FAIL(text, ERR_CORRUPT, "its records are malformed");
    }
    if (header.records_count == 0) {
        mirror_append_placeholder(out, from, batch_next_offset(batch));
        return ERR_NONE;
    }
    size_t start = out->size;
    bytes_extend(out, BATCH_HEADER_BYTES);
    error = batch_compress(batch_codec(batch), records.bytes.data, records.bytes.size, out, text);
    ASSERT(error == ERR_NONE); /* The codec has just decompressed the batch. */
    header.size = (uint32_t)(out->size - start);
    write_header_without_producer(out->data + start, header);
    return ERR_NONE;
}

struct translator {
    struct bytes *out;
    struct translation *result;
    int64_t written_end; /* `out` covers the offsets up to here; a gap follows until next_offset. */
    bool gap_has_marker;
    int64_t marker_end;
    int64_t marker_timestamp_ms;
};

/* Writes the batches for the offsets up to `end` that have no records. */
static void close_gap(struct translator *t, int64_t end)
{
    if (t->gap_has_marker) {
        mirror_append_marker(t->out, t->written_end, t->marker_end, t->marker_timestamp_ms);
        t->written_end = t->marker_end;
        t->gap_has_marker = false;
    }
    if (t->written_end < end) {
        mirror_append_placeholder(t->out, t->written_end, end);
        t->written_end = end;
    }
}

static enum err add_batch(struct translator *t, const uint8_t *data, const struct batch *batch,
                          bool is_skipped, struct err_text *text)
{
    if (batch->records_count > 0 && is_skipped) {
        t->gap_has_marker = true;
        t->marker_end = batch_next_offset(batch);
        t->marker_timestamp_ms = batch->max_timestamp;
    } else if (batch->records_count > 0 && batch->base_offset < t->result->next_offset) {
        close_gap(t, t->result->next_offset);
        RETURN_IF_ERROR(append_tail(t->out, data, batch, t->written_end, text));
        t->written_end = batch_next_offset(batch);
    } else if (batch->records_count > 0) {
        close_gap(t, batch->base_offset);
        bytes_append(t->out, data, batch->size);
        write_header_without_producer(t->out->data + t->out->size - batch->size, *batch);
        t->written_end = batch_next_offset(batch);
    }
    *t->result = (struct translation){batch_next_offset(batch), batch->partition_leader_epoch};
    return ERR_NONE;
}

/* Returns ERR_TRUNCATED after the last whole batch, because a broker may cut a response short. */
static enum err parse_batch(const uint8_t *data, size_t size, struct batch *batch,
                            struct err_text *text)
{
    if (legacy_message_size(data, size) > 0) {
        return ERR_FAIL(text, ERR_UNSUPPORTED,
                        "it has message format v0 or v1 (Kafka 0.10 or older), which cannot be "
                        "mirrored; set message.format.version to 0.11.0 or later on the source, "
                        "and delete the older records or let them expire");
    }
    RETURN_IF_ERROR(batch_parse(data, size, batch, text));
    /* The new header gets a new checksum, which would otherwise hide the damage for good. */
    if (!batch_crc_ok(data, batch)) {
        return ERR_FAIL(text, ERR_CORRUPT,
                        "it does not match its checksum; repair the source's replica, or elect "
                        "another leader there");
    }
    return ERR_NONE;
}

enum err translate_batches(const struct fetch_response_partition *in, int64_t from,
                           struct bytes *out, struct translation *result, struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct aborts aborts = aborts_of(in, &arena);
    struct translator t = {.out = out, .result = result, .written_end = from};
    *result = (struct translation){from, -1};
    int64_t limit = from + MIRROR_APPEND_OFFSETS_MAX;
    size_t size = (size_t)MAX(in->records.size, 0);
    enum err error = ERR_NONE;
    struct batch batch;
    for (size_t at = 0; at < size && error == ERR_NONE; at += batch.size) {
        error = parse_batch(in->records.data + at, size - at, &batch, text);
        if (error != ERR_NONE ||
            (in->last_stable_offset >= 0 && batch.base_offset >= in->last_stable_offset)) {
            break;
        }
        if (batch_next_offset(&batch) > limit) {
            /* The next call begins nearer to the batch, or at it. */
            if (batch.base_offset > result->next_offset) {
                *result = (struct translation){MIN(batch.base_offset, limit), -1};
            }
            break;
        }
        bool is_skipped = is_skipped_by_consumers(&aborts, &batch);
        if (batch_next_offset(&batch) > result->next_offset) {
            error = add_batch(&t, in->records.data + at, &batch, is_skipped, text);
        }
    }
    close_gap(&t, result->next_offset);
    if (error == ERR_NONE || error == ERR_TRUNCATED || result->next_offset > from) {
        return ERR_NONE;
    }
    err_wrap(text, "the source's batch at offset %" PRId64 " cannot be copied", from);
    return error == ERR_UNSUPPORTED ? error : ERR_CORRUPT;
}
