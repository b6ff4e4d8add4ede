/* The epoch cache's file of each log, of many at once: when a broker comes to lead thousands of
 * partitions each gets a new epoch and, with its first record, a new file.
 *
 * Happy path: a log whose file lacks an epoch that has records asks here; a job takes all that ask,
 * writes each new file beside the old, syncs them (one by one when they are few, by one call when
 * they are many), renames each over the old and syncs the names in the same way.
 *
 * Failure modes: no room: they ask again when there is some; anything else takes the directory
 * offline. Until its file is kept, an epoch holds the recovery point back (dir_checkpoints.c) and a
 * cut waits (truncate.c). */
#include "broker/log/log_internal.h"
#include "common/base/assert.h"

static enum err save_each(struct sync_round *round, struct env_fs *fs, struct err_text *text)
{
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < round->item_count; i++) {
        const struct sync_item *item = &round->items[i];
        e = env_fs_replace(fs, item->path, item->content.data, item->content.size, text);
    }
    return e;
}

/* `rename`: the files written before by this same function take their names. */
static enum err put_each(struct sync_round *round, struct env_fs *fs, bool rename,
                         struct err_text *text)
{
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < round->item_count; i++) {
        const struct sync_item *item = &round->items[i];
        struct bytes beside = {0};
        bytes_printf(&beside, "%s.tmp", item->path);
        const char *path = (const char *)beside.data;
        e = rename ? env_fs_rename(fs, path, item->path, text)
                   : file_put(fs, path, item->content.data, item->content.size, false, text);
        bytes_free(&beside);
    }
    return e == ERR_NONE ? sync_all(fs, round->lock, text) : e;
}

/* A block each, which on a full disk the metadata log may need (see write_queue.c). */
static void give_back(const struct sync_round *round, struct env_fs *fs)
{
    for (size_t i = 0; i < round->item_count; i++) {
        struct bytes beside = {0};
        bytes_printf(&beside, "%s.tmp", round->items[i].path);
        (void)file_remove(fs, (const char *)beside.data, NULL);
        bytes_free(&beside);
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
        give_back(round, fs);
    }
    return e;
}

static void finish_item(struct log *log, const struct sync_item *item, enum err error)
{
    /* Cut meanwhile, the file may be right and yet not known to be: without another save the
     * recovery point would wait for it until the next epoch. */
    bool kept = error == ERR_NONE && item->generation == log->generation;
    if (kept && !log->epoch_file.dirty) {
        log->epoch_file.end_offset = item->end_offset;
        /* One that began there is not below it: it is saved again with its first record. */
        kept = log->epochs.count == 0 ||
               log->epochs.entries[log->epochs.count - 1].start_offset < item->end_offset;
    }
    log->epoch_file.dirty = log->epoch_file.dirty || !kept;
    if (log->state != LOG_OPEN) {
        env_post(log->env, &log->closing.post);
    }
    if (!log->failed) {
        epochs_save(log);
        queue_flush_soon(log); /* a cut waits for it */
    }
}

static bool worth_it(const struct log *log)
{
    if (!log->creation.done || !log->epoch_file.dirty ||
        log->epoch_file.sync.state == SYNC_RUNNING || log->failed || log_is_truncating(log) ||
        log->dir->space.full || log->state != LOG_OPEN) {
        return false;
    }
    /* An epoch without records is not worth a write: nothing on disk would be read by it. */
    return log->epochs.count == 0 || epochs_wait(log, log->written) ||
           log->epochs.entries[log->epochs.count - 1].start_offset < log->written;
}

void epochs_cut(struct log *log, int64_t offset)
{
    bool in_file = !log->epoch_file.dirty || offset < log->epoch_file.end_offset;
    if (epochs_truncate_end(&log->epochs, offset)) {
        log->epoch_file.dirty = true;
        log->epoch_file.end_offset = in_file ? 0 : log->epoch_file.end_offset;
    }
    if (log->epoch_file.end_offset > offset) { /* what begins there from now on is in no file */
        log->epoch_file.end_offset = offset;
    }
}

void epochs_save(struct log *log)
{
    if (worth_it(log) && log->epoch_file.sync.state == SYNC_IDLE) {
        sync_group_join(&log->dir->epoch_writer, &log->epoch_file.sync);
    }
}

static bool prepare_item(struct log *log, struct sync_item *item)
{
    if (!worth_it(log)) {
        return false;
    }
    item->end_offset = log->assigned;
    item->path = path_join(log->path, "leader-epoch-checkpoint");
    epochs_format(&log->epochs, &item->content);
    log->epoch_file.dirty = false;
    return true;
}

const struct sync_group_ops epoch_checkpoint_ops = {.error_prefix = "save leader epochs",
                                                    .max_items = TOGETHER_MAX,
                                                    .retries_when_full = true,
                                                    .is_blocked = log_dir_failed,
                                                    .prepare = prepare_item,
                                                    .run = run_round,
                                                    .finish = finish_item};
