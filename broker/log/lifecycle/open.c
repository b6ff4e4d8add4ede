/* Opens and frees a log.
 *
 * After a crash, internal topics, recently written logs and logs that clients ask for are opened
 * first. A request for a log that is still loading gets NOT_LEADER_OR_FOLLOWER, which clients
 * retry. */
#include "broker/env/trusted_clock.h"
#include "broker/log/cleaner/manager.h"
#include "broker/log/cleaner/removal_internal.h"
#include "broker/log/files/dir_commits.h"
#include "broker/log/load/load.h"
#include "broker/log/producers/append_time_tracker.h"
#include "broker/log/repair/derived_files.h"
#include "broker/log/write/segment_checkpointer.h"

/* The maximum number of load jobs per directory. A job is larger than its log, and the heap would
 * keep the holes if there were one for every partition at once. */
enum { LOADS_MAX = 128 };

/* An urgent load waits for at most this many loads of idle logs. */
enum { IDLE_LOADS_MAX = 32 };

static bool may_start_load(const struct log_dir *dir, int priority)
{
    return dir->opening.running < (priority == LOAD_IDLE ? IDLE_LOADS_MAX : LOADS_MAX);
}

static void start_waiting_loads(struct log_dir *dir)
{
    for (int i = 0; i < LOAD_PRIORITIES; i++) {
        const struct list *waiting = &dir->opening.waiting[i];
        while (may_start_load(dir, i) && !list_empty(waiting)) {
            log_open_step(CONTAINER_OF(waiting->next, struct log_opening, node)->log);
        }
    }
}

void dir_resume_opening(struct log_dir *dir)
{
    list_splice(&dir->opening.waiting[LOAD_NORMAL], &dir->opening.blocked);
    start_waiting_loads(dir);
}

/* The high watermark checkpoint is a few seconds old, so a later commit shows a recent write. */
static enum load_priority initial_priority(const struct log *log)
{
    const struct dir_entry *entry = log->entry;
    if (!entry->on_disk || entry->clean || log->config->flush_messages > 1) {
        return LOAD_NORMAL;
    }
    return dir_commits_recovered(log->dir, entry).end_offset > entry->high_watermark ? LOAD_URGENT
                                                                                     : LOAD_IDLE;
}

static void set_priority(struct log *log, enum load_priority priority)
{
    log->dir->opening.idle_count += (priority == LOAD_IDLE) - (log->opening->priority == LOAD_IDLE);
    log->opening->priority = priority;
}

void log_prioritize_load(struct log *log)
{
    if (log->opening != NULL && log->opening->priority != LOAD_URGENT) {
        set_priority(log, LOAD_URGENT);
        log_open_step(log);
    }
}

int log_dir_count_idle_loads(const struct log_dir *dir)
{
    return dir->opening.idle_count;
}

static void end_opening(struct log *log)
{
    set_priority(log, LOAD_NORMAL);
    list_remove(&log->opening->node);
    MEM_FREE_AND_NULL(log->opening);
}

/* The last segment file has either received the last append or was created after it. */
static void restore_idle_time(struct log *log, const struct load *load)
{
    log->idle.end_offset = log->assigned;
    log->idle.since_ms = env_retention_start_ms(log->env);
    if (load->segment_count == 0 || load->opened.truncated_bytes > 0) {
        return;
    }
    const struct segment_summary *last = &load->segments[load->segment_count - 1];
    if (last->modified_ms > 0 && last->end_offset == log->assigned) {
        log->idle.since_ms = last->modified_ms;
    }
}

static void apply_load(struct log *log, struct load *load)
{
    struct log_facts *facts = &load->facts;
    for (size_t i = 0; i < load->segment_count; i++) {
        int64_t *modified_ms = &load->segments[i].modified_ms;
        *modified_ms = *modified_ms > 0 ? clock_file_time_ms(log->env, *modified_ms) : 0;
        struct segment *segment =
            segment_from_summary(&load->segments[i], env_timestamp_ms(log->env));
        segment->exists = true;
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
    log->durable_start = log->start;
    log->local_start = load->local_start_offset;
    log->saved_local_start = load->fresh ? -1 : facts->files.local_start;
    log->assigned = load->opened.end_offset;
    log->written = log->assigned;
    log->durable = log->assigned;
    restore_idle_time(log, load);
    log->journal_tag = facts->checkpoints.commit.tag;
    log->epochs = facts->epochs;
    facts->epochs = (struct epochs){0};
    log->epoch_file.dirty = true;
    log->epoch_file.is_new = load->id_file.lacks_copy;
    log->epoch_file.is_deferred = facts->epoch_file.is_deferred && load->rebuilt.count == 0;
    log->epoch_file.end_offset = load->epoch_file_current ? log->assigned : 0;
    producers_swap(log_edit_producers(log), &load->producers);
    log->producers_loaded = true;
    append_time_tracker_init(log, &load->append_times, load->append_times_synced);
    /* Unlike in Kafka, the local log start offset is no lower bound: the segments below it may have
     * been lost before they were committed. */
    int64_t high_watermark = MAX(facts->checkpoints.high_watermark, log->start);
    log->recovered_high_watermark = high_watermark < log->assigned ? high_watermark : log->assigned;
    log->high_watermark = log->recovered_high_watermark;
    producers_on_high_watermark(log_edit_producers(log), log->high_watermark);
    producer_memory_recount(log);
    log->created = !load->fresh;
    if (log->created) {
        dir_entry_mark_stored(log->dir, log->entry);
    }
    log->entry->topic_id = log->topic_id;
    removal_init(log, &load->removal);
    if (facts->files.has_set_aside) {
        discarded_on_added(log);
    }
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
           error == ERR_NO_SPACE || error == ERR_CANCELLED || error == ERR_UNSUPPORTED;
}

static void report_opened(struct log *log, const struct log_open_result *opened)
{
    struct log_opening opening = *log->opening;
    end_opening(log);
    opening.done(log->owner.ctx, log, opened); /* This may free the log. */
}

/* Logs the verdicts that the list of damage does not cover. */
static void report_verdicts(struct log *log, const struct load *load)
{
    FOR_EACH(range, load->plan.ranges, load->plan.count) {
        if (range->action == ACTION_SET_ASIDE) {
            log_report(log, LOGGER_WARN,
                       "%s ends at offset %" PRId64 ", and no file shows whether the records after "
                       "the flaw there were acknowledged. They are copied from other replicas "
                       "where those exist. %s/*" DISCARDED_SUFFIX " %s",
                       log->name, range->first_offset, log->path,
                       load->lacked_space_to_keep ? "lacks some of them, because the disk is full"
                                                  : "keeps them for log.set.aside.retention.ms");
        } else if (range->action == ACTION_REPORT && range->next_offset == INT64_MAX) {
            log_report(log, LOGGER_WARN,
                       "%s ends at offset %" PRId64 ", and no offset checkpoint confirms that. Any "
                       "later records are copied from other replicas where those exist",
                       log->name, range->first_offset);
        } else if (range->action == ACTION_REPORT) {
            log_report(log, LOGGER_WARN,
                       "%s opens without the offsets %" PRId64 " to %" PRId64
                       "; %s. If they are needed, restore their segment files",
                       log->name, range->first_offset, range->next_offset - 1,
                       judge_explain(range));
        }
    }
}

static void load_finished(struct task *task)
{
    struct load *load = CONTAINER_OF(task, struct load, task);
    struct log *log = task->log;
    ASSERT(log->state == LOG_OPENING);
    log->dir->opening.running--;
    start_waiting_loads(log->dir);
    load->opened.error = task->error;
    if (task->error != ERR_NONE) {
        load->opened.text = task->text;
    }
    if (task->error == ERR_NONE && log->dir->failed) {
        load->opened.error = log->dir->error;
        load->opened.text = log->dir->text;
    }
    if (log->opening->counted) {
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
        } else if (task->error == ERR_NO_SPACE) {
            set_aside_on_failed_write(log->dir);
        }
        report_opened(log, &load->opened);
        return;
    }
    apply_load(log, load);
    log->state = LOG_OPEN;
    damage_list_adopt(log, &load->damage);
    if (log->config->frees_space) {
        (void)partition_ensure_created(log); /* A full directory creates no partitions. */
    }
    if (log->epoch_file.is_new || log_has_unsaved_epoch(log, log->written)) {
        epoch_checkpoint_schedule(log); /* Persist the epochs that recovery found in the batches. */
    }
    log->entry->clean = load->facts.checkpoints.is_clean && load->opened.truncated_bytes == 0 &&
                        load->opened.recovered_bytes == 0;
    if (log->assigned > load->facts.saved_epochs_end) {
        group_commit_renew_point(log);
    }
    if (segment_checkpointer_has_work(log)) {
        write_queue_schedule(log);
    }
    log_report_rebuilt_files(log, &load->rebuilt);
    if (load->restored_headers > 0) {
        log_report(log, LOGGER_WARN,
                   "restored the damaged headers of %" PRId64 " batches of %s; check the disk",
                   load->restored_headers, log->name);
    }
    if (load->opened.truncated_bytes > 0) {
        log_report(log, LOGGER_WARN,
                   "recovered %s: truncated %" PRId64
                   " bytes that do not continue the log; it ends at offset %" PRId64 " (%" PRId64
                   " bytes were checked)",
                   log->name, load->opened.truncated_bytes, log->assigned,
                   load->opened.recovered_bytes);
    }
    report_verdicts(log, load);
    report_opened(log, &load->opened);
}

/* Copies the partition's checkpointed offsets and manifest entries into the load job. */
static void copy_entry(struct load *load, const struct log *log)
{
    struct dir_entry *entry = log->entry;
    struct log_traits *traits = &load->facts.traits;
    struct checkpointed_offsets *points = &load->facts.checkpoints;
    load->fresh = !entry->on_disk && log->append_worker != ENV_WORKER_META;
    load->counted = log->opening->counted;
    points->is_clean = entry->clean;
    traits->is_metadata_log = strcmp(log->name, "__cluster_metadata-0") == 0;
    load->is_synced = entry->is_synced && !traits->is_metadata_log;
    entry->is_synced = false;
    load->had_write_failure = log->dir->had_write_failure;
    load->manifest = entry->manifest;
    points->manifest = entry->manifest;
    points->manifest_count = entry->manifest_count;
    entry->manifest = NULL;
    dir_entry_clear_manifest(entry);
    /* A log that was ever compacted may have offset gaps. */
    traits->is_compacted = log->config->compacted || entry->first_dirty_offset >= 0;
    if (!load->fresh && !points->is_clean) {
        points->commit = dir_commits_recovered(log->dir, entry);
    }
    points->recovery_point = entry->recovery_point;
    points->high_watermark = entry->high_watermark < 0 ? 0 : entry->high_watermark;
    points->start_offset = entry->start < 0 ? 0 : entry->start;
}

static struct load *load_new(struct log *log)
{
    static const struct task_ops task_ops = {load_run, load_finished, load_release};
    struct load *load = task_new(sizeof *load, log->dir, log, &task_ops);
    const struct log_config *config = log->config;
    load->id_file.topic_id = log->topic_id;
    load->id_file.is_required = config->needs_topic_id;
    load->id_file.is_set_aside = held_logs_has_replica(log);
    load->verify = config->verify;
    load->owner = log_segment_checkpoint_owner(log);
    load->now_ms = env_timestamp_ms(log->env);
    load->facts.traits =
        (struct log_traits){.is_only_compacted = config->compacted && !config->cleanup_delete,
                            .is_tiered = config->tiered,
                            .may_lack_start = config->tiered || config->remote_delete_on_disable,
                            .keeps_damage = log->owner.events->damaged != NULL,
                            .sets_aside = config->set_aside_retention_ms > 0,
                            .epoch_limit = config->epoch_limit,
                            .index_interval_bytes = config->index_interval_bytes};
    return load;
}

static void set_path(struct log *log)
{
    mem_free(log->path);
    log->path = path_join(log->dir->path, log->entry->name);
    log->name = strrchr(log->path, '/') + 1;
}

void log_change_dir(struct log *log, struct log_dir *dir, struct dir_entry *entry)
{
    const struct log_config *config = intern(&dir->shared, log->config, sizeof *config);
    const struct log_events *events = intern(&dir->shared, log->owner.events, sizeof *events);
    intern_release(&log->dir->shared, log->config);
    intern_release(&log->dir->shared, log->owner.events);
    log->config = config;
    log->owner.events = events;
    producer_expiry_cancel(log);
    segment_checkpointer_cancel(log);
    log->dir = dir;
    log->entry = entry;
    set_path(log);
    list_remove(&log_activate(log)->node);
    list_push(&dir->active.logs, &log_activate(log)->node);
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
    struct log *log = MEM_NEW(struct log, .dir = dir, .env = dir->env);
    log->entry = dir_find_or_add_entry(dir, topic, partition);
    ASSERT(log->entry->log == NULL);
    log->entry->log = log;
    log->topic_id = *topic_id;
    set_path(log);
    log->config = intern(&dir->shared, config, sizeof *config);
    log->append_worker = append;
    log->has_followers = append == ENV_WORKER_META;
    log->commit_worker = commit;
    log->owner.events = intern(&dir->shared, events, sizeof *events);
    log->opening = mem_zalloc(sizeof *log->opening);
    log->opening->log = log;
    log->opening->done = opened;
    log->opening->counted = log->entry->on_disk && append != ENV_WORKER_META;
    dir->loads.started += log->opening->counted;
    log->owner.ctx = ctx;
    log_init_optional_state(log);
    set_priority(log, initial_priority(log));
    list_push(&dir->opening.blocked, &log->opening->node);
    log_open_step(log);
    return log;
}

void log_open_step(struct log *log)
{
    if (log->opening == NULL || list_empty(&log->opening->node)) {
        return;
    }
    struct log_dir *dir = log->dir;
    const struct dir_entry *entry = log->entry;
    bool awaits_checkpoint =
        held_logs_delay_open(log) ||
        (!entry->on_disk && dir->checkpoints.completed < dir->checkpoints.purge);
    bool cannot_wait = awaits_checkpoint && dir->space.full && dir->shutting_down;
    list_remove(&log->opening->node);
    if (!dir->failed && (entry->renaming || (awaits_checkpoint && !cannot_wait))) {
        list_push(&dir->opening.blocked, &log->opening->node);
        return;
    }
    if (!may_start_load(dir, (int)log->opening->priority)) {
        list_push(&dir->opening.waiting[log->opening->priority], &log->opening->node);
        return;
    }
    dir->opening.running++;
    struct load *load = load_new(log);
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
    arbiter_submit(&load->task, ACCESS_LOAD, NULL, log_queue(log, LOG_QUEUE_BULK));
}

void log_destroy(struct log *log)
{
    cleaner_discard(log);
    discarded_forget(log, NULL);
    env_post_cancel(log->env, &log_activate(log)->events.post);
    env_post_cancel(log->env, &log_activate(log)->closing.post);
    env_post_cancel(log->env, &log_activate(log)->writer.post);
    group_commit_cancel(log);
    sync_group_leave(&log_activate(log)->writer.sync);
    sync_group_leave(&log_activate(log)->creation);
    sync_group_leave(&log_activate(log)->epoch_write);
    list_remove(&log_activate(log)->writer.file_wait_node);
    file_cache_unreserve(log);
    env_tasks_free(&log_activate(log)->tasks);
    write_queue_drop(log, -1);
    for (size_t i = 0; i < log->segment_count; i++) {
        segment_free(log->segments[i]);
    }
    mem_free(log->segments);
    damage_list_free(log);
    position_cache_free(&log->positions);
    epochs_free(&log->epochs);
    log_clear_producers(log);
    mem_free(log->append_times);
    log_clear_truncation(log);
    removal_destroy(log);
    log_activity_free(log);
    if (log->opening != NULL) {
        end_opening(log);
    }
    intern_release(&log->dir->shared, log->config);
    intern_release(&log->dir->shared, log->owner.events);
    mem_free(log->error_text);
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
    log->config = intern_replace(&log->dir->shared, log->config, config, sizeof *config);
    if (!log->config->compacted) {
        cleaner_cancel(log); /* cleanup.policy does not include "compact", so stop compacting. */
    }
    if (log->state == LOG_OPEN && !log->config->tiered) {
        log_advance_start(log, log->local_start);
    }
    if (log->epoch_file.is_new) {
        epoch_checkpoint_schedule(log);
    }
    if (log->state == LOG_OPEN && log->written > log->durable) {
        group_commit_schedule(log);
    }
}
