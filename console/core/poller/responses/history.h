/* Converts and collects the events of DescribeHistory. */
#pragma once

#include "common/wire/messages/describe_history.h"
#include "console/core/snapshot/cluster_series.h"
#include "console/core/snapshot/timeline.h"

/* Returns the event of node `reporter`, without an id, as if that node's clock had dated it. Its
 * strings are in `arena`, and its numbers are small enough to be added. */
struct model_event history_event_of(const struct describe_history_response_event *e,
                                    int32_t reporter, const struct model *m, struct arena *arena);
/* Limits an untrusted time to those from 1970 to 2248. */
int64_t history_clamp_time(int64_t at_ms);

/* Adds a broker's series, which arrived at `now_ms`, to the cluster's. Returns the time from which
 * they are complete, which is 1 for a broker that has never restarted. */
int64_t history_backfill_series(struct series *to, const struct describe_history_response *r,
                                int64_t now_ms);

/* See poll_history.c. The state of each node is in the draft. */
struct history_poll {
    struct timeline *timeline;   /* May be NULL. */
    struct model_event *pending; /* The events that have arrived since, with strings in `arena`. */
    size_t pending_count;
    size_t pending_capacity;
    struct arena arena;
    int64_t last_id;
    int class_limit;          /* For timeline_merge(). */
    char selection[TEXT_MAX]; /* The scope's history_selection, and the poll that first had it. */
    uint64_t selected_round;
    struct series *series; /* NULL for a shell command. */
};

/* Merges the pending events, if there are any, and returns h->timeline. */
struct timeline *history_poll_merge(struct history_poll *h, const struct model *m);
void history_poll_free(struct history_poll *h);
