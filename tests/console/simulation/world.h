/* A simulated cluster whose true state is known: three brokers, one topic with its producers, and
 * one group. Times are milliseconds since the start of the simulation. */
#pragma once

#include "broker/metrics/sample_log.h"
#include "common/base/buf.h"
#include "tests/console/mock/cluster_state.h"
#include "tests/support/rng.h"

#define WORLD_EPOCH_MS INT64_C(1800000000000) /* The start, as Unix time. */

enum { WORLD_BROKERS = 3, WORLD_PARTITIONS = 3, WORLD_STEP_MS = 100, WORLD_MAX_STEPS = 36000 };

/* The last kind also lacks the recent samples and a group's activity. */
enum world_apis { APIS_KAFKA, APIS_CURRENT, APIS_WITHOUT_PAUSES };
enum broker_fault { BROKER_HEALTHY, BROKER_FROZEN, BROKER_SLOW, BROKER_FLAPPING, BROKER_DEAD };

enum group_fault {
    GROUP_HEALTHY,
    GROUP_STUCK, /* On one record of partition 0. */
    GROUP_SLOW,
    GROUP_SLOW_IN_TURNS, /* The member consumes one partition after another. */
    GROUP_STOPPED,
    GROUP_CRASH_LOOP,    /* The members keep joining and leaving, and consume nothing. */
    GROUP_NEVER_COMMITS, /* Partition 0 receives its first records, and gets no commit. */
    GROUP_RESET, /* The group stops. Much later it is reset to the end, which may be undone. */
    GROUP_STUCK_AGAIN, /* After a long stall, the member gets past one record. */
    GROUP_NO_COORDINATOR,
    GROUP_FAULTS
};

struct world_broker {
    enum broker_fault fault;
    int64_t fault_ms; /* When the fault begins. */
    /* The broker alternates between these two states. A slow broker delays responses by off_ms. */
    int64_t off_ms;
    int64_t on_ms;
    int64_t hiccup_ms; /* A healthy broker pauses for this long every 47 s. */
    int64_t started_ms;
    bool is_down;
};

struct world_partition {
    double rate; /* Records per second, on average. */
    double unsent;
    double position; /* Of the consumer. */
    int64_t commit_ms;
    int32_t commit_gap_ms;
    int64_t advanced_ms; /* The first commit of the current offset. */
    int64_t before_reset;
    struct sample_trail watermark_trail;
    struct sample_trail commit_trail;
    int32_t ends[WORLD_MAX_STEPS]; /* The log end offset after each step. */
};

/* The members of one run join and leave together. */
struct world_run {
    int64_t joined_ms;
    int64_t left_ms; /* 0 while it lasts. */
};

enum { WORLD_RUNS = 8 };

struct world {
    struct rng rng;
    int64_t now_ms;
    int steps;
    enum world_apis apis;
    int64_t network_ms;
    int64_t jitter_ms;
    int64_t burst_ms; /* The time between two writes to a partition. */
    bool has_markers; /* Each write ends with a transaction marker. */
    int64_t commit_interval_ms;
    int64_t next_commit_ms;
    int processing_steps; /* The time that a healthy consumer takes for a record. */
    bool repeats_commits; /* Unchanged offsets are committed too, as by the Java client. */
    int members;
    double slow_speed; /* Of a slow consumer, relative to the producers. */
    int64_t turn_ms;
    bool undoes_reset;

    enum group_fault group_fault;
    int64_t fault_ms;   /* When the first fault begins. */
    int64_t relapse_ms; /* When the reset happens, or the member gets past its record. */
    int64_t repair_ms;  /* When all faults end. */
    /* Since when records have been waiting because of the group's fault, or 0. */
    int64_t group_trouble_ms;

    struct world_broker brokers[WORLD_BROKERS];
    struct world_partition partitions[WORLD_PARTITIONS];
    struct world_run runs[WORLD_RUNS]; /* A ring of the latest. */
    int run_count;
    int32_t coordinator;
    int64_t loaded_ms;         /* When it loaded the group. */
    struct sample_log samples; /* The brokers' own code keeps them. */
    int sample_requests;       /* Of DescribeStatistics that have asked for them. */
    int metadata_requests;
    uint8_t metadata_version;
    struct mock_cluster cluster; /* What Kafka's APIs show of all this. */
};

/* Consecutive seeds go through all kinds of incident. */
void world_init(struct world *w, uint64_t seed);
void world_free(struct world *w);
void world_step(struct world *w);
int64_t world_random(struct world *w, int64_t min, int64_t max);
/* Returns the end of the pause that the broker is in at `at_ms`, or `at_ms` if it is running. */
int64_t world_wake_ms(const struct world *w, int32_t broker, int64_t at_ms);
/* Returns when the broker responds to a request that is sent now. */
int64_t world_response_ms(struct world *w, int32_t broker);
/* Returns the response to a size-prefixed request, without such a prefix. The caller releases it.
 */
struct buf *world_respond(struct world *w, int32_t broker, const struct buf *frame);
