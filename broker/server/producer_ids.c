/* Allocates ids to idempotent producers from blocks that the controller assigns
 * (AllocateProducerIds, KIP-730). When a block runs out, requests wait for the next one. */
#include "broker/metadata/restores.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/allocate_producer_ids.h"

enum { PRODUCER_IDS_RETRY_MS = 100 };

static void on_block(void *ctx, const void *body)
{
    struct broker *broker = ctx;
    struct producer_ids *ids = &broker->producer_ids;
    const struct allocate_producer_ids_response *response = body;
    if (response->error_code != KAFKA_NONE) {
        env_log(broker->env,
                warning_limit_level(broker->env, &ids->request.warning, response->error_code),
                "cannot allocate a block of producer ids: %s; retrying",
                kafka_error_name(response->error_code));
        controller_request_resend_after(&ids->request, broker->env, PRODUCER_IDS_RETRY_MS);
        return;
    }
    ids->next = response->producer_id_start;
    ids->end = response->producer_id_start + response->producer_id_len;
    LIST_DRAIN(post, &ids->waiting, struct env_post, node) {
        env_post(broker->env, post);
    }
}

static void request_block(void *ctx)
{
    struct broker *broker = ctx;
    struct controller_request *request = &broker->producer_ids.request;
    if (rpc_is_pending(&request->call) || !server_is_serving(broker->phase)) {
        return;
    }
    struct allocate_producer_ids_request *body =
        controller_request_begin(request, WIRE_ALLOCATE_PRODUCER_IDS, request_block, broker);
    body->broker_id = broker->node_id;
    body->broker_epoch = broker->registration.broker_epoch;
    controller_request_send(request, broker->rpc, on_block);
}

int64_t producer_ids_next(void *ctx)
{
    struct broker *broker = ctx;
    struct producer_ids *ids = &broker->producer_ids;
    if (ids->next < ids->end && ids->next >= restores_min_producer_id(broker->image)) {
        return ids->next++;
    }
    return -1;
}

void producer_ids_wait(void *ctx, struct env_post *ready)
{
    struct broker *broker = ctx;
    struct producer_ids *ids = &broker->producer_ids;
    request_block(broker);
    ASSERT(list_empty(&ready->node));
    list_push(&ids->waiting, &ready->node);
}
