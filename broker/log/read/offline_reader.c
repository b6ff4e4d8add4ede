#include "broker/log/read/offline_reader.h"

#include "broker/log/format/segment_file.h"

enum err log_inspect_file(struct env_fs *fs, const char *path, int64_t from_offset,
                          log_inspect_fn *visit, void *ctx, struct err_text *text)
{
    struct env_file *file = NULL;
    int64_t size_bytes = 0;
    enum err error = env_fs_open(fs, path, ENV_OPEN_READ, &file, text);
    if (error != ERR_NONE) {
        return error;
    }
    error = env_fs_size(fs, file, &size_bytes, text);
    struct batch_scanner scan;
    batch_scanner_init(&scan, fs, file, 0, size_bytes);
    while (error == ERR_NONE && scan.at < size_bytes) {
        struct scanned_batch next;
        error = batch_scanner_next(&scan, true, &next, text);
        if (error == ERR_NONE && next.batch.base_offset >= from_offset) {
            visit(ctx, &next.batch, next.bytes);
        }
    }
    batch_scanner_free(&scan);
    env_file_unref(file);
    return error;
}

struct segment_paths {
    const char *dir;
    int64_t from_offset;
    char **paths;
    size_t count;
    size_t capacity;
    size_t first; /* the segment that contains from_offset */
};

static void add_segment(void *ctx, const char *name, bool is_dir)
{
    struct segment_paths *segments = ctx;
    int64_t base_offset = 0;
    if (is_dir || !segment_name_parse(name, ".log", &base_offset)) {
        return;
    }
    if (base_offset <= segments->from_offset) {
        segments->first = segments->count;
    }
    char *path = path_join(segments->dir, name);
    *MEM_PUSH(segments->paths, segments->count, segments->capacity) = path;
}

enum err log_inspect_segments(struct env_fs *fs, const char *dir, int64_t from_offset,
                              log_inspect_fn *visit, void *ctx, struct err_text *text)
{
    struct segment_paths segments = {.dir = dir, .from_offset = from_offset};
    enum err error = env_fs_list(fs, dir, add_segment, &segments, text);
    for (size_t i = 0; i < segments.count; i++) {
        if (error == ERR_NONE && i >= segments.first) {
            error = log_inspect_file(fs, segments.paths[i], from_offset, visit, ctx, text);
            if (error == ERR_CORRUPT) {
                err_wrap(text, "%s", segments.paths[i]);
            }
        }
        mem_free(segments.paths[i]);
    }
    mem_free(segments.paths);
    return error == ERR_CORRUPT ? ERR_TRUNCATED : error;
}
