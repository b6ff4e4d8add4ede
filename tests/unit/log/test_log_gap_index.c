/* Tests the gap index (broker/log/format/gap_index.h). The batch CRC omits the base offset
 * (KIP-98), so in a compacted log nothing else shows that a batch has moved or is missing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "broker/log/scrub/scrubber.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/keyed_log_fixture.h"

/* Each log has one record at every eighth offset, in segments of three batches. */
enum { STRIDE = 8, BATCHES = 9, PER_SEGMENT = 3, SEGMENTS = BATCHES / PER_SEGMENT };
#define CONTENT "a0 b8 c16 d24 e32 f40 g48 h56 i64"

enum origin { COMPACTED, COPIED, ORIGINS };
enum restart { NO_RESTART, CLEAN_RESTART, KILL, POWER_LOSS, RESTARTS };

struct path {
    char text[96];
};

static struct path file_of(const struct log_fixture *fx, int segment, const char *suffix)
{
    struct path path;
    snprintf(path.text, sizeof path.text, "/data/logs/topic-3/%020lld%s",
             (long long)fx->log->segments[segment]->base_offset, suffix);
    return path;
}

/* The key is that of the next record in CONTENT, which therefore supersedes this one. */
static struct buf *batch_at(struct log_fixture *fx, int64_t offset)
{
    const char key[] = {(char)('a' + (offset + STRIDE - 1) / STRIDE % 26), '\0'};
    struct buf *buf =
        build_batch(fx, &(struct batch_spec){.key = key, .producer = -1, .timestamp = 1000});
    batch_set_base_offset(buf->data, offset);
    batch_set_leader_epoch(buf->data, 0);
    return buf;
}

static int64_t batch_bytes(struct log_fixture *fx)
{
    struct buf *buf = batch_at(fx, 0);
    int64_t size = (int64_t)buf->size;
    buf_unref(buf);
    return size;
}

static void replicate(struct log_fixture *fx, int64_t offset)
{
    int64_t next = 0;
    struct buf *buf = batch_at(fx, offset);
    assert_int_equal(log_append_as_follower(fx->log, buf, 0, buf->size, &next, &fx->text), 0);
    buf_unref(buf);
}

static struct log_fixture *open_empty_log(uint64_t seed)
{
    struct log_fixture *fx = fixture_new(seed);
    fx->repairs_damage = true;
    fx->config.compacted = true;
    fx->config.cleanup_delete = false;
    fx->config.index_interval_bytes = 1;
    fx->config.segment_bytes = (int32_t)batch_bytes(fx) * STRIDE * PER_SEGMENT;
    assert_true(fixture_open(fx));
    return fx;
}

static struct log_fixture *open_log(enum origin origin)
{
    struct log_fixture *fx = open_empty_log(1);
    for (int64_t at = 0; at <= (BATCHES - 1) * STRIDE; at += origin == COPIED ? STRIDE : 1) {
        if (at > 0 && at % (STRIDE * PER_SEGMENT) == 0) {
            log_roll(fx->log);
        }
        replicate(fx, at);
    }
    assert_true(fixture_run(fx, 1000));
    if (origin == COMPACTED) {
        log_roll(fx->log);
        log_set_high_watermark(fx->log, log_end(fx->log));
        assert_true(fixture_run(fx, 100000));
    }
    assert_string_equal(describe_log(fx), CONTENT);
    return fx;
}

static void stop(struct log_fixture *fx, enum restart how)
{
    if (how == CLEAN_RESTART) {
        assert_true(fixture_close(fx));
    } else if (how != NO_RESTART) {
        fixture_crash(fx, how == KILL ? SIM_KILL : SIM_POWER);
    }
}

static void start(struct log_fixture *fx, enum restart how)
{
    if (how >= KILL) {
        fixture_restart(fx);
    }
    if (how != NO_RESTART && !fixture_open(fx)) {
        fail_msg("%s", fx->text.text);
    }
}

static void on_repaired(void *ctx, enum err error, const struct err_text *text)
{
    struct log_fixture *fx = ctx;
    fx->completed = true;
    fx->error = error;
    fx->text = *text;
}

static bool await_repair(struct log_fixture *fx)
{
    fx->completed = false;
    fx->error = ERR_NONE;
    return fixture_wait(fx);
}

/* Offers the log of a replica that has a record at every multiple of `stride`. */
static bool repair_from_replica(struct log_fixture *fx, int stride)
{
    struct bytes records = {0};
    assert_int_equal(log_damage_count(fx->log), 1);
    int64_t first = log_damage_at(fx->log, 0)->first_offset;
    for (int64_t at = (first + stride - 1) / stride * stride; at < log_end(fx->log); at += stride) {
        struct buf *buf = batch_at(fx, at);
        bytes_append(&records, buf->data, buf->size);
        buf_unref(buf);
    }
    log_repair(fx->log, first, records.data, records.size, on_repaired, fx);
    bytes_free(&records);
    return await_repair(fx);
}

static void expect_unreadable(struct log_fixture *fx, int64_t offset)
{
    int64_t next = 0;
    assert_null(fixture_read(fx, offset, 1000, &next));
    assert_int_equal(fx->error, ERR_BUSY);
}

static void check_flip(struct log_fixture *fx, enum restart how, int batch, int bit)
{
    struct path path = file_of(fx, batch / PER_SEGMENT, ".log");
    stop(fx, how);
    assert_true(sim_disk_flip_bit(fx->node, path.text, batch % PER_SEGMENT * batch_bytes(fx) + 7,
                                  (uint8_t)(1U << bit), true));
    start(fx, how);
    expect_unreadable(fx, (int64_t)batch * STRIDE);
    log_repair_locally(fx->log, (int64_t)batch * STRIDE, on_repaired, fx);
    assert_true(await_repair(fx) && fixture_run(fx, 2000));
    assert_string_equal(describe_log(fx), CONTENT);
}

static void test_flipped_base_offset_is_restored(void **state)
{
    (void)state;
    for (unsigned i = 0; i < ORIGINS * RESTARTS * BATCHES; i++) {
        for (int bit = 0; bit < 8; bit++) {
            struct log_fixture *fx = open_log(i % ORIGINS);
            check_flip(fx, i / ORIGINS % RESTARTS, (int)i / ORIGINS / RESTARTS, bit);
            fixture_free(fx);
        }
    }
}

/* Seed 662 of --servers 3 found this. The last batch moves from offset 24 to 16, where the gap
 * index also has a batch, and only the headers of the two damaged batches before it show the truth.
 */
static void test_flipped_base_offset_after_damage_is_not_believed(UNUSED void **state)
{
    for (enum restart how = CLEAN_RESTART; how < RESTARTS; how++) {
        struct log_fixture *fx = open_empty_log(1);
        for (int64_t at = 0; at <= 3 * STRIDE; at += STRIDE) {
            replicate(fx, at);
        }
        assert_true(fixture_run(fx, 1000));
        struct path path = file_of(fx, 0, ".log");
        int64_t size = batch_bytes(fx);
        stop(fx, how);
        assert_true(sim_disk_flip_bit(fx->node, path.text, 2 * size - 1, 1, true));
        assert_true(sim_disk_flip_bit(fx->node, path.text, 3 * size - 1, 1, true));
        assert_true(sim_disk_flip_bit(fx->node, path.text, 3 * size + 7, STRIDE, true));
        start(fx, how);
        expect_unreadable(fx, 2 * STRIDE);
        assert_true(repair_from_replica(fx, STRIDE));
        assert_string_equal(describe_log(fx), "a0 b8 c16 d24");
        fixture_free(fx);
    }
}

/* Asserts that the records of CONTENT are readable. A repair may add empty batches. */
static void check_records(struct log_fixture *fx)
{
    for (int i = 0; i < BATCHES; i++) {
        char record[32];
        snprintf(record, sizeof record, "%c%d", 'a' + i, i * STRIDE);
        assert_non_null(strstr(describe_log(fx), record));
    }
}

/* `kept` batches remain of the segment. With -1, all its files are removed. */
static void check_loss(enum origin origin, enum restart how, int segment, int kept)
{
    struct log_fixture *fx = open_log(origin);
    struct path paths[16];
    struct path path = file_of(fx, segment, ".log");
    struct bytes content = {0};
    for (size_t i = 0; i < segment_file_kind_count; i++) {
        paths[i] = file_of(fx, segment, segment_file_kinds[i].suffix);
    }
    stop(fx, how);
    assert_true(sim_disk_get(fx->node, path.text, &content));
    for (size_t i = 0; kept < 0 && i < segment_file_kind_count; i++) {
        sim_disk_remove(fx->node, paths[i].text);
    }
    if (kept >= 0) {
        sim_disk_put(fx->node, path.text, content.data, (size_t)(kept * batch_bytes(fx)));
    }
    bytes_free(&content);
    start(fx, how);
    if (how == NO_RESTART) {
        log_check_segment(fx->log, (int64_t)segment * PER_SEGMENT * STRIDE);
        assert_true(fixture_run(fx, 1000));
    }
    expect_unreadable(fx, (int64_t)((segment + 1) * PER_SEGMENT - 1) * STRIDE);
    assert_true(repair_from_replica(fx, STRIDE));
    replicate(fx, 100);
    assert_true(fixture_run(fx, 2000));
    stop(fx, POWER_LOSS);
    start(fx, POWER_LOSS);
    check_records(fx);
    assert_non_null(strstr(describe_log(fx), "n100"));
    fixture_free(fx);
}

static void test_missing_or_cut_segment_is_repaired(void **state)
{
    (void)state;
    for (unsigned i = 0; i < ORIGINS * RESTARTS * SEGMENTS; i++) {
        for (int kept = -1; kept < PER_SEGMENT; kept++) {
            check_loss(i % ORIGINS, i / ORIGINS % RESTARTS, (int)i / ORIGINS / RESTARTS, kept);
        }
    }
}

/* Removes every gap index, and with `loses_segment` all files of the second segment. */
static struct log_fixture *crash_without_gap_indexes(bool loses_segment)
{
    struct log_fixture *fx = open_log(loses_segment ? COPIED : COMPACTED);
    fixture_crash(fx, SIM_POWER);
    for (int i = 0; i < SEGMENTS; i++) {
        sim_disk_remove(fx->node, file_of(fx, i, GAP_INDEX_SUFFIX).text);
    }
    for (size_t i = 0; loses_segment && i < segment_file_kind_count; i++) {
        sim_disk_remove(fx->node, file_of(fx, 1, segment_file_kinds[i].suffix).text);
    }
    start(fx, POWER_LOSS);
    return fx;
}

/* No file tells this loss from compaction, and no restart may settle the doubt. */
static void test_unexplained_gap_waits_for_a_replica(void **state)
{
    (void)state;
    struct log_fixture *fx = crash_without_gap_indexes(true);
    for (enum restart how = NO_RESTART; how < RESTARTS; how++) {
        stop(fx, how);
        start(fx, how);
        log_dir_configure_scrubber(fx->dir, &(struct log_scrub_config){1 << 20, 500});
        assert_true(fixture_run(fx, 5000));
        assert_true(log_damage_is_unconfirmed(log_damage_at(fx->log, 0)));
        expect_unreadable(fx, PER_SEGMENT * STRIDE);
    }
    assert_true(repair_from_replica(fx, STRIDE) && fixture_run(fx, 2000));
    stop(fx, POWER_LOSS);
    start(fx, POWER_LOSS);
    check_records(fx);
    fixture_free(fx);
}

static void test_confirmed_gap_changes_no_segment(void **state)
{
    (void)state;
    struct log_fixture *fx = crash_without_gap_indexes(false);
    assert_int_equal(log_damage_count(fx->log), 2);
    log_damage_accept_gap(fx->log, log_damage_at(fx->log, 1)->first_offset);
    assert_true(repair_from_replica(fx, STRIDE));
    assert_string_equal(describe_log(fx), CONTENT);
    assert_int_equal(log_dir_damage_stats(fx->dir).found, 0);
    stop(fx, CLEAN_RESTART);
    start(fx, CLEAN_RESTART);
    assert_string_equal(describe_log(fx), CONTENT);
    fixture_free(fx);
}

static void append_discarded(void *out, const char *path, const uint8_t *data, size_t size)
{
    if (strstr(path, DISCARDED_SUFFIX) != NULL) {
        bytes_append(out, data, size);
    }
}

/* Without offset checkpoints and a commit point, the later segments may hold acknowledged records.
 */
static void test_segments_after_unexplained_end_are_set_aside(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(COPIED);
    LOCAL_BYTES(last);
    assert_true(sim_disk_get(fx->node, file_of(fx, 2, ".log").text, &last));
    fixture_crash(fx, SIM_POWER);
    fixture_forget_commits(fx);
    for (size_t i = 0; i < segment_file_kind_count; i++) {
        sim_disk_remove(fx->node, file_of(fx, 1, segment_file_kinds[i].suffix).text);
    }
    start(fx, POWER_LOSS);
    assert_string_equal(describe_log(fx), "a0 b8 c16");
    LOCAL_BYTES(kept);
    sim_disk_walk(fx->node, "/data/logs/topic-3", append_discarded, &kept);
    assert_int_equal(kept.size, last.size);
    assert_memory_equal(kept.data, last.data, last.size);
    fixture_free(fx);
}

static void test_only_segment_is_repaired(void **state)
{
    (void)state;
    for (enum restart how = CLEAN_RESTART; how < RESTARTS; how++) {
        struct log_fixture *fx = open_empty_log(1);
        replicate(fx, 0);
        replicate(fx, STRIDE);
        assert_true(fixture_run(fx, 1000));
        struct path path = file_of(fx, 0, ".log");
        stop(fx, how);
        sim_disk_remove(fx->node, path.text);
        start(fx, how);
        assert_true(repair_from_replica(fx, STRIDE));
        assert_string_equal(describe_log(fx), "a0 b8");
        fixture_free(fx);
    }
}

/* The other replica has compacted less, and the broker crashes at any point of the repair. */
static void test_repair_changes_gaps(void **state)
{
    (void)state;
    bool finished = false;
    for (uint64_t op = 1; !finished; op++) {
        struct log_fixture *fx = open_log(COPIED);
        assert_true(sim_disk_flip_bit(fx->node, file_of(fx, 1, ".log").text,
                                      2 * batch_bytes(fx) - 1, 1, true));
        expect_unreadable(fx, 32);
        fixture_crash_at(fx, op, SIM_POWER);
        finished = repair_from_replica(fx, STRIDE / 2);
        fixture_crash_at(fx, 0, SIM_POWER);
        start(fx, fx->crashed ? POWER_LOSS : NO_RESTART);
        assert_true(log_damage_count(fx->log) == 0 || repair_from_replica(fx, STRIDE / 2));
        assert_string_equal(describe_log(fx), "a0 b8 c16 d24 e28 e32 f36 f40 g48 h56 i64");
        fixture_free(fx);
    }
}

/* Records may later fill a gap whose following batch was truncated or never written. */
static void test_lost_gap_is_forgotten(void **state)
{
    (void)state;
    bool finished = false;
    for (uint64_t op = 1; !finished; op++) {
        struct log_fixture *fx = open_empty_log(op);
        replicate(fx, 0);
        assert_true(fixture_run(fx, 1000));
        fixture_crash_at(fx, op / 4 + 1, SIM_POWER);
        replicate(fx, STRIDE);
        if (fixture_wait_durable(fx)) {
            log_truncate(fx->log, 1);
            finished = fixture_run(fx, 1000);
        }
        fixture_crash_at(fx, 0, SIM_POWER);
        start(fx, fx->crashed ? POWER_LOSS : NO_RESTART);
        replicate(fx, log_end(fx->log));
        assert_true(fixture_wait_durable(fx));
        stop(fx, KILL);
        start(fx, KILL);
        assert_string_equal(describe_log(fx), log_end(fx->log) == 2 ? "a0 b1" : "a0 b8 c9");
        fixture_free(fx);
    }
}

/* Kafka 4.4.0 removes a partition's .deleted files when it loads its log. */
static void test_rebuilt_after_another_broker(void **state)
{
    (void)state;
    for (int i = 0; i < ORIGINS * SEGMENTS; i++) {
        struct log_fixture *fx = open_log((unsigned)i % ORIGINS);
        struct path path = file_of(fx, i / ORIGINS, GAP_INDEX_SUFFIX);
        assert_string_equal(strrchr(path.text, '.'), ".deleted");
        stop(fx, CLEAN_RESTART);
        sim_disk_remove(fx->node, path.text);
        start(fx, CLEAN_RESTART);
        assert_int_equal(log_dir_damage_stats(fx->dir).rebuilt_files, 0);
        check_flip(fx, POWER_LOSS, i / ORIGINS * PER_SEGMENT + 1, 1);
        fixture_free(fx);
    }
}

static void test_scrubber_rebuilds_damaged_index(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(COMPACTED);
    struct path path = file_of(fx, 1, GAP_INDEX_SUFFIX);
    struct bytes intact = {0};
    assert_true(sim_disk_get(fx->node, path.text, &intact));
    log_dir_configure_scrubber(fx->dir, &(struct log_scrub_config){1 << 20, 500});
    for (size_t i = 0; i < 2 * intact.size; i++) {
        const uint8_t *data = NULL;
        size_t size = 0;
        if (i < intact.size) {
            assert_true(sim_disk_flip(fx->node, path.text, (int64_t)i, 2));
        } else {
            sim_disk_put(fx->node, path.text, intact.data, i - intact.size);
        }
        assert_string_equal(describe_log(fx), CONTENT);
        assert_true(fixture_run(fx, 5000) && sim_disk_peek(fx->node, path.text, &data, &size));
        assert_int_equal(size, intact.size);
        assert_memory_equal(data, intact.data, size);
    }
    assert_int_equal(log_dir_damage_stats(fx->dir).found, 0);
    bytes_free(&intact);
    fixture_free(fx);
}

/* The index exceeds the buffers of its reader and its writer. */
static void test_many_gaps(void **state)
{
    (void)state;
    enum { COUNT = 5000, FLIPPED = 4500 };
    struct log_fixture *fx = open_empty_log(1);
    fx->config.segment_bytes = 1 << 20;
    fx->config.segment_index_bytes = 1 << 20;
    log_configure(fx->log, &fx->config);
    for (int64_t i = 0; i < COUNT; i++) {
        replicate(fx, i * STRIDE);
    }
    assert_true(fixture_wait_durable(fx));
    assert_true(
        sim_disk_flip(fx->node, file_of(fx, 0, ".log").text, FLIPPED * batch_bytes(fx) + 7, 2));
    stop(fx, KILL);
    start(fx, KILL);
    assert_int_equal(log_damage_count(fx->log), 1);
    assert_int_equal(log_damage_at(fx->log, 0)->position, FLIPPED * batch_bytes(fx));
    fixture_free(fx);
}

static void cut_file(struct log_fixture *fx, struct path path, int64_t size)
{
    struct bytes content = {0};
    assert_true(sim_disk_get(fx->node, path.text, &content));
    sim_disk_put(fx->node, path.text, content.data, (size_t)size);
    bytes_free(&content);
}

/* The segment has lost its gap index, and is cut before or after a repair. */
static void test_cut_is_noticed_around_repair(void **state)
{
    (void)state;
    for (int cuts_first = 0; cuts_first < 2; cuts_first++) {
        struct log_fixture *fx = open_log(COMPACTED);
        struct path path = file_of(fx, 0, ".log");
        sim_disk_remove(fx->node, file_of(fx, 0, GAP_INDEX_SUFFIX).text);
        if (cuts_first) {
            assert_true(sim_disk_flip_bit(fx->node, path.text, BATCH_HEADER_BYTES + 2, 3, true));
        } else {
            cut_file(fx, path, 0);
        }
        log_check_segment(fx->log, 0);
        assert_true(fixture_run(fx, 100));
        cut_file(fx, path, 0);
        assert_true(repair_from_replica(fx, STRIDE));
        stop(fx, KILL);
        if (!cuts_first) {
            cut_file(fx, path, batch_bytes(fx));
        }
        start(fx, KILL);
        expect_unreadable(fx, 2 * STRIDE);
        assert_false(log_damage_is_unconfirmed(log_damage_at(fx->log, 0)));
        fixture_free(fx);
    }
}

static void test_reported_cut_stays_listed_without_gap_index(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(COMPACTED);
    sim_disk_remove(fx->node, file_of(fx, 0, GAP_INDEX_SUFFIX).text);
    cut_file(fx, file_of(fx, 0, ".log"), batch_bytes(fx));
    log_check_segment(fx->log, 0);
    assert_true(fixture_run(fx, 100));
    log_damage_set_state(fx->log, STRIDE, LOG_DAMAGE_NO_COPY);
    assert_true(fixture_run(fx, 100));
    stop(fx, POWER_LOSS);
    start(fx, POWER_LOSS);
    expect_unreadable(fx, STRIDE);
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_flipped_base_offset_is_restored)),
        cmocka_unit_test(test_flipped_base_offset_after_damage_is_not_believed),
        cmocka_unit_test(test_missing_or_cut_segment_is_repaired),
        cmocka_unit_test(test_unexplained_gap_waits_for_a_replica),
        cmocka_unit_test(test_confirmed_gap_changes_no_segment),
        cmocka_unit_test(test_segments_after_unexplained_end_are_set_aside),
        cmocka_unit_test(test_only_segment_is_repaired),
        cmocka_unit_test(test_repair_changes_gaps),
        cmocka_unit_test(test_lost_gap_is_forgotten),
        cmocka_unit_test(test_rebuilt_after_another_broker),
        cmocka_unit_test(test_scrubber_rebuilds_damaged_index),
        cmocka_unit_test(test_many_gaps),
        cmocka_unit_test(test_cut_is_noticed_around_repair),
        cmocka_unit_test(test_reported_cut_stays_listed_without_gap_index),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
