/* A whole node on files that are not what it wrote: every small file and the metadata log with a
 * byte changed or cut off, after a clean stop. It refuses by name and changes nothing, or it serves
 * with all that was there, since the file was not needed or can be made anew. Kafka's small files
 * are text without a checksum: a digit that became another one is a number still. */
#include <stdlib.h>

#include "common/base/mem.h"
#include "common/base/rng.h"
#include "tests/unit/log/images.h"
#include "tests/broker/one_broker.h"

enum { STRIDE = 41 }; /* of the bytes, unless LOG_FLIPS asks for each */

struct life {
    struct broker *broker;
    bool ready;
    bool stopped;
    enum broker_exit code;
    char why[600];
};

static void on_ready(void *ctx, struct broker *broker)
{
    struct life *life = ctx;
    (void)broker;
    life->ready = true;
}

static void on_stopped(void *ctx, struct broker *broker, enum broker_exit code, const char *why)
{
    struct life *life = ctx;
    (void)broker;
    life->stopped = true;
    life->code = code;
    snprintf(life->why, sizeof life->why, "%s", why);
}

static bool decided(void *ctx)
{
    const struct life *life = ctx;
    return life->ready || life->stopped;
}

static bool stopped(void *ctx)
{
    const struct life *life = ctx;
    return life->stopped;
}

static void start(struct desk *d, struct life *life)
{
    struct broker_news news = {.ready = on_ready, .stopped = on_stopped, .ctx = life};
    *life = (struct life){0};
    sim_node_restart(d->node);
    life->broker = broker_start(sim_node_env(d->node), d->settings, &news);
    assert_true(sim_run_until(d->sim, decided, life, 60000, 0));
}

/* As a process that ends. */
static void end(struct desk *d, struct life *life)
{
    sim_node_crash(d->node, SIM_POWER);
    broker_free(life->broker);
    life->broker = NULL;
}

static void stop(struct desk *d, struct life *life)
{
    broker_stop(life->broker);
    assert_true(sim_run_until(d->sim, stopped, life, 60000, 0));
    assert_int_equal(life->code, BROKER_EXIT_OK);
    end(d, life);
}

/* Stopped cleanly, with a topic of one record, a metadata log and snapshots of it. */
static struct desk *set(struct dir_image *image)
{
    static const char *const more[] = {"metadata.log.max.record.bytes.between.snapshots=400", NULL};
    struct desk *d = desk_new(5, more);
    struct arena arena = {0};
    struct line *l = line_new(d);
    const struct produce_response *r =
        line_ask(l, WIRE_PRODUCE, 9, produce_of(&arena, -1, 100), &arena);
    assert_int_equal(r->responses.items[0].partition_responses.items[0].error_code, 0);
    line_free(l);
    arena_free(&arena);
    sim_node_crash(d->node, SIM_KILL);
    broker_free(d->broker);
    d->broker = NULL;
    struct life life;
    start(d, &life);
    assert_true(life.ready);
    desk_run(d, 3000);
    stop(d, &life);
    dir_image_take(image, d->node, "/data/logs");
    return d;
}

static void strike(struct desk *d, struct dir_image *image)
{
    dir_image_free(image);
    broker_settings_free(d->settings);
    sim_free(d->sim);
    mem_free(d);
}

/* The topic and its record are there: told to a client. */
static void check_serves(struct desk *d)
{
    struct arena arena = {0};
    struct line *l = line_new(d);
    struct metadata_request *m = request_new(WIRE_METADATA, &arena);
    m->topics.count = -1;
    const struct metadata_response *topics = line_ask(l, WIRE_METADATA, 12, m, &arena);
    assert_int_equal(topics->topics.count, 2);
    line_free(l);
    arena_free(&arena);
}

static bool ends_with(const char *text, const char *tail)
{
    size_t length = strlen(text);
    return length >= strlen(tail) && strcmp(text + length - strlen(tail), tail) == 0;
}

/* Files of the data, whose damage is the log's own test. */
static bool is_asked(const char *path)
{
    bool metadata = strstr(path, "/__cluster_metadata-0/") != NULL;
    bool of_directory = strchr(path + strlen("/data/logs/"), '/') == NULL;
    return (metadata || of_directory) && !ends_with(path, "/.lock");
}

/* No byte of a log is gone or another. A node that finds damage to the metadata log when it leads
 * already, alone as it is, has written its epoch to the end of it. */
static void check_kept(const struct desk *d, const struct dir_image *damaged)
{
    for (int i = 0; i < damaged->count; i++) {
        const struct file_image *file = &damaged->files[i];
        const uint8_t *data = NULL;
        size_t size = 0;
        if (!ends_with(file->path, ".log")) {
            continue;
        }
        assert_true(sim_disk_peek(d->node, file->path, &data, &size));
        assert_true(size >= file->content.size);
        assert_true(file->content.size == 0 ||
                    memcmp(data, file->content.data, file->content.size) == 0);
    }
}

struct counts {
    int refused;
    int served;
};

static void open_damaged(struct desk *d, const struct file_image *file, struct counts *counts)
{
    struct dir_image damaged;
    struct life life;
    dir_image_take(&damaged, d->node, "/data/logs");
    start(d, &life);
    if (life.ready) {
        counts->served++;
        check_serves(d);
    } else {
        counts->refused++;
        assert_int_not_equal(life.code, BROKER_EXIT_OK);
        /* A log that ends too early, by what a checkpoint says, or is another's, is named by its
         * directory. */
        bool whole = ends_with(file->path, ".log") || ends_with(file->path, "-checkpoint") ||
                     ends_with(file->path, "partition.metadata") ||
                     ends_with(file->path, "meta.properties");
        int named = (int)(whole ? strrchr(file->path, '/') - file->path : (long)strlen(file->path));
        char name[sizeof file->path];
        snprintf(name, sizeof name, "%.*s", named, file->path);
        if (strstr(life.why, name) == NULL) {
            fail_msg("%s is not named: %s", file->path, life.why);
        }
        if (strstr(file->path, "/__cluster_metadata-0/") == NULL) {
            dir_image_same(&damaged, "");
        }
        check_kept(d, &damaged);
    }
    end(d, &life);
    dir_image_free(&damaged);
}

static void damage_all(bool cut)
{
    struct dir_image image;
    struct desk *d = set(&image);
    struct rng rng;
    struct counts all = {0};
    size_t stride = getenv("LOG_FLIPS") != NULL ? 1 : STRIDE;
    rng_seed(&rng, 7);
    for (int i = 0; i < image.count; i++) {
        const struct file_image *file = &image.files[i];
        struct counts counts = {0};
        for (size_t at = 0; is_asked(file->path) && at < file->content.size; at += stride) {
            dir_image_put(&image);
            if (cut) {
                sim_disk_put(d->node, file->path, file->content.data, at);
            } else {
                sim_disk_flip(d->node, file->path, (int64_t)at,
                              (uint8_t)(1U << rng_below(&rng, 8)));
            }
            open_damaged(d, file, &counts);
        }
        if (is_asked(file->path)) {
            print_message("%s: %d refused, %d served\n", file->path, counts.refused, counts.served);
        }
        all.refused += counts.refused;
        all.served += counts.served;
    }
    assert_true(all.refused > 0 && all.served > 0);
    strike(d, &image);
}

static void test_flipped(void **state)
{
    (void)state;
    damage_all(false);
}

static void test_cut(void **state)
{
    (void)state;
    damage_all(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_flipped),
        cmocka_unit_test(test_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
