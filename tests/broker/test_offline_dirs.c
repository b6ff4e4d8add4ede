/* One of two log directories fails while a broker runs, is still broken when it starts again, and
 * is repaired. */
#include "broker/server/server_internal.h"
#include "tests/broker/three_brokers.h"

enum { RECORDS = 10, ANY_OP = SIM_ANY_OP };
static const char second[] = "/data/b";

/* What DescribeLogDirs says of the directory. */
static int16_t described(struct trio *t, int32_t id, const char *path)
{
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, id));
    struct describe_log_dirs_request *r = request_new(WIRE_DESCRIBE_LOG_DIRS, &arena);
    r->topics.count = -1;
    struct describe_log_dirs_response *out = line_ask(l, WIRE_DESCRIBE_LOG_DIRS, 4, r, &arena);
    int16_t error = -1;
    assert_int_equal(out->results.count, 2);
    for (int32_t i = 0; i < 2; i++) {
        if (wire_str_is(out->results.items[i].log_dir, path)) {
            error = out->results.items[i].error_code;
        }
    }
    line_free(l);
    arena_free(&arena);
    return error;
}

/* On one broker: the other directory is served on, and nothing of the lost one begins anew. */
static void the_other_goes_on(void **state)
{
    (void)state;
    struct trio *t = trio_new(1, TRIO_ONE);
    trio_topic(t, "b");
    trio_topic(t, "a");
    assert_true(trio_in_second(t, 1, "b"));
    assert_false(trio_in_second(t, 1, "a"));
    trio_produce(t, "b", RECORDS);
    trio_produce(t, "a", RECORDS);
    trio_break_second(t, 1, 1U << SIM_WRITE);
    assert_int_equal(trio_produce_at(t, 1, "b"), KAFKA_KAFKA_STORAGE_ERROR);
    trio_await_leader(t, 1, "b", false);
    for (int life = 0; life < 3; life++) { /* as it fails, and started twice with it broken */
        assert_true(trio_metadata(t, 1, "b", 1).offline);
        assert_int_equal(trio_metadata(t, 1, "b", 1).leader, -1);
        assert_false(trio_metadata(t, 1, "a", 1).offline);
        assert_int_equal(trio_read(t, 1, "a", 0), RECORDS + life);
        trio_produce(t, "a", 1);
        assert_int_equal(trio_read(t, 1, "b", 0), -KAFKA_KAFKA_STORAGE_ERROR);
        assert_int_equal(described(t, 1, second), KAFKA_KAFKA_STORAGE_ERROR);
        assert_int_equal(described(t, 1, "/data/a"), KAFKA_NONE);
        char name[] = "new0";
        name[3] = (char)('0' + life);
        trio_topic(t, name);
        assert_false(trio_in_second(t, 1, name));
        trio_produce(t, name, 1);
        if (life < 2) {
            trio_stop(t, 1);
            assert_int_equal(trio_desk(t, 1)->code, BROKER_EXIT_OK); /* known, and gone without */
            trio_break_second(t, 1, ANY_OP);
            trio_start(t, 1);
            assert_true(trio_desk(t, 1)->ready);
            trio_run(t, 2000);
        }
    }
    trio_stop(t, 1);
    sim_disk_heal(trio_desk(t, 1)->node);
    trio_start(t, 1);
    trio_await_leader(t, 1, "b", true);
    assert_int_equal(trio_read(t, 1, "b", 0), RECORDS);
    trio_produce(t, "b", 1);
    assert_int_equal(described(t, 1, second), KAFKA_NONE);
    assert_false(trio_metadata(t, 1, "b", 1).offline);
    assert_int_equal(trio_stray_files(t, 1, "b"), 0);
    trio_free(t);
}

/* Of three: leadership moves, the ISR shrinks, and is whole again when the directory is. */
static void others_lead(void **state)
{
    (void)state;
    struct trio *t = trio_new(2, TRIO_ALL);
    trio_topic(t, "b");
    trio_produce(t, "b", RECORDS);
    int32_t leader = trio_leader(t, "b");
    int32_t other = leader == 1 ? 2 : 1;
    assert_true(trio_in_second(t, leader, "b"));
    trio_break_second(t, leader, 1U << SIM_SYNC);
    int64_t broken_us = sim_now_us(t->sim);
    (void)trio_produce_at(t, leader, "b");
    trio_await_isr(t, other, "b", 2);
    assert_in_range(sim_now_us(t->sim) - broken_us, 0, 1000000); /* told at once */
    struct trio_seen seen = trio_metadata(t, leader, "b", leader);
    assert_true(seen.leader != leader && seen.leader > 0);
    assert_true(seen.offline);
    int32_t led_by = seen.leader;
    assert_int_equal(trio_produce_at(t, led_by, "b"), KAFKA_NONE);
    trio_kill(t, leader);
    trio_break_second(t, leader, ANY_OP);
    trio_start(t, leader);
    trio_run(t, 10000);
    seen = trio_metadata(t, other, "b", leader);
    assert_int_equal(seen.isr, 2);
    assert_true(seen.offline);
    assert_int_equal(trio_produce_at(t, leader, "b"), KAFKA_KAFKA_STORAGE_ERROR);
    trio_kill(t, leader);
    sim_disk_heal(trio_desk(t, leader)->node);
    trio_start(t, leader);
    trio_await_isr(t, other, "b", 3);
    assert_false(trio_metadata(t, other, "b", leader).offline);
    assert_true(trio_in_second(t, leader, "b"));
    trio_free(t);
}

/* Chosen against its will, the broker begins b with nothing, in its first directory. */
static void leads_anew(struct trio *t)
{
    assert_int_equal(trio_elect_unclean(t, 1, "b"), KAFKA_NONE);
    trio_await_leader(t, 1, "b", true);
    trio_run(t, 1000);
    assert_false(trio_in_second(t, 1, "b"));
    trio_produce(t, "b", 2);
    assert_int_equal(trio_read(t, 1, "b", 0), 2);
}

/* An operator has the partition begin anew with what is left: in the other directory. */
static void begun_anew_in_the_other(void **state)
{
    (void)state;
    for (int restarted = 0; restarted < 2; restarted++) {
        struct trio *t = trio_new(4, TRIO_ONE);
        trio_topic(t, "b");
        trio_produce(t, "b", RECORDS);
        assert_true(trio_in_second(t, 1, "b"));
        trio_break_second(t, 1, 1U << SIM_WRITE);
        (void)trio_produce_at(t, 1, "b");
        trio_await_leader(t, 1, "b", false);
        if (restarted) {
            trio_stop(t, 1);
            trio_break_second(t, 1, ANY_OP);
            trio_start(t, 1);
            trio_run(t, 2000);
        }
        assert_int_equal(trio_elect_unclean(t, 1, "b"), KAFKA_NONE);
        trio_await_leader(t, 1, "b", true);
        trio_run(t, 1000);
        assert_false(trio_in_second(t, 1, "b"));
        assert_int_equal(trio_read(t, 1, "b", 0), 0);
        trio_produce(t, "b", 2);
        assert_int_equal(trio_read(t, 1, "b", 0), 2);
        assert_false(trio_metadata(t, 1, "b", 1).offline);
        trio_stop(t, 1); /* the other is repaired: what it has is set aside */
        sim_disk_heal(trio_desk(t, 1)->node);
        trio_start(t, 1);
        trio_await_leader(t, 1, "b", true);
        assert_int_equal(trio_read(t, 1, "b", 0), 2);
        assert_true(trio_stray_files(t, 1, "b") > 0);
        trio_free(t);
    }
}

/* There an older topic of that name is being deleted still, on a full disk: it waits for the name.
 */
static void begun_anew_where_the_name_is_taken(void **state)
{
    (void)state;
    struct trio *t = trio_new(4, TRIO_ONE);
    struct sim_node *node = trio_desk(t, 1)->node;
    trio_topic(t, "other");
    trio_topic(t, "b");
    trio_produce(t, "b", RECORDS);
    assert_false(trio_in_second(t, 1, "b"));
    sim_disk_fail(node, 1U << SIM_RENAME | 1U << SIM_UNLINK, "/data/a/b-0", 1, ERR_NO_SPACE, true);
    trio_delete_topic(t, "b");
    trio_topic(t, "b");
    assert_true(trio_in_second(t, 1, "b"));
    trio_produce(t, "b", 1);
    trio_break_second(t, 1, 1U << SIM_WRITE);
    (void)trio_produce_at(t, 1, "b");
    trio_await_leader(t, 1, "b", false);
    assert_int_equal(trio_elect_unclean(t, 1, "b"), KAFKA_NONE);
    trio_run(t, 1000);
    sim_disk_heal(node);
    trio_run(t, 5000);
    assert_false(trio_in_second(t, 1, "b"));
    assert_int_equal(trio_read(t, 1, "b", 0), 0);
    trio_produce(t, "b", 2);
    trio_free(t);
}

/* The same of one that fails while its logs are opened. */
static void begun_anew_after_a_bad_start(void **state)
{
    (void)state;
    struct trio *t = trio_new(5, TRIO_ONE);
    trio_topic(t, "b");
    trio_produce(t, "b", RECORDS);
    assert_true(trio_in_second(t, 1, "b"));
    trio_kill(t, 1);
    sim_disk_fail(trio_desk(t, 1)->node, 1U << SIM_SYNC | 1U << SIM_WRITE, "/data/b/b-0", 1, ERR_IO,
                  true);
    trio_start(t, 1);
    trio_await_leader(t, 1, "b", false);
    assert_int_equal(described(t, 1, second), KAFKA_KAFKA_STORAGE_ERROR);
    leads_anew(t);
    trio_free(t);
}

/* Of a copy that was damaged before its directory failed: found at a start, or by who reads it. */
static void damage_out_of_reach(bool at_start)
{
    struct trio *t = trio_new(6, TRIO_ONE);
    char path[128];
    trio_topic(t, "b");
    trio_topic(t, "a");
    trio_topic(t, "c");
    const char *beside = trio_in_second(t, 1, "a") ? "a" : "c";
    assert_true(trio_in_second(t, 1, "b") && trio_in_second(t, 1, beside));
    trio_produce(t, "b", RECORDS);
    trio_run(t, 6000); /* until a checkpoint promises it */
    assert_true(trio_segment(t, 1, "b", path, sizeof path));
    if (at_start) {
        trio_kill(t, 1);
    } else {
        trio_stop(t, 1); /* then the next start does not look */
    }
    assert_true(sim_disk_flip(trio_desk(t, 1)->node, path, at_start ? 70 : 16, 0x40));
    trio_start(t, 1);
    if (!at_start) {
        trio_await_leader(t, 1, "b", true);
        assert_true(trio_read(t, 1, "b", 0) < 0);
    }
    trio_await_leader(t, 1, "b", false);
    trio_await_leader(t, 1, beside, true);
    trio_break_second(t, 1, 1U << SIM_WRITE | 1U << SIM_RENAME);
    (void)trio_produce_at(t, 1, beside);
    trio_await_leader(t, 1, beside, false);
    leads_anew(t);
    trio_free(t);
}

static void begun_anew_of_damage_out_of_reach(void **state)
{
    (void)state;
    damage_out_of_reach(true);
    damage_out_of_reach(false);
}

/* Where the metadata log lies, or another process is at work, nothing goes without. */
static void what_cannot_be_gone_without(void **state)
{
    (void)state;
    struct trio *t = trio_new(3, TRIO_ONE);
    trio_stop(t, 1);
    sim_disk_fail(trio_desk(t, 1)->node, ANY_OP, "/data/a", 1, ERR_IO, true);
    trio_start(t, 1);
    assert_true(trio_desk(t, 1)->stopped);
    trio_kill(t, 1);
    sim_disk_heal(trio_desk(t, 1)->node);
    sim_disk_fail(trio_desk(t, 1)->node, 1U << SIM_LOCK, second, 1, ERR_IN_USE, true);
    trio_start(t, 1);
    assert_true(trio_desk(t, 1)->stopped);
    trio_kill(t, 1);
    sim_disk_heal(trio_desk(t, 1)->node);
    trio_start(t, 1);
    assert_true(trio_desk(t, 1)->ready);
    trio_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_other_goes_on),
        cmocka_unit_test(others_lead),
        cmocka_unit_test(begun_anew_in_the_other),
        cmocka_unit_test(begun_anew_where_the_name_is_taken),
        cmocka_unit_test(begun_anew_after_a_bad_start),
        cmocka_unit_test(begun_anew_of_damage_out_of_reach),
        cmocka_unit_test(what_cannot_be_gone_without),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
