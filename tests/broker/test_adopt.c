/* A simulated cluster loses all of its metadata, and adopts its strays as `topic undelete --strays`
 * does. Apache Kafka 4.4.0 has no counterpart; the expectations are those of runbooks.md. */
#include "broker/coordinator/share/share_internal.h"
#include "broker/log/set_aside/set_aside.h"
#include "broker/metadata/stored_tables.h"
#include "broker/rpc/topic_creator.h"
#include "broker/server/server_internal.h"
#include "common/acl/acl.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/list_adoptable.h"
#include "common/wire/adoption.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/adopt_topic.h"
#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/describe_share_group_offsets.h"
#include "tests/broker/node_fixture.h"
#include "tests/broker/transaction_fixture.h"
#include "tests/support/test_main.h"

#define OFFSETS     "__consumer_offsets"
#define STATE_TOPIC "__share_group_state"

enum { SEEDS = 8 };

static struct three_brokers *t;
static struct txn_fixture *f;

static void start(uint64_t seed, int count)
{
    t = three_brokers_new(seed, count);
    f = txn_fixture_new_on(t);
}

static int stop(UNUSED void **state)
{
    if (f != NULL) {
        RELEASE_AND_NULL(txn_fixture_free, f);
    }
    return 0;
}

static const struct image *image(void)
{
    return brokers_get(t, 1)->broker->image;
}

static struct uuid id_of(const char *topic)
{
    return image_topic_by_name(image(), topic)->id;
}

/* The strings of the response are no longer valid. */
static void *call(int32_t id, int16_t key, const void *request)
{
    struct raw_conn *conn = raw_conn_new(brokers_get(t, id));
    void *response = raw_conn_call(conn, key, 0, request, &f->arena);
    raw_conn_free(conn);
    return response;
}

static void lose_metadata(void)
{
    FOR_EACH_MUTABLE(node, t->servers, t->count) {
        if (node->broker != NULL) {
            sim_node_crash(node->node, SIM_POWER);
            RELEASE_AND_NULL(broker_free, node->broker);
        }
        sim_disk_remove(node->node, "/data/a/" QUORUM_TOPIC "-0");
    }
}

static void create_new_cluster(void)
{
    lose_metadata();
    FOR_EACH_MUTABLE(node, t->servers, t->count) {
        nodes_format(node, &(struct broker_format_options){.ignores_formatted = true,
                                                           .keeps_partitions = true});
        nodes_start(node);
    }
    FOR_EACH_MUTABLE(node, t->servers, t->count) {
        assert_true(nodes_await(node));
    }
    brokers_run(t, 2000);
}

/* Builds the request from the strays of brokers 1 to `count`. */
static struct adopt_topic_request plan(const char *name, struct uuid id, int count, bool commits)
{
    struct adopt_topic_request request = {wire_str(name), id, .replication_factor = (int16_t)count};
    struct inspect_stray_response logs[THREE_BROKERS];
    for (int i = 0; i < count; i++) {
        logs[i] = *(struct inspect_stray_response *)call(
            i + 1, WIRE_INSPECT_STRAY, &(struct inspect_stray_request){.topic_id = id});
        assert_int_equal(logs[i].error_code, KAFKA_NONE);
        request.last_epoch = MAX(request.last_epoch, logs[i].last_epoch);
        request.next_producer_id = MAX(request.next_producer_id, logs[i].next_producer_id);
    }
    int leader = adoption_choose_leader(logs, count, 0);
    ITEMS_NEW(&f->arena, request.partitions, 1);
    int32_t *brokers = ITEMS_NEW(&f->arena, request.partitions.items->brokers, count);
    for (int i = 0; i < count; i++) {
        brokers[i] = (leader + i) % count + 1;
    }
    struct adopt_topic_request_transaction *next =
        ITEMS_NEW(&f->arena, request.transactions, logs[leader].open_transactions.count);
    FOR_EACH_ITEM(open, logs[leader].open_transactions) {
        *next++ = (struct adopt_topic_request_transaction){0, open->producer_id, open->first_offset,
                                                           commits};
    }
    return request;
}

static enum kafka_error adopt(struct adopt_topic_request request)
{
    return ((struct adopt_topic_response *)call(1, WIRE_ADOPT_TOPIC, &request))->error_code;
}

static void adopt_and_wait(const char *name, struct uuid id)
{
    assert_int_equal(adopt(plan(name, id, t->count, COMMIT)), KAFKA_NONE);
    brokers_run(t, 3000);
}

/* One replica lags, and the power fails again at some point of the adoption. */
static void records_and_outcomes_survive_power_cuts(void **state)
{
    for (int seed = 1; seed <= SEEDS; seed++) {
        bool commits = seed % 2 == 0;
        start((uint64_t)seed, THREE_BROKERS);
        struct uuid id = id_of("t");
        struct uuid offsets_id = id_of(OFFSETS);
        assert_int_equal(produce(f, 12, 0, 0), KAFKA_NONE);
        assert_int_equal(commit_offset(f, 5, 0, -1, 7), KAFKA_NONE);
        brokers_stop(t, brokers_leader(t, "t"));
        brokers_run(t, 5000);
        brokers_produce(t, "t", 5);
        create_new_cluster();
        assert_true(image_next_producer_id(image()) > f->id);
        struct adopt_topic_request request = plan("t", id, THREE_BROKERS, commits);
        assert_int_equal(adopt(request), KAFKA_NONE);
        assert_int_equal(adopt(plan(OFFSETS, offsets_id, THREE_BROKERS, commits)), KAFKA_NONE);
        brokers_run(t, (int64_t)(seed - 1) * (seed - 1) * 7);
        brokers_cycle_power(t);
        assert_int_equal(adopt(request), KAFKA_NONE);
        brokers_await_isr(t, 1, "t", THREE_BROKERS);
        brokers_run(t, 5000);
        assert_int_equal(list_committed(f, -1), 7);
        assert_int_equal(fetch_committed(f, 0)->aborted_transactions.count, !commits);
        assert_int_equal(stable_offset(f), commits ? 7 : -1);
        (void)stop(state);
    }
}

static void only_the_best_stray_may_lead(UNUSED void **state)
{
    start(1, THREE_BROKERS);
    struct uuid id = id_of("t");
    brokers_produce(t, "t", 5);
    brokers_stop(t, 1);
    brokers_run(t, 5000);
    brokers_produce(t, "t", 5);
    int32_t old_epoch = brokers_partition(t, 2, "t")->leader_epoch;
    create_new_cluster();
    struct adopt_topic_request request = plan("t", id, 2, ABORT);
    brokers_stop(t, 2);
    brokers_run(t, 5000);
    assert_int_equal(adopt(request), KAFKA_NONE);
    brokers_run(t, 30000);
    assert_int_equal(brokers_leader(t, "t"), -1);
    assert_true(brokers_partition(t, 1, "t")->leader_epoch > old_epoch);
    assert_int_equal(brokers_partition(t, 1, "t")->creation_epoch, 0);
    assert_int_equal(brokers_partition(t, 1, "t")->birth_ms, 0);
    brokers_start(t, 2);
    brokers_await_isr(t, 1, "t", 2);
    brokers_run(t, 5000);
    assert_int_equal(brokers_read(t, 2, "t", 0), 10);
    struct log_dir **dirs = brokers_get(t, 3)->broker->dirs;
    int left_out = 0;
    FOR_EACH(dir, dirs, 2) {
        FOR_EACH_SET_ASIDE(item, *dir) {
            left_out += uuid_equal(&item->topic_id, &id) && item->state == SET_ASIDE_UNEXPLAINED;
        }
    }
    assert_int_equal(left_out, 1);
}

/* An unclean election has left broker 3 with the longest log, of an earlier epoch. */
static void a_diverged_stray_follows_the_later_epoch(UNUSED void **state)
{
    start(1, THREE_BROKERS);
    struct uuid id = id_of("t");
    brokers_reassign(t, "t", (int32_t[]){3, 1}, 2);
    brokers_run(t, 5000);
    brokers_produce(t, "t", 1);
    brokers_stop(t, 1);
    brokers_run(t, 5000);
    brokers_produce(t, "t", 9);
    brokers_stop(t, 3);
    brokers_start(t, 1);
    brokers_run(t, 30000);
    assert_int_equal(brokers_elect_unclean(t, 1, "t"), KAFKA_NONE);
    brokers_run(t, 30000);
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    brokers_run(t, 5000);
    brokers_produce(t, "t", 2);
    create_new_cluster();
    adopt_and_wait("t", id);
    brokers_await_isr(t, 1, "t", THREE_BROKERS);
    assert_int_equal(brokers_read(t, brokers_leader(t, "t"), "t", 0), 3);
}

static void offsets_wait_for_their_topic(UNUSED void **state)
{
    start(1, ONE_BROKER);
    struct uuid id = id_of("t");
    struct uuid offsets_id = id_of(OFFSETS);
    brokers_produce(t, "t", 1);
    assert_int_equal(commit_offset(f, 5, 0, -1, 7), KAFKA_NONE);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), KAFKA_NONE);
    brokers_run(t, 1000);
    create_new_cluster();
    adopt_and_wait(OFFSETS, offsets_id);
    adopt_and_wait("t", id);
    assert_int_equal(stable_offset(f), 7);
}

static void set_share_offset(const char *name, int64_t offset)
{
    struct alter_share_group_offsets_request request = {.group_id = wire_str("g")};
    ITEMS_NEW(&f->arena, request.topics, 1)->topic_name = wire_str(name);
    ITEMS_NEW(&f->arena, request.topics.items->partitions, 1)->start_offset = offset;
    const struct alter_share_group_offsets_response *response =
        call(1, WIRE_ALTER_SHARE_GROUP_OFFSETS, &request);
    assert_int_equal(response->error_code, KAFKA_NONE);
    assert_int_equal(response->responses.items->partitions.items->error_code, KAFKA_NONE);
}

/* Lists all of the group's topics, so that both coordinators must know the partition. */
static int64_t only_share_offset(void)
{
    struct describe_share_group_offsets_request_group group = {wire_str("g"), {NULL, -1}};
    const struct describe_share_group_offsets_response *response =
        call(1, WIRE_DESCRIBE_SHARE_GROUP_OFFSETS,
             &(struct describe_share_group_offsets_request){{&group, 1}});
    assert_int_equal(response->groups.items->topics.count, 1);
    return response->groups.items->topics.items->partitions.items->start_offset;
}

static unsigned count_share_states(void)
{
    return HASH_COUNT(
        share_shard_of(brokers_get(t, 1)->broker->share_coordinator->runtime.shards)->states);
}

/* Returns the id of "t", which is left out. Both coordinators rewrite and reload their records. */
static struct uuid adopt_only_the_share_group(void)
{
    t = three_brokers_new_with(
        1, ONE_BROKER,
        (const char *const[]){"share.coordinator.cold.partition.snapshot.interval.ms=1000",
                              "share.coordinator.state.topic.prune.interval.ms=1000",
                              "deleted.topic.retention.ms=0", NULL});
    f = txn_fixture_new_on(t);
    struct uuid id = id_of("t");
    struct uuid offsets_id = id_of(OFFSETS);
    struct uuid states_id = brokers_create_topic(t, STATE_TOPIC);
    brokers_produce(t, "t", 5);
    set_share_offset("t", 3);
    create_new_cluster();
    adopt_and_wait(OFFSETS, offsets_id);
    adopt_and_wait(STATE_TOPIC, states_id);
    for (int i = 0; i < 2; i++) {
        brokers_create_topic(t, "new");
        set_share_offset("new", 0);
        brokers_delete_topic(t, "new");
        brokers_cycle_power(t);
        brokers_run(t, 10000);
    }
    assert_int_equal(count_share_states(), 1);
    return id;
}

static void share_state_waits_for_its_topic(UNUSED void **state)
{
    adopt_and_wait("t", adopt_only_the_share_group());
    assert_int_equal(only_share_offset(), 3);
    brokers_delete_topic(t, "t");
    brokers_run(t, 3000);
    assert_int_equal(count_share_states(), 0);
}

static void waiting_share_state_is_deleted_with_its_group(UNUSED void **state)
{
    (void)adopt_only_the_share_group();
    struct wire_str name = wire_str("g");
    const struct delete_groups_response *response =
        call(1, WIRE_DELETE_GROUPS, &(struct delete_groups_request){{&name, 1}});
    assert_int_equal(response->results.items->error_code, KAFKA_NONE);
    assert_int_equal(count_share_states(), 0);
}

static bool can_auto_create(const char *name)
{
    topic_creator_create(brokers_get(t, 1)->broker->topic_creator,
                         &(struct topic_creation){.name = name, .requester = "test"});
    brokers_run(t, 1000);
    return image_topic_by_name(image(), name) != NULL;
}

static void a_live_topic_is_never_replaced(UNUSED void **state)
{
    start(1, ONE_BROKER);
    struct uuid id = id_of("t");
    struct uuid states_id = id_of("__transaction_state");
    assert_int_equal(produce(f, 12, 0, 0), KAFKA_NONE);
    create_new_cluster();
    assert_false(can_auto_create("t"));
    assert_int_equal(adopt((struct adopt_topic_request){.name = wire_str("")}), KAFKA_NONE);
    brokers_run(t, 1000);
    assert_true(can_auto_create("t"));
    struct adopt_topic_request request = plan("t", id, 1, ABORT);
    assert_int_equal(request.next_producer_id, f->id + 1);
    assert_int_equal(adopt(request), KAFKA_TOPIC_ALREADY_EXISTS);
    assert_int_equal(adopt(plan("__transaction_state", states_id, 1, ABORT)),
                     KAFKA_INVALID_TOPIC_EXCEPTION);
    brokers_delete_topic(t, "t");
    request.next_producer_id = image_next_producer_id(image()) + 5000;
    assert_int_equal(adopt(request), KAFKA_NONE);
    brokers_run(t, 3000);
    assert_int_equal(image_next_producer_id(image()), request.next_producer_id);
    assert_int_equal(list_committed(f, -1), 2);
    request.name = wire_str("other");
    assert_int_equal(adopt(request), KAFKA_TOPIC_ALREADY_EXISTS);
    brokers_set_topic_config(t, "t", "deleted.topic.retention.ms", "0");
    brokers_delete_topic(t, "t");
    brokers_run(t, 5000);
    assert_int_equal(stored_table_count(image(), STORED_ADOPTED_TRANSACTIONS), 0);
}

static void the_next_loss_needs_the_step_again(UNUSED void **state)
{
    start(1, ONE_BROKER);
    struct uuid id = id_of("t");
    brokers_produce(t, "t", 1);
    create_new_cluster();
    adopt_and_wait("t", id);
    lose_metadata();
    brokers_start(t, 1);
    assert_int_equal(brokers_get(t, 1)->code, BROKER_EXIT_REFUSED);
}

static void adopting_needs_alter_on_the_cluster(UNUSED void **state)
{
    t = three_brokers_new_with(
        1, ONE_BROKER,
        (const char *const[]){
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS", NULL});
    f = txn_fixture_new_on(t);
    struct inspect_stray_request inspect = {.topic_id = id_of("t")};
    brokers_produce(t, "t", 1);
    create_new_cluster();
    struct adopt_topic_request request = plan("t", inspect.topic_id, 1, ABORT);
    struct raw_conn *admin = raw_conn_new(brokers_get(t, 1));
    struct raw_conn *alice = raw_conn_new_as(brokers_get(t, 1), 9092, "alice");
    static const int8_t rights[] = {ACL_CREATE, ACL_DESCRIBE, ACL_ALTER};
    FOR_EACH(right, rights, ARRAY_LENGTH(rights)) {
        struct create_acls_request_creation acl = {ACL_CLUSTER,   wire_str("kafka-cluster"),
                                                   ACL_LITERAL,   wire_str("User:alice"),
                                                   wire_str("*"), *right,
                                                   ACL_ALLOW};
        raw_conn_call(admin, WIRE_CREATE_ACLS, 3,
                      &(struct create_acls_request){.creations = {&acl, 1}}, &f->arena);
        enum kafka_error expected =
            *right == ACL_ALTER ? KAFKA_NONE : KAFKA_CLUSTER_AUTHORIZATION_FAILED;
        const struct list_adoptable_response *listed = raw_conn_call(
            alice, WIRE_LIST_ADOPTABLE, 0, request_new(WIRE_LIST_ADOPTABLE, &f->arena), &f->arena);
        const struct inspect_stray_response *inspected =
            raw_conn_call(alice, WIRE_INSPECT_STRAY, 0, &inspect, &f->arena);
        const struct adopt_topic_response *adopted =
            raw_conn_call(alice, WIRE_ADOPT_TOPIC, 0, &request, &f->arena);
        assert_int_equal(listed->strays.count, *right == ACL_ALTER ? 2 : 0);
        assert_int_equal(inspected->error_code, expected);
        assert_int_equal(adopted->error_code, expected);
    }
    raw_conn_free(alice);
    raw_conn_free(admin);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test_teardown(records_and_outcomes_survive_power_cuts, stop)),
        cmocka_unit_test_teardown(only_the_best_stray_may_lead, stop),
        cmocka_unit_test_teardown(a_diverged_stray_follows_the_later_epoch, stop),
        cmocka_unit_test_teardown(offsets_wait_for_their_topic, stop),
        cmocka_unit_test_teardown(share_state_waits_for_its_topic, stop),
        cmocka_unit_test_teardown(waiting_share_state_is_deleted_with_its_group, stop),
        cmocka_unit_test_teardown(a_live_topic_is_never_replaced, stop),
        cmocka_unit_test_teardown(the_next_loss_needs_the_step_again, stop),
        cmocka_unit_test_teardown(adopting_needs_alter_on_the_cluster, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
