#include "broker/connections/connection_limits.h"

#include "broker/connections/client_connection.h"
#include "broker/connections/host_limits.h"
#include "broker/memory/budget.h"
#include "broker/security/authorizer.h"
#include "common/base/hash.h"
#include "broker/metrics/failure_table.h"
#include "common/wire/kafka_error.h"

enum {
    NODE_RESERVE_DIVISOR = 8, /* An eighth of the connections is reserved for other nodes. */
    /* Without a configured limit, an address may hold this many times the connections that are
     * still free. One address then never takes the last of them, and is otherwise unrestricted. */
    ADDRESS_SHARE_FACTOR = 32,
    ADDRESS_SHARE_MIN = 64,
    UNIDENTIFIED_MIN = 16,
    EVICTION_CANDIDATES = 64
};

struct address_count {
    UT_hash_handle hh; /* Entry in server->address_counts. */
    int counts[2];     /* Connections to broker listeners and to controller listeners. */
    int unidentified_count;
    char host[];
};

bool listener_is_reserved_for_nodes(const struct node_listener *listener)
{
    const struct broker_settings *settings = listener->server->settings;
    return listener->kind == API_CONTROLLER ||
           (settings->advertised.count > 1 &&
            strcmp(listener->name, settings->inter_broker_listener) == 0);
}

bool conn_is_from_node(const struct conn *conn)
{
    struct authorizer *authorizer = conn->server->api->authorizer;
    struct acl_action action = {conn->principal->text, conn->peer.host,
                                ACL_CLUSTER_ACTION,    ACL_CLUSTER,
                                ACL_CLUSTER_NAME,      principal_acl_groups(conn->principal)};
    return authorizer != NULL ? authorizer_allows(authorizer, &action)
                              : listener_is_reserved_for_nodes(conn->listener);
}

/* The number of further connections that a listener may accept, and the limit that decides it. */
struct capacity {
    int free;
    int size;
    const char *limit;
};

static void restrict_capacity(struct capacity *capacity, int size, int used, const char *limit)
{
    if (size - used < capacity->free) {
        *capacity = (struct capacity){size - used, size, limit};
    }
}

/* By default, connections may take about 60 % of the open file limit, and one address may have all
 * but the last 3 % of them. */
static struct capacity capacity_of(const struct node_listener *listener)
{
    static const char SETTING[] = "max.connections";
    const struct socket_server *server = listener->server;
    const struct settings *values = server->settings->values;
    struct capacity capacity = {INT32_MAX, INT32_MAX, SETTING};
    int descriptors = env_conns_max(server->env);
    if (!listener_is_reserved_for_nodes(listener)) {
        int count = ARRAY_SUM(int, item, server->listeners, server->listener_count,
                              item->kind == API_BROKER ? item->conn_count : 0);
        restrict_capacity(&capacity, settings_int(values, SETTING), count, SETTING);
        descriptors -= descriptors / NODE_RESERVE_DIVISOR;
    } else if (listener->kind == API_BROKER) {
        descriptors -= descriptors / NODE_RESERVE_DIVISOR / 2; /* Leave half to the controller. */
    }
    const char *key = listener_setting_key(server->settings, listener->name, NULL, SETTING);
    if (strcmp(key, SETTING) != 0) {
        restrict_capacity(&capacity, settings_int(values, key), listener->conn_count, key);
    }
    if (descriptors > 0) {
        restrict_capacity(&capacity, descriptors, env_conn_count(server->env),
                          "the open file limit (LimitNOFILE= in the systemd unit)");
    }
    return capacity;
}

bool connection_limits_can_accept(struct node_listener *listener)
{
    struct capacity capacity = capacity_of(listener);
    if (capacity.free <= 0) {
        failure_table_add(
            listener->server->env,
            &(struct client_failure){.kind = CLIENT_FAILURE_LIMIT,
                                     .object = wire_str(listener->name),
                                     .error = capacity.limit,
                                     .detail = "the listener is full, so new connections wait"});
        env_log(listener->server->env,
                warning_limit_level(listener->server->env, &listener->full_warning, KAFKA_NONE),
                "listener %s is full with %d connections. New connections wait until others "
                "close. If this persists, raise %s",
                listener->name, listener->conn_count, capacity.limit);
    }
    const char *overrides =
        settings_string(listener->server->settings->values, ADDRESS_LIMITS_SETTING);
    return capacity.free > 0 && host_limits_update(listener->server->host_limits, overrides);
}

static struct address_count *find_address(const struct socket_server *server,
                                          const struct env_peer *peer)
{
    return HASH_GET(server->address_counts, peer->host, strlen(peer->host));
}

/* These are measured values for an idle connection, rounded up. */
int64_t connection_limits_bytes(const struct node_listener *listener)
{
    return security_protocol_uses_tls(listener->protocol) ? 22 << 10 : 3 << 10;
}

static bool admit_anonymous(const struct node_listener *listener, const struct env_peer *peer)
{
    struct memory_account *account =
        memory_account_of(listener->server->env, "User:ANONYMOUS", peer->host);
    bool is_admitted = memory_admit(account, MEMORY_CONNECTIONS, connection_limits_bytes(listener));
    memory_account_unref(account);
    return is_admitted;
}

/* Anonymous clients are limited by their address instead. */
static bool take_principal_slot(struct conn *conn)
{
    if (memory_owner_id(conn->account) == 0 || conn_is_from_node(conn)) {
        return true;
    }
    struct capacity capacity = capacity_of(conn->listener);
    if (!memory_has_slot(conn->account, shared_limit_of(LIMIT_CONNECTION_SLOTS, capacity.size),
                         MIN(capacity.size - capacity.free, capacity.size) - 1)) {
        env_log(
            conn->server->env,
            warning_limit_level(conn->server->env, &conn->server->conn_limit_warning, KAFKA_NONE),
            "connection of %.200s rejected: the rest of listener %s is reserved for principals "
            "with few connections. Check the client, or raise %s",
            conn->principal->text, conn->listener->name, capacity.limit);
        memory_report_refusal(conn->account, "connections", capacity.limit);
        return false;
    }
    memory_count_slots(conn->slot_owner, LIMIT_CONNECTION_SLOTS, -1);
    conn->slot_owner = conn->account;
    memory_count_slots(conn->slot_owner, LIMIT_CONNECTION_SLOTS, 1);
    return true;
}

/* They get a quarter of the memory for connections, and of the descriptors reserved for nodes. */
static int64_t unidentified_max(const struct node_listener *listener)
{
    int slots = capacity_of(listener).size;
    int by_slots = MAX(slots / NODE_RESERVE_DIVISOR / 4, MIN(slots / 2, UNIDENTIFIED_MIN));
    int64_t bytes = memory_budget_usage(listener->server->env, MEMORY_CONNECTIONS).limit_bytes / 4;
    return MIN(bytes / connection_limits_bytes(listener), MAX(by_slots, 1));
}

/* Returns the oldest connection of the address that has the most, so a flood displaces itself. */
static struct conn *choose_eviction(struct node_listener *listener)
{
    struct conn *chosen = NULL;
    int most = 0;
    int visited = 0;
    LIST_FOREACH_ENTRY(conn, &listener->unidentified, struct conn, unidentified_node) {
        int count = find_address(conn->server, &conn->peer)->unidentified_count;
        chosen = count > most ? conn : chosen;
        most = MAX(most, count);
        if (++visited == EVICTION_CANDIDATES) {
            break;
        }
    }
    ASSERT(chosen != NULL);
    return chosen;
}

/* Without SASL, the nodes themselves may be anonymous. */
static bool is_identified(const struct conn *conn)
{
    return memory_owner_id(conn->account) != 0 ||
           (!conn->in_tls_handshake && conn->authentication == NULL && conn_is_from_node(conn));
}

struct conn *connection_limits_add_unidentified(struct conn *conn)
{
    struct node_listener *listener = conn->listener;
    if (!listener_is_reserved_for_nodes(listener) || is_identified(conn)) {
        return NULL;
    }
    struct conn *evicted = NULL;
    if (listener->unidentified_count >= unidentified_max(listener)) {
        evicted = choose_eviction(listener);
        connection_limits_remove_unidentified(evicted);
    }
    list_push(&listener->unidentified, &conn->unidentified_node);
    listener->unidentified_count++;
    find_address(conn->server, &conn->peer)->unidentified_count++;
    /* The ACL that makes the older one a node may have been loaded since it connected. */
    return evicted != NULL && !is_identified(evicted) ? evicted : NULL;
}

void connection_limits_remove_unidentified(struct conn *conn)
{
    if (!list_empty(&conn->unidentified_node)) {
        list_remove(&conn->unidentified_node);
        conn->listener->unidentified_count--;
        find_address(conn->server, &conn->peer)->unidentified_count--;
    }
}

bool connection_limits_admit_principal(struct conn *conn)
{
    if (is_identified(conn)) {
        connection_limits_remove_unidentified(conn);
    }
    return !list_empty(&conn->unidentified_node) ||
           (listener_is_reserved_for_nodes(conn->listener) && conn_is_from_node(conn)) ||
           (memory_admit(conn->account, MEMORY_CONNECTIONS, 1) && take_principal_slot(conn));
}

const char *connection_limits_check_address(const struct node_listener *listener,
                                            const struct env_peer *peer)
{
    const struct settings *values = listener->server->settings->values;
    if (!listener_is_reserved_for_nodes(listener) && !admit_anonymous(listener, peer)) {
        return "the memory for connections (see client.memory.max.bytes)";
    }
    const struct address_count *address = find_address(listener->server, peer);
    int count = address != NULL ? address->counts[listener->kind == API_CONTROLLER] : 0;
    int32_t limit = settings_int(values, "max.connections.per.ip");
    const char *overrides = settings_string(values, ADDRESS_LIMITS_SETTING);
    const char *resolved = host_limits_resolved(listener->server->host_limits);
    if (address_limit_find(overrides, peer->host, &limit) == ERR_NONE ||
        address_limit_find(resolved, peer->host, &limit) == ERR_NONE) {
        return count >= limit ? ADDRESS_LIMITS_SETTING : NULL;
    }
    if (limit != INT32_MAX) {
        return count >= limit ? "max.connections.per.ip" : NULL;
    }
    if (count >= ADDRESS_SHARE_MIN && count / ADDRESS_SHARE_FACTOR >= capacity_of(listener).free) {
        return "one address's share of a nearly full listener (see max.connections.per.ip)";
    }
    return NULL;
}

void connection_limits_count(struct node_listener *listener, const struct env_peer *peer,
                             int change)
{
    struct socket_server *server = listener->server;
    struct address_count *address = find_address(server, peer);
    if (address == NULL) {
        ASSERT(change > 0);
        size_t size = strlen(peer->host) + 1;
        address = mem_zalloc(sizeof *address + size);
        memcpy(address->host, peer->host, size);
        HASH_ADD_STR(server->address_counts, host, address);
    }
    listener->conn_count += change;
    address->counts[listener->kind == API_CONTROLLER] += change;
    if (address->counts[0] == 0 && address->counts[1] == 0) {
        HASH_DEL(server->address_counts, address);
        mem_free(address);
    }
}

enum logger_level listener_rejection_level(struct node_listener *listener)
{
    enum { LOGGED_PER_WINDOW = 50, WINDOW_MS = 10000 };
    struct logger_limit *limit = &listener->rejections;
    int64_t now_ms = env_now_ms(listener->server->env);
    (void)logger_limit_is_first(limit, now_ms, WINDOW_MS);
    if (limit->count == LOGGED_PER_WINDOW + 1) {
        env_warn(listener->server->env,
                 "listener %s: too many rejected requests; those of the next %lld ms are "
                 "logged at DEBUG level",
                 listener->name, (long long)(limit->window_end_ms - now_ms));
    }
    return limit->count <= LOGGED_PER_WINDOW ? LOGGER_WARN : LOGGER_DEBUG;
}
