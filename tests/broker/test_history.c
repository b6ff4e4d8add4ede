/* Tests the nodes' histories. Apache Kafka has none, so the expectations come from monitoring.md.
 */
#include "broker/history/metadata_events.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/acknowledge_losses.h"
#include "common/wire/messages/alter_replica_log_dirs.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/describe_history.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/offset_commit.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

#define PATH "/data/a/" HISTORY_FILE
#define ALL  ((struct describe_history_request){.max_events = 50})
#define ABOUT(type, name)                                                                          \
    ((struct describe_history_request){.object_type = HISTORY_OBJECT_##type,                       \
                                       .object_name = wire_str(name)})

static struct arena arena;

static void *call_as(struct one_broker *b, const char *user, int16_t key, int16_t version,
                     const void *request)
{
    struct raw_conn *c = user != NULL ? raw_conn_new_as(b, 9092, user) : raw_conn_new(b);
    void *response = raw_conn_call(c, key, version, request, &arena);
    raw_conn_free(c);
    return response;
}

/* Returns the lines "KIND PRINCIPAL TEXT [NAME]..." of all pages. */
static const char *list_as(struct one_broker *b, const char *user,
                           struct describe_history_request query)
{
    struct raw_conn *c = user != NULL ? raw_conn_new_as(b, 9092, user) : raw_conn_new(b);
    LOCAL_BYTES(lines);
    bytes_printf(&lines, "%s", "");
    int64_t sequence = INT64_MAX;
    do {
        struct describe_history_response *page =
            raw_conn_call(c, WIRE_DESCRIBE_HISTORY, 0, &query, &arena);
        assert_int_equal(page->error_code, KAFKA_NONE);
        FOR_EACH_ITEM(event, page->events) {
            assert_true(event->sequence < sequence);
            sequence = event->sequence;
            bytes_printf(&lines, "\n%s %s %s", history_kind_info(event->kind)->name,
                         wire_str_dup(&arena, event->principal), wire_str_dup(&arena, event->text));
            FOR_EACH_ITEM(name, event->names) {
                bytes_printf(&lines, " [%s]", wire_str_dup(&arena, *name));
            }
        }
        query.cursor = page->next_cursor;
    } while (query.cursor != 0);
    raw_conn_free(c);
    return arena_strdup(&arena, (const char *)lines.data);
}

static const char *list(struct one_broker *b)
{
    return list_as(b, NULL, ALL);
}

static void expect(const char *lines, const char *text, int expected)
{
    int count = 0;
    for (const char *at = lines; (at = strstr(at, text)) != NULL; at++) {
        count++;
    }
    if (count != expected) {
        fprintf(stderr, "%.8000s\n", lines);
        fail_msg("\"%s\" occurs %d times instead of %d", text, count, expected);
    }
}

static int64_t polled_losses(struct one_broker *b)
{
    struct describe_statistics_response *response = call_as(
        b, NULL, WIRE_DESCRIBE_STATISTICS, 0, &(struct describe_statistics_request){.sections = 1});
    return response->broker->losses != NULL ? response->broker->losses->count : 0;
}

static struct acknowledge_losses_request see_losses(struct one_broker *b)
{
    struct describe_history_response *seen = call_as(b, NULL, WIRE_DESCRIBE_HISTORY, 0, &ALL);
    return (struct acknowledge_losses_request){seen->incarnation, seen->last_loss};
}

static enum kafka_error acknowledge(struct one_broker *b, const char *user,
                                    struct acknowledge_losses_request request)
{
    struct acknowledge_losses_response *response =
        call_as(b, user, WIRE_ACKNOWLEDGE_LOSSES, 0, &request);
    return response->error_code;
}

static void add_loss(struct one_broker *b)
{
    history_record(b->broker->env, &(struct history_event){.kind = HISTORY_RECORDS_LOST}, "%3000s",
                   "lost");
}

static void test_failover_is_recorded_once_and_is_no_loss(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", 3);
    int32_t id = brokers_leader(t, "t");
    int32_t other = id % 3 + 1;
    struct one_broker *b = brokers_get(t, id);
    brokers_run(t, 30000);
    int64_t crash_ms = env_wall_ms(b->broker->env);
    brokers_kill(t, id);
    brokers_run(t, 30000);
    brokers_start(t, id);
    brokers_await_isr(t, other, "t", 3);
    brokers_run(t, 1000);
    for (int32_t i = 1; i <= THREE_BROKERS; i++) {
        const char *lines = list(brokers_get(t, i));
        expect(lines, arena_printf(&arena, "broker %d was fenced", id), 1);
        expect(lines, arena_printf(&arena, "%d was replaced as the leader of 1 partition [t]", id),
               1);
        expect(lines, arena_printf(&arena, "broker %d left the ISR of 1 partition [t]", id), 1);
        expect(lines, arena_printf(&arena, "broker %d is in sync again", id), 1);
        expect(lines, arena_printf(&arena, "broker %d was unfenced", other), 1);
        assert_int_equal(polled_losses(brokers_get(t, i)), 0);
    }
    struct describe_history_request before_crash = {.from_ms = crash_ms - 5100,
                                                    .until_ms = crash_ms + 1};
    expect(list_as(b, NULL, before_crash), "\n", 1);
    expect(list_as(b, NULL, before_crash), "node_crashed", 1);
    brokers_stop(t, id);
    brokers_start(t, id);
    brokers_kill(t, other);
    brokers_kill(t, other % 3 + 1);
    brokers_run(t, 60000);
    expect(list(b), "node_crashed", 1);
    expect(list(b), "node_stopped", 1);
    expect(list(b), "node_started", 3);
    expect(list(b), "quorum_lost", 1);
    three_brokers_free(t);
}

static void test_unclean_election_confirms_no_loss_of_another_partition(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(2, ONE_BROKER);
    struct one_broker *b = brokers_get(t, 1);
    int32_t partition = 0;
    struct history_event event = {.kind = HISTORY_UNCLEAN_ELECTION,
                                  .object_type = HISTORY_OBJECT_TOPIC,
                                  .name = "t",
                                  .partition = &partition};
    history_record(b->broker->env, &event, "elected");
    brokers_run(t, 2000);
    event.kind = HISTORY_RECORDS_LOST;
    event.needs_unclean_election = true;
    for (partition = 1; partition >= 0; partition--) {
        history_record(b->broker->env, &event, "discarded");
        brokers_run(t, 2000);
        expect(list(b), "discarded", partition == 0 ? 1 : 0);
    }
    three_brokers_free(t);
}

/* Found by the simulator: the winner had a new disk and had not caught up, and no other broker had.
 */
static void test_new_disk_reports_only_the_unclean_elections_of_its_process(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(2, ONE_BROKER);
    struct broker *broker = brokers_get(t, 1)->broker;
    struct image_partition before = {.leader = -1};
    struct image_partition after = {.leader = 1, .recovery = IMAGE_RECOVERING};
    const bool has_caught_up = false;
    assert_false(broker->history->is_continued);
    for (int is_own = 0; is_own <= 1; is_own++) {
        struct image_observer *observer =
            metadata_events_new(broker->history, &has_caught_up,
                                is_own ? broker->registration.incarnation_id : uuid_from_number(7));
        broker->history->state.metadata_epoch = -1; /* The image is then new to the history. */
        observer->partition(observer, "t", &before, &after);
        observer->batch_end(observer, broker->image);
        metadata_events_free(observer);
        assert_int_equal(node_history_loss_count(broker->history), is_own);
    }
    three_brokers_free(t);
}

static void test_unclean_election_stays_until_acknowledged(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_set_min_isr(t, "t", "1");
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    brokers_await_isr(t, 3, "t", 2);
    brokers_produce(t, "t", 2);
    brokers_stop(t, 2);
    brokers_run(t, 5000);
    brokers_produce(t, "t", 5);
    brokers_kill(t, 1);
    brokers_start(t, 2);
    brokers_await_leader(t, 3, "t", false);
    assert_int_equal(brokers_elect_unclean(t, 3, "t"), KAFKA_NONE);
    brokers_run(t, 5000);
    brokers_start(t, 1);
    brokers_await_isr(t, 3, "t", 2);
    brokers_run(t, 1000);
    struct acknowledge_losses_request outdated = see_losses(brokers_get(t, 1));
    brokers_cycle_power(t);
    assert_int_equal(acknowledge(brokers_get(t, 1), NULL, outdated), KAFKA_INVALID_REQUEST);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        struct one_broker *b = brokers_get(t, id);
        expect(list_as(b, NULL, (struct describe_history_request){.only_unacknowledged = true}),
               id == 1 ? "discarded 5 records of t-0 (offsets 2 to 6)"
                       : "broker 2 won an unclean election",
               1);
        assert_int_equal(polled_losses(b), 1);
        struct acknowledge_losses_request seen = see_losses(b);
        if (id == 3) {
            add_loss(b);
        }
        assert_int_equal(acknowledge(b, NULL, seen), KAFKA_NONE);
        assert_int_equal(acknowledge(b, NULL, seen), KAFKA_NONE);
        expect(list(b), "acknowledged 1 report of", 1);
    }
    brokers_run(t, 1000);
    brokers_cycle_power(t);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        assert_int_equal(polled_losses(brokers_get(t, id)), id == 3);
    }
    three_brokers_free(t);
}

static void test_noise_displaces_only_itself(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(3, ONE_BROKER);
    struct one_broker *b = brokers_get(t, 1);
    brokers_create_topic(t, "t");
    env_warn(b->broker->env, "a rare warning");
    for (int minute = 0; minute < 6; minute++) {
        for (int i = 0; i < 1000; i++) {
            struct history_event event = {.kind = HISTORY_CHANGE,
                                          .object_type = HISTORY_OBJECT_TOPIC,
                                          .name = arena_printf(&arena, "n%d-%d", minute, i),
                                          .principal =
                                              arena_printf(&arena, "User:noisy at 10.0.0.%d", i)};
            history_record(b->broker->env, &event, "created %4000d", i);
            env_warn(b->broker->env, "%1000d", i);
            if (i < 100) {
                add_loss(b);
            }
        }
        brokers_run(t, 60000);
    }
    LOCAL_BYTES(file);
    assert_true(sim_disk_get(b->node, PATH, &file));
    assert_in_range(file.size, 1 << 20, 4 << 20);
    brokers_cycle_power(t);
    expect(list(b), "created topic t", 1);
    expect(list(b), "a rare warning", 1);
    expect(list_as(b, NULL, ABOUT(TOPIC, "n5-999")), "(and 799 similar events) [n5-999]", 1);
    expect(list_as(b, NULL, ABOUT(TOPIC, "n0-0")), "\n", 0);
    assert_int_equal(polled_losses(b), 600);
    three_brokers_free(t);
}

static void add_change(struct one_broker *b, enum history_kind kind, const char *principal,
                       const char *group, const char *text)
{
    struct history_event event = {
        .kind = kind, .object_type = HISTORY_OBJECT_GROUP, .name = group, .principal = principal};
    history_record(b->broker->env, &event, "%s", text);
}

static void test_summaries_do_not_misstate_a_change(UNUSED void **state)
{
    struct one_broker *b = one_broker_new(8, NULL);
    for (int i = 0; i < 300; i++) {
        add_change(b, HISTORY_CHANGE, "User:ann", "a", "requested a reset");
    }
    add_change(b, HISTORY_CHANGE, "User:ann", "b", "deleted group b");
    for (int i = 0; i < 600; i++) {
        add_change(b, HISTORY_CHANGE, arena_printf(&arena, "User:%d", i), i < 599 ? "a" : "c",
                   "requested a reset");
    }
    one_broker_run(b, 6000);
    expect(list_as(b, NULL, ABOUT(GROUP, "b")), "User:ann deleted group b", 1);
    expect(list_as(b, NULL, ABOUT(GROUP, "c")), "several clients requested", 1);
    one_broker_free(b);
}

static void test_read_error_does_not_end_a_report(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(9, ONE_BROKER);
    struct one_broker *b = brokers_get(t, 1);
    add_loss(b);
    brokers_stop(t, 1);
    sim_disk_fail(b->node, 1U << SIM_READ, HISTORY_FILE, 1, ERR_IO, false);
    brokers_start(t, 1);
    expect(list(b), "could not read its history", 1);
    assert_int_equal(polled_losses(b), 1);
    assert_int_equal(acknowledge(b, NULL, see_losses(b)), KAFKA_NONE);
    assert_int_equal(polled_losses(b), 0);
    three_brokers_free(t);
}

static void test_mass_event_is_found_by_topic(UNUSED void **state)
{
    struct one_broker *b = one_broker_new(4, NULL);
    struct image_observer *observer = b->broker->metadata_events;
    for (int i = 0; i < 100000; i++) {
        observer->partition(observer, arena_printf(&arena, "m%d", i / 2),
                            &(struct image_partition){.leader = 7},
                            &(struct image_partition){.leader = 8});
    }
    observer->batch_end(observer, b->broker->image);
    assert_in_range(b->broker->history->store->bytes, 200000, 210000);
    expect(list_as(b, NULL, ABOUT(TOPIC, "m49999")), "of 100000 partitions [m49999]", 1);
    expect(list_as(b, NULL, ABOUT(TOPIC, "m50000")), "\n", 0);
    one_broker_free(b);
}

static void test_disk_faults_do_not_stop_the_node(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(5, ONE_BROKER);
    struct one_broker *b = brokers_get(t, 1);
    static const enum err errors[] = {ERR_NO_SPACE, ERR_IO};
    FOR_EACH(error, errors, ARRAY_LENGTH(errors)) {
        sim_disk_fail(b->node, 1U << SIM_WRITE, HISTORY_FILE, 1, *error, true);
        add_loss(b);
        brokers_run(t, 20000);
        struct describe_history_response *page = call_as(b, NULL, WIRE_DESCRIBE_HISTORY, 0, &ALL);
        assert_true(page->store_error.size > 0);
        sim_disk_heal(b->node);
        brokers_run(t, 11000);
    }
    brokers_kill(t, 1);
    LOCAL_BYTES(file);
    assert_true(sim_disk_get(b->node, PATH, &file));
    file.data[5] ^= 1; /* The size of the first record. */
    sim_disk_put(b->node, PATH, file.data, file.size - 7);
    brokers_start(t, 1);
    expect(list(b), "cannot store new events", 2);
    expect(list(b), "are damaged", 1);
    expect(list(b), "node_started", 1);
    expect(list(b), "node_crashed", 1);
    assert_int_equal(polled_losses(b), 2);
    /* This is what a mount point looks like without its disk. */
    brokers_run(t, 1000);
    sim_disk_remove(b->node, PATH);
    sim_disk_remove(b->node, "/data/a/meta.properties");
    brokers_run(t, 11000);
    assert_false(sim_disk_exists(b->node, PATH));
    three_brokers_free(t);
}

static void allow(struct one_broker *b, int8_t operation, int8_t type, const char *name)
{
    struct create_acls_request_creation acl = {
        type,          wire_str(name), ACL_LITERAL, wire_str("User:bob"),
        wire_str("*"), operation,      ACL_ALLOW};
    call_as(b, NULL, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}});
}

static void test_values_obey_acls(UNUSED void **state)
{
    static const char *const settings[] = {
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS", NULL};
    struct three_brokers *t = three_brokers_new_with(6, ONE_BROKER, settings);
    struct one_broker *b = brokers_get(t, 1);
    brokers_create_topic(t, "pay");
    brokers_set_topic_config(t, "pay", "retention.ms", "7777");
    brokers_set_topic_config(t, "pay", "retention.ms", "8888");
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "1", "listener.name.plaintext.ssl.key.password",
                       "hunter2");
    env_warn(b->broker->env, "free text");
    add_change(b, HISTORY_HEALING, "self-healing", NULL, "free text");
    add_change(b, HISTORY_CHANGE, "User:ann", "g", "free text");
    struct describe_history_request of_broker = {.object_type = HISTORY_OBJECT_NODE,
                                                 .object_node_id = 1};
    expect(list_as(b, NULL, of_broker), "ssl.key.password", 1);
    expect(list(b), "hunter2", 0);
    struct describe_history_response *page = call_as(b, "bob", WIRE_DESCRIBE_HISTORY, 0, &ALL);
    assert_int_equal(page->error_code, KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    allow(b, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME.data);
    assert_int_equal(acknowledge(b, "bob", see_losses(b)), KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    expect(list_as(b, "bob", ALL), "node_started", 1);
    expect(list_as(b, "bob", ALL), "change", 0);
    expect(list_as(b, "bob", ABOUT(TOPIC, "pay")), "\n", 0);
    allow(b, ACL_DESCRIBE, ACL_TOPIC, "pay");
    expect(list_as(b, "bob", ALL), "[pay]", 3);
    expect(list_as(b, "bob", ALL), "=8888", 0);
    allow(b, ACL_DESCRIBE_CONFIGS, ACL_TOPIC, "pay");
    expect(list_as(b, "bob", ALL), "set retention.ms=8888 (was 7777)", 1);
    allow(b, ACL_DESCRIBE, ACL_GROUP, "g");
    expect(list_as(b, "bob", ALL), "[g]", 1);
    expect(list_as(b, "bob", ALL), "free text", 0);
    allow(b, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME.data);
    expect(list_as(b, "bob", ALL), "free text", 3);
    three_brokers_free(t);
}

static void commit(struct raw_conn *c, int64_t offset)
{
    struct offset_commit_request *request = request_new(WIRE_OFFSET_COMMIT, &arena);
    request->group_id = wire_str("g");
    struct offset_commit_request_partition partition = {.committed_offset = offset};
    request->topics.items =
        &(struct offset_commit_request_topic){.name = wire_str("t"), .partitions = {&partition, 1}};
    request->topics.count = 1;
    raw_conn_call(c, WIRE_OFFSET_COMMIT, 8, request, &arena);
}

static void test_offset_resets(UNUSED void **state)
{
    struct one_broker *b = one_broker_new(7, NULL);
    call_as(b, NULL, WIRE_FIND_COORDINATOR, 1,
            &(struct find_coordinator_request){.key = wire_str("g")});
    one_broker_run(b, 5000);
    struct raw_conn *c = raw_conn_new(b);
    commit(c, 5);
    commit(c, 9);
    commit(c, 2);
    c->client_id = "adminclient-1";
    commit(c, 20);
    const char *lines = list_as(b, NULL, ABOUT(GROUP, "g"));
    expect(lines, "change User:ANONYMOUS at 10.0.0.2 requested a reset", 2);
    expect(lines, "t-0 to 2 (was 9)", 1);
    expect(lines, "t-0 to 20 (was 2)", 1);
    raw_conn_free(c);
    one_broker_free(b);
}

static void create_topic_at(struct raw_conn *c)
{
    struct create_topics_request_topic topic = {
        .name = wire_str("new"), .num_partitions = 1, .replication_factor = 1};
    raw_conn_call(c, WIRE_CREATE_TOPICS, 7,
                  &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = 9000},
                  &arena);
}

static void reset_offset(struct raw_conn *c)
{
    c->client_id = "adminclient-1";
    commit(c, 20);
}

static void delete_group(struct raw_conn *c)
{
    struct wire_str group = wire_str("g");
    raw_conn_call(c, WIRE_DELETE_GROUPS, 2, &(struct delete_groups_request){{&group, 1}}, &arena);
}

static void delete_first_record(struct raw_conn *c)
{
    struct delete_records_request_partition partition = {.offset = 1};
    struct delete_records_request_topic topic = {wire_str("t"), {&partition, 1}};
    raw_conn_call(c, WIRE_DELETE_RECORDS, 2, &(struct delete_records_request){{&topic, 1}, 9000},
                  &arena);
}

static void move_to_other_dir(struct raw_conn *c)
{
    struct alter_replica_log_dirs_request_topic topic = {wire_str("t"), {&(int32_t){0}, 1}};
    struct alter_replica_log_dirs_request_dir dirs[] = {{wire_str("/data/a"), {&topic, 1}},
                                                        {wire_str("/data/b"), {&topic, 1}}};
    raw_conn_call(c, WIRE_ALTER_REPLICA_LOG_DIRS, 2,
                  &(struct alter_replica_log_dirs_request){{dirs, 2}}, &arena);
}

/* The power fails in the instant in which the client has the response. */
static void test_acknowledged_change_survives_a_crash(UNUSED void **state)
{
    static const struct {
        void (*change)(struct raw_conn *c);
        const char *text;
    } cases[] = {{create_topic_at, "created topic new"},
                 {reset_offset, "t-0 to 20"},
                 {delete_group, "deleted group g"},
                 {delete_first_record, "deleted the records of t-0"},
                 {move_to_other_dir, "assigned t-0 to the log directory"}};
    struct three_brokers *t = three_brokers_new(10, ONE_BROKER);
    struct one_broker *b = brokers_get(t, 1);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", 3);
    call_as(b, NULL, WIRE_FIND_COORDINATOR, 1,
            &(struct find_coordinator_request){.key = wire_str("g")});
    FOR_EACH(test, cases, ARRAY_LENGTH(cases)) {
        brokers_run(t, 15000);
        struct raw_conn *c = raw_conn_new(b);
        sim_disk_hang(b->node, 1U << SIM_WRITE, HISTORY_FILE, 1000000);
        test->change(c);
        brokers_cycle_power(t);
        raw_conn_free(c);
        if (strstr(list(b), test->text) == NULL) {
            fail_msg("the history lacks \"%s\"", test->text);
        }
    }
    three_brokers_free(t);
}

static void test_forwarded_change_survives_a_crash(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(11, THREE_BROKERS);
    int32_t active = brokers_active_controller(t);
    /* These make the next event of the client part of a summary. */
    for (int i = 0; i < 250; i++) {
        struct history_event event = {
            .kind = HISTORY_CHANGE,
            .object_type = HISTORY_OBJECT_TOPIC,
            .name = "old",
            .principal = arena_printf(&arena, "User:ANONYMOUS at %s", sim_node_host(t->client))};
        history_record(brokers_get(t, active)->broker->env, &event, "created topic old");
    }
    struct raw_conn *c = raw_conn_new(brokers_get(t, active % 3 + 1));
    create_topic_at(c);
    brokers_cycle_power(t);
    raw_conn_free(c);
    expect(list_as(brokers_get(t, active), NULL, ABOUT(TOPIC, "new")), "change User:ANONYMOUS", 1);
    three_brokers_free(t);
}

static void test_hung_history_delays_one_change(UNUSED void **state)
{
    struct one_broker *b = one_broker_new(12, NULL);
    struct raw_conn *c = raw_conn_new(b);
    sim_disk_hang(b->node, 1U << SIM_WRITE, HISTORY_FILE, 60000000);
    int64_t start_us = sim_now_us(b->sim);
    raw_conn_create_topic(c, "a", NULL);
    raw_conn_create_topic(c, "b", NULL);
    assert_in_range(sim_now_us(b->sim) - start_us, 5000000, 7000000);
    expect(list(b), "a crash could lose the events of acknowledged changes", 1);
    raw_conn_free(c);
    one_broker_free(b);
}

static void test_waiting_response_outlives_its_client_or_its_node(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(13, ONE_BROKER);
    struct one_broker *b = brokers_get(t, 1);
    for (int stops_node = 0; stops_node < 2; stops_node++) {
        struct raw_conn *c = raw_conn_new(b);
        struct create_topics_request_topic topic = {
            .name = wire_str(stops_node ? "b" : "a"), .num_partitions = 1, .replication_factor = 1};
        const struct node_history *history = b->broker->history;
        sim_disk_hang(b->node, 1U << SIM_WRITE, HISTORY_FILE, 3000000);
        raw_conn_send(c, WIRE_CREATE_TOPICS, 7,
                      &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = 9000});
        brokers_run(t, 1000);
        assert_false(list_empty(&history->waits));
        if (stops_node) {
            brokers_stop(t, 1);
            brokers_start(t, 1);
        }
        raw_conn_free(c);
        brokers_run(t, 10000);
    }
    expect(list(b), "created topic a", 1);
    expect(list(b), "created topic b", 1);
    three_brokers_free(t);
}

static int64_t peak_of(const struct describe_history_response *r, enum series_kind kind)
{
    int64_t peak = SERIES_UNKNOWN;
    FOR_EACH_ITEM(series, r->series) {
        FOR_EACH(value, series->values.items,
                 series->kind == (int)kind ? series->values.count : 0) {
            peak = MAX(peak, *value);
        }
    }
    return peak;
}

static void test_series_keep_an_incident_that_no_console_saw(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    struct describe_history_request query = {.include_series = true};
    for (int32_t node = 1; node <= THREE_BROKERS; node++) {
        api_statistics_record_pauses(&brokers_get(t, node)->broker->api); /* As barnabasd does. */
    }
    brokers_run(t, 200);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", 3);
    int32_t id = brokers_leader(t, "t");
    struct one_broker *leader = brokers_get(t, id);
    brokers_run(t, 5000);
    struct describe_history_response *r = call_as(leader, NULL, WIRE_DESCRIBE_HISTORY, 0, &ALL);
    assert_int_equal(r->series.count, 0);
    r = call_as(leader, NULL, WIRE_DESCRIBE_HISTORY, 0, &query);
    assert_in_range(peak_of(r, SERIES_RECORDS_IN), 500, 1500);
    assert_in_range(peak_of(r, SERIES_PRODUCE_LATENCY), 10, 1000000);
    assert_int_equal(peak_of(r, SERIES_UNDER_REPLICATED), 0);

    sim_node_stall(leader->node, 20000000);
    brokers_run(t, 40000);
    r = call_as(brokers_get(t, id % 3 + 1), NULL, WIRE_DESCRIBE_HISTORY, 0, &query);
    assert_int_equal(peak_of(r, SERIES_UNDER_REPLICATED), 1);
    assert_int_equal(r->series.items[SERIES_UNDER_REPLICATED].values.items[0], 0);
    assert_int_equal(peak_of(r, SERIES_RECORDS_IN), 0);
    assert_int_equal(peak_of(r, SERIES_PRODUCE_LATENCY), SERIES_UNKNOWN);
    three_brokers_free(t);
}

/* Otherwise moving a statement would change the hash of every simulated run that logs it. */
static void test_warning_is_identified_by_its_format_and_not_its_line(UNUSED void **state)
{
    struct one_broker *b = one_broker_new(8, NULL);
    const struct logger *logger = b->broker->env->logger;
    for (int line = 1; line <= 30; line++) {
        struct logger_context context = {.file = "a.c", .line = line};
        logger_write(logger, LOGGER_WARN, context, "frequent warning %d", line);
    }
    logger_warn(logger, "rare warning");
    one_broker_run(b, 6000);
    expect(list(b), "frequent warning", 11); /* Ten events, and one summary of the rest. */
    expect(list(b), "rare warning", 1);
    one_broker_free(b);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unclean_election_confirms_no_loss_of_another_partition),
        cmocka_unit_test(test_failover_is_recorded_once_and_is_no_loss),
        cmocka_unit_test(test_new_disk_reports_only_the_unclean_elections_of_its_process),
        SLOW_TEST(cmocka_unit_test(test_unclean_election_stays_until_acknowledged)),
        SLOW_TEST(cmocka_unit_test(test_noise_displaces_only_itself)),
        cmocka_unit_test(test_summaries_do_not_misstate_a_change),
        cmocka_unit_test(test_read_error_does_not_end_a_report),
        cmocka_unit_test(test_mass_event_is_found_by_topic),
        cmocka_unit_test(test_disk_faults_do_not_stop_the_node),
        cmocka_unit_test(test_values_obey_acls),
        cmocka_unit_test(test_offset_resets),
        cmocka_unit_test(test_acknowledged_change_survives_a_crash),
        cmocka_unit_test(test_forwarded_change_survives_a_crash),
        cmocka_unit_test(test_hung_history_delays_one_change),
        cmocka_unit_test(test_waiting_response_outlives_its_client_or_its_node),
        cmocka_unit_test(test_warning_is_identified_by_its_format_and_not_its_line),
        cmocka_unit_test(test_series_keep_an_incident_that_no_console_saw),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_free(&arena);
    return failed;
}
