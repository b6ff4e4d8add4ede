/* Flips, truncates and deletes every file of a log directory other than the .log files, while the
 * log is open, after a clean shutdown and after a crash. Each answer of the log must stay what it
 * was without the damage, and the file must be rewritten. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "broker/log/repair/derived_files.h"
#include "broker/log/repair/small_files.h"
#include "common/base/crc32c.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/dir_save_restore.h"
#include "tests/unit/log/fixture.h"

#define ROOT      "/data/logs/"
#define PARTITION ROOT "topic-3/"

enum { BATCHES = 44, LOG_START = 3, FIRST_TIMESTAMP = 5000, TIMESTAMPS = 16, BATCH_BYTES = 128 };

enum moment { RUNNING, AFTER_SHUTDOWN, AFTER_CRASH, AFTER_KAFKA };

struct scenario {
    struct log_fixture *fx;
    enum moment moment;
    struct dir_image image;
    struct bytes answers;
};

/* Appends one record. `marker` is a control record type, or -1 for a transaction's data. All
 * batches have the same size, a power of two, so that a flipped position names another batch. */
static void append(struct log_fixture *fx, int64_t producer_id, int marker, int32_t epoch,
                   int64_t timestamp)
{
    static const uint8_t value[BATCH_BYTES] = {0};
    const uint8_t key[] = {0, 0, 0, (uint8_t)marker};
    struct batch_builder builder;
    struct bytes out = {0};
    int64_t next = 0;
    batch_builder_init(&builder);
    builder.base_offset = log_assigned_end(fx->log);
    builder.leader_epoch = epoch;
    builder.producer_id = producer_id;
    builder.producer_epoch = 0;
    builder.base_sequence = marker >= 0 ? -1 : (int32_t)builder.base_offset;
    builder.flags = BATCH_TRANSACTIONAL | (marker >= 0 ? BATCH_CONTROL : 0);
    batch_builder_add(&builder, timestamp, (struct wire_bytes){key, sizeof key},
                      (struct wire_bytes){value, 55}, NULL, 0);
    assert_int_equal(batch_build(&builder, &out, NULL), ERR_NONE);
    assert_int_equal(out.size, BATCH_BYTES);
    struct buf *buf = buf_copy(out.data, out.size);
    assert_int_equal(log_append_as_follower(fx->log, buf, 0, buf->size, &next, NULL), ERR_NONE);
    buf_unref(buf);
    bytes_free(&out);
    batch_builder_free(&builder);
}

/* Two producers with overlapping transactions, most of them aborted, and unordered timestamps that
 * repeat. */
static void fill(struct log_fixture *fx)
{
    for (int i = 0; i < BATCHES; i++) {
        int marker = i % 7 != 3 && i % 7 != 6 ? -1 : i % 3 == 1 ? CONTROL_COMMIT : CONTROL_ABORT;
        append(fx, 10 + i % 2, marker, 1 + i / 10, FIRST_TIMESTAMP + i / 4 + i * 5 % 6);
    }
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, BATCHES - 2);
    log_advance_start(fx->log, LOG_START);
    assert_true(fixture_run(fx, 130000));
}

static void on_lookup(struct log_lookup *lookup)
{
    ((struct log_fixture *)lookup->ctx)->completed = true;
}

static void describe_lookup(struct log_fixture *fx, int64_t timestamp, struct bytes *out)
{
    struct log_lookup lookup = {
        .timestamp_ms = timestamp, .limit_offset = BATCHES, .done = on_lookup, .ctx = fx};
    fx->completed = false;
    log_lookup(fx->log, &lookup);
    assert_true(fixture_wait(fx));
    bytes_printf(out, "timestamp %lld: %s, offset %lld\n", (long long)timestamp,
                 err_name(lookup.error), (long long)lookup.offset);
}

struct aborted_query {
    int64_t producer_id;
    int64_t offset;
    bool aborted;
};

static void on_aborted(void *ctx, int64_t producer_id, int64_t first_offset)
{
    struct aborted_query *query = ctx;
    query->aborted |= producer_id == query->producer_id && first_offset <= query->offset;
}

/* Describes everything that a client or a follower can ask the log. */
static void describe(struct log_fixture *fx, struct bytes *out)
{
    const struct log *log = fx->log;
    bytes_printf(out, "offsets %lld to %lld, high watermark %lld, last stable offset %lld\n",
                 (long long)log_start(log), (long long)log_end(log),
                 (long long)log_recovered_high_watermark(log),
                 (long long)log_last_stable_offset(log, BATCHES));
    /* Reads in ascending order would not use the offset index. */
    for (int64_t offset = log_end(log) - 1; offset >= log_start(log); offset--) {
        int64_t next = 0;
        struct aborted_query query = {10 + offset % 2, offset, false};
        struct buf *batch = fixture_read(fx, offset, 1, &next);
        log_each_aborted_txn(log, offset, offset + 1, on_aborted, &query);
        bytes_printf(out, "offset %lld: %s, crc %x, epoch %d, aborted %d\n", (long long)offset,
                     err_name(fx->error), batch != NULL ? crc32c(batch->data, batch->size) : 0,
                     log_epoch_at(log, offset), query.aborted);
        buf_unref(batch);
    }
    for (int i = 0; i <= TIMESTAMPS; i++) {
        describe_lookup(fx, FIRST_TIMESTAMP + i, out);
    }
    describe_lookup(fx, LOG_MAX_TIMESTAMP, out);
    for (size_t i = 0; i < log->segment_count; i++) {
        bytes_printf(out, "retention by %lld\n",
                     (long long)segment_largest_timestamp(log->segments[i]));
    }
    for (int64_t id = 10; id <= 11; id++) {
        bytes_printf(out, "sequence %d\n", log_find_producer(log, id).last_sequence);
    }
}

static void restart(struct log_fixture *fx)
{
    fixture_restart(fx);
    if (!fixture_open(fx)) {
        fail_msg("%s", fx->text.text);
    }
}

static struct scenario scenario_new(enum moment moment)
{
    struct scenario s = {.fx = fixture_new(1), .moment = moment};
    struct log_fixture *fx = s.fx;
    fx->config.segment_bytes = 16 * BATCH_BYTES;
    fx->config.index_interval_bytes = BATCH_BYTES;
    assert_true(fixture_open(fx));
    fill(fx);
    assert_true(moment == AFTER_CRASH || fixture_close(fx));
    fixture_crash(fx, SIM_KILL);
    dir_image_save(&s.image, fx->node, "/data/logs");
    for (int i = 0; moment == AFTER_KAFKA && i < s.image.count; i++) {
        const char *path = s.image.files[i].path;
        if (ends_with(path, ".tmp") || ends_with(path, ".txnsum") || strstr(path, "/.barnabas-")) {
            sim_disk_remove(fx->node, path);
        }
    }
    dir_image_free(&s.image);
    dir_image_save(&s.image, fx->node, "/data/logs");
    restart(fx);
    assert_int_equal(log_start(fx->log), LOG_START);
    assert_int_equal(fx->log->segment_count, 3);
    /* Kafka's three transaction indexes get checksums. Nothing else is rebuilt without damage. */
    assert_int_equal(fx->dir->damage_stats.rebuilt_files, moment == AFTER_KAFKA ? 3 : 0);
    describe(fx, &s.answers);
    fixture_crash(fx, SIM_KILL);
    return s;
}

static void scenario_free(struct scenario *s)
{
    bytes_free(&s->answers);
    dir_image_free(&s->image);
    fixture_free(s->fx);
}

static void check_answers(struct scenario *s, const char *damage)
{
    struct bytes answers = {0};
    describe(s->fx, &answers);
    if (strcmp((char *)answers.data, (char *)s->answers.data) != 0) {
        size_t at = 0;
        while (answers.data[at] == s->answers.data[at]) {
            at++;
        }
        at = at > 40 ? at - 40 : 0;
        fail_msg("%s:\n%.100s\ninstead of\n%.100s", damage, answers.data + at,
                 s->answers.data + at);
    }
    bytes_free(&answers);
}

/* Makes the requests of one pass of the scrubber, and returns the number of rebuilt files. */
static int64_t check_all_files(struct log_fixture *fx)
{
    int64_t before = fx->dir->damage_stats.rebuilt_files;
    for (size_t i = 0; i < fx->log->segment_count; i++) {
        log_rebuild_derived_files(fx->log, fx->log->segments[i]->base_offset);
    }
    log_check_small_files(fx->log);
    log_dir_check_small_files(fx->dir);
    assert_true(fixture_run(fx, 1000));
    return fx->dir->damage_stats.rebuilt_files - before;
}

/* Flips a bit if `mask` is not 0. Otherwise truncates the file at `at`, or deletes it if that is
 * -1.
 */
static void try_damage(struct scenario *s, const struct file_image *file, int64_t at, uint8_t mask)
{
    struct log_fixture *fx = s->fx;
    char damage[256];
    snprintf(damage, sizeof damage, "%s at %lld, mask %d", file->path, (long long)at, mask);
    dir_image_restore(&s->image);
    if (s->moment == RUNNING) {
        restart(fx);
    }
    if (mask != 0) {
        (void)sim_disk_flip(fx->node, file->path, at, mask);
    } else if (at >= 0) {
        sim_disk_put(fx->node, file->path, file->content.data, (size_t)at);
    } else {
        sim_disk_remove(fx->node, file->path);
    }
    if (s->moment != RUNNING) {
        restart(fx);
    }
    check_answers(s, damage);
    assert_true(fixture_run(fx, 1000));
    (void)check_all_files(fx);
    /* Any flip in these files is detected. Other damage can leave a valid file. */
    if (mask != 0 && strstr(file->path, "index") == NULL && strstr(file->path, "/.") == NULL &&
        s->moment != AFTER_KAFKA && fx->dir->damage_stats.rebuilt_files != 1) {
        fail_msg("%s: %d files were rebuilt", damage, (int)fx->dir->damage_stats.rebuilt_files);
    }
    if (check_all_files(fx) != 0) {
        fail_msg("%s: a rebuilt file is still damaged", damage);
    }
    fixture_crash(fx, SIM_POWER);
    restart(fx);
    check_answers(s, damage);
    fixture_crash(fx, SIM_KILL);
}

/* Without a copy or checksum, these cannot be checked, and a deleted .txnindex is found only by the
 * scrubber (test_scan_finds_deleted_transaction_index). */
static bool is_protected(const struct scenario *s, const char *path, bool deleted)
{
    if (ends_with(path, ".log") || (deleted && ends_with(path, "meta.properties"))) {
        return false;
    }
    if (strstr(path, "/.") != NULL) {
        return s->moment != RUNNING;
    }
    return s->moment != AFTER_KAFKA ||
           (strstr(path, PARTITION) != NULL && !ends_with(path, "partition.metadata") &&
            !(deleted && ends_with(path, ".txnindex")));
}

/* The environment variable LOG_FLIPS selects every bit of every file. */
static void damage_each_file(enum moment moment)
{
    struct scenario s = scenario_new(moment);
    bool all = getenv("LOG_FLIPS") != NULL;
    for (int i = 0; i < s.image.count; i++) {
        const struct file_image *file = &s.image.files[i];
        int64_t size = (int64_t)file->content.size;
        if (is_protected(&s, file->path, true)) {
            try_damage(&s, file, -1, 0);
        }
        if (size == 0 || !is_protected(&s, file->path, false)) {
            continue;
        }
        for (int64_t at = 0; at < size; at += all ? 1 : size / 2 + 1) {
            try_damage(&s, file, at, 0);
        }
        for (int64_t bit = 0; all && bit < 8 * size; bit++) {
            try_damage(&s, file, bit / 8, (uint8_t)(1U << bit % 8));
        }
        /* The last bytes are the low digits of the last entry, where a flip still parses. */
        for (int64_t back = 1; !all && back <= 5 && back <= size; back += back) {
            try_damage(&s, file, size - back, 1);
        }
        try_damage(&s, file, (int64_t)rng_below(&s.fx->rng, (uint64_t)size), 2);
    }
    scenario_free(&s);
}

static void test_damage_while_running(void **state)
{
    (void)state;
    damage_each_file(RUNNING);
}

static void test_damage_after_clean_shutdown(void **state)
{
    (void)state;
    damage_each_file(AFTER_SHUTDOWN);
}

static void test_damage_after_crash(void **state)
{
    (void)state;
    damage_each_file(AFTER_CRASH);
}

static void test_damage_in_kafka_directory(void **state)
{
    (void)state;
    damage_each_file(AFTER_KAFKA);
}

/* The second entry's position, 512, becomes that of the batch two offsets later. A read must not
 * skip records, and rebuilds the file by itself. */
static void test_read_rebuilds_offset_index(void **state)
{
    (void)state;
    struct scenario s = scenario_new(RUNNING);
    const struct file_image *index =
        dir_image_find(&s.image, PARTITION "00000000000000000000.index");
    struct bytes now = {0};
    restart(s.fx);
    assert_true(sim_disk_flip(s.fx->node, index->path, 14, 1));
    check_answers(&s, index->path);
    assert_true(fixture_run(s.fx, 1000) && sim_disk_get(s.fx->node, index->path, &now));
    assert_int_equal(now.size, index->content.size);
    assert_memory_equal(now.data, index->content.data, now.size);
    assert_int_equal(s.fx->dir->damage_stats.rebuilt_files, 1);
    bytes_free(&now);
    scenario_free(&s);
}

/* Every flip that keeps the time index ascending must leave the lookups right. */
static void flip_time_index_entries(enum moment moment, const char *path)
{
    struct scenario s = scenario_new(moment);
    const struct file_image *times = dir_image_find(&s.image, path);
    for (int64_t at = 0; at < (int64_t)times->content.size; at += 12) {
        for (uint8_t mask = 1; mask <= 8; mask *= 2) {
            try_damage(&s, times, at + 7, mask);
            try_damage(&s, times, at + 11, mask);
        }
    }
    scenario_free(&s);
}

static void test_time_index_entries(void **state)
{
    (void)state;
    flip_time_index_entries(RUNNING, PARTITION "00000000000000000016.timeindex");
    flip_time_index_entries(AFTER_SHUTDOWN, PARTITION "00000000000000000032.timeindex");
}

/* The entry for offset 4 is lowered from 40 to 32, below the timestamp 39 of offset 3. */
static void test_lookup_rebuilds_time_index(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(1);
    struct bytes answer = {0};
    fx->config.segment_bytes = 16 * BATCH_BYTES;
    fx->config.index_interval_bytes = BATCH_BYTES;
    assert_true(fixture_open(fx));
    for (int i = 0; i < BATCHES; i++) {
        append(fx, 10, -1, 1, 16 * (i / 2) + (i % 2 == 0 ? 8 : 23));
    }
    assert_true(fixture_run(fx, 1000));
    assert_true(sim_disk_flip(fx->node, PARTITION "00000000000000000000.timeindex", 12 + 7, 8));
    describe_lookup(fx, 39, &answer);
    assert_string_equal((char *)answer.data, "timestamp 39: no error, offset 3\n");
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(fx->dir->damage_stats.rebuilt_files, 1);
    bytes_free(&answer);
    fixture_free(fx);
}

static void test_scan_finds_deleted_transaction_index(void **state)
{
    (void)state;
    struct scenario s = scenario_new(AFTER_KAFKA);
    dir_image_restore(&s.image);
    sim_disk_remove(s.fx->node, PARTITION "00000000000000000016.txnindex");
    restart(s.fx);
    assert_int_equal(check_all_files(s.fx), 1);
    check_answers(&s, "a deleted .txnindex");
    scenario_free(&s);
}

/* Kafka replaces an offset checkpoint by writing NAME.tmp and renaming it
 * (CheckpointFile.write, 4.3.1). Its value must then be used, even if it differs from ours in one
 * bit. */
static void test_checkpoint_replaced_by_kafka(void **state)
{
    (void)state;
    static const char content[] = "0\n1\ntopic 3 7\n";
    struct scenario s = scenario_new(AFTER_SHUTDOWN);
    dir_image_restore(&s.image);
    sim_disk_remove(s.fx->node, ROOT "log-start-offset-checkpoint.tmp");
    sim_disk_put(s.fx->node, ROOT "log-start-offset-checkpoint", content, strlen(content));
    restart(s.fx);
    assert_int_equal(log_start(s.fx->log), 7);
    assert_int_equal(s.fx->dir->damage_stats.rebuilt_files, 0);
    scenario_free(&s);
}

/* If a file and its copy are both damaged, neither is used. */
static void test_file_and_copy_damaged(void **state)
{
    (void)state;
    static const char *const paths[] = {PARTITION "leader-epoch-checkpoint",
                                        PARTITION "partition.metadata",
                                        ROOT "recovery-point-offset-checkpoint"};
    for (enum moment moment = AFTER_SHUTDOWN; moment <= AFTER_CRASH; moment++) {
        struct scenario s = scenario_new(moment);
        for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
            char copy[160];
            snprintf(copy, sizeof copy, "%s.tmp", paths[i]);
            dir_image_restore(&s.image);
            size_t size = dir_image_find(&s.image, paths[i])->content.size;
            size_t copy_size = dir_image_find(&s.image, copy)->content.size;
            assert_true(sim_disk_flip(s.fx->node, paths[i], (int64_t)size - 2, 1));
            assert_true(sim_disk_flip(s.fx->node, copy, (int64_t)copy_size - 2, 2));
            restart(s.fx);
            check_answers(&s, paths[i]);
            fixture_crash(s.fx, SIM_KILL);
        }
        scenario_free(&s);
    }
}

/* Kafka 3.9 writes one entry for all batches of an append, with the position of the first and the
 * last offset of the last (LogSegment.append). It pads an active segment's indexes with zeros. */
static void test_indexes_of_older_kafka_are_valid(void **state)
{
    (void)state;
    static const uint8_t grouped[] = {0, 0, 0, 6, 0, 0, 2, 0, 0, 0, 0, 15, 0, 0, 4, 0};
    static const uint8_t padding[48] = {0};
    struct scenario s = scenario_new(RUNNING);
    restart(s.fx);
    sim_disk_put(s.fx->node, PARTITION "00000000000000000016.index", grouped, sizeof grouped);
    sim_disk_put(s.fx->node, PARTITION "00000000000000000032.index", padding, sizeof padding);
    sim_disk_put(s.fx->node, PARTITION "00000000000000000032.timeindex", padding, sizeof padding);
    check_answers(&s, "grouped entries");
    (void)check_all_files(s.fx);
    assert_int_equal(s.fx->dir->damage_stats.rebuilt_files, 0);
    scenario_free(&s);
}

static void remove_batch(struct log_fixture *fx, const char *path, size_t number)
{
    struct bytes file = {0};
    assert_true(sim_disk_get(fx->node, path, &file));
    uint8_t *batch = file.data + number * BATCH_BYTES;
    memmove(batch, batch + BATCH_BYTES, file.size - (number + 1) * BATCH_BYTES);
    sim_disk_put(fx->node, path, file.data, file.size - BATCH_BYTES);
    bytes_free(&file);
}

/* A transaction is open in the snapshot at offset 16, and compaction has removed its batch and its
 * marker. If the newer snapshots are lost, it must not hold back the last stable offset. */
static void test_snapshot_from_before_compaction(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(1);
    fx->config.segment_bytes = 16 * BATCH_BYTES;
    assert_true(fixture_open(fx));
    for (int i = 0; i < BATCHES; i++) {
        append(fx, i == 14 || i == 18 ? 11 : 10, i == 18 || i % 4 == 3 ? CONTROL_COMMIT : -1, 1,
               FIRST_TIMESTAMP + i);
    }
    assert_true(fixture_close(fx));
    remove_batch(fx, PARTITION "00000000000000000000.log", 14);
    remove_batch(fx, PARTITION "00000000000000000016.log", 2);
    sim_disk_remove(fx->node, PARTITION "00000000000000000032.snapshot");
    sim_disk_remove(fx->node, PARTITION "00000000000000000044.snapshot");
    fx->config.compacted = true;
    assert_true(fixture_open(fx));
    assert_int_equal(log_last_stable_offset(fx->log, BATCHES), BATCHES);
    fixture_free(fx);
}

/* Returns a log whose only segment has an aborted record below a snapshot, and loses its files. */
static struct log_fixture *remove_active_segment(bool is_open, struct bytes *copy)
{
    struct log_fixture *fx = fixture_new(1);
    fx->repairs_damage = true;
    assert_true(fixture_open(fx));
    append(fx, 10, -1, 1, FIRST_TIMESTAMP);
    append(fx, 10, CONTROL_ABORT, 1, FIRST_TIMESTAMP);
    assert_true(fixture_close(fx) && fixture_open(fx));
    if (is_open) {
        append(fx, 11, CONTROL_COMMIT, 1, FIRST_TIMESTAMP);
        assert_true(fixture_wait_durable(fx));
    }
    assert_true(sim_disk_get(fx->node, PARTITION "00000000000000000000.log", copy));
    for (size_t i = 0; i < segment_file_kind_count; i++) {
        AUTO_FREE char *path = segment_path(ROOT "topic-3", 0, segment_file_kinds[i].suffix);
        sim_disk_remove(fx->node, path);
    }
    return fx;
}

static void on_repaired(void *ctx, UNUSED enum err error, UNUSED const struct err_text *text)
{
    ((struct log_fixture *)ctx)->completed = true;
}

/* An append creates the segment again, and the broker crashes at any point (seed 69101325). */
static void test_restored_segment_keeps_aborted_transactions(void **state)
{
    (void)state;
    for (int is_open = 0; is_open < 2; is_open++) {
        bool finished = false;
        for (uint64_t op = 1; !finished; op++) {
            LOCAL_BYTES(copy);
            struct log_fixture *fx = remove_active_segment(is_open, &copy);
            fixture_crash_at(fx, op, SIM_POWER);
            append(fx, 12, CONTROL_COMMIT, 1, FIRST_TIMESTAMP);
            finished = fixture_wait_durable(fx);
            fixture_crash_at(fx, 0, SIM_POWER);
            if (finished) {
                fixture_crash(fx, SIM_POWER);
            }
            fixture_restart(fx);
            assert_true(fixture_open(fx));
            if (log_damage_count(fx->log) > 0) {
                fx->completed = false;
                log_repair(fx->log, 0, copy.data, copy.size, on_repaired, fx);
                assert_true(fixture_wait(fx) && fixture_run(fx, 1000));
            }
            struct aborted_query query = {.producer_id = 10};
            log_each_aborted_txn(fx->log, 0, 1, on_aborted, &query);
            assert_true(query.aborted);
            fixture_free(fx);
        }
    }
}

/* The active segment's indexes are trusted once they are in memory. The second entry's position
 * moves to the next batch, so the file is still ascending. */
static void test_active_index_is_checked_on_load(void **state)
{
    (void)state;
    static const char path[] = PARTITION "00000000000000000032.index";
    struct scenario s = scenario_new(AFTER_SHUTDOWN);
    dir_image_restore(&s.image);
    assert_true(sim_disk_flip(s.fx->node, path, 15, BATCH_BYTES));
    restart(s.fx);
    int64_t rebuilt_on_load = s.fx->dir->damage_stats.rebuilt_files;
    check_answers(&s, path);
    assert_int_equal(rebuilt_on_load, 1);
    scenario_free(&s);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_damage_while_running)),
        SLOW_TEST(cmocka_unit_test(test_damage_after_clean_shutdown)),
        SLOW_TEST(cmocka_unit_test(test_damage_after_crash)),
        SLOW_TEST(cmocka_unit_test(test_damage_in_kafka_directory)),
        cmocka_unit_test(test_read_rebuilds_offset_index),
        SLOW_TEST(cmocka_unit_test(test_time_index_entries)),
        cmocka_unit_test(test_lookup_rebuilds_time_index),
        cmocka_unit_test(test_scan_finds_deleted_transaction_index),
        cmocka_unit_test(test_checkpoint_replaced_by_kafka),
        cmocka_unit_test(test_snapshot_from_before_compaction),
        cmocka_unit_test(test_restored_segment_keeps_aborted_transactions),
        cmocka_unit_test(test_file_and_copy_damaged),
        cmocka_unit_test(test_indexes_of_older_kafka_are_valid),
        cmocka_unit_test(test_active_index_is_checked_on_load),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
