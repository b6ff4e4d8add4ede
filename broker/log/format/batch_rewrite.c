/* Streams the records of one batch into a new batch. Source: Kafka's MemoryRecords.filterTo and
 * LogValidator. */
#include "broker/log/format/batch_rewrite.h"

#include "common/wire/record_iterator.h"

struct rewriter {
    const struct batch_rewrite *how;
    struct record_iterator walk;
    struct batch header; /* header of the new batch */
    struct compressor *compressor;
    struct wire_out scratch;
    const struct bytes *out;
    size_t out_limit; /* the rewrite fails if the output buffer grows past this size */
};

static void update_header(struct rewriter *r, const struct record *record)
{
    if (r->header.records_count++ == 0) {
        int64_t horizon_ms = r->how->delete_horizon_ms;
        r->header.attributes |= (uint16_t)r->how->codec;
        r->header.attributes |= horizon_ms >= 0 ? BATCH_DELETE_HORIZON : 0;
        r->header.base_timestamp = horizon_ms >= 0 ? horizon_ms : record->timestamp;
        r->header.max_timestamp = -1;
    }
    r->header.max_timestamp = MAX(r->header.max_timestamp, record->timestamp);
}

/* Writes one record to the new batch. Its leading fields are re-encoded with new offset and
 * timestamp deltas, and the remaining `tail_bytes` are copied. Returns false if the batch exceeds
 * its size limit. */
static bool write_record(struct rewriter *r, const struct record *record, int32_t tail_bytes)
{
    struct wire_out *head = &r->scratch;
    update_header(r, record);
    head->bytes.size = 0;
    wire_put_i8(head, 0);
    wire_put_varint(head,
                    (int64_t)((uint64_t)record->timestamp - (uint64_t)r->header.base_timestamp));
    wire_put_varint(head, r->how->renumber ? r->header.records_count - 1
                                           : record->offset - r->header.base_offset);
    if (r->walk.options.keys) {
        wire_put_varint(head, record->key.size);
        bytes_append(&head->bytes, record->key.data,
                     record->key.size > 0 ? (size_t)record->key.size : 0);
        wire_put_varint(head, record->value.size);
    }
    size_t head_bytes = head->bytes.size;
    int64_t length = (int64_t)head_bytes + tail_bytes;
    if (length > INT32_MAX) {
        return false;
    }
    wire_put_varint(head, length);
    compressor_write(r->compressor, head->bytes.data + head_bytes, head->bytes.size - head_bytes);
    compressor_write(r->compressor, head->bytes.data, head_bytes);
    while (r->out->size <= r->out_limit) {
        struct wire_bytes chunk = record_iterator_read_tail(&r->walk);
        if (chunk.size == 0) {
            return true;
        }
        compressor_write(r->compressor, chunk.data, (size_t)chunk.size);
    }
    return false;
}

static bool next_record(struct rewriter *r, struct record *record, int32_t *tail_bytes)
{
    if (r->how->rejected != NULL) {
        record_iterator_skip_offsets(&r->walk, r->how->rejected);
    }
    return record_iterator_next_head(&r->walk, record, tail_bytes);
}

bool batch_rewrite(const uint8_t *data, const struct batch *batch, const struct batch_rewrite *how,
                   struct bytes *out)
{
    size_t start = out->size;
    struct rewriter r = {
        .how = how, .header = *batch, .out = out, .out_limit = start + (size_t)how->max_bytes};
    /* Start with the header of an empty batch, which as in Kafka has no codec, delete horizon or
     * base timestamp. These are filled in if any record is kept. */
    r.header.attributes &= (uint16_t) ~(BATCH_CODEC_MASK | BATCH_DELETE_HORIZON);
    r.header.base_timestamp = -1;
    r.header.records_count = 0;
    bytes_extend(out, BATCH_HEADER_BYTES);
    r.compressor = compressor_new(how->codec, how->level, how->size_hint, out);
    record_iterator_stream(
        &r.walk, data, batch,
        (struct record_stream_options){.keys = how->keep != NULL, .any_offsets = how->renumber});
    struct record record;
    int32_t tail_bytes = 0;
    bool fits = true;
    while (fits && next_record(&r, &record, &tail_bytes)) {
        if (how->keep == NULL || how->keep(how->ctx, &record)) {
            fits = write_record(&r, &record, tail_bytes);
        }
    }
    ASSERT(r.walk.in.error == ERR_NONE);
    compressor_finish(r.compressor);
    record_iterator_free(&r.walk);
    wire_out_free(&r.scratch);
    if (r.header.records_count == 0) {
        out->size = start + BATCH_HEADER_BYTES;
    }
    if (!fits || out->size > r.out_limit) {
        out->size = start;
        return false;
    }
    r.header.size = (uint32_t)(out->size - start);
    batch_write_header(out->data + start, &r.header);
    return true;
}
