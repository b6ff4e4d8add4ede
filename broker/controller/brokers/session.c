/* Questions about the sessions of brokers. heartbeat.c starts, renews and ends the sessions. */
#include "broker/controller/controller_internal.h"

struct session *session_of(struct controller *controller, int32_t broker_id)
{
    return HASH_GET(controller->sessions, &broker_id, sizeof broker_id);
}

int64_t session_end_ms(const struct controller *controller, const struct session *session)
{
    return session->evidence.last_heartbeat_ms + session->evidence.stalled_ms +
           controller->config.session_timeout_ms;
}

bool session_is_valid(struct controller *controller, const struct image_broker *broker)
{
    const struct session *session = session_of(controller, broker->id);
    return session != NULL && session->broker_epoch == broker->epoch && !broker->fenced &&
           env_now_ms(controller->env) < session_end_ms(controller, session);
}

bool session_is_connected(struct controller *controller, const struct image_broker *broker)
{
    const struct session *session = session_of(controller, broker->id);
    return session != NULL && session->broker_epoch == broker->epoch && session->evidence.connected;
}

struct session *session_if_heard(struct controller *controller, int32_t broker_id)
{
    struct session *session = session_of(controller, broker_id);
    const struct image_broker *broker = image_broker(controller->image, broker_id);
    bool is_current = session != NULL && broker != NULL && session->broker_epoch == broker->epoch;
    return is_current && session->evidence.is_heard ? session : NULL;
}

bool session_is_local(const struct controller *controller, int32_t broker_id)
{
    const struct image_broker *broker = image_broker(controller->image, broker_id);
    return broker != NULL &&
           uuid_equal(&broker->incarnation_id, &controller->config.incarnation_id);
}

unsigned session_faults(struct controller *controller, int32_t broker_id,
                        struct evidence_scope scope)
{
    const struct session *session = session_of(controller, broker_id);
    struct evidence_observer observer = {
        .now_ms = env_now_ms(controller->env),
        .session_timeout_ms = controller->config.session_timeout_ms,
        .unresponsive_timeout_ms = controller->config.unresponsive_timeout_ms,
        .is_local = session_is_local(controller, broker_id),
        .follows_outage = controller->follows_outage};
    return evidence_judge(session != NULL ? &session->evidence : NULL,
                          image_broker(controller->image, broker_id), &observer, scope);
}

unsigned session_replica_faults(struct controller *controller,
                                const struct image_partition *partition, int32_t broker_id,
                                int32_t leader)
{
    int32_t index = ids_index_of(partition->replicas, broker_id);
    struct evidence_scope scope = {index >= 0 ? &partition->directories[index] : NULL, leader};
    return session_faults(controller, broker_id, scope);
}

bool session_is_silent(struct controller *controller, int32_t broker_id)
{
    struct evidence_scope scope = {.leader = NO_BROKER};
    return (session_faults(controller, broker_id, scope) & FAULT_SILENT) != 0;
}
