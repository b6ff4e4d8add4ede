/* InitProducerId gives an idempotent producer a new id with epoch 0 (KIP-98, KIP-360). If the
 * broker's block of ids is exhausted, the request waits for the next block. Transactions are not
 * supported, so a transactional id is rejected with INVALID_REQUEST. */
#include "broker/api/handlers.h"

struct init {
    struct request *request;
    struct env_post ready;
};

static void respond(struct request *request, int64_t producer_id)
{
    struct init_producer_id_response *response = api_response(request);
    response->producer_id = producer_id;
    response->producer_epoch = 0;
    request_respond(request, response);
}

static void try_allocate(struct env_post *post)
{
    struct init *init = CONTAINER_OF(post, struct init, ready);
    struct api_context *api = init->request->api;
    int64_t producer_id = api->next_producer_id(api->ctx);
    if (producer_id >= 0) {
        respond(init->request, producer_id);
    } else {
        api->wait_producer_ids(api->ctx, &init->ready);
    }
}

static void on_cancel(struct request *request)
{
    struct init *init = request->state;
    env_post_cancel(request->api->env, &init->ready);
}

void api_init_producer_id(struct request *request)
{
    const struct init_producer_id_request *body = request->body;
    bool inconsistent = (body->producer_id == -1) != (body->producer_epoch == -1);
    int16_t denied =
        body->transactional_id.size >= 0
            ? api_authorize(request, ACL_WRITE, ACL_TRANSACTIONAL_ID, body->transactional_id)
            : api_authorize_idempotence(request);
    if (denied != KAFKA_NONE || body->transactional_id.size >= 0 || inconsistent) {
        struct init_producer_id_response *response = api_response(request);
        response->error_code = denied != KAFKA_NONE ? denied : KAFKA_INVALID_REQUEST;
        response->producer_id = -1;
        response->producer_epoch = -1;
        request_respond(request, response);
        return;
    }
    struct init *init = arena_alloc(&request->arena, sizeof *init);
    init->request = request;
    env_post_init(&init->ready, try_allocate);
    request->state = init;
    request->cancel = on_cancel;
    try_allocate(&init->ready);
}
