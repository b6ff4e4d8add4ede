/* Tracks and removes the directories that moves between log directories leave behind.
 *
 * Both kinds are named TOPIC-PARTITION.HEX-SUFFIX. An unfinished copy has the suffix "-future". The
 * old files of a moved log have the suffix "-delete", so that Kafka removes them, and their HEX
 * starts with SOURCE_TAG, so that Barnabas keeps them until the controller knows of the move.
 *
 * A log that is being copied again has the suffix "-stray". Its HEX consists of OUTDATED_TAG and
 * its start and end offsets, which the offset checkpoints no longer have. */
#include "broker/log/set_aside/move_remnants.h"

#include "broker/log/format/checked_file.h"
#include "broker/log/log_internal.h"

#define SOURCE_TAG   "6d6f7665642d746f" /* "moved-to" in hexadecimal */
#define OUTDATED_TAG "6b657074"         /* "kept" */

enum { UNIQUE_DIGITS = 32, OFFSET_DIGITS = 12 };

struct remnant {
    struct list node;
    enum log_remnant kind;
    char name[LOG_NAME_MAX];
    char topic[LOG_NAME_MAX];
    int32_t partition;
    struct uuid topic_id; /* zero if partition.metadata is missing or corrupt */
};

bool log_move_name_fits(const char *topic, int32_t partition)
{
    return snprintf(NULL, 0, "%s-%d.-future", topic, (int)partition) + UNIQUE_DIGITS <= 255;
}

char *remnant_source_path(const struct log_dir *dir, const char *topic, int32_t partition)
{
    char *path = dir_unique_path(dir, topic, partition, "-delete");
    char *unique = strrchr(path, '.') + 1;
    for (const char *tag = SOURCE_TAG; *tag != '\0'; tag++) {
        *unique++ = *tag;
    }
    return path;
}

char *remnant_outdated_path(const struct log_dir *dir, const char *topic, int32_t partition,
                            const struct outdated_log *old)
{
    char *path = dir_unique_path(dir, topic, partition, "-stray");
    char hex[2 * UNIQUE_DIGITS];
    if (snprintf(hex, sizeof hex, OUTDATED_TAG "%0*llx%0*llx", OFFSET_DIGITS,
                 (unsigned long long)old->start_offset, OFFSET_DIGITS,
                 (unsigned long long)old->end_offset) == UNIQUE_DIGITS &&
        log_move_name_fits(topic, partition)) {
        memcpy(strrchr(path, '.') + 1, hex, UNIQUE_DIGITS);
    }
    return path;
}

static int64_t parse_offset(const char *hex)
{
    char digits[OFFSET_DIGITS + 1] = "";
    memcpy(digits, hex, OFFSET_DIGITS);
    return strtoll(digits, NULL, 16);
}

bool log_dir_take_outdated(struct log_dir *dir, const struct uuid *topic_id, int32_t partition,
                           struct outdated_log *old)
{
    LIST_FOREACH(node, &dir->remnants) {
        struct remnant *remnant = CONTAINER_OF(node, struct remnant, node);
        if (remnant->kind == LOG_REMNANT_OUTDATED && remnant->partition == partition &&
            uuid_equal(&remnant->topic_id, topic_id)) {
            const char *hex = strrchr(remnant->name, '.') + sizeof OUTDATED_TAG;
            *old = (struct outdated_log){.path = path_join(dir->path, remnant->name),
                                         .start_offset = parse_offset(hex),
                                         .end_offset = parse_offset(hex + OFFSET_DIGITS)};
            list_remove(node);
            mem_free(remnant);
            return true;
        }
    }
    return false;
}

bool remnants_add(struct list *remnants, const char *name, const struct uuid *topic_id)
{
    const char *dot = strrchr(name, '.');
    const char *suffix = dot != NULL ? strrchr(dot, '-') : NULL;
    struct remnant found = {.topic_id = *topic_id};
    if (suffix != NULL && strcmp(suffix, "-future") == 0) {
        found.kind = LOG_REMNANT_FUTURE;
    } else if (suffix != NULL && strcmp(suffix, "-delete") == 0 &&
               strncmp(dot + 1, SOURCE_TAG, strlen(SOURCE_TAG)) == 0) {
        found.kind = LOG_REMNANT_SOURCE;
    } else if (suffix != NULL && strcmp(suffix, "-stray") == 0 &&
               strspn(dot + 1, "0123456789abcdef") == UNIQUE_DIGITS &&
               strncmp(dot + 1, OUTDATED_TAG, strlen(OUTDATED_TAG)) == 0) {
        found.kind = LOG_REMNANT_OUTDATED;
    } else {
        return false;
    }
    snprintf(found.name, sizeof found.name, "%.*s", (int)(dot - name), name);
    if (!partition_name_parse(found.name, found.topic, sizeof found.topic, &found.partition)) {
        return false;
    }
    snprintf(found.name, sizeof found.name, "%s", name);
    struct remnant *remnant = mem_dup(&found, sizeof found);
    list_init(&remnant->node);
    list_push(remnants, &remnant->node);
    return true;
}

enum err remnants_load(struct list *remnants, struct env_fs *fs, const char *dir_path,
                       struct err_text *text)
{
    LIST_FOREACH_ENTRY(remnant, remnants, struct remnant, node) {
        LOCAL_BYTES(path);
        LOCAL_BYTES(content);
        bytes_printf(&path, "%s/%s/partition.metadata", dir_path, remnant->name);
        enum checked_state state = CHECKED_ABSENT;
        enum err e = checked_file_read(fs, (const char *)path.data, &content, &state, text);
        RETURN_IF_ERROR(e);
        /* A remnant without a valid topic ID matches no replica, and becomes a stray. */
        struct err_text ignored;
        (void)partition_metadata_parse(content.data, content.size, &remnant->topic_id, &ignored);
    }
    /* The previous process may have died between a rename and its sync. A power loss must not bring
     * the old log back after the new one has accepted records. */
    return list_empty(remnants) ? ERR_NONE : env_fs_sync_dir(fs, dir_path, text);
}

bool remnants_contain(const struct list *remnants, const char *topic, int32_t partition)
{
    return LIST_FIND(remnant, remnants, const struct remnant, node,
                     remnant->partition == partition && strcmp(remnant->topic, topic) == 0) != NULL;
}

void remnants_free(struct list *remnants)
{
    LIST_DRAIN(remnant, remnants, struct remnant, node) {
        mem_free(remnant);
    }
}

struct removal_task {
    struct task task;
    char from[LOG_PATH_MAX];
    char to[LOG_PATH_MAX];
    bool keep_data;
};

/* The rename comes first, because Kafka does not start if it finds a future directory without
 * partition.metadata. */
static void removal_run(struct task *task, struct env_fs *fs)
{
    struct removal_task *t = CONTAINER_OF(task, struct removal_task, task);
    const char *path = t->from;
    enum err e = ERR_NONE;
    if (t->keep_data && env_fs_rmdir(fs, t->from, NULL) == ERR_NONE) {
        t->keep_data = false; /* An interrupted removal has left the directory empty. */
        return;
    }
    if (strcmp(t->from, t->to) != 0) {
        e = env_fs_rename(fs, t->from, t->to, &task->text);
        if (e == ERR_NONE) {
            path = t->to;
            e = env_fs_sync_dir(fs, task->path, &task->text);
        }
    }
    if (!t->keep_data && (e == ERR_NONE || e == ERR_NO_SPACE)) {
        e = dir_remove_tree(fs, path, true, &task->text);
    }
    task->error = e;
}

static void removal_finished(struct task *task)
{
    task->dir->remnant_removals--;
    struct removal_task *t = CONTAINER_OF(task, struct removal_task, task);
    if (task->error == ERR_NONE && t->keep_data) {
        (void)held_logs_list(task->dir, t->to);
        env_warn(task->dir->env,
                 "%s is left from a move or a new copy of a replica, and that replica's log or "
                 "this directory's topic id is missing. It may hold some of the records; see "
                 "`barnabas set-aside list`",
                 t->to);
    } else if (task->error != ERR_NONE && task->error != ERR_NOT_FOUND) {
        err_wrap(&task->text, "cannot remove %s", t->from);
        if (task->error == ERR_NO_SPACE || task->error == ERR_BUSY) {
            env_warn(task->dir->env, "%s; delete it by hand", task->text.text);
        } else {
            dir_fail(task->dir, task->error, &task->text);
        }
    }
}

void remnant_remove(struct log_dir *dir, const char *path, bool keep_data)
{
    static const struct task_ops task_ops = {removal_run, removal_finished, NULL};
    if (dir->failed) {
        return;
    }
    struct removal_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    snprintf(task->from, sizeof task->from, "%s", path);
    snprintf(task->to, sizeof task->to, "%.*s%s", (int)(strrchr(path, '-') - path), path,
             keep_data ? "-stray" : "-delete");
    task->keep_data = keep_data;
    dir->remnant_removals++;
    task_submit(&task->task, dir->bulk_queue);
}

bool log_dir_is_removing_remnants(const struct log_dir *dir)
{
    return dir->remnant_removals > 0;
}

static void remove_listed(struct log_dir *dir, struct remnant *remnant, bool keep_data)
{
    AUTO_FREE char *path = path_join(dir->path, remnant->name);
    remnant_remove(dir, path, keep_data);
    list_remove(&remnant->node);
    mem_free(remnant);
}

static bool belongs_to(const struct remnant *remnant, const struct uuid *topic_id,
                       int32_t partition)
{
    return remnant->kind != LOG_REMNANT_OUTDATED && remnant->partition == partition &&
           uuid_equal(&remnant->topic_id, topic_id);
}

int log_dir_remnants(const struct log_dir *dir, const struct uuid *topic_id, int32_t partition)
{
    int kinds = 0;
    LIST_FOREACH_ENTRY(remnant, &dir->remnants, const struct remnant, node) {
        kinds |= belongs_to(remnant, topic_id, partition) ? (int)remnant->kind : 0;
    }
    return kinds;
}

void log_dir_remove_remnants(struct log_dir *dir, const struct uuid *topic_id, int32_t partition,
                             bool keep_data)
{
    LIST_FOREACH_ENTRY(remnant, &dir->remnants, struct remnant, node) {
        if (belongs_to(remnant, topic_id, partition)) {
            remove_listed(dir, remnant, keep_data);
        }
    }
}

void log_dir_prune_remnants(struct log_dir *dir,
                            bool (*is_hosted)(void *ctx, const struct uuid *topic_id,
                                              int32_t partition),
                            void *ctx)
{
    LIST_FOREACH_ENTRY(remnant, &dir->remnants, struct remnant, node) {
        if (!is_hosted(ctx, &remnant->topic_id, remnant->partition)) {
            remove_listed(dir, remnant, uuid_is_zero(&remnant->topic_id));
        }
    }
}
