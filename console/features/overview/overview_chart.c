/* The overview's charts: a strip of throughput and latency, or one enlarged series. They mark the
 * events of their time. */
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/cluster_series.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/term/chart.h"
#include "console/core/term/panel.h"
#include "console/core/views/short_names.h"
#include "console/features/overview/overview.h"
#include "console/features/overview/overview_internal.h"

enum { MINUTE_MS = 60000, MAX_DEFAULT_SPAN_MS = 15 * MINUTE_MS, MARK_CELLS = 26, GAP_CELLS = 3 };

static const int spans_ms[] = {MINUTE_MS, 5 * MINUTE_MS, 15 * MINUTE_MS, 120 * MINUTE_MS,
                               1440 * MINUTE_MS};

static const struct {
    const char *title;
    const char *label; /* In the list of the other series. */
    char *(*format)(int64_t value, char out[TEXT_MAX]);
    int unit;
} kinds[SERIES_KINDS] = {
    [SERIES_RECORDS_IN] = {"Records/s", "records", text_rate, 1000},
    [SERIES_PRODUCE_LATENCY] = {"Produce latency, p99", "latency", broker_latency_text, 1000},
    [SERIES_UNDER_REPLICATED] = {"Under-replicated partitions", "under-replicated", text_count, 10},
    [SERIES_BYTES_IN] = {"Bytes/s in", "bytes in", text_size, 1024},
    [SERIES_BYTES_OUT] = {"Bytes/s out", "bytes out", text_size, 1024}};

static enum series_kind shown_kind(const struct view *v)
{
    enum series_kind kind = (enum series_kind)overview_state(v)->series;
    return cluster_series_has(v->model, kind) ? kind : SERIES_RECORDS_IN;
}

static enum series_kind kind_after(const struct model *m, enum series_kind kind)
{
    do {
        kind = (kind + 1) % SERIES_KINDS;
    } while (!cluster_series_has(m, kind));
    return kind;
}

void overview_chart_next_series(struct view *v)
{
    enum series_kind next =
        overview_state(v)->is_enlarged ? kind_after(v->model, shown_kind(v)) : SERIES_RECORDS_IN;
    overview_state(v)->is_enlarged = !overview_state(v)->is_enlarged || next != SERIES_RECORDS_IN;
    overview_state(v)->series = (int)next;
}

/* Until the operator chooses, the span is the longest that the values fill. */
int64_t overview_chart_span_ms(const struct view *v)
{
    if (overview_state(v)->span_ms != 0) {
        return overview_state(v)->span_ms;
    }
    struct series_points points;
    cluster_series_list(v->model, SERIES_RECORDS_IN, MAX_DEFAULT_SPAN_MS, &points);
    int64_t from_ms =
        MAX(points.count > 0 ? points.times_ms[0] : INT64_MAX, v->scope.events.from_ms);
    int64_t covered_ms = model_now_ms(v->model) - MIN(from_ms, model_now_ms(v->model));
    return MIN(chart_fit_span_ms(covered_ms), MAX_DEFAULT_SPAN_MS);
}

bool overview_chart_step_span(struct view *v, int step)
{
    int count = (int)ARRAY_LENGTH(spans_ms);
    int64_t span_ms = overview_chart_span_ms(v);
    /* The default span may lie between two of the list. */
    int shorter = ARRAY_SUM(int, s, spans_ms, count, *s < span_ms);
    int at = step < 0 ? shorter - 1 : shorter + (shorter < count && spans_ms[shorter] == span_ms);
    if (at < 0 || at >= count) {
        return false;
    }
    overview_state(v)->span_ms = spans_ms[at];
    view_reload(v); /* The events depend on the span. */
    return true;
}

/* Draws a key and its label, ending before column `end`, and returns the column before them. */
static int draw_key(struct screen *s, int row, int end, const char *key, const char *label)
{
    int start = end - text_cells(key) - text_cells(label) - GAP_CELLS;
    int at = screen_put(s, row, start, STYLE_KEY, TEXT_FORMAT(" %s ", key));
    screen_put(s, row, screen_put(s, row, at, STYLE_DIM, label), STYLE_NORMAL, " ");
    return start;
}

/* Returns the first column of the keys, which list as many of the other series as fit. */
static int draw_keys(const struct view *v, struct screen *s, struct area line, int64_t span_ms)
{
    char others[TEXT_MAX] = "";
    text_add(others, "%s", overview_state(v)->is_enlarged ? "" : "enlarge");
    for (enum series_kind kind = kind_after(v->model, shown_kind(v));
         overview_state(v)->is_enlarged && kind != SERIES_RECORDS_IN &&
         (others[0] == '\0' || line.columns >= OVERVIEW_WIDE_COLUMNS);
         kind = kind_after(v->model, kind)) {
        text_add(others, "%s%s", others[0] != '\0' ? ", " : "", kinds[kind].label);
    }
    const char *span = span_ms < MINUTE_MS ? TEXT_FORMAT("%d s", (int)(span_ms / 1000))
                       : span_ms <= 60 * MINUTE_MS
                           ? TEXT_FORMAT("%d min", (int)(span_ms / MINUTE_MS))
                           : TEXT_FORMAT("%d h", (int)(span_ms / MINUTE_MS / 60));
    int end = draw_key(s, line.row, line.column + line.columns + 1, "< >", span);
    return draw_key(s, line.row, end, keys_name(keys_first(INPUT_FORMAT), TEXT_BUFFER),
                    others[0] != '\0' ? others : "shrink");
}

/* Says whose traffic the chart lacks, or else when it was highest. */
static char *describe_past(const struct chart *c, int32_t lacking, char out[TEXT_MAX])
{
    int peak = 0;
    for (int i = 0; i < c->count; i++) {
        peak = c->values[i] >= c->values[peak] ? i : peak;
    }
    if (c->dim_until_ms != 0) {
        text_add(out, " lacks broker %d before -%s ", (int)lacking,
                 TEXT_AGE(c->now_ms - c->dim_until_ms));
    } else if (peak < c->count - 1) {
        text_add(out, " peak %s, %s ago ",
                 text_group_digits(c->format(c->values[peak], TEXT_BUFFER)),
                 TEXT_AGE(c->now_ms - c->times_ms[peak]));
    }
    return out;
}

bool overview_is_incident(const struct model_event *e)
{
    return e->severity > MODEL_HEALTH_OK && !starts_with(e->object, "group ") &&
           !starts_with(e->object, "connector ");
}

static int list_marks(const struct view *v, struct arena *arena,
                      struct chart_mark marks[OVERVIEW_MAX_RANKED])
{
    const struct overview_ranking *events = &((const struct overview *)v->extra)->marks;
    for (int i = 0; i < events->count; i++) {
        const struct model_event *e = events->top[i].item;
        marks[i] = (struct chart_mark){e->at_ms, STYLE_DIM, NULL};
        if (overview_is_incident(e)) {
            char *text = TEXT_FORMAT("%s %.*s", e->object, (int)strcspn(e->what, ";,:"), e->what);
            marks[i].style = view_severity_style(e->severity);
            marks[i].label =
                arena_strdup(arena, short_names_sentence(v->model, text, MARK_CELLS, TEXT_BUFFER));
        }
    }
    return events->count;
}

/* One series in a panel. */
struct series_panel {
    enum series_kind kind;
    int64_t span_ms;
    bool has_keys;
    bool boxed;
};

static void draw_series(const struct view *v, struct screen *s, struct area area,
                        struct series_panel panel)
{
    LOCAL_ARENA(arena);
    const struct model *m = v->model;
    enum series_kind kind = panel.kind;
    struct series_points points;
    struct chart_mark marks[OVERVIEW_MAX_RANKED];
    struct chart chart = {points.values,
                          points.times_ms,
                          .now_ms = model_now_ms(m),
                          .unit = kinds[kind].unit,
                          .format = kinds[kind].format,
                          .style = STYLE_METER,
                          .span_ms = panel.span_ms,
                          .lacks_axes = !panel.boxed && !overview_state(v)->is_enlarged,
                          .shows_peaks = !series_is_rate(kind),
                          .marks = marks,
                          .mark_count = list_marks(v, &arena, marks)};
    cluster_series_list(m, kind, MINUTE_MS, &points);
    int64_t latest =
        points.count > 0 && m->unreachable_ms == 0 ? points.values[points.count - 1] : -1;
    bool is_brief = area.columns < OVERVIEW_WIDE_COLUMNS / 2 && kind == SERIES_PRODUCE_LATENCY;
    const char *title =
        TEXT_FORMAT("%s  %s", is_brief ? "Latency" : kinds[kind].title,
                    text_group_digits(chart.format(model_or_unknown(latest), TEXT_BUFFER)));
    cluster_series_list(m, kind, chart.span_ms, &points);
    chart.count = points.count;
    int32_t lacking = MODEL_NO_BROKER;
    int64_t until_ms = cluster_series_incomplete_until_ms(m, &lacking);
    if (kind != SERIES_UNDER_REPLICATED && points.count > 1 && points.times_ms[1] < until_ms) {
        chart.dim_until_ms = until_ms;
    }
    struct area inside = panel_draw(s, area, (struct panel_frame){title, .boxed = panel.boxed});
    struct area top = {area.row, inside.column, 1, inside.columns};
    int end = panel.has_keys ? draw_keys(v, s, top, chart.span_ms) : top.column + top.columns - 1;
    int at = inside.column + text_cells(title) + 1;
    const char *past = describe_past(&chart, lacking, TEXT_BUFFER);
    if (at + text_cells(past) <= end + 1) {
        screen_put(s, area.row, at, STYLE_DIM, past);
    }
    inside.rows += panel.boxed; /* The bottom border serves as the time axis. */
    chart_draw(s, inside, &chart);
}

void overview_draw_chart(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    draw_series(v, s, area,
                (struct series_panel){shown_kind(v), overview_chart_span_ms(v), true, boxed});
}

void overview_draw_strip(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    struct series_panel panel = {SERIES_RECORDS_IN, overview_chart_span_ms(v), true, boxed};
    if (cluster_series_has(v->model, SERIES_PRODUCE_LATENCY)) {
        struct area left = area;
        left.columns = area.columns / 2 - (boxed ? 0 : 2);
        area.column += area.columns / 2;
        area.columns -= area.columns / 2;
        draw_series(v, s, left, (struct series_panel){panel.kind, panel.span_ms, false, boxed});
        panel.kind = SERIES_PRODUCE_LATENCY;
    }
    draw_series(v, s, area, panel);
}
