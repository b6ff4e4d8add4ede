/* DescribeProducers (KIP-664) returns the producer state of a local replica, leader or follower. */
#include "broker/api/handlers.h"
#include "broker/log/log.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_producers.h"
#include "common/wire/topic_name.h"

enum { PRODUCERS_PER_STEP = 128 };

struct describe_operation {
    struct describe_producers_response *response;
    int32_t topic;
    int32_t partition;
    struct api_seen *seen;
    /* The producers that have yet to be added to the partition `out`, or NULL. */
    struct producer_list *producers;
    size_t producer_count;
    struct describe_producers_response_partition *out;
};

static void add_producers(struct describe_operation *state)
{
    struct describe_producers_response_partition *out = state->out;
    for (int i = 0; i < PRODUCERS_PER_STEP && state->producer_count > 0; i++) {
        struct log_producer known = producer_list_next(state->producers);
        __typeof__(&out->active_producers.items[0]) producer =
            &out->active_producers
                 .items[(size_t)out->active_producers.count - state->producer_count--];
        producer->producer_id = known.id;
        producer->producer_epoch = known.epoch;
        producer->last_sequence = known.last_sequence;
        producer->last_timestamp = known.last_timestamp;
        producer->coordinator_epoch = known.coordinator_epoch;
        producer->current_txn_start_offset = known.txn_first_offset;
    }
    if (state->producer_count == 0) {
        RELEASE_AND_NULL(producer_list_free, state->producers);
    }
}

static void describe_partition(struct request *request, struct wire_str name,
                               struct describe_producers_response_partition *out)
{
    struct describe_operation *state = request->state;
    const struct image_topic *topic = api_topic(request_image(request), name, NULL);
    out->error_message = WIRE_STR_NULL;
    struct replica *replica =
        api_replica(request, topic, false, out->partition_index, &out->error_code);
    if (replica == NULL) {
        out->error_code =
            topic_name_valid(name, NULL) ? out->error_code : KAFKA_INVALID_TOPIC_EXCEPTION;
        return;
    }
    out->error_code = replica_check(replica, -1, false);
    /* If the request repeats a partition, list its producers only the first time. Otherwise a small
     * request could cause a huge response. */
    if (out->error_code == KAFKA_NONE &&
        !api_seen(request, &state->seen, topic->partitions[out->partition_index])) {
        state->producers = producer_list_new(replica_log(replica), &state->producer_count);
        state->out = out;
        API_ARRAY(request, out->active_producers, state->producer_count);
    }
}

static void free_state(struct request *request)
{
    struct describe_operation *state = request->state;
    api_seen_free(&state->seen);
    RELEASE_AND_NULL(producer_list_free, state->producers);
}

static bool step(struct request *request)
{
    const struct describe_producers_request *body = request->body;
    struct describe_operation *state = request->state;
    if (state->producers != NULL) {
        add_producers(state);
        return true;
    }
    if (state->topic == state->response->topics.count) {
        free_state(request);
        request_respond(request, state->response);
        return false;
    }
    __typeof__(&body->topics.items[0]) requested = &body->topics.items[state->topic];
    __auto_type out = &state->response->topics.items[state->topic];
    if (state->partition == 0) {
        out->name = requested->name;
        API_ARRAY(request, out->partitions, requested->partition_indexes.count);
    }
    if (state->partition < out->partitions.count) {
        int32_t i = state->partition++;
        out->partitions.items[i].partition_index = requested->partition_indexes.items[i];
        describe_partition(request, requested->name, &out->partitions.items[i]);
    } else {
        state->topic++;
        state->partition = 0;
    }
    return true;
}

void api_describe_producers(struct request *request)
{
    const struct describe_producers_request *body = request->body;
    struct describe_operation *state = arena_alloc(&request->arena, sizeof *state);
    state->response = api_response(request);
    API_ARRAY(request, state->response->topics, body->topics.count);
    request->state = state;
    request->cancel = free_state;
    request_run_in_slices(request, step);
}
