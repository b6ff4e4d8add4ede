/* Tests when a node starts and stops reporting the conditions that it detects itself. */
#include "broker/log/state/log_dir.h"
#include "broker/log/scrub/scrubber.h"
#include "broker/metadata/held_topics.h"
#include "broker/metrics/counters.h"
#include "broker/server/self_check.h"
#include "broker/server/server_internal.h"
#include "broker/share/share.h"
#include "common/wire/batch.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/support/test_main.h"

enum { MINUTE_MS = 60000 };

static struct process_facts facts;

static struct process_facts inspect(UNUSED void *ctx)
{
    return facts;
}

static struct disk_counters disk;

static struct disk_counters read_disk(UNUSED uint64_t volume_id)
{
    return disk;
}

static struct broker *start_check(struct three_brokers *t, int32_t id)
{
    facts = (struct process_facts){0};
    disk = (struct disk_counters){0};
    self_check_start(brokers_get(t, id)->broker, inspect, read_disk);
    return brokers_get(t, id)->broker;
}

/* Returns the reported conditions as bits. */
static unsigned run(struct three_brokers *t, const struct broker *broker, int for_ms)
{
    unsigned bits = 0;
    brokers_run(t, for_ms);
    for (int id = 0; id < NODE_CONDITION_COUNT; id++) {
        bits |= (unsigned)(broker->api.statistics.conditions[id].phase == CONDITION_REPORTED) << id;
    }
    return bits;
}

static void test_gauges_and_counters(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(1, ONE_BROKER);
    struct broker *b = start_check(t, 1);
    facts.open_files_percent = 60;
    assert_int_equal(run(t, b, 6000), 0);
    facts.open_files_percent = 61;
    assert_int_equal(run(t, b, 6000), 1 << NODE_FILES_LOW);
    facts.open_files_percent = 0;
    b->env->counters->totals[METRIC_REMOTE_FETCH_ERRORS]++;
    assert_int_equal(run(t, b, MINUTE_MS), 0);
    b->env->counters->totals[METRIC_REMOTE_FETCH_ERRORS]++;
    ((struct share_statistics *)(uintptr_t)shares_statistics(b->api.shares))
        ->dead_letters_dropped++;
    assert_int_equal(run(t, b, 9 * MINUTE_MS), 1 << NODE_REMOTE_READS | 1 << NODE_DEAD_LETTERS);
    assert_int_equal(run(t, b, 2 * MINUTE_MS), 0);
    three_brokers_free(t);
}

static void test_lasting_slowness(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(1, ONE_BROKER);
    struct broker *b = start_check(t, 1);
    broker_record_pauses(b);
    int64_t start_ms = env_now_ms(b->env);
    while (env_now_ms(b->env) - start_ms < 11 * MINUTE_MS) {
        histogram_record(&b->dirs[0]->sync_durations, 700000); /* The simulator has no stopwatch. */
        sim_node_stall(brokers_get(t, 1)->node, 600000);
        assert_true(run(t, b, 5000) == 0 || env_now_ms(b->env) - start_ms >= 10 * MINUTE_MS);
    }
    assert_int_equal(run(t, b, 1), 1 << NODE_LOOP_SLOW | 1 << NODE_SYNC_SLOW);
    assert_int_equal(run(t, b, 3 * MINUTE_MS), 0);
    three_brokers_free(t);
}

/* A steady load on a device. */
struct phase {
    uint32_t seconds, requests_per_second, kib, wait_us, busy_percent, cpu_percent, pending_io_ms;
};

static void add_second(struct disk_counters *counters, const struct phase *phase)
{
    counters->requests += phase->requests_per_second;
    counters->bytes += phase->requests_per_second * UINT64_C(1024) * phase->kib;
    counters->wait_ms += phase->requests_per_second * phase->wait_us / 1000;
    counters->busy_ms += phase->busy_percent * 10;
    counters->cpu_ticks += 100;
    counters->idle_ticks += 100 - phase->cpu_percent;
}

/* Rates and waits of Barnabas 0.10.0 on XFS, on a modelled device with 1 ms and 3,000 IOPS. */
#define COMMITS(seconds) seconds, 1230, 16, 670, 80, 50, 1
#define QUEUED(seconds)  seconds, 3090, 16, 7550, 82, 50, 50

static void test_disk_verdicts(UNUSED void **state)
{
    static const struct row {
        const char *name;
        enum disk_verdict verdict;
        struct phase phases[3];
    } rows[] = {
        {"just started", DISK_VERDICT_UNKNOWN, {{COMMITS(3)}}},
        {"idle", DISK_BELOW_LIMIT, {{20, 0, 16, 0, 0, 0, 0}}},
        {"group commit", DISK_BELOW_LIMIT, {{COMMITS(20)}}},
        {"slow, but serial", DISK_BELOW_LIMIT, {{COMMITS(5)}, {10, 50, 16, 20000, 100, 5, 20}}},
        {"slow and parallel",
         DISK_BELOW_LIMIT,
         {{COMMITS(5)}, {9, 50, 16, 20000, 100, 5, 20}, {20, 800, 16, 21000, 100, 5, 20}}},
        {"fast and parallel",
         DISK_BELOW_LIMIT,
         {{5, 100, 16, 50, 1, 5, 0}, {20, 90000, 16, 400, 100, 50, 1}}},
        {"bursts", DISK_BELOW_LIMIT, {{COMMITS(5)}, {20, 900, 16, 20000, 30, 50, 0}}},
        {"checkpoint", DISK_BELOW_LIMIT, {{COMMITS(9)}, {QUEUED(5)}}},
        {"request limit", DISK_AT_LIMIT, {{COMMITS(5)}, {QUEUED(8)}}},
        {"for a day", DISK_AT_LIMIT, {{COMMITS(5)}, {QUEUED(86400)}}},
        {"from the start", DISK_AT_LIMIT, {{20, 500, 16, 60000, 100, 50, 400}}},
        {"brief relief", DISK_AT_LIMIT, {{COMMITS(5)}, {QUEUED(10)}, {COMMITS(5)}}},
        {"recovered", DISK_BELOW_LIMIT, {{COMMITS(5)}, {QUEUED(10)}, {COMMITS(6)}}},
        {"no CPU", DISK_BELOW_LIMIT, {{20, 1230, 16, 670, 80, 100, 30}}},
        {"no CPU for the driver",
         DISK_VERDICT_UNKNOWN,
         {{COMMITS(5)}, {20, 2930, 16, 7210, 78, 100, 50}}},
        {"throughput limit", DISK_AT_LIMIT, {{COMMITS(5)}, {10, 415, 48, 72800, 98, 50, 200}}},
        {"the same without a queue",
         DISK_VERDICT_UNKNOWN,
         {{COMMITS(5)}, {20, 434, 45, 3100, 88, 50, 20}}},
        {"large commits", DISK_BELOW_LIMIT, {{COMMITS(5)}, {20, 812, 47, 1340, 73, 50, 5}}},
        {"cgroup limit", DISK_VERDICT_UNKNOWN, {{20, 100, 16, 670, 7, 5, 900}}},
    };
    FOR_EACH(row, rows, ARRAY_LENGTH(rows)) {
        struct disk_monitor monitor = {0};
        struct disk_sample sample = {.counters = {.requests = 1,
                                                  .wait_ms = UINT32_MAX - 50000,
                                                  .busy_ms = UINT32_MAX - 7000}};
        FOR_EACH(phase, row->phases, ARRAY_LENGTH(row->phases)) {
            for (uint32_t i = 0; i < phase->seconds; i++) {
                add_second(&sample.counters, phase);
                sample.at_ms += 1000;
                sample.pending_io_ms = phase->pending_io_ms;
                disk_monitor_add(&monitor, &sample);
            }
        }
        if (monitor.load.verdict != (int8_t)row->verdict) {
            fail_msg("%s: the verdict is %d", row->name, monitor.load.verdict);
        }
    }
}

static void test_disk_at_limit(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(1, ONE_BROKER);
    struct broker *b = start_check(t, 1);
    assert_int_equal(run(t, b, 6500), 0);
    assert_null(disk_monitor_load(b->api.statistics.disks, 0));
    for (int i = 0; i < 25; i++) {
        add_second(&disk, i < 5 ? &(struct phase){COMMITS(1)} : &(struct phase){QUEUED(1)});
        assert_true(run(t, b, 1000) == 0 || i >= 12);
    }
    assert_int_equal(run(t, b, 1), 1 << NODE_DISK_AT_LIMIT);
    assert_non_null(strstr(b->api.statistics.conditions[NODE_DISK_AT_LIMIT].detail,
                           "3090 requests/s, 48.3 MiB/s and a wait of 7.5 ms in /"));
    disk = (struct disk_counters){0};
    assert_int_equal(run(t, b, 6000), 0);
    assert_null(disk_monitor_load(b->api.statistics.disks, 0));
    three_brokers_free(t);
}

static void test_stalled_scrubber(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(1, ONE_BROKER);
    struct broker *b = start_check(t, 1);
    brokers_create_topic(t, "a");
    for (int i = 0; i < 8; i++) {
        assert_int_equal(brokers_produce_bytes(t, 1, "a", 500000), 0);
    }
    struct log_dir *dir = b->dirs[brokers_in_second_dir(t, 1, "a")];
    log_dir_configure_scrubber(dir, &(struct log_scrub_config){1, 1000});
    assert_int_equal(run(t, b, 55 * MINUTE_MS), 0);
    assert_int_equal(run(t, b, 10 * MINUTE_MS), 1 << NODE_SCRUB_STALLED);
    log_dir_configure_scrubber(dir, &(struct log_scrub_config){0, 1000});
    assert_int_equal(run(t, b, 6000), 0);
    three_brokers_free(t);
}

static void produce_tombstone(struct one_broker *leader, uint8_t key)
{
    LOCAL_ARENA(arena);
    LOCAL_BYTES(batch);
    struct batch_builder builder;
    batch_builder_init(&builder);
    batch_builder_add(&builder, env_wall_ms(leader->broker->env), (struct wire_bytes){&key, 1},
                      (struct wire_bytes){NULL, -1}, NULL, 0);
    assert_int_equal(batch_build(&builder, &batch, NULL), ERR_NONE);
    batch_builder_free(&builder);
    struct produce_request *r = new_produce_request(&arena, -1, 1);
    r->topic_data.items->partition_data.items->records.data = batch.data;
    r->topic_data.items->partition_data.items->records.size = (int32_t)batch.size;
    struct raw_conn *c = raw_conn_new(leader);
    const struct produce_response *out = raw_conn_call(c, WIRE_PRODUCE, 9, r, &arena);
    assert_int_equal(out->responses.items->partition_responses.items->error_code, KAFKA_NONE);
    raw_conn_free(c);
}

static void test_waiting_compaction(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_set_topic_config(t, "t", "cleanup.policy", "compact");
    brokers_set_topic_config(t, "t", "segment.ms", "1000");
    brokers_set_topic_config(t, "t", "delete.retention.ms", "1000");
    brokers_set_topic_config(t, "t", "min.cleanable.dirty.ratio", "0");
    int32_t leader = brokers_leader(t, "t");
    struct broker *b = start_check(t, leader);
    brokers_stop(t, leader % 3 + 1);
    for (uint8_t key = 0; key < 8; key++) {
        brokers_run(t, 20000);
        produce_tombstone(brokers_get(t, leader), key);
    }
    assert_int_equal(run(t, b, 22 * MINUTE_MS), 0);
    assert_int_equal(run(t, b, 4 * MINUTE_MS), 1 << NODE_COMPACTION_WAIT);
    brokers_start(t, leader % 3 + 1);
    assert_int_equal(run(t, b, 3 * MINUTE_MS), 0);
    three_brokers_free(t);
}

static void test_incomplete_backup_is_held_or_reported(UNUSED void **state)
{
    struct three_brokers *t = tiered_brokers_new(1, ONE_BROKER, NULL);
    struct broker *b = start_check(t, 1);
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "deleted.topic.retention.ms", "1000");
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "remote.backup.history.ms", "60000");
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "remote.backup.target.ms", "600000");
    for (int is_incomplete = 0; is_incomplete < 2; is_incomplete++) {
        struct uuid id = brokers_create_topic(t, "t");
        brokers_run(t, 3000);
        brokers_produce(t, "t", 1);
        tiered_set_outage(t, is_incomplete);
        brokers_delete_topic(t, "t");
        assert_int_equal(run(t, b, 11000), 0);
        assert_int_equal(held_topic_exists(b->image, &id), is_incomplete);
    }
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "deleted.topic.retention.ms", "0");
    assert_int_equal(run(t, b, 11000), 1 << NODE_INCOMPLETE_BACKUP);
    assert_int_equal(run(t, b, MINUTE_MS), 0);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_gauges_and_counters),
        cmocka_unit_test(test_lasting_slowness),
        cmocka_unit_test(test_disk_verdicts),
        cmocka_unit_test(test_disk_at_limit),
        cmocka_unit_test(test_stalled_scrubber),
        cmocka_unit_test(test_incomplete_backup_is_held_or_reported),
        SLOW_TEST(cmocka_unit_test(test_waiting_compaction)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
