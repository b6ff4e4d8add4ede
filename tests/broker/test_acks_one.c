/* A write with acks=1 is answered as one with acks=all, and waiting causes no duplicates. Apache
 * Kafka 4.4.0 differs in both; see broker/replica/README.md for the expected values. */
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/batch.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { VERSION = 9, LAG_TIME_MS = 30000, RARE_FETCH_MS = 12000 };

struct fixture {
    struct three_brokers *cluster;
    int32_t leader;
    int32_t followers[2];
    struct raw_conn *conn;
    struct arena arena;
};

static struct fixture start(const char *min_isr)
{
    static const char *const settings[] = {"replica.contact.timeout.ms=3000", nullptr};
    struct fixture f = {.cluster = three_brokers_new_with(1, THREE_BROKERS, settings)};
    brokers_create_topic(f.cluster, "t");
    brokers_set_min_isr(f.cluster, "t", min_isr);
    brokers_produce(f.cluster, "t", 1);
    f.leader = brokers_leader(f.cluster, "t");
    f.followers[0] = f.leader % THREE_BROKERS + 1;
    f.followers[1] = f.followers[0] % THREE_BROKERS + 1;
    f.conn = raw_conn_new(brokers_get(f.cluster, f.leader));
    return f;
}

static void finish(struct fixture *f)
{
    raw_conn_free(f->conn);
    three_brokers_free(f->cluster);
    arena_free(&f->arena);
}

static struct replica *leader_of(struct fixture *f)
{
    return brokers_replica(f->cluster, f->leader, "t");
}

static int64_t now_ms(struct fixture *f)
{
    return sim_now_us(f->cluster->sim) / 1000;
}

/* With a positive `wait_ms`, the follower gets its records only when that wait ends. */
static void delay_fetches(struct fixture *f, int32_t id, int32_t wait_ms)
{
    struct replication_settings *settings =
        &brokers_get(f->cluster, id)->broker->replicas->config.replication;
    settings->fetch_wait_max_ms = wait_ms > 0 ? wait_ms : 500;
    settings->fetch_min_bytes = wait_ms > 0 ? INT32_MAX : 1;
    brokers_run(f->cluster, 600);
}

static void hang_log(struct fixture *f, int32_t id, int64_t for_ms)
{
    sim_disk_hang(brokers_get(f->cluster, id)->node, SIM_ANY_OP, "/t-0/", for_ms * 1000);
}

static struct produce_request *new_write(struct fixture *f, int32_t timeout_ms)
{
    struct produce_request *request = new_produce_request(&f->arena, 1, 100);
    request->timeout_ms = timeout_ms;
    return request;
}

struct outcome {
    struct produce_response_partition_response part;
    int64_t took_ms;
};

static struct outcome call(struct fixture *f, struct produce_request *request)
{
    int64_t sent_ms = now_ms(f);
    const struct produce_response *response =
        raw_conn_call(f->conn, WIRE_PRODUCE, VERSION, request, &f->arena);
    return (struct outcome){*response->responses.items->partition_responses.items,
                            now_ms(f) - sent_ms};
}

/* Writes once a second, and returns how many writes took longer than that. */
static int count_slow_writes(struct fixture *f, int64_t for_ms)
{
    int count = 0;
    for (int64_t end_ms = now_ms(f) + for_ms; now_ms(f) < end_ms;) {
        struct outcome outcome = call(f, new_write(f, 1000));
        assert_int_equal(outcome.part.error_code, KAFKA_NONE);
        assert_in_range(outcome.took_ms, 0, 4500);
        count += outcome.took_ms > 1000;
        brokers_run(f->cluster, 1000);
    }
    return count;
}

static void the_response_waits_for_the_followers(void **state UNUSED)
{
    struct fixture f = start("2");
    hang_log(&f, f.followers[0], 1500);
    assert_in_range(call(&f, new_write(&f, 10000)).took_ms, 1400, 2000);
    assert_int_equal(replica_high_watermark(leader_of(&f)), 2);
    finish(&f);
}

static void a_write_below_the_minimum_is_refused_and_not_appended(void **state UNUSED)
{
    struct fixture f = start("3");
    brokers_stop(f.cluster, f.followers[0]);
    brokers_await_isr(f.cluster, f.leader, "t", 2);
    assert_int_equal(call(&f, new_write(&f, 1000)).part.error_code, KAFKA_NOT_ENOUGH_REPLICAS);
    assert_int_equal(log_assigned_end(replica_log(leader_of(&f))), 1);
    finish(&f);
}

static void a_topic_or_the_cluster_can_choose_the_early_response(void **state UNUSED)
{
    struct fixture f = start("3");
    brokers_stop(f.cluster, f.followers[0]);
    brokers_run(f.cluster, 5000);
    brokers_set_config(f.cluster, IMAGE_RESOURCE_BROKER, "", "log.acks.one.early.response", "true");
    assert_int_equal(call(&f, new_write(&f, 1000)).part.base_offset, 1);
    assert_int_equal(brokers_produce_at(f.cluster, f.leader, "t"), KAFKA_NOT_ENOUGH_REPLICAS);
    brokers_set_topic_config(f.cluster, "t", "acks.one.early.response", "false");
    assert_int_equal(call(&f, new_write(&f, 1000)).part.error_code, KAFKA_NOT_ENOUGH_REPLICAS);
    finish(&f);
}

/* The last node of 0.13.0 has stopped for its upgrade, and the ISR needs it. */
static void the_rule_begins_when_the_last_upgraded_node_is_in_sync(void **state UNUSED)
{
    struct fixture f = start("3");
    struct replica_manager *replicas = leader_of(&f)->manager;
    brokers_stop(f.cluster, f.followers[0]);
    brokers_await_isr(f.cluster, f.leader, "t", 2);
    assert_true(replicas_note_previous_release(replicas, true));
    assert_true(replica_responds_early(leader_of(&f)));
    assert_true(replicas_note_previous_release(replicas, false));
    assert_int_equal(call(&f, new_write(&f, 1000)).part.error_code, KAFKA_NONE);
    brokers_start(f.cluster, f.followers[0]);
    brokers_await_isr(f.cluster, f.leader, "t", THREE_BROKERS);
    brokers_stop(f.cluster, f.followers[0]);
    brokers_await_isr(f.cluster, f.leader, "t", 2);
    assert_int_equal(call(&f, new_write(&f, 1000)).part.error_code, KAFKA_NOT_ENOUGH_REPLICAS);
    finish(&f);
}

static void a_batch_without_a_producer_id_outlasts_its_timeout(void **state UNUSED)
{
    struct fixture f = start("3");
    delay_fetches(&f, f.followers[0], RARE_FETCH_MS);
    struct outcome outcome = call(&f, new_write(&f, 1000));
    assert_int_equal(outcome.part.base_offset, 1);
    assert_in_range(outcome.took_ms, RARE_FETCH_MS - 1000, RARE_FETCH_MS);
    assert_int_equal(replica_isr_count(leader_of(&f)), THREE_BROKERS);
    finish(&f);
}

static void an_idempotent_batch_keeps_its_timeout(void **state UNUSED)
{
    struct fixture f = start("3");
    delay_fetches(&f, f.followers[0], RARE_FETCH_MS);
    struct batch_builder builder;
    LOCAL_BYTES(bytes);
    batch_builder_init(&builder);
    builder.producer_id = 5;
    builder.producer_epoch = 0;
    builder.base_sequence = 0;
    batch_builder_add(&builder, 1000, (struct wire_bytes){nullptr, -1},
                      (struct wire_bytes){(const uint8_t *)"v", 1}, nullptr, 0);
    assert_int_equal(batch_build(&builder, &bytes, nullptr), ERR_NONE);
    batch_builder_free(&builder);
    struct produce_request *request = new_write(&f, 500);
    struct wire_records *records = &request->topic_data.items->partition_data.items->records;
    records->data = bytes.data;
    records->size = (int32_t)bytes.size;
    struct outcome outcome = call(&f, request);
    assert_in_range(outcome.took_ms, 500, 600);
    assert_int_equal(outcome.part.error_code, KAFKA_REQUEST_TIMED_OUT);
    assert_int_equal(outcome.part.base_offset, -1);
    assert_int_equal(outcome.part.log_append_time_ms, -1);
    assert_int_equal(outcome.part.log_start_offset, -1);
    assert_int_equal(outcome.part.error_message.size, -1);
    finish(&f);
}

static void the_wait_ends_below_the_minimum(void **state UNUSED)
{
    struct fixture f = start("3");
    delay_fetches(&f, f.followers[0], RARE_FETCH_MS);
    int32_t id = raw_conn_send(f.conn, WIRE_PRODUCE, VERSION, new_write(&f, 500));
    int64_t sent_ms = now_ms(&f);
    brokers_run(f.cluster, 1000);
    brokers_stop(f.cluster, f.followers[0]);
    const struct produce_response *response =
        raw_conn_receive(f.conn, WIRE_PRODUCE, VERSION, id, &f.arena);
    assert_int_equal(response->responses.items->partition_responses.items->error_code,
                     KAFKA_REQUEST_TIMED_OUT);
    assert_in_range(now_ms(&f) - sent_ms, 1000, RARE_FETCH_MS - 2000);
    finish(&f);
}

static void the_wait_ends_after_the_lag_time(void **state UNUSED)
{
    struct fixture f = start("3");
    delay_fetches(&f, f.followers[0], RARE_FETCH_MS);
    leader_of(&f)->manager->config.replication.lag_time_max_ms = 2000;
    struct outcome outcome = call(&f, new_write(&f, 500));
    assert_int_equal(outcome.part.error_code, KAFKA_REQUEST_TIMED_OUT);
    assert_in_range(outcome.took_ms, 2000, 2200);
    finish(&f);
}

static void a_slow_follower_holds_up_one_write_and_rejoins_when_it_keeps_up(void **state UNUSED)
{
    struct fixture f = start("2");
    delay_fetches(&f, f.followers[0], RARE_FETCH_MS);
    assert_int_equal(count_slow_writes(&f, 5 * RARE_FETCH_MS), 1);
    assert_int_equal(replica_isr_count(leader_of(&f)), 2);
    delay_fetches(&f, f.followers[0], 0);
    assert_int_equal(count_slow_writes(&f, RARE_FETCH_MS + LAG_TIME_MS + 2000), 0);
    assert_int_equal(replica_isr_count(leader_of(&f)), THREE_BROKERS);

    /* The second time, it must keep up for twice as long. */
    delay_fetches(&f, f.followers[0], 6000);
    assert_int_equal(count_slow_writes(&f, 1), 1);
    delay_fetches(&f, f.followers[0], 0);
    brokers_run(f.cluster, 2 * LAG_TIME_MS - 5000);
    assert_int_equal(replica_isr_count(leader_of(&f)), 2);
    brokers_run(f.cluster, 10000);
    assert_int_equal(replica_isr_count(leader_of(&f)), THREE_BROKERS);
    finish(&f);
}

static void a_slow_follower_rejoins_after_a_restart(void **state UNUSED)
{
    struct fixture f = start("2");
    delay_fetches(&f, f.followers[0], 6000);
    assert_int_equal(count_slow_writes(&f, 1), 1);
    brokers_stop(f.cluster, f.followers[0]);
    brokers_start(f.cluster, f.followers[0]);
    brokers_run(f.cluster, 3000);
    assert_int_equal(replica_isr_count(leader_of(&f)), THREE_BROKERS);
    finish(&f);
}

static void a_slow_follower_rejoins_an_isr_that_needs_it(void **state UNUSED)
{
    struct fixture f = start("2");
    delay_fetches(&f, f.followers[0], 6000);
    assert_int_equal(count_slow_writes(&f, 10000), 1);
    brokers_stop(f.cluster, f.followers[1]);
    brokers_run(f.cluster, 13000);
    assert_true(isr_has(leader_of(&f), f.followers[0]));
    assert_int_equal(call(&f, new_write(&f, 1000)).part.error_code, KAFKA_NONE);
    finish(&f);
}

/* The follower's log hangs for `late_ms` longer than all nodes pause. */
static int32_t isr_count_after_pause(int64_t late_ms)
{
    enum { PAUSE_MS = 15000 };
    struct fixture f = start("2");
    hang_log(&f, f.followers[0], PAUSE_MS + late_ms);
    (void)raw_conn_send(f.conn, WIRE_PRODUCE, VERSION, new_write(&f, 60000));
    brokers_run(f.cluster, 100);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        sim_node_stall(brokers_get(f.cluster, id)->node, PAUSE_MS * INT64_C(1000));
    }
    brokers_run(f.cluster, PAUSE_MS + 10000);
    int32_t count = replica_isr_count(leader_of(&f));
    finish(&f);
    return count;
}

static void the_pause_of_a_leader_does_not_count_against_a_follower(void **state UNUSED)
{
    assert_int_equal(isr_count_after_pause(2500), THREE_BROKERS);
    assert_int_equal(isr_count_after_pause(4500), 2);
}

static void the_last_follower_is_not_removed_for_slowness(void **state UNUSED)
{
    struct fixture f = start("1");
    brokers_stop(f.cluster, f.followers[1]);
    brokers_run(f.cluster, 5000);
    delay_fetches(&f, f.followers[0], RARE_FETCH_MS);
    assert_in_range(call(&f, new_write(&f, 1000)).took_ms, RARE_FETCH_MS - 1000, RARE_FETCH_MS);
    assert_int_equal(replica_isr_count(leader_of(&f)), 2);
    finish(&f);
}

static void a_follower_that_holds_up_no_write_stays(void **state UNUSED)
{
    struct fixture f = start("2");
    brokers_respond_early(f.cluster, "t");
    delay_fetches(&f, f.followers[0], RARE_FETCH_MS);
    assert_int_equal(count_slow_writes(&f, 10000), 0);
    assert_int_equal(replica_isr_count(leader_of(&f)), THREE_BROKERS);
    finish(&f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_response_waits_for_the_followers),
        cmocka_unit_test(a_write_below_the_minimum_is_refused_and_not_appended),
        cmocka_unit_test(a_topic_or_the_cluster_can_choose_the_early_response),
        cmocka_unit_test(the_rule_begins_when_the_last_upgraded_node_is_in_sync),
        cmocka_unit_test(a_batch_without_a_producer_id_outlasts_its_timeout),
        cmocka_unit_test(an_idempotent_batch_keeps_its_timeout),
        cmocka_unit_test(the_wait_ends_below_the_minimum),
        cmocka_unit_test(the_wait_ends_after_the_lag_time),
        cmocka_unit_test(a_slow_follower_holds_up_one_write_and_rejoins_when_it_keeps_up),
        cmocka_unit_test(a_slow_follower_rejoins_after_a_restart),
        cmocka_unit_test(a_slow_follower_rejoins_an_isr_that_needs_it),
        cmocka_unit_test(the_pause_of_a_leader_does_not_count_against_a_follower),
        cmocka_unit_test(the_last_follower_is_not_removed_for_slowness),
        cmocka_unit_test(a_follower_that_holds_up_no_write_stays),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
