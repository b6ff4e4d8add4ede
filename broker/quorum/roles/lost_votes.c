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

/* A candidate persists its epoch before it requests votes. Once every other voter has reported its
 * epoch, this node's forgotten vote therefore cannot be for a later epoch than the current one. The
 * node gives up its vote in that epoch by recording it for itself. Unlike a wiped node, it still
 * has its log, and needs no leader to catch up with.
 *
 * The candidate may have lost its state too, which its response does not show. No voter then knows
 * the epoch, but an observer may have its records. A voter therefore also skips far more epochs
 * than can plausibly pass without a record in its log, at the cost of one election. An observer
 * does not, because a leader that runs Apache Kafka would never adopt its epoch. */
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
