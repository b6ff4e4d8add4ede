/* played: a cluster that is a table, in the place of console/asker.c. It answers at once, from an
 * idle handle, as `fake` says; the test sets and frees that. */
#ifndef TESTS_UNIT_CONSOLE_PLAYED_H
#define TESTS_UNIT_CONSOLE_PLAYED_H

#include <uv.h>

#include "console/cluster/admin_client.h"

enum { LEADER = 1, FOLLOWER = 2, MAX_ASKED = 400 };

struct asked {
    struct client_request request;
    int32_t broker;
    int32_t replica_id;
    int64_t timestamp;
    bool answered;
    uint64_t at_ms; /* loop time */
};

struct asker {
    struct asked log[MAX_ASKED];
    int count;
    int partitions;        /* beside the first */
    bool follower_is_dead; /* its requests are never answered */
    bool nobody_answers;
    bool controllers;      /* they answer, and the one called LEADER leads */
    bool quorum;           /* the one called LEADER leads it, else nobody tells */
    bool quorum_is_mute;   /* who is asked of it never answers */
    bool read_only;        /* it was told so */
    bool first_is_mute;    /* the first request is never answered */
    bool first_fails_late; /* mute, and it fails when offsets are asked */
    uv_idle_t idle;
};

extern struct asker *fake;

/* For a test that answers late. */
void answer_offsets(const struct asked *q);

#endif
