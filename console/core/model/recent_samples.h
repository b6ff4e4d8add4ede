/* What the brokers remember of the minutes before the console's first poll. The poller collects it
 * during that poll, and backfill.h feeds it to the rules. All times are on the console's clock. */
#pragma once

#include "common/wire/value_samples.h"
#include "console/core/health/broker_slowness.h"

/* The past of one value, oldest first. It is unknown if `count` is 0. */
struct past_values {
    const struct value_sample *samples;
    int count;
};

/* A partition as its leader reports it, or a committed offset as its coordinator does. */
struct past_object {
    const char *group; /* "" for a partition. */
    bool is_commit;    /* A group's id may be empty too. */
    const char *topic;
    int32_t partition;
    int32_t broker;
    struct past_values offsets; /* The high watermark, or the committed offset. */
    struct past_values bytes_in;
    struct past_values bytes_out;
};

/* The slowest sync of a broker in one second. */
struct past_sync {
    int64_t at_ms;
    int32_t broker;
    const char *dir;
    int64_t sync_ms;
};

/* A zeroed struct is empty. All that the lists refer to is in `arena`. */
struct recent_samples {
    struct arena arena;
    int64_t window_ms; /* The time that the brokers were asked for. */
    int64_t read_ms;   /* Of the first response, or 0. */
    struct past_object *objects;
    int object_count;
    struct past_sync *syncs; /* Oldest first for each broker. */
    int sync_count;
    struct past_follower_lag *follower_lags;
    int follower_lag_count;
};

/* The functions that find an object need this once all responses have arrived. They return NULL if
 * the object's reporter has sent no samples. */
void recent_samples_sort(struct recent_samples *all);
const struct past_object *recent_samples_find_partition(const struct recent_samples *all,
                                                        const struct model_partition *p);
const struct past_object *recent_samples_find_commits(const struct recent_samples *all,
                                                      const struct model_group *g,
                                                      const struct model_offset *o);

/* Returns the time from which the values are known, or INT64_MAX. */
int64_t past_values_since_ms(struct past_values v);
/* Returns the time of the last change, or else that from which the value is known, or 0. */
int64_t past_values_changed_ms(struct past_values v);

struct past_value {
    int64_t value;      /* MODEL_UNKNOWN if the samples do not reach back to the time. */
    int64_t changed_ms; /* When it was set. */
    int64_t gap_ms;     /* The time between two changes then, or 0 if it is unknown. */
    bool is_newest;
};

/* Changes that share a sample are taken to be evenly spread. */
struct past_value past_values_at(struct past_values v, int64_t at_ms);
/* Returns when values that never decrease first exceeded `value`, or MODEL_UNKNOWN. */
int64_t past_values_exceeded_ms(struct past_values v, int64_t value);
