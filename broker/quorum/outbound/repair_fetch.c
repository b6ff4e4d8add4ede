/* Copies a gap (damage.c) from another node.
 *
 * Happy path: a follower asks its leader. A node without a leader asks the voters and bootstrap
 * servers in random order, so controllers that are damaged in different places repair each other
 * before any of them can be elected. The request is a Fetch that acknowledges nothing. The log puts
 * the returned batches in place.
 *
 * Failure modes: if the peer has deleted the records, it offers a snapshot, which replaces the log
 * up to its end. The node also asks for one if the returned batches repeatedly do not fit.
 *
 * Safety: an offset and an epoch identify a batch and all earlier batches on every node (Raft's log
 * matching property), so the peer need not lead. Snapshots hold only committed records. */
#include "broker/quorum/format/snapshot.h"
#include "broker/quorum/outbound/outbound.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"

enum { ATTEMPTS_PER_SNAPSHOT_REQUEST = 4, FOLLOWER_RETRY_MS = 100 };

bool quorum_last_epoch_is_in_repair(const struct quorum *quorum)
{
    const struct quorum_repair *repair = &quorum->repair;
    return repair->last_epoch_bound >= 0 && (repair->writing || !repair->leader_responded);
}

bool quorum_send_repair_fetch(struct quorum *quorum, struct quorum_peer *peer)
{
    struct quorum_repair *repair = &quorum->repair;
    bool yields = quorum->role == QUORUM_FOLLOWER && !quorum_last_epoch_is_in_repair(quorum) &&
                  env_now_ms(quorum->env) < repair->retry_at_ms;
    if (!repair->has_gap || repair->writing || yields) {
        return false;
    }
    struct fetch_request_partition partition;
    wire_struct_defaults(&wire_struct_fetch_request_partition, &partition);
    if (repair->gap.below_log_start || ++repair->attempts % ATTEMPTS_PER_SNAPSHOT_REQUEST == 0) {
        /* This asks for a snapshot that reaches log_start_offset; Kafka offers its newest one. The
         * epoch tells the peer which record there is known to be committed, and 0 names none. */
        partition.log_start_offset = repair->gap.next_offset;
        partition.last_fetched_epoch =
            repair->gap.below_log_start ? quorum_epoch_before(quorum, repair->gap.next_offset) : 0;
    } else {
        partition.fetch_offset = repair->gap.first_offset;
        partition.last_fetched_epoch = quorum_epoch_before(quorum, partition.fetch_offset);
    }
    quorum_send_fetch_request(quorum, peer, QUORUM_REPAIR_REPLICA_ID, &partition);
    peer->repair = true;
    /* Even if this request fails, a follower sends an ordinary Fetch next. */
    repair->retry_at_ms = env_now_ms(quorum->env) + quorum->config.request_timeout_ms;
    return true;
}

/* Returns true if the batches, provided that they fit the local log's epochs, are the damaged ones.
 *
 * Recovery takes the epochs from the batches, so the log may have missed an epoch that began in the
 * gap. A peer could then return records of the previous epoch that were never committed:
 *
 *   offset     9 10 11
 *   this node  1 ?  2     offset 10 is damaged, and was the first record of epoch 2
 *   peer       1 1        a deposed leader, whose offset 10 was never committed */
static bool are_same_records(const struct quorum *quorum, const struct quorum_peer *peer,
                             const uint8_t *data, size_t size)
{
    int64_t next_offset = quorum->repair.gap.next_offset;
    if (quorum_follows(quorum, peer->voter.id) &&
        (quorum->follower.leader_watermark >= 0 ||
         next_offset <= log_recovered_high_watermark(quorum->log))) {
        return true; /* The leader has accepted the log as a prefix of its own, or must do so. */
    }
    int32_t epoch_after = next_offset < log_assigned_end(quorum->log)
                              ? log_epoch_at(quorum->log, next_offset)
                              : quorum->repair.last_epoch_bound;
    bool same = quorum_epoch_before(quorum, next_offset) >= epoch_after;
    struct batch batch;
    for (size_t at = 0; !same && batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE &&
                        batch.base_offset <= next_offset;
         at += batch.size) {
        same = batch.partition_leader_epoch == epoch_after;
    }
    return same;
}

static void write_batches(struct quorum *quorum, int32_t source_id, const uint8_t *data,
                          size_t size)
{
    env_info(quorum->env,
             "quorum: node %" PRId32 " copies its damaged metadata records at offset %" PRId64
             " from node %" PRId32,
             quorum->config.node_id, quorum->repair.gap.first_offset, source_id);
    quorum->repair.writing = true;
    log_repair(quorum->log, quorum->repair.gap.first_offset, data, size, quorum_on_gap_written,
               quorum);
}

/* Identifies a peer's batches by what is left of the last damaged one, if their epochs cannot. */
struct compare_job {
    struct quorum_task task;
    int32_t source_id;
    struct log_damage damage;
    struct snapshot_path dir;
    struct buf *batches;
    size_t last_at; /* the position in `batches` of the one that ends the damaged range */
};

/* Succeeds if the stored batch has the same CRC, or else the same checksummed bytes. */
static enum err compare_run(struct quorum_task *task, struct env_fs *fs)
{
    enum { CRC_AT = BATCH_CRC_START - sizeof(uint32_t) };
    struct compare_job *job = CONTAINER_OF(task, struct compare_job, task);
    const uint8_t *copy = job->batches->data + job->last_at;
    size_t size = job->batches->size - job->last_at;
    size_t got = 0;
    struct env_file *file = NULL;
    char path[sizeof job->dir.path + 32];
    AUTO_FREE uint8_t *stored = mem_alloc(size);
    snprintf(path, sizeof path, "%s/%020" PRId64 ".log", job->dir.path,
             job->damage.segment_base_offset);
    enum err e = env_fs_open(fs, path, ENV_OPEN_READ, &file, NULL);
    if (e == ERR_NONE) {
        e = env_fs_read(fs, file, stored, size, job->damage.position + (int64_t)job->last_at, &got,
                        NULL);
    }
    bool same =
        e == ERR_NONE && got == size &&
        (memcmp(stored + CRC_AT, copy + CRC_AT, sizeof(uint32_t)) == 0 ||
         memcmp(stored + BATCH_CRC_START, copy + BATCH_CRC_START, size - BATCH_CRC_START) == 0);
    env_file_unref(file);
    return same ? ERR_NONE : ERR_CORRUPT;
}

static void compare_finished(struct quorum_task *task)
{
    struct compare_job *job = CONTAINER_OF(task, struct compare_job, task);
    struct quorum *quorum = task->quorum;
    if (quorum->closing || quorum->failed) {
        return;
    }
    quorum->repair.writing = false;
    if (task->error == ERR_NONE) {
        write_batches(quorum, job->source_id, job->batches->data, job->batches->size);
    }
    quorum->on_storage_event(quorum);
}

static void compare_release(struct quorum_task *task)
{
    buf_unref(CONTAINER_OF(task, struct compare_job, task)->batches);
}

static void compare_with_damage(struct quorum *quorum, int32_t source_id, const uint8_t *data,
                                size_t size)
{
    const struct log_damage *damage = quorum_damage_at(quorum, quorum->repair.gap.first_offset);
    struct batch batch;
    for (size_t at = 0; batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        if (batch_next_offset(&batch) == damage->next_offset) {
            static const struct quorum_task_ops ops = {compare_run, compare_finished,
                                                       compare_release};
            struct compare_job *job = quorum_task_new(quorum, sizeof *job, &ops);
            job->source_id = source_id;
            job->damage = *damage;
            job->batches = buf_copy(data, at + batch.size);
            job->last_at = at;
            snapshot_dir(quorum, &job->dir);
            quorum->repair.writing = true;
            quorum_task_submit(&job->task, ENV_WORKER_READ);
            return;
        }
    }
}

static void use_batches(struct quorum *quorum, const struct quorum_peer *peer,
                        const struct wire_records *records)
{
    const struct quorum_gap *gap = &quorum->repair.gap;
    int64_t end_offset = 0;
    size_t size =
        quorum_intact_prefix(records->data, (size_t)records->size, gap->first_offset, &end_offset);
    if (size == 0 || gap->below_log_start) {
        return;
    }
    if (are_same_records(quorum, peer, records->data, size)) {
        write_batches(quorum, peer->voter.id, records->data, size);
    } else {
        compare_with_damage(quorum, peer->voter.id, records->data, size);
    }
}

static void download_snapshot(struct quorum *quorum, struct quorum_peer *peer,
                              struct quorum_snapshot_id id)
{
    const struct quorum_gap *gap = &quorum->repair.gap;
    bool useful = gap->below_log_start ? id.end_offset >= gap->next_offset
                                       : id.end_offset > gap->first_offset &&
                                             id.end_offset > quorum->listener.next_offset;
    bool may_download = quorum_follows(quorum, peer->voter.id) ||
                        quorum->role == QUORUM_UNATTACHED || quorum->role == QUORUM_VOTED;
    if (useful && may_download && !quorum->download.active && id.epoch >= 0 &&
        id.epoch <= quorum->election.epoch && quorum_snapshot_fits_log(quorum, id)) {
        quorum_download_from(quorum, peer->voter.id, id);
    }
}

void quorum_on_repair_response(struct quorum *quorum, struct quorum_peer *peer,
                               const struct fetch_response_partition *partition)
{
    struct quorum_repair *repair = &quorum->repair;
    repair->retry_at_ms = env_now_ms(quorum->env) + FOLLOWER_RETRY_MS;
    quorum_update_gap(quorum);
    if (partition->error_code != KAFKA_NONE || !repair->has_gap || repair->writing ||
        quorum->failed) {
        return;
    }
    repair->leader_responded = repair->leader_responded || quorum_follows(quorum, peer->voter.id);
    if (partition->snapshot_id.end_offset > 0) {
        download_snapshot(quorum, peer,
                          (struct quorum_snapshot_id){partition->snapshot_id.end_offset,
                                                      partition->snapshot_id.epoch});
    } else if (partition->records.size > 0) {
        use_batches(quorum, peer, &partition->records);
    }
}
