#include "broker/api/statistics/node_readings.h"

#include "broker/api/handlers.h"
#include "broker/api/large_request.h"
#include "broker/log/dir/dir_statistics.h"
#include "broker/metrics/client_table.h"
#include "broker/metrics/counters.h"
#include "common/wire/messages/describe_statistics.h"

enum { READING_INTERVAL_MS = 1000 };

struct dir_reading {
    int64_t sync_count;
    int64_t sync_sum_us;
    int64_t pending_io_ms;
};

/* The handlers of these APIs wait for no disk, no other node and no other client. */
static const int16_t immediate_apis[] = {WIRE_METADATA, WIRE_FIND_COORDINATOR, WIRE_HEARTBEAT,
                                         WIRE_API_VERSIONS, WIRE_DESCRIBE_CLUSTER};

static void add_latencies(const struct api_context *api, int16_t api_key, struct histogram *sum)
{
    const struct request_counters *counters = api->counters->requests[api_key];
    if (counters != nullptr) {
        histogram_merge(sum, &counters->phases[REQUEST_PHASE_TOTAL].all, 1);
    }
}

/* Leaves out `dirs`. */
static struct node_reading read_counters(const struct api_context *api)
{
    const int64_t *totals = api->counters->totals;
    struct node_reading r = {.at_ms = env_now_ms(api->env),
                             .bytes_in = totals[METRIC_BYTES_IN],
                             .bytes_out =
                                 totals[METRIC_BYTES_OUT] - totals[METRIC_CONSOLE_BYTES_OUT],
                             .replication_bytes_in = totals[METRIC_REPLICATION_BYTES_IN],
                             .replication_bytes_out = totals[METRIC_REPLICATION_BYTES_OUT],
                             .loop_latency = api->statistics.probe.delays};
    add_latencies(api, WIRE_PRODUCE, &r.produce_latency);
    FOR_EACH(key, immediate_apis, ARRAY_LENGTH(immediate_apis)) {
        add_latencies(api, *key, &r.request_latency);
    }
    for (int i = 0; i < api->dir_count; i++) {
        histogram_merge(&r.sync_latency, log_dir_sync_durations(api->dirs[i]), 1);
    }
    return r;
}

void node_readings_take(struct api_context *api)
{
    struct node_readings *self = &api->statistics.readings;
    int64_t now_ms = env_now_ms(api->env);
    if (self->count > 0 &&
        now_ms - self->ring[(self->count - 1) % NODE_READINGS].at_ms < READING_INTERVAL_MS) {
        return;
    }
    struct node_reading *r = &self->ring[self->count++ % NODE_READINGS];
    mem_free(r->dirs);
    *r = read_counters(api);
    r->dir_count = api->dir_count;
    r->dirs = mem_array((size_t)r->dir_count + 1, sizeof *r->dirs);
    for (int i = 0; i < r->dir_count; i++) {
        const struct histogram *syncs = log_dir_sync_durations(api->dirs[i]);
        r->dirs[i] =
            (struct dir_reading){syncs->count, syncs->sum_us, log_dir_pending_io_ms(api->dirs[i])};
    }
    if (api->clients != nullptr) {
        client_table_advance_window(api->clients, now_ms);
    }
}

void node_readings_free(struct node_readings *readings)
{
    FOR_EACH(r, readings->ring, NODE_READINGS) {
        mem_free(r->dirs);
    }
    *readings = (struct node_readings){};
}

static struct describe_statistics_response_histogram
copy_histogram(struct request *request, const struct histogram *histogram)
{
    struct describe_statistics_response_histogram out = {.count = histogram->count,
                                                         .sum_us = histogram->sum_us};
    int32_t count = HISTOGRAM_BOUNDS + 1;
    while (count > 0 && histogram->buckets[count - 1] == 0) {
        count--;
    }
    API_ARRAY(request, out.buckets, count);
    for (int32_t i = 0; i < count; i++) {
        out.buckets.items[i] = histogram->buckets[i];
    }
    return out;
}

static void describe_baseline(struct request *request, const struct node_reading *r,
                              struct describe_statistics_response_broker *out)
{
    out->baseline = arena_alloc(&request->arena, sizeof *out->baseline);
    *out->baseline = (struct describe_statistics_response_baseline){
        .uptime_ms = r->at_ms - request->api->statistics.started_ms,
        .bytes_in = r->bytes_in,
        .bytes_out = r->bytes_out,
        .replication_bytes_in = r->replication_bytes_in,
        .replication_bytes_out = r->replication_bytes_out,
        .produce_latency = copy_histogram(request, &r->produce_latency),
        .request_latency = copy_histogram(request, &r->request_latency),
        .loop_latency = copy_histogram(request, &r->loop_latency),
        .sync_latency = copy_histogram(request, &r->sync_latency)};
}

static void describe_syncs(struct request *request, const struct node_reading *r,
                           struct describe_statistics_response_broker *out)
{
    struct describe_statistics_response_sync_reading *to = API_APPEND(request, out->earlier_syncs);
    *to = (struct describe_statistics_response_sync_reading){
        .uptime_ms = r->at_ms - request->api->statistics.started_ms};
    FOR_EACH(dir, r->dirs, r->dir_count) {
        *API_APPEND(request, to->log_dirs) =
            (struct describe_statistics_response_dir_syncs){.count = dir->sync_count,
                                                            .sum_us = dir->sync_sum_us,
                                                            .pending_io_ms = dir->pending_io_ms};
    }
}

void node_readings_describe(struct request *request, bool has_earlier,
                            struct describe_statistics_response_broker *out)
{
    const struct api_context *api = request->api;
    const struct node_readings *self = &api->statistics.readings;
    const struct node_reading now = read_counters(api);
    out->bucket_bounds_us.items =
        arena_dup(&request->arena, histogram_bounds_us, sizeof histogram_bounds_us);
    out->bucket_bounds_us.count = HISTOGRAM_BOUNDS;
    out->produce_latency = copy_histogram(request, &now.produce_latency);
    out->request_latency = copy_histogram(request, &now.request_latency);
    out->loop_latency = copy_histogram(request, &now.loop_latency);
    for (int i = 0; i < out->log_dirs.count; i++) {
        out->log_dirs.items[i].sync_latency =
            copy_histogram(request, log_dir_sync_durations(api->dirs[i]));
    }
    int64_t oldest = MAX(self->count - NODE_READINGS, 0);
    for (int64_t i = oldest; has_earlier && i < self->count; i++) {
        const struct node_reading *r = &self->ring[i % NODE_READINGS];
        if (i == oldest) {
            describe_baseline(request, r, out);
        }
        if (r->dir_count == api->dir_count) {
            describe_syncs(request, r, out);
        }
    }
}
