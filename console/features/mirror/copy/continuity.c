/* The mirror compares the copy's last record with the source's. If the source has compacted or
 * deleted that record, the leader epoch of the last batch still shows a truncation (KIP-320).
 * The epoch alone is not enough, because a source that is restored from a snapshot uses its
 * epochs again. A partition that has diverged continues only if the source has the very record
 * again, and its report keeps that doubt across a restart.
 *
 * A high watermark below the copy's end is no evidence, because a leader that has crashed starts
 * from its checkpoint. The mirror then fetches at the copy's end, and only OFFSET_OUT_OF_RANGE
 * shows that the log is really shorter. */
#include "console/features/mirror/copy/continuity.h"

#include "common/base/crc32c.h"
#include "common/wire/legacy_message.h"
#include "common/wire/record_iterator.h"

enum { DECOMPRESSED_BYTES_MAX = 256 << 20 };

static uint32_t add_field(uint32_t crc, const void *data, int32_t size)
{
    crc = crc32c_extend(crc, &size, sizeof size);
    return size > 0 ? crc32c_extend(crc, data, (size_t)size) : crc;
}

static uint64_t digest_record(struct record *record)
{
    uint32_t crc = add_field(0, record->key.data, record->key.size);
    crc = add_field(crc, record->value.data, record->value.size);
    for (struct record_header header; record_next_header(record, &header);) {
        crc = add_field(crc, header.key.data, header.key.size);
        crc = add_field(crc, header.value.data, header.value.size);
    }
    return (uint64_t)record->timestamp << 32 | crc;
}

/* Returns the fingerprint of the batch's last record at or below `offset`. */
static struct fingerprint fingerprint_of(const uint8_t *data, const struct batch *batch,
                                         int64_t offset)
{
    struct record_iterator walk;
    if (batch->base_offset > offset || batch->records_count == 0 ||
        record_iterator_init(&walk, data, batch->size, DECOMPRESSED_BYTES_MAX, NULL) != ERR_NONE) {
        return (struct fingerprint){FINGERPRINT_NONE, -1, 0};
    }
    struct record last = {.offset = -1};
    for (struct record record; record_iterator_next(&walk, &record) && record.offset <= offset;) {
        last = record;
    }
    struct fingerprint found = {last.offset >= 0 ? FINGERPRINT_RECORD : FINGERPRINT_NONE,
                                last.offset, digest_record(&last)};
    record_iterator_free(&walk);
    return found;
}

/* Returns the first whole batch that ends after `offset`, or NULL. */
static const uint8_t *find_batch(struct wire_records records, int64_t offset, struct batch *batch)
{
    size_t size = (size_t)MAX(records.size, 0);
    for (size_t at = 0;
         at < size && batch_parse(records.data + at, size - at, batch, NULL) == ERR_NONE;
         at += batch->size) {
        if (batch_next_offset(batch) > offset) {
            return records.data + at;
        }
    }
    return NULL;
}

bool continuity_take_fingerprint(struct wire_records records, int64_t end_offset,
                                 struct fingerprint *out)
{
    struct batch batch;
    const uint8_t *data = find_batch(records, end_offset - 1, &batch);
    if (data == NULL) {
        return false;
    }
    bool is_marker = (batch.attributes & BATCH_CONTROL) && batch.records_count > 0 &&
                     batch_next_offset(&batch) == end_offset;
    *out = is_marker ? (struct fingerprint){FINGERPRINT_MARKER, end_offset - 1,
                                            (uint64_t)batch.max_timestamp}
                     : fingerprint_of(data, &batch, end_offset - 1);
    return true;
}

enum continuity continuity_compare(const struct fingerprint *fingerprint,
                                   struct wire_records records)
{
    ASSERT(fingerprint->kind != FINGERPRINT_NONE);
    struct batch batch;
    const uint8_t *data = find_batch(records, fingerprint->offset, &batch);
    if (data == NULL) {
        bool is_old =
            records.size > 0 && legacy_message_size(records.data, (size_t)records.size) > 0;
        return is_old ? CONTINUITY_DIFFERENT : CONTINUITY_NO_BATCH;
    }
    if (batch.base_offset > fingerprint->offset || batch.records_count == 0) {
        return CONTINUITY_ABSENT;
    }
    if (fingerprint->kind == FINGERPRINT_MARKER) {
        /* The marker has the timestamp of the last marker or aborted batch that it stands for. */
        bool is_same = (batch.attributes & (BATCH_CONTROL | BATCH_TRANSACTIONAL)) &&
                       (uint64_t)batch.max_timestamp == fingerprint->digest;
        return is_same ? CONTINUITY_SAME : CONTINUITY_DIFFERENT;
    }
    if (batch.attributes & BATCH_CONTROL) {
        return CONTINUITY_DIFFERENT;
    }
    struct fingerprint found = fingerprint_of(data, &batch, fingerprint->offset);
    if (found.offset != fingerprint->offset) {
        return CONTINUITY_ABSENT;
    }
    return found.digest == fingerprint->digest ? CONTINUITY_SAME : CONTINUITY_DIFFERENT;
}
