#include "broker/api/fetch/fetch_response.h"

#include <endian.h>

#include "broker/api/handlers.h"
#include "broker/api/request_metrics.h"
#include "broker/metrics/counters.h"
#include "broker/replica/statistics.h"
#include "common/wire/encode.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"

/* Appends pointers to the partitions of the response to `chosen`. */
static void select_partitions(struct fetch_set *set, bool is_incremental, struct bytes *chosen)
{
    if (set->listed_count > 0) {
        bytes_append(chosen, set->listed, (size_t)set->listed_count * sizeof(struct fetch_part *));
        return;
    }
    if (!is_incremental) {
        for (struct fetch_part *part = set->parts; part != NULL; part = part->hh.next) {
            bytes_append(chosen, &part, sizeof(struct fetch_part *));
        }
        return;
    }
    LIST_FOREACH_ENTRY(part, &set->touched, struct fetch_part, touched) {
        if (fetch_part_changed(part)) {
            bytes_append(chosen, &part, sizeof(struct fetch_part *));
        }
    }
}

/* Adds the current leader and its address to the response for partitions with a leadership error
 * (KIP-951). The strings point into the metadata image, so the response must be encoded before
 * control returns to the event loop. */
static void add_leader_hints(struct request *request, struct fetch_response *response,
                             struct fetch_part **parts, int32_t part_count)
{
    for (int32_t i = 0; i < part_count; i++) {
        struct fetch_part *part = parts[i];
        if (part->result == NULL) {
            continue;
        }
        struct api_leader leader = api_leader_hint(
            request, &part->topic_id, part->requested.partition, part->result->out.error_code);
        part->result->out.current_leader.leader_id = leader.id;
        part->result->out.current_leader.leader_epoch = leader.epoch;
        API_ADD_LEADER_ENDPOINT(request, response->node_endpoints, leader.id);
    }
}

/* DescribeStatistics omits the console's fetches from the traffic to consumers. Any client can use
 * its client id, so quotas, the metrics and the list of clients still count them. */
static bool is_from_console(const struct request *request)
{
    return wire_str_is(request->header.client_id, "barnabas") &&
           api_is_allowed(request, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

static void count_records(const struct request *request, const struct fetch_part *part)
{
    const struct fetch_result *result = part->result;
    struct replica *replica =
        list_empty(&part->watch.node)
            ? replicas_find(request->api->replicas, &part->topic_id, part->requested.partition)
            : part->replica;
    if (result->follower.throttled) {
        replicas_charge_leader_quota(request->api->replicas, result->range.size);
    }
    bool is_follower = fetch_replica_id(request) >= 0;
    if (!is_follower && is_from_console(request)) {
        counters_add(request->api->counters, METRIC_CONSOLE_BYTES_OUT, result->range.size);
    } else if (replica != NULL && is_follower) {
        replica_note_served(replica, &result->follower, result->range.size);
    } else if (replica != NULL) {
        replica_count_consumed(replica, result->range.size, result->record_count);
    }
}

static void count_for_client(struct request *request, const struct fetch_part *part)
{
    if (part->result->out.error_code != KAFKA_NONE) {
        request->last_error = part->result->out.error_code;
    } else if (part->result->range.size > 0) {
        struct client_transfer transfer = {.bytes_out = part->result->range.size,
                                           .records_out = part->result->record_count,
                                           .next_offset = part->requested.fetch_offset +
                                                          part->result->record_count,
                                           .fetch_offset = part->requested.fetch_offset,
                                           .connected_ms = request->context.connected_ms};
        client_count_transfer(&request->counted_as, &part->topic_id, part->requested.partition,
                              transfer, env_now_ms(request->api->env));
    }
}

/* Writes the response entry for one partition. Ownership of the records moves to the response,
 * because `part` may belong to a fetch session and outlive the request. */
static void put_part(struct request *request, struct fetch_part *part,
                     struct fetch_response_partition *out)
{
    struct fetch_result *result = part->result;
    request_metrics_fetched(request, &part->topic_id, result->out.error_code, result->range.size);
    count_for_client(request, part);
    fetch_part_mark_sent(part);
    *out = result->out;
    if (result->range.size > 0) {
        count_records(request, part);
        struct api_range *range = arena_alloc(&request->arena, sizeof *range);
        *range = result->range;
        result->range = (struct api_range){0};
        out->records.size = (int32_t)range->size;
        out->records.splice = range;
    }
}

static void put_idle_part(const struct request *request, const struct fetch_part *part,
                          struct fetch_response_partition *out)
{
    ASSERT(part->is_at_end);
    request_metrics_fetched(request, &part->topic_id, KAFKA_NONE, 0);
    fetch_entry_init(out, fetch_part_index(part), fetch_reads_committed(request));
    out->high_watermark = part->sent_high_watermark;
    out->last_stable_offset = part->sent_high_watermark;
    out->log_start_offset = part->sent_log_start;
}

/* Returns the encoded entries of a topic that has only idle partitions. They differ only in their
 * leading numbers, so the encoder runs once, and the other entries repeat the rest of its output.
 */
static struct wire_encoded_array *encode_idle_parts(struct request *request,
                                                    struct fetch_part **parts, int32_t count)
{
    enum { HIGH_WATERMARK_AT = 6, LOG_START_VERSION = 5 };
    struct fetch_response_partition first;
    put_idle_part(request, parts[0], &first);
    uint8_t *entries = NULL;
    struct wire_encoded_array *array = wire_encode_repeated(
        &wire_fetch_response, request->encode_version, &wire_struct_fetch_response_partition,
        &first, count, &request->arena, &entries);
    size_t entry_bytes = array->parts[0]->encoded_bytes / (size_t)count;
    size_t offset_count = request->encode_version >= LOG_START_VERSION ? 3 : 2;
    for (int32_t i = 1; i < count; i++) {
        const struct fetch_part *part = parts[i];
        ASSERT(part->is_at_end);
        request_metrics_fetched(request, &part->topic_id, KAFKA_NONE, 0);
        uint8_t *entry = entries + (size_t)i * entry_bytes;
        uint32_t index = htobe32((uint32_t)fetch_part_index(part));
        uint64_t end = htobe64((uint64_t)part->sent_high_watermark);
        uint64_t offsets[] = {end, end, htobe64((uint64_t)part->sent_log_start)};
        memcpy(entry, &index, sizeof index);
        memcpy(entry + HIGH_WATERMARK_AT, offsets, offset_count * sizeof offsets[0]);
    }
    return array;
}

static void put_parts(struct request *request, struct fetch_response *response,
                      struct fetch_part **parts, int32_t count)
{
    int32_t topics = 0;
    for (int32_t i = 0; i < count; i++) {
        topics += i == 0 || !fetch_part_same_topic(parts[i], parts[i - 1]);
    }
    API_ARRAY(request, response->responses, topics);
    int32_t topic = 0;
    for (int32_t i = 0; i < count; topic++) {
        struct fetch_response_response *out = &response->responses.items[topic];
        int32_t end = i + 1;
        while (end < count && fetch_part_same_topic(parts[end], parts[i])) {
            end++;
        }
        out->topic = fetch_part_topic_name(parts[i]);
        out->topic_id = fetch_part_topic_id(parts[i]);
        if (end - i > 1 && ARRAY_ALL(part, parts + i, end - i, (*part)->result == NULL)) {
            out->partitions.items = (void *)encode_idle_parts(request, parts + i, end - i);
            out->partitions.count = WIRE_ARRAY_IS_ENCODED;
            i = end;
            continue;
        }
        API_ARRAY(request, out->partitions, end - i);
        for (int32_t k = 0; i < end; i++, k++) {
            if (parts[i]->result != NULL) {
                put_part(request, parts[i], &out->partitions.items[k]);
            } else {
                put_idle_part(request, parts[i], &out->partitions.items[k]);
            }
        }
    }
    ASSERT(topic == topics);
}

struct fetch_response *fetch_response_build(struct request *request, struct fetch_set *set,
                                            bool is_incremental, bool may_have_errors)
{
    struct fetch_response *response = api_response(request);
    LOCAL_BYTES(chosen);
    select_partitions(set, is_incremental, &chosen);
    struct fetch_part **parts = (void *)chosen.data;
    int32_t count = (int32_t)(chosen.size / sizeof(struct fetch_part *));
    if (may_have_errors && request->header.api_version >= 16) {
        add_leader_hints(request, response, parts, count);
    }
    put_parts(request, response, parts, count);
    return response;
}
