/* Known limit: an .index that has lost whole entries is still valid, so it is not rebuilt. Reads
 * there scan further. */
#include "broker/log/format/index_file.h"

#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/segment_file.h"

enum {
    OFFSET_ENTRY_BYTES = 8,
    TIME_ENTRY_BYTES = 12,
    BLOCK_ENTRIES = 128,
    GUESSED_BLOCKS_MAX = 5,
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

/* An open index file, and the block of it that was read last. */
struct index_reader {
    struct env_fs *fs;
    struct env_file *file;
    size_t entry_bytes;
    int64_t entry_count;
    int64_t block_number;
    size_t block_size; /* 0 if the read has failed */
    /* The block also has the first entry of the next one, so that all neighbours can be compared.
     */
    uint8_t block[(BLOCK_ENTRIES + 1) * TIME_ENTRY_BYTES];
};

/* A file that cannot be opened has no entries. The caller releases reader->file. */
static void open_reader(struct index_reader *reader, struct index_search *search,
                        const char *suffix, size_t entry_bytes)
{
    *reader =
        (struct index_reader){.fs = search->fs, .entry_bytes = entry_bytes, .block_number = -1};
    int64_t size = 0;
    enum err e = segment_open_file(search->fs, search->log_path, search->base_offset, suffix,
                                   ENV_OPEN_READ, &reader->file, NULL);
    if (e == ERR_NONE) {
        e = env_fs_size(search->fs, reader->file, &size, NULL);
    }
    if ((e == ERR_NOT_FOUND && search->file_size > 0) || size % (int64_t)entry_bytes != 0) {
        search->found_mismatch = true;
    }
    reader->entry_count = e == ERR_NONE ? size / (int64_t)entry_bytes : 0;
}

/* Reads the entry's block. The result is empty if the entry is unreadable. */
static struct wire_in read_entry(struct index_reader *reader, int64_t number)
{
    if (number / BLOCK_ENTRIES != reader->block_number) {
        reader->block_number = number / BLOCK_ENTRIES;
        int64_t first = reader->block_number * BLOCK_ENTRIES;
        size_t count = (size_t)MIN(BLOCK_ENTRIES + 1, reader->entry_count - first);
        size_t got = 0;
        enum err e =
            env_fs_read(reader->fs, reader->file, reader->block, count * reader->entry_bytes,
                        first * (int64_t)reader->entry_bytes, &got, NULL);
        reader->block_size = e == ERR_NONE && got == count * reader->entry_bytes ? got : 0;
    }
    return wire_in_of(reader->block + (size_t)(number % BLOCK_ENTRIES) * reader->entry_bytes,
                      reader->block_size > 0 ? reader->entry_bytes : 0);
}

static bool read_offset_entry(struct index_reader *reader, int64_t number,
                              struct index_offset *entry)
{
    struct wire_in in = read_entry(reader, number);
    entry->relative_offset = wire_get_i32(&in);
    entry->position = wire_get_i32(&in);
    return in.error == ERR_NONE;
}

static bool read_time_entry(struct index_reader *reader, int64_t number, struct index_time *entry)
{
    struct wire_in in = read_entry(reader, number);
    entry->timestamp = wire_get_i64(&in);
    entry->relative_offset = wire_get_i32(&in);
    return in.error == ERR_NONE;
}

/* These return an entry's key, or INT64_MAX if it is unreadable or Kafka's zero padding. */
typedef int64_t key_fn(struct index_reader *reader, int64_t number);

static int64_t read_offset_key(struct index_reader *reader, int64_t number)
{
    struct index_offset entry;
    return read_offset_entry(reader, number, &entry) && (number == 0 || entry.relative_offset != 0)
               ? entry.relative_offset
               : INT64_MAX;
}

static int64_t read_time_key(struct index_reader *reader, int64_t number)
{
    struct index_time entry;
    return read_time_entry(reader, number, &entry) && (number == 0 || entry.timestamp != 0)
               ? entry.timestamp
               : INT64_MAX;
}

/* Returns the number of entries whose key is below `limit`. Keys usually grow evenly, so each block
 * predicts the next one to read. That takes about three reads, where bisecting takes nine. */
static int64_t count_keys_below(struct index_reader *reader, key_fn *read_key, int64_t limit)
{
    int64_t low = 0; /* The result is in [low, high]. */
    int64_t high = reader->entry_count;
    int64_t guess = high / 2;
    for (int i = 0; i < GUESSED_BLOCKS_MAX && high - low > BLOCK_ENTRIES; i++) {
        int64_t first = MAX(low, guess - guess % BLOCK_ENTRIES);
        int64_t last = MIN(high, guess - guess % BLOCK_ENTRIES + BLOCK_ENTRIES) - 1;
        int64_t first_key = read_key(reader, first);
        int64_t last_key = read_key(reader, last);
        if (first_key >= limit) {
            high = first;
        } else if (last_key < limit) {
            low = last + 1;
        } else {
            low = first + 1;
            high = last;
        }
        double span = (double)last_key - (double)first_key;
        double next = span > 0 ? (double)first + ((double)limit - (double)first_key) / span *
                                                     (double)(last - first)
                               : -1;
        guess = next >= (double)low && next < (double)high ? (int64_t)next : low + (high - low) / 2;
    }
    return low + BISECT(i, high - low, read_key(reader, low + i) < limit);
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
    struct index_reader reader;
    open_reader(&reader, search, ".index", OFFSET_ENTRY_BYTES);
    int64_t limit = MIN(offset - search->base_offset, INT32_MAX) + 1;
    int64_t count = count_keys_below(&reader, read_offset_key, limit);
    int64_t position = 0;
    struct index_offset entry;
    for (int64_t i = count - 1; i >= 0 && i >= count - ENTRY_ATTEMPTS; i--) {
        if (!read_offset_entry(&reader, i, &entry) || (i == 0 && entry.position == 0)) {
            break;
        }
        if (search->base_offset + entry.relative_offset <= offset &&
            entry_matches_segment(search, &entry)) {
            position = entry.position;
            break;
        }
        search->found_mismatch = true;
    }
    env_file_unref(reader.file);
    return position;
}

/* Returns true if the batch that contains the entry's offset has the entry's timestamp. That batch
 * is at `position` or after it. */
static bool time_entry_matches_segment(const struct index_search *search,
                                       const struct index_time *entry, int64_t position)
{
    struct batch_scanner scan;
    struct scanned_batch found;
    int64_t offset = search->base_offset + entry->relative_offset;
    batch_scanner_init(&scan, search->fs, search->file, position, search->file_size);
    scan.exact_timestamps = true;
    enum err e = ERR_NONE;
    do {
        e = batch_scanner_next(&scan, false, &found, NULL);
    } while (e == ERR_NONE && batch_last_offset(&found.batch) < offset);
    batch_scanner_free(&scan);
    return e == ERR_NONE && found.batch.max_timestamp == entry->timestamp;
}

static bool time_block_is_ordered(const struct index_search *search, struct index_reader *reader)
{
    struct bytes none = {0};
    struct bytes times = {.data = reader->block, .size = reader->block_size};
    struct segment_index index = {0};
    enum err e = index_decode(&index, &none, &times, search->base_offset, search->file_size, NULL);
    index_free(&index);
    return e == ERR_NONE;
}

/* A damaged offset can name a later batch that happens to have the same timestamp. That is
 * harmless: if the search then passed a larger timestamp, it would also pass the next time index
 * entry, and the entries of the block would be out of order. */
int64_t index_file_time_floor(struct index_search *search, int64_t timestamp_ms)
{
    struct index_reader reader;
    struct index_time entry;
    open_reader(&reader, search, ".timeindex", TIME_ENTRY_BYTES);
    int64_t count = count_keys_below(&reader, read_time_key, timestamp_ms);
    bool has_entry = count > 0 && read_time_entry(&reader, count - 1, &entry);
    env_file_unref(reader.file);
    if (!time_block_is_ordered(search, &reader)) {
        search->found_mismatch = true;
        return 0;
    }
    if (!has_entry) {
        return 0;
    }
    int64_t position = index_file_floor(search, search->base_offset + entry.relative_offset);
    if (!time_entry_matches_segment(search, &entry, position)) {
        search->found_mismatch = true;
        return 0;
    }
    return position;
}
