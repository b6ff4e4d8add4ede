/* Tests cluster snapshot serialization, recording files and redaction. */
#include <dirent.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <cmocka.h>

#include "common/base/buf.h"
#include "console/core/app/output/json_output.h"
#include "console/core/health/health.h"
#include "console/core/model/derive.h"
#include "console/core/recording/codec.h"
#include "console/core/recording/file_format.h"
#include "console/core/recording/recording.h"
#include "console/core/recording/redact.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/shared_topics.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/snapshot/totals.h"
#include "console/core/views/view.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/support/test_main.h"

static char folder[64];

static int make_folder(void **state)
{
    (void)state;
    snprintf(folder, sizeof folder, "/tmp/barnabas-recording.XXXXXX");
    return mkdtemp(folder) == NULL;
}

static int remove_folder(void **state)
{
    (void)state;
    char command[128];
    snprintf(command, sizeof command, "rm -r '%s'", folder);
    return system(command);
}

/* Renders every view of `m` as JSON and as a table. The caller frees the result. */
static char *render(const struct model *m)
{
    char *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    FOR_EACH_VIEW(ops) {
        if (!ops->is_kept) {
            continue;
        }
        struct view_target all = {.ops = ops, .broker = MODEL_NO_BROKER};
        struct view *v = view_new(&all);
        json_print(m, &(struct view_target){.ops = ops, .broker = MODEL_NO_BROKER},
                   &(struct gaps){0}, to);
        view_show(v, m);
        table_print(&v->table, to);
        view_free(v);
    }
    fclose(to);
    return text;
}

static void assert_same(const struct model *a, const struct model *b)
{
    char *left = render(a);
    char *right = render(b);
    assert_string_equal(left, right);
    free(left);
    free(right);
}

/* Returns the fixture with its time and offsets advanced by `step` polls. */
static const struct model *snapshot_at(int64_t step)
{
    const struct model *first = fixture_model();
    struct model *m = model_copy(first);
    model_unref(first);
    m->taken_ms = FIXTURE_NOW_MS + step * 2000;
    m->rate_milli = step;
    m->settings_count = 0; /* Configs are not recorded. */
    for (int i = 0; i < m->topic_count; i++) {
        for (int j = 0; j < m->topics[i].partition_count; j++) {
            struct model_partition *p = &m->topics[i].partitions[j];
            p->high_watermark += step * (j + 1);
            p->sampled_ms = m->taken_ms - 10;
            p->rate_milli = 1500 * j;
        }
    }
    m->topics[1].partitions[1].replicas[2].added = 2;
    model_set_backlog(m, &m->groups[1].offsets[0])->transactional_id = "orders-writer";
    m->spark_count = 2;
    m->spark[1] = step;
    m->events = arena_array(&m->arena, 1, sizeof *m->events);
    m->event_count = 1;
    m->events[0] = (struct model_event){m->taken_ms - 5, MODEL_HEALTH_WARNING, "orders-1",
                                        .what = "ISR 1,2 -> 1"};
    model_freeze(m);
    return m;
}

static void test_codec_round_trip(void **state)
{
    (void)state;
    struct bytes encoded = {0};
    struct bytes again = {0};
    const struct model *m = snapshot_at(3);
    const struct model *decoded = NULL;
    recording_encode(m, &encoded);
    assert_int_equal(recording_decode(encoded.data, encoded.size, &decoded), ERR_NONE);
    assert_same(m, decoded);
    recording_encode(decoded, &again);
    assert_int_equal(again.size, encoded.size);
    assert_memory_equal(again.data, encoded.data, encoded.size);
    assert_string_equal(decoded->groups[1].group, "workers");
    assert_int_equal(decoded->groups[0].members_state, MODEL_UNAUTHORIZED);
    assert_int_equal(decoded->topics[1].partitions[1].replicas[2].added, 2);
    assert_string_equal(decoded->groups[1].offsets[0].backlog->transactional_id, "orders-writer");
    assert_null(decoded->groups[0].type);
    assert_int_equal(decoded->events[0].at_ms, m->taken_ms - 5);
    model_unref(decoded);
    model_unref(m);
    bytes_free(&encoded);
    bytes_free(&again);
}

/* A later version may add fields of any wire type, and an earlier one lacks some. */
static void test_unknown_and_missing_fields(void **state)
{
    (void)state;

    static const char snapshot[] = "\x64\x00"                     /* Time 100, no conditions. */
                                   "\xec\x01\x05"                 /* Tag 59: a number. */
                                   "\xf5\x01"                     /* Tag 61: a flag. */
                                   "\xfa\x01\x02xy"               /* Tag 62: a string. */
                                   "\xff\x01\x02\x04\x07\x00\x00" /* Tag 63: two structs. */
                                   "\x06\x02id"                   /* The cluster id. */
                                   "\x0f\x01\x04\x11\x00"         /* Broker 7. */
                                   "\x00";
    const struct model *m = NULL;
    assert_int_equal(recording_decode((const uint8_t *)snapshot, sizeof snapshot - 1, &m),
                     ERR_NONE);
    assert_string_equal(m->cluster_id, "id");
    assert_int_equal(m->broker_count, 1);
    assert_int_equal(m->brokers[0].id, 7);
    assert_int_equal(m->brokers[0].size_bytes, MODEL_UNKNOWN);
    model_unref(m);
}

/* An empty struct takes one byte, so a small file could otherwise claim gigabytes. */
static void test_decoded_size_is_bounded(void **state)
{
    (void)state;
    static const uint8_t groups[] = {100, 0, 0x17, 0x80, 0x80, 0x80, 0x08}; /* 2^24 of them. */
    struct bytes encoded = {0};
    const struct model *m = NULL;
    bytes_append(&encoded, groups, sizeof groups);
    memset(bytes_extend(&encoded, (1 << 24) + 1), 0, (1 << 24) + 1);
    assert_int_equal(recording_decode(encoded.data, encoded.size, &m), ERR_CORRUPT);
    bytes_free(&encoded);
}

static void test_decode_corrupt_input(void **state)
{
    (void)state;
    struct bytes encoded = {0};
    const struct model *m = snapshot_at(1);
    const struct model *decoded = NULL;
    int rejected = 0;
    recording_encode(m, &encoded);
    for (size_t size = 0; size < encoded.size; size++) {
        assert_int_equal(recording_decode(encoded.data, size, &decoded), ERR_CORRUPT);
    }
    for (size_t i = 0; i < encoded.size; i++) {
        static const uint8_t others[] = {0x00, 0x7f, 0x80, 0xff};
        uint8_t was = encoded.data[i];
        for (size_t k = 0; k < sizeof others; k++) {
            encoded.data[i] = others[k];
            if (recording_decode(encoded.data, encoded.size, &decoded) == ERR_NONE) {
                /* Rendering is slow, so each position gets one of the values. */
                if (k == i % sizeof others) {
                    free(render(decoded));
                }
                model_unref(decoded);
            } else {
                rejected++;
            }
        }
        encoded.data[i] = was;
    }
    assert_true(rejected > 100);
    model_unref(m);
    bytes_free(&encoded);
}

/* The partition screens refresh high watermarks but not committed offsets. Consumer lag must not be
 * recomputed from the new high watermark and the old committed offset, which would overstate it.
 * The same holds when a recording is replayed. */
static void test_later_writes_do_not_add_lag(void **state)
{
    (void)state;
    const struct model *first = fixture_model();
    struct model *m = model_copy(first);
    const struct model *decoded = NULL;
    struct bytes encoded = {0};
    int64_t lag = model_group_lag(model_find_group(first, "workers"));
    struct model_partition *p = model_find_partition(m, "orders", 0);
    p->high_watermark += 10000;
    p->log_start_offset += 10000;
    p->sampled_ms += 600000;
    model_freeze(m);
    assert_true(lag > 0);
    assert_int_equal(model_group_lag(model_find_group(m, "workers")), lag);
    assert_false(model_below_log_start(&model_find_group(m, "workers")->offsets[0]));
    recording_encode(m, &encoded);
    assert_int_equal(recording_decode(encoded.data, encoded.size, &decoded), ERR_NONE);
    assert_int_equal(model_group_lag(model_find_group(decoded, "workers")), lag);
    bytes_free(&encoded);
    model_unref(decoded);
    model_unref(m);
    model_unref(first);
}

static void record(int64_t first, int64_t last)
{
    struct recorder *r = recorder_new(folder, false);
    struct err_text text;
    for (int64_t i = first; i <= last; i++) {
        const struct model *m = snapshot_at(i);
        assert_int_equal(recorder_add(r, m, &text), ERR_NONE);
        /* A duplicate cluster snapshot is ignored. */
        assert_int_equal(recorder_add(r, m, &text), ERR_NONE);
        model_unref(m);
    }
    recorder_free(r);
}

static char *cluster_folder(char out[128])
{
    const struct model *m = fixture_model();
    snprintf(out, 128, "%s/%s", folder, m->cluster_id);
    model_unref(m);
    return out;
}

static int files_in(const char *path, char *last, size_t size)
{
    int count = 0;
    DIR *d = opendir(path);
    struct dirent *e;
    assert_non_null(d);
    while ((e = readdir(d)) != NULL) {
        if (e->d_name[0] != '.') {
            count++;
            snprintf(last, size, "%s/%s", path, e->d_name);
        }
    }
    closedir(d);
    return count;
}

static void expect(struct recording *t, int index, int64_t step)
{
    const struct model *m = NULL;
    const struct model *wanted = snapshot_at(step);
    struct err_text text = {""};
    if (recording_load(t, index, &m, &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
    assert_int_equal(recording_taken_ms(t, index), wanted->taken_ms);
    assert_same(m, wanted);
    model_unref(m);
    model_unref(wanted);
}

static void test_seek_in_both_directions(void **state)
{
    (void)state;
    char path[128];
    struct err_text text;
    struct recording *t = NULL;
    record(0, 99);
    assert_int_equal(recording_open(cluster_folder(path), &t, &text), ERR_NONE);
    assert_int_equal(recording_count(t), 100);
    for (int i = 99; i >= 0; i -= 7) {
        expect(t, i, i);
    }
    for (int i = 0; i < 100; i++) {
        expect(t, i, i);
    }
    assert_int_equal(recording_index_before(t, FIXTURE_NOW_MS), -1);
    assert_int_equal(recording_index_before(t, FIXTURE_NOW_MS + 1), 0);
    assert_int_equal(recording_index_before(t, INT64_MAX), 99);
    recording_close(t);
}

static void test_file_permissions_and_size(void **state)
{
    (void)state;
    char path[128];
    char file[512];
    struct stat stat_of;
    record(0, 99);
    assert_int_equal(files_in(cluster_folder(path), file, sizeof file), 1);
    assert_int_equal(stat(file, &stat_of), 0);
    assert_int_equal(stat_of.st_mode & 0777, 0600);
    /* Check that compression works: the 100 cluster snapshots, about 900 bytes each uncompressed,
     * must average under 300 bytes on disk. */
    assert_true(stat_of.st_size < 100 * 300);
    assert_int_equal(stat(path, &stat_of), 0);
    assert_int_equal(stat_of.st_mode & 0777, 0700);
}

static void test_rolling_and_retention(void **state)
{
    (void)state;
    char path[128];
    char file[512];
    struct err_text text;
    struct recording *t = NULL;
    record(0, 299); /* 300 polls, 2 s apart, just fit in one ten-minute file. */
    assert_int_equal(files_in(cluster_folder(path), file, sizeof file), 1);
    record(300, 310);
    assert_int_equal(files_in(path, file, sizeof file), 2);
    for (int i = 1; i < 12; i++) {
        /* One cluster snapshot every ten minutes, for two hours. */
        record(300 + i * 300, 300 + i * 300);
    }
    int files = files_in(path, file, sizeof file);
    assert_in_range(files, 7, 8);
    assert_int_equal(recording_open(path, &t, &text), ERR_NONE);
    assert_int_equal(recording_taken_ms(t, recording_count(t) - 1), FIXTURE_NOW_MS + 3600 * 2000);
    for (int i = 0; i + 1 < recording_count(t); i++) {
        assert_true(recording_taken_ms(t, i) < recording_taken_ms(t, i + 1));
    }
    recording_close(t);
}

/* Retention must delete an expired recording, but no file that the user has renamed or copied. */
static void test_retention_keeps_user_files(void **state)
{
    (void)state;
    static const char *const names[] = {"incident.tape",
                                        "x.tape.bak",
                                        "20261225-1.tape",
                                        "0000000000001-.tape",
                                        "0000000000001-7.tape.bak",
                                        "0000000000001-7-copy.tape",
                                        "0000000000001_7.tape"};
    char path[128];
    char expired[512];
    char file[512];
    record(0, 0);
    assert_int_equal(files_in(cluster_folder(path), expired, sizeof expired), 1);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        snprintf(file, sizeof file, "%s/%s", path, names[i]);
        assert_int_equal(link(expired, file), 0);
    }
    /* Recording again two hours later opens a new file, which applies the one-hour retention. */
    record(3600, 3600);
    assert_int_not_equal(access(expired, F_OK), 0);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        snprintf(file, sizeof file, "%s/%s", path, names[i]);
        assert_int_equal(access(file, F_OK), 0);
    }
}

static void test_a_torn_record_ends_its_file(void **state)
{
    (void)state;
    char path[128];
    char file[512];
    struct err_text text;
    struct stat whole;
    record(0, 9);
    files_in(cluster_folder(path), file, sizeof file);
    assert_int_equal(stat(file, &whole), 0);
    int before = 10;
    for (off_t size = whole.st_size - 1; size > RECORDING_MAGIC_BYTES; size -= 13) {
        struct recording *t = NULL;
        assert_int_equal(truncate(file, size), 0);
        if (recording_open(file, &t, &text) != ERR_NONE) {
            assert_non_null(strstr(text.text, "no recording in a format"));
            break;
        }
        assert_true(recording_count(t) <= before && recording_count(t) < 10);
        if (recording_count(t) < before) {
            before = recording_count(t);
            expect(t, before - 1, before - 1);
        }
        recording_close(t);
    }
    assert_int_equal(before, 1);
}

static void test_corruption_error_names_file(void **state)
{
    (void)state;
    char path[128];
    char file[512];
    struct err_text text;
    struct recording *t = NULL;
    const struct model *m = NULL;
    record(0, 3);
    files_in(cluster_folder(path), file, sizeof file);
    int fd = open(file, O_RDWR);
    uint8_t byte = 0;
    off_t where = RECORDING_MAGIC_BYTES + RECORDING_HEADER_BYTES + 20;
    assert_int_equal(pread(fd, &byte, 1, where), 1);
    byte ^= 1;
    assert_int_equal(pwrite(fd, &byte, 1, where), 1);
    close(fd);
    assert_int_equal(recording_open(file, &t, &text), ERR_NONE);
    assert_int_equal(recording_load(t, 2, &m, &text), ERR_CORRUPT);
    assert_non_null(strstr(text.text, file));
    recording_close(t);
    assert_int_equal(recording_open("/nowhere/at/all", &t, &text), ERR_NOT_FOUND);
}

static void test_write_error_is_reported_once(void **state)
{
    (void)state;
    char path[128];
    struct err_text text = {""};
    cluster_folder(path);
    /* A regular file blocks the creation of the cluster's directory. */
    int fd = open(path, O_WRONLY | O_CREAT, 0600);
    close(fd);
    struct recorder *r = recorder_new(folder, false);
    const struct model *m = snapshot_at(1);
    assert_int_not_equal(recorder_add(r, m, &text), ERR_NONE);
    assert_non_null(strstr(text.text, "recording stopped"));
    model_unref(m);
    m = snapshot_at(2);
    assert_int_equal(recorder_add(r, m, &text), ERR_NONE);
    model_unref(m);
    recorder_free(r);
}

static void test_large_snapshots_are_recorded_less_often(void **state)
{
    (void)state;
    enum { STEP_MS = RECORDING_MS_PER_MIB / 4, EVENT_STEP = 7, FAULT_STEP = 9 };
    static const int recorded_steps[] = {0, 5, EVENT_STEP, FAULT_STEP};
    char path[128];
    struct err_text text;
    struct recorder *r = recorder_new(folder, false);
    const struct model *first = fixture_model();
    struct model_event event = {FIXTURE_NOW_MS + EVENT_STEP * STEP_MS, MODEL_HEALTH_OK, "t",
                                .what = "deleted"};
    for (int step = 0; step < 12; step++) {
        struct model *m = model_copy(first);
        m->taken_ms = FIXTURE_NOW_MS + step * STEP_MS;
        m->brokers[0].rack = memset(arena_alloc(&m->arena, (1 << 20) + 1), 'x', 1 << 20);
        m->events = &event;
        m->event_count = step >= EVENT_STEP;
        m->topics[0].throttled = step >= FAULT_STEP;
        model_freeze(m);
        assert_int_equal(recorder_add(r, m, &text), ERR_NONE);
        model_unref(m);
    }
    recorder_free(r);
    model_unref(first);
    struct recording *t = NULL;
    assert_int_equal(recording_open(cluster_folder(path), &t, &text), ERR_NONE);
    assert_int_equal(recording_count(t), 4);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(recording_taken_ms(t, i), FIXTURE_NOW_MS + recorded_steps[i] * STEP_MS);
    }
    recording_close(t);
}

/* The steps cross a keyframe, a topic that becomes active, and a new base. */
static void test_partial_snapshots_replay_in_any_order(void **state)
{
    (void)state;
    enum { STEPS = 41, ACTIVE_STEP = 7, LAYOUT_STEP = 20, STRIDE = 17 };
    char path[128];
    struct err_text text;
    struct bytes expected[STEPS] = {{0}};
    struct recorder *r = recorder_new(folder, false);
    const struct model *previous = fixture_model();
    int shared_steps = 0;
    for (int step = 0; step < STEPS; step++) {
        struct model *m = model_next_draft(previous);
        m->taken_ms = m->confirmed_ms = FIXTURE_NOW_MS + step * 100;
        m->has_same_layout = step != 0 && step != LAYOUT_STEP;
        FOR_EACH_MUTABLE(t, m->topics, m->topic_count) {
            t->is_idle = true;
        }
        if (step >= ACTIVE_STEP) {
            model_change_topic(m, m->topics[0].name)->partitions[0].record_bytes = step;
        }
        if (step == LAYOUT_STEP) {
            model_change_topic(m, m->topics[1].name)->partitions[0].leader_epoch++;
        }
        model_freeze(m);
        shared_steps += m->base != NULL;
        recording_encode(m, &expected[step]);
        assert_int_equal(recorder_add(r, m, &text), ERR_NONE);
        model_unref(previous);
        previous = m;
    }
    assert_in_range(shared_steps, STEPS - 6, STEPS);
    recorder_free(r);
    model_unref(previous);
    struct recording *t = NULL;
    assert_int_equal(recording_open(cluster_folder(path), &t, &text), ERR_NONE);
    for (int i = 0; i < STEPS; i++) {
        int step = i * STRIDE % STEPS;
        const struct model *m = NULL;
        LOCAL_BYTES(replayed);
        assert_int_equal(recording_load(t, step, &m, &text), ERR_NONE);
        recording_encode(m, &replayed);
        assert_int_equal(replayed.size, expected[step].size);
        assert_memory_equal(replayed.data, expected[step].data, replayed.size);
        bytes_free(&expected[step]);
        model_unref(m);
    }
    recording_close(t);
}

static void test_find_newest_recording(void **state)
{
    (void)state;
    char path[128];
    char file[512];
    char newest[512];
    recording_find_newest(folder, newest, sizeof newest);
    assert_string_equal(newest, "");
    record(0, 3);
    record(4, 5);
    recording_find_newest(folder, newest, sizeof newest);
    assert_int_equal(files_in(cluster_folder(path), file, sizeof file), 2);
    struct recording *t = NULL;
    struct err_text text;
    assert_int_equal(recording_open(newest, &t, &text), ERR_NONE);
    assert_int_equal(recording_count(t), 6); /* The cluster snapshots of both files are included. */
    expect(t, 0, 0);
    expect(t, 5, 5);
    recording_close(t);
}

static void test_a_redacted_snapshot_has_no_names(void **state)
{
    (void)state;
    static const char *const names[] = {"orders",   "workers", "audit", "rdkafka", "127.0.0.1",
                                        "/var/lib", "evil",    "m-1",   "__mine"};
    uint8_t salt[REDACT_SALT_BYTES] = {1};
    const struct model *first = fixture_model();
    struct model *m = model_copy(first);
    struct model_event events[] = {
        {FIXTURE_NOW_MS, MODEL_HEALTH_OK, "orders-1", .what = "leader 1 -> 2"},
        {FIXTURE_NOW_MS, MODEL_HEALTH_OK, "group audit", .what = "gone"},
        {FIXTURE_NOW_MS, MODEL_HEALTH_OK, "broker 2", .what = "up -> gone"},
        {FIXTURE_NOW_MS, MODEL_HEALTH_OK, "__mine", .what = "deleted"}};
    m->events = events;
    m->event_count = 4;
    model_freeze(m);
    const struct model *redacted = redact(m, salt);
    char *text = render(redacted);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        assert_null(strstr(text, names[i]));
    }
    assert_non_null(strstr(text, "__consumer_offsets"));
    assert_non_null(strstr(text, "broker 2"));
    /* Redaction preserves references between objects, so health and lag are unchanged. */
    assert_int_equal(model_evaluate_health(redacted), model_evaluate_health(m));
    assert_int_equal(model_group_lag(&redacted->groups[0]) + model_group_lag(&redacted->groups[1]),
                     model_group_lag(&m->groups[0]) + model_group_lag(&m->groups[1]));
    free(text);
    model_unref(redacted);
    model_unref(m);
    model_unref(first);
}

TEST_MAIN()
{
#define IN_A_FOLDER(test) cmocka_unit_test_setup_teardown(test, make_folder, remove_folder)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_redacted_snapshot_has_no_names),
        cmocka_unit_test(test_codec_round_trip),
        cmocka_unit_test(test_later_writes_do_not_add_lag),
        cmocka_unit_test(test_unknown_and_missing_fields),
        cmocka_unit_test(test_decoded_size_is_bounded),
        SLOW_TEST(cmocka_unit_test(test_decode_corrupt_input)),
        SLOW_TEST(IN_A_FOLDER(test_seek_in_both_directions)),
        IN_A_FOLDER(test_file_permissions_and_size),
        IN_A_FOLDER(test_rolling_and_retention),
        IN_A_FOLDER(test_retention_keeps_user_files),
        IN_A_FOLDER(test_a_torn_record_ends_its_file),
        IN_A_FOLDER(test_corruption_error_names_file),
        IN_A_FOLDER(test_write_error_is_reported_once),
        IN_A_FOLDER(test_partial_snapshots_replay_in_any_order),
        IN_A_FOLDER(test_find_newest_recording),
        IN_A_FOLDER(test_large_snapshots_are_recorded_less_often),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
