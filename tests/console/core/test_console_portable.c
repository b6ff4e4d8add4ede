/* Tests the code that avoids functions and types whose behaviour varies by system. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "common/aws/credentials.h"
#include "console/base/config_value.h"
#include "console/base/natural_order.h"
#include "console/features/records/formats/json_input.h"
#include "tests/support/test_main.h"

/* Source: sort -V of GNU coreutils 9.1. */
static void test_natural_order(UNUSED void **state)
{
    const char *sorted[] = {"",     "3",  "3.7.2", "3.8", "3.8.0", "3.10",
                            "10.0", "p9", "p9x",   "p10", "q"};
    for (size_t i = 0; i < ARRAY_LENGTH(sorted); i++) {
        for (size_t j = 0; j < ARRAY_LENGTH(sorted); j++) {
            int order = natural_order_compare(sorted[i], sorted[j]);
            assert_int_equal(COMPARE(order, 0), COMPARE(i, j));
        }
    }
}

static void test_integers_beyond_a_double(UNUSED void **state)
{
    assert_false(config_value_equal("9223372036854775807", "9223372036854775806"));
    assert_true(config_value_equal("9223372036854775807", "+9223372036854775807"));
    assert_true(config_value_equal("1000", "1e3"));
    assert_true(config_value_equal("0.50", "0.5"));
}

static void test_sizes_are_known_by_their_names(UNUSED void **state)
{
    static const char *const sizes[] = {"client.memory.max.bytes.per.principal",
                                        "remote.log.scrubber.read.max.bytes.per.day",
                                        "self.healing.max.bytes.per.second",
                                        "log.cleaner.dedupe.buffer.size", "segment.bytes"};
    FOR_EACH(name, sizes, ARRAY_LENGTH(sizes)) {
        assert_int_equal(config_value_unit(*name), CONFIG_UNIT_BYTES);
    }
    assert_int_equal(config_value_unit("group.max.size"), CONFIG_UNIT_NONE);
}

static int64_t seconds_of(const char *date)
{
    int64_t seconds = 0;
    int64_t fraction = 0;
    assert_true(json_input_time(&(struct json_input){0}, date, AVRO_DATE, 0, &seconds, &fraction));
    return seconds;
}

/* Source: date -u of GNU coreutils 9.1. */
static void test_distant_dates(UNUSED void **state)
{
    assert_true(seconds_of("0001-01-01") == -62135596800);
    assert_true(seconds_of("1899-12-31") == -2209075200);
    assert_true(seconds_of("2000-02-29") == 951782400);
    assert_true(seconds_of("9999-12-31") == 253402214400);
}

static enum err read_profile(UNUSED void *zone, UNUSED const char *path, struct bytes *out,
                             UNUSED struct err_text *text)
{
    bytes_printf(out, "[default]\ncredential_process = any\n");
    return ERR_NONE;
}

static enum err print_credentials(void *zone, UNUSED const char *command, struct bytes *out,
                                  UNUSED struct err_text *text)
{
    bytes_printf(out,
                 "{\"AccessKeyId\":\"a\",\"SecretAccessKey\":\"s\","
                 "\"Expiration\":\"1970-01-01T12:00:00%s\"}",
                 *(const char **)zone);
    return ERR_NONE;
}

static int64_t expiry_minute(const char *zone)
{
    struct credentials_cache cache = {.lock = PTHREAD_MUTEX_INITIALIZER};
    struct credentials_config config = {.source = AWS_CREDENTIALS_PROFILE,
                                        .profile = "default",
                                        .region = "us-east-1",
                                        .read_file = read_profile,
                                        .run = print_credentials,
                                        .ctx = &zone};
    struct credentials found;
    struct err_text text;
    setenv("AWS_CONFIG_FILE", "config", 1);
    assert_int_equal(credentials_get(&cache, &config, 1, &found, &text), ERR_NONE);
    return found.expires_ms / 60000;
}

static void test_expiry_in_local_time(UNUSED void **state)
{
    assert_int_equal(expiry_minute("Z"), 720);
    assert_int_equal(expiry_minute(".25+05:30"), 720 - 330);
    assert_int_equal(expiry_minute("-0330"), 720 + 210);
    assert_int_equal(expiry_minute("-08"), 720 + 480);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_natural_order),
        cmocka_unit_test(test_integers_beyond_a_double),
        cmocka_unit_test(test_sizes_are_known_by_their_names),
        cmocka_unit_test(test_distant_dates),
        cmocka_unit_test(test_expiry_in_local_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
