/* Tests renaming partition directories to -stray, interrupted deletions, and full verification when
 * a log is opened. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/dir/durability_file.h"
#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

#define TOPIC_DIR  "/data/logs/topic-3"
#define SEGMENT_0  TOPIC_DIR "/00000000000000000000.log"
#define CLEAN_FILE "/data/logs/.kafka_cleanshutdown"

static void fill(struct log_fixture *fx, int batches)
{
    for (int i = 0; i < batches; i++) {
        assert_int_equal(fixture_append(fx, 2, 100, i % FIXTURE_PRODUCERS), 0);
    }
    assert_true(fixture_wait_durable(fx));
}

static struct log_fixture *filled_and_closed(uint64_t seed, int batches)
{
    struct log_fixture *fx = fixture_new(seed);
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 0);
    fill(fx, batches);
    log_set_high_watermark(fx->log, log_end(fx->log));
    assert_true(fixture_close(fx));
    return fx;
}

struct rename_result {
    bool completed;
    enum err error;
};

static void on_renamed(void *ctx, enum err error, const struct err_text *text)
{
    struct rename_result *renamed = ctx;
    (void)text;
    renamed->error = error;
    renamed->completed = true;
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
    /* The removal of the durability file is not synced, so a power loss may undo it. */
    if (strstr(path, "-stray/") != NULL && strstr(path, JOURNAL_FILE) == NULL) {
        s->files++;
        s->bytes += strstr(path, ".log") != NULL ? size : 0;
        s->named = at != NULL && strspn(at + 9, "0123456789abcdef") == 32 &&
                   strncmp(at + 9 + 32, "-stray/", 7) == 0;
    }
}

static struct strays strays_of(struct log_fixture *fx)
{
    struct strays s = {0};
    sim_disk_walk(fx->node, "/data", count_stray_file, &s);
    return s;
}

/* Opening a partition during its rename to -stray waits for the rename. The new log inherits no
 * state from the old one, even after a crash. */
static void test_open_during_rename(void **state)
{
    (void)state;
    struct rename_result result = {false, ERR_NONE};
    struct log_fixture *fx = filled_and_closed(1, 10);
    assert_true(fixture_open_dir(fx));
    assert_true(log_dir_has_partition(fx->dir, "topic", 3, &fx->topic_id));
    log_dir_rename_stray(fx->dir, "topic", 3, "injected by the test", on_renamed, &result);
    assert_false(log_dir_has_partition(fx->dir, "topic", 3, &fx->topic_id));
    fixture_clear_model(fx);
    assert_true(fixture_open_log(fx));
    /* The new log must not inherit the old log's recovery point, or recovery could miss its leader
     * epochs. */
    assert_int_equal(fx->log->entry->submitted_recovery_point, 0);
    assert_true(fx->opened.created);
    assert_int_equal(log_end(fx->log), 0);
    assert_int_equal(log_recovered_high_watermark(fx->log), 0);
    struct strays s = strays_of(fx);
    assert_true(s.named && s.bytes > 1000);
    log_begin_epoch(fx->log, 1);
    fill(fx, 2);
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    /* The open would fail if the offset checkpoint files still held the renamed partition's
     * offsets. */
    assert_true(fixture_open(fx));
    assert_true(fixture_check(fx));
    assert_true(fixture_close(fx));
    assert_int_equal(strays_of(fx).files, s.files);
    fixture_free(fx);
}

static void test_crashes(void **state)
{
    (void)state;
    for (uint64_t k = 1; k < 12; k++) {
        struct rename_result result = {false, ERR_NONE};
        struct log_fixture *fx = filled_and_closed(20 + k, 10);
        assert_true(fixture_open_dir(fx));
        fixture_crash_at(fx, k, SIM_POWER);
        log_dir_rename_stray(fx->dir, "topic", 3, "injected by the test", on_renamed, &result);
        bool survived = fixture_run(fx, 500);
        if (survived) {
            fixture_crash(fx, SIM_POWER);
        }
        fixture_restart(fx);
        bool renamed = strays_of(fx).files > 0;
        /* If the rename was reported as complete, it must have survived the power loss. */
        assert_true(renamed || !result.completed);
        if (renamed) {
            fixture_clear_model(fx);
        }
        assert_true(fixture_open(fx));
        assert_true(fixture_check(fx));
        assert_true(fixture_close(fx));
        fixture_free(fx);
    }
}

static void test_rename_enospc(void **state)
{
    (void)state;
    struct rename_result result = {false, ERR_NONE};
    struct log_fixture *fx = filled_and_closed(3, 10);
    assert_true(fixture_open_dir(fx));
    sim_disk_fail(fx->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, false);
    log_dir_rename_stray(fx->dir, "topic", 3, "injected by the test", on_renamed, &result);
    assert_true(fixture_open_log(fx)); /* The rename fails, so this opens the original log. */
    assert_true(result.completed);
    assert_int_equal(result.error, ERR_NO_SPACE);
    assert_false(log_dir_failed(fx->dir));
    assert_true(fixture_check_exact(fx));
    fixture_free(fx);
}

/* The rename succeeds but the directory fsync fails with ENOSPC. The new log must still inherit no
 * state from the old one. */
static void test_directory_sync_enospc(void **state)
{
    (void)state;
    struct rename_result result = {false, ERR_NONE};
    struct log_fixture *fx = filled_and_closed(6, 10);
    assert_true(fixture_open_dir(fx));
    sim_disk_fail(fx->node, 1U << SIM_SYNC_DIR, "/data/logs", 1, ERR_NO_SPACE, true);
    log_dir_rename_stray(fx->dir, "topic", 3, "injected by the test", on_renamed, &result);
    assert_true(fixture_run(fx, 500) && result.completed);
    assert_true(strays_of(fx).bytes > 1000);
    sim_disk_heal(fx->node);
    fixture_clear_model(fx);
    assert_true(fixture_open_log(fx));
    log_begin_epoch(fx->log, 1);
    fill(fx, 2);
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    /* The open would fail if the offset checkpoint files still held the renamed partition's
     * offsets. */
    assert_true(fixture_open(fx));
    assert_true(fixture_check(fx));
    fixture_free(fx);
}

/* Shutdown cancels an open that is waiting for a rename on a full disk. */
static void test_shutdown_on_full_disk(void **state)
{
    (void)state;
    struct rename_result result = {false, ERR_NONE};
    const struct err_text full = {"injected by the test"};
    struct log_fixture *fx = filled_and_closed(4, 10);
    assert_true(fixture_open_dir(fx));
    sim_disk_fail(fx->node, 1U << SIM_WRITE, "checkpoint", 1, ERR_NO_SPACE, true);
    sim_disk_limit(fx->node, sim_disk_used(fx->node) + 10);
    disk_space_mark_full(fx->dir, &full);
    log_dir_rename_stray(fx->dir, "topic", 3, "injected by the test", on_renamed, &result);
    log_dir_begin_shutdown(fx->dir);
    assert_false(fixture_open_log(fx));
    assert_true(result.completed);
    assert_int_equal(fx->error, ERR_CANCELLED);
    fixture_free(fx);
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
    struct log_fixture *fx = fixture_new(5);
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 0);
    fill(fx, 5);
    assert_true(sim_disk_get(fx->node, SEGMENT_0, &segment));
    sim_disk_fail(fx->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, true);
    log_delete(fx->log, on_deleted, &deleted);
    while (sim_disk_exists(fx->node, TOPIC_DIR "/partition.metadata")) {
        if (sim_disk_exists(fx->node, SEGMENT_0)) {
            syncs = sim_disk_ops_of(fx->node, SIM_SYNC_DIR);
        }
        assert_true(sim_step(fx->sim));
    }
    bool ordered = sim_disk_ops_of(fx->node, SIM_SYNC_DIR) > syncs;
    assert_false(deleted);
    fixture_crash(fx, SIM_KILL);
    if (!ordered) {
        sim_disk_put(fx->node, SEGMENT_0, segment.data, segment.size);
    }
    bytes_free(&segment);
    fixture_restart(fx);
    sim_disk_heal(fx->node);
    fx->topic_id = uuid_from_number(77);
    assert_true(fixture_open(fx));
    assert_int_equal(log_end(fx->log), 0);
    fixture_free(fx);
}

static void on_gone(void *ctx, enum err error)
{
    struct log_fixture *fx = ctx;
    fx->deleted = error == ERR_NONE;
    fx->log = NULL;
}

/* After a crash at any point of a deletion, a new topic with the same name either starts empty or
 * detects the topic ID mismatch. */
static void test_crash_during_deletion(void **state)
{
    (void)state;
    bool deleted = false;
    for (uint64_t k = 2; !deleted; k++) { /* Alternates between a kill and a power loss. */
        struct log_fixture *fx = fixture_new(20 + k);
        assert_true(fixture_open(fx));
        log_begin_epoch(fx->log, 0);
        fill(fx, 5);
        log_set_high_watermark(fx->log, log_end(fx->log));
        assert_true(fixture_run(fx, 70000));
        sim_disk_fail(fx->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, true);
        fx->ready = false;
        log_delete(fx->log, on_gone, fx);
        fixture_crash_at(fx, k / 2, k % 2 == 0 ? SIM_KILL : SIM_POWER);
        (void)fixture_run(fx, 1000);
        deleted = fx->deleted;
        assert_true(fx->crashed || deleted);
        if (!fx->crashed) {
            fixture_crash(fx, SIM_POWER);
        }
        fixture_restart(fx);
        sim_disk_heal(fx->node);
        fx->topic_id = uuid_from_number(78);
        bool opened = fixture_open(fx);
        assert_true(opened || fx->error == ERR_STALE);
        assert_true(!opened || log_end(fx->log) == 0);
        fixture_free(fx);
    }
}

/* If a partition is listed in the offset checkpoint files but its directory is empty or missing,
 * the broker has lost records. The log directory must report this by setting the intact epoch to
 * -1. */
static void test_empty_directory_means_data_loss(void **state)
{
    (void)state;
    enum { INTACT, MISSING, EMPTY, VARIANTS };
    for (int variant = INTACT; variant < VARIANTS; variant++) {
        struct log_fixture *fx = fixture_new(9);
        assert_true(fixture_open(fx));
        log_begin_epoch(fx->log, 0);
        fill(fx, 5);
        log_set_high_watermark(fx->log, log_end(fx->log));
        log_dir_write_durability(fx->dir, &(struct durability_file){.broker_epoch = 5}, NULL, NULL);
        assert_true(fixture_run(fx, 10000));
        fixture_crash(fx, SIM_KILL);
        if (variant != INTACT) {
            sim_disk_remove(fx->node, TOPIC_DIR);
        }
        if (variant == EMPTY) {
            sim_disk_mkdir(fx->node, TOPIC_DIR);
        }
        fixture_restart(fx);
        assert_true(fixture_open_dir(fx));
        assert_int_equal(fx->found.intact.broker_epoch, variant == INTACT ? 5 : -1);
        fixture_free(fx);
    }
}

/* A damaged list must not pass for a shorter one. */
static void test_durability_file_lists_unsynced_topics(void **state)
{
    (void)state;
    struct uuid topics[] = {uuid_from_number(500), uuid_from_number(501)};
    struct log_fixture *fx = fixture_new(9);
    assert_true(fixture_open(fx));
    log_dir_write_durability(fx->dir, &(struct durability_file){5, topics, 2}, NULL, NULL);
    assert_true(fixture_run(fx, 1000));
    fixture_crash(fx, SIM_KILL);
    fixture_restart(fx);
    assert_true(fixture_open_dir(fx));
    assert_int_equal(fx->found.intact.broker_epoch, 5);
    assert_int_equal(fx->found.intact.unsynced_count, 2);
    assert_memory_equal(fx->found.intact.unsynced_topics, topics, sizeof topics);
    LOCAL_BYTES(content);
    assert_true(sim_disk_get(fx->node, "/data/logs/" DIR_SYNCED_FILE, &content));
    assert_int_equal(content.data[0], 'u');
    for (size_t bit = 0; bit < 8 * content.size; bit++) {
        content.data[bit / 8] ^= (uint8_t)(1U << bit % 8);
        assert_int_equal(durability_file_parse(&content).broker_epoch, -1);
        content.data[bit / 8] ^= (uint8_t)(1U << bit % 8);
    }
    fixture_free(fx);
}

/* After a clean shutdown, opening a log checks its batches only if config.verify is set. */
static void test_verify(void **state)
{
    (void)state;
    for (int verify = 0; verify < 2; verify++) {
        struct log_fixture *fx = filled_and_closed(4, 100);
        assert_true(sim_disk_flip(fx->node, SEGMENT_0, 100, 1));
        fx->config.verify = verify;
        assert_int_equal(fixture_open(fx), !verify);
        if (verify) {
            assert_int_equal(fx->opened.error, ERR_CORRUPT);
            assert_non_null(strstr(fx->opened.text.text, SEGMENT_0 " is corrupt at offset 0"));
            assert_int_equal(strays_of(fx).files, 0);
        }
        fixture_free(fx);
    }
}

/* The clean shutdown file is not written if any log failed to open. */
static void test_no_shutdown_file_after_failed_open(void **state)
{
    (void)state;
    struct log_fixture *fx = filled_and_closed(5, 10);
    assert_true(sim_disk_exists(fx->node, CLEAN_FILE));
    assert_true(fixture_open_dir(fx));
    fx->config.verify = true;
    assert_true(sim_disk_flip(fx->node, SEGMENT_0, 100, 1));
    assert_false(fixture_open_log(fx));
    assert_true(fixture_close_dir(fx));
    assert_false(sim_disk_exists(fx->node, CLEAN_FILE));
    fx->config.verify = false;
    assert_false(fixture_open(fx));
    assert_int_equal(fx->opened.error, ERR_CORRUPT);
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_open_during_rename),
        cmocka_unit_test(test_crashes),
        cmocka_unit_test(test_rename_enospc),
        cmocka_unit_test(test_directory_sync_enospc),
        cmocka_unit_test(test_shutdown_on_full_disk),
        cmocka_unit_test(test_verify),
        cmocka_unit_test(test_no_shutdown_file_after_failed_open),
        cmocka_unit_test(test_delete_in_place),
        cmocka_unit_test(test_crash_during_deletion),
        cmocka_unit_test(test_empty_directory_means_data_loss),
        cmocka_unit_test(test_durability_file_lists_unsynced_topics),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
