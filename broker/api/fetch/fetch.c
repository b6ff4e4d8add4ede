/* Handles Fetch requests, with long polling, size limits and zero-copy reads.
 *
 * Happy path: the handler makes a pass over the partitions that may have changed, and finds a range
 * of whole record batches for each fetch offset. It responds once min_bytes is available or a
 * partition needs an immediate response. Otherwise the request waits for up to max_wait_ms, and
 * each change to a partition triggers a pass over the changed partitions (fetch_pass.h).
 *
 * A follower's pipelined session has several requests at once. Only the oldest makes passes and can
 * respond, but each pass first applies the offsets of one more request, so that the follower's
 * acknowledgements do not wait for a response.
 *
 * Failure modes: a partition error causes an immediate response, unless a consumer fetches a
 * partition that was already unknown. If the client disconnects, the timer and the read are
 * cancelled, and the next request in the fetch session checks the remaining partitions. A
 * pipelined session ends instead, because responses may have been lost.
 *
 * Every batch causes several events for every reader, so the work of an event must depend on the
 * partition that changed, and not on the size of the request. The files of this folder are
 * layers, which tests/lint enforces. Read fetch_set.h, fetch_pass.h and fetch_check.h first. */
#include "broker/api/fetch/fetch_consumer.h"
#include "broker/api/fetch/fetch_follower.h"
#include "broker/api/fetch/fetch_pass.h"
#include "broker/api/fetch/fetch_response.h"
#include "broker/api/fetch/fetch_session.h"
#include "broker/api/fetch/fetch_sessionless.h"
#include "broker/api/handlers.h"
#include "broker/api/throttling.h"
#include "broker/config/broker_config.h"
#include "broker/memory/budget.h"
#include "common/base/config.h"
#include "common/base/cpu_cache.h"

struct fetch {
    struct long_poll poll;
    struct fetch_set *set;
    bool incremental; /* The response includes only the partitions that changed. */
    int32_t max_wait_ms;
    struct list queued;    /* Entry in set->queued. */
    struct list unapplied; /* Entry in set->unapplied. */
    int64_t sequence;      /* The value of set->last_sequence after this request's arrival. */
    bool is_session_full;  /* The session could not keep the partitions of a request. */
    bool has_made_pass;
    bool remote_wait_expired;
    struct env_timer remote_timer;
    struct fetch_pass pass;
};

/* Cleans up after a Fetch request has finished or been cancelled. */
static void detach(struct fetch *fetch, bool has_responded)
{
    struct fetch_set *set = fetch->set;
    ASSERT(set->fetch == fetch);
    fetch_pass_stop(&fetch->pass, has_responded);
    set->fetch = NULL;
    set->poll = NULL;
    long_poll_stop(&fetch->poll);
    env_timer_cancel(fetch->poll.request->api->env, &fetch->remote_timer);
}

static void begin_pass(struct long_poll *poll);
static void continue_pass(struct long_poll *poll);

/* Every acknowledgement is a request, so a follower must always be able to send another one. */
static bool has_too_many_waiting(const struct fetch *fetch)
{
    return fetch->set->last_sequence - fetch->sequence >= REPLICA_FETCHES_WAITING_MAX;
}

/* Makes the request the one that responds next. It has no pass yet. */
static void attach(struct fetch *fetch)
{
    static const struct long_poll_ops ops = {"Fetch", begin_pass, continue_pass};
    struct request *request = fetch->poll.request;
    struct fetch_set *set = fetch->set;
    ASSERT(set->fetch == NULL);
    set->fetch = fetch;
    set->poll = &fetch->poll;
    const struct fetch_request *body = request->body;
    set->window.limit_bytes = MAX(body->max_bytes, 1);
    set->window.partition_max_responses = body->partition_max_responses;
    /* A request without partitions, such as one that closes a session, does not wait. */
    bool has_partitions = fetch_set_count(set) > 0 || set->is_pipelined;
    bool has_backlog = fetch_follower_queue_rechecks(request, set);
    long_poll_init(
        &fetch->poll, request, &ops,
        has_partitions && !has_backlog && fetch->pass.quota_bytes > 0 ? fetch->max_wait_ms : 0);
}

static void attach_next(struct fetch_set *set)
{
    if (list_empty(&set->queued)) {
        return;
    }
    struct fetch *next = CONTAINER_OF(list_pop(&set->queued), struct fetch, queued);
    attach(next);
    if (!list_empty(&set->due) || !list_empty(&set->unapplied) || next->poll.wait_expired ||
        has_too_many_waiting(next)) {
        long_poll_wake(&next->poll);
    }
}

static void end_waits(struct request *request)
{
    struct fetch_set *set = ((struct fetch *)request->state)->set;
    LIST_FOREACH_ENTRY(fetch, &set->queued, struct fetch, queued) {
        fetch->max_wait_ms = 0;
    }
    long_poll_expire(&set->fetch->poll);
}

static void cancel_pipelined(struct request *request)
{
    struct fetch *fetch = request->state;
    struct fetch_set *set = fetch->set;
    list_remove(&fetch->queued);
    list_remove(&fetch->unapplied);
    if (set == NULL) {
        return; /* abort_requests() has closed the connection with an earlier response. */
    }
    if (set->fetch == fetch) {
        detach(fetch, false);
    }
    fetch_session_end(request->api->fetch_sessions, set->session);
}

static void on_cancel(struct request *request)
{
    struct fetch *fetch = request->state;
    struct fetch_set *set = fetch->set;
    detach(fetch, false);
    if (set->session == NULL) {
        fetch_sessionless_free(set);
    } else if (!fetch->incremental) { /* The client never learns its id. */
        fetch_session_end(request->api->fetch_sessions, set->session);
    }
}

static void respond_error(struct request *request, enum kafka_error error)
{
    struct fetch_response *response = api_response(request);
    response->error_code = request->last_error = error;
    request_respond(request, response);
}

static void abort_requests(struct fetch_set *set, enum kafka_error error)
{
    ASSERT(set->session != NULL);
    struct list aborted;
    list_init(&aborted);
    if (set->fetch != NULL) {
        list_push(&aborted, &set->fetch->queued);
        detach(set->fetch, false);
    }
    list_splice(&aborted, &set->queued);
    LIST_FOREACH_ENTRY(fetch, &aborted, struct fetch, queued) {
        list_remove(&fetch->unapplied);
        fetch->set = NULL;
    }
    LIST_DRAIN(fetch, &aborted, struct fetch, queued) {
        respond_error(fetch->poll.request, error);
    }
}

static void respond(struct fetch *fetch)
{
    struct request *request = fetch->poll.request;
    struct fetch_set *set = fetch->set;
    throttling_charge(request, QUOTA_FETCH, (double)fetch->pass.reader.bytes);
    struct fetch_response *response =
        fetch_response_build(request, set, fetch->incremental, fetch->pass.is_urgent);
    response->session_id = set->session != NULL ? fetch_session_id(set->session) : 0;
    if (set->is_pipelined) {
        ASSERT(set->applied_sequence >= fetch->sequence);
        response->later_requests = (int32_t)(set->applied_sequence - fetch->sequence);
        response->waited_ms =
            (int32_t)MIN(env_now_ms(request->api->env) - request->arrived_ms, INT32_MAX);
    }
    detach(fetch, true);
    attach_next(set);
    /* A client must not make the broker keep partitions that are unknown or denied. */
    bool has_errors = fetch->pass.is_urgent || fetch->pass.unknown_count > 0;
    bool is_kept = set->session != NULL || (!has_errors && fetch_sessionless_keep(request, set));
    request_respond(request, response); /* This may free the connection, and a set that it keeps. */
    if (!is_kept) {
        fetch_sessionless_free(set);
    }
}

static void on_remote_timeout(struct env_timer *timer)
{
    struct fetch *fetch = CONTAINER_OF(timer, struct fetch, remote_timer);
    fetch->remote_wait_expired = true;
    long_poll_expire(&fetch->poll);
}

/* As in Kafka, a request waits for remote storage for remote.fetch.max.wait.ms, whether its own
 * wait is shorter or longer. Unlike in Kafka, it does not if it has other records to return. */
static bool waits_for_remote(struct fetch *fetch)
{
    const struct request *request = fetch->poll.request;
    if (!fetch->pass.reader.awaits_remote || fetch->remote_wait_expired || fetch->pass.is_urgent) {
        return false;
    }
    int64_t until_ms = request->arrived_ms +
                       settings_int(request->api->settings->values, "remote.fetch.max.wait.ms");
    fetch->remote_timer.fire = on_remote_timeout;
    env_timer_set(request->api->env, &fetch->remote_timer,
                  until_ms < request->session_end_ms ? until_ms : request->session_end_ms);
    return fetch->pass.reader.bytes == 0;
}

static void wait_for_more(struct fetch *fetch)
{
    fetch_pass_drop_records(&fetch->pass);
    long_poll_wait(&fetch->poll);
}

static bool is_wait_over(const struct fetch *fetch)
{
    return fetch->pass.is_urgent || fetch->poll.wait_expired || fetch_pass_has_enough(&fetch->pass);
}

static void end_pass(struct fetch *fetch)
{
    const struct fetch_pass *pass = &fetch->pass;
    bool all_unknown = !fetch->incremental && pass->kind == PASS_READ_ALL &&
                       pass->unknown_count == fetch_set_count(fetch->set);
    bool needs_remote = waits_for_remote(fetch);
    if (pass->kind == PASS_COUNT_CHANGED) {
        if (is_wait_over(fetch)) {
            long_poll_wake(&fetch->poll); /* The next pass reads the records. */
        }
        wait_for_more(fetch);
    } else if (needs_remote || !(is_wait_over(fetch) || all_unknown)) {
        wait_for_more(fetch);
    } else if (fetch->pass.reader.bytes > 0 && fetch->pass.quota_bytes != INT32_MAX &&
               throttling_fetch_allowance(fetch->poll.request) == 0) {
        /* Other connections have used up the quota meanwhile. The next pass reads no records. */
        fetch->pass.quota_bytes = 0;
        long_poll_expire(&fetch->poll);
        wait_for_more(fetch);
    } else {
        respond(fetch);
    }
}

static void continue_pass(struct long_poll *poll)
{
    struct fetch *fetch = CONTAINER_OF(poll, struct fetch, poll);
    if (fetch->is_session_full) {
        fetch_session_end(poll->request->api->fetch_sessions, fetch->set->session);
    } else if (fetch_pass_continue(&fetch->pass)) {
        end_pass(fetch);
    }
}

/* Applies the oldest request whose partitions are not in the pipelined session yet. */
static void apply_next_request(struct fetch *fetch)
{
    struct fetch_set *set = fetch->set;
    const struct fetch *next = CONTAINER_OF(list_pop(&set->unapplied), struct fetch, unapplied);
    ASSERT(next->sequence == set->applied_sequence + 1);
    set->applied_sequence = next->sequence;
    fetch->is_session_full = !fetch_session_apply(set->session, next->poll.request);
    fetch->pass.is_urgent |= next->max_wait_ms <= 0;
    if (!list_empty(&set->unapplied)) {
        long_poll_wake(&fetch->poll);
    }
}

static enum fetch_pass_kind choose_pass(const struct fetch *fetch)
{
    const struct fetch_request *body = fetch->poll.request->body;
    const struct fetch_reader *reader = &fetch->pass.reader;
    if (!is_wait_over(fetch)) {
        return body->min_bytes > 1 ? PASS_COUNT_CHANGED : PASS_READ_CHANGED;
    }
    /* A request without records may go on waiting for downloads, through many more passes. */
    bool has_records = reader->counted_bytes > 0 || reader->is_behind;
    return reader->awaits_remote && !has_records ? PASS_READ_CHANGED : PASS_READ_ALL;
}

static void begin_pass(struct long_poll *poll)
{
    struct fetch *fetch = CONTAINER_OF(poll, struct fetch, poll);
    cpu_cache_load(fetch, offsetof(struct fetch, pass.reader.read.log.text));
    /* A new request's acknowledgements may have freed enough of the window for held partitions. */
    bool has_new_request = !fetch->has_made_pass || !list_empty(&fetch->set->unapplied);
    fetch->has_made_pass = true;
    fetch->pass.is_urgent |= has_too_many_waiting(fetch);
    if (!list_empty(&fetch->set->unapplied)) {
        apply_next_request(fetch);
    }
    fetch_pass_begin(&fetch->pass, has_new_request ? PASS_READ_ALL : choose_pass(fetch));
}

/* The state of a request is many times its size. Followers are exempt, because they cannot send
 * smaller requests. */
static bool exceeds_memory(const struct request *request)
{
    int64_t bytes = fetch_set_bytes_for(request->body, request->header.api_version >= 13);
    return bytes > memory_budget_usage(request->api->env, MEMORY_DELAYED_REQUESTS).limit_bytes &&
           !(fetch_replica_id(request) >= 0 &&
             api_is_allowed(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME));
}

/* Tells the replica manager that another broker can reach this one. Returns true if the request was
 * only a probe, and has been answered. */
static bool note_contact(struct request *request)
{
    const struct fetch_request *body = request->body;
    if (fetch_replica_id(request) < 0 ||
        !api_is_allowed(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        return false;
    }
    replicas_note_contact(request->api->replicas, fetch_replica_id(request),
                          body->replica_state.replica_epoch, body->contact_timeout_ms);
    if (body->contact_timeout_ms <= 0) {
        return false;
    }
    struct fetch_response *response = api_response(request);
    response->accepts_probes = true;
    request_respond(request, response);
    return true;
}

static void start(struct fetch *fetch)
{
    struct request *request = fetch->poll.request;
    struct fetch_set *set = fetch->set;
    set->abort = abort_requests;
    request->cancel = set->is_pipelined ? cancel_pipelined : on_cancel;
    if (set->is_pipelined && fetch->incremental) {
        request->end_wait = end_waits;
        fetch->sequence = ++set->last_sequence;
        list_push(&set->unapplied, &fetch->unapplied);
    }
    if (set->fetch == NULL) {
        attach(fetch);
        long_poll_run(&fetch->poll);
        return;
    }
    ASSERT(set->is_pipelined);
    list_push(&set->queued, &fetch->queued);
    if (set->fetch->incremental) {
        long_poll_wake(&set->fetch->poll);
    } else { /* The client cannot know the session's id before the first response. */
        fetch_session_end(request->api->fetch_sessions, set->session);
    }
}

void api_fetch(struct request *request)
{
    if (request->context.listener == API_CONTROLLER) {
        api_quorum_call(request); /* A controller listener serves only the metadata log. */
        return;
    }
    if (note_contact(request)) {
        return;
    }
    if (exceeds_memory(request)) {
        request_close_connection(request,
                                 "the Fetch request lists too many partitions for the memory of "
                                 "delayed requests; fetch fewer, or raise client.memory.max.bytes "
                                 "and queued.max.request.bytes");
        return;
    }
    const struct fetch_request *body = request->body;
    struct fetch_set *set = NULL;
    struct fetch_set *kept = fetch_sessionless_take(request); /* A session may need its memory. */
    enum kafka_error error = fetch_session_resolve(request, &set);
    if (error != KAFKA_NONE || set != NULL) {
        RELEASE_AND_NULL(fetch_sessionless_free, kept);
    }
    if (error != KAFKA_NONE) {
        respond_error(request, error);
        return;
    }
    struct fetch *fetch = arena_alloc(&request->arena, sizeof *fetch);
    fetch->poll.request = request;
    fetch->max_wait_ms = body->max_wait_ms;
    int32_t quota_bytes = throttling_fetch_allowance(request);
    fetch->incremental = set != NULL && body->session_epoch > 0;
    fetch->set =
        set != NULL ? set : fetch_sessionless_begin(request, kept, fetch_consumer_is_still_served);
    list_init(&fetch->queued);
    list_init(&fetch->unapplied);
    /* A follower applies a response in one turn. */
    int64_t max_entries = fetch->incremental && fetch->set->pulse != NULL
                              ? replicas_fetch_slice(request->api->replicas)
                              : INT64_MAX;
    fetch_pass_init(&fetch->pass, &fetch->poll, fetch->set, quota_bytes, max_entries);
    request->state = fetch;
    start(fetch);
}
