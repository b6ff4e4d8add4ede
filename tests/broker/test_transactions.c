/* The transaction protocol. Unless stated, the expected values were observed on one node of Apache
 * Kafka 4.4.0 with transaction.version 2. */
#include "broker/coordinator/runtime/coordinator.h"
#include "broker/memory/budget.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/add_partitions_to_txn.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/list_transactions.h"
#include "common/wire/record_iterator.h"
#include "tests/broker/transaction_fixture.h"
#include "tests/support/test_main.h"

enum { LATEST = -1, MAX_TIMESTAMP = -3 };

/* Checks the marker at `offset`, which the first coordinator wrote. */
static void assert_marker(struct txn_fixture *f, int64_t offset, int epoch, bool commit)
{
    struct wire_records records = fetch_committed(f, offset)->records;
    struct record_iterator iterator;
    struct record record;
    assert_int_equal(
        record_iterator_init(&iterator, records.data, (size_t)records.size, 1000, NULL), ERR_NONE);
    assert_int_equal(iterator.batch.attributes, 0x30);
    assert_int_equal(iterator.batch.base_sequence, -1);
    assert_int_equal(iterator.batch.records_count, 1);
    assert_int_equal(iterator.batch.producer_epoch, epoch);
    assert_true(record_iterator_next(&iterator, &record));
    assert_true(record.key.size == 4 && record.value.size == 6);
    assert_memory_equal(record.key.data, ((uint8_t[]){0, 0, 0, commit}), 4);
    assert_memory_equal(record.value.data, (uint8_t[6]){0}, 6);
    record_iterator_free(&iterator);
}

static void test_end_txn(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), KAFKA_INVALID_TXN_STATE);
    assert_int_equal(end_txn(f, 5, 0, ABORT), KAFKA_NONE);
    assert_int_equal(f->returned_epoch, 1);
    assert_string_equal(txn_state(f), "CompleteAbort");
    assert_int_equal(produce(f, 12, 1, 0), KAFKA_NONE);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), KAFKA_PRODUCER_FENCED);
    for (int attempt = 0; attempt < 2; attempt++) {
        assert_int_equal(end_txn(f, 5, 1, COMMIT), KAFKA_NONE);
        assert_int_equal(f->returned_epoch, 2);
    }
    assert_marker(f, 1, 2, COMMIT);
    assert_int_equal(end_txn(f, 5, 2, COMMIT), KAFKA_INVALID_TXN_STATE);
    assert_int_equal(end_txn(f, 5, 1, ABORT), KAFKA_INVALID_TXN_STATE);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), KAFKA_PRODUCER_FENCED);
    f->id++;
    assert_int_equal(end_txn(f, 5, 2, COMMIT), KAFKA_INVALID_PRODUCER_ID_MAPPING);
    txn_fixture_free(f);
}

static void test_timeout(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    f->timeout_ms = 1000;
    assert_int_equal(init_producer(f, -1), KAFKA_NONE);
    assert_int_equal(produce(f, 12, 1, 0), KAFKA_NONE);
    brokers_run(f->cluster, 11000);
    assert_string_equal(txn_state(f), "CompleteAbort");
    assert_marker(f, 1, 2, ABORT);
    assert_int_equal(produce(f, 12, 1, 1), KAFKA_INVALID_PRODUCER_EPOCH);
    assert_int_equal(commit_offset(f, 5, 1, -1, 7), KAFKA_INVALID_PRODUCER_EPOCH);
    assert_int_equal(end_txn(f, 5, 1, COMMIT), KAFKA_INVALID_TXN_STATE);
    assert_int_equal(end_txn(f, 4, 1, COMMIT), KAFKA_PRODUCER_FENCED);
    assert_int_equal(end_txn(f, 4, 1, ABORT), KAFKA_PRODUCER_FENCED);
    assert_int_equal(end_txn(f, 5, 1, ABORT), KAFKA_NONE);
    assert_int_equal(f->returned_epoch, 2);
    assert_int_equal(init_producer(f, 1), KAFKA_NONE);
    assert_int_equal(f->returned_epoch, 2);
    txn_fixture_free(f);
}

/* A fenced instance stays fenced (KIP-98) if its successor uses the original protocol. This is an
 * intended difference from Kafka; see tests/interop/differential/corner-cases.md. */
static void test_successor_with_original_protocol(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    assert_int_equal(init_producer(f, -1), KAFKA_NONE);
    for (int commit = 0; commit < 2; commit++) {
        assert_int_equal(add_partition(f, 1), KAFKA_NONE);
        assert_int_equal(end_txn(f, 3, 1, commit), KAFKA_NONE);
        assert_int_equal(end_txn(f, 5, 0, commit), KAFKA_PRODUCER_FENCED);
    }
    txn_fixture_free(f);
}

static void test_init_producer_id(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    for (int attempt = 0; attempt < 2; attempt++) {
        assert_int_equal(init_producer(f, 0), KAFKA_NONE);
        assert_int_equal(f->returned_epoch, 1);
    }
    f->timeout_ms = 0;
    assert_int_equal(init_producer(f, -1), KAFKA_INVALID_TRANSACTION_TIMEOUT);
    f->timeout_ms = 900001;
    assert_int_equal(init_producer(f, -1), KAFKA_INVALID_TRANSACTION_TIMEOUT);
    struct init_producer_id_request empty_id = {.transaction_timeout_ms = 1000};
    const struct init_producer_id_response *out =
        call_leader(f, "t", WIRE_INIT_PRODUCER_ID, 5, &empty_id);
    assert_int_equal(out->error_code, KAFKA_INVALID_REQUEST);
    txn_fixture_free(f);
}

static void test_sequences(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    assert_int_equal(produce(f, 12, 0, 5), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_string_equal(txn_state(f), "Ongoing");
    assert_int_equal(produce(f, 11, 0, 0), KAFKA_NONE);
    assert_int_equal(
        produce_error(call_leader(f, "t", WIRE_PRODUCE, 12, txn_produce_request(f, 0, 1, 0))),
        KAFKA_INVALID_TXN_STATE);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), KAFKA_NONE);
    assert_int_equal(produce(f, 12, 1, 1), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(produce(f, 12, 0, 0), KAFKA_INVALID_PRODUCER_EPOCH);
    assert_int_equal(produce(f, 12, 1, 0), KAFKA_NONE);
    f->id++; /* A producer that is only idempotent may start at any sequence. */
    assert_int_equal(
        produce_error(call_leader(f, "t", WIRE_PRODUCE, 12, txn_produce_request(f, 0, 5, 0))),
        KAFKA_NONE);
    txn_fixture_free(f);
}

static void test_original_protocol(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    assert_int_equal(produce(f, 11, 0, 0), KAFKA_TRANSACTION_ABORTABLE);
    assert_int_equal(produce(f, 10, 0, 0), KAFKA_INVALID_TXN_STATE);
    assert_int_equal(end_txn(f, 4, 0, ABORT), KAFKA_INVALID_TXN_STATE);
    for (int sequence = 0; sequence < 2; sequence++) {
        assert_int_equal(add_partition(f, 0), KAFKA_NONE);
        assert_int_equal(produce(f, 10, 0, sequence), KAFKA_NONE);
        assert_int_equal(end_txn(f, 4, 0, COMMIT), KAFKA_NONE);
    }
    assert_string_equal(txn_state(f), "CompleteCommit");
    assert_marker(f, 3, 0, COMMIT);
    txn_fixture_free(f);
}

/* Apache Kafka 4.4.0 acknowledges all of these batches; see common/docs/compatibility.md. */
static void test_sequence_of_an_aborted_transaction(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    for (int sequence = 0; sequence < 2; sequence++) {
        assert_int_equal(add_partition(f, 0), KAFKA_NONE);
        for (int attempt = 0; attempt < 2; attempt++) {
            assert_int_equal(produce(f, 10, 0, sequence), KAFKA_NONE);
        }
        assert_int_equal(end_txn(f, 4, 0, sequence == 0 ? ABORT : COMMIT), KAFKA_NONE);
    }
    assert_int_equal(add_partition(f, 0), KAFKA_NONE);
    assert_int_equal(produce(f, 10, 0, 0), KAFKA_INVALID_TXN_STATE);
    assert_int_equal(produce(f, 10, 0, 1), KAFKA_NONE);
    assert_int_equal(list_committed(f, LATEST), 4);
    txn_fixture_free(f);
}

static void test_read_committed(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    assert_int_equal(produce(f, 12, 0, 0), KAFKA_NONE);
    brokers_run(f->cluster, 1000);
    int64_t between_ms = env_wall_ms(sim_node_env(f->cluster->client)) - 500;
    assert_int_equal(end_txn(f, 5, 0, ABORT), KAFKA_NONE);
    assert_string_equal(txn_state(f), "CompleteAbort");
    assert_marker(f, 1, 1, ABORT);
    assert_int_equal(list_committed(f, between_ms), 1);
    assert_int_equal(list_committed(f, MAX_TIMESTAMP), 1);
    assert_int_equal(produce(f, 12, 1, 0), KAFKA_NONE);
    assert_int_equal(produce(f, 12, 1, 1), KAFKA_NONE);
    assert_int_equal(list_committed(f, LATEST), 2);
    assert_int_equal(list_committed(f, between_ms + 1000), -1);
    assert_int_equal(list_committed(f, MAX_TIMESTAMP), -1);
    assert_int_equal(fetch_committed(f, 3)->records.size, 0);
    assert_int_equal(fetch_committed(f, 0)->aborted_transactions.count, 1);
    txn_fixture_free(f);
}

/* Unlike in Kafka, the last stable offset is never below the log start offset. */
static void test_delete_records_in_open_transaction(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    assert_int_equal(produce(f, 12, 0, 0), KAFKA_NONE);
    assert_int_equal(produce(f, 12, 0, 1), KAFKA_NONE);
    struct delete_records_request_topic topic = {
        wire_str("t"), {&(struct delete_records_request_partition){.offset = 1}, 1}};
    call_leader(f, "t", WIRE_DELETE_RECORDS, 2,
                &(struct delete_records_request){{&topic, 1}, 1000});
    assert_int_equal(list_committed(f, LATEST), 1);
    assert_int_equal(fetch_committed(f, 1)->records.size, 0);
    assert_int_equal(
        log_find_producer(replica_log(brokers_replica(f->cluster, 1, "t")), f->id).txn_first_offset,
        0);
    assert_int_equal(end_txn(f, 5, 0, ABORT), KAFKA_NONE);
    assert_string_equal(txn_state(f), "CompleteAbort");
    assert_int_equal(fetch_committed(f, 1)->aborted_transactions.items->first_offset, 0);
    txn_fixture_free(f);
}

/* test_group_txn_offsets.c covers later plain commits, deletions and fetches of all topics. */
static void test_offsets(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    assert_int_equal(commit_offset(f, 5, 0, 1, 7), KAFKA_ILLEGAL_GENERATION);
    assert_int_equal(commit_offset(f, 6, 0, 1, 7), KAFKA_GROUP_ID_NOT_FOUND);
    assert_int_equal(commit_offset(f, 5, 0, -1, 6), KAFKA_NONE);
    assert_int_equal(commit_offset(f, 6, 0, -1, 7), KAFKA_NONE);
    assert_string_equal(txn_state(f), "Ongoing");
    assert_int_equal(stable_offset(f), -KAFKA_UNSTABLE_OFFSET_COMMIT);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), KAFKA_NONE);
    assert_int_equal(commit_offset(f, 5, 1, -1, 8), KAFKA_NONE);
    assert_int_equal(end_txn(f, 5, 1, ABORT), KAFKA_NONE);
    assert_string_equal(txn_state(f), "CompleteAbort");
    assert_int_equal(stable_offset(f), 7);
    assert_int_equal(commit_offset(f, 4, 2, -1, 9), KAFKA_TRANSACTION_ABORTABLE);
    assert_int_equal(stable_offset(f), 7);
    txn_fixture_free(f);
}

static void test_marker_fencing(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    assert_int_equal(produce(f, 12, 0, 0), KAFKA_NONE);
    assert_int_equal(end_txn(f, 5, 0, ABORT), KAFKA_NONE);
    assert_int_equal(produce(f, 12, 1, 0), KAFKA_NONE);
    assert_int_equal(write_abort_marker(f, 0, 0, 0), KAFKA_INVALID_PRODUCER_EPOCH);
    assert_int_equal(write_abort_marker(f, 1, 0, 2), KAFKA_INVALID_PRODUCER_EPOCH);
    assert_int_equal(write_abort_marker(f, 1, -1, 0), KAFKA_TRANSACTION_COORDINATOR_FENCED);
    assert_int_equal(list_committed(f, LATEST), 2);
    /* This is the request that kafka-transactions sends to abort a hanging transaction. */
    assert_int_equal(write_abort_marker(f, 1, 0, 0), KAFKA_NONE);
    assert_int_equal(list_committed(f, LATEST), 4);
    txn_fixture_free(f);
}

static int16_t init_numbered_id(struct txn_fixture *f, int number)
{
    struct init_producer_id_request r = {.transactional_id =
                                             wire_str(arena_printf(&f->arena, "id-%0500d", number)),
                                         .transaction_timeout_ms = f->timeout_ms,
                                         .producer_id = -1,
                                         .producer_epoch = -1};
    const struct init_producer_id_response *out =
        call_leader(f, "__transaction_state", WIRE_INIT_PRODUCER_ID, 5, &r);
    return out->error_code;
}

/* Kafka has no such limit. Its Java client (4.3.1) and librdkafka 2.15 retry both errors. */
static void test_memory_share(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    struct env *env = sim_node_env(f->cluster->servers[0].node);
    struct memory_limits limits = {.budget_bytes = 4000000, .share_bytes = 40000};
    assert_int_equal(produce(f, 12, 0, 0), KAFKA_NONE);
    assert_int_equal(commit_offset(f, 5, 0, -1, 6), KAFKA_NONE);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), KAFKA_NONE);
    int64_t before = memory_budget_usage(env, MEMORY_TRANSACTIONAL_IDS).bytes;
    for (int i = 0; i < 40; i++) {
        assert_int_equal(init_numbered_id(f, i), KAFKA_NONE);
    }
    assert_in_range(memory_budget_usage(env, MEMORY_TRANSACTIONAL_IDS).bytes - before, 40 * 650,
                    40 * 900);
    memory_budget_configure(env, limits);
    assert_int_equal(init_numbered_id(f, 40), KAFKA_THROTTLING_QUOTA_EXCEEDED);
    assert_int_equal(init_numbered_id(f, 0), KAFKA_NONE);
    assert_int_equal(produce(f, 12, 1, 0), KAFKA_NONE);
    assert_int_equal(commit_offset(f, 5, 1, -1, 7), KAFKA_NONE);
    assert_true(memory_budget_usage(env, MEMORY_STATE_GROWTH).bytes > 0);

    /* Each commit is kept until the transaction ends, so their number has a limit too. */
    int16_t error = KAFKA_NONE;
    for (int i = 0; i < 100 && error == KAFKA_NONE; i++) {
        error = commit_offset(f, 5, 1, -1, 7);
    }
    assert_int_equal(error, KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(end_txn(f, 5, 1, COMMIT), KAFKA_NONE);
    assert_string_equal(txn_state(f), "CompleteCommit");
    assert_int_equal(stable_offset(f), 7);
    assert_int_equal(memory_budget_usage(env, MEMORY_STATE_GROWTH).bytes, 0);
    txn_fixture_free(f);
}

/* Returns the number of listed IDs, or a negated error code. The filters span several slices. */
static int32_t list_transactions(struct txn_fixture *f, const char *pattern, const char *state,
                                 int64_t last_producer_id)
{
    enum { FILTER_ENTRIES = 20 };
    struct list_transactions_request *r = request_new(WIRE_LIST_TRANSACTIONS, &f->arena);
    r->transactional_id_pattern = wire_str(pattern);
    ALLOC_ITEMS(&f->arena, r->state_filters, FILTER_ENTRIES);
    ALLOC_ITEMS(&f->arena, r->producer_id_filters, FILTER_ENTRIES);
    for (int32_t i = 0; i < FILTER_ENTRIES; i++) {
        r->state_filters.items[i] = wire_str(i + 1 < FILTER_ENTRIES ? "Other" : state);
        r->producer_id_filters.items[FILTER_ENTRIES - 1 - i] = last_producer_id + i / 2;
    }
    const struct list_transactions_response *out =
        call_leader(f, "__transaction_state", WIRE_LIST_TRANSACTIONS, 2, r);
    if (out->error_code != KAFKA_NONE) {
        return -out->error_code;
    }
    assert_int_equal(out->unknown_state_filters.count, FILTER_ENTRIES - 1);
    return out->transaction_states.count;
}

/* Source: KIP-664 and KIP-1152. */
static void test_list_transactions(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    assert_int_equal(list_transactions(f, NULL, "Empty", f->id), 1);
    assert_int_equal(list_transactions(f, NULL, "Ongoing", f->id), 0);
    assert_int_equal(list_transactions(f, NULL, "Empty", f->id + 1), 0);
    assert_int_equal(list_transactions(f, "[x-z]", "Empty", f->id), 1);
    assert_int_equal(list_transactions(f, "x.", "Empty", f->id), 0);
    assert_int_equal(list_transactions(f, "(x", "Ongoing", f->id),
                     -KAFKA_INVALID_REGULAR_EXPRESSION);
    txn_fixture_free(f);
}

/* Kafka 4.3.1 rejects a change while another is pending (TransactionCoordinator). */
static void test_one_change_of_a_transaction_per_request(void **state)
{
    (void)state;
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    struct add_partitions_to_txn_request_topic topic = {
        wire_str("t"), {&(int32_t){0}, 1}, uuid_zero()};
    struct add_partitions_to_txn_request_transaction entry = {
        .transactional_id = wire_str("x"), .producer_id = f->id, .topics = {&topic, 1}};
    struct add_partitions_to_txn_request_transaction entries[] = {entry, entry};
    struct add_partitions_to_txn_request request = {.transactions = {entries, 2}};
    for (int attempt = 0; attempt < 2; attempt++) {
        const struct add_partitions_to_txn_response *out =
            call_leader(f, "__transaction_state", WIRE_ADD_PARTITIONS_TO_TXN, 4, &request);
        for (int i = 0; i < 2; i++) {
            assert_int_equal(
                out->results_by_transaction.items[i]
                    .topic_results.items->results_by_partition.items->partition_error_code,
                attempt == 0 && i == 1 ? KAFKA_CONCURRENT_TRANSACTIONS : KAFKA_NONE);
        }
    }
    txn_fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_end_txn),
        cmocka_unit_test(test_timeout),
        cmocka_unit_test(test_successor_with_original_protocol),
        cmocka_unit_test(test_init_producer_id),
        cmocka_unit_test(test_sequences),
        cmocka_unit_test(test_original_protocol),
        cmocka_unit_test(test_sequence_of_an_aborted_transaction),
        cmocka_unit_test(test_read_committed),
        cmocka_unit_test(test_delete_records_in_open_transaction),
        cmocka_unit_test(test_offsets),
        cmocka_unit_test(test_marker_fencing),
        cmocka_unit_test(test_memory_share),
        cmocka_unit_test(test_list_transactions),
        cmocka_unit_test(test_one_change_of_a_transaction_per_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
