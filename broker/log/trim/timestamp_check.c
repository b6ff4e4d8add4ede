/* Confirms a segment's age before time-based retention deletes it.
 *
 * Barnabas once stored batches whose header had no maximum timestamp, as Sarama up to 1.45.0 sends
 * them, and left their records out of the time index. A segment that was loaded from disk may
 * therefore hold newer records than its index shows.
 *
 * Happy path: the file was last written before the retention period, so nothing is read.
 * Otherwise the batch headers are scanned once. Failure modes: a segment that cannot be read
 * expires by its modification time; a result that raced with truncation or compaction is dropped.
 */
#include "broker/log/log_internal.h"

struct check_task {
    struct task task;
    char *path;
    int64_t base_offset;
    int64_t size;
    int64_t cutoff_ms; /* records with an earlier timestamp have expired */
    int64_t high_watermark;
    uint32_t generation;
    uint32_t layout;
    int64_t max_timestamp; /* result: the largest timestamp, or the modification time */
};

static void check_run(struct task *task, struct env_fs *fs)
{
    struct check_task *t = CONTAINER_OF(task, struct check_task, task);
    struct env_file *file = NULL;
    int64_t modified_ms = 0;
    task->error = env_fs_open(fs, t->path, ENV_OPEN_READ, &file, &task->text);
    if (task->error == ERR_NONE) {
        task->error = env_fs_modified(fs, file, &modified_ms, &task->text);
    }
    t->max_timestamp = modified_ms;
    if (task->error == ERR_NONE && modified_ms >= t->cutoff_ms) {
        struct segment_summary summary = {0};
        struct segment_scan_options options = {
            .context = {.base_offset = t->base_offset, .end_offset = INT64_MAX},
            .index_interval_bytes = INT32_MAX};
        if (segment_scan(fs, file, t->size, &options, &summary, &task->text) == ERR_NONE) {
            t->max_timestamp = summary.max_timestamp;
        }
        index_free(&summary.index);
    }
    env_file_unref(file);
}

static void check_finished(struct task *task)
{
    struct check_task *t = CONTAINER_OF(task, struct check_task, task);
    struct log *log = task->log;
    log_activate(log)->retention.checking_timestamps = false;
    if (log->state != LOG_OPEN || log_read_is_stale(log, t->generation, t->layout, task->error)) {
        return;
    }
    for (size_t i = 0; i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment->base_offset != t->base_offset) {
            continue;
        }
        /* The segment could not be read, so its age is unknown and retention must keep it. If its
         * file is permanently missing, there is nothing to lose and the segment may expire. */
        if (task->error != ERR_NONE && (task->error != ERR_NOT_FOUND || segment->busy)) {
            log_report(log, LOGGER_WARN,
                       "retention cannot determine the age of a segment of %s and will retry: %s",
                       log->name, task->text.text);
            return;
        }
        segment->age_unconfirmed = false;
        segment->confirmed_timestamp = t->max_timestamp;
        log_apply_retention(log, t->high_watermark);
        return;
    }
}

static void check_release(struct task *task)
{
    mem_free(CONTAINER_OF(task, struct check_task, task)->path);
}

void timestamp_check_start(struct log *log, const struct segment *segment, int64_t high_watermark)
{
    static const struct task_ops task_ops = {check_run, check_finished, check_release};
    if (log->activity->retention.checking_timestamps) {
        return;
    }
    log_activate(log)->retention.checking_timestamps = true;
    struct check_task *t = task_new(sizeof *t, log->dir, log, &task_ops);
    t->path = segment_path(log->path, segment->base_offset, ".log");
    t->base_offset = segment->base_offset;
    t->size = segment->written;
    t->cutoff_ms = env_wall_ms(log->env) - log->config->retention_ms;
    t->high_watermark = high_watermark;
    t->generation = log->generation;
    t->layout = log->layout;
    task_submit(&t->task, log_queue(log, LOG_QUEUE_BULK));
}
