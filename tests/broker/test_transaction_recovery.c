/* Transactions across failovers, races, epoch overflow, expiry and upgrades. The expected values
 * follow KIP-890 and the TransactionCoordinator of Apache Kafka 4.3.1. */
#include "broker/coordinator/transaction/transaction_internal.h"
#include "broker/coordinator/transaction/verification.h"
#include "broker/memory/budget.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/end_txn.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/update_features.h"
#include "tests/broker/transaction_fixture.h"
#include "tests/support/test_main.h"

static struct transactions *service_of(struct txn_fixture *f, const char *topic)
{
    return brokers_get(f->cluster, brokers_leader(f->cluster, topic))->broker->transactions;
}

static struct transaction *stored_txn(struct txn_fixture *f)
{
    return txn_shard_of(service_of(f, "__transaction_state")->coordinator.shards)->txns;
}

static void restart(struct txn_fixture *f)
{
    brokers_kill(f->cluster, 1);
    brokers_start(f->cluster, 1);
    brokers_run(f->cluster, 1000);
}

static void set_transaction_version(struct txn_fixture *f, int16_t level)
{
    struct update_features_request r = {.timeout_ms = 5000};
    ALLOC_ITEMS(&f->arena, r.feature_updates, 1);
    r.feature_updates.items->feature = wire_str("transaction.version");
    r.feature_updates.items->max_version_level = level;
    r.feature_updates.items->upgrade_type = level > 0 ? 1 : 2;
    const struct update_features_response *out = call_leader(f, "t", WIRE_UPDATE_FEATURES, 2, &r);
    assert_int_equal(out->error_code, KAFKA_NONE);
    brokers_run(f->cluster, 1000);
}

static void ignore_result(struct txn_verification *verification)
{
    (void)verification;
}

static void test_new_coordinator_resumes_markers(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(THREE_BROKERS);
    int32_t leader = brokers_leader(f->cluster, "t");
    int32_t coordinator = brokers_leader(f->cluster, "__transaction_state");
    assert_int_equal(produce(f, 12, 0, 0), KAFKA_NONE);
    assert_int_equal(commit_offset(f, 5, 0, -1, 7), KAFKA_NONE);
    /* The first coordinator believes that it has sent the markers, as if they were lost. */
    struct end_txn_request r = {wire_str("x"), f->id, 0, COMMIT};
    struct raw_conn *c = raw_conn_new(brokers_get(f->cluster, coordinator));
    raw_conn_send(c, WIRE_END_TXN, 5, &r);
    for (int steps = 0; !txn_is_prepared(stored_txn(f)); steps++) {
        assert_true(steps < 10000);
        sim_run_until(f->cluster->sim, NULL, NULL, 1000, 1);
    }
    txn_partitions_find(stored_txn(f)->partitions, wire_str("t"), 0)->sent_to = leader;
    txn_partitions_find(stored_txn(f)->partitions, wire_str("t"), 0)->topic_id =
        *replica_topic_id(brokers_replica(f->cluster, leader, "t"));
    assert_string_equal(txn_state(f), "PrepareCommit");
    assert_int_equal(add_partition(f, 1), KAFKA_CONCURRENT_TRANSACTIONS);
    assert_int_equal(fetch_committed(f, 0)->last_stable_offset, 0);
    raw_conn_free(c);
    brokers_kill(f->cluster, coordinator);
    brokers_run(f->cluster, 10000);
    assert_string_equal(txn_state(f), "CompleteCommit");
    assert_int_equal(fetch_committed(f, 0)->last_stable_offset, 2);
    assert_int_equal(stable_offset(f), 7);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), KAFKA_NONE);
    txn_fixture_free(f);
}

static void test_marker_follows_new_leader(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(THREE_BROKERS);
    assert_int_equal(produce(f, 12, 0, 0), KAFKA_NONE);
    int32_t leader = brokers_leader(f->cluster, "t");
    assert_int_equal(end_txn(f, 5, 0, ABORT), KAFKA_NONE);
    brokers_kill(f->cluster, leader);
    brokers_run(f->cluster, 10000);
    assert_string_equal(txn_state(f), "CompleteAbort");
    assert_int_equal(fetch_committed(f, 0)->aborted_transactions.count, 1);
    assert_int_equal(produce(f, 12, 1, 0), KAFKA_NONE);
    assert_int_equal(end_txn(f, 5, 1, COMMIT), KAFKA_NONE);
    /* A coordinator can shut down with markers in flight. */
    brokers_stop(f->cluster, brokers_leader(f->cluster, "__transaction_state"));
    txn_fixture_free(f);
}

static void test_pipelined_batches_wait_for_verification(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(THREE_BROKERS);
    struct raw_conn *c = raw_conn_new(brokers_get(f->cluster, brokers_leader(f->cluster, "t")));
    int32_t ids[5];
    for (int i = 0; i < 5; i++) {
        ids[i] =
            raw_conn_send(c, WIRE_PRODUCE, 12, txn_produce_request(f, 0, i, BATCH_TRANSACTIONAL));
    }
    for (int i = 0; i < 5; i++) {
        assert_int_equal(produce_error(raw_conn_receive(c, WIRE_PRODUCE, 12, ids[i], &f->arena)),
                         KAFKA_NONE);
    }
    raw_conn_free(c);
    txn_fixture_free(f);
}

/* An abort marker that overtakes the coordinator's confirmation must invalidate it. */
static void test_verification_race(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    struct txn_verified_partition partition = {
        .topic_id = *replica_topic_id(brokers_replica(f->cluster, 1, "t"))};
    struct txn_verification v = {.transactional_id = wire_str("x"),
                                 .producer_id = f->id,
                                 .partitions = &partition,
                                 .count = 1,
                                 .done = ignore_result};
    assert_int_equal(add_partition(f, 0), KAFKA_NONE);
    assert_false(txn_verify(service_of(f, "t"), &v));
    assert_string_equal(txn_state(f), "Ongoing");
    assert_int_equal(partition.error, KAFKA_NONE);
    assert_int_equal(txn_verification_recheck(&v, &partition), KAFKA_NONE);
    assert_int_equal(end_txn(f, 4, 0, ABORT), KAFKA_NONE);
    assert_string_equal(txn_state(f), "CompleteAbort");
    assert_int_equal(txn_verification_recheck(&v, &partition), KAFKA_INVALID_TXN_STATE);
    txn_fixture_free(f);
}

static void test_deleted_topic_needs_no_marker(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    assert_int_equal(produce(f, 12, 0, 0), KAFKA_NONE);
    brokers_delete_topic(f->cluster, "t");
    assert_int_equal(end_txn(f, 5, 0, COMMIT), KAFKA_NONE);
    assert_string_equal(txn_state(f), "CompleteCommit");
    txn_fixture_free(f);
}

static void test_epoch_overflow(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    int64_t old_id = f->id;
    stored_txn(f)->state.producer_epoch = TXN_LAST_EPOCH;
    assert_int_equal(produce(f, 12, TXN_LAST_EPOCH, 0), KAFKA_NONE);
    restart(f); /* The broker now has to request producer IDs. */
    assert_int_equal(end_txn(f, 5, TXN_LAST_EPOCH, COMMIT), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    assert_string_equal(txn_state(f), "Ongoing");
    assert_int_equal(end_txn(f, 5, TXN_LAST_EPOCH, COMMIT), KAFKA_NONE);
    int64_t new_id = f->id;
    assert_true(new_id != old_id && f->returned_epoch == 0);
    restart(f);
    assert_int_equal(
        log_find_producer(replica_log(brokers_replica(f->cluster, 1, "t")), old_id).epoch,
        INT16_MAX);
    f->id = old_id;
    assert_int_equal(end_txn(f, 5, TXN_LAST_EPOCH, COMMIT), KAFKA_NONE);
    assert_true(f->returned_id == new_id && f->returned_epoch == 0);
    stored_txn(f)->state.producer_epoch = TXN_LAST_EPOCH;
    for (int attempt = 0; attempt < 2; attempt++) {
        f->id = new_id;
        assert_int_equal(init_producer(f, TXN_LAST_EPOCH), KAFKA_NONE);
        assert_true(f->returned_id > new_id && f->returned_epoch == 0);
    }
    assert_int_equal(produce(f, 12, 0, 0), KAFKA_NONE);
    txn_fixture_free(f);
}

/* Kafka has no such limit. */
static void test_markers_without_records_need_memory(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    struct txn_shard *shard = stored_txn(f)->shard;
    struct env *env = shard->service->env;
    int64_t idle_bytes = memory_budget_usage(env, MEMORY_TRANSACTIONAL_IDS).bytes;
    memory_budget_configure(env,
                            (struct memory_limits){.budget_bytes = 4000000, .share_bytes = 40000});
    int16_t error = KAFKA_NONE;
    for (int i = 0; i < 100 && error == KAFKA_NONE; i++) {
        /* A partition that is already charged can be added again. */
        for (int commit = 0; commit < 2 && error == KAFKA_NONE; commit++) {
            error = add_partition(f, 0);
            if (error == KAFKA_NONE) {
                assert_int_equal(end_txn(f, 3, 0, commit), KAFKA_NONE);
                brokers_run(f->cluster, 100);
                assert_int_equal(stored_txn(f)->marker_targets.count, i + 1);
            }
        }
        brokers_delete_topic(f->cluster, "t");
        brokers_create_topic(f->cluster, "t");
    }
    assert_int_equal(error, KAFKA_COORDINATOR_NOT_AVAILABLE);
    coordinator_timer_after(&shard->base, &shard->expiry_check, 0);
    brokers_run(f->cluster, 100);
    assert_int_equal(add_partition(f, 0), KAFKA_COORDINATOR_NOT_AVAILABLE);

    shard->service->producer_expiration_ms = 10;
    shard->service->config.max_timeout_ms = 10;
    coordinator_timer_after(&shard->base, &shard->expiry_check, 0);
    brokers_run(f->cluster, 100);
    assert_int_equal(memory_budget_usage(env, MEMORY_TRANSACTIONAL_IDS).bytes, idle_bytes);
    assert_int_equal(add_partition(f, 0), KAFKA_NONE);
    txn_fixture_free(f);
}

static void test_only_idle_ids_expire(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    struct txn_shard *shard = stored_txn(f)->shard;
    shard->service->config.id_expiration_ms = 5000;
    shard->service->config.expiry_check_ms = 1000;
    coordinator_timer_after(&shard->base, &shard->expiry_check, 0);
    assert_int_equal(produce(f, 12, 0, 0), KAFKA_NONE);
    brokers_run(f->cluster, 10000);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), KAFKA_NONE);
    assert_string_equal(txn_state(f), "CompleteCommit");
    brokers_run(f->cluster, 6000);
    assert_int_equal(produce(f, 12, 1, 0), KAFKA_INVALID_PRODUCER_ID_MAPPING);
    restart(f);
    assert_string_equal(txn_state(f), "TRANSACTIONAL_ID_NOT_FOUND");
    txn_fixture_free(f);
}

static void test_upgrade_during_transaction(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    assert_int_equal(service_of(f, "t")->transaction_version, 2);
    set_transaction_version(f, 0);
    assert_int_equal(add_partition(f, 0), KAFKA_NONE);
    restart(f);
    brokers_run(f->cluster, 70000);
    /* Below version 2, a producer cannot recover from a timeout. */
    assert_int_equal(init_producer(f, 0), KAFKA_PRODUCER_FENCED);
    assert_int_equal(init_producer(f, -1), KAFKA_NONE);
    assert_int_equal(add_partition(f, 2), KAFKA_NONE);
    assert_int_equal(produce(f, 11, 2, 0), KAFKA_NONE);
    set_transaction_version(f, 2);
    assert_int_equal(end_txn(f, 4, 2, COMMIT), KAFKA_NONE);
    assert_int_equal(init_producer(f, 2), KAFKA_NONE);
    assert_int_equal(produce(f, 12, 3, 0), KAFKA_NONE);
    assert_int_equal(end_txn(f, 5, 3, COMMIT), KAFKA_NONE);
    assert_string_equal(txn_state(f), "CompleteCommit");
    assert_int_equal(fetch_committed(f, 0)->last_stable_offset, 5);
    txn_fixture_free(f);
}

static void set_max_message_bytes(struct txn_fixture *f, const char *topic, const char *value)
{
    struct incremental_alter_configs_request_config config = {.name = wire_str("max.message.bytes"),
                                                              .value = wire_str(value)};
    struct incremental_alter_configs_request_resource resource = {
        IMAGE_RESOURCE_TOPIC, wire_str(topic), {&config, 1}};
    struct incremental_alter_configs_request r = {.resources = {&resource, 1}};
    const struct incremental_alter_configs_response *out =
        call_leader(f, topic, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, &r);
    assert_int_equal(out->responses.items->error_code, KAFKA_NONE);
    brokers_run(f->cluster, 1000);
}

/* An operator can stop the writes to a topic without leaving its transactions open. */
static void test_marker_ignores_size_limit(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(THREE_BROKERS);
    assert_int_equal(produce(f, 12, 0, 0), KAFKA_NONE);
    set_max_message_bytes(f, "t", "0");
    assert_int_equal(produce(f, 12, 0, 1), KAFKA_MESSAGE_TOO_LARGE);
    assert_int_equal(end_txn(f, 5, 0, ABORT), KAFKA_NONE);
    assert_string_equal(txn_state(f), "CompleteAbort");
    assert_int_equal(fetch_committed(f, 0)->last_stable_offset, 2);
    txn_fixture_free(f);
}

static void test_oversized_batch_stops_growing(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    set_max_message_bytes(f, "__transaction_state", "500");
    struct coordinator_batch batch = coordinator_batch_of(&stored_txn(f)->shard->base);
    for (int i = 0; i < 1000; i++) {
        txn_add_tombstone(&batch, stored_txn(f));
    }
    assert_in_range(batch_builder_size(&batch.builder), 501, 600);
    assert_int_equal(coordinator_append(&batch), KAFKA_MESSAGE_TOO_LARGE);
    assert_string_equal(txn_state(f), "Empty");
    txn_fixture_free(f);
}

static void test_expiry_with_small_size_limit(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    set_max_message_bytes(f, "__transaction_state", "500");
    struct txn_shard *shard = stored_txn(f)->shard;
    for (int i = 0; i < 100; i++) {
        struct wire_str id = wire_str(arena_printf(&f->arena, "id-%d", i));
        assert_int_equal(txn_write(shard, id, stored_txn(f)->state, (struct txn_partitions){0}),
                         KAFKA_NONE);
    }
    shard->service->config.id_expiration_ms = 1;
    coordinator_timer_after(&shard->base, &shard->expiry_check, 100);
    brokers_run(f->cluster, 1000);
    assert_null(shard->txns);
    txn_fixture_free(f);
}

/* Keeps new records of __transaction_state uncommitted for 500 ms. */
static void delay_commits(struct txn_fixture *f)
{
    int32_t coordinator = brokers_leader(f->cluster, "__transaction_state");
    sim_disk_stall(brokers_get(f->cluster, coordinator)->node, 500000);
}

static int64_t assigned_end(struct txn_fixture *f)
{
    return log_assigned_end(
        replica_log(brokers_replica(f->cluster, brokers_leader(f->cluster, "t"), "t")));
}

static void test_batch_waits_for_committed_partition(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(THREE_BROKERS);
    struct raw_conn *c = raw_conn_new(brokers_get(f->cluster, brokers_leader(f->cluster, "t")));
    delay_commits(f);
    int32_t id =
        raw_conn_send(c, WIRE_PRODUCE, 12, txn_produce_request(f, 0, 0, BATCH_TRANSACTIONAL));
    brokers_run(f->cluster, 300);
    assert_false(txn_is_committed(stored_txn(f)));
    assert_int_equal(assigned_end(f), 0);
    assert_int_equal(produce_error(raw_conn_receive(c, WIRE_PRODUCE, 12, id, &f->arena)),
                     KAFKA_NONE);
    raw_conn_free(c);
    txn_fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_new_coordinator_resumes_markers),
        cmocka_unit_test(test_marker_follows_new_leader),
        cmocka_unit_test(test_pipelined_batches_wait_for_verification),
        cmocka_unit_test(test_verification_race),
        cmocka_unit_test(test_deleted_topic_needs_no_marker),
        cmocka_unit_test(test_epoch_overflow),
        SLOW_TEST(cmocka_unit_test(test_markers_without_records_need_memory)),
        cmocka_unit_test(test_only_idle_ids_expire),
        cmocka_unit_test(test_upgrade_during_transaction),
        cmocka_unit_test(test_marker_ignores_size_limit),
        cmocka_unit_test(test_oversized_batch_stops_growing),
        cmocka_unit_test(test_expiry_with_small_size_limit),
        cmocka_unit_test(test_batch_waits_for_committed_partition),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
