/* Tests the start of a cluster that a release before 0.13.0 ran last. The active controller of this
 * build writes what that release would have left in the metadata log. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/record_serde.h"
#include "broker/metadata/release_level.h"
#include "broker/metadata/stored_tables.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/register_controller_record.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

#define SEGMENT     "/data/a/__cluster_metadata-0/00000000000000000000.log"
#define POLICY_KEY  "team- partitions"
#define POLICY_TEXT "@v0:05312e2e3400"

enum { LEVEL_0_12 = 3, SESSION_EXPIRY_MS = 12000 };

static struct controller *active_controller(struct three_brokers *t)
{
    return brokers_get(t, brokers_active_controller(t))->broker->controller;
}

static void commit(struct three_brokers *t, struct record_list *records)
{
    assert_int_equal(controller_append(active_controller(t), records, false), ERR_NONE);
    record_list_free(records);
    brokers_run(t, 200);
}

static void forget_upgrade(struct three_brokers *t)
{
    struct record_list records = {};
    stored_table_delete(&records, STORED_CLUSTER, STORED_KEY_OLDEST_RELEASE);
    commit(t, &records);
}

/* The running broker keeps its epoch and stays unfenced. */
static void register_as_old_broker(struct three_brokers *t, int32_t id)
{
    const struct image_broker *node = image_broker(active_controller(t)->image, id);
    struct register_broker_record_feature feature = {wire_str(BARNABAS_FEATURE), 0, LEVEL_0_12};
    WIRE_MESSAGE(register_broker_record, record);
    record.broker_id = id;
    record.broker_epoch = node->epoch;
    record.incarnation_id = node->incarnation_id;
    record.fenced = false;
    record.features.items = &feature;
    record.features.count = 1;
    struct record_list records = {};
    record_list_add(&records, RECORD_REGISTER_BROKER, 0, &record);
    commit(t, &records);
}

static void register_as_old_controller(struct three_brokers *t, int32_t id, struct uuid incarnation)
{
    struct register_controller_record_feature feature = {wire_str(BARNABAS_FEATURE), 0, LEVEL_0_12};
    WIRE_MESSAGE(register_controller_record, record);
    record.controller_id = id;
    record.incarnation_id = incarnation;
    record.features.items = &feature;
    record.features.count = 1;
    struct record_list records = {};
    record_list_add(&records, RECORD_REGISTER_CONTROLLER, 0, &record);
    commit(t, &records);
}

static struct uuid incarnation_of(struct three_brokers *t, int32_t id)
{
    return brokers_get(t, id)->broker->registration.incarnation_id;
}

static struct three_brokers *running_cluster(int count)
{
    struct three_brokers *t = three_brokers_new(1, count);
    brokers_run(t, 2000);
    return t;
}

static int count_in_metadata_log(const struct one_broker *b, const char *text)
{
    LOCAL_BYTES(file);
    sim_disk_get(b->node, SEGMENT, &file);
    int count = 0;
    for (size_t at = 0; at + strlen(text) <= file.size; at++) {
        count += memcmp(file.data + at, text, strlen(text)) == 0;
    }
    return count;
}

/* Source: commit 2d7334c5 (0.10.0), which kept an unclean restart in another table. */
static void store_old_rows(struct three_brokers *t)
{
    struct record_list records = {};
    stored_table_put_text(&records, STORED_POLICIES, POLICY_KEY, "1..4");
    stored_table_put_text(&records, STORED_UNDELETED, "7", "100");
    commit(t, &records);
    forget_upgrade(t);
}

static void test_old_rows_are_rewritten_once_despite_a_crash(void **state UNUSED)
{
    for (int64_t crash_ms = 0; crash_ms < 300; crash_ms += 1 + (crash_ms / 3)) {
        struct three_brokers *t = running_cluster(ONE_BROKER);
        struct one_broker *b = brokers_get(t, 1);
        store_old_rows(t);
        assert_int_equal(count_in_metadata_log(b, POLICY_TEXT), 0);
        brokers_kill(t, 1);
        brokers_start_async(t, 1);
        brokers_run(t, crash_ms);
        for (int start = 0; start < 2; start++) {
            brokers_kill(t, 1);
            brokers_start(t, 1);
            const struct image *image = b->broker->image;
            assert_string_equal(stored_table_find(image, STORED_POLICIES, POLICY_KEY)->text,
                                POLICY_TEXT);
            assert_int_equal(stored_table_number(image, STORED_UNCLEAN_RESTARTS, "7"), 100);
            assert_int_equal(stored_table_count_unreadable(image), 0);
            assert_int_equal(count_in_metadata_log(b, POLICY_TEXT), 1);
        }
        three_brokers_free(t);
    }
}

static void test_killed_old_nodes_start_on_this_release(void **state UNUSED)
{
    struct three_brokers *t = running_cluster(THREE_BROKERS);
    forget_upgrade(t);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        register_as_old_broker(t, id);
        register_as_old_controller(t, id, incarnation_of(t, id));
    }
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        brokers_kill(t, id);
    }
    brokers_start_async(t, 1);
    brokers_start(t, 2);
    brokers_run(t, SESSION_EXPIRY_MS);
    assert_true(brokers_get(t, 1)->ready && brokers_get(t, 2)->ready);
    brokers_start(t, 3);
    assert_true(brokers_get(t, 3)->ready);
    three_brokers_free(t);
}

static void assert_refuses_to_join(struct three_brokers *t, int32_t id, int32_t old_id)
{
    LOCAL_ARENA(arena);
    struct one_broker *b = brokers_get(t, id);
    brokers_start(t, id);
    assert_true(b->stopped && !b->ready);
    assert_int_equal(b->code, BROKER_EXIT_REFUSED);
    assert_non_null(strstr(b->broker->why,
                           arena_printf(&arena, "node %d runs a release before 0.13.0", old_id)));
}

static void test_a_node_does_not_join_an_old_controller(void **state UNUSED)
{
    struct three_brokers *t = running_cluster(THREE_BROKERS);
    int32_t leader = brokers_active_controller(t);
    int32_t upgraded = (leader % THREE_BROKERS) + 1;
    brokers_stop(t, upgraded);
    forget_upgrade(t);
    register_as_old_controller(t, leader, incarnation_of(t, leader));
    assert_refuses_to_join(t, upgraded, leader);
    assert_false(brokers_get(t, leader)->stopped);
    three_brokers_free(t);
}

static void test_a_node_does_not_join_an_old_broker(void **state UNUSED)
{
    struct three_brokers *t = running_cluster(THREE_BROKERS);
    int32_t upgraded = (brokers_active_controller(t) % THREE_BROKERS) + 1;
    int32_t old = (upgraded % THREE_BROKERS) + 1;
    brokers_stop(t, upgraded);
    forget_upgrade(t);
    register_as_old_broker(t, old);
    assert_refuses_to_join(t, upgraded, old);
    three_brokers_free(t);
}

static void test_an_old_broker_is_fenced_and_stops_no_other_node(void **state UNUSED)
{
    struct three_brokers *t = running_cluster(THREE_BROKERS);
    int32_t other = (brokers_active_controller(t) % THREE_BROKERS) + 1;
    int32_t old = (other % THREE_BROKERS) + 1;
    brokers_stop(t, other);
    register_as_old_broker(t, old);
    register_as_old_controller(t, old, incarnation_of(t, old));
    brokers_start(t, other);
    brokers_run(t, SESSION_EXPIRY_MS);
    assert_true(brokers_get(t, other)->ready && !brokers_get(t, other)->stopped);
    assert_true(image_broker(active_controller(t)->image, old)->fenced);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_old_rows_are_rewritten_once_despite_a_crash),
        cmocka_unit_test(test_killed_old_nodes_start_on_this_release),
        cmocka_unit_test(test_a_node_does_not_join_an_old_controller),
        cmocka_unit_test(test_a_node_does_not_join_an_old_broker),
        cmocka_unit_test(test_an_old_broker_is_fenced_and_stops_no_other_node),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
