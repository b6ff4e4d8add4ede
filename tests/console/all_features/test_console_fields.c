/* Checks the field tables, and that console/docs/json.md agrees with them. REGENERATE=1 rewrites
 * the table that follows each "<!-- fields: NAME -->" in that file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "common/base/mem.h"
#include "common/secrets/read_file.h"
#include "console/core/text/summary_fields.h"
#include "console/core/views/view.h"
#include "console/features/backups/facts.h"
#include "console/features/clients/screens.h"
#include "console/features/healing/screens.h"
#include "console/features/mirror/screens.h"
#include "console/features/overview/screens.h"
#include "console/features/quorum/screens.h"
#include "console/features/schemas/registry.h"
#include "console/features/security/facts.h"
#include "console/features/security/screens.h"
#include "console/features/settings/screens.h"
#include "console/features/topics/held_topic_fields.h"
#include "tests/support/test_main.h"

static const char *const unit_names[UNIT_SECTION + 1] = {
    [UNIT_TEXT] = "text",
    [UNIT_TEXT_OR_NONE] = "text",
    [UNIT_PRINCIPAL] = "text",
    [UNIT_UUID] = "text",
    [UNIT_DECIMAL] = "number",
    [UNIT_FLAG] = "boolean",
    [UNIT_COUNT] = "integer",
    [UNIT_ID] = "integer",
    [UNIT_BROKER] = "node id",
    [UNIT_BYTES] = "bytes",
    [UNIT_BYTE_RATE] = "bytes/s",
    [UNIT_RECORD_RATE] = "0.001 records/s",
    [UNIT_MILLI] = "number",
    [UNIT_MILLI_BYTE_RATE] = "bytes/s",
    [UNIT_MICROSECONDS] = "microseconds",
    [UNIT_DURATION] = "ms",
    [UNIT_ESTIMATE] = "ms, estimated",
    [UNIT_TIME] = "timestamp",
    [UNIT_TIME_OR_0] = "timestamp",
    [UNIT_VALUES] = "array",
    [UNIT_MAP] = "object",
    [UNIT_LIST] = "array",
    [UNIT_OBJECT] = "object",
    [UNIT_SECTION] = "object",
};

enum { MAX_TABLES = 96 };

struct document {
    struct bytes text;
    const struct field_table *tables[MAX_TABLES]; /* Those that the text has described. */
    const char *keys[MAX_TABLES];
    int count;
};

static const struct field_table *table_of(const struct view_ops *ops)
{
    /* The views whose JSON is not an array of their rows. */
    const struct {
        const char *view;
        const struct field_table *fields;
    } others[] = {{"overview", &cluster_fields},
                  {"quorum", &quorum_fields},
                  {"self-healing", &healing_fields},
                  {"configs", &setting_fields},
                  {"clients", &client_fields}};
    int at = FIND_INDEX(i, ARRAY_LENGTH(others), str_equal(others[i].view, ops->name));
    return at >= 0 ? others[at].fields : ops->fields;
}

/* Returns the key under which the table has been described, or NULL. */
static const char *find_described(const struct document *d, const struct field_table *t)
{
    for (int i = 0; i < d->count; i++) {
        if (d->tables[i] == t) {
            return d->keys[i];
        }
    }
    return NULL;
}

static void describe_table(struct document *d, const struct field_table *t, const char *name,
                           const struct field *outer, const char *prefix)
{
    assert_true(d->count < MAX_TABLES);
    d->tables[d->count] = t;
    d->keys[d->count++] = name;
    for (const struct field *f = t->rows; f->kind != FIELD_END; f++) {
        assert_true(f->key == NULL || field_find(t, f->key) == f); /* Keys are unique. */
        const char *key = field_json_key(f, outer);
        if (key == NULL) {
            continue;
        }
        bool is_nested = f->unit >= UNIT_LIST;
        const char *same = is_nested && f->unit != UNIT_SECTION ? find_described(d, f->of) : NULL;
        assert_non_null(unit_names[f->unit]);
        bytes_printf(&d->text, "| `%s%s` | %s | %s | %s", prefix, key, unit_names[f->unit],
                     f->heading != NULL ? f->heading : "", f->description);
        if (same != NULL) {
            bytes_printf(&d->text, ". The fields are those of `%s` above", same);
        }
        bytes_printf(&d->text, " |\n");
        if (is_nested && same == NULL) {
            char path[TEXT_MAX] = "";
            text_add(path, "%s%s%s.", prefix, key, f->unit == UNIT_LIST ? "[]" : "");
            describe_table(d, f->of, key, f, path);
        }
    }
}

/* Returns true if `line` is a marker, and then appends its table. */
static bool expand_marker(struct document *d, const char *line)
{
    char name[32];
    if (sscanf(line, "<!-- fields: %31s", name) != 1) {
        return false;
    }
    /* The tables that are not the default of a view. */
    const struct named_table {
        const char *name;
        const struct field_table *fields;
    } others[] = {
        {"backup-topics", &catalog_topic_fields}, {"backup-partitions", &catalog_partition_fields},
        {"backup-points", &catalog_point_fields}, {"deleted-topics", &held_topic_fields},
        {"versions", &registry_version_fields},   {"diff", &registry_diff_fields},
        {"schema-check", &registry_check_fields}, {"blocked-users", &blocked_user_fields},
        {"features", section_features.fields},    {"policies", section_policies.fields},
        {"tokens", section_tokens.fields},        {"certificates", section_certificates.fields},
        {"mirrors", section_mirrors.fields}};
    const struct named_table *other =
        ARRAY_FIND(t, others, ARRAY_LENGTH(others), str_equal(t->name, name));
    const struct field_table *listing = other != NULL ? other->fields : NULL;
    FOR_EACH_VIEW(ops) {
        const struct field_table *t = listing != NULL ? listing : table_of(ops);
        if (t != NULL && (t == listing || strcmp(ops->name, name) == 0)) {
            bytes_printf(&d->text, "| Field | Unit | Column | Meaning |\n|---|---|---|---|\n");
            describe_table(d, t, other != NULL ? other->name : ops->name, NULL, "");
            return true;
        }
    }
    fail_msg("json.md names the view %s, which has no field table", name);
    return false;
}

static void test_json_reference_is_current(void **state)
{
    (void)state;
    struct document d = {0};
    struct err_text error;
    char *old = NULL;
    size_t size = 0;
    assert_int_equal(file_read(JSON_REFERENCE, &old, &size, &error), ERR_NONE);
    bool is_generated = false;
    for (const char *line = old, *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        if (!is_generated || line[0] != '|') {
            bytes_append(&d.text, line, (size_t)(end + 1 - line));
            is_generated = expand_marker(&d, line);
        }
    }
    FOR_EACH_VIEW(ops) {
        assert_true(table_of(ops) == NULL || find_described(&d, table_of(ops)) != NULL);
    }
    if (getenv("REGENERATE") != NULL) {
        FILE *out = fopen(JSON_REFERENCE, "w");
        assert_true(out != NULL && fwrite(d.text.data, d.text.size, 1, out) == 1 &&
                    fclose(out) == 0);
    } else if (d.text.data == NULL || size != d.text.size || memcmp(old, d.text.data, size) != 0) {
        fail_msg("%s is out of date; run this test with REGENERATE=1", JSON_REFERENCE);
    }
    mem_free(old);
    bytes_free(&d.text);
}

/* A column names its field by a string, which the compiler cannot check. */
static void test_every_column_has_a_source(void **state)
{
    (void)state;
    FOR_EACH_VIEW(ops) {
        for (int i = 0; i < ops->column_count; i++) {
            struct column column = column_bind(ops->columns[i]);
            assert_true(column.field != NULL || column.value != NULL);
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_json_reference_is_current),
        cmocka_unit_test(test_every_column_has_a_source),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
