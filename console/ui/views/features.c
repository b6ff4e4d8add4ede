/* The features view: the cluster's feature levels (KIP-584), and those that one broker supports. */
#include "console/term/column.h"
#include "console/ui/views/view.h"

DEFINE_STYLE(style_level, struct model_feature,
             it->level < it->max_level ? STYLE_EMPHASIS : STYLE_NORMAL)

static const struct column columns[] = {
    {FIELD(feature, "name"), 16, 60, TEXT_LEFT, 0},
    {FIELD(feature, "level"), 5, 0, TEXT_RIGHT, 0, style_level},
    {FIELD(feature, "min_level"), 13, 0, TEXT_RIGHT, 1},
    {FIELD(feature, "max_level"), 13, 0, TEXT_RIGHT, 0},
};

static void load(struct view *v)
{
    FOR_EACH(f, v->model->features, v->model->feature_count) {
        table_add(&v->table, (struct row){{f->name, 0}, f, v->model});
    }
}

static void header_line(const struct view *v, struct view_head *h)
{
    const char *error = v->model->parts[MODEL_SETTINGS].error;
    if (v->model->features_read_ms == 0) {
        view_head_text(h, STYLE_NORMAL, text_or(error, "waiting for the feature levels"));
    }
}

const struct view_ops view_features = {
    .name = "features",
    .tab = VIEW_CONFIGS,
    .rows = OBJECT_FEATURE,
    .fields = &feature_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_SETTINGS,
    .load = load,
    .head = header_line,
};
