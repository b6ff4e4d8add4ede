/* Tests the typed admin client against the mock cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>
#include <cmocka.h>
#include <uv.h>

#include "console/client/admin/groups.h"
#include "console/client/admin/private_apis.h"
#include "console/client/admin/topics.h"
#include "console/client/admin_client.h"
#include "console/client/config/cluster_context.h"
#include "tests/console/mock/mock.h"
#include "tests/support/test_main.h"

enum { TIMEOUT_MS = 60000 };

static uv_loop_t loop;
static struct mock *mock;
static struct arena arena;
static struct admin admin;

/* `faults` are the elements of the mock's array of that name. */
static void start_cluster(const char *faults)
{
    char path[] = "/tmp/typed-client.XXXXXX";
    char bootstrap[MOCK_BOOTSTRAP_BYTES];
    struct err_text why = {""};
    int fd = mkstemp(path);
    ASSERT(fd >= 0);
    FILE *to = fdopen(fd, "w");
    ASSERT(to != nullptr);
    assert_true(
        fprintf(to,
                "{\"brokers\": 2, \"topics\": [{\"name\": \"orders\", \"partitions\": 2, "
                "\"replicas\": 2, \"end\": 70}, {\"name\": \"audit\", \"partitions\": 1}], "
                "\"groups\": [{\"name\": \"readers\", \"topic\": \"orders\", \"members\": 0}], "
                "\"faults\": [%s]}",
                faults) > 0);
    assert_int_equal(fclose(to), 0);
    uv_loop_init(&loop);
    enum err e = mock_start(&loop, path, 0, &mock, bootstrap, &why);
    unlink(path);
    assert_string_equal(why.text, "");
    assert_int_equal(e, ERR_NONE);
    admin = (struct admin){.arena = &arena, .timeout_ms = TIMEOUT_MS};
    assert_int_equal(admin_client_new(&loop, bootstrap, nullptr, &admin.client, &why), ERR_NONE);
}

static int stop_cluster(UNUSED void **state)
{
    admin_client_free(admin.client);
    mock_free(mock);
    uv_run(&loop, UV_RUN_DEFAULT);
    arena_free(&arena);
    return uv_loop_close(&loop);
}

static long count_requests(const char *api)
{
    char *counts = nullptr;
    size_t size = 0;
    FILE *to = open_memstream(&counts, &size);
    mock_print_counts(mock, to);
    assert_int_equal(fclose(to), 0);
    const char *line = strstr(counts, api);
    long count = line != nullptr ? strtol(line + strlen(api), nullptr, 10) : 0;
    free(counts);
    return count;
}

static struct admin_partitions partition_of_orders(int32_t partition, int64_t offset)
{
    struct admin_partitions partitions = {};
    ADMIN_ADD_PARTITION(&arena, partitions, "orders", partition, .offset = offset);
    return partitions;
}

static void test_results_outlive_later_requests(UNUSED void **state)
{
    start_cluster("");
    const struct admin_metadata *metadata = admin_list_topics(admin);
    const struct admin_topic *orders = admin_find_topic(metadata, "orders");
    assert_non_null(orders);
    const struct admin_leader *leader = &orders->partitions.items[1];
    const struct admin_result *ends = admin_list_offsets(
        admin, leader->broker, partition_of_orders(leader->partition, 0), ADMIN_HIGH_WATERMARK);
    assert_int_equal(admin_list_brokers(admin)->topics.count, 0);

    assert_string_equal(metadata->cluster_id, "mock");
    assert_int_equal(metadata->brokers.count, 2);
    assert_string_equal(metadata->topics.items[0].name, "audit");
    assert_null(admin_find_topic(metadata, "missing"));
    assert_int_equal(ends->entries.count, 1);
    assert_string_equal(ends->entries.items->name, "orders");
    assert_int_equal(ends->entries.items->partition, 1);
    assert_int_equal(ends->entries.items->offset, 70);
}

static void on_complete(void *ctx, const struct admin_result *result)
{
    *(const struct admin_result **)ctx = result;
    uv_stop(&loop);
}

static void test_callback_runs_later_and_arguments_are_copied(UNUSED void **state)
{
    start_cluster("");
    const struct admin_result *completed = nullptr;
    struct admin later = admin;
    later.done = on_complete;
    later.ctx = (void *)&completed;
    char group[] = "readers";
    char topic[] = "orders";
    struct admin_partition partition = {topic, 1, .offset = 42};
    const struct admin_result *result =
        admin_commit_offsets(later, group, (struct admin_partitions){&partition, 1}, nullptr);
    assert_null(completed);
    group[0] = topic[0] = 'x';
    partition.partition = 0;
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_ptr_equal(completed, result);
    assert_int_equal(admin_first_failure(result).code, KAFKA_NONE);
    assert_string_equal(result->entries.items->name, "orders");
    assert_int_equal(result->entries.items->partition, 1);
}

static void test_entries_have_their_own_errors(UNUSED void **state)
{
    start_cluster("{\"api\": \"OffsetCommit\", \"error\": 29}");
    const struct admin_result *result =
        admin_commit_offsets(admin, "readers", partition_of_orders(0, 5), nullptr);
    assert_false(admin_failed(result));
    assert_int_equal(admin_first_failure(result).code, KAFKA_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(admin_entry_at(result, 1).code, KAFKA_UNKNOWN_SERVER_ERROR);
}

static const struct admin_result *describe_readers()
{
    return &admin_describe_group(admin, "readers", ADMIN_CLASSIC_GROUP)->result;
}

static void test_question_is_repeated_only_on_request(UNUSED void **state)
{
    start_cluster("{\"api\": \"DescribeGroups\", \"error\": 14}");
    const struct admin_result *once = describe_readers();
    assert_int_equal(admin_first_failure(once).code, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    assert_true(admin_may_recover(admin, once));
    assert_int_equal(count_requests("DescribeGroups"), 1);

    const struct admin_result *completed = nullptr;
    admin.retries = true;
    admin.done = on_complete;
    admin.ctx = (void *)&completed;
    describe_readers();
    while (count_requests("DescribeGroups") < 4 && completed == nullptr) {
        uv_run(&loop, UV_RUN_ONCE);
    }
    assert_null(completed); /* The teardown cancels the question. */
}

static void test_repetition_ends_at_the_timeout(UNUSED void **state)
{
    start_cluster("{\"api\": \"DescribeGroups\", \"error\": 14}");
    admin.retries = true;
    admin.timeout_ms = 800;
    assert_int_not_equal(admin_first_failure(describe_readers()).code, KAFKA_NONE);
    assert_in_range(count_requests("DescribeGroups"), 0, 8); /* One in 100 ms at most. */
}

static void test_change_with_unknown_outcome_is_not_repeated(UNUSED void **state)
{
    start_cluster("{\"api\": \"OffsetCommit\", \"cut\": true}");
    admin.retries = true;
    const struct admin_result *result =
        admin_commit_offsets(admin, "readers", partition_of_orders(0, 5), nullptr);
    assert_int_not_equal(result->error, ERR_NONE);
    assert_false(result->not_sent);
    assert_int_equal(result->entries.count, 0);
    assert_int_equal(admin_entry_at(result, 0).code, KAFKA_REQUEST_TIMED_OUT);
    assert_int_equal(count_requests("OffsetCommit"), 1);
}

static void test_missing_api_names_the_remedy(UNUSED void **state)
{
    start_cluster("");
    struct err_text text;
    admin.retries = true;
    const struct admin_result *result = admin_list_blocked_users(admin);
    assert_false(admin_check(result, &text));
    assert_false(admin_may_recover(admin, result));
    assert_non_null(strstr(text.text, "; Apache Kafka cannot block users"));
    const struct list_blocked_principals_response *empty = result->response;
    assert_int_equal(empty->principals.count, 0);
}

static void test_read_only_target_allows_only_validation(UNUSED void **state)
{
    struct target target = {.bootstrap = "127.0.0.1:1", .read_only = true};
    LOCAL_ADMIN(own, &target, 200);
    struct resource_change topic = {"orders", .partitions = 1, .replicas = 1};
    const struct admin_result *result = &admin_create_topics(own, &topic, 1)->result;
    assert_int_equal(result->error, ERR_ACCESS);
    assert_true(result->not_sent);
    own.validate_only = true; /* This fails only because no broker is listening. */
    assert_int_not_equal(admin_create_topics(own, &topic, 1)->result.error, ERR_ACCESS);
}

static void test_malformed_address_fails_every_result(UNUSED void **state)
{
    struct target target = {.bootstrap = "127.0.0.1:port"};
    LOCAL_ADMIN(own, &target, TIMEOUT_MS);
    own.retries = true;
    const struct admin_result *result = &admin_list_topics(own)->result;
    assert_non_null(own.invalid_address);
    assert_string_equal(admin_why(result), own.invalid_address);
    assert_false(admin_may_recover(own, result));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_results_outlive_later_requests, stop_cluster),
        cmocka_unit_test_teardown(test_callback_runs_later_and_arguments_are_copied, stop_cluster),
        cmocka_unit_test_teardown(test_entries_have_their_own_errors, stop_cluster),
        cmocka_unit_test_teardown(test_question_is_repeated_only_on_request, stop_cluster),
        cmocka_unit_test_teardown(test_repetition_ends_at_the_timeout, stop_cluster),
        cmocka_unit_test_teardown(test_change_with_unknown_outcome_is_not_repeated, stop_cluster),
        cmocka_unit_test_teardown(test_missing_api_names_the_remedy, stop_cluster),
        cmocka_unit_test(test_read_only_target_allows_only_validation),
        cmocka_unit_test(test_malformed_address_fails_every_result),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
