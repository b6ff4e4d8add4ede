/* GetTelemetrySubscriptions and PushTelemetry (KIP-714). As in Kafka, they need no permission.
 *
 * A worker matches the client against the subscriptions and decodes its metrics, because both take
 * time that depends on the input. broker/telemetry then decides whether the request is accepted. */
#include "broker/api/handlers.h"
#include "broker/env/client_job.h"
#include "broker/telemetry/subscription.h"
#include "broker/telemetry/telemetry.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/get_telemetry_subscriptions.h"
#include "common/wire/messages/push_telemetry.h"

struct telemetry_job {
    struct client_job base;
    struct request *request; /* Only for `done`. */
    struct image *image;
    struct arena arena;
    struct uuid instance_id;
    const char *client[CLIENT_SELECTORS];
    int32_t max_bytes;
    struct buf *frame; /* Holds the metrics of `push`. */
    struct push_telemetry_request push;

    struct telemetry_subscription subscription;
    struct telemetry_payload payload;
    enum kafka_error payload_error;
};

static void run(void *ctx)
{
    struct telemetry_job *job = ctx;
    const struct push_telemetry_request *push = &job->push;
    job->subscription =
        telemetry_subscription_of(job->image, &job->instance_id, job->client, &job->arena);
    job->payload.report = client_report_unknown();
    if (push->compression_type < BATCH_NONE || push->compression_type > BATCH_ZSTD) {
        job->payload_error = KAFKA_UNSUPPORTED_COMPRESSION_TYPE;
    } else if (push->metrics.size > job->max_bytes) {
        job->payload_error = KAFKA_TELEMETRY_TOO_LARGE;
    } else if (push->metrics.size > 0 && job->subscription.metrics.count > 0 &&
               push->subscription_id == job->subscription.id) {
        enum err error = telemetry_payload_decode((enum batch_codec)push->compression_type,
                                                  push->metrics, (size_t)job->max_bytes,
                                                  job->subscription.metrics, &job->payload);
        job->payload_error = error == ERR_NONE        ? KAFKA_NONE
                             : error == ERR_TOO_LARGE ? KAFKA_TELEMETRY_TOO_LARGE
                                                      : KAFKA_INVALID_RECORD;
    }
}

static struct telemetry_client client_of(const struct telemetry_job *job)
{
    const struct request_context *context = &job->request->context;
    const char *client_id = job->client[CLIENT_SELECTOR_CLIENT_ID];
    return (struct telemetry_client){.account = context->account,
                                     .instance_id = job->instance_id,
                                     .user = context->principal->name,
                                     .client_id = client_id != NULL ? client_id : "",
                                     .peer = &context->peer,
                                     .subscription = &job->subscription};
}

static void finish_get(void *ctx)
{
    static const int8_t CODECS[] = {BATCH_ZSTD, BATCH_LZ4, BATCH_GZIP, BATCH_SNAPPY};
    struct telemetry_job *job = ctx;
    struct request *request = job->request;
    struct get_telemetry_subscriptions_response *response = api_response(request);
    const struct telemetry_client client = client_of(job);
    response->error_code = telemetry_on_get(request->api->telemetry, &client);
    if (response->error_code == KAFKA_NONE) {
        struct setting_list metrics = job->subscription.metrics;
        response->client_instance_id = job->instance_id;
        response->subscription_id = job->subscription.id;
        response->accepted_compression_types.items =
            arena_dup(&request->arena, CODECS, sizeof CODECS);
        response->accepted_compression_types.count = sizeof CODECS;
        response->push_interval_ms = job->subscription.interval_ms;
        response->telemetry_max_bytes = job->max_bytes;
        response->delta_temporality = true;
        API_ARRAY(request, response->requested_metrics, metrics.count);
        for (size_t i = 0; i < metrics.count; i++) {
            response->requested_metrics.items[i] =
                wire_str(arena_strdup(&request->arena, metrics.items[i]));
        }
    }
    request_respond(request, response);
}

static void finish_push(void *ctx)
{
    struct telemetry_job *job = ctx;
    struct request *request = job->request;
    struct push_telemetry_response *response = api_response(request);
    const struct telemetry_client client = client_of(job);
    const struct telemetry_push push = {job->push.subscription_id, job->push.terminating,
                                        job->payload_error, &job->payload};
    response->error_code = telemetry_on_push(request->api->telemetry, &client, &push);
    if (response->error_code == KAFKA_NONE) {
        client_set_report(&request->counted_as, &job->payload.report, job->subscription.interval_ms,
                          env_now_ms(request->api->env));
    }
    request_respond(request, response);
}

static void release(void *ctx)
{
    struct telemetry_job *job = ctx;
    image_free(job->image);
    buf_unref(job->frame);
    arena_free(&job->payload.arena);
    arena_free(&job->arena);
}

static struct telemetry_job *job_new(struct request *request, const struct client_job_ops *ops,
                                     struct uuid instance_id)
{
    struct telemetry_job *job = client_job_new(sizeof *job, ops);
    const struct client_software *software = request->context.software;
    struct wire_str client_id = request->header.client_id;
    struct arena *arena = &job->arena;
    job->request = request;
    job->image = image_clone(request->api->image);
    job->frame = buf_ref(request->frame);
    job->instance_id = instance_id;
    job->max_bytes = settings_int(request->api->settings->values, "telemetry.max.bytes");
    const char **client = job->client;
    client[CLIENT_SELECTOR_INSTANCE_ID] =
        uuid_format(&instance_id, arena_alloc(arena, UUID_TEXT_BYTES));
    client[CLIENT_SELECTOR_CLIENT_ID] = client_id.size >= 0 ? wire_str_dup(arena, client_id) : NULL;
    /* Kafka uses this word for a client that has not named its software. */
    bool is_named = software != NULL && software->name[0] != '\0';
    client[CLIENT_SELECTOR_SOFTWARE_NAME] =
        arena_strdup(arena, is_named ? software->name : "unknown");
    client[CLIENT_SELECTOR_SOFTWARE_VERSION] =
        arena_strdup(arena, is_named ? software->version : "unknown");
    client[CLIENT_SELECTOR_SOURCE_ADDRESS] = arena_strdup(arena, request->context.peer.host);
    client[CLIENT_SELECTOR_SOURCE_PORT] = arena_printf(arena, "%u", request->context.peer.port);
    return job;
}

void api_get_telemetry_subscriptions(struct request *request)
{
    static const struct client_job_ops OPS = {"GetTelemetrySubscriptions", run, finish_get,
                                              release};
    const struct get_telemetry_subscriptions_request *body = request->body;
    struct uuid id = uuid_is_zero(&body->client_instance_id) ? env_random_uuid(request->api->env)
                                                             : body->client_instance_id;
    request_submit_job(request, &job_new(request, &OPS, id)->base);
}

void api_push_telemetry(struct request *request)
{
    static const struct client_job_ops OPS = {"PushTelemetry", run, finish_push, release};
    const struct push_telemetry_request *body = request->body;
    const struct uuid reserved = uuid_from_number(1);
    if (uuid_is_zero(&body->client_instance_id) ||
        uuid_equal(&body->client_instance_id, &reserved)) {
        api_respond_error(request, KAFKA_INVALID_REQUEST, NULL);
        return;
    }
    struct telemetry_job *job = job_new(request, &OPS, body->client_instance_id);
    job->push = *body;
    /* A client may close the connection right after its last push. */
    request->must_finish = true;
    request_submit_job(request, &job->base);
}
