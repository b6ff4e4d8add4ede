/* Allocates ids to idempotent producers from blocks that the controller assigns
 * (AllocateProducerIds, KIP-730). When a block runs out, requests wait for the next one. */
#include "broker/server/server_internal.h"
#include "common/base/assert.h"

enum { PRODUCER_IDS_RETRY_MS = 100 };

static void request_block(struct broker *broker);

static void on_retry(struct env_timer *timer)
{
    request_block(CONTAINER_OF(timer, struct broker, producer_ids.retry));
}

static void on_block(struct api_call *call)
{
    struct broker *broker = call->ctx;
    struct producer_ids *ids = &broker->producer_ids;
    const struct allocate_producer_ids_response *response = call->response;
    ids->in_flight = false;
    if (response->error_code == KAFKA_NONE) {
        ids->next = response->producer_id_start;
        ids->end = response->producer_id_start + response->producer_id_len;
        struct list *node;
        while ((node = list_pop(&ids->waiting)) != NULL) {
            env_post(broker->env, CONTAINER_OF(node, struct env_post, node));
        }
    } else {
        logger_line(env_logger(broker->env),
                    node_warning_level(broker, &ids->warning, response->error_code),
                    "cannot allocate a block of producer ids: %s; retrying",
                    kafka_error_name(response->error_code));
        ids->retry.fire = on_retry;
        env_timer_after(broker->env, &ids->retry, PRODUCER_IDS_RETRY_MS);
    }
    arena_free(&ids->arena);
}

static void request_block(struct broker *broker)
{
    struct producer_ids *ids = &broker->producer_ids;
    if (ids->in_flight || !node_serves(broker->phase)) {
        return;
    }
    ids->in_flight = true;
    struct allocate_producer_ids_request *request = arena_alloc(&ids->arena, sizeof *request);
    request->broker_id = broker->node_id;
    request->broker_epoch = broker->registration.broker_epoch;
    node_controller_request(broker, &ids->call, &ids->arena, WIRE_ALLOCATE_PRODUCER_IDS, request,
                            on_block);
}

int64_t node_next_producer_id(void *ctx)
{
    struct broker *broker = ctx;
    struct producer_ids *ids = &broker->producer_ids;
    if (ids->next < ids->end) {
        return ids->next++;
    }
    return -1;
}

void node_wait_producer_ids(void *ctx, struct env_post *ready)
{
    struct broker *broker = ctx;
    struct producer_ids *ids = &broker->producer_ids;
    request_block(broker);
    ASSERT(list_empty(&ready->node));
    list_push(&ids->waiting, &ready->node);
}

void node_producer_ids_free(struct broker *broker)
{
    struct producer_ids *ids = &broker->producer_ids;
    node_controller_cancel(broker, &ids->call);
    env_timer_cancel(broker->env, &ids->retry);
    arena_free(&ids->arena);
}
