/* Decides whether the event loop is busy enough to need the network threads.
 *
 * The loop becomes busy when its thread uses more than the threshold's share of a core. CPU time
 * leaves out the wait for an inline sync, and the wait for a core on an overloaded machine; threads
 * would shorten neither. The threads then relieve the loop, so its own CPU time no longer shows
 * what it would need without them. That of the whole process is an upper bound, and the loop stays
 * busy until it falls below three quarters of the threshold. A steady load thus cannot oscillate.
 *
 * While the loop is busy, it needs enough threads to keep each below that lower mark. More would
 * only cost it more wake-ups.
 */
#pragma once

#include "common/base/prelude.h"

/* The shortest periods over which the load is averaged, to enter and to leave the busy state. */
enum { LOOP_LOAD_ENTER_US = 200 * 1000, LOOP_LOAD_LEAVE_US = 2000 * 1000 };

struct loop_load_sample {
    int64_t now_us;         /* monotonic time */
    int64_t loop_cpu_us;    /* the CPU time of the main thread */
    int64_t process_cpu_us; /* the CPU time of all threads */
    int64_t network_cpu_us; /* the CPU time of the network threads */
};

struct loop_load {
    int threshold_percent;
    bool is_busy;
    int needed_threads; /* Has no upper limit; INT32_MAX with a threshold of 0. */
    struct loop_load_sample period_start;
};

/* With a threshold of 0 the loop is always busy, and with 100 it never is. */
void loop_load_init(struct loop_load *load, int threshold_percent, struct loop_load_sample sample);
/* Returns true if the current period is long enough for loop_load_end_period(). */
bool loop_load_is_due(const struct loop_load *load, int64_t now_us);
/* Updates `is_busy` and `needed_threads`, and starts the next period. */
void loop_load_end_period(struct loop_load *load, struct loop_load_sample sample);
