/* Decides from the kernel's block statistics whether a device is at its limit. It does no I/O.
 *
 * A device does not reveal its limits, and group commit keeps a healthy one busy all the time.
 * At a limit, however, requests queue: several are outstanding, and each takes several times as
 * long as it does without a queue. A journal checkpoint causes that too, so it has to last. */
#pragma once

#include "common/base/disk_load.h"

enum { DISK_SAMPLE_MS = 1000, DISK_WINDOW_SAMPLES = 10 };

/* Totals of reads and writes since the host started (Linux's Documentation/block/stat.rst). */
struct disk_counters {
    uint64_t requests; /* 0 if there are no statistics. */
    uint64_t bytes;
    uint32_t wait_ms; /* The sum over all requests. The kernel's times wrap at 32 bits. */
    uint32_t busy_ms;
    uint64_t cpu_ticks; /* Of all cores of the host. */
    uint64_t idle_ticks;
};

struct disk_sample {
    struct disk_counters counters;
    int64_t at_ms;         /* Monotonic. */
    int64_t pending_io_ms; /* The age of the directory's oldest unfinished write or sync. */
};

/* Zero-initialize it. */
struct disk_monitor {
    struct disk_load load;   /* Over the window. */
    double unqueued_wait_ms; /* What a request takes without a queue. */
    bool is_working;
    int64_t sample_count;
    struct disk_sample samples[DISK_WINDOW_SAMPLES];
    enum disk_verdict verdicts[DISK_WINDOW_SAMPLES]; /* Of the interval before each sample. */
};

/* Adds a sample, which must be later than the previous one, and updates the load. */
void disk_monitor_add(struct disk_monitor *monitor, const struct disk_sample *sample);
/* Returns true if the device of monitors[index] was busy in the last interval, and completed
 * requests. Accepts NULL. */
bool disk_monitor_is_working(const struct disk_monitor *monitors, int index);
/* Returns the load of monitors[index], or NULL if it is unknown. Accepts NULL. */
const struct disk_load *disk_monitor_load(const struct disk_monitor *monitors, int index);
