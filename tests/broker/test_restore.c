/* Restores topics into a new cluster, whose store has a lost cluster's objects under "old/". */
#include <fnmatch.h>

#include "broker/backup/backup_internal.h"
#include "broker/controller/controller_internal.h"
#include "broker/log/dir/dir_account.h"
#include "broker/log/log_internal.h"
#include "broker/metadata/replication_defaults.h"
#include "broker/metadata/restores.h"
#include "broker/metadata/stored_tables.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/alter_policies.h"
#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/claim_prefix.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_restores.h"
#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/purge_backup.h"
#include "common/wire/messages/restore_topic.h"
#include "common/wire/messages/share_group_heartbeat.h"
#include "common/wire/messages/take_over_topic.h"
#include "common/wire/messages/update_restore.h"
#include "common/wire/restore.h"
#include "tests/broker/mirror_fixture.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/broker/transaction_fixture.h"
#include "tests/support/test_main.h"

enum { SEGMENT = TIERED_SEGMENT_RECORDS, END = 4 * SEGMENT };

static const char *const settings[] = {"remote.backup.interval.ms=500",
                                       "remote.backup.target.min.ms=1000", NULL};

/* The current cluster, and the request that restores the lost one's topic "t". */
static struct txn_fixture f;
static struct restore_topic_request request;

static void *call(int32_t id, int16_t key, int16_t version, const void *body)
{
    struct raw_conn *conn = raw_conn_new(brokers_get(f.cluster, id));
    void *response = raw_conn_call(conn, key, version, body, &f.arena);
    raw_conn_free(conn);
    return response;
}

static void start_cluster(uint64_t seed, int count)
{
    f.cluster = tiered_brokers_new(seed, count, settings);
    f.timeout_ms = 600000;
    brokers_create_topic(f.cluster, "__transaction_state");
    brokers_create_topic(f.cluster, "__consumer_offsets");
}

static int start_source(void **state)
{
    (void)state;
    start_cluster(1, ONE_BROKER);
    const char *id = brokers_get(f.cluster, 1)->broker->tier->backup->cluster_id;
    request = (struct restore_topic_request){.key_prefix = wire_str("old/"),
                                             .cluster_id = wire_str(arena_strdup(&f.arena, id)),
                                             .topic_id = tiered_create_topic(f.cluster, "t"),
                                             .name = WIRE_STR_NULL,
                                             .borrow = true};
    return 0;
}

static int free_cluster(void **state)
{
    (void)state;
    three_brokers_free(f.cluster);
    arena_free(&f.arena);
    return 0;
}

struct saved_objects {
    size_t count;
    const char *keys[1000];
    struct slice contents[1000];
};

static void save_object(void *ctx, const char *key, struct bytes *content)
{
    struct saved_objects *saved = ctx;
    if (content != NULL) {
        assert_true(saved->count < ARRAY_LENGTH(saved->keys));
        saved->keys[saved->count] = arena_strdup(&f.arena, key);
        saved->contents[saved->count++] =
            (struct slice){NULL, arena_dup(&f.arena, content->data, content->size), content->size};
    }
}

static void put_old_objects(const struct saved_objects *saved)
{
    for (size_t i = 0; i < saved->count; i++) {
        sim_store_put(f.cluster->sim, arena_printf(&f.arena, "old/%s", saved->keys[i]),
                      saved->contents[i].data, saved->contents[i].size);
    }
}

static void replace_cluster(int count)
{
    struct saved_objects saved = {0};
    brokers_run(f.cluster, 8000);
    sim_store_walk(f.cluster->sim, save_object, &saved);
    three_brokers_free(f.cluster);
    start_cluster(2, count);
    request.replication_factor = (int16_t)count;
    put_old_objects(&saved);
}

static size_t count_old_objects(void)
{
    struct saved_objects saved = {0};
    size_t count = 0;
    sim_store_walk(f.cluster->sim, save_object, &saved);
    FOR_EACH(key, saved.keys, saved.count) {
        count += strncmp(*key, "old/", 4) == 0;
    }
    return count;
}

static const char *old_log_key(int offset)
{
    const char *key =
        tiered_find_object(f.cluster, arena_printf(&f.arena, "/%020d-", offset), ".log");
    assert_non_null(key);
    return arena_strdup(&f.arena, key);
}

static void request_download(void)
{
    ITEMS_NEW(&f.arena, request.configs, 1);
    request.configs.items->name = wire_str("remote.storage.enable");
    request.configs.items->value = WIRE_STR_NULL;
}

static void request_config(const char *name, const char *value)
{
    if (request.configs.count == 0) {
        ITEMS_RESERVE(&f.arena, request.configs, 4);
    }
    request.configs.items[request.configs.count++] =
        (struct restore_topic_request_config){.name = wire_str(name), .value = wire_str(value)};
}

static const struct restore_topic_response *send_restore(int16_t expected)
{
    const struct restore_topic_response *response = call(1, WIRE_RESTORE_TOPIC, 0, &request);
    if (response->error_code != expected) {
        fail_msg("%s: %s", kafka_error_name(response->error_code),
                 wire_str_dup(&f.arena, response->error_message));
    }
    return response;
}

typedef struct describe_restores_response_topic topic_status;
typedef struct describe_restores_response_partition partition_status;

static const topic_status *status_after(int64_t wait_ms, struct uuid id)
{
    brokers_run(f.cluster, wait_ms);
    const struct describe_restores_response *response =
        call(brokers_get(f.cluster, 1)->broker != NULL ? 1 : 2, WIRE_DESCRIBE_RESTORES, 0,
             &(struct describe_restores_request){id});
    assert_int_equal(response->topics.count, 1);
    return response->topics.items;
}

static const topic_status *await_done(struct uuid id)
{
    const topic_status *status = status_after(600, id);
    for (int i = 0; i < 200 && status->state != RESTORE_DONE; i++) {
        status = status_after(200, id);
    }
    if (status->state != RESTORE_DONE) {
        fail_msg("state %d: %s", status->state,
                 wire_str_dup(&f.arena, status->partitions.items->error_message));
    }
    return status_after(600, id);
}

static const topic_status *restore(void)
{
    return await_done(send_restore(KAFKA_NONE)->topic_id);
}

static int64_t read_from(const char *topic, int64_t offset)
{
    return brokers_read(f.cluster, brokers_leader(f.cluster, topic), topic, offset);
}

static void assert_contains(struct wire_str text, const char *part)
{
    if (strstr(wire_str_dup(&f.arena, text), part) == NULL) {
        fail_msg("\"%.*s\" lacks \"%s\"", text.size, text.data, part);
    }
}

static void commit(const char *group, int64_t offset)
{
    struct offset_commit_request *body = request_new(WIRE_OFFSET_COMMIT, &f.arena);
    body->group_id = wire_str(group);
    ITEMS_NEW(&f.arena, body->topics, 1)->name = wire_str("t");
    ITEMS_NEW(&f.arena, body->topics.items->partitions, 1)->committed_offset = offset;
    const struct offset_commit_response *response =
        call_leader(&f, "__consumer_offsets", WIRE_OFFSET_COMMIT, 8, body);
    assert_int_equal(response->topics.items->partitions.items->error_code, KAFKA_NONE);
}

static void commit_and_save(const char *group, int64_t offset)
{
    commit(group, offset);
    brokers_run(f.cluster, 6000);
}

static void fail_gets(const char *key_part)
{
    sim_store_set_fault(f.cluster->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_GET,
                                                                 .key_part = key_part,
                                                                 .error = ERR_UNREACHABLE});
}

static size_t count_rows(void)
{
    const struct image *image = brokers_get(f.cluster, 1)->broker->image;
    return stored_table_count(image, STORED_RESTORES) +
           stored_table_count(image, STORED_RESTORED_PARTITIONS);
}

static void damage_object(void *part, const char *key, struct bytes *content)
{
    if (content != NULL && fnmatch(part, key, 0) == 0) {
        memset(content->data, '?', content->size);
    }
}

static void damage_objects(const char *pattern)
{
    sim_store_walk(f.cluster->sim, damage_object, arena_strdup(&f.arena, pattern));
}

static void take_over(void)
{
    const struct take_over_topic_response *response =
        call(1, WIRE_TAKE_OVER_TOPIC, 0, &(struct take_over_topic_request){wire_str("t")});
    assert_int_equal(response->error_code, KAFKA_NONE);
}

static void takes_over_unless_copying_is_disabled(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    request.borrow = false;
    const topic_status *status = status_after(10000, restore()->topic_id);
    assert_int_equal(status->partitions.items->borrowed_segment_count, 0);
    assert_int_equal(read_from("t", 0), END);

    struct restore_topic_request_config configs[] = {
        {wire_str("remote.log.copy.disable"), wire_str("true")},
        {wire_str("local.retention.ms"), wire_str("-2")},
        {wire_str("local.retention.bytes"), wire_str("-2")}};
    request.configs.items = configs;
    request.configs.count = ARRAY_LENGTH(configs);
    request.name = wire_str("frozen");
    assert_false(restore()->is_taking_over);
}

static void a_topic_that_lacks_brokers_for_its_replicas_may_grow(void **state UNUSED)
{
    three_brokers_free(f.cluster);
    start_cluster(1, THREE_BROKERS);
    const char *id = brokers_get(f.cluster, 1)->broker->tier->backup->cluster_id;
    request.cluster_id = wire_str(arena_strdup(&f.arena, id));
    request.topic_id = tiered_create_topic(f.cluster, "t");
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    request.replication_factor = -1;
    restore();
    const struct image *image = brokers_get(f.cluster, 1)->broker->image;
    const struct image_topic *topic = image_topic_by_name(image, "t");
    struct replication_defaults defaults;
    assert_int_equal(topic->partitions[0]->replicas.count, 1);
    assert_true(replication_defaults_find(image, topic, &defaults));
    assert_int_equal(defaults.replication_factor, THREE_BROKERS);
}

static void a_partition_saves_its_inherited_settings(void **state)
{
    (void)state;
    brokers_set_config(f.cluster, IMAGE_RESOURCE_BROKER, "", "message.max.bytes", "2000000");
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    damage_objects("old/*/cluster/*");
    request.skip_groups = true;
    restore();
    const struct image *image = brokers_get(f.cluster, 1)->broker->image;
    assert_true(str_equal(image_config_value(image, IMAGE_RESOURCE_TOPIC, "t", "max.message.bytes"),
                          "2000000"));
}

static void borrows_segments_and_never_deletes_them(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END);
    commit_and_save("g", END + 1);
    brokers_produce(f.cluster, "t", 1);
    replace_cluster(THREE_BROKERS);
    size_t objects = count_old_objects();
    fail_gets(".log");
    const topic_status *status = restore();
    tiered_set_outage(f.cluster, false);
    assert_int_equal(status->partitions.items->borrowed_segment_count, 4);
    assert_int_equal(status->clamped_offset_count, 1);
    assert_int_equal(stable_offset(&f), END);
    assert_int_equal(read_from("t", 0), END);
    assert_true(send_restore(KAFKA_NONE)->is_repeated);
    brokers_produce(f.cluster, "t", 1);
    struct replica *leader = brokers_replica(f.cluster, brokers_leader(f.cluster, "t"), "t");
    assert_true(log_epoch_at(replica_log(leader), END) >
                log_epoch_at(replica_log(leader), END - 1));
    assert_int_equal(replica_delete_records(leader, &(int64_t){SEGMENT}), KAFKA_NONE);
    assert_int_equal(
        status_after(15000, status->topic_id)->partitions.items->borrowed_segment_count, 3);
    brokers_delete_topic(f.cluster, "t");
    brokers_run(f.cluster, 15000);
    assert_int_equal(count_old_objects(), objects);
    assert_int_equal(count_rows(), 0);
    assert_int_equal(restore()->partitions.items->end_offset, END);
}

static void a_restored_topic_is_restorable_and_can_be_taken_over(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    struct uuid id = restore()->topic_id;
    brokers_run(f.cluster, 5000);
    request.key_prefix = WIRE_STR_NULL;
    request.cluster_id = wire_str(brokers_get(f.cluster, 1)->broker->tier->backup->cluster_id);
    request.topic_id = id;
    send_restore(KAFKA_TOPIC_ALREADY_EXISTS);
    request.name = wire_str("u");
    restore();
    assert_int_equal(read_from("u", 0), END);
    size_t objects = count_old_objects();
    take_over();
    assert_int_equal(status_after(20000, id)->partitions.items->borrowed_segment_count, 0);
    assert_int_equal(count_old_objects(), objects);
    fail_gets("old/");
    assert_int_equal(read_from("t", 0), END);
    request.name = wire_str("v");
    restore();
    assert_int_equal(read_from("v", 0), END);
}

/* Restored records are committed once the topic has opened, also if every replica forgets that. */
static void a_take_over_needs_no_high_watermark(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(THREE_BROKERS);
    struct uuid id = restore()->topic_id;
    brokers_set_min_isr(f.cluster, "t", "3");
    for (int32_t broker = THREE_BROKERS; broker > 0; broker--) {
        brokers_kill(f.cluster, broker);
        for (int i = 0; i < 4; i++) {
            const char *path = arena_printf(&f.arena, "/data/%c/replication-offset-checkpoint%s",
                                            "ab"[i / 2], i % 2 == 0 ? "" : ".tmp");
            if (sim_disk_exists(brokers_get(f.cluster, broker)->node, path)) {
                sim_disk_remove(brokers_get(f.cluster, broker)->node, path);
            }
        }
    }
    brokers_start_async(f.cluster, 1);
    brokers_start(f.cluster, 2);
    brokers_run(f.cluster, 60000);
    take_over();
    assert_int_equal(status_after(30000, id)->partitions.items->borrowed_segment_count, 0);
    struct replica *leader = brokers_replica(f.cluster, brokers_leader(f.cluster, "t"), "t");
    assert_int_equal(replica_high_watermark(leader), 0);
    brokers_start(f.cluster, 3);
    brokers_await_isr(f.cluster, 1, "t", THREE_BROKERS);
    brokers_run(f.cluster, 2000);
    fail_gets("old/");
    assert_int_equal(read_from("t", 0), END);
}

static void a_download_survives_a_failover_while_clients_wait(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    assert_int_equal(replica_delete_records(brokers_replica(f.cluster, 1, "t"), &(int64_t){2}), 0);
    commit("g", 3);
    replace_cluster(THREE_BROKERS);
    request_download();
    struct bytes *content = sim_store_peek(f.cluster->sim, old_log_key(2 * SEGMENT));
    content->data[100] ^= 1;
    struct uuid id = send_restore(KAFKA_NONE)->topic_id;
    assert_contains(status_after(5000, id)->partitions.items->error_message,
                    old_log_key(2 * SEGMENT));
    assert_int_equal(read_from("t", 2), -KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(stable_offset(&f), -KAFKA_UNSTABLE_OFFSET_COMMIT);
    commit("g", 7);
    int32_t leader = brokers_leader(f.cluster, "t");
    brokers_kill(f.cluster, leader);
    sim_store_peek(f.cluster->sim, old_log_key(2 * SEGMENT))->data[100] ^= 1;
    const topic_status *status = await_done(id);
    assert_int_equal(status->kept_offset_count, 1);
    assert_int_equal(status->partitions.items->error_message.size, 0);
    assert_int_equal(stable_offset(&f), 7);
    tiered_set_outage(f.cluster, true);
    assert_int_equal(read_from("t", 2), END - 2);
    assert_int_equal(read_from("t", 1), -KAFKA_OFFSET_OUT_OF_RANGE);
    brokers_start(f.cluster, leader);
    brokers_await_isr(f.cluster, leader, "t", 3);
}

static void a_topic_opens_only_once_its_followers_have_the_log(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(THREE_BROKERS);
    struct uuid id = send_restore(KAFKA_NONE)->topic_id;
    int32_t leader = 0;
    for (int i = 0; leader == 0; i++) {
        assert_true(i < 30000);
        brokers_run(f.cluster, 1);
        const struct replica *replica = brokers_replica(f.cluster, i % 3 + 1, "t");
        bool is_loaded =
            replica != NULL && replica_log(replica) != NULL && log_end(replica_log(replica)) == END;
        leader = is_loaded ? i % 3 + 1 : 0;
    }
    fail_gets(".indexes");
    assert_int_equal(status_after(5000, id)->state, RESTORE_RECORDS);
    assert_int_equal(brokers_produce_acks(f.cluster, leader, "t", 1), KAFKA_NOT_LEADER_OR_FOLLOWER);
    brokers_kill(f.cluster, leader);
    tiered_set_outage(f.cluster, false);
    assert_int_equal(await_done(id)->partitions.items->borrowed_segment_count, 4);
    assert_int_equal(read_from("t", 0), END);
}

static void a_gap_is_refused_unless_one_side_is_chosen(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    const char *key = old_log_key(SEGMENT);
    sim_store_remove(f.cluster->sim, key);
    assert_contains(send_restore(KAFKA_CORRUPT_MESSAGE)->error_message, key);
    request.on_gap = RESTORE_GAP_KEEP_BEFORE;
    request.validate_only = true;
    send_restore(KAFKA_NONE);
    brokers_run(f.cluster, 1000);
    assert_null(brokers_partition(f.cluster, 1, "t"));
    request.validate_only = false;
    assert_contains(restore()->partitions.items->omission, "left out offsets 5 to 19");
    assert_int_equal(read_from("t", 0), SEGMENT);
    request.on_gap = RESTORE_GAP_KEEP_AFTER;
    request.name = wire_str("u");
    assert_contains(restore()->partitions.items->omission, key);
    assert_int_equal(read_from("u", 2 * SEGMENT), 2 * SEGMENT);
    assert_int_equal(read_from("u", 0), -KAFKA_OFFSET_OUT_OF_RANGE);
    request.topic_id.bytes[0] ^= 1;
    send_restore(KAFKA_RESOURCE_NOT_FOUND);
}

static void either_side_of_a_damaged_batch_can_be_downloaded(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    request_download();
    const char *key = old_log_key(SEGMENT);
    struct bytes *content = sim_store_peek(f.cluster->sim, key);
    content->data[content->size - 1] ^= 1;
    struct uuid id = send_restore(KAFKA_NONE)->topic_id;
    assert_contains(status_after(5000, id)->partitions.items->error_message, "--on-gap");
    request.on_gap = RESTORE_GAP_KEEP_BEFORE;
    assert_contains(send_restore(KAFKA_TOPIC_ALREADY_EXISTS)->error_message, "delete the topic");
    brokers_delete_topic(f.cluster, "t");
    assert_contains(restore()->partitions.items->omission, key);
    assert_int_equal(read_from("t", 0), 2 * SEGMENT - 1);
    request.on_gap = RESTORE_GAP_KEEP_AFTER;
    send_restore(KAFKA_TOPIC_ALREADY_EXISTS);
    request.name = wire_str("u");
    const partition_status *status = restore()->partitions.items;
    assert_contains(status->omission, key);
    assert_int_equal(status->start_offset, 2 * SEGMENT);
    assert_int_equal(read_from("u", 2 * SEGMENT), 2 * SEGMENT);
}

static int16_t send_update(const struct update_restore_request *report)
{
    struct raw_conn *conn = raw_conn_new_at(brokers_get(f.cluster, 1), 9093);
    const struct update_restore_response *response =
        raw_conn_call(conn, WIRE_UPDATE_RESTORE, 0, report, &f.arena);
    raw_conn_free(conn);
    return response->error_code;
}

static int16_t send_report(const topic_status *topic, int32_t epoch, restored_partition row)
{
    struct update_restore_request report = {
        .topic_id = topic->topic_id,
        .partition = row.partition,
        .leader_epoch = epoch,
        .partition_row = wire_str(stored_row_encode(STORED_RESTORED_PARTITIONS, &row, &f.arena))};
    return send_update(&report);
}

/* Otherwise the coordinator would discard the commits of consumers that read restored records. */
static void a_restored_topic_has_no_creation_epoch(void **state UNUSED)
{
    replace_cluster(ONE_BROKER);
    const topic_status *status = restore();
    const struct image_partition *partition =
        image_partition_of(brokers_get(f.cluster, 1)->broker->image, &status->topic_id, 0);
    assert_true(partition->leader_epoch > 0);
    assert_int_equal(partition->creation_epoch, 0);
    assert_int_equal(partition->birth_ms, 0);
}

static void a_replaced_leader_cannot_report(void **state)
{
    (void)state;
    replace_cluster(ONE_BROKER);
    const topic_status *status = restore();
    assert_int_equal(send_report(status, status->first_leader_epoch - 1, (restored_partition){0}),
                     KAFKA_FENCED_LEADER_EPOCH);
}

/* The transaction begins at offset 0 with epoch 1, and its marker is not backed up. */
static void lose_cluster_after_commit(void)
{
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    assert_int_equal(add_partition(&f, 1), KAFKA_NONE);
    assert_int_equal(produce(&f, 9, 1, 0), KAFKA_NONE);
    brokers_produce(f.cluster, "t", END + 1);
    assert_int_equal(end_txn(&f, 3, 1, COMMIT), KAFKA_NONE);
    replace_cluster(ONE_BROKER);
}

static void a_known_outcome_holds_and_a_live_producer_may_have_the_same_id(void **state)
{
    (void)state;
    lose_cluster_after_commit();
    int64_t old_id = f.id;
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    assert_int_equal(f.id, old_id);
    const partition_status *status = restore()->partitions.items;
    assert_int_equal(status->aborted_count, 0);
    assert_int_equal(list_committed(&f, -1), status->end_offset + 2);
    assert_int_equal(producer_ids_next(brokers_get(f.cluster, 1)->broker), -1);
    brokers_cycle_power(f.cluster);
    brokers_run(f.cluster, 3000);
    assert_int_equal(add_partition(&f, 0), KAFKA_NONE);
    assert_int_equal(produce(&f, 9, 0, 0), KAFKA_NONE);
    assert_int_equal(end_txn(&f, 3, 0, COMMIT), KAFKA_NONE);
    assert_string_equal(txn_state(&f), "CompleteCommit");
    assert_int_equal(list_committed(&f, -1), status->end_offset + 4);
}

static void a_transaction_that_is_cut_is_aborted_and_reported(void **state)
{
    (void)state;
    lose_cluster_after_commit();
    int64_t old_id = f.id;
    sim_store_remove(f.cluster->sim, tiered_find_object(f.cluster, "/0000000000000000001", ".log"));
    request.on_gap = RESTORE_GAP_KEEP_BEFORE;
    request_download();
    const partition_status *status = restore()->partitions.items;
    assert_int_equal(status->aborted_count, 1);
    assert_int_equal(status->aborted.items->producer_id, old_id);
    assert_int_equal(fetch_committed(&f, 0)->aborted_transactions.count, 1);
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    assert_true(f.id > old_id);
}

/* Compaction also removes the first records of a transaction. */
static void a_transaction_without_its_first_record_keeps_its_outcome(void **state)
{
    (void)state;
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    assert_int_equal(add_partition(&f, 0), KAFKA_NONE);
    for (int sequence = 0; sequence < 2; sequence++) {
        assert_int_equal(produce(&f, 9, 0, sequence), KAFKA_NONE);
        brokers_produce(f.cluster, "t", SEGMENT + 1);
    }
    assert_int_equal(end_txn(&f, 3, 0, COMMIT), KAFKA_NONE);
    replace_cluster(ONE_BROKER);
    sim_store_remove(f.cluster->sim,
                     tiered_find_object(f.cluster, "/00000000000000000000-", ".log"));
    request.on_gap = RESTORE_GAP_KEEP_AFTER;
    request_download();
    assert_int_equal(restore()->partitions.items->aborted_count, 0);
}

static void a_download_obeys_the_fetch_quota(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    brokers_set_config(f.cluster, IMAGE_RESOURCE_BROKER, "",
                       "remote.log.manager.fetch.max.bytes.per.second", "200");
    request_download();
    struct uuid id = send_restore(KAFKA_NONE)->topic_id;
    const partition_status *status = status_after(8000, id)->partitions.items;
    assert_in_range(status->restored_bytes, 1, status->total_bytes - 1);
    await_done(id);
}

enum { LARGE_RECORD_BYTES = 500000, LARGE_RECORDS = 8 };

static void produce_large_records(const char *topic, int count)
{
    for (int i = 0; i < count; i++) {
        assert_int_equal(brokers_produce_bytes(f.cluster, brokers_leader(f.cluster, topic), topic,
                                               LARGE_RECORD_BYTES),
                         KAFKA_NONE);
    }
    brokers_run(f.cluster, 2000);
}

/* The restored topic then fits only in place of the held one. */
static void limit_disk(int32_t id)
{
    struct sim_node *node = brokers_get(f.cluster, id)->node;
    sim_disk_limit(node, sim_disk_used(node) + (int64_t)LARGE_RECORDS * LARGE_RECORD_BYTES);
}

static void assert_waits_for_space(int32_t id)
{
    brokers_run(f.cluster, 70000);
    struct disk_account account = dir_account_of(brokers_replica(f.cluster, id, "t")->dir);
    assert_true(account.reclaimable_bytes >= (int64_t)LARGE_RECORDS * LARGE_RECORD_BYTES);
    assert_true(account.waiting_bytes > 0);
}

/* Returns the id of a follower without which the restore has ended. */
static int32_t restore_without_a_follower(void)
{
    brokers_set_topic_config(f.cluster, "t", "internal.segment.bytes", "1048576");
    produce_large_records("t", LARGE_RECORDS + 1);
    replace_cluster(THREE_BROKERS);
    brokers_create_topic(f.cluster, "held");
    brokers_set_config(f.cluster, IMAGE_RESOURCE_BROKER, "", "deleted.topic.retention.ms",
                       "86400000");
    produce_large_records("held", LARGE_RECORDS);
    brokers_delete_topic(f.cluster, "held");
    request_download();
    struct uuid topic_id = send_restore(KAFKA_NONE)->topic_id;
    fail_gets(".log");
    brokers_run(f.cluster, 1000);
    int32_t id = brokers_leader(f.cluster, "t") == 3 ? 2 : 3;
    limit_disk(id);
    brokers_run(f.cluster, 10000);
    tiered_set_outage(f.cluster, false);
    assert_waits_for_space(id);
    await_done(topic_id);
    return id;
}

static void a_follower_waits_for_space_after_a_restart(UNUSED void **state)
{
    int32_t id = restore_without_a_follower();
    brokers_kill(f.cluster, id);
    brokers_start(f.cluster, id);
    assert_waits_for_space(id);
}

static void a_follower_waits_for_space_below_the_minimum_isr(UNUSED void **state)
{
    int32_t id = restore_without_a_follower();
    brokers_set_min_isr(f.cluster, "t", "3");
    assert_waits_for_space(id);
}

static void a_follower_that_loses_its_complete_log_does_not_wait(UNUSED void **state)
{
    int32_t id = restore_without_a_follower();
    struct sim_node *node = brokers_get(f.cluster, id)->node;
    sim_disk_limit(node, 1 << 30);
    brokers_await_isr(f.cluster, 1, "t", THREE_BROKERS);
    brokers_run(f.cluster, 3000);
    const char *path = brokers_in_second_dir(f.cluster, id, "t") ? "/data/b/t-0" : "/data/a/t-0";
    brokers_stop(f.cluster, id);
    brokers_await_isr(f.cluster, 1, "t", 2);
    sim_disk_remove(node, path);
    limit_disk(id);
    brokers_start(f.cluster, id);
    brokers_await_isr(f.cluster, 1, "t", THREE_BROKERS);
}

static void a_restored_mirror_topic_is_ordinary(void **state)
{
    (void)state;
    mirror_replace_topic(&f, (const char *const[]){"remote.backup.target.ms=1000", NULL});
    request.topic_id = mirror_topic_id(&f);
    assert_int_equal(mirror_send_placeholder(&f, 0, 100, 100), KAFKA_NONE);
    assert_int_equal(mirror_send_records(&f, 100, 103, 100), KAFKA_NONE);
    assert_int_equal(mirror_send_marker(&f, 103, 110, 100), KAFKA_NONE);
    assert_int_equal(mirror_send_placeholder(&f, 110, 120, 100), KAFKA_NONE);
    replace_cluster(ONE_BROKER);
    restore();
    assert_int_equal(list_committed(&f, -2), 100);
    assert_int_equal(mirror_send_records(&f, 120, 121, 100), MIRROR_ERROR_WRONG_KIND);
    brokers_produce(f.cluster, "t", 1);
    assert_string_equal(mirror_read(&f, 100), "100-102 m109 120-120");
}

static void a_mixed_cluster_refuses(void **state)
{
    (void)state;
    replace_cluster(ONE_BROKER);
    const struct image_broker *own = image_broker(brokers_get(f.cluster, 1)->broker->image, 1);
    struct broker_registration_request *body = request_new(WIRE_BROKER_REGISTRATION, &f.arena);
    body->broker_id = 9;
    body->cluster_id = wire_str(brokers_get(f.cluster, 1)->broker->tier->config.cluster_id);
    *ITEMS_NEW(&f.arena, body->log_dirs, 1) = body->incarnation_id = uuid_from_number(1000);
    *ITEMS_NEW(&f.arena, body->listeners, 1) =
        (__typeof__(*body->listeners.items)){wire_str("PLAINTEXT"), wire_str("10.0.0.9"), 9092, 0};
    ITEMS_RESERVE(&f.arena, body->features, own->feature_count);
    FOR_EACH(feature, own->features, own->feature_count) {
        if (strcmp(feature->name, "barnabas.version") != 0) {
            body->features.items[body->features.count++] = (__typeof__(*body->features.items)){
                wire_str(feature->name), kafka_min_level(feature->min), feature->max};
        }
    }
    struct raw_conn *conn = raw_conn_new_at(brokers_get(f.cluster, 1), 9093);
    const struct broker_registration_response *response =
        raw_conn_call(conn, WIRE_BROKER_REGISTRATION, 4, body, &f.arena);
    raw_conn_free(conn);
    assert_int_equal(response->error_code, KAFKA_NONE);
    assert_contains(send_restore(KAFKA_UNSUPPORTED_VERSION)->error_message, "node 9");
}

static void a_claim_raises_the_generation(void **state)
{
    (void)state;
    const void *body = request_new(WIRE_CLAIM_PREFIX, &f.arena);
    const struct claim_prefix_response *first = call(1, WIRE_CLAIM_PREFIX, 0, body);
    const struct claim_prefix_response *second = call(1, WIRE_CLAIM_PREFIX, 0, body);
    assert_int_equal(second->generation, first->generation + 1);
    assert_true(wire_str_equal(second->previous_cluster_id, request.cluster_id));
    tiered_set_outage(f.cluster, true);
    second = call(1, WIRE_CLAIM_PREFIX, 0, body);
    assert_int_equal(second->error_code, KAFKA_KAFKA_STORAGE_ERROR);
}

static void a_delayed_report_does_not_rewind_a_group(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END);
    commit_and_save("g", 7);
    brokers_produce(f.cluster, "t", 1);
    replace_cluster(ONE_BROKER);
    struct uuid id = send_restore(KAFKA_NONE)->topic_id;
    fail_gets("/cluster/");
    const topic_status *status = status_after(3000, id);
    assert_int_equal(status->state, RESTORE_OFFSETS);
    tiered_set_outage(f.cluster, false);
    for (int i = 0; i < 300; i++) {
        assert_int_equal(send_report(status, status->first_leader_epoch, (restored_partition){0}),
                         KAFKA_NONE);
        brokers_run(f.cluster, 20);
    }
    await_done(id);
    assert_int_equal(stable_offset(&f), 7);
}

static void set_partition_count(int32_t count)
{
    struct create_partitions_request *body = request_new(WIRE_CREATE_PARTITIONS, &f.arena);
    *ITEMS_NEW(&f.arena, body->topics, 1) =
        (__typeof__(*body->topics.items)){wire_str("t"), count, .assignments.count = -1};
    body->timeout_ms = 10000;
    call(1, WIRE_CREATE_PARTITIONS, 3, body);
}

static void remove_second_partition(void)
{
    brokers_stop(f.cluster, 1);
    sim_disk_remove(brokers_get(f.cluster, 1)->node, "/data/a/t-1");
    sim_disk_remove(brokers_get(f.cluster, 1)->node, "/data/b/t-1");
    brokers_start(f.cluster, 1);
    brokers_run(f.cluster, 5000);
}

static void elect_unclean_leaders(void)
{
    struct elect_leaders_request *body = request_new(WIRE_ELECT_LEADERS, &f.arena);
    body->election_type = 1;
    body->topic_partitions.count = -1;
    call(1, WIRE_ELECT_LEADERS, 2, body);
}

static void report_restored_offsets(struct uuid id)
{
    const struct image *image = brokers_get(f.cluster, 1)->broker->image;
    restored_topic *topic = restores_get_topic(image, &id, &f.arena);
    restored_partition first = restores_get_partition(image, &id, 0, &f.arena);
    assert_true(first.is_done);
    topic->state = RESTORE_DONE;
    struct update_restore_request report = {
        .topic_id = id,
        .leader_epoch = image_partition_of(image, &id, 0)->leader_epoch,
        .topic_row = wire_str(stored_row_encode(STORED_RESTORES, topic, &f.arena)),
        .partition_row = wire_str(stored_row_encode(STORED_RESTORED_PARTITIONS, &first, &f.arena))};
    assert_int_equal(send_update(&report), KAFKA_NONE);
}

/* In seed 69102763, a restore was reported as done while a leader could not load its log. */
static void a_restore_waits_for_a_partition_that_an_election_has_undone(void **state)
{
    (void)state;
    set_partition_count(2);
    brokers_run(f.cluster, 1000);
    for (int i = 0; i < END; i++) {
        struct produce_request *body = new_produce_request(&f.arena, -1, 100);
        body->topic_data.items->partition_data.items->index = 1;
        assert_int_equal(produce_error(call(1, WIRE_PRODUCE, 9, body)), KAFKA_NONE);
    }
    commit_and_save("g", 0);
    replace_cluster(ONE_BROKER);
    request_download();
    struct uuid id = send_restore(KAFKA_NONE)->topic_id;
    fail_gets("/cluster/");
    assert_int_equal(status_after(5000, id)->state, RESTORE_OFFSETS);
    fail_gets("old/");
    remove_second_partition();
    report_restored_offsets(id);
    assert_int_equal(status_after(600, id)->state, RESTORE_OFFSETS);
    elect_unclean_leaders();
    for (int has_reported = 0; has_reported < 2; has_reported++) {
        assert_int_equal(status_after(600, id)->partitions.items[1].is_done, !has_reported);
        report_restored_offsets(id);
        assert_int_equal(status_after(5000, id)->state, RESTORE_OFFSETS);
    }
    tiered_set_outage(f.cluster, false);
    assert_true(await_done(id)->partitions.items[1].is_done);
}

/* A power cut and an unclean election can take only the marker that resets the producers. */
static void a_lost_reset_marker_is_written_again(void **state UNUSED)
{
    commit_and_save("g", 0);
    lose_cluster_after_commit();
    request_download();
    struct uuid id = send_restore(KAFKA_NONE)->topic_id;
    fail_gets("/cluster/");
    assert_int_equal(status_after(5000, id)->state, RESTORE_OFFSETS);
    struct log *log = brokers_replica(f.cluster, 1, "t")->log;
    int64_t end_offset = log_end(log);
    log_truncate(log, end_offset - 1);
    brokers_stop(f.cluster, 1);
    brokers_start(f.cluster, 1);
    tiered_set_outage(f.cluster, false);
    await_done(id);

    log = brokers_replica(f.cluster, 1, "t")->log;
    assert_int_equal(log_end(log), end_offset);
    struct log_producer producer = {.id = -1};
    assert_in_range(log_producers(log, NULL), 0, 1);
    (void)log_producers(log, &producer);
    assert_int_not_equal(producer.id, f.id);
}

/* Restores the topic. Its leader then restarts without its leader epochs, and loads the log again
 * before the tier has recovered them. */
static struct uuid restore_and_lose_epochs(void)
{
    /* With this setting, a restarted broker takes longer to trust the remote log metadata. */
    request_config("remote.log.delete.on.disable", "true");
    struct uuid id = send_restore(KAFKA_NONE)->topic_id;
    fail_gets("/cluster/");
    const topic_status *status = status_after(5000, id);
    assert_int_equal(status->state, RESTORE_OFFSETS);
    const char *path = arena_strdup(&f.arena, brokers_replica(f.cluster, 1, "t")->log->path);
    /* Undoes the leader's report that the partition is done. */
    assert_int_equal(send_report(status, status->first_leader_epoch, (restored_partition){0}),
                     KAFKA_NONE);
    brokers_kill(f.cluster, 1);
    struct sim_node *node = brokers_get(f.cluster, 1)->node;
    sim_disk_remove(node, arena_printf(&f.arena, "%s/leader-epoch-checkpoint", path));
    sim_disk_remove(node, arena_printf(&f.arena, "%s/leader-epoch-checkpoint.tmp", path));
    tiered_set_outage(f.cluster, false);
    brokers_start(f.cluster, 1);
    return id;
}

/* In seed 109400090, a leader concluded from its lost epochs that it had loaded other records. */
static void lost_leader_epochs_do_not_rewind_a_group(void **state UNUSED)
{
    brokers_produce(f.cluster, "t", END);
    commit_and_save("g", 7);
    lose_cluster_after_commit(); /* The restored log ends with a marker. */
    const topic_status *status = await_done(restore_and_lose_epochs());
    assert_int_equal(stable_offset(&f), 7);
    assert_int_equal(status->partitions.items->omission.size, 0);
}

/* A leader without markers used to tell the operator to delete the topic. */
static void lost_leader_epochs_are_reported_as_such(void **state UNUSED)
{
    brokers_produce(f.cluster, "t", END);
    commit_and_save("g", 7);
    brokers_produce(f.cluster, "t", 1); /* Closes the last segment, so that it is uploaded. */
    replace_cluster(ONE_BROKER);
    struct uuid id = restore_and_lose_epochs();
    assert_contains(status_after(8000, id)->partitions.items->error_message,
                    "has lost its leader epochs");
    await_done(id);
    assert_int_equal(stable_offset(&f), 7);
}

static void a_group_resumes_at_the_last_offset_from_before_the_cut(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END);
    commit_and_save("g", 3);
    commit_and_save("g", 7);
    brokers_produce(f.cluster, "t", 1); /* This output never reaches the store. */
    commit("g", 8);
    replace_cluster(ONE_BROKER);
    assert_int_equal(restore()->offset_count, 1);
    assert_int_equal(stable_offset(&f), 7);
}

static void set_start_offset(const char *group, int64_t offset)
{
    struct alter_share_group_offsets_request_partition partition = {0, offset};
    struct alter_share_group_offsets_request_topic topic = {.topic_name = wire_str("t"),
                                                            .partitions = {&partition, 1}};
    const struct alter_share_group_offsets_response *response =
        call_leader(&f, "__consumer_offsets", WIRE_ALTER_SHARE_GROUP_OFFSETS, 0,
                    &(struct alter_share_group_offsets_request){wire_str(group), {&topic, 1}});
    assert_int_equal(response->error_code, KAFKA_NONE);
    assert_int_equal(response->responses.items->partitions.items->error_code, KAFKA_NONE);
}

/* Returns the start offset of a share group's only partition, or -2 if it has none. */
static int64_t start_offset_of(const char *group_id)
{
    struct describe_share_group_offsets_request_group group = {wire_str(group_id), {NULL, -1}};
    const struct describe_share_group_offsets_response *response =
        call_leader(&f, "__consumer_offsets", WIRE_DESCRIBE_SHARE_GROUP_OFFSETS, 1,
                    &(struct describe_share_group_offsets_request){{&group, 1}});
    assert_int_equal(response->groups.items->error_code, KAFKA_NONE);
    return response->groups.items->topics.count > 0
               ? response->groups.items->topics.items->partitions.items->start_offset
               : -2;
}

/* Returns the member's next epoch. */
static int32_t send_share_heartbeat(int32_t epoch)
{
    struct share_group_heartbeat_request *body = request_new(WIRE_SHARE_GROUP_HEARTBEAT, &f.arena);
    body->group_id = wire_str("workers");
    body->member_id = wire_str("worker");
    body->member_epoch = epoch;
    *ITEMS_NEW(&f.arena, body->subscribed_topic_names, 1) = wire_str("t");
    const struct share_group_heartbeat_response *response =
        call_leader(&f, "__consumer_offsets", WIRE_SHARE_GROUP_HEARTBEAT, 1, body);
    assert_int_equal(response->error_code, KAFKA_NONE);
    return response->member_epoch;
}

static void a_share_group_resumes_at_the_last_start_offset_from_before_the_cut(void **state UNUSED)
{
    brokers_produce(f.cluster, "t", END);
    set_start_offset("workers", 7);
    commit_and_save("g", 3);
    brokers_produce(f.cluster, "t", 1); /* This output never reaches the store. */
    set_start_offset("workers", 8);
    set_start_offset("late", 8);
    replace_cluster(THREE_BROKERS);
    const topic_status *status = restore();
    assert_int_equal(status->offset_count, 3);
    assert_int_equal(status->partitions.items->omission.size, 0);
    assert_int_equal(start_offset_of("workers"), 7);
    assert_int_equal(start_offset_of("late"), 0);
    assert_int_equal(stable_offset(&f), 3);
}

static void a_waiting_share_member_does_not_start_at_the_end(void **state UNUSED)
{
    brokers_produce(f.cluster, "t", END);
    set_start_offset("workers", 7);
    commit_and_save("g", 3);
    brokers_produce(f.cluster, "t", 1);
    replace_cluster(ONE_BROKER);
    int32_t epoch = send_share_heartbeat(0);
    struct uuid id = send_restore(KAFKA_NONE)->topic_id;
    fail_gets("/cluster/");
    for (int i = 0; i < 3; i++) {
        assert_int_equal(status_after(3000, id)->state, RESTORE_OFFSETS);
        epoch = send_share_heartbeat(epoch);
    }
    assert_int_equal(start_offset_of("workers"), -2);
    tiered_set_outage(f.cluster, false);
    assert_int_equal(await_done(id)->kept_offset_count, 0);
    (void)send_share_heartbeat(epoch);
    assert_int_equal(start_offset_of("workers"), 7);
}

static void a_group_id_is_restored_as_its_latest_kind(void **state UNUSED)
{
    brokers_produce(f.cluster, "t", END);
    commit_and_save("g", 3);
    brokers_produce(f.cluster, "t", 1); /* The checkpoint with the consumer group is the last. */
    struct wire_str id = wire_str("g");
    call(1, WIRE_DELETE_GROUPS, 2, &(struct delete_groups_request){{&id, 1}});
    set_start_offset("g", 8);
    replace_cluster(ONE_BROKER);
    assert_int_equal(restore()->offset_count, 1);
    assert_int_equal(start_offset_of("g"), 0);
}

static void a_share_group_does_not_replace_a_consumer_group(void **state UNUSED)
{
    brokers_produce(f.cluster, "t", END + 1);
    set_start_offset("g", 7);
    replace_cluster(ONE_BROKER);
    brokers_create_topic(f.cluster, "t");
    commit("g", 0);
    request.name = wire_str("copy");
    const topic_status *status = restore();
    assert_int_equal(status->offset_count, 0);
    assert_int_equal(status->kept_offset_count, 1);
}

static void a_group_that_began_after_the_cut_starts_at_the_first_record(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    commit("g", 8);
    replace_cluster(ONE_BROKER);
    restore();
    assert_int_equal(stable_offset(&f), 0);
}

static size_t count_checkpoints_after(int64_t wait_ms)
{
    struct saved_objects saved = {0};
    brokers_run(f.cluster, wait_ms);
    sim_store_walk(f.cluster->sim, save_object, &saved);
    return ARRAY_SUM(size_t, key, saved.keys, saved.count, strstr(*key, "/checkpoints/") != NULL);
}

static void only_changes_add_checkpoints_and_at_a_limited_rate(void **state)
{
    (void)state;
    commit_and_save("g", 0);
    size_t count = count_checkpoints_after(0);
    assert_int_equal(count_checkpoints_after(40000), count);
    for (int round = 1; round <= 80; round++) {
        commit("g", round);
        brokers_run(f.cluster, 500);
    }
    assert_in_range(count_checkpoints_after(0) - count, 10, 20);
}

/* Returns the low watermark. */
static int64_t delete_records(const char *topic, int64_t offset)
{
    struct delete_records_request body = {.timeout_ms = 6000};
    ITEMS_NEW(&f.arena, body.topics, 1)->name = wire_str(topic);
    ITEMS_NEW(&f.arena, body.topics.items->partitions, 1)->offset = offset;
    const struct delete_records_response *response = call(1, WIRE_DELETE_RECORDS, 2, &body);
    assert_int_equal(response->topics.items->partitions.items->error_code, KAFKA_NONE);
    return response->topics.items->partitions.items->low_watermark;
}

static void keep_history(const char *topic, const char *history_ms)
{
    brokers_set_topic_config(f.cluster, topic, "remote.backup.history.ms", history_ms);
    brokers_set_topic_config(f.cluster, topic, "remote.backup.target.ms", "3600000");
    brokers_run(f.cluster, 3000);
}

static const partition_status *restore_after_deletions(const char *history_ms)
{
    keep_history("t", history_ms);
    brokers_produce(f.cluster, "t", END);
    commit("abandoned", 1);
    assert_int_equal(delete_records("t", 6), 6);
    commit_and_save("g", 7);
    brokers_produce(f.cluster, "t", 1);
    commit("g", 12);
    assert_int_equal(delete_records("t", 12), 12);
    replace_cluster(ONE_BROKER);
    return restore()->partitions.items;
}

static void deleted_records_return_if_a_group_resumes_before_them(void **state)
{
    (void)state;
    const partition_status *status = restore_after_deletions("86400000");
    assert_int_equal(status->start_offset, 6);
    assert_int_equal(status->omission.size, 0);
    assert_int_equal(stable_offset(&f), 7);
    assert_int_equal(read_from("t", 7), END - 7);
}

static void without_a_history_the_skipped_records_are_reported(void **state)
{
    (void)state;
    assert_contains(restore_after_deletions("0")->omission, "offsets 6 to 11 of partition 0");
    assert_int_equal(stable_offset(&f), 12);
}

static const partition_status *restore_without_checkpoint(const char *history_ms)
{
    request.checkpoint_id = BACKUP_NO_CHECKPOINT;
    return restore_after_deletions(history_ms);
}

static void without_a_checkpoint_groups_get_the_whole_history(void **state)
{
    (void)state;
    assert_int_equal(restore_without_checkpoint("86400000")->omission.size, 0);
    assert_int_equal(stable_offset(&f), 0);
    assert_int_equal(read_from("t", 0), END);
}

static void without_a_checkpoint_only_a_known_skip_is_reported(void **state)
{
    (void)state;
    assert_contains(restore_without_checkpoint("0")->omission, "to 11 of partition 0");
    damage_objects("old/*/checkpoints/*"); /* The newest offsets need no deleted record. */
    request.name = wire_str("u");
    assert_int_equal(restore()->partitions.items->omission.size, 0);
}

/* The description has the offsets of the newest one itself. */
static void select_first_checkpoint(void *ctx UNUSED, const char *key, struct bytes *object UNUSED)
{
    if (request.checkpoint_id == 0 && fnmatch("old/*/checkpoints/*", key, 0) == 0) {
        request.checkpoint_id = strtoll(strrchr(key, '/') + 1, NULL, 10);
    }
}

static void damaged_checkpoints_are_reported(void **state)
{
    (void)state;
    (void)restore_after_deletions("86400000");
    damage_objects("old/*/checkpoints/*");
    sim_store_walk(f.cluster->sim, select_first_checkpoint, NULL);
    request.name = wire_str("u");
    assert_contains(restore()->partitions.items->omission, "the groups resume at older offsets");
}

static void the_expiry_of_returned_records_is_reported(void **state)
{
    (void)state;
    int64_t total_bytes = restore_after_deletions("86400000")->total_bytes;
    request.name = wire_str("u");
    ITEMS_NEW(&f.arena, request.configs, 1)->name = wire_str("retention.bytes");
    request.configs.items->value =
        wire_str(arena_printf(&f.arena, "%lld", (long long)total_bytes / 2));
    assert_contains(restore()->partitions.items->omission, "retention removes offsets 6 to 9");
}

/* Saves the source's objects as a later state, and starts the source again with the same ids. */
static void save_later_state(struct saved_objects *later)
{
    brokers_run(f.cluster, 8000);
    sim_store_walk(f.cluster->sim, save_object, later);
    three_brokers_free(f.cluster);
    start_source(NULL);
}

/* The source changes to that state after two segments have been downloaded. */
static struct uuid restore_while_source_changes(const struct saved_objects *later)
{
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    request_download();
    fail_gets(old_log_key(2 * SEGMENT));
    struct uuid id = send_restore(KAFKA_NONE)->topic_id;
    brokers_run(f.cluster, 3000);
    assert_int_equal(log_end(replica_log(brokers_replica(f.cluster, 1, "t"))), 2 * SEGMENT);
    put_old_objects(later);
    tiered_set_outage(f.cluster, false);
    return id;
}

static void assert_diverged_log_is_refused(int record_count)
{
    struct saved_objects later = {0};
    brokers_cycle_power(f.cluster);
    brokers_run(f.cluster, 3000);
    brokers_produce(f.cluster, "t", record_count);
    save_later_state(&later);
    const topic_status *status = status_after(40000, restore_while_source_changes(&later));
    assert_int_equal(status->state, RESTORE_RECORDS);
    assert_contains(status->partitions.items->error_message, "restore it again with --at");
}

static void a_retry_does_not_continue_in_a_diverged_log(void **state)
{
    (void)state;
    assert_diverged_log_is_refused(END + 1);
}

static void a_retry_does_not_end_at_a_shorter_history(void **state)
{
    (void)state;
    assert_diverged_log_is_refused(SEGMENT + 1);
}

/* The source keeps only its first segment, and writes other records, before the leader reads it. */
static void assert_offsets_follow_a_loss(int later_count)
{
    struct saved_objects later = {0};
    brokers_produce(f.cluster, "t", SEGMENT);
    brokers_cycle_power(f.cluster);
    brokers_run(f.cluster, 3000);
    brokers_produce(f.cluster, "t", later_count);
    save_later_state(&later);
    FOR_EACH_MUTABLE(key, later.keys, later.count) {
        bool has_offsets =
            strstr(*key, "/cluster/") != NULL || strstr(*key, "/checkpoints/") != NULL;
        *key = has_offsets ? "unused" : *key;
    }
    keep_history("t", "86400000");
    brokers_produce(f.cluster, "t", SEGMENT);
    commit_and_save("g", 3);
    brokers_produce(f.cluster, "t", SEGMENT);
    commit_and_save("g", 8);
    brokers_produce(f.cluster, "t", 1);
    replace_cluster(ONE_BROKER);
    fail_gets("old/t-");
    struct uuid id = send_restore(KAFKA_NONE)->topic_id;
    put_old_objects(&later);
    brokers_run(f.cluster, 3000);
    tiered_set_outage(f.cluster, false);
    const topic_status *status = await_done(id);
    assert_int_equal(stable_offset(&f), 3);
    assert_contains(status->partitions.items->omission, "groups resume at older offsets");
}

static void an_emptied_log_is_not_a_loss(void **state)
{
    (void)state;
    keep_history("t", "86400000");
    brokers_produce(f.cluster, "t", END);
    delete_records("t", END);
    commit_and_save("g", END);
    replace_cluster(THREE_BROKERS);
    assert_int_equal(restore()->partitions.items->omission.size, 0);
    assert_int_equal(stable_offset(&f), END);
}

static void offsets_of_replaced_records_are_not_restored(void **state)
{
    (void)state;
    assert_offsets_follow_a_loss(END + 1);
}

static void offsets_of_lost_records_are_not_restored(void **state)
{
    (void)state;
    assert_offsets_follow_a_loss(1);
}

static void a_group_that_begins_during_the_restore_skips_nothing(void **state)
{
    (void)state;
    struct saved_objects later = {0};
    brokers_produce(f.cluster, "t", END + 1);
    brokers_run(f.cluster, 8000);
    commit("g", 8);
    save_later_state(&later);
    await_done(restore_while_source_changes(&later));
    assert_int_equal(stable_offset(&f), 0);
}

static void an_idle_consumer_adds_no_checkpoints_with_a_default_target(void **state)
{
    (void)state;
    brokers_set_config(f.cluster, IMAGE_RESOURCE_BROKER, "", "remote.backup.target.ms", "60000");
    commit_and_save("g", 0);
    size_t count = count_checkpoints_after(6000);
    commit_and_save("g", 0);
    assert_int_equal(count_checkpoints_after(0), count);
}

static void deletions_force_a_limited_number_of_uploads(void **state)
{
    (void)state;
    keep_history("t", "86400000");
    for (int end = 1; end <= 18; end++) {
        brokers_produce(f.cluster, "t", 1);
        assert_int_equal(delete_records("t", -1), end);
    }
    assert_int_equal(tiered_object_count(f.cluster), 16 * OBJECTS_PER_SEGMENT);
    brokers_run(f.cluster, 3600000 / 4);
    brokers_produce(f.cluster, "t", 1);
    delete_records("t", -1);
    assert_int_equal(tiered_object_count(f.cluster), 17 * OBJECTS_PER_SEGMENT);
}

static void a_deletion_uploads_first_but_survives_an_outage(void **state)
{
    (void)state;
    keep_history("t", "86400000");
    brokers_produce(f.cluster, "t", 2);
    assert_int_equal(delete_records("t", -1), 2);
    assert_int_equal(tiered_object_count(f.cluster), OBJECTS_PER_SEGMENT);
    tiered_set_outage(f.cluster, true);
    brokers_produce(f.cluster, "t", 2);
    assert_int_equal(delete_records("t", -1), 4);
}

static const partition_status *restore_own_topic(void)
{
    request.key_prefix = WIRE_STR_NULL;
    request.cluster_id = wire_str(brokers_get(f.cluster, 1)->broker->tier->backup->cluster_id);
    request.name = wire_str("copy");
    request.replication_factor = 1;
    return restore()->partitions.items;
}

static void a_deleted_topic_has_its_newest_records(void **state)
{
    (void)state;
    keep_history("t", "86400000");
    brokers_produce(f.cluster, "t", SEGMENT + 2);
    brokers_delete_topic(f.cluster, "t");
    assert_int_equal(restore_own_topic()->end_offset, SEGMENT + 2);
    assert_int_equal(read_from("copy", 0), SEGMENT + 2);
}

static int32_t count_incomplete(int32_t via_id)
{
    struct list_deleted_topics_request body = {.name = wire_str("t"), .includes_backups = true};
    const struct list_deleted_topics_response *response =
        call(via_id, WIRE_LIST_DELETED_TOPICS, 0, &body);
    assert_int_equal(response->topics.count, 1);
    return response->topics.items->incomplete_partition_count;
}

static void an_open_transaction_does_not_block_the_final_upload(void **state)
{
    (void)state;
    brokers_set_config(f.cluster, IMAGE_RESOURCE_BROKER, "", "deleted.topic.retention.ms",
                       "600000");
    keep_history("t", "86400000");
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    assert_int_equal(add_partition(&f, 0), KAFKA_NONE);
    assert_int_equal(produce(&f, 9, 0, 0), KAFKA_NONE);
    brokers_produce(f.cluster, "t", 2);
    brokers_delete_topic(f.cluster, "t");
    assert_int_equal(count_incomplete(1), 0);
    const partition_status *status = restore_own_topic();
    assert_int_equal(status->end_offset, 3);
    assert_int_equal(status->aborted_count, 1);

    /* The transaction is still open after an undelete, although its record is only remote. */
    call(1, WIRE_ALTER_DELETED_TOPIC, 0,
         &(struct alter_deleted_topic_request){.topic_id = request.topic_id});
    brokers_run(f.cluster, 3000);
    brokers_produce(f.cluster, "t", 1);
    tiered_await_local_start(f.cluster, 1, "t", 3);
    brokers_cycle_power(f.cluster);
    brokers_run(f.cluster, 3000);
    assert_int_equal(list_committed(&f, -1), 0);
    assert_true(fetch_committed(&f, 0)->records.size <= 0);
    assert_int_equal(end_txn(&f, 3, 0, ABORT), KAFKA_NONE);
    assert_string_equal(txn_state(&f), "CompleteAbort");
    assert_int_equal(fetch_committed(&f, 0)->aborted_transactions.count, 1);
}

static void a_replaced_topic_has_its_newest_records(void **state)
{
    (void)state;
    brokers_set_config(f.cluster, IMAGE_RESOURCE_BROKER, "", "deleted.topic.retention.ms",
                       "600000");
    struct alter_deleted_topic_request body = {.topic_id = request.topic_id, .replace = true};
    brokers_produce(f.cluster, "t", 1);
    brokers_delete_topic(f.cluster, "t");
    request.topic_id = brokers_create_topic(f.cluster, "t");
    keep_history("t", "86400000");
    brokers_produce(f.cluster, "t", 2);
    const struct alter_deleted_topic_response *response =
        call(1, WIRE_ALTER_DELETED_TOPIC, 0, &body);
    assert_int_equal(response->error_code, KAFKA_NONE);
    assert_int_equal(restore_own_topic()->end_offset, 2);
}

/* Three brokers have "t", and one that is not the controller forwards its deletion. The store
 * hangs. */
static struct raw_conn *begin_stalled_deletion(int32_t *via_id, int32_t *correlation_id)
{
    three_brokers_free(f.cluster);
    start_cluster(1, THREE_BROKERS);
    request.topic_id = brokers_create_topic(f.cluster, "t");
    keep_history("t", "86400000");
    brokers_produce(f.cluster, "t", 2);
    sim_store_set_fault(f.cluster->sim,
                        (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT, .hangs = true});
    *via_id = brokers_active_controller(f.cluster) % THREE_BROKERS + 1;
    struct delete_topics_request body = {.timeout_ms = 60000};
    *ITEMS_NEW(&f.arena, body.topic_names, 1) = wire_str("t");
    struct raw_conn *conn = raw_conn_new(brokers_get(f.cluster, *via_id));
    *correlation_id = raw_conn_send(conn, WIRE_DELETE_TOPICS, 5, &body);
    brokers_run(f.cluster, 500);
    assert_int_equal(brokers_produce_at(f.cluster, brokers_leader(f.cluster, "t"), "t"),
                     KAFKA_NOT_LEADER_OR_FOLLOWER);
    return conn;
}

static void await_deletion(struct raw_conn *conn, int32_t correlation_id)
{
    brokers_run(f.cluster, FINAL_UPLOAD_WAIT_MAX_MS);
    const struct delete_topics_response *response =
        raw_conn_receive(conn, WIRE_DELETE_TOPICS, 5, correlation_id, &f.arena);
    assert_int_equal(response->responses.items->error_code, KAFKA_NONE);
    raw_conn_free(conn);
}

static void a_failed_final_upload_is_reported_and_delays_only_deletions(void **state)
{
    (void)state;
    int32_t via_id;
    int32_t correlation_id;
    struct raw_conn *conn = begin_stalled_deletion(&via_id, &correlation_id);
    const struct list_deleted_topics_response *early =
        call(via_id, WIRE_LIST_DELETED_TOPICS, 0, &(struct list_deleted_topics_request){0});
    assert_int_equal(early->error_code, KAFKA_NONE);
    brokers_run(f.cluster, 1000);
    assert_non_null(brokers_partition(f.cluster, via_id, "t"));
    await_deletion(conn, correlation_id);
    assert_int_equal(count_incomplete(via_id), 1);
}

static void a_final_upload_survives_a_failover_of_the_controller(void **state)
{
    (void)state;
    int32_t via_id;
    int32_t correlation_id;
    struct raw_conn *conn = begin_stalled_deletion(&via_id, &correlation_id);
    int32_t controller_id = brokers_active_controller(f.cluster);
    brokers_kill(f.cluster, controller_id);
    tiered_set_outage(f.cluster, false);
    await_deletion(conn, correlation_id);
    brokers_start(f.cluster, controller_id);
    assert_int_equal(count_incomplete(via_id), 0);
    assert_int_equal(restore_own_topic()->end_offset, 2);
}

static void an_abandoned_deletion_lets_producers_continue(void **state)
{
    (void)state;
    int32_t via_id;
    struct raw_conn *conn = begin_stalled_deletion(&via_id, &(int32_t){0});
    brokers_cycle_power(f.cluster);
    raw_conn_free(conn);
    brokers_await_isr(f.cluster, via_id, "t", THREE_BROKERS);
    brokers_run(f.cluster, 3000);
    brokers_produce(f.cluster, "t", 1);
}

static void a_repartition_topic_keeps_what_its_backup_lacks(void **state)
{
    (void)state;
    tiered_create_topic(f.cluster, "a-repartition");
    keep_history("a-repartition", "86400000");
    brokers_produce(f.cluster, "a-repartition", SEGMENT + 2);
    brokers_run(f.cluster, 3000);
    assert_int_equal(delete_records("a-repartition", -1), SEGMENT);
    keep_history("a-repartition", "0");
    assert_int_equal(delete_records("a-repartition", -1), SEGMENT + 2);
}

static void an_earlier_time_selects_its_offsets_and_settings(void **state)
{
    (void)state;
    keep_history("t", "86400000");
    brokers_produce(f.cluster, "t", 2);
    delete_records("t", 1);
    commit_and_save("g", 1);
    brokers_set_topic_config(f.cluster, "t", "max.message.bytes", "5000");
    brokers_run(f.cluster, 6000);
    request.at_ms = env_timestamp_ms(brokers_get(f.cluster, 1)->broker->tier->env);
    brokers_set_topic_config(f.cluster, "t", "max.message.bytes", "6000");
    commit("g", 2);
    replace_cluster(ONE_BROKER);
    restore();
    assert_int_equal(stable_offset(&f), 1);
    assert_string_equal(image_config_value(brokers_get(f.cluster, 1)->broker->image,
                                           IMAGE_RESOURCE_TOPIC, "t", "max.message.bytes"),
                        "5000");
}

static void last_segments_with_damaged_indexes_are_downloaded(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(THREE_BROKERS);
    damage_objects("old/*00015-*.indexes");
    damage_objects("old/*00010-*.rsm-manifest");
    const partition_status *status = restore()->partitions.items;
    assert_int_equal(status->borrowed_segment_count, 2);
    assert_int_equal(status->omission.size, 0);
    assert_int_equal(read_from("t", 0), END);

    const char *key = old_log_key(2 * SEGMENT);
    damage_objects(key);
    request.on_gap = RESTORE_GAP_KEEP_BEFORE;
    request.name = wire_str("u");
    assert_contains(restore()->partitions.items->omission, key);
    assert_int_equal(read_from("u", 0), 2 * SEGMENT);
    request.on_gap = RESTORE_GAP_KEEP_AFTER;
    request.name = wire_str("v");
    assert_contains(restore()->partitions.items->omission, key);
    assert_int_equal(read_from("v", 3 * SEGMENT), SEGMENT);
    assert_int_equal(read_from("v", 0), -KAFKA_OFFSET_OUT_OF_RANGE);
}

static void unreadable_group_offsets_are_reported(void **state)
{
    (void)state;
    commit("g", 0);
    replace_cluster(ONE_BROKER);
    damage_objects("old/*/cluster/*");
    assert_contains(send_restore(KAFKA_CORRUPT_MESSAGE)->error_message, "/cluster/");
    request.on_gap = RESTORE_GAP_KEEP_BEFORE;
    struct uuid id = restore()->topic_id;
    brokers_cycle_power(f.cluster);
    assert_contains(status_after(5000, id)->partitions.items->omission, "/cluster/");
}

/* Only the upload reads the log object, so the copy has begun when that read hangs. */
static void a_take_over_downloads_once_and_passes_damage(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    struct uuid id = restore()->topic_id;
    sim_store_set_fault(f.cluster->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_GET,
                                                                 .key_part = ".log",
                                                                 .hangs = true});
    take_over();
    brokers_run(f.cluster, 3000);
    const struct tiered_partition *tiered = replica_tiered(brokers_replica(f.cluster, 1, "t"));
    assert_int_equal(tiered->remote->segment_count, 5);
    damage_objects("old/*00005-*.log");
    damage_objects("old/*00015-*.indexes");
    tiered_set_outage(f.cluster, false);
    const partition_status *status = status_after(40000, id)->partitions.items;
    assert_int_equal(status->borrowed_segment_count, 1);
    assert_contains(status->error_message, "damaged");
    fail_gets("old/");
    assert_int_equal(read_from("t", 2 * SEGMENT), 2 * SEGMENT);
}

static void a_take_over_keeps_aborted_records_hidden(void **state)
{
    (void)state;
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    assert_int_equal(add_partition(&f, 0), KAFKA_NONE);
    assert_int_equal(produce(&f, 9, 0, 0), KAFKA_NONE);
    brokers_produce(f.cluster, "t", 2 * SEGMENT);
    assert_int_equal(end_txn(&f, 3, 0, ABORT), KAFKA_NONE);
    brokers_produce(f.cluster, "t", END);
    replace_cluster(ONE_BROKER);
    struct uuid id = restore()->topic_id;
    take_over();
    assert_int_equal(status_after(20000, id)->partitions.items->borrowed_segment_count, 0);
    fail_gets("old/");
    assert_int_equal(fetch_committed(&f, 0)->aborted_transactions.count, 1);
}

static void a_held_topic_keeps_its_rows_until_the_purge(void **state)
{
    (void)state;
    brokers_set_config(f.cluster, IMAGE_RESOURCE_BROKER, "", "deleted.topic.retention.ms", "10000");
    replace_cluster(ONE_BROKER);
    brokers_set_config(f.cluster, IMAGE_RESOURCE_BROKER, "", "deleted.topic.retention.ms", "10000");
    restore();
    brokers_delete_topic(f.cluster, "t");
    brokers_run(f.cluster, 5000);
    assert_int_equal(count_rows(), 2);
    brokers_run(f.cluster, 10000);
    assert_int_equal(count_rows(), 0);
}

static void the_source_of_a_borrower_is_known_after_its_hold(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    struct alter_deleted_topic_request purge = {.topic_id = restore()->topic_id, .purge = true};
    struct list_deleted_topics_request list = {
        .name = WIRE_STR_NULL, .includes_purges = true, .finished_purge_of = wire_str("t")};
    brokers_set_topic_config(f.cluster, "t", "deleted.topic.retention.ms", "0");
    brokers_delete_topic(f.cluster, "t");
    for (int purges = 0; purges < 2; purges++) {
        brokers_run(f.cluster, 30000);
        assert_int_equal(count_rows(), 0);
        const struct list_deleted_topics_response *listed =
            call(1, WIRE_LIST_DELETED_TOPICS, 0, &list);
        assert_int_equal(listed->topics.count, 1);
        assert_int_equal(listed->topics.items->is_purged, purges);
        assert_true(listed->topics.items->borrows);
        assert_contains(listed->topics.items->source, UUID_TEXT(&request.topic_id));
        call(1, WIRE_ALTER_DELETED_TOPIC, 0, &purge);
    }
}

static struct uuid restore_with_history(void)
{
    request_config("remote.backup.target.ms", "2000");
    request_config("remote.backup.history.ms", "120000");
    return status_after(5000, restore()->topic_id)->topic_id;
}

static void truncate_topic(const char *topic, int64_t offset)
{
    assert_int_equal(replica_delete_records(brokers_replica(f.cluster, 1, topic), &offset), 0);
    brokers_run(f.cluster, 20000);
}

/* Restores "t" as "u" in its own cluster, and then empties "t". */
static void become_last_user_of_segments(void)
{
    brokers_produce(f.cluster, "t", END + 1);
    brokers_run(f.cluster, 8000);
    request.key_prefix = WIRE_STR_NULL;
    request.name = wire_str("u");
    request.replication_factor = 1;
    restore_with_history();
    truncate_topic("t", END);
}

static void assert_segments_last_for_the_history(void)
{
    brokers_run(f.cluster, 60000);
    const char *key = old_log_key(0);
    brokers_run(f.cluster, 150000);
    assert_null(sim_store_peek(f.cluster->sim, key));
}

static void an_earlier_point_keeps_borrowed_segments(void **state UNUSED)
{
    become_last_user_of_segments();
    truncate_topic("u", END);
    assert_segments_last_for_the_history();
}

static void the_points_of_a_deleted_topic_keep_borrowed_segments(void **state UNUSED)
{
    become_last_user_of_segments();
    brokers_set_topic_config(f.cluster, "u", "deleted.topic.retention.ms", "0");
    brokers_delete_topic(f.cluster, "u");
    assert_segments_last_for_the_history();
}

static void a_take_over_reports_what_earlier_points_borrow(void **state UNUSED)
{
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    struct uuid id = restore_with_history();
    truncate_topic("t", SEGMENT);
    take_over();
    const partition_status *status = status_after(20000, id)->partitions.items;
    assert_int_equal(status->borrowed_segment_count, 1);
    assert_contains(status->error_message, "backup purge");
    call(1, WIRE_PURGE_BACKUP, 0, &(struct purge_backup_request){id, .before_ms = INT64_MAX});
    status = status_after(20000, id)->partitions.items;
    assert_int_equal(status->borrowed_segment_count, 0);
    assert_int_equal(status->error_message.size, 0);
}

static void records_that_expire_at_once_do_not_delay_a_take_over(void **state UNUSED)
{
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    request.borrow = false;
    request_config("retention.bytes", "1");
    request_config("local.retention.bytes", "1");
    const topic_status *status = status_after(20000, restore_with_history());
    assert_null(tiered_find_object(
        f.cluster, arena_printf(&f.arena, "%s/0/%020d-", UUID_TEXT(&status->topic_id), 0), ".log"));
    assert_int_equal(read_from("t", 0), -KAFKA_OFFSET_OUT_OF_RANGE);
    assert_int_equal(status->partitions.items->borrowed_segment_count, 0);
}

static void retention_waits_for_a_take_over(void **state UNUSED)
{
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    struct uuid id = restore_with_history();
    sim_store_set_fault(f.cluster->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT,
                                                                 .key_part = ".log",
                                                                 .hangs = true});
    take_over();
    brokers_set_topic_config(f.cluster, "t", "local.retention.bytes", "1");
    brokers_set_topic_config(f.cluster, "t", "retention.bytes", "1");
    brokers_run(f.cluster, 5000);
    tiered_set_outage(f.cluster, false);
    assert_int_equal(status_after(20000, id)->partitions.items->borrowed_segment_count, 0);
    assert_int_equal(read_from("t", 0), -KAFKA_OFFSET_OUT_OF_RANGE);
}

static void a_check_finds_that_an_earlier_point_lacks_a_borrowed_segment(void **state UNUSED)
{
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    restore_with_history();
    truncate_topic("t", SEGMENT);
    const struct description_state *description =
        brokers_replica(f.cluster, 1, "t")->remote->backup->description;
    assert_null(description->check.problem);
    const char *key = old_log_key(0);
    sim_store_remove(f.cluster->sim, key);
    brokers_run(f.cluster, 60000);
    assert_non_null(description->check.problem);
    assert_contains(wire_str(description->check.problem), key);
}

static void many_partitions_keep_the_download_slots_busy(void **state)
{
    (void)state;
    set_partition_count(300);
    replace_cluster(ONE_BROKER);
    request_download();
    const topic_status *status = status_after(8000, send_restore(KAFKA_NONE)->topic_id);
    assert_int_equal(status->partition_count, 300);
    assert_int_equal(status->state, RESTORE_DONE);
}

static void leaders_do_not_list_the_segments_again(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    struct uuid id = send_restore(KAFKA_NONE)->topic_id;
    sim_store_set_fault(f.cluster->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_LIST,
                                                                 .key_part = "old/t-",
                                                                 .error = ERR_IO});
    await_done(id);
}

static void a_source_cannot_leave_the_store(void **state)
{
    (void)state;
    static const char *const prefixes[] = {"../", "a/../../", "//etc/", "/../"};
    FOR_EACH(prefix, prefixes, ARRAY_LENGTH(prefixes)) {
        request.key_prefix = wire_str(*prefix);
        send_restore(KAFKA_INVALID_REQUEST);
    }
}

/* The source's compaction may have removed values whose keys recur in later segments. */
static void a_restored_compacted_log_is_described_whole(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", END + 1);
    replace_cluster(ONE_BROKER);
    static const char *const configs[][2] = {{"remote.storage.enable", NULL},
                                             {"cleanup.policy", "compact"},
                                             {"min.compaction.lag.ms", "9000000000000"},
                                             {"remote.backup.target.ms", "60000"}};
    ITEMS_NEW(&f.arena, request.configs, 4);
    for (int i = 0; i < 4; i++) {
        request.configs.items[i].name = wire_str(configs[i][0]);
        request.configs.items[i].value = wire_str(configs[i][1]);
    }
    sim_store_set_fault(
        f.cluster->sim,
        (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT,
                                 .key_part = arena_printf(&f.arena, "/%020d-", 2 * SEGMENT),
                                 .error = ERR_UNREACHABLE});
    (void)restore();
    brokers_run(f.cluster, 5000);
    const struct tiered_partition *backup = brokers_replica(f.cluster, 1, "t")->remote;
    assert_in_range(backup->summary.end_offset, 1, END - 1);
    assert_int_equal(backup->backup->description->stored.end_offset, 0);
    tiered_set_outage(f.cluster, false);
    brokers_run(f.cluster, 60000);
    assert_true(backup->backup->description->stored.end_offset >= END);
}

#define RESTORE_TEST(test) cmocka_unit_test_setup_teardown(test, start_source, free_cluster)

static void limit_topics(const char *count)
{
    struct alter_policies_request_rule rule = {wire_str(""), wire_str("total.topics"),
                                               wire_str(count)};
    call(1, WIRE_ALTER_POLICIES, 0, &(struct alter_policies_request){.rules = {&rule, 1}});
}

static void test_obeys_tenant_policies(void **state)
{
    (void)state;
    brokers_produce(f.cluster, "t", 3);
    replace_cluster(ONE_BROKER);
    limit_topics("0");
    assert_non_null(
        strstr(wire_str_dup(&f.arena, send_restore(KAFKA_POLICY_VIOLATION)->error_message),
               "total.topics"));
    limit_topics("1");
    request.validate_only = true;
    send_restore(KAFKA_NONE);
    request.validate_only = false;
    send_restore(KAFKA_NONE);
    request.name = wire_str("second");
    send_restore(KAFKA_POLICY_VIOLATION);
}

static int run_borrowing_tests(void)
{
    const struct CMUnitTest tests[] = {
        RESTORE_TEST(takes_over_unless_copying_is_disabled),
        RESTORE_TEST(borrows_segments_and_never_deletes_them),
        RESTORE_TEST(a_restored_topic_is_restorable_and_can_be_taken_over),
        SLOW_TEST(RESTORE_TEST(a_take_over_needs_no_high_watermark)),
        RESTORE_TEST(a_take_over_downloads_once_and_passes_damage),
        RESTORE_TEST(a_take_over_keeps_aborted_records_hidden),
        RESTORE_TEST(the_source_of_a_borrower_is_known_after_its_hold),
        RESTORE_TEST(an_earlier_point_keeps_borrowed_segments),
        RESTORE_TEST(the_points_of_a_deleted_topic_keep_borrowed_segments),
        RESTORE_TEST(a_take_over_reports_what_earlier_points_borrow),
        RESTORE_TEST(records_that_expire_at_once_do_not_delay_a_take_over),
        RESTORE_TEST(retention_waits_for_a_take_over),
        RESTORE_TEST(a_check_finds_that_an_earlier_point_lacks_a_borrowed_segment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_obeys_tenant_policies, start_source, free_cluster),
        RESTORE_TEST(a_topic_that_lacks_brokers_for_its_replicas_may_grow),
        RESTORE_TEST(a_partition_saves_its_inherited_settings),
        RESTORE_TEST(a_download_survives_a_failover_while_clients_wait),
        RESTORE_TEST(a_topic_opens_only_once_its_followers_have_the_log),
        RESTORE_TEST(a_gap_is_refused_unless_one_side_is_chosen),
        RESTORE_TEST(either_side_of_a_damaged_batch_can_be_downloaded),
        RESTORE_TEST(a_restored_topic_has_no_creation_epoch),
        RESTORE_TEST(a_replaced_leader_cannot_report),
        RESTORE_TEST(a_known_outcome_holds_and_a_live_producer_may_have_the_same_id),
        RESTORE_TEST(a_transaction_that_is_cut_is_aborted_and_reported),
        RESTORE_TEST(a_transaction_without_its_first_record_keeps_its_outcome),
        RESTORE_TEST(a_download_obeys_the_fetch_quota),
        RESTORE_TEST(a_delayed_report_does_not_rewind_a_group),
        RESTORE_TEST(a_restore_waits_for_a_partition_that_an_election_has_undone),
        RESTORE_TEST(a_lost_reset_marker_is_written_again),
        RESTORE_TEST(lost_leader_epochs_do_not_rewind_a_group),
        RESTORE_TEST(lost_leader_epochs_are_reported_as_such),
        RESTORE_TEST(a_group_resumes_at_the_last_offset_from_before_the_cut),
        RESTORE_TEST(a_share_group_resumes_at_the_last_start_offset_from_before_the_cut),
        RESTORE_TEST(a_waiting_share_member_does_not_start_at_the_end),
        RESTORE_TEST(a_group_id_is_restored_as_its_latest_kind),
        RESTORE_TEST(a_share_group_does_not_replace_a_consumer_group),
        RESTORE_TEST(a_group_that_began_after_the_cut_starts_at_the_first_record),
        RESTORE_TEST(only_changes_add_checkpoints_and_at_a_limited_rate),
        RESTORE_TEST(deleted_records_return_if_a_group_resumes_before_them),
        RESTORE_TEST(without_a_history_the_skipped_records_are_reported),
        RESTORE_TEST(without_a_checkpoint_groups_get_the_whole_history),
        RESTORE_TEST(damaged_checkpoints_are_reported),
        RESTORE_TEST(without_a_checkpoint_only_a_known_skip_is_reported),
        RESTORE_TEST(the_expiry_of_returned_records_is_reported),
        RESTORE_TEST(a_retry_does_not_continue_in_a_diverged_log),
        RESTORE_TEST(a_retry_does_not_end_at_a_shorter_history),
        RESTORE_TEST(an_emptied_log_is_not_a_loss),
        RESTORE_TEST(offsets_of_replaced_records_are_not_restored),
        RESTORE_TEST(offsets_of_lost_records_are_not_restored),
        RESTORE_TEST(a_group_that_begins_during_the_restore_skips_nothing),
        RESTORE_TEST(an_idle_consumer_adds_no_checkpoints_with_a_default_target),
        SLOW_TEST(RESTORE_TEST(deletions_force_a_limited_number_of_uploads)),
        RESTORE_TEST(a_deletion_uploads_first_but_survives_an_outage),
        RESTORE_TEST(a_deleted_topic_has_its_newest_records),
        RESTORE_TEST(an_open_transaction_does_not_block_the_final_upload),
        RESTORE_TEST(a_replaced_topic_has_its_newest_records),
        RESTORE_TEST(a_failed_final_upload_is_reported_and_delays_only_deletions),
        RESTORE_TEST(a_final_upload_survives_a_failover_of_the_controller),
        RESTORE_TEST(an_abandoned_deletion_lets_producers_continue),
        RESTORE_TEST(a_repartition_topic_keeps_what_its_backup_lacks),
        RESTORE_TEST(an_earlier_time_selects_its_offsets_and_settings),
        RESTORE_TEST(last_segments_with_damaged_indexes_are_downloaded),
        RESTORE_TEST(unreadable_group_offsets_are_reported),
        RESTORE_TEST(a_held_topic_keeps_its_rows_until_the_purge),
        SLOW_TEST(RESTORE_TEST(many_partitions_keep_the_download_slots_busy)),
        RESTORE_TEST(a_source_cannot_leave_the_store),
        RESTORE_TEST(a_restored_compacted_log_is_described_whole),
        RESTORE_TEST(leaders_do_not_list_the_segments_again),
        SLOW_TEST(RESTORE_TEST(a_follower_waits_for_space_after_a_restart)),
        SLOW_TEST(RESTORE_TEST(a_follower_waits_for_space_below_the_minimum_isr)),
        SLOW_TEST(RESTORE_TEST(a_follower_that_loses_its_complete_log_does_not_wait)),
        RESTORE_TEST(a_restored_mirror_topic_is_ordinary),
        RESTORE_TEST(a_mixed_cluster_refuses),
        RESTORE_TEST(a_claim_raises_the_generation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL) + run_borrowing_tests();
}
