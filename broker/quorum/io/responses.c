/* Queues the responses to inbound requests. A granted vote first waits for quorum-state. */
#include "broker/quorum/io/io.h"
#include "common/wire/messages/vote.h"

bool quorum_requests_busy(const struct quorum *quorum)
{
    return !list_empty(&quorum->requests.delayed_fetches) ||
           !list_empty(&quorum->requests.snapshot_reads) ||
           !list_empty(&quorum->requests.unsynced_votes) ||
           !list_empty(&quorum->requests.voter_changes) || !list_empty(&quorum->requests.completed);
}

void quorum_respond(struct quorum_pending *pending)
{
    struct quorum *quorum = pending->quorum;
    env_timer_cancel(quorum->env, &pending->expiry);
    list_remove(&pending->node);
    list_push(&quorum->requests.completed, &pending->node);
    env_post(quorum->env, &quorum->requests.deliver);
}

void quorum_respond_when_durable(struct quorum_pending *pending)
{
    struct quorum *quorum = pending->quorum;
    if (quorum_state_is_durable(quorum)) {
        quorum_respond(pending);
        return;
    }
    pending->state_sequence = quorum->state_file.latest_sequence;
    list_remove(&pending->node);
    list_push(&quorum->requests.unsynced_votes, &pending->node);
}

void quorum_send_durable_votes(struct quorum *quorum)
{
    LIST_FOREACH_ENTRY(pending, &quorum->requests.unsynced_votes, struct quorum_pending, node) {
        if (pending->state_sequence <= quorum->state_file.durable_sequence) {
            quorum_respond(pending);
        }
    }
}

void quorum_reject_pending_votes(struct quorum *quorum)
{
    LIST_FOREACH_ENTRY(pending, &quorum->requests.unsynced_votes, struct quorum_pending, node) {
        ASSERT(pending->call->api_key == WIRE_VOTE);
        struct vote_response *response = pending->call->response;
        response->topics.items[0].partitions.items[0].vote_granted = false;
        quorum_respond(pending);
    }
}
