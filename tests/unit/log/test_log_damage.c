/* Tests a log whose owner repairs damage (broker/log/repair/damage.h). The reference model plays
 * the other replica. Whatever the damage, only the damaged batches may become unreadable, and their
 * repair must restore the files byte for byte. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "broker/log/repair/damage.h"
#include "broker/log/repair/patch.h"
#include "broker/log/trim/tiering.h"
#include "broker/log/write/txn_marker.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/keyed_log_fixture.h"
#include "tests/unit/log/txn_batches.h"

enum { BATCHES = 24, PER_SEGMENT = 8, RECORDS = 2, IN_RECORDS = 70, CHECKPOINTS_MS = 70000 };
enum restart { NO_RESTART, CLEAN_RESTART, CRASH, RESTARTS };

struct path {
    char text[96];
};

static struct path file_of(int64_t base_offset, const char *suffix)
{
    struct path path;
    snprintf(path.text, sizeof path.text, "/data/logs/topic-3/%020lld%s", (long long)base_offset,
             suffix);
    return path;
}

static int64_t batch_bytes(const struct log_fixture *fx)
{
    return (int64_t)fx->model.items[0].bytes->size;
}

static void append(struct log_fixture *fx, size_t value_bytes, int producer)
{
    struct rng rng = fx->rng; /* The same codec and values give every batch the same size. */
    assert_int_equal(fixture_append(fx, RECORDS, value_bytes, producer), KAFKA_NONE);
    assert_int_equal(fx->model.items[fx->model.count - 1].bytes->size, batch_bytes(fx));
    fx->rng = rng;
}

/* Returns a log of three segments of equal batches, with a new leader epoch every five batches. */
static struct log_fixture *open_filled_log(size_t value_bytes)
{
    struct log_fixture *fx = fixture_new(1);
    fx->repairs_damage = true;
    fx->config.index_interval_bytes = 200;
    fx->config.segment_bytes = 1 << 20;
    assert_true(fixture_open(fx));
    for (int i = 0; i < BATCHES; i++) {
        fx->epoch += i % 5 == 0;
        append(fx, value_bytes, i % 2);
        fx->config.segment_bytes = (int32_t)(PER_SEGMENT * batch_bytes(fx));
        log_configure(fx->log, &fx->config);
    }
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, CHECKPOINTS_MS));
    return fx;
}

static void stop(struct log_fixture *fx, enum restart how)
{
    if (how == CLEAN_RESTART) {
        assert_true(fixture_close(fx));
    } else if (how == CRASH) {
        fixture_crash(fx, SIM_POWER);
    }
}

static void start(struct log_fixture *fx, enum restart how)
{
    if (how == CRASH) {
        fixture_restart(fx);
    }
    if (how != NO_RESTART && !fixture_open(fx)) {
        fail_msg("%s", fx->text.text);
    }
}

static struct path segment_of_batch(int batch)
{
    return file_of((int64_t)batch / PER_SEGMENT * PER_SEGMENT * RECORDS, ".log");
}

static void flip(struct log_fixture *fx, int batch, int64_t at, int bit)
{
    assert_true(sim_disk_flip_bit(fx->node, segment_of_batch(batch).text,
                                  batch % PER_SEGMENT * batch_bytes(fx) + at, (uint8_t)(1U << bit),
                                  true));
}

static void on_read(struct log_read *read)
{
    ((struct log_fixture *)read->ctx)->completed = true;
}

/* Reads the batch at `offset`. If there is one, asserts that it equals the model's. */
static enum err read_batch(struct log_fixture *fx, int64_t offset)
{
    struct log_read read = {.offset = offset,
                            .limit_offset = INT64_MAX,
                            .max_bytes = 1,
                            .min_one_batch = true,
                            .want_bytes = true,
                            .done = on_read,
                            .ctx = fx};
    fx->completed = false;
    fx->error = ERR_NONE;
    assert_true(log_read(fx->log, &read) || fixture_wait(fx));
    if (read.error == ERR_NONE && fx->model.count > 0) {
        const struct buf *expected = fx->model.items[offset / RECORDS].bytes;
        assert_int_equal(read.size, expected->size);
        assert_memory_equal(read.bytes->data, expected->data, expected->size);
    }
    buf_unref(read.bytes);
    return read.error;
}

/* Asserts that exactly the batches [first, end) are unreadable and listed. */
static void check_damaged(struct log_fixture *fx, int first, int end)
{
    assert_int_equal(log_end(fx->log), BATCHES * RECORDS);
    for (int i = BATCHES - 1; i >= 0; i--) {
        enum err error = read_batch(fx, (int64_t)i * RECORDS);
        if (error != (i >= first && i < end ? ERR_BUSY : ERR_NONE)) {
            fail_msg("batches [%d, %d) are damaged, but batch %d gives: %s", first, end, i,
                     err_name(error));
        }
    }
    assert_int_equal(log_damage_at(fx->log, 0)->first_offset, first * RECORDS);
    assert_int_equal(log_damage_at(fx->log, log_damage_count(fx->log) - 1)->next_offset,
                     end * RECORDS);
}

static void on_repaired(void *ctx, enum err error, const struct err_text *text)
{
    struct log_fixture *fx = ctx;
    fx->completed = true;
    fx->error = error;
    fx->text = *text;
}

static enum err await_repair(struct log_fixture *fx)
{
    fx->completed = false;
    fx->error = ERR_NONE;
    (void)fixture_wait(fx);
    return fx->error;
}

/* Offers the model's batches [first, end), as another replica's response. */
static enum err repair_with(struct log_fixture *fx, int first, int end)
{
    struct bytes records = {0};
    for (int i = first; i < end; i++) {
        bytes_append(&records, fx->model.items[i].bytes->data, fx->model.items[i].bytes->size);
    }
    log_repair(fx->log, (int64_t)first * RECORDS, records.data, records.size, on_repaired, fx);
    bytes_free(&records);
    return await_repair(fx);
}

static void repair_all(struct log_fixture *fx)
{
    while (log_damage_count(fx->log) > 0) {
        int first = (int)(log_damage_at(fx->log, 0)->first_offset / RECORDS);
        assert_int_equal(repair_with(fx, first, first + 3 < BATCHES ? first + 3 : BATCHES),
                         ERR_NONE);
    }
}

static void check_restored(struct log_fixture *fx)
{
    assert_true(fixture_run(fx, 2000));
    assert_int_equal(log_damage_count(fx->log), 0);
    assert_true(fixture_check_exact(fx));
    assert_int_equal(fixture_append(fx, RECORDS, 10, 1), KAFKA_NONE); /* The sequence is known. */
    assert_true(fixture_close(fx));
    fixture_check_files(fx);
    fixture_free(fx);
}

/* Flips each bit of the header in turn, and some of the records, in the first, a middle and the
 * last batch of a rolled and of the active segment. */
static void test_any_flip_hides_one_batch(void **state)
{
    (void)state;
    static const int batches[] = {0, 5, 7, 16, 22, 23};
    for (enum restart how = 0; how < RESTARTS; how++) {
        struct log_fixture *fx = open_filled_log(20);
        for (int bit = 0; bit < 8 * batch_bytes(fx); bit += bit < 8 * BATCH_CRC_START ? 1 : 13) {
            int batch = batches[(bit + bit / 8) % 6];
            stop(fx, how);
            flip(fx, batch, bit / 8, bit % 8);
            start(fx, how);
            check_damaged(fx, batch, batch + 1);
            if (bit < 8 * (BATCH_CRC_START - 4)) {
                log_repair_locally(fx->log, (int64_t)batch * RECORDS, on_repaired, fx);
                assert_int_equal(await_repair(fx), ERR_NONE);
            }
            repair_all(fx);
            log_set_high_watermark(fx->log, log_end(fx->log));
            assert_true(fixture_run(fx, how == CRASH ? CHECKPOINTS_MS : 100));
        }
        check_restored(fx);
    }
}

/* The lowered base offset, 4 instead of 6, lies within the offsets of the damage before it. */
static void test_base_offset_flip_after_damage(void **state)
{
    (void)state;
    for (enum restart how = 0; how < RESTARTS; how++) {
        struct log_fixture *fx = open_filled_log(20);
        stop(fx, how);
        flip(fx, 1, IN_RECORDS, 0);
        flip(fx, 2, IN_RECORDS, 0);
        flip(fx, 3, 7, 1);
        start(fx, how);
        assert_int_equal(read_batch(fx, RECORDS), ERR_BUSY);
        check_damaged(fx, 1, 4);
        repair_all(fx);
        check_restored(fx);
    }
}

/* The raised base offset, 6 instead of 2, looks like a gap, because the next header is wrong too.
 */
static void test_base_offset_flip_before_damage(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2 * RESTARTS; i++) {
        struct log_fixture *fx = open_filled_log(20);
        stop(fx, i / 2);
        flip(fx, 1, 7, 2);
        flip(fx, 2, i % 2 == 0 ? 5 : 16, 0);
        start(fx, i / 2);
        assert_int_equal(read_batch(fx, RECORDS), ERR_BUSY);
        check_damaged(fx, 1, 3);
        repair_all(fx);
        check_restored(fx);
    }
}

static void check_flip_between_invalid_headers(enum restart how, bool is_compacted, int batch,
                                               int64_t header_byte)
{
    struct log_fixture *fx = open_filled_log(20);
    fx->config.compacted = is_compacted;
    log_configure(fx->log, &fx->config);
    stop(fx, how);
    flip(fx, batch - 1, header_byte, 0);
    flip(fx, batch, batch < PER_SEGMENT ? 7 : 4, 3); /* A closed segment limits the offset. */
    flip(fx, batch + 1, header_byte, 0);
    start(fx, how);
    assert_int_equal(read_batch(fx, (int64_t)(batch - 1) * RECORDS), ERR_BUSY);
    check_damaged(fx, batch - 1, batch + 2);
    repair_all(fx);
    check_restored(fx);
}

/* Both neighbours have a wrong length or a wrong magic byte. Only the base offset in the second
 * one's header shows that this one was raised (simulator seed 96002994). */
static void test_base_offset_flip_between_invalid_headers(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2 * RESTARTS; i++) {
        for (int batch = 1; batch < BATCHES; batch += BATCHES - PER_SEGMENT) {
            check_flip_between_invalid_headers(i / 2, i % 2 == 0, batch, 8);
            check_flip_between_invalid_headers(i / 2, i % 2 == 0, batch, 16);
        }
    }
}

static void test_lost_bytes(void **state)
{
    (void)state;
    /* The batches [first, end) are lost, by zeroing them or by cutting the file before them. */
    static const struct {
        int first, end;
        bool cut;
    } cases[] = {{1, 6, false}, {4, 8, false},  {8, 11, false}, {20, 24, false}, {5, 8, true},
                 {8, 16, true}, {19, 24, true}, {0, 8, true},   {16, 24, true}};
    for (size_t i = 0; i < RESTARTS * (sizeof cases / sizeof *cases); i++) {
        enum restart how = (enum restart)(i % RESTARTS);
        int first = cases[i / RESTARTS].first;
        int end = cases[i / RESTARTS].end;
        struct log_fixture *fx = open_filled_log(20);
        struct bytes content = {0};
        struct path path = segment_of_batch(first);
        size_t at = (size_t)(first % PER_SEGMENT * batch_bytes(fx));
        stop(fx, how);
        assert_true(sim_disk_get(fx->node, path.text, &content));
        for (size_t k = at; k < at + (size_t)((end - first) * batch_bytes(fx)); k++) {
            assert_true(sim_disk_flip_bit(fx->node, path.text, (int64_t)k, content.data[k], true));
        }
        if (cases[i / RESTARTS].cut && how != NO_RESTART) {
            sim_disk_remove(fx->node, path.text);
            if (at > 0) {
                sim_disk_put(fx->node, path.text, content.data, at);
            }
        }
        bytes_free(&content);
        start(fx, how);
        check_damaged(fx, first, end);
        repair_all(fx);
        check_restored(fx);
    }
}

/* The truncation replays the producer state from a file that has been removed meanwhile. */
static void test_truncation_in_removed_segment(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    for (int i = 0; i < 6; i++) {
        append(fx, 20, 1);
    }
    assert_true(fixture_run(fx, 1000));
    sim_disk_remove(fx->node, segment_of_batch(BATCHES - 1).text);
    fixture_truncate(fx, (BATCHES - 1) * RECORDS);
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(repair_with(fx, BATCHES - PER_SEGMENT, BATCHES - 1), ERR_NONE);
    check_restored(fx);
}

static void test_unreadable_sector(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(3000);
    assert_true(sim_disk_evict(fx->node, segment_of_batch(10).text));
    sim_disk_make_unreadable(fx->node, segment_of_batch(10).text, 2 * batch_bytes(fx) + 500, 512);
    check_damaged(fx, 10, 11);
    log_damage_set_state(fx->log, 10 * RECORDS, LOG_DAMAGE_NO_COPY);
    assert_int_equal(read_batch(fx, 10 * RECORDS), ERR_IO);
    stop(fx, CLEAN_RESTART);
    start(fx, CLEAN_RESTART); /* The start rereads the segment, and must not fail the directory. */
    assert_int_equal(log_damage_count(fx->log), 1);
    repair_all(fx);
    check_restored(fx);
}

/* Damage below the log start offset is never repaired, so nothing may wait for its repair. */
static void test_damage_below_log_start(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    log_advance_start(fx->log, 20 * RECORDS);
    assert_true(fixture_run(fx, CHECKPOINTS_MS));
    stop(fx, CRASH);
    flip(fx, 17, IN_RECORDS, 0);
    start(fx, CRASH);
    assert_int_equal(fixture_append(fx, RECORDS, 20, 0), KAFKA_NONE);
    int64_t bytes = log_bytes(fx->log);
    fx->config.compacted = true;
    log_configure(fx->log, &fx->config);
    roll_and_compact(fx);
    assert_int_equal(log_damage_count(fx->log), 0);
    assert_true(log_bytes(fx->log) < bytes - batch_bytes(fx));
    fixture_free(fx);
}

/* The damage spans the log start offset, whose batch the other replica has compacted away. */
static void test_repair_of_compacted_log_start(void **state)
{
    (void)state;
    enum { FIRST = 20 };
    for (int last_damaged = FIRST; last_damaged <= FIRST + 1; last_damaged++) {
        struct log_fixture *fx = open_filled_log(20);
        fx->config.compacted = true;
        log_configure(fx->log, &fx->config);
        log_advance_start(fx->log, FIRST * RECORDS);
        for (int i = FIRST - 1; i <= last_damaged; i++) {
            flip(fx, i, IN_RECORDS, 0);
        }
        log_check_segment(fx->log, FIRST * RECORDS);
        assert_true(fixture_run(fx, 1000));
        assert_int_equal(log_damage_count(fx->log), 1);
        const struct buf *next = fx->model.items[FIRST + 1].bytes;
        log_repair(fx->log, FIRST * RECORDS, next->data, next->size, on_repaired, fx);
        assert_int_equal(await_repair(fx), ERR_NONE);
        log_check_segment(fx->log, FIRST * RECORDS);
        assert_true(fixture_run(fx, 1000));
        assert_int_equal(log_damage_count(fx->log), 0);
        assert_int_equal(read_batch(fx, (FIRST + 1) * RECORDS), ERR_NONE);
        fixture_free(fx);
    }
}

/* Several replicas each have a part of the range, and one offers a diverged log. */
static void test_repair_in_pieces(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    for (int batch = 1; batch < 7; batch++) {
        flip(fx, batch, IN_RECORDS, 0);
    }
    check_damaged(fx, 1, 7);
    batch_set_leader_epoch(fx->model.items[1].bytes->data, fx->model.items[1].epoch + 1);
    assert_int_equal(repair_with(fx, 1, 7), ERR_CORRUPT);
    batch_set_leader_epoch(fx->model.items[1].bytes->data, fx->model.items[1].epoch);
    fx->model.items[1].bytes->data[IN_RECORDS] ^= 1;
    assert_int_equal(repair_with(fx, 1, 7), ERR_CORRUPT);
    fx->model.items[1].bytes->data[IN_RECORDS] ^= 1;
    assert_int_equal(repair_with(fx, 3, 5), ERR_NONE);
    assert_int_equal(log_damage_count(fx->log), 2);
    assert_int_equal(read_batch(fx, 3 * RECORDS), ERR_NONE);
    assert_int_equal(repair_with(fx, 6, 9), ERR_NONE);
    repair_all(fx);
    check_restored(fx);
}

/* A crash at any point of a skip leaves the range damaged or skipped, and the rest intact. */
static void test_crash_during_skip(void **state)
{
    (void)state;
    bool finished = false;
    for (uint64_t operation = 1; !finished; operation++) {
        struct log_fixture *fx = open_filled_log(20);
        flip(fx, 18, IN_RECORDS, 0);
        check_damaged(fx, 18, 19);
        fixture_crash_at(fx, operation, operation % 2 == 0 ? SIM_POWER : SIM_POWER_CUT);
        log_skip_damage(fx->log, 18 * RECORDS, 19 * RECORDS, on_repaired, fx);
        finished = await_repair(fx) == ERR_NONE && !fx->crashed;
        if (finished) {
            fixture_crash(fx, SIM_POWER);
            assert_true(sim_disk_exists(fx->node, file_of(18 * RECORDS, ".skipped").text));
        }
        start(fx, CRASH);
        for (int i = 0; i < BATCHES; i++) {
            assert_true(i == 18 || read_batch(fx, (int64_t)i * RECORDS) == ERR_NONE);
        }
        fixture_clear_model(fx);
        enum err error = read_batch(fx, 18 * RECORDS);
        assert_true(error == ERR_NONE || (error == ERR_BUSY && !finished));
        fixture_free(fx);
    }
}

/* A truncation neither fails at damage nor ends the log before it. */
static void test_truncation_into_damage(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    for (int batch = 10; batch < 14; batch++) {
        flip(fx, batch, IN_RECORDS, 0);
    }
    fixture_truncate(fx, 12 * RECORDS);
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(log_end(fx->log), 12 * RECORDS);
    assert_int_equal(log_damage_at(fx->log, 0)->next_offset, 12 * RECORDS);
    assert_int_equal(repair_with(fx, 10, 12), ERR_NONE);
    check_restored(fx);
}

/* One flipped bit above the offset checkpoints is not an incomplete write, so nothing is truncated.
 */
static void test_flip_above_checkpoints(void **state)
{
    (void)state;
    for (int batch = BATCHES; batch < BATCHES + 3; batch++) {
        struct log_fixture *fx = open_filled_log(20);
        for (int i = 0; i < 3; i++) {
            append(fx, 20, 0);
        }
        assert_true(fixture_wait_durable(fx));
        stop(fx, CRASH);
        flip(fx, batch, IN_RECORDS, 3);
        start(fx, CRASH);
        assert_int_equal(log_end(fx->log), (BATCHES + 3) * RECORDS);
        assert_int_equal(repair_with(fx, batch, batch + 1), ERR_NONE);
        check_restored(fx);
    }
}

/* An incomplete write directly after the flipped batch is truncated, and the batch is kept. Two
 * flips in one batch look like such a write. */
static void test_flip_before_incomplete_write(void **state)
{
    (void)state;
    enum { IN_LENGTH = 10 };
    for (int i = 0; i < 4; i++) {
        int64_t at = i % 2 == 0 ? IN_LENGTH : IN_RECORDS;
        struct log_fixture *fx = open_filled_log(20);
        append(fx, 20, 0);
        append(fx, 20, 0);
        assert_true(fixture_wait_durable(fx));
        stop(fx, CRASH);
        fixture_forget_commits(fx);
        flip(fx, BATCHES, i < 2 ? IN_RECORDS : IN_LENGTH, 3);
        flip(fx, BATCHES + 1, at, 6);
        flip(fx, BATCHES + 1, at, 7);
        start(fx, CRASH);
        assert_int_equal(log_end(fx->log), (BATCHES + 1) * RECORDS);
        assert_int_equal(repair_with(fx, BATCHES, BATCHES + 1), ERR_NONE);
        assert_int_equal(read_batch(fx, (int64_t)BATCHES * RECORDS), ERR_NONE);
        fixture_free(fx);
    }
}

/* Nothing follows the last batch, so only the partition's leader epoch and the absence of
 * compaction show that its header is wrong, or that it is intact after a wrong one. */
static void test_header_flip_in_last_batches(void **state)
{
    (void)state;
    static const int positions[] = {0, 6, 7, 12, 15};
    for (size_t i = 0; i < 2 * sizeof positions / sizeof *positions; i++) {
        int batch = BATCHES + 1 + (int)(i % 2);
        struct log_fixture *fx = open_filled_log(20);
        for (int k = 0; k < 3; k++) {
            append(fx, 20, 0);
        }
        assert_true(fixture_run(fx, 1000));
        stop(fx, CRASH);
        flip(fx, batch, positions[i / 2], 6);
        fx->config.epoch_limit = fx->epoch + 1;
        start(fx, CRASH);
        assert_int_equal(log_end(fx->log), (BATCHES + 3) * RECORDS);
        log_repair_locally(fx->log, (int64_t)batch * RECORDS, on_repaired, fx);
        assert_int_equal(await_repair(fx), ERR_NONE);
        check_restored(fx);
    }
}

static void zero_records(struct log_fixture *fx, int batch)
{
    for (int64_t i = BATCH_CRC_START; i < batch_bytes(fx); i++) {
        struct path path = segment_of_batch(batch);
        int64_t at = batch % PER_SEGMENT * batch_bytes(fx) + i;
        int byte = sim_disk_stored_byte(fx->node, path.text, at);
        assert_true(sim_disk_flip_bit(fx->node, path.text, at, (uint8_t)byte, true));
    }
}

static void commit_batches(struct log_fixture *fx, int count)
{
    for (int i = 0; i < count; i++) {
        append(fx, 20, 0);
        assert_true(fixture_wait_durable(fx));
    }
}

/* Damage in a finished commit is no torn write (Alagappan et al., FAST 2018). That holds after a
 * truncation, during a shutdown, and when the broker crashes again before the repair. */
static void test_zeroed_batch_above_checkpoints(void **state)
{
    (void)state;
    for (int i = 0; i < 12; i++) {
        enum { KILL, POWER_LOSS, TRUNCATION, SHUTDOWN } event = (unsigned)i / 3;
        int batch = BATCHES + i % 3;
        struct log_fixture *fx = open_filled_log(20);
        commit_batches(fx, event == TRUNCATION ? 5 : 3);
        if (event == TRUNCATION) {
            fixture_truncate(fx, (BATCHES + 3) * RECORDS);
        }
        assert_true(event <= POWER_LOSS || fixture_run(fx, 500));

        assert_true(event != SHUTDOWN || fixture_close_log(fx));
        zero_records(fx, batch);
        for (int crashes = 0; crashes < 2; crashes++) {
            fixture_crash(fx, event == KILL && crashes == 0 ? SIM_KILL : SIM_POWER);
            start(fx, CRASH);
            assert_int_equal(log_end(fx->log), (BATCHES + 3) * RECORDS);
        }
        assert_int_equal(repair_with(fx, batch, batch + 1), ERR_NONE);
        check_restored(fx);
    }
}

/* The disk has stored the end of an unfinished commit, but not its beginning. No replica need have
 * those records, so they must not be listed, even directly after damage. */
static void test_torn_commit_is_not_damage(void **state)
{
    (void)state;
    static const char points_path[] = "/data/logs/.barnabas-commits";
    for (int damaged = 0; damaged < 2; damaged++) {
        struct log_fixture *fx = open_filled_log(20);
        struct bytes points = {0};
        commit_batches(fx, 2);
        assert_true(sim_disk_get(fx->node, points_path, &points));
        commit_batches(fx, 3);
        stop(fx, CRASH);
        sim_disk_put(fx->node, points_path, points.data, points.size);
        bytes_free(&points);
        zero_records(fx, BATCHES + 2);
        zero_records(fx, BATCHES + 2 - damaged);
        start(fx, CRASH);
        assert_int_equal(log_end(fx->log), (BATCHES + 2) * RECORDS);
        assert_true(!damaged || repair_with(fx, BATCHES + 1, BATCHES + 2) == ERR_NONE);
        fixture_trim_model(fx);
        check_restored(fx);
    }
}

/* The broker is killed while it writes a commit point. The previous point must still show that the
 * damaged batch was acknowledged. */
static void test_torn_commit_point_leaves_the_previous_one(void **state)
{
    (void)state;
    static const char points_path[] = "/data/logs/.barnabas-commits";
    for (int count = 1; count <= 2; count++) {
        struct log_fixture *fx = open_filled_log(20);
        LOCAL_BYTES(before);
        LOCAL_BYTES(after);
        commit_batches(fx, count);
        assert_true(sim_disk_get(fx->node, points_path, &before));
        commit_batches(fx, 1);
        stop(fx, CRASH);
        assert_true(sim_disk_get(fx->node, points_path, &after));
        int64_t at = FIND_INDEX(i, (int64_t)before.size, before.data[i] != after.data[i]);
        assert_true(at >= 0 && sim_disk_flip(fx->node, points_path, at, 1));
        zero_records(fx, BATCHES + count - 1);
        start(fx, CRASH);
        assert_int_equal(log_end(fx->log), (BATCHES + count + 1) * RECORDS);
        assert_int_equal(repair_with(fx, BATCHES + count - 1, BATCHES + count), ERR_NONE);
        check_restored(fx);
    }
}

/* The flipped epoch is in order with its neighbours: 5, 7 and 9 become 5, 5 or 6, and 9. In the
 * last batch, 9 becomes 8 or 11. */
static void test_plausible_epoch_flip_after_crash(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        int batch = BATCHES + i / 2;
        struct log_fixture *fx = open_filled_log(20);
        for (int k = 0; k < 2; k++) {
            assert_true(fixture_run(fx, 500));
            fx->epoch += 2;
            commit_batches(fx, 1);
        }
        fixture_crash(fx, SIM_KILL);
        flip(fx, batch, 15, i % 2);
        start(fx, CRASH);
        log_repair_locally(fx->log, (int64_t)batch * RECORDS, on_repaired, fx);
        assert_int_equal(await_repair(fx), ERR_NONE);
        check_restored(fx);
    }
}

/* A last batch above the offset checkpoints is kept after a damaged one, whatever their offsets
 * are. */
static void test_last_batch_after_damage(void **state)
{
    (void)state;
    for (int i = 0; i < 16; i++) {
        int damaged_records = 1 + i / 2 % 4;
        struct log_fixture *fx = open_filled_log(20);
        fx->config.segment_bytes = 1 << 20;
        log_configure(fx->log, &fx->config);
        assert_int_equal(fixture_append(fx, 1 + i % 2, 20, 0), KAFKA_NONE);
        int64_t position = log_bytes(fx->log) - (BATCHES - PER_SEGMENT) * batch_bytes(fx);
        assert_int_equal(fixture_append(fx, damaged_records, 20, 0), KAFKA_NONE);
        assert_true(fixture_wait_durable(fx));
        log_set_high_watermark(fx->log, log_end(fx->log));
        assert_true(fixture_run(fx, CHECKPOINTS_MS));
        assert_int_equal(fixture_append(fx, 1, 20, 0), KAFKA_NONE);
        assert_true(fixture_wait_durable(fx));
        int64_t end = log_end(fx->log);
        stop(fx, CRASH);
        flip(fx, BATCHES - PER_SEGMENT, position + (i < 8 ? 0 : IN_RECORDS), 3);
        start(fx, CRASH);
        assert_int_equal(log_end(fx->log), end);
        assert_int_equal(log_damage_at(fx->log, 0)->first_offset, end - 1 - damaged_records);
        assert_int_equal(log_damage_at(fx->log, 0)->next_offset, end - 1);
        fixture_free(fx);
    }
}

/* The gap that a lost segment leaves in a compacted log looks like any other, except for its index.
 */
static void test_missing_segment_of_compacted_log(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    stop(fx, CRASH);
    sim_disk_remove(fx->node, segment_of_batch(8).text);
    fx->config.compacted = true;
    start(fx, CRASH);
    check_damaged(fx, 8, 16);
    fixture_free(fx);
}

/* A consumer ends an aborted transaction at its marker, so a skip must keep the marker. */
static void test_skip_keeps_abort_marker(void **state)
{
    (void)state;
    static const enum txn_kind kinds[] = {TXN_DATA, TXN_ABORT, TXN_DATA, TXN_COMMIT};
    struct log_fixture *fx = fixture_new(1);
    fx->repairs_damage = true;
    assert_true(fixture_open(fx));
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(txn_append(fx->log, 7, kinds[i], env_wall_ms(fx->env)), ERR_NONE);
    }
    assert_true(fixture_wait_durable(fx));
    assert_true(
        sim_disk_flip_bit(fx->node, file_of(0, ".log").text, log_bytes(fx->log) / 2 - 1, 1, true));
    assert_int_equal(read_batch(fx, 1), ERR_BUSY);
    log_skip_damage(fx->log, 1, 2, on_repaired, fx);
    assert_int_equal(await_repair(fx), ERR_NONE);
    stop(fx, CRASH);
    sim_disk_remove(fx->node, file_of(4, ".snapshot").text); /* The markers are replayed. */
    start(fx, CRASH);
    assert_int_equal(log_each_aborted_txn(fx->log, 0, 1, NULL, NULL), 1);
    assert_int_equal(log_each_aborted_txn(fx->log, 2, 4, NULL, NULL), 0);
    fixture_free(fx);
}

/* After a crash, the leader epoch file is believed above the recovery point only as far as the next
 * batch confirms it. Here the damaged batch is the first of its segment and of its epoch. */
static void test_epoch_flip_above_checkpoints(void **state)
{
    (void)state;
    for (int bit = 0; bit < 32; bit++) {
        struct log_fixture *fx = open_filled_log(20);
        fx->epoch++;
        append(fx, 20, 0);
        append(fx, 20, 0);
        assert_true(fixture_run(fx, 1000));
        stop(fx, CRASH);
        flip(fx, BATCHES, BATCH_PREFIX_BYTES + bit / 8, bit % 8);
        start(fx, CRASH);
        log_repair_locally(fx->log, BATCHES * RECORDS, on_repaired, fx);
        assert_int_equal(await_repair(fx), ERR_NONE);
        check_restored(fx);
    }
}

/* The high watermark can be checkpointed before the recovery point. The log then keeps the damaged
 * tail, and must know its leader epoch, or else the other replicas' batches would not fit. */
static void test_epoch_of_damaged_tail_below_high_watermark(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    log_dir_configure_offset_checkpoints(fx->dir, 100, 10 * CHECKPOINTS_MS);
    append(fx, 20, 0);
    fx->epoch++;
    append(fx, 20, 0);
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, 10000));
    stop(fx, CRASH);
    flip(fx, BATCHES, IN_RECORDS, 0);
    flip(fx, BATCHES, 0, 6);
    flip(fx, BATCHES + 1, IN_RECORDS, 0);
    start(fx, CRASH);
    assert_int_equal(log_end(fx->log), (BATCHES + 2) * RECORDS);
    assert_int_equal(log_epoch_at(fx->log, (BATCHES + 1) * RECORDS), fx->epoch);
    fixture_free(fx);
}

/* A record's value may be a valid batch with plausible offsets. It must never be served as one. */
static void test_batch_inside_a_record(void **state)
{
    (void)state;
    for (int64_t at = 0; at < BATCH_HEADER_BYTES; at++) {
        struct log_fixture *fx = open_filled_log(20);
        struct batch_builder builder;
        struct bytes outer = {0};
        struct log_append_result result;
        struct buf *inner = fixture_build(fx, 1, 5, -1, 1000);
        int64_t offset = log_end(fx->log);
        batch_set_base_offset(inner->data, offset + 1);
        batch_set_leader_epoch(inner->data, fx->epoch);
        batch_builder_init(&builder);
        for (int i = 0; i < 2; i++) {
            batch_builder_add(&builder, 1000, (struct wire_bytes){NULL, -1},
                              (struct wire_bytes){inner->data, (int32_t)inner->size}, NULL, 0);
        }
        assert_int_equal(batch_build(&builder, &outer, NULL), ERR_NONE);
        for (int i = 0; i < 2; i++) {
            struct buf *buf = buf_copy(outer.data, outer.size);
            log_append_as_leader(fx->log, buf, 0, buf->size, fx->epoch, &result);
            buf_unref(buf);
        }
        assert_true(fixture_wait_durable(fx));
        fixture_clear_model(fx);
        assert_true(sim_disk_flip_bit(fx->node, file_of(offset, ".log").text, at, 0x55, true));
        assert_int_equal(read_batch(fx, offset + 1), ERR_BUSY);
        assert_int_equal(read_batch(fx, offset + 2), ERR_NONE);
        batch_builder_free(&builder);
        bytes_free(&outer);
        buf_unref(inner);
        fixture_free(fx);
    }
}

/* While an abort marker is unreadable, its transaction must not pass as part of the next one. */
static void test_damaged_abort_marker(void **state)
{
    (void)state;
    static const enum txn_kind kinds[] = {TXN_DATA, TXN_ABORT, TXN_DATA, TXN_COMMIT};
    struct log_fixture *fx = fixture_new(1);
    struct bytes content = {0};
    struct batch first;
    fx->repairs_damage = true;
    assert_true(fixture_open(fx));
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(txn_append(fx->log, 7, kinds[i], env_wall_ms(fx->env)), ERR_NONE);
    }
    assert_true(fixture_wait_durable(fx));
    stop(fx, CRASH);
    assert_true(sim_disk_get(fx->node, file_of(0, ".log").text, &content));
    assert_int_equal(batch_parse(content.data, content.size, &first, NULL), ERR_NONE);
    assert_true(sim_disk_flip(fx->node, file_of(0, ".log").text, first.size + IN_RECORDS, 1));
    for (int restarts = 0; restarts < 2; restarts++) {
        start(fx, restarts == 0 ? CRASH : CLEAN_RESTART);
        assert_true(fixture_run(fx, 2000));
        assert_int_equal(log_last_stable_offset(fx->log, 4), 0);
        stop(fx, restarts == 0 ? CLEAN_RESTART : NO_RESTART);
    }
    log_repair(fx->log, 1, content.data + first.size, content.size - first.size, on_repaired, fx);
    assert_int_equal(await_repair(fx), ERR_NONE);
    for (int restarts = 0; restarts < 2; restarts++) {
        assert_true(fixture_run(fx, 2000));
        assert_int_equal(log_last_stable_offset(fx->log, 4), 4);
        assert_int_equal(log_each_aborted_txn(fx->log, 0, 1, NULL, NULL), 1);
        assert_int_equal(log_each_aborted_txn(fx->log, 2, 4, NULL, NULL), 0);
        stop(fx, CLEAN_RESTART);
        start(fx, CLEAN_RESTART);
    }
    bytes_free(&content);
    fixture_free(fx);
}

/* A replica that has compacted less supplies a superseded record, which must be removed again. The
 * cleaner waits while the range is damaged. */
static void test_repair_from_less_compacted_replica(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    struct bytes original = {0};
    fx->repairs_damage = true;
    stop(fx, CLEAN_RESTART);
    start(fx, CLEAN_RESTART);
    assert_int_equal(put(fx, "ab"), KAFKA_NONE);
    assert_int_equal(put(fx, "a"), KAFKA_NONE);
    assert_true(fixture_wait_durable(fx));
    assert_true(sim_disk_get(fx->node, file_of(0, ".log").text, &original));
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "b1 a2");
    assert_true(sim_disk_flip_bit(fx->node, file_of(0, ".log").text, BATCH_HEADER_BYTES, 1, true));
    assert_int_equal(put(fx, "c"), KAFKA_NONE);
    roll_and_compact(fx);
    assert_int_equal(log_damage_count(fx->log), 1);
    log_repair_exactly(fx->log, 0, original.data, original.size, on_repaired, fx);
    assert_int_equal(await_repair(fx), ERR_CORRUPT);
    log_repair(fx->log, 0, original.data, original.size, on_repaired, fx);
    assert_int_equal(await_repair(fx), ERR_NONE);
    assert_string_equal(describe_log(fx), "a0 b1 a2 c3");
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "b1 a2 c3");
    bytes_free(&original);
    fixture_free(fx);
}

/* A roll rewrites the damaged .txnindex without the transaction whose marker is unreadable. */
static void test_damaged_abort_marker_and_index(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(1);
    struct bytes content = {0};
    struct batch first;
    fx->repairs_damage = true;
    assert_true(fixture_open(fx));
    for (int i = 0; i < 4; i++) {
        assert_int_equal(
            txn_append(fx->log, 7 + i / 2, i % 2 ? TXN_ABORT : TXN_DATA, env_wall_ms(fx->env)),
            ERR_NONE);
    }
    stop(fx, CLEAN_RESTART);
    assert_true(sim_disk_get(fx->node, file_of(0, ".log").text, &content));
    assert_int_equal(batch_parse(content.data, content.size, &first, NULL), ERR_NONE);
    assert_true(sim_disk_flip(fx->node, file_of(0, ".log").text, first.size + IN_RECORDS, 1));
    assert_true(sim_disk_flip(fx->node, file_of(0, ".txnindex").text, 9, 1));
    start(fx, CLEAN_RESTART);
    log_roll(fx->log);
    assert_true(fixture_run(fx, 2000));
    log_repair(fx->log, 1, content.data + first.size, content.size - first.size, on_repaired, fx);
    assert_int_equal(await_repair(fx), ERR_NONE);
    for (int restarts = 0; restarts < 2; restarts++) {
        assert_true(fixture_run(fx, 2000));
        assert_int_equal(log_each_aborted_txn(fx->log, 0, 4, NULL, NULL), 2);
        stop(fx, CLEAN_RESTART);
        start(fx, CLEAN_RESTART);
    }
    bytes_free(&content);
    fixture_free(fx);
}

static void check_commit_marker_repair(bool rolls, bool aborts_data, enum restart after_repair)
{
    const enum txn_kind kinds[] = {TXN_DATA, TXN_COMMIT, aborts_data ? TXN_DATA : TXN_ABORT,
                                   TXN_ABORT};
    struct log_fixture *fx = fixture_new(1);
    struct bytes content = {0};
    struct batch first;
    fx->repairs_damage = true;
    assert_true(fixture_open(fx));
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(txn_append(fx->log, 7, kinds[i], env_wall_ms(fx->env)), ERR_NONE);
    }
    assert_true(fixture_wait_durable(fx));
    stop(fx, CRASH);
    assert_true(sim_disk_get(fx->node, file_of(0, ".log").text, &content));
    assert_int_equal(batch_parse(content.data, content.size, &first, NULL), ERR_NONE);
    assert_true(sim_disk_flip(fx->node, file_of(0, ".log").text, first.size + IN_RECORDS, 1));
    start(fx, CRASH);
    if (rolls) {
        log_roll(fx->log);
    }
    stop(fx, CLEAN_RESTART); /* The .txnindex now lists offset 0 as aborted. */
    start(fx, CLEAN_RESTART);
    assert_true(fixture_run(fx, 2000));
    log_repair(fx->log, 1, content.data + first.size, content.size - first.size, on_repaired, fx);
    assert_int_equal(await_repair(fx), ERR_NONE);
    stop(fx, after_repair);
    start(fx, after_repair);
    for (int restarts = 0; restarts < 2; restarts++) {
        assert_true(fixture_run(fx, 2000));
        assert_int_equal(log_last_stable_offset(fx->log, 4), 4);
        assert_int_equal(log_each_aborted_txn(fx->log, 0, 1, NULL, NULL), 0);
        assert_int_equal(log_each_aborted_txn(fx->log, 2, 4, NULL, NULL), aborts_data);
        stop(fx, CLEAN_RESTART);
        start(fx, CLEAN_RESTART);
    }
    bytes_free(&content);
    fixture_free(fx);
}

/* An abort marker covers only the records after its producer's previous marker (KIP-98). */
static void test_damaged_commit_marker(void **state)
{
    (void)state;
    for (enum restart how = 0; how < RESTARTS; how++) {
        for (int i = 0; i < 4; i++) {
            check_commit_marker_repair(i % 2 == 0, i >= 2, how);
        }
    }
}

/* OUT_OF_ORDER_SEQUENCE_NUMBER tells a producer that records are lost (KIP-98). */
static void test_damaged_last_batch_of_producer(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    stop(fx, CRASH);
    flip(fx, BATCHES - 1, IN_RECORDS, 0);
    start(fx, CRASH);
    assert_true(fixture_run(fx, 1000));
    log_damage_set_state(fx->log, log_end(fx->log) - 1, LOG_DAMAGE_SOURCE_UNAVAILABLE);
    assert_int_equal(fixture_append(fx, RECORDS, 20, 1), KAFKA_KAFKA_STORAGE_ERROR);
    log_damage_set_state(fx->log, log_end(fx->log) - 1, LOG_DAMAGE_NO_COPY);
    assert_int_equal(fixture_append(fx, RECORDS, 20, 1), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    fixture_free(fx);
}

static void test_first_segment_and_epochs_are_missing(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    stop(fx, CRASH);
    sim_disk_remove(fx->node, segment_of_batch(0).text);
    sim_disk_remove(fx->node, "/data/logs/topic-3/leader-epoch-checkpoint");
    sim_disk_remove(fx->node, "/data/logs/topic-3/leader-epoch-checkpoint.tmp");
    start(fx, CRASH);
    check_damaged(fx, 0, 8);
    repair_all(fx);
    assert_true(fixture_check_exact(fx));
    fixture_free(fx);
}

/* Source: seed 109400027 of the simulator, in which a lookup by time skipped the segment. */
static void test_repair_during_truncation_keeps_timestamps_and_epochs(UNUSED void **state)
{
    struct log_fixture *fx = open_filled_log(20);
    int64_t max_timestamp = fx->log->segments[0]->max_timestamp;
    int32_t first_epoch = log_epoch_at(fx->log, 0);
    stop(fx, CRASH);
    sim_disk_remove(fx->node, segment_of_batch(0).text);
    sim_disk_remove(fx->node, "/data/logs/topic-3/leader-epoch-checkpoint");
    sim_disk_remove(fx->node, "/data/logs/topic-3/leader-epoch-checkpoint.tmp");
    start(fx, CRASH);
    check_damaged(fx, 0, PER_SEGMENT);
    LOCAL_BYTES(records);
    for (int i = 0; i < PER_SEGMENT; i++) {
        bytes_append(&records, fx->model.items[i].bytes->data, fx->model.items[i].bytes->size);
    }
    log_repair(fx->log, 0, records.data, records.size, on_repaired, fx);
    const uint8_t *data = NULL;
    for (size_t size = 0; size < records.size;) {
        assert_true(sim_step(fx->sim));
        assert_true(sim_disk_peek(fx->node, segment_of_batch(0).text, &data, &size));
    }
    log_truncate(fx->log, (int64_t)(BATCHES - 1) * RECORDS);
    assert_int_equal(await_repair(fx), ERR_NONE);
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(fx->log->segments[0]->max_timestamp, max_timestamp);
    assert_int_equal(log_epoch_at(fx->log, 0), first_epoch);
    fixture_free(fx);
}

/* Batch 8 begins a segment, and batch 10 an epoch. Without the epoch file's copy, batch 8 was
 * believed and batch 9 was blamed. Source: seed 35 of the simulator with one server. */
static void test_flipped_epoch_does_not_discredit_epoch_file(UNUSED void **state)
{
    enum { FLIPPED = 8, EPOCH_LOW_BYTE = 15 };
    struct log_fixture *fx = open_filled_log(20);
    int change = fx->model.items[FLIPPED].bytes->data[EPOCH_LOW_BYTE] ^
                 fx->model.items[FLIPPED + 2].bytes->data[EPOCH_LOW_BYTE];
    stop(fx, CLEAN_RESTART);
    for (int bit = 0; bit < 8; bit++) {
        if ((change >> bit & 1) != 0) {
            flip(fx, FLIPPED, EPOCH_LOW_BYTE, bit);
        }
    }
    sim_disk_remove(fx->node, "/data/logs/topic-3/leader-epoch-checkpoint.tmp");
    start(fx, CLEAN_RESTART);
    check_damaged(fx, FLIPPED, FLIPPED + 1);
    fixture_free(fx);
}

/* A copy of a compacted log has no leader epoch for the offsets before its first batch. */
static void test_compacted_copy_keeps_its_start(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(1);
    fx->repairs_damage = fx->config.compacted = true;
    fx->config.cleanup_delete = false;
    assert_true(fixture_open(fx));
    for (int64_t offset = 3; offset < 5; offset++) {
        struct bytes batch = {0};
        txn_marker_build(&(struct txn_marker){.producer_id = 7}, &batch);
        batch_set_base_offset(batch.data, offset);
        batch_set_leader_epoch(batch.data, 0);
        struct buf *buf = buf_copy(batch.data, batch.size);
        log_roll(fx->log);
        assert_int_equal(log_append_as_follower(fx->log, buf, 0, batch.size, &(int64_t){0}, NULL),
                         ERR_NONE);
        assert_true(fixture_run(fx, CHECKPOINTS_MS));
        buf_unref(buf);
        bytes_free(&batch);
    }
    stop(fx, CRASH);
    sim_disk_remove(fx->node, segment_of_batch(0).text);
    start(fx, CRASH);
    assert_int_equal(log_start(fx->log), 0);
    fixture_free(fx);
}

/* The log's descriptor is the last copy of a removed file. */
static void test_open_segment_is_removed(void **state)
{
    (void)state;
    for (int has_flip = 0; has_flip < 2; has_flip++) {
        struct log_fixture *fx = open_filled_log(20);
        commit_batches(fx, 3);
        assert_true(fixture_run(fx, 5000));
        if (has_flip) {
            flip(fx, BATCHES + 1, IN_RECORDS, 0);
            assert_int_equal(read_batch(fx, (BATCHES + 1) * RECORDS), ERR_BUSY);
        }
        sim_disk_remove(fx->node, segment_of_batch(BATCHES).text);
        log_check_segment(fx->log, BATCHES * RECORDS);
        assert_true(fixture_run(fx, 100));
        if (has_flip) {
            assert_int_equal(repair_with(fx, BATCHES + 1, BATCHES + 2), ERR_BUSY);
            assert_int_equal(repair_with(fx, BATCHES + 1, BATCHES + 2), ERR_NONE);
        } else {
            log_repair_locally(fx->log, BATCHES * RECORDS, on_repaired, fx);
            assert_int_equal(await_repair(fx), ERR_NONE);
        }
        check_restored(fx);
    }
}

static void test_only_unsynced_segment_remains(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(1);
    fx->repairs_damage = true;
    assert_true(fixture_open(fx));
    commit_batches(fx, 1);
    fx->config.segment_bytes = (int32_t)(2 * batch_bytes(fx));
    log_configure(fx->log, &fx->config);
    log_set_has_followers(fx->log, true);
    assert_true(fixture_run(fx, 200));
    sim_disk_hang(fx->node, 1U << SIM_SYNC, ".log", 10000000);
    append(fx, 20, 0);
    append(fx, 20, 0);
    assert_true(fixture_wait_written(fx));
    fixture_crash(fx, SIM_KILL);
    sim_disk_remove(fx->node, segment_of_batch(0).text);
    start(fx, CRASH);
    assert_int_equal(log_start(fx->log), 0);
    assert_int_equal(repair_with(fx, 0, 1), ERR_NONE);
    fixture_free(fx);
}

static void test_commit_points_after_start_on_full_disk(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    stop(fx, CLEAN_RESTART);
    sim_disk_limit(fx->node, 1);
    start(fx, CLEAN_RESTART);
    sim_disk_limit(fx->node, INT64_C(1) << 40);
    for (int i = 0; i < 2; i++) {
        assert_true(fixture_run(fx, 1500));
        commit_batches(fx, 1);
    }
    fixture_crash(fx, SIM_KILL);
    zero_records(fx, BATCHES + 1);
    start(fx, CRASH);
    assert_int_equal(log_end(fx->log), (BATCHES + 2) * RECORDS);
    fixture_free(fx);
}

/* After a crash, a damaged batch and its producer's retry leave one copy of the batch. */
static void test_retry_of_damaged_batch_waits(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    stop(fx, CRASH);
    flip(fx, BATCHES - 2, IN_RECORDS, 0);
    start(fx, CRASH);
    assert_true(fixture_run(fx, 1000));
    log_damage_set_state(fx->log, (BATCHES - 2) * RECORDS, LOG_DAMAGE_SOURCE_UNAVAILABLE);
    fx->next_sequence[0] -= RECORDS;
    assert_int_equal(fixture_append(fx, RECORDS, 20, 0), KAFKA_KAFKA_STORAGE_ERROR);
    assert_int_equal(fixture_append(fx, RECORDS, 20, 1), KAFKA_NONE);
    assert_true(fixture_run(fx, 300000));
    assert_int_equal(fixture_append(fx, RECORDS, 20, 2), KAFKA_NONE);
    fixture_free(fx);
}

/* A power cut during a truncation, with damage below it, loses nothing that the truncation
 * keeps. */
static void test_commit_point_survives_crash_during_truncation(void **state)
{
    (void)state;
    bool has_crashed = true;
    for (uint64_t k = 1; has_crashed; k++) {
        struct log_fixture *fx = open_filled_log(20);
        commit_batches(fx, 5);
        assert_true(fixture_run(fx, 200));
        fixture_crash_at(fx, k, SIM_POWER);
        fixture_truncate(fx, (BATCHES + 3) * RECORDS);
        has_crashed = !fixture_run(fx, 500);
        if (has_crashed) {
            zero_records(fx, BATCHES + 1);
            start(fx, CRASH);
            assert_true(log_end(fx->log) >= (BATCHES + 3) * RECORDS);
        }
        fixture_free(fx);
    }
}

/* The topic may have been deleted and created again while the broker was down. */
static void test_topic_id_and_its_copy_are_damaged(void **state)
{
    (void)state;
    for (int is_recreated = 0; is_recreated < 2; is_recreated++) {
        struct log_fixture *fx = open_filled_log(20);
        stop(fx, CRASH);
        assert_true(sim_disk_flip(fx->node, "/data/logs/topic-3/partition.metadata", 30, 1));
        assert_true(sim_disk_flip(fx->node, "/data/logs/topic-3/partition.metadata.tmp", 60, 1));
        for (size_t i = 0; is_recreated && i < sizeof fx->topic_id.bytes; i++) {
            fx->topic_id.bytes[i] ^= 0x55;
        }
        fixture_restart(fx);
        (void)fixture_open(fx);
        assert_int_equal(fx->error, is_recreated ? ERR_STALE : ERR_NONE);
        fixture_free(fx);
    }
}

/* The record ends with the bytes 1 and 0, which did not reach the disk. */
static void test_torn_write_lacks_one_bit(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(1);
    struct batch_builder builder;
    struct bytes batch = {0};
    fx->repairs_damage = true;
    assert_true(fixture_open(fx));
    commit_batches(fx, 1);
    stop(fx, CRASH);
    fixture_forget_commits(fx);
    batch_builder_init(&builder);
    batch_builder_add(&builder, 1000, (struct wire_bytes){NULL, -1},
                      (struct wire_bytes){(const uint8_t *)"\1", 1}, NULL, 0);
    assert_int_equal(batch_build(&builder, &batch, NULL), ERR_NONE);
    batch.data[batch.size - 2] = 0;
    sim_disk_put(fx->node, segment_of_batch(0).text, batch.data, batch.size);
    start(fx, CRASH);
    assert_int_equal(log_end(fx->log), 0);
    assert_int_equal(log_damage_count(fx->log), 0);
    bytes_free(&batch);
    batch_builder_free(&builder);
    fixture_free(fx);
}

/* The active segment is removed, and the broker crashes after a later write. Nothing is lost,
 * because that write restores the file. */
static void test_append_restores_removed_segment(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    commit_batches(fx, 2);
    sim_disk_remove(fx->node, segment_of_batch(BATCHES).text);
    commit_batches(fx, 1);
    stop(fx, CRASH);
    start(fx, CRASH);
    check_restored(fx);
}

/* The cut segment's damage extends across the next one, whose .txnindex is gone too. */
static void test_cut_segment_hides_missing_one(void **state)
{
    (void)state;
    static const char *const suffixes[] = {".log", ".txnindex", ".txnsum"};
    struct log_fixture *fx = fixture_new(1);
    struct bytes contents[2] = {0};
    fx->repairs_damage = true;
    assert_true(fixture_open(fx));
    for (int64_t i = 0; i < 2; i++) {
        assert_int_equal(txn_append(fx->log, 7, i ? TXN_ABORT : TXN_DATA, env_wall_ms(fx->env)),
                         ERR_NONE);
        log_roll(fx->log);
        assert_true(fixture_run(fx, 1000));
        assert_true(sim_disk_get(fx->node, file_of(i, ".log").text, &contents[i]));
    }
    stop(fx, CLEAN_RESTART);
    sim_disk_put(fx->node, file_of(0, ".log").text, contents[0].data, 30);
    for (size_t i = 0; i < 3; i++) {
        sim_disk_remove(fx->node, file_of(1, suffixes[i]).text);
    }
    start(fx, CLEAN_RESTART);
    for (int64_t i = 0; i < 2; i++) {
        log_repair(fx->log, i, contents[i].data, contents[i].size, on_repaired, fx);
        assert_int_equal(await_repair(fx), ERR_NONE);
        bytes_free(&contents[i]);
    }
    assert_true(fixture_run(fx, 2000));
    assert_int_equal(log_each_aborted_txn(fx->log, 0, 2, NULL, NULL), 1);
    fixture_free(fx);
}

static void test_local_repair_of_last_batch_before_cut(void **state)
{
    (void)state;
    enum { IN_LENGTH = 9 };
    struct log_fixture *fx = open_filled_log(20);
    struct bytes content = {0};
    stop(fx, CRASH);
    flip(fx, 2, IN_LENGTH, 6);
    assert_true(sim_disk_get(fx->node, segment_of_batch(0).text, &content));
    sim_disk_put(fx->node, segment_of_batch(0).text, content.data, (size_t)(3 * batch_bytes(fx)));
    bytes_free(&content);
    start(fx, CRASH);
    log_repair_locally(fx->log, 2 * RECORDS, on_repaired, fx);
    assert_int_equal(await_repair(fx), ERR_NONE);
    check_damaged(fx, 3, PER_SEGMENT);
    repair_all(fx);
    check_restored(fx);
}

static void check_commit_point_supplies_last_epoch(int epochs)
{
    struct log_fixture *fx = fixture_new(1);
    fx->repairs_damage = true;
    assert_true(fixture_open(fx));
    commit_batches(fx, 1);
    for (int i = 1; i < epochs; i++) {
        fx->epoch++;
        commit_batches(fx, 1);
    }
    fixture_crash(fx, SIM_KILL);
    sim_disk_put(fx->node, segment_of_batch(0).text, "", 0);
    sim_disk_remove(fx->node, "/data/logs/topic-3/leader-epoch-checkpoint");
    sim_disk_remove(fx->node, "/data/logs/topic-3/leader-epoch-checkpoint.tmp");
    start(fx, CRASH);
    assert_int_equal(log_last_epoch(fx->log), fx->epoch);
    assert_int_equal(repair_with(fx, 0, epochs), ERR_NONE);
    check_restored(fx);
}

/* A commit point describes two epochs completely. Of three, it lacks the start of the second. */
static void test_commit_point_supplies_last_epoch(void **state)
{
    (void)state;
    check_commit_point_supplies_last_epoch(2);
    check_commit_point_supplies_last_epoch(3);
}

/* The broker crashes before it has loaded the log, whose high watermark is out of date. */
static void test_manifest_restores_recovery_points(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    commit_batches(fx, 3);
    stop(fx, CLEAN_RESTART);
    zero_records(fx, BATCHES);
    assert_true(sim_disk_flip(fx->node, "/data/logs/recovery-point-offset-checkpoint", 0, 8));
    assert_true(sim_disk_flip(fx->node, "/data/logs/recovery-point-offset-checkpoint.tmp", 33, 1));
    assert_true(fixture_open_dir(fx));
    stop(fx, CRASH);
    start(fx, CRASH);
    assert_int_equal(log_end(fx->log), (BATCHES + 3) * RECORDS);
    fixture_free(fx);
}

/* The files are removed while the broker runs. A truncation may then reload the transactions. */
static void test_segment_is_removed_with_its_transaction_index(void **state)
{
    (void)state;
    static const char *const suffixes[] = {".log", ".txnindex", ".txnsum"};
    for (int truncates = 0; truncates < 2; truncates++) {
        struct log_fixture *fx = fixture_new(1);
        struct bytes content = {0};
        fx->repairs_damage = true;
        assert_true(fixture_open(fx));
        for (int i = 0; i < 3; i++) {
            assert_int_equal(
                txn_append(fx->log, 7, i > 0 ? TXN_ABORT : TXN_DATA, env_wall_ms(fx->env)),
                ERR_NONE);
            if (i == 1) {
                log_roll(fx->log);
            }
        }
        assert_true(fixture_run(fx, 1000));
        assert_true(sim_disk_get(fx->node, file_of(0, ".log").text, &content));
        for (size_t i = 0; i < 3; i++) {
            sim_disk_remove(fx->node, file_of(0, suffixes[i]).text);
        }
        if (truncates) {
            log_truncate(fx->log, 2);
        }
        log_check_segment(fx->log, 0);
        assert_true(fixture_run(fx, 1000));
        log_repair(fx->log, 0, content.data, content.size, on_repaired, fx);
        assert_int_equal(await_repair(fx), ERR_NONE);
        assert_true(fixture_run(fx, 2000));
        stop(fx, CRASH);
        start(fx, CRASH);
        assert_int_equal(log_each_aborted_txn(fx->log, 0, 2, NULL, NULL), 1);
        bytes_free(&content);
        fixture_free(fx);
    }
}

/* The replay of producers ignores leader epochs, so it sees only a gap. The lost segment has the
 * abort marker, and the aborted record is either there too or before it. */
static void test_wrong_epoch_hides_a_lost_abort_marker(void **state)
{
    (void)state;
    enum { EPOCH_LAST_BYTE = 15 };
    static const enum txn_kind kinds[] = {TXN_DATA,  TXN_COMMIT, TXN_DATA,  TXN_DATA,
                                          TXN_ABORT, TXN_DATA,   TXN_COMMIT};
    for (int64_t lost_from = 2; lost_from <= 4; lost_from += 2) {
        struct log_fixture *fx = fixture_new(1);
        LOCAL_BYTES(content);
        LOCAL_BYTES(lost);
        fx->repairs_damage = true;
        assert_true(fixture_open(fx));
        for (int64_t i = 0; i < (int64_t)ARRAY_LENGTH(kinds); i++) {
            if (i == lost_from || i == 5) {
                log_roll(fx->log);
            }
            assert_int_equal(txn_append(fx->log, 7, kinds[i], env_wall_ms(fx->env)), ERR_NONE);
        }
        assert_true(fixture_run(fx, 1000));
        stop(fx, CRASH);
        assert_true(sim_disk_get(fx->node, file_of(0, ".log").text, &content));
        assert_true(sim_disk_get(fx->node, file_of(lost_from, ".log").text, &lost));
        size_t at = 0;
        for (int64_t i = 0; i < lost_from - 1; i++) {
            struct batch batch;
            assert_int_equal(batch_parse(content.data + at, content.size - at, &batch, NULL),
                             ERR_NONE);
            at += batch.size;
        }
        assert_true(sim_disk_flip_bit(fx->node, file_of(0, ".log").text,
                                      (int64_t)at + EPOCH_LAST_BYTE, 0x80, true));
        sim_disk_remove(fx->node, file_of(0, ".index").text);
        sim_disk_remove(fx->node, file_of(lost_from, ".log").text);
        start(fx, CRASH);
        assert_true(fixture_run(fx, 2000));
        assert_in_range(log_last_stable_offset(fx->log, 7), 0, 2);

        bytes_append(&content, lost.data, lost.size);
        log_repair(fx->log, lost_from - 1, content.data + at, content.size - at, on_repaired, fx);
        assert_int_equal(await_repair(fx), ERR_NONE);
        assert_true(fixture_run(fx, 2000));
        assert_int_equal(log_last_stable_offset(fx->log, 7), 7);
        assert_int_equal(log_each_aborted_txn(fx->log, 2, 4, NULL, NULL), 1);
        fixture_free(fx);
    }
}

/* Acknowledged offsets are never used again, whether the commit or the flush of the rolled segment
 * finishes first. */
static void test_cut_during_commit_and_power_loss(void **state)
{
    (void)state;
    for (int i = 0; i < 24; i++) {
        struct log_fixture *fx = open_filled_log(20);
        commit_batches(fx, 1 + i % (PER_SEGMENT - 1));
        int64_t committed = log_durable_end(fx->log);
        log_set_has_followers(fx->log, true); /* The write and the sync are then separate jobs. */
        sim_disk_hang(fx->node, 1U << SIM_WRITE, ".barnabas-commits", i / 4 % 2 * 500000);

        while (log_assigned_end(fx->log) <= (BATCHES + PER_SEGMENT + i / 8) * RECORDS) {
            append(fx, 20, 0);
        }
        while (log_end(fx->log) == committed) {
            assert_true(sim_step(fx->sim));
        }
        sim_disk_put(fx->node, segment_of_batch(BATCHES).text, "", 0);
        while (log_durable_end(fx->log) < (BATCHES + PER_SEGMENT) * RECORDS) {
            assert_true(sim_step(fx->sim));
        }
        int64_t acknowledged = log_durable_end(fx->log);
        sim_disk_make_sectors_atomic(fx->node, "/data/logs/.barnabas-commits");
        stop(fx, CRASH);
        start(fx, CRASH);
        assert_in_range(log_end(fx->log), acknowledged, INT32_MAX);
        assert_int_equal(log_damage_at(fx->log, 0)->first_offset, BATCHES * RECORDS);
        fixture_free(fx);
    }
}

/* The log never commits by itself. Either the roll's commit point or an index shows the loss. */
static void test_first_segment_of_unsynced_log_is_removed(void **state)
{
    (void)state;
    for (int keeps_index = 0; keeps_index < 2; keeps_index++) {
        struct log_fixture *fx = fixture_new(1);
        fx->repairs_damage = true;
        fx->config.flush_messages = INT64_MAX;
        assert_true(fixture_open(fx));
        append(fx, 20, 0);
        log_roll(fx->log);
        append(fx, 20, 0);
        assert_true(fixture_run(fx, 500));
        fixture_crash(fx, SIM_KILL);
        sim_disk_remove(fx->node, file_of(0, ".log").text);
        if (keeps_index) {
            fixture_forget_commits(fx);
        } else {
            sim_disk_remove(fx->node, file_of(0, ".index").text);
            sim_disk_remove(fx->node, file_of(0, ".timeindex").text);
        }
        start(fx, CRASH);
        assert_int_equal(log_start(fx->log), 0);
        assert_int_equal(repair_with(fx, 0, 1), ERR_NONE);
        fixture_free(fx);
    }
}

static void remove_first_segment(void *ctx)
{
    const struct log_fixture *fx = ctx;
    sim_disk_remove(fx->node, segment_of_batch(0).text);
}

static void test_segment_is_removed_during_its_repair(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    stop(fx, CRASH);
    zero_records(fx, 1);
    sim_disk_remove(fx->node, file_of(0, ".index").text);
    start(fx, CRASH);
    sim_disk_hang(fx->node, 1U << SIM_SYNC, "00.log", 1000000);
    sim_at(fx->sim, sim_now_us(fx->sim) + 500000, remove_first_segment, fx);
    assert_int_equal(repair_with(fx, 1, 2), ERR_BUSY);
    assert_false(log_failed(fx->log));
    fixture_free(fx);
}

/* The flip gives the last batch of an epoch the next one, which the leader epoch checkpoint
 * refutes. */
static void test_epoch_flips_to_its_successor(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    int32_t epoch = log_epoch_at(fx->log, 9 * RECORDS);
    assert_int_equal(epoch ^ 1, log_epoch_at(fx->log, 10 * RECORDS));
    stop(fx, CRASH);
    flip(fx, 9, 15, 0);
    sim_disk_remove(fx->node, file_of(PER_SEGMENT * RECORDS, ".index").text);
    start(fx, CRASH);
    log_repair_locally(fx->log, 9 * RECORDS, on_repaired, fx);
    assert_int_equal(await_repair(fx), ERR_NONE);
    assert_int_equal(log_epoch_at(fx->log, 9 * RECORDS), epoch);
    check_restored(fx);
}

/* The retry would duplicate the batch, which the next attempt restores from its own file. */
static void test_retry_waits_after_failed_repair_of_header(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    stop(fx, CRASH);
    flip(fx, BATCHES - 2, 6, 0);
    start(fx, CRASH);
    assert_true(fixture_run(fx, 1000));
    log_damage_set_state(fx->log, (BATCHES - 2) * RECORDS, LOG_DAMAGE_NO_COPY);
    fx->next_sequence[0] -= RECORDS;
    assert_int_equal(fixture_append(fx, RECORDS, 20, 0), KAFKA_KAFKA_STORAGE_ERROR);
    fixture_free(fx);
}

/* Flips one bit of a batch's base offset, and one in each field of the batch before it. The last
 * batch of a file has no successor that could confirm its offsets. */
static void test_any_base_offset_flip_after_any_damage(void **state)
{
    (void)state;
    enum { BITS = 9, FIELDS = 7, PLACES = 3 };
    static const int fields[FIELDS] = {5, 11, 13, 16, 26, 60, IN_RECORDS};
    static const int batches[PLACES] = {7, 22, 23};
    for (int i = 0; i < BITS * FIELDS * PLACES * RESTARTS; i++) {
        int bit = i % BITS;
        int batch = batches[i / BITS / FIELDS % PLACES];
        enum restart how = (enum restart)(i / BITS / FIELDS / PLACES);
        struct log_fixture *fx = open_filled_log(20);
        stop(fx, how);
        flip(fx, batch - 1, fields[i / BITS % FIELDS], 0);
        flip(fx, batch, 7 - bit / 8, bit % 8);
        start(fx, how);
        assert_int_equal(read_batch(fx, (int64_t)(batch - 1) * RECORDS), ERR_BUSY);
        check_damaged(fx, batch - 1, batch + 1);
        repair_all(fx);
        check_restored(fx);
    }
}

/* Flips a header bit in each of two batches that are close together. */
static void test_random_flips_in_neighbours(void **state)
{
    (void)state;
    static const int fields[] = {7, 7, 7, 6, 3, 10, 11, 13, 15, 15, 16, 26, 60, IN_RECORDS};
    for (uint64_t seed = 0; seed < 300; seed++) {
        struct rng rng;
        rng_seed(&rng, seed);
        enum restart how = (enum restart)(seed % RESTARTS);
        struct log_fixture *fx = open_filled_log(20);
        bool is_damaged[BATCHES] = {false};
        int batch = BATCHES - 1 - (int)rng_below(&rng, rng_below(&rng, 2) ? 2 : BATCHES - 5);
        stop(fx, how);
        for (uint64_t left = 2; left > 0; left--) {
            int field = fields[rng_below(&rng, sizeof fields / sizeof *fields)];
            int bit = (int)rng_below(&rng, 8);
            flip(fx, batch, field, bit);
            is_damaged[batch] = true;
            batch -= 1 + (rng_below(&rng, 4) == 0);
        }
        start(fx, how);
        assert_int_equal(log_end(fx->log), BATCHES * RECORDS);
        for (int i = 0; i < BATCHES; i++) {
            assert_int_equal(read_batch(fx, (int64_t)i * RECORDS),
                             is_damaged[i] ? ERR_BUSY : ERR_NONE);
        }
        repair_all(fx);
        check_restored(fx);
    }
}

/* The removed segment may stay readable through its open file, but its transactions are unknown. */
static void test_replay_lists_the_damage_that_it_passes(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(20);
    for (int i = 0; i < 6; i++) {
        append(fx, 20, 1);
    }
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(read_batch(fx, PER_SEGMENT * RECORDS), ERR_NONE);
    sim_disk_remove(fx->node, segment_of_batch(PER_SEGMENT).text);
    sim_disk_remove(fx->node, segment_of_batch(0).text);
    fixture_truncate(fx, (BATCHES - 1) * RECORDS);
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(log_damage_count(fx->log), 2);
    assert_int_equal(read_batch(fx, PER_SEGMENT * RECORDS), ERR_BUSY);
    repair_all(fx);
    check_restored(fx);
}

/* After a clean restart, a log has no commit point. Only the offset checkpoints then show that the
 * damage in its last segment is not a torn write, so a rebuild that removes no record must keep
 * them. */
static void test_crash_during_rebuild_of_producers(void **state)
{
    (void)state;
    for (int rolls = 0; rolls < 2; rolls++) {
        bool has_finished = false;
        for (uint64_t operation = 1; !has_finished; operation++) {
            struct log_fixture *fx = open_filled_log(20);
            if (rolls) {
                log_roll(fx->log);
                assert_true(fixture_run(fx, CHECKPOINTS_MS));
            }
            stop(fx, CLEAN_RESTART);
            start(fx, CLEAN_RESTART);
            flip(fx, BATCHES - 3, IN_RECORDS, 0);
            flip(fx, BATCHES - 3, IN_RECORDS + 1, 0);
            fixture_crash_at(fx, operation, SIM_KILL);
            log_rebuild_producers(fx->log);
            has_finished = fixture_run(fx, 500);
            if (!has_finished) {
                start(fx, CRASH);
                assert_int_equal(log_end(fx->log), BATCHES * RECORDS);
            }
            fixture_free(fx);
        }
    }
}

enum { RETENTION_MS = 60000, AHEAD_MS = 600000 };

static bool has_expired(struct log_fixture *fx, int64_t after_ms)
{
    assert_true(fixture_run(fx, after_ms));
    return log_expired_end(fx->log, log_end(fx->log)) > 0;
}

/* Batch 1 is damaged, and only its timestamps are inside retention. It lies before the part of the
 * segment that a start reads to confirm the indexes. */
static struct log_fixture *open_with_hidden_timestamps(bool is_rolled)
{
    struct log_fixture *fx = fixture_new(1);
    fx->repairs_damage = true;
    fx->config.index_interval_bytes = 1;
    fx->config.segment_bytes = 1 << 20;
    assert_true(fixture_open(fx));
    for (int i = 0; i < PER_SEGMENT; i++) {
        int64_t timestamp_ms = env_wall_ms(fx->env) + (i == 1 ? AHEAD_MS : i);
        assert_int_equal(fixture_append_at(fx, RECORDS, 20, -1, timestamp_ms), KAFKA_NONE);
    }
    if (is_rolled) {
        log_roll(fx->log);
        assert_int_equal(fixture_append(fx, RECORDS, 20, -1), KAFKA_NONE);
    }
    assert_true(fixture_run(fx, CHECKPOINTS_MS));
    stop(fx, CRASH);
    flip(fx, 1, IN_RECORDS, 0);
    fx->config.retention_ms = RETENTION_MS;
    fx->config.timestamp_after_max_ms = AHEAD_MS;
    start(fx, CRASH);
    return fx;
}

/* After a restart, a segment whose newest batches are damaged stays until its repair shows that it
 * has expired. */
static void test_damage_does_not_shorten_retention(void **state UNUSED)
{
    for (int variant = 0; variant < 2 * RESTARTS; variant++) {
        struct log_fixture *fx = open_with_hidden_timestamps(variant % 2);
        enum restart restart = (enum restart)(variant / 2);
        stop(fx, restart);
        start(fx, restart);
        assert_false(has_expired(fx, 2 * RETENTION_MS));
        assert_int_equal(repair_with(fx, 1, 2), ERR_NONE);
        assert_false(has_expired(fx, 0));
        assert_true(has_expired(fx, AHEAD_MS));
        assert_true(fixture_close(fx));
        fixture_free(fx);
    }
}

static void test_damage_expires_only_without_a_copy(void **state UNUSED)
{
    struct log_fixture *fx = open_with_hidden_timestamps(true);
    log_damage_set_state(fx->log, RECORDS, LOG_DAMAGE_NO_COPY);
    assert_false(has_expired(fx, AHEAD_MS - CHECKPOINTS_MS));
    log_damage_set_state(fx->log, RECORDS, LOG_DAMAGE_SOURCE_UNAVAILABLE);
    assert_false(has_expired(fx, AHEAD_MS));
    log_damage_set_state(fx->log, RECORDS, LOG_DAMAGE_NO_COPY);
    assert_true(has_expired(fx, 0));
    assert_true(fixture_close(fx));
    fixture_free(fx);
}

/* The damage of the first segment fills the list, so that of the second one is not listed. */
static void test_unlisted_damage_does_not_shorten_retention(void **state UNUSED)
{
    enum { COUNT = 4 * LOG_DAMAGE_MAX, END = COUNT * RECORDS };
    struct log_fixture *fx = fixture_new(1);
    fx->repairs_damage = true;
    fx->config.segment_bytes = fx->config.segment_index_bytes = 1 << 24;
    assert_true(fixture_open(fx));
    for (int i = 0; i < COUNT; i++) {
        append(fx, 20, -1);
    }
    log_roll(fx->log);
    assert_int_equal(fixture_append_at(fx, RECORDS, 20, -1, env_wall_ms(fx->env) + AHEAD_MS),
                     KAFKA_NONE);
    assert_int_equal(fixture_append(fx, RECORDS, 20, -1), KAFKA_NONE);
    assert_true(fixture_run(fx, CHECKPOINTS_MS));
    stop(fx, CRASH);
    for (int i = 0; i < COUNT; i += 4) {
        flip(fx, 0, i * batch_bytes(fx) + IN_RECORDS, 0);
    }
    assert_true(sim_disk_flip_bit(fx->node, file_of(END, ".log").text, IN_RECORDS, 1, true));
    fx->config.retention_ms = RETENTION_MS;
    start(fx, CRASH);
    assert_int_equal(log_damage_count(fx->log), LOG_DAMAGE_MAX);
    log_advance_start(fx->log, END);
    assert_true(fixture_run(fx, 2 * RETENTION_MS));
    assert_int_equal(log_expired_end(fx->log, log_end(fx->log)), END);
    assert_true(fixture_close(fx));
    fixture_free(fx);
}

/* The checkpoint is lost, and so the cache begins after the damaged batches. Source: the
 * simulator's seed 115 with --tiering --servers 1, whose skipped range got the epoch -1. */
static void test_skipped_range_without_known_epoch_gets_epoch_zero(void **state)
{
    (void)state;
    struct epochs epochs = {0};
    struct producers producers = {0};
    struct patch patch;
    struct batch batch;
    assert_true(epochs_assign(&epochs, 18, 3));
    patch_for_skip(&patch, &(struct log_damage){.first_offset = 0, .next_offset = 3}, &epochs,
                   &producers);
    assert_int_equal(batch_parse(patch.batches.data, patch.batches.size, &batch, NULL), ERR_NONE);
    assert_int_equal(batch.base_offset, 2);
    assert_int_equal(batch.partition_leader_epoch, 0);
    bytes_free(&patch.batches);
    epochs_free(&epochs);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_skipped_range_without_known_epoch_gets_epoch_zero),
        cmocka_unit_test(test_first_segment_and_epochs_are_missing),
        cmocka_unit_test(test_repair_during_truncation_keeps_timestamps_and_epochs),
        cmocka_unit_test(test_compacted_copy_keeps_its_start),
        SLOW_TEST(cmocka_unit_test(test_any_flip_hides_one_batch)),
        cmocka_unit_test(test_base_offset_flip_after_damage),
        cmocka_unit_test(test_base_offset_flip_before_damage),
        cmocka_unit_test(test_base_offset_flip_between_invalid_headers),
        cmocka_unit_test(test_lost_bytes),
        cmocka_unit_test(test_damage_does_not_shorten_retention),
        cmocka_unit_test(test_damage_expires_only_without_a_copy),
        cmocka_unit_test(test_unlisted_damage_does_not_shorten_retention),
        cmocka_unit_test(test_truncation_in_removed_segment),
        cmocka_unit_test(test_zeroed_batch_above_checkpoints),
        cmocka_unit_test(test_torn_commit_is_not_damage),
        cmocka_unit_test(test_torn_commit_point_leaves_the_previous_one),
        cmocka_unit_test(test_plausible_epoch_flip_after_crash),
        cmocka_unit_test(test_unreadable_sector),
        cmocka_unit_test(test_damage_below_log_start),
        cmocka_unit_test(test_repair_of_compacted_log_start),
        cmocka_unit_test(test_repair_in_pieces),
        cmocka_unit_test(test_crash_during_skip),
        cmocka_unit_test(test_truncation_into_damage),
        cmocka_unit_test(test_crash_during_rebuild_of_producers),
        cmocka_unit_test(test_flip_above_checkpoints),
        cmocka_unit_test(test_flip_before_incomplete_write),
        cmocka_unit_test(test_header_flip_in_last_batches),
        cmocka_unit_test(test_last_batch_after_damage),
        cmocka_unit_test(test_missing_segment_of_compacted_log),
        cmocka_unit_test(test_skip_keeps_abort_marker),
        cmocka_unit_test(test_epoch_flip_above_checkpoints),
        cmocka_unit_test(test_epoch_of_damaged_tail_below_high_watermark),
        cmocka_unit_test(test_batch_inside_a_record),
        cmocka_unit_test(test_damaged_abort_marker),
        cmocka_unit_test(test_wrong_epoch_hides_a_lost_abort_marker),
        cmocka_unit_test(test_repair_from_less_compacted_replica),
        cmocka_unit_test(test_damaged_abort_marker_and_index),
        cmocka_unit_test(test_damaged_commit_marker),
        cmocka_unit_test(test_damaged_last_batch_of_producer),
        cmocka_unit_test(test_open_segment_is_removed),
        cmocka_unit_test(test_only_unsynced_segment_remains),
        cmocka_unit_test(test_commit_points_after_start_on_full_disk),
        cmocka_unit_test(test_retry_of_damaged_batch_waits),
        cmocka_unit_test(test_commit_point_survives_crash_during_truncation),
        cmocka_unit_test(test_topic_id_and_its_copy_are_damaged),
        cmocka_unit_test(test_torn_write_lacks_one_bit),
        cmocka_unit_test(test_append_restores_removed_segment),
        cmocka_unit_test(test_cut_segment_hides_missing_one),
        cmocka_unit_test(test_local_repair_of_last_batch_before_cut),
        cmocka_unit_test(test_commit_point_supplies_last_epoch),
        cmocka_unit_test(test_manifest_restores_recovery_points),
        cmocka_unit_test(test_segment_is_removed_with_its_transaction_index),
        cmocka_unit_test(test_cut_during_commit_and_power_loss),
        cmocka_unit_test(test_first_segment_of_unsynced_log_is_removed),
        cmocka_unit_test(test_segment_is_removed_during_its_repair),
        cmocka_unit_test(test_epoch_flips_to_its_successor),
        cmocka_unit_test(test_flipped_epoch_does_not_discredit_epoch_file),
        cmocka_unit_test(test_retry_waits_after_failed_repair_of_header),
        SLOW_TEST(cmocka_unit_test(test_any_base_offset_flip_after_any_damage)),
        SLOW_TEST(cmocka_unit_test(test_random_flips_in_neighbours)),
        cmocka_unit_test(test_replay_lists_the_damage_that_it_passes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
