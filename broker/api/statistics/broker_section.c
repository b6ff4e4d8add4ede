/* The broker section of DescribeStatistics: version, traffic, latencies and log directories.
 *
 * Its `numbers` are the metrics that metric_table.h marks with ALSO_API or API_ONLY. A metric
 * that needs a pass over partitions, groups or clients cannot be among them. The traffic omits
 * the console's own fetches: those with the client id "barnabas", by a user with Describe on the
 * cluster. Quotas, the metrics and the clients section count them.
 *
 * The node checks its conditions every five seconds, and visits at most 4,096 replicas each
 * time. A broker with 100,000 may thus need two minutes to find a single affected one. */
#include "broker/api/admin/history.h"
#include "broker/api/handlers.h"
#include "broker/api/large_request.h"
#include "broker/api/statistics/sections.h"
#include "broker/config/broker_config.h"
#include "broker/log/dir/dir_statistics.h"
#include "broker/log/repair/damage.h"
#include "broker/metrics/loop_profile.h"
#include "broker/metrics/failure_table.h"
#include "broker/quorum/quorum.h"
#include "broker/replica/state/hung_disks.h"
#include "broker/replica/statistics.h"
#include "common/base/config.h"
#include "common/base/version.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_statistics.h"

enum { PROBE_INTERVAL_MS = 100, PROBE_LIFETIME_MS = 300000, STALL_MIN_MS = 100 };

static void arm_probe(struct api_context *api)
{
    struct loop_probe *probe = &api->statistics.probe;
    probe->due_ms = env_now_ms(api->env) + PROBE_INTERVAL_MS;
    env_timer_set(api->env, &probe->timer, probe->due_ms);
}

static void on_probe(struct env_timer *timer)
{
    struct api_context *api = CONTAINER_OF(timer, struct api_context, statistics.probe.timer);
    struct loop_probe *probe = &api->statistics.probe;
    int64_t delay_ms = env_now_ms(api->env) - probe->due_ms;
    histogram_record(&probe->delays, delay_ms * 1000);
    if (delay_ms >= STALL_MIN_MS) {
        probe->pauses[probe->pause_count++ % LOOP_MAX_PAUSES] =
            (struct loop_pause){env_now_ms(api->env), delay_ms};
    }
    node_series_sample(api);
    node_readings_take(api);
    if (probe->is_permanent || env_now_ms(api->env) < probe->stop_ms) {
        arm_probe(api);
    }
}

static void keep_probing(struct api_context *api)
{
    struct loop_probe *probe = &api->statistics.probe;
    probe->stop_ms = env_now_ms(api->env) + PROBE_LIFETIME_MS;
    if (!env_timer_armed(&probe->timer)) {
        probe->timer.fire = on_probe;
        arm_probe(api);
    } else if (env_now_ms(api->env) - probe->due_ms >= STALL_MIN_MS) {
        /* A request that waited for the end of a pause can run before the overdue timer. */
        on_probe(&probe->timer);
    }
}

void api_statistics_record_pauses(struct api_context *api)
{
    api->statistics.probe.is_permanent = true;
    keep_probing(api);
}

void api_statistics_stop(struct api_context *api)
{
    env_timer_cancel(api->env, &api->statistics.probe.timer);
    node_readings_free(&api->statistics.readings);
    acks_one_topics_free(&api->statistics.acks_one_topics);
}

static void fill_pauses(struct request *request, struct describe_statistics_response_broker *out)
{
    const struct api_statistics *statistics = &request->api->statistics;
    int64_t count = statistics->probe.pause_count;
    out->reports_pauses = statistics->probe.is_permanent;
    for (int64_t i = count > LOOP_MAX_PAUSES ? count - LOOP_MAX_PAUSES : 0; i < count; i++) {
        const struct loop_pause *pause = &statistics->probe.pauses[i % LOOP_MAX_PAUSES];
        if (env_now_ms(request->api->env) - pause->ended_ms <= LOOP_PAUSE_WINDOW_MS) {
            *API_APPEND(request, out->pauses) = (struct describe_statistics_response_pause){
                .ended_ms = pause->ended_ms - statistics->started_ms,
                .length_ms = pause->length_ms};
        }
    }
}

static void fill_loop_shares(struct request *request,
                             struct describe_statistics_response_condition *out)
{
    const struct loop_shares *shares = request->api->statistics.loop_shares;
    FOR_EACH(share, shares->items, shares->count) {
        const char *name = share->client_id;
        if (share->kind == LOOP_SHARE_TOPIC) {
            const struct image_topic *topic =
                image_topic_by_id(request->api->image, &share->topic_id);
            if (topic == NULL ||
                !api_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, wire_str(topic->name))) {
                continue;
            }
            name = topic->name;
        }
        *API_APPEND(request, out->shares) = (struct describe_statistics_response_loop_share){
            .kind = (int8_t)share->kind,
            .percent = (int8_t)share->percent,
            .name = wire_str(arena_strdup(&request->arena, name)),
            .user = wire_str(arena_strdup(&request->arena, share->user)),
            .host = wire_str(arena_strdup(&request->arena, share->host)),
            .client_count = share->client_count,
            .is_node = share->is_node,
            .api_key = share->api_key,
            .per_second = share->per_second,
            .mean_bytes = share->mean_bytes};
    }
}

static void fill_conditions(struct request *request,
                            struct describe_statistics_response_broker *out)
{
    const struct condition_state *states = request->api->statistics.conditions;
    for (int id = 0; states != NULL && id < NODE_CONDITION_COUNT; id++) {
        if (states[id].phase == CONDITION_REPORTED) {
            *API_APPEND(request, out->conditions) = (struct describe_statistics_response_condition){
                .key = wire_str(node_condition_rules[id].key),
                .detail = wire_str(arena_strdup(&request->arena, states[id].detail)),
                .last_age_ms = env_now_ms(request->api->env) - states[id].last_ms,
                .expires_ms = states[id].expires_ms};
            if (id == NODE_LOOP_FULL) {
                fill_loop_shares(request, &out->conditions.items[out->conditions.count - 1]);
            }
        }
    }
}

static void fill_restart_settings(struct request *request,
                                  struct describe_statistics_response_broker *out)
{
    if (!api_is_allowed(request, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        out->restart_settings.count = -1;
        return;
    }
    const char *names = request->api->settings->restart_settings;
    while (names != NULL && *names != '\0') {
        size_t size = strcspn(names, ",");
        *API_APPEND(request, out->restart_settings) =
            (struct wire_str){arena_dup(&request->arena, names, size), (int32_t)size};
        names += size + strspn(names + size, ", ");
    }
}

static void fill_log_dir(struct request *request, struct log_dir *dir,
                         struct describe_statistics_response_log_dir *out)
{
    struct log_damage_stats damage = log_dir_damage_stats(dir);
    out->path = wire_str(arena_strdup(&request->arena, log_dir_path(dir)));
    out->error_code = log_dir_failed(dir) ? KAFKA_KAFKA_STORAGE_ERROR : KAFKA_NONE;
    log_dir_space(dir, &out->usable_bytes, &out->total_bytes);
    out->is_full = log_dir_full(dir);
    out->is_hung = replicas_dir_is_hung(request->api->replicas, dir);
    out->is_cordoned = api_dir_is_cordoned(request->api, dir);
    out->pending_io_ms = log_dir_pending_io_ms(dir);
    out->damage_events = damage.found + damage.repaired + damage.skipped;
    if (request->api->tier != NULL) {
        out->damage_events += tier_status(request->api->tier).damage_events;
    }
}

int64_t statistics_failing_since_ms(const struct api_context *api, struct tier_failure failure)
{
    int64_t uptime_ms = failure.since_ms - api->statistics.started_ms;
    return failure.since_ms < 0 ? -1 : uptime_ms > 0 ? uptime_ms : 0;
}

struct wire_str statistics_failure_message(struct statistics_call *call,
                                           struct tier_failure failure)
{
    return failure.since_ms >= 0 && failure.message != NULL && call->may_describe_cluster
               ? wire_str(arena_strdup(&call->request->arena, failure.message))
               : WIRE_STR_NULL;
}

static struct describe_statistics_response_remote_storage *
describe_remote_storage(struct statistics_call *call)
{
    const struct api_context *api = call->request->api;
    struct tier_status status = tier_status(api->tier);
    struct tier_failure failure = status.store.since_ms >= 0 ? status.store : status.metadata;
    failure = failure.since_ms >= 0 ? failure : status.description;
    struct describe_statistics_response_remote_storage out = {
        .failing_since_ms = statistics_failing_since_ms(api, failure),
        .error_message = statistics_failure_message(call, failure),
        .description_error = statistics_failure_message(call, status.description),
        .foreign_owner =
            statistics_failure_message(call, (struct tier_failure){0, status.foreign_owner}),
        .skips_tiered_segments =
            settings_bool(api->settings->values, "follower.fetch.last.tiered.offset.enable")};
    return arena_dup(&call->request->arena, &out, sizeof out);
}

static bool may_describe_object(const struct request *request, const struct failure_entry *entry)
{
    /* The ACLs cannot decide on a name that may have been truncated at a character boundary. */
    return entry->resource_type == 0 ||
           (strlen(entry->object) < sizeof entry->object - 4 &&
            api_is_allowed(request, ACL_DESCRIBE, (enum acl_resource_type)entry->resource_type,
                           wire_str(entry->object)));
}

static void fill_client_failures(struct request *request,
                                 struct describe_statistics_response_broker *out)
{
    const struct env *env = request->api->env;
    int64_t now_ms = env_now_ms(env);
    int position = 0;
    out->reports_client_failures = true;
    for (const struct failure_entry *entry; (entry = failure_table_next(env, &position)) != NULL;) {
        entry = arena_dup(&request->arena, entry, sizeof *entry);
        *API_APPEND(request, out->client_failures) =
            (struct describe_statistics_response_client_failure){
                .kind = (int8_t)entry->kind,
                .state = (int8_t)failure_entry_state(entry, now_ms),
                .user = wire_str(entry->user),
                .host = wire_str(entry->host),
                .client_id = wire_str(entry->client_id),
                .object = wire_str(may_describe_object(request, entry) ? entry->object : ""),
                .error = wire_str(entry->error),
                .detail = wire_str(entry->detail),
                .is_shared = entry->is_shared,
                .count = entry->count,
                .first_age_ms = now_ms - entry->first_ms,
                .last_age_ms = MAX(now_ms - entry->last_ms, 0)};
    }
}

void statistics_begin_broker(struct statistics_call *call)
{
    struct request *request = call->request;
    struct api_context *api = request->api;
    if (!call->may_describe_cluster) {
        call->response->denied_sections |= STATISTICS_BROKER;
        return;
    }
    keep_probing(api);
    struct describe_statistics_response_broker *out = arena_alloc(&request->arena, sizeof *out);
    out->version = wire_str(version_string());
    out->numbers = api->render_numbers(request, -1);
    fill_restart_settings(request, out);
    fill_pauses(request, out);
    api_history_fill_statistics(request, out);
    fill_conditions(request, out);
    fill_client_failures(request, out);
    acks_one_topics_report(request, out);
    out->commits_acks_one = api->replicas != NULL && replicas_commit_acks_one(api->replicas);
    out->doubted_clocks.items = arena_dup(&request->arena, api->statistics.doubted_clocks,
                                          sizeof api->statistics.doubted_clocks);
    out->doubted_clocks.count = api->statistics.doubted_clock_count;
    out->sees_diverged_metadata = api->quorum != NULL && (quorum_refuses_peers(api->quorum) ||
                                                          quorum_rejects_requests(api->quorum));
    const struct quorum_voter_set *set = quorum_voters(api->quorum);
    FOR_EACH(voter, set->voters, set->count) {
        *API_APPEND(request, out->voter_ids) = voter->id;
    }
    API_ARRAY(request, out->log_dirs, api->dir_count);
    for (int i = 0; i < api->dir_count; i++) {
        fill_log_dir(request, api->dirs[i], &out->log_dirs.items[i]);
        out->log_dirs.items[i].numbers = api->render_numbers(request, i);
    }
    node_readings_describe(request, call->response->has_recent, out);
    out->remote_storage = api->tier != NULL ? describe_remote_storage(call) : NULL;
    call->response->broker = out;
}
