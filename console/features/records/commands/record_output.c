#include "console/features/records/commands/record_output.h"

#include "console/base/csv_field.h"
#include "console/base/time_format.h"
#include "console/features/records/formats/json_input.h"
#include "console/features/records/formats/json_text.h"
#include "console/features/records/scan/record_json.h"
#include "console/features/records/formats/json_members.h"

enum { MIN_KEY_CELLS = 8, MAX_KEY_CELLS = 40, MAX_PADDED_CELLS = 60, MAX_HELD_BYTES = 1 << 20 };
enum { PARTITION_CELLS = 4, OFFSET_CELLS = 10, TIME_CELLS = 19, GAP_CELLS = 2 };

/* The result is valid until the next call. */
static const char *line_of(struct record_output *out, struct wire_bytes data,
                           enum record_format format)
{
    out->text.size = 0;
    record_format_line(data, INT32_MAX, format, &out->text);
    return (char *)out->text.data;
}

static const char *field_text(struct record_output *out, const struct message_field *field)
{
    return field->raw.size < 0 ? "null"
                               : line_of(out, message_field_content(field), RECORD_FORMAT_AUTO);
}

static const char *format_value(struct record_output *out, const struct message *m)
{
    return m->projection.size > 0 ? line_of(out, m->projection, RECORD_FORMAT_TEXT)
                                  : field_text(out, &m->value);
}

static const char *headers_text(struct record_output *out, const struct message *m)
{
    out->text.size = 0;
    record_format_headers(m, INT32_MAX, RECORD_FORMAT_AUTO, &out->text);
    return (char *)out->text.data;
}

static void add_spaces(struct record_output *out, int count)
{
    memset(bytes_extend(&out->line, (size_t)count), ' ', (size_t)count);
}

/* The caller of record_output_print() checks the stream for errors. */
static void write_line(struct record_output *out)
{
    fwrite(out->line.data, 1, out->line.size, out->to);
    out->line.size = 0;
}

static void begin_json_item(struct record_output *out, bool starts_record)
{
    if (out->json_array) {
        bytes_append_text(&out->line, out->count == 0 && starts_record ? "[\n" : ",\n");
    }
}

static void end_json_item(struct record_output *out)
{
    bytes_append_text(&out->line, out->json_array ? "" : "\n");
    write_line(out);
}

static void print_json(struct record_output *out, const struct message *m)
{
    begin_json_item(out, true);
    record_json_append(&out->line, m, out->topic);
    end_json_item(out);
}

static void print_csv_header(struct record_output *out)
{
    if (out->count == 0) {
        fprintf(out->to,
                "offset,timestamp_ms,key,value,headers,value_bytes,partition,transaction%s\r\n",
                out->topic != NULL ? ",topic" : "");
    }
}

static void print_csv(struct record_output *out, const struct message *m)
{
    const char *status = m->is_marker ? message_marker_name(m) : message_status_name(m);
    print_csv_header(out);
    fprintf(out->to, "%" PRId64 ",%" PRId64 ",", m->offset, m->timestamp_ms);
    csv_field_print(out->to, m->is_marker ? "" : field_text(out, &m->key));
    fputc(',', out->to);
    csv_field_print(out->to, m->is_marker ? "" : format_value(out, m));
    fputc(',', out->to);
    csv_field_print(out->to, headers_text(out, m));
    fputc(',', out->to);
    if (m->value.raw.size >= 0) {
        fprintf(out->to, "%d", (int)m->value.raw.size);
    }
    fprintf(out->to, ",%d,%s", (int)m->partition, text_or(status, ""));
    if (out->topic != NULL) {
        fputc(',', out->to);
        csv_field_print(out->to, out->topic);
    }
    fputs("\r\n", out->to);
}

/* Adds a cell of a table's row, with `padding` and the gap before the next column. */
static void add_cell(struct record_output *out, const char *text, int padding)
{
    bytes_append_text(&out->line, text);
    add_spaces(out, MAX(padding, 0) + GAP_CELLS);
}

static void add_topic_cell(struct record_output *out, const char *text)
{
    int cells = MAX(out->topic_cells, (int)strlen("topic")) + GAP_CELLS;
    bytes_append_text(&out->line, text);
    add_spaces(out, MAX(cells - (int)strlen(text), 0));
}

/* Neighbouring records mostly have the same second, and converting it to local time is slow. */
static void add_time_cell(struct record_output *out, int64_t timestamp_ms)
{
    int64_t time_s = timestamp_ms < 0 ? -1 : timestamp_ms / 1000;
    if (out->time_text[0] == '\0' || time_s != out->time_s) {
        out->time_s = time_s;
        time_format_local(timestamp_ms < 0 ? MODEL_NONE : timestamp_ms, out->time_text);
    }
    add_cell(out, out->time_text, TIME_CELLS - (int)strlen(out->time_text));
}

/* The column appears with the first record that has a type. */
static void add_type_cell(struct record_output *out, const struct message *m)
{
    const char *type = line_of(out, m->value.type, RECORD_FORMAT_TEXT);
    int cells = MIN(text_cells(type), MAX_PADDED_CELLS);
    out->type_cells = MAX(out->type_cells, cells);
    if (out->type_cells > 0) {
        add_cell(out, type, out->type_cells - cells);
    }
}

static void add_row_headings(struct record_output *out, const struct message *first)
{
    if (out->topic != NULL) {
        add_topic_cell(out, "topic");
    }
    bytes_printf(&out->line, "%*s  %*s  %-*s  %-*s  ", PARTITION_CELLS, "part", OFFSET_CELLS,
                 "offset", TIME_CELLS, "time", out->key_cells, "key");
    if (first->value.type.size > 0) {
        out->type_cells = MIN(MAX(first->value.type.size, (int)strlen("type")), MAX_PADDED_CELLS);
        add_cell(out, "type", out->type_cells - (int)strlen("type"));
    }
    bytes_append_text(&out->line, "value\n");
}

static void print_row(struct record_output *out, const struct message *m)
{
    const char *key = m->is_marker ? "" : field_text(out, &m->key);
    int cells = strlen(key) > MAX_KEY_CELLS ? MAX_KEY_CELLS : text_cells(key);
    out->key_cells = out->count == 0 ? MIN_KEY_CELLS : out->key_cells;
    out->key_cells = MAX(cells, out->key_cells);
    if (out->count == 0) {
        add_row_headings(out, m);
    }
    if (out->topic != NULL) {
        add_topic_cell(out, out->topic);
    }
    record_format_integer(m->partition, PARTITION_CELLS, &out->line);
    add_spaces(out, GAP_CELLS);
    record_format_integer(m->offset, OFFSET_CELLS, &out->line);
    add_spaces(out, GAP_CELLS);
    add_time_cell(out, m->timestamp_ms);
    add_cell(out, key, out->key_cells - cells);
    add_type_cell(out, m);
    if (message_is_dirty(m)) {
        bytes_printf(&out->line, "[%s] ", message_status_name(m));
    }
    if (m->is_marker) {
        bytes_printf(&out->line, "(%s)", message_marker_name(m));
    } else {
        bytes_append_text(&out->line, format_value(out, m));
    }
    if (m->header_count > 0) {
        bytes_append_text(&out->line, "  headers: ");
        bytes_append_text(&out->line, headers_text(out, m));
    }
    bytes_append_text(&out->line, "\n");
    write_line(out);
}

static void print_raw_field(struct record_output *out, struct wire_bytes data, const char *end)
{
    if (out->is_terminal) {
        fputs(line_of(out, data, RECORD_FORMAT_TEXT), out->to);
    } else if (data.size > 0) {
        fwrite(data.data, 1, (size_t)data.size, out->to);
    }
    fputs(end, out->to);
}

static void print_raw(struct record_output *out, const struct message *m)
{
    print_raw_field(out, message_field_content(&m->value), "\n");
}

/* Like jq --raw-output, this prints a string without its quotes. */
static void print_raw_result(struct record_output *out, struct wire_bytes json)
{
    LOCAL_BYTES(text);
    print_raw_field(out, json_members_unquote(json, &text) ? bytes_view(&text) : json, "\n");
}

/* The text is not parsed, because Jansson would round or refuse wide numbers. */
static void print_json_result(struct record_output *out, struct wire_bytes json, bool starts_record)
{
    begin_json_item(out, starts_record);
    json_text_escape_non_ascii(&out->line, json);
    end_json_item(out);
}

/* Prints each result of a jq expression instead of the record. */
static void print_results(struct record_output *out, struct wire_bytes results)
{
    for (int32_t at = 0, size; at < results.size; at += size + 1) {
        const uint8_t *start = results.data + at;
        const uint8_t *end = memchr(start, '\n', (size_t)(results.size - at));
        size = end == NULL ? results.size - at : (int32_t)(end - start);
        if (out->format == FORMAT_RAW) {
            print_raw_result(out, (struct wire_bytes){start, size});
        } else {
            print_json_result(out, (struct wire_bytes){start, size}, at == 0);
        }
    }
}

static void hold_cell(struct record_output *out, int column, const char *text)
{
    out->column_cells[column] =
        MAX(out->column_cells[column], MIN(text_cells(text), MAX_PADDED_CELLS));
    bytes_append(&out->held_cells, text, strlen(text) + 1);
}

void record_output_flush(struct record_output *out)
{
    LOCAL_BYTES(line);
    for (size_t at = 0; at < out->held_cells.size;) {
        size_t filled = line.size = 0; /* The line has no trailing padding. */
        for (int i = 0; i <= out->columns->count; i++) {
            const char *text = (char *)out->held_cells.data + at;
            int padding =
                i < out->columns->count ? MAX(out->column_cells[i] - text_cells(text), 0) : 0;
            at += strlen(text) + 1;
            filled = text[0] != '\0' ? line.size + strlen(text) : filled;
            bytes_printf(&line, "%s%*s  ", text, padding, "");
        }
        fwrite(line.data, 1, filled, out->to);
        fputc('\n', out->to);
    }
    out->held_cells.size = 0;
}

/* Prints a cell of a table or of CSV. `status` follows the last cell of a table's row. */
static void print_cell(struct record_output *out, int column, const char *text, const char *status)
{
    bool is_last = column == out->columns->count - 1;
    if (out->format == FORMAT_CSV) {
        csv_field_print(out->to, text);
        fputs(is_last ? "\r\n" : ",", out->to);
    } else {
        hold_cell(out, column, text);
        bytes_append(&out->held_cells, status, is_last ? strlen(status) + 1 : 0);
    }
}

static void print_headings(struct record_output *out)
{
    for (int i = 0; out->count == 0 && i < out->columns->count; i++) {
        const char *name = out->columns->items[i].name;
        /* The gap lets `topic produce` tell a lone heading from a record such as "value". */
        bool needs_gap = out->format == FORMAT_TABLE && out->columns->count == 1;
        print_cell(out, i, needs_gap ? TEXT_FORMAT("%s%*s", name, GAP_CELLS, "") : name, "");
    }
}

static struct record_cell read_cell(struct record_output *out, int column, const struct message *m,
                                    struct bytes *buffer)
{
    struct record_cell cell =
        record_columns_read(&out->columns->items[column], out->source_topic, m, buffer);
    out->has_appeared[column] |= cell.form != RECORD_CELL_ABSENT;
    return cell;
}

static void print_chosen_row(struct record_output *out, const struct message *m)
{
    LOCAL_BYTES(buffer);
    bool is_marked =
        message_is_dirty(m) && !record_columns_include(out->columns, RECORD_COLUMN_TRANSACTION);
    const char *status = is_marked ? TEXT_FORMAT("[%s]", message_status_name(m)) : "";
    print_headings(out);
    for (int i = 0; i < out->columns->count; i++) {
        print_cell(out, i, line_of(out, read_cell(out, i, m, &buffer).data, RECORD_FORMAT_AUTO),
                   status);
    }
    if (out->held_cells.size >= MAX_HELD_BYTES) {
        record_output_flush(out);
    }
}

static void print_chosen_raw(struct record_output *out, const struct message *m)
{
    LOCAL_BYTES(buffer);
    for (int i = 0; i < out->columns->count; i++) {
        struct record_cell cell = read_cell(out, i, m, &buffer);
        print_raw_field(out,
                        cell.form == RECORD_CELL_ABSENT ? message_text_bytes("null") : cell.data,
                        i < out->columns->count - 1 ? out->separator : "\n");
    }
}

/* A part of malformed JSON becomes a string, and so does binary data, as in the input of jq. */
static void add_json_cell(struct record_cell cell, struct bytes *out)
{
    if (cell.form == RECORD_CELL_ABSENT) {
        bytes_printf(out, "null");
    } else if (cell.form == RECORD_CELL_JSON && json_input_check(cell.data, NULL)) {
        FOR_EACH(c, cell.data.data, cell.data.size) { /* Line breaks can only be white space. */
            bytes_append(out, c, *c != '\n' && *c != '\r');
        }
    } else {
        json_text_add_data(out, cell.data);
    }
}

static void print_chosen_json(struct record_output *out, const struct message *m)
{
    LOCAL_BYTES(buffer);
    LOCAL_BYTES(object);
    for (int i = 0; i < out->columns->count; i++) {
        bytes_printf(&object, "%c", i == 0 ? '{' : ',');
        json_text_add_string(&object, message_text_bytes(out->columns->items[i].name));
        bytes_printf(&object, ":");
        add_json_cell(read_cell(out, i, m, &buffer), &object);
    }
    bytes_printf(&object, "}");
    print_json_result(out, bytes_view(&object), true);
}

bool record_output_marks_transactions(const struct record_output *out, bool has_jq)
{
    if (out->format == FORMAT_TABLE || out->format == FORMAT_RAW) {
        return out->format == FORMAT_TABLE;
    }
    return out->columns != NULL ? record_columns_include(out->columns, RECORD_COLUMN_TRANSACTION)
                                : out->format == FORMAT_CSV || !has_jq;
}

void record_output_print(struct record_output *out, const struct message *m)
{
    static void (*const printers[])(struct record_output *,
                                    const struct message *) = {[FORMAT_TABLE] = print_row,
                                                               [FORMAT_JSON] = print_json,
                                                               [FORMAT_CSV] = print_csv,
                                                               [FORMAT_RAW] = print_raw};
    if (out->columns != NULL && m->is_marker) {
        return;
    }
    if (out->columns != NULL) {
        ASSERT(out->columns->count > 0);
        (out->format == FORMAT_JSON  ? print_chosen_json
         : out->format == FORMAT_RAW ? print_chosen_raw
                                     : print_chosen_row)(out, m);
    } else if (m->projection.size > 0 &&
               (out->format == FORMAT_JSON || out->format == FORMAT_RAW)) {
        print_results(out, m->projection);
    } else {
        printers[out->format](out, m);
    }
    out->count++;
}

void record_output_finish(struct record_output *out)
{
    if (out->format == FORMAT_JSON && out->json_array) {
        fputs(out->count == 0 ? "[]\n" : "\n]\n", out->to);
    } else if (out->format == FORMAT_CSV) {
        (out->columns != NULL ? print_headings : print_csv_header)(out);
    }
    record_output_flush(out);
    bytes_free(&out->held_cells);
    bytes_free(&out->text);
    bytes_free(&out->line);
}
