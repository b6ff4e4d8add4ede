/* Blocking operations on segment files. */
#include "broker/log/format/segment_file.h"

#include "broker/log/format/segment_checkpoint.h"

const struct segment_file_kind segment_file_kinds[] = {
    {.suffix = SEGMENT_CHECKPOINT_SUFFIX, .content = SEGMENT_CHECKPOINTS},
    {.suffix = ".index", .content = SEGMENT_INDEXES},
    {.suffix = ".timeindex", .content = SEGMENT_INDEXES},
    {.suffix = DAMAGE_FILE_SUFFIX, .content = SEGMENT_INDEXES},
    {.suffix = GAP_INDEX_SUFFIX, .content = SEGMENT_GAPS},
    {.suffix = ".txnindex", .content = SEGMENT_TXNS},
    {.suffix = ".txnsum", .content = SEGMENT_TXNS},
    {.suffix = ".snapshot", .content = SEGMENT_SNAPSHOT},
    {.suffix = ".log", .content = SEGMENT_RECORDS},
};
const size_t segment_file_kind_count = ARRAY_LENGTH(segment_file_kinds);

struct segment_summary segment_summary_empty(int64_t base_offset)
{
    return (struct segment_summary){.base_offset = base_offset,
                                    .end_offset = base_offset,
                                    .max_timestamp = -1,
                                    .max_timestamp_offset = base_offset,
                                    .first_timestamp = -1};
}

void segment_summary_append(struct segment_summary *f, const struct batch *batch,
                            int32_t index_interval_bytes)
{
    int64_t last_offset = batch_last_offset(batch);
    ASSERT(batch->base_offset >= f->base_offset && last_offset >= f->end_offset);
    if (batch->max_timestamp > f->max_timestamp) {
        f->max_timestamp = batch->max_timestamp;
        f->max_timestamp_offset = last_offset;
    }
    if (f->size == 0) {
        f->first_timestamp = batch->max_timestamp;
    }
    if (f->unindexed_bytes > index_interval_bytes) {
        index_add_offset(&f->index, f->base_offset, last_offset, (int32_t)f->size);
        index_add_time(&f->index, f->base_offset, f->max_timestamp, f->max_timestamp_offset);
        f->unindexed_bytes = 0;
    }
    f->unindexed_bytes += (int32_t)batch->size;
    f->size += (int64_t)batch->size;
    f->end_offset = last_offset + 1;
}

static void skip_checkpointed_bytes(struct segment_checkpoint *checkpoint,
                                    struct segment_checker *checker,
                                    struct segment_summary *summary)
{
    ASSERT(checkpoint->summary.base_offset == summary->base_offset);
    if (checkpoint->summary.size > checker->scan.size) {
        return; /* Another program has cut the file since the segment checkpoint was read. */
    }
    *summary = checkpoint->summary;
    summary->checkpointed_bytes = summary->size;
    checkpoint->summary.index = (struct segment_index){0};
    checker->scan.at = summary->size;
    segment_checker_set_previous(checker, &checkpoint->last_batch);
}

enum err segment_scan(struct env_fs *fs, struct env_file *file, int64_t size,
                      const struct segment_scan_options *options, struct segment_summary *summary,
                      struct err_text *text)
{
    struct segment_checker checker;
    struct scanned_batch found;
    int64_t stop_offset = options->stops ? options->stop_offset : INT64_MAX;
    index_free(&summary->index);
    *summary = segment_summary_empty(options->context.base_offset);
    segment_checker_init(&checker, fs, file, 0, size, &options->context);
    if (options->checkpoint != NULL) {
        skip_checkpointed_bytes(options->checkpoint, &checker, summary);
    }
    enum err e = ERR_NONE;
    while (e == ERR_NONE && summary->end_offset < stop_offset) {
        e = options->on_damage != NULL ? segment_checker_next(&checker, &found, text)
                                       : segment_checker_next_intact(&checker, &found, text);
        if (e == ERR_NONE && batch_last_offset(&found.batch) >= stop_offset) {
            break;
        }
        if (e == ERR_NONE) {
            segment_summary_append(summary, &found.batch, options->index_interval_bytes);
            if (options->on_batch != NULL) {
                options->on_batch(options->ctx, &found);
            }
        } else if (e == ERR_CORRUPT && options->on_damage != NULL &&
                   options->on_damage(options->ctx, &checker, text)) {
            summary->index.omits_batches = true;
            summary->size += checker.damage.size;
            summary->unindexed_bytes += (int32_t)checker.damage.size;
            summary->end_offset = checker.damage.next_offset;
            e = ERR_NONE;
        }
    }
    if (e == ERR_CORRUPT && checker.read_failed && !options->context.read_errors_are_damage) {
        /* The caller would take the damage for an incomplete write, and truncate. */
        err_wrap(text, "a read failed while the damage was examined");
        e = ERR_IO;
    }
    segment_checker_free(&checker);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

enum err segment_rebuild_gap_index(struct env_fs *fs, const struct segment_context *context,
                                   int64_t size, struct err_text *text)
{
    struct segment_checker checker;
    struct scanned_batch found;
    struct gap_writer writer;
    struct env_file *file = NULL;
    const char *path = context->log_path;
    enum err e =
        segment_open_file(fs, path, context->base_offset, ".log", ENV_OPEN_READ, &file, text);
    RETURN_IF_ERROR(e);
    segment_checker_init(&checker, fs, file, 0, size, context);
    checker.context.ignores_epochs = true;
    checker.context.read_errors_are_damage = true;
    gap_writer_create(&writer, fs, path, context->base_offset, GAP_INDEX_STAGED_SUFFIX);
    while (e == ERR_NONE || e == ERR_CORRUPT) {
        e = segment_checker_next(&checker, &found, text);
        if (e == ERR_NONE) {
            gap_writer_add(&writer, fs, found.batch.base_offset, checker.next_offset);
        } else if (e != ERR_NOT_FOUND) {
            gap_writer_omit(&writer, fs,
                            e == ERR_CORRUPT ? checker.next_offset : context->end_offset);
        }
    }
    gap_writer_add(&writer, fs, context->end_offset, context->end_offset);
    segment_checker_free(&checker);
    env_file_unref(file);
    RETURN_IF_ERROR(gap_writer_finish(&writer, fs, true, text));
    return gap_index_install(fs, path, context->base_offset, GAP_INDEX_STAGED_SUFFIX, text);
}

struct listing {
    int contents;
    struct offset_list *out;
};

/* Names arrive in ascending order. */
static void add_offset(void *ctx, const char *name, bool is_dir)
{
    const struct listing *listing = ctx;
    struct offset_list *out = listing->out;
    int64_t offset = 0;
    for (size_t i = 0; !is_dir && i < segment_file_kind_count; i++) {
        if (((int)segment_file_kinds[i].content & listing->contents) != 0 &&
            segment_name_parse(name, segment_file_kinds[i].suffix, &offset) &&
            (out->count == 0 || out->items[out->count - 1] != offset)) {
            *MEM_PUSH(out->items, out->count, out->capacity) = offset;
        }
    }
}

enum err segment_list_offsets(struct env_fs *fs, const char *dir_path, int contents,
                              struct offset_list *out, struct err_text *text)
{
    return env_fs_list(fs, dir_path, add_offset, &(struct listing){contents, out}, text);
}

enum err file_put(struct env_fs *fs, const char *path, const void *data, size_t size, bool sync,
                  struct err_text *text)
{
    struct env_file *file = NULL;
    struct env_iov iov = {.data = data, .size = size};
    enum err e =
        env_fs_open(fs, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &file, text);
    if (e == ERR_NONE && size > 0) {
        e = env_fs_write(fs, file, &iov, 1, 0, text);
    }
    /* The disk is full. Empty the partly written file, so that the metadata log can use its
     * blocks. */
    if (e == ERR_NO_SPACE && file != NULL) {
        (void)env_fs_truncate(fs, file, 0, NULL);
    }
    if (e == ERR_NONE && sync) {
        e = env_fs_sync_data(fs, file, text);
    }
    env_file_unref(file);
    return e;
}

enum err segment_sync(struct env_fs *fs, struct env_file *file, struct err_text *text)
{
    enum err e = env_fs_sync_data(fs, file, text);
    return e == ERR_NO_SPACE ? ERR_IO : e;
}

enum err sync_all(struct env_fs *fs, struct env_file *file, struct err_text *text)
{
    enum err e = env_fs_sync_all(fs, file, text);
    return e == ERR_NO_SPACE ? ERR_IO : e;
}

enum err file_remove(struct env_fs *fs, const char *path, struct err_text *text)
{
    enum err e = env_fs_unlink(fs, path, text);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

enum err segment_remove_indexes(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                                struct err_text *text)
{
    RETURN_IF_ERROR(segment_remove_file(fs, dir_path, base_offset, ".index", text));
    return segment_remove_file(fs, dir_path, base_offset, ".timeindex", text);
}

enum err segment_write_indexes(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                               const struct segment_index *index, bool sync, struct err_text *text)
{
    LOCAL_BYTES(offsets);
    LOCAL_BYTES(times);
    index_encode(index, &offsets, &times);
    AUTO_FREE char *offset_path = segment_path(dir_path, base_offset, ".index");
    AUTO_FREE char *time_path = segment_path(dir_path, base_offset, ".timeindex");
    RETURN_IF_ERROR(file_put(fs, offset_path, offsets.data, offsets.size, sync, text));
    /* The next start would take the last entry for the segment's largest timestamp. An empty time
     * index makes that start scan the segment, and find the damage again. */
    return file_put(fs, time_path, times.data, index->omits_batches ? 0 : times.size, sync, text);
}

enum err segment_remove_file(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                             const char *suffix, struct err_text *text)
{
    AUTO_FREE char *path = segment_path(dir_path, base_offset, suffix);
    return file_remove(fs, path, text);
}

enum err segment_remove_files(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                              int kept, struct err_text *text)
{
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < segment_file_kind_count; i++) {
        if (((int)segment_file_kinds[i].content & kept) == 0) {
            e = segment_remove_file(fs, dir_path, base_offset, segment_file_kinds[i].suffix, text);
        }
    }
    return e;
}

enum err segment_open_file(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                           const char *suffix, int flags, struct env_file **file,
                           struct err_text *text)
{
    AUTO_FREE char *path = segment_path(dir_path, base_offset, suffix);
    return env_fs_open(fs, path, flags, file, text);
}

enum err file_remove_in(struct env_fs *fs, const char *dir_path, const char *name,
                        struct err_text *text)
{
    AUTO_FREE char *path = path_join(dir_path, name);
    return file_remove(fs, path, text);
}

enum err file_replace_in(struct env_fs *fs, const char *dir_path, const char *name,
                         const struct bytes *content, struct err_text *text)
{
    AUTO_FREE char *path = path_join(dir_path, name);
    return env_fs_replace(fs, path, content->data, content->size, text);
}

void rebuilt_files_add(struct rebuilt_files *files, const char *name, const char *damage)
{
    if (files->count++ == 0) {
        err_set(&files->first, "%s %s", name, damage);
    }
}

void rebuilt_files_add_segment(struct rebuilt_files *files, int64_t base_offset, const char *suffix,
                               const char *damage)
{
    char name[64];
    snprintf(name, sizeof name, "%020lld%s", (long long)base_offset, suffix);
    rebuilt_files_add(files, name, damage);
}
