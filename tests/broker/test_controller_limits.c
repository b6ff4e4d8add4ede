/* Tests the limits on the work that one request can give the controller. */
#include "broker/server/server_internal.h"
#include "tests/broker/generated_requests.h"

struct fixture {
    struct populated_broker *broker;
    struct arena arena;
    struct recipe recipe;
};

static int setup(void **state)
{
    static struct fixture fixture;
    fixture = (struct fixture){.broker = populated_broker_new(3)};
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    populated_broker_free(f->broker);
    arena_free(&f->arena);
    return 0;
}

static void *generate(struct fixture *f, int16_t key, const char *path, enum variation variation,
                      int32_t count)
{
    int16_t version = wire_api_advertised_max(wire_api_of(key));
    f->recipe = (struct recipe){.key = key,
                                .version = version,
                                .variation = variation,
                                .field = request_field(key, version, path),
                                .count = count};
    return request_generate(f->broker, &f->recipe, &f->arena);
}

static void *call(struct fixture *f, const void *request)
{
    void *response = populated_broker_call(f->broker, &f->recipe, request, 60000, &f->arena);
    assert_non_null(response);
    return response;
}

static int16_t first_config_error(struct fixture *f, const void *request)
{
    return ((struct incremental_alter_configs_response *)call(f, request))
        ->responses.items[0]
        .error_code;
}

static void test_config_resources(void **state)
{
    struct fixture *f = *state;
    for (int32_t count = 10000; count <= 10001; count++) {
        void *request =
            generate(f, WIRE_INCREMENTAL_ALTER_CONFIGS, "resources", VARY_REPEATED, count);
        assert_int_equal(first_config_error(f, request),
                         count == 10000 ? KAFKA_INVALID_REQUEST : KAFKA_POLICY_VIOLATION);
    }
}

/* The stored configs count, because a small edit reads them all. */
static void test_config_bytes(void **state)
{
    struct fixture *f = *state;
    void *request =
        generate(f, WIRE_INCREMENTAL_ALTER_CONFIGS, "resources.configs.value", VARY_EXISTING, 1000);
    assert_int_equal(first_config_error(f, request), KAFKA_NONE);
    request = generate(f, WIRE_INCREMENTAL_ALTER_CONFIGS, "resources", VARY_REPEATED, 300);
    assert_int_equal(first_config_error(f, request), KAFKA_INVALID_REQUEST);
    request = generate(f, WIRE_INCREMENTAL_ALTER_CONFIGS, "resources", VARY_REPEATED, 400);
    assert_int_equal(first_config_error(f, request), KAFKA_POLICY_VIOLATION);
}

static void test_partitions_of_all_topics_count(void **state)
{
    struct fixture *f = *state;
    struct create_partitions_request *request =
        generate(f, WIRE_CREATE_PARTITIONS, "topics", VARY_EXISTING, 2);
    request->validate_only = true;
    for (int i = 0; i < 2; i++) {
        request->topics.items[i].count = 6000;
        request->topics.items[i].assignments.count = -1;
    }
    const struct create_partitions_response *response = call(f, request);
    assert_int_equal(response->results.items[0].error_code, KAFKA_NONE);
    assert_int_equal(response->results.items[1].error_code, KAFKA_POLICY_VIOLATION);
}

static void test_acl_filters_without_names(void **state)
{
    struct fixture *f = *state;
    call(f, generate(f, WIRE_CREATE_ACLS, "creations", VARY_EXISTING, 1000));
    for (int32_t count = 2001; count >= 2; count -= 1999) {
        struct delete_acls_request *request =
            generate(f, WIRE_DELETE_ACLS, "filters", VARY_REPEATED, count);
        for (int32_t i = 0; i < count; i++) {
            request->filters.items[i].resource_name_filter = WIRE_STR_NULL;
        }
        const struct delete_acls_response *response = call(f, request);
        assert_int_equal(response->filter_results.items[0].error_code,
                         count == 2 ? KAFKA_NONE : KAFKA_POLICY_VIOLATION);
        assert_int_equal(response->filter_results.items[0].matching_acls.count,
                         count == 2 ? 1000 : 0);
    }
}

static void test_auto_creation(void **state)
{
    struct fixture *f = *state;
    const struct broker *broker = f->broker->node->broker;
    size_t before = image_topic_count(broker->image);
    void *request = generate(f, WIRE_METADATA, "topics", VARY_UNKNOWN, 110);
    call(f, request);
    one_broker_run(f->broker->node, 5000);
    assert_int_equal(image_topic_count(broker->image), before + 100);
    call(f, request);
    one_broker_run(f->broker->node, 5000);
    assert_int_equal(image_topic_count(broker->image), before + 110);
}

static int creations;

static void count_creation(void *ctx, const char *topic, const char *requester)
{
    (void)ctx;
    (void)topic;
    (void)requester;
    creations++;
}

static void test_auto_created_partitions(void **state)
{
    struct fixture *f = *state;
    struct one_broker *node = f->broker->node;
    assert_int_equal(broker_settings_set(node->settings, "num.partitions=3000", NULL), ERR_NONE);
    node->broker->api.auto_create = count_creation;
    call(f, generate(f, WIRE_METADATA, "topics", VARY_UNKNOWN, 5));
    assert_int_equal(creations, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_config_resources, setup, teardown),
        cmocka_unit_test_setup_teardown(test_config_bytes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_partitions_of_all_topics_count, setup, teardown),
        cmocka_unit_test_setup_teardown(test_acl_filters_without_names, setup, teardown),
        cmocka_unit_test_setup_teardown(test_auto_creation, setup, teardown),
        cmocka_unit_test_setup_teardown(test_auto_created_partitions, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
