#include "tests/sim/checkers/quorum_memory.h"

#include "broker/quorum/quorum_internal.h"
#include "broker/quorum/state/peer_table.h"
#include "broker/server/server_internal.h"
#include "tests/sim/checkers/exemptions.h"

static void check_vote(struct quorum_memory *memory, const struct server *server,
                       const struct quorum *quorum)
{
    const struct quorum_election *state = &quorum->state_file.durable;
    if (!quorum->voting_enabled || !quorum_has_remote_voters(quorum)) {
        return;
    }
    /* A node that has forgotten its vote gives it up by recording it for itself. */
    bool abstains = quorum->election.voted_id == server->id && quorum->role != QUORUM_CANDIDATE;
    bool same_vote = quorum->election.voted_id == memory->voted_id;
    if (quorum->election.epoch < memory->vote_epoch ||
        (quorum->election.epoch == memory->vote_epoch && memory->vote_epoch > 0 && !same_vote &&
         !exempt(EXEMPT_ABSTENTION, abstains))) {
        report_violation(&server->simulation->status,
                         "server %d voted for %d in epoch %d, but now is in epoch %d with the vote "
                         "%d and may vote",
                         server->id, memory->voted_id, memory->vote_epoch, quorum->election.epoch,
                         quorum->election.voted_id);
    }
    /* A vote for itself that no other node has seen binds nothing. */
    if (state->voted_id >= 0 && state->voted_id != server->id) {
        memory->vote_epoch = state->epoch;
        memory->voted_id = state->voted_id;
    }
}

/* A crash rarely falls between a vote and its fsync, so this does not wait for one. */
static void check_granted_votes(const struct server *server, const struct quorum *quorum)
{
    FOR_EACH_VOTER(quorum, i) {
        const struct server *voter = &server->simulation->servers[quorum->peers[i].voter.id - 1];
        const struct quorum *other = voter->broker != NULL ? voter->broker->quorum : NULL;
        if (quorum->peers[i].ballot != BALLOT_GRANTED || voter == server || other == NULL ||
            other->election.epoch != quorum->election.epoch ||
            other->election.voted_id != server->id) {
            continue;
        }
        const struct quorum_election *durable = &other->state_file.durable;
        if (durable->epoch != other->election.epoch || durable->voted_id != server->id) {
            report_violation(&server->simulation->status,
                             "server %d leads epoch %d with a vote that server %d has not stored",
                             server->id, quorum->election.epoch, voter->id);
        }
    }
}

void quorum_memory_check(struct quorum_memory *memory, const struct server *server)
{
    const struct quorum *quorum = server->broker != NULL ? server->broker->quorum : NULL;
    if (quorum == NULL || quorum->role == QUORUM_OPENING || quorum->failed || quorum->closing ||
        log_failed(quorum->log)) {
        return;
    }
    if (memory->was_wiped && quorum->voting_enabled && quorum_self_is_voter(quorum) &&
        quorum_has_remote_voters(quorum)) {
        report_violation(&server->simulation->status,
                         "server %d may vote straight after the loss of its disk", server->id);
    }
    memory->was_wiped = false;
    const struct simulation *run = server->simulation;
    if (quorum->old_copy.is_detected && run->stats->old_disks + run->stats->false_quorums == 0) {
        report_violation(&server->simulation->status,
                         "server %d takes its disk for an old copy, but none was restored",
                         server->id);
    }
    check_vote(memory, server, quorum);
    if (quorum->role == QUORUM_LEADER && quorum->election.epoch != memory->led_epoch) {
        memory->led_epoch = quorum->election.epoch;
        check_granted_votes(server, quorum);
    }
    if (log_assigned_end(quorum->log) < memory->committed_end) {
        report_violation(&server->simulation->status,
                         "server %d had fsynced the committed metadata below offset %lld, but its "
                         "log now ends at %lld",
                         server->id, (long long)memory->committed_end,
                         (long long)log_assigned_end(quorum->log));
    }
    int64_t durable = log_durable_end(quorum->log);
    int64_t end = durable < quorum->high_watermark ? durable : quorum->high_watermark;
    memory->committed_end = end > memory->committed_end ? end : memory->committed_end;
    if (quorum->role == QUORUM_LEADER && quorum->repair.has_gap) {
        report_violation(&server->simulation->status,
                         "server %d leads the quorum, but cannot read the metadata at offset %lld",
                         server->id, (long long)quorum->repair.gap.first_offset);
    }
}
