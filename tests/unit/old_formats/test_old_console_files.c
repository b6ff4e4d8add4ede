/* The cases that the archives in tests/stored lack. The JSON has ' for ". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <jansson.h>

#include "common/base/prelude.h"
#include "common/old_formats/old_console_files.h"
#include "tests/support/test_main.h"

static json_t *parse(const char *text)
{
    AUTO_FREE char *copy = mem_strdup(text);
    for (char *at = copy; (at = strchr(at, '\'')) != nullptr;) {
        *at = '"';
    }
    json_t *document = json_loads(copy, JSON_DECODE_ANY, nullptr);
    assert_non_null(document);
    return document;
}

/* A second conversion must change nothing. */
static void check(void (*convert)(json_t *), const char *old_text, const char *text)
{
    json_auto_t *document = parse(old_text);
    json_auto_t *expected = parse(text);
    for (int round = 0; round < 2; round++) {
        convert(document);
        if (!json_equal(document, expected)) {
            fail_msg("%s became %s", old_text, json_dumps(document, JSON_ENCODE_ANY));
        }
    }
}

/* Source: the journals of commit d9ac3ecd. */
static void test_journal_lines(void **state UNUSED)
{
    static const char *const lines[][2] = {
        {"{'changes':['leader','committed','object','replicas']}",
         "{'changes':['leaders','offsets','resources','replicas'],"
         "'phases':['leaders','offsets','resources','replicas']}"},
        {"{'row':1,'stays':'offline'}", "{'row':1,'stays':'offline','skip_reason':'offline'}"},
        {"{'end':'taken back'}", "{'end':'undone'}"},
        {"{'end':'given up'}", "{'end':'forgotten'}"},
        {"{'end':'done in part'}", "{'end':'partly done'}"},
        {"{'undone_by':'what was found so'}", "{'undone_by':'another change'}"},
        {"{'title':'leader','topic':'object'}", "{'title':'leader','topic':'object'}"}};
    for (size_t i = 0; i < ARRAY_LENGTH(lines); i++) {
        check(old_console_files_convert_journal_line, lines[i][0], lines[i][1]);
    }
}

static void test_a_copy_keeps_its_partitioner(void **state UNUSED)
{
    check(old_console_files_convert_copy_state, "{}", "{'partitioner':'murmur2'}");
    check(old_console_files_convert_copy_state, "{'partitioner':'keep'}", "{'partitioner':'keep'}");
}

/* Source: 0.12.0 writes the first of these for a cluster that 0.11.0 created. */
static void test_only_a_cluster_with_one_password_may_lack_credentials(void **state UNUSED)
{
    check(old_console_files_convert_cluster_layout, "{'node_password':'a','recovery_password':'a'}",
          "{'node_password':'a','recovery_password':'a','credentials':{'version':0,'crl_number':0,"
          "'stage':0,'kinds':0,'requires_certificates':false,'admin_mechanism':'SCRAM-SHA-512',"
          "'also_accepted':{},'certificates':[],'stage_id':'0','previous_version':0}}");
    const char *damaged = "{'node_password':'a','recovery_password':'b'}";
    check(old_console_files_convert_cluster_layout, damaged, damaged);
}

static void test_other_values_are_left_to_the_decoder(void **state UNUSED)
{
    void (*const conversions[])(json_t *) = {old_console_files_convert_journal_line,
                                             old_console_files_convert_copy_state,
                                             old_console_files_convert_cluster_layout};
    for (size_t i = 0; i < ARRAY_LENGTH(conversions); i++) {
        conversions[i](nullptr);
        check(conversions[i], "[1]", "[1]");
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_journal_lines),
        cmocka_unit_test(test_a_copy_keeps_its_partitioner),
        cmocka_unit_test(test_only_a_cluster_with_one_password_may_lack_credentials),
        cmocka_unit_test(test_other_values_are_left_to_the_decoder),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
