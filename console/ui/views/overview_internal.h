/* The data of the overview. overview.c computes it once per snapshot, and overview_layout.c
 * arranges the panels, which overview_health.c, overview_chart.c and overview_panels.c draw. */
#pragma once

#include "console/model/health/group_causes.h"
#include "console/model/snapshot/throughput.h"
#include "console/ui/views/overview.h"

enum { OVERVIEW_TOTALS = 5, OVERVIEW_MIN_BROKERS = 5, OVERVIEW_MAX_RANKED = 32 };
enum { OVERVIEW_WIDE_COLUMNS = 120 };

/* A row that the cursor can select: the cause of a problem, a hot partition, or a total such as "3
 * brokers". */
struct overview_line {
    /* Lines other than causes have only texts, and the reason MODEL_REASON_NONE. */
    struct model_cause cause;
    bool is_total;
    enum view_id opens;
    struct overview_remedy remedy;
    const struct model_partition *partition; /* The hot partition, or NULL. */
};

/* The brokers, topics, groups or events with the highest scores, highest first. */
struct overview_ranking {
    struct overview_ranked {
        const void *item;
        int64_t score;
    } top[OVERVIEW_MAX_RANKED];
    int count;
    int total; /* The number of objects that were ranked. */
};

/* Stored in view.extra. */
struct overview {
    struct overview_line *lines; /* The causes, and then the totals. */
    int cause_count;
    struct overview_line hot_line;
    int idle_groups;
    struct overview_ranking brokers; /* By severity of their problems. */
    struct overview_ranking topics;  /* By produce rate, without idle and internal ones. */
    struct overview_ranking groups;  /* By lag. */
};

void overview_draw(struct view *v, struct screen *s, struct area area);
/* Formats how long the problem of an overview_line has lasted. */
void overview_since_value(const struct row *row, struct cell *c);

int64_t overview_chart_span_ms(const struct view *v);
/* Returns true for a problem of the cluster, and false for a change or an application's problem. */
bool overview_is_incident(const struct model_event *e);
/* Lists the most important events first: the problems in the chart's time, its other events, and
 * the problems of the last day. */
void overview_rank_events(const struct view *v, int64_t span_ms, struct overview_ranking *out);
void overview_rank_objects(const struct view *v, struct overview *o);

struct overview_health_rows {
    int least;  /* Enough for one row per warning or critical problem, and the selected one in full.
                 */
    int usual;  /* Enough for those problems in full, and the first notices. */
    int wanted; /* Enough for every notice. */
};
/* Measures the health panel, with its frame, for a view of the size `area`. All are 0 if the panel
 * has nothing to say. */
struct overview_health_rows overview_measure_health(const struct view *v, struct area area,
                                                    bool boxed);

/* Returns the number of lists that the brokers' panel puts side by side. */
int overview_broker_lists(const struct overview *o, struct area area, bool boxed);

typedef void overview_panel(const struct view *v, struct screen *s, struct area area, bool boxed);
overview_panel overview_draw_health;
overview_panel overview_draw_totals; /* One row, without a frame. */
overview_panel overview_draw_chart;
overview_panel overview_draw_brokers;
overview_panel overview_draw_topics;
overview_panel overview_draw_groups;
overview_panel overview_draw_events;
