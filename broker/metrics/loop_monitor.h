/* Decides whether the event loop stays nearly full. It does no I/O.
 *
 * The loop is busy while its thread runs or waits for a core. The wait for an inline sync does not
 * count: one synchronous producer can cause it all day, and it disappears when more requests share
 * a sync. For the same reason the CPU time grows more slowly than the traffic: 10,000 small
 * requests a second took 46 % of a core, and 35,000 took 63 %. The threshold lies above that range,
 * and above the default load at which the network threads take over the sockets. */
#pragma once

#include "common/base/prelude.h"

enum {
    LOOP_SAMPLE_MS = 5000,
    LOOP_ENTER_SAMPLES = 6, /* The loop is full if it was this busy in so many periods: */
    LOOP_ENTER_PERCENT = 85,
    LOOP_LEAVE_SAMPLES = 2, /* It remains full until it is less busy than this: */
    LOOP_LEAVE_PERCENT = 70,
    /* A loop that gets less CPU time than this is not full of work; its host lacks cores. */
    LOOP_MIN_CPU_PERCENT = 40
};

/* The times of the event loop's thread: cumulative in a sample, and otherwise those of a period. */
struct loop_times {
    int64_t elapsed_us;
    int64_t cpu_us;
    int64_t core_wait_us; /* It was ready to run. 0 if the kernel does not count this. */
};

/* It starts zeroed. */
struct loop_monitor {
    struct loop_times samples[LOOP_ENTER_SAMPLES + 1]; /* The newest first. */
    int sample_count;
    bool is_full;
    bool may_be_full; /* The last period was busy enough to be worth a profile of the next. */
};

/* Adds a sample, about every LOOP_SAMPLE_MS, and updates the verdicts. */
void loop_monitor_add(struct loop_monitor *monitor, struct loop_times sample);
/* Returns the times of the last `periods` periods, or of as many as there are. */
struct loop_times loop_monitor_recent(const struct loop_monitor *monitor, int periods);
/* Returns `part_us` as a rounded percentage of `whole_us`, from 0 to 100. */
int loop_percent(int64_t part_us, int64_t whole_us);

static inline int64_t loop_busy_us(struct loop_times times)
{
    return times.cpu_us + times.core_wait_us;
}
