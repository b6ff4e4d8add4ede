/* Tests the plan of `group skip`, and its wait for an empty group, against a fake cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/reset_offsets.h"
#include "common/wire/reset_step.h"
#include "console/client/config/cluster_context.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/partition_requests.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/features/groups/dead_letters.h"
#include "tests/console/driver/simulated_clock.h"
#include "tests/console/fixtures/group_fixture.h"
#include "tests/support/test_main.h"

enum { HOUR_MS = 3600000, WAIT_MS = 120000 };

static struct target target;
static struct action action;
static struct admin_request request;
static struct dead_letter_survey survey;

/* The group is at offset 50 of a-0, and three records lie from there through offset 52. */
static int setup(UNUSED void **state)
{
    survey = (struct dead_letter_survey){
        .letters = {.range = {50, 53}, .limits = {INT64_MAX, .max_message_bytes = 1000, INT64_MAX}},
        .is_topic_missing = true,
        .last = SKIPPED_RECORD,
        .records = 3};
    target.standard_apis = true;
    clock_freeze(NOW_MS);
    return 0;
}

static int teardown(UNUSED void **state)
{
    admin_request_free(&request);
    action_free(&action);
    return 0;
}

static void deliver(struct cluster_state s)
{
    const struct model *polled = model_of(s);
    struct model *m = model_copy(polled);
    m->parts[MODEL_ACLS].state = MODEL_READ;
    model_freeze(m);
    action_query_free(action.query);
    action.query = MEM_NEW(struct action_query, .started_ms = s.read_ms);
    action.spec.queried = &survey;
    action_on_snapshot(&action, m);
    model_unref(m);
    model_unref(polled);
}

static void preview(struct cluster_state s, const char *arguments)
{
    static const struct action_host host = {.target = &target};
    struct action_spec spec;
    struct err_text why;
    const struct model *m = model_of(s);
    teardown(NULL);
    assert_int_equal(
        parse_command(&spec, TEXT_FORMAT("group skip readers %s", arguments), NOW_MS, &why),
        ERR_NONE);
    assert_int_equal(action_open(&action, m, "host:9092", &spec, &why), ERR_NONE);
    model_unref(m);
    action.host = &host;
    deliver(s);
}

static void expect_refusal(struct cluster_state s, const char *arguments, const char *reason)
{
    preview(s, arguments);
    if (action.plan.possible || strstr(action.plan.notice, reason) == NULL) {
        fail_msg("%s: expected \"%s\", but got \"%s\"", arguments, reason, action.plan.notice);
    }
}

static void test_refusals(UNUSED void **state)
{
    struct cluster_state share = defaults;
    share.type = "share";
    expect_refusal(share, "a:0 52", "share group");
    expect_refusal(defaults, "a:0 49", "already past it");
    expect_refusal(defaults, "a:0 100", "no record at this offset");
    expect_refusal(defaults, "a:0 52 a", "is the source");
    expect_refusal(defaults, "a:0 52 b", "consumed by this group");
    expect_refusal(defaults, "a:0 52 __transaction_state", "internal");
    survey.largest_bytes = 1001;
    expect_refusal(defaults, "a:0 52", "max.message.bytes=1048576");
    text_format(survey.problem, "a-0: offsets 50 to 51 are corrupt");
    expect_refusal(defaults, "a:0 52", "barnabas group reset readers 53 a:0");
    survey.letters.limits.is_compacted = true;
    expect_refusal(defaults, "a:0 52", "is compacted");
    survey.letters.range.next = 49; /* The group has committed since the records were read. */
    expect_refusal(defaults, "a:0 52", "Waiting");
}

static void confirm_with(int members, int64_t moved)
{
    struct cluster_state s = defaults;
    preview(s, "a:0 52");
    action_confirm(&action, CONFIRMED_MS);
    assert_true(action_submit_name(&action, "readers", CONFIRMED_MS));
    s.read_ms = AFTER_MS;
    s.members = members;
    s.moved = moved;
    s.written = 30;
    deliver(s);
}

static void test_only_the_offset_outdates_a_preview(UNUSED void **state)
{
    confirm_with(2, 0);
    assert_int_equal(action.state, ACTION_READY);
    assert_int_equal(action.batch.phase, ACTION_PHASE_RECORDS);
    confirm_with(0, 1);
    assert_true(action.replanned);
}

static void on_response(UNUSED void *ctx, const struct action_response *response)
{
    action_on_response(&action, response, RESPONSE_MS);
}

static void start_waiting(void)
{
    struct cluster_state s = defaults;
    confirm_with(1, 0);
    action_sent(&action);
    action_on_response(&action, &(struct action_response){0}, RESPONSE_MS);
    s.read_ms = LATER_MS;
    deliver(s);
    action_sent(&action);
    admin_request_start(&request, NULL, &action, false, on_response, NULL);
}

static void respond(int16_t api_key, const void *response)
{
    assert_int_equal(action.state, ACTION_IN_FLIGHT);
    assert_int_equal(sent.api_key, api_key);
    sent.done(sent.ctx, &(struct client_result){.error_message = "", .response = response});
}

static void answer_round(int members, int64_t committed, enum kafka_error code)
{
    struct describe_groups_response_member member = {0};
    struct describe_groups_response_group described = {.members = {&member, members}};
    struct offset_fetch_response_partition p = {.committed_offset = committed, .error_code = code};
    struct offset_fetch_response_topic t = {.name = wire_str("a"), .partitions = {&p, 1}};
    respond(WIRE_DESCRIBE_GROUPS, &(struct describe_groups_response){.groups = {&described, 1}});
    struct metadata_response_topic topic = {.name = wire_str("a"),
                                            .topic_id = action.plan.rows->topic_id};
    respond(WIRE_METADATA, &(struct metadata_response){.topics = {&topic, 1}});
    const struct offset_fetch_request *fetch = sent.build_body(sent.ctx, sent.max_version);
    assert_true(fetch->require_stable);
    respond(WIRE_OFFSET_FETCH, &(struct offset_fetch_response){.topics = {&t, 1}});
}

static void answer_commit(enum kafka_error code)
{
    struct offset_commit_response_partition p = {.error_code = code};
    struct offset_commit_response_topic t = {.name = wire_str("a"), .partitions = {&p, 1}};
    assert_int_equal(sent.api_key, WIRE_OFFSET_COMMIT);
    const struct offset_commit_request *commit = sent.body;
    assert_int_equal(commit->topics.items->partitions.items->committed_offset, 53);
    respond(WIRE_OFFSET_COMMIT, &(struct offset_commit_response){.topics = {&t, 1}});
}

static void expect_outcome(enum action_result result, const char *text)
{
    assert_int_equal(action.state, ACTION_OUTCOME);
    assert_int_equal(action.result, result);
    assert_true(panel_contains(&action, text));
}

static void test_waits_again_after_a_member_joins(UNUSED void **state)
{
    start_waiting();
    answer_round(1, 50, KAFKA_NONE);
    assert_non_null(strstr(request.progress, "still has 1 member"));
    answer_round(0, -1, KAFKA_UNSTABLE_OFFSET_COMMIT);
    answer_round(0, 50, KAFKA_NONE);
    answer_commit(KAFKA_UNKNOWN_MEMBER_ID);
    answer_round(0, 50, KAFKA_NONE);
    answer_commit(KAFKA_NONE);
    expect_outcome(ACTION_DONE, "continues a-0 at offset 53");
}

static void test_gives_up_without_a_commit(UNUSED void **state)
{
    start_waiting();
    answer_round(0, 51, KAFKA_NONE);
    expect_outcome(ACTION_PARTIAL, "has changed from 50 to 51");
    assert_false(action_reversible(&action));

    start_waiting();
    clock_advance(WAIT_MS - 1);
    answer_round(1, 50, KAFKA_NONE);
    clock_advance(1);
    answer_round(1, 50, KAFKA_NONE);
    expect_outcome(ACTION_PARTIAL, "Stop the consumers");

    start_waiting();
    action.stop = true;
    answer_round(0, 50, KAFKA_NONE);
    expect_outcome(ACTION_PARTIAL, "the offset has not moved");

    start_waiting();
    answer_round(0, 50, KAFKA_NONE);
    answer_commit(KAFKA_GROUP_AUTHORIZATION_FAILED);
    expect_outcome(ACTION_PARTIAL, "READ permission");
}

static void test_commit_that_may_have_been_applied(UNUSED void **state)
{
    const struct {
        int64_t committed;
        enum action_result result;
    } after_move[] = {{53, ACTION_DONE}, {60, ACTION_UNKNOWN}};
    FOR_EACH(c, after_move, ARRAY_LENGTH(after_move)) {
        start_waiting();
        answer_round(0, 50, KAFKA_NONE);
        answer_commit(KAFKA_NOT_COORDINATOR);
        answer_round(1, c->committed, KAFKA_NONE);
        expect_outcome(c->result, "offset");
    }
    start_waiting();
    answer_round(0, 50, KAFKA_NONE);
    answer_commit(KAFKA_COORDINATOR_NOT_AVAILABLE);
    expect_outcome(ACTION_UNKNOWN, "may have moved");
}

static void answer_step(enum reset_step step, enum kafka_error code, enum reset_state state,
                        int64_t committed)
{
    assert_int_equal(sent.api_key, WIRE_RESET_OFFSETS);
    const struct reset_offsets_request *body = sent.body;
    assert_int_equal(body->step, step);
    if (step == RESET_STEP_STORE) {
        assert_int_equal(body->topics.items->partitions.items->expected_offset, committed);
    }
    respond(WIRE_RESET_OFFSETS,
            &(struct reset_offsets_response){code, WIRE_STR_NULL, (int8_t)state, {&committed, 1}});
}

static void test_coordinator_moves_in_the_pause(UNUSED void **state)
{
    const struct {
        int64_t committed;
        enum reset_step next;
        enum action_result result;
    } after_move[] = {{51, RESET_STEP_STORE, ACTION_DONE},
                      {53, RESET_STEP_RESUME, ACTION_DONE},
                      {60, RESET_STEP_RESUME, ACTION_UNKNOWN}};
    target.standard_apis = false;
    FOR_EACH(c, after_move, ARRAY_LENGTH(after_move)) {
        start_waiting();
        answer_step(RESET_STEP_PAUSE, KAFKA_NONE, RESET_STATE_RUNNING, 50);
        answer_step(RESET_STEP_PAUSE, KAFKA_NOT_COORDINATOR, RESET_STATE_RUNNING, -1);
        answer_step(RESET_STEP_PAUSE, KAFKA_NONE, RESET_STATE_READY, 51);
        answer_step(RESET_STEP_STORE, KAFKA_NOT_COORDINATOR, RESET_STATE_RUNNING, 51);
        answer_step(RESET_STEP_PAUSE, KAFKA_NONE, RESET_STATE_READY, c->committed);
        answer_step(c->next, KAFKA_NONE, RESET_STATE_READY, c->committed);
        expect_outcome(c->result, "offset");
    }
}

static void test_timestamps(UNUSED void **state)
{
    const int64_t none = INT64_MAX;
    const struct {
        struct topic_limits limits;
        int64_t timestamp_ms;
        bool is_kept;
    } cases[] = {
        {{none, none, .after_max_ms = none}, 0, true},
        {{none, none, .after_max_ms = none}, -1, false},
        {{none, none, none, .uses_append_time = true}, NOW_MS, false},
        {{4 * HOUR_MS, none, .after_max_ms = none}, NOW_MS - 2 * HOUR_MS, true},
        {{4 * HOUR_MS, none, .after_max_ms = none}, NOW_MS - 3 * HOUR_MS, false},
        {{none, HOUR_MS, .after_max_ms = none}, NOW_MS - HOUR_MS, false},
        {{none, none, .after_max_ms = HOUR_MS}, NOW_MS + 1000, true},
        {{none, none, .after_max_ms = HOUR_MS}, INT64_MAX, false},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        assert_int_equal(dead_letters_keeps_timestamp(&c->limits, c->timestamp_ms, NOW_MS),
                         c->is_kept);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_refusals, setup, teardown),
        cmocka_unit_test_setup_teardown(test_only_the_offset_outdates_a_preview, setup, teardown),
        cmocka_unit_test_setup_teardown(test_waits_again_after_a_member_joins, setup, teardown),
        cmocka_unit_test_setup_teardown(test_gives_up_without_a_commit, setup, teardown),
        cmocka_unit_test_setup_teardown(test_commit_that_may_have_been_applied, setup, teardown),
        cmocka_unit_test_setup_teardown(test_coordinator_moves_in_the_pause, setup, teardown),
        cmocka_unit_test(test_timestamps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
