/* A fake two-broker cluster that replaces admin_client.c at link time. It logs requests and
 * responds from an idle handle. The test allocates, configures and frees `fake`. */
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
    uint64_t at_ms; /* Event-loop time at which the request was sent. */
};

struct asker {
    struct asked log[MAX_ASKED];
    int count;
    int partitions;        /* The number of partitions in addition to partition 0. */
    bool follower_is_dead; /* Requests to FOLLOWER get no response. */
    bool nobody_answers;
    bool controllers;      /* The nodes are controllers, and LEADER is the active one. */
    bool quorum;           /* DescribeQuorum succeeds and reports LEADER as the leader. */
    bool quorum_is_mute;   /* DescribeQuorum gets no response. */
    bool read_only;        /* Set by asker_set_read_only(). */
    bool first_is_mute;    /* The first request gets no response. */
    bool first_fails_late; /* The first request hangs, then fails during ListOffsets. */
    uv_idle_t idle;
};

extern struct asker *fake;

/* Responds to a logged ListOffsets request, so that a test can deliver a late response. */
void answer_offsets(const struct asked *q);

#endif
