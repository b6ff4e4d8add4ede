/* The fields of topics, partitions and replicas. See rows.h for the notation. */
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/shared_topics.h"
#include "console/core/snapshot/storage/tiering.h"
#include "console/core/snapshot/throughput.h"
#include "console/core/snapshot/topic_usage.h"
#include "console/core/snapshot/totals.h"

/* Estimates the largest follower lag in bytes from the average record size. */
static struct field_value estimate_lag_bytes(const struct model_partition *p)
{
    int64_t lag = model_worst_lag(p);
    if (!model_known(lag) || lag == 0) {
        return value_number(lag);
    }
    return (struct field_value){tiering_bytes_of_offsets(p, lag), .is_estimate = true};
}

static struct field_value list_reassigned(const struct field_source *at, bool adding)
{
    const struct model_partition *p = at->item;
    struct field_value brokers = {0};
    for (int i = 0; i < p->replica_count; i++) {
        if (adding ? p->replicas[i].adding : p->replicas[i].removing) {
            value_append(at->arena, &brokers)->number = p->replicas[i].broker;
        }
    }
    return brokers;
}

static struct field_value unless_estimated(struct field_value value)
{
    return value.is_estimate ? value_number(MODEL_UNKNOWN) : value;
}

static struct field_value list_overrides(struct arena *arena, const struct model_settings *s)
{
    struct field_value overrides = {0};
    if (s == NULL || s->read_ms == 0) {
        return value_number(MODEL_UNKNOWN);
    }
    for (int i = 0; i < s->count; i++) {
        if (s->settings[i].set) {
            struct field_entry *entry = value_append(arena, &overrides);
            entry->name = s->settings[i].name;
            entry->text = s->settings[i].value;
        }
    }
    return overrides;
}

/* clang-format off */
#define OWNER struct model_replica /* Its parent is a model_partition. */
GETTER(get_replica_end,
       value_sampled_at(it->end_offset, m, model_sampled_ms(m, at->parent, it->sampled_ms)))
GETTER(get_replica_lag, value_sampled_at(model_lag_of(at->parent, it).records, m,
                                         model_sampled_ms(m, at->parent, it->sampled_ms)))
GETTER(get_replica_lag_taken,
       model_sampled_ms(m, at->parent, model_lag_of(at->parent, it).taken_ms))
GETTER(get_replica_lag_noise, model_lag_of(at->parent, it).noise)
GETTER(get_replica_lag_ms, model_replica_progress_of(it)->lag_ms)
GETTER(get_replica_arriving_bytes, model_replica_progress_of(it)->size_rate)
struct field_table replica_fields = STORED_TABLE(
    {AT(broker), OUTPUT("broker", ID, "broker", "Broker id")},
    {AT(in_sync), JSON("in_sync", FLAG, "True if the replica is in the ISR")},
    {AT(adding), JSON("adding", FLAG, "True while a reassignment adds it")},
    {AT(removing), JSON("removing", FLAG, "True while a reassignment removes it")},
    {AT(end_offset), .get = get_replica_end, JSON("end_offset", COUNT, "Log end offset")},
    {DERIVED(get_replica_lag),
        JSON("lag", COUNT, "The leader's log end offset minus `end_offset`, but never negative")},
    {DERIVED(get_replica_lag_taken),
        JSON("lag_taken_ms", TIME_OR_0, "Time of the older of those two samples")},
    {DERIVED(get_replica_lag_noise), JSON("lag_noise", COUNT,
        "0 if the replica is known to lack `lag` records; `lag` if that is only an upper bound, "
        "or the records are in flight")},
    {DERIVED(get_replica_lag_ms),
        JSON("lag_ms", ESTIMATE, "Time since the leader's log ended at `end_offset`")},
    {AT(eligible), JSON("eligible", FLAG,
        "True if the replica is outside the ISR but is an eligible leader (KIP-966)")},
    {AT(size_bytes), OUTPUT("size_bytes", BYTES, "size", "The replica's size")},
    {DERIVED(get_replica_arriving_bytes),
        JSON("arriving_bytes_per_second", BYTE_RATE, "Its copy rate during a reassignment")},
    {AT(is_slow), JSON("slow", FLAG, "True for a slow follower in the ISR")},
);
#undef OWNER

#define OWNER struct model_partition
GETTER(get_partition_topic, it->topic->name)
GETTER(get_partition_leader, it->leader != MODEL_NO_BROKER ? it->leader : MODEL_NONE)
GETTER(get_partition_preferred_leader, it->replica_count > 0 ? it->replicas[0].broker : MODEL_NONE)
GETTER(get_partition_high_watermark,
       value_sampled_at(it->high_watermark, m, model_sampled_ms(m, it, it->sampled_ms)))
GETTER(get_partition_tiering, value_object(tiering_applies(it) ? tiering_of(it) : NULL))
GETTER(get_partition_traffic_in, model_partition_throughput(it).bytes_in)
GETTER(get_partition_traffic_out, model_partition_throughput(it).bytes_out)
GETTER(get_partition_lag, totals_follower_lag(it, 1))
GETTER(get_partition_lag_bytes, estimate_lag_bytes(it))
GETTER(get_partition_local_start, tiering_local_start(it))
GETTER(get_partition_state, model_fault_name(model_partition_fault(it)))
GETTER(get_partition_age, it->sampled_ms == 0
       ? MODEL_UNKNOWN : model_now_ms(m) - model_sampled_ms(m, it, it->sampled_ms))
struct field_table partition_fields = STORED_TABLE(
    {AT(topic), .get = get_partition_topic, OUTPUT("topic", TEXT, "topic", "The topic")},
    {AT(partition), OUTPUT("partition", ID, "part", "The partition")},
    {AT(leader), .get = get_partition_leader,
        OUTPUT("leader", ID, "leader",
        "The current leader, or `null` if the partition is offline")},
    {DERIVED(get_partition_preferred_leader),
        JSON("preferred_leader", BROKER, "The first replica")},
    {AT(leader_epoch), OUTPUT("leader_epoch", COUNT, "epoch", "The leader's epoch")},
    {AT(log_start_offset),
        OUTPUT("log_start_offset", COUNT, "log start", "The leader's log start offset")},
    {AT(stable_offset),
        OUTPUT("last_stable_offset", COUNT, "LSO", "The leader's last stable offset")},
    {AT(high_watermark), .get = get_partition_high_watermark,
        OUTPUT("high_watermark", COUNT, "HW", "The leader's high watermark")},
    {AT(rate_milli), OUTPUT("rate_milli", RECORD_RATE, "rec/s", "Produce rate")},
    {AT(bytes_in_per_s), JSON("bytes_in_per_second", BYTE_RATE,
        "Traffic from producers, as the leader counts it. Apache Kafka does not report it")},
    {AT(bytes_out_per_s),
        JSON("bytes_out_per_second", BYTE_RATE, "Traffic to consumers, likewise")},
    {AT(tiering), .get = get_partition_tiering,
        JSON("tiering", OBJECT,
        "`null` unless the topic is tiered. Apache Kafka reports only the offsets")},
    {AT(replicas), JSON("replicas", LIST, "The replicas")},
    {DERIVED(get_partition_state), JSON("state", TEXT,
        "`ok`, `slow-follower`, `under-replicated`, `under-min-isr` or `offline`")},
    {DERIVED(get_partition_traffic_in), COLUMN("traffic_in", BYTE_RATE, "bytes in")},
    {DERIVED(get_partition_traffic_out), COLUMN("traffic_out", BYTE_RATE, "bytes out")},
    {DERIVED(get_partition_lag), COLUMN("lag", COUNT, "lag")},
    {DERIVED(get_partition_lag_bytes), COLUMN("lag_bytes", BYTES, "lag bytes")},
    {DERIVED(get_partition_local_start), COLUMN("local_start", COUNT, "local start")},
    {DERIVED(get_partition_age), COLUMN("age_ms", DURATION, "sample age")},
);

GETTER(get_reassignment_adding, list_reassigned(at, true))
GETTER(get_reassignment_removing, list_reassigned(at, false))
GETTER(get_reassignment_replicas, value_list(it->replicas, it->replica_count))
struct field_table reassignment_fields = TABLE(
    {DERIVED(get_partition_topic), OUTPUT("topic", TEXT, "topic", "The topic")},
    {MEMBER(partition), OUTPUT("partition", ID, "part", "The partition")},
    {DERIVED(get_reassignment_adding),
        OUTPUT("adding", VALUES, "adding", "The brokers that gain a replica")},
    {DERIVED(get_reassignment_removing),
        OUTPUT("removing", VALUES, "removing", "The brokers that lose one")},
    {DERIVED(get_reassignment_replicas), .of = &replica_fields,
        JSON("replicas", LIST, "The replicas")},
);
#undef OWNER

#define OWNER struct model_topic /* Its parent is a topic_readers. */
GETTER(get_topic_partitions,
       it->error == NULL ? it->partition_count : it->denied ? MODEL_DENIED : MODEL_UNKNOWN)
GETTER(get_topic_replication_factor, model_lowest_replication_factor(it))
GETTER(get_topic_size_bytes, totals_topic_size(m, it))
GETTER(get_topic_tiering,
       value_object(tiering_totals_of(it).remote_bytes.number != MODEL_NONE ? it : NULL))
GETTER(get_topic_remote_bytes, tiering_totals_of(it).remote_bytes)
GETTER(get_topic_copy_lag_bytes, tiering_totals_of(it).copy_lag_bytes)
GETTER(get_topic_bytes_in, unless_estimated(model_topic_throughput(it).bytes_in))
GETTER(get_topic_bytes_out, model_topic_throughput(it).bytes_out)
GETTER(get_topic_worst_lag, totals_follower_lag(it->partitions, it->partition_count))
GETTER(get_topic_overrides, list_overrides(at->arena, it->overrides))
GETTER(get_topic_state,
       it->error == NULL ? model_fault_name(model_worst_fault(it, &(int){0})) : NULL)
GETTER(get_topic_rate, model_topic_throughput(it).rate_milli)
GETTER(get_topic_traffic_in, model_topic_throughput(it).bytes_in)
GETTER(get_topic_records, topic_usage_count_records(it))
GETTER(get_topic_idle, topic_usage_idle(m, it))
GETTER(get_topic_readers, PARENT(topic_readers)->count)
GETTER(get_topic_consumer_lag, PARENT(topic_readers)->lag)
struct field_table topic_fields = STORED_TABLE(
    {AT(name), OUTPUT("topic", TEXT, "topic", "The name")},
    {AT(id), JSON("topic_id", UUID, "The id")},
    {AT(internal), JSON("internal", FLAG, "True for an internal topic")},
    {DERIVED(get_topic_partitions), OUTPUT("partitions", COUNT, "partitions", "Partition count")},
    {DERIVED(get_topic_replication_factor), OUTPUT("replication_factor", COUNT, "replicas",
        "Lowest replica count of any partition, excluding replicas that are being added")},
    {AT(min_insync),
        OUTPUT("min_insync_replicas", COUNT, "min ISR", "The value of `min.insync.replicas`")},
    {AT(retention_ms),
        OUTPUT("retention_ms", DURATION, "retention",
        "The value of `retention.ms`; `null` if records do not expire")},
    {DERIVED(get_topic_size_bytes), .is_exact_in_json = true, OUTPUT("size_bytes", BYTES, "size",
        "Total size of all replicas on the brokers' disks; `null` if any size is unknown")},
    {DERIVED(get_topic_tiering), .of = &topic_fields,
        JSON("tiering", SECTION, "`null` unless the topic is tiered")},
    {DERIVED(get_topic_remote_bytes), .is_exact_in_json = true,
        OUTPUT("tiering.remote_bytes", BYTES, "remote", "The sum over its partitions")},
    {DERIVED(get_topic_copy_lag_bytes), .is_exact_in_json = true,
        OUTPUT("tiering.copy_lag_bytes", BYTES, "copy lag", "The sum over its partitions")},
    {DERIVED(get_topic_bytes_in),
        JSON("bytes_in_per_second", BYTE_RATE, "The sum over its partitions")},
    {DERIVED(get_topic_bytes_out),
        JSON("bytes_out_per_second", BYTE_RATE, "The sum over its partitions")},
    {DERIVED(get_topic_worst_lag), OUTPUT("worst_lag", COUNT, "follower lag",
        "Largest follower lag; `null` if some lags are unknown and the others are zero")},
    {DERIVED(get_topic_records), OUTPUT("records", COUNT, "records",
        "Offsets in the logs, including transaction markers and compacted records")},
    {DERIVED(get_topic_idle), OUTPUT("idle_ms", DURATION, "idle",
        "Age of the largest record timestamp; 0 while records arrive; a lower bound or "
        "`null` without records")},
    {DERIVED(get_topic_readers), OUTPUT("readers", COUNT, "readers",
        "Groups with committed offsets or assigned partitions in the topic")},
    {DERIVED(get_topic_consumer_lag),
        OUTPUT("consumer_lag", COUNT, "consumer lag",
        "The largest lag of one of those groups that is not idle, mirrored, muted or "
        "unsubscribed")},
    {AT(overrides), .get = get_topic_overrides,
        OUTPUT("overrides", MAP, "overrides", "The topic-level settings")},
    {DERIVED(get_topic_state), OUTPUT("state", TEXT, "state",
        "Worst partition state: `ok`, `slow-follower`, `under-replicated`, `under-min-isr` or "
        "`offline`")},
    {AT(error),
        JSON("error", TEXT, "Kafka's error name, if the topic is listed but cannot be described")},
    {AT(muted), JSON("muted", FLAG, "True after `topic mute`")},
    {DERIVED(get_topic_rate), COLUMN("rate_milli", RECORD_RATE, "rec/s")},
    {DERIVED(get_topic_traffic_in), COLUMN("traffic_in", BYTE_RATE, "bytes/s")},
    {DERIVED(get_topic_bytes_out), COLUMN("traffic_out", BYTE_RATE, "bytes out")},
);
#undef OWNER
/* clang-format on */
