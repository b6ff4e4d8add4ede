/* Computes the values that need more than one poll of the cluster: rates, trends, time lag,
 * consumer group status and change events.
 *
 * Time lag is how long ago the log ended at the consumer's or follower's current offset. It is
 * interpolated between polls, and unknown if the history does not go back far enough. */
#pragma once

#include "console/model/model.h"

struct trends;

struct trends *trends_new(void);
void trends_free(struct trends *h); /* Accepts NULL. */
/* Adds the offsets in the new cluster snapshot `draft` to the history, and fills in its rates,
 * trends and time lags. Call model_derive() first. Snapshots must be passed in time order. */
void trends_update(struct trends *h, struct model *draft);
/* Returns the memory that the history is charged for. It stops growing at half of draft->max_bytes.
 */
size_t trends_bytes(const struct trends *h);
/* Keeps a reference to the cluster snapshot `m`, so that the next poll's result can be compared
 * with it. */
void trends_keep_snapshot(struct trends *h, const struct model *m);

/* Adds an event to `draft` for each change since the cluster snapshot `before`. */
void events_compare(const struct model *before, struct model *draft);

/* The recent lags of a group, for its graph. Recordings omit them. */

/* In a cluster with more groups, only so many of those with lag have a history. */
enum { LAG_HISTORY_MAX_GROUPS = 1000 };

struct lag_history {
    /* At the last `count` times of the snapshot's spark_ms, oldest first. A stale lag is unknown.
     */
    int64_t lags[MODEL_SPARK_POINTS];
    int count;
};

/* Appends each group's lag. Call it whenever draft->spark_ms gets another time. */
void lag_history_append(struct model *draft);

/* A time series of bounded size (about 1 KiB). Recent samples are kept exactly, and older ones are
 * progressively downsampled. A zeroed struct is an empty series. */

enum { TIME_SERIES_MAX_POINTS = 64, TIME_SERIES_MIN_POINTS = 12 };

struct time_series_point {
    int64_t at_ms;
    int64_t value;
};

struct time_series {
    struct time_series_point *points; /* Oldest first. */
    int count;
    int capacity;
};

void time_series_free(struct time_series *t);
void time_series_clear(struct time_series *t);
/* Appends a sample, unless it is not newer than the last one. `max_points` must be between
 * TIME_SERIES_MIN_POINTS and TIME_SERIES_MAX_POINTS. */
void time_series_add(struct time_series *t, int64_t at_ms, int64_t value, int max_points);
/* Returns the newest point, or NULL if the series is empty. */
const struct time_series_point *time_series_last(const struct time_series *t);

/* Returns the index of the first sample in the most recent `window_ms`. The window is extended to
 * include at least `points` samples. Returns 0 if the whole series is shorter than that. */
int time_series_window(const struct time_series *t, int64_t window_ms, int points);

/* Returns the rate over the last `window_ms`, in thousandths per second. Returns MODEL_UNKNOWN if
 * the samples span less than 500 ms or the value decreased. */
int64_t time_series_rate_milli(const struct time_series *t, int64_t window_ms);

/* Estimates the last time at which the series (such as a log end offset) equalled `value`, by
 * linear interpolation. The series must never decrease. Returns MODEL_UNKNOWN if `value` is outside
 * the sampled range. */
int64_t time_series_time_of(const struct time_series *t, int64_t value);
