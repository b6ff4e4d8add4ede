/* How a broker performs: its response time, traffic and latencies, and whether it, its disk or its
 * replication is slow. Apache Kafka reveals only the response time, the follower lag and an
 * estimate of the bytes produced; the rest comes from DescribeStatistics. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/snapshot/field_row.h"
#include "console/core/snapshot/storage/tiering.h"

enum broker_traffic {
    TRAFFIC_IN, /* From producers. */
    TRAFFIC_OUT,
    TRAFFIC_REPLICATION_IN,
    TRAFFIC_REPLICATION_OUT,
    TRAFFIC_KINDS
};

enum broker_latency {
    LATENCY_PRODUCE,
    LATENCY_REQUEST, /* Requests that wait for nothing, such as Metadata. */
    LATENCY_FSYNC,
    LATENCY_LOOP, /* How late the event loop runs its timers. */
    LATENCY_KINDS
};

/* The most basic first: a broker that hardly runs also has slow syncs and lagging replicas. */
enum broker_slowness { SLOW_RESPONSES, SLOW_DISK, SLOW_FOLLOWER, SLOWNESS_KINDS };

enum { SLOW_RESPONSE_MS = 1000 }; /* In addition to the network's round trip. */

/* A leaky bucket that tells lasting slowness from a single pause, and keeps a warning steady while
 * the measurements vary. */
struct slowness {
    bool is_reported ROW(1);
    int64_t worst_ms ROW(2, FIELD_BOUNDED, .max = INT32_MAX); /* The worst recent measurement. */
    int64_t worst_at_ms;
    int64_t level_ms; /* Rises with the time spent slow, and falls half as fast. */
    int64_t measured_ms;
};

/* What the console's last attempt to connect says about a broker that is fenced or unresponsive. */
enum broker_contact {
    CONTACT_UNKNOWN,
    CONTACT_REFUSED,      /* Nothing listens at its address. */
    CONTACT_DENIED,       /* The TLS handshake or the login failed, so a process is running. */
    CONTACT_SILENT,       /* It is fenced, and has neither refused nor answered a probe. */
    CONTACT_WHILE_FENCED, /* It responded. */
    CONTACT_MISROUTED     /* Its address leads to another node. */
};

/* Where a broker is between a stop and its return (health/broker_restart.h). Recordings store the
 * numbers. */
enum broker_step {
    BROKER_STEP_NONE,
    BROKER_STEP_STOPPING,
    BROKER_STEP_DOWN,
    BROKER_STEP_STARTING,
    BROKER_STEP_NOT_SERVING, /* It is starting or stopping, and the console has seen neither begin.
                              */
    BROKER_STEP_CATCHING_UP,
    BROKER_STEP_BACK
};

/* What health/broker_restart.c remembers of earlier polls. */
struct restart_watch {
    bool has_served;  /* At any time. */
    bool was_leading; /* In the previous poll. */
    /* These two hold from that observation until the broker serves again. */
    bool has_refused; /* It has refused a connection while it was fenced. */
    bool has_stopped;
    int64_t shutdown_event_id;
    int64_t started_ms;       /* Of the process that last served. */
    int64_t absent_quorum_ms; /* The quorum leader's time when the broker stopped serving, or 0. */
    int64_t disagrees_since_ms;
    int64_t returned_ms;
    /* The last check of its replicas' progress. */
    int64_t checked_ms;
    int64_t checked_out_of_sync;
    int64_t checked_lag;
};

enum { PAUSE_WINDOW_MS = 20000, PAUSE_MAX_COUNT = 100 };

/* The times at which a broker did not run or respond. health/broker_pauses.h keeps them. */
struct broker_pauses {
    bool is_self_reported;
    bool has_started_calmly; /* No crash or other start came shortly before the broker's start. */
    bool is_abrupt;  /* During the current outage, the metadata has still listed the broker. */
    bool is_planned; /* The current outage is a controlled shutdown, or has a mark. */
    int64_t known_since_ms; /* The start of the broker's pause list or of the probes, or 0. */
    int64_t down_since_ms;  /* When the current outage began, or 0. */
    int64_t count;          /* Since the start. `items` is a ring of the latest. */
    struct broker_pause {
        int64_t ended_ms;
        int32_t length_ms;
        bool is_outage; /* The broker was down, fenced or unreachable. */
        bool was_abrupt;
        bool was_planned;
    } items[PAUSE_MAX_COUNT];
};

struct broker_counters;

enum { BROKER_MAX_CLOCKS = 8 };

struct broker_status {
    /* The round trip of the latest ApiVersions request. */
    int64_t response_us ROW(1, FIELD_QUANTITY, MODEL_UNKNOWN);
    /* The fastest such round trip, which approximates the network's. */
    int64_t fastest_us ROW(0, INT64_MAX);
    int64_t waiting_ms ROW(2, FIELD_QUANTITY); /* The age of the oldest unanswered request, or 0. */
    int64_t read_ms ROW(3, FIELD_TIME);        /* When the broker last sent statistics, or 0. */
    const char *version ROW(4, PUBLIC);        /* NULL if unknown. */
    bool commits_acks_one; /* It answers acks=1 after the commit, if the topic allows that. */
    bool has_sent_samples; /* The first poll has received its recent samples (backfill.h). */
    bool has_only_kafka_apis ROW(43); /* It lacks DescribeStatistics, or --standard-apis is set. */
    /* As Apache Kafka reports it; otherwise 0. */
    int32_t metadata_version ROW(44, FIELD_BOUNDED, .max = INT16_MAX);
    int64_t started_ms ROW(5, FIELD_TIME); /* Unix time, or 0 if unknown. */
    /* The settings that take effect at the next restart, separated by ", ". NULL if unknown. */
    const char *restart_settings ROW(6, PUBLIC);
    int64_t restart_count ROW(7, FIELD_QUANTITY, MODEL_UNKNOWN);
    enum broker_contact contact ROW(40, FIELD_BOUNDED, .max = CONTACT_MISROUTED);
    /* Why the console has no connection to the broker, or NULL. */
    const char *connect_error ROW(41);
    /* For how long the broker has been seen without a committed metadata record, or 0. */
    int64_t metadata_lag_ms ROW(42, FIELD_QUANTITY);
    /* This and the next four count from the broker's start. */
    int64_t bytes_in ROW(0, METRIC("kafka_server_brokertopicmetrics_bytesin_total"));
    int64_t bytes_out ROW(0, METRIC("kafka_server_brokertopicmetrics_bytesout_total"));
    int64_t console_bytes_out ROW(0, METRIC("barnabas_console_bytes_out_total"));
    int64_t replication_bytes_in
        ROW(0, METRIC("kafka_server_brokertopicmetrics_replicationbytesin_total"));
    int64_t replication_bytes_out
        ROW(0, METRIC("kafka_server_brokertopicmetrics_replicationbytesout_total"));
    /* Rates and latencies cover the last window_ms. A latency is MODEL_NONE if nothing happened. */
    int64_t window_ms ROW(8, FIELD_QUANTITY, MODEL_UNKNOWN);
    int64_t bytes_per_s[TRAFFIC_KINDS] ROW(9, FIELD_QUANTITY, MODEL_UNKNOWN);
    int64_t mean_us[LATENCY_KINDS] ROW(10, FIELD_QUANTITY, MODEL_UNKNOWN);
    /* The upper bound of a histogram bucket. */
    int64_t p99_us[LATENCY_KINDS] ROW(11, FIELD_QUANTITY, MODEL_UNKNOWN);
    const char *full_dir ROW(12, HASHED("dir")); /* A log directory that rejects writes, or NULL. */
    /* A log directory whose disk does not respond, or NULL. */
    const char *hung_dir ROW(17, HASHED("dir"));
    /* When a fenced broker last reported those two, or 0. */
    int64_t fenced_read_ms ROW(53, FIELD_TIME);
    uint64_t reported_blocked_dirs; /* One bit for each directory that is full or hung. */
    /* health/blocked_writes.h derives these three. `unwritable` counts partitions. */
    uint64_t blocked_dirs;
    int64_t blocked_since_ms;
    int64_t unwritable ROW(54, FIELD_BOUNDED, .max = INT32_MAX);
    enum broker_step restart_step ROW(55, FIELD_BOUNDED, .max = BROKER_STEP_BACK);
    int64_t outage_since_ms ROW(56, FIELD_TIME); /* The start of all steps together, or 0. */
    int64_t starting_since_ms ROW(57, FIELD_TIME);
    struct restart_watch *restart_watch; /* May be NULL. */
    struct slowness slowness[SLOWNESS_KINDS] ROW(13);
    /* The log directory behind slowness[SLOW_DISK], or NULL. */
    const char *slow_dir ROW(14, HASHED("dir"));
    /* The worst replica behind slowness[SLOW_FOLLOWER], or NULL. */
    const char *slow_topic ROW(15, TOPIC);
    int32_t slow_partition ROW(16);
    /* See clients.h. */
    struct model_client_failure *client_failures ROW(33, .max = BROKER_MAX_CLIENT_FAILURES);
    int client_failure_count;
    bool reports_client_failures ROW(34);
    struct tiering_failure remote_storage_failure ROW(18);
    enum tiering_skip tiering_skip ROW(19, FIELD_BOUNDED, .max = TIERING_SKIP_ALWAYS);
    int64_t history_sequence; /* Of the broker's newest event. */
    /* The losses of records that no operator has acknowledged. */
    int64_t loss_count ROW(50, FIELD_BOUNDED, .max = INT32_MAX);
    /* The time and the description of the newest one, or 0 and NULL. */
    int64_t loss_ms ROW(51, FIELD_TIME);
    const char *loss_text ROW(52);
    /* The ids of the nodes whose clocks the broker knows to be in doubt. */
    int32_t doubted_clocks[BROKER_MAX_CLOCKS] ROW(22);
    int32_t doubted_clock_count ROW(23, FIELD_BOUNDED, .max = BROKER_MAX_CLOCKS);
    bool sees_diverged_metadata ROW(24); /* The broker refuses nodes whose metadata has diverged. */
    int64_t behind_ms; /* When one of its in-sync replicas was last seen behind, or 0. */
    /* Earlier values of the broker's counters, owned by the snapshot. May be NULL. */
    struct broker_counters *counters;
    /* How long the broker has recently been unresponsive, or 0 if that is no reason for a warning.
     */
    int64_t paused_ms ROW(20, FIELD_BOUNDED, .max = PAUSE_WINDOW_MS);
    /* Its unplanned outages in the last five minutes. */
    int32_t crash_count ROW(58, FIELD_BOUNDED, .max = PAUSE_MAX_COUNT);
    struct broker_pauses *pauses; /* May be NULL. Read it with broker_pauses_of(). */
    FACTS_ROOM(64);
};

enum { BROKER_MAX_BUCKETS = 64, BROKER_MAX_DIRS = 64 };

struct broker_histogram {
    int64_t count;
    int64_t sum_us;
    int64_t buckets[BROKER_MAX_BUCKETS];
};

/* The cumulative counters of one response. None is negative. */
struct broker_sample {
    int64_t uptime_ms;
    int64_t bytes[TRAFFIC_KINDS];
    struct broker_histogram latencies[LATENCY_KINDS];
};

struct broker_counters {
    int64_t incarnation;
    struct broker_sample oldest; /* The start of the window. */
    struct broker_sample middle; /* The start of the next window. */
    int64_t dirs_uptime_ms;
    int64_t pause_uptime_ms; /* The end of the last pause that the broker has reported. */
    struct dir_syncs {
        int64_t count;
        int64_t sum_us;
    } syncs[BROKER_MAX_DIRS];
};

/* Returns the broker's status, or a placeholder with unknown values. Never returns NULL. */
const struct broker_status *broker_status_of(const struct model_broker *b);
/* Returns the broker's writable status, allocating it on first use. */
struct broker_status *broker_status_set(struct model *draft, struct model_broker *b);

/* Returns true if no broker offers more than Kafka's APIs. The console then hides the columns and
 * actions that need Barnabas. `m` may be NULL. */
bool model_has_only_kafka_apis(const struct model *m);
/* Returns true if every live broker has sent its recent samples, so the snapshot has rates and
 * statuses without further polls. */
bool model_has_recent_samples(const struct model *m);
/* Names the brokers' software, such as "Barnabas 1.2.0", or writes "" if it is unknown. */
char *model_product_text(const struct model *m, char out[TEXT_MAX]);

bool broker_is_slow(const struct model_broker *b, enum broker_slowness kind);
bool broker_is_fenced_but_running(const struct model_broker *b);
/* Returns true if the broker lacks metadata for longer than propagation explains. */
bool broker_has_old_metadata(const struct model_broker *b);
/* Completes "broker 3 is ..." for a broker that is not alive or does not respond. */
const char *broker_absence_text(const struct model_broker *b, char out[TEXT_MAX]);
/* Returns the latest response time, or the time for which a response is overdue if that is longer.
 */
int64_t broker_response_us(const struct model_broker *b);
/* Returns the path of a log directory that was full when it was last read, or NULL. */
const char *broker_full_dir(const struct model_broker *b);
/* Returns the path of a log directory that a running broker, fenced or not, calls hung, or NULL. */
const char *broker_hung_dir(const struct model_broker *b);

/* Formats a latency as "0.4 ms", "12 ms" or "2.5 s", or a placeholder if it is unavailable. */
char *broker_latency_text(int64_t latency_us, char out[TEXT_MAX]);

/* Returns a display name such as "up", "slow", "fenced" or "missing". */
const char *model_broker_state(const struct model_broker *b);
/* Like model_broker_state(), with the words of the health panel, such as "down" and "starting". */
const char *broker_state_label(const struct model_broker *b);
