/* The connection pool, which has one link for each broker address.
 *
 * Happy path: a link goes from IDLE through CONNECTING and HANDSHAKING to READY.
 *
 * Failure modes: a lost connection returns its link to IDLE, starts a backoff, and fails the
 * requests that were using or waiting for it. A link that fails before it is ready is marked as
 * `tried`. Once every bootstrap server and known broker has been tried, CLUSTER_ANY requests fail
 * with the error of each address. */
#include "common/base/stagger.h"
#include "common/client/cluster_internal.h"

static void on_send(void *ctx, struct buf *frame);
static void on_ready(void *ctx);

static const struct client_conn_events conn_events = {.send = on_send, .ready = on_ready};

struct cluster_link *link_get(struct cluster *c, const char *host, uint16_t port)
{
    LIST_FOREACH_ENTRY(link, &c->links, struct cluster_link, node) {
        if (link->port == port && strcmp(link->host, host) == 0) {
            return link;
        }
    }
    struct cluster_link *link =
        MEM_NEW(struct cluster_link, .cluster = c, .host = mem_strdup(host), .port = port);
    size_t size = strlen(host) + sizeof "[]:65535";
    link->name = mem_alloc(size);
    snprintf(link->name, size, strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host,
             (unsigned)port);
    link->retry_ms = INT64_MIN;
    identity_forget(link);
    list_push(&c->links, &link->node);
    return link;
}

static void link_close(struct cluster_link *link)
{
    const struct cluster *c = link->cluster;
    if (link->handle != NULL) {
        c->transport->close(c->transport_ctx, link->handle);
        link->handle = NULL;
    }
}

void link_free(struct cluster_link *link)
{
    link_close(link);
    client_conn_free(link->conn);
    identity_forget(link);
    list_remove(&link->node);
    mem_free(link->host);
    mem_free(link->name);
    mem_free(link);
}

static bool is_candidate(const struct cluster_link *link)
{
    return link->bootstrap || link->known;
}

void *cluster_link_ctx(const struct cluster_link *link)
{
    return link->cluster->transport_ctx;
}

static void link_connect(struct cluster_link *link, int64_t now_ms)
{
    struct cluster *c = link->cluster;
    ASSERT(link->state == LINK_IDLE && link->handle == NULL && link->conn == NULL);
    link->state = LINK_CONNECTING;
    link->deadline_ms = now_ms + c->options.connect_ms;
    link->conn = client_conn_new(link->name, c->client_id, &conn_events, link);
    if (c->options.create_sasl != NULL) {
        client_conn_set_sasl(link->conn, link->host, c->options.create_sasl, c->options.sasl_ctx);
    }
    if (c->options.waits_out_throttles) {
        client_conn_wait_out_throttles(link->conn);
    }
    link->handle = c->transport->connect(c->transport_ctx, link->host, link->port, link);
    ASSERT(link->handle != NULL);
}

void link_ensure_connecting(struct cluster_link *link, int64_t now_ms)
{
    if (link->state == LINK_IDLE && now_ms >= link->retry_ms) {
        link_connect(link, now_ms);
    }
}

static void on_send(void *ctx, struct buf *frame)
{
    struct cluster_link *link = ctx;
    const struct cluster *c = link->cluster;
    ASSERT(link->handle != NULL);
    c->transport->send(c->transport_ctx, link->handle, frame);
}

static void on_ready(void *ctx)
{
    struct cluster_link *link = ctx;
    ASSERT(link->state == LINK_HANDSHAKING);
    struct client_address *preferred = link->cluster->options.preferred;
    if (preferred != NULL && link->bootstrap && links_choose_any(link->cluster) == NULL) {
        snprintf(preferred->host, sizeof preferred->host, "%s", link->host);
        preferred->port = link->port;
    }
    link->state = LINK_READY;
    link->was_ready = true;
    link->error = ERR_NONE;
    link->handshake_ms =
        link->cluster->now_ms - (link->deadline_ms - link->cluster->options.connect_ms);
    survey_note_versions(link, client_conn_versions(link->conn));
    link->auth_failed = false;
    link->backoff_ms = 0;
    err_set(&link->why, "%s", "");
    link->cluster->unreachable = false;
    int16_t min, max;
    link->cluster->at_controllers = !client_conn_range(link->conn, WIRE_METADATA, &min, &max);
    /* Forwarding came with the quorum, and no response announces it. */
    link->cluster->lacks_forwarding =
        !client_conn_range(link->conn, WIRE_DESCRIBE_QUORUM, &min, &max);
    LIST_FOREACH(node, &link->cluster->links) {
        CONTAINER_OF(node, struct cluster_link, node)->tried = false;
    }
}

void cluster_link_connected(struct cluster_link *link, int64_t now_ms)
{
    ASSERT(link->state == LINK_CONNECTING);
    int64_t left_ms = link->deadline_ms - now_ms;
    link->state = LINK_HANDSHAKING;
    client_conn_start(link->conn, now_ms, left_ms > 0 ? left_ms : 1);
    cluster_tick(link->cluster, now_ms);
}

void links_describe_errors(const struct cluster *c, struct err_text *text)
{
    LOCAL_BYTES(all);
    int count = 0;
    LIST_FOREACH_ENTRY(link, &c->links, const struct cluster_link, node) {
        if (!is_candidate(link)) {
            continue;
        }
        const char *sep = count++ > 0 ? "; " : "";
        if (link->why.text[0] != '\0') {
            bytes_printf(&all, "%s%s", sep, link->why.text);
        } else {
            bytes_printf(&all, "%s%s: %s", sep, link->name,
                         link->state == LINK_READY ? "connected" : "no response yet");
        }
    }
    err_set(text, count > 1 ? "no broker is reachable: %.*s" : "%.*s", (int)all.size,
            (char *)all.data);
}

/* Once connecting has failed at every known address, fails the requests that are waiting for any
 * available broker. A timeout may come long after the other failures, so a request that is newer
 * than one of those waits for the next round. */
static void fail_if_all_tried(struct cluster *c, enum err error)
{
    int64_t oldest_ms = INT64_MAX;
    LIST_FOREACH_ENTRY(link, &c->links, const struct cluster_link, node) {
        if (link->state == LINK_READY || (is_candidate(link) && !link->tried)) {
            return;
        }
        if (error == ERR_TIMEOUT && is_candidate(link) && link->tried_ms < oldest_ms) {
            oldest_ms = link->tried_ms;
        }
    }
    c->unreachable = true;
    struct err_text why;
    links_describe_errors(c, &why);
    LIST_FOREACH_ENTRY(pending, &c->waiting, struct pending_request, node) {
        if (pending->kind == CLUSTER_ANY && pending->created_ms <= oldest_ms) {
            pending_fail(pending, error, 0, why.text);
        }
    }
    LIST_FOREACH(node, &c->links) {
        CONTAINER_OF(node, struct cluster_link, node)->tried = false;
    }
}

/* Adds a hint to the connection error if a broker's advertised address has never been reachable.
 * This usually means that advertised.listeners is wrong for the client's network. */
static void explain_advertised(struct cluster_link *link)
{
    const struct cluster *c = link->cluster;
    struct err_text why = link->why;
    for (size_t i = 0; i < c->node_count; i++) {
        if (c->node_links[i] == link) {
            err_set(&link->why, "%s %d cannot be reached at the address it advertises: %s%s%s",
                    c->at_controllers ? "controller" : "broker", (int)c->nodes[i].id, why.text,
                    c->options.unreachable_hint != NULL ? "; " : "",
                    c->options.unreachable_hint != NULL ? c->options.unreachable_hint : "");
            return;
        }
    }
}

/* Records a connection failure, starts the backoff and fails the waiting requests. The transport is
 * already closed and the in-flight requests have failed. */
static void link_record_failure(struct cluster_link *link, enum link_state previous_state,
                                enum err error, const char *why, int64_t now_ms)
{
    struct cluster *c = link->cluster;
    bool was_ready = previous_state == LINK_READY;
    ASSERT(link->state == LINK_IDLE && link->conn == NULL && link->handle == NULL);
    client_err_of_peer(&link->why, link->name, why);
    if (!link->was_ready && previous_state == LINK_CONNECTING && error != ERR_ACCESS &&
        !link->bootstrap) {
        explain_advertised(link);
    }
    link->error = error;
    link->is_surveyed = false;
    link->address_stale = true;
    link->backoff_ms = link->backoff_ms > 0 ? link->backoff_ms * 2 : c->options.backoff_ms;
    link->backoff_ms = MIN(link->backoff_ms, c->options.backoff_limit_ms);
    bool denied = error == ERR_ACCESS && !was_ready;
    link->retry_ms = now_ms + (denied ? CLUSTER_AUTH_BACKOFF_MS : link->backoff_ms);
    link->auth_failed =
        denied || (error == ERR_UNSUPPORTED && !was_ready && c->options.create_sasl != NULL);
    discovery_on_disconnect(link);
    LIST_FOREACH_ENTRY(pending, &c->waiting, struct pending_request, node) {
        if (pending->link == link) {
            pending_fail(pending, error, 0, link->why.text);
        }
    }
    if (!was_ready) {
        link->tried = true;
        link->tried_ms = now_ms;
        fail_if_all_tried(c, error);
    }
}

/* Removes the connection from its pool entry and returns it. This is done before its requests are
 * failed, so that their callbacks see the broker as disconnected. */
static struct client_conn *link_detach(struct cluster_link *link)
{
    struct client_conn *conn = link->conn;
    ASSERT(conn != NULL && link->handle == NULL);
    link->conn = NULL;
    link->state = LINK_IDLE;
    identity_forget(link);
    return conn;
}

/* Closes the connection after an error or a timeout, and fails its requests. */
static void link_fail(struct cluster_link *link, enum err error, const char *why, int64_t now_ms)
{
    enum link_state previous_state = link->state;
    link_close(link);
    struct client_conn *conn = link_detach(link);
    struct err_text sasl_hint;
    if (error == ERR_CLOSED && client_conn_outstanding(conn) > 0 &&
        client_conn_may_need_sasl(conn)) {
        err_set(&sasl_hint,
                "%s after the first request was sent: the listener may require SASL (set "
                "security.protocol to SASL_PLAINTEXT or SASL_SSL)",
                why);
        why = sasl_hint.text;
    }
    client_conn_closed(conn, error, why);
    client_conn_free(conn);
    link_record_failure(link, previous_state, error, why, now_ms);
}

void cluster_abandon_requests(struct cluster *c, int32_t broker_id, int64_t now_ms)
{
    const struct client_conn *conn = cluster_conn(c, broker_id);
    struct cluster_link *busy =
        LIST_FIND(link, &c->links, struct cluster_link, node, link->conn == conn);
    if (conn != NULL && busy != NULL && client_conn_outstanding(conn) > 0) {
        link_fail(busy, ERR_TIMEOUT, "no response in time", now_ms);
    }
}

void cluster_link_closed(struct cluster_link *link, enum err reason, const char *why,
                         int64_t now_ms)
{
    struct cluster *c = link->cluster;
    ASSERT(link->state != LINK_IDLE && why != NULL);
    link->handle = NULL;
    link_fail(link, reason != ERR_NONE ? reason : ERR_CLOSED, why, now_ms);
    cluster_tick(c, now_ms);
}

void cluster_link_frame(struct cluster_link *link, struct buf *frame, int64_t now_ms)
{
    struct cluster *c = link->cluster;
    ASSERT(link->state == LINK_HANDSHAKING || link->state == LINK_READY);
    struct err_text why;
    c->now_ms = now_ms;
    enum err e = client_conn_frame(link->conn, frame, now_ms, &why);
    if (e != ERR_NONE) {
        link_fail(link, e, why.text, now_ms);
    }
    cluster_tick(c, now_ms);
}

bool cluster_link_partial_frame(struct cluster_link *link, size_t received_bytes, int64_t now_ms)
{
    ASSERT(link->state == LINK_HANDSHAKING || link->state == LINK_READY);
    return client_conn_partial_frame(link->conn, received_bytes, now_ms);
}

/* Counting the in-flight requests avoids a hung broker, whose offset the others soon reach. */
static bool is_better(const struct cluster_link *link, const struct cluster_link *other)
{
    if (identity_is_doubtful(link) != identity_is_doubtful(other)) {
        return identity_is_doubtful(other);
    }
    if (link->cluster->options.prefers_newest_metadata &&
        link->metadata_offset != other->metadata_offset) {
        return link->metadata_offset > other->metadata_offset;
    }
    return client_conn_outstanding(link->conn) < client_conn_outstanding(other->conn);
}

struct cluster_link *links_choose_any(struct cluster *c)
{
    struct cluster_link *best = NULL;
    LIST_FOREACH_ENTRY(link, &c->links, struct cluster_link, node) {
        if (link->state == LINK_READY && is_candidate(link) &&
            (best == NULL || is_better(link, best))) {
            best = link;
        }
    }
    return best;
}

static bool is_preferred(const struct cluster_link *link)
{
    const struct client_address *preferred = link->cluster->options.preferred;
    return preferred != NULL && preferred->port == link->port &&
           strcmp(preferred->host, link->host) == 0;
}

void links_connect_any(struct cluster *c, int64_t now_ms)
{
    struct cluster_link *next = NULL;
    bool busy = false;
    size_t count = 0;
    LIST_FOREACH_ENTRY(link, &c->links, struct cluster_link, node) {
        busy = busy || link->state == LINK_CONNECTING || link->state == LINK_HANDSHAKING;
        count += link->bootstrap;
        if ((next == NULL || is_preferred(link)) && is_candidate(link) && !link->tried &&
            link->state == LINK_IDLE && now_ms >= link->retry_ms) {
            next = link;
        }
    }
    if (next != NULL && (!busy || now_ms >= c->next_attempt_ms)) {
        c->next_attempt_ms = now_ms + stagger_delay_ms(count);
        link_connect(next, now_ms);
    }
}

/* Returns true if the pool entry can be freed: no request uses it, and its address is neither a
 * bootstrap server nor a current broker. */
static bool is_retired(const struct cluster_link *link)
{
    if (is_candidate(link) || (link->conn != NULL && client_conn_outstanding(link->conn) > 0)) {
        return false;
    }
    return LIST_FIND(request, &link->cluster->waiting, struct pending_request, node,
                     request->link == link) == NULL;
}

static void link_tick(struct cluster_link *link, int64_t now_ms)
{
    struct err_text why;
    if (link->state == LINK_CONNECTING && now_ms >= link->deadline_ms) {
        err_set(&why, "%s: no connection within %" PRId64 " ms", link->name,
                link->cluster->options.connect_ms);
        link_fail(link, ERR_TIMEOUT, why.text, now_ms);
    } else if (now_ms >= link->identity.reconnect_ms && client_conn_outstanding(link->conn) == 0) {
        link_fail(link, ERR_STALE, "the address leads to another node", now_ms);
    } else if (link->state == LINK_HANDSHAKING || link->state == LINK_READY) {
        enum err e = client_conn_tick(link->conn, now_ms, &why);
        if (e != ERR_NONE) {
            link_fail(link, e, why.text, now_ms);
        }
    }
}

void links_tick(struct cluster *c, int64_t now_ms)
{
    LIST_FOREACH_ENTRY(link, &c->links, struct cluster_link, node) {
        link_tick(link, now_ms);
        if (is_retired(link)) {
            link_free(link);
        }
    }
}

int64_t links_next_deadline(const struct cluster *c)
{
    int64_t due = c->survey_wake_ms;
    LIST_FOREACH_ENTRY(link, &c->links, const struct cluster_link, node) {
        if (link->state == LINK_CONNECTING) {
            due = MIN(due, link->deadline_ms);
        } else if (link->state == LINK_IDLE) {
            bool may_connect = !list_empty(&c->waiting) && link->retry_ms > c->now_ms;
            due = may_connect ? MIN(due, link->retry_ms) : due;
        } else {
            due = MIN(due, client_conn_next_deadline(link->conn));
        }
    }
    int64_t stagger_ms = c->next_attempt_ms;
    return c->needs_any_broker && stagger_ms > c->now_ms ? MIN(due, stagger_ms) : due;
}
