/* Tests startup after a bit flip in, or truncation of, the metadata log and each top-level file of
 * the log directory. The node must either refuse to start, naming the path and preserving its logs,
 * or start with all its topics. */
#include <stdlib.h>

#include "common/base/mem.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/dir_save_restore.h"

/* Corrupt every 41st byte of each file, or every byte if the environment variable LOG_FLIPS is
 * set. */
enum { STRIDE = 41 };

struct process {
    struct broker *broker;
    bool ready;
    bool stopped;
    enum broker_exit code;
    char why[600];
};

static void on_ready(void *ctx, struct broker *broker)
{
    struct process *process = ctx;
    (void)broker;
    process->ready = true;
}

static void on_stopped(void *ctx, struct broker *broker, enum broker_exit code, const char *why)
{
    struct process *process = ctx;
    (void)broker;
    process->stopped = true;
    process->code = code;
    snprintf(process->why, sizeof process->why, "%s", why);
}

static bool is_ready_or_stopped(void *ctx)
{
    const struct process *process = ctx;
    return process->ready || process->stopped;
}

static bool stopped(void *ctx)
{
    const struct process *process = ctx;
    return process->stopped;
}

static void start(struct one_broker *b, struct process *process)
{
    struct broker_callbacks callbacks = {.ready = on_ready, .stopped = on_stopped, .ctx = process};
    *process = (struct process){0};
    sim_node_restart(b->node);
    process->broker = broker_start(sim_node_env(b->node), b->settings, &callbacks);
    assert_true(sim_run_until(b->sim, is_ready_or_stopped, process, 60000, 0));
}

/* Powers off the host and frees the broker. */
static void power_off(struct one_broker *b, struct process *process)
{
    sim_node_crash(b->node, SIM_POWER);
    broker_free(process->broker);
    process->broker = NULL;
}

static void stop(struct one_broker *b, struct process *process)
{
    broker_stop(process->broker);
    assert_true(sim_run_until(b->sim, stopped, process, 60000, 0));
    assert_int_equal(process->code, BROKER_EXIT_OK);
    power_off(b, process);
}

/* Creates a cleanly stopped node with one record and metadata snapshots, and saves its files in
 * `image`. */
static struct one_broker *fixture_new(struct dir_image *image)
{
    static const char *const overrides[] = {"metadata.log.max.record.bytes.between.snapshots=400",
                                            NULL};
    struct one_broker *b = one_broker_new(5, overrides);
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(b);
    const struct produce_response *r =
        raw_conn_call(c, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 100), &arena);
    assert_int_equal(r->responses.items[0].partition_responses.items[0].error_code, 0);
    raw_conn_free(c);
    arena_free(&arena);
    sim_node_crash(b->node, SIM_KILL);
    broker_free(b->broker);
    b->broker = NULL;
    struct process process;
    start(b, &process);
    assert_true(process.ready);
    one_broker_run(b, 3000);
    stop(b, &process);
    dir_image_save(image, b->node, "/data/logs");
    return b;
}

static void fixture_free(struct one_broker *b, struct dir_image *image)
{
    dir_image_free(image);
    broker_settings_free(b->settings);
    sim_free(b->sim);
    mem_free(b);
}

/* Checks that a Metadata response still lists both topics. */
static void check_serves(struct one_broker *b)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(b);
    struct metadata_request *m = request_new(WIRE_METADATA, &arena);
    m->topics.count = -1;
    const struct metadata_response *topics = raw_conn_call(c, WIRE_METADATA, 12, m, &arena);
    assert_int_equal(topics->topics.count, 2);
    raw_conn_free(c);
    arena_free(&arena);
}

/* Returns true for the metadata log's files and the log directory's top-level files. The log
 * module's tests cover the files of data partitions. */
static bool should_corrupt(const char *path)
{
    bool metadata = strstr(path, "/__cluster_metadata-0/") != NULL;
    bool of_directory = strchr(path + strlen("/data/logs/"), '/') == NULL;
    return (metadata || of_directory) && !ends_with(path, "/.lock");
}

/* Checks that the existing bytes of every segment are unchanged. The metadata log may have grown,
 * because a single voter can elect itself before it finds the corruption. */
static void check_kept(const struct one_broker *b, const struct dir_image *damaged)
{
    for (int i = 0; i < damaged->count; i++) {
        const struct file_image *file = &damaged->files[i];
        const uint8_t *data = NULL;
        size_t size = 0;
        if (!ends_with(file->path, ".log")) {
            continue;
        }
        assert_true(sim_disk_peek(b->node, file->path, &data, &size));
        assert_true(size >= file->content.size);
        assert_true(file->content.size == 0 ||
                    memcmp(data, file->content.data, file->content.size) == 0);
    }
}

struct counts {
    int refused;
    int served;
};

static void open_damaged(struct one_broker *b, const struct file_image *file, struct counts *counts)
{
    struct dir_image damaged;
    struct process process;
    dir_image_save(&damaged, b->node, "/data/logs");
    start(b, &process);
    if (process.ready) {
        counts->served++;
        check_serves(b);
    } else {
        counts->refused++;
        assert_int_not_equal(process.code, BROKER_EXIT_OK);
        /* The startup error must name the corrupt file. Naming its directory is enough when two
         * files contradict each other, because the broker cannot tell which is corrupt. */
        bool whole = ends_with(file->path, ".log") || ends_with(file->path, "-checkpoint") ||
                     ends_with(file->path, "partition.metadata") ||
                     ends_with(file->path, "meta.properties");
        int named = (int)(whole ? strrchr(file->path, '/') - file->path : (long)strlen(file->path));
        char name[sizeof file->path];
        snprintf(name, sizeof name, "%.*s", named, file->path);
        if (strstr(process.why, name) == NULL) {
            fail_msg("the startup error does not mention %s: %s", file->path, process.why);
        }
        if (strstr(file->path, "/__cluster_metadata-0/") == NULL) {
            dir_image_assert_unchanged(&damaged, "");
        }
        check_kept(b, &damaged);
    }
    power_off(b, &process);
    dir_image_free(&damaged);
}

static void corrupt_each_file(bool truncate_file)
{
    struct dir_image image;
    struct one_broker *b = fixture_new(&image);
    struct rng rng;
    struct counts all = {0};
    size_t stride = getenv("LOG_FLIPS") != NULL ? 1 : STRIDE;
    rng_seed(&rng, 7);
    for (int i = 0; i < image.count; i++) {
        const struct file_image *file = &image.files[i];
        struct counts counts = {0};
        for (size_t at = 0; should_corrupt(file->path) && at < file->content.size; at += stride) {
            dir_image_restore(&image);
            if (truncate_file) {
                sim_disk_put(b->node, file->path, file->content.data, at);
            } else {
                sim_disk_flip(b->node, file->path, (int64_t)at,
                              (uint8_t)(1U << rng_below(&rng, 8)));
            }
            open_damaged(b, file, &counts);
        }
        if (should_corrupt(file->path)) {
            print_message("corrupting %s: %d broker starts failed, %d succeeded\n", file->path,
                          counts.refused, counts.served);
        }
        all.refused += counts.refused;
        all.served += counts.served;
    }
    /* Every file has a copy, can be rebuilt, or is covered by a snapshot. */
    assert_true(all.served > 0 && (all.refused == 0 || stride == 1));
    fixture_free(b, &image);
}

static void test_bit_flips(void **state)
{
    (void)state;
    corrupt_each_file(false);
}

static void test_truncated_files(void **state)
{
    (void)state;
    corrupt_each_file(true);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bit_flips),
        cmocka_unit_test(test_truncated_files),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
