#include "broker/log/read/offline_reader.h"

#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/segment_file.h"

enum err log_inspect_file(struct env_fs *fs, const char *path, int64_t from_offset,
                          log_inspect_fn *visit, void *ctx, struct err_text *text)
{
    struct env_file *file = NULL;
    int64_t size_bytes = 0;
    RETURN_IF_ERROR(env_fs_open(fs, path, ENV_OPEN_READ, &file, text));
    enum err error = env_fs_size(fs, file, &size_bytes, text);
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

enum err log_inspect_segments(struct env_fs *fs, const char *dir, int64_t from_offset,
                              log_inspect_fn *visit, void *ctx, struct err_text *text)
{
    struct offset_list bases = {0};
    enum err error = segment_list_offsets(fs, dir, SEGMENT_RECORDS, &bases, text);
    for (size_t i = 0; error == ERR_NONE && i < bases.count; i++) {
        if (i + 1 == bases.count || bases.items[i + 1] > from_offset) {
            AUTO_FREE char *path = segment_path(dir, bases.items[i], ".log");
            error = log_inspect_file(fs, path, from_offset, visit, ctx, text);
            if (error == ERR_CORRUPT) {
                err_wrap(text, "%s", path);
            }
        }
    }
    mem_free(bases.items);
    return error == ERR_CORRUPT ? ERR_TRUNCATED : error;
}
