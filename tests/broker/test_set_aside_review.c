/* How long simulated brokers keep strays and held logs (common/docs/repair.md). Apache
 * Kafka 4.4.0 never removes a stray, so the expected results are those of that guide. */
#include "broker/log/set_aside/set_aside.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/alter_policies.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { RETENTION_MS = 200000, DELAY_MS = 20000 };

static struct three_brokers *t;
static struct arena arena;
static int audited_erasures;

static void start(int count)
{
    t = three_brokers_new_with(1, count,
                               (const char *const[]){"log.set.aside.retention.ms=200000",
                                                     "log.segment.delete.delay.ms=20000",
                                                     "log.journal.bytes=0", NULL});
}

static int stop(UNUSED void **state)
{
    three_brokers_free(t);
    arena_free(&arena);
    arena = (struct arena){0};
    return 0;
}

static struct sim_node *disk(int32_t id)
{
    return brokers_get(t, id)->node;
}

static void count_erasure(UNUSED void *ctx, const struct logger_record *record)
{
    audited_erasures += strstr(record->message, "audit: barnabasd at localhost erased") != NULL;
}

static void restart(int32_t id)
{
    brokers_start(t, id);
    audited_erasures = 0;
    *brokers_get(t, id)->broker->env->logger =
        (struct logger){.level = LOGGER_ERROR, .sink = count_erasure};
    brokers_run(t, 5000);
}

static struct set_aside_item *find_item(int32_t id, const char *topic)
{
    const struct broker *broker = brokers_get(t, id)->broker;
    FOR_EACH(dir, broker->dirs, broker->dir_count) {
        FOR_EACH_SET_ASIDE(item, *dir) {
            if (strcmp(item->topic, topic) == 0) {
                return item;
            }
        }
    }
    return NULL;
}

static struct set_aside_item expect_stray(enum set_aside_state state)
{
    const struct set_aside_item *item = find_item(3, "t");
    ASSERT(item != NULL);
    assert_string_equal(set_aside_state_name((int)item->state), set_aside_state_name((int)state));
    assert_true(brokers_stray_files(t, 3, "t") > 0);
    return *item;
}

static void expect_erased(void)
{
    assert_null(find_item(3, "t"));
    assert_int_equal(brokers_stray_files(t, 3, "t"), 0);
    assert_int_equal(audited_erasures, 1);
}

static void fail_a_write(int32_t id)
{
    set_aside_on_failed_write(brokers_get(t, id)->broker->dirs[0]);
    brokers_run(t, 300);
}

/* Returns the directory that the stopped broker 3 still has. */
static char *reassign_away(void)
{
    char path[400];
    start(THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", 10);
    brokers_run(t, 1000);
    assert_true(brokers_segment(t, 3, "t", path, sizeof path));
    brokers_stop(t, 3);
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    brokers_run(t, 5000);
    return arena_printf(&arena, "%.*s", (int)(strrchr(path, '/') - path), path);
}

static void put_file(const char *dir, const char *name, const char *text)
{
    sim_disk_put(disk(3), arena_printf(&arena, "%s/%s", dir, name), text, strlen(text));
}

static void add_size(void *total, UNUSED const char *path, UNUSED const uint8_t *data, size_t size)
{
    *(int64_t *)total += (int64_t)size;
}

static void a_redundant_stray_is_erased_after_the_delete_delay(UNUSED void **state)
{
    reassign_away();
    restart(3);
    struct set_aside_item item = expect_stray(SET_ASIDE_RECLAIMABLE);
    int64_t bytes = 0;
    sim_disk_walk(disk(3), item.path, add_size, &bytes);
    assert_int_equal(item.bytes, bytes);
    brokers_run(t, DELAY_MS);
    expect_erased();
}

static void a_redundant_stray_yields_before_a_held_topic(UNUSED void **state)
{
    reassign_away();
    restart(3);
    brokers_create_topic(t, "held");
    brokers_produce(t, "held", 50);
    brokers_delete_topic(t, "held");
    brokers_run(t, 500);
    fail_a_write(3);
    expect_erased();
    assert_non_null(find_item(3, "held"));
}

/* The write fails before the next periodic review. */
static void a_stray_stays_while_a_replica_is_out_of_sync(UNUSED void **state)
{
    reassign_away();
    restart(3);
    brokers_stop(t, 2);
    brokers_await_isr(t, 3, "t", 1);
    fail_a_write(3);
    brokers_run(t, 2 * DELAY_MS);
    expect_stray(SET_ASIDE_KEPT);
    brokers_start(t, 2);
    brokers_run(t, 2 * DELAY_MS);
    expect_erased();
}

static void a_broker_without_a_controller_keeps_its_stray(UNUSED void **state)
{
    reassign_away();
    restart(3);
    brokers_kill(t, 1);
    brokers_kill(t, 2);
    brokers_run(t, 2 * DELAY_MS);
    expect_stray(SET_ASIDE_KEPT);
}

static void a_stray_is_kept_like_discarded_records_after_an_unclean_election(UNUSED void **state)
{
    start(THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_reassign(t, "t", (int32_t[]){3}, 1);
    brokers_await_isr(t, 1, "t", 1);
    brokers_produce(t, "t", 10);
    brokers_stop(t, 3);
    brokers_run(t, 5000);
    brokers_reassign(t, "t", (int32_t[]){1}, 1);
    brokers_run(t, 2000);
    assert_int_equal(brokers_elect_unclean(t, 1, "t"), 0);
    brokers_run(t, 40000);
    brokers_produce(t, "t", 20);
    restart(3);
    int64_t expires_ms = expect_stray(SET_ASIDE_KEPT).expires_ms;
    fail_a_write(3);
    brokers_run(t, RETENTION_MS / 2);
    brokers_kill(t, 3);
    restart(3);
    assert_int_equal(expect_stray(SET_ASIDE_KEPT).expires_ms, expires_ms);
    brokers_run(t, RETENTION_MS / 2);
    expect_erased();
}

static void a_stray_keeps_the_discarded_records_in_it(UNUSED void **state)
{
    put_file(reassign_away(), "00000000000000000003-3-1-1.discarded", "bytes");
    restart(3);
    brokers_run(t, 2 * DELAY_MS);
    expect_stray(SET_ASIDE_KEPT);
}

static void expect_last_copy(void)
{
    restart(3);
    fail_a_write(3);
    brokers_run(t, 2 * DELAY_MS);
    assert_int_equal(expect_stray(SET_ASIDE_UNEXPLAINED).expires_ms, -1);
}

static void a_stray_from_a_later_epoch_is_unexplained(UNUSED void **state)
{
    put_file(reassign_away(), "leader-epoch-checkpoint", "0\n1\n70 0\n");
    expect_last_copy();
}

/* Apache Kafka gives a stray such a name. */
static char *rename_as_kafka(const char *dir)
{
    char *path = arena_printf(&arena, "%s.0123456789abcdef0123456789abcdef-stray", dir);
    sim_disk_rename(disk(3), dir, path);
    return path;
}

static void a_stray_with_records_that_the_leader_lacks_is_unexplained(UNUSED void **state)
{
    put_file(rename_as_kafka(reassign_away()), "00000000000000000500.log", "bytes");
    expect_last_copy();
}

static void a_stray_of_kafka_is_reclaimable(UNUSED void **state)
{
    rename_as_kafka(reassign_away());
    restart(3);
    brokers_run(t, 2 * DELAY_MS);
    expect_stray(SET_ASIDE_RECLAIMABLE);
    fail_a_write(3);
    expect_erased();
}

static void delete_without_hold(const char *topic)
{
    brokers_set_topic_config(t, topic, "deleted.topic.retention.ms", "0");
    brokers_delete_topic(t, topic);
    brokers_run(t, 3000);
}

static void a_stray_of_an_unknown_topic_stays_until_an_operator_removes_it(UNUSED void **state)
{
    reassign_away();
    delete_without_hold("t");
    expect_last_copy();
    sim_disk_remove(disk(3), expect_stray(SET_ASIDE_UNEXPLAINED).path);
    brokers_run(t, 35000);
    assert_null(find_item(3, "t"));
}

static void a_stray_is_erased_with_its_topic(UNUSED void **state)
{
    rename_as_kafka(reassign_away());
    restart(3);
    delete_without_hold("t");
    expect_erased();
}

static void a_failed_erasure_is_repeated(UNUSED void **state)
{
    reassign_away();
    restart(3);
    sim_disk_fail(disk(3), 1U << SIM_UNLINK, "-delete", 1, ERR_BUSY, false);
    fail_a_write(3);
    assert_non_null(find_item(3, "t"));
    brokers_run(t, 35000);
    expect_erased();
}

static void a_stray_keeps_a_long_topic_name(UNUSED void **state)
{
    const char *name = arena_printf(&arena, "%0200d", 7);
    start(THREE_BROKERS);
    brokers_create_topic(t, name);
    brokers_produce(t, name, 1);
    brokers_stop(t, 3);
    brokers_run(t, 5000);
    delete_without_hold(name);
    restart(3);
    assert_non_null(find_item(3, name));
}

/* One principal deletes all topics, which are in two directories of one volume. Each of alice's is
 * smaller and newer than bob's. */
static void space_is_taken_from_the_owner_that_holds_the_most(UNUSED void **state)
{
    static const char *const names[] = {"bob-1", "alice-4", "alice-3", "alice-2", "alice-1"};
    start(ONE_BROKER);
    struct alter_policies_request_rule rule = {wire_str("alice-"), wire_str("total.topics"),
                                               wire_str("9")};
    struct raw_conn *conn = raw_conn_new(brokers_get(t, 1));
    const struct alter_policies_response *response =
        raw_conn_call(conn, WIRE_ALTER_POLICIES, 0,
                      &(struct alter_policies_request){.rules = {&rule, 1}}, &arena);
    assert_int_equal(response->error_code, 0);
    raw_conn_free(conn);
    FOR_EACH(name, names, ARRAY_LENGTH(names)) {
        brokers_create_topic(t, *name);
        assert_int_equal(brokers_produce_bytes(t, 1, *name, name == names ? 250000 : 100000), 0);
    }
    FOR_EACH(name, names, ARRAY_LENGTH(names)) {
        brokers_delete_topic(t, *name);
        brokers_run(t, 1000);
    }
    brokers_stop(t, 1);
    restart(1);
    static const char *const order[] = {"alice-4", "alice-3", "bob-1", "alice-2", "alice-1"};
    FOR_EACH(name, order, ARRAY_LENGTH(order)) {
        const struct set_aside_item *item = find_item(1, *name);
        ASSERT(item != NULL);
        assert_string_equal(item->owner,
                            **name == 'a' ? "User:ANONYMOUS alice-*" : "User:ANONYMOUS");
        fail_a_write(1);
        assert_null(find_item(1, *name));
    }
    assert_int_equal(audited_erasures, 5);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_redundant_stray_is_erased_after_the_delete_delay, stop),
        cmocka_unit_test_teardown(a_redundant_stray_yields_before_a_held_topic, stop),
        cmocka_unit_test_teardown(a_stray_stays_while_a_replica_is_out_of_sync, stop),
        cmocka_unit_test_teardown(a_broker_without_a_controller_keeps_its_stray, stop),
        SLOW_TEST(cmocka_unit_test_teardown(
            a_stray_is_kept_like_discarded_records_after_an_unclean_election, stop)),
        cmocka_unit_test_teardown(a_stray_keeps_the_discarded_records_in_it, stop),
        cmocka_unit_test_teardown(a_stray_from_a_later_epoch_is_unexplained, stop),
        cmocka_unit_test_teardown(a_stray_with_records_that_the_leader_lacks_is_unexplained, stop),
        cmocka_unit_test_teardown(a_stray_of_kafka_is_reclaimable, stop),
        SLOW_TEST(cmocka_unit_test_teardown(
            a_stray_of_an_unknown_topic_stays_until_an_operator_removes_it, stop)),
        cmocka_unit_test_teardown(a_stray_is_erased_with_its_topic, stop),
        cmocka_unit_test_teardown(a_failed_erasure_is_repeated, stop),
        cmocka_unit_test_teardown(a_stray_keeps_a_long_topic_name, stop),
        cmocka_unit_test_teardown(space_is_taken_from_the_owner_that_holds_the_most, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
