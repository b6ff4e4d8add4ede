/* Tests the parts of the engine that any kind of action may use, with a kind that exists only here:
 * queries, requests to several brokers, and the Kafka command. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_cluster.h"
#include "console/client/admin/cluster.h"
#include "console/core/app/command_table.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/partition_requests.h"
#include "console/core/feature.h"
#include "console/features/brokers/kinds.h"
#include "console/features/partitions/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/bulk_action_fixture.h"
#include "tests/support/test_main.h"

static struct cluster_state cluster;
static struct action action;
static struct action_query *running;
static struct client_request requests[2];

/* The kind changes two objects from a queried level to 9. Each response is that of DescribeCluster,
 * whose controller id is the level or the row. */
static int16_t value_of(const struct admin_result *result)
{
    return (int16_t)((const struct describe_cluster_response *)result->response)->controller_id;
}

static void read_level(UNUSED struct action_query *q, const struct admin_result *result, void *item)
{
    *(int16_t *)item = value_of(result);
}

static void query_level(struct action_query *q, const struct action_spec *spec,
                        const struct model *m)
{
    (void)spec;
    (void)m;
    q->data = arena_alloc(&q->arena, sizeof(int16_t));
    admin_describe_cluster(action_query_admin(q, read_level, q->data),
                           (struct admin_cluster_query){});
}

static bool plan_level(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    const char *level = arena_printf(&plan->arena, "%d", *(const int16_t *)spec->queried);
    (void)m;
    (void)text;
    action_resource_begin(plan, 2);
    action_resource_row(plan, "first", level, "9");
    action_resource_row(plan, "second", level, "9");
    plan->possible = true;
    return true;
}

static void read_row(struct admin_request *r, const struct admin_result *result)
{
    admin_request_add_row_result(r, value_of(result), KAFKA_NONE, "");
}

static void send_to_two_brokers(struct admin_request *r, const struct action *a)
{
    (void)a;
    for (int i = 0; i < 2; i++) {
        admin_describe_cluster(admin_at(admin_request_admin(r, read_row), cluster_broker(i + 1)),
                               (struct admin_cluster_query){});
        requests[i] = sent;
    }
}

static bool verify_level(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    (void)m;
    (void)now;
    return *(const int16_t *)a->spec.queried == 9;
}

static const struct action_ops level = {.name = "level",
                                        .reads.query = query_level,
                                        .plan = plan_level,
                                        .send = send_to_two_brokers,
                                        .verify = verify_level,
                                        .outcome.failed = "Failed",
                                        .replay.irreversible = "this is a test"};

static void open_spec(struct action_spec spec)
{
    struct err_text why;
    const struct model *m = bulk_snapshot(&cluster);
    assert_int_equal(action_open(&action, m, "host:9092", &spec, &why), ERR_NONE);
    model_unref(m);
}

static int set_up(void **state)
{
    (void)state;
    bulk_init(&cluster, 3);
    open_spec(spec_of(&level, "%s", ""));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    action_free(&action);
    return running != NULL;
}

static void respond(struct client_request request, int16_t value)
{
    request.done(request.ctx,
                 &(struct client_result){
                     .response = &(struct describe_cluster_response){.controller_id = value}});
}

static void lose(struct client_request request, bool not_sent)
{
    request.done(request.ctx, &(struct client_result){.error = ERR_UNREACHABLE,
                                                      .error_message = "connection lost",
                                                      .not_sent = not_sent});
}

/* Runs one query that finds `value`, and then one poll. */
static void poll_level(int16_t value, int64_t now_ms)
{
    action_query_advance(&running, &action, NULL, now_ms);
    assert_non_null(running);
    respond(sent, value);
    bulk_deliver_snapshot(&cluster, &action, now_ms);
}

static void confirm(void)
{
    poll_level(1, BEFORE_MS);
    action_confirm(&action, CONFIRMED_MS);
}

static void test_query_runs_before_each_decision(void **state)
{
    (void)state;
    assert_true(action.plan.pending);
    confirm();
    assert_string_equal(action.plan.rows[0].from_text, "1");
    /* A fresh snapshot does not make the query fresh. */
    bulk_deliver_snapshot(&cluster, &action, AFTER_MS);
    assert_int_equal(action.state, ACTION_CHECKING);
    poll_level(1, AFTER_MS);
    action_sent(&action);
    action_on_response(&action, &(struct action_response){.why = ""}, RESPONSE_MS);
    poll_level(1, RESPONSE_MS);
    assert_false(action.verified);
    poll_level(9, LATER_MS);
    assert_true(action.verified);
    action_query_advance(&running, &action, NULL, LATER_MS);
    assert_null(running);
}

static void test_changed_query_result_needs_a_new_confirmation(void **state)
{
    (void)state;
    confirm();
    poll_level(2, AFTER_MS);
    assert_int_equal(action.state, ACTION_PREVIEW);
    assert_true(action.replanned);
}

static void test_failed_query_sends_nothing(void **state)
{
    (void)state;
    confirm();
    action_query_advance(&running, &action, NULL, AFTER_MS);
    lose(sent, false);
    bulk_deliver_snapshot(&cluster, &action, AFTER_MS);
    assert_string_equal(action.headline, "Nothing was sent: connection lost");
}

static void test_query_outlives_its_action(void **state)
{
    (void)state;
    action_query_advance(&running, &action, NULL, BEFORE_MS);
    action_free(&action);
    open_spec(spec_of(&level, "%s", ""));
    respond(sent, 1);
    assert_null(action.spec.queried);
    poll_level(2, AFTER_MS);
    assert_string_equal(action.plan.rows[0].from_text, "2");
}

static void deliver(void *ctx, const struct action_response *response)
{
    action_on_response(ctx, response, RESPONSE_MS);
}

static void test_results_of_several_brokers(void **state)
{
    enum reply { ANSWERED, UNREACHABLE, LOST };
    static const struct {
        enum reply replies[2];
        enum action_result result;
    } cases[] = {
        {{ANSWERED, ANSWERED}, ACTION_DONE},       {{ANSWERED, UNREACHABLE}, ACTION_PARTIAL},
        {{UNREACHABLE, ANSWERED}, ACTION_PARTIAL}, {{UNREACHABLE, UNREACHABLE}, ACTION_NOT_SENT},
        {{ANSWERED, LOST}, ACTION_UNKNOWN},        {{LOST, UNREACHABLE}, ACTION_UNKNOWN},
        {{UNREACHABLE, LOST}, ACTION_UNKNOWN}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct admin_request r;
        confirm();
        poll_level(1, AFTER_MS);
        admin_request_start(&r, NULL, &action, false, deliver, &action);
        action_sent(&action);
        for (int16_t k = 0; k < 2; k++) {
            assert_int_equal(action.state, ACTION_IN_FLIGHT);
            if (cases[i].replies[k] == ANSWERED) {
                respond(requests[k], k);
            } else {
                lose(requests[k], cases[i].replies[k] == UNREACHABLE);
            }
        }
        assert_int_equal(action.result, cases[i].result);
        /* No later poll makes it send again, although the level has not changed. */
        bulk_deliver_snapshot(&cluster, &action, RESPONSE_MS + 2 * ACTION_VERIFY_TIMEOUT_MS);
        assert_int_equal(action.state, ACTION_OUTCOME);
        action_free(&action);
        set_up(state);
    }
}

/* bash must read each word back unchanged, and the terminal must receive only printable ASCII. */
static void test_shell_words(void **state)
{
    static const char *const words[] = {
        "plain-1.x",       "", "a b", "it's $HOME `id` \\ \"q\" *", "new\nline\033[2J'\\1",
        "caf\303\251\377f"};
    (void)state;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        struct bytes script = {0};
        struct bytes command = {0};
        char echoed[64] = "";
        bytes_printf(&script, "printf %%s");
        kafka_command_option(&script, "", words[i]);
        for (size_t k = 0; k < script.size; k++) {
            assert_in_range(script.data[k], ' ', '~');
        }
        bytes_printf(&command, "bash");
        kafka_command_option(&command, "-c", (char *)script.data);
        FILE *shell = popen((char *)command.data, "r");
        assert_int_equal(fread(echoed, 1, sizeof echoed - 1, shell), strlen(words[i]));
        assert_int_equal(pclose(shell), 0);
        assert_string_equal(echoed, words[i]);
        bytes_free(&script);
        bytes_free(&command);
    }
}

static void test_kafka_command_is_never_shortened(void **state)
{
    char topic[ACTION_TOPIC_BYTES] = "";
    (void)state;
    memset(topic, 't', sizeof topic - 1);
    action_free(&action);
    open_spec(spec_of(&action_set_leader, "orders-0 2"));
    action.plan.rows[0].topic = topic;
    AUTO_FREE char *whole = action_kafka_command(&action);
    assert_non_null(strstr(whole, "ttt\",\"partition\":0,\"replicas\":[2,1,3]}]}') && "));
    assert_non_null(strstr(whole, "ttt --partition 0"));

    action_free(&action);
    bulk_init(&cluster, BULK_MAX_PARTITIONS);
    open_spec(spec_of(&action_evacuate, "1"));
    char *command = action_kafka_command(&action);
    int listed = 0;
    for (const char *c = command; (c = strstr(c, "\"partition\":")) != NULL; c++) {
        listed++;
    }
    assert_int_equal(listed, 2 * action.plan.change_count); /* Reassigned, then elected. */
    mem_free(command);
}

static void test_advice_names_the_unsupported_api(void **state)
{
    (void)state;
    struct admin_request r;
    confirm();
    poll_level(1, AFTER_MS);
    admin_request_start(&r, NULL, &action, false, deliver, &action);
    action_sent(&action);
    FOR_EACH(request, requests, ARRAY_LENGTH(requests)) {
        request->done(request->ctx, &(struct client_result){.error = ERR_UNSUPPORTED,
                                                            .error_message = "too old",
                                                            .not_sent = true});
    }
    assert_string_equal(action.advice, "The broker does not support DescribeCluster.");
}

/* Otherwise a change could be recorded, but not undone, or undone by another kind. */
static void test_features_list_each_name_once(void **state)
{
    (void)state;
    int listed = 0;
    FEATURES_EACH(kinds, actions) {
        for (auto kind = kinds; *kind != NULL; kind++, listed++) {
            assert_ptr_equal(action_kind_named((*kind)->name), *kind);
        }
    }
    assert_true(listed > 0);
    for (const struct command *c = command_table()->commands; c->name != NULL; c++) {
        if (c->action != NULL && c->action->name != NULL &&
            action_kind_named(c->action->name) == NULL) {
            fail_msg("no feature lists the kind of `%s` in its actions", c->name);
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_query_runs_before_each_decision, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_changed_query_result_needs_a_new_confirmation, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_failed_query_sends_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_query_outlives_its_action, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_results_of_several_brokers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_advice_names_the_unsupported_api, set_up, tear_down),
        cmocka_unit_test(test_shell_words),
        cmocka_unit_test(test_features_list_each_name_once),
        cmocka_unit_test_setup_teardown(test_kafka_command_is_never_shortened, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
