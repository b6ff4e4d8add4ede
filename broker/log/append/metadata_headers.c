#include "broker/log/append/metadata_headers.h"

#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/segment_file.h"

bool metadata_header_has_intact_epoch(const struct batch *batch)
{
    return batch->producer_id >= 0 || batch->base_sequence < 0 ||
           batch->base_sequence == batch->partition_leader_epoch;
}

enum err metadata_headers_check(struct env_fs *fs, const char *log_path, int64_t base_offset,
                                bool restores, int64_t *count, struct err_text *text)
{
    LOCAL_FILE(file);
    int64_t size = 0;
    RETURN_IF_ERROR(
        segment_open_file(fs, log_path, base_offset, ".log", ENV_OPEN_WRITE, &file, text));
    RETURN_IF_ERROR(env_fs_size(fs, file, &size, text));
    struct segment_context context = {
        .base_offset = base_offset, .end_offset = INT64_MAX, .ignores_epochs = true};
    struct segment_checker checker;
    struct scanned_batch found;
    enum err e = ERR_NONE;
    segment_checker_init(&checker, fs, file, 0, size, &context);
    while (e == ERR_NONE || e == ERR_CORRUPT) {
        int64_t expected = checker.next_offset >= 0 ? checker.next_offset : base_offset;
        e = segment_checker_next(&checker, &found, text);
        if (e != ERR_NONE) {
            continue;
        }
        uint64_t flipped = (uint64_t)(found.batch.base_offset ^ expected);
        bool wrong_offset = flipped != 0 && (flipped & (flipped - 1)) == 0;
        bool wrong_epoch = !metadata_header_has_intact_epoch(&found.batch);
        *count += wrong_offset || wrong_epoch;
        if (restores && (wrong_offset || wrong_epoch)) {
            uint8_t header[BATCH_HEADER_BYTES];
            struct env_iov iov = {header, sizeof header};
            memcpy(header, found.bytes, sizeof header);
            batch_set_base_offset(header, wrong_offset ? expected : found.batch.base_offset);
            if (wrong_epoch) {
                batch_set_leader_epoch(header, found.batch.base_sequence);
            }
            e = env_fs_write(fs, file, &iov, 1, found.position, text);
        }
    }
    segment_checker_free(&checker);
    /* Recovery reports an old message format itself. */
    return e == ERR_NOT_FOUND || e == ERR_UNSUPPORTED ? ERR_NONE : e;
}
