/* Faults that are aimed at the phases of a handover, and the coverage of handovers. The counts
 * cover all runs of the process, and never affect a run. */
#pragma once

#include "broker/replica/leader/handover.h"
#include "tests/sim/simulation.h"

/* A row has the chance in percent that the phase gets a fault. It is higher for the rare ones. */
#define HANDOVER_PHASE_TABLE(X)                                                                    \
    X(MARKED, "marked", 8) /* The controller has appended its request. */                          \
    X(BACKING_OFF, "backing-off", 100)                                                             \
    X(QUEUED, "queued", 100)                                                                       \
    X(CATCHING_UP, "catching-up", 20)                                                              \
    X(DRAINING, "draining", 70)                                                                    \
    X(COMMITTING, "committing", 15)                                                                \
    X(DECIDED, "decided", 12) /* The controller has appended the election. */                      \
    X(ABORTING, "aborting", 60)

enum handover_phase {
#define X(name, ...) HANDOVER_PHASE_##name,
    HANDOVER_PHASE_TABLE(X)
#undef X
        HANDOVER_PHASES
};

/* The first rows count the reported handovers, in the order of enum handover_cause. */
#define HANDOVER_STAT_TABLE(X)                                                                     \
    X(REASSIGNMENTS, "for-reassignment")                                                           \
    X(PREFERRED, "to-preferred")                                                                   \
    X(SHUTDOWNS, "for-shutdown")                                                                   \
    X(VERIFIED, "successors-checked")                                                              \
    X(ELECTIONS, "ended-by-election")                                                              \
    X(FORCED, "forced")                                                                            \
    X(LATE_COMMITS, "late-commits")                                                                \
    X(FENCED, "fenced-requests")                                                                   \
    X(SHRINKS, "slow-followers-removed")                                                           \
    X(ABORTS, "aborts")                                                                            \
    X(REFUSED, "held-writes-refused")                                                              \
    X(RESUMED_PRODUCE, "held-requests-resumed")                                                    \
    X(RESUMED_COORDINATOR, "held-coordinator-batches-appended")                                    \
    X(RESUMED_MARKERS, "held-markers-appended")                                                    \
    X(FORWARDED, "acks-0-batches-forwarded")                                                       \
    X(FORWARDS_REFUSED, "forwarded-batches-refused")                                               \
    X(REELECTED_WAITING, "reelected-with-waiting-writes")                                          \
    X(REELECTED_PENDING, "reelected-with-held-writes")

enum handover_stat {
#define X(name, text) HANDOVER_STAT_##name,
    HANDOVER_STAT_TABLE(X)
#undef X
        HANDOVER_STATS
};

/* Returns HANDOVER_PHASES for NULL. */
enum handover_phase handover_phase_of(const struct handover *handover);
/* Adds the operator of workloads/leader_moves.h and a producer with acks=0. Sets
 * run->handover_faults, which the caller frees with mem_free(). Without this call, no fault is
 * aimed at a handover. */
void handover_faults_begin(struct simulation *run);
/* Call when a handover enters a phase. This may schedule a fault for the same instant. `partition`
 * names the old leader, and is NULL if it was deleted. */
void handover_faults_on_phase(struct simulation *run, enum handover_phase phase,
                              const struct uuid *topic_id, const struct image_partition *partition);

void handover_count(enum handover_stat stat, bool has_occurred);
/* Prints the counts as a part of the summary line. */
void handover_print_counts(void);
/* Prints the faults by phase. Returns false if a pair or a counted situation never occurred. */
bool handover_report_coverage(void);
