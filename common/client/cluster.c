/* Routes requests to brokers.
 *
 * Happy path: cluster_send adds the request to `waiting`. The next tick finds the target broker
 * (broker_discovery.c), connects if necessary (connection_pool.c), and sends the request once the
 * connection is ready. The response is passed to `done`.
 *
 * Failure modes: a waiting request fails on a timeout, a failed connection or lookup, or the lack
 * of a common API version. It moves to `failed` and is completed at the end of the tick, when no
 * list is being iterated. Once a request is sent, its connection reports any failure. */
#include "common/client/cluster.h"

#include "common/client/cluster_internal.h"

struct cluster_options cluster_options_default(void)
{
    return (struct cluster_options){
        .client_id = NULL, .connect_ms = 10000, .backoff_ms = 100, .backoff_limit_ms = 2000};
}

enum err cluster_new(const char *bootstrap, const struct cluster_options *options,
                     const struct cluster_transport *transport, void *transport_ctx,
                     struct cluster **out, struct err_text *text)
{
    ASSERT(options->connect_ms > 0 && options->backoff_ms > 0);
    ASSERT(options->backoff_limit_ms >= options->backoff_ms);
    struct cluster *c = MEM_NEW(struct cluster, .transport = transport,
                                .transport_ctx = transport_ctx, .options = *options);
    c->client_id = options->client_id != NULL ? mem_strdup(options->client_id) : NULL;
    c->options.client_id = c->client_id;
    c->controller_id = -1;
    c->survey_wake_ms = INT64_MAX;
    list_init(&c->links);
    list_init(&c->waiting);
    list_init(&c->sent);
    list_init(&c->failed);
    enum err e = bootstrap_parse(c, bootstrap, text);
    if (e != ERR_NONE) {
        cluster_free(c);
        return e;
    }
    *out = c;
    return ERR_NONE;
}

static void pending_free(struct pending_request *pending)
{
    ASSERT(!heap_node_linked(&pending->due));
    mem_free(pending->why);
    mem_free(pending);
}

static void free_requests(struct cluster *c, struct list *requests)
{
    LIST_DRAIN(pending, requests, struct pending_request, node) {
        if (heap_node_linked(&pending->due)) {
            heap_remove(&c->due, &pending->due);
        }
        pending_free(pending);
    }
}

void cluster_free(struct cluster *c)
{
    if (c == NULL) {
        return;
    }
    discovery_free(c);
    LIST_FOREACH(node, &c->links) {
        link_free(CONTAINER_OF(node, struct cluster_link, node));
    }
    free_requests(c, &c->waiting);
    free_requests(c, &c->sent);
    free_requests(c, &c->failed);
    heap_free(&c->due);
    mem_free(c->id);
    mem_free(c->client_id);
    mem_free(c);
}

void pending_new(struct cluster *c, struct cluster_target target,
                 const struct client_request *request, int64_t now_ms)
{
    ASSERT(request->timeout_ms > 0 && request->done != NULL);
    ASSERT(request->body != NULL || request->build_body != NULL);
    struct pending_request *pending =
        MEM_NEW(struct pending_request, .cluster = c, .request = *request, .kind = target.kind,
                .broker_id = target.broker_id, .deadline_ms = now_ms + request->timeout_ms,
                .lookups_seen = c->lookups, .created_ms = now_ms);
    if (target.kind == CLUSTER_COORDINATOR) {
        ASSERT(target.group != NULL);
        pending->coordinator = discovery_get_coordinator(c, target.group);
    }
    list_push(&c->waiting, &pending->node);
    heap_push(&c->due, &pending->due, pending->deadline_ms);
    c->dirty = true;
}

void cluster_send(struct cluster *c, struct cluster_target target,
                  const struct client_request *request, int64_t now_ms)
{
    ASSERT(wire_api_of(request->api_key) != NULL);
    pending_new(c, target, request, now_ms);
}

static void pending_unqueue(struct pending_request *pending)
{
    ASSERT(heap_node_linked(&pending->due));
    heap_remove(&pending->cluster->due, &pending->due);
    list_remove(&pending->node);
    pending->link = NULL;
}

void pending_fail(struct pending_request *pending, enum err error, enum kafka_error kafka_error,
                  const char *why)
{
    ASSERT(error != ERR_NONE);
    pending_unqueue(pending);
    pending->error = error;
    pending->kafka_error = kafka_error;
    pending->why = mem_strdup(why);
    list_push(&pending->cluster->failed, &pending->node);
}

/* Runs the callback of each request that failed while it was waiting for a connection. None of
 * these requests reached a broker, so their results have not_sent set. */
static void complete_failed(struct cluster *c)
{
    LIST_DRAIN(pending, &c->failed, struct pending_request, node) {
        struct client_result result = {.error = pending->error,
                                       .error_message = pending->why,
                                       .not_sent = true,
                                       .kafka_error = pending->kafka_error};
        pending->request.done(pending->request.ctx, &result);
        pending_free(pending);
    }
}

static void pending_on_response(void *ctx, const struct client_result *result)
{
    struct pending_request *pending = ctx;
    const struct cluster_options *options = &pending->cluster->options;
    struct client_result rejection = {.error = ERR_TOO_LARGE, .version = result->version};
    list_remove(&pending->node);
    if (result->response != NULL && options->check_response != NULL) {
        rejection.error_message =
            options->check_response(pending->request.api_key, result->version, result->response);
        result = rejection.error_message != NULL ? &rejection : result;
    }
    if (result->response != NULL) {
        discovery_apply_response(pending->cluster, pending->request.api_key, result->response);
    }
    if (result->response != NULL && pending->request.api_key == WIRE_API_VERSIONS) {
        survey_note_versions(pending->link, result->response);
    }
    pending->request.done(pending->request.ctx, result);
    pending_free(pending);
}

static const void *pending_build_body(void *ctx, int16_t version)
{
    struct pending_request *pending = ctx;
    return pending->request.build_body(pending->request.ctx, version);
}

static void pending_dispatch(struct pending_request *pending, struct cluster_link *link,
                             int64_t now_ms)
{
    struct client_request r = pending->request;
    r.done = pending_on_response;
    r.ctx = pending;
    r.build_body = pending->request.build_body != NULL ? pending_build_body : NULL;
    r.timeout_ms = pending->deadline_ms - now_ms;
    ASSERT(r.timeout_ms > 0 && link->state == LINK_READY);
    struct err_text why;
    enum err e = client_conn_send(link->conn, &r, now_ms, &why);
    if (e != ERR_NONE) {
        pending_fail(pending, e, 0, why.text);
        return;
    }
    pending_unqueue(pending);
    pending->link = link;
    list_push(&pending->cluster->sent, &pending->node);
}

static void pending_dispatch_if_verified(struct pending_request *pending, struct cluster_link *link,
                                         int64_t now_ms)
{
    int32_t id =
        pending->coordinator != NULL ? pending->coordinator->broker_id : pending->broker_id;
    struct err_text why;
    switch (pending->kind == CLUSTER_ANY ? IDENTITY_ACCEPTED : identity_judge(link, id)) {
    case IDENTITY_ACCEPTED:
        pending_dispatch(pending, link, now_ms);
        break;
    case IDENTITY_UNKNOWN:
        pending->link = link;
        break;
    case IDENTITY_MISROUTED:
        pending_fail(pending, identity_describe_error(link, id, &why), 0, why.text);
        break;
    }
}

/* Sends a queued request if its broker is connected. Otherwise starts discovering or connecting to
 * that broker. */
static void pending_step(struct pending_request *pending, int64_t now_ms)
{
    struct cluster_link *link = discovery_resolve(pending, now_ms);
    if (link == NULL) {
        /* The target broker is not known yet, or no broker is connected. Keep the request
         * queued. */
        pending->link = NULL;
    } else if (link->state == LINK_READY) {
        pending_dispatch_if_verified(pending, link, now_ms);
    } else if (link->auth_failed && now_ms < link->retry_ms &&
               pending->cluster->options.prefers_newest_metadata) {
        /* A survey may have started the long backoff, which must not look like a timeout. */
        pending_fail(pending, link->error, 0, link->why.text);
    } else {
        pending->link = link;
        link_ensure_connecting(link, now_ms);
    }
}

static void pending_expire(struct pending_request *pending)
{
    const struct wire_api *api = wire_api_of(pending->request.api_key);
    struct err_text why;
    if (pending->link != NULL && pending->link->why.text[0] != '\0') {
        err_set(&why, "%s", pending->link->why.text);
    } else if (pending->link != NULL) {
        err_set(&why, "%s: no connection within %" PRId64 " ms", pending->link->name,
                pending->request.timeout_ms);
    } else if (links_choose_any(pending->cluster) != NULL) {
        err_set(&why, "could not find the target broker within %" PRId64 " ms",
                pending->request.timeout_ms);
    } else {
        links_describe_errors(pending->cluster, &why);
    }
    err_wrap(&why, "%s", api->name);
    pending_fail(pending, ERR_TIMEOUT, 0, why.text);
}

/* The lookup of a request's target may be waiting behind a throttle. */
static void postpone_waiting(struct cluster *c, int64_t now_ms)
{
    int64_t until_ms = cluster_throttled_until(c);
    if (until_ms <= now_ms) {
        return;
    }
    LIST_FOREACH_ENTRY(pending, &c->waiting, struct pending_request, node) {
        int64_t start_ms = MIN(until_ms, pending->created_ms + CLIENT_MAX_THROTTLE_MS);
        if (pending->link == NULL || pending->link->state == LINK_READY) {
            pending->deadline_ms =
                MAX(pending->deadline_ms, start_ms + pending->request.timeout_ms);
            heap_remove(&c->due, &pending->due);
            heap_push(&c->due, &pending->due, pending->deadline_ms);
        }
    }
}

static void process_waiting(struct cluster *c, int64_t now_ms)
{
    c->needs_any_broker = false;
    c->needs_metadata = false;
    c->survey_wake_ms = INT64_MAX;
    identity_verify_all(c, now_ms);
    bool again = true;
    while (again) { /* repeat if this pass queued Metadata or FindCoordinator requests */
        c->dirty = false;
        LIST_FOREACH(node, &c->waiting) {
            pending_step(CONTAINER_OF(node, struct pending_request, node), now_ms);
        }
        again = discovery_start(c, now_ms) || c->dirty;
    }
    LIST_FOREACH_ENTRY(link, &c->links, struct cluster_link, node) {
        if (link->is_surveyed) {
            link_ensure_connecting(link, now_ms);
        }
    }
    if (c->needs_any_broker) {
        links_connect_any(c, now_ms);
    }
}

void cluster_tick(struct cluster *c, int64_t now_ms)
{
    c->now_ms = now_ms;
    links_tick(c, now_ms);
    struct heap_node *first;
    while ((first = heap_first(&c->due)) != NULL && first->key <= now_ms) {
        pending_expire(CONTAINER_OF(first, struct pending_request, due));
    }
    process_waiting(c, now_ms);
    postpone_waiting(c, now_ms);
    complete_failed(c);
}

int64_t cluster_next_deadline(const struct cluster *c)
{
    if (c->dirty || !list_empty(&c->failed)) {
        return INT64_MIN;
    }
    const struct heap_node *first = heap_first(&c->due);
    int64_t links_ms = links_next_deadline(c);
    return first != NULL && first->key < links_ms ? first->key : links_ms;
}

void cluster_forget_coordinator(struct cluster *c, const char *group)
{
    struct coordinator *co = HASH_GET(c->coordinators, group, strlen(group));
    if (co != NULL) {
        co->broker_id = -1;
    }
}

const struct cluster_node *cluster_brokers(const struct cluster *c, size_t *count)
{
    *count = c->node_count;
    return c->nodes;
}

const char *cluster_id(const struct cluster *c)
{
    return c->id;
}

int32_t cluster_controller_id(const struct cluster *c)
{
    return c->controller_id;
}

bool cluster_uses_controller_endpoints(const struct cluster *c)
{
    return c->at_controllers;
}

const struct client_conn *cluster_conn(const struct cluster *c, int32_t broker_id)
{
    int at = discovery_find_broker(c, broker_id);
    return at >= 0 && c->node_links[at]->state == LINK_READY &&
                   identity_judge(c->node_links[at], broker_id) != IDENTITY_MISROUTED
               ? c->node_links[at]->conn
               : NULL;
}

enum err cluster_connect_error(const struct cluster *c, int32_t broker_id, struct err_text *text)
{
    int at = discovery_find_broker(c, broker_id);
    if (at >= 0 && identity_judge(c->node_links[at], broker_id) == IDENTITY_MISROUTED) {
        return identity_describe_error(c->node_links[at], broker_id, text);
    }
    err_set(text, "%s", at < 0 ? "" : c->node_links[at]->why.text);
    return at < 0 ? ERR_NONE : c->node_links[at]->error;
}

int64_t cluster_newest_metadata_offset(const struct cluster *c)
{
    int64_t newest = -1;
    LIST_FOREACH_ENTRY(link, &c->links, const struct cluster_link, node) {
        newest = link->state == LINK_READY && !identity_is_doubtful(link)
                     ? MAX(newest, link->metadata_offset)
                     : newest;
    }
    return newest;
}

int64_t cluster_throttled_until(const struct cluster *c)
{
    int64_t until_ms = INT64_MIN;
    LIST_FOREACH_ENTRY(link, &c->links, const struct cluster_link, node) {
        if (link->conn != NULL) {
            until_ms = MAX(until_ms, client_conn_throttled_until(link->conn));
        }
    }
    return until_ms;
}

bool cluster_unreachable(const struct cluster *c, struct err_text *text)
{
    if (c->unreachable) {
        links_describe_errors(c, text);
    }
    return c->unreachable;
}

bool cluster_auth_failed(const struct cluster *c)
{
    return c->unreachable &&
           LIST_FIND(link, &c->links, const struct cluster_link, node,
                     (link->bootstrap || link->known) && !link->auth_failed) == NULL;
}
