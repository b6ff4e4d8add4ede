/* A fake two-broker cluster that replaces admin_client.c at link time. It logs requests and
 * responds from an idle handle. The test allocates, configures and frees `fake`. */
#pragma once

#include <uv.h>

#include "common/wire/messages/describe_statistics.h"
#include "console/client/admin_client.h"

enum { LEADER = 1, FOLLOWER = 2, MAX_REQUESTS = 400 };

struct sent_request {
    struct client_request request;
    int32_t broker;
    int32_t replica_id;
    int64_t timestamp;
    int partition_count; /* Of a ListOffsets request. */
    bool completed;
    uint64_t at_ms; /* Event-loop time at which the request was sent. */
};

struct admin_client {
    struct sent_request log[MAX_REQUESTS];
    int count;
    int partitions;        /* The number of partitions in addition to partition 0. */
    bool follower_is_dead; /* Requests to FOLLOWER get no response. */
    int isr_count;
    bool follower_is_preferred;
    bool unreachable;
    bool controllers;  /* The nodes are controllers, and LEADER is the active one. */
    bool quorum;       /* DescribeQuorum succeeds and reports LEADER as the leader. */
    bool quorum_hangs; /* DescribeQuorum gets no response. */
    bool read_only;    /* Set by admin_client_set_read_only(). */
    bool first_hangs;  /* The first request gets no response. */
    /* If true, the first Metadata request gets no response until the console has sent ListOffsets,
     * and then fails. */
    bool first_fails_late;
    /* Fills in a DescribeStatistics response. If it is NULL, the brokers lack that API. */
    void (*statistics)(int32_t broker, const struct describe_statistics_request *request,
                       struct describe_statistics_response *response, struct arena *arena);
    uv_idle_t idle;
};

extern struct admin_client *fake;

/* Responds to a logged ListOffsets request, so that a test can deliver a late response. */
void respond_offsets(const struct sent_request *q);
