/* The damage view: one row for each damaged range of each replica. */
#include "console/core/app/output/listing.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/term/column.h"
#include "console/core/views/view.h"
#include "console/features/partitions/screens.h"

DEFINE_STYLE(style_state, struct damaged_range,
             it->state == DAMAGE_REPAIRING ? STYLE_WARNING : STYLE_CRITICAL)

static void file_value(const struct row *row, struct cell *c)
{
    const struct damaged_range *r = row->item;
    const struct model_dir *d = row->owner;
    char *path = TEXT_FORMAT("%s/%s-%d/%020lld.log", d->path, r->topic, (int)r->partition,
                             (long long)r->segment_offset);
    cell_text(c, r->segment_offset < 0 ? "remote storage" : path);
}

static const struct column columns[] = {
    {FIELD(damaged_range, "topic"), 12, 60, TEXT_NAME, 0},
    {FIELD(damaged_range, "partition"), 9, 0, TEXT_RIGHT, 0},
    {FIELD(damaged_range, "broker"), 6, 0, TEXT_RIGHT, 0},
    {FIELD(damaged_range, "first_offset"), 4, 0, TEXT_RIGHT, 0},
    {FIELD(damaged_range, "offsets"), 7, 0, TEXT_RIGHT, 1},
    {FIELD(damaged_range, "size_bytes"), 9, 0, TEXT_RIGHT, 2},
    {FIELD(damaged_range, "state"), 18, 18, TEXT_LEFT, 0, style_state},
    {"file", 24, 60, TEXT_NAME, 3, .value = file_value},
};

static void load(struct view *v)
{
    struct damage_cursor at = {0};
    for (const struct damaged_range *r; (r = damage_next(v->model, &at)) != NULL;) {
        /* With its first offset, the name of its replica identifies a range. */
        const char *name = arena_printf(&v->arena, "%.249s-%d on broker %d", r->topic,
                                        (int)r->partition, (int)r->broker);
        if (v->scope.reason == MODEL_REASON_NONE || v->scope.reason == damage_reason(r)) {
            table_add(&v->table,
                      (struct row){{name, r->first_offset}, r, damage_cursor_dir(v->model, &at)});
        }
    }
}

/* An empty table must not pass for an intact cluster if some brokers have not been heard. */
static void head(const struct view *v, struct view_head *h)
{
    char unknown[TEXT_MAX] = "";
    char text[TEXT_MAX] = "";
    FOR_EACH(b, v->model->brokers, v->model->broker_count) {
        if (!b->alive || !damage_is_reported_by(b)) {
            text_add(unknown, "%s%d", unknown[0] == '\0' ? "" : ", ", (int)b->id);
        }
    }
    if (damage_count_unlisted(v->model) > 0) {
        text_add(text, "%s more ranges are not listed. ",
                 TEXT_COUNT(damage_count_unlisted(v->model)));
    }
    if (unknown[0] != '\0') {
        text_add(text, "No report from broker %s. Only a running barnabasd reports damage.",
                 unknown);
    }
    view_head_text(h, STYLE_WARNING, text);
}

DEFINE_ROW_TEST(is_unrepairable, void, damage_reason(it) == MODEL_REASON_UNREPAIRABLE)

const struct object_kind object_damage = {};

const struct view_ops view_damage = {
    .name = "damage",
    .position = 290,
    .rows = &object_damage,
    .tab = "log-dirs",
    .fields = &damaged_range_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS,
    .rows_from = MODEL_LOG_DIRS,
    .load = load,
    .head = head,
    .has_problem = is_unrepairable,
    LISTING(.needs = NEEDS_ALL_BROKERS | NEEDS_DAMAGE),
};
