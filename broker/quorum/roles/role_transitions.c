/* Role transitions (Kafka's QuorumState).
 *
 * Happy path, single voter: the node picks an epoch above those in its log and quorum-state, then
 * writes quorum-state and the LeaderChange record in parallel. The record commits when both are
 * fsynced.
 *
 * Happy path, several voters: after an election timeout, an unattached node becomes prospective and
 * requests pre-votes. With a majority it becomes a candidate, increments the epoch, persists its
 * own vote and requests votes. With a majority of those it persists its leadership, appends
 * LeaderChange and sends BeginQuorumEpoch. The other nodes persist the leader's ID and then fetch.
 *
 * Failure modes: after a fetch timeout a follower becomes prospective, and returns to its leader if
 * its pre-votes are rejected. A leader resigns if no majority fetches for 1.5 fetch timeouts; the
 * next leader either commits or truncates its uncommitted records. A higher epoch ends any role. If
 * the log or quorum-state fails, the node leaves the quorum and reports the error once. */
#include "broker/metrics/counters.h"
#include "broker/quorum/roles/roles.h"
#include "broker/quorum/state/old_copy.h"
#include "broker/quorum/state/peer_table.h"
#include "broker/quorum/state/voter_history.h"
#include "common/wire/kafka_error.h"

static int64_t election_due_ms(struct quorum *quorum)
{
    int64_t timeout_ms = quorum->config.election_timeout_ms;
    return env_now_ms(quorum->env) + quorum_random_ms(quorum, timeout_ms, 2 * timeout_ms);
}

/* As in Kafka, only the last round of an election is timed. */
static void time_election(struct quorum *quorum, enum quorum_role role)
{
    struct quorum_candidate *candidate = &quorum->candidate;
    if (role == QUORUM_PROSPECTIVE || role == QUORUM_CANDIDATE) {
        candidate->is_timed = true;
        candidate->started_us = quorum->env->callback_start_us;
    } else if (candidate->is_timed && (role == QUORUM_LEADER || role == QUORUM_FOLLOWER)) {
        candidate->is_timed = false;
        counters_add_time(quorum->env->counters, TIMED_QUORUM_ELECTION,
                          quorum->env->callback_start_us - candidate->started_us);
    }
}

/* Switches to `role` and clears the state of the previous role. */
static void enter_role(struct quorum *quorum, enum quorum_role role)
{
    bool was_leader = quorum->role == QUORUM_LEADER;
    time_election(quorum, role);
    quorum->role = role;
    quorum->candidate.state = CANDIDATE_UNDECIDED;
    quorum->follower.leader_alive = false;
    quorum->follower.leader_resigned = false;
    quorum->follower.leader_watermark = -1;
    quorum->deadline_ms = INT64_MAX;
    quorum_abandon_outbound(quorum);
    quorum_download_cancel(quorum);
    if (was_leader) {
        quorum->leader.epoch_start_offset = -1;
        quorum_clear_batch_cache(quorum);
        quorum_fail_delayed_fetches(quorum);
    }
    quorum_change_end(quorum, KAFKA_NOT_LEADER_OR_FOLLOWER,
                      "this node is no longer the quorum leader");
    quorum_upgrade_end(quorum);
    quorum_wake_listener(quorum);
}

void quorum_apply_voters(struct quorum *quorum)
{
    switch (quorum->role) {
    case QUORUM_LEADER:
        quorum_leader_apply_voters(quorum);
        break;
    case QUORUM_OPENING:
    case QUORUM_FOLLOWER:
    case QUORUM_RESIGNED:
        quorum_peers_update(quorum);
        break;
    case QUORUM_UNATTACHED:
    case QUORUM_VOTED:
    case QUORUM_PROSPECTIVE:
    case QUORUM_CANDIDATE:
        quorum_peers_update(quorum);
        /* Abandon any election in progress, because it was started with the old voter set. This
         * happens only if a snapshot download completes after the node has lost its leader. */
        quorum_become_unattached(quorum, quorum->election.epoch);
        break;
    }
}

void quorum_truncate_voters(struct quorum *quorum, int64_t end_offset)
{
    size_t before = quorum->voter_history.voters_count;
    voter_history_truncate(&quorum->voter_history, end_offset);
    if (quorum->voter_history.voters_count != before) {
        env_info(quorum->env,
                 "quorum: node %" PRId32
                 " reverted a voter change because its record was truncated",
                 quorum->config.node_id);
        quorum_apply_voters(quorum);
    }
}

void quorum_become_unattached(struct quorum *quorum, int32_t epoch)
{
    ASSERT(epoch >= quorum->election.epoch);
    /* Keep a running election timer. Otherwise repeated Vote requests from unelectable candidates
     * could prevent this node from ever starting an election. */
    bool timer_running = quorum->role == QUORUM_UNATTACHED || quorum->role == QUORUM_VOTED ||
                         quorum->role == QUORUM_PROSPECTIVE || quorum->role == QUORUM_FOLLOWER;
    int64_t deadline_ms = quorum->deadline_ms;
    if (epoch > quorum->election.epoch) {
        quorum->election =
            (struct quorum_election){.epoch = epoch, .leader_id = -1, .voted_id = -1};
        quorum_state_file_write(quorum);
    }
    quorum->election.leader_id = -1;
    enter_role(quorum, quorum->election.voted_id >= 0 ? QUORUM_VOTED : QUORUM_UNATTACHED);
    if (quorum_can_be_candidate(quorum)) {
        bool keep =
            timer_running && deadline_ms > env_now_ms(quorum->env) && deadline_ms != INT64_MAX;
        quorum->deadline_ms = keep ? deadline_ms : election_due_ms(quorum);
    }
}

void quorum_become_voted(struct quorum *quorum, int32_t candidate_id, struct uuid directory_id)
{
    ASSERT(quorum->election.voted_id < 0 && quorum->voting_enabled);
    quorum->election.voted_id = candidate_id;
    quorum->election.voted_directory_id = directory_id;
    quorum_state_file_write(quorum);
    quorum->election.leader_id = -1;
    enter_role(quorum, QUORUM_VOTED);
    /* Give the candidate a full election timeout. A non-voter never starts an election. */
    quorum->deadline_ms = quorum_can_be_candidate(quorum) ? election_due_ms(quorum) : INT64_MAX;
}

void quorum_become_follower(struct quorum *quorum, int32_t epoch, int32_t leader_id)
{
    ASSERT(epoch >= quorum->election.epoch && leader_id != quorum->config.node_id);
    ASSERT(quorum_find_peer(quorum, leader_id) != NULL);
    if (epoch > quorum->election.epoch) {
        quorum->election =
            (struct quorum_election){.epoch = epoch, .leader_id = -1, .voted_id = -1};
    }
    if (quorum->election.leader_id != leader_id) {
        quorum->election.leader_id = leader_id;
        env_info(quorum->env, "quorum: node %" PRId32 " follows node %" PRId32 " in epoch %" PRId32,
                 quorum->config.node_id, leader_id, epoch);
        quorum_state_file_write(quorum);
    }
    enter_role(quorum, QUORUM_FOLLOWER);
    quorum->candidate.attempts = 0;
    FOR_EACH_VOTER(quorum, i) {
        /* Forget which voters reported empty logs: a leader exists, so the cluster can no longer be
         * treated as new. */
        quorum->peers[i].has_empty_log = false;
    }
    quorum->deadline_ms = env_now_ms(quorum->env) + quorum_fetch_timeout_ms(quorum);
    quorum->follower.voter_update_at_ms = quorum->deadline_ms;
    quorum->follower.voter_update_acked = false;
}

/* Starts a round of pre-votes or votes, with only this node's own vote granted. */
static void reset_ballots(struct quorum *quorum)
{
    FOR_EACH_VOTER(quorum, i) {
        bool self = quorum->peers[i].voter.id == quorum->config.node_id;
        quorum->peers[i].ballot = self ? BALLOT_GRANTED : BALLOT_PENDING;
        quorum->peers[i].connection_refused = false;
    }
}

void quorum_become_prospective(struct quorum *quorum)
{
    if (!quorum_can_be_candidate(quorum)) {
        quorum_become_unattached(quorum, quorum->election.epoch);
        return;
    }
    if (!quorum_has_remote_voters(quorum)) {
        quorum_become_sole_leader(quorum);
        return;
    }
    if (quorum->state_file.unreadable && !quorum->voting_enabled) {
        /* This node cannot win before it knows the other voters' epochs. On a slow link, repeated
         * pre-votes would cancel every Fetch that asks for them. */
        quorum_become_unattached(quorum, quorum->election.epoch);
        return;
    }
    enter_role(quorum, QUORUM_PROSPECTIVE);
    reset_ballots(quorum);
    quorum->deadline_ms = election_due_ms(quorum);
}

static bool fail_if_epochs_exhausted(struct quorum *quorum)
{
    if (quorum->election.epoch < INT32_MAX) {
        return false;
    }
    struct err_text text = {{0}};
    err_set(&text, "the metadata log has reached the maximum leader epoch, %" PRId32,
            quorum->election.epoch);
    quorum_fail(quorum, ERR_OUT_OF_RANGE, &text);
    return true;
}

void quorum_become_candidate(struct quorum *quorum)
{
    ASSERT(quorum->role == QUORUM_PROSPECTIVE && quorum->voting_enabled);
    if (fail_if_epochs_exhausted(quorum)) {
        return;
    }
    quorum->election = (struct quorum_election){.epoch = quorum->election.epoch + 1,
                                                .leader_id = -1,
                                                .voted_id = quorum->config.node_id,
                                                .voted_directory_id = quorum->config.directory_id};
    quorum_state_file_write(quorum);
    enter_role(quorum, QUORUM_CANDIDATE);
    reset_ballots(quorum);
    quorum->candidate.attempts++;
    quorum->deadline_ms = election_due_ms(quorum);
    env_info(quorum->env, "quorum: node %" PRId32 " is a candidate in epoch %" PRId32,
             quorum->config.node_id, quorum->election.epoch);
}

void quorum_become_leader(struct quorum *quorum)
{
    ASSERT(quorum->role == QUORUM_CANDIDATE && quorum->candidate.state == CANDIDATE_WON &&
           quorum_state_is_durable(quorum));
    ASSERT(quorum->state_file.durable.leader_id == quorum->config.node_id);
    enter_role(quorum, QUORUM_LEADER);
    quorum_end_restart_wait(quorum);
    old_copy_on_caught_up(quorum);
    quorum->candidate.attempts = 0;
    FOR_EACH_VOTER(quorum, i) {
        struct quorum_peer *peer = &quorum->peers[i];
        peer->progress = quorum_unknown_progress;
        peer->fetched = false;
        peer->last_contact_ms = -1;
    }
    quorum->leader.observer_count = 0;
    quorum->deadline_ms = env_now_ms(quorum->env) + quorum_majority_timeout_ms(quorum);
    env_info(quorum->env, "quorum: node %" PRId32 " leads epoch %" PRId32, quorum->config.node_id,
             quorum->election.epoch);
    quorum_upgrade_begin(quorum);
    (void)quorum_append_leader_change(quorum);
}

static bool fail_if_metadata_is_missing(struct quorum *quorum)
{
    if (!quorum_lacks_metadata(quorum)) {
        return false;
    }
    struct err_text text = {{0}};
    err_set(&text, "this node holds partitions, but the metadata log in %s is empty: %s",
            log_dir_path(quorum->dir), QUORUM_MISSING_METADATA_REMEDY);
    quorum_fail(quorum, ERR_CORRUPT, &text);
    return true;
}

void quorum_become_sole_leader(struct quorum *quorum)
{
    ASSERT(quorum->voter_count == 1 && quorum_self_is_voter(quorum));
    ASSERT(quorum->role != QUORUM_LEADER);
    if (fail_if_epochs_exhausted(quorum) || fail_if_metadata_is_missing(quorum)) {
        return;
    }
    if (!quorum->voting_enabled) {
        quorum_enable_voting(quorum, "it is the only voter");
    }
    int32_t id = quorum->config.node_id;
    quorum->election = (struct quorum_election){.epoch = quorum->election.epoch + 1,
                                                .leader_id = id,
                                                .voted_id = id,
                                                .voted_directory_id = quorum->config.directory_id};
    enter_role(quorum, QUORUM_LEADER);
    quorum->candidate.attempts = 0;
    quorum->leader.observer_count = 0;
    struct quorum_peer *self = quorum_find_voter(quorum, id);
    ASSERT(self != NULL);
    self->ballot = BALLOT_GRANTED;
    old_copy_on_caught_up(quorum);
    env_info(quorum->env, "quorum: node %" PRId32 " leads epoch %" PRId32 ": it is the only voter",
             id, quorum->election.epoch);
    quorum_state_file_write(quorum);
    quorum_upgrade_begin(quorum);
    if (quorum_append_leader_change(quorum)) {
        quorum_wake_listener(quorum);
    }
}

void quorum_become_resigned(struct quorum *quorum, const char *why)
{
    ASSERT(quorum->role == QUORUM_LEADER);
    env_info(quorum->env, "quorum: node %" PRId32 " resigns as leader of epoch %" PRId32 ": %s",
             quorum->config.node_id, quorum->election.epoch, why);
    quorum->election.leader_id = -1;
    enter_role(quorum, QUORUM_RESIGNED);
    FOR_EACH_VOTER(quorum, i) {
        quorum->peers[i].acked_end_epoch = quorum->peers[i].voter.id == quorum->config.node_id;
    }
    quorum->deadline_ms =
        quorum_has_remote_voters(quorum) ? election_due_ms(quorum) : env_now_ms(quorum->env);
}

bool quorum_maybe_transition(struct quorum *quorum, int32_t epoch, int32_t leader_id,
                             const struct quorum_endpoint *at)
{
    ASSERT(epoch >= quorum->election.epoch);
    bool can_follow = leader_id >= 0 && leader_id != quorum->config.node_id;
    bool leads = quorum->role == QUORUM_LEADER && epoch == quorum->election.epoch;
    if (can_follow && (leads || quorum_add_peer(quorum, leader_id, at) == NULL)) {
        /* Do not follow the reported leader: either its address is unknown, or this node is itself
         * the leader of that epoch. */
        can_follow = false;
    }
    if (epoch > quorum->election.epoch) {
        if (can_follow) {
            quorum_become_follower(quorum, epoch, leader_id);
        } else {
            quorum_become_unattached(quorum, epoch);
        }
        return true;
    }
    if (!can_follow) {
        return leader_id < 0 || quorum->election.leader_id < 0 ||
               quorum->election.leader_id == leader_id;
    }
    if (quorum->election.leader_id < 0 && quorum->role != QUORUM_RESIGNED) {
        quorum_become_follower(quorum, epoch, leader_id);
    }
    return quorum->election.leader_id == leader_id;
}

bool quorum_handle_leader_info(struct quorum *quorum, enum kafka_error kafka_error,
                               int32_t leader_id, int32_t epoch, const struct quorum_endpoint *at)
{
    if (epoch < quorum->election.epoch || kafka_error == KAFKA_UNKNOWN_LEADER_EPOCH) {
        return true; /* the peer's epoch is stale */
    }
    if (epoch > quorum->election.epoch) {
        if (quorum_admit_epoch(quorum, epoch, EPOCH_IN_RESPONSE)) {
            (void)quorum_maybe_transition(quorum, epoch, leader_id, at);
        }
        return true;
    }
    if (quorum_suspects_id(quorum, leader_id)) {
        leader_id = -1; /* the peer's own fetch timeout has not expired yet */
    }
    enum quorum_role role = quorum->role;
    if (!quorum_maybe_transition(quorum, epoch, leader_id, at)) {
        env_error(quorum->env,
                  "quorum: a response names node %" PRId32 " as leader of epoch %" PRId32
                  ", but node %" PRId32 " is the known leader",
                  leader_id, epoch, quorum->election.leader_id);
        return true;
    }
    return quorum->role != role;
}

void quorum_enable_voting(struct quorum *quorum, const char *why)
{
    ASSERT(!quorum->voting_enabled);
    env_info(quorum->env, "quorum: node %" PRId32 " can now vote: %s", quorum->config.node_id, why);
    quorum->voting_enabled = true;
    quorum_state_file_write(quorum);
}
