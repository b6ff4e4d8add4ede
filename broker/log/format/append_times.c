/* Happy path: the owner adds an entry for its high watermark every few minutes, and turns the
 * entries that are older than producer.id.expiration.ms into the expired offset.
 *
 * Crash safety: the file has two copies of the times. A synced save replaces the whole file
 * atomically. The saves in between overwrite only the first copy, without a sync. If a crash tears
 * that copy, the second one has the times of the last synced save.
 *
 * Failure modes: the file can be older than the log, after a crash or after Apache Kafka has run.
 * That delays expiry, unless the log was truncated meanwhile: an entry for offset 900 must not
 * apply to the new records at the offsets 800 to 899. Each stored entry therefore has the leader
 * epoch of its last record, which identifies all records up to that one (KIP-101). */
#include "broker/log/format/append_times.h"

#include "broker/log/format/segment_file.h"
#include "common/base/crc32c.h"

enum {
    VERSION = 0,
    ENTRY_BYTES = 20,
    CRC_BYTES = 4,
    COPY_BYTES = 2 + (1 + APPEND_TIMES_MAX) * ENTRY_BYTES + CRC_BYTES,
    SECOND_COPY_AT = 4096, /* A torn write may damage its whole disk sector. */
    FILE_BYTES = SECOND_COPY_AT + COPY_BYTES
};
_Static_assert(COPY_BYTES <= SECOND_COPY_AT, "the copies must not overlap");

/* The records of a removed entry count as appended at the time of the next one. Keeping the longest
 * such span short spreads the entries over the period. The first and the last entry stay. */
static void remove_closest(struct append_times *times)
{
    const struct append_time *items = times->items;
    size_t best = 1;
    for (size_t i = 2; i + 1 < times->count; i++) {
        if (items[i + 1].time_ms - items[i - 1].time_ms <
            items[best + 1].time_ms - items[best - 1].time_ms) {
            best = i;
        }
    }
    ARRAY_REMOVE(times->items, times->count, best, 1);
}

/* "The records below 900 were committed by 10:00" implies the same for 800, and for 10:05. */
static bool implies(const struct append_time *a, const struct append_time *b)
{
    return a->end_offset >= b->end_offset && a->time_ms <= b->time_ms;
}

bool append_times_add(struct append_times *times, struct append_time entry)
{
    ASSERT(entry.time_ms >= 0 && times->count <= APPEND_TIMES_MAX);
    if (entry.end_offset <= times->expired_offset ||
        ARRAY_ANY(item, times->items, times->count, implies(item, &entry))) {
        return false;
    }
    /* This also corrects the entries that a wrong clock has dated in the future. */
    for (size_t i = times->count; i-- > 0;) {
        if (implies(&entry, &times->items[i])) {
            ARRAY_REMOVE(times->items, times->count, i, 1);
        }
    }
    size_t at = BISECT(i, times->count, times->items[i].end_offset < entry.end_offset);
    memmove(times->items + at + 1, times->items + at, (times->count - at) * sizeof entry);
    times->items[at] = entry;
    if (++times->count > APPEND_TIMES_MAX) {
        remove_closest(times);
    }
    return true;
}

bool append_times_expire_below(struct append_times *times, int64_t offset)
{
    if (offset <= times->expired_offset) {
        return false;
    }
    size_t expired = BISECT(i, times->count, times->items[i].end_offset <= offset);
    ARRAY_REMOVE(times->items, times->count, 0, expired);
    times->expired_offset = offset;
    return true;
}

int64_t append_times_offset_at(const struct append_times *times, int64_t time_ms)
{
    size_t count = BISECT(i, times->count, times->items[i].time_ms <= time_ms);
    return count > 0 ? times->items[count - 1].end_offset : 0;
}

bool append_times_truncate(struct append_times *times, int64_t end_offset)
{
    size_t kept = BISECT(i, times->count, times->items[i].end_offset <= end_offset);
    if (kept == times->count && times->expired_offset <= end_offset) {
        return false;
    }
    times->expired_offset = MIN(times->expired_offset, end_offset);
    if (kept < times->count) {
        times->count = kept;
        (void)append_times_add(times, (struct append_time){end_offset, times->items[kept].time_ms});
    }
    return true;
}

static void put_entry(struct wire_out *out, const struct epochs *epochs, struct append_time entry)
{
    wire_put_i64(out, entry.end_offset);
    wire_put_i32(out, epochs_at(epochs, entry.end_offset - 1));
    wire_put_i64(out, entry.time_ms);
}

void append_times_encode(const struct append_times *times, const struct epochs *epochs,
                         struct bytes *out)
{
    struct wire_out writer = {.bytes = *out};
    wire_put_i16(&writer, VERSION);
    put_entry(&writer, epochs, (struct append_time){.end_offset = times->expired_offset});
    for (size_t i = 0; i < APPEND_TIMES_MAX; i++) {
        put_entry(&writer, epochs, i < times->count ? times->items[i] : (struct append_time){0});
    }
    wire_put_i32(&writer, (int32_t)crc32c(writer.bytes.data, writer.bytes.size));
    ASSERT(writer.bytes.size == COPY_BYTES);
    *out = writer.bytes;
}

enum err append_times_write(struct env_fs *fs, const char *log_path, const struct bytes *content,
                            bool sync, struct err_text *text)
{
    ASSERT(content->size == COPY_BYTES);
    AUTO_FREE char *path = path_join(log_path, APPEND_TIMES_FILE);
    if (sync) {
        AUTO_FREE uint8_t *data = mem_zalloc(FILE_BYTES);
        memcpy(data, content->data, COPY_BYTES);
        memcpy(data + SECOND_COPY_AT, content->data, COPY_BYTES);
        return env_fs_replace(fs, path, data, FILE_BYTES, text);
    }
    LOCAL_FILE(file);
    RETURN_IF_ERROR(env_fs_open(fs, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file, text));
    const struct env_iov iov = {content->data, content->size};
    return env_fs_write(fs, file, &iov, 1, 0, text);
}

static bool has_intact_copy(const struct bytes *content, size_t at)
{
    if (content->size < at + COPY_BYTES) {
        return false;
    }
    struct wire_in crc = wire_in_of(content->data + at + COPY_BYTES - CRC_BYTES, CRC_BYTES);
    return wire_get_u32(&crc) == crc32c(content->data + at, COPY_BYTES - CRC_BYTES);
}

struct append_times append_times_read(struct env_fs *fs, const char *log_path,
                                      const struct epochs *epochs, int64_t start_offset,
                                      int64_t end_offset, bool *is_synced)
{
    struct append_times times = {0};
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(log_path, APPEND_TIMES_FILE);
    bool is_read = env_fs_read_file(fs, path, FILE_BYTES, &content, NULL) == ERR_NONE;
    *is_synced = is_read && content.size == FILE_BYTES &&
                 memcmp(content.data, content.data + SECOND_COPY_AT, COPY_BYTES) == 0;
    size_t at = has_intact_copy(&content, 0) ? 0 : SECOND_COPY_AT;
    if (!is_read || !has_intact_copy(&content, at)) {
        return times;
    }
    struct wire_in in = wire_in_of(content.data + at, COPY_BYTES);
    if (wire_get_i16(&in) != VERSION) {
        return times;
    }
    for (size_t i = 0; i <= APPEND_TIMES_MAX; i++) {
        int64_t offset = wire_get_i64(&in);
        int32_t epoch = wire_get_i32(&in);
        int64_t time_ms = wire_get_i64(&in);
        bool applies = time_ms >= 0 && offset <= end_offset &&
                       (offset <= start_offset || epoch == epochs_at(epochs, offset - 1));
        if (applies && i == 0) {
            (void)append_times_expire_below(&times, offset);
        } else if (applies) {
            (void)append_times_add(&times, (struct append_time){offset, time_ms});
        }
    }
    return times;
}
