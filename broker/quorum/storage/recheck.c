/* Rereads quorum-state and the metadata snapshots periodically, so that damage is repaired while
 * the node still has their content in memory. The log directory's scrubber rereads the log. */
#include "broker/quorum/format/snapshot.h"
#include "broker/quorum/storage/storage.h"

/* Snapshots are read at 1 MiB per second. */
enum { CHUNK_BYTES = 256 << 10, CHUNK_PAUSE_MS = 250 };

struct recheck_job {
    struct quorum_task task;
    struct quorum_snapshot snapshot;
    struct snapshot_path path;
    int64_t at;
    int64_t next_offset;
};

/* Checks the two fields that the CRC does not cover. */
static enum err check_headers(struct recheck_job *job, const struct buf *buf)
{
    struct batch batch;
    for (size_t at = 0; batch_parse(buf->data + at, buf->size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        if (batch.base_offset != job->next_offset ||
            batch.partition_leader_epoch != job->snapshot.id.epoch) {
            err_set(&job->task.text, "the batch at byte %" PRId64 " has a wrong offset or epoch",
                    job->at + (int64_t)at);
            return ERR_CORRUPT;
        }
        job->next_offset = batch_next_offset(&batch);
    }
    job->at += (int64_t)buf->size;
    return ERR_NONE;
}

static enum err recheck_run(struct quorum_task *task, struct env_fs *fs)
{
    struct recheck_job *job = CONTAINER_OF(task, struct recheck_job, task);
    struct env_file *file = NULL;
    struct buf *buf = NULL;
    RETURN_IF_ERROR(env_fs_open(fs, job->path.path, ENV_OPEN_DIRECT, &file, &task->text));
    enum err e =
        snapshot_read(fs, file, job->snapshot.size_bytes, job->at, CHUNK_BYTES, &buf, &task->text);
    if (e == ERR_NONE) {
        e = check_headers(job, buf);
    }
    err_wrap(&task->text, "%s", job->path.path);
    buf_unref(buf);
    env_file_unref(file);
    return e;
}

static void recheck_finished(struct quorum_task *task)
{
    struct recheck_job *job = CONTAINER_OF(task, struct recheck_job, task);
    struct quorum *quorum = task->quorum;
    if (quorum->closing || quorum->failed) {
        return;
    }
    bool ended = task->error != ERR_NONE || job->at == job->snapshot.size_bytes;
    int64_t pause_ms = (job->at - quorum->recheck.at) * CHUNK_PAUSE_MS / CHUNK_BYTES;
    quorum->recheck.at = ended ? 0 : job->at;
    quorum->recheck.next_offset = ended ? 0 : job->next_offset;
    env_timer_after(quorum->env, &quorum->recheck.timer, pause_ms);
    /* A read error counts too, as the new snapshot gets other disk blocks. A snapshot that is
     * being loaded has no copy in memory yet, and the load finds what matters in it. */
    if (task->error != ERR_NONE && !quorum->load.active) {
        quorum_on_snapshot_damaged(quorum, job->snapshot.serial, task->text.text);
    }
}

/* Returns the snapshot in which the pass continues, or NULL at its end. */
static const struct quorum_snapshot *next_snapshot(const struct quorum *quorum)
{
    uint64_t min_serial = quorum->recheck.serial + (quorum->recheck.at > 0 ? 0 : 1);
    const struct quorum_snapshot *next = NULL;
    FOR_EACH_ITEM(snapshot, quorum->snapshots) {
        if (!snapshot->damaged && snapshot->serial >= min_serial &&
            (next == NULL || snapshot->serial < next->serial)) {
            next = snapshot;
        }
    }
    return next;
}

static void end_pass(struct quorum *quorum)
{
    quorum_state_file_recheck(quorum);
    quorum_report_damage(quorum);
    if (quorum_covers_damage(quorum, quorum->listener.next_offset)) {
        /* The server may have declined the snapshot, or the disk may have been full. */
        quorum->generator.requested_offset = -1;
        quorum_wake_listener(quorum);
    }
    quorum_recheck_start(quorum);
}

static void on_recheck_timer(struct env_timer *timer)
{
    struct quorum *quorum = CONTAINER_OF(timer, struct quorum, recheck.timer);
    struct quorum_recheck *recheck = &quorum->recheck;
    if (quorum->failed) {
        return;
    }
    const struct quorum_snapshot *snapshot = next_snapshot(quorum);
    if (snapshot == NULL) {
        end_pass(quorum);
        return;
    }
    if (snapshot->serial != recheck->serial) {
        recheck->serial = snapshot->serial;
        recheck->at = 0;
        recheck->next_offset = 0;
    }
    static const struct quorum_task_ops ops = {recheck_run, recheck_finished, NULL};
    struct recheck_job *job = quorum_task_new(quorum, sizeof *job, &ops);
    job->snapshot = *snapshot;
    job->at = recheck->at;
    job->next_offset = recheck->next_offset;
    snapshot_path(quorum, snapshot->id, false, &job->path);
    quorum_task_submit(&job->task, ENV_WORKER_READ);
}

void quorum_recheck_start(struct quorum *quorum)
{
    quorum->recheck.serial = 0;
    quorum->recheck.at = 0;
    quorum->recheck.timer.fire = on_recheck_timer;
    env_timer_after(quorum->env, &quorum->recheck.timer, quorum->config.recheck_interval_ms);
}
