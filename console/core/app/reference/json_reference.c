#include "console/core/app/reference/json_reference.h"

#include "console/core/feature.h"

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

enum { MAX_NESTED_TABLES = 32 };

/* One Markdown table. It lists the fields of a nested object only at the object's first use. */
struct page_table {
    struct bytes *to;
    struct nested_table {
        const struct field_table *fields;
        const char *key;
    } nested[MAX_NESTED_TABLES];
    int nested_count;
};

static void append_rows(struct page_table *table, const struct field_table *fields,
                        const struct field *outer, const char *prefix)
{
    for (const struct field *f = fields->rows; f->kind != FIELD_END; f++) {
        const char *key = field_json_key(f, outer);
        if (key == nullptr) {
            continue;
        }
        ASSERT(unit_names[f->unit] != nullptr);
        bytes_printf(table->to, "| `%s%s` | %s | %s | %s", prefix, key, unit_names[f->unit],
                     text_or(f->heading, ""), f->description);
        const struct nested_table *earlier =
            f->unit == UNIT_LIST || f->unit == UNIT_OBJECT
                ? ARRAY_FIND(n, table->nested, table->nested_count, n->fields == f->of)
                : nullptr;
        if (earlier != nullptr) {
            bytes_printf(table->to, ". The fields are those of `%s` above", earlier->key);
        }
        bytes_printf(table->to, " |\n");
        if (f->unit >= UNIT_LIST && earlier == nullptr) {
            ASSERT(table->nested_count < MAX_NESTED_TABLES);
            table->nested[table->nested_count++] = (struct nested_table){f->of, key};
            append_rows(table, f->of, f,
                        TEXT_FORMAT("%s%s%s.", prefix, key, f->unit == UNIT_LIST ? "[]" : ""));
        }
    }
}

const struct field_table *json_reference_fields_of(const struct json_section *section)
{
    if (section->view != nullptr) {
        return section->view->fields;
    }
    return section->section != nullptr ? section->section->fields : section->fields;
}

void json_reference_append(struct bytes *to)
{
    bytes_printf(to,
                 "# JSON fields\n\n"
                 "These are the fields that each command prints with `--format json`. "
                 "[JSON and CSV](scripting.md#json-and-csv) has the rules for all commands.\n\n"
                 "`a.b` is a field of the object `a`, and `a[].b` is a field of each element of "
                 "the array `a`. \"Column\" is the field's heading in tables.\n");
    FEATURES_EACH(sections, json_sections) {
        for (const struct json_section *s = sections; s->heading != nullptr; s++) {
            bytes_printf(to, "\n## %s\n\n%s\n", s->heading, s->text);
            const struct field_table *fields = json_reference_fields_of(s);
            if (fields != nullptr) {
                bytes_printf(to, "\n| Field | Unit | Column | Meaning |\n|---|---|---|---|\n");
                append_rows(&(struct page_table){.to = to}, fields, nullptr, "");
            }
        }
    }
}
