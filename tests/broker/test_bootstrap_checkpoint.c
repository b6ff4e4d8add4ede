/* Tests that a new cluster takes its feature levels from bootstrap.checkpoint, and that an invalid
 * file prevents startup. */
#include "broker/server/server_internal.h"
#include "tests/broker/single_broker_fixture.h"

#include "broker/api/handlers.h"
#include "broker/metadata/record_serde.h"
#include "common/wire/messages/feature_level_record.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

#define FILE_PATH "/data/a/bootstrap.checkpoint"

struct fixture {
    struct sim *sim;
    struct sim_node *node;
    struct broker_settings *settings;
    struct broker *broker;
    bool finished; /* The broker is ready or has stopped. */
    bool ready;
    enum broker_exit code;
    char why[512];
};

static void on_ready(void *ctx, struct broker *broker)
{
    struct fixture *f = ctx;
    (void)broker;
    f->finished = f->ready = true;
}

static void on_stopped(void *ctx, struct broker *broker, enum broker_exit code, const char *why)
{
    struct fixture *f = ctx;
    (void)broker;
    f->finished = true;
    f->code = code;
    snprintf(f->why, sizeof f->why, "%s", why);
}

static bool is_finished(void *ctx)
{
    return ((struct fixture *)ctx)->finished;
}

static void set(struct fixture *f, const char *assignment)
{
    struct err_text text;
    assert_int_equal(broker_settings_set(f->settings, assignment, &text), ERR_NONE);
}

static void start_with(struct fixture *f, const void *file, size_t size)
{
    struct sim_options options = {.seed = 3};
    struct err_text text;
    *f = (struct fixture){.sim = sim_new(&options)};
    f->node = sim_node_new(f->sim, "one", "10.0.0.1");
    f->settings = broker_settings_new();
    set(f, "log.dirs=/data/a");
    set(f, "cordoned.log.dirs=*");
    set(f, "listeners=PLAINTEXT://10.0.0.1:9092");
    assert_int_equal(broker_settings_check(f->settings, &text), ERR_NONE);
    struct broker_callbacks callbacks = {.ready = on_ready, .stopped = on_stopped, .ctx = f};
    for (int run = 0; run < 2; run++) {
        /* The first broker start only formats the log directory. The second reads
         * bootstrap.checkpoint. */
        f->broker = broker_start(sim_node_env(f->node), f->settings, &callbacks);
        if (run == 0) {
            sim_run_until(f->sim, is_finished, f, 20000, 0);
            sim_node_crash(f->node, SIM_KILL);
            broker_free(f->broker);
            sim_disk_remove(f->node, "/data/a/__cluster_metadata-0");
            sim_node_restart(f->node);
            sim_disk_put(f->node, FILE_PATH, file, size);
            f->finished = f->ready = false;
        }
    }
    assert_true(sim_run_until(f->sim, is_finished, f, 20000, 0));
}

static void fixture_free(struct fixture *f)
{
    sim_node_crash(f->node, SIM_KILL);
    broker_free(f->broker);
    broker_settings_free(f->settings);
    sim_free(f->sim);
}

/* Appends a batch in the format that Kafka's BatchFileWriter produces. */
static void put_batch(struct bytes *file, int64_t *offset, bool control,
                      const struct record_list *records)
{
    struct batch_builder b;
    struct err_text text;
    static const uint8_t key[4] = {0, 0, 0, CONTROL_SNAPSHOT_HEADER};
    static const uint8_t header[11] = {0};
    batch_builder_init(&b);
    b.base_offset = *offset;
    b.leader_epoch = 0;
    b.flags = control ? BATCH_CONTROL : 0;
    if (control) {
        batch_builder_add(&b, 5, (struct wire_bytes){key, sizeof key},
                          (struct wire_bytes){header, sizeof header}, NULL, 0);
    }
    for (size_t i = 0; !control && i < records->count; i++) {
        batch_builder_add(&b, 5, (struct wire_bytes){NULL, -1}, record_list_at(records, i), NULL,
                          0);
    }
    *offset += b.count;
    assert_int_equal(batch_build(&b, file, &text), ERR_NONE);
    batch_builder_free(&b);
}

static struct bytes build_checkpoint(const char *feature, int16_t level)
{
    struct bytes file = {0};
    struct record_list records = {0};
    struct feature_level_record record;
    int64_t offset = 0;
    wire_defaults(&wire_feature_level_record, &record);
    record.name = wire_str(feature);
    record.feature_level = level;
    record_list_add(&records, RECORD_FEATURE_LEVEL, 0, &record);
    put_batch(&file, &offset, true, NULL);
    put_batch(&file, &offset, false, &records);
    record_list_free(&records);
    return file;
}

static void test_initial_metadata_version(void **state)
{
    (void)state;
    struct fixture f;
    struct bytes file = build_checkpoint("metadata.version", 25);
    start_with(&f, file.data, file.size);
    assert_true(f.ready);
    assert_int_equal(image_feature_level(f.broker->image, "metadata.version"), 25);
    fixture_free(&f);
    bytes_free(&file);
}

static void test_cordon_needs_metadata_version(void **state)
{
    (void)state;
    for (int16_t level = 29; level <= 30; level++) {
        struct fixture f;
        struct bytes file = build_checkpoint("metadata.version", level);
        start_with(&f, file.data, file.size);
        assert_int_equal(api_dir_is_cordoned(&f.broker->api, f.broker->dirs[0]), level == 30);
        fixture_free(&f);
        bytes_free(&file);
    }
}

static void expect_rejected(const void *file, size_t size, const char *message)
{
    struct fixture f;
    start_with(&f, file, size);
    assert_false(f.ready);
    assert_int_equal(f.code, BROKER_EXIT_REFUSED);
    assert_non_null(strstr(f.why, FILE_PATH));
    assert_non_null(strstr(f.why, message));
    fixture_free(&f);
}

static void test_invalid_checkpoint_is_rejected(void **state)
{
    (void)state;
    struct bytes file = build_checkpoint("metadata.version", 999);
    expect_rejected(file.data, file.size, "metadata.version=999");
    bytes_free(&file);
    file = build_checkpoint("metadata.version", 16);
    expect_rejected(file.data, file.size, "metadata.version=16");
    expect_rejected(file.data, file.size - 1, "truncated");
    file.data[file.size - 1] ^= 1;
    expect_rejected(file.data, file.size, "corrupt");
    bytes_free(&file);
    file = build_checkpoint("no.such.version", 1);
    expect_rejected(file.data, file.size, "metadata.version");
    bytes_free(&file);
    expect_rejected("", 0, "metadata.version");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_initial_metadata_version),
        cmocka_unit_test(test_cordon_needs_metadata_version),
        cmocka_unit_test(test_invalid_checkpoint_is_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
