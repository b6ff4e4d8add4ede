/* Reads and writes a segment's gap index (FORMAT.md).
 *
 * Each entry has a checksum, and is true without the others. A reader therefore needs no lock
 * against a writer, and a crash during a write costs only the entries that it touches.
 *
 * Known limit: a compacted segment has a gap index, which lists the offsets that it should have.
 * While that index is missing, as after another broker has loaded the log, a damaged base offset
 * can move a batch within a gap unnoticed. After a crash, a cut between two of the segment's
 * batches, or the loss of all files of the next segment, then goes unnoticed too. */
#include "broker/log/format/gap_index.h"

#include "broker/log/format/segment_file.h"
#include "common/base/crc32c.h"

enum { ENTRY_BYTES = 16, CRC_AT = 12, WINDOW_ENTRIES = 1024, WRITE_BYTES = 64 << 10 };

/* Offsets are relative to the segment, and the largest value stands for all higher ones. */
static void encode(const struct gap_entry *entry, int64_t base_offset, uint8_t *out)
{
    const int64_t offsets[] = {entry->start, entry->gap_start, entry->end};
    for (size_t i = 0; i < 3; i++) {
        int64_t relative = offsets[i] - base_offset;
        wire_store_be(out + 4 * i, relative < UINT32_MAX ? (uint64_t)relative : UINT32_MAX, 4);
    }
    wire_store_be(out + CRC_AT, crc32c(out, CRC_AT), 4);
}

static int64_t decode_offset(const uint8_t *in, int64_t base_offset)
{
    int64_t relative = (int64_t)wire_load_be(in, 4);
    return relative == UINT32_MAX || relative > INT64_MAX - base_offset ? INT64_MAX
                                                                        : base_offset + relative;
}

/* Reads up to `count` entries from number `first` on. Returns the number of leading intact ones. */
static size_t read_entries(struct env_fs *fs, struct env_file *file, int64_t base_offset,
                           int64_t first, struct gap_entry *out, size_t count)
{
    uint8_t block[WINDOW_ENTRIES * ENTRY_BYTES];
    size_t got = 0;
    if (env_fs_read(fs, file, block, count * ENTRY_BYTES, first * ENTRY_BYTES, &got, NULL) !=
        ERR_NONE) {
        return 0;
    }
    for (size_t i = 0; i < got / ENTRY_BYTES; i++) {
        const uint8_t *in = block + i * ENTRY_BYTES;
        out[i] =
            (struct gap_entry){decode_offset(in, base_offset), decode_offset(in + 4, base_offset),
                               decode_offset(in + 8, base_offset)};
        if (wire_load_be(in + CRC_AT, 4) != crc32c(in, CRC_AT) || out[i].start > out[i].gap_start ||
            out[i].gap_start > out[i].end || (i > 0 && out[i].start < out[i - 1].end)) {
            return i;
        }
    }
    return got / ENTRY_BYTES;
}

/* Returns the number of the first entry that ends above `offset`, or of an earlier, damaged one. */
static int64_t search(struct env_fs *fs, struct env_file *file, int64_t base_offset, int64_t offset)
{
    int64_t size = 0;
    int64_t count = env_fs_size(fs, file, &size, NULL) == ERR_NONE ? size / ENTRY_BYTES : 0;
    struct gap_entry entry;
    return BISECT(middle, count,
                  read_entries(fs, file, base_offset, middle, &entry, 1) == 1 &&
                      entry.end <= offset);
}

static void read_window(struct gap_reader *r, int64_t offset)
{
    struct env_file *file = NULL;
    r->is_missing = r->log_path == NULL ||
                    segment_open_file(r->fs, r->log_path, r->base_offset, GAP_INDEX_SUFFIX,
                                      ENV_OPEN_READ, &file, NULL) != ERR_NONE;
    r->count = 0;
    r->cursor = 0;
    if (!r->is_missing) {
        r->entries =
            r->entries != NULL ? r->entries : mem_array(WINDOW_ENTRIES, sizeof *r->entries);
        r->count =
            read_entries(r->fs, file, r->base_offset, search(r->fs, file, r->base_offset, offset),
                         r->entries, WINDOW_ENTRIES);
    }
    env_file_unref(file);
    r->from = r->is_missing ? 0 : offset;
    r->to = r->count > 0 ? r->entries[r->count - 1].end : INT64_MAX;
}

/* Returns the first entry that ends above `offset`, or NULL. It is valid until the next call. */
static const struct gap_entry *find_entry(struct gap_reader *r, int64_t offset)
{
    if (offset < r->from || offset >= r->to) {
        read_window(r, offset);
    }
    while (r->cursor > 0 && r->entries[r->cursor - 1].end > offset) {
        r->cursor--;
    }
    while (r->cursor < r->count && r->entries[r->cursor].end <= offset) {
        r->cursor++;
    }
    return r->cursor < r->count ? &r->entries[r->cursor] : NULL;
}

int64_t gap_reader_skip(struct gap_reader *reader, int64_t offset)
{
    while (offset < INT64_MAX) {
        const struct gap_entry *entry = find_entry(reader, offset);
        if (entry == NULL || entry->start > offset) {
            return -1;
        }
        if (offset < entry->gap_start) {
            break;
        }
        offset = entry->end;
    }
    return offset;
}

void gap_reader_free(struct gap_reader *reader)
{
    MEM_FREE_AND_NULL(reader->entries);
}

int64_t gap_index_skip(struct env_fs *fs, const char *log_path, int64_t base_offset, int64_t offset)
{
    struct gap_reader reader = {.fs = fs, .log_path = log_path, .base_offset = base_offset};
    offset = gap_reader_skip(&reader, offset);
    gap_reader_free(&reader);
    return offset;
}

void gap_writer_create(struct gap_writer *w, struct env_fs *fs, const char *log_path,
                       int64_t base_offset, const char *suffix)
{
    *w = (struct gap_writer){.base_offset = base_offset, .start = base_offset, .next = base_offset};
    w->error =
        segment_open_file(fs, log_path, base_offset, suffix,
                          ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &w->file, &w->text);
}

static void resume(struct gap_writer *w, struct env_fs *fs, const char *log_path,
                   int64_t base_offset, int64_t offset, int flags)
{
    struct gap_entry entry;
    *w = (struct gap_writer){.base_offset = base_offset, .start = offset, .next = offset};
    w->error =
        segment_open_file(fs, log_path, base_offset, GAP_INDEX_SUFFIX, flags, &w->file, &w->text);
    if (w->error != ERR_NONE) {
        return;
    }
    int64_t number = search(fs, w->file, base_offset, offset);
    w->position = number * ENTRY_BYTES;
    if (read_entries(fs, w->file, base_offset, number, &entry, 1) == 1 && entry.start <= offset &&
        entry.end > offset) {
        w->start = entry.start;
        w->next = entry.gap_start < offset ? entry.gap_start : offset;
        gap_writer_add(w, fs, offset, offset);
    }
}

void gap_writer_resume(struct gap_writer *writer, struct env_fs *fs, const char *log_path,
                       int64_t base_offset, int64_t offset)
{
    resume(writer, fs, log_path, base_offset, offset, ENV_OPEN_WRITE | ENV_OPEN_CREATE);
}

static void flush(struct gap_writer *w, struct env_fs *fs)
{
    const struct env_iov iov = {w->pending.data, w->pending.size};
    if (w->error == ERR_NONE && iov.size > 0) {
        w->error = env_fs_write(fs, w->file, &iov, 1, w->position, &w->text);
    }
    w->position += (int64_t)iov.size;
    w->pending.size = 0;
}

static void end_entry(struct gap_writer *w, struct env_fs *fs, int64_t end)
{
    if (end > w->start) {
        encode(&(struct gap_entry){w->start, w->next, end}, w->base_offset,
               bytes_extend(&w->pending, ENTRY_BYTES));
    }
    if (w->pending.size >= WRITE_BYTES) {
        flush(w, fs);
    }
    w->start = end;
}

void gap_writer_add(struct gap_writer *w, struct env_fs *fs, int64_t first_offset,
                    int64_t next_offset)
{
    ASSERT(first_offset >= w->next && next_offset >= first_offset);
    if (first_offset > w->next) {
        end_entry(w, fs, first_offset);
    }
    w->next = next_offset;
}

void gap_writer_omit(struct gap_writer *w, struct env_fs *fs, int64_t next_offset)
{
    if (next_offset > w->next) {
        end_entry(w, fs, w->next);
        w->start = next_offset;
        w->next = next_offset;
    }
}

enum err gap_writer_finish(struct gap_writer *w, struct env_fs *fs, bool sync,
                           struct err_text *text)
{
    w->next = INT64_MAX;
    end_entry(w, fs, INT64_MAX);
    flush(w, fs);
    enum err e = w->error;
    if (e == ERR_NONE) {
        e = env_fs_truncate(fs, w->file, w->position, &w->text);
    }
    if (e == ERR_NONE && sync) {
        e = segment_sync(fs, w->file, &w->text);
    }
    if (e != ERR_NONE) {
        err_set(text, "%s", w->text.text);
    }
    gap_writer_free(w);
    return e;
}

void gap_writer_free(struct gap_writer *writer)
{
    env_file_unref(writer->file);
    bytes_free(&writer->pending);
    *writer = (struct gap_writer){0};
}

enum err gap_index_sync(struct env_fs *fs, const char *log_path, int64_t base_offset,
                        struct err_text *text)
{
    struct env_file *file = NULL;
    enum err e =
        segment_open_file(fs, log_path, base_offset, GAP_INDEX_SUFFIX, ENV_OPEN_WRITE, &file, text);
    if (e == ERR_NONE) {
        e = env_fs_sync_data(fs, file, text);
    }
    env_file_unref(file);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

enum err gap_index_install(struct env_fs *fs, const char *log_path, int64_t base_offset,
                           const char *suffix, struct err_text *text)
{
    AUTO_FREE char *from = segment_path(log_path, base_offset, suffix);
    AUTO_FREE char *to = segment_path(log_path, base_offset, GAP_INDEX_SUFFIX);
    RETURN_IF_ERROR(env_fs_rename(fs, from, to, text));
    return env_fs_sync_dir(fs, log_path, text);
}

static enum err remove_index(struct env_fs *fs, const char *log_path, int64_t base_offset,
                             struct err_text *text)
{
    RETURN_IF_ERROR(segment_remove_file(fs, log_path, base_offset, GAP_INDEX_SUFFIX, text));
    return env_fs_sync_dir(fs, log_path, text);
}

enum err gap_index_truncate(struct env_fs *fs, const char *log_path, int64_t base_offset,
                            int64_t end_offset, struct err_text *text)
{
    struct gap_writer writer;
    resume(&writer, fs, log_path, base_offset, end_offset, ENV_OPEN_WRITE);
    enum err e = gap_writer_finish(&writer, fs, true, text);
    e = e == ERR_NO_SPACE ? remove_index(fs, log_path, base_offset, text) : e;
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

/* Copies what the reader knows about the offsets from the writer's position up to `to`. */
static void copy_entries(struct gap_reader *reader, struct gap_writer *w, int64_t to)
{
    const struct gap_entry *entry;
    while (w->next < to && (entry = find_entry(reader, w->next)) != NULL && entry->start < to) {
        int64_t end = entry->end < to ? entry->end : to;
        gap_writer_omit(w, reader->fs, entry->start);
        if (entry->gap_start > w->next) {
            w->next = entry->gap_start < end ? entry->gap_start : end;
        }
        gap_writer_add(w, reader->fs, end, end);
    }
    gap_writer_omit(w, reader->fs, to);
}

static bool next_batch(const struct bytes *batches, size_t at, struct batch *batch)
{
    return at < batches->size &&
           batch_parse(batches->data + at, batches->size - at, batch, NULL) == ERR_NONE;
}

static bool describes(struct gap_reader *reader, int64_t offset, int64_t next_offset,
                      const struct bytes *batches)
{
    struct batch batch;
    for (size_t at = 0; next_batch(batches, at, &batch); at += batch.size) {
        if (gap_reader_skip(reader, offset) != batch.base_offset) {
            return false;
        }
        offset = batch_next_offset(&batch);
    }
    return offset == next_offset || gap_reader_skip(reader, offset) >= next_offset;
}

enum err gap_index_patch(struct env_fs *fs, const char *log_path, int64_t base_offset,
                         int64_t first_offset, int64_t next_offset, const struct bytes *batches,
                         bool has_appends, bool creates, struct err_text *text)
{
    struct gap_reader reader = {.fs = fs, .log_path = log_path, .base_offset = base_offset};
    struct gap_writer writer;
    struct batch batch;
    bool is_current = describes(&reader, first_offset, next_offset, batches);
    if (is_current || has_appends || (reader.is_missing && !creates)) {
        gap_reader_free(&reader);
        return is_current ? ERR_NONE : remove_index(fs, log_path, base_offset, text);
    }
    gap_writer_create(&writer, fs, log_path, base_offset, GAP_INDEX_STAGED_SUFFIX);
    copy_entries(&reader, &writer, first_offset);
    for (size_t at = 0; next_batch(batches, at, &batch); at += batch.size) {
        gap_writer_add(&writer, fs, batch.base_offset, batch_next_offset(&batch));
    }
    gap_writer_add(&writer, fs, next_offset, next_offset);
    copy_entries(&reader, &writer, INT64_MAX);
    gap_reader_free(&reader);
    RETURN_IF_ERROR(gap_writer_finish(&writer, fs, true, text));
    return gap_index_install(fs, log_path, base_offset, GAP_INDEX_STAGED_SUFFIX, text);
}
