/* The views of Kafka Connect: the connectors, one connector, its offsets, and the plug-ins. */
#include "common/base/utf8.h"
#include "console/core/term/column.h"
#include "console/core/views/view.h"
#include "console/features/connect/facts.h"

enum { SINK_LAG_PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS };
#define CONNECT_VIEW(other) .parts = 1u << MODEL_CONNECT | (other), .rows_from = MODEL_CONNECT

static enum style style_of(enum connect_state state)
{
    return state == CONNECT_RUNNING  ? STYLE_GOOD
           : state == CONNECT_FAILED ? STYLE_WARNING
                                     : STYLE_NOTICE;
}

static void style_state(const struct row *row, struct cell *c)
{
    const struct model_connector *connector = row->item;
    c->style = connector->last_seen_ms != 0 ? STYLE_DIM
                                            : style_of(connector_worst_status(connector)->state);
}

static void add_task_count(const struct row *row, struct cell *c)
{
    text_add(c->text, "/%d", ((const struct model_connector *)row->item)->task_count);
}

static const struct column columns[] = {
    {FIELD(connector, "connector"), 12, 0, TEXT_NAME, 0},
    {FIELD(connector, "type"), 6, 0, TEXT_LEFT, 2},
    {FIELD(connector, "state"), 7, 0, TEXT_LEFT, 0, style_state},
    {FIELD(connector, "running_tasks"), 5, 0, TEXT_RIGHT, 0, add_task_count},
    {FIELD(connector, "lag"), 5, 0, TEXT_RIGHT, 1},
    {FIELD(connector, "topics"), 8, 30, TEXT_LEFT, 4},
    {FIELD(connector, "status.worker"), 8, 24, TEXT_LEFT, 5},
    {FIELD(connector, "cause"), 12, 50, TEXT_LEFT, 2},
};

static void load(struct view *v)
{
    FOR_EACH_CONNECTOR(c, v->model) {
        if ((v->scope.topic == NULL || connector_uses_topic(c, v->scope.topic)) &&
            (v->scope.reason == MODEL_REASON_NONE ||
             connector_worst_status(c)->state == CONNECT_FAILED)) {
            table_add(&v->table, (struct row){{c->id, 0}, c, v->model});
        }
    }
}

static bool has_problem(const struct row *row)
{
    const struct model_connector *c = row->item;
    return c->last_seen_ms != 0 || connector_worst_status(c)->state > CONNECT_STOPPED;
}

DEFINE_RANK(rank_row, void, has_problem(row), MODEL_NONE)

const struct view_ops view_connectors = {
    .name = "connectors",
    .rows = OBJECT_CONNECTOR,
    .pane = PANE_OPENED_VIEW,
    .fields = &connector_fields,
    VIEW_COLUMNS(columns),
    CONNECT_VIEW(SINK_LAG_PARTS),
    .load = load,
    .has_problem = has_problem,
    .rank = rank_row,
    .opens = VIEW_CONNECTOR,
};

struct line {
    const char *text;
    enum style style;
};

static void show_line(const struct row *row, struct cell *c)
{
    const struct line *line = row->item;
    cell_styled(c, line->style, line->text);
}

static const struct column line_columns[] = {
    {"name", 8, 40, TEXT_LEFT, 0, .value = view_show_name},
    {"value", 30, 0, TEXT_LEFT, 0, .value = show_line},
};

/* Adds a row for each line of `text`, which may be NULL, and for what does not fit in a cell. */
static void add_lines(struct view *v, const char *name, enum style style, const char *text)
{
    for (name = arena_strdup(&v->arena, name); text != NULL; name = "") {
        int tabs = (int)MIN(strspn(text, "\t"), 4);
        text += tabs;
        int size = (int)utf8_prefix_size(text, strcspn(text, "\r\n"), TEXT_MAX / 2);
        struct line line = {arena_printf(&v->arena, "%*s%.*s", 2 * tabs, "", size, text), style};
        table_add(&v->table, (struct row){{name, (int64_t)v->table.row_count},
                                          arena_dup(&v->arena, &line, sizeof line),
                                          v->model});
        text += size + (int)strspn(text + size, "\r\n");
        text = *text != '\0' ? text : NULL;
    }
}

static void add_status(struct view *v, const char *name, const struct connect_status *s)
{
    add_lines(v, name, style_of(s->state),
              TEXT_FORMAT("%s on %s", connect_state_names[s->state],
                          s->worker != NULL ? s->worker : "no worker"));
    add_lines(v, "", STYLE_WARNING, s->cause);
}

static void load_connector(struct view *v)
{
    const struct model_connector *c = connector_find(v->model, v->scope.connector);
    if (c == NULL) {
        return;
    }
    if (c->last_seen_ms != 0) {
        add_lines(
            v, "last seen", STYLE_WARNING,
            TEXT_FORMAT("%s ago", TEXT_AGE(MAX(model_now_ms(v->model) - c->last_seen_ms, 0))));
    }
    add_status(v, "connector", &c->status);
    FOR_EACH(task, c->tasks, c->task_count) {
        add_status(v, TEXT_FORMAT("task %d", (int)task->task), task);
    }
    add_lines(v, c->type, STYLE_NORMAL, c->class_name);
    if (c->group != NULL) {
        struct cell lag = {0};
        struct column column = view_column(&view_connectors, "lag", 0);
        column_fill(&column, v->model, &(struct row){.item = c}, &lag);
        add_lines(v, "group", STYLE_NORMAL,
                  TEXT_FORMAT("%s, lag %s", c->group, text_group_digits(lag.text)));
    }
    FOR_EACH(t, c->topics, c->topic_count) {
        const char *verb = c->group != NULL ? "reads" : "writes";
        add_lines(v, t == c->topics ? verb : "", STYLE_NORMAL, t->name);
    }
    FOR_EACH(s, c->config, c->config_count) {
        LOCAL_ARENA(arena);
        add_lines(v, s == c->config ? "config" : "", STYLE_NORMAL,
                  arena_printf(&arena, "%s=%s", s->name, s->value != NULL ? s->value : "(null)"));
    }
    const char *previous = c->status.trace;
    add_lines(v, "trace", STYLE_NORMAL, previous);
    FOR_EACH(task, c->tasks, c->task_count) {
        if (task->trace != NULL) {
            add_lines(v, TEXT_FORMAT("trace %d", (int)task->task), STYLE_NORMAL,
                      str_equal(task->trace, previous) ? "(the same)" : task->trace);
            previous = task->trace;
        }
    }
}

static void head(const struct view *v, struct view_head *out)
{
    const struct model_connect *all = connect_of(v->model);
    if (v->model->is_recorded) {
        view_head_text(out, STYLE_DIM, "recordings omit configs, offsets and plug-ins");
    } else if (v->id == VIEW_CONNECTOR_OFFSETS &&
               ARRAY_ANY(o, all->offsets, v->table.row_count, o->offset == NULL)) {
        view_head_text(out, STYLE_WARNING,
                       "the REST API cannot read or change the offsets that are shown as unknown");
    }
}

static bool open_offsets(const struct view *v, UNUSED const struct row *row, struct view_target *to)
{
    *to = VIEW_TARGET(VIEW_CONNECTOR_OFFSETS, .connector = v->scope.connector);
    return true;
}

static void find_setting(const struct view *v, const struct row *row, struct view_assignment *out)
{
    const struct model_connector *c = connector_find(v->model, v->scope.connector);
    const struct line *line = row->item;
    ASSERT(c != NULL);
    FOR_EACH(s, c->config, c->config_count) {
        if (starts_with(line->text, TEXT_FORMAT("%s=", s->name))) {
            *out = (struct view_assignment){"alter", s->name, s->value};
        }
    }
}

const struct view_ops view_connector = {
    .name = "connector",
    .object = OBJECT_CONNECTOR,
    .tab = VIEW_CONNECTORS,
    .pane = PANE_FULL_VALUE,
    VIEW_COLUMNS(line_columns),
    CONNECT_VIEW(SINK_LAG_PARTS),
    .load = load_connector,
    .find_assignment = find_setting,
    .head = head,
    .open = open_offsets,
};

static const struct column offset_columns[] = {
    {FIELD(connect_offset, "partition"), 16, 0, TEXT_LEFT, 0},
    {FIELD(connect_offset, "offset"), 16, 0, TEXT_LEFT, 0},
};

static void load_offsets(struct view *v)
{
    const struct model_connect *all = connect_of(v->model);
    FOR_EACH(o, all->offsets,
             str_equal(all->offsets_of, v->scope.connector) ? all->offset_count : 0) {
        table_add(&v->table, (struct row){{o->partition, 0}, o, v->model});
    }
}

static void find_offset(UNUSED const struct view *v, const struct row *row,
                        struct view_assignment *out)
{
    const struct connect_offset *o = row->item;
    *out = (struct view_assignment){"reset", o->partition, o->offset};
}

const struct view_ops view_connector_offsets = {
    .name = "connector-offsets",
    .object = OBJECT_CONNECTOR,
    .tab = VIEW_CONNECTORS,
    .pane = PANE_FULL_VALUE,
    .fields = &connect_offset_fields,
    VIEW_COLUMNS(offset_columns),
    CONNECT_VIEW(0),
    .load = load_offsets,
    .find_assignment = find_offset,
    .head = head,
};

static const struct column plugin_columns[] = {
    {FIELD(connect_plugin, "class"), 24, 0, TEXT_NAME, 0},
    {FIELD(connect_plugin, "type"), 6, 0, TEXT_LEFT, 0},
    {FIELD(connect_plugin, "version"), 7, 0, TEXT_LEFT, 1},
    {FIELD(connect_plugin, "cluster"), 7, 0, TEXT_LEFT, 2},
};

static void load_plugins(struct view *v)
{
    const struct model_connect *all = connect_of(v->model);
    FOR_EACH(p, all->plugins, all->plugin_count) {
        table_add(&v->table, (struct row){{p->class_name, p - all->plugins}, p, v->model});
    }
}

const struct view_ops view_connector_plugins = {
    .name = "connector-plugins",
    .tab = VIEW_CONNECTORS,
    .fields = &connect_plugin_fields,
    VIEW_COLUMNS(plugin_columns),
    CONNECT_VIEW(0),
    .load = load_plugins,
    .head = head,
};
