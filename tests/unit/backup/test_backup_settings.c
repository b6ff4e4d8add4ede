/* Tests which settings a restored topic gets, and what its retention removes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/backup/format/backup_settings.h"
#include "broker/config/broker_config.h"
#include "common/wire/reflection.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

static struct backup_settings settings_of(const char *assignment, struct arena *arena)
{
    struct broker_settings *bs = broker_settings_new();
    struct err_text text = {""};
    assert_int_equal(broker_settings_check(bs, &text), ERR_NONE);
    if (assignment != NULL) {
        assert_int_equal(broker_settings_set(bs, assignment, &text), ERR_NONE);
    }
    broker_settings_refresh(bs);
    struct backup_settings copy = backup_settings_copy(bs, arena);
    broker_settings_free(bs);
    return copy;
}

/* Without a value, the assignment gives a null one. */
#define SET_CONFIG(arena, configs, assignment)                                                     \
    do {                                                                                           \
        char *rest = arena_strdup_or_null(arena, assignment);                                      \
        ITEMS_NEW(arena, configs, rest != NULL ? 1 : 0);                                           \
        (configs).items->name = wire_str(strsep(&rest, "="));                                      \
        (configs).items->value = wire_str(rest);                                                   \
    } while (0)

struct scenario {
    const char *overrides;
    const char *source;
    const char *local;
    const char *own;
    const char *requested;
};

enum saved_in { IN_CLUSTER, IN_PARTITION, NOT_SAVED };

static struct restored_settings check_plan(const struct scenario *scenario, enum saved_in saved_in,
                                           struct arena *arena)
{
    struct backup_settings source = settings_of(scenario->source, arena);
    struct backup_settings local = settings_of(scenario->local, arena);
    struct backup_cluster cluster = {0};
    struct backup_partition partition = {0};
    struct describe_backup_request request = {0};
    struct describe_backup_response_topic topic = {0};
    SET_CONFIG(arena, partition.configs, scenario->own);
    SET_CONFIG(arena, request.configs, scenario->requested);
    if (saved_in == IN_PARTITION) {
        backup_settings_save_partition(&source, &partition, arena);
        source = settings_of("log.retention.bytes=77", arena); /* At another time. */
    }
    if (saved_in != NOT_SAVED) {
        backup_settings_save_cluster(&source, &cluster, arena);
    }
    wire_value_copy(
        (struct wire_value){.at = &topic, .type = &wire_struct_describe_backup_response_topic},
        wire_value_view(&wire_backup_partition, 0, &partition), arena);
    struct restored_settings plan = backup_settings_plan(&local, &cluster, &topic, &request, arena);
    const char *text = "";
    FOR_EACH_ITEM(config, plan.overrides) {
        text = arena_printf(arena, "%s%s=%s", text, wire_str_dup(arena, config->name),
                            wire_str_dup(arena, config->value));
    }
    assert_string_equal(text, scenario->overrides);
    return plan;
}

static void inherited_settings_that_differ_become_overrides(UNUSED void **state)
{
    static const struct scenario scenarios[] = {
        {.overrides = ""},
        {"retention.ms=-1", .source = "log.retention.hours=-1"},
        {"retention.ms=604800000", .local = "log.retention.hours=1"},
        {"retention.bytes=-1", .local = "log.retention.bytes=5"},
        {"cleanup.policy=compact", .source = "log.cleanup.policy=compact"},
        {"min.insync.replicas=2", .source = "min.insync.replicas=2"},
        {"", .source = "log.retention.hours=1", .local = "log.retention.ms=3600000"},
        {"", .source = "log.cleaner.min.cleanable.ratio=0.50"},
        {"remote.backup.history.ms=9", .source = "remote.backup.history.ms=9"},
        {"remote.backup.target.ms=300000", .source = "remote.backup.target.ms=300000"},
        {"", .local = "remote.backup.target.ms=300000"},
        {"", .source = "log.preallocate=true"},
        {"", .local = "deleted.topic.retention.ms=5"},
        {"retention.ms=5", .source = "log.retention.ms=-1", .own = "retention.ms=5"},
        {"retention.ms=6", .source = "log.retention.ms=-1", .requested = "retention.ms=6"},
        {"", .source = "log.retention.ms=-1", .requested = "retention.ms"},
        {"", .own = "leader.replication.throttled.replicas=0:1"},
    };
    LOCAL_ARENA(arena);
    FOR_EACH(scenario, scenarios, ARRAY_LENGTH(scenarios)) {
        check_plan(scenario, IN_CLUSTER, &arena);
        check_plan(scenario, IN_PARTITION, &arena);
    }
}

static void retention_is_counted_without_saved_settings(UNUSED void **state)
{
    static const struct {
        struct scenario scenario;
        int64_t expired_offsets;
    } cases[] = {
        {{"", .local = "log.retention.ms=-1"}, 0},
        {{"", .local = "log.retention.ms=900"}, 0},
        {{"", .local = "log.retention.ms=899"}, 7},
        {{"", .local = "log.retention.ms=499"}, 27},
        {{"", .local = "log.retention.bytes=201"}, 0},
        {{"", .local = "log.retention.bytes=100"}, 17},
        {{"cleanup.policy=compact", .local = "log.retention.ms=1", .own = "cleanup.policy=compact"},
         0},
    };
    struct backup_partition_segment segments[] = {
        {.valid_end = 10, .max_timestamp_ms = 100, .size_bytes = 100},
        {.valid_end = 20, .max_timestamp_ms = 500, .size_bytes = 100},
        {.valid_end = 30, .max_timestamp_ms = 50, .size_bytes = 100}};
    struct backup_partition partition = {.log_start_offset = 3,
                                         .segments = {.items = segments, .count = 3}};
    LOCAL_ARENA(arena);
    FOR_EACH(one, cases, ARRAY_LENGTH(cases)) {
        struct restored_settings plan = check_plan(&one->scenario, NOT_SAVED, &arena);
        struct describe_backup_response_partition out;
        backup_settings_count_expired(&plan, &partition, 1000, &out);
        assert_int_equal(out.expired_offset_count, one->expired_offsets);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(inherited_settings_that_differ_become_overrides),
        cmocka_unit_test(retention_is_counted_without_saved_settings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
