/* Consumers commit periodically, so even a healthy group's lag rises between commits and its
 * committed offset advances in steps. Lag and rate are therefore compared only at commits, and the
 * time without a commit is compared with the group's own commit interval. */
#include "console/model/group_obstacle.h"
#include "console/model/group_progress.h"
#include "console/model/group_type.h"

#include <string.h>
#include <sys/param.h>

enum {
    HALF_WINDOW_MS = 15000,
    MIN_RATE_MS = 500,
    REWOUND_MS = 30000,
    IDLE_MS = 600000,
    RELIABLE_SAMPLES = 2,
    /* A consumer with nothing to read may not commit, so the time between two commits can exceed
     * its interval. These limit what such a time counts for, if the console saw it and if a broker
     * reports it. */
    MAX_IDLE_INTERVAL_MS = GROUP_DEFAULT_STALL_MS * 2 / 5,
    MAX_REPORTED_INTERVAL_MS = 600000
};

/* The sample of one partition, and the sample before it. */
struct step {
    const struct model_group *group;
    struct model_offset *offset;
    const struct model_offset *previous; /* NULL if there is none. */
    int64_t now_ms;
    int64_t previous_ms;
};

static bool is_sampled(const struct model_offset *o)
{
    return model_known(o->committed) && model_known(o->lag);
}

static void add_position(struct commit_history *h, struct commit_position position)
{
    if (h->latest.at_ms == 0) {
        h->oldest = h->middle = position;
    } else if (position.at_ms - h->middle.at_ms >= HALF_WINDOW_MS) {
        h->oldest = h->middle;
        h->middle = position;
    }
    h->latest = position;
}

static struct commit_history begin_history(const struct model_offset *o, int64_t at_ms)
{
    struct commit_history h = {.first_ms = at_ms, .oldest.lag = o->lag};
    if (o->commit_ms > 0) {
        h.commit_ms = MIN(o->commit_ms, at_ms);
    }
    if (o->commit_interval_ms > 0) {
        h.interval_ms = MIN(o->commit_interval_ms, MAX_REPORTED_INTERVAL_MS);
        h.interval_samples = RELIABLE_SAMPLES;
    }
    if (o->lag == 0) {
        h.caught_up_ms = at_ms;
        add_position(&h, (struct commit_position){at_ms, o->committed, 0});
    } else {
        h.waiting_since_ms = at_ms;
        h.unseen_commit_ms = h.commit_ms;
    }
    return h;
}

/* The estimate rises at once and falls slowly, because a rebalance causes an early commit. */
static void learn_interval(struct commit_history *h, int64_t commit_ms, int64_t reported_ms)
{
    int64_t waited_ms = h->waiting_since_ms == 0 ? 0 : commit_ms - h->waiting_since_ms;
    int64_t gap_ms = h->commit_ms == 0 ? 0 : MIN(commit_ms - h->commit_ms, MAX_IDLE_INTERVAL_MS);
    bool is_reported = reported_ms > 0;
    gap_ms = is_reported ? MIN(gap_ms, reported_ms) : gap_ms;
    h->interval_ms = MAX(MAX(waited_ms, gap_ms), h->interval_ms * 3 / 4);
    if (h->commit_ms != 0) {
        h->interval_samples = is_reported ? RELIABLE_SAMPLES
                                          : (uint8_t)MIN(h->interval_samples + 1, RELIABLE_SAMPLES);
    }
}

static void add_commit(struct commit_history *h, const struct step *s)
{
    const struct model_offset *o = s->offset;
    bool is_timed = o->commit_ms > s->previous_ms && o->commit_ms <= s->now_ms;
    int64_t commit_ms = is_timed ? o->commit_ms : s->now_ms;
    int64_t consumed = o->committed - s->previous->committed;
    /* The commit happened between two polls, and left a lag from `least` to o->lag. */
    int64_t least = s->previous->lag - MAX(consumed, 0);
    int64_t baseline = h->oldest.lag;
    if (consumed < 0) {
        h->rewound_ms = s->now_ms;
        h->latest.at_ms = 0;
    } else {
        learn_interval(h, commit_ms, o->commit_interval_ms);
    }
    h->caught_up_ms = consumed > 0 && least <= 0 ? s->now_ms : h->caught_up_ms;
    h->falls_behind = consumed > 0 && least > baseline && o->lag >= h->least_lag &&
                      h->caught_up_ms < MAX(h->oldest.at_ms, h->first_ms);
    h->least_lag = least;
    h->has_committed = true;
    h->has_stalled = false;
    h->commit_ms = h->waiting_since_ms = commit_ms;
    h->unseen_commit_ms = 0;
    add_position(h, (struct commit_position){commit_ms, o->committed, o->lag});
}

static void add_sample(struct commit_history *h, const struct step *s)
{
    const struct model_offset *o = s->offset;
    if (o->committed != s->previous->committed) {
        add_commit(h, s);
    } else if (o->lag == 0) {
        add_position(h, (struct commit_position){s->now_ms, o->committed, 0});
    } else if (o->lag > s->previous->lag) {
        h->lag_grew_ms = s->now_ms;
    }
    /* A stuck consumer may keep committing the same offset, so only the record's age counts. */
    if (h->unseen_commit_ms != 0 && o->commit_ms > s->previous_ms) {
        h->unseen_commit_ms = 1;
    }
    if (o->lag == 0) {
        h->caught_up_ms = s->now_ms;
        h->falls_behind = h->has_stalled = false;
        h->waiting_since_ms = h->unseen_commit_ms = 0;
    }
}

/* A consumer is not to blame for the time before it was assigned the partition, or for an outage.
 * An outage does not explain a stall that began before it. */
static void excuse_wait(struct commit_history *h, const struct step *s)
{
    int64_t until_ms = h->has_stalled ? 0 : s->group->outage_ms;
    if (s->previous != NULL && s->previous->progress == MODEL_STOPPED &&
        (s->offset->member >= 0 || model_group_is_rebalancing(s->group))) {
        until_ms = s->now_ms;
        h->has_stalled = false;
    }
    if (h->waiting_since_ms != 0 && until_ms >= h->waiting_since_ms) {
        h->waiting_since_ms = MIN(until_ms, s->now_ms);
        h->unseen_commit_ms = 0;
    }
}

/* Leaves offset->history NULL if the partition is idle or the snapshot is full. */
static void update_history(struct model *draft, const struct step *s, bool restarts)
{
    struct model_offset *o = s->offset;
    const struct model_offset *previous = restarts ? NULL : s->previous;
    /* The lag is unknown for a moment whenever the partition's leader changes. */
    bool resumes =
        !restarts && o->history != NULL && o->history->committed == o->committed && o->lag > 0;
    const struct commit_history *old = previous != NULL ? previous->history
                                       : resumes        ? o->history
                                                        : NULL;
    bool is_idle = o->lag == 0 && (previous == NULL ||
                                   (previous->lag == 0 && previous->committed == o->committed));
    if ((is_idle && (old == NULL || s->now_ms - MAX(old->commit_ms, old->first_ms) > IDLE_MS)) ||
        (o->history == NULL && draft->arena.used_bytes > draft->max_bytes)) {
        o->history = NULL;
        return;
    }
    struct commit_history h = old != NULL        ? *old
                              : previous != NULL ? begin_history(previous, s->previous_ms)
                                                 : begin_history(o, s->now_ms);
    if (previous != NULL) {
        add_sample(&h, s);
    }
    h.committed = o->committed;
    h.waiting_since_ms = o->lag > 0 && h.waiting_since_ms == 0 ? s->now_ms : h.waiting_since_ms;
    excuse_wait(&h, s);
    o->history = o->history != NULL ? o->history : arena_alloc(&draft->arena, sizeof h);
    *o->history = h;
}

static int64_t stall_limit_ms(const struct model_group *g, const struct commit_history *h)
{
    bool is_reliable = h->interval_samples == RELIABLE_SAMPLES;
    int64_t limit_ms = MAX(h->interval_ms, is_reliable ? 0 : g->commit_interval_ms) * 5 / 2;
    return MAX(limit_ms, is_reliable || g->commit_interval_ms > 0 ? GROUP_MIN_STALL_MS
                                                                  : GROUP_DEFAULT_STALL_MS);
}

/* Returns how long the partition has had lag and no commit. The wait began before the observation
 * only if both the last commit and the next record are older. */
static int64_t waiting_ms_of(const struct model_offset *o, int64_t now_ms)
{
    const struct commit_history *h = o->history;
    int64_t seen_ms = h->waiting_since_ms == 0 ? 0 : now_ms - h->waiting_since_ms;
    int64_t unseen_ms = h->unseen_commit_ms == 0 ? 0 : MIN(now_ms - h->unseen_commit_ms, o->lag_ms);
    return MAX(seen_ms, unseen_ms);
}

/* Evaluates a partition that has lag and a history. */
static enum model_progress evaluate_lag(const struct model_group *g, const struct model_offset *o)
{
    const struct commit_history *h = o->history;
    int64_t now_ms = g->offsets_read_ms;
    int64_t limit_ms = stall_limit_ms(g, h);
    bool is_committing = h->has_committed && now_ms - h->commit_ms < limit_ms;
    bool was_active = h->has_committed || h->caught_up_ms != 0;
    if (h->rewound_ms != 0 && now_ms - h->rewound_ms <= REWOUND_MS) {
        return MODEL_REWOUND;
    }
    if (o->member < 0 && !is_committing && g->members_state == MODEL_READ &&
        !model_group_is_rebalancing(g)) {
        return MODEL_STOPPED;
    }
    if (now_ms - h->first_ms < GROUP_MIN_OBSERVED_MS) {
        return h->caught_up_ms != 0 ? MODEL_KEEPS_UP : MODEL_PROGRESS_UNKNOWN;
    }
    if (model_at_open_transaction(o) &&
        now_ms - h->waiting_since_ms >= (was_active ? GROUP_MIN_STALL_MS : GROUP_MIN_OBSERVED_MS)) {
        return MODEL_BLOCKED;
    }
    if (!h->has_stalled && waiting_ms_of(o, now_ms) < limit_ms) {
        return h->falls_behind ? MODEL_FALLS_BEHIND
               : was_active    ? MODEL_KEEPS_UP
                               : MODEL_PROGRESS_UNKNOWN;
    }
    /* Without access to the log, one unread record cannot be told from a transaction marker. */
    bool unreadable = model_backlog_of(o)->record_ms == MODEL_DENIED;
    return o->lag == 1 && unreadable      ? MODEL_PROGRESS_UNKNOWN
           : model_at_open_transaction(o) ? MODEL_BLOCKED
                                          : MODEL_STALLED;
}

static enum model_progress evaluate(const struct model_group *g, const struct model_offset *o)
{
    /* A high watermark that was read after the committed offset cannot normally be below it. */
    if (model_known(o->end_offset) && o->committed > o->end_offset) {
        return o->ends_read_ms >= g->offsets_read_ms ? MODEL_BEYOND_END : MODEL_PROGRESS_UNKNOWN;
    }
    if (model_below_log_start(o) && !group_type_of(g)->has_share_state) {
        return MODEL_BELOW_START;
    }
    return o->lag == 0          ? MODEL_KEEPS_UP
           : o->history == NULL ? MODEL_PROGRESS_UNKNOWN
                                : evaluate_lag(g, o);
}

/* A rate needs two positions. One commit says nothing about the time in which it was consumed. */
static int64_t rate_milli_of(const struct model_group *g, const struct model_offset *o)
{
    const struct commit_history *h = o->history;
    int64_t now_ms = g->offsets_read_ms;
    bool has_stopped = o->progress == MODEL_STOPPED || o->progress == MODEL_BLOCKED ||
                       waiting_ms_of(o, now_ms) >= stall_limit_ms(g, h);
    if (has_stopped && now_ms - h->first_ms >= GROUP_MIN_OBSERVED_MS) {
        return 0;
    }
    int64_t span_ms = h->latest.at_ms - h->oldest.at_ms;
    if (span_ms < MIN_RATE_MS || (!h->has_committed && o->lag > 0)) {
        return MODEL_UNKNOWN;
    }
    return model_from_double((double)(h->latest.offset - h->oldest.offset) * 1e6 / (double)span_ms +
                             0.5);
}

/* Both arrays are sorted and usually have the same partitions. */
static const struct model_offset *previous_offset(const struct model_group *previous, int index,
                                                  const struct model_offset *o)
{
    if (previous == NULL || previous->offsets_read_ms == 0) {
        return NULL;
    }
    const struct model_offset *same =
        index < previous->offset_count ? &previous->offsets[index] : NULL;
    if (same == NULL || same->partition != o->partition || strcmp(same->topic, o->topic) != 0) {
        same = model_find_offset(previous, previous->offset_count, o->topic, o->partition);
    }
    return same != NULL && is_sampled(same) ? same : NULL;
}

static void update_histories(struct model *draft, struct model_group *g,
                             const struct model_group *previous)
{
    /* The commits of a group's last member must not be taken for those of a consumer that assigns
     * partitions itself. */
    bool has_emptied = previous != NULL && previous->member_count > 0 && g->member_count == 0 &&
                       g->members_state == MODEL_READ;
    g->commit_interval_ms = 0;
    for (int i = 0; i < g->offset_count; i++) {
        struct model_offset *o = &g->offsets[i];
        const struct step s = {g, o, previous_offset(previous, i, o), g->offsets_read_ms,
                               previous == NULL ? 0 : previous->offsets_read_ms};
        if (is_sampled(o)) {
            update_history(draft, &s, has_emptied);
        }
        if (o->history != NULL && o->history->interval_samples == RELIABLE_SAMPLES) {
            g->commit_interval_ms = MAX(g->commit_interval_ms, o->history->interval_ms);
        }
        bool is_idle = o->lag == 0 && s.previous != NULL && s.previous->committed == o->committed &&
                       (s.now_ms > s.previous_ms || s.previous->rate_milli == 0);
        o->rate_milli = is_idle ? 0 : MODEL_UNKNOWN;
    }
}

static void sum_offsets(struct model_group *g)
{
    bool all_statuses = true;
    bool all_rates = true;
    g->rate_milli = MODEL_UNKNOWN;
    g->progress = MODEL_PROGRESS_UNKNOWN;
    for (int i = 0; i < g->offset_count; i++) {
        const struct model_offset *o = &g->offsets[i];
        g->progress = MAX(g->progress, o->progress);
        g->rate_milli = model_sum(g->rate_milli, o->rate_milli);
        if (o->committed != MODEL_NONE) {
            all_statuses = all_statuses && o->progress != MODEL_PROGRESS_UNKNOWN;
            all_rates = all_rates && (model_known(o->rate_milli) || o->progress == MODEL_STOPPED);
        }
    }
    g->rate_milli = all_rates ? g->rate_milli : MODEL_UNKNOWN;
    if (g->progress == MODEL_KEEPS_UP && !all_statuses) {
        g->progress = MODEL_PROGRESS_UNKNOWN;
    }
}

/* An old backlog without a commit is either a stall or a slow committer that is catching up. */
static void find_longest_wait(struct model_group *g)
{
    int64_t now_ms = g->offsets_read_ms;
    g->waiting_ms = 0;
    g->may_be_stalled = false;
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o->history != NULL && o->progress == g->progress &&
            now_ms - o->history->first_ms >= GROUP_MIN_OBSERVED_MS) {
            g->waiting_ms = MAX(g->waiting_ms, waiting_ms_of(o, now_ms));
            g->may_be_stalled =
                g->may_be_stalled ||
                (o->progress == MODEL_PROGRESS_UNKNOWN && !o->history->has_committed &&
                 now_ms - o->history->waiting_since_ms >= GROUP_MIN_OBSERVED_MS && o->lag > 0 &&
                 o->lag_ms > stall_limit_ms(g, o->history));
        }
    }
}

void group_progress_update(struct model *draft, struct model_group *g,
                           const struct model_group *previous)
{
    update_histories(draft, g, previous);
    for (int i = 0; i < g->offset_count; i++) {
        struct model_offset *o = &g->offsets[i];
        o->progress = is_sampled(o) ? evaluate(g, o) : MODEL_PROGRESS_UNKNOWN;
        if (o->progress == MODEL_STALLED) {
            o->history->has_stalled = true;
        }
        o->rate_milli = o->history != NULL && is_sampled(o) ? rate_milli_of(g, o) : o->rate_milli;
    }
    sum_offsets(g);
    group_obstacle_update(draft, g);
    find_longest_wait(g);
}

bool group_has_unconsumed_writes(const struct model_group *g)
{
    for (int i = 0; i < g->offset_count; i++) {
        const struct commit_history *h = g->offsets[i].history;
        if (g->offsets[i].progress == MODEL_STOPPED && h != NULL && h->lag_grew_ms != 0 &&
            g->offsets_read_ms - h->lag_grew_ms <= IDLE_MS) {
            return true;
        }
    }
    return false;
}
