/* Reports the unreadable rows of the stored tables, and converts the rows of release 0.10.0 once
 * every node has been upgraded. */
#pragma once

#include "broker/env/env.h"
#include "common/wire/stored_rows.h"

struct controller;

struct row_review {
    struct env_timer timer;
    int64_t older_node_seen_ms; /* monotonic */
    enum stored_table table;    /* the table that is being converted */
    char *next_key;             /* its first row that has not been checked, or NULL */
};

/* The active controller calls these when its term begins and ends. */
void row_review_start(struct controller *controller);
void row_review_stop(struct controller *controller);
