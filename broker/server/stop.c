/* Shutdown: stops the modules one at a time, in the reverse order of startup. Modules that never
 * started are skipped, so a failed startup uses the same path. */
#include "broker/api/produce_forwarding.h"
#include "broker/connections/host_limits.h"
#include "broker/env/client_job.h"
#include "broker/history/node_activity.h"
#include "broker/history/node_history.h"
#include "broker/rpc/quorum_client.h"
#include "broker/rpc/topic_creator.h"
#include "broker/security/access_audit.h"
#include "broker/security/jwks_cache.h"
#include "broker/server/clock_check.h"
#include "broker/server/cluster_id.h"
#include "broker/server/controller_survey.h"
#include "broker/server/disk_recency.h"
#include "broker/server/endpoint_reachability.h"
#include "broker/server/group_sampler.h"
#include "broker/server/scrape/scrape.h"
#include "broker/server/self_check.h"
#include "broker/server/server_internal.h"
#include "broker/share/share.h"

static void finish_shutdown(struct broker *broker);

static void on_jobs_drained(void *ctx)
{
    server_schedule_step(ctx, finish_shutdown);
}

static void finish_shutdown(struct broker *broker)
{
    api_statistics_stop(&broker->api);
    self_check_stop(broker);
    if (!api_drain(&broker->api, on_jobs_drained) || !clock_check_drain(broker, on_jobs_drained) ||
        !scheduler_drain(broker->env, on_jobs_drained, broker) ||
        !host_limits_stop(broker->sockets.host_limits, on_jobs_drained, broker) ||
        !tier_stop(broker->tier, on_jobs_drained, broker)) {
        return;
    }
    for (int i = 0; i < broker->sockets.listener_count; i++) {
        if (!jwks_cache_stop(broker->sockets.listeners[i].sasl.keys, on_jobs_drained, broker)) {
            return;
        }
    }
    server_report_stopped(broker);
}

static void on_dir_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct broker *broker = ctx;
    if (error != ERR_NONE) {
        env_error(broker->env, "cannot close a log directory: %s", text->text);
        server_fail(broker, BROKER_EXIT_FAILED, "cannot close a log directory: %s", text->text);
    }
    if (--broker->dirs_waiting == 0) {
        server_schedule_step(broker, finish_shutdown);
    }
}

/* A directory that was already offline does not make the shutdown fail. */
static void on_offline_dir_closed(void *ctx, enum err error UNUSED, const struct err_text *text)
{
    struct broker *broker = ctx;
    env_warn(broker->env, "a log directory was still offline at shutdown: %s", text->text);
    on_dir_closed(broker, ERR_NONE, text);
}

/* Returns true if log directory `i` may be closed, which writes its clean shutdown file. If startup
 * failed before log recovery ran, a directory that still needs recovery must not get that file. */
static bool may_close(const struct broker *broker, int i)
{
    bool is_recovered =
        broker->settings->roles & BROKER_ROLE_BROKER ? broker->publishing : broker->quorum != NULL;
    return broker->found[i].error == ERR_NONE && broker->found[i].formatted &&
           (is_recovered || broker->found[i].clean_shutdown);
}

/* Returns the broker epoch for the clean shutdown file of log directory `i`. */
static int64_t shutdown_epoch(const struct broker *broker, int i)
{
    int64_t epoch = broker->durability.withholds_epoch ? -1 : broker->registration.broker_epoch;
    return epoch >= 0 ? epoch : broker->found[i].clean_shutdown_broker_epoch;
}

static void on_history_written(void *ctx)
{
    server_schedule_step(ctx, stop_close_dirs);
}

void stop_close_dirs(struct broker *broker)
{
    broker->stop_waits = broker->dirs_waiting > 0;
    if (broker->api.access_audit != NULL) {
        access_audit_flush(broker->api.access_audit);
    }
    const char *failure = broker->exit_code != BROKER_EXIT_OK ? broker->why : NULL;
    if (broker->stop_waits) {
        return;
    }
    bool is_saved = node_activity_close(
        broker->api.activity, shutdown_epoch(broker, broker->settings->metadata_dir_index),
        on_history_written, broker);
    if (!node_history_close(broker->history, failure, on_history_written, broker) || !is_saved) {
        return;
    }
    disk_recency_on_stop(broker);
    /* Start the count at 1, so that it cannot reach zero before the loop has begun closing every
     * directory. */
    broker->dirs_waiting = 1;
    for (int i = 0; i < broker->all_dir_count; i++) {
        if (may_close(broker, i)) {
            bool offline = log_dir_failed(broker->dirs[i]);
            broker->dirs_waiting++;
            log_dir_close(broker->dirs[i], shutdown_epoch(broker, i),
                          offline ? on_offline_dir_closed : on_dir_closed, broker);
        }
    }
    if (--broker->dirs_waiting == 0) {
        finish_shutdown(broker);
    }
}

static void on_quorum_closed(void *ctx)
{
    struct broker *broker = ctx;
    controller_client_close(&broker->controller_client);
    RELEASE_AND_NULL(quorum_client_free, broker->peers);
    server_schedule_step(ctx, stop_close_dirs);
}

static void close_quorum(struct broker *broker)
{
    if (broker->quorum == NULL) {
        if (!startup_check_cancel(broker, stop_close_dirs) &&
            !format_wait(broker, stop_close_dirs)) {
            stop_close_dirs(broker);
        }
        return;
    }
    quorum_close(broker->quorum, on_quorum_closed, broker);
}

static void on_replicas_closed(void *ctx)
{
    struct broker *broker = ctx;
    broker_client_close(broker->rpc);
    server_schedule_step(ctx, close_quorum);
}

void stop_cancel_tasks(struct broker *broker)
{
    while (broker->scrape != NULL) {
        scrape_finish(broker);
    }
    env_timer_cancel(broker->env, &broker->quorum_watch);
    cluster_id_cancel(broker);
    duplicate_leader_cancel(broker);
    controller_survey_cancel(broker);
    liveness_probe_cancel_all(broker);
    failure_detector_stop(broker);
    endpoint_reachability_stop(broker);
    link_probes_stop(broker);
    group_sampler_stop(broker);
    self_check_cancel_requests(broker);
    broker_lifecycle_stop(broker);
    controller_request_cancel(&broker->assignments.request, broker->env);
    controller_request_cancel(&broker->controller_registration.request, broker->env);
    controller_request_cancel(&broker->producer_ids.request, broker->env);
    produce_forwarding_stop(broker->api.produce_forwarding);
    shares_stop(broker->api.shares);
    (void)tier_stop(broker->tier, NULL, NULL);
    topic_creator_stop(broker->topic_creator);
}

void stop_begin(struct broker *broker)
{
    ASSERT(broker->phase == BROKER_STOPPING);
    env_log(broker->env, broker->exit_code != BROKER_EXIT_OK ? LOGGER_ERROR : LOGGER_INFO,
            "stopping%s%s", broker->why[0] != '\0' ? ": " : "", broker->why);
    socket_server_close(&broker->sockets);
    metadata_publisher_finish_start(broker);
    clock_check_stop(broker);
    stop_cancel_tasks(broker);
    if (broker->replicas == NULL) {
        close_quorum(broker);
        return;
    }
    /* The replica manager notifies only the directories in log.dirs. */
    if (broker->all_dir_count > broker->dir_count) {
        log_dir_begin_shutdown(server_metadata_dir(broker));
    }
    transactions_stop(broker->transactions);
    replicas_close(broker->replicas, on_replicas_closed, broker);
}
