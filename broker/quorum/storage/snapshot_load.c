/* Delivers a snapshot to the server, at startup or after a download. A worker reads and validates
 * one chunk at a time. Delivery of log records then resumes at the snapshot's end offset. */

#include "broker/quorum/format/snapshot.h"
#include "broker/quorum/storage/storage.h"

struct load_job {
    struct quorum_task task;
    struct snapshot_path path;
    struct env_file *file; /* the open snapshot file, which is reused for every chunk */
    int64_t size_bytes;
    int64_t at;
    size_t chunk_bytes;
    struct buf *buf;
};

static enum err load_run(struct quorum_task *task, struct env_fs *fs)
{
    struct load_job *job = CONTAINER_OF(task, struct load_job, task);
    enum err e = ERR_NONE;
    if (job->file == NULL) {
        e = env_fs_open(fs, job->path.path, ENV_OPEN_READ, &job->file, &task->text);
    }
    if (e == ERR_NONE) {
        e = snapshot_read(fs, job->file, job->size_bytes, job->at, job->chunk_bytes, &job->buf,
                          &task->text);
        err_wrap(&task->text, "%s", job->path.path);
    }
    return e;
}

static void load_finished(struct quorum_task *task)
{
    struct load_job *job = CONTAINER_OF(task, struct load_job, task);
    struct quorum *quorum = task->quorum;
    struct quorum_load *load = &quorum->load;
    if (load->task != task) {
        return; /* the load was cancelled or replaced by a newer snapshot */
    }
    load->task = NULL;
    if (quorum->closing || quorum->failed) {
        return;
    }
    if (task->error == ERR_CORRUPT || task->error == ERR_NOT_FOUND) {
        uint64_t serial = load->snapshot.serial;
        quorum_load_cancel(quorum);
        quorum_on_snapshot_damaged(quorum, serial, task->text.text);
        return;
    }
    if (task->error != ERR_NONE) {
        err_wrap(&task->text, "cannot read a metadata snapshot");
        quorum_fail(quorum, task->error, &task->text);
        return;
    }
    load->file = job->file;
    load->chunk = job->buf;
    job->file = NULL;
    job->buf = NULL;
    quorum_wake_listener(quorum);
}

static void load_release(struct quorum_task *task)
{
    struct load_job *job = CONTAINER_OF(task, struct load_job, task);
    env_file_unref(job->file);
    buf_unref(job->buf);
}

static void read_more(struct quorum *quorum)
{
    struct quorum_load *load = &quorum->load;
    static const struct quorum_task_ops ops = {load_run, load_finished, load_release};
    struct load_job *job = quorum_task_new(quorum, sizeof *job, &ops);
    ASSERT(load->task == NULL && load->chunk == NULL && load->at < load->snapshot.size_bytes);
    snapshot_path(quorum, load->snapshot.id, false, &job->path);
    job->file = load->file;
    load->file = NULL;
    job->size_bytes = load->snapshot.size_bytes;
    job->at = load->at;
    job->chunk_bytes = QUORUM_REPLAY_CHUNK_BYTES;
    load->task = &job->task;
    quorum_task_submit(&job->task, ENV_WORKER_READ);
}

bool quorum_deliver_snapshot(struct quorum *quorum)
{
    struct quorum_load *load = &quorum->load;
    ASSERT(load->active);
    if (load->chunk == NULL) {
        if (load->task == NULL) {
            read_more(quorum);
        }
        return false;
    }
    struct buf *chunk = load->chunk;
    load->chunk = NULL;
    struct quorum_snapshot_chunk part = {
        .batches = chunk->data,
        .size_bytes = chunk->size,
        .first = load->at == 0,
        .last = load->at + (int64_t)chunk->size == load->snapshot.size_bytes,
        .last_offset = load->snapshot.id.end_offset - 1,
        .epoch = load->snapshot.id.epoch,
        .timestamp_ms = load->snapshot.timestamp_ms,
    };
    load->at += (int64_t)chunk->size;
    if (part.last) {
        ASSERT(quorum->listener.next_offset < load->snapshot.id.end_offset);
        quorum->listener.next_offset = load->snapshot.id.end_offset;
        quorum->generator.new_bytes = 0;
        quorum->generator.last_snapshot_ms = env_now_ms(quorum->env);
        quorum_load_cancel(quorum);
    }
    quorum->events->snapshot(quorum->ctx, &part);
    buf_unref(chunk);
    return true;
}
