/* Every cluster that the console knows by name. Enter goes there. */
#include "console/ui/views/view.h"

static void name_value(const struct row *row, struct cell *c)
{
    const struct view_context *x = row->item;
    cell_text(c, x->name);
}

static void verdict_value(const struct row *row, struct cell *c)
{
    const struct view_context *x = row->item;
    bool told = model_known(x->age_ms);
    cell_text(c, x->silent ? "no answer" : told ? model_verdict_name(x->verdict) : NULL);
    c->style = x->silent ? STYLE_CRITICAL : told ? view_severity_style(x->verdict) : STYLE_DIM;
}

static void age_value(const struct row *row, struct cell *c)
{
    const struct view_context *x = row->item;
    cell_number(c, x->age_ms);
    if (model_known(x->age_ms)) {
        text_age(x->age_ms, c->text);
    }
}

static void where_value(const struct row *row, struct cell *c)
{
    const struct view_context *x = row->item;
    cell_text(c, x->where);
}

static void why_value(const struct row *row, struct cell *c)
{
    const struct view_context *x = row->item;
    cell_text(c, x->why);
}

static const struct column columns[] = {
    {"context", 12, 0, TEXT_LEFT, 0, name_value},   {"verdict", 9, 0, TEXT_LEFT, 0, verdict_value},
    {"data age", 8, 0, TEXT_RIGHT, 0, age_value},   {"why", 20, 0, TEXT_LEFT, 1, why_value},
    {"asked at", 14, 0, TEXT_LEFT, 5, where_value},
};

static void load(struct view *v)
{
    for (int i = 0; v->contexts != NULL && i < v->contexts->count; i++) {
        const struct view_context *x = &v->contexts->items[i];
        table_add(&v->table, (struct row){{x->name, 0}, x, v});
    }
}

static bool wrong(const struct row *row)
{
    const struct view_context *x = row->item;
    return x->silent || x->verdict != MODEL_VERDICT_OK;
}

static bool head(const struct view *v, int index, struct cell *line)
{
    if (index > 0 || (v->contexts != NULL && v->contexts->count > 0)) {
        return false;
    }
    text_add(line->text, "%s",
             v->contexts == NULL ? "reading console.ini"
                                 : "no clusters have names: ~/.config/barnabas/console.ini gives "
                                   "them, as [prod], bootstrap.servers = HOST:PORT");
    return true;
}

const struct view_ops view_contexts = {
    .name = "contexts",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 0,
    .load = load,
    .wrong = wrong,
    .head = head,
};
