/* Asks the configured controllers whether they run and have a cluster, before this node has joined
 * a quorum. Event-loop thread only. */
#pragma once

#include "common/base/prelude.h"

struct broker;

struct controller_survey {
    /* The controllers at whose address nothing listens, and those that failed in any other way. */
    int refused_count;
    int failed_count;
    /* The first controller that has committed metadata, and its cluster. Both are "" if none has.
     */
    char address[280];
    char cluster_id[64];
};

/* Calls `done` once, later and within five seconds, unless the survey is cancelled. Does nothing if
 * a survey is running. The node's TLS stores must be loaded. */
void controller_survey_start(struct broker *broker,
                             void (*done)(struct broker *broker,
                                          const struct controller_survey *survey));
void controller_survey_cancel(struct broker *broker);
