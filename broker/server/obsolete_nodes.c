#include "broker/server/obsolete_nodes.h"

#include "broker/metadata/release_level.h"
#include "broker/metadata/stored_tables.h"
#include "broker/server/server_internal.h"

/* Returns true if `image` has the registration of this very process. */
static bool is_registered(const struct broker *broker, const struct image *image)
{
    const struct uuid *own = &broker->registration.incarnation_id;
    if (broker->settings->roles & BROKER_ROLE_BROKER) {
        const struct image_broker *node = image_broker(image, broker->node_id);
        return node != nullptr && uuid_equal(&node->incarnation_id, own);
    }
    const struct image_controller *node = image_controller(image, broker->node_id);
    return node != nullptr && uuid_equal(&node->incarnation_id, own);
}

static bool is_obsolete_controller(const struct image_controller *node)
{
    return node != nullptr && release_level_is_obsolete(node->features, node->feature_count);
}

/* Returns the id of an obsolete node that leads the quorum or is unfenced, or -1. */
static int32_t find_running_node(const struct broker *broker)
{
    int32_t leader_id = quorum_leader(broker->quorum);
    if (is_obsolete_controller(image_controller(broker->image, leader_id))) {
        return leader_id;
    }
    FOR_EACH_BROKER(node, broker->image) {
        if (!node->fenced && release_level_is_obsolete(node->features, node->feature_count)) {
            return node->id;
        }
    }
    return -1;
}

static bool require_stopped_nodes(struct broker *broker)
{
    bool has_refusing_controller =
        stored_table_number(broker->image, STORED_CLUSTER, STORED_KEY_OLDEST_RELEASE) >=
        BARNABAS_LEVEL_OLDEST;
    int32_t id = has_refusing_controller ? -1 : find_running_node(broker);
    if (id >= 0) {
        server_fail(broker, BROKER_EXIT_REFUSED,
                    "node %d runs " RELEASE_OBSOLETE ", which cannot share a cluster with this "
                    "release; " RELEASE_UPGRADE_REMEDY,
                    id);
    }
    return id < 0;
}

/* Only voters count, because a removed controller keeps its registration. */
static void report_new_voters(struct broker *broker, const struct image *before)
{
    const struct quorum_voter_set *set = quorum_voters(broker->quorum);
    FOR_EACH(voter, set->voters, set->count) {
        const struct image_controller *node = image_controller(broker->image, voter->id);
        const struct image_controller *old = image_controller(before, voter->id);
        if (is_obsolete_controller(node) &&
            (old == nullptr || !uuid_equal(&old->incarnation_id, &node->incarnation_id))) {
            env_error(broker->env,
                      "node %d has joined with " RELEASE_OBSOLETE ", which misreads the metadata "
                      "of this cluster; " RELEASE_UPGRADE_REMEDY,
                      voter->id);
        }
    }
}

bool obsolete_nodes_check(struct broker *broker, const struct image *before)
{
    if (is_registered(broker, before)) {
        report_new_voters(broker, before);
        return true;
    }
    return !is_registered(broker, broker->image) || require_stopped_nodes(broker);
}
