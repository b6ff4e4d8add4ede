/* Downloads a snapshot when the leader has deleted records that this follower needs (KIP-630), or
 * to repair damage (repair_fetch.c).
 *
 * Happy path: a Fetch response contains a snapshot ID. The follower requests chunks in order and
 * writes them to a ".part" file. It then validates and renames the file, restarts its log at the
 * snapshot's end offset, and resumes fetching.
 *
 * Failure modes: if the snapshot is missing or corrupt, the next Fetch obtains a new ID. A role
 * change abandons the download. After a crash, startup deletes a ".part" file, or installs a
 * complete snapshot that is ahead of the log. */
#include "broker/quorum/format/snapshot.h"
#include "broker/quorum/outbound/outbound.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch_snapshot.h"

enum { DROPPED_RETRY_MS = 1000, NOT_FOUND_RETRY_MS = 200 };

struct chunk_job {
    struct quorum_task task;
    /* The snapshot being downloaded. Its size_bytes is set only for the last chunk, and is -1
     * otherwise. */
    struct quorum_snapshot snapshot;
    struct snapshot_path path;
    struct snapshot_path part;
    struct snapshot_path dir;
    struct buf *buf;
    struct buf *head; /* header batch of the completed snapshot */
    int64_t at;
};

static enum err validate_and_publish(struct chunk_job *chunk, struct env_fs *fs,
                                     struct env_file *file)
{
    struct err_text *text = &chunk->task.text;
    enum err e = snapshot_check(fs, file, chunk->snapshot.size_bytes, text);
    err_wrap(text, "%s", chunk->part.path);
    struct quorum_snapshot found = chunk->snapshot;
    if (e == ERR_NONE) {
        e = snapshot_read_header(fs, chunk->part.path, &found, &chunk->head, text);
    }
    if (e == ERR_NONE && found.size_bytes != chunk->snapshot.size_bytes) {
        e = ERR_FAIL(text, ERR_CORRUPT, "%s has %" PRId64 " bytes, expected %" PRId64,
                     chunk->part.path, found.size_bytes, chunk->snapshot.size_bytes);
    }
    chunk->snapshot.timestamp_ms = found.timestamp_ms;
    RETURN_IF_ERROR(e);
    return snapshot_publish(fs, chunk->part.path, chunk->path.path, chunk->dir.path, text);
}

static enum err store_chunk(struct chunk_job *chunk, struct env_fs *fs)
{
    LOCAL_FILE(file);
    int flags = ENV_OPEN_WRITE | (chunk->at == 0 ? ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE : 0);
    struct env_iov iov = {chunk->buf->data, chunk->buf->size};
    RETURN_IF_ERROR(env_fs_open(fs, chunk->part.path, flags, &file, &chunk->task.text));
    RETURN_IF_ERROR(env_fs_write(fs, file, &iov, 1, chunk->at, &chunk->task.text));
    /* Sync every chunk: the kernel may forget a write-back error while the file is closed. */
    RETURN_IF_ERROR(env_fs_sync_data(fs, file, &chunk->task.text));
    if (chunk->snapshot.size_bytes >= 0) {
        RETURN_IF_ERROR(validate_and_publish(chunk, fs, file));
    }
    return ERR_NONE;
}

static enum err chunk_run(struct quorum_task *task, struct env_fs *fs)
{
    struct chunk_job *chunk = CONTAINER_OF(task, struct chunk_job, task);
    enum err e = store_chunk(chunk, fs);
    if (e == ERR_NO_SPACE || e == ERR_CORRUPT) {
        (void)env_fs_unlink(fs, chunk->part.path, NULL);
    }
    return e;
}

static void chunk_finished(struct quorum_task *task)
{
    struct chunk_job *chunk = CONTAINER_OF(task, struct chunk_job, task);
    struct quorum *quorum = task->quorum;
    struct quorum_download *download = &quorum->download;
    bool current = download->task == task;
    if (current) {
        download->task = NULL;
    }
    if (quorum->closing || quorum->failed) {
        return;
    }
    if (task->error == ERR_NO_SPACE || task->error == ERR_CORRUPT) {
        env_error(quorum->env, "quorum: snapshot download failed and will be retried: %s",
                  task->text.text);
        if (current) {
            quorum_download_cancel(quorum);
            quorum->download.not_before_ms = env_now_ms(quorum->env) + DROPPED_RETRY_MS;
        }
    } else if (task->error != ERR_NONE) {
        err_wrap(&task->text, "cannot write a fetched snapshot");
        quorum_fail(quorum, task->error, &task->text);
        return;
    } else if (chunk->snapshot.size_bytes >= 0) {
        env_info(quorum->env,
                 "quorum: node %" PRId32 " has fetched snapshot %" PRId64 "-%" PRId32 ", %" PRId64
                 " bytes",
                 quorum->config.node_id, chunk->snapshot.id.end_offset, chunk->snapshot.id.epoch,
                 chunk->snapshot.size_bytes);
        if (current) {
            quorum_download_cancel(quorum);
        }
        quorum_snapshot_install(quorum, &chunk->snapshot, chunk->head);
    }
    quorum->on_storage_event(quorum);
}

static void chunk_release(struct quorum_task *task)
{
    struct chunk_job *chunk = CONTAINER_OF(task, struct chunk_job, task);
    buf_unref(chunk->buf);
    buf_unref(chunk->head);
}

static void write_chunk(struct quorum *quorum, struct buf *buf, bool last)
{
    struct quorum_download *download = &quorum->download;
    static const struct quorum_task_ops ops = {chunk_run, chunk_finished, chunk_release};
    struct chunk_job *chunk = quorum_task_new(quorum, sizeof *chunk, &ops);
    ASSERT(download->active && download->task == NULL);
    chunk->snapshot = (struct quorum_snapshot){.id = download->id, .size_bytes = -1};
    chunk->buf = buf;
    chunk->at = download->position;
    download->position += (int64_t)buf->size;
    if (last) {
        chunk->snapshot.size_bytes = download->position;
    }
    snapshot_path(quorum, download->id, false, &chunk->path);
    snapshot_path(quorum, download->id, true, &chunk->part);
    snapshot_dir(quorum, &chunk->dir);
    download->task = &chunk->task;
    quorum_task_submit(&chunk->task, ENV_WORKER_META);
}

void quorum_download_begin(struct quorum *quorum, int64_t end_offset, int32_t epoch)
{
    ASSERT(quorum->role == QUORUM_FOLLOWER);
    if (end_offset <= 0 || epoch < 0 || epoch > quorum->election.epoch ||
        end_offset <= quorum_committed_end(quorum)) {
        env_error(quorum->env,
                  "quorum: node %" PRId32 " offered invalid or outdated snapshot %" PRId64
                  "-%" PRId32 "; offsets below %" PRId64 " are already committed locally",
                  quorum->election.leader_id, end_offset, epoch, quorum_committed_end(quorum));
        return;
    }
    quorum_download_from(quorum, quorum->election.leader_id,
                         (struct quorum_snapshot_id){end_offset, epoch});
}

void quorum_download_from(struct quorum *quorum, int32_t source_id, struct quorum_snapshot_id id)
{
    if (quorum->download.active || env_now_ms(quorum->env) < quorum->download.not_before_ms) {
        return;
    }
    env_info(quorum->env,
             "quorum: node %" PRId32 " fetches snapshot %" PRId64 "-%" PRId32 " from node %" PRId32,
             quorum->config.node_id, id.end_offset, id.epoch, source_id);
    quorum->download = (struct quorum_download){
        .active = true, .source_id = source_id, .id = id, .size_bytes = -1};
}

void quorum_send_fetch_snapshot(struct quorum *quorum, struct quorum_peer *peer)
{
    const struct quorum_download *download = &quorum->download;
    if (download->task != NULL) {
        return; /* Request the next chunk only after the previous one has been written to disk. */
    }
    struct fetch_snapshot_request_partition partition;
    wire_struct_defaults(&wire_struct_fetch_snapshot_request_partition, &partition);
    partition.current_leader_epoch = quorum->election.epoch;
    partition.snapshot_id.end_offset = download->id.end_offset;
    partition.snapshot_id.epoch = download->id.epoch;
    partition.position = download->position;
    partition.replica_directory_id = quorum->config.directory_id;
    struct fetch_snapshot_request_topic topic = {.name = wire_str(QUORUM_TOPIC),
                                                 .partitions = {.items = &partition, .count = 1}};
    WIRE_MESSAGE(fetch_snapshot_request, request);
    request.cluster_id = wire_str(quorum->config.cluster_id);
    request.replica_id = quorum->voting_enabled ? quorum->config.node_id : -1;
    if (quorum->role != QUORUM_FOLLOWER) {
        request.replica_id = QUORUM_REPAIR_REPLICA_ID;
    }
    request.max_bytes = quorum->config.fetch_snapshot_bytes;
    request.topics.items = &topic;
    request.topics.count = 1;
    bool needs_directory_id = quorum_kraft_version(quorum) > 0;
    quorum_send(quorum, peer, WIRE_FETCH_SNAPSHOT, needs_directory_id ? 1 : 0, 1, &request);
}

/* Checks that the response contains the requested byte range, then writes it. */
static void accept_chunk(struct quorum *quorum,
                         const struct fetch_snapshot_response_partition *partition)
{
    struct quorum_download *download = &quorum->download;
    const struct wire_records *records = &partition->unaligned_records;
    bool matches_request = partition->snapshot_id.end_offset == download->id.end_offset &&
                           partition->snapshot_id.epoch == download->id.epoch &&
                           partition->position == download->position && records->size > 0 &&
                           (download->size_bytes < 0 || partition->size == download->size_bytes) &&
                           partition->size >= download->position + records->size;
    if (!matches_request) {
        env_error(quorum->env,
                  "quorum: node %" PRId32
                  " returned a snapshot range that was not requested; restarting the download",
                  download->source_id);
        quorum_download_cancel(quorum);
        return;
    }
    download->size_bytes = partition->size;
    write_chunk(quorum, buf_copy(records->data, (size_t)records->size),
                download->position + records->size == download->size_bytes);
}

void quorum_on_fetch_snapshot_response(struct quorum *quorum, struct quorum_peer *peer,
                                       const void *response)
{
    const struct fetch_snapshot_response *fetched = response;
    if (fetched->error_code != 0 || fetched->topics.count != 1 ||
        fetched->topics.items[0].partitions.count != 1) {
        env_warn(quorum->env, "quorum: node %" PRId32 " rejected a FetchSnapshot request: %s",
                 peer->voter.id, kafka_error_name(fetched->error_code));
        quorum_download_cancel(quorum);
        return;
    }
    const struct fetch_snapshot_response_partition *partition =
        fetched->topics.items[0].partitions.items;
    struct quorum_endpoint leader;
    /* The source of a repair may still name a dead leader. Following it would end the download, and
     * no election may be possible before that is complete. */
    bool continues_repair = quorum->role != QUORUM_FOLLOWER &&
                            partition->error_code == KAFKA_NONE &&
                            partition->current_leader.leader_epoch == quorum->election.epoch;
    bool handled = !continues_repair &&
                   quorum_handle_leader_info(

                       quorum, partition->error_code, partition->current_leader.leader_id,
                       partition->current_leader.leader_epoch,
                       QUORUM_FIND_ENDPOINT(fetched->node_endpoints,
                                            partition->current_leader.leader_id, &leader));
    bool follows = quorum_follows(quorum, peer->voter.id);
    /* A snapshot holds only committed records, so a source that does not lead may be outdated. */
    if ((handled && follows) || !quorum->download.active ||
        quorum->download.source_id != peer->voter.id || quorum->download.task != NULL) {
        return;
    }
    if (partition->error_code == KAFKA_NONE || partition->error_code == KAFKA_SNAPSHOT_NOT_FOUND) {
        peer->retry_at_ms = 0;
        if (follows) {
            quorum->deadline_ms = env_now_ms(quorum->env) + quorum_fetch_timeout_ms(quorum);
            quorum->follower.leader_alive = true;
        }
    }
    if (partition->error_code != KAFKA_NONE) {
        env_warn(quorum->env,
                 "quorum: node %" PRId32 " returned %s for FetchSnapshot; restarting the download",
                 peer->voter.id, kafka_error_name(partition->error_code));
        quorum_download_cancel(quorum);
        /* The source may need time to replace a damaged snapshot. */
        quorum->download.not_before_ms = env_now_ms(quorum->env) + NOT_FOUND_RETRY_MS;
        return;
    }
    accept_chunk(quorum, partition);
}
