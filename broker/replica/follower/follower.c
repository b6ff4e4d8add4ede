/* The follower side of one partition.
 *
 * Happy path: the follower sends its end offset and last leader epoch, and appends the returned
 * batches unchanged. Once they are written (and fsynced, if required), it reports the new end
 * offset and adopts the leader's high watermark up to that offset.
 *
 * Failure modes:
 * - If the logs diverge, the follower truncates to the divergence point, in several rounds if
 *   needed (KIP-279). It does not truncate to its high watermark, which may be stale (KIP-101).
 * - If that would remove committed records although no unclean election has accepted their loss,
 *   the follower keeps its log, reports the conflict and stays out of sync until an operator acts.
 * - After OFFSET_OUT_OF_RANGE, it looks up the leader's offsets with ListOffsets.
 * - After OFFSET_MOVED_TO_TIERED_STORAGE, it skips the remote records (tiered_follower.c).
 * - If a leader epoch starts in a gap between batches, it asks where with OffsetForLeaderEpoch.
 * - A new or restored replica that does not fit on its disk discards the response, and waits.
 * - A replica also discards the response if its disk has too many records left to store
 *   (receive_budget.h).
 * - Any other error causes a backoff.
 * - A response for an outdated leader epoch or fetch offset is ignored. */
#include "broker/replica/follower/follower.h"

#include "broker/env/history_event.h"
#include "broker/log/cleaner/removal.h"
#include "broker/log/repair/damage.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/restores.h"
#include "broker/metrics/counters.h"
#include "broker/metrics/loop_profile.h"
#include "broker/replica/follower/compaction_copy.h"
#include "broker/replica/follower/fetcher.h"
#include "broker/replica/follower/tiered_follower.h"
#include "broker/replica/partition/leader_recovery.h"
#include "broker/replica/state/move_throttle.h"
#include "broker/tier/follower_state.h"
#include "common/base/guides.h"
#include "common/base/uninitialized.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/legacy_message.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/offset_for_leader_epoch.h"

enum { ANY_REPLICA = -2 }; /* With this replica ID, a follower answers ListOffsets. */
enum { PAUSE_MS = 500 };   /* The fetch delay while throttled or out of disk space. */
enum { ISOLATION_MS = 60000, SLOW_WRITE_MS = 50, RECOVERING_LEADER_RETRY_MS = 200 };
enum { SPACE_WAIT_MS = 5000 }; /* Each retry fetches records that may be discarded again. */
/* ListOffsets v4 adds the leader epoch, and v9 has both timestamps of tiered storage. */
enum { PROBE_MIN_VERSION = 4, PROBE_MAX_VERSION = 9 };
enum { EPOCH_PROBE_VERSION = 4 };

static bool writes_finished(const struct replica *replica)
{
    return log_assigned_end(replica->log) == replica_local_end(replica);
}

static bool is_in_isr(const struct replica *replica)
{
    return isr_has(replica, replica->manager->config.broker_id);
}

/* Returns how many offsets the follower must still fetch before it can join the ISR, or 0. */
static int64_t catch_up_lag(const struct replica *replica)
{
    int64_t lag = replica->following->leader_high_watermark - log_assigned_end(replica->log);
    return lag > 0 && !is_in_isr(replica) ? lag : 0;
}

static void update_budget(struct replica *replica)
{
    struct following *following = replica->following;
    receive_budget_update(&following->share, replica_local_end(replica),
                          log_assigned_end(replica->log),
                          following->behind || following->write_overdue || !is_in_isr(replica));
}

/* Returns true for a log whose records lead to the freeing of disk space. On a full disk, the other
 * logs' unstored records use up the receive budget until there is space again. If this log waited
 * for the budget, neither would ever proceed. */
static bool ignores_budget(const struct replica *replica)
{
    return replica->settings->log.frees_space;
}

/* Updates whether the fetcher expects this partition's records to be stored soon. It does not if
 * the disk is full, since waiting could block its other partitions indefinitely. */
static void update_writing(struct replica *replica)
{
    struct following *following = replica->following;
    if (following == NULL) {
        return;
    }
    following->write_overdue = following->write_overdue && !writes_finished(replica);
    bool writing =
        !writes_finished(replica) && !log_full(replica->log) && !following->write_overdue;
    bool was_writing = !list_empty(&following->writing);
    if (writing != was_writing ||
        (writing && following->stored_offset != replica_local_end(replica))) {
        following->stored_offset = replica_local_end(replica);
        fetcher_set_writing(following, writing);
        fetcher_mark_changed(replica);
    }
    update_budget(replica);
}

void follower_stop_awaiting_write(struct replica *replica)
{
    replica->following->write_overdue = true;
    update_writing(replica);
}

/* A few failed fetches are normal during a leader change, and thousands of partitions can fail at
 * once. Only persistent failures are warnings, at a limited rate for the whole broker. */
enum { WARN_AFTER_FAILURES = 8, WARN_INTERVAL_MS = 10000 };

void follower_back_off(struct replica *replica, const char *reason)
{
    struct following *following = replica->following;
    ASSERT(following->fetcher != NULL);
    following->failures++;
    int64_t wait_ms = replicas_backoff_ms(replica->manager, following->failures);
    int64_t now_ms = env_now_ms(replica->manager->env);
    following->retry_at_ms = now_ms + wait_ms;
    bool warn = following->failures >= WARN_AFTER_FAILURES &&
                logger_limit_is_first(&replica->manager->fetch_warning, now_ms, WARN_INTERVAL_MS);
    replica_log_line(replica, warn ? LOGGER_WARN : LOGGER_DEBUG,
                     "%s-%d: fetch from broker %d failed: %s; retrying in %lld ms", replica->topic,
                     replica->key.partition, following->source, reason, (long long)wait_ms);
    fetcher_mark_changed(replica);
}

/* Returns true if the follower may truncate below its high watermark: the topic allows unclean
 * elections, or one has taken place since the last committed record was written. If that record is
 * from epoch 3, an unclean election in epoch 5 explains why the leader lacks it, but one in epoch 2
 * does not (tests/scenarios/replica/truncate-after-unclean-election.txt). */
static bool loss_is_accepted(const struct replica *replica)
{
    const struct image_partition *partition = replica_metadata(replica);
    return replica->settings->log.unclean_election ||
           log_epoch_at(replica->log, replica->high_watermark - 1) < partition->clean_since_epoch;
}

/* Returns true if everything from `offset` on is one damaged range that no replica has repaired.
 * Truncating it loses no readable record, so that is allowed even below the high watermark.
 *
 * The follower needs that truncation if the damage hides the start of a leader epoch. Suppose that
 * epoch 2 began at offset 8, that offsets 8 and 9 are damaged, and that the log's epochs were
 * rebuilt from its batches. The follower then believes that epoch 1 ends at offset 10. The leader
 * reports a divergence at 8, and the repair rejects the other replicas' batches because they are
 * from epoch 2. The follower would stay out of the ISR until it truncates to 8 and fetches the
 * batches again. */
static bool has_only_unrepairable_damage_from(const struct log *log, int64_t offset)
{
    const struct log_damage *range = log_damage_from(log, offset);
    return range != NULL && range->state == LOG_DAMAGE_NO_COPY && range->first_offset <= offset &&
           range->next_offset >= log_assigned_end(log);
}

/* Adds a loss to the cluster's history if the records from `offset` on may have been committed.
 *
 * Records above the follower's high watermark are normally an uncommitted tail. But that high
 * watermark lags the leader's, so they count as lost if an unclean election has followed them.
 * clean_since_epoch does not prove such an election, because a metadata snapshot of Apache Kafka
 * also raises it. The event then has needs_unclean_election, and counts only if the history shows
 * one. */
static void record_loss(const struct replica *replica, int64_t offset)
{
    const struct log *log = replica->log;
    int32_t source = replica->following->source;
    bool is_committed = offset < replica->high_watermark;
    struct history_event event = {.kind = HISTORY_RECORDS_LOST,
                                  .object_type = HISTORY_OBJECT_TOPIC,
                                  .name = replica->topic,
                                  .partition = &replica->key.partition,
                                  .count = log_assigned_end(log) - offset,
                                  .needs_unclean_election = !is_committed};
    if (event.count > 0 && !has_only_unrepairable_damage_from(log, offset) &&
        (is_committed ||
         log_epoch_at(log, offset) < replica_metadata(replica)->clean_since_epoch)) {
        history_record(replica->manager->env, &event,
                       "broker %d discarded %" PRId64 " records of %s-%d (offsets %" PRId64
                       " to %" PRId64 ") that leader %d lacks; they are set aside in %s",
                       replica->manager->config.broker_id, event.count, replica->topic,
                       replica->key.partition, offset, offset + event.count - 1, source,
                       log_dir_path(replica->dir));
    }
}

static void truncate_log(struct replica *replica, int64_t offset)
{
    int64_t first_removed = MAX(offset, log_start(replica->log));
    ASSERT(first_removed >= replica->high_watermark || loss_is_accepted(replica) ||
           has_only_unrepairable_damage_from(replica->log, first_removed));
    if (offset < log_assigned_end(replica->log) && offset < replica->high_watermark) {
        replica_log_line(
            replica, LOGGER_WARN,
            "%s-%d: log diverges from leader %d; truncating to offset %lld, which is below "
            "the high watermark %lld",
            replica->topic, replica->key.partition, replica->leader_id, (long long)offset,
            (long long)replica->high_watermark);
    }
    /* `following` is NULL in follower_start(), which truncates a log without epochs before any
     * comparison. The leader may have all of those records, so no loss is reported. */
    if (replica->following != NULL) {
        record_loss(replica, first_removed);
        epochs_free(&replica->following->source_epochs);
    }
    /* log_discard() keeps the removed records in a file, which is needed if they may have been
     * committed:
     * - They are below the high watermark.
     * - The replica has not been in sync since it started. Its checkpointed high watermark may be 0
     *   although offsets 0 to 9 were committed, and the leader may have lost them since.
     * - An unclean election has followed them. */
    if (offset < replica->high_watermark || !replica->log_confirmed ||
        log_epoch_at(replica->log, offset) < replica_metadata(replica)->clean_since_epoch) {
        log_discard(replica->log, offset);
    } else {
        log_truncate(replica->log, offset);
    }
    replica_clamp_high_watermark(replica);
    update_writing(replica);
}

/* Returns true if a recovering leader must not truncate to `offset`, because its source has
 * reported or sent the records there.
 *
 * Suppose that the leader has offsets 0 to 5, and the source reported 0 to 8. The source then loses
 * its disk, and answers the next fetch with a divergence at 0. The leader's high watermark is no
 * protection, because it may be 0 after a crash. The leader keeps its records, and compares the
 * logs again (leader_recovery.c). */
static bool refuse_unexpected_truncation(struct replica *replica, int64_t offset)
{
    if (replica->recovery == NULL || offset >= replica->recovery->divergence) {
        return false;
    }
    replica->recovery->is_source_changed = true;
    follower_back_off(replica, "its log lacks more of this leader's records than it had reported");
    return true;
}

/* Returns true if a recovering leader must not yet truncate the unrepairable damage at its end.
 *
 * Suppose that offset 5 is damaged, and the source, which reported offsets 0 to 8, asks for a
 * truncation to 5. There are two possible causes, and the response does not tell them apart:
 * - The source has lost its disk since the comparison. After the truncation, the leader would have
 *   neither offset 5 nor a damaged range to report, and would assign that offset again.
 * - The damage hides the start of a leader epoch (see has_only_unrepairable_damage_from). The
 *   leader can then continue only by truncating, and by fetching offset 5 again.
 *
 * The leader therefore refuses once, and compares the logs again. A source that is chosen after
 * that comparison still has more records, so the leader then obeys it. */
static bool refuse_truncation_of_damage(struct replica *replica, int64_t offset)
{
    if (replica->recovery == NULL || replica->recovery->has_doubted_source) {
        return false;
    }
    replica->recovery->has_doubted_source = refuse_unexpected_truncation(replica, offset);
    return replica->recovery->has_doubted_source;
}

/* Returns true, and delays the next fetch, if the log must not be truncated to `offset`. A source
 * that lacks committed records without an unclean election has lost data, and this replica may have
 * the last copy (tests/scenarios/replica/keep-committed-records.txt). */
static bool refuse_truncation(struct replica *replica, int64_t offset)
{
    struct following *following = replica->following;
    offset = offset > log_start(replica->log) ? offset : log_start(replica->log);
    if (has_only_unrepairable_damage_from(replica->log, offset)) {
        return refuse_truncation_of_damage(replica, offset);
    }
    if (offset >= replica->high_watermark || loss_is_accepted(replica)) {
        return refuse_unexpected_truncation(replica, offset);
    }
    if (following->conflict_offset < 0) {
        replica_log_line(replica, LOGGER_ERROR,
                         "%s-%d: broker %d lacks the committed offsets %lld to %lld, although no "
                         "unclean election took place; this replica keeps them and stops "
                         "replicating. See " GUIDE_REPLICA_CONFLICT,
                         replica->topic, replica->key.partition, following->source,
                         (long long)offset, (long long)replica->high_watermark - 1);
    }
    following->conflict_offset = offset;
    replica_mark_changed(replica);
    follower_back_off(replica, "its log lacks committed records that this replica has");
    return true;
}

/* Returns the offset to truncate to, given the leader's end offset for `epoch` (Kafka's
 * AbstractFetcherThread.getOffsetTruncationState).
 *
 * If this log has that epoch too, the logs agree up to the lower of the epoch's two end offsets.
 * Otherwise the follower removes its later epochs, and the next fetch compares again:
 *
 *     offset     0  1  2  3  4
 *     leader     0  0  1  1  3    (the epoch of each record)
 *     follower   0  0  0  2
 *
 * The leader first answers "epoch 1 ends at 4". The follower has no epoch 1, and truncates to 3,
 * where its epoch 0 ends. The second answer is "epoch 0 ends at 2"
 * (tests/scenarios/replica/truncate-in-rounds.txt). */
static int64_t truncation_offset(const struct replica *replica, int32_t epoch, int64_t end_offset)
{
    const struct log *log = replica->log;
    int64_t assigned = log_assigned_end(log);
    int32_t local_epoch = -1;
    int64_t local_end = -1;
    log_end_of_epoch(log, epoch, &local_epoch, &local_end);
    if (local_epoch >= 0 && local_epoch == log_last_epoch(log)) {
        local_end = assigned;
    }
    int64_t to = assigned;
    if (local_epoch < 0 || local_epoch == epoch) {
        to = end_offset < to ? end_offset : to;
    }
    if (local_epoch >= 0) {
        to = local_end < to ? local_end : to;
    }
    ASSERT(to <= assigned);
    return to;
}

static void handle_divergence(struct replica *replica, int32_t epoch, int64_t end_offset)
{
    int64_t before = log_assigned_end(replica->log);
    int32_t last_before = log_last_epoch(replica->log);
    if (epoch < 0 || end_offset < 0) {
        follower_back_off(replica,
                          "the leader reported a divergence without a valid epoch and end offset");
        return;
    }
    int64_t offset = truncation_offset(replica, epoch, end_offset);
    if (refuse_truncation(replica, offset)) {
        return;
    }
    truncate_log(replica, offset);
    if (log_assigned_end(replica->log) == before && log_last_epoch(replica->log) == last_before) {
        follower_back_off(
            replica, "the leader reported a diverging epoch, but there is nothing to truncate");
    }
}

struct probe *follower_probe_start(struct replica *replica)
{
    ASSERT(replica->following->probe == NULL);
    struct probe *probe = MEM_NEW(struct probe, .replica = replica, .leader_end = -1);
    replica->following->probe = probe;
    fetcher_mark_changed(replica);
    return probe;
}

void follower_probe_list_offset(struct probe *probe, int64_t timestamp, follower_probe_done *done)
{
    struct replica *replica = probe->replica;
    struct list_offsets_request *request = arena_alloc(&probe->arena, sizeof *request);
    struct list_offsets_request_topic *topic = arena_alloc(&probe->arena, sizeof *topic);
    struct list_offsets_request_partition *part = arena_alloc(&probe->arena, sizeof *part);
    wire_defaults(&wire_list_offsets_request, request);
    wire_struct_defaults(&wire_struct_list_offsets_request_topic, topic);
    wire_struct_defaults(&wire_struct_list_offsets_request_partition, part);
    part->partition_index = replica->key.partition;
    part->current_leader_epoch = replica->leader_epoch;
    part->timestamp = timestamp;
    topic->name = wire_str(replica->topic);
    topic->partitions.items = part;
    topic->partitions.count = 1;
    bool asks_leader = replica->following->source == replica->leader_id;
    request->replica_id = asks_leader ? replica->manager->config.broker_id : ANY_REPLICA;
    request->topics.items = topic;
    request->topics.count = 1;
    probe->call = (struct rpc_call){
        .broker_id = replica->following->source,
        .channel = RPC_CHANNEL_LOOKUP,
        .api_key = WIRE_LIST_OFFSETS,
        .min_version = timestamp < TIMESTAMP_EARLIEST ? PROBE_MAX_VERSION : PROBE_MIN_VERSION,
        .max_version = PROBE_MAX_VERSION,
        .request = request,
        .done = done};
    replicas_send(replica->manager, &probe->call);
}

static void probe_free(struct probe **slot)
{
    struct probe *probe = *slot;
    if (probe != NULL) {
        rpc_cancel(&probe->call);
        follower_state_cancel(probe->load);
        log_remote_state_free(&probe->state);
        epochs_free(&probe->epochs);
        arena_free(&probe->arena);
        mem_free(probe);
        *slot = NULL;
    }
}

void follower_probe_end(struct replica *replica)
{
    probe_free(&replica->following->probe);
    fetcher_mark_changed(replica);
}

const struct list_offsets_response_partition *
follower_probe_listed_offset(const struct probe *probe, const struct client_result *result,
                             const char **reason)
{
    const struct list_offsets_response *response = result->response;
    *reason = result->error_message;
    if (result->error != ERR_NONE) {
        return NULL;
    }
    *reason = "the partition is missing from the ListOffsets response";
    for (int32_t i = 0; i < response->topics.count; i++) {
        FOR_EACH_ITEM(part, response->topics.items[i].partitions) {
            if (part->partition_index == probe->replica->key.partition) {
                *reason = kafka_error_name(part->error_code);
                return part->error_code == KAFKA_NONE ? part : NULL;
            }
        }
    }
    return NULL;
}

static void restart_log_at(struct replica *replica, int64_t offset)
{
    ASSERT(offset > log_assigned_end(replica->log));
    replica_log_line(
        replica, LOGGER_WARN,
        "%s-%d: the leader's log start offset %lld is above the local log end offset %lld; "
        "discarding the local log and fetching from the leader's start",
        replica->topic, replica->key.partition, (long long)offset,
        (long long)log_assigned_end(replica->log));
    log_truncate_fully(replica->log, offset);
    replica->high_watermark = offset;
    replica_mark_changed(replica);
    update_writing(replica);
}

/* Receives the leader's log end offset, and then its log start offset. */
static void on_probe(struct rpc_call *call, const struct client_result *result)
{
    struct probe *probe = CONTAINER_OF(call, struct probe, call);
    struct replica *replica = probe->replica;
    const char *reason = NULL;
    const struct list_offsets_response_partition *part =
        follower_probe_listed_offset(probe, result, &reason);
    int64_t offset = part != NULL ? part->offset : -1;
    ASSERT(replica->following->probe == probe);
    if (offset < 0) {
        follower_probe_end(replica);
        follower_back_off(replica, reason);
        return;
    }
    if (probe->leader_end < 0 && offset >= log_assigned_end(replica->log)) {
        probe->leader_end = offset;
        follower_probe_list_offset(probe, TIMESTAMP_EARLIEST, on_probe);
        return;
    }
    if (probe->leader_end < 0) {
        if (!refuse_truncation(replica, offset)) {
            truncate_log(replica, offset); /* The leader's log is shorter. */
        }
    } else if (offset > log_assigned_end(replica->log)) {
        restart_log_at(replica, offset);
    } else {
        follower_back_off(
            replica,
            "the leader returned OFFSET_OUT_OF_RANGE, but its log contains the fetch offset");
    }
    follower_probe_end(replica);
}

static follower_probe_done on_epoch_start;

static void ask_epoch_start(struct probe *probe)
{
    const struct replica *replica = probe->replica;
    struct offset_for_leader_epoch_request *request = arena_alloc(&probe->arena, sizeof *request);
    wire_defaults(&wire_offset_for_leader_epoch_request, request);
    request->replica_id = replica->manager->config.broker_id;
    struct offset_for_leader_epoch_request_topic *topic =
        ITEMS_NEW(&probe->arena, request->topics, 1);
    topic->topic = wire_str(replica->topic);
    topic->recovering_topic_id = replica->recovery != NULL ? replica->key.topic_id : uuid_zero();
    *ITEMS_NEW(&probe->arena, topic->partitions, 1) =
        (struct offset_for_leader_epoch_request_partition){.partition = replica->key.partition,
                                                           .current_leader_epoch =
                                                               replica->leader_epoch,
                                                           .leader_epoch = probe->epoch - 1};
    probe->call = (struct rpc_call){.broker_id = replica->following->source,
                                    .channel = RPC_CHANNEL_LOOKUP,
                                    .api_key = WIRE_OFFSET_FOR_LEADER_EPOCH,
                                    .min_version = EPOCH_PROBE_VERSION,
                                    .max_version = EPOCH_PROBE_VERSION,
                                    .request = request,
                                    .done = on_epoch_start};
    replicas_send(replica->manager, &probe->call);
}

/* The request asked where epoch `probe->epoch - 1` ends, which is where `probe->epoch` starts. The
 * response also names the preceding epoch that the source has. If the start of that epoch is beyond
 * the local log too, it is looked up next. */
static void on_epoch_start(struct rpc_call *call, const struct client_result *result)
{
    struct probe *probe = CONTAINER_OF(call, struct probe, call);
    struct replica *replica = probe->replica;
    const struct offset_for_leader_epoch_response *response = result->response;
    bool has_part = result->error == ERR_NONE && response->topics.count == 1 &&
                    response->topics.items->partitions.count == 1;
    const struct offset_for_leader_epoch_response_partition *part =
        has_part ? response->topics.items->partitions.items : NULL;
    if (part == NULL || part->error_code != KAFKA_NONE) {
        follower_probe_end(replica);
        follower_back_off(replica, part != NULL ? kafka_error_name(part->error_code)
                                                : "it has not said where a leader epoch starts");
        return;
    }
    int64_t end = log_assigned_end(replica->log);
    if (part->end_offset >= 0 && part->end_offset < probe->epoch_limit) {
        (void)epochs_insert(&probe->epochs, probe->epoch, MAX(part->end_offset, end));
        if (part->end_offset > end && part->leader_epoch < probe->epoch &&
            part->leader_epoch > MAX(log_last_epoch(replica->log), 0)) {
            probe->epoch = part->leader_epoch;
            probe->epoch_limit = part->end_offset;
            ask_epoch_start(probe);
            return;
        }
    }
    epochs_free(&replica->following->source_epochs);
    replica->following->source_epochs = probe->epochs;
    probe->epochs = (struct epochs){0};
    follower_probe_end(replica);
}

/* Returns true if the batches must be fetched again, after a lookup of where their epochs start.
 *
 * Apache Kafka can compact away the batches that show where an epoch starts. Suppose that this log
 * ends at offset 6 in epoch 0, and the next batch is at offset 20 in epoch 2, although epoch 1
 * began at 6. Without the lookup, this replica would assume that epoch 0 ends at 20. As the leader,
 * it would then accept a follower that has uncommitted records of epoch 0 at offsets 6 to 8, and
 * the two logs would differ for ever (KIP-279). */
static bool look_up_hidden_epochs(struct replica *replica, const uint8_t *data, size_t size)
{
    int32_t known =
        MAX(log_last_epoch(replica->log), epochs_last(&replica->following->source_epochs));
    int64_t next = log_assigned_end(replica->log);
    struct epoch_entry hidden = {0};
    struct batch batch;
    for (size_t at = 0; known < replica->leader_epoch &&
                        batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        if (batch.partition_leader_epoch > known && batch.base_offset > next) {
            hidden = (struct epoch_entry){batch.partition_leader_epoch, batch.base_offset};
        }
        known = MAX(known, batch.partition_leader_epoch);
        next = batch_next_offset(&batch);
    }
    if (hidden.epoch == 0) {
        return false;
    }
    struct probe *probe = follower_probe_start(replica);
    probe->epoch = hidden.epoch;
    probe->epoch_limit = hidden.start_offset + 1;
    (void)epochs_assign(&probe->epochs, hidden.epoch, hidden.start_offset);
    ask_epoch_start(probe);
    return true;
}

/* Returns true if this partition's writes are slow. Its records are then copied out of the
 * response. A queued reference would keep the whole response in memory, including the records of
 * other partitions, which the fetcher's window no longer counts once they are stored. */
static bool has_slow_write(const struct replica *replica)
{
    return log_end(replica->log) < log_assigned_end(replica->log) &&
           env_now_ms(replica->manager->env) - replica->following->stored_ms > SLOW_WRITE_MS;
}

static struct buf *records_buffer(const struct wire_records *records, struct buf *frame,
                                  size_t *offset)
{
    *offset = 0;
    if (frame != NULL && records->data >= frame->data &&
        records->data + records->size <= frame->data + frame->size) {
        *offset = (size_t)(records->data - frame->data);
        return buf_ref(frame);
    }
    return buf_copy(records->data, (size_t)records->size);
}

/* Returns the size of the leading batches whose epoch is at most `leader_epoch`. Later batches were
 * written by another leader and must not be appended (KAFKA-18723). */
static size_t size_up_to_epoch(const struct wire_records *records, int32_t leader_epoch)
{
    size_t at = 0;
    struct batch batch;
    while (batch_parse(records->data + at, (size_t)records->size - at, &batch, NULL) == ERR_NONE &&
           batch.partition_leader_epoch <= leader_epoch) {
        at += batch.size;
    }
    ASSERT(at <= (size_t)records->size);
    return at;
}

/* The leader's log start offset can fall inside a batch. An empty follower log receives the whole
 * batch, so it must restart at the batch's base offset (Kafka's
 * UnexpectedAppendOffsetException). */
static void align_start_with_batch(struct replica *replica, const struct wire_records *records)
{
    struct batch batch;
    int64_t end = log_assigned_end(replica->log);
    if (log_local_start(replica->log) == end &&
        batch_parse_header(records->data, (size_t)records->size, &batch, NULL) == ERR_NONE &&
        batch.base_offset < end && batch_last_offset(&batch) >= end) {
        log_truncate_fully(replica->log, batch.base_offset);
        replica_clamp_high_watermark(replica);
    }
}

/* Appends the fetched batches to the follower's log. Returns their size, or 0 after an error. */
static int32_t append_records(struct replica *replica, const struct fetch_response_partition *part,
                              struct buf *frame)
{
    const struct wire_records *records = &part->records;
    struct err_text text = {""};
    size_t offset = 0;
    align_start_with_batch(replica, records);
    if (!log_copy_from(replica->log, part->clean_offset, part->removed_offset)) {
        follower_back_off(replica, "the leader's compaction state is still being saved");
        return 0;
    }
    int64_t before = log_assigned_end(replica->log);
    int64_t next = before;
    size_t size = size_up_to_epoch(records, replica->leader_epoch);
    if (look_up_hidden_epochs(replica, records->data, size)) {
        return 0;
    }
    if (replica->following->checks_repeats &&
        log_check_repeated_batches(replica->log, records->data, size,
                                   &replica->following->repeats_checked_end)) {
        follower_back_off(replica, "a batch that the leader has stored again is being replaced");
        return 0;
    }
    struct buf *buf = records_buffer(records, has_slow_write(replica) ? NULL : frame, &offset);
    log_set_has_followers(replica->log, false);
    enum err error = log_append_from_replica(replica->log, buf, offset, size,
                                             part->expired_producers_offset, &next, &text);
    buf_unref(buf);
    log_adopt_epochs(replica->log, &replica->following->source_epochs, before);
    counters_add(replica->manager->env->counters, METRIC_REPLICATION_BYTES_IN, (int64_t)size);
    loop_profile_add_copy(counters_loop_profile(replica->manager->env->counters),
                          replica_topic_id(replica), (int64_t)size);
    if (size == 0 && legacy_message_is_valid(records->data, (size_t)records->size)) {
        follower_back_off(replica, LEGACY_MESSAGE_ERROR);
    } else if (error != ERR_NONE || next == before) {
        follower_back_off(
            replica,
            error != ERR_NONE
                ? text.text
                : "the response has no complete batch from the current or an earlier leader epoch");
    }
    if (next > before && replica->recovery != NULL) {
        replica->recovery->divergence = next;
    }
    return error == ERR_NONE ? (int32_t)size : 0;
}

static void adopt_append_ages(struct replica *replica, const struct fetch_response_partition *part)
{
    UNINITIALIZED struct log_append_age ages[LOG_APPEND_AGES_MAX];
    size_t count = 0;
    for (int32_t i = 0; i < part->append_ages.count && count < ARRAY_LENGTH(ages); i++) {
        ages[count++] = (struct log_append_age){part->append_ages.items[i].end_offset,
                                                part->append_ages.items[i].age_ms,
                                                part->append_ages.items[i].time_ms};
    }
    log_adopt_append_ages(replica->log, part->expired_producers_offset, ages, count);
}

static void handle_error(struct replica *replica, enum kafka_error error)
{
    if (error == KAFKA_OFFSET_OUT_OF_RANGE) {
        follower_probe_list_offset(follower_probe_start(replica), TIMESTAMP_LATEST, on_probe);
        return;
    }
    if ((error == KAFKA_CORRUPT_MESSAGE || error == KAFKA_KAFKA_STORAGE_ERROR) &&
        compaction_abandon_copy(replica, "its source cannot read the next records")) {
        return;
    }
    if (error != KAFKA_INELIGIBLE_REPLICA || !compaction_on_copy_allowed(replica)) {
        follower_back_off(replica, kafka_error_name(error));
    }
    /* After a restart of all brokers, the leader refuses fetches during its leader recovery. It is
     * the only ISR member, so acks=all writes fail until a follower has joined. The follower
     * therefore retries sooner than its backoff would allow. */
    if (error == KAFKA_NOT_LEADER_OR_FOLLOWER && !replica->log_confirmed &&
        replica->following != NULL && replica->isr.count == 1) {
        replica->following->retry_at_ms =
            MIN(replica->following->retry_at_ms,
                env_now_ms(replica->manager->env) + RECOVERING_LEADER_RETRY_MS);
        fetcher_mark_changed(replica);
    }
}

int64_t follower_move_rate(const struct replica *replica)
{
    return replica->following->has_caught_up
               ? 0
               : move_throttle_rate(replica, replica->manager->config.broker_id);
}

static void set_behind(struct replica *replica, bool behind)
{
    if (behind != replica->following->behind) {
        replica->following->behind = behind;
        log_set_separate_commit(replica->log, behind);
        fetcher_leave(replica);
        fetcher_join(replica);
        update_writing(replica);
    }
}

static void on_budget_available(struct receive_share *share, bool is_lagging)
{
    struct following *following = CONTAINER_OF(share, struct following, share);
    set_behind(following->replica, following->behind || is_lagging);
    fetcher_mark_changed(following->replica);
}

static void join_budget(struct replica *replica)
{
    struct replica_manager *manager = replica->manager;
    int index = FIND_INDEX(i, manager->dir_count, manager->dirs[i] == replica->dir);
    ASSERT(index >= 0);
    replica->following->share.resume = on_budget_available;
    receive_budget_join(&manager->receive_budgets[index], &replica->following->share);
}

void follower_on_dir_changed(struct replica *replica)
{
    if (replica->following != NULL) {
        receive_budget_leave(&replica->following->share);
        join_budget(replica);
        fetcher_mark_changed(replica);
    }
}

static bool take_budget(struct replica *replica, int32_t bytes)
{
    update_budget(replica);
    return ignores_budget(replica) ||
           receive_budget_take(&replica->following->share, bytes, catch_up_lag(replica));
}

/* Moves a lagging partition to a separate catch-up fetcher, so that it does not delay in-sync
 * partitions. A partition is lagging if it is still below the leader's high watermark after a large
 * Fetch response. It moves back once it reaches the high watermark. A partition whose single
 * batches exceed the limit of a whole response stays there while it has such batches. */
static void update_catch_up(struct replica *replica, int32_t received)
{
    struct following *following = replica->following;
    bool large_response = received >= replica->manager->config.replication.fetch_max_bytes / 2;
    int64_t now_ms = env_now_ms(replica->manager->env);
    if (received > replica->manager->config.replication.fetch_response_max_bytes) {
        following->isolated_until_ms = now_ms + ISOLATION_MS;
    }
    /* Changing the fetcher interrupts the pipeline. A partition that has just caught up would fall
     * behind again, so it stays until it is in the ISR, where the high watermark waits for it. */
    bool awaits_isr = following->behind && following->state == FETCH_REPLICATING &&
                      following->leader_high_watermark < log_assigned_end(replica->log) &&
                      !is_in_isr(replica);
    bool behind = awaits_isr || now_ms < following->isolated_until_ms ||
                  ((large_response || following->behind) &&
                   following->leader_high_watermark > log_assigned_end(replica->log));
    set_behind(replica, behind);
}

/* Returns true if the follower has yet to copy the records of a finished restore, which does not
 * wait for a follower that lacks disk space. Once all replicas have been in sync, a replica that
 * loses its log is an ordinary follower again. */
static bool lacks_restored_records(const struct replica *replica)
{
    const struct image *image = replica->manager->image;
    const struct uuid *id = &replica->key.topic_id;
    LOCAL_ARENA(arena);
    const restored_topic *topic = restores_get_topic(image, id, &arena);
    return topic != NULL && !topic->is_replicated &&
           log_assigned_end(replica->log) <
               restores_get_partition(image, id, replica->key.partition, &arena).end_offset;
}

/* Returns true if the follower copies for a reassignment or a restore. */
static bool is_copying(const struct replica *replica, enum disk_work *work)
{
    const struct image *image = replica->manager->image;
    int32_t id = replica->manager->config.broker_id;
    *work = DISK_WORK_RESTORE;
    if (restores_is_pending(image, &replica->key.topic_id)) {
        return true;
    }
    const struct image_partition *partition =
        image == NULL || isr_has(replica, id) ? NULL : replica_metadata(replica);
    if (partition == NULL) {
        return false;
    }
    if (ids_contain(partition->adding, id)) {
        *work = DISK_WORK_REASSIGNMENT;
        return true;
    }
    return lacks_restored_records(replica);
}

/* Updates the follower's claim on its disk. Returns false if the records must not be appended. */
static bool claim_space(struct replica *replica, const struct fetch_response_partition *part)
{
    struct disk_claim *claim = &replica->following->space;
    enum disk_work work;
    if (!is_copying(replica, &work)) {
        dir_account_release(claim);
    } else if (part->records.size > 0) {
        return dir_account_claim(claim, replica->dir, work, part->records.size,
                                 part->remaining_bytes);
    } else if (part->error_code != KAFKA_NONE && work == DISK_WORK_RESTORE) {
        /* The leader serves no records until it has downloaded all of them. */
        (void)dir_account_claim(claim, replica->dir, work, 0,
                                replica_restore_bytes(replica) - log_bytes(replica->log));
    } else if (part->error_code == KAFKA_NONE &&
               log_assigned_end(replica->log) >= part->high_watermark) {
        dir_account_release(claim);
    }
    return true;
}

/* Returns false after handling an error of the leader or a lack of space. */
static bool accept_response(struct replica *replica, const struct fetch_response_partition *part)
{
    if (!claim_space(replica, part)) {
        follower_back_off(replica, "the rest of the log does not fit on this broker's disk; free "
                                   "some space, or cancel the reassignment or the restore");
        replica->following->retry_at_ms += SPACE_WAIT_MS;
        return false;
    }
    if (part->error_code != KAFKA_NONE) {
        handle_error(replica, part->error_code);
        return false;
    }
    return true;
}

bool follower_is_continued_by(const struct replica *replica,
                              const struct fetch_response_partition *part)
{
    int64_t end = log_assigned_end(replica->log);
    if (part->error_code != KAFKA_NONE || part->diverging_epoch.epoch >= 0 ||
        part->removed_offset > MAX(end, replica->following->accepted_removed_offset)) {
        return false;
    }
    /* The records must start at this log's end, and follow a record of the same epoch as this log's
     * last one (Raft's consistency check). The offset alone is not enough: a leader that pauses for
     * a recovery can replace its last records without a new leader epoch. */
    return part->records.size <= 0 || (part->start_offset == end &&
                                       part->previous_epoch == log_epoch_at(replica->log, end - 1));
}

int32_t follower_handle_response(struct replica *replica,
                                 const struct fetch_response_partition *part, struct buf *frame)
{
    struct following *following = replica->following;
    ASSERT(replica->state == REPLICA_ONLINE && replica->role != REPLICA_LEADER);
    bool current =
        following->probe == NULL && following->next_offset == log_assigned_end(replica->log);
    if (!current || log_failed(replica->log) || tiered_follower_intercept(replica, part)) {
        return 0;
    }
    if (replica->recovery != NULL && part->damage_end_offset >= 0) {
        replica->recovery->damage_end = part->damage_end_offset;
    }
    if (!accept_response(replica, part)) {
        return 0;
    }
    if (part->diverging_epoch.epoch >= 0 || part->diverging_epoch.end_offset >= 0) {
        handle_divergence(replica, part->diverging_epoch.epoch, part->diverging_epoch.end_offset);
        return 0;
    }
    enum compaction_verdict verdict = compaction_check_response(replica, part);
    if (verdict == COMPACTION_OUTDATED) {
        follower_back_off(replica,
                          "the log has missed a compaction, and will be copied again once the "
                          "leader has no damage, and the replica is out of the ISR and is not "
                          "moving between log directories");
    }
    if (verdict != COMPACTION_UP_TO_DATE) {
        return 0;
    }
    int32_t failures_before = following->failures;
    if (following->conflict_offset >= 0) {
        following->conflict_offset = -1;
        replica_mark_changed(replica);
    }
    following->leader_high_watermark = part->high_watermark;
    following->leader_log_start = part->log_start_offset;
    int32_t appended_bytes = part->records.size > 0 && take_budget(replica, part->records.size)
                                 ? append_records(replica, part, frame)
                                 : 0;
    adopt_append_ages(replica, part);
    if (following->failures == failures_before) {
        following->failures = 0;
    }
    if (part->records.size > 0) {
        move_throttle_charge(&replica->manager->moves_in, follower_move_rate(replica),
                             env_now_ms(replica->manager->env), part->records.size);
    }
    following->has_caught_up |= log_assigned_end(replica->log) >= part->high_watermark;
    if (replica->throttled_follower && part->records.size > 0) {
        throttle_record(&replica->manager->follower_throttle, env_now_ms(replica->manager->env),
                        part->records.size);
    }
    replica->manager->callbacks->advance(replica);
    update_catch_up(replica, part->records.size);
    return appended_bytes;
}

void follower_advance(struct replica *replica)
{
    struct following *following = replica->following;
    replica_mark_changed(replica); /* A restore also changes the log. */
    if (following == NULL) {
        return;
    }
    int64_t local_end = replica_local_end(replica);
    int64_t high_watermark = following->leader_high_watermark;
    high_watermark = high_watermark < local_end ? high_watermark : local_end;
    if (high_watermark > replica->high_watermark) {
        replica->high_watermark = high_watermark;
        log_set_high_watermark(replica->log, high_watermark);
    }
    int64_t start = following->leader_log_start;
    start = start < replica->high_watermark ? start : replica->high_watermark;
    if (start > log_start(replica->log)) {
        log_advance_start(replica->log, start);
    }
    if (following->last_sent.log_start != log_durable_start(replica->log) ||
        following->last_sent.is_damaged != (replica->repair != NULL)) {
        fetcher_mark_changed(replica);
    }
    update_writing(replica);
    if (following->state == FETCH_PAUSED && writes_finished(replica)) {
        /* Resume fetching, because a write that a full disk had blocked may have finished. */
        fetcher_mark_changed(replica);
    }
}

/* Returns true if this broker gave up leadership because its disk was full, and the disk is still
 * full. It must not fetch yet, because it would rejoin the ISR and then stall acks=all
 * producers. */
static bool awaits_space_after_handoff(const struct replica *replica)
{
    return replica->needs_handoff && log_full(replica->log) &&
           !isr_has(replica, replica->manager->config.broker_id);
}

static bool is_kept_out_of_isr(const struct replica *replica)
{
    return awaits_space_after_handoff(replica) || hung_disk_blocks_fetch(replica);
}

/* Drops the fetched records of a tiered partition that wait for space on a full disk. While they
 * wait, the directory counts as full and the follower does not fetch. They may be in remote storage
 * by now, in which case the next fetch skips them and needs no space for them. */
static void drop_unwritten_records(struct replica *replica)
{
    struct log *log = replica->log;
    if (replica->settings->log.tiered && replica->following->state == FETCH_PAUSED &&
        log_full(log) && log_end(log) < log_assigned_end(log)) {
        log_truncate(log, log_end(log));
    }
}

static void on_log_start(struct rpc_call *call, const struct client_result *result)
{
    struct probe *probe = CONTAINER_OF(call, struct probe, call);
    struct replica *replica = probe->replica;
    struct following *following = replica->following;
    const char *reason = NULL;
    const struct list_offsets_response_partition *part =
        follower_probe_listed_offset(probe, result, &reason);
    int64_t offset = part != NULL ? part->offset : -1;
    if (part == NULL &&
        logger_limit_is_first(&replica->manager->fetch_warning, env_now_ms(replica->manager->env),
                              WARN_INTERVAL_MS)) {
        replica_log_line(replica, LOGGER_WARN,
                         "%s-%d: the disk is full, and leader %d has not told which records may be "
                         "deleted: %s; the next retention check asks again",
                         replica->topic, replica->key.partition, following->source, reason);
    }
    probe_free(&following->start_probe);
    if (following->conflict_offset < 0 && !log_failed(replica->log)) {
        following->leader_log_start = MAX(following->leader_log_start, offset);
        drop_unwritten_records(replica);
        replica->manager->callbacks->advance(replica);
    }
}

void follower_request_log_start(struct replica *replica)
{
    struct following *following = replica->following;
    if (following == NULL || following->source != replica->leader_id ||
        following->start_probe != NULL ||
        follower_ready(replica, env_now_ms(replica->manager->env))) {
        return;
    }
    following->start_probe = MEM_NEW(struct probe, .replica = replica);
    follower_probe_list_offset(following->start_probe, TIMESTAMP_EARLIEST, on_log_start);
}

void follower_maybe_pause(struct replica *replica, int64_t now_ms)
{
    struct following *following = replica->following;
    bool in_sync = following->leader_high_watermark >= 0 &&
                   log_assigned_end(replica->log) >= following->leader_high_watermark;
    /* An ISR member is never throttled, because producers wait for it. `in_sync` does not cover
     * that: it is false until the first response of a new leader epoch. */
    bool throttled = replica->throttled_follower && !in_sync && !is_in_isr(replica) &&
                     throttle_exceeded(&replica->manager->follower_throttle, now_ms);
    if (following->retry_at_ms <= now_ms && (throttled || is_kept_out_of_isr(replica))) {
        following->retry_at_ms = now_ms + PAUSE_MS;
    }
    int32_t delay_ms =
        move_throttle_delay_ms(&replica->manager->moves_in, follower_move_rate(replica), now_ms);
    if (following->retry_at_ms <= now_ms && delay_ms > 0) {
        following->retry_at_ms = now_ms + delay_ms;
    }
    if (!ignores_budget(replica) && follower_ready(replica, now_ms)) {
        receive_budget_review(&following->share, catch_up_lag(replica));
    }
}

static bool accepts_records(const struct replica *replica, int64_t now_ms)
{
    const struct following *following = replica->following;
    /* A fetch tells the leader that the log survives a crash up to the fetch offset. That is not
     * yet true while the log is being restarted at a new offset. */
    return following->probe == NULL && !log_is_restarting(replica->log) &&
           following->retry_at_ms <= now_ms && !log_failed(replica->log) &&
           !is_kept_out_of_isr(replica) && !receive_budget_is_waiting(&following->share);
}

bool follower_ready(const struct replica *replica, int64_t now_ms)
{
    return writes_finished(replica) && accepts_records(replica, now_ms);
}

bool follower_may_pipeline(const struct replica *replica, int64_t now_ms)
{
    const struct following *following = replica->following;
    /* A throttled follower must decide on each response, before the leader sends it. */
    bool is_throttled =
        follower_move_rate(replica) > 0 || (replica->throttled_follower && !is_in_isr(replica));
    return following->source == replica->leader_id && !is_throttled &&
           following->next_offset == log_assigned_end(replica->log) &&
           (writes_finished(replica) || !list_empty(&following->writing)) &&
           accepts_records(replica, now_ms);
}

void follower_start(struct replica *replica, int32_t source)
{
    ASSERT(replica->state == REPLICA_ONLINE && replica->role != REPLICA_LEADER);
    ASSERT(replica->manager->config.rpc != NULL && source >= 0);
    if (log_last_epoch(replica->log) < 0) {
        /* Without leader epochs, the high watermark is the only safe truncation point. Any other
         * log keeps its tail, which may be committed
         * (tests/scenarios/replica/keep-records-above-high-watermark.txt). */
        truncate_log(replica, replica->high_watermark);
    }
    ASSERT(replica->following == NULL);
    struct following *following = mem_zalloc(sizeof *following);
    replica->following = following;
    following->replica = replica;
    following->source = source;
    following->checks_repeats = internal_topic_by_name(replica->topic) == NULL;
    following->conflict_offset = -1;
    list_init(&following->pending);
    list_init(&following->writing);
    following->retry_at_ms = INT64_MIN;
    following->isolated_until_ms = INT64_MIN;
    following->leader_high_watermark = -1;
    following->leader_log_start = -1;
    join_budget(replica);
    if (follower_move_rate(replica) > 0) {
        following->behind = true;
        log_set_separate_commit(replica->log, true);
    }
    fetcher_join(replica);
    update_writing(replica);
    replica_log_line(replica, LOGGER_INFO,
                     "%s-%d: following broker %d in epoch %d from offset %lld (last epoch %d)",
                     replica->topic, replica->key.partition, source, replica->leader_epoch,
                     (long long)log_assigned_end(replica->log), log_last_epoch(replica->log));
}

void follower_stop(struct replica *replica)
{
    struct following *following = replica->following;
    if (following == NULL) {
        return;
    }
    dir_account_release(&following->space);
    receive_budget_leave(&following->share);
    probe_free(&following->probe);
    probe_free(&following->start_probe);
    fetcher_leave(replica);
    if (following->behind && replica->log != NULL) { /* The log is NULL during replicas_free. */
        log_set_separate_commit(replica->log, false);
    }
    epochs_free(&following->source_epochs);
    mem_free(following);
    replica->following = NULL;
}
