/* The view of one group. It has a row for each assigned or committed partition and each idle
 * member. */
#include <stdio.h>

#include "common/base/mem.h"
#include "console/ui/views/view.h"
#include "console/model/causes.h"
#include "console/model/freshness.h"
#include "console/model/group_rebalance.h"
#include "console/model/group_type.h"

struct line {
    const struct model_offset *offset; /* NULL for a member without partitions. */
    const struct model_member *member; /* NULL if the partition is unassigned. */
    bool stale;                        /* The group's offsets are too old to have a status. */
};

static void topic_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_text(c, l->offset == NULL ? glyph(GLYPH_NONE) : l->offset->topic);
    c->style = l->offset == NULL ? STYLE_DIM : STYLE_NORMAL;
}

static void partition_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_id(c, l->offset == NULL ? MODEL_NONE : l->offset->partition);
}

static void committed_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_number(c, l->offset == NULL ? MODEL_NONE : l->offset->committed);
}

static void end_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_number(c, l->offset == NULL ? MODEL_NONE : l->offset->end_offset);
}

static void lag_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_number(c, l->offset == NULL ? MODEL_NONE : l->offset->lag);
}

static void behind_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_estimate(c, l->offset == NULL ? MODEL_NONE : l->offset->lag_ms);
    /* If the time lag was measured from a record's timestamp, display it without the "~" prefix
     * that marks estimates. */
    if (l->offset != NULL && l->offset->lag_read) {
        text_age(l->offset->lag_ms, c->text);
    }
}

static void rate_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_rate(c, l->offset == NULL ? MODEL_NONE : l->offset->rate_milli);
}

/* Shows the group's progress on the partition, or the condition that blocks it. */
static void status_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    const struct model_offset *o = l->offset;
    char status[TEXT_MAX];
    if (o == NULL) {
        cell_text(c, l->member->partition_count == 0 ? "idle" : "sharing");
        c->style = STYLE_DIM;
    } else if (o->committed == MODEL_NONE) {
        cell_text(c, "no commit");
        c->style = STYLE_NOTICE;
    } else if (l->stale) {
        cell_text(c, NULL);
    } else if (model_at_marker(o)) {
        cell_text(c, "ok (txn marker)");
        c->style = STYLE_GOOD;
    } else {
        cell_text(c, model_offset_status(o, status));
        c->style = view_progress_style(o->progress);
    }
}

static void client_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_text(c, l->member == NULL ? glyph(GLYPH_NONE) : l->member->client_id);
    c->style = l->member == NULL ? STYLE_DIM : STYLE_NORMAL;
    if (l->member != NULL && group_waits_for(row->owner, l->member)) {
        text_add(c->text, " (awaited)");
        c->style = STYLE_NOTICE;
    }
}

static void host_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_text(c, l->member == NULL ? "" : l->member->host);
}

static void member_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_text(c, l->member == NULL ? "" : l->member->member_id);
}

static const struct column columns[] = {
    {"topic", 12, 0, TEXT_NAME, 0, topic_value},
    {"part", 4, 0, TEXT_RIGHT, 0, partition_value},
    {"committed", 9, 0, TEXT_RIGHT, 0, committed_value},
    {"end", 9, 0, TEXT_RIGHT, 4, end_value},
    {"lag", 6, 0, TEXT_RIGHT, 0, lag_value},
    {"behind", 6, 0, TEXT_RIGHT, 2, behind_value},
    {"rec/s", 5, 0, TEXT_RIGHT, 4, rate_value},
    {"status", 12, 48, TEXT_LEFT, 0, status_value},
    {"client", 12, 32, TEXT_NAME, 1, client_value},
    {"host", 15, 32, TEXT_LEFT, 2, host_value},
    {"member", 8, 64, TEXT_NAME, 9, member_value},
};

static void load(struct view *v)
{
    const struct model_group *g = model_find_group(v->model, v->scope.group);
    if (g == NULL) {
        return;
    }
    struct line *lines = mem_array((size_t)(g->offset_count + g->member_count + 1), sizeof *lines);
    int count = 0;
    v->extra = lines;
    for (int i = 0; i < g->offset_count; i++) {
        const struct model_offset *o = &g->offsets[i];
        struct line *l = &lines[count++];
        l->offset = o;
        l->stale = model_sample_is_stale(v->model, g->offsets_read_ms);
        l->member = o->member < 0 ? NULL : &g->members[o->member];
        table_add(&v->table, (struct row){{o->topic, o->partition}, l, g});
    }
    for (int i = 0; i < g->member_count; i++) {
        /* A partition's row names one member, but a share group may assign it to several. */
        bool listed = false;
        for (int j = 0; j < g->offset_count && !listed; j++) {
            listed = g->offsets[j].member == i;
        }
        if (!listed) {
            struct line *l = &lines[count++];
            l->member = &g->members[i];
            table_add(&v->table, (struct row){{l->member->member_id, -1}, l, g});
        }
    }
}

/* Lag between two commits is normal, so a partition without a status is listed only while no other
 * partition explains the group's problem. */
static bool has_problem(const struct row *row)
{
    const struct line *l = row->item;
    const struct model_group *g = row->owner;
    const struct model_offset *o = l->offset;
    return o != NULL &&
           (o->progress > MODEL_KEEPS_UP || (o->progress == MODEL_PROGRESS_UNKNOWN &&
                                             g->progress == MODEL_PROGRESS_UNKNOWN && o->lag > 0));
}

static bool open_row(const struct view *v, const struct row *row, struct view_target *to)
{
    (void)v;
    const struct line *l = row->item;
    if (l->offset == NULL) {
        return false;
    }
    to->id = VIEW_MESSAGES;
    to->topic = l->offset->topic;
    to->partition = l->offset->partition;
    /* Start at the record that the group reads next. A group that has caught up has none. */
    bool has_next = model_known(l->offset->committed) && l->offset->lag != 0;
    to->from = has_next ? (struct position){POSITION_OFFSET, l->offset->committed}
                        : (struct position){POSITION_BEFORE_END, QUERY_TAIL_RECORDS};
    return true;
}

/* Explains the group's most serious problem. Returns NULL if it has none. */
static const char *describe_problem(const struct model_group *g, char out[TEXT_MAX])
{
    struct model_cause cause;
    bool uncommitted = false;
    for (int i = 0; i < g->offset_count; i++) {
        uncommitted = uncommitted || g->offsets[i].committed == MODEL_NONE;
    }
    out[0] = '\0';
    if (group_describe_rebalance(g, out)) {
        return out;
    }
    if (model_group_cause(g, &cause)) {
        text_add(out, "%s; %s", cause.what, cause.remedy);
        return out;
    }
    return uncommitted ? "some partitions have no committed offset" : NULL;
}

static bool header_line(const struct view *v, int index, struct cell *line)
{
    const struct model_group *g = model_find_group(v->model, v->scope.group);
    char number[TEXT_MAX];
    if (index == 1 && g != NULL && model_sample_is_stale(v->model, g->offsets_read_ms)) {
        text_add(line->text, "data is %s old: waiting for the group coordinator",
                 text_age(model_age_ms(v->model, g->offsets_read_ms), number));
        line->style = STYLE_WARNING;
        return true;
    }
    char text[TEXT_MAX];
    const char *problem = index == 1 && g != NULL ? describe_problem(g, text) : NULL;
    if (problem != NULL) {
        text_add(line->text, "%s", problem);
        line->style = STYLE_NOTICE;
        return true;
    }
    if (index > 0) {
        return false;
    }
    if (g == NULL) {
        bool all = v->model->parts[MODEL_GROUPS].state == MODEL_READ;
        text_add(line->text, "%s",
                 all ? "the group no longer exists"
                     : "group not found, but the group list is incomplete");
        line->style = STYLE_WARNING;
        return true;
    }
    text_add(line->text, "state %.40s, members %s",
             g->state == NULL ? glyph(GLYPH_MISSING) : g->state,
             text_count(g->members_state == MODEL_READ ? g->member_count : MODEL_UNKNOWN, number));
    text_add(line->text, ", lag %s%s",
             model_group_lag(g) > 0 && !model_group_lag_is_complete(g) ? ">=" : "",
             text_count(model_group_lag(g), number));
    if (g->muted) {
        text_add(line->text, ", muted");
    }
    if (g->commit_interval_ms >= 1000) {
        text_add(line->text, ", commits every %s", text_age(g->commit_interval_ms + 500, number));
    }
    text_add(line->text, ", coordinator %d, type %.40s, protocol %.60s", (int)g->coordinator,
             g->type == NULL ? glyph(GLYPH_MISSING) : g->type,
             g->protocol == NULL      ? glyph(GLYPH_MISSING)
             : g->protocol[0] == '\0' ? glyph(GLYPH_NONE)
                                      : g->protocol);
    if (group_type_of(g)->has_epochs && g->members_state == MODEL_READ) {
        text_add(line->text, ", epoch %d", (int)g->epoch);
    }
    if (g->error != NULL) {
        text_add(line->text, "; %.200s", g->error);
        line->style = STYLE_WARNING;
    }
    return true;
}

static const struct model_offset *group_offset(const struct view *v, const struct row *row)
{
    const struct line *l = row->item;
    int count;
    (void)v;
    return l->offset != NULL && l->offset->progress == MODEL_BLOCKED
               ? l->offset
               : model_worst_offset(row->owner, &count);
}

const struct view_ops view_group = {
    .name = "group",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS,
    .rows_from = MODEL_GROUPS,
    .resets = true,
    .load = load,
    .group_offset = group_offset,
    .has_problem = has_problem,
    .open = open_row,
    .head = header_line,
};
