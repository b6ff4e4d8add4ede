/* Polls the past for the pages of a topic and a group, and draws it in the rows that they leave. */
#include "console/core/app/output/listing.h"
#include "console/core/term/chart.h"
#include "console/core/term/panel.h"
#include "console/core/views/pane.h"
#include "console/features/past/day.h"
#include "console/features/past/screens.h"

enum { CHART_ROWS_MIN = 6, CHART_ROWS_MAX = 14, SIDE_BY_SIDE_COLUMNS = 120 };
enum { DAY_INTERVALS_MIN = 4, RECENT_INTERVALS_MIN = 4 };

struct past_chart {
    const char *title;
    struct day day;
    const struct group_past *stalls; /* To mark, or NULL. */
    bool is_lag;
};

static void poll_topic(struct view_poll *p)
{
    if (p->target->topic != nullptr && !view_target_has_partition(p->target)) {
        p->scope->past_topic = arena_strdup(&p->scope->arena, p->target->topic);
    }
}

static void poll_group(struct view_poll *p)
{
    p->scope->past_group = arena_strdup_or_null(&p->scope->arena, p->target->group);
}

/* A new topic or group shows its minutes. */
static struct day choose_span(const struct past_series *day, const struct past_series *recent,
                              int64_t read_ms)
{
    struct day chosen = day_of(day, read_ms);
    return chosen.count >= DAY_INTERVALS_MIN ? chosen : day_of(recent, read_ms);
}

static bool is_worth_drawing(const struct day *day)
{
    return day->count >= RECENT_INTERVALS_MIN && day_amount(day, day_find_peak(day)) > 0;
}

static int list_marks(const struct group_past *past, struct chart_mark *marks)
{
    int count = 0;
    for (int i = past != nullptr ? past->stall_count - 1 : -1;
         i >= 0 && count < ACTIVITY_STALLS_MAX; i--) {
        const struct past_stall *stall = &past->stalls[i];
        if (!past_stall_is_usual(past, stall)) {
            marks[count++] =
                (struct chart_mark){stall->from_ms, STYLE_NOTICE, past_stall_name(stall->kind)};
        }
    }
    return count;
}

static void draw_chart(const struct past_chart *from, struct screen *s, struct area area,
                       bool boxed)
{
    enum { MILLI = 1000 };
    const struct day *day = &from->day;
    int64_t values[ACTIVITY_POINTS_MAX + 1];
    int64_t times_ms[ACTIVITY_POINTS_MAX + 1];
    int count = from->is_lag ? day->count : day_count_rates(day);
    for (int i = 0; i < count; i++) {
        int64_t lag = day_amount(day, i);
        values[i + 1] = !from->is_lag ? day_rate_milli(day, i) : lag > 0 ? lag * MILLI : lag;
        times_ms[i + 1] = MIN(day->start_ms + ((i + 1) * day->series->interval_ms), day->read_ms);
    }
    values[0] = count > 0 ? values[1] : -1;
    times_ms[0] = day->start_ms;
    struct chart_mark marks[ACTIVITY_STALLS_MAX];
    struct chart chart = {values,
                          times_ms,
                          count + 1,
                          day->read_ms,
                          .unit = MILLI,
                          .format = text_rate,
                          .style = STYLE_METER,
                          .span_ms = day->read_ms - day->start_ms >
                                             ACTIVITY_DAY_MS - day->series->interval_ms
                                         ? ACTIVITY_DAY_MS
                                         : 0,
                          .shows_peaks = from->is_lag,
                          .marks = marks,
                          .mark_count = list_marks(from->stalls, marks)};
    const char *note = day_sum(day).is_complete ? nullptr : "incomplete";
    struct area inside =
        panel_draw(s, area, (struct panel_frame){from->title, note, STYLE_DIM, boxed});
    inside.rows += boxed; /* The bottom border serves as the time axis. */
    chart_draw(s, inside, &chart);
}

/* The table keeps all rows that it needs. */
static int count_spare_rows(const struct view *v, struct area body)
{
    int rows = body.rows - (int)MIN(v->table.row_count, (size_t)body.rows) - 2;
    return rows >= CHART_ROWS_MIN ? rows : 0;
}

static int draw_group(const struct view *v, UNUSED const struct row *row, struct screen *s,
                      struct area body)
{
    const struct model *m = v->model;
    const char *group = v->scope.group;
    const struct group_past *past = m != nullptr ? past_of_group(m, group) : nullptr;
    int rows = MIN(count_spare_rows(v, body), CHART_ROWS_MAX);
    if (past == nullptr || rows == 0) {
        return 0;
    }
    struct past_chart charts[] = {
        {"Lag",
         choose_span(past_group_series(m, group, ACTIVITY_LAG_DAY),
                     past_group_series(m, group, ACTIVITY_LAG_RECENT), past->read_ms),
         past, true},
        {"Records read per second",
         choose_span(past_group_series(m, group, ACTIVITY_READS_DAY),
                     past_group_series(m, group, ACTIVITY_READS_RECENT), past->read_ms),
         past, false}};
    int first = is_worth_drawing(&charts[0].day) ? 0 : 1;
    int count = is_worth_drawing(&charts[1].day) ? 2 - first : 1 - first;
    count = MIN(count, body.columns >= SIDE_BY_SIDE_COLUMNS ? 2 : 1);
    for (int i = 0; i < count; i++) {
        struct area area = pane_bottom_rows(body, rows);
        area.columns /= count;
        area.column += i * area.columns;
        draw_chart(&charts[first + i], s, area, body.rows >= VIEW_BOXED_ROWS);
    }
    return count > 0 ? rows : 0;
}

/* The diagnosis of a reader comes first if both do not fit. */
static int draw_topic(const struct view *v, const struct row *row, struct screen *s,
                      struct area body)
{
    const struct model *m = v->model;
    const struct model_topic *t = m != nullptr ? past_shown_topic(v) : nullptr;
    const struct topic_past *past = t != nullptr ? past_of_topic(m, t) : nullptr;
    int spare_rows = count_spare_rows(v, body);
    if (past == nullptr || spare_rows == 0) {
        return 0;
    }
    struct past_chart chart = {"Records written per second",
                               choose_span(past_topic_series(m, t, ACTIVITY_RECORDS_DAY),
                                           past_topic_series(m, t, ACTIVITY_RECORDS_RECENT),
                                           past->read_ms),
                               nullptr, false};
    if (!is_worth_drawing(&chart.day)) {
        return 0;
    }
    int rows = MIN(spare_rows, CHART_ROWS_MAX);
    struct area above = body;
    above.rows -= spare_rows >= rows + CHART_ROWS_MIN ? rows : 0;
    int own_rows = v->ops->pane(v, row, s, above);
    if (own_rows > 0 && above.rows == body.rows) {
        return own_rows;
    }
    draw_chart(&chart, s, pane_bottom_rows(body, rows), body.rows >= VIEW_BOXED_ROWS);
    return own_rows + rows;
}

const struct view_extension past_in_group = {"group", 10, .head = past_describe_group,
                                             .pane = draw_group, .poll = poll_group};
/* The flow has the lines of the partitions' extensions. */
const struct view_extension past_in_flow = {"partition", 10, .pane = draw_topic,
                                            .poll = poll_topic};
const struct view_extension past_in_partitions = {"partitions", 30, .head = past_describe_topic,
                                                  .poll = poll_topic};
