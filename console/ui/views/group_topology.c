/* The topology of a streams group: the topics of each subtopology, and whether they are usable. */
#include "console/model/topology.h"
#include "console/ui/views/group_detail.h"

struct line {
    const struct topology_topic *topic;
    int32_t partitions; /* 0 if the topic does not exist. */
};

static void subtopology_value(const struct row *row, struct cell *c)
{
    const struct subtopology *s = row->owner;
    cell_text(c, s->id);
}

static void topic_value(const struct row *row, struct cell *c)
{
    cell_text(c, row->id.name);
}

static void role_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_text(c, topology_topic_role_name(l->topic->role));
}

static void partitions_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_number(c, l->partitions > 0 ? l->partitions : MODEL_NONE);
}

static bool has_problem(const struct row *row)
{
    const struct line *l = row->item;
    return l->partitions == 0 || (l->topic->required > 0 && l->topic->required != l->partitions);
}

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

static const struct column columns[] = {
    {"sub", 3, 24, TEXT_NAME, 0, subtopology_value},
    {"topic", 12, 0, TEXT_NAME, 0, topic_value},
    {"role", 9, 0, TEXT_LEFT, 0, role_value},
    {"parts", 5, 0, TEXT_RIGHT, 0, partitions_value},
    {"status", 7, 0, TEXT_LEFT, 0, status_value},
};

static void load(struct view *v)
{
    const struct model_group *g = group_detail_selected(v);
    const struct model_topology *t = g == NULL ? NULL : g->topology;
    for (int i = 0; t != NULL && i < t->subtopology_count; i++) {
        const struct subtopology *s = &t->subtopologies[i];
        struct line *lines = arena_array(&v->arena, (size_t)s->topic_count + 1, sizeof *lines);
        for (int j = 0; j < s->topic_count; j++) {
            const struct topology_topic *topic = &s->topics[j];
            int64_t number = (int64_t)i * (TOPIC_CHANGELOG + 1) + topic->role;
            lines[j] = (struct line){topic, topology_partition_count(v->model, topic->name)};
            table_add(&v->table, (struct row){{topic->name, number}, &lines[j], s});
        }
    }
}

const struct view_ops view_group_topology = {
    .name = "topology of group",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = GROUP_DETAIL_PARTS,
    .rows_from = MODEL_GROUPS,
    .has_settings = true,
    .load = load,
    .has_problem = has_problem,
    .open = view_open_topic,
    .head = group_detail_streams_head,
};
