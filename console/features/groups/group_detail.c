/* The view of one group. It has a row for each assigned or committed partition and each idle
 * member. */
#include "console/features/groups/group_detail.h"

#include "console/base/advice.h"
#include "console/base/json_strings.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/health/group_causes.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/client_groups.h"
#include "console/core/snapshot/groups/deliveries.h"
#include "console/core/snapshot/groups/group_obstacle.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/topology.h"
#include "console/core/snapshot/totals.h"
#include "console/core/term/column.h"
#include "console/core/text/causes.h"
#include "console/core/views/object_summary.h"
#include "console/core/views/view.h"
#include "console/features/groups/group_rebalance.h"
#include "console/features/groups/screens.h"
#include "console/features/past/past.h"

struct line {
    const struct model_offset *offset; /* NULL for a member without partitions. */
    const struct model_member *member; /* NULL if the partition is unassigned. */
    int member_count; /* A share group may assign the partition to several members. */
    bool stale;       /* The group's offsets are too old to have a status. */
};

DEFINE_ROW_ITEM(offset_of, struct line, it->offset)
DEFINE_STYLE(style_topic, struct line, it->offset == NULL ? STYLE_DIM : STYLE_NORMAL)

/* Without a commit, the lag is at most the whole log. */
static void show_unread(const struct row *row, struct cell *c)
{
    const struct model_offset *o = offset_of(row);
    if (o != NULL && totals_unread_records(o) > 0) {
        cell_number(c, totals_unread_records(o));
        cell_styled(c, STYLE_NOTICE, TEXT_FORMAT("<=%lld", (long long)c->number));
    }
}

static void mark_measured(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    /* If the time lag was measured from a record's timestamp, display it without the "~" prefix
     * that marks estimates. */
    if (l->offset != NULL && l->offset->lag_read) {
        text_age(l->offset->lag_ms, c->text);
    }
}

/* Shows the group's progress on the partition, or the condition that blocks it. */
static void status_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    const struct model_offset *o = l->offset;
    if (o == NULL) {
        cell_styled(c, STYLE_DIM, "idle");
    } else if (o->is_unsubscribed) {
        cell_styled(c, STYLE_DIM, "not subscribed");
    } else if (o->is_restoring && o->progress <= MODEL_KEEPS_UP && !l->stale) {
        cell_text(c, "restoring");
    } else if (o->committed == MODEL_NONE && o->progress == MODEL_PROGRESS_UNKNOWN) {
        cell_text(c, group_type_of(row->owner)->has_share_state ? "no start offset" : "no commit");
        c->style = STYLE_NOTICE;
    } else if (l->stale) {
        cell_text(c, NULL);
    } else if (o->progress <= MODEL_KEEPS_UP && group_diagnosis_has_failures(row->owner, o)) {
        cell_styled(c, STYLE_NOTICE, group_diagnosis_name(group_diagnosis_of(row->owner)->cause));
    } else if (model_at_marker(row->owner, o)) {
        cell_styled(c, STYLE_GOOD, "ok (txn marker)");
    } else {
        cell_styled(c, view_progress_style(o->progress), model_offset_status(o, TEXT_BUFFER));
    }
}

void group_detail_client(struct cell *c, const struct model_group *g,
                         const struct model_member *member)
{
    cell_text(c, member == NULL ? glyph(GLYPH_NONE) : member->client_id);
    c->style = member == NULL ? STYLE_DIM : STYLE_NORMAL;
    if (member != NULL && group_waits_for(g, member)) {
        CELL_ADD(c, STYLE_NOTICE, " (awaited)");
    }
}

static void client_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    group_detail_client(c, row->owner, l->member);
    if (l->member_count > 1) {
        text_add(c->text, " (+%d)", l->member_count - 1);
    }
}

DEFINE_CELL(member_count_value, struct line,
            cell_number(c, it->offset == NULL ? MODEL_NONE : it->member_count))
DEFINE_CELL(host_value, struct line,
            cell_text(c, it->member == NULL ? "" : client_host_text(it->member->host)))
DEFINE_CELL(member_value, struct line,
            cell_text(c, it->member == NULL ? "" : it->member->member_id))

static const struct column columns[] = {
    {FIELD(offset, "topic"), 12, 0, TEXT_NAME, 0, style_topic, .item = offset_of},
    {FIELD(offset, "partition"), 4, 0, TEXT_RIGHT, 0, .item = offset_of},
    {FIELD(offset, "committed"), 9, 0, TEXT_RIGHT, 0, .item = offset_of},
    {FIELD(offset, "end_offset"), 9, 0, TEXT_RIGHT, 4, .item = offset_of},
    {FIELD(offset, "consumable_lag"), 6, 0, TEXT_RIGHT, 0, show_unread, .item = offset_of},
    {FIELD(offset, "lag_ms"), 6, 0, TEXT_RIGHT, 2, mark_measured, .item = offset_of},
    {FIELD(offset, "rate_milli"), 5, 0, TEXT_RIGHT, 4, .item = offset_of},
    {"status", 12, 48, TEXT_LEFT, 0, .value = status_value},
    {"client", 12, 32, TEXT_NAME, 1, .value = client_value},
    {"host", 15, 32, TEXT_LEFT, 2, .value = host_value},
    {"member", 8, 64, TEXT_NAME, 9, .value = member_value},
};

static const struct column share_columns[] = {
    {FIELD(offset, "topic"), 12, 0, TEXT_NAME, 0, style_topic, .item = offset_of},
    {FIELD(offset, "partition"), 4, 0, TEXT_RIGHT, 0, .item = offset_of},
    {FIELD_AS("start", offset, "committed"), 9, 0, TEXT_RIGHT, 0, .item = offset_of},
    {FIELD(offset, "end_offset"), 9, 0, TEXT_RIGHT, 4, .item = offset_of},
    {FIELD(offset, "consumable_lag"), 6, 0, TEXT_RIGHT, 0, show_unread, .item = offset_of},
    {FIELD(offset, "lag_ms"), 6, 0, TEXT_RIGHT, 2, mark_measured, .item = offset_of},
    {FIELD(offset, "rate_milli"), 5, 0, TEXT_RIGHT, 4, .item = offset_of},
    {"status", 12, 48, TEXT_LEFT, 0, .value = status_value},
    {FIELD(offset, "redelivered"), 11, 0, TEXT_RIGHT, 5, .item = offset_of, .use = COLUMN_BARNABAS},
    {FIELD(offset, "expired"), 7, 0, TEXT_RIGHT, 5, .item = offset_of, .use = COLUMN_BARNABAS},
    {FIELD(offset, "rejected"), 8, 0, TEXT_RIGHT, 5, .item = offset_of, .use = COLUMN_BARNABAS},
    {FIELD(offset, "discarded"), 9, 0, TEXT_RIGHT, 2, .item = offset_of, .use = COLUMN_BARNABAS},
    {"members", 7, 0, TEXT_RIGHT, 1, .value = member_count_value},
    {"client", 12, 32, TEXT_NAME, 3, .value = client_value},
};

const struct model_group *group_detail_selected(const struct view *v)
{
    const char *name = v->scope.group;
    return name == NULL || v->model == NULL ? NULL : model_find_group(v->model, name);
}

bool group_detail_has_several_topics(const struct model_group *g)
{
    /* Offsets are sorted by topic. */
    return g->offset_count > 0 &&
           !str_equal(g->offsets[0].topic, g->offsets[g->offset_count - 1].topic);
}

void group_detail_set_columns(struct view *v, const struct column *of_type, int count)
{
    if (v->table.declared != of_type) {
        table_set_columns(&v->table, of_type, count);
        v->table.sort_column = -1;
    }
}

static void load(struct view *v)
{
    const struct model_group *g = group_detail_selected(v);
    if (g == NULL) {
        return;
    }
    if (group_type_of(g)->has_share_state) {
        group_detail_set_columns(v, share_columns, sizeof share_columns / sizeof *share_columns);
    } else {
        group_detail_set_columns(v, columns, sizeof columns / sizeof *columns);
    }
    struct line *lines =
        arena_array(&v->arena, (size_t)(g->offset_count + g->member_count) + 1, sizeof *lines);
    for (int i = 0; i < g->offset_count; i++) {
        const struct model_offset *o = &g->offsets[i];
        lines[i] = (struct line){o, o->member < 0 ? NULL : &g->members[o->member],
                                 .stale = model_sample_is_stale(v->model, g->offsets_read_ms)};
    }
    /* The partitions that give the group its problem come first. */
    for (int is_cause = 1; is_cause >= 0; is_cause--) {
        FOR_EACH(o, g->offsets, g->offset_count) {
            if ((o->progress > MODEL_KEEPS_UP && o->progress == g->progress) == is_cause) {
                table_add(&v->table,
                          (struct row){{o->topic, o->partition}, &lines[o - g->offsets], g});
            }
        }
    }
    for (int i = 0; i < g->member_count; i++) {
        const struct model_member *m = &g->members[i];
        for (int j = 0; j < m->partition_count; j++) {
            const struct model_offset *o = model_find_offset(
                g, g->offset_count, m->partitions[j].topic, m->partitions[j].partition);
            if (o != NULL) {
                lines[o - g->offsets].member_count++;
            }
        }
        if (m->partition_count == 0) {
            lines[g->offset_count + i].member = m;
            table_add(&v->table, (struct row){{m->member_id, -1}, &lines[g->offset_count + i], g});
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
    return o != NULL && !o->is_unsubscribed &&
           (o->progress > MODEL_KEEPS_UP || group_diagnosis_has_failures(g, o) ||
            (o->progress == MODEL_PROGRESS_UNKNOWN && g->progress == MODEL_PROGRESS_UNKNOWN &&
             o->lag > 0));
}

static bool open_row(const struct view *v, const struct row *row, struct view_target *to)
{
    const struct line *l = row->item;
    if (l->offset == NULL) {
        return false;
    }
    to->ops = view_named("messages");
    to->topic = l->offset->topic;
    to->partition = l->offset->partition;
    /* Start at the record that the group reads next. A group that has caught up has none. */
    bool failed_before_commit =
        l->offset->committed == MODEL_NONE && l->offset->progress == MODEL_STALLED;
    int64_t next = failed_before_commit ? l->offset->log_start_offset : l->offset->committed;
    bool has_next = model_known(next) && l->offset->lag != 0;
    to->group = v->scope.group;
    to->has_offset = has_next;
    to->offset = next;
    return true;
}

static void explain_unsubscribed(const struct model_group *g, struct view_head *h)
{
    const struct model_offset *left =
        ARRAY_FIND(o, g->offsets, g->offset_count, o->is_unsubscribed);
    if (left != NULL) {
        char *text = TEXT_FORMAT("no member subscribes to %s", left->topic);
        advice_add(text, "; to delete its offsets: barnabas group reset %s none %s",
                   ADVICE_NAME(g->group), ADVICE_NAME_AFTER(g->group, left->topic));
        view_head_text(h, STYLE_DIM, text);
    }
}

/* The discards and the deliveries are listed even if there are none. */
static void add_counts(const int64_t *counts, char out[TEXT_MAX])
{
    for (enum delivery_event event = 0; event < DELIVERY_EVENTS; event++) {
        if (counts[event] > 0 || event == DELIVERY_STARTED || event == DELIVERY_DISCARDED) {
            text_add(out, "%s%s %s", event == DELIVERY_STARTED ? "" : ", ",
                     TEXT_COUNT(counts[event]), delivery_event_name(event));
        }
    }
}

static void describe_deliveries(const struct model_group *g, struct view_head *h)
{
    enum { NOTABLE_AGE_MS = 10000 };
    struct group_deliveries all = deliveries_of_group(g);
    const struct model_deliveries *d = &all.sum;
    int64_t now_ms = g->offsets_read_ms;
    if (!all.is_known) {
        view_head_text(h, STYLE_DIM,
                       "redeliveries and discards are unknown: the leaders do not report them");
        return;
    }
    char *text = view_head_line(h, STYLE_NORMAL);
    bool is_recent = d->recent_since_ms != 0;
    text_add(text, "%s%s: ",
             is_recent ? TEXT_FORMAT("last %s", TEXT_AGE(MAX(now_ms - d->recent_since_ms, 0)))
                       : "in total",
             all.is_complete ? "" : ", in the partitions whose leaders report it");
    add_counts(is_recent ? d->recent : d->totals, text);
    if (all.discarded_in != NULL && group_diagnosis_of(g)->cause != GROUP_CAUSE_DISCARDS_RECORDS) {
        HEAD_LINE(h, STYLE_NORMAL, "last discarded: %s-%d offset %s, %s ago",
                  all.discarded_in->topic, (int)all.discarded_in->partition,
                  TEXT_NUMBER(d->discarded_offset),
                  TEXT_AGE(MAX(now_ms - d->last_ms[DELIVERY_DISCARDED], 0)));
    }
    if (all.oldest_in != NULL && now_ms - d->oldest_ms >= NOTABLE_AGE_MS) {
        text = view_head_line(h, STYLE_NORMAL);
        text_add(text, "oldest unfinished: %s-%d offset %s, ", all.oldest_in->topic,
                 (int)all.oldest_in->partition, TEXT_NUMBER(d->oldest_offset));
        deliveries_describe_oldest(d, now_ms, text);
    }
}

void group_detail_explain(const struct model *m, const struct model_group *g, struct view_head *h)
{
    struct model_cause cause;
    char text[TEXT_MAX] = "";
    bool is_problem = group_diagnosis_is_problem(g);
    if (g->obstacle != NULL) {
        HEAD_LINE(h, STYLE_NOTICE, "%s: %s", g->member_count > 0 ? "not ready" : "cannot start",
                  group_obstacle_describe(g->obstacle, text));
        HEAD_LINE(h, STYLE_NORMAL, "remedy: %s", group_obstacle_remedy(g->obstacle));
    } else if (!is_problem && group_describe_rebalance(g, text)) {
        view_head_text(h, STYLE_NOTICE, text);
    } else if (model_explain_group(m, g, &cause)) {
        view_head_text(h, is_problem ? STYLE_NOTICE : STYLE_NORMAL, model_cause_text(&cause, text));
        if (cause.remedy[0] != '\0') {
            advice_add(text_format(text, "remedy: "), "%s", cause.remedy);
            view_head_text(h, STYLE_NORMAL, text);
        }
    } else if (g->unassigned_records > 0 ||
               ARRAY_ANY(o, g->offsets, g->offset_count, o->committed == MODEL_NONE)) {
        view_head_text(
            h, STYLE_NOTICE,
            group_type_of(g)->has_share_state
                ? "some partitions have no start offset or lag until a record is acknowledged"
                : "some partitions have no committed offset");
    }
    explain_unsubscribed(g, h);
    if (group_type_of(g)->has_share_state && g->offset_count > 0) {
        describe_deliveries(g, h);
    }
}

static void summarize(const struct model_group *g, char out[TEXT_MAX])
{
    text_add(out, "state %.40s, members %s", text_or(g->state, glyph(GLYPH_MISSING)),
             TEXT_COUNT(g->members_state == MODEL_READ ? g->member_count : MODEL_UNKNOWN));
    if (g->topology != NULL) {
        text_add(out, ", processes %s", TEXT_COUNT(g->topology->process_count));
    }
    struct cell lag = {0};
    cell_value(&lag, UNIT_COUNT, totals_group_lag(g));
    text_add(out, ", lag %s%s", text_group_digits(lag.text),
             g->offsets_unconfirmed ? " (unconfirmed)" : "");
    text_add(out, "%s%s", g->muted ? ", muted" : "",
             g->manager == NULL ? "" : TEXT_FORMAT(", %s %s", g->manager->kind, g->manager_name));
    if (g->commit_interval_ms >= 1000) {
        text_add(out, ", commits every %s", TEXT_AGE(g->commit_interval_ms + 500));
    }
    text_add(out, ", coordinator %d, type %.40s, protocol %.60s", (int)g->coordinator,
             text_or(g->type, glyph(GLYPH_MISSING)),
             g->protocol == NULL      ? glyph(GLYPH_MISSING)
             : g->protocol[0] == '\0' ? glyph(GLYPH_NONE)
                                      : g->protocol);
    if (group_type_of(g)->has_epochs && g->members_state == MODEL_READ) {
        text_add(out, ", epoch %d", (int)g->epoch);
    }
}

void groups_summarize(const struct view *v, struct object_summary *out)
{
    ASSERT(v->scope.group != NULL);
    const struct model_group *g = group_detail_selected(v);
    text_add(out->name, "%s", v->scope.group);
    if (g != NULL) {
        summarize(g, out->facts);
        view_show_backlog_trend(&out->trend, g);
        out->trend_label = "lag";
    }
}

json_t *group_detail_json(const struct view *v)
{
    const struct model_group *g = group_detail_selected(v);
    json_t *list =
        JSON_ARRAY_OF(one, g, g != NULL, json_of_struct(&group_fields, v->model, v->model, one));
    if (g != NULL) {
        past_add_json(v, json_array_get(list, 0));
    }
    return list;
}

int group_detail_require_members(const struct view *v)
{
    const struct model_group *g = group_detail_selected(v);
    return g != NULL && g->members_state != MODEL_READ ? 3 : 0;
}

void group_detail_topic_status(struct cell *c, const struct model *m,
                               const struct topic_progress *p)
{
    const struct model_group *g = p->group;
    if (p->is_unsubscribed) {
        cell_styled(c, STYLE_DIM, "not subscribed");
    } else if (p->keeps_up && g->member_count > 0 && g->progress > MODEL_KEEPS_UP &&
               g->obstacle == NULL && p->lag.stale_ms == 0 && !g->offsets_unconfirmed) {
        cell_text(c, "ok in this topic");
    } else {
        struct column status = view_column(&view_groups, "status", 0);
        column_fill(&status, m, &(struct row){.item = g, .owner = m}, c);
    }
}

void group_detail_head(const struct view *v, struct view_head *h)
{
    const struct model_group *g = model_find_group(v->model, v->scope.group);
    if (g == NULL) {
        bool all = v->model->parts[MODEL_GROUPS].state == MODEL_READ;
        view_head_text(h, STYLE_WARNING,
                       all ? "the group no longer exists"
                           : "group not found, but the group list is incomplete");
        return;
    }
    if (!v->is_on_screen) { /* The page has its own summary. */
        summarize(g, view_head_line(h, STYLE_NORMAL));
    }
    view_head_text(h, STYLE_WARNING, g->error);
    if (g->offsets_unconfirmed) {
        HEAD_LINE(h, STYLE_WARNING,
                  "offsets are unconfirmed: coordinator %d may have been replaced",
                  (int)g->coordinator);
    }
    if (v->ops->group_offset == NULL && v->ops->rows == NULL && !group_type_of(g)->has_topology) {
        view_head_text(h, STYLE_NORMAL, "only a streams group has tasks and a topology");
    } else if (model_sample_is_stale(v->model, g->offsets_read_ms)) {
        HEAD_LINE(h, STYLE_WARNING, "data is %s old: waiting for the group coordinator",
                  TEXT_AGE(model_age_ms(v->model, g->offsets_read_ms)));
    } else {
        group_detail_explain(v->model, g, h);
    }
}

static const struct model_offset *group_offset(UNUSED const struct view *v, const struct row *row)
{
    const struct line *l = row->item;
    int count;
    return l->offset != NULL && l->offset->progress == MODEL_BLOCKED
               ? l->offset
               : model_worst_offset(row->owner, &count);
}

static struct row_rank rank_row(const struct row *row)
{
    const struct model_offset *o = offset_of(row);
    if (o == NULL || o->is_unsubscribed) {
        return (struct row_rank){-1, 0};
    }
    return (struct row_rank){o->progress > MODEL_KEEPS_UP ? o->progress : 0,
                             o->rate_milli == 0 && o->lag != 0 ? MODEL_NONE : o->rate_milli};
}

const struct view_ops view_group = {
    .name = "group",
    .position = 180,
    GROUP_DETAIL_VIEW,
    VIEW_COLUMNS(columns),
    .load = load,
    .group_offset = group_offset,
    .has_problem = has_problem,
    .rank = rank_row,
    .open = open_row,
    GROUP_DETAIL_LISTING(offset, "offsets", .shows_group_status = true),
};
