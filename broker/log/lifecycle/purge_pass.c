/* Happy path: once the topic's logs are closed, the pass erases its set-aside items, remnants and
 * journal entries. A job then lists the log directory and syncs it. The files of the cleaner and of
 * repairs, and deleted segments, are inside the partitions' directories.
 *
 * Failure modes: a removal may have failed, so only the listing proves that nothing is left. It
 * runs on the queue that renames closed logs, and therefore cannot miss one. */
#include "broker/log/lifecycle/purge_pass.h"

#include "broker/log/format/checked_file.h"
#include "broker/log/log_internal.h"
#include "broker/log/set_aside/set_aside.h"

enum { SHORTENED_TOPIC_MIN_BYTES = 64 };

struct renamed_dir {
    const char *path;
    const char *topic;
    struct uuid topic_id;
};

struct search_task {
    struct task task;
    struct purge_pass *pass;
    struct arena arena;
    struct renamed_dir *items; /* sorted by path */
    size_t count;
    size_t capacity;
};

static bool has_purged_name(const struct purge_pass *pass, const char *topic)
{
    size_t length = strlen(topic);
    return strncmp(pass->topic, topic, length + (length < SHORTENED_TOPIC_MIN_BYTES)) == 0;
}

bool purge_pass_matches(const struct purge_pass *pass, const char *topic, const struct uuid *id)
{
    return uuid_equal(id, &pass->topic_id) ||
           (has_purged_name(pass, topic) && (uuid_is_zero(id) || pass->covers(pass, id)));
}

static void add_renamed_dir(void *ctx, const char *name, bool is_dir)
{
    struct search_task *t = ctx;
    char topic[LOG_NAME_MAX];
    char stem[LOG_NAME_MAX];
    int32_t partition = 0;
    const char *dot = strrchr(name, '.');
    if (!is_dir || dot == NULL || partition_name_parse(name, topic, sizeof topic, &partition)) {
        return;
    }
    snprintf(stem, sizeof stem, "%.*s", (int)(dot - name), name);
    /* Held logs can be very many, and the set-aside items have their ids. */
    if (partition_name_parse(stem, topic, sizeof topic, &partition) &&
        (has_purged_name(t->pass, topic) || strstr(dot, ".held") == NULL)) {
        *MEM_PUSH(t->items, t->count, t->capacity) =
            (struct renamed_dir){.path = arena_printf(&t->arena, "%s/%s", t->task.path, name),
                                 .topic = arena_strdup(&t->arena, topic)};
    }
}

static enum err search_dir(struct search_task *t, struct env_fs *fs, struct err_text *text)
{
    RETURN_IF_ERROR(env_fs_list(fs, t->task.path, add_renamed_dir, t, text));
    FOR_EACH_MUTABLE(found, t->items, t->count) {
        LOCAL_BYTES(content);
        AUTO_FREE char *path = path_join(found->path, PARTITION_METADATA_FILE);
        enum checked_state state = CHECKED_ABSENT;
        if (checked_file_read(fs, path, &content, &state, text) != ERR_NONE ||
            partition_metadata_parse(content.data, content.size, &found->topic_id, text) !=
                ERR_NONE) {
            /* It can match only by its name. A removal may have emptied it without a sync. */
            enum err e = env_fs_sync_dir(fs, found->path, text);
            RETURN_IF_ERROR(e == ERR_NOT_FOUND ? ERR_NONE : e);
        }
    }
    /* A power failure must not bring back what the listing lacks. */
    return env_fs_sync_dir(fs, t->task.path, text);
}

static void search_run(struct task *task, struct env_fs *fs)
{
    task->error = search_dir(CONTAINER_OF(task, struct search_task, task), fs, &task->text);
}

static void search_finished(struct task *task)
{
    struct search_task *t = CONTAINER_OF(task, struct search_task, task);
    t->pass->running_jobs--;
    if (task->error != ERR_NONE) {
        PURGE_PASS_NOTE(t->pass, "cannot search %s: %s", task->path, task->text.text);
        if (task->error == ERR_IO) {
            dir_fail(task->dir, task->error, &task->text);
        }
        return;
    }
    const char **paths = arena_array(&t->arena, t->count + 1, sizeof *paths);
    size_t count = 0;
    FOR_EACH(found, t->items, t->count) {
        /* A held log that was never written has its id only in its name. */
        const struct set_aside_item *item =
            set_aside_find(task->dir, strrchr(found->path, '/') + 1);
        if (purge_pass_matches(t->pass, found->topic,
                               item != NULL ? &item->topic_id : &found->topic_id)) {
            PURGE_PASS_NOTE(t->pass, "%s still exists; if it stays, delete it", found->path);
            paths[count++] = found->path;
        }
    }
    dir_run_deletions_of(task->dir, paths, count);
}

static void search_release(struct task *task)
{
    struct search_task *t = CONTAINER_OF(task, struct search_task, task);
    arena_free(&t->arena);
    mem_free(t->items);
}

static void purge_item(struct purge_pass *pass, struct log_dir *dir, struct set_aside_item *item)
{
    bool is_journal = item->kind == SET_ASIDE_JOURNAL;
    if (!is_journal && !purge_pass_matches(pass, item->topic, &item->topic_id)) {
        return;
    }
    if (item->state == SET_ASIDE_ERASING) {
        PURGE_PASS_NOTE(pass, "%s is being erased", item->path);
    } else if (uuid_equal(&item->topic_id, &pass->topic_id)) {
        bool is_erasing = set_aside_erase(dir, item, "its topic was purged");
        PURGE_PASS_NOTE(pass, "%s is %s", item->path, is_erasing ? "being erased" : "still in use");
    } else if (uuid_is_zero(&item->topic_id)) {
        PURGE_PASS_NOTE(pass,
                        "%s %s, and may have the records; erase it with `barnabas set-aside purge`",
                        item->path, is_journal ? "is a damaged journal" : "has no topic id");
    } else {
        PURGE_PASS_NOTE(pass,
                        "%s has a stray replica of an earlier topic of this name; erase it with "
                        "`barnabas topic purge %s --unheld`",
                        dir->path, UUID_TEXT(&item->topic_id));
    }
}

static bool is_of_other_topic(void *pass, const struct uuid *topic_id, UNUSED int32_t partition)
{
    return !uuid_equal(topic_id, &((const struct purge_pass *)pass)->topic_id);
}

/* Returns true if any of the topic's partitions is open or still has its directory's name. */
static bool await_logs(struct purge_pass *pass, struct log_dir *dir)
{
    bool has_log = false;
    HASH_FOREACH(entry, dir->entries) {
        if (!(entry->on_disk && purge_pass_matches(pass, entry->topic, &entry->topic_id)) &&
            !(entry->log != NULL &&
              purge_pass_matches(pass, entry->topic, &entry->log->topic_id))) {
            continue;
        }
        has_log = true;
        PURGE_PASS_NOTE(pass, "%s/%s is not deleted yet; if it stays, restart the broker",
                        dir->path, entry->name);
        /* A deletion leaves the directory of a log that has failed to open. */
        if (entry->log == NULL && !entry->renaming && !uuid_is_zero(&entry->topic_id) &&
            !pass->is_claimed(pass, entry->topic, entry->partition)) {
            log_dir_rename_unassigned(dir, entry->topic, entry->partition, NULL,
                                      "its topic was deleted", NULL, NULL);
        }
    }
    return has_log;
}

void purge_pass_start(struct purge_pass *pass, struct log_dir *dir)
{
    static const struct task_ops task_ops = {search_run, search_finished, search_release};
    ASSERT(!uuid_is_zero(&pass->topic_id) && dir->close.state == DIR_CLOSE_NONE);
    if (dir->failed) {
        return;
    }
    if (!set_aside_is_measured(dir)) {
        PURGE_PASS_NOTE(pass, "the set-aside data of %s has not been read yet", dir->path);
        return;
    }
    if (await_logs(pass, dir)) {
        return;
    }
    FOR_EACH_SET_ASIDE(item, dir) {
        purge_item(pass, dir, item);
    }
    log_dir_prune_remnants(dir, is_of_other_topic, pass);
    journal_erase_removed_logs(dir);
    struct search_task *t = task_new(sizeof *t, dir, NULL, &task_ops);
    t->pass = pass;
    pass->running_jobs++;
    task_submit(&t->task, dir->bulk_queue);
}

bool purge_pass_poll(struct purge_pass *pass, const struct log_dir *dir)
{
    if (dir->failed) {
        PURGE_PASS_NOTE(pass,
                        "log directory %s is offline; repair it, or destroy its disk and remove it "
                        "from log.dirs, and restart the broker",
                        dir->path);
    }
    return pass->running_jobs == 0 && (dir->failed || !journal_is_erasing(dir));
}
