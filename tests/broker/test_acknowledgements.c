/* An acknowledged change survives a power failure at the next instant, although the disk is slow.
 * The simulator checks the same for records, offsets, transactions and share acknowledgements. */
#include "broker/log/repair/damage.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_replica_log_dirs.h"
#include "common/wire/messages/delete_records.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { RECORDS = 10, DELETED = 4, DELAY_US = 1500000, IN_BODY = 70 };

static struct three_brokers *start(int count)
{
    struct three_brokers *t = three_brokers_new(1, count);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    brokers_run(t, 1000);
    return t;
}

static const void *call(struct three_brokers *t, int16_t key, const void *request,
                        struct arena *arena)
{
    struct raw_conn *c = raw_conn_new(brokers_get(t, brokers_leader(t, "t")));
    const void *response = raw_conn_call(c, key, 2, request, arena);
    raw_conn_free(c);
    return response;
}

static void move_replica(struct three_brokers *t, const char *path)
{
    struct arena arena = {0};
    struct alter_replica_log_dirs_request_topic topic = {.name = wire_str("t"),
                                                         .partitions = {&(int32_t){0}, 1}};
    struct alter_replica_log_dirs_request_dir dir = {.path = wire_str(path), .topics = {&topic, 1}};
    const struct alter_replica_log_dirs_response *response =
        call(t, WIRE_ALTER_REPLICA_LOG_DIRS,
             &(struct alter_replica_log_dirs_request){.dirs = {&dir, 1}}, &arena);
    assert_int_equal(response->results.items[0].partitions.items[0].error_code, KAFKA_NONE);
    arena_free(&arena);
}

static void on_skipped(void *ctx, enum err error, const struct err_text *text)
{
    (void)text;
    assert_int_equal(error, ERR_NONE);
    *(bool *)ctx = true;
}

static void test_delete_records_survives(void **state)
{
    (void)state;
    for (int32_t slow = 1; slow <= THREE_BROKERS; slow++) {
        struct three_brokers *t = start(THREE_BROKERS);
        struct arena arena = {0};
        struct delete_records_request_partition part = {.offset = DELETED};
        struct delete_records_request_topic topic = {.name = wire_str("t"),
                                                     .partitions = {&part, 1}};
        struct delete_records_request request = {.topics = {&topic, 1}, .timeout_ms = 5000};
        sim_disk_hang(brokers_get(t, slow)->node, ~0U, "log-start-offset", DELAY_US);
        const struct delete_records_response *response =
            call(t, WIRE_DELETE_RECORDS, &request, &arena);
        assert_int_equal(response->topics.items[0].partitions.items[0].low_watermark, DELETED);
        assert_int_equal(log_durable_start(replica_log(brokers_replica(t, slow, "t"))), DELETED);
        brokers_cycle_power(t);
        for (int32_t id = 1; id <= THREE_BROKERS; id++) {
            assert_int_equal(log_start(replica_log(brokers_replica(t, id, "t"))), DELETED);
        }
        arena_free(&arena);
        three_brokers_free(t);
    }
}

static void test_move_and_cancellation_survive(void **state)
{
    (void)state;
    for (int cancels = 0; cancels < 2; cancels++) {
        struct three_brokers *t = start(ONE_BROKER);
        assert_true(brokers_in_second_dir(t, 1, "t"));
        sim_disk_hang(brokers_get(t, 1)->node, ~0U, "/data/a/t-0", DELAY_US);
        move_replica(t, "/data/a");
        if (cancels) {
            sim_disk_hang(brokers_get(t, 1)->node, ~0U, "/data/a/t-0", DELAY_US);
            move_replica(t, "/data/b");
        }
        brokers_cycle_power(t);
        brokers_run(t, 5000);
        assert_int_equal(brokers_in_second_dir(t, 1, "t"), cancels);
        assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS);
        three_brokers_free(t);
    }
}

static void test_skipped_damage_survives(void **state)
{
    (void)state;
    struct three_brokers *t = start(ONE_BROKER);
    struct log *log = replica_log(brokers_replica(t, 1, "t"));
    char path[128];
    bool is_skipped = false;
    assert_true(brokers_segment(t, 1, "t", path, sizeof path));
    assert_true(sim_disk_flip(brokers_get(t, 1)->node, path, IN_BODY, 1));
    log_check_segment(log, 0);
    brokers_run(t, 500);
    log_skip_damage(log, 0, 1, on_skipped, &is_skipped);
    while (!is_skipped) {
        assert_true(sim_step(t->sim));
    }
    brokers_cycle_power(t);
    brokers_run(t, 1000);
    assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS - 1);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_delete_records_survives)),
        cmocka_unit_test(test_move_and_cancellation_survive),
        cmocka_unit_test(test_skipped_damage_survives),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
