/* Undoing the deletion of topic "t", on simulated brokers. */
#include "broker/controller/healing/healing_internal.h"
#include "broker/coordinator/transaction/transaction_internal.h"
#include "broker/log/log_internal.h"
#include "broker/log/state/log_dir.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/release_level.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/add_partitions_to_txn.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/held_topic.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/unregister_broker.h"
#include "common/wire/messages/update_features.h"
#include "common/wire/messages/write_txn_markers.h"
#include "tests/broker/share_consumer_fixture.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/support/test_main.h"

#define RETENTION  "deleted.topic.retention.ms"
#define OFFSETS    "__consumer_offsets"
#define TXNS       "__transaction_state"
#define ALTER(...) alter((struct alter_deleted_topic_request){.topic_id = __VA_ARGS__})

static struct txn_fixture *f;
static struct three_brokers *t;
static struct uuid id;

static struct image *image(void)
{
    return brokers_get(t, 1)->broker->image;
}

static void start_on(struct three_brokers *cluster)
{
    t = cluster;
    f = txn_fixture_new_on(t);
    id = image_topic_by_name(image(), "t")->id;
}

static void start(int count)
{
    start_on(three_brokers_new(1, count));
}

static int stop(void **state)
{
    (void)state;
    txn_fixture_free(f);
    return 0;
}

static void *call(int16_t key, int16_t version, const void *request)
{
    return call_leader(f, OFFSETS, key, version, request);
}

static int16_t alter(struct alter_deleted_topic_request request)
{
    const struct alter_deleted_topic_response *response =
        call(WIRE_ALTER_DELETED_TOPIC, 1, &request);
    assert_int_equal(response->error_code != 0, response->error_message.size > 0);
    brokers_run(t, 3000);
    return response->error_code;
}

static const struct list_deleted_topics_response *list(const char *name)
{
    return call(WIRE_LIST_DELETED_TOPICS, 0,
                &(struct list_deleted_topics_request){.name = wire_str(name)});
}

static void delete_topic(void)
{
    brokers_delete_topic(t, "t");
    brokers_run(t, 1000);
}

static int64_t read_from(int64_t offset)
{
    return brokers_read(t, brokers_leader(t, "t"), "t", offset);
}

static void commit(int64_t offset)
{
    struct offset_commit_request *request = request_new(WIRE_OFFSET_COMMIT, &f->arena);
    request->group_id = wire_str("g");
    ITEMS_NEW(&f->arena, request->topics, 1)->name = wire_str("t");
    ITEMS_NEW(&f->arena, request->topics.items->partitions, 1)->committed_offset = offset;
    request->topics.items->partitions.items->committed_leader_epoch = -1;
    const struct offset_commit_response *response = call(WIRE_OFFSET_COMMIT, 8, request);
    assert_int_equal(response->topics.items->partitions.items->error_code, 0);
}

static int32_t topics_with_offsets(void)
{
    struct offset_fetch_request request = {.group_id = wire_str("g"), .topics.count = -1};
    return ((const struct offset_fetch_response *)call(WIRE_OFFSET_FETCH, 7, &request))
        ->topics.count;
}

static void note_held_dir(void *found, const char *path, const uint8_t *data, size_t size)
{
    (void)data;
    (void)size;
    if (strstr(path, "/t-0.") != NULL && strstr(path, "-delete/") != NULL) {
        *(char **)found = arena_printf(&f->arena, "%.*s", (int)(strrchr(path, '/') - path), path);
    }
}

static const char *held_dir(int32_t broker_id)
{
    char *found = NULL;
    sim_disk_walk(brokers_get(t, broker_id)->node, "/data", note_held_dir, &found);
    return found;
}

static void remove_held_dir(int32_t broker_id)
{
    sim_disk_remove(brokers_get(t, broker_id)->node, held_dir(broker_id));
}

static void cycle_power(void)
{
    brokers_cycle_power(t);
    brokers_run(t, 8000);
}

static void put_held_row(const char *text)
{
    struct controller *controller = brokers_get(t, 1)->broker->controller;
    struct record_list records = {0};
    stored_table_put_text(&records, STORED_HELD_TOPICS, UUID_TEXT(&id), text);
    assert_int_equal(controller_append(controller, &records, true), ERR_NONE);
    record_list_free(&records);
}

static void test_a_hold_survives_an_unreadable_row(void **state)
{
    (void)state;
    start(ONE_BROKER);
    brokers_produce(t, "t", 10);
    delete_topic();
    const struct stored_row *row = stored_table_find(image(), STORED_HELD_TOPICS, UUID_TEXT(&id));
    const char *text = arena_strdup(&f->arena, row->text);

    put_held_row("@v9:00");
    brokers_run(t, 3000);
    brokers_stop(t, 1);
    brokers_start(t, 1);
    brokers_run(t, 70000);
    assert_int_equal(stored_table_count_unreadable(image()), 1);
    assert_non_null(held_dir(1));
    put_held_row(text);
    brokers_run(t, 1000);
    assert_int_equal(ALTER(id), KAFKA_NONE);
    assert_int_equal(read_from(0), 10);
}

static void test_brings_back_records_configs_and_offsets(void **state)
{
    (void)state;
    start(THREE_BROKERS);
    brokers_set_topic_config(t, "t", "segment.ms", "123456");
    brokers_produce(t, "t", 10);
    delete_records(&(struct share_fixture){.txn = f, .cluster = t}, 3);
    commit(7);
    delete_topic();
    assert_null(brokers_partition(t, 1, "t"));
    assert_int_equal(stable_offset(f), -1);
    assert_int_equal(topics_with_offsets(), 0);
    cycle_power();
    const struct list_deleted_topics_response_topic *held = list("t")->topics.items;
    assert_true(uuid_equal(&held->topic_id, &id) &&
                wire_str_is(held->deleted_by, "User:ANONYMOUS"));
    assert_int_equal(held->expires_ms - held->deleted_ms, 86400000);
    assert_int_equal(held->lost_partition_count, 0);
    assert_int_equal(ALTER(id, .validate_only = true), 0);
    assert_null(brokers_partition(t, 1, "t"));
    for (int i = 0; i < 2; i++) {
        assert_int_equal(ALTER(id), 0);
        brokers_await_isr(t, 1, "t", 3);
        assert_int_equal(read_from(3), 7);
        assert_int_equal(read_from(2), -KAFKA_OFFSET_OUT_OF_RANGE);
        assert_int_equal(stable_offset(f), 7);
        EXPECT(image_config_value(image(), IMAGE_RESOURCE_TOPIC, "t", "segment.ms"), "123456");
        cycle_power();
    }
    assert_int_equal(ALTER(id, .purge = true), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
}

static void test_replaces_a_newer_topic(void **state)
{
    (void)state;
    start(ONE_BROKER);
    brokers_produce(t, "t", 10);
    commit(7);
    delete_topic();
    struct uuid newer = brokers_create_topic(t, "t");
    assert_int_equal(stable_offset(f), 0); /* The group starts at the new topic's beginning. */
    commit(0);
    assert_int_equal(topics_with_offsets(), 1);
    cycle_power();
    assert_int_equal(ALTER(id), KAFKA_TOPIC_ALREADY_EXISTS);
    assert_int_equal(ALTER(id, .replace = true), 0);
    assert_int_equal(read_from(0), 10);
    assert_int_equal(stable_offset(f), 7);
    assert_int_equal(ALTER(newer, .replace = true), 0); /* It was never written. */
    assert_int_equal(read_from(0), 0);
    assert_int_equal(stable_offset(f), 0);
    brokers_set_topic_config(t, "t", RETENTION, "0");
    assert_int_equal(ALTER(id, .replace = true), KAFKA_INVALID_REQUEST);
    assert_non_null(image_topic_by_id(image(), &newer));
}

/* Leaves a directory without a topic id under the name of the held topic, and undeletes that. */
static void undelete_over_directory_with(const char *file)
{
    start(THREE_BROKERS);
    brokers_reassign(t, "t", (int32_t[]){1}, 1);
    brokers_run(t, 3000);
    brokers_produce(t, "t", 10);
    const char *path = arena_strdup(&f->arena, replica_log(brokers_replica(t, 1, "t"))->path);
    struct sim_node *node = brokers_get(t, 1)->node;
    delete_topic();
    brokers_kill(t, 1);
    brokers_run(t, 8000);
    sim_disk_mkdir(node, path);
    sim_disk_put(node, arena_printf(&f->arena, "%s/partition.metadata.new", path), "", 0);
    sim_disk_put(node, arena_printf(&f->arena, "%s/%s", path, file), "", 0);
    assert_int_equal(ALTER(id), 0);
    brokers_start(t, 1);
    brokers_run(t, 5000);
    assert_int_equal(read_from(0), 10);
}

static void test_an_unfinished_directory_does_not_replace_a_held_log(void **state UNUSED)
{
    undelete_over_directory_with("partition.metadata.tmp.new");
    assert_int_equal(brokers_stray_files(t, 1, "t"), 0);
}

static void test_a_log_without_a_topic_id_does_not_replace_a_held_log(void **state UNUSED)
{
    undelete_over_directory_with("00000000000000000000.log");
    assert_true(brokers_stray_files(t, 1, "t") > 0);
}

static void test_an_empty_topic_id_file_does_not_replace_a_held_log(void **state UNUSED)
{
    undelete_over_directory_with("partition.metadata");
}

static void test_a_broker_that_missed_the_deletion_holds_its_replica(void **state)
{
    (void)state;
    start(THREE_BROKERS);
    brokers_reassign(t, "t", (int32_t[]){3}, 1);
    brokers_run(t, 3000);
    brokers_produce(t, "t", 10);
    brokers_kill(t, 3);
    brokers_run(t, 8000);
    delete_topic();
    brokers_start(t, 3);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", 1);
    assert_int_equal(ALTER(id, .replace = true), 0);
    assert_int_equal(read_from(0), 10);
}

/* The controller does not learn of the loss before the undelete. */
static void test_only_a_complete_replica_leads(void **state)
{
    (void)state;
    start(THREE_BROKERS);
    brokers_reassign(t, "t", (int32_t[]){3, 2}, 2);
    brokers_run(t, 3000);
    brokers_produce(t, "t", 10);
    delete_topic();
    brokers_stop(t, 3);
    remove_held_dir(3);
    sim_disk_hang(brokers_get(t, 2)->node, ~0U, "/t-0", 200000000);
    brokers_run(t, 5000);
    assert_int_equal(ALTER(id), 0);
    brokers_start(t, 3);
    brokers_run(t, 5000);
    assert_int_equal(brokers_partition(t, 1, "t")->leader, -1);
    brokers_kill(t, 2);
    brokers_start(t, 2);
    brokers_await_isr(t, 1, "t", 2);
    assert_int_equal(read_from(0), 10);
}

static void test_a_replica_that_restarted_uncleanly_is_not_eligible(void **state)
{
    (void)state;
    start(THREE_BROKERS);
    brokers_set_topic_config(t, "t", "flush.messages", "1000");
    brokers_reassign(t, "t", (int32_t[]){3, 2}, 2);
    brokers_run(t, 3000);
    brokers_produce(t, "t", 10);
    delete_topic();
    brokers_kill(t, 3);
    brokers_start(t, 3);
    brokers_stop(t, 2);
    brokers_run(t, 5000);
    assert_int_equal(ALTER(id), 0);
    assert_int_equal(brokers_partition(t, 1, "t")->leader, -1);
    brokers_start(t, 2);
    brokers_await_isr(t, 1, "t", 2);
    assert_int_equal(read_from(0), 10);
}

static void test_a_short_replica_needs_an_unclean_election(void **state)
{
    (void)state;
    start(THREE_BROKERS);

    brokers_produce(t, "t", 4);
    brokers_stop(t, 3);
    brokers_run(t, 5000);
    brokers_produce(t, "t", 6);
    delete_topic();
    brokers_start(t, 3);
    for (int32_t i = 1; i <= 2; i++) {
        remove_held_dir(i);
        cycle_power();
        assert_int_equal(list("t")->topics.items->lost_partition_count, i - 1);
    }
    assert_int_equal(ALTER(id), KAFKA_REPLICA_NOT_AVAILABLE);
    assert_int_equal(ALTER(id, .allow_lost = true), 0);
    assert_int_equal(brokers_partition(t, 1, "t")->leader, -1);
    assert_int_equal(brokers_elect_unclean(t, 1, "t"), 0);
    brokers_await_isr(t, 1, "t", 3);
    assert_int_equal(read_from(0), 4);
}

static void test_a_sole_replica_that_was_removed_by_hand_stays_offline(void **state)
{
    (void)state;
    start(ONE_BROKER);
    brokers_produce(t, "t", 10);
    delete_topic();
    remove_held_dir(1);
    assert_int_equal(ALTER(id), 0);
    assert_int_equal(brokers_partition(t, 1, "t")->leader, -1);
    cycle_power();
    assert_int_equal(brokers_partition(t, 1, "t")->leader, -1);
}

static void test_works_without_eligible_leader_replicas(void **state)
{
    (void)state;
    start(THREE_BROKERS);
    struct update_features_request *request = request_new(WIRE_UPDATE_FEATURES, &f->arena);
    ITEMS_NEW(&f->arena, request->feature_updates, 1)->feature =
        wire_str("eligible.leader.replicas.version");
    request->feature_updates.items->upgrade_type = 2;
    call(WIRE_UPDATE_FEATURES, 1, request);
    brokers_produce(t, "t", 10);
    delete_topic();
    assert_false(elr_enabled(image()));
    brokers_stop(t, 3);
    brokers_run(t, 5000);
    assert_int_equal(ALTER(id), 0);
    brokers_await_isr(t, 1, "t", 2);
    brokers_produce(t, "t", 1);
    assert_int_equal(read_from(0), 11);
}

static void test_reclaims_space_from_another_directory_before_refusing_a_write(void **state)
{
    (void)state;
    start(ONE_BROKER);
    const char *other = "u";
    brokers_create_topic(t, other);
    while (brokers_in_second_dir(t, 1, other) == brokers_in_second_dir(t, 1, "t")) {
        other = arena_printf(&f->arena, "%su", other);
        brokers_create_topic(t, other);
    }
    for (int i = 0; i < 4; i++) {
        assert_int_equal(brokers_produce_bytes(t, 1, "t", 500000), 0);
    }
    delete_topic();
    brokers_set_free_space(t, 1, 800000);
    brokers_run(t, 20000);
    assert_int_equal(list("t")->topics.count, 1);
    assert_int_equal(brokers_produce_bytes(t, 1, other, 900000), 0);
    assert_int_equal(brokers_produce_bytes(t, 1, other, 900000), 0);
    assert_int_equal(brokers_produce_bytes(t, 1, other, 900000), KAFKA_KAFKA_STORAGE_ERROR);
    brokers_run(t, 3000);
    assert_null(held_dir(1));
    assert_int_equal(list("t")->topics.items->lost_partition_count, 1);
}

enum { SAVED_FILES_MAX = 32 };

struct saved_file {
    const char *path;
    const void *data;
    size_t size;
};

static void copy_held_file(void *to, const char *path, const uint8_t *data, size_t size)
{
    struct saved_file *file =
        ARRAY_FIND(item, (struct saved_file *)to, SAVED_FILES_MAX, item->path == NULL);
    ASSERT(file != NULL);
    *file =
        (struct saved_file){arena_strdup(&f->arena, path), arena_dup(&f->arena, data, size), size};
}

static void test_a_hold_outlasts_the_absence_of_its_only_replica(void **state)
{
    (void)state;
    start(ONE_BROKER);
    brokers_produce(t, "t", 10);
    delete_topic();
    brokers_stop(t, 1);
    struct sim_node *node = brokers_get(t, 1)->node;
    struct saved_file files[SAVED_FILES_MAX] = {0};
    const char *dir = held_dir(1);
    sim_disk_walk(node, dir, copy_held_file, files);
    remove_held_dir(1);
    brokers_start(t, 1);
    brokers_run(t, 10000);
    assert_int_equal(list("t")->topics.count, 1);
    assert_int_equal(list("t")->topics.items->lost_partition_count, 1);

    brokers_stop(t, 1);
    sim_disk_mkdir(node, dir);
    for (const struct saved_file *file = files; file->path != NULL; file++) {
        sim_disk_put(node, file->path, file->data, file->size);
    }
    brokers_start(t, 1);
    brokers_run(t, 5000);
    assert_int_equal(ALTER(id, .allow_lost = true), KAFKA_NONE);
    assert_int_equal(brokers_elect_unclean(t, 1, "t"), KAFKA_NONE);
    brokers_await_isr(t, 1, "t", 1);
    assert_int_equal(read_from(0), 10);
}

static void test_a_log_that_cannot_be_opened_is_held_and_erased(void **state)
{
    (void)state;
    char path[128];
    start(ONE_BROKER);
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", RETENTION, "10000");
    brokers_produce(t, "t", 10);
    assert_true(brokers_segment(t, 1, "t", path, sizeof path));
    brokers_stop(t, 1);
    brokers_empty_partition(t, 1, path);
    brokers_start(t, 1);
    brokers_await_leader(t, 1, "t", false);
    delete_topic();
    assert_non_null(held_dir(1));
    brokers_run(t, 20000);
    assert_null(held_dir(1));
}

static void test_a_missing_setting_shortens_no_hold(void **state)
{
    (void)state;
    start(ONE_BROKER);
    struct record_list records = {0};
    stored_table_delete(&records, STORED_CLUSTER, STORED_KEY_NEW_CLUSTER);
    assert_int_equal(controller_append(brokers_get(t, 1)->broker->controller, &records, true),
                     ERR_NONE);
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", RETENTION, "60000");
    brokers_produce(t, "t", 1);
    delete_topic();
    record_list_truncate(&records, 0);
    add_config_record(&records, IMAGE_RESOURCE_BROKER, wire_str(""), wire_str(RETENTION),
                      WIRE_STR_NULL);
    assert_int_equal(controller_append(brokers_get(t, 1)->broker->controller, &records, true),
                     ERR_NONE);
    record_list_free(&records);
    brokers_run(t, 5000);
    assert_int_equal(list("t")->retention_ms, 0);
    assert_non_null(held_dir(1));
    brokers_run(t, 60000);
    assert_null(held_dir(1));
}

static void test_expiry_erases_files_and_offsets(void **state)
{
    (void)state;
    start(ONE_BROKER);
    brokers_set_topic_config(t, "t", RETENTION, "20000");
    brokers_produce(t, "t", 1);
    commit(1);
    delete_topic();
    cycle_power();
    assert_non_null(held_dir(1));
    int64_t end = replica_high_watermark(brokers_replica(t, 1, OFFSETS));
    brokers_run(t, 13000);
    assert_null(held_dir(1));
    assert_int_equal(stored_table_count(image(), STORED_HELD_PARTS), 0);
    /* The group stores its subscription, and the offset's tombstone. */
    assert_int_equal(replica_high_watermark(brokers_replica(t, 1, OFFSETS)), end + 2);
}

static void test_the_cluster_setting_is_the_maximum(void **state)
{
    (void)state;
    start(ONE_BROKER);
    brokers_set_topic_config(t, "t", RETENTION, "999999999999");
    assert_int_equal(list("t")->retention_ms, 86400000);
    assert_int_equal(list(OFFSETS)->retention_ms, 0);
    delete_topic();
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", RETENTION, "0");
    brokers_run(t, 2000);
    assert_false(held_topic_exists(image(), &id));
}

static void test_upgraded_and_mixed_clusters_hold_nothing(void **state)
{
    (void)state;
    start(ONE_BROKER);
    struct controller *controller = brokers_get(t, 1)->broker->controller;
    struct record_list records = {0};
    stored_table_delete(&records, STORED_CLUSTER, STORED_KEY_NEW_CLUSTER);
    assert_int_equal(controller_append(controller, &records, true), ERR_NONE);
    assert_int_equal(list("t")->retention_ms, 0);
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", RETENTION, "60000");
    delete_topic();
    assert_true(held_topic_exists(image(), &id));
    struct register_broker_record kafka;
    wire_defaults(&wire_register_broker_record, &kafka);
    kafka.broker_id = 9;
    record_list_add(&records, RECORD_REGISTER_BROKER, image_broker_record_version(image()), &kafka);
    assert_int_equal(controller_append(controller, &records, true), ERR_NONE);
    record_list_free(&records);
    assert_int_equal(list(NULL)->retention_ms, 0);
    assert_int_not_equal(ALTER(id), 0);
    assert_false(held_topic_exists(image(), &id));
}

/* After an upgrade with all nodes stopped, some brokers start later than the controller. */
static void test_a_broker_that_awaits_its_upgrade_ends_no_hold(UNUSED void **state)
{
    start(ONE_BROKER);
    delete_topic();
    struct register_broker_record_feature feature = {wire_str(BARNABAS_FEATURE), 0,
                                                     BARNABAS_LEVEL_0_13 - 1};
    WIRE_MESSAGE(register_broker_record, stopped);
    stopped.broker_id = 9;
    stopped.fenced = true;
    stopped.features = (typeof(stopped.features)){&feature, 1};
    struct record_list records = {0};
    record_list_add(&records, RECORD_REGISTER_BROKER, image_broker_record_version(image()),
                    &stopped);
    assert_int_equal(controller_append(brokers_get(t, 1)->broker->controller, &records, true),
                     ERR_NONE);
    record_list_free(&records);
    brokers_run(t, 5000);
    assert_int_equal(ALTER(id), KAFKA_NONE);
}

static int32_t leader_epoch(int32_t partition)
{
    return image_topic_by_name(image(), "t")->partitions[partition]->leader_epoch;
}

static void test_a_name_continues_its_leader_epochs(void **state)
{
    (void)state;
    start(ONE_BROKER);
    for (int32_t epoch = 1; epoch <= 3; epoch++) {
        delete_topic();
        brokers_create_topic(t, "t");
        assert_int_equal(leader_epoch(0), epoch);
    }
    brokers_create_topic(t, "v");
    assert_int_equal(brokers_partition(t, 1, "v")->leader_epoch, 0);
    struct create_partitions_request_topic growth = {wire_str("t"), 2, .assignments.count = -1};
    call(WIRE_CREATE_PARTITIONS, 3,
         &(struct create_partitions_request){{&growth, 1}, .timeout_ms = 5000});
    brokers_run(t, 1000);
    assert_int_equal(leader_epoch(1), 3);
    assert_int_equal(ALTER(id, .replace = true), KAFKA_NONE);
    assert_true(leader_epoch(0) > 3);
}

static void test_leader_epochs_continue_without_a_hold(void **state UNUSED)
{
    start(ONE_BROKER);
    delete_topic();
    assert_int_equal(ALTER(id, .purge = true), KAFKA_NONE);
    cycle_power();
    brokers_create_topic(t, "t");
    assert_int_equal(leader_epoch(0), 1);
    brokers_set_topic_config(t, "t", "deleted.topic.retention.ms", "0");
    brokers_delete_topic(t, "t");
    brokers_create_topic(t, "t");
    assert_int_equal(leader_epoch(0), 2);
    brokers_create_topic(t, "other");
    assert_int_equal(brokers_partition(t, 1, "other")->leader_epoch, 0);
}

static void test_leader_epochs_start_at_0_beside_kafka(void **state)
{
    (void)state;
    start(ONE_BROKER);
    delete_topic();
    struct record_list records = {0};
    WIRE_MESSAGE(register_broker_record, kafka);
    kafka.broker_id = 9;
    kafka.fenced = true;
    record_list_add(&records, RECORD_REGISTER_BROKER, image_broker_record_version(image()), &kafka);
    assert_int_equal(controller_append(brokers_get(t, 1)->broker->controller, &records, true),
                     ERR_NONE);
    record_list_free(&records);
    brokers_create_topic(t, "t");
    assert_int_equal(leader_epoch(0), 0);
}

static void test_aborts_only_the_transaction_that_was_open(void **state)
{
    (void)state;
    start(ONE_BROKER);
    assert_int_equal(produce(f, 12, 0, 0), 0);
    delete_topic();
    assert_int_equal(end_txn(f, 5, 0, ABORT), 0);
    EXPECT(txn_state(f), "CompleteAbort");
    assert_int_equal(ALTER(id), 0);
    assert_int_equal(list_committed(f, -1), 2);
    assert_int_equal(produce(f, 12, 1, 0), 0);
    cycle_power();
    assert_int_equal(end_txn(f, 5, 1, COMMIT), 0);
    EXPECT(txn_state(f), "CompleteCommit");
    assert_int_equal(list_committed(f, -1), 4);
    assert_int_equal(fetch_committed(f, 0)->aborted_transactions.count, 1);
}

static struct txn_shard *txn_shard(void)
{
    return txn_shard_of(
        brokers_get(t, brokers_leader(t, TXNS))->broker->transactions->coordinator.shards);
}

static void expect_stable(int64_t end_offset, int32_t aborted_count)
{
    assert_int_equal(list_committed(f, -1), end_offset);
    assert_int_equal(fetch_committed(f, 0)->aborted_transactions.count, aborted_count);
}

static void test_a_commit_survives_failovers_and_a_reused_name(void **state)
{
    (void)state;
    start(THREE_BROKERS);
    assert_int_equal(produce(f, 12, 0, 0), 0);
    delete_topic();
    struct uuid newer = brokers_create_topic(t, "t");
    cycle_power();
    assert_int_equal(end_txn(f, 5, 0, COMMIT), 0);
    EXPECT(txn_state(f), "CompleteCommit");
    assert_int_equal(produce(f, 12, 1, 0), 0);
    assert_int_equal(end_txn(f, 5, 1, ABORT), 0);
    assert_int_equal(init_producer(f, -1), 0);
    cycle_power();
    assert_int_equal(ALTER(id, .replace = true), 0);
    expect_stable(2, 0);
    assert_null(txn_shard()->txns->held);
    assert_int_equal(ALTER(newer, .replace = true), 0);
    expect_stable(3, 1);
}

static void test_a_transaction_can_span_the_undelete(void **state)
{
    (void)state;
    start(ONE_BROKER);
    assert_int_equal(produce(f, 12, 0, 0), 0);
    delete_topic();
    assert_int_equal(ALTER(id), 0);
    assert_int_equal(produce(f, 12, 0, 1), 0);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), 0);
    EXPECT(txn_state(f), "CompleteCommit");
    expect_stable(3, 0);
}

/* In the original protocol, both transactions have the same producer epoch. */
static void test_the_next_transaction_waits_for_the_held_marker(void **state)
{
    (void)state;
    start(ONE_BROKER);
    assert_int_equal(add_partition(f, 0), 0);
    assert_int_equal(produce(f, 11, 0, 0), 0);
    delete_topic();
    assert_int_equal(end_txn(f, 4, 0, COMMIT), 0);
    brokers_create_topic(t, "t");
    assert_int_equal(add_partition(f, 0), 0);
    LIST_FOREACH_ENTRY(timer, &txn_shard()->base.timers, struct coordinator_timer, node) {
        coordinator_timer_after(timer->shard, timer, 10000); /* This delays the held marker. */
    }
    assert_int_equal(ALTER(id, .replace = true), 0);
    assert_int_equal(produce(f, 11, 0, 1), KAFKA_NOT_ENOUGH_REPLICAS);
    assert_int_equal(end_txn(f, 4, 0, ABORT), 0);
    brokers_run(t, 10000);
    EXPECT(txn_state(f), "CompleteAbort");
    expect_stable(3, 0);
}

static void test_a_transactional_id_expires_only_after_the_purge(void **state)
{
    (void)state;
    start_on(three_brokers_new_with(
        1, ONE_BROKER,
        (const char *[]){"transactional.id.expiration.ms=2000",
                         "transaction.remove.expired.transaction.cleanup.interval.ms=500", NULL}));
    assert_int_equal(produce(f, 12, 0, 0), 0);
    delete_topic();
    assert_int_equal(end_txn(f, 5, 0, COMMIT), 0);
    brokers_run(t, 5000);
    EXPECT(txn_state(f), "CompleteCommit");
    assert_int_equal(ALTER(id, .purge = true), 0);
    EXPECT(txn_state(f), "TRANSACTIONAL_ID_NOT_FOUND");
}

/* These are the requests of a broker whose metadata lags. */
static void test_a_newer_topic_does_not_stand_in_for_the_held_one(void **state)
{
    (void)state;
    start(ONE_BROKER);
    delete_topic();
    brokers_create_topic(t, "t");
    struct write_txn_markers_request_topic marked = {wire_str("t"), {&(int32_t){0}, 1}, id};
    struct write_txn_markers_request_marker marker = {.producer_id = f->id, .topics = {&marked, 1}};
    const struct write_txn_markers_response *written =
        call(WIRE_WRITE_TXN_MARKERS, 1, &(struct write_txn_markers_request){{&marker, 1}});
    assert_int_equal(written->markers.items->topics.items->partitions.items->error_code,
                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    struct add_partitions_to_txn_request_topic added = {wire_str("t"), {&(int32_t){0}, 1}, id};
    struct add_partitions_to_txn_request_transaction txn = {
        wire_str("x"), f->id, 0, false, {&added, 1}};
    call(WIRE_ADD_PARTITIONS_TO_TXN, 4,
         &(struct add_partitions_to_txn_request){.transactions = {&txn, 1}});
    EXPECT(txn_state(f), "Empty");
}

/* The disk has free bytes, as when it lacks inodes or quota. */
static void test_a_failed_metadata_write_reclaims_only_its_own_volume(void **state)
{
    (void)state;
    start_on(
        three_brokers_new_with(1, ONE_BROKER, (const char *[]){"metadata.log.dir=/data/m", NULL}));
    brokers_produce(t, "t", 1);
    delete_topic();
    for (int volume = 1; volume >= 0; volume--) {
        server_metadata_dir(brokers_get(t, 1)->broker)->set_aside.volume_id = (uint64_t)volume;
        sim_disk_fail(brokers_get(t, 1)->node, 1U << SIM_WRITE, "/data/m/__cluster_metadata-0/0", 1,
                      ERR_NO_SPACE, false);
        brokers_create_topic(t, volume == 1 ? "u" : "v");
        brokers_run(t, 3000);
        assert_int_equal(held_dir(1) != NULL, volume);
    }
}

/* As with an exhausted quota, the measurement shows enough free space. */
static void test_a_failed_write_waits_for_the_removal_of_deleted_files(void **state UNUSED)
{
    start(ONE_BROKER);
    struct sim_node *node = brokers_get(t, 1)->node;
    brokers_create_topic(t, "u");
    brokers_produce(t, "u", 1);
    brokers_produce(t, "t", 10);
    brokers_set_topic_config(t, "t", RETENTION, "0");
    delete_topic();
    sim_disk_hang(node, 1U << SIM_UNLINK, "-delete/", 300000);
    sim_disk_fail(node, 1U << SIM_WRITE, "/u-0/", 1, ERR_NO_SPACE, false);
    assert_int_equal(brokers_produce_bytes(t, 1, "u", 500000), 0);
    assert_int_equal(sim_disk_failed(node), 1);
}

static void test_keeps_the_state_of_share_groups(void **state)
{
    (void)state;
    start(ONE_BROKER);
    struct share_fixture *shares = share_fixture_new_on(f);
    initialize_state(shares, &id, 5, 7);
    delete_topic();
    assert_int_equal(ALTER(id), 0);
    delete_topic();
    assert_int_equal(ALTER(id, .new_name = wire_str("u")), 0);
    brokers_delete_topic(t, "u");
    assert_int_equal(ALTER(id, .new_name = wire_str("t")), 0);
    assert_memory_equal(stored_state(shares), "7+", 2);
    share_fixture_free(shares);
}

static void test_keeps_remote_segments_until_the_purge(void **state)
{
    (void)state;
    start_on(tiered_brokers_new(1, ONE_BROKER, (const char *[]){RETENTION "=600000", NULL}));
    delete_topic();
    id = tiered_create_topic(t, "t");
    brokers_produce(t, "t", 11);
    tiered_await_local_start(t, 1, "t", 10);
    delete_topic();
    cycle_power();
    assert_int_equal(ALTER(id), 0);
    assert_int_equal(read_from(0), 11);
    brokers_run(t, TIERED_LEASE_WATCH_MS);
    delete_topic();
    assert_int_equal(ALTER(id, .purge = true), 0);
    assert_null(tiered_find_object(t, "", ".log"));
    assert_null(held_dir(1));
}

static int16_t undelete_as(const char *name)
{
    return ALTER(id, .new_name = wire_str(name));
}

static int64_t count_records(const char *topic)
{
    assert_true(brokers_leader(t, topic) > 0);
    return brokers_read(t, brokers_leader(t, topic), topic, 0);
}

static int64_t offset_in(const char *topic)
{
    struct offset_fetch_request request = {.group_id = wire_str("g")};
    ITEMS_NEW(&f->arena, request.topics, 1)->name = wire_str(topic);
    ITEMS_NEW(&f->arena, request.topics.items->partition_indexes, 1);
    const struct offset_fetch_response *response = call(WIRE_OFFSET_FETCH, 7, &request);
    return response->error_code != 0 ? -response->error_code
                                     : response->topics.items->partitions.items->committed_offset;
}

static void test_new_name_keeps_both_topics(void **state UNUSED)
{
    start(ONE_BROKER);
    brokers_set_topic_config(t, "t", "segment.ms", "123456");
    brokers_produce(t, "t", 10);
    commit(7);
    delete_topic();
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", 2);
    commit(1);
    assert_int_equal(undelete_as("../u"), KAFKA_INVALID_REQUEST);
    assert_int_equal(undelete_as("__share_group_state"), KAFKA_INVALID_REQUEST);
    assert_int_equal(undelete_as("__cluster_metadata"), KAFKA_INVALID_REQUEST);
    static const char *const names[] = {"u", "v", "u"};
    FOR_EACH(name, names, ARRAY_LENGTH(names)) {
        assert_int_equal(undelete_as(*name), 0);
        assert_int_equal(undelete_as(*name), 0);
        assert_int_equal(undelete_as("other"), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        cycle_power();
        assert_int_equal(count_records(*name), 10);
        assert_int_equal(offset_in(*name), 7);
        EXPECT(image_config_value(image(), IMAGE_RESOURCE_TOPIC, *name, "segment.ms"), "123456");
        assert_int_equal(count_records("t"), 2);
        assert_int_equal(offset_in("t"), 1);
        brokers_delete_topic(t, *name);
    }
    assert_int_equal(ALTER(id, .purge = true), 0);
    assert_int_equal(stored_table_count(image(), STORED_FORMER_NAMES), 0);
}

static void test_new_name_reaches_a_broker_that_was_down(void **state UNUSED)
{
    start(THREE_BROKERS);
    brokers_reassign(t, "t", (int32_t[]){3}, 1);
    brokers_run(t, 3000);
    brokers_produce(t, "t", 10);
    brokers_kill(t, 3);
    brokers_run(t, 8000);
    delete_topic();
    assert_int_equal(undelete_as("u"), 0);
    brokers_start(t, 3);
    brokers_run(t, 5000);
    assert_int_equal(count_records("u"), 10);
}

static void test_new_name_waits_until_the_log_has_closed(void **state UNUSED)
{
    start(ONE_BROKER);
    brokers_produce(t, "t", 10);
    sim_disk_hang(brokers_get(t, 1)->node, ~0U, "/t-0", 3000000);
    delete_topic();
    assert_null(held_dir(1));
    assert_int_equal(undelete_as("u"), 0);
    brokers_run(t, 5000);
    assert_int_equal(count_records("u"), 10);
}

static void test_a_log_under_a_former_name_is_not_lost(void **state UNUSED)
{
    start(ONE_BROKER);
    delete_topic();
    assert_int_equal(undelete_as("u"), 0);
    brokers_produce(t, "u", 10);
    sim_disk_hang(brokers_get(t, 1)->node, ~0U, "/u-0", 7000000);
    brokers_delete_topic(t, "u");
    assert_int_equal(undelete_as("v"), 0);
    brokers_delete_topic(t, "v");
    brokers_run(t, 10000);
    assert_int_equal(list("v")->topics.items->lost_partition_count, 0);
    assert_int_equal(ALTER(id), 0);
    assert_int_equal(count_records("v"), 10);
}

static void test_new_name_survives_a_crash_before_the_rename(void **state UNUSED)
{
    start(ONE_BROKER);
    brokers_produce(t, "t", 10);
    delete_topic();
    sim_disk_hang(brokers_get(t, 1)->node, ~0U, ".held", 5000000);
    assert_int_equal(undelete_as("u"), 0);
    assert_non_null(held_dir(1));
    cycle_power();
    assert_int_equal(count_records("u"), 10);
}

static void test_new_name_gets_the_outcome_of_an_open_transaction(void **state UNUSED)
{
    start(ONE_BROKER);
    assert_int_equal(produce(f, 12, 0, 0), 0);
    assert_int_equal(commit_offset(f, 5, 0, -1, 7), 0);
    delete_topic();
    assert_int_equal(undelete_as("u"), 0);
    assert_int_equal(offset_in("u"), -KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), 0);
    brokers_run(t, 3000);
    assert_int_equal(replica_high_watermark(brokers_replica(t, 1, "u")), 2);
    (void)offset_in("u"); /* This starts the move of the offset. */
    brokers_run(t, 1000);
    assert_int_equal(offset_in("u"), 7);
    brokers_delete_topic(t, "u");
    assert_int_equal(undelete_as("t"), 0);
    expect_stable(2, 0);
}

static void test_new_name_keeps_remote_segments(void **state UNUSED)
{
    start_on(tiered_brokers_new(1, ONE_BROKER, (const char *[]){RETENTION "=600000", NULL}));
    delete_topic();
    id = tiered_create_topic(t, "t");
    brokers_produce(t, "t", 11);
    tiered_await_local_start(t, 1, "t", 10);
    delete_topic();
    assert_int_equal(undelete_as("u"), 0);
    cycle_power();
    brokers_produce(t, "u", 10);
    tiered_await_local_start(t, 1, "u", 15);
    assert_int_equal(count_records("u"), 21);
    brokers_delete_topic(t, "u");
    assert_int_equal(ALTER(id, .purge = true), 0);
    tiered_await_objects(t, 0);
}

static int32_t count_stranded(int32_t broker_id)
{
    const struct list_deleted_topics_response *response =
        call(WIRE_LIST_DELETED_TOPICS, 0,
             &(struct list_deleted_topics_request){.name = WIRE_STR_NULL,
                                                   .leaving_broker_id = broker_id});
    return response->topics.items->stranded_partition_count;
}

static void test_losses_follow_the_registered_brokers(void **state UNUSED)
{
    start(THREE_BROKERS);
    brokers_reassign(t, "t", (int32_t[]){3}, 1);
    brokers_run(t, 3000);
    brokers_produce(t, "t", 10);
    delete_topic();
    assert_int_equal(count_stranded(2), 0);
    assert_int_equal(count_stranded(3), 1);
    brokers_stop(t, 3);
    brokers_run(t, 8000);
    call(WIRE_UNREGISTER_BROKER, 0, &(struct unregister_broker_request){.broker_id = 3});
    assert_int_equal(list("t")->topics.items->lost_partition_count, 1);
    brokers_start(t, 3);
    assert_int_equal(list("t")->topics.items->lost_partition_count, 0);
}

static void test_one_principal_cannot_displace_another(void **state)
{
    (void)state;
    start(ONE_BROKER);
    delete_topic();
    struct record_list records = {0};
    for (uint64_t i = 0; i < 7200; i++) {
        struct held_topic held;
        assert_true(held_topic_get(image(), &id, &f->arena, &held));
        held.topic_id = uuid_from_number(1000 + i);
        held.deleted_by = wire_str("User:careless");
        held.deleted_offset++;
        assert_true(held_topic_put(&records, &held, &(struct held_topic_state){0}, 1));
    }
    assert_int_equal(controller_append(brokers_get(t, 1)->broker->controller, &records, true),
                     ERR_NONE);
    record_list_free(&records);
    brokers_run(t, 3000);
    assert_int_equal(list(NULL)->topics.count, 6144);
    assert_true(held_topic_exists(image(), &id));
}

static void keep_line(void *lines, const struct logger_record *record)
{
    bytes_printf(lines, "%s\n", record->message);
}

static void test_authorization_and_audit(void **state)
{
    (void)state;
    start_on(three_brokers_new_with(
        1, ONE_BROKER,
        (const char *[]){
            "super.users=User:ANONYMOUS",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            NULL}));
    delete_topic();
    static struct bytes lines;
    struct logger *logger = brokers_get(t, 1)->broker->env->logger;
    struct logger original = *logger;
    *logger = (struct logger){.level = LOGGER_ERROR, .sink = keep_line, .ctx = &lines};
    struct raw_conn *alice = raw_conn_new_as(brokers_get(t, 1), 9092, "alice");
    static const int8_t rights[] = {ACL_CREATE, ACL_DESCRIBE, ACL_ALTER};
    for (int i = 0; i < 3; i++) {
        struct create_acls_request_creation acl = {ACL_CLUSTER,   wire_str("kafka-cluster"),
                                                   ACL_LITERAL,   wire_str("User:alice"),
                                                   wire_str("*"), rights[i],
                                                   ACL_ALLOW};
        call(WIRE_CREATE_ACLS, 3, &(struct create_acls_request){.creations = {&acl, 1}});
        const struct list_deleted_topics_response *listed =
            raw_conn_call(alice, WIRE_LIST_DELETED_TOPICS, 0,
                          &(struct list_deleted_topics_request){.name = WIRE_STR_NULL}, &f->arena);
        assert_int_equal(listed->error_code, i < 1 ? KAFKA_CLUSTER_AUTHORIZATION_FAILED : 0);
        assert_int_equal(listed->topics.count, i == 2); /* She may not describe the topic. */
        const struct alter_deleted_topic_response *altered =
            raw_conn_call(alice, WIRE_ALTER_DELETED_TOPIC, 0,
                          &(struct alter_deleted_topic_request){.topic_id = id}, &f->arena);
        assert_int_equal(altered->error_code, i < 2 ? KAFKA_CLUSTER_AUTHORIZATION_FAILED : 0);
    }
    raw_conn_free(alice);
    *logger = original;
    assert_non_null(strstr((const char *)lines.data, "undeleted topic t with id"));
    bytes_free(&lines);
}

static void test_slow_undelete_is_not_a_failed_directory(void **state)
{
    (void)state;
    start(THREE_BROKERS);
    brokers_produce(t, "t", 1);
    delete_topic();
    int32_t active = brokers_active_controller(t);
    int32_t slow = active % THREE_BROKERS + 1;
    sim_disk_latency(brokers_get(t, slow)->node, SIM_RENAME,
                     (struct sim_latency){.min_us = 4000000, .max_us = 4000000});
    assert_int_equal(ALTER(id), KAFKA_NONE);
    const struct controller *controller = brokers_get(t, active)->broker->controller;
    const struct image_partition *partition =
        image_topic_by_id(controller->image, &id)->partitions[0];
    assert_true(held_directory_is_unconfirmed(
        &partition->directories[ids_index_of(partition->replicas, slow)]));
    assert_int_equal(healing_broker_of(controller->healing, slow)->lost_count, 0);
}

static void test_directory_fails_during_an_undelete(void **state)
{
    (void)state;
    start(THREE_BROKERS);
    brokers_produce(t, "t", 1);
    int32_t failing = brokers_active_controller(t) % THREE_BROKERS + 1;
    struct log_dir *dir = replica_dir(brokers_replica(t, failing, "t"));
    delete_topic();
    sim_disk_hang(brokers_get(t, failing)->node, 1U << SIM_RENAME, "/t-0", 4000000);
    assert_int_equal(ALTER(id), KAFKA_NONE);
    dir_fail(dir, ERR_IO, &(struct err_text){"injected"});
    brokers_run(t, 10000);
    assert_int_equal(brokers_read(t, brokers_leader(t, "t"), "t", 0), 1);
}

/* The power fails after the directory has got its ordinary name, and before the log has opened. */
static void test_a_damaged_topic_id_survives_an_interrupted_undelete(void **state)
{
    enum { IN_ID = 30, IN_COPIED_ID = 60 };
    for (int has_copy = 0; has_copy < 2; has_copy++) {
        start(ONE_BROKER);
        struct sim_node *node = brokers_get(t, 1)->node;
        brokers_produce(t, "t", 10);
        const char *file = arena_printf(&f->arena, "%s/u-0/partition.metadata",
                                        log_dir_path(replica_dir(brokers_replica(t, 1, "t"))));
        const char *copy = arena_printf(&f->arena, "%s.tmp", file);
        brokers_stop(t, 1); /* This writes the copy. */
        brokers_start(t, 1);
        brokers_run(t, 5000);
        delete_topic();
        sim_disk_hang(node, ~0U, file, 5000000);
        assert_int_equal(undelete_as("u"), 0);
        brokers_kill(t, 1);
        assert_true(sim_disk_flip(node, file, IN_ID, 1));
        assert_true(sim_disk_flip(node, copy, IN_COPIED_ID, 1));
        if (!has_copy) {
            sim_disk_remove(node, copy);
        }
        brokers_start(t, 1);
        brokers_run(t, 8000);
        assert_int_equal(count_records("u"), 10);
        stop(state);
    }
}

enum id_damage { FILE_AND_COPY_FLIPPED, ONLY_DAMAGED_COPY, ONLY_WRONG_FILE, ID_DAMAGES };

/* Stops broker 3, which has the only replica, and leaves no intact topic id of "t" on its disk. */
static void kill_and_damage_topic_id(enum id_damage damage)
{
    enum { IN_ID = 30 };
    struct sim_node *node = brokers_get(t, 3)->node;
    const char *dir =
        arena_strdup(&f->arena, log_dir_path(replica_dir(brokers_replica(t, 3, "t"))));
    const char *file = arena_printf(&f->arena, "%s/t-0/partition.metadata", dir);
    const char *copy = arena_printf(&f->arena, "%s.tmp", file);
    brokers_stop(t, 3); /* This writes the copy. */
    brokers_start(t, 3);
    brokers_run(t, 5000);
    brokers_kill(t, 3);
    brokers_run(t, 8000);
    sim_disk_remove(node, arena_printf(&f->arena, "%s/" COMMIT_POINTS_FILE, dir));
    LOCAL_BYTES(content);
    assert_true(sim_disk_get(node, copy, &content));
    assert_true(sim_disk_flip(node, copy, (int64_t)content.size - 1, 0x41));
    if (damage == FILE_AND_COPY_FLIPPED) {
        assert_true(sim_disk_flip(node, file, IN_ID, 0x80));
    } else if (damage == ONLY_DAMAGED_COPY) {
        sim_disk_remove(node, file);
    } else {
        struct uuid wrong = id;
        wrong.bytes[10] ^= 1;
        LOCAL_BYTES(valid);
        partition_metadata_format(&wrong, &valid);
        sim_disk_put(node, file, valid.data, valid.size);
        sim_disk_remove(node, copy);
    }
}

static void start_on_broker_3(void)
{
    start(THREE_BROKERS);
    brokers_reassign(t, "t", (int32_t[]){3}, 1);
    brokers_run(t, 3000);
    brokers_produce(t, "t", 10);
}

/* The directory never gets a held log's name, which has the topic id. Found by the simulator. */
static void test_a_damaged_topic_id_survives_a_missed_deletion(void **state)
{
    enum { BEFORE_UNDELETE, AFTER_UNDELETE, AFTER_UNDELETE_AS, RETURN_TIMES };
    for (int i = 0; i < ID_DAMAGES * RETURN_TIMES; i++) {
        int returns = i / ID_DAMAGES;
        start_on_broker_3();
        kill_and_damage_topic_id((enum id_damage)(i % ID_DAMAGES));
        delete_topic();
        if (returns == BEFORE_UNDELETE) {
            brokers_start(t, 3);
            brokers_run(t, 5000);
        }
        assert_int_equal(returns == AFTER_UNDELETE_AS ? undelete_as("u") : ALTER(id), 0);
        if (returns != BEFORE_UNDELETE) {
            brokers_start(t, 3);
        }
        brokers_run(t, 8000);
        assert_int_equal(count_records(returns == AFTER_UNDELETE_AS ? "u" : "t"), 10);
        stop(state);
    }
}

static void test_a_damaged_id_of_a_later_topic_does_not_replace_a_lost_log(void **state)
{
    for (int damage = 0; damage < ID_DAMAGES; damage++) {
        start_on_broker_3();
        struct uuid first = id;
        delete_topic();
        id = brokers_create_topic(t, "t");
        brokers_reassign(t, "t", (int32_t[]){3}, 1);
        brokers_run(t, 3000);
        brokers_produce(t, "t", 1);
        kill_and_damage_topic_id((enum id_damage)damage);
        remove_held_dir(3);
        brokers_set_topic_config(t, "t", RETENTION, "0");
        delete_topic();
        assert_int_equal(ALTER(first), 0);
        brokers_start(t, 3);
        brokers_run(t, 8000);
        assert_int_equal(brokers_partition(t, 1, "t")->leader, -1);
        stop(state);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_brings_back_records_configs_and_offsets, stop),
        cmocka_unit_test_teardown(test_a_hold_survives_an_unreadable_row, stop),
        cmocka_unit_test_teardown(test_a_hold_outlasts_the_absence_of_its_only_replica, stop),
        cmocka_unit_test_teardown(test_a_log_that_cannot_be_opened_is_held_and_erased, stop),
        cmocka_unit_test_teardown(test_a_missing_setting_shortens_no_hold, stop),
        cmocka_unit_test_teardown(test_replaces_a_newer_topic, stop),
        cmocka_unit_test_teardown(test_an_unfinished_directory_does_not_replace_a_held_log, stop),
        cmocka_unit_test_teardown(test_a_log_without_a_topic_id_does_not_replace_a_held_log, stop),
        cmocka_unit_test_teardown(test_an_empty_topic_id_file_does_not_replace_a_held_log, stop),
        cmocka_unit_test_teardown(test_a_broker_that_missed_the_deletion_holds_its_replica, stop),
        cmocka_unit_test_teardown(test_only_a_complete_replica_leads, stop),
        cmocka_unit_test_teardown(test_a_short_replica_needs_an_unclean_election, stop),
        cmocka_unit_test_teardown(test_a_sole_replica_that_was_removed_by_hand_stays_offline, stop),
        cmocka_unit_test_teardown(test_works_without_eligible_leader_replicas, stop),
        cmocka_unit_test_teardown(
            test_reclaims_space_from_another_directory_before_refusing_a_write, stop),
        cmocka_unit_test_teardown(test_expiry_erases_files_and_offsets, stop),
        cmocka_unit_test_teardown(test_the_cluster_setting_is_the_maximum, stop),
        cmocka_unit_test_teardown(test_upgraded_and_mixed_clusters_hold_nothing, stop),
        cmocka_unit_test_teardown(test_aborts_only_the_transaction_that_was_open, stop),
        cmocka_unit_test_teardown(test_leader_epochs_continue_without_a_hold, stop),
        cmocka_unit_test_teardown(test_a_commit_survives_failovers_and_a_reused_name, stop),
        cmocka_unit_test_teardown(test_a_transaction_can_span_the_undelete, stop),
        cmocka_unit_test_teardown(test_the_next_transaction_waits_for_the_held_marker, stop),
        cmocka_unit_test_teardown(test_a_transactional_id_expires_only_after_the_purge, stop),
        cmocka_unit_test_teardown(test_a_newer_topic_does_not_stand_in_for_the_held_one, stop),
        cmocka_unit_test_teardown(test_a_failed_metadata_write_reclaims_only_its_own_volume, stop),
        cmocka_unit_test_teardown(test_a_replica_that_restarted_uncleanly_is_not_eligible, stop),
        cmocka_unit_test_teardown(test_a_failed_write_waits_for_the_removal_of_deleted_files, stop),
        cmocka_unit_test(test_keeps_the_state_of_share_groups),
        cmocka_unit_test(test_a_damaged_topic_id_survives_an_interrupted_undelete),
        cmocka_unit_test(test_a_damaged_topic_id_survives_a_missed_deletion),
        cmocka_unit_test(test_a_damaged_id_of_a_later_topic_does_not_replace_a_lost_log),
        cmocka_unit_test_teardown(test_keeps_remote_segments_until_the_purge, stop),
        cmocka_unit_test_teardown(test_new_name_keeps_both_topics, stop),
        cmocka_unit_test_teardown(test_new_name_reaches_a_broker_that_was_down, stop),
        cmocka_unit_test_teardown(test_new_name_waits_until_the_log_has_closed, stop),
        cmocka_unit_test_teardown(test_a_log_under_a_former_name_is_not_lost, stop),
        cmocka_unit_test_teardown(test_new_name_survives_a_crash_before_the_rename, stop),
        cmocka_unit_test_teardown(test_new_name_gets_the_outcome_of_an_open_transaction, stop),
        cmocka_unit_test_teardown(test_new_name_keeps_remote_segments, stop),
        cmocka_unit_test_teardown(test_losses_follow_the_registered_brokers, stop),
        SLOW_TEST(cmocka_unit_test_teardown(test_one_principal_cannot_displace_another, stop)),
        cmocka_unit_test_teardown(test_a_name_continues_its_leader_epochs, stop),
        cmocka_unit_test_teardown(test_a_broker_that_awaits_its_upgrade_ends_no_hold, stop),
        cmocka_unit_test_teardown(test_leader_epochs_start_at_0_beside_kafka, stop),
        cmocka_unit_test_teardown(test_authorization_and_audit, stop),
        cmocka_unit_test_teardown(test_slow_undelete_is_not_a_failed_directory, stop),
        cmocka_unit_test_teardown(test_directory_fails_during_an_undelete, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
