/* The consumer rebalance protocol (KIP-848). Epochs and error codes are those observed on Apache
 * Kafka 4.4.0. Timeouts and expiry follow the GroupMetadataManager of Kafka 4.3.1. */
#include "tests/broker/consumer_group_fixture.h"

#include "broker/coordinator/runtime/coordinator.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/add_partitions_to_txn.h"
#include "common/wire/messages/consumer_group_heartbeat.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/describe_transactions.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/offset_delete.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/update_features.h"
#include "tests/support/test_main.h"

/* Member a has been told to give partitions 2 and 3 to member b. */
static struct group_fixture *begin_handover(void)
{
    struct group_fixture *f = group_fixture_new(NULL);
    EXPECT(JOIN(f, "a"), 2, 0xf);
    wait_ms(f, 1000);
    EXPECT(JOIN(f, "b"), 3, 0);
    EXPECT(heartbeat(f, "a", 2, 0xf), 2, 0x3);
    return f;
}

static void test_first_member(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    assert_int_equal(heartbeat(f, "a", 1, 0).error, KAFKA_GROUP_ID_NOT_FOUND);
    assert_int_equal(JOIN(f, "a", .assignor = "other").error, KAFKA_UNSUPPORTED_ASSIGNOR);
    assert_string_equal(listed(f), "");
    struct outcome first = JOIN(f, "a", .assignor = "uniform");
    EXPECT(first, 2, 0xf);
    assert_int_equal(first.interval_ms, 5000);
    EXPECT(heartbeat(f, "a", 2, 0xf), 2, NO_LIST);
    EXPECT(JOIN(f, "a", .assignor = "uniform"), 2, 0xf);
    assert_int_equal(heartbeat(f, "b", 2, 0).error, KAFKA_UNKNOWN_MEMBER_ID);
    struct wire_str id = wire_str("g");
    struct describe_groups_request r = {.groups = {&id, 1}};
    for (int16_t version = 5; version <= 6; version++) {
        const struct describe_groups_response *out = call(f, WIRE_DESCRIBE_GROUPS, version, &r);
        assert_true(wire_str_is(out->groups.items->group_state, "Dead"));
        assert_int_equal(out->groups.items->error_code,
                         version == 5 ? KAFKA_NONE : KAFKA_GROUP_ID_NOT_FOUND);
    }
    group_fixture_free(f);
}

static void on_appended(struct replica_append *append)
{
    fail_msg("an append with acks=0 has waited, and ended with error %d", append->error);
}

/* Appends the ConsumerGroupTargetAssignmentMetadata record of group "g", and no other. */
static void append_assignment_epoch(struct group_fixture *f, uint8_t epoch)
{
    const uint8_t key[] = {0, 6, 0, 1, 'g'};
    const uint8_t value[] = {0, 0, 0, 0, 0, epoch, 0};
    struct broker *broker = f->broker->broker;
    struct batch_builder builder;
    LOCAL_BYTES(bytes);
    batch_builder_init(&builder);
    batch_builder_add(&builder, env_wall_ms(broker->env), (struct wire_bytes){key, sizeof key},
                      (struct wire_bytes){value, sizeof value}, NULL, 0);
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    batch_builder_free(&builder);

    struct replica *replica = groups_coordinator(broker->groups)->shards->replica;
    struct buf *buf = buf_copy(bytes.data, bytes.size);
    struct replica_append append = {.done = on_appended, .from_coordinator = true};
    assert_true(replica_append(replica, buf, 0, buf->size, 0, &append));
    assert_int_equal(append.error, KAFKA_NONE);
    buf_unref(buf);
}

/* Only Barnabas can skip a damaged range of the log, so these epochs are not from Kafka. */
static void test_group_epoch_was_skipped(void **state UNUSED)
{
    struct group_fixture *f = group_fixture_new(NULL);
    EXPECT(JOIN(f, "a"), 2, 0xf);
    append_assignment_epoch(f, 9);
    wait_ms(f, 1000);
    reload(f);
    EXPECT(JOIN(f, "b"), 10, 0);
    EXPECT(heartbeat(f, "a", 2, 0xf), 2, 0x3);
    group_fixture_free(f);
}

static void test_assignment_interval(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    EXPECT(JOIN(f, "a"), 2, 0xf);
    EXPECT(JOIN(f, "b"), 2, 0);
    wait_ms(f, 3000);
    assert_int_equal(describe(f)->group_epoch, 3);
    assert_string_equal(listed(f), "consumer Assigning");
    EXPECT(heartbeat(f, "b", 2, NO_LIST), 3, NO_LIST);
    assert_string_equal(listed(f), "consumer Reconciling");
    group_fixture_free(f);
}

static void test_handover(void **state)
{
    (void)state;
    struct group_fixture *f = begin_handover();
    reload(f);
    EXPECT(heartbeat(f, "a", 2, NO_LIST), 2, NO_LIST);
    EXPECT(heartbeat(f, "a", 2, 0x7), 2, NO_LIST);
    EXPECT(heartbeat(f, "b", 3, 0), 3, NO_LIST);
    EXPECT(heartbeat(f, "a", 2, 0x3), 3, NO_LIST);
    EXPECT(heartbeat(f, "b", 3, NO_LIST), 3, 0xc);
    assert_string_equal(listed(f), "consumer Stable");
    /* The previous epoch is valid only together with partitions that are still assigned. */
    EXPECT(heartbeat(f, "a", 2, 0x3), 3, NO_LIST);
    assert_int_equal(heartbeat(f, "a", 2, NO_LIST).error, KAFKA_FENCED_MEMBER_EPOCH);
    assert_int_equal(heartbeat(f, "a", 2, 0xf).error, KAFKA_FENCED_MEMBER_EPOCH);
    assert_int_equal(heartbeat(f, "a", 4, 0x3).error, KAFKA_FENCED_MEMBER_EPOCH);
    group_fixture_free(f);
}

static void test_timeouts(void **state)
{
    (void)state;
    for (int reloads = 0; reloads <= 1; reloads++) {
        struct group_fixture *f = begin_handover();
        if (reloads) {
            reload(f);
        }
        wait_ms(f, REBALANCE_TIMEOUT_MS - 1000);
        EXPECT(heartbeat(f, "a", 2, 0xf), 2, NO_LIST);
        wait_ms(f, 2000);
        assert_int_equal(heartbeat(f, "a", 2, 0x3).error, KAFKA_UNKNOWN_MEMBER_ID);
        EXPECT(heartbeat(f, "b", 3, 0), 4, 0xf);
        wait_ms(f, 44000);
        assert_string_equal(listed(f), "consumer Stable");
        wait_ms(f, 2000);
        assert_string_equal(listed(f), "consumer Empty");
        group_fixture_free(f);
    }
}

static void test_offset_fencing(void **state)
{
    (void)state;
    struct group_fixture *f = begin_handover();
    EXPECT(heartbeat(f, "a", 2, 0x3), 3, NO_LIST);
    EXPECT(heartbeat(f, "b", 3, 0), 3, 0xc);
    reload(f);
    assert_int_equal(commit(f, 9, "a", 2, 0x5), KAFKA_STALE_MEMBER_EPOCH); /* Given up. */
    assert_int_equal(commit(f, 9, "b", 2, 0x4), KAFKA_STALE_MEMBER_EPOCH); /* Received later. */
    assert_int_equal(commit(f, 9, "a", 4, 0x1), KAFKA_STALE_MEMBER_EPOCH);
    assert_int_equal(commit(f, 9, "", -1, 0x1), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(commit(f, 8, "a", 3, 0x1), KAFKA_UNSUPPORTED_VERSION);
    assert_int_equal(fetch_offset(f, NULL, -1), -1);
    assert_int_equal(commit(f, 9, "a", 3, 0xc), KAFKA_NONE);
    assert_int_equal(commit(f, 9, "a", 2, 0x3), KAFKA_NONE);
    assert_int_equal(fetch_offset(f, "a", 3), 7);
    assert_int_equal(fetch_offset(f, "a", 2), -KAFKA_STALE_MEMBER_EPOCH);
    create_topic(f, "__transaction_state", 1);
    assert_int_equal(commit_in_transaction(f, 5, 2, 0), KAFKA_NONE);
    assert_int_equal(commit_in_transaction(f, 5, 2, 2), KAFKA_ILLEGAL_GENERATION);
    assert_int_equal(commit_in_transaction(f, 6, 2, 2), KAFKA_STALE_MEMBER_EPOCH);
    group_fixture_free(f);
}

static struct outcome change_regex(struct group_fixture *f, int32_t epoch, int owned,
                                   const char *regex)
{
    struct consumer_group_heartbeat_request *r = heartbeat_request(f, "a", epoch, owned);
    r->subscribed_topic_regex = wire_str(regex);
    wait_ms(f, 1000);
    return send_heartbeat(f, r);
}

static void test_regex(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new("group.consumer.assignors=range");
    assert_int_equal(JOIN(f, "a", .regex = "(?=o)orders").error, KAFKA_INVALID_REGULAR_EXPRESSION);
    EXPECT(JOIN(f, "a", .regex = "order"), 1, 0);
    EXPECT(heartbeat(f, "a", 1, 0), 1, NO_LIST); /* The whole name must match. */
    EXPECT(JOIN(f, "a", .regex = "o.*"), 1, 0);
    EXPECT(heartbeat(f, "a", 1, 0), 2, 0xf);
    create_topic(f, "offers", 1);
    reload(f);
    EXPECT(heartbeat(f, "a", 2, 0xf), 2, NO_LIST);
    assert_int_equal(describe(f)->group_epoch, 2);
    wait_ms(f, 10000);
    EXPECT(heartbeat(f, "a", 2, 0xf), 2, NO_LIST);
    EXPECT(heartbeat(f, "a", 2, 0xf), 3, OTHER_TOPIC | 0xf);
    /* Unlike in Kafka, a member keeps the partitions that its new pattern still matches. */
    EXPECT(change_regex(f, 3, 0xf, "ord.*"), 5, 0xf);
    EXPECT(change_regex(f, 5, 0, "__.*"), 7, OTHER_TOPIC); /* Internal topics match too. */
    group_fixture_free(f);
}

static void test_regex_is_authorized(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    create_topic(f, "offers", 1);
    EXPECT(JOIN(f, "a", .regex = "o.*", .assignor = "uniform"), 1, 0);
    EXPECT(heartbeat(f, "a", 1, 0), 2, OTHER_TOPIC | 0xf);
    hide(f, ACL_TOPIC, "offers");
    wait_ms(f, 10000);
    assert_int_equal(describe(f)->error_code, KAFKA_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(describe(f)->members.count, 0);
    EXPECT(heartbeat(f, "a", 2, NO_LIST), 2, NO_LIST);
    EXPECT(heartbeat(f, "a", 2, 0xf), 3, 0xf);
    assert_int_equal(describe(f)->members.count, 1);
    group_fixture_free(f);
}

static int32_t fetch_topic_count(struct group_fixture *f, int16_t version)
{
    struct offset_fetch_request_group group = {
        .group_id = wire_str("g"), .member_id = WIRE_STR_NULL, .member_epoch = -1};
    struct offset_fetch_request *r = request_new(WIRE_OFFSET_FETCH, &f->arena);
    if (version >= 8) {
        group.topics.count = -1;
        r->groups.items = &group;
        r->groups.count = 1;
    } else {
        r->group_id = group.group_id;
        r->topics.count = -1;
    }
    const struct offset_fetch_response *out = call(f, WIRE_OFFSET_FETCH, version, r);
    return version >= 8 ? out->groups.items->topics.count : out->topics.count;
}

static void begin_transaction(struct group_fixture *f)
{
    struct find_coordinator_request find = {.key = wire_str("x"), .key_type = 1};
    call(f, WIRE_FIND_COORDINATOR, 3, &find);
    wait_ms(f, 2000);
    struct init_producer_id_request *init = request_new(WIRE_INIT_PRODUCER_ID, &f->arena);
    init->transactional_id = find.key;
    init->transaction_timeout_ms = 60000;
    call(f, WIRE_INIT_PRODUCER_ID, 4, init); /* This one may find no block of producer IDs yet. */
    wait_ms(f, 1000);
    const struct init_producer_id_response *producer = call(f, WIRE_INIT_PRODUCER_ID, 4, init);
    struct add_partitions_to_txn_request *add = request_new(WIRE_ADD_PARTITIONS_TO_TXN, &f->arena);
    add->v3_and_below_transactional_id = find.key;
    add->v3_and_below_producer_id = producer->producer_id;
    add->v3_and_below_producer_epoch = producer->producer_epoch;
    ALLOC_ITEMS(&f->arena, add->v3_and_below_topics, 1)->name = wire_str("orders");
    ALLOC_ITEMS(&f->arena, add->v3_and_below_topics.items->partitions, 1);
    call(f, WIRE_ADD_PARTITIONS_TO_TXN, 3, add);
}

static int32_t transaction_topic_count(struct group_fixture *f)
{
    struct wire_str id = wire_str("x");
    const struct describe_transactions_response *out =
        call(f, WIRE_DESCRIBE_TRANSACTIONS, 0, &(struct describe_transactions_request){{&id, 1}});
    assert_int_equal(out->transaction_states.items->error_code, KAFKA_NONE);
    return out->transaction_states.items->topics.count;
}

/* Source: Kafka 4.3.1's KafkaApis. */
static void test_listings_are_authorized(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    assert_int_equal(commit(f, 9, "", -1, 0x1), KAFKA_NONE);
    begin_transaction(f);
    assert_int_equal(fetch_offset(f, NULL, -1), 7);
    for (int32_t visible = 1; visible >= 0; visible--) {
        assert_int_equal(fetch_topic_count(f, 7), visible);
        assert_int_equal(fetch_topic_count(f, 10), visible);
        assert_int_equal(transaction_topic_count(f), visible);
        hide(f, ACL_TOPIC, "orders");
    }
    struct offset_fetch_request *r = request_new(WIRE_OFFSET_FETCH, &f->arena);
    r->group_id = wire_str("g");
    ALLOC_ITEMS(&f->arena, r->topics, 1)->name = wire_str("orders");
    ALLOC_ITEMS(&f->arena, r->topics.items->partition_indexes, 1);
    const struct offset_fetch_response *out = call(f, WIRE_OFFSET_FETCH, 7, r);
    assert_int_equal(out->topics.items->partitions.items->error_code,
                     KAFKA_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(out->topics.items->partitions.items->committed_offset, -1);
    hide(f, ACL_GROUP, "g");
    assert_string_equal(listed(f), "classic Empty"); /* Describe on the cluster is enough. */
    hide(f, ACL_CLUSTER, "kafka-cluster");
    assert_string_equal(listed(f), "");
    group_fixture_free(f);
}

static void test_static_member(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new("group.consumer.max.size=1");
    EXPECT(JOIN(f, "a", .instance = "i"), 2, 0xf);
    EXPECT(JOIN(f, "a", .instance = "i"), 2, 0xf);
    assert_int_equal(JOIN(f, "b").error, KAFKA_GROUP_MAX_SIZE_REACHED);
    assert_int_equal(JOIN(f, "b", .instance = "i").error, KAFKA_UNRELEASED_INSTANCE_ID);
    struct consumer_group_heartbeat_request *r = heartbeat_request(f, "a", -2, NO_LIST);
    r->instance_id = wire_str("i");
    EXPECT(send_heartbeat(f, r), -2, NO_LIST);
    reload(f);
    assert_int_equal(describe(f)->members.items->member_epoch, -2);
    assert_string_equal(listed(f), "consumer Reconciling");
    EXPECT(JOIN(f, "b", .instance = "i"), 2, 0xf);
    r->member_epoch = 2;
    assert_int_equal(send_heartbeat(f, r).error, KAFKA_FENCED_INSTANCE_ID);
    group_fixture_free(f);
}

static void test_topic_changes(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct wire_str name = wire_str("orders");
    EXPECT(JOIN(f, "a"), 2, 0xf);
    struct create_partitions_request_topic grown = {
        .name = name, .count = 6, .assignments.count = -1};
    call(f, WIRE_CREATE_PARTITIONS, 3,
         &(struct create_partitions_request){.topics = {&grown, 1}, .timeout_ms = 5000});
    wait_ms(f, 1000);
    EXPECT(heartbeat(f, "a", 2, 0xf), 3, 0x3f);
    call(f, WIRE_DELETE_TOPICS, 5,
         &(struct delete_topics_request){.topic_names = {&name, 1}, .timeout_ms = 5000});
    create_topic(f, "orders", 6);
    reload(f);
    EXPECT(heartbeat(f, "a", 3, 0x3f), 3, 0);
    EXPECT(heartbeat(f, "a", 3, 0), 4, NO_LIST); /* Kafka would assign the new topic here. */
    wait_ms(f, 2000);
    EXPECT(heartbeat(f, "a", 4, 0), 5, 0x3f * OTHER_TOPIC);
    group_fixture_free(f);
}

static int16_t delete_group(struct group_fixture *f)
{
    struct wire_str id = wire_str("g");
    const struct delete_groups_response *out =
        call(f, WIRE_DELETE_GROUPS, 2, &(struct delete_groups_request){{&id, 1}});
    return out->results.items->error_code;
}

static void send_and_close(struct group_fixture *f, int16_t key, const void *request)
{
    struct raw_conn *c = raw_conn_new(f->broker);
    raw_conn_send(c, key, 0, request);
    env_close(sim_node_env(f->broker->client), c->conn, true);
    c->closed = true;
    wait_ms(f, 1000);
    raw_conn_free(c);
}

/* Each request takes several slices, and only its last entry changes anything. */
static void test_deletion_outlasts_its_connection(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    assert_int_equal(commit(f, 9, "", -1, 0x3), KAFKA_NONE);
    struct offset_delete_request_topic topic = {.name = wire_str("orders")};
    ALLOC_ITEMS(&f->arena, topic.partitions, 9000);
    for (int32_t i = 0; i < topic.partitions.count; i++) {
        topic.partitions.items[i].partition_index = i + 1 < topic.partitions.count ? 3 : 0;
    }
    send_and_close(
        f, WIRE_OFFSET_DELETE,
        &(struct offset_delete_request){.group_id = wire_str("g"), .topics = {&topic, 1}});
    assert_int_equal(fetch_offset(f, NULL, -1), -1);
    assert_string_not_equal(listed(f), "");

    struct delete_groups_request groups;
    ALLOC_ITEMS(&f->arena, groups.groups_names, 1000);
    for (int32_t i = 0; i < groups.groups_names.count; i++) {
        groups.groups_names.items[i] =
            wire_str(i + 1 < groups.groups_names.count ? arena_printf(&f->arena, "g%d", i) : "g");
    }
    send_and_close(f, WIRE_DELETE_GROUPS, &groups);
    assert_string_equal(listed(f), "");
    group_fixture_free(f);
}

static void test_deletion_and_expiry(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    EXPECT(JOIN(f, "a"), 2, 0xf);
    assert_int_equal(delete_group(f), KAFKA_NON_EMPTY_GROUP);
    EXPECT(heartbeat(f, "a", -1, NO_LIST), -1, NO_LIST);
    assert_int_equal(describe(f)->assignment_epoch, 3);
    assert_int_equal(delete_group(f), KAFKA_NONE);
    reload(f);
    EXPECT(JOIN(f, "a"), 2, 0xf);
    assert_int_equal(commit(f, 9, "a", 2, 0x1), KAFKA_NONE);
    for (int i = 0; i < 6; i++) {
        wait_ms(f, 40000);
        EXPECT(heartbeat(f, "a", 2, NO_LIST), 2, NO_LIST);
    }
    assert_int_equal(fetch_offset(f, NULL, -1),
                     7); /* A subscribed topic's offsets do not expire. */
    wait_ms(f, 120000);
    reload(f);
    assert_string_equal(listed(f), "");
    group_fixture_free(f);
}

static int16_t set_config(struct group_fixture *f, const char *name, const char *value)
{
    struct incremental_alter_configs_request_config config = {.name = wire_str(name),
                                                              .value = wire_str(value)};
    struct incremental_alter_configs_request_resource group = {
        IMAGE_RESOURCE_GROUP, wire_str("g"), {&config, 1}};
    struct incremental_alter_configs_request r = {.resources = {&group, 1}};
    const struct incremental_alter_configs_response *out =
        call(f, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, &r);
    wait_ms(f, 100);
    return out->responses.items->error_code;
}

static void test_group_configs(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new("group.consumer.min.session.timeout.ms=6000");
    assert_int_equal(set_config(f, "consumer.session.timeout.ms", "5999"), KAFKA_INVALID_CONFIG);
    assert_int_equal(set_config(f, "consumer.session.timeout.ms", "8000"), KAFKA_NONE);
    assert_int_equal(set_config(f, "consumer.heartbeat.interval.ms", "8000"), KAFKA_INVALID_CONFIG);
    assert_int_equal(set_config(f, "consumer.heartbeat.interval.ms", "7000"), KAFKA_NONE);
    assert_int_equal(set_config(f, "consumer.assignment.interval.ms", "0"), KAFKA_NONE);
    assert_int_equal(set_config(f, "share.auto.offset.reset", "none"), KAFKA_INVALID_CONFIG);
    assert_int_equal(set_config(f, "streams.num.standby.replicas", "3"), KAFKA_INVALID_CONFIG);
    assert_int_equal(JOIN(f, "a").interval_ms, 7000);
    EXPECT(JOIN(f, "b"), 3, 0);
    wait_ms(f, 9000);
    assert_string_equal(listed(f), "consumer Empty");
    group_fixture_free(f);
}

static void test_enabling_the_protocol(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new("group.coordinator.rebalance.protocols=classic");
    assert_int_equal(JOIN(f, "a").error, KAFKA_UNSUPPORTED_VERSION);
    group_fixture_free(f);
    f = group_fixture_new(NULL);
    for (int16_t level = 0; level <= 1; level++) {
        struct update_features_request_feature_update update = {.feature =
                                                                    wire_str("group.version"),
                                                                .max_version_level = level,
                                                                .upgrade_type = level > 0 ? 1 : 2};
        call(
            f, WIRE_UPDATE_FEATURES, 2,
            &(struct update_features_request){.timeout_ms = 5000, .feature_updates = {&update, 1}});
        wait_ms(f, 1000);
        int16_t expected = level > 0 ? KAFKA_NONE : KAFKA_UNSUPPORTED_VERSION;
        assert_int_equal(JOIN(f, "a").error, expected);
        assert_int_equal(describe(f)->error_code, expected);
    }
    group_fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_first_member),
        cmocka_unit_test(test_group_epoch_was_skipped),
        cmocka_unit_test(test_assignment_interval),
        cmocka_unit_test(test_handover),
        cmocka_unit_test(test_timeouts),
        cmocka_unit_test(test_offset_fencing),
        cmocka_unit_test(test_regex),
        cmocka_unit_test(test_regex_is_authorized),
        cmocka_unit_test(test_listings_are_authorized),
        cmocka_unit_test(test_static_member),
        cmocka_unit_test(test_topic_changes),
        cmocka_unit_test(test_deletion_outlasts_its_connection),
        cmocka_unit_test(test_deletion_and_expiry),
        cmocka_unit_test(test_group_configs),
        cmocka_unit_test(test_enabling_the_protocol),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
