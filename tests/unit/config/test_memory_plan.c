/* The division of a node's memory, and the configurations that are refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "broker/config/disk_threads.h"
#include "broker/config/memory_plan.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

#define MIB(count) ((int64_t)(count) << 20)
#define TIERING                                                                                    \
    "remote.log.storage.system.enable=true", "rsm.config.storage.s3.bucket.name=bucket",           \
        "rsm.config.storage.s3.region=us-east-1"
#define FITS(mib, ...) fits(mib, (const char *[]){__VA_ARGS__, NULL})
#define VALUE(item)    memory_plan_value(bs, PLANNED_##item)

static struct broker_settings *bs;
static struct err_text text;

static bool fits(int limit_mib, const char *const *assignments)
{
    broker_settings_free(bs);
    bs = broker_settings_new();
    bs->usable_memory_bytes = MIB(limit_mib);
    for (; *assignments != NULL; assignments++) {
        assert_int_equal(broker_settings_set(bs, *assignments, &text), ERR_NONE);
    }
    return broker_settings_check(bs, &text) == ERR_NONE;
}

static double unassigned_mib(void)
{
    struct bytes out = {0};
    memory_plan_print(bs, &out);
    double mib = strtod(memrchr(out.data, '\n', out.size - 1), NULL);
    bytes_free(&out);
    return mib;
}

static void large_machines_keep_the_defaults(void **state)
{
    (void)state;
    const int limits_mib[] = {0, 6 << 10, 64 << 10};
    for (int i = 0; i < 3; i++) {
        assert_true(FITS(limits_mib[i], TIERING));
        assert_int_equal(VALUE(CLIENTS), MIB(i < 2 ? 2 << 10 : 16 << 10));
        assert_int_equal(VALUE(INDEX_CACHE), MIB(16));
        assert_int_equal(VALUE(FREE_BUFFERS), MIB(32));
        for (size_t k = 0; k < settings_count(bs->values); k++) {
            const char *name = settings_info(bs->values, k).name;
            enum planned_item item = memory_plan_find(name);
            if (item != PLANNED_ITEMS && item != PLANNED_CLIENTS && item != PLANNED_INDEX_CACHE) {
                assert_int_equal(memory_plan_value(bs, item), settings_long(bs->values, name));
            }
        }
    }
}

static void the_defaults_leave_an_eighth(void **state)
{
    (void)state;
    for (int mib = 64; mib < 8000; mib += mib / 4) {
        assert_true(FITS(mib, TIERING));
        assert_true(unassigned_mib() > mib / 8.0 - 0.1);
        assert_in_range(VALUE(COPIER_THREADS), 1, mib / 32);
        assert_true(FITS(2 * mib, NULL));
        assert_true(mib > 2048 || VALUE(CLIENTS) == MIB(mib));
    }
    assert_true(FITS(32, NULL));
}

static void a_chosen_size_is_kept_or_refused(void **state)
{
    (void)state;
    assert_true(
        FITS(128, TIERING, "remote.log.reader.cache.bytes=50000000", "log.batch.cache.bytes=0"));
    assert_int_equal(VALUE(READER_CACHE), 50000000);
    assert_int_equal(VALUE(BATCH_CACHE), 0);
    assert_false(FITS(128, TIERING, "remote.log.reader.cache.bytes=50000000",
                      "remote.log.manager.copier.thread.pool.size=6"));
    assert_non_null(
        strstr(text.text, "pool.size (60 MiB), or lower remote.log.reader.cache.bytes"));
    assert_false(FITS(128, TIERING, "rsm.config.storage.s3.multipart.upload.part.size=100000000"));
    assert_non_null(strstr(text.text, "part.size"));
    assert_false(FITS(32, TIERING));
    assert_non_null(strstr(text.text, "remote.log.storage.system.enable"));
    assert_false(FITS(128, "client.memory.max.bytes=9223372036854775807"));
    assert_true(FITS(128, "client.memory.max.bytes=200000000", "node.memory.max.bytes=400000000"));
}

static void harmless_settings_are_accepted(void **state)
{
    (void)state;
    assert_true(FITS(128, TIERING, "log.cleaner.dedupe.buffer.size=9223372036854775807",
                     "log.dirs=/a,/b,/c", "replica.fetch.response.max.bytes=104857600",
                     "offsets.load.buffer.size=52428800", "socket.request.max.bytes=104857600",
                     "remote.log.manager.copier.thread.pool.size=10",
                     "remote.log.index.file.cache.total.size.bytes=9000000000",
                     "rsm.config.storage.s3.multipart.upload.part.size=26214400"));
    assert_true(unassigned_mib() >= 16);
    assert_int_equal(VALUE(LARGEST_REQUEST), MIB(32));
    assert_true(
        FITS(128, "remote.log.reader.cache.bytes=9000000000", "message.max.bytes=41943040"));
    assert_int_equal(VALUE(LARGEST_REQUEST), MIB(41));
    assert_true(
        FITS(128, "process.roles=controller", "node.id=1", "listeners=CONTROLLER://127.0.0.1:9093",
             "controller.listener.names=CONTROLLER", "controller.quorum.voters=1@127.0.0.1:9093",
             "client.memory.max.bytes=9000000000"));
    assert_true(VALUE(CLIENTS) < MIB(112));
}

static void set_dynamic_budget(const char *value)
{
    assert_int_equal(settings_override(bs->values, "client.memory.max.bytes", SETTING_LAYER_CLUSTER,
                                       value, &text),
                     ERR_NONE);
    broker_settings_refresh(bs);
}

static void dynamic_values_take_memory_only_from_what_can_shrink(void **state)
{
    (void)state;
    assert_true(FITS(256, TIERING));
    int64_t batch_bytes = VALUE(BATCH_CACHE);
    int64_t reader_bytes = VALUE(READER_CACHE);
    set_dynamic_budget("160000000");
    assert_int_equal(VALUE(CLIENTS), 160000000);
    assert_int_equal(VALUE(BATCH_CACHE), batch_bytes);
    assert_true(VALUE(READER_CACHE) < reader_bytes);
    set_dynamic_budget("900000000");
    assert_true(memory_plan_excess_bytes(bs, NULL) > 0 && unassigned_mib() >= 32);
    set_dynamic_budget(NULL);
    assert_int_equal(VALUE(READER_CACHE), reader_bytes);
}

static void disk_threads_fit_the_machine(void **state)
{
    (void)state;
    static const struct {
        int mib, cores, files;
        const char *settings[4];
        const char *expected; /* writers, syncers, cached and disk readers, cleaners, map MiB */
    } rows[] = {
        {0, 1, 0, {NULL}, "2 16 2 16 1 128"},
        {0, 32, 0, {NULL}, "8 16 8 16 2 126"},
        {0, 32, 0, {"num.io.threads=1", "log.cleaner.threads=1"}, "1 2 1 2 1 128"},
        {0,
         4,
         0,
         {"num.io.threads=2147483647", "log.cleaner.threads=2147483647"},
         "4 128 4 128 32 66"},
        {0,
         4,
         0,
         {"num.io.threads=64", "log.cleaner.threads=64", "log.dirs=/a,/b,/c,/d"},
         "4 32 4 32 16 98"},
        {0, 4, 128, {"log.cleaner.threads=8"}, "2 4 2 4 2 126"},
        {32, 4, 0, {"num.io.threads=16", "log.cleaner.threads=8"}, "4 32 1 2 1 1"},
    };
    FOR_EACH(row, rows, ARRAY_LENGTH(rows)) {
        char actual[100];
        assert_true(fits(row->mib, row->settings));
        struct disk_threads t = disk_threads_plan(bs, row->cores, row->files);
        snprintf(actual, sizeof actual, "%d %d %d %d %d %d", t.writers, t.syncers, t.cached_readers,
                 t.disk_readers, t.cleaners, (int)(t.cleaner_map_bytes >> 20));
        assert_string_equal(actual, row->expected);
    }
}

static void fetchers_share_the_memory_of_replication(void **state UNUSED)
{
    assert_true(FITS(256, NULL));
    int64_t window_bytes = VALUE(REPLICA_FETCH);
    assert_true(FITS(256, "num.replica.fetchers=4"));
    assert_in_range(VALUE(REPLICA_FETCH), window_bytes / 5, window_bytes / 3);
    assert_true(FITS(64 << 10, "num.replica.fetchers=4"));
    assert_int_equal(VALUE(REPLICA_FETCH), MIB(10));
    assert_true(FITS(32, "num.replica.fetchers=2147483647"));
    assert_int_equal(memory_plan_replica_fetchers(bs), 16);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(large_machines_keep_the_defaults),
        cmocka_unit_test(the_defaults_leave_an_eighth),
        cmocka_unit_test(a_chosen_size_is_kept_or_refused),
        cmocka_unit_test(disk_threads_fit_the_machine),
        cmocka_unit_test(harmless_settings_are_accepted),
        cmocka_unit_test(dynamic_values_take_memory_only_from_what_can_shrink),
        cmocka_unit_test(fetchers_share_the_memory_of_replication),
    };
    int failures = cmocka_run_group_tests(tests, NULL, NULL);
    broker_settings_free(bs);
    return failures;
}
