/* The features view: the cluster's feature levels (KIP-584), and those that one broker supports. */
#include "console/ui/views/view.h"

static void name_value(const struct row *row, struct cell *c)
{
    cell_text(c, row->id.name);
}

static void level_value(const struct row *row, struct cell *c)
{
    const struct model_feature *f = row->item;
    cell_number(c, f->level);
    c->style = f->level < f->max_level ? STYLE_EMPHASIS : STYLE_NORMAL;
}

static void min_value(const struct row *row, struct cell *c)
{
    cell_number(c, ((const struct model_feature *)row->item)->min_level);
}

static void max_value(const struct row *row, struct cell *c)
{
    cell_number(c, ((const struct model_feature *)row->item)->max_level);
}

static const struct column columns[] = {
    {"feature", 16, 60, TEXT_LEFT, 0, name_value},
    {"level", 5, 0, TEXT_RIGHT, 0, level_value},
    {"min supported", 13, 0, TEXT_RIGHT, 1, min_value},
    {"max supported", 13, 0, TEXT_RIGHT, 0, max_value},
};

static void load(struct view *v)
{
    for (int i = 0; i < v->model->feature_count; i++) {
        const struct model_feature *f = &v->model->features[i];
        table_add(&v->table, (struct row){{f->name, 0}, f, v->model});
    }
}

static bool header_line(const struct view *v, int index, struct cell *line)
{
    const char *error = v->model->parts[MODEL_SETTINGS].error;
    cell_text(line, error != NULL ? error : "waiting for the feature levels");
    return index == 0 && v->model->features_read_ms == 0;
}

const struct view_ops view_features = {
    .name = "features",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_SETTINGS,
    .load = load,
    .head = header_line,
};
