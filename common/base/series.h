/* A day of a few measurements, in a fixed 74 KiB: the last 15 minutes in intervals of two seconds,
 * and the last 24 hours in intervals of a minute. Each broker keeps its own, and the console keeps
 * the cluster's. Times are in milliseconds on the caller's clock, and are not negative. */
#pragma once

#include "common/base/prelude.h"

/* DescribeHistory sends these numbers, so new kinds go at the end. */
enum series_kind {
    SERIES_RECORDS_IN,       /* Thousandths of a record per second. */
    SERIES_PRODUCE_LATENCY,  /* The 99th percentile of the last 5 to 10 s, in microseconds. */
    SERIES_UNDER_REPLICATED, /* Partitions, in the whole cluster. */
    SERIES_BYTES_IN,         /* Per second, from producers. */
    SERIES_BYTES_OUT,        /* Per second, to consumers. */
    SERIES_KINDS
};

enum series_resolution { SERIES_FINE, SERIES_COARSE, SERIES_RESOLUTIONS };
enum { SERIES_FINE_INTERVALS = 450, SERIES_COARSE_INTERVALS = 1440, SERIES_UNKNOWN = -1 };

struct series {
    int64_t started_ms;
    int64_t ended_ms; /* The end of the last measurement. */
    /* The time that the known measurements in the newest interval cover. */
    int64_t measured_ms[SERIES_RESOLUTIONS][SERIES_KINDS];
    int64_t values[SERIES_FINE_INTERVALS + SERIES_COARSE_INTERVALS][SERIES_KINDS];
};

/* An interval has the mean of a rate, and the cluster has its sum. Both have the maximum of any
 * other kind, so that a short incident stays visible. */
bool series_is_rate(enum series_kind kind);
/* Intervals start at multiples of their length. */
int64_t series_interval_ms(enum series_resolution resolution);
int series_interval_count(enum series_resolution resolution);

void series_init(struct series *s, int64_t now_ms);
/* Records values that have held from s->ended_ms until `now_ms`, which must not be earlier. A
 * negative value is unknown, as are all if `values` is NULL. */
void series_record(struct series *s, int64_t now_ms, const int64_t values[SERIES_KINDS]);
/* Returns the value of the interval that contains `at_ms`, or SERIES_UNKNOWN. */
int64_t series_value(const struct series *s, enum series_resolution resolution,
                     enum series_kind kind, int64_t at_ms);
/* Includes one broker's value in the interval that contains `at_ms`. Does nothing unless that
 * interval ended before s->started_ms and is still kept. */
void series_backfill(struct series *s, enum series_resolution resolution, enum series_kind kind,
                     int64_t at_ms, int64_t value);
