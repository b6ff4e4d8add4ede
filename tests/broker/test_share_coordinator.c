/* Tests the share coordinator through the persister, on simulated clusters. The errors and the
 * rules for merging are those of Kafka 4.4.0's ShareCoordinatorShard. */
#include "broker/coordinator/share/share_coordinator.h"
#include "broker/coordinator/share/state_batches.h"
#include "broker/memory/budget.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/find_coordinator.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/broker_settings.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"

#define STATE_TOPIC "__share_group_state"

enum {
    INITIALIZE = WIRE_INITIALIZE_SHARE_GROUP_STATE,
    READ = WIRE_READ_SHARE_GROUP_STATE,
    WRITE = WIRE_WRITE_SHARE_GROUP_STATE,
    DELETE = WIRE_DELETE_SHARE_GROUP_STATE,
    SUMMARY = WIRE_READ_SHARE_GROUP_STATE_SUMMARY,
};

struct fixture {
    struct three_brokers *cluster;
    struct uuid topic_id; /* Of topic "t". */
    const char *group_id;
    int32_t caller_id; /* The broker whose persister is used. */
    struct persister_call call;
    struct share_state state;
    char batches[200]; /* Those of the last result, as "FIRST-LAST:STATE/COUNT ...". */
};

static struct broker *broker_of(struct fixture *f, int32_t id)
{
    return brokers_get(f->cluster, id)->broker;
}

static void restart(struct fixture *f)
{
    brokers_kill(f->cluster, 1);
    brokers_start(f->cluster, 1);
}

/* The state topic has one partition. A single broker also gets short intervals. */
static struct fixture *fixture_new(int broker_count)
{
    static const char *const settings[] = {
        "share.coordinator.state.topic.num.partitions=1",
        "share.coordinator.snapshot.update.records.per.snapshot=3",
        "share.coordinator.state.topic.prune.interval.ms=5000",
        "share.coordinator.cold.partition.snapshot.interval.ms=12000"};
    struct fixture *f = mem_zalloc(sizeof *f);
    f->cluster = three_brokers_new(1, broker_count);
    f->topic_id = brokers_create_topic(f->cluster, "t");
    f->group_id = "g";
    f->caller_id = 1;
    if (broker_count > 1) {
        brokers_create_topic(f->cluster, STATE_TOPIC);
        return f;
    }
    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++) {
        struct err_text text;
        assert_int_equal(
            broker_settings_set(brokers_get(f->cluster, 1)->settings, settings[i], &text),
            ERR_NONE);
    }
    restart(f);
    return f;
}

static void fixture_free(struct fixture *f)
{
    three_brokers_free(f->cluster);
    mem_free(f);
}

static void on_done(struct persister_call *call)
{
    struct fixture *f = call->ctx;
    size_t used = 0;
    f->batches[0] = '\0';
    assert_int_equal(call->partitions->error_message != NULL, call->partitions->error != 0);
    for (int32_t i = 0; call->api_key == READ && i < f->state.batch_count; i++) {
        const struct share_state_batch *batch = &f->state.batches[i];
        used += (size_t)snprintf(f->batches + used, sizeof f->batches - used, "%s%lld-%lld:%d/%d",
                                 i > 0 ? " " : "", (long long)batch->first_offset,
                                 (long long)batch->last_offset, batch->delivery_state,
                                 batch->delivery_count);
    }
}

static void submit(struct fixture *f, int16_t api_key, struct share_state state)
{
    f->state = state;
    f->state.topic_id = f->topic_id;
    f->call = (struct persister_call){.api_key = api_key,
                                      .group_id = f->group_id,
                                      .partitions = &f->state,
                                      .partition_count = 1,
                                      .timeout_ms = f->call.timeout_ms,
                                      .done = on_done,
                                      .ctx = f};
    persister_submit(broker_of(f, f->caller_id)->persister, &f->call);
}

static bool has_ended(void *call)
{
    return ((const struct persister_call *)call)->pending == NULL;
}

static int16_t await_result(struct fixture *f, int64_t within_ms)
{
    assert_true(sim_run_until(f->cluster->sim, has_ended, &f->call, within_ms, 0));
    return f->state.error;
}

static int16_t call(struct fixture *f, int16_t api_key, struct share_state state)
{
    submit(f, api_key, state);
    return await_result(f, 30000);
}
#define CALL(f, api_key, ...) call(f, api_key, (struct share_state){__VA_ARGS__})

static void write_batch(struct fixture *f, int64_t start_offset, struct share_state_batch batch)
{
    assert_int_equal(
        CALL(f, WRITE, .start_offset = start_offset, .batches = &batch, .batch_count = 1), 0);
}

static void assert_stored(struct fixture *f, int64_t start_offset, const char *batches)
{
    assert_int_equal(CALL(f, READ, .leader_epoch = 0), KAFKA_NONE);
    assert_int_equal(f->state.start_offset, start_offset);
    assert_string_equal(f->batches, batches);
}

static struct share_coordinator_metrics metrics_of(struct fixture *f)
{
    return share_coordinator_metrics(broker_of(f, 1)->share_coordinator);
}

static const struct log *state_log(struct fixture *f)
{
    return replica_log(brokers_replica(f->cluster, 1, STATE_TOPIC));
}

static int rank_of(const struct share_state_batch *batch)
{
    return 1 + batch->delivery_count * 8 + batch->delivery_state;
}

static void merging_keeps_the_highest_count_and_state_of_each_offset(void **state)
{
    (void)state;
    enum { OFFSETS = 24 };
    struct rng rng;
    rng_seed(&rng, 1);
    for (int run = 0; run < 500; run++) {
        struct state_batches stored = {0};
        int expected[OFFSETS] = {0};
        for (int64_t start_offset = -1; start_offset < 4; start_offset++) {
            struct share_state_batch added[6];
            int32_t count = (int32_t)rng_below(&rng, 7);
            for (struct share_state_batch *b = added; b < added + count; b++) {
                b->first_offset = (int64_t)rng_below(&rng, OFFSETS - 6);
                b->last_offset = b->first_offset + (int64_t)rng_below(&rng, 8) - 2;
                b->delivery_state = (int8_t)(2 * rng_below(&rng, 3));
                b->delivery_count = (int16_t)rng_below(&rng, 2);
                for (int64_t i = b->first_offset; i <= b->last_offset; i++) {
                    expected[i] = rank_of(b) > expected[i] ? rank_of(b) : expected[i];
                }
            }
            struct state_batches merged = state_batches_merge(stored, added, count, start_offset);
            int actual[OFFSETS] = {0};
            for (struct share_state_batch *b = merged.items;
                 b != NULL && b < merged.items + merged.count; b++) {
                assert_true(b->first_offset >= start_offset && b->first_offset <= b->last_offset);
                assert_true(b == merged.items ||
                            b[-1].last_offset + (rank_of(b - 1) == rank_of(b)) < b->first_offset);
                for (int64_t i = b->first_offset; i <= b->last_offset; i++) {
                    actual[i] = rank_of(b);
                }
            }
            memset(expected, 0, (size_t)(start_offset > 0 ? start_offset : 0) * sizeof *expected);
            assert_memory_equal(actual, expected, sizeof actual);
            mem_free(stored.items);
            stored = merged;
        }
        mem_free(stored.items);
    }
    const struct share_state_batch extremes[] = {{INT64_MIN, INT64_MAX, 0, 1},
                                                 {5, INT64_MAX, 2, 1}};
    struct state_batches merged = state_batches_merge((struct state_batches){0}, extremes, 2, 0);
    assert_int_equal(merged.count, 2);
    assert_true(merged.items[0].last_offset == 4 && merged.items[1].last_offset == INT64_MAX);
    mem_free(merged.items);
}

static void invalid_and_fenced_requests_change_nothing(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(ONE_BROKER);
    assert_int_equal(CALL(f, SUMMARY, .partition = 0),
                     KAFKA_NONE); /* This creates the state topic. */
    assert_true(f->state.start_offset == -1 && f->state.delivery_complete_count == -1);
    assert_int_equal(CALL(f, READ, .partition = 0), KAFKA_INVALID_REQUEST);
    assert_int_equal(CALL(f, WRITE, .partition = 0), KAFKA_INVALID_REQUEST);
    assert_int_equal(CALL(f, DELETE, .partition = 0), KAFKA_NONE);
    assert_int_equal(CALL(f, INITIALIZE, .partition = -1), KAFKA_INVALID_REQUEST);
    assert_int_equal(CALL(f, INITIALIZE, .partition = 1), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(CALL(f, INITIALIZE, .state_epoch = -1), KAFKA_INVALID_REQUEST);
    assert_int_equal(log_end(state_log(f)), 0);

    assert_int_equal(CALL(f, INITIALIZE, .state_epoch = 2, .start_offset = 7), KAFKA_NONE);
    assert_int_equal(CALL(f, READ, .leader_epoch = 5), KAFKA_NONE);
    assert_true(f->state.state_epoch == 2 && f->state.start_offset == 7);
    restart(f);
    assert_int_equal(CALL(f, READ, .leader_epoch = 5), KAFKA_NONE);
    assert_int_equal(CALL(f, READ, .leader_epoch = 4), KAFKA_FENCED_LEADER_EPOCH);
    assert_int_equal(CALL(f, READ, .leader_epoch = -1), KAFKA_INVALID_REQUEST);
    assert_int_equal(CALL(f, WRITE, .leader_epoch = 4, .state_epoch = 2),
                     KAFKA_FENCED_LEADER_EPOCH);
    assert_int_equal(CALL(f, WRITE, .leader_epoch = 5, .state_epoch = 1), KAFKA_FENCED_STATE_EPOCH);
    assert_int_equal(CALL(f, INITIALIZE, .state_epoch = 1), KAFKA_FENCED_STATE_EPOCH);
    assert_int_equal(log_end(state_log(f)), 2);

    assert_int_equal(CALL(f, DELETE, .partition = 0), KAFKA_NONE);
    assert_int_equal(CALL(f, READ, .leader_epoch = 5), KAFKA_INVALID_REQUEST);
    assert_int_equal(CALL(f, INITIALIZE, .start_offset = -1), KAFKA_NONE);
    assert_stored(f, -1, "");
    fixture_free(f);
}

static void delayed_requests_undo_no_acknowledgement(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(ONE_BROKER);
    assert_int_equal(CALL(f, INITIALIZE, .start_offset = -1), KAFKA_NONE);
    assert_int_equal(CALL(f, WRITE, .start_offset = 10, .delivery_complete_count = 3), KAFKA_NONE);
    write_batch(f, 10, (struct share_state_batch){12, 14, SHARE_ACKNOWLEDGED, 2});
    write_batch(f, 5, (struct share_state_batch){5, 20, SHARE_AVAILABLE, 1});
    assert_int_equal(CALL(f, INITIALIZE, .start_offset = -1), KAFKA_NONE);
    restart(f);
    assert_int_equal(CALL(f, INITIALIZE, .start_offset = 0), KAFKA_NONE);
    assert_stored(f, 10, "10-11:0/1 12-14:2/2 15-20:0/1");
    assert_int_equal(CALL(f, SUMMARY, .partition = 0), KAFKA_NONE);
    assert_int_equal(f->state.delivery_complete_count, 3);
    /* An administrator's reset discards the batches, and may lower the start offset. */
    assert_int_equal(CALL(f, INITIALIZE, .state_epoch = 1, .start_offset = 2), KAFKA_NONE);
    assert_stored(f, 2, "");
    /* Kafka 4.4.0 does not raise the group epoch between two resets. */
    assert_int_equal(CALL(f, INITIALIZE, .state_epoch = 1, .start_offset = -1), KAFKA_NONE);
    assert_stored(f, -1, "");
    fixture_free(f);
}

static void snapshots_let_the_log_be_pruned(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(ONE_BROKER);
    f->group_id = "idle";
    assert_int_equal(CALL(f, INITIALIZE, .start_offset = 0), KAFKA_NONE);
    write_batch(f, 0, (struct share_state_batch){1, 1, SHARE_ARCHIVED, 5});
    f->group_id = "busy";
    assert_int_equal(CALL(f, INITIALIZE, .start_offset = 0), KAFKA_NONE);
    for (int64_t i = 1; i <= 9; i++) {
        write_batch(f, 0, (struct share_state_batch){i, i, SHARE_ACKNOWLEDGED, 1});
    }
    assert_true(metrics_of(f).snapshot_count == 4 && metrics_of(f).update_count == 8);
    brokers_run(f->cluster, 6000);
    assert_int_equal(log_start(state_log(f)), 0); /* The idle group needs its first snapshot. */
    brokers_run(f->cluster, 7000);
    write_batch(f, 0, (struct share_state_batch){11, 11, SHARE_AVAILABLE, 1});
    brokers_run(f->cluster, 30000);
    /* Each state has one cold snapshot, and the log does not grow while it is idle. */
    assert_int_equal(log_start(state_log(f)), 13);
    assert_int_equal(log_end(state_log(f)), 15);
    assert_int_equal(metrics_of(f).pruned_record_count, 13);
    restart(f);
    assert_stored(f, 0, "1-9:2/1 11-11:0/1");
    f->group_id = "idle";
    assert_stored(f, 0, "1-1:4/5");

    brokers_set_topic_config(f->cluster, "t", "deleted.topic.retention.ms", "0");
    brokers_delete_topic(f->cluster, "t");
    brokers_run(f->cluster, 500);
    assert_int_equal(metrics_of(f).partition_count, 0);
    assert_int_equal(memory_account_bytes(memory_unowned(broker_of(f, 1)->env), MEMORY_SHARE_STATE),
                     0);
    brokers_run(f->cluster, 5000);
    assert_int_equal(log_start(state_log(f)), log_end(state_log(f)));
    fixture_free(f);
}

static void pruning_waits_for_the_commit_of_a_snapshot(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(ONE_BROKER);
    assert_int_equal(CALL(f, INITIALIZE, .start_offset = 0), KAFKA_NONE);
    brokers_run(f->cluster, 4000);
    sim_disk_stall(brokers_get(f->cluster, 1)->node, 2000000);
    submit(f, INITIALIZE, (struct share_state){.state_epoch = 1});
    brokers_run(f->cluster, 1500);
    assert_int_equal(log_start(state_log(f)), 0);
    assert_int_equal(await_result(f, 1000), KAFKA_NONE);
    brokers_run(f->cluster, 100);
    assert_int_equal(log_start(state_log(f)), 1);
    fixture_free(f);
}

static void on_appended(struct replica_append *append)
{
    fail_msg("an append with acks=0 has waited, and ended with error %d", append->error);
}

/* Appends a record for group "g" and partition t-0 behind the coordinator's back. */
static void append_record(struct fixture *f, uint8_t type, const char *value, size_t value_size)
{
    uint8_t key[25] = {0, type, 0, 1, 'g'};
    memcpy(key + 5, f->topic_id.bytes, sizeof f->topic_id.bytes);
    struct batch_builder builder;
    struct bytes bytes = {0};
    batch_builder_init(&builder);
    batch_builder_add(&builder, env_wall_ms(broker_of(f, 1)->env),
                      (struct wire_bytes){key, sizeof key},
                      (struct wire_bytes){(const uint8_t *)value, (int32_t)value_size}, NULL, 0);
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    struct buf *buf = buf_copy(bytes.data, bytes.size);
    struct replica_append append = {.done = on_appended, .from_coordinator = true};
    assert_true(
        replica_append(brokers_replica(f->cluster, 1, STATE_TOPIC), buf, 0, buf->size, 0, &append));
    assert_int_equal(append.error, KAFKA_NONE);
    buf_unref(buf);
    bytes_free(&bytes);
    batch_builder_free(&builder);
}

static void damaged_and_unknown_records_are_skipped(void **state)
{
    (void)state;
    /* A ShareUpdateValue: leader epoch and start offset -1, and offsets 3 to 4 acknowledged. */
    static const char update[] = "\0\0"
                                 "\0\0\0\0\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff"
                                 "\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\4\2\0\1\0";
    struct fixture *f = fixture_new(ONE_BROKER);
    assert_int_equal(CALL(f, SUMMARY, .partition = 0), KAFKA_NONE);
    append_record(f, 0, "\0\0\0", 3);
    append_record(f, 9, update, sizeof update);
    append_record(f, 1, "\0\7", 2);
    append_record(f, 1, update, sizeof update);
    brokers_run(f->cluster, 100);
    restart(f);
    assert_stored(f, -1, "3-4:2/1"); /* The update survives the loss of its snapshot. */
    write_batch(f, 2, (struct share_state_batch){6, 6, SHARE_ARCHIVED, 1});
    append_record(f, 1, update, sizeof update);
    brokers_run(f->cluster, 100);
    restart(f);
    assert_stored(f, 2, "3-4:2/1 6-6:4/1");
    fixture_free(f);
}

static void state_is_bounded(void **state)
{
    (void)state;
    enum { BATCHES = 3000 };
    struct fixture *f = fixture_new(ONE_BROKER);
    struct share_state_batch *batches = mem_array(BATCHES, sizeof *batches);
    for (int64_t i = 0; i < BATCHES; i++) {
        batches[i] = (struct share_state_batch){2 * i, 2 * i, SHARE_ACKNOWLEDGED, 1};
    }
    assert_int_equal(CALL(f, INITIALIZE, .start_offset = 0), KAFKA_NONE);
    brokers_set_topic_config(f->cluster, STATE_TOPIC, "max.message.bytes", "50000");
    assert_int_equal(CALL(f, WRITE, .batches = batches, .batch_count = BATCHES / 2), KAFKA_NONE);
    assert_int_equal(CALL(f, WRITE, .batches = batches + BATCHES / 2, .batch_count = BATCHES / 2),
                     KAFKA_UNKNOWN_SERVER_ERROR);

    memory_budget_configure(broker_of(f, 1)->env,
                            (struct memory_limits){.budget_bytes = 20000, .share_bytes = 20000});
    f->call.timeout_ms = 1000;
    f->group_id = "other";
    /* The group coordinator has admitted the state. Its batches are charged to the consumer. */
    assert_int_equal(CALL(f, INITIALIZE, .start_offset = 0), KAFKA_NONE);
    assert_int_equal(CALL(f, WRITE, .batches = batches, .batch_count = 100, .owner_id = 7),
                     KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(persister_timeout_count(broker_of(f, 1)->persister), 1);
    assert_int_equal(CALL(f, WRITE, .batches = batches, .batch_count = 1, .owner_id = 7),
                     KAFKA_NONE);
    struct memory_account *owner = memory_account_of_owner(broker_of(f, 1)->env, 7);
    assert_true(memory_account_bytes(owner, MEMORY_STATE_GROWTH) > 0);
    memory_account_unref(owner);
    f->group_id = "g";
    assert_int_equal(CALL(f, WRITE, .start_offset = 2 * BATCHES), KAFKA_NONE);
    assert_stored(f, 2 * BATCHES, "");
    mem_free(batches);
    fixture_free(f);
}

static void the_persister_follows_a_failover(void **state)
{
    (void)state;
    enum { SUMMARIES = 600 }; /* More than a call queues at a time. */
    struct fixture *f = fixture_new(THREE_BROKERS);
    int32_t coordinator_id = brokers_leader(f->cluster, STATE_TOPIC);
    f->caller_id = coordinator_id % THREE_BROKERS + 1;
    assert_int_equal(CALL(f, INITIALIZE, .start_offset = 0), KAFKA_NONE);
    write_batch(f, 1, (struct share_state_batch){2, 2, SHARE_ACKNOWLEDGED, 1});

    submit(f, SUMMARY, (struct share_state){.error = -1});
    brokers_run(f->cluster, 0);
    persister_cancel(&f->call);
    brokers_run(f->cluster, 100);
    assert_int_equal(f->state.error, -1);

    struct share_state_batch batch = {3, 3, SHARE_ACKNOWLEDGED, 1};
    submit(f, WRITE, (struct share_state){.batches = &batch, .batch_count = 1});
    brokers_kill(f->cluster, coordinator_id);
    assert_int_equal(await_result(f, 15000), KAFKA_NONE);
    assert_stored(f, 1, "2-3:2/1");

    struct share_state *states = mem_array(SUMMARIES, sizeof *states);
    for (int32_t i = 0; i < SUMMARIES; i++) {
        states[i] = (struct share_state){.topic_id = f->topic_id, .partition = i};
    }
    f->caller_id =
        6 - coordinator_id - brokers_partition(f->cluster, f->caller_id, STATE_TOPIC)->leader;
    f->call.api_key = SUMMARY;
    f->call.partitions = states;
    f->call.partition_count = SUMMARIES;
    persister_submit(broker_of(f, f->caller_id)->persister, &f->call);
    await_result(f, 5000);
    assert_true(states[0].error == KAFKA_NONE && states[0].start_offset == 1);
    for (int32_t i = 1; i < SUMMARIES; i++) {
        assert_int_equal(states[i].error, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    }
    mem_free(states);
    fixture_free(f);
}

static void find_coordinator_checks_the_key(void **state)
{
    (void)state;
    struct wire_str keys[] = {wire_str("a:b:AAAAAAAAAAAAAAAAAAAAAQ:+07"), wire_str("g"),
                              wire_str(" :AAAAAAAAAAAAAAAAAAAAAQ:0"), wire_str("g:topic:0"),
                              wire_str("g:AAAAAAAAAAAAAAAAAAAAAQ:2147483648")};
    struct fixture *f = fixture_new(ONE_BROKER);
    struct raw_conn *c = raw_conn_new(brokers_get(f->cluster, 1));
    struct arena arena = {0};
    assert_string_equal(share_coordinator_parse_key(&arena, keys[0]).data,
                        "a:b:AAAAAAAAAAAAAAAAAAAAAQ:7");
    struct find_coordinator_request request = {
        .key = wire_str(""), .key_type = 2, .coordinator_keys = {keys, 5}};
    const struct find_coordinator_response *response =
        raw_conn_call(c, WIRE_FIND_COORDINATOR, 5, &request, &arena);
    assert_int_equal(response->coordinators.items[0].error_code, KAFKA_INVALID_REQUEST);
    response = raw_conn_call(c, WIRE_FIND_COORDINATOR, 6, &request, &arena);
    assert_int_equal(response->coordinators.items[0].error_code, KAFKA_COORDINATOR_NOT_AVAILABLE);
    brokers_run(f->cluster, 1000);
    response = raw_conn_call(c, WIRE_FIND_COORDINATOR, 6, &request, &arena);
    assert_int_equal(response->coordinators.items[0].node_id, 1);
    for (int i = 1; i < 5; i++) {
        assert_int_equal(response->coordinators.items[i].error_code, KAFKA_INVALID_REQUEST);
    }
    arena_free(&arena);
    raw_conn_free(c);
    fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(merging_keeps_the_highest_count_and_state_of_each_offset),
        cmocka_unit_test(invalid_and_fenced_requests_change_nothing),
        cmocka_unit_test(delayed_requests_undo_no_acknowledgement),
        cmocka_unit_test(snapshots_let_the_log_be_pruned),
        cmocka_unit_test(pruning_waits_for_the_commit_of_a_snapshot),
        cmocka_unit_test(damaged_and_unknown_records_are_skipped),
        cmocka_unit_test(state_is_bounded),
        cmocka_unit_test(the_persister_follows_a_failover),
        cmocka_unit_test(find_coordinator_checks_the_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
