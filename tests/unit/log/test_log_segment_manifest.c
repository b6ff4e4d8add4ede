/* Tests the segment manifest, which a clean shutdown writes so that the next start need not read
 * any segment. The manifest is used only if it matches the files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/lifecycle/segment_manifest.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

#define ROOT       "/data/logs/"
#define TOPIC_DIR  ROOT "topic-3/"
#define CLEAN_FILE ROOT ".kafka_cleanshutdown"

enum { SEGMENTS_MAX = 64 };

struct layout {
    size_t count;
    struct manifest_entry segments[SEGMENTS_MAX];
};

static void capture_layout(const struct log_fixture *fx, struct layout *out)
{
    *out = (struct layout){.count = fx->log->segment_count};
    assert_in_range(out->count, 3, SEGMENTS_MAX);
    for (size_t i = 0; i < out->count; i++) {
        const struct segment *s = fx->log->segments[i];
        out->segments[i] = (struct manifest_entry){s->base_offset,
                                                   s->end_offset,
                                                   s->size,
                                                   s->max_timestamp,
                                                   s->max_timestamp_offset,
                                                   s->first_timestamp,
                                                   s->unindexed_bytes,
                                                   0,
                                                   0};
    }
}

/* Creates and closes a log with several segments, several producers and out-of-order timestamps. */
static struct log_fixture *create_closed_log(uint64_t seed, struct layout *layout)
{
    struct log_fixture *fx = fixture_new(seed);
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 2);
    for (int i = 0; i < 60; i++) {
        assert_int_equal(fixture_append_at(fx, 2, 150, i % FIXTURE_PRODUCERS, 5000 + i * 37 % 900),
                         0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    capture_layout(fx, layout);
    assert_true(fixture_close(fx));
    return fx;
}

/* Opens the log and returns the number of segment reads that this took. */
static uint64_t reads_of_opening(struct log_fixture *fx)
{
    uint64_t before = sim_disk_segment_reads(fx->node);
    assert_true(fixture_open(fx));
    assert_true(fx->found.clean_shutdown);
    return sim_disk_segment_reads(fx->node) - before;
}

static void test_reads_nothing(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct layout before;
        struct layout after;
        struct log_fixture *fx = create_closed_log(seed, &before);
        /* Restart three times. Records are appended only after the first restart. */
        for (int start = 0; start < 3; start++) {
            assert_int_equal(reads_of_opening(fx), 0);
            capture_layout(fx, &after);
            assert_memory_equal(&before, &after, sizeof before);
            assert_int_equal(fx->opened.recovered_bytes, 0);
            if (start == 0) {
                assert_true(fixture_check_exact(fx));
                /* Producer 1 must be able to continue its sequence after the restart. */
                assert_int_equal(fixture_append(fx, 3, 100, 1), 0);
                assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
                capture_layout(fx, &before);
            }
            assert_true(fixture_close(fx));
            fixture_check_files(fx);
            assert_true(sim_disk_exists(fx->node, ROOT DIR_MANIFEST_FILE));
        }
        fixture_free(fx);
    }
}

static void rewrite(struct log_fixture *fx, const char *path, const char *from, const char *to)
{
    struct bytes content = {0};
    assert_true(sim_disk_get(fx->node, path, &content));
    bytes_append(&content, "", 1);
    char *at = strstr((char *)content.data, from);
    assert_non_null(at);
    assert_int_equal(strlen(from), strlen(to));
    memcpy(at, to, strlen(to));
    sim_disk_put(fx->node, path, content.data, content.size - 1);
    bytes_free(&content);
}

static void check_manifest_is_ignored(struct log_fixture *fx, const struct layout *before)
{
    struct layout after;
    assert_true(reads_of_opening(fx) > 0);
    capture_layout(fx, &after);
    for (size_t i = 0; i < before->count; i++) {
        assert_int_equal(before->segments[i].end_offset, after.segments[i].end_offset);
    }
    assert_true(fixture_check_exact(fx) && fixture_close(fx));
    fixture_free(fx);
}

/* The manifest is ignored if the clean shutdown file has a different broker epoch. */
static void test_broker_epoch_mismatch(void **state)
{
    (void)state;
    struct layout before;
    struct log_fixture *fx = create_closed_log(30, &before);
    rewrite(fx, CLEAN_FILE, "9", "8");
    check_manifest_is_ignored(fx, &before);
}

static void test_damaged(void **state)
{
    (void)state;
    struct layout before;
    struct log_fixture *fx = create_closed_log(31, &before);
    rewrite(fx, ROOT DIR_MANIFEST_FILE, " 0 ", " 1 ");
    check_manifest_is_ignored(fx, &before);
    fx = create_closed_log(32, &before);
    struct bytes content = {0};
    assert_true(sim_disk_get(fx->node, ROOT DIR_MANIFEST_FILE, &content));
    sim_disk_put(fx->node, ROOT DIR_MANIFEST_FILE, content.data, content.size - 20);
    bytes_free(&content);
    check_manifest_is_ignored(fx, &before);
}

/* A missing index is rebuilt even if the manifest is valid. */
static void test_missing_index(void **state)
{
    (void)state;
    static const char *const names[] = {".index", ".timeindex"};
    for (size_t which = 0; which < 2; which++) {
        struct layout before;
        struct log_fixture *fx = create_closed_log(33, &before);
        char path[100];
        snprintf(path, sizeof path, TOPIC_DIR "%020d%s", 0, names[which]);
        sim_disk_remove(fx->node, path);
        assert_false(sim_disk_exists(fx->node, path));
        assert_true(reads_of_opening(fx) > 0);
        assert_true(fixture_check_exact(fx) && fixture_close(fx));
        assert_true(sim_disk_exists(fx->node, path));
        fixture_check_files(fx);
        fixture_free(fx);
    }
}

/* A segment whose size differs from the manifest is scanned and reported as corrupt. */
static void test_size_mismatch(void **state)
{
    (void)state;
    for (int last = 0; last < 2; last++) {
        for (int more = 0; more < 2; more++) {
            struct layout before;
            struct log_fixture *fx = create_closed_log(34, &before);
            const struct manifest_entry *k = &before.segments[last ? before.count - 1 : 1];
            char path[100];
            snprintf(path, sizeof path, TOPIC_DIR "%020lld.log", (long long)k->base_offset);
            struct bytes content = {0};
            assert_true(sim_disk_get(fx->node, path, &content));
            assert_int_equal(content.size, k->size);
            bytes_append(&content, "?", 1);
            sim_disk_put(fx->node, path, content.data, more ? content.size : content.size - 2);
            bytes_free(&content);
            assert_false(fixture_open(fx));
            assert_int_equal(fx->error, ERR_CORRUPT);
            assert_non_null(strstr(fx->text.text, "corrupt"));
            fixture_free(fx);
        }
    }
}

/* The topic ID in partition.metadata is checked even if the manifest is valid. */
static void test_topic_id_mismatch(void **state)
{
    (void)state;
    struct layout before;
    struct log_fixture *fx = create_closed_log(36, &before);
    char id[UUID_TEXT_BYTES];
    rewrite(fx, TOPIC_DIR "partition.metadata", uuid_format(&fx->topic_id, id),
            "AAAAAAAAAAAAAAAAAAAABw");
    sim_disk_remove(fx->node, TOPIC_DIR "partition.metadata.tmp");
    assert_false(fixture_open(fx));
    assert_int_equal(fx->error, ERR_STALE);
    fixture_free(fx);
}

/* The manifest is deleted at startup, so it cannot be used after a crash. */
static void test_crash(void **state)
{
    (void)state;
    struct layout before;
    struct log_fixture *fx = create_closed_log(35, &before);
    assert_int_equal(reads_of_opening(fx), 0);
    assert_false(sim_disk_exists(fx->node, ROOT DIR_MANIFEST_FILE));
    assert_int_equal(fixture_append(fx, 2, 100, 1), 0);
    assert_true(fixture_wait_durable(fx));
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    uint64_t reads = sim_disk_segment_reads(fx->node);
    assert_true(fixture_open(fx) && !fx->found.clean_shutdown);
    assert_true(sim_disk_segment_reads(fx->node) > reads);
    assert_true(fixture_check(fx) && fixture_close(fx));
    fixture_free(fx);
}

/* A truncation removes leader epoch 2. The log then grows past that epoch's old start offset and is
 * closed immediately. Epoch 2 must not remain in leader-epoch-checkpoint. */
static void test_epochs_after_truncation(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(13);
    assert_true(fixture_open(fx));
    for (fx->epoch = 1; fx->epoch <= 2; fx->epoch++) {
        log_begin_epoch(fx->log, fx->epoch);
        for (int i = 0; i < 10; i++) {
            assert_int_equal(fixture_append(fx, 3, 150, -1), 0);
        }
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 5000));
    log_truncate(fx->log, 24);
    fx->epoch = 1;
    for (int i = 0; i < 10; i++) {
        assert_int_equal(fixture_append(fx, 3, 150, -1), 0);
    }
    assert_true(fixture_close(fx) && fixture_open(fx));
    assert_int_equal(log_end(fx->log), 54);
    assert_int_equal(log_epoch_at(fx->log, 45), 1);
    fixture_free(fx);
}

/* After a crash, the broker is stopped before it opens its logs (for example, because it has no
 * quorum). The next start must still recover them. */
static void test_stopped_before_it_opened(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct log_fixture *fx = fixture_new(seed);
        assert_true(fixture_open(fx));
        log_begin_epoch(fx->log, 2);
        for (int i = 0; i < 30; i++) {
            assert_int_equal(fixture_append(fx, 2, 150, i % FIXTURE_PRODUCERS), 0);
            assert_true(fixture_run(fx, (int64_t)rng_below(&fx->rng, 3)));
        }
        fixture_crash(fx, SIM_POWER);
        fixture_restart(fx);
        assert_true(fixture_open_dir(fx));
        assert_false(fx->found.clean_shutdown);
        assert_true(fixture_close_dir(fx));
        if (!fixture_open(fx)) {
            fail_msg("seed %d: %s", (int)seed, fx->text.text);
        }
        assert_true(fixture_check(fx) && fixture_close(fx));
        fixture_free(fx);
    }
}

/* Seed 5601035: the node could never start again. */
static void test_damaged_id_of_the_metadata_log(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(2);
    fx->topic_id = uuid_from_number(1);
    assert_true(fixture_open(fx));
    assert_int_equal(fixture_append(fx, 1, 10, -1), 0);
    assert_true(fixture_run(fx, 1000));
    fixture_crash(fx, SIM_POWER);
    assert_true(sim_disk_flip(fx->node, TOPIC_DIR "partition.metadata", 26, 'A' ^ 'Q'));
    sim_disk_remove(fx->node, TOPIC_DIR "partition.metadata.tmp");
    sim_disk_remove(fx->node, "/data/logs/.barnabas-commits");
    fixture_restart(fx);
    assert_true(fixture_open(fx) && fixture_check_exact(fx));
    fixture_free(fx);
}

TEST_MAIN()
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
        cmocka_unit_test(test_damaged_id_of_the_metadata_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
