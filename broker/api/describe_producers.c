/* DescribeProducers (KIP-664) returns the producer state of a local replica, leader or follower. */
#include "broker/api/handlers.h"

static void list_producers(struct request *request, const struct log *log,
                           struct describe_producers_response_partition *out)
{
    size_t count = log_producers(log, NULL);
    struct log_producer *known = arena_array(&request->arena, count, sizeof *known);
    (void)log_producers(log, known);
    API_ARRAY(request, out->active_producers, count);
    for (size_t i = 0; i < count; i++) {
        __typeof__(&out->active_producers.items[0]) producer = &out->active_producers.items[i];
        producer->producer_id = known[i].id;
        producer->producer_epoch = known[i].epoch;
        producer->last_sequence = known[i].last_sequence;
        producer->last_timestamp = known[i].last_timestamp;
        producer->coordinator_epoch = known[i].coordinator_epoch;
        producer->current_txn_start_offset = known[i].txn_first_offset;
    }
}

struct description {
    struct describe_producers_response *response;
    int32_t topic;
    int32_t partition;
    struct api_seen *seen;
};

static void describe_partition(struct request *request, struct wire_str name,
                               struct describe_producers_response_partition *out)
{
    struct description *state = request->state;
    const struct image_topic *topic = api_topic(request_image(request), name, NULL);
    out->error_message = WIRE_STR_NULL;
    struct replica *replica =
        api_replica(request, topic, false, out->partition_index, &out->error_code);
    if (replica == NULL) {
        out->error_code =
            api_topic_name_valid(name) ? out->error_code : KAFKA_INVALID_TOPIC_EXCEPTION;
        return;
    }
    out->error_code = replica_check(replica, -1, false);
    /* If the request repeats a partition, list its producers only the first time. Otherwise a small
     * request could cause a huge response. */
    if (out->error_code == KAFKA_NONE &&
        !api_seen(request, &state->seen, topic->partitions[out->partition_index])) {
        list_producers(request, replica_log(replica), out);
    }
}

static void free_state(struct request *request)
{
    api_seen_free(&((struct description *)request->state)->seen);
}

static bool step(struct request *request)
{
    const struct describe_producers_request *body = request->body;
    struct description *state = request->state;
    if (state->topic == state->response->topics.count) {
        free_state(request);
        request_respond(request, state->response);
        return false;
    }
    __typeof__(&body->topics.items[0]) requested = &body->topics.items[state->topic];
    __typeof__(&state->response->topics.items[0]) out =
        &state->response->topics.items[state->topic];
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
    struct description *state = arena_alloc(&request->arena, sizeof *state);
    state->response = api_response(request);
    API_ARRAY(request, state->response->topics, body->topics.count);
    request->state = state;
    request->cancel = free_state;
    request_run_in_slices(request, step);
}
