/* The views of Kafka Connect: the connectors, one connector, its offsets, and the plug-ins. */
#include "common/base/utf8.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/feature.h"
#include "console/core/poller/services.h"
#include "console/core/term/column.h"
#include "console/core/text/secret_text.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/row_actions.h"
#include "console/core/views/pane.h"
#include "console/core/views/view.h"
#include "console/features/connect/facts.h"
#include "console/features/connect/screens.h"

enum { SINK_LAG_PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS };
#define CONNECT_VIEW(other)                                                                        \
    .parts = 1u << MODEL_CONNECT | (other), .rows_from = MODEL_CONNECT, .check_target = check_target

const struct object_kind object_connector = {NAME_OWN, .placeholder = "CONNECTOR"};

/* A value of a connector that a row shows, and the verb of the command that sets it. */
struct assignment {
    const char *verb;
    const char *name;
    const char *value;
};

static enum err check_target(const struct view_target *t, const struct model *m,
                             struct err_text *text)
{
    if (m->is_recorded &&
        (t->ops == &view_connector_offsets || t->ops == &view_connector_plugins)) {
        return ERR_FAIL(text, ERR_UNSUPPORTED,
                        "recordings omit the offsets and plug-ins of Kafka Connect");
    }
    if (t->name == NULL || connector_find(m, t->name) != NULL) {
        return ERR_NONE;
    }
    bool is_listed = m->parts[MODEL_CONNECT].read_ms != 0;
    return ERR_FAIL(text, is_listed ? ERR_NOT_FOUND : ERR_IO, "connector %.255s: %s", t->name,
                    is_listed ? "not found" : "the connectors could not be listed");
}

static void poll_view(struct view_poll *p)
{
    const struct view_target *t = p->target;
    struct poll_scope *scope = p->scope;
    struct err_text why;
    scope->service_subject = t->name == NULL ? NULL : mem_strdup(t->name);
    scope->service_detail = t->ops == &view_connector           ? CONNECT_CONFIG
                            : t->ops == &view_connector_offsets ? CONNECT_OFFSETS
                            : t->ops == &view_connector_plugins ? CONNECT_PLUGINS
                                                                : SERVICE_TOPICS;
    if (p->shell != NULL && p->connection != NULL) {
        scope->services = p->connection->settings;
        if (!services_are_configured(scope->services, t->name, &why)) {
            p->error = why;
        }
    }
}

#define CONNECT_LISTING(...) LISTING(.works_without_brokers = true, .poll = poll_view, __VA_ARGS__)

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
    .position = 150,
    .is_kept = true,
    .rows = &object_connector,
    .pane = pane_opened_view,
    .fields = &connector_fields,
    VIEW_COLUMNS(columns),
    CONNECT_VIEW(SINK_LAG_PARTS),
    .load = load,
    .has_problem = has_problem,
    .rank = rank_row,
    .opens = "connector",
    CONNECT_LISTING(.needs = NEEDS_GROUPS),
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
    const struct model_connector *c = connector_find(v->model, v->scope.name);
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
    } else if (v->ops == &view_connector_offsets &&
               ARRAY_ANY(o, all->offsets, v->table.row_count, o->offset == NULL)) {
        view_head_text(out, STYLE_WARNING,
                       "the REST API cannot read or change the offsets that are shown as unknown");
    }
}

static bool open_offsets(const struct view *v, UNUSED const struct row *row, struct view_target *to)
{
    *to = VIEW_TARGET(&view_connector_offsets, .name = v->scope.name);
    return true;
}

static void find_setting(const struct view *v, const struct row *row, struct assignment *out)
{
    const struct model_connector *c = connector_find(v->model, v->scope.name);
    const struct line *line = row->item;
    ASSERT(c != NULL);
    FOR_EACH(s, c->config, c->config_count) {
        if (starts_with(line->text, TEXT_FORMAT("%s=", s->name))) {
            *out = (struct assignment){"alter", s->name, s->value};
        }
    }
}

static struct json_t *connector_json(const struct view *v)
{
    return json_of_struct(&connector_fields, v->model, v->model,
                          connector_find(v->model, v->scope.name));
}

const struct view_ops view_connector = {
    .name = "connector",
    .position = 370,
    .object = &object_connector,
    .tab = "connectors",
    .pane = pane_full_value,
    VIEW_COLUMNS(line_columns),
    CONNECT_VIEW(SINK_LAG_PARTS),
    .load = load_connector,
    .head = head,
    .open = open_offsets,
    CONNECT_LISTING(.json = connector_json, .csv_fields = &connector_fields),
};

static const struct column offset_columns[] = {
    {FIELD(connect_offset, "partition"), 16, 0, TEXT_LEFT, 0},
    {FIELD(connect_offset, "offset"), 16, 0, TEXT_LEFT, 0},
};

static void load_offsets(struct view *v)
{
    const struct model_connect *all = connect_of(v->model);
    FOR_EACH(o, all->offsets, str_equal(all->offsets_of, v->scope.name) ? all->offset_count : 0) {
        table_add(&v->table, (struct row){{o->partition, 0}, o, v->model});
    }
}

static void find_offset(const struct row *row, struct assignment *out)
{
    const struct connect_offset *o = row->item;
    *out = (struct assignment){"reset", o->partition, o->offset};
}

const struct view_ops view_connector_offsets = {
    .name = "connector-offsets",
    .position = 380,
    .object = &object_connector,
    .tab = "connectors",
    .pane = pane_full_value,
    .fields = &connect_offset_fields,
    VIEW_COLUMNS(offset_columns),
    CONNECT_VIEW(0),
    .load = load_offsets,
    .head = head,
    CONNECT_LISTING(),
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
    .position = 390,
    .tab = "connectors",
    .fields = &connect_plugin_fields,
    VIEW_COLUMNS(plugin_columns),
    CONNECT_VIEW(0),
    .load = load_plugins,
    .head = head,
    CONNECT_LISTING(),
};

/* Adds the selected setting or offset, if there is one. It omits a masked or unprintable value. */
const char *connect_format_edit(struct arena *arena, const struct object *o)
{
    const struct view *v = o->view;
    const struct row *row = object_selected(v, OBJECT_OF_ROW).row;
    struct assignment a = {.verb = "alter"};
    if (row != NULL && v->ops == &view_connector) {
        find_setting(v, row, &a);
    } else if (row != NULL && v->ops == &view_connector_offsets) {
        find_offset(row, &a);
    }
    const char *line =
        arena_printf(arena, "connector %s %s %s%s", a.verb, command_quote(arena, o->name),
                     a.name == NULL ? "" : command_quote(arena, a.name), a.name == NULL ? "" : "=");
    bool is_shown = a.value != NULL && strstr(a.value, SECRET_TEXT_MASK) == NULL &&
                    str_equal(a.value, TEXT_SAFE(a.value));
    return is_shown ? row_actions_append_value(arena, line, a.value) : line;
}

/* Puts asterisks in place of each value that has a secret or replaces a masked one. */
void connect_mask_prompt(const struct view *v, const struct command_words *w, char *text)
{
    LOCAL_ARENA(arena);
    const struct model_connector *c =
        v->model == NULL || v->scope.name == NULL ? NULL : connector_find(v->model, v->scope.name);
    for (int i = 1; i < w->count && strstr(text, "connector") != NULL; i++) {
        char *value = arena_strdup(&arena, w->words[i]);
        const char *key = strsep(&value, "=");
        char *equals = strchr(text + (w->words[i] - w->copy), '=');
        size_t end = i + 1 < w->count ? (size_t)(w->words[i + 1] - w->copy) - 1 : strlen(text);
        if (value != NULL && equals != NULL &&
            (w->is_truncated || secret_text_mask(&arena, key, value) != value ||
             (c != NULL &&
              ARRAY_ANY(s, c->config, c->config_count,
                        str_equal(s->name, key) && str_equal(s->value, SECRET_TEXT_MASK))))) {
            memset(equals + 1, '*', end - MIN(end, (size_t)(equals + 1 - text)));
        }
    }
}

static const char *name_at(const struct model *m, int index)
{
    return index < connect_of(m)->connector_count ? connect_of(m)->connectors[index].id : NULL;
}

const struct finder_source connect_finder = {"connector", "show its tasks and config", name_at};
