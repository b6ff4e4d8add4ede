/* The checks of a request's cluster, partition and epoch that several handlers share. */
#include "broker/quorum/handlers/handlers.h"

bool quorum_cluster_id_matches(const struct quorum *quorum, struct wire_str cluster_id)
{
    return cluster_id.size < 0 || wire_str_is(cluster_id, quorum->config.cluster_id);
}

enum kafka_error quorum_validate_target(const struct quorum *quorum, struct wire_str cluster_id,
                                        bool is_metadata_partition)
{
    if (!quorum_cluster_id_matches(quorum, cluster_id)) {
        return KAFKA_INCONSISTENT_CLUSTER_ID;
    }
    return is_metadata_partition ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
}

enum kafka_error quorum_validate_leader_epoch(const struct quorum *quorum, int32_t epoch)
{
    if (quorum->failed || quorum->closing || quorum->role == QUORUM_OPENING) {
        return KAFKA_BROKER_NOT_AVAILABLE;
    }
    if (epoch < 0) {
        return KAFKA_INVALID_REQUEST;
    }
    if (epoch != quorum->election.epoch) {
        return epoch < quorum->election.epoch ? KAFKA_FENCED_LEADER_EPOCH
                                              : KAFKA_UNKNOWN_LEADER_EPOCH;
    }
    /* A single voter becomes leader before quorum-state is fsynced. It must not serve records until
     * then, because after a power loss it could reuse the same epoch. */
    bool is_leader = quorum->role == QUORUM_LEADER && quorum_leadership_is_durable(quorum);
    return is_leader ? KAFKA_NONE : KAFKA_NOT_LEADER_OR_FOLLOWER;
}

enum kafka_error quorum_validate_source(const struct quorum_pending *pending)
{
    const struct quorum *quorum = pending->quorum;
    if (!pending->repair) {
        return quorum_validate_leader_epoch(quorum, pending->epoch);
    }
    enum kafka_error error = quorum_validate_leader_epoch(quorum, quorum->election.epoch);
    return error == KAFKA_NOT_LEADER_OR_FOLLOWER && quorum->role != QUORUM_LEADER ? KAFKA_NONE
                                                                                  : error;
}
