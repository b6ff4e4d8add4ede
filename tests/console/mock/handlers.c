/* The mock's dispatch table and its handlers for metadata, offsets, log directories and configs. */
#include "tests/console/mock/handlers.h"

#include <stdio.h>
#include <string.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/messages/describe_quorum.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/metadata.h"

static bool is_absent(const struct mock_call *call, int16_t api_key)
{
    for (int i = 0; i < call->c->fault_count; i++) {
        const struct mock_fault *f = &call->c->faults[i];
        if (f->absent && f->api_key == api_key && (f->broker < 0 || f->broker == call->broker)) {
            return true;
        }
    }
    return api_key >= WIRE_FIRST_PRIVATE_KEY && !call->c->has_entries;
}

static const void *api_versions(struct mock_call *call)
{
    size_t count = 0;
    const struct wire_api *all = wire_api_all(&count);
    NEW(call, api_versions_response);
    ITEMS(call, r->api_keys, (int32_t)count);
    r->api_keys.count = 0;
    r->error_code = call->error;
    for (size_t i = 0; i < count; i++) {
        if (mock_serves(all[i].key) && !is_absent(call, all[i].key)) {
            r->api_keys.items[r->api_keys.count++] = (struct api_versions_response_api_key){
                all[i].key, wire_api_advertised_min(&all[i]), wire_api_advertised_max(&all[i])};
        }
    }
    return r;
}

static void put_ids(struct mock_call *call, const struct mock_partition *p, bool in_sync,
                    int32_t **items, int32_t *count)
{
    *items = arena_array(call->arena, MOCK_MAX_REPLICAS, sizeof **items);
    *count = 0;
    for (int i = 0; i < p->replica_count; i++) {
        if (!in_sync || mock_in_sync(call->c, p, p->replicas[i])) {
            (*items)[(*count)++] = p->replicas[i];
        }
    }
}

static void put_topic(struct mock_call *call, const struct mock_topic *t,
                      struct metadata_response_topic *to)
{
    to->name = wire_str(t->name);
    to->topic_id = t->id;
    to->is_internal =
        strcmp(t->name, "__consumer_offsets") == 0 || strcmp(t->name, "__transaction_state") == 0;
    to->error_code = call->error != 0 ? call->error : t->error;
    ITEMS(call, to->partitions, to->error_code != 0 ? 0 : t->partition_count);
    for (int32_t i = 0; i < to->partitions.count; i++) {
        const struct mock_partition *p = &t->partitions[i];
        struct metadata_response_partition *part = &to->partitions.items[i];
        part->partition_index = i;
        part->leader_id = p->leader;
        part->leader_epoch = p->leader_epoch;
        put_ids(call, p, false, &part->replica_nodes.items, &part->replica_nodes.count);
        put_ids(call, p, true, &part->isr_nodes.items, &part->isr_nodes.count);
    }
}

static const void *metadata(struct mock_call *call)
{
    const struct metadata_request *q = call->request;
    const struct mock_cluster *c = call->c;
    bool all = q->topics.count < 0;
    NEW(call, metadata_response);
    ITEMS(call, r->brokers, c->broker_count);
    r->brokers.count = 0;
    for (int i = 0; i < c->broker_count; i++) {
        const struct mock_broker *b = &c->brokers[i];
        if (!b->dead && !b->fenced) {
            struct metadata_response_broker *to = &r->brokers.items[r->brokers.count++];
            *to = (struct metadata_response_broker){b->id, wire_str(MOCK_HOST), b->port,
                                                    wire_str(b->rack)};
        }
    }
    r->cluster_id = wire_str(c->cluster_id);
    r->controller_id = r->brokers.count == 0 ? -1 : r->brokers.items[0].node_id;
    ITEMS(call, r->topics, all ? c->topic_count : q->topics.count);
    for (int32_t i = 0; i < r->topics.count; i++) {
        const struct mock_topic *t =
            all ? &c->topics[i]
                : mock_topic_of(c, q->topics.items[i].name.data, q->topics.items[i].name.size);
        r->topics.items[i].topic_authorized_operations = INT32_MIN;
        if (t != NULL) {
            put_topic(call, t, &r->topics.items[i]);
        } else {
            r->topics.items[i].name = q->topics.items[i].name;
            r->topics.items[i].error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        }
    }
    return r;
}

static const void *describe_cluster(struct mock_call *call)
{
    const struct describe_cluster_request *q = call->request;
    const struct mock_cluster *c = call->c;
    NEW(call, describe_cluster_response);
    r->error_code = call->error;
    r->cluster_id = wire_str(c->cluster_id);
    ITEMS(call, r->brokers, c->broker_count);
    r->brokers.count = 0;
    for (int i = 0; i < c->broker_count; i++) {
        const struct mock_broker *b = &c->brokers[i];
        if (!b->dead && (!b->fenced || q->include_fenced_brokers)) {
            struct describe_cluster_response_broker *to = &r->brokers.items[r->brokers.count++];
            *to = (struct describe_cluster_response_broker){b->id, wire_str(MOCK_HOST), b->port,
                                                            wire_str(b->rack), b->fenced};
        }
    }
    return r;
}

static const void *describe_quorum(struct mock_call *call)
{
    const struct mock_cluster *c = call->c;
    NEW(call, describe_quorum_response);
    r->error_code = call->error;
    ITEMS(call, r->topics, call->error != 0 ? 0 : 1);
    if (call->error != 0) {
        return r;
    }
    r->topics.items[0].topic_name = wire_str("__cluster_metadata");
    ITEMS(call, r->topics.items[0].partitions, 1);
    struct describe_quorum_response_partition *p = r->topics.items[0].partitions.items;
    p->leader_id = -1;
    p->leader_epoch = 1;
    p->high_watermark = 1000;
    ITEMS(call, p->current_voters, c->broker_count < 3 ? c->broker_count : 3);
    for (int32_t i = 0; i < p->current_voters.count; i++) {
        struct describe_quorum_response_replica_state *v = &p->current_voters.items[i];
        const struct mock_broker *b = &c->brokers[i];
        v->replica_id = b->id;
        p->leader_id = p->leader_id < 0 && !b->dead ? b->id : p->leader_id;
        v->log_end_offset = b->dead ? -1 : 1000; /* A dead voter has never fetched. */
        v->last_fetch_timestamp = v->last_caught_up_timestamp = b->dead ? -1 : c->now_ms - 100;
    }
    return r;
}

/* Finds the first offset whose timestamp is at or after `at`, by binary search. */
static void find_time(const struct mock_call *call, const struct mock_topic *t,
                      const struct mock_partition *p, int64_t at,
                      struct list_offsets_response_partition *to)
{
    int64_t low = t->start;
    int64_t end = mock_high_watermark(call->c, t, p);
    for (int64_t high = end; low < high;) {
        int64_t middle = low + (high - low) / 2;
        if (mock_time_of(call->c, t, middle) < at) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (low < end) {
        to->offset = low;
        to->timestamp = mock_time_of(call->c, t, low);
    }
}

static void resolve_offset(const struct mock_call *call, const struct list_offsets_request *q,
                           const struct mock_topic *t, int64_t at,
                           struct list_offsets_response_partition *to)
{
    const struct mock_partition *p =
        t == NULL || to->partition_index < 0 || to->partition_index >= t->partition_count
            ? NULL
            : &t->partitions[to->partition_index];
    /* Replica id -2 (Kafka's DEBUGGING_REPLICA_ID) lets a client read offsets from followers
     * too. */
    bool debugging = q->replica_id == -2;
    to->offset = to->timestamp = to->leader_epoch = -1;
    to->min_idle_ms = -1;
    to->error_code = call->error;
    if (call->error != 0) {
        return;
    }
    if (p == NULL) {
        to->error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    } else if (p->leader != call->broker && !debugging) {
        to->error_code = KAFKA_NOT_LEADER_OR_FOLLOWER;
    } else if (at == -2) {
        to->offset = t->start;
    } else if (debugging) {
        to->offset = mock_replica_end(call->c, t, p, call->broker);
    } else if (at < 0) {
        to->offset = mock_high_watermark(call->c, t, p);
    } else {
        find_time(call, t, p, at, to);
    }
}

static const void *list_offsets(struct mock_call *call)
{
    const struct list_offsets_request *q = call->request;
    NEW(call, list_offsets_response);
    ITEMS(call, r->topics, q->topics.count);
    for (int32_t i = 0; i < q->topics.count; i++) {
        const struct list_offsets_request_topic *from = &q->topics.items[i];
        const struct mock_topic *t = mock_topic_of(call->c, from->name.data, from->name.size);
        r->topics.items[i].name = from->name;
        ITEMS(call, r->topics.items[i].partitions, from->partitions.count);
        for (int32_t j = 0; j < from->partitions.count; j++) {
            struct list_offsets_response_partition *to = &r->topics.items[i].partitions.items[j];
            to->partition_index = from->partitions.items[j].partition_index;
            resolve_offset(call, q, t, from->partitions.items[j].timestamp, to);
        }
    }
    return r;
}

static const void *describe_log_dirs(struct mock_call *call)
{
    const struct mock_cluster *c = call->c;
    NEW(call, describe_log_dirs_response);
    /* Storage errors are reported per log directory, not at the top level. */
    bool broken = call->error == KAFKA_KAFKA_STORAGE_ERROR;
    r->error_code = broken ? KAFKA_NONE : call->error;
    ITEMS(call, r->results, 1);
    struct describe_log_dirs_response_result *dir = r->results.items;
    dir->error_code = broken ? call->error : KAFKA_NONE;
    dir->log_dir = wire_str("/var/lib/mock");
    dir->total_bytes = INT64_C(1) << 40;
    dir->usable_bytes = INT64_C(1) << 39;
    ITEMS(call, dir->topics, c->topic_count);
    for (int i = 0; i < c->topic_count; i++) {
        const struct mock_topic *t = &c->topics[i];
        dir->topics.items[i].name = wire_str(t->name);
        ITEMS(call, dir->topics.items[i].partitions, t->partition_count);
        int32_t count = 0;
        for (int32_t k = 0; k < t->partition_count; k++) {
            const struct mock_partition *p = &t->partitions[k];
            for (int n = 0; n < p->replica_count; n++) {
                if (p->replicas[n] == call->broker) {
                    struct describe_log_dirs_response_partition *to =
                        &dir->topics.items[i].partitions.items[count++];
                    to->partition_index = k;
                    to->partition_size = (mock_replica_end(c, t, p, call->broker) - t->start) * 100;
                }
            }
        }
        dir->topics.items[i].partitions.count = count;
    }
    return r;
}

static bool is_requested(const struct describe_configs_request_resource *q, const char *name)
{
    for (int32_t i = 0; i < q->configuration_keys.count; i++) {
        if (wire_str_is(q->configuration_keys.items[i], name)) {
            return true;
        }
    }
    return q->configuration_keys.count < 0;
}

static void put_setting(struct describe_configs_response_result *to, const char *name,
                        struct wire_str value, int8_t source)
{
    struct describe_configs_response_config *c = &to->configs.items[to->configs.count++];
    wire_struct_defaults(&wire_struct_describe_configs_response_config, c);
    c->name = wire_str(name);
    c->value = value;
    c->config_source = source;
}

static const void *describe_configs(struct mock_call *call)
{
    const struct describe_configs_request *q = call->request;
    NEW(call, describe_configs_response);
    ITEMS(call, r->results, q->resources.count);
    for (int32_t i = 0; i < q->resources.count; i++) {
        const struct describe_configs_request_resource *from = &q->resources.items[i];
        struct describe_configs_response_result *to = &r->results.items[i];
        const struct mock_topic *t =
            mock_topic_of(call->c, from->resource_name.data, from->resource_name.size);
        to->resource_type = from->resource_type;
        to->resource_name = from->resource_name;
        to->error_message = WIRE_STR_NULL;
        to->error_code = call->error;
        ITEMS(call, to->configs, 3);
        to->configs.count = 0;
        if (from->resource_type == 2 && t == NULL) {
            to->error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        } else if (call->error == 0 && from->resource_type == 2) {
            if (is_requested(from, "min.insync.replicas")) {
                put_setting(to, "min.insync.replicas",
                            wire_str(arena_printf(call->arena, "%d", t->min_insync)), 1);
            }
            if (is_requested(from, "retention.ms")) {
                put_setting(to, "retention.ms", wire_str("604800000"), 5);
            }
        } else if (call->error == 0 && is_requested(from, "log.retention.ms")) {
            put_setting(to, "log.retention.ms", wire_str("604800000"), 5);
        }
    }
    return r;
}

static const struct {
    int16_t key;
    const void *(*handle)(struct mock_call *call);
} table[] = {
    {WIRE_API_VERSIONS, api_versions},
    {WIRE_METADATA, metadata},
    {WIRE_DESCRIBE_CLUSTER, describe_cluster},
    {WIRE_DESCRIBE_QUORUM, describe_quorum},
    {WIRE_LIST_OFFSETS, list_offsets},
    {WIRE_DESCRIBE_LOG_DIRS, describe_log_dirs},
    {WIRE_DESCRIBE_CONFIGS, describe_configs},
    {WIRE_LIST_GROUPS, mock_list_groups},
    {WIRE_DESCRIBE_GROUPS, mock_describe_groups},
    {WIRE_CONSUMER_GROUP_DESCRIBE, mock_describe_consumers},
    {WIRE_OFFSET_FETCH, mock_offset_fetch},
    {WIRE_FIND_COORDINATOR, mock_find_coordinator},
    {WIRE_LIST_PARTITION_REASSIGNMENTS, mock_list_reassignments},
    {WIRE_LIST_TRANSACTIONS, mock_list_transactions},
    {WIRE_ELECT_LEADERS, mock_elect_leaders},
    {WIRE_ALTER_PARTITION_REASSIGNMENTS, mock_alter_reassignments},
    {WIRE_OFFSET_COMMIT, mock_offset_commit},
    {WIRE_FETCH, mock_fetch},
    {WIRE_ALTER_SHARED_ENTRY, mock_alter_shared_entry},
    {WIRE_LIST_SHARED_ENTRIES, mock_list_shared_entries},
};

bool mock_serves(int16_t api_key)
{
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        if (table[i].key == api_key) {
            return true;
        }
    }
    return false;
}

const void *mock_dispatch(struct mock_call *call, int16_t api_key)
{
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        if (table[i].key == api_key) {
            return table[i].handle(call);
        }
    }
    return NULL;
}
