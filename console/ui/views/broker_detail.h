/* The details of one broker, for the pane below the brokers view. */
#ifndef CONSOLE_UI_VIEWS_BROKER_DETAIL_H
#define CONSOLE_UI_VIEWS_BROKER_DETAIL_H

#include "console/ui/views/view.h"

/* Returns the rows that broker_detail_draw() needs, including its frame. */
int broker_detail_rows(const struct model_broker *b, bool boxed);
void broker_detail_draw(const struct model *m, const struct model_broker *b, struct screen *s,
                        struct area area, bool boxed);

#endif
