/* Discovery of brokers and group coordinators.
 *
 * Every Metadata and DescribeCluster response replaces the broker table. The client requests
 * metadata itself when a target broker is unknown, or when its connection failed and its address
 * may have changed. A group's coordinator is looked up on demand, and cached until its connection
 * closes or the caller discards it. A failed lookup fails the requests that wait for it, except
 * that a lookup that timed out is retried. */
#include "common/client/cluster_internal.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/metadata.h"

int discovery_find_broker(const struct cluster *c, int32_t id)
{
    return FIND_INDEX(i, c->node_count, c->nodes[i].id == id);
}

static void clear_broker_table(struct cluster *c)
{
    for (size_t i = 0; i < c->node_count; i++) {
        c->node_links[i]->known = false;
        mem_free((void *)(uintptr_t)c->nodes[i].rack);
    }
    MEM_FREE_AND_NULL(c->nodes);
    MEM_FREE_AND_NULL(c->node_links);
    c->node_count = 0;
}

static char *dup_str(struct wire_str s)
{
    ASSERT(s.size <= 0 || s.data != NULL);
    return s.size < 0 ? NULL : str_from_bytes(s.data, (size_t)s.size);
}

static void put_broker(struct cluster *c, int32_t id, struct wire_str host, int32_t port,
                       struct wire_str rack)
{
    if (host.size <= 0 || port <= 0 || port > UINT16_MAX || id < 0) {
        return; /* ignore a broker with an invalid ID, host or port */
    }
    AUTO_FREE char *name = dup_str(host);
    struct cluster_link *link = link_get(c, name, (uint16_t)port);
    int at = discovery_find_broker(c, id);
    if (at >= 0) {
        c->node_links[at]->known = false;
        mem_free((void *)(uintptr_t)c->nodes[at].rack);
    } else {
        at = (int)c->node_count++;
        c->nodes = mem_realloc(c->nodes, c->node_count * sizeof *c->nodes);
        c->node_links = mem_realloc(c->node_links, c->node_count * sizeof(struct cluster_link *));
        while (at > 0 && c->nodes[at - 1].id > id) {
            c->nodes[at] = c->nodes[at - 1];
            c->node_links[at] = c->node_links[at - 1];
            at--;
        }
    }
    ASSERT(at >= 0 && (size_t)at < c->node_count);
    link->address_stale = false;
    c->node_links[at] = link;
    c->nodes[at] = (struct cluster_node){
        .id = id, .host = link->host, .port = link->port, .rack = dup_str(rack)};
    for (size_t i = 0; i < c->node_count; i++) {
        /* Mark every current broker's address as in use. The updated broker's old address may still
         * belong to another broker. */
        c->node_links[i]->known = true;
    }
}

static void update_cluster_ids(struct cluster *c, struct wire_str cluster_id, int32_t controller_id)
{
    if (cluster_id.size >= 0 && (c->id == NULL || !wire_str_is(cluster_id, c->id))) {
        LIST_FOREACH_ENTRY(link, &c->links, struct cluster_link, node) {
            identity_forget(link);
        }
        mem_free(c->id);
        c->id = dup_str(cluster_id);
    }
    c->controller_id = controller_id;
}

static void apply_metadata(struct cluster *c, const struct metadata_response *r)
{
    if (r->error_code != KAFKA_NONE) {
        return;
    }
    if (r->brokers.count > 0) { /* a starting broker may list no brokers; keep the old table then */
        clear_broker_table(c);
    }
    FOR_EACH_ITEM(b, r->brokers) {
        put_broker(c, b->node_id, b->host, b->port, b->rack);
    }
    update_cluster_ids(c, r->cluster_id, r->controller_id);
}

static void apply_describe_cluster(struct cluster *c, const struct describe_cluster_response *r)
{
    int8_t expected_type = c->at_controllers ? ENDPOINT_CONTROLLERS : ENDPOINT_BROKERS;
    if (r->error_code != KAFKA_NONE || r->endpoint_type != expected_type) {
        return;
    }
    if (r->brokers.count > 0) {
        clear_broker_table(c);
    }
    FOR_EACH_ITEM(b, r->brokers) {
        if (!b->is_fenced) {
            put_broker(c, b->broker_id, b->host, b->port, b->rack);
        }
    }
    update_cluster_ids(c, r->cluster_id, r->controller_id);
}

void discovery_apply_response(struct cluster *c, int16_t api_key, const void *response)
{
    if (api_key == WIRE_METADATA) {
        apply_metadata(c, response);
    } else if (api_key == WIRE_DESCRIBE_CLUSTER) {
        apply_describe_cluster(c, response);
    }
}

static int16_t metadata_api(const struct cluster *c)
{
    return c->at_controllers ? WIRE_DESCRIBE_CLUSTER : WIRE_METADATA;
}

static void metadata_done(void *ctx, const struct client_result *result)
{
    struct cluster *c = ctx;
    ASSERT(c->metadata_in_flight);
    c->metadata_in_flight = false;
    enum err error = result->error;
    enum kafka_error code = result->kafka_error;
    struct err_text why;
    err_set(&why, "%s", result->error_message);
    if (result->response != NULL) {
        code = c->metadata_api == WIRE_DESCRIBE_CLUSTER
                   ? ((const struct describe_cluster_response *)result->response)->error_code
                   : ((const struct metadata_response *)result->response)->error_code;
        error = code != KAFKA_NONE ? ERR_BUSY : ERR_NONE;
        err_set(&why, "cannot fetch broker metadata: %s", kafka_error_name(code));
    }
    c->lookups += error == ERR_NONE;
    bool other_api = error == ERR_UNSUPPORTED && c->metadata_api != metadata_api(c);
    if (error == ERR_TIMEOUT || other_api) {
        c->dirty = true;
        return;
    }
    LIST_FOREACH_ENTRY(pending, &c->waiting, struct pending_request, node) {
        if (pending->needs_metadata && error != ERR_NONE) {
            pending_fail(pending, error, code, why.text);
        }
    }
}

static void request_metadata(struct cluster *c, int64_t now_ms)
{
    /* Request metadata for no topics, because only the broker list is needed. An empty topic list
     * requires Metadata v1, and listing controllers requires DescribeCluster v1. */
    wire_defaults(&wire_metadata_request, &c->metadata_request);
    ASSERT(c->metadata_request.topics.count == 0);
    wire_defaults(&wire_describe_cluster_request, &c->controllers_request);
    c->controllers_request.endpoint_type = ENDPOINT_CONTROLLERS;
    c->metadata_api = metadata_api(c);
    const void *body = c->metadata_api == WIRE_METADATA ? (const void *)&c->metadata_request
                                                        : &c->controllers_request;
    struct client_request r =
        client_request_of(c->metadata_api, body, c->options.connect_ms, metadata_done, c);
    r.min_version = 1;
    c->metadata_in_flight = true;
    pending_new(c, cluster_any(), &r, now_ms);
}

struct coordinator *discovery_get_coordinator(struct cluster *c, const char *group)
{
    struct coordinator *co = HASH_GET(c->coordinators, group, strlen(group));
    if (co == NULL) {
        co = MEM_NEW(struct coordinator, .cluster = c, .group = mem_strdup(group), .broker_id = -1);
        HASH_ADD_KEYPTR(hh, c->coordinators, co->group, strlen(co->group), co);
    }
    return co;
}

void discovery_free(struct cluster *c)
{
    HASH_FOREACH(co, c->coordinators) {
        HASH_DEL(c->coordinators, co);
        mem_free(co->group);
        mem_free(co);
    }
    clear_broker_table(c);
}

void discovery_on_disconnect(struct cluster_link *link)
{
    struct cluster *c = link->cluster;
    HASH_FOREACH(co, c->coordinators) {
        int at = discovery_find_broker(c, co->broker_id);
        if (at >= 0 && c->node_links[at] == link) {
            co->broker_id = -1;
        }
    }
}

static const void *build_find_coordinator(void *ctx, int16_t version)
{
    struct coordinator *co = ctx;
    wire_defaults(&wire_find_coordinator_request, &co->request);
    co->key = wire_str(co->group);
    if (version >= 4) { /* batched lookup (KIP-699) */
        co->request.coordinator_keys.items = &co->key;
        co->request.coordinator_keys.count = 1;
    } else {
        co->request.key = co->key;
    }
    return &co->request;
}

static void fail_group(const struct coordinator *co, enum err error, enum kafka_error code,
                       const char *why)
{
    LIST_FOREACH_ENTRY(pending, &co->cluster->waiting, struct pending_request, node) {
        if (pending->coordinator == co) {
            pending_fail(pending, error, code, why);
        }
    }
}

static enum err error_of_code(enum kafka_error code)
{
    switch (code) {
    case KAFKA_COORDINATOR_NOT_AVAILABLE:
    case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
    case KAFKA_NOT_COORDINATOR:
        return ERR_BUSY;
    case KAFKA_GROUP_AUTHORIZATION_FAILED:
        return ERR_ACCESS;
    default:
        return ERR_INVALID;
    }
}

static void coordinator_done(void *ctx, const struct client_result *result)
{
    struct coordinator *co = ctx;
    ASSERT(co->lookup_in_flight);
    co->lookup_in_flight = false;
    if (result->error == ERR_TIMEOUT) {
        co->cluster->dirty = true;
        return;
    }
    if (result->response == NULL) {
        fail_group(co, result->error, result->kafka_error, result->error_message);
        return;
    }
    const struct find_coordinator_response *r = result->response;
    struct find_coordinator_response_coordinator found = {.node_id = r->node_id,
                                                          .host = r->host,
                                                          .port = r->port,
                                                          .error_code = r->error_code,
                                                          .error_message = r->error_message};
    if (result->version >= 4 && r->coordinators.count == 1) {
        found = r->coordinators.items[0];
    } else if (result->version >= 4) {
        found.error_code = KAFKA_UNKNOWN_SERVER_ERROR;
    }
    if (found.error_code != KAFKA_NONE) {
        struct err_text why;
        err_set(&why, "cannot find the coordinator of group %s: %s", co->group,
                kafka_error_name(found.error_code));
        fail_group(co, error_of_code(found.error_code), found.error_code, why.text);
        return;
    }
    co->broker_id = found.node_id;
    struct cluster *c = co->cluster;
    int at = discovery_find_broker(c, found.node_id);
    struct wire_str rack = at >= 0 ? wire_str(c->nodes[at].rack) : WIRE_STR_NULL;
    /* Copy the rack name, because put_broker frees the broker's old entry. */
    AUTO_FREE char *rack_copy = dup_str(rack);
    put_broker(c, found.node_id, found.host, found.port, wire_str(rack_copy));
}

static void request_coordinator(struct coordinator *co, int64_t now_ms)
{
    struct cluster *c = co->cluster;
    struct client_request r =
        client_request_of(WIRE_FIND_COORDINATOR, NULL, c->options.connect_ms, coordinator_done, co);
    ASSERT(!co->lookup_in_flight);
    r.build_body = build_find_coordinator;
    co->lookup_in_flight = true;
    pending_new(c, cluster_any(), &r, now_ms);
}

static struct cluster_link *resolve_broker(struct pending_request *pending, int32_t id)
{
    struct cluster *c = pending->cluster;
    int at = discovery_find_broker(c, id);
    if (at >= 0 && (c->node_links[at]->state == LINK_READY || !c->node_links[at]->address_stale)) {
        return c->node_links[at];
    }
    if (at < 0 && c->lookups != pending->lookups_seen) {
        struct err_text why;
        err_set(&why, "broker %d is not in the cluster: it is offline or does not exist", (int)id);
        pending_fail(pending, ERR_NOT_FOUND, 0, why.text);
        return NULL;
    }
    pending->needs_metadata = true;
    c->needs_metadata = true;
    return NULL;
}

/* Source: the calls of Kafka's admin client that use its ControllerNodeProvider. */
static bool needs_controller(const struct pending_request *pending)
{
    static const int16_t keys[] = {WIRE_CREATE_TOPICS,
                                   WIRE_DELETE_TOPICS,
                                   WIRE_CREATE_PARTITIONS,
                                   WIRE_ELECT_LEADERS,
                                   WIRE_ALTER_PARTITION_REASSIGNMENTS,
                                   WIRE_LIST_PARTITION_REASSIGNMENTS,
                                   WIRE_ALTER_USER_SCRAM_CREDENTIALS,
                                   WIRE_UPDATE_FEATURES};
    return pending->cluster->lacks_forwarding &&
           ARRAY_CONTAINS(keys, ARRAY_LENGTH(keys), pending->request.api_key);
}

struct cluster_link *discovery_resolve(struct pending_request *pending, int64_t now_ms)
{
    struct cluster *c = pending->cluster;
    pending->needs_metadata = false;
    /* The controller may have moved since the last request, so each one looks it up. */
    if (needs_controller(pending) && c->lookups == pending->lookups_seen) {
        pending->needs_metadata = c->needs_metadata = true;
        return NULL;
    }
    if (needs_controller(pending) && discovery_find_broker(c, c->controller_id) >= 0) {
        pending->kind = CLUSTER_BROKER;
        pending->broker_id = c->controller_id;
    }
    if (pending->kind == CLUSTER_ANY) {
        struct cluster_link *link = links_choose_any(c);
        c->needs_any_broker = c->needs_any_broker || link == NULL;
        bool is_lookup = pending->request.done == metadata_done; /* The survey depends on it. */
        return link != NULL && !is_lookup && survey_delays_request(pending, link, now_ms) ? NULL
                                                                                          : link;
    }
    if (pending->kind == CLUSTER_BROKER) {
        return resolve_broker(pending, pending->broker_id);
    }
    ASSERT(pending->coordinator != NULL);
    if (pending->coordinator->broker_id >= 0) {
        return resolve_broker(pending, pending->coordinator->broker_id);
    }
    if (!pending->coordinator->lookup_in_flight) {
        request_coordinator(pending->coordinator, now_ms);
    }
    return NULL;
}

bool discovery_start(struct cluster *c, int64_t now_ms)
{
    bool wanted = c->needs_metadata && !c->metadata_in_flight;
    if (wanted) {
        request_metadata(c, now_ms);
    }
    c->needs_metadata = false;
    return wanted;
}
