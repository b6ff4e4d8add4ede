#include "broker/history/group_stalls.h"

#include "common/base/crc32c.h"

enum {
    MINUTE_MS = 60 * 1000,
    STALL_MIN_MS = 2 * MINUTE_MS,
    /* A long commit interval may only mean that the partition had no records for that long. */
    STALL_MAX_MS = 30 * MINUTE_MS,
    /* A consumer that works on long jobs commits as rarely as one that hangs. */
    FEW_RECORDS = 10,
    FEW_RECORDS_STALL_MS = 10 * MINUTE_MS,
    LONG_RUN_MS = 10 * MINUTE_MS,
    /* Each attempt of a crash loop has two rebalances, and Kubernetes makes one in five minutes. */
    CRASH_LOOP_REBALANCES = 4,
    CRASH_LOOP_MIN_MS = MINUTE_MS,
    RESTART_PAUSE_MS = 6 * MINUTE_MS,
    SAMPLE_GAP_MAX_MS = 5 * MINUTE_MS,
    ONGOING_MS = 3 * ACTIVITY_SAMPLE_MS
};

/* One sample, with what follows from comparing it with the previous one. */
struct step {
    const struct activity_group_sample *sample;
    int64_t now_ms;
    int64_t elapsed_ms; /* 0 for the first sample. */
    bool is_attended;
};

struct ranked_wait {
    uint64_t rank;
    struct partition_wait wait;
};

bool group_stalls_is_continued(const struct group_stalls *self,
                               const struct activity_group_sample *sample, int64_t now_ms)
{
    return self->sampled_ms != 0 && self->generation == sample->generation &&
           now_ms - self->sampled_ms <= SAMPLE_GAP_MAX_MS;
}

bool group_stalls_is_ongoing(const struct group_stalls *self, int64_t now_ms)
{
    return self->count > 0 && self->items[self->count - 1].is_ongoing &&
           now_ms - self->sampled_ms <= ONGOING_MS;
}

/* The pauses of a periodic job must not push out the night on which it crashed. */
void group_stalls_push(struct group_stalls *self, struct activity_record_stall stall)
{
    if (self->count == ACTIVITY_STALLS_MAX) {
        int pause = FIND_INDEX(i, self->count, self->items[i].kind == ACTIVITY_STALL_NO_CONSUMERS);
        int index = MAX(pause, 0);
        ARRAY_REMOVE(self->items, self->count, index, 1);
    }
    self->items = mem_realloc(self->items, (size_t)(self->count + 1) * sizeof stall);
    self->items[self->count++] = stall;
}

void group_stalls_expire(struct group_stalls *self, int64_t from_ms)
{
    while (self->count > 0 && self->items[0].until_ms < from_ms) {
        ARRAY_REMOVE(self->items, self->count, 0, 1);
    }
}

static const struct partition_wait *find_wait(const struct group_stalls *self,
                                              const struct activity_position *position)
{
    return ARRAY_FIND(wait, self->waits, self->wait_count,
                      wait->partition == position->partition && wait->offset == position->offset &&
                          uuid_equal(&wait->topic_id, &position->topic_id));
}

static struct partition_wait begin_wait(const struct activity_position *position, int64_t lag,
                                        const struct step *step)
{
    int64_t limit_ms = MAX(2 * (int64_t)position->commit_interval_ms, STALL_MIN_MS);
    return (struct partition_wait){.topic_id = position->topic_id,
                                   .partition = position->partition,
                                   .has_records = lag > FEW_RECORDS,
                                   .is_inherited = step->elapsed_ms == 0 && !step->is_attended,
                                   .offset = position->offset,
                                   .peak_lag = lag,
                                   .since_ms = step->now_ms -
                                               MIN(MAX(position->unmoved_ms, 0), step->elapsed_ms),
                                   .rebalance_count = step->sample->rebalance_count,
                                   .limit_ms = (int32_t)MIN(limit_ms, STALL_MAX_MS)};
}

static struct partition_wait continue_wait(struct partition_wait wait, int64_t lag,
                                           const struct step *step)
{
    wait.has_records = wait.has_records || lag > wait.peak_lag;
    wait.peak_lag = MAX(wait.peak_lag, lag);
    if (!wait.has_records) {
        wait.since_ms = step->now_ms;
        wait.rebalance_count = step->sample->rebalance_count;
    } else if (step->is_attended) {
        wait.attended_ms = (int32_t)MIN(wait.attended_ms + step->elapsed_ms, INT32_MAX);
    }
    return wait;
}

/* Only a few partitions are followed. Those that have missed a sample come first, because a busy
 * one always has some lag. A share group's have no age, and take turns. */
static uint64_t rank_of(const struct activity_position *position, int64_t lag, int64_t now_ms)
{
    enum { AGE_BITS = 56 };
    bool is_dated = position->unmoved_ms >= 0;
    int64_t seed[] = {now_ms, position->partition, position->offset};
    uint64_t age =
        is_dated ? (uint64_t)activity_clamp(position->unmoved_ms) : crc32c(seed, sizeof seed);
    uint64_t level = (!is_dated || position->unmoved_ms >= ACTIVITY_SAMPLE_MS ? 4U : 0U) +
                     (lag > FEW_RECORDS ? 1U : 0U) + (lag > 1 ? 1U : 0U);
    return level << AGE_BITS | age;
}

static void update_waits(struct group_stalls *self, const struct step *step)
{
    struct ranked_wait best[GROUP_WAITS_MAX + 1];
    int count = 0;
    FOR_EACH(position, step->sample->positions, step->sample->position_count) {
        const struct partition_wait *known = find_wait(self, position);
        int64_t lag = position->end_offset >= 0 ? position->end_offset - position->offset
                      : known != nullptr        ? known->peak_lag
                                                : 0;
        if (lag <= 0) {
            continue;
        }
        struct ranked_wait found = {rank_of(position, lag, step->now_ms),
                                    known != nullptr ? continue_wait(*known, lag, step)
                                                     : begin_wait(position, lag, step)};
        if (known != nullptr && found.wait.has_records) {
            found.rank = UINT64_MAX - (uint64_t)found.wait.since_ms;
        }
        int at = count;
        for (; at > 0 && best[at - 1].rank < found.rank; at--) {
            best[at] = best[at - 1];
        }
        best[at] = found;
        count = MIN(count + 1, GROUP_WAITS_MAX);
    }
    for (int i = 0; i < count; i++) {
        self->waits[i] = best[i].wait;
    }
    self->wait_count = count;
}

/* Returns false if the wait is no stall. */
static bool judge_wait(const struct group_stalls *self, const struct partition_wait *wait,
                       const struct step *step, struct activity_record_stall *out)
{
    int64_t waited_ms = step->now_ms - wait->since_ms;
    int64_t rebalances = step->sample->rebalance_count - wait->rebalance_count;
    *out = (struct activity_record_stall){.kind = ACTIVITY_STALL_STUCK,
                                          .from_ms = wait->since_ms,
                                          .until_ms = step->now_ms,
                                          .is_ongoing = true,
                                          .topic_id = wait->topic_id,
                                          .partition = wait->partition,
                                          .offset = wait->offset,
                                          .peak_lag = wait->peak_lag,
                                          .rebalance_count = (int32_t)MIN(rebalances, INT32_MAX)};
    /* A deployment of many members rebalances as often, but within one or two samples. */
    if (rebalances >= MAX(CRASH_LOOP_REBALANCES, waited_ms / RESTART_PAUSE_MS)) {
        out->kind = ACTIVITY_STALL_CRASH_LOOP;
        return waited_ms >= MAX(CRASH_LOOP_MIN_MS, wait->limit_ms / 2) &&
               wait->attended_ms > CRASH_LOOP_MIN_MS;
    }
    if (waited_ms < MAX(wait->limit_ms, wait->peak_lag > FEW_RECORDS ? 0 : FEW_RECORDS_STALL_MS)) {
        return false;
    }
    if (wait->attended_ms > MIN(waited_ms / 2, RESTART_PAUSE_MS)) {
        return true;
    }
    out->kind = ACTIVITY_STALL_NO_CONSUMERS;
    out->is_inherited = wait->is_inherited;
    return wait->is_inherited || self->attended_ms - self->run_began_ms >= LONG_RUN_MS;
}

static void update_stalls(struct group_stalls *self, const struct step *step)
{
    bool was_ongoing = self->count > 0 && self->items[self->count - 1].is_ongoing;
    struct activity_record_stall *last = was_ongoing ? &self->items[self->count - 1] : nullptr;
    struct activity_record_stall stall;
    bool is_stalled =
        ARRAY_ANY(wait, self->waits, self->wait_count, judge_wait(self, wait, step, &stall));
    if (is_stalled && was_ongoing) {
        stall.from_ms = MIN(stall.from_ms, last->from_ms);
        *last = stall;
    } else if (is_stalled) {
        group_stalls_push(self, stall);
    } else if (was_ongoing) {
        last->is_ongoing = false;
        last->until_ms = step->now_ms;
    }
}

static void restart(struct group_stalls *self, const struct activity_group_sample *sample)
{
    if (self->count > 0) {
        self->items[self->count - 1].is_ongoing = false;
    }
    *self = (struct group_stalls){.items = self->items,
                                  .count = self->count,
                                  .generation = sample->generation,
                                  .rebalance_count = sample->rebalance_count};
}

static void update_run(struct group_stalls *self, const struct step *step)
{
    int64_t pause_ms = step->now_ms - step->elapsed_ms - self->attended_ms;
    if (step->elapsed_ms == 0) {
        self->run_began_ms = step->now_ms - step->sample->loaded_run_ms;
    } else if (pause_ms >= STALL_MIN_MS) {
        self->run_began_ms = step->now_ms;
    }
    /* Consumers that return are not to blame for the time before. */
    if (pause_ms > RESTART_PAUSE_MS) {
        self->wait_count = 0;
    }
    self->attended_ms = step->now_ms;
}

void group_stalls_add_sample(struct group_stalls *self, const struct activity_group_sample *sample,
                             bool has_advanced, int64_t now_ms)
{
    bool is_continued = group_stalls_is_continued(self, sample, now_ms);
    if (!is_continued) {
        restart(self, sample);
    }
    struct step step = {.sample = sample,
                        .now_ms = now_ms,
                        .elapsed_ms = is_continued ? now_ms - self->sampled_ms : 0,
                        .is_attended = sample->member_count > 0 || has_advanced ||
                                       sample->rebalance_count != self->rebalance_count};
    if (step.is_attended) {
        update_run(self, &step);
    }
    update_waits(self, &step);
    update_stalls(self, &step);
    self->sampled_ms = now_ms;
    self->rebalance_count = sample->rebalance_count;
}
