/* The views of one record in full: a record that was read, its schemas, or one that is about to be
 * produced. */
#include "console/features/records/screens/message_detail.h"

#include "common/base/utf8.h"
#include "console/base/time_format.h"
#include "console/core/term/column.h"
#include "console/core/views/view.h"
#include "console/features/records/scan/partitioner.h"
#include "console/features/records/screens.h"
#include "console/features/records/screens/record_view.h"

enum { MAX_LINES = 4000, BYTES_PER_LINE = 64 };

static void add_text(struct message_lines *lines, enum style style, bool is_json, const char *text)
{
    struct json_position position = {0};
    while (*text != '\0' && lines->count < lines->limit) {
        struct message_line *line = MEM_PUSH(lines->items, lines->count, lines->capacity);
        size_t size =
            utf8_prefix_size(text, strnlen(text, sizeof line->text), sizeof line->text - 1);
        snprintf(line->text, sizeof line->text, "%.*s", (int)size, text);
        line->text[strcspn(line->text, "\n")] = '\0';
        size = text_line(line->text, MESSAGE_LINE_CELLS);
        line->text[size] = '\0';
        line->style = style;
        line->is_json = is_json;
        line->json_start = position;
        json_colours_skip(&position, line->text);
        text += size + (text[size] == '\n');
    }
    if (*text != '\0') {
        lines->items[lines->count - 1] =
            (struct message_line){.text = MESSAGE_REST_TEXT, .style = STYLE_DIM};
    }
}

static void add_field(struct message_lines *lines, const char *name,
                      const struct message_field *field, enum record_format format)
{
    char title[TEXT_MAX] = "";
    LOCAL_BYTES(body);
    struct wire_bytes data =
        format == RECORD_FORMAT_HEX ? field->raw : message_field_content(field);
    int32_t max_bytes = (int32_t)lines->limit * BYTES_PER_LINE;
    if (data.size < 0) {
        text_add(title, "%s: null", name);
    } else {
        text_add(title, "%s, %s byte%s%s", name, TEXT_COUNT(field->raw.size),
                 text_plural(field->raw.size), data.size > max_bytes ? " (truncated)" : "");
    }
    if (field->type.size > 0) {
        LOCAL_BYTES(type);
        record_format_line(field->type, TEXT_MAX, RECORD_FORMAT_TEXT, &type);
        text_add(title, ", %s", (char *)type.data);
    }
    if (field->schema_id > 0) {
        text_add(title, ", schema %d", (int)field->schema_id);
    } else if (!uuid_is_zero(&field->schema_guid)) {
        text_add(title, ", schema %s", message_format_guid(&field->schema_guid, TEXT_BUFFER));
    }
    add_text(lines, STYLE_TITLE, false, title);
    record_format_full(data, max_bytes, format, &body);
    add_text(lines, STYLE_NORMAL, record_format_is_json(data, max_bytes, format),
             (char *)body.data);
}

void message_lines_add(struct message_lines *lines, const struct message *m,
                       enum record_format format)
{
    if (m->projection.size > 0) {
        add_field(lines, "jq result", &(struct message_field){.raw = m->projection}, format);
    }
    add_field(lines, "key", &m->key, format);
    for (int32_t i = 0; i < m->header_count && lines->count < lines->limit; i++) {
        LOCAL_BYTES(name);
        bytes_printf(&name, "header ");
        record_format_line(message_header_name(&m->headers[i]), TEXT_MAX, RECORD_FORMAT_TEXT,
                           &name);
        add_field(lines, (char *)name.data, &(struct message_field){.raw = m->headers[i].value},
                  format);
    }
    lines->value_index = lines->count;
    add_field(lines, "value", &m->value, format);
}

void message_describe(const struct message *m, char out[TEXT_MAX])
{
    text_add(out, "offset %" PRId64 ", %s", m->offset,
             time_format_local(m->timestamp_ms < 0 ? MODEL_NONE : m->timestamp_ms, TEXT_BUFFER));
    if (m->is_marker || m->status != MESSAGE_PLAIN) {
        text_add(out, ", %s (producer %" PRId64 ")",
                 m->is_marker ? message_marker_name(m) : message_status_name(m), m->producer_id);
    }
    if (m->codec != BATCH_NONE) {
        text_add(out, ", compressed: %s", message_codec_name(m));
    }
}

static void line_value(const struct row *row, struct cell *c)
{
    const struct message_line *line = row->item;
    cell_styled(c, line->style, line->text);
    c->is_json = line->is_json;
    c->json_start = line->json_start;
}

static const struct column columns[] = {{"", 20, 0, TEXT_LEFT, 0, .value = line_value}};

static void load(struct view *v)
{
    const struct record_view *r = v->state;
    struct message_lines lines = {.limit = MAX_LINES};
    add_text(&lines, STYLE_NORMAL, false,
             r->schema.text.size > 0 ? (char *)r->schema.text.data : "");
    if (r->schema.is_shown && r->schema.next_part < MESSAGE_PART_COUNT) {
        add_text(&lines, STYLE_DIM, false, "Reading the schema...");
    }
    message_lines_add(&lines, r->message, r->format);
    v->extra = lines.items;
    for (size_t i = 0; i < lines.count; i++) {
        table_add(&v->table, (struct row){{"", (int64_t)i}, &lines.items[i], v});
    }
}

static void record_head(const struct view *v, struct view_head *h)
{
    const struct record_view *r = v->state;
    enum style style = message_is_dirty(r->message) ? STYLE_WARNING : STYLE_NORMAL;
    message_describe(r->message, view_head_line(h, style));
}

static void draft_head(const struct view *v, struct view_head *h)
{
    const struct record_view *r = v->state;
    const struct message *m = r->message;
    view_head_text(h, STYLE_WARNING,
                   "Produce this record? It cannot be undone.  y: produce  Esc: cancel");
    if (m->partition != ANY_PARTITION) {
        HEAD_LINE(h, STYLE_NORMAL, "to %s-%d", v->scope.topic, (int)m->partition);
    } else if (r->partitioner != NULL) {
        bool is_guess = r->partitioner->verdict != PARTITIONER_DECIDED;
        HEAD_LINE(h, is_guess ? STYLE_WARNING : STYLE_NORMAL, "to %s, by the key's %s hash%s",
                  v->scope.topic, partitioner_name(r->partitioner->partitioner),
                  is_guess ? "; its producers may use another" : "");
    } else {
        HEAD_LINE(h, STYLE_NORMAL, "to %s, in %s", v->scope.topic,
                  m->key.raw.size < 0
                      ? "any partition"
                      : "the key's partition, by the hash that fits the topic's keys");
    }
    if (message_is_dirty(m)) {
        HEAD_LINE(h, STYLE_WARNING, "The original is %s, but every consumer will see this copy.",
                  message_status_name(m));
    }
}

static void create(struct view *v, const void *message)
{
    ((struct record_view *)v->state)->message = message_copy(message);
}

static void enter(struct ui *ui, struct view *v)
{
    ((struct record_view *)v->state)->format = record_view_ui(ui)->format;
}

#define MESSAGE_VIEW                                                                               \
    RECORD_VIEW, .name = "message", VIEW_COLUMNS(columns), .load = load, .create = create,         \
        .enter = enter

const struct view_ops view_message = {MESSAGE_VIEW, .position = 230, .object = &object_record,
                                      .head = record_head};

static const struct view_hint draft_hints[] = {
    {"y", "produce"}, {"Esc", "cancel"}, {"f", "format"}, {0}};
const struct view_ops view_draft = {MESSAGE_VIEW, .object = &object_draft_record,
                                    .title = "new message", .head = draft_head,
                                    .hints = draft_hints};
