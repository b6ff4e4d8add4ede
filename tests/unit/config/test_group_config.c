/* The names, limits and accepted values are those of GroupConfig in Apache Kafka 4.4.0. */
#include "broker/config/group_config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/iso_duration.h"
#include "tests/support/test_main.h"

/* `ctx` is an array of names and values that ends with NULL. */
static const char *override_of(void *ctx, const char *name)
{
    const char **pair = ctx;
    while (pair[0] != NULL && strcmp(pair[0], name) != 0) {
        pair += 2;
    }
    return pair[0] != NULL ? pair[1] : NULL;
}

static int setup(void **state)
{
    *state = broker_settings_new();
    return 0;
}

static int teardown(void **state)
{
    broker_settings_free(*state);
    return 0;
}

static void overrides_are_validated(void **state)
{
    static const char *const CASES[][3] = {
        {"share.auto.offset.reset", "by_duration:P1DT2H", "by_duration:-PT1S"},
        {"share.auto.offset.reset", " earliest ", "none"},
        {"share.delivery.count.limit", "10", "11"},
        {"share.isolation.level", "read_committed", "READ_COMMITTED"},
        {"share.partition.max.record.locks", "4000", "4001"},
        {"share.record.lock.duration.ms", "15000", "14999"},
        {"share.session.timeout.ms", "60000", "60001"},
        {"errors.deadletterqueue.topic.name", "any", "__dlq"},
        {"streams.assignor.name", "sticky", "uniform"},
        {"streams.num.standby.replicas", "2", "3"},
        {"streams.rack.aware.assignment.tags", "zone,rack", "zone, zone"},
        {"streams.task.offset.interval.ms", "15000", "14999"},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        struct err_text text = {""};
        assert_int_equal(group_setting_check(*state, CASES[i][0], CASES[i][1], &text), ERR_NONE);
        assert_int_equal(group_setting_check(*state, CASES[i][0], CASES[i][2], &text), ERR_INVALID);
        assert_non_null(strstr(text.text, CASES[i][0]));
    }
}

static void stored_overrides_are_limited_or_ignored(void **state)
{
    const char *stored[] = {"share.auto.offset.reset",
                            "by_duration:PT1.5S",
                            "share.delivery.count.limit",
                            "25",
                            "share.record.lock.duration.ms",
                            "soon",
                            "share.isolation.level",
                            "read_committed",
                            "share.session.timeout.ms",
                            "1",
                            "streams.rack.aware.assignment.tags",
                            "zone, rack",
                            "errors.deadletterqueue.topic.name",
                            " dlq.a ",
                            NULL};
    struct share_group_settings share = share_group_settings_resolve(*state, override_of, stored);
    assert_int_equal(share.offset_reset, SHARE_RESET_BY_DURATION);
    assert_int_equal(share.offset_reset_duration_ms, 1500);
    assert_int_equal(share.delivery_count_limit, 10);
    assert_int_equal(share.record_lock_duration_ms, 30000);
    assert_true(share.read_committed && share.renew_acknowledge_enable);
    assert_string_equal(share.dead_letter_topic, "dlq.a");
    assert_int_equal(group_timing_resolve(*state, HEARTBEAT_PROTOCOL_SHARE, override_of, stored)
                         .session_timeout_ms,
                     45000);
    struct arena arena = {0};
    struct streams_group_settings streams =
        streams_group_settings_resolve(*state, override_of, stored, &arena);
    assert_int_equal(streams.rack_aware_tags.count, 2);
    assert_string_equal(streams.rack_aware_tags.items[1], "rack");
    assert_int_equal(streams.initial_rebalance_delay_ms, 3000);
    arena_free(&arena);
}

/* The results are those of java.time.Duration.parse in OpenJDK 17; -1 is an error or negative. */
static void durations_follow_java(void **state)
{
    static const struct {
        const char *text;
        int64_t ms;
    } CASES[] = {{"P2DT3H4M", 183840000},
                 {"pt0,25s", 250},
                 {"PT1H-30M", 1800000},
                 {"-PT-6H", 21600000},
                 {"PT1.S", 1000},
                 {"PT0S", 0},
                 {"P", -1},
                 {"P1DT", -1},
                 {"P1W", -1},
                 {"PT1.5H", -1},
                 {"PT1S1M", -1},
                 {"PT-0.5S", -1},
                 {"PT 1S", -1},
                 {"PT1.0123456789S", -1},
                 {"P999999999999999999D", -1}};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        int64_t ms = -1;
        assert_int_equal(iso_duration_parse(CASES[i].text, &ms), CASES[i].ms >= 0);
        assert_int_equal(ms, CASES[i].ms);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(overrides_are_validated),
        cmocka_unit_test(stored_overrides_are_limited_or_ignored),
        cmocka_unit_test(durations_follow_java),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
