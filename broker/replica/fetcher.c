/* Replica fetchers. Each has its own connection and fetch session (KIP-227), and at most one Fetch
 * in flight. There are up to three per leader: for topics with flush.messages=1, for other topics,
 * and for partitions that are far behind. Thus fsyncs and bulk catch-up do not delay unrelated
 * producers.
 *
 * Happy path: once the previous response is written (and fsynced, if required), the fetcher sends
 * the partitions whose offsets changed. A fetch offset therefore covers only stored records, and
 * records produced during an fsync form the next round (group commit). Each request adds at most
 * replicas_fetch_slice() partitions to the session, and idle partitions cost nothing.
 *
 * If a partition becomes ready while the leader is delaying a fetch, the session's next request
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
 * - A failing partition leaves the session until its backoff ends.
 * - A partition whose write takes more than a second leaves the session until it has finished.
 * - Response data is ignored for partitions that left or rejoined after the request was sent. */
#include "broker/replica/fetcher.h"

#include "broker/metrics/counters.h"
#include "broker/replica/fetcher_internal.h"
#include "broker/replica/peer_contact.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"

/* Fetch v15 has topic IDs and the broker epoch (KIP-903). v18 adds the follower's high watermark
 * (KIP-1166). */
enum { FETCH_MIN_VERSION = 15, FETCH_MAX_VERSION = 18 };
enum { FIRST_BACKOFF_MS = 10, WRITE_WAIT_MS = 1000 };
/* For SHORT_WAIT_PERIOD_MS after a partition has arrived, fetches wait for SHORT_WAIT_MS. */
enum { SUPERSEDE_DELAY_MS = 10, SHORT_WAIT_MS = 25, SHORT_WAIT_PERIOD_MS = 100 };
/* A request must list all partitions that left. Beyond this many slices, a new session begins. */
enum { FORGOTTEN_SLICES_MAX = 8 };
/* A response is overdue this long after max_wait_ms, or after its latest bytes. Catch-up fetches
 * read from the leader's disk, so they start with a few doublings. */
enum { OVERDUE_MS = 750, CATCH_UP_DOUBLINGS = 2, OVERDUE_DOUBLINGS_MAX = 6, CHECKS_PER_MS = 50 };

int64_t fetcher_backoff_ms(const struct replica_manager *manager, int32_t failures)
{
    int64_t limit = manager->config.replication.fetch_backoff_ms;
    int64_t wait = FIRST_BACKOFF_MS;
    for (int32_t i = 1; i < failures && wait < limit; i++) {
        wait *= 2;
    }
    return wait < limit ? wait : limit;
}

int64_t replicas_fetch_slice(const struct replica_manager *manager)
{
    /* Fetching a partition costs less than changing its metadata. */
    return 4 * (int64_t)manager->config.replication.fetch_slice_items;
}

static void fetcher_wake(struct fetcher *fetcher)
{
    env_post(fetcher->manager->env, &fetcher->send_post);
}

static void back_off(struct fetcher *fetcher, const char *reason)
{
    fetcher->failures++;
    int64_t wait_ms = fetcher_backoff_ms(fetcher->manager, fetcher->failures);
    fetcher->retry_at_ms = env_now_ms(fetcher->manager->env) + wait_ms;
    /* Only the first of consecutive failures is a warning, to avoid flooding the log. */
    env_log(fetcher->manager->env, fetcher->failures == 1 ? LOGGER_WARN : LOGGER_DEBUG,
            "fetch from broker %d failed: %s; retrying in %lld ms", fetcher->source, reason,
            (long long)wait_ms);
}

/* Handles a top-level Fetch error (Kafka's FetchSessionHandler.handleResponse). */
static void handle_request_error(struct fetcher *fetcher, enum kafka_error error)
{
    bool full = fetcher->session_epoch == 0;
    bool unknown = error == KAFKA_FETCH_SESSION_ID_NOT_FOUND;
    fetcher->session_epoch = 0;
    if (unknown) {
        fetcher->session_id = 0;
        fetcher->lists_all = fetcher->has_grown;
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

/* Also ends the session, because the leader may or may not have seen the cancelled request. */
static void cancel_fetch(struct fetcher *fetcher)
{
    fetcher->sent = false;
    fetcher->session_epoch = 0;
    rpc_cancel(&fetcher->current->rpc);
    rpc_cancel(&fetcher->superseded->rpc);
    env_timer_cancel(fetcher->manager->env, &fetcher->supersede_timer);
}

static void handle_superseded(struct fetcher *fetcher, const struct client_result *result)
{
    const struct fetch_response *response = result->response;
    if (result->error != ERR_NONE) {
        cancel_fetch(fetcher); /* The lost response may have had offsets of any partition. */
    } else if (response->error_code != KAFKA_NONE) {
        /* Barnabas 0.9.0 forgets the changes that it had collected for the failed request. */
        fetcher_session_requeue(fetcher, true);
    } else {
        fetcher_session_apply(fetcher->superseded, result);
    }
}

static void on_response(struct rpc_call *call, const struct client_result *result)
{
    struct fetcher *fetcher = CONTAINER_OF(call, struct fetch_call, rpc)->fetcher;
    const struct fetch_response *response = result->response;
    fetcher_wake(fetcher);
    if (call->is_superseded) {
        handle_superseded(fetcher, result);
        return;
    }
    ASSERT(fetcher->sent);
    fetcher->sent = false;
    env_timer_cancel(fetcher->manager->env, &fetcher->supersede_timer);
    if (result->error != ERR_NONE) {
        fetcher->session_epoch = 0;
        back_off(fetcher, result->error_message);
        return;
    }
    fetcher->responded_ms = env_now_ms(fetcher->manager->env);
    if (fetcher->overdue_doublings > 0 && fetcher->responded_ms < fetcher->due_ms + OVERDUE_MS) {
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
    update_session(fetcher, response->session_id);
    fetcher_session_apply(fetcher->current, result);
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
    /* A fetch can be superseded only once the session's ID is known, and only one at a time. */
    bool is_short = (fetcher->session_epoch == 0 && !fetcher->lists_all) ||
                    rpc_is_pending(&fetcher->superseded->rpc) ||
                    env_now_ms(fetcher->manager->env) < fetcher->short_wait_until_ms;
    wait = is_short && wait > SHORT_WAIT_MS ? SHORT_WAIT_MS : wait;
    int64_t until = wake_ms == INT64_MAX ? wait : wake_ms - env_now_ms(fetcher->manager->env);
    return (int32_t)(until < wait ? until : wait);
}

static void send_fetch(struct fetcher *fetcher)
{
    struct replica_manager *manager = fetcher->manager;
    arena_free(&fetcher->current->arena);
    struct fetch_request *request = arena_alloc(&fetcher->current->arena, sizeof *request);
    wire_defaults(&wire_fetch_request, request);
    int64_t forgotten = (int64_t)(fetcher->forgotten.size / sizeof(struct replica_key));
    if (fetcher->session_epoch == 0 ||
        forgotten > FORGOTTEN_SLICES_MAX * replicas_fetch_slice(manager)) {
        begin_session(fetcher);
    }
    int64_t wake_ms = fetcher_session_review(fetcher);
    fetcher_session_fill(fetcher->current, request, &wake_ms);
    if (fetcher->session_count == 0) { /* No partition is ready, so abandon the session. */
        fetcher->session_epoch = 0;
        if (wake_ms != INT64_MAX) {
            env_timer_set(manager->env, &fetcher->timer, wake_ms);
        }
        return;
    }
    request->replica_state.replica_id = manager->config.broker_id;
    request->replica_state.replica_epoch = replicas_broker_epoch(manager);
    request->session_id = fetcher->session_id;
    request->session_epoch = fetcher->session_epoch;
    request->max_wait_ms = max_wait_ms(fetcher, wake_ms);
    request->min_bytes = manager->config.replication.fetch_min_bytes;
    request->max_bytes = manager->config.replication.fetch_response_max_bytes;
    fetcher->sent = true;
    fetcher->is_long_poll = request->max_wait_ms > SHORT_WAIT_MS;
    fetcher->due_ms = env_now_ms(manager->env) + request->max_wait_ms;
    fetcher->current->rpc = (struct rpc_call){.broker_id = fetcher->source,
                                              .channel = fetcher->channel,
                                              .api_key = WIRE_FETCH,
                                              .min_version = FETCH_MIN_VERSION,
                                              .max_version = FETCH_MAX_VERSION,
                                              .request = request,
                                              .done = on_response};
    replicas_send(manager, &fetcher->current->rpc);
}

static void on_supersede_timer(struct env_timer *timer)
{
    struct fetcher *fetcher = CONTAINER_OF(timer, struct fetcher, supersede_timer);
    struct fetch_call *call = fetcher->current;
    ASSERT(fetcher->sent && !rpc_is_pending(&fetcher->superseded->rpc));
    if (rpc_progress_ms(&call->rpc) != INT64_MIN) {
        return; /* The response is arriving. */
    }
    if (fetcher->session_epoch == 0) {
        cancel_fetch(fetcher);
    } else {
        call->rpc.is_superseded = true;
        fetcher->current = fetcher->superseded;
        fetcher->superseded = call;
        fetcher->sent = false;
        update_session(fetcher, fetcher->session_id);
    }
    fetcher_wake(fetcher);
}

static bool is_overdue(const struct fetcher *fetcher, int64_t at_ms)
{
    if (!fetcher->sent || fetcher->manager->config.replication.is_socket_timeout_fixed) {
        return false;
    }
    int32_t doublings = fetcher->overdue_doublings +
                        (fetcher->channel == RPC_CHANNEL_CATCH_UP ? CATCH_UP_DOUBLINGS : 0);
    /* After a failover, the leader may have to check every partition of the session. */
    int64_t since_ms =
        at_ms - ((int64_t)OVERDUE_MS << doublings) - fetcher->session_count / CHECKS_PER_MS;
    return fetcher->due_ms <= since_ms && rpc_progress_ms(&fetcher->current->rpc) <= since_ms;
}

struct fetch_activity fetchers_activity(const struct replica_manager *manager, int32_t source)
{
    struct fetch_activity activity = {.responded_ms = INT64_MIN, .progress_ms = INT64_MIN};
    LIST_FOREACH_ENTRY(fetcher, &manager->fetchers, const struct fetcher, node) {
        if (fetcher->source != source) {
            continue;
        }
        activity.responded_ms = MAX(activity.responded_ms, fetcher->responded_ms);
        if (rpc_progress_ms(&fetcher->current->rpc) > activity.progress_ms) {
            activity.progress_ms = rpc_progress_ms(&fetcher->current->rpc);
        }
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
                 source, (long long)(env_now_ms(manager->env) - fetcher->due_ms));
        counters_add(manager->env->counters, COUNTER_OVERDUE_FETCHES, 1);
        fetcher->overdue_doublings += fetcher->overdue_doublings < OVERDUE_DOUBLINGS_MAX;
        cancel_fetch(fetcher);
        fetcher_wake(fetcher);
    }
}

/* One partition's write can take long while the disk is healthy, for example if it has to wait for
 * a truncation that rebuilds producer state. */
static void await_writes(struct fetcher *fetcher)
{
    if (env_now_ms(fetcher->manager->env) < fetcher->writes_due_ms) {
        env_timer_set(fetcher->manager->env, &fetcher->timer, fetcher->writes_due_ms);
        return;
    }
    LIST_FOREACH(node, &fetcher->members) {
        follower_stop_awaiting_write(CONTAINER_OF(node, struct following, node)->replica);
    }
}

static void maybe_send_fetch(struct env_post *post)
{
    struct fetcher *fetcher = CONTAINER_OF(post, struct fetcher, send_post);
    struct env *env = fetcher->manager->env;
    if (fetcher->sent || fetcher->member_count == 0) {
        return;
    }
    if (fetcher->writing_count > 0) {
        await_writes(fetcher);
        return;
    }
    env_timer_cancel(env, &fetcher->timer);
    if (fetcher->retry_at_ms > env_now_ms(env)) {
        env_timer_set(env, &fetcher->timer, fetcher->retry_at_ms);
        return;
    }
    send_fetch(fetcher);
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
    if (fetcher_session_queue(following) && follower_move_rate(replica) == 0) {
        fetcher->short_wait_until_ms = env_now_ms(env) + SHORT_WAIT_PERIOD_MS;
        if (fetcher->sent && fetcher->is_long_poll && !env_timer_armed(&fetcher->supersede_timer)) {
            env_timer_after(env, &fetcher->supersede_timer, SUPERSEDE_DELAY_MS);
        }
    }
    fetcher_wake(fetcher);
}

void fetcher_count_writing(struct fetcher *fetcher, bool increment)
{
    if (increment && fetcher->writing_count == 0) {
        fetcher->writes_due_ms = env_now_ms(fetcher->manager->env) + WRITE_WAIT_MS;
    }
    fetcher->writing_count += increment ? 1 : -1;
    ASSERT(fetcher->writing_count >= 0 && fetcher->writing_count <= fetcher->member_count);
    if (fetcher->writing_count == 0) {
        fetcher_wake(fetcher);
    }
}

static enum rpc_channel channel_of(const struct replica *replica)
{
    return replica->following->behind ? RPC_CHANNEL_CATCH_UP
           : replica_durable(replica) ? RPC_CHANNEL_DURABLE
                                      : RPC_CHANNEL_OTHERS;
}

static struct fetcher *find_or_create_fetcher(struct replica_manager *manager, int32_t source,
                                              enum rpc_channel channel)
{
    LIST_FOREACH_ENTRY(fetcher, &manager->fetchers, struct fetcher, node) {
        if (fetcher->source == source && fetcher->channel == channel) {
            return fetcher;
        }
    }
    struct fetcher *fetcher =
        MEM_NEW(struct fetcher, .manager = manager, .source = source, .channel = channel,
                .retry_at_ms = INT64_MIN, .responded_ms = INT64_MIN);
    fetcher->timer.fire = on_timer;
    fetcher->supersede_timer.fire = on_supersede_timer;
    fetcher->current = &fetcher->calls[0];
    fetcher->superseded = &fetcher->calls[1];
    fetcher->current->fetcher = fetcher->superseded->fetcher = fetcher;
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
    arena_free(&fetcher->current->arena);
    arena_free(&fetcher->superseded->arena);
    mem_free(fetcher);
}

void fetcher_join(struct replica *replica)
{
    ASSERT(replica->following->fetcher == NULL);
    struct fetcher *fetcher =
        find_or_create_fetcher(replica->manager, replica->following->source, channel_of(replica));
    replica->following->fetcher = fetcher;
    peer_contact_keep(replica->manager, fetcher->source);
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
    replica->following->fetcher = NULL;
    fetcher->member_count--;
    if (fetcher->member_count == 0) { /* An empty fetcher has nothing to send. */
        env_post_cancel(fetcher->manager->env, &fetcher->send_post);
        env_timer_cancel(fetcher->manager->env, &fetcher->timer);
    }
}

void fetcher_move(struct replica *replica)
{
    bool writing = replica->following->writing;
    if (writing) {
        fetcher_count_writing(replica->following->fetcher, false);
    }
    fetcher_leave(replica);
    fetcher_join(replica);
    if (writing) {
        fetcher_count_writing(replica->following->fetcher, true);
    }
}

void fetchers_stop(struct replica_manager *manager)
{
    LIST_DRAIN(fetcher, &manager->fetchers, struct fetcher, node) {
        fetcher_free(fetcher);
    }
}
