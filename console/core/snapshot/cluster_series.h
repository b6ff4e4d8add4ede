/* The cluster's series (common/base/series.h), on the console's clock. The console records what it
 * polls, also on Apache Kafka. The brokers supply the time before its first poll. */
#pragma once

#include "common/base/series.h"
#include "console/core/snapshot/model.h"

/* Records the values of a complete poll, whose trends have been updated, or a gap if the cluster is
 * unreachable. */
void cluster_series_record(struct series *s, const struct model *m);
/* Returns false if the cluster cannot supply this kind, or a recording does not have it. */
bool cluster_series_has(const struct model *m, enum series_kind kind);

struct series_points {
    int64_t values[SERIES_COARSE_INTERVALS]; /* Oldest first; negative if unknown. */
    int64_t times_ms[SERIES_COARSE_INTERVALS];
    int count;
};
/* Lists the points of the last `span_ms`, from the first known one on. */
void cluster_series_list(const struct model *m, enum series_kind kind, int64_t span_ms,
                         struct series_points *out);

struct series_rise {
    int64_t since_ms; /* 0 if the series has no earlier time with much lower values. */
    int64_t usual;    /* The median before that time. */
};
/* Finds the time since which the values have been several times their usual level. */
struct series_rise cluster_series_find_rise(const struct model *m, enum series_kind kind);

/* A broker's series end with its process. Returns the time before which the cluster's values lack
 * some broker, and stores that broker's id; or returns 0. */
int64_t cluster_series_incomplete_until_ms(const struct model *m, int32_t *broker);
