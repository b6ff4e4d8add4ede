/* The top-level tabs, and their pages. A page is a set of views with a line of sub-tabs: the
 * Cluster and Security tabs, and the page of each topic, group and broker.
 *
 * A sub-tab is an ordinary view that is limited to the page's object. Pages have no state. A view's
 * kind and scope determine its page, however the view was opened. */
#pragma once

#include "console/core/ui/ui.h"
#include "console/core/views/object_summary.h"

/* A row of feature.tabs. The tabs are in the order of their keys, and those without one follow. */
struct tab {
    const char *label;
    enum input input;
    const struct view_ops *view;
    /* If this is set, each row of the view has a page. Otherwise the tab itself may have one. */
    const struct object_kind *object;
    /* These may be NULL. The first fills a zeroed summary of the object in the view's scope. */
    void (*summarize)(const struct view *v, struct object_summary *out);
    void (*draw_note)(const struct view *v, struct screen *s, int row, int first_column);
    bool (*is_available)(const struct model *m);
};

/* A row of feature.subtabs. */
struct subtab {
    const char *tab; /* The label of the tab on whose page it is. */
    int position;    /* Among its sub-tabs; see console/core/position.h. */
    const char *label;
    const struct view_ops *view;
    bool (*is_available)(const struct view *v); /* NULL means always. v->model is set. */
    bool is_leader_only;                        /* As in struct view_target. */
};

enum { PAGE_MAX_TABS = 16 };

/* Returns the tab at this index, or NULL after the last. */
const struct tab *page_tab_at(int index);
/* A subtab.is_available for a view that needs more than Kafka's APIs. */
bool page_has_barnabas(const struct view *v);
/* Returns the view of the top-level tab under which `v` belongs, if it belongs under one. */
const struct view_ops *page_find_home(const struct view *v);
/* Opens the next (`step` 1) or previous (-1) sub-tab. The page of an object wraps around. Returns
 * false at the end of another page, and if the current view is on no page. */
bool page_step(struct ui *ui, int step);
/* Opens the sub-tab of a TARGET_SUBTAB in place of the current view. */
void page_open_tab(struct ui *ui, size_t index);
/* Draws the summary and the sub-tabs of the view's page, if any, in the rows [top, bottom). Returns
 * the first free row. */
int page_draw(const struct view *v, struct screen *s, int top, int bottom);
