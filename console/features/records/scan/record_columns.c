#include "console/features/records/scan/record_columns.h"

#include "console/base/text_format.h"
#include "console/base/time_format.h"
#include "console/features/records/formats/json_members.h"

/* The headings of the table and the fields of the JSON output. A path follows a final dot. */
static const struct column_name {
    const char *name;
    enum record_column_kind kind;
} names[] = {
    {"topic", RECORD_COLUMN_TOPIC},
    {"part", RECORD_COLUMN_PARTITION},
    {"partition", RECORD_COLUMN_PARTITION},
    {"offset", RECORD_COLUMN_OFFSET},
    {"time", RECORD_COLUMN_TIME},
    {"timestamp_ms", RECORD_COLUMN_TIMESTAMP},
    {"size", RECORD_COLUMN_SIZE},
    {"value_bytes", RECORD_COLUMN_SIZE},
    {"transaction", RECORD_COLUMN_TRANSACTION},
    {"key", RECORD_COLUMN_KEY},
    {"key_type", RECORD_COLUMN_KEY_TYPE},
    {"value", RECORD_COLUMN_VALUE},
    {"type", RECORD_COLUMN_VALUE_TYPE},
    {"value_type", RECORD_COLUMN_VALUE_TYPE},
    {"headers", RECORD_COLUMN_HEADERS},
    {"key.", RECORD_COLUMN_KEY_FIELD},
    {"value.", RECORD_COLUMN_VALUE_FIELD},
    {"headers.", RECORD_COLUMN_HEADER},
    {"header.", RECORD_COLUMN_HEADER},
};

#define SEPARATORS ", "

static bool has_column(const struct record_columns *columns, const char *name)
{
    return ARRAY_ANY(column, columns->items, columns->count, str_equal(column->name, name));
}

static const struct column_name *find_name(const char *name)
{
    return ARRAY_FIND(n, names, ARRAY_LENGTH(names),
                      ends_with(n->name, ".")
                          ? starts_with(name, n->name) && !str_equal(name, n->name)
                          : str_equal(name, n->name));
}

static bool add_column(struct record_columns *columns, const char *name, struct err_text *error)
{
    const struct column_name *known = find_name(name);
    if (known == NULL || !str_equal(TEXT_SAFE(name), name)) {
        return ERR_FAIL(
            error, false,
            "there is no column \"%.60s\"; use value.FIELD, key.FIELD, headers.NAME, topic, "
            "part, offset, time, timestamp_ms, key, key_type, type, value, headers, size or "
            "transaction",
            TEXT_SAFE(name));
    }
    if (strlen(name) >= RECORD_COLUMN_NAME_BYTES || columns->count == RECORD_MAX_COLUMNS) {
        return ERR_FAIL(error, false, "there can be %d columns, with names of at most %d bytes",
                        RECORD_MAX_COLUMNS, RECORD_COLUMN_NAME_BYTES - 1);
    }
    if (has_column(columns, name)) {
        return ERR_FAIL(error, false, "the column %s is given twice", name);
    }
    struct record_column *column = &columns->items[columns->count++];
    column->kind = known->kind;
    snprintf(column->name, sizeof column->name, "%s", name);
    return true;
}

bool record_columns_parse(const char *list, struct record_columns *out, struct err_text *error)
{
    AUTO_FREE char *copy = mem_strdup(list);
    *out = (struct record_columns){0};
    for (char *rest = copy; rest != NULL;) {
        const char *name = strsep(&rest, SEPARATORS);
        if (name[0] != '\0' && !add_column(out, name, error)) {
            return false;
        }
    }
    return true;
}

void record_columns_spell(const struct record_columns *columns, struct bytes *out)
{
    for (int i = 0; i < columns->count; i++) {
        bytes_printf(out, "%s%s", i == 0 ? "" : ",", columns->items[i].name);
    }
}

const char *record_columns_heading(const struct record_column *column)
{
    const char *path =
        column->name + (column->kind == RECORD_COLUMN_VALUE_FIELD ? strlen("value.") : 0);
    return find_name(path) == NULL ? path : column->name;
}

bool record_columns_include(const struct record_columns *columns, enum record_column_kind kind)
{
    return ARRAY_ANY(column, columns->items, columns->count, column->kind == kind);
}

struct wire_bytes record_columns_remove_branch(struct wire_bytes content, struct wire_bytes type)
{
    struct json_members m = {.rest = content};
    bool is_wrapped = type.size > 0 && json_members_next(&m) && m.is_object &&
                      m.name.size == type.size + 2 &&
                      memcmp(m.name.data + 1, type.data, (size_t)type.size) == 0;
    struct wire_bytes event = m.value;
    return is_wrapped && !json_members_next(&m) ? event : content;
}

/* A name that does not fit, or that could not be typed, is left out. */
static void suggest(struct record_columns *columns, const char *prefix, struct wire_bytes name,
                    size_t *free_bytes)
{
    size_t size = strlen(prefix) + (size_t)name.size + strlen(",");
    if (size > MIN(*free_bytes, (size_t)RECORD_COLUMN_NAME_BYTES) ||
        ARRAY_ANY(c, name.data, name.size, strchr(SEPARATORS "\"'\\", *c) != NULL)) {
        return;
    }
    const char *text =
        TEXT_FORMAT("%s%.*s", prefix, (int)name.size, name.size > 0 ? (const char *)name.data : "");
    *free_bytes -= add_column(columns, text, NULL) ? size : 0;
}

struct record_columns record_columns_suggest(const struct message *m, size_t max_bytes)
{
    struct record_columns columns = {0};
    struct wire_bytes none = message_text_bytes("");
    const char *const first[] = {"part", "offset", "time", "key", "type"};
    LOCAL_BYTES(name);
    FOR_EACH(word, first, ARRAY_LENGTH(first) - (m->value.type.size == 0)) {
        suggest(&columns, *word, none, &max_bytes);
    }
    struct json_members member = {
        .rest = record_columns_remove_branch(message_shown_value(m), m->value.type)};
    while (columns.count < RECORD_MAX_COLUMNS && json_members_next(&member) &&
           json_members_unquote(member.name, &name)) {
        suggest(&columns, "value.", bytes_view(&name), &max_bytes);
    }
    if (!record_columns_include(&columns, RECORD_COLUMN_VALUE_FIELD)) {
        suggest(&columns, "value", none, &max_bytes);
    }
    FOR_EACH(header, m->headers, m->header_count) {
        suggest(&columns, "headers.", message_header_name(header), &max_bytes);
    }
    return columns;
}

static struct record_cell absent_cell(void)
{
    return (struct record_cell){RECORD_CELL_ABSENT, message_text_bytes("")};
}

static struct record_cell bytes_cell(struct wire_bytes data)
{
    return data.size < 0 ? absent_cell() : (struct record_cell){RECORD_CELL_BYTES, data};
}

static struct record_cell buffer_cell(enum record_cell_form form, const struct bytes *buffer)
{
    return (struct record_cell){
        form, buffer->size == 0 ? message_text_bytes("")
                                : (struct wire_bytes){buffer->data, (int32_t)buffer->size}};
}

static struct record_cell number_cell(int64_t number, struct bytes *buffer)
{
    bytes_printf(buffer, "%" PRId64, number);
    return number < 0 ? absent_cell() : buffer_cell(RECORD_CELL_JSON, buffer);
}

static struct record_cell type_cell(const struct message_field *field)
{
    return field->type.size > 0 ? bytes_cell(field->type) : absent_cell();
}

/* Returns what follows "value.", in which lines[0] is another spelling of lines.0. */
static const char *spell_path(const struct record_column *column,
                              char out[RECORD_COLUMN_NAME_BYTES])
{
    size_t size = 0;
    for (const char *at = strchr(column->name, '.') + 1; *at != '\0'; at++) {
        size_t digits = *at == '[' ? strspn(at + 1, "0123456789") : 0;
        if (digits > 0 && at[digits + 1] == ']') {
            out[size] = '.';
            size += size > 0;
            memcpy(out + size, at + 1, digits);
            size += digits;
            at += digits + 1;
        } else {
            out[size++] = *at;
        }
    }
    out[size] = '\0';
    return out;
}

static struct record_cell field_cell(const struct record_column *column, struct wire_bytes content,
                                     struct wire_bytes type, struct bytes *buffer)
{
    char path[RECORD_COLUMN_NAME_BYTES];
    struct wire_bytes event = record_columns_remove_branch(content, type);
    struct wire_bytes found = json_members_find(event, spell_path(column, path));
    if (found.size < 0 && event.data != content.data) {
        found = json_members_find(content, path);
    }
    return found.size < 0                        ? absent_cell()
           : json_members_unquote(found, buffer) ? buffer_cell(RECORD_CELL_BYTES, buffer)
                                                 : (struct record_cell){RECORD_CELL_JSON, found};
}

static struct record_cell header_cell(const char *name, const struct message *m,
                                      struct bytes *buffer)
{
    struct wire_bytes value = message_text_bytes(NULL);
    int count = 0;
    FOR_EACH(header, m->headers, m->header_count) {
        if (wire_str_is(header->key, name) && header->value.size >= 0) {
            value = header->value;
            bytes_printf(buffer, "%s", count++ > 0 ? ", " : "");
            record_format_line(value, INT32_MAX, RECORD_FORMAT_AUTO, buffer);
        }
    }
    return count > 1 ? buffer_cell(RECORD_CELL_BYTES, buffer) : bytes_cell(value);
}

struct record_cell record_columns_read(const struct record_column *column, const char *topic,
                                       const struct message *m, struct bytes *buffer)
{
    buffer->size = 0;
    switch (column->kind) {
    case RECORD_COLUMN_TOPIC:
        return bytes_cell(message_text_bytes(topic));
    case RECORD_COLUMN_PARTITION:
        return number_cell(m->partition, buffer);
    case RECORD_COLUMN_OFFSET:
        return number_cell(m->offset, buffer);
    case RECORD_COLUMN_TIME:
        if (m->timestamp_ms < 0) {
            return absent_cell();
        }
        bytes_printf(buffer, "%s", time_format_local(m->timestamp_ms, TEXT_BUFFER));
        return buffer_cell(RECORD_CELL_BYTES, buffer);
    case RECORD_COLUMN_TIMESTAMP:
        return number_cell(m->timestamp_ms, buffer);
    case RECORD_COLUMN_SIZE:
        return number_cell(m->value.raw.size, buffer);
    case RECORD_COLUMN_TRANSACTION:
        return bytes_cell(
            message_text_bytes(m->is_marker ? message_marker_name(m) : message_status_name(m)));
    case RECORD_COLUMN_KEY:
        return bytes_cell(message_field_content(&m->key));
    case RECORD_COLUMN_KEY_TYPE:
        return type_cell(&m->key);
    case RECORD_COLUMN_VALUE:
        return bytes_cell(message_shown_value(m));
    case RECORD_COLUMN_VALUE_TYPE:
        return type_cell(&m->value);
    case RECORD_COLUMN_HEADERS:
        record_format_headers(m, INT32_MAX, RECORD_FORMAT_AUTO, buffer);
        return buffer_cell(RECORD_CELL_BYTES, buffer);
    case RECORD_COLUMN_KEY_FIELD:
        return field_cell(column, message_field_content(&m->key), m->key.type, buffer);
    case RECORD_COLUMN_VALUE_FIELD:
        return field_cell(column, message_shown_value(m), m->value.type, buffer);
    case RECORD_COLUMN_HEADER:
        break;
    }
    return header_cell(strchr(column->name, '.') + 1, m, buffer);
}
