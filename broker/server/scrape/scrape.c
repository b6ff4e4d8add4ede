/* Runs the stages of a scrape in slices. A slice is limited by counted work and not by time, so
 * that the broker stays deterministic. */
#include "broker/server/scrape/scrape.h"

#include "broker/metrics/counters.h"
#include "broker/server/scrape/scrape_internal.h"

/* In the units of samples.work. A slice covers 130 to 500 partitions. */
enum { SLICE_WORK = 2000, STEP_WORK = 4 };

static bool scrape_watermarks(struct scrape *scrape)
{
    return watermarks_step(&scrape->watermarks);
}

static const struct {
    bool (*step)(struct scrape *scrape);
    bool needs_coordinators;
} stages[] = {
    {scrape_node, false},
    {scrape_connections, false},
    {scrape_quotas, false},
    {scrape_requests, false},
    {scrape_partitions, false},
    {scrape_transactions, true},
    {scrape_share_state, true},
    {scrape_confirmation, true},
    {scrape_groups, true},
    {scrape_watermarks, true},
    {scrape_group_lag, true},
    {scrape_share_lag, true},
    {scrape_telemetry_totals, true},
    {scrape_telemetry, true},
    {scrape_share_deliveries, true},
    {scrape_mirrors, true},
};

enum { STAGES = ARRAY_LENGTH(stages) };

static void keep_longest(int64_t *longest_us, int64_t duration_us)
{
    *longest_us = duration_us > *longest_us ? duration_us : *longest_us;
}

static bool awaits_other_brokers(const struct scrape *scrape)
{
    return scrape->awaits_confirmation || scrape->watermarks.pending_queries > 0;
}

static void run_slice(struct env_post *post)
{
    struct scrape *scrape = CONTAINER_OF(post, struct scrape, resume);
    struct broker *broker = scrape->broker;
    bool has_coordinators = broker->publishing && server_is_serving(broker->phase);
    int64_t start_cpu_us = env_thread_cpu_us(broker->env);
    int64_t start_us = env_stopwatch_us(broker->env);
    int64_t limit = scrape->samples->work + SLICE_WORK;
    scrape_choose_detail(scrape);
    while (scrape->stage < STAGES && scrape->samples->work < limit &&
           !awaits_other_brokers(scrape)) {
        if ((stages[scrape->stage].needs_coordinators && !has_coordinators) ||
            !stages[scrape->stage].step(scrape)) {
            scrape->stage++;
        }
        scrape->samples->work += STEP_WORK;
    }
    keep_longest(&scrape->longest_slice_us, env_stopwatch_us(broker->env) - start_us);
    keep_longest(&scrape->longest_slice_cpu_us, env_thread_cpu_us(broker->env) - start_cpu_us);
    if (scrape->stage == STAGES) {
        scrape_finish(broker);
    } else if (!awaits_other_brokers(scrape)) {
        env_post(broker->env, &scrape->resume);
    }
}

void scrape_start(struct broker *broker, struct samples *samples, struct env_post *done)
{
    ASSERT(broker->env->counters != NULL);
    struct scrape *scrape = arena_alloc(&samples->arena, sizeof *scrape);
    scrape->broker = broker;
    scrape->samples = samples;
    scrape->done = done;
    scrape->watermarks = (struct watermarks){.broker = broker,
                                             .arena = &samples->arena,
                                             .resume = &scrape->resume,
                                             .warnings = &broker->group_lag_warning};
    env_post_init(&scrape->resume, run_slice);
    if (broker->scrape != NULL) {
        ASSERT(broker->scrape->next == NULL);
        broker->scrape->next = scrape;
        return;
    }
    broker->scrape = scrape;
    env_post(broker->env, &scrape->resume);
}

void scrape_finish(struct broker *broker)
{
    struct scrape *scrape = broker->scrape;
    if (scrape == NULL) {
        return;
    }
    struct samples *out = scrape->samples;
    samples_add_real(out, METRIC_SCRAPE_SLICE, samples_label(out, NULL, "clock", "elapsed"),
                     (double)scrape->longest_slice_us / 1e6);
    samples_add_real(out, METRIC_SCRAPE_SLICE, samples_label(out, NULL, "clock", "cpu"),
                     (double)scrape->longest_slice_cpu_us / 1e6);
    scrape_add_totals(scrape, METRIC_SCRAPE_OMITTED, METRIC_SCRAPE_OMITTED);
    const struct labels *others = samples_label(out, NULL, "topic", SAMPLES_OTHER_TOPICS);
    for (enum metric metric = 0; metric < METRICS; metric++) {
        if (scrape->unnamed_alerts[metric] > 0) {
            samples_add(out, metric, others, scrape->unnamed_alerts[metric]);
        }
    }
    scrape_history_free(broker->scrape_history);
    broker->scrape_history = scrape->history;
    offset_confirmation_cancel_round(&scrape->confirmation);
    watermarks_free(&scrape->watermarks);
    bytes_free(&scrape->partitions.topic_name);
    bytes_free(&scrape->groups.scan.topic_name);
    env_post_cancel(broker->env, &scrape->resume);
    env_post(broker->env, scrape->done);
    broker->scrape = scrape->next;
    if (scrape->next != NULL) {
        env_post(broker->env, &scrape->next->resume);
    }
}

void scrape_add_totals(struct scrape *scrape, enum metric first, enum metric last)
{
    samples_add_range(scrape->samples, first, last, NULL, &scrape->totals[first]);
}
