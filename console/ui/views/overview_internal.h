/* The data of the overview. overview.c computes it once per snapshot, and overview_layout.c
 * arranges the panels, which overview_health.c, overview_busiest.c and overview_panels.c draw. */
#pragma once

#include "console/model/health/group_causes.h"
#include "console/model/snapshot/throughput.h"
#include "console/ui/views/view.h"

enum { OVERVIEW_TOTALS = 5, OVERVIEW_MIN_BROKERS = 5, OVERVIEW_MAX_RANKED = 32 };
enum { OVERVIEW_BROKERS_PERCENT = 65 }; /* Of the width, if another panel is beside them. */

/* A row that the cursor can select: the cause of a problem, a total such as "3 brokers", the hot
 * partition or the top client. */
struct overview_line {
    /* Lines other than causes have only `what`, and the reason MODEL_REASON_NONE. */
    struct model_cause cause;
    bool is_total;
    enum view_id opens;
};

/* The brokers, topics or groups with the highest scores, highest first. */
struct overview_ranking {
    struct overview_ranked {
        const void *item;
        int64_t score;
    } top[OVERVIEW_MAX_RANKED];
    int count;
    int total; /* The number of objects that were ranked. */
};

struct overview_busiest {
    const struct model_partition *partition; /* By record rate, or NULL if all are idle. */
    const struct model_client *writer;       /* That partition's busiest writer, or NULL. */
    int64_t writer_rate_milli;
    const struct model_client *client; /* The busiest application, or NULL. */
    struct overview_line partition_line;
    struct overview_line client_line;
};

/* Stored in view.extra. */
struct overview {
    struct overview_line lines[MODEL_MAX_CAUSES + OVERVIEW_TOTALS];
    int cause_count;
    struct model_throughput throughput;
    struct overview_busiest busiest;
    struct overview_ranking brokers; /* By severity of their problems. */
    struct overview_ranking topics;  /* By produce rate, without internal topics. */
    struct overview_ranking groups;  /* By lag. */
};

void overview_draw(struct view *v, struct screen *s, struct area area);
/* Formats how long the problem of an overview_line has lasted. */
void overview_since_value(const struct row *row, struct cell *c);

/* Fills `b`, and adds its lines to the view's table. */
void overview_load_busiest(struct view *v, struct overview_busiest *b);

struct overview_health_rows {
    int least;  /* Enough for one row per warning or critical problem, and the selected one in full.
                 */
    int usual;  /* Enough for those problems in full, and the first notices. */
    int wanted; /* Enough for every notice. */
};
/* Measures the health panel, with its frame, for a view of the size `area`. */
struct overview_health_rows overview_measure_health(const struct view *v, struct area area,
                                                    bool boxed);

typedef void overview_panel(const struct view *v, struct screen *s, struct area area, bool boxed);
overview_panel overview_draw_health;
overview_panel overview_draw_busiest;
overview_panel overview_draw_busiest_line; /* The same in one row, without a frame. */
overview_panel overview_draw_brokers;
overview_panel overview_draw_record_rate;
overview_panel overview_draw_byte_rate;
overview_panel overview_draw_topics;
overview_panel overview_draw_groups;
overview_panel overview_draw_events;
