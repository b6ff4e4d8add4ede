/* Copying to remote storage, remote retention and cleanup. Facts marked "Kafka" were observed on
 * Apache Kafka 4.4.0 with LocalTieredStorage. */
#include "broker/log/repair/local_start.h"
#include "broker/metrics/counters.h"
#include "broker/server/server_internal.h"
#include "broker/tier/tier_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/broker/transaction_fixture.h"
#include "tests/support/test_main.h"

enum { SEGMENT = TIERED_SEGMENT_RECORDS, OBJECTS = OBJECTS_PER_SEGMENT };

static const struct sim_store_fault hung_manifests = {
    .op_mask = 1U << SIM_STORE_PUT, .key_part = ".rsm-manifest", .hangs = true};

static struct three_brokers *cluster_with_topic(int count, const char *const *overrides)
{
    struct three_brokers *t = tiered_brokers_new(1, count, overrides);
    tiered_create_topic(t, "t");
    return t;
}

/* Fills `count` segments, and starts the next one. */
static void produce_segments(struct three_brokers *t, const char *topic, int count)
{
    brokers_produce(t, topic, count * SEGMENT + 1);
}

static struct log *log_of(struct three_brokers *t, int32_t id)
{
    return replica_log(brokers_replica(t, id, "t"));
}

static struct tiered_partition_status status_of(struct three_brokers *t, int32_t id)
{
    return tiered_partition_status(replica_tiered(brokers_replica(t, id, "t")));
}

static struct tier *tier_of(struct three_brokers *t, int32_t id)
{
    return brokers_get(t, id)->broker->tier;
}

static size_t object_count(struct three_brokers *t)
{
    return tiered_object_count(t);
}

static int64_t segment_count(struct three_brokers *t, int32_t id)
{
    return remote_metadata_status(tier_of(t, id)->metadata).segments;
}

static void copies_closed_segments_and_every_replica_deletes_its_own(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(THREE_BROKERS, NULL);
    produce_segments(t, "t", 3);
    for (int32_t id = 1; id <= 3; id++) {
        tiered_await_local_start(t, id, "t", 3 * SEGMENT);
        assert_int_equal(log_start(log_of(t, id)), 0);
    }
    assert_int_equal(object_count(t), 3 * OBJECTS);
    int32_t leader = brokers_leader(t, "t");
    struct tiered_partition_status status = status_of(t, leader);
    assert_int_equal(status.remote_end_offset, 3 * SEGMENT);
    assert_int_equal(status.remote_segments, 3);
    assert_int_equal(status.copy_lag_bytes, 0);
    assert_int_equal(status.remote_bytes, 3 * SEGMENT * status.local_only_bytes);
    assert_null(status.failure.message);
    const struct counters *counters = brokers_get(t, leader)->broker->env->counters;
    assert_int_equal(counters->totals[METRIC_REMOTE_COPY_BYTES], status.remote_bytes);

    /* The next leader continues where this one stopped. */
    brokers_kill(t, leader);
    brokers_run(t, 4000);
    brokers_produce(t, "t", SEGMENT);
    tiered_await_local_start(t, brokers_leader(t, "t"), "t", 4 * SEGMENT);
    assert_int_equal(object_count(t), 4 * OBJECTS);
    three_brokers_free(t);
}

/* The follower's view of the remote segments may be out of date, so only the leader may fail. */
static void a_follower_that_misses_an_object_refers_to_the_leader(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(THREE_BROKERS, NULL);
    produce_segments(t, "t", 1);
    int32_t leader = brokers_leader(t, "t");
    for (int32_t id = 1; id <= 3; id++) {
        tiered_await_local_start(t, id, "t", SEGMENT);
    }
    AUTO_FREE char *key = mem_strdup(tiered_find_object(t, "/00000000000000000000-", ".log"));
    sim_store_remove(t->sim, key);
    assert_int_equal(brokers_read(t, leader % 3 + 1, "t", 0), -KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(brokers_read(t, leader, "t", 0), -KAFKA_UNKNOWN_SERVER_ERROR);
    three_brokers_free(t);
}

static void an_outage_keeps_local_segments_and_is_reported(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    static const char *const others[] = {"u", "v", "w"};
    tiered_set_outage(t, true);
    produce_segments(t, "t", 2);
    for (int i = 0; i < 3; i++) {
        tiered_create_topic(t, others[i]);
        produce_segments(t, others[i], 1);
    }
    int64_t attempts = segment_count(t, 1);
    brokers_run(t, 20000);
    assert_int_equal(log_local_start(log_of(t, 1)), 0);
    assert_int_equal(brokers_read(t, 1, "t", 0), 2 * SEGMENT + 1);
    assert_int_equal(status_of(t, 1).copy_lag_segments, 2);
    assert_non_null(strstr(status_of(t, 1).failure.message, "cannot copy the segment at offset 0"));
    assert_non_null(tier_status(tier_of(t, 1)).store.message);
    /* The broker makes one attempt per backoff of 1.6 to 2 s, not one for each partition. */
    assert_in_range(segment_count(t, 1) - attempts, 5, 14);

    tiered_set_outage(t, false);
    tiered_await_local_start(t, 1, "t", 2 * SEGMENT);
    brokers_run(t, TIER_TRANSIT_MS + 3000);
    assert_int_equal(segment_count(t, 1), 5);
    assert_int_equal(object_count(t), 5 * OBJECTS);
    assert_null(status_of(t, 1).failure.message);
    assert_null(tier_status(tier_of(t, 1)).store.message);
    three_brokers_free(t);
}

static void failed_copies_do_not_pile_up(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT,
                                                         .key_part = ".rsm-manifest",
                                                         .error = ERR_ACCESS});
    produce_segments(t, "t", 1);
    brokers_run(t, 4 * TIER_TRANSIT_MS);
    assert_in_range(segment_count(t, 1), 1, 8);
    assert_int_equal(log_local_start(log_of(t, 1)), 0);
    three_brokers_free(t);
}

static void a_broker_starts_with_a_failing_store_and_reports_it(void **state)
{
    (void)state;
    struct three_brokers *t = tiered_brokers_new(1, ONE_BROKER, NULL);
    brokers_stop(t, 1);
    sim_store_set_fault(t->sim,
                        (struct sim_store_fault){.op_mask = SIM_STORE_ANY_OP, .error = ERR_ACCESS});
    brokers_start(t, 1);
    brokers_run(t, 1000);
    assert_true(brokers_get(t, 1)->ready);
    assert_non_null(tier_status(tier_of(t, 1)).store.message);
    tiered_set_outage(t, false);
    brokers_run(t, 3000);
    assert_null(tier_status(tier_of(t, 1)).store.message);
    assert_int_equal(object_count(t), 0);
    three_brokers_free(t);
}

/* An upload needs a committed record, and only an upload can free the disks. */
static void disks_that_fill_during_an_outage_drain_after_it(void **state)
{
    (void)state;
    enum { RECORD_BYTES = 20000, FREE_BYTES = 1 << 20 };
    struct three_brokers *t = tiered_brokers_new(
        1, THREE_BROKERS,
        (const char *[]){"rlmm.config.remote.log.metadata.topic.min.isr=3", NULL});
    tiered_create_topic(t, "t");
    brokers_set_topic_config(t, "t", "internal.segment.bytes", "100000");
    brokers_create_topic(t, "other");
    brokers_produce(t, "other", 1);
    sim_store_set_fault(
        t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT, .error = ERR_NO_SPACE});
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        brokers_set_free_space(t, id, FREE_BYTES);
    }
    brokers_run(t, 6000);
    for (int i = 0; i < 2 * FREE_BYTES / RECORD_BYTES; i++) {
        (void)brokers_produce_bytes(t, brokers_leader(t, "t"), "t", RECORD_BYTES);
        brokers_run(t, 200);
    }
    assert_int_equal(brokers_produce_bytes(t, brokers_leader(t, "t"), "t", RECORD_BYTES),
                     KAFKA_KAFKA_STORAGE_ERROR);
    tiered_set_outage(t, false);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        tiered_await_local_start(t, id, "t", 20);
    }
    assert_in_range(brokers_seconds_until_writable(t, 1, "t"), 0, 30);
    assert_in_range(brokers_seconds_until_writable(t, 1, "other"), 0, 30);
    three_brokers_free(t);
}

static void a_restarted_leader_with_a_full_disk_copies_its_tail_and_drains(void **state UNUSED)
{
    enum { RECORD_BYTES = 20000, DISK_BYTES = 16 << 20 };
    struct three_brokers *t = tiered_brokers_new(1, THREE_BROKERS, (const char *[]){NULL});
    tiered_create_topic(t, "t");
    brokers_set_topic_config(t, "t", "internal.segment.bytes", "100000");
    brokers_set_min_isr(t, "t", "2");
    brokers_respond_early(t, "t");
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    brokers_run(t, 6000);
    tiered_set_outage(t, true);
    for (int i = 0; i < 30; i++) {
        assert_int_equal(brokers_produce_bytes(t, brokers_leader(t, "t"), "t", RECORD_BYTES),
                         KAFKA_NONE);
    }
    brokers_run(t, 6000);
    brokers_stop(t, 2);
    brokers_run(t, 1000);
    assert_int_equal(brokers_produce_acks(t, 1, "t", 1), KAFKA_NONE);
    brokers_stop(t, 1);
    sim_disk_limit(brokers_get(t, 2)->node, DISK_BYTES);
    sim_disk_fill(brokers_get(t, 2)->node, log_reserved_bytes(DISK_BYTES) * 9 / 10);
    brokers_start(t, 2);
    brokers_start(t, 1);
    brokers_run(t, 6000);
    assert_int_equal(brokers_leader(t, "t"), 2);
    tiered_set_outage(t, false);
    tiered_await_local_start(t, 2, "t", 20);
    three_brokers_free(t);
}

static void a_follower_skips_fetched_records_that_do_not_fit(void **state UNUSED)
{
    enum { RECORD_BYTES = 20000, DISK_BYTES = 16 << 20 };
    struct three_brokers *t = tiered_brokers_new(1, THREE_BROKERS, (const char *[]){NULL});
    tiered_create_topic(t, "t");
    brokers_set_topic_config(t, "t", "internal.segment.bytes", "500000");
    brokers_run(t, 6000);
    brokers_stop(t, 2);
    brokers_run(t, 1000);
    tiered_set_outage(t, true);
    for (int i = 0; i < 26; i++) {
        assert_int_equal(brokers_produce_bytes(t, brokers_leader(t, "t"), "t", RECORD_BYTES),
                         KAFKA_NONE);
    }
    sim_disk_limit(brokers_get(t, 2)->node, DISK_BYTES);
    sim_disk_fill(brokers_get(t, 2)->node, log_reserved_bytes(DISK_BYTES) + 200000);
    brokers_start(t, 2);
    brokers_run(t, 6000);
    assert_int_equal(brokers_partition(t, 1, "t")->isr.count, 2);
    tiered_set_outage(t, false);
    brokers_await_isr(t, 1, "t", 3);
    three_brokers_free(t);
}

static void a_full_disk_drains_without_its_producer_snapshots(void **state UNUSED)
{
    enum { RECORD_BYTES = 20000, DISK_BYTES = 16 << 20, RECORDS = 40 };
    struct three_brokers *t = tiered_brokers_new(1, ONE_BROKER, (const char *[]){NULL});
    struct sim_node *node = brokers_get(t, 1)->node;
    tiered_create_topic(t, "t");
    brokers_set_topic_config(t, "t", "internal.segment.bytes", "100000");
    for (int i = 0; i < RECORDS; i++) {
        assert_int_equal(brokers_produce_bytes(t, 1, "t", RECORD_BYTES), KAFKA_NONE);
        if (i == 10) {
            tiered_await_local_start(t, 1, "t", 4);
            tiered_set_outage(t, true);
        }
    }
    sim_disk_limit(node, DISK_BYTES);
    sim_disk_fill(node, log_reserved_bytes(DISK_BYTES) * 3 / 4);
    brokers_run(t, 6000);
    assert_int_equal(brokers_produce_bytes(t, 1, "t", RECORD_BYTES), KAFKA_KAFKA_STORAGE_ERROR);
    for (int offset = 0; offset <= RECORDS; offset++) {
        char path[128];
        snprintf(path, sizeof path, "%s/t-0/%020d.snapshot",
                 log_dir_path(replica_dir(brokers_replica(t, 1, "t"))), offset);
        sim_disk_remove(node, path);
    }
    tiered_set_outage(t, false);
    tiered_await_local_start(t, 1, "t", 30);
    three_brokers_free(t);
}

static void a_hung_store_is_reported_and_does_not_delay_shutdown(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    sim_store_set_fault(t->sim, hung_manifests);
    produce_segments(t, "t", 1);
    tiered_await_objects(t, OBJECTS - 1);
    assert_null(status_of(t, 1).failure.message);
    replica_tiered(brokers_replica(t, 1, "t"))->backlog_since_ms -= 600000;
    assert_non_null(strstr(status_of(t, 1).failure.message, "waited over 10 minutes"));
    brokers_stop(t, 1);
    tiered_set_outage(t, false);
    brokers_start(t, 1);
    tiered_await_local_start(t, 1, "t", SEGMENT);
    tiered_await_objects(t, OBJECTS);
    three_brokers_free(t);
}

static void the_next_leader_deletes_an_interrupted_copy(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(THREE_BROKERS, NULL);
    int32_t leader = brokers_leader(t, "t");
    sim_store_set_fault(t->sim, hung_manifests);
    produce_segments(t, "t", 1);
    tiered_await_objects(t, OBJECTS - 1);
    brokers_kill(t, leader);
    tiered_set_outage(t, false);
    int32_t other = leader % 3 + 1;
    tiered_await_local_start(t, other, "t", SEGMENT);
    /* A fenced broker may only be paused, and could still add objects. */
    brokers_run(t, TIER_TRANSIT_MS + 2000);
    assert_int_equal(segment_count(t, other), 2);
    brokers_start(t, leader);
    tiered_await_objects(t, OBJECTS);
    brokers_run(t, 1000);
    assert_int_equal(segment_count(t, other), 1);
    three_brokers_free(t);
}

/* Kafka: a segment is copied when either lag is reached, and never if both are unlimited. */
static void copying_waits_for_either_lag(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    brokers_set_topic_config(t, "t", "local.retention.bytes", "-2");
    brokers_set_topic_config(t, "t", "remote.copy.lag.ms", "-1");
    produce_segments(t, "t", 3);
    brokers_run(t, 3000);
    assert_int_equal(object_count(t), 0);
    brokers_set_topic_config(t, "t", "remote.copy.lag.bytes", "1500");
    brokers_run(t, 3000);
    assert_int_equal(object_count(t), OBJECTS);
    brokers_set_topic_config(t, "t", "remote.copy.lag.ms", "9000000000000");
    brokers_run(t, 3000);
    assert_int_equal(object_count(t), OBJECTS);
    brokers_set_topic_config(t, "t", "remote.copy.lag.ms", "0");
    tiered_await_objects(t, 3 * OBJECTS);
    assert_int_equal(log_local_start(log_of(t, 1)), 0);
    three_brokers_free(t);
}

static void partitions_share_the_copy_quota_in_turns(void **state)
{
    (void)state;
    static const char *const quota[] = {"remote.log.manager.copy.max.bytes.per.second=200", NULL};
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, quota);
    tiered_create_topic(t, "u");
    produce_segments(t, "t", 10);
    produce_segments(t, "u", 1);
    /* A segment takes over four seconds of the quota. */
    brokers_run(t, 12000);
    assert_in_range(object_count(t), 2 * OBJECTS, 4 * OBJECTS);
    assert_non_null(tiered_find_object(t, "u-", ".rsm-manifest"));
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "remote.log.manager.copy.max.bytes.per.second",
                       "1000000");
    brokers_run(t, 2000);
    assert_int_equal(object_count(t), 11 * OBJECTS);
    three_brokers_free(t);
}

static void many_small_segments_do_not_exhaust_memory(void **state)
{
    (void)state;
    static const char *const budget[] = {"client.memory.max.bytes=1000000000", NULL};
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, budget);
    tiered_create_topic(t, "u");
    struct memory_charge others = {0};
    memory_charge_set(&others, memory_unowned(tier_of(t, 1)->env), MEMORY_REMOTE_SEGMENTS,
                      1000000000);
    produce_segments(t, "t", 102);
    tiered_await_local_start(t, 1, "t", 100 * SEGMENT);
    produce_segments(t, "u", 1);
    tiered_await_local_start(t, 1, "u", SEGMENT);
    assert_int_equal(status_of(t, 1).remote_segments, 100);
    assert_non_null(strstr(status_of(t, 1).failure.message, "100 small remote segments"));
    memory_charge_release(&others);
    tiered_await_local_start(t, 1, "t", 102 * SEGMENT);
    three_brokers_free(t);
}

/* Kafka: only segments below the last stable offset are copied. */
static void an_open_transaction_stops_copying(void **state)
{
    (void)state;
    struct txn_fixture f = {.cluster = cluster_with_topic(ONE_BROKER, NULL), .timeout_ms = 60000};
    struct three_brokers *t = f.cluster;
    brokers_produce(t, "t", SEGMENT);
    brokers_create_topic(t, "__transaction_state");
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    assert_int_equal(add_partition(&f, 0), KAFKA_NONE);
    assert_int_equal(produce(&f, 9, 0, 0), KAFKA_NONE);
    produce_segments(t, "t", 2);
    brokers_run(t, 3000);
    assert_int_equal(object_count(t), OBJECTS);
    assert_int_equal(log_local_start(log_of(t, 1)), SEGMENT);
    assert_int_equal(end_txn(&f, 3, 0, ABORT), KAFKA_NONE);
    tiered_await_local_start(t, 1, "t", 3 * SEGMENT);
    arena_free(&f.arena);
    three_brokers_free(t);
}

/* Opens a transaction at offset 0, and fills the followers' disks during an outage of the store. */
static struct txn_fixture *fill_disks_behind_transaction(bool fills_leader)
{
    enum { RECORD_BYTES = 20000, FREE_BYTES = 1 << 20 };
    struct three_brokers *t = cluster_with_topic(THREE_BROKERS, NULL);
    struct txn_fixture *f = mem_zalloc(sizeof *f);
    *f = (struct txn_fixture){.cluster = t, .timeout_ms = 300000};
    brokers_set_topic_config(t, "t", "internal.segment.bytes", "100000");
    brokers_set_min_isr(t, "t", fills_leader ? "1" : "2");
    brokers_respond_early(t, "t");
    brokers_create_topic(t, "__transaction_state");
    brokers_set_min_isr(t, "__transaction_state", "2");
    assert_int_equal(init_producer(f, -1), KAFKA_NONE);
    assert_int_equal(add_partition(f, 0), KAFKA_NONE);
    assert_int_equal(produce(f, 9, 0, 0), KAFKA_NONE);
    sim_store_set_fault(
        t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT, .error = ERR_NO_SPACE});
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        if (fills_leader || id != brokers_leader(t, "t")) {
            brokers_set_free_space(t, id, FREE_BYTES);
        }
    }
    brokers_run(t, 6000);
    for (int i = 0; i < FREE_BYTES / RECORD_BYTES + 10; i++) {
        (void)brokers_produce_bytes(t, brokers_leader(t, "t"), "t", RECORD_BYTES);
        brokers_run(t, 200);
    }
    brokers_run(t, 5000);
    assert_int_equal(brokers_produce_bytes(t, brokers_leader(t, "t"), "t", RECORD_BYTES),
                     fills_leader ? KAFKA_KAFKA_STORAGE_ERROR : KAFKA_NONE);
    return f;
}

static void drain_disks(struct three_brokers *t)
{
    tiered_set_outage(t, false);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        tiered_await_local_start(t, id, "t", 30);
    }
    brokers_await_isr(t, 1, "t", THREE_BROKERS);
}

static void expect_transaction_ended(struct txn_fixture *f, bool is_committed)
{
    assert_string_equal(txn_state(f), is_committed ? "CompleteCommit" : "CompleteAbort");
    const struct fetch_response_partition *part = fetch_committed(f, 0);
    assert_true(part->records.size > 0);
    assert_int_equal(part->last_stable_offset, part->high_watermark);
    assert_int_equal(part->aborted_transactions.count, is_committed ? 0 : 1);
}

static void an_open_transaction_does_not_keep_disks_full(void **state)
{
    (void)state;
    for (int fills_leader = 1; fills_leader >= 0; fills_leader--) {
        struct txn_fixture *f = fill_disks_behind_transaction(fills_leader);
        drain_disks(f->cluster);
        /* The transaction's record is only remote now, and must stay hidden. */
        brokers_cycle_power(f->cluster);
        brokers_run(f->cluster, 30000);
        assert_int_equal(list_committed(f, -1), 0);
        assert_int_equal(list_committed(f, 0), -1);
        assert_int_equal(fetch_committed(f, 0)->records.size, 0);
        assert_int_equal(fetch_committed(f, 10)->records.size, 0);
        assert_int_equal(end_txn(f, 3, 0, fills_leader), KAFKA_NONE);
        expect_transaction_ended(f, fills_leader);
        txn_fixture_free(f);
    }
}

static void a_transaction_that_times_out_on_full_disks_is_aborted(void **state)
{
    (void)state;
    struct txn_fixture *f = fill_disks_behind_transaction(true);
    brokers_run(f->cluster, f->timeout_ms);
    drain_disks(f->cluster);
    brokers_run(f->cluster, 30000);
    expect_transaction_ended(f, false);
    txn_fixture_free(f);
}

/* Kafka: only whole remote segments are deleted, and the log may start inside one. */
static void retention_deletes_whole_remote_segments(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    produce_segments(t, "t", 5);
    tiered_await_local_start(t, 1, "t", 5 * SEGMENT);
    int64_t offset = SEGMENT + 2;
    assert_int_equal(replica_delete_records(brokers_replica(t, 1, "t"), &offset), KAFKA_NONE);
    tiered_await_objects(t, 4 * OBJECTS);
    assert_int_equal(log_start(log_of(t, 1)), SEGMENT + 2);

    /* Two segments and the active one are the least that reaches this size. */
    brokers_set_topic_config(t, "t", "retention.bytes", "1500");
    tiered_await_objects(t, 2 * OBJECTS);
    brokers_run(t, 2000);
    assert_int_equal(log_start(log_of(t, 1)), 3 * SEGMENT);

    /* Kafka: local.retention.ms rolls an idle active segment. */
    brokers_set_topic_config(t, "t", "retention.ms", "60000");
    tiered_await_local_start(t, 1, "t", 5 * SEGMENT + 1);
    tiered_await_objects(t, 0);
    assert_int_equal(log_start(log_of(t, 1)), 5 * SEGMENT + 1);
    three_brokers_free(t);
}

static void on_written(struct remote_request *request, enum err error, const char *why)
{
    (void)request;
    (void)why;
    assert_int_equal(error, ERR_NONE);
}

static void damage_below_the_log_start_is_left_out_of_the_copy(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    brokers_set_topic_config(t, "t", "index.interval.bytes", "1");
    tiered_set_outage(t, true);
    produce_segments(t, "t", 1);
    brokers_run(t, 1000);
    char path[200];
    struct bytes file = {0};
    struct sim_node *node = brokers_get(t, 1)->node;
    assert_true(brokers_segment(t, 1, "t", path, sizeof path) && sim_disk_get(node, path, &file));
    file.data[2 * file.size / SEGMENT - 5] ^= 1; /* The record at offset 1. */
    sim_disk_put(node, path, file.data, file.size);
    bytes_free(&file);
    /* The producer state must be replayed across the damage too. */
    snprintf(strrchr(path, '/'), sizeof "/00000000000000000005.snapshot", "/%020d.snapshot",
             SEGMENT);
    sim_disk_remove(node, path);
    brokers_run(t, 3000);
    tiered_set_outage(t, false);
    brokers_run(t, 5000);
    assert_non_null(strstr(status_of(t, 1).failure.message, "damaged"));

    int64_t offset = 2;
    assert_int_equal(replica_delete_records(brokers_replica(t, 1, "t"), &offset), KAFKA_NONE);
    tiered_await_local_start(t, 1, "t", SEGMENT);
    for (; offset < SEGMENT; offset++) {
        assert_int_equal(brokers_read(t, 1, "t", offset), SEGMENT + 1 - offset);
    }
    three_brokers_free(t);
}

static void a_leader_without_a_controller_deletes_nothing(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(THREE_BROKERS, NULL);
    brokers_set_topic_config(t, "t", "message.timestamp.type", "LogAppendTime");
    brokers_set_topic_config(t, "t", "retention.ms", "50000");
    produce_segments(t, "t", 2);
    int32_t leader = brokers_leader(t, "t");
    int32_t others[] = {leader % 3 + 1, (leader + 1) % 3 + 1};
    tiered_await_local_start(t, leader, "t", 2 * SEGMENT);
    brokers_stop(t, others[0]);
    brokers_run(t, 3000);
    brokers_stop(t, others[1]);
    brokers_await_isr(t, leader, "t", 1);
    brokers_run(t, 50000);
    struct tiered_partition *partition = replica_tiered(brokers_replica(t, leader, "t"));
    assert_int_equal(log_start(log_of(t, leader)), 0);
    log_advance_start(log_of(t, leader), SEGMENT);
    brokers_run(t, 1000);
    assert_null(partition->deletion);
    assert_int_equal(partition->remote->segments[0]->state, REMOTE_COPY_FINISHED);

    brokers_start_async(t, others[0]);
    brokers_start_async(t, others[1]);
    tiered_await_objects(t, 0);
    three_brokers_free(t);
}

static void a_new_leader_starts_after_what_its_predecessor_deleted(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(THREE_BROKERS, NULL);
    produce_segments(t, "t", 3);
    int32_t leader = brokers_leader(t, "t");
    for (int32_t id = 1; id <= 3; id++) {
        tiered_await_local_start(t, id, "t", 3 * SEGMENT);
    }
    /* The leader begins a deletion, but its log start offset never reaches the followers. */
    struct tiered_partition *partition = replica_tiered(brokers_replica(t, leader, "t"));
    struct remote_request request = {.done = on_written};
    partition->sync_after_ms = INT64_MAX;
    partition->synced_epoch = -1;
    remote_log_write(partition->remote, partition->remote->segments[0], REMOTE_DELETE_STARTED,
                     &request);
    brokers_run(t, 1000);
    assert_int_equal(log_start(log_of(t, leader % 3 + 1)), 0);
    brokers_kill(t, leader);
    tiered_await_objects(t, 2 * OBJECTS);
    assert_int_equal(log_start(log_of(t, brokers_leader(t, "t"))), SEGMENT);
    three_brokers_free(t);
}

/* Restarts broker 1 without what it knew of the remote segments. */
static void restart_without_snapshots(struct three_brokers *t)
{
    brokers_stop(t, 1);
    sim_disk_remove(brokers_get(t, 1)->node, "/data/a/.barnabas-remote-metadata-0");
    sim_disk_remove(brokers_get(t, 1)->node, "/data/a/.barnabas-remote-metadata-1");
    brokers_start(t, 1);
    brokers_run(t, 15000);
}

static void a_deleted_metadata_topic_is_filled_again(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    produce_segments(t, "t", 3);
    tiered_await_local_start(t, 1, "t", 3 * SEGMENT);
    brokers_delete_topic(t, "__remote_log_metadata");
    brokers_run(t, 5000);
    restart_without_snapshots(t);
    assert_int_equal(brokers_read(t, 1, "t", 0), 3 * SEGMENT + 1);
    assert_int_equal(object_count(t), 3 * OBJECTS);
    three_brokers_free(t);
}

static void lost_metadata_does_not_advance_the_log_start(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    produce_segments(t, "t", 3);
    tiered_await_local_start(t, 1, "t", 3 * SEGMENT);
    /* The broker's tier is stopped, so that it cannot write the records again. */
    remote_metadata_stop(tier_of(t, 1)->metadata);
    brokers_set_topic_config(t, "__remote_log_metadata", "retention.ms", "1");
    brokers_run(t, 60000);
    restart_without_snapshots(t);
    assert_int_equal(segment_count(t, 1), 0);
    assert_int_equal(log_start(log_of(t, 1)), 0);
    assert_int_equal(brokers_read(t, 1, "t", 0), -KAFKA_UNKNOWN_SERVER_ERROR);
    assert_int_equal(object_count(t), 3 * OBJECTS);
    three_brokers_free(t);
}

static void a_recreated_metadata_topic_does_not_advance_the_log_start(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    produce_segments(t, "t", 3);
    tiered_await_local_start(t, 1, "t", 3 * SEGMENT);
    remote_metadata_stop(tier_of(t, 1)->metadata);
    brokers_delete_topic(t, "__remote_log_metadata");
    restart_without_snapshots(t);
    brokers_produce(t, "t", SEGMENT);
    tiered_await_local_start(t, 1, "t", 4 * SEGMENT);
    assert_int_equal(log_start(log_of(t, 1)), 0);
    assert_int_equal(brokers_read(t, 1, "t", 0), -KAFKA_UNKNOWN_SERVER_ERROR);
    three_brokers_free(t);
}

static void a_deletion_is_remembered_after_the_topic_has_lost_it(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    produce_segments(t, "t", 3);
    tiered_await_local_start(t, 1, "t", 3 * SEGMENT);
    /* The records are written as if by another leader, whose log start offset was higher. */
    struct tiered_partition *partition = replica_tiered(brokers_replica(t, 1, "t"));
    struct remote_request request = {.done = on_written};
    partition->sync_after_ms = INT64_MAX;
    partition->synced_epoch = -1;
    for (int next = REMOTE_DELETE_STARTED; next <= REMOTE_DELETE_FINISHED; next++) {
        remote_log_write(partition->remote, partition->remote->segments[0],
                         (enum remote_segment_state)next, &request);
        brokers_run(t, 500);
    }
    brokers_delete_topic(t, "__remote_log_metadata");
    brokers_run(t, 3000);
    assert_int_equal(log_start(log_of(t, 1)), 0);
    brokers_stop(t, 1);
    brokers_start(t, 1);
    brokers_run(t, 3000);
    assert_int_equal(log_start(log_of(t, 1)), SEGMENT);
    three_brokers_free(t);
}

/* The follower's store lacks the objects, as if it had another bucket or an unshared directory. */
static void a_replica_keeps_segments_that_it_cannot_read_remotely(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(THREE_BROKERS, NULL);
    int32_t leader = brokers_leader(t, "t");
    int32_t follower = leader % 3 + 1;
    sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_GET,
                                                         .node = brokers_get(t, follower)->node,
                                                         .key_part = ".rsm-manifest",
                                                         .error = ERR_NOT_FOUND});
    produce_segments(t, "t", 2);
    tiered_await_local_start(t, leader, "t", 2 * SEGMENT);
    brokers_run(t, 3000);
    assert_int_equal(log_local_start(log_of(t, follower)), 0);
    assert_non_null(strstr(tier_status(tier_of(t, follower)).store.message, "the same store"));
    tiered_set_outage(t, false);
    tiered_await_local_start(t, follower, "t", 2 * SEGMENT);
    assert_null(tier_status(tier_of(t, follower)).store.message);
    assert_int_equal(object_count(t), 2 * OBJECTS);
    three_brokers_free(t);
}

static void a_read_uses_another_copy_if_one_is_missing(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    produce_segments(t, "t", 1);
    tiered_await_local_start(t, 1, "t", SEGMENT);
    /* A leader with another store has made a second copy. */
    struct remote_log *remote = replica_tiered(brokers_replica(t, 1, "t"))->remote;
    struct remote_segment *copy = remote_segment_clone(remote->segments[0]);
    struct remote_request request = {.done = on_written};
    copy->id = uuid_from_number(7);
    for (int next = REMOTE_COPY_STARTED; next <= REMOTE_COPY_FINISHED; next++) {
        remote_log_write(remote, copy, (enum remote_segment_state)next, &request);
        brokers_run(t, 500);
    }
    mem_free(copy);
    assert_int_equal(brokers_read(t, 1, "t", 0), SEGMENT + 1);
    three_brokers_free(t);
}

static void a_default_cleanup_policy_does_not_end_tiering(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    produce_segments(t, "t", 2);
    tiered_await_local_start(t, 1, "t", 2 * SEGMENT);
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "log.cleanup.policy", "compact,delete");
    brokers_run(t, 1000);
    assert_int_equal(brokers_read(t, 1, "t", 0), 2 * SEGMENT + 1);
    assert_false(log_configuration(log_of(t, 1))->compacted);
    three_brokers_free(t);
}

static void ignore_result(struct remote_request *request, enum err error, const char *why)
{
    (void)request;
    (void)error;
    (void)why;
}

/* Writes `count` segments with 60 kB of custom metadata each. */
static void forge_segments(struct three_brokers *t, const struct uuid *topic_id, int count)
{
    static const uint8_t padding[60000];
    struct remote_log *remote = remote_log_open(tier_of(t, 1)->metadata, "t", topic_id, 0);
    for (int i = 0; i < count; i++) {
        struct remote_segment segment = {.id = uuid_from_number((uint64_t)i + 1),
                                         .epochs = &(struct epoch_entry){0, 0},
                                         .epoch_count = 1,
                                         .custom_metadata = {padding, sizeof padding}};
        struct remote_request request = {.done = ignore_result};
        remote_log_write(remote, &segment, REMOTE_COPY_STARTED, &request);
        brokers_run(t, 50);
        remote_request_cancel(&request);
    }
    remote_log_close(remote);
}

static void forged_records_take_bounded_memory(void **state)
{
    (void)state;
    static const char *const budget[] = {"client.memory.max.bytes=4000000", NULL};
    struct three_brokers *t = tiered_brokers_new(1, ONE_BROKER, budget);
    struct uuid id = tiered_create_topic(t, "t");
    struct uuid unknown = uuid_from_number(99);
    brokers_run(t, 2000);
    forge_segments(t, &unknown, 20);
    assert_in_range(segment_count(t, 1), 8, 9);
    produce_segments(t, "t", 1);
    tiered_await_local_start(t, 1, "t", SEGMENT);

    forge_segments(t, &id, 20);
    brokers_run(t, 7000);
    assert_in_range(segment_count(t, 1), 17, 18);
    assert_non_null(strstr(tier_status(tier_of(t, 1)).metadata.message, "client.memory.max.bytes"));
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "client.memory.max.bytes", "100000000");
    brokers_produce(t, "t", SEGMENT);
    tiered_await_local_start(t, 1, "t", 2 * SEGMENT);
    three_brokers_free(t);
}

/* Kafka: with remote.log.copy.disable the objects stay. Disabling deletes them, and moves the log
 * start offset to the local one. Tiering can be enabled again. */
static void disabling_deletes_the_objects(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    produce_segments(t, "t", 2);
    tiered_await_local_start(t, 1, "t", 2 * SEGMENT);
    brokers_set_topic_config(t, "t", "local.retention.bytes", "-2");
    brokers_set_topic_config(t, "t", "remote.log.copy.disable", "true");
    brokers_produce(t, "t", SEGMENT);
    brokers_run(t, 3000);
    assert_int_equal(object_count(t), 2 * OBJECTS);
    assert_int_equal(log_start(log_of(t, 1)), 0);

    brokers_set_topic_config(t, "t", "remote.log.delete.on.disable", "true");
    brokers_set_topic_config(t, "t", "remote.storage.enable", "false");
    tiered_await_objects(t, 0);
    assert_int_equal(log_start(log_of(t, 1)), 2 * SEGMENT);
    brokers_run(t, 1000);
    assert_null(tier_of(t, 1)->by_key);

    brokers_set_topic_config(t, "t", "remote.log.copy.disable", "false");
    brokers_set_topic_config(t, "t", "remote.storage.enable", "true");
    tiered_await_objects(t, OBJECTS);
    three_brokers_free(t);
}

static void a_deleted_topic_is_cleaned_up_after_a_crash(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(THREE_BROKERS, NULL);
    produce_segments(t, "t", 3);
    int32_t leader = brokers_leader(t, "t");
    tiered_await_local_start(t, leader, "t", 3 * SEGMENT);
    tiered_set_outage(t, true);
    brokers_delete_topic(t, "t");
    brokers_kill(t, leader);
    tiered_set_outage(t, false);
    tiered_await_objects(t, 0);
    brokers_run(t, 2000);
    assert_int_equal(segment_count(t, leader % 3 + 1), 0);
    three_brokers_free(t);
}

static bool always(void *ctx)
{
    (void)ctx;
    return true;
}

static void a_recovered_quorum_does_not_prove_a_deletion(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    tiered_create_topic(t, "u");
    produce_segments(t, "t", 1);
    produce_segments(t, "u", 1);
    tiered_await_objects(t, 2 * OBJECTS);
    brokers_run(t, 1000);
    tier_of(t, 1)->config.was_quorum_recovered = always;
    brokers_delete_topic(t, "u");
    tiered_await_objects(t, OBJECTS);
    /* The topic disappears in an image that is far ahead of the last one. */
    tier_of(t, 1)->image_offset = -100000000;
    brokers_delete_topic(t, "t");
    brokers_run(t, 5000);
    assert_int_equal(object_count(t), OBJECTS);
    three_brokers_free(t);
}

static void a_stale_image_does_not_prove_a_deletion(void **state)
{
    (void)state;
    static const char *const settings[] = {"rlmm.config.remote.log.metadata.topic.num.partitions=3",
                                           "replica.lag.time.max.ms=2000", NULL};
    struct three_brokers *t = cluster_with_topic(THREE_BROKERS, settings);
    brokers_run(t, 2000);
    /* Each broker leads a metadata partition. This one does not learn of the new topics. */
    int32_t stale = brokers_active_controller(t) == 3 ? 2 : 3;
    quorum_pause_delivery(brokers_get(t, stale)->broker->quorum, true);
    size_t objects = 0;
    for (char name[] = "a"; HASH_COUNT(tier_of(t, stale)->by_key) == 1; name[0]++) {
        assert_true(name[0] < 't');
        tiered_create_topic(t, name);
        if (brokers_leader(t, name) != stale) {
            brokers_run(t, 3000);
            produce_segments(t, name, 1);
            objects += OBJECTS;
            tiered_await_objects(t, objects);
            brokers_run(t, 2000);
        }
    }
    assert_int_equal(object_count(t), objects);
    quorum_pause_delivery(brokers_get(t, stale)->broker->quorum, false);
    brokers_run(t, 3000);
    assert_int_equal(object_count(t), objects);
    three_brokers_free(t);
}

/* Replicas delete their local segment as soon as the delayed COPY_SEGMENT_FINISHED is committed. */
static void a_copy_whose_last_write_timed_out_is_kept(void **state)
{
    (void)state;
    struct three_brokers *t = tiered_brokers_new(
        1, ONE_BROKER,
        (const char *const[]){"log.journal.bytes=0",
                              "rlmm.config.remote.log.metadata.consume.wait.ms=2000", NULL});
    tiered_create_topic(t, "t");
    brokers_set_topic_config(t, "t", "internal.segment.bytes", "1000000");
    brokers_produce(t, "t", 1);
    brokers_run(t, 3000);
    log_roll(replica_log(brokers_replica(t, 1, "t")));
    while (tiered_find_object(t, "/0", ".log") == NULL) {
        assert_true(sim_step(t->sim));
    }
    char *key = mem_strdup(tiered_find_object(t, "/0", ".log"));
    sim_disk_hang(brokers_get(t, 1)->node, 1U << SIM_SYNC, "__remote_log_metadata", 20000000);
    brokers_run(t, 25000);
    assert_non_null(sim_store_peek(t->sim, key));
    assert_int_equal(brokers_read(t, 1, "t", 0), 1);
    mem_free(key);
    three_brokers_free(t);
}

/* Source: KAFKA-19952. Kafka 4.4.0 keeps these segments until they are copied. */
static void total_retention_continues_during_an_outage(void **state)
{
    (void)state;
    struct three_brokers *t = cluster_with_topic(THREE_BROKERS, NULL);
    produce_segments(t, "t", 1);
    tiered_await_local_start(t, 1, "t", SEGMENT);
    tiered_set_outage(t, true);
    brokers_produce(t, "t", 4 * SEGMENT);
    brokers_set_topic_config(t, "t", "retention.bytes", "1500");
    brokers_run(t, 5000);

    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        assert_int_equal(log_start(log_of(t, id)), 3 * SEGMENT);
        assert_int_equal(log_first_base_offset(log_of(t, id)), 3 * SEGMENT);
    }
    brokers_set_topic_config(t, "t", "retention.ms", "60000");
    brokers_run(t, 65000);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        assert_int_equal(log_bytes(log_of(t, id)), 0);
    }
    tiered_set_outage(t, false);
    tiered_await_objects(t, 0);
    three_brokers_free(t);
}

/* Source: KAFKA-20609. The later records expire, but the first one keeps them in the log. */
static void a_future_timestamp_delays_only_total_retention(void **state)
{
    (void)state;
    enum { AHEAD_MS = 59000 }; /* A larger jump would be ignored. */
    struct three_brokers *t = cluster_with_topic(ONE_BROKER, NULL);
    brokers_set_topic_config(t, "t", "message.timestamp.type", "LogAppendTime");
    brokers_set_topic_config(t, "t", "local.retention.bytes", "-2");
    brokers_set_topic_config(t, "t", "local.retention.ms", "5000");
    brokers_set_topic_config(t, "t", "retention.ms", "20000");
    sim_node_wall_offset(brokers_get(t, 1)->node, AHEAD_MS);
    brokers_produce(t, "t", 1);
    sim_node_wall_offset(brokers_get(t, 1)->node, 0);
    brokers_produce(t, "t", 2 * SEGMENT);
    tiered_await_local_start(t, 1, "t", 2 * SEGMENT + 1);
    tiered_set_outage(t, true);
    produce_segments(t, "t", 1);
    brokers_run(t, 30000);
    assert_int_equal(log_start(log_of(t, 1)), 0);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(copies_closed_segments_and_every_replica_deletes_its_own),
        cmocka_unit_test(a_follower_that_misses_an_object_refers_to_the_leader),
        cmocka_unit_test(an_outage_keeps_local_segments_and_is_reported),
        cmocka_unit_test(failed_copies_do_not_pile_up),
        cmocka_unit_test(a_broker_starts_with_a_failing_store_and_reports_it),
        cmocka_unit_test(disks_that_fill_during_an_outage_drain_after_it),
        cmocka_unit_test(a_restarted_leader_with_a_full_disk_copies_its_tail_and_drains),
        cmocka_unit_test(a_follower_skips_fetched_records_that_do_not_fit),
        cmocka_unit_test(a_full_disk_drains_without_its_producer_snapshots),
        cmocka_unit_test(a_hung_store_is_reported_and_does_not_delay_shutdown),
        cmocka_unit_test(the_next_leader_deletes_an_interrupted_copy),
        cmocka_unit_test(copying_waits_for_either_lag),
        cmocka_unit_test(partitions_share_the_copy_quota_in_turns),
        SLOW_TEST(cmocka_unit_test(many_small_segments_do_not_exhaust_memory)),
        cmocka_unit_test(an_open_transaction_stops_copying),
        cmocka_unit_test(an_open_transaction_does_not_keep_disks_full),
        cmocka_unit_test(a_transaction_that_times_out_on_full_disks_is_aborted),
        cmocka_unit_test(retention_deletes_whole_remote_segments),
        cmocka_unit_test(damage_below_the_log_start_is_left_out_of_the_copy),
        cmocka_unit_test(a_leader_without_a_controller_deletes_nothing),
        cmocka_unit_test(a_new_leader_starts_after_what_its_predecessor_deleted),
        cmocka_unit_test(a_deleted_metadata_topic_is_filled_again),
        cmocka_unit_test(lost_metadata_does_not_advance_the_log_start),
        cmocka_unit_test(a_recreated_metadata_topic_does_not_advance_the_log_start),
        cmocka_unit_test(a_deletion_is_remembered_after_the_topic_has_lost_it),
        cmocka_unit_test(a_replica_keeps_segments_that_it_cannot_read_remotely),
        cmocka_unit_test(a_read_uses_another_copy_if_one_is_missing),
        cmocka_unit_test(a_default_cleanup_policy_does_not_end_tiering),
        cmocka_unit_test(forged_records_take_bounded_memory),
        cmocka_unit_test(disabling_deletes_the_objects),
        cmocka_unit_test(a_deleted_topic_is_cleaned_up_after_a_crash),
        cmocka_unit_test(a_recovered_quorum_does_not_prove_a_deletion),
        cmocka_unit_test(a_stale_image_does_not_prove_a_deletion),
        cmocka_unit_test(a_copy_whose_last_write_timed_out_is_kept),
        SLOW_TEST(cmocka_unit_test(total_retention_continues_during_an_outage)),
        cmocka_unit_test(a_future_timestamp_delays_only_total_retention),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
