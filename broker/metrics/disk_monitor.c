#include "broker/metrics/disk_monitor.h"

enum {
    BUSY_MIN_PERCENT = 70, /* The kernel undercounts, and the device rests between commits. */
    QUEUE_MIN = 2,
    WAIT_MIN_MS = 4,
    WAIT_MIN_RATIO = 3,
    INITIAL_WAIT_MS = 10, /* That of a hard disk, until the device has shown a shorter one. */
    CPU_IDLE_MIN_PERCENT = 10,
    UNEXPLAINED_WAIT_MS = 100,
    LARGE_REQUEST_BYTES = 32 << 10,
    LARGE_REQUEST_WAIT_MS = 2,
    SAMPLES_TO_ENTER = 8,
    SAMPLES_TO_REMAIN = 5
};

/* The averages between two samples. */
struct interval {
    double requests_per_second;
    double bytes_per_second;
    double wait_ms;
    double queue_length;
    double busy_percent;
    bool lacks_cpu;
};

static struct interval measure_interval(const struct disk_sample *first,
                                        const struct disk_sample *last)
{
    ASSERT(last->at_ms > first->at_ms);
    const struct disk_counters *from = &first->counters;
    const struct disk_counters *to = &last->counters;
    double elapsed_ms = (double)(last->at_ms - first->at_ms);
    double requests = (double)(to->requests - from->requests);
    double wait_ms = to->wait_ms - from->wait_ms;
    return (struct interval){.requests_per_second = requests * 1000 / elapsed_ms,
                             .bytes_per_second =
                                 (double)(to->bytes - from->bytes) * 1000 / elapsed_ms,
                             .wait_ms = wait_ms / MAX(requests, 1.0),
                             .queue_length = wait_ms / elapsed_ms, /* Little's law. */
                             .busy_percent = 100.0 * (to->busy_ms - from->busy_ms) / elapsed_ms,
                             .lacks_cpu = 100 * (to->idle_ticks - from->idle_ticks) <
                                          CPU_IDLE_MIN_PERCENT * (to->cpu_ticks - from->cpu_ticks)};
}

static enum disk_verdict judge_interval(struct interval recent, double unqueued_wait_ms,
                                        int64_t pending_io_ms)
{
    if (recent.busy_percent >= BUSY_MIN_PERCENT && recent.queue_length >= QUEUE_MIN &&
        recent.wait_ms >= WAIT_MIN_MS && recent.wait_ms >= WAIT_MIN_RATIO * unqueued_wait_ms) {
        /* The requests of an encrypted, network or loop device also wait for kernel threads. */
        return recent.lacks_cpu ? DISK_VERDICT_UNKNOWN : DISK_AT_LIMIT;
    }
    /* Without a queue, a limit on throughput looks the same as a long latency. */
    if (recent.busy_percent >= BUSY_MIN_PERCENT && recent.wait_ms >= LARGE_REQUEST_WAIT_MS &&
        recent.bytes_per_second >= LARGE_REQUEST_BYTES * recent.requests_per_second) {
        return DISK_VERDICT_UNKNOWN;
    }
    /* A cgroup's I/O limit holds requests back before the statistics count them. */
    return pending_io_ms >= UNEXPLAINED_WAIT_MS ? DISK_VERDICT_UNKNOWN : DISK_BELOW_LIMIT;
}

static enum disk_verdict judge_window(const struct disk_monitor *monitor)
{
    int at_limit = ARRAY_SUM(int, v, monitor->verdicts, DISK_WINDOW_SAMPLES, *v == DISK_AT_LIMIT);
    int below = ARRAY_SUM(int, v, monitor->verdicts, DISK_WINDOW_SAMPLES, *v == DISK_BELOW_LIMIT);
    if (at_limit >=
        (monitor->load.verdict == DISK_AT_LIMIT ? SAMPLES_TO_REMAIN : SAMPLES_TO_ENTER)) {
        return DISK_AT_LIMIT;
    }
    return below >= SAMPLES_TO_REMAIN ? DISK_BELOW_LIMIT : DISK_VERDICT_UNKNOWN;
}

/* The estimate falls at once, and rises only slowly and while there is no queue. */
static double estimate_unqueued_wait_ms(double estimate_ms, struct interval recent)
{
    if (recent.requests_per_second <= 0) {
        return estimate_ms;
    }
    double weight = recent.queue_length < QUEUE_MIN ? 0.125 : 0;
    return MIN(recent.wait_ms, estimate_ms + weight * (recent.wait_ms - estimate_ms));
}

void disk_monitor_add(struct disk_monitor *monitor, const struct disk_sample *sample)
{
    int64_t slot = monitor->sample_count % DISK_WINDOW_SAMPLES;
    const struct disk_sample *previous =
        &monitor->samples[(slot + DISK_WINDOW_SAMPLES - 1) % DISK_WINDOW_SAMPLES];
    if (previous->counters.requests == 0 ||
        sample->counters.requests < previous->counters.requests ||
        sample->counters.bytes < previous->counters.bytes) {
        *monitor = (struct disk_monitor){
            .unqueued_wait_ms = INITIAL_WAIT_MS, .sample_count = 1, .samples = {*sample}};
        return;
    }
    struct interval recent = measure_interval(previous, sample);
    struct interval window = measure_interval(
        &monitor->samples[monitor->sample_count < DISK_WINDOW_SAMPLES ? 0 : slot], sample);
    monitor->unqueued_wait_ms = estimate_unqueued_wait_ms(monitor->unqueued_wait_ms, recent);
    monitor->verdicts[slot] =
        judge_interval(recent, monitor->unqueued_wait_ms, sample->pending_io_ms);
    monitor->is_working = recent.busy_percent >= BUSY_MIN_PERCENT && recent.bytes_per_second > 0;
    monitor->samples[slot] = *sample;
    monitor->sample_count++;
    monitor->load = (struct disk_load){.verdict = (int8_t)judge_window(monitor),
                                       .requests_per_second = (int64_t)window.requests_per_second,
                                       .bytes_per_second = (int64_t)window.bytes_per_second,
                                       .wait_us = (int64_t)(window.wait_ms * 1000)};
}

bool disk_monitor_is_working(const struct disk_monitor *monitors, int index)
{
    return monitors != NULL && monitors[index].is_working;
}

const struct disk_load *disk_monitor_load(const struct disk_monitor *monitors, int index)
{
    return monitors != NULL && monitors[index].sample_count > 1 ? &monitors[index].load : NULL;
}
