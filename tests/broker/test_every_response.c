/* Sends every advertised API and version to each listener, and inside an Envelope, and checks that
 * the response encodes and decodes. The requests are generated from the schemas. */
#include "broker/server/server_internal.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/reflection.h"
#include "tests/broker/generated_requests.h"
#include "tests/support/test_main.h"

/* A boundary value can be a timeout, so such a request need not get a response. */
enum { BROKER_SIZE = 3, SAMPLE_WAIT_MS = 60000, BOUNDARY_WAIT_MS = 1000 };

static const char *const route_names[ROUTES] = {"to a broker listener", "to a controller listener",
                                                "in an Envelope"};

enum outcome { NO_SUCH_REQUEST, NO_RESPONSE, REJECTED, SUCCEEDED };

static enum outcome send_request(struct populated_broker *b, const struct recipe *recipe,
                                 const char *description)
{
    const struct wire_api *api = wire_api_of(recipe->key);
    struct arena arena = {0};
    enum outcome outcome = NO_SUCH_REQUEST;
    void *request = request_generate(b, recipe, &arena);
    if (request != NULL) {
        bool is_sample = recipe->variation == VARY_NOTHING;
        void *response = populated_broker_call(
            b, recipe, request, is_sample ? SAMPLE_WAIT_MS : BOUNDARY_WAIT_MS, &arena);
        int64_t counts[2] = {0}; /* The numbers of errors and of successes. */
        if (response != NULL) {
            wire_count_errors(api->response, recipe->version, response, counts, 2);
        }
        outcome = response == NULL ? NO_RESPONSE : counts[0] > 0 ? REJECTED : SUCCEEDED;
        if (b->fault.text[0] != '\0' || b->node->stopped || (is_sample && response == NULL)) {
            fail_msg("%s version %d %s, varying %s (%d): %s", api->name, recipe->version,
                     route_names[recipe->route], description, recipe->count,
                     b->fault.text[0] != '\0' ? b->fault.text
                     : b->node->stopped       ? "the broker stopped"
                                              : "no response");
        }
    }
    arena_free(&arena);
    return outcome;
}

static void send_variations(struct populated_broker *b, struct recipe recipe)
{
    struct request_fields fields;
    request_fields_list(recipe.key, recipe.version, &fields);
    recipe.variation = VARY_DEFAULTS;
    send_request(b, &recipe, "all fields");
    recipe.variation = VARY_NOTHING;
    for (int i = 0; (recipe.alternative = request_alternative(&fields, i)) != NULL; i++) {
        send_request(b, &recipe, recipe.alternative->field);
    }
    for (int i = 0; i < fields.count; i++) {
        recipe.field = fields.fields[i];
        recipe.count = 2;
        for (recipe.variation = VARY_EXISTING;
             (recipe.field->flags & WIRE_ARRAY) && recipe.variation <= VARY_REPEATED;
             recipe.variation++) {
            send_request(b, &recipe, fields.paths[i]);
        }
        recipe.variation = VARY_BOUNDARY;
        for (recipe.count = 0; send_request(b, &recipe, fields.paths[i]) != NO_SUCH_REQUEST;) {
            recipe.count++;
        }
    }
}

/* Returns true if a sample request succeeded. The samples come first, because a variation may
 * delete the objects that they name. */
static bool send_api(enum route route, const struct wire_api *api)
{
    struct populated_broker *b = populated_broker_new(BROKER_SIZE);
    struct recipe recipe = {.key = api->key, .route = route};
    bool succeeded = false;
    int16_t min = wire_message_min(api->request);
    for (recipe.version = min; recipe.version <= wire_api_advertised_max(api); recipe.version++) {
        succeeded |= send_request(b, &recipe, "nothing") == SUCCEEDED;
    }
    for (recipe.version = min; recipe.version <= wire_api_advertised_max(api); recipe.version++) {
        send_variations(b, recipe);
    }
    populated_broker_free(b);
    return succeeded;
}

/* This broker has none, so these APIs can only fail. */
static bool needs_object_store(int16_t key)
{
    return key == WIRE_DESCRIBE_BACKUP || key == WIRE_RESTORE_TOPIC || key == WIRE_CLAIM_PREFIX ||
           key == WIRE_TAKE_OVER_TOPIC || key == WIRE_PURGE_BACKUP || key == WIRE_UPDATE_RESTORE ||
           key == WIRE_RESTORE_OFFSETS;
}

static void test_every_request(void **state)
{
    (void)state;
    int count = 0;
    int sent = 0;
    int succeeded = 0;
    const struct api_row *rows = api_table(&count);
    for (enum route route = 0; route < ROUTES; route++) {
        for (const struct api_row *row = rows; row < rows + count; row++) {
            if (route_serves(route, row)) {
                sent += !needs_object_store(row->key);
                succeeded += send_api(route, wire_api_of(row->key));
            }
        }
    }
    /* Some APIs cannot succeed on one node without SASL. The others must not decay unnoticed. */
    print_message("%d of %d sample requests succeeded\n", succeeded, sent);
    assert_true(succeeded >= sent * 2 / 3);
}

static void test_every_denied_request(void **state)
{
    (void)state;
    int count = 0;
    const struct api_row *rows = api_table(&count);
    for (enum route route = 0; route < ROUTES; route++) {
        struct populated_broker *b = populated_broker_new(BROKER_SIZE);
        populated_broker_deny_all(b, route);
        for (const struct api_row *row = rows; row < rows + count; row++) {
            const struct wire_api *api = wire_api_of(row->key);
            struct recipe recipe = {row->key, wire_message_min(api->request), .route = route};
            for (; route_serves(route, row) && recipe.version <= wire_api_advertised_max(api);
                 recipe.version++) {
                recipe.variation = VARY_NOTHING;
                send_request(b, &recipe, "nothing");
                recipe.variation = VARY_DEFAULTS;
                send_request(b, &recipe, "all fields");
            }
        }
        populated_broker_free(b);
    }
}

/* Stands in for a controller whose handler has a bug: this array is not nullable. */
static void respond_with_null_array(void *ctx, struct api_call *call)
{
    (void)ctx;
    ((struct create_acls_response *)call->response)->results.count = -1;
    call->done(call);
}

static void test_encoding_failure(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct populated_broker *b = populated_broker_new(BROKER_SIZE);
    b->node->broker->api.controller_submit = respond_with_null_array;
    for (enum route route = 0; route < ROUTES; route++) {
        struct recipe recipe = {.key = WIRE_CREATE_ACLS, .version = 3, .route = route};
        void *request = request_generate(b, &recipe, &arena);
        int64_t start_us = sim_now_us(b->node->sim);
        b->fault.text[0] = '\0';
        assert_null(populated_broker_call(b, &recipe, request, SAMPLE_WAIT_MS, &arena));
        assert_true(sim_now_us(b->node->sim) - start_us < 1000000);
        assert_non_null(strstr(b->fault.text, "cannot encode the CreateAcls response"));
        assert_non_null(strstr(b->fault.text, "field results"));
        /* Only the connection that a broker shares between its clients stays open. */
        assert_int_equal(b->conns[route] != NULL, route == ROUTE_ENVELOPE);
    }
    b->fault.text[0] = '\0';
    struct recipe metadata = {.key = WIRE_METADATA, .version = 12};
    assert_int_equal(send_request(b, &metadata, "nothing"), SUCCEEDED);
    populated_broker_free(b);
    arena_free(&arena);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_encoding_failure),
        cmocka_unit_test(test_every_denied_request),
        SLOW_TEST(cmocka_unit_test(test_every_request)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
