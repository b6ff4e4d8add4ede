/* The fields of groups, with their members, offsets and topologies. See rows.h for the notation. */
#include "common/wire/kafka_error.h"
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/client_groups.h"
#include "console/core/snapshot/groups/commit_history.h"
#include "console/core/snapshot/groups/deliveries.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/snapshot/groups/group_obstacle.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/groups/lag_history.h"
#include "console/core/snapshot/topology.h"
#include "console/core/snapshot/totals.h"

static int64_t if_positive(int64_t value)
{
    return value > 0 ? value : MODEL_NONE;
}

static int64_t if_epochs(const struct model_group *g, int64_t value)
{
    return group_type_of(g)->has_epochs ? value : MODEL_NONE;
}

static int64_t if_read(enum model_state state, int64_t value)
{
    return state == MODEL_READ ? value : state == MODEL_UNAUTHORIZED ? MODEL_DENIED : MODEL_UNKNOWN;
}

static int64_t if_current(const struct model *m, const struct model_group *g, int64_t value)
{
    return model_sample_is_stale(m, g->offsets_read_ms) ? MODEL_UNKNOWN : value;
}

static struct field_value streams_list(const struct model_group *g, const void *items, int count)
{
    return value_list(items, g->topology != NULL ? count : MODEL_NONE);
}

static int64_t lag_in_offsets(const struct model_group *g, const struct model_offset *o)
{
    bool by_offsets =
        model_known(o->lag) && !group_type_of(g)->has_share_state && o->end_offset > o->committed;
    return by_offsets ? o->end_offset - o->committed : o->lag;
}

/* JSON values are stable, so this one differs from its label on screen. */
static const char *progress_name(enum model_progress progress)
{
    return progress == MODEL_STOPPED ? "stopped" : model_progress_name(progress);
}

static struct field_value list_subscriptions(struct arena *arena, const struct model_group *g)
{
    struct field_value topics =
        value_number(group_type_of(g)->has_share_state ? if_read(g->members_state, 0) : MODEL_NONE);
    for (int i = 0; model_known(topics.number) && i < g->subscription_count; i++) {
        value_append(arena, &topics)->text = g->subscriptions[i].topic;
    }
    return topics;
}

static const struct group_explanation *explain(const struct field_source *at)
{
    struct group_explanation *texts = arena_alloc(at->arena, sizeof *texts);
    group_diagnosis_explain(at->parent, texts);
    text_add(texts->what, "%s%s", texts->evidence[0] != '\0' ? ": " : "", texts->evidence);
    return texts;
}

static struct field_value map_events(struct arena *arena, const int64_t *values, bool omits_zero)
{
    struct field_value map = {0};
    for (enum delivery_event event = 0; event < DELIVERY_EVENTS; event++) {
        *value_append(arena, &map) =
            (struct field_entry){delivery_event_name(event), NULL,
                                 omits_zero ? if_positive(values[event]) : values[event]};
    }
    return map;
}

/* `value` is read only if the offset has deliveries. */
#define IF_DELIVERIES(offset, value) ((offset)->deliveries != NULL ? (value) : MODEL_UNKNOWN)

static struct field_value sum_deliveries(const struct field_source *at)
{
    struct group_deliveries all = deliveries_of_group(at->item);
    all.sum.discarded_offset = all.sum.oldest_offset = MODEL_NONE; /* They need a partition. */
    return value_object(
        all.is_known && all.is_complete ? arena_dup(at->arena, &all.sum, sizeof all.sum) : NULL);
}

static struct field_table history_fields = OPAQUE(struct commit_history);
static struct field_table lag_history_fields = OPAQUE(struct lag_history);

/* clang-format off */
static struct field_table sparkline_fields = OPAQUE(struct sparkline);

#define OWNER struct model_assigned
static struct field_table assigned_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC, JSON("topic", TEXT, "The topic")},
    {2, AT(partition), FIELD_NUMBER, JSON("partition", ID, "The partition")},
);
#undef OWNER

#define OWNER struct model_member /* Its parent is a model_group. */
GETTER(get_member_address, client_host_text(it->host))
GETTER(get_member_epoch, if_epochs(at->parent, it->epoch))
GETTER(get_member_awaited, group_activity_of(at->parent)->is_reported
       ? it->is_awaited : if_epochs(at->parent, group_waits_for(at->parent, it)))
struct field_table member_fields = TABLE(
    {1, AT(member_id), FIELD_NAME, HASHED("member"),
        OUTPUT("member_id", TEXT, "member", "The member id")},
    {0, AT(instance_id), FIELD_TEXT,
        OUTPUT("instance_id", TEXT_OR_NONE, "instance", "`null` unless the member is static")},
    {2, AT(client_id), FIELD_NAME, HASHED("client"), JSON("client_id", TEXT, "Its client id")},
    {3, AT(host), FIELD_NAME, HASHED("host"), JSON("host", TEXT, "Its host")},
    {DERIVED(get_member_address), COLUMN("address", TEXT, "host")},
    {5, AT(epoch), FIELD_NUMBER, .get = get_member_epoch,
        OUTPUT("epoch", ID, "epoch", "The member epoch; `null` in classic groups")},
    {DERIVED(get_member_awaited), JSON("awaited", FLAG,
        "True if a rebalance waits for the member; `null` in classic groups on Apache Kafka")},
    {7, AT(process_id), FIELD_TEXT, HASHED("process"),
        OUTPUT("process_id", TEXT, "process", "Streams groups only: the member's process")},
    {8, AT(endpoint), FIELD_TEXT, HASHED("host"), OUTPUT("endpoint", TEXT_OR_NONE, "endpoint",
        "Streams groups only: its `application.server`")},
    {4, LIST(partitions, partition_count), .of = &assigned_fields,
        OUTPUT("partitions", LIST, "parts", "Its assignment")},
    {6, AT(reconciling), FIELD_FLAG},
    {9, AT(is_awaited), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct model_subscription
static struct field_table subscription_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC},
);
#undef OWNER

#define OWNER struct rebalance_trigger
GETTER(get_trigger_kind, trigger_kind_name(it->kind))
GETTER(get_trigger_timeout, if_positive(it->rebalance_timeout_ms))
static struct field_table trigger_fields = TABLE(
    {1, AT(kind), FIELD_BOUNDED, .max = TRIGGER_KIND_COUNT - 1, .get = get_trigger_kind,
        JSON("kind", TEXT, "`joined`, `rejoined`, `topics changed`, `other`, or a departure: "
        "`left`, `session timeout` or `rebalance timeout`")},
    {2, AT(at_ms), FIELD_TIME, JSON("at_ms", TIME_OR_0, "When it happened")},
    {3, AT(member_id), FIELD_NAME, HASHED("member"),
        JSON("member_id", TEXT, "The member; empty if there is none")},
    {4, AT(client_id), FIELD_NAME, HASHED("client"), JSON("client_id", TEXT, "Its client id")},
    {5, AT(host), FIELD_NAME, HASHED("host"), JSON("host", TEXT, "Its host")},
    {6, AT(reason), FIELD_NAME, JSON("reason", TEXT, "The client's reason (KIP-800), or empty")},
    {7, AT(joined_ms), FIELD_TIME, JSON("joined_ms", TIME_OR_0, "When a departed member joined")},
    {8, AT(returned_ms), FIELD_TIME,
        JSON("returned_ms", TIME_OR_0, "When it joined again without a restart")},
    {9, AT(rebalance_timeout_ms), FIELD_BOUNDED, .max = INT32_MAX, .get = get_trigger_timeout,
        JSON("rebalance_timeout_ms", DURATION, "Its `max.poll.interval.ms`")},
);
#undef OWNER

#define OWNER struct awaited_member
static struct field_table awaited_fields = TABLE(
    {0, AT(member_id), FIELD_NAME},
);
#undef OWNER

#define OWNER struct group_activity
GETTER(get_refused_error, it->refused_ms != 0 ? kafka_error_name(it->refused_error) : NULL)
GETTER(get_refused_bytes, if_positive(it->refused_bytes))
static struct field_table activity_fields = TABLE(
    {1, AT(is_reported), FIELD_FLAG, JSON("reported", FLAG,
        "False if the console has only compared its own snapshots, as on Apache Kafka")},
    {2, AT(rebalance_count), FIELD_QUANTITY, JSON("rebalances", COUNT,
        "Since the coordinator loaded the group, or the console first saw it")},
    {3, AT(waiting_since_ms), FIELD_TIME,
        JSON("waiting_since_ms", TIME_OR_0, "Since when a rebalance has waited for a member")},
    {4, AT(empty_since_ms), FIELD_TIME,
        JSON("empty_since_ms", TIME_OR_0, "When the last member left")},
    {5, LIST(triggers, trigger_count), .max = 2 * TRIGGERS_KEPT, .of = &trigger_fields,
        JSON("triggers", LIST, "The last 8 departures and 8 other triggers, oldest first")},
    {6, AT(refused_ms), FIELD_TIME, JSON("refused_ms", TIME_OR_0,
        "When the coordinator's write was refused, unless one of its kind has succeeded since")},
    {7, AT(refused_commit), FIELD_FLAG,
        JSON("refused_commit", FLAG, "True if that write was an offset commit")},
    {8, AT(refused_error), FIELD_NUMBER, .get = get_refused_error,
        JSON("refused_error", TEXT, "Its error")},
    {9, AT(refused_bytes), FIELD_QUANTITY, .get = get_refused_bytes,
        JSON("refused_bytes", BYTES, "Its size, which may be an estimate")},
    {0, AT(restore_advanced_ms), FIELD_TIME},
    {0, LIST(awaited, awaited_count), .of = &awaited_fields},
);
#undef OWNER

#define OWNER struct model_deliveries
GETTER(get_delivery_totals, map_events(at->arena, it->totals, false))
GETTER(get_recent_deliveries, map_events(at->arena, it->recent, false))
GETTER(get_delivery_times, map_events(at->arena, it->last_ms, true))
GETTER(get_delivery_limit, if_positive(it->count_limit))
GETTER(get_lock_duration, if_positive(it->lock_ms))
GETTER(get_oldest_deliveries, if_positive(it->oldest_delivery_count))
GETTER(get_oldest_state, deliveries_oldest_state(it))
static struct field_table deliveries_fields = TABLE(
    {1, ARRAY(totals), FIELD_QUANTITY, .get = get_delivery_totals, JSON("totals", MAP,
        "Records by [event](consumer-lag.md#share-groups): `delivered`, `redelivered`, `accepted`, "
        "`rejected`, `released`, `expired`, `abandoned` and `discarded`")},
    {2, ARRAY(recent), FIELD_QUANTITY, .get = get_recent_deliveries,
        JSON("recent", MAP, "The same since `recent_since_ms`")},
    {3, AT(recent_since_ms), FIELD_TIME,
        JSON("recent_since_ms", TIME_OR_0, "Usually one or two minutes ago")},
    {4, ARRAY(last_ms), FIELD_QUANTITY, .get = get_delivery_times,
        JSON("last_ms", MAP, "The Unix time of each event's last occurrence, or `null`")},
    {5, AT(discarded_offset), FIELD_NUMBER, MODEL_NONE,
        JSON("discarded_offset", ID, "Only for a partition: the last discarded record")},
    {6, AT(count_limit), FIELD_BOUNDED, .max = INT32_MAX, .get = get_delivery_limit,
        JSON("delivery_count_limit", COUNT, "The group's limit at the last event")},
    {7, AT(lock_ms), FIELD_BOUNDED, .max = INT32_MAX, .get = get_lock_duration,
        JSON("lock_duration_ms", DURATION, "Likewise, the duration of a lock")},
    {8, AT(has_dead_letters), FIELD_FLAG,
        JSON("has_dead_letters", FLAG, "Likewise, true if it had a dead-letter topic")},
    {9, AT(acquired_count), FIELD_QUANTITY,
        JSON("acquired", COUNT, "The records that members hold now")},
    {10, AT(oldest_offset), FIELD_NUMBER, MODEL_NONE, JSON("oldest_offset", ID,
        "Only for a partition: the oldest record that was delivered and is not finished")},
    {11, AT(oldest_ms), FIELD_TIME,
        JSON("oldest_delivered_ms", TIME_OR_0, "When the present leader first delivered it")},
    {12, AT(oldest_delivery_count), FIELD_BOUNDED, .max = INT16_MAX, .get = get_oldest_deliveries,
        JSON("oldest_delivery_count", COUNT, "Its deliveries")},
    {13, AT(oldest_lock), FIELD_BOUNDED, .max = DELIVERY_RENEWED, .get = get_oldest_state,
        JSON("oldest_state", TEXT, "`available`, `locked`, or `renewed` if its lock was renewed")},
);
#undef OWNER

#define OWNER struct topology_topic
GETTER(get_topology_topic_role, topology_topic_role_name(it->role))
GETTER(get_topology_topic_partitions, if_positive(topology_partition_count(m, it->name)))
GETTER(get_topology_topic_required_partitions, if_positive(it->required))
struct field_table topology_topic_fields = TABLE(
    {1, AT(name), FIELD_NAME, TOPIC, OUTPUT("topic", TEXT, "topic", "The topic")},
    {2, AT(role), FIELD_BOUNDED, .max = TOPIC_CHANGELOG, .get = get_topology_topic_role,
        OUTPUT("role", TEXT, "role",
        "`source`, `repartition source`, `repartition sink` or `changelog`")},
    {DERIVED(get_topology_topic_partitions), OUTPUT("partitions", COUNT, "parts",
        "Partition count; `null` if the topic does not exist")},
    {4, AT(required), FIELD_BOUNDED, .max = INT32_MAX,
        .get = get_topology_topic_required_partitions,
        JSON("required_partitions", COUNT, "The count that the topology requires")},
    {3, AT(declared), FIELD_BOUNDED, .max = INT32_MAX},
);
#undef OWNER

#define OWNER struct subtopology
struct field_table subtopology_fields = TABLE(
    {1, AT(id), FIELD_NAME, HASHED("subtopology"),
        OUTPUT("id", TEXT, "sub", "The subtopology's id")},
    {2, LIST(topics, topic_count), .of = &topology_topic_fields,
        JSON("topics", LIST, "Its topics")},
);
#undef OWNER

#define OWNER struct model_task /* Its parent is a model_group. */
GETTER(get_task_role, topology_task_role_name(it->role))
GETTER(get_task_lag, topology_task_lag(at->parent, it))
GETTER(get_task_state_lag, topology_changelog_lag(it))
struct field_table task_fields = TABLE(
    {1, AT(subtopology), FIELD_BOUNDED, .max = INT32_MAX,
        JSON("subtopology", ID, "An index into `subtopologies`")},
    {2, AT(partition), FIELD_NUMBER, JSON("partition", ID, "The partition")},
    {3, AT(role), FIELD_BOUNDED, .max = TASK_WARMUP, .get = get_task_role,
        OUTPUT("role", TEXT, "role", "`active`, `standby` or `warm-up`")},
    {4, AT(member), FIELD_BOUNDED, .max = INT32_MAX, JSON("member", ID, "An index into `members`")},
    {DERIVED(get_task_lag), .is_exact_in_json = true,
        OUTPUT("lag", COUNT, "lag", "The lag on its input partitions")},
    {DERIVED(get_task_state_lag),
        OUTPUT("state_lag", COUNT, "state lag", "The lag on its changelogs")},
    {5, AT(changelog_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {6, AT(changelog_end_offset), FIELD_NUMBER, MODEL_UNKNOWN},
);
#undef OWNER

#define OWNER struct model_topology
static struct field_table topology_fields = TABLE(
    {1, AT(epoch), FIELD_NUMBER},
    {2, AT(process_count), FIELD_BOUNDED, .max = INT32_MAX},
    {3, LIST(subtopologies, subtopology_count), .of = &subtopology_fields},
    {4, LIST(tasks, task_count), .of = &task_fields},
);
#undef OWNER

#define OWNER struct state_restore
static struct field_table state_restore_fields = TABLE(
    {1, AT(task_count), FIELD_BOUNDED, .max = INT32_MAX,
        JSON("tasks", COUNT, "The active tasks that have a changelog")},
    {2, AT(restoring_count), FIELD_BOUNDED, .max = INT32_MAX,
        JSON("restoring_tasks", COUNT, "Those that have yet to restore it")},
    {3, AT(records_left), FIELD_QUANTITY, MODEL_UNKNOWN,
        JSON("records_left", COUNT, "The sum of their `state_lag`")},
    {4, AT(advanced_ms), FIELD_TIME,
        JSON("advanced_ms", TIME_OR_0, "When the members last reported progress")},
    {5, AT(is_stuck), FIELD_FLAG, JSON("stuck", FLAG, "True if that was five minutes ago or more")},
    {0, AT(digest), FIELD_NUMBER},
);
#undef OWNER

#define OWNER struct group_obstacle
GETTER(get_obstacle_reason, group_obstacle_name(it))
GETTER(get_obstacle_topic, it->topic[0] != '\0' ? it->topic : NULL)
GETTER(get_obstacle_explanation, group_obstacle_describe(it, arena_alloc(at->arena, TEXT_MAX)))
GETTER(get_obstacle_remedy, group_obstacle_remedy(it))
static struct field_table obstacle_fields = TABLE(
    {1, AT(kind), FIELD_BOUNDED, .max = OBSTACLE_KIND_COUNT - 1, .get = get_obstacle_reason,
        JSON("reason", TEXT, "The kind of obstacle")},
    {2, AT(topic), FIELD_NAME, TOPIC, .get = get_obstacle_topic,
        JSON("topic", TEXT, "The topic, if any")},
    {DERIVED(get_obstacle_explanation), JSON("description", TEXT, "The problem")},
    {DERIVED(get_obstacle_remedy), JSON("remedy", TEXT, "A suggested action")},
    {3, AT(topic_count), FIELD_BOUNDED, .max = INT32_MAX},
    {4, AT(partitions), FIELD_BOUNDED, .max = INT32_MAX},
    {5, AT(required), FIELD_BOUNDED, .max = INT32_MAX},
    {0, AT(since_ms), FIELD_TIME},
);
#undef OWNER

#define OWNER struct group_diagnosis /* Its parent is a model_group. */
GETTER(get_diagnosis_cause, group_diagnosis_name(it->cause))
GETTER(get_diagnosis_symptom, group_diagnosis_symptom_name(group_diagnosis_symptom(at->parent)))
GETTER(get_diagnosis_explanation, explain(at)->what)
GETTER(get_diagnosis_remedy, explain(at)->remedy)
GETTER(get_diagnosis_client_id, group_diagnosis_client_id(at->parent))
GETTER(get_diagnosis_topic, it->offset < 0 ? NULL : group_diagnosis_offset(at->parent)->topic)
GETTER(get_diagnosis_partition,
       it->offset < 0 ? MODEL_NONE : group_diagnosis_offset(at->parent)->partition)
static struct field_table diagnosis_fields = TABLE(
    {0, AT(cause), FIELD_NUMBER, .get = get_diagnosis_cause,
        JSON("cause", TEXT, "One of [these causes](consumer-lag.md#causes)")},
    {DERIVED(get_diagnosis_symptom),
        JSON("symptom", TEXT, "One of [these symptoms](consumer-lag.md#symptoms), or `null`")},
    {DERIVED(get_diagnosis_explanation), JSON("description", TEXT, "The cause with its evidence")},
    {DERIVED(get_diagnosis_remedy), JSON("remedy", TEXT, "A suggested action")},
    {DERIVED(get_diagnosis_client_id), JSON("client_id", TEXT, "The member at fault, if any")},
    {DERIVED(get_diagnosis_topic), JSON("topic", TEXT, "The topic of the worst partition, if any")},
    {DERIVED(get_diagnosis_partition), JSON("partition", ID, "That partition")},
    {0, AT(deletion_in_ms), FIELD_NUMBER, JSON("deletion_in_ms", DURATION,
        "For a problem: the time until retention can delete an unread record, or `null`")},
    {0, AT(offset), FIELD_NUMBER},
    {0, AT(member), FIELD_NUMBER},
    {0, AT(trigger), FIELD_NUMBER},
    {0, AT(count), FIELD_NUMBER},
    {0, AT(symptom_count), FIELD_NUMBER},
    {0, AT(duration_ms), FIELD_NUMBER},
    {0, AT(loop), FIELD_NUMBER},
    {0, AT(read_milli), FIELD_NUMBER},
    {0, AT(write_milli), FIELD_NUMBER},
    {0, AT(peer_read_milli), FIELD_NUMBER},
    {0, AT(needed_members), FIELD_NUMBER},
    {0, AT(needs_faster_members), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct model_offset /* Its parent is a model_group. */
GETTER(get_offset_lag,
       value_sampled_at(lag_in_offsets(at->parent, it), m, PARENT(model_group)->offsets_read_ms))
GETTER(get_offset_unread, totals_unread_records(it))
GETTER(get_offset_progress, progress_name(it->progress))
GETTER(get_offset_unconfirmed, PARENT(model_group)->offsets_unconfirmed)
GETTER(get_offset_below_log_start, model_below_log_start(it))
GETTER(get_offset_at_marker, model_at_marker(at->parent, it))
GETTER(get_offset_at_open_transaction, model_at_open_transaction(it))
GETTER(get_offset_transactional_id,
       model_at_open_transaction(it) ? model_backlog_of(it)->transactional_id : NULL)
GETTER(get_offset_redelivered, IF_DELIVERIES(it, it->deliveries->totals[DELIVERY_REPEATED]))
GETTER(get_offset_expired, IF_DELIVERIES(it, it->deliveries->totals[DELIVERY_EXPIRED]))
GETTER(get_offset_rejected, IF_DELIVERIES(it, it->deliveries->totals[DELIVERY_REJECTED]))
GETTER(get_offset_discarded, IF_DELIVERIES(it, it->deliveries->totals[DELIVERY_DISCARDED]))
struct field_table offset_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC, OUTPUT("topic", TEXT_OR_NONE, "topic", "The topic")},
    {2, AT(partition), FIELD_NUMBER, OUTPUT("partition", ID, "part", "The partition")},
    {3, AT(committed), FIELD_NUMBER, MODEL_UNKNOWN, OUTPUT("committed", COUNT, "committed",
        "The committed offset (a share group's start offset), or `null`")},
    {4, AT(commit_ms), FIELD_QUANTITY, MODEL_UNKNOWN,
        JSON("commit_ms", TIME, "The time of that commit. Apache Kafka does not report it")},
    {6, AT(end_offset), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("end_offset", COUNT, "end", "The high watermark when `committed` was read")},
    {DERIVED(get_offset_lag), JSON("lag", COUNT,
        "`end_offset` minus `committed`, but never negative. A share group's `lag` comes from "
        "the broker")},
    {10, AT(lag), FIELD_NUMBER, MODEL_UNKNOWN, OUTPUT("consumable_lag", COUNT, "lag",
        "`lag` without the deleted records, markers and aborted records before the next "
        "consumable record")},
    {DERIVED(get_offset_unread), JSON("unread_records", COUNT,
        "Only without a commit: the offsets in the log, which the group may all have to read")},
    {13, AT(lag_ms), FIELD_NUMBER, MODEL_UNKNOWN,
        OUTPUT("lag_ms", ESTIMATE, "behind", "The lag as a time")},
    {12, AT(rate_milli), FIELD_NUMBER, MODEL_UNKNOWN, OUTPUT("rate_milli", RECORD_RATE, "rec/s",
        "Consumption rate; `null` until two commits were seen")},
    {16, AT(progress), FIELD_BOUNDED, .max = MODEL_BEYOND_END, .get = get_offset_progress,
        JSON("progress", TEXT,
        "`ok`, `falls behind`, `rewound`, `stalled` (lag and a member, but [no commit for too "
        "long](guide.md#views)), `stopped` (lag and no member), `blocked` (by an open "
        "transaction), `below log start` or `beyond end` (committed past the log end)")},
    {DERIVED(get_offset_below_log_start),
        JSON("below_log_start", FLAG, "True if the next record has been deleted")},
    {DERIVED(get_offset_at_marker),
        JSON("at_marker", FLAG, "True if only transaction markers and aborted records remain")},
    {DERIVED(get_offset_at_open_transaction),
        JSON("at_open_transaction", FLAG, "True if an open transaction blocks the next record")},
    {DERIVED(get_offset_transactional_id), JSON("transactional_id", TEXT, "That transaction's id")},
    {17, AT(is_unsubscribed), FIELD_FLAG, JSON("unsubscribed", FLAG,
        "True if the group has members and none subscribes to the topic. Its totals omit it")},
    {21, AT(is_mirrored), FIELD_FLAG, JSON("mirrored", FLAG,
        "True if a mirror has committed the offset, and the topic is still a mirror topic")},
    {19, AT(deliveries), FIELD_OPTIONAL, .of = &deliveries_fields, JSON("deliveries", OBJECT,
        "Share groups only: what became of the delivered records; `null` on Apache Kafka")},
    {DERIVED(get_offset_unconfirmed), JSON("unconfirmed", FLAG,
        "The group's `offsets_unconfirmed`")},
    {DERIVED(get_offset_redelivered), COLUMN("redelivered", COUNT, "redelivered")},
    {DERIVED(get_offset_expired), COLUMN("expired", COUNT, "expired")},
    {DERIVED(get_offset_rejected), COLUMN("rejected", COUNT, "rejected")},
    {DERIVED(get_offset_discarded), COLUMN("discarded", COUNT, "discarded")},
    {20, AT(is_restoring), FIELD_FLAG},
    {5, AT(commit_interval_ms), FIELD_NUMBER},
    {0, AT(unchanged_ms), FIELD_NUMBER},
    {18, AT(write_milli), FIELD_NUMBER, MODEL_UNKNOWN},
    {7, AT(log_start_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {8, AT(stable_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {9, AT(ends_read_ms), FIELD_SAMPLE_TIME},
    {11, AT(member), FIELD_NUMBER, -1},
    {14, AT(lag_read), FIELD_FLAG},
    {15, AT(backlog), FIELD_OPTIONAL, .of = &backlog_fields},
    {0, AT(in_order_offset), FIELD_NUMBER, MODEL_UNKNOWN},
    {0, AT(earlier_finished), FIELD_NUMBER, MODEL_UNKNOWN},
    {0, AT(first_fetch_ms), FIELD_NUMBER},
    {0, AT(last_fetch_ms), FIELD_NUMBER},
    {0, AT(history), FIELD_OPTIONAL, .of = &history_fields},
);
#undef OWNER

#define OWNER struct model_group
GETTER(get_epoch, if_epochs(it, it->epoch))
GETTER(get_assigned_epoch, if_epochs(it, it->assigned_epoch))
GETTER(get_members_behind, if_epochs(it, it->members_behind))
GETTER(get_progress, progress_name(model_current_progress(m, it)))
GETTER(get_commit_interval, if_positive(it->commit_interval_ms))
GETTER(get_members, value_list(it->members, if_read(it->members_state, it->member_count)))
GETTER(get_offsets, value_list(it->offsets, if_read(it->offsets_state, it->offset_count)))
GETTER(get_subscribed_topics, list_subscriptions(at->arena, it))
GETTER(get_topology_epoch, it->topology != NULL ? it->topology->epoch : MODEL_NONE)
GETTER(get_subtopologies,
       streams_list(it, topology_of(it)->subtopologies, topology_of(it)->subtopology_count))
GETTER(get_tasks, streams_list(it, topology_of(it)->tasks, topology_of(it)->task_count))
GETTER(get_lag, value_read_at(totals_group_lag(it), m, it->offsets_read_ms))
GETTER(get_unread, totals_group_unread(it))
GETTER(get_rate, if_current(m, it, it->rate_milli))
GETTER(get_lag_ms,
       value_sum(if_current(m, it, it->lag_ms), value_is_complete(totals_group_lag(it))))
GETTER(get_eta,
       totals_group_lag(it).is_lower_bound ? MODEL_UNKNOWN : if_current(m, it, it->eta_ms))
struct field_table group_fields = TABLE(
    {1, AT(group), FIELD_NAME, HASHED("group"), OUTPUT("group", TEXT, "group", "The group's id")},
    {2, AT(state), FIELD_TEXT, PUBLIC, OUTPUT("state", TEXT, "state", "Its state")},
    {3, AT(type), FIELD_TEXT, PUBLIC, OUTPUT("type", TEXT, "type", "Its type")},
    {4, AT(protocol), FIELD_TEXT, PUBLIC,
        OUTPUT("protocol", TEXT, "protocol", "Its assignment protocol")},
    {5, AT(epoch), FIELD_NUMBER, .get = get_epoch,
        JSON("epoch", ID, "The group epoch; `null` in classic groups, like the next two")},
    {6, AT(assigned_epoch), FIELD_NUMBER, .get = get_assigned_epoch,
        JSON("assigned_epoch", ID, "The assignment epoch")},
    {7, AT(members_behind), FIELD_BOUNDED, .max = INT32_MAX, .get = get_members_behind,
        JSON("members_behind", COUNT, "Members that are still reconciling")},
    {8, AT(coordinator), FIELD_NUMBER, MODEL_NO_BROKER,
        OUTPUT("coordinator", BROKER, "coordinator", "The coordinator")},
    {20, AT(progress), FIELD_BOUNDED, .max = MODEL_NOT_READY, .get = get_progress,
        JSON("progress", TEXT, "The worst `progress` of any partition, or `not ready`")},
    {0, AT(diagnosis), FIELD_OPTIONAL, .of = &diagnosis_fields, JSON("diagnosis", OBJECT,
        "[Why the group is behind](consumer-lag.md), or `null`")},
    {DERIVED(get_lag), OUTPUT("lag", COUNT, "lag",
        "The sum of `consumable_lag`; a lower bound if a partition has records but no commit")},
    {DERIVED(get_unread), OUTPUT("unread_records", COUNT, "no commit",
        "The sum over all partitions of its topics, including those that `offsets` lacks")},
    {21, AT(commit_interval_ms), FIELD_QUANTITY, .get = get_commit_interval,
        JSON("commit_interval_ms", DURATION,
        "The longest recent time between two commits, or `null` if it is not known yet")},
    {0, AT(in_outage), FIELD_FLAG, JSON("blocked_by_outage", FLAG,
        "True if a partition that the members consume or commit to is unavailable")},
    /* Earlier releases recorded manager_name with the tag 28. */
    {0, AT(manager), FIELD_BYTES},
    {0, AT(manager_name), FIELD_TEXT},
    {0, ARRAY(facts), FIELD_FACTS},
    {24, AT(muted), FIELD_FLAG,
        JSON("muted", FLAG, "True after `group mute`, which prints `{group, muted}`")},
    {14, LIST(members, member_count), .of = &member_fields, .get = get_members,
        OUTPUT("members", LIST, "members", "The members")},
    {15, LIST(offsets, offset_count), .of = &offset_fields, .get = get_offsets,
        JSON("offsets", LIST,
        "One element per partition that has a committed offset or an assigned member")},
    {27, AT(obstacle), FIELD_OPTIONAL, .of = &obstacle_fields, JSON("not_ready", OBJECT,
        "Why the members [get no work](guide.md#share-and-streams-groups), or `null`")},
    {29, AT(activity), FIELD_OPTIONAL, .of = &activity_fields,
        JSON("activity", OBJECT, "Its recent rebalances and refused writes, or `null`")},
    {25, LIST(subscriptions, subscription_count), .of = &subscription_fields,
        .get = get_subscribed_topics,
        JSON("subscribed_topics", VALUES, "Share groups only: the topics of all members")},
    {DERIVED(sum_deliveries), .of = &deliveries_fields, JSON("deliveries", OBJECT,
        "Share groups only: the sum over `offsets`; `null` unless all of them are known")},
    {DERIVED(get_topology_epoch),
        JSON("topology_epoch", ID, "Streams groups only: the topology's epoch")},
    {DERIVED(get_subtopologies), .of = &subtopology_fields,
        JSON("subtopologies", LIST, "Streams groups only")},
    {DERIVED(get_tasks), .of = &task_fields, JSON("tasks", LIST, "Streams groups only")},
    {30, AT(restore), FIELD_OPTIONAL, .of = &state_restore_fields, JSON("restore", OBJECT,
        "Streams groups only: how far it has [restored its state](consumer-lag.md#streams-groups), "
        "or `null`")},
    {16, AT(rate_milli), FIELD_NUMBER, MODEL_UNKNOWN, .get = get_rate,
        OUTPUT("rate_milli", RECORD_RATE, "rec/s", "Its consumption rate")},
    {17, AT(lag_ms), FIELD_NUMBER, MODEL_UNKNOWN, .get = get_lag_ms,
        OUTPUT("lag_ms", ESTIMATE, "behind", "The largest `lag_ms` of its partitions")},
    {18, AT(eta_ms), FIELD_NUMBER, MODEL_UNKNOWN, .get = get_eta,
        OUTPUT("eta_ms", ESTIMATE, "ETA", "The time until it has caught up")},
    {31, AT(offsets_unconfirmed), FIELD_FLAG, JSON("offsets_unconfirmed", FLAG,
        "True if the offsets and the lag [may be outdated](consumer-lag.md#unconfirmed-offsets)")},
    {9, AT(members_state), FIELD_BOUNDED, .max = MODEL_UNAUTHORIZED},
    {10, AT(offsets_state), FIELD_BOUNDED, .max = MODEL_UNAUTHORIZED},
    {11, AT(members_read_ms), FIELD_TIME},
    {12, AT(offsets_read_ms), FIELD_TIME},
    {13, AT(error), FIELD_TEXT},
    {19, AT(lag_trend), FIELD_BOUNDED, .max = MODEL_SHRINKING},
    {22, AT(waiting_ms), FIELD_QUANTITY},
    {23, AT(may_be_stalled), FIELD_FLAG},
    {26, AT(topology), FIELD_OPTIONAL, .of = &topology_fields},
    {0, AT(lag_history), FIELD_OPTIONAL, .of = &lag_history_fields},
    {0, AT(backlog), FIELD_NUMBER, MODEL_UNKNOWN},
    {0, AT(recent_lags), FIELD_STRUCT, .of = &sparkline_fields},
    {0, AT(reporter), FIELD_NUMBER, MODEL_NO_BROKER},
    {0, AT(offsets_partition), FIELD_NUMBER},
    {0, AT(membership_version), FIELD_NUMBER},
    {0, AT(members_changed), FIELD_FLAG},
    {0, AT(unassigned_records), FIELD_NUMBER},
    {0, AT(is_simple), FIELD_FLAG},
    {0, AT(lacks_eta), FIELD_FLAG},
    {0, AT(outsider_fetch_ms), FIELD_TIME},
    {0, AT(outage_ms), FIELD_TIME},
);
#undef OWNER
/* clang-format on */
