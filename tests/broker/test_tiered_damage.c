/* Damage to the objects and the local files of a tiered log. The expected results are the promises
 * of common/docs/tiered-storage.md; Kafka neither checks nor repairs remote segments. */
#include "broker/log/files/arbiter.h"
#include "broker/log/log_internal.h"
#include "broker/log/repair/damage.h"
#include "broker/log/repair/damage_list.h"
#include "broker/log/repair/local_start.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "broker/tier/tier_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/fetch.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/broker/transaction_fixture.h"
#include "tests/support/test_main.h"

enum { SEGMENT = TIERED_SEGMENT_RECORDS, OBJECTS = OBJECTS_PER_SEGMENT, RECORDS = 3 * SEGMENT + 1 };
/* The store's checksum changes with OVERWRITE, but not with FLIP. */
enum object_fault { REMOVE, CUT, OVERWRITE, FLIP };

#define SCRUBBING      "log.scrubber.backoff.ms=500"
#define SECOND_SEGMENT "/00000000000000000005-"

static struct log *log_of(struct three_brokers *t, int32_t id)
{
    return replica_log(brokers_replica(t, id, "t"));
}

/* Three segments have been copied, and every replica still has them. */
static struct three_brokers *cluster_with_copies(int count, const char *setting,
                                                 const char *other_setting)
{
    struct three_brokers *t =
        tiered_brokers_new(1, count, (const char *[]){setting, other_setting, NULL});
    tiered_create_topic(t, "t");
    brokers_set_topic_config(t, "t", "local.retention.bytes", "-2");
    brokers_produce(t, "t", RECORDS);
    tiered_await_objects(t, 3 * OBJECTS);
    brokers_run(t, 500);
    return t;
}

static void delete_local_segments(struct three_brokers *t, int32_t id)
{
    brokers_set_topic_config(t, "t", "local.retention.bytes", "1");
    tiered_await_local_start(t, id, "t", 3 * SEGMENT);
}

static void damage_object(struct three_brokers *t, const char *suffix, enum object_fault fault)
{
    char *key = mem_strdup(tiered_find_object(t, SECOND_SEGMENT, suffix));
    struct bytes *content = sim_store_peek(t->sim, key);
    content->data[content->size - 1] ^= 1;
    content->size -= fault == CUT;
    if (fault == REMOVE) {
        sim_store_remove(t->sim, key);
    } else if (fault == OVERWRITE) {
        sim_store_put(t->sim, key, content->data, content->size);
    }
    mem_free(key);
}

/* Returns the ranges in the broker's DescribeLogDirs response, as "FIRST-NEXT:STATE ". */
static const char *reported(struct three_brokers *t, int32_t id)
{
    static char text[256];
    struct arena arena = {0};
    struct raw_conn *conn = raw_conn_new(brokers_get(t, id));
    struct describe_log_dirs_request request = {.topics.count = -1, .include_integrity = true};
    const struct describe_log_dirs_response *out =
        raw_conn_call(conn, WIRE_DESCRIBE_LOG_DIRS, 4, &request, &arena);
    text[0] = '\0';
    for (int32_t i = 0; i < out->results.count; i++) {
        const struct describe_log_dirs_response_integrity *dir = out->results.items[i].integrity;
        for (int32_t k = 0; k < dir->damaged_ranges.count; k++) {
            const struct describe_log_dirs_response_damaged_range *r =
                &dir->damaged_ranges.items[k];
            snprintf(text + strlen(text), sizeof text - strlen(text), "%d-%d:%d ",
                     (int)r->first_offset, (int)r->next_offset, r->state);
        }
    }
    raw_conn_free(conn);
    arena_free(&arena);
    return text;
}

static void a_damaged_object_is_replaced_before_the_local_copy_goes(void **state)
{
    (void)state;
    static const char *const suffixes[] = {".log", ".indexes", ".rsm-manifest"};
    for (int i = 0; i < OBJECTS * (FLIP + 1); i++) {
        enum object_fault fault = (enum object_fault)(i / OBJECTS);
        struct three_brokers *t = cluster_with_copies(
            ONE_BROKER, fault == FLIP ? "remote.log.scrubber.read.max.bytes.per.day=1000000" : NULL,
            NULL);
        damage_object(t, suffixes[i % OBJECTS], fault);
        delete_local_segments(t, 1);
        assert_int_equal(tiered_object_count(t), 4 * OBJECTS - (fault == REMOVE));
        brokers_kill(t, 1);
        brokers_start(t, 1);
        brokers_run(t, 2000);
        assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS);
        assert_string_equal(reported(t, 1), "");
        three_brokers_free(t);
    }
}

static void a_changed_checksum_alone_is_no_damage(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_copies(ONE_BROKER, SCRUBBING, NULL);
    damage_object(t, ".log", OVERWRITE);
    damage_object(t, ".log", FLIP);
    brokers_run(t, 10000);
    delete_local_segments(t, 1);
    assert_int_equal(tiered_object_count(t), 3 * OBJECTS);
    three_brokers_free(t);
}

static void the_scrubber_reports_lost_offsets_until_they_are_restored(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_copies(ONE_BROKER, SCRUBBING, NULL);
    delete_local_segments(t, 1);
    uint64_t calls = sim_store_totals(t->sim).calls[SIM_STORE_SIZE];
    brokers_run(t, 10000);
    assert_in_range(sim_store_totals(t->sim).calls[SIM_STORE_SIZE] - calls, 2 * 3, 2 * 10);
    static const char *const expected[] = {"5-10:2 ", "", "5-10:2 "};
    for (int i = 0; i < 3; i++) {
        damage_object(t, ".log", i < 2 ? OVERWRITE : REMOVE);
        brokers_run(t, 10000);
        assert_string_equal(reported(t, 1), expected[i]);
    }
    three_brokers_free(t);
}

static void reading_back_keeps_to_its_budget(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_copies(ONE_BROKER, SCRUBBING, NULL);
    delete_local_segments(t, 1);
    static const char *const parts[] = {"00-", "05-", "10-"};
    for (int i = 0; i < 3; i++) {
        sim_store_peek(t->sim, tiered_find_object(t, parts[i], ".log"))->data[100] ^= 1;
    }
    brokers_run(t, 10000);
    assert_string_equal(reported(t, 1), "");
    /* This pays for a segment about every 20 seconds. */
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "remote.log.scrubber.read.max.bytes.per.day",
                       "4000000");
    brokers_run(t, 30000);
    assert_string_not_equal(reported(t, 1), "");
    assert_string_not_equal(reported(t, 1), "0-15:2 ");
    brokers_run(t, 20000);
    assert_string_equal(reported(t, 1), "0-15:2 ");
    three_brokers_free(t);
}

/* Returns a follower that is down and has the only intact copy of the second segment. */
static int32_t leave_last_copy_on_follower(struct three_brokers *t)
{
    int32_t leader = brokers_leader(t, "t");
    int32_t follower = leader == 3 ? 2 : 3;
    brokers_stop(t, follower);
    brokers_run(t, 3000);
    delete_local_segments(t, leader);
    brokers_run(t, 1000);
    damage_object(t, ".log", OVERWRITE);
    return follower;
}

static void check_slow_replacement(bool is_cut)
{
    struct three_brokers *t = cluster_with_copies(THREE_BROKERS, NULL, NULL);
    int32_t follower = leave_last_copy_on_follower(t);
    if (is_cut) {
        damage_object(t, ".log", CUT);
    }
    sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT,
                                                         .key_part = ".rsm-manifest",
                                                         .hangs = true});
    brokers_start(t, follower);
    brokers_run(t, 3 * TIER_TRANSIT_MS);
    assert_string_equal(reported(t, follower), "5-10:0 ");
    assert_int_equal(tiered_object_count(t), 4 * OBJECTS - 1);
    tiered_set_outage(t, false);
    tiered_await_local_start(t, follower, "t", 3 * SEGMENT);
    brokers_run(t, 1000);
    assert_int_equal(brokers_read(t, brokers_leader(t, "t"), "t", 0), RECORDS);
    assert_string_equal(reported(t, brokers_leader(t, "t")), "");
    three_brokers_free(t);
}

/* The follower reports corruption to the leader. Of a cut object, its new copy is the only sign. */
static void a_follower_replaces_a_segment_however_long_that_takes(void **state)
{
    (void)state;
    check_slow_replacement(false);
    check_slow_replacement(true);
}

static void a_lagging_follower_replaces_a_segment_before_it_discards_its_log(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_copies(THREE_BROKERS, NULL, NULL);
    int32_t follower = leave_last_copy_on_follower(t);
    int32_t leader = brokers_leader(t, "t");
    brokers_produce(t, "t", 2 * SEGMENT);
    tiered_await_local_start(t, leader, "t", 5 * SEGMENT);
    brokers_start(t, follower);
    tiered_await_local_start(t, follower, "t", 5 * SEGMENT);
    brokers_run(t, 1000);
    assert_int_equal(brokers_read(t, leader, "t", 0), RECORDS + 2 * SEGMENT);
    three_brokers_free(t);
}

/* Flips a bit in a file of the segment at `offset`, or removes the file. */
static void damage_file(struct three_brokers *t, int32_t id, int64_t offset, const char *suffix,
                        bool removes)
{
    struct sim_node *node = brokers_get(t, id)->node;
    char path[128];
    snprintf(path, sizeof path, "/data/%c/t-0/%020lld%s",
             sim_disk_exists(node, "/data/a/t-0") ? 'a' : 'b', (long long)offset, suffix);
    enum { IN_HEADER = 4, IN_LAST_BATCH = 800 };
    bool is_batch = !removes && strcmp(suffix, ".log") == 0;
    assert_true(sim_disk_flip(node, path, is_batch ? IN_LAST_BATCH : IN_HEADER, 1));
    if (removes) {
        sim_disk_remove(node, path);
    }
}

/* Renames the manifest's field, which leaves no checksums to compare, as in a directory. */
static void remove_store_checksums(void *ctx, const char *key, struct bytes *content)
{
    (void)ctx;
    (void)key;
    static const char field[] = "barnabasETagCrc32c";
    char *found = memmem(content->data, content->size, field, strlen(field));
    if (found != NULL) {
        *found = 'x';
    }
}

/* Makes the follower, which is down, discard its log when it returns. */
static void advance_past_follower(struct three_brokers *t)
{
    brokers_produce(t, "t", 2 * SEGMENT);
    tiered_await_local_start(t, brokers_leader(t, "t"), "t", 5 * SEGMENT);
    brokers_set_topic_config(t, "t", "local.retention.bytes", "-2");
}

/* Only a stopped follower has the records of a damaged object. They survive once it returns. */
static void a_returning_follower_reads_back_without_a_budget(void **state)
{
    (void)state;
    for (int discards = 0; discards < 2; discards++) {
        struct three_brokers *t = cluster_with_copies(THREE_BROKERS, NULL, NULL);
        int32_t follower = leave_last_copy_on_follower(t);
        sim_store_walk(t->sim, remove_store_checksums, NULL);
        int added = discards * 2 * SEGMENT;
        if (discards) {
            advance_past_follower(t);
        }
        brokers_start(t, follower);
        tiered_await_local_start(t, follower, "t", 3 * SEGMENT + added);
        brokers_run(t, 1000);
        assert_int_equal(brokers_read(t, brokers_leader(t, "t"), "t", 0), RECORDS + added);
        three_brokers_free(t);
    }
}

static void ordinary_retention_reads_nothing_back(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_copies(ONE_BROKER, NULL, NULL);
    sim_store_walk(t->sim, remove_store_checksums, NULL);
    damage_object(t, ".log", FLIP);
    delete_local_segments(t, 1);
    assert_int_equal(tiered_object_count(t), 3 * OBJECTS);
    three_brokers_free(t);
}

/* The second segment is lost everywhere. The follower has the last copy of its neighbors. */
static void a_damaged_follower_replaces_what_it_can_export(void **state)
{
    (void)state;
    for (int removes = 0; removes < 2; removes++) {
        struct three_brokers *t = cluster_with_copies(THREE_BROKERS, NULL, NULL);
        int32_t follower = leave_last_copy_on_follower(t);
        int32_t leader = brokers_leader(t, "t");
        advance_past_follower(t);
        sim_store_peek(t->sim, tiered_find_object(t, "0000000000-", ".log"))->size = 1;
        sim_store_peek(t->sim, tiered_find_object(t, "0000000010-", ".log"))->size = 1;
        /* Without the file, only the remote snapshot tells the third segment's transactions. */
        damage_file(t, follower, SEGMENT, ".log", removes);
        brokers_start(t, follower);
        tiered_await_local_start(t, follower, "t", 5 * SEGMENT);
        brokers_run(t, 1000);
        assert_int_equal(tiered_object_count(t), 7 * OBJECTS);
        assert_int_equal(brokers_read(t, leader, "t", 2 * SEGMENT), RECORDS);
        three_brokers_free(t);
    }
}

static void count_discarded(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    (void)data;
    *(int *)ctx += size > 0 && strstr(path, ".discarded") != NULL;
}

static void a_follower_sets_aside_the_last_copies_that_it_cannot_upload(void **state)
{
    (void)state;
    for (int is_damaged = 0; is_damaged < 2; is_damaged++) {
        struct three_brokers *t = cluster_with_copies(THREE_BROKERS, NULL, NULL);
        int32_t follower = leave_last_copy_on_follower(t);
        advance_past_follower(t);
        damage_object(t, ".indexes", REMOVE);
        sim_store_peek(t->sim, tiered_find_object(t, "0000000010-", ".log"))->size = 1;
        if (is_damaged) {
            damage_file(t, follower, SEGMENT, ".log", true);
        }
        brokers_start(t, follower);
        tiered_await_local_start(t, follower, "t", 5 * SEGMENT);
        brokers_run(t, 2000);
        int files = 0;
        sim_disk_walk(brokers_get(t, follower)->node, "/data", count_discarded, &files);
        assert_int_equal(files, is_damaged ? 4 : 0);
        three_brokers_free(t);
    }
}

/* Only `reader` has deleted its local copy, or else all replicas have. */
static void corruption_that_one_replica_reads_is_replaced_or_reported(void **state)
{
    (void)state;
    enum { LEADER_READS, FOLLOWER_READS, NO_COPY, VARIANTS };
    for (int variant = LEADER_READS; variant < VARIANTS; variant++) {
        struct three_brokers *t = cluster_with_copies(THREE_BROKERS, NULL, NULL);
        int32_t leader = brokers_leader(t, "t");
        int32_t reader = variant == LEADER_READS ? leader : leader % 3 + 1;
        if (variant == NO_COPY) {
            delete_local_segments(t, leader);
        } else {
            log_advance_local_start(log_of(t, reader), 3 * SEGMENT);
        }
        brokers_run(t, 1000);
        damage_object(t, ".log", FLIP);
        assert_int_equal(brokers_read(t, reader, "t", 0), -KAFKA_CORRUPT_MESSAGE);
        brokers_run(t, 15000);
        assert_string_equal(reported(t, reader), variant == NO_COPY ? "5-10:2 " : "");
        assert_string_equal(reported(t, leader), variant == NO_COPY ? "5-10:2 " : "");
        assert_int_equal(brokers_read(t, reader, "t", 0),
                         variant == NO_COPY ? -KAFKA_CORRUPT_MESSAGE : RECORDS);
        three_brokers_free(t);
    }
}

/* Every copy of a batch in __remote_log_metadata is damaged. After DeleteRecords, the segments that
 * their leaders know survive. */
static void deleting_damaged_metadata_makes_the_leader_write_it_again(void **state)
{
    (void)state;
    static const char topic[] = "__remote_log_metadata";
    struct three_brokers *t = cluster_with_copies(
        THREE_BROKERS, SCRUBBING, "rlmm.config.remote.log.metadata.topic.num.partitions=1");
    int32_t follower = brokers_leader(t, "t") == 3 ? 2 : 3;
    delete_local_segments(t, follower);
    brokers_stop(t, follower);
    sim_disk_remove(brokers_get(t, follower)->node, "/data/a/.barnabas-remote-metadata-0");
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        char path[128];
        assert_true(brokers_segment(t, id, topic, path, sizeof path));
        assert_true(sim_disk_flip(brokers_get(t, id)->node, path, 100, 1));
    }
    brokers_run(t, 5000);
    brokers_start(t, follower);
    brokers_run(t, 10000);
    assert_false(
        tiered_partition_status(replica_tiered(brokers_replica(t, follower, "t"))).is_known);
    struct replica *metadata = brokers_replica(t, brokers_leader(t, topic), topic);
    assert_int_equal(replica_delete_records(metadata, &(int64_t){1}), KAFKA_NONE);
    brokers_run(t, 20000);
    assert_int_equal(brokers_read(t, follower, "t", 0), RECORDS);
    three_brokers_free(t);
}

static void a_power_cut_without_syncing_loses_no_remote_segment(void **state)
{
    (void)state;
    struct three_brokers *t =
        cluster_with_copies(ONE_BROKER, "log.flush.interval.messages=1000000", NULL);
    delete_local_segments(t, 1);
    brokers_run(t, 200);
    brokers_cycle_power(t);
    brokers_run(t, 3000);
    assert_in_range(brokers_read(t, 1, "t", 0), 3 * SEGMENT, RECORDS);
    three_brokers_free(t);
}

/* Kafka creates the topic without flush.messages. */
static void an_existing_metadata_topic_is_synced(void **state)
{
    (void)state;
    static const char topic[] = "__remote_log_metadata";
    struct three_brokers *t = three_brokers_new_with(
        1, ONE_BROKER, (const char *const[]){"log.flush.interval.messages=1000000", NULL});
    brokers_create_topic(t, topic);
    brokers_run(t, 1000);
    const struct log *log = replica_log(brokers_replica(t, 1, topic));
    assert_int_equal(log_configuration(log)->flush_messages, 1);
    brokers_set_topic_config(t, topic, "flush.messages", "5");
    brokers_run(t, 1000);
    assert_int_equal(log_configuration(log)->flush_messages, 5);
    three_brokers_free(t);
}

/* The transaction begins at offset 0. */
static struct txn_fixture *open_transaction(int brokers)
{
    struct txn_fixture *f = mem_zalloc(sizeof *f);
    *f = (struct txn_fixture){.cluster = tiered_brokers_new(1, brokers, NULL), .timeout_ms = 60000};
    tiered_create_topic(f->cluster, "t");
    brokers_create_topic(f->cluster, "__transaction_state");
    assert_int_equal(init_producer(f, -1), KAFKA_NONE);
    assert_int_equal(add_partition(f, 0), KAFKA_NONE);
    assert_int_equal(produce(f, 9, 0, 0), KAFKA_NONE);
    return f;
}

static void expect_aborted(struct txn_fixture *f, int32_t id)
{
    const struct log *log = log_of(f->cluster, id);
    assert_int_equal(log_last_stable_offset(log, log_end(log)), log_end(log));
    assert_int_equal(brokers_leader(f->cluster, "t"), id);
    const struct fetch_response_partition *part = fetch_committed(f, 0);
    assert_int_equal(part->aborted_transactions.count, 1);
    assert_int_equal(part->aborted_transactions.items->first_offset, 0);
}

static void cut_indexes(void *ctx, const char *key, struct bytes *content)
{
    (void)ctx;
    if (strstr(key, ".indexes") != NULL) {
        content->size = 1;
    }
}

/* Source: KIP-98. The transaction's record is only remote, and its abort marker is only local. */
static void a_lost_first_snapshot_exposes_no_aborted_record(void **state)
{
    (void)state;
    enum { DAMAGED, MISSING, WITH_TXN_INDEX, WITH_REMOTE_INDEXES, VARIANTS };
    for (int variant = DAMAGED; variant < VARIANTS; variant++) {
        struct txn_fixture *f = open_transaction(ONE_BROKER);
        struct three_brokers *t = f->cluster;
        brokers_produce(t, "t", 2 * SEGMENT + 1);
        assert_int_equal(end_txn(f, 3, 0, ABORT), KAFKA_NONE);
        tiered_await_local_start(t, 1, "t", 2 * SEGMENT);
        brokers_run(t, 2000);
        int64_t first = log_local_start(log_of(t, 1));
        if (variant == WITH_TXN_INDEX) {
            brokers_stop(t, 1);
            damage_file(t, 1, first, ".txnindex", false);
        } else {
            brokers_kill(t, 1);
        }
        if (variant == WITH_REMOTE_INDEXES) {
            sim_store_walk(t->sim, cut_indexes, NULL);
        }
        damage_file(t, 1, first, ".snapshot", variant == MISSING);
        tiered_set_outage(t, true);
        brokers_start(t, 1);
        brokers_run(t, 3000);
        assert_int_equal(log_last_stable_offset(log_of(t, 1), first), 0);
        brokers_stop(t, 1); /* A clean shutdown must not save the incomplete state. */
        tiered_set_outage(t, false);
        brokers_start(t, 1);
        brokers_run(t, 5000);
        expect_aborted(f, 1);
        txn_fixture_free(f);
    }
}

/* Recovery cannot read the transaction's record, whose remote copy is served later. */
static void a_deleted_damaged_segment_exposes_no_aborted_record(void **state)
{
    (void)state;
    struct txn_fixture *f = open_transaction(ONE_BROKER);
    struct three_brokers *t = f->cluster;
    brokers_set_topic_config(t, "t", "local.retention.bytes", "-2");
    log_roll(log_of(t, 1));
    assert_int_equal(end_txn(f, 3, 0, ABORT), KAFKA_NONE);
    tiered_await_objects(t, OBJECTS);
    brokers_run(t, 500);
    int64_t second = log_of(t, 1)->segments[1]->base_offset;
    AUTO_FREE char *path = segment_path(log_of(t, 1)->path, 0, ".log");
    brokers_kill(t, 1);
    assert_true(sim_disk_flip(brokers_get(t, 1)->node, path, BATCH_HEADER_BYTES, 0x55));
    damage_file(t, 1, second, ".snapshot", true);
    tiered_set_outage(t, true);
    brokers_start(t, 1);
    brokers_run(t, 3000);
    struct log *log = log_of(t, 1);
    assert_int_equal(log_each_aborted_txn(log, 0, 1, NULL, NULL), 0);

    log->damage->rebuild_after_ms = env_now_ms(log->env) + 5000;
    log_advance_local_start(log, second);
    tiered_set_outage(t, false);
    for (int i = 0; i < 30; i++, brokers_run(t, 500)) {
        const struct fetch_response_partition *part = fetch_committed(f, 0);
        assert_true(part->records.size <= 0 || part->aborted_transactions.count == 1);
    }
    expect_aborted(f, 1);
    txn_fixture_free(f);
}

static void without_a_manifest_only_transactions_are_unreadable(void **state)
{
    (void)state;
    struct txn_fixture *f = open_transaction(ONE_BROKER);
    struct three_brokers *t = f->cluster;
    assert_int_equal(end_txn(f, 3, 0, ABORT), KAFKA_NONE);
    brokers_run(t, 500);
    brokers_produce(t, "t", SEGMENT + 1);
    tiered_await_local_start(t, 1, "t", 1);
    /* The segment cannot be rebuilt. */
    sim_store_set_fault(
        t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT, .error = ERR_ACCESS});
    sim_store_peek(t->sim, tiered_find_object(t, "", ".rsm-manifest"))->size--;
    assert_int_equal(brokers_read(t, 1, "t", 2), SEGMENT + 1);
    struct fetch_request *request = new_fetch_request(&f->arena, 0, 0, 0);
    request->isolation_level = 1;
    const struct fetch_response *out = call_leader(f, "t", WIRE_FETCH, 12, request);
    assert_int_equal(out->responses.items->partitions.items->error_code, KAFKA_CORRUPT_MESSAGE);
    assert_string_not_equal(reported(t, 1), "");
    sim_store_peek(t->sim, tiered_find_object(t, "", ".rsm-manifest"))->size++;
    brokers_run(t, 5000);
    expect_aborted(f, 1);
    assert_string_equal(reported(t, 1), "");
    txn_fixture_free(f);
}

/* The abort marker is in the second segment, and its transaction begins in the first. */
static void lost_indexes_and_manifests_are_rebuilt_from_the_log_object(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        struct txn_fixture *f = open_transaction(ONE_BROKER);
        struct three_brokers *t = f->cluster;
        brokers_produce(t, "t", SEGMENT + 1);
        assert_int_equal(end_txn(f, 3, 0, ABORT), KAFKA_NONE);
        brokers_run(t, 500);
        brokers_produce(t, "t", 2 * SEGMENT);
        tiered_await_local_start(t, 1, "t", 2 * SEGMENT);
        const struct bytes *stored =
            sim_store_peek(t->sim, tiered_find_object(t, "0000000006-", ".indexes"));
        struct bytes original = {0};
        bytes_append(&original, stored->data, stored->size);
        char *key = mem_strdup(tiered_find_object(t, "0000000006-", ".indexes"));
        if (i & 1) {
            sim_store_walk(t->sim, cut_indexes, NULL);
        }
        if (i & 2) {
            sim_store_peek(t->sim, tiered_find_object(t, "0000000006-", ".rsm-manifest"))->size--;
        }
        sim_store_remove(t->sim, key);
        mem_free(key);
        brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "log.scrubber.backoff.ms", "500");
        brokers_run(t, 100000);
        assert_string_equal(reported(t, 1), "");
        stored = sim_store_peek(t->sim, tiered_find_object(t, "0000000006-", ".indexes"));
        assert_int_equal(stored->size, original.size);
        assert_memory_equal(stored->data, original.data, original.size);
        expect_aborted(f, 1);
        assert_int_equal(brokers_read(t, 1, "t", 0), 3 * SEGMENT + 3);
        bytes_free(&original);
        txn_fixture_free(f);
    }
}

/* Source: KIP-98. A consumer that seeks to the end must not be sent back to the start. */
static void a_lost_first_segment_does_not_lower_the_last_stable_offset(void **state)
{
    (void)state;
    struct txn_fixture *f = mem_zalloc(sizeof *f);
    struct three_brokers *t = f->cluster = cluster_with_copies(ONE_BROKER, NULL, NULL);
    delete_local_segments(t, 1);
    brokers_run(t, 1000);
    tiered_set_outage(t, true); /* The repair has to wait. */
    assert_true(log_restore_first_segments(log_of(t, 1), 2 * SEGMENT));
    brokers_run(t, 500);
    assert_int_equal(log_damage_count(log_of(t, 1)), 1);
    assert_int_equal(list_committed(f, -1), RECORDS);
    assert_int_equal(fetch_committed(f, RECORDS)->last_stable_offset, RECORDS);
    txn_fixture_free(f);
}

static void a_lost_first_segment_that_is_not_remote_is_repaired(void **state)
{
    (void)state;
    struct txn_fixture *f = open_transaction(THREE_BROKERS);
    struct three_brokers *t = f->cluster;
    int32_t id = brokers_leader(t, "t");
    tiered_set_outage(t, true);
    assert_int_equal(end_txn(f, 3, 0, ABORT), KAFKA_NONE);
    brokers_run(t, 500);
    brokers_produce(t, "t", 2 * SEGMENT);
    for (int restarts = 0; restarts < 2; restarts++) {
        brokers_kill(t, id);
        if (restarts == 0) {
            damage_file(t, id, 0, ".log", true);
        }
        brokers_start(t, id);
        brokers_run(t, 10000);
        struct elect_leaders_request request = {.topic_partitions.count = -1, .timeout_ms = 5000};
        (void)call_leader(f, "t", WIRE_ELECT_LEADERS, 2, &request);
        brokers_run(t, 2000);
        assert_int_equal(brokers_read(t, id, "t", 0), 2 * SEGMENT + 2);
        expect_aborted(f, id);
    }
    txn_fixture_free(f);
}

/* The leader loses two segments before their upload. The followers' logs start at `kept_from`. */
static struct three_brokers *cluster_with_lost_start(int64_t kept_from)
{
    struct three_brokers *t = tiered_brokers_new(1, THREE_BROKERS, NULL);
    tiered_create_topic(t, "t");
    tiered_set_outage(t, true);
    brokers_produce(t, "t", RECORDS);
    brokers_run(t, 3000);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        log_advance_local_start(log_of(t, id),
                                id == brokers_leader(t, "t") ? 2 * SEGMENT : kept_from);
    }
    brokers_run(t, 3000);
    /* As after a restart. */
    brokers_replica(t, brokers_leader(t, "t"), "t")->tiered->start.has_checked_segments = false;
    return t;
}

static void reads_wait_until_lost_first_segments_are_noticed(void **state)
{
    (void)state;
    for (int is_noticed = 0; is_noticed < 2; is_noticed++) {
        struct three_brokers *t = cluster_with_lost_start(0);
        int32_t leader = brokers_leader(t, "t");
        if (is_noticed) {
            start_recovery_review(brokers_replica(t, leader, "t")->tiered);
        }
        assert_int_equal(brokers_read(t, leader, "t", 0), RECORDS);
        three_brokers_free(t);
    }
}

/* The claim is that of a move between log directories, which delays the repair. */
static void copying_waits_until_lost_first_segments_are_noticed(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_lost_start(0);
    int32_t leader = brokers_leader(t, "t");
    struct log_claim move = {0};
    arbiter_claim(log_of(t, leader), &move, ACCESS_MOVE, NULL);
    tiered_set_outage(t, false);
    brokers_run(t, 20000);
    arbiter_release(log_of(t, leader), &move);
    tiered_await_objects(t, 2 * OBJECTS);
    assert_int_equal(brokers_read(t, leader, "t", 0), RECORDS);
    three_brokers_free(t);
}

static void a_partly_repaired_first_segment_stays_listed(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_lost_start(SEGMENT);
    int32_t leader = brokers_leader(t, "t");
    brokers_run(t, 2000);
    assert_int_equal(log_damage_count(log_of(t, leader)), 1);
    assert_string_equal(reported(t, leader), "0-5:2 ");
    assert_int_equal(replica_delete_records(brokers_replica(t, leader, "t"), &(int64_t){SEGMENT}),
                     KAFKA_NONE);
    tiered_set_outage(t, false);
    tiered_await_local_start(t, leader, "t", 3 * SEGMENT);
    assert_int_equal(brokers_read(t, leader, "t", SEGMENT), RECORDS - SEGMENT);
    three_brokers_free(t);
}

static void a_lost_first_segment_without_any_copy_is_reported(void **state)
{
    (void)state;
    struct three_brokers *t = tiered_brokers_new(1, ONE_BROKER, NULL);
    tiered_create_topic(t, "t");
    tiered_set_outage(t, true);
    brokers_produce(t, "t", RECORDS);
    brokers_run(t, 6000);
    brokers_kill(t, 1);
    damage_file(t, 1, 0, ".log", true);
    tiered_set_outage(t, false);
    brokers_start(t, 1);
    tiered_await_local_start(t, 1, "t", 3 * SEGMENT);
    assert_string_equal(reported(t, 1), "0-5:2 ");
    assert_int_equal(brokers_read(t, 1, "t", SEGMENT), RECORDS - SEGMENT);
    three_brokers_free(t);
}

/* The first segment is only remote, and the second is lost with all snapshots before its upload. */
static void a_lost_first_snapshot_is_restored_across_lost_offsets(void **state)
{
    (void)state;
    for (int loses_marker = 0; loses_marker < 2; loses_marker++) {
        struct txn_fixture *f = open_transaction(ONE_BROKER);
        struct three_brokers *t = f->cluster;
        if (loses_marker) {
            brokers_produce(t, "t", SEGMENT + 1);
        }
        assert_int_equal(end_txn(f, 3, 0, ABORT), KAFKA_NONE);
        brokers_run(t, 500);
        brokers_produce(t, "t", loses_marker ? 1 : SEGMENT + 1);
        tiered_await_local_start(t, 1, "t", 1);
        tiered_set_outage(t, true);
        brokers_produce(t, "t", SEGMENT);
        brokers_run(t, 6000);
        int64_t gap_start = log_first_base_offset(log_of(t, 1));
        int64_t gap_end = log_of(t, 1)->segments[1]->base_offset;
        int64_t end = log_end(log_of(t, 1));
        AUTO_FREE char *path = mem_strdup(log_of(t, 1)->path);
        brokers_kill(t, 1);
        damage_file(t, 1, gap_start, ".log", true);
        for (int64_t offset = gap_start; offset <= end; offset++) {
            AUTO_FREE char *snapshot = segment_path(path, offset, ".snapshot");
            sim_disk_remove(brokers_get(t, 1)->node, snapshot);
        }
        tiered_set_outage(t, false);
        brokers_start(t, 1);
        brokers_run(t, 15000);
        assert_int_equal(log_local_start(log_of(t, 1)), gap_end);
        assert_string_not_equal(reported(t, 1), "");
        assert_false(log_lacks_first_snapshot(log_of(t, 1)));
        assert_int_equal(log_of(t, 1)->producers->table.count, !loses_marker);
        if (loses_marker) { /* The aborted record must not be returned. */
            struct fetch_request *request = new_fetch_request(&f->arena, 0, 0, 0);
            request->isolation_level = 1;
            const struct fetch_response *out = call_leader(f, "t", WIRE_FETCH, 12, request);
            assert_int_equal(out->responses.items->partitions.items->error_code,
                             KAFKA_UNKNOWN_SERVER_ERROR);
        }
        assert_int_equal(fetch_committed(f, gap_end)->last_stable_offset, end);
        txn_fixture_free(f);
    }
}

/* The state is rebuilt after local retention has released the segment, but before its deletion. */
static void damage_in_a_released_segment_exposes_no_aborted_record(void **state)
{
    (void)state;
    for (int variant = 0; variant < 2; variant++) {
        struct txn_fixture *f = open_transaction(ONE_BROKER);
        struct three_brokers *t = f->cluster;
        brokers_set_topic_config(t, "t", "local.retention.bytes", "-2");
        brokers_produce(t, "t", SEGMENT + 1);
        assert_int_equal(end_txn(f, 3, 0, ABORT), KAFKA_NONE);
        brokers_run(t, 3000);
        struct log *log = log_of(t, 1);
        struct sim_node *node = brokers_get(t, 1)->node;
        char *path = segment_path(log->path, 0, ".log");
        log_advance_local_start(log, log->segments[1]->base_offset);

        if (variant == 0) {
            assert_true(sim_disk_flip(node, path, BATCH_HEADER_BYTES, 0x33));
        } else {
            sim_disk_remove(node, path);
        }
        for (size_t i = 0; i < log->segment_count; i++) {
            char *snapshot = segment_path(log->path, log->segments[i]->base_offset, ".snapshot");
            sim_disk_remove(node, snapshot);
            mem_free(snapshot);
        }

        log_rebuild_producers(log);
        brokers_run(t, 5000);
        expect_aborted(f, 1);
        mem_free(path);
        txn_fixture_free(f);
    }
}

/* The metadata topic cannot be created. The first segment is deleted on purpose, and the second
 * one is lost. */
static void a_lost_first_segment_is_repaired_without_remote_metadata(void **state)
{
    (void)state;
    struct three_brokers *t = tiered_brokers_new(
        1, THREE_BROKERS,
        (const char *[]){"rlmm.config.remote.log.metadata.topic.replication.factor=4", NULL});
    tiered_create_topic(t, "t");
    brokers_produce(t, "t", RECORDS);
    brokers_run(t, 3000);
    log_advance_local_start(log_of(t, 1), SEGMENT);
    brokers_run(t, 3000);
    brokers_kill(t, 1);
    damage_file(t, 1, SEGMENT, ".log", true);
    for (int restarts = 0; restarts < 2; restarts++) {
        brokers_start(t, 1);
        brokers_run(t, restarts == 0 ? 2000 : 15000);
        assert_false(remote_log_is_loaded(brokers_replica(t, 1, "t")->tiered->remote));
        assert_int_equal(log_local_start(log_of(t, 1)), restarts == 0 ? 2 * SEGMENT : SEGMENT);
        assert_int_equal(log_damage_count(log_of(t, 1)), 0);
        brokers_kill(t, 1);
    }
    three_brokers_free(t);
}

/* Broker 1 restarts without its leader epochs, and nothing has been uploaded. Its first segment was
 * deleted on purpose. */
static struct three_brokers *cluster_with_lost_epochs(int count, bool has_metadata,
                                                      bool loses_segment)
{
    const char *no_metadata[] = {"rlmm.config.remote.log.metadata.topic.replication.factor=4",
                                 NULL};
    struct three_brokers *t = tiered_brokers_new(1, count, has_metadata ? NULL : no_metadata);
    tiered_create_topic(t, "t");
    tiered_set_outage(t, true);
    brokers_produce(t, "t", RECORDS);
    brokers_run(t, 3000);
    log_advance_local_start(log_of(t, 1), SEGMENT);
    brokers_run(t, 3000);
    AUTO_FREE char *epochs = path_join(log_of(t, 1)->path, "leader-epoch-checkpoint");
    AUTO_FREE char *copy = path_join(log_of(t, 1)->path, "leader-epoch-checkpoint.tmp");
    brokers_kill(t, 1);
    sim_disk_remove(brokers_get(t, 1)->node, copy);
    sim_disk_remove(brokers_get(t, 1)->node, epochs);
    if (loses_segment) {
        damage_file(t, 1, SEGMENT, ".log", true);
    }
    brokers_start(t, 1);
    return t;
}

static void a_first_segment_that_is_lost_with_its_epoch_is_repaired(void **state UNUSED)
{
    for (int has_metadata = 0; has_metadata < 2; has_metadata++) {
        struct three_brokers *t = cluster_with_lost_epochs(THREE_BROKERS, has_metadata, true);
        brokers_run(t, 15000);
        assert_int_equal(log_local_start(log_of(t, 1)), SEGMENT);
        assert_int_equal(log_epoch_at(log_of(t, 1), SEGMENT), 0);
        assert_int_equal(log_damage_count(log_of(t, 1)), 0);
        three_brokers_free(t);
    }
}

static void a_first_segment_that_is_lost_with_its_epoch_is_reported(void **state UNUSED)
{
    for (int loses_segment = 0; loses_segment < 2; loses_segment++) {
        struct three_brokers *t = cluster_with_lost_epochs(ONE_BROKER, false, loses_segment);
        for (int restarts = 0; restarts < 2; restarts++) {
            brokers_run(t, 90000);
            assert_string_equal(reported(t, 1), loses_segment ? "5-10:1 " : "");
            brokers_kill(t, 1);
            brokers_start(t, 1);
        }
        three_brokers_free(t);
    }
}

static void a_lost_first_segment_is_reported_after_a_full_disk(void **state UNUSED)
{
    struct three_brokers *t = cluster_with_lost_epochs(ONE_BROKER, false, true);
    sim_disk_fail(brokers_get(t, 1)->node, ~0U, "05.txnsum", 1, ERR_NO_SPACE, false);
    brokers_run(t, 90000);
    assert_int_equal(sim_disk_failed(brokers_get(t, 1)->node), 1);
    assert_string_equal(reported(t, 1), "5-10:1 ");
    three_brokers_free(t);
}

static void remove_file_in(struct three_brokers *t, const char *directory, const char *name)
{
    AUTO_FREE char *path = path_join(directory, name);
    assert_true(sim_disk_exists(brokers_get(t, 1)->node, path));
    sim_disk_remove(brokers_get(t, 1)->node, path);
}

/* Kafka does not checkpoint the log start offset of a log that starts with its first segment and is
 * not tiered. If the topic has been tiered since, only the first epoch shows that offset.
 * Source: Kafka 4.3.1, LogManager.checkpointLogStartOffsetsInDir. */
static void a_log_start_that_kafka_did_not_checkpoint_is_found(void **state UNUSED)
{
    struct three_brokers *t = tiered_brokers_new(1, ONE_BROKER, NULL);
    tiered_create_topic(t, "t");
    tiered_set_outage(t, true);
    brokers_produce(t, "t", RECORDS);
    log_advance_start(log_of(t, 1), SEGMENT);
    brokers_run(t, 3000);
    AUTO_FREE char *partition = mem_strdup(log_of(t, 1)->path);
    AUTO_FREE char *log_dir = mem_strdup(log_of(t, 1)->dir->path);
    brokers_stop(t, 1);
    remove_file_in(t, log_dir, "log-start-offset-checkpoint");
    remove_file_in(t, log_dir, "log-start-offset-checkpoint.tmp");
    remove_file_in(t, partition, "leader-epoch-checkpoint.tmp");
    remove_file_in(t, partition, ".barnabas-local-start.deleted");
    remove_file_in(t, partition, ".barnabas-log-start");
    brokers_start(t, 1);
    brokers_run(t, 3000);
    assert_int_equal(log_start(log_of(t, 1)), SEGMENT);
    assert_string_equal(reported(t, 1), "");
    three_brokers_free(t);
}

/* Leader epochs that were rebuilt from the local batches begin at the first local segment too.
 * Without its copy, that file looks like Kafka's in the previous test. */
static void rebuilt_leader_epochs_delete_no_remote_segment(void **state UNUSED)
{
    static const char rebuilt[] = "0\n1\n0 15\n";
    struct three_brokers *t = cluster_with_copies(ONE_BROKER, NULL, NULL);
    delete_local_segments(t, 1);
    brokers_run(t, 3000);
    AUTO_FREE char *partition = mem_strdup(log_of(t, 1)->path);
    AUTO_FREE char *epochs = path_join(partition, "leader-epoch-checkpoint");
    brokers_kill(t, 1);
    sim_disk_put(brokers_get(t, 1)->node, epochs, rebuilt, strlen(rebuilt));
    remove_file_in(t, partition, "leader-epoch-checkpoint.tmp");
    brokers_start(t, 1);
    brokers_run(t, TIERED_LEASE_WATCH_MS + 3000);
    assert_int_equal(log_start(log_of(t, 1)), 0);
    assert_int_equal(log_epoch_at(log_of(t, 1), 0), 0);
    assert_int_equal(tiered_object_count(t), 3 * OBJECTS);
    three_brokers_free(t);
}

/* If the leader took the gap for a deletion, its followers would delete their copies too. */
static void a_leader_does_not_skip_a_segment_that_is_lost_with_its_epoch(void **state UNUSED)
{
    struct three_brokers *t = cluster_with_lost_start(0);
    int32_t leader = brokers_leader(t, "t");
    struct log *log = log_of(t, leader);
    /* As after a restart without leader-epoch-checkpoint. */
    assert_true(epochs_truncate_start(&log->epochs, 2 * SEGMENT));
    log->saved_local_start = 0;
    assert_int_equal(brokers_read(t, leader, "t", 0), RECORDS);
    brokers_run(t, 3000);
    assert_int_equal(log_start(log), 0);
    three_brokers_free(t);
}

/* The test fetches as the recovering leader would, before any scrubber has started. */
static void the_source_of_a_recovering_leader_rebuilds_lost_indexes(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_copies(THREE_BROKERS, NULL, NULL);
    int32_t leader = brokers_leader(t, "t");
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        delete_local_segments(t, id);
    }
    char *key = mem_strdup(tiered_find_object(t, "0000000010-", ".indexes"));
    sim_store_remove(t->sim, key);
    mem_free(key);
    struct replica *source = brokers_replica(t, leader % THREE_BROKERS + 1, "t");
    struct replica_fetch fetch = {.replica_id = leader,
                                  .last_fetched_epoch = -1,
                                  .current_leader_epoch = replica_leader_epoch(source)};
    assert_false(replica_follower_fetch(source, &fetch));
    assert_int_equal(fetch.error, KAFKA_OFFSET_MOVED_TO_TIERED_STORAGE);
    brokers_run(t, 5000);
    assert_non_null(tiered_find_object(t, "0000000010-", ".indexes"));
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(a_damaged_object_is_replaced_before_the_local_copy_goes)),
        cmocka_unit_test(a_deleted_damaged_segment_exposes_no_aborted_record),
        cmocka_unit_test(a_changed_checksum_alone_is_no_damage),
        cmocka_unit_test(a_log_start_that_kafka_did_not_checkpoint_is_found),
        cmocka_unit_test(rebuilt_leader_epochs_delete_no_remote_segment),
        cmocka_unit_test(the_scrubber_reports_lost_offsets_until_they_are_restored),
        cmocka_unit_test(reading_back_keeps_to_its_budget),
        SLOW_TEST(cmocka_unit_test(a_follower_replaces_a_segment_however_long_that_takes)),
        cmocka_unit_test(a_lagging_follower_replaces_a_segment_before_it_discards_its_log),
        cmocka_unit_test(a_returning_follower_reads_back_without_a_budget),
        cmocka_unit_test(ordinary_retention_reads_nothing_back),
        cmocka_unit_test(a_damaged_follower_replaces_what_it_can_export),
        SLOW_TEST(cmocka_unit_test(a_follower_sets_aside_the_last_copies_that_it_cannot_upload)),
        SLOW_TEST(cmocka_unit_test(corruption_that_one_replica_reads_is_replaced_or_reported)),
        SLOW_TEST(cmocka_unit_test(lost_indexes_and_manifests_are_rebuilt_from_the_log_object)),
        cmocka_unit_test(a_lost_first_segment_does_not_lower_the_last_stable_offset),
        SLOW_TEST(cmocka_unit_test(deleting_damaged_metadata_makes_the_leader_write_it_again)),
        cmocka_unit_test(a_power_cut_without_syncing_loses_no_remote_segment),
        cmocka_unit_test(an_existing_metadata_topic_is_synced),
        cmocka_unit_test(a_lost_first_snapshot_exposes_no_aborted_record),
        cmocka_unit_test(without_a_manifest_only_transactions_are_unreadable),
        cmocka_unit_test(a_lost_first_segment_that_is_not_remote_is_repaired),
        cmocka_unit_test(a_first_segment_that_is_lost_with_its_epoch_is_repaired),
        cmocka_unit_test(a_first_segment_that_is_lost_with_its_epoch_is_reported),
        cmocka_unit_test(a_lost_first_segment_is_reported_after_a_full_disk),
        cmocka_unit_test(a_leader_does_not_skip_a_segment_that_is_lost_with_its_epoch),
        cmocka_unit_test(reads_wait_until_lost_first_segments_are_noticed),
        cmocka_unit_test(copying_waits_until_lost_first_segments_are_noticed),
        cmocka_unit_test(a_partly_repaired_first_segment_stays_listed),
        cmocka_unit_test(a_lost_first_segment_without_any_copy_is_reported),
        cmocka_unit_test(a_lost_first_snapshot_is_restored_across_lost_offsets),
        cmocka_unit_test(damage_in_a_released_segment_exposes_no_aborted_record),
        cmocka_unit_test(a_lost_first_segment_is_repaired_without_remote_metadata),
        cmocka_unit_test(the_source_of_a_recovering_leader_rebuilds_lost_indexes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
