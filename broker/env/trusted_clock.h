/* Decides whether a node's wall clock can be trusted, and which time applies if it cannot. The
 * functions are pure; broker/server/clock_check.c gathers the facts and stores the result.
 *
 * A clock is described by its offset: Unix time minus the node's steady time, which is monotonic
 * time plus the time for which the machine has slept. An offset changes only when a clock jumps.
 *
 * Nodes share a time server, so their agreement does not make a time true. The trusted time says
 * what time it is. Expiry follows a leap of it only after that has lasted for a while. */
#pragma once

#include "common/base/prelude.h"

struct env;

/* Two clocks agree if they differ by at most this much. */
enum { CLOCK_TOLERANCE_MS = 60000 };
/* A node believes at once that it was stopped for this long. */
enum { CLOCK_SHORT_DOWNTIME_MS = 3600000 };

/* The values are stored, and sent in pings.
 *
 *   From                To         When
 *   any                 TRUSTED    The majority agrees. Without one, an operator has confirmed.
 *   STARTING            TRUSTED    The node has waited for its peers in vain.
 *   any                 JUMPED     The offset has changed, or the clock is behind the stored time.
 *   STARTING, TRUSTED   DISAGREES  The majority has another time, or the nodes are split.
 *   JUMPED              STARTING, TRUSTED   The clock is back where it was. */
enum clock_state { CLOCK_STARTING, CLOCK_TRUSTED, CLOCK_JUMPED, CLOCK_DISAGREES, CLOCK_STATES };

static inline bool clock_is_in_doubt(enum clock_state state)
{
    return state == CLOCK_JUMPED || state == CLOCK_DISAGREES;
}

/* The trusted time without its recent leaps. */
struct proven_clock {
    bool is_known; /* False until a new node has a trusted time. */
    bool
        has_jump; /* A running node has seen one of these leaps. The others were gaps at a start. */
    int64_t offset_ms;
    int64_t pending_ms; /* The leap that is accepted next, which may be negative, or 0 for none. */
    int64_t lasted_ms;  /* The running time for which that leap has lasted. */
};

/* How far the wall clock has ever been behind env_retention_start_ms(). The files that were written
 * meanwhile keep their early modification times after the clock is corrected. */
struct wall_clock_lag {
    int64_t until_ms; /* The last Unix time at which it was behind, or 0. */
    int64_t max_ms;
};

struct trusted_clock {
    struct proven_clock proven;
    struct wall_clock_lag lag;
    enum clock_state state;
    int64_t trusted_offset_ms;  /* Gives the last trusted time plus the steady time since. */
    int64_t expected_offset_ms; /* The wall clock's offset unless it has jumped. */
    /* The trusted time comes from before the start, so it lags by an unknown downtime. Otherwise
     * the two offsets are equal. */
    bool is_lagging;
    /* At the last decision: the trusted time was a majority's, and the wall clock had this offset.
     */
    bool has_majority;
    int64_t wall_offset_ms;
};

/* One node's wall clock, as an offset from the steady time of the node that has the report. */
struct clock_report {
    int32_t node_id;
    enum clock_state state;
    int64_t offset_ms;
    int64_t received_ms; /* Steady time. */
    bool has_proven;
    int64_t proven_offset_ms;
};

/* The values are sent in pings. */
enum clock_vote {
    CLOCK_VOTE_NONE,     /* No clock has a second one for or against it. */
    CLOCK_VOTE_MAJORITY, /* Most nodes that count agree, or all clocks have jumped alike. */
    CLOCK_VOTE_SPLIT     /* Nodes that saw no jump disagree, and there is no majority. */
};

struct clock_comparison {
    enum clock_vote vote;
    int64_t offset_ms; /* The majority's. */
    bool has_proven;
    int64_t proven_offset_ms; /* The latest of any node. */
};

struct clock_facts {
    int64_t wall_offset_ms;
    int64_t elapsed_ms; /* Time that has passed, and that no earlier decision has counted. */
    int64_t delay_ms;   /* For how long a leap must hold. */
    struct clock_comparison peers;
    bool has_waited;   /* The node has no peers to hear, or has had its time to hear them. */
    bool is_confirmed; /* An operator has just stated a time that agrees with the wall clock. */
};

bool clock_times_agree(int64_t a_ms, int64_t b_ms);
/* Returns the steady time in milliseconds. */
int64_t clock_steady_ms(const struct env *env);
/* Returns the wall clock's time if that is trusted, and otherwise the trusted time: the last one,
 * or a majority's, plus the steady time since. */
int64_t clock_trusted_ms(const struct env *env);
/* Returns the trusted time minus the proven time, or 0 if they agree. */
int64_t clock_unproven_ms(const struct env *env);
/* Returns the clock's `lag`, updated for the current moment. The env must have a trusted clock. */
struct wall_clock_lag clock_measure_lag(const struct env *env);
/* Returns the latest Unix time at which a file with this modification time can have been written.
 */
int64_t clock_file_time_ms(const struct env *env, int64_t modified_ms);

/* Returns the clock of a node that starts. The other arguments are the state and the proven time
 * that it had stored, or CLOCK_STARTING and 0. */
struct trusted_clock trusted_clock_start(int64_t steady_ms, int64_t wall_ms,
                                         enum clock_state stored_state, int64_t stored_ms);
/* Compares the reports of different nodes. A clock that has jumped is no evidence against another
 * one. Clocks that have all jumped are accepted if they are unanimous. */
struct clock_comparison trusted_clock_compare(const struct clock_report *reports, size_t count);
/* Returns the next state of `clock`. */
struct trusted_clock trusted_clock_judge(struct trusted_clock clock,
                                         const struct clock_facts *facts);
