#include "broker/api/frame_inspectors.h"

#include "broker/log/write/frame_summary.h"
#include "common/wire/batch.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/produce.h"

enum {
    /* Checking a smaller frame on the event loop costs less than decoding it twice. */
    FRAME_MIN_BYTES = 2048,
    DECODED_MAX_BYTES = 1 << 20,
    /* The validation budget of a frame, in the units of validation_result.cost. It keeps one
     * request from delaying the thread's other connections by more than a few milliseconds. */
    BUDGET_PER_BYTE = 32,
    BUDGET_MAX = 2 << 20
};

static void summarize_batches(struct buf *frame, const struct produce_request *request)
{
    size_t budget =
        frame->size < BUDGET_MAX / BUDGET_PER_BYTE ? frame->size * BUDGET_PER_BYTE : BUDGET_MAX;
    FOR_EACH_ITEM(topic, request->topic_data) {
        for (int32_t j = 0; j < topic->partition_data.count; j++) {
            const struct wire_records *records = &topic->partition_data.items[j].records;
            if (records->size <= 0) {
                return;
            }
            struct verified_range range = {.offset = (size_t)(records->data - frame->data),
                                           .size = (size_t)records->size,
                                           .has_summary = true};
            if (!summarize_batch(frame->data + range.offset, range.size, &budget, &range.summary)) {
                return;
            }
            frame_summary_add(frame, &range);
        }
    }
}

void inspect_produce_request(const struct env *env, struct buf *frame, UNUSED int unused)
{
    struct wire_in in = wire_in_of(frame->data, frame->size);
    struct wire_request_header header;
    if (frame->size < FRAME_MIN_BYTES || wire_get_request_header(&in, &header) != ERR_NONE ||
        header.api_key != WIRE_PRODUCE) {
        return;
    }
    int64_t start_us = env_thread_cpu_us(env);
    LOCAL_ARENA(arena);
    struct produce_request request;
    if (wire_decode_within(&wire_produce_request, header.api_version, &in, &request, &arena,
                           DECODED_MAX_BYTES) == ERR_NONE) {
        summarize_batches(frame, &request);
    }
    frame_summary_set_cpu_us(frame, env_thread_cpu_us(env) - start_us);
}

static void verify_checksums(struct buf *frame, const struct wire_records *records)
{
    if (records->size <= 0) {
        return;
    }
    struct verified_range range = {.offset = (size_t)(records->data - frame->data)};
    struct batch batch;
    while (batch_parse(records->data + range.size, (size_t)records->size - range.size, &batch,
                       NULL) == ERR_NONE &&
           batch_crc_ok(records->data + range.size, &batch)) {
        range.size += batch.size;
    }
    frame_summary_add(frame, &range);
}

void inspect_fetch_response(UNUSED const struct env *env, struct buf *frame, int version)
{
    struct wire_in in = wire_in_of(frame->data, frame->size);
    LOCAL_ARENA(arena);
    struct fetch_response response;
    int32_t correlation_id;
    if (frame->size >= FRAME_MIN_BYTES &&
        wire_get_response_header(&in, WIRE_FETCH, (int16_t)version, &correlation_id) == ERR_NONE &&
        wire_decode_within(&wire_fetch_response, (int16_t)version, &in, &response, &arena,
                           DECODED_MAX_BYTES) == ERR_NONE) {
        FOR_EACH_ITEM(topic, response.responses) {
            for (int32_t j = 0; j < topic->partitions.count; j++) {
                verify_checksums(frame, &topic->partitions.items[j].records);
            }
        }
    }
}
