/* Partition directories are made when the first bytes are to be written into them, many at once.
 *
 * Happy path: the disk queue of a log that has no directory asks here and waits; a job takes all
 * that ask, makes each directory and its partition.metadata, and syncs the lot: file by file when
 * they are few, the whole file system by one call when they are many. Then the queues go on.
 *
 * A crash meanwhile leaves directories without segments, whose partition.metadata is missing, empty
 * or torn: the next start tells by the missing segments that nothing was ever written there
 * (load.c). No segment is made before the sync: where there is one, the metadata is whole.
 *
 * Failure modes: no room: the directory is full and they ask again (disk_space.c). A directory of
 * that name that has segments already came from outside while the broker ran: that log alone fails.
 * Anything else takes the log directory offline. */
#include "broker/log/log_internal.h"
#include "common/base/assert.h"

static void on_name(void *ctx, const char *name, bool is_dir)
{
    bool *segments = ctx;
    int64_t offset = 0;
    *segments = *segments || (!is_dir && segment_name_parse(name, ".log", &offset));
}

/* What a job before this one left when it found no room is no stranger's. */
static enum err make_one(struct sync_item *item, struct env_fs *fs, bool sync,
                         struct err_text *text)
{
    enum err e = env_fs_mkdir(fs, item->path, text);
    if (e == ERR_EXISTS) {
        e = env_fs_list(fs, item->path, on_name, &item->has_segments, text);
    }
    if (e != ERR_NONE || item->has_segments) {
        return e;
    }
    char *path = path_join(item->path, "partition.metadata");
    e = file_put(fs, path, item->content.data, item->content.size, sync, text);
    if (e == ERR_NONE && sync) {
        e = env_fs_sync_dir(fs, item->path, text);
    }
    mem_free(path);
    return e;
}

/* Each directory takes a block, which on a full disk the metadata log may need (see write_queue.c).
 */
static void give_back(const struct sync_item *items, size_t count, struct env_fs *fs)
{
    for (size_t i = 0; i < count; i++) {
        if (!items[i].has_segments) {
            char *path = path_join(items[i].path, "partition.metadata");
            (void)file_remove(fs, path, NULL);
            (void)env_fs_rmdir(fs, items[i].path, NULL);
            mem_free(path);
        }
    }
}

static enum err run_round(struct sync_round *round, struct env_fs *fs, struct err_text *text)
{
    bool together = round->lock != NULL;
    size_t looked_at = 0;
    enum err e = ERR_NONE;
    for (; e == ERR_NONE && looked_at < round->item_count; looked_at++) {
        e = make_one(&round->items[looked_at], fs, !together, text);
    }
    if (e == ERR_NO_SPACE) {
        give_back(round->items, looked_at, fs);
    }
    if (e == ERR_NONE) {
        e = together ? sync_all(fs, round->lock, text)
                     : env_fs_sync_dir(fs, round->task.dir->path, text);
    }
    return e;
}

static void refuse_foreign(struct log *log)
{
    struct err_text text;
    err_set(&text,
            "directory %s appeared with segments in it while the broker ran, it is not touched: "
            "move it away, or restart to have it opened",
            log->path);
    log->entry->on_disk = true; /* to be set aside, should others go on without it */
    log->entry->topic_id = uuid_zero();
    log_give_up(log, ERR_EXISTS, &text);
}

static void finish_item(struct log *log, const struct sync_item *item, enum err error)
{
    ASSERT(!log->creation.done);
    if (error == ERR_NONE && item->has_segments) {
        refuse_foreign(log);
    } else if (error == ERR_NONE) {
        log->creation.done = true;
        log->entry->on_disk = true;
        queue_flush_soon(log);
    } else if (error == ERR_NO_SPACE) {
        room_wanted(log);
    }
    if (log->state != LOG_OPEN) {
        env_post(log->env, &log->closing.post);
    }
}

static bool prepare_item(struct log *log, struct sync_item *item)
{
    item->path = mem_strdup(log->path);
    partition_metadata_format(&log->topic_id, &item->content);
    return true;
}

static bool is_blocked(const struct log_dir *dir)
{
    return dir->failed || dir->space.full;
}

bool make_ready(struct log *log)
{
    if (!log->creation.done && log->creation.sync.state != SYNC_RUNNING) {
        sync_group_join(&log->dir->partition_creator, &log->creation.sync);
    }
    return log->creation.done;
}

const struct sync_group_ops partition_create_ops = {.error_prefix = "make partition directories",
                                                    .max_items = TOGETHER_MAX,
                                                    .retries_when_full = true,
                                                    .is_blocked = is_blocked,
                                                    .prepare = prepare_item,
                                                    .run = run_round,
                                                    .finish = finish_item};
