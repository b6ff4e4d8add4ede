/* Tests recovery from truncated and corrupt files. A torn last segment is truncated to its last
 * complete batch, and the other files are rebuilt.
 *
 * After a bit flip in a segment, a batch with a bad CRC is never served and checkpointed data is
 * never truncated. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/support/test_main.h"
#include "tests/unit/log/dir_save_restore.h"
#include "tests/unit/log/fixture.h"

#define PARTITION "/data/logs/topic-3/"
/* The number of random bit flips per test. The environment variable LOG_FLIPS overrides it. */
enum { FLIPS = 80 };

/* A stopped log with several segments, and a copy of its files. Recovery must not truncate below
 * the `checkpointed` offset. */
struct scenario {
    struct log_fixture *fx;
    struct dir_image image;
    int64_t checkpointed;
    int64_t last_base; /* Base offset of the last segment. */
    char last_path[160];
};

static void fill(struct log_fixture *fx, int batches)
{
    for (int i = 0; i < batches; i++) {
        assert_int_equal(
            fixture_append(fx, 1 + i % 3, 60 + rng_below(&fx->rng, 100), i % FIXTURE_PRODUCERS), 0);
        assert_true(fixture_wait_durable(fx));
    }
}

static void find_last(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct scenario *s = ctx;
    (void)data;
    const char *dot = strrchr(path, '.');
    if (dot != NULL && strcmp(dot, ".log") == 0 && size > 0) {
        snprintf(s->last_path, sizeof s->last_path, "%s", path);
        s->last_base = strtoll(strrchr(path, '/') + 1, NULL, 10);
    }
}

static struct scenario scenario_new(uint64_t seed, bool clean)
{
    struct scenario s = {.fx = fixture_new(seed)};
    struct log_fixture *fx = s.fx;
    fx->config.segment_bytes = 1800;
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 0);
    fill(fx, 12);
    log_begin_epoch(fx->log, ++fx->epoch);
    fill(fx, 12);
    log_set_high_watermark(fx->log, log_end(fx->log));
    s.checkpointed = log_end(fx->log);
    /* Wait until the periodic offset checkpoint files have been written. */
    assert_true(fixture_run(fx, 130000));
    fill(fx, 20);
    if (clean) {
        s.checkpointed = log_end(fx->log);
        /* Shut down cleanly, then reopen the log directory so that the code below can stop the node
         * as in the unclean case. Reopening deletes the clean shutdown file, so write it
         * back. */
        assert_true(fixture_close(fx) && fixture_open_dir(fx));
        assert_true(fx->found.clean_shutdown);
        sim_disk_put(fx->node, "/data/logs/.kafka_cleanshutdown",
                     "{\"version\":0,\"brokerEpoch\":9}", 29);
    }
    fixture_crash(fx, SIM_KILL);
    fixture_forget_commits(fx);
    dir_image_save(&s.image, fx->node, "/data/logs");
    sim_disk_walk(fx->node, "/data/logs", find_last, &s);
    assert_true(s.last_base > s.checkpointed || clean);
    return s;
}

static void scenario_free(struct scenario *s)
{
    dir_image_free(&s->image);
    fixture_free(s->fx);
}

/* Returns the index in the model of the batch with this base offset. */
static size_t batch_index(const struct log_fixture *fx, int64_t base)
{
    size_t i = 0;
    while (i < fx->model.count && fx->model.items[i].base < base) {
        i++;
    }
    return i;
}

/* Asserts that the log holds exactly the first `count` batches of the model. */
static void check_first(struct log_fixture *fx, size_t count)
{
    size_t all = fx->model.count;
    fx->model.count = count;
    assert_int_equal(log_end(fx->log), count == 0 ? 0 : fx->model.items[count - 1].last + 1);
    assert_true(fixture_check_exact(fx));
    fx->model.count = all;
}

static void crash(struct log_fixture *fx)
{
    fixture_crash(fx, SIM_POWER);
}

static void test_last_segment_torn_at_every_byte(void **state)
{
    (void)state;
    struct scenario s = scenario_new(1, false);
    struct log_fixture *fx = s.fx;
    struct bytes whole = dir_image_find(&s.image, s.last_path)->content;
    size_t first = batch_index(fx, s.last_base);
    size_t from = fx->model.count - 3; /* Tear the segment within its last three batches. */
    size_t good = 0;
    for (size_t i = first; i < from; i++) {
        good += fx->model.items[i].bytes->size;
    }
    size_t whole_batches = from;
    for (size_t length = good; length <= whole.size; length++) {
        if (whole_batches < fx->model.count &&
            length == good + fx->model.items[whole_batches].bytes->size) {
            good = length;
            whole_batches++;
        }
        dir_image_restore(&s.image);
        sim_disk_put(fx->node, s.last_path, whole.data, length);
        for (int run = 0; run < 2; run++) { /* The second recovery must truncate nothing. */
            fixture_restart(fx);
            assert_true(fixture_open(fx));
            assert_int_equal(fx->opened.truncated_bytes, run == 0 ? length - good : 0);
            check_first(fx, whole_batches);
            struct bytes now = {0};
            assert_true(sim_disk_get(fx->node, s.last_path, &now));
            assert_int_equal(now.size, good);
            bytes_free(&now);
            crash(fx);
        }
    }
    assert_int_equal(whole_batches, fx->model.count);
    scenario_free(&s);
}

/* Asserts that all records are present and that every producer can continue its sequence. */
static void check_intact(struct log_fixture *fx)
{
    check_first(fx, fx->model.count);
    size_t all = fx->model.count;
    int32_t sequences[FIXTURE_PRODUCERS];
    memcpy(sequences, fx->next_sequence, sizeof sequences);
    log_begin_epoch(fx->log, ++fx->epoch);
    for (int p = 0; p < FIXTURE_PRODUCERS; p++) {
        assert_int_equal(fixture_append(fx, 1, 10, p), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_check_exact(fx) && fixture_close(fx));
    fixture_check_files(fx);
    assert_true(fixture_open(fx) && fixture_check_exact(fx));
    assert_int_equal(fx->opened.recovered_bytes, 0);
    while (fx->model.count > all) {
        buf_unref(fx->model.items[--fx->model.count].bytes);
        buf_unref(fx->history.items[--fx->history.count].bytes);
    }
    memcpy(fx->next_sequence, sequences, sizeof sequences);
    fx->epoch--;
}

static bool same_kind(const char *a, const char *b)
{
    const char *x = strrchr(a, '.');
    const char *y = strrchr(b, '.');
    return x != NULL && y != NULL && strcmp(x, y) == 0 && strstr(a, PARTITION) != NULL;
}

/* Truncates the newest file of each type other than .log to various lengths, and opens the log each
 * time. */
static void truncate_each_file(bool clean)
{
    struct scenario s = scenario_new(2, clean);
    struct log_fixture *fx = s.fx;
    for (int i = 0; i < s.image.count; i++) {
        const struct file_image *file = &s.image.files[i];
        bool skipped = strstr(file->path, ".log") != NULL;
        for (int k = i + 1; k < s.image.count; k++) {
            skipped = skipped || same_kind(s.image.files[k].path, file->path);
        }
        size_t step = file->content.size > 40 && getenv("LOG_FLIPS") == NULL ? 13 : 1;
        for (size_t length = 0; !skipped && length < file->content.size; length += step) {
            dir_image_restore(&s.image);
            sim_disk_put(fx->node, file->path, file->content.data, length);
            fixture_restart(fx);
            assert_true(fixture_open(fx));
            assert_int_equal(fx->opened.truncated_bytes, 0);
            check_intact(fx);
            crash(fx);
        }
    }
    scenario_free(&s);
}

static void test_truncated_files_after_crash(void **state)
{
    (void)state;
    truncate_each_file(false);
}

static void test_truncated_files_after_clean_shutdown(void **state)
{
    (void)state;
    truncate_each_file(true);
}

/* Counts bit flips by outcome. */
struct outcome {
    int rejected;  /* The log failed to open. */
    int truncated; /* Recovery truncated the batch as a torn write. */
    int found;     /* A read reported the corruption. */
    /* The bit flip was not detected. This is possible because the batch CRC does not cover the
     * leader epoch or the base offset. */
    int undetected;
};

struct flip {
    struct file_image *file;
    int64_t at;
    uint8_t mask;
    size_t batch;     /* Index of the batch in the model. */
    int64_t position; /* Byte position within the batch. */
};

static bool is_segment(const char *path)
{
    const char *dot = strrchr(path, '.');
    return dot != NULL && strcmp(dot, ".log") == 0;
}

static struct flip draw_flip(struct scenario *s)
{
    struct log_fixture *fx = s->fx;
    int64_t total = 0;
    for (int i = 0; i < s->image.count; i++) {
        total += is_segment(s->image.files[i].path) ? (int64_t)s->image.files[i].content.size : 0;
    }
    struct flip flip = {.at = (int64_t)rng_below(&fx->rng, (uint64_t)total),
                        .mask = (uint8_t)(1U << rng_below(&fx->rng, 8))};
    for (int i = 0; flip.file == NULL; i++) {
        int64_t size = (int64_t)s->image.files[i].content.size;
        if (is_segment(s->image.files[i].path) && flip.at < size) {
            flip.file = &s->image.files[i];
        } else if (is_segment(s->image.files[i].path)) {
            flip.at -= size;
        }
    }
    flip.batch = batch_index(fx, strtoll(strrchr(flip.file->path, '/') + 1, NULL, 10));
    flip.position = flip.at;
    while (flip.position >= (int64_t)fx->model.items[flip.batch].bytes->size) {
        flip.position -= (int64_t)fx->model.items[flip.batch++].bytes->size;
    }
    return flip;
}

/* Reads the log from the start. Returns true if a read reports the corruption. */
static bool read_up_to_damage(struct scenario *s, const struct flip *flip)
{
    struct log_fixture *fx = s->fx;
    int64_t at = log_start(fx->log);
    int64_t end = log_end(fx->log);
    size_t batch = 0;
    while (at < end) {
        int64_t next = 0;
        struct buf *bytes = fixture_read(fx, at, 100000, &next);
        if (fx->error != ERR_NONE) {
            assert_null(bytes);
            assert_int_equal(fx->error, ERR_CORRUPT);
            assert_non_null(strstr(fx->text.text, flip->file->path));
            assert_non_null(strstr(fx->text.text, "at offset"));
            /* If the offsets of adjacent batches conflict, either batch may be reported. */
            size_t before = flip->batch > 0 && flip->position < 8 ? flip->batch - 1 : flip->batch;
            assert_true(at == fx->model.items[flip->batch].base ||
                        at == fx->model.items[before].base);
            return true;
        }
        if (bytes == NULL) {
            return false;
        }
        for (size_t i = 0; i < bytes->size;) {
            const struct fixture_batch *was = &fx->model.items[batch];
            bool same = batch < fx->model.count && bytes->size - i >= was->bytes->size &&
                        memcmp(bytes->data + i, was->bytes->data, was->bytes->size) == 0;
            if (!same) {
                buf_unref(bytes);
                return false;
            }
            i += was->bytes->size;
            batch++;
        }
        buf_unref(bytes);
        assert_true(next > at);
        at = next;
    }
    return false;
}

static void open_flipped(struct scenario *s, const struct flip *flip, struct outcome *outcome)
{
    struct log_fixture *fx = s->fx;
    struct dir_image damaged;
    int64_t base = fx->model.items[flip->batch].base;
    dir_image_restore(&s->image);
    assert_true(sim_disk_flip(fx->node, flip->file->path, flip->at, flip->mask));
    dir_image_save(&damaged, fx->node, "/data/logs");
    fixture_restart(fx);
    assert_true(fixture_open_dir(fx));
    if (!fixture_open_log(fx)) {
        assert_int_equal(fx->error, ERR_CORRUPT);
        assert_non_null(strstr(fx->text.text, flip->file->path));
        assert_non_null(strstr(fx->text.text, "offset"));
        assert_true(base < s->checkpointed);
        dir_image_assert_unchanged(&damaged, ".log");
        outcome->rejected++;
    } else if (fx->opened.truncated_bytes > 0) {
        assert_true(base >= s->checkpointed);
        check_first(fx, flip->batch);
        outcome->truncated++;
    } else if (read_up_to_damage(s, flip)) {
        assert_true(fixture_run(fx, 10));
        assert_true(log_failed(fx->log) && !log_dir_failed(fx->dir));
        dir_image_assert_unchanged(&damaged, ".log");
        outcome->found++;
    } else {
        assert_true(flip->position < 8 || (flip->position >= 12 && flip->position < 16));
        outcome->undetected++;
    }
    dir_image_free(&damaged);
    crash(fx);
}

static void flip_bits(uint64_t seed, bool clean)
{
    const char *many = getenv("LOG_FLIPS");
    struct scenario s = scenario_new(seed, clean);
    struct outcome outcome = {0};
    int flips = many == NULL ? FLIPS : (int)strtol(many, NULL, 10);
    for (int i = 0; i < flips; i++) {
        struct flip flip = draw_flip(&s);
        open_flipped(&s, &flip, &outcome);
    }
    print_message(
        "%d bit flips: %d failed to open, %d truncated, %d detected on read, %d undetected\n",
        flips, outcome.rejected, outcome.truncated, outcome.found, outcome.undetected);
    assert_true(outcome.found > 0 && (clean || (outcome.rejected > 0 && outcome.truncated > 0)));
    scenario_free(&s);
}

static void test_flips_after_clean_shutdown(void **state)
{
    (void)state;
    flip_bits(3, true);
}

/* Flips each bit of the last batch's base offset. This corruption is the hardest to detect: the CRC
 * does not cover the field, and there is no next batch to compare it with. */
static void test_flips_of_the_last_offset(void **state)
{
    (void)state;
    struct scenario s = scenario_new(5, true);
    struct log_fixture *fx = s.fx;
    struct flip flip = {.file = dir_image_find(&s.image, s.last_path),
                        .batch = fx->model.count - 1};
    struct outcome outcome = {0};
    int64_t start =
        (int64_t)flip.file->content.size - (int64_t)fx->model.items[flip.batch].bytes->size;
    for (int bit = 0; bit < 64; bit++) {
        flip.position = bit / 8;
        flip.at = start + flip.position;
        flip.mask = (uint8_t)(1U << bit % 8);
        open_flipped(&s, &flip, &outcome);
    }
    assert_true(outcome.rejected >= 32);
    scenario_free(&s);
}

static void test_flips_after_a_crash(void **state)
{
    (void)state;
    flip_bits(4, false);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_last_segment_torn_at_every_byte)),
        SLOW_TEST(cmocka_unit_test(test_truncated_files_after_crash)),
        SLOW_TEST(cmocka_unit_test(test_truncated_files_after_clean_shutdown)),
        cmocka_unit_test(test_flips_after_clean_shutdown),
        cmocka_unit_test(test_flips_of_the_last_offset),
        cmocka_unit_test(test_flips_after_a_crash),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
