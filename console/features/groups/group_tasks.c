/* The tasks of a streams group. A task has a row for each member that runs it or keeps a copy. */
#include "console/core/app/output/listing.h"
#include "console/core/snapshot/topology.h"
#include "console/core/term/column.h"
#include "console/core/views/view.h"
#include "console/features/groups/group_detail.h"
#include "console/features/groups/screens.h"

static const void *member_of(const struct row *row)
{
    const struct model_group *g = row->owner;
    return &g->members[((const struct model_task *)row->item)->member];
}

DEFINE_STYLE(style_role, struct model_task, it->role == TASK_ACTIVE ? STYLE_NORMAL : STYLE_DIM)
DEFINE_CELL(client_value, void, group_detail_client(c, row->owner, member_of(row)))

static void input_value(const struct row *row, struct cell *c)
{
    const struct model_task *task = row->item;
    const struct subtopology *s = &topology_of(row->owner)->subtopologies[task->subtopology];
    int count = topology_input_count(s);
    cell_text(c, count == 0 ? glyph(GLYPH_NONE) : s->topics->name);
    if (count > 1) {
        text_add(c->text, " (+%d)", count - 1);
    }
}

static const struct column columns[] = {
    {"task", 5, 24, TEXT_NAME, 0, .value = view_show_name},
    {FIELD(task, "role"), 7, 0, TEXT_LEFT, 0, style_role},
    {FIELD(task, "lag"), 6, 0, TEXT_RIGHT, 0},
    {FIELD(task, "state_lag"), 9, 0, TEXT_RIGHT, 1},
    {"client", 12, 48, TEXT_NAME, 0, .value = client_value},
    {FIELD(member, "address"), 10, 32, TEXT_LEFT, 2, .item = member_of},
    {FIELD(member, "process_id"), 9, 36, TEXT_NAME, 7, .item = member_of},
    {"input", 12, 60, TEXT_NAME, 3, .value = input_value},
};

static void load(struct view *v)
{
    const struct model_group *g = group_detail_selected(v);
    const struct model_topology *t = g == NULL ? NULL : g->topology;
    int copy = 0;
    for (int i = 0; t != NULL && i < t->task_count; i++) {
        const struct model_task *task = &t->tasks[i];
        bool is_copy = i > 0 && task->subtopology == task[-1].subtopology &&
                       task->partition == task[-1].partition;
        copy = is_copy ? copy + 1 : 0;
        /* Kafka Streams names tasks in this way in its logs and state directories. */
        const char *name = arena_printf(
            &v->arena, "%.64s_%d", t->subtopologies[task->subtopology].id, (int)task->partition);
        table_add(&v->table, (struct row){{name, copy}, task, g});
    }
}

DEFINE_ROW_TEST(has_lag, void,
                topology_task_lag(row->owner, it).number > 0 || topology_changelog_lag(it) > 0)

const struct view_ops view_group_tasks = {
    .name = "tasks of group",
    .position = 200,
    GROUP_DETAIL_VIEW,
    VIEW_COLUMNS(columns),
    .load = load,
    .has_problem = has_lag,
    .exit_status = group_detail_require_members,
    GROUP_DETAIL_LISTING(task, "tasks"),
};
