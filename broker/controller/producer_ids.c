/* AllocateProducerIds (KIP-730) gives brokers unique blocks of 1000 producer ids. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/restores.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/allocate_producer_ids.h"
#include "common/wire/messages/producer_ids_record.h"

enum { PRODUCER_ID_BLOCK = 1000 };

DEFINE_REJECT_CODE(allocate_producer_ids)

void allocate_producer_ids_handle(struct controller *controller, struct api_call *call,
                                  struct record_list *records)
{
    const struct allocate_producer_ids_request *request = call->request;
    struct allocate_producer_ids_response *response = call->response;
    const struct image_broker *broker = image_broker(controller->image, request->broker_id);
    if (broker == NULL || broker->epoch != request->broker_epoch) {
        response->error_code =
            broker == NULL ? KAFKA_BROKER_ID_NOT_REGISTERED : KAFKA_STALE_BROKER_EPOCH;
        return;
    }
    int64_t first = image_next_producer_id(controller->image);
    if (first > INT64_MAX - PRODUCER_ID_BLOCK) {
        env_error(controller->env,
                  "controller: cannot allocate producer ids: the id space is exhausted");
        response->error_code = KAFKA_UNKNOWN_SERVER_ERROR;
        return;
    }
    WIRE_MESSAGE(producer_ids_record, record);
    record.broker_id = request->broker_id;
    record.broker_epoch = request->broker_epoch;
    record.next_producer_id = first + PRODUCER_ID_BLOCK;
    record_list_add(records, RECORD_PRODUCER_IDS, 0, &record);
    response->producer_id_start = first;
    response->producer_id_len = PRODUCER_ID_BLOCK;
    env_info(controller->env,
             "controller: allocated producer ids %" PRId64 " to %" PRId64 " to broker %" PRId32,
             first, first + PRODUCER_ID_BLOCK - 1, request->broker_id);
}

void producer_ids_raise(const struct image *image, int64_t next_id, struct record_list *records)
{
    if (next_id > image_next_producer_id(image)) {
        struct producer_ids_record record = {
            .broker_id = -1, .broker_epoch = -1, .next_producer_id = next_id};
        record_list_add(records, RECORD_PRODUCER_IDS, 0, &record);
    }
    if (next_id > restores_min_producer_id(image)) {
        stored_table_put_number(records, STORED_CLUSTER, STORED_KEY_MIN_PRODUCER_ID, next_id);
    }
}
