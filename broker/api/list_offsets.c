/* ListOffsets returns the earliest or latest offset, or the offset for a timestamp (KIP-79,
 * KIP-734), or the boundaries of remote storage (KIP-405, KIP-1005, KIP-1023).
 *
 * For a consumer (replica id -1) only the leader responds, and the latest offset is the high
 * watermark, which is unavailable just after an election (KIP-207). For the debugging replica id
 * -2, any replica returns its log end offset; tools use this to measure follower lag. */
#include "broker/api/batch_validation_job.h"
#include "broker/api/handlers.h"
#include "broker/log/repair/damage.h"
#include "broker/replica/partition/read.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/list_offsets.h"

/* A monitoring tool asks for every partition. If all those logs were loaded first, the logs that
 * other clients need would wait behind them. */
enum { PRIORITIZED_LOGS_MAX = 64 };

struct list_offsets;

struct lookup_part {
    struct replica_lookup lookup;
    struct list_offsets *operation;
    struct list_offsets_response_partition *out;
    /* True if the upper bound of the timestamp search (the high watermark or last stable offset) is
     * up to date. If it is not, a search that finds no record returns a retriable error. */
    bool end_known;
    int64_t visible_end;
};

/* The state of one ListOffsets request. Timestamp lookups keep running if the client disconnects,
 * so this struct can outlive the request. It is then freed by the last lookup to finish, or by
 * api_free_orphans() at shutdown. */
struct list_offsets {
    struct list orphan;      /* Entry in api->orphans once the request is cancelled. */
    struct request *request; /* NULL once the request is cancelled. */
    struct list_offsets_response *response;
    /* The timestamp lookups, with one slot for each requested partition. */
    struct lookup_part *parts;
    int32_t part_count; /* The number of lookups started. */
    int32_t waiting;
    int32_t unloaded_count; /* The requested replicas whose log is not open. */
    /* The progress of the handler's steps, which first list the queries and then answer them. */
    bool is_starting;
    int32_t next_topic;
    int32_t next_partition;
    struct query *queries;
    struct query *next_query;
};

/* One requested partition. The entries form a hash table, which detects duplicate partitions. */
struct query {
    struct {
        /* A pointer that identifies the topic. It points into the metadata image, or into the
         * request if the topic is unknown. */
        const void *topic;
        intptr_t partition;
    } key;
    const struct image_topic *topic;
    const struct list_offsets_request_partition *requested;
    struct list_offsets_response_partition *out;
    UT_hash_handle hh;
};

static void operation_free(struct list_offsets *operation)
{
    list_remove(&operation->orphan);
    mem_free(operation->parts);
    mem_free(operation);
}

void api_free_orphans(struct api_context *api)
{
    validation_jobs_free(api);
    api_free_pending_skips(api);
    while (api->orphans.next != NULL && !list_empty(&api->orphans)) {
        operation_free(CONTAINER_OF(api->orphans.next, struct list_offsets, orphan));
    }
}

/* Each special timestamp requires a minimum request version (Kafka's ReplicaManager). */
static bool is_timestamp_supported(int64_t timestamp, int16_t version)
{
    switch (timestamp) {
    case TIMESTAMP_MAX:
        return version >= 7;
    case TIMESTAMP_EARLIEST_LOCAL:
        return version >= 8;
    case TIMESTAMP_LATEST_TIERED:
        return version >= 9;
    case TIMESTAMP_EARLIEST_PENDING_UPLOAD:
        return version >= 11;
    default:
        return timestamp >= TIMESTAMP_EARLIEST;
    }
}

/* Sets the leader epoch in a partition's result. ListOffsets has this field from version 4. */
static void set_epoch(const struct request *request, struct list_offsets_response_partition *out,
                      int32_t leader_epoch)
{
    out->leader_epoch = request->header.api_version >= 4 ? leader_epoch : -1;
}

/* Returns the error for a new leader whose high watermark may be lower than one that the client has
 * already seen (KIP-207). */
static enum kafka_error offset_unavailable_error(const struct request *request)
{
    return request->header.api_version >= 5 ? KAFKA_OFFSET_NOT_AVAILABLE
                                            : KAFKA_LEADER_NOT_AVAILABLE;
}

/* Ends one of the things that the response waits for. This may free the operation. */
static void stop_waiting(struct list_offsets *operation)
{
    if (--operation->waiting > 0) {
        return;
    }
    struct request *request = operation->request;
    const struct list_offsets_response *response = operation->response;
    operation_free(operation);
    if (request != NULL) {
        request_respond(request, response);
    }
}

static void finish_steps(struct list_offsets *operation)
{
    operation->is_starting = false;
    if (operation->request != NULL && operation->waiting > 1) {
        /* Lookups may wait long for the disk, so the memory slot goes to the next request. */
        scheduler_cancel_turn(&operation->request->turn);
    }
    HASH_CLEAR(hh, operation->queries);
    stop_waiting(operation);
}

static void on_found(struct replica_lookup *found)
{
    struct lookup_part *part = CONTAINER_OF(found, struct lookup_part, lookup);
    const struct log_lookup *lookup = &found->log;
    struct list_offsets *operation = part->operation;
    if (operation->request != NULL) {
        if (found->error != KAFKA_NONE) {
            part->out->error_code = found->error;
        } else if (lookup->offset < 0 && !part->end_known) {
            part->out->error_code = offset_unavailable_error(operation->request);
        } else if (lookup->offset < part->visible_end) {
            part->out->offset = lookup->offset;
            part->out->timestamp = lookup->offset >= 0 ? lookup->found_timestamp_ms : -1;
            set_epoch(operation->request, part->out, lookup->leader_epoch);
        }
    }
    stop_waiting(operation);
}

static void on_cancel(struct request *request)
{
    struct list_offsets *operation = request->state;
    operation->request = NULL;
    list_push(&request->api->orphans, &operation->orphan);
    for (int32_t i = 0; i < operation->part_count; i++) {
        replica_lookup_abandon(&operation->parts[i].lookup);
    }
    if (operation->is_starting) {
        finish_steps(operation);
    }
}

/* Returns the end offset visible to the client: the high watermark for a consumer, the last stable
 * offset under read_committed, and otherwise the log end offset. */
static int64_t visible_end_offset(const struct request *request, const struct replica *replica)
{
    const struct list_offsets_request *body = request->body;
    const struct log *log = replica_log(replica);
    if (body->replica_id != REPLICA_ID_CONSUMER) {
        return log_end(log);
    }
    int64_t high_watermark = replica_high_watermark(replica);
    return body->isolation_level == 1 ? log_reported_stable_offset(log, high_watermark)
                                      : high_watermark;
}

/* Returns true if the latest offset can be reported to this client. The high watermark is not
 * reliable just after a leader election, and the last stable offset is not reliable during log
 * truncation. */
static bool end_known(const struct request *request, const struct replica *replica)
{
    const struct list_offsets_request *body = request->body;
    return body->replica_id != REPLICA_ID_CONSUMER ||
           (replica_high_watermark_known(replica) &&
            (body->isolation_level != 1 || log_last_stable_known(replica_log(replica))));
}

static void start_lookup(struct list_offsets *operation,
                         struct list_offsets_response_partition *out, struct replica *replica,
                         int64_t timestamp_ms)
{
    const struct request *request = operation->request;
    if (operation->parts == NULL) {
        operation->parts = mem_array(HASH_COUNT(operation->queries), sizeof *operation->parts);
    }
    struct lookup_part *part = &operation->parts[operation->part_count++];
    part->operation = operation;
    part->out = out;
    part->lookup.log.timestamp_ms = timestamp_ms;
    part->visible_end = visible_end_offset(request, replica);
    part->lookup.log.limit_offset = part->visible_end;
    if (timestamp_ms == TIMESTAMP_MAX && part->visible_end < replica_high_watermark(replica)) {
        /* As in Kafka, there is no result if the maximum lies beyond the last stable offset. */
        part->lookup.log.limit_offset = replica_high_watermark(replica);
    }
    part->end_known = end_known(request, replica);
    part->lookup.done = on_found;
    part->lookup.requester =
        (struct remote_requester){request->client, request->context.account, request->client};
    part->lookup.timeout_ms = ((const struct list_offsets_request *)request->body)->timeout_ms;
    operation->waiting++;
    replica_lookup(replica, &part->lookup);
}

static void fill_latest(struct request *request, struct list_offsets_response_partition *out,
                        const struct replica *replica)
{
    if (!end_known(request, replica)) {
        out->error_code = offset_unavailable_error(request);
        return;
    }
    out->offset = visible_end_offset(request, replica);
    set_epoch(request, out, replica_leader_epoch(replica));
    const struct list_offsets_request *body = request->body;
    if (body->include_exposure && body->replica_id >= 0) {
        out->exposure_ms = api_exposure_ms(request->api, replica);
    }
}

/* As in Kafka, an offset that the client cannot read yet is reported as -1. */
static void fill_tiered(struct request *request, struct list_offsets_response_partition *out,
                        const struct replica *replica, int64_t offset)
{
    if (offset >= 0 && offset < visible_end_offset(request, replica)) {
        out->offset = offset;
        set_epoch(request, out, log_epoch_at(replica_log(replica), offset));
    } else if (offset >= 0 && !end_known(request, replica)) {
        out->error_code = offset_unavailable_error(request);
    }
}

static void handle_partition(struct list_offsets *operation, const struct image_topic *topic,
                             const struct list_offsets_request_partition *requested,
                             struct list_offsets_response_partition *out)
{
    struct request *request = operation->request;
    const struct list_offsets_request *body = request->body;
    if (!is_timestamp_supported(requested->timestamp, request->header.api_version)) {
        out->error_code = KAFKA_UNSUPPORTED_VERSION;
        return;
    }
    struct replica *replica =
        api_replica(request, topic, false, requested->partition_index, &out->error_code);
    if (replica == NULL) {
        return;
    }
    if (replica_log(replica) == NULL && operation->unloaded_count++ < PRIORITIZED_LOGS_MAX) {
        replica_prioritize(replica);
    }
    out->error_code = (body->replica_id >= 0 ? replica_check_for_broker : replica_check)(
        replica, requested->current_leader_epoch, body->replica_id != REPLICA_ID_DEBUGGING);
    if (out->error_code != KAFKA_NONE) {
        return;
    }
    struct log *log = replica_log(replica);
    switch (requested->timestamp) {
    case TIMESTAMP_LATEST:
        fill_latest(request, out, replica);
        return;
    case TIMESTAMP_EARLIEST:
    case TIMESTAMP_EARLIEST_LOCAL:
        out->offset =
            requested->timestamp == TIMESTAMP_EARLIEST ? log_start(log) : log_local_start(log);
        set_epoch(request, out, log_epoch_at(log, out->offset));
        return;
    case TIMESTAMP_LATEST_TIERED:
        fill_tiered(request, out, replica, replica_highest_remote_offset(replica));
        return;
    case TIMESTAMP_EARLIEST_PENDING_UPLOAD:
        fill_tiered(request, out, replica, replica_pending_upload_offset(replica));
        return;
    default:
        break;
    }
    if (requested->timestamp == TIMESTAMP_MAX && !end_known(request, replica)) {
        /* The high watermark may be stale, and the record with the maximum timestamp may lie
         * beyond it. */
        out->error_code = offset_unavailable_error(request);
        return;
    }
    if (body->include_idle_time) {
        out->min_idle_ms = log_min_idle_ms(log);
    }
    start_lookup(operation, out, replica, requested->timestamp);
}

/* Adds a response entry for the next requested partition. As in Kafka, a partition that is listed
 * more than once gets a single entry with INVALID_REQUEST. */
static void add_next_query(struct list_offsets *operation)
{
    struct request *request = operation->request;
    const struct list_offsets_request *body = request->body;
    __typeof__(&body->topics.items[0]) requested = &body->topics.items[operation->next_topic];
    __auto_type out = &operation->response->topics.items[operation->next_topic];
    if (operation->next_partition == 0) {
        out->name = requested->name;
        API_RESERVE(request, out->partitions, requested->partitions.count);
    }
    if (operation->next_partition == requested->partitions.count) {
        operation->next_topic++;
        operation->next_partition = 0;
        return;
    }
    struct query next = {.topic = api_topic(request_image(request), requested->name, NULL),
                         .requested = &requested->partitions.items[operation->next_partition++]};
    next.key.topic = next.topic != NULL ? (const void *)next.topic : requested;
    next.key.partition = next.requested->partition_index;
    struct query *query = HASH_GET(operation->queries, &next.key, sizeof next.key);
    if (query != NULL) {
        query->out->error_code = KAFKA_INVALID_REQUEST;
        return;
    }
    next.out = &out->partitions.items[out->partitions.count++];
    wire_struct_defaults(&wire_struct_list_offsets_response_partition, next.out);
    next.out->partition_index = next.requested->partition_index;
    query = arena_dup(&request->arena, &next, sizeof next);
    HASH_ADD(hh, operation->queries, key, sizeof query->key, query);
    operation->next_query = operation->queries;
}

static bool step(struct request *request)
{
    struct list_offsets *operation = request->state;
    struct query *query = operation->next_query;
    if (operation->next_topic < operation->response->topics.count) {
        add_next_query(operation);
        return true;
    }
    if (query == NULL) {
        finish_steps(operation);
        return false;
    }
    operation->next_query = query->hh.next;
    if (query->out->error_code == KAFKA_NONE) {
        handle_partition(operation, query->topic, query->requested, query->out);
    }
    return true;
}

void api_list_offsets(struct request *request)
{
    const struct list_offsets_request *body = request->body;
    struct list_offsets *operation = mem_zalloc(sizeof *operation);
    list_init(&operation->orphan);
    operation->request = request;
    operation->response = api_response(request);
    operation->waiting = 1; /* Keeps the request open until every lookup has started. */
    operation->is_starting = true;
    request->state = operation;
    request->cancel = on_cancel;
    API_ARRAY(request, operation->response->topics, body->topics.count);
    request_run_in_slices(request, step);
}
