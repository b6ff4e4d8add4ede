/* tally: what happened in all universes of a run, for the summary line. */
#ifndef TESTS_SIM_STATS_H
#define TESTS_SIM_STATS_H

#include <stdint.h>

#define FAULT_TABLE(X)                                                                             \
    X(KILL, "kill")                                                                                \
    X(POWER, "power")                                                                              \
    X(POWER_CUT, "power-cut")                                                                      \
    X(AT_OP, "at-file-operation")                                                                  \
    X(AT_START, "during-start")                                                                    \
    X(AFTER_REQUEST, "after-request")                                                              \
    X(STOP, "clean-stop")                                                                          \
    X(STALL, "stall")                                                                              \
    X(DISK_STALL, "disk-stall")                                                                    \
    X(RESET, "reset")                                                                              \
    X(BLOCK, "block")                                                                              \
    X(WALL_JUMP, "wall-jump")                                                                      \
    X(DRIFT, "clock-drift")                                                                        \
    X(STORM, "restart-storm")                                                                      \
    X(FULL, "full-disk")                                                                           \
    X(WRITE_ERROR, "write-error")                                                                  \
    X(SYNC_ERROR, "sync-error")                                                                    \
    X(READ_ERROR, "read-error")                                                                    \
    X(APART, "servers-apart")                                                                      \
    X(SLOW, "slow-path")                                                                           \
    X(CUT, "servers-reset")                                                                        \
    X(ROLLING, "rolling-restart")                                                                  \
    X(BLACKOUT, "blackout")                                                                        \
    X(HUNT, "hunted-leaders")                                                                      \
    X(WIPE, "wiped-disks")                                                                         \
    X(FLIP, "flipped-bits")

enum fault {
#define X(name, text) FAULT_##name,
    FAULT_TABLE(X)
#undef X
        FAULTS
};

/* What was going on when a fault struck; several may hold, the first when none of the others
 * does. */
#define PHASE_TABLE(X)                                                                             \
    X(QUIET, "quiet")                                                                              \
    X(STARTING, "starting")       /* a server that is up does not serve yet */                     \
    X(AWAY, "away")               /* a server is down */                                           \
    X(STOPPING, "stopping")       /* a server hands over and stops */                              \
    X(STALLED, "stalled")         /* a machine stands still */                                     \
    X(ELECTING, "electing")       /* a voter knows of no leader of the metadata */                 \
    X(LEADERLESS, "leaderless")   /* a partition has no leader */                                  \
    X(BEHIND, "behind")           /* a partition is not in sync on all its replicas */             \
    X(MOVING, "moving")           /* a partition is being reassigned */                            \
    X(REBALANCING, "rebalancing") /* members of the group are not of one generation */             \
    X(SNAPSHOT, "snapshot")       /* a server fetches a snapshot of the metadata */

enum phase {
#define X(name, text) PHASE_##name,
    PHASE_TABLE(X)
#undef X
        PHASES
};

struct tally {
    uint64_t seeds;
    uint64_t clusters; /* of them, with more than one server */
    uint64_t elections;
    uint64_t leader_changes;
    uint64_t snapshots; /* of the metadata, held against what is committed */
    uint64_t skips;     /* logs of the metadata that went on from another's snapshot */
    uint64_t preferred; /* answers to who asks that preferred replicas lead */
    uint64_t unclean;   /* partitions that began again as an operator wished */
    uint64_t voter_asks;
    uint64_t voter_changes;
    uint64_t moves; /* reassignments that were begun or taken back */
    uint64_t events;
    uint64_t starts;
    uint64_t acked;
    uint64_t reads;
    uint64_t audits;
    uint64_t led_away; /* fetches with records of a replica that does not lead */
    uint64_t offsets_by_time;
    uint64_t commits;
    uint64_t topics;
    uint64_t rebalances;
    uint64_t flips_found; /* of those bits: the replica was made anew or cut */
    uint64_t faults[FAULTS];
    uint64_t struck[FAULTS][PHASES];
};

#endif
