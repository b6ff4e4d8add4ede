/* A partition's directory that is set aside, and whoever opens its name meanwhile; opening with
 * every batch checked; what a damaged log leaves to the next start. */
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

struct aside {
    bool answered;
    enum err error;
};

static void on_aside(void *ctx, enum err error, const struct err_text *text)
{
    struct aside *aside = ctx;
    (void)text;
    aside->error = error;
    aside->answered = true;
}

struct strays {
    int files;
    size_t bytes;
    bool named; /* topic-3.HEX-stray */
};

static void look(void *ctx, const char *path, const uint8_t *data, size_t size)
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
    sim_disk_walk(r->node, "/data", look, &s);
    return s;
}

/* The name is free at once for whoever opens it: they wait until the old directory has gone, and
 * then know nothing of it, also after a crash. */
static void test_opened_meanwhile(void **state)
{
    (void)state;
    struct aside answer = {false, ERR_NONE};
    struct rig *r = filled_and_closed(1, 10);
    assert_true(rig_open_dir(r));
    assert_true(log_dir_holds(r->dir, "topic", 3, &r->topic_id));
    log_dir_set_aside(r->dir, "topic", 3, "a test says so", on_aside, &answer);
    assert_false(log_dir_holds(r->dir, "topic", 3, &r->topic_id));
    rig_forget(r);
    assert_true(rig_open_log(r));
    /* By it the recovery point would pass epochs that are in no file yet. */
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
    assert_true(rig_open(r)); /* a line of the old one would call it damaged */
    assert_true(rig_check(r));
    assert_true(rig_close(r));
    assert_int_equal(strays_of(r).files, s.files);
    rig_free(r);
}

static void test_crashes(void **state)
{
    (void)state;
    for (uint64_t k = 1; k < 12; k++) {
        struct aside answer = {false, ERR_NONE};
        struct rig *r = filled_and_closed(20 + k, 10);
        assert_true(rig_open_dir(r));
        rig_crash_at(r, k, SIM_POWER);
        log_dir_set_aside(r->dir, "topic", 3, "a test says so", on_aside, &answer);
        bool there = rig_run(r, 500);
        if (there) {
            rig_crash(r, SIM_POWER);
        }
        rig_restart(r);
        bool aside = strays_of(r).files > 0;
        assert_true(aside || !answer.answered); /* what was answered has happened */
        if (aside) {
            rig_forget(r);
        }
        assert_true(rig_open(r));
        assert_true(rig_check(r));
        assert_true(rig_close(r));
        rig_free(r);
    }
}

static void test_no_room_for_it(void **state)
{
    (void)state;
    struct aside answer = {false, ERR_NONE};
    struct rig *r = filled_and_closed(3, 10);
    assert_true(rig_open_dir(r));
    sim_disk_fail(r->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, false);
    log_dir_set_aside(r->dir, "topic", 3, "a test says so", on_aside, &answer);
    assert_true(rig_open_log(r)); /* nothing has changed */
    assert_true(answer.answered);
    assert_int_equal(answer.error, ERR_NO_SPACE);
    assert_false(log_dir_failed(r->dir));
    assert_true(rig_check_exact(r));
    rig_free(r);
}

/* It has its new name, only the sync of that found no room: nothing of it is the next one's. */
static void test_no_room_for_the_sync(void **state)
{
    (void)state;
    struct aside answer = {false, ERR_NONE};
    struct rig *r = filled_and_closed(6, 10);
    assert_true(rig_open_dir(r));
    sim_disk_fail(r->node, 1U << SIM_SYNC_DIR, "/data/logs", 1, ERR_NO_SPACE, true);
    log_dir_set_aside(r->dir, "topic", 3, "a test says so", on_aside, &answer);
    assert_true(rig_run(r, 500) && answer.answered);
    assert_true(strays_of(r).bytes > 1000);
    sim_disk_heal(r->node);
    rig_forget(r);
    assert_true(rig_open_log(r));
    log_begin_epoch(r->log, 1);
    fill(r, 2);
    rig_crash(r, SIM_POWER);
    rig_restart(r);
    assert_true(rig_open(r)); /* a line of the old one would call it damaged */
    assert_true(rig_check(r));
    rig_free(r);
}

/* Who waits for the name while there is no room, which a stop does not wait for. */
static void test_stop_without_room(void **state)
{
    (void)state;
    struct aside answer = {false, ERR_NONE};
    const struct err_text full = {"a test says so"};
    struct rig *r = filled_and_closed(4, 10);
    assert_true(rig_open_dir(r));
    sim_disk_fail(r->node, 1U << SIM_WRITE, "checkpoint", 1, ERR_NO_SPACE, true);
    sim_disk_limit(r->node, sim_disk_used(r->node) + 10);
    dir_full(r->dir, &full);
    log_dir_set_aside(r->dir, "topic", 3, "a test says so", on_aside, &answer);
    log_dir_hurry(r->dir);
    assert_false(rig_open_log(r));
    assert_true(answer.answered);
    assert_int_equal(r->error, ERR_CANCELLED);
    rig_free(r);
}

static void on_deleted(void *ctx, enum err error)
{
    (void)error;
    *(bool *)ctx = true;
}

/* A partition that is deleted where its new name finds no room: after a crash nobody takes what is
 * left for his own, of which a disk without a journal may have kept any. */
static void test_deleted_in_its_place(void **state)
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

/* Wherever it crashes: the next of its name begins with nothing, or finds what is left to be
 * another's. */
static void test_crashes_of_a_deletion(void **state)
{
    (void)state;
    bool deleted = false;
    for (uint64_t k = 2; !deleted; k++) { /* each crash in two ways */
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

/* An empty directory tells of a loss as a missing one does: this broker is not in sync by having
 * been so. */
static void test_emptied_is_not_whole(void **state)
{
    (void)state;
    enum { LEFT, MISSING, EMPTY, WAYS };
    for (int way = LEFT; way < WAYS; way++) {
        struct rig *r = rig_new(9);
        assert_true(rig_open(r));
        log_begin_epoch(r->log, 0);
        fill(r, 5);
        log_note_high_watermark(r->log, log_end(r->log));
        log_dir_mark_synced(r->dir, 5);
        assert_true(rig_run(r, 10000));
        rig_crash(r, SIM_KILL);
        if (way != LEFT) {
            sim_disk_remove(r->node, TOPIC_DIR);
        }
        if (way == EMPTY) {
            sim_disk_mkdir(r->node, TOPIC_DIR);
        }
        rig_restart(r);
        assert_true(rig_open_dir(r));
        assert_int_equal(r->found.whole_broker_epoch, way == LEFT ? 5 : -1);
        rig_free(r);
    }
}

/* What was known to be good is not looked at again, unless somebody asks for that. */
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

/* A log that did not open is not closed cleanly by a clean stop of the others. */
static void test_no_clean_mark(void **state)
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
        cmocka_unit_test(test_opened_meanwhile),      cmocka_unit_test(test_crashes),
        cmocka_unit_test(test_no_room_for_it),        cmocka_unit_test(test_no_room_for_the_sync),
        cmocka_unit_test(test_stop_without_room),     cmocka_unit_test(test_verify),
        cmocka_unit_test(test_no_clean_mark),         cmocka_unit_test(test_deleted_in_its_place),
        cmocka_unit_test(test_crashes_of_a_deletion), cmocka_unit_test(test_emptied_is_not_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
