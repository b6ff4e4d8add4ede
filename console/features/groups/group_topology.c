/* The topics of a group with its lag in each or, for a streams group, the topics of each
 * subtopology and whether they are usable. */
#include "console/core/app/output/listing.h"
#include "console/core/snapshot/topology.h"
#include "console/core/term/column.h"
#include "console/core/views/view.h"
#include "console/features/groups/group_detail.h"
#include "console/features/groups/screens.h"

struct line {
    struct topic_progress progress;
    const struct topology_topic *topic; /* NULL without a topology. */
    int32_t partitions;                 /* 0 if the topic does not exist. */
};

DEFINE_ROW_TEST(has_problem, struct line,
                it->topic == NULL ? !it->progress.keeps_up
                                  : it->partitions == 0 || (it->topic->required > 0 &&
                                                            it->topic->required != it->partitions))

static void status_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    bool is_wrong = has_problem(row);
    cell_text(c, !is_wrong ? "ok" : l->partitions == 0 ? "missing" : "needs ");
    if (is_wrong && l->partitions > 0) {
        text_add(c->text, "%d", (int)l->topic->required);
    }
    c->style = is_wrong ? STYLE_NOTICE : STYLE_GOOD;
}

DEFINE_ROW_ITEM(topic_of, struct line, it->topic)

static const struct column columns[] = {
    {FIELD(subtopology, "id"), 3, 24, TEXT_NAME, 0, .item = view_row_owner},
    {FIELD(topology_topic, "topic"), 12, 0, TEXT_NAME, 0, .item = topic_of},
    {FIELD(topology_topic, "role"), 9, 0, TEXT_LEFT, 0, .item = topic_of},
    {FIELD(topology_topic, "partitions"), 5, 0, TEXT_RIGHT, 0, .item = topic_of},
    {"status", 7, 0, TEXT_LEFT, 0, .value = status_value},
};

DEFINE_CELL(lag_value, struct line, cell_value(c, UNIT_COUNT, it->progress.lag))
DEFINE_CELL(behind_value, struct line, cell_estimate(c, it->progress.lag_ms))
DEFINE_CELL(progress_value, struct line, group_detail_topic_status(c, row->owner, &it->progress))

static const struct column progress_columns[] = {
    {"topic", 12, 0, TEXT_NAME, 0, .value = view_show_name},
    {"partitions", 10, 0, TEXT_RIGHT, 7, SHOW(line, progress.partition_count, COUNT)},
    {"rec/s", 5, 0, TEXT_RIGHT, 4, view_dim_zero, SHOW(line, progress.rate_milli, MILLI)},
    {"lag", 6, 0, TEXT_RIGHT, 0, .value = lag_value},
    {"behind", 6, 0, TEXT_RIGHT, 2, .value = behind_value},
    {"status", 12, 48, TEXT_LEFT, 0, .value = progress_value},
};

static void load_progress(struct view *v, const struct model_group *g)
{
    group_detail_set_columns(v, progress_columns, ARRAY_LENGTH(progress_columns));
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o == g->offsets || !str_equal(o->topic, o[-1].topic)) {
            struct line line = {.progress = topic_usage_of_group(v->model, g, o->topic)};
            table_add(
                &v->table,
                (struct row){{o->topic, 0}, arena_dup(&v->arena, &line, sizeof line), v->model});
        }
    }
}

static void load(struct view *v)
{
    const struct model_group *g = group_detail_selected(v);
    const struct model_topology *t = g == NULL ? NULL : g->topology;
    if (g != NULL && t == NULL) {
        load_progress(v, g);
        return;
    }
    group_detail_set_columns(v, columns, ARRAY_LENGTH(columns));
    for (int i = 0; t != NULL && i < t->subtopology_count; i++) {
        const struct subtopology *s = &t->subtopologies[i];
        struct line *lines = arena_array(&v->arena, (size_t)s->topic_count + 1, sizeof *lines);
        for (int j = 0; j < s->topic_count; j++) {
            const struct topology_topic *topic = &s->topics[j];
            int64_t number = (int64_t)i * (TOPIC_CHANGELOG + 1) + topic->role;
            lines[j] = (struct line){.topic = topic,
                                     .partitions = topology_partition_count(v->model, topic->name)};
            table_add(&v->table, (struct row){{topic->name, number}, &lines[j], s});
        }
    }
}

const struct view_ops view_group_topology = {
    .name = "topics of group",
    .position = 210,
    .rows = &object_topic,
    GROUP_DETAIL_VIEW,
    VIEW_COLUMNS(columns),
    .load = load,
    .has_problem = has_problem,
    .opens = "partition",
    .exit_status = group_detail_require_members,
    GROUP_DETAIL_LISTING(subtopology, "subtopologies"),
};
