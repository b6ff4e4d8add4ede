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
#include "console/core/snapshot/groups/offset_jump.h"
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
    struct field_value topics = value_number(
        group_type_of(g)->has_share_state ? model_if_read(g->members_state, 0) : MODEL_NONE);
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

/* clang-format off */
#define OWNER struct model_member /* Its parent is a model_group. */
GETTER(get_member_address, client_host_text(it->host))
GETTER(get_member_epoch, if_epochs(at->parent, it->epoch))
GETTER(get_member_awaited, group_activity_of(at->parent)->is_reported
       ? it->is_awaited : if_epochs(at->parent, group_waits_for(at->parent, it)))
struct field_table member_fields = STORED_TABLE(
    {AT(member_id), OUTPUT("member_id", TEXT, "member", "The member id")},
    {AT(instance_id),
        OUTPUT("instance_id", TEXT_OR_NONE, "instance", "`null` unless the member is static")},
    {AT(client_id), JSON("client_id", TEXT, "Its client id")},
    {AT(host), JSON("host", TEXT, "Its host")},
    {DERIVED(get_member_address), COLUMN("address", TEXT, "host")},
    {AT(epoch), .get = get_member_epoch,
        OUTPUT("epoch", ID, "epoch", "The member epoch; `null` in classic groups")},
    {DERIVED(get_member_awaited), JSON("awaited", FLAG,
        "True if a rebalance waits for the member; `null` in classic groups on Apache Kafka")},
    {AT(process_id),
        OUTPUT("process_id", TEXT, "process", "Streams groups only: the member's process")},
    {AT(endpoint), OUTPUT("endpoint", TEXT_OR_NONE, "endpoint",
        "Streams groups only: its `application.server`")},
    {AT(partitions), OUTPUT("partitions", LIST, "parts", "Its assignment")},
);
#undef OWNER

#define OWNER struct rebalance_trigger
GETTER(get_trigger_kind, trigger_kind_name(it->kind))
GETTER(get_trigger_timeout, if_positive(it->rebalance_timeout_ms))
static struct field_table trigger_fields = STORED_TABLE(
    {AT(kind), .get = get_trigger_kind,
        JSON("kind", TEXT, "`joined`, `rejoined`, `topics changed`, `other`, or a departure: "
        "`left`, `session timeout` or `rebalance timeout`")},
    {AT(at_ms), JSON("at_ms", TIME_OR_0, "When it happened")},
    {AT(member_id), JSON("member_id", TEXT, "The member; empty if there is none")},
    {AT(client_id), JSON("client_id", TEXT, "Its client id")},
    {AT(host), JSON("host", TEXT, "Its host")},
    {AT(reason), JSON("reason", TEXT, "The client's reason (KIP-800), or empty")},
    {AT(joined_ms), JSON("joined_ms", TIME_OR_0, "When a departed member joined")},
    {AT(returned_ms), JSON("returned_ms", TIME_OR_0, "When it joined again without a restart")},
    {AT(rebalance_timeout_ms), .get = get_trigger_timeout,
        JSON("rebalance_timeout_ms", DURATION, "Its `max.poll.interval.ms`")},
);
#undef OWNER

#define OWNER struct group_activity
GETTER(get_refused_error, it->refused_ms != 0 ? kafka_error_name(it->refused_error) : NULL)
GETTER(get_refused_bytes, if_positive(it->refused_bytes))
static struct field_table activity_fields = STORED_TABLE(
    {AT(is_reported), JSON("reported", FLAG,
        "False if the console has only compared its own snapshots, as on Apache Kafka")},
    {AT(rebalance_count), JSON("rebalances", COUNT,
        "Since the coordinator loaded the group, or the console first saw it")},
    {AT(waiting_since_ms),
        JSON("waiting_since_ms", TIME_OR_0, "Since when a rebalance has waited for a member")},
    {AT(empty_since_ms), JSON("empty_since_ms", TIME_OR_0, "When the last member left")},
    {AT(triggers),
        JSON("triggers", LIST, "The last 8 departures and 8 other triggers, oldest first")},
    {AT(refused_ms), JSON("refused_ms", TIME_OR_0,
        "When the coordinator's write was refused, unless one of its kind has succeeded since")},
    {AT(refused_commit), JSON("refused_commit", FLAG, "True if that write was an offset commit")},
    {AT(refused_error), .get = get_refused_error, JSON("refused_error", TEXT, "Its error")},
    {AT(refused_bytes), .get = get_refused_bytes,
        JSON("refused_bytes", BYTES, "Its size, which may be an estimate")},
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
static struct field_table deliveries_fields = STORED_TABLE(
    {AT(totals), .get = get_delivery_totals, JSON("totals", MAP,
        "Records by [event](share-groups.md#failing-workers): `delivered`, `redelivered`, "
        "`accepted`, `rejected`, `released`, `expired`, `abandoned` and `discarded`")},
    {AT(recent), .get = get_recent_deliveries,
        JSON("recent", MAP, "The same since `recent_since_ms`")},
    {AT(recent_since_ms), JSON("recent_since_ms", TIME_OR_0, "Usually one or two minutes ago")},
    {AT(last_ms), .get = get_delivery_times,
        JSON("last_ms", MAP, "The Unix time of each event's last occurrence, or `null`")},
    {AT(discarded_offset),
        JSON("discarded_offset", ID, "Only for a partition: the last discarded record")},
    {AT(count_limit), .get = get_delivery_limit,
        JSON("delivery_count_limit", COUNT, "The group's limit at the last event")},
    {AT(lock_ms), .get = get_lock_duration,
        JSON("lock_duration_ms", DURATION, "Likewise, the duration of a lock")},
    {AT(has_dead_letters),
        JSON("has_dead_letters", FLAG, "Likewise, true if it had a dead-letter topic")},
    {AT(acquired_count), JSON("acquired", COUNT, "The records that members hold now")},
    {AT(oldest_offset), JSON("oldest_offset", ID,
        "Only for a partition: the oldest record that was delivered and is not finished")},
    {AT(oldest_ms),
        JSON("oldest_delivered_ms", TIME_OR_0, "When the present leader first delivered it")},
    {AT(oldest_delivery_count), .get = get_oldest_deliveries,
        JSON("oldest_delivery_count", COUNT, "Its deliveries")},
    {AT(oldest_lock), .get = get_oldest_state,
        JSON("oldest_state", TEXT, "`available`, `locked`, or `renewed` if its lock was renewed")},
);
#undef OWNER

#define OWNER struct topology_topic
GETTER(get_topology_topic_role, topology_topic_role_name(it->role))
GETTER(get_topology_topic_partitions, if_positive(topology_partition_count(m, it->name)))
GETTER(get_topology_topic_required_partitions, if_positive(it->required))
struct field_table topology_topic_fields = STORED_TABLE(
    {AT(name), OUTPUT("topic", TEXT, "topic", "The topic")},
    {AT(role), .get = get_topology_topic_role,
        OUTPUT("role", TEXT, "role",
        "`source`, `repartition source`, `repartition sink` or `changelog`")},
    {DERIVED(get_topology_topic_partitions), OUTPUT("partitions", COUNT, "parts",
        "Partition count; `null` if the topic does not exist")},
    {AT(required),
        .get = get_topology_topic_required_partitions,
        JSON("required_partitions", COUNT, "The count that the topology requires")},
);
#undef OWNER

struct field_table subtopology_fields = STORED_STRUCT(subtopology);

#define OWNER struct model_task /* Its parent is a model_group. */
GETTER(get_task_role, topology_task_role_name(it->role))
GETTER(get_task_lag, topology_task_lag(at->parent, it))
GETTER(get_task_state_lag, topology_changelog_lag(it))
struct field_table task_fields = STORED_TABLE(
    {AT(subtopology), JSON("subtopology", ID, "An index into `subtopologies`")},
    {AT(partition), JSON("partition", ID, "The partition")},
    {AT(role), .get = get_task_role,
        OUTPUT("role", TEXT, "role", "`active`, `standby` or `warm-up`")},
    {AT(member), JSON("member", ID, "An index into `members`")},
    {DERIVED(get_task_lag), .is_exact_in_json = true,
        OUTPUT("lag", COUNT, "lag", "The lag on its input partitions")},
    {DERIVED(get_task_state_lag),
        OUTPUT("state_lag", COUNT, "state lag", "The lag on its changelogs")},
);
#undef OWNER

#define OWNER struct group_obstacle
GETTER(get_obstacle_reason, group_obstacle_name(it))
GETTER(get_obstacle_topic, it->topic[0] != '\0' ? it->topic : NULL)
GETTER(get_obstacle_explanation, group_obstacle_describe(it, arena_alloc(at->arena, TEXT_MAX)))
GETTER(get_obstacle_remedy, group_obstacle_remedy(it))
static struct field_table obstacle_fields = STORED_TABLE(
    {AT(kind), .get = get_obstacle_reason, JSON("reason", TEXT, "The kind of obstacle")},
    {AT(topic), .get = get_obstacle_topic, JSON("topic", TEXT, "The topic, if any")},
    {DERIVED(get_obstacle_explanation), JSON("description", TEXT, "The problem")},
    {DERIVED(get_obstacle_remedy), JSON("remedy", TEXT, "A suggested action")},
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
static struct field_table diagnosis_fields = STORED_TABLE(
    {AT(cause), .get = get_diagnosis_cause,
        JSON("cause", TEXT, "One of [these causes](groups.md#causes)")},
    {DERIVED(get_diagnosis_symptom),
        JSON("symptom", TEXT, "One of [these symptoms](groups.md#symptoms), or `null`")},
    {DERIVED(get_diagnosis_explanation), JSON("description", TEXT, "The cause with its evidence")},
    {DERIVED(get_diagnosis_remedy), JSON("remedy", TEXT, "A suggested action")},
    {DERIVED(get_diagnosis_client_id), JSON("client_id", TEXT, "The member at fault, if any")},
    {DERIVED(get_diagnosis_topic), JSON("topic", TEXT, "The topic of the worst partition, if any")},
    {DERIVED(get_diagnosis_partition), JSON("partition", ID, "That partition")},
    {AT(deletion_in_ms), JSON("deletion_in_ms", DURATION,
        "For a problem: the time until retention can delete an unread record, or `null`")},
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
struct field_table offset_fields = STORED_TABLE(
    {AT(topic), OUTPUT("topic", TEXT_OR_NONE, "topic", "The topic")},
    {AT(partition), OUTPUT("partition", ID, "part", "The partition")},
    {AT(committed), OUTPUT("committed", COUNT, "committed",
        "The committed offset (a share group's start offset), or `null`")},
    {AT(commit_ms),
        JSON("commit_ms", TIME, "The time of that commit. Apache Kafka does not report it")},
    {AT(end_offset),
        OUTPUT("end_offset", COUNT, "end", "The high watermark when `committed` was read")},
    {DERIVED(get_offset_lag), JSON("lag", COUNT,
        "`end_offset` minus `committed`, but never negative. A share group's `lag` comes from "
        "the broker")},
    {AT(lag), OUTPUT("consumable_lag", COUNT, "lag",
        "`lag` without the deleted records, markers and aborted records before the next "
        "consumable record")},
    {DERIVED(get_offset_unread), JSON("unread_records", COUNT,
        "Only without a commit: the offsets in the log, which the group may all have to read")},
    {AT(lag_ms), OUTPUT("lag_ms", ESTIMATE, "behind", "The lag as a time")},
    {AT(rate_milli), OUTPUT("rate_milli", RECORD_RATE, "rec/s",
        "Consumption rate; `null` until two commits were seen")},
    {AT(progress), .get = get_offset_progress,
        JSON("progress", TEXT,
        "`ok`, `falls behind`, `rewound`, `stalled` (lag and a member, but [no commit for too "
        "long](groups.md#seeing-the-lag)), `stopped` (lag and no member), `blocked` (by an open "
        "transaction), `below log start` or `beyond end` (committed past the log end)")},
    {DERIVED(get_offset_below_log_start),
        JSON("below_log_start", FLAG, "True if the next record has been deleted")},
    {DERIVED(get_offset_at_marker),
        JSON("at_marker", FLAG, "True if only transaction markers and aborted records remain")},
    {DERIVED(get_offset_at_open_transaction),
        JSON("at_open_transaction", FLAG, "True if an open transaction blocks the next record")},
    {DERIVED(get_offset_transactional_id), JSON("transactional_id", TEXT, "That transaction's id")},
    {AT(is_unsubscribed), JSON("unsubscribed", FLAG,
        "True if the group has members and none subscribes to the topic. Its totals omit it")},
    {AT(is_mirrored), JSON("mirrored", FLAG,
        "True if a mirror has committed the offset, and the topic is still a mirror topic")},
    {AT(deliveries), JSON("deliveries", OBJECT,
        "Share groups only: what became of the delivered records; `null` on Apache Kafka")},
    {DERIVED(get_offset_unconfirmed), JSON("unconfirmed", FLAG,
        "The group's `offsets_unconfirmed`")},
    {AT(jump), JSON("jump", OBJECT,
        "Set if its member has gone back to before `committed`, and has not committed since")},
    {DERIVED(get_offset_redelivered), COLUMN("redelivered", COUNT, "redelivered")},
    {DERIVED(get_offset_expired), COLUMN("expired", COUNT, "expired")},
    {DERIVED(get_offset_rejected), COLUMN("rejected", COUNT, "rejected")},
    {DERIVED(get_offset_discarded), COLUMN("discarded", COUNT, "discarded")},
);
#undef OWNER

#define OWNER struct model_group
GETTER(get_epoch, if_epochs(it, it->epoch))
GETTER(get_assigned_epoch, if_epochs(it, it->assigned_epoch))
GETTER(get_members_behind, if_epochs(it, it->members_behind))
GETTER(get_progress, progress_name(model_current_progress(m, it)))
GETTER(get_commit_interval, if_positive(it->commit_interval_ms))
GETTER(get_members, value_list(it->members, model_if_read(it->members_state, it->member_count)))
GETTER(get_offsets, value_list(it->offsets, model_if_read(it->offsets_state, it->offset_count)))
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
struct field_table group_fields = STORED_TABLE(
    {AT(group), OUTPUT("group", TEXT, "group", "The group's id")},
    {AT(state), OUTPUT("state", TEXT, "state", "Its state")},
    {AT(type), OUTPUT("type", TEXT, "type", "Its type")},
    {AT(protocol), OUTPUT("protocol", TEXT, "protocol", "Its assignment protocol")},
    {AT(epoch), .get = get_epoch,
        JSON("epoch", ID, "The group epoch; `null` in classic groups, like the next two")},
    {AT(assigned_epoch), .get = get_assigned_epoch,
        JSON("assigned_epoch", ID, "The assignment epoch")},
    {AT(members_behind), .get = get_members_behind,
        JSON("members_behind", COUNT, "Members that are still reconciling")},
    {AT(coordinator), OUTPUT("coordinator", BROKER, "coordinator", "The coordinator")},
    {AT(progress), .get = get_progress,
        JSON("progress", TEXT, "The worst `progress` of any partition, or `not ready`")},
    {AT(diagnosis), JSON("diagnosis", OBJECT,
        "[Why the group is behind](groups.md), or `null`")},
    {DERIVED(get_lag), OUTPUT("lag", COUNT, "lag",
        "The sum of `consumable_lag`; a lower bound if a partition has records but no commit")},
    {DERIVED(get_unread), OUTPUT("unread_records", COUNT, "no commit",
        "The sum over all partitions of its topics, including those that `offsets` lacks")},
    {AT(commit_interval_ms), .get = get_commit_interval,
        JSON("commit_interval_ms", DURATION,
        "The longest recent time between two commits, or `null` if it is not known yet")},
    {AT(in_outage), JSON("blocked_by_outage", FLAG,
        "True if a partition that the members consume or commit to is unavailable")},
    {AT(muted), JSON("muted", FLAG, "True after `group mute`")},
    {AT(members), .get = get_members, OUTPUT("members", LIST, "members", "The members")},
    {AT(offsets), .get = get_offsets,
        JSON("offsets", LIST,
        "One element per partition that has a committed offset or an assigned member")},
    {AT(obstacle), JSON("not_ready", OBJECT,
        "Why the members [get no work](groups.md#a-group-that-is-not-ready), or `null`")},
    {AT(activity), JSON("activity", OBJECT, "Its recent rebalances and refused writes, or `null`")},
    {AT(subscriptions),
        .get = get_subscribed_topics,
        JSON("subscribed_topics", VALUES, "Share groups only: the topics of all members")},
    {DERIVED(sum_deliveries), .of = &deliveries_fields, JSON("deliveries", OBJECT,
        "Share groups only: the sum over `offsets`; `null` unless all of them are known")},
    {DERIVED(get_topology_epoch),
        JSON("topology_epoch", ID, "Streams groups only: the topology's epoch")},
    {DERIVED(get_subtopologies), .of = &subtopology_fields,
        JSON("subtopologies", LIST, "Streams groups only")},
    {DERIVED(get_tasks), .of = &task_fields, JSON("tasks", LIST, "Streams groups only")},
    {AT(restore), JSON("restore", OBJECT,
        "Streams groups only: how far it has [restored its state](groups.md#streams-groups), "
        "or `null`")},
    {AT(rate_milli), .get = get_rate,
        OUTPUT("rate_milli", RECORD_RATE, "rec/s", "Its consumption rate")},
    {AT(lag_ms), .get = get_lag_ms,
        OUTPUT("lag_ms", ESTIMATE, "behind", "The largest `lag_ms` of its partitions")},
    {AT(eta_ms), .get = get_eta,
        OUTPUT("eta_ms", ESTIMATE, "ETA", "The time until it has caught up")},
    {AT(offsets_unconfirmed), JSON("offsets_unconfirmed", FLAG,
        "True if the offsets and the lag [may be outdated](groups.md#unconfirmed-offsets)")},
);
#undef OWNER
/* clang-format on */
