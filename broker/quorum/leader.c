/* The leader role: appends records, advances the high watermark, and sends BeginQuorumEpoch and
 * EndQuorumEpoch. */
#include "broker/metrics/counters.h"
#include "broker/quorum/handle_voter_change.h"
#include "broker/quorum/history_check.h"
#include "broker/quorum/peer_table.h"
#include "broker/quorum/old_copy.h"
#include "broker/quorum/quorum_internal.h"
#include "broker/quorum/voter_history.h"
#include "broker/quorum/voter_set.h"
#include "common/wire/messages/begin_quorum_epoch.h"
#include "common/wire/messages/end_quorum_epoch.h"

/* Appends the batch to the metadata log and frees the batch builder. The batch is also cached, so
 * that it need not be read back when it commits. */
static enum err append_batch(struct quorum *quorum, struct batch_builder *batch,
                             int64_t *last_offset, struct err_text *text)
{
    struct bytes encoded = {0};
    batch->base_sequence = quorum->election.epoch; /* See broker/log/append/metadata_headers.h. */
    enum err error = batch_build(batch, &encoded, text);
    ASSERT(error == ERR_NONE && encoded.size > BATCH_HEADER_BYTES);
    struct buf *buf = buf_copy(encoded.data, encoded.size);
    bytes_free(&encoded);
    batch_builder_free(batch);

    struct log_append_result result = {0};
    log_append_as_leader(quorum->log, buf, 0, buf->size, quorum->election.epoch, &result);
    if (result.error != 0) {
        err_set(text, "cannot append %zu bytes to the metadata log: %s (%d)", buf->size,
                result.message == NULL ? "refused" : result.message, result.error);
        buf_unref(buf);
        return ERR_IO;
    }
    ASSERT(!result.duplicate && result.last_offset >= result.base_offset);
    ASSERT(result.last_offset < log_assigned_end(quorum->log));
    struct batch appended;
    error = batch_parse(buf->data, buf->size, &appended, NULL);
    ASSERT(error == ERR_NONE);
    quorum_history_add_batch(quorum, &appended, buf->data);
    struct quorum_cached_batch *cached =
        MEM_NEW(struct quorum_cached_batch, .buf = buf, .base_offset = result.base_offset,
                .last_offset = result.last_offset, .appended_us = quorum->env->callback_start_us);
    list_push(&quorum->listener.cache, &cached->node);
    counters_add(quorum->env->counters, METRIC_QUORUM_APPENDED,
                 result.last_offset - result.base_offset + 1);
    *last_offset = result.last_offset;
    return ERR_NONE;
}

/* Returns the voter set that a new leader must append after its LeaderChange record, or NULL if
 * none is needed. It is needed if the voters are so far only in the bootstrap snapshot, or if this
 * node's own voter entry is out of date. The caller frees the set. */
static struct quorum_voter_set *voters_at_start(const struct quorum *quorum)
{
    const struct quorum_voters_entry *entry = quorum_history_at(&quorum->history, INT64_MAX);
    if (quorum_kraft_version(quorum) == 0 || entry == NULL) {
        return NULL;
    }
    struct quorum_voter_set *set = mem_zalloc(sizeof *set);
    *set = entry->set;
    struct quorum_voter self;
    quorum_voter_self(quorum, &self);
    const struct quorum_voter *known = quorum_set_find(set, self.id);
    if (known == NULL || (entry->offset >= 0 && quorum_voter_equal(known, &self))) {
        mem_free(set);
        return NULL;
    }
    quorum_set_remove(set, self.id);
    (void)quorum_set_add(set, &self);
    return set;
}

bool quorum_append_leader_change(struct quorum *quorum)
{
    ASSERT(quorum->role == QUORUM_LEADER);
    log_begin_epoch(quorum->log, quorum->election.epoch);
    struct err_text text = {{0}};
    int64_t offset = -1;
    struct quorum_voter_set *voters = voters_at_start(quorum);
    int16_t version = quorum_kraft_version(quorum);
    struct batch_builder batch;
    batch_builder_init(&batch);
    batch.flags = BATCH_CONTROL;
    quorum_batch_add_leader_change(&batch, env_timestamp_ms(quorum->env), quorum);
    if (voters != NULL) {
        ASSERT(version > 0);
        quorum_batch_add_voters(&batch, env_timestamp_ms(quorum->env), version, voters);
    }
    enum err error = append_batch(quorum, &batch, &offset, &text);
    if (error != ERR_NONE) {
        mem_free(voters);
        quorum_fail(quorum, error, &text);
        return false;
    }
    quorum->leader.epoch_start_offset = offset;
    if (voters != NULL) {
        quorum->leader.epoch_start_offset = offset - 2;
        quorum_history_add_version(&quorum->history, offset - 1, version);
        quorum_history_add(&quorum->history, offset, voters);
        mem_free(voters);
        quorum_history_apply(quorum);
    }
    return true;
}

bool quorum_append_voters(struct quorum *quorum, int16_t version,
                          const struct quorum_voter_set *set, int64_t *offset)
{
    ASSERT(quorum->role == QUORUM_LEADER && set->count > 0);
    struct err_text text = {{0}};
    struct batch_builder batch;
    batch_builder_init(&batch);
    batch.flags = BATCH_CONTROL;
    quorum_batch_add_voters(&batch, env_timestamp_ms(quorum->env), version, set);
    enum err error = append_batch(quorum, &batch, offset, &text);
    if (error != ERR_NONE) {
        quorum_fail(quorum, error, &text);
        return false;
    }
    if (version > 0) {
        quorum_history_add_version(&quorum->history, *offset - 1, version);
    }
    quorum_history_add(&quorum->history, *offset, set);
    quorum_history_apply(quorum);
    quorum_leader_update_watermark(quorum);
    return true;
}

enum err quorum_append(struct quorum *quorum, int32_t epoch, const struct quorum_record *records,
                       size_t count, int64_t *last_offset, struct err_text *text)
{
    ASSERT(count > 0 && count <= INT32_MAX);
    if (quorum->role != QUORUM_LEADER || quorum->election.epoch != epoch) {
        return ERR_FAIL(text, ERR_STALE, "node %" PRId32 " is not the leader of epoch %" PRId32,
                        quorum->config.node_id, epoch);
    }
    struct batch_builder batch;
    batch_builder_init(&batch);
    for (size_t i = 0; i < count; i++) {
        ASSERT(records[i].data != NULL || records[i].size_bytes == 0);
        struct wire_bytes value = {records[i].data, (int32_t)records[i].size_bytes};
        batch_builder_add(&batch, env_timestamp_ms(quorum->env), (struct wire_bytes){NULL, -1},
                          value, NULL, 0);
    }
    size_t size = batch_builder_size(&batch);
    if (size > QUORUM_BATCH_BYTES_MAX) {
        err_set(text, "a metadata batch of %zu bytes exceeds the limit of %d bytes", size,
                QUORUM_BATCH_BYTES_MAX);
        batch_builder_free(&batch);
        return ERR_TOO_LARGE;
    }
    return append_batch(quorum, &batch, last_offset, text);
}

int64_t quorum_next_offset(const struct quorum *quorum)
{
    ASSERT(quorum->log != NULL);
    return log_assigned_end(quorum->log);
}

DEFINE_ORDER(descending, int64_t, COMPARE(*b, *a))

bool quorum_leadership_is_durable(const struct quorum *quorum)
{
    return quorum->state_file.durable.epoch == quorum->election.epoch &&
           quorum->state_file.durable.leader_id == quorum->config.node_id;
}

/* Returns the leader's own end offset for the high watermark calculation: the end of its fsynced
 * records, or -1 until the quorum-state file records it as leader. */
static int64_t local_durable_end(const struct quorum *quorum)
{
    return quorum_leadership_is_durable(quorum) ? log_durable_end(quorum->log) : -1;
}

/* Rounds `end` down to a batch boundary. A batch must commit atomically, even if a faulty replica
 * fetches from the middle of it. */
static int64_t round_down_to_batch(const struct quorum *quorum, int64_t end)
{
    LIST_FOREACH_ENTRY(cached, &quorum->listener.cache, const struct quorum_cached_batch, node) {
        if (cached->last_offset >= end) {
            return cached->base_offset < end ? cached->base_offset : end;
        }
    }
    return end;
}

static void record_commit_times(const struct quorum *quorum, int64_t new_high_watermark)
{
    LIST_FOREACH_ENTRY(cached, &quorum->listener.cache, const struct quorum_cached_batch, node) {
        if (cached->last_offset >= new_high_watermark) {
            return;
        }
        if (cached->last_offset >= quorum->high_watermark) {
            counters_add_time(quorum->env->counters, TIMED_QUORUM_COMMIT,
                              quorum->env->callback_start_us - cached->appended_us);
        }
    }
}

void quorum_leader_update_watermark(struct quorum *quorum)
{
    if (quorum->role != QUORUM_LEADER || quorum->leader.epoch_start_offset < 0) {
        return;
    }
    int64_t ends[QUORUM_VOTERS_MAX];
    int32_t count = 0;
    /* A leader that is removing itself is no longer a voter, so its own log is not counted. */
    FOR_EACH_VOTER(quorum, i) {
        bool self = quorum->peers[i].voter.id == quorum->config.node_id;
        ends[count++] = self ? local_durable_end(quorum) : quorum->peers[i].progress.end_offset;
    }
    ASSERT(count > 0 && count == quorum->voter_count);
    qsort(ends, (size_t)count, sizeof ends[0], descending);
    old_copy_on_replicated(quorum, MIN(ends[count - 1], quorum->high_watermark));
    int64_t end = ends[count / 2]; /* a majority has all records below this offset */
    int64_t written = log_end(quorum->log);
    end = round_down_to_batch(quorum, end < written ? end : written);
    /* Records of earlier epochs commit only with a record of this epoch (Raft paper, figure 8). */
    if (end <= quorum->leader.epoch_start_offset || end <= quorum->high_watermark) {
        return;
    }
    record_commit_times(quorum, end);
    quorum->high_watermark = end;
    log_set_high_watermark(quorum->log, end);
    quorum_wake_listener(quorum);
    quorum_poll_delayed_fetches(quorum);
    quorum_change_committed(quorum);
}

bool quorum_disk_is_full(const struct quorum *quorum)
{
    return quorum->state_file.disk_full || (quorum->log != NULL && log_dir_full(quorum->dir) &&
                                            log_end(quorum->log) < log_assigned_end(quorum->log));
}

int64_t quorum_pending_write(const struct quorum *quorum)
{
    if (quorum->role == QUORUM_OPENING || quorum->failed ||
        (quorum_state_is_durable(quorum) &&
         log_durable_end(quorum->log) >= log_assigned_end(quorum->log))) {
        return -1;
    }
    return log_durable_end(quorum->log) + (int64_t)quorum->state_file.durable_sequence;
}

void quorum_set_disk_hung(struct quorum *quorum, bool is_hung)
{
    quorum->is_disk_hung = is_hung;
    if (is_hung && quorum->role == QUORUM_LEADER && quorum->voter_count > 1) {
        quorum_step_down(quorum, "this node's disk hangs, so it cannot write metadata");
    }
}

/* Extends the leader's check-quorum deadline once a majority has fetched since the last
 * extension. */
void quorum_count_follower(struct quorum *quorum, struct quorum_peer *peer)
{
    peer->fetched = true;
    int32_t fetched = quorum_self_is_voter(quorum) ? 1 : 0; /* the leader counts itself */
    if (quorum_disk_is_full(quorum)) {
        /* The disk is full, so do not extend the check-quorum deadline. When it expires, this
         * leader resigns and a node with free space can take over. */
        return;
    }
    FOR_EACH_VOTER(quorum, i) {
        fetched += quorum->peers[i].fetched;
    }
    if (fetched <= quorum->voter_count / 2) {
        return;
    }
    FOR_EACH_VOTER(quorum, i) {
        quorum->peers[i].fetched = false;
    }
    quorum->deadline_ms = env_now_ms(quorum->env) + quorum_majority_timeout_ms(quorum);
}

void quorum_mark_voter_alive(struct quorum *quorum, struct quorum_peer *peer)
{
    ASSERT(quorum->role == QUORUM_LEADER && peer->voter.id != quorum->config.node_id);
    peer->last_contact_ms = env_now_ms(quorum->env);
    peer->retry_at_ms = env_now_ms(quorum->env) + quorum->config.fetch_timeout_ms / 2;
    quorum_count_follower(quorum, peer);
}

void quorum_on_voter_fetch(struct quorum *quorum, struct quorum_peer *peer, int64_t offset,
                           const struct uuid *directory_id)
{
    quorum_update_progress(quorum, &peer->progress, offset, directory_id);
    quorum_mark_voter_alive(quorum, peer);
    quorum_leader_update_watermark(quorum);
}

static void send_begin_epoch(struct quorum *quorum, struct quorum_peer *peer)
{
    struct begin_quorum_epoch_request_partition partition = {
        .voter_directory_id = peer->voter.directory_id,
        .leader_id = quorum->config.node_id,
        .leader_epoch = quorum->election.epoch,
    };
    struct begin_quorum_epoch_request_topic topic = {
        .topic_name = wire_str(QUORUM_TOPIC), .partitions = {.items = &partition, .count = 1}};
    struct begin_quorum_epoch_request_leader_endpoint endpoints[QUORUM_ENDPOINTS_MAX];
    WIRE_MESSAGE(begin_quorum_epoch_request, request);
    request.cluster_id = wire_str(quorum->config.cluster_id);
    request.voter_id = peer->voter.id;
    request.topics.items = &topic;
    request.topics.count = 1;
    QUORUM_PUT_LISTENERS(&quorum->config, request.leader_endpoints, endpoints);
    request.history = history_check_field(quorum, quorum_committed_mark(quorum));
    quorum_send(quorum, peer, WIRE_BEGIN_QUORUM_EPOCH, 0, 1, &request);
}

void quorum_send_begin_epoch(struct quorum *quorum)
{
    FOR_EACH_VOTER(quorum, i) {
        if (quorum->role == QUORUM_LEADER && quorum_may_send(quorum, &quorum->peers[i])) {
            send_begin_epoch(quorum, &quorum->peers[i]);
        }
    }
}

void quorum_on_begin_epoch_response(struct quorum *quorum, struct quorum_peer *peer,
                                    const void *response)
{
    const struct begin_quorum_epoch_response *begun = response;
    if (begun->error_code != 0 || begun->topics.count != 1 ||
        begun->topics.items[0].partitions.count != 1) {
        return;
    }
    const struct begin_quorum_epoch_response_partition *partition =
        begun->topics.items[0].partitions.items;
    struct quorum_endpoint at;
    if (!quorum_handle_leader_info(
            quorum, partition->error_code, partition->leader_id, partition->leader_epoch,
            QUORUM_FIND_ENDPOINT(begun->node_endpoints, partition->leader_id, &at)) &&
        partition->error_code == 0 && quorum->role == QUORUM_LEADER) {
        /* Resend BeginQuorumEpoch only if the voter does not fetch within this time. */
        peer->retry_at_ms = env_now_ms(quorum->env) + quorum->config.fetch_timeout_ms / 2;
    }
}

static void send_end_epoch(struct quorum *quorum, struct quorum_peer *peer)
{
    /* Order the preferred successors by descending log end offset. */
    struct end_quorum_epoch_request_preferred_candidate candidates[QUORUM_VOTERS_MAX];
    int32_t successors[QUORUM_VOTERS_MAX];
    int64_t ends[QUORUM_VOTERS_MAX];
    int32_t count = 0;
    FOR_EACH_VOTER(quorum, i) {
        const struct quorum_peer *other = &quorum->peers[i];
        if (other->voter.id == quorum->config.node_id) {
            continue;
        }
        int32_t at = count++;
        for (; at > 0 && ends[at - 1] < other->progress.end_offset; at--) {
            ends[at] = ends[at - 1];
            successors[at] = successors[at - 1];
            candidates[at] = candidates[at - 1];
        }
        ends[at] = other->progress.end_offset;
        successors[at] = other->voter.id;
        candidates[at].candidate_id = other->voter.id;
        candidates[at].candidate_directory_id = other->voter.directory_id;
    }
    struct end_quorum_epoch_request_partition partition = {
        .leader_id = quorum->config.node_id,
        .leader_epoch = quorum->election.epoch,
    };
    partition.preferred_successors.items = successors;
    partition.preferred_successors.count = count;
    partition.preferred_candidates.items = candidates;
    partition.preferred_candidates.count = count;
    struct end_quorum_epoch_request_topic topic = {.topic_name = wire_str(QUORUM_TOPIC),
                                                   .partitions = {.items = &partition, .count = 1}};
    WIRE_MESSAGE(end_quorum_epoch_request, request);
    request.cluster_id = wire_str(quorum->config.cluster_id);
    request.topics.items = &topic;
    request.topics.count = 1;
    quorum_send(quorum, peer, WIRE_END_QUORUM_EPOCH, 0, 1, &request);
}

void quorum_send_end_epoch(struct quorum *quorum)
{
    FOR_EACH_VOTER(quorum, i) {
        struct quorum_peer *peer = &quorum->peers[i];
        if (quorum->role == QUORUM_RESIGNED && !peer->acked_end_epoch &&
            quorum_may_send(quorum, peer)) {
            send_end_epoch(quorum, peer);
        }
    }
}

static bool all_acked_end_epoch(const struct quorum *quorum)
{
    FOR_EACH_VOTER(quorum, i) {
        if (!quorum->peers[i].acked_end_epoch) {
            return false;
        }
    }
    return true;
}

void quorum_on_end_epoch_response(struct quorum *quorum, struct quorum_peer *peer,
                                  const void *response)
{
    const struct end_quorum_epoch_response *ended = response;
    if (ended->error_code != 0 || ended->topics.count != 1 ||
        ended->topics.items[0].partitions.count != 1) {
        return;
    }
    const struct end_quorum_epoch_response_partition *partition =
        ended->topics.items[0].partitions.items;
    peer->acked_end_epoch = true;
    struct quorum_endpoint at;
    (void)quorum_handle_leader_info(
        quorum, partition->error_code, partition->leader_id, partition->leader_epoch,
        QUORUM_FIND_ENDPOINT(ended->node_endpoints, partition->leader_id, &at));
    if (quorum->role == QUORUM_RESIGNED && !quorum_can_be_candidate(quorum) &&
        all_acked_end_epoch(quorum)) {
        /* This node is no longer a voter and will receive no BeginQuorumEpoch, so it must discover
         * the new leader itself. */
        quorum_become_unattached(quorum, quorum->election.epoch);
    }
}

void quorum_check_leader(const struct quorum *quorum)
{
    const struct quorum_leader *leader = &quorum->leader;
    if (quorum->role == QUORUM_LEADER) {
        ASSERT(quorum->election.leader_id == quorum->config.node_id);
        ASSERT(leader->epoch_start_offset >= 0);
    } else {
        ASSERT(leader->epoch_start_offset == -1);
        ASSERT(leader->change.api_key == 0 && leader->reported_voters == NULL);
    }
}

int64_t quorum_majority_timeout_ms(const struct quorum *quorum)
{
    return (int64_t)quorum_fetch_timeout_ms(quorum) * 3 / 2;
}
