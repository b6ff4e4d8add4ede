#include "broker/server/previous_release.h"

#include "broker/metadata/release_level.h"
#include "broker/server/server_internal.h"

/* Returns the id of an unfenced broker or of a dedicated controller with that release, or -1. Only
 * voters count, because a removed controller keeps its registration. */
static int32_t find_running_node(const struct broker *broker)
{
    FOR_EACH_BROKER(node, broker->image) {
        if (!node->fenced && release_level_is_previous(node->features, node->feature_count)) {
            return node->id;
        }
    }
    const struct quorum_voter_set *set = quorum_voters(broker->quorum);
    FOR_EACH(voter, set->voters, set->count) {
        const struct image_controller *node = image_controller(broker->image, voter->id);
        if (node != nullptr && image_broker(broker->image, voter->id) == nullptr &&
            release_level_is_previous(node->features, node->feature_count)) {
            return voter->id;
        }
    }
    return -1;
}

void previous_release_update(struct broker *broker)
{
    if (!(broker->settings->roles & BROKER_ROLE_BROKER)) {
        return;
    }
    int32_t id = find_running_node(broker);
    if (!replicas_note_previous_release(broker->replicas, id >= 0)) {
        return;
    }
    if (id >= 0) {
        env_warn(broker->env,
                 "node %d runs 0.13.0, so this broker acknowledges acks=1 writes before they are "
                 "replicated, and a failover can lose them; upgrade every node",
                 id);
    } else {
        env_info(broker->env, "no node runs 0.13.0, so this broker now answers acks=1 as acks=all");
    }
}
