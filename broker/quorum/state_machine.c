/* Drives the state machine. After every request, response, fsync or timeout, quorum_poll() sends
 * the requests that the current role needs and re-arms the timer. */
#include "broker/quorum/quorum_internal.h"
#include "broker/quorum/state/peer_table.h"

static void follower_timed_out(struct quorum *quorum)
{
    if (quorum_is_waiting_for_disk(quorum) && !quorum_self_is_voter(quorum)) {
        /* An observer sends no Fetch while it syncs, so it could not discover a leader either. If
         * it gave up this leader, its broker would have no controller to send heartbeats to. The
         * timeout may only mean that the leader runs Apache Kafka, which answers no pings. */
        quorum->deadline_ms = env_now_ms(quorum->env) + quorum->config.fetch_timeout_ms;
        return;
    }
    env_info(quorum->env, "quorum: node %" PRId32 " lost its leader, node %" PRId32 ": %s",
             quorum->config.node_id, quorum->election.leader_id,
             quorum->follower.leader_resigned ? "the leader resigned"
                                              : "the fetch timeout expired");
    if (!quorum->follower.leader_resigned) {
        quorum_suspect_leader(quorum);
    }
    /* Start a pre-vote. If this node is an observer, the call makes it unattached instead. */
    quorum_become_prospective(quorum);
}

/* The pre-vote timed out. Follow the last known leader again, or back off if there is none. */
static void prospective_timed_out(struct quorum *quorum)
{
    int32_t leader_id = quorum->election.leader_id;
    if (leader_id >= 0 && leader_id != quorum->config.node_id) {
        quorum_become_follower(quorum, quorum->election.epoch, leader_id);
        return;
    }
    quorum_become_unattached(quorum, quorum->election.epoch);
    int64_t max_backoff_ms = quorum->config.election_backoff_max_ms;
    quorum->deadline_ms =
        env_now_ms(quorum->env) +
        quorum_random_ms(quorum, QUORUM_BACKOFF_BASE_MS,
                         max_backoff_ms > QUORUM_BACKOFF_BASE_MS ? max_backoff_ms : 0);
}

static void majority_lost(struct quorum *quorum)
{
    struct err_text why = {{0}};
    if (quorum_disk_is_full(quorum)) {
        quorum_step_down(quorum, "this node's disk is full, so it cannot write metadata");
        return;
    }
    err_set(&why,
            "the leader has not received Fetch requests from a majority of the voters for %" PRId64
            " ms",
            quorum_majority_timeout_ms(quorum));
    quorum_step_down(quorum, why.text);
}

static void deadline_passed(struct quorum *quorum)
{
    ASSERT(!quorum->failed && !quorum->closing);
    switch (quorum->role) {
    case QUORUM_UNATTACHED:
    case QUORUM_VOTED:
    case QUORUM_CANDIDATE:
    case QUORUM_RESIGNED:
        /* Start a pre-vote. If this node is the only voter, the call makes it the leader
         * immediately. */
        quorum_become_prospective(quorum);
        break;
    case QUORUM_PROSPECTIVE:
        prospective_timed_out(quorum);
        break;
    case QUORUM_FOLLOWER:
        follower_timed_out(quorum);
        break;
    case QUORUM_LEADER:
        majority_lost(quorum);
        break;
    case QUORUM_OPENING:
        UNREACHABLE("a role timeout fired before the quorum finished opening");
    }
}

/* Sends a Fetch to a random voter or bootstrap server, whose response may name the leader. */
static void discover_leader(struct quorum *quorum)
{
    int32_t indexes[QUORUM_PEERS_MAX];
    int32_t count = 0;
    int32_t suspect = -1;
    int64_t now_ms = env_now_ms(quorum->env);
    FOR_EACH_PEER(quorum, i) {
        const struct quorum_peer *peer = &quorum->peers[i];
        if (!peer->is_voter && !peer->bootstrap) {
            continue;
        }
        if (peer->token != 0 || peer->retry_at_ms > now_ms) {
            return; /* only one discovery request at a time */
        }
        if (quorum_suspects(quorum, peer)) {
            suspect = i; /* a request to it would probably hold up discovery until it times out */
        } else if (peer->voter.id != quorum->config.node_id) {
            indexes[count++] = i;
        }
    }
    if (count == 0 && suspect >= 0) {
        indexes[count++] = suspect;
    }
    if (count == 0) {
        return; /* no peers are known; wait for BeginQuorumEpoch */
    }
    int32_t first = (int32_t)(env_random(quorum->env) % (uint64_t)count);
    for (int32_t i = 0; i < count; i++) {
        struct quorum_peer *peer = &quorum->peers[indexes[(first + i) % count]];
        if (quorum_may_send(quorum, peer)) {
            if (!quorum_send_repair_fetch(quorum, peer)) {
                quorum_send_fetch(quorum, peer);
            }
            return;
        }
    }
}

/* Continues a download that a node without a leader has started to repair damage. */
static void continue_download(struct quorum *quorum)
{
    struct quorum_peer *source = quorum_find_peer(quorum, quorum->download.source_id);
    if (source == NULL) {
        quorum_download_cancel(quorum);
    } else if (quorum_may_send(quorum, source)) {
        quorum_send_fetch_snapshot(quorum, source);
    }
}

static void store_old_copy_state(struct quorum *quorum)
{
    if (quorum->old_copy_store == OLD_COPY_STORE_BEFORE_FETCH) {
        quorum_state_file_write(quorum);
    } else if (quorum->old_copy_store == OLD_COPY_STORE_SOON) {
        quorum_state_file_refresh(quorum);
    }
    quorum->old_copy_store = OLD_COPY_STORE_NOTHING;
}

static void poll_leader(struct quorum *quorum)
{
    quorum_send_begin_epoch(quorum);
    if (quorum_change_poll(quorum)) {
        quorum_step_down(quorum, "this node was removed from the voter set");
    }
}

static void poll_role(struct quorum *quorum)
{
    struct quorum_peer *leader;
    store_old_copy_state(quorum);
    switch (quorum->role) {
    case QUORUM_UNATTACHED:
    case QUORUM_VOTED:
        if (quorum->download.active) {
            continue_download(quorum);
        }
        if (!quorum->download.active) {
            discover_leader(quorum);
        }
        break;
    case QUORUM_PROSPECTIVE:
        quorum_count_votes(quorum);
        if (quorum->role == QUORUM_PROSPECTIVE) {
            quorum_request_votes(quorum);
        }
        break;
    case QUORUM_CANDIDATE:
        if (quorum->candidate.state == CANDIDATE_WON && quorum_state_is_durable(quorum)) {
            quorum_become_leader(quorum);
            quorum_send_begin_epoch(quorum);
        } else if (quorum->candidate.state == CANDIDATE_UNDECIDED &&
                   quorum_state_is_durable(quorum)) {
            quorum_request_votes(quorum);
        }
        break;
    case QUORUM_LEADER:
        poll_leader(quorum);
        break;
    case QUORUM_FOLLOWER:
        leader = quorum_find_peer(quorum, quorum->election.leader_id);
        ASSERT(leader != NULL);
        if (quorum_state_is_durable(quorum) && quorum_may_send(quorum, leader)) {
            if (quorum_join_poll(quorum, leader)) {
                break;
            }
            if (quorum->download.active) {
                quorum_send_fetch_snapshot(quorum, leader);
            } else if (!quorum_send_repair_fetch(quorum, leader) &&
                       !quorum_last_epoch_is_in_repair(quorum)) {
                quorum_send_fetch(quorum, leader);
            }
        }
        quorum_probe_voter_epochs(quorum);
        break;
    case QUORUM_RESIGNED:
        quorum_send_end_epoch(quorum);
        break;
    case QUORUM_OPENING:
        break;
    }
}

static int64_t next_due_ms(const struct quorum *quorum)
{
    int64_t now_ms = env_now_ms(quorum->env);
    int64_t due_ms = quorum->deadline_ms;
    if (quorum->leader.change.api_key != 0 && quorum->leader.change.deadline_ms < due_ms) {
        due_ms = quorum->leader.change.deadline_ms;
    }
    if (quorum->listener.retry_at_ms != 0 && quorum->listener.retry_at_ms < due_ms) {
        due_ms = quorum->listener.retry_at_ms;
    }
    FOR_EACH_PEER(quorum, i) {
        int64_t retry_ms = quorum->peers[i].retry_at_ms;
        if (retry_ms > now_ms && retry_ms < due_ms) {
            due_ms = retry_ms;
        }
    }
    return due_ms;
}

static void timer_fired(struct env_timer *timer)
{
    struct quorum *quorum = CONTAINER_OF(timer, struct quorum, timer);
    if (quorum->failed || quorum->closing) {
        return;
    }
    if (quorum->listener.retry_at_ms != 0 &&
        env_now_ms(quorum->env) >= quorum->listener.retry_at_ms) {
        quorum->listener.retry_at_ms = 0;
        quorum_wake_listener(quorum);
    }
    quorum_poll_delayed_fetches(quorum);
    if (env_now_ms(quorum->env) >= quorum->deadline_ms) {
        deadline_passed(quorum);
    }
    quorum_poll(quorum);
}

void quorum_poll(struct quorum *quorum)
{
    if (quorum->failed || quorum->closing || quorum->role == QUORUM_OPENING) {
        return;
    }
    quorum_epoch_limit_poll(quorum);
    quorum_update_gap(quorum);
    if (!quorum->failed) {
        quorum_recover_lost_vote(quorum);
        poll_role(quorum);
    }
    if (quorum->failed) {
        return;
    }
    quorum_check_candidate(quorum);
    quorum_check_leader(quorum);
    quorum_check_follower(quorum);
    quorum_check_snapshots(quorum);
    quorum_check_state_file(&quorum->state_file);
    int64_t due_ms = next_due_ms(quorum);
    if (due_ms == INT64_MAX) {
        env_timer_cancel(quorum->env, &quorum->timer);
        return;
    }
    quorum->timer.fire = timer_fired;
    env_timer_set(quorum->env, &quorum->timer, due_ms);
}

void quorum_step_down(struct quorum *quorum, const char *why)
{
    quorum_become_resigned(quorum, why);
    quorum_poll(quorum);
}

void quorum_resign(struct quorum *quorum, int32_t epoch, const char *why)
{
    if (quorum->role == QUORUM_LEADER && quorum->election.epoch == epoch) {
        quorum_step_down(quorum, why);
    }
}

void quorum_set_disk_hung(struct quorum *quorum, bool is_hung)
{
    quorum->is_disk_hung = is_hung;
    if (is_hung && quorum->role == QUORUM_LEADER && quorum->voter_count > 1) {
        quorum_step_down(quorum, "this node's disk hangs, so it cannot write metadata");
    }
}
