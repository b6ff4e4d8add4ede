/* What the views of clients and of one partition share with the detail pane. */
#ifndef CONSOLE_UI_VIEWS_CLIENTS_H
#define CONSOLE_UI_VIEWS_CLIENTS_H

#include "console/ui/views/view.h"

/* Draws the keys and the replicas of VIEW_PARTITION at the bottom of `body`. Returns the number of
 * rows used. */
int partition_draw_details(const struct view *v, struct screen *s, struct area body);

#endif
