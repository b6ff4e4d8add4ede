/* Checks remote segments in the background. A leader checks all segments of its partition, and a
 * follower those that it could replace.
 *
 * Happy path: one pass checks the objects of a segment every remote.log.scrubber.interval.ms. A
 * second pass reads segments back, as fast as the daily budget allows.
 *
 * Failure modes: a segment whose check fails because of the store waits for the next pass. The
 * position is not saved. The first pass begins at a random segment, so that restarts starve none.
 */
#include "broker/tier/tier_internal.h"

enum { DAY_MS = 86400000, IDLE_MS = 1000, START_DELAY_MS = 60000, PARTITIONS_PER_STEP = 1000 };

static int64_t setting_of(const struct tier *tier, const char *name)
{
    return settings_long(tier->config.settings->values, name);
}

bool remote_scrubber_charge(struct tier *tier, int64_t bytes, int64_t advance_ms)
{
    struct token_bucket *budget = &tier->read_back_budget;
    double daily_bytes = (double)setting_of(tier, "remote.log.scrubber.read.max.bytes.per.day");
    token_bucket_set_rate(budget, daily_bytes * 1000 / DAY_MS, 0, env_now_ms(tier->env));
    bool is_allowed = daily_bytes > 0 && token_bucket_wait_ms(budget, 0) <= advance_ms;
    token_bucket_take(budget, is_allowed ? (double)bytes : 0);
    return is_allowed;
}

static void on_checked(void *ctx, enum err error, bool is_damage, struct err_text *text)
{
    struct remote_scrubber *scrubber = ctx;
    struct tier *tier = scrubber->tier;
    if (tier->is_stopping) {
        return;
    }
    if (error != ERR_NONE && !is_damage &&
        logger_limit_is_first(&tier->failure_warning, env_now_ms(tier->env),
                              TIER_WARNING_INTERVAL_MS)) {
        env_warn(tier->env, "tiered storage: the scrubber skips a segment: %s", text->text);
    }
    scrubber->checked_ms = env_now_ms(tier->env);
    env_timer_after(tier->env, &scrubber->timer, 0);
}

/* Starts a check of the current partition's next segment. Returns false if there is none. */
static bool check_next_segment(struct remote_scrubber *scrubber)
{
    const struct remote_log *log = scrubber->log;
    if (scrubber->skipped_segments >= (int64_t)log->segment_count) {
        scrubber->skipped_segments -= (int64_t)log->segment_count;
        return false;
    }
    if (scrubber->skipped_segments > 0) {
        scrubber->offset = log->segments[scrubber->skipped_segments]->start_offset;
        scrubber->skipped_segments = 0;
    }
    const struct tiered_partition *partition =
        tier_find_partition(scrubber->tier, &log->topic_id, log->partition);
    const struct remote_segment *segment = partition != NULL && partition->log != NULL
                                               ? tier_next_segment(partition, &scrubber->offset)
                                               : NULL;
    if (segment != NULL) {
        bool reads =
            scrubber->reads_back && remote_scrubber_charge(scrubber->tier, segment->size_bytes, 0);
        object_check_start(partition, segment, reads ? CHECK_CONTENT : CHECK_OBJECTS, on_checked,
                           scrubber);
    }
    return segment != NULL;
}

static void step(struct env_timer *timer)
{
    struct remote_scrubber *scrubber = CONTAINER_OF(timer, struct remote_scrubber, timer);
    struct tier *tier = scrubber->tier;
    int64_t segments = remote_metadata_status(tier->metadata).segments;
    int64_t pause_ms = setting_of(tier, "remote.log.scrubber.interval.ms");
    bool is_idle = pause_ms == 0 || segments == 0 ||
                   (scrubber->reads_back && !remote_scrubber_charge(tier, 0, 0));
    if (scrubber->log == NULL && scrubber->passes > 1) { /* The first pass is partial. */
        pause_ms = MAX(pause_ms, setting_of(tier, "log.scrubber.backoff.ms"));
    }
    int64_t left_ms = pause_ms - (env_now_ms(tier->env) - scrubber->checked_ms);
    if (is_idle || left_ms > 0) {
        env_timer_after(tier->env, timer, is_idle ? IDLE_MS : MIN(left_ms, IDLE_MS));
        return;
    }
    if (scrubber->log == NULL) {
        scrubber->log = remote_log_next(tier->metadata, NULL);
        scrubber->skipped_segments =
            scrubber->passes++ == 0 ? (int64_t)(env_random(tier->env) % (uint64_t)segments) : 0;
    }
    for (int i = 0; i < PARTITIONS_PER_STEP && scrubber->log != NULL; i++) {
        if (check_next_segment(scrubber)) {
            return;
        }
        scrubber->log = remote_log_next(tier->metadata, scrubber->log);
        scrubber->offset = 0;
    }
    env_timer_after(tier->env, timer, scrubber->log != NULL ? 0 : IDLE_MS);
}

void remote_scrubber_start(struct tier *tier)
{
    for (int i = 0; i < TIER_SCRUBBERS; i++) {
        tier->scrubbers[i] =
            (struct remote_scrubber){.tier = tier, .reads_back = i > 0, .timer.fire = step};
        /* By then the replicas are open, and the leaders are known. */
        env_timer_after(tier->env, &tier->scrubbers[i].timer,
                        MIN(START_DELAY_MS, setting_of(tier, "log.scrubber.backoff.ms")));
    }
}
