/* SkipDamage, a private API, gives up the records of one damaged range of a local replica.
 *
 * Happy path: the log replaces the range with an empty batch and syncs it. Replicas with the same
 * damage then repair themselves from this one.
 *
 * Failure modes: nothing is changed unless the log lists exactly the requested range
 * (OFFSET_OUT_OF_RANGE) and its repair has failed (OPERATION_NOT_ATTEMPTED). After
 * REQUEST_TIMED_OUT, the range may still be skipped. */
#include "broker/api/handlers.h"
#include "broker/env/audit.h"
#include "broker/log/repair/damage.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/skip_damage.h"

enum { SKIP_TIMEOUT_MS = 10000 };

/* A skip cannot be cancelled, so this outlives its request. It stays in api->skips until the log
 * calls back, or until shutdown if the log is freed first. */
struct pending_skip {
    struct list node;
    struct api_context *api;
    struct request *request; /* NULL once the request has ended. */
    struct env_timer timeout;
    struct audit_batch audit;
    char description[]; /* For the broker's log. */
};

static void on_cancel(struct request *request)
{
    struct pending_skip *skip = request->state;
    env_timer_cancel(request->api->env, &skip->timeout);
    skip->request = NULL;
}

static void on_timeout(struct env_timer *timer)
{
    struct pending_skip *skip = CONTAINER_OF(timer, struct pending_skip, timeout);
    struct request *request = skip->request;
    skip->request = NULL;
    api_respond_error(request, KAFKA_REQUEST_TIMED_OUT,
                      "the log has not finished replacing the range");
}

static enum kafka_error kafka_error_of(enum err error)
{
    switch ((int)error) {
    case ERR_NONE:
        return KAFKA_NONE;
    case ERR_NOT_FOUND:
        return KAFKA_OFFSET_OUT_OF_RANGE;
    case ERR_BUSY:
    case ERR_CANCELLED:
        return KAFKA_OPERATION_NOT_ATTEMPTED;
    default:
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
}

static void on_skipped(void *ctx, enum err error, const struct err_text *text)
{
    struct pending_skip *skip = ctx;
    struct request *request = skip->request;
    const char *message = error == ERR_NONE ? "done" : text->text;
    env_warn(skip->api->env, "%s: %s", skip->description, message);
    if (kafka_error_of(error) == KAFKA_NONE || kafka_error_of(error) == KAFKA_KAFKA_STORAGE_ERROR) {
        audit_write(skip->api->env, &skip->audit, error == ERR_NONE);
    } else {
        audit_discard(&skip->audit);
    }
    env_timer_cancel(skip->api->env, &skip->timeout);
    list_remove(&skip->node);
    mem_free(skip);
    if (request != NULL) {
        api_respond_error(request, kafka_error_of(error), error != ERR_NONE ? message : NULL);
    }
}

static void start_skip(struct request *request, struct replica *replica)
{
    const struct skip_damage_request *body = request->body;
    const char *description = arena_printf(
        &request->arena, "%s asked to skip the damaged offsets %lld to %lld of %s-%d",
        api_requester(request), (long long)body->first_offset, (long long)(body->next_offset - 1),
        replica_topic(replica), (int)body->partition);
    size_t size = strlen(description) + 1;
    struct pending_skip *skip = mem_zalloc(sizeof *skip + size);
    memcpy(skip->description, description, size);
    audit_about_topic(&skip->audit, replica_topic(replica));
    audit_add(&skip->audit, api_requester(request),
              "skipped the damaged offsets %lld to %lld of %s-%d", (long long)body->first_offset,
              (long long)(body->next_offset - 1), replica_topic(replica), (int)body->partition);
    skip->api = request->api;
    skip->request = request;
    skip->timeout.fire = on_timeout;
    list_push(&request->api->skips, &skip->node);
    request->state = skip;
    request->cancel = on_cancel;
    env_timer_set(request->api->env, &skip->timeout,
                  env_now_ms(request->api->env) + SKIP_TIMEOUT_MS);
    log_skip_damage(replica_log(replica), body->first_offset, body->next_offset, on_skipped, skip);
}

void api_skip_damage(struct request *request)
{
    const struct skip_damage_request *body = request->body;
    /* The name was authorized. The id shows that the topic is still the one in the preview. */
    const struct image_topic *topic = api_topic(request->api->image, body->topic, NULL);
    if (topic != NULL && !uuid_equal(&topic->id, &body->topic_id)) {
        api_respond_error(request, KAFKA_INCONSISTENT_TOPIC_ID,
                          "the topic has been deleted and recreated");
        return;
    }
    enum kafka_error error = KAFKA_NONE;
    struct replica *replica = api_replica(request, topic, false, body->partition, &error);
    if (replica == NULL || replica_log(replica) == NULL) {
        api_respond_error(request, replica == NULL ? error : KAFKA_KAFKA_STORAGE_ERROR,
                          "this broker has no online replica of the partition");
        return;
    }
    const struct log_damage *damage = log_damage_from(replica_log(replica), body->first_offset);
    if (damage == NULL || damage->first_offset != body->first_offset ||
        damage->next_offset != body->next_offset) {
        api_respond_error(request, KAFKA_OFFSET_OUT_OF_RANGE,
                          "the replica has no damaged range with exactly these offsets");
    } else if (damage->state == LOG_DAMAGE_REPAIRING) {
        api_respond_error(request, KAFKA_OPERATION_NOT_ATTEMPTED, "the range is being repaired");
    } else if (damage->state == LOG_DAMAGE_SOURCE_UNAVAILABLE && !body->accept_unavailable_source) {
        api_respond_error(request, KAFKA_OPERATION_NOT_ATTEMPTED,
                          "a replica that may have an intact copy cannot be reached");
    } else {
        start_skip(request, replica);
    }
}

void api_free_pending_skips(struct api_context *api)
{
    while (api->skips.next != NULL && !list_empty(&api->skips)) {
        struct pending_skip *skip = CONTAINER_OF(api->skips.next, struct pending_skip, node);
        audit_write(api->env, &skip->audit, false);
        list_remove(&skip->node);
        mem_free(skip);
    }
}
