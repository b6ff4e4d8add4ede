/* The data of the overview. overview.c computes it once per snapshot, and overview_layout.c
 * arranges the panels, which overview_health.c, overview_chart.c, overview_flows.c and
 * overview_panels.c draw. */
#pragma once

#include "console/core/health/group_causes.h"
#include "console/core/snapshot/throughput.h"
#include "console/core/term/panel.h"
#include "console/features/overview/overview.h"

enum { OVERVIEW_TOTALS = 5, OVERVIEW_MIN_BROKERS = 5, OVERVIEW_MAX_RANKED = 32 };
enum { OVERVIEW_WIDE_COLUMNS = 120 };

/* The id.number of a row that is a cause, and of one that is a topic's flow. */
enum { OVERVIEW_CAUSE_ROW = 1, OVERVIEW_FLOW_ROW = 2 };

/* A row that the cursor can select: the cause of a problem, a hot partition, a total such as "3
 * brokers", or a topic's flow. */
struct overview_line {
    /* Lines other than causes have only texts, and the reason MODEL_REASON_NONE. */
    struct model_cause cause;
    const char *label; /* Replaces the severity of a line that is no cause, or is NULL. */
    bool is_total;
    const struct view_ops *opens;
    struct overview_remedy remedy;
    const struct shared_entry *note; /* On the cause's object, or NULL. */
    const struct model_partition *partition; /* The hot partition, or NULL. */
    const struct overview_flow *flow;        /* NULL unless the row is a flow. */
    const char *topic;                       /* Of the flow or of the cause, or NULL. */
};

/* The brokers, topics or events with the highest scores, highest first. */
struct overview_ranking {
    struct overview_ranked {
        const void *item;
        int64_t score;
        int similar_count; /* The older events for which an event stands. */
    } top[OVERVIEW_MAX_RANKED];
    int count;
    int total; /* The number of objects that were ranked. */
};

/* An item of overview.brokers. The columns of the brokers' view read its first member. */
struct overview_broker {
    struct model_broker broker;
    struct pair_totals as_follower;
};

/* Stored in view.extra. */
struct overview {
    struct overview_line *lines; /* The causes, and then the totals. */
    int cause_count;
    struct overview_line hot_line;
    struct overview_line note_line; /* Its text is the cluster's note. */
    struct overview_line handover_line;
    struct overview_ranking brokers; /* By severity of their problems. */
    int flow_topic_count;            /* Including those that have no row. */
    /* The most important first: the problems in the chart's time, its other events, and the
     * problems of the last day. `marks` has every occurrence, and `events` folds repetitions. */
    struct overview_ranking marks;
    struct overview_ranking events;
};

/* Stored in view.state. The chart and the events omit what precedes view.scope.events.from_ms. */
struct overview_state {
    bool is_enlarged; /* The chart shows one series in place of the strip. */
    int series;       /* An enum series_kind. */
    int64_t span_ms;  /* The chart's time; 0 until the operator chooses one. */
    struct marks known_problems;
};

static inline struct overview_state *overview_state(const struct view *v)
{
    return v->state;
}

void overview_draw(struct view *v, struct screen *s, struct area area);
/* Returns false for a line that only informs, such as a group that is catching up. */
bool overview_needs_action(const struct model_cause *c);
/* Formats how long the problem of an overview_line has lasted. */
void overview_since_value(const struct row *row, struct cell *c);

int64_t overview_chart_span_ms(const struct view *v);
/* Returns true for a problem of the cluster, and false for a change or an application's problem. */
bool overview_is_incident(const struct model_event *e);
/* Inserts an item after those with the same or a higher score. */
void overview_rank(struct overview_ranking *r, const void *item, int64_t score);
void overview_rank_objects(struct view *v, struct overview *o);
/* Adds the rows of the flows to the view's table. */
void overview_load_flows(struct view *v, struct overview *o);

/* What the panel of flows would show in an unlimited space. */
struct overview_flow_rows {
    int topic_count;
    int line_count;
};
struct overview_flow_rows overview_measure_flows(const struct view *v);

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

/* Draws a panel's frame. A warning replaces its note if the data in `parts` is incomplete. */
void overview_draw_frame(const struct view *v, struct screen *s, struct area area,
                         struct panel_frame frame, unsigned parts);

typedef void overview_panel(const struct view *v, struct screen *s, struct area area, bool boxed);
overview_panel overview_draw_health;
overview_panel overview_draw_totals; /* One row, without a frame. */
overview_panel overview_draw_strip;  /* Throughput and latency, side by side. */
overview_panel overview_draw_chart;  /* One series, enlarged. */
overview_panel overview_draw_brokers;
overview_panel overview_draw_flows;
overview_panel overview_draw_events;
