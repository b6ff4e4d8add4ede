/* Tests edge cases of compaction. The tests cite the Apache Kafka 4.3.1 code that they follow. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "broker/log/format/batch_rewrite.h"
#include "broker/log/cleaner/compact.h"
#include "broker/log/log_internal.h"
#include "common/wire/record_iterator.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/keyed_log_fixture.h"

/* The last batch of a cleaning round is retained even if it becomes empty, so that followers can
 * reach the log end offset (Cleaner.cleanInto). Here it is empty because its records have no
 * keys. */
static void test_last_batch_stays(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    assert_int_equal(put(fx, "ab"), 0);
    assert_int_equal(put(fx, "--"), 0);
    assert_int_equal(put(fx, "--"), 0);
    fx->config.compacted = true;
    log_configure(fx->log, &fx->config);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "a0 b1 [4-5]");
    assert_int_equal(put(fx, "c"), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "a0 b1 c6");
    fixture_free(fx);
}

/* A producer's last batch is retained as an empty header (MemoryRecords.filterTo,
 * DefaultRecordBatch.writeEmptyHeader). */
static void test_empty_batch(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    assert_int_equal(put_by(fx, "ab", 1), 0);
    int64_t at = env_wall_ms(fx->env);
    assert_int_equal(put_by(fx, "ab", 2), 0);
    assert_int_equal(put(fx, "ab"), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "[0-1] [2-3] a4 b5");
    int64_t next = 0;
    struct batch b;
    struct buf *bytes = fixture_read(fx, 2, 100000, &next);
    assert_int_equal(batch_parse(bytes->data, bytes->size, &b, NULL), ERR_NONE);
    assert_int_equal(b.size, BATCH_HEADER_BYTES);
    assert_int_equal(b.base_timestamp, -1);
    assert_int_equal(b.max_timestamp, at);
    assert_int_equal(b.producer_id, 1002);
    assert_int_equal(b.base_sequence, 0);
    assert_int_equal(b.attributes, 0);
    buf_unref(bytes);
    fixture_free(fx);
}

/* Followers rebuild the leader epoch cache (KIP-101) from the batches, so each epoch's start and
 * end must survive. The start of epoch 0 ends no earlier epoch. This is an intended difference from
 * Kafka. */
static void test_epoch_starts_stay(void **state)
{
    (void)state;
    static const char *const expected[] = {"[1-1] [2-2] [3-3] [4-4] a5",
                                           "[0-0] [1-1] [2-2] [3-3] [4-4] a5"};
    for (int32_t first = 0; first < 2; first++) {
        struct log_fixture *fx = open_keyed_log(true);
        for (int32_t epoch = first; epoch < first + 3; epoch++) {
            log_begin_epoch(fx->log, epoch);
            assert_int_equal(put(fx, "a"), 0);
            assert_int_equal(put(fx, "a"), 0);
            roll_and_compact(fx);
        }
        assert_string_equal(describe_log(fx), expected[first]);
        fixture_free(fx);
    }
}

static void first_batch(struct log_fixture *fx, int64_t offset, struct batch *b)
{
    int64_t next = 0;
    struct buf *bytes = fixture_read(fx, offset, 100000, &next);
    assert_non_null(bytes);
    assert_int_equal(batch_parse(bytes->data, bytes->size, b, NULL), ERR_NONE);
    assert_true(batch_crc_ok(bytes->data, b));
    struct record_iterator iterator;
    struct record record;
    assert_int_equal(record_iterator_init(&iterator, bytes->data, bytes->size, 1 << 20, NULL),
                     ERR_NONE);
    while (record_iterator_next(&iterator, &record)) {
        assert_int_equal(record.timestamp, b->max_timestamp);
    }
    record_iterator_free(&iterator);
    buf_unref(bytes);
}

/* KIP-534: the first compaction that retains a tombstone stores the delete horizon in the base
 * timestamp and sets attribute bit 6. The tombstone remains until that time. */
static void test_delete_horizon(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    struct batch b;
    fx->config.delete_retention_ms = 10 * (int64_t)HOUR_MS;
    log_configure(fx->log, &fx->config);
    int64_t at = env_wall_ms(fx->env);
    assert_int_equal(put_tombstones(fx, "ab"), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "A0 B1");
    int64_t latest = env_wall_ms(fx->env) + fx->config.delete_retention_ms;
    first_batch(fx, 0, &b);
    int64_t horizon = b.base_timestamp;
    assert_int_equal(b.attributes, BATCH_DELETE_HORIZON);
    assert_true(horizon <= latest && horizon > latest - 200000);
    assert_int_equal(b.max_timestamp, at);
    fx->config.delete_retention_ms = 0; /* This does not change an existing delete horizon. */
    log_configure(fx->log, &fx->config);
    assert_int_equal(put(fx, "b"), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "A0 b2");
    first_batch(fx, 0, &b);
    assert_int_equal(b.base_timestamp, horizon);
    assert_int_equal(b.attributes, BATCH_DELETE_HORIZON);
    assert_int_equal(b.max_timestamp, at);
    assert_int_equal(b.last_offset_delta, 1);
    assert_true(fixture_run(fx, 10 * (int64_t)HOUR_MS));
    assert_int_equal(put(fx, "c"), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "b2 c3");
    fixture_free(fx);
}

/* Records with future timestamps are compacted, because the cleaner ignores timestamps unless
 * min.compaction.lag.ms is set (Kafka's LogCleanerManager.cleanableOffsets). */
static void test_future_records_are_compacted(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    int64_t far = env_wall_ms(fx->env) + INT64_C(1000) * HOUR_MS;
    assert_int_equal(put_at(fx, "ab", far), 0);
    assert_int_equal(put_at(fx, "ab", far), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "a2 b3");
    fixture_free(fx);
}

/* A cleaner checkpoint above the log end offset is stale, so the whole log is dirty
 * (LogCleanerManager.cleanableOffsets). */
static void test_checkpoint_above_end(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    assert_int_equal(put(fx, "ab"), 0);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 100000) && fixture_close(fx));
    static const char checkpoint[] = "0\n1\ntopic 3 1000\n";
    sim_disk_put(fx->node, "/data/logs/cleaner-offset-checkpoint", checkpoint, strlen(checkpoint));
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 0);
    assert_int_equal(put(fx, "ab"), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "a2 b3");
    fixture_free(fx);
}

static void on_lookup(struct log_lookup *lookup)
{
    ((struct log_fixture *)lookup->ctx)->completed = true;
}

/* A stored batch with undecodable records is retained and supersedes no other record. Neither
 * compaction nor a timestamp lookup may take the log offline because of it. */
static void test_unreadable_records(void **state)
{
    (void)state;
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct log_fixture *fx = open_keyed_log(false);
        int64_t now = env_wall_ms(fx->env);
        assert_int_equal(put_at(fx, "ab", now), 0);
        assert_int_equal(put_unreadable(fx, now + 10, codec), 0);
        assert_int_equal(put_at(fx, "ab", now + 20), 0);
        assert_true(fixture_wait_durable(fx));
        struct log_lookup lookup = {
            .timestamp_ms = now + 5, .limit_offset = 8, .done = on_lookup, .ctx = fx};
        fx->completed = false;
        log_lookup(fx->log, &lookup);
        assert_true(fixture_wait(fx));
        assert_int_equal(lookup.error, ERR_NONE);
        assert_int_equal(lookup.offset, 2);
        assert_int_equal(lookup.found_timestamp_ms, now + 10);
        fx->config.compacted = true;
        log_configure(fx->log, &fx->config);
        roll_and_compact(fx);
        assert_int_equal(fx->failed_events, 0);
        assert_string_equal(describe_log(fx), "{2-5} a6 b7");
        fixture_free(fx);
    }
}

/* The keys that precede a malformed record supersede nothing, whether or not the offset map can
 * stage the whole batch. The smallest map stages 64 keys. */
static void test_partly_readable_batch_supersedes_nothing(void **state)
{
    (void)state;
    for (int large = 0; large < 2; large++) {
        struct log_fixture *fx = open_keyed_log(true);
        struct log_cleaner_config cleaner = log_cleaner_config_default();
        struct log_append_result result;
        struct batch batch;
        char keys[101] = "";
        cleaner.dedupe_buffer_bytes = 1;
        log_dir_configure_cleaner(fx->dir, &cleaner);
        memset(keys, 'a', large ? 100 : 10);
        struct buf *buf = build_batch(
            fx,
            &(struct batch_spec){.key = keys, .producer = -1, .timestamp = env_wall_ms(fx->env)});
        assert_int_equal(batch_parse(buf->data, buf->size, &batch, NULL), ERR_NONE);
        buf->data[buf->size - 1] = 1; /* The last record has -1 headers. */
        batch_write_header(buf->data, &batch);
        assert_int_equal(put(fx, "ab"), 0);
        log_append_as_leader(fx->log, buf, 0, buf->size, 0, &result);
        assert_int_equal(result.error, 0);
        assert_int_equal(put(fx, "b"), 0);
        roll_and_compact(fx);
        assert_memory_equal(describe_log(fx), "a0 a2 a3 ", 9);
        buf_unref(buf);
        fixture_free(fx);
    }
}

/* Compaction cannot see the keys of a batch that it cannot parse. Removing a later tombstone could
 * therefore bring a deleted record back. */
static void test_unreadable_batch_keeps_tombstones(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    fx->config.delete_retention_ms = 1;
    log_configure(fx->log, &fx->config);
    assert_int_equal(put_unreadable(fx, env_wall_ms(fx->env), BATCH_GZIP), 0);
    assert_int_equal(put_tombstones(fx, "a"), 0);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(put(fx, "b"), 0);
        roll_and_compact(fx);
    }
    assert_string_equal(describe_log(fx), "{0-3} A4 b7");
    fixture_free(fx);
}

/* The cleaner must read a batch that exceeds max.decompressed.message.bytes, or its keys would
 * never enter the offset map. */
static void test_compaction_ignores_decompressed_limit(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    struct log_append_result result;
    fx->config.max_decompressed_message_bytes = 1;
    log_configure(fx->log, &fx->config);
    assert_int_equal(put(fx, "a"), 0);
    struct buf *buf =
        build_batch(fx, &(struct batch_spec){.key = "a", .producer = -1, .codec = BATCH_GZIP});
    log_append_as_leader(fx->log, buf, 0, buf->size, 0, &result);
    buf_unref(buf);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "a1");
    fixture_free(fx);
}

/* Records appended after a truncation are dirty (LogCleanerManager.maybeTruncateCheckpoint). */
static void test_truncation_resets_dirty_offset(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    assert_int_equal(put(fx, "ab"), 0);
    assert_int_equal(put(fx, "cd"), 0);
    roll_and_compact(fx);
    log_set_high_watermark(fx->log, 2);
    log_truncate(fx->log, 2);
    log_begin_epoch(fx->log, 0);
    assert_int_equal(put(fx, "ee"), 0);
    assert_int_equal(put(fx, "fg"), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "a0 b1 e3 f4 g5");
    fixture_free(fx);
}

static void append_as_follower(struct log_fixture *fx, const struct batch_spec *s)
{
    int64_t next = 0;
    struct buf *buf = build_batch(fx, s);
    batch_set_base_offset(buf->data, log_assigned_end(fx->log));
    batch_set_leader_epoch(buf->data, 0);
    assert_int_equal(log_append_as_follower(fx->log, buf, 0, buf->size, &next, &fx->text), 0);
    buf_unref(buf);
}

/* Committed records are compacted, and compaction stops at the first open transaction
 * (UnifiedLog.lastStableOffset). */
static void test_open_transaction_stops_compaction(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    static const struct {
        const char *keys;
        uint16_t flags;
        int producer;
    } batches[] = {{"ab", 0, -1},
                   {"ab", BATCH_TRANSACTIONAL, 1},
                   {"+", BATCH_TRANSACTIONAL | BATCH_CONTROL, 1},
                   {"ab", 0, -1},
                   {"a", BATCH_TRANSACTIONAL, 2},
                   {"b", 0, -1},
                   {"b", 0, -1}};
    for (size_t i = 0; i < sizeof batches / sizeof batches[0]; i++) {
        struct batch_spec s = {.key = batches[i].keys,
                               .flags = batches[i].flags,
                               .producer = batches[i].producer,
                               .timestamp = env_wall_ms(fx->env)};
        append_as_follower(fx, &s);
        if (i == 3 || i == 5) {
            assert_true(fixture_wait_durable(fx) && fixture_run(fx, 2 * HOUR_MS));
            log_apply_retention(fx->log, 0);
        }
    }
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "[2-3] +4 a5 b6 a7 b8 b9");
    fixture_free(fx);
}

static void put_txn(struct log_fixture *fx, int producer, const char *keys)
{
    uint16_t flags = BATCH_TRANSACTIONAL | (strchr("+!", keys[0]) != NULL ? BATCH_CONTROL : 0);
    append_as_follower(fx, &(struct batch_spec){.key = keys,
                                                .flags = flags,
                                                .producer = producer,
                                                .timestamp = env_wall_ms(fx->env)});
}

static void assert_next_pass(struct log_fixture *fx, const char *expected, size_t aborted)
{
    assert_int_equal(put(fx, "z"), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), expected);
    assert_int_equal(log_each_aborted_txn(fx->log, 0, INT64_MAX, NULL, NULL), aborted);
    assert_true(fixture_close(fx) && fixture_open(fx));
    assert_int_equal(log_each_aborted_txn(fx->log, 0, INT64_MAX, NULL, NULL), aborted);
}

/* As in Kafka 4.3.1's Cleaner, one pass removes a transaction's records, the next its index entry,
 * and a pass after delete.retention.ms its marker. */
static void test_markers_outlive_their_records(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    fx->config.delete_retention_ms = 8 * HOUR_MS;
    log_configure(fx->log, &fx->config);
    put_txn(fx, 1, "a");
    put_txn(fx, 1, "+");
    put_txn(fx, 2, "b");
    put_txn(fx, 1, "b");
    put_txn(fx, 2, "+");
    put_txn(fx, 1, "!");
    put_txn(fx, 1, "a");
    put_txn(fx, 1, "+");
    assert_next_pass(fx, "+1 b2 +4 !5 a6 +7 z8", 1);
    assert_next_pass(fx, "+1 b2 +4 !5 a6 +7 z9", 0);
    assert_next_pass(fx, "+1 b2 +4 !5 a6 +7 z10", 0);
    assert_true(fixture_run(fx, 8 * HOUR_MS));
    assert_next_pass(fx, "b2 +4 a6 +7 z11", 0);
    fixture_free(fx);
}

/* LogConfig.maxSegmentMs: a segment is rolled in time for max.compaction.lag.ms. */
static void test_overdue_is_rolled(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    fx->config.segment_ms = INT64_C(1000) * HOUR_MS;
    fx->config.min_cleanable_dirty_ratio = 1;
    log_configure(fx->log, &fx->config);
    assert_int_equal(put(fx, "ab"), 0);
    assert_int_equal(put(fx, "ab"), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "a0 b1 a2 b3");
    fx->config.max_compaction_lag_ms = HOUR_MS;
    log_configure(fx->log, &fx->config);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "a2 b3");
    fixture_free(fx);
}

/* A MAX_TIMESTAMP lookup ignores batches that compaction has emptied. Kafka returns no offset
 * here. */
static void test_largest_time_has_a_record(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    int64_t now = env_wall_ms(fx->env);
    for (int i = 0; i < 20; i++) {
        const char key[] = {(char)('c' + i), '\0'};
        assert_int_equal(put_at(fx, key, i == 3 ? now + 3000 : now), 0);
    }
    assert_true(fixture_run(fx, 5000));
    assert_int_equal(put_by(fx, "a", 1), 0);
    assert_int_equal(put_at(fx, "b", now), 0);
    assert_int_equal(put_at(fx, "a", now), 0);
    roll_and_compact(fx);
    assert_non_null(strstr(describe_log(fx), " v19 [20-20] b21 a22"));
    struct log_lookup lookup = {
        .timestamp_ms = LOG_MAX_TIMESTAMP, .limit_offset = INT64_MAX, .done = on_lookup, .ctx = fx};
    fx->completed = false;
    log_lookup(fx->log, &lookup);
    assert_true(fixture_wait(fx));
    assert_int_equal(lookup.offset, 3);
    assert_int_equal(lookup.found_timestamp_ms, now + 3000);
    fixture_free(fx);
}

/* Jitter must not reduce the roll interval to zero, or every batch would get its own segment. */
static void test_jitter_leaves_some_time(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    fx->config.segment_ms = INT64_C(1000) * HOUR_MS;
    fx->config.segment_jitter_ms = INT64_C(100) * HOUR_MS;
    fx->config.max_compaction_lag_ms = HOUR_MS;
    assert_true(fixture_close(fx) && fixture_open(fx));
    for (int i = 0; i < 30; i++) {
        assert_int_equal(put(fx, "ab"), 0);
    }
    assert_true(fixture_wait_durable(fx));
    assert_int_equal(segment_count(fx), 1);
    fixture_free(fx);
}

/* Segments that compaction has emptied can be recovered and compacted again. */
static void test_emptied_segments(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    fx->config.segment_bytes = 300;
    log_configure(fx->log, &fx->config);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(put(fx, "ab"), 0);
    }
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, log_durable_end(fx->log));
    assert_true(fixture_run(fx, 200000));
    assert_string_equal(describe_log(fx), "a34 b35 a36 b37 a38 b39");
    assert_true(segment_count(fx) > 3);
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(put(fx, "ab"), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "a40 b41");
    fixture_free(fx);
}

static bool below(void *ctx, const struct record *record)
{
    return record->offset < *(const int64_t *)ctx;
}

static struct batch rebuilt(struct bytes *bytes, int64_t below_offset, int64_t horizon_ms)
{
    struct batch batch;
    struct bytes out = {0};
    assert_int_equal(batch_parse(bytes->data, bytes->size, &batch, NULL), ERR_NONE);
    struct batch_rewrite how = {.delete_horizon_ms = horizon_ms,
                                .max_bytes = INT32_MAX,
                                .keep = below,
                                .ctx = &below_offset};
    assert_true(batch_rewrite(bytes->data, &batch, &how, &out));
    assert_int_equal(batch_parse(out.data, out.size, &batch, NULL), ERR_NONE);
    bytes_free(bytes);
    *bytes = out;
    return batch;
}

/* A filtered batch gets the largest timestamp of its remaining records. An empty batch loses its
 * delete horizon (MemoryRecords.filterTo). */
static void test_filtered_batch_header(void **state)
{
    (void)state;
    struct batch_builder builder;
    struct bytes bytes = {0};
    batch_builder_init(&builder);
    for (int64_t i = 0; i < 4; i++) {
        batch_builder_add(&builder, i < 3 ? 3000 - i * 1000 : 4000, (struct wire_bytes){NULL, -1},
                          (struct wire_bytes){NULL, -1}, NULL, 0);
    }
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    batch_builder_free(&builder);
    struct batch batch = rebuilt(&bytes, 3, 9000);
    assert_int_equal(batch.max_timestamp, 3000);
    assert_int_equal(batch.attributes, BATCH_DELETE_HORIZON);
    batch = rebuilt(&bytes, 0, -1);
    assert_int_equal(batch.records_count, 0);
    assert_int_equal(batch.max_timestamp, 3000);
    assert_int_equal(batch.attributes, 0);
    bytes_free(&bytes);
}

/* An aborted or open offset commit must not remove the last committed offset of its key. */
static void test_uncommitted_records_supersede_nothing(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    int64_t now_ms = env_wall_ms(fx->env);
    assert_int_equal(put(fx, "aab"), 0);
    append_as_follower(
        fx, &(struct batch_spec){
                .key = "a", .flags = BATCH_TRANSACTIONAL, .producer = 1, .timestamp = now_ms});
    put_txn(fx, 1, "!");
    roll_and_compact(fx);
    append_as_follower(
        fx, &(struct batch_spec){
                .key = "b", .flags = BATCH_TRANSACTIONAL, .producer = 2, .timestamp = now_ms});
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "a1 b2 [3-3] !4 b5");
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_last_batch_stays),
        cmocka_unit_test(test_empty_batch),
        cmocka_unit_test(test_epoch_starts_stay),
        cmocka_unit_test(test_delete_horizon),
        cmocka_unit_test(test_future_records_are_compacted),
        cmocka_unit_test(test_checkpoint_above_end),
        cmocka_unit_test(test_unreadable_records),
        cmocka_unit_test(test_partly_readable_batch_supersedes_nothing),
        cmocka_unit_test(test_unreadable_batch_keeps_tombstones),
        cmocka_unit_test(test_truncation_resets_dirty_offset),
        cmocka_unit_test(test_open_transaction_stops_compaction),
        cmocka_unit_test(test_uncommitted_records_supersede_nothing),
        cmocka_unit_test(test_markers_outlive_their_records),
        cmocka_unit_test(test_overdue_is_rolled),
        cmocka_unit_test(test_largest_time_has_a_record),
        cmocka_unit_test(test_jitter_leaves_some_time),
        cmocka_unit_test(test_emptied_segments),
        cmocka_unit_test(test_filtered_batch_header),
        cmocka_unit_test(test_compaction_ignores_decompressed_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
