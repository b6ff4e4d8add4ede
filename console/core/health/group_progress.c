/* Consumers commit periodically, so even a healthy group's lag rises between commits and its
 * committed offset advances in steps. Lag and rate are therefore compared only at commits, and the
 * time without a commit is compared with the group's own commit interval. */
#include "console/core/health/group_progress.h"
#include "console/core/health/group_jumps.h"
#include "console/core/health/group_readiness.h"
#include "console/core/health/group_restore.h"
#include "console/core/health/group_runs.h"
#include "console/core/health/member_load.h"
#include "console/core/health/read_rate.h"
#include "console/core/snapshot/groups/commit_history.h"
#include "console/core/snapshot/groups/deliveries.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/topology.h"

enum {
    HALF_WINDOW_MS = 15000,
    MIN_RATE_MS = 500,
    REWOUND_MS = 30000,
    IDLE_MS = 600000,
    LONGEST_JOB_MS = 3600000,
    /* A consumer that works on a long job commits as little as one that hangs. While only a few
     * records wait, it gets more time, and a few more jobs in its queue are no trend. */
    FEW_RECORDS = 10,
    FEW_RECORDS_STALL_MS = 100000,
    LONG_JOB_MS = 60000, /* A longer wait, which may have been a stall, counts only this much. */
    RELIABLE_SAMPLES = 2,
    REVOCATION_MS = 7000, /* After a trigger, members commit with their next heartbeat. */
    CURRENT_MS = 3000, /* A commit that leaves no older record shows that the consumer keeps up. */
    /* Otherwise commits must be compared over this time. */
    TREND_MS = 8000,
    BURST_GAP_MS = 3000,
    /* A growing lag is reported from this age of the next record on. A burst may take longer. */
    BEHIND_MS = 10000,
    BURST_BEHIND_MS = 15000,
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
    return model_known(o->committed) && model_known(o->lag) && !o->is_unsubscribed;
}

/* Returns the offset whose changes count as commits. */
static int64_t progress_offset(const struct model_offset *o)
{
    return model_known(o->in_order_offset) ? o->in_order_offset : o->committed;
}

/* A share group has no start offset until it fetches, and then starts where its configs say. */
static bool is_uncommitted(const struct model_group *g, const struct model_offset *o)
{
    return o->committed == MODEL_NONE && (o->member >= 0 || o->first_fetch_ms != 0) &&
           !group_type_of(g)->has_share_state &&
           (!model_known(o->end_offset) || o->end_offset > MAX(o->log_start_offset, 0));
}

static void add_position(struct position_window *w, struct commit_position position)
{
    if (w->latest.at_ms == 0 || position.offset < w->latest.offset) {
        w->oldest = w->middle = position;
    } else if (position.at_ms - w->middle.at_ms >= HALF_WINDOW_MS) {
        w->oldest = w->middle;
        w->middle = position;
    }
    w->latest = position;
}

/* Advances the window at fixed times, so that all partitions of a member cover the same time. */
static void add_aligned_position(struct position_window *w, struct commit_position position)
{
    if (w->latest.at_ms != 0 &&
        position.at_ms / HALF_WINDOW_MS != w->middle.at_ms / HALF_WINDOW_MS) {
        w->oldest = w->middle;
        w->middle = position;
    }
    add_position(w, position);
}

static struct commit_history begin_history(const struct model_offset *o, int64_t at_ms)
{
    struct commit_history h = {.first_ms = at_ms,
                               .commits.oldest.lag = o->lag,
                               .end_offset = o->end_offset,
                               .written_ms = at_ms};
    if (o->commit_ms > 0) {
        h.commit_ms = MAX(MIN(o->commit_ms, at_ms) - o->unchanged_ms, 1);
        h.backlog_commit_ms = o->lag_ms >= at_ms - h.commit_ms + BEHIND_MS ? h.commit_ms : 0;
    }
    if (o->commit_interval_ms > 0) {
        h.interval_ms = MIN(o->commit_interval_ms, MAX_REPORTED_INTERVAL_MS);
        h.last_gap_ms = h.last_wait_ms = o->commit_interval_ms;
        h.interval_samples = RELIABLE_SAMPLES;
    }
    if (o->lag == 0) {
        h.caught_up_ms = at_ms;
        h.has_trend = true;
        add_position(&h.commits, (struct commit_position){at_ms, progress_offset(o), 0});
        h.reads = h.commits;
    } else {
        h.waiting_since_ms = h.lag_since_ms = at_ms;
        h.unseen_commit_ms = h.commit_ms;
    }
    /* A consumer's first commit shows that it keeps up, like any other that leaves no old record.
     * A record's own timestamp is no proof, because the producer's clock may be ahead. */
    if (o->lag > 0 && h.commit_ms != 0 && at_ms - h.commit_ms < GROUP_MIN_OBSERVED_MS &&
        model_known(o->lag_ms) && !o->lag_read && o->lag_ms < at_ms - h.commit_ms + CURRENT_MS) {
        h.caught_up_ms = h.commit_ms;
    }
    /* A share group has no commits, but a busy one always has a few new records in flight. */
    if (o->lag > 0 && o->deliveries != NULL && model_known(o->lag_ms) && !o->lag_read &&
        o->lag_ms < CURRENT_MS) {
        h.caught_up_ms = at_ms - o->lag_ms;
    }
    return h;
}

/* The estimate rises at once and falls slowly, because a rebalance causes an early commit. A long
 * wait counts only if it recurs: a single one is a stall or a stop, which a commit or a reset has
 * ended. That includes the interval that a broker reported at the start. */
static void learn_interval(struct commit_history *h, int64_t commit_ms, int64_t reported_ms)
{
    int64_t waited_ms = h->waiting_since_ms == 0 ? 0 : commit_ms - h->waiting_since_ms;
    int64_t gap_ms = h->commit_ms == 0 ? 0 : commit_ms - h->commit_ms;
    bool recurs =
        gap_ms > 0 && MAX(gap_ms, h->last_gap_ms) - MIN(gap_ms, h->last_gap_ms) <= gap_ms / 8;
    h->last_gap_ms = gap_ms;
    h->last_wait_ms = waited_ms;
    if (!recurs) {
        waited_ms = MIN(waited_ms, MAX_IDLE_INTERVAL_MS);
        h->interval_ms =
            h->has_committed ? h->interval_ms : MIN(h->interval_ms, MAX_IDLE_INTERVAL_MS);
    }
    gap_ms = MIN(gap_ms, MAX_IDLE_INTERVAL_MS);
    bool is_reported = reported_ms > 0;
    gap_ms = is_reported ? MIN(gap_ms, reported_ms) : gap_ms;
    h->interval_ms = MAX(MAX(waited_ms, gap_ms), h->interval_ms * 3 / 4);
    if (h->commit_ms != 0) {
        h->interval_samples = is_reported ? RELIABLE_SAMPLES
                                          : (uint8_t)MIN(h->interval_samples + 1, RELIABLE_SAMPLES);
    }
}

/* A record of unknown age predates the observation, which proves little at first. */
static bool leaves_old_backlog(const struct commit_history *h, const struct step *s)
{
    int64_t age_ms = model_known(s->offset->lag_ms) ? s->offset->lag_ms : s->now_ms - h->first_ms;
    return h->has_stalled || age_ms >= BEHIND_MS;
}

/* Compares the lag after a commit, which was from `least` to the sampled lag, with earlier ones. */
static void update_trend(struct commit_history *h, const struct step *s, int64_t least)
{
    const struct model_offset *o = s->offset;
    bool has_position = h->commits.latest.at_ms != 0;
    int64_t baseline =
        has_position ? MIN(h->commits.oldest.lag, h->commits.latest.lag) : h->commits.oldest.lag;
    bool is_current = least <= 0 || (model_known(o->lag_ms) && o->lag_ms < CURRENT_MS);
    bool was_behind = h->caught_up_ms < MAX(h->commits.oldest.at_ms, h->first_ms) ||
                      s->now_ms - h->caught_up_ms > 2 * HALF_WINDOW_MS;
    bool is_late =
        !model_known(o->lag_ms) || o->lag_ms >= (h->has_bursts ? BURST_BEHIND_MS : BEHIND_MS);
    /* A burst between the two polls hides growth from `least`, but not from the peak. */
    if (!h->falls_behind || o->lag > h->peak_lag) {
        h->peak_lag = o->lag;
        h->fell_ms = s->now_ms;
    }
    if (was_behind && is_late && least > baseline && o->lag >= h->least_lag &&
        (has_position || !h->has_bursts)) {
        h->recovery_lag =
            h->falls_behind && s->now_ms - h->fell_ms < HALF_WINDOW_MS ? h->recovery_lag : baseline;
        h->falls_behind = true;
        h->fell_ms = s->now_ms;
    } else if (is_current || (!h->has_bursts && o->lag <= h->recovery_lag) ||
               (s->now_ms - h->fell_ms >= GROUP_BURST_TREND_MS &&
                o->lag <= h->commits.oldest.lag)) {
        h->falls_behind = false;
    }
    h->has_trend = h->has_trend || is_current ||
                   (has_position && s->now_ms - h->commits.oldest.at_ms >= TREND_MS &&
                    (!h->has_bursts || s->now_ms - h->first_ms >= GROUP_BURST_TREND_MS));
    /* Between distant samples, as from a coordinator that keeps failing, `least` hides growth. */
    if (s->now_ms - s->previous_ms >= TREND_MS && !is_current && is_late &&
        o->lag > MAX(h->commits.oldest.lag, h->commits.latest.lag)) {
        h->has_trend = false;
    }
    h->tolerated_ms =
        is_late ? 0 : MIN(MAX(s->previous->lag_ms, 0), MAX_REPORTED_INTERVAL_MS) * 5 / 4;
    if (!is_current && leaves_old_backlog(h, s)) {
        h->backlog_commit_ms = s->now_ms;
    }
}

static void add_commit(struct commit_history *h, const struct step *s)
{
    const struct model_offset *o = s->offset;
    bool is_timed = o->commit_ms > s->previous_ms && o->commit_ms <= s->now_ms;
    int64_t commit_ms = is_timed ? o->commit_ms : s->now_ms;
    int64_t consumed = progress_offset(o) - progress_offset(s->previous);
    /* The commit happened between two polls, and left a lag from `least` to o->lag. */
    int64_t least = s->previous->lag - MAX(consumed, 0);
    if (consumed < 0) {
        h->rewound_ms = s->now_ms;
        h->commits.latest.at_ms = 0;
        h->falls_behind = h->has_trend = false;
    } else {
        learn_interval(h, commit_ms, o->commit_interval_ms);
        h->caught_up_ms = least <= 0 ? s->now_ms : h->caught_up_ms;
        update_trend(h, s, least);
    }
    h->least_lag = least;
    h->has_committed = true;
    h->has_stalled = false;
    h->commit_ms = h->waiting_since_ms = h->lag_since_ms = commit_ms;
    h->unseen_commit_ms = 0;
    add_position(&h->commits, (struct commit_position){commit_ms, progress_offset(o), o->lag});
}

static void add_sample(struct commit_history *h, const struct step *s)
{
    const struct model_offset *o = s->offset;
    if (o->end_offset > h->end_offset && model_known(h->end_offset)) {
        int64_t pause_ms = s->now_ms - h->written_ms;
        h->pause_ms = pause_ms >= BURST_GAP_MS ? pause_ms : h->pause_ms;
        h->written_ms = s->now_ms;
        add_position(&h->writes, (struct commit_position){s->previous_ms, h->end_offset, 0});
    }
    h->end_offset = o->end_offset;
    h->has_bursts = h->has_bursts || s->now_ms - h->written_ms >= BURST_GAP_MS;
    if (progress_offset(o) != progress_offset(s->previous)) {
        add_commit(h, s);
    } else if (o->lag == 0) {
        add_position(&h->commits, (struct commit_position){s->now_ms, progress_offset(o), 0});
    } else if (o->lag > s->previous->lag) {
        h->lag_grew_ms = s->now_ms;
    }
    /* A stuck consumer may keep committing the same offset. Unless the broker says for how long,
     * only the record's age counts. */
    if (h->unseen_commit_ms != 0 && o->unchanged_ms == 0 && o->commit_ms > s->previous_ms) {
        h->unseen_commit_ms = 1;
    }
    if (o->lag == 0) {
        h->caught_up_ms = s->now_ms;
        h->falls_behind = h->has_stalled = false;
        h->has_trend = true;
        h->waiting_since_ms = h->lag_since_ms = h->unseen_commit_ms = 0;
    }
}

/* A consumer is not to blame for the time before it was assigned the partition, or for an outage.
 * An outage does not explain a stall that began before it. The wait also begins again when the
 * group's coordinator moves, because a consumer may miss a commit then. */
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
    if (h->unseen_commit_ms != 0) {
        h->unseen_commit_ms = MAX(h->unseen_commit_ms, until_ms);
    }
}

/* This time outlasts a restart of the history. */
static int64_t carry_unmoved_since_ms(const struct step *s)
{
    const struct model_offset *o = s->offset;
    const struct commit_history *last = s->previous != NULL ? s->previous->history : o->history;
    bool is_unmoved =
        last != NULL && last->committed == progress_offset(o) && last->unmoved_since_ms != 0;
    return o->lag == 0 ? 0 : is_unmoved ? last->unmoved_since_ms : s->now_ms;
}

/* Leaves offset->history NULL if the partition is idle or the snapshot is full. */
static void update_history(struct model *draft, const struct step *s, bool restarts)
{
    struct model_offset *o = s->offset;
    const struct model_offset *previous = restarts ? NULL : s->previous;
    /* The lag is unknown for a moment whenever the partition's leader changes. */
    bool resumes = !restarts && o->history != NULL && o->history->committed == progress_offset(o) &&
                   o->lag > 0;
    const struct commit_history *old = previous != NULL ? previous->history
                                       : resumes        ? o->history
                                                        : NULL;
    bool is_idle =
        o->lag == 0 && (previous == NULL ||
                        (previous->lag == 0 && progress_offset(previous) == progress_offset(o)));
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
    h.unmoved_since_ms = carry_unmoved_since_ms(s);
    h.committed = progress_offset(o);
    if (o->lag > 0 && h.waiting_since_ms == 0) {
        h.waiting_since_ms = h.lag_since_ms = s->now_ms;
    }
    excuse_wait(&h, s);
    o->history = o->history != NULL ? o->history : arena_alloc(&draft->arena, sizeof h);
    *o->history = h;
}

static int64_t stall_limit_ms(const struct model_group *g, const struct commit_history *h)
{
    bool is_reliable = h->interval_samples == RELIABLE_SAMPLES;
    int64_t limit_ms = MAX(h->interval_ms, is_reliable ? 0 : g->commit_interval_ms) * 5 / 2;
    /* A member commits early when it gives up a partition, so such a gap is not its interval. */
    int64_t rebalanced_ms = group_activity_rebalanced_ms(g);
    if (rebalanced_ms != 0 && h->commit_ms - h->last_gap_ms < rebalanced_ms + REVOCATION_MS) {
        return MAX(limit_ms, GROUP_DEFAULT_STALL_MS);
    }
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

/* A wait that is excused, or that only an unconfirmed interval allows, is no sign of health. The
 * age of the next record counts too, because a consumer commits once more after it gets stuck. */
static bool is_overdue(const struct model_offset *o, int64_t now_ms, int64_t limit_ms)
{
    int64_t waited_ms = now_ms - o->history->lag_since_ms;
    limit_ms = o->history->has_committed ? limit_ms : MIN(limit_ms, GROUP_DEFAULT_STALL_MS);
    return waited_ms >= (o->lag_ms >= limit_ms ? limit_ms / 2 : limit_ms);
}

/* A consumer that assigns partitions itself is not a member, so only its commits reveal it. Returns
 * true if its next commit is not overdue. The gap before a single commit may be that of a reset. */
static bool expects_commit(const struct model_group *g, const struct model_offset *o)
{
    const struct commit_history *h = o->history;
    int64_t since_ms = h->unseen_commit_ms != 0 ? h->unseen_commit_ms : h->waiting_since_ms;
    /* The commit history lacks the reported interval if its first sample came from Kafka's APIs. */
    int64_t interval_ms = MAX(h->interval_ms, o->commit_interval_ms);
    int64_t limit_ms = MIN(MAX(interval_ms * 5 / 2, GROUP_MIN_OBSERVED_MS), GROUP_DEFAULT_STALL_MS);
    int64_t empty_ms = group_activity_of(g)->empty_since_ms;
    bool assigns_itself =
        g->is_simple || (empty_ms != 0 && o->commit_ms - o->commit_interval_ms > empty_ms);
    return assigns_itself && interval_ms > 0 && g->offsets_read_ms - since_ms < limit_ms;
}

/* Without access to the log, one unread record cannot be told from a transaction marker. */
static bool may_be_marker(const struct model_offset *o)
{
    return o->lag == 1 && model_backlog_of(o)->record_ms == MODEL_DENIED;
}

/* Returns the time since which the partition has had its offset and a record to read. */
static int64_t find_unmoved_since_ms(const struct model_group *g, const struct model_offset *o)
{
    if (o->committed == MODEL_NONE) {
        return MAX(MAX(o->first_fetch_ms, group_runs_last_long_ms(g)), g->outage_ms);
    }
    int64_t since_ms = o->history->unmoved_since_ms;
    if (o->commit_ms > 0 && model_known(o->lag_ms)) {
        since_ms =
            MIN(since_ms, MAX(o->commit_ms - o->unchanged_ms, g->offsets_read_ms - o->lag_ms));
    }
    return MAX(since_ms, g->outage_ms);
}

/* Kafka's APIs do not show a member that joins and fails between two polls. It leaves only its
 * commits. Returns true if another partition of the topic has had two since `since_ms`. */
static bool has_unseen_attempts(const struct model_group *g, const struct model_offset *o,
                                int64_t since_ms)
{
    if (group_activity_of(g)->is_reported || g->is_simple || g->member_count > 0 ||
        g->commit_interval_ms == 0) {
        return false;
    }
    return ARRAY_ANY(other, g->offsets, g->offset_count,
                     other->history != NULL && other->history->last_gap_ms > 0 &&
                         other->history->commit_ms - other->history->last_gap_ms > since_ms &&
                         g->offsets_read_ms - other->history->commit_ms < GROUP_DEFAULT_STALL_MS &&
                         str_equal(other->topic, o->topic));
}

/* A job that commits each record that it receives never commits a partition that has only aborted
 * records, and fetches them again in every run. */
static bool refetches_record(const struct model_offset *o)
{
    return o->first_fetch_ms != 0 &&
           (!model_known(o->stable_offset) || model_position(o) < o->stable_offset);
}

/* A consumer that fails on offset 798 and restarts every 14 seconds is never a member for long
 * enough to be stalled, and commits its other partitions like a periodic job. The difference is
 * that a job reads the records that were waiting when it started. Returns true if successive
 * members have left this partition's next record unread, and another can be expected. That takes
 * two members and a wait of 75 s, or three members and 35 s. */
static bool outlasts_restarts(const struct model_group *g, const struct model_offset *o)
{
    if (o->history == NULL || (!is_sampled(o) && !refetches_record(o))) {
        return false;
    }
    int64_t since_ms = find_unmoved_since_ms(g, o);
    int64_t waited_ms = g->offsets_read_ms - since_ms;
    if (waited_ms >= GROUP_DEFAULT_STALL_MS && has_unseen_attempts(g, o, since_ms)) {
        return true;
    }
    if (waited_ms < GROUP_MIN_STALL_MS ||
        group_runs_count_attempts(g, since_ms) < (waited_ms < GROUP_DEFAULT_STALL_MS ? 3 : 2)) {
        return false;
    }
    return g->member_count > 0 || g->offsets_read_ms < group_runs_overdue_ms(g, 0);
}

bool group_progress_outlasts_restarts(const struct model_group *g)
{
    return ARRAY_ANY(o, g->offsets, g->offset_count,
                     o->progress == MODEL_STALLED && outlasts_restarts(g, o));
}

/* Earlier fetches may be those of another client with the same id, or of aborted records. A short
 * observation often shows that. */
static bool has_observed_fetches(const struct model *m, const struct model_group *g)
{
    return m->first_ms != 0 && g->offsets_read_ms - m->first_ms >= GROUP_MIN_OBSERVED_MS;
}

bool group_progress_suspects_crash_loop(const struct model *m, const struct model_group *g)
{
    return !has_observed_fetches(m, g) &&
           ARRAY_ANY(o, g->offsets, g->offset_count,
                     o->first_fetch_ms != 0 && outlasts_restarts(g, o));
}

/* The locks of a share group show its long jobs exactly; see excuse_long_jobs(). */
static bool may_be_long_job(const struct model_offset *o)
{
    return o->lag <= FEW_RECORDS && o->deliveries == NULL;
}

/* Observed with Kafka 4.4.0's consumer and group.protocol=consumer: between jobs of 58 s, one
 * automatic commit can cover two of them. */
static int64_t long_job_limit_ms(const struct commit_history *h)
{
    return MAX(MIN(h->last_wait_ms, LONG_JOB_MS) * 5 / 2, FEW_RECORDS_STALL_MS);
}

/* Evaluates a partition whose consumer should commit, by how long it has not done so. */
static enum model_progress evaluate_wait(const struct model_group *g, const struct model_offset *o)
{
    const struct commit_history *h = o->history;
    int64_t now_ms = g->offsets_read_ms;
    int64_t limit_ms = stall_limit_ms(g, h);
    /* The member may have had the partition only since the last rebalance. */
    int64_t waited_ms = MIN(waiting_ms_of(o, now_ms), now_ms - group_activity_rebalanced_ms(g));
    int64_t tolerated_ms = MAX(h->tolerated_ms, may_be_long_job(o) ? long_job_limit_ms(h) : 0);
    if (!h->has_stalled && waited_ms < MAX(limit_ms, tolerated_ms)) {
        return h->falls_behind && o->lag > FEW_RECORDS            ? MODEL_FALLS_BEHIND
               : h->has_trend && !is_overdue(o, now_ms, limit_ms) ? MODEL_KEEPS_UP
                                                                  : MODEL_PROGRESS_UNKNOWN;
    }
    return may_be_marker(o)               ? MODEL_PROGRESS_UNKNOWN
           : model_at_open_transaction(o) ? MODEL_BLOCKED
                                          : MODEL_STALLED;
}

/* Evaluates a partition that has lag and a commit history. */
static enum model_progress evaluate_lag(const struct model_group *g, const struct model_offset *o)
{
    const struct commit_history *h = o->history;
    int64_t now_ms = g->offsets_read_ms;
    bool is_committing = h->has_committed && h->rewound_ms < h->commit_ms &&
                         now_ms - h->commit_ms < stall_limit_ms(g, h);
    bool was_active = h->has_committed || h->caught_up_ms != 0;
    if (h->rewound_ms != 0 && now_ms - h->rewound_ms <= REWOUND_MS) {
        return MODEL_REWOUND;
    }
    if (outlasts_restarts(g, o) && !model_at_open_transaction(o) && !may_be_marker(o)) {
        return MODEL_STALLED;
    }
    if (o->member < 0 && !is_committing && !expects_commit(g, o) &&
        g->members_state == MODEL_READ && !model_group_is_rebalancing(g)) {
        return MODEL_STOPPED;
    }
    if (now_ms - h->first_ms < GROUP_MIN_OBSERVED_MS) {
        return h->caught_up_ms != 0 ? MODEL_KEEPS_UP : MODEL_PROGRESS_UNKNOWN;
    }
    if (model_at_open_transaction(o) &&
        now_ms - h->waiting_since_ms >= (was_active ? GROUP_MIN_STALL_MS : GROUP_MIN_OBSERVED_MS)) {
        return MODEL_BLOCKED;
    }
    return evaluate_wait(g, o);
}

static enum model_progress evaluate(const struct model_group *g, const struct model_offset *o)
{
    /* A high watermark that was read after the committed offset cannot normally be below it. */
    if (model_known(o->end_offset) && o->committed > o->end_offset) {
        return o->ends_read_ms >= g->offsets_read_ms ? MODEL_BEYOND_END : MODEL_PROGRESS_UNKNOWN;
    }
    if (model_offset_is_copied(o)) {
        return MODEL_KEEPS_UP; /* Only the mirror's source can tell how its consumers are doing. */
    }
    if (model_below_log_start(o) && !group_type_of(g)->has_share_state) {
        return MODEL_BELOW_START;
    }
    return o->lag == 0          ? MODEL_KEEPS_UP
           : o->history == NULL ? MODEL_PROGRESS_UNKNOWN
                                : evaluate_lag(g, o);
}

static int64_t divide_to_rate(int64_t records, int64_t span_ms)
{
    return model_from_double((double)records * 1e6 / (double)span_ms + 0.5);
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
    const struct position_window *w = &h->reads;
    int64_t span_ms = w->latest.at_ms - w->oldest.at_ms;
    if (span_ms < MIN_RATE_MS || (!h->has_committed && w->latest.at_ms < h->lag_since_ms)) {
        return MODEL_UNKNOWN;
    }
    return divide_to_rate(w->latest.offset - w->oldest.offset, span_ms);
}

/* Until a share group has two positions, its leader's counts give the rate. */
static int64_t reported_rate_milli_of(const struct model_offset *o, int64_t now_ms)
{
    const struct model_deliveries *d = o->deliveries;
    if (d == NULL || o->progress != MODEL_KEEPS_UP || now_ms - d->recent_since_ms < MIN_RATE_MS) {
        return MODEL_UNKNOWN;
    }
    return divide_to_rate(deliveries_recently_finished(d), now_ms - d->recent_since_ms);
}

static int64_t write_milli_of(const struct model_offset *o, int64_t now_ms)
{
    const struct commit_history *h = o->history;
    const struct commit_position *from = &h->writes.oldest;
    if (now_ms - h->first_ms < TREND_MS) {
        return MODEL_UNKNOWN;
    }
    int64_t longest_pause_ms = MIN(MAX(2 * h->pause_ms, TREND_MS), GROUP_BURST_TREND_MS);
    return from->at_ms == 0 || now_ms - h->written_ms > longest_pause_ms
               ? 0
               : divide_to_rate(MAX(o->end_offset, from->offset) - from->offset,
                                MAX(now_ms - from->at_ms, TREND_MS));
}

/* The last commit and the oldest unread record among a member's partitions. */
struct member_position {
    int64_t commit_ms;
    int64_t lag_ms;
};

/* A series covers only the time in which the member has worked without a pause. The series of
 * its partitions are added up, so they must all restart together. */
static void update_busy_commits(const struct model_group *g, const struct model_offset *o,
                                const struct member_position *member, bool is_busy)
{
    struct commit_history *h = o->history;
    struct commit_series *series = &h->busy_commits;
    int64_t changed_ms = MAX(MAX(group_activity_rebalanced_ms(g), g->outage_ms), h->rewound_ms);
    int64_t last_ms = series->count > 0 ? series->commits[0].at_ms : 0;
    int64_t pause_limit_ms = MAX(g->commit_interval_ms * 5 / 2, GROUP_MIN_STALL_MS);
    if (!is_busy || last_ms <= changed_ms || member->commit_ms - last_ms > pause_limit_ms) {
        series->count = 0;
    }
    if (is_busy && member->commit_ms > MAX(last_ms, changed_ms)) {
        read_rate_add_commit(series, member->commit_ms, progress_offset(o));
    }
}

/* A member commits its position in all of its partitions, but may omit those that are unchanged. */
static void update_read_windows(struct model_group *g)
{
    int64_t now_ms = g->offsets_read_ms;
    int64_t changed_ms = MAX(group_activity_rebalanced_ms(g), g->outage_ms);
    AUTO_FREE struct member_position *members =
        mem_array((size_t)g->member_count + 1, sizeof *members);
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o->history != NULL && is_sampled(o)) {
            struct member_position *member = &members[member_load_index(g, o)];
            member->commit_ms = MAX(member->commit_ms, o->history->commit_ms);
            member->lag_ms = MAX(member->lag_ms, model_known(o->lag_ms) ? o->lag_ms : INT64_MAX);
        }
    }
    FOR_EACH(o, g->offsets, g->offset_count) {
        struct commit_history *h = o->history;
        if (h == NULL || !is_sampled(o)) {
            continue;
        }
        const struct member_position *member = &members[member_load_index(g, o)];
        int64_t at_ms = o->lag == 0 ? now_ms : member->commit_ms;
        bool is_new = at_ms > MAX(h->reads.latest.at_ms, changed_ms);
        bool is_busy = member->lag_ms >= now_ms - member->commit_ms + CURRENT_MS;
        /* The time before a rebalance or a backlog, or during a stall, hides the member's speed. */
        if (h->reads.oldest.at_ms < changed_ms ||
            (is_new && is_busy && !h->was_busy && o->lag > 0) ||
            now_ms - h->reads.latest.at_ms > stall_limit_ms(g, h)) {
            h->reads = (struct position_window){0};
        }
        if (is_new) {
            add_aligned_position(&h->reads,
                                 (struct commit_position){at_ms, progress_offset(o), o->lag});
            h->was_busy = is_busy;
        }
        update_busy_commits(g, o, member, is_busy);
    }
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

static int64_t most_finished(const struct model_offset *o)
{
    return MAX(o->committed, model_known(o->end_offset) ? o->end_offset - o->lag : 0);
}

/* One long job holds a share group's start offset back while it finishes all later ones, so its
 * progress is the end offset minus the lag. But the two are not read together. Suppose that the end
 * is 150 in one poll and 160 in the next, and that the lag is 55 in between. The group has then
 * reached an offset from 95 to 105, and a stuck group would seem to move within such ranges. Only a
 * range that lies wholly above a recent one proves progress. A slow broker can skew the two by more
 * than one poll, so without members only the start offset counts. */
static bool has_finished_records(const struct model_offset *o, const struct model_offset *old)
{
    if (o->member < 0 && old->member < 0) {
        return o->committed > old->committed;
    }
    int64_t least_finished = model_known(old->end_offset) ? old->end_offset - o->lag : 0;
    return o->committed > old->committed || o->lag < old->lag ||
           (model_known(old->earlier_finished) && least_finished > old->earlier_finished);
}

static int64_t find_in_order_offset(const struct model_offset *o, const struct model_offset *old)
{
    if (old == NULL || !model_known(old->in_order_offset) || o->committed < old->committed) {
        return most_finished(o);
    }
    if (o->lag == 0) {
        return MAX(most_finished(o), old->in_order_offset);
    }
    return has_finished_records(o, old) ? MAX(most_finished(o), old->in_order_offset + 1)
                                        : old->in_order_offset;
}

void group_progress_update_positions(struct model_group *g, const struct model_group *previous)
{
    for (int i = 0; group_type_of(g)->has_share_state && i < g->offset_count; i++) {
        struct model_offset *o = &g->offsets[i];
        const struct model_offset *old = previous_offset(previous, i, o);
        int64_t offset = is_sampled(o) ? find_in_order_offset(o, old) : MODEL_UNKNOWN;
        o->backlog = offset == o->in_order_offset ? o->backlog : NULL;
        o->in_order_offset = offset;
        o->earlier_finished =
            old != NULL && model_known(old->end_offset) ? most_finished(old) : MODEL_UNKNOWN;
    }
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
        bool is_idle = o->lag == 0 && s.previous != NULL &&
                       progress_offset(s.previous) == progress_offset(o) &&
                       (s.now_ms > s.previous_ms || s.previous->rate_milli == 0);
        o->rate_milli = o->write_milli = is_idle ? 0 : MODEL_UNKNOWN;
        o->history = o->is_unsubscribed ? NULL : o->history;
    }
    update_read_windows(g);
}

/* Evaluates a partition without a commit. Its consumer may have started at the end of the log, so
 * only records that arrive later prove a stall, or those that successive members have fetched. */
static enum model_progress evaluate_uncommitted(struct model *draft, const struct model_group *g,
                                                struct model_offset *o,
                                                const struct model_group *previous)
{
    const struct model_offset *old =
        previous == NULL
            ? NULL
            : model_find_offset(previous, previous->offset_count, o->topic, o->partition);
    struct commit_history h = {.committed = MODEL_NONE, .first_ms = g->offsets_read_ms};
    if (draft->arena.used_bytes > draft->max_bytes) {
        return MODEL_PROGRESS_UNKNOWN;
    }
    if (old != NULL && old->committed == MODEL_NONE && old->member >= 0 && o->member >= 0) {
        h = old->history != NULL ? *old->history : h;
        if (h.waiting_since_ms == 0 && model_known(old->end_offset) &&
            o->end_offset > old->end_offset) {
            h.waiting_since_ms = g->offsets_read_ms;
        }
    }
    excuse_wait(&h, &(struct step){.group = g, .offset = o, .now_ms = g->offsets_read_ms});
    o->history = o->history != NULL ? o->history : arena_alloc(&draft->arena, sizeof h);
    *o->history = h;
    bool stays_stalled = h.has_stalled && (h.waiting_since_ms != 0 || o->is_restoring);
    return stays_stalled || (has_observed_fetches(draft, g) && outlasts_restarts(g, o)) ||
                   waiting_ms_of(o, g->offsets_read_ms) >= stall_limit_ms(g, &h)
               ? MODEL_STALLED
               : MODEL_PROGRESS_UNKNOWN;
}

/* A slow member works through one partition's backlog while its other partitions wait. So does one
 * in a crash loop, until it reaches the bad record. */
static void excuse_busy_members(struct model_group *g)
{
    AUTO_FREE bool *is_busy = mem_array((size_t)g->member_count + 1, sizeof *is_busy);
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o->member >= 0 && o->member < g->member_count && o->history != NULL &&
            o->progress != MODEL_STALLED &&
            g->offsets_read_ms - o->history->backlog_commit_ms < stall_limit_ms(g, o->history)) {
            is_busy[o->member] = true;
        }
    }
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        if (o->progress == MODEL_STALLED && o->member >= 0 && o->member < g->member_count &&
            is_busy[o->member] && !outlasts_restarts(g, o)) {
            o->progress = MODEL_FALLS_BEHIND;
        }
    }
}

/* A worker that holds its first lock on a record, or has renewed a lock (KIP-1222), is working. A
 * library may renew the lock of a job that hangs, so that is believed only for a limited time. */
static bool has_running_job(const struct model_group *g, const struct model_offset *o)
{
    const struct model_deliveries *d = o->deliveries;
    return d != NULL && g->offsets_read_ms - d->oldest_ms < LONGEST_JOB_MS &&
           (d->oldest_lock == DELIVERY_RENEWED ||
            (d->oldest_lock == DELIVERY_LOCKED && d->oldest_delivery_count == 1));
}

/* The partitions of a share group's worker do not advance during a long job. That is a problem only
 * if further records keep arriving, which no other worker takes. */
static void excuse_long_jobs(struct model_group *g)
{
    AUTO_FREE bool *is_busy = mem_array((size_t)g->member_count + 1, sizeof *is_busy);
    FOR_EACH(o, g->offsets, g->offset_count) {
        is_busy[member_load_index(g, o)] |= o->member >= 0 && has_running_job(g, o);
    }
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        if (o->history == NULL || !is_sampled(o) || !is_busy[member_load_index(g, o)]) {
            continue;
        }
        bool has_waiting = o->deliveries == NULL || o->lag > o->deliveries->acquired_count;
        bool grows = g->offsets_read_ms - o->history->lag_grew_ms < GROUP_BURST_TREND_MS;
        if (o->progress == MODEL_STALLED) {
            o->progress = has_waiting && grows ? MODEL_FALLS_BEHIND : MODEL_KEEPS_UP;
        } else if (o->progress == MODEL_PROGRESS_UNKNOWN && !has_waiting &&
                   o->deliveries->oldest_lock == DELIVERY_RENEWED) {
            o->progress = MODEL_KEEPS_UP;
        }
    }
}

/* A streams task reads no input until it has restored its state, so its wait for a commit begins
 * only then. That does not excuse a restore that is stuck, or that restarts keep interrupting. */
static void excuse_restores(struct model_group *g)
{
    FOR_EACH_MUTABLE(o, g->offsets, g->restore != NULL ? g->offset_count : 0) {
        struct commit_history *h = o->history;
        bool waits = o->progress == MODEL_STALLED || o->progress == MODEL_FALLS_BEHIND ||
                     o->progress <= MODEL_KEEPS_UP;
        if (!o->is_restoring || h == NULL || o->lag == 0 || !waits || outlasts_restarts(g, o)) {
            continue;
        }
        h->has_stalled = g->restore->is_stuck;
        o->progress = h->has_stalled ? MODEL_STALLED : MODEL_PROGRESS_UNKNOWN;
        if (!h->has_stalled) {
            h->restoring_ms = g->offsets_read_ms;
            h->waiting_since_ms = h->waiting_since_ms != 0 ? h->restoring_ms : 0;
            h->unseen_commit_ms = 0;
        }
    }
}

static void sum_offsets(struct model_group *g)
{
    /* Only the members reveal the partitions that have no commit. */
    bool all_statuses = g->members_state == MODEL_READ || g->members_state == MODEL_UNAUTHORIZED;
    bool all_rates = true;
    g->rate_milli = MODEL_UNKNOWN;
    g->progress = MODEL_PROGRESS_UNKNOWN;
    FOR_EACH(o, g->offsets, g->offset_count) {
        g->progress = MAX(g->progress, o->progress);
        g->rate_milli = model_sum(g->rate_milli, o->rate_milli);
        all_statuses = all_statuses && !is_uncommitted(g, o);
        if (o->committed != MODEL_NONE && !o->is_unsubscribed) {
            all_statuses = all_statuses && o->progress != MODEL_PROGRESS_UNKNOWN;
            all_rates = all_rates && (model_known(o->rate_milli) || o->progress == MODEL_STOPPED);
        }
    }
    g->rate_milli = all_rates ? g->rate_milli : MODEL_UNKNOWN;
    if (g->progress == MODEL_KEEPS_UP && (!all_statuses || g->unassigned_records != 0)) {
        g->progress = MODEL_PROGRESS_UNKNOWN;
    }
}

/* An old backlog without a commit is either a stall or a slow committer that is catching up. */
static bool may_be_stalled(const struct model_group *g, const struct model_offset *o)
{
    const struct commit_history *h = o->history;
    int64_t now_ms = g->offsets_read_ms;
    int64_t able_since_ms =
        MAX(MAX(group_activity_rebalanced_ms(g), g->outage_ms), h->restoring_ms);
    if (h->awaits_rate || (may_be_long_job(o) && model_known(o->commit_ms))) {
        return false;
    }
    return o->progress == MODEL_PROGRESS_UNKNOWN && !h->has_committed && o->lag > 0 &&
           now_ms - h->waiting_since_ms >= GROUP_MIN_OBSERVED_MS &&
           MIN(o->lag_ms, now_ms - able_since_ms) > stall_limit_ms(g, h);
}

static void find_longest_wait(struct model_group *g)
{
    int64_t now_ms = g->offsets_read_ms;
    g->waiting_ms = 0;
    g->may_be_stalled = false;
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o->progress == MODEL_STALLED && outlasts_restarts(g, o)) {
            g->waiting_ms = MAX(g->waiting_ms, now_ms - find_unmoved_since_ms(g, o));
        }
        if (o->history != NULL && o->progress == g->progress &&
            now_ms - o->history->first_ms >= GROUP_MIN_OBSERVED_MS) {
            g->waiting_ms = MAX(g->waiting_ms, waiting_ms_of(o, now_ms));
            g->may_be_stalled |= may_be_stalled(g, o);
        }
    }
}

static void evaluate_offsets(struct model *draft, struct model_group *g,
                             const struct model_group *previous)
{
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        o->progress = is_sampled(o)          ? evaluate(g, o)
                      : is_uncommitted(g, o) ? evaluate_uncommitted(draft, g, o, previous)
                                             : MODEL_PROGRESS_UNKNOWN;
        if (o->progress == MODEL_STALLED) {
            o->history->has_stalled = true;
        }
        if (o->history != NULL && is_sampled(o)) {
            o->rate_milli = rate_milli_of(g, o);
            o->write_milli = write_milli_of(o, g->offsets_read_ms);
        }
        if (!model_known(o->rate_milli)) {
            o->rate_milli = reported_rate_milli_of(o, g->offsets_read_ms);
        }
    }
}

void group_progress_evaluate_offsets(struct model *draft, struct model_group *g,
                                     const struct model_group *previous)
{
    update_histories(draft, g, previous);
    evaluate_offsets(draft, g, previous);
}

int64_t group_progress_observed_ms(const struct model_group *g)
{
    int64_t observed_ms = INT64_MAX;
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (is_sampled(o) && o->lag > 0) {
            observed_ms = MIN(observed_ms,
                              o->history == NULL ? 0 : g->offsets_read_ms - o->history->first_ms);
        }
    }
    return observed_ms;
}

void group_progress_update(struct model *draft, struct model_group *g,
                           const struct model_group *previous)
{
    update_histories(draft, g, previous);
    group_restore_update(draft, g, previous);
    evaluate_offsets(draft, g, previous);
    group_jumps_update(draft, g, previous);
    excuse_busy_members(g);
    member_load_update_trends(draft, g);
    if (group_type_of(g)->has_share_state) {
        excuse_long_jobs(g);
    }
    excuse_restores(g);
    sum_offsets(g);
    group_obstacle_update(draft, g);
    find_longest_wait(g);
}

const struct model_offset *group_find_uncommitted(const struct model_group *g)
{
    return ARRAY_FIND(offset, g->offsets, g->offset_count,
                      is_uncommitted(g, offset) && model_known(offset->end_offset));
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
