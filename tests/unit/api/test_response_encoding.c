/* Tests how request_respond() passes an encoded response to the server. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/api/handlers.h"
#include "common/base/mem.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/request_response.h"
#include "tests/support/test_main.h"

enum { RANGES_MAX = 2, RANGE_BYTES = 1 << 30 };

struct fake_server {
    int responses;
    int dropped;
};

static void on_response(void *ctx, struct request *request)
{
    struct fake_server *server = ctx;
    server->responses++;
    request_free(request);
}

static void on_dropped(void *ctx, struct request *request, const char *why)
{
    struct fake_server *server = ctx;
    assert_non_null(why);
    server->dropped++;
    request_free(request);
}

/* Responds to a Fetch with `ranges` record ranges of 1 GiB each. The memory is never touched. */
static struct fake_server respond_with_ranges(int ranges)
{
    struct fake_server server = {0};
    struct env env = {0};
    struct api_context api = {
        .env = &env, .send_response = on_response, .drop_connection = on_dropped, .ctx = &server};
    struct request *request = mem_zalloc(sizeof *request);
    struct buf *bytes = buf_new(RANGE_BYTES);
    struct fetch_response_response topic = {.topic = wire_str("t")};
    bytes->size = RANGE_BYTES;
    request->api = &api;
    list_init(&request->jobs);
    request->row = api_row_of(WIRE_FETCH);
    request->header = (struct wire_request_header){.api_key = WIRE_FETCH, .api_version = 12};
    request->encode_version = 12;
    struct fetch_response *response = api_response(request);
    response->responses.items = &topic;
    response->responses.count = 1;
    API_ARRAY(request, topic.partitions, ranges);
    for (int i = 0; i < ranges; i++) {
        struct api_range *range = arena_alloc(&request->arena, sizeof *range);
        *range = (struct api_range){.bytes = buf_ref(bytes), .size = RANGE_BYTES};
        wire_struct_defaults(&wire_struct_fetch_response_partition, &topic.partitions.items[i]);
        topic.partitions.items[i].records.splice = range;
        topic.partitions.items[i].records.size = RANGE_BYTES;
    }
    request_respond(request, response);
    /* The request must have released its references to the record buffer, leaving only the test's
     * own. */
    assert_int_equal(atomic_load(&bytes->refs), 1);
    buf_unref(bytes);
    return server;
}

/* A response that overflows the int32 frame length closes the connection instead of crashing. */
static void test_oversized_response_closes_connection(void **state)
{
    (void)state;
    struct fake_server server = respond_with_ranges(RANGES_MAX - 1);
    assert_int_equal(server.responses, 1);
    assert_int_equal(server.dropped, 0);
    server = respond_with_ranges(RANGES_MAX);
    assert_int_equal(server.responses, 0);
    assert_int_equal(server.dropped, 1);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_oversized_response_closes_connection)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
