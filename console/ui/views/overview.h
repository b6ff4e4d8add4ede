/* What the keys of the overview do. The view must have a snapshot. */
#pragma once

#include "console/ui/views/view.h"

/* Returns the command that the selected problem advises, as a line for the prompt, or NULL. */
char *overview_remedy(const struct view *v, char out[TEXT_MAX]);
/* Selects the next series that the cluster can supply. */
void overview_chart_next_series(struct view *v);
/* Selects the next longer (`step` 1) or shorter (-1) time. Returns false if there is none. */
bool overview_chart_step_span(struct view *v, int step);
