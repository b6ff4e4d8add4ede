/* Backlogs shrink without notice as sockets drain. They are therefore measured, whenever their
 * possible growth since the last measurement reaches an eighth of the limit. */
#include "broker/server/client_backlog.h"

#include "broker/server/server_internal.h"

enum { LIMIT_MIN_BYTES = 16 << 20, GROWTH_DIVISOR = 8 };

static size_t response_bytes(const struct request *request)
{
    size_t bytes = 0;
    for (int i = 0; i < request->piece_count; i++) {
        bytes += sizeof request->pieces[i] + request->pieces[i].bytes.size;
    }
    return bytes;
}

static size_t decoded_bytes(const struct request *request)
{
    return sizeof *request + request->arena.used_bytes + request->state_bytes;
}

/* A partly sent response keeps all of its memory, which the queue's size does not show. */
static void update_output(struct conn *conn)
{
    struct conn_backlog *backlog = &conn->backlog;
    size_t queued = env_conn_queued(conn->broker->env, conn->id);
    if (queued == 0) {
        backlog->largest_output_bytes = 0;
    }
    if (backlog->output_bytes > queued + backlog->largest_output_bytes) {
        backlog->output_bytes = queued + backlog->largest_output_bytes;
    }
}

void client_backlog_on_send(struct conn *conn, const struct request *request)
{
    size_t bytes = response_bytes(request);
    update_output(conn);
    conn->backlog.output_bytes += bytes;
    if (bytes > conn->backlog.largest_output_bytes) {
        conn->backlog.largest_output_bytes = bytes;
    }
}

void client_backlog_add(struct conn *conn, const struct request *request)
{
    conn->broker->backlog_growth_bytes +=
        decoded_bytes(request) + response_bytes(request) +
        (conn->memory.delayed_bytes > 0 ? request->frame->size : 0);
}

static size_t measure(struct conn *conn)
{
    update_output(conn);
    size_t bytes = conn->backlog.output_bytes + conn->memory.delayed_bytes;
    LIST_FOREACH(node, &conn->requests) {
        const struct request *request = CONTAINER_OF(node, struct request, node);
        bytes += decoded_bytes(request) + response_bytes(request);
    }
    return bytes > 0 && !conn_is_from_node(conn) ? bytes : 0;
}

static void close_client(struct conn *conn)
{
    struct err_text why;
    err_set(&why,
            "the delayed requests and unread responses of %.200s occupy %zu bytes, and those of "
            "all clients exceed queued.max.request.bytes: check this client, or raise the setting",
            conn->principal->text, conn->backlog.measured_bytes);
    node_conn_close(conn,
                    node_warning_level(conn->broker, &conn->broker->backlog_warning, KAFKA_NONE),
                    why.text);
}

void client_backlog_enforce(struct broker *broker)
{
    int64_t budget = request_memory_budget(broker->request_memory);
    size_t limit = budget > LIMIT_MIN_BYTES ? (size_t)budget : LIMIT_MIN_BYTES;
    if (budget <= 0 || broker->backlog_growth_bytes < limit / GROWTH_DIVISOR) {
        return;
    }
    broker->backlog_growth_bytes = 0;
    size_t total = 0;
    size_t largest = 0;
    LIST_FOREACH(node, &broker->conns) {
        struct conn *conn = CONTAINER_OF(node, struct conn, node);
        size_t bytes = conn->backlog.measured_bytes = measure(conn);
        total += bytes;
        largest = bytes > largest ? bytes : largest;
    }
    if (total - largest <= limit) {
        return;
    }
    /* Among backlogs of similar size, the least recently used connections are closed first. */
    for (size_t threshold = largest / 2; total > limit && threshold > 0; threshold /= 2) {
        LIST_FOREACH(node, &broker->conns) {
            struct conn *conn = CONTAINER_OF(node, struct conn, node);
            if (total > limit && !conn->closed && conn->backlog.measured_bytes > threshold) {
                total -= conn->backlog.measured_bytes;
                close_client(conn);
            }
        }
    }
}
