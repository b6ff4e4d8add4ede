#include "console/core/text/summary_fields.h"

#include "console/base/advice.h"
#include "console/core/health/health_conditions.h"
#include "console/core/prediction/outage.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/throughput.h"
#include "console/core/text/causes.h"

struct latency {
    int64_t mean_us;
    int64_t p99_us;
};

/* Returns the status, or one with unknown values if the broker's last report is out of date. */
static const struct broker_status *current_status(const struct field_source *at)
{
    const struct model_broker *b = at->item;
    return model_broker_responds(at->model, b->id) ? broker_status_of(b)
                                                   : fields_initial(&broker_status_fields);
}

static struct field_value traffic_of(const struct field_source *at, enum broker_traffic kind)
{
    const struct broker_status *s = current_status(at);
    return (struct field_value){s->bytes_per_s[kind],
                                .is_estimate = s->read_ms == 0 && s->bytes_per_s[kind] > 0};
}

static struct field_value latency_of(const struct field_source *at, int kind)
{
    const struct broker_status *s = current_status(at);
    struct latency latency = {s->mean_us[kind], s->p99_us[kind]};
    return value_object(arena_dup(at->arena, &latency, sizeof latency));
}

static struct field_value sum_sizes(const struct model_broker *b)
{
    struct field_value size = value_number(b->size_bytes);
    for (int i = 0; i < b->dir_count; i++) {
        size.is_lower_bound |= b->dirs[i].error != NULL;
    }
    return size;
}

static int64_t is_safe(struct outage_verdict verdict)
{
    return verdict.safety == OUTAGE_UNKNOWN ? MODEL_UNKNOWN : verdict.safety == OUTAGE_SAFE;
}

static struct field_value split_names(struct arena *arena, const char *list)
{
    struct field_value names = value_number(list == NULL ? MODEL_UNKNOWN : 0);
    for (const char *at = list; at != NULL && *at != '\0'; at += strspn(at, ", ")) {
        int size = (int)strcspn(at, ",");
        value_append(arena, &names)->text = arena_printf(arena, "%.*s", size, at);
        at += size;
    }
    return names;
}

static struct field_value list_causes(const struct field_source *at)
{
    struct model_cause *causes = arena_array(at->arena, MODEL_MAX_CAUSES, sizeof *causes);
    return value_list(causes, model_causes(at->model, causes));
}

static struct field_value list_unusual(const struct field_source *at)
{
    struct model_cause *causes = arena_array(at->arena, MODEL_MAX_CAUSES, sizeof *causes);
    int count = model_causes(at->model, causes);
    int kept = 0;
    FOR_EACH(c, causes, count) {
        if (c->topic != NULL ||
            str_equal(c->diagnosis, group_diagnosis_name(GROUP_CAUSE_JUMPED_BACK))) {
            causes[kept++] = *c;
        }
    }
    return value_list(causes, kept);
}

static struct field_value list_commands(const struct field_source *at)
{
    const struct model_cause *cause = at->item;
    struct field_value commands = {0};
    size_t size;
    for (const char *c = cause->remedy; (c = advice_find_command(c, &size)) != NULL; c += size) {
        value_append(at->arena, &commands)->text = arena_printf(at->arena, "%.*s", (int)size, c);
    }
    return commands;
}

static struct field_value list_reasons(const struct field_source *at)
{
    struct model_reason *reasons = arena_array(at->arena, MODEL_MAX_REASONS, sizeof *reasons);
    return value_list(reasons, model_reasons(at->model, reasons));
}

static struct field_value list_rates(const struct field_source *at)
{
    struct field_value rates = {0};
    for (int i = 0; i < at->model->spark_count; i++) {
        value_append(at->arena, &rates)->number = at->model->spark[i];
    }
    return rates;
}

/* clang-format off */
#define OWNER struct latency
static struct field_table latency_fields = TABLE(
    {MEMBER(mean_us), JSON("mean_us", MICROSECONDS, "The mean")},
    {MEMBER(p99_us),
        JSON("p99_us", MICROSECONDS, "The 99th percentile, as the bound of a histogram bucket")},
);
#undef OWNER

#define OWNER struct model_broker
GETTER(get_port, it->host != NULL ? it->port : MODEL_UNKNOWN)
GETTER(get_state, model_broker_state(it))
GETTER(get_in_maintenance, m->healing != NULL ? model_is_in_maintenance(m, it->id) : MODEL_UNKNOWN)
GETTER(get_safe_to_restart, is_safe(outage_judge_broker(m, it)))
GETTER(get_restart_reason, arena_strdup(at->arena, outage_judge_broker(m, it).why))
GETTER(get_stop_under_min_isr, it->stop.unknown == 0 ? it->stop.unwritable : MODEL_UNKNOWN)
GETTER(get_stop_no_quorum,
       m->parts[MODEL_QUORUM].state == MODEL_READ ? it->stop.loses_quorum : MODEL_UNKNOWN)
GETTER(get_size, value_read_at(sum_sizes(it), m, it->dirs_read_ms))
GETTER(get_version, broker_status_of(it)->version)
GETTER(get_uptime, model_age_ms(m, current_status(at)->started_ms))
GETTER(get_restart_settings, split_names(at->arena, current_status(at)->restart_settings))
GETTER(get_restart_count, current_status(at)->restart_count)
GETTER(get_response_us, model_broker_responds(m, it->id) ? broker_response_us(it) : MODEL_UNKNOWN)
GETTER(get_bytes_in, traffic_of(at, TRAFFIC_IN))
GETTER(get_bytes_out, traffic_of(at, TRAFFIC_OUT))
GETTER(get_replication_bytes_in, traffic_of(at, TRAFFIC_REPLICATION_IN))
GETTER(get_replication_bytes_out, traffic_of(at, TRAFFIC_REPLICATION_OUT))
GETTER(get_produce_latency, latency_of(at, LATENCY_PRODUCE))
GETTER(get_request_latency, latency_of(at, LATENCY_REQUEST))
GETTER(get_fsync_latency, latency_of(at, LATENCY_FSYNC))
GETTER(get_event_loop_latency, latency_of(at, LATENCY_LOOP))
struct field_table broker_fields = TABLE(
    {MEMBER(id), OUTPUT("broker", ID, "broker", "Broker id")},
    {MEMBER(host), JSON("host", TEXT, "The broker's host")},
    {DERIVED(get_port), JSON("port", ID, "Its port")},
    {MEMBER(rack), OUTPUT("rack", TEXT_OR_NONE, "rack", "Its rack")},
    {DERIVED(get_state), OUTPUT("state", TEXT, "state",
        "`up`, `slow`, `lagging` (a slow follower), `fenced`, `missing`, or `no answer` (listed "
        "by the cluster, but not responding to the console)")},
    {MEMBER(leaders), OUTPUT("leaders", COUNT, "leaders", "Partitions that it leads")},
    {MEMBER(replicas), OUTPUT("replicas", COUNT, "replicas", "Partitions that it hosts")},
    {MEMBER(out_of_sync), OUTPUT("out_of_sync", COUNT, "out of sync",
        "Replicas outside the ISR, excluding those that a reassignment is adding")},
    {MEMBER(idle), JSON("idle", FLAG,
        "True if the broker is up, but has no replicas or leads no replicated partition")},
    {DERIVED(get_in_maintenance), JSON("in_maintenance", FLAG,
        "True if `broker evacuate` has begun the broker's maintenance")},
    {DERIVED(get_safe_to_restart),
        JSON("safe_to_restart", FLAG, "Whether the broker can stop now")},
    {DERIVED(get_restart_reason), JSON("restart_reason", TEXT, "Why it can or cannot")},
    {MEMBER(stop.offline),
        JSON("stop_offline", COUNT, "Partitions that would go offline if the broker stopped now")},
    {DERIVED(get_stop_under_min_isr), JSON("stop_under_min_isr", COUNT,
        "Further partitions that would reject writes, because they would be under min ISR")},
    {DERIVED(get_stop_no_quorum),
        JSON("stop_no_quorum", FLAG, "True if the metadata quorum would lose its majority")},
    {DERIVED(get_size), OUTPUT("size_bytes", BYTES, "size", "Total size of the broker's logs")},
    {MEMBER(total_bytes), JSON("disk_total_bytes", BYTES, "Disk capacity")},
    {MEMBER(usable_bytes), OUTPUT("disk_usable_bytes", BYTES, "disk free", "Free space")},
    {DERIVED(get_version),
        OUTPUT("version", TEXT, "version", "As `barnabasd --version` prints it")},
    {DERIVED(get_uptime), OUTPUT("uptime_ms", DURATION, "uptime", "The time since the start")},
    {DERIVED(get_restart_settings),
        JSON("restart_settings", VALUES, "The settings that take effect at the next restart")},
    {DERIVED(get_restart_count), COLUMN("restart_count", COUNT, "pending")},
    {DERIVED(get_response_us), OUTPUT("response_us", MICROSECONDS, "response",
        "The round trip of an ApiVersions request, or the age of an overdue request")},
    {DERIVED(get_bytes_in), OUTPUT("bytes_in_per_second", BYTE_RATE, "bytes in",
        "Traffic from producers, which is an estimate on Apache Kafka")},
    {DERIVED(get_bytes_out),
        OUTPUT("bytes_out_per_second", BYTE_RATE, "bytes out", "Traffic to consumers")},
    {DERIVED(get_replication_bytes_in),
        JSON("replication_bytes_in_per_second", BYTE_RATE, "Traffic from leaders")},
    {DERIVED(get_replication_bytes_out),
        JSON("replication_bytes_out_per_second", BYTE_RATE, "Traffic to followers")},
    {DERIVED(get_produce_latency), .of = &latency_fields,
        JSON("produce_latency", OBJECT, "The latency of Produce requests")},
    {DERIVED(get_request_latency), .of = &latency_fields,
        JSON("request_latency", OBJECT, "The latency of requests that wait for nothing")},
    {DERIVED(get_fsync_latency), .of = &latency_fields,
        JSON("fsync_latency", OBJECT, "The latency of fsync")},
    {DERIVED(get_event_loop_latency), .of = &latency_fields,
        JSON("event_loop_latency", OBJECT, "The latency of the event loop")},
);
#undef OWNER

#define OWNER struct model_cause
GETTER(get_cause_key, health_condition_of(it->reason)->key)
GETTER(get_cause_severity, model_severity_name(it->severity))
GETTER(get_cause_explanation, it->what)
GETTER(get_cause_symptoms, it->symptoms)
GETTER(get_cause_remedy, it->remedy)
GETTER(get_cause_action, it->action.kind != ADVICE_NO_ACTION ? it->action.command : NULL)
GETTER(get_caused_by, it->cause_distance > 0 ? (it - it->cause_distance)->what : NULL)
static struct field_table cause_fields = TABLE(
    {DERIVED(get_cause_key), JSON("key", TEXT, "The key of the underlying condition")},
    {DERIVED(get_cause_severity), JSON("severity", TEXT, "That of the worst finding")},
    {DERIVED(get_cause_explanation), JSON("description", TEXT, "The cause")},
    {DERIVED(get_cause_symptoms), JSON("symptoms", TEXT, "Its effects")},
    {DERIVED(get_cause_remedy), JSON("remedy", TEXT, "A suggested action")},
    {DERIVED(list_commands), JSON("commands", VALUES,
        "The shell commands in `remedy`, without connection options. It says when each applies")},
    {DERIVED(get_cause_action), JSON("action", TEXT,
        "The command that `*` offers, without `barnabas`, if one is safe and right without a "
        "further condition")},
    {DERIVED(get_caused_by), JSON("caused_by", TEXT,
        "For a harm, the `description` of its cause, which precedes it and has the remedy")},
    {MEMBER(group), JSON("group", TEXT, "The affected group, if any")},
    {MEMBER(diagnosis), JSON("diagnosis", TEXT, "The `diagnosis.cause` of the affected groups")},
);
static struct field_table unusual_fields = TABLE(
    {DERIVED(get_cause_key), JSON("key", TEXT, "The key of its line in `causes`")},
    {MEMBER(topic), JSON("topic", TEXT, "The topic whose traffic is unusual, or `null`")},
    {MEMBER(group), JSON("group", TEXT, "The group that has jumped back, or `null`")},
    {MEMBER(client_id), JSON("client_id", TEXT, "The producer or the member, if it is known")},
    {MEMBER(since_ms), JSON("since_ms", TIME_OR_0, "When it began")},
);
#undef OWNER

#define OWNER struct model_reason
GETTER(get_reason_key, health_condition_of(it->id)->key)
GETTER(get_reason_severity, model_severity_name(it->severity))
GETTER(get_reason_count, it->count != 0 ? it->count : MODEL_NONE)
static struct field_table reason_fields = TABLE(
    {DERIVED(get_reason_key), JSON("key", TEXT,
        "The stable key of the [condition](alerts.md#health-conditions)")},
    {DERIVED(get_reason_severity), JSON("severity", TEXT,
        "`critical`, `warning`, `notice` (informational) or `unknown` (the data could not be "
        "read)")},
    {DERIVED(get_reason_count), JSON("count", COUNT, "Number of affected objects, if applicable")},
    {MEMBER(what), JSON("description", TEXT, "The problem")},
    {MEMBER(since_ms), JSON("since_ms", TIME_OR_0, "When a running console first saw it")},
    {MEMBER(cause), JSON("cause", TEXT, "Its likely cause")},
    {MEMBER(advice), JSON("advice", TEXT, "A suggested action")},
);
#undef OWNER

#define OWNER struct model
GETTER(get_verdict, model_health_name(model_evaluate_health(m)))
GETTER(get_brokers, model_count(m).brokers)
GETTER(get_brokers_missing, model_count(m).brokers_missing)
GETTER(get_topics, model_count(m).topics)
GETTER(get_partitions, model_count(m).partitions)
GETTER(get_offline_partitions, model_count(m).offline)
GETTER(get_under_min_isr_partitions, model_count(m).under_min_isr)
GETTER(get_under_replicated_partitions, model_count(m).under_replicated)
GETTER(get_non_preferred_leader_partitions, model_count(m).not_preferred)
GETTER(get_groups, value_sum(model_count(m).groups, m->parts[MODEL_GROUPS].state == MODEL_READ))
GETTER(get_rate, model_broker_throughput(m, MODEL_NO_BROKER).rate_milli)
GETTER(get_bytes, model_broker_throughput(m, MODEL_NO_BROKER).bytes_in)
GETTER(get_oldest_lag_age, model_oldest_lag_age_ms(m))
GETTER(get_complete, model_freshness_of(m, MODEL_OVERVIEW_PARTS).complete)
struct field_table cluster_fields = TABLE(
    {MEMBER(cluster_id), JSON("cluster_id", TEXT, "The cluster id")},
    {DERIVED(get_verdict), JSON("verdict", TEXT,
        "`ok`; `warning`, such as a replica out of the ISR, a missing broker or an unresponsive "
        "voter; `critical`, such as a partition offline or under min ISR, no quorum leader or no "
        "responding broker; or `unknown`")},
    {DERIVED(list_causes), .of = &cause_fields,
        JSON("causes", LIST, "The findings grouped by cause, as on screen")},
    {DERIVED(list_reasons), .of = &reason_fields,
        JSON("reasons", LIST, "The findings behind the verdict, most severe first")},
    {MEMBER(quorum.leader), JSON("quorum_leader", BROKER, "The metadata quorum's leader")},
    {DERIVED(get_brokers), JSON("brokers", COUNT, "Number of unfenced brokers")},
    {DERIVED(get_brokers_missing), JSON("brokers_missing", COUNT,
        "Number of brokers that are fenced, or have replicas but are not listed by the cluster")},
    {DERIVED(get_topics), JSON("topics", COUNT, "Number of topics")},
    {DERIVED(get_partitions), JSON("partitions", COUNT, "Number of partitions")},
    {DERIVED(get_offline_partitions),
        JSON("offline_partitions", COUNT, "Partitions without a leader")},
    {DERIVED(get_under_min_isr_partitions), JSON("under_min_isr_partitions", COUNT,
        "Partitions that are offline, or whose ISR is smaller than min(`min.insync.replicas`, "
        "replica count)")},
    {DERIVED(get_under_replicated_partitions),
        JSON("under_replicated_partitions", COUNT, "Partitions with a replica outside the ISR")},
    {DERIVED(get_non_preferred_leader_partitions), JSON("non_preferred_leader_partitions", COUNT,
        "Partitions whose leader is not the first replica")},
    {DERIVED(get_groups), JSON("groups", COUNT, "Number of groups")},
    {DERIVED(get_rate), JSON("rate_milli", RECORD_RATE, "Produce rate of the whole cluster")},
    {DERIVED(get_bytes), JSON("bytes_per_second", BYTE_RATE,
        "The same in bytes, which on Apache Kafka are estimated from log sizes")},
    {DERIVED(list_rates), JSON("rate_history_milli", VALUES,
        "The points of the overview's graph of `rate_milli`, oldest first")},
    {DERIVED(get_oldest_lag_age), JSON("oldest_lag_age_ms", DURATION,
        "Age of the oldest follower or group lag; `null` until all have been read")},
    {DERIVED(get_complete),
        JSON("complete", FLAG, "False if some data could not be read or may be out of date")},
    {MEMBER(taken_ms), JSON("taken_ms", TIME_OR_0, "Time of the latest response")},
    {DERIVED(list_unusual), .of = &unusual_fields,
        JSON("unusual", LIST, "Each line of [unusual traffic](console.md#unusual-traffic)")},
);
#undef OWNER
/* clang-format on */
