/* Each broker's load before and after a plan, and the chart that previews show of it. */
#pragma once

#include "console/core/engine/action.h"

struct broker_totals {
    int64_t bytes;
    int replicas;
    int leaders;
    int64_t bytes_per_s; /* Of its leaders; 0 unless plan->has_traffic. */
};

struct broker_load {
    int32_t broker;
    struct broker_totals before;
    struct broker_totals after;
    int64_t incoming_bytes;
    int rank; /* 0 for the broker that changes most. A small window shows the lowest ranks. */
};

enum { BROKER_LOAD_HEADING = -1 };

/* Fills plan->loads, in the order of m->brokers, from the plan's rows. */
void broker_load_project(struct action_plan *plan, const struct model *m);
/* Sets the ranks again, after the caller has added the traffic. */
void broker_load_rank(struct action_plan *plan);
/* Formats the chart's line for plan->loads[index], or its heading, for a window of `columns` cells.
 * The bars show traffic, bytes, or leaders if the plan only reorders replicas. Returns `out`. */
char *broker_load_line(const struct action_plan *plan, int index, int columns, char out[TEXT_MAX]);
/* Sets size_bytes and skipped_bytes of a row that already has both assignments. */
void broker_load_size_row(struct action_row *row, const struct model *m,
                          const struct model_partition *p);
