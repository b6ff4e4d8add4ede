/* Tests the admin client's read-only mode and coordinator lookup. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <cmocka.h>
#include <uv.h>

#include "common/wire/messages/offset_commit.h"
#include "console/client/admin_client.h"
#include "tests/console/mock/mock.h"
#include "tests/support/test_main.h"

static uv_loop_t loop;
static struct admin_client *client;
static enum err last_error;
static int callback_count;

static void done(void *ctx, const struct client_result *result)
{
    assert_ptr_equal(ctx, &last_error);
    last_error = result->error;
    callback_count++;
    assert_null(result->response);
    if (result->error == ERR_ACCESS) {
        assert_non_null(strstr(result->error_message, "this console is read-only"));
    }
}

static int setup(void **state)
{
    struct err_text why;
    (void)state;
    uv_loop_init(&loop);
    callback_count = 0;
    return admin_client_new(&loop, "127.0.0.1:1", NULL, &client, &why) == ERR_NONE ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    admin_client_free(client);
    uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

static void send_and_wait(int16_t api_key)
{
    const struct wire_message *message = wire_api_of(api_key)->request;
    struct arena arena = {0};
    void *body = arena_alloc(&arena, wire_message_size(message));
    wire_defaults(message, body);
    struct client_request r = client_request_of(api_key, body, 200, done, &last_error);
    int before = callback_count;
    admin_client_send(client, cluster_any(), &r);
    assert_int_equal(callback_count, before); /* The callback must be asynchronous. */
    while (callback_count == before) {
        uv_run(&loop, UV_RUN_ONCE);
    }
    arena_free(&arena);
}

static void test_read_only_rejects_writes(void **state)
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
    admin_client_set_read_only(client);
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        send_and_wait(changes[i]);
        assert_int_equal(last_error, ERR_ACCESS);
    }
    /* Read-only mode must allow Metadata. The request fails only because no broker is listening. */
    send_and_wait(WIRE_METADATA);
    assert_int_not_equal(last_error, ERR_ACCESS);
}

static void test_free_with_pending_rejections(void **state)
{
    (void)state;
    struct client_request r = client_request_of(WIRE_ELECT_LEADERS, NULL, 200, done, &last_error);
    admin_client_set_read_only(client);
    admin_client_send(client, cluster_any(), &r);
    admin_client_send(client, cluster_any(), &r);
    /* The teardown frees the admin client while the callbacks of both requests are still
     * pending. */
    assert_int_equal(callback_count, 0);
}

static void committed(void *ctx, const struct client_result *result)
{
    int *count = ctx;
    assert_string_equal(result->error_message, "");
    (*count)++;
}

static struct mock *start_mock(const char *cluster, char bootstrap[MOCK_BOOTSTRAP_BYTES])
{
    char path[] = "/tmp/admin-client.XXXXXX";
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

/* The client must send FindCoordinator before every group request, because the coordinator can move
 * while the connection to the old one stays open. */
static void test_coordinator_lookup_per_request(void **state)
{
    (void)state;
    char bootstrap[MOCK_BOOTSTRAP_BYTES];
    struct err_text why;
    struct offset_commit_request body;
    int count = 0;
    char *counts = NULL;
    size_t size = 0;
    uv_loop_init(&loop);
    struct mock *mock = start_mock("{\"brokers\": 1, \"faults\": [{\"api\": \"OffsetCommit\", "
                                   "\"error\": 16}]}",
                                   bootstrap);
    assert_int_equal(admin_client_new(&loop, bootstrap, NULL, &client, &why), ERR_NONE);
    wire_defaults(&wire_offset_commit_request, &body);
    body.group_id = wire_str("readers");
    struct client_request r =
        client_request_of(WIRE_OFFSET_COMMIT, &body, 60000, committed, &count);
    r.max_version = 9; /* OffsetCommit v10 and later identify topics by id instead of by name. */
    for (int i = 1; i <= 2; i++) {
        admin_client_send(client, cluster_coordinator("readers"), &r);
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
    teardown(NULL);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_read_only_rejects_writes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_free_with_pending_rejections, setup, teardown),
        cmocka_unit_test(test_coordinator_lookup_per_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
