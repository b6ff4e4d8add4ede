/* Confirms that the object store has no segment of a purged topic.
 *
 * Happy path: the segments are deleted as orphans (orphan.c). Once the remote log metadata has none
 * and this broker uploads none, a job lists the topic's folder.
 *
 * Failure modes: lost metadata or a late upload leaves objects that only the listing finds. The job
 * deletes them. If the store denies listing, the metadata is the only evidence. */
#include "broker/log/dir/purge_pass.h"
#include "broker/tier/backup.h"
#include "common/wire/messages/stored_values.h"

struct folder_task {
    struct env_task task;
    struct object_call call;
    struct purge_pass *pass;
    char folder[2 * OBJECT_KEY_MAX_BYTES];
    bool may_delete;
    enum err error;
    struct err_text text;
};

/* The limit on a key's length bounds the recursion. */
static enum err empty_folder(struct folder_task *task, const char *folder)
{
    LOCAL_ARENA(arena);
    struct object_listing listing;
    enum err e = object_store_list(&task->call, folder, &listing, &task->text);
    if (e == ERR_ACCESS && folder == task->folder) {
        return ERR_NONE;
    }
    for (size_t i = 0; e == ERR_NONE && i < listing.count; i++) {
        const char *key = arena_printf(&arena, "%s%s", folder, listing.entries[i].name);
        if (key[strlen(key) - 1] == '/') {
            e = empty_folder(task, key);
        } else if (task->may_delete) {
            e = object_store_delete(&task->call, key, &task->text);
        } else {
            e = ERR_FAIL(&task->text, ERR_IN_USE,
                         "a restored topic or another cluster may need the objects in %s; delete "
                         "them if none does",
                         task->folder);
        }
    }
    object_listing_free(&listing);
    return e;
}

static void folder_run(void *ctx, struct env_fs *fs)
{
    struct folder_task *task = ctx;
    task->call.fs = fs;
    task->error = empty_folder(task, task->folder);
}

static void folder_finished(void *ctx)
{
    struct folder_task *task = ctx;
    task->pass->running_jobs--;
    if (task->error != ERR_NONE) {
        PURGE_PASS_NOTE(task->pass, "%s", task->text.text);
    }
}

static void folder_release(UNUSED void *ctx)
{
}

static void note_segments(struct tier *tier, struct purge_pass *pass, const struct remote_log *log)
{
    const struct tiered_partition *partition =
        tier_find_partition(tier, &log->topic_id, log->partition);
    if (log->segment_count == 0 && (partition == NULL || partition->copy == NULL)) {
        return;
    }
    const char *failure = partition != NULL ? partition->delete_backoff.message : NULL;
    failure = failure != NULL ? failure : tier_status(tier).store.message;
    PURGE_PASS_NOTE(pass, "remote segments of topic id %s are not deleted yet%s%s",
                    UUID_TEXT(&log->topic_id), failure != NULL ? ": " : "",
                    failure != NULL ? failure : "");
}

void tier_purge_topic(struct tier *tier, struct purge_pass *pass,
                      const struct stored_topic_purge *purge)
{
    static const struct env_task_ops ops = {folder_run, folder_finished, folder_release};
    if (tier->is_stopping || !remote_metadata_status(tier->metadata).is_loaded) {
        PURGE_PASS_NOTE(pass,
                        "the remote log metadata is not loaded; see `barnabas cluster check`");
        return;
    }
    for (struct remote_log *log = NULL; (log = remote_log_next(tier->metadata, log)) != NULL;) {
        if (purge_pass_matches(pass, log->topic, &log->topic_id)) {
            note_segments(tier, pass, log);
        }
    }
    if (pass->remains.text[0] != '\0') {
        return;
    }
    struct folder_task *task = env_task_new(sizeof *task, &tier->tasks, &ops);
    task->call.store = tier->store;
    task->pass = pass;
    task->may_delete = purge->partition_count > 0 && ownership_permits(tier) &&
                       !backups_is_source(&tier->restore_sources, &pass->topic_id);
    struct wire_str name = purge->first_name.size > 0 ? purge->first_name : purge->name;
    snprintf(task->folder, sizeof task->folder, "%s%.*s-%s/", tier->storage.key_prefix, name.size,
             name.data, UUID_TEXT(&pass->topic_id));
    pass->running_jobs++;
    tier_submit(tier, ENV_WORKER_REMOTE_DELETE, &task->task);
}
