/* Advances the high watermark and the check-quorum deadline (Kafka's LeaderState). */
#include "broker/metrics/counters.h"
#include "broker/quorum/leader/leader.h"
#include "broker/quorum/state/old_copy.h"
#include "broker/quorum/state/peer_table.h"

DEFINE_ORDER(descending, int64_t, COMPARE(*b, *a))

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
    /* The offset that detects old copies is the slowest voter's. With the high watermark alone, a
     * voter that merely lags would pass for an old copy. */
    old_copy_on_replicated(quorum, MIN(ends[count - 1], quorum->high_watermark));
    int64_t end = ends[count / 2]; /* a majority has all records below this offset */
    int64_t written = log_end(quorum->log);
    end = round_down_to_batch(quorum, end < written ? end : written);
    /* Records of earlier epochs commit only with a record of this epoch (Raft paper, figure 8).
     * Suppose that this node leads epoch 4, and has copied offset 10 of epoch 2 to a majority. A
     * voter whose log ends with epoch 3 can still win their votes, and overwrite offset 10. It
     * cannot once a majority has a record of epoch 4. */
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

void quorum_leader_apply_voters(struct quorum *quorum)
{
    ASSERT(quorum->role == QUORUM_LEADER);
    quorum_peers_update(quorum);
    quorum->deadline_ms = quorum_has_remote_voters(quorum)
                              ? env_now_ms(quorum->env) + quorum_majority_timeout_ms(quorum)
                              : INT64_MAX;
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
