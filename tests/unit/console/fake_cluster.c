#include "tests/unit/console/fake_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/describe_policies.h"
#include "common/wire/messages/describe_quorum.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/offset_fetch.h"

struct admin_client *fake;

enum err admin_client_new(struct uv_loop_s *loop, const char *bootstrap,
                          struct connection_options *connection, struct admin_client **out,
                          struct err_text *text)
{
    (void)bootstrap;
    (void)connection;
    (void)text;
    uv_idle_init(loop, &fake->idle);
    *out = fake;
    return ERR_NONE;
}

struct admin_client *admin_client_new_at(const struct admin_client *a, const char *host,
                                         int32_t port)
{
    (void)a, (void)host, (void)port;
    return NULL;
}

void admin_client_set_read_only(struct admin_client *a)
{
    a->read_only = true;
}

void admin_client_free(struct admin_client *a)
{
    if (a != NULL) {
        uv_close((uv_handle_t *)&a->idle, NULL);
    }
}

void admin_client_probe(struct admin_client *a, const char *host, uint16_t port)
{
    (void)a, (void)host, (void)port;
}

void admin_client_close_probes(struct admin_client *a)
{
    (void)a;
}

bool admin_client_auth_failed(const struct admin_client *a)
{
    (void)a;
    return false;
}

int16_t admin_client_max_version(UNUSED const struct admin_client *a, UNUSED int32_t broker,
                                 int16_t api_key)
{
    return wire_api_advertised_max(wire_api_of(api_key));
}

bool admin_client_is_throttled(UNUSED const struct admin_client *a, UNUSED int64_t grace_ms)
{
    return false;
}

bool admin_client_is_connected(const struct admin_client *a, int32_t broker)
{
    return broker != FOLLOWER || !a->follower_is_dead;
}

enum err admin_client_connect_error(UNUSED const struct admin_client *a, UNUSED int32_t broker,
                                    UNUSED struct err_text *text)
{
    return ERR_NONE;
}

int64_t admin_client_newest_metadata_offset(UNUSED const struct admin_client *a)
{
    return -1;
}

bool admin_client_is_unreachable(const struct admin_client *a, struct err_text *text)
{
    err_set(text, "%s", "1.2.3.4:9092: connection refused");
    return a->unreachable;
}

bool admin_client_uses_controllers(const struct admin_client *a, int32_t *active)
{
    *active = LEADER;
    return a->controllers && a->count > 0 && a->log[0].completed;
}

static void respond_metadata(const struct sent_request *q)
{
    static int32_t replicas[] = {LEADER, FOLLOWER, LEADER};
    struct metadata_response_broker brokers[] = {
        {.node_id = LEADER, .host = wire_str("a"), .port = 1, .rack = WIRE_STR_NULL},
        {.node_id = FOLLOWER, .host = wire_str("b"), .port = 1, .rack = WIRE_STR_NULL}};
    int32_t count = 1 + fake->partitions;
    struct metadata_response_partition *partitions = mem_array((size_t)count, sizeof *partitions);
    struct metadata_response_topic topic = {.name = wire_str("orders")};
    struct metadata_response r = {.cluster_id = wire_str("c")};
    for (int32_t i = 0; i < count; i++) {
        partitions[i].partition_index = i;
        partitions[i].leader_id = LEADER;
        partitions[i].replica_nodes.items = replicas + fake->follower_is_preferred;
        partitions[i].isr_nodes.items = replicas;
        partitions[i].isr_nodes.count = fake->isr_count;
        partitions[i].replica_nodes.count = 2;
    }
    topic.partitions.items = partitions;
    topic.partitions.count = count;
    r.topics.items = &topic;
    r.topics.count = 1;
    r.brokers.items = brokers;
    r.brokers.count = 2;
    q->request.done(q->request.ctx, &(struct client_result){.error_message = "", .response = &r});
    mem_free(partitions);
}

/* Reports log end offsets of 100 for the leader and 70 for the follower, and a high watermark of
 * 70. */
void respond_offsets(const struct sent_request *q)
{
    struct list_offsets_response_partition partition = {.offset = 0};
    struct list_offsets_response_topic topic = {.name = wire_str("orders")};
    struct list_offsets_response r = {0};
    if (q->timestamp == -1) {
        partition.offset = q->replica_id == -2 && q->broker == LEADER ? 100 : 70;
    }
    topic.partitions.items = &partition;
    topic.partitions.count = 1;
    r.topics.items = &topic;
    r.topics.count = 1;
    q->request.done(q->request.ctx, &(struct client_result){.error_message = "", .response = &r});
}

static void respond_listing(const struct sent_request *q)
{
    struct list_groups_response_group group = {
        .group_id = wire_str(q->broker == LEADER ? "one" : "two"),
        .group_state = wire_str("Stable"),
        .group_type = wire_str(q->broker == LEADER ? "classic" : "consumer")};
    struct list_groups_response r = {0};
    r.groups.items = &group;
    r.groups.count = 1;
    q->request.done(q->request.ctx, &(struct client_result){.error_message = "", .response = &r});
}

static void respond_committed(const struct sent_request *q)
{
    const struct offset_fetch_request *body = q->request.body;
    struct offset_fetch_response_group_partition partition = {.committed_offset = 50};
    struct offset_fetch_response_group_topic topic = {.name = wire_str("orders")};
    struct offset_fetch_response_group group = {.group_id = body->groups.items[0].group_id};
    struct offset_fetch_response r = {0};
    topic.partitions.items = &partition;
    topic.partitions.count = 1;
    group.topics.items = &topic;
    group.topics.count = 1;
    r.groups.items = &group;
    r.groups.count = 1;
    q->request.done(q->request.ctx, &(struct client_result){.error_message = "", .response = &r});
}

static void respond_members(const struct sent_request *q)
{
    const struct describe_groups_request *body = q->request.body;
    struct describe_groups_response_group group = {.group_id = body->groups.items[0],
                                                   .group_state = wire_str("Empty")};
    struct describe_groups_response r = {.groups = {&group, 1}};
    q->request.done(q->request.ctx, &(struct client_result){.error_message = "", .response = &r});
}

static void fail_request(const struct sent_request *q)
{
    q->request.done(q->request.ctx, &(struct client_result){.error = ERR_REFUSED,
                                                            .error_message = "connection refused"});
}

static void respond_quorum(const struct sent_request *q)
{
    struct describe_quorum_response_replica_state voter = {.replica_id = LEADER};
    struct describe_quorum_response_partition partition = {.leader_id = LEADER,
                                                           .current_voters = {&voter, 1}};
    struct describe_quorum_response_topic topic = {.partitions = {&partition, 1}};
    struct describe_quorum_response quorum = {.topics = {&topic, 1}};
    q->request.done(q->request.ctx,
                    &(struct client_result){.error_message = "", .response = &quorum});
}

/* Controllers serve DescribeCluster and DescribeQuorum, but not Metadata. */
static void respond_as_controller(const struct sent_request *q)
{
    struct client_result result = {.error = ERR_UNSUPPORTED, .error_message = "not served here"};
    struct describe_cluster_response cluster = {.cluster_id = wire_str("c"), .endpoint_type = 2};
    struct describe_quorum_response_partition partition = {.leader_id = LEADER};
    struct describe_quorum_response_topic topic = {.partitions = {&partition, 1}};
    struct describe_quorum_response quorum = {.topics = {&topic, 1}};
    if (q->request.api_key == WIRE_DESCRIBE_CLUSTER) {
        assert_int_equal(((const struct describe_cluster_request *)q->request.body)->endpoint_type,
                         2);
        result = (struct client_result){.error_message = "", .response = &cluster};
    } else if (q->request.api_key == WIRE_DESCRIBE_QUORUM) {
        assert_int_equal(q->broker, LEADER);
        result = (struct client_result){.error_message = "", .response = &quorum};
    }
    q->request.done(q->request.ctx, &result);
}

static void respond_statistics(const struct sent_request *q)
{
    struct client_result result = {.error = ERR_UNSUPPORTED, .error_message = "not supported"};
    struct describe_statistics_response r = {0};
    struct arena arena = {0};
    if (fake->statistics != NULL) {
        fake->statistics(q->broker, q->request.body, &r, &arena);
        result = (struct client_result){.error_message = "", .response = &r};
    }
    q->request.done(q->request.ctx, &result);
    arena_free(&arena);
}

static void on_idle(uv_idle_t *idle)
{
    struct admin_client *a = idle->data;
    uv_idle_stop(idle);
    /* Respond only to the requests logged so far. Those sent by the callbacks wait for the next
     * loop iteration. */
    int count = a->count;
    for (int i = 0; i < count; i++) {
        struct sent_request q = a->log[i];
        bool hangs = a->quorum_hangs && q.request.api_key == WIRE_DESCRIBE_QUORUM;
        bool is_local = q.request.api_key == WIRE_DESCRIBE_STATISTICS && a->statistics == NULL;
        if (q.completed || hangs || (a->follower_is_dead && q.broker == FOLLOWER && !is_local) ||
            ((a->first_hangs || a->first_fails_late) && i == 0)) {
            continue;
        }
        if (a->first_fails_late && !a->log[0].completed && q.request.api_key == WIRE_LIST_OFFSETS) {
            a->log[0].completed = true;
            fail_request(&a->log[0]);
        }
        a->log[i].completed = true;
        if (a->unreachable) {
            fail_request(&q);
        } else if (a->controllers) {
            respond_as_controller(&q);
        } else if (q.request.api_key == WIRE_METADATA) {
            respond_metadata(&q);
        } else if (q.request.api_key == WIRE_LIST_OFFSETS) {
            respond_offsets(&q);
        } else if (q.request.api_key == WIRE_DESCRIBE_STATISTICS) {
            respond_statistics(&q);
        } else if (q.request.api_key == WIRE_DESCRIBE_LINKS) {
            q.request.done(q.request.ctx,
                           &(struct client_result){.error = ERR_UNSUPPORTED,
                                                   .error_message = "not supported"});
        } else if (q.request.api_key == WIRE_DESCRIBE_POLICIES) {
            struct describe_policies_response none = {0};
            q.request.done(q.request.ctx,
                           &(struct client_result){.error_message = "", .response = &none});
        } else if (q.request.api_key == WIRE_LIST_GROUPS) {
            respond_listing(&q);
        } else if (q.request.api_key == WIRE_DESCRIBE_GROUPS && a->statistics != NULL) {
            respond_members(&q);
        } else if (q.request.api_key == WIRE_OFFSET_FETCH) {
            respond_committed(&q);
        } else if (q.request.api_key == WIRE_DESCRIBE_QUORUM && a->quorum) {
            respond_quorum(&q);
        } else {
            fail_request(&q);
        }
    }
}

void admin_client_send(struct admin_client *a, struct cluster_target target,
                       const struct client_request *request)
{
    assert_true(a->read_only); /* The poller must use a read-only client. */
    if (request->api_key == WIRE_API_VERSIONS) {
        return; /* A poll does not wait for its probes. */
    }
    struct sent_request *q = &a->log[a->count++];
    assert_true(a->count < MAX_REQUESTS);
    *q = (struct sent_request){
        .request = *request, .broker = target.broker_id, .at_ms = uv_now(a->idle.loop)};
    if (request->api_key == WIRE_LIST_OFFSETS) {
        const struct list_offsets_request *body = request->body;
        q->replica_id = body->replica_id;
        q->timestamp = body->topics.items[0].partitions.items[0].timestamp;
        q->partition_count = body->topics.items[0].partitions.count;
    }
    a->idle.data = a;
    uv_idle_start(&a->idle, on_idle);
}
