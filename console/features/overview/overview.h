/* What the keys of the overview do. The view must have a snapshot. */
#pragma once

#include "console/core/views/view.h"

/* What the remedy key does for a problem. The command previews the action of its incident, or else
 * shows the evidence. It is "" if the evidence is the view that the row opens. */
struct overview_remedy {
    char command[TEXT_MAX]; /* A line for command_run(). */
    char label[TEXT_MAX];   /* One word for the key's hint. */
};
/* Returns NULL if the cursor is not on a problem. The view owns the result. */
const struct overview_remedy *overview_selected_remedy(const struct view *v);
/* Enlarges the chart, or selects the next series that the cluster can supply. After the last, the
 * chart shrinks again. */
void overview_chart_next_series(struct view *v);
/* Selects the next longer (`step` 1) or shorter (-1) time. Returns false if there is none. */
bool overview_chart_step_span(struct view *v, int step);
