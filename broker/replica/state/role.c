/* The table of a replica's legal role transitions. */
#include "broker/replica/state/role.h"

enum {
    FROM_UNATTACHED = 1 << REPLICA_UNATTACHED,
    FROM_COMPARING = 1 << REPLICA_COMPARING,
    FROM_COPYING = 1 << REPLICA_COPYING,
    FROM_LOADING = 1 << REPLICA_LOADING,
    FROM_LEADER = 1 << REPLICA_LEADER,
    FROM_RESIGNED = 1 << REPLICA_RESIGNED,
    FROM_ANY = (1 << REPLICA_ROLE_COUNT) - 1
};

static const struct role_transition role_transitions[ROLE_EVENT_COUNT] = {
    [ROLE_FOLLOW] = {FROM_UNATTACHED, .to = REPLICA_FOLLOWER},
    [ROLE_COMPARE] = {FROM_UNATTACHED | FROM_COPYING | FROM_LOADING, .to = REPLICA_COMPARING},
    [ROLE_COPY] = {FROM_COMPARING, .to = REPLICA_COPYING},
    [ROLE_LOAD] = {FROM_UNATTACHED | FROM_COMPARING | FROM_LOADING, .to = REPLICA_LOADING},
    [ROLE_LEAD] = {FROM_UNATTACHED | FROM_COMPARING | FROM_LOADING, .to = REPLICA_LEADER},
    [ROLE_PAUSE] = {FROM_LEADER, REPLICA_COMPARING, KAFKA_NOT_LEADER_OR_FOLLOWER, true},
    [ROLE_RESIGN] = {FROM_LEADER, REPLICA_RESIGNED, KAFKA_NOT_LEADER_OR_FOLLOWER, true},
    /* Delayed fetches wait for the next role, in which this broker may lead again. */
    [ROLE_NEW_EPOCH] = {FROM_ANY, REPLICA_UNATTACHED, KAFKA_NOT_LEADER_OR_FOLLOWER, false},
    [ROLE_REELECTED] = {FROM_LEADER, .to = REPLICA_UNATTACHED},
    [ROLE_LOG_REPLACED] = {FROM_ANY & ~(FROM_LEADER | FROM_RESIGNED), REPLICA_UNATTACHED,
                           KAFKA_NONE, true},
    [ROLE_LOG_FAILED] = {FROM_ANY, REPLICA_UNATTACHED, KAFKA_KAFKA_STORAGE_ERROR, true},
    [ROLE_REASSIGNED] = {FROM_ANY, REPLICA_UNATTACHED, KAFKA_NOT_LEADER_OR_FOLLOWER, true},
    [ROLE_TOPIC_DELETED] = {FROM_ANY, REPLICA_UNATTACHED, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, true},
    [ROLE_SHUTDOWN] = {FROM_ANY, REPLICA_UNATTACHED, KAFKA_NOT_LEADER_OR_FOLLOWER, false},
    [ROLE_FREED] = {FROM_ANY, .to = REPLICA_UNATTACHED},
};

const struct role_transition *role_find_transition(enum replica_role role, enum role_event event)
{
    ASSERT(role < REPLICA_ROLE_COUNT && event < ROLE_EVENT_COUNT);
    const struct role_transition *transition = &role_transitions[event];
    return (transition->from & (1U << role)) != 0 ? transition : NULL;
}
