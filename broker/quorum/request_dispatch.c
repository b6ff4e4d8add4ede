/* Dispatches inbound requests to their handlers, and delivers each response in a deferred
 * callback. */
#include "broker/quorum/quorum_internal.h"
#include "broker/quorum/state/divergence_check.h"

static bool is_open(const struct quorum *quorum)
{
    return quorum->role != QUORUM_OPENING && !quorum->failed && !quorum->closing;
}

static void free_request(struct quorum_pending *pending)
{
    ASSERT(!pending->reading);
    env_timer_cancel(pending->quorum->env, &pending->expiry);
    list_remove(&pending->node);
    buf_unref(pending->records);
    mem_free(pending);
}

static void deliver_next_response(struct env_post *post)
{
    struct quorum *quorum = CONTAINER_OF(post, struct quorum, requests.deliver);
    if (!list_empty(&quorum->requests.completed)) {
        struct quorum_pending *pending =
            CONTAINER_OF(quorum->requests.completed.next, struct quorum_pending, node);
        struct api_call *call = pending->call;
        ASSERT(call != NULL);
        if (is_open(quorum)) {
            divergence_check_add_mark(quorum, quorum_committed_mark(quorum), call);
        }
        call->records = pending->records;
        call->waiting = NULL;
        pending->records = NULL;
        free_request(pending);
        call->done(call);
    }
    if (!list_empty(&quorum->requests.completed)) {
        env_post(quorum->env, &quorum->requests.deliver);
    } else if (quorum->closing) {
        quorum_try_finish_close(quorum);
    }
}

void quorum_requests_init(struct quorum *quorum)
{
    list_init(&quorum->requests.delayed_fetches);
    list_init(&quorum->requests.snapshot_reads);
    list_init(&quorum->requests.unsynced_votes);
    list_init(&quorum->requests.voter_changes);
    list_init(&quorum->requests.completed);
    env_post_init(&quorum->requests.deliver, deliver_next_response);
}

void quorum_requests_free(struct quorum *quorum)
{
    struct list *lists[] = {&quorum->requests.delayed_fetches, &quorum->requests.snapshot_reads,
                            &quorum->requests.unsynced_votes, &quorum->requests.voter_changes,
                            &quorum->requests.completed};
    for (size_t i = 0; i < ARRAY_LENGTH(lists); i++) {
        LIST_FOREACH_ENTRY(pending, lists[i], struct quorum_pending, node) {
            pending->reading = false;
            free_request(pending);
        }
    }
    env_post_cancel(quorum->env, &quorum->requests.deliver);
}

static void (*const handlers[])(struct quorum *quorum, struct quorum_pending *pending) = {
    [WIRE_FETCH] = quorum_handle_fetch,
    [WIRE_FETCH_SNAPSHOT] = quorum_handle_fetch_snapshot,
    [WIRE_ADD_RAFT_VOTER] = quorum_handle_add_voter,
    [WIRE_REMOVE_RAFT_VOTER] = quorum_handle_remove_voter,
    [WIRE_UPDATE_RAFT_VOTER] = quorum_handle_update_voter,
    [WIRE_VOTE] = quorum_handle_vote,
    [WIRE_BEGIN_QUORUM_EPOCH] = quorum_handle_begin_epoch,
    [WIRE_END_QUORUM_EPOCH] = quorum_handle_end_epoch,
};

bool quorum_handles(int16_t api_key)
{
    return (size_t)api_key < ARRAY_LENGTH(handlers) && handlers[api_key] != NULL;
}

void quorum_submit(struct quorum *quorum, struct api_call *call)
{
    ASSERT(call->done != NULL && call->request != NULL && call->response != NULL);
    struct quorum_pending *pending = MEM_NEW(struct quorum_pending, .quorum = quorum, .call = call);
    list_init(&pending->node);
    call->waiting = pending;
    call->records = NULL;
    ASSERT(quorum_handles(call->api_key));
    if (!is_open(quorum) || divergence_check_request(quorum, quorum_committed_mark(quorum), call)) {
        handlers[call->api_key](quorum, pending);
    } else {
        quorum_respond(pending);
    }
    quorum_poll(quorum);
}

struct wire_bytes quorum_commit_mark_field(struct quorum *quorum, struct arena *arena)
{
    if (!is_open(quorum)) {
        return (struct wire_bytes){NULL, -1};
    }
    struct wire_bytes field = divergence_check_field(quorum, quorum_committed_mark(quorum));
    return (struct wire_bytes){arena_dup(arena, field.data, (size_t)field.size), field.size};
}

bool quorum_diverges_from(const struct quorum *quorum, struct wire_bytes field)
{
    return is_open(quorum) &&
           divergence_check_contradicts(quorum, quorum_committed_mark(quorum), field);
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
    if (quorum->leader.change.pending == pending) {
        /* Only the response is cancelled. The voter is still added or removed. */
        quorum->leader.change.pending = NULL;
    }
    if (pending->reading) {
        log_read_cancel(&pending->read);
        pending->reading = false;
    }
    free_request(pending);
    if (quorum->closing && !quorum_requests_busy(quorum)) {
        env_post(quorum->env, &quorum->requests.deliver);
    }
}
