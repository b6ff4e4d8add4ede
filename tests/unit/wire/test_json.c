/* Tests the JSON form of messages. The expected texts follow Kafka 4.4.0's JsonConverter classes,
 * with Jackson's escapes and the notation of Java's Double.toString. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "common/base/utf8.h"
#include "common/wire/json.h"
#include "common/wire/messages/client_quota_record.h"
#include "common/wire/messages/config_record.h"
#include "common/wire/messages/partition_change_record.h"
#include "tests/support/test_main.h"

static void assert_json(const struct wire_message *schema, int16_t version, const void *message,
                        const char *expected)
{
    struct bytes out = {0};
    wire_json_append(schema, version, message, NULL, &out);
    assert_string_equal((const char *)out.data, expected);
    bytes_free(&out);
}

static void strings_are_escaped(void **state)
{
    (void)state;
    struct config_record config = {4, wire_str("\"\\/\n\x1f" UTF8_INTERNAL_NUL "\x7f\xc3\xa9"),
                                   wire_str(""), WIRE_STR_NULL};
    assert_json(&wire_config_record, 0, &config,
                "{\"resourceType\":4,\"resourceName\":\"\\\"\\\\/\\n\\u001F\\u0000\x7f\xc3\xa9\","
                "\"name\":\"\",\"value\":null}");
}

static void tagged_fields_appear_only_if_set(void **state)
{
    (void)state;
    struct partition_change_record change;
    wire_defaults(&wire_partition_change_record, &change);
    change.isr.items = (int32_t[]){1, 2};
    change.isr.count = 2;
    change.eligible_leader_replicas.count = 0;
    assert_json(&wire_partition_change_record, 2, &change,
                "{\"partitionId\":-1,\"topicId\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"isr\":[1,2],"
                "\"eligibleLeaderReplicas\":[]}");
    assert_json(&wire_partition_change_record, 1, &change,
                "{\"partitionId\":-1,\"topicId\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"isr\":[1,2]}");
}

static void doubles_have_the_notation_of_java(void **state)
{
    (void)state;
    static const struct {
        double value;
        const char *text;
    } rows[] = {{0, "0.0"},
                {1, "1.0"},
                {-12.5, "-12.5"},
                {0.1, "0.1"},
                {0.001, "0.001"},
                {0.00025, "2.5E-4"},
                {1024, "1024.0"},
                {9999999, "9999999.0"},
                {1e7, "1.0E7"},
                {10485760, "1.048576E7"},
                {1.0 / 3, "0.3333333333333333"},
                {(double)NAN, "\"NaN\""}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct client_quota_record quota = {.key = wire_str("k"), .value = rows[i].value};
        char expected[100];
        snprintf(expected, sizeof expected,
                 "{\"entity\":[],\"key\":\"k\",\"value\":%s,\"remove\":false}", rows[i].text);
        assert_json(&wire_client_quota_record, 0, &quota, expected);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(strings_are_escaped),
        cmocka_unit_test(tagged_fields_appear_only_if_set),
        cmocka_unit_test(doubles_have_the_notation_of_java),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
