#include "console/client/admin_client.h"

#include <uv.h>

#include "common/base/list.h"
#include "common/net/net.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/relay.h"
#include "common/wire/reflection.h"
#include "console/client/config/connection_options.h"
#include "console/client/relayed_request.h"
#include "console/client/response_limits.h"

#define CLIENT_ID "barnabas"

/* The default limit on the size of a response. It leaves ample headroom: a Metadata response for
 * 100,000 partitions is smaller than 20 MB. */
enum { MAX_FRAME_BYTES = 64 << 20 };

/* A broker forwards some requests, and holds them while their destination is down. That blocks all
 * later responses on the connection, so each destination has its own connections. */
enum { MAX_ROUTES = 16 };
enum destination {
    TO_CONTROLLER,
    TO_SHARE_COORDINATOR,
    TO_SHARED_ENTRIES, /* A renewal and the change that it concerns must not delay each other. */
    TO_FIRST_VOTER,
    DESTINATIONS = TO_FIRST_VOTER + MAX_ROUTES
};

/* How the requests for one voter are relayed. */
struct relay_route {
    int32_t voter_id;
    size_t first_broker; /* An index into cluster_brokers(). A failure advances it. */
};

struct admin_client {
    uv_loop_t *loop;
    uv_timer_t timer;
    struct net *net;
    struct cluster *cluster;
    struct cluster *forwarded[DESTINATIONS]; /* NULL until the first such request. */
    struct relay_route routes[MAX_ROUTES];
    int route_count;
    struct list relayed; /* Of struct relayed_request. */
    char *bootstrap;
    struct connection_options *connection;
    uint32_t max_response_bytes;
    const char *client_id;
    bool read_only;
    bool is_for_one_node;
    bool has_lost_connection;
    bool has_received_frame;
    struct list probes;
    uv_timer_t defer_timer;
    struct list deferred; /* Of struct deferred_call. */
    int open_handles;
};

/* A callback of admin_client_defer(), or else a request that read-only mode forbids. */
struct deferred_call {
    struct list link;
    int64_t due_ms;
    void (*callback)(void *ctx);
    void *ctx;
    struct client_request forbidden;
};

struct relayed_request {
    struct list link;
    struct arena arena;
    struct admin_client *client;
    struct client_request request; /* Its timeout is that of one attempt. */
    struct relay_request body;
    int route;
    size_t broker_index;
    int attempts_left;
};

static void free_relayed(struct relayed_request *relayed)
{
    list_remove(&relayed->link);
    arena_free(&relayed->arena);
    mem_free(relayed);
}

static int64_t now_ms(const struct admin_client *a)
{
    return (int64_t)uv_now(a->loop);
}

static void on_timer(uv_timer_t *timer);

static void arm_timer(struct admin_client *a)
{
    int64_t due = cluster_next_deadline(a->cluster);
    int64_t now = now_ms(a);
    for (int i = 0; i < DESTINATIONS; i++) {
        int64_t next = a->forwarded[i] == NULL ? INT64_MAX : cluster_next_deadline(a->forwarded[i]);
        due = MIN(next, due);
    }
    if (due == INT64_MAX) {
        uv_timer_stop(&a->timer);
    } else {
        uv_timer_start(&a->timer, on_timer, due > now ? (uint64_t)(due - now) : 0, 0);
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct admin_client *a = timer->data;
    cluster_tick(a->cluster, now_ms(a));
    for (int i = 0; i < DESTINATIONS; i++) {
        if (a->forwarded[i] != NULL) {
            cluster_tick(a->forwarded[i], now_ms(a));
        }
    }
    arm_timer(a);
}

static void on_connected(void *ctx, UNUSED struct net_conn *conn)
{
    struct cluster_link *link = ctx;
    struct admin_client *a = cluster_link_ctx(link);
    cluster_link_connected(link, now_ms(a));
    arm_timer(a);
}

static void on_frame(void *ctx, UNUSED struct net_conn *conn, struct buf *frame)
{
    struct cluster_link *link = ctx;
    struct admin_client *a = cluster_link_ctx(link);
    a->has_received_frame = true;
    cluster_link_frame(link, frame, now_ms(a));
    arm_timer(a);
}

/* One command uses several clients, and its deadline does not know them. */
static uint64_t transfer_count;
static uint64_t records_throttled_until_ns;

bool admin_client_has_transferred_since(uint64_t *mark)
{
    transfer_count += uv_hrtime() < records_throttled_until_ns;
    bool has_transferred = transfer_count != *mark;
    *mark = transfer_count;
    return has_transferred;
}

/* The timer may now fire early, which only arms it again. */
static bool on_partial_frame(void *ctx, UNUSED struct net_conn *conn, const struct buf *received,
                             UNUSED uint32_t size)
{
    struct cluster_link *link = ctx;
    transfer_count +=
        cluster_link_partial_frame(link, received->size, now_ms(cluster_link_ctx(link)));
    return false;
}

static void on_closed(void *ctx, UNUSED struct net_conn *conn, enum err reason, const char *why)
{
    struct cluster_link *link = ctx;
    struct admin_client *a = cluster_link_ctx(link);
    a->has_lost_connection = true;
    /* A TLS listener of Barnabas closes a plaintext connection without sending an alert. */
    struct err_text hint;
    if (reason == ERR_CLOSED && !a->has_received_frame &&
        !connection_options_use_tls(a->connection)) {
        err_set(&hint,
                "%s without a response: the listener may require TLS (set security.protocol to SSL "
                "or SASL_SSL; after `cluster init`, use --command-config DIR/admin.properties on "
                "the machine where that ran)",
                why);
        why = hint.text;
    }
    cluster_link_closed(link, reason, why, now_ms(a));
    arm_timer(a);
}

static const struct net_conn_events net_events = {
    .connected = on_connected,
    .frame = on_frame,
    .partial_frame = on_partial_frame,
    .closed = on_closed,
};

static void *open_link(void *ctx, const char *host, uint16_t port, struct cluster_link *link)
{
    struct admin_client *a = ctx;
    return connection_options_connect(a->connection, a->net, host, port, a->max_response_bytes,
                                      &net_events, link);
}

static void send_frame(UNUSED void *ctx, void *handle, struct buf *frame)
{
    struct net_piece piece = {.bytes = {frame, frame->data, frame->size}};
    net_send(handle, &piece, 1);
}

/* Closes a connection from the client side, usually because a request timed out. */
static void close_link(UNUSED void *ctx, void *handle)
{
    net_close(handle, false);
}

static const struct cluster_transport transport = {open_link, send_frame, close_link};

static void note_records_throttle(int16_t api_key, const void *response)
{
    int32_t throttle_ms =
        api_key == WIRE_FETCH     ? ((const struct fetch_response *)response)->throttle_time_ms
        : api_key == WIRE_PRODUCE ? ((const struct produce_response *)response)->throttle_time_ms
                                  : 0;
    if (throttle_ms > 0) {
        transfer_count++;
        records_throttled_until_ns =
            uv_hrtime() + (uint64_t)MIN(throttle_ms, CLIENT_MAX_THROTTLE_MS) * 1000000;
    }
}

static const char *check_response(int16_t api_key, int16_t version, const void *response)
{
    note_records_throttle(api_key, response);
    return response_limits_check(&response_limits_default, api_key, version, response);
}

static enum err new_cluster(struct admin_client *a, const char *bootstrap, struct cluster **out,
                            struct err_text *text)
{
    static struct client_address preferred; /* One command uses several clients. */
    struct cluster_options options = cluster_options_default();
    /* Any other list starts with the broker that the client is meant for. */
    options.preferred = a->bootstrap == NULL || bootstrap == a->bootstrap ? &preferred : NULL;
    options.prefers_newest_metadata = !a->is_for_one_node;
    options.verifies_brokers = true;
    options.waits_out_throttles = true;
    options.client_id = a->client_id;
    options.check_response = check_response;
    options.unreachable_hint = "check the broker's advertised.listeners, or use --map or --socks5";
    connection_options_apply(a->connection, &options);
    return cluster_new(bootstrap, &options, &transport, a, out, text);
}

static enum err new_client(struct uv_loop_s *loop, const char *bootstrap, bool is_for_one_node,
                           struct connection_options *connection, const char *client_id,
                           struct admin_client **out, struct err_text *text)
{
    struct admin_client *a = mem_zalloc(sizeof *a);
    a->connection = connection;
    a->is_for_one_node = is_for_one_node;
    a->client_id = client_id;
    enum err e = new_cluster(a, bootstrap, &a->cluster, text);
    if (e != ERR_NONE) {
        mem_free(a);
        return e;
    }
    a->bootstrap = mem_strdup(bootstrap);
    a->loop = loop;
    a->max_response_bytes = MAX_FRAME_BYTES;
    a->net = net_new(loop, NULL);
    uv_timer_init(loop, &a->timer);
    a->timer.data = a;
    uv_timer_init(loop, &a->defer_timer);
    a->defer_timer.data = a;
    a->open_handles = 2;
    list_init(&a->deferred);
    list_init(&a->relayed);
    list_init(&a->probes);
    *out = a;
    return ERR_NONE;
}

enum err admin_client_new(struct uv_loop_s *loop, const char *bootstrap,
                          struct connection_options *connection, struct admin_client **out,
                          struct err_text *text)
{
    return new_client(loop, bootstrap, false, connection, CLIENT_ID, out, text);
}

enum err admin_client_new_named(struct uv_loop_s *loop, const char *bootstrap,
                                struct connection_options *connection, const char *client_id,
                                struct admin_client **out, struct err_text *text)
{
    return new_client(loop, bootstrap, false, connection, client_id, out, text);
}

struct admin_client *admin_client_new_for_address(struct uv_loop_s *loop,
                                                  struct connection_options *connection,
                                                  const char *host, int32_t port)
{
    LOCAL_ARENA(scratch);
    struct admin_client *created = NULL;
    const char *address =
        arena_printf(&scratch, strchr(host, ':') != NULL ? "[%s]:%d" : "%s:%d", host, (int)port);
    return new_client(loop, address, true, connection, CLIENT_ID, &created, NULL) == ERR_NONE
               ? created
               : NULL;
}

struct admin_client *admin_client_new_at(const struct admin_client *a, const char *host,
                                         int32_t port)
{
    struct admin_client *created = admin_client_new_for_address(a->loop, a->connection, host, port);
    if (created != NULL) {
        created->read_only = a->read_only;
    }
    return created;
}

bool admin_client_has_lost_connection(const struct admin_client *a)
{
    return a->has_lost_connection;
}

static void on_closed_handle(uv_handle_t *handle)
{
    struct admin_client *a = handle->data;
    if (--a->open_handles == 0) {
        mem_free(a);
    }
}

void admin_client_free(struct admin_client *a)
{
    if (a == NULL) {
        return;
    }
    cluster_free(a->cluster);
    for (int i = 0; i < DESTINATIONS; i++) {
        cluster_free(a->forwarded[i]);
    }
    mem_free(a->bootstrap);
    admin_client_close_probes(a);
    net_free(a->net);
    LIST_FOREACH(node, &a->deferred) {
        mem_free(CONTAINER_OF(node, struct deferred_call, link));
    }
    LIST_FOREACH_ENTRY(relayed, &a->relayed, struct relayed_request, link) {
        free_relayed(relayed);
    }
    uv_close((uv_handle_t *)&a->timer, on_closed_handle);
    uv_close((uv_handle_t *)&a->defer_timer, on_closed_handle);
}

static void on_defer_timer(uv_timer_t *timer);

/* Returns the call that is due first, and sets the timer for it. */
static struct deferred_call *arm_defer_timer(struct admin_client *a)
{
    struct deferred_call *first = NULL;
    LIST_FOREACH_ENTRY(call, &a->deferred, struct deferred_call, link) {
        first = first == NULL || call->due_ms < first->due_ms ? call : first;
    }
    if (first != NULL) {
        uv_timer_start(&a->defer_timer, on_defer_timer, (uint64_t)MAX(first->due_ms - now_ms(a), 0),
                       0);
    } else {
        uv_timer_stop(&a->defer_timer);
    }
    return first;
}

static void on_defer_timer(uv_timer_t *timer)
{
    struct admin_client *a = timer->data;
    AUTO_FREE struct deferred_call *call = arm_defer_timer(a);
    list_remove(&call->link);
    arm_defer_timer(a);
    if (call->callback != NULL) {
        call->callback(call->ctx);
        return;
    }
    struct err_text why;
    err_set(&why, "this console is read-only: request with API key %d was not sent",
            (int)call->forbidden.api_key);
    call->forbidden.done(
        call->forbidden.ctx,
        &(struct client_result){.error = ERR_ACCESS, .error_message = why.text, .not_sent = true});
}

static void defer_call(struct admin_client *a, struct deferred_call call)
{
    struct deferred_call *copy = mem_alloc(sizeof *copy);
    *copy = call;
    list_push(&a->deferred, &copy->link);
    arm_defer_timer(a);
}

void admin_client_defer(struct admin_client *a, uint64_t delay_ms, void (*callback)(void *ctx),
                        void *ctx)
{
    defer_call(a, (struct deferred_call){
                      .due_ms = now_ms(a) + (int64_t)delay_ms, .callback = callback, .ctx = ctx});
}

uv_loop_t *admin_client_loop(const struct admin_client *a)
{
    return a->loop;
}

void admin_client_set_max_response(struct admin_client *a, uint32_t bytes)
{
    a->max_response_bytes = bytes;
}

void admin_client_set_read_only(struct admin_client *a)
{
    a->read_only = true;
}

static bool only_validates(const struct client_request *request)
{
    const struct wire_api *api = wire_api_of(request->api_key);
    if (api == NULL || request->body == NULL) {
        return false;
    }
    struct wire_value body = wire_value_view(api->request, WIRE_ALL_VERSIONS, request->body);
    const bool *validate_only = wire_value_field(body, "validate_only").at;
    return validate_only != NULL && *validate_only;
}

static bool is_read_only_api(int16_t api_key)
{
    static const int16_t keys[] = {
        WIRE_API_VERSIONS,
        WIRE_METADATA,
        WIRE_FETCH,
        WIRE_LIST_OFFSETS,
        WIRE_FIND_COORDINATOR,
        WIRE_LIST_GROUPS,
        WIRE_DESCRIBE_GROUPS,
        WIRE_CONSUMER_GROUP_DESCRIBE,
        WIRE_OFFSET_FETCH,
        WIRE_SHARE_GROUP_DESCRIBE,
        WIRE_DESCRIBE_SHARE_GROUP_OFFSETS,
        WIRE_STREAMS_GROUP_DESCRIBE,
        WIRE_DESCRIBE_PRODUCERS,
        WIRE_LIST_TRANSACTIONS,
        WIRE_DESCRIBE_TRANSACTIONS,
        WIRE_DESCRIBE_CONFIGS,
        WIRE_LIST_CONFIG_RESOURCES,
        WIRE_DESCRIBE_ACLS,
        WIRE_DESCRIBE_CLIENT_QUOTAS,
        WIRE_DESCRIBE_USER_SCRAM_CREDENTIALS,
        WIRE_DESCRIBE_DELEGATION_TOKEN,
        WIRE_DESCRIBE_LOG_DIRS,
        WIRE_LIST_ADOPTABLE,
        WIRE_INSPECT_STRAY,
        WIRE_DESCRIBE_CLUSTER,
        WIRE_DESCRIBE_QUORUM,
        WIRE_DESCRIBE_SELF_HEALING,
        WIRE_DESCRIBE_POLICIES,
        WIRE_DESCRIBE_BACKUP,
        WIRE_DESCRIBE_RESTORES,
        WIRE_DESCRIBE_LINKS,
        WIRE_LIST_BLOCKED_PRINCIPALS,
        WIRE_LIST_DELETED_TOPICS,
        WIRE_LIST_SHARED_ENTRIES,
        WIRE_DESCRIBE_HISTORY,
        WIRE_DESCRIBE_SET_ASIDE,
        WIRE_READ_SET_ASIDE,
        WIRE_DESCRIBE_STATISTICS,
        WIRE_DESCRIBE_TOPIC_PARTITIONS,
        WIRE_LIST_PARTITION_REASSIGNMENTS,
    };
    return ARRAY_CONTAINS(keys, ARRAY_LENGTH(keys), api_key);
}

bool admin_client_only_reads(const struct client_request *request)
{
    return is_read_only_api(request->api_key) || only_validates(request);
}

/* Returns the slot for the connections that carry the request, or NULL if it is not forwarded. */
static struct cluster **forwarding_slot(struct admin_client *a, int16_t api_key)
{
    if (cluster_uses_controller_endpoints(a->cluster)) {
        return NULL;
    }
    if (api_key == WIRE_LIST_PARTITION_REASSIGNMENTS || api_key == WIRE_DESCRIBE_QUORUM ||
        api_key == WIRE_DESCRIBE_SELF_HEALING || api_key == WIRE_DESCRIBE_POLICIES) {
        return &a->forwarded[TO_CONTROLLER];
    }
    if (api_key == WIRE_ALTER_SHARED_ENTRY) {
        return &a->forwarded[TO_SHARED_ENTRIES];
    }
    return api_key == WIRE_DESCRIBE_SHARE_GROUP_OFFSETS ? &a->forwarded[TO_SHARE_COORDINATOR]
                                                        : NULL;
}

static struct cluster *cluster_for(struct admin_client *a, struct cluster_target target,
                                   struct cluster **slot)
{
    struct err_text text;
    if (slot == NULL) {
        return a->cluster;
    }
    /* Bootstrap from the target, which is known to respond, unlike some of the user's addresses. */
    size_t count = 0;
    const struct cluster_node *brokers = cluster_brokers(a->cluster, &count);
    for (size_t i = 0; i < count && *slot == NULL; i++) {
        if (brokers[i].id == target.broker_id) {
            LOCAL_ARENA(scratch);
            bool ipv6 = strchr(brokers[i].host, ':') != NULL;
            const char *addresses =
                arena_printf(&scratch, ipv6 ? "[%s]:%d,%s" : "%s:%d,%s", brokers[i].host,
                             (int)brokers[i].port, a->bootstrap);
            if (new_cluster(a, addresses, slot, &text) != ERR_NONE) {
                *slot = NULL;
            }
        }
    }
    if (*slot == NULL) {
        enum err e = new_cluster(a, a->bootstrap, slot, &text);
        ASSERT(e == ERR_NONE); /* admin_client_new() already validated the addresses. */
    }
    return *slot;
}

static void attempt_relay(struct relayed_request *relayed);

static void on_relayed(void *ctx, const struct client_result *received)
{
    struct relayed_request *relayed = ctx;
    struct client_result result =
        relayed_request_decode(&relayed->request, received, &relayed->arena);
    if (result.error != ERR_NONE && result.error != ERR_ACCESS &&
        result.kafka_error != KAFKA_UNSUPPORTED_VERSION) {
        relayed->client->routes[relayed->route].first_broker = relayed->broker_index + 1;
        if (--relayed->attempts_left > 0) {
            attempt_relay(relayed);
            return;
        }
    }
    relayed->request.done(relayed->request.ctx, &result);
    free_relayed(relayed);
}

static bool is_ready_to_relay(const struct admin_client *a, int32_t broker)
{
    return admin_client_max_version(a, broker, WIRE_RELAY) >= 0;
}

static void attempt_relay(struct relayed_request *relayed)
{
    struct admin_client *a = relayed->client;
    size_t count = 0;
    const struct cluster_node *brokers = cluster_brokers(a->cluster, &count);
    size_t first = a->routes[relayed->route].first_broker;
    int skipped =
        FIND_INDEX(i, (int)count, is_ready_to_relay(a, brokers[(first + (size_t)i) % count].id));
    relayed->broker_index = first + (size_t)MAX(skipped, 0);
    struct cluster_target target =
        skipped >= 0 ? cluster_broker(brokers[relayed->broker_index % count].id) : cluster_any();
    struct client_request request = client_request_of(
        WIRE_RELAY, &relayed->body, relayed->request.timeout_ms, on_relayed, relayed);
    cluster_send(cluster_for(a, target, &a->forwarded[TO_FIRST_VOTER + relayed->route]), target,
                 &request, now_ms(a));
    arm_timer(a);
}

static void start_relay(struct admin_client *a, int32_t voter_id,
                        const struct client_request *request)
{
    enum { ATTEMPTS = 2, MAX_ATTEMPT_MS = 6000 };
    int route = FIND_INDEX(i, MIN(a->route_count, MAX_ROUTES), a->routes[i].voter_id == voter_id);
    if (route < 0) {
        route = a->route_count++ % MAX_ROUTES;
        a->routes[route].voter_id = voter_id;
    }
    struct relayed_request *relayed =
        MEM_NEW(struct relayed_request, .client = a, .request = *request, .route = route,
                .attempts_left = ATTEMPTS);
    relayed->request.timeout_ms = MIN(request->timeout_ms / ATTEMPTS + 1, MAX_ATTEMPT_MS);
    /* The broker gives up first, so that its response tells which node is silent. */
    relayed->body =
        (struct relay_request){.node_id = voter_id,
                               .timeout_ms = (int32_t)relayed->request.timeout_ms * 4 / 5,
                               .request_data = relayed_request_encode(request, &relayed->arena)};
    list_push(&a->relayed, &relayed->link);
    attempt_relay(relayed);
}

void admin_client_send(struct admin_client *a, struct cluster_target target,
                       const struct client_request *request)
{
    ASSERT(request->timeout_ms > 0);
    if (a->read_only && !admin_client_only_reads(request)) {
        /* A timer delivers the rejection, so that no callback runs inside this function. */
        defer_call(a, (struct deferred_call){.due_ms = now_ms(a), .forbidden = *request});
        return;
    }
    if (target.kind == CLUSTER_NODE) {
        size_t count = 0;
        const struct cluster_node *nodes = cluster_brokers(a->cluster, &count);
        if (!cluster_uses_controller_endpoints(a->cluster) &&
            !ARRAY_ANY(node, nodes, count, node->id == target.broker_id)) {
            start_relay(a, target.broker_id, request);
            return;
        }
        target.kind = CLUSTER_BROKER;
    }
    if (target.kind == CLUSTER_COORDINATOR) {
        cluster_forget_coordinator(a->cluster, target.group);
    }
    cluster_send(cluster_for(a, target, forwarding_slot(a, request->api_key)), target, request,
                 now_ms(a));
    arm_timer(a);
}

const struct cluster_node *admin_client_controllers(const struct admin_client *a, size_t *count)
{
    *count = 0;
    return cluster_uses_controller_endpoints(a->cluster) ? cluster_brokers(a->cluster, count)
                                                         : NULL;
}

bool admin_client_uses_controllers(const struct admin_client *a, int32_t *active)
{
    *active = cluster_controller_id(a->cluster);
    return cluster_uses_controller_endpoints(a->cluster);
}

bool admin_client_is_connected(const struct admin_client *a, int32_t broker)
{
    return cluster_conn(a->cluster, broker) != NULL;
}

int16_t admin_client_max_version(const struct admin_client *a, int32_t broker, int16_t api_key)
{
    const struct client_conn *conn = cluster_conn(a->cluster, broker);
    int16_t min, max;
    return conn != NULL && client_conn_range(conn, api_key, &min, &max) ? max : -1;
}

bool admin_client_is_throttled(const struct admin_client *a, int64_t grace_ms)
{
    return cluster_throttled_until(a->cluster) > now_ms(a) - grace_ms;
}

enum err admin_client_connect_error(const struct admin_client *a, int32_t broker,
                                    struct err_text *text)
{
    return cluster_connect_error(a->cluster, broker, text);
}

void admin_client_abandon_requests(struct admin_client *a, int32_t broker)
{
    cluster_abandon_requests(a->cluster, broker, now_ms(a));
    arm_timer(a);
}

int64_t admin_client_newest_metadata_offset(const struct admin_client *a)
{
    return cluster_newest_metadata_offset(a->cluster);
}

bool admin_client_is_unreachable(const struct admin_client *a, struct err_text *text)
{
    return cluster_unreachable(a->cluster, text);
}

const char *admin_client_cluster_id(const struct admin_client *a)
{
    return cluster_id(a->cluster);
}

bool admin_client_auth_failed(const struct admin_client *a)
{
    return cluster_auth_failed(a->cluster);
}

struct probe {
    struct list link;
    struct net_conn *conn;
};

static void on_probe_closed(void *ctx, struct net_conn *conn, enum err reason, const char *why)
{
    struct probe *probe = ctx;
    (void)conn, (void)reason, (void)why;
    list_remove(&probe->link);
    mem_free(probe);
}

static void close_probe(void *ctx, struct net_conn *conn)
{
    net_close(conn, false);
    on_probe_closed(ctx, NULL, ERR_NONE, "");
}

static void on_probe_frame(UNUSED void *ctx, UNUSED struct net_conn *conn, UNUSED struct buf *frame)
{
    UNREACHABLE("a probe is closed as soon as it is connected");
}

void admin_client_probe(struct admin_client *a, const char *host, uint16_t port)
{
    static const struct net_conn_events events = {
        .connected = close_probe, .frame = on_probe_frame, .closed = on_probe_closed};
    struct probe *probe = mem_zalloc(sizeof *probe);
    list_push(&a->probes, &probe->link);
    probe->conn = connection_options_connect(a->connection, a->net, host, port,
                                             a->max_response_bytes, &events, probe);
}

void admin_client_close_probes(struct admin_client *a)
{
    LIST_FOREACH_ENTRY(probe, &a->probes, struct probe, link) {
        close_probe(probe, probe->conn);
    }
}
