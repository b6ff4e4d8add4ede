/* What the brokers remember of topics and groups (common/wire/activity.h), added up over the
 * brokers. Times are Unix times on the console's clock. Event-loop thread only.
 *
 * A snapshot has two parts, each immutable and shared until the poller reads it again:
 *   the overview  every topic that was written in the last day, with ACTIVITY_RECORDS_RECENT, and
 *                 every group that has stalls, without series;
 *   the details   all series of the few topics and groups that were asked for (poll_past.h).
 * The functions below look in both. Apache Kafka and recordings have neither. */
#pragma once

#include "common/wire/activity.h"
#include "console/core/snapshot/model.h"

/* Without `is_complete`, some broker's share may be missing. A sum or a lag is then a lower bound,
 * so 0 means unknown; a pause is an upper bound. */
struct past_value {
    int64_t amount;
    bool is_complete;
};

/* The last interval contains the time of the read, so it is only partly over. */
struct past_series {
    int64_t start_ms; /* Of the first interval. */
    int64_t interval_ms;
    int count;     /* 0 if the series has not been read. */
    float *points; /* Private. The sign is set unless the value is complete. */
};

struct past_writer {
    const char *user;
    const char *host;
    const char *client_id;
    int64_t first_ms; /* Since when a broker has listed it. */
    int64_t last_ms;
    int64_t records; /* Between those times. */
};

struct topic_past {
    struct uuid id;
    int64_t read_ms; /* The earliest of the brokers' answers. Judge a silence by this time. */
    int64_t first_write_ms; /* These three are 0 if no write is known. */
    int64_t last_write_ms;
    int64_t steady_since_ms; /* The first write after the last long pause. */
    /* From then until read_ms, the topic had a running replica, and no write is missing. It is 0 if
     * the broker of some replica has not answered. Stops of a few seconds do not count. */
    int64_t observed_since_ms;
    int64_t week_ago_records; /* In the hour that contains the time a week ago; a lower bound. */
    /* The latest writer first, also of those that have stopped. None without Describe on the
     * cluster. */
    struct past_writer writers[ACTIVITY_WRITERS_MAX];
    int writer_count;
};

/* A period in which records waited for a group. Its times are exact to ACTIVITY_SAMPLE_MS. */
struct past_stall {
    const char *group;
    enum activity_stall_kind kind;
    int64_t from_ms;
    int64_t until_ms;
    bool is_ongoing;   /* until_ms is then the coordinator's last sample. */
    const char *topic; /* Of the partition that waited longest; NULL if it is deleted. */
    int32_t partition;
    int64_t offset;
    int64_t peak_lag; /* Of that partition. */
    int rebalance_count;
};

struct group_past {
    const char *group;
    int64_t read_ms;
    bool is_hidden; /* It has read a topic that the user may not describe, so nothing is shown. */
    struct past_stall *stalls; /* Oldest first. */
    int stall_count;
};

/* Returns false if no broker has answered with its past. */
bool past_is_offered(const struct model *m);
/* These return NULL if the object is in neither part. */
const struct topic_past *past_of_topic(const struct model *m, const struct model_topic *t);
const struct group_past *past_of_group(const struct model *m, const char *group);
/* These never return NULL. */
const struct past_series *past_topic_series(const struct model *m, const struct model_topic *t,
                                            enum activity_series id);
const struct past_series *past_group_series(const struct model *m, const char *group,
                                            enum activity_series id);

/* Outside the series, these return 0 without is_complete. */
struct past_value past_point(const struct past_series *s, int index);
struct past_value past_value_at(const struct past_series *s, int64_t at_ms);
/* Adds up the intervals that overlap [from_ms, until_ms). */
struct past_value past_sum(const struct past_series *s, int64_t from_ms, int64_t until_ms);

/* Lists the stalls of all groups that ended at or after `since_ms`, oldest first, in `arena`. It
 * omits the usual pauses of periodic jobs. */
const struct past_stall *past_list_stalls(const struct model *m, int64_t since_ms,
                                          struct arena *arena, int *count);
/* Returns "stuck", "crash-looping" or "without consumers". */
const char *past_stall_name(enum activity_stall_kind kind);
/* Returns true for a time without consumers that recurs, as between the runs of a periodic job. */
bool past_stall_is_usual(const struct group_past *g, const struct past_stall *stall);

/* The rest is for responses/past_merge.c, which builds the parts. */

struct past_topic_entry {
    struct topic_past past;
    struct past_series series[ACTIVITY_FIRST_GROUP_SERIES];
};

struct past_group_entry {
    struct group_past past;
    struct past_series series[ACTIVITY_SERIES_COUNT - ACTIVITY_FIRST_GROUP_SERIES];
};

struct cluster_past {
    uint32_t refs;
    struct arena arena;
    struct past_topic_entry *topics; /* Sorted by id. */
    int topic_count;
    struct past_group_entry *groups; /* Sorted by name. */
    int group_count;
    int32_t *silent_brokers; /* Those of the snapshot that have not answered with their past. */
    int silent_broker_count;
};

/* These accept NULL. */
struct cluster_past *past_ref(struct cluster_past *past);
void past_unref(struct cluster_past *past);
