#include "broker/api/statistics/node_series.h"

#include "broker/api/handlers.h"
#include "broker/api/large_request.h"
#include "broker/metrics/counters.h"
#include "broker/quorum/quorum.h"
#include "common/wire/messages/describe_history.h"

enum { HALF_WINDOW_MS = 5000 };

/* The window and the rounding are those of the console, whose own measurements follow these. */
static int64_t measure_latency_us(struct node_series *self, const struct request_counters *produce,
                                  int64_t now_ms)
{
    if (produce == NULL) {
        return SERIES_UNKNOWN;
    }
    struct histogram recent = produce->phases[REQUEST_PHASE_TOTAL].all;
    if (now_ms - self->newer_latencies_ms >= HALF_WINDOW_MS) {
        self->older_latencies = self->newer_latencies;
        self->newer_latencies = recent;
        self->newer_latencies_ms = now_ms;
    }
    histogram_merge(&recent, &self->older_latencies, -1);
    int64_t p99_us = (int64_t)histogram_quantile_us(&recent, 0.99);
    int bucket = FIND_INDEX(i, HISTOGRAM_BOUNDS, histogram_bounds_us[i] >= p99_us);
    ASSERT(bucket >= 0);
    return recent.count > 0 ? histogram_bounds_us[bucket] : SERIES_UNKNOWN;
}

/* Every node counts the whole cluster, so that the count survives the loss of any node. */
static int64_t count_under_replicated(const struct image *image)
{
    int64_t count = 0;
    FOR_EACH_TOPIC(topic, image) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct image_partition *p = topic->partitions[i];
            count += p != NULL && p->isr.count < p->replicas.count - p->adding.count;
        }
    }
    return count;
}

static int64_t measure_under_replicated(struct node_series *self, const struct api_context *api)
{
    /* A node that is starting, or has lost its quorum, may have the metadata of another time. */
    if (!api->acls_loaded || api->quorum == NULL || !quorum_has_live_leader(api->quorum)) {
        return SERIES_UNKNOWN;
    }
    if (self->counted_version != api->statistics.topics_version) {
        self->counted_version = api->statistics.topics_version;
        self->under_replicated = count_under_replicated(api->image);
    }
    return self->under_replicated;
}

void node_series_sample(struct api_context *api)
{
    struct node_series *self = &api->statistics.series;
    int64_t now_ms = env_now_ms(api->env);
    if (!self->is_started) {
        self->is_started = true;
        series_init(&self->series, now_ms);
    }
    int64_t elapsed_ms = now_ms - self->series.ended_ms;
    if (elapsed_ms < series_interval_ms(SERIES_FINE)) {
        return;
    }
    const int64_t *counts = api->counters->totals;
    const int64_t totals[SERIES_KINDS] = {[SERIES_RECORDS_IN] = counts[METRIC_MESSAGES_IN] * 1000,
                                          [SERIES_BYTES_IN] = counts[METRIC_BYTES_IN],
                                          [SERIES_BYTES_OUT] = counts[METRIC_BYTES_OUT] -
                                                               counts[METRIC_CONSOLE_BYTES_OUT]};
    int64_t values[SERIES_KINDS];
    for (int kind = 0; kind < SERIES_KINDS; kind++) {
        values[kind] = (totals[kind] - self->totals[kind]) * 1000 / elapsed_ms;
        self->totals[kind] = totals[kind];
    }
    values[SERIES_PRODUCE_LATENCY] =
        measure_latency_us(self, api->counters->requests[WIRE_PRODUCE], now_ms);
    values[SERIES_UNDER_REPLICATED] = measure_under_replicated(self, api);
    series_record(&self->series, now_ms, values);
}

static void describe_kind(struct request *request, enum series_resolution resolution,
                          enum series_kind kind, struct describe_history_response_series *out)
{
    const struct series *s = &request->api->statistics.series.series;
    int64_t interval_ms = series_interval_ms(resolution);
    int64_t newest = MAX(s->ended_ms - 1, s->started_ms) / interval_ms;
    int64_t count = newest - s->started_ms / interval_ms + 1;
    out->kind = (int8_t)kind;
    out->interval_ms = (int32_t)interval_ms;
    out->newest_age_ms = env_now_ms(request->api->env) - newest * interval_ms;
    API_ARRAY(request, out->values, (int32_t)MIN(count, series_interval_count(resolution)));
    for (int32_t i = 0; i < out->values.count; i++) {
        out->values.items[i] = series_value(s, resolution, kind, (newest - i) * interval_ms);
    }
}

void node_series_describe(struct request *request, struct describe_history_response *response)
{
    node_series_sample(request->api);
    for (enum series_resolution resolution = 0; resolution < SERIES_RESOLUTIONS; resolution++) {
        for (enum series_kind kind = 0; kind < SERIES_KINDS; kind++) {
            describe_kind(request, resolution, kind, API_APPEND(request, response->series));
        }
    }
}
