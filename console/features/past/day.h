/* The part of a series that a page shows: the last day, from its first known value on. */
#pragma once

#include "console/core/snapshot/past.h"

struct day {
    const struct past_series *series;
    int first; /* An index into the series. */
    int count;
    int64_t start_ms;
    int64_t read_ms;
};

struct day day_of(const struct past_series *series, int64_t read_ms);
/* Returns the value of an interval, or MODEL_UNKNOWN if it may be 0 only because it is missing. */
int64_t day_amount(const struct day *day, int index);
/* Likewise, in thousandths per second. The last interval is not over yet. */
int64_t day_rate_milli(const struct day *day, int index);
/* Returns the number of intervals, without a newest one that is too young to have a rate. */
int day_count_rates(const struct day *day);
struct past_value day_sum(const struct day *day);
/* Returns the index of the largest amount. The day must not be empty. */
int day_find_peak(const struct day *day);
