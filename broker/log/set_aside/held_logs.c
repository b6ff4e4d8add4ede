/* A held log is a directory TOPIC-PARTITION.heldFIELDS-delete, which Apache Kafka and earlier
 * releases remove when they start. The fields replace its lines in the offset checkpoint files, and
 * a log that has not been opened since a crash keeps its commit point in a file of its own. A
 * partition that was never written gets an empty directory, so a missing one always means loss.
 * An unassigned stray is TOPIC-PARTITION.leftFIELDS-stray, and "left" becomes "_eft" once it must
 * not return.
 *
 * Known limits:
 * - Held replicas do not move in a drain, so removing their broker loses them.
 * - A broker that crashes before it renames a deleted log, or that misses the deletion,
 *   recognizes the log only by its topic id. If the commit point is lost, and neither
 *   partition.metadata nor its copy has ten characters of the id left
 *   (../format/topic_id_remains.c), the log becomes a stray. Its name does not suffice, because
 *   a later topic may have had the same name. */
#include "broker/log/set_aside/held_logs.h"

#include "broker/log/format/checked_file.h"
#include "broker/log/log_internal.h"
#include "common/base/crc32c.h"

#define HELD_TAG      ".held"
#define STRAY_TAG     ".left"
#define ABANDONED_TAG "._eft"

/* The topic's name is shortened, so that the file name has at most 255 bytes. */
enum { TOPIC_BYTES_MAX = 64, TAG_BYTES = sizeof HELD_TAG - 1 };

enum {
    HELD_SINCE_MS,
    HELD_BYTES,
    HELD_START,
    HELD_HIGH_WATERMARK,
    HELD_RECOVERY_POINT,
    HELD_FIRST_DIRTY,
    HELD_MARK_OFFSET,
    HELD_MARK_EPOCH,
    HELD_MARK_CHECKSUM,
    HELD_FIELDS
};

struct held_task {
    struct task task;
    struct set_aside_key key;
    struct dir_entry *entry; /* Only for the event loop. */
    char *from;              /* NULL if the partition has no directory. */
    char *to;
    char *stray_path; /* replaces `to` if the log was undeleted at or after metadata_offset */
    int64_t metadata_offset;
    struct commit_point point; /* The one to save in `from`. */
    bool is_stray;
    bool is_erased;
    bool lacked_space;
    bool has_records;     /* according to the checkpoints, which may be out of date */
    bool may_start_empty; /* An operator may have deleted the directory to bring back. */
};

static void release_held_task(struct task *task)
{
    mem_free(CONTAINER_OF(task, struct held_task, task)->from);
    mem_free(CONTAINER_OF(task, struct held_task, task)->to);
    mem_free(CONTAINER_OF(task, struct held_task, task)->stray_path);
}

static struct set_aside_item *find_held(const struct log_dir *dir, struct set_aside_key key)
{
    struct set_aside_item *held = NULL;
    HASH_FIND(by_key, dir->set_aside.returnable, &key, sizeof key, held);
    return held;
}

static void abandon_run(struct task *task, struct env_fs *fs)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    enum err e = env_fs_rename(fs, t->from, t->to, &task->text);
    t->is_stray = e == ERR_NONE;
    task->error = e == ERR_NONE ? env_fs_sync_dir(fs, task->path, &task->text) : e;
}

static void abandon_finished(struct task *task)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    struct set_aside_item *former = set_aside_find(task->dir, strrchr(t->from, '/') + 1);
    if (t->is_stray && former != NULL) {
        set_aside_forget(task->dir, former);
    }
    if (t->is_stray) {
        (void)held_logs_list(task->dir, t->to);
    }
    if (task->error != ERR_NOT_FOUND) {
        (void)task_handle_write_error(task, "rename an outdated stray replica in");
    }
}

void held_logs_abandon(struct log_dir *dir, struct set_aside_item *item)
{
    static const struct task_ops task_ops = {abandon_run, abandon_finished, release_held_task};
    set_aside_prevent_return(dir, item);
    item->checkpoint = 0;
    if (item->kind == SET_ASIDE_HELD) {
        /* This fails only in a directory that is offline or closing. The next start repeats it. */
        (void)set_aside_erase(dir, item, "the broker has a newer copy of the replica");
        return;
    }
    struct held_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    task->from = mem_strdup(item->path);
    task->to = mem_strdup(item->path);
    strrchr(task->to, '.')[1] = ABANDONED_TAG[1];
    task_submit(&task->task, dir->bulk_queue);
}

/* `at` follows the topic id in the name. */
static void parse_fields(struct log_dir *dir, struct set_aside_item *item, char *at)
{
    int64_t fields[HELD_FIELDS];
    item->partition = (int32_t)strtol(at, &at, 16);
    for (int i = 0; i < HELD_FIELDS; i++) {
        fields[i] = *at == '_' ? (int64_t)(strtoull(at + 1, &at, 16) - 1) : -1;
    }
    item->since_ms = fields[HELD_SINCE_MS];
    item->start_offset = fields[HELD_START];
    item->high_watermark = fields[HELD_HIGH_WATERMARK];
    item->recovery_point = fields[HELD_RECOVERY_POINT];
    item->first_dirty_offset = fields[HELD_FIRST_DIRTY];
    item->mark = (struct held_mark){fields[HELD_MARK_OFFSET], fields[HELD_MARK_EPOCH],
                                    fields[HELD_MARK_CHECKSUM]};
    set_aside_resize(dir, item, MAX(fields[HELD_BYTES], 0));
}

/* Only the latest copy of a partition may return. */
static void permit_return(struct log_dir *dir, struct set_aside_item *item)
{
    item->key = (struct set_aside_key){item->topic_id, item->partition};
    struct set_aside_item *other = find_held(dir, item->key);
    if (other != NULL && other->since_ms > item->since_ms) {
        held_logs_abandon(dir, item);
        return;
    }
    if (other != NULL) {
        held_logs_abandon(dir, other);
    }
    item->may_return = true;
    HASH_ADD(by_key, dir->set_aside.returnable, key, sizeof item->key, item);
}

struct set_aside_item *held_logs_list(struct log_dir *dir, const char *path)
{
    AUTO_FREE char *name = mem_strdup(strrchr(path, '/') + 1);
    char *tag = strrchr(name, '.') != NULL ? strrchr(name, '.') : strrchr(name, '-');
    bool is_stray = strcmp(strrchr(name, '-'), "-stray") == 0;
    bool has_tag = strncmp(tag, is_stray ? STRAY_TAG : HELD_TAG, TAG_BYTES) == 0;
    char id_text[UUID_TEXT_BYTES] = "";
    struct uuid id;
    bool has_fields = (has_tag || strncmp(tag, ABANDONED_TAG, TAG_BYTES) == 0) &&
                      sscanf(tag + TAG_BYTES, "%22s", id_text) == 1 && uuid_parse(id_text, &id);
    bool may_return = has_tag && has_fields;
    if (!is_stray && !may_return) {
        return NULL;
    }
    char topic[LOG_NAME_MAX];
    int32_t partition = -1;
    *tag = '\0';
    bool is_named = partition_name_parse(name, topic, sizeof topic, &partition);
    enum set_aside_kind kind = !is_stray    ? SET_ASIDE_HELD
                               : may_return ? SET_ASIDE_UNASSIGNED
                                            : SET_ASIDE_STRAY;
    struct set_aside_item *item =
        set_aside_add(dir, path, kind, is_named ? topic : name, is_named ? partition : -1);
    if (has_fields) {
        item->topic_id = id;
        parse_fields(dir, item, tag + TAG_BYTES + strlen(id_text));
    }
    if (may_return) {
        permit_return(dir, item);
    }
    survey_request(dir, item);
    return item;
}

enum err held_logs_save_topic(struct env_fs *fs, const char *log_path, struct err_text *text)
{
    const char *name = strrchr(log_path, '/') + 1;
    size_t length = (size_t)(strrchr(name, '-') - name);
    AUTO_FREE char *path = path_join(log_path, TOPIC_NAME_FILE);
    enum err e = length > TOPIC_BYTES_MAX ? env_fs_replace(fs, path, name, length, text) : ERR_NONE;
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

bool held_logs_explain(const struct log_dir *dir, const char *topic, int32_t partition,
                       int64_t high_watermark)
{
    char name[LOG_NAME_MAX];
    snprintf(name, sizeof name, "%s-%d.", topic, (int)partition);
    size_t length = strlen(topic) > TOPIC_BYTES_MAX ? TOPIC_BYTES_MAX : strlen(name);
    FOR_EACH_SET_ASIDE(held, dir) {
        if (held->may_return && held->partition == partition &&
            strncmp(held->name, name, length) == 0 && held->high_watermark >= high_watermark) {
            return true;
        }
    }
    return false;
}

static enum err rename_with_point(struct held_task *t, struct env_fs *fs, const char *to)
{
    RETURN_IF_ERROR(commit_point_save(&t->point, fs, t->from, &t->task.text));
    return env_fs_rename(fs, t->from, to, &t->task.text);
}

static void hold_run(struct task *task, struct env_fs *fs)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    t->is_stray = t->stray_path != NULL &&
                  survey_read_number(fs, t->from, UNDELETED_FILE) >= t->metadata_offset;
    if (t->is_stray) {
        enum err e = held_logs_save_topic(fs, t->from, &task->text);
        e = e == ERR_NONE ? rename_with_point(t, fs, t->stray_path) : e;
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
    /* The offset checkpoint write that follows also syncs the log directory, but must not overtake
     * this. */
    task->error =
        e == ERR_NONE && t->from != NULL ? env_fs_sync_dir(fs, task->path, &task->text) : e;
}

static void list_as_stray(struct log_dir *dir, const struct held_task *t,
                          struct set_aside_item *held)
{
    env_warn(
        dir->env,
        "%s was undeleted, but the metadata still has its deletion, and so is an old copy. The "
        "directory was renamed to %s, and is not erased. Restore the current metadata, or "
        "undelete the topic again",
        t->from, t->stray_path);
    if (held != NULL) {
        set_aside_forget(dir, held);
    }
    (void)held_logs_list(dir, t->stray_path);
}

static void hold_finished(struct task *task)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    struct log *waiting = t->entry->log;
    struct set_aside_item *held = find_held(task->dir, t->key);
    t->entry->renaming = false;
    if (t->lacked_space) {
        env_warn(task->dir->env,
                 "erasing %s, a replica of a deleted topic, before its time: the disk lacks the "
                 "space to rename it",
                 t->from);
    }
    if (t->lacked_space && held != NULL) {
        set_aside_audit_erasure(task->dir, held, "the disk lacks the space to rename it");
    }
    if (t->is_stray && !t->is_erased) {
        list_as_stray(task->dir, t, held);
    } else if (t->is_erased && held != NULL && !set_aside_is_in_use(task->dir, held)) {
        set_aside_forget(task->dir, held);
    }
    if (task->error != ERR_NONE && task->error != ERR_NO_SPACE && task->error != ERR_NOT_FOUND) {
        (void)task_handle_write_error(task, "hold a deleted partition in");
    } else if (task->error != ERR_NO_SPACE || !t->is_erased || t->from == NULL) {
        dir_entry_clear_manifest(t->entry);
        dir_entry_discard(task->dir, t->entry);
    } else {
        dir_entry_defer_rename(task->dir, t->entry);
    }
    if (waiting != NULL) {
        task->dir->hooks->on_rename(waiting);
    }
}

static char *format_path(const char *dir_path, const char *topic, struct set_aside_key key,
                         const int64_t *fields, bool is_held)
{
    struct bytes path = {0};
    bytes_printf(&path, "%s/%.*s-%d%s%s%x", dir_path, TOPIC_BYTES_MAX, topic, (int)key.partition,
                 is_held ? HELD_TAG : STRAY_TAG, UUID_TEXT(&key.topic_id), (unsigned)key.partition);
    for (int i = 0; i < (is_held ? HELD_FIELDS : HELD_MARK_OFFSET); i++) {
        bytes_printf(&path, "_%" PRIx64, (uint64_t)fields[i] + 1);
    }
    bytes_printf(&path, "%s", is_held ? "-delete" : "-stray");
    return (char *)path.data;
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
    return format_path(dir->path, entry->topic, (struct set_aside_key){*topic_id, entry->partition},
                       fields, mark != NULL);
}

char *held_logs_stray_path(const struct log_dir *dir, const struct dir_entry *entry)
{
    return path_for(dir, entry, &entry->topic_id, 0, NULL);
}

/* `deleted_offset` is -1 if this process has seen the deletion. `bytes` is 0 if unknown. */
static void hold(struct log_dir *dir, const char *topic, struct set_aside_key key, int64_t bytes,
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
        held_logs_abandon(dir, find_held(dir, task->key));
    }
    entry->renaming = true;
    task_submit(&task->task, dir->bulk_queue);
    struct set_aside_item *held = held_logs_list(dir, task->to);
    ASSERT(held != NULL && held->may_return);
    held->evidence.was_explained = true;
}

void held_logs_add(struct log_dir *dir, const char *topic, int32_t partition,
                   const struct uuid *topic_id, int64_t deleted_offset, struct held_mark mark)
{
    hold(dir, topic, (struct set_aside_key){*topic_id, partition}, 0, deleted_offset, mark);
}

void held_logs_add_closed(struct log *log, struct held_mark mark)
{
    char topic[LOG_NAME_MAX];
    int32_t partition = 0;
    bool is_named = partition_name_parse(log->name, topic, sizeof topic, &partition);
    ASSERT(is_named && log->state == LOG_CLOSED);
    hold(log->dir, topic, (struct set_aside_key){log->topic_id, partition}, log->bytes, -1, mark);
}

int64_t held_logs_find(const struct log_dir *dir, const char *topic, int32_t partition,
                       const struct uuid *topic_id)
{
    const struct set_aside_item *held =
        find_held(dir, (struct set_aside_key){*topic_id, partition});
    if (held != NULL) {
        return MAX(held->high_watermark, 0);
    }
    const struct dir_entry *entry = dir_find_entry(dir, topic, partition);
    const struct log *log = entry != NULL ? entry->log : NULL;
    bool exists =
        log != NULL ? log->activity->closing.deleted == NULL && uuid_equal(&log->topic_id, topic_id)
                    : log_dir_has_partition(dir, topic, partition, topic_id);
    return exists ? INT64_MAX : -1;
}

const struct set_aside_item *held_logs_find_stray(const struct log_dir *dir,
                                                  const struct uuid *topic_id, int32_t partition)
{
    const struct set_aside_item *held =
        find_held(dir, (struct set_aside_key){*topic_id, partition});
    return held != NULL && held->kind == SET_ASIDE_UNASSIGNED ? held : NULL;
}

int32_t held_logs_count_erasing(const struct log_dir *dir)
{
    return dir->failed ? 0 : (int32_t)dir->set_aside.erasing_count;
}

static void format_id_line(const struct uuid *topic_id, struct bytes *out)
{
    bytes_printf(out, "%s %08x\n", UUID_TEXT(topic_id), crc32c(topic_id, sizeof *topic_id));
}

void held_logs_recover_topic_id(struct env_fs *fs, const char *log_path, struct uuid *topic_id)
{
    LOCAL_BYTES(content);
    LOCAL_BYTES(line);
    AUTO_FREE char *path = path_join(log_path, UNDELETED_FILE);
    char id_text[UUID_TEXT_BYTES];
    struct uuid saved;
    enum err e = env_fs_read_file(fs, path, NUMBER_FILE_BYTES_MAX, &content, NULL);
    bytes_append(&content, "", 1);
    const char *text = (const char *)content.data;
    if (e != ERR_NONE || sscanf(text, "%*s %22s", id_text) != 1 || !uuid_parse(id_text, &saved)) {
        return;
    }
    /* Two random ids never agree in half of their bytes. */
    size_t equal_bytes = 0;
    for (size_t i = 0; i < sizeof saved; i++) {
        equal_bytes += saved.bytes[i] == topic_id->bytes[i];
    }
    format_id_line(&saved, &line);
    if (strstr(text, (const char *)line.data) != NULL &&
        (uuid_is_zero(topic_id) || equal_bytes > sizeof saved / 2)) {
        *topic_id = saved;
    }
}

void held_logs_identify(struct log_dir *dir, topic_id_search_fn *search, void *ctx)
{
    HASH_FOREACH(entry, dir->entries) {
        if (entry->id_remains != NULL && entry->log == NULL) {
            search(ctx, entry->id_remains, &entry->topic_id);
        }
        dir_entry_clear_id_remains(entry);
    }
}

/* The rename removes the topic id from the directory's name, and no commit point has it yet. The
 * note keeps it, because partition.metadata may be damaged. A full disk must not prevent the
 * undelete, and a missing directory is the caller's concern. */
static enum err note_undelete(struct held_task *t, struct env_fs *fs)
{
    LOCAL_BYTES(content);
    struct offset_list segments = {0};
    enum err e = t->has_records
                     ? ERR_NONE
                     : segment_list_offsets(fs, t->from, SEGMENT_RECORDS, &segments, &t->task.text);
    mem_free(segments.items);
    /* A log without records has an empty directory, which must stay empty. */
    if (e == ERR_NONE && (t->has_records || segments.count > 0)) {
        bytes_printf(&content, "%" PRId64 "\n", t->metadata_offset);
        format_id_line(&t->key.topic_id, &content);
        e = file_replace_in(fs, t->from, UNDELETED_FILE, &content, &t->task.text);
    }
    return e == ERR_NO_SPACE || e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static void bring_back_run(struct task *task, struct env_fs *fs)
{
    struct held_task *t = CONTAINER_OF(task, struct held_task, task);
    enum err e =
        t->is_stray ? file_remove_in(fs, t->from, KEPT_FILE, &task->text) : note_undelete(t, fs);
    e = e == ERR_NONE ? env_fs_rename(fs, t->from, t->to, &task->text) : e;
    t->is_erased = e == ERR_NOT_FOUND && t->may_start_empty;
    if (t->is_erased) {
        return;
    }
    if (e == ERR_NOT_FOUND) {
        /* An empty directory does not open if the offset checkpoints expect records. */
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
            dir_request_offset_checkpoint(task->dir, CHECKPOINT_ALL);
    } else {
        set_aside_forget(task->dir, find_held(task->dir, t->key));
    }
    if (t->is_erased) {
        dir_entry_discard(task->dir, t->entry);
    }
    if (waiting != NULL) { /* The open fails at once if the directory goes offline. */
        task->dir->hooks->on_rename(waiting);
    }
}

bool held_logs_has_replica(const struct log *log)
{
    return find_held(log->dir, (struct set_aside_key){log->topic_id, log->entry->partition}) !=
           NULL;
}

/* The offsets are checkpointed before the rename, because they then exist nowhere else. */
bool held_logs_delay_open(struct log *log)
{
    static const struct task_ops task_ops = {bring_back_run, bring_back_finished,
                                             release_held_task};
    struct log_dir *dir = log->dir;
    struct dir_entry *entry = log->entry;
    struct set_aside_item *held =
        find_held(dir, (struct set_aside_key){log->topic_id, entry->partition});
    if (held == NULL || dir->failed || entry->renaming ||
        (entry->on_disk && held->checkpoint == 0)) {
        return false;
    }
    if (held->checkpoint == 0) {
        if (held->kind == SET_ASIDE_UNASSIGNED) {
            env_warn(dir->env, "%s is assigned to this broker again; taking %s back", log->name,
                     held->path);
        }
        dir_entry_mark_stored(dir, entry);
        entry->start = held->start_offset;
        entry->high_watermark = held->high_watermark;
        entry->recovery_point = held->recovery_point;
        entry->first_dirty_offset = held->first_dirty_offset;
        held->checkpoint = dir_request_offset_checkpoint(dir, CHECKPOINT_ALL);
    } else if (dir->checkpoints.completed >= held->checkpoint) {
        struct held_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
        task->key = held->key;
        task->is_stray = held->kind == SET_ASIDE_UNASSIGNED;
        task->entry = entry;
        task->from = mem_strdup(held->path);
        task->to = mem_strdup(log->path);
        task->metadata_offset = held->mark.offset;
        task->has_records = entry->high_watermark > 0;
        /* Only a replica that cannot be elected needs its topic id. */
        task->may_start_empty = task->is_stray && log->config->needs_topic_id;
        entry->renaming = true;
        task_submit(&task->task, dir->bulk_queue);
    }
    return true;
}

struct conversion {
    struct task task;
    char *from;
    char topic[LOG_NAME_MAX];
    struct set_aside_key key;
    struct offset_list segments;
    log_done_fn *done;
    void *ctx;
};

static enum err convert_stray(struct conversion *t, struct env_fs *fs)
{
    struct err_text *text = &t->task.text;
    LOCAL_BYTES(content);
    LOCAL_FILE(file);
    AUTO_FREE char *id_path = path_join(t->from, PARTITION_METADATA_FILE);
    AUTO_FREE char *name_path = path_join(t->from, TOPIC_NAME_FILE);
    enum checked_state state = CHECKED_ABSENT;
    RETURN_IF_ERROR(checked_file_read(fs, id_path, &content, &state, text));
    RETURN_IF_ERROR(segment_list_offsets(fs, t->from, SEGMENT_RECORDS, &t->segments, text));
    if (t->segments.count == 0 || content.size == 0 ||
        partition_metadata_parse(content.data, content.size, &t->key.topic_id, NULL) != ERR_NONE) {
        return ERR_NONE; /* It stays an ordinary stray, which the broker reports. */
    }
    /* The offset checkpoints have forgotten the log. Its age ranks it below any later copy. */
    int64_t last_segment = t->segments.items[t->segments.count - 1];
    int64_t fields[HELD_FIELDS] = {
        [HELD_START] = t->segments.items[0], [HELD_RECOVERY_POINT] = last_segment};
    RETURN_IF_ERROR(
        segment_open_file(fs, t->from, last_segment, ".log", ENV_OPEN_READ, &file, text));
    RETURN_IF_ERROR(env_fs_modified(fs, file, &fields[HELD_SINCE_MS], text));
    if (strlen(t->topic) > TOPIC_BYTES_MAX) {
        RETURN_IF_ERROR(env_fs_replace(fs, name_path, t->topic, strlen(t->topic), text));
    }
    AUTO_FREE char *to = format_path(t->task.path, t->topic, t->key, fields, false);
    RETURN_IF_ERROR(env_fs_rename(fs, t->from, to, text));
    return env_fs_sync_dir(fs, t->task.path, text);
}

static void conversion_run(struct task *task, struct env_fs *fs)
{
    task->error = convert_stray(CONTAINER_OF(task, struct conversion, task), fs);
}

static void conversion_finished(struct task *task)
{
    struct conversion *t = CONTAINER_OF(task, struct conversion, task);
    t->done(t->ctx, task->error, &task->text);
}

static void conversion_release(struct task *task)
{
    mem_free(CONTAINER_OF(task, struct conversion, task)->from);
    mem_free(CONTAINER_OF(task, struct conversion, task)->segments.items);
}

int held_logs_convert_strays(struct log_dir *dir, log_done_fn *done, void *ctx)
{
    static const struct task_ops task_ops = {conversion_run, conversion_finished,
                                             conversion_release};
    int count = 0;
    FOR_EACH_SET_ASIDE(item, dir) {
        if (item->kind == SET_ASIDE_STRAY && item->partition >= 0 &&
            strstr(item->name, ABANDONED_TAG) == NULL) {
            struct conversion *task = task_new(sizeof *task, dir, NULL, &task_ops);
            task->from = mem_strdup(item->path);
            snprintf(task->topic, sizeof task->topic, "%s", item->topic);
            task->key.partition = item->partition;
            task->done = done;
            task->ctx = ctx;
            task_submit(&task->task, dir->bulk_queue);
            count++;
        }
    }
    return count;
}
