/* The follower role: fetches the metadata log from the leader (KIP-595).
 *
 * The leader treats the fetch offset as an acknowledgement, so the follower sends the next Fetch
 * only after it has fsynced its whole log. Its high watermark follows the leader's, capped at the
 * fsynced end offset.
 *
 * A diverging epoch in the response truncates the log. If that would remove committed records, the
 * leader has diverged metadata, and the follower refuses it (divergence_check.h). */
#include "broker/metrics/counters.h"
#include "broker/quorum/outbound/outbound.h"
#include "broker/quorum/state/divergence_check.h"
#include "broker/quorum/state/old_copy.h"
#include "broker/quorum/state/peer_table.h"
#include "broker/quorum/state/voter_history.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"

void quorum_refuse_peer(struct quorum *quorum, struct quorum_peer *peer)
{
    enum { RETRY_MS = 500 };
    bool is_leader = quorum_follows(quorum, peer->voter.id);
    /* Stop naming a leader to the server until one has accepted this node's log. That is
     * unnecessary if this node follows a leader, and the diverged peer is some other node. */
    quorum->divergence_check.is_leader_unchecked |= is_leader || quorum->role != QUORUM_FOLLOWER;
    if (is_leader) {
        quorum_become_unattached(quorum, quorum->election.epoch);
    }
    peer->retry_at_ms = env_now_ms(quorum->env) + RETRY_MS;
}

void quorum_send_fetch(struct quorum *quorum, struct quorum_peer *peer)
{
    if (log_durable_end(quorum->log) != log_assigned_end(quorum->log)) {
        /* A Fetch at offset 12 acknowledges every record below 12, so it waits for the fsync. The
         * leader could otherwise commit offset 11, which a power cut then removes from this
         * node. */
        return;
    }
    struct fetch_request_partition partition;
    wire_struct_defaults(&wire_struct_fetch_request_partition, &partition);
    partition.fetch_offset = quorum_log_end(quorum, &partition.last_fetched_epoch);
    partition.log_start_offset = log_start(quorum->log);
    /* A node that started with an empty disk may have forgotten its earlier votes, so the leader
     * must not count it toward the high watermark. It fetches with replica ID -1 until it is
     * allowed to vote again. */
    quorum_send_fetch_request(quorum, peer, quorum->voting_enabled ? quorum->config.node_id : -1,
                              &partition);
}

/* Returns the truncation offset for a diverging epoch (Kafka's truncateToEndOffset). The leader has
 * answered that `epoch` ends at `end_offset` in its log:
 *
 *   offset     8 9 10 11 12
 *   this node  1 1 1  1
 *   leader     1 1 2  2  2     epoch 1 ends at offset 10, so this node truncates to 10
 *
 * If this log lacks `epoch`, the result is the end of the preceding epoch, and the next Fetch
 * compares again. Truncating to the local high watermark would be wrong: it lags, so the log could
 * lose committed records. See tests/scenarios/quorum/deposed-leader-tail.txt. */
static int64_t truncation_offset(const struct quorum *quorum, int32_t epoch, int64_t end_offset)
{
    int32_t own_epoch = -1;
    int64_t own_end = -1;
    log_end_of_epoch(quorum->log, epoch, &own_epoch, &own_end);
    int64_t end = log_assigned_end(quorum->log);
    if (own_end >= 0 && own_end < end) {
        end = own_end;
    }
    bool same = own_epoch == epoch || own_epoch < 0;
    return same && end_offset < end ? end_offset : end;
}

static void truncate_diverged_log(struct quorum *quorum, struct quorum_peer *leader, int32_t epoch,
                                  int64_t end_offset)
{
    if (end_offset < 0) {
        env_error(quorum->env,
                  "quorum: node %" PRId32
                  " (leader) reported a diverging epoch without an end offset; cannot truncate",
                  quorum->election.leader_id);
        return;
    }
    int64_t end = truncation_offset(quorum, epoch, end_offset);
    ASSERT(end >= 0 && end <= log_assigned_end(quorum->log));
    if (end < quorum_committed_end(quorum)) {
        struct err_text text;
        err_set(&text,
                "it lacks committed metadata, because its records for epoch %" PRId32
                " end at offset %" PRId64 ", and this node's are committed up to offset %" PRId64,
                epoch, end_offset, quorum_committed_end(quorum));
        divergence_check_report(quorum, leader, text.text);
        quorum_refuse_peer(quorum, leader);
        return;
    }
    log_truncate(quorum->log, end);
    /* Truncation removes whole batches, so the log may now end below `end`. */
    quorum_truncate_voters(quorum, log_assigned_end(quorum->log));
}

/* Returns false if a batch has an epoch later than the current leader's (KAFKA-18723). */
static bool batch_epochs_are_valid(const struct quorum *quorum, const struct buf *buf)
{
    struct wire_in in = wire_in_of(buf->data, buf->size);
    while (wire_in_left(&in) >= BATCH_HEADER_BYTES) {
        (void)wire_get_i64(&in);
        int32_t length = wire_get_i32(&in);
        int32_t epoch = wire_get_i32(&in);
        if (epoch < 0 || epoch > quorum->election.epoch || length < BATCH_HEADER_BYTES - 12) {
            return false;
        }
        size_t rest = (size_t)length - 4;
        (void)wire_get_raw(&in, rest < wire_in_left(&in) ? rest : wire_in_left(&in));
    }
    return true;
}

/* Returns the size in bytes of the batches that start below `offset`. */
static size_t size_below(const struct wire_records *records, int64_t offset)
{
    size_t at = 0;
    struct batch batch;
    while (batch_parse(records->data + at, (size_t)records->size - at, &batch, NULL) == ERR_NONE &&
           batch.base_offset < offset) {
        at += batch.size;
    }
    ASSERT(at <= (size_t)records->size);
    return at;
}

/* Applies the voter changes in the appended batches. `next` is the new log end offset. */
static bool apply_voter_records(struct quorum *quorum, const struct wire_records *records,
                                int64_t next)
{
    struct err_text text = {{0}};
    size_t before = quorum->voter_history.voters_count + quorum->voter_history.versions_count;
    enum err error =
        voter_history_read(quorum, records->data, size_below(records, next), INT64_MIN, &text);
    if (error != ERR_NONE) {
        err_wrap(&text, "cannot apply the control records fetched from leader %" PRId32,
                 quorum->election.leader_id);
        quorum_fail(quorum, error, &text);
        return false;
    }
    if (quorum->voter_history.voters_count + quorum->voter_history.versions_count != before) {
        quorum_apply_voters(quorum);
    }
    return true;
}

static bool append_fetched(struct quorum *quorum, const struct wire_records *records)
{
    if (records->size <= 0) {
        return true;
    }
    struct buf *buf = buf_copy(records->data, (size_t)records->size);
    struct err_text text = {{0}};
    int64_t before = log_assigned_end(quorum->log);
    int64_t next = before;
    enum err error = ERR_CORRUPT;
    err_set(&text, "a batch has an invalid length or leader epoch");
    if (batch_epochs_are_valid(quorum, buf)) {
        /* The log would accept a gap between offsets, which here can only be a flipped bit. */
        int64_t end = before;
        size_t size = quorum_intact_prefix(buf->data, buf->size, before, &end);
        err_set(&text, "the batch at offset %" PRId64 " is damaged", before);
        if (size > 0) {
            error = log_append_as_follower(quorum->log, buf, 0, size, &next, &text);
        }
    }
    buf_unref(buf);
    counters_add(quorum->env->counters, METRIC_QUORUM_FETCHED, next - before);
    /* Even if one batch was invalid, the batches before it were appended and take effect. */
    if (next > before && !apply_voter_records(quorum, records, next)) {
        return false;
    }
    if (error != ERR_NONE) {
        env_error(quorum->env,
                  "quorum: cannot append the records fetched from leader %" PRId32 ": %s",
                  quorum->election.leader_id, text.text);
    }
    return error == ERR_NONE;
}

void quorum_follower_update_watermark(struct quorum *quorum)
{
    if (quorum->role != QUORUM_FOLLOWER || quorum->follower.leader_watermark < 0) {
        return;
    }
    int64_t durable = log_durable_end(quorum->log);
    /* A wiped voter may vote again once it has every committed record. It must also know every
     * voter's epoch, or its leader might be a deposed one that lacks the newest commits. See
     * tests/scenarios/quorum/wiped-voter-and-deposed-leader.txt. */
    if (!quorum->voting_enabled && !quorum->state_file.unreadable &&
        durable >= quorum->follower.leader_watermark &&
        (!quorum_self_is_voter(quorum) || quorum_all_epochs_known(quorum))) {
        quorum_enable_voting(quorum, "this node has replicated all committed records");
    }
    if (durable >= quorum->follower.leader_watermark) {
        old_copy_on_caught_up(quorum);
    }
    int64_t end = MIN(quorum->follower.leader_watermark, durable);
    if (end > quorum->high_watermark) {
        quorum->high_watermark = end;
        log_set_high_watermark(quorum->log, end);
        quorum_wake_listener(quorum);
    }
}

static void apply_fetch_response(struct quorum *quorum, struct quorum_peer *peer,
                                 const struct fetch_response_partition *partition)
{
    ASSERT(quorum->role == QUORUM_FOLLOWER);
    /* Reset the fetch timeout, unless the leader has sent EndQuorumEpoch: a late Fetch response
     * must not delay the election of its successor. */
    if (!quorum->follower.leader_resigned) {
        quorum->deadline_ms = env_now_ms(quorum->env) + quorum_fetch_timeout_ms(quorum);
        quorum->follower.leader_alive = true;
    }
    quorum->follower.tried_fast_election = false;
    quorum_end_restart_wait(quorum);
    if (quorum->old_copy_store == OLD_COPY_STORE_BEFORE_FETCH ||
        (quorum->old_copy.is_detected && !quorum_state_is_durable(quorum))) {
        /* Append nothing until quorum-state records that this disk is an old copy. Only the short
         * log shows that, so a crash after a partial catch-up would otherwise erase the
         * evidence. */
        return;
    }
    if (partition->diverging_epoch.epoch >= 0) {
        int64_t before = log_assigned_end(quorum->log);
        truncate_diverged_log(quorum, peer, partition->diverging_epoch.epoch,
                              partition->diverging_epoch.end_offset);
        /* Fetch again at once if the diverging log was truncated. Otherwise keep the retry backoff,
         * because the same Fetch would get the same response. */
        bool truncated = log_assigned_end(quorum->log) < before;
        peer->retry_at_ms = truncated ? 0 : peer->retry_at_ms;
        return;
    }
    if (partition->snapshot_id.end_offset >= 0 || partition->snapshot_id.epoch >= 0) {
        quorum_download_begin(quorum, partition->snapshot_id.end_offset,
                              partition->snapshot_id.epoch);
        peer->retry_at_ms = quorum->download.active ? 0 : peer->retry_at_ms;
        return;
    }
    if (!append_fetched(quorum, &partition->records)) {
        return; /* The Fetch is sent again after the retry backoff. */
    }
    peer->retry_at_ms = 0;
    quorum->follower.leader_watermark =
        MAX(quorum->follower.leader_watermark, partition->high_watermark);
    quorum_follower_update_watermark(quorum);
}

/* Delays the next Fetch to a peer that is not the leader by a tenth of the election timeout, so
 * that leader discovery does not flood the peer. */
static void back_off_non_leader(struct quorum *quorum, struct quorum_peer *peer)
{
    if (!quorum_follows(quorum, peer->voter.id) && peer->retry_at_ms > 0) {
        int64_t pause_ms = quorum->config.election_timeout_ms / 10;
        int64_t min_ms = quorum->config.retry_backoff_ms;
        peer->retry_at_ms = env_now_ms(quorum->env) + (pause_ms > min_ms ? pause_ms : min_ms);
    }
}

/* Returns true if the error code shows that the peer has loaded quorum-state, so that the epoch in
 * its response is reliable. */
static bool reports_epoch(enum kafka_error error)
{
    return error == KAFKA_NONE || error == KAFKA_NOT_LEADER_OR_FOLLOWER ||
           error == KAFKA_FENCED_LEADER_EPOCH || error == KAFKA_UNKNOWN_LEADER_EPOCH;
}

void quorum_on_fetch_response(struct quorum *quorum, struct quorum_peer *peer, const void *response)
{
    const struct fetch_response *fetch = response;
    if (fetch->error_code != 0 || fetch->responses.count != 1 ||
        fetch->responses.items[0].partitions.count != 1) {
        /* The network client has already logged a cluster ID mismatch. */
        if (fetch->error_code != KAFKA_INCONSISTENT_CLUSTER_ID) {
            env_warn(quorum->env, "quorum: node %" PRId32 " rejected a Fetch request: %s",
                     peer->voter.id, kafka_error_name(fetch->error_code));
        }
        back_off_non_leader(quorum, peer);
        return;
    }
    const struct fetch_response_partition *partition = fetch->responses.items[0].partitions.items;
    struct quorum_endpoint at;
    int32_t peer_id = peer->voter.id;
    bool handled = quorum_handle_leader_info(
        quorum, partition->error_code, partition->current_leader.leader_id,
        partition->current_leader.leader_epoch,
        QUORUM_FIND_ENDPOINT(fetch->node_endpoints, partition->current_leader.leader_id, &at));
    if (partition->error_code == KAFKA_UNKNOWN_LEADER_EPOCH) {
        quorum_warn_if_stranded(quorum, partition->current_leader.leader_epoch);
    }
    /* The epoch is known only if this node has adopted it. */
    struct quorum_peer *voter = quorum_find_voter(quorum, peer_id);
    if (voter != NULL && reports_epoch(partition->error_code) &&
        partition->current_leader.leader_epoch <= quorum->election.epoch) {
        voter->epoch_known = true;
    }
    if (peer->repair) {
        quorum_on_repair_response(quorum, peer, partition);
    } else if (!handled && partition->error_code == 0 && quorum_follows(quorum, peer->voter.id)) {
        apply_fetch_response(quorum, peer, partition);
    }
    if (quorum->divergence_check.is_leader_unchecked && partition->error_code == 0 &&
        partition->diverging_epoch.epoch < 0 && quorum_follows(quorum, peer_id)) {
        quorum->divergence_check.is_leader_unchecked = false;
        quorum_wake_listener(quorum);
    }
    quorum_follower_update_watermark(quorum);
    back_off_non_leader(quorum, peer);
}

void quorum_probe_voter_epochs(struct quorum *quorum)
{
    if (quorum->voting_enabled) {
        return;
    }
    FOR_EACH_VOTER(quorum, i) {
        struct quorum_peer *peer = &quorum->peers[i];
        if (!peer->epoch_known && quorum_may_send(quorum, peer)) {
            /* Send a Fetch only to learn this voter's epoch, which it reports even if it is not the
             * leader. */
            quorum_send_fetch(quorum, peer);
        }
    }
}

void quorum_on_fetch_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error)
{
    bool leader_refused = error == ERR_REFUSED && quorum_follows(quorum, peer->voter.id);
    if (quorum->role != QUORUM_FOLLOWER && peer->api_key == WIRE_FETCH_SNAPSHOT) {
        quorum_download_cancel(quorum); /* Another peer may have a snapshot too. */
    }
    if (leader_refused && !quorum->follower.tried_fast_election) {
        bool can_be_candidate = quorum_can_be_candidate(quorum);
        env_info(quorum->env,
                 "quorum: node %" PRId32 " is %s because leader %" PRId32 " refused the connection",
                 quorum->config.node_id,
                 can_be_candidate ? "starting a pre-vote" : "looking for a new leader",
                 peer->voter.id);
        /* A refused connection suggests that the leader is dead, so do not wait for the fetch
         * timeout. Do this only once until a Fetch succeeds again. */
        quorum->follower.tried_fast_election = true;
        if (!can_be_candidate) {
            quorum_suspect_leader(quorum); /* The voters name it until their election begins. */
        }
        quorum_become_prospective(quorum);
    } else if (error != ERR_NONE && quorum->role == QUORUM_FOLLOWER) {
        quorum->follower.leader_alive = quorum->follower.leader_alive && !leader_refused;
    }
    back_off_non_leader(quorum, peer);
}

void quorum_check_follower(const struct quorum *quorum)
{
    int32_t leader_id = quorum->election.leader_id;
    if (quorum->role == QUORUM_FOLLOWER) {
        ASSERT(leader_id >= 0 && leader_id != quorum->config.node_id);
    } else {
        ASSERT(!quorum->follower.leader_alive && !quorum->follower.leader_resigned);
        ASSERT(quorum->follower.leader_watermark == -1);
        ASSERT(!quorum->download.active || quorum->role == QUORUM_UNATTACHED ||
               quorum->role == QUORUM_VOTED);
    }
}
