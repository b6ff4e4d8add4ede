/* Checks the table of health conditions, and that the alert rules agree with it.
 * REGENERATE=1 rewrites them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "common/base/mem.h"
#include "common/secrets/read_file.h"
#include "common/wire/node_conditions.h"
#include "console/core/app/reference/alert_reference.h"
#include "console/core/views/view.h"
#include "tests/support/test_main.h"

enum { LINE_COLUMNS = 130 };

/* Loops over the rows of the core and of the features, in their order. */
#define FOR_EACH_ROW(c)                                                                            \
    HEALTH_EACH(c##_id)                                                                            \
        for (const struct health_condition *c = health_condition_of(c##_id); c != NULL; c = NULL)

static void test_rows_are_complete(UNUSED void **state)
{
    FOR_EACH_ROW(c) {
        assert_true(c->key != NULL && c->what != NULL && c->cause != NULL && c->advice != NULL);
        assert_int_equal(strspn(c->key, "abcdefghijklmnopqrstuvwxyz_"), strlen(c->key));
        if ((alert_reference_count(c) > 0) == (c->no_alert != NULL)) {
            fail_msg("%s needs either an alert or the reason why it has none", c->key);
        }
        FOR_EACH(a, c->alerts, alert_reference_count(c)) {
            assert_true(starts_with(a->name, "Barnabas"));
            assert_true(a->expr != NULL && a->summary != NULL && a->runbook != NULL);
        }
        FOR_EACH_ROW(earlier) {
            if (!health_precedes(earlier_id, c_id)) {
                continue;
            }
            assert_string_not_equal(earlier->key, c->key);
            FOR_EACH(a, c->alerts, alert_reference_count(c)) {
                assert_false(ARRAY_ANY(b, earlier->alerts, alert_reference_count(earlier),
                                       strcmp(a->name, b->name) == 0));
            }
        }
    }
}

static bool has_view(const char *name)
{
    FOR_EACH_VIEW(ops) {
        if (str_equal(ops->name, name)) {
            return true;
        }
    }
    return false;
}

/* The overview looks a condition's view up by name, but only once that condition occurs. */
static void test_every_row_names_an_existing_view(UNUSED void **state)
{
    HEALTH_EACH(id) {
        const char *name = health_condition_of(id)->view;
        if (name != NULL && !has_view(name)) {
            fail_msg("there is no view named %s", name);
        }
    }
}

static void test_the_check_can_detect_every_row(UNUSED void **state)
{
    /* model_reasons() itself tests the first row, the last row and the quorum. */
    FOR_EACH_ROW(c) {
        if (c_id != MODEL_REASON_UNREACHABLE && c_id != MODEL_REASON_UNREAD &&
            c_id != MODEL_REASON_NO_QUORUM && c->of_partition == NULL && c->of_topic == NULL &&
            c->of_broker == NULL && c->of_dir == NULL && c->of_group == NULL &&
            c->of_voter == NULL && c->count == NULL && c->count_of == NULL &&
            node_condition_find(c->key) == NULL) {
            fail_msg("neither the console nor a node detects %s", c->key);
        }
    }
}

/* Breaks lines at spaces, except within code spans, links, label matchers and templates. */
static void add_wrapped(struct bytes *out, int indent, const char *text)
{
    while (*text != '\0') {
        int size = 0;
        int depth = 0;
        bool in_code = false;
        for (int i = 0; text[size] != '\0' && (size == 0 || indent + i <= LINE_COLUMNS); i++) {
            in_code ^= text[i] == '`';
            depth += (text[i] == '[' || text[i] == '{') - (text[i] == ']' || text[i] == '}');
            size = text[i] == '\0' || (text[i] == ' ' && !in_code && depth == 0) ? i : size;
        }
        bytes_printf(out, "%*s%.*s\n", indent, "", size, text);
        text += size + (text[size] == ' ');
    }
}

static void expect_generated(const char *path, const struct bytes *text)
{
    struct err_text error;
    char *old = NULL;
    size_t size = 0;
    assert_int_equal(file_read(path, &old, &size, &error), ERR_NONE);
    if (getenv("REGENERATE") != NULL) {
        FILE *out = fopen(path, "w");
        assert_non_null(out);
        fputs((const char *)text->data, out);
        assert_int_equal(fclose(out), 0);
    } else if (strcmp(old, (const char *)text->data) != 0) {
        fail_msg("%s is out of date; run this test with REGENERATE=1", path);
    }
    mem_free(old);
}

static void test_every_condition_of_a_node_has_a_row(UNUSED void **state)
{
    FOR_EACH(rule, node_condition_rules, NODE_CONDITION_COUNT) {
        assert_int_not_equal(health_condition_find(rule->key), MODEL_REASON_NONE);
    }
}

static void test_alert_rules_are_current(UNUSED void **state)
{
    LOCAL_BYTES(out);
    bytes_printf(&out,
                 "# Prometheus alert rules for Barnabas, generated from "
                 "console/core/health/health_conditions.c.\n"
                 "# Give each cluster its own job, with a name that begins with \"barnabas\".\n"
                 "groups:\n  - name: barnabas\n    rules:");
    FOR_EACH_ROW(c) {
        FOR_EACH(a, c->alerts, alert_reference_count(c)) {
            bytes_printf(&out, "\n      - alert: %s\n        expr: |\n", a->name);
            add_wrapped(&out, 10, a->expr);
            if (a->duration != NULL) {
                bytes_printf(&out, "        for: %s\n", a->duration);
            }
            bytes_printf(&out, "        labels: {severity: %s, condition: %s}\n",
                         c->severity == MODEL_HEALTH_OK ? "info" : model_health_name(c->severity),
                         c->key);
            bytes_printf(&out, "        annotations:\n          summary: >-\n");
            add_wrapped(&out, 12, a->summary);
            bytes_printf(&out, "          runbook: /usr/share/doc/barnabasd/alerts.md%s\n",
                         alert_reference_anchor(a, TEXT_BUFFER));
        }
    }
    expect_generated(SOURCE_DIR "/conf/monitoring/alerts.yml", &out);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rows_are_complete),
        cmocka_unit_test(test_every_row_names_an_existing_view),
        cmocka_unit_test(test_the_check_can_detect_every_row),
        cmocka_unit_test(test_every_condition_of_a_node_has_a_row),
        cmocka_unit_test(test_alert_rules_are_current),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
