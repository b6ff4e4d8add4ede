/* Tests the rights and limits of DescribeBackup. test_backup_objects.c tests its answers. */
#include "broker/security/authorizer.h"
#include "common/wire/backup.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/describe_backup.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/support/test_main.h"

static const struct describe_backup_request REQUEST = {.key_prefix = {"old/", 4}};
static struct arena arena;

static void expect_error(struct raw_conn *c, int16_t error)
{
    const struct describe_backup_response *r =
        raw_conn_call(c, WIRE_DESCRIBE_BACKUP, 0, &REQUEST, &arena);
    assert_int_equal(r->error_code, error);
    assert_int_equal(r->problems.count, error == KAFKA_NONE);
    assert_true(error != KAFKA_NONE || r->problems.items[0].kind == BACKUP_FOREIGN);
    raw_conn_free(c);
    arena_free(&arena);
}

static void test_alter_is_required(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(
        1, (const char *[]){
               "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
               "super.users=User:ANONYMOUS", NULL});
    struct raw_conn *admin = raw_conn_new(b);
    for (int may_alter = 0; may_alter <= 1; may_alter++) {
        struct create_acls_request_creation acl = {
            ACL_CLUSTER,   wire_str("kafka-cluster"),
            ACL_LITERAL,   wire_str("User:alice"),
            wire_str("*"), may_alter ? ACL_ALTER : ACL_DESCRIBE,
            ACL_ALLOW};
        raw_conn_call(admin, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}}, &arena);
        /* This broker has no object store. */
        expect_error(raw_conn_new_as(b, 9092, "alice"),
                     may_alter ? KAFKA_INVALID_REQUEST : KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    }
    raw_conn_free(admin);
    one_broker_free(b);
}

static void test_queries_are_limited_and_cancelled(void **state)
{
    (void)state;
    struct three_brokers *t = tiered_brokers_new(1, 1, NULL);
    struct one_broker *b = brokers_get(t, 1);
    sim_store_put(b->sim, "old/barnabas.backup/c/cluster/0000000000000000000-000000000",
                  "not a description", 17);
    sim_store_set_fault(b->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_LIST,
                                                         .key_part = "hung/",
                                                         .hangs = true});
    struct raw_conn *waiting[] = {raw_conn_new(b), raw_conn_new(b)};
    for (int i = 0; i < 2; i++) {
        raw_conn_send(waiting[i], WIRE_DESCRIBE_BACKUP, 0,
                      &(struct describe_backup_request){.key_prefix = wire_str("hung/")});
    }
    brokers_run(t, 500);
    expect_error(raw_conn_new(b), KAFKA_THROTTLING_QUOTA_EXCEEDED);
    raw_conn_free(waiting[0]);
    brokers_run(t, 500);
    expect_error(raw_conn_new(b), KAFKA_NONE);
    raw_conn_free(waiting[1]);
    three_brokers_free(t); /* A query is still running. */
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_alter_is_required),
                                       cmocka_unit_test(test_queries_are_limited_and_cancelled)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
