/* Tests the limits on the work that one request can give the controller. */
#include "broker/controller/controller_internal.h"
#include "broker/quorum/quorum_internal.h"
#include "broker/rpc/topic_creator.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_client_quotas.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_acls.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/reflection.h"
#include "tests/broker/generated_requests.h"
#include "tests/support/broker_settings.h"
#include "tests/support/replica_access.h"
#include "tests/support/test_main.h"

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

static void count_creation(struct rpc *rpc, struct rpc_call *call)
{
    (void)rpc;
    (void)call;
    creations++;
}

static void ignore_cancel(struct rpc_call *call)
{
    (void)call;
}

static void test_auto_created_partitions(void **state)
{
    struct fixture *f = *state;
    struct one_broker *node = f->broker->node;
    assert_int_equal(broker_settings_set(node->settings, "num.partitions=3000", NULL), ERR_NONE);
    struct rpc counter = {.send = count_creation, .cancel = ignore_cancel};
    struct api_context *api = &node->broker->api;
    api->topic_creator = topic_creator_new(
        api->env, &(struct topic_creator_config){.settings = api->settings, .rpc = &counter});
    call(f, generate(f, WIRE_METADATA, "topics", VARY_UNKNOWN, 5));
    assert_int_equal(creations, 3);
    topic_creator_free(api->topic_creator);
    api->topic_creator = node->broker->topic_creator;
}

static void test_values_of_one_resource(void **state)
{
    struct fixture *f = *state;
    for (int32_t count = 1000; count <= 1001; count++) {
        bool is_over = count > 1000;
        void *request =
            generate(f, WIRE_INCREMENTAL_ALTER_CONFIGS, "resources.configs", VARY_REPEATED, count);
        assert_int_equal(first_config_error(f, request) == KAFKA_POLICY_VIOLATION, is_over);
        const struct create_topics_response *topics =
            call(f, generate(f, WIRE_CREATE_TOPICS, "topics.configs", VARY_UNKNOWN, count));
        assert_int_equal(topics->topics.items[0].error_code == KAFKA_POLICY_VIOLATION, is_over);
        const struct alter_client_quotas_response *quotas =
            call(f, generate(f, WIRE_ALTER_CLIENT_QUOTAS, "entries.ops", VARY_REPEATED, count));
        assert_int_equal(quotas->entries.items[0].error_code == KAFKA_POLICY_VIOLATION, is_over);
    }
}

static void test_cordoned_dirs(void **state)
{
    enum { COPIES = 2000, RESOURCES = 20 };
    struct fixture *f = *state;
    struct bytes paths = {0};
    for (int i = 0; i < COPIES; i++) {
        bytes_printf(&paths, "%s/data/logs/", i > 0 ? "," : "");
    }
    struct incremental_alter_configs_request_config config = {wire_str("cordoned.log.dirs"), 0,
                                                              wire_str((const char *)paths.data)};
    for (int32_t count = 1; count <= RESOURCES; count += RESOURCES - 1) {
        struct incremental_alter_configs_request *request =
            generate(f, WIRE_INCREMENTAL_ALTER_CONFIGS, "resources", VARY_REPEATED, count);
        for (int32_t i = 0; i < count; i++) {
            request->resources.items[i] = (struct incremental_alter_configs_request_resource){
                IMAGE_RESOURCE_BROKER, wire_str("1"), {&config, 1}};
        }
        assert_int_equal(first_config_error(f, request),
                         count == 1 ? KAFKA_NONE : KAFKA_POLICY_VIOLATION);
    }
    bytes_free(&paths);
}

static void use_smallest_slices(struct populated_broker *b)
{
    assert_int_equal(broker_settings_set(b->node->settings, "metadata.slice.max.items=1", NULL),
                     ERR_NONE);
    b->node->broker->controller->config.slice_items = 1;
}

struct outcome {
    int64_t errors[200];
    int64_t response_items;
    int64_t records;
};

static struct outcome outcome_of(struct populated_broker *b, const struct recipe *recipe)
{
    struct arena arena = {0};
    const struct wire_message *message = wire_api_of(recipe->key)->response;
    struct outcome outcome = {.records = -image_offset(b->node->broker->image)};
    void *response =
        populated_broker_call(b, recipe, request_generate(b, recipe, &arena), 60000, &arena);
    assert_non_null(response);
    wire_count_errors(message, recipe->version, response, outcome.errors, 200);
    outcome.response_items =
        wire_value_count_nested(wire_value_of(message, recipe->version, response), 1000);
    outcome.records += image_offset(b->node->broker->image);
    one_broker_run(b->node, 500);
    arena_free(&arena);
    return outcome;
}

/* Every array of every request that the controller takes from clients is interrupted. */
static void test_slices_change_no_result(void **state)
{
    struct fixture *f = *state;
    struct populated_broker *sliced = populated_broker_new(3);
    use_smallest_slices(sliced);
    int count = 0;
    int64_t records = 0;
    const struct api_row *rows = api_table(&count);
    for (int i = count - 1; i >= 0; i--) { /* Topics are deleted late. */
        if (!controller_handles(rows[i].key) || !route_serves(ROUTE_BROKER, &rows[i])) {
            continue;
        }
        struct recipe recipe = {.key = rows[i].key, .count = 5};
        struct request_fields fields;
        recipe.version = wire_api_advertised_max(wire_api_of(recipe.key));
        request_fields_list(recipe.key, recipe.version, &fields);
        for (int k = 0; k < 3 * fields.count; k++) {
            recipe.field = fields.fields[k / 3];
            recipe.variation = (enum variation)(VARY_EXISTING + k % 3);
            if (recipe.field->flags & WIRE_ARRAY) {
                struct outcome expected = outcome_of(f->broker, &recipe);
                struct outcome actual = outcome_of(sliced, &recipe);
                if (memcmp(&expected, &actual, sizeof actual) != 0) {
                    fail_msg("%s %s", wire_api_of(recipe.key)->name, fields.paths[k / 3]);
                }
                records += actual.records;
            }
        }
    }
    assert_true(records > 40);
    populated_broker_free(sliced);
}

static void count_replica(void *ctx, struct replica *replica)
{
    (void)replica;
    ++*(size_t *)ctx;
}

static void test_a_batch_becomes_visible_at_once(void **state)
{
    enum { TOPICS = 10 };
    struct fixture *f = *state;
    struct broker *broker = f->broker->node->broker;
    struct raw_conn *c = raw_conn_new(f->broker->node);
    size_t before = image_partition_count(broker->image);
    int64_t offset = image_offset(broker->image);
    use_smallest_slices(f->broker);
    raw_conn_send(c, WIRE_CREATE_TOPICS, 7,
                  generate(f, WIRE_CREATE_TOPICS, "topics", VARY_EXISTING, TOPICS));
    size_t replicas = before;
    while (replicas < before + TOPICS) {
        assert_int_equal(metadata_publisher_offset(broker), offset);
        assert_int_equal(c->received, 0);
        assert_true(sim_step(f->broker->node->sim));
        size_t partitions = image_partition_count(broker->image);
        assert_true(partitions == before || partitions == before + TOPICS);
        size_t previous = replicas;
        replicas = 0;
        replicas_each(broker->replicas, count_replica, &replicas);
        assert_true(replicas < previous + TOPICS);
    }
    one_broker_run(f->broker->node, 1000);
    assert_int_equal(c->received, 1);
    raw_conn_free(c);
}

/* The image then lacks delivered records, so it must not become the shutdown's snapshot. */
static void test_stop_while_a_batch_is_applied(void **state)
{
    enum { TOPICS = 200 };
    struct fixture *f = *state;
    /* A broker without records reaches the quorum's shutdown without waiting for its disk. */
    static const char *const settings[] = {"metadata.slice.max.items=1", NULL};
    struct one_broker *node = one_broker_new(1, settings);
    struct quorum *quorum = node->broker->quorum;
    struct raw_conn *c = raw_conn_new(node);
    raw_conn_send(c, WIRE_CREATE_TOPICS, 7,
                  generate(f, WIRE_CREATE_TOPICS, "topics", VARY_EXISTING, TOPICS));
    while (quorum_delivered_offset(quorum) < image_offset(node->broker->image) + TOPICS) {
        assert_true(sim_step(node->sim));
    }
    quorum->config.snapshot_bytes = 2 * quorum->generator.new_bytes;
    broker_stop(node->broker);
    broker_stop(node->broker);
    one_broker_run(node, 5000);
    assert_true(node->stopped);
    assert_int_equal(node->code, BROKER_EXIT_OK);
    raw_conn_free(c);
    one_broker_free(node);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_config_resources, setup, teardown),
        cmocka_unit_test_setup_teardown(test_config_bytes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_partitions_of_all_topics_count, setup, teardown),
        cmocka_unit_test_setup_teardown(test_acl_filters_without_names, setup, teardown),
        cmocka_unit_test_setup_teardown(test_auto_creation, setup, teardown),
        cmocka_unit_test_setup_teardown(test_auto_created_partitions, setup, teardown),
        cmocka_unit_test_setup_teardown(test_values_of_one_resource, setup, teardown),
        cmocka_unit_test_setup_teardown(test_cordoned_dirs, setup, teardown),
        cmocka_unit_test_setup_teardown(test_slices_change_no_result, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_batch_becomes_visible_at_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_stop_while_a_batch_is_applied, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
