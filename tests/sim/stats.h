/* Fault kinds, cluster phases and the counters that are summed over all seeds for the summary. */
#pragma once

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
    X(WALL_JUMP, "clock-jump")                                                                     \
    X(DRIFT, "clock-drift")                                                                        \
    X(STORM, "restart-storm")                                                                      \
    X(FULL, "full-disk")                                                                           \
    X(WRITE_ERROR, "write-error")                                                                  \
    X(SYNC_ERROR, "sync-error")                                                                    \
    X(READ_ERROR, "read-error")                                                                    \
    X(DERIVED_FILE, "damaged-derived-file")                                                        \
    X(PARTITION, "network-partition")                                                              \
    X(SLOW, "slow-path")                                                                           \
    X(SERVER_RESET, "servers-reset")                                                               \
    X(ROLLING, "rolling-restart")                                                                  \
    X(BLACKOUT, "blackout")                                                                        \
    X(LEADER, "leader-failure")                                                                    \
    X(WIPE, "wiped-disks")                                                                         \
    X(FLIP, "flipped-bits")

enum fault {
#define X(name, text) FAULT_##name,
    FAULT_TABLE(X)
#undef X
        FAULTS
};

/* The cluster's state when a fault is injected. Several phases can apply; QUIET means none does. */
#define PHASE_TABLE(X)                                                                             \
    X(QUIET, "quiet")                                                                              \
    X(STARTING, "starting")       /* A server is running but not ready. */                         \
    X(DOWN, "down")               /* A server is down. */                                          \
    X(STOPPING, "stopping")       /* A server is shutting down. */                                 \
    X(STALLED, "stalled")         /* A machine is paused. */                                       \
    X(ELECTING, "electing")       /* A voter has no quorum leader. */                              \
    X(LEADERLESS, "leaderless")   /* A partition has no leader. */                                 \
    X(SHRUNK_ISR, "shrunk-isr")   /* A partition is under-replicated. */                           \
    X(REASSIGNING, "reassigning") /* A partition is being reassigned. */                           \
    X(REBALANCING, "rebalancing") /* The consumer group is rebalancing. */                         \
    X(SNAPSHOT, "snapshot")       /* A server is fetching a metadata snapshot. */

enum phase {
#define X(name, text) PHASE_##name,
    PHASE_TABLE(X)
#undef X
        PHASES
};

struct tiering_stats {
    uint64_t runs;
    uint64_t copied;    /* Segments whose copy finished. */
    uint64_t deleted;   /* Those of them that were deleted again. */
    uint64_t abandoned; /* Unfinished copies that were deleted. */
    uint64_t diverged;  /* Remote segments with records that an unclean election discarded. */
    uint64_t aborted_uploads;
    uint64_t downloads;
    uint64_t rebuilt_followers;
    uint64_t store_faults;
    uint64_t store_errors;
    uint64_t late_requests;
    uint64_t damaged_objects;
    uint64_t restored_objects; /* Those of them whose records had no other copy. */
    uint64_t reported_records; /* Records that were reported as backed up. */
    uint64_t replaced_records; /* Those of them that were then deleted from their log. */
    uint64_t lost_records;     /* Those that a leader then lacked. */
    uint64_t reverts;
    uint64_t reverted_partitions; /* Those that lost backed-up records in a revert. */
    uint64_t reverted_topics;     /* Those that only the backup had after a revert. */
    uint64_t claims;              /* Of the lease, after a revert. */
    uint64_t copies;              /* Of a whole cluster. */
    uint64_t refused_copies;      /* Those that reported a lost lease. */
    uint64_t forked_copies;       /* Those that stored a segment under a prefix of their own. */
    uint64_t full_disks;          /* Brokers without space at the end of a store outage. */
    uint64_t full_clusters;       /* Outages at whose end no broker had space. */
    uint64_t purges;
    uint64_t earlier_restores; /* Of an earlier point, in the same cluster. */
};

/* The situations that the self-healing scenario has reached. */
#define HEALING_STAT_TABLE(X)                                                                      \
    X(RUNS, "runs")                                                                                \
    X(KILLED, "brokers-killed")                                                                    \
    X(LOST_DIRS, "directories-lost")                                                               \
    X(ADDED, "brokers-added")                                                                      \
    X(OUTAGES, "broker-outages")                                                                   \
    X(RACK_FLAPS, "rack-flaps")                                                                    \
    X(FILLED_DISKS, "disks-filled")                                                                \
    X(INTENTS, "intents")                                                                          \
    X(ACCEPTED, "proposals-accepted")                                                              \
    X(PAUSES, "pauses")                                                                            \
    X(MAINTENANCE, "maintenance-marks")                                                            \
    X(HALTED, "seen-halted")                                                                       \
    X(BLOCKED, "seen-blocked")                                                                     \
    /* The next seven are in the order of enum healing_trigger. */                                 \
    X(REBUILD_MOVES, "rebuild-moves")                                                              \
    X(DRAIN_MOVES, "drain-moves")                                                                  \
    X(RACK_MOVES, "rack-moves")                                                                    \
    X(DISK_MOVES, "disk-moves")                                                                    \
    X(FILL_MOVES, "fill-moves")                                                                    \
    X(REBALANCE_MOVES, "rebalance-moves")                                                          \
    X(GROW_MOVES, "grow-moves")                                                                    \
    X(COMPLETED, "moves-completed")                                                                \
    X(WITHDRAWN, "moves-withdrawn")                                                                \
    X(CANCELLED, "moves-cancelled")                                                                \
    X(REDIRECTED, "moves-redirected")                                                              \
    X(FAILOVERS, "failovers-during-moves")                                                         \
    X(CONVERGED, "runs-converged")                                                                 \
    X(DRAINED, "seen-drained")                                                                     \
    X(NEVER_RETURNED, "brokers-never-returned")                                                    \
    X(NEVER_REPAIRED, "directories-never-repaired")

enum healing_stat {
#define X(name, text) HEALING_STAT_##name,
    HEALING_STAT_TABLE(X)
#undef X
        HEALING_STATS
};

#define DISASTER_STAT_TABLE(X)                                                                     \
    X(FIRST, "clusters-lost")                                                                      \
    X(SECOND, "restored-clusters-lost")                                                            \
    X(TOPICS, "topics-restored")                                                                   \
    X(REPEATS, "requests-repeated")                                                                \
    X(GAPS, "gaps")                                                                                \
    X(OPEN_TRANSACTIONS, "open-transactions")                                                      \
    X(RECORDS, "records-read")                                                                     \
    X(OFFSETS, "offsets-kept")                                                                     \
    X(CLAMPED, "offsets-clamped")                                                                  \
    X(TAKEN_OVER, "taken-over")                                                                    \
    X(DELETED, "deleted")                                                                          \
    X(RIVALS, "foreign-claims")

enum disaster_stat {
#define X(name, text) DISASTER_STAT_##name,
    DISASTER_STAT_TABLE(X)
#undef X
        DISASTER_STATS
};

/* Events that met pipelined responses in flight (checkers/pipelining.c). */
struct pipelining_stats {
    uint64_t leader_changes;
    uint64_t truncations;
    uint64_t power_failures;
    uint64_t full_windows;
};

struct run_stats {
    uint64_t seeds;
    uint64_t excused_seeds; /* Seeds with an excused loss. */
    uint64_t undone_seeds;  /* Seeds in which damage to __remote_log_metadata was undone. */
    uint64_t early_seeds;   /* Seeds that passed without reaching their final checks. */
    uint64_t clusters;      /* Runs with more than one server. */
    uint64_t elections;
    uint64_t leader_changes;
    uint64_t snapshots;         /* Metadata snapshots verified. */
    uint64_t fetched_snapshots; /* Metadata snapshots fetched from a leader and loaded. */
    uint64_t preferred;         /* Preferred leader election requests that got a response. */
    uint64_t unclean;           /* Unclean elections that the operator had to request. */
    uint64_t lossy_elections;   /* Elections that could not avoid a loss. */
    uint64_t voter_requests;
    uint64_t voter_changes;
    uint64_t reassignments; /* Reassignments started or cancelled. */
    uint64_t confirmed_purges;
    uint64_t undeletes;
    uint64_t group_resets;
    uint64_t boots_without_disk;
    uint64_t false_quorums; /* Times that all controllers were formatted again. */
    uint64_t dir_moves;     /* Moves between log directories started or cancelled. */
    uint64_t old_disks;     /* Brokers restored from an old copy of their disks. */
    uint64_t txns;
    uint64_t txn_commits;
    uint64_t txn_fenced; /* Producer instances that were fenced. */
    uint64_t share_deliveries;
    uint64_t share_acks; /* Confirmed acknowledgements of single records. */
    uint64_t mirrored_appends;
    uint64_t mirrored_commits;
    uint64_t protected_offsets;  /* Commits of mirrors that met a group's own offset. */
    uint64_t written_promotions; /* Promoted topics to which an application has written. */
    uint64_t mirrored_start_offsets;
    uint64_t protected_start_offsets; /* Those that met a share group that had moved. */
    uint64_t silent_mirrors;          /* Dead mirrors that their coordinator has reported. */
    struct tiering_stats tiering;
    struct pipelining_stats pipelining;
    uint64_t healing[HEALING_STATS];
    uint64_t disasters[DISASTER_STATS];
    uint64_t events;
    uint64_t starts;
    uint64_t acked;
    uint64_t reads;
    uint64_t audits;
    uint64_t follower_reads; /* Consumer fetches that got records from a follower. */
    uint64_t offsets_by_time;
    uint64_t commits;
    uint64_t topics;
    uint64_t rebalances;
    /* Injected damage to .log files that a broker has repaired. */
    uint64_t flips_found;
    uint64_t reported_losses; /* Ranges and log starts that no replica had. */
    uint64_t metadata_damage; /* Damaged places in metadata files. */
    uint64_t faults[FAULTS];
    uint64_t faults_by_phase[FAULTS][PHASES];
};
