/* The state and the results of the reads of poll_past.h. It sends no requests. */
#pragma once

#include "console/core/poller/responses/past_merge.h"

struct poll;
struct poll_scope;

struct past_read {
    struct cluster_past *result;
    struct past_merge *merge; /* NULL between two reads. */
    struct arena arena;
    struct describe_statistics_request_past query;
    uint64_t round;
    uint64_t began_ms; /* As returned by uv_now(). */
    int64_t pause_ms;  /* Until the next read. */
    int64_t bytes;
    int pages_left;
};

struct past_poll {
    struct past_read overview;
    struct past_read details;
    struct uuid wanted[ACTIVITY_NAMES_MAX];
    int32_t wanted_count;
};

/* Ends the reads in progress, and gives the draft the latest results. */
void past_reads_publish(struct poll *p);
/* Returns true if the scope shows an object whose details have not been requested. */
bool past_reads_lacks_details(const struct poll *p, const struct poll_scope *scope);
void past_reads_free(struct poll *p);
