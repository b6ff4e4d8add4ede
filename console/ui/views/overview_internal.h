/* The data of the overview. overview.c computes it once per snapshot, overview_layout.c arranges
 * the panels and draws the health panel, and overview_panels.c draws the others. */
#ifndef CONSOLE_UI_VIEWS_OVERVIEW_INTERNAL_H
#define CONSOLE_UI_VIEWS_OVERVIEW_INTERNAL_H

#include "console/model/causes.h"
#include "console/model/throughput.h"
#include "console/ui/views/view.h"

enum { OVERVIEW_TOTALS = 5, OVERVIEW_MIN_BROKERS = 4, OVERVIEW_MAX_RANKED = 32 };

/* A row that the cursor can select: the cause of a problem, or a total such as "3 brokers". */
struct overview_line {
    struct model_cause cause; /* A total has only `what`, and the reason MODEL_REASON_NONE. */
    enum view_id opens;
};

/* The brokers, topics or groups with the highest scores, highest first. */
struct overview_ranking {
    struct overview_ranked {
        const void *item;
        int64_t score;
    } top[OVERVIEW_MAX_RANKED];
    int count;
};

/* Stored in view.extra. */
struct overview {
    struct overview_line lines[MODEL_MAX_CAUSES + OVERVIEW_TOTALS];
    int cause_count;
    struct model_throughput throughput;
    struct overview_ranking brokers; /* By severity of their problems. */
    struct overview_ranking topics;  /* By produce rate. */
    struct overview_ranking groups;  /* By lag. */
};

void overview_draw(struct view *v, struct screen *s, struct area area);
/* Formats how long the problem of an overview_line has lasted. */
void overview_since_value(const struct row *row, struct cell *c);

typedef void overview_panel(const struct view *v, struct screen *s, struct area area, bool boxed);
overview_panel overview_draw_brokers;
overview_panel overview_draw_record_rate;
overview_panel overview_draw_byte_rate;
overview_panel overview_draw_topics;
overview_panel overview_draw_groups;
overview_panel overview_draw_events;

#endif
