/* Creates partition directories on their first write, in batches.
 *
 * Happy path: a round creates each directory with its partition.metadata and syncs them. The logs'
 * write queues then resume.
 *
 * Crash safety: no segment is created before that sync. A directory with an incomplete
 * partition.metadata therefore has no data, and load.c repairs it.
 *
 * Failure modes: a full disk delays the creation. If a directory with segments has appeared while
 * the broker was running, only that log fails. Any other error takes the log directory offline. */
#include "broker/log/format/checked_file.h"
#include "broker/log/log_internal.h"

/* Creates a partition directory and its partition.metadata. An existing directory without segments
 * is reused, because an interrupted attempt may have left it. */
static enum err create_directory(struct sync_item *item, struct env_fs *fs, bool sync,
                                 struct err_text *text)
{
    enum err e = env_fs_mkdir(fs, item->path, text);
    if (e == ERR_EXISTS) {
        struct offset_list bases = {0};
        e = segment_list_offsets(fs, item->path, SEGMENT_RECORDS, &bases, text);
        item->has_segments = bases.count > 0;
        mem_free(bases.items);
        if (e == ERR_NONE && !item->has_segments) { /* An old copy would override the new file. */
            e = file_remove_in(fs, item->path, PARTITION_METADATA_FILE CHECKED_COPY_SUFFIX, text);
        }
    }
    if (e != ERR_NONE || item->has_segments) {
        return e;
    }
    AUTO_FREE char *path = path_join(item->path, PARTITION_METADATA_FILE);
    RETURN_IF_ERROR(file_put(fs, path, item->content.data, item->content.size, sync, text));
    RETURN_IF_ERROR(partition_put_id_copy(item, fs, sync, text));
    if (sync) {
        RETURN_IF_ERROR(env_fs_sync_dir(fs, item->path, text));
    }
    return ERR_NONE;
}

/* Removes the partly created partition directories when the disk is full, to leave as much space as
 * possible for the metadata log. */
static void remove_directories(const struct sync_item *items, size_t count, struct env_fs *fs)
{
    for (size_t i = 0; i < count; i++) {
        if (!items[i].has_segments) {
            (void)file_remove_in(fs, items[i].path, PARTITION_METADATA_FILE CHECKED_COPY_SUFFIX,
                                 NULL);
            (void)file_remove_in(fs, items[i].path, PARTITION_METADATA_FILE, NULL);
            (void)env_fs_rmdir(fs, items[i].path, NULL);
        }
    }
}

static enum err run_round(struct sync_round *round, struct env_fs *fs, struct err_text *text)
{
    bool use_syncfs = round->lock != NULL;
    size_t attempted = 0;
    enum err e = ERR_NONE;
    for (; e == ERR_NONE && attempted < round->item_count; attempted++) {
        e = create_directory(&round->items[attempted], fs, !use_syncfs, text);
    }
    if (e == ERR_NO_SPACE) {
        remove_directories(round->items, attempted, fs);
    }
    RETURN_IF_ERROR(e);
    return use_syncfs ? sync_all(fs, round->lock, text)
                      : env_fs_sync_dir(fs, round->task.dir->path, text);
}

static void reject_existing_directory(struct log *log)
{
    struct err_text text;
    err_set(&text,
            "cannot create partition directory %s: a directory with log segments appeared at that "
            "path after startup. Move it away, or restart the broker to load it",
            log->path);
    /* Record that the unexpected directory exists, so that it can later be renamed as a stray
     * replica. */
    dir_entry_mark_stored(log->dir, log->entry);
    log->entry->topic_id = uuid_zero();
    log_fail_alone(log, ERR_EXISTS, &text);
}

static void finish_item(struct log *log, struct sync_item *item, enum err error)
{
    ASSERT(!log->created);
    if (error == ERR_NONE && item->has_segments) {
        reject_existing_directory(log);
    } else if (error == ERR_NONE) {
        log->created = true;
        log->epoch_file.is_new = uuid_is_zero(&item->copied_id);
        log->epoch_file.is_deferred = true;
        dir_entry_mark_stored(log->dir, log->entry);
        write_queue_schedule(log);
    } else if (error == ERR_NO_SPACE) {
        disk_space_notify_blocked(log);
    }
    log_schedule_close_step(log);
}

static bool prepare_item(struct log *log, struct sync_item *item)
{
    item->path = mem_strdup(log->path);
    item->copied_id = log_may_defer_files(log) ? uuid_zero() : log->topic_id;
    partition_metadata_format(&log->topic_id, &item->content);
    return true;
}

static bool is_blocked(const struct log_dir *dir)
{
    return dir->failed || dir->space.full;
}

bool partition_ensure_created(struct log *log)
{
    if (!log->created && log->activity->creation.state != SYNC_RUNNING) {
        sync_group_join(&log->dir->partition_creator, &log_activate(log)->creation);
    }
    return log->created;
}

const struct sync_group_ops partition_create_ops = {.error_prefix =
                                                        "cannot create partition directories",
                                                    .max_items = SYNC_ROUND_MAX_LOGS,
                                                    .retries_when_full = true,
                                                    .is_blocked = is_blocked,
                                                    .prepare = prepare_item,
                                                    .run = run_round,
                                                    .finish = finish_item};
