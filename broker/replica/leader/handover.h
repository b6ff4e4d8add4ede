/* The leader's part of a handover (common/wire/handover.h). Event-loop thread only. */
#pragma once

#include "broker/replica/replica.h"
#include "common/base/logger_limit.h"

/* A handover passes through these states in order, and may skip some. The one way back leads from
 * COMMITTING to DRAINING, when a new partition epoch has fenced the request. */
enum handover_state {
    HANDOVER_BACKING_OFF, /* The previous attempt has failed. */
    HANDOVER_QUEUED,      /* Too many of this broker's handovers are running. */
    HANDOVER_CATCHING_UP,
    HANDOVER_DRAINING,   /* Paused until the ISR has the whole log. */
    HANDOVER_COMMITTING, /* Paused until the metadata shows the controller's decision. */
    HANDOVER_ABORTING    /* Writes continue, and the controller has yet to withdraw its request. */
};

struct handover {
    struct replica *replica;
    enum handover_cause cause;
    enum handover_state state;
    int64_t since_ms;              /* When it began to catch up, or paused. */
    int64_t commit_deadline_ms;    /* 0 until it first asks for the commit. */
    int64_t target_offset;         /* The log's assigned end offset at since_ms. */
    enum handover_outcome outcome; /* These two go into AlterPartition. */
    int32_t follower_id;
    int32_t answered_epoch; /* The partition epoch of that request, or -1. */
    bool is_committed;      /* The response has said that another broker leads. */
    struct list pending;    /* struct replica_watch, in the order of their release. */
    struct list node;       /* Entry in handovers.queue. */
    struct env_timer timer;
};

struct handovers {
    struct list queue;
    int32_t running_count; /* From HANDOVER_CATCHING_UP to HANDOVER_COMMITTING. */
    struct logger_limit late_warning;
};

/* Returns true if the ISR must not grow. `handover` may be NULL. */
static inline bool handover_is_running(const struct handover *handover)
{
    return handover != NULL && handover->state >= HANDOVER_CATCHING_UP &&
           handover->state <= HANDOVER_COMMITTING;
}

/* Starts, continues or ends a leader's handover, according to replica->handover_cause. */
void handover_advance(struct replica *replica);
/* Logs and counts the result of the handover, if any, before the leader's role changes. `partition`
 * is the new metadata, or NULL if the leader resigns without it. */
void handover_report(struct replica *replica, const struct image_partition *partition);
/* Ends the handover, if any, and moves the pending writes to the list `released`. If that is NULL,
 * the broker is being freed, and neither they nor other replicas are touched. */
void handover_end(struct replica *replica, struct list *released);
/* Fires the watches of such a list. */
void handover_release(struct list *released);
