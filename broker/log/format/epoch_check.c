/* Compares a leader-epoch-checkpoint that has no checksum with the segments.
 *
 * Leader epochs never decrease along a log. The file is therefore right if it agrees with the first
 * and last batches, and with the batches on both sides of each of its entries. */
#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/index_file.h"
#include "broker/log/format/segment_file.h"

struct epoch_check {
    const struct epochs *epochs;
    struct env_fs *fs;
    const char *log_path;
    int64_t start_offset;
    bool matches;
};

/* Checks the batches from an index entry at or before `from` up to the one that contains `to`. A
 * batch that cannot be read says nothing about the file.
 *
 * Neither does a batch that is out of order with a neighbour that agrees with the file, because the
 * CRC does not cover its epoch. Suppose that three batches have the epochs 0, 0 and 2, and a
 * flipped bit turns the first into 2. Without the file, the second batch would look like the
 * damaged one. */
static void check_batches(struct epoch_check *check, struct index_search *search, int64_t from,
                          int64_t to)
{
    struct batch_scanner scan;
    struct scanned_batch found;
    /* The previous batch's epoch is in one of these, if it agrees with the file or contradicts it.
     */
    int32_t agreeing = -1;
    int32_t contradicting = -1;
    batch_scanner_init(&scan, check->fs, search->file, index_file_floor(search, from),
                       search->file_size);
    while (batch_scanner_next(&scan, false, &found, NULL) == ERR_NONE) {
        int64_t last_offset = batch_last_offset(&found.batch);
        int32_t epoch =
            last_offset >= check->start_offset ? found.batch.partition_leader_epoch : -1;
        bool agrees = epoch >= 0 && epoch == epochs_at(check->epochs, last_offset);
        if (contradicting >= 0 && !(agrees && epoch < contradicting)) {
            break;
        }
        contradicting = agrees || epoch < agreeing ? -1 : epoch;
        agreeing = agrees ? epoch : -1;
        if (last_offset >= to && contradicting < 0) {
            break;
        }
    }
    check->matches &= contradicting < 0;
    batch_scanner_free(&scan);
}

static enum err open_and_check(struct epoch_check *check, int64_t base_offset, int64_t end_offset,
                               struct index_search *search, struct err_text *text)
{
    RETURN_IF_ERROR(segment_open_file(check->fs, check->log_path, base_offset, ".log",
                                      ENV_OPEN_READ, &search->file, text));
    RETURN_IF_ERROR(env_fs_size(check->fs, search->file, &search->file_size, text));
    int64_t first = base_offset > check->start_offset ? base_offset : check->start_offset;
    check_batches(check, search, first, first);
    check_batches(check, search, end_offset - 1, end_offset - 1);
    for (size_t i = 0; i < check->epochs->count; i++) {
        int64_t offset = check->epochs->entries[i].start_offset;
        if (offset > base_offset && offset < end_offset) {
            check_batches(check, search, offset - 1, offset);
        }
    }
    return ERR_NONE;
}

static enum err check_segment(struct epoch_check *check, int64_t base_offset, int64_t end_offset,
                              struct err_text *text)
{
    struct index_search search = {
        .fs = check->fs, .log_path = check->log_path, .base_offset = base_offset};
    enum err e = open_and_check(check, base_offset, end_offset, &search, text);
    env_file_unref(search.file);
    return e;
}

enum err epochs_match_segments(const struct epochs *epochs, struct env_fs *fs, const char *log_path,
                               const int64_t *bases, size_t base_count, int64_t start_offset,
                               bool *matches, struct err_text *text)
{
    struct epoch_check check = {epochs, fs, log_path, start_offset, true};
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && check.matches && i < base_count; i++) {
        e = check_segment(&check, bases[i], i + 1 < base_count ? bases[i + 1] : INT64_MAX, text);
    }
    *matches = check.matches;
    return e;
}
