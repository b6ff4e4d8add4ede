#include "broker/os/loop_load.h"

void loop_load_init(struct loop_load *load, int threshold_percent, struct loop_load_sample sample)
{
    *load = (struct loop_load){.threshold_percent = threshold_percent,
                               .is_busy = threshold_percent == 0,
                               .needed_threads = threshold_percent == 0 ? INT32_MAX : 0,
                               .period_start = sample};
}

bool loop_load_is_due(const struct loop_load *load, int64_t now_us)
{
    return load->threshold_percent > 0 && load->threshold_percent < 100 &&
           now_us - load->period_start.now_us >=
               (load->is_busy ? LOOP_LOAD_LEAVE_US : LOOP_LOAD_ENTER_US);
}

void loop_load_end_period(struct loop_load *load, struct loop_load_sample sample)
{
    const struct loop_load_sample *start = &load->period_start;
    int64_t threshold_us = (sample.now_us - start->now_us) * load->threshold_percent / 100;
    load->is_busy = load->is_busy
                        ? sample.process_cpu_us - start->process_cpu_us >= threshold_us * 3 / 4
                        : sample.loop_cpu_us - start->loop_cpu_us > threshold_us;
    int needed =
        1 + (int)((sample.network_cpu_us - start->network_cpu_us) / (threshold_us * 3 / 4));
    /* One thread too many stays, so that a steady load moves no connections. */
    load->needed_threads = MAX(needed, MIN(load->needed_threads, needed + 1));
    load->period_start = sample;
}
