/* Tests how Kafka responses are applied to the console's model. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/batch.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/consumer_group_describe.h"
#include "common/wire/messages/consumer_protocol_assignment.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/describe_links.h"
#include "common/wire/messages/describe_topic_partitions.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/list_partition_reassignments.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/offset_fetch.h"
#include "console/base/clock.h"
#include "console/client/response_limits.h"
#include "console/core/model/derive.h"
#include "console/core/poller/responses/links.h"
#include "console/core/poller/responses/list_offsets_builder.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/totals.h"
#include "tests/support/test_main.h"

static int32_t replicas[] = {1, 2, 9};
static int32_t isr[] = {1, 2};

static struct metadata_response_partition partition_of(int32_t index, int32_t leader)
{
    struct metadata_response_partition p = {
        .partition_index = index, .leader_id = leader, .leader_epoch = 3};
    p.replica_nodes.items = replicas;
    p.replica_nodes.count = 3;
    p.isr_nodes.items = isr;
    p.isr_nodes.count = 2;
    return p;
}

static struct model *new_fixture(void)
{
    struct model *m = model_new();
    struct metadata_response_broker brokers[] = {
        {.node_id = 2, .host = wire_str("b"), .port = 2, .rack = WIRE_STR_NULL},
        {.node_id = 1, .host = wire_str("a"), .port = 1, .rack = wire_str("r")}};
    struct metadata_response_partition partitions[] = {partition_of(1, -1), partition_of(0, 1)};
    struct metadata_response_topic topics[] = {
        {.name = wire_str("orders"), .topic_id = uuid_from_number(7)},
        {.name = wire_str("secret"), .error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED},
        {.name = WIRE_STR_NULL},
    };
    topics[0].partitions.items = partitions;
    topics[0].partitions.count = 2;
    struct metadata_response r = {.cluster_id = wire_str("c")};
    r.brokers.items = brokers;
    r.brokers.count = 2;
    r.topics.items = topics;
    r.topics.count = 3;
    apply_metadata(m, &r, 1000);
    return m;
}

static void apply_offsets(struct model *m, enum offset_kind kind, int32_t broker, int16_t error,
                          int64_t offset)
{
    struct list_offsets_response_partition p[] = {
        {.partition_index = 0, .error_code = error, .offset = offset},
        {.partition_index = 77, .offset = 5}};
    struct list_offsets_response_topic t[] = {{.name = wire_str("orders")},
                                              {.name = wire_str("gone")}};
    t[0].partitions.items = p;
    t[0].partitions.count = 2;
    t[1].partitions.items = p;
    t[1].partitions.count = 1;
    struct list_offsets_response r = {0};
    r.topics.items = t;
    r.topics.count = 2;
    apply_list_offsets(m, kind, broker, &r, 2000, 2000);
}

static void test_metadata(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    assert_int_equal(m->topic_count, 2);
    assert_int_equal(m->broker_count, 3);
    assert_true(m->brokers[0].alive);
    assert_string_equal(m->brokers[0].rack, "r");
    assert_false(m->brokers[2].alive); /* Broker 9 appears only in replica lists. */
    assert_null(m->brokers[2].host);
    assert_true(model_find_topic(m, "secret")->denied);
    const struct model_partition *p = model_find_partition(m, "orders", 1);
    assert_int_equal(p->leader, MODEL_NO_BROKER);
    assert_false(model_find_replica(p, 9)->in_sync);
    assert_int_equal(m->parts[MODEL_CLUSTER].state, MODEL_READ);
    model_unref(m);
}

static void test_fenced_and_unregistered_brokers(void **state)
{
    (void)state;
    struct model *m = new_fixture(); /* Brokers 1 and 2 are live; broker 9 is missing. */
    struct describe_cluster_response_broker fenced[] = {
        {.broker_id = 9, .host = wire_str("i"), .rack = WIRE_STR_NULL, .is_fenced = true},
        {.broker_id = 5, .host = wire_str("e"), .rack = WIRE_STR_NULL, .is_fenced = true}};
    struct describe_cluster_response r = {.brokers = {fenced, 2}};
    apply_fenced_brokers(m, &r);
    assert_int_equal(m->broker_count, 4);
    assert_string_equal(model_broker_state(model_find_broker(m, 5)), "fenced");
    assert_string_equal(model_broker_state(model_find_broker(m, 9)), "fenced");
    assert_string_equal(model_broker_state(model_find_broker(m, 2)), "up");
    model_derive(m);
    r.brokers.count = 0; /* Both fenced brokers were unregistered. */
    apply_fenced_brokers(m, &r);
    assert_null(model_find_broker(m, 5));
    assert_string_equal(model_broker_state(model_find_broker(m, 9)), "missing");
    model_unref(m);
}

static void test_offsets_survive_metadata_refresh(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    apply_offsets(m, OFFSET_REPLICA_END, 2, KAFKA_NONE, 40);
    apply_offsets(m, OFFSET_REPLICA_END, 1, KAFKA_NONE, 50);
    apply_offsets(m, OFFSET_HIGH_WATERMARK, 1, KAFKA_NONE, 35);
    apply_offsets(m, OFFSET_LOG_START, 1, KAFKA_NONE, 4);
    struct model *again = new_fixture();
    struct metadata_response_partition one = partition_of(0, 2);
    struct metadata_response_topic topic = {.name = wire_str("orders"),
                                            .topic_id = uuid_from_number(7)};
    topic.partitions.items = &one;
    topic.partitions.count = 1;
    struct metadata_response r = {.cluster_id = WIRE_STR_NULL};
    r.topics.items = &topic;
    r.topics.count = 1;
    apply_metadata(m, &r, 3000);
    const struct model_partition *p = model_find_partition(m, "orders", 0);
    assert_int_equal(p->high_watermark, 35);
    assert_int_equal(p->log_start_offset, 4);
    assert_int_equal(model_find_replica(p, 2)->end_offset, 40);
    /* A topic recreated with the same name does not inherit the old offsets. */
    topic.topic_id = uuid_from_number(8);
    apply_metadata(m, &r, 3000);
    p = model_find_partition(m, "orders", 0);
    assert_int_equal(p->high_watermark, MODEL_UNKNOWN);
    assert_int_equal(model_find_replica(p, 2)->end_offset, MODEL_UNKNOWN);
    model_unref(again);
    model_unref(m);
}

/* A Metadata error response lists no topics, which must not be mistaken for an empty cluster. */
static void test_metadata_error_keeps_topics(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    struct metadata_response r = {.cluster_id = WIRE_STR_NULL,
                                  .error_code = KAFKA_REBOOTSTRAP_REQUIRED};
    apply_metadata(m, &r, 3000);
    assert_int_equal(m->topic_count, 2);
    assert_int_equal(m->broker_count, 3);
    assert_true(m->brokers[0].alive);
    assert_int_equal(m->parts[MODEL_CLUSTER].state, MODEL_FAILED);
    assert_int_equal(m->parts[MODEL_CLUSTER].read_ms, 1000);
    model_unref(m);
}

/* Applies metadata that sets the ISR of partition 0, led by broker 1. */
static void set_isr(struct model *m, int32_t *members, int32_t count)
{
    struct metadata_response_partition one = partition_of(0, 1);
    struct metadata_response_topic topic = {.name = wire_str("orders"),
                                            .topic_id = uuid_from_number(7)};
    struct metadata_response r = {.cluster_id = WIRE_STR_NULL};
    one.isr_nodes.items = members;
    one.isr_nodes.count = count;
    topic.partitions.items = &one;
    topic.partitions.count = 1;
    r.topics.items = &topic;
    r.topics.count = 1;
    apply_metadata(m, &r, 3000);
}

/* A follower in the ISR has at least reached the high watermark. The console must use that fact to
 * compute its lag if the last offset read from the follower is lower. */
static void test_isr_membership_bounds_lag(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    apply_offsets(m, OFFSET_REPLICA_END, 2, KAFKA_NONE, 40);
    apply_offsets(m, OFFSET_REPLICA_END, 1, KAFKA_NONE, 1000);
    apply_offsets(m, OFFSET_HIGH_WATERMARK, 1, KAFKA_NONE, 990);
    set_isr(m, isr, 2);
    /* The leader advances after broker 2 has left the ISR. */
    apply_offsets(m, OFFSET_REPLICA_END, 1, KAFKA_NONE, 1500);
    apply_offsets(m, OFFSET_HIGH_WATERMARK, 1, KAFKA_NONE, 1500);
    set_isr(m, isr, 1);
    const struct model_partition *p = model_find_partition(m, "orders", 0);
    struct model_lag lag = model_lag_of(p, model_find_replica(p, 2));
    assert_int_equal(lag.records, 510);
    /* The console inferred broker 2's log end offset from its earlier ISR membership and has not
     * read it since. The margin of error (`noise`) must therefore cover the whole lag. */
    assert_int_equal(lag.noise, 510);
    apply_offsets(m, OFFSET_REPLICA_END, 2, KAFKA_NONE, 995);
    lag = model_lag_of(p, model_find_replica(p, 2));
    assert_int_equal(lag.records, 505);
    assert_int_not_equal(lag.noise, 505);
    model_unref(m);
}

/* Broker 2 stops responding, and the high watermark stops below the leader's log end. */
static void test_silent_follower_holds_high_watermark(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    struct model_partition *p = model_find_partition(m, "orders", 0);
    struct model_replica *r = model_set_replicas(m, p, 3);
    for (int i = 0; i < 3; i++) {
        r[i] = (struct model_replica){
            .broker = i + 1, .in_sync = true, .end_offset = 100, .sampled_ms = 1000};
    }
    apply_offsets(m, OFFSET_REPLICA_END, 1, KAFKA_NONE, 9000);
    apply_offsets(m, OFFSET_HIGH_WATERMARK, 1, KAFKA_NONE, 200);
    /* Either follower may be the one, until broker 3 has responded. */
    apply_high_watermark_holders(m);
    assert_int_equal(model_lag_of(p, &r[1]).noise, 8900);
    assert_int_equal(model_lag_of(p, &r[2]).noise, 8900);
    apply_offsets(m, OFFSET_REPLICA_END, 3, KAFKA_NONE, 9050);
    apply_high_watermark_holders(m);
    assert_int_equal(model_lag_of(p, &r[1]).records, 8800);
    assert_int_equal(model_lag_of(p, &r[1]).noise, 0);
    assert_int_equal(model_lag_of(p, &r[2]).records, 0);
    model_unref(m);
}

static void test_offset_sentinels(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    const struct model_partition *p = model_find_partition(m, "orders", 0);
    apply_offsets(m, OFFSET_HIGH_WATERMARK, 1, KAFKA_NOT_LEADER_OR_FOLLOWER, -1);
    assert_int_equal(p->high_watermark, MODEL_UNKNOWN);
    apply_offsets(m, OFFSET_HIGH_WATERMARK, 1, KAFKA_TOPIC_AUTHORIZATION_FAILED, -1);
    assert_int_equal(p->high_watermark, MODEL_DENIED);
    /* An offset reported by broker 5 must be ignored, because it is not a replica of the
     * partition. */
    apply_offsets(m, OFFSET_REPLICA_END, 5, KAFKA_NONE, 3);
    model_unref(m);
}

/* A replica's last reported offset survives later errors, so its lag can still be computed. */
static void test_an_error_does_not_wipe_out_a_sample(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    apply_offsets(m, OFFSET_REPLICA_END, 2, KAFKA_NONE, 40);
    const struct model_partition *p = model_find_partition(m, "orders", 0);
    int64_t sampled_ms = model_find_replica(p, 2)->sampled_ms;
    assert_true(sampled_ms > 0);
    struct list_offsets_response_partition failed = {.error_code = KAFKA_REPLICA_NOT_AVAILABLE,
                                                     .offset = -1};
    struct list_offsets_response_topic topic = {.name = wire_str("orders")};
    struct list_offsets_response r = {0};
    topic.partitions.items = &failed;
    topic.partitions.count = 1;
    r.topics.items = &topic;
    r.topics.count = 1;
    apply_list_offsets(m, OFFSET_REPLICA_END, 2, &r, sampled_ms + 5000, sampled_ms + 5000);
    assert_int_equal(model_find_replica(p, 2)->end_offset, 40);
    assert_int_equal(model_find_replica(p, 2)->sampled_ms, sampled_ms);
    model_unref(m);
}

static bool all_responded(void *ctx, int32_t broker)
{
    (void)ctx;
    (void)broker;
    return true;
}

static bool only_broker_1_responded(void *ctx, int32_t broker)
{
    (void)ctx;
    return broker == 1;
}

static void list(struct group_listing *l, int32_t broker, const char *group)
{
    struct list_groups_response_group g = {.group_id = wire_str(group),
                                           .group_state = wire_str("Stable")};
    struct list_groups_response r = {0};
    r.groups.items = &g;
    r.groups.count = 1;
    group_listing_add(l, broker, &r);
}

static void describe(struct model *m, const char *group, const void *assignment, int32_t size)
{
    struct describe_groups_response_member member = {.member_id = wire_str("m-1"),
                                                     .client_id = wire_str("c"),
                                                     .client_host = wire_str("/h"),
                                                     .member_assignment = {assignment, size}};
    struct describe_groups_response_group g = {.group_id = wire_str(group),
                                               .group_state = wire_str("Stable"),
                                               .protocol_type = wire_str("consumer"),
                                               .protocol_data = wire_str("range")};
    g.members.items = &member;
    g.members.count = 1;
    struct describe_groups_response r = {0};
    r.groups.items = &g;
    r.groups.count = 1;
    apply_classic_groups(m, &r, 7);
}

/* Applies a ConsumerGroupDescribe response whose member owns `owned` of the two partitions in its
 * target assignment. */
static void describe_consumers(struct model *m, const char *group, int32_t epoch, int32_t owned)
{
    int32_t numbers[] = {0, 1};
    struct consumer_group_describe_response_topic now = {.topic_name = wire_str("orders"),
                                                         .partitions = {numbers, owned}};
    struct consumer_group_describe_response_topic then = {.topic_name = wire_str("orders"),
                                                          .partitions = {numbers, 2}};
    struct consumer_group_describe_response_member member = {
        .member_id = wire_str("m-2"),
        .member_epoch = epoch,
        .client_id = wire_str("c"),
        .client_host = wire_str("/h"),
        .assignment = {.topic_partitions = {&now, 1}},
        .target_assignment = {.topic_partitions = {&then, 1}}};
    struct consumer_group_describe_response_group g = {.group_id = wire_str(group),
                                                       .group_state = wire_str("Reconciling"),
                                                       .group_epoch = 6,
                                                       .assignment_epoch = 5,
                                                       .assignor_name = wire_str("uniform"),
                                                       .members = {&member, 1}};
    struct consumer_group_describe_response r = {.groups = {&g, 1}};
    apply_consumer_groups(m, &r, 9);
}

static void commit(struct model *m, const char *group, int16_t error, int64_t offset)
{
    struct offset_fetch_response_group_partition p = {.partition_index = 0,
                                                      .committed_offset = offset};
    struct offset_fetch_response_group_topic t = {.name = WIRE_STR_NULL,
                                                  .topic_id = uuid_from_number(7)};
    t.partitions.items = &p;
    t.partitions.count = 1;
    struct offset_fetch_response_group g = {.group_id = wire_str(group), .error_code = error};
    g.topics.items = &t;
    g.topics.count = 1;
    struct offset_fetch_response r = {0};
    r.groups.items = &g;
    r.groups.count = 1;
    apply_committed_offsets(m, &r, 8);
}

/* A v3 consumer assignment: partitions 0 and 1 of "orders", and null user data. */
static const uint8_t assignment[] = {0, 3, 0, 0, 0, 1, 0, 6, 'o', 'r', 'd', 'e',  'r',  's',  0,
                                     0, 0, 2, 0, 0, 0, 0, 0, 0,   0,   1,   0xff, 0xff, 0xff, 0xff};

static void test_groups(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    struct group_listing l = {0};
    list(&l, 1, "a");
    list(&l, 2, "b");
    list(&l, 2, "a"); /* A group is listed twice while its coordinator moves. */
    apply_group_listing(m, &l, all_responded, NULL, 1000);
    assert_int_equal(m->group_count, 2);
    describe(m, "a", assignment, sizeof assignment);
    commit(m, "a", KAFKA_NONE, 30);
    apply_offsets(m, OFFSET_HIGH_WATERMARK, 1, KAFKA_NONE, 45);
    /* Only broker 1 responds in the next poll, so broker 2's groups are kept. */
    list(&l, 1, "a");
    apply_group_listing(m, &l, only_broker_1_responded, NULL, 2000);
    assert_int_equal(m->group_count, 2);
    model_freeze(m);
    const struct model_group *g = model_find_group(m, "a");
    assert_int_equal(g->offset_count, 2);
    assert_int_equal(g->offsets[0].committed, 30);
    assert_int_equal(g->offsets[0].lag, 15);
    assert_int_equal(g->offsets[0].member, 0);
    assert_int_equal(g->offsets[1].committed, MODEL_NONE);
    assert_int_equal(g->offsets[1].lag, MODEL_NONE);
    assert_int_equal(g->members[0].partition_count, 2);
    model_unref(m);
}

/* Lag is unknown if the coordinator still responds but the partition leader does not. */
static struct model *new_fixture_with_groups(void)
{
    struct model *m = new_fixture();
    struct group_listing l = {0};
    list(&l, 1, "a");
    list(&l, 1, "b");
    apply_group_listing(m, &l, all_responded, NULL, 1000);
    return m;
}

static void assign(struct model *m, const char *group, const char *topic, int32_t count)
{
    int32_t partitions[100];
    for (int32_t i = 0; i < count; i++) {
        partitions[i] = i;
    }
    struct consumer_protocol_assignment_assigned_partition t = {wire_str(topic),
                                                                {partitions, count}};
    struct consumer_protocol_assignment a = {{&t, 1}, {NULL, -1}};
    struct wire_out out = {0};
    wire_put_i16(&out, 0);
    assert_int_equal(wire_encode(&wire_consumer_protocol_assignment, 0, &a, &out), ERR_NONE);
    describe(m, group, out.bytes.data, (int32_t)out.bytes.size);
    wire_out_free(&out);
}

static void test_group_over_its_limit_hides_no_other(void **state)
{
    (void)state;
    struct model *m = new_fixture_with_groups();
    m->max_bytes = 256 << 10;
    assign(m, "a", "orders", 100);
    assign(m, "b", "orders", 20);
    assert_int_equal(m->groups[0].members_state, MODEL_FAILED);
    assert_int_equal(m->groups[0].offset_count, 0);
    assert_non_null(strstr(m->groups[0].error, "memory limit"));
    assert_int_equal(m->groups[1].offset_count, 20);

    struct model *copy = model_copy(m);
    assert_ptr_equal(copy->groups[1].offsets[19].topic,
                     copy->groups[1].members[0].partitions[0].topic);
    model_unref(copy);

    m->max_bytes = m->arena.used_bytes;
    describe_consumers(m, "b", 5, 2);
    commit(m, "b", KAFKA_NONE, 30);
    assert_int_equal(m->groups[1].members_state, MODEL_FAILED);
    assert_int_equal(m->groups[1].offsets_state, MODEL_FAILED);
    model_unref(m);
}

/* Source: Kafka 4.4.0's Topic.validate. */
static void test_impossible_topic_names_are_ignored(void **state)
{
    (void)state;
    struct model *m = new_fixture_with_groups();
    char name[251] = "";
    memset(name, 'a', 250);
    const char *const names[] = {name, "a b", "", name + 1};
    for (int i = 0; i < 4; i++) {
        assign(m, "a", names[i], 2);
        assert_int_equal(m->groups[0].member_count, 1);
        assert_int_equal(m->groups[0].offset_count, i == 3 ? 2 : 0);
    }
    model_unref(m);
}

static void test_response_limits(void **state)
{
    (void)state;
    struct metadata_response_broker brokers[] = {{.host = wire_str("a")}, {.host = wire_str("b")}};
    struct metadata_response_partition partition = partition_of(0, 1);
    struct metadata_response_topic topic = {.name = wire_str("orders"),
                                            .partitions = {&partition, 1}};
    struct metadata_response r = {.brokers = {brokers, 2}, .topics = {&topic, 1}};
    const struct response_limits limits[] = {{9, 2, 3}, {8, 2, 3}, {9, 1, 3}, {9, 2, 2}};
    for (int i = 0; i < 4; i++) {
        assert_int_equal(response_limits_check(&limits[i], WIRE_METADATA, 12, &r) != NULL, i > 0);
    }
}

static void test_metadata_drops_repeated_replicas_and_deleted_configs(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    struct model_settings configs[] = {{.topic = "secret"}, {.topic = "orders"}, {.broker = 1}};
    m->settings = configs;
    m->settings_count = 3;
    struct metadata_response_partition partition = {.replica_nodes = {(int32_t[]){1, 2, 1}, 3}};
    struct metadata_response_topic topic = {.name = wire_str("orders"),
                                            .partitions = {&partition, 1}};
    apply_metadata(
        m, &(struct metadata_response){.topics = {&topic, 1}, .cluster_id = WIRE_STR_NULL}, 2000);
    assert_int_equal(m->topics[0].partitions[0].replica_count, 2);
    assert_int_equal(m->settings_count, 2);
    assert_null(model_find_settings(m, "secret", MODEL_NO_BROKER));
    model_unref(m);
}

/* A partition that points to another topic than its own makes the next snapshot fail an assertion.
 */
static void test_metadata_drops_repeated_topics(UNUSED void **state)
{
    struct model *m = model_new();
    struct metadata_response_partition partitions[] = {{.partition_index = 0},
                                                       {.partition_index = 1}};
    struct metadata_response_topic topic = {.name = wire_str("orders"),
                                            .partitions = {partitions, 2}};
    struct metadata_response_topic topics[] = {topic, {.name = wire_str("other")}, topic};
    struct metadata_response response = {.topics = {topics, 3}, .cluster_id = WIRE_STR_NULL};
    for (int poll = 0; poll < 2; poll++) {
        apply_metadata(m, &response, 2000);
        assert_int_equal(m->topic_count, 2);
        FOR_EACH(p, m->topics[0].partitions, 2) {
            assert_ptr_equal(p->topic, &m->topics[0]);
        }
    }
    model_unref(m);
}

static void test_stale_high_watermark_gives_unknown_lag(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    struct group_listing l = {0};
    list(&l, 1, "a");
    apply_group_listing(m, &l, all_responded, NULL, 1000);
    apply_offsets(m, OFFSET_HIGH_WATERMARK, 1, KAFKA_NONE, 45);
    commit(m, "a", KAFKA_NONE, 45);
    model_derive(m);
    struct model_group *g = model_find_group(m, "a");
    assert_int_equal(g->offsets[0].lag, 0);
    g->offsets_read_ms = 2000 + MODEL_UNRESPONSIVE_MS + 1;
    model_derive(m);
    assert_int_equal(g->offsets[0].end_offset, MODEL_UNKNOWN);
    assert_int_equal(g->offsets[0].lag, MODEL_UNKNOWN);
    assert_int_equal(model_group_lag(g), MODEL_UNKNOWN);
    /* An offline partition accepts no writes, so its old high watermark is still valid. */
    model_find_partition(m, "orders", 0)->leader = MODEL_NO_BROKER;
    model_derive(m);
    assert_int_equal(g->offsets[0].lag, 0);
    model_unref(m);
}

static void test_unknown_lag_is_not_zero(void **state)
{
    (void)state;
    struct model_offset offsets[] = {model_offset_of("orders", 0), model_offset_of("orders", 1)};
    struct model_group g = {.offsets = offsets, .offset_count = 2, .offsets_state = MODEL_READ};
    offsets[0].lag = 0;
    assert_int_equal(model_group_lag(&g), MODEL_UNKNOWN);
    offsets[1].lag = MODEL_NONE; /* Partition 1 has no committed offset. */
    assert_int_equal(model_group_lag(&g), 0);
    offsets[1].lag = MODEL_UNKNOWN;
    /* If one partition's lag is unknown but another's is positive, the group's lag is the sum of
     * the known values. */
    offsets[0].lag = 5;
    assert_int_equal(model_group_lag(&g), 5);
}

static void test_truncated_assignment_is_ignored(void **state)
{
    (void)state;
    for (int32_t size = 0; size < (int32_t)sizeof assignment; size++) {
        struct model *m = new_fixture();
        struct group_listing l = {0};
        list(&l, 1, "a");
        apply_group_listing(m, &l, all_responded, NULL, 1000);
        describe(m, "a", assignment, size);
        assert_int_equal(model_find_group(m, "a")->members[0].partition_count, 0);
        model_unref(m);
    }
}

static void list_reassignments(struct model *m, int32_t adding)
{
    struct list_partition_reassignments_response_partition p = {.adding_replicas = {&adding, 1}};
    struct list_partition_reassignments_response_topic t = {.name = wire_str("orders"),
                                                            .partitions = {&p, 1}};
    struct list_partition_reassignments_response r = {.topics = {&t, adding < 0 ? 0 : 1}};
    apply_reassignments(m, &r, 9);
}

/* A reassignment can complete between the Metadata and ListPartitionReassignments responses. Its
 * new replica, still missing from the fetched ISR, must not count as out of sync. */
static void test_completed_reassignment_is_not_under_replicated(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    struct model_partition *p = model_find_partition(m, "orders", 0);
    struct model_replica *late = &p->replicas[p->replica_count - 1];
    for (int i = 0; i < p->replica_count; i++) {
        p->replicas[i].in_sync = &p->replicas[i] != late;
    }
    assert_true(model_under_replicated(p));
    list_reassignments(m, late->broker);
    assert_false(model_under_replicated(p));
    list_reassignments(m, -1);
    assert_false(model_under_replicated(p));
    /* A new replica that stays outside the ISR makes the partition under-replicated. */
    for (int i = 0; i < 3; i++) {
        list_reassignments(m, -1);
    }
    assert_true(model_under_replicated(p));
    model_unref(m);
}

/* A short reassignment can start and end between two listings. */
static void test_unlisted_new_replica_is_not_missing(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    struct metadata_response_partition p = partition_of(0, 1);
    struct metadata_response_topic t = {
        .name = wire_str("orders"), .topic_id = uuid_from_number(7), .partitions = {&p, 1}};
    p.replica_nodes.items = (int32_t[]){1, 2, 9, 4};
    p.replica_nodes.count = 4;
    apply_metadata(m, &(struct metadata_response){.cluster_id = wire_str("c"), .topics = {&t, 1}},
                   2000);
    list_reassignments(m, -1);
    const struct model_partition *moved = model_find_partition(m, "orders", 0);
    assert_false(model_replica_is_missing(model_find_replica(moved, 4)));
    assert_true(model_replica_is_missing(model_find_replica(moved, 9)));
    model_unref(m);
}

static void test_consumer_protocol_groups(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    struct group_listing l = {0};
    list(&l, 1, "a");
    apply_group_listing(m, &l, all_responded, NULL, 1000);
    commit(m, "a", KAFKA_NONE, 30);
    /* The member owns only one of its two target partitions, so it is still reconciling. */
    describe_consumers(m, "a", 5, 1);
    const struct model_group *g = model_find_group(m, "a");
    assert_int_equal(g->members_behind, 1);
    describe_consumers(m, "a", 4, 2); /* The member is still on the previous epoch. */
    assert_int_equal(g->members_behind, 1);
    describe_consumers(m, "a", 5, 2);
    assert_int_equal(g->members_behind, 0);
    assert_int_equal(g->epoch, 6);
    assert_int_equal(g->assigned_epoch, 5);
    assert_string_equal(g->state, "Reconciling");
    assert_string_equal(g->protocol, "uniform");
    assert_int_equal(g->members_state, MODEL_READ);
    assert_string_equal(g->members[0].member_id, "m-2");
    assert_int_equal(g->offset_count, 2);
    assert_int_equal(g->offsets[0].committed, 30);
    assert_int_equal(g->offsets[1].partition, 1);
    assert_int_equal(g->offsets[1].member, 0);
    model_unref(m);
}

static void test_group_authorization_error(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    struct group_listing l = {0};
    list(&l, 1, "a");
    apply_group_listing(m, &l, all_responded, NULL, 1000);
    commit(m, "a", KAFKA_GROUP_AUTHORIZATION_FAILED, 0);
    const struct model_group *g = model_find_group(m, "a");
    assert_int_equal(g->offsets_state, MODEL_UNAUTHORIZED);
    assert_string_equal(g->error, "OffsetFetch a: GROUP_AUTHORIZATION_FAILED");
    model_unref(m);
}

static void test_list_offsets_grouped_by_broker(void **state)
{
    (void)state;
    struct list_offsets_builder b = {0};
    struct arena arena = {0};
    list_offsets_builder_add(&b, 1, "a", 0);
    list_offsets_builder_add(&b, 2, "a", 0);
    list_offsets_builder_add(&b, 1, "a", 1);
    list_offsets_builder_add(&b, 1, "b", 0);
    assert_int_equal(b.count, 2);
    const struct list_offsets_request *end = list_offsets_build(&b.requests[0], -2, -1, &arena);
    const struct list_offsets_request *start = list_offsets_build(&b.requests[0], -1, -2, &arena);
    assert_int_equal(end->topics.count, 2);
    assert_int_equal(end->topics.items[0].partitions.count, 2);
    assert_int_equal(end->topics.items[0].partitions.items[1].timestamp, -1);
    assert_int_equal(start->topics.items[0].partitions.items[1].timestamp, -2);
    for (int i = 0; i < 2 * LIST_OFFSETS_MAX_PARTITIONS; i++) {
        list_offsets_builder_add(&b, 3, "c", i);
    }
    assert_int_equal(b.count, 4);
    arena_free(&arena);
    list_offsets_builder_free(&b);
}

static void test_eligible_leader_replicas(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    int32_t eligible[] = {9};
    struct describe_topic_partitions_response_partition p = {.partition_index = 0};
    p.eligible_leader_replicas.items = eligible;
    p.eligible_leader_replicas.count = 1;
    struct describe_topic_partitions_response_topic t = {.name = wire_str("orders")};
    t.partitions.items = &p;
    t.partitions.count = 1;
    struct describe_topic_partitions_response r = {0};
    r.topics.items = &t;
    r.topics.count = 1;
    apply_eligible_leaders(m, &r);
    const struct model_partition *now = model_find_partition(m, "orders", 0);
    assert_true(model_find_replica(now, 9)->eligible);
    assert_false(model_find_replica(now, 1)->eligible);
    p.eligible_leader_replicas.count = 0;
    apply_eligible_leaders(m, &r);
    assert_false(model_find_replica(now, 9)->eligible);
    model_unref(m);
}

/* Appends a single-record batch with the given attribute flags. */
static void put_batch(struct bytes *out, int64_t offset, int64_t at_ms, uint16_t flags)
{
    struct batch_builder b;
    batch_builder_init(&b);
    b.base_offset = offset;
    b.flags = flags;
    b.producer_id = 7;
    batch_builder_add(&b, at_ms, (struct wire_bytes){NULL, -1}, (struct wire_bytes){NULL, -1}, NULL,
                      0);
    assert_int_equal(batch_build(&b, out, NULL), ERR_NONE);
    batch_builder_free(&b);
}

static void test_record_at_committed_offset(void **state)
{
    (void)state;
    struct model *m = new_fixture();
    struct group_listing l = {0};
    struct bytes data = {0};
    list(&l, 1, "a");
    apply_group_listing(m, &l, all_responded, NULL, 1000);
    commit(m, "a", KAFKA_NONE, 30);
    struct fetch_request_partition requested = {.partition = 0, .fetch_offset = 30};
    struct fetch_request_topic topic = {.topic = wire_str("orders")};
    topic.partitions.items = &requested;
    topic.partitions.count = 1;
    struct fetch_request q = {0};
    q.topics.items = &topic;
    q.topics.count = 1;
    struct fetch_response_partition fetched = {.partition_index = 0};
    struct fetch_response_response fetched_topic = {.topic = wire_str("orders")};
    fetched_topic.partitions.items = &fetched;
    fetched_topic.partitions.count = 1;
    struct fetch_response r = {0};
    r.responses.items = &fetched_topic;
    r.responses.count = 1;
    /* The console fetches the record at a group's committed offset to learn its timestamp. If the
     * Fetch response is empty, that record must remain unknown. */
    apply_committed_records(m, &q, &r);
    const struct model_offset *o = &model_find_group(m, "a")->offsets[0];
    assert_int_equal(model_backlog_of(o)->record_ms, MODEL_UNKNOWN);
    /* One producer wrote: 30 commit marker, 31 aborted record, 32 abort marker. Compaction removed
     * 33 and 34, and 35 is a committed record. */
    struct fetch_response_aborted_transaction aborted = {.producer_id = 7, .first_offset = 31};
    fetched.aborted_transactions.items = &aborted;
    fetched.aborted_transactions.count = 1;
    put_batch(&data, 30, 111, BATCH_CONTROL | BATCH_TRANSACTIONAL);
    put_batch(&data, 31, 222, BATCH_TRANSACTIONAL);
    put_batch(&data, 32, 333, BATCH_CONTROL | BATCH_TRANSACTIONAL);
    put_batch(&data, 35, 555, BATCH_TRANSACTIONAL);
    fetched.records = (struct wire_records){data.data, (int32_t)data.size, NULL};
    apply_committed_records(m, &q, &r);
    assert_int_equal(model_position(o), 35);
    assert_int_equal(model_backlog_of(o)->record_ms, 555);
    /* The result applies only to the committed offset for which it was fetched. */
    commit(m, "a", KAFKA_NONE, 30);
    assert_int_equal(model_position(&model_find_group(m, "a")->offsets[0]), 35);
    commit(m, "a", KAFKA_NONE, 20);
    assert_int_equal(model_position(&model_find_group(m, "a")->offsets[0]), 20);
    model_unref(m);
    bytes_free(&data);
}

static void test_link_ages_become_times(UNUSED void **state)
{
    enum { UPTIME_MS = 3600000, AGE_MS = 5000 };
    struct model *m = new_fixture();
    struct describe_links_response_link links[] = {
        {.peer_id = 2, .state = LINK_REFUSED, .age_ms = AGE_MS},
        {.peer_id = 9, .state = LINK_UNKNOWN, .age_ms = -1}};
    struct describe_links_response r = {.node_id = 1, .uptime_ms = UPTIME_MS, .links = {links, 2}};
    apply_link_nodes(m, NULL, 0);
    int64_t before_ms = clock_ms();
    apply_links(m, 1, &r);
    int64_t after_ms = clock_ms();
    const struct link_report *report = links_find_report(m, 1);
    assert_in_range(report->started_ms, before_ms - UPTIME_MS, after_ms - UPTIME_MS);
    assert_int_equal(report->problem_count, 2);
    assert_in_range(report->problems[0].probed_ms, before_ms - AGE_MS, after_ms - AGE_MS);
    assert_int_equal(report->problems[1].probed_ms, 0);
    model_unref(m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_metadata),
        cmocka_unit_test(test_metadata_drops_repeated_topics),
        cmocka_unit_test(test_metadata_error_keeps_topics),
        cmocka_unit_test(test_eligible_leader_replicas),
        cmocka_unit_test(test_record_at_committed_offset),
        cmocka_unit_test(test_fenced_and_unregistered_brokers),
        cmocka_unit_test(test_offsets_survive_metadata_refresh),
        cmocka_unit_test(test_isr_membership_bounds_lag),
        cmocka_unit_test(test_silent_follower_holds_high_watermark),
        cmocka_unit_test(test_offset_sentinels),
        cmocka_unit_test(test_an_error_does_not_wipe_out_a_sample),
        cmocka_unit_test(test_groups),
        cmocka_unit_test(test_group_over_its_limit_hides_no_other),
        cmocka_unit_test(test_impossible_topic_names_are_ignored),
        cmocka_unit_test(test_response_limits),
        cmocka_unit_test(test_metadata_drops_repeated_replicas_and_deleted_configs),
        cmocka_unit_test(test_stale_high_watermark_gives_unknown_lag),
        cmocka_unit_test(test_unknown_lag_is_not_zero),
        cmocka_unit_test(test_truncated_assignment_is_ignored),
        cmocka_unit_test(test_completed_reassignment_is_not_under_replicated),
        cmocka_unit_test(test_unlisted_new_replica_is_not_missing),
        cmocka_unit_test(test_consumer_protocol_groups),
        cmocka_unit_test(test_group_authorization_error),
        cmocka_unit_test(test_list_offsets_grouped_by_broker),
        cmocka_unit_test(test_link_ages_become_times),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
