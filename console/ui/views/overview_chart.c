/* The overview's chart: one of the cluster's series, with the events of its time. */
#include "console/model/snapshot/broker_status.h"
#include "console/model/snapshot/cluster_series.h"
#include "console/model/snapshot/freshness.h"
#include "console/model/snapshot/timeline.h"
#include "console/term/chart.h"
#include "console/term/panel.h"
#include "console/ui/views/overview.h"
#include "console/ui/views/overview_internal.h"
#include "console/ui/views/short_names.h"

enum { MINUTE_MS = 60000, DEFAULT_SPANS = 3, MARK_CELLS = 26, GAP_CELLS = 3 };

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
    enum series_kind kind = (enum series_kind)v->chart.series;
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
    v->chart.series = (int)kind_after(v->model, shown_kind(v));
}

/* Until the operator chooses, the span is the longest that the values nearly fill. */
int64_t overview_chart_span_ms(const struct view *v)
{
    if (v->chart.span_ms != 0) {
        return v->chart.span_ms;
    }
    struct series_points points;
    int at = DEFAULT_SPANS - 1;
    cluster_series_list(v->model, SERIES_RECORDS_IN, spans_ms[at], &points);
    int64_t covered_ms = points.count > 0 ? model_age_ms(v->model, points.times_ms[0]) : 0;
    while (at > 0 && covered_ms < spans_ms[at] * 2 / 3) {
        at--;
    }
    return spans_ms[at];
}

bool overview_chart_step_span(struct view *v, int step)
{
    int count = (int)ARRAY_LENGTH(spans_ms);
    int64_t span_ms = overview_chart_span_ms(v);
    int at = FIND_INDEX(i, count, spans_ms[i] == span_ms);
    v->chart.span_ms = spans_ms[MAX(MIN(at + step, count - 1), 0)];
    return v->chart.span_ms != span_ms;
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
    for (enum series_kind kind = kind_after(v->model, shown_kind(v));
         kind != shown_kind(v) && (others[0] == '\0' || line.columns >= OVERVIEW_WIDE_COLUMNS);
         kind = kind_after(v->model, kind)) {
        text_add(others, "%s%s", others[0] != '\0' ? ", " : "", kinds[kind].label);
    }
    const char *span = span_ms <= 60 * MINUTE_MS
                           ? TEXT_FORMAT("%d min", (int)(span_ms / MINUTE_MS))
                           : TEXT_FORMAT("%d h", (int)(span_ms / MINUTE_MS / 60));
    int end = draw_key(s, line.row, line.column + line.columns + 1, "< >", span);
    return draw_key(s, line.row, end, keys_name(keys_first(INPUT_FORMAT), TEXT_BUFFER), others);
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

static int list_marks(const struct view *v, struct arena *arena,
                      struct chart_mark marks[OVERVIEW_MAX_RANKED])
{
    struct overview_ranking events;
    overview_rank_events(v, overview_chart_span_ms(v), &events);
    for (int i = 0; i < events.count; i++) {
        const struct model_event *e = events.top[i].item;
        marks[i] = (struct chart_mark){e->at_ms, STYLE_DIM, NULL};
        if (overview_is_incident(e)) {
            char *text = TEXT_FORMAT("%s %.*s", e->object, (int)strcspn(e->what, ";,:"), e->what);
            marks[i].style = view_severity_style(e->severity);
            marks[i].label =
                arena_strdup(arena, short_names_sentence(v->model, text, MARK_CELLS, TEXT_BUFFER));
        }
    }
    return events.count;
}

void overview_draw_chart(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    LOCAL_ARENA(arena);
    const struct model *m = v->model;
    enum series_kind kind = shown_kind(v);
    struct series_points points;
    struct chart_mark marks[OVERVIEW_MAX_RANKED];
    struct chart chart = {points.values,
                          points.times_ms,
                          .now_ms = model_now_ms(m),
                          .unit = kinds[kind].unit,
                          .format = kinds[kind].format,
                          .style = STYLE_EMPHASIS,
                          .span_ms = overview_chart_span_ms(v),
                          .shows_peaks = !series_is_rate(kind),
                          .marks = marks,
                          .mark_count = list_marks(v, &arena, marks)};
    cluster_series_list(m, kind, MINUTE_MS, &points);
    int64_t latest =
        points.count > 0 && m->unreachable_ms == 0 ? points.values[points.count - 1] : -1;
    const char *title =
        TEXT_FORMAT("%s  %s", kinds[kind].title,
                    text_group_digits(chart.format(model_or_unknown(latest), TEXT_BUFFER)));
    cluster_series_list(m, kind, chart.span_ms, &points);
    chart.count = points.count;
    int32_t lacking = MODEL_NO_BROKER;
    int64_t until_ms = cluster_series_incomplete_until_ms(m, &lacking);
    if (kind != SERIES_UNDER_REPLICATED && points.count > 1 && points.times_ms[1] < until_ms) {
        chart.dim_until_ms = until_ms;
    }
    struct area inside = panel_draw(s, area, (struct panel_frame){title, .boxed = boxed});
    int end =
        draw_keys(v, s, (struct area){area.row, inside.column, 1, inside.columns}, chart.span_ms);
    int at = inside.column + text_cells(title) + 1;
    const char *past = describe_past(&chart, lacking, TEXT_BUFFER);
    if (at + text_cells(past) <= end + 1) {
        screen_put(s, area.row, at, STYLE_DIM, past);
    }
    inside.rows += boxed; /* The bottom border serves as the time axis. */
    chart_draw(s, inside, &chart);
}
