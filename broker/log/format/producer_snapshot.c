/* Producer snapshots: version 1 of Kafka's .snapshot files (ProducerStateManager).
 *
 * Kafka stores only each producer's last batch, so it cannot detect retries of earlier in-flight
 * batches after a restart. Barnabas stores every retained batch, oldest first. Kafka can read such
 * a file, because a producer's later entries replace the earlier ones.
 *
 * A producer expires by the offset of its last record, which may be a transaction marker. An entry
 * without a batch carries that offset as a negative last offset, which Kafka ignores. */

#include "broker/log/format/segment_file.h"
#include "common/base/crc32c.h"

enum { VERSION = 1, CRC_AT = 2, COUNT_AT = 6, ENTRIES_AT = 10, ENTRY_BYTES = 46 };

static void put_entry(const struct producer *producer, const struct producer_batch *batch,
                      bool newest, struct wire_out *out)
{
    wire_put_i64(out, producer->id);
    wire_put_i16(out, producer->epoch);
    wire_put_i32(out, batch->last_sequence);
    wire_put_i64(out, batch->last_offset);
    wire_put_i32(out, (int32_t)(batch->last_offset - batch->first_offset));
    wire_put_i64(out, newest ? producer->last_timestamp : batch->timestamp);
    wire_put_i32(out, producer->coordinator_epoch);
    wire_put_i64(out, newest ? producer->txn_first_offset : -1);
}

/* Converts a marker's offset to the last offset of an entry without a batch, and back: 0 is stored
 * as -2, and 900 as -902, because -1 means that there is neither a batch nor a known marker. */
static int64_t flip_marker_offset(int64_t offset)
{
    return -2 - offset;
}

/* Returns the number of entries. */
static uint32_t put_producer(const struct producer *producer, struct wire_out *out)
{
    bool ends_with_marker = producer->txn_first_offset < 0 && producer->marker_offset >= 0 &&
                            producer->marker_offset < INT64_MAX;
    bool has_empty_entry = ends_with_marker || producer->count == 0;
    if (has_empty_entry) {
        int64_t offset = ends_with_marker ? flip_marker_offset(producer->marker_offset) : -1;
        const struct producer_batch none = {.last_sequence = -1,
                                            .first_offset = offset,
                                            .last_offset = offset,
                                            .timestamp = producer->last_timestamp};
        put_entry(producer, &none, producer->count == 0, out);
    }
    for (int i = 0; i < producer->count; i++) {
        put_entry(producer, &producer->batches[i], i == producer->count - 1, out);
    }
    return (uint32_t)(producer->count + has_empty_entry);
}

static void encode(const struct producer_table *table, struct bytes *out)
{
    size_t start = out->size;
    uint32_t count = 0;
    struct wire_out writer = {.bytes = *out};
    wire_put_i16(&writer, VERSION);
    wire_put_i32(&writer, 0);
    wire_put_i32(&writer, 0);
    struct producer_iterator iterator = {0};
    for (const struct producer *producer; (producer = producer_table_next(table, &iterator));) {
        count += put_producer(producer, &writer);
    }
    *out = writer.bytes;
    uint8_t *head = out->data + start;
    ASSERT(out->size - start == ENTRIES_AT + (size_t)count * ENTRY_BYTES);
    uint32_t count_be = htobe32(count);
    memcpy(head + COUNT_AT, &count_be, sizeof count_be);
    uint32_t crc = htobe32(crc32c(head + COUNT_AT, out->size - start - COUNT_AT));
    memcpy(head + CRC_AT, &crc, sizeof crc);
}

void producers_snapshot(const struct producers *p, struct bytes *out)
{
    if (!p->damage.found) {
        encode(&p->table, out);
    }
}

enum err producer_table_write(const struct producer_table *table, struct env_fs *fs,
                              const char *log_path, int64_t offset, bool sync,
                              struct err_text *text)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *path = segment_path(log_path, offset, ".snapshot");
    encode(table, &content);
    return file_put(fs, path, content.data, content.size, sync, text);
}

int64_t producers_snapshot_max_bytes(const struct producers *p)
{
    return ENTRIES_AT + (int64_t)p->table.count * (PRODUCER_BATCHES + 1) * ENTRY_BYTES;
}

static void restore_entry(struct producers *p, struct wire_in *in)
{
    int64_t id = wire_get_i64(in);
    struct producer *producer = producer_table_edit(&p->table, id, -1);
    int16_t epoch = wire_get_i16(in);
    if (epoch != producer->epoch) {
        producer->count = 0;
    }
    producer->epoch = epoch;
    int32_t last_sequence = wire_get_i32(in);
    int64_t last_offset = wire_get_i64(in);
    int32_t delta = wire_get_i32(in);
    producer->last_timestamp = wire_get_i64(in);
    producer->active = true;
    producer->coordinator_epoch = wire_get_i32(in);
    if (last_offset < -1) {
        producer->marker_offset = flip_marker_offset(last_offset);
    } else if (producer->marker_offset < 0 &&
               (producer->coordinator_epoch >= 0 || last_offset < 0)) {
        /* An operator's abort has no coordinator epoch, and may leave a producer without batches.
         */
        producer->marker_offset = INT64_MAX;
    }
    producer->txn_first_offset = wire_get_i64(in);
    producer->has_older_batches = true;
    if (producer->count == PRODUCER_BATCHES) {
        ARRAY_REMOVE(producer->batches, producer->count, 0, 1);
    }
    if (last_offset >= 0 && delta >= 0 && delta <= last_offset && last_sequence >= 0) {
        int64_t first = (int64_t)last_sequence - delta;
        producer->batches[producer->count++] = (struct producer_batch){
            .epoch = producer->epoch,
            .first_sequence = (int32_t)(first < 0 ? first + INT32_MAX + 1 : first),
            .last_sequence = last_sequence,
            .first_offset = last_offset - delta,
            .last_offset = last_offset,
            .timestamp = producer->last_timestamp};
    }
    bool is_bounded = producer->count > 0 && producer->marker_offset < 0 &&
                      producer->txn_first_offset <= last_offset;
    (void)producer_table_edit(&p->table, id, is_bounded ? last_offset : INT64_MAX);
}

DEFINE_ORDER(compare_offsets, int64_t, COMPARE(*a, *b))

static void list_open_txns(struct producers *p)
{
    struct producer_iterator iterator = {0};
    for (const struct producer *producer; (producer = producer_table_next(&p->table, &iterator));) {
        if (producer->txn_first_offset >= 0) {
            *MEM_PUSH(p->open.first_offsets, p->open.count, p->open.capacity) =
                producer->txn_first_offset;
        }
    }
    ARRAY_SORT(p->open.first_offsets, p->open.count, compare_offsets);
}

enum err producers_restore(struct producers *p, const void *data, size_t size,
                           struct err_text *text)
{
    ASSERT(p->table.count == 0);
    struct wire_in in = wire_in_of(data, size);
    if (size < ENTRIES_AT) {
        err_set(text, "producer snapshot of %zu bytes is shorter than its header", size);
        return ERR_CORRUPT;
    }
    int16_t version = wire_get_i16(&in);
    uint32_t crc = (uint32_t)wire_get_i32(&in);
    if (version != VERSION) {
        err_set(text, "unsupported producer snapshot version %d, expected %d", version, VERSION);
        return ERR_UNSUPPORTED;
    }
    if (crc32c((const uint8_t *)data + COUNT_AT, size - COUNT_AT) != crc) {
        return ERR_FAIL(text, ERR_CORRUPT, "the producer snapshot does not match its checksum");
    }
    int32_t count = wire_get_i32(&in);
    if (count < 0 || (size - ENTRIES_AT) / ENTRY_BYTES != (size_t)count ||
        (size - ENTRIES_AT) % ENTRY_BYTES != 0) {
        err_set(text, "the producer snapshot's size, %zu bytes, does not match its entry count %d",
                size, (int)count);
        return ERR_CORRUPT;
    }
    for (int32_t i = 0; i < count; i++) {
        struct wire_in entry = in;
        if (wire_get_i64(&entry) < 0) {
            producers_free(p);
            err_set(text, "producer snapshot entry %d has a negative producer ID", (int)i);
            return ERR_CORRUPT;
        }
        restore_entry(p, &in);
    }
    list_open_txns(p);
    return ERR_NONE;
}
