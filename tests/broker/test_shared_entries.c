/* AlterSharedEntry and ListSharedEntries on simulated nodes. The expected values are those of their
 * schemas. */
#include "broker/controller/controller.h"
#include "broker/controller/shared/fair_share.h"
#include "broker/metadata/shared_rows.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/alter_shared_entry.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/list_shared_entries.h"
#include "tests/broker/node_fixture.h"
#include "tests/support/test_main.h"

enum { SETTLE_MS = 15000, MINUTE_MS = 60000, VOTERS = 3 };
static const int64_t DAY_MS = 86400000;

static struct one_broker *broker;
static struct raw_conn *admin, *ann, *bob, *viewer;
static struct arena arena;
static struct bytes audit_lines;
static int64_t version; /* Of the last response. */
static const char *refusal;

static void keep_audit_line(UNUSED void *ctx, const struct logger_record *record)
{
    if (starts_with(record->message, "audit") && strstr(record->message, " shared ") != nullptr) {
        bytes_printf(&audit_lines, "%s\n", record->message);
    }
}

static void add_acl(const char *principal, int8_t permission, enum acl_operation operation,
                    enum acl_resource_type type, const char *prefix)
{
    struct create_acls_request_creation acl = {
        (int8_t)type,        wire_str(prefix), type == ACL_CLUSTER ? ACL_LITERAL : ACL_PREFIXED,
        wire_str(principal), wire_str("*"),    (int8_t)operation,
        permission};
    const struct create_acls_response *response = raw_conn_call(
        admin, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){.creations = {&acl, 1}}, &arena);
    assert_int_equal(response->results.items->error_code, KAFKA_NONE);
}

static void allow(const char *principal, enum acl_operation operation, enum acl_resource_type type,
                  const char *prefix)
{
    add_acl(principal, ACL_ALLOW, operation, type, prefix);
}

/* Ann and Bob may alter the topics "t...", and only Ann "secret...". The viewer describes "t...".
 */
static int setup(UNUSED void **state)
{
    broker = one_broker_new(
        1, (const char *[]){
               "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
               "super.users=User:ANONYMOUS", "deleted.topic.retention.ms=86400000",
               "clock.trust.delay.ms=180000", nullptr});
    *broker->broker->env->logger = (struct logger){.level = LOGGER_ERROR, .sink = keep_audit_line};
    bytes_printf(&audit_lines, "%s", "");
    admin = raw_conn_new(broker);
    ann = raw_conn_new_as(broker, 9092, "ann");
    bob = raw_conn_new_as(broker, 9092, "bob");
    viewer = raw_conn_new_as(broker, 9092, "viewer");
    allow("User:ann", ACL_ALTER, ACL_TOPIC, "t");
    allow("User:ann", ACL_ALTER, ACL_TOPIC, "secret");
    allow("User:bob", ACL_ALTER, ACL_TOPIC, "t");
    allow("User:viewer", ACL_DESCRIBE, ACL_TOPIC, "t");
    return 0;
}

static int teardown(UNUSED void **state)
{
    struct raw_conn *conns[] = {admin, ann, bob, viewer};
    FOR_EACH(conn, conns, ARRAY_LENGTH(conns)) {
        raw_conn_free(*conn);
    }
    one_broker_free(broker);
    arena_free(&arena);
    bytes_free(&audit_lines);
    return 0;
}

static enum kafka_error send_request(struct raw_conn *c, struct alter_shared_entry_request request)
{
    request.timeout_ms = SETTLE_MS;
    const struct alter_shared_entry_response *response =
        raw_conn_call(c, WIRE_ALTER_SHARED_ENTRY, 0, &request, &arena);
    refusal = wire_str_dup(&arena, response->error_message);
    version = response->error_code == KAFKA_NONE ? response->version : version;
    return response->error_code;
}

static struct alter_shared_entry_request new_entry(enum shared_kind kind, const char *id,
                                                   enum acl_resource_type type, const char *name)
{
    static int64_t run_count;
    struct alter_shared_entry_request request = {.id = wire_str(id),
                                                 .run_id = ++run_count,
                                                 .login = wire_str("login"),
                                                 .kind = (int8_t)kind,
                                                 .summary = wire_str("first")};
    *PUSH_ITEM(&arena, request.objects) =
        (struct alter_shared_entry_request_object){(int8_t)type, wire_str(name), 1 << ACL_ALTER};
    return request;
}

static struct alter_shared_entry_request new_change(const char *id, const char *topic,
                                                    int32_t body_bytes)
{
    struct alter_shared_entry_request request = new_entry(SHARED_CHANGE, id, ACL_TOPIC, topic);
    uint8_t *body = arena_alloc(&arena, (size_t)body_bytes + 1);
    for (int32_t i = 0; i < body_bytes; i++) {
        body[i] = (uint8_t)(i % 251);
    }
    request.body = (struct wire_bytes){body, body_bytes};
    return request;
}

/* A write of another run, which keeps the body. */
static struct alter_shared_entry_request new_update(const char *id, bool holds_lease)
{
    struct alter_shared_entry_request request = new_change(id, "", 0);
    request.objects.count = 0;
    request.body.size = -1;
    request.summary = wire_str("later");
    request.expected_version = version;
    request.holds_lease = holds_lease;
    return request;
}

static enum kafka_error renew(struct raw_conn *c, struct alter_shared_entry_request request)
{
    request.operation = SHARED_RENEW;
    return send_request(c, request);
}

static enum kafka_error delete_entry(struct raw_conn *c, const char *id)
{
    return send_request(c, (struct alter_shared_entry_request){.operation = SHARED_DELETE,
                                                               .id = wire_str(id),
                                                               .expected_version = version});
}

static const struct list_shared_entries_response *list(struct raw_conn *c, const char *id)
{
    struct list_shared_entries_request request = {.id = wire_str(id), .known_version = -1};
    return raw_conn_call(c, WIRE_LIST_SHARED_ENTRIES, 0, &request, &arena);
}

static const struct list_shared_entries_response_entry *read_entry(struct raw_conn *c,
                                                                   const char *id)
{
    const struct list_shared_entries_response *response = list(c, id);
    assert_int_equal(response->entries.count, 1);
    return response->entries.items;
}

static const char *list_ids(struct raw_conn *c)
{
    const char *ids = "";
    const struct list_shared_entries_response *response = list(c, nullptr);
    FOR_EACH_ITEM(entry, response->entries) {
        ids = arena_printf(&arena, "%s%.*s ", ids, (int)entry->id.size, entry->id.data);
    }
    return ids;
}

static const struct image *image(void)
{
    return controller_image(broker->broker->controller);
}

static void test_the_broker_names_every_writer(UNUSED void **state)
{
    assert_int_equal(send_request(ann, new_change("c", "t", 3)), KAFKA_NONE);
    struct alter_shared_entry_request forged = new_change("c", "t", 5);
    forged.expected_version = version;
    assert_int_equal(send_request(bob, forged), KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    assert_int_equal(send_request(bob, new_update("c", true)), KAFKA_NONE);
    auto entry = read_entry(viewer, "c");
    assert_true(wire_str_is(entry->author.principal, "User:ann"));
    assert_true(wire_str_is(entry->author.host, "10.0.0.2"));
    assert_true(wire_str_is(entry->editor.principal, "User:bob"));
    assert_true(wire_str_is(entry->summary, "later"));
    assert_int_equal(entry->body.size, 3);
    assert_in_range(entry->expires_ms - entry->editor.time_ms, 30 * DAY_MS, 30 * DAY_MS + 1000);
    assert_int_equal(send_request(ann, new_entry(SHARED_MUTE, "m", ACL_TOPIC, "t")), KAFKA_NONE);
    assert_int_equal(delete_entry(bob, "m"), KAFKA_NONE);
    assert_string_equal((const char *)audit_lines.data,
                        "audit: User:ann at 10.0.0.2 stored the shared change c\n"
                        "audit: User:bob at 10.0.0.2 took over the shared change c\n"
                        "audit: User:ann at 10.0.0.2 stored the shared mute m on topic t\n"
                        "audit: User:bob at 10.0.0.2 deleted the shared mute m on topic t\n");
}

static void test_a_change_needs_its_rights(UNUSED void **state)
{
    assert_int_equal(send_request(viewer, new_change("v", "t", 0)),
                     KAFKA_TOPIC_AUTHORIZATION_FAILED);
    struct alter_shared_entry_request harmless = new_change("v", "t", 0);
    harmless.objects.items->operations = 1 << ACL_DESCRIBE;
    assert_int_equal(send_request(viewer, harmless), KAFKA_INVALID_REQUEST);

    /* The hidden object is beyond those that a listing returns, and in a later part. */
    struct alter_shared_entry_request wide = new_change("wide", "t", 0);
    for (int i = 0; i <= 1000; i++) {
        *PUSH_ITEM(&arena, wide.objects) = (struct alter_shared_entry_request_object){
            ACL_TOPIC, wire_str(i < 1000 ? "t-with-a-long-name" : "secret"), 1 << ACL_ALTER};
    }
    assert_int_equal(send_request(bob, wide), KAFKA_TOPIC_AUTHORIZATION_FAILED);
    assert_string_equal(refusal, "the change needs Alter on Topic:secret");
    assert_int_equal(send_request(ann, wide), KAFKA_NONE);
    assert_int_equal(send_request(bob, new_update("wide", true)), KAFKA_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(delete_entry(bob, "wide"), KAFKA_TOPIC_AUTHORIZATION_FAILED);
    assert_null(strstr(refusal, "secret"));
    assert_int_equal(list(bob, "wide")->entries.count, 0);

    struct alter_shared_entry_request configs = new_change("configs", "t", 0);
    configs.objects.items->operations = 1 << ACL_ALTER_CONFIGS;
    assert_int_equal(send_request(admin, configs), KAFKA_NONE);
    struct alter_shared_entry_request creation = new_change("creation", "t2", 0);
    creation.objects.items->operations = 1 << ACL_CREATE;
    assert_int_equal(send_request(bob, creation), KAFKA_TOPIC_AUTHORIZATION_FAILED);
    allow("User:bob", ACL_CREATE, ACL_CLUSTER, "kafka-cluster");
    assert_int_equal(send_request(bob, creation), KAFKA_NONE);
    assert_int_equal(delete_entry(viewer, "creation"), KAFKA_TOPIC_AUTHORIZATION_FAILED);
    assert_string_equal(list_ids(viewer), "creation ");
    assert_string_equal(list_ids(ann), "creation wide ");
    allow("User:viewer", ACL_DESCRIBE_CONFIGS, ACL_TOPIC, "t");
    assert_string_equal(list_ids(viewer), "creation configs ");
}

static void test_an_author_needs_rights_too(UNUSED void **state)
{
    struct alter_shared_entry_request creation = new_change("creation", "new", 0);
    creation.objects.items->operations = 1 << ACL_CREATE;
    allow("User:ann", ACL_CREATE, ACL_CLUSTER, "kafka-cluster");
    assert_int_equal(send_request(ann, creation), KAFKA_NONE);
    assert_int_equal(send_request(ann, new_change("c", "secret", 0)), KAFKA_NONE);
    assert_int_equal(send_request(ann, new_entry(SHARED_MUTE, "m", ACL_TOPIC, "secret")),
                     KAFKA_NONE);
    assert_string_equal(list_ids(ann), "m c creation ");
    add_acl("User:ann", ACL_DENY, ACL_ALL, ACL_TOPIC, "secret");
    assert_string_equal(list_ids(ann), "creation ");
    assert_int_equal(delete_entry(ann, "m"), KAFKA_TOPIC_AUTHORIZATION_FAILED);
}

static void test_a_mute_or_note_needs_more_than_describe(UNUSED void **state)
{
    static const struct {
        enum acl_operation granted;
        enum acl_resource_type type;
        const char *name;
        enum kafka_error expected;
    } cases[] = {{ACL_DESCRIBE, ACL_GROUP, "a", KAFKA_GROUP_AUTHORIZATION_FAILED},
                 {ACL_READ, ACL_GROUP, "b", KAFKA_NONE},
                 {ACL_READ, ACL_TOPIC, "c", KAFKA_TOPIC_AUTHORIZATION_FAILED},
                 {ACL_WRITE, ACL_TOPIC, "d", KAFKA_NONE},
                 {ACL_ALTER, ACL_TOPIC, "e", KAFKA_NONE}};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        allow("User:viewer", c->granted, c->type, c->name);
        assert_int_equal(send_request(viewer, new_entry(SHARED_MUTE, c->name, c->type, c->name)),
                         c->expected);
    }
    assert_int_equal(send_request(viewer, new_entry(SHARED_NOTE, "n", ACL_CLUSTER, "1")),
                     KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    allow("User:viewer", ACL_ALTER, ACL_CLUSTER, "kafka-cluster");
    assert_int_equal(send_request(viewer, new_entry(SHARED_MUTE, "a", ACL_GROUP, "a")), KAFKA_NONE);
    assert_int_equal(send_request(viewer, new_entry(SHARED_MUTE, "z", ACL_GROUP, "hidden")),
                     KAFKA_GROUP_AUTHORIZATION_FAILED);
    assert_int_equal(send_request(viewer, new_entry(SHARED_NOTE, "n", ACL_CLUSTER, "1")),
                     KAFKA_NONE);
    assert_int_equal(send_request(admin, new_update("n", false)), KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(delete_entry(ann, "n"), KAFKA_CLUSTER_AUTHORIZATION_FAILED);
}

static void test_late_and_repeated_requests_overwrite_nothing(UNUSED void **state)
{
    struct alter_shared_entry_request first = new_change("c", "t", 1);
    struct alter_shared_entry_request second = first;
    second.sequence++;
    second.summary = wire_str("second");
    assert_int_equal(send_request(ann, first), KAFKA_NONE);
    int64_t first_version = version;
    assert_int_equal(send_request(ann, first), KAFKA_NONE);
    assert_int_equal(version, first_version);
    struct alter_shared_entry_request stale = new_update("c", false);
    assert_int_equal(send_request(bob, second), KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(send_request(ann, second), KAFKA_NONE);
    assert_int_equal(send_request(ann, first), KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(send_request(bob, stale), KAFKA_INVALID_UPDATE_VERSION);
    assert_true(wire_str_is(read_entry(ann, "c")->summary, "second"));
    assert_int_equal(delete_entry(bob, "c"), KAFKA_NONE);
    assert_int_equal(send_request(bob, stale), KAFKA_RESOURCE_NOT_FOUND);
    assert_int_equal(stored_table_count(image(), STORED_SHARED_PARTS), 0);
}

static void test_only_a_silent_run_is_taken_over(UNUSED void **state)
{
    struct alter_shared_entry_request held = new_change("c", "t", 1);
    held.holds_lease = true;
    assert_int_equal(send_request(ann, held), KAFKA_NONE);
    struct list_shared_entries_request poll = {.id = WIRE_STR_NULL,
                                               .known_version = list(ann, nullptr)->version};
    for (int i = 0; i < 3; i++) {
        one_broker_run(broker, SHARED_LEASE_MS / 2);
        assert_int_equal(send_request(bob, new_update("c", true)), KAFKA_FENCED_INSTANCE_ID);
        assert_int_equal(delete_entry(ann, "c"), KAFKA_FENCED_INSTANCE_ID);
        assert_int_equal(renew(bob, held), KAFKA_FENCED_INSTANCE_ID);
        assert_int_equal(renew(ann, held), KAFKA_NONE);
    }
    const struct list_shared_entries_response *polled =
        raw_conn_call(ann, WIRE_LIST_SHARED_ENTRIES, 0, &poll, &arena);
    assert_true(polled->is_unchanged && polled->entries.count == 0);

    one_broker_run(broker, SHARED_LEASE_MS + 2000);
    assert_int_equal(read_entry(bob, "c")->lease, SHARED_LEASE_LAPSED);
    assert_int_equal(renew(ann, held), KAFKA_NONE);
    assert_int_equal(read_entry(bob, "c")->lease, SHARED_LEASE_HELD);
    assert_int_equal(send_request(bob, new_update("c", true)), KAFKA_FENCED_INSTANCE_ID);
    one_broker_run(broker, SHARED_LEASE_MS + 2000);
    assert_int_equal(send_request(bob, new_update("c", true)), KAFKA_NONE);
    assert_int_equal(renew(ann, held), KAFKA_FENCED_INSTANCE_ID);
    held.sequence++;
    assert_int_equal(send_request(ann, held), KAFKA_INVALID_UPDATE_VERSION);
}

static void test_a_change_of_10000_topics_fits(UNUSED void **state)
{
    enum { TOPICS = 10000, BODY_BYTES = 400000 };
    struct alter_shared_entry_request request = new_change("c", "t", BODY_BYTES);
    for (int i = 1; i < TOPICS; i++) {
        *PUSH_ITEM(&arena, request.objects) = (struct alter_shared_entry_request_object){
            ACL_TOPIC, wire_str(arena_printf(&arena, "team-orders.payments.events.v2.%d", i)),
            1 << ACL_ALTER};
    }
    assert_int_equal(send_request(ann, request), KAFKA_NONE);
    auto entry = read_entry(viewer, "c");
    assert_int_equal(entry->objects.count, TOPICS);
    assert_int_equal(entry->body.size, BODY_BYTES);
    assert_memory_equal(entry->body.data, request.body.data, BODY_BYTES);
    entry = read_entry(viewer, nullptr);
    assert_true(entry->body.size < 0 && entry->object_count == TOPICS &&
                entry->objects.count == SHARED_LISTED_OBJECTS_MAX);

    struct alter_shared_entry_request smaller = new_change("c", "t", 1);
    smaller.expected_version = version;
    assert_int_equal(send_request(ann, smaller), KAFKA_NONE);
    assert_int_equal(stored_table_count(image(), STORED_SHARED_PARTS), 2);
    assert_int_equal(send_request(ann, new_change("d", "t", SHARED_ENTRY_MAX_BYTES / 2 - 100)),
                     KAFKA_MESSAGE_TOO_LARGE);
    assert_string_equal(list_ids(ann), "c ");
}

static void test_a_flood_displaces_only_its_own_entries(UNUSED void **state)
{
    enum { BODY_BYTES = 900000, ADMITTED = 9 };
    assert_int_equal(send_request(bob, new_change("bob", "t", 1)), KAFKA_NONE);
    assert_int_equal(send_request(ann, new_entry(SHARED_NOTE, "note", ACL_TOPIC, "t")), KAFKA_NONE);
    struct alter_shared_entry_request large = new_change("", "t", BODY_BYTES);
    for (int i = 0; i <= ADMITTED; i++) {
        large.id = wire_str(arena_printf(&arena, "%d", i));
        assert_int_equal(send_request(ann, large),
                         i < ADMITTED ? KAFKA_NONE : KAFKA_POLICY_VIOLATION);
        assert_true(shared_rows_total_bytes(image()) <= SHARED_STORE_MAX_BYTES);
    }
    assert_non_null(strstr(refusal, "try again in a minute"));
    assert_string_equal(list_ids(bob), "8 7 6 5 note bob ");
    large.id = wire_str("newcomer");
    assert_int_equal(send_request(bob, large), KAFKA_NONE);
    assert_string_equal(list_ids(bob), "newcomer 8 7 6 note bob ");
}

static void test_who_loses_an_entry(UNUSED void **state)
{
    /* The store holds 10, and "a" writes. Each entry has a size of 2, and they are oldest first. */
    static const struct {
        const char *owners;
        const char *ranks; /* enum share_rank */
        int64_t size_bytes;
        const char *evicted; /* NULL if the write is refused. */
    } cases[] = {{"aaabb", "00000", 2, "x...."}, {"abbbb", "00000", 2, ".x..."},
                 {"aaabb", "12300", 2, nullptr}, {"aaabb", "13000", 2, "..x.."},
                 {"bbbbb", "32121", 4, "..x.x"}, {"bcdef", "00000", 2, nullptr},
                 {"bbbcc", "00000", 8, nullptr}};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct share_entry entries[5];
        char evicted[] = ".....";
        for (int i = 0; i < 5; i++) {
            entries[i] = (struct share_entry){.principal = arena_printf(&arena, "%c", c->owners[i]),
                                              .rank = (enum share_rank)(c->ranks[i] - '0'),
                                              .version = i,
                                              .size_bytes = 2};
        }
        bool fits = fair_share_choose_evictions(entries, 5,
                                                &(struct share_write){"a", c->size_bytes, 10, 0});
        FOR_EACH(entry, entries, 5) {
            evicted[entry->version] = entry->is_evicted ? 'x' : '.';
        }
        assert_string_equal(fits ? evicted : "refused",
                            c->evicted != nullptr ? c->evicted : "refused");
    }
}

static void test_entries_expire_by_the_proven_time(UNUSED void **state)
{
    assert_int_equal(send_request(ann, new_change("c", "t", 1)), KAFKA_NONE);
    assert_int_equal(send_request(ann, new_entry(SHARED_MUTE, "m", ACL_TOPIC, "t")), KAFKA_NONE);
    sim_node_wall_offset(broker->node, 31 * DAY_MS);
    one_broker_run(broker, 2 * MINUTE_MS);
    assert_string_equal(list_ids(ann), "m c ");
    one_broker_run(broker, 4 * MINUTE_MS);
    assert_string_equal(list_ids(ann), "m ");
    assert_int_equal(stored_table_count(image(), STORED_SHARED_PARTS), 1);
}

static void test_a_purge_covers_the_entries_of_the_deleted_topic(UNUSED void **state)
{
    /* Each of these fills a slice of the purge. */
    assert_int_equal(send_request(ann, new_change("a-large", "t", 100000)), KAFKA_NONE);
    assert_int_equal(send_request(ann, new_change("b-large", "t2", 100000)), KAFKA_NONE);
    struct alter_shared_entry_request running = new_change("running", "t", 1);
    running.holds_lease = true;
    assert_int_equal(send_request(ann, running), KAFKA_NONE);
    assert_int_equal(send_request(ann, new_change("old", "t", 1)), KAFKA_NONE);
    assert_int_equal(send_request(ann, new_entry(SHARED_NOTE, "n", ACL_TOPIC, "t")), KAFKA_NONE);
    assert_int_equal(send_request(ann, new_change("other", "t2", 1)), KAFKA_NONE);
    struct delete_topics_request deletion = {.topic_names = {&(struct wire_str){"t", 1}, 1},
                                             .timeout_ms = 5000};
    raw_conn_call(admin, WIRE_DELETE_TOPICS, 5, &deletion, &arena);
    one_broker_run(broker, 1000);
    raw_conn_create_topic(admin, "t", nullptr);
    assert_int_equal(send_request(ann, new_change("successor", "t", 1)), KAFKA_NONE);
    for (int attempt = 0; attempt < 2; attempt++) {
        struct alter_deleted_topic_request purge = {
            .topic_id = broker->topic_id, .purge = true, .purged_name = wire_str("t")};
        const struct alter_deleted_topic_response *purged =
            raw_conn_call(admin, WIRE_ALTER_DELETED_TOPIC, 1, &purge, &arena);
        assert_int_equal(purged->error_code, KAFKA_NONE);
        assert_string_equal(list_ids(ann), "successor other running b-large ");
    }
}

static void test_a_lease_outlasts_a_failover_and_reads_need_no_quorum(UNUSED void **state)
{
    struct nodes *nodes = nodes_new(1, "1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093");
    for (int32_t id = 1; id <= VOTERS + 1; id++) {
        nodes_add(nodes, id, id <= VOTERS ? "controller" : "broker", nullptr);
    }
    assert_true(nodes_await(&nodes->items[VOTERS]));
    sim_run_for(nodes->sim, SETTLE_MS);
    struct raw_conn *c = raw_conn_new(&nodes->items[VOTERS]);
    struct alter_shared_entry_request held = new_change("c", "t", 1);
    held.holds_lease = true;
    assert_int_equal(send_request(c, held), KAFKA_NONE);
    sim_run_for(nodes->sim, SHARED_LEASE_MS - 5000);
    int active = FIND_INDEX(i, VOTERS, controller_active(nodes->items[i].broker->controller));
    nodes_kill(&nodes->items[active]);
    sim_run_for(nodes->sim, SETTLE_MS);
    assert_int_equal(send_request(c, new_update("c", true)), KAFKA_FENCED_INSTANCE_ID);
    sim_run_for(nodes->sim, SHARED_LEASE_MS);
    assert_int_equal(read_entry(c, "c")->lease, SHARED_LEASE_LAPSED);

    nodes_kill(&nodes->items[(active + 1) % VOTERS]);
    sim_run_for(nodes->sim, SETTLE_MS);
    assert_int_equal(send_request(c, new_update("c", true)), KAFKA_REQUEST_TIMED_OUT);
    assert_string_equal(list_ids(c), "c ");
    raw_conn_free(c);
    nodes_free(nodes);
    arena_free(&arena);
}

#define ON_BROKER(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_who_loses_an_entry),
        ON_BROKER(test_the_broker_names_every_writer),
        ON_BROKER(test_a_change_needs_its_rights),
        ON_BROKER(test_an_author_needs_rights_too),
        ON_BROKER(test_a_mute_or_note_needs_more_than_describe),
        ON_BROKER(test_late_and_repeated_requests_overwrite_nothing),
        ON_BROKER(test_only_a_silent_run_is_taken_over),
        ON_BROKER(test_a_change_of_10000_topics_fits),
        ON_BROKER(test_a_flood_displaces_only_its_own_entries),
        ON_BROKER(test_entries_expire_by_the_proven_time),
        ON_BROKER(test_a_purge_covers_the_entries_of_the_deleted_topic),
        cmocka_unit_test(test_a_lease_outlasts_a_failover_and_reads_need_no_quorum),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
