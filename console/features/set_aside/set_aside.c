/* The set-aside view: one row for each item of each broker. */
#include "console/core/health/health_conditions.h"
#include "console/core/snapshot/storage/set_aside_report.h"
#include "console/core/term/column.h"
#include "console/core/views/view.h"
#include "console/features/set_aside/screens.h"

DEFINE_STYLE(style_state, struct set_aside_entry,
             it->state == SET_ASIDE_UNEXPLAINED ? STYLE_WARNING : STYLE_NORMAL)

static const struct column columns[] = {
    {FIELD(set_aside_entry, "topic"), 10, 60, TEXT_NAME, 0},
    {FIELD(set_aside_entry, "partition"), 9, 0, TEXT_RIGHT, 0},
    {FIELD(set_aside_entry, "broker"), 6, 0, TEXT_RIGHT, 0},
    {FIELD(set_aside_entry, "id"), 8, 0, TEXT_LEFT, 0},
    {FIELD(set_aside_entry, "kind"), 10, 0, TEXT_LEFT, 2},
    {FIELD(set_aside_entry, "state"), 11, 0, TEXT_LEFT, 0, style_state},
    {FIELD(set_aside_entry, "size_bytes"), 9, 0, TEXT_RIGHT, 0},
    {FIELD(set_aside_entry, "left_ms"), 7, 0, TEXT_RIGHT, 1},
    {FIELD(set_aside_entry, "owner"), 12, 40, TEXT_NAME, 3},
    {FIELD(set_aside_entry, "reason"), 24, 120, TEXT_LEFT, 4},
};

static void load(struct view *v)
{
    bool only_unexplained = v->scope.reason == health_condition_find("unexplained_data");
    FOR_EACH(b, v->model->brokers, v->model->broker_count) {
        FOR_EACH(item, set_aside_report_of(b)->items, set_aside_report_of(b)->item_count) {
            if ((v->scope.topic == NULL || str_equal(v->scope.topic, item->topic)) &&
                (!only_unexplained || item->state == SET_ASIDE_UNEXPLAINED)) {
                /* The row's name also orders the rows of a topic. */
                const char *name = arena_printf(&v->arena, "%s %010lld %010d %s", item->topic,
                                                (long long)item->partition, (int)b->id, item->id);
                table_add(&v->table, (struct row){{name, 0}, item, v->model});
            }
        }
    }
}

static void head(const struct view *v, struct view_head *h)
{
    const struct model *m = v->model;
    const struct model_broker *first =
        ARRAY_FIND(b, m->brokers, m->broker_count, set_aside_report_gap(m, b) != NULL);
    if (first != NULL) {
        HEAD_LINE(h, STYLE_WARNING, "Broker %d %s.", (int)first->id,
                  set_aside_report_gap(m, first));
    }
}

static void details(UNUSED const struct view *v, const struct row *row, struct view_head *h)
{
    const struct set_aside_entry *item = row->item;
    HEAD_LINE(h, STYLE_NORMAL, "%s item %s%s%s", set_aside_kind_name((int)item->kind), item->id,
              item->owner[0] != '\0' ? " of " : "", item->owner);
    HEAD_LINE(h, STYLE_NORMAL, "%s", item->reason);
    HEAD_LINE(h, STYLE_NORMAL, "read it in a shell: barnabas set-aside consume %s", item->id);
    HEAD_LINE(h, STYLE_DIM, "%s/%s", item->log_dir, item->name);
}

DEFINE_ROW_TEST(is_unexplained, struct set_aside_entry, it->state == SET_ASIDE_UNEXPLAINED)

static void identify_row(struct object *o)
{
    o->name = ((const struct set_aside_entry *)o->row->item)->id;
}

const struct object_kind object_set_aside = {};

const struct view_ops view_set_aside = {
    .name = "set-aside",
    .position = 430,
    .rows = &object_set_aside,
    .tab = "log-dirs",
    .identify_row = identify_row,
    .fields = &set_aside_entry_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_SET_ASIDE,
    .rows_from = MODEL_SET_ASIDE,
    .load = load,
    .head = head,
    .details = details,
    .detail_rows = 6,
    .has_problem = is_unexplained,
    .allows_missing_topic = true, /* Items can outlive their topic. */
};
