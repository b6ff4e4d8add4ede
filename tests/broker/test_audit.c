/* Tests the audit log. Apache Kafka has none, so the expected lines are those of audit.md. */
#include "broker/controller/controller_internal.h"
#include "broker/env/audit.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/add_raft_voter.h"
#include "common/wire/messages/alter_client_quotas.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/alter_replica_log_dirs.h"
#include "common/wire/messages/alter_user_scram_credentials.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_delete.h"
#include "common/wire/messages/remove_raft_voter.h"
#include "common/wire/messages/update_features.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/support/test_main.h"

#define AUTHORIZER  "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
#define SUPER_USERS "super.users=User:ANONYMOUS"
#define CLIENT      "User:ANONYMOUS at 10.0.0.2 "

static struct arena arena;
static struct bytes lines;

static void keep_line(void *ctx, const struct logger_record *record)
{
    (void)ctx;
    if (strncmp(record->message, "audit", strlen("audit")) == 0) {
        bytes_printf(&lines, "%s\n", record->message);
    }
}

/* The log level ERROR does not hide audit lines. */
static struct one_broker *capture(struct one_broker *b)
{
    *b->broker->env->logger = (struct logger){.level = LOGGER_ERROR, .sink = keep_line};
    lines.size = 0;
    bytes_printf(&lines, "%s", "");
    return b;
}

static int count_lines(const char *text)
{
    int count = 0;
    for (const char *at = (const char *)lines.data; (at = strstr(at, text)) != NULL; at++) {
        count++;
    }
    return count;
}

static struct create_acls_request *new_acls(int32_t count, int name_bytes)
{
    struct create_acls_request *request = request_new(WIRE_CREATE_ACLS, &arena);
    ALLOC_ITEMS(&arena, request->creations, count);
    for (int32_t i = 0; i < count; i++) {
        request->creations.items[i] = (struct create_acls_request_creation){
            ACL_TOPIC,     wire_str(arena_printf(&arena, "%0*d", name_bytes, i)),
            ACL_LITERAL,   wire_str("User:alice"),
            wire_str("*"), ACL_READ,
            ACL_ALLOW};
    }
    return request;
}

static int16_t create_acls(struct raw_conn *c, const struct create_acls_request *request)
{
    struct create_acls_response *out = raw_conn_call(c, WIRE_CREATE_ACLS, 3, request, &arena);
    return out->results.items[0].error_code;
}

static enum err append_too_large(void *ctx, int32_t epoch, const struct controller_record *records,
                                 size_t count, int64_t *last_offset, struct err_text *text)
{
    (void)ctx, (void)epoch, (void)records, (void)count, (void)text;
    *last_offset = -1;
    return ERR_TOO_LARGE;
}

static void test_only_effective_changes_are_named_in_full(void **state)
{
    (void)state;
    struct one_broker *b =
        capture(one_broker_new(1, (const char *[]){AUTHORIZER, SUPER_USERS, NULL}));
    struct raw_conn *c = raw_conn_new(b);
    struct controller_writer *writer = &b->broker->controller->writer;
    const struct controller_writer original = *writer;
    writer->append = append_too_large;
    assert_int_equal(create_acls(c, new_acls(3, 1)), KAFKA_POLICY_VIOLATION);
    *writer = original;
    assert_int_equal(count_lines("\n"), 0);

    for (int repeat = 0; repeat < 2; repeat++) {
        assert_int_equal(create_acls(c, new_acls(150, 2000)), KAFKA_NONE);
        assert_int_equal(count_lines("audit: " CLIENT "created the ACL"), 150);
        assert_int_equal(count_lines("0149\"\n"), 1);
    }
    raw_conn_free(c);
    one_broker_free(b);
}

static void test_deleted_records(void **state)
{
    (void)state;
    enum { TOPICS = 150 };
    struct one_broker *b = capture(one_broker_new(2, NULL));
    struct raw_conn *c = raw_conn_new(b);
    raw_conn_call(c, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 10), &arena);
    struct delete_records_request_partition partition = {.offset = 1};
    struct delete_records_request request = {.timeout_ms = 1000};
    ALLOC_ITEMS(&arena, request.topics, TOPICS);
    for (int i = 0; i < TOPICS; i++) {
        request.topics.items[i] = (struct delete_records_request_topic){
            wire_str(i < TOPICS - 2 ? "absent" : "t"), {&partition, 1}};
    }
    raw_conn_call(c, WIRE_DELETE_RECORDS, 2, &request, &arena);
    assert_string_equal((const char *)lines.data,
                        "audit: " CLIENT "deleted the records of t-0 below offset 1\n");
    raw_conn_free(c);
    one_broker_free(b);
}

static void commit_offset(struct raw_conn *c, const char *group)
{
    struct offset_commit_request_partition partition = {.committed_metadata = WIRE_STR_NULL};
    struct offset_commit_request_topic topic = {.name = wire_str("t"),
                                                .partitions = {&partition, 1}};
    struct offset_commit_request *request = request_new(WIRE_OFFSET_COMMIT, &arena);
    request->group_id = wire_str(group);
    request->topics.items = &topic;
    request->topics.count = 1;
    struct offset_commit_response *out = raw_conn_call(c, WIRE_OFFSET_COMMIT, 8, request, &arena);
    assert_int_equal(out->topics.items[0].partitions.items[0].error_code, KAFKA_NONE);
}

static void test_groups_and_a_client_that_disconnects(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(3, NULL);
    struct raw_conn *c = raw_conn_new(b);
    raw_conn_call(c, WIRE_FIND_COORDINATOR, 0,
                  &(struct find_coordinator_request){.key = wire_str("a")}, &arena);
    one_broker_run(b, 5000);
    commit_offset(c, "a");
    commit_offset(c, "b");
    capture(b);
    struct offset_delete_request_partition partitions[] = {{0}, {1}};
    struct offset_delete_request_topic topic = {wire_str("t"), {partitions, 2}};
    raw_conn_call(c, WIRE_OFFSET_DELETE, 0,
                  &(struct offset_delete_request){wire_str("a"), {&topic, 1}}, &arena);
    assert_string_equal((const char *)lines.data,
                        "audit: " CLIENT "deleted from group a the offset of t-0\n");

    capture(b);
    struct wire_str groups[] = {wire_str("absent"), wire_str("b")};
    raw_conn_send(c, WIRE_DELETE_GROUPS, 2, &(struct delete_groups_request){{groups, 2}});
    env_close(sim_node_env(b->client), c->conn, true);
    c->closed = true;
    one_broker_run(b, 1000);
    assert_string_equal((const char *)lines.data, "audit: " CLIENT "deleted group b\n");
    raw_conn_free(c);
    one_broker_free(b);
}

static void test_change_without_a_majority_is_unconfirmed(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(4, THREE_BROKERS);
    int32_t active = brokers_active_controller(t);
    struct raw_conn *c = raw_conn_new(capture(brokers_get(t, active)));
    brokers_kill(t, active % 3 + 1);
    brokers_kill(t, (active + 1) % 3 + 1);
    struct create_topics_request_topic topic = {
        .name = wire_str("new"), .num_partitions = 1, .replication_factor = 1};
    raw_conn_send(c, WIRE_CREATE_TOPICS, 7, &(struct create_topics_request){.topics = {&topic, 1}});
    brokers_run(t, 20);
    assert_int_equal(count_lines("\n"), 0);
    raw_conn_free(c);
    brokers_run(t, 20000);
    assert_int_equal(count_lines("\n"), 1);
    assert_int_equal(count_lines("audit (unconfirmed): User:ANONYMOUS"), 1);
    three_brokers_free(t);
}

static void set_config(struct raw_conn *c)
{
    struct incremental_alter_configs_request_config configs[] = {
        {wire_str("retention.ms"), 0, wire_str("86400000")},
        {wire_str("segment.ms"), 1, WIRE_STR_NULL}};
    struct incremental_alter_configs_request_resource resource = {
        IMAGE_RESOURCE_TOPIC, wire_str("t"), {configs, 2}};
    raw_conn_call(c, WIRE_INCREMENTAL_ALTER_CONFIGS, 1,
                  &(struct incremental_alter_configs_request){.resources = {&resource, 1}}, &arena);
}

static void set_quota(struct raw_conn *c)
{
    struct alter_client_quotas_request_entity entity = {wire_str("user"), wire_str("bob")};
    struct alter_client_quotas_request_op op = {wire_str("producer_byte_rate"), 1024, false};
    struct alter_client_quotas_request_entry entry = {{&entity, 1}, {&op, 1}};
    raw_conn_call(c, WIRE_ALTER_CLIENT_QUOTAS, 1,
                  &(struct alter_client_quotas_request){.entries = {&entry, 1}}, &arena);
}

static void set_credential(struct raw_conn *c)
{
    static const uint8_t zeros[32];
    struct alter_user_scram_credentials_request_upsertion user = {
        wire_str("bob"), 1, 4096, {zeros, 8}, {zeros, sizeof zeros}};
    raw_conn_call(c, WIRE_ALTER_USER_SCRAM_CREDENTIALS, 0,
                  &(struct alter_user_scram_credentials_request){.upsertions = {&user, 1}}, &arena);
}

static void reassign(struct raw_conn *c)
{
    struct alter_partition_reassignments_request_partition partition = {
        .replicas = {(int32_t[]){2, 1}, 2}};
    struct alter_partition_reassignments_request_topic topic = {wire_str("t"), {&partition, 1}};
    raw_conn_call(c, WIRE_ALTER_PARTITION_REASSIGNMENTS, 1,
                  &(struct alter_partition_reassignments_request){
                      .allow_replication_factor_change = true, .topics = {&topic, 1}},
                  &arena);
}

static void elect_preferred(struct raw_conn *c)
{
    raw_conn_call(c, WIRE_ELECT_LEADERS, 2,
                  &(struct elect_leaders_request){.topic_partitions.count = -1}, &arena);
}

static void move_to_dir(struct raw_conn *c)
{
    struct alter_replica_log_dirs_request_topic topic = {wire_str("t"), {&(int32_t){0}, 1}};
    struct alter_replica_log_dirs_request_dir dir = {wire_str("/data/b"), {&topic, 1}};
    raw_conn_call(c, WIRE_ALTER_REPLICA_LOG_DIRS, 2,
                  &(struct alter_replica_log_dirs_request){{&dir, 1}}, &arena);
}

static struct uuid voter_directory_id;

static void remove_voter(struct raw_conn *c)
{
    raw_conn_call(c, WIRE_REMOVE_RAFT_VOTER, 0,
                  &(struct remove_raft_voter_request){WIRE_STR_NULL, 3, voter_directory_id},
                  &arena);
}

static void add_voter(struct raw_conn *c)
{
    struct add_raft_voter_request *request = request_new(WIRE_ADD_RAFT_VOTER, &arena);
    request->cluster_id = WIRE_STR_NULL;
    request->timeout_ms = 5000;
    request->voter_id = 3;
    request->voter_directory_id = voter_directory_id;
    ALLOC_ITEMS(&arena, request->listeners, 1);
    request->listeners.items[0] = (struct add_raft_voter_request_listener){
        wire_str("CONTROLLER"), wire_str("10.0.0.3"), 9093};
    raw_conn_call(c, WIRE_ADD_RAFT_VOTER, 0, request, &arena);
}

static void test_erasure_of_restore_points_is_named(void **state)
{
    (void)state;
    static const struct {
        const char *topic; /* "" stands for the cluster's default. */
        const char *key;
        const char *value;
        const char *clause; /* NULL if nothing is erased. */
    } steps[] = {
        {"t", "remote.backup.target.ms", "600000", NULL},
        {"", "remote.backup.history.ms", "86400000", "erases the older restore points of the"},
        {"t", "remote.backup.history.ms", "172800000", NULL},
        {"t", "remote.backup.history.ms", "0", "erases the topic's older restore points"},
        {"t", "remote.log.delete.on.disable", "true", NULL},
        {"t", "remote.backup.target.ms", "-1", "ends the topic's backup"},
        {"", "remote.backup.history.ms", NULL, "beyond the remaining default"},
        {"", "remote.backup.target.ms", "600000", NULL},
        {"t", "remote.backup.target.ms", NULL, NULL},
        {"", "remote.backup.target.ms", "-1", "ends the backups of the topics"},
    };
    struct three_brokers *t = tiered_brokers_new(1, ONE_BROKER, NULL);
    brokers_create_topic(t, "t");
    FOR_EACH(step, steps, ARRAY_LENGTH(steps)) {
        capture(brokers_get(t, 1));
        brokers_set_config(t, step->topic[0] != '\0' ? IMAGE_RESOURCE_TOPIC : IMAGE_RESOURCE_BROKER,
                           step->topic, step->key, step->value);
        assert_int_equal(count_lines("User:ANONYMOUS"), 1);
        assert_int_equal(count_lines(step->clause != NULL ? step->clause : "; that "),
                         step->clause != NULL);
    }
    three_brokers_free(t);
}

/* Each change has one line in the whole cluster, and the line has no secret. */
static void test_administrative_changes(void **state)
{
    (void)state;
    static const struct {
        void (*change)(struct raw_conn *c);
        const char *line;
    } cases[] = {
        {set_config,
         "changed the configs of topic \"t\": set retention.ms=86400000 (was the default)"},
        {set_quota, "set the quota producer_byte_rate=1024 of user 'bob'"},
        {set_credential, "set the SCRAM-SHA-256 credential of user 'bob'"},
        {reassign, "reassigned t-0 to brokers 2,1 (was 1,2)"},
        {elect_preferred, "requested broker 2 as the leader of t-0 in a preferred election"},
        {move_to_dir, "assigned t-0 to the log directory /data/b"},
        {remove_voter, "removed voter 3"},
        {add_voter, "added voter 3"},
    };
    struct three_brokers *t = three_brokers_new(6, THREE_BROKERS);
    struct raw_conn *c = raw_conn_new(brokers_get(t, 1));
    struct create_topics_request_assignment assignment = {0, {(int32_t[]){1, 2}, 2}};
    struct create_topics_request_topic topic = {wire_str("t"), -1, -1,
                                                .assignments = {&assignment, 1}};
    raw_conn_call(c, WIRE_CREATE_TOPICS, 7, &(struct create_topics_request){.topics = {&topic, 1}},
                  &arena);
    brokers_run(t, 5000);
    struct update_features_request_feature_update dynamic_voters = {
        .feature = wire_str("kraft.version"), .max_version_level = 1, .upgrade_type = 1};
    raw_conn_call(c, WIRE_UPDATE_FEATURES, 1,
                  &(struct update_features_request){.feature_updates = {&dynamic_voters, 1}},
                  &arena);
    brokers_run(t, 5000);
    voter_directory_id = *log_dir_id(server_metadata_dir(brokers_get(t, 3)->broker));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        for (int32_t id = 1; id <= THREE_BROKERS; id++) {
            capture(brokers_get(t, id));
        }
        cases[i].change(c);
        brokers_run(t, 5000);
        assert_string_equal((const char *)lines.data,
                            arena_printf(&arena, "audit: User:ANONYMOUS at %s %s\n",
                                         sim_node_host(t->client), cases[i].line));
    }
    raw_conn_free(c);
    three_brokers_free(t);
}

static size_t backlog;

static void add_to_backlog(struct audit_batch batch)
{
    backlog += batch.text.size;
    audit_discard(&batch);
}

static size_t backlog_bytes(void)
{
    return backlog;
}

static int64_t count_no_lines(void)
{
    return 0;
}

static void test_full_backlog_refuses_changes(void **state)
{
    (void)state;
    static const struct audit_output output = {add_to_backlog, backlog_bytes, 100, count_no_lines};
    struct one_broker *b = one_broker_new(
        5, (const char *[]){AUTHORIZER, SUPER_USERS, "metadata.max.idle.interval.ms=0", NULL});
    struct raw_conn *c = raw_conn_new(b);
    audit_set_output(&output);
    backlog = 100;
    assert_true(audit_is_backlogged(false));
    assert_int_equal(create_acls(c, new_acls(2, 1)), KAFKA_NONE); /* An administrator has more. */
    assert_int_equal(create_acls(c, new_acls(3, 1)), KAFKA_POLICY_VIOLATION);

    size_t before = backlog;
    int64_t offset = image_offset(b->broker->image);
    int count = 0;
    const struct api_row *rows = api_table(&count);
    for (const struct api_row *row = rows; row < rows + count; row++) {
        const struct wire_api *api = wire_api_of(row->key);
        for (int16_t version = wire_message_min(api->request);
             row->access[0].audit && version <= wire_api_advertised_max(api); version++) {
            void *request = request_new(row->key, &arena);
            request_fill(b, row->key, version, request, &arena);
            raw_conn_call(c, row->key, version, request, &arena);
        }
    }
    assert_int_equal(backlog, before);
    assert_int_equal(image_offset(b->broker->image), offset);
    backlog = 0;
    assert_int_equal(create_acls(c, new_acls(3, 1)), KAFKA_NONE);
    audit_set_output(NULL);
    raw_conn_free(c);
    one_broker_free(b);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_effective_changes_are_named_in_full),
        cmocka_unit_test(test_deleted_records),
        cmocka_unit_test(test_groups_and_a_client_that_disconnects),
        cmocka_unit_test(test_change_without_a_majority_is_unconfirmed),
        cmocka_unit_test(test_administrative_changes),
        cmocka_unit_test(test_erasure_of_restore_points_is_named),
        cmocka_unit_test(test_full_backlog_refuses_changes),
    };
    int failures = cmocka_run_group_tests(tests, NULL, NULL);
    bytes_free(&lines);
    arena_free(&arena);
    return failures;
}
