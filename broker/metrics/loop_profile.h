/* Divides the event loop's busy time of one period among clients and topics. A node keeps a profile
 * only while its loop may be full (loop_monitor.h). Event-loop thread only.
 *
 * The time has three parts:
 *
 * 1. The turns of clients, which the scheduler measures. Those of a request belong to its client
 *    and API, and to one of its partitions' topics, which is chosen at random.
 * 2. The turns of followers' fetches. They belong to the fetched topics, and to the producers in
 *    proportion to their batches. Otherwise a producer of small batches would be charged a quarter
 *    of what it costs, and the followers would be named instead.
 * 3. The time between turns, which goes to sockets, to writes and to copying from other leaders.
 *    Nothing measures it by client, so it is divided by the counts of requests, batches and bytes.
 *    Each has a maximum cost, and the rest is reported as other work. Otherwise a flood of TLS
 *    handshakes would be blamed on the only client that sends requests.
 *
 * Memory is bounded: the tables keep their heaviest entries (heavy_hitters.h). */
#pragma once

#include "broker/metrics/client_table.h"
#include "broker/metrics/loop_monitor.h"

enum { LOOP_SHARE_MIN_PERCENT = 5 };

/* Chooses one of a request's partitions, each with the same probability. It starts zeroed. */
struct loop_topic_choice {
    int64_t partition_count;
    int64_t next_chosen; /* The partition with this ordinal replaces the choice. */
    struct uuid topic_id;
};

/* A completed request. */
struct loop_request {
    struct client_ref client; /* Zeroed for the requests of a login. */
    int16_t api_key;
    bool is_follower_fetch;
    int64_t turns_us;
    int64_t bytes; /* Of the request and its response. */
    struct loop_topic_choice topic;
};

/* One large part of the loop's time. DescribeStatistics documents the fields. */
struct loop_share {
    enum loop_share_kind kind;
    int percent;
    struct uuid topic_id;
    int16_t api_key;
    int32_t client_count;
    bool is_node;
    int64_t per_second;
    int64_t mean_bytes;
    char client_id[CLIENT_NAME_BYTES];
    char user[CLIENT_NAME_BYTES]; /* This and `host` are empty for the clients of several users. */
    char host[CLIENT_ADDRESS_BYTES];
};

struct loop_shares {
    struct loop_share items[LOOP_MAX_SHARES]; /* The largest first. */
    int count;
};

/* `seed` is a random number. */
struct loop_profile *loop_profile_new(uint64_t seed);
void loop_profile_free(struct loop_profile *profile); /* Accepts NULL. */

void loop_profile_offer_topic(struct loop_profile *profile, struct loop_topic_choice *choice,
                              const struct uuid *topic_id);
/* The client's table must outlive the next call of loop_profile_divide(). */
void loop_profile_add_request(struct loop_profile *profile, const struct loop_request *request);
/* Counts records that this node has appended as a follower. Does nothing if `profile` is NULL. */
void loop_profile_add_copy(struct loop_profile *profile, const struct uuid *topic_id,
                           int64_t bytes);

/* Finds the largest clients and topics, if they have LOOP_SHARE_MIN_PERCENT of the busy time.
 * `background_us` is the time of the node's own turns in the period. */
void loop_profile_divide(const struct loop_profile *profile, struct loop_times period,
                         int64_t background_us, struct loop_shares *out);
