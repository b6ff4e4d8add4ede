#include "broker/quorum/state/old_copy.h"

#include "broker/quorum/state/voter_set.h"

enum { STORE_INTERVAL_MS = 60000 };

static void store_soon(struct quorum *quorum)
{
    if (quorum->old_copy_store == OLD_COPY_STORE_NOTHING) {
        quorum->old_copy_store = OLD_COPY_STORE_SOON;
    }
}

static void advance(struct quorum *quorum, int64_t end_offset)
{
    int64_t now_ms = env_now_ms(quorum->env);
    if (end_offset <= quorum->old_copy.replicated_end) {
        return;
    }
    quorum->old_copy.replicated_end = end_offset;
    if (now_ms >= quorum->old_copy_store_at_ms) {
        quorum->old_copy_store_at_ms = now_ms + STORE_INTERVAL_MS;
        store_soon(quorum);
    }
}

void old_copy_on_replicated(struct quorum *quorum, int64_t end_offset)
{
    ASSERT(quorum->role == QUORUM_LEADER && end_offset <= quorum->high_watermark);
    const struct voter_history *history = &quorum->voter_history;
    /* Do not advance during a voter change. The offset ignores a voter that is being removed. If
     * the removal were truncated, that voter would return with a shorter log, and pass for an old
     * copy. */
    bool is_changing = history->voters_count > 0 &&
                       history->voters[history->voters_count - 1]->offset >= quorum->high_watermark;
    if (!is_changing && quorum->voter_count > 1) {
        advance(quorum, end_offset);
    }
}

void old_copy_fill_mark(const struct quorum *quorum, struct quorum_commit_mark *mark,
                        int32_t voter_ids[QUORUM_VOTERS_MAX])
{
    mark->replicated_end = quorum->old_copy.replicated_end;
    mark->is_old_copy = quorum->old_copy.is_detected;
    mark->log_end = log_assigned_end(quorum->log);
    mark->voter_ids.items = voter_ids;
    mark->voter_ids.count = 0;
    FOR_EACH(peer, quorum->peers, QUORUM_PEERS_MAX) {
        if (peer->used && peer->is_voter) {
            ASSERT(mark->voter_ids.count < QUORUM_VOTERS_MAX);
            voter_ids[mark->voter_ids.count++] = peer->voter.id;
        }
    }
}

/* Returns true if this node is a voter in the peer's voter set and in its own. The peer's offset
 * covers only the peer's voters, and a lagging node may not know that it has been removed. */
static bool is_voter_for_both(const struct quorum *quorum, const struct quorum_commit_mark *mark)
{
    const struct quorum_config *config = &quorum->config;
    return ARRAY_ANY(id, mark->voter_ids.items, mark->voter_ids.count, *id == config->node_id) &&
           ARRAY_ANY(
               peer, quorum->peers, QUORUM_PEERS_MAX,
               peer->used && peer->is_voter &&
                   quorum_voter_key_matches(&peer->voter, config->node_id, &config->directory_id));
}

void old_copy_on_response(struct quorum *quorum, struct quorum_peer *peer,
                          const struct quorum_commit_mark *mark)
{
    int64_t end_offset = mark->replicated_end;
    peer->is_old_copy = mark->is_old_copy ||
                        (mark->log_end >= 0 && mark->log_end < quorum->old_copy.replicated_end);
    bool has_won_pre_vote = quorum->role == QUORUM_CANDIDATE || quorum->role == QUORUM_LEADER;
    if (!quorum->voting_enabled || !is_voter_for_both(quorum, mark) || has_won_pre_vote) {
        return;
    }
    int64_t log_end_offset = log_assigned_end(quorum->log);
    if (end_offset <= log_end_offset) {
        advance(quorum, end_offset);
        return;
    }
    if (quorum->old_copy.is_detected) {
        return;
    }
    env_warn(quorum->env,
             "quorum: the disk of node %" PRId32 " is an old copy: its metadata log ends at offset "
             "%" PRId64 ", but had reached %" PRId64 ". Until the node has caught up with a "
             "leader, its vote counts only if all voters are running. If there is no leader, "
             "start the other controllers, or see " RUNBOOK_LOST_QUORUM,
             quorum->config.node_id, log_end_offset, end_offset);
    quorum->old_copy.is_detected = true;
    /* A high watermark that this node heard before the detection cannot show that it has caught
     * up. */
    quorum->follower.leader_watermark = -1;
    quorum->old_copy_store = OLD_COPY_STORE_BEFORE_FETCH;
}

void old_copy_on_caught_up(struct quorum *quorum)
{
    struct quorum_old_copy *state = &quorum->old_copy;
    /* The log is shorter if an operator has recovered the quorum from an earlier offset. */
    state->replicated_end = MIN(state->replicated_end, log_assigned_end(quorum->log));
    if (state->is_detected) {
        env_info(quorum->env, "quorum: node %" PRId32 " has caught up, and its vote counts again",
                 quorum->config.node_id);
        state->is_detected = false;
        store_soon(quorum);
    }
}

void old_copy_on_wiped_peer(struct quorum *quorum)
{
    quorum->old_copy_store_at_ms = 0;
}
