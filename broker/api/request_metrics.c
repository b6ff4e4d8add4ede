#include "broker/api/request_metrics.h"

#include "broker/api/access.h"
#include "broker/api/fetch/fetch_request.h"
#include "broker/metrics/counters.h"
#include "broker/metrics/loop_profile.h"
#include "common/wire/kafka_error.h"
#include "common/wire/reflection.h"

static int type_of(int16_t key)
{
    ASSERT(key - WIRE_FIRST_PRIVATE_KEY < REQUEST_TYPE_FETCH_CONSUMER - REQUEST_TYPE_FIRST_PRIVATE);
    return key < WIRE_FIRST_PRIVATE_KEY ? key
                                        : REQUEST_TYPE_FIRST_PRIVATE + key - WIRE_FIRST_PRIVATE_KEY;
}

/* Calls `count` with the counters of the request's API, and for a Fetch also with those of its
 * kind. */
static void count_by_type(const struct request *request,
                          void (*count)(const struct request *request,
                                        struct request_counters *counters))
{
    struct counters *counters = request->api->counters;
    count(request, counters_of_request(counters, type_of(request->row->key)));
    if (request->row->key == WIRE_FETCH) {
        count(request, counters_of_request(counters, fetch_replica_id(request) >= 0
                                                         ? REQUEST_TYPE_FETCH_FOLLOWER
                                                         : REQUEST_TYPE_FETCH_CONSUMER));
    }
}

static void count_request(const struct request *request, struct request_counters *counters)
{
    if (request->encode_version >= 0 && request->encode_version < COUNTED_VERSIONS) {
        counters->by_version[request->encode_version]++;
    }
    struct timing *phases = counters->phases;
    timing_record(&phases[REQUEST_PHASE_TOTAL],
                  request->queued_us + request->completed_us - request->dispatched_us);
    if (request->api->counters->is_detailed) {
        int64_t returned_us =
            request->delayed_us != 0 ? request->delayed_us : request->completed_us;
        timing_record(&phases[REQUEST_PHASE_QUEUE], request->queued_us);
        timing_record(&phases[REQUEST_PHASE_LOCAL], returned_us - request->dispatched_us);
        timing_record(&phases[REQUEST_PHASE_REMOTE], request->completed_us - returned_us);
    }
}

void request_metrics_delayed(struct request *request)
{
    if (counters_are_detailed(request->api->counters)) {
        request->delayed_us = env_stopwatch_us(request->api->env);
    }
}

void request_metrics_complete(struct request *request)
{
    struct counters *counters = request->api->counters;
    if (counters == NULL || (request->row->key == WIRE_FETCH && !counters->is_detailed)) {
        return;
    }
    /* The cached time suffices for a request that was delayed, such as nearly every Produce. */
    const struct env *env = request->api->env;
    bool was_delayed = env->callback_start_us > request->dispatched_us;
    request->completed_us = was_delayed ? env->callback_start_us : env_stopwatch_us(env);
    count_by_type(request, count_request);
}

void request_metrics_begin_profile(struct request *request)
{
    if (counters_loop_profile(request->api->counters) != NULL) {
        request->topic_choice = arena_alloc(&request->arena, sizeof *request->topic_choice);
    }
}

/* Returns NULL unless the request began during a profile, and the loop is still being profiled. */
static struct loop_profile *profile_of(const struct request *request)
{
    return request->topic_choice != NULL ? request->api->counters->loop_profile : NULL;
}

static void offer_topic(const struct request *request, const struct uuid *topic_id)
{
    if (profile_of(request) != NULL) {
        loop_profile_offer_topic(profile_of(request), request->topic_choice, topic_id);
    }
}

void request_metrics_end_profile(const struct request *request, int64_t response_bytes)
{
    if (profile_of(request) == NULL) {
        return;
    }
    struct loop_request completed = {
        .client = request->counted_as,
        .api_key = request->header.api_key,
        .is_follower_fetch =
            request->header.api_key == WIRE_FETCH && scheduler_client_has_priority(request->client),
        .turns_us = scheduler_take_measured_us(request->api->env, request->client),
        .bytes = (int64_t)request->frame->size + response_bytes,
        .topic = *request->topic_choice};
    loop_profile_add_request(profile_of(request), &completed);
}

static void count_response(const struct request *request, struct request_counters *counters)
{
    timing_record(&counters->phases[REQUEST_PHASE_RESPONSE_QUEUE],
                  request->api->env->callback_start_us - request->completed_us);
}

void request_metrics_sent(const struct request *request)
{
    if (counters_are_detailed(request->api->counters)) {
        count_by_type(request, count_response);
    }
}

void request_metrics_errors(struct request *request, const void *response)
{
    struct counters *counters = request->api->counters;
    int16_t key = request->row->key;
    int64_t *counts = counters_are_detailed(counters) && request->local == NULL
                          ? counters_of_request(counters, type_of(key))->by_error
                          : NULL;
    /* The handlers of Produce and Fetch note their errors, which is cheaper than a search. */
    if (key != WIRE_PRODUCE && (key != WIRE_FETCH || counts != NULL)) {
        request->last_error = wire_count_errors(wire_api_of(key)->response, request->encode_version,
                                                response, counts, COUNTED_ERRORS);
    }
}

void request_metrics_add_errors(const struct request *request, const int64_t *counts)
{
    if (counters_are_detailed(request->api->counters)) {
        struct request_counters *counters =
            counters_of_request(request->api->counters, type_of(request->row->key));
        for (int i = 0; i < COUNTED_ERRORS; i++) {
            counters->by_error[i] += counts[i];
        }
    }
}

/* Returns false for success, and for errors that only reflect a client's outdated view. */
static bool is_failure(enum kafka_error error)
{
    switch (error) {
    case KAFKA_NONE:
    case KAFKA_NOT_LEADER_OR_FOLLOWER:
    case KAFKA_FENCED_LEADER_EPOCH:
    case KAFKA_UNKNOWN_LEADER_EPOCH:
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
    case KAFKA_UNKNOWN_TOPIC_ID:
    case KAFKA_OFFSET_OUT_OF_RANGE:
        return false;
    default:
        return true;
    }
}

void request_metrics_produced(const struct request *request, const struct uuid *topic_id,
                              enum kafka_error error)
{
    struct counters *counters = request->api->counters;
    offer_topic(request, topic_id);
    if (!counters_are_detailed(counters)) {
        return;
    }
    int index = error >= 0 && error + 1 < COUNTED_ERRORS ? error + 1 : 0;
    counters_of_request(counters, WIRE_PRODUCE)->by_error[index]++;
    counters_add_topic(counters, topic_id, METRIC_PRODUCE_REQUESTS, 1);
    if (is_failure(error)) {
        counters_add_topic(counters, topic_id, METRIC_FAILED_PRODUCE_REQUESTS, 1);
    }
}

void request_metrics_fetched(const struct request *request, const struct uuid *topic_id,
                             enum kafka_error error, int64_t bytes)
{
    struct counters *counters = request->api->counters;
    offer_topic(request, topic_id);
    if (fetch_replica_id(request) >= 0) {
        counters_add(counters, METRIC_REPLICATION_BYTES_OUT, bytes);
    } else {
        counters_add_topic(counters, topic_id, METRIC_BYTES_OUT, bytes);
    }
    if (counters_are_detailed(counters)) {
        counters_add_topic(counters, topic_id, METRIC_FAILED_FETCH_REQUESTS, is_failure(error));
        counters_add_topic(counters, topic_id, METRIC_FETCH_REQUESTS, 1);
    }
}

void request_metrics_failure(const struct request *request, struct client_failure failure)
{
    if (!request->is_own) {
        failure.user = request->context.principal->name;
        failure.host = request->context.peer.host;
        failure.client_id = request->header.client_id;
        failure_table_add(request->api->env, &failure);
    }
}

void request_metrics_write_failure(const struct request *request, const struct uuid *topic_id,
                                   enum kafka_error error, const char *message)
{
    const struct image_topic *topic = image_topic_by_id(request->api->image, topic_id);
    struct client_failure failure = {.kind = CLIENT_FAILURE_REJECTED_WRITE,
                                     .resource_type = ACL_TOPIC,
                                     .error = kafka_error_name(error),
                                     .detail = message};
    switch (error) {
    case KAFKA_TOPIC_AUTHORIZATION_FAILED: /* api_authorize() has counted these two. */
    case KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
    case KAFKA_NETWORK_EXCEPTION: /* The client has disconnected. */
    case KAFKA_CONCURRENT_TRANSACTIONS:
        return;
    case KAFKA_KAFKA_STORAGE_ERROR:
    case KAFKA_NOT_ENOUGH_REPLICAS:
    case KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case KAFKA_UNKNOWN_SERVER_ERROR:
        failure.kind = CLIENT_FAILURE_FAILED_WRITE;
        break;
    case KAFKA_REQUEST_TIMED_OUT: /* The client chooses the timeout, so this is no warning. */
        failure.kind = CLIENT_FAILURE_TIMED_OUT_WRITE;
        break;
    default:
        break;
    }
    if (topic != NULL && is_failure(error)) {
        failure.object = wire_str(topic->name);
        request_metrics_failure(request, failure);
    }
}
