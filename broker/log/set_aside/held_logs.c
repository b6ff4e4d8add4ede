/* A held log is a directory TOPIC-PARTITION.heldFIELDS-delete, which Apache Kafka and earlier
 * releases remove when they start. The fields replace its lines in the checkpoint files, and a
 * log that has not been opened since a crash keeps its commit point in a file of its own. A
 * partition that was never written gets an empty directory, so a missing one always means loss.
 * An unassigned stray is TOPIC-PARTITION.leftFIELDS-stray.
 *
 * All jobs use the directory's bulk queue, and so run in order. */
#include "broker/log/set_aside/held_logs.h"

#include "broker/log/log_internal.h"

#define HELD_TAG  ".held"
#define STRAY_TAG ".left"

/* The topic's name is shortened, so that the file name has at most 255 bytes. */
enum { TOPIC_BYTES_MAX = 64, TAG_BYTES = sizeof HELD_TAG - 1 };

enum {
    HELD_SINCE_MS,
    HELD_BYTES,
    HELD_START,
    HELD_HIGH_WATERMARK,
    HELD_RECOVERY_POINT,
    HELD_FIRST_DIRTY,
    HELD_MARK_OFFSET, /* Release 0.10.0 wrote none of the fields from here on. */
    HELD_MARK_EPOCH,
    HELD_MARK_CHECKSUM,
    HELD_FIELDS
};

struct held_key {
    struct uuid topic_id;
    int32_t partition;
};

struct held_log {
    struct held_key key;
    int64_t fields[HELD_FIELDS];
    uint64_t checkpoint; /* Once the log is being brought back, the write that has its offsets. */
    bool is_stray;
    bool was_confirmed;
    char *path;
    UT_hash_handle hh;
};

struct held_task {
    struct task task;
    struct held_key key;
    struct dir_entry *entry; /* Only for the event loop. */
    char *from;              /* NULL if the partition has no directory. */
    char *to;
    char *stray_path; /* replaces `to` if the log was undeleted at or after metadata_offset */
    int64_t metadata_offset;
    struct commit_point point; /* The one to save in `from`. */
    bool is_stray;
    bool is_erased;
    bool lacked_space;
    bool may_start_empty; /* An operator may have deleted the directory to bring back. */
    int64_t free_bytes;
    int64_t total_bytes;
};

static void release_held_task(struct task *task)
{
    mem_free(CONTAINER_OF(task, struct held_task, task)->from);
    mem_free(CONTAINER_OF(task, struct held_task, task)->to);
    mem_free(CONTAINER_OF(task, struct held_task, task)->stray_path);
}

static struct held_log *find_held(const struct log_dir *dir, struct held_key key)
{
    return HASH_GET(dir->held.logs, &key, sizeof key);
}

static void forget_held(struct log_dir *dir, struct held_log *held)
{
    dir->space.deleted_bytes -= held->fields[HELD_BYTES];
    HASH_DEL(dir->held.logs, held);
    mem_free(held->path);
    mem_free(held);
}

static bool is_held_needed(const struct log_dir *dir, const struct held_log *held)
{
    return held->checkpoint != 0 ||
           (dir->held.dir_count > 0 &&
            dir->held.is_needed(dir->held.ctx, dir, &held->key.topic_id, held->key.partition));
}

/* The rename keeps a crash from leaving a part of the log under its held name. */
static void erase_run(struct task *task, struct env_fs *fs)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    bool is_renamed = env_fs_rename(fs, t->from, t->to, NULL) == ERR_NONE;
    enum err e = env_fs_sync_dir(fs, task->path, &task->text);
    if (e == ERR_NONE || e == ERR_NO_SPACE) {
        e = dir_remove_tree(fs, is_renamed ? t->to : t->from, true, &task->text);
    }
    /* The space is free only once the removal is durable. */
    task->error = e == ERR_NONE ? env_fs_sync_dir(fs, task->path, &task->text) : e;
}

/* The stray gets a name that held_logs_adopt() does not know. */
static void abandon_run(struct task *task, struct env_fs *fs)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    enum err e = env_fs_rename(fs, t->from, t->to, &task->text);
    task->error = e == ERR_NONE ? env_fs_sync_dir(fs, task->path, &task->text) : e;
}

static void abandon_finished(struct task *task)
{
    if (task->error == ERR_NONE) {
        env_warn(task->dir->env,
                 "%s is outdated by another copy of its partition; delete it when you no longer "
                 "need the data",
                 CONTAINER_OF(task, struct held_task, task)->to);
    } else if (task->error != ERR_NOT_FOUND) {
        (void)task_handle_write_error(task, "rename an outdated stray replica in");
    }
}

static void erase_finished(struct task *task)
{
    struct log_dir *dir = task->dir;
    dir->held.erasing_count--;
    dir->space.was_freed = true;
    for (int i = 0; i < dir->held.dir_count; i++) {
        dir->held.dirs[i]->space.was_freed = true;
    }
    if (task->error == ERR_IO) {
        dir_fail(dir, task->error, &task->text);
    } else if (task->error != ERR_NONE && task->error != ERR_NOT_FOUND) {
        env_warn(dir->env, "cannot remove %s; will retry at the next start: %s",
                 CONTAINER_OF(task, struct held_task, task)->from, task->text.text);
    }
}

/* Erases a held log, or turns an unassigned stray into an ordinary one. */
static void end_held(struct log_dir *dir, struct held_log *held)
{
    static const struct task_ops erase = {erase_run, erase_finished, release_held_task};
    static const struct task_ops abandon = {abandon_run, abandon_finished, release_held_task};
    struct held_task *task = task_new(sizeof *task, dir, NULL, held->is_stray ? &abandon : &erase);
    task->from = mem_strdup(held->path);
    task->to = mem_strdup(held->path);
    strrchr(task->to, '.')[1] = '_';
    dir->held.erasing_count += !held->is_stray;
    task_submit(&task->task, dir->bulk_queue);
    forget_held(dir, held);
}

bool held_logs_adopt(struct log_dir *dir, const char *path)
{
    struct held_log found = {0};
    char id[UUID_TEXT_BYTES] = "";
    char *at = strrchr(strrchr(path, '/'), '.');
    found.is_stray = strcmp(strrchr(path, '-'), "-stray") == 0;
    if (at == NULL || strncmp(at, found.is_stray ? STRAY_TAG : HELD_TAG, TAG_BYTES) != 0 ||
        sscanf(at + TAG_BYTES, "%22s", id) != 1 || !uuid_parse(id, &found.key.topic_id)) {
        return false;
    }
    found.key.partition = (int32_t)strtol(at + TAG_BYTES + strlen(id), &at, 16);
    for (int i = 0; i < HELD_FIELDS; i++) {
        found.fields[i] = *at == '_' ? (int64_t)(strtoull(at + 1, &at, 16) - 1) : -1;
    }
    struct held_log *held = find_held(dir, found.key);
    if (held != NULL && held->fields[HELD_SINCE_MS] > found.fields[HELD_SINCE_MS]) {
        return false;
    }
    if (held != NULL) {
        end_held(dir, held);
    }
    found.path = mem_strdup(path);
    held = mem_dup(&found, sizeof found);
    HASH_ADD(hh, dir->held.logs, key, sizeof held->key, held);
    dir->space.deleted_bytes += held->fields[HELD_BYTES];
    return true;
}

bool held_logs_explain(const struct log_dir *dir, const char *topic, int32_t partition,
                       int64_t high_watermark)
{
    char name[LOG_NAME_MAX];
    snprintf(name, sizeof name, "%s-%d.", topic, (int)partition);
    size_t length = strlen(topic) > TOPIC_BYTES_MAX ? TOPIC_BYTES_MAX : strlen(name);
    HASH_FOREACH(held, dir->held.logs) {
        if (held->key.partition == partition &&
            strncmp(strrchr(held->path, '/') + 1, name, length) == 0 &&
            held->fields[HELD_HIGH_WATERMARK] >= high_watermark) {
            return true;
        }
    }
    return false;
}

static bool was_undeleted_since(const struct held_task *t, struct env_fs *fs)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(t->from, UNDELETED_FILE);
    enum err e = env_fs_read_file(fs, path, 32, &content, NULL);
    bytes_printf(&content, "%s", ""); /* Terminates the text. */
    return e == ERR_NONE ? strtoll((const char *)content.data, NULL, 10) >= t->metadata_offset
                         : e != ERR_NOT_FOUND;
}

static enum err rename_with_point(struct held_task *t, struct env_fs *fs, const char *to)
{
    RETURN_IF_ERROR(commit_point_save(&t->point, fs, t->from, &t->task.text));
    return env_fs_rename(fs, t->from, to, &t->task.text);
}

static void hold_run(struct task *task, struct env_fs *fs)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    t->is_stray = t->stray_path != NULL && was_undeleted_since(t, fs);
    if (t->is_stray) {
        enum err e = rename_with_point(t, fs, t->stray_path);
        t->is_erased = e != ERR_NONE;
        task->error = e == ERR_NONE ? env_fs_sync_dir(fs, task->path, &task->text) : e;
        return;
    }
    enum err e =
        t->from != NULL ? rename_with_point(t, fs, t->to) : env_fs_mkdir(fs, t->to, &task->text);
    t->is_erased = e != ERR_NONE;
    /* The topic is deleted and its name must become free, so a full disk ends this hold first. */
    if (e == ERR_NO_SPACE && t->from != NULL) {
        t->lacked_space = true;
        e = dir_remove_tree(fs, t->from, true, &task->text);
    }
    /* The checkpoint write that follows also syncs the log directory, but must not overtake this.
     */
    task->error =
        e == ERR_NONE && t->from != NULL ? env_fs_sync_dir(fs, task->path, &task->text) : e;
}

static void list_as_stray(struct log_dir *dir, const struct held_task *t, struct held_log *held)
{
    env_warn(
        dir->env,
        "%s was undeleted, but the metadata still has its deletion, and so is an old copy. The "
        "directory was renamed to %s, and is not erased. Restore the current metadata, or "
        "undelete the topic again",
        t->from, t->stray_path);
    if (held != NULL) {
        forget_held(dir, held);
    }
    bool is_listed = held_logs_adopt(dir, t->stray_path);
    ASSERT(is_listed);
}

static void hold_finished(struct task *task)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    struct log *waiting = t->entry->log;
    struct held_log *held = find_held(task->dir, t->key);
    t->entry->renaming = false;
    if (t->lacked_space) {
        env_warn(task->dir->env,
                 "erasing %s, a replica of a deleted topic, before its time: the disk lacks the "
                 "space to rename it",
                 t->from);
    }
    if (t->is_stray && !t->is_erased) {
        list_as_stray(task->dir, t, held);
    } else if (t->is_erased && held != NULL && !is_held_needed(task->dir, held)) {
        forget_held(task->dir, held);
    }
    if (task->error != ERR_NONE && task->error != ERR_NO_SPACE && task->error != ERR_NOT_FOUND) {
        (void)task_handle_write_error(task, "hold a deleted partition in");
    } else if (task->error != ERR_NO_SPACE || !t->is_erased || t->from == NULL) {
        dir_entry_clear_manifest(t->entry);
        dir_entry_discard(task->dir, t->entry);
    }
    if (waiting != NULL) {
        log_open_step(waiting);
    }
}

/* Without a mark, the path is a stray's. */
static char *path_for(const struct log_dir *dir, const struct dir_entry *entry,
                      const struct uuid *topic_id, int64_t bytes, const struct held_mark *mark)
{
    struct held_mark at = mark != NULL ? *mark : (struct held_mark){-1, -1, -1};
    const int64_t fields[HELD_FIELDS] = {env_retention_start_ms(dir->env),
                                         bytes,
                                         entry->start,
                                         entry->high_watermark,
                                         entry->recovery_point,
                                         entry->first_dirty_offset,
                                         at.offset,
                                         at.epoch,
                                         at.epoch_checksum};
    struct bytes path = {0};
    bytes_printf(&path, "%s/%.*s-%d%s%s%x", dir->path, TOPIC_BYTES_MAX, entry->topic,
                 (int)entry->partition, mark != NULL ? HELD_TAG : STRAY_TAG, UUID_TEXT(topic_id),
                 (unsigned)entry->partition);
    for (int i = 0; i < (mark != NULL ? HELD_FIELDS : HELD_MARK_OFFSET); i++) {
        bytes_printf(&path, "_%" PRIx64, (uint64_t)fields[i] + 1);
    }
    bytes_printf(&path, "%s", mark != NULL ? "-delete" : "-stray");
    return (char *)path.data;
}

char *held_logs_stray_path(const struct log_dir *dir, const struct dir_entry *entry)
{
    return path_for(dir, entry, &entry->topic_id, 0, NULL);
}

/* `deleted_offset` is -1 if this process has seen the deletion. `bytes` is 0 if unknown. */
static void hold(struct log_dir *dir, const char *topic, struct held_key key, int64_t bytes,
                 int64_t deleted_offset, struct held_mark mark)
{
    static const struct task_ops task_ops = {hold_run, hold_finished, release_held_task};
    struct dir_entry *entry = dir_find_or_add_entry(dir, topic, key.partition);
    if (dir->failed) {
        return;
    }
    struct held_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    task->key = key;
    task->entry = entry;
    task->from = entry->on_disk ? path_join(dir->path, entry->name) : NULL;
    task->to = path_for(dir, entry, &key.topic_id, bytes, &mark);
    task->stray_path =
        deleted_offset >= 0 && entry->on_disk ? held_logs_stray_path(dir, entry) : NULL;
    task->metadata_offset = deleted_offset;
    task->point = dir_commits_to_save(dir, entry);
    if (find_held(dir, task->key) != NULL) {
        end_held(dir, find_held(dir, task->key));
    }
    bool is_listed = held_logs_adopt(dir, task->to);
    ASSERT(is_listed);
    find_held(dir, task->key)->was_confirmed = true;
    entry->renaming = true;
    task_submit(&task->task, dir->bulk_queue);
}

void held_logs_add(struct log_dir *dir, const char *topic, int32_t partition,
                   const struct uuid *topic_id, int64_t deleted_offset, struct held_mark mark)
{
    hold(dir, topic, (struct held_key){*topic_id, partition}, 0, deleted_offset, mark);
}

void held_logs_add_closed(struct log *log, struct held_mark mark)
{
    char topic[LOG_NAME_MAX];
    int32_t partition = 0;
    bool is_named = partition_name_parse(log->name, topic, sizeof topic, &partition);
    ASSERT(is_named && log->state == LOG_CLOSED);
    hold(log->dir, topic, (struct held_key){log->topic_id, partition}, log->bytes, -1, mark);
    log_free(log);
}

int64_t held_logs_find(const struct log_dir *dir, const char *topic, int32_t partition,
                       const struct uuid *topic_id)
{
    const struct held_log *held = find_held(dir, (struct held_key){*topic_id, partition});
    if (held != NULL) {
        return MAX(held->fields[HELD_HIGH_WATERMARK], 0);
    }
    const struct dir_entry *entry = dir_find_entry(dir, topic, partition);
    const struct log *log = entry != NULL ? entry->log : NULL;
    bool exists =
        log != NULL ? log->activity->closing.deleted == NULL && uuid_equal(&log->topic_id, topic_id)
                    : log_dir_has_partition(dir, topic, partition, topic_id);
    return exists ? INT64_MAX : -1;
}

bool held_logs_has_stray(const struct log_dir *dir, const struct uuid *topic_id, int32_t partition)
{
    const struct held_log *held = find_held(dir, (struct held_key){*topic_id, partition});
    return held != NULL && held->is_stray;
}

/* A full disk must not prevent the undelete, and a missing directory is the caller's concern. */
static enum err note_undelete(struct held_task *t, struct env_fs *fs)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(t->from, UNDELETED_FILE);
    bytes_printf(&content, "%" PRId64 "\n", t->metadata_offset);
    enum err e = env_fs_replace(fs, path, content.data, content.size, &t->task.text);
    return e == ERR_NO_SPACE || e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static void bring_back_run(struct task *task, struct env_fs *fs)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    enum err e = t->metadata_offset >= 0 ? note_undelete(t, fs) : ERR_NONE;
    e = e == ERR_NONE ? env_fs_rename(fs, t->from, t->to, &task->text) : e;
    t->is_erased = e == ERR_NOT_FOUND && t->may_start_empty;
    if (t->is_erased) {
        return;
    }
    if (e == ERR_NOT_FOUND) {
        /* An empty directory does not open if the checkpoints expect records. */
        e = env_fs_mkdir(fs, t->to, &task->text);
    }
    task->error =
        e == ERR_NONE || e == ERR_EXISTS ? env_fs_sync_dir(fs, task->path, &task->text) : e;
}

static void bring_back_finished(struct task *task)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    struct log *waiting = t->entry->log;
    t->entry->renaming = false;
    if (task_handle_write_error(task, "undelete a partition in")) {
        /* The next attempt follows this write, which waits for free space. */
        find_held(task->dir, t->key)->checkpoint =
            dir_request_checkpoint(task->dir, CHECKPOINT_ALL);
    } else {
        forget_held(task->dir, find_held(task->dir, t->key));
    }
    if (t->is_erased) {
        dir_entry_discard(task->dir, t->entry);
    }
    if (waiting != NULL) { /* The open fails at once if the directory goes offline. */
        log_open_step(waiting);
    }
}

/* The offsets are checkpointed before the rename, because they then exist nowhere else. */
bool held_logs_delay_open(struct log *log)
{
    static const struct task_ops task_ops = {bring_back_run, bring_back_finished,
                                             release_held_task};
    struct log_dir *dir = log->dir;
    struct dir_entry *entry = log->entry;
    struct held_log *held = find_held(dir, (struct held_key){log->topic_id, entry->partition});
    if (held == NULL || dir->failed || entry->renaming ||
        (entry->on_disk && held->checkpoint == 0)) {
        return false;
    }
    if (held->checkpoint == 0) {
        if (held->is_stray) {
            env_warn(dir->env, "%s is assigned to this broker again; taking %s back", log->name,
                     held->path);
        }
        dir_entry_mark_stored(dir, entry);
        entry->start = held->fields[HELD_START];
        entry->high_watermark = held->fields[HELD_HIGH_WATERMARK];
        entry->recovery_point = held->fields[HELD_RECOVERY_POINT];
        entry->first_dirty_offset = held->fields[HELD_FIRST_DIRTY];
        held->checkpoint = dir_request_checkpoint(dir, CHECKPOINT_ALL);
    } else if (dir->checkpoints.completed >= held->checkpoint) {
        struct held_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
        task->key = held->key;
        task->entry = entry;
        task->from = mem_strdup(held->path);
        task->to = mem_strdup(log->path);
        /* A log without records has an empty directory, which must stay empty. */
        task->metadata_offset = entry->high_watermark > 0 ? held->fields[HELD_MARK_OFFSET] : -1;
        /* Only a replica that cannot be elected needs its topic id. */
        task->may_start_empty = held->is_stray && log->config->needs_topic_id;
        entry->renaming = true;
        task_submit(&task->task, dir->bulk_queue);
    }
    return true;
}

static struct held_facts facts_of(const struct held_log *held)
{
    const int64_t *fields = held->fields;
    return (struct held_facts){
        .topic_id = &held->key.topic_id,
        .partition = held->key.partition,
        .is_stray = held->is_stray,
        .was_confirmed = held->was_confirmed,
        .since_ms = fields[HELD_SINCE_MS],
        .mark = {fields[HELD_MARK_OFFSET], fields[HELD_MARK_EPOCH], fields[HELD_MARK_CHECKSUM]}};
}

void held_logs_prune(struct log_dir *dir, held_log_judge *judge)
{
    const char *example = NULL;
    int unexplained = 0;
    int erased = 0;
    HASH_FOREACH(held, dir->held.logs) {
        if (dir->failed || is_held_needed(dir, held)) {
            continue;
        }
        struct held_facts facts = facts_of(held);
        enum held_verdict verdict = judge(dir->held.ctx, &facts);
        held->was_confirmed |= verdict == HELD_CURRENT;
        if (verdict == HELD_ENDED) {
            erased += !held->is_stray;
            end_held(dir, held);
        } else if (verdict == HELD_UNEXPLAINED) {
            example = held->path;
            unexplained++;
        }
    }
    if (erased > 0) {
        env_info(dir->env, "erasing %d replica(s) of deleted topics in %s: their holds have ended",
                 erased, dir->path);
    }
    if (unexplained > dir->held.unexplained_count) {
        env_warn(dir->env,
                 "keeping %d replica(s) of deleted topics, such as %s: the metadata neither holds "
                 "them nor shows that their holds have ended. If the metadata is empty or an old "
                 "copy, stop the cluster and put the current one back. Otherwise you may delete "
                 "these directories",
                 unexplained, example);
    }
    dir->held.unexplained_count = unexplained;
}

int64_t held_logs_margin_bytes(int64_t total_bytes)
{
    return 2 * log_reserved_bytes(total_bytes) + MIN(total_bytes / 100, 1 << 30);
}

static void measure_run(struct task *task, struct env_fs *fs)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    task->error = env_fs_space(fs, task->path, &t->free_bytes, &t->total_bytes, &task->text);
}

static void reclaim_in(struct log_dir *dir, int64_t bytes);

static void measure_finished(struct task *task)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    struct log_dir *dir = task->dir;
    int64_t wanted_bytes = dir->held.wanted_bytes;
    dir->held.is_measuring = false;
    dir->held.wanted_bytes = 0;
    bool must_erase = dir->held.must_erase;
    dir->held.must_erase = false;
    bool lacks_room =
        must_erase || t->free_bytes < wanted_bytes + held_logs_margin_bytes(t->total_bytes);
    struct held_log *oldest = dir->held.logs;
    while (oldest != NULL && (oldest->is_stray || is_held_needed(dir, oldest))) {
        oldest = oldest->hh.next;
    }
    if (task_handle_write_error(task, "measure the free space of") || !lacks_room ||
        oldest == NULL) {
        return;
    }
    if (!list_empty(&dir->deletions)) {
        dir_run_deletions_now(dir);
        dir->held.must_erase = must_erase;
    } else {
        env_warn(dir->env,
                 "erasing %s, a replica of a deleted topic, before its time: the disk lacks "
                 "space, inodes or quota",
                 oldest->path);
        end_held(dir, oldest);
    }
    reclaim_in(dir, wanted_bytes);
}

static void reclaim_in(struct log_dir *dir, int64_t bytes)
{
    static const struct task_ops task_ops = {measure_run, measure_finished, NULL};
    if (dir->held.logs == NULL || dir->failed || dir->close.state != DIR_CLOSE_NONE) {
        return;
    }
    dir->held.wanted_bytes = MAX(dir->held.wanted_bytes, bytes);
    if (!dir->held.is_measuring) {
        dir->held.is_measuring = true;
        task_submit(task_new(sizeof(struct held_task), dir, NULL, &task_ops), dir->bulk_queue);
    }
}

void held_logs_reclaim(struct log_dir *dir, int64_t bytes)
{
    reclaim_in(dir, bytes);
    for (int i = 0; i < dir->held.dir_count; i++) {
        reclaim_in(dir->held.dirs[i], bytes);
    }
}

void held_logs_on_failed_write(struct log_dir *dir)
{
    for (int i = 0; i < dir->held.dir_count; i++) {
        struct log_dir *other = dir->held.dirs[i];
        if (other->held.volume_id == dir->held.volume_id && other->held.logs != NULL &&
            other->held.erasing_count == 0) {
            other->held.must_erase = true;
            reclaim_in(other, 0);
        }
    }
}

bool held_logs_are_reclaiming(const struct log_dir *dir)
{
    return ARRAY_ANY(other, dir->held.dirs, dir->held.dir_count,
                     (*other)->held.is_measuring || (*other)->held.erasing_count > 0);
}

static int by_hold_time(const struct held_log *a, const struct held_log *b)
{
    return COMPARE(a->fields[HELD_SINCE_MS], b->fields[HELD_SINCE_MS]);
}

void held_logs_attach(struct log_dir *dir, struct log_dir **dirs, int count,
                      held_log_filter *is_needed, void *ctx)
{
    dir->held.dirs = dirs;
    dir->held.dir_count = count;
    dir->held.is_needed = is_needed;
    dir->held.ctx = ctx;
    HASH_SORT(dir->held.logs, by_hold_time);
}

void held_logs_free(struct log_dir *dir)
{
    HASH_FOREACH(held, dir->held.logs) {
        forget_held(dir, held);
    }
}
