/* Tests text formatting, key bindings, the prompt, and JSON and CSV output. */
#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/base/csv_field.h"
#include "console/base/json_strings.h"
#include "console/core/app/output/csv_output.h"
#include "console/core/app/output/json_output.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/term/key_bindings.h"
#include "console/core/term/prompt.h"
#include "console/core/text/meter.h"
#include "console/core/views/view.h"
#include "console/features/brokers/screens.h"
#include "console/features/groups/screens.h"
#include "console/features/partitions/screens.h"
#include "console/features/topics/screens.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/support/test_main.h"

static void test_text_is_sanitized(void **state)
{
    (void)state;
    char out[TEXT_MAX];
    assert_string_equal(text_sanitize("a\033[2Jb\r\n\t\x7f", out), "a?[2Jb????");
    assert_string_equal(text_sanitize("\xff\xc3", out), "??");
    if (text_is_utf8()) {
        assert_string_equal(text_sanitize("\u202ea\u200d", out), "?a?");
        assert_string_equal(text_sanitize("\u00e9\u6f22", out), "\u00e9\u6f22");
        assert_int_equal(text_cells("\u00e9\u6f22"), 3);
        assert_string_equal(text_fit("\u6f22\u6f22\u6f22", 4, TEXT_LEFT, out), "\u6f22\u2026 ");
    }
}

static void test_truncation_keeps_whole_characters(void **state)
{
    (void)state;
    char text[TEXT_MAX] = "";
    text_add(text, "%509s", "");
    text_add(text, "\u7d44");
    assert_int_equal(strlen(text), 509);
    text_add(text, "\u00fc");
    assert_int_equal(strlen(text), 511);
}

static void test_text_fits_exactly(void **state)
{
    (void)state;
    char out[TEXT_MAX];
    assert_string_equal(text_fit("ab", 4, TEXT_LEFT, out), "ab  ");
    assert_string_equal(text_fit("ab", 4, TEXT_RIGHT, out), "  ab");
    assert_string_equal(text_fit("abcd", 4, TEXT_RIGHT, out), "abcd");
    assert_string_equal(text_fit("abcde", 4, TEXT_LEFT, out),
                        text_is_utf8() ? "abc\u2026" : "abc~");
    assert_string_equal(text_fit("abc", 0, TEXT_LEFT, out), "");
    assert_string_equal(text_fit("orders.eu-1", 8, TEXT_NAME, out),
                        text_is_utf8() ? "ord\u2026eu-1" : "ord~eu-1");
    assert_string_equal(text_fit("ab", 3, TEXT_NAME, out), "ab ");
    assert_string_equal(text_fit("abc", 0, TEXT_NAME, out), "");
    char huge[2000];
    memset(huge, 'x', sizeof huge - 1);
    huge[sizeof huge - 1] = '\0';
    assert_true(strlen(text_fit(huge, 5000, TEXT_LEFT, out)) < TEXT_MAX);
    assert_true(strlen(text_fit(huge, 5000, TEXT_NAME, out)) < TEXT_MAX);
    assert_string_equal(text_size(1536, out), "1.5 KiB");
    assert_string_equal(text_size(1023, out), "1023 B");
    assert_string_equal(text_size(1048575, out), "1.0 MiB");
    assert_string_equal(text_number(0, out), "0");
    assert_string_not_equal(text_number(MODEL_DENIED, out), glyph(GLYPH_MISSING));
}

static bool is_empty(const char *s)
{
    return s == NULL || s[strspn(s, " ")] == '\0';
}

static bool binds(const struct key_binding *b, int key)
{
    for (int k = 0; k < 4 && b->keys[k] != 0; k++) {
        if (b->keys[k] == key) {
            return true;
        }
    }
    return false;
}

static const char *check_pair(const struct key_binding *a, const struct key_binding *b)
{
    if (a->input == b->input) {
        return "an operation is bound twice";
    }
    for (int k = 0; k < 4 && a->keys[k] != 0; k++) {
        if (binds(b, a->keys[k])) {
            return "a key is bound twice";
        }
    }
    return NULL;
}

/* Returns a description of the first defect in the bindings, or NULL if they are valid. */
static const char *keys_check(const struct key_binding *bindings, int count)
{
    for (int i = 0; i < count; i++) {
        if (is_empty(bindings[i].label) || is_empty(bindings[i].help)) {
            return "a label or help is empty";
        }
        if (bindings[i].input == INPUT_NONE || bindings[i].keys[0] == 0) {
            return "a binding has no operation or no key";
        }
        for (int j = i + 1; j < count; j++) {
            const char *defect = check_pair(&bindings[i], &bindings[j]);
            if (defect != NULL) {
                return defect;
            }
        }
    }
    return NULL;
}

static void test_key_table_is_valid(void **state)
{
    (void)state;
    int count = 0;
    const struct key_binding *table = keys_table(&count);
    assert_null(keys_check(table, count));
    assert_int_equal(keys_lookup('j'), INPUT_DOWN);
    assert_int_equal(keys_lookup(KEY_CODE_UNKNOWN), INPUT_NONE);
    char name[16];
    assert_string_equal(keys_name(KEY_CTRL('l'), name), "Ctrl+L");
    for (int i = 0; i < count; i++) {
        /* Each key's description must fit beside the key names on an 80-column help screen. */
        assert_true(strlen(keys_help(&table[i])) <= 64);
        for (int k = 0; k < 4 && table[i].keys[k] != 0; k++) {
            assert_string_not_equal(keys_name(table[i].keys[k], name), "");
            for (int other = 1; other < KEY_CODE_UNKNOWN;
                 other = other == KEY_CODE_BACKSPACE ? KEY_CODE_FIRST_NAMED : other + 1) {
                assert_int_equal(strcmp(keys_name(other, (char[16]){""}), name) == 0,
                                 other == table[i].keys[k]);
            }
        }
    }
}

static void test_keys_check_finds_faults(void **state)
{
    (void)state;
    struct key_binding two[] = {{INPUT_UP, "up", "go up", {'k'}, 1},
                                {INPUT_DOWN, "down", "go down", {'j'}, 2}};
    assert_null(keys_check(two, 2));
    two[1].keys[1] = 'k';
    assert_string_equal(keys_check(two, 2), "a key is bound twice");
    two[1].keys[1] = 0;
    two[0].label = " ";
    assert_string_equal(keys_check(two, 2), "a label or help is empty");
    two[0].label = "up";
    two[1].input = INPUT_UP;
    assert_string_equal(keys_check(two, 2), "an operation is bound twice");
}

static void test_every_input_has_a_key(void **state)
{
    (void)state;
    int count = 0;
    const struct key_binding *table = keys_table(&count);
    for (int input = INPUT_UP; input < INPUT_COUNT; input++) {
        bool bound = false;
        for (int i = 0; i < count; i++) {
            bound |= (int)table[i].input == input;
        }
        assert_true(bound);
    }
}

static void type(struct prompt *p, const char *text)
{
    for (; *text != '\0'; text++) {
        assert_int_equal(prompt_key(p, *text), PROMPT_EDITED);
    }
}

static void test_meter_is_empty_or_full_only_at_its_limits(void **state)
{
    (void)state;
    char a[TEXT_MAX];
    char b[TEXT_MAX];
    assert_string_not_equal(meter_text(1, 1000, 4, a), meter_text(0, 1000, 4, b));
    assert_string_equal(meter_text(999, 1000, 4, a), meter_text(3, 4, 4, b));
    assert_string_equal(meter_text(MODEL_UNKNOWN, 10, 4, a), "    ");
    assert_string_equal(meter_with_percent(1, 2, 2, a),
                        text_is_utf8() ? "\u25a0\u00b7  50%" : "#.  50%");
}

static void offer_two_words(const void *ctx, struct prompt_choices *choices)
{
    (void)ctx;
    prompt_offer(choices, (struct prompt_choice){"partitions", "", "", "", 0, true});
    prompt_offer(choices, (struct prompt_choice){"pause", "", "", "", 0, true});
}

static void test_prompt_edits_and_completes(void **state)
{
    (void)state;
    struct prompt p = {0};
    prompt_open(&p, ':', "", offer_two_words, NULL);
    type(&p, "pa");
    prompt_key(&p, KEY_CODE_TAB);
    assert_string_equal(p.text, "partitions");
    prompt_key(&p, KEY_CODE_TAB);
    assert_string_equal(p.text, "pause");
    prompt_key(&p, KEY_CODE_TAB);
    assert_string_equal(p.text, "pa");
    prompt_key(&p, KEY_CODE_BACKTAB);
    assert_string_equal(p.text, "pause");
    prompt_key(&p, KEY_CODE_BACKSPACE);
    assert_string_equal(p.text, "paus");
    prompt_key(&p, KEY_CTRL('w'));
    assert_string_equal(p.text, "");
    assert_int_equal(prompt_key(&p, KEY_CODE_UP), PROMPT_IGNORED);
    assert_int_equal(prompt_key(&p, KEY_CODE_BACKSPACE), PROMPT_CANCELLED);
    assert_false(p.open);
    prompt_open(&p, '/', "", NULL, NULL);
    for (int i = 0; i < 600; i++) {
        prompt_key(&p, 'x');
    }
    assert_int_equal(strlen(p.text), PROMPT_MAX_BYTES);
    assert_int_equal(prompt_key(&p, KEY_CODE_ENTER), PROMPT_ACCEPTED);
    prompt_free(&p);
}

static void test_json_holds_null_for_the_unknown(void **state)
{
    (void)state;
    const struct model *m = fixture_model();
    char *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    json_print(m, &(struct view_target){.ops = &view_partitions, .broker = MODEL_NO_BROKER},
               &(struct gaps){0}, to);
    fclose(to);
    assert_non_null(strstr(text, "\"leader\": null"));
    assert_non_null(strstr(text, "\"high_watermark\": null"));
    assert_non_null(strstr(text, "\"lag\": 60"));
    assert_null(strstr(text, "-92233720"));
    free(text);
    to = open_memstream(&text, &size);
    json_print(m, &(struct view_target){.ops = &view_groups, .broker = MODEL_NO_BROKER},
               &(struct gaps){0}, to);
    fclose(to);
    assert_non_null(strstr(text, "\"members\": null"));
    assert_non_null(strstr(text, "\"committed\": null"));
    assert_non_null(strstr(text, "\"committed\": 60"));
    free(text);
    to = open_memstream(&text, &size);
    json_print(m, &(struct view_target){.ops = &view_topics, .broker = MODEL_NO_BROKER},
               &(struct gaps){0}, to);
    fclose(to);
    assert_non_null(strstr(text, "evil\\u001B[2Jname\xef\xbf\xbd"));
    free(text);
    FOR_EACH_VIEW(ops) {
        if (!ops->is_kept) {
            continue;
        }
        to = open_memstream(&text, &size);
        json_print(m, &(struct view_target){.ops = ops, .broker = MODEL_NO_BROKER},
                   &(struct gaps){0}, to);
        fclose(to);
        free(text);
    }
    model_unref(m);
}

/* Source: OWASP's page on CSV injection, and ECMA-48 for the C1 controls. */
static void test_output_cannot_run_formulas_or_control_a_terminal(void **state)
{
    (void)state;
    static const char *const cells[] = {"=1+1", " @a", "-1+1", "+a,b", "a;=1", "-1", "-", "a=b"};
    char *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    for (size_t i = 0; i < sizeof cells / sizeof *cells; i++) {
        csv_field_print(to, cells[i]);
        fputc('|', to);
    }
    json_t *document = json_pack("[s]", "\xc3\xa9\xc2\x85\x7f\xe2\x80\xa8");
    json_text_print(document, to);
    json_decref(document);
    fclose(to);
    assert_string_equal(text, "'=1+1|' @a|'-1+1|\"'+a,b\"|\"a;=1\"|-1|-|a=b|"
                              "[\n  \"\xc3\xa9\\u0085\\u007F\\u2028\"\n]\n");
    free(text);
}

static void assert_csv_has(const struct model *m, const struct view_ops *ops, const char *expected)
{
    char *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    struct view *v = view_new(&(struct view_target){.ops = ops, .broker = MODEL_NO_BROKER});
    view_show(v, m);
    csv_print(v, &(struct gaps){0}, to);
    fclose(to);
    if (strstr(text, expected) == NULL) {
        fail_msg("%s is not in:\n%s", expected, text);
    }
    free(text);
    view_free(v);
}

static void test_csv_quoting(void **state)
{
    (void)state;
    char long_name[3 * TEXT_MAX] = "";
    const struct model *fixture = fixture_model();
    struct model *m = model_copy(fixture);
    m->brokers[0].rack = "say \"a,b\"";
    m->brokers[1].rack = "up\nand\033[2J";
    m->brokers[2].rack = memset(long_name, 'x', sizeof long_name - 1);
    model_freeze(m);
    assert_csv_has(m, &view_brokers, ",\"say \"\"a,b\"\"\",");
    assert_csv_has(m, &view_brokers, ",up?and?[2J,");
    assert_csv_has(m, &view_brokers, long_name);
    model_unref(m);
    model_unref(fixture);
}

static void test_csv_holds_numbers_in_full(void **state)
{
    (void)state;
    const struct model *m = fixture_model();
    assert_csv_has(m, &view_log_dirs, ",size_bytes,disk_total_bytes,disk_usable_bytes,damage.");
    assert_csv_has(m, &view_log_dirs, ",536870912,,");
    assert_csv_has(m, &view_partitions, ",1|2|3,");
    model_unref(m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_csv_quoting),
        cmocka_unit_test(test_output_cannot_run_formulas_or_control_a_terminal),
        cmocka_unit_test(test_csv_holds_numbers_in_full),
        cmocka_unit_test(test_text_is_sanitized),
        cmocka_unit_test(test_truncation_keeps_whole_characters),
        cmocka_unit_test(test_text_fits_exactly),
        cmocka_unit_test(test_key_table_is_valid),
        cmocka_unit_test(test_keys_check_finds_faults),
        cmocka_unit_test(test_every_input_has_a_key),
        cmocka_unit_test(test_meter_is_empty_or_full_only_at_its_limits),
        cmocka_unit_test(test_prompt_edits_and_completes),
        cmocka_unit_test(test_json_holds_null_for_the_unknown),
    };
    int failed = cmocka_run_group_tests_name("C locale", tests, NULL, NULL);
    if (setlocale(LC_ALL, "C.UTF-8") != NULL) {
        text_init();
        failed += cmocka_run_group_tests_name("UTF-8 locale", tests, NULL, NULL);
    }
    return failed;
}
