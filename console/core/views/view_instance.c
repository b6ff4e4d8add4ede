/* An open view: its rows and its title, and the functions that the views share. */
#include "console/core/views/view.h"

#include "console/core/health/health.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/text/causes.h"

bool view_target_has_partition(const struct view_target *t)
{
    const struct object_kind *kind = t->ops->object;
    return t->topic != NULL && t->partition != ANY_PARTITION &&
           (t->ops->source == SOURCE_HISTORY || (kind != NULL && kind->number == NUMBER_PARTITION));
}

struct view *view_new(const struct view_target *to)
{
    struct view *v = mem_zalloc(sizeof *v);
    v->ops = to->ops;
    v->scope = *to;
    struct view_target *s = &v->scope;
    const char **names[] = {&s->topic, &s->group,   &s->directory,  &s->client,
                            &s->name,  &s->command, &s->events.user};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        *names[i] = arena_strdup_or_null(&v->scope_arena, *names[i]);
    }
    const char **words = arena_array(&v->scope_arena, (size_t)s->word_count + 1, sizeof *words);
    for (int i = 0; i < s->word_count; i++) {
        words[i] = arena_strdup(&v->scope_arena, s->words[i]);
    }
    s->words = words;
    s->arguments = NULL;
    table_init(&v->table, v->ops->columns, v->ops->column_count);
    v->table.fields = v->ops->fields;
    v->pane_order = mem_zalloc(sizeof *v->pane_order);
    if (v->ops->state_size > 0) {
        v->state = arena_alloc(&v->scope_arena, v->ops->state_size);
    }
    if (v->ops->create != NULL) {
        v->ops->create(v, to->arguments);
    }
    return v;
}

struct view *view_new_pane(const struct view *parent, const struct view_target *to)
{
    struct view *v = view_new(to);
    v->is_on_screen = true;
    v->hide_internal = parent->hide_internal;
    v->table.order = *parent->pane_order;
    view_show(v, parent->model);
    *parent->pane_order = v->table.order;
    v->table.order = (struct row_order){0};
    return v;
}

static void free_row_data(struct view *v)
{
    MEM_FREE_AND_NULL(v->extra);
    v->summary = NULL;
    arena_free(&v->arena);
}

void view_free(struct view *v)
{
    if (v == NULL) {
        return;
    }
    table_free(&v->table);
    row_order_clear(v->pane_order);
    mem_free(v->pane_order);
    model_unref(v->model);
    free_row_data(v);
    if (v->ops->destroy != NULL) {
        v->ops->destroy(v);
    }
    arena_free(&v->scope_arena);
    mem_free(v);
}

static void keep_object(void *ctx, struct cause_object object)
{
    struct view *v = ctx;
    if (object.kind == v->ops->cause_kind) {
        row_selection_set(&v->table.also_kept, object.name, object.number, true);
    }
}

static void remove_graphs(struct table *t)
{
    for (int i = t->column_count - 1; i >= 0; i--) {
        if (t->columns[i].is_graph) {
            ARRAY_REMOVE(t->columns, t->column_count, i, 1);
        }
    }
}

static void load_rows(struct view *v)
{
    struct table *t = &v->table;
    FOR_EACH_EXTENSION(x, v->ops, add_columns) {
        if (t->declared == v->ops->columns) {
            (*x)->add_columns(v);
        }
    }
    v->ops->load(v);
    FOR_EACH_EXTENSION(x, v->ops, hides_row) {
        size_t count = 0;
        FOR_EACH(row, t->rows, t->row_count) {
            if (!(*x)->hides_row(v, row)) {
                t->rows[count++] = *row;
            }
        }
        t->row_count = count;
    }
}

bool view_find_problem(const struct view_ops *ops, const struct row *row, bool is_idle, char *out)
{
    const struct view_extension *last = NULL;
    FOR_EACH_EXTENSION(x, ops, find_problem) {
        if ((!is_idle || (*x)->affects_idle_rows) && (*x)->find_problem(row, NULL)) {
            last = *x;
        }
    }
    return last != NULL && (out == NULL || last->find_problem(row, out));
}

void view_reload(struct view *v)
{
    const struct view_section *section = v->is_on_screen ? NULL : v->scope.section;
    if (section != NULL && v->table.declared != section->columns) {
        table_set_columns(&v->table, section->columns, section->column_count);
        v->table.fields = section->fields;
    }
    v->table.rank = v->is_on_screen ? v->ops->rank : NULL;
    table_begin(&v->table);
    v->table.model = v->model;
    v->table.keep = v->problems_only ? v->ops->has_problem : NULL;
    row_selection_clear(&v->table.also_kept);
    if (v->problems_only && v->model != NULL) {
        model_visit_cause_objects(v->model, keep_object, v);
    }
    free_row_data(v);
    if (v->model != NULL || v->ops->parts == 0) {
        load_rows(v);
    }
    if (!v->is_on_screen) {
        remove_graphs(&v->table);
    }
    table_end(&v->table);
}

struct view_section view_target_section(const struct view_target *t)
{
    const struct view_ops *ops = t->ops;
    return t->section != NULL ? *t->section
                              : (struct view_section){ops->name,
                                                      ops->rows,
                                                      ops->columns,
                                                      ops->column_count,
                                                      ops->fields,
                                                      ops->parts,
                                                      .rows_from = ops->rows_from};
}

bool view_shows_section(const struct view *v, const struct view_section *section)
{
    return v->scope.section == section || v->scope.section == NULL;
}

enum err view_filter(struct view *v, const char *expression, struct err_text *text)
{
    enum err e = table_filter(&v->table, expression, text);
    if (v->ops->source == SOURCE_GRAMMAR) {
        view_reload(v);
    }
    return e;
}

void view_show(struct view *v, const struct model *m)
{
    const struct model *before = v->model;
    v->model = m == NULL ? NULL : model_ref(m);
    v->table.stale =
        m != NULL && (m->unreachable_ms != 0 || model_quorum_is_lost(m)) && v->ops->parts != 0;
    v->table.model = m;
    if (v->ops->source != SOURCE_EXTERNAL || v->table.row_count == 0) {
        view_reload(v);
    }
    model_unref(before);
}

void view_release_snapshot(struct view *v)
{
    table_release_rows(&v->table);
    free_row_data(v);
    model_unref(v->model);
    v->table.model = v->model = NULL;
}

/* If the rows are sorted by a column, its arrow says so, and the counts are 0. */
static void add_order(const struct table *t, char out[TEXT_MAX])
{
    int64_t problems = (int64_t)t->order.problem_count;
    if (problems > 0 && t->shown_count < t->row_count) {
        text_add(out, " (problems first)");
    } else if (problems > 0) {
        text_add(out, " (%s problem%s%s)", TEXT_COUNT(problems), text_plural(problems),
                 t->order.busy_count > 0 ? ", then busiest" : " first");
    } else if (t->order.busy_count > 0) {
        text_add(out, " (busiest first)");
    }
}

static const char *name_of(const struct view *v)
{
    return object_selected(v, OBJECT_OF_VIEW).kind == &object_topic ? "topic"
           : v->scope.section != NULL ? v->scope.section->name
                                      : text_or(v->ops->title, v->ops->name);
}

char *view_title(const struct view *v, char out[TEXT_MAX])
{
    out[0] = '\0';
    if (v->scope.reason != MODEL_REASON_NONE) {
        text_add(out, "%s ", model_reason_name(v->scope.reason));
    }
    text_add(out, "%s", v->scope.command != NULL ? TEXT_SAFE(v->scope.command) : name_of(v));
    if (v->scope.topic != NULL) {
        text_add(out, "%s %s", v->ops->object == &object_partition ? "" : " of",
                 TEXT_SAFE(v->scope.topic));
    }
    if (view_target_has_partition(&v->scope)) {
        text_add(out, "-%d", (int)v->scope.partition);
    }
    const struct view_target *s = &v->scope;
    const char *const parts[][2] = {{v->ops->object != &object_group ? "of group " : "", s->group},
                                    {"", v->ops->rows == &object_topic ? s->words[0] : NULL},
                                    {"", s->client},
                                    {"in ", s->directory},
                                    {"of user ", s->events.user},
                                    {text_or(v->ops->name_prefix, ""), s->name}};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        if (parts[i][1] != NULL) {
            text_add(out, " %s%s", parts[i][0], TEXT_SAFE(parts[i][1]));
        }
    }
    if (v->scope.broker != MODEL_NO_BROKER) {
        text_add(out, " %s broker %d", s->is_leader_only ? "led by" : "on", (int)v->scope.broker);
    }
    if (s->has_pair) {
        text_add(out, " with leader %d%s", (int)s->pair.leader,
                 s->pair.follower == MODEL_NO_BROKER
                     ? ""
                     : TEXT_FORMAT(" and follower %d", (int)s->pair.follower));
    }
    if (v->problems_only) {
        text_add(out, ", problems only");
    }
    if (v->hide_internal) {
        text_add(out, ", without internal topics");
    }
    if (s->group == NULL && v->table.row_count > 1 && !v->problems_only) {
        add_order(&v->table, out);
    }
    return out;
}

void view_extend_head(const struct view_ops *ops, const struct view *v, struct view_head *h)
{
    FOR_EACH_EXTENSION(x, ops, head) {
        (*x)->head(v, h);
    }
}

struct view_head view_head_of(const struct view *v)
{
    struct view_head h = {0};
    if (v->model == NULL && v->ops->parts != 0) {
        return h;
    }
    if (v->ops->head != NULL) {
        v->ops->head(v, &h);
    }
    view_extend_head(v->ops, v, &h);
    return h;
}

struct view_head view_details_of(const struct view *v, const struct row *row)
{
    struct view_head h = {0};
    if (v->model != NULL) {
        v->ops->details(v, row, &h);
        h.lines[0].text[0] = (char)toupper((unsigned char)h.lines[0].text[0]);
    }
    return h;
}

bool view_add_age(struct cell *c, int64_t read_ms, const struct model *m)
{
    int64_t age_ms = model_now_ms(m) - read_ms;
    bool stale = read_ms != 0 && age_ms > MODEL_UNRESPONSIVE_MS;
    if (stale) {
        CELL_ADD(c, STYLE_WARNING, " (%s ago)", TEXT_AGE(age_ms));
    }
    return stale;
}

void view_show_backlog_trend(struct cell *c, const struct model_group *g)
{
    /* On this scale, a backlog of a few seconds' records does not look like a stall. */
    enum { SCALE_S = 30 };
    if (!g->muted && !group_is_idle(g)) {
        cell_sparkline(c, &g->recent_lags, MAX(g->rate_milli / 1000 * SCALE_S, 1));
    }
}

void view_warn_if_positive(UNUSED const struct row *row, struct cell *c)
{
    c->style = c->number > 0 ? STYLE_WARNING : c->style;
}

void view_dim_zero(UNUSED const struct row *row, struct cell *c)
{
    c->style = c->number == 0 ? STYLE_DIM : c->style;
}

void view_show_name(const struct row *row, struct cell *c)
{
    cell_text(c, row->id.name);
}

const void *view_row_owner(const struct row *row)
{
    return row->owner;
}

struct column view_column(const struct view_ops *ops, const char *title, int rank)
{
    for (int i = 0; i < ops->column_count; i++) {
        struct column column = column_bind(ops->columns[i]);
        if (strcmp(column.title, title) == 0) {
            int limit = column.align == TEXT_LEFT ? 8 : 12;
            column.min_cells = MIN(column.min_cells, limit);
            column.rank = rank;
            return column;
        }
    }
    UNREACHABLE("the view has no column with this title");
}

void view_insert_columns(struct view *v, const char *after, const struct column *added, int count)
{
    struct table *t = &v->table;
    const char *title = column_bind(*added).title;
    int at = 0;
    if (ARRAY_ANY(c, t->columns, t->column_count, strcmp(c->title, title) == 0)) {
        return;
    }
    ASSERT(t->column_count + count <= TABLE_MAX_COLUMNS);
    while (after != NULL && strcmp(t->columns[at++].title, after) != 0) {
        ASSERT(at < t->column_count);
    }
    memmove(&t->columns[at + count], &t->columns[at],
            (size_t)(t->column_count - at) * sizeof *added);
    for (int i = 0; i < count; i++) {
        t->columns[at + i] = column_bind(added[i]);
    }
    t->sort_column += t->sort_column >= at ? count : 0;
    t->column_count += count;
    memset(t->content, 0, sizeof t->content);
}

const char *view_trend_arrow(enum model_trend trend)
{
    return trend == MODEL_GROWING     ? glyph(GLYPH_GROWING)
           : trend == MODEL_SHRINKING ? glyph(GLYPH_SHRINKING)
                                      : "";
}

enum style view_progress_style(enum model_progress progress)
{
    if (progress <= MODEL_KEEPS_UP) {
        return progress == MODEL_KEEPS_UP ? STYLE_GOOD : STYLE_NORMAL;
    }
    return STYLE_NOTICE;
}

enum style view_severity_style(enum model_health severity)
{
    return severity == MODEL_HEALTH_OK         ? STYLE_GOOD
           : severity == MODEL_HEALTH_CRITICAL ? STYLE_CRITICAL
                                               : STYLE_WARNING;
}

enum style view_cause_style(enum model_health severity)
{
    return severity == MODEL_HEALTH_OK ? STYLE_NOTICE : view_severity_style(severity);
}

enum style view_fault_style(enum model_fault fault)
{
    if (fault == MODEL_HEALTHY) {
        return STYLE_NORMAL;
    }
    return fault <= MODEL_UNDER_REPLICATED ? STYLE_WARNING : STYLE_CRITICAL;
}

bool view_opens_rows(const struct view *v)
{
    return v->ops->open != NULL || v->ops->opens != NULL;
}

bool view_open_row(const struct view *v, const struct row *row, struct view_target *to)
{
    *to = VIEW_TARGET(v->ops->opens != NULL ? view_named(v->ops->opens) : NULL);
    if (v->ops->open != NULL) {
        return v->ops->open(v, row, to);
    }
    object_limit_target(&(struct object){v->ops->rows, row->id.name, row->id.number, .view = v},
                        to);
    return view_opens_rows(v);
}
