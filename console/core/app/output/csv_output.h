/* CSV output of views (RFC 4180). It has the names and values of their JSON; see scripting.md. */
#pragma once

#include "common/base/prelude.h"

struct gaps;
struct view;

/* Prints a header and the rows of a loaded view that has JSON. The view's filter and order apply if
 * v->table.fields is set. If the listing is incomplete, a last column has the reasons, and there is
 * at least one row. */
void csv_print(const struct view *v, const struct gaps *gaps, FILE *to);

struct json_t *json_of_view(const struct view *v); /* Returns those rows as a new array. */
