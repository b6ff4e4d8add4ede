/* Produce.
 *
 * Happy path: each partition's batch is validated and appended, in request order. The response is
 * sent when every append is below the high watermark, also with acks=1. An acks=0 request has no
 * response, but waits for the local write, so that later requests see its records.
 *
 * A batch that a network thread has summarized needs only a comparison with the topic's config.
 * Others are validated on the event loop up to a small budget per request, and on a worker after
 * that. The connection delivers no further request until all batches are appended, which keeps each
 * producer's records in order. Transactional batches first wait for partition verification. In the
 * same way, a batch waits while its leader is paused for a handover.
 *
 * After a change of leader, batches with acks=0 go to the new one (produce_forwarding.h).
 *
 * A mirror's appends (common/wire/mirror.h) take the same path with another validation.
 *
 * Failure modes: an error affects only its partition. At the timeout, appends that are not yet
 * replicated fail with REQUEST_TIMED_OUT, and their records stay in the log. A batch whose retry
 * would be a duplicate waits longer (on_timeout). With acks=0 an error closes the connection, as in
 * Kafka, so that the producer refreshes its metadata. */
#include "broker/api/batch_validation_job.h"
#include "broker/api/expired_writes.h"
#include "broker/api/handlers.h"
#include "broker/api/produce_forwarding.h"
#include "broker/api/request_audit.h"
#include "broker/api/request_metrics.h"
#include "broker/api/throttling.h"
#include "broker/config/broker_config.h"
#include "broker/coordinator/transaction/verification.h"
#include "broker/history/node_activity.h"
#include "broker/log/append/frame_summary.h"
#include "broker/metadata/stored_tables.h"
#include "common/base/cpu_cache.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/produce.h"
#include "common/wire/mirror.h"

enum {
    RECHECK_MS = 100,
    TAKEOVER_WAIT_MS = 200,
    /* A Produce request validates about 4 MiB of uncompressed, lz4 or snappy records on the event
     * loop, and leaves the rest to a worker thread. The budget is in the validator's CPU cost units
     * (validation_result.cost), not in bytes. */
    EVENT_LOOP_BUDGET = 256 << 10,
    /* Limits per Produce request on the number of record errors reported, and on the bytes that
     * recompression may add to the batches. Without them, a small, highly compressed request could
     * use excessive memory. */
    RECORD_ERRORS_MAX = 10000,
    EXPANSION_BYTES_MAX = 128 << 20,
};

static const char retry_in_order[] =
    "an earlier batch of this producer was rejected; retry that one first";

struct produce;

struct produce_part {
    /* The append to the partition. append.error also holds errors from the checks that precede the
     * append. */
    struct replica_append append;
    struct produce *produce;
    const struct produce_request_partition *in;
    struct produce_response_partition_response *out;
    struct uuid topic_id;
    uint64_t topic_key; /* The hash that identifies the topic in producer_sequence_guard.c. */
    bool waiting;
    bool is_idempotent;
    struct replica_watch forwarded; /* `fire` is NULL unless the batch is being forwarded. */
    int32_t record_count; /* From the batch header, which has left the cache at the completion. */
    int64_t expired_age_ms; /* From expired_writes_age_ms(). */
    struct txn_verified_partition *verified; /* NULL unless the batch is transactional. */
};

struct produce {
    struct request *request;
    struct produce_response *response;
    int16_t acks; /* The request's, or 0 for the batches that a former leader has forwarded. */
    struct produce_part *parts;
    int32_t part_count;
    int32_t next_part; /* The index in `parts` of the next partition to validate and append. */
    int32_t waiting;   /* The number of incomplete appends. */
    size_t record_errors;
    int64_t expansion_bytes; /* Bytes added to the batches by recompression. */
    int64_t mirrored_batches;
    struct validation_job *job;
    struct txn_verification verification;
    struct replica_watch pause_end;
    int64_t takeover_deadline_ms; /* 0 until await_takeover() first waits. */
    int64_t appended_ms;          /* The time of the last append. */
    struct env_timer timeout; /* For that deadline, and after the last append for the request. */
};

static bool is_from_mirror(const struct produce_request_partition *in)
{
    return in->mirror != NULL;
}

static bool is_from_former_leader(const struct request *request)
{
    return ((const struct produce_request *)request->body)->is_forwarded;
}

/* Adds the current leader and its address to the response for partitions with a leadership error
 * (KIP-951). The strings point into the metadata image, so the response must be encoded before
 * control returns to the event loop. */
static void add_leader_hints(struct produce *produce)
{
    struct request *request = produce->request;
    FOR_EACH(part, produce->parts, produce->part_count) {
        struct api_leader leader =
            api_leader_hint(request, &part->topic_id, part->out->index, part->out->error_code);
        part->out->current_leader.leader_id = leader.id;
        part->out->current_leader.leader_epoch = leader.epoch;
        API_ADD_LEADER_ENDPOINT(request, produce->response->node_endpoints, leader.id);
    }
}

/* Returns true if a partition failed because this leader is isolated from the controller. The
 * connection is then closed, since this broker's stale metadata would send the client back here. */
static bool failed_on_isolated_leader(const struct produce *produce)
{
    struct replica_manager *replicas = produce->request->api->replicas;
    return ARRAY_ANY(part, produce->parts, produce->part_count,
                     part->out->error_code == KAFKA_NOT_LEADER_OR_FOLLOWER &&
                         replicas_leader_is_isolated(replicas, &part->topic_id, part->out->index));
}

static enum kafka_error first_error(const struct produce *produce)
{
    int at = FIND_INDEX(i, produce->part_count, produce->parts[i].out->error_code != KAFKA_NONE);
    return at >= 0 ? produce->parts[at].out->error_code : KAFKA_NONE;
}

static void finish(struct produce *produce)
{
    struct request *request = produce->request;
    const struct produce_request *body = request->body;
    env_timer_cancel(request->api->env, &produce->timeout);
    bool is_redirected = failed_on_isolated_leader(produce);
    if (is_redirected) {
        redirect_note_writer(request);
    }
    if (body->acks != 0) {
        request->close_after_response = is_redirected;
        if (request->header.api_version >= 10) {
            add_leader_hints(produce);
        }
        request_respond(request, produce->response);
        return;
    }
    if (first_error(produce) != KAFKA_NONE) {
        char why[120];
        snprintf(why, sizeof why, "produce with acks=0 failed: %s",
                 kafka_error_name(first_error(produce)));
        request_close_connection(request, why);
        return;
    }
    produce_forwarding_on_write(request->api->produce_forwarding);
    request_finish(request);
}

/* A retried batch does not count again, so the brokers' sum never exceeds what the log has. */
static void record_activity(const struct produce_part *part)
{
    const struct request *request = part->produce->request;
    if (part->append.error != KAFKA_NONE || part->append.is_duplicate) {
        return;
    }
    struct activity_write write = {.topic_id = part->topic_id,
                                   .records = part->record_count,
                                   .bytes = part->in->records.size,
                                   .owner = memory_tenant_id(request->context.account)};
    if (client_is_listed(&request->counted_as)) {
        const struct client_entry *client = request->counted_as.entry;
        write.user = client->user;
        write.host = client->host;
        write.client_id = client->client_id;
    }
    node_activity_add_write(request->api->activity, &write);
}

static void count_for_client(const struct produce_part *part)
{
    struct request *request = part->produce->request;
    const struct wire_records *records = &part->in->records;
    if (part->append.error != KAFKA_NONE) {
        request->last_error = part->append.error;
        request_metrics_write_failure(request, &part->topic_id, part->append.error,
                                      part->append.message);
        return;
    }
    struct batch batch;
    if (request->throttled_kinds != 0 && !is_from_mirror(part->in) &&
        batch_parse_header(records->data, (size_t)records->size, &batch, NULL) == ERR_NONE) {
        throttling_check_batch_age(request, batch.max_timestamp);
    }
    if (part->expired_age_ms > 0) {
        expired_writes_count(request, &part->topic_id, part->expired_age_ms);
    }
    struct client_transfer transfer = {.bytes_in = records->size, .records_in = part->record_count};
    client_count_transfer(&request->counted_as, &part->topic_id, part->in->index, transfer,
                          env_now_ms(request->api->env));
}

static void fill_result(struct produce_part *part)
{
    struct produce_response_partition_response *out = part->out;
    out->error_code = part->append.error;
    out->error_message = wire_str(part->append.message);
    out->base_offset = part->append.error == KAFKA_NONE ? part->append.base_offset : -1;
    out->log_append_time_ms = part->append.log_append_time_ms;
    out->log_start_offset = part->append.log_start_offset;
    if (!is_from_former_leader(part->produce->request)) { /* That broker has counted the batch. */
        request_metrics_produced(part->produce->request, &part->topic_id, out->error_code);
        count_for_client(part);
        record_activity(part);
        acks_one_topics_note_write(part->produce->request, &part->topic_id, part->in->index,
                                   out->error_code);
    }
}

/* KIP-467: tells the producer which records caused the rejection. */
static void report_record_errors(struct produce_part *part, const struct validation_result *result)
{
    struct produce *produce = part->produce;
    if (result->record_error_count == 0 || produce->record_errors >= RECORD_ERRORS_MAX) {
        return;
    }
    produce->record_errors += result->record_error_count;
    API_ARRAY(produce->request, part->out->record_errors, (int32_t)result->record_error_count);
    for (size_t i = 0; i < result->record_error_count; i++) {
        part->out->record_errors.items[i].batch_index = result->record_errors[i].index;
        part->out->record_errors.items[i].batch_index_error_message =
            wire_str(result->record_errors[i].message);
    }
}

static void on_appended(struct replica_append *append)
{
    struct produce_part *part = append->ctx;
    struct produce *produce = part->produce;
    cpu_cache_load(part->out, sizeof *part->out);
    cpu_cache_load(produce, sizeof *produce);
    cpu_cache_load(part->in, sizeof *part->in);
    cpu_cache_load(produce->request, sizeof *produce->request);
    ASSERT(part->waiting);
    part->waiting = false;
    if (produce->acks == 0) {
        /* Kafka would have finished the request by now. Closing the connection would discard the
         * producer's unread batches, so the error is left for its next batch to encounter. */
        append->error = KAFKA_NONE;
    }
    if (is_from_mirror(part->in) && append->error == KAFKA_NONE) {
        replica_follow_source_start(append->replica, part->in->mirror->source_start_offset);
        append->log_start_offset = log_start(replica_log(append->replica));
    }
    fill_result(part);
    if (--produce->waiting == 0 && produce->next_part == produce->part_count) {
        finish(produce);
    }
}

static void cancel_appends(struct produce *produce, enum kafka_error error)
{
    FOR_EACH_MUTABLE(part, produce->parts, produce->part_count) {
        if (part->waiting) {
            if (part->forwarded.fire != NULL) {
                replica_watch_cancel(&part->forwarded);
            } else {
                replica_append_cancel(&part->append);
            }
            part->waiting = false;
            part->append.error = error;
            part->append.log_append_time_ms = -1;
            part->append.log_start_offset = -1;
            fill_result(part);
        }
    }
    produce->waiting = 0;
}

/* As in Kafka, the timeout limits only the wait for replication, and not the leader's own write.
 *
 * A batch without a producer id also waits while its commit can be expected. If offsets 10 to 14
 * timed out, they would stay in the log, and the retry would store them again as 15 to 19. A
 * mirror's retry is recognized by its offsets. */
static bool outlasts_timeout(const struct produce_part *part, int64_t waited_ms)
{
    return !replica_append_is_local_done(&part->append) ||
           (!part->is_idempotent && !is_from_mirror(part->in) &&
            replica_append_may_commit(&part->append, waited_ms));
}

static void on_timeout(struct env_timer *timer)
{
    struct produce *produce = CONTAINER_OF(timer, struct produce, timeout);
    struct env *env = produce->request->api->env;
    if (produce->next_part < produce->part_count) {
        replica_watch_cancel(&produce->pause_end);
        produce->pause_end.fire(&produce->pause_end);
        return;
    }
    int64_t waited_ms = env_now_ms(env) - produce->appended_ms;
    if (ARRAY_ANY(part, produce->parts, produce->part_count,
                  part->waiting && outlasts_timeout(part, waited_ms))) {
        env_timer_after(env, timer, RECHECK_MS);
        return;
    }
    cancel_appends(produce, KAFKA_REQUEST_TIMED_OUT);
    finish(produce);
}

static void on_cancel(struct request *request)
{
    struct produce *produce = request->state;
    env_timer_cancel(request->api->env, &produce->timeout);
    txn_verification_cancel(&produce->verification);
    replica_watch_cancel(&produce->pause_end);
    if (produce->job != NULL) {
        validation_job_cancel(produce->job);
    }
    cancel_appends(produce, KAFKA_NETWORK_EXCEPTION);
}

/* Checks that a partition's records consist of exactly one batch, in a format that this Produce
 * version allows. Source: Kafka's ProduceRequest.validateRecords. */
static enum kafka_error check_records_field(struct produce_part *part)
{
    enum { MAGIC_AT = 16 };
    const struct request *request = part->produce->request;
    const struct wire_records *records = &part->in->records;
    const char **message = &part->append.message;
    struct batch batch;
    if (records->size > MAGIC_AT && records->data[MAGIC_AT] != 2) {
        *message = "the records are not in message format 2; upgrade the producer";
        return records->data[MAGIC_AT] < 2 ? KAFKA_INVALID_RECORD : KAFKA_CORRUPT_MESSAGE;
    }
    bool parsed = records->size > 0 &&
                  batch_parse(records->data, (size_t)records->size, &batch, NULL) == ERR_NONE;
    if (parsed && batch_codec(&batch) == BATCH_ZSTD && request->header.api_version < 7) {
        *message = "zstd requires Produce version 7; upgrade the producer or use another codec";
        return KAFKA_UNSUPPORTED_COMPRESSION_TYPE;
    }
    if (!parsed || batch.size != (uint32_t)records->size) {
        *message = "each partition of a produce request must hold exactly one valid record batch";
        return KAFKA_INVALID_RECORD;
    }
    part->record_count = batch.records_count;
    return KAFKA_NONE;
}

/* The batches are checked later, by validate_mirrored_batches(). */
static enum kafka_error check_mirrored_records_field(struct produce_part *part)
{
    const struct produce_request *body = part->produce->request->body;
    const struct wire_records *records = &part->in->records;
    if (body->acks != -1 || records->size <= 0 || part->in->mirror->source_start_offset < 0) {
        part->append.message = "a mirror's append needs acks=all, a batch and a start offset";
        return KAFKA_INVALID_REQUEST;
    }
    struct mirror_counts counts = mirror_count_batches(records->data, (size_t)records->size);
    if (part->produce->mirrored_batches + counts.batches > MIRROR_REQUEST_BATCHES_MAX) {
        part->append.message = "the mirror's request has over 131072 batches; send fewer at once";
        return counts.batches > MIRROR_REQUEST_BATCHES_MAX ? MIRROR_ERROR_TOO_MANY_BATCHES
                                                           : KAFKA_REQUEST_TIMED_OUT;
    }
    part->produce->mirrored_batches += counts.batches;
    part->record_count = (int32_t)MIN(counts.records, INT32_MAX);
    return KAFKA_NONE;
}

/* Describes the batch for the sequence guard. Returns false if the batch is malformed or its
 * producer is not idempotent. */
static bool describe_batch(const struct produce_part *part, struct sequence_guard_batch *out)
{
    const struct wire_records *records = &part->in->records;
    struct batch batch;
    if (records->size <= 0 ||
        batch_parse_header(records->data, (size_t)records->size, &batch, NULL) != ERR_NONE ||
        batch.producer_id < 0) {
        return false;
    }
    *out = (struct sequence_guard_batch){.key = {.topic = part->topic_key,
                                                 .partition = part->in->index,
                                                 .producer_id = batch.producer_id,
                                                 .producer_epoch = batch.producer_epoch},
                                         .sequence = batch.base_sequence,
                                         .next_sequence = (int64_t)batch.base_sequence +
                                                          batch.last_offset_delta + 1,
                                         .topic_id = part->topic_id,
                                         .leader_epoch = -1};
    return true;
}

/* Tells the sequence guard the result of a batch. The guard may replace the error. */
static void record_result(struct produce_part *part, struct sequence_guard_batch *batch)
{
    struct request *request = part->produce->request;
    struct api_context *api = request->api;
    struct replica_append *append = &part->append;
    /* An unknown topic id precedes authorization, and all clients share the guard. */
    if (append->error == KAFKA_UNKNOWN_TOPIC_ID &&
        !api_is_allowed_on_any(request, ACL_WRITE, ACL_TOPIC)) {
        return;
    }
    const struct image_partition *partition =
        append->error != KAFKA_NONE
            ? image_partition_of(api->image, &part->topic_id, part->in->index)
            : NULL;
    /* A broker must copy the partition before it can lead, which outlasts any batch in flight. */
    if (partition != NULL && !ids_contain(partition->replicas, api->settings->node_id)) {
        return;
    }
    batch->leader_epoch = partition != NULL ? partition->leader_epoch : -1;
    enum kafka_error error =
        sequence_guard_record(&api->sequence_guard, batch, append->error, env_now_ms(api->env));
    append->message = error != append->error ? retry_in_order : append->message;
    append->error = error;
}

static size_t frame_offset(const struct produce_part *part)
{
    const struct buf *frame = part->produce->request->frame;
    size_t offset = (size_t)(part->in->records.data - frame->data);
    ASSERT(offset + (size_t)part->in->records.size <= frame->size);
    return offset;
}

/* Returns the partition's replica if this broker is its leader. Otherwise sets part->append.error
 * and returns NULL. The result is not cached, because the replica can be deleted or lose leadership
 * while a worker thread validates the batch. */
static struct replica *find_leader(struct produce_part *part)
{
    if (part->append.error != KAFKA_NONE) {
        return NULL;
    }
    struct replica *replica =
        replicas_find(part->produce->request->api->replicas, &part->topic_id, part->in->index);
    replica_prioritize(replica);
    part->append.error =
        replica != NULL ? replica_check(replica, -1, true) : KAFKA_NOT_LEADER_OR_FOLLOWER;
    return part->append.error == KAFKA_NONE ? replica : NULL;
}

/* Checks a verified transactional batch immediately before it is appended. */
static enum kafka_error check_transactional(const struct produce_part *part,
                                            const struct replica *replica, int32_t sequence)
{
    const struct txn_verification *verification = &part->produce->verification;
    enum kafka_error error = txn_verification_recheck(verification, part->verified);
    /* Every version 2 transaction has a new epoch, so even an unknown producer starts at 0. */
    if (error == KAFKA_NONE && verification->level == TXN_CLIENT_V2 && sequence != 0 &&
        !log_has_producer(replica_log(replica), verification->producer_id)) {
        return KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER;
    }
    return error;
}

static void append_validated(struct produce_part *part, struct replica *replica,
                             const struct validation_result *result)
{
    struct produce *produce = part->produce;
    struct buf *rewritten = result->rewritten;
    bool is_local = produce->acks == 0 || (produce->acks == 1 && replica_responds_early(replica));
    int16_t acks = is_local ? 1 : -1;
    if (result->error == KAFKA_NONE && !is_from_mirror(part->in)) {
        part->expired_age_ms = expired_writes_age_ms(log_configuration(replica_log(replica)),
                                                     result->summary.max_timestamp,
                                                     env_timestamp_ms(produce->request->api->env));
    }
    if (result->error != KAFKA_NONE) {
        part->append.error = result->error;
        part->append.message = result->message;
        report_record_errors(part, result);
    } else if (replica_final_upload_offset(replica) >= 0) {
        part->append.error = KAFKA_NOT_LEADER_OR_FOLLOWER; /* The deletion may still be refused. */
        part->append.message = "the topic is being deleted";
    } else if (is_from_mirror(part->in)) {
        part->waiting = !replica_append_mirrored(
            replica, produce->request->frame, frame_offset(part), (size_t)part->in->records.size,
            part->in->mirror->source_start_offset, &part->append);
    } else if (rewritten != NULL) {
        produce->expansion_bytes += (int64_t)rewritten->size - part->in->records.size;
        part->waiting =
            !replica_append(replica, rewritten, 0, rewritten->size, acks, &part->append);
    } else {
        part->waiting = !replica_append(replica, produce->request->frame, frame_offset(part),
                                        (size_t)part->in->records.size, acks, &part->append);
    }
}

/* Returns true if a Produce response with this error code includes the log start offset, following
 * Kafka's behaviour. */
static bool reports_log_start(enum kafka_error error)
{
    return error != KAFKA_NOT_LEADER_OR_FOLLOWER && error != KAFKA_MESSAGE_TOO_LARGE &&
           error != KAFKA_RECORD_LIST_TOO_LARGE && error != KAFKA_CORRUPT_MESSAGE &&
           error != KAFKA_KAFKA_STORAGE_ERROR;
}

/* Returns true for a client's own batch with acks=0. */
static bool is_forwardable(const struct produce *produce)
{
    return produce->acks == 0 && !is_from_former_leader(produce->request);
}

static void on_forwarded(struct replica_watch *watch)
{
    on_appended(&CONTAINER_OF(watch, struct produce_part, forwarded)->append);
}

/* Takes back the refusal of a batch if it can be forwarded. The batch must have no producer id,
 * because the leader would charge that producer's state to this broker. */
static void forward_if_moved(struct produce_part *part)
{
    struct request *request = part->produce->request;
    if (part->append.error != KAFKA_NOT_LEADER_OR_FOLLOWER || !is_forwardable(part->produce)) {
        return;
    }
    struct forwardable_batch batch = {
        .topic_id = part->topic_id,
        .partition = part->in->index,
        .bytes = {request->frame, part->in->records.data, (size_t)part->in->records.size}};
    int64_t ends_ms =
        produce_forwarding_add(request->api->produce_forwarding, &batch, &part->forwarded);
    if (ends_ms != 0) {
        part->forwarded.fire = on_forwarded;
        part->append.error = KAFKA_NONE;
        part->waiting = true;
        request->forwarding_ends_ms =
            request->forwarding_ends_ms != 0 ? MIN(request->forwarding_ends_ms, ends_ms) : ends_ms;
    }
}

/* Appends or rejects the batch for the next partition of the Produce request. `result` is the
 * outcome of batch validation, or NULL if the partition failed an earlier check. A new idempotent
 * producer's batch is also rejected if it would overtake an earlier batch that failed (see
 * producer_sequence_guard.c). */
static void complete_next_part(struct produce *produce, const struct validation_result *result)
{
    struct produce_part *part = &produce->parts[produce->next_part];
    struct api_context *api = produce->request->api;
    struct replica_append *append = &part->append;
    struct replica *replica = result != NULL ? find_leader(part) : NULL;
    struct sequence_guard_batch batch = {0};
    part->is_idempotent = describe_batch(part, &batch);
    enum kafka_error blocked = KAFKA_NONE;
    if (replica != NULL) {
        if (result->error == KAFKA_NONE && part->verified != NULL) {
            append->error = check_transactional(part, replica, batch.sequence);
        }
        if (result->error == KAFKA_NONE && part->is_idempotent &&
            !sequence_guard_is_empty(&api->sequence_guard, env_now_ms(api->env)) &&
            !log_has_producer(replica_log(replica), batch.key.producer_id)) {
            blocked = sequence_guard_admit(&api->sequence_guard, &batch,
                                           replica_initial_epoch(replica), env_now_ms(api->env));
        }
        if (blocked != KAFKA_NONE) {
            append->error = blocked;
            append->message = retry_in_order;
        } else if (append->error == KAFKA_NONE) {
            append_validated(part, replica, result);
        }
        if (reports_log_start(append->error)) {
            append->log_start_offset = log_start(replica_log(replica));
        }
    } else if (!part->is_idempotent) {
        forward_if_moved(part);
    }
    if (part->is_idempotent && blocked == KAFKA_NONE) {
        record_result(part, &batch);
    }
    if (part->waiting) {
        produce->waiting++;
    } else {
        fill_result(part);
    }
    produce->next_part++;
}

static void process_parts(struct produce *produce, size_t budget);

static void on_validated(struct request *request, const struct validation_result *results,
                         size_t count)
{
    struct produce *produce = request->state;
    produce->job = NULL;
    for (size_t i = 0; i < count; i++) {
        struct replica *replica = find_leader(&produce->parts[produce->next_part]);
        if (replica != NULL && replica_is_paused(replica)) {
            break; /* The remaining batches are validated again after the pause. */
        }
        complete_next_part(produce, &results[i]);
    }
    request->api->mute_connection(request->api->ctx, request, false);
    process_parts(produce, 0);
}

static void on_pause_end(struct replica_watch *watch)
{
    struct produce *produce = CONTAINER_OF(watch, struct produce, pause_end);
    struct request *request = produce->request;
    env_timer_cancel(request->api->env, &produce->timeout);
    request->api->mute_connection(request->api->ctx, request, false);
    process_parts(produce, 0);
}

/* A redirected producer may arrive before the metadata that makes this broker the leader, and a
 * second refusal would make it back off. Returns true if the request waits for that metadata. */
static bool await_takeover(struct produce_part *part)
{
    struct produce *produce = part->produce;
    struct api_context *api = produce->request->api;
    struct replica *replica = part->append.error == KAFKA_NOT_LEADER_OR_FOLLOWER
                                  ? replicas_find(api->replicas, &part->topic_id, part->in->index)
                                  : NULL;
    if (replica == NULL || !replica_may_take_over(replica)) {
        return false;
    }
    if (produce->takeover_deadline_ms == 0) {
        produce->takeover_deadline_ms = env_now_ms(api->env) + TAKEOVER_WAIT_MS;
    }
    /* Only a leader can have verified a transactional batch. */
    if (env_now_ms(api->env) >= produce->takeover_deadline_ms || part->verified != NULL) {
        return false;
    }
    part->append.error = KAFKA_NONE;
    replica_watch(replica, &produce->pause_end);
    env_timer_set(api->env, &produce->timeout, produce->takeover_deadline_ms);
    api->mute_connection(api->ctx, produce->request, true);
    return true;
}

/* Sends the batches of the remaining partitions to a worker thread for validation, stopping at the
 * first partition that already has an error. */
static void start_validation_job(struct produce *produce)
{
    struct request *request = produce->request;
    produce->job = validation_job_new(request, on_validated);
    for (int32_t i = produce->next_part; i < produce->part_count; i++) {
        struct produce_part *part = &produce->parts[i];
        struct replica *replica = find_leader(part);
        if (replica == NULL ||
            !validation_job_add(produce->job, request->frame->data + frame_offset(part),
                                (size_t)part->in->records.size,
                                log_configuration(replica_log(replica)),
                                is_from_mirror(part->in))) {
            break;
        }
    }
    validation_job_submit(produce->job);
    request->api->mute_connection(request->api->ctx, request, true);
}

/* Like validate_batch(), but uses the work of a network thread if possible. */
static bool validate_part(const struct produce_part *part, const struct log_config *config,
                          size_t budget, struct validation_result *result)
{
    struct request *request = part->produce->request;
    int64_t now_ms = env_latest_ms(request->api->env);
    size_t offset = frame_offset(part);
    size_t size = (size_t)part->in->records.size;
    uint8_t *data = request->frame->data + offset;
    if (is_from_mirror(part->in)) {
        return validate_mirrored_batches(data, size, budget, result);
    }
    const struct verified_range *range = frame_summary_find(request->decoded, offset);
    if (range != NULL && range->has_summary && range->size == size &&
        batch_summary_is_acceptable(data, size, &range->summary, config, now_ms)) {
        *result = (struct validation_result){.summary = range->summary};
        return true;
    }
    return validate_batch(data, size, config, now_ms, budget, result);
}

static void prefetch_next_parts(const struct produce *produce)
{
    struct replica_manager *replicas = produce->request->api->replicas;
    struct replica_prefetch prefetch = {0};
    FOR_EACH(part, produce->parts + produce->next_part,
             MIN(produce->part_count - produce->next_part, REPLICA_PREFETCH_MAX)) {
        replica_prefetch_add(&prefetch, replicas_find(replicas, &part->topic_id, part->in->index),
                             part->in->records.data, part->in->records.size);
    }
    replica_prefetch_finish(&prefetch);
}

/* Validates and appends the batches of the remaining partitions. Once the validation cost would
 * exceed `budget`, validation moves from the event loop to a worker thread. */
static void process_parts(struct produce *produce, size_t budget)
{
    struct request *request = produce->request;
    const struct produce_request *body = request->body;
    struct env *env = request->api->env;
    while (produce->next_part < produce->part_count) {
        struct produce_part *part = &produce->parts[produce->next_part];
        if (produce->next_part % REPLICA_PREFETCH_MAX == 0) {
            prefetch_next_parts(produce);
        }
        if (part->append.error == KAFKA_NONE && produce->expansion_bytes > EXPANSION_BYTES_MAX) {
            part->append.error = KAFKA_REQUEST_TIMED_OUT; /* The producer retries this error. */
            part->append.message = "recompressing the batches to match compression.type enlarged "
                                   "the Produce request by more than 128 MiB; retry this batch";
        }
        struct replica *replica = find_leader(part);
        struct validation_result result;
        if (await_takeover(part)) {
            return;
        }
        if (replica == NULL) {
            complete_next_part(produce, NULL);
        } else if (replica_is_paused(replica)) {
            replica_defer_write(replica, &produce->pause_end, false);
            request->api->mute_connection(request->api->ctx, request, true);
            return;
        } else if (is_forwardable(produce) &&
                   produce_forwarding_defer(request->api->produce_forwarding, &part->topic_id,
                                            part->in->index, &produce->pause_end)) {
            request->api->mute_connection(request->api->ctx, request, true);
            return;
        } else if (validate_part(part, log_configuration(replica_log(replica)), budget, &result)) {
            budget -= result.cost;
            complete_next_part(produce, &result);
            validation_result_free(&result);
        } else {
            start_validation_job(produce);
            return;
        }
    }
    if (body->acks == 0 && first_error(produce) != KAFKA_NONE) {
        cancel_appends(produce, KAFKA_NONE); /* No later request may start. */
    }
    if (produce->waiting == 0) {
        finish(produce);
    } else if (produce->acks != 0) {
        produce->appended_ms = env_now_ms(env);
        env_timer_after(env, &produce->timeout, body->timeout_ms > 0 ? body->timeout_ms : 0);
    }
}

/* Runs the checks on one partition's data that do not need its log, in the same order as Kafka.
 * Returns a Kafka error code. */
static enum kafka_error check_part(struct produce_part *part, const struct image_topic *topic)
{
    const struct request *request = part->produce->request;
    const struct produce_request *body = request->body;
    if (topic == NULL || part->in->index < 0 || part->in->index >= topic->partition_count) {
        return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (is_from_mirror(part->in)) {
        RETURN_IF_ERROR(check_mirrored_records_field(part));
    } else {
        RETURN_IF_ERROR(check_records_field(part));
    }
    if (body->acks < -1 || body->acks > 1) {
        return KAFKA_INVALID_REQUIRED_ACKS;
    }
    /* Clients must not write to internal topics, because the coordinators trust their contents. */
    if (api_topic_internal(topic->name)) {
        part->append.message = "clients cannot write to an internal topic";
        return KAFKA_INVALID_TOPIC_EXCEPTION;
    }
    return KAFKA_NONE;
}

/* Returns 0 or the error for all partitions of a topic. `topic` is NULL if it does not exist. */
static enum kafka_error authorize_topic(const struct request *request,
                                        const struct image_topic *topic, struct wire_str name,
                                        bool by_id, enum acl_operation operation)
{
    const struct produce_request *body = request->body;
    enum kafka_error error =
        body->transactional_id.size < 0
            ? KAFKA_NONE
            : api_authorize(request, ACL_WRITE, ACL_TRANSACTIONAL_ID, body->transactional_id);
    RETURN_IF_ERROR(error);
    if (topic == NULL && by_id) {
        return KAFKA_UNKNOWN_TOPIC_ID;
    }
    /* A restored topic may borrow any object, so a forged record could expose another topic. */
    if (topic != NULL && strcmp(topic->name, REMOTE_LOG_METADATA_TOPIC) == 0 &&
        stored_table_count(request->api->image, STORED_RESTORES) > 0 &&
        api_authorize(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME) != KAFKA_NONE) {
        return KAFKA_TOPIC_AUTHORIZATION_FAILED;
    }
    /* The former leader has authorized the client. */
    if (body->is_forwarded && operation == ACL_WRITE) {
        return api_authorize(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME);
    }
    return api_authorize(request, operation, ACL_TOPIC, by_id ? wire_str(topic->name) : name);
}

/* Allocates a response entry and a struct produce_part for each partition in the request. */
static void create_parts(struct produce *produce)
{
    struct request *request = produce->request;
    const struct produce_request *body = request->body;
    bool by_id = request->header.api_version >= 13;
    for (int32_t i = 0; i < body->topic_data.count; i++) {
        produce->part_count += body->topic_data.items[i].partition_data.count;
    }
    produce->parts =
        arena_array(&request->arena, (size_t)produce->part_count, sizeof *produce->parts);
    API_ARRAY(request, produce->response->responses, body->topic_data.count);
    struct produce_part *part = produce->parts;
    bool is_authorized = body->topic_data.count > 0;
    for (int32_t i = 0; i < body->topic_data.count; i++) {
        const struct produce_request_topic *in = &body->topic_data.items[i];
        struct produce_response_response *out = &produce->response->responses.items[i];
        const struct image_topic *topic =
            by_id ? image_topic_by_id(request->api->image, &in->topic_id)
                  : api_topic(request->api->image, in->name, NULL);
        bool has_mirrored =
            in->partition_data.count > 0 && is_from_mirror(in->partition_data.items);
        enum kafka_error denied =
            authorize_topic(request, topic, in->name, by_id, has_mirrored ? ACL_ALTER : ACL_WRITE);
        is_authorized &= denied == KAFKA_NONE;
        if (denied == KAFKA_NONE && topic != NULL && !body->is_forwarded) {
            request_audit_write(request, &topic->id, topic->name);
        }
        uint64_t topic_key = sequence_guard_hash_topic(in->name, &in->topic_id);
        out->name = in->name;
        out->topic_id = in->topic_id;
        API_ARRAY(request, out->partition_responses, in->partition_data.count);
        for (int32_t j = 0; j < in->partition_data.count; j++, part++) {
            *part = (struct produce_part){.append = {.done = on_appended,
                                                     .ctx = part,
                                                     .account = request->context.account,
                                                     .log_append_time_ms = -1,
                                                     .log_start_offset = -1},
                                          .produce = produce,
                                          .in = &in->partition_data.items[j],
                                          .out = &out->partition_responses.items[j],
                                          .topic_id = topic != NULL ? topic->id : uuid_zero(),
                                          .topic_key = topic_key};
            part->out->index = part->in->index;
            part->out->current_leader.leader_id = -1;
            part->out->current_leader.leader_epoch = -1;
            /* The topic was authorized for the kind of its first partition's append. */
            part->append.error = denied != KAFKA_NONE ? denied
                                 : is_from_mirror(part->in) != has_mirrored
                                     ? KAFKA_INVALID_REQUEST
                                     : check_part(part, topic);
        }
    }
    request->api->validate_ahead(request->api->ctx, request, is_authorized);
}

/* Lists the partitions with transactional batches in produce->verification. Returns an error for
 * the whole request. */
static enum kafka_error collect_transactional(struct produce *produce)
{
    struct txn_verification *verification = &produce->verification;
    FOR_EACH_MUTABLE(part, produce->parts, produce->part_count) {
        const struct wire_records *records = &part->in->records;
        struct batch batch;
        if (records->size <= 0 ||
            batch_parse(records->data, (size_t)records->size, &batch, NULL) != ERR_NONE ||
            !(batch.attributes & BATCH_TRANSACTIONAL)) {
            continue;
        }
        if (verification->transactional_id.size < 0) {
            return KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        }
        if (part->append.error != KAFKA_NONE) {
            continue;
        }
        if (verification->count == 0) {
            verification->producer_id = batch.producer_id;
            verification->producer_epoch = batch.producer_epoch;
            verification->partitions = arena_array(
                &produce->request->arena, (size_t)produce->part_count, sizeof *part->verified);
        } else if (batch.producer_id != verification->producer_id ||
                   batch.producer_epoch != verification->producer_epoch) {
            return KAFKA_INVALID_PRODUCER_ID_MAPPING;
        }
        part->verified = &verification->partitions[verification->count++];
        part->verified->topic_id = part->topic_id;
        part->verified->partition = part->in->index;
    }
    return KAFKA_NONE;
}

static void on_verified(struct txn_verification *verification)
{
    struct produce *produce = CONTAINER_OF(verification, struct produce, verification);
    struct request *request = produce->request;
    FOR_EACH_MUTABLE(part, produce->parts, produce->part_count) {
        enum kafka_error error =
            part->verified != NULL ? part->verified->error : part->append.error;
        if (error == KAFKA_COORDINATOR_NOT_AVAILABLE ||
            (error == KAFKA_CONCURRENT_TRANSACTIONS && verification->level != TXN_CLIENT_V2)) {
            error = KAFKA_NOT_ENOUGH_REPLICAS; /* Every producer retries this error. */
            part->append.message = "the transaction coordinator cannot verify the partition yet";
        } else if (error == KAFKA_INVALID_TXN_STATE) {
            part->append.message = "the partition was not added to the transaction";
        }
        part->append.error = error;
    }
    request->api->mute_connection(request->api->ctx, request, false);
    process_parts(produce, EVENT_LOOP_BUDGET);
}

static void verify_and_process(struct produce *produce)
{
    struct request *request = produce->request;
    const struct produce_request *body = request->body;
    int16_t version = request->header.api_version;
    produce->verification.transactional_id = body->transactional_id;
    produce->verification.level = version >= 12   ? TXN_CLIENT_V2
                                  : version == 11 ? TXN_CLIENT_ABORTABLE
                                                  : TXN_CLIENT_ORIGINAL;
    produce->verification.done = on_verified;
    enum kafka_error error = collect_transactional(produce);
    for (int32_t i = 0; error != KAFKA_NONE && i < produce->part_count; i++) {
        produce->parts[i].append.error = error;
        produce->parts[i].append.message = "transactional batches need a transactional id, and "
                                           "must share one producer id and epoch";
    }
    if (error != KAFKA_NONE || produce->verification.count == 0) {
        process_parts(produce, EVENT_LOOP_BUDGET);
    } else if (txn_verify(request->api->transactions, &produce->verification)) {
        on_verified(&produce->verification);
    } else {
        request->api->mute_connection(request->api->ctx, request, true);
    }
}

void api_produce(struct request *request)
{
    struct produce *produce = arena_alloc(&request->arena, sizeof *produce);
    const struct produce_request *body = request->body;
    produce->request = request;
    produce->acks = body->is_forwarded && body->acks == 1 ? 0 : body->acks;
    produce->response = api_response(request);
    produce->timeout.fire = on_timeout;
    produce->pause_end.fire = on_pause_end;
    list_init(&produce->pause_end.node);
    request->state = produce;
    request->cancel = on_cancel;
    create_parts(produce);
    verify_and_process(produce);
}
