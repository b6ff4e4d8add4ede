#include "console/core/app/output/listing.h"
#include "console/core/app/output/print_view_once.h"
#include "console/core/health/group_causes.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/groups/lag_history.h"
#include "console/core/snapshot/topic_usage.h"
#include "console/core/snapshot/totals.h"
#include "console/core/term/chart.h"
#include "console/core/term/column.h"
#include "console/core/views/pane.h"
#include "console/core/views/short_names.h"
#include "console/core/views/view.h"
#include "console/features/groups/group_rebalance.h"
#include "console/features/groups/screens.h"

DEFINE_CELL(protocol_value, struct model_group,
            cell_text(c, it->protocol != NULL && it->protocol[0] == '\0' ? glyph(GLYPH_NONE)
                                                                         : it->protocol))
DEFINE_CELL(lag_value, struct model_group,
            text_add(c->text, "%s", c->number > 0 ? view_trend_arrow(it->lag_trend) : ""))

static void progress_value(const struct row *row, struct cell *c)
{
    const struct model_group *g = row->item;
    enum group_cause cause = group_diagnosis_of(g)->cause;
    const char *status = model_group_status(row->owner, g, TEXT_BUFFER);
    char awaited[TEXT_MAX] = "waits for ";
    bool shows_wait = !g->muted && !model_sample_is_stale(row->owner, g->members_read_ms) &&
                      (cause <= GROUP_CAUSE_STUCK || cause == GROUP_CAUSE_AWAITS_MEMBER) &&
                      group_name_awaited(g, awaited) != NULL;
    cell_text(c, shows_wait ? awaited : status);
    c->brief_bytes = starts_with(c->text, "catching up") ? strlen("catching up") : 0;
    cell_sort_by(c, MAX(group_diagnosis_urgency(g) + 1, 0));
    c->style = g->muted || group_is_idle(g)                   ? STYLE_DIM
               : status == NULL                               ? STYLE_NORMAL
               : group_diagnosis_is_problem(g)                ? STYLE_NOTICE
               : g->progress == MODEL_KEEPS_UP && !shows_wait ? STYLE_GOOD
                                                              : STYLE_NORMAL;
}

/* The mark comes first, because the rest of the status is judged from the same offsets. */
static void status_value(const struct row *row, struct cell *c)
{
    const struct model_group *g = row->item;
    progress_value(row, c);
    if (g->offsets_unconfirmed) {
        bool has_status = model_group_status(row->owner, g, TEXT_BUFFER) != NULL;
        cell_styled(c, STYLE_WARNING,
                    has_status ? TEXT_FORMAT("unconfirmed: %s", c->text) : "unconfirmed");
        c->brief_bytes = strlen("unconfirmed");
    }
}

DEFINE_STYLE(style_name, struct model_group,
             it->muted || group_is_idle(it) ? STYLE_DIM : STYLE_NORMAL)

DEFINE_CELL(trend_value, struct model_group, view_show_backlog_trend(c, it))

static const struct column columns[] = {
    {FIELD(group, "group"), 16, 0, TEXT_NAME, 0, style_name},
    {FIELD(group, "state"), 8, 0, TEXT_LEFT, 0},
    {FIELD(group, "type"), 7, 0, TEXT_LEFT, 7},
    {FIELD(group, "protocol"), 8, 24, TEXT_LEFT, 8, protocol_value},
    {FIELD(group, "coordinator"), 11, 0, TEXT_RIGHT, 6, .use = COLUMN_ON_REQUEST},
    {FIELD(group, "members"), 7, 0, TEXT_RIGHT, 0},
    {FIELD(group, "lag"), 8, 0, TEXT_RIGHT, 0, lag_value},
    TREND_COLUMN(4, trend_value),
    {FIELD(group, "lag_ms"), 6, 0, TEXT_RIGHT, 2},
    {FIELD(group, "rate_milli"), 5, 0, TEXT_RIGHT, 5},
    {FIELD(group, "eta_ms"), 4, 0, TEXT_RIGHT, 5},
    {"status", 12, 48, TEXT_LEFT, 1, .value = status_value},
};
enum { TYPE_COLUMN = 2 };

static const struct column unread_column = {FIELD(group, "unread_records"), 6, 0, TEXT_RIGHT, 4,
                                            .use = COLUMN_ON_REQUEST};

static void load(struct view *v)
{
    v->table.columns[TYPE_COLUMN].rank = columns[TYPE_COLUMN].rank;
    AUTO_FREE struct ranked_group *ranked = model_rank_groups(v->model);
    FOR_EACH(entry, ranked, v->model->group_count) {
        const struct model_group *g = entry->group;
        if (model_reason_of_group(v->scope.reason, g) &&
            (v->scope.topic == NULL ||
             topic_usage_of_group(v->model, g, v->scope.topic).partition_count > 0)) {
            table_add(&v->table, (struct row){{g->group, 0}, g, v->model});
        }
        if (totals_group_unread(g).number > 0) {
            view_insert_columns(v, "status", &unread_column, 1);
        }
        if (group_type_of(g)->has_share_state || group_type_of(g)->has_topology) {
            /* The type explains such a row, so it stays on a narrow screen. */
            v->table.columns[TYPE_COLUMN].rank = 2;
        }
    }
}

DEFINE_ROW_TEST(has_problem, struct model_group,
                !it->muted && !group_is_idle(it) &&
                    (group_diagnosis_is_problem(it) || it->progress > MODEL_KEEPS_UP ||
                     it->error != NULL || it->members_behind > 0 || it->in_outage ||
                     it->offsets_unconfirmed ||
                     (it->progress == MODEL_PROGRESS_UNKNOWN && model_group_lag(it) > 0)))

static const struct model_offset *group_offset(UNUSED const struct view *v, const struct row *row)
{
    int count;
    return model_worst_offset(row->item, &count);
}

static void header_line(const struct view *v, struct view_head *h)
{
    view_head_text(h, STYLE_WARNING, v->model->mute_error);
}

static struct row_rank rank_row(const struct row *row)
{
    const struct model_group *g = row->item;
    if (g->muted || group_is_idle(g)) {
        return (struct row_rank){-1, 0};
    }
    bool is_reported = group_diagnosis_is_problem(g) || group_is_catching_up(g);
    return (struct row_rank){is_reported ? group_diagnosis_urgency(g) : g->error != NULL,
                             g->rate_milli > 0 ? g->rate_milli : MODEL_NONE};
}

/* Shows the selected group's lag history. */
static int draw_lag(const struct view *v, const struct row *row, struct screen *s, struct area body)
{
    enum { MIN_GRAPH_ROWS = 8 };
    if (row == NULL) {
        return 0;
    }
    const struct model_group *g = row->item;
    const struct model *m = v->model;
    bool boxed = body.rows >= VIEW_BOXED_ROWS;
    int rows = pane_spare_rows(v, body);
    int graph_rows = g->lag_history != NULL ? MIN(rows, MAX(body.rows / 3, MIN_GRAPH_ROWS)) : 0;
    if (graph_rows > 0) {
        int count = g->lag_history->count;
        int64_t milli[MODEL_SPARK_POINTS]; /* The axis of a graph counts in thousandths. */
        for (int i = 0; i < count; i++) {
            int64_t lag = g->lag_history->lags[i];
            milli[i] = lag > 0 ? MIN(lag, INT64_MAX / 1000) * 1000 : lag;
        }
        struct chart chart = {milli,
                              m->spark_ms + m->spark_count - count,
                              count,
                              model_now_ms(m),
                              .unit = 1000,
                              .format = text_rate,
                              .style = STYLE_METER};
        struct panel_frame frame = {TEXT_FORMAT("Lag of %s", g->group),
                                    "beyond one commit interval", STYLE_DIM, boxed};
        struct area inside =
            short_names_draw_panel(m, s, pane_bottom_rows(body, graph_rows), frame);
        inside.rows += boxed; /* The bottom border serves as the time axis. */
        chart_draw(s, inside, &chart);
    }
    return graph_rows;
}

static void print_groups(struct view *v, FILE *to)
{
    print_view_table(v, to);
    for (size_t i = 0; v->scope.shows_details && i < v->table.shown_count; i++) {
        struct view_target target;
        view_open_row(v, &v->table.rows[v->table.shown[i]], &target);
        struct view *group = view_new(&target);
        fprintf(to, "\ngroup %s\n", TEXT_SAFE(target.group));
        view_show(group, v->model);
        print_view_table(group, to);
        view_free(group);
    }
}

const struct view_ops view_groups = {
    .name = "groups",
    .position = 50,
    .is_kept = true,
    .rows = &object_group,
    .pane = draw_lag,
    .fields = &group_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS | 1u << MODEL_OFFSETS,
    .rows_from = MODEL_GROUPS,
    .load = load,
    .group_offset = group_offset,
    .has_problem = has_problem,
    .rank = rank_row,
    .cause_kind = CAUSE_GROUP,
    .opens = "group",
    .head = header_line,
    LISTING(.needs = NEEDS_GROUPS, .shows_group_status = true, .print = print_groups),
};
