/* Tests the reassignment of one partition: parsing, preview, request and outcome. Partition
 * orders-1 has replicas 2,3,1 and leader 3. Brokers 1 to 4 are live and broker 5 is down. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/list_partition_reassignments.h"
#include "console/core/engine/admin_request.h"
#include "console/core/model/derive.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/snapshot/draft.h"
#include "console/features/partitions/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/support/test_main.h"

struct cluster_state {
    int64_t read_ms;
    int64_t moves_ms;
    int32_t leader;
    int32_t replicas[5];
    int adding; /* The number of trailing replicas that are being added. */
    int removing;
    int64_t min_insync;
    bool recreated;
    bool gone;
    bool denied;
    bool full; /* The disk of broker 4 is full. */
};

static const struct cluster_state defaults = {.read_ms = BEFORE_MS,
                                              .moves_ms = BEFORE_MS,
                                              .leader = 3,
                                              .replicas = {2, 3, 1},
                                              .min_insync = 2};

static void add_replicas(struct model *m, struct model_partition *p, const struct cluster_state *s)
{
    int count = 0;
    while (count < 5 && s->replicas[count] != 0) {
        count++;
    }
    struct model_replica *r = model_set_replicas(m, p, count);
    for (int i = 0; i < count; i++) {
        r[i].broker = s->replicas[i];
        r[i].size_bytes = 1 << 20;
        r[i].adding = i >= count - s->adding;
        r[i].in_sync = !r[i].adding;
        r[i].removing = i < s->removing;
    }
}

static struct model *draft_of(const struct cluster_state *s)
{
    struct model *m = model_new();
    m->cluster_id = "5L6g3nShT-eMCtK--X86sw";
    m->parts[MODEL_CLUSTER] = (struct model_part){MODEL_READ, s->read_ms, .error = NULL};
    m->parts[MODEL_REASSIGNMENTS] = (struct model_part){MODEL_READ, s->moves_ms, .error = NULL};
    if (s->denied) {
        m->parts[MODEL_REASSIGNMENTS] = (struct model_part){
            MODEL_UNAUTHORIZED, BEFORE_MS, .error = "reassignments: not authorized"};
    }
    struct model_broker *b = model_set_brokers(m, 5);
    for (int i = 0; i < 5; i++) {
        b[i] = (struct model_broker){.id = i + 1, .host = "127.0.0.1", .alive = i < 4};
        b[i].usable_bytes = s->full && i == 3 ? 1 << 10 : 1 << 30;
    }
    struct model_topic *t = model_set_topics(m, s->gone ? 0 : 1);
    if (!s->gone) {
        t->name = "orders";
        t->id = uuid_from_number(s->recreated ? 8 : 7);
        t->min_insync = s->min_insync;
        struct model_partition *p = model_set_partitions(m, t, 1);
        p->partition = 1;
        p->leader = s->leader;
        add_replicas(m, p, s);
    }
    model_sort(m);
    return m;
}

static const struct model *model_of(struct cluster_state s)
{
    struct model *m = draft_of(&s);
    m->parts[MODEL_SETTINGS] = m->parts[MODEL_CLUSTER];
    model_freeze(m);
    return m;
}

static void deliver_snapshot(struct action *a, struct cluster_state s)
{
    const struct model *m = model_of(s);
    action_on_snapshot(a, m);
    model_unref(m);
}

static struct action opened(struct cluster_state s, const char *words)
{
    struct action a = {0};
    struct action_spec spec;
    struct err_text why;
    const struct model *m = model_of(s);
    spec = spec_of(&action_reassign, "orders-1 %s", words);
    assert_int_equal(action_open(&a, m, "127.0.0.1:9092", &spec, &why), ERR_NONE);
    model_unref(m);
    return a;
}

static struct action confirmed(struct cluster_state s, const char *words)
{
    struct action a = opened(s, words);
    action_mark_drawn(&a, true, 0);
    assert_true(action_handle_key(&a, 'y', CONFIRMED_MS));
    if (a.state == ACTION_TYPING) {
        assert_true(action_submit_name(&a, "orders", CONFIRMED_MS));
    }
    assert_int_equal(a.state, ACTION_CHECKING);
    return a;
}

static struct action responded(struct cluster_state s, const char *words,
                               struct action_response reply)
{
    struct action a = confirmed(s, words);
    s.read_ms = s.moves_ms = AFTER_MS;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_READY);
    action_sent(&a);
    action_on_response(&a, &reply, RESPONSE_MS);
    return a;
}

static void test_parsing(void **state)
{
    (void)state;
    static const char too_many[] = "1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,"
                                   "25,26,27,28,29,30,31,32,33";
    static const char *const bad[] = {"",    "2,", ",2",  "2,2",         "a",        "2 3",
                                      "2,x", "-1", "2;3", "99999999999", "cancel 1", too_many};
    struct action_spec w;
    struct err_text why;
    w = spec_of(&action_reassign, "orders-1 4,0,2147483647");
    assert_true(action_brokers_equal(*(struct action_brokers *)w.data,
                                     (struct action_brokers){(int32_t[]){4, 0, INT32_MAX}, 3}));
    action_spec_free(&w);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        const char *const args[] = {"orders-1", bad[i]};
        assert_int_equal(action_parse(&w, &action_reassign, args, 2, 0, NULL, &why), ERR_INVALID);
        assert_non_null(strstr(why.text, "preferred leader first (2,3,1)"));
    }
}

static void test_preview(void **state)
{
    (void)state;
    static const struct {
        const char *typed;
        const char *words[4];
    } cases[] = {
        {"2,1,4",
         {"2,1,4 (the leader will change)", "4 (1.0 MiB to copy)", "3, once the target replicas",
          "2,3,1, leader 3"}},
        {"1,3,2", {"1,3,2", "none; no data is copied", "none", "y: apply"}},
        {"3", {"1 of 1 in sync", "2,1, once the target replicas", "", ""}},
        {"3,2", {"type the name", "1, once", "none; no data is copied", ""}},
        {"3,2,1,4", {"4 (1.0 MiB", "none", "", ""}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct action a = opened(defaults, cases[i].typed);
        assert_true(panel_contains(&a, "Reassign the replicas of orders-1"));
        assert_false(panel_contains(&a, "5L6g3nShT-eMCtK--X86sw"));
        for (int j = 0; j < 4; j++) {
            assert_true(panel_contains(&a, cases[i].words[j]));
        }
        assert_true(a.plan.possible);
        action_mark_drawn(&a, true, 0);
        assert_false(
            action_handle_key(&a, a.plan.confirm_name[0] != '\0' ? '\033' : '\n', CONFIRMED_MS));
        action_free(&a);
    }
    struct cluster_state strict = defaults;
    strict.min_insync = 3;
    struct action a = opened(strict, "2,3");
    assert_true(panel_contains(&a, "min ISR 3"));
    assert_true(a.plan.possible);
    action_free(&a);
    a = opened((struct cluster_state){.leader = 2, .replicas = {2}, .min_insync = 2}, "3");
    assert_true(
        panel_contains(&a, "1 partition will reject writes until the new replicas"));
    action_free(&a);
    struct cluster_state offline = defaults;
    offline.leader = MODEL_NO_BROKER;
    a = opened(offline, "2,3,4");
    assert_true(
        panel_contains(&a, "The partition is offline; copying starts when it has a leader."));
    assert_true(a.plan.possible);
    action_free(&a);
}

static void test_impossible_plan_shows_reason(void **state)
{
    (void)state;
    static const struct {
        const char *typed;
        const char *words;
    } cases[] = {{"2,3,9", "broker 9 does not exist"},
                 {"2,3,5", "Cannot reassign: broker 5 is down"},
                 {"2,3,1", "Nothing to do: the partition already has these replicas"},
                 {"cancel", "Nothing to do: the partition is not being reassigned"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct action a = opened(defaults, cases[i].typed);
        assert_true(panel_contains(&a, cases[i].words));
        action_mark_drawn(&a, true, 0);
        assert_false(action_handle_key(&a, 'y', CONFIRMED_MS));
        action_free(&a);
    }
    struct cluster_state on_5 = defaults;
    /* The new assignment may include broker 5, which is down, if it already hosts a replica. */
    on_5.replicas[2] = 5;
    struct action a = opened(on_5, "3,2,5");
    assert_true(a.plan.possible);
    action_free(&a);
    struct cluster_state full = defaults;
    full.full = true;
    a = opened(full, "2,3,4");
    assert_true(panel_contains(&a, "broker 4 does not have enough free disk space"));
    assert_false(a.plan.possible);
    action_free(&a);
}

static const struct cluster_state moving = {.read_ms = BEFORE_MS,
                                            .moves_ms = BEFORE_MS,
                                            .leader = 3,
                                            .replicas = {2, 3, 1, 4},
                                            .adding = 1,
                                            .removing = 1};

static void test_ongoing_reassignment(void **state)
{
    (void)state;
    struct action a = opened(moving, "cancel");
    assert_true(panel_contains(&a, "Cancel the reassignment of orders-1"));
    assert_true(panel_contains(&a, "-2,3,1,+4, leader 3"));
    assert_true(panel_contains(&a, "the original replicas"));
    assert_true(a.plan.possible);
    action_free(&a);
    a = opened(moving, "3,1,4");
    assert_true(panel_contains(&a, "Nothing to do: this reassignment is already in progress."));
    action_free(&a);
    /* Repeat with an ongoing reassignment that only removes a replica, then with one that only
     * adds one. */
    struct cluster_state half = moving;
    half.adding = 0;
    a = opened(half, "2,3,1,4");
    assert_true(a.plan.possible);
    half.adding = 1;
    half.removing = 0;
    action_free(&a);
    a = opened(half, "2,3,1,4");
    assert_true(a.plan.already_applied);
    action_free(&a);
}

/* If a new assignment adds no replica, the console must cancel the ongoing reassignment first.
 * Otherwise Apache Kafka keeps waiting for the replicas that the ongoing one was adding. */
static void test_replacing_a_reassignment(void **state)
{
    (void)state;
    struct cluster_state s = {.read_ms = BEFORE_MS,
                              .moves_ms = BEFORE_MS,
                              .leader = 1,
                              .replicas = {2, 1, 4},
                              .adding = 1,
                              .removing = 1};
    struct action a = opened(s, "1,3"); /* This replaces the ongoing reassignment to 1,4. */
    assert_true(panel_contains(&a, "already in progress and will be replaced."));
    action_free(&a);
    a = responded(s, "1,2", (struct action_response){.why = ""});
    assert_true(a.plan.rows[0].cancel_first);
    assert_int_equal(a.state, ACTION_VERIFYING);
    s.read_ms = s.moves_ms = LATER_MS;
    deliver_snapshot(&a, s); /* The cancellation has not taken effect yet. */
    assert_int_equal(a.state, ACTION_VERIFYING);
    struct cluster_state back = {
        .read_ms = LATER_MS, .moves_ms = LATER_MS, .leader = 1, .replicas = {2, 1}};
    deliver_snapshot(&a, back);
    assert_int_equal(a.state, ACTION_READY);
    assert_false(a.plan.rows[0].cancel_first);
    action_sent(&a);
    action_on_response(&a, &(struct action_response){.why = ""}, LATER_MS);
    assert_true(panel_contains(&a, "Reassignment started: orders-1."));
    action_free(&a);
    a = responded(s, "1,2", (struct action_response){.why = ""});
    struct cluster_state other = s; /* Another client has started a different reassignment. */
    other.replicas[2] = 3;
    other.read_ms = other.moves_ms = LATER_MS;
    deliver_snapshot(&a, other);
    assert_int_equal(a.state, ACTION_OUTCOME);
    assert_true(panel_contains(&a, "Stopped: partition orders-1 changed after it was previewed."));
    action_free(&a);
    s.read_ms = s.moves_ms = BEFORE_MS;
    a = opened(s, "1,2");
    assert_true(panel_contains(&a, "already in progress and will be cancelled first."));
    assert_true(panel_contains(&a, "none; no data is copied"));
    action_free(&a);
}

static void test_changed_plan_needs_confirmation(void **state)
{
    (void)state;
    struct cluster_state cases[] = {defaults, defaults, defaults, moving};
    cases[0].leader = 1;
    cases[1].recreated = true;
    cases[2].replicas[3] = 4;
    for (int i = 0; i < 4; i++) {
        struct action a = confirmed(defaults, "4,3");
        cases[i].read_ms = cases[i].moves_ms = AFTER_MS;
        deliver_snapshot(&a, cases[i]);
        assert_int_equal(a.state, ACTION_PREVIEW);
        assert_true(panel_contains(&a, "nothing was sent. Review the updated plan."));
        action_free(&a);
    }
}

static void test_revalidation_needs_newer_snapshot(void **state)
{
    (void)state;
    struct cluster_state s = defaults;
    struct action a = confirmed(defaults, "4,3");
    /* Only the metadata is refreshed, so the action must keep waiting for a fresh list of
     * reassignments. */
    s.read_ms = AFTER_MS;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_CHECKING);
    s.denied = true;
    deliver_snapshot(&a, s);
    assert_true(panel_contains(&a, "Nothing was sent: reassignments: not authorized"));
    action_free(&a);
    a = confirmed(defaults, "4,3");
    s = defaults;
    s.gone = true;
    s.read_ms = s.moves_ms = AFTER_MS;
    deliver_snapshot(&a, s);
    assert_true(panel_contains(&a, "Nothing was sent: partition orders-1 does not exist"));
    action_free(&a);
}

static void test_outcomes(void **state)
{
    (void)state;
    struct action a = responded(defaults, "3,1,4", (struct action_response){.why = ""});
    assert_true(panel_contains(&a, "Reassignment started: orders-1."));
    struct cluster_state s = moving;
    s.read_ms = s.moves_ms = LATER_MS;
    deliver_snapshot(&a, s);
    assert_true(panel_contains(&a, "-2,3,1,+4, leader 3; reassignment in progress"));
    assert_true(action_wants_snapshot(&a, LATER_MS));
    struct cluster_state ended = {
        .read_ms = LATER_MS, .moves_ms = LATER_MS, .leader = 3, .replicas = {3, 1, 4}};
    deliver_snapshot(&a, ended);
    assert_true(panel_contains(&a, "3,1,4, leader 3"));
    assert_false(action_wants_snapshot(&a, LATER_MS));
    action_free(&a);
    a = responded(moving, "cancel", (struct action_response){.why = ""});
    assert_true(panel_contains(&a, "Reassignment cancelled: orders-1."));
    s = defaults;
    s.read_ms = s.moves_ms = LATER_MS;
    deliver_snapshot(&a, s);
    assert_false(action_wants_snapshot(&a, LATER_MS));
    action_free(&a);
    a = responded(defaults, "3,1,4",
                  (struct action_response){.why = "", .code = KAFKA_INVALID_REPLICA_ASSIGNMENT});
    assert_true(panel_contains(&a, "Reassignment failed: INVALID_REPLICA_ASSIGNMENT"));
    assert_true(panel_contains(&a, "rejected the replica list"));
    action_free(&a);
}

static void respond_with(int16_t whole, const char *topic, int32_t number, int16_t code)
{
    struct alter_partition_reassignments_response_partition partition = {
        .partition_index = number, .error_code = code, .error_message = wire_str("words")};
    struct alter_partition_reassignments_response_response topics = {.name = wire_str(topic)};
    struct alter_partition_reassignments_response r = {.error_code = whole};
    topics.partitions.items = &partition;
    topics.partitions.count = 1;
    r.error_message = wire_str("top-level error");
    r.responses.items = &topics;
    r.responses.count = 1;
    sent.done(sent.ctx, &(struct client_result){.error_message = "", .response = &r});
}

static void test_request_and_responses(void **state)
{
    (void)state;
    struct admin_request v = {0};
    const struct action_batch batch = {ACTION_PHASE_REPLICAS, 0, 1};
    struct action a = opened(defaults, "4,3");
    send_partition_batch(&v, NULL, &a.plan, batch, save_response, &last_response);
    const struct alter_partition_reassignments_request *r = sent.body;
    assert_int_equal(sent.api_key, WIRE_ALTER_PARTITION_REASSIGNMENTS);
    assert_int_equal(sent_to.kind, CLUSTER_ANY);
    assert_true(wire_str_is(r->topics.items[0].name, "orders"));
    assert_int_equal(r->topics.items[0].partitions.items[0].partition_index, 1);
    assert_int_equal(r->topics.items[0].partitions.items[0].replicas.count, 2);
    assert_int_equal(r->topics.items[0].partitions.items[0].replicas.items[0], 4);
    assert_true(r->timeout_ms > 0 && sent.timeout_ms > r->timeout_ms);
    respond_with(KAFKA_NONE, "orders", 1, KAFKA_NONE);
    assert_int_equal(last_response.code, KAFKA_NONE);
    send_partition_batch(&v, NULL, &a.plan, batch, save_response, &last_response);
    respond_with(KAFKA_NONE, "orders", 1, KAFKA_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(last_response.code, KAFKA_INVALID_REPLICA_ASSIGNMENT);
    assert_string_equal(last_message, "words");
    send_partition_batch(&v, NULL, &a.plan, batch, save_response, &last_response);
    respond_with(KAFKA_CLUSTER_AUTHORIZATION_FAILED, "orders", 1, KAFKA_NONE);
    assert_int_equal(last_response.code, KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    assert_string_equal(last_message, "top-level error");
    send_partition_batch(&v, NULL, &a.plan, batch, save_response, &last_response);
    /* A response that omits the requested partition must be treated as an error. */
    respond_with(KAFKA_NONE, "orders", 2, KAFKA_NONE);
    assert_int_equal(last_response.code, KAFKA_UNKNOWN_SERVER_ERROR);
    send_partition_batch(&v, NULL, &a.plan, batch, save_response, &last_response);
    sent.done(sent.ctx, &(struct client_result){.error = ERR_CLOSED, .error_message = "gone"});
    assert_int_equal(last_response.error, ERR_CLOSED);
    action_free(&a);
    a = opened(moving, "cancel");
    send_partition_batch(&v, NULL, &a.plan, batch, save_response, &last_response);
    r = sent.body;
    assert_int_equal(r->topics.items[0].partitions.items[0].replicas.count, -1);
    respond_with(KAFKA_NONE, "orders", 1, KAFKA_NONE);
    assert_int_equal(last_response.code, KAFKA_NONE);
    action_free(&a);
}

static void test_list_reassignments_updates_model(void **state)
{
    (void)state;
    struct cluster_state s = defaults;
    s.replicas[3] = 4;
    struct model *m = draft_of(&s);
    struct model_partition *p = &m->topics[0].partitions[0];
    /* Set a stale `removing` flag, which the next response must clear. */
    p->replicas[0].removing = true;
    p->replicas[3].in_sync = false;
    assert_int_equal(model_partition_fault(p), MODEL_UNDER_REPLICATED);
    int32_t adding[] = {4};
    int32_t removing[] = {1};
    struct list_partition_reassignments_response_partition parts[] = {
        {.partition_index = 1, .adding_replicas = {adding, 1}, .removing_replicas = {removing, 1}},
        {.partition_index = 99}};
    struct list_partition_reassignments_response_topic topics[] = {
        {.name = wire_str("orders"), .partitions = {parts, 2}}, {.name = wire_str("unknown")}};
    struct list_partition_reassignments_response r = {.topics = {topics, 2}};
    apply_reassignments(m, &r, AFTER_MS);
    assert_int_equal(m->parts[MODEL_REASSIGNMENTS].read_ms, AFTER_MS);
    assert_false(p->replicas[0].removing);
    assert_true(p->replicas[2].removing);
    assert_true(p->replicas[3].adding);
    assert_true(model_is_reassigning(p));
    /* An adding replica does not make the partition under-replicated. */
    assert_int_equal(model_partition_fault(p), MODEL_HEALTHY);
    r.error_code = KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    apply_reassignments(m, &r, LATER_MS);
    /* A failed ListPartitionReassignments must not clear the known reassignments. */
    assert_true(model_is_reassigning(p));
    r = (struct list_partition_reassignments_response){0};
    apply_reassignments(m, &r, LATER_MS);
    assert_false(model_is_reassigning(p));
    model_freeze(m);
    model_unref(m);
}

/* Without a controller, Metadata succeeds but ListPartitionReassignments hangs. The dialog must
 * tell the user that it is waiting for the controller. */
static void test_slow_revalidation_names_controller(void **state)
{
    (void)state;
    struct cluster_state s = defaults;
    struct action a = confirmed(defaults, "4,3,1");
    s.read_ms = AFTER_MS;
    deliver_snapshot(&a, s);
    assert_false(panel_contains(&a, "Waiting for a response"));
    s.read_ms = CONFIRMED_MS + ACTION_LATE_MS;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_CHECKING);
    assert_true(panel_contains(&a, "Waiting for a response from the active controller."));
    s.moves_ms = s.read_ms;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_READY);
    action_free(&a);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_slow_revalidation_names_controller),
        cmocka_unit_test(test_parsing),
        cmocka_unit_test(test_preview),
        cmocka_unit_test(test_impossible_plan_shows_reason),
        cmocka_unit_test(test_ongoing_reassignment),
        cmocka_unit_test(test_replacing_a_reassignment),
        cmocka_unit_test(test_changed_plan_needs_confirmation),
        cmocka_unit_test(test_revalidation_needs_newer_snapshot),
        cmocka_unit_test(test_outcomes),
        cmocka_unit_test(test_request_and_responses),
        cmocka_unit_test(test_list_reassignments_updates_model),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
