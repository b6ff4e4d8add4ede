/* ListOffsets: the ends of a partition, and the offset for a time (KIP-79, KIP-734).
 *
 * Replica id -1 is a consumer: answered by the leader, the end being the high watermark (KIP-207:
 * not known right after an election). -2 is the debugging consumer: any replica answers with its
 * own log end, which is how an operator's tool learns follower lag. */
#include "broker/api/handlers.h"
#include "broker/api/validation_job.h"
#include "common/base/hash.h"
#include "common/base/mem.h"

enum {
    TIME_LATEST = -1,
    TIME_EARLIEST = -2,
    TIME_MAX = -3,
    TIME_EARLIEST_LOCAL = -4,
    TIME_LATEST_TIERED = -5,
    TIME_EARLIEST_PENDING_UPLOAD = -6,
    REPLICA_CONSUMER = -1,
    REPLICA_DEBUG = -2
};

struct list_offsets;

struct lookup_part {
    struct log_lookup lookup;
    struct list_offsets *whole;
    struct list_offsets_response_partition *out;
    bool end_known; /* else there may be more below it than was looked at */
};

/* Lookups under way may outlive the request (its client gone): the struct is freed with the last of
 * them, or by api_forget after a crash. */
struct list_offsets {
    struct list orphan;      /* in api_context.orphans once cancelled */
    struct request *request; /* NULL when cancelled */
    struct list_offsets_response *response;
    struct lookup_part *parts; /* one for each partition asked for */
    int32_t part_count;        /* of them in use */
    int32_t waiting;
};

static void whole_free(struct list_offsets *whole)
{
    list_remove(&whole->orphan);
    mem_free(whole->parts);
    mem_free(whole);
}

void api_forget(struct api_context *api)
{
    validation_jobs_free(api);
    while (api->orphans.next != NULL && !list_empty(&api->orphans)) {
        whole_free(CONTAINER_OF(api->orphans.next, struct list_offsets, orphan));
    }
}

/* Each special time belongs to the versions since it was thought of (Kafka: ReplicaManager). */
static bool time_known(int64_t timestamp, int16_t version)
{
    switch (timestamp) {
    case TIME_MAX:
        return version >= 7;
    case TIME_EARLIEST_LOCAL:
        return version >= 8;
    case TIME_LATEST_TIERED:
        return version >= 9;
    case TIME_EARLIEST_PENDING_UPLOAD:
        return version >= 11;
    default:
        return timestamp >= TIME_EARLIEST;
    }
}

/* Versions below 4 cannot carry an epoch. */
static void set_epoch(const struct request *request, struct list_offsets_response_partition *out,
                      int32_t leader_epoch)
{
    out->leader_epoch = request->header.api_version >= 4 ? leader_epoch : -1;
}

/* KIP-207: a client that were told an end now might have seen a later one. */
static int16_t not_known_yet(const struct request *request)
{
    return request->header.api_version >= 5 ? KAFKA_OFFSET_NOT_AVAILABLE
                                            : KAFKA_LEADER_NOT_AVAILABLE;
}

static void on_found(struct log_lookup *lookup)
{
    struct lookup_part *part = lookup->ctx;
    struct list_offsets *whole = part->whole;
    if (whole->request != NULL) {
        if (lookup->error == ERR_NONE && lookup->offset < 0 && !part->end_known) {
            part->out->error_code = not_known_yet(whole->request);
        } else if (lookup->error == ERR_NONE) {
            part->out->offset = lookup->offset;
            part->out->timestamp = lookup->offset >= 0 ? lookup->found_timestamp_ms : -1;
            set_epoch(whole->request, part->out, lookup->leader_epoch);
        } else {
            part->out->error_code = lookup->error == ERR_CANCELLED ? KAFKA_NOT_LEADER_OR_FOLLOWER
                                                                   : KAFKA_KAFKA_STORAGE_ERROR;
        }
    }
    if (--whole->waiting > 0) {
        return;
    }
    struct request *request = whole->request;
    const struct list_offsets_response *response = whole->response;
    whole_free(whole);
    if (request != NULL) {
        request_respond(request, response);
    }
}

static void on_cancel(struct request *request)
{
    struct list_offsets *whole = request->state;
    whole->request = NULL;
    list_push(&request->api->orphans, &whole->orphan);
}

/* Where the log ends for who asks: a consumer sees what is committed to the replicas or, if it
 * wants that, what belongs to no open transaction. */
static int64_t end_for(const struct request *request, const struct replica *replica)
{
    const struct list_offsets_request *body = request->body;
    const struct log *log = replica_log(replica);
    if (body->replica_id != REPLICA_CONSUMER) {
        return log_end(log);
    }
    int64_t high_watermark = replica_high_watermark(replica);
    return body->isolation_level == 1 ? log_last_stable_offset(log, high_watermark)
                                      : high_watermark;
}

/* Not right after an election, nor, for who reads what is committed, while a cut is under way. */
static bool end_known(const struct request *request, const struct replica *replica)
{
    const struct list_offsets_request *body = request->body;
    return body->replica_id != REPLICA_CONSUMER ||
           (replica_high_watermark_known(replica) &&
            (body->isolation_level != 1 || log_last_stable_known(replica_log(replica))));
}

static void start_lookup(struct list_offsets *whole, struct list_offsets_response_partition *out,
                         const struct replica *replica, int64_t timestamp_ms)
{
    struct log *log = replica_log(replica);
    struct lookup_part *part = &whole->parts[whole->part_count++];
    part->whole = whole;
    part->out = out;
    part->lookup.timestamp_ms = timestamp_ms;
    part->lookup.limit_offset = end_for(whole->request, replica);
    part->end_known = end_known(whole->request, replica);
    part->lookup.done = on_found;
    part->lookup.ctx = part;
    whole->waiting++;
    log_lookup(log, &part->lookup);
}

static void answer_latest(struct request *request, struct list_offsets_response_partition *out,
                          const struct replica *replica)
{
    if (!end_known(request, replica)) {
        out->error_code = not_known_yet(request);
        return;
    }
    out->offset = end_for(request, replica);
    set_epoch(request, out, replica_leader_epoch(replica));
}

static void answer_one(struct list_offsets *whole, const struct image_topic *topic,
                       const struct list_offsets_request_partition *asked,
                       struct list_offsets_response_partition *out)
{
    struct request *request = whole->request;
    const struct list_offsets_request *body = request->body;
    if (!time_known(asked->timestamp, request->header.api_version)) {
        out->error_code = KAFKA_UNSUPPORTED_VERSION;
        return;
    }
    struct replica *replica =
        api_replica(request, topic, false, asked->partition_index, &out->error_code);
    if (replica == NULL) {
        return;
    }
    out->error_code =
        replica_check(replica, asked->current_leader_epoch, body->replica_id != REPLICA_DEBUG);
    if (out->error_code != KAFKA_NONE) {
        return;
    }
    struct log *log = replica_log(replica);
    switch (asked->timestamp) {
    case TIME_LATEST:
        answer_latest(request, out, replica);
        return;
    case TIME_EARLIEST:
    case TIME_EARLIEST_LOCAL:
        out->offset = log_start(log);
        set_epoch(request, out, log_epoch_at(log, log_start(log)));
        return;
    case TIME_LATEST_TIERED:
    case TIME_EARLIEST_PENDING_UPLOAD:
        return; /* Without tiered storage the offset is -1. */
    default:
        break;
    }
    if (asked->timestamp == TIME_MAX && !end_known(request, replica)) {
        out->error_code = not_known_yet(request); /* The maximum may be above the limit. */
        return;
    }
    start_lookup(whole, out, replica, asked->timestamp);
}

/* A distinct partition of a request. */
struct query {
    struct {
        const void
            *topic; /* the topic in the image or, if it is unknown, its entry in the request */
        intptr_t partition;
    } key;
    const struct image_topic *topic;
    const struct list_offsets_request_partition *asked;
    struct list_offsets_response_partition *out;
    UT_hash_handle hh;
};

/* Adds the results of the request's topic `index` to the response. As in Kafka, a partition that is
 * named more than once gets a single result, INVALID_REQUEST. */
static void add_queries(struct list_offsets *whole, int32_t index, struct query **queries)
{
    struct request *request = whole->request;
    const struct list_offsets_request *body = request->body;
    __typeof__(&body->topics.items[0]) asked = &body->topics.items[index];
    __typeof__(&whole->response->topics.items[0]) out = &whole->response->topics.items[index];
    struct query next = {.topic = api_topic(request->api->image, asked->name, NULL)};
    next.key.topic = next.topic != NULL ? (const void *)next.topic : asked;
    out->name = asked->name;
    API_ARRAY(request, out->partitions, asked->partitions.count);
    out->partitions.count = 0;
    for (int32_t i = 0; i < asked->partitions.count; i++) {
        next.asked = &asked->partitions.items[i];
        next.key.partition = next.asked->partition_index;
        struct query *query = NULL;
        HASH_FIND(hh, *queries, &next.key, sizeof next.key, query);
        if (query != NULL) {
            query->out->error_code = KAFKA_INVALID_REQUEST;
            continue;
        }
        next.out = &out->partitions.items[out->partitions.count++];
        wire_struct_defaults(&wire_struct_list_offsets_response_partition, next.out);
        next.out->partition_index = next.asked->partition_index;
        query = arena_dup(&request->arena, &next, sizeof next);
        HASH_ADD(hh, *queries, key, sizeof query->key, query);
    }
}

void api_list_offsets(struct request *request)
{
    const struct list_offsets_request *body = request->body;
    struct list_offsets *whole = mem_zalloc(sizeof *whole);
    list_init(&whole->orphan);
    whole->request = request;
    whole->response = api_response(request);
    whole->waiting = 1; /* Keeps the request open until every lookup has started. */
    request->state = whole;
    request->cancel = on_cancel;
    API_ARRAY(request, whole->response->topics, body->topics.count);
    struct query *queries = NULL;
    for (int32_t i = 0; i < body->topics.count; i++) {
        add_queries(whole, i, &queries);
    }
    whole->parts = mem_array(HASH_COUNT(queries), sizeof *whole->parts);
    for (struct query *query = queries; query != NULL; query = query->hh.next) {
        if (query->out->error_code == KAFKA_NONE) {
            answer_one(whole, query->topic, query->asked, query->out);
        }
    }
    HASH_CLEAR(hh, queries);
    if (--whole->waiting == 0) {
        const struct list_offsets_response *response = whole->response;
        whole_free(whole);
        request_respond(request, response);
    }
}
