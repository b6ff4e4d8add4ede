/* A disk does not tell its limits, so the policy estimates and then measures. It compares the bytes
 * of the second copy with the requests that they save. If the journal then turns out slower than
 * syncing the segments should be, the directory does without it for as long as that carries more.
 */
#include "broker/log/journal/journal_policy.h"

#include "common/base/prelude.h"

enum {
    PERIOD_MS = 1000,
    /* Bandwidth divided by IOPS is of this order on cloud volumes and on local SSDs. */
    REQUEST_BYTES = 32 << 10,
    WAIT_MIN_BYTES = 48 << 10, /* what a fast disk transfers during one wait */
    SAVED_WAITS = 2,
    /* A disk is assumed to have this bandwidth to spare, until it proves to be saturated. */
    SPARE_BYTES_PER_MS = 40000,
    SPARE_BURST_MS = 100,
    /* A round of segment syncs takes about this many waits, and another for each queue of logs. */
    SYNC_WAITS = 4,
    QUEUE_DEPTH = 12,
    MIN_GAIN_PERCENT = 15,
    SATURATED_MAX_MS = 60000,
    SATURATED_RETRY_MS = 10000,
    LATENCY_VALID_MS = 10000,
    NEEDED_CHECKPOINT_MS = 5000,
    QUIET_CHECKPOINT_MS = 60000,
    STEP_BYTES = 512 << 10,
    CATCH_UP_STEPS = 4
};

static int64_t shorter_latency_us(int64_t a, int64_t b)
{
    return a == 0 || b == 0 ? a + b : MIN(a, b);
}

static bool is_bulk(const struct commit_totals *period, int64_t elapsed_ms)
{
    int64_t saved_bytes =
        period->commits * REQUEST_BYTES + period->rounds * SAVED_WAITS * WAIT_MIN_BYTES;
    return period->bytes > MAX(saved_bytes, (elapsed_ms + SPARE_BURST_MS) * SPARE_BYTES_PER_MS);
}

static bool is_saturated(const struct journal_policy *policy, int64_t elapsed_ms)
{
    const struct commit_totals *period = &policy->period;
    int64_t sync_waits = period->rounds * SYNC_WAITS + period->commits / QUEUE_DEPTH;
    bool is_busy = period->journal_us > elapsed_ms * 1000 / 2;
    bool is_large = period->bytes > period->rounds * REQUEST_BYTES;
    return is_busy && is_large && policy->latency_us > 0 &&
           period->journal_us > sync_waits * policy->latency_us;
}

static void choose_load(struct journal_policy *policy, int64_t elapsed_ms, int64_t now_ms)
{
    int64_t bytes_per_ms = policy->period.bytes / MAX(elapsed_ms, 1);
    if (policy->load == JOURNAL_LOAD_SATURATED) {
        bool gains = bytes_per_ms * 100 > policy->saturated_bytes_per_ms * (100 + MIN_GAIN_PERCENT);
        if (gains && now_ms < policy->retry_ms) {
            return;
        }
        policy->retry_ms = now_ms + (gains ? 0 : SATURATED_RETRY_MS);
    }
    /* One slow period may be a stall, or the first with a higher latency. */
    bool was_slow = policy->saturated_bytes_per_ms > 0;
    bool is_slow =
        elapsed_ms >= PERIOD_MS && now_ms >= policy->retry_ms && is_saturated(policy, elapsed_ms);
    policy->saturated_bytes_per_ms = is_slow ? bytes_per_ms : 0;
    if (was_slow && is_slow) {
        policy->load = JOURNAL_LOAD_SATURATED;
        policy->retry_ms = now_ms + SATURATED_MAX_MS;
    } else {
        policy->load =
            is_bulk(&policy->period, elapsed_ms) ? JOURNAL_LOAD_BULK : JOURNAL_LOAD_NORMAL;
    }
}

struct journal_policy journal_policy_next(struct journal_policy policy, struct commit_totals round,
                                          int64_t now_ms)
{
    struct commit_totals *period = &policy.period;
    period->rounds += round.rounds;
    period->commits += round.commits;
    period->bytes += round.bytes;
    period->journal_us += round.journal_us;
    period->latency_us = shorter_latency_us(period->latency_us, round.latency_us);
    policy.latency_us = shorter_latency_us(policy.latency_us, round.latency_us);
    int64_t elapsed_ms = now_ms - policy.period_start_ms;
    bool turns_bulk = policy.load == JOURNAL_LOAD_NORMAL && is_bulk(period, elapsed_ms);
    if (elapsed_ms < PERIOD_MS && !turns_bulk) {
        return policy;
    }
    choose_load(&policy, elapsed_ms, now_ms);
    if (period->latency_us > 0) {
        policy.latency_us = period->latency_us;
        policy.latency_expiry_ms = now_ms + LATENCY_VALID_MS;
    }
    policy.period_start_ms = now_ms;
    *period = (struct commit_totals){0};
    return policy;
}

/* Large writes to the journal do not measure the latency. When it has expired, large commits sync
 * their segments, which does. */
int64_t journal_policy_max_bytes(const struct journal_policy *policy, int64_t now_ms)
{
    if (policy->load != JOURNAL_LOAD_NORMAL) {
        return JOURNAL_TINY_BYTES;
    }
    int64_t wait_us = now_ms < policy->latency_expiry_ms ? policy->latency_us : 0;
    return REQUEST_BYTES + SAVED_WAITS * MAX(wait_us * SPARE_BYTES_PER_MS / 1000, WAIT_MIN_BYTES);
}

int64_t journal_policy_checkpoint_delay_ms(struct journal_checkpoint_needs needs,
                                           int64_t recovery_interval_ms)
{
    bool is_needed = needs.has_rolled_segment || needs.lacks_files;
    return MIN(recovery_interval_ms, is_needed ? NEEDED_CHECKPOINT_MS : QUIET_CHECKPOINT_MS);
}

int64_t journal_policy_write_cost(int64_t bytes)
{
    return MAX(bytes, REQUEST_BYTES);
}

int64_t journal_policy_step_cost(int64_t total_cost, int64_t done_cost, int due_percent)
{
    return STEP_BYTES + MAX(total_cost * due_percent / 100 - done_cost, 0) / CATCH_UP_STEPS;
}
