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

static struct field_table sparkline_fields = OPAQUE(struct sparkline);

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
struct field_table replica_fields = TABLE(
    {1, AT(broker), FIELD_NUMBER, MODEL_NO_BROKER, OUTPUT("broker", ID, "broker", "Broker id")},
    {2, AT(in_sync), FIELD_FLAG, JSON("in_sync", FLAG, "True if the replica is in the ISR")},
    {4, AT(adding), FIELD_FLAG, JSON("adding", FLAG, "True while a reassignment adds it")},
    {6, AT(removing), FIELD_FLAG, JSON("removing", FLAG, "True while a reassignment removes it")},
    {10, AT(end_offset), FIELD_NUMBER, MODEL_UNKNOWN, .get = get_replica_end,
        JSON("end_offset", COUNT, "Log end offset")},
    {DERIVED(get_replica_lag),
        JSON("lag", COUNT, "The leader's log end offset minus `end_offset`, but never negative")},
    {DERIVED(get_replica_lag_taken),
        JSON("lag_taken_ms", TIME_OR_0, "Time of the older of those two samples")},
    {DERIVED(get_replica_lag_noise), JSON("lag_noise", COUNT,
        "0 if the replica is known to lack `lag` records; `lag` if that is only an upper bound, "
        "or the records are in flight")},
    {DERIVED(get_replica_lag_ms),
        JSON("lag_ms", ESTIMATE, "Time since the leader's log ended at `end_offset`")},
    {7, AT(eligible), FIELD_FLAG, JSON("eligible", FLAG,
        "True if the replica is outside the ISR but is an eligible leader (KIP-966)")},
    {12, AT(size_bytes), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("size_bytes", BYTES, "size", "The replica's size")},
    {DERIVED(get_replica_arriving_bytes),
        JSON("arriving_bytes_per_second", BYTE_RATE, "Its copy rate during a reassignment")},
    {14, AT(is_slow), FIELD_FLAG, JSON("slow", FLAG, "True for a slow follower in the ISR")},
    {3, AT(offline), FIELD_FLAG},
    {5, AT(added), FIELD_BOUNDED, .max = UINT8_MAX},
    {8, AT(end_is_lower_bound), FIELD_FLAG},
    {9, AT(caught_up), FIELD_FLAG},
    {11, AT(sampled_ms), FIELD_SAMPLE_TIME},
    {13, AT(progress), FIELD_OPTIONAL, .of = &progress_fields},
    {0, AT(reported), FIELD_FLAG},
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
struct field_table partition_fields = TABLE(
    {0, AT(topic), FIELD_BYTES, .get = get_partition_topic,
        OUTPUT("topic", TEXT, "topic", "The topic")},
    {1, AT(partition), FIELD_NUMBER, OUTPUT("partition", ID, "part", "The partition")},
    {2, AT(leader), FIELD_NUMBER, MODEL_NO_BROKER, .get = get_partition_leader,
        OUTPUT("leader", ID, "leader",
        "The current leader, or `null` if the partition is offline")},
    {DERIVED(get_partition_preferred_leader),
        JSON("preferred_leader", BROKER, "The first replica")},
    {3, AT(leader_epoch), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("leader_epoch", COUNT, "epoch", "The leader's epoch")},
    {4, AT(log_start_offset), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("log_start_offset", COUNT, "log start", "The leader's log start offset")},
    {6, AT(stable_offset), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("last_stable_offset", COUNT, "LSO", "The leader's last stable offset")},
    {5, AT(high_watermark), FIELD_NUMBER, MODEL_UNKNOWN, .get = get_partition_high_watermark,
        OUTPUT("high_watermark", COUNT, "HW", "The leader's high watermark")},
    {8, AT(rate_milli), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("rate_milli", RECORD_RATE, "rec/s", "Produce rate")},
    {9, AT(bytes_in_per_s), FIELD_NUMBER, MODEL_UNKNOWN, JSON("bytes_in_per_second", BYTE_RATE,
        "Traffic from producers, as the leader counts it. Apache Kafka does not report it")},
    {10, AT(bytes_out_per_s), FIELD_NUMBER, MODEL_UNKNOWN,
        JSON("bytes_out_per_second", BYTE_RATE, "Traffic to consumers, likewise")},
    {13, AT(tiering), FIELD_OPTIONAL, .of = &tiering_fields, .get = get_partition_tiering,
        JSON("tiering", OBJECT,
        "`null` unless the topic is tiered. Apache Kafka reports only the offsets")},
    {12, LIST(replicas, replica_count), .of = &replica_fields,
        JSON("replicas", LIST, "The replicas")},
    {DERIVED(get_partition_state), JSON("state", TEXT,
        "`ok`, `slow-follower`, `under-replicated`, `under-min-isr` or `offline`")},
    {DERIVED(get_partition_traffic_in), COLUMN("traffic_in", BYTE_RATE, "bytes in")},
    {DERIVED(get_partition_traffic_out), COLUMN("traffic_out", BYTE_RATE, "bytes out")},
    {DERIVED(get_partition_lag), COLUMN("lag", COUNT, "lag")},
    {DERIVED(get_partition_lag_bytes), COLUMN("lag_bytes", BYTES, "lag bytes")},
    {DERIVED(get_partition_local_start), COLUMN("local_start", COUNT, "local start")},
    {DERIVED(get_partition_age), COLUMN("age_ms", DURATION, "sample age")},
    {7, AT(sampled_ms), FIELD_SAMPLE_TIME},
    {11, AT(record_bytes), FIELD_BOUNDED, .max = INT32_MAX},
    {0, AT(bytes_in), FIELD_NUMBER, MODEL_UNKNOWN},
    {0, AT(bytes_out), FIELD_NUMBER, MODEL_UNKNOWN},
    {0, AT(reporter), FIELD_NUMBER, MODEL_NO_BROKER},
    {0, AT(needs_attention), FIELD_FLAG},
    {0, AT(found_for_ms), FIELD_TIME},
    {0, AT(found_offset), FIELD_NUMBER},
    {0, AT(recent_rates), FIELD_STRUCT, .of = &sparkline_fields},
    {0, ARRAY(facts), FIELD_FACTS},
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

#define OWNER struct newest_record /* Its times are numbers, because an age changes in each poll. */
static struct field_table newest_record_fields = TABLE(
    {1, AT(requested_ms), FIELD_QUANTITY},
    {2, AT(end_offset_sum), FIELD_NUMBER},
    {3, AT(timestamp_ms), FIELD_QUANTITY},
    {4, AT(missing_count), FIELD_NUMBER},
    {5, AT(empty_since_ms), FIELD_QUANTITY},
    {6, AT(lacks_empty_since), FIELD_FLAG},
    {7, AT(was_empty), FIELD_FLAG},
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
struct field_table topic_fields = TABLE(
    {1, AT(name), FIELD_NAME, TOPIC, OUTPUT("topic", TEXT, "topic", "The name")},
    {2, AT(id), FIELD_BYTES, JSON("topic_id", UUID, "The id")},
    {3, AT(internal), FIELD_FLAG, JSON("internal", FLAG, "True for an internal topic")},
    {DERIVED(get_topic_partitions), OUTPUT("partitions", COUNT, "partitions", "Partition count")},
    {DERIVED(get_topic_replication_factor), OUTPUT("replication_factor", COUNT, "replicas",
        "Lowest replica count of any partition, excluding replicas that are being added")},
    {6, AT(min_insync), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("min_insync_replicas", COUNT, "min ISR", "The value of `min.insync.replicas`")},
    {12, AT(retention_ms), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("retention_ms", DURATION, "retention",
        "The value of `retention.ms`; `null` if records do not expire")},
    {13, AT(retention_bytes), FIELD_NUMBER, MODEL_UNKNOWN},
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
    {0, AT(overrides), FIELD_OPTIONAL, .of = &setting_list_fields, .get = get_topic_overrides,
        OUTPUT("overrides", MAP, "overrides", "The topic-level settings")},
    {DERIVED(get_topic_state), OUTPUT("state", TEXT, "state",
        "Worst partition state: `ok`, `slow-follower`, `under-replicated`, `under-min-isr` or "
        "`offline`")},
    {4, AT(error), FIELD_TEXT, PUBLIC,
        JSON("error", TEXT, "Kafka's error name, if the topic is listed but cannot be described")},
    {DERIVED(get_topic_rate), COLUMN("rate_milli", RECORD_RATE, "rec/s")},
    {DERIVED(get_topic_traffic_in), COLUMN("traffic_in", BYTE_RATE, "bytes/s")},
    {DERIVED(get_topic_bytes_out), COLUMN("traffic_out", BYTE_RATE, "bytes out")},
    {5, AT(denied), FIELD_FLAG},
    {7, AT(throttled), FIELD_FLAG},
    {8, LIST(partitions, partition_count), .of = &partition_fields},
    {9, AT(unclean_election), FIELD_FLAG},
    {10, AT(is_tiered), FIELD_FLAG},
    {0, ARRAY(cleanup), FIELD_TEXT},
    {0, AT(inherited_cleanup), FIELD_NUMBER},
    {11, AT(unsafe_cleanup), FIELD_NUMBER},
    {0, ARRAY(throttled_replicas), FIELD_TEXT},
    {0, AT(advised_replicas), FIELD_NUMBER},
    {0, AT(ignores_adding_replicas), FIELD_FLAG},
    {14, AT(newest_record), FIELD_STRUCT, .of = &newest_record_fields},
    {17, AT(responds_early), FIELD_FLAG},
    {18, AT(acks_one_read_ms), FIELD_TIME},
    {0, AT(has_acks_one_at_risk), FIELD_FLAG},
    {0, AT(is_idle), FIELD_FLAG},
    {0, AT(idle_not_preferred), FIELD_NUMBER},
    {0, AT(recent_rates), FIELD_STRUCT, .of = &sparkline_fields},
    {0, ARRAY(facts), FIELD_FACTS},
);
#undef OWNER
/* clang-format on */
