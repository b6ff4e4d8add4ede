/* Finds the turns that hold the event loop for long, whatever they do: requests, timers, deferred
 * callbacks, job completions or socket writes.
 *
 * A turn lasts from one os_update_clock() to the next. It is measured in CPU time, which leaves out
 * the wait for I/O and the time that other processes take. Reading that clock is a system call, so
 * it is read at most every READ_INTERVAL_US, and a result can be too high by that much. */
#include "broker/env/scheduler.h"
#include "broker/os/os_internal.h"

enum { READ_INTERVAL_US = 2000, LONG_TURN_US = 100000 };

static void record_turn(struct os *os, int64_t cpu_us, const char *activity)
{
    struct os_turn_monitor *monitor = &os->turns;
    histogram_record(&monitor->durations, cpu_us);
    monitor->longest_us = cpu_us > monitor->longest_us ? cpu_us : monitor->longest_us;
    if (cpu_us > LONG_TURN_US) {
        monitor->long_count++;
        logger_warn(os->env.logger,
                    "one turn held the event loop for %lld ms of CPU time, and delayed all "
                    "clients: %s",
                    (long long)(cpu_us / 1000),
                    activity != NULL ? activity : "a timer, a completed job or network I/O");
    }
}

void os_turn_monitor_check(struct os *os, int64_t start_us)
{
    struct os_turn_monitor *monitor = &os->turns;
    int64_t now_us = os->env.callback_start_us;
    if (now_us - monitor->read_at_us < READ_INTERVAL_US) {
        return;
    }
    int64_t cpu_us = env_thread_cpu_us(&os->env);
    int64_t used_us = cpu_us - monitor->cpu_us;
    used_us = used_us < now_us - start_us ? used_us : now_us - start_us;
    const char *activity = scheduler_take_slow_turn(&os->env);
    /* The standby thread runs the loop at times, and has a CPU clock of its own. */
    if (monitor->read_at_us > 0 && pthread_equal(monitor->thread, pthread_self()) &&
        used_us >= READ_INTERVAL_US) {
        record_turn(os, used_us, activity);
    }
    monitor->thread = pthread_self();
    monitor->read_at_us = now_us;
    monitor->cpu_us = cpu_us;
}
