/* Two brokers with their real activity stores, generated producers, and a console that runs the
 * real steps of a poll on them. Only the network and the logs' time index are imitated. */
#pragma once

#include "broker/history/activity_store.h"
#include "console/features/traffic/usual.h"
#include "tests/support/rng.h"

/* Each is a kind of healthy producer. Only the first three are steady around the clock. */
enum pattern {
    PATTERN_FLAT,
    PATTERN_DAILY, /* Days are busier than nights, and weekends are quieter. */
    PATTERN_NIGHTLY_EXTRA,
    PATTERN_HOURLY_EXTRA,
    PATTERN_WEEKLY_EXTRA,
    PATTERN_RANDOM_BURSTS,
    PATTERN_WEEKDAYS, /* Around the clock from Monday morning to Friday evening. */
    PATTERN_OFFICE_HOURS,
    PATTERN_NIGHTLY_JOB, /* After each run, it writes a report to the unread topic. */
    PATTERN_HOURLY_JOB,
    PATTERN_ON_AND_OFF,
    PATTERN_SPARSE,
    PATTERN_COUNT
};

enum { SIM_READ, SIM_UNREAD, SIM_TOPICS, SIM_BROKERS = 2 };

struct sim_batch {
    int64_t at_ms;
    int64_t end_offset;
};

struct sim_log {
    struct sim_batch *batches;
    size_t count;
    size_t capacity;
};

struct sim {
    struct rng rng;
    uint64_t seed;
    int64_t now_ms; /* A whole minute. */
    enum pattern pattern;
    double rate;       /* Records per second, at the pattern's base level. */
    double night_part; /* Of the day's rate. */
    double weekend_part;
    int64_t zone_ms;

    /* A test sets these to stage a fault. */
    double factor;
    int topic;
    const char *client_id; /* NULL for the usual one, which deployments may rename. */
    bool has_incidents;    /* Deployments, moves of the leader, and brokers that are down. */

    struct activity_store *stores[SIM_BROKERS]; /* NULL before sim_start_recording(). */
    int leader;
    int64_t down_until_ms; /* Of the broker that does not lead. */
    int64_t down_since_ms;
    int64_t silent_until_ms; /* A deployment or an election interrupts the producer. */
    int release;
    struct sim_log logs[SIM_TOPICS];
    int probe_count; /* Of all polls so far. */
    bool loses_probes;
    /* If set, it is called just before a write that ends a pause of a minute or more. */
    void (*before_write)(struct sim *sim, int64_t now_ms);
};

/* Starts at a random time of the week. Release it with sim_free(). */
struct sim sim_new(uint64_t seed, enum pattern pattern);
void sim_free(struct sim *sim);
double sim_between(struct sim *sim, double low, double high);
void sim_start_recording(struct sim *sim);
void sim_run(struct sim *sim, int64_t duration_ms);
/* Returns the records per second that the pattern has in the minute at `at_ms`. */
double sim_rate_at(const struct sim *sim, int64_t at_ms);
int64_t sim_count_records(const struct sim *sim, int64_t from_ms, int64_t until_ms);

/* Returns the draft of a console's next poll, and releases `previous`, which is NULL for a new
 * console. A test may change the draft before sim_finish_poll(), which freezes it. */
struct model *sim_begin_poll(const struct sim *sim, const struct model *previous, int64_t now_ms);
const struct model *sim_finish_poll(struct sim *sim, struct model *draft);
const struct model *sim_poll(struct sim *sim, const struct model *previous, int64_t now_ms);
/* Formats all lines of the snapshot's health panel, each as "KEY TEXT; REMEDY\n". */
char *sim_format_causes(const struct model *m, char out[TEXT_MAX]);
