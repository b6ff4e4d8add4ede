/* Waits until the metadata image is current.
 *
 * A read could be answered by a controller that has been replaced, so the broker makes a change and
 * waits for it to reach the image. It allocates a block of producer ids, which it does not use:
 * every broker may do that, also with Apache Kafka's controllers, and nothing else depends on it.
 * Concurrent waits share a request. */
#include "broker/tier/tier_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/allocate_producer_ids.h"

enum { RETRY_FIRST_MS = 100, RETRY_DOUBLINGS_MAX = 5 };

static void on_response(void *ctx, const void *body)
{
    struct tier *tier = ctx;
    struct controller_request *request = &tier->image_sync.request;
    const struct allocate_producer_ids_response *response = body;
    if (response->error_code != KAFKA_NONE || response->producer_id_start < 0) {
        env_log(tier->env, warning_limit_level(tier->env, &request->warning, response->error_code),
                "tiered storage: the controller has not confirmed the deletion of remote "
                "segments: AllocateProducerIds returned %s; retrying",
                kafka_error_name(response->error_code));
        controller_request_back_off(request, tier->env, RETRY_FIRST_MS, RETRY_DOUBLINGS_MAX);
        return;
    }
    request->failures = 0;
    tier->image_sync.producer_id = response->producer_id_start;
    image_sync_advance(tier);
}

static void send_request(void *ctx)
{
    struct tier *tier = ctx;
    struct image_sync *sync = &tier->image_sync;
    list_splice(&sync->sent, &sync->waiting);
    if (list_empty(&sync->sent)) {
        return;
    }
    struct allocate_producer_ids_request *body =
        controller_request_begin(&sync->request, WIRE_ALLOCATE_PRODUCER_IDS, send_request, tier);
    body->broker_id = tier->config.settings->node_id;
    const struct image_broker *broker = image_broker(tier->config.image, body->broker_id);
    body->broker_epoch = broker != NULL ? broker->epoch : -1;
    controller_request_send(&sync->request, tier->config.rpc, on_response);
}

void image_sync_advance(struct tier *tier)
{
    struct image_sync *sync = &tier->image_sync;
    if (sync->producer_id >= 0 && image_next_producer_id(tier->config.image) > sync->producer_id) {
        struct list *node;
        while ((node = list_pop(&sync->sent)) != NULL) {
            struct image_wait *wait = CONTAINER_OF(node, struct image_wait, node);
            wait->done(wait);
        }
        sync->producer_id = -1;
    }
    if (sync->producer_id < 0 && controller_request_is_idle(&sync->request)) {
        send_request(tier);
    }
}

void image_sync_wait(struct tier *tier, struct image_wait *wait)
{
    struct image_sync *sync = &tier->image_sync;
    list_push(&sync->waiting, &wait->node);
    if (sync->producer_id < 0 && controller_request_is_idle(&sync->request)) {
        send_request(tier);
    }
}
