/* The metrics of connections, requests and quotas. */
#include "broker/metrics/quota_usage.h"
#include "broker/server/scrape/scrape_internal.h"
#include "common/wire/kafka_error.h"

_Static_assert((int)QUOTA_KINDS <= (int)COUNTED_QUOTAS, "every quota needs a counter");

enum { QUOTA_IDLE_MS = 3600 * 1000 }; /* Kafka's ClientQuotaManager keeps a sensor as long. */

static void add_software(struct samples *out, const struct labels *labels, const char *name,
                         const char *version, int conn_count)
{
    if (conn_count > 0) {
        labels = samples_label(out, labels, "clientSoftwareName", name);
        samples_add(out, METRIC_CONNECTIONS_BY_SOFTWARE,
                    samples_label(out, labels, "clientSoftwareVersion", version), conn_count);
    }
}

static void add_listener(const struct node_listener *listener, struct samples *out)
{
    const struct labels *labels = samples_label(out, NULL, "listener", listener->name);
    labels = samples_label(out, labels, "networkProcessor", "0");
    samples_add(out, METRIC_CONNECTIONS, labels, listener->conn_count);
    samples_add(out, METRIC_CONNECTIONS_OPENED, labels, listener->accepted_count);
    samples_add(out, METRIC_CONNECTIONS_CLOSED, labels,
                listener->accepted_count - listener->conn_count);
    samples_add(out, METRIC_FAILED_AUTHENTICATIONS, labels, listener->failed_authentications);
    int unknown = listener->conn_count;
    FOR_EACH(entry, listener->software, LISTENER_SOFTWARE_MAX) {
        add_software(out, labels, entry->software.name, entry->software.version, entry->conn_count);
        unknown -= entry->conn_count;
    }
    add_software(out, labels, "unknown", "unknown", unknown);
}

bool scrape_connections(struct scrape *scrape)
{
    const struct socket_server *sockets = &scrape->broker->sockets;
    for (int i = 0; i < sockets->listener_count; i++) {
        add_listener(&sockets->listeners[i], scrape->samples);
    }
    samples_add(scrape->samples, METRIC_REQUEST_QUEUE_SIZE, NULL, sockets->queued_requests);
    samples_add(scrape->samples, METRIC_RESPONSE_QUEUE_SIZE, NULL, sockets->queued_responses);
    return false;
}

/* A step covers a whole table, because an entry may move between steps. */
bool scrape_quotas(struct scrape *scrape)
{
    struct samples *out = scrape->samples;
    const struct env *env = scrape->broker->env;
    int kind = scrape->next_quota_kind++;
    if (kind != QUOTA_CONNECTIONS) {
        const struct labels *quota = samples_label(out, NULL, "quota", quota_keys[kind]);
        samples_add_real(out, METRIC_THROTTLED, quota,
                         (double)env->counters->throttled_ms[kind] / 1000);
        uint32_t position = 0;
        for (const struct heavy_hitter *entry;
             (entry = heavy_hitters_next(&env->counters->quota_usage[kind], &position)) != NULL;) {
            const struct quota_usage *usage = (const struct quota_usage *)entry;
            if (env_now_ms(env) - entry->active_ms > QUOTA_IDLE_MS) {
                continue;
            }
            const struct labels *labels = samples_label(out, quota, "user", usage->user);
            labels = samples_label(out, labels, "client_id", usage->client_id);
            if (!scrape_admit(scrape, SECTION_CLIENTS, labels, 4,
                              2 + usage->amounts.throttled_ms)) {
                continue;
            }
            samples_add_real(out, METRIC_QUOTA_LIMIT, labels, usage->limit);
            samples_add_real(out, METRIC_QUOTA_USED, labels, usage->amounts.tokens);
            samples_add(out, METRIC_QUOTA_THROTTLED_REQUESTS, labels,
                        usage->amounts.throttled_requests);
            samples_add_real(out, METRIC_QUOTA_THROTTLED, labels,
                             (double)usage->amounts.throttled_ms / 1000);
        }
    }
    return scrape->next_quota_kind < QUOTA_KINDS;
}

static void add_phases(struct scrape *scrape, const struct labels *labels, struct timing *timings,
                       bool is_data_request)
{
    static const struct {
        const char *name;
        enum metric quantiles;
    } phases[REQUEST_PHASES] = {
        [REQUEST_PHASE_QUEUE] = {"queue", METRIC_REQUEST_QUEUE_TIME},
        [REQUEST_PHASE_LOCAL] = {"local", METRIC_REQUEST_LOCAL_TIME},
        [REQUEST_PHASE_REMOTE] = {"remote", METRIC_REQUEST_REMOTE_TIME},
        [REQUEST_PHASE_TOTAL] = {"total", METRIC_REQUEST_QUANTILES},
        [REQUEST_PHASE_RESPONSE_QUEUE] = {"response_queue", METRIC_RESPONSE_QUEUE_TIME}};
    struct samples *out = scrape->samples;
    for (int i = 0; i < REQUEST_PHASES; i++) {
        struct recent_timing recent = timing_recent(&timings[i], env_now_ms(scrape->broker->env));
        samples_add_quantiles(out, phases[i].quantiles, labels, &recent);
        if (is_data_request) {
            const struct labels *phase = samples_label(out, labels, "phase", phases[i].name);
            samples_add_real(out, METRIC_REQUEST_MEAN, phase, recent.mean_us / 1e6);
            samples_add_real(out, METRIC_REQUEST_MAX, phase, (double)recent.max_us / 1e6);
        }
    }
}

static void add_request_type(struct scrape *scrape, const char *name,
                             struct request_counters *counters, bool is_data_request)
{
    struct samples *out = scrape->samples;
    const struct labels *labels = samples_label(out, NULL, "request", name);
    for (int i = 0; i < COUNTED_VERSIONS; i++) {
        if (counters->by_version[i] > 0) {
            const char *version = arena_printf(&out->arena, "%d", i);
            samples_add(out, METRIC_REQUESTS, samples_label(out, labels, "version", version),
                        counters->by_version[i]);
        }
    }
    for (int i = 0; i < COUNTED_ERRORS; i++) {
        if (counters->by_error[i] > 0) {
            const char *error = kafka_error_name((enum kafka_error)(i - 1));
            samples_add(out, METRIC_ERRORS, samples_label(out, labels, "error", error),
                        counters->by_error[i]);
        }
    }
    add_phases(scrape, labels, counters->phases, is_data_request);
    const struct histogram *total = &counters->phases[REQUEST_PHASE_TOTAL].all;
    samples_add(out, METRIC_REQUEST_COUNT, labels, total->count);
    samples_add_histogram(out, METRIC_REQUEST_DURATION, labels, total);
}

bool scrape_requests(struct scrape *scrape)
{
    int type = scrape->next_request_type++;
    struct counters *all = scrape->broker->env->counters;
    /* Cruise Control disregards a broker that lacks the times of these types, even if it is idle.
     */
    bool is_data_request = (scrape->broker->settings->roles & BROKER_ROLE_BROKER) &&
                           (type == WIRE_PRODUCE || type == REQUEST_TYPE_FETCH_CONSUMER ||
                            type == REQUEST_TYPE_FETCH_FOLLOWER);
    struct request_counters *counters =
        is_data_request ? counters_of_request(all, type) : all->requests[type];
    if (counters != NULL) {
        int key = type < REQUEST_TYPE_FIRST_PRIVATE
                      ? type
                      : WIRE_FIRST_PRIVATE_KEY + type - REQUEST_TYPE_FIRST_PRIVATE;
        const char *name = type == REQUEST_TYPE_FETCH_CONSUMER   ? "FetchConsumer"
                           : type == REQUEST_TYPE_FETCH_FOLLOWER ? "FetchFollower"
                                                                 : wire_api_of((int16_t)key)->name;
        add_request_type(scrape, name, counters, is_data_request);
    }
    return scrape->next_request_type < REQUEST_TYPES;
}
