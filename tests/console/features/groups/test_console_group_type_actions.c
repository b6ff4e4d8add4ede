/* Tests how offset resets and deletions differ for share groups and streams groups. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/delete_share_group_offsets.h"
#include "common/wire/messages/describe_groups.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/partition_requests.h"
#include "tests/console/fixtures/group_fixture.h"
#include "tests/support/test_main.h"

static struct action action;
static struct admin_request request;

static int teardown(void **state)
{
    (void)state;
    admin_request_free(&request);
    action_free(&action);
    return 0;
}

/* `type` is NULL if the group does not exist. */
static void preview(const char *type, const char *line)
{
    struct action_spec spec;
    struct err_text why;
    struct cluster_state s = defaults;
    s.type = type;
    s.gone = type == NULL;
    const struct model *m = model_of(s);
    teardown(NULL);
    assert_int_equal(parse_command(&spec, line, NOW_MS, &why), ERR_NONE);
    assert_int_equal(action_open(&action, m, "host:9092", &spec, &why), ERR_NONE);
    skip_coordinator_query(&action, m);
    model_unref(m);
}

static void send_plan(void)
{
    assert_true(action.plan.possible);
    action.batch = (struct action_batch){ACTION_PHASE_OFFSETS, 0, action.plan.row_count};
    admin_request_start(&request, NULL, &action, false, save_response, &last_response);
}

static void respond(const void *response)
{
    sent.done(sent.ctx, &(struct client_result){.error_message = "", .response = response});
}

/* Kafka 4.4.0 reports a start offset that trails the acknowledgements by one write, so a group may
 * have consumed records although its start offset is already the target. */
static void test_share_reset_sends_an_unchanged_offset(void **state)
{
    (void)state;
    preview("share", "group reset readers 50 a:0");
    assert_true(panel_contains(&action, "Acknowledgements and delivery counts are discarded"));
    assert_false(action_reversible(&action));
    send_plan();
    const struct alter_share_group_offsets_request *q = sent.body;
    assert_int_equal(sent.api_key, WIRE_ALTER_SHARE_GROUP_OFFSETS);
    assert_int_equal(q->topics.count, 1);
    assert_int_equal(q->topics.items->partitions.count, 1);
    assert_int_equal(q->topics.items->partitions.items->start_offset, 50);
    respond(&(struct alter_share_group_offsets_response){.error_code = KAFKA_NON_EMPTY_GROUP});
    assert_int_equal(last_response.code, KAFKA_NON_EMPTY_GROUP);

    preview("share", "group reset readers current");
    assert_true(action.plan.already_applied);
}

static void test_share_offsets_are_deleted_by_topic(void **state)
{
    (void)state;
    preview("share", "group reset readers none");
    send_plan();
    assert_int_equal(sent.api_key, WIRE_DELETE_SHARE_GROUP_OFFSETS);
    assert_int_equal(((const struct delete_share_group_offsets_request *)sent.body)->topics.count,
                     2);
    struct delete_share_group_offsets_response_topic topics[] = {
        {.topic_name = wire_str("b"), .error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED},
        {.topic_name = wire_str("a")}};
    respond(&(struct delete_share_group_offsets_response){.responses = {topics, 2}});
    assert_int_equal(last_response.code, KAFKA_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(last_response.done, 2);

    preview("share", "group reset readers none a:1");
    send_plan();
    const struct alter_share_group_offsets_request *q = sent.body;
    assert_int_equal(sent.api_key, WIRE_ALTER_SHARE_GROUP_OFFSETS);
    assert_int_equal(q->topics.items->partitions.items->partition_index, 1);
    assert_int_equal(q->topics.items->partitions.items->start_offset, -1);
}

static void test_create_share_group(void **state)
{
    (void)state;
    preview(NULL, "group reset --create-share readers earliest a");
    send_plan();
    assert_int_equal(sent.api_key, WIRE_DESCRIBE_GROUPS);
    respond(&(struct describe_groups_response){0});
    assert_int_equal(sent.api_key, WIRE_ALTER_SHARE_GROUP_OFFSETS);

    preview("consumer", "group reset --create-share readers earliest a");
    assert_false(action.plan.possible);
    assert_true(panel_contains(&action, "already belongs to a consumer group"));
}

static void test_streams_reset_skips_repartition_topics(void **state)
{
    (void)state;
    preview("streams", "group reset readers earliest");
    assert_int_equal(action.plan.row_count, 2);
    assert_string_equal(action.plan.rows[1].topic, "a");
    assert_true(panel_contains(&action, "State stores keep their contents"));
    send_plan();
    assert_int_equal(sent.api_key, WIRE_OFFSET_COMMIT);
}

static void test_equivalent_commands(void **state)
{
    static const char *const cases[][4] = {
        {"share", "group reset readers latest", "kafka-share-groups.sh",
         "--to-latest --all-topics"},
        {"share", "group reset readers -1 a:0", "kafka-share-groups.sh", "a,0,49"},
        {"share", "group reset readers none b", "kafka-share-groups.sh", "offsets --topic b"},
        {"share", "group reset readers none b:1", "(none)", ""},
        {"share", "group delete readers", "kafka-share-groups.sh", "--delete --group readers"},
        {"streams", "group reset readers 20", "kafka-streams-groups.sh", "20 --all-input-topics"},
        {"streams", "group reset readers none a", "kafka-streams-groups.sh", "--input-topic a:0,1"},
        {"streams", "group delete readers", "kafka-streams-groups.sh", "--delete --group readers"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        preview(cases[i][0], cases[i][1]);
        char *command = action_kafka_command(&action);
        if (strstr(command, cases[i][2]) != command || strstr(command, cases[i][3]) == NULL) {
            fail_msg("%s: %s", cases[i][1], command);
        }
        mem_free(command);
    }
    assert_true(panel_contains(&action, "Its internal topics stay"));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_share_reset_sends_an_unchanged_offset, teardown),
        cmocka_unit_test_teardown(test_share_offsets_are_deleted_by_topic, teardown),
        cmocka_unit_test_teardown(test_create_share_group, teardown),
        cmocka_unit_test_teardown(test_streams_reset_skips_repartition_topics, teardown),
        cmocka_unit_test_teardown(test_equivalent_commands, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
