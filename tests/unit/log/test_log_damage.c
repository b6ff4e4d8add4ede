/* Tests recovery from truncated and corrupt files. A torn last segment is truncated to its last
 * complete batch, and indexes and snapshots are rebuilt. Any other unreadable file fails the open
 * with an error that names it.
 *
 * After a bit flip in a segment, a batch with a bad CRC is never served and checkpointed data is
 * never truncated. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/log/images.h"
#include "tests/unit/log/rig.h"

#define PARTITION "/data/logs/topic-3/"
enum { FLIPS = 80 }; /* The environment variable LOG_FLIPS overrides this. */

/* A stopped log with several segments, and a copy of its files. Recovery must not truncate below
 * the `checkpointed` offset. */
struct scenario {
    struct rig *r;
    struct dir_image image;
    int64_t promised;
    int64_t last_base; /* Base offset of the last segment. */
    char last_path[160];
};

static void fill(struct rig *r, int batches)
{
    for (int i = 0; i < batches; i++) {
        assert_int_equal(rig_append(r, 1 + i % 3, 60 + rng_below(&r->rng, 100), i % RIG_PRODUCERS),
                         0);
        assert_true(rig_wait_durable(r));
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
    struct scenario s = {.r = rig_new(seed)};
    struct rig *r = s.r;
    r->config.segment_bytes = 1800;
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 0);
    fill(r, 12);
    log_begin_epoch(r->log, ++r->epoch);
    fill(r, 12);
    log_note_high_watermark(r->log, log_end(r->log));
    s.promised = log_end(r->log);
    assert_true(rig_run(r, 130000)); /* Wait for the checkpoints. */
    fill(r, 20);
    if (clean) {
        s.promised = log_end(r->log);
        assert_true(rig_close(r) && rig_open_dir(r)); /* Reopen for the crash below. */
        assert_true(r->found.clean_shutdown);
        sim_disk_put(r->node, "/data/logs/.kafka_cleanshutdown",
                     "{\"version\":0,\"brokerEpoch\":9}", 29);
    }
    rig_crash(r, SIM_KILL);
    dir_image_take(&s.image, r->node, "/data/logs");
    sim_disk_walk(r->node, "/data/logs", find_last, &s);
    assert_true(s.last_base > s.promised || clean);
    return s;
}

static void scenario_free(struct scenario *s)
{
    dir_image_free(&s->image);
    rig_free(s->r);
}

/* Returns the index in the model of the batch with this base offset. */
static size_t batch_index(const struct rig *r, int64_t base)
{
    size_t i = 0;
    while (i < r->model.count && r->model.items[i].base < base) {
        i++;
    }
    return i;
}

/* Asserts that the log holds exactly the first `count` batches of the model. */
static void check_first(struct rig *r, size_t count)
{
    size_t all = r->model.count;
    r->model.count = count;
    assert_int_equal(log_end(r->log), count == 0 ? 0 : r->model.items[count - 1].last + 1);
    assert_true(rig_check_exact(r));
    r->model.count = all;
}

static void crash(struct rig *r)
{
    rig_crash(r, SIM_POWER);
}

static void test_last_segment_torn_at_every_byte(void **state)
{
    (void)state;
    struct scenario s = scenario_new(1, false);
    struct rig *r = s.r;
    struct bytes whole = dir_image_find(&s.image, s.last_path)->content;
    size_t first = batch_index(r, s.last_base);
    size_t from = r->model.count - 3; /* the last three batches */
    size_t good = 0;
    for (size_t i = first; i < from; i++) {
        good += r->model.items[i].bytes->size;
    }
    size_t whole_batches = from;
    for (size_t cut = good; cut <= whole.size; cut++) {
        if (whole_batches < r->model.count &&
            cut == good + r->model.items[whole_batches].bytes->size) {
            good = cut;
            whole_batches++;
        }
        dir_image_put(&s.image);
        sim_disk_put(r->node, s.last_path, whole.data, cut);
        for (int run = 0; run < 2; run++) { /* The second recovery must truncate nothing. */
            rig_restart(r);
            assert_true(rig_open(r));
            assert_int_equal(r->opened.cut_bytes, run == 0 ? cut - good : 0);
            check_first(r, whole_batches);
            struct bytes now = {0};
            assert_true(sim_disk_get(r->node, s.last_path, &now));
            assert_int_equal(now.size, good);
            bytes_free(&now);
            crash(r);
        }
    }
    assert_int_equal(whole_batches, r->model.count);
    scenario_free(&s);
}

/* The expected result of opening a log after one of its files was truncated. */
enum expectation {
    REBUILT,
    LOG_REJECTED,
    DIRECTORY_REJECTED,
    AS_IF_ABSENT,
    AS_IF_INTACT,
    NOT_TESTED
};

static enum expectation expected(const char *path, size_t cut, size_t size)
{
    const char *name = strrchr(path, '/') + 1;
    const char *dot = strchr(name, '.');
    bool ids = strcmp(name, "meta.properties") == 0 || strcmp(name, "partition.metadata") == 0;
    if (ids && cut + 1 == size) {
        return AS_IF_INTACT; /* Only the newline after a fixed-length ID is missing. */
    }
    if (strcmp(name, "meta.properties") == 0) {
        return DIRECTORY_REJECTED;
    }
    if (strcmp(name, "partition.metadata") == 0) {
        return LOG_REJECTED;
    }
    if (strstr(name, "checkpoint") != NULL) {
        bool of_partition = strstr(path, PARTITION) != NULL;
        return cut == 0 ? AS_IF_ABSENT : of_partition ? LOG_REJECTED : DIRECTORY_REJECTED;
    }
    bool rebuilt = dot != NULL && (strcmp(dot, ".index") == 0 || strcmp(dot, ".timeindex") == 0 ||
                                   strcmp(dot, ".snapshot") == 0);
    return rebuilt ? REBUILT : NOT_TESTED;
}

/* Asserts that all records are present and that every producer can continue its sequence. */
static void check_intact(struct rig *r)
{
    check_first(r, r->model.count);
    size_t all = r->model.count;
    int32_t sequences[RIG_PRODUCERS];
    memcpy(sequences, r->next_sequence, sizeof sequences);
    log_begin_epoch(r->log, ++r->epoch);
    for (int p = 0; p < RIG_PRODUCERS; p++) {
        assert_int_equal(rig_append(r, 1, 10, p), 0);
    }
    assert_true(rig_wait_durable(r) && rig_check_exact(r) && rig_close(r));
    rig_check_files(r);
    assert_true(rig_open(r) && rig_check_exact(r));
    assert_int_equal(r->opened.recovered_bytes, 0);
    while (r->model.count > all) {
        buf_unref(r->model.items[--r->model.count].bytes);
        buf_unref(r->ever.items[--r->ever.count].bytes);
    }
    memcpy(r->next_sequence, sequences, sizeof sequences);
    r->epoch--;
}

static void check_rejected(struct scenario *s, const char *path, const struct dir_image *damaged,
                           bool directory)
{
    struct rig *r = s->r;
    bool opened = rig_open_dir(r);
    assert_int_equal(opened, !directory);
    assert_false(opened && rig_open_log(r));
    assert_int_equal(r->error, ERR_CORRUPT);
    if (strstr(r->text.text, path) == NULL) {
        fail_msg("the error message does not mention %s: %s", path, r->text.text);
    }
    dir_image_same(damaged, "");
}

static void open_damaged(struct scenario *s, int file, enum expectation expectation)
{
    struct rig *r = s->r;
    struct dir_image damaged;
    dir_image_take(&damaged, r->node, "/data/logs");
    rig_restart(r);
    switch (expectation) {
    case REBUILT:
    case AS_IF_ABSENT:
    case AS_IF_INTACT:
        assert_true(rig_open(r));
        assert_int_equal(r->opened.cut_bytes, 0);
        check_intact(r);
        break;
    case LOG_REJECTED:
    case DIRECTORY_REJECTED:
        check_rejected(s, s->image.files[file].path, &damaged, expectation == DIRECTORY_REJECTED);
        break;
    case NOT_TESTED:
        break;
    }
    dir_image_free(&damaged);
    crash(r);
}

static bool same_kind(const char *a, const char *b)
{
    const char *x = strrchr(a, '.');
    const char *y = strrchr(b, '.');
    return x != NULL && y != NULL && strcmp(x, y) == 0 && strstr(a, PARTITION) != NULL;
}

/* Truncates the newest file of each type to various lengths, and opens the log each time. */
static void truncate_each_file(bool clean)
{
    struct scenario s = scenario_new(2, clean);
    int seen[NOT_TESTED + 1] = {0};
    for (int i = 0; i < s.image.count; i++) {
        const struct file_image *file = &s.image.files[i];
        bool newer = false;
        for (int k = i + 1; k < s.image.count; k++) {
            newer = newer || same_kind(s.image.files[k].path, file->path);
        }
        size_t step = file->content.size > 100 && getenv("LOG_FLIPS") == NULL ? 13 : 1;
        for (size_t cut = 0; !newer && cut < file->content.size; cut += step) {
            enum expectation expectation = expected(file->path, cut, file->content.size);
            if (expectation == NOT_TESTED) {
                break;
            }
            seen[expectation]++;
            dir_image_put(&s.image);
            sim_disk_put(s.r->node, file->path, file->content.data, cut);
            open_damaged(&s, i, expectation);
        }
    }
    for (int i = 0; i < NOT_TESTED; i++) {
        assert_true(seen[i] > 0);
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
    int refused; /* The log failed to open. */
    int cut;     /* Recovery truncated the batch as a torn write. */
    int found;   /* A read reported the corruption. */
    /* Undetected. The batch CRC excludes the leader epoch and base offset, and a base offset can be
     * checked only against adjacent batches. */
    int unseen;
};

struct flip {
    struct file_image *file;
    int64_t at;
    uint8_t mask;
    size_t batch;  /* Index of the batch in the model. */
    int64_t place; /* Byte position within the batch. */
};

static bool is_segment(const char *path)
{
    const char *dot = strrchr(path, '.');
    return dot != NULL && strcmp(dot, ".log") == 0;
}

static struct flip draw_flip(struct scenario *s)
{
    struct rig *r = s->r;
    int64_t total = 0;
    for (int i = 0; i < s->image.count; i++) {
        total += is_segment(s->image.files[i].path) ? (int64_t)s->image.files[i].content.size : 0;
    }
    struct flip flip = {.at = (int64_t)rng_below(&r->rng, (uint64_t)total),
                        .mask = (uint8_t)(1U << rng_below(&r->rng, 8))};
    for (int i = 0; flip.file == NULL; i++) {
        int64_t size = (int64_t)s->image.files[i].content.size;
        if (is_segment(s->image.files[i].path) && flip.at < size) {
            flip.file = &s->image.files[i];
        } else if (is_segment(s->image.files[i].path)) {
            flip.at -= size;
        }
    }
    flip.batch = batch_index(r, strtoll(strrchr(flip.file->path, '/') + 1, NULL, 10));
    flip.place = flip.at;
    while (flip.place >= (int64_t)r->model.items[flip.batch].bytes->size) {
        flip.place -= (int64_t)r->model.items[flip.batch++].bytes->size;
    }
    return flip;
}

/* Reads the log from the start. Returns true if a read reports the corruption. */
static bool read_up_to_damage(struct scenario *s, const struct flip *flip)
{
    struct rig *r = s->r;
    int64_t at = log_start(r->log);
    int64_t end = log_end(r->log);
    size_t batch = 0;
    while (at < end) {
        int64_t next = 0;
        struct buf *bytes = rig_read(r, at, 100000, &next);
        if (r->error != ERR_NONE) {
            assert_null(bytes);
            assert_int_equal(r->error, ERR_CORRUPT);
            assert_non_null(strstr(r->text.text, flip->file->path));
            assert_non_null(strstr(r->text.text, "at offset"));
            /* If the offsets of adjacent batches conflict, either batch may be reported. */
            size_t before = flip->batch > 0 && flip->place < 8 ? flip->batch - 1 : flip->batch;
            assert_true(at == r->model.items[flip->batch].base ||
                        at == r->model.items[before].base);
            return true;
        }
        if (bytes == NULL) {
            return false;
        }
        for (size_t i = 0; i < bytes->size;) {
            const struct rig_batch *was = &r->model.items[batch];
            bool same = batch < r->model.count && bytes->size - i >= was->bytes->size &&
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
    struct rig *r = s->r;
    struct dir_image damaged;
    int64_t base = r->model.items[flip->batch].base;
    dir_image_put(&s->image);
    assert_true(sim_disk_flip(r->node, flip->file->path, flip->at, flip->mask));
    dir_image_take(&damaged, r->node, "/data/logs");
    rig_restart(r);
    assert_true(rig_open_dir(r));
    if (!rig_open_log(r)) {
        assert_int_equal(r->error, ERR_CORRUPT);
        assert_non_null(strstr(r->text.text, flip->file->path));
        assert_non_null(strstr(r->text.text, "offset"));
        assert_true(base < s->promised);
        dir_image_same(&damaged, ".log");
        outcome->refused++;
    } else if (r->opened.cut_bytes > 0) {
        assert_true(base >= s->promised);
        check_first(r, flip->batch);
        outcome->cut++;
    } else if (read_up_to_damage(s, flip)) {
        assert_true(rig_run(r, 10));
        assert_true(log_failed(r->log) && !log_dir_failed(r->dir));
        dir_image_same(&damaged, ".log");
        outcome->found++;
    } else {
        assert_true(flip->place < 8 || (flip->place >= 12 && flip->place < 16));
        outcome->unseen++;
    }
    dir_image_free(&damaged);
    crash(r);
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
        flips, outcome.refused, outcome.cut, outcome.found, outcome.unseen);
    assert_true(outcome.found > 0 && (clean || (outcome.refused > 0 && outcome.cut > 0)));
    scenario_free(&s);
}

static void test_flips_after_clean_shutdown(void **state)
{
    (void)state;
    flip_bits(3, true);
}

/* The last batch's base offset is not covered by the CRC and has no next batch to be checked
 * against. */
static void test_flips_of_the_last_offset(void **state)
{
    (void)state;
    struct scenario s = scenario_new(5, true);
    struct rig *r = s.r;
    struct flip flip = {.file = dir_image_find(&s.image, s.last_path), .batch = r->model.count - 1};
    struct outcome outcome = {0};
    int64_t start =
        (int64_t)flip.file->content.size - (int64_t)r->model.items[flip.batch].bytes->size;
    for (int bit = 0; bit < 64; bit++) {
        flip.place = bit / 8;
        flip.at = start + flip.place;
        flip.mask = (uint8_t)(1U << bit % 8);
        open_flipped(&s, &flip, &outcome);
    }
    assert_true(outcome.refused >= 32);
    scenario_free(&s);
}

static void test_flips_after_a_crash(void **state)
{
    (void)state;
    flip_bits(4, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_last_segment_torn_at_every_byte),
        cmocka_unit_test(test_truncated_files_after_crash),
        cmocka_unit_test(test_truncated_files_after_clean_shutdown),
        cmocka_unit_test(test_flips_after_clean_shutdown),
        cmocka_unit_test(test_flips_of_the_last_offset),
        cmocka_unit_test(test_flips_after_a_crash),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
