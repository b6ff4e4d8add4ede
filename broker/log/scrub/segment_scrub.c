/* Rereads a segment past the page cache.
 *
 * Happy path: each step opens the file, continues where the previous step ended, and passes the
 * batches to the check of the derived files.
 *
 * Failure modes: damage at the very beginning of a step may only mean that the file has changed.
 * The step then goes back one batch, or to the beginning of the file if that batch is gone too. */
#include "broker/log/scrub/segment_scrub.h"

#include "broker/log/format/batch_scanner.h"

/* A file system that opens every file with ENV_OPEN_DIRECT and counts the bytes read. */
struct direct_fs {
    struct env_fs fs;
    struct env_fs *inner;
    int64_t read_bytes;
};

static enum err direct_open(struct env_fs *fs, const char *path, int flags UNUSED,
                            struct env_file **out, struct err_text *text)
{
    return env_fs_open(CONTAINER_OF(fs, struct direct_fs, fs)->inner, path, ENV_OPEN_DIRECT, out,
                       text);
}

static enum err direct_read(struct env_fs *fs, struct env_file *file, void *to, size_t size,
                            int64_t at, size_t *got, struct err_text *text)
{
    struct direct_fs *direct = CONTAINER_OF(fs, struct direct_fs, fs);
    direct->read_bytes += (int64_t)size;
    return env_fs_read(direct->inner, file, to, size, at, got, text);
}

static enum err direct_size(struct env_fs *fs, struct env_file *file, int64_t *size,
                            struct err_text *text)
{
    return env_fs_size(CONTAINER_OF(fs, struct direct_fs, fs)->inner, file, size, text);
}

struct segment_scrub segment_scrub_begin(const struct log *log, const struct segment *segment)
{
    return (struct segment_scrub){.base_offset = segment->base_offset,
                                  .size = segment->written,
                                  .end_offset = segment->end_offset,
                                  .log_start_offset = log->local_start,
                                  .flushed = segment->flushed,
                                  .next_offset = segment->base_offset};
}

void segment_scrub_free(struct segment_scrub *scrub)
{
    derived_check_free(&scrub->derived);
    scrub->derived = (struct derived_check){0};
}

static void begin_derived_check(struct segment_scrub *scrub, struct env_fs *fs,
                                const char *log_path)
{
    segment_scrub_free(scrub);
    enum err e = derived_check_begin(&scrub->derived, fs, log_path, scrub->base_offset,
                                     scrub->flushed, scrub->log_start_offset, NULL);
    scrub->checks_derived = e == ERR_NONE;
}

/* The job that rebuilds derived files reads them through the page cache, which may hide the damage.
 */
static void evict_derived_files(struct env_fs *fs, const char *log_path, int64_t base_offset)
{
    for (size_t i = 0; i < segment_file_kind_count; i++) {
        struct env_file *file = NULL;
        if (segment_file_kinds[i].content != SEGMENT_RECORDS &&
            segment_open_file(fs, log_path, base_offset, segment_file_kinds[i].suffix,
                              ENV_OPEN_READ, &file, NULL) == ERR_NONE) {
            env_fs_evict(fs, file);
            env_file_unref(file);
        }
    }
}

static enum err next_batch(struct segment_scrub *scrub, struct segment_reader *reader,
                           struct err_text *text)
{
    struct scanned_batch found;
    enum err e = segment_reader_next(reader, &found, text);
    if (e == ERR_NONE) {
        scrub->previous_position = found.position;
    }
    scrub->checks_derived = scrub->checks_derived && e != ERR_CORRUPT;
    if (e == ERR_NONE && scrub->checks_derived) {
        derived_check_batch(&scrub->derived, &found);
    }
    return e;
}

/* Reads the step's first batch. Returns ERR_NONE or ERR_CORRUPT if the step can continue. */
static enum err resume(struct segment_scrub *scrub, struct segment_reader *reader,
                       struct env_fs *fs, const char *log_path, struct env_file **file,
                       struct err_text *text)
{
    enum err e = segment_reader_open(reader, fs, log_path, file, text);
    if (e != ERR_NONE) {
        return e == ERR_CORRUPT ? ERR_NOT_FOUND : e; /* A missing file is among the findings. */
    }
    segment_reader_start(reader, fs, *file, scrub->position);
    reader->checker.next_offset = scrub->next_offset;
    e = next_batch(scrub, reader, text);
    if (e != ERR_CORRUPT || scrub->position == 0) {
        return e;
    }
    damage_findings_free(&reader->findings);
    reader->findings = (struct damage_findings){0};
    segment_reader_start(reader, fs, *file, scrub->previous_position);
    e = next_batch(scrub, reader, text);
    scrub->restarts += reader->checker.scan.at != scrub->position;
    RETURN_IF_ERROR(e);
    return next_batch(scrub, reader, text);
}

enum err segment_scrub_step(struct segment_scrub *scrub, struct segment_reader *reader,
                            struct env_fs *fs, const char *log_path, int64_t max_bytes,
                            int64_t *read_bytes, struct err_text *text)
{
    static const struct env_fs_ops ops = {
        .open = direct_open, .read = direct_read, .size = direct_size};
    struct direct_fs direct = {.fs = {&ops}, .inner = fs};
    const struct segment_checker *checker = &reader->checker;
    struct env_file *file = NULL;
    if (scrub->position == 0) {
        begin_derived_check(scrub, &direct.fs, log_path);
    }
    enum err e = resume(scrub, reader, &direct.fs, log_path, &file, text);
    int64_t stop =
        (checker->scan.at < scrub->position ? checker->scan.at : scrub->position) + max_bytes;
    /* A step ends after an intact batch, so that the next one has a batch to go back to. */
    while (e == ERR_CORRUPT ||
           (e == ERR_NONE && checker->scan.at < stop && checker->scan.at < scrub->size)) {
        e = next_batch(scrub, reader, text);
    }
    env_file_unref(file);
    *read_bytes = direct.read_bytes;
    scrub->position = checker->scan.at;
    scrub->next_offset = checker->next_offset;
    scrub->finished = e != ERR_NONE || scrub->position >= scrub->size;
    scrub->needs_gap_index |= scrub->flushed && checker->needs_gap_index;
    if (scrub->checks_derived && scrub->position == scrub->size) {
        scrub->derived_damaged = !derived_check_end(&scrub->derived) || scrub->needs_gap_index;
    }
    if (scrub->finished && scrub->derived_damaged) {
        evict_derived_files(fs, log_path, scrub->base_offset);
    }
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}
