/* ISR maintenance on the leader. */
#pragma once

#include "broker/replica/state/scan.h"
#include "broker/rpc/rpc.h"
#include "common/base/prelude.h"

struct follower;

enum isr_change {
    ISR_STEADY,
    ISR_EXPANDING,
    ISR_SHRINKING,
    /* The remaining requests repeat the ISR. */
    ISR_MOVING_LEADER,  /* Asks for a leader that the followers can reach. */
    ISR_CONFIRMING,     /* See isr_maybe_confirm(). */
    ISR_ENDING_HANDOVER /* Carries the outcome of the handover, as it is when the request is sent.
                         */
};

struct isr {
    const int32_t *ids; /* The ISR that the controller has committed. */
    int32_t count;
    /* The kind of ISR change that has been proposed to the controller. At most one is pending. */
    enum isr_change change;
    int32_t *proposed;
    int32_t proposed_count;
    int32_t successor_count; /* In a handoff, this many of the first `proposed` ids may lead. */
    /* True if the leader is waiting for a metadata update to learn the outcome of its
     * AlterPartition request. The ISR change is not resent meanwhile. */
    bool awaits_metadata;
    bool is_confirmed; /* isr_maybe_confirm has dealt with this partition epoch. */
    bool awaits_upgraded_node; /* See early_response.c. */
    /* The sequence number of the in-flight AlterPartition request that carries this change, or
     * 0. */
    uint64_t round;
    struct list queue; /* Entry in isr_sender.waiting or isr_sender.sent_changes. */
};

/* Batches ISR changes into one AlterPartition request at a time (Kafka's AlterPartitionManager). */
struct isr_sender {
    struct list waiting;      /* ISR changes for the next request. */
    struct list sent_changes; /* ISR changes in the in-flight request. */
    struct rpc_call call;
    bool sent;
    uint64_t round;
    int32_t failures;
    struct arena arena;
    struct env_timer retry;
    struct env_timer shrink;
    struct replica_scan shrink_scan;
    int shrinks_logged;
    struct env_post send_post;
};

/* Sets the committed ISR and discards any pending change. */
void isr_set(struct replica *replica, const int32_t *ids, int32_t count);
void isr_maybe_expand(struct replica *replica, const struct follower *follower);
/* Proposes an ISR without the followers that lag or have a fault. Unreachable followers stay if the
 * ISR would fall below min.insync.replicas. *logged counts the messages, of which only the first
 * few are warnings. */
void isr_maybe_shrink(struct replica *replica, int *logged);
/* Proposes an ISR without this broker, and lets the controller elect one of `successors`, which
 * are in-sync followers. The ids are copied. No other ISR change may be pending. */
void isr_propose_handoff(struct replica *replica, const int32_t *successors,
                         int32_t successor_count);
/* Queues a request that repeats the ISR, so that a controller which does not know its tags changes
 * nothing. No other ISR change may be pending. */
void isr_propose_unchanged(struct replica *replica, enum isr_change change);
/* Proposes an ISR without the follower `id`. No other ISR change may be pending. */
void isr_propose_removal(struct replica *replica, int32_t id);
/* Lets a reassignment remove the other replicas if this leader is the only ISR member and has no
 * damage. The request repeats the ISR (broker/controller/partitions/reassignment_state.c). It also
 * ends the recovery of a sole replica that has a copy in the object store (KIP-704). */
void isr_maybe_confirm(struct replica *replica);
/* Proposes an ISR without a follower that has asked for a new copy, if the ISR can spare it. */
void isr_maybe_remove_for_copy(struct replica *replica);
void isr_sender_init(struct replica_manager *manager);
void isr_sender_stop(struct replica_manager *manager);
