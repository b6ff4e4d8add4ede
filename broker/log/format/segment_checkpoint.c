/* Reads and writes the file of a segment's checkpoints.
 *
 * Happy path: each entry adds index entries and aborted transactions to those before it, and
 * replaces everything else.
 *
 * Failure modes: each entry has its own CRC and that of its predecessor. The file counts up to the
 * first entry that fails either check. */
#include "broker/log/format/segment_checkpoint.h"

#include "common/base/crc32c.h"

enum { VERSION = 0, CRC_BYTES = 4, LIMIT_BYTES = 256 << 20 };

enum section {
    SECTION_OFFSETS,
    SECTION_TIMES,
    SECTION_TXNS,
    /* Only the last entry's content of the remaining sections counts. */
    SECTION_EPOCHS,
    SECTION_PRODUCERS,
    SECTIONS
};

struct entry {
    struct segment_checkpoint_owner owner;
    struct segment_summary summary; /* without the index */
    int64_t log_start_offset;
    uint32_t last_batch_size;
    uint32_t last_batch_crc;
    struct env_iov sections[SECTIONS]; /* point into the file's content */
    struct segment_checkpoint_tail end;
};

static void put_sections(const struct segment_checkpoint *checkpoint, struct wire_out *out)
{
    struct bytes sections[SECTIONS] = {{0}};
    index_encode(&checkpoint->summary.index, &sections[SECTION_OFFSETS], &sections[SECTION_TIMES]);
    txns_encode(&checkpoint->producers.aborted, 0, INT64_MAX, &sections[SECTION_TXNS]);
    epochs_format(&checkpoint->epochs, &sections[SECTION_EPOCHS]);
    producers_snapshot(&checkpoint->producers, &sections[SECTION_PRODUCERS]);
    FOR_EACH_MUTABLE(section, sections, SECTIONS) {
        wire_put_i32(out, (int32_t)section->size);
        wire_put_raw(out, section->data, section->size);
        bytes_free(section);
    }
}

/* Returns the entry's CRC. */
static uint32_t encode_entry(const struct segment_checkpoint *checkpoint,
                             const struct segment_checkpoint_owner *owner, uint32_t previous_crc,
                             struct bytes *content)
{
    const struct segment_summary *summary = &checkpoint->summary;
    struct wire_out out = {0};
    wire_put_i8(&out, VERSION);
    wire_put_i32(&out, (int32_t)previous_crc);
    wire_put_uuid(&out, owner->directory_id);
    wire_put_uuid(&out, owner->topic_id);
    wire_put_i32(&out, owner->partition);
    wire_put_i64(&out, summary->base_offset);
    wire_put_i64(&out, summary->end_offset);
    wire_put_i64(&out, summary->size);
    wire_put_i64(&out, summary->max_timestamp);
    wire_put_i64(&out, summary->max_timestamp_offset);
    wire_put_i64(&out, summary->first_timestamp);
    wire_put_i32(&out, summary->unindexed_bytes);
    wire_put_i64(&out, checkpoint->log_start_offset);
    wire_put_i32(&out, (int32_t)checkpoint->last_batch.size);
    wire_put_i32(&out, (int32_t)checkpoint->last_batch.crc);
    put_sections(checkpoint, &out);
    uint32_t crc = crc32c(out.bytes.data, out.bytes.size);
    wire_put_i32(&out, (int32_t)crc);
    *content = out.bytes;
    return crc;
}

/* Replaces *entry, which is zeroed at first, with the next one. Returns false and changes nothing
 * unless that one is intact and ends at or below `max_end_offset`. */
static bool next_entry(const struct bytes *content, int64_t max_end_offset, struct entry *entry)
{
    if ((size_t)entry->end.size == content->size) {
        return false;
    }
    const uint8_t *start = content->data + entry->end.size;
    struct wire_in in = wire_in_of(start, content->size - (size_t)entry->end.size);
    struct entry next = {0};
    bool continues = wire_get_i8(&in) == VERSION && wire_get_u32(&in) == entry->end.crc;
    next.owner.directory_id = wire_get_uuid(&in);
    next.owner.topic_id = wire_get_uuid(&in);
    next.owner.partition = wire_get_i32(&in);
    next.summary.base_offset = wire_get_i64(&in);
    next.summary.end_offset = wire_get_i64(&in);
    next.summary.size = wire_get_i64(&in);
    next.summary.max_timestamp = wire_get_i64(&in);
    next.summary.max_timestamp_offset = wire_get_i64(&in);
    next.summary.first_timestamp = wire_get_i64(&in);
    next.summary.unindexed_bytes = wire_get_i32(&in);
    next.log_start_offset = wire_get_i64(&in);
    next.last_batch_size = wire_get_u32(&in);
    next.last_batch_crc = wire_get_u32(&in);
    FOR_EACH_MUTABLE(section, next.sections, SECTIONS) {
        section->size = wire_get_u32(&in);
        section->data = wire_get_raw(&in, section->size);
    }
    next.end.crc = wire_get_u32(&in);
    next.end.size = in.at - content->data;
    if (!continues || in.error != ERR_NONE || next.summary.end_offset > max_end_offset ||
        crc32c(start, (size_t)(in.at - start) - CRC_BYTES) != next.end.crc) {
        return false;
    }
    *entry = next;
    return true;
}

enum err segment_checkpoint_write(const struct segment_checkpoint *checkpoint,
                                  const struct segment_checkpoint_owner *owner, struct env_fs *fs,
                                  const char *log_path, struct segment_checkpoint_tail *end,
                                  struct err_text *text)
{
    ASSERT(batch_next_offset(&checkpoint->last_batch) == checkpoint->summary.end_offset);
    ASSERT(!checkpoint->producers.damage.found && !checkpoint->summary.index.omits_batches);
    LOCAL_BYTES(content);
    LOCAL_FILE(file);
    AUTO_FREE char *path =
        segment_path(log_path, checkpoint->summary.base_offset, SEGMENT_CHECKPOINT_SUFFIX);
    uint32_t crc = encode_entry(checkpoint, owner, end->crc, &content);
    int flags = ENV_OPEN_WRITE | (end->size == 0 ? ENV_OPEN_CREATE : 0);
    int64_t size = 0;
    RETURN_IF_ERROR(env_fs_open(fs, path, flags, &file, text));
    RETURN_IF_ERROR(env_fs_size(fs, file, &size, text));
    if (size == end->size) {
        const struct env_iov iov = {content.data, content.size};
        RETURN_IF_ERROR(env_fs_write(fs, file, &iov, 1, size, text));
    } else if (end->size == 0) {
        /* This entry begins a new file, but an old one exists. Replace it atomically, so that a
         * power loss leaves either the old entries or the new one. */
        RETURN_IF_ERROR(env_fs_replace(fs, path, content.data, content.size, text));
    } else {
        return ERR_FAIL(text, ERR_STALE, "%s has changed", path);
    }
    *end = (struct segment_checkpoint_tail){end->size + (int64_t)content.size, crc};
    return ERR_NONE;
}

static bool answers_query(const struct entry *entry, const struct segment_checkpoint_query *query)
{
    return entry->end.size > 0 && entry->summary.base_offset == query->base_offset &&
           uuid_equal(&entry->owner.directory_id, &query->owner->directory_id) &&
           uuid_equal(&entry->owner.topic_id, &query->owner->topic_id) &&
           entry->owner.partition == query->owner->partition &&
           entry->log_start_offset <= MAX(query->log_start_offset, query->base_offset);
}

static enum err decode_checkpoint(const struct entry *last, const struct bytes *joined,
                                  struct segment_checkpoint *out)
{
    const struct env_iov *epochs = &last->sections[SECTION_EPOCHS];
    const struct env_iov *producers = &last->sections[SECTION_PRODUCERS];
    out->summary = last->summary;
    out->log_start_offset = last->log_start_offset;
    RETURN_IF_ERROR(index_decode(&out->summary.index, &joined[SECTION_OFFSETS],
                                 &joined[SECTION_TIMES], last->summary.base_offset,
                                 last->summary.size, NULL));
    RETURN_IF_ERROR(epochs_parse(epochs->data, epochs->size, &out->epochs, NULL));
    RETURN_IF_ERROR(producers_restore(&out->producers, producers->data, producers->size, NULL));
    return txns_decode(joined[SECTION_TXNS].data, joined[SECTION_TXNS].size, INT64_MAX,
                       &out->producers.aborted, NULL);
}

/* Two logs that have the same leader epoch at an offset are equal up to that offset (KIP-101). */
static bool confirm_last_batch(const struct entry *entry, struct env_fs *fs, const char *log_path,
                               struct segment_checkpoint *checkpoint)
{
    const struct segment_summary *summary = &entry->summary;
    LOCAL_FILE(file);
    if (entry->last_batch_size > summary->size ||
        segment_open_file(fs, log_path, summary->base_offset, ".log", ENV_OPEN_READ, &file, NULL) !=
            ERR_NONE) {
        return false;
    }
    struct batch_scanner scan;
    struct scanned_batch found = {0};
    batch_scanner_init(&scan, fs, file, summary->size - entry->last_batch_size, summary->size);
    enum err e = batch_scanner_next(&scan, true, &found, NULL);
    batch_scanner_free(&scan);
    checkpoint->last_batch = found.batch;
    return e == ERR_NONE && found.batch.size == entry->last_batch_size &&
           found.batch.crc == entry->last_batch_crc &&
           batch_next_offset(&found.batch) == summary->end_offset &&
           found.batch.partition_leader_epoch == epochs_last(&checkpoint->epochs);
}

bool segment_checkpoint_read(const struct segment_checkpoint_query *query, struct env_fs *fs,
                             struct segment_checkpoint *out)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *path =
        segment_path(query->log_path, query->base_offset, SEGMENT_CHECKPOINT_SUFFIX);
    if (env_fs_read_file(fs, path, LIMIT_BYTES, &content, NULL) != ERR_NONE) {
        return false;
    }
    struct entry entry = {0};
    struct bytes joined[SECTION_EPOCHS] = {{0}};
    while (next_entry(&content, query->max_end_offset, &entry)) {
        for (size_t i = 0; i < ARRAY_LENGTH(joined); i++) {
            bytes_append(&joined[i], entry.sections[i].data, entry.sections[i].size);
        }
    }
    bool is_valid = answers_query(&entry, query) &&
                    decode_checkpoint(&entry, joined, out) == ERR_NONE &&
                    confirm_last_batch(&entry, fs, query->log_path, out);
    FOR_EACH_MUTABLE(section, joined, ARRAY_LENGTH(joined)) {
        bytes_free(section);
    }
    if (!is_valid) {
        segment_checkpoint_free(out);
    }
    return is_valid;
}

void segment_checkpoint_free(struct segment_checkpoint *checkpoint)
{
    index_free(&checkpoint->summary.index);
    epochs_free(&checkpoint->epochs);
    producers_free(&checkpoint->producers);
    *checkpoint = (struct segment_checkpoint){0};
}

enum err segment_checkpoint_truncate(struct env_fs *fs, const char *log_path, int64_t base_offset,
                                     int64_t offset, struct err_text *text)
{
    LOCAL_BYTES(content);
    LOCAL_FILE(file);
    AUTO_FREE char *path = segment_path(log_path, base_offset, SEGMENT_CHECKPOINT_SUFFIX);
    struct entry kept = {0};
    bool has_more =
        offset > base_offset && env_fs_read_file(fs, path, LIMIT_BYTES, &content, NULL) == ERR_NONE;
    while (has_more) {
        has_more = next_entry(&content, offset, &kept);
    }
    if (kept.end.size == 0 || env_fs_open(fs, path, ENV_OPEN_WRITE, &file, NULL) != ERR_NONE) {
        RETURN_IF_ERROR(file_remove(fs, path, text));
        return env_fs_sync_dir(fs, log_path, text);
    }
    /* Even a file of the right size is synced, because an earlier attempt may not have got so far.
     */
    RETURN_IF_ERROR(env_fs_truncate(fs, file, kept.end.size, text));
    return env_fs_sync_data(fs, file, text);
}
