#include "console/features/records/commands/input_format.h"

#include "console/core/text/command.h"
#include "console/features/records/formats/json_members.h"
#include "console/features/records/scan/record_columns.h"

#define AS_LINES "--input-format lines produces each line as a value"

/* Beyond this much white space, the input is taken as lines. */
enum { MAX_BLANK_BYTES = 4096 };

static bool has_prefix(struct wire_bytes text, const char *prefix)
{
    return (size_t)text.size >= strlen(prefix) && memcmp(text.data, prefix, strlen(prefix)) == 0;
}

static bool has_suffix(struct wire_bytes text, const char *suffix)
{
    size_t size = strlen(suffix);
    return (size_t)text.size >= size && memcmp(text.data + text.size - size, suffix, size) == 0;
}

static bool contains(struct wire_bytes text, const char *part)
{
    return bytes_contain(text, message_text_bytes(part));
}

/* Removes any of `characters` from both ends. */
static struct wire_bytes trim(struct wire_bytes text, const char *characters)
{
    size_t count = strlen(characters);
    while (text.size > 0 && memchr(characters, text.data[0], count) != NULL) {
        text = (struct wire_bytes){text.data + 1, text.size - 1};
    }
    while (text.size > 0 && memchr(characters, text.data[text.size - 1], count) != NULL) {
        text.size--;
    }
    return text;
}

/* Moves the next line that is not blank from `rest` to `line`, with its line end. Returns false if
 * that line is not complete yet. */
static bool take_line(struct wire_bytes *rest, bool is_whole, struct wire_bytes *line)
{
    for (int32_t skipped = 0;; skipped += line->size) {
        const uint8_t *end = memchr(rest->data, '\n', (size_t)rest->size);
        *line = (struct wire_bytes){rest->data,
                                    end == NULL ? rest->size : (int32_t)(end + 1 - rest->data)};
        *rest = (struct wire_bytes){rest->data + line->size, rest->size - line->size};
        if (end == NULL) {
            return is_whole;
        }
        if (skipped >= MAX_BLANK_BYTES || trim(*line, " \t\r\n").size > 0) {
            return true;
        }
    }
}

bool input_format_is_utf16(struct wire_bytes head, struct err_text *error)
{
    enum { CHECKED_BYTES = 8 };
    /* Without its mark, UTF-16 shows as ASCII characters that alternate with zero bytes. */
    bool alternates = head.size >= CHECKED_BYTES;
    for (int i = 0; alternates && i < CHECKED_BYTES; i++) {
        bool expects_zero = (i % 2 == 0) == (head.data[0] == 0);
        alternates = expects_zero ? head.data[i] == 0 : head.data[i] >= ' ' && head.data[i] <= '~';
    }
    if (!alternates && !has_prefix(head, "\xff\xfe") && !has_prefix(head, "\xfe\xff")) {
        return false;
    }
    return ERR_FAIL(error, true,
                    "the input is UTF-16 text, as \">\" writes in Windows PowerShell; save it as "
                    "UTF-8");
}

/* What the names of an object's members have in common with the console's JSON. */
struct member_census {
    int count;
    int metadata_count;
    int column_count;
    bool has_key;
    bool has_value;
    bool has_numeric_value;
    bool has_headers;
    bool has_position;
    bool has_own_name; /* A name that an application would hardly choose. */
    bool has_path;     /* A column such as value.total. */
};

static bool has_path(const struct record_columns *columns)
{
    return ARRAY_ANY(c, columns->items, columns->count, c->kind >= RECORD_COLUMN_KEY_FIELD);
}

static struct member_census count_members(struct wire_bytes object)
{
    struct member_census c = {0};
    for (struct json_members m = {.rest = object}; json_members_next(&m) && m.is_object;) {
        struct record_columns column;
        char name[RECORD_COLUMN_NAME_BYTES];
        struct wire_bytes bare = trim(m.name, "\"");
        snprintf(name, sizeof name, "%.*s", (int)bare.size, (const char *)bare.data);
        bool is_column = record_columns_parse(name, &column, NULL) && column.count == 1;
        c.count++;
        c.metadata_count += command_list_contains(
            "partition offset timestamp_ms compression transaction marker headers", name);
        c.column_count += is_column;
        c.has_key |= str_equal(name, "key");
        c.has_value |= str_equal(name, "value");
        c.has_numeric_value |= str_equal(name, "value") && m.value.size > 0 &&
                               (m.value.data[0] == '-' || isdigit(m.value.data[0]));
        c.has_position |= command_list_contains("part partition offset", name);
        c.has_headers |= str_equal(name, "headers");
        c.has_own_name |= command_list_contains("value_bytes value_hex key_hex", name);
        c.has_path |= is_column && has_path(&column);
    }
    return c;
}

/* Only the names count, because jq and other filters keep nothing else. An application's
 * {"key":"a","value":"b"} is thus doubtful too, but {"value":21.5} and {"type":"a","value":"b"} are
 * not. */
static bool is_selection_of_fields(const struct member_census *c)
{
    if (c->count == 0 || c->column_count != c->count) {
        return false;
    }
    return c->has_path || (c->has_key && c->has_value) ||
           ((c->has_key || c->has_value) && (c->has_position || c->has_headers)) ||
           (c->has_value && c->count == 1 && !c->has_numeric_value);
}

/* `object` is a line from its first brace on, without the comma or bracket that may follow. */
static enum input_format judge_object(struct wire_bytes object, struct err_text *doubt)
{
    struct member_census c = count_members(object);
    if (is_selection_of_fields(&c)) {
        return ERR_FAIL(doubt, INPUT_FORMAT_DOUBTFUL,
                        "the input looks like fields that --columns or jq selected from the JSON "
                        "of topic consume; use the whole JSON or topic copy, or add --input-format "
                        "json to take \"key\" and \"value\" as text; " AS_LINES);
    }
    /* A measurement such as {"value": 21.5, "timestamp_ms": 1} is an ordinary value. */
    if ((c.has_own_name && (c.has_value || c.has_key || c.metadata_count > 0)) ||
        (c.has_value && (c.metadata_count >= 2 || (c.has_key && c.has_headers)))) {
        return ERR_FAIL(doubt, INPUT_FORMAT_DOUBTFUL,
                        "the input looks like edited JSON of topic consume; --input-format json "
                        "restores its records, and " AS_LINES);
    }
    return INPUT_FORMAT_LINES;
}

static bool is_export_line(struct wire_bytes line)
{
    return has_prefix(line, "{\"partition\":") && contains(line, ",\"value_bytes\":");
}

/* Finds an export below a note or a log message. Lines that have not arrived are not awaited. */
static bool precedes_export(struct wire_bytes rest)
{
    enum { MAX_NOTE_LINES = 3 };
    struct wire_bytes line;
    for (int i = 0; i < MAX_NOTE_LINES && take_line(&rest, true, &line); i++) {
        if (is_export_line(line)) {
            return true;
        }
    }
    return false;
}

static enum input_format judge_json(struct wire_bytes line, bool follows_bracket,
                                    struct err_text *doubt)
{
    struct wire_bytes object = trim(line, " \t\r\n[],");
    if (!has_prefix(object, "{")) {
        return INPUT_FORMAT_LINES;
    }
    if (is_export_line(line)) {
        return INPUT_FORMAT_EXPORT;
    }
    enum input_format format = judge_object(object, doubt);
    struct wire_bytes text = trim(line, " \t\r\n");
    bool continues = has_suffix(text, "{") || has_suffix(text, "[") || has_suffix(text, ",");
    if (format == INPUT_FORMAT_LINES && (follows_bracket || continues)) {
        return ERR_FAIL(doubt, INPUT_FORMAT_DOUBTFUL,
                        "the input is JSON that spans several lines; put each value on one line, "
                        "as jq -c does, or add --input-format json if it came from topic "
                        "consume; " AS_LINES);
    }
    return format;
}

/* "key,value" and "value" are also common in tests. Such a line is a heading only if it has the
 * console's line end for CSV, or its gap between a table's columns. */
static bool is_heading(struct wire_bytes line)
{
    enum { CERTAIN_COUNT = 3 };
    struct record_columns columns;
    char names[RECORD_MAX_COLUMNS * RECORD_COLUMN_NAME_BYTES];
    if ((size_t)line.size >= sizeof names || memchr(line.data, '\0', (size_t)line.size) != NULL) {
        return false;
    }
    snprintf(names, sizeof names, "%.*s", (int)line.size, (const char *)line.data);
    bool has_separator = strpbrk(names, ",;\t") != NULL;
    for (char *at = names; (at = strpbrk(at, ";\t\"\r\n")) != NULL;) {
        *at = ',';
    }
    if (!record_columns_parse(names, &columns, NULL) || columns.count == 0) {
        return false;
    }
    return contains(line, "  ") || (has_suffix(line, "\r\n") && !contains(line, " ")) ||
           (has_separator && columns.count >= CERTAIN_COUNT);
}

/* Recognizes the usual table after grep or tail has removed its heading. */
static bool is_table_row(struct wire_bytes line)
{
    static const char shape[] = "___9  _________9  9999-99-99 99:99:99  ";
    bool fits = (size_t)line.size >= strlen(shape);
    for (size_t i = 0; fits && shape[i] != '\0'; i++) {
        uint8_t c = line.data[i];
        fits = shape[i] == '9'   ? isdigit(c)
               : shape[i] == '_' ? isdigit(c) || c == ' '
                                 : c == (uint8_t)shape[i];
    }
    return fits;
}

enum input_format input_format_detect(struct wire_bytes head, bool is_whole, struct err_text *doubt)
{
    struct wire_bytes rest = head;
    struct wire_bytes line;
    if (!take_line(&rest, is_whole, &line)) {
        return INPUT_FORMAT_UNDECIDED;
    }
    struct err_text encoding;
    if (input_format_is_utf16(head, &encoding)) {
        return ERR_FAIL(doubt, INPUT_FORMAT_DOUBTFUL,
                        "%.300s; if the lines are binary values, add --input-format lines",
                        encoding.text);
    }
    if (is_heading(line) || is_table_row(line)) {
        return ERR_FAIL(doubt, INPUT_FORMAT_DOUBTFUL,
                        "the input looks like a table or CSV of topic consume, which does not hold "
                        "the exact records; use topic copy, or topic consume --format json "
                        "without --columns; " AS_LINES);
    }
    /* `topic tail` prints an array, with its brackets on their own lines. */
    struct wire_bytes first = trim(line, " \t\r\n");
    bool is_bracket = first.size == 1 && first.data[0] == '[';
    if (is_bracket && !take_line(&rest, is_whole, &line)) {
        return INPUT_FORMAT_UNDECIDED;
    }
    enum input_format format = judge_json(line, is_bracket, doubt);
    if (format == INPUT_FORMAT_LINES && precedes_export(rest)) {
        return ERR_FAIL(doubt, INPUT_FORMAT_DOUBTFUL,
                        "the input has other text before the JSON of topic consume; remove that "
                        "text; " AS_LINES);
    }
    return format;
}
