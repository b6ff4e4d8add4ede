/* A page is a set of views with a line of sub-tabs: the Cluster and Security tabs, and the page of
 * each topic, group and broker.
 *
 * A sub-tab is an ordinary view that is limited to the page's object. Pages have no state. A view's
 * id and scope determine its page, however the view was opened. */
#pragma once

#include "console/core/ui/ui.h"

/* Returns the view of the top-level tab under which `v` belongs, if it belongs under one. */
enum view_id page_find_home(const struct view *v);
/* Opens the next (`step` 1) or previous (-1) sub-tab. The page of an object wraps around. Returns
 * false at the end of another page, and if the current view is on no page. */
bool page_step(struct ui *ui, int step);
/* Opens the sub-tab of a TARGET_SUBTAB in place of the current view. */
void page_open_tab(struct ui *ui, size_t index);
/* Draws the summary and the sub-tabs of the view's page, if any, in the rows [top, bottom). Returns
 * the first free row. */
int page_draw(const struct view *v, struct screen *s, int top, int bottom);
