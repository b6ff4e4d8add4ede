/* What clean and unclean leader elections share: the conditions for a candidate, and the timer
 * that repeats an election that has to wait. */
#include "broker/controller/controller_internal.h"

enum { ELECTION_RETRY_MS = 500 };

bool election_may_lead(const struct partition_change *change, int32_t id)
{
    bool is_handing_over = id == change->partition->leader && change->handover == HANDOVER_SHUTDOWN;
    return id != NO_BROKER && id != change->leaving &&
           (id == change->returning || is_handing_over ||
            broker_active(change->controller->image, id));
}

bool election_has_directory(const struct partition_change *change, int32_t id)
{
    int32_t index = ids_index_of(change->partition->replicas, id);
    const struct image_broker *broker = image_broker(change->controller->image, id);
    return index >= 0 && broker != NULL &&
           image_has_directory(broker, &change->partition->directories[index]);
}

void election_retry_later(struct controller *controller)
{
    if (!env_timer_armed(&controller->election_timer)) {
        env_timer_after(controller->env, &controller->election_timer, ELECTION_RETRY_MS);
    }
}

void election_retry_now(struct controller *controller)
{
    if (env_timer_armed(&controller->election_timer)) {
        env_timer_after(controller->env, &controller->election_timer, 0);
    }
}
