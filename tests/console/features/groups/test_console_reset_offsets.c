/* Tests consumer group offset resets: parsing, preview, request and outcome. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/offset_commit.h"
#include "console/core/engine/admin_request.h"
#include "console/core/engine/partition_requests.h"
#include "console/core/term/key_bindings.h"
#include "tests/console/fixtures/group_fixture.h"
#include "tests/support/test_main.h"

static void test_parsing(void **state)
{
    (void)state;
    static const struct {
        const char *words;
        const char *topic;
        int32_t partition;
    } good[] = {
        {"earliest", "", -1}, {" latest  a ", "a", -1}, {"17 a:3", "a", 3}, {"+5", "", -1},
        {"-5 b:0", "b", 0},   {"none a", "a", -1},      {"2h", "", -1},
    };
    static const char *const bad[] = {"soon",
                                      "earlies",
                                      "5x",
                                      "+",
                                      "--5",
                                      "5 a:",
                                      "5 :3",
                                      "5 a:-3",
                                      "5 a:x3",
                                      "5 a:9999999999",
                                      "9999999999999999999999"};
    struct action_spec w;
    struct err_text why;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_int_equal(parse_reset(&w, good[i].words, &why), ERR_NONE);
        assert_string_equal(w.topic, good[i].topic);
        assert_int_equal(w.partition, good[i].partition);
        assert_string_equal(w.group, "readers");
        action_spec_free(&w);
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_int_equal(parse_reset(&w, bad[i], &why), ERR_INVALID);
        assert_non_null(strstr(why.text, strchr(bad[i], ':') != NULL
                                             ? ": expected TOPIC,"
                                             : ": expected a reset target"));
    }
    char line[ACTION_GROUP_BYTES + 32];
    snprintf(line, sizeof line, "group reset %0*d earliest", ACTION_GROUP_BYTES, 0);
    assert_int_equal(parse_command(&w, line, NOW_MS, &why), ERR_INVALID);
}

static void test_preview_rows(void **state)
{
    (void)state;
    static const struct {
        const char *words;
        const char *row;
        int rows;
    } cases[] = {
        {"earliest", "a-1  offset 51 -> 10, new lag 91", 4},
        {"latest", "b-1  offset 51 -> 101, new lag 0", 4},
        {"latest", "200 skipped, 0 read again", 4},
        {"-7 a", "0 skipped, 14 read again", 2},
        {"70 b", "b-0  offset 50 -> 70, new lag 30", 2},
        {"+7 a:1", "a-1  offset 51 -> 58, new lag 43", 1},
        {"-7 a:1", "a-1  offset 51 -> 44, new lag 57", 1},
        /* Offset 5 is clamped to the log start offset, 10. */
        {"5 a:0", "a-0  offset 50 -> 10, new lag 90", 1},
        /* A shift of +900 is clamped to the high watermark, 100. */
        {"+900 a:0", "a-0  offset 50 -> 100, new lag 0", 1},
        /* Only a-1 has reached offset 101. */
        {"101 a:1,0,1", "a-0  offset 50 -> 100, new lag 0", 2},
        {"51 a", "a-1  offset 51 (unchanged), new lag 50", 2},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct action a = {0};
        open_with(&a, defaults, cases[i].words);
        assert_true(panel_contains(&a, "Reset the offsets of group readers"));
        assert_false(panel_contains(&a, "5L6g3nShT-eMCtK--X86sw"));
        assert_true(panel_contains(&a, "readers, state Empty, coordinator 1"));
        assert_true(panel_contains(&a, cases[i].row));
        assert_int_equal(action_row_count(&a), cases[i].rows);
        action_mark_drawn(&a, true, cases[i].rows);
        assert_true(panel_contains(&a, "y: reset   c: Kafka command   Any other key: cancel"));
        action_free(&a);
    }
}

static void test_running_group_shows_its_targets(void **state)
{
    (void)state;
    struct action a = {0};
    struct cluster_state s = defaults;
    s.members = 3;
    s.ends_unread = true;
    open_with(&a, s, "earliest");
    assert_true(panel_contains(&a, "the group has 3 active members"));
    assert_true(a.plan.pending);
    s.ends_unread = false;
    deliver_snapshot(&a, s);
    assert_true(panel_contains(&a, "the group has 3 active members"));
    assert_true(panel_contains(&a, "offset 50 -> 10"));
    assert_false(a.plan.pending || a.plan.possible);
    action_free(&a);
}

static void test_impossible_plan_shows_reason(void **state)
{
    (void)state;
    struct cluster_state cases[] = {defaults, defaults, defaults, defaults, defaults};
    static const char *const typed[] = {"earliest", "earliest", "earliest", "50 a:0", "5 a:9"};
    static const char *const words[] = {
        "the group has 3 active members. Stop its consumers first",
        "Waiting for the log start and end", "partition a-0 does not exist",
        "all offsets are already at the target", "partition a-9 does not exist"};
    cases[0].members = 3;
    cases[1].ends_unread = true;
    cases[2].topic_gone = true;
    for (int i = 0; i < 5; i++) {
        struct action a = {0};
        open_with(&a, cases[i], typed[i]);
        assert_true(panel_contains(&a, words[i]));
        assert_int_equal(a.plan.pending, i == 1);
        assert_true(panel_contains(&a, i == 1
                                           ? "The preview is not ready yet."
                                           : "Press any key to close. Nothing will be changed."));
        action_mark_drawn(&a, true, a.plan.row_count);
        assert_false(action_handle_key(&a, 'y', CONFIRMED_MS));
        action_free(&a);
    }
    struct action a = {0};
    struct action_spec spec;
    struct err_text why;
    struct cluster_state gone = defaults;
    gone.gone = true;
    const struct model *m = model_of(gone);
    assert_int_equal(parse_reset(&spec, "earliest", &why), ERR_NONE);
    assert_int_equal(action_open(&a, m, "x", &spec, &why), ERR_NOT_FOUND);
    assert_false(action_is_open(&a));
    model_unref(m);
}

static void test_confirmation_requires_a_drawn_preview(void **state)
{
    (void)state;
    struct action a = {0};
    open_with(&a, defaults, "earliest");
    action_mark_drawn(&a, false, 0); /* The window is too small. */
    assert_false(action_handle_key(&a, 'y', CONFIRMED_MS));
    assert_int_equal(a.state, ACTION_CLOSED);
    open_with(&a, defaults, "earliest");
    action_mark_drawn(&a, true, 2);
    assert_true(panel_contains(&a, "y: reset"));
    assert_true(action_handle_key(&a, KEY_CODE_HOME, CONFIRMED_MS));
    assert_int_equal(panel_of(&a)->row_top, 0);
    assert_true(action_handle_key(&a, KEY_CODE_PAGE_UP, CONFIRMED_MS));
    assert_int_equal(panel_of(&a)->row_top, 0);
    action_mark_drawn(&a, true, 2);
    assert_true(action_handle_key(&a, 'y', CONFIRMED_MS));
    assert_int_equal(a.state, ACTION_CHECKING);
    action_free(&a);
}

/* Several keys can arrive between two redraws, and each must scroll. */
static void test_scrolling(void **state)
{
    (void)state;
    struct action a = {0};
    open_with(&a, defaults, "earliest");
    action_mark_drawn(&a, true, 1);
    for (int i = 1; i < 10; i++) {
        assert_true(action_handle_key(&a, i % 2 == 0 ? 'j' : KEY_CODE_PAGE_DOWN, CONFIRMED_MS));
        assert_int_equal(panel_of(&a)->row_top, i < 3 ? i : 3);
    }
    action_mark_drawn(&a, true, 1);
    /* When the window grows to fit two partitions, the list scrolls back to fill it. */
    action_mark_drawn(&a, true, 2);
    assert_int_equal(panel_of(&a)->row_top, 2);
    assert_false(action_handle_key(&a, 'n', CONFIRMED_MS));
    action_free(&a);
}

static void test_latest_keeps_previewed_offset(void **state)
{
    (void)state;
    struct action a = {0};
    struct cluster_state s = defaults;
    open_with(&a, defaults, "latest");
    confirm(&a);
    s.read_ms = AFTER_MS;
    s.written = 1000;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_READY);
    assert_int_equal(a.plan.rows[0].after, 100);
    action_free(&a);
}

/* An offset reset is rejected because the group is active. The group's further commits must not add
 * a "cluster has changed" warning to the dialog that shows the rejection. */
static void test_commits_do_not_outdate_rejection(void **state)
{
    (void)state;
    struct action a = {0};
    struct cluster_state s = defaults;
    s.members = 2;
    open_with(&a, s, "earliest");
    assert_true(panel_contains(&a, "the group has 2 active members"));
    s.moved = 3;
    deliver_snapshot(&a, s);
    assert_false(panel_contains(&a, "has changed since"));
    s.members = 0;
    deliver_snapshot(&a, s);
    assert_true(
        panel_contains(&a, "The cluster has changed since this preview. Close it and try again."));
    action_free(&a);
}

static void test_changed_plan_needs_confirmation(void **state)
{
    (void)state;
    struct cluster_state cases[] = {defaults, defaults, defaults, defaults};
    cases[0].members = 1;
    cases[1].moved = 3;
    cases[2].start = 90; /* The previewed offset is no longer in the log. */
    cases[3].partitions = 3;
    for (int i = 0; i < 4; i++) {
        struct action a = {0};
        open_with(&a, defaults, "earliest");
        deliver_snapshot(&a, cases[i]);
        assert_true(panel_contains(&a, "The cluster has changed since this preview."));
        confirm(&a);
        cases[i].read_ms = AFTER_MS;
        deliver_snapshot(&a, cases[i]);
        assert_int_equal(a.state, ACTION_PREVIEW);
        assert_true(panel_contains(&a, "nothing was sent. Review the updated plan."));
        /* `y` must not confirm the updated plan before it has been displayed. */
        assert_false(action_handle_key(&a, 'y', AFTER_MS));
        action_free(&a);
    }
}

static void test_revalidation_needs_newer_snapshot(void **state)
{
    (void)state;
    struct action a = {0};
    struct cluster_state s = defaults;
    open_with(&a, defaults, "earliest");
    confirm(&a);
    assert_true(action_wants_snapshot(&a, CONFIRMED_MS));
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_CHECKING);
    s.read_ms = CONFIRMED_MS;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_READY);
    action_free(&a);

    /* The reset is not sent until both the group's members and its offsets have been fetched again
     * after confirmation. */
    for (int i = 0; i < 2; i++) {
        open_with(&a, defaults, "earliest");
        confirm(&a);
        s = defaults;
        s.read_ms = AFTER_MS;
        const struct model *m = model_of(s);
        *(i == 0 ? &m->groups[0].members_read_ms : &m->groups[0].offsets_read_ms) = BEFORE_MS;
        action_on_snapshot(&a, m);
        model_unref(m);
        assert_int_equal(a.state, ACTION_CHECKING);
        action_free(&a);
    }

    open_with(&a, defaults, "earliest");
    confirm(&a);
    s.read_ms = AFTER_MS;
    s.gone = true;
    deliver_snapshot(&a, s);
    assert_true(panel_contains(&a, "Nothing was sent: group readers does not exist"));
    action_free(&a);

    open_with(&a, defaults, "earliest");
    confirm(&a);
    s = defaults;
    s.read_ms = AFTER_MS;
    s.error = "group readers: COORDINATOR_NOT_AVAILABLE";
    const struct model *m = model_of(s);
    m->groups[0].members_read_ms = BEFORE_MS;
    action_on_snapshot(&a, m);
    model_unref(m);
    assert_true(panel_contains(&a, "Nothing was sent: group readers: COORDINATOR_NOT_AVAILABLE"));
    action_free(&a);
}

static void test_outcomes(void **state)
{
    (void)state;
    static const struct {
        struct action_response response;
        enum action_result result;
        const char *words;
        const char *advice;
    } cases[] = {
        {{.why = ""}, ACTION_DONE, "Reset: 4 offsets of group readers.", "verifying..."},
        {{.why = "", .code = KAFKA_UNKNOWN_MEMBER_ID, .message = "a-0"},
         ACTION_REJECTED,
         "Offset reset failed: UNKNOWN_MEMBER_ID: a-0",
         "A consumer has joined the group"},
        {{.why = "", .code = KAFKA_TOPIC_AUTHORIZATION_FAILED, .message = "a-0", .done = 2},
         ACTION_PARTIAL,
         "Only 2 of 4 changes succeeded: TOPIC_AUTHORIZATION_FAILED: a-0",
         "Fix the error and retry them"},
        {{.error = ERR_CLOSED, .why = "closed"},
         ACTION_UNKNOWN,
         "Unknown outcome: closed",
         "Check the group's committed offsets"},
        {{.error = ERR_UNREACHABLE, .why = "no route", .not_sent = true},
         ACTION_NOT_SENT,
         "Nothing was sent: no route",
         "Nothing was changed."},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct action a = {0};
        in_flight(&a, "earliest");
        action_on_response(&a, &cases[i].response, RESPONSE_MS);
        assert_int_equal(a.result, cases[i].result);
        assert_true(panel_contains(&a, cases[i].words));
        assert_true(panel_contains(&a, cases[i].advice));
        action_free(&a);
    }
}

static void test_result_is_verified(void **state)
{
    (void)state;
    struct action a = {0};
    struct cluster_state s = defaults;
    in_flight(&a, "53 a");
    action_on_response(&a, &(struct action_response){.why = ""}, RESPONSE_MS);
    s.moved = 2;
    /* Offsets fetched before the OffsetCommit response must not count as verification. */
    s.read_ms = AFTER_MS;
    deliver_snapshot(&a, s);
    assert_true(panel_contains(&a, "verifying..."));
    s.read_ms = LATER_MS;
    deliver_snapshot(&a, s);
    assert_true(panel_contains(&a, "1 of 2 partitions at the target offset"));
    assert_true(action_wants_snapshot(&a, LATER_MS));
    const struct model *m = model_of(s);
    m->groups[0].offsets[0].committed = 53;
    action_on_snapshot(&a, m);
    model_unref(m);
    assert_true(panel_contains(&a, "2 of 2 partitions"));
    assert_false(action_wants_snapshot(&a, LATER_MS));
    action_free(&a);
}

/* Delivers an OffsetCommit response for partitions a-0 (error `first`), a-1 and b-0 (error `last`).
 * b-0 is omitted if `missing` is 1. */
static void respond_with(int16_t first, int16_t last, int missing)
{
    struct offset_commit_response_partition a[2] = {{.partition_index = 0, .error_code = first},
                                                    {.partition_index = 1}};
    struct offset_commit_response_partition b[1] = {{.partition_index = 0, .error_code = last}};
    struct offset_commit_response_topic topics[2] = {{.name = wire_str("a")},
                                                     {.name = wire_str("b")}};
    topics[0].partitions.items = a;
    topics[0].partitions.count = 2;
    topics[1].partitions.items = b;
    topics[1].partitions.count = 1 - missing;
    struct offset_commit_response r = {.topics = {topics, 2}};
    sent.done(sent.ctx, &(struct client_result){.error_message = "", .response = &r});
}

static struct action sending;

static void send(struct admin_request *r)
{
    struct cluster_state s = defaults;
    /* Partitions 0 and 1 of both topics are now at offsets 60 and 61, so a reset to 61 changes only
     * partition 0 of each. */
    s.moved = 10;
    action_free(&sending);
    open_with(&sending, s, "61");
    assert_int_equal(sending.plan.change_count, 2);
    /* Also reset partition a-1, so that the request has a topic with two partitions. */
    sending.plan.rows[1].after = 0;
    sending.batch = (struct action_batch){ACTION_PHASE_OFFSETS, 0, sending.plan.row_count};
    admin_request_start(r, NULL, &sending, false, save_response, &last_response);
}

static void test_request_and_responses(void **state)
{
    (void)state;
    struct admin_request r = {0};
    sent_count = 0;
    send(&r);
    const struct offset_commit_request *q = sent.body;
    assert_int_equal(sent_count, 1);
    assert_int_equal(sent.api_key, WIRE_OFFSET_COMMIT);
    assert_int_equal(sent_to.kind, CLUSTER_COORDINATOR);
    assert_string_equal(sent_to.group, "readers");
    assert_int_equal(sent.max_version, 9);
    assert_true(wire_str_is(q->group_id, "readers"));
    assert_true(wire_str_is(q->member_id, ""));
    assert_int_equal(q->generation_id_or_member_epoch, -1);
    assert_int_equal(q->topics.count, 2);
    assert_true(wire_str_is(q->topics.items[0].name, "a"));
    assert_int_equal(q->topics.items[0].partitions.count, 2);
    assert_int_equal(q->topics.items[0].partitions.items[0].committed_offset, 61);
    assert_int_equal(q->topics.items[0].partitions.items[1].partition_index, 1);
    assert_true(wire_str_is(q->topics.items[1].name, "b"));
    assert_int_equal(q->topics.items[1].partitions.count, 1);
    assert_int_equal(q->topics.items[1].partitions.items[0].partition_index, 0);
    respond_with(KAFKA_NONE, KAFKA_NONE, 0);
    assert_int_equal(last_response.error, ERR_NONE);
    assert_int_equal(last_response.code, KAFKA_NONE);
    assert_int_equal(last_response.done, 3);
    send(&r);
    respond_with(KAFKA_NONE, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, 0);
    assert_int_equal(last_response.code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(last_response.done, 2);
    assert_string_equal(last_message, "b-0");
    send(&r);
    respond_with(KAFKA_NONE, KAFKA_COORDINATOR_NOT_AVAILABLE, 0);
    assert_true(action_error_is_ambiguous(last_response.code));
    send(&r);
    /* A response that omits a requested partition must be treated as an error. */
    respond_with(KAFKA_NONE, KAFKA_NONE, 1);
    assert_int_equal(last_response.code, KAFKA_UNKNOWN_SERVER_ERROR);
    send(&r);
    sent.done(sent.ctx, &(struct client_result){.error = ERR_BUSY,
                                                .error_message = "no coordinator",
                                                .kafka_error = KAFKA_COORDINATOR_NOT_AVAILABLE});
    /* If FindCoordinator fails, the result must carry its Kafka error code rather than a network
     * error. */
    assert_int_equal(last_response.error, ERR_NONE);
    assert_int_equal(last_response.code, KAFKA_COORDINATOR_NOT_AVAILABLE);
    send(&r);
    sent.done(sent.ctx, &(struct client_result){.error = ERR_CLOSED, .error_message = "gone"});
    assert_int_equal(last_response.error, ERR_CLOSED);
    assert_string_equal(last_response.why, "gone");
    action_free(&sending);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_parsing),
        cmocka_unit_test(test_preview_rows),
        cmocka_unit_test(test_running_group_shows_its_targets),
        cmocka_unit_test(test_impossible_plan_shows_reason),
        cmocka_unit_test(test_confirmation_requires_a_drawn_preview),
        cmocka_unit_test(test_scrolling),
        cmocka_unit_test(test_latest_keeps_previewed_offset),
        cmocka_unit_test(test_commits_do_not_outdate_rejection),
        cmocka_unit_test(test_changed_plan_needs_confirmation),
        cmocka_unit_test(test_revalidation_needs_newer_snapshot),
        cmocka_unit_test(test_outcomes),
        cmocka_unit_test(test_result_is_verified),
        cmocka_unit_test(test_request_and_responses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
