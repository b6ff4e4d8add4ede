/* Purging topic "t" on simulated brokers. The expected results are those of backup.md. */
#include "broker/controller/controller_internal.h"
#include "broker/log/dir/recency_file.h"
#include "broker/log/set_aside/set_aside.h"
#include "broker/metadata/held_topics.h"
#include "broker/server/server_internal.h"
#include "broker/tier/metadata/internal.h"
#include "broker/tier/tier_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/messages/unregister_broker.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/support/test_main.h"

#define SECRET "a record to be erased"

static struct three_brokers *t;
static struct arena arena;
static struct uuid id;

static void *call_at(int32_t broker_id, int16_t key, int16_t version, const void *request)
{
    struct raw_conn *conn = raw_conn_new(brokers_get(t, broker_id));
    void *response = raw_conn_call(conn, key, version, request, &arena);
    if (key == WIRE_LIST_DELETED_TOPICS) { /* The strings point into the connection's frames. */
        struct list_deleted_topics_response *list = response;
        FOR_EACH_MUTABLE(topic, list->topics.items, list->topics.count) {
            topic->purge_status = wire_str(wire_str_dup(&arena, topic->purge_status));
        }
    }
    raw_conn_free(conn);
    return response;
}

static void count_file(void *count, UNUSED const char *path, const uint8_t *data, size_t size)
{
    *(int *)count += size > 0 && memmem(data, size, SECRET, strlen(SECRET)) != NULL;
}

/* Includes the files that a power failure would bring back. */
static int count_copies(int32_t broker_id)
{
    int count = 0;
    sim_disk_walk(brokers_get(t, broker_id)->node, "/data", count_file, &count);
    sim_disk_walk_durable(brokers_get(t, broker_id)->node, "/data", count_file, &count);
    return count;
}

static void write_secrets(void)
{
    struct batch_builder builder;
    LOCAL_BYTES(batch);
    batch_builder_init(&builder);
    batch_builder_add(&builder, env_wall_ms(brokers_get(t, 1)->broker->env),
                      (struct wire_bytes){NULL, -1},
                      (struct wire_bytes){(const uint8_t *)SECRET, sizeof SECRET}, NULL, 0);
    assert_int_equal(batch_build(&builder, &batch, NULL), ERR_NONE);
    batch_builder_free(&builder);
    struct produce_request *request = new_produce_request(&arena, -1, 1);
    request->topic_data.items->partition_data.items->records.data = batch.data;
    request->topic_data.items->partition_data.items->records.size = (int32_t)batch.size;
    for (int i = 0; i < 12; i++) {
        call_at(brokers_leader(t, "t"), WIRE_PRODUCE, 9, request);
        brokers_run(t, 100);
    }
    assert_true(count_copies(t->count) > 0);
}

static void start(int count)
{
    t = three_brokers_new_with(1, count,
                               (const char *const[]){"log.journal.bytes=1048576",
                                                     "log.segment.delete.delay.ms=3600000", NULL});
    id = brokers_create_topic(t, "t");
    write_secrets();
}

static int stop(UNUSED void **state)
{
    three_brokers_free(t);
    arena_free(&arena);
    return 0;
}

static enum kafka_error purge(struct uuid topic_id, const char *name)
{
    struct alter_deleted_topic_request request = {
        .topic_id = topic_id, .purge = true, .purged_name = wire_str(name)};
    const struct alter_deleted_topic_response *response =
        call_at(1, WIRE_ALTER_DELETED_TOPIC, 0, &request);
    return response->error_code;
}

static void delete_and_purge(void)
{
    brokers_delete_topic(t, "t");
    assert_int_equal(purge(id, "t"), KAFKA_NONE);
}

static const char *status(void)
{
    struct list_deleted_topics_request request = {.name = WIRE_STR_NULL, .includes_purges = true};
    const struct list_deleted_topics_response *list =
        call_at(1, WIRE_LIST_DELETED_TOPICS, 0, &request);
    return list->topics.count > 0 ? list->topics.items->purge_status.data : "finished";
}

static void expect_status(const char *part)
{
    brokers_run(t, 15000);
    if (strstr(status(), part) == NULL) {
        fail_msg("the status lacks \"%s\": %s", part, status());
    }
}

static void await_erasure(void)
{
    for (int i = 0; i < 1200 && strcmp(status(), "finished") != 0; i++) {
        brokers_run(t, 50);
    }
    assert_string_equal(status(), "finished");
    for (int32_t i = 1; i <= t->count; i++) {
        assert_int_equal(count_copies(i), 0);
    }
}

static void kill_third_broker(void)
{
    brokers_kill(t, 3);
    brokers_run(t, 15000);
}

static void append(struct record_list *records)
{
    assert_int_equal(controller_append(brokers_get(t, 1)->broker->controller, records, true),
                     ERR_NONE);
    record_list_free(records);
    brokers_run(t, 100);
}

static void count_activity_file(void *count, const char *path, const uint8_t *data, size_t size)
{
    *(int *)count += strstr(path, "activity") != NULL && memmem(data, size, &id, sizeof id) != NULL;
}

static void the_rates_and_writers_are_erased_at_the_confirmation(UNUSED void **state)
{
    int before = 0;
    int after = 0;
    start(ONE_BROKER);
    brokers_run(t, 61000);
    sim_disk_walk_durable(brokers_get(t, 1)->node, "/data", count_activity_file, &before);
    delete_and_purge();
    await_erasure();
    sim_disk_walk_durable(brokers_get(t, 1)->node, "/data", count_activity_file, &after);
    assert_int_equal(before, 1);
    assert_int_equal(after, 0);
}

static void a_broker_that_missed_everything_erases_its_copy(UNUSED void **state)
{
    start(THREE_BROKERS);
    brokers_create_topic(t, "other");
    kill_third_broker();
    delete_and_purge();
    brokers_produce(t, "other", 5);
    expect_status("1 broker left; broker 3 is down");
    assert_int_equal(count_copies(1) + count_copies(2), 0);
    brokers_start(t, 3);
    brokers_cycle_power(t);
    await_erasure();
    brokers_await_isr(t, 1, "other", 3);
    assert_int_equal(brokers_read(t, brokers_leader(t, "other"), "other", 0), 5);
}

static void an_unregistered_broker_is_named_and_erases_later(UNUSED void **state)
{
    start(THREE_BROKERS);
    kill_third_broker();
    call_at(1, WIRE_UNREGISTER_BROKER, 0, &(struct unregister_broker_request){.broker_id = 3});
    delete_and_purge();
    expect_status("broker 3 was unregistered");
    assert_int_equal(purge(id, "t"), KAFKA_NONE);
    expect_status("finished");
    brokers_start(t, 3);
    brokers_run(t, 60000);
    assert_int_equal(count_copies(3), 0);
}

static void an_unheld_topic_is_purged_by_name_and_its_stray_by_id(UNUSED void **state)
{
    start(THREE_BROKERS);
    brokers_set_topic_config(t, "t", "deleted.topic.retention.ms", "0");
    kill_third_broker();
    brokers_delete_topic(t, "t");
    brokers_start(t, 3);
    assert_int_equal(purge(uuid_zero(), "t"), KAFKA_NONE);
    expect_status(arena_printf(&arena, "topic purge %s", UUID_TEXT(&id)));
    assert_int_equal(count_copies(1) + count_copies(2), 0);
    assert_true(count_copies(3) > 0);
    assert_int_equal(purge(id, UUID_TEXT(&id)), KAFKA_NONE);
    await_erasure();
}

static void a_delayed_deletion_is_durable_at_the_confirmation(UNUSED void **state)
{
    start(ONE_BROKER);
    assert_int_equal(purge(id, "t"), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    brokers_set_topic_config(t, "t", "deleted.topic.retention.ms", "0");
    brokers_delete_topic(t, "t");
    brokers_run(t, 10000);
    assert_int_equal(purge(id, UUID_TEXT(&id)), KAFKA_NONE);
    await_erasure();
}

static void data_without_an_id_is_named_and_kept(UNUSED void **state)
{
    const char *stray = "/data/b/t-7.0123456789abcdef0123456789abcdef-stray";
    const char *journal = "/data/a/.barnabas-journal-01234567.unreplayed";
    start(ONE_BROKER);
    struct sim_node *node = brokers_get(t, 1)->node;
    brokers_stop(t, 1);
    sim_disk_mkdir(node, stray);
    sim_disk_put(node, arena_printf(&arena, "%s/00000000000000000000.log", stray), SECRET,
                 sizeof SECRET);
    sim_disk_put(node, journal, SECRET, sizeof SECRET);
    brokers_start(t, 1);
    delete_and_purge();
    for (int i = 0; i < 2; i++) {
        expect_status(i == 0 ? ".unreplayed is a damaged journal" : "-stray has no topic id");
        brokers_stop(t, 1);
        sim_disk_remove(node, i == 0 ? journal : stray);
        brokers_start(t, 1);
    }
    await_erasure();
}

static void restart_with_journal(const char *journal, bool is_old_disk)
{
    struct sim_node *node = brokers_get(t, 1)->node;
    brokers_stop(t, 1);
    sim_disk_put(node, journal, is_old_disk ? SECRET : "other", is_old_disk ? sizeof SECRET : 5);
    if (is_old_disk) {
        sim_disk_remove(node, "/data/b/" RECENCY_FILE);
    }
    brokers_start(t, 1);
}

static void a_journal_from_before_a_purge_reopens_it(UNUSED void **state)
{
    const char *journal = "/data/b/.barnabas-journal-01234567.unreplayed";
    start(ONE_BROKER);
    delete_and_purge();
    await_erasure();
    brokers_run(t, 15000);
    restart_with_journal(journal, false);
    expect_status("finished");

    restart_with_journal(journal, true);
    expect_status("broker 1: /data/b/.barnabas-journal-01234567.unreplayed is a damaged journal");
    brokers_cycle_power(t);
    expect_status("erase it with `barnabas set-aside purge`");
    struct log_dir *dir = brokers_get(t, 1)->broker->dirs[1];
    assert_true(set_aside_erase(dir, set_aside_find(dir, strrchr(journal, '/') + 1), "a test"));
    await_erasure();
}

static void a_log_that_failed_to_open_is_erased(UNUSED void **state)
{
    char path[300];
    start(ONE_BROKER);
    assert_true(brokers_segment(t, 1, "t", path, sizeof path));
    brokers_stop(t, 1);
    brokers_empty_partition(t, 1, path);
    sim_disk_put(brokers_get(t, 1)->node, arena_printf(&arena, "%s.copy", path), SECRET,
                 sizeof SECRET);
    brokers_start(t, 1);
    assert_null(replica_log(brokers_replica(t, 1, "t")));
    delete_and_purge();
    await_erasure();
}

static void an_offline_directory_is_named(UNUSED void **state)
{
    start(ONE_BROKER);
    brokers_fail_second_dir(t, 1, ~0U);
    delete_and_purge();
    expect_status("log directory /data/b is offline");
}

static void a_broker_of_other_software_is_named(UNUSED void **state)
{
    start(ONE_BROKER);
    struct record_list records = {0};
    WIRE_MESSAGE(register_broker_record, record);
    record.broker_id = 9;
    record_list_add(&records, RECORD_REGISTER_BROKER, 3, &record);
    append(&records);
    delete_and_purge();
    expect_status("1 broker left; broker 9 runs Apache Kafka");
}

static void the_store_is_awaited_and_searched(UNUSED void **state)
{
    t = tiered_brokers_new(1, ONE_BROKER,
                           (const char *const[]){"deleted.topic.retention.ms=3600000", NULL});
    id = tiered_create_topic(t, "t");
    write_secrets();
    tiered_await_local_start(t, 1, "t", 1);
    const char *unknown = arena_printf(&arena, "%s-late.log", tiered_find_object(t, "", ".log"));
    sim_store_put(t->sim, unknown, SECRET, sizeof SECRET);
    tiered_set_outage(t, true);
    delete_and_purge();
    expect_status("remote segments of topic id");
    tiered_set_outage(t, false);
    await_erasure();
    assert_null(tiered_find_object(t, UUID_TEXT(&id), ""));
}

/* Seed 713370849: the purge waited for the upload of a dead broker, and did not say so. */
static void the_upload_of_a_fenced_broker_is_named_and_awaited(UNUSED void **state)
{
    t = tiered_brokers_new(1, THREE_BROKERS,
                           (const char *const[]){"deleted.topic.retention.ms=3600000", NULL});
    id = tiered_create_topic(t, "t");
    brokers_reassign(t, "t", (int32_t[]){3}, 1);
    brokers_await_isr(t, 1, "t", 1);
    sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT,
                                                         .key_part = ".rsm-manifest",
                                                         .hangs = true});
    brokers_produce(t, "t", TIERED_SEGMENT_RECORDS + 1);
    tiered_await_objects(t, OBJECTS_PER_SEGMENT - 1);
    kill_third_broker();
    tiered_set_outage(t, false);
    delete_and_purge();
    expect_status("fenced broker 3 may still be uploading");
    assert_int_equal(tiered_object_count(t), OBJECTS_PER_SEGMENT - 1);
    brokers_run(t, 660000);
    assert_int_equal(tiered_object_count(t), 0);
    expect_status("1 broker left; broker 3 is down");
}

/* Some S3 servers have one error code for a wrong secret and for a missing permission. */
static void a_store_that_denies_everything_is_awaited(UNUSED void **state)
{
    t = tiered_brokers_new(1, ONE_BROKER,
                           (const char *const[]){"deleted.topic.retention.ms=3600000", NULL});
    id = tiered_create_topic(t, "t");
    brokers_run(t, 5000);
    const char *key = arena_printf(&arena, "t-%s/0/late.log", UUID_TEXT(&id));
    sim_store_put(t->sim, key, SECRET, sizeof SECRET);
    brokers_stop(t, 1);
    sim_store_set_fault(t->sim,
                        (struct sim_store_fault){.op_mask = SIM_STORE_ANY_OP, .error = ERR_ACCESS});
    brokers_start(t, 1);
    brokers_run(t, 3000);
    delete_and_purge();
    brokers_run(t, 15000);
    tiered_set_outage(t, false);
    await_erasure();
    assert_null(sim_store_peek(t->sim, key));
}

/* Seed 68005950: a broker that could not read the remote log metadata took a finished segment for
 * leftover objects, and deleted them without DELETE_SEGMENT_STARTED. */
static void objects_are_kept_until_the_metadata_is_read(UNUSED void **state)
{
    t = tiered_brokers_new(1, ONE_BROKER,
                           (const char *const[]){"deleted.topic.retention.ms=3600000", NULL});
    id = tiered_create_topic(t, "t");
    brokers_run(t, 5000);
    const char *key = arena_printf(&arena, "t-%s/0/unread.log", UUID_TEXT(&id));
    sim_store_put(t->sim, key, SECRET, sizeof SECRET);
    struct broker *broker = brokers_get(t, 1)->broker;
    struct remote_metadata *metadata = broker->tier->metadata;
    assert_true(metadata->topic_partitions > 0);
    FOR_EACH(partition, metadata->partitions, metadata->topic_partitions) {
        (*partition)->next_request_ms = env_now_ms(broker->env) + 20000;
    }
    delete_and_purge();
    brokers_run(t, 15000);
    assert_non_null(sim_store_peek(t->sim, key));
    await_erasure();
    assert_null(sim_store_peek(t->sim, key));
}

static void a_full_table_gives_up_only_finished_purges(UNUSED void **state)
{
    start(ONE_BROKER);
    const struct image *image = brokers_get(t, 1)->broker->image;
    struct record_list records = {0};
    struct stored_topic_purge row = {.name = wire_str("old"),
                                     .pending = {&(struct stored_topic_purge_broker){.id = 9}, 1}};
    for (size_t i = stored_table_room(image, STORED_TOPIC_PURGES); i > 0; i--) {
        struct uuid other = env_random_uuid(brokers_get(t, 1)->broker->env);
        row.finished_offset = i == 1;
        stored_table_put(&records, STORED_TOPIC_PURGES, UUID_TEXT(&other), &row);
    }
    append(&records);
    delete_and_purge();
    assert_int_equal(purge(uuid_zero(), "u"), KAFKA_POLICY_VIOLATION);
    brokers_run(t, 10000);
    assert_int_equal(purge(uuid_zero(), "u"), KAFKA_NONE);
}

/* Each slice used to append the purges again, beyond the end of the response's array. */
static void a_listing_of_several_slices_has_each_purge_once(UNUSED void **state)
{
    enum { HELD_COUNT = 5 };
    start(THREE_BROKERS);
    for (int i = 0; i < HELD_COUNT; i++) {
        brokers_create_topic(t, "held");
        brokers_delete_topic(t, "held");
    }
    kill_third_broker();
    delete_and_purge();
    for (int32_t i = 1; i <= 2; i++) {
        brokers_get(t, i)->broker->controller->config.slice_items = 4;
    }
    struct list_deleted_topics_request request = {.name = WIRE_STR_NULL, .includes_purges = true};
    const struct list_deleted_topics_response *list =
        call_at(1, WIRE_LIST_DELETED_TOPICS, 0, &request);
    assert_int_equal(list->topics.count, HELD_COUNT + 1);
}

#define TEST(name) cmocka_unit_test_teardown(name, stop)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(TEST(a_broker_that_missed_everything_erases_its_copy)),
        SLOW_TEST(TEST(an_unregistered_broker_is_named_and_erases_later)),
        TEST(an_unheld_topic_is_purged_by_name_and_its_stray_by_id),
        TEST(a_delayed_deletion_is_durable_at_the_confirmation),
        TEST(the_rates_and_writers_are_erased_at_the_confirmation),
        TEST(data_without_an_id_is_named_and_kept),
        TEST(a_journal_from_before_a_purge_reopens_it),
        TEST(a_log_that_failed_to_open_is_erased),
        TEST(an_offline_directory_is_named),
        TEST(a_broker_of_other_software_is_named),
        TEST(the_store_is_awaited_and_searched),
        SLOW_TEST(TEST(the_upload_of_a_fenced_broker_is_named_and_awaited)),
        TEST(a_store_that_denies_everything_is_awaited),
        TEST(objects_are_kept_until_the_metadata_is_read),
        TEST(a_full_table_gives_up_only_finished_purges),
        TEST(a_listing_of_several_slices_has_each_purge_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
