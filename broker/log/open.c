/* Opens and frees a log, and delivers its events to the owner. */
#include <inttypes.h>
#include <string.h>

#include "broker/log/dir/segment_manifest.h"
#include "broker/log/load.h"
#include "common/base/assert.h"

static void apply_load(struct log *log, struct load *load)
{
    for (size_t i = 0; i < load->segment_count; i++) {
        struct segment *segment = segment_from_summary(&load->segments[i], env_wall_ms(log->env));
        segment->exists = true;
        segment->age_unconfirmed = segment->size > 0;
        segment->sealed = i + 1 < load->segment_count;
        if (segment->sealed && segment->size == 0) {
            /* Make this empty segment end where the next one starts, because the search for an
             * offset's segment compares end offsets. */
            segment->end_offset = load->segments[i + 1].base_offset;
        }
        log_add_segment(log, segment);
        log->bytes += segment->size;
    }
    log->start = load->opened.start_offset;
    log->assigned = load->opened.end_offset;
    log->written = log->assigned;
    log->durable = log->assigned;
    log->epochs = load->epochs;
    load->epochs = (struct epochs){0};
    log->epoch_file.dirty = true;
    log->epoch_file.end_offset = load->epoch_file_current ? log->assigned : 0;
    producers_swap(&log->producers, &load->producers);
    log->producers_loaded = true;
    int64_t high_watermark = load->high_watermark;
    if (high_watermark < log->start) {
        high_watermark = log->start;
    }
    log->opening.high_watermark = high_watermark < log->assigned ? high_watermark : log->assigned;
    log->high_watermark = log->opening.high_watermark;
    producers_on_high_watermark(&log->producers, log->high_watermark);
    log->creation.done = !load->fresh;
    log->entry->on_disk = log->creation.done;
    log->entry->topic_id = log->topic_id;
    if (log_first_unflushed(log) + 1 < log->segment_count) {
        /* If the disk was full during recovery, some rolled segments have no index files yet. The
         * write queue writes them. */
        write_queue_schedule(log);
    }
}

/* Returns true unless the error indicates a failure of the whole disk. */
static bool is_partition_error(enum err error)
{
    return error == ERR_NONE || error == ERR_CORRUPT || error == ERR_STALE ||
           error == ERR_NO_SPACE || error == ERR_CANCELLED;
}

static void load_finished(struct task *task)
{
    struct load *load = CONTAINER_OF(task, struct load, task);
    struct log *log = task->log;
    ASSERT(log->state == LOG_OPENING);
    load->opened.error = task->error;
    if (task->error != ERR_NONE) {
        load->opened.text = task->text;
    }
    if (task->error == ERR_NONE && log->dir->failed) {
        load->opened.error = log->dir->error;
        load->opened.text = log->dir->text;
    }
    if (load->counted) {
        log->dir->loads.finished++;
        log->dir->loads.failed += load->opened.error != ERR_NONE;
    }
    if (load->opened.error != ERR_NONE) {
        err_wrap(&load->opened.text, "cannot open log %s", log->name);
        /* A log that failed to open must be recovered again at the next start. */
        log->dir->close.unclean = log->dir->close.unclean || !load->fresh;
        log->state = LOG_BROKEN;
        if (!is_partition_error(task->error)) {
            dir_fail(log->dir, task->error, &load->opened.text);
        }
        log->opening.done(log->owner.ctx, log, &load->opened);
        return;
    }
    apply_load(log, load);
    log->state = LOG_OPEN;
    if (log_has_unsaved_epoch(log, log->written)) {
        epoch_checkpoint_schedule(log); /* Persist the epochs that recovery found in the batches. */
    }
    log->entry->clean =
        load->clean && load->opened.truncated_bytes == 0 && load->opened.recovered_bytes == 0;
    if (load->opened.truncated_bytes > 0) {
        log_report(log, LOGGER_WARN,
                   "recovered %s: truncated %" PRId64
                   " bytes of incomplete writes; the log ends at offset %" PRId64 " (%" PRId64
                   " bytes were checked)",
                   log->name, load->opened.truncated_bytes, log->assigned,
                   load->opened.recovered_bytes);
    }
    log->opening.done(log->owner.ctx, log, &load->opened);
}

static void deliver_events(struct env_post *post)
{
    struct log *log = CONTAINER_OF(post, struct log, owner.post);
    bool written = log->owner.written_pending;
    bool durable = log->owner.durable_pending;
    bool failed = log->owner.failed_pending;
    bool full = log->owner.full_pending;
    log->owner.written_pending = false;
    log->owner.durable_pending = false;
    log->owner.failed_pending = false;
    log->owner.full_pending = false;
    if (log->state != LOG_OPEN) {
        return;
    }
    if (failed) {
        if (log->owner.events.failed != NULL) {
            log->owner.events.failed(log->owner.ctx, log, log->error, log_error_text(log));
        }
        return;
    }
    if (written && log->owner.events.written != NULL) {
        log->owner.events.written(log->owner.ctx, log);
    }
    /* A callback may close or delete the log, but the log is not freed until later. */
    if (durable && log->state == LOG_OPEN && log->owner.events.durable != NULL) {
        log->owner.events.durable(log->owner.ctx, log);
    }
    if (full && log->state == LOG_OPEN && log->owner.events.full != NULL) {
        log->owner.events.full(log->owner.ctx, log);
    }
}

static void on_close_post(struct env_post *post)
{
    log_close_step(CONTAINER_OF(post, struct log, closing.post));
}

/* Copies the partition's checkpointed offsets and manifest entries into the load job. */
static void copy_entry(struct load *load, const struct log *log)
{
    struct dir_entry *entry = log->entry;
    load->fresh = !entry->on_disk && log->writer.worker != ENV_WORKER_META;
    load->clean = entry->clean;
    load->is_metadata_log = strcmp(log->name, "__cluster_metadata-0") == 0;
    load->counted = entry->on_disk && !load->is_metadata_log;
    load->old_time_indexes = log->dir->old_time_indexes;
    load->had_write_failure = log->dir->had_write_failure;
    load->manifest = entry->manifest;
    load->manifest_count = entry->manifest_count;
    entry->manifest = NULL;
    dir_entry_clear_manifest(entry);
    /* A log that was ever compacted may have offset gaps. */
    load->compacted = log->config.compacted || entry->first_dirty_offset >= 0;
    load->recovery_point = entry->recovery_point;
    load->high_watermark = entry->high_watermark < 0 ? 0 : entry->high_watermark;
    load->start_offset = entry->start < 0 ? 0 : entry->start;
}

static struct load *load_new(struct log *log)
{
    static const struct task_ops task_ops = {load_run, load_finished, load_release};
    struct load *load = task_new(sizeof *load, log->dir, log, &task_ops);
    load->topic_id = log->topic_id;
    load->verify = log->config.verify;
    load->index_interval_bytes = log->config.index_interval_bytes;
    return load;
}

struct log *
log_open(struct log_dir *dir, const char *topic, int32_t partition, const struct uuid *topic_id,
         const struct log_config *config, enum env_worker append, enum env_worker commit,
         const struct log_events *events,
         void (*opened)(void *ctx, struct log *log, const struct log_open_result *opened),
         void *ctx)
{
    ASSERT(dir->ready && dir->close.state == DIR_CLOSE_NONE);
    ASSERT(opened != NULL && partition >= 0);
    struct log *log = mem_zalloc(sizeof *log);
    log->dir = dir;
    log->env = dir->env;
    log->entry = dir_find_or_add_entry(dir, topic, partition);
    ASSERT(log->entry->log == NULL);
    log->entry->log = log;
    log->topic_id = *topic_id;
    log->name = mem_strdup(log->entry->name);
    log->path = path_join(dir->path, log->name);
    log->config = *config;
    log->writer.worker = append;
    log->writer.has_followers = append == ENV_WORKER_META;
    log->commit.worker = commit;
    log->commit.unsynced_since_ms = -1;
    log->truncation.offset = -1;
    log->owner.events = *events;
    log->opening.done = opened;
    log->owner.ctx = ctx;
    list_init(&log->tasks);
    list_init(&log->writer.batches);
    list_init(&log->truncation.deferred);
    sync_member_init(&log->writer.sync, log);
    sync_member_init(&log->commit.sync, log);
    sync_member_init(&log->creation.sync, log);
    sync_member_init(&log->epoch_file.sync, log);
    env_post_init(&log->writer.post, write_queue_run);
    list_init(&log->writer.file_wait_node);
    env_post_init(&log->owner.post, deliver_events);
    env_post_init(&log->closing.post, on_close_post);
    log->opening.load = load_new(log);
    log_open_step(log);
    return log;
}

void log_open_step(struct log *log)
{
    struct load *load = log->opening.load;
    const struct log_dir *dir = log->dir;
    const struct dir_entry *entry = log->entry;
    bool awaits_purge = !entry->on_disk && dir->checkpoints.completed < dir->checkpoints.purge;
    bool cannot_wait = awaits_purge && dir->space.full && dir->shutting_down;
    if (load == NULL || (!dir->failed && (entry->renaming || (awaits_purge && !cannot_wait)))) {
        return;
    }
    log->opening.load = NULL;
    /* A log cannot be opened in an offline log directory, even if it is new. It could inherit the
     * checkpointed offsets of a deleted partition with the same name. */
    if (dir->failed) {
        load->task.error = dir->error;
        load->task.text = dir->text;
    } else if (cannot_wait) {
        load->task.error = ERR_CANCELLED;
        err_set(&load->task.text, "the broker is shutting down, and log directory %s is full",
                dir->path);
    }
    copy_entry(load, log);
    log->dir->loads.started += load->counted;
    task_submit(&load->task, log_queue(log, LOG_QUEUE_BULK));
}

void log_destroy(struct log *log)
{
    env_post_cancel(log->env, &log->owner.post);
    env_post_cancel(log->env, &log->closing.post);
    env_post_cancel(log->env, &log->writer.post);
    group_commit_cancel(log);
    sync_group_leave(&log->writer.sync);
    sync_group_leave(&log->creation.sync);
    sync_group_leave(&log->epoch_file.sync);
    list_remove(&log->writer.file_wait_node);
    file_cache_unreserve(log);
    cleaner_discard(log);
    env_tasks_free(&log->tasks);
    write_queue_drop(log, -1);
    for (size_t i = 0; i < log->segment_count; i++) {
        segment_free(log->segments[i]);
    }
    mem_free(log->segments);
    position_cache_free(&log->positions);
    epochs_free(&log->epochs);
    producers_free(&log->producers);
    log_close_queues(log);
    mem_free(log->error_text);
    mem_free(log->name);
    mem_free(log->path);
    mem_free(log);
}

void log_free(struct log *log)
{
    log_detach(log);
    log_destroy(log);
}

void log_configure(struct log *log, const struct log_config *config)
{
    log->config = *config;
    if (!config->compacted) {
        cleaner_cancel(log); /* cleanup.policy does not include "compact", so stop compacting. */
    }
    if (log->state == LOG_OPEN) {
        group_commit_schedule(log);
    }
}
