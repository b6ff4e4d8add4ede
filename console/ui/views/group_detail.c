/* One group: a row for every partition it has an offset in or a member on, and for idle members. */
#include <stdio.h>

#include "common/base/mem.h"
#include "console/ui/views/view.h"

struct line {
    const struct model_offset *offset; /* NULL: a member without partitions */
    const struct model_member *member; /* NULL: nobody consumes the partition */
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
    cell_about(c, l->offset == NULL ? MODEL_NONE : l->offset->lag_ms);
    if (l->offset != NULL && l->offset->lag_read) { /* by a timestamp: no guess */
        text_age(l->offset->lag_ms, c->text);
    }
}

static void rate_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_rate(c, l->offset == NULL ? MODEL_NONE : l->offset->rate_milli);
}

/* How it gets on, or why it cannot. */
static void why_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    const struct model_offset *o = l->offset;
    if (o == NULL) {
        cell_text(c, "idle");
        c->style = STYLE_DIM;
    } else if (o->committed == MODEL_NONE) {
        cell_text(c, "no commit");
        c->style = STYLE_WARNING;
    } else if (model_below_log_start(o)) {
        cell_text(c, "below log start");
        c->style = STYLE_CRITICAL;
    } else if (model_at_marker(o)) {
        cell_text(c, "ok, a marker");
        c->style = STYLE_GOOD;
    } else if (o->progress != MODEL_KEEPS_UP && model_at_open_transaction(o)) {
        cell_text(c, "transaction");
        c->style = STYLE_CRITICAL;
    } else {
        cell_text(c, model_progress_name(o->progress));
        c->style = view_progress_style(o->progress);
    }
}

static void client_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_text(c, l->member == NULL ? glyph(GLYPH_NONE) : l->member->client_id);
    c->style = l->member == NULL ? STYLE_DIM : STYLE_NORMAL;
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
    {"end", 9, 0, TEXT_RIGHT, 2, end_value},
    {"lag", 6, 0, TEXT_RIGHT, 0, lag_value},
    {"behind", 6, 0, TEXT_RIGHT, 2, behind_value},
    {"rec/s", 5, 0, TEXT_RIGHT, 3, rate_value},
    {"verdict", 12, 15, TEXT_LEFT, 0, why_value},
    {"client", 8, 32, TEXT_LEFT, 1, client_value},
    {"host", 8, 32, TEXT_LEFT, 5, host_value},
    {"member", 8, 64, TEXT_LEFT, 4, member_value},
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
        l->member = o->member < 0 ? NULL : &g->members[o->member];
        table_add(&v->table, (struct row){{o->topic, o->partition}, l, g});
    }
    for (int i = 0; i < g->member_count; i++) {
        if (g->members[i].partition_count == 0) {
            struct line *l = &lines[count++];
            l->member = &g->members[i];
            table_add(&v->table, (struct row){{l->member->member_id, -1}, l, g});
        }
    }
}

static bool wrong(const struct row *row)
{
    const struct line *l = row->item;
    return l->offset != NULL && l->offset->lag > 0;
}

static bool open_row(const struct view *v, const struct row *row, struct view_target *to)
{
    (void)v;
    const struct line *l = row->item;
    if (l->offset == NULL) {
        return false;
    }
    to->id = VIEW_PARTITIONS;
    to->topic = l->offset->topic;
    return true;
}

/* Why it does not get on: the worst of its offsets, in words. NULL: it does. */
static const char *why_stuck(const struct model_group *g)
{
    bool none = false;
    bool waits = false;
    for (int i = 0; i < g->offset_count; i++) {
        const struct model_offset *o = &g->offsets[i];
        if (model_below_log_start(o)) {
            return "what it was to read next was deleted: it goes on where its consumers' "
                   "auto.offset.reset says";
        }
        none = none || o->committed == MODEL_NONE;
        waits = waits || (o->progress != MODEL_KEEPS_UP && model_at_open_transaction(o));
    }
    if (waits) {
        return "a transaction is open: who reads committed records waits for its end";
    }
    if (model_group_is_rebalancing(g)) {
        return "a rebalance is under way: nobody reads until members cease to come and go";
    }
    switch (g->progress) {
    case MODEL_BEYOND_END:
        return "the log ends before what it has committed, as where records were lost: it goes on "
               "where its consumers' auto.offset.reset says";
    case MODEL_STOPPED:
        return "nobody consumes, and the lag stays: start its consumers";
    case MODEL_STALLED:
        return "a member holds partitions and commits nothing: see whether it hangs";
    case MODEL_FALLS_BEHIND:
        return "it commits, more slowly than records are written";
    case MODEL_REWOUND:
        return "it has gone back, and reads again";
    case MODEL_KEEPS_UP:
    case MODEL_PROGRESS_UNKNOWN:
        break;
    }
    if (g->epoch != g->assigned_epoch) {
        return "its members or topics changed: partitions are about to be assigned anew";
    }
    if (g->members_behind > 0) {
        return "a rebalance is under way: members have yet to give up or take over partitions";
    }
    return none ? "it has never committed in some partitions" : NULL;
}

static bool head(const struct view *v, int index, struct cell *line)
{
    const struct model_group *g = model_find_group(v->model, v->scope.group);
    char number[TEXT_MAX];
    struct cell age = {.text = ""};
    if (index == 1 && g != NULL && view_add_age(&age, g->offsets_read_ms, v->model)) {
        text_add(line->text, "this is how it was %s ago: its coordinator does not answer",
                 age.text + 1);
        line->style = STYLE_WARNING;
        return true;
    }
    if (index == 1 && g != NULL && why_stuck(g) != NULL) {
        text_add(line->text, "%s", why_stuck(g));
        line->style = STYLE_WARNING;
        return true;
    }
    if (index > 0) {
        return false;
    }
    if (g == NULL) {
        bool all = v->model->parts[MODEL_GROUPS].state == MODEL_READ;
        text_add(line->text, "%s",
                 all ? "no such group any more" : "not listed; not all groups could be");
        line->style = STYLE_WARNING;
        return true;
    }
    text_add(line->text, "state %.40s, members %s",
             g->state == NULL ? glyph(GLYPH_MISSING) : g->state,
             text_number(g->members_state == MODEL_READ ? g->member_count : MODEL_UNKNOWN, number));
    text_add(line->text, ", lag %s", text_number(model_group_lag(g), number));
    text_add(line->text, ", coordinator %d, type %.40s, protocol %.60s", (int)g->coordinator,
             g->type == NULL ? glyph(GLYPH_MISSING) : g->type,
             g->protocol == NULL      ? glyph(GLYPH_MISSING)
             : g->protocol[0] == '\0' ? glyph(GLYPH_NONE)
                                      : g->protocol);
    if (model_group_is_consumer(g) && g->members_state == MODEL_READ) {
        text_add(line->text, ", epoch %d", (int)g->epoch);
    }
    if (g->error != NULL) {
        text_add(line->text, "; %.200s", g->error);
        line->style = STYLE_WARNING;
    }
    return true;
}

const struct view_ops view_group = {
    .name = "group",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS,
    .rows_from = MODEL_GROUPS,
    .resets = true,
    .load = load,
    .wrong = wrong,
    .open = open_row,
    .head = head,
};
