/* DeleteRecords (KIP-107).
 *
 * Happy path: the leader advances the log start offset of each partition, waits for the followers
 * to do the same and for the offset checkpoints, and responds with the low watermarks. On a topic
 * with restore points, it first waits for the upload of the records, for up to half the timeout.
 *
 * Failure modes: an error affects only its partition. A timeout returns REQUEST_TIMED_OUT, although
 * the deletion continues. A leader change during the wait returns NOT_LEADER_OR_FOLLOWER. */
#include "broker/api/handlers.h"
#include "broker/env/audit.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/delete_records.h"

enum { NO_LOW_WATERMARK = -1 };
/* Kafka waits for no checkpoint, so with one replica it succeeds whatever the timeout is. */
enum { MIN_TIMEOUT_MS = 500 };
enum { UPLOAD_WAIT_MAX_MS = 10000, UPLOAD_POLL_MS = 100 };

struct delete_records;

struct delete_part {
    struct replica_watch watch;
    struct delete_records *operation;
    struct delete_records_response_partition *out;
    struct uuid topic_id;
    int64_t offset;
    enum { PART_DONE, PART_AWAITS_UPLOAD, PART_AWAITS_FOLLOWERS } state;
};

struct delete_records {
    struct request *request;
    struct delete_records_response *response;
    struct delete_part *parts;
    int32_t part_count;
    int32_t waiting;
    struct env_timer timeout;
    struct env_timer upload_poll;
    int64_t upload_deadline_ms;
    const char *requester;
    struct audit_batch audit;
};

static void fail(struct delete_part *part, enum kafka_error error)
{
    ASSERT(error != KAFKA_NONE);
    part->out->error_code = error;
    part->out->low_watermark = NO_LOW_WATERMARK;
}

static void finish(struct delete_records *operation)
{
    env_timer_cancel(operation->request->api->env, &operation->timeout);
    env_timer_cancel(operation->request->api->env, &operation->upload_poll);
    request_respond(operation->request, operation->response);
}

/* Returns true, and fills in the partition's result, if its low watermark has reached the requested
 * offset or an error has occurred. */
static bool try_complete(struct delete_part *part, struct replica *replica)
{
    enum kafka_error error = replica_check(replica, -1, true);
    if (error != KAFKA_NONE) {
        fail(part, error);
        return true;
    }
    int64_t low = replica_low_watermark(replica);
    if (low < part->offset) {
        return false;
    }
    part->out->low_watermark = low;
    return true;
}

static void wait_on(struct delete_part *part, struct replica *replica);

static void on_replica_changed(struct replica_watch *watch)
{
    struct delete_part *part = CONTAINER_OF(watch, struct delete_part, watch);
    struct delete_records *operation = part->operation;
    ASSERT(part->state == PART_AWAITS_FOLLOWERS && operation->waiting > 0);
    part->state = PART_DONE;
    operation->waiting--;
    struct replica *replica = replicas_find(operation->request->api->replicas, &part->topic_id,
                                            part->out->partition_index);
    if (replica == NULL) {
        fail(part, KAFKA_NOT_LEADER_OR_FOLLOWER);
    } else if (!try_complete(part, replica)) {
        wait_on(part, replica);
    }
    if (operation->waiting == 0) {
        finish(operation);
    }
}

static void wait_on(struct delete_part *part, struct replica *replica)
{
    part->watch.fire = on_replica_changed;
    part->state = PART_AWAITS_FOLLOWERS;
    part->operation->waiting++;
    replica_watch(replica, &part->watch);
}

static void cancel_waits(struct delete_records *operation)
{
    FOR_EACH_MUTABLE(part, operation->parts, operation->part_count) {
        if (part->state == PART_AWAITS_FOLLOWERS) {
            replica_watch_cancel(&part->watch);
        }
        if (part->state != PART_DONE) {
            part->state = PART_DONE;
            fail(part, KAFKA_REQUEST_TIMED_OUT);
        }
    }
    operation->waiting = 0;
}

static void on_timeout(struct env_timer *timer)
{
    struct delete_records *operation = CONTAINER_OF(timer, struct delete_records, timeout);
    cancel_waits(operation);
    finish(operation);
}

static void on_cancel(struct request *request)
{
    struct delete_records *operation = request->state;
    env_timer_cancel(request->api->env, &operation->timeout);
    env_timer_cancel(request->api->env, &operation->upload_poll);
    cancel_waits(operation);
}

/* The deletion cannot be undone, so it is audited without waiting for the followers. */
static enum kafka_error advance_log_start(struct delete_part *part, struct replica *replica)
{
    struct delete_records *operation = part->operation;
    int64_t previous = replica_log(replica) != NULL ? log_start(replica_log(replica)) : INT64_MAX;
    enum kafka_error error = replica_delete_records(replica, &part->offset);
    if (error == KAFKA_NONE && part->offset > previous) {
        audit_about_topic(&operation->audit, replica_topic(replica));
        audit_add(&operation->audit, operation->requester,
                  "deleted the records of %s-%d below offset %lld", replica_topic(replica),
                  (int)part->out->partition_index, (long long)part->offset);
    }
    return error;
}

/* `replica` is NULL if it has gone while the deletion waited for the upload. */
static void start_deletion(struct delete_part *part, struct replica *replica)
{
    struct delete_records *operation = part->operation;
    struct env *env = operation->request->api->env;
    enum kafka_error error = replica != NULL ? replica_check_deletion(replica, &part->offset)
                                             : KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (error == KAFKA_NONE && api_upload_before_deletion(replica, &part->offset) &&
        env_now_ms(env) < operation->upload_deadline_ms) {
        part->state = PART_AWAITS_UPLOAD;
        operation->waiting++;
        operation->request->must_finish = true;
        env_timer_after(env, &operation->upload_poll, UPLOAD_POLL_MS);
        return;
    }
    if (error == KAFKA_NONE) {
        error = advance_log_start(part, replica);
    }
    if (error != KAFKA_NONE) {
        fail(part, error);
    } else if (!try_complete(part, replica)) {
        wait_on(part, replica);
    }
}

static void poll_uploads(struct env_timer *timer)
{
    struct delete_records *operation = CONTAINER_OF(timer, struct delete_records, upload_poll);
    struct api_context *api = operation->request->api;
    FOR_EACH_MUTABLE(part, operation->parts, operation->part_count) {
        if (part->state == PART_AWAITS_UPLOAD) {
            part->state = PART_DONE;
            operation->waiting--;
            start_deletion(
                part, replicas_find(api->replicas, &part->topic_id, part->out->partition_index));
        }
    }
    audit_write(api->env, &operation->audit, true);
    if (operation->waiting == 0) {
        finish(operation);
    }
}

static void delete_one(struct delete_part *part, const struct image_topic *topic, int64_t offset)
{
    struct request *request = part->operation->request;
    enum kafka_error error = KAFKA_NONE;
    struct replica *replica =
        api_replica(request, topic, false, part->out->partition_index, &error);
    if (topic != NULL && api_topic_internal(topic->name)) {
        error = KAFKA_INVALID_TOPIC_EXCEPTION;
    }
    if (error == KAFKA_NONE) {
        part->offset = offset;
        part->topic_id = topic->id;
        start_deletion(part, replica);
    } else {
        fail(part, error);
    }
}

/* Allocates the response and starts the deletion in each partition. */
static void delete_all(struct delete_records *operation)
{
    struct request *request = operation->request;
    const struct delete_records_request *body = request->body;
    operation->part_count =
        ARRAY_SUM(int32_t, topic, body->topics.items, body->topics.count, topic->partitions.count);
    operation->parts =
        arena_array(&request->arena, (size_t)operation->part_count, sizeof *operation->parts);
    API_ARRAY(request, operation->response->topics, body->topics.count);
    struct delete_part *part = operation->parts;
    for (int32_t i = 0; i < body->topics.count; i++) {
        __typeof__(&body->topics.items[0]) requested = &body->topics.items[i];
        __auto_type out = &operation->response->topics.items[i];
        const struct image_topic *topic = api_topic(request->api->image, requested->name, NULL);
        out->name = requested->name;
        API_ARRAY(request, out->partitions, requested->partitions.count);
        for (int32_t j = 0; j < requested->partitions.count; j++, part++) {
            part->operation = operation;
            part->out = &out->partitions.items[j];
            part->out->partition_index = requested->partitions.items[j].partition_index;
            delete_one(part, topic, requested->partitions.items[j].offset);
        }
    }
}

void api_delete_records(struct request *request)
{
    const struct delete_records_request *body = request->body;
    struct delete_records *operation = arena_alloc(&request->arena, sizeof *operation);
    operation->request = request;
    operation->response = api_response(request);
    operation->requester = api_requester(request);
    int64_t timeout_ms = body->timeout_ms > MIN_TIMEOUT_MS ? body->timeout_ms : MIN_TIMEOUT_MS;
    operation->upload_poll.fire = poll_uploads;
    operation->upload_deadline_ms = request->arrived_ms + MIN(timeout_ms / 2, UPLOAD_WAIT_MAX_MS);
    delete_all(operation);
    audit_write(request->api->env, &operation->audit, true);
    if (operation->waiting == 0) {
        request_respond(request, operation->response);
        return;
    }
    request->state = operation;
    request->cancel = on_cancel;
    operation->timeout.fire = on_timeout;
    env_timer_set(request->api->env, &operation->timeout, request->arrived_ms + timeout_ms);
}
