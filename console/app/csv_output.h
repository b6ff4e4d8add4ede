/* CSV output of views (RFC 4180). It has the names and values of their JSON; see docs/json.md. */
#ifndef CONSOLE_APP_CSV_OUTPUT_H
#define CONSOLE_APP_CSV_OUTPUT_H

#include "console/model/gaps.h"
#include "console/ui/views/view.h"

/* Prints a header and the rows of a loaded view that has JSON. The view's filter and order apply if
 * v->ops->fields is set. If the listing is incomplete, a last column has the reasons, and there is
 * at least one row. */
void csv_print(const struct view *v, const struct gaps *gaps, FILE *to);

#endif
