/* Tests DescribeTopicPartitions pagination and the authorized operations in describe responses. */
#include "tests/broker/single_broker_fixture.h"

#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/describe_topic_partitions.h"
#include "common/wire/messages/metadata.h"

enum { KEY = 75 };

static void create(struct raw_conn *c, const char *name, int32_t partitions)
{
    struct arena arena = {0};
    struct create_topics_request *request = request_new(19, &arena);
    request->topics.items = arena_array(&arena, 1, sizeof *request->topics.items);
    request->topics.count = 1;
    wire_struct_defaults(&wire_struct_create_topics_request_topic, &request->topics.items[0]);
    request->topics.items[0].name = wire_str(name);
    request->topics.items[0].num_partitions = partitions;
    request->topics.items[0].replication_factor = 1;
    const struct create_topics_response *response = raw_conn_call(c, 19, 7, request, &arena);
    assert_int_equal(response->topics.items[0].error_code, KAFKA_NONE);
    arena_free(&arena);
}

struct query {
    const char *names[4]; /* Topic names; an empty list requests all topics. */
    int32_t limit;
    const char *topic; /* The cursor's topic, or NULL for no cursor. */
    int32_t partition;
};

/* Checks one page. In `expected`, "a[0 1] b[!3] > u:0" means partitions 0 and 1 of topic a, error
 * code 3 for topic b, and a next cursor at partition 0 of topic u. */
static void expect_page(struct raw_conn *c, const struct query *query, const char *expected)
{
    struct arena arena = {0};
    struct describe_topic_partitions_request *request = request_new(KEY, &arena);
    request->topics.items = arena_array(&arena, 4, sizeof *request->topics.items);
    for (int i = 0; i < 4 && query->names[i] != NULL; i++) {
        request->topics.items[request->topics.count++].name = wire_str(query->names[i]);
    }
    if (query->limit != 0) {
        request->response_partition_limit = query->limit;
    }
    if (query->topic != NULL) {
        request->cursor = arena_alloc(&arena, sizeof *request->cursor);
        request->cursor->topic_name = wire_str(query->topic);
        request->cursor->partition_index = query->partition;
    }
    const struct describe_topic_partitions_response *response =
        raw_conn_call(c, KEY, 0, request, &arena);
    char shown[400] = "";
    size_t used = 0;
    for (int32_t i = 0; i < response->topics.count; i++) {
        const struct describe_topic_partitions_response_topic *topic = &response->topics.items[i];
        used += (size_t)snprintf(shown + used, sizeof shown - used, "%s%.*s[", i > 0 ? " " : "",
                                 topic->name.size, topic->name.data);
        for (int32_t k = 0; k < topic->partitions.count; k++) {
            const struct describe_topic_partitions_response_partition *part =
                &topic->partitions.items[k];
            used += (size_t)snprintf(shown + used, sizeof shown - used, "%s%d", k > 0 ? " " : "",
                                     part->partition_index);
            assert_int_equal(part->error_code, KAFKA_NONE);
            assert_int_equal(part->leader_id, 1);
            assert_int_equal(part->replica_nodes.count, 1);
            assert_int_equal(part->isr_nodes.count, 1);
            /* The ELR must be an empty list (count 0), not a null list (count -1). */
            assert_int_equal(part->eligible_leader_replicas.count, 0);
            assert_int_equal(part->last_known_elr.count, 0);
            assert_int_equal(part->offline_replicas.count, 0);
        }
        used += topic->error_code == 0 ? (size_t)snprintf(shown + used, sizeof shown - used, "]")
                                       : (size_t)snprintf(shown + used, sizeof shown - used, "!%d]",
                                                          topic->error_code);
        struct uuid none = {0};
        assert_int_equal(uuid_equal(&topic->topic_id, &none), topic->error_code != 0);
    }
    if (response->next_cursor != NULL) {
        snprintf(shown + used, sizeof shown - used, " > %.*s:%d",
                 response->next_cursor->topic_name.size, response->next_cursor->topic_name.data,
                 response->next_cursor->partition_index);
    }
    assert_string_equal(shown, expected);
    arena_free(&arena);
}

#define EXPECT_PAGE(c, expected, ...) expect_page(c, &(struct query){__VA_ARGS__}, expected)

void test_topic_pages(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(31, NULL);
    struct raw_conn *c = raw_conn_new(b);
    create(c, "a", 3);
    create(c, "u", 2);
    EXPECT_PAGE(c, "__consumer_offsets[0] a[0 1 2] t[0] u[0 1]", .limit = 0);
    EXPECT_PAGE(c, "a[0 1] > a:2", .limit = 2, .topic = "a");
    EXPECT_PAGE(c, "a[2] t[0] > u:0", .limit = 2, .topic = "a", .partition = 2);
    EXPECT_PAGE(c, "u[0 1]", .limit = 2, .topic = "u");
    EXPECT_PAGE(c, "a[0 1 2] > t:0", .limit = 3, .topic = "a");
    EXPECT_PAGE(c, "a[0] > a:1", .limit = -5, .topic = "a");
    EXPECT_PAGE(c, "a[] t[0] u[0 1]", .topic = "a", .partition = 9);
    /* If the cursor's topic does not exist, the page starts at the next topic in name order. */
    EXPECT_PAGE(c, "t[0] u[0 1]", .topic = "b");

    EXPECT_PAGE(c, "nowhere[!3] t[0] u[0 1]", .names = {"u", "t", "u", "nowhere"});
    EXPECT_PAGE(c, "b*d[!17] t[0]", .names = {"t", "b*d"});
    EXPECT_PAGE(c, "t[0] > u:0", .limit = 1, .names = {"u", "t"});
    EXPECT_PAGE(c, "u[1]", .names = {"u", "t"}, .topic = "u", .partition = 1);
    EXPECT_PAGE(c, "a[0 1 2] > b:0", .limit = 3, .names = {"b", "a"});
    EXPECT_PAGE(c, "u[!42] t[!42]", .names = {"u", "t"}, .topic = "a");
    EXPECT_PAGE(c, "u[!42]", .names = {"u"}, .topic = "u", .partition = -1);
    raw_conn_free(c);
    one_broker_free(b);
}

/* Without ACLs, all operations are reported as authorized. The field is INT32_MIN if the client did
 * not request it. */
void test_authorized_operations(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(1, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct metadata_request *metadata = request_new(WIRE_METADATA, &arena);
    struct describe_cluster_request *cluster = request_new(WIRE_DESCRIBE_CLUSTER, &arena);
    struct describe_groups_request *groups = request_new(WIRE_DESCRIBE_GROUPS, &arena);
    struct wire_str name = wire_str("g");
    groups->groups.items = &name;
    groups->groups.count = 1;
    metadata->topics.count = -1;
    for (int requested = 0; requested <= 1; requested++) {
        int32_t topic = requested ? 0xdf8 : INT32_MIN;
        int32_t cluster_ops = requested ? 0x1fa0 : INT32_MIN;
        metadata->include_topic_authorized_operations = requested;
        metadata->include_cluster_authorized_operations = requested;
        cluster->include_cluster_authorized_operations = requested;
        groups->include_authorized_operations = requested;
        struct metadata_response *m = raw_conn_call(c, WIRE_METADATA, 10, metadata, &arena);
        assert_int_equal(m->topics.items[0].topic_authorized_operations, topic);
        assert_int_equal(m->cluster_authorized_operations, cluster_ops);
        struct describe_cluster_response *described =
            raw_conn_call(c, WIRE_DESCRIBE_CLUSTER, 2, cluster, &arena);
        assert_int_equal(described->cluster_authorized_operations, cluster_ops);
        struct describe_groups_response *g =
            raw_conn_call(c, WIRE_DESCRIBE_GROUPS, 5, groups, &arena);
        assert_int_equal(g->groups.items[0].authorized_operations, requested ? 0xd48 : INT32_MIN);
        g = raw_conn_call(c, WIRE_DESCRIBE_GROUPS, 6, groups, &arena);
        assert_int_equal(g->groups.items[0].error_code, KAFKA_GROUP_ID_NOT_FOUND);
        assert_int_equal(g->groups.items[0].authorized_operations, INT32_MIN);
    }
    struct describe_topic_partitions_response *p =
        raw_conn_call(c, WIRE_DESCRIBE_TOPIC_PARTITIONS, 0,
                      request_new(WIRE_DESCRIBE_TOPIC_PARTITIONS, &arena), &arena);
    assert_int_equal(p->topics.items[0].topic_authorized_operations, 0xdf8);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}
