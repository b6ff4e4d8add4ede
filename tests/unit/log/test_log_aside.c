/* Tests renaming partition directories to -stray, interrupted deletions, and full verification when
 * a log is opened. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/unit/log/rig.h"

#define TOPIC_DIR "/data/logs/topic-3"
#define SEGMENT_0 TOPIC_DIR "/00000000000000000000.log"
#define MARKER    "/data/logs/.kafka_cleanshutdown"

static void fill(struct rig *r, int batches)
{
    for (int i = 0; i < batches; i++) {
        assert_int_equal(rig_append(r, 2, 100, i % RIG_PRODUCERS), 0);
    }
    assert_true(rig_wait_durable(r));
}

static struct rig *filled_and_closed(uint64_t seed, int batches)
{
    struct rig *r = rig_new(seed);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 0);
    fill(r, batches);
    log_note_high_watermark(r->log, log_end(r->log));
    assert_true(rig_close(r));
    return r;
}

struct renamed {
    bool answered;
    enum err error;
};

static void on_renamed(void *ctx, enum err error, const struct err_text *text)
{
    struct renamed *renamed = ctx;
    (void)text;
    renamed->error = error;
    renamed->answered = true;
}

struct strays {
    int files;
    size_t bytes;
    bool named; /* The name has the form topic-3.HEX-stray. */
};

static void count_stray_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct strays *s = ctx;
    const char *at = strstr(path, "/topic-3.");
    (void)data;
    if (strstr(path, "-stray/") != NULL) {
        s->files++;
        s->bytes += strstr(path, ".log") != NULL ? size : 0;
        s->named = at != NULL && strspn(at + 9, "0123456789abcdef") == 32 &&
                   strncmp(at + 9 + 32, "-stray/", 7) == 0;
    }
}

static struct strays strays_of(struct rig *r)
{
    struct strays s = {0};
    sim_disk_walk(r->node, "/data", count_stray_file, &s);
    return s;
}

/* Opening a partition during its rename to -stray waits for the rename. The new log inherits no
 * state from the old one, even after a crash. */
static void test_open_during_rename(void **state)
{
    (void)state;
    struct renamed result = {false, ERR_NONE};
    struct rig *r = filled_and_closed(1, 10);
    assert_true(rig_open_dir(r));
    assert_true(log_dir_holds(r->dir, "topic", 3, &r->topic_id));
    log_dir_set_aside(r->dir, "topic", 3, "injected by the test", on_renamed, &result);
    assert_false(log_dir_holds(r->dir, "topic", 3, &r->topic_id));
    rig_forget(r);
    assert_true(rig_open_log(r));
    /* An inherited recovery point could skip leader epochs that are not yet checkpointed. */
    assert_int_equal(r->log->entry->saved_recovery_point, 0);
    assert_true(r->opened.created);
    assert_int_equal(log_end(r->log), 0);
    assert_int_equal(log_recovered_high_watermark(r->log), 0);
    struct strays s = strays_of(r);
    assert_true(s.named && s.bytes > 1000);
    log_begin_epoch(r->log, 1);
    fill(r, 2);
    rig_crash(r, SIM_POWER);
    rig_restart(r);
    assert_true(rig_open(r)); /* A stale checkpoint entry would make this fail. */
    assert_true(rig_check(r));
    assert_true(rig_close(r));
    assert_int_equal(strays_of(r).files, s.files);
    rig_free(r);
}

static void test_crashes(void **state)
{
    (void)state;
    for (uint64_t k = 1; k < 12; k++) {
        struct renamed result = {false, ERR_NONE};
        struct rig *r = filled_and_closed(20 + k, 10);
        assert_true(rig_open_dir(r));
        rig_crash_at(r, k, SIM_POWER);
        log_dir_set_aside(r->dir, "topic", 3, "injected by the test", on_renamed, &result);
        bool survived = rig_run(r, 500);
        if (survived) {
            rig_crash(r, SIM_POWER);
        }
        rig_restart(r);
        bool renamed = strays_of(r).files > 0;
        assert_true(renamed || !result.answered); /* A completed rename is durable. */
        if (renamed) {
            rig_forget(r);
        }
        assert_true(rig_open(r));
        assert_true(rig_check(r));
        assert_true(rig_close(r));
        rig_free(r);
    }
}

static void test_rename_enospc(void **state)
{
    (void)state;
    struct renamed result = {false, ERR_NONE};
    struct rig *r = filled_and_closed(3, 10);
    assert_true(rig_open_dir(r));
    sim_disk_fail(r->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, false);
    log_dir_set_aside(r->dir, "topic", 3, "injected by the test", on_renamed, &result);
    assert_true(rig_open_log(r)); /* The original log is intact. */
    assert_true(result.answered);
    assert_int_equal(result.error, ERR_NO_SPACE);
    assert_false(log_dir_failed(r->dir));
    assert_true(rig_check_exact(r));
    rig_free(r);
}

/* The rename succeeds but the directory fsync fails with ENOSPC. The new log must still inherit no
 * state from the old one. */
static void test_directory_sync_enospc(void **state)
{
    (void)state;
    struct renamed result = {false, ERR_NONE};
    struct rig *r = filled_and_closed(6, 10);
    assert_true(rig_open_dir(r));
    sim_disk_fail(r->node, 1U << SIM_SYNC_DIR, "/data/logs", 1, ERR_NO_SPACE, true);
    log_dir_set_aside(r->dir, "topic", 3, "injected by the test", on_renamed, &result);
    assert_true(rig_run(r, 500) && result.answered);
    assert_true(strays_of(r).bytes > 1000);
    sim_disk_heal(r->node);
    rig_forget(r);
    assert_true(rig_open_log(r));
    log_begin_epoch(r->log, 1);
    fill(r, 2);
    rig_crash(r, SIM_POWER);
    rig_restart(r);
    assert_true(rig_open(r)); /* A stale checkpoint entry would make this fail. */
    assert_true(rig_check(r));
    rig_free(r);
}

/* Shutdown cancels an open that is waiting for a rename on a full disk. */
static void test_shutdown_on_full_disk(void **state)
{
    (void)state;
    struct renamed result = {false, ERR_NONE};
    const struct err_text full = {"injected by the test"};
    struct rig *r = filled_and_closed(4, 10);
    assert_true(rig_open_dir(r));
    sim_disk_fail(r->node, 1U << SIM_WRITE, "checkpoint", 1, ERR_NO_SPACE, true);
    sim_disk_limit(r->node, sim_disk_used(r->node) + 10);
    dir_full(r->dir, &full);
    log_dir_set_aside(r->dir, "topic", 3, "injected by the test", on_renamed, &result);
    log_dir_hurry(r->dir);
    assert_false(rig_open_log(r));
    assert_true(result.answered);
    assert_int_equal(r->error, ERR_CANCELLED);
    rig_free(r);
}

static void on_deleted(void *ctx, enum err error)
{
    (void)error;
    *(bool *)ctx = true;
}

/* If the rename to -delete fails with ENOSPC, the files are deleted in place. A new log must not
 * adopt leftover segments after a crash, even if the file system reorders the unlinks. */
static void test_delete_in_place(void **state)
{
    (void)state;
    bool deleted = false;
    uint64_t syncs = 0;
    struct bytes segment = {0};
    struct rig *r = rig_new(5);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 0);
    fill(r, 5);
    assert_true(sim_disk_get(r->node, SEGMENT_0, &segment));
    sim_disk_fail(r->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, true);
    log_delete(r->log, on_deleted, &deleted);
    while (sim_disk_exists(r->node, TOPIC_DIR "/partition.metadata")) {
        if (sim_disk_exists(r->node, SEGMENT_0)) {
            syncs = sim_disk_ops_of(r->node, SIM_SYNC_DIR);
        }
        assert_true(sim_step(r->sim));
    }
    bool ordered = sim_disk_ops_of(r->node, SIM_SYNC_DIR) > syncs;
    assert_false(deleted);
    rig_crash(r, SIM_KILL);
    if (!ordered) {
        sim_disk_put(r->node, SEGMENT_0, segment.data, segment.size);
    }
    bytes_free(&segment);
    rig_restart(r);
    sim_disk_heal(r->node);
    r->topic_id = uuid_from_number(77);
    assert_true(rig_open(r));
    assert_int_equal(log_end(r->log), 0);
    rig_free(r);
}

static void on_gone(void *ctx, enum err error)
{
    struct rig *r = ctx;
    r->deleted = error == ERR_NONE;
    r->log = NULL;
}

/* After a crash at any point of a deletion, a new topic with the same name either starts empty or
 * detects the topic ID mismatch. */
static void test_crash_during_deletion(void **state)
{
    (void)state;
    bool deleted = false;
    for (uint64_t k = 2; !deleted; k++) { /* Alternates between a kill and a power loss. */
        struct rig *r = rig_new(20 + k);
        assert_true(rig_open(r));
        log_begin_epoch(r->log, 0);
        fill(r, 5);
        log_note_high_watermark(r->log, log_end(r->log));
        assert_true(rig_run(r, 70000));
        sim_disk_fail(r->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, true);
        r->ready = false;
        log_delete(r->log, on_gone, r);
        rig_crash_at(r, k / 2, k % 2 == 0 ? SIM_KILL : SIM_POWER);
        (void)rig_run(r, 1000);
        deleted = r->deleted;
        assert_true(r->crashed || deleted);
        if (!r->crashed) {
            rig_crash(r, SIM_POWER);
        }
        rig_restart(r);
        sim_disk_heal(r->node);
        r->topic_id = uuid_from_number(78);
        bool opened = rig_open(r);
        assert_true(opened || r->error == ERR_STALE);
        assert_true(!opened || log_end(r->log) == 0);
        rig_free(r);
    }
}

/* An empty or missing partition directory indicates data loss, so the broker must not report its
 * logs as intact. */
static void test_empty_directory_means_data_loss(void **state)
{
    (void)state;
    enum { INTACT, MISSING, EMPTY, VARIANTS };
    for (int variant = INTACT; variant < VARIANTS; variant++) {
        struct rig *r = rig_new(9);
        assert_true(rig_open(r));
        log_begin_epoch(r->log, 0);
        fill(r, 5);
        log_note_high_watermark(r->log, log_end(r->log));
        log_dir_mark_synced(r->dir, 5);
        assert_true(rig_run(r, 10000));
        rig_crash(r, SIM_KILL);
        if (variant != INTACT) {
            sim_disk_remove(r->node, TOPIC_DIR);
        }
        if (variant == EMPTY) {
            sim_disk_mkdir(r->node, TOPIC_DIR);
        }
        rig_restart(r);
        assert_true(rig_open_dir(r));
        assert_int_equal(r->found.whole_broker_epoch, variant == INTACT ? 5 : -1);
        rig_free(r);
    }
}

/* After a clean shutdown, opening a log checks its batches only if config.verify is set. */
static void test_verify(void **state)
{
    (void)state;
    for (int verify = 0; verify < 2; verify++) {
        struct rig *r = filled_and_closed(4, 100);
        assert_true(sim_disk_flip(r->node, SEGMENT_0, 100, 1));
        r->config.verify = verify;
        assert_int_equal(rig_open(r), !verify);
        if (verify) {
            assert_int_equal(r->opened.error, ERR_CORRUPT);
            assert_non_null(strstr(r->opened.text.text, SEGMENT_0 " is corrupt at offset 0"));
            assert_int_equal(strays_of(r).files, 0);
        }
        rig_free(r);
    }
}

/* The clean shutdown marker is not written if any log failed to open. */
static void test_no_clean_marker_after_failed_open(void **state)
{
    (void)state;
    struct rig *r = filled_and_closed(5, 10);
    assert_true(sim_disk_exists(r->node, MARKER));
    assert_true(rig_open_dir(r));
    r->config.verify = true;
    assert_true(sim_disk_flip(r->node, SEGMENT_0, 100, 1));
    assert_false(rig_open_log(r));
    assert_true(rig_close_dir(r));
    assert_false(sim_disk_exists(r->node, MARKER));
    r->config.verify = false;
    assert_false(rig_open(r));
    assert_int_equal(r->opened.error, ERR_CORRUPT);
    rig_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_open_during_rename),
        cmocka_unit_test(test_crashes),
        cmocka_unit_test(test_rename_enospc),
        cmocka_unit_test(test_directory_sync_enospc),
        cmocka_unit_test(test_shutdown_on_full_disk),
        cmocka_unit_test(test_verify),
        cmocka_unit_test(test_no_clean_marker_after_failed_open),
        cmocka_unit_test(test_delete_in_place),
        cmocka_unit_test(test_crash_during_deletion),
        cmocka_unit_test(test_empty_directory_means_data_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
