/* Builds the replacement for a damaged range, and decides where it goes in the file. */
#include "broker/log/repair/patch.h"

#include "broker/log/format/batch_scanner.h"
#include "broker/log/write/txn_marker.h"

enum { LOCAL_PATCH_MAX_BYTES = 16 << 20, MAGIC_AT = 16 };

static void add_batch(struct patch *patch, const uint8_t *data, const struct batch *batch)
{
    bytes_append(&patch->batches, data, batch->size);
    patch->batches_end = batch_next_offset(batch);
    patch->next_offset = patch->batches_end;
    patch->transactional = patch->transactional || (batch->attributes & BATCH_TRANSACTIONAL) != 0;
}

/* Two logs that have the same leader epoch at an offset are equal up to that offset (KIP-101). If
 * the cache was built without the damaged batches, an epoch that begins among them is missing or
 * begins too late. */
static bool epoch_matches(const struct damage_entry *entry, const struct epochs *epochs,
                          const struct batch *batch)
{
    int32_t epoch = batch->partition_leader_epoch;
    int32_t cached = epochs_at(epochs, batch->base_offset);
    return epoch == cached || cached < 0 || epoch < 0 ||
           (entry->unindexed && epoch > cached &&
            epoch <= epochs_at(epochs, entry->range.next_offset));
}

/* Returns why the batch at `data` cannot extend the patch, or NULL. `size` bytes are available. */
static const char *reject_batch(const struct patch *patch, const struct damage_entry *entry,
                                const struct epochs *epochs, const struct batch *batch,
                                const uint8_t *data, size_t size)
{
    struct batch next;
    int64_t lowest = patch->batches.size > 0 ? patch->next_offset : entry->range.first_offset;
    bool overlaps_next =
        batch->base_offset > patch->next_offset &&
        batch_parse_header(data + batch->size, size - batch->size, &next, NULL) == ERR_NONE &&
        next.base_offset < batch_next_offset(batch);
    bool crosses_end = batch->base_offset < entry->range.next_offset &&
                       batch_next_offset(batch) > entry->range.next_offset;
    if (!batch_crc_ok(data, batch)) {
        return "does not match its CRC";
    }
    if (batch->base_offset < lowest || batch_next_offset(batch) <= patch->next_offset ||
        overlaps_next || crosses_end) {
        return "has offsets that do not fit this log";
    }
    return epoch_matches(entry, epochs, batch) ? NULL : "is from another leader epoch";
}

enum err patch_from_records(struct patch *patch, const struct damage_entry *entry,
                            const struct epochs *epochs, int64_t offset, const uint8_t *records,
                            size_t size, struct err_text *text)
{
    const char *rejection = "is incomplete or invalid";
    struct batch batch;
    patch->first_offset = offset;
    patch->batches_end = offset;
    patch->next_offset = offset;
    for (size_t at = 0; patch->next_offset < entry->range.next_offset &&
                        batch_parse(records + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        rejection = reject_batch(patch, entry, epochs, &batch, records + at, size - at);
        if (rejection != NULL) {
            break;
        }
        if (batch.base_offset >= entry->range.next_offset) {
            patch->next_offset = entry->range.next_offset; /* The rest has been compacted. */
        } else {
            patch->first_offset = MIN(batch.base_offset, patch->first_offset);
            add_batch(patch, records + at, &batch);
        }
    }
    if (patch->next_offset > offset) {
        return ERR_NONE;
    }
    return ERR_FAIL(text, ERR_CORRUPT, "its batch for offset %" PRId64 " %s", offset, rejection);
}

/* Recomputes the four fields that the CRC does not cover. Without a gap index, the base offset is
 * certain only if the batch fills the range, or if the stored one lies within it and so another
 * field is wrong. */
static void restore_header(struct patch *patch, const struct damage_entry *entry,
                           const struct epochs *epochs, struct gap_reader *gaps, uint8_t *data)
{
    const struct log_damage *range = &entry->range;
    struct batch batch;
    uint32_t length = (uint32_t)range->size - BATCH_PREFIX_BYTES;
    struct wire_in in = wire_in_of(data, BATCH_HEADER_BYTES);
    int64_t stored_offset = wire_get_i64(&in);
    for (int i = 0; i < 4; i++) {
        data[BATCH_PREFIX_BYTES - 1 - i] = (uint8_t)(length >> (8 * i));
    }
    data[MAGIC_AT] = 2;
    batch_set_base_offset(data, range->first_offset);
    if (batch_parse(data, (size_t)range->size, &batch, NULL) != ERR_NONE ||
        !batch_crc_ok(data, &batch)) {
        return;
    }
    int64_t highest = range->next_offset - 1 - batch.last_offset_delta;
    batch.base_offset = highest == range->first_offset ? highest : stored_offset;
    int64_t indexed = gap_reader_skip(gaps, range->first_offset);
    batch.base_offset = indexed >= 0 ? indexed : batch.base_offset;
    if (batch.base_offset < range->first_offset || batch.base_offset > highest ||
        (indexed >= 0 && indexed < highest &&
         gap_reader_skip(gaps, batch_next_offset(&batch)) < range->next_offset)) {
        return;
    }
    /* An incomplete cache may lack an epoch that begins with this batch. */
    int32_t cached = epochs_at(epochs, batch.base_offset);
    bool may_begin_epoch = entry->may_lack_epochs && batch.partition_leader_epoch > cached &&
                           batch.partition_leader_epoch <= epochs_at(epochs, range->next_offset);
    if (!may_begin_epoch && cached < 0) {
        return;
    }
    batch_set_base_offset(data, batch.base_offset);
    batch_set_leader_epoch(data, may_begin_epoch ? batch.partition_leader_epoch : cached);
    add_batch(patch, data, &batch);
}

static void add_restored_batch(struct patch *patch, const struct damage_entry *entry,
                               struct segment_checker *checker)
{
    const struct log_damage *range = &entry->range;
    size_t got = 0;
    AUTO_FREE uint8_t *data = mem_alloc((size_t)range->size);
    if (env_fs_read(checker->scan.fs, checker->scan.file, data, (size_t)range->size,
                    range->position, &got, NULL) == ERR_NONE &&
        got == (size_t)range->size) {
        restore_header(patch, entry, checker->context.epochs, &checker->gaps, data);
    }
}

enum err patch_from_file(struct patch *patch, const struct damage_entry *entry,
                         const struct segment_reader *reader, struct env_file *open_file,
                         struct env_fs *fs, const char *log_path, struct err_text *text)
{
    const struct log_damage *range = &entry->range;
    struct env_file *file = open_file != NULL ? env_file_ref(open_file) : NULL;
    patch->first_offset = range->first_offset;
    patch->next_offset = range->first_offset;
    if (file == NULL && segment_open_file(fs, log_path, range->segment_base_offset, ".log",
                                          ENV_OPEN_READ, &file, text) != ERR_NONE) {
        return ERR_CORRUPT;
    }
    struct segment_checker checker;
    struct scanned_batch found;
    struct segment_context context = reader->context;
    context.end_offset = range->next_offset;
    segment_checker_init(&checker, fs, file, range->position, range->position + range->size,
                         &context);
    checker.next_offset = range->first_offset;
    /* A batch after a gap may owe that gap to a damaged base offset. */
    for (int64_t expected = range->first_offset;
         !entry->header_only && patch->batches.size < LOCAL_PATCH_MAX_BYTES &&
         segment_checker_next_intact(&checker, &found, text) == ERR_NONE &&
         (found.batch.base_offset == expected || gap_reader_skip(&checker.gaps, expected) >= 0);
         expected = patch->next_offset) {
        add_batch(patch, found.bytes, &found.batch);
    }
    if (entry->header_only) {
        add_restored_batch(patch, entry, &checker);
    }
    /* The offsets after the file's last batch were either compacted or cut off. */
    int64_t continuation = gap_reader_skip(&checker.gaps, patch->next_offset);
    bool is_cut = range->position + range->size == reader->size &&
                  (continuation >= 0 ? continuation < range->next_offset : context.is_uncompacted);
    segment_checker_free(&checker);
    env_file_unref(file);
    if ((int64_t)patch->batches.size == range->size && !is_cut) {
        patch->next_offset = range->next_offset;
    }
    return patch->batches.size > 0 ? ERR_NONE : ERR_CORRUPT;
}

/* If the checkpoint and the batch at offset 0 are both damaged, the cache begins at offset 1. Every
 * stored batch needs an epoch, and 0 is the only one that cannot be later than the lost one. */
static int32_t epoch_for_new_batch(const struct epochs *epochs, int64_t offset)
{
    return MAX(epochs_at(epochs, offset), 0);
}

static void add_empty_batch(struct patch *patch, const struct epochs *epochs, int64_t offset)
{
    uint8_t header[BATCH_HEADER_BYTES];
    struct batch batch = {.base_offset = offset,
                          .size = BATCH_HEADER_BYTES,
                          .partition_leader_epoch = epoch_for_new_batch(epochs, offset),
                          .magic = 2,
                          .base_timestamp = -1,
                          .max_timestamp = -1,
                          .producer_id = -1,
                          .producer_epoch = -1,
                          .base_sequence = -1};
    batch_write_header(header, &batch);
    add_batch(patch, header, &batch);
}

/* Each batch has one offset. A longer one could begin below a follower's log end offset, and that
 * follower would reject it for ever. */
void patch_add_empty_batches(struct patch *patch, const struct epochs *epochs)
{
    int64_t end_offset = patch->next_offset;
    for (size_t i = 0; i < epochs->count && epochs->entries[i].start_offset < end_offset; i++) {
        if (epochs->entries[i].start_offset >= patch->batches_end) {
            add_empty_batch(patch, epochs, epochs->entries[i].start_offset);
        }
    }
    if (patch->batches_end < end_offset) {
        add_empty_batch(patch, epochs, end_offset - 1);
    }
}

/* The marker's original epochs are lost, so it gets the producer's current ones. */
static void add_abort_marker(struct patch *patch, const struct epochs *epochs,
                             const struct producers *producers, const struct txn *txn)
{
    const struct producer *producer = producer_table_find(&producers->table, txn->producer_id);
    struct txn_marker marker = {.producer_id = txn->producer_id, .timestamp_ms = -1};
    LOCAL_BYTES(bytes);
    struct batch batch;
    if (producer != NULL && producer->epoch >= 0) {
        marker.producer_epoch = producer->epoch;
        marker.coordinator_epoch = producer->coordinator_epoch;
    }
    txn_marker_build(&marker, &bytes);
    batch_set_base_offset(bytes.data, txn->last_offset);
    batch_set_leader_epoch(bytes.data, epoch_for_new_batch(epochs, txn->last_offset));
    enum err parsed = batch_parse(bytes.data, bytes.size, &batch, NULL);
    ASSERT(parsed == ERR_NONE);
    add_batch(patch, bytes.data, &batch);
}

void patch_for_skip(struct patch *patch, const struct log_damage *range,
                    const struct epochs *epochs, const struct producers *producers)
{
    *patch =
        (struct patch){.first_offset = range->first_offset, .batches_end = range->first_offset};
    FOR_EACH_ITEM(txn, producers->aborted) {
        if (txn->last_offset >= patch->batches_end && txn->last_offset < range->next_offset &&
            txn->producer_id >= 0) {
            patch->next_offset = txn->last_offset;
            patch_add_empty_batches(patch, epochs);
            add_abort_marker(patch, epochs, producers, txn);
        }
    }
    patch->next_offset = range->next_offset;
    patch_add_empty_batches(patch, epochs);
}

void log_adopt_skipped_batches(const struct log *log, uint8_t *records, size_t size)
{
    struct batch batch;
    for (size_t at = 0; batch_parse(records + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        bool is_from_skip = batch.max_timestamp == -1 &&
                            (batch.records_count == 0 || (batch.attributes & BATCH_CONTROL) != 0);
        int32_t epoch = epochs_at(&log->epochs, batch.base_offset);
        if (is_from_skip && batch.partition_leader_epoch < epoch) {
            batch_set_leader_epoch(records + at, epoch);
        }
    }
}

static void add_rest(struct placement *placement, const struct damage_entry *entry,
                     int64_t first_offset, int64_t next_offset, int64_t position, int64_t size)
{
    struct damage_entry *rest = &placement->rest[placement->rest_count++];
    *rest = *entry;
    rest->header_only = false;
    rest->partly_repaired = true;
    rest->range.missing = entry->range.missing && position == 0;
    rest->range.first_offset = first_offset;
    rest->range.next_offset = next_offset;
    rest->range.position = position;
    rest->range.size = size;
}

/* The bytes that remain keep the damage visible in the file, so that it is found again after a
 * restart. In a log without compaction, a patch at either end leaves exactly the bytes that the
 * next one needs. */
struct placement patch_place(const struct patch *patch, const struct damage_entry *entry,
                             int64_t file_size, int64_t start_offset)
{
    const struct log_damage *range = &entry->range;
    ASSERT(patch->first_offset >= range->first_offset && patch->next_offset <= range->next_offset);
    bool damage_before = patch->first_offset > range->first_offset;
    bool damage_after = patch->next_offset < range->next_offset;
    int64_t before = damage_before ? BATCH_HEADER_BYTES : 0;
    int64_t after = damage_after ? BATCH_HEADER_BYTES : 0;
    int64_t spare = range->size - (int64_t)patch->batches.size - before - after;
    if (spare > 0 && damage_after) {
        after += spare;
    } else if (spare > 0 && damage_before) {
        before += spare;
    }
    struct placement placement = {.position = range->position + before};
    placement.shift_bytes = before + (int64_t)patch->batches.size + after - range->size;
    bool grows_file = placement.shift_bytes > 0 && range->position + range->size == file_size;
    placement.in_place = placement.shift_bytes == 0 || grows_file;
    if (damage_before && patch->first_offset > start_offset) {
        add_rest(&placement, entry, range->first_offset, patch->first_offset, range->position,
                 before);
    }
    if (damage_after) {
        add_rest(&placement, entry, patch->next_offset, range->next_offset,
                 placement.position + (int64_t)patch->batches.size, after);
    }
    return placement;
}
