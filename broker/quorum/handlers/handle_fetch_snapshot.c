/* Handles FetchSnapshot (KIP-630): the leader returns one byte range of a snapshot file. Any node
 * does so for a request that repairs damage.
 *
 * The whole file is checked before its first range is sent. A replica that receives a damaged range
 * all the same starts again, which repeats the check. */

#include "broker/quorum/format/snapshot.h"
#include "broker/quorum/handlers/handlers.h"
#include "broker/quorum/state/peer_table.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch_snapshot.h"

struct read_job {
    struct quorum_task task;
    struct quorum_pending *pending; /* NULL if the request was cancelled */
    struct snapshot_path path;
    struct quorum_snapshot snapshot;
    int64_t at;
    size_t size;
    struct buf *buf;
};

static enum err serve_run(struct quorum_task *task, struct env_fs *fs)
{
    struct read_job *job = CONTAINER_OF(task, struct read_job, task);
    struct env_file *file = NULL;
    size_t got = 0;
    enum err e = env_fs_open(fs, job->path.path, ENV_OPEN_READ, &file, &task->text);
    if (e == ERR_NONE && job->at == 0) {
        e = snapshot_check(fs, file, job->snapshot.size_bytes, &task->text);
        err_wrap(&task->text, "%s", job->path.path);
    }
    if (e == ERR_NONE) {
        job->buf = buf_new(job->size);
        e = env_fs_read(fs, file, job->buf->data, job->size, job->at, &got, &task->text);
        job->buf->size = got;
    }
    if (e == ERR_NONE && got < job->size) {
        err_set(&task->text, "snapshot %s is shorter than expected", job->path.path);
        e = ERR_CORRUPT;
    }
    env_file_unref(file);
    return e;
}

static struct fetch_snapshot_response_partition *partition_of(struct quorum_pending *pending)
{
    struct fetch_snapshot_response *response = pending->call->response;
    ASSERT(response->topics.count == 1);
    return response->topics.items[0].partitions.items;
}

static void respond(struct quorum_pending *pending, enum kafka_error error)
{
    const struct quorum *quorum = pending->quorum;
    struct fetch_snapshot_response_partition *partition = partition_of(pending);
    partition->error_code = error;
    partition->current_leader.leader_id = quorum->election.leader_id;
    partition->current_leader.leader_epoch = quorum->election.epoch;
    if (pending->call->version >= 1 && error != KAFKA_NONE) {
        struct fetch_snapshot_response *response = pending->call->response;
        QUORUM_PUT_LEADER_ENDPOINT(quorum, response->node_endpoints, pending->call);
    }
    quorum_respond(pending);
}

static void serve_finished(struct quorum_task *task)
{
    struct read_job *job = CONTAINER_OF(task, struct read_job, task);
    struct quorum_pending *pending = job->pending;
    struct quorum *quorum = task->quorum;
    bool damaged = task->error == ERR_CORRUPT || task->error == ERR_NOT_FOUND;
    if (damaged) {
        quorum_on_snapshot_damaged(quorum, job->snapshot.serial, task->text.text);
    }
    if (pending == NULL) {
        return;
    }
    pending->task = NULL;
    if (quorum_validate_source(pending) != KAFKA_NONE) {
        respond(pending, KAFKA_NOT_LEADER_OR_FOLLOWER);
        return;
    }
    if (task->error != ERR_NONE) {
        env_warn(quorum->env, "quorum: cannot read a snapshot for a FetchSnapshot request: %s",
                 task->text.text);
        respond(pending, damaged ? KAFKA_SNAPSHOT_NOT_FOUND : KAFKA_KAFKA_STORAGE_ERROR);
        return;
    }
    struct fetch_snapshot_response_partition *partition = partition_of(pending);
    pending->records = job->buf;
    job->buf = NULL;
    partition->unaligned_records.data = pending->records->data;
    partition->unaligned_records.size = (int32_t)pending->records->size;
    respond(pending, KAFKA_NONE);
}

static void serve_release(struct quorum_task *task)
{
    struct read_job *job = CONTAINER_OF(task, struct read_job, task);
    buf_unref(job->buf);
}

void quorum_cancel_fetch_snapshot(struct quorum_pending *pending)
{
    if (pending->task != NULL) {
        CONTAINER_OF(pending->task, struct read_job, task)->pending = NULL;
        pending->task = NULL;
    }
}

static void init_response(struct quorum_pending *pending)
{
    struct fetch_snapshot_response *response = pending->call->response;
    struct fetch_snapshot_response_topic *topic =
        QUORUM_NEW_SINGLETON(response->topics, pending->call->arena);
    wire_struct_defaults(&wire_struct_fetch_snapshot_response_topic, topic);
    struct fetch_snapshot_response_partition *partition =
        QUORUM_NEW_SINGLETON(topic->partitions, pending->call->arena);
    wire_struct_defaults(&wire_struct_fetch_snapshot_response_partition, partition);
    topic->name = wire_str(QUORUM_TOPIC);
    partition->unaligned_records.data = (const uint8_t *)"";
    partition->unaligned_records.size = 0;
}

static void begin_read(struct quorum_pending *pending, const struct quorum_snapshot *snapshot,
                       int64_t at, int32_t max_bytes)
{
    static const struct quorum_task_ops ops = {serve_run, serve_finished, serve_release};
    struct read_job *job = quorum_task_new(pending->quorum, sizeof *job, &ops);
    int64_t size = snapshot->size_bytes - at;
    int64_t limit = MIN(MAX(max_bytes, 1), QUORUM_FETCH_BYTES);
    ASSERT(size > 0);
    snapshot_path(pending->quorum, snapshot->id, false, &job->path);
    job->pending = pending;
    job->snapshot = *snapshot;
    job->at = at;
    job->size = (size_t)(size < limit ? size : limit);
    pending->task = &job->task;
    list_push(&pending->quorum->requests.snapshot_reads, &pending->node);
    quorum_task_submit(&job->task, ENV_WORKER_READ);
}

static bool is_metadata_partition(const struct fetch_snapshot_request *request)
{
    return request->topics.count == 1 && wire_str_is(request->topics.items[0].name, QUORUM_TOPIC) &&
           request->topics.items[0].partitions.count == 1 &&
           request->topics.items[0].partitions.items[0].partition == 0;
}

void quorum_handle_fetch_snapshot(struct quorum *quorum, struct quorum_pending *pending)
{
    const struct fetch_snapshot_request *request = pending->call->request;
    struct fetch_snapshot_response *response = pending->call->response;
    wire_defaults(&wire_fetch_snapshot_response, response);
    response->error_code =
        quorum_validate_target(quorum, request->cluster_id, is_metadata_partition(request));
    if (response->error_code != KAFKA_NONE) {
        quorum_respond(pending);
        return;
    }
    init_response(pending);
    const struct fetch_snapshot_request_partition *requested =
        request->topics.items[0].partitions.items;
    struct quorum_snapshot_id id = {requested->snapshot_id.end_offset,
                                    requested->snapshot_id.epoch};
    pending->epoch = requested->current_leader_epoch;
    pending->repair = request->replica_id == QUORUM_REPAIR_REPLICA_ID;
    enum kafka_error error = quorum_validate_source(pending);
    struct quorum_peer *peer =
        quorum_find_voter_by_key(quorum, request->replica_id, &requested->replica_directory_id);
    if (error == KAFKA_NONE && peer != NULL && request->replica_id != quorum->config.node_id) {
        /* The voter also counts as alive while it waits for a damaged snapshot to be replaced. */
        quorum_mark_voter_alive(quorum, peer);
    }
    struct quorum_snapshot *snapshot = quorum_snapshot_find(quorum, id);
    if (error == KAFKA_NONE && (snapshot == NULL || snapshot->damaged)) {
        error = KAFKA_SNAPSHOT_NOT_FOUND;
    } else if (error == KAFKA_NONE &&
               (requested->position < 0 || requested->position >= snapshot->size_bytes)) {
        error = KAFKA_POSITION_OUT_OF_RANGE;
    }
    if (error != KAFKA_NONE) {
        respond(pending, error);
        return;
    }
    struct fetch_snapshot_response_partition *partition = partition_of(pending);
    partition->snapshot_id.end_offset = id.end_offset;
    partition->snapshot_id.epoch = id.epoch;
    partition->size = snapshot->size_bytes;
    partition->position = requested->position;
    snapshot->pinned_until_ms = env_now_ms(quorum->env) + quorum->config.fetch_timeout_ms;
    begin_read(pending, snapshot, requested->position, request->max_bytes);
}
