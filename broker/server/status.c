#include "broker/server/status.h"

#include "broker/log/lifecycle/load_progress.h"
#include "broker/replica/statistics.h"
#include "broker/server/hung_disks.h"
#include "broker/server/server_internal.h"

enum { MIB = 1 << 20 };

__attribute__((format(printf, 1, 2))) static struct broker_status in_progress(const char *fmt, ...)
{
    struct broker_status status = {.in_progress = true};
    va_list args;
    va_start(args, fmt);
    vsnprintf(status.text, sizeof status.text, fmt, args);
    va_end(args);
    return status;
}

static struct log_load_progress sum_load_progress(const struct broker *broker)
{
    struct log_load_progress sum = {0};
    for (int i = 0; i < broker->all_dir_count; i++) {
        log_dir_add_load_progress(broker->dirs[i], &sum);
    }
    return sum;
}

static struct broker_status describe_startup(const struct broker *broker)
{
    if (broker->all_dir_count == 0) {
        return in_progress("starting: checking the metadata on disk");
    }
    if (broker->cluster_id_resolver != NULL) {
        return in_progress("starting: waiting for the voters to report the cluster id");
    }
    if (broker->quorum == NULL) {
        return in_progress("starting: opening the log directories");
    }
    if (quorum_refuses_peers(broker->quorum)) {
        return in_progress("starting: the controllers have diverged metadata; see the log");
    }
    if (server_reachable_leader(broker) < 0) {
        return in_progress("starting: waiting for a leader of the metadata quorum%s",
                           quorum_lacks_metadata(broker->quorum)
                               ? "; this node has partitions but no metadata"
                               : "");
    }
    if (broker->registration.phase < REGISTRATION_ACCEPTED) {
        return in_progress("starting: registering with the controller");
    }
    if (broker->registration.phase == REGISTRATION_ACCEPTED) {
        /* The broker epoch is the offset of the registration record. */
        return in_progress("starting: replaying the metadata log, offset %" PRId64 " of %" PRId64,
                           image_offset(broker->image), broker->registration.broker_epoch);
    }
    return in_progress("starting: waiting for the controller to unfence this broker");
}

static struct broker_status describe_shutdown(const struct broker *broker)
{
    if (broker->phase == BROKER_CONTROLLED_SHUTDOWN) {
        return in_progress("stopping: moving partition leadership to other brokers");
    }
    int32_t open_logs = broker->replicas != NULL ? replicas_count_unclosed(broker->replicas) : 0;
    return open_logs > 0 ? in_progress("stopping: closing logs, %d left", open_logs)
                         : in_progress("stopping: syncing the log directories");
}

/* Returns NULL if a node that has started can serve requests, or else the reason. */
static const char *describe_outage(const struct broker *broker)
{
    /* A broker stays ready without a quorum, because it still serves its partitions. */
    if (!(broker->settings->roles & BROKER_ROLE_BROKER)) {
        return server_reachable_leader(broker) < 0 ? "the metadata quorum has no leader" : NULL;
    }
    const struct image_broker *registered = image_broker(broker->image, broker->node_id);
    if (registered == NULL || broker->registration.phase == REGISTRATION_LOST) {
        return "no longer registered with the controller; see the log";
    }
    if (broker->registration.metadata_stalled || hung_disks_has_metadata(broker)) {
        return "unable to store new metadata; see the log";
    }
    return registered->fenced ? "fenced by the controller" : NULL;
}

static const char *describe_running(const struct broker *broker)
{
    if (quorum_refuses_peers(broker->quorum)) {
        return "serving; the controllers have diverged metadata; see the log";
    }
    if (server_reachable_leader(broker) < 0) {
        return "serving; the metadata quorum has no leader";
    }
    for (int i = 0; i < broker->all_dir_count; i++) {
        if (log_dir_failed(broker->dirs[i])) {
            return "serving; a log directory is offline";
        }
        if (hung_disks_has_dir(broker, i)) {
            return "serving; a log directory is hung";
        }
        if (log_dir_full(broker->dirs[i])) {
            return "serving; a log directory is full";
        }
    }
    return "serving";
}

struct broker_status broker_status(const struct broker *broker)
{
    if (broker->phase > BROKER_RUNNING) {
        return describe_shutdown(broker);
    }
    const char *outage = broker->phase == BROKER_RUNNING ? describe_outage(broker) : NULL;
    struct broker_status status = {0};
    /* During a long recovery, the broker already serves the partitions that have loaded. */
    struct log_load_progress loads = sum_load_progress(broker);
    if (outage != NULL) {
        snprintf(status.text, sizeof status.text, "%s", outage);
    } else if (loads.finished < loads.started) {
        status =
            in_progress("%s loading partition logs, %zu of %zu done, %" PRId64 " MiB recovered",
                        broker->phase == BROKER_STARTING ? "starting:" : "serving;", loads.finished,
                        loads.started, loads.recovered_bytes / MIB);
    } else if (broker->phase == BROKER_STARTING) {
        status = describe_startup(broker);
    } else if (broker->readiness.lagging_count > 0) {
        status = in_progress("%s; waiting for %d replica(s) to be in sync",
                             describe_running(broker), broker->readiness.lagging_count);
    } else if (broker->readiness.awaits_vote) {
        status = in_progress("%s; waiting to become a voter", describe_running(broker));
    } else {
        snprintf(status.text, sizeof status.text, "%s", describe_running(broker));
    }
    bool is_serving = broker->phase == BROKER_RUNNING && outage == NULL;
    status.serves_all_logs = is_serving && loads.finished >= loads.started;
    status.is_ready = is_serving && !broker->readiness.is_waiting;
    return status;
}

void status_log_load_summary(struct broker *broker)
{
    struct log_load_progress loads = sum_load_progress(broker);
    if (!broker->has_all_replicas || broker->registration.has_loaded_logs ||
        loads.finished < loads.started) {
        return;
    }
    broker->registration.has_loaded_logs = true;
    if (loads.started > 0 && broker->phase < BROKER_STOPPING) {
        env_log(broker->env, loads.failed > 0 ? LOGGER_WARN : LOGGER_INFO,
                "loaded %zu of %zu partition logs in %" PRId64 " ms; recovery checked %" PRId64
                " bytes",
                loads.finished - loads.failed, loads.started,
                env_now_ms(broker->env) - broker->publishing_since_ms, loads.recovered_bytes);
    }
}

void broker_each_peer_host(const struct broker *broker, void (*visit)(void *ctx, const char *host),
                           void *ctx)
{
    const struct broker_settings *settings = broker->settings;
    if (broker->quorum == NULL || broker->image == NULL || broker->phase >= BROKER_STOPPING) {
        return;
    }
    const struct quorum_voter_set *voters = quorum_voters(broker->quorum);
    FOR_EACH(voter, voters->voters, voters->count) {
        visit(ctx, voter->host);
    }
    FOR_EACH_ITEM(server, settings->bootstrap_servers) {
        visit(ctx, server->host);
    }
    FOR_EACH_BROKER(peer, broker->image) {
        const struct image_endpoint *endpoint =
            image_broker_endpoint(peer, settings->inter_broker_listener);
        if (endpoint != NULL && !peer->fenced) {
            visit(ctx, endpoint->host);
        }
    }
}
