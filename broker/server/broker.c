/* Creates, stops and frees a node, and turns a fatal error into an exit code. */
#include <stdarg.h>

#include "broker/memory/budget.h"
#include "broker/metrics/counters.h"
#include "broker/security/jwks_cache.h"
#include "broker/log/batch_cache.h"
#include "broker/connections/network_offload.h"
#include "broker/server/hung_disks.h"
#include "broker/server/server_internal.h"
#include "broker/rpc/quorum_client.h"
#include "broker/rpc/broker_client.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

static void on_step(struct env_post *post)
{
    struct broker *broker = CONTAINER_OF(post, struct broker, step);
    void (*step)(struct broker *) = broker->next_step;
    broker->next_step = NULL;
    ASSERT(step != NULL);
    step(broker);
}

void node_schedule_step(struct broker *broker, void (*step)(struct broker *broker))
{
    broker->next_step = step;
    env_post(broker->env, &broker->step);
}

enum logger_level node_warning_level(struct broker *broker, struct warning_limit *limit,
                                     int16_t error)
{
    enum { INTERVAL_MS = 30000 };
    if (error != limit->error) {
        *limit = (struct warning_limit){.error = error};
    }
    bool is_first = logger_limit_is_first(&limit->rate, env_now_ms(broker->env), INTERVAL_MS);
    return is_first ? LOGGER_WARN : LOGGER_DEBUG;
}

static enum logger_level listener_warning_level(const struct node_listener *listener,
                                                struct logger_limit *limit, const char *events)
{
    enum { LOGGED_PER_WINDOW = 50, WINDOW_MS = 10000 };
    int64_t now_ms = env_now_ms(listener->broker->env);
    (void)logger_limit_is_first(limit, now_ms, WINDOW_MS);
    if (limit->count == LOGGED_PER_WINDOW + 1) {
        logger_warn(env_logger(listener->broker->env),
                    "listener %s: too many %s; those of the next %lld ms are "
                    "logged at DEBUG level",
                    listener->name, events, (long long)(limit->window_end_ms - now_ms));
    }
    return limit->count <= LOGGED_PER_WINDOW ? LOGGER_WARN : LOGGER_DEBUG;
}

enum logger_level node_auth_failure_level(struct node_listener *listener)
{
    listener->failed_authentications++;
    return listener_warning_level(listener, &listener->failures, "authentication failures");
}

enum logger_level node_rejection_level(struct node_listener *listener)
{
    return listener_warning_level(listener, &listener->rejections, "rejected requests");
}

void node_fail(struct broker *broker, enum broker_exit code, const char *fmt, ...)
{
    if (broker->why[0] == '\0') {
        va_list args;
        va_start(args, fmt);
        vsnprintf(broker->why, sizeof broker->why, fmt, args);
        va_end(args);
        broker->exit_code = code;
    }
    if (broker->phase < BROKER_STOPPING) {
        broker->phase = BROKER_STOPPING;
        node_schedule_step(broker, node_stop_begin);
    }
}

struct broker *broker_start(struct env *env, struct broker_settings *settings,
                            const struct broker_callbacks *callbacks)
{
    struct broker *broker = mem_zalloc(sizeof *broker);
    broker->env = env;
    broker->settings = settings;
    /* Discard the dynamic configs left by an earlier broker that used the same settings object. */
    broker_settings_clear_dynamic(settings);
    broker->callbacks = *callbacks;
    broker->node_id = settings->node_id;
    list_init(&broker->conns);
    node_configure_memory(broker);
    network_offload_configure(broker);
    broker->request_memory = request_memory_new(broker);
    client_backlog_init(broker);
    list_init(&broker->probes);
    list_init(&broker->producer_ids.waiting);
    env_post_init(&broker->step, on_step);
    broker->registration.incarnation_id = env_random_uuid(env);
    broker->registration.broker_epoch = -1;
    broker->image = image_new();
    env->counters = counters_new(broker->image,
                                 settings_string(settings->values, "metrics.listener")[0] != '\0');
    broker->api.statistics.started_ms = env_now_ms(env);
    hung_disks_start(broker);
    node_schedule_step(broker, node_start_dirs);
    return broker;
}

struct broker *broker_format(struct env *env, struct broker_settings *settings,
                             const struct broker_format_options *options,
                             const struct broker_callbacks *callbacks)
{
    struct broker *broker = broker_start(env, settings, callbacks);
    broker->format_only = true;
    broker->format_options = *options;
    return broker;
}

void broker_stop(struct broker *broker)
{
    if (broker->phase == BROKER_RUNNING &&
        settings_bool(broker->settings->values, "controlled.shutdown.enable") &&
        node_begin_controlled_shutdown(broker)) {
        broker->phase = BROKER_CONTROLLED_SHUTDOWN;
    } else if (broker->phase < BROKER_STOPPING) {
        broker->phase = BROKER_STOPPING; /* This also cuts short a controlled shutdown. */
        node_schedule_step(broker, node_stop_begin);
    }
}

void broker_free(struct broker *broker)
{
    node_conns_free(broker);
    request_memory_free(broker->request_memory);
    client_backlog_free(broker);
    node_cancel_tasks(broker);
    hung_disks_free(broker);
    node_publication_free(broker);
    if (broker->groups != NULL) {
        transactions_free(broker->transactions);
        groups_free(broker->groups);
    }
    if (broker->replicas != NULL) {
        replicas_free(broker->replicas);
    }
    replica_client_free(broker->replica_client);
    if (broker->controller != NULL) {
        controller_free(broker->controller);
    }
    node_controller_conns_free(broker);
    quorum_client_free(broker->peers);
    if (broker->quorum != NULL) {
        quorum_free(broker->quorum);
    }
    for (int i = 0; i < broker->all_dir_count; i++) {
        log_dir_free(broker->dirs[i]);
    }
    batch_cache_free(broker->batch_cache);
    for (int i = 0; i < broker->listener_count; i++) {
        listener_tls_free(&broker->listeners[i]);
    }
    api_statistics_stop(&broker->api);
    api_free_orphans(&broker->api);
    authorizer_free(broker->api.authorizer);
    env_post_cancel(broker->env, &broker->step);
    counters_free(broker->env->counters);
    broker->env->counters = NULL;
    image_free(broker->image);
    image_free(broker->loading);
    image_free(broker->bootstrap);
    image_free(broker->startup_credentials);
    for (int i = 0; i < broker->listener_count; i++) {
        jwks_cache_free(broker->listeners[i].sasl.keys);
    }
    node_preflight_free(broker);
    node_format_free(broker);
    memory_budget_close(broker->env);
    mem_free(broker);
}

bool broker_has_abandoned_jobs(const struct broker *broker)
{
    return broker->has_abandoned_jobs;
}

const char *broker_cluster_id(const struct broker *broker)
{
    return broker->cluster_id;
}

/* Returns the first client listener or, on a controller-only node, the first listener. */
static const struct node_listener *client_listener(const struct broker *broker)
{
    for (int i = 0; i < broker->listener_count; i++) {
        if (broker->listeners[i].kind == API_BROKER) {
            return &broker->listeners[i];
        }
    }
    return broker->listener_count > 0 ? &broker->listeners[0] : NULL;
}

uint16_t broker_port(const struct broker *broker)
{
    const struct node_listener *listener = client_listener(broker);
    return listener != NULL && listener->listening ? listener->env.bound_port : 0;
}

const char *broker_host(const struct broker *broker)
{
    const struct node_listener *listener = client_listener(broker);
    return listener != NULL ? listener->advertised_host : "";
}

const char *broker_data_dir(const struct broker *broker)
{
    return broker->dir_count > 0 ? log_dir_path(broker->dirs[0]) : "";
}
