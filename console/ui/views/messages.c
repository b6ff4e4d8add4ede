/* The message views: a page of records from one partition, and a single record in full.
 *
 * Fetched records are stored separately from the polled cluster state, so their contents are never
 * written to the console's on-disk history. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"
#include "console/model/time_format.h"
#include "console/ui/views/view.h"

static void offset_value(const struct row *row, struct cell *c)
{
    const struct message *m = row->item;
    cell_id(c, m->offset);
}

static void time_value(const struct row *row, struct cell *c)
{
    const struct message *m = row->item;
    cell_number(c, m->timestamp_ms);
    time_format_local(m->timestamp_ms, c->text);
}

static void part_value(const struct row *row, struct message_part part, struct cell *c)
{
    const struct view *v = row->owner;
    if (part.size < 0) {
        cell_text(c, "null");
        c->style = STYLE_DIM;
    } else {
        record_page_format_line(part, v->format, c->text, sizeof c->text);
    }
}

static void key_value(const struct row *row, struct cell *c)
{
    const struct message *m = row->item;
    if (m->marker == NULL) {
        part_value(row, m->key, c);
    }
}

static void value_value(const struct row *row, struct cell *c)
{
    const struct message *m = row->item;
    if (m->marker != NULL) {
        text_add(c->text, "(%s)", m->marker);
        c->style = STYLE_DIM;
    } else {
        part_value(row, m->value, c);
    }
}

static void headers_value(const struct row *row, struct cell *c)
{
    const struct message *m = row->item;
    const struct view *v = row->owner;
    char line[TEXT_MAX];
    for (int i = 0; i < m->header_count; i++) {
        record_page_format_line(m->headers[i].value, v->format, line, sizeof line);
        text_add(c->text, "%s%s=%s", i == 0 ? "" : ", ", m->headers[i].key, line);
    }
}

static void size_value(const struct row *row, struct cell *c)
{
    const struct message *m = row->item;
    cell_size(c, m->value.full_size < 0 ? MODEL_NONE : m->value.full_size);
}

static const struct column columns[] = {
    {"offset", 8, 0, TEXT_RIGHT, 0, offset_value},   {"time", 19, 19, TEXT_LEFT, 1, time_value},
    {"key", 6, 40, TEXT_LEFT, 0, key_value},         {"value", 16, 0, TEXT_LEFT, 0, value_value},
    {"headers", 8, 40, TEXT_LEFT, 6, headers_value}, {"size", 8, 0, TEXT_RIGHT, 7, size_value},
};

static void load(struct view *v)
{
    v->table.at_end = v->from.kind == RECORD_PAGE_TAIL;
    for (size_t i = 0; v->messages != NULL && i < v->messages->count; i++) {
        const struct message *m = &v->messages->items[i];
        table_add(&v->table, (struct row){{"", m->offset}, m, v});
    }
}

static bool open_row(const struct view *v, const struct row *row, struct view_target *to)
{
    to->id = VIEW_MESSAGE;
    to->topic = v->scope.topic;
    to->partition = v->scope.partition;
    to->offset = row->id.number;
    to->messages = v->messages;
    return true;
}

static void add_start_position(const struct view *v, char out[TEXT_MAX])
{
    char when[TEXT_MAX];
    switch (v->from.kind) {
    case RECORD_PAGE_TAIL:
        text_add(out, "last %" PRId64 ", following", v->from.value);
        break;
    case RECORD_PAGE_EARLIEST:
        text_add(out, "from the earliest offset");
        break;
    case RECORD_PAGE_OFFSET:
        text_add(out, "from offset %" PRId64 " onwards", v->from.value);
        break;
    case RECORD_PAGE_TIME:
        text_add(out, "since %s", time_format_local(v->from.value, when));
        break;
    }
}

static bool head(const struct view *v, int index, struct cell *line)
{
    char number[TEXT_MAX];
    const struct record_page *m = v->messages;
    if (index == 0) {
        add_start_position(v, line->text);
        if (m != NULL) {
            text_add(line->text, "; log offsets %s", text_number(m->log_start, number));
            text_add(line->text, " to %s", text_number(m->log_end, number));
        }
        text_add(line->text, "; format %s", record_page_format_name(v->format));
        return true;
    }
    if (index == 1 && (m == NULL || m->error != NULL)) {
        text_add(line->text, "%s", m == NULL ? "fetching from the leader" : m->error);
        line->style = m == NULL ? STYLE_DIM : STYLE_WARNING;
        return true;
    }
    return false;
}

const struct view_ops view_messages = {
    .name = "messages",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 1u << MODEL_CLUSTER,
    .shows_records = true,
    .load = load,
    .open = open_row,
    .head = head,
};

enum { LINE_BYTES = 76, MAX_LINES = 20000 }; /* A hex dump line is 76 bytes long. */

struct lines {
    size_t count;
    size_t capacity;
    struct line {
        char text[LINE_BYTES * 2 + 1];
        enum style style;
    } * items;
};

static void line_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_text(c, l->text);
    c->style = l->style;
}

static const struct column line_columns[] = {{"", 20, 0, TEXT_LEFT, 0, line_value}};

/* Returns the length of the first line: up to a newline or LINE_BYTES, on a character boundary. */
static size_t line_size(const uint8_t *text, size_t size)
{
    const uint8_t *end = memchr(text, '\n', size);
    size_t length = end == NULL ? size : (size_t)(end - text);
    if (length > LINE_BYTES) {
        length = LINE_BYTES;
        while (length > LINE_BYTES - 4 && (text[length] & 0xc0) == 0x80) {
            length--;
        }
    }
    return length;
}

static void add_text(struct lines *lines, enum style style, const uint8_t *text, size_t size)
{
    do {
        size_t used = line_size(text, size);
        if (lines->count >= MAX_LINES) {
            return;
        }
        struct line *l = MEM_PUSH(lines->items, lines->count, lines->capacity);
        snprintf(l->text, sizeof l->text, "%.*s", (int)used, (const char *)text);
        l->style = style;
        used += used < size && text[used] == '\n';
        text += used;
        size -= used;
    } while (size > 0);
}

static void add_part(struct lines *lines, const struct view *v, const char *title,
                     struct message_part part)
{
    char head[TEXT_MAX] = "";
    struct bytes body = {0};
    text_add(head, "%s", title);
    if (part.size < 0) {
        text_add(head, ": null");
    } else {
        text_add(head, ", %d bytes%s", (int)part.full_size,
                 part.full_size > part.size ? " (truncated)" : "");
    }
    add_text(lines, STYLE_HEADING, (const uint8_t *)head, strlen(head));
    if (part.size > 0) {
        record_page_format_full(part, v->format, &body);
        add_text(lines, STYLE_NORMAL, body.data, body.size);
    }
    bytes_free(&body);
}

static const struct message *find_message(const struct view *v)
{
    for (size_t i = 0; v->messages != NULL && i < v->messages->count; i++) {
        if (v->messages->items[i].offset == v->scope.offset) {
            return &v->messages->items[i];
        }
    }
    return NULL;
}

static void load_lines(struct view *v)
{
    const struct message *m = find_message(v);
    struct lines lines = {0};
    if (m == NULL) {
        return;
    }
    for (int i = 0; i < m->header_count; i++) {
        char title[TEXT_MAX] = "";
        text_add(title, "header %s", m->headers[i].key);
        add_part(&lines, v, title, m->headers[i].value);
    }
    add_part(&lines, v, "key", m->key);
    add_part(&lines, v, "value", m->value);
    v->extra = lines.items;
    for (size_t i = 0; i < lines.count; i++) {
        table_add(&v->table, (struct row){{"", (int64_t)i}, &lines.items[i], v});
    }
}

static bool message_head(const struct view *v, int index, struct cell *line)
{
    const struct message *m = find_message(v);
    char when[TEXT_MAX];
    if (index > 0 || m == NULL) {
        return false;
    }
    text_add(line->text, "offset %" PRId64 ", %s, compressed: %s; format %s", m->offset,
             time_format_local(m->timestamp_ms, when), m->codec == NULL ? "no" : m->codec,
             record_page_format_name(v->format));
    text_add(line->text, "%s%s", m->marker == NULL ? "" : "; ", m->marker == NULL ? "" : m->marker);
    return true;
}

const struct view_ops view_message = {
    .name = "message",
    .columns = line_columns,
    .column_count = sizeof line_columns / sizeof *line_columns,
    .parts = 1u << MODEL_CLUSTER,
    .shows_records = true,
    .load = load_lines,
    .head = message_head,
};
