/* Examines, once a second, the partitions in which a follower is behind this leader. It looks for
 * full disks (full_follower_detection.c) and for slow followers (slow_follower_removal.c). */
#pragma once

#include "broker/env/env.h"
#include "common/base/logger_limit.h"

struct replica;
struct replica_manager;

struct follower_watch {
    struct list replicas;      /* Linked by replica->lag_node. */
    struct list space_queries; /* At most one request in flight for each broker. */
    struct env_timer timer;
    int64_t due_ms;
    /* The time of the last late check. This broker was paused before it, and served no fetch. */
    int64_t resumed_ms;
    struct logger_limit warning;
};

void follower_watch_init(struct replica_manager *manager);
void follower_watch_stop(struct replica_manager *manager);
/* Examines the leader's followers periodically, until none is behind or full. */
void follower_watch_add(struct replica *replica);
