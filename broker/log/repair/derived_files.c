/* Rebuilds the derived files of one segment of an open log.
 *
 * Happy path: a first job scans the segment, compares the files with it, and prepares their new
 * content. It holds up nothing but the log's other bulk jobs. A second job claims the
 * segment and replaces the damaged files atomically.
 *
 * Failure modes: if the segment changes between the jobs, is damaged, or the disk is full, the
 * files stay as they are until the next request. Readers never rely on them (format/index_file.h).
 */
#include "broker/log/repair/derived_files.h"

#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/derived_check.h"
#include "broker/log/repair/damage_list.h"

/* Every read near a damaged batch suspects the index, and must not cause another scan. */
enum { RETRY_AFTER_MS = 60000 };

struct scan_task {
    struct task task;
    int64_t *bases; /* the base offsets of the log's segments, up to the one to scan */
    size_t base_count;
    int64_t start_offset;
    int64_t replay_start;
    bool is_tiered;
    int64_t end_offset;
    int64_t size;
    int32_t index_interval_bytes;
    bool flushed;
    bool compacted;
    /* The results, filled in by the worker thread. */
    struct derived_check check;
    bool needs_gap_index;
    bool had_gap_index;
    struct segment_summary summary;
    struct txns aborted;
    struct bytes snapshot; /* empty if the snapshot cannot be rebuilt */
};

struct write_task {
    struct task task;
    int64_t base_offset;
    const char *damage[DERIVED_FILES];
    struct bytes contents[DERIVED_FILES];
    int64_t size;
    int64_t next_base_offset; /* 0 unless the gap index is rebuilt */
    bool had_gap_index;
    struct rebuilt_files rebuilt;
};

void log_report_rebuilt_files(struct log *log, const struct rebuilt_files *files)
{
    if (files->count > 0) {
        log->dir->damage_stats.rebuilt_files += files->count;
        log_report(log, LOGGER_WARN, "rebuilt %d %s of %s; no record is affected: %s", files->count,
                   files->count == 1 ? "file" : "files", log->name, files->first.text);
    }
}

static struct segment *find_segment(const struct log *log, int64_t base_offset)
{
    size_t i = log_segment_by_base(log, base_offset);
    return i < log->segment_count ? log->segments[i] : NULL;
}

/* An empty snapshot or transaction index is removed. */
static enum err write_file(struct write_task *t, struct env_fs *fs, enum derived_file file)
{
    const struct bytes *content = &t->contents[file];
    struct err_text *text = &t->task.text;
    if (file == DERIVED_TXN_INDEX) {
        return txns_write_or_remove(fs, t->task.path, t->base_offset, content, text);
    }
    AUTO_FREE char *path = segment_path(t->task.path, t->base_offset, derived_suffixes[file]);
    return file == DERIVED_SNAPSHOT && content->size == 0
               ? file_remove(fs, path, text)
               : env_fs_replace(fs, path, content->data, content->size, text);
}

static void write_run(struct task *task, struct env_fs *fs)
{
    struct write_task *t = CONTAINER_OF(task, struct write_task, task);
    for (int i = 0; task->error == ERR_NONE && i < DERIVED_FILES; i++) {
        task->error = t->damage[i] != NULL ? write_file(t, fs, (enum derived_file)i) : ERR_NONE;
        if (t->damage[i] != NULL && task->error == ERR_NONE) {
            rebuilt_files_add_segment(&t->rebuilt, t->base_offset, derived_suffixes[i],
                                      t->damage[i]);
        }
    }
    if (task->error == ERR_NONE && t->next_base_offset > 0) {
        struct segment_context context = {.log_path = task->path,
                                          .base_offset = t->base_offset,
                                          .end_offset = t->next_base_offset};
        task->error = segment_rebuild_gap_index(fs, &context, t->size, &task->text);
        if (task->error == ERR_NONE && t->had_gap_index) {
            rebuilt_files_add_segment(&t->rebuilt, t->base_offset, GAP_INDEX_SUFFIX,
                                      "is incomplete");
        }
    }
    if (task->error == ERR_NONE) {
        task->error = env_fs_sync_dir(fs, task->path, &task->text);
    }
}

static void write_finished(struct task *task)
{
    struct write_task *t = CONTAINER_OF(task, struct write_task, task);
    struct log *log = task->log;
    struct segment *segment = find_segment(log, t->base_offset);
    ASSERT(segment != NULL);
    log_report_rebuilt_files(log, &t->rebuilt);
    if (task->error != ERR_NONE) {
        err_wrap(&task->text, "cannot rebuild the indexes of %s", log->name);
        segment->rebuild_after_ms = env_now_ms(log->env) + RETRY_AFTER_MS;
    }
    if (task->error == ERR_IO) {
        log_fail(log, task->error, &task->text);
    } else if (task->error != ERR_NONE) {
        log_report(log, LOGGER_WARN, "%s; will retry later", task->text.text);
    }
}

static void write_release(struct task *task)
{
    struct write_task *t = CONTAINER_OF(task, struct write_task, task);
    for (int i = 0; i < DERIVED_FILES; i++) {
        bytes_free(&t->contents[i]);
    }
}

static void submit_write(struct log *log, struct segment *segment, struct scan_task *scan)
{
    static const struct task_ops task_ops = {write_run, write_finished, write_release};
    struct write_task *t = task_new(sizeof *t, log->dir, log, &task_ops);
    t->base_offset = segment->base_offset;
    if (scan->needs_gap_index && !damage_has_unconfirmed_gap(log)) {
        t->size = segment->size;
        t->next_base_offset =
            log->segments[log_segment_by_base(log, t->base_offset) + 1]->base_offset;
        t->had_gap_index = scan->had_gap_index;
    }
    for (int i = 0; i < DERIVED_FILES; i++) {
        t->damage[i] = scan->check.damage[i];
    }
    index_encode(&scan->summary.index, &t->contents[DERIVED_INDEX],
                 &t->contents[DERIVED_TIME_INDEX]);
    /* The log lacks transactions if it was opened without a .txnindex that Kafka had written. */
    for (size_t i = 0; i < scan->aborted.count; i++) {
        txns_add(&log_edit_producers(log)->aborted, &scan->aborted.items[i]);
    }
    producer_memory_recount(log);
    /* A crash must not leave an entry for a marker that it has lost. */
    int64_t end_offset = segment->end_offset < log->durable ? segment->end_offset : log->durable;
    txns_encode(&log->producers->aborted, segment->base_offset, end_offset,
                &t->contents[DERIVED_TXN_INDEX]);
    t->contents[DERIVED_SNAPSHOT] = scan->snapshot;
    scan->snapshot = (struct bytes){0};
    if (!segment->flushed) {
        log->entry->clean = false; /* Closing must write files that match the manifest. */
    }
    arbiter_submit(&t->task, ACCESS_INDEX, segment, log_queue(log, LOG_QUEUE_BULK));
}

static enum err scan_batches(struct scan_task *t, struct env_fs *fs, struct env_file *file)
{
    struct segment_checker checker;
    struct scanned_batch found;
    struct segment_context context = {.log_path = t->task.path,
                                      .is_uncompacted = !t->compacted,
                                      .base_offset = t->summary.base_offset,
                                      .end_offset = t->end_offset};
    enum err e = ERR_NONE;
    segment_checker_init(&checker, fs, file, 0, t->size, &context);
    while (e == ERR_NONE) {
        e = t->task.dir->shutting_down
                ? ERR_CANCELLED
                : segment_checker_next_intact(&checker, &found, &t->task.text);
        if (e == ERR_NONE) {
            derived_check_batch(&t->check, &found);
            segment_summary_append(&t->summary, &found.batch, t->index_interval_bytes);
        }
    }
    t->needs_gap_index = t->flushed && checker.needs_gap_index;
    t->had_gap_index = !checker.gaps.is_missing;
    segment_checker_free(&checker);
    index_add_time(&t->summary.index, t->summary.base_offset, t->summary.max_timestamp,
                   t->summary.max_timestamp_offset);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

/* Both results depend on earlier segments. If those cannot be read, the log's own list of aborted
 * transactions is used, and the snapshot is removed. */
static void replay_producers(struct scan_task *t, struct env_fs *fs)
{
    struct producers producers = {0};
    int64_t base_offset = t->summary.base_offset;
    if (t->check.damage[DERIVED_SNAPSHOT] != NULL && t->base_count > 1 &&
        producers_replay(&producers, fs, t->task.path, t->bases, t->base_count - 1, t->replay_start,
                         t->is_tiered ? base_offset : 0, base_offset, NULL) == ERR_NONE) {
        producers_snapshot(&producers, &t->snapshot);
    }
    producers_free(&producers);
    if (t->check.damage[DERIVED_TXN_INDEX] != NULL && t->flushed &&
        producers_replay(&producers, fs, t->task.path, t->bases, t->base_count, t->replay_start,
                         t->is_tiered ? base_offset : 0, t->end_offset, NULL) == ERR_NONE) {
        txns_keep(&producers.aborted, base_offset, t->end_offset);
        t->aborted = producers.aborted;
        producers.aborted = (struct txns){0};
    }
    producers_free(&producers);
}

static enum err open_and_scan(struct scan_task *t, struct env_fs *fs)
{
    LOCAL_FILE(file);
    int64_t base_offset = t->summary.base_offset;
    RETURN_IF_ERROR(derived_check_begin(&t->check, fs, t->task.path, base_offset, t->flushed,
                                        t->start_offset, &t->task.text));
    RETURN_IF_ERROR(segment_open_file(fs, t->task.path, base_offset, ".log", ENV_OPEN_READ, &file,
                                      &t->task.text));
    return scan_batches(t, fs, file);
}

static void scan_run(struct task *task, struct env_fs *fs)
{
    struct scan_task *t = CONTAINER_OF(task, struct scan_task, task);
    enum err e = open_and_scan(t, fs);
    if (e == ERR_NONE && !derived_check_end(&t->check)) {
        replay_producers(t, fs);
    }
    /* A failed read is no write failure, which ERR_IO would record in the directory. */
    task->error = e == ERR_IO ? ERR_CORRUPT : e;
}

static void scan_finished(struct task *task)
{
    struct scan_task *t = CONTAINER_OF(task, struct scan_task, task);
    struct log *log = task->log;
    struct segment *segment = find_segment(log, t->summary.base_offset);
    if (segment == NULL) {
        return;
    }
    segment->rebuild_after_ms = 0;
    if (task_is_stale(task, task->error) || !arbiter_admits(log, ACCESS_SCAN, segment) ||
        segment->flushed != t->flushed) {
        return;
    }
    if (task->error != ERR_NONE) {
        segment->rebuild_after_ms = env_now_ms(log->env) + RETRY_AFTER_MS;
    } else if (!derived_check_end(&t->check) || t->needs_gap_index) {
        submit_write(log, segment, t);
    }
}

static void scan_release(struct task *task)
{
    struct scan_task *t = CONTAINER_OF(task, struct scan_task, task);
    mem_free(t->bases);
    derived_check_free(&t->check);
    index_free(&t->summary.index);
    txns_free(&t->aborted);
    bytes_free(&t->snapshot);
}

void log_rebuild_derived_files(struct log *log, int64_t base_offset)
{
    static const struct task_ops task_ops = {scan_run, scan_finished, scan_release};
    struct segment *segment = find_segment(log, base_offset);
    if (segment == NULL || !segment->exists || !arbiter_admits(log, ACCESS_SCAN, segment) ||
        env_now_ms(log->env) < segment->rebuild_after_ms) {
        return;
    }
    segment->rebuild_after_ms = INT64_MAX;
    struct scan_task *t = task_new(sizeof *t, log->dir, log, &task_ops);
    t->base_count = log_segment_by_base(log, base_offset) + 1;
    t->bases = log_base_offsets(log, t->base_count);
    t->replay_start = log_replay_start(log);
    t->is_tiered = log->config->tiered;
    t->start_offset = log->local_start;
    t->end_offset = segment->end_offset;
    t->size = segment->written;
    t->index_interval_bytes = log->config->index_interval_bytes;
    t->flushed = segment->flushed;
    t->compacted = log->config->compacted;
    t->summary = segment_summary_empty(base_offset);
    arbiter_submit(&t->task, ACCESS_SCAN, segment, log_queue(log, LOG_QUEUE_BULK));
}
