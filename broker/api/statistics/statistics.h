/* The state that DescribeStatistics keeps between requests. None of it belongs to one client. */
#pragma once

#include "broker/api/statistics/acks_one_topics.h"
#include "broker/api/statistics/node_readings.h"
#include "broker/api/statistics/node_series.h"
#include "broker/env/env.h"
#include "broker/metadata/image.h"
#include "broker/metrics/disk_monitor.h"
#include "broker/metrics/histogram.h"
#include "common/wire/node_conditions.h"

struct api_context;

/* Pauses end at least 200 ms apart, so the array holds all of them for the whole window. */
enum { LOOP_PAUSE_WINDOW_MS = 30000, LOOP_MAX_PAUSES = LOOP_PAUSE_WINDOW_MS / 200 + 1 };

/* A periodic timer that measures how late the event loop runs it. Without `is_permanent`, it stops
 * when no client has asked for the broker section for a while. */
struct loop_probe {
    struct env_timer timer;
    int64_t due_ms;
    int64_t stop_ms;
    struct histogram delays;
    bool is_permanent;
    int64_t pause_count; /* Since the start. `pauses` is a ring of the latest. */
    struct loop_pause {
        int64_t ended_ms; /* Monotonic. */
        int64_t length_ms;
    } pauses[LOOP_MAX_PAUSES];
};

struct condition_state {
    enum { CONDITION_ABSENT, CONDITION_PENDING, CONDITION_REPORTED } phase;
    int64_t first_ms; /* The monotonic times of the first and the last observation. */
    int64_t last_ms;
    int64_t expires_ms; /* For a certificate, as Unix time. */
    char detail[384];
};

enum { STATISTICS_MAX_CLOCKS = 8 };

/* The server sets the first two fields, and zeroes the rest. */
struct api_statistics {
    int64_t incarnation;
    int64_t started_ms; /* Monotonic. */
    int64_t topics_version;
    int64_t brokers_version;
    int64_t configs_version;
    int64_t security_version;
    struct loop_probe probe;
    struct acks_one_topics acks_one_topics;
    struct node_series series;                /* The probe samples it. */
    struct node_readings readings;            /* Likewise. */
    const struct condition_state *conditions; /* Indexed by enum node_condition, or NULL. */
    const struct disk_monitor *disks;         /* Indexed like the log directories, or NULL. */
    const struct loop_shares *loop_shares;    /* Of NODE_LOOP_FULL. Set with `conditions`. */
    /* The ids of nodes whose clocks are in doubt. The server keeps them up to date. */
    int32_t doubted_clocks[STATISTICS_MAX_CLOCKS];
    int32_t doubted_clock_count;
};

/* Records a change of the committed metadata. */
void api_statistics_apply(struct api_context *api, const struct image_delta *delta);
/* Keeps the timer running, so that a client's first request learns of earlier pauses. */
void api_statistics_record_pauses(struct api_context *api);
/* Cancels the timer and frees the state. Call this after closing all connections. */
void api_statistics_stop(struct api_context *api);
