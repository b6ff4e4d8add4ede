/* Decides when a node that has lost quorum-state may vote without catching up with a leader. See
 * "Wiped disks" in quorum.h. */
#include "broker/quorum/roles/roles.h"
#include "broker/quorum/state/peer_table.h"

void quorum_detect_new_cluster(struct quorum *quorum, int32_t id, int64_t end_offset)
{
    struct quorum_peer *peer = quorum_find_voter(quorum, id);
    if (quorum->voting_enabled || quorum->state_file.unreadable || peer == NULL ||
        quorum->election.leader_id >= 0 || quorum_lacks_metadata(quorum)) {
        return;
    }
    peer->has_empty_log = end_offset == 0;
    int32_t last_epoch = 0;
    if (quorum_log_end(quorum, &last_epoch) != 0) {
        return;
    }
    FOR_EACH_VOTER(quorum, i) {
        const struct quorum_peer *other = &quorum->peers[i];
        if (other->voter.id != quorum->config.node_id && !other->has_empty_log) {
            return;
        }
    }
    quorum_enable_voting(quorum, "all voters have empty logs, so the cluster is new");
    quorum->candidate.unanimous_until_ms =
        env_now_ms(quorum->env) + quorum->config.election_timeout_ms;
}

/* Lets a node vote again whose quorum-state is unreadable, but whose log is intact. Unlike a wiped
 * node, it needs no leader to catch up with.
 *
 * A candidate persists its epoch before it requests votes. If the other voters report epochs 6 and
 * 7, this node's forgotten vote was therefore for epoch 7 at the latest. The node gives up its vote
 * in epoch 7 by recording it for itself.
 *
 * That argument fails if the candidate has lost its quorum-state too, which its response does not
 * show. Suppose that it won epoch 8, and only an observer fetched its records. A second leader of
 * epoch 8 would write other records at the same offsets. A voter therefore also skips far more
 * epochs than can plausibly pass without a record in its log, at the cost of one election. An
 * observer skips none, because a leader that runs Apache Kafka would never adopt its epoch. */
void quorum_recover_lost_vote(struct quorum *quorum)
{
    enum { SKIPPED_EPOCHS = 1000 };
    if (quorum->voting_enabled || !quorum->state_file.unreadable || quorum->repair.has_gap ||
        !quorum_all_epochs_known(quorum)) {
        return;
    }
    bool skips_epochs =
        quorum_self_is_voter(quorum) && quorum->election.epoch < INT32_MAX - SKIPPED_EPOCHS;
    if (skips_epochs) {
        quorum->election.epoch += SKIPPED_EPOCHS;
        quorum->election.leader_id = -1;
    }
    quorum->election.voted_id = quorum->config.node_id;
    quorum->election.voted_directory_id = quorum->config.directory_id;
    quorum_enable_voting(quorum, "every other voter has reported its epoch");
    if (skips_epochs || quorum->role == QUORUM_UNATTACHED) {
        quorum_become_unattached(quorum, quorum->election.epoch);
    }
}
