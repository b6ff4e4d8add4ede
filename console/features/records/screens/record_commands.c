#include "console/core/engine/marked.h"
#include "console/core/term/column.h"
#include "console/core/ui/commands.h"
#include "console/features/records/commands.h"
#include "console/features/records/commands/record_options.h"
#include "console/features/records/screens.h"
#include "console/features/records/screens/messages.h"
#include "console/features/records/screens/record_commands.h"

/* Returns the topic of the view or of its selected row, or NULL after showing a message. */
static const char *require_topic(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    struct object o = object_selected(v, OBJECT_OF_ROW);
    if (o.name != NULL && (o.kind == &object_topic || o.kind == &object_partition)) {
        return o.name;
    }
    if (o.kind == &object_topic && o.mark_count > 1) {
        return MARKED_ARGUMENT;
    }
    if (v->scope.topic == NULL) {
        UI_INFORM(ui, "select a topic first; press 3 for the list of topics");
    }
    return v->scope.topic;
}

/* Returns the group of the selected row, if that row concerns the query's partition, or NULL.
 * Several groups can be stuck on the same record. */
static const char *find_selected_group(const struct view *v, const struct query *q)
{
    const struct row *row = v->ops->group_offset != NULL ? table_selected(&v->table) : NULL;
    const struct model_offset *o = row != NULL ? v->ops->group_offset(v, row) : NULL;
    const struct model_group *owner =
        o == NULL ? NULL
                  : ARRAY_FIND(g, v->model->groups, v->model->group_count,
                               model_find_offset(g, g->offset_count, q->topic, q->partition) == o);
    return owner != NULL ? owner->group : NULL;
}

/* Takes the caller's reference. */
static void open_list(struct ui *ui, struct record_list *list)
{
    const char *topic = list->topic_count > 0 ? MARKED_ARGUMENT : list->query.topic;
    const char *group = find_selected_group(ui_view(ui), &list->query);
    view_stack_open_target(ui,
                           &VIEW_TARGET(&view_messages, .topic = topic, .group = group,
                                        .partition = list->query.partition, .arguments = &list));
    record_list_unref(list);
}

/* The arguments are TOPIC[-PARTITION] [FROM] [--jq EXPRESSION]. */
void record_commands_tail(struct ui *ui, const struct command_call *call)
{
    const char *arguments = call->text;
    char topic[ACTION_TOPIC_BYTES];
    int32_t partition;
    struct position from;
    size_t size = strcspn(arguments, " ");
    const char *rest = arguments + size + strspn(arguments + size, " ");
    const char *jq = query_find_jq(rest);
    char *name = TEXT_FORMAT("%.*s", (int)size, arguments);
    char *from_text = TEXT_FORMAT("%.*s", (int)(jq - rest) - (jq > rest && *jq != '\0'), rest);
    if (size == 0 || !position_parse_browsing(from_text, ui->now_ms, &from)) {
        UI_WARN(ui, "usage: topic tail TOPIC[-PARTITION] [FROM]; FROM is %s", POSITION_USAGE);
    } else if (prompt_commands_resolve_name(ui, name, topic, &partition)) {
        struct query query;
        struct err_text error;
        query_init(&query, topic, partition);
        query_seek(&query, from);
        if (query_parse(&query, jq, ui->now_ms, &error)) {
            open_list(ui, record_list_new(&query));
        } else {
            UI_WARN(ui, "%s", error.text);
            query_free(&query);
        }
    }
}

void record_commands_seek(struct ui *ui, const struct command_call *call)
{
    struct view *v = ui_view(ui);
    struct position from;
    if (record_view_list(v) == NULL) {
        UI_INFORM(ui, "the :from command works only in the messages view; press t on a topic");
    } else if (!position_parse_browsing(call->text, ui->now_ms, &from)) {
        UI_WARN(ui, ":from expects %s", POSITION_USAGE);
    } else {
        query_seek(&record_view_list(v)->query, from);
        record_view_restart_scan(v);
    }
}

/* Gives the current list of records these columns, and remembers them for its topic. */
static void show_columns(struct ui *ui, const struct record_columns *columns)
{
    struct view *v = ui_view(ui);
    if (record_view_list(v) != NULL) {
        record_view_ui(ui)->columns = *columns;
        snprintf(record_view_ui(ui)->columns_topic, ACTION_TOPIC_BYTES, "%s", v->scope.topic);
        messages_set_columns(v, columns);
        view_reload(v);
    }
}

void record_commands_choose_columns(struct ui *ui, const struct command_call *call)
{
    struct record_columns columns;
    struct err_text error;
    if (record_view_list(ui_view(ui)) == NULL) {
        UI_INFORM(ui, "the :columns command works only in the messages view; press t on a topic");
    } else if (!record_columns_parse(call->text, &columns, &error)) {
        UI_WARN(ui, "%s", error.text);
    } else {
        show_columns(ui, &columns);
        UI_INFORM(ui, "%s",
                  columns.count > 0 ? ":columns without a list restores the usual columns"
                                    : "showing the usual columns");
    }
}

static bool has_value(const struct message *m)
{
    return m != NULL && !m->is_marker && m->value.raw.size >= 0;
}

/* Returns the record whose fields are proposed as columns, or NULL. The cursor starts on the last
 * row, which is a marker in a transactional topic, and may be a tombstone. */
static const struct message *find_example(const struct view *v)
{
    const struct message *m = record_view_selected(v);
    for (size_t i = record_view_list(v)->count; i > 0 && !has_value(m); i--) {
        m = record_view_list(v)->items[i - 1].message;
    }
    return m;
}

const char *record_commands_format_columns(struct arena *arena, const struct object *o)
{
    const struct message *m = find_example(o->view);
    struct record_columns columns = record_view_list(o->view)->columns;
    LOCAL_BYTES(line);
    bytes_printf(&line, "columns ");
    if (columns.count == 0) {
        columns = record_columns_suggest(m != NULL ? m : &(struct message){0},
                                         PROMPT_MAX_BYTES - line.size);
    }
    record_columns_spell(&columns, &line);
    return arena_printf(arena, "%s ", (char *)line.data);
}

/* Gives `list` the marked topics of `v`, or those that `v` has searched. */
static void select_topics(struct record_list *list, const struct view *v)
{
    struct arena *arena = &list->query.arena;
    const struct record_list *before = record_view_list(v);
    size_t count = before != NULL ? (size_t)before->topic_count : v->table.row_count;
    list->topics = arena_array(arena, count, sizeof *list->topics);
    for (size_t i = 0; i < count; i++) {
        const char *name = before != NULL ? before->topics[i] : v->table.rows[i].id.name;
        if (before != NULL || row_selection_has(&v->table.marks, name, 0)) {
            list->topics[list->topic_count++] = arena_strdup(arena, name);
        }
    }
    record_list_restart(list);
}

/* A search covers all partitions unless it names one, because clients hash keys differently. */
void record_commands_search(struct ui *ui, const struct command_call *call)
{
    const char *line = call->text;
    const char *topic = require_topic(ui);
    struct query query;
    struct err_text error;
    if (topic == NULL) {
        return;
    }
    query_init(&query, topic, ANY_PARTITION);
    command_check_count(call->command, 0, &error);
    if (line[0] == '\0' || !query_parse(&query, line, ui->now_ms, &error)) {
        UI_WARN(ui, "%s", error.text);
        query_free(&query);
        return;
    }
    struct record_list *list = record_list_new(&query);
    if (str_equal(topic, MARKED_ARGUMENT)) {
        select_topics(list, ui_view(ui));
    }
    if (record_view_list(ui_view(ui)) != NULL &&
        query_is_search(&record_view_list(ui_view(ui))->query)) {
        view_stack_pop(ui);
    }
    open_list(ui, list);
}

void record_commands_preview(struct ui *ui, const char *topic, const struct message *m)
{
    if (record_view_may_produce(ui)) {
        view_stack_push(ui, &VIEW_TARGET(&view_draft, .topic = topic, .partition = m->partition,
                                         .arguments = m));
    }
}

void record_commands_produce(struct ui *ui, const struct command_call *call)
{
    const char *line = call->text;
    static const char *const names[] = {"key", "header", NULL};
    char topic[ACTION_TOPIC_BYTES];
    LOCAL_ARENA(arena);
    struct message m = {.key.raw = message_text_bytes(NULL),
                        .headers = arena_array(&arena, strlen(line) + 1, sizeof *m.headers)};
    const char *destination = arena_printf(&arena, "%.*s", (int)strcspn(line, " "), line);
    line += strlen(destination);
    line += strspn(line, " ");
    for (const char *name, *value;
         (name = query_next_assignment(&line, names, &arena, &value)) != NULL;) {
        if (strcmp(name, "key") == 0) {
            m.key.raw = message_text_bytes(value);
        } else {
            m.headers[m.header_count++] = message_parse_header(value);
        }
    }
    m.value.raw = message_text_bytes(line);
    if (line[0] == '\0' || strncmp(line, "--", 2) == 0) {
        UI_WARN(ui, "usage: produce TOPIC[-PARTITION] [key=K] [header=H=V]... VALUE");
    } else if (prompt_commands_resolve_name(ui, destination, topic, &m.partition)) {
        record_commands_preview(ui, topic, &m);
    }
}

static const struct message *require_record(struct ui *ui)
{
    const struct message *m = record_view_selected(ui_view(ui));
    if (m == NULL || m->is_marker || record_view_is_draft(ui_view(ui))) {
        UI_INFORM(ui, "select a record in the messages view first");
        return NULL;
    }
    return m;
}

void record_commands_republish(struct ui *ui, const struct command_call *call)
{
    const char *destination = call->text;
    char topic[ACTION_TOPIC_BYTES];
    const struct message *original = require_record(ui);
    if (original == NULL) {
        return;
    }
    struct message copy = *original;
    copy.projection.size = 0;
    if (destination[0] == '\0') {
        record_commands_preview(ui, record_view_topic(ui_view(ui)), &copy);
    } else if (prompt_commands_resolve_name(ui, destination, topic, &copy.partition)) {
        record_commands_preview(ui, topic, &copy);
    }
}

void record_commands_switch_format(struct ui *ui, UNUSED const struct object *o)
{
    struct view *v = ui_view(ui);
    record_view_ui(ui)->format =
        (enum record_format)((record_view_ui(ui)->format + 1) % RECORD_FORMAT_COUNT);
    ((struct record_view *)v->state)->format = record_view_ui(ui)->format;
    view_reload(v);
    UI_INFORM(ui, "format %s%s", record_format_name(record_view_ui(ui)->format),
              record_view_ui(ui)->format == RECORD_FORMAT_AUTO
                  ? ": detects JSON, text or binary for each record"
                  : "");
}

void record_commands_cancel(UNUSED struct ui *ui, const struct object *o)
{
    record_view_list(o->view)->cancelled = !record_view_list(o->view)->report.finished;
}

const char *record_commands_find_obstacle(const struct object *o)
{
    const struct message *m = record_view_selected(o->view);
    return m == NULL ? "select one record" : m->is_marker ? "it is a transaction marker" : NULL;
}

void record_commands_show_schema(struct ui *ui, UNUSED const struct command_call *call)
{
    const struct message *m = require_record(ui);
    if (m != NULL) {
        view_stack_push(ui, &VIEW_TARGET(&view_message, .topic = record_view_topic(ui_view(ui)),
                                         .partition = m->partition, .arguments = m));
        ((struct record_view *)ui_view(ui)->state)->schema.is_shown = true;
        view_reload(ui_view(ui));
    }
}

void record_commands_consume(struct ui *ui, const struct command_call *call)
{
    char topic[ACTION_TOPIC_BYTES];
    int32_t partition = ANY_PARTITION;
    LOCAL_ARENA(arena);
    struct options o;
    struct query q;
    struct err_text why;
    /* An expression has spaces, so it is the rest of the line. */
    const char *jq = query_find_jq(call->text);
    struct command_call before_jq = *call;
    while (before_jq.count > 0 &&
           call->words[before_jq.count - 1] - call->words[0] >= jq - call->text) {
        before_jq.count--;
    }
    if (options_parse_prompt(&before_jq, &arena, &o, &why) != ERR_NONE) {
        UI_WARN(ui, "%s", TEXT_SAFE(why.text));
        return;
    }
    if (topic_consume_has_several(&o)) {
        UI_WARN(ui, "a search of several topics works only in a shell");
        return;
    }
    if (!prompt_commands_resolve_name(ui, o.words[0], topic, &partition)) {
        return;
    }
    struct record_columns columns;
    if (!record_columns_parse(text_or(o.list.columns, ""), &columns, &why)) {
        UI_WARN(ui, "--columns: %s", why.text);
        return;
    }
    query_init(&q, topic, partition);
    if (topic_consume_set_partition(o.own, &q, &why) &&
        topic_consume_add_conditions(o.own, &q, &why) && query_parse(&q, jq, ui->now_ms, &why)) {
        open_list(ui, record_list_new(&q));
        if (columns.count > 0) {
            show_columns(ui, &columns);
        }
        /* The advice for a stalled group has this option, and must work at the prompt too. */
        if (record_options_of(&o)->limit > 0) {
            UI_INFORM(ui, "--limit applies only in a shell; this list continues past it");
        }
    } else {
        UI_WARN(ui, "%s", TEXT_SAFE(why.text));
        query_free(&q);
    }
}
