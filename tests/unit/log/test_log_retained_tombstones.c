/* Tests what compaction keeps for other replicas, and that consumers do not see it. The expected
 * consumer's view is the log that Apache Kafka 4.3.1's Cleaner leaves after the same passes. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/keyed_log_fixture.h"

#define STATE_PATH "/data/logs/topic-3/.barnabas-compaction"

static void set_replicas(struct log_fixture *fx, int64_t all, int64_t in_sync)
{
    log_set_replica_clean_offsets(fx->log, (struct replica_clean_offsets){all, in_sync});
}

/* One replica is offline, and has compacted nothing. Each pass takes two hours. */
static struct log_fixture *open_replicated_log(void)
{
    struct log_fixture *fx = open_keyed_log(true);
    fx->config.delete_retention_ms = HOUR_MS;
    log_configure(fx->log, &fx->config);
    set_replicas(fx, 1, INT64_MAX);
    return fx;
}

static void reopen(struct log_fixture *fx)
{
    assert_true(fixture_close(fx) && fixture_open(fx));
    set_replicas(fx, 1, INT64_MAX);
}

static void run_passes(struct log_fixture *fx, int count)
{
    for (int i = 0; i < count; i++) {
        assert_int_equal(put(fx, "z"), 0);
        roll_and_compact(fx);
    }
}

static void assert_views(struct log_fixture *fx, const char *replicas, const char *consumers)
{
    assert_string_equal(describe_log(fx), replicas);
    fx->reads_as_consumer = true;
    for (int i = 0; i < 8; i++) { /* The fixture varies how the result is returned. */
        assert_string_equal(describe_log(fx), consumers);
    }
    fx->reads_as_consumer = false;
}

static void append_as_follower(struct log_fixture *fx, struct buf *buf, int32_t epoch)
{
    int64_t next = 0;
    batch_set_base_offset(buf->data, log_assigned_end(fx->log));
    batch_set_leader_epoch(buf->data, epoch);
    assert_int_equal(log_append_as_follower(fx->log, buf, 0, buf->size, &next, &fx->text), 0);
    buf_unref(buf);
}

static void put_txn(struct log_fixture *fx, const char *keys)
{
    uint16_t flags = BATCH_TRANSACTIONAL | (strchr("+!", keys[0]) != NULL ? BATCH_CONTROL : 0);
    struct batch_spec spec = {
        .key = keys, .flags = flags, .producer = 1, .timestamp = env_wall_ms(fx->env)};
    append_as_follower(fx, build_batch(fx, &spec), log_last_epoch(fx->log));
}

static void test_tombstone_waits_for_replicas(void **state)
{
    (void)state;
    struct log_fixture *fx = open_replicated_log();
    assert_int_equal(put(fx, "ab"), 0);
    assert_int_equal(put_tombstones(fx, "a"), 0);
    run_passes(fx, 1);
    assert_views(fx, "b1 A2 z3", "b1 A2 z3");
    assert_int_equal(log_removal_wait_ms(fx->log), -1);
    run_passes(fx, 1);
    assert_views(fx, "b1 A2 z4", "b1 z4");
    reopen(fx);
    assert_views(fx, "b1 A2 z4", "b1 z4");
    assert_true(log_removal_wait_ms(fx->log) > 0);
    assert_int_equal(log_removed_offset(fx->log), 0);
    set_replicas(fx, 3, INT64_MAX);
    assert_int_equal(log_removal_wait_ms(fx->log), -1);
    run_passes(fx, 1);
    assert_views(fx, "b1 z5", "b1 z5");
    reopen(fx);
    assert_int_equal(log_removed_offset(fx->log), 3);
    fixture_free(fx);
}

/* A replica that has compacted past the marker, but not past a3, still has the record a0. */
static void test_marker_waits_for_the_replacing_record(void **state)
{
    (void)state;
    struct log_fixture *fx = open_replicated_log();
    put_txn(fx, "a");
    put_txn(fx, "+");
    put_txn(fx, "b");
    put_txn(fx, "a");
    put_txn(fx, "+");
    set_replicas(fx, 3, INT64_MAX);
    run_passes(fx, 4);
    assert_views(fx, "+1 b2 a3 +4 z8", "b2 a3 +4 z8");
    /* The other replica need not overtake this one. */
    set_replicas(fx, 8, INT64_MAX);
    run_passes(fx, 1);
    assert_views(fx, "b2 a3 +4 z9", "b2 a3 +4 z9");
    assert_int_equal(log_removed_offset(fx->log), 8);
    fixture_free(fx);
}

static void test_wait_is_bounded_across_restarts(void **state)
{
    (void)state;
    struct log_fixture *fx = open_replicated_log();
    assert_int_equal(put(fx, "b"), 0);
    assert_int_equal(put_tombstones(fx, "b"), 0);
    run_passes(fx, 2);
    assert_true(fixture_run(fx, 6 * 24 * HOUR_MS));
    run_passes(fx, 1);
    assert_views(fx, "B1 z4", "z4");
    reopen(fx);
    assert_true(fixture_run(fx, 24 * HOUR_MS));
    run_passes(fx, 1);
    assert_views(fx, "z5", "z5");
    assert_int_equal(log_removed_offset(fx->log), 4);
    fixture_free(fx);
}

/* A consumer may have read a0 from the replica that has rejoined the ISR. */
static void test_tombstone_is_visible_while_its_value_may_be(void **state)
{
    (void)state;
    struct log_fixture *fx = open_replicated_log();
    assert_int_equal(put(fx, "a"), 0);
    assert_int_equal(put_tombstones(fx, "a"), 0);
    run_passes(fx, 2);
    set_replicas(fx, 1, 1);
    assert_views(fx, "A1 z3", "A1 z3");
    set_replicas(fx, 4, 4);
    assert_views(fx, "A1 z3", "A1 z3");
    assert_true(fixture_run(fx, HOUR_MS + 1));
    assert_views(fx, "A1 z3", "z3");
    fixture_free(fx);
}

/* The first restart comes while the in-sync replica has the value, and the second one afterwards.
 */
static void test_tombstone_stays_visible_across_restarts(void **state)
{
    (void)state;
    struct log_fixture *fx = open_replicated_log();
    assert_int_equal(put(fx, "a"), 0);
    assert_int_equal(put_tombstones(fx, "a"), 0);
    run_passes(fx, 2);
    set_replicas(fx, 1, 1);
    assert_true(fixture_run(fx, 2 * HOUR_MS));
    for (int i = 0; i < 2; i++) {
        reopen(fx);
        assert_true(fixture_run(fx, HOUR_MS * 2 / 5));
        assert_views(fx, "A1 z3", "A1 z3");
    }
    reopen(fx);
    assert_true(fixture_run(fx, HOUR_MS / 4));
    assert_views(fx, "A1 z3", "z3");
    fixture_free(fx);
}

/* A returning replica fetches a tombstone whose horizon has passed, and still has the value. */
static void test_copied_horizon_starts_again(void **state)
{
    (void)state;
    struct log_fixture *leader = open_replicated_log();
    struct log_fixture *fx = open_replicated_log();
    int64_t next = 0;
    assert_int_equal(put(leader, "a"), 0);
    assert_int_equal(put_tombstones(leader, "a"), 0);
    run_passes(leader, 2);
    assert_int_equal(put(fx, "a"), 0);
    assert_true(fixture_run(fx, 10 * HOUR_MS));
    append_as_follower(fx, fixture_read(leader, 1, 1, &next), 0);
    assert_true(fixture_wait_durable(fx));
    assert_views(fx, "a0 A1", "a0 A1");
    fx->config.delete_retention_ms = 5 * HOUR_MS;
    log_configure(fx->log, &fx->config);
    set_replicas(fx, INT64_MAX, INT64_MAX);
    run_passes(fx, 2);
    assert_views(fx, "A1 z3", "A1 z3");
    run_passes(fx, 1);
    assert_views(fx, "z4", "z4");
    fixture_free(leader);
    fixture_free(fx);
}

static void on_lookup(struct log_lookup *lookup)
{
    ((struct log_fixture *)lookup->ctx)->completed = true;
}

static int64_t look_up(struct log_fixture *fx, int64_t timestamp_ms)
{
    struct log_lookup lookup = {
        .timestamp_ms = timestamp_ms, .limit_offset = INT64_MAX, .done = on_lookup, .ctx = fx};
    fx->completed = false;
    log_lookup(fx->log, &lookup);
    assert_true(fixture_wait(fx));
    return lookup.offset;
}

static void test_batch_with_values_and_tombstones(void **state)
{
    (void)state;
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct log_fixture *fx = open_replicated_log();
        int64_t now_ms = env_wall_ms(fx->env);
        struct batch_builder builder;
        struct bytes bytes = {0};
        batch_builder_init(&builder);
        builder.codec = codec;
        for (int i = 0; i < 4; i++) {
            const uint8_t *key = (const uint8_t *)&"abcd"[i];
            batch_builder_add(&builder, now_ms + (INT64_C(100) + i) * HOUR_MS,
                              (struct wire_bytes){key, 1}, (struct wire_bytes){key, i % 2 ? -1 : 1},
                              NULL, 0);
        }
        assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
        append_as_follower(fx, buf_copy(bytes.data, bytes.size), 0);
        batch_builder_free(&builder);
        bytes_free(&bytes);
        run_passes(fx, 1);
        assert_int_equal(look_up(fx, now_ms + INT64_C(101) * HOUR_MS), 1);
        assert_int_equal(look_up(fx, LOG_MAX_TIMESTAMP), 3);
        run_passes(fx, 1);
        assert_views(fx, "a0 B1 c2 D3 z5", "a0 c2 z5");
        assert_int_equal(look_up(fx, now_ms + INT64_C(101) * HOUR_MS), 2);
        assert_int_equal(look_up(fx, now_ms + INT64_C(103) * HOUR_MS), -1);
        assert_int_equal(look_up(fx, LOG_MAX_TIMESTAMP), 2);
        fixture_free(fx);
    }
}

static void on_read(struct log_read *read)
{
    ((struct log_fixture *)read->ctx)->completed = true;
}

/* Returns the offset after the batches that one read gives to a consumer. */
static int64_t read_once(struct log_fixture *fx, int64_t offset, uint32_t max_bytes, bool from_file)
{
    struct log_read read = {.offset = offset,
                            .limit_offset = INT64_MAX,
                            .max_bytes = max_bytes,
                            .min_one_batch = true,
                            .copy_max_bytes = 100,
                            .for_consumer = true,
                            .done = on_read,
                            .ctx = fx};
    fx->completed = false;
    assert_true(log_read(fx->log, &read) || fixture_wait(fx));
    assert_int_equal(read.error, ERR_NONE);
    assert_true(read.size > 0);
    assert_int_equal(read.file != NULL, from_file);
    env_file_unref(read.file);
    buf_unref(read.bytes);
    return read.next_offset;
}

/* One read passes any number of hidden batches, and ordinary batches are sent from the file. */
static void test_long_runs(void **state)
{
    (void)state;
    struct log_fixture *fx = open_replicated_log();
    for (int i = 0; i < 90; i++) {
        const char key[] = {(char)(128 + i), '\0'};
        assert_int_equal(i / 30 == 1 ? put_tombstones(fx, key) : put(fx, key), 0);
    }
    run_passes(fx, 2);
    assert_int_equal(read_once(fx, 0, 1 << 20, true), 30);
    assert_in_range(read_once(fx, 30, 1 << 20, false), 61, 90);
    assert_int_equal(read_once(fx, 30, 1, false), 61);
    assert_int_equal(read_once(fx, 60, 1 << 20, true), 92);
    fixture_free(fx);
}

/* The placeholder must not keep the marker of its transaction, which Kafka removes. */
static void test_epoch_start_is_hidden(void **state)
{
    (void)state;
    struct log_fixture *fx = open_replicated_log();
    set_replicas(fx, INT64_MAX, INT64_MAX);
    log_begin_epoch(fx->log, 1);
    put_txn(fx, "a");
    put_txn(fx, "+");
    put_txn(fx, "a");
    put_txn(fx, "+");
    run_passes(fx, 3);
    assert_views(fx, "[0-0] a2 +3 z6", "a2 +3 z6");
    fixture_free(fx);
}

static struct buf *empty_batch(uint16_t attributes, int64_t producer_id)
{
    uint8_t data[BATCH_HEADER_BYTES];
    struct batch header = {.size = sizeof data,
                           .magic = 2,
                           .attributes = attributes,
                           .last_offset_delta = 4,
                           .base_timestamp = -1,
                           .producer_id = producer_id,
                           .base_sequence = producer_id >= 0 ? 0 : -1};
    batch_write_header(data, &header);
    return buf_copy(data, sizeof data);
}

/* A follower has just appended the placeholders, in a topic that is not compacted. A consumer can
 * reach the end of the log only through the last one. */
static void test_copied_placeholders(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    assert_int_equal(put(fx, "a"), 0);
    append_as_follower(fx, empty_batch(0, -1), 0);
    append_as_follower(fx, empty_batch(0, -1), 0);
    assert_true(fixture_wait_durable(fx));
    assert_int_equal(read_once(fx, 1, 1, false), 11);
    assert_int_equal(put(fx, "b"), 0);
    assert_true(fixture_wait_durable(fx));
    assert_views(fx, "a0 [1-5] [6-10] b11", "a0 b11");
    fixture_free(fx);
}

/* The replica that the copy continues from may have dropped both the batch and its marker. */
static void test_emptied_batch_opens_no_transaction(void **state)
{
    (void)state;
    struct log_fixture *fx = open_replicated_log();
    append_as_follower(fx, empty_batch(BATCH_TRANSACTIONAL, 7), 0);
    assert_true(fixture_wait_durable(fx));
    assert_int_equal(log_last_stable_offset(fx->log, 5), 5);
    fixture_free(fx);
}

static void test_copy_inherits_the_removed_offset(void **state)
{
    (void)state;
    struct log_fixture *fx = open_replicated_log();
    assert_false(log_copy_from(fx->log, 30, 20));
    for (int i = 0; i < 2; i++) {
        assert_true(fixture_run(fx, 1000));
        assert_int_equal(log_copy_from(fx->log, 30, 20), i == 1);
    }
    assert_int_equal(put(fx, "a"), 0);
    assert_true(log_copy_from(fx->log, 25, 10) && log_copy_from(fx->log, 40, 20));
    assert_int_equal(log_clean_offset(fx->log), 25);
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(log_removed_offset(fx->log), 20);
    assert_int_equal(log_clean_offset(fx->log), 1);
    fixture_free(fx);
}

/* The log has compacted up to offset 6, and removed a tombstone below offset 3. */
static void test_repair_sources(void **state)
{
    (void)state;
    struct log_fixture *fx = open_replicated_log();
    assert_int_equal(put(fx, "ab"), 0);
    assert_int_equal(put_tombstones(fx, "a"), 0);
    set_replicas(fx, 3, INT64_MAX);
    run_passes(fx, 3);
    assert_true(log_may_mix_batches(fx->log, 0, 3, 0));
    assert_false(log_may_mix_batches(fx->log, 0, 2, 0));
    assert_true(log_may_mix_batches(fx->log, 3, 2, 0));
    assert_true(log_may_mix_batches(fx->log, 0, 0, 0));
    assert_false(log_may_mix_batches(fx->log, 0, 9, 7));
    assert_true(log_may_mix_batches(fx->log, 7, 9, 7));
    /* An earlier repair must not prevent the next one, here or on another replica. */
    fx->log->entry->first_dirty_offset = 0;
    assert_int_equal(log_clean_offset(fx->log), 1);
    assert_int_equal(log_highest_clean_offset(fx->log), 6);
    assert_true(log_may_mix_batches(fx->log, 0, 9, 6));
    fixture_free(fx);
}

/* Kafka leaves no file or an old one. Any compacted offset may then have lost a tombstone. */
static void test_unusable_state_file(void **state)
{
    (void)state;
    for (int fault = -2; fault < 54; fault += fault < 0 ? 1 : 7) {
        struct log_fixture *fx = open_replicated_log();
        struct bytes old = {0};
        run_passes(fx, 1);
        assert_true(sim_disk_get(fx->node, STATE_PATH, &old));
        run_passes(fx, 2);
        assert_int_equal(log_removed_offset(fx->log), 0);
        assert_true(fixture_close(fx));
        if (fault == -2) {
            sim_disk_remove(fx->node, STATE_PATH);
        } else if (fault == -1) {
            sim_disk_put(fx->node, STATE_PATH, old.data, old.size);
        } else {
            assert_true(sim_disk_flip(fx->node, STATE_PATH, fault, 4));
        }
        assert_true(fixture_open(fx));
        assert_int_equal(log_removed_offset(fx->log), 3);
        bytes_free(&old);
        fixture_free(fx);
    }
}

/* The records that another replica's removed tombstones cancel are still in this log. */
static void test_interrupted_pass_permits_no_repair(void **state)
{
    (void)state;
    struct log_fixture *fx = open_replicated_log();
    sim_disk_hang(fx->node, 1U << SIM_SYNC, ".cleaned", INT64_C(1) << 40);
    assert_int_equal(put(fx, "ab"), 0);
    assert_int_equal(put_tombstones(fx, "a"), 0);
    set_replicas(fx, 3, INT64_MAX);
    log_roll(fx->log);
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, 30000));
    fixture_crash(fx, SIM_KILL);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(fx->log->removal.state->record.mapped_offset, 3);
    assert_false(log_may_mix_batches(fx->log, 2, 3, 3));
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tombstone_waits_for_replicas),
        cmocka_unit_test(test_marker_waits_for_the_replacing_record),
        SLOW_TEST(cmocka_unit_test(test_wait_is_bounded_across_restarts)),
        cmocka_unit_test(test_tombstone_is_visible_while_its_value_may_be),
        cmocka_unit_test(test_tombstone_stays_visible_across_restarts),
        cmocka_unit_test(test_copied_horizon_starts_again),
        cmocka_unit_test(test_batch_with_values_and_tombstones),
        cmocka_unit_test(test_long_runs),
        cmocka_unit_test(test_epoch_start_is_hidden),
        cmocka_unit_test(test_copied_placeholders),
        cmocka_unit_test(test_emptied_batch_opens_no_transaction),
        cmocka_unit_test(test_copy_inherits_the_removed_offset),
        cmocka_unit_test(test_repair_sources),
        cmocka_unit_test(test_unusable_state_file),
        cmocka_unit_test(test_interrupted_pass_permits_no_repair),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
