/* Backlogs shrink without notice as sockets drain, so their charges are upper bounds. They are
 * measured every second, and at once if an account seems to be at its limit. */
#include "broker/connections/client_backlog.h"

#include "broker/api/fetch/fetch_set.h"
#include "broker/connections/client_connection.h"
#include "broker/connections/connection_limits.h"
#include "broker/memory/budget.h"
#include "common/wire/kafka_error.h"

/* An early measurement requires growth by this part of a share, which bounds its cost. */
enum { MEASURE_INTERVAL_MS = 1000, GROWTH_DIVISOR = 16 };
/* While requests are postponed, measurements are as frequent as their cost allows. */
enum { POSTPONE_MIN_MS = 5, CONNS_PER_POSTPONE_MS = 200 };
enum { LARGE_FETCH_BYTES = 64 << 10, POSTPONE_MAX_MS = 2000 };

static bool has_room(const struct conn *conn)
{
    return memory_has_room(conn->account, MEMORY_RESPONSES, 1);
}

static int64_t share_bytes(const struct socket_server *server)
{
    return memory_budget_usage(server->env, MEMORY_RESPONSES).share_bytes;
}

static void measure_within(struct socket_server *server, int64_t delay_ms)
{
    struct backlogs *all = &server->backlogs;
    int64_t due_ms = env_now_ms(server->env) + delay_ms;
    if (!env_timer_armed(&all->measure) || due_ms < all->measure_due_ms) {
        all->measure_due_ms = due_ms;
        env_timer_set(server->env, &all->measure, due_ms);
    }
}

void client_backlog_on_growth(struct conn *conn, int64_t bytes)
{
    struct socket_server *server = conn->server;
    struct backlogs *all = &server->backlogs;
    if (list_empty(&conn->backlog.node)) {
        list_push(&all->conns, &conn->backlog.node);
        measure_within(server, MEASURE_INTERVAL_MS);
    }
    all->growth_bytes += bytes;
    if (bytes > 0 && !has_room(conn) && all->growth_bytes >= share_bytes(server) / GROWTH_DIVISOR) {
        measure_within(server, 0);
    }
}

void client_backlog_set_input(struct conn *conn, int64_t bytes)
{
    int64_t growth = bytes - conn->backlog.input.bytes;
    if (growth != 0) {
        memory_charge_set(&conn->backlog.input, conn->account, MEMORY_DELAYED_REQUESTS, bytes);
    }
    if (growth > 0) {
        client_backlog_on_growth(conn, growth);
    }
}

static size_t response_bytes(const struct request *request)
{
    return ARRAY_SUM(size_t, piece, request->pieces, request->piece_count,
                     sizeof *piece + piece->bytes.size);
}

/* A partly sent response keeps all of its memory, which the queue's size does not show. */
static void update_responses(struct conn *conn)
{
    struct conn_backlog *backlog = &conn->backlog;
    size_t queued = env_conn_queued(conn->server->env, conn->id);
    if (queued == 0) {
        backlog->largest_output_bytes = 0;
    }
    backlog->output_bytes = MIN(backlog->output_bytes, queued + backlog->largest_output_bytes);
    memory_charge_set(&backlog->responses, conn->account, MEMORY_RESPONSES,
                      (int64_t)(backlog->unsent_bytes + backlog->output_bytes));
}

void client_backlog_on_response(struct conn *conn, const struct request *request)
{
    size_t bytes = response_bytes(request);
    conn->backlog.unsent_bytes += bytes;
    update_responses(conn);
    client_backlog_on_growth(conn, (int64_t)bytes);
}

void client_backlog_on_send(struct conn *conn, const struct request *request)
{
    size_t bytes = response_bytes(request);
    conn->backlog.unsent_bytes -= bytes;
    conn->backlog.output_bytes += bytes;
    conn->backlog.largest_output_bytes = MAX(conn->backlog.largest_output_bytes, bytes);
}

/* A client's tools may share the nodes' principal, but not their listener or their requests. */
static bool is_exempt(const struct conn *conn)
{
    return (listener_is_reserved_for_nodes(conn->listener) ||
            scheduler_client_has_priority(conn->client)) &&
           conn_is_from_node(conn);
}

static int64_t account_bytes(const struct conn *conn)
{
    return memory_account_bytes(conn->account, MEMORY_DELAYED_REQUESTS) +
           memory_account_bytes(conn->account, MEMORY_RESPONSES);
}

static bool is_large_fetch(const struct request *request)
{
    return request->header.api_key == WIRE_FETCH &&
           fetch_set_bytes_for(request->body, request->header.api_version >= 13) >=
               LARGE_FETCH_BYTES;
}

bool client_backlog_admit(struct conn *conn, const struct request *request)
{
    struct socket_server *server = conn->server;
    int64_t *until_ms = &conn->backlog.postponed_until_ms;
    if (conn->backlog.output_bytes >= LARGE_FETCH_BYTES) {
        update_responses(conn); /* The next response can use the memory of the previous one. */
    }
    if (account_bytes(conn) <= share_bytes(server) / 2 ||
        scheduler_client_has_priority(conn->client)) {
        *until_ms = 0;
        return true;
    }
    bool has_unread = env_conn_queued(server->env, conn->id) > 0;
    if (*until_ms == 0) {
        *until_ms = env_now_ms(server->env) + POSTPONE_MAX_MS;
    }
    /* The wait is limited, because clients may hold the memory for any time. One that has stopped
     * reading does not wait again. */
    if ((!has_unread && !is_large_fetch(request)) || env_now_ms(server->env) >= *until_ms) {
        *until_ms = has_unread ? *until_ms : 0;
        return true;
    }
    conn->backlog.is_postponed = true;
    client_backlog_on_growth(conn, 0);
    measure_within(server,
                   POSTPONE_MIN_MS + server->backlogs.measured_count / CONNS_PER_POSTPONE_MS);
    return false;
}

struct candidate {
    struct conn *conn;
    int64_t account_bytes;
    size_t position;
};

DEFINE_ORDER(compare_candidates, struct candidate, COMPARE(b->account_bytes, a->account_bytes),
             COMPARE(b->conn->backlog.measured_bytes, a->conn->backlog.measured_bytes),
             COMPARE(a->position, b->position))

/* Moves the connections whose accounts are at their limit to `out`, those of the largest account
 * first. Returns true if they all have the same account. */
static bool select_candidates(struct socket_server *server, struct list *out)
{
    AUTO_FREE struct candidate *items = NULL;
    size_t count = 0;
    size_t capacity = 0;
    bool is_one_account = true;
    LIST_FOREACH_ENTRY(conn, &server->backlogs.conns, struct conn, backlog.node) {
        if (conn->backlog.measured_bytes > 0 && !has_room(conn) && !is_exempt(conn)) {
            struct candidate candidate = {conn, account_bytes(conn), count};
            *MEM_PUSH(items, count, capacity) = candidate;
            is_one_account = is_one_account && conn->account == items[0].conn->account;
        }
    }
    ARRAY_SORT(items, count, compare_candidates);
    for (size_t i = 0; i < count; i++) {
        list_remove(&items[i].conn->backlog.node);
        list_push(out, &items[i].conn->backlog.node);
    }
    return is_one_account;
}

static void close_client(struct conn *conn)
{
    struct err_text why;
    err_set(&why,
            "the delayed requests and unread responses of %.200s occupy too much memory, %lld "
            "bytes of it on this connection",
            conn->principal->text, (long long)conn->backlog.measured_bytes);
    conn_close(conn,
               warning_limit_level(conn->server->env, &conn->server->backlog_warning, KAFKA_NONE),
               why.text, false);
}

static void close_largest(struct socket_server *server)
{
    struct list candidates;
    struct list *node;
    list_init(&candidates);
    bool is_one_account = select_candidates(server, &candidates);
    /* Closing one connection can free another, which then leaves the list. */
    while ((node = list_pop(&candidates)) != NULL) {
        struct conn *conn = CONTAINER_OF(node, struct conn, backlog.node);
        int64_t others_bytes = account_bytes(conn) - conn->backlog.measured_bytes;
        list_push(&server->backlogs.conns, node);
        if (is_one_account && conn->backlog.measured_bytes > share_bytes(server) / 2 &&
            others_bytes <= share_bytes(server) / 2) {
            break;
        }
        if (!has_room(conn)) {
            bool is_unread = conn->backlog.responses.bytes > conn->backlog.measured_bytes / 2;
            (void)memory_admit(conn->account,
                               is_unread ? MEMORY_RESPONSES : MEMORY_DELAYED_REQUESTS,
                               conn->backlog.measured_bytes); /* Logs and counts the refusal. */
            close_client(conn);
        }
    }
    list_splice(&server->backlogs.conns, &candidates);
}

static void on_measure(struct env_timer *timer)
{
    struct socket_server *server = CONTAINER_OF(timer, struct socket_server, backlogs.measure);
    struct backlogs *all = &server->backlogs;
    all->growth_bytes = 0;
    all->measured_count = 0;
    LIST_FOREACH(node, &all->conns) {
        struct conn *conn = CONTAINER_OF(node, struct conn, backlog.node);
        struct conn_backlog *backlog = &conn->backlog;
        update_responses(conn);
        backlog->measured_bytes =
            request_memory_measure_backlog(conn) + backlog->input.bytes + backlog->responses.bytes;
        all->measured_count++;
        if (backlog->is_postponed) {
            backlog->is_postponed = false;
            conn_update_pause(conn);
        }
        if (backlog->measured_bytes == 0 && list_empty(&conn->requests)) {
            list_remove(node);
        }
    }
    close_largest(server);
    if (!list_empty(&all->conns)) {
        measure_within(server, MEASURE_INTERVAL_MS);
    }
}

void client_backlog_init(struct socket_server *server)
{
    list_init(&server->backlogs.conns);
    server->backlogs.measure.fire = on_measure;
}

void client_backlog_free(struct socket_server *server)
{
    env_timer_cancel(server->env, &server->backlogs.measure);
}

void client_backlog_attach(struct conn *conn)
{
    list_init(&conn->backlog.node);
}

void client_backlog_detach(struct conn *conn)
{
    list_remove(&conn->backlog.node);
    memory_charge_release(&conn->backlog.input);
    memory_charge_release(&conn->backlog.responses);
}
