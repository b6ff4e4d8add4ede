/* Divides the window among the overview's panels. A panel with nothing to say is absent. */

#include "console/features/overview/overview_internal.h"

enum { MIN_CHART_ROWS = 5, MIN_FLOW_LINES = 2, USUAL_FLOW_LINES = 5 };

/* A horizontal band of the overview. */
struct band {
    overview_panel *draw;
    int min_rows; /* With fewer rows than this, the band is left out, as it is for 0. */
    int wanted_rows;
    int most_rows; /* What it can use once every band has its wanted rows. */
    int rows;
};
/* From the top of the screen down. */
enum band_id { HEALTH, TOTALS, CHART, FLOWS, BROKERS, EVENTS, BAND_COUNT };

/* Adds a row at a time to the bands that are shown, and returns the rows that remain. */
static int grow_bands(struct band bands[BAND_COUNT], int rows, bool has_spare_rows)
{
    for (int before = 0; rows != before;) {
        before = rows;
        for (struct band *b = bands; b < bands + BAND_COUNT && rows > 0; b++) {
            if (b->rows > 0 && b->rows < (has_spare_rows ? b->most_rows : b->wanted_rows)) {
                b->rows++;
                rows--;
            }
        }
    }
    return rows;
}

/* Gives each band its minimum, the most important first, and then shares the rest. `chosen` is the
 * band that the operator is using. */
static void share_rows(struct band bands[BAND_COUNT], enum band_id chosen, int rows)
{
    const enum band_id order[] = {HEALTH, TOTALS, chosen, BROKERS, FLOWS, CHART};
    FOR_EACH(id, order, ARRAY_LENGTH(order)) {
        struct band *b = &bands[*id];
        if (b->rows == 0 && b->min_rows <= rows) {
            b->rows = b->min_rows;
            rows -= b->rows;
        }
    }
    /* A few more flows tell more than the last event does. */
    struct band *flows = &bands[FLOWS];
    int more = flows->rows == 0
                   ? 0
                   : MIN(flows->wanted_rows - flows->rows, USUAL_FLOW_LINES - MIN_FLOW_LINES);
    flows->rows += MIN(more, rows);
    rows -= MIN(more, rows);
    bands[EVENTS].rows = bands[EVENTS].min_rows <= rows ? bands[EVENTS].min_rows : 0;
    rows -= bands[EVENTS].rows;
    grow_bands(bands, grow_bands(bands, rows, false), true);
}

/* `kept_rows` must remain for another band. */
static struct band health_band(const struct view *v, struct area area, bool boxed, int kept_rows)
{
    struct overview_health_rows rows = overview_measure_health(v, area, boxed);
    /* In an outage, the problems matter more than the panels at the bottom. */
    bool is_critical = model_evaluate_health(v->model) == MODEL_HEALTH_CRITICAL;
    int share = is_critical ? area.rows * 2 / 3 : area.rows * 2 / 5;
    int most = area.rows - 1 - kept_rows;
    int min_rows = MIN(MAX(rows.least, MIN(rows.usual, share)), most);
    return (struct band){overview_draw_health, min_rows, rows.wanted, 0, 0};
}

static struct band chart_band(const struct view *v, struct area area, bool boxed)
{
    if (v->model->series == NULL && v->model->spark_count == 0) {
        return (struct band){0};
    }
    if (overview_state(v)->is_enlarged) {
        int rows = MIN(MIN_CHART_ROWS + boxed, area.rows / 2);
        int health_rows = overview_measure_health(v, area, boxed).usual;
        rows = MAX(rows, (area.rows - health_rows) / 2);
        return (struct band){overview_draw_chart, rows, rows, area.rows, 0};
    }
    return boxed ? (struct band){overview_draw_strip, 4, 6, area.rows / 5, 0}
                 : (struct band){overview_draw_strip, 2, 3, 4, 0};
}

/* Returns a band for `count` rows, of which `least` are worth `frame_rows` more. */
static struct band list_band(overview_panel *panel, int frame_rows, int count, int least)
{
    return (struct band){panel, count > 0 ? frame_rows + MIN(count, least) : 0, frame_rows + count,
                         0, 0};
}

void overview_draw(struct view *v, struct screen *s, struct area area)
{
    const struct overview *o = v->extra;
    const struct row *selected = table_selected(&v->table);
    bool boxed = area.rows >= VIEW_BOXED_ROWS;
    int frame = boxed ? 2 : 1;
    int lists = overview_broker_lists(o, area, boxed);
    struct overview_flow_rows flows = overview_measure_flows(v);
    struct band bands[BAND_COUNT] = {
        [TOTALS] = {overview_draw_totals, 1, 1, 0, 0},
        [CHART] = chart_band(v, area, boxed),
        [FLOWS] = list_band(overview_draw_flows, frame + 1, flows.line_count, MIN_FLOW_LINES),
        /* Only a boxed list of brokers has column titles. */
        [BROKERS] =
            list_band(overview_draw_brokers, frame + boxed, (o->brokers.count + lists - 1) / lists,
                      (OVERVIEW_MIN_BROKERS + lists - 1) / lists),
        [EVENTS] = list_band(overview_draw_events, frame, MIN(o->events.count, area.rows / 9), 1),
    };
    /* Blank lines between the topics help only if there is room for all of them. */
    int spaced_rows = bands[FLOWS].wanted_rows + flows.topic_count - 1;
    bands[FLOWS].wanted_rows =
        boxed && spaced_rows <= area.rows / 2 ? spaced_rows : bands[FLOWS].wanted_rows;
    /* In a large window, the events fill the rest, and say so if there are none. */
    if (boxed) {
        bands[EVENTS].min_rows = frame + 1;
    }
    bands[EVENTS].most_rows = boxed ? area.rows : frame + o->events.count;
    enum band_id chosen = overview_state(v)->is_enlarged                                 ? CHART
                          : selected != NULL && selected->id.number == OVERVIEW_FLOW_ROW ? FLOWS
                                                                                         : TOTALS;
    bands[HEALTH] = health_band(v, area, boxed, chosen == TOTALS ? 0 : bands[chosen].min_rows);
    share_rows(bands, chosen, area.rows);
    table_mark_drawn(&v->table);
    for (const struct band *b = bands; b < bands + BAND_COUNT; area.row += b->rows, b++) {
        if (b->rows > 0) {
            b->draw(v, s, (struct area){area.row, area.column, b->rows, area.columns}, boxed);
        }
    }
}
