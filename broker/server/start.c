/* Startup: opens the log directories, determines the cluster id, binds the listeners and opens the
 * quorum. Events from the quorum drive the remaining steps (metadata_publisher.c). */
#include "broker/api/fetch/fetch_session.h"
#include "broker/api/local_request.h"
#include "broker/api/metadata_cache.h"
#include "broker/api/produce_forwarding.h"
#include "broker/api/throttling.h"
#include "broker/config/memory_plan.h"
#include "broker/connections/listener_tls.h"
#include "broker/connections/network_offload.h"
#include "broker/coordinator/transaction/adopted_transactions.h"
#include "broker/forwarding/relay.h"
#include "broker/history/metadata_events.h"
#include "broker/history/node_activity.h"
#include "broker/log/set_aside/held_logs.h"
#include "broker/log/state/batch_cache.h"
#include "broker/metadata/stored_tables.h"
#include "broker/replica/manager/set_aside_review.h"
#include "broker/rpc/batch.h"
#include "broker/rpc/quorum_client.h"
#include "broker/rpc/topic_creator.h"
#include "broker/security/access_audit.h"
#include "broker/security/authorizer.h"
#include "broker/security/sasl_server.h"
#include "broker/server/clock_check.h"
#include "broker/server/cluster_id.h"
#include "broker/server/disk_recency.h"
#include "broker/server/formatted_dirs.h"
#include "broker/server/group_sampler.h"
#include "broker/server/quorum_recovery.h"
#include "broker/server/scrape/metrics_request.h"
#include "broker/server/scrape/scrape.h"
#include "broker/server/server_internal.h"
#include "broker/share/share.h"
#include "broker/telemetry/telemetry.h"
#include "common/base/version.h"

#define JOIN_REMEDY "To join another cluster, move the directory's contents away, and run `format`"

static bool listen_all(struct broker *broker);
static void init_api(struct broker *broker);
static void open_quorum(struct broker *broker);

/* Sets broker->cluster_id from the log directories or the cluster.id setting, or to "" if neither
 * has one. Stops the node and returns false if node ids or cluster ids conflict. */
static bool load_cluster_id(struct broker *broker)
{
    snprintf(broker->cluster_id, sizeof broker->cluster_id, "%s", broker->settings->cluster_id);
    const char *from = "the setting cluster.id";
    for (int i = 0; i < broker->all_dir_count; i++) {
        const struct log_dir_meta *meta = &broker->found[i].meta;
        if (!broker->found[i].formatted) {
            continue;
        }
        const char *path = log_dir_path(broker->dirs[i]);
        if (broker->cluster_id[0] != '\0' && strcmp(broker->cluster_id, meta->cluster_id) != 0) {
            server_fail(
                broker, BROKER_EXIT_REFUSED,
                "%s belongs to cluster %s, but %s specifies cluster %s: correct log.dirs or "
                "cluster.id. " JOIN_REMEDY,
                path, meta->cluster_id, from, broker->cluster_id);
            return false;
        }
        if (meta->node_id != broker->node_id) {
            server_fail(broker, BROKER_EXIT_REFUSED,
                        "%s holds the data of node %d, but this is node %d: set node.id=%d or use "
                        "another directory. " JOIN_REMEDY,
                        path, meta->node_id, broker->node_id, meta->node_id);
            return false;
        }
        snprintf(broker->cluster_id, sizeof broker->cluster_id, "%s", meta->cluster_id);
        from = path;
    }
    return true;
}

static void dirs_formatted(struct broker *broker);

/* Counts one of the jobs in dirs_waiting as done. Returns true if it was the last one and startup
 * should continue. */
static bool finish_dir_step(struct broker *broker)
{
    if (--broker->dirs_waiting > 0) {
        return false;
    }
    if (broker->stop_waits) {
        server_schedule_step(broker, stop_close_dirs);
    }
    return broker->phase == BROKER_STARTING;
}

static void on_formatted(void *ctx, enum err error, const struct err_text *text)
{
    struct broker *broker = ctx;
    if (error != ERR_NONE) {
        server_fail(broker, exit_code_for(error), "cannot format a log directory: %s", text->text);
    }
    if (finish_dir_step(broker)) {
        dirs_formatted(broker);
    }
}

static void format_dirs(struct broker *broker)
{
    broker->dirs_waiting = 0;
    for (int i = 0; i < broker->all_dir_count; i++) {
        if (broker->found[i].formatted || broker->found[i].error != ERR_NONE) {
            continue;
        }
        struct log_dir_meta meta = {.node_id = broker->node_id,
                                    .directory_id = format_directory(broker)};
        if (broker->dirs[i] != server_metadata_dir(broker) || uuid_is_zero(&meta.directory_id)) {
            meta.directory_id = env_random_uuid(broker->env);
        }
        snprintf(meta.cluster_id, sizeof meta.cluster_id, "%s", broker->cluster_id);
        broker->dirs_waiting++;
        env_info(broker->env, "formatting %s for node %d of cluster %s",
                 log_dir_path(broker->dirs[i]), broker->node_id, broker->cluster_id);
        log_dir_format(broker->dirs[i], &meta, on_formatted, broker);
    }
    if (broker->dirs_waiting == 0) {
        dirs_formatted(broker);
    }
}

/* `barnabasd format` fails if any directory is already formatted. */
static bool may_format(struct broker *broker)
{
    for (int i = 0; broker->format_only && i < broker->all_dir_count; i++) {
        const struct log_dir_meta *meta = &broker->found[i].meta;
        if (broker->found[i].formatted && !broker->format_options.ignores_formatted) {
            server_fail(
                broker, BROKER_EXIT_REFUSED,
                "%s is already formatted for node %d of cluster %s: nothing was changed; use "
                "another directory, add --ignore-formatted, or start without `format`",
                log_dir_path(broker->dirs[i]), meta->node_id, meta->cluster_id);
            return false;
        }
    }
    return true;
}

/* As in Kafka, an unreadable directory stays offline and startup continues, and here so does one
 * whose disk is missing. Startup fails if the directory holds the metadata log, is locked by
 * another process, or is the last one for partitions. */
static bool tolerate_offline_dir(struct broker *broker, int i)
{
    const struct log_dir_open_result *found = &broker->found[i];
    const char *path = server_dir_path(broker, i);
    bool is_missing = found->error == ERR_NOT_FOUND && !formatted_dirs_allow_format(broker, path);
    LOCAL_BYTES(cause);
    if (is_missing) {
        formatted_dirs_describe_missing(broker, path, &cause);
    } else {
        bytes_printf(&cause, "%s", found->text.text);
    }
    bool has_no_data_dir =
        (broker->settings->roles & BROKER_ROLE_BROKER) &&
        ARRAY_ALL(other, broker->found, broker->dir_count, other->error != ERR_NONE);
    if (broker->format_only || i == broker->settings->metadata_dir_index || has_no_data_dir ||
        found->error == ERR_IN_USE) {
        server_fail(broker, is_missing ? BROKER_EXIT_FAILED : exit_code_for(found->error), "%s",
                    (const char *)cause.data);
        return false;
    }
    env_error(broker->env,
              "log directory %s is offline; starting without its replicas. Repair it and "
              "restart, or remove it from log.dirs (%s)",
              log_dir_path(broker->dirs[i]), (const char *)cause.data);
    return true;
}

static void on_cluster_id_known(struct broker *broker)
{
    format_voters(broker, format_dirs);
}

static void log_unclean_dirs(const struct broker *broker)
{
    /* Kafka writes no such file on a controller, so its absence is not worth a warning there. */
    bool is_broker = (broker->settings->roles & BROKER_ROLE_BROKER) != 0;
    for (int i = 0; broker->is_restart && i < broker->dir_count; i++) {
        if (broker->found[i].formatted && !broker->found[i].clean_shutdown) {
            env_log(broker->env, is_broker ? LOGGER_WARN : LOGGER_INFO,
                    "%s; recovering the logs in %s",
                    is_broker ? "unclean shutdown detected" : "no clean shutdown marker",
                    log_dir_path(broker->dirs[i]));
        }
    }
}

static void find_metadata_log(void *ctx, const char *topic, int32_t partition,
                              const struct uuid *topic_id)
{
    bool *found = ctx;
    (void)topic_id; /* A newly formatted metadata log has no topic ID yet. */
    *found = *found || (partition == 0 && strcmp(topic, QUORUM_TOPIC) == 0);
}

/* Rejects a metadata.log.dir that points to the wrong place. The node would otherwise forget its
 * votes, and a sole voter would create an empty cluster in which every partition is a stray. */
static bool check_metadata_location(struct broker *broker)
{
    const struct broker_settings *settings = broker->settings;
    const struct uuid topic_id = quorum_topic_id();
    bool has_metadata_log = broker->is_restart;
    log_dir_each_unopened(server_metadata_dir(broker), find_metadata_log, &has_metadata_log);
    bool creates_cluster = !broker->format_only && !has_metadata_log &&
                           settings->voters.count == 1 &&
                           (settings->roles & BROKER_ROLE_CONTROLLER);
    for (int i = 0; i < broker->dir_count; i++) {
        const struct log_dir *dir = broker->dirs[i];
        if (broker->found[i].error != ERR_NONE) {
            continue;
        }
        if (i != settings->metadata_dir_index &&
            log_dir_has_partition(dir, QUORUM_TOPIC, 0, &topic_id)) {
            server_fail(broker, BROKER_EXIT_REFUSED,
                        "%s holds " QUORUM_TOPIC "-0, but the metadata directory is %s: correct "
                        "metadata.log.dir, or move the metadata log",
                        log_dir_path(dir), settings->metadata_dir);
            return false;
        }
        if (creates_cluster && log_dir_partition_count(dir) > 0) {
            server_fail(broker, BROKER_EXIT_REFUSED,
                        "%s holds partitions, but the metadata directory %s has no metadata "
                        "log: " QUORUM_MISSING_METADATA_REMEDY,
                        log_dir_path(dir), settings->metadata_dir);
            return false;
        }
    }
    return true;
}

static void all_dirs_open(struct broker *broker)
{
    for (int i = 0; i < broker->all_dir_count; i++) {
        if (broker->found[i].error != ERR_NONE && !tolerate_offline_dir(broker, i)) {
            return;
        }
    }
    if (!load_cluster_id(broker) || !may_format(broker) || !check_metadata_location(broker) ||
        !format_plan(broker)) {
        return;
    }
    log_unclean_dirs(broker);
    init_api(broker);
    broker_lifecycle_start_timeout(broker);
    /* Normally the listeners open after the log directories are formatted, so that no other node
     * sees a random cluster id before it is on disk. Open them now only if the voters must query
     * each other to agree on the id. */
    bool listen_now = !broker->format_only && cluster_id_needs_voters(broker);
    if (!listen_now || listen_all(broker)) {
        cluster_id_resolve(broker, on_cluster_id_known);
    }
}

/* Sets a log directory's offset checkpoint intervals. Kafka has separate interval configs for
 * recovery points and log start offsets. This broker writes both checkpoints together, so it uses
 * the shorter interval. */
static void configure_checkpoints(const struct broker *broker, struct log_dir *dir)
{
    const struct settings *values = broker->settings->values;
    int64_t points_ms = settings_int(values, "log.flush.offset.checkpoint.interval.ms");
    int64_t starts_ms = settings_int(values, "log.flush.start.offset.checkpoint.interval.ms");
    int64_t recovery_ms = points_ms < starts_ms ? points_ms : starts_ms;
    log_dir_configure_offset_checkpoints(
        dir, settings_long(values, "replica.high.watermark.checkpoint.interval.ms"),
        recovery_ms > 0 ? recovery_ms : 1);
}

static void on_dir_opened(void *ctx, struct log_dir *dir, const struct log_dir_open_result *found)
{
    struct broker *broker = ctx;
    for (int i = 0; i < broker->all_dir_count; i++) {
        if (broker->dirs[i] == dir) {
            broker->found[i] = *found;
        }
    }
    if (finish_dir_step(broker)) {
        all_dirs_open(broker);
    }
}

static void open_dirs(struct broker *broker)
{
    broker->dir_count = (int)broker->settings->log_dirs.count;
    broker->all_dir_count =
        broker->dir_count + (broker->settings->metadata_dir_index == broker->dir_count);
    broker->dirs_waiting = broker->all_dir_count;
    broker->batch_cache = batch_cache_new(
        broker->env, (int32_t)memory_plan_value(broker->settings, PLANNED_BATCH_CACHE));
    for (int i = 0; i < broker->all_dir_count; i++) {
        const char *path = server_dir_path(broker, i);
        broker->dirs[i] = formatted_dirs_allow_format(broker, path)
                              ? log_dir_open(broker->env, path, on_dir_opened, broker)
                              : log_dir_open_formatted(broker->env, path, on_dir_opened, broker);
        log_dir_set_batch_cache(broker->dirs[i], broker->batch_cache);
        if (env_segment_files_max(broker->env) > 0) {
            log_dir_limit_open_files(broker->dirs[i],
                                     env_segment_files_max(broker->env) / broker->all_dir_count);
        }
        module_config_apply_log_dir(broker, broker->dirs[i]);
        configure_checkpoints(broker, broker->dirs[i]);
        log_dir_configure_journal(broker->dirs[i],
                                  settings_int(broker->settings->values, "log.journal.bytes"),
                                  memory_plan_value(broker->settings, PLANNED_JOURNAL));
    }
}

static void on_state_file_loaded(struct broker *broker)
{
    if (finish_dir_step(broker)) {
        open_dirs(broker);
    }
}

static void load_state_file(struct broker *broker)
{
    broker->dirs_waiting = 1;
    formatted_dirs_load(broker, on_state_file_loaded);
}

void start_open_dirs(struct broker *broker)
{
    if (broker->phase != BROKER_STARTING) {
        return;
    }
    struct setting_list paths = broker->settings->log_dirs;
    if (paths.count == 0 || paths.count > NODE_DIRS_MAX) {
        server_fail(broker, BROKER_EXIT_USAGE,
                    "log.dirs lists %zu directories, but it must list between 1 and %d",
                    paths.count, NODE_DIRS_MAX);
        return;
    }
    struct err_text text = {""};
    if (broker->format_only) {
        open_dirs(broker);
    } else if (sasl_check_keytabs(broker->settings, &text) != ERR_NONE ||
               listener_tls_load_all(&broker->sockets, &text) != ERR_NONE) {
        server_fail(broker, BROKER_EXIT_USAGE, "%s", text.text);
    } else {
        env_info(broker->env, "starting barnabasd %s as node %d", version_string(),
                 broker->node_id);
        broker->history = node_history_new(
            broker->env, broker->node_id, (broker->settings->roles & BROKER_ROLE_BROKER) != 0,
            (size_t)memory_plan_value(broker->settings, PLANNED_HISTORY));
        broker->api.access_audit = access_audit_new(broker->env, broker->history->max_bytes);
        access_audit_set_level(broker->api.access_audit,
                               access_audit_configured_level(broker->settings->values));
        broker->metadata_events = metadata_events_new(broker->history, &broker->has_caught_up,
                                                      broker->registration.incarnation_id);
        startup_check_begin(broker, broker->settings->metadata_dir, load_state_file);
    }
}

static bool listen_all(struct broker *broker)
{
    struct err_text text;
    enum err error = socket_server_listen(&broker->sockets, &text);
    if (error != ERR_NONE) {
        server_fail(broker, exit_code_for(error), "%s", text.text);
    }
    return error == ERR_NONE;
}

static void on_history_loaded(void *ctx)
{
    struct broker *broker = ctx;
    if (finish_dir_step(broker) && (broker->sockets.listener_count > 0 || listen_all(broker))) {
        open_quorum(broker);
    }
}

static void on_clock_loaded(struct broker *broker)
{
    if (finish_dir_step(broker)) {
        broker->dirs_waiting = 1;
        node_history_open(broker->history, log_dir_path(server_metadata_dir(broker)),
                          broker->found[broker->settings->metadata_dir_index].clean_shutdown,
                          on_history_loaded, broker);
    }
}

static void on_state_file_stored(struct broker *broker)
{
    if (finish_dir_step(broker)) {
        broker->dirs_waiting = 1;
        clock_check_load(broker, on_clock_loaded);
    }
}

static void on_partition_kept(void *ctx, enum err error, const struct err_text *text)
{
    struct broker *broker = ctx;
    if (error != ERR_NONE) {
        server_fail(broker, exit_code_for(error), "%s; correct this and repeat the command",
                    text->text);
    }
    if (finish_dir_step(broker)) {
        server_request_stop(broker);
    }
}

struct kept_dir {
    struct broker *broker;
    struct log_dir *dir;
};

static void keep_partition(void *ctx, const char *topic, int32_t partition,
                           UNUSED const struct uuid *topic_id)
{
    const struct kept_dir *kept = ctx;
    if (strcmp(topic, QUORUM_TOPIC) != 0) {
        kept->broker->dirs_waiting++;
        log_dir_rename_unassigned(kept->dir, topic, partition, NULL,
                                  "the replica is kept for `barnabas topic undelete --strays`",
                                  on_partition_kept, kept->broker);
    }
}

static bool is_never_awaited(UNUSED void *ctx, UNUSED const char *topic, UNUSED int32_t partition)
{
    return false;
}

/* `format --keep-partitions` turns the partitions into strays, which do not keep a voter from
 * creating a cluster. A flag file would also disable that guard at the next loss. */
static void keep_partitions(struct broker *broker)
{
    broker->dirs_waiting = 1;
    FOR_EACH(dir, broker->dirs, broker->all_dir_count) {
        broker->dirs_waiting += held_logs_convert_strays(*dir, on_partition_kept, broker);
        log_dir_each_unopened(*dir, keep_partition, &(struct kept_dir){broker, *dir});
        log_dir_prune_missing(*dir, is_never_awaited, NULL); /* This includes the metadata log. */
    }
    on_partition_kept(broker, ERR_NONE, &(struct err_text){""});
}

static void dirs_formatted(struct broker *broker)
{
    for (int i = 0; i < broker->all_dir_count; i++) {
        broker->found[i].formatted = broker->found[i].error == ERR_NONE;
    }
    if (broker->format_options.keeps_partitions) {
        keep_partitions(broker);
        return;
    }
    if (broker->format_only) {
        server_request_stop(broker);
        return;
    }
    broker->dirs_waiting = 1;
    formatted_dirs_store(broker, on_state_file_stored);
}

/* Returns NULL unless a coordinator stores its state in the topic. */
static struct coordinator *coordinator_of(const struct broker *broker, const char *topic)
{
    const struct internal_topic *internal = internal_topic_by_name(topic);
    return internal != NULL ? broker->coordinators[internal->type] : NULL;
}

static void on_became_leader(void *ctx, struct replica *replica)
{
    const struct broker *broker = ctx;
    struct coordinator *coordinator = coordinator_of(broker, replica_topic(replica));
    if (stored_table_count(broker->image, STORED_ADOPTED_TRANSACTIONS) > 0) {
        adopted_transactions_end(broker->transactions);
    }
    if (coordinator != NULL) {
        coordinator_lead(coordinator, replica);
    }
}

static void on_lost_leadership(void *ctx, const char *topic, int32_t partition)
{
    struct broker *broker = ctx;
    struct coordinator *coordinator = coordinator_of(broker, topic);
    if (coordinator != NULL) {
        coordinator_resign(coordinator, partition);
    } else {
        produce_forwarding_on_lost_leadership(broker->api.produce_forwarding, topic, partition);
    }
}

static void on_settled(void *ctx)
{
    broker_lifecycle_on_replicas_opened(ctx);
}

static void on_misplaced(void *ctx)
{
    dir_assignments_report(ctx);
    broker_lifecycle_report_failed_dirs(ctx);
}

/* Initializes the context for the request handlers. open_quorum() later adds the quorum, the
 * replica manager and the group coordinator, which do not exist yet. */
static void init_api(struct broker *broker)
{
    const struct settings *values = broker->settings->values;
    /* An assignment of the whole struct would make its large, still unused tables resident. */
    struct api_context *api = &broker->api;
    ASSERT(api->env == NULL);
    memcpy(&api->statistics.incarnation, &broker->registration.incarnation_id,
           sizeof api->statistics.incarnation);
    api->env = broker->env;
    api->settings = broker->settings;
    api->counters = broker->env->counters;
    api->broker_id = broker->node_id;
    api->cluster_id = broker->cluster_id;
    api->auto_create_topics = settings_bool(values, "auto.create.topics.enable");
    api->fetch_max_bytes = settings_int(values, "fetch.max.bytes");
    api->max_request_entries = settings_int(values, "max.request.entries");
    api->image = broker->image;
    api->authorizer = authorizer_new(broker->settings);
    api->dirs = broker->dirs;
    api->dir_count = broker->dir_count;
    api->controller_submit = controller_client_submit;
    api->controller_cancel = controller_client_cancel;
    api->controller_client = &broker->controller_client;
    api->features = broker->supported;
    api->describe_metrics = metrics_request_handle;
    api->render_numbers = scrape_render_numbers;
    api->relay = relay_handle;
    api->ping = failure_detector_handle_ping;
    api->describe_links = link_probes_describe;
    api->ctx = broker;
    size_t count = 0;
    const struct feature *features = feature_table(&count);
    ASSERT(count <= NODE_FEATURES_MAX);
    FOR_EACH(known, features, count) {
        broker->supported[api->feature_count++] =
            (struct image_feature_range){known->name, known->min, known->max};
    }
    list_init(&api->orphans);
    list_init(&api->skips);
    list_init(&api->validations);
    const char *selector = settings_string(values, "replica.selector.class");
    api->rack_aware = selector != NULL && strstr(selector, ".RackAware") != NULL;
    api->quotas = client_quotas_new(
        broker->settings->values, (size_t)memory_plan_value(broker->settings, PLANNED_QUOTA_STATE));
    api->metadata_cache =
        metadata_cache_new((size_t)memory_plan_value(broker->settings, PLANNED_METADATA_CACHE));
    api->clients = client_table_new();
    api->telemetry = telemetry_new(broker->env);
    scheduler_set_quota_callback(broker->env, throttling_on_cpu_used, api);
    socket_server_set_callbacks(&broker->sockets);
    api->fetch_sessions = fetch_sessions_new(
        broker->env, settings_int(values, "max.incremental.fetch.session.cache.slots"));
}

static void add_log_settings(struct quorum_config *config, const struct settings *values)
{
    static const char test_bytes[] = "internal.metadata.log.segment.bytes";
    config->fetch_bytes = settings_int(values, "controller.quorum.fetch.max.bytes");
    config->fetch_snapshot_bytes =
        settings_int(values, "controller.quorum.fetch.snapshot.max.bytes");
    config->snapshot_bytes =
        settings_long(values, "metadata.log.max.record.bytes.between.snapshots");
    config->snapshot_interval_ms = settings_long(values, "metadata.log.max.snapshot.interval.ms");
    config->retention_bytes = settings_long(values, "metadata.max.retention.bytes");
    config->retention_ms = settings_long(values, "metadata.max.retention.ms");
    config->segment_ms = settings_long(values, "metadata.log.segment.ms");
    config->segment_bytes = settings_int(
        values, settings_has_value(values, test_bytes) ? test_bytes : "metadata.log.segment.bytes");
}

/* Writes up to `capacity` advertised controller endpoints to `out` and returns their number. */
static int32_t controller_endpoints(const struct broker *broker, struct quorum_endpoint *out,
                                    int32_t capacity)
{
    const struct broker_settings *settings = broker->settings;
    int32_t count = 0;
    for (size_t i = 0; i < settings->controller_listeners.count && count < capacity; i++) {
        const char *name = settings->controller_listeners.items[i];
        const struct endpoint *advertised = endpoints_find(&settings->advertised_controllers, name);
        for (int k = 0; advertised != NULL && k < broker->sockets.listener_count; k++) {
            if (strcasecmp(broker->sockets.listeners[k].name, name) == 0) {
                out[count].port = advertised->port != 0
                                      ? advertised->port
                                      : broker->sockets.listeners[k].env.bound_port;
                snprintf(out[count].name, sizeof out[count].name, "%s", advertised->name);
                snprintf(out[count++].host, sizeof out[0].host, "%s", advertised->host);
                break;
            }
        }
    }
    return count;
}

static void find_partition(void *found, const char *topic, UNUSED int32_t partition,
                           UNUSED const struct uuid *topic_id)
{
    *(bool *)found |= strcmp(topic, QUORUM_TOPIC) != 0;
}

static struct quorum_config quorum_config_of(struct broker *broker)
{
    const struct broker_settings *settings = broker->settings;
    struct quorum_config config = {.node_id = broker->node_id};
    config.directory_id = *log_dir_id(server_metadata_dir(broker));
    snprintf(config.cluster_id, sizeof config.cluster_id, "%s", broker->cluster_id);
    if (settings->controller_listeners.count > 0) {
        snprintf(config.listener, sizeof config.listener, "%s",
                 settings->controller_listeners.items[0]);
    }
    for (size_t i = 0; i < settings->voters.count && i < QUORUM_VOTERS_MAX; i++) {
        struct quorum_voter *voter = &config.voters[config.voter_count++];
        voter->id = settings->voters.items[i].id;
        voter->port = settings->voters.items[i].port;
        snprintf(voter->host, sizeof voter->host, "%s", settings->voters.items[i].host);
    }
    for (size_t i = 0; i < settings->bootstrap_servers.count && i < QUORUM_VOTERS_MAX; i++) {
        struct quorum_endpoint *server = &config.bootstrap[config.bootstrap_count++];
        server->port = settings->bootstrap_servers.items[i].port;
        snprintf(server->host, sizeof server->host, "%s",
                 settings->bootstrap_servers.items[i].host);
    }
    config.endpoint_count = controller_endpoints(broker, config.endpoints, QUORUM_ENDPOINTS_MAX);
    config.is_controller = (settings->roles & BROKER_ROLE_CONTROLLER) != 0;
    for (int i = 0; i < broker->dir_count; i++) {
        log_dir_each_unopened(broker->dirs[i], find_partition, &config.holds_partitions);
    }
    config.auto_join = settings_bool(settings->values, "controller.quorum.auto.join.enable");
    config.election_timeout_ms =
        settings_int(settings->values, "controller.quorum.election.timeout.ms");
    config.fetch_timeout_ms = settings_int(settings->values, "controller.quorum.fetch.timeout.ms");
    config.is_fetch_timeout_set =
        settings_is_set(settings->values, "controller.quorum.fetch.timeout.ms");
    config.is_request_timeout_set =
        settings_is_set(settings->values, "controller.quorum.request.timeout.ms");
    config.restart_wait_ms = settings_int(settings->values, "leader.recovery.timeout.ms") / 2;
    config.election_backoff_max_ms =
        settings_int(settings->values, "controller.quorum.election.backoff.max.ms");
    config.request_timeout_ms =
        settings_int(settings->values, "controller.quorum.request.timeout.ms");
    config.retry_backoff_ms =
        module_config_positive(settings->values, "controller.quorum.retry.backoff.ms");
    add_log_settings(&config, settings->values);
    return config;
}

static void create_clients(struct broker *broker)
{
    struct broker_client_config client = {
        .settings = broker->settings,
        .image = broker->image,
        .this_broker = {local_request_start, local_request_cancel, &broker->api},
        .controller = controller_client_handler(&broker->controller_client),
        .fetcher_connected = network_offload_fetcher,
        .ctx = &broker->sockets};
    broker->rpc = broker_client_new(broker->env, &client);
    struct topic_creator_config creator = {broker->settings, broker->rpc, broker->image};
    broker->topic_creator = topic_creator_new(broker->env, &creator);
    broker->batcher = rpc_batcher_new(broker->env, broker->node_id, broker->image, broker->rpc,
                                      broker->topic_creator);
    broker->api.topic_creator = broker->topic_creator;
    broker->api.produce_forwarding = produce_forwarding_new(&broker->api, broker->rpc);
}

static void create_share_coordinator(struct broker *broker)
{
    struct share_coordinator_config config = module_config_share_coordinator(broker);
    broker->share_coordinator = share_coordinator_new(broker->env, &config);
    broker->persister = persister_new(broker->env, broker->image, broker->batcher);
    broker->coordinators[COORDINATOR_SHARE] = share_coordinator_runtime(broker->share_coordinator);
    broker->api.share_coordinator = broker->share_coordinator;
}

static bool was_quorum_recovered(void *ctx)
{
    const struct broker *broker = ctx;
    return quorum_epoch(broker->quorum) >= QUORUM_RECOVERY_EPOCH_GAP;
}

static int64_t epoch_checksum(void *ctx, int32_t epoch)
{
    return quorum_epoch_checksum(((struct broker *)ctx)->quorum, epoch);
}

static bool is_contradicted(void *ctx, int64_t offset, int32_t epoch, int64_t checksum)
{
    return quorum_contradicts(((struct broker *)ctx)->quorum, offset, epoch, checksum);
}

static void send_heartbeat(void *ctx)
{
    broker_lifecycle_send_heartbeat(ctx);
}

static void abandon_jobs(void *ctx)
{
    struct broker *broker = ctx;
    broker->has_abandoned_jobs = true;
    server_report_stopped(broker);
}

static void create_tier(struct broker *broker)
{
    struct tier_config config = {.settings = broker->settings,
                                 .image = broker->image,
                                 .rpc = broker->rpc,
                                 .batcher = broker->batcher,
                                 .topic_creator = broker->topic_creator,
                                 .cluster_id = broker->cluster_id,
                                 .was_quorum_recovered = was_quorum_recovered,
                                 .abandon_jobs = abandon_jobs,
                                 .ctx = broker};
    struct backup_config backup = {epoch_checksum, is_contradicted, send_heartbeat, broker};
    broker->tier = backup_new_tier(broker->env, &config, &backup);
    broker->api.tier = broker->tier;
}

static int64_t absent_since_ms(void *ctx, int32_t broker_id, int64_t broker_epoch)
{
    return quorum_absent_since_ms(((struct broker *)ctx)->quorum, broker_id, broker_epoch);
}

static void open_activity(struct broker *broker)
{
    if (broker->history == NULL || !broker->history->is_broker) {
        return;
    }
    struct node_activity_config config = {
        .dir = log_dir_path(server_metadata_dir(broker)),
        .max_bytes = (size_t)memory_plan_value(broker->settings, PLANNED_ACTIVITY),
        .has_shutdown_file = broker->history->has_shutdown_file,
        .shutdown_epoch =
            broker->found[broker->settings->metadata_dir_index].clean_shutdown_broker_epoch,
        .image = broker->image,
        .is_image_current = &broker->has_caught_up};
    broker->api.activity = node_activity_open(broker->env, &config);
    group_sampler_start(broker);
}

static void open_quorum(struct broker *broker)
{
    create_clients(broker);
    create_tier(broker);
    create_share_coordinator(broker);
    struct replicas_config replicas = {.broker_id = broker->node_id,
                                       .topic_settings = module_config_topic,
                                       .throttle_rates = module_config_throttle_rates,
                                       .is_cordoned = module_config_dir_is_cordoned,
                                       .hold_limit_ms = module_config_hold_limit_ms,
                                       .epoch_checksum = epoch_checksum,
                                       .is_contradicted = is_contradicted,
                                       .absent_since_ms = absent_since_ms,
                                       .dir_covers_broker = disk_recency_covers_broker,
                                       .became_leader = on_became_leader,
                                       .lost_leadership = on_lost_leadership,
                                       .logs_opened = on_settled,
                                       .misplaced = on_misplaced,
                                       .reachability_changed =
                                           broker_lifecycle_report_unreachable_brokers,
                                       .ctx = broker,
                                       .rpc = broker->rpc,
                                       .tier = broker->tier,
                                       .restore_hooks = &backup_restore_hooks,
                                       .replication = module_config_replication(broker)};
    replicas.awaited_idle_logs = settings_int(broker->settings->values, "metadata.slice.max.items");
    replicas.retention_check_ms =
        settings_long(broker->settings->values, "log.retention.check.interval.ms");
    replicas.producer_check_ms =
        settings_int(broker->settings->values, "producer.id.expiration.check.interval.ms");
    struct groups_config groups = module_config_groups(broker);
    struct controller_config controller = module_config_controller(broker);
    controller.bootstrap = broker->bootstrap;
    struct controller_writer writer = metadata_publisher_controller_writer(broker);
    struct quorum_config quorum = quorum_config_of(broker);
    broker->replicas = replicas_new(broker->env, broker->dirs, broker->dir_count, &replicas);
    set_aside_review_attach(broker->replicas, broker->dirs, broker->all_dir_count);
    struct shares_config shares = {broker->settings,  broker->image,   broker->replicas,
                                   broker->persister, broker->batcher, broker->topic_creator};
    broker->api.shares = shares_new(broker->env, &shares);
    broker->groups = groups_new(broker->env, &groups);
    struct transactions_config transactions = module_config_transactions(broker);
    broker->transactions = transactions_new(broker->env, &transactions);
    broker->coordinators[COORDINATOR_GROUP] = groups_coordinator(broker->groups);
    broker->coordinators[COORDINATOR_TRANSACTION] = transactions_coordinator(broker->transactions);
    broker->controller = controller_new(broker->env, &controller, &writer);
    broker->peers =
        quorum_client_new(broker->env, &broker->settings->controller_channel, broker->cluster_id);
    quorum.peers = quorum_client_sender(broker->peers);
    broker->quorum = quorum_open(broker->env, server_metadata_dir(broker), &quorum,
                                 metadata_publisher_quorum_events(), broker);
    quorum_client_attach(broker->peers, broker->quorum);
    broker->controller_client = (struct controller_client){.env = broker->env,
                                                           .settings = broker->settings,
                                                           .quorum = broker->quorum,
                                                           .controller = broker->controller};
    broker->api.quorum = broker->quorum;
    broker->api.replicas = broker->replicas;
    broker->api.groups = broker->groups;
    broker->api.transactions = broker->transactions;
    open_activity(broker);
}
