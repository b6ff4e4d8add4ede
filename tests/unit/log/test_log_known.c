/* A start after a clean stop reads no segment, and believes what the stop left only where it fits.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/dir/segment_manifest.h"
#include "tests/unit/log/rig.h"

#define ROOT      "/data/logs/"
#define TOPIC_DIR ROOT "topic-3/"
#define MARKER    ROOT ".kafka_cleanshutdown"

enum { SEGMENTS_MAX = 64 };

struct shape {
    size_t count;
    struct known_segment segments[SEGMENTS_MAX];
};

static void look(const struct rig *r, struct shape *out)
{
    *out = (struct shape){.count = r->log->segment_count};
    assert_in_range(out->count, 3, SEGMENTS_MAX);
    for (size_t i = 0; i < out->count; i++) {
        const struct segment *s = r->log->segments[i];
        out->segments[i] = (struct known_segment){s->base_offset,
                                                  s->end_offset,
                                                  s->size,
                                                  s->max_timestamp,
                                                  s->max_timestamp_offset,
                                                  s->first_timestamp,
                                                  s->unindexed_bytes,
                                                  0};
    }
}

/* Segments, producers, times that do not grow; closed. */
static struct rig *closed_rig(uint64_t seed, struct shape *shape)
{
    struct rig *r = rig_new(seed);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 2);
    for (int i = 0; i < 60; i++) {
        assert_int_equal(rig_append_at(r, 2, 150, i % RIG_PRODUCERS, 5000 + i * 37 % 900), 0);
    }
    assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    look(r, shape);
    assert_true(rig_close(r));
    return r;
}

/* Opens; how many reads of segments that took. */
static uint64_t reads_of_opening(struct rig *r)
{
    uint64_t before = sim_disk_segment_reads(r->node);
    assert_true(rig_open(r));
    assert_true(r->found.clean_shutdown);
    return sim_disk_segment_reads(r->node) - before;
}

static void test_reads_nothing(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct shape before;
        struct shape after;
        struct rig *r = closed_rig(seed, &before);
        for (int start = 0; start < 3; start++) { /* nothing is written in the last */
            assert_int_equal(reads_of_opening(r), 0);
            look(r, &after);
            assert_memory_equal(&before, &after, sizeof before);
            assert_int_equal(r->opened.recovered_bytes, 0);
            if (start == 0) {
                assert_true(rig_check_exact(r));
                assert_int_equal(rig_append(r, 3, 100, 1), 0); /* its sequence goes on */
                assert_true(rig_wait_durable(r) && rig_run(r, 1000));
                look(r, &before);
            }
            assert_true(rig_close(r));
            rig_check_files(r);
            assert_true(sim_disk_exists(r->node, ROOT DIR_KNOWN_FILE));
        }
        rig_free(r);
    }
}

static void rewrite(struct rig *r, const char *path, const char *from, const char *to)
{
    struct bytes content = {0};
    assert_true(sim_disk_get(r->node, path, &content));
    bytes_append(&content, "", 1);
    char *at = strstr((char *)content.data, from);
    assert_non_null(at);
    assert_int_equal(strlen(from), strlen(to));
    memcpy(at, to, strlen(to));
    sim_disk_put(r->node, path, content.data, content.size - 1);
    bytes_free(&content);
}

static void check_read_anew(struct rig *r, const struct shape *before)
{
    struct shape after;
    assert_true(reads_of_opening(r) > 0);
    look(r, &after);
    for (size_t i = 0; i < before->count; i++) {
        assert_int_equal(before->segments[i].end_offset, after.segments[i].end_offset);
    }
    assert_true(rig_check_exact(r) && rig_close(r));
    rig_free(r);
}

/* Another broker was there: its marker is of another epoch. */
static void test_another_stop(void **state)
{
    (void)state;
    struct shape before;
    struct rig *r = closed_rig(30, &before);
    rewrite(r, MARKER, "9", "8");
    check_read_anew(r, &before);
}

static void test_damaged(void **state)
{
    (void)state;
    struct shape before;
    struct rig *r = closed_rig(31, &before);
    rewrite(r, ROOT DIR_KNOWN_FILE, " 0 ", " 1 ");
    check_read_anew(r, &before);
    r = closed_rig(32, &before);
    struct bytes content = {0};
    assert_true(sim_disk_get(r->node, ROOT DIR_KNOWN_FILE, &content));
    sim_disk_put(r->node, ROOT DIR_KNOWN_FILE, content.data, content.size - 20);
    bytes_free(&content);
    check_read_anew(r, &before);
}

/* An index that is gone is made anew, as ever. */
static void test_missing_index(void **state)
{
    (void)state;
    static const char *const names[] = {".index", ".timeindex"};
    for (size_t which = 0; which < 2; which++) {
        struct shape before;
        struct rig *r = closed_rig(33, &before);
        char path[100];
        snprintf(path, sizeof path, TOPIC_DIR "%020d%s", 0, names[which]);
        sim_disk_remove(r->node, path);
        assert_false(sim_disk_exists(r->node, path));
        assert_true(reads_of_opening(r) > 0);
        assert_true(rig_check_exact(r) && rig_close(r));
        assert_true(sim_disk_exists(r->node, path));
        rig_check_files(r);
        rig_free(r);
    }
}

/* A segment that is not as long as it was, the last or another, is not passed over. */
static void test_size_does_not_fit(void **state)
{
    (void)state;
    for (int last = 0; last < 2; last++) {
        for (int more = 0; more < 2; more++) {
            struct shape before;
            struct rig *r = closed_rig(34, &before);
            const struct known_segment *k = &before.segments[last ? before.count - 1 : 1];
            char path[100];
            snprintf(path, sizeof path, TOPIC_DIR "%020lld.log", (long long)k->base_offset);
            struct bytes content = {0};
            assert_true(sim_disk_get(r->node, path, &content));
            assert_int_equal(content.size, k->size);
            bytes_append(&content, "?", 1);
            sim_disk_put(r->node, path, content.data, more ? content.size : content.size - 2);
            bytes_free(&content);
            assert_false(rig_open(r));
            assert_int_equal(r->error, ERR_CORRUPT);
            assert_non_null(strstr(r->text.text, "corrupt"));
            rig_free(r);
        }
    }
}

/* The log that is there may have changed meanwhile: its own file tells, not what was known. */
static void test_of_another_topic(void **state)
{
    (void)state;
    struct shape before;
    struct rig *r = closed_rig(36, &before);
    char id[UUID_TEXT_BYTES];
    rewrite(r, TOPIC_DIR "partition.metadata", uuid_format(&r->topic_id, id),
            "AAAAAAAAAAAAAAAAAAAABw");
    assert_false(rig_open(r));
    assert_int_equal(r->error, ERR_STALE);
    rig_free(r);
}

/* Nothing of it is believed after a crash. */
static void test_crash(void **state)
{
    (void)state;
    struct shape before;
    struct rig *r = closed_rig(35, &before);
    assert_int_equal(reads_of_opening(r), 0);
    assert_false(sim_disk_exists(r->node, ROOT DIR_KNOWN_FILE));
    assert_int_equal(rig_append(r, 2, 100, 1), 0);
    assert_true(rig_wait_durable(r));
    rig_crash(r, SIM_POWER);
    rig_restart(r);
    uint64_t reads = sim_disk_segment_reads(r->node);
    assert_true(rig_open(r) && !r->found.clean_shutdown);
    assert_true(sim_disk_segment_reads(r->node) > reads);
    assert_true(rig_check(r) && rig_close(r));
    rig_free(r);
}

/* A stop right after a cut: the log has grown past where a later epoch began, which the file of
 * epochs knows still, with batches of the one before. */
static void test_epochs_after_a_cut(void **state)
{
    (void)state;
    struct rig *r = rig_new(13);
    assert_true(rig_open(r));
    for (r->epoch = 1; r->epoch <= 2; r->epoch++) {
        log_begin_epoch(r->log, r->epoch);
        for (int i = 0; i < 10; i++) {
            assert_int_equal(rig_append(r, 3, 150, -1), 0);
        }
    }
    assert_true(rig_wait_durable(r) && rig_run(r, 5000));
    log_truncate(r->log, 24);
    r->epoch = 1;
    for (int i = 0; i < 10; i++) {
        assert_int_equal(rig_append(r, 3, 150, -1), 0);
    }
    assert_true(rig_close(r) && rig_open(r));
    assert_int_equal(log_end(r->log), 54);
    assert_int_equal(log_epoch_at(r->log, 45), 1);
    rig_free(r);
}

/* After a crash the broker was stopped before it had opened its logs, for want of a quorum say: it
 * has looked at none of them. */
static void test_stopped_before_it_opened(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct rig *r = rig_new(seed);
        assert_true(rig_open(r));
        log_begin_epoch(r->log, 2);
        for (int i = 0; i < 30; i++) {
            assert_int_equal(rig_append(r, 2, 150, i % RIG_PRODUCERS), 0);
            assert_true(rig_run(r, (int64_t)rng_below(&r->rng, 3)));
        }
        rig_crash(r, SIM_POWER);
        rig_restart(r);
        assert_true(rig_open_dir(r));
        assert_false(r->found.clean_shutdown);
        assert_true(rig_close_dir(r));
        if (!rig_open(r)) {
            fail_msg("seed %d: %s", (int)seed, r->text.text);
        }
        assert_true(rig_check(r) && rig_close(r));
        rig_free(r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reads_nothing),      cmocka_unit_test(test_stopped_before_it_opened),
        cmocka_unit_test(test_another_stop),       cmocka_unit_test(test_damaged),
        cmocka_unit_test(test_missing_index),      cmocka_unit_test(test_size_does_not_fit),
        cmocka_unit_test(test_of_another_topic),   cmocka_unit_test(test_crash),
        cmocka_unit_test(test_epochs_after_a_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
