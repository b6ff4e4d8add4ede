/* Known limit: an .index that has lost whole entries is still valid, so it is not rebuilt. Reads
 * there scan further. */
#include "broker/log/format/index_file.h"

#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/segment_file.h"

enum {
    OFFSET_ENTRY_BYTES = 8,
    INDEX_LIMIT_BYTES = 256 << 20,
    /* After this many invalid entries, a search starts at the beginning of the segment. */
    ENTRY_ATTEMPTS = 4
};

enum err index_file_read(struct env_fs *fs, const char *log_path, int64_t base_offset,
                         const char *suffix, struct bytes *out, struct err_text *text)
{
    AUTO_FREE char *path = segment_path(log_path, base_offset, suffix);
    enum err e = env_fs_read_file(fs, path, INDEX_LIMIT_BYTES, out, text);
    return e == ERR_TOO_LARGE ? ERR_CORRUPT : e;
}

static bool read_entry(struct env_fs *fs, struct env_file *index, int64_t number,
                       struct index_offset *entry)
{
    uint8_t bytes[OFFSET_ENTRY_BYTES];
    size_t got = 0;
    if (env_fs_read(fs, index, bytes, sizeof bytes, number * OFFSET_ENTRY_BYTES, &got, NULL) !=
            ERR_NONE ||
        got != sizeof bytes) {
        return false;
    }
    struct wire_in in = wire_in_of(bytes, sizeof bytes);
    entry->relative_offset = wire_get_i32(&in);
    entry->position = wire_get_i32(&in);
    return true;
}

/* Returns the number of entries up to `relative_offset`. Kafka's zero padding is not counted. */
static int64_t count_entries_up_to(struct env_fs *fs, struct env_file *index, int64_t count,
                                   int64_t relative_offset)
{
    int64_t low = 0;
    struct index_offset entry;
    for (int64_t high = count; low < high;) {
        int64_t middle = low + (high - low) / 2;
        if (!read_entry(fs, index, middle, &entry)) {
            break;
        }
        if (entry.relative_offset <= relative_offset &&
            (middle == 0 || entry.relative_offset != 0)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Returns true if a batch begins at the entry's position and ends at or below its offset. It ends
 * below if an older version of Kafka wrote one entry for several batches. */
static bool entry_matches_segment(const struct index_search *search,
                                  const struct index_offset *entry)
{
    uint8_t header[BATCH_HEADER_BYTES];
    struct batch batch;
    size_t got = 0;
    return entry->position > 0 && entry->position < search->file_size &&
           env_fs_read(search->fs, search->file, header, sizeof header, entry->position, &got,
                       NULL) == ERR_NONE &&
           batch_parse_header(header, got, &batch, NULL) == ERR_NONE &&
           batch.base_offset > search->base_offset &&
           batch_last_offset(&batch) <= search->base_offset + entry->relative_offset;
}

int64_t index_file_floor(struct index_search *search, int64_t offset)
{
    struct env_file *index = NULL;
    int64_t size = 0;
    enum err e = segment_open_file(search->fs, search->log_path, search->base_offset, ".index",
                                   ENV_OPEN_READ, &index, NULL);
    if (e == ERR_NONE) {
        e = env_fs_size(search->fs, index, &size, NULL);
    }
    if ((e == ERR_NOT_FOUND && search->file_size > 0) || size % OFFSET_ENTRY_BYTES != 0) {
        search->found_mismatch = true;
    }
    int64_t count = e != ERR_NONE
                        ? 0
                        : count_entries_up_to(search->fs, index, size / OFFSET_ENTRY_BYTES,
                                              offset - search->base_offset);
    int64_t position = 0;
    struct index_offset entry;
    for (int64_t i = count - 1; i >= 0 && i >= count - ENTRY_ATTEMPTS; i--) {
        if (!read_entry(search->fs, index, i, &entry) || (i == 0 && entry.position == 0)) {
            break;
        }
        if (search->base_offset + entry.relative_offset <= offset &&
            entry_matches_segment(search, &entry)) {
            position = entry.position;
            break;
        }
        search->found_mismatch = true;
    }
    env_file_unref(index);
    return position;
}

/* Returns true if the batch that contains the entry's offset has the entry's timestamp. */
static bool time_entry_matches_segment(struct index_search *search, const struct index_time *entry)
{
    struct batch_scanner scan;
    struct scanned_batch found;
    int64_t offset = search->base_offset + entry->relative_offset;
    batch_scanner_init(&scan, search->fs, search->file, index_file_floor(search, offset),
                       search->file_size);
    scan.exact_timestamps = true;
    enum err e = ERR_NONE;
    do {
        e = batch_scanner_next(&scan, false, &found, NULL);
    } while (e == ERR_NONE && batch_last_offset(&found.batch) < offset);
    batch_scanner_free(&scan);
    return e == ERR_NONE && found.batch.max_timestamp == entry->timestamp;
}

/* A damaged offset can name a later batch that happens to have the same timestamp. That is
 * harmless: if the search then passed a larger timestamp, it would also pass the next time index
 * entry, and the entries would be out of order. */
int64_t index_file_time_floor(struct index_search *search, int64_t timestamp_ms)
{
    struct bytes none = {0};
    LOCAL_BYTES(times);
    struct segment_index index = {0};
    enum err e = index_file_read(search->fs, search->log_path, search->base_offset, ".timeindex",
                                 &times, NULL);
    if (e == ERR_NONE) {
        e = index_decode(&index, &none, &times, search->base_offset, search->file_size, NULL);
    }
    size_t count = index_count_times_below(&index, timestamp_ms);
    int64_t position = 0;
    if (e == ERR_CORRUPT || e == ERR_NOT_FOUND ||
        (count > 0 && !time_entry_matches_segment(search, &index.times[count - 1]))) {
        search->found_mismatch = true;
    } else if (count > 0) {
        position =
            index_file_floor(search, search->base_offset + index.times[count - 1].relative_offset);
    }
    index_free(&index);
    return position;
}
