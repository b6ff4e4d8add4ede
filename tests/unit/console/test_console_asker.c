/* A read-only asker: what would change something never comes near a connection. And whom it asks
 * about a group. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <cmocka.h>
#include <uv.h>

#include "common/wire/messages.h"
#include "console/mock/mock.h"
#include "console/cluster/admin_client.h"

static uv_loop_t loop;
static struct asker *asker;
static enum err told;
static int told_count;

static void done(void *ctx, const struct client_answer *answer)
{
    assert_ptr_equal(ctx, &told);
    told = answer->error;
    told_count++;
    assert_null(answer->response);
    if (answer->error == ERR_ACCESS) {
        assert_non_null(strstr(answer->why, "this console is read-only"));
    }
}

static int start(void **state)
{
    struct err_text why;
    (void)state;
    uv_loop_init(&loop);
    told_count = 0;
    return asker_new(&loop, "127.0.0.1:1", NULL, &asker, &why) == ERR_NONE ? 0 : -1;
}

static int stop(void **state)
{
    (void)state;
    asker_free(asker);
    uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

static void ask(int16_t api_key)
{
    struct metadata_request body;
    wire_defaults(&wire_metadata_request, &body);
    struct client_request r = client_request_of(api_key, &body, 200, done, &told);
    int before = told_count;
    asker_send(asker, cluster_any(), &r);
    assert_int_equal(told_count, before); /* later, not from inside */
    while (told_count == before) {
        uv_run(&loop, UV_RUN_ONCE);
    }
}

static void test_only_questions_are_sent(void **state)
{
    (void)state;
    static const int16_t changes[] = {
        WIRE_PRODUCE,       WIRE_OFFSET_COMMIT,
        WIRE_CREATE_TOPICS, WIRE_DELETE_TOPICS,
        WIRE_DELETE_GROUPS, WIRE_ALTER_PARTITION_REASSIGNMENTS,
        WIRE_ELECT_LEADERS, WIRE_INCREMENTAL_ALTER_CONFIGS,
        WIRE_JOIN_GROUP,    WIRE_CREATE_PARTITIONS,
        WIRE_OFFSET_DELETE, WIRE_UNREGISTER_BROKER,
    };
    asker_set_read_only(asker);
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        ask(changes[i]);
        assert_int_equal(told, ERR_ACCESS);
    }
    ask(WIRE_METADATA); /* nobody is there, but it was tried */
    assert_int_not_equal(told, ERR_ACCESS);
}

static void test_refusals_that_nobody_waits_for(void **state)
{
    (void)state;
    struct client_request r = client_request_of(WIRE_ELECT_LEADERS, NULL, 200, done, &told);
    asker_set_read_only(asker);
    asker_send(asker, cluster_any(), &r);
    asker_send(asker, cluster_any(), &r);
    assert_int_equal(told_count, 0); /* and it is freed so: `done` does not come */
}

/* ---- coordinators ------------------------------------------------------------------------------
 */

static void committed(void *ctx, const struct client_answer *answer)
{
    int *count = ctx;
    assert_string_equal(answer->why, "");
    (*count)++;
}

static struct mock *serve(const char *cluster, char bootstrap[MOCK_BOOTSTRAP_BYTES])
{
    char path[] = "/tmp/asker.XXXXXX";
    struct mock *mock = NULL;
    struct err_text why = {""};
    FILE *to = fdopen(mkstemp(path), "w");
    fputs(cluster, to);
    fclose(to);
    enum err e = mock_start(&loop, path, 0, &mock, bootstrap, &why);
    unlink(path);
    assert_string_equal(why.text, "");
    assert_int_equal(e, ERR_NONE);
    return mock;
}

/* A group may have moved to another broker while the connection to the old one lives. */
static void test_a_coordinator_is_looked_up_for_each_order(void **state)
{
    (void)state;
    char bootstrap[MOCK_BOOTSTRAP_BYTES];
    struct err_text why;
    struct offset_commit_request body;
    int count = 0;
    char *counts = NULL;
    size_t size = 0;
    uv_loop_init(&loop);
    struct mock *mock = serve("{\"brokers\": 1, \"faults\": [{\"api\": \"OffsetCommit\", "
                              "\"error\": 16}]}",
                              bootstrap);
    assert_int_equal(asker_new(&loop, bootstrap, NULL, &asker, &why), ERR_NONE);
    wire_defaults(&wire_offset_commit_request, &body);
    body.group_id = wire_str("readers");
    struct client_request r =
        client_request_of(WIRE_OFFSET_COMMIT, &body, 60000, committed, &count);
    r.max_version = 9; /* later ones name topics by id */
    for (int i = 1; i <= 2; i++) {
        asker_send(asker, cluster_coordinator("readers"), &r);
        while (count < i) {
            uv_run(&loop, UV_RUN_ONCE);
        }
    }
    FILE *to = open_memstream(&counts, &size);
    mock_print_counts(mock, to);
    fclose(to);
    assert_non_null(strstr(counts, "FindCoordinator 2"));
    free(counts);
    mock_free(mock);
    stop(NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_questions_are_sent, start, stop),
        cmocka_unit_test_setup_teardown(test_refusals_that_nobody_waits_for, start, stop),
        cmocka_unit_test(test_a_coordinator_is_looked_up_for_each_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
