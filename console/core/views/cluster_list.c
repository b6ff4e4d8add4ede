/* The cluster list (the ":contexts" command), which shows the health of each cluster defined in
 * console.ini. Pressing Enter connects to the selected cluster. */
#include "console/core/term/column.h"
#include "console/core/views/view.h"

static void health_value(const struct row *row, struct cell *c)
{
    const struct view_context *x = row->item;
    bool has_data = model_known(x->age_ms);
    cell_text(c, x->unreachable ? "no answer" : has_data ? model_health_name(x->health) : NULL);
    c->style = x->unreachable ? STYLE_CRITICAL
               : has_data     ? view_severity_style(x->health)
                              : STYLE_DIM;
}

static const struct column columns[] = {
    {"context", 12, 0, TEXT_LEFT, 0, SHOW(view_context, name, TEXT)},
    {"health", 9, 0, TEXT_LEFT, 0, .value = health_value},
    {"data age", 8, 0, TEXT_RIGHT, 0, SHOW(view_context, age_ms, DURATION)},
    {"problem", 20, 0, TEXT_LEFT, 1, SHOW(view_context, problem, TEXT)},
    {"bootstrap", 14, 0, TEXT_LEFT, 5, SHOW(view_context, bootstrap, TEXT)},
};

static void load(struct view *v)
{
    for (int i = 0; v->contexts != NULL && i < v->contexts->count; i++) {
        const struct view_context *x = &v->contexts->items[i];
        table_add(&v->table, (struct row){{x->name, 0}, x, v});
    }
}

DEFINE_ROW_TEST(has_problem, struct view_context, it->unreachable || it->health != MODEL_HEALTH_OK)

static void header_line(const struct view *v, struct view_head *h)
{
    if (v->contexts == NULL) {
        view_head_text(h, STYLE_NORMAL, "reading console.ini");
    } else if (v->contexts->count == 0) {
        view_head_text(h, STYLE_NORMAL,
                       "no contexts defined; add a section such as [prod] with bootstrap.servers = "
                       "HOST:PORT to ~/.config/barnabas/console.ini");
    }
}

const struct view_ops view_contexts = {
    .name = "contexts",
    .rows = &object_context,
    .source = SOURCE_CONTEXTS,
    VIEW_COLUMNS(columns),
    .load = load,
    .has_problem = has_problem,
    .head = header_line,
};
