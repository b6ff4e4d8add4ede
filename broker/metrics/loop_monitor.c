#include "broker/metrics/loop_monitor.h"

int loop_percent(int64_t part_us, int64_t whole_us)
{
    return whole_us <= 0 ? 0 : (int)MAX(0, MIN((100 * part_us + whole_us / 2) / whole_us, 100));
}

struct loop_times loop_monitor_recent(const struct loop_monitor *monitor, int periods)
{
    const struct loop_times *to = &monitor->samples[0];
    const struct loop_times *from = to + MAX(0, MIN(periods, monitor->sample_count - 1));
    return (struct loop_times){to->elapsed_us - from->elapsed_us, to->cpu_us - from->cpu_us,
                               to->core_wait_us - from->core_wait_us};
}

static bool was_busy(const struct loop_monitor *monitor, int periods, int busy_percent,
                     int cpu_percent)
{
    struct loop_times times = loop_monitor_recent(monitor, periods);
    return monitor->sample_count > periods &&
           loop_percent(loop_busy_us(times), times.elapsed_us) >= busy_percent &&
           loop_percent(times.cpu_us, times.elapsed_us) >= cpu_percent;
}

void loop_monitor_add(struct loop_monitor *monitor, struct loop_times sample)
{
    enum { LEAVE_CPU_PERCENT = LOOP_MIN_CPU_PERCENT * LOOP_LEAVE_PERCENT / LOOP_ENTER_PERCENT };
    /* The wait reads as 0 while the node has no file descriptor to spare. */
    sample.core_wait_us = MAX(sample.core_wait_us, monitor->samples[0].core_wait_us);
    memmove(monitor->samples + 1, monitor->samples, LOOP_ENTER_SAMPLES * sizeof sample);
    monitor->samples[0] = sample;
    monitor->sample_count = MIN(monitor->sample_count + 1, LOOP_ENTER_SAMPLES + 1);
    /* A loop becomes full only at the end of a period that was profiled. */
    bool enters = monitor->may_be_full &&
                  was_busy(monitor, LOOP_ENTER_SAMPLES, LOOP_ENTER_PERCENT, LOOP_MIN_CPU_PERCENT);
    monitor->is_full = (monitor->is_full || enters) &&
                       was_busy(monitor, LOOP_LEAVE_SAMPLES, LOOP_LEAVE_PERCENT, LEAVE_CPU_PERCENT);
    monitor->may_be_full =
        monitor->is_full || was_busy(monitor, 1, LOOP_LEAVE_PERCENT, LEAVE_CPU_PERCENT);
}
