/* Applies responses about brokers, topics, partitions, offsets and the metadata quorum. */

#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/describe_quorum.h"
#include "common/wire/messages/describe_topic_partitions.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/list_partition_reassignments.h"
#include "common/wire/messages/metadata.h"
#include "console/base/text_format.h"
#include "console/client/response_limits.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/shared_topics.h"
#include "console/core/snapshot/storage/tiering.h"

bool is_authorization_error(enum kafka_error error_code)
{
    return error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED ||
           error_code == KAFKA_GROUP_AUTHORIZATION_FAILED ||
           error_code == KAFKA_CLUSTER_AUTHORIZATION_FAILED ||
           error_code == KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
}

void apply_part_status(struct model *draft, enum model_part_id part, const char *what,
                       enum kafka_error error_code, int64_t now_ms)
{
    struct model_part *p = &draft->parts[part];
    ASSERT(!draft->frozen && part < MODEL_PART_COUNT);
    p->is_unsupported = false;
    if (error_code == KAFKA_NONE) {
        p->state = MODEL_READ;
        p->read_ms = now_ms;
        p->error = NULL;
        /* Update the timestamp even if the system clock has moved backwards, or fresh data would
         * look old. */
        draft->taken_ms = now_ms;
        return;
    }
    p->state = is_authorization_error(error_code) ? MODEL_UNAUTHORIZED : MODEL_FAILED;
    p->error = arena_printf(&draft->arena, "%s: %s", what, kafka_error_name(error_code));
}

/* The initial value of model_replica.added. */
enum { ADDED_LISTINGS = 4 };

/* Clears the adding and removing flags of all replicas, and counts down their `added` values. */
static void clear_reassignments(struct model *draft)
{
    FOR_EACH_PARTITION(p, draft) {
        FOR_EACH_MUTABLE(r, p->replicas, p->replica_count) {
            r->added = (uint8_t)(r->adding ? ADDED_LISTINGS - 1 : MAX(r->added - 1, 0));
            r->adding = r->removing = false;
        }
    }
}

void apply_reassignments(struct model *draft, const struct list_partition_reassignments_response *r,
                         int64_t now_ms)
{
    apply_part_status(draft, MODEL_REASSIGNMENTS, "ListPartitionReassignments", r->error_code,
                      now_ms);
    if (r->error_code != KAFKA_NONE) {
        return;
    }
    clear_reassignments(draft);
    FOR_EACH_ITEM(t, r->topics) {
        const struct model_topic *topic = untrusted_find_topic(draft, t->name);
        FOR_EACH(from, t->partitions.items, topic == NULL ? 0 : t->partitions.count) {
            struct model_partition *p = model_partition_of(topic, from->partition_index);
            for (int k = 0; p != NULL && k < p->replica_count; k++) {
                struct model_replica *replica = &p->replicas[k];
                replica->adding = ARRAY_CONTAINS(from->adding_replicas.items,
                                                 from->adding_replicas.count, replica->broker);
                replica->removing = ARRAY_CONTAINS(from->removing_replicas.items,
                                                   from->removing_replicas.count, replica->broker);
            }
        }
    }
}

void apply_eligible_leaders(struct model *draft, const struct describe_topic_partitions_response *r)
{
    FOR_EACH_ITEM(t, r->topics) {
        const struct model_topic *topic = untrusted_find_topic(draft, t->name);
        FOR_EACH(from, t->partitions.items, topic == NULL ? 0 : t->partitions.count) {
            struct model_partition *p = model_partition_of(topic, from->partition_index);
            for (int k = 0; p != NULL && k < p->replica_count; k++) {
                p->replicas[k].eligible =
                    ARRAY_CONTAINS(from->eligible_leader_replicas.items,
                                   from->eligible_leader_replicas.count, p->replicas[k].broker);
            }
        }
    }
}

/* Keeps everything that Metadata does not report. Both partitions belong to the same arena. */
static void keep_samples(struct model_partition *p, const struct model_partition *old)
{
    if (old == NULL) {
        return;
    }
    const struct model_partition listed = *p;
    *p = *old;
    p->topic = listed.topic;
    p->leader = listed.leader;
    p->leader_epoch = listed.leader_epoch;
    p->replicas = listed.replicas;
    p->replica_count = listed.replica_count;
    FOR_EACH_MUTABLE(r, p->replicas, p->replica_count) {
        const struct model_replica *previous = model_find_replica(old, r->broker);
        if (previous != NULL) {
            const struct model_replica state = *r;
            *r = *previous;
            r->in_sync = state.in_sync;
            r->offline = state.offline;
        } else if (old->replica_count > 0) {
            /* Only a reassignment adds a replica, and a short one ends before it is ever listed. */
            r->added = ADDED_LISTINGS;
        }
    }
}

static bool same_replicas(const struct model_partition *p,
                          const struct metadata_response_partition *from)
{
    return p->replica_count == from->replica_nodes.count &&
           FIND_INDEX(i, p->replica_count, p->replicas[i].broker != from->replica_nodes.items[i]) <
               0;
}

static void read_partition(struct model *draft, struct model_partition *p,
                           const struct metadata_response_partition *from)
{
    p->partition = from->partition_index;
    p->leader = from->leader_id < 0 ? MODEL_NO_BROKER : from->leader_id;
    p->leader_epoch = model_or_unknown(from->leader_epoch);
    if (!same_replicas(p, from)) {
        const struct model_partition before = *p;
        int32_t count = MAX(from->replica_nodes.count, 0);
        struct model_replica *r = model_set_replicas(draft, p, count);
        p->replica_count = 0;
        for (int32_t i = 0; i < count; i++) {
            /* Plans rely on each broker appearing once. */
            if (!ARRAY_CONTAINS(from->replica_nodes.items, i, from->replica_nodes.items[i])) {
                r[p->replica_count++].broker = from->replica_nodes.items[i];
            }
        }
        keep_samples(p, &before);
    }
    FOR_EACH_MUTABLE(r, p->replicas, p->replica_count) {
        r->in_sync = ARRAY_CONTAINS(from->isr_nodes.items, from->isr_nodes.count, r->broker);
        r->eligible = r->eligible && !r->in_sync;
        r->offline =
            ARRAY_CONTAINS(from->offline_replicas.items, from->offline_replicas.count, r->broker);
    }
}

/* Updates a topic's partitions in place, to avoid reallocating them on every poll. Returns false if
 * the topic is new or its set of partitions has changed. */
static bool update_in_place(struct model *draft, struct model_topic *t,
                            const struct model_topic *previous,
                            const struct metadata_response_topic *from)
{
    if (previous == NULL || previous->partition_count != from->partitions.count) {
        return false;
    }
    t->partitions = previous->partitions;
    t->partition_count = previous->partition_count;
    for (int32_t i = 0; i < from->partitions.count; i++) {
        if (t->partitions[i].partition != i || from->partitions.items[i].partition_index < 0 ||
            from->partitions.items[i].partition_index >= t->partition_count) {
            return false;
        }
    }
    for (int32_t i = 0; i < from->partitions.count; i++) {
        struct model_partition *p = &t->partitions[from->partitions.items[i].partition_index];
        p->topic = t;
        read_partition(draft, p, &from->partitions.items[i]);
    }
    return true;
}

static void read_topic(struct model *draft, struct model_topic *t, const struct model *old,
                       const struct metadata_response_topic *from)
{
    char *name = wire_str_dup(&draft->arena, from->name);
    const struct model_topic *previous = model_find_topic(old, name);
    /* A different topic id means that the topic was recreated, so the old data does not apply. */
    previous = previous != NULL && uuid_equal(&previous->id, &from->topic_id) ? previous : NULL;
    if (previous != NULL) {
        *t = *previous; /* It belongs to the same arena, and has all that Metadata lacks. */
        t->error = NULL;
        t->denied = t->is_idle = false;
        t->unsafe_cleanup = 0;
    }
    t->name = name;
    t->id = from->topic_id;
    t->internal = from->is_internal || strcmp(name, TIERING_METADATA_TOPIC) == 0;
    if (from->error_code != KAFKA_NONE) {
        t->denied = is_authorization_error(from->error_code);
        t->error = kafka_error_name(from->error_code);
    }
    if (update_in_place(draft, t, previous, from)) {
        return;
    }
    int32_t count = MAX(from->partitions.count, 0);
    struct model_partition *p = model_set_partitions(draft, t, count);
    for (int32_t i = 0; i < count; i++) {
        read_partition(draft, &p[i], &from->partitions.items[i]);
        if (previous != NULL) {
            keep_samples(&p[i], model_find_partition(old, t->name, p[i].partition));
        }
    }
}

/* Sorted and distinct broker ids. */
struct ids {
    int32_t *items;
    size_t count;
    size_t capacity;
};

/* A response has a limited number of brokers, but its replica lists can name any number.
 * They can also have -1 for "no broker". */
static void add_id(struct ids *ids, int32_t id)
{
    size_t at = BISECT(i, ids->count, ids->items[i] < id);
    bool is_new = at == ids->count || ids->items[at] != id;
    if (is_new && id >= 0 && ids->count < 2 * (size_t)response_limits_default.nodes) {
        *MEM_INSERT(ids->items, ids->count, ids->capacity, at) = id;
    }
}

/* Rebuilds the broker list, including fenced brokers and those that appear only in replica
 * lists. */
static void read_brokers(struct model *draft, const struct model *old,
                         const struct metadata_response *r)
{
    struct ids ids = {0};
    for (int32_t i = 0; i < r->brokers.count; i++) {
        add_id(&ids, r->brokers.items[i].node_id);
    }
    FOR_EACH_PARTITION(p, draft) {
        for (int k = 0; k < p->replica_count; k++) {
            add_id(&ids, p->replicas[k].broker);
        }
    }
    for (int i = 0; i < old->broker_count; i++) {
        if (old->brokers[i].fenced) {
            add_id(&ids, old->brokers[i].id);
        }
    }
    struct model_broker *b = model_set_brokers(draft, (int)ids.count);
    for (size_t i = 0; i < ids.count; i++) {
        const struct model_broker *previous = model_find_broker(old, ids.items[i]);
        if (previous != NULL) {
            b[i] = *previous;
        }
        b[i].id = ids.items[i];
        /* A broker that was down may have restarted, so forget that it was unresponsive. */
        b[i].unresponsive_since_ms = b[i].alive ? b[i].unresponsive_since_ms : 0;
        b[i].alive = false;
    }
    mem_free(ids.items);
}

/* Every ISR member has reached the high watermark. If a member's last known log end offset is
 * lower, it is out of date, so raise it to the high watermark. */
static void raise_isr_end_offsets(struct model *draft)
{
    FOR_EACH_PARTITION(p, draft) {
        FOR_EACH_MUTABLE(r, p->replicas, p->replica_count) {
            bool is_exact = r->reported && model_partition_is_reported(p);
            if (r->in_sync && !is_exact && model_known(r->end_offset) &&
                r->end_offset < p->high_watermark) {
                r->end_offset = p->high_watermark;
                r->end_is_lower_bound = true;
            }
        }
    }
}

/* Returns the only follower that can be keeping the high watermark below the leader's log end, or
 * NULL. The other ISR members were beyond the high watermark before it was read. */
static struct model_replica *high_watermark_holder(const struct model_partition *p)
{
    const struct model_replica *leader = model_find_replica(p, p->leader);
    struct model_replica *holder = NULL;
    if (leader == NULL || !model_known(p->high_watermark) ||
        p->high_watermark >= leader->end_offset || p->sampled_ms < leader->sampled_ms ||
        model_partition_fault(p) >= MODEL_UNDER_MIN_ISR) {
        return NULL;
    }
    FOR_EACH_MUTABLE(r, p->replicas, p->replica_count) {
        if (r->in_sync && r->end_offset <= p->high_watermark) {
            if (holder != NULL) {
                return NULL;
            }
            holder = r;
        }
    }
    return holder != NULL && holder->sampled_ms < leader->sampled_ms ? holder : NULL;
}

void apply_high_watermark_holders(struct model *draft)
{
    for (int i = 0; i < draft->topic_count; i++) {
        FOR_EACH(p, draft->topics[i].partitions, model_active_count(&draft->topics[i])) {
            struct model_replica *r =
                model_partition_is_reported(p) ? NULL : high_watermark_holder(p);
            if (r != NULL) {
                r->end_offset = p->high_watermark;
                r->end_is_lower_bound = false;
                r->sampled_ms = p->sampled_ms;
            }
        }
    }
}

static void forget_deleted_configs(struct model *draft, const struct model *old)
{
    int kept = 0;
    for (int i = 0; i < draft->settings_count; i++) {
        const char *topic = draft->settings[i].topic;
        if (topic == NULL || model_find_topic(draft, topic) != NULL ||
            model_find_topic(old, topic) == NULL) {
            draft->settings[kept++] = draft->settings[i];
        }
    }
    draft->settings_count = kept;
}

DEFINE_ORDER(by_topic_name, struct metadata_response_topic,
             a->name.size > 0 && b->name.size > 0
                 ? memcmp(a->name.data, b->name.data, (size_t)MIN(a->name.size, b->name.size))
                 : 0,
             COMPARE(a->name.size, b->name.size));

void apply_metadata(struct model *draft, const struct metadata_response *r, int64_t now_ms)
{
    const struct model old = *draft;
    if (r->error_code != KAFKA_NONE) { /* An error response lists no topics; keep the old ones. */
        apply_part_status(draft, MODEL_CLUSTER, "Metadata", r->error_code, now_ms);
        return;
    }
    struct model_topic *t = model_set_topics(draft, MAX(r->topics.count, 0));
    int count = 0;
    size_t listed_count = (size_t)MAX(r->topics.count, 0);
    AUTO_FREE struct metadata_response_topic *listed =
        mem_dup(r->topics.items, listed_count * sizeof *listed);
    ARRAY_SORT(listed, listed_count, by_topic_name);
    FOR_EACH(from, listed, listed_count) {
        /* Two entries with one name would both take over the old topic's partitions. */
        if (from->name.size > 0 && (from == listed || !wire_str_equal(from[-1].name, from->name))) {
            read_topic(draft, &t[count++], &old, from);
        }
    }
    draft->topic_count = count;
    raise_isr_end_offsets(draft);
    read_brokers(draft, &old, r);
    FOR_EACH_ITEM(from, r->brokers) {
        struct model_broker *b = model_find_broker(draft, from->node_id);
        if (b != NULL) {
            b->host = wire_str_dup(&draft->arena, from->host);
            b->port = from->port;
            b->rack = wire_str_dup(&draft->arena, from->rack);
            b->alive = true;
            b->fenced = false;
        }
    }
    if (r->cluster_id.size >= 0) {
        draft->cluster_id = wire_str_dup(&draft->arena, r->cluster_id);
    }
    model_sort(draft);
    forget_deleted_configs(draft, &old);
    apply_part_status(draft, MODEL_CLUSTER, "Metadata", KAFKA_NONE, now_ms);
}

void apply_reachability(struct model *draft, int32_t broker, enum err error, int64_t now_ms)
{
    bool silent = error == ERR_REFUSED || error == ERR_UNREACHABLE || error == ERR_TIMEOUT ||
                  error == ERR_CLOSED || error == ERR_IO;
    struct model_broker *b = model_find_broker(draft, broker);
    if (b != NULL && (b->unresponsive_since_ms != 0) != silent) {
        b->unresponsive_since_ms = silent ? now_ms : 0;
        draft->has_same_layout = false;
    }
}

/* Adds the fenced brokers that have no replicas, which appear only in DescribeCluster. */
static void add_fenced_brokers(struct model *draft, const struct describe_cluster_response *r)
{
    struct ids missing = {0};
    FOR_EACH_ITEM(from, r->brokers) {
        if (from->is_fenced && model_find_broker(draft, from->broker_id) == NULL) {
            add_id(&missing, from->broker_id);
        }
    }
    const struct model_broker *old = draft->brokers;
    int count = draft->broker_count;
    if (missing.count > 0) {
        struct model_broker *b = model_set_brokers(draft, count + (int)missing.count);
        for (int i = 0; i < draft->broker_count; i++) {
            if (i < count) {
                b[i] = old[i];
            } else {
                b[i].id = missing.items[i - count];
            }
        }
        model_sort(draft);
    }
    mem_free(missing.items);
}

/* Removes fenced brokers that have been unregistered, unless replicas are still assigned to
 * them. */
static void forget_unregistered(struct model *draft, const struct describe_cluster_response *r)
{
    int kept = 0;
    FOR_EACH_MUTABLE(b, draft->brokers, draft->broker_count) {
        bool listed =
            !b->fenced || b->replicas > 0 ||
            ARRAY_ANY(broker, r->brokers.items, r->brokers.count, broker->broker_id == b->id);
        if (listed) {
            draft->brokers[kept] = *b;
            draft->brokers[kept++].fenced = false;
        }
    }
    draft->broker_count = kept;
}

void apply_fenced_brokers(struct model *draft, const struct describe_cluster_response *r)
{
    if (r->error_code != KAFKA_NONE) {
        /* Ignore the error. DescribeCluster is needed only to list fenced brokers; the live ones
         * come from Metadata. */
        return;
    }
    forget_unregistered(draft, r);
    add_fenced_brokers(draft, r);
    FOR_EACH_ITEM(from, r->brokers) {
        struct model_broker *b = from->is_fenced ? model_find_broker(draft, from->broker_id) : NULL;
        if (b != NULL) {
            b->fenced = true;
            b->alive = false;
            b->host = wire_str_dup(&draft->arena, from->host);
            b->port = from->port;
            b->rack = wire_str_dup(&draft->arena, from->rack);
        }
    }
}

void apply_controllers(struct model *draft, const struct describe_cluster_response *r,
                       int64_t now_ms)
{
    if (r->error_code != KAFKA_NONE) {
        apply_part_status(draft, MODEL_CLUSTER, "DescribeCluster", r->error_code, now_ms);
        return;
    }
    if (r->cluster_id.size >= 0) {
        draft->cluster_id = wire_str_dup(&draft->arena, r->cluster_id);
    }
    draft->taken_ms = now_ms;
    ASSERT(!draft->frozen);
    draft->parts[MODEL_CLUSTER].state = MODEL_FAILED;
    draft->parts[MODEL_CLUSTER].error =
        "connected to a controller, which has no topic data; use -b with a broker";
}

static int64_t offset_or_sentinel(enum kafka_error error_code, int64_t offset)
{
    if (error_code == KAFKA_NONE && offset >= 0) {
        return offset;
    }
    return is_authorization_error(error_code) ? MODEL_DENIED : MODEL_UNKNOWN;
}

static void read_offset(struct model_partition *p, enum offset_kind kind, int32_t broker,
                        int64_t value, int64_t sent_ms, int64_t now_ms)
{
    struct model_replica *replica = model_find_replica(p, broker);
    if (value == MODEL_UNKNOWN) {
        /* The broker returned no offset, so keep the last known one and the time it was read. */
        return;
    }
    switch (kind) {
    case OFFSET_REPLICA_END:
        if (replica != NULL) {
            replica->end_offset = value;
            replica->end_is_lower_bound = false;
            /* With these times, a follower that seems to be read after its leader really was. */
            replica->sampled_ms = broker == p->leader ? now_ms : sent_ms;
            if (replica->progress != NULL) {
                replica->progress->caught_up_ms = 0;
            }
        }
        break;
    case OFFSET_HIGH_WATERMARK:
        p->high_watermark = value;
        p->sampled_ms = now_ms;
        break;
    case OFFSET_STABLE:
        p->stable_offset = value;
        break;
    case OFFSET_LOG_START:
        p->log_start_offset = value;
        break;
    }
}

void apply_list_offsets(struct model *draft, enum offset_kind kind, int32_t broker,
                        const struct list_offsets_response *r, int64_t sent_ms, int64_t now_ms)
{
    FOR_EACH_ITEM(t, r->topics) {
        LOCAL_ARENA(scratch);
        struct model_topic *topic = model_change_topic(draft, wire_str_dup(&scratch, t->name));
        FOR_EACH(from, t->partitions.items, topic == NULL ? 0 : t->partitions.count) {
            struct model_partition *p = model_partition_of(topic, from->partition_index);
            if (p != NULL) {
                read_offset(p, kind, broker, offset_or_sentinel(from->error_code, from->offset),
                            sent_ms, now_ms);
            }
        }
    }
    apply_part_status(draft, MODEL_OFFSETS, "ListOffsets", KAFKA_NONE, now_ms);
}

void apply_offsets_for_time(struct model *draft, int64_t at_ms,
                            const struct list_offsets_response *r)
{
    FOR_EACH_ITEM(t, r->topics) {
        struct model_topic *topic = model_change_topic(draft, wire_str_dup(&draft->arena, t->name));
        FOR_EACH(from, t->partitions.items, topic == NULL ? 0 : t->partitions.count) {
            struct model_partition *p = model_partition_of(topic, from->partition_index);
            if (p != NULL && from->error_code == KAFKA_NONE) {
                p->found_for_ms = at_ms;
                p->found_offset = from->offset < 0 ? MODEL_NONE : from->offset;
            }
        }
    }
}

static void read_node(struct model_voter *v, bool voter,
                      const struct describe_quorum_response_replica_state *from)
{
    v->node = from->replica_id;
    v->voter = voter;
    v->directory_id = from->replica_directory_id;
    v->end_offset = model_or_unknown(from->log_end_offset);
    v->last_fetch_ms = model_or_unknown(from->last_fetch_timestamp);
    v->last_caught_ms = model_or_unknown(from->last_caught_up_timestamp);
}

/* Keeps a voter's last known fetch time after a quorum leader election. The new leader reports no
 * fetch times at first, which would make healthy voters appear to be down. */
static void keep_last_fetch(struct model_voter *v, const struct model_quorum *old)
{
    for (int i = 0; i < old->node_count && !model_known(v->last_fetch_ms); i++) {
        if (old->nodes[i].node == v->node) {
            v->last_fetch_ms = old->nodes[i].last_fetch_ms;
        }
    }
}

static void read_quorum(struct model *draft, const struct describe_quorum_response_partition *from)
{
    struct model_quorum *q = &draft->quorum;
    const struct model_quorum old = *q;
    int voters = MAX(from->current_voters.count, 0);
    int observers = MAX(from->observers.count, 0);
    q->leader = from->leader_id < 0 ? MODEL_NO_BROKER : from->leader_id;
    q->leader_epoch = from->leader_epoch;
    q->high_watermark = model_or_unknown(from->high_watermark);
    q->node_count = voters + observers;
    q->nodes = arena_array(&draft->arena, (size_t)q->node_count + 1, sizeof *q->nodes);
    for (int i = 0; i < voters; i++) {
        read_node(&q->nodes[i], true, &from->current_voters.items[i]);
        keep_last_fetch(&q->nodes[i], &old);
    }
    for (int i = 0; i < observers; i++) {
        read_node(&q->nodes[voters + i], false, &from->observers.items[i]);
    }
    model_sort_quorum(draft);
}

static void read_endpoints(struct model *draft, const struct describe_quorum_response_node *from)
{
    char list[TEXT_MAX] = "";
    for (int32_t i = 0; i < from->listeners.count; i++) {
        const struct describe_quorum_response_listener *l = &from->listeners.items[i];
        bool is_ipv6 = l->host.size > 0 && memchr(l->host.data, ':', (size_t)l->host.size) != NULL;
        text_add(list, is_ipv6 ? "%s%.*s://[%.*s]:%d" : "%s%.*s://%.*s:%d", i == 0 ? "" : ",",
                 (int)l->name.size, l->name.data, (int)l->host.size, l->host.data, (int)l->port);
    }
    for (int i = 0; i < draft->quorum.node_count && list[0] != '\0'; i++) {
        struct model_voter *v = &draft->quorum.nodes[i];
        if (v->voter && v->node == from->node_id && v->endpoints == NULL) {
            v->endpoints = arena_strdup(&draft->arena, list);
            v->host = wire_str_dup(&draft->arena, from->listeners.items[0].host);
            v->port = from->listeners.items[0].port;
        }
    }
}

DEFINE_ORDER(compare_features, struct model_feature, strcmp(a->name, b->name));

void apply_features(struct model *draft, const struct api_versions_response *r, int64_t sent_ms)
{
    enum { MAX_FEATURES = 256 };
    int count = MIN(MAX(r->supported_features.count, 0), MAX_FEATURES);
    draft->features = arena_array(&draft->arena, (size_t)count + 1, sizeof *draft->features);
    draft->feature_count = count;
    draft->features_read_ms = sent_ms;
    for (int i = 0; i < count; i++) {
        const struct api_versions_response_supported_feature *from =
            &r->supported_features.items[i];
        struct model_feature *to = &draft->features[i];
        *to = (struct model_feature){.name = wire_str_dup(&draft->arena, from->name),
                                     .min_level = from->min_version,
                                     .max_level = from->max_version};
        for (int32_t j = 0; j < r->finalized_features.count; j++) {
            if (wire_str_is(r->finalized_features.items[j].name, to->name)) {
                to->level = r->finalized_features.items[j].max_version_level;
            }
        }
    }
    ARRAY_SORT(draft->features, count, compare_features);
}

void apply_quorum(struct model *draft, const struct describe_quorum_response *r, int64_t now_ms)
{
    enum kafka_error error = r->error_code;
    if (error == KAFKA_NONE) {
        bool any = r->topics.count > 0 && r->topics.items[0].partitions.count > 0;
        error =
            any ? r->topics.items[0].partitions.items[0].error_code : KAFKA_UNKNOWN_SERVER_ERROR;
    }
    if (error == KAFKA_NONE) {
        read_quorum(draft, &r->topics.items[0].partitions.items[0]);
        for (int32_t i = 0; i < r->nodes.count; i++) {
            read_endpoints(draft, &r->nodes.items[i]);
        }
    }
    if (error != KAFKA_REQUEST_TIMED_OUT && error != KAFKA_NOT_LEADER_OR_FOLLOWER &&
        error != KAFKA_NOT_CONTROLLER) {
        draft->quorum.unanswered_ms = 0;
        draft->quorum.lost = false;
    }
    apply_part_status(draft, MODEL_QUORUM, "DescribeQuorum", error, now_ms);
}
