/* Relates the views to model/gaps.h, for the list and describe commands and for exports. */
#pragma once

#include "console/model/gaps.h"
#include "console/ui/views/view.h"

/* Returns what the view lacks. `more_parts` are the categories that are printed along with it. */
struct gaps listing_gaps_find(const struct model *m, const struct view_target *target,
                              unsigned more_parts);
/* Prints the line that ends an incomplete table, or nothing. */
void listing_gaps_print_footer(const struct gaps *gaps, FILE *to);
