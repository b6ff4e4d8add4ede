/* Tests the segment manifest, which a clean shutdown writes so that the next start need not read
 * any segment. The manifest is used only if it matches the files. */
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

struct layout {
    size_t count;
    struct known_segment segments[SEGMENTS_MAX];
};

static void capture_layout(const struct rig *r, struct layout *out)
{
    *out = (struct layout){.count = r->log->segment_count};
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

/* Creates and closes a log with several segments, several producers and out-of-order timestamps. */
static struct rig *closed_rig(uint64_t seed, struct layout *layout)
{
    struct rig *r = rig_new(seed);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 2);
    for (int i = 0; i < 60; i++) {
        assert_int_equal(rig_append_at(r, 2, 150, i % RIG_PRODUCERS, 5000 + i * 37 % 900), 0);
    }
    assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    capture_layout(r, layout);
    assert_true(rig_close(r));
    return r;
}

/* Opens the log and returns the number of segment reads that this took. */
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
        struct layout before;
        struct layout after;
        struct rig *r = closed_rig(seed, &before);
        for (int start = 0; start < 3; start++) { /* Only the first run appends. */
            assert_int_equal(reads_of_opening(r), 0);
            capture_layout(r, &after);
            assert_memory_equal(&before, &after, sizeof before);
            assert_int_equal(r->opened.recovered_bytes, 0);
            if (start == 0) {
                assert_true(rig_check_exact(r));
                assert_int_equal(rig_append(r, 3, 100, 1), 0); /* Continues the sequence. */
                assert_true(rig_wait_durable(r) && rig_run(r, 1000));
                capture_layout(r, &before);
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

static void check_manifest_is_ignored(struct rig *r, const struct layout *before)
{
    struct layout after;
    assert_true(reads_of_opening(r) > 0);
    capture_layout(r, &after);
    for (size_t i = 0; i < before->count; i++) {
        assert_int_equal(before->segments[i].end_offset, after.segments[i].end_offset);
    }
    assert_true(rig_check_exact(r) && rig_close(r));
    rig_free(r);
}

/* The manifest is ignored if the clean shutdown marker has a different broker epoch. */
static void test_broker_epoch_mismatch(void **state)
{
    (void)state;
    struct layout before;
    struct rig *r = closed_rig(30, &before);
    rewrite(r, MARKER, "9", "8");
    check_manifest_is_ignored(r, &before);
}

static void test_damaged(void **state)
{
    (void)state;
    struct layout before;
    struct rig *r = closed_rig(31, &before);
    rewrite(r, ROOT DIR_KNOWN_FILE, " 0 ", " 1 ");
    check_manifest_is_ignored(r, &before);
    r = closed_rig(32, &before);
    struct bytes content = {0};
    assert_true(sim_disk_get(r->node, ROOT DIR_KNOWN_FILE, &content));
    sim_disk_put(r->node, ROOT DIR_KNOWN_FILE, content.data, content.size - 20);
    bytes_free(&content);
    check_manifest_is_ignored(r, &before);
}

/* A missing index is rebuilt even if the manifest is valid. */
static void test_missing_index(void **state)
{
    (void)state;
    static const char *const names[] = {".index", ".timeindex"};
    for (size_t which = 0; which < 2; which++) {
        struct layout before;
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

/* A segment whose size differs from the manifest is scanned and reported as corrupt. */
static void test_size_mismatch(void **state)
{
    (void)state;
    for (int last = 0; last < 2; last++) {
        for (int more = 0; more < 2; more++) {
            struct layout before;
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

/* The topic ID in partition.metadata is checked even if the manifest is valid. */
static void test_topic_id_mismatch(void **state)
{
    (void)state;
    struct layout before;
    struct rig *r = closed_rig(36, &before);
    char id[UUID_TEXT_BYTES];
    rewrite(r, TOPIC_DIR "partition.metadata", uuid_format(&r->topic_id, id),
            "AAAAAAAAAAAAAAAAAAAABw");
    assert_false(rig_open(r));
    assert_int_equal(r->error, ERR_STALE);
    rig_free(r);
}

/* The manifest is deleted at startup, so it cannot be used after a crash. */
static void test_crash(void **state)
{
    (void)state;
    struct layout before;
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

/* The log is truncated, grows past the start of a removed epoch, and is closed at once. The removed
 * epoch must not remain in leader-epoch-checkpoint. */
static void test_epochs_after_truncation(void **state)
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

/* After a crash, the broker is stopped before it opens its logs (for example, because it has no
 * quorum). The next start must still recover them. */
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
        cmocka_unit_test(test_reads_nothing),
        cmocka_unit_test(test_stopped_before_it_opened),
        cmocka_unit_test(test_broker_epoch_mismatch),
        cmocka_unit_test(test_damaged),
        cmocka_unit_test(test_missing_index),
        cmocka_unit_test(test_size_mismatch),
        cmocka_unit_test(test_topic_id_mismatch),
        cmocka_unit_test(test_crash),
        cmocka_unit_test(test_epochs_after_truncation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
