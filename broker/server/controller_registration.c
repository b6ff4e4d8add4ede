/* Registers this controller's endpoints with the active controller (KIP-919, Kafka's
 * ControllerRegistrationManager). DescribeCluster returns them to tools that use
 * --bootstrap-controller.
 *
 * Happy path: a leader is known -> the image lacks this incarnation id -> send
 * ControllerRegistration -> the record is committed and appears in the image.
 *
 * Failure modes:
 * - A request that is rejected or times out is retried after RETRY_MS.
 * - The active controller accepts every registration, so two controllers with the same node id
 *   replace each other's. The one that started later exits. A combined node cannot get that far,
 *   because it waits until its broker is registered. */
#include "broker/controller/mixed_cluster.h"
#include "broker/server/server_internal.h"
#include "common/base/runbooks.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/controller_registration.h"

/* Fewer reversions could be delayed requests of a process that has exited. */
enum { RETRY_MS = 1000, REVERSIONS_MAX = 3 };

static void resend(void *broker)
{
    controller_registration_update(broker);
}

static void on_registered(void *ctx, const void *response)
{
    struct broker *broker = ctx;
    struct controller_registration *self = &broker->controller_registration;
    enum kafka_error error =
        ((const struct controller_registration_response *)response)->error_code;
    if (error != KAFKA_NONE) {
        env_log(broker->env, warning_limit_level(broker->env, &self->request.warning, error),
                "registration of controller %d failed: %s; retrying", broker->node_id,
                kafka_error_name(error));
    }
    /* Check the registration again later even after success, in case its metadata record was lost
     * in a quorum leader change. */
    controller_request_resend_after(&self->request, broker->env, RETRY_MS);
}

/* Returns true if this controller is not yet registered and a leader can accept the request. */
static bool needs_registration(const struct broker *broker)
{
    const struct image_controller *known = image_controller(broker->image, broker->node_id);
    if (known != NULL && uuid_equal(&known->incarnation_id, &broker->registration.incarnation_id)) {
        return false;
    }
    if ((broker->settings->roles & BROKER_ROLE_BROKER) && broker->registration.broker_epoch < 0) {
        return false;
    }
    return (broker->settings->roles & BROKER_ROLE_CONTROLLER) && broker->phase < BROKER_STOPPING &&
           controller_request_is_idle(&broker->controller_registration.request) &&
           quorum_leader(broker->quorum) >= 0 &&
           image_feature_level(broker->image, "metadata.version") > 0;
}

/* Stops the node if the process that had its id before it keeps registering again. */
static void detect_duplicate(struct broker *broker)
{
    struct controller_registration *self = &broker->controller_registration;
    const struct uuid *own = &broker->registration.incarnation_id;
    const struct image_controller *known = image_controller(broker->image, broker->node_id);
    if (known == NULL || !(broker->settings->roles & BROKER_ROLE_CONTROLLER)) {
        return;
    }
    self->reversions +=
        uuid_equal(&self->seen, own) && uuid_equal(&known->incarnation_id, &self->predecessor);
    self->seen = known->incarnation_id;
    self->was_registered |= uuid_equal(&self->seen, own);
    if (!self->was_registered) {
        self->predecessor = self->seen;
    }
    if (self->reversions >= REVERSIONS_MAX) {
        server_fail(broker, BROKER_EXIT_REFUSED,
                    "node.id %d is in use by another controller, which is still running. Give this "
                    "node an unused node.id and an empty metadata directory, or stop the other "
                    "controller first if this node replaces it; see " RUNBOOK_DUPLICATE_NODE,
                    broker->node_id);
    }
}

void controller_registration_update(struct broker *broker)
{
    struct controller_registration *self = &broker->controller_registration;
    detect_duplicate(broker);
    if (!needs_registration(broker)) {
        return;
    }
    struct controller_registration_request *request =
        controller_request_begin(&self->request, WIRE_CONTROLLER_REGISTRATION, resend, broker);
    FILL_LISTENERS_AND_FEATURES(broker, API_CONTROLLER, &self->request.arena, request);
    /* A single-node cluster may have no controller listener, and then has nothing to register. */
    if (request->listeners.count == 0) {
        arena_free(&self->request.arena);
        return;
    }
    request->controller_id = broker->node_id;
    request->incarnation_id = broker->registration.incarnation_id;
    controller_request_send(&self->request, broker->rpc, on_registered);
}
