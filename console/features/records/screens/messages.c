/* The list of a topic's or a partition's records, below a statement of what has been read. */

#include "console/features/records/screens/messages.h"

#include "console/base/advice.h"
#include "console/base/time_format.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/term/column.h"
#include "console/core/text/meter.h"
#include "console/core/views/view.h"
#include "console/features/records/screens.h"
#include "console/features/records/screens/record_view.h"

enum { CELL_INPUT_BYTES = 240, METER_CELLS = 20 };

static struct record_view *state_of(const struct view *v)
{
    return v->state;
}

static struct record_list *list_of(const struct view *v)
{
    return state_of(v)->list;
}

static void time_value(const struct row *row, struct cell *c)
{
    const struct message *m = row->item;
    cell_number(c, m->timestamp_ms < 0 ? MODEL_NONE : m->timestamp_ms);
    time_format_local(c->number, c->text);
    c->style = STYLE_DIM;
}

static void add_field(const struct view *v, const struct message_field *field, struct cell *c)
{
    LOCAL_BYTES(line);
    struct wire_bytes data =
        state_of(v)->format == RECORD_FORMAT_HEX ? field->raw : message_field_content(field);
    record_format_line(data, CELL_INPUT_BYTES, state_of(v)->format, &line);
    text_add(c->text, "%s%s", data.size < 0 ? "null" : (char *)line.data,
             data.size > CELL_INPUT_BYTES ? glyph(GLYPH_ELLIPSIS) : "");
    c->style = data.size < 0 ? STYLE_DIM : STYLE_NORMAL;
    c->is_json = record_format_is_json(data, CELL_INPUT_BYTES, state_of(v)->format);
}

static void key_value(const struct row *row, struct cell *c)
{
    const struct message *m = row->item;
    if (!m->is_marker) {
        add_field(row->owner, &m->key, c);
    }
}

/* A list with shapes has one partition, so its ids are consecutive. */
static const char *find_difference(const struct row *row)
{
    const struct view *v = row->owner;
    const struct record_list *list = list_of(v);
    size_t index = (size_t)(row->id.number - list->items->id);
    return index < list->count ? record_census_judge(&list->census, list->items[index].shape)
                               : NULL;
}

/* Says, before the text of a cell, what is unusual about its record. */
static void mark_record(const struct row *row, struct cell *c)
{
    const struct message *m = row->item;
    const char *difference = find_difference(row);
    const char *content = TEXT_FORMAT("%s", c->text);
    c->text[0] = '\0';
    if (difference != NULL) {
        CELL_ADD(c, STYLE_WARNING, "[%s] ", difference);
    }
    if (message_is_dirty(m)) {
        CELL_ADD(c, m->status == MESSAGE_ABORTED ? STYLE_CRITICAL : STYLE_WARNING, "[%s] ",
                 message_status_name(m));
    }
    if (m->is_marker) {
        CELL_ADD(c, STYLE_DIM, "(%s)", message_marker_name(m));
    } else {
        text_add(c->text, "%s", content);
    }
}

static void value_value(const struct row *row, struct cell *c)
{
    const struct message *m = row->item;
    const struct view *v = row->owner;
    const struct record_columns *chosen = &list_of(v)->columns;
    struct message_field value =
        m->projection.size > 0 ? (struct message_field){.raw = m->projection} : m->value;
    /* At 80 columns, the branch's name would only repeat the type and displace all fields. */
    if (chosen->count == 0 || record_columns_include(chosen, RECORD_COLUMN_VALUE_TYPE)) {
        value.decoded = record_columns_remove_branch(value.decoded, value.type);
    }
    add_field(v, &value, c);
    mark_record(row, c);
}

static void type_value(const struct row *row, struct cell *c)
{
    const struct message *m = row->item;
    LOCAL_BYTES(line);
    record_format_line(m->value.type, CELL_INPUT_BYTES, RECORD_FORMAT_TEXT, &line);
    text_add(c->text, "%s", (char *)line.data);
}

static void headers_value(const struct row *row, struct cell *c)
{
    const struct view *v = row->owner;
    LOCAL_BYTES(line);
    record_format_headers(row->item, CELL_INPUT_BYTES, state_of(v)->format, &line);
    text_add(c->text, "%s", (char *)line.data);
}

DEFINE_CELL(size_value, struct message,
            cell_size(c, it->value.raw.size < 0 ? MODEL_NONE : it->value.raw.size))

static const struct column columns[] = {
    {"part", 4, 0, TEXT_RIGHT, 0, SHOW(message, partition, ID)},
    {"offset", 6, 0, TEXT_RIGHT, 0, SHOW(message, offset, ID)},
    {"time", 19, 19, TEXT_LEFT, 1, .value = time_value},
    {"key", 6, 24, TEXT_LEFT, 0, .value = key_value},
    {"value", 20, 80, TEXT_LEFT, 0, .value = value_value},
    {"headers", 8, 40, TEXT_LEFT, 6, .value = headers_value},
    {"size", 8, 0, TEXT_RIGHT, 7, .value = size_value},
};

static const struct column topic_column = {"topic", 8, 0, TEXT_NAME, 0, .value = view_show_name};
static const struct column type_column = {"type", 8, 32, TEXT_NAME, 0, .value = type_value};

/* Returns an integer with the order of the JSON number in `text`, or INT64_MAX for other text. */
static int64_t find_sort_key(const char *text)
{
    char *end;
    double number = strtod(text, &end);
    int64_t bits;
    memcpy(&bits, &number, sizeof bits);
    return end == text || *end != '\0' ? INT64_MAX : bits < 0 ? INT64_MIN - bits : bits;
}

/* Returns the column that marks unusual records if the value is not shown: the first that has data
 * of the record, since a narrow screen hides the last ones. */
static const struct record_column *find_marking_column(const struct record_columns *chosen)
{
    const struct record_column *field =
        ARRAY_FIND(c, chosen->items, chosen->count, c->kind >= RECORD_COLUMN_KEY_FIELD);
    return record_columns_include(chosen, RECORD_COLUMN_VALUE) ? NULL
           : field != NULL                                     ? field
                                                               : &chosen->items[chosen->count - 1];
}

static const struct column *find_usual_column(enum record_column_kind kind)
{
    static const struct column *const usual[] = {
        [RECORD_COLUMN_TOPIC] = &topic_column,    [RECORD_COLUMN_PARTITION] = &columns[0],
        [RECORD_COLUMN_OFFSET] = &columns[1],     [RECORD_COLUMN_TIME] = &columns[2],
        [RECORD_COLUMN_KEY] = &columns[3],        [RECORD_COLUMN_VALUE] = &columns[4],
        [RECORD_COLUMN_HEADERS] = &columns[5],    [RECORD_COLUMN_SIZE] = &columns[6],
        [RECORD_COLUMN_VALUE_TYPE] = &type_column};
    return kind < ARRAY_LENGTH(usual) ? usual[kind] : NULL;
}

static void read_chosen_cell(const struct record_column *column, const struct row *row,
                             struct cell *c)
{
    LOCAL_BYTES(buffer);
    struct record_cell cell = record_columns_read(column, row->id.name, row->item, &buffer);
    add_field(row->owner, &(struct message_field){.raw = cell.data}, c);
    /* Absent cells sort before numbers, and numbers before texts. */
    c->number = cell.form == RECORD_CELL_ABSENT ? INT64_MIN
                : cell.form == RECORD_CELL_JSON ? find_sort_key(c->text)
                                                : INT64_MAX;
    c->numeric = c->number != INT64_MAX;
    c->names = true;
}

static void chosen_value(const void *definition, const struct row *row, struct cell *c)
{
    const struct record_column *column = definition;
    const struct view *v = row->owner;
    const struct column *usual = find_usual_column(column->kind);
    if (usual != NULL) {
        column_fill(usual, v->model, row, c);
    } else {
        read_chosen_cell(column, row, c);
    }
    if (column == find_marking_column(&list_of(v)->columns)) {
        mark_record(row, c);
    }
}

/* A narrow screen hides the time and then the last columns, rather than cut all beyond reading. */
static struct column define_column(const struct record_columns *chosen,
                                   const struct record_column *definition)
{
    enum { MIN_FIELD_CELLS = 13 };
    const struct column *usual = find_usual_column(definition->kind);
    struct column column = usual != NULL ? *usual : (struct column){.max_cells = 40, .rank = 2};
    bool is_kept = column.rank == 0 || definition == find_marking_column(chosen);
    return (struct column){record_columns_heading(definition),
                           column.align == TEXT_LEFT ? MAX(column.min_cells, MIN_FIELD_CELLS)
                                                     : column.min_cells,
                           column.max_cells,
                           column.align,
                           is_kept                                  ? 0
                           : definition->kind == RECORD_COLUMN_TIME ? 4
                                                                    : 2,
                           .defined_value = chosen_value,
                           .definition = definition};
}

void messages_set_columns(struct view *v, const struct record_columns *chosen)
{
    _Static_assert((int)RECORD_MAX_COLUMNS <= TABLE_MAX_COLUMNS, "a table must hold all columns");
    struct table *t = &v->table;
    struct record_columns *own = &list_of(v)->columns;
    if (own->count == chosen->count &&
        ARRAY_ALL(c, own->items, own->count,
                  str_equal(c->name, chosen->items[c - own->items].name))) {
        return;
    }
    *own = *chosen;
    table_set_columns(t, columns, ARRAY_LENGTH(columns));
    for (int i = 0; i < own->count; i++) {
        t->columns[i] = define_column(own, &own->items[i]);
        t->column_count = i + 1;
    }
    t->sort_column = -1;
    memset(t->content, 0, sizeof t->content);
}

static void load(struct view *v)
{
    const struct record_list *list = list_of(v);
    if (list->columns.count == 0 && list->topic_count > 0) {
        view_insert_columns(v, NULL, &topic_column, 1);
    }
    if (list->columns.count == 0 &&
        ARRAY_ANY(item, list->items, list->count, item->message->value.type.size > 0)) {
        view_insert_columns(v, "key", &type_column, 1);
    }
    v->table.at_end = list_of(v)->query.follow;
    FOR_EACH(item, list_of(v)->items, list_of(v)->count) {
        table_add(&v->table, (struct row){{item->topic, item->id}, item->message, v});
    }
}

static bool open_row(UNUSED const struct view *v, const struct row *row, struct view_target *to)
{
    to->ops = &view_message;
    to->topic = row->id.name;
    to->arguments = row->item;
    to->partition = ((const struct message *)row->item)->partition;
    return true;
}

static void add_state(const struct record_list *list, struct cell *line)
{
    const struct scan_report *r = &list->report;
    bool ended = r->finished || list->cancelled;
    text_add(line->text, "%s: ",
             list->cancelled                 ? "Cancelled"
             : r->finished                   ? (r->incomplete ? "INCOMPLETE" : "Complete")
             : list->paused                  ? "Paused"
             : list->query.follow            ? "Following"
             : query_is_search(&list->query) ? "Searching"
                                             : "Reading");
    scan_report_summary(r, &list->query, line->text);
    if (list->topic_count > 0) {
        text_add(line->text, ", %d of %d topics", list->finished_count, list->topic_count);
    }
    if (list->added > (int64_t)list->count) {
        text_add(line->text, "; last %s shown", TEXT_COUNT(list->count));
    }
    line->style = r->incomplete || list->cancelled ? STYLE_WARNING
                  : ended                          ? STYLE_GOOD
                                                   : STYLE_NORMAL;
}

/* Leaves the line empty unless records remain to be read. */
static void add_progress(const struct record_list *list, struct cell *line)
{
    const struct scan_report *r = &list->report;
    bool full = list->paused && record_list_is_full(list);
    int64_t unread = r->offsets_total - r->offsets_read;
    if (r->finished) {
        return;
    }
    if (r->caught_up && list->query.follow && !list->cancelled) {
        if (full) {
            text_add(line->text, "New records are not being read. End: continue");
        } else if (unread > RECORD_LIST_MAX_RECORDS) {
            CELL_ADD(line, STYLE_WARNING,
                     "The list is at least %s offsets behind. r: skip to the end",
                     TEXT_COUNT(unread));
        }
        return;
    }
    meter_with_percent(r->offsets_read, r->offsets_total > 0 ? r->offsets_total : 1, METER_CELLS,
                       line->text);
    text_add(line->text, "  %s",
             list->cancelled      ? "The rest was not read. r: start again"
             : !full              ? "x: cancel"
             : list->query.follow ? "End: continue with new records"
                                  : "This page is full. n: next page");
}

static const struct model_offset *find_offset(const struct view *v, const struct model_group *g)
{
    const struct query *q = &list_of(v)->query;
    return group_type_of(g)->has_share_state
               ? NULL
               : model_find_offset(g, g->offset_count, q->topic, q->partition);
}

const struct model_group *messages_find_group(const struct view *v)
{
    const struct model_group *found = NULL;
    if (record_view_list(v) == NULL || list_of(v)->query.partition == ANY_PARTITION ||
        v->model == NULL) {
        return NULL;
    }
    if (v->scope.group != NULL) {
        found = model_find_group(v->model, v->scope.group);
        return found != NULL && !group_type_of(found)->has_share_state ? found : NULL;
    }
    FOR_EACH(g, v->model->groups, v->model->group_count) {
        const struct model_offset *o = find_offset(v, g);
        if (o != NULL && o->progress == MODEL_STALLED) {
            if (found != NULL) {
                return NULL;
            }
            found = g;
        }
    }
    return found;
}

static void add_differences(const struct record_list *list, struct view_head *h)
{
    char *text = TEXT_BUFFER;
    int count = 0;
    FOR_EACH(item, list->items, list->count) {
        const char *difference = record_census_judge(&list->census, item->shape);
        if (difference != NULL && count++ == 0) {
            text_add(text, "Offset %" PRId64 " differs from its neighbours: %s",
                     item->message->offset, difference);
        }
    }
    if (count > 1) {
        text_add(text, "; %s more %s marked", TEXT_COUNT(count - 1), count == 2 ? "is" : "are");
    }
    view_head_text(h, STYLE_WARNING, text);
}

static void add_group(const struct view *v, struct view_head *h)
{
    const struct model_group *g = messages_find_group(v);
    const struct model_offset *o = g != NULL ? find_offset(v, g) : NULL;
    if (o != NULL && o->lag != 0) {
        HEAD_LINE(h, STYLE_NORMAL, "Group %s %s. Ctrl+D: skip through the selected record",
                  g->group,
                  model_known(o->committed) ? TEXT_FORMAT("is at %" PRId64, o->committed)
                                            : "has no commit");
    }
    /* A consumer that hangs on one record stalls all of its partitions, and the offsets do not
     * show which of them has the record. */
    int others = o == NULL ? 0
                           : ARRAY_SUM(int, other, g->offsets, g->offset_count,
                                       other != o && other->progress == MODEL_STALLED &&
                                           !other->is_unsubscribed);
    if (others > 0) {
        HEAD_LINE(h, STYLE_NORMAL,
                  "The bad record may be in %d other stalled partition%s: see :group %s", others,
                  text_plural(others), ADVICE_NAME(g->group));
    }
}

static bool has_json_values(const struct record_list *list)
{
    return ARRAY_ANY(item, list->items, list->count,
                     record_format_is_json(message_shown_value(item->message), CELL_INPUT_BYTES,
                                           RECORD_FORMAT_AUTO));
}

static void head(const struct view *v, struct view_head *h)
{
    const struct scan_report *r = &list_of(v)->report;
    struct cell progress = {0};
    char *query = view_head_line(h, STYLE_NORMAL);
    query_describe(&list_of(v)->query, query);
    if (state_of(v)->format != RECORD_FORMAT_AUTO) {
        text_add(query, "; format %s", record_format_name(state_of(v)->format));
    }
    /* The bottom line has no room for this key at 80 columns. */
    if (list_of(v)->columns.count == 0 && has_json_values(list_of(v))) {
        text_add(query, ". Ctrl+W: fields as columns");
    }
    add_state(list_of(v), &h->lines[h->count++]);
    add_progress(list_of(v), &progress);
    view_head_text(h, progress.style, progress.text);
    if (r->problem_count > 1) {
        HEAD_LINE(h, STYLE_CRITICAL, "%s (first of %s problems)", r->problem,
                  TEXT_COUNT(r->problem_count));
    } else {
        view_head_text(h, STYLE_CRITICAL, r->problem);
    }
    for (int kind = 0; kind < SCAN_WARNING_COUNT; kind++) {
        view_head_text(h, STYLE_WARNING, r->warnings[kind]);
    }
    add_differences(list_of(v), h);
    add_group(v, h);
    const char *command = list_of(v)->copy_command;
    if (command != NULL) {
        view_head_text(
            h, STYLE_NORMAL,
            "To replay, run this in a shell as one line, and then without --dry-run. Add --rate "
            "500 to limit the records per second, or --to-context for another cluster.");
        view_head_text(h, STYLE_KEY,
                       strlen(command) < TEXT_MAX ? command
                                                  : "(too long to display; see the clipboard)");
    }
}

static void identify_row(struct object *o)
{
    o->number = ((const struct message *)o->row->item)->partition;
}

/* `arguments` points at the list to share, or is NULL for a new one. */
static void create(struct view *v, const void *arguments)
{
    const struct view_target *s = &v->scope;
    if (arguments != NULL) {
        state_of(v)->list = *(struct record_list *const *)arguments;
        list_of(v)->refs++;
        return;
    }
    struct query query;
    query_init(&query, s->topic, s->partition);
    query_seek(&query, s->has_offset ? (struct position){POSITION_OFFSET, s->offset}
                                     : (struct position){POSITION_BEFORE_END, QUERY_TAIL_RECORDS});
    state_of(v)->list = record_list_new(&query);
}

static void enter(struct ui *ui, struct view *v)
{
    const struct record_ui *choices = record_view_ui(ui);
    state_of(v)->format = choices->format;
    if (str_equal(v->scope.topic, choices->columns_topic)) {
        messages_set_columns(v, &choices->columns);
    }
}

const struct view_ops view_messages = {
    .name = "messages",
    .position = 220,
    .rows = &object_record,
    .object = &object_record_list,
    .pane = message_pane,
    .identify_row = identify_row,
    VIEW_COLUMNS(columns),
    RECORD_VIEW,
    .create = create,
    .enter = enter,
    .filter_hint = "search",
    .load = load,
    .open = open_row,
    .head = head,
};
