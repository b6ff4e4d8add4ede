/* Tests the action state machine and the ElectLeaders request with a single preferred leader
 * election. Partition orders-1 has replicas 2,3,1 and leader 3. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/elect_leaders.h"
#include "console/core/engine/admin_request.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/term/key_bindings.h"
#include "console/features/partitions/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/support/test_main.h"

struct cluster_state {
    int64_t read_ms;
    int32_t leader;
    int64_t epoch;
    bool preferred_in_sync;
    bool preferred_up;
    bool other_out_of_sync;
    bool topic_recreated;
    bool gone;
    int32_t port;
};

static const struct cluster_state defaults = {.read_ms = BEFORE_MS,
                                              .leader = 3,
                                              .epoch = 4,
                                              .preferred_in_sync = true,
                                              .preferred_up = true,
                                              .port = 9092};

static const struct model *model_of(struct cluster_state s)
{
    struct model *m = model_new();
    m->cluster_id = "5L6g3nShT-eMCtK--X86sw";
    m->parts[MODEL_CLUSTER].state = MODEL_READ;
    m->parts[MODEL_CLUSTER].read_ms = s.read_ms;
    m->parts[MODEL_REASSIGNMENTS] = m->parts[MODEL_CLUSTER];
    struct model_broker *b = model_set_brokers(m, 3);
    for (int i = 0; i < 3; i++) {
        b[i] = (struct model_broker){.id = i + 1, .host = "127.0.0.1", .alive = true};
        b[i].port = s.port + i;
    }
    b[1].alive = s.preferred_up;
    struct model_topic *t = model_set_topics(m, s.gone ? 0 : 1);
    if (!s.gone) {
        t->name = "orders";
        t->id = uuid_from_number(s.topic_recreated ? 8 : 7);
        struct model_partition *p = model_set_partitions(m, t, 1);
        p->partition = 1;
        p->leader = s.leader;
        p->leader_epoch = s.epoch;
        struct model_replica *r = model_set_replicas(m, p, 3);
        for (int i = 0; i < 3; i++) {
            r[i].broker = (i + 1) % 3 + 1;
            r[i].in_sync = i == 0 ? s.preferred_in_sync : i != 2 || !s.other_out_of_sync;
        }
    }
    model_sort(m);
    model_freeze(m);
    return m;
}

static void deliver_snapshot(struct action *a, struct cluster_state s)
{
    const struct model *m = model_of(s);
    action_on_snapshot(a, m);
    model_unref(m);
}

static struct action opened(struct cluster_state s)
{
    struct action a = {0};
    struct err_text why;
    struct action_spec spec;
    const struct model *m = model_of(s);
    spec = spec_of(&action_elect, "orders:1");
    assert_int_equal(action_open(&a, m, "127.0.0.1:9092", &spec, &why), ERR_NONE);
    model_unref(m);
    assert_int_equal(a.state, ACTION_PREVIEW);
    assert_true(action_is_open(&a));
    return a;
}

/* Returns a leader election that the user has confirmed and whose request awaits a response. */
static struct action in_flight(void)
{
    struct action a = opened(defaults);
    struct cluster_state s = defaults;
    action_mark_drawn(&a, true, 0);
    assert_true(action_handle_key(&a, 'y', CONFIRMED_MS));
    s.read_ms = AFTER_MS;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_READY);
    action_sent(&a);
    return a;
}

static struct action responded(struct action_response reply)
{
    struct action a = in_flight();
    action_on_response(&a, &reply, RESPONSE_MS);
    assert_int_equal(a.state, ACTION_OUTCOME);
    return a;
}

static void test_preview_shows_cluster_and_leaders(void **state)
{
    (void)state;
    struct action a = opened(defaults);
    assert_false(panel_contains(&a, "5L6g3nShT-eMCtK--X86sw"));
    assert_true(panel_contains(&a, "orders-1, epoch 4, replicas 2,3,1, ISR 2,3,1"));
    assert_true(panel_contains(&a, "3@127.0.0.1:9094, the current leader"));
    assert_true(panel_contains(&a, "2@127.0.0.1:9093, the preferred leader"));
    assert_true(panel_contains(&a, "y: elect   c: Kafka command   Any other key: cancel"));
    assert_false(action_wants_snapshot(&a, BEFORE_MS));
    action_free(&a);
}

static void test_only_y_confirms(void **state)
{
    (void)state;
    static const int named[] = {KEY_CODE_ENTER,
                                KEY_CODE_ESCAPE,
                                'n',
                                'N',
                                'Y',
                                'e',
                                'q',
                                ' ',
                                KEY_CODE_TAB,
                                KEY_CODE_F1,
                                0x79 + 0x100,
                                KEY_CTRL('y'),
                                KEY_CTRL('c'),
                                KEY_CODE_UNKNOWN};
    for (size_t i = 0; i < sizeof named / sizeof *named; i++) {
        struct action a = opened(defaults);
        action_mark_drawn(&a, true, 0);
        assert_false(action_handle_key(&a, named[i], CONFIRMED_MS));
        assert_int_equal(a.state, ACTION_CLOSED);
        action_free(&a);
    }
    for (int key = 0; key < 1000; key++) {
        struct action a = opened(defaults);
        action_mark_drawn(&a, true, 0);
        assert_true(action_handle_key(&a, key, CONFIRMED_MS) == (key == 'y'));
        action_free(&a);
    }
}

static void test_y_before_draw_cancels(void **state)
{
    (void)state;
    struct action a = opened(defaults);
    assert_false(action_handle_key(&a, 'y', CONFIRMED_MS));
    assert_int_equal(a.state, ACTION_CLOSED);
    action_free(&a);
}

static void test_impossible_election_shows_reason(void **state)
{
    (void)state;
    struct cluster_state cases[] = {defaults, defaults, defaults};
    static const char *const words[] = {"Nothing to do: broker 2 is the preferred leader",
                                        "Cannot elect: broker 2 is not in the ISR",
                                        "Cannot elect: broker 2 is down"};
    cases[0].leader = 2;
    cases[1].preferred_in_sync = false;
    cases[2].preferred_up = false;
    cases[2].preferred_in_sync = false;
    for (int i = 0; i < 3; i++) {
        struct action a = opened(cases[i]);
        assert_true(panel_contains(&a, words[i]));
        assert_true(panel_contains(&a, "Press any key to close. Nothing will be changed."));
        action_mark_drawn(&a, true, 0);
        assert_false(action_handle_key(&a, 'y', CONFIRMED_MS));
        assert_int_equal(a.state, ACTION_CLOSED);
        action_free(&a);
    }
    struct action possible = opened(defaults);
    assert_false(panel_contains(&possible, "Cannot elect"));
    action_free(&possible);
}

static void test_offline_partition_preview(void **state)
{
    (void)state;
    struct cluster_state s = defaults;
    s.leader = MODEL_NO_BROKER;
    struct action a = opened(s);
    assert_true(panel_contains(&a, "none: the partition is offline"));
    action_free(&a);
}

static void test_open_errors(void **state)
{
    (void)state;
    struct action a = {0};
    struct err_text why;
    const struct model *m = model_of(defaults);
    struct action_spec spec;
    char long_name[300];
    memset(long_name, 'x', sizeof long_name);
    long_name[sizeof long_name - 1] = '\0';
    assert_int_equal(parse_arguments(&spec, &action_elect, long_name, &why), ERR_INVALID);
    spec = spec_of(&action_elect, "orders:0");
    assert_int_equal(action_open(&a, m, "x", &spec, &why), ERR_NOT_FOUND);
    spec = spec_of(&action_elect, "other:1");
    assert_int_equal(action_open(&a, m, "x", &spec, &why), ERR_NOT_FOUND);
    assert_false(action_is_open(&a));
    action_free(&a);
    a = in_flight();
    spec = spec_of(&action_elect, "orders:1");
    assert_int_equal(action_open(&a, m, "x", &spec, &why), ERR_BUSY);
    model_unref(m);
    action_free(&a);
}

static void test_revalidation_needs_newer_snapshot(void **state)
{
    (void)state;
    struct action a = opened(defaults);
    struct cluster_state s = defaults;
    action_mark_drawn(&a, true, 0);
    assert_true(action_handle_key(&a, 'y', CONFIRMED_MS));
    assert_int_equal(a.state, ACTION_CHECKING);
    assert_true(action_wants_snapshot(&a, CONFIRMED_MS));
    /* Pressing `y` to confirm a second time has no effect. */
    assert_true(action_handle_key(&a, 'y', CONFIRMED_MS));
    s.read_ms = CONFIRMED_MS - 1;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_CHECKING);
    s.read_ms = CONFIRMED_MS;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_READY);
    action_free(&a);
}

static void test_cancel_during_revalidation(void **state)
{
    (void)state;
    struct action a = opened(defaults);
    action_mark_drawn(&a, true, 0);
    assert_true(action_handle_key(&a, 'y', CONFIRMED_MS));
    assert_false(action_handle_key(&a, KEY_CODE_ESCAPE, CONFIRMED_MS));
    struct cluster_state s = defaults;
    s.read_ms = AFTER_MS;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_CLOSED);
    action_free(&a);
}

static void test_changed_plan_needs_confirmation(void **state)
{
    (void)state;
    struct cluster_state cases[] = {defaults, defaults, defaults, defaults,
                                    defaults, defaults, defaults};
    cases[0].leader = 1;
    cases[1].epoch = 5;
    cases[2].preferred_in_sync = false;
    cases[3].preferred_up = false;
    cases[4].topic_recreated = true;
    cases[5].port = 19092;
    cases[6].other_out_of_sync = true;
    for (int i = 0; i < 7; i++) {
        struct action a = opened(defaults);
        action_mark_drawn(&a, true, 0);
        /* If the cluster changes before the user confirms, the dialog only shows a warning. */
        deliver_snapshot(&a, cases[i]);
        assert_true(panel_contains(&a, "The cluster has changed since this preview."));
        /* The dialog must still show the partition as it was when first previewed. */
        assert_true(panel_contains(&a, "orders-1, epoch 4, replicas 2,3,1, ISR 2,3,1"));
        assert_true(action_handle_key(&a, 'y', CONFIRMED_MS));
        cases[i].read_ms = AFTER_MS;
        deliver_snapshot(&a, cases[i]);
        assert_int_equal(a.state, ACTION_PREVIEW);
        assert_true(panel_contains(&a, "nothing was sent. Review the updated plan."));
        assert_false(panel_contains(&a, "has changed since"));
        /* Pressing `y` again must not confirm the updated plan, because the user has not seen it
         * yet. */
        struct action hasty = a;
        assert_false(action_handle_key(&hasty, 'y', AFTER_MS));
        assert_int_equal(hasty.state, ACTION_CLOSED);
        /* This action is a shallow copy of `a`, so `a` must not be freed separately. */
        action_free(&hasty);
    }
    struct action same = opened(defaults);
    deliver_snapshot(&same, defaults);
    assert_false(panel_contains(&same, "has changed since"));
    action_free(&same);
}

static void test_updated_preview_can_be_confirmed(void **state)
{
    (void)state;
    struct action a = opened(defaults);
    struct cluster_state s = defaults;
    action_mark_drawn(&a, true, 0);
    assert_true(action_handle_key(&a, 'y', CONFIRMED_MS));
    s.leader = 1;
    s.read_ms = AFTER_MS;
    deliver_snapshot(&a, s);
    assert_true(panel_contains(&a, "1@127.0.0.1:9092, the current leader"));
    action_mark_drawn(&a, true, 0);
    assert_true(action_handle_key(&a, 'y', RESPONSE_MS));
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_CHECKING);
    s.read_ms = LATER_MS;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_READY);
    action_free(&a);
}

static void test_failed_revalidation_sends_nothing(void **state)
{
    (void)state;
    struct action a = opened(defaults);
    struct cluster_state s = defaults;
    /* A failed cluster poll must not close the dialog while it waits for the user to confirm. */
    action_on_poll_error(&a, "connection refused", BEFORE_MS);
    assert_int_equal(a.state, ACTION_PREVIEW);
    action_mark_drawn(&a, true, 0);
    struct action b = a;
    assert_true(action_handle_key(&a, 'y', CONFIRMED_MS));
    s.gone = true;
    s.read_ms = AFTER_MS;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_OUTCOME);
    assert_int_equal(a.result, ACTION_NOT_SENT);
    assert_true(panel_contains(&a, "Nothing was sent: partition orders-1 does not exist"));
    assert_true(action_handle_key(&b, 'y', CONFIRMED_MS));
    action_on_poll_error(&b, "127.0.0.1:9092: connection refused", AFTER_MS);
    assert_true(panel_contains(&b, "Nothing was sent: 127.0.0.1:9092: connection refused"));
    assert_false(action_wants_snapshot(&b, CONFIRMED_MS));
    assert_false(action_handle_key(&b, 'y', AFTER_MS));
    assert_int_equal(b.state, ACTION_CLOSED);
    /* This action is a shallow copy of `a`, so `a` must not be freed separately. */
    action_free(&b);
}

static void type(struct action *a, const char *text)
{
    for (; *text != '\0'; text++) {
        assert_true(action_handle_key(a, *text, CONFIRMED_MS));
    }
}

static void test_protected_cluster_requires_name(void **state)
{
    (void)state;
    struct action a = opened(defaults);
    struct cluster_state s = defaults;
    a.protected_name = "prod";
    action_mark_drawn(&a, true, 0);
    assert_true(action_handle_key(&a, 'y', BEFORE_MS));
    assert_int_equal(a.state, ACTION_TYPING);
    assert_true(panel_contains(&a, "Type prod and press Enter to confirm."));
    s.read_ms = LATER_MS;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_TYPING);
    type(&a, "\n");
    type(&a, "yyy\n");
    assert_int_equal(a.state, ACTION_TYPING);
    assert_true(panel_contains(&a, "The name does not match. Nothing was sent."));
    type(&a, "prodd\177");
    assert_true(panel_contains(&a, "prod_"));
    type(&a, "\n");
    assert_int_equal(a.state, ACTION_CHECKING);
    assert_int_equal(a.confirmed_ms, CONFIRMED_MS);
    action_free(&a);
    a = opened(defaults);
    a.protected_name = "prod";
    snprintf(a.plan.confirm_name, sizeof a.plan.confirm_name, "orders");
    action_mark_drawn(&a, true, 0);
    assert_true(action_handle_key(&a, 'y', BEFORE_MS));
    type(&a, "prod\n");
    assert_true(panel_contains(&a, "Type orders and press Enter to confirm."));
    assert_false(panel_contains(&a, "This cannot be undone.")); /* An election can. */
    type(&a, "prod\n");
    assert_int_equal(a.state, ACTION_TYPING);
    assert_false(action_handle_key(&a, KEY_CODE_ESCAPE, CONFIRMED_MS));
    assert_int_equal(a.state, ACTION_CLOSED);
    action_free(&a);
}

static void test_successful_election(void **state)
{
    (void)state;
    struct action a = responded((struct action_response){.why = ""});
    struct cluster_state s = defaults;
    assert_true(panel_contains(&a, "Elected: broker 2 leads orders-1."));
    assert_true(panel_contains(&a, "verifying..."));
    assert_true(action_wants_snapshot(&a, RESPONSE_MS));
    assert_false(action_wants_snapshot(&a, RESPONSE_MS + ACTION_WATCH_MS));
    /* Metadata fetched before the ElectLeaders response cannot verify the election. */
    s.read_ms = AFTER_MS;
    deliver_snapshot(&a, s);
    assert_true(panel_contains(&a, "verifying..."));
    s.read_ms = LATER_MS;
    deliver_snapshot(&a, s); /* The broker's metadata does not show the election yet. */
    assert_true(panel_contains(&a, "3@127.0.0.1:9094, epoch 4"));
    assert_true(action_wants_snapshot(&a, LATER_MS));
    s.leader = 2;
    s.epoch = 5;
    deliver_snapshot(&a, s);
    assert_true(panel_contains(&a, "2@127.0.0.1:9093, epoch 5"));
    assert_false(action_wants_snapshot(&a, LATER_MS));
    assert_false(action_handle_key(&a, KEY_CODE_ENTER, LATER_MS));
    action_free(&a);
}

static void test_rejection_shows_error_and_advice(void **state)
{
    (void)state;
    static const struct {
        int16_t code;
        const char *message;
        const char *headline;
        const char *advice;
    } cases[] = {
        {KAFKA_PREFERRED_LEADER_NOT_AVAILABLE, "no\033[2J luck",
         "Election failed: PREFERRED_LEADER_NOT_AVAILABLE: no?[2J luck",
         "Retry when it has rejoined the ISR"},
        {KAFKA_ELECTION_NOT_NEEDED, NULL, "Election failed: ELECTION_NOT_NEEDED",
         "was already elected"},
        {KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "", "UNKNOWN_TOPIC_OR_PARTITION", "no longer exists"},
        {KAFKA_CLUSTER_AUTHORIZATION_FAILED, NULL, "CLUSTER_AUTHORIZATION_FAILED",
         "ALTER permission"},
        {KAFKA_NOT_CONTROLLER, NULL, "NOT_CONTROLLER", "controller may be changing"},
        {KAFKA_POLICY_VIOLATION, "no", "POLICY_VIOLATION: no", "Nothing was changed."},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct action a = responded((struct action_response){
            .why = "", .code = cases[i].code, .message = cases[i].message});
        assert_int_equal(a.result, ACTION_REJECTED);
        assert_true(panel_contains(&a, cases[i].headline));
        assert_true(panel_contains(&a, cases[i].advice));
        assert_false(panel_contains(&a, "verifying..."));
        action_free(&a);
    }
}

static void test_unknown_outcome(void **state)
{
    (void)state;
    static const struct action_response cases[] = {
        {.error = ERR_CLOSED, .why = "127.0.0.1:9092: closed"},
        {.error = ERR_TIMEOUT, .why = "127.0.0.1:9092: no response"},
        {.error = ERR_UNREACHABLE, .why = "127.0.0.1:9092: no route to host"},
        {.error = ERR_IO, .why = "127.0.0.1:9092: reset"},
        {.error = ERR_CORRUPT, .why = "127.0.0.1:9092: malformed response"},
        {.why = "", .code = KAFKA_REQUEST_TIMED_OUT},
        {.why = "", .code = KAFKA_UNKNOWN_SERVER_ERROR, .message = "boom"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct action a = responded(cases[i]);
        assert_int_equal(a.result, ACTION_UNKNOWN);
        assert_true(panel_contains(&a, "Unknown outcome: "));
        assert_true(panel_contains(&a, "election may have succeeded and will not be retried"));
        assert_true(action_wants_snapshot(&a, RESPONSE_MS));
        struct cluster_state s = defaults;
        s.read_ms = LATER_MS;
        deliver_snapshot(&a, s);
        assert_true(panel_contains(&a, "3@127.0.0.1:9094, epoch 4"));
        action_free(&a);
    }
}

static void test_unsent_request_is_definite_failure(void **state)
{
    (void)state;
    static const enum err errors[] = {ERR_REFUSED,     ERR_UNREACHABLE, ERR_NOT_FOUND,
                                      ERR_UNSUPPORTED, ERR_TIMEOUT,     ERR_ACCESS};
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        struct action a =
            responded((struct action_response){.error = errors[i], .why = "so", .not_sent = true});
        assert_int_equal(a.result, ACTION_NOT_SENT);
        assert_true(panel_contains(&a, "Nothing was sent: so"));
        action_free(&a);
    }
}

static void test_completes_in_background(void **state)
{
    (void)state;
    struct action a = in_flight();
    assert_true(panel_contains(&a, "Waiting for the response"));
    assert_true(action_handle_key(&a, 'y', AFTER_MS));
    assert_true(action_handle_key(&a, KEY_CODE_ENTER, AFTER_MS));
    assert_false(action_handle_key(&a, KEY_CODE_ESCAPE, AFTER_MS));
    assert_false(action_is_open(&a));
    action_on_response(&a, &(struct action_response){.why = ""}, RESPONSE_MS);
    assert_true(ends_in_background(&a));
    assert_string_equal(a.headline, "Elected: broker 2 leads orders-1.");
    assert_int_equal(a.state, ACTION_CLOSED);
    action_free(&a);
}

static void respond_with(int16_t whole, const char *topic, int32_t number, int16_t code)
{
    struct elect_leaders_response_partition_result partition = {
        .partition_id = number, .error_code = code, .error_message = wire_str("words")};
    struct elect_leaders_response_replica_election_result result = {.topic = wire_str(topic)};
    struct elect_leaders_response r = {.error_code = whole};
    result.partition_result.items = &partition;
    result.partition_result.count = 1;
    r.replica_election_results.items = &result;
    r.replica_election_results.count = 1;
    sent.done(sent.ctx, &(struct client_result){.error_message = "", .response = &r});
}

static void send(struct admin_request *e)
{
    static struct action a;
    action_free(&a);
    a = opened(defaults);
    send_partition_batch(e, NULL, &a.plan, (struct action_batch){ACTION_PHASE_LEADERS, 0, 1},
                         save_response, &last_response);
}

static void test_request_and_responses(void **state)
{
    (void)state;
    struct admin_request e = {0};
    sent_count = 0;
    send(&e);
    const struct elect_leaders_request *r = sent.body;
    assert_int_equal(sent_count, 1);
    assert_int_equal(sent.api_key, WIRE_ELECT_LEADERS);
    assert_int_equal(sent_to.kind, CLUSTER_ANY);
    assert_int_equal(r->election_type, 0);
    assert_int_equal(r->topic_partitions.count, 1);
    assert_true(wire_str_is(r->topic_partitions.items[0].topic, "orders"));
    assert_int_equal(r->topic_partitions.items[0].partitions.count, 1);
    assert_int_equal(r->topic_partitions.items[0].partitions.items[0], 1);
    assert_true(r->timeout_ms > 0 && sent.timeout_ms > r->timeout_ms);
    respond_with(KAFKA_NONE, "orders", 1, KAFKA_NONE);
    assert_int_equal(last_response.error, ERR_NONE);
    assert_int_equal(last_response.code, KAFKA_NONE);
    send(&e);
    respond_with(KAFKA_NONE, "orders", 1, KAFKA_ELECTION_NOT_NEEDED);
    assert_int_equal(last_response.code, KAFKA_ELECTION_NOT_NEEDED);
    assert_string_equal(last_message, "words");
    send(&e);
    respond_with(KAFKA_CLUSTER_AUTHORIZATION_FAILED, "orders", 1, KAFKA_NONE);
    assert_int_equal(last_response.code, KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    /* A response that omits the partition is not a success. */
    send(&e);
    respond_with(KAFKA_NONE, "orders", 2, KAFKA_NONE);
    assert_int_equal(last_response.code, KAFKA_UNKNOWN_SERVER_ERROR);
    send(&e);
    respond_with(KAFKA_NONE, "order", 1, KAFKA_NONE);
    assert_int_equal(last_response.code, KAFKA_UNKNOWN_SERVER_ERROR);
    send(&e);
    sent.done(sent.ctx, &(struct client_result){.error = ERR_CLOSED, .error_message = "gone"});
    assert_int_equal(last_response.error, ERR_CLOSED);
    assert_string_equal(last_response.why, "gone");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_preview_shows_cluster_and_leaders),
        cmocka_unit_test(test_only_y_confirms),
        cmocka_unit_test(test_y_before_draw_cancels),
        cmocka_unit_test(test_impossible_election_shows_reason),
        cmocka_unit_test(test_offline_partition_preview),
        cmocka_unit_test(test_open_errors),
        cmocka_unit_test(test_revalidation_needs_newer_snapshot),
        cmocka_unit_test(test_cancel_during_revalidation),
        cmocka_unit_test(test_changed_plan_needs_confirmation),
        cmocka_unit_test(test_updated_preview_can_be_confirmed),
        cmocka_unit_test(test_failed_revalidation_sends_nothing),
        cmocka_unit_test(test_protected_cluster_requires_name),
        cmocka_unit_test(test_successful_election),
        cmocka_unit_test(test_rejection_shows_error_and_advice),
        cmocka_unit_test(test_unknown_outcome),
        cmocka_unit_test(test_unsent_request_is_definite_failure),
        cmocka_unit_test(test_completes_in_background),
        cmocka_unit_test(test_request_and_responses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
