/* Puts a patch into a segment file. Worker threads only.
 *
 * Happy path: the patch overwrites the damaged bytes. A crash during the write leaves each batch
 * either intact or damaged, as it was.
 *
 * If the patch has another size, the file is copied to
 * N.log.cleaned with the patch in it, and renamed. The next open removes an unfinished copy. */
#include "broker/log/repair/patch.h"

enum { COPY_BYTES = 1 << 20, PAGE_BYTES = 4096 };

static enum err write_bytes(struct env_fs *fs, struct env_file *file, const void *data, size_t size,
                            int64_t at, struct err_text *text)
{
    struct env_iov iov = {.data = data, .size = size};
    return size > 0 ? env_fs_write(fs, file, &iov, 1, at, text) : ERR_NONE;
}

/* The segment file that is being copied. */
struct source {
    struct env_fs *fs;
    struct env_file *file; /* NULL if the file is missing */
    const struct segment_reader *reader;
};

/* Reads `size` bytes, with zeros in place of those that are missing, or unreadable and listed as
 * damaged. Returns false if other bytes are unreadable. */
static bool read_or_zero(const struct source *from, uint8_t *out, size_t size, int64_t at)
{
    size_t got = 0;
    memset(out, 0, size);
    if (from->file == NULL ||
        env_fs_read(from->fs, from->file, out, size, at, &got, NULL) == ERR_NONE) {
        return true;
    }
    for (size_t done = 0, count = 0; done < size; done += count) {
        int64_t position = at + (int64_t)done;
        count = PAGE_BYTES - (size_t)(position % PAGE_BYTES);
        count = count < size - done ? count : size - done;
        if (env_fs_read(from->fs, from->file, out + done, count, position, &got, NULL) ==
            ERR_NONE) {
            continue;
        }
        const struct log_damage *listed = segment_reader_listed_from(from->reader, position);
        if (listed == NULL || listed->position >= position + (int64_t)count) {
            return false;
        }
        memset(out + done, 0, count);
    }
    return true;
}

static enum err copy_bytes(const struct source *from, int64_t from_at, struct env_file *to,
                           int64_t to_at, int64_t size, struct err_text *text)
{
    enum err e = ERR_NONE;
    AUTO_FREE uint8_t *block = mem_alloc(COPY_BYTES);
    for (int64_t done = 0; e == ERR_NONE && done < size; done += COPY_BYTES) {
        size_t count = size - done < COPY_BYTES ? (size_t)(size - done) : COPY_BYTES;
        if (read_or_zero(from, block, count, from_at + done)) {
            e = write_bytes(from->fs, to, block, count, to_at + done, text);
        } else {
            err_set(text, "another part of the segment is unreadable, and is being checked");
            e = ERR_TRUNCATED;
        }
    }
    return e;
}

static enum err open_source(struct source *source, const char *log_path, struct err_text *text)
{
    enum err e = segment_open_file(source->fs, log_path, source->reader->context.base_offset,
                                   ".log", ENV_OPEN_READ, &source->file, text);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static enum err copy_damaged_bytes(const struct damage_entry *entry, struct env_fs *fs,
                                   const char *log_path, struct source *from, struct err_text *text)
{
    LOCAL_FILE(to);
    const struct log_damage *range = &entry->range;
    RETURN_IF_ERROR(open_source(from, log_path, text));
    RETURN_IF_ERROR(segment_open_file(fs, log_path, range->first_offset, SKIPPED_SUFFIX,
                                      ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &to,
                                      text));
    RETURN_IF_ERROR(copy_bytes(from, range->position, to, 0, range->size, text));
    return segment_sync(fs, to, text);
}

enum err patch_save_damaged_bytes(const struct damage_entry *entry,
                                  const struct segment_reader *reader, struct env_fs *fs,
                                  const char *log_path, struct err_text *text)
{
    struct source from = {.fs = fs, .reader = reader};
    enum err e = copy_damaged_bytes(entry, fs, log_path, &from, text);
    env_file_unref(from.file);
    RETURN_IF_ERROR(e);
    return env_fs_sync_dir(fs, log_path, text);
}

/* The open file may be growing, so its size is read first. */
bool patch_file_is_unlinked(const struct segment_reader *reader, struct env_file *open_file,
                            struct env_fs *fs)
{
    struct source named = {.fs = fs, .reader = reader};
    int64_t open_size = 0;
    int64_t named_size = -1;
    enum err e = env_fs_size(fs, open_file, &open_size, NULL);
    if (e == ERR_NONE) {
        e = open_source(&named, reader->log_path, NULL);
    }
    e = named.file != NULL ? env_fs_size(fs, named.file, &named_size, NULL) : e;
    env_file_unref(named.file);
    return e == ERR_NONE && named_size < open_size;
}

static enum err copy_open_file(const struct segment_reader *reader, struct env_file *open_file,
                               struct env_fs *fs, struct err_text *text)
{
    LOCAL_FILE(to);
    RETURN_IF_ERROR(segment_open_file(fs, reader->log_path, reader->context.base_offset, ".log",
                                      ENV_OPEN_WRITE | ENV_OPEN_CREATE, &to, text));
    RETURN_IF_ERROR(
        copy_bytes(&(struct source){fs, open_file, reader}, 0, to, 0, reader->size, text));
    return segment_sync(fs, to, text);
}

enum err patch_restore_file(const struct segment_reader *reader, struct env_file *open_file,
                            struct env_fs *fs, struct err_text *text)
{
    RETURN_IF_ERROR(copy_open_file(reader, open_file, fs, text));
    return env_fs_sync_dir(fs, reader->log_path, text);
}

/* The kernel has to read a page before it can change a part of it. An unreadable page at either end
 * of the patch is therefore overwritten as a whole first. Such a page lies within the range. */
static enum err clear_if_unreadable(struct env_fs *fs, struct env_file *file, int64_t position,
                                    const struct log_damage *range, struct err_text *text)
{
    static const uint8_t zeros[PAGE_BYTES];
    uint8_t byte = 0;
    size_t got = 0;
    int64_t from = position - position % PAGE_BYTES;
    int64_t to = from + PAGE_BYTES;
    from = from > range->position ? from : range->position;
    to = to < range->position + range->size ? to : range->position + range->size;
    return from >= to || env_fs_read(fs, file, &byte, 1, position, &got, NULL) != ERR_IO
               ? ERR_NONE
               : write_bytes(fs, file, zeros, (size_t)(to - from), from, text);
}

static enum err write_in_place(const struct patch *patch, const struct log_damage *range,
                               const struct placement *placement, int64_t file_size,
                               struct env_fs *fs, const char *log_path, struct err_text *text)
{
    LOCAL_FILE(file);
    int64_t size = 0;
    int64_t end = file_size + placement->shift_bytes;
    RETURN_IF_ERROR(segment_open_file(fs, log_path, range->segment_base_offset, ".log",
                                      ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file, text));
    RETURN_IF_ERROR(env_fs_size(fs, file, &size, text));
    if (size < end) {
        /* A file that ended after some of the batches would look complete after a crash. */
        RETURN_IF_ERROR(write_bytes(fs, file, "", 1, end - 1, text));
        RETURN_IF_ERROR(segment_sync(fs, file, text));
        RETURN_IF_ERROR(env_fs_sync_dir(fs, log_path, text));
    }
    int64_t patch_end = placement->position + (int64_t)patch->batches.size;
    RETURN_IF_ERROR(clear_if_unreadable(fs, file, placement->position, range, text));
    RETURN_IF_ERROR(clear_if_unreadable(fs, file, patch_end - 1, range, text));
    RETURN_IF_ERROR(
        write_bytes(fs, file, patch->batches.data, patch->batches.size, placement->position, text));
    return segment_sync(fs, file, text);
}

/* What remains of the damaged range becomes zeros. */
static enum err write_copy(const struct patch *patch, const struct log_damage *range,
                           const struct placement *placement, const struct source *from,
                           struct env_file *to, struct err_text *text)
{
    const struct source zeros = {.fs = from->fs};
    int64_t old_end = range->position + range->size;
    int64_t new_end = old_end + placement->shift_bytes;
    int64_t patch_end = placement->position + (int64_t)patch->batches.size;
    RETURN_IF_ERROR(copy_bytes(from, 0, to, 0, range->position, text));
    RETURN_IF_ERROR(
        copy_bytes(&zeros, 0, to, range->position, placement->position - range->position, text));
    RETURN_IF_ERROR(write_bytes(from->fs, to, patch->batches.data, patch->batches.size,
                                placement->position, text));
    RETURN_IF_ERROR(copy_bytes(&zeros, 0, to, patch_end, new_end - patch_end, text));
    RETURN_IF_ERROR(copy_bytes(from, old_end, to, new_end, from->reader->size - old_end, text));
    return segment_sync(from->fs, to, text);
}

static enum err install_copy(struct env_fs *fs, const char *log_path,
                             const struct log_damage *range, const char *copy_path,
                             struct err_text *text)
{
    AUTO_FREE char *path = segment_path(log_path, range->segment_base_offset, ".log");
    RETURN_IF_ERROR(segment_remove_indexes(fs, log_path, range->segment_base_offset, text));
    RETURN_IF_ERROR(env_fs_sync_dir(fs, log_path, text));
    return env_fs_rename(fs, copy_path, path, text);
}

enum err patch_write(const struct patch *patch, const struct damage_entry *entry,
                     const struct placement *placement, const struct segment_reader *reader,
                     struct env_fs *fs, const char *log_path, struct err_text *text)
{
    const struct log_damage *range = &entry->range;
    if (placement->in_place) {
        return write_in_place(patch, range, placement, reader->size, fs, log_path, text);
    }
    struct source from = {.fs = fs, .reader = reader};
    struct env_file *to = NULL;
    AUTO_FREE char *copy_path = segment_path(log_path, range->segment_base_offset, ".log.cleaned");
    enum err e = open_source(&from, log_path, text);
    if (e == ERR_NONE) {
        e = env_fs_open(fs, copy_path, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &to,
                        text);
    }
    if (e == ERR_NONE) {
        e = write_copy(patch, range, placement, &from, to, text);
    }
    env_file_unref(from.file);
    env_file_unref(to);
    if (e == ERR_NONE) {
        e = install_copy(fs, log_path, range, copy_path, text);
    }
    if (e != ERR_NONE) {
        (void)file_remove(fs, copy_path, NULL);
    } else if (env_fs_sync_dir(fs, log_path, text) != ERR_NONE) {
        e = ERR_IO; /* The file has changed, so the error must not look retriable. */
    }
    return e;
}
