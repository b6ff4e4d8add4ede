/* Questions about the sessions of brokers. heartbeat.c starts, renews and ends the sessions. */
#include "broker/controller/controller_internal.h"

struct session *session_of(struct controller *controller, int32_t broker_id)
{
    struct session *session = NULL;
    HASH_FIND(hh, controller->sessions, &broker_id, sizeof broker_id, session);
    return session;
}

int64_t session_end_ms(const struct controller *controller, const struct session *session)
{
    return session->last_heartbeat_ms + session->stalled_ms + controller->config.session_timeout_ms;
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
    return session != NULL && session->broker_epoch == broker->epoch && session->connected;
}

struct session *session_if_heard(struct controller *controller, int32_t broker_id)
{
    struct session *session = session_of(controller, broker_id);
    const struct image_broker *broker = image_broker(controller->image, broker_id);
    bool is_current = session != NULL && broker != NULL && session->broker_epoch == broker->epoch;
    return is_current && session->is_heard ? session : NULL;
}

bool session_is_local(const struct controller *controller, int32_t broker_id)
{
    const struct image_broker *broker = image_broker(controller->image, broker_id);
    return broker != NULL &&
           uuid_equal(&broker->incarnation_id, &controller->config.incarnation_id);
}

/* Brokers that fail together time out within one interval of each other. When the first does, the
 * others have therefore used more than half of their timeout. */
bool session_is_silent(struct controller *controller, int32_t broker_id)
{
    const struct session *session = session_of(controller, broker_id);
    int64_t now_ms = env_now_ms(controller->env);
    if (session_is_local(controller, broker_id)) {
        return false;
    }
    if (session == NULL || (session->is_heard ? !session->connected : controller->follows_outage)) {
        return true;
    }
    if (session->ping.timeout_ms > 0 &&
        session->last_heartbeat_ms < now_ms - CONTROLLER_PING_INTERVAL_MS &&
        now_ms - session->ping.last_ms > controller->config.unresponsive_timeout_ms / 2) {
        return true;
    }
    return session_end_ms(controller, session) - now_ms <=
           controller->config.session_timeout_ms / 2;
}

bool session_reports_unreachable(struct controller *controller, int32_t reporter, int32_t id)
{
    const struct session *session = session_of(controller, reporter);
    return session != NULL &&
           ids_contain((struct image_ids){session->unreachable, session->unreachable_count}, id);
}

bool hung_disks_has_replica(struct controller *controller, const struct image_partition *partition,
                            int32_t broker_id)
{
    const struct session *session = session_of(controller, broker_id);
    const struct image_broker *broker = image_broker(controller->image, broker_id);
    int32_t index = ids_index_of(partition->replicas, broker_id);
    if (session == NULL || broker == NULL || session->broker_epoch != broker->epoch || index < 0) {
        return false;
    }
    const struct hang_report *report = &session->hang;
    /* If all directories hang, the replica's need not be known. */
    return report->is_metadata_hung ||
           (report->dir_count > 0 && report->dir_count >= broker->log_dir_count) ||
           uuids_contain(report->dirs, report->dir_count, &partition->directories[index]);
}
