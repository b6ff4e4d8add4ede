/* Where a group starts in a partition that was born while it subscribed, and how it takes a
 * recreated topic from its members. Apache Kafka 4.4.0 returns offset -1 for such a partition, and
 * leaves the members at their positions. Source: broker/coordinator/README.md, invariants 14
 * and 15.
 */
#include "broker/server/server_internal.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/offset_delete.h"
#include "common/wire/messages/offset_fetch.h"
#include "tests/broker/classic_member_fixture.h"
#include "tests/support/test_main.h"

enum { NO_OFFSET = -1, ALL = 0xf };

static struct group_fixture *f;

static int start(void **state UNUSED)
{
    f = group_fixture_new(NULL);
    return 0;
}

static int start_without_holding(void **state UNUSED)
{
    f = group_fixture_new("deleted.topic.retention.ms=0");
    return 0;
}

static int start_with_acls(void **state UNUSED)
{
    f = group_fixture_new(
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    return 0;
}

static int stop(void **state UNUSED)
{
    group_fixture_free(f);
    return 0;
}

static void grow(int32_t count)
{
    struct create_partitions_request_topic topic = {
        .name = wire_str("orders"), .count = count, .assignments.count = -1};
    call(f, WIRE_CREATE_PARTITIONS, 3,
         &(struct create_partitions_request){.topics = {&topic, 1}, .timeout_ms = 5000});
    wait_ms(f, 1000);
}

static void delete_orders()
{
    struct wire_str name = wire_str("orders");
    call(f, WIRE_DELETE_TOPICS, 5,
         &(struct delete_topics_request){.topic_names = {&name, 1}, .timeout_ms = 5000});
    wait_ms(f, 1000);
}

static struct uuid recreate()
{
    delete_orders();
    return create_topic(f, "orders", 4);
}

static void undelete(struct uuid id)
{
    const struct alter_deleted_topic_response *response =
        call(f, WIRE_ALTER_DELETED_TOPIC, 1,
             &(struct alter_deleted_topic_request){.topic_id = id, .replace = true});
    assert_int_equal(response->error_code, KAFKA_NONE);
    wait_ms(f, 3000);
}

static int64_t start_of(const char *name, int32_t partition)
{
    struct offset_fetch_request_topic topic = {wire_str(name), {&partition, 1}};
    const struct offset_fetch_response *response =
        call(f, WIRE_OFFSET_FETCH, 7,
             &(struct offset_fetch_request){.group_id = wire_str("g"), .topics = {&topic, 1}});
    assert_int_equal(response->error_code, KAFKA_NONE);
    assert_int_equal(response->topics.items->partitions.items->error_code, KAFKA_NONE);
    return response->topics.items->partitions.items->committed_offset;
}

/* Runs `change` while the group has no coordinator. */
static void while_unloaded(void (*change)())
{
    struct coordinator *coordinator = groups_coordinator(f->broker->broker->groups);
    struct replica *replica = coordinator->shards->replica;
    coordinator_resign(coordinator, 0);
    change();
    coordinator_lead(coordinator, replica);
    wait_ms(f, 200);
}

static void an_added_partition_disturbs_no_member(void **state UNUSED)
{
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, ALL);
    grow(5);
    assert_int_equal(classic_heartbeat(&c), KAFKA_NONE);
    assert_int_equal(classic_commit(&c, 0x1), KAFKA_NONE);
    assert_int_equal(start_of("orders", 3), NO_OFFSET);
    assert_int_equal(start_of("orders", 4), 0);
    assert_int_equal(start_of("orders", 5), NO_OFFSET);
    assert_int_equal(classic_commit(&c, 0x10), KAFKA_NONE);
    assert_int_equal(start_of("orders", 4), 7);
    classic_leave(&c);
}

static void add_partition()
{
    grow(5);
}

static void a_group_between_runs_needs_neither_offsets_nor_a_coordinator(void **state UNUSED)
{
    EXPECT(JOIN(f, "a"), 2, ALL);
    EXPECT(heartbeat(f, "a", -1, NO_LIST), -1, NO_LIST);
    while_unloaded(add_partition);
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, 0x1f);
    reload(f);
    assert_int_equal(start_of("orders", 3), NO_OFFSET);
    assert_int_equal(start_of("orders", 4), 0);
    classic_leave(&c);
}

static void a_new_group_follows_its_own_setting(void **state UNUSED)
{
    recreate();
    grow(5);
    assert_int_equal(JOIN(f, "a").error, KAFKA_NONE);
    assert_int_equal(commit(f, 9, "a", 2, 0x2), KAFKA_NONE);
    reload(f);
    assert_int_equal(start_of("orders", 0), NO_OFFSET);
    assert_int_equal(start_of("orders", 4), NO_OFFSET);
}

static void offsets_alone_subscribe_from_the_first_commit(void **state UNUSED)
{
    assert_int_equal(commit(f, 8, "", -1, 0x1), KAFKA_NONE);
    grow(5);
    assert_int_equal(start_of("orders", 4), 0);
    struct wire_str id = wire_str("g");
    call(f, WIRE_DELETE_GROUPS, 2, &(struct delete_groups_request){{&id, 1}});
    assert_int_equal(commit(f, 8, "", -1, 0x1), KAFKA_NONE);
    grow(6);
    reload(f);
    assert_int_equal(start_of("orders", 4), NO_OFFSET);
    assert_int_equal(start_of("orders", 5), 0);
}

static void a_deleted_group_leaves_nothing(void **state UNUSED)
{
    struct classic c = classic_new(f, "range");
    c.topics[1] = wire_str("not UTF-8: \xff");
    classic_rebalance(&c, ALL);
    classic_leave(&c);
    grow(5);
    struct wire_str id = wire_str("g");
    call(f, WIRE_DELETE_GROUPS, 2, &(struct delete_groups_request){{&id, 1}});
    reload(f);
    assert_string_equal(listed(f), "");
    assert_int_equal(start_of("orders", 4), NO_OFFSET);
}

static void the_beginning_is_the_log_start(void **state UNUSED)
{
    assert_int_equal(commit(f, 8, "", -1, 0x1), KAFKA_NONE);
    grow(5);
    for (int i = 0; i < 3; i++) {
        struct produce_request *request = new_produce_request(&f->arena, -1, 10);
        request->topic_data.items->name = wire_str("orders");
        request->topic_data.items->partition_data.items->index = 4;
        call(f, WIRE_PRODUCE, 9, request);
    }
    struct delete_records_request_partition partition = {.partition_index = 4, .offset = 2};
    struct delete_records_request_topic topic = {wire_str("orders"), {&partition, 1}};
    call(f, WIRE_DELETE_RECORDS, 2, &(struct delete_records_request){{&topic, 1}, 5000});
    assert_int_equal(start_of("orders", 4), 2);
}

/* The request needs several rounds of questions to the leader. */
static void a_listing_includes_newborn_partitions(void **state UNUSED)
{
    assert_int_equal(commit(f, 8, "", -1, 0x1), KAFKA_NONE);
    grow(304);
    wait_ms(f, 5000);
    const struct offset_fetch_response *response =
        call(f, WIRE_OFFSET_FETCH, 7,
             &(struct offset_fetch_request){.group_id = wire_str("g"), .topics.count = -1});
    auto partitions = response->topics.items->partitions;
    assert_int_equal(partitions.count, 301);
    FOR_EACH_ITEM(partition, partitions) {
        assert_int_equal(partition->committed_offset, partition->partition_index == 0 ? 7 : 0);
    }
}

static void deleting_the_offset_restores_the_groups_setting(void **state UNUSED)
{
    assert_int_equal(commit(f, 8, "", -1, 0x1), KAFKA_NONE);
    grow(5);
    assert_int_equal(commit(f, 8, "", -1, 0x10), KAFKA_NONE);
    struct offset_delete_request_partition partition = {4};
    struct offset_delete_request_topic topic = {wire_str("orders"), {&partition, 1}};
    call(f, WIRE_OFFSET_DELETE, 0, &(struct offset_delete_request){wire_str("g"), {&topic, 1}});
    reload(f);
    assert_int_equal(start_of("orders", 4), NO_OFFSET);
}

/* Returns " TOPIC-PARTITION=OFFSET" for each partition of the group's listing. */
static const char *listing()
{
    const struct offset_fetch_response *response =
        call(f, WIRE_OFFSET_FETCH, 7,
             &(struct offset_fetch_request){.group_id = wire_str("g"), .topics.count = -1});
    assert_int_equal(response->error_code, KAFKA_NONE);
    const char *text = "";
    FOR_EACH_ITEM(topic, response->topics) {
        assert_true(topic->partitions.count > 0);
        FOR_EACH_ITEM(partition, topic->partitions) {
            text =
                arena_printf(&f->arena, "%s %.*s-%d=%lld", text, topic->name.size, topic->name.data,
                             partition->partition_index, (long long)partition->committed_offset);
        }
    }
    return text;
}

static void a_listing_includes_a_recreated_topic(void **state UNUSED)
{
    assert_int_equal(commit(f, 8, "", -1, 0x1), KAFKA_NONE);
    delete_orders();
    assert_string_equal(listing(), "");
    create_topic(f, "orders", 2);
    assert_string_equal(listing(), " orders-0=0 orders-1=0");
    reload(f);
    assert_string_equal(listing(), " orders-0=0 orders-1=0");
    struct offset_delete_request_partition partitions[] = {{0}, {1}};
    struct offset_delete_request_topic topic = {wire_str("orders"), {partitions, 2}};
    call(f, WIRE_OFFSET_DELETE, 0, &(struct offset_delete_request){wire_str("g"), {&topic, 1}});
    assert_string_equal(listing(), "");
    reload(f);
    assert_string_equal(listing(), "");
}

/* The request needs several rounds of questions to the leader, and resumes between the topics. */
static void a_listing_names_each_topic_once(void **state UNUSED)
{
    assert_int_equal(JOIN(f, "a", .regex = "new.*|orders|recent").error, KAFKA_NONE);
    struct outcome last = JOIN(f, "b");
    assert_int_equal(commit(f, 9, "b", last.epoch, 0x1), KAFKA_NONE);
    create_topic(f, "recent", 1);
    create_topic(f, "news", 300);
    grow(5);
    for (int i = 0; i < 4; i++) {
        wait_ms(f, 5000);
        assert_int_equal(JOIN(f, "a", .regex = "new.*|orders|recent").error, KAFKA_NONE);
    }
    const char *expected = "";
    for (int i = 0; i < 300; i++) {
        expected = arena_printf(&f->arena, "%s news-%d=0", expected, i);
    }
    assert_string_equal(listing(),
                        arena_printf(&f->arena, "%s orders-0=7 orders-4=0 recent-0=0", expected));
    hide(f, ACL_TOPIC, "news");
    assert_string_equal(listing(), " orders-0=7 orders-4=0 recent-0=0");
}

/* The offsets' retention is two minutes, and they are checked every 70 seconds. */
static void an_unsubscribed_topic_leaves_the_listing(void **state UNUSED)
{
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, ALL);
    assert_int_equal(classic_commit(&c, 0x1), KAFKA_NONE);
    delete_orders();
    create_topic(f, "orders", 1);
    c.topics[0] = wire_str("other");
    classic_rebalance(&c, 0);
    assert_string_equal(listing(), " orders-0=0");
    wait_ms(f, 280'000);
    assert_string_equal(listed(f), "classic Stable");
    assert_string_equal(listing(), "");
    classic_leave(&c);
}

static void deleting_one_offset_skips_no_other_partition(void **state UNUSED)
{
    assert_int_equal(commit(f, 8, "", -1, 0x1), KAFKA_NONE);
    grow(6);
    struct offset_delete_request_partition partitions[] = {{4}, {5}};
    struct offset_delete_request_topic topic = {wire_str("orders"), {partitions, 1}};
    call(f, WIRE_OFFSET_DELETE, 0, &(struct offset_delete_request){wire_str("g"), {&topic, 1}});
    assert_int_equal(start_of("orders", 5), 0);
    topic.partitions.count = 2;
    call(f, WIRE_OFFSET_DELETE, 0, &(struct offset_delete_request){wire_str("g"), {&topic, 1}});
    assert_int_equal(start_of("orders", 5), NO_OFFSET);
}

static void a_leader_may_assign_a_partition_that_the_coordinator_lacks(void **state UNUSED)
{
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, 0x1f);
    assert_int_equal(start_of("orders", 4), 0);
    assert_int_equal(start_of("orders", 5), NO_OFFSET);
    classic_leave(&c);
}

static void a_running_member_picks_up_a_topic_within_ten_minutes(void **state UNUSED)
{
    create_topic(f, "earlier", 1);
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, ALL);
    create_topic(f, "late", 1);
    c.topics[1] = wire_str("earlier");
    classic_rebalance(&c, ALL);
    wait_ms(f, 30'000);
    create_topic(f, "recent", 1);
    for (int i = 0; i < 2; i++) { /* Idle connections would be closed. */
        wait_ms(f, 295'000);
        assert_int_equal(classic_heartbeat(&c), KAFKA_NONE);
        assert_string_equal(listed(f), "classic Stable");
    }
    reload(f);
    c.topics[0] = wire_str("recent");
    c.topics[1] = wire_str("late");
    classic_rebalance(&c, ALL);
    assert_int_equal(start_of("recent", 0), 0);
    assert_int_equal(start_of("late", 0), NO_OFFSET);
    assert_int_equal(start_of("earlier", 0), NO_OFFSET);
    classic_leave(&c);
}

static void a_pattern_picks_up_its_first_topic(void **state UNUSED)
{
    struct outcome last = JOIN(f, "a", .regex = "new.*");
    create_topic(f, "news", 1);
    reload(f);
    for (int i = 0; i < 10 && last.partitions != OTHER_TOPIC; i++) {
        wait_ms(f, 5000);
        last = heartbeat(f, "a", last.epoch, 0);
    }
    assert_int_equal(last.partitions, OTHER_TOPIC);
    assert_int_equal(start_of("news", 0), 0);
}

static void a_new_run_picks_up_nothing(void **state UNUSED)
{
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, ALL);
    classic_leave(&c);
    create_topic(f, "recent", 1);
    c = classic_new(f, "range");
    c.topics[1] = wire_str("recent");
    classic_rebalance(&c, ALL);
    assert_int_equal(start_of("recent", 0), NO_OFFSET);
    classic_leave(&c);
}

/* The offsets' retention is two minutes, and they are checked every 70 seconds. */
static void a_subscription_outlasts_the_deleted_topics_offsets(void **state UNUSED)
{
    assert_int_equal(commit(f, 8, "", -1, 0x1), KAFKA_NONE);
    delete_orders();
    reload(f);
    wait_ms(f, 80'000);
    create_topic(f, "orders", 4);
    assert_int_equal(start_of("orders", 3), 0);
    wait_ms(f, 80'000);
    assert_string_equal(listed(f), "");
}

static void recreate_only()
{
    recreate();
}

static void a_topic_is_recreated_while_the_coordinator_is_down(void **state UNUSED)
{
    assert_int_equal(commit(f, 8, "", -1, 0x1), KAFKA_NONE);
    while_unloaded(recreate_only);
    assert_int_equal(start_of("orders", 0), 0);
    raw_conn_free(f->conn); /* The fixture commits leader epoch 0. */
    f->conn = raw_conn_new(f->broker);
    assert_int_equal(commit(f, 8, "", -1, 0x1), KAFKA_NONE);
    reload(f);
    assert_int_equal(start_of("orders", 1), 0);
}

static void an_undeleted_topic_is_not_newborn(void **state UNUSED)
{
    delete_orders();
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, 0);
    undelete(f->orders);
    assert_int_equal(classic_heartbeat(&c), KAFKA_NONE);
    assert_int_equal(start_of("orders", 0), NO_OFFSET);
    grow(5);
    assert_int_equal(start_of("orders", 4), 0);
    classic_leave(&c);
}

/* Only its offsets show that a group without members knew the deleted topic. */
static void undeleting_under_another_name_leaves_the_successor_newborn(void **state UNUSED)
{
    assert_int_equal(commit(f, 8, "", -1, 0x1), KAFKA_NONE);
    recreate();
    const struct alter_deleted_topic_response *response = call(
        f, WIRE_ALTER_DELETED_TOPIC, 1,
        &(struct alter_deleted_topic_request){.topic_id = f->orders, .new_name = wire_str("old")});
    assert_int_equal(response->error_code, KAFKA_NONE);
    wait_ms(f, 3000);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(start_of("old", 0), 7);
        assert_int_equal(start_of("orders", 0), 0);
        assert_int_equal(start_of("orders", 3), 0);
        reload(f);
    }
}

static void a_classic_member_gives_up_a_recreated_topic(void **state UNUSED)
{
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, ALL);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_NONE);
    recreate();
    assert_int_equal(classic_commit(&c, ALL), KAFKA_REBALANCE_IN_PROGRESS);
    assert_int_equal(classic_heartbeat(&c), KAFKA_REBALANCE_IN_PROGRESS);
    assert_int_equal(classic_rebalance(&c, ALL), OTHER_TOPIC);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_REBALANCE_IN_PROGRESS);
    assert_int_equal(classic_heartbeat(&c), KAFKA_REBALANCE_IN_PROGRESS);
    assert_int_equal(classic_rebalance(&c, ALL), ALL | OTHER_TOPIC);
    reload(f);
    assert_int_equal(classic_heartbeat(&c), KAFKA_NONE);
    assert_int_equal(start_of("orders", 0), 0);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_NONE);
    assert_int_equal(start_of("orders", 0), 7);
    classic_leave(&c);
}

static void the_withdrawal_waits_for_every_member(void **state UNUSED)
{
    struct classic leader = classic_new(f, "range");
    struct classic follower = classic_new(f, "range");
    classic_rebalance(&leader, ALL);
    assert_int_equal(classic_rebalance_pair(&leader, &follower), 0x3);
    classic_sync(&follower, NULL, 0);
    recreate();
    assert_int_equal(classic_heartbeat(&leader), KAFKA_REBALANCE_IN_PROGRESS);
    assert_int_equal(classic_rebalance_pair(&leader, &follower), 0);
    assert_int_equal(classic_heartbeat(&leader), KAFKA_NONE);
    /* The follower's response is lost with its connection. */
    classic_sync(&follower, NULL, 0);
    raw_conn_free(follower.conn);
    follower.conn = raw_conn_new(f->broker);
    follower.topics[1] = wire_str("u");
    assert_int_equal(classic_rebalance_pair(&leader, &follower), 0);
    /* A cooperative member rejoins as soon as it has revoked, without a heartbeat. */
    assert_int_equal(classic_sync(&follower, NULL, 0) & ALL, 0);
    follower.topics[1] = wire_str("t");
    assert_int_equal(classic_rebalance_pair(&leader, &follower), 0x3);
    classic_leave(&leader);
    classic_leave(&follower);
}

static void a_new_coordinator_repeats_the_withdrawal(void **state UNUSED)
{
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, ALL);
    while_unloaded(recreate_only);
    for (int i = 0; i < 2; i++) {
        reload(f);
        assert_int_equal(classic_commit(&c, ALL), KAFKA_REBALANCE_IN_PROGRESS);
        assert_int_equal(classic_heartbeat(&c), KAFKA_REBALANCE_IN_PROGRESS);
        assert_int_equal(classic_rebalance(&c, ALL), OTHER_TOPIC);
    }
    /* The topic that the member was last assigned returns, and must get an owner too. */
    undelete(f->orders);
    reload(f);
    assert_int_equal(classic_heartbeat(&c), KAFKA_REBALANCE_IN_PROGRESS);
    assert_int_equal(classic_rebalance(&c, ALL), OTHER_TOPIC);
    assert_int_equal(classic_rebalance(&c, ALL), ALL | OTHER_TOPIC);
    classic_leave(&c);
}

static void a_later_member_needs_no_withdrawal(void **state UNUSED)
{
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, ALL);
    classic_leave(&c);
    recreate();
    c = classic_new(f, "range");
    assert_int_equal(classic_rebalance(&c, ALL), ALL | OTHER_TOPIC);
    assert_int_equal(start_of("orders", 0), 0);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_NONE);
    classic_leave(&c);
}

static void kafka_streams_joins_again_once(void **state UNUSED)
{
    struct classic c = classic_new(f, "stream");
    classic_rebalance(&c, ALL);
    recreate();
    assert_int_equal(classic_commit(&c, ALL), KAFKA_REBALANCE_IN_PROGRESS);
    assert_int_equal(classic_heartbeat(&c), KAFKA_NONE);
    wait_ms(f, 100);
    reload(f);
    assert_int_equal(classic_heartbeat(&c), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_UNKNOWN_MEMBER_ID);
    classic_leave(&c);
    c = classic_new(f, "stream");
    assert_int_equal(classic_rebalance(&c, ALL), ALL | OTHER_TOPIC);
    assert_int_equal(start_of("orders", 0), 0);
    wait_ms(f, 100);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_NONE);
    classic_leave(&c);
}

/* After a reset, an application creates its internal topics again between JoinGroup and
 * SyncGroup. Its connection is then older than they are. */
static void a_new_run_of_kafka_streams_stays(void **state UNUSED)
{
    struct classic c = classic_new(f, "stream");
    classic_rebalance(&c, ALL);
    classic_leave(&c);
    recreate();
    c = classic_new(f, "stream");
    assert_int_equal(classic_rebalance(&c, ALL), ALL | OTHER_TOPIC);
    wait_ms(f, 100);
    assert_int_equal(classic_heartbeat(&c), KAFKA_NONE);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_NONE);
    classic_leave(&c);
}

static void a_consumer_group_member_gives_up_a_recreated_topic(void **state UNUSED)
{
    create_topic(f, "__transaction_state", 1);
    EXPECT(JOIN(f, "a"), 2, ALL);
    struct uuid id = recreate();
    assert_int_equal(commit(f, 9, "a", 2, ALL), KAFKA_REBALANCE_IN_PROGRESS);
    EXPECT(heartbeat(f, "a", 2, ALL), 2, 0);
    reload(f);
    assert_int_equal(commit_in_transaction(f, 5, 2, 0), KAFKA_ILLEGAL_GENERATION);
    EXPECT(heartbeat(f, "a", 2, 0), 3, NO_LIST);
    f->orders = id;
    wait_ms(f, 2000);
    EXPECT(heartbeat(f, "a", 3, 0), 4, ALL);
    assert_int_equal(commit(f, 9, "a", 2, ALL), KAFKA_STALE_MEMBER_EPOCH);
    assert_int_equal(start_of("orders", 0), 0);
    assert_int_equal(commit(f, 9, "a", 4, ALL), KAFKA_NONE);
}

/* It knows its partitions by name, so it would not notice a step from one topic ID to the next. */
static void a_classic_member_of_a_consumer_group_gives_it_up_too(void **state UNUSED)
{
    assert_int_equal(JOIN(f, "a", .regex = "none").error, KAFKA_NONE);
    struct classic c = classic_new(f, "range");
    int received[3];
    for (int i = 0; i < 3; i++) {
        if (i == 1) {
            recreate();
        }
        wait_ms(f, 2000);
        classic_send_join(&c);
        classic_await_join(&c);
        received[i] = classic_sync(&c, NULL, 0) & ALL;
    }
    assert_memory_equal(received, ((int[]){ALL, 0, ALL}), sizeof received);
    classic_leave(&c);
}

TEST_MAIN()
{
#define CASE(name)        cmocka_unit_test_setup_teardown(name, start, stop)
#define UNHELD_CASE(name) cmocka_unit_test_setup_teardown(name, start_without_holding, stop)
    const struct CMUnitTest tests[] = {
        CASE(an_added_partition_disturbs_no_member),
        CASE(a_group_between_runs_needs_neither_offsets_nor_a_coordinator),
        CASE(a_new_group_follows_its_own_setting),
        CASE(offsets_alone_subscribe_from_the_first_commit),
        CASE(a_deleted_group_leaves_nothing),
        CASE(the_beginning_is_the_log_start),
        CASE(a_listing_includes_newborn_partitions),
        CASE(deleting_the_offset_restores_the_groups_setting),
        CASE(a_listing_includes_a_recreated_topic),
        UNHELD_CASE(a_listing_includes_a_recreated_topic),
        cmocka_unit_test_setup_teardown(a_listing_names_each_topic_once, start_with_acls, stop),
        CASE(an_unsubscribed_topic_leaves_the_listing),
        UNHELD_CASE(an_unsubscribed_topic_leaves_the_listing),
        CASE(deleting_one_offset_skips_no_other_partition),
        CASE(a_leader_may_assign_a_partition_that_the_coordinator_lacks),
        CASE(a_running_member_picks_up_a_topic_within_ten_minutes),
        CASE(a_pattern_picks_up_its_first_topic),
        CASE(a_new_run_picks_up_nothing),
        UNHELD_CASE(a_subscription_outlasts_the_deleted_topics_offsets),
        UNHELD_CASE(a_topic_is_recreated_while_the_coordinator_is_down),
        CASE(a_topic_is_recreated_while_the_coordinator_is_down),
        CASE(an_undeleted_topic_is_not_newborn),
        CASE(undeleting_under_another_name_leaves_the_successor_newborn),
        CASE(a_classic_member_gives_up_a_recreated_topic),
        CASE(the_withdrawal_waits_for_every_member),
        CASE(a_new_coordinator_repeats_the_withdrawal),
        CASE(a_later_member_needs_no_withdrawal),
        CASE(kafka_streams_joins_again_once),
        CASE(a_new_run_of_kafka_streams_stays),
        CASE(a_consumer_group_member_gives_up_a_recreated_topic),
        CASE(a_classic_member_of_a_consumer_group_gives_it_up_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
