#include "console/core/snapshot/cluster_series.h"

#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/timeline.h"

enum { MAX_POLL_GAP_MS = 90000 }; /* The longest refresh interval, and a slow poll. */

static void measure_brokers(const struct model *m, int64_t values[SERIES_KINDS])
{
    int64_t *latency_us = &values[SERIES_PRODUCE_LATENCY];
    int64_t *bytes_out = &values[SERIES_BYTES_OUT];
    *latency_us = *bytes_out = MODEL_UNKNOWN;
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (model_broker_responds(m, b->id)) {
            *latency_us = MAX(*latency_us, broker_status_of(b)->p99_us[LATENCY_PRODUCE]);
            *bytes_out = model_sum(*bytes_out, broker_status_of(b)->bytes_per_s[TRAFFIC_OUT]);
        }
    }
}

void cluster_series_record(struct series *s, const struct model *m)
{
    int64_t now_ms = model_now_ms(m);
    int64_t elapsed_ms = now_ms - s->ended_ms;
    if (now_ms > 0 && elapsed_ms < -MAX_POLL_GAP_MS) {
        series_init(s, now_ms); /* The clock was set back. */
    }
    if (elapsed_ms <= 0) {
        return;
    }
    int last = m->spark_count - 1;
    int64_t values[SERIES_KINDS] = {[SERIES_RECORDS_IN] = last < 0 ? MODEL_UNKNOWN : m->spark[last],
                                    [SERIES_BYTES_IN] =
                                        last < 0 ? MODEL_UNKNOWN : m->spark_bytes[last],
                                    [SERIES_UNDER_REPLICATED] = model_count(m).under_replicated};
    measure_brokers(m, values);
    bool is_gap = m->unreachable_ms != 0 || elapsed_ms > MAX_POLL_GAP_MS;
    series_record(s, now_ms, is_gap ? NULL : values);
}

bool cluster_series_has(const struct model *m, enum series_kind kind)
{
    if (kind == SERIES_RECORDS_IN || kind == SERIES_BYTES_IN) {
        return true;
    }
    return m->series != NULL && (kind == SERIES_UNDER_REPLICATED ||
                                 ARRAY_ANY(b, m->brokers, m->broker_count, b->reports_statistics));
}

static void add_point(struct series_points *out, int64_t at_ms, int64_t value)
{
    if (value >= 0 || out->count > 0) {
        ASSERT(out->count < SERIES_COARSE_INTERVALS);
        out->times_ms[out->count] = at_ms;
        out->values[out->count++] = value;
    }
}

void cluster_series_list(const struct model *m, enum series_kind kind, int64_t span_ms,
                         struct series_points *out)
{
    ASSERT(cluster_series_has(m, kind));
    int64_t from_ms = model_now_ms(m) - span_ms;
    out->count = 0;
    if (m->series == NULL) { /* A recording has only the recent traffic. */
        const int64_t *values = kind == SERIES_BYTES_IN ? m->spark_bytes : m->spark;
        for (int i = 0; i < m->spark_count; i++) {
            add_point(out, m->spark_ms[i], m->spark_ms[i] < from_ms ? SERIES_UNKNOWN : values[i]);
        }
        return;
    }
    bool is_fine = span_ms <= series_interval_ms(SERIES_FINE) * SERIES_FINE_INTERVALS;
    enum series_resolution resolution = is_fine ? SERIES_FINE : SERIES_COARSE;
    int64_t interval_ms = series_interval_ms(resolution);
    int64_t newest_ms = (m->series->ended_ms - 1) / interval_ms * interval_ms;
    for (int age = series_interval_count(resolution) - 1; age >= 0; age--) {
        int64_t start_ms = newest_ms - age * interval_ms;
        if (start_ms + 2 * interval_ms > from_ms) {
            add_point(out, MIN(start_ms + interval_ms, m->series->ended_ms),
                      series_value(m->series, resolution, kind, start_ms));
        }
    }
}

DEFINE_ORDER(by_value, int64_t, COMPARE(*a, *b));

/* A single low value, as when few requests arrived, does not end a rise. */
static struct series_rise find_rise(struct series_points *points, int min_low_count)
{
    enum { RISE_RATIO = 5 };
    int known = 0;
    for (int i = 0; i < points->count; i++) {
        points->times_ms[known] = points->times_ms[i];
        points->values[known] = points->values[i];
        known += points->values[i] >= 0;
    }
    int low_count = 0;
    for (int i = known - 1; i >= 0; i--) {
        low_count = points->values[i] < points->values[known - 1] / RISE_RATIO ? low_count + 1 : 0;
        if (low_count == min_low_count) {
            int earlier = i + low_count;
            ARRAY_SORT(points->values, earlier, by_value);
            return (struct series_rise){points->times_ms[earlier - 1], points->values[earlier / 2]};
        }
    }
    return (struct series_rise){0};
}

struct series_rise cluster_series_find_rise(const struct model *m, enum series_kind kind)
{
    static const int min_low_counts[SERIES_RESOLUTIONS] = {[SERIES_FINE] = 3, [SERIES_COARSE] = 2};
    struct series_rise rise = {0};
    for (enum series_resolution r = 0; r < SERIES_RESOLUTIONS && rise.since_ms == 0; r++) {
        if (cluster_series_has(m, kind)) {
            struct series_points points;
            cluster_series_list(m, kind, series_interval_ms(r) * series_interval_count(r), &points);
            rise = find_rise(&points, min_low_counts[r]);
        }
    }
    return rise;
}

int64_t cluster_series_incomplete_until_ms(const struct model *m, int32_t *broker)
{
    int64_t until_ms = 0;
    FOR_EACH(b, m->brokers, m->series != NULL ? m->broker_count : 0) {
        const struct history_source *s = timeline_find_source(m, b->id);
        int64_t from_ms = s == NULL || s->series_from_ms == 0
                              ? m->series->started_ms
                              : MIN(s->series_from_ms, m->series->started_ms);
        if (from_ms > until_ms) {
            until_ms = from_ms;
            *broker = b->id;
        }
    }
    return until_ms;
}
