/* Decides when a metadata snapshot is due and writes it on a worker thread.
 *
 * Happy path: after enough bytes or time, the server supplies its state. A job writes it to a
 * ".part" file, fsyncs it and renames it. Shutdown also writes a snapshot if the next startup would
 * otherwise replay many records. Damage makes a snapshot due at once (damage.c).
 *
 * Failure modes: the server declines during a metadata transaction and is called again after the
 * next batch. A full disk is logged once and retried after a minute. Other I/O errors are fatal,
 * except during shutdown. Startup deletes a ".part" file left by a crash. */
#include "broker/log/set_aside/set_aside.h"
#include "broker/quorum/format/snapshot.h"
#include "broker/quorum/state/voter_history.h"
#include "broker/quorum/storage/storage.h"

enum {
    FULL_RETRY_MS = 60000,
    /* A final snapshot is written at shutdown if the log has grown by at least 1/20 of
     * metadata.log.max.record.bytes.between.snapshots since the last one. */
    SHUTDOWN_THRESHOLD_DIVISOR = 20
};

struct write_job {
    struct quorum_task task;
    struct snapshot_content content;
    struct quorum_snapshot snapshot;
    /* The number of log bytes committed since the previous snapshot. If this write fails on a full
     * disk, the count is restored so that a snapshot is still due. */
    int64_t new_bytes;
    bool repairs_damage;
    struct snapshot_path path;
    struct snapshot_path part;
    struct snapshot_path dir;
};

/* Keeps snapshots from using up the disk space that is reserved for the metadata log. A repair may
 * use it, because the other nodes cannot fetch damaged records, and need them to free space. */
static enum err check_free_space(struct write_job *job, struct env_fs *fs)
{
    int64_t free_bytes = 0;
    int64_t total = 0;
    struct err_text *text = &job->task.text;
    enum err e = env_fs_space(fs, job->dir.path, &free_bytes, &total, text);
    if (e == ERR_NONE && !job->repairs_damage && free_bytes < log_reserved_bytes(total)) {
        e = ERR_FAIL(text, ERR_NO_SPACE,
                     "not enough disk space for a snapshot: %lld free bytes are reserved for the "
                     "metadata log",
                     (long long)log_reserved_bytes(total));
    }
    return e;
}

static enum err write_run(struct quorum_task *task, struct env_fs *fs)
{
    struct write_job *job = CONTAINER_OF(task, struct write_job, task);
    RETURN_IF_ERROR(check_free_space(job, fs));
    enum err e =
        snapshot_write(fs, job->part.path, &job->content, &job->snapshot.size_bytes, &task->text);
    if (e == ERR_NONE) {
        return snapshot_publish(fs, job->part.path, job->path.path, job->dir.path, &task->text);
    }
    /* Delete the incomplete snapshot to free its disk space. */
    (void)env_fs_unlink(fs, job->part.path, NULL);
    return e;
}

static void write_finished(struct quorum_task *task)
{
    struct write_job *job = CONTAINER_OF(task, struct write_job, task);
    struct quorum *quorum = task->quorum;
    const struct quorum_snapshot *snapshot = &job->snapshot;
    quorum->generator.writing = false;
    if (quorum->failed) {
        return;
    }
    if (quorum->closing) {
        if (task->error != ERR_NONE) {
            env_warn(quorum->env,
                     "cannot write a metadata snapshot at shutdown; the next startup will take "
                     "longer: %s",
                     task->text.text);
        }
        return;
    }
    if (task->error == ERR_NO_SPACE) {
        if (!quorum->generator.disk_full) {
            env_error(quorum->env,
                      "the disk is full: no metadata snapshot is written until space is freed: %s",
                      task->text.text);
        }
        set_aside_on_failed_write(quorum->dir);
        quorum->generator.disk_full = true;
        quorum->generator.new_bytes += job->new_bytes;
        quorum->generator.requested_offset = -1;
        quorum->generator.retry_at_ms = env_now_ms(quorum->env) + FULL_RETRY_MS;
        return;
    }
    if (task->error != ERR_NONE) {
        err_wrap(&task->text, "cannot write a metadata snapshot");
        quorum_fail(quorum, task->error, &task->text);
        return;
    }
    quorum->generator.disk_full = false;
    env_info(quorum->env,
             "quorum: node %" PRId32 " wrote snapshot %" PRId64 "-%" PRId32 ", %" PRId64 " bytes",
             quorum->config.node_id, snapshot->id.end_offset, snapshot->id.epoch,
             snapshot->size_bytes);
    quorum_snapshot_add(quorum, snapshot);
    quorum_wake_listener(quorum);
}

static void write_release(struct quorum_task *task)
{
    struct write_job *job = CONTAINER_OF(task, struct write_job, task);
    job->content.source.release(job->content.source.state);
    mem_free(job->content.epochs.items);
}

static bool may_write(const struct quorum *quorum)
{
    const struct quorum_snapshot *newest = quorum_snapshot_newest(quorum);
    int64_t last = quorum->listener.next_offset - 1;
    if (voter_history_version_at(&quorum->voter_history, last) > 0 &&
        voter_history_at(&quorum->voter_history, last) == NULL) {
        return false; /* The leader has not written the VotersRecord that a snapshot needs. */
    }
    /* The voter history is not known below the newest snapshot, even if that is damaged, nor in
     * a range that is being repaired. */
    return !quorum->generator.writing && !quorum->load.active && !quorum->repair.writing &&
           quorum->generator.requested_offset != quorum->listener.next_offset &&
           env_now_ms(quorum->env) >= quorum->generator.retry_at_ms &&
           quorum->listener.next_offset >= (newest == NULL ? 1 : newest->id.end_offset);
}

/* Returns true if snapshots are enabled, and the newest one lacks some delivered records. */
static bool has_new_records(const struct quorum *quorum)
{
    const struct quorum_snapshot *newest = quorum_snapshot_newest(quorum);
    return quorum->config.snapshot_bytes > 0 &&
           (newest == NULL || quorum->listener.next_offset > newest->id.end_offset);
}

static bool repairs_damage(const struct quorum *quorum)
{
    return quorum->generator.needed_by_peer ||
           quorum_covers_damage(quorum, quorum->listener.next_offset);
}

bool quorum_snapshot_due(const struct quorum *quorum)
{
    int64_t interval_ms = quorum->config.snapshot_interval_ms;
    bool scheduled = quorum->generator.new_bytes >= quorum->config.snapshot_bytes ||
                     (interval_ms > 0 &&
                      env_now_ms(quorum->env) - quorum->generator.last_snapshot_ms >= interval_ms);
    return may_write(quorum) && ((scheduled && has_new_records(quorum)) || repairs_damage(quorum));
}

void quorum_snapshot_on_close(struct quorum *quorum)
{
    bool shortens_startup =
        has_new_records(quorum) &&
        quorum->generator.new_bytes >= quorum->config.snapshot_bytes / SHUTDOWN_THRESHOLD_DIVISOR;
    if (!quorum->failed && may_write(quorum) && (shortens_startup || repairs_damage(quorum))) {
        quorum->events->snapshot_due(quorum->ctx);
    }
}

void quorum_snapshot(struct quorum *quorum, const struct quorum_snapshot_source *source)
{
    ASSERT(!quorum->generator.writing && !quorum->load.active && quorum->listener.next_offset > 0);
    ASSERT(source->write != NULL && source->release != NULL);
    static const struct quorum_task_ops ops = {write_run, write_finished, write_release};
    struct write_job *job = quorum_task_new(quorum, sizeof *job, &ops);
    job->content.source = *source;
    job->repairs_damage = repairs_damage(quorum);
    job->snapshot.id.end_offset = quorum->listener.next_offset;
    /* After a crash, the log may no longer know the epoch at the end of the newest snapshot. */
    const struct quorum_snapshot *newest = quorum_snapshot_newest(quorum);
    bool rewrites = newest != NULL && newest->id.end_offset == quorum->listener.next_offset;
    job->snapshot.id.epoch =
        rewrites ? newest->id.epoch : log_epoch_at(quorum->log, quorum->listener.next_offset - 1);
    job->snapshot.timestamp_ms = source->timestamp_ms;
    ASSERT(job->snapshot.id.epoch >= 0);
    job->content.epoch = job->snapshot.id.epoch;
    job->content.epochs =
        epoch_table_copy(&quorum->voter_history.epochs, job->snapshot.id.end_offset);
    job->content.now_ms = env_timestamp_ms(quorum->env);
    job->new_bytes = quorum->generator.new_bytes;
    const struct quorum_voters_entry *voters =
        voter_history_at(&quorum->voter_history, quorum->listener.next_offset - 1);
    job->content.version =
        voter_history_version_at(&quorum->voter_history, quorum->listener.next_offset - 1);
    ASSERT(job->content.version == 0 || voters != NULL);
    if (job->content.version > 0) {
        job->content.voters = voters->set;
    }
    snapshot_path(quorum, job->snapshot.id, false, &job->path);
    snapshot_path(quorum, job->snapshot.id, true, &job->part);
    snapshot_dir(quorum, &job->dir);
    quorum->generator.writing = true;
    quorum->generator.needed_by_peer = false;
    quorum->generator.new_bytes = 0;
    quorum->generator.last_snapshot_ms = env_now_ms(quorum->env);
    quorum_task_submit(&job->task, ENV_WORKER_BULK);
}
