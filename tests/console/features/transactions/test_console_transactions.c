/* Tests which responses prove that a transaction is hanging (KIP-664), and how it is aborted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_producers.h"
#include "common/wire/messages/describe_transactions.h"
#include "common/wire/messages/list_transactions.h"
#include "console/core/engine/action.h"
#include "console/core/model/derive.h"
#include "console/core/poller/responses/transaction_scan.h"
#include "console/core/recording/codec.h"
#include "console/core/recording/redact.h"
#include "console/core/snapshot/draft.h"
#include "console/features/transactions/kinds.h"
#include "tests/support/test_main.h"

/* Producer 7 has a transaction with epoch 3 open in orders-0. */
struct scenario {
    const char *plan; /* One letter per step: 'f' fences the producer and 'm' writes a marker. */
    enum transaction_status expected;
    const char *state; /* NULL if no coordinator lists the producer. */
    bool owned;
    bool newer_epoch;
    bool ends_during_scan;
    bool new_in_each_scan;
    bool loading;
    bool hidden;
    bool two_coordinators;
    bool coordinator_moves;
    bool not_described;
    bool leader_fails;
};

static const struct scenario scenarios[] = {
    {"m", TRANSACTION_HANGING, .state = NULL},
    {"fm", TRANSACTION_HANGING, .state = "CompleteCommit"},
    {"fm", TRANSACTION_HANGING, .state = "Ongoing"},
    {"m", TRANSACTION_HANGING, "Ongoing", .newer_epoch = true},
    {"f", TRANSACTION_OWNED, "Ongoing", .owned = true},
    {"", TRANSACTION_OWNED, "PrepareCommit", .owned = true, .newer_epoch = true},
    {"", TRANSACTION_OWNED, "PrepareAbort", .owned = true},
    {"", TRANSACTION_OWNED, "PrepareCommit", .ends_during_scan = true},
    {"", TRANSACTION_IDLE, "CompleteCommit", .ends_during_scan = true},
    {"", TRANSACTION_SUSPECT, .new_in_each_scan = true},
    {"", TRANSACTION_SUSPECT, .coordinator_moves = true},
    {"", TRANSACTION_UNVERIFIED, .loading = true},
    {"", TRANSACTION_UNVERIFIED, .hidden = true},
    {"", TRANSACTION_UNVERIFIED, .leader_fails = true},
    {"", TRANSACTION_UNVERIFIED, "CompleteCommit", .two_coordinators = true},
    {"", TRANSACTION_UNVERIFIED, "Ongoing", .not_described = true},
};

static void describe_producers(struct transaction_scan *s, int64_t first_offset, bool fails,
                               bool repeated)
{
    struct describe_producers_response_active_producer producer = {
        .producer_id = 7, .producer_epoch = 3, .current_txn_start_offset = first_offset};
    struct describe_producers_response_partition partition = {
        .error_code = fails ? KAFKA_NOT_LEADER_OR_FOLLOWER : KAFKA_NONE,
        .active_producers = {&producer, !fails}};
    struct describe_producers_response_topic topic = {.name = wire_str("orders"),
                                                      .partitions = {&partition, 1}};
    transaction_scan_add_producers(s, &(struct describe_producers_response){.topics = {&topic, 1}},
                                   repeated);
}

static void scan(struct model *m, const struct scenario *c, int round)
{
    struct transaction_scan s = {.began_ms = 1000 + round * TRANSACTION_CONFIRM_MS,
                                 .sees_all_ids = !c->hidden};
    int64_t offset = 10 + round * c->new_in_each_scan;
    struct list_transactions_response_transaction_state listed = {
        .transactional_id = wire_str("payments"),
        .producer_id = 7,
        .transaction_state = wire_str(c->state)};
    struct list_transactions_response listing = {
        .error_code = c->loading ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_NONE,
        .transaction_states = {&listed, c->state != NULL}};
    struct describe_transactions_response_topic topic = {.topic = wire_str("orders"),
                                                         .partitions = {(int32_t[]){0}, 1}};
    struct describe_transactions_response_transaction_state described = {
        .error_code = c->not_described ? KAFKA_NOT_COORDINATOR : KAFKA_NONE,
        .transactional_id = listed.transactional_id,
        .transaction_state = listed.transaction_state,
        .producer_id = 7,
        .producer_epoch = c->newer_epoch ? 4 : 3,
        .topics = {&topic, c->owned}};
    m->topics[1].partitions->leader_epoch = c->coordinator_moves ? round : 0;
    describe_producers(&s, offset, c->leader_fails && round > 0, false);
    for (int broker = 1; broker <= 1 + c->two_coordinators; broker++) {
        transaction_scan_add_listing(&s, broker, &listing, true);
    }
    transaction_scan_add_descriptions(&s,
                                      &(struct describe_transactions_response){
                                          .transaction_states = {&described, c->state != NULL}});
    describe_producers(&s, offset + c->ends_during_scan, c->leader_fails && round > 0, true);
    transaction_scan_finish(&s, m);
    transaction_scan_free(&s);
}

static const struct model *observe(const struct scenario *c)
{
    struct model *m = model_new();
    model_set_topics(m, 2);
    for (int i = 0; i < 2; i++) {
        m->topics[i].name = i == 0 ? "orders" : TRANSACTION_STATE_TOPIC;
        m->topics[i].internal = i == 1;
        model_set_partitions(m, &m->topics[i], 1)->leader = 1;
    }
    m->parts[MODEL_TRANSACTIONS] = (struct model_part){.state = MODEL_READ, .read_ms = 1};
    scan(m, c, 0);
    assert_int_equal(transactions_count(m, TRANSACTION_HANGING), 0);
    scan(m, c, 1);
    model_freeze(m);
    return m;
}

static void test_status_and_abort_plan(void **state)
{
    (void)state;
    for (const struct scenario *c = scenarios; c < scenarios + sizeof scenarios / sizeof *c; c++) {
        const struct model *m = observe(c);
        struct action a = {0};
        struct action_spec spec;
        struct err_text text;
        char steps[4] = "";
        assert_int_equal(transaction_find(m, "producer:7")->status, c->expected);
        assert_int_equal(m->counted[MODEL_REASON_HANGING], c->expected == TRANSACTION_HANGING);
        assert_int_equal(action_parse(&spec, &action_abort_transaction,
                                      (const char *[]){"producer:7"}, 1, 0, NULL, &text),
                         ERR_NONE);
        assert_int_equal(action_open(&a, m, "localhost:9092", &spec, &text), ERR_NONE);
        for (int i = 0; i < a.plan.row_count; i++) {
            steps[i] = a.plan.rows[i].to_text[0] == 'f' ? 'f' : 'm';
        }
        assert_string_equal(steps, c->plan);
        assert_int_equal(a.plan.possible, c->plan[0] != '\0');
        action_free(&a);
        model_unref(m);
    }
}

static void test_redacted_recording(void **state)
{
    (void)state;
    const struct model *m = observe(&scenarios[1]);
    const struct model *redacted = redact(m, (uint8_t[REDACT_SALT_BYTES]){0});
    const struct model *decoded = NULL;
    struct bytes encoded = {0};
    recording_encode(redacted, &encoded);
    assert_int_equal(recording_decode(encoded.data, encoded.size, &decoded), ERR_NONE);
    const struct model_transaction *t = transaction_find(decoded, "producer:7");
    assert_int_equal(decoded->counted[MODEL_REASON_HANGING], 1);
    assert_int_equal(t->partitions->first_offset, 10);
    assert_string_not_equal(t->name, "payments");
    assert_string_not_equal(t->partitions->topic, "orders");
    bytes_free(&encoded);
    model_unref(decoded);
    model_unref(redacted);
    model_unref(m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_status_and_abort_plan),
                                       cmocka_unit_test(test_redacted_recording)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
