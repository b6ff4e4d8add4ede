/* The wire values of a handover, which is a planned change of a partition's leader that loses and
 * duplicates no record. common/docs/leaders.md describes it.
 *
 * Source: leadership transfer in Ongaro, "Consensus: Bridging Theory and Practice", 3.10. */
#pragma once

/* Why the controller asks a leader to hand over. */
enum handover_cause {
    HANDOVER_NONE,
    HANDOVER_REASSIGNMENT, /* To any ISR member that the reassignment keeps. */
    HANDOVER_PREFERRED,    /* To the first replica. */
    HANDOVER_SHUTDOWN,     /* To any ISR member. */
    HANDOVER_EVACUATION,   /* To any ISR member that is not evacuated. */
    HANDOVER_CAUSES
};

/* The leader's answer, in AlterPartition. */
enum handover_outcome {
    HANDOVER_UNDECIDED,
    HANDOVER_READY, /* The leader is paused, and every ISR member has its whole log. */
    /* With the remaining values, the leader accepts writes. */
    HANDOVER_NO_SUCCESSOR,
    HANDOVER_SLOW_SUCCESSOR,
    HANDOVER_SLOW_FOLLOWER, /* min.insync.replicas needs it, so it cannot leave the ISR. */
    HANDOVER_BELOW_MIN_ISR, /* Writes wait that cannot be acknowledged. */
    HANDOVER_SLOW_LEADER,   /* Its own disk has not completed the writes. */
    HANDOVER_SILENT_CONTROLLER
};
