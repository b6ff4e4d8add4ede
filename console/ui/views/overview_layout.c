/* Divides the window among the overview's panels. */

#include "console/ui/views/overview_internal.h"
#include "console/model/snapshot/timeline.h"

enum {
    WIDE_COLUMNS = 120,       /* The hot partition's panel fits beside the brokers. */
    SIDE_GRAPH_COLUMNS = 76,  /* A graph fits beside the brokers. */
    SEPARATE_GRAPHS_ROWS = 26 /* The graphs have their own band. */
};

/* A horizontal band of the overview, with one panel or two side by side. */
struct band {
    overview_panel *left;
    overview_panel *right;
    int left_percent;
    int min_rows; /* With fewer rows than this, the band is left out, as it is for 0. */
    int wanted_rows;
    int rows;
};
enum { HEALTH, BROKERS, GRAPHS, RANKINGS, BUSIEST, EVENTS, BAND_COUNT };

/* Gives each band its minimum, from the top down, and then shares the rest a row at a time. */
static void share_rows(struct band bands[BAND_COUNT], int rows)
{
    struct band *rankings = &bands[RANKINGS];
    int last = HEALTH;
    for (int i = 0; i < BAND_COUNT; i++) {
        /* Two more topics and groups say more than a single event. */
        if (i == EVENTS && rankings->rows > 0) {
            int more = MAX(MIN(MIN(2, rows), rankings->wanted_rows - rankings->rows), 0);
            rankings->rows += more;
            rows -= more;
        }
        bool fits = bands[i].min_rows <= rows && (i <= BROKERS || bands[BROKERS].rows > 0);
        bands[i].rows = fits ? bands[i].min_rows : 0;
        rows -= bands[i].rows;
        last = bands[i].rows > 0 && i != BUSIEST ? i : last;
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
    bands[last].rows += rows;
}

static struct band health_band(const struct view *v, struct area area, bool boxed)
{
    struct overview_health_rows rows = overview_measure_health(v, area, boxed);
    /* In an outage, the problems matter more than the panels at the bottom. */
    bool is_critical = model_evaluate_health(v->model) == MODEL_HEALTH_CRITICAL;
    int share = is_critical ? area.rows * 2 / 3 : area.rows * 4 / 9;
    int min_rows = MIN(MAX(rows.least, MIN(rows.usual, share)), area.rows);
    return (struct band){overview_draw_health, NULL, 100, min_rows, rows.wanted, 0};
}

static struct band brokers_band(const struct overview *o, struct area area, bool boxed)
{
    int frame = boxed ? 2 : 1;
    int table = frame + boxed; /* Only a boxed table has column titles. */
    int rows = table + MAX(o->brokers.count, 1);
    struct band b = {
        overview_draw_brokers, NULL, 100, MIN(rows, table + OVERVIEW_MIN_BROKERS), rows, 0};
    if (area.rows < SEPARATE_GRAPHS_ROWS && area.columns >= SIDE_GRAPH_COLUMNS) {
        b.right = overview_draw_record_rate;
        b.left_percent = OVERVIEW_BROKERS_PERCENT;
        b.wanted_rows = MAX(b.wanted_rows, frame + 5);
    } else if (area.columns >= WIDE_COLUMNS) {
        b.right = overview_draw_busiest;
        b.left_percent = OVERVIEW_BROKERS_PERCENT;
        b.wanted_rows = MAX(b.wanted_rows, frame + 6);
    }
    b.min_rows = b.right != NULL ? MAX(b.min_rows, frame + 4) : b.min_rows;
    return b;
}

void overview_draw(struct view *v, struct screen *s, struct area area)
{
    const struct overview *o = v->extra;
    bool boxed = area.rows >= VIEW_BOXED_ROWS;
    int frame = boxed ? 2 : 1;
    int table = frame + boxed;
    int ranked = MAX(o->topics.count, o->groups.count);
    struct band brokers = brokers_band(o, area, boxed);
    struct band bands[BAND_COUNT] = {
        [HEALTH] = health_band(v, area, boxed),
        [BROKERS] = brokers,
        [GRAPHS] = {overview_draw_record_rate, overview_draw_byte_rate, 50,
                    brokers.right == overview_draw_record_rate ? 0 : 5, area.rows / 4 + 1, 0},
        [RANKINGS] = {overview_draw_topics, overview_draw_groups,
                      area.columns < WIDE_COLUMNS ? 42 : 50, table + 2, table + ranked, 0},
        [BUSIEST] = {overview_draw_busiest_line, NULL, 100, brokers.right != overview_draw_busiest,
                     1, 0},
        [EVENTS] = {overview_draw_events, NULL, 100, frame + 1,
                    MIN(area.rows / 6,
                        frame + v->model->event_count + timeline_of(v->model)->incident_count),
                    0},
    };
    share_rows(bands, area.rows);
    for (const struct band *b = bands; b < bands + BAND_COUNT; area.row += b->rows, b++) {
        int split = area.columns * b->left_percent / 100;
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
