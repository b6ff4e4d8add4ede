/* Measures the progress of a plan that copies replicas, and estimates the time that it needs. */
#pragma once

#include "console/core/engine/action.h"

/* Recomputes a->moves, and the copied bytes of the running batch, from snapshot `m`. */
void copy_progress_update(struct action *a, const struct model *m);
/* Returns true if the action waits for replicas to be copied. */
bool copy_progress_applies(const struct action *a);

/* The functions below format one line and return `out`. */

/* For the preview: "About 4 min at the current throttle of 100.0 KiB/s. Keep the console...". */
char *copy_progress_estimate(const struct action *a, char out[TEXT_MAX]);
/* A meter of `cells` cells and a percentage, for any running action. */
char *copy_progress_meter(const struct action *a, int cells, char out[TEXT_MAX]);
/* "12.0 MiB of 65.0 MiB, 1.0 MiB/s, ETA 53 s". */
char *copy_progress_bytes(const struct action *a, char out[TEXT_MAX]);

/* Returns a broker that is down although `row` copies a replica to it, or MODEL_NO_BROKER. */
int32_t copy_progress_find_dead_destination(const struct action_row *row, const struct model *m);
