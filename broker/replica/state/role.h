/* The roles of a replica and the legal transitions between them, in the manner of Kafka's
 * QuorumState. replica_change_role() performs them: it leaves the old role, enters the new one,
 * asserts the invariants, and then answers the waiting requests.
 *
 *     UNATTACHED --another broker leads--> FOLLOWER
 *         |
 *         | elected
 *         v
 *     COMPARING <--a replica has more records--> COPYING
 *       ^ |   ^
 *       | v   +--------------------+
 *     LOADING                      | a late replica has more records,
 *         |                        | and the leader has not appended
 *         v                        |
 *      LEADER ---------------------+
 *         |
 *         | replaced or fenced, before the metadata shows it
 *         v
 *     RESIGNED
 *
 * An elected replica skips COMPARING unless it needs leader recovery, and LOADING unless it needs a
 * restore or store recovery. Every role returns to UNATTACHED with a new leader epoch, and when the
 * log fails or closes. Only FOLLOWER and COPYING have a fetch state. */
#pragma once

#include "common/wire/kafka_error.h"

/* From REPLICA_COMPARING on, the metadata names this broker as the leader. */
enum replica_role {
    REPLICA_UNATTACHED, /* The log is not online, or there is no leader to follow. */
    REPLICA_FOLLOWER,
    REPLICA_COMPARING, /* Leader recovery waits for the log positions of the other replicas. */
    REPLICA_COPYING,   /* Leader recovery fetches missing records from another replica. */
    REPLICA_LOADING,   /* A restore or a store recovery fills the log from the object store. */
    REPLICA_LEADER,    /* The leader epoch has begun in the log. */
    REPLICA_RESIGNED,  /* Leadership was lost, but the metadata does not show it yet. */
    REPLICA_ROLE_COUNT
};

enum role_event {
    ROLE_FOLLOW,
    ROLE_COMPARE,
    ROLE_COPY,
    ROLE_LOAD,
    ROLE_LEAD,
    ROLE_PAUSE, /* A late replica has more records, and the leader has not appended yet. */
    ROLE_RESIGN,
    ROLE_NEW_EPOCH,
    ROLE_REELECTED, /* The leader also leads the new epoch, so its appends keep waiting. */
    ROLE_LOG_REPLACED,
    ROLE_LOG_FAILED,
    ROLE_REASSIGNED,
    ROLE_TOPIC_DELETED,
    ROLE_SHUTDOWN,
    ROLE_FREED, /* No callback runs, because its owner may have been freed. */
    ROLE_EVENT_COUNT
};

struct role_transition {
    unsigned from; /* One bit for each role in which the event is legal. */
    enum replica_role to;
    /* Unless this is KAFKA_NONE, the waiting appends fail with it. */
    enum kafka_error append_error;
    bool fires_watches; /* Delayed requests are re-evaluated at once. */
};

/* Returns a static row of the table, or NULL if the event is illegal in the role. */
const struct role_transition *role_find_transition(enum replica_role role, enum role_event event);
