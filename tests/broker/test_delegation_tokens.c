/* Tests delegation tokens and blocked principals on three simulated nodes. Errors and times are
 * those that Apache Kafka 4.4.0 gave to the same requests, except where a test says otherwise. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/security_entries.h"
#include "broker/metadata/stored_tables.h"
#include "broker/server/server_internal.h"
#include "common/base/base64.h"
#include "common/client/sasl_client.h"
#include "common/sasl/delegation_token.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/block_principal.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/create_delegation_token.h"
#include "common/wire/messages/describe_delegation_token.h"
#include "common/wire/messages/expire_delegation_token.h"
#include "common/wire/messages/list_blocked_principals.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/renew_delegation_token.h"
#include "common/wire/messages/sasl_authenticate.h"
#include "common/wire/messages/sasl_handshake.h"
#include "common/wire/messages/stored_values.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

enum { SASL_PORT = 9094, HOUR_MS = 3600000, DAY_MS = 24 * HOUR_MS, SWEEP_MS = 20000, LIMIT = 4 };

static struct three_brokers *t;
static struct arena arena;
static struct bytes lines;
static struct raw_conn *ann, *bob, *eve; /* They use a broker that must forward their requests. */
static int32_t via;

static void keep_line(void *ctx, const struct logger_record *record)
{
    (void)ctx;
    bytes_printf(&lines, "%s\n", record->message);
}

static void fill_with_ones(void *ctx, uint8_t *to, size_t size)
{
    (void)ctx;
    memset(to, 1, size);
}

/* Returns the last response. */
static const struct sasl_authenticate_response *log_in(struct raw_conn *c,
                                                       struct client_credentials_options options)
{
    struct client_credentials *credentials;
    options.random = fill_with_ones;
    assert_int_equal(client_credentials_new(&options, &credentials, NULL), ERR_NONE);
    struct client_sasl *sasl = client_sasl_start(credentials, "");
    raw_conn_call(c, WIRE_SASL_HANDSHAKE, 1,
                  &(struct sasl_handshake_request){wire_str(options.mechanism)}, &arena);
    const struct sasl_authenticate_response *response = &(struct sasl_authenticate_response){0};
    for (enum client_sasl_step step = CLIENT_SASL_SEND;
         step == CLIENT_SASL_SEND && response->error_code == KAFKA_NONE;) {
        struct bytes reply = {0};
        struct slice challenge = {NULL, response->auth_bytes.data,
                                  (size_t)response->auth_bytes.size};
        step = sasl->step(sasl, challenge, &reply, NULL);
        assert_int_not_equal(step, CLIENT_SASL_FAILED);
        if (step == CLIENT_SASL_SEND) {
            struct sasl_authenticate_request request = {{reply.data, (int32_t)reply.size}};
            response = raw_conn_call(c, WIRE_SASL_AUTHENTICATE, 2, &request, &arena);
        }
        bytes_free(&reply);
    }
    sasl->free(sasl);
    client_credentials_free(credentials);
    return arena_dup(&arena, response, sizeof *response);
}

static struct raw_conn *connect_as(int32_t id, const char *user)
{
    struct raw_conn *c = raw_conn_new_at(brokers_get(t, id), SASL_PORT);
    struct client_credentials_options options = {
        .mechanism = "PLAIN", .user = user, .password = "p"};
    assert_int_equal(log_in(c, options)->error_code, KAFKA_NONE);
    return c;
}

static void set(int32_t id, const char *setting)
{
    assert_int_equal(broker_settings_set(brokers_get(t, id)->settings, setting, NULL), ERR_NONE);
}

static int set_up(void **state)
{
    (void)state;
    t = three_brokers_new(1, THREE_BROKERS);
    for (int32_t id = 1; id <= 3; id++) {
        brokers_kill(t, id);
        const struct settings *values = brokers_get(t, id)->settings->values;
        struct setting_list listeners = settings_list(values, "listeners");
        set(id, arena_printf(&arena, "listeners=%s,%s,SASL_PLAINTEXT://10.0.0.%d:%d",
                             listeners.items[0], listeners.items[1], id, SASL_PORT));
        set(id, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_"
                "PLAINTEXT:SASL_PLAINTEXT");
        set(id, "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512");
        set(id, "listener.name.sasl_plaintext.plain.sasl.jaas.config=x.PlainLoginModule required "
                "user_ann=p user_bob=p user_eve=p;");
        set(id, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
        set(id, "super.users=User:ANONYMOUS");
        set(id, "delegation.token.secret.key=hush");
        set(id, arena_printf(&arena, "delegation.token.expiry.check.interval.ms=%d", SWEEP_MS));
        set(id, arena_printf(&arena, "delegation.token.max.per.principal=%d", LIMIT));
        set(id, "metadata.log.max.record.bytes.between.snapshots=200");
        set(id, "metadata.slice.max.items=2");
        assert_int_equal(broker_settings_check(brokers_get(t, id)->settings, NULL), ERR_NONE);
        brokers_start_async(t, id);
    }
    bytes_printf(&lines, "%s", "");
    for (int32_t id = 1; id <= 3; id++) {
        while (!brokers_get(t, id)->ready) {
            assert_false(brokers_get(t, id)->stopped);
            brokers_run(t, 100);
        }
        *brokers_get(t, id)->broker->env->logger =
            (struct logger){.level = LOGGER_DEBUG, .sink = keep_line};
    }
    via = brokers_active_controller(t) % 3 + 1;
    ann = connect_as(via, "ann");
    bob = connect_as(via, "bob");
    eve = connect_as(via, "eve");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    assert_null(strstr((const char *)lines.data, "hush"));
    raw_conn_free(ann);
    raw_conn_free(bob);
    raw_conn_free(eve);
    three_brokers_free(t);
    arena_free(&arena);
    bytes_free(&lines);
    return 0;
}

typedef const struct create_delegation_token_response token;

/* `owner` and `renewer` are user names, or NULL. */
static token *create(struct raw_conn *c, const char *owner, const char *renewer,
                     int64_t lifetime_ms)
{
    struct create_delegation_token_request_renewer item = {wire_str("User"), wire_str(renewer)};
    struct create_delegation_token_request request = {
        wire_str("User"), wire_str(owner), {&item, renewer != NULL}, lifetime_ms};
    token *created = raw_conn_call(c, WIRE_CREATE_DELEGATION_TOKEN, 3, &request, &arena);
    brokers_run(t, 600); /* Every node applies the record. */
    return created;
}

static const struct renew_delegation_token_response *renew(struct raw_conn *c, token *k,
                                                           int64_t period_ms)
{
    return raw_conn_call(c, WIRE_RENEW_DELEGATION_TOKEN, 2,
                         &(struct renew_delegation_token_request){k->hmac, period_ms}, &arena);
}

static const struct expire_delegation_token_response *expire(struct raw_conn *c, token *k,
                                                             int64_t period_ms)
{
    return raw_conn_call(c, WIRE_EXPIRE_DELEGATION_TOKEN, 2,
                         &(struct expire_delegation_token_request){k->hmac, period_ms}, &arena);
}

/* A NULL `owner` lists all tokens. */
static const struct describe_delegation_token_response *describe(struct raw_conn *c,
                                                                 const char *owner)
{
    struct describe_delegation_token_request_owner item = {wire_str("User"), wire_str(owner)};
    struct describe_delegation_token_request request = {{&item, owner != NULL ? 1 : -1}};
    return raw_conn_call(c, WIRE_DESCRIBE_DELEGATION_TOKEN, 3, &request, &arena);
}

static const char *password_of(token *k)
{
    struct bytes text = {0};
    base64_append(&text, k->hmac.data, (size_t)k->hmac.size);
    const char *password = arena_strdup(&arena, (const char *)text.data);
    bytes_free(&text);
    return password;
}

static struct client_credentials_options login_of(token *k, const char *mechanism)
{
    return (struct client_credentials_options){.mechanism = mechanism,
                                               .user = wire_str_dup(&arena, k->token_id),
                                               .password = password_of(k),
                                               .is_token = true};
}

static int16_t try_login(int32_t id, struct client_credentials_options options)
{
    struct raw_conn *c = raw_conn_new_at(brokers_get(t, id), SASL_PORT);
    int16_t error = log_in(c, options)->error_code;
    raw_conn_free(c);
    return error;
}

static void allow(const char *principal, int8_t operation, int8_t type, const char *name)
{
    struct raw_conn *admin = raw_conn_new(brokers_get(t, via));
    struct create_acls_request_creation acl = {
        type,          wire_str(name), ACL_LITERAL, wire_str(principal),
        wire_str("*"), operation,      ACL_ALLOW};
    raw_conn_call(admin, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}}, &arena);
    raw_conn_free(admin);
    brokers_run(t, 600);
}

static void assert_in(int64_t at_ms, int64_t period_ms)
{
    int64_t now_ms = env_wall_ms(brokers_get(t, brokers_active_controller(t))->broker->env);
    assert_in_range(at_ms, now_ms + period_ms - 2000, now_ms + period_ms + 2000);
}

static void times_follow_the_settings(void **state)
{
    (void)state;
    token *k = create(ann, NULL, "bob", 0);
    assert_int_equal(k->expiry_timestamp_ms - k->issue_timestamp_ms, DAY_MS);
    assert_int_equal(k->max_timestamp_ms - k->issue_timestamp_ms, 7 * DAY_MS);
    assert_int_equal(k->token_id.size, 22);
    assert_in(renew(bob, k, HOUR_MS)->expiry_timestamp_ms, HOUR_MS);
    assert_in(renew(ann, k, INT64_MAX)->expiry_timestamp_ms, DAY_MS);
    assert_in(renew(ann, k, -1)->expiry_timestamp_ms, DAY_MS);
    assert_int_equal(expire(ann, k, INT64_MAX)->expiry_timestamp_ms, k->max_timestamp_ms);
    assert_int_equal(renew(eve, k, 1)->error_code, KAFKA_DELEGATION_TOKEN_OWNER_MISMATCH);
    assert_int_equal(expire(eve, k, -1)->error_code, KAFKA_DELEGATION_TOKEN_OWNER_MISMATCH);
    assert_in(expire(bob, k, -1)->expiry_timestamp_ms, 0);
    assert_int_equal(renew(ann, k, 1)->error_code, KAFKA_DELEGATION_TOKEN_NOT_FOUND);

    k = create(ann, NULL, NULL, 100);
    assert_int_equal(k->expiry_timestamp_ms, k->issue_timestamp_ms + 100);
    assert_int_equal(renew(eve, k, 1)->error_code, KAFKA_DELEGATION_TOKEN_EXPIRED);
    assert_int_equal(expire(ann, k, 1)->error_code, KAFKA_DELEGATION_TOKEN_EXPIRED);
    assert_int_equal(try_login(via, login_of(k, "SCRAM-SHA-256")),
                     KAFKA_SASL_AUTHENTICATION_FAILED);
    token *kept = create(ann, NULL, NULL, 0);
    brokers_run(t, SWEEP_MS);
    assert_int_equal(renew(ann, k, 1)->error_code, KAFKA_DELEGATION_TOKEN_NOT_FOUND);
    assert_int_equal(renew(ann, kept, 0)->error_code, KAFKA_NONE);
}

static void a_token_logs_in_as_its_owner_until_it_expires(void **state)
{
    (void)state;
    token *k = create(ann, NULL, NULL, 10000);
    struct client_credentials_options wrong = login_of(k, "SCRAM-SHA-512");
    assert_int_equal(try_login(via % 3 + 1, wrong), KAFKA_NONE);
    wrong.is_token = false;
    assert_int_equal(try_login(via, wrong), KAFKA_SASL_AUTHENTICATION_FAILED);
    wrong.is_token = true;
    wrong.password = password_of(create(eve, NULL, NULL, 0));
    assert_int_equal(try_login(via, wrong), KAFKA_SASL_AUTHENTICATION_FAILED);

    struct raw_conn *c = raw_conn_new_at(brokers_get(t, via), SASL_PORT);
    assert_in_range(log_in(c, login_of(k, "SCRAM-SHA-256"))->session_lifetime_ms, 1000, 9999);
    assert_non_null(
        strstr((const char *)lines.data, "authenticated as User:ann with SCRAM-SHA-256"));
    assert_int_equal(create(c, NULL, NULL, 0)->error_code,
                     KAFKA_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    assert_int_equal(renew(c, k, 0)->error_code, KAFKA_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    assert_int_equal(expire(c, k, -1)->error_code, KAFKA_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    assert_int_equal(describe(c, NULL)->error_code, KAFKA_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    brokers_run(t, 10000);
    raw_conn_send(c, WIRE_METADATA, 12, request_new(WIRE_METADATA, &arena));
    brokers_run(t, 200);
    assert_true(c->closed);
    raw_conn_free(c);

    assert_non_null(
        strstr((const char *)lines.data,
               arena_printf(&arena, "created delegation token %s for User:ann", wrong.user)));
    assert_null(strstr((const char *)lines.data, password_of(k)));
}

static void forwarding_keeps_the_token_flag(void **state)
{
    (void)state;
    struct principal *principal = principal_new_user("ann");
    principal->is_from_token = true;
    struct principal *copy = principal_deserialize(principal_serialize(principal, &arena));
    assert_true(copy->is_from_token);
    principal_unref(copy);
    principal_unref(principal);
    arena_free(&arena);
}

static void rights_decide_what_a_client_creates_and_sees(void **state)
{
    (void)state;
    struct raw_conn *plaintext = raw_conn_new(brokers_get(t, via));
    assert_int_equal(create(plaintext, NULL, NULL, 0)->error_code,
                     KAFKA_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    assert_int_equal(describe(plaintext, NULL)->error_code,
                     KAFKA_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    raw_conn_free(plaintext);
    assert_int_equal(create(bob, "ann", NULL, 0)->error_code,
                     KAFKA_DELEGATION_TOKEN_AUTHORIZATION_FAILED);
    allow("User:bob", ACL_CREATE_TOKENS, ACL_USER, "User:ann");
    token *k = create(bob, "ann", NULL, 0);
    assert_true(wire_str_is(k->principal_name, "ann") &&
                wire_str_is(k->token_requester_principal_name, "bob"));
    /* The requester sees the token, but may not change it. */
    assert_int_equal(renew(bob, k, 0)->error_code, KAFKA_DELEGATION_TOKEN_OWNER_MISMATCH);
    assert_memory_equal(describe(bob, NULL)->tokens.items[0].hmac.data, k->hmac.data,
                        DELEGATION_TOKEN_HMAC_BYTES);
    create(ann, NULL, NULL, 0);
    assert_int_equal(describe(ann, NULL)->tokens.count, 2);
    assert_int_equal(describe(ann, "bob")->tokens.count, 1);
    assert_int_equal(describe(eve, "ann")->tokens.count, 0);
    allow("User:eve", ACL_DESCRIBE, ACL_DELEGATION_TOKEN, wire_str_dup(&arena, k->token_id));
    assert_int_equal(describe(eve, NULL)->tokens.count, 1);
    allow("User:eve", ACL_DESCRIBE_TOKENS, ACL_USER, "User:ann");
    assert_int_equal(describe(eve, NULL)->tokens.count, 2);
    const struct describe_delegation_token_response *none =
        raw_conn_call(ann, WIRE_DESCRIBE_DELEGATION_TOKEN, 1,
                      &(struct describe_delegation_token_request){0}, &arena);
    assert_int_equal(none->tokens.count, 0);
}

/* Kafka has no limit. */
static void the_limit_and_the_tokens_survive_a_failover(void **state)
{
    (void)state;
    const char *long_name = arena_printf(&arena, "%0600d", 0);
    assert_int_equal(create(ann, NULL, arena_printf(&arena, "%032767d", 0), 0)->error_code,
                     KAFKA_POLICY_VIOLATION);
    token *twice = create(ann, NULL, long_name, 0);
    token *k = create(ann, NULL, NULL, 0);
    assert_int_equal(create(ann, NULL, long_name, 0)->error_code, KAFKA_POLICY_VIOLATION);
    assert_int_equal(create(ann, NULL, NULL, 0)->error_code, KAFKA_NONE);
    assert_non_null(strstr((const char *)lines.data, "raise delegation.token.max.per.principal"));
    int32_t previous = brokers_active_controller(t);
    brokers_stop(t, previous);
    brokers_start(t, previous); /* It loads the tokens from a snapshot. */
    assert_int_not_equal(brokers_active_controller(t), previous);
    assert_int_equal(try_login(previous, login_of(k, "SCRAM-SHA-512")), KAFKA_NONE);
    assert_int_equal(create(ann, NULL, NULL, 0)->error_code, KAFKA_POLICY_VIOLATION);
    assert_int_equal(create(bob, NULL, NULL, 0)->error_code, KAFKA_NONE);
    assert_int_equal(expire(ann, twice, -1)->error_code, KAFKA_NONE);
    assert_int_equal(create(ann, NULL, long_name, 0)->error_code, KAFKA_NONE);
}

static int16_t block(struct raw_conn *c, const char *principal, bool unblock)
{
    const struct block_principal_response *response = raw_conn_call(
        c, WIRE_BLOCK_PRINCIPAL, 0,
        &(struct block_principal_request){wire_str(principal), unblock, false}, &arena);
    brokers_run(t, 1000);
    return response->error_code;
}

static const struct list_blocked_principals_response *list_blocked(struct raw_conn *c)
{
    return raw_conn_call(c, WIRE_LIST_BLOCKED_PRINCIPALS, 0,
                         &(struct list_blocked_principals_request){0}, &arena);
}

static void a_block_ends_connections_and_tokens(void **state)
{
    (void)state;
    allow("User:ann", ACL_ALTER, ACL_CLUSTER, "kafka-cluster");
    allow("User:eve", ACL_CREATE_TOKENS, ACL_USER, "User:ann");
    allow("User:eve", ACL_READ, ACL_TOPIC, "t");
    brokers_create_topic(t, "t");
    struct client_credentials_options logins[] = {
        login_of(create(eve, "ann", NULL, 0), "SCRAM-SHA-256"),
        login_of(create(eve, NULL, NULL, 0), "SCRAM-SHA-256"),
        {.mechanism = "PLAIN", .user = "eve", .password = "p"}};
    struct raw_conn *conns[3];
    for (int i = 0; i < 3; i++) {
        conns[i] = raw_conn_new_at(brokers_get(t, brokers_leader(t, "t")), SASL_PORT);
        assert_int_equal(log_in(conns[i], logins[i])->error_code, KAFKA_NONE);
    }
    assert_int_equal(block(conns[0], "User:eve", false), KAFKA_POLICY_VIOLATION);
    /* One connection is in the middle of a re-authentication, and one has a delayed request. */
    raw_conn_call(conns[1], WIRE_SASL_HANDSHAKE, 1,
                  &(struct sasl_handshake_request){wire_str("SCRAM-SHA-256")}, &arena);
    raw_conn_send(conns[2], WIRE_FETCH, 12, new_fetch_request(&arena, 0, 20000, 1));
    brokers_run(t, 100);
    assert_int_equal(block(ann, "User:eve", false), KAFKA_NONE);
    assert_true(eve->closed && !ann->closed && !bob->closed);
    assert_non_null(strstr((const char *)lines.data, " blocked User:eve\n"));
    assert_int_equal(list_blocked(ann)->unconfirmed_nodes.count, 0);
    int32_t active = brokers_active_controller(t);
    for (int i = 0; i < 3; i++) {
        assert_true(conns[i]->closed && conns[i]->received == conns[i]->consumed);
        raw_conn_free(conns[i]);
    }
    brokers_kill(t, active);
    brokers_run(t, 10000);
    assert_int_equal(list_blocked(ann)->unconfirmed_nodes.count, 1);
    assert_int_equal(list_blocked(ann)->unconfirmed_nodes.items[0], active);
    brokers_start(t, active);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(try_login(active, logins[i]), KAFKA_SASL_AUTHENTICATION_FAILED);
    }
    assert_int_equal(block(ann, "User:eve", true), KAFKA_NONE);
    assert_int_equal(try_login(active, logins[0]), KAFKA_NONE);
}

static void a_block_needs_rights_and_spares_the_cluster(void **state)
{
    (void)state;
    assert_int_equal(list_blocked(ann)->error_code, KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    allow("User:ann", ACL_DESCRIBE, ACL_CLUSTER, "kafka-cluster");
    assert_int_equal(list_blocked(ann)->error_code, KAFKA_NONE);
    assert_int_equal(block(ann, "User:eve", false), KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    allow("User:ann", ACL_ALTER, ACL_CLUSTER, "kafka-cluster");
    assert_int_equal(block(ann, "User:ann", false), KAFKA_POLICY_VIOLATION);
    assert_int_equal(block(ann, "User:ANONYMOUS", false), KAFKA_POLICY_VIOLATION);
    assert_int_equal(block(ann, "User:*", false), KAFKA_INVALID_REQUEST);
    assert_int_equal(block(ann, "eve", false), KAFKA_INVALID_REQUEST);
    assert_int_equal(block(ann, "User:eve", false), KAFKA_NONE);
    struct controller *controller =
        brokers_get(t, brokers_active_controller(t))->broker->controller;
    struct record_list records = {0};
    struct register_broker_record older;
    wire_defaults(&wire_register_broker_record, &older);
    older.broker_id = 9;
    record_list_add(&records, RECORD_REGISTER_BROKER,
                    image_broker_record_version(controller->image), &older);
    assert_int_equal(controller_append(controller, &records, true), ERR_NONE);
    record_list_free(&records);
    assert_int_equal(list_blocked(ann)->unconfirmed_nodes.count, 1);
    assert_int_equal(block(ann, "User:bob", false), KAFKA_UNSUPPORTED_VERSION);
    assert_int_equal(block(ann, "User:eve", true), KAFKA_NONE);
}

static void a_block_stops_requests_that_are_on_their_way(void **state)
{
    (void)state;
    allow("User:*", ACL_ALTER, ACL_CLUSTER, "kafka-cluster");
    /* The broker of these users applies no more metadata, so only the controller can refuse them.
     */
    quorum_pause_delivery(brokers_get(t, via)->broker->quorum, true);
    raw_conn_send(ann, WIRE_BLOCK_PRINCIPAL, 0,
                  &(struct block_principal_request){.principal = wire_str("User:bob")});
    block(bob, "User:ann", false);
    assert_int_equal(list_blocked(eve)->principals.count, 1);
    assert_int_equal(list_blocked(eve)->unconfirmed_nodes.count, 1);
    struct raw_conn *admin = raw_conn_new(brokers_get(t, via));
    assert_int_equal(block(admin, "User:eve", false), KAFKA_NONE);
    assert_int_not_equal(block(eve, "User:eve", true), KAFKA_NONE);
    assert_non_null(strstr((const char *)lines.data, "Envelope request: User:eve is blocked"));
    raw_conn_free(admin);
}

static void former_nodes_make_room_for_the_principals_of_new_ones(void **state)
{
    (void)state;
    struct controller *controller =
        brokers_get(t, brokers_active_controller(t))->broker->controller;
    for (int id = 1; stored_table_room(controller->image, STORED_NODE_PRINCIPALS) > 0;) {
        struct record_list records = {0};
        size_t room = stored_table_room(controller->image, STORED_NODE_PRINCIPALS);
        while (records.count < MIN(room, 1000)) {
            stored_table_put(&records, STORED_NODE_PRINCIPALS, arena_printf(&arena, "%d 9", id++),
                             &(struct stored_text){wire_str("User:node")});
        }
        assert_int_equal(controller_append(controller, &records, true), ERR_NONE);
        record_list_free(&records);
    }
    brokers_run(t, 2000);
    assert_true(stored_table_room(controller->image, STORED_NODE_PRINCIPALS) > 0);
    assert_non_null(stored_table_find(controller->image, STORED_NODE_PRINCIPALS, "1 9"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(times_follow_the_settings),
        TEST(a_token_logs_in_as_its_owner_until_it_expires),
        cmocka_unit_test(forwarding_keeps_the_token_flag),
        TEST(rights_decide_what_a_client_creates_and_sees),
        TEST(the_limit_and_the_tokens_survive_a_failover),
        TEST(a_block_ends_connections_and_tokens),
        TEST(a_block_needs_rights_and_spares_the_cluster),
        TEST(a_block_stops_requests_that_are_on_their_way),
        SLOW_TEST(TEST(former_nodes_make_room_for_the_principals_of_new_ones)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
