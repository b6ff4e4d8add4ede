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
#include "broker/quorum/handle_voter_change.h"
#include "broker/quorum/kraft_version.h"
#include "broker/quorum/peer_table.h"
#include "broker/quorum/old_copy.h"
#include "broker/quorum/quorum_internal.h"
#include "common/wire/kafka_error.h"

bool quorum_has_remote_voters(const struct quorum *quorum)
{
    return quorum->voter_count > 1 || !quorum_self_is_voter(quorum);
}

bool quorum_state_is_durable(const struct quorum *quorum)
{
    ASSERT(quorum->state_file.durable_sequence <= quorum->state_file.latest_sequence);
    return quorum->state_file.durable_sequence == quorum->state_file.latest_sequence;
}

int64_t quorum_random_ms(struct quorum *quorum, int64_t at_least, int64_t below)
{
    ASSERT(at_least >= 0);
    if (below <= at_least) {
        return at_least;
    }
    return at_least + (int64_t)(env_random(quorum->env) % (uint64_t)(below - at_least));
}

static int64_t election_due_ms(struct quorum *quorum)
{
    int64_t timeout_ms = quorum->config.election_timeout_ms;
    return env_now_ms(quorum->env) + quorum_random_ms(quorum, timeout_ms, 2 * timeout_ms);
}

void quorum_fail(struct quorum *quorum, enum err error, const struct err_text *text)
{
    ASSERT(error != ERR_NONE);
    if (quorum->failed || quorum->closing) {
        return;
    }
    env_error(quorum->env, "quorum: node %" PRId32 " left the quorum after a fatal error: %s",
              quorum->config.node_id, text->text);
    quorum->failed = true;
    quorum->role = QUORUM_RESIGNED;
    quorum->election.leader_id = -1;
    quorum->listener.failure_due = true;
    quorum->listener.failure = error;
    quorum->listener.failure_text = *text;
    quorum->leader.epoch_start_offset = -1;
    env_timer_cancel(quorum->env, &quorum->timer);
    env_timer_cancel(quorum->env, &quorum->snapshots.retention_timer);
    quorum_abandon_outbound(quorum);
    quorum_clear_batch_cache(quorum);
    quorum_load_cancel(quorum);
    quorum_download_cancel(quorum);
    quorum_fail_delayed_fetches(quorum);
    quorum_change_end(quorum, KAFKA_BROKER_NOT_AVAILABLE,
                      "this node left the quorum after a fatal error");
    quorum_upgrade_end(quorum);
    quorum_reject_pending_votes(quorum);
    quorum_wake_listener(quorum);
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

void quorum_on_voters_changed(struct quorum *quorum, bool was_voter)
{
    bool is_voter = quorum_self_is_voter(quorum);
    if (is_voter != was_voter && quorum->role != QUORUM_OPENING) {
        env_info(quorum->env, "quorum: node %" PRId32 " is %s voter", quorum->config.node_id,
                 is_voter ? "a" : "no longer a");
    }
    switch (quorum->role) {
    case QUORUM_LEADER:
        /* The voter set has changed, so restart the leader's check-quorum timer. */
        quorum->deadline_ms = quorum_has_remote_voters(quorum)
                                  ? env_now_ms(quorum->env) + quorum_majority_timeout_ms(quorum)
                                  : INT64_MAX;
        break;
    case QUORUM_OPENING:
    case QUORUM_FOLLOWER:
    case QUORUM_RESIGNED:
        break;
    case QUORUM_UNATTACHED:
    case QUORUM_VOTED:
    case QUORUM_PROSPECTIVE:
    case QUORUM_CANDIDATE:
        /* Abandon any election in progress, because it was started with the old voter set. This
         * happens only if a snapshot download completes after the node has lost its leader. */
        quorum_become_unattached(quorum, quorum->election.epoch);
        break;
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
    quorum_reset_ballots(quorum);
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
    quorum_reset_ballots(quorum);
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

static void enter_initial_role(struct quorum *quorum)
{
    if (!quorum_has_remote_voters(quorum) && !quorum->repair.has_gap) {
        quorum_become_sole_leader(quorum);
        return;
    }
    int32_t leader_id = quorum->election.leader_id;
    quorum->election.leader_id = -1;
    if (leader_id >= 0 && leader_id != quorum->config.node_id &&
        quorum_find_voter(quorum, leader_id) != NULL) {
        quorum_become_follower(quorum, quorum->election.epoch, leader_id);
    } else {
        quorum_become_unattached(quorum, quorum->election.epoch);
    }
    if (!quorum->voting_enabled && !quorum->state_file.unreadable) {
        env_info(quorum->env,
                 "quorum: node %" PRId32
                 " has no quorum-state file, so any earlier votes are unknown. It will not vote "
                 "until it has replicated all committed records, or all other voters report "
                 "empty logs (a new cluster)",
                 quorum->config.node_id);
        /* This node has an empty disk, so start a pre-vote early. A new cluster can elect a leader
         * only after the voters have learned, from each other's Vote requests, that all their logs
         * are empty. */
        if (quorum_self_is_voter(quorum)) {
            int64_t now_ms = env_now_ms(quorum->env);
            quorum->deadline_ms =
                now_ms + quorum_random_ms(quorum, 1, quorum->config.election_timeout_ms / 4);
        }
    }
    quorum_poll(quorum);
}

/* A controller that has lost its log has also lost the record that made it a voter. */
static bool may_be_one_of_several_voters(const struct quorum *quorum)
{
    return quorum_self_is_voter(quorum) ? quorum->voter_count > 1 : quorum->config.is_controller;
}

void quorum_on_state_loaded(struct quorum *quorum)
{
    if (!quorum->log_ready || !quorum->state_file.loaded || quorum->failed) {
        return;
    }
    ASSERT(quorum->role == QUORUM_OPENING);
    quorum_epoch_limit_init(quorum);
    quorum->history_check.is_leader_unchecked = quorum_committed_end(quorum) > 0;
    quorum->voting_enabled = quorum->state_file.existed || !may_be_one_of_several_voters(quorum);
    if (quorum->state_file.existed && quorum_last_epoch(quorum) > 0) {
        quorum_begin_restart_wait(quorum);
    }
    int32_t log_epoch = quorum_last_epoch(quorum);
    if (quorum->state_file.unreadable) {
        /* The voter set may be outdated, so every controller assumes that it has voted. A sole
         * voter may have led one more epoch than its log shows. */
        bool sole = !quorum_has_remote_voters(quorum);
        quorum->voting_enabled = !quorum->config.is_controller && !sole;
        log_epoch += sole && log_epoch < INT32_MAX ? 1 : 0;
    }
    if (log_epoch > quorum->election.epoch) {
        quorum->election =
            (struct quorum_election){.epoch = log_epoch, .leader_id = -1, .voted_id = -1};
    }
    /* A leader never resumes its epoch after a restart. */
    if (quorum->election.leader_id == quorum->config.node_id || !quorum_has_remote_voters(quorum)) {
        quorum->election.leader_id = -1;
    }
    quorum->role = quorum->election.voted_id >= 0 ? QUORUM_VOTED : QUORUM_UNATTACHED;
    env_info(quorum->env,
             "quorum: node %" PRId32 " opened its log: offsets %" PRId64 " to %" PRId64
             ", epoch %" PRId32,
             quorum->config.node_id, log_start(quorum->log), log_end(quorum->log),
             quorum->election.epoch);
    ASSERT(quorum->listener.next_offset == 0);
    quorum->listener.state = LISTENER_OPEN_DUE;
    quorum_wake_listener(quorum);
    quorum_recheck_start(quorum);
    quorum_damage_on_loaded(quorum);
    if (!quorum->failed) {
        enter_initial_role(quorum);
    }
}

void quorum_on_state_persisted(struct quorum *quorum)
{
    if (quorum->failed) {
        return;
    }
    quorum_send_durable_votes(quorum);
    quorum_leader_update_watermark(quorum);
    quorum_poll(quorum);
}

void quorum_step_down(struct quorum *quorum, const char *why)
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
    quorum_poll(quorum);
}

void quorum_resign(struct quorum *quorum, int32_t epoch, const char *why)
{
    if (quorum->role == QUORUM_LEADER && quorum->election.epoch == epoch) {
        quorum_step_down(quorum, why);
    }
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

void quorum_enable_voting(struct quorum *quorum, const char *why)
{
    ASSERT(!quorum->voting_enabled);
    env_info(quorum->env, "quorum: node %" PRId32 " can now vote: %s", quorum->config.node_id, why);
    quorum->voting_enabled = true;
    quorum_state_file_write(quorum);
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
