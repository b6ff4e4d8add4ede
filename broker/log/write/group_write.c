/* Writes the queued batches of many logs in one job: either a write round, or the first half of a
 * group commit (group_commit.c).
 *
 * Happy path: each log contributes the batches that are queued for one segment. The job's
 * completion advances the log end offsets. Batches appended meanwhile form the next round. A large
 * round is divided among several threads.
 *
 * Failure modes: on a full disk the partial write is undone and the remaining writes are skipped.
 * Their batches return to the head of their queues, to be written at the same positions
 * (disk_full.c). Any other error takes the directory offline, and recovery removes the partial
 * write at the next start. */
#include "broker/log/write/group_write.h"

#include "broker/log/log_internal.h"
#include "common/base/uninitialized.h"

enum {
    BATCHES_PER_CALL = 256,
    SPACE_CHECKS_PER_RESERVE = 16,
    PART_MIN_BYTES = 1 << 20, /* Copying this takes far longer than waking a thread. */
    /* Only large segments are preallocated, because a segment that is
     * rolled before it is full keeps the rest of its last step. */
    PREALLOCATE_STEP_BYTES = 2 << 20,
    PREALLOCATE_MIN_POSITION = 16 << 20
};

/* A write that enters a new step of the file preallocates up to the end of that step. */
static int64_t bytes_to_preallocate(const struct log *log, const struct segment_write *write)
{
    int64_t step = (write->position + write->bytes) / PREALLOCATE_STEP_BYTES;
    int64_t end = (step + 1) * PREALLOCATE_STEP_BYTES;
    end = end < log->config->segment_bytes ? end : log->config->segment_bytes;
    bool due = step > write->position / PREALLOCATE_STEP_BYTES && end > write->position &&
               write->position >= PREALLOCATE_MIN_POSITION;
    return due ? end - write->position : 0;
}

/* Another program can fill the disk at any time, and a second of writes can exceed the reserved
 * space. A write therefore also measures if its bytes have taken the estimate into a new step. */
static bool is_space_check_due(const struct log *log, int64_t charged_bytes)
{
    int64_t step_bytes =
        MAX(log_reserved_bytes(log->dir->space.total_bytes) / SPACE_CHECKS_PER_RESERVE, 1);
    return log->state == LOG_OPEN && !disk_space_may_use_reserve(log) &&
           log->dir->space.free_bytes % step_bytes + charged_bytes >= step_bytes;
}

/* Schedules a sync of every log regardless of flush.messages, because only synced files can be
 * evicted from the cache. */
static void sync_all_logs(struct log_dir *dir)
{
    journal_request_checkpoint(dir);
    LIST_FOREACH(node, &dir->active.logs) {
        group_commit_schedule(active_log_of(node));
    }
}

static void wait_for_slot(struct log *log)
{
    struct log_dir *dir = log->dir;
    bool first = list_empty(&dir->files.waiting_logs);
    list_remove(&log_activate(log)->writer.file_wait_node);
    list_push(&dir->files.waiting_logs, &log_activate(log)->writer.file_wait_node);
    if (first) {
        sync_all_logs(dir);
        env_timer_after(dir->env, &dir->files.retry_timer, FILE_CACHE_RETRY_MS);
    }
    group_commit_schedule(log);
    file_cache_wake_logs(dir);
}

bool segment_write_prepare(struct log *log, struct sync_item *item)
{
    if (!write_queue_is_ready(log)) {
        return false;
    }
    if (!file_cache_reserve(log)) {
        wait_for_slot(log);
        return false;
    }
    struct segment_write *write = &item->write;
    struct segment *segment = write_queue_first(log)->segment;
    *write = (struct segment_write){.segment = segment,
                                    .base_offset = segment->base_offset,
                                    .position = write_queue_first(log)->position,
                                    .create = segment->file == NULL && !segment->exists};
    if (segment->file != NULL) {
        write->file = env_file_ref(segment->file);
    } else {
        write->path = segment_path(log->path, segment->base_offset, ".log");
    }
    list_init(&write->batches);
    struct pending_batch *pending;
    while ((pending = write_queue_first(log)) != NULL && pending->segment == segment) {
        write->bytes += (int64_t)pending->batch.size;
        write->end_offset = batch_next_offset(&pending->batch);
        write->has_gaps |= pending->batch.base_offset > pending->previous_end;
        list_remove(&pending->node);
        list_push(&write->batches, &pending->node);
    }
    const struct txns *aborted = &log->producers->aborted;
    write->has_aborted_txns = txns_count_below(aborted, segment->end_offset) >
                              txns_count_below(aborted, segment->base_offset);
    write->writes_gap_index = write->has_gaps || (write->position == 0 && log->config->compacted);
    if (write->writes_gap_index || write->has_aborted_txns) {
        write->log_path = mem_strdup(log->path);
    }
    write->is_space_in_doubt = disk_space_charge(log, write->bytes);
    write->checks_space = write->is_space_in_doubt || is_space_check_due(log, write->bytes);
    write->reserve_quarters = log->config->frees_space ? 2 : disk_space_may_use_reserve(log);
    write->preallocate_bytes =
        log->config->frees_space || (log->config->tiered && log->dir->space.full)
            ? 0
            : bytes_to_preallocate(log, write);
    file_cache_mark_busy(segment);
    log_activate(log)->writer.busy = true;
    log->entry->clean = false;
    return true;
}

static enum err check_free_space(struct segment_write *write, struct env_fs *fs, const char *path,
                                 struct err_text *text)
{
    enum err e = env_fs_space(fs, path, &write->free_bytes, &write->total_bytes, text);
    int64_t reserved = log_reserved_bytes(write->total_bytes) * (4 - write->reserve_quarters) / 4;
    write->free_bytes -= write->bytes;
    if (e == ERR_NONE && reserved > 0 && write->free_bytes < reserved) {
        e = ERR_FAIL(
            text, ERR_NO_SPACE,
            "the write would use the last %lld bytes of the disk, which are reserved for metadata",
            (long long)reserved);
    }
    return e;
}

/* Adds the batches to the segment's gap index. If their offsets have a gap, as in 5, 6, 9, the
 * index is synced before the batches are written. Only a follower that copies a compacted log
 * writes such gaps, so producers never wait for this sync. */
static enum err write_gap_index(struct segment_write *write, struct env_fs *fs,
                                struct err_text *text)
{
    struct gap_writer writer;
    gap_writer_resume(&writer, fs, write->log_path, write->base_offset,
                      CONTAINER_OF(write->batches.next, struct pending_batch, node)->previous_end);
    LIST_FOREACH(node, &write->batches) {
        const struct batch *batch = &CONTAINER_OF(node, struct pending_batch, node)->batch;
        gap_writer_add(&writer, fs, batch->base_offset, batch_next_offset(batch));
    }
    return gap_writer_finish(&writer, fs, write->has_gaps, text);
}

/* The program that removed a segment may have removed its .txnindex too. If the segment returned
 * alone, recovery would take the aborted records below the producer snapshot for committed. */
static enum err require_txn_index(const struct segment_write *write, struct env_fs *fs,
                                  struct err_text *text)
{
    return write->has_aborted_txns
               ? txns_require_index(fs, write->log_path, write->base_offset, text)
               : ERR_NONE;
}

static enum err open_segment(struct segment_write *write, struct env_fs *fs, struct err_text *text)
{
    int flags = ENV_OPEN_WRITE | (write->create ? ENV_OPEN_CREATE : 0);
    enum err e = env_fs_open(fs, write->path, flags, &write->file, text);
    if (e != ERR_NOT_FOUND) {
        return e;
    }
    RETURN_IF_ERROR(require_txn_index(write, fs, text));
    write->create = true; /* The earlier batches become a hole, which is damage. */
    return env_fs_open(fs, write->path, flags | ENV_OPEN_CREATE, &write->file, text);
}

static enum err write_and_relink(struct segment_write *write, struct env_fs *fs,
                                 struct err_text *text)
{
    struct list *node = write->batches.next;
    while (node != &write->batches) {
        UNINITIALIZED struct env_iov iov[BATCHES_PER_CALL];
        int count = 0;
        int64_t position = CONTAINER_OF(node, struct pending_batch, node)->position;
        for (; count < BATCHES_PER_CALL && node != &write->batches; node = node->next) {
            const struct pending_batch *pending = CONTAINER_OF(node, struct pending_batch, node);
            iov[count++] = (struct env_iov){pending->buf->data + pending->at, pending->batch.size};
        }
        RETURN_IF_ERROR(env_fs_write(fs, write->file, iov, count, position, text));
    }
    /* Records in a removed file would be acknowledged, and would vanish with the process. */
    if (env_fs_is_removed(fs, write->file)) {
        RETURN_IF_ERROR(require_txn_index(write, fs, text));
        RETURN_IF_ERROR(env_fs_relink(fs, write->file, text));
        write->was_relinked = true;
    }
    return ERR_NONE;
}

static enum err write_batches(struct segment_write *write, struct env_fs *fs, struct err_text *text)
{
    if (write->preallocate_bytes > 0) {
        env_fs_will_write(fs, write->file, write->position, write->preallocate_bytes);
    }
    env_fs_watch(fs, write->file);
    enum err e = write_and_relink(write, fs, text);
    if (e == ERR_NO_SPACE) {
        /* Leave the space of the partial write to the metadata log. An error is harmless, because
         * the retry overwrites the same bytes. */
        (void)env_fs_truncate(fs, write->file, write->position, NULL);
    }
    return e;
}

enum err segment_writes_run(const struct sync_part *part, struct env_fs *fs, struct err_text *text)
{
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < part->item_count; i++) {
        struct segment_write *write = &part->items[i].write;
        if (write->segment == NULL) {
            continue;
        }
        if (write->checks_space) {
            e = check_free_space(write, fs, part->round->task.path, text);
        }
        if (e == ERR_NONE && write->file == NULL) {
            e = open_segment(write, fs, text);
        }
        if (e == ERR_NONE && write->writes_gap_index) {
            e = write_gap_index(write, fs, text);
        }
        if (e == ERR_NONE) {
            e = write_batches(write, fs, text);
        }
        write->succeeded = e == ERR_NONE;
    }
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

static void handle_full_disk(struct log *log, struct sync_item *item)
{
    struct err_text text = item->round->task.text;
    err_wrap(&text, "cannot append to %s", log->name);
    if (log->state == LOG_CLOSING) {
        log_fail_alone(log, ERR_NO_SPACE, &text);
        return;
    }
    write_queue_put_back(log, &item->write.batches);
    disk_space_mark_full(log->dir, &text);
    disk_space_notify_blocked(log);
}

static void advance_log_end(struct log *log, const struct segment_write *write)
{
    int64_t end = write->end_offset;
    if (log_is_truncating(log) &&
        (log->truncation->state == TRUNCATION_FULL || end > log->truncation->offset)) {
        end = log->truncation->offset;
    }
    if (end > log->written) {
        log->written = end;
        log_notify_owner(log, LOG_EVENT_WRITTEN);
        epoch_checkpoint_schedule(log);
    }
}

bool segment_write_finish(struct log *log, struct sync_item *item, bool synced)
{
    struct segment_write *write = &item->write;
    if (write->was_relinked) {
        log_report(log, LOGGER_WARN,
                   "restored %s/%020lld.log, which another program removed while it was open; use "
                   "retention or DeleteRecords to remove records",
                   log->path, (long long)write->base_offset);
    }
    struct segment *segment = write->segment;
    log_activate(log)->writer.busy = false;
    file_cache_unreserve(log);
    if (log->failed) {
        return false;
    }
    log_activate(log)->writer.lacks_space = !write->succeeded;
    if (!write->succeeded) {
        handle_full_disk(log, item);
        return false;
    }
    if (write->checks_space) {
        dir_record_space(log->dir, write->free_bytes, write->total_bytes);
    }
    segment->exists = true;
    segment->written = write->position + write->bytes;
    segment->dirty = segment->dirty || !synced;
    segment->name_dirty = segment->name_dirty || write->create;
    if (segment->file == NULL) {
        file_cache_put(log, segment, write->file);
        write->file = NULL;
    }
    log_activate(log)->commit.pending_bytes += synced ? 0 : write->bytes;
    journal_on_write(log, write, synced);
    advance_log_end(log, write);
    write_queue_schedule(log);
    return true;
}

static void finish_item(struct log *log, struct sync_item *item, enum err error)
{
    (void)error; /* A failed round has already taken the log offline. */
    log_schedule_close_step(log);
    if (segment_write_finish(log, item, false)) {
        group_commit_schedule(log);
    }
}

static bool is_short(const struct log_dir *dir UNUSED)
{
    return true; /* A write only copies to the page cache. */
}

/* A write that may well find the disk full must stop the later ones, so its round is not split. */
static size_t count_parts(const struct sync_round *round)
{
    int64_t bytes = 0;
    FOR_EACH(item, round->items, round->item_count) {
        if (item->write.is_space_in_doubt) {
            return 1;
        }
        bytes += item->write.bytes;
    }
    return (size_t)(bytes / PART_MIN_BYTES);
}

const struct sync_group_ops group_write_ops = {.error_prefix = "cannot append",
                                               .max_items = SYNC_ROUND_MAX_LOGS,
                                               .is_short = is_short,
                                               .prepare = segment_write_prepare,
                                               .count_parts = count_parts,
                                               .run_part = segment_writes_run,
                                               .finish = finish_item};
