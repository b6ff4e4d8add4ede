#include "broker/connections/connection_metrics.h"

#include "broker/connections/client_connection.h"

void connection_metrics_enqueue(struct conn *conn)
{
    if (!conn->metrics.is_queued) {
        conn->metrics.is_queued = true;
        conn->metrics.queued_at_us = conn->server->env->callback_start_us;
        conn->server->queued_requests++;
    }
}

int64_t connection_metrics_dequeue(struct conn *conn)
{
    if (!conn->metrics.is_queued) {
        return 0;
    }
    conn->metrics.is_queued = false;
    conn->server->queued_requests--;
    return conn->server->env->callback_start_us - conn->metrics.queued_at_us;
}

void connection_metrics_set_response_queued(struct conn *conn, struct request *request,
                                            bool is_queued)
{
    conn->server->queued_responses += is_queued - request->is_response_queued;
    request->is_response_queued = is_queued;
}

static void release_software(struct conn *conn)
{
    if (conn->metrics.software != NULL) {
        conn->metrics.software->conn_count--;
        conn->metrics.software = NULL;
    }
}

/* The request has not been validated yet. */
static bool is_known_name(const char *name)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-";
    return name[0] != '\0' && name[strspn(name, allowed)] == '\0';
}

void connection_metrics_update_software(struct conn *conn)
{
    const struct client_software *software = &conn->counted_as.software;
    release_software(conn);
    if (!is_known_name(software->name) || !is_known_name(software->version) ||
        strcmp(software->name, "unknown") == 0) {
        return;
    }
    struct software_count *found = NULL;
    FOR_EACH_MUTABLE(entry, conn->listener->software, LISTENER_SOFTWARE_MAX) {
        if (entry->conn_count == 0) {
            found = entry;
        } else if (strcmp(entry->software.name, software->name) == 0 &&
                   strcmp(entry->software.version, software->version) == 0) {
            found = entry;
            break;
        }
    }
    if (found != NULL) {
        found->software = *software;
        found->conn_count++;
        conn->metrics.software = found;
    }
}

void connection_metrics_detach(struct conn *conn)
{
    release_software(conn);
    (void)connection_metrics_dequeue(conn);
}
