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

void api_describe_producers(struct request *request)
{
    const struct describe_producers_request *body = request->body;
    struct describe_producers_response *response = api_response(request);
    struct api_seen *seen = NULL;
    API_ARRAY(request, response->topics, body->topics.count);
    for (int32_t i = 0; i < body->topics.count; i++) {
        __typeof__(&body->topics.items[0]) requested = &body->topics.items[i];
        __typeof__(&response->topics.items[0]) out = &response->topics.items[i];
        const struct image_topic *topic = api_topic(request->api->image, requested->name, NULL);
        out->name = requested->name;
        API_ARRAY(request, out->partitions, requested->partition_indexes.count);
        for (int32_t j = 0; j < requested->partition_indexes.count; j++) {
            struct describe_producers_response_partition *partition = &out->partitions.items[j];
            partition->partition_index = requested->partition_indexes.items[j];
            partition->error_message = WIRE_STR_NULL;
            struct replica *replica = api_replica(request, topic, false, partition->partition_index,
                                                  &partition->error_code);
            if (replica != NULL) {
                partition->error_code = replica_check(replica, -1, false);
            } else if (!api_topic_name_valid(requested->name)) {
                partition->error_code = KAFKA_INVALID_TOPIC_EXCEPTION;
            }
            /* If the request repeats a partition, list its producers only the first time. Otherwise
             * a small request could cause a huge response. */
            if (partition->error_code == KAFKA_NONE && !api_seen(request, &seen, replica)) {
                list_producers(request, replica_log(replica), partition);
            }
        }
    }
    api_seen_free(&seen);
    request_respond(request, response);
}
