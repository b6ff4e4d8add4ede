/* Finds out whether another cluster has claimed this cluster's key prefix.
 *
 * Happy path: each broker reads the owner object before its first write, and then every
 * remote.backup.interval.ms. Only an operator's claim writes an owner object. Clusters can share a
 * prefix that has none, because their keys differ.
 *
 * Failure modes: another cluster's owner object stops the broker until its own cluster claims the
 * prefix. A permission expires, so that a cluster which was cut off reads the owner object before
 * it goes on. The same job reads the cluster's description for divergence.c, which can also
 * stop it. */
#include "broker/backup/backup_internal.h"
#include "common/wire/messages/backup_description.h"

enum { OWNERSHIP_WARNING_INTERVAL_MS = 86400000 };

struct ownership_task {
    struct env_task task;
    struct tier *tier;
    struct backup_owner owner;
    bool reads_description;
    struct backup_cluster description;
    enum err description_error;
    struct err_text description_text;
    struct arena arena;
    enum err error;
    struct err_text text;
};

static void ownership_run(void *ctx, struct env_fs *fs)
{
    struct ownership_task *task = ctx;
    struct remote_call call = backup_call(task->tier, fs);
    task->error =
        backup_read_owner(&call, task->tier->own_prefix, &task->owner, &task->arena, &task->text);
    task->reads_description &= task->error == ERR_ACCESS || task->error == ERR_NONE ||
                               backup_classify_error(task->error, &(int8_t){0});
    if (task->reads_description) {
        struct backup_location location = description_locate(task->tier, (struct tiered_key){0});
        task->description_error =
            backup_read(&call, &location, &task->description, &(struct backup_problems){0},
                        &task->arena, &task->description_text);
    }
}

/* Tiering must work without the right to list objects, or the key of an old description. The writer
 * of the description reports both. Any other failure counts as one of the owner object's read. */
static void note_description(struct ownership_task *task)
{
    struct tier *tier = task->tier;
    enum err error = task->description_error;
    if (!task->reads_description || tier->backup->ownership.watch.state == WATCH_CLEAR) {
        return;
    }
    if (error == ERR_NONE || error == ERR_NOT_FOUND || error == ERR_CORRUPT) {
        divergence_note_description(tier, error == ERR_NONE ? &task->description : NULL,
                                    tier->backup->ownership.read_ms);
    } else if (error != ERR_ACCESS && error != ERR_INVALID) {
        task->error = ERR_FAIL(&task->text, error, "%s", task->description_text.text);
    }
}

/* Without s3:ListBucket, Amazon S3 denies the read of a missing object. Revoked credentials can
 * look the same, so the store must pass a check after the first denial. */
static bool may_be_concealed(const struct tier *tier, enum err error)
{
    return object_store_is_narrow_denial(tier->store, error) &&
           tier->check.finished_ms > tier->backup->ownership.denied_since_ms;
}

static void ownership_finished(void *ctx)
{
    struct ownership_task *task = ctx;
    struct tier *tier = task->tier;
    struct ownership *ownership = &tier->backup->ownership;
    bool was_stopped = ownership->foreign_owner != NULL;
    ASSERT(ownership->is_running);
    ownership->is_running = false;
    if (tier->is_stopping) {
        return;
    }
    if (task->error == ERR_NONE) {
        bool is_own = wire_str_is(task->owner.cluster_id, tier->backup->cluster_id);
        mem_free(ownership->foreign_owner);
        ownership->foreign_owner =
            is_own ? NULL : mem_strdup(wire_str_dup(&task->arena, task->owner.cluster_id));
        ownership->permitted_until_ms = is_own ? ownership->permitted_until_ms : 0;
    }
    note_description(task);
    if (task->error != ERR_ACCESS) {
        ownership->denied_since_ms = 0;
    } else if (ownership->denied_since_ms == 0) {
        ownership->denied_since_ms = env_now_ms(tier->env);
    }
    bool is_doubtful = may_be_concealed(tier, task->error) || task->error == ERR_CORRUPT;
    if (ownership->foreign_owner != NULL) {
        err_set(
            &task->text,
            "cluster %s has claimed this key prefix, so this broker neither writes nor "
            "deletes objects. If this cluster is to own the prefix, run `barnabas backup claim`",
            ownership->foreign_owner);
        env_log(tier->env, was_stopped ? LOGGER_DEBUG : LOGGER_ERROR, "tiered storage: %s",
                task->text.text);
        tier_back_off(tier, &ownership->backoff, task->text.text);
    } else if (task->error != ERR_NONE && task->error != ERR_NOT_FOUND && !is_doubtful) {
        tier_back_off(tier, &ownership->backoff, task->text.text);
        tier_note_store_error(tier);
    } else {
        if (is_doubtful && logger_limit_is_first(&ownership->warning, ownership->read_ms,
                                                 OWNERSHIP_WARNING_INTERVAL_MS)) {
            env_warn(
                tier->env,
                "tiered storage: assuming that no other cluster has claimed the key prefix: %s",
                task->text.text);
        }
        bool had_expired = env_now_ms(tier->env) >= ownership->permitted_until_ms;
        ownership->permitted_until_ms = env_now_ms(tier->env) + ownership_permit_ms(tier);
        tier_reset_backoff(&ownership->backoff);
        if (had_expired) { /* The broker can now read the lease. */
            tier->backup->config.send_heartbeat(tier->backup->config.ctx);
        }
    }
    permission_update(tier);
}

static void ownership_release(void *ctx)
{
    arena_free(&((struct ownership_task *)ctx)->arena);
}

void ownership_review(struct tier *tier)
{
    static const struct env_task_ops ops = {ownership_run, ownership_finished, ownership_release};
    struct ownership *ownership = &tier->backup->ownership;
    int64_t now_ms = env_now_ms(tier->env);
    bool needs_retry =
        (ownership->backoff.message != NULL || now_ms >= ownership->permitted_until_ms) &&
        now_ms >= ownership->backoff.due_ms;
    if (!ownership->is_running && !tier->backup->lease.is_fork_pending &&
        (needs_retry || now_ms - ownership->read_ms >= backup_interval_ms(tier))) {
        struct ownership_task *task = env_task_new(sizeof *task, &tier->tasks, &ops);
        task->tier = tier;
        task->reads_description = ownership->watch.state != WATCH_CLEAR;
        ownership->is_running = true;
        ownership->read_ms = now_ms;
        tier_submit(tier, ENV_WORKER_REMOTE_DELETE, &task->task);
    }
}
