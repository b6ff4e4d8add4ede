/* Dispatches inbound requests to their handlers, and delivers each response in a deferred
 * callback. */
#include "broker/quorum/quorum_internal.h"
#include "common/wire/messages.h"

bool quorum_cluster_id_matches(const struct quorum *quorum, struct wire_str cluster_id)
{
    return cluster_id.size < 0 || wire_str_is(cluster_id, quorum->config.cluster_id);
}

static void free_request(struct quorum_pending *pending)
{
    ASSERT(!pending->reading);
    list_remove(&pending->node);
    buf_unref(pending->records);
    mem_free(pending);
}

static void deliver_next_response(struct env_post *post)
{
    struct quorum *quorum = CONTAINER_OF(post, struct quorum, answers);
    if (!list_empty(&quorum->answered)) {
        struct quorum_pending *pending =
            CONTAINER_OF(quorum->answered.next, struct quorum_pending, node);
        struct api_call *call = pending->call;
        ASSERT(call != NULL);
        call->records = pending->records;
        call->waiting = NULL;
        pending->records = NULL;
        free_request(pending);
        call->done(call);
    }
    if (!list_empty(&quorum->answered)) {
        env_post(quorum->env, &quorum->answers);
    } else if (quorum->closing) {
        quorum_try_finish_close(quorum);
    }
}

void quorum_requests_init(struct quorum *quorum)
{
    list_init(&quorum->parked);
    list_init(&quorum->serving);
    list_init(&quorum->unsynced);
    list_init(&quorum->changing);
    list_init(&quorum->answered);
    env_post_init(&quorum->answers, deliver_next_response);
}

void quorum_requests_free(struct quorum *quorum)
{
    struct list *lists[] = {&quorum->parked, &quorum->serving, &quorum->unsynced, &quorum->changing,
                            &quorum->answered};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        LIST_FOREACH(node, lists[i]) {
            struct quorum_pending *pending = CONTAINER_OF(node, struct quorum_pending, node);
            pending->reading = false;
            free_request(pending);
        }
    }
    env_post_cancel(quorum->env, &quorum->answers);
}

bool quorum_requests_busy(const struct quorum *quorum)
{
    return !list_empty(&quorum->parked) || !list_empty(&quorum->serving) ||
           !list_empty(&quorum->unsynced) || !list_empty(&quorum->changing) ||
           !list_empty(&quorum->answered);
}

void quorum_respond(struct quorum_pending *pending)
{
    struct quorum *quorum = pending->quorum;
    list_remove(&pending->node);
    list_push(&quorum->answered, &pending->node);
    env_post(quorum->env, &quorum->answers);
}

void quorum_respond_when_durable(struct quorum_pending *pending)
{
    struct quorum *quorum = pending->quorum;
    if (quorum_state_is_durable(quorum)) {
        quorum_respond(pending);
        return;
    }
    pending->state_sequence = quorum->now_number;
    list_remove(&pending->node);
    list_push(&quorum->unsynced, &pending->node);
}

void quorum_send_durable_votes(struct quorum *quorum)
{
    LIST_FOREACH(node, &quorum->unsynced) {
        struct quorum_pending *pending = CONTAINER_OF(node, struct quorum_pending, node);
        if (pending->state_sequence <= quorum->durable_number) {
            quorum_respond(pending);
        }
    }
}

void quorum_reject_pending_votes(struct quorum *quorum)
{
    LIST_FOREACH(node, &quorum->unsynced) {
        struct quorum_pending *pending = CONTAINER_OF(node, struct quorum_pending, node);
        ASSERT(pending->call->api_key == API_VOTE);
        struct vote_response *response = pending->call->response;
        response->topics.items[0].partitions.items[0].vote_granted = false;
        quorum_respond(pending);
    }
}

bool quorum_handles(int16_t api_key)
{
    return api_key == API_FETCH || api_key == API_FETCH_SNAPSHOT ||
           (api_key >= API_VOTE && api_key <= API_END_QUORUM_EPOCH) ||
           (api_key >= API_ADD_RAFT_VOTER && api_key <= API_UPDATE_RAFT_VOTER);
}

void quorum_submit(struct quorum *quorum, struct api_call *call)
{
    ASSERT(call->done != NULL && call->request != NULL && call->response != NULL);
    struct quorum_pending *pending = mem_zalloc(sizeof *pending);
    pending->quorum = quorum;
    pending->call = call;
    list_init(&pending->node);
    call->waiting = pending;
    call->records = NULL;
    switch (call->api_key) {
    case API_FETCH:
        quorum_handle_fetch(quorum, pending);
        break;
    case API_FETCH_SNAPSHOT:
        quorum_handle_fetch_snapshot(quorum, pending);
        break;
    case API_ADD_RAFT_VOTER:
        quorum_handle_add_voter(quorum, pending);
        break;
    case API_REMOVE_RAFT_VOTER:
        quorum_handle_remove_voter(quorum, pending);
        break;
    case API_UPDATE_RAFT_VOTER:
        quorum_handle_update_voter(quorum, pending);
        break;
    case API_VOTE:
        quorum_handle_vote(quorum, pending);
        break;
    case API_BEGIN_QUORUM_EPOCH:
        quorum_handle_begin_epoch(quorum, pending);
        break;
    default:
        ASSERT(call->api_key == API_END_QUORUM_EPOCH);
        quorum_handle_end_epoch(quorum, pending);
    }
    quorum_poll(quorum);
}

void quorum_cancel(struct quorum *quorum, struct api_call *call)
{
    struct quorum_pending *pending = call->waiting;
    if (pending == NULL) {
        return;
    }
    ASSERT(pending->call == call);
    call->waiting = NULL;
    quorum_cancel_fetch_snapshot(pending);
    if (quorum->change.pending == pending) {
        quorum->change.pending = NULL; /* the voter change itself continues */
    }
    if (pending->reading && log_read_cancel(&pending->read)) {
        pending->reading = false;
    }
    free_request(pending);
    if (quorum->closing && !quorum_requests_busy(quorum)) {
        env_post(quorum->env, &quorum->answers);
    }
}
