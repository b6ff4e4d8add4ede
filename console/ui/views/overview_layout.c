/* Divides the window among the overview's panels. A panel with nothing to say is absent. */

#include "console/ui/views/overview_internal.h"

enum { MIN_CHART_ROWS = 5 };

/* A horizontal band of the overview, with one panel or two side by side. */
struct band {
    overview_panel *left;
    overview_panel *right;
    int min_rows; /* With fewer rows than this, the band is left out, as it is for 0. */
    int wanted_rows;
    int rows;
};
enum { HEALTH, TOTALS, CHART, BROKERS, RANKINGS, EVENTS, BAND_COUNT };

/* Gives each band its minimum, from the top down, and then shares the rest a row at a time. */
static void share_rows(struct band bands[BAND_COUNT], int rows)
{
    FOR_EACH_MUTABLE(b, bands, BAND_COUNT) {
        b->rows = b->min_rows <= rows ? b->min_rows : 0;
        rows -= b->rows;
    }
    for (int before = 0; rows != before;) {
        before = rows;
        for (int i = 0; i < BAND_COUNT && rows > 0; i++) {
            if (bands[i].rows > 0 && bands[i].rows < bands[i].wanted_rows) {
                bands[i].rows++;
                rows--;
            }
        }
    }
    bands[CHART].rows += MIN(rows, bands[CHART].rows);
}

static struct band health_band(const struct view *v, struct area area, bool boxed)
{
    struct overview_health_rows rows = overview_measure_health(v, area, boxed);
    /* In an outage, the problems matter more than the panels at the bottom. */
    bool is_critical = model_evaluate_health(v->model) == MODEL_HEALTH_CRITICAL;
    int share = is_critical ? area.rows * 2 / 3 : area.rows * 2 / 5;
    /* An operator who has chosen the chart's series or time must see the chart. */
    bool keeps_chart = v->chart.series != 0 || v->chart.span_ms != 0;
    int most = area.rows - 1 - (keeps_chart ? MIN(MIN_CHART_ROWS + boxed, area.rows / 2) : 0);
    int min_rows = MIN(MAX(rows.least, MIN(rows.usual, share)), most);
    return (struct band){overview_draw_health, NULL, min_rows, rows.wanted, 0};
}

/* Returns a band for `count` rows, of which `least` are worth `frame_rows` more. */
static struct band list_band(overview_panel *panel, int frame_rows, int count, int least)
{
    return (struct band){panel, NULL, count > 0 ? frame_rows + MIN(count, least) : 0,
                         frame_rows + count, 0};
}

static struct band rankings_band(const struct overview *o, int frame_rows)
{
    struct band b = list_band(o->topics.count > 0 ? overview_draw_topics : overview_draw_groups,
                              frame_rows, MAX(o->topics.count, o->groups.count), 2);
    b.right = o->topics.count > 0 && o->groups.count > 0 ? overview_draw_groups : NULL;
    return b;
}

void overview_draw(struct view *v, struct screen *s, struct area area)
{
    const struct overview *o = v->extra;
    bool boxed = area.rows >= VIEW_BOXED_ROWS;
    int frame = boxed ? 2 : 1;
    int table = frame + boxed; /* Only a boxed table has column titles. */
    int lists = overview_broker_lists(o, area, boxed);
    bool has_series = v->model->series != NULL || v->model->spark_count > 0;
    struct overview_ranking events;
    overview_rank_events(v, overview_chart_span_ms(v), &events);
    struct band bands[BAND_COUNT] = {
        [HEALTH] = health_band(v, area, boxed),
        [TOTALS] = {overview_draw_totals, NULL, 1, 1, 0},
        [CHART] = {overview_draw_chart, NULL, has_series ? MIN_CHART_ROWS + boxed : 0,
                   area.rows / 3, 0},
        [BROKERS] = list_band(overview_draw_brokers, table, (o->brokers.count + lists - 1) / lists,
                              (OVERVIEW_MIN_BROKERS + lists - 1) / lists),
        [RANKINGS] = rankings_band(o, table),
        [EVENTS] = list_band(overview_draw_events, frame, MIN(events.count, area.rows / 9), 1),
    };
    share_rows(bands, area.rows);
    for (const struct band *b = bands; b < bands + BAND_COUNT; area.row += b->rows, b++) {
        int split = b->right != NULL ? area.columns * 12 / 25 : area.columns;
        int gap = boxed || b->right == NULL ? 0 : 2;
        if (b->rows > 0) {
            b->left(v, s, (struct area){area.row, area.column, b->rows, split - gap}, boxed);
        }
        if (b->rows > 0 && b->right != NULL) {
            b->right(v, s,
                     (struct area){area.row, area.column + split, b->rows, area.columns - split},
                     boxed);
        }
    }
}
