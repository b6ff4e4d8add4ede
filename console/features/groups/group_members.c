/* The members of one group, with their partitions or tasks. */

#include "console/core/app/output/listing.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/client_groups.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/topology.h"
#include "console/core/snapshot/totals.h"
#include "console/core/term/column.h"
#include "console/core/views/view.h"
#include "console/features/groups/group_detail.h"
#include "console/features/groups/screens.h"

struct line {
    const struct model_member *member;
    struct field_value lag; /* Of its partitions, which it may share with other members. */
    int active_tasks;
    int standby_tasks; /* With the warm-up tasks. */
};

DEFINE_ROW_ITEM(member_of, struct line, it->member)
DEFINE_CELL(client_value, void, group_detail_client(c, row->owner, member_of(row)))
DEFINE_CELL(lag_value, struct line, cell_value(c, UNIT_COUNT, it->lag))

static bool follows(const struct model_assigned *a, const struct model_assigned *previous)
{
    return a->partition == (int64_t)previous->partition + 1 &&
           strcmp(a->topic, previous->topic) == 0;
}

/* Shows the partitions as in "orders:0-2,7 refunds:4". */
static void assignment_value(const struct row *row, struct cell *c)
{
    const struct model_member *m = member_of(row);
    cell_text(c, m->partition_count == 0 ? glyph(GLYPH_NONE) : "");
    for (int i = 0; i < m->partition_count; i++) {
        const struct model_assigned *a = &m->partitions[i];
        if (strlen(c->text) + strlen(a->topic) > TEXT_MAX - 32) {
            text_add(c->text, " %s", glyph(GLYPH_ELLIPSIS));
            return;
        }
        if (i == 0 || strcmp(a->topic, a[-1].topic) != 0) {
            text_add(c->text, "%s%s:%d", i == 0 ? "" : " ", a->topic, (int)a->partition);
        } else {
            text_add(c->text, ",%d", (int)a->partition);
        }
        while (i + 1 < m->partition_count && follows(&m->partitions[i + 1], &m->partitions[i])) {
            i++;
        }
        if (a != &m->partitions[i]) {
            text_add(c->text, "-%d", (int)m->partitions[i].partition);
        }
    }
}

static const struct column columns[] = {
    {"client", 12, 48, TEXT_NAME, 0, .value = client_value},
    {FIELD(member, "address"), 10, 32, TEXT_LEFT, 1, .item = member_of},
    {FIELD(member, "epoch"), 5, 0, TEXT_RIGHT, 5, .item = member_of},
    {FIELD(member, "partitions"), 5, 0, TEXT_RIGHT, 0, .item = member_of},
    {"lag", 6, 0, TEXT_RIGHT, 0, .value = lag_value},
    {"assignment", 12, 60, TEXT_NAME, 2, .value = assignment_value},
    {FIELD(member, "instance_id"), 8, 32, TEXT_NAME, 8, .item = member_of},
    {FIELD(member, "member_id"), 8, 64, TEXT_NAME, 9, .item = member_of},
};

static const struct column streams_columns[] = {
    {"client", 12, 48, TEXT_NAME, 0, .value = client_value},
    {FIELD(member, "address"), 10, 32, TEXT_LEFT, 2, .item = member_of},
    {FIELD(member, "process_id"), 9, 36, TEXT_NAME, 1, .item = member_of},
    {FIELD(member, "epoch"), 5, 0, TEXT_RIGHT, 5, .item = member_of},
    {"active", 6, 0, TEXT_RIGHT, 0, SHOW(line, active_tasks, COUNT)},
    {"standby", 7, 0, TEXT_RIGHT, 0, SHOW(line, standby_tasks, COUNT)},
    {"lag", 6, 0, TEXT_RIGHT, 0, .value = lag_value},
    {FIELD(member, "endpoint"), 8, 40, TEXT_NAME, 7, .item = member_of},
    {FIELD(member, "instance_id"), 8, 32, TEXT_NAME, 8, .item = member_of},
    {FIELD(member, "member_id"), 8, 64, TEXT_NAME, 9, .item = member_of},
};

static struct field_value lag_of(const struct model_group *g, const struct model_member *m)
{
    struct field_value lag = value_number(MODEL_NONE);
    FOR_EACH(a, m->partitions, m->partition_count) {
        const struct model_offset *o =
            model_find_offset(g, g->offset_count, a->topic, a->partition);
        value_add(&lag, o == NULL ? value_number(MODEL_UNKNOWN) : totals_offset_lag(o));
    }
    return lag;
}

static void load(struct view *v)
{
    const struct model_group *g = group_detail_selected(v);
    if (g == NULL) {
        return;
    }
    if (group_type_of(g)->has_topology) {
        group_detail_set_columns(v, streams_columns, ARRAY_LENGTH(streams_columns));
    } else {
        group_detail_set_columns(v, columns, ARRAY_LENGTH(columns));
    }
    const struct model_topology *t = topology_of(g);
    struct line *lines = arena_array(&v->arena, (size_t)g->member_count + 1, sizeof *lines);
    for (int i = 0; i < t->task_count; i++) {
        lines[t->tasks[i].member].active_tasks += t->tasks[i].role == TASK_ACTIVE;
        lines[t->tasks[i].member].standby_tasks += t->tasks[i].role != TASK_ACTIVE;
    }
    for (int i = 0; i < g->member_count; i++) {
        lines[i].member = &g->members[i];
        lines[i].lag = lag_of(g, &g->members[i]);
        table_add(&v->table, (struct row){{g->members[i].member_id, -1}, &lines[i], g});
    }
}

static bool is_reconciling(const struct row *row)
{
    const struct model_member *member = member_of(row);
    return member->reconciling || member->is_awaited;
}

static void describe_trigger(const struct model *m, const struct rebalance_trigger *t,
                             char out[TEXT_MAX])
{
    text_add(out, "%s ago: %s", TEXT_AGE(model_age_ms(m, t->at_ms)), trigger_kind_name(t->kind));
    if (t->member_id[0] != '\0') {
        text_add(out, ", %s@%s", t->client_id, client_host_text(t->host));
    }
    if (t->returned_ms != 0) {
        text_add(out, ", which returned without a restart");
    }
    if (t->reason[0] != '\0') {
        text_add(out, " (%s)", t->reason);
    }
}

static void list_triggers(const struct view *v, const struct row *row, struct view_head *h)
{
    const struct model_group *g = model_find_group(v->model, v->scope.group);
    if (row != NULL || g == NULL || group_activity_of(g)->trigger_count == 0) {
        return;
    }
    const struct group_activity *a = g->activity;
    HEAD_LINE(h, STYLE_NORMAL, "latest triggers of %s rebalance%s%s",
              TEXT_COUNT(a->rebalance_count), text_plural(a->rebalance_count),
              a->is_reported ? "" : " that the console has seen");
    for (int i = a->trigger_count - 1; i >= 0 && h->count < VIEW_MAX_HEAD_LINES; i--) {
        describe_trigger(v->model, &a->triggers[i], view_head_line(h, STYLE_NORMAL));
    }
}

const struct object_kind object_member = {};

const struct view_ops view_group_members = {
    .name = "members of group",
    .position = 190,
    .rows = &object_member,
    GROUP_DETAIL_VIEW,
    VIEW_COLUMNS(columns),
    .load = load,
    .has_problem = is_reconciling,
    .details = list_triggers,
    .exit_status = group_detail_require_members,
    GROUP_DETAIL_LISTING(member, "members"),
};
