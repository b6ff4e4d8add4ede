/* Creates, stops and frees a node. */
#include "broker/api/produce_forwarding.h"
#include "broker/env/audit.h"
#include "broker/server/broker.h"

#include "broker/api/fetch/fetch_session.h"
#include "broker/api/metadata_cache.h"
#include "broker/connections/listener_tls.h"
#include "broker/history/metadata_events.h"
#include "broker/history/node_activity.h"
#include "broker/log/state/batch_cache.h"
#include "broker/memory/budget.h"
#include "broker/metrics/counters.h"
#include "broker/replica/manager/set_aside_review.h"
#include "broker/rpc/batch.h"
#include "broker/rpc/node_tokens.h"
#include "broker/rpc/quorum_client.h"
#include "broker/rpc/topic_creator.h"
#include "broker/security/access_audit.h"
#include "broker/security/authorizer.h"
#include "broker/server/clock_check.h"
#include "broker/server/disk_recency.h"
#include "broker/server/formatted_dirs.h"
#include "broker/server/hung_disks.h"
#include "broker/server/scrape/scrape.h"
#include "broker/server/self_check.h"
#include "broker/server/server_internal.h"
#include "broker/share/share.h"
#include "broker/telemetry/telemetry.h"

static void on_step(struct env_post *post)
{
    struct broker *broker = CONTAINER_OF(post, struct broker, step);
    void (*step)(struct broker *) = broker->next_step;
    broker->next_step = NULL;
    if (step != NULL) {
        step(broker);
    } else {
        stop_begin(broker);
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
    module_config_apply_memory(broker);
    broker->sockets = (struct socket_server){.env = env,
                                             .settings = settings,
                                             .api = &broker->api,
                                             .heartbeats_ended = liveness_probe_on_disconnect,
                                             .ctx = broker};
    socket_server_init(&broker->sockets);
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
    server_schedule_step(broker, start_open_dirs);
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

void broker_set_initial_users(struct broker *broker, const char *const *scram, int count)
{
    broker->format_options.scram = scram;
    broker->format_options.scram_count = count;
}

void broker_record_pauses(struct broker *broker)
{
    api_statistics_record_pauses(&broker->api);
}

void broker_stop(struct broker *broker)
{
    if (broker->phase == BROKER_RUNNING &&
        settings_bool(broker->settings->values, "controlled.shutdown.enable") &&
        broker_lifecycle_begin_controlled_shutdown(broker)) {
        broker->phase = BROKER_CONTROLLED_SHUTDOWN;
    } else {
        server_request_stop(broker); /* This also cuts short a controlled shutdown. */
    }
}

void broker_reload_credentials(struct broker *broker)
{
    listener_tls_reload_all(&broker->sockets);
    socket_server_close_revoked(&broker->sockets);
}

void broker_reload_audit_level(struct broker *broker)
{
    struct access_audit *audit = broker->api.access_audit;
    enum logger_level level = access_audit_configured_level(broker->settings->values);
    if (audit != NULL && level != access_audit_level(audit)) {
        struct audit_batch line = {0};
        audit_add(&line, AUDIT_THIS_NODE, "reloaded " ACCESS_AUDIT_LOGGER ", which is now %s",
                  logger_level_name(level));
        audit_write(broker->env, &line, true);
        access_audit_set_level(audit, level);
    }
}

/* Frees what the handlers keep about clients. The connections must be gone. */
static void free_client_state(struct broker *broker)
{
    RELEASE_AND_NULL(fetch_sessions_free, broker->api.fetch_sessions);
    scheduler_set_quota_callback(broker->env, NULL, NULL);
    RELEASE_AND_NULL(client_quotas_free, broker->api.quotas);
    RELEASE_AND_NULL(client_table_free, broker->api.clients);
    RELEASE_AND_NULL(telemetry_free, broker->api.telemetry);
    RELEASE_AND_NULL(metadata_cache_free, broker->api.metadata_cache);
}

void broker_free(struct broker *broker)
{
    socket_server_free(&broker->sockets);
    free_client_state(broker);
    stop_cancel_tasks(broker);
    scrape_history_free(broker->scrape_history);
    broker_client_close(broker->rpc);
    hung_disks_free(broker);
    metadata_publisher_free(broker);
    if (broker->groups != NULL) {
        transactions_free(broker->transactions);
        groups_free(broker->groups);
    }
    persister_free(broker->persister);
    share_coordinator_free(broker->share_coordinator);
    if (broker->replicas != NULL) {
        set_aside_review_attach(NULL, broker->dirs, broker->all_dir_count);
        replicas_free(broker->replicas);
    }
    produce_forwarding_free(broker->api.produce_forwarding);
    shares_free(broker->api.shares);
    tier_free(broker->tier);
    rpc_batcher_free(broker->batcher);
    topic_creator_free(broker->topic_creator);
    broker_client_free(broker->rpc);
    controller_free(broker->controller);
    controller_client_close(&broker->controller_client);
    quorum_client_free(broker->peers);
    node_tokens_free(broker->settings);
    quorum_free(broker->quorum);
    for (int i = 0; i < broker->all_dir_count; i++) {
        log_dir_free(broker->dirs[i]);
    }
    batch_cache_free(broker->batch_cache);
    api_statistics_stop(&broker->api);
    self_check_stop(broker);
    api_free_orphans(&broker->api);
    authorizer_free(broker->api.authorizer);
    access_audit_free(broker->api.access_audit);
    env_post_cancel(broker->env, &broker->step);
    RELEASE_AND_NULL(counters_free, broker->env->counters);
    image_free(broker->image);
    image_free(broker->loading);
    image_free(broker->bootstrap);
    arena_free(&broker->own_principals.arena);
    image_free(broker->sockets.startup_credentials);
    startup_check_free(broker);
    format_free(broker);
    formatted_dirs_free(broker);
    metadata_events_free(broker->metadata_events);
    node_activity_free(broker->api.activity);
    node_history_free(broker->history);
    clock_check_free(broker);
    memory_budget_close(broker->env);
    mem_free(broker->durability.unsynced.items);
    disk_recency_free(broker);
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
    for (int i = 0; i < broker->sockets.listener_count; i++) {
        if (broker->sockets.listeners[i].kind == API_BROKER) {
            return &broker->sockets.listeners[i];
        }
    }
    return broker->sockets.listener_count > 0 ? &broker->sockets.listeners[0] : NULL;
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
