/* Replica fetchers. Each has its own connection and fetch session (KIP-227). There are three kinds:
 * for topics with flush.messages=1, for other topics, and for partitions that are far behind. Thus
 * fsyncs and bulk catch-up do not delay unrelated producers. Each leader gets up to
 * num.replica.fetchers of each kind. A fetch offset always covers only stored records.
 *
 * Happy path: the first request asks for a pipelined session, and a Barnabas leader agrees. The
 * fetcher then sends a request whenever it has stored more records, and keeps others waiting at the
 * leader, which answers one whenever it has new records. fetch_pacing.h decides how many. The
 * leader sends at most a request's max_bytes beyond what is stored
 * (broker/api/fetch/fetch_progress.h).
 *
 * Any other leader gets one request at a time, after the previous response is stored. If a
 * partition becomes ready while that leader is delaying a fetch, the session's next request
 * supersedes that fetch on a new connection. Every leader, including Apache Kafka, advances the
 * session epoch when a request arrives, so the session continues. Fetches then wait only briefly
 * for as long as more partitions arrive.
 *
 * Failure modes:
 * - A failed request ends the session, and a full fetch follows after exponential backoff. An
 *   unknown session ID or invalid session epoch is retried at once.
 * - A request that is overdue while the leader answers probes (peer_contact.c) is resent on a new
 *   connection. Its replacement gets twice as long, in case the leader's disk is slow.
 * - If the leader creates no session, or has no room to extend it, a full fetch lists all
 *   partitions. A new partition cancels such a fetch.
 * - A partition whose writes stall for a second leaves the session until they have finished. */
#include "broker/replica/follower/fetcher.h"

#include "broker/metrics/counters.h"
#include "broker/replica/follower/fetcher_internal.h"
#include "broker/replica/replica_internal.h"
#include "broker/rpc/node_client.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"

/* Fetch v15 has topic IDs and the broker epoch (KIP-903). v18 adds the follower's high watermark
 * (KIP-1166). */
enum { FETCH_MIN_VERSION = 15, FETCH_MAX_VERSION = 18 };
enum { WRITE_WAIT_MS = 1000 };
/* For SHORT_WAIT_PERIOD_MS after a partition has arrived, fetches wait for SHORT_WAIT_MS. */
enum { SUPERSEDE_DELAY_MS = 10, SHORT_WAIT_MS = 25, SHORT_WAIT_PERIOD_MS = 100 };
/* A request must list all partitions that left. Beyond this many slices, a new session begins. */
enum { FORGOTTEN_SLICES_MAX = 8 };
/* A response is overdue this long after max_wait_ms, or after its latest bytes. Catch-up fetches
 * read from the leader's disk, so they start with a few doublings. */
enum { OVERDUE_MS = 750, CATCH_UP_DOUBLINGS = 2, OVERDUE_DOUBLINGS_MAX = 6, CHECKS_PER_MS = 50 };
/* A fetcher with this many requests in flight is sure to get a response without a long wait. */
enum { CALLS_MAX = REPLICA_FETCHES_WAITING_MAX + 8 };

static void fetcher_wake(struct fetcher *fetcher)
{
    env_post(fetcher->manager->env, &fetcher->send_post);
}

/* Only the first of consecutive failures is a warning, to avoid flooding the log. If the first
 * `is_routine`, the second is the warning instead. */
static void back_off_after(struct fetcher *fetcher, const char *reason, bool is_routine)
{
    if (fetcher->failures++ == 0) {
        fetcher->warned_failure = is_routine ? 2 : 1;
    }
    enum logger_level level = fetcher->failures < fetcher->warned_failure    ? LOGGER_INFO
                              : fetcher->failures == fetcher->warned_failure ? LOGGER_WARN
                                                                             : LOGGER_DEBUG;
    int64_t wait_ms = replicas_backoff_ms(fetcher->manager, fetcher->failures);
    fetcher->retry_at_ms = env_now_ms(fetcher->manager->env) + wait_ms;
    env_log(fetcher->manager->env, level, "fetch from broker %d failed: %s; retrying in %lld ms",
            fetcher->source, reason, (long long)wait_ms);
}

static void back_off(struct fetcher *fetcher, const char *reason)
{
    back_off_after(fetcher, reason, false);
}

static struct fetch_call *oldest_call(const struct fetcher *fetcher)
{
    return LIST_ENTRY_OR_NULL(fetcher->calls.next, &fetcher->calls, struct fetch_call, node);
}

static void call_free(struct fetch_call *call)
{
    if (call != NULL) {
        rpc_cancel(&call->rpc);
        arena_free(&call->arena);
        mem_free(call);
    }
}

/* Also ends the session, because the leader may or may not have seen the cancelled requests. */
static void cancel_fetch(struct fetcher *fetcher)
{
    LIST_DRAIN(call, &fetcher->calls, struct fetch_call, node) {
        call_free(call);
    }
    RELEASE_AND_NULL(call_free, fetcher->superseded);
    fetcher->call_count = 0;
    fetcher->pacing = fetch_pacing_initial();
    fetcher->session_epoch = 0;
    fetcher->is_pipelined = false;
    env_timer_cancel(fetcher->manager->env, &fetcher->supersede_timer);
}

/* Handles a top-level Fetch error (Kafka's FetchSessionHandler.handleResponse). */
static void handle_request_error(struct fetcher *fetcher, enum kafka_error error)
{
    bool full = fetcher->session_epoch == 0;
    bool unknown = error == KAFKA_FETCH_SESSION_ID_NOT_FOUND;
    cancel_fetch(fetcher);
    if (unknown) {
        fetcher->session_id = 0;
        fetcher->lists_all = fetcher->growth_sequence > fetcher->applied_sequence;
    }
    if (full || (!unknown && error != KAFKA_INVALID_FETCH_SESSION_EPOCH)) {
        back_off(fetcher, kafka_error_name(error));
    }
}

/* Advances the session epoch. Session ID 0 means that the leader keeps no session. */
static void update_session(struct fetcher *fetcher, int32_t session_id)
{
    fetcher->lists_all = session_id == 0;
    if (session_id == 0) {
        fetcher->session_epoch = 0;
    } else {
        fetcher->session_epoch =
            fetcher->session_epoch == INT32_MAX ? 1 : fetcher->session_epoch + 1;
    }
    fetcher->session_id = session_id;
}

static void handle_superseded(const struct fetch_call *call, const struct client_result *result)
{
    struct fetcher *fetcher = call->fetcher;
    const struct fetch_response *response = result->response;
    if (result->error != ERR_NONE) {
        cancel_fetch(fetcher); /* The lost response may have had offsets of any partition. */
    } else if (response->error_code != KAFKA_NONE) {
        /* The leader may have forgotten the changes that it had collected for the failed request.
         */
        fetcher_session_requeue(fetcher, true);
    } else {
        (void)fetcher_session_apply(call, result);
    }
}

static void handle_success(const struct fetch_call *call, const struct client_result *result)
{
    struct fetcher *fetcher = call->fetcher;
    const struct fetch_response *response = result->response;
    int32_t calls_max = fetcher->manager->config.replication.fetches_in_flight_max;
    if (!fetcher->is_pipelined) {
        fetcher->is_pipelined = fetcher->session_epoch == 0 && response->session_id != 0 &&
                                response->later_requests == 0 && calls_max > 1;
        update_session(fetcher, response->session_id);
    } else if (response->later_requests < 0 || response->later_requests > fetcher->call_count) {
        cancel_fetch(fetcher);
        back_off(fetcher, "the response does not belong to the pipelined session");
        return;
    }
    fetcher->applied_sequence =
        call->sequence + (fetcher->is_pipelined ? response->later_requests : 0);
    struct paced_response paced = {.round_trip_ms =
                                       fetcher->responded_ms - call->sent_ms - response->waited_ms,
                                   .is_empty = response->responses.count == 0,
                                   .written_count = fetcher_session_apply(call, result)};
    fetch_pacing_on_response(&fetcher->pacing, paced, calls_max, fetcher->responded_ms);
}

static void handle_response(const struct fetch_call *call, const struct client_result *result)
{
    struct fetcher *fetcher = call->fetcher;
    const struct fetch_response *response = result->response;
    env_timer_cancel(fetcher->manager->env, &fetcher->supersede_timer);
    if (result->error != ERR_NONE) {
        cancel_fetch(fetcher);
        back_off_after(fetcher, result->error_message, node_client_was_disconnected(result));
        return;
    }
    if (fetcher->call_count != fetcher->sent_sequence - call->sequence) {
        cancel_fetch(fetcher);
        back_off(fetcher, "the responses have arrived out of order");
        return;
    }
    fetcher->responded_ms = env_now_ms(fetcher->manager->env);
    if (fetcher->overdue_doublings > 0 && fetcher->responded_ms < call->due_ms + OVERDUE_MS) {
        fetcher->overdue_doublings--;
    }
    if (response->error_code != KAFKA_NONE) {
        handle_request_error(fetcher, response->error_code);
        return;
    }
    if (fetcher->failures > 0) {
        env_info(fetcher->manager->env,
                 "fetch from broker %d succeeded again (failed attempts: %d)", fetcher->source,
                 fetcher->failures);
    }
    fetcher->failures = 0;
    handle_success(call, result);
}

static void on_response(struct rpc_call *rpc, const struct client_result *result)
{
    struct fetch_call *call = CONTAINER_OF(rpc, struct fetch_call, rpc);
    struct fetcher *fetcher = call->fetcher;
    fetcher_wake(fetcher);
    if (call == fetcher->superseded) {
        fetcher->superseded = NULL;
        handle_superseded(call, result);
    } else {
        list_remove(&call->node);
        fetcher->call_count--;
        handle_response(call, result);
    }
    call_free(call);
}

/* Prepares a full fetch, which also closes the leader's previous session. */
static void begin_session(struct fetcher *fetcher)
{
    cancel_fetch(fetcher);
    fetcher_session_requeue(fetcher, false);
    ASSERT(fetcher->session_count == 0);
    bytes_free(&fetcher->forgotten);
}

static int32_t max_wait_ms(const struct fetcher *fetcher, int64_t wake_ms)
{
    int64_t wait = fetcher->manager->config.replication.fetch_wait_max_ms;
    if (fetcher->is_pipelined) { /* Only the next slice of partitions needs a response first. */
        return fetcher->slice_sequence == fetcher->sent_sequence ? 0 : (int32_t)wait;
    }
    /* A fetch can be superseded only once the session's ID is known, and only one at a time. */
    bool is_short = (fetcher->session_epoch == 0 && !fetcher->lists_all) ||
                    fetcher->superseded != NULL ||
                    env_now_ms(fetcher->manager->env) < fetcher->short_wait_until_ms;
    wait = is_short && wait > SHORT_WAIT_MS ? SHORT_WAIT_MS : wait;
    int64_t until = wake_ms == INT64_MAX ? wait : wake_ms - env_now_ms(fetcher->manager->env);
    return (int32_t)(until < wait ? until : wait);
}

/* Sends the partitions that fetcher_session_review() has selected. */
static void send_fetch(struct fetcher *fetcher, int64_t wake_ms)
{
    struct replica_manager *manager = fetcher->manager;
    ASSERT(fetcher->call_count < (fetcher->is_pipelined ? CALLS_MAX : 1));
    struct fetch_call *call =
        MEM_NEW(struct fetch_call, .fetcher = fetcher, .sequence = ++fetcher->sent_sequence);
    struct fetch_request *request = arena_alloc(&call->arena, sizeof *request);
    wire_defaults(&wire_fetch_request, request);
    fetcher_session_fill(call, request, &wake_ms);
    request->replica_state.replica_id = manager->config.broker_id;
    request->replica_state.replica_epoch = replicas_broker_epoch(manager);
    request->session_id = fetcher->session_id;
    request->session_epoch = fetcher->session_epoch;
    request->max_wait_ms = max_wait_ms(fetcher, wake_ms);
    request->min_bytes = manager->config.replication.fetch_min_bytes;
    request->max_bytes = manager->config.replication.fetch_response_max_bytes;
    request->is_pipelined =
        fetcher->is_pipelined ||
        (fetcher->session_epoch == 0 && manager->config.replication.fetches_in_flight_max > 1);
    if (fetcher->is_pipelined) {
        request->partition_max_responses = fetch_pacing_partition_responses(&fetcher->pacing);
        update_session(fetcher, fetcher->session_id);
    }
    list_push(&fetcher->calls, &call->node);
    fetcher->call_count++;
    fetcher->sent_ms = call->sent_ms = env_now_ms(manager->env);
    fetcher->is_long_poll = request->max_wait_ms > SHORT_WAIT_MS;
    call->due_ms = fetcher->sent_ms + request->max_wait_ms;
    call->rpc = (struct rpc_call){.broker_id = fetcher->source,
                                  .channel = fetcher->channel,
                                  .connection_index = fetcher->index,
                                  .api_key = WIRE_FETCH,
                                  .min_version = FETCH_MIN_VERSION,
                                  .max_version = FETCH_MAX_VERSION,
                                  .request = request,
                                  .done = on_response};
    replicas_send(manager, &call->rpc);
}

static void on_supersede_timer(struct env_timer *timer)
{
    struct fetcher *fetcher = CONTAINER_OF(timer, struct fetcher, supersede_timer);
    struct fetch_call *call = oldest_call(fetcher);
    ASSERT(call != NULL && !fetcher->is_pipelined && fetcher->superseded == NULL);
    if (rpc_progress_ms(&call->rpc) != INT64_MIN) {
        return; /* The response is arriving. */
    }
    if (fetcher->session_epoch == 0) {
        cancel_fetch(fetcher);
    } else {
        call->rpc.is_superseded = true;
        fetcher->superseded = call;
        list_remove(&call->node);
        fetcher->call_count--;
        update_session(fetcher, fetcher->session_id);
    }
    fetcher_wake(fetcher);
}

static int64_t progress_ms(const struct fetcher *fetcher)
{
    const struct fetch_call *call = oldest_call(fetcher);
    return call != NULL ? rpc_progress_ms(&call->rpc) : INT64_MIN;
}

/* Returns when the next response should begin, or INT64_MAX if none is expected. */
static int64_t response_due_ms(const struct fetcher *fetcher)
{
    const struct fetch_call *call = oldest_call(fetcher);
    return call != NULL ? MAX(call->due_ms, fetcher->responded_ms) : INT64_MAX;
}

static bool is_silent(const struct fetcher *fetcher, int64_t at_ms, int32_t doublings)
{
    /* After a failover, the leader may have to check every partition of the session. */
    int64_t since_ms =
        at_ms - ((int64_t)OVERDUE_MS << doublings) - fetcher->session_count / CHECKS_PER_MS;
    return response_due_ms(fetcher) <= since_ms && progress_ms(fetcher) <= since_ms;
}

/* A partition with large batches uses the catch-up fetcher although it has caught up. */
static bool delays_producers(const struct fetcher *fetcher)
{
    if (fetcher->channel != RPC_CHANNEL_CATCH_UP) {
        return true;
    }
    LIST_FOREACH_ENTRY(following, &fetcher->members, const struct following, node) {
        if (following->isolated_until_ms != INT64_MIN &&
            log_assigned_end(following->replica->log) >= following->leader_high_watermark) {
            return true;
        }
    }
    return false;
}

static bool is_overdue(const struct fetcher *fetcher, int64_t at_ms)
{
    return !fetcher->manager->config.replication.is_socket_timeout_fixed &&
           is_silent(fetcher, at_ms, fetcher->overdue_doublings) &&
           (is_silent(fetcher, at_ms, fetcher->overdue_doublings + CATCH_UP_DOUBLINGS) ||
            delays_producers(fetcher));
}

struct fetch_activity fetchers_activity(const struct replica_manager *manager, int32_t source)
{
    struct fetch_activity activity = {.responded_ms = INT64_MIN, .progress_ms = INT64_MIN};
    LIST_FOREACH_ENTRY(fetcher, &manager->fetchers, const struct fetcher, node) {
        if (fetcher->source != source) {
            continue;
        }
        activity.responded_ms = MAX(activity.responded_ms, fetcher->responded_ms);
        activity.progress_ms = MAX(activity.progress_ms, progress_ms(fetcher));
        activity.is_overdue = activity.is_overdue || is_overdue(fetcher, env_now_ms(manager->env));
    }
    return activity;
}

void fetchers_restart_overdue(struct replica_manager *manager, int32_t source, int64_t at_ms)
{
    LIST_FOREACH_ENTRY(fetcher, &manager->fetchers, struct fetcher, node) {
        if (fetcher->source != source || !is_overdue(fetcher, at_ms)) {
            continue;
        }
        env_warn(manager->env,
                 "fetch from broker %d is %lld ms overdue, although that broker responds on "
                 "another connection; reconnecting. If this recurs, check its disks and any "
                 "firewall or NAT between the brokers",
                 source, (long long)(env_now_ms(manager->env) - response_due_ms(fetcher)));
        counters_add(manager->env->counters, METRIC_OVERDUE_FETCHES, 1);
        fetcher->overdue_doublings += fetcher->overdue_doublings < OVERDUE_DOUBLINGS_MAX;
        cancel_fetch(fetcher);
        fetcher_wake(fetcher);
    }
}

/* One partition's write can take long while the disk is healthy, for example if it has to wait for
 * a truncation that rebuilds producer state. Returns when the next write is overdue. */
static int64_t expire_writes(struct fetcher *fetcher, int64_t now_ms)
{
    LIST_FOREACH_ENTRY(following, &fetcher->writing, struct following, writing) {
        if (now_ms < following->stored_ms + WRITE_WAIT_MS) {
            return following->stored_ms + WRITE_WAIT_MS;
        }
        follower_stop_awaiting_write(following->replica);
    }
    return INT64_MAX;
}

static bool has_too_many_forgotten(const struct fetcher *fetcher)
{
    int64_t count = (int64_t)(fetcher->forgotten.size / sizeof(struct replica_key));
    return count > FORGOTTEN_SLICES_MAX * replicas_fetch_slice(fetcher->manager);
}

/* Returns when a pipelined session needs another request, even if it has nothing to report. */
static int64_t next_request_ms(const struct fetcher *fetcher)
{
    if (fetcher->session_count == 0 || fetcher->call_count > fetcher->pacing.wanted_requests) {
        return INT64_MAX;
    }
    if (fetcher->call_count == fetcher->pacing.wanted_requests) {
        /* This request reaches the leader just as the last one expires. */
        return fetcher->sent_ms + fetcher->manager->config.replication.fetch_wait_max_ms;
    }
    return fetcher->sent_ms + fetch_pacing_interval_ms(&fetcher->pacing, fetcher->call_count,
                                                       !list_empty(&fetcher->writing));
}

/* These two functions send a request if one is due. They return when to call them again, or
 * INT64_MAX if only an event can change anything. */
static int64_t advance_pipelined(struct fetcher *fetcher, int64_t now_ms)
{
    if (fetcher->call_count == CALLS_MAX) {
        return INT64_MAX;
    }
    int64_t wake_ms = fetcher_session_review(fetcher);
    if (!list_empty(&fetcher->pending) || fetcher->forgotten.size > 0 ||
        next_request_ms(fetcher) <= now_ms) {
        send_fetch(fetcher, wake_ms);
    } else if (fetcher->call_count == 0 && fetcher->session_count == 0) {
        cancel_fetch(fetcher); /* The leader will expire the unused session. */
    }
    return MIN(wake_ms, next_request_ms(fetcher));
}

static int64_t advance_ordinary(struct fetcher *fetcher, int64_t now_ms)
{
    if (fetcher->call_count > 0 || fetcher->member_count == 0 || !list_empty(&fetcher->writing)) {
        return INT64_MAX;
    }
    if (fetcher->retry_at_ms > now_ms) {
        return fetcher->retry_at_ms;
    }
    if (fetcher->session_epoch == 0 || has_too_many_forgotten(fetcher)) {
        begin_session(fetcher);
    }
    int64_t wake_ms = fetcher_session_review(fetcher);
    if (fetcher->session_count == 0 && list_empty(&fetcher->pending)) {
        fetcher->session_epoch = 0; /* No partition is ready, so abandon the session. */
        return wake_ms;
    }
    send_fetch(fetcher, wake_ms);
    return INT64_MAX;
}

static void maybe_send_fetch(struct env_post *post)
{
    struct fetcher *fetcher = CONTAINER_OF(post, struct fetcher, send_post);
    struct env *env = fetcher->manager->env;
    int64_t now_ms = env_now_ms(env);
    int64_t writes_due_ms = expire_writes(fetcher, now_ms);
    if (fetcher->is_pipelined && has_too_many_forgotten(fetcher)) {
        cancel_fetch(fetcher);
    }
    int64_t wake_ms = fetcher->is_pipelined ? advance_pipelined(fetcher, now_ms)
                                            : advance_ordinary(fetcher, now_ms);
    wake_ms = MIN(wake_ms, writes_due_ms);
    if (wake_ms == INT64_MAX) {
        env_timer_cancel(env, &fetcher->timer);
    } else {
        env_timer_set(env, &fetcher->timer, wake_ms);
    }
}

static void on_timer(struct env_timer *timer)
{
    fetcher_wake(CONTAINER_OF(timer, struct fetcher, timer));
}

void fetcher_mark_changed(struct replica *replica)
{
    struct following *following = replica->following;
    struct fetcher *fetcher = following->fetcher;
    struct env *env = replica->manager->env;
    ASSERT(fetcher != NULL);
    if (fetcher_session_queue(following) && !fetcher->is_pipelined &&
        follower_move_rate(replica) == 0) {
        fetcher->short_wait_until_ms = env_now_ms(env) + SHORT_WAIT_PERIOD_MS;
        if (fetcher->call_count > 0 && fetcher->is_long_poll &&
            !env_timer_armed(&fetcher->supersede_timer)) {
            env_timer_after(env, &fetcher->supersede_timer, SUPERSEDE_DELAY_MS);
        }
    }
    fetcher_wake(fetcher);
}

void fetcher_set_writing(struct following *following, bool is_writing)
{
    list_remove(&following->writing);
    if (is_writing) {
        following->stored_ms = env_now_ms(following->fetcher->manager->env);
        list_push(&following->fetcher->writing, &following->writing);
    }
}

static enum rpc_channel channel_of(const struct replica *replica)
{
    return replica->following->behind ? RPC_CHANNEL_CATCH_UP
           : replica_durable(replica) ? RPC_CHANNEL_DURABLE
                                      : RPC_CHANNEL_OTHERS;
}

static struct fetcher *fetcher_new(struct replica_manager *manager, int32_t source,
                                   enum rpc_channel channel, int32_t index)
{
    struct fetcher *fetcher =
        MEM_NEW(struct fetcher, .manager = manager, .source = source, .channel = channel,
                .index = index, .retry_at_ms = INT64_MIN, .responded_ms = INT64_MIN);
    fetcher->timer.fire = on_timer;
    fetcher->supersede_timer.fire = on_supersede_timer;
    list_init(&fetcher->calls);
    list_init(&fetcher->writing);
    list_init(&fetcher->joining);
    list_init(&fetcher->members);
    list_init(&fetcher->pending);
    env_post_init(&fetcher->send_post, maybe_send_fetch);
    list_push(&manager->fetchers, &fetcher->node);
    return fetcher;
}

static void fetcher_free(struct fetcher *fetcher)
{
    struct replica_manager *manager = fetcher->manager;
    ASSERT(list_empty(&fetcher->members));
    cancel_fetch(fetcher);
    env_timer_cancel(manager->env, &fetcher->timer);
    env_post_cancel(manager->env, &fetcher->send_post);
    list_remove(&fetcher->node);
    bytes_free(&fetcher->forgotten);
    heap_free(&fetcher->delayed);
    mem_free(fetcher);
}

/* Returns the fetcher with the fewest partitions. Kafka hashes the partition instead, which can put
 * all partitions of a leader on one fetcher. */
static struct fetcher *choose_fetcher(struct replica_manager *manager, int32_t source,
                                      enum rpc_channel channel)
{
    int32_t limit = manager->config.replication.fetcher_count;
    int32_t count = 0;
    struct fetcher *best = NULL;
    LIST_FOREACH_ENTRY(fetcher, &manager->fetchers, struct fetcher, node) {
        if (fetcher->source == source && fetcher->channel == channel && fetcher->index < limit) {
            best = best == NULL || fetcher->member_count < best->member_count ? fetcher : best;
            count++;
        }
    }
    bool needs_another = best == NULL || (best->member_count > 0 && count < limit);
    return needs_another ? fetcher_new(manager, source, channel, count) : best;
}

void fetcher_join(struct replica *replica)
{
    ASSERT(replica->following->fetcher == NULL);
    struct fetcher *fetcher =
        choose_fetcher(replica->manager, replica->following->source, channel_of(replica));
    replica->following->fetcher = fetcher;
    replica->manager->callbacks->keep_contact(replica->manager, fetcher->source);
    list_push(fetcher->members.next, &replica->following->node);
    fetcher->member_count++;
    fetcher_mark_changed(replica);
}

void fetcher_leave(struct replica *replica)
{
    struct fetcher *fetcher = replica->following->fetcher;
    ASSERT(fetcher != NULL && fetcher->member_count > 0);
    fetcher_session_remove(replica->following);
    list_remove(&replica->following->node);
    list_remove(&replica->following->writing);
    replica->following->fetcher = NULL;
    fetcher->member_count--;
    fetcher_wake(fetcher);
}

void fetchers_stop(struct replica_manager *manager)
{
    LIST_DRAIN(fetcher, &manager->fetchers, struct fetcher, node) {
        fetcher_free(fetcher);
    }
}
