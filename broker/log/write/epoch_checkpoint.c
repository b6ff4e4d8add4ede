/* Writes the leader-epoch-checkpoint files of many logs together, because a broker can become the
 * leader of thousands of partitions at once.
 *
 * Happy path: a log is queued when its file lacks an epoch that has records. One job writes
 * temporary files for the queued logs, syncs them, renames them and syncs again. Until then, the
 * logs' recovery points do not advance. A truncation waits for a running job.
 *
 * A new log defers this file and the copy of partition.metadata, because its commit point holds the
 * content of both. Its recovery point stays at 0 meanwhile, so any broker rebuilds the epochs after
 * a crash. The files are written when log_may_defer_files() no longer holds, when the scrubber
 * reaches the log, or when it closes.
 *
 * Failure modes: a full disk delays the write, unless local retention needs it in order to free
 * space. Any other error takes the directory offline. */
#include "broker/log/format/checked_file.h"
#include "broker/log/log_internal.h"

enum { DEFER_MAX_BYTES = 1 << 20 };

static enum err save_each(struct sync_round *round, struct env_fs *fs, struct err_text *text)
{
    FOR_EACH(item, round->items, round->item_count) {
        RETURN_IF_ERROR(partition_put_id_copy(item, fs, true, text));
        RETURN_IF_ERROR(
            checked_file_replace(fs, item->path, EPOCH_CHECKPOINT_FILE, &item->content, text));
    }
    return ERR_NONE;
}

/* Runs one of the two passes that replace the leader-epoch-checkpoint files of many logs. The first
 * pass stages the files; the second (`commit`) renames them into place. Each pass ends with one
 * syncfs. */
static enum err put_each(struct sync_round *round, struct env_fs *fs, bool commit,
                         struct err_text *text)
{
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < round->item_count; i++) {
        const struct sync_item *item = &round->items[i];
        AUTO_FREE char *path = path_join(item->path, EPOCH_CHECKPOINT_FILE);
        e = commit ? checked_file_commit(fs, path, text)
                   : checked_file_stage(fs, path, &item->content, false, text);
        if (e == ERR_NONE && !commit) {
            e = partition_put_id_copy(item, fs, false, text);
        }
    }
    RETURN_IF_ERROR(e);
    return sync_all(fs, round->lock, text);
}

/* Removes the staged files when the disk is full, to leave as much space as possible for the
 * metadata log. */
static void remove_temp_files(const struct sync_round *round, struct env_fs *fs)
{
    for (size_t i = 0; i < round->item_count; i++) {
        AUTO_FREE char *path = path_join(round->items[i].path, EPOCH_CHECKPOINT_FILE);
        checked_file_unstage(fs, path);
        if (!uuid_is_zero(&round->items[i].copied_id)) {
            (void)file_remove_in(fs, round->items[i].path,
                                 PARTITION_METADATA_FILE CHECKED_COPY_SUFFIX, NULL);
        }
    }
}

static enum err run_round(struct sync_round *round, struct env_fs *fs, struct err_text *text)
{
    if (round->lock == NULL) {
        return save_each(round, fs, text);
    }
    enum err e = put_each(round, fs, false, text);
    if (e == ERR_NONE) {
        e = put_each(round, fs, true, text);
    }
    if (e == ERR_NO_SPACE) {
        remove_temp_files(round, fs);
    }
    return e;
}

static void finish_item(struct log *log, struct sync_item *item, enum err error)
{
    /* If the log was truncated while leader-epoch-checkpoint was being written, the file may be
     * stale and must be written again. */
    bool up_to_date = error == ERR_NONE && item->generation == log->generation;
    if (up_to_date && !log->epoch_file.dirty) {
        log->epoch_file.end_offset = item->end_offset;
        /* If the latest leader epoch has no records yet, keep leader-epoch-checkpoint marked as
         * dirty. It is rewritten after that epoch's first record. */
        up_to_date = log->epochs.count == 0 ||
                     log->epochs.entries[log->epochs.count - 1].start_offset < item->end_offset;
    }
    log->epoch_file.dirty = log->epoch_file.dirty || !up_to_date;
    log->epoch_file.is_new = log->epoch_file.is_new && error != ERR_NONE;
    arbiter_release(log, &log_activate(log)->epoch_claim);
    epoch_checkpoint_schedule(log);
}

bool log_may_defer_files(const struct log *log)
{
    bool has_one_epoch =
        log->epochs.count < 2 || log->epochs.entries[1].start_offset >= log->written;
    bool was_only_appended = log->generation == 0 && log->start == 0 && log->damage == NULL;
    return log->config->flush_messages == 1 && !log->config->tiered &&
           log->append_worker != ENV_WORKER_META && has_one_epoch && was_only_appended &&
           log->segment_count <= 1 && log->bytes <= DEFER_MAX_BYTES;
}

static bool needs_write(const struct log *log)
{
    bool is_writable =
        log->state == LOG_OPEN || (log->epoch_file.is_new && log->state == LOG_CLOSING &&
                                   log->activity->closing.state == CLOSING_IDLE);
    if (!log->created || log->failed || !is_writable || !arbiter_admits(log, ACCESS_EPOCHS, NULL) ||
        (log->dir->space.full && !log->epoch_file.is_urgent)) {
        return false;
    }
    if (log->epoch_file.is_new) {
        return !log->epoch_file.is_deferred || !log_may_defer_files(log);
    }
    /* An epoch without records does not need to be written yet. */
    return log->epoch_file.dirty &&
           (log->epochs.count == 0 || log_has_unsaved_epoch(log, log->written) ||
            log->epochs.entries[log->epochs.count - 1].start_offset < log->written);
}

void epoch_checkpoint_truncate(struct log *log, int64_t offset)
{
    bool in_file = !log->epoch_file.dirty || offset < log->epoch_file.end_offset;
    if (epochs_truncate_end(&log->epochs, offset)) {
        log->epoch_file.dirty = true;
        log->epoch_file.end_offset = in_file ? 0 : log->epoch_file.end_offset;
    }
    /* leader-epoch-checkpoint is now valid only up to the truncation offset. */
    log->epoch_file.end_offset = MIN(log->epoch_file.end_offset, offset);
}

void epoch_checkpoint_schedule(struct log *log)
{
    if (needs_write(log) && log->activity->epoch_write.state == SYNC_IDLE) {
        sync_group_join(&log->dir->epoch_writer, &log_activate(log)->epoch_write);
    }
}

bool log_write_deferred_files(struct log *log)
{
    if (!log->epoch_file.is_new) {
        return false;
    }
    log->epoch_file.is_deferred = false;
    epoch_checkpoint_schedule(log);
    return log->activity->epoch_write.state != SYNC_IDLE;
}

static bool prepare_item(struct log *log, struct sync_item *item)
{
    if (!needs_write(log)) {
        log_schedule_close_step(log);
        return false;
    }
    arbiter_claim(log, &log_activate(log)->epoch_claim, ACCESS_EPOCHS, NULL);
    item->end_offset = log->assigned;
    item->path = mem_strdup(log->path);
    item->copied_id = log->epoch_file.is_new ? log->topic_id : uuid_zero();
    log->epoch_file.writes++;
    epochs_format(&log->epochs, &item->content);
    log->epoch_file.dirty = false;
    log->epoch_file.is_urgent = false;
    return true;
}

const struct sync_group_ops epoch_checkpoint_ops = {.error_prefix =
                                                        "cannot write leader epoch checkpoints",
                                                    .max_items = SYNC_ROUND_MAX_LOGS,
                                                    .retries_when_full = true,
                                                    .is_blocked = log_dir_failed,
                                                    .prepare = prepare_item,
                                                    .run = run_round,
                                                    .finish = finish_item};

enum err partition_put_id_copy(const struct sync_item *item, struct env_fs *fs, bool sync,
                               struct err_text *text)
{
    if (uuid_is_zero(&item->copied_id)) {
        return ERR_NONE;
    }
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(item->path, PARTITION_METADATA_FILE);
    partition_metadata_format(&item->copied_id, &content);
    return checked_file_put_copy(fs, path, &content, sync, text);
}
