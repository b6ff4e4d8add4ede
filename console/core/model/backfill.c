#include "console/core/model/backfill.h"

#include "console/core/health/broker_pauses.h"
#include "console/core/health/group_progress.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/groups/lag_history.h"
#include "console/core/snapshot/totals.h"

enum {
    STEP_MS = 2000, /* The console's default interval. */
    TICK_MS = 2 * STEP_MS,
    /* The steps of all active objects together. They take about a third of a second. */
    MAX_OBJECT_STEPS = 1500000,
    MIN_STEPS = 16, /* Of TICK_MS, so they cover GROUP_BURST_TREND_MS. */
    FEW_MARKERS = 10
};

static int64_t find_resumed_ms(const struct model *m)
{
    int64_t resumed_ms = 0;
    FOR_EACH(b, m->brokers, m->broker_count) {
        resumed_ms = MAX(resumed_ms, broker_pauses_last_ms(b, MODEL_UNRESPONSIVE_MS));
    }
    return resumed_ms;
}

void backfill_init(struct backfill *b, const struct model *m, const struct recent_samples *samples)
{
    int64_t from_ms = samples->read_ms - samples->window_ms;
    int64_t known_ms = samples->read_ms;
    int64_t active_count = 1;
    FOR_EACH(object, samples->objects, samples->object_count) {
        known_ms = MIN(known_ms, past_values_since_ms(object->offsets));
        active_count += past_values_changed_ms(object->offsets) > from_ms;
    }
    int64_t span_ms = samples->read_ms - MAX(from_ms, known_ms);
    int64_t max_steps = MIN(MAX(MAX_OBJECT_STEPS / active_count, MIN_STEPS), BACKFILL_MAX_STEPS);
    int64_t step_ms = span_ms > max_steps * STEP_MS ? TICK_MS : STEP_MS;
    int count = (int)MIN(MAX((span_ms + step_ms - 1) / step_ms, 1), max_steps);
    *b = (struct backfill){
        .samples = samples, .step_count = count, .resumed_ms = find_resumed_ms(m)};
    struct sparkline_clock clock = {};
    for (int i = 0; i < count; i++) {
        b->at_ms[i] = samples->read_ms - (count - i) * step_ms;
        b->is_tick[i] = (count - 1 - i) * step_ms % TICK_MS == 0;
        if (b->is_tick[i]) {
            sparkline_tick(&clock);
        }
        b->clocks[i] = clock;
    }
}

void backfill_clear_values(const struct backfill *b, struct step_values *values)
{
    for (int i = 0; i < b->step_count; i++) {
        values->at[i] = MODEL_UNKNOWN;
    }
}

void backfill_add_values(const struct backfill *b, struct step_values *sum,
                         const struct step_values *part)
{
    for (int i = 0; i < b->step_count; i++) {
        sum->at[i] = part->at[i] < 0 ? sum->at[i] : model_sum(MAX(sum->at[i], 0), part->at[i]);
    }
}

void backfill_sparkline(const struct backfill *b, struct sparkline *s,
                        const struct step_values *values)
{
    for (int i = 0; i < b->step_count; i++) {
        if (b->is_tick[i]) {
            sparkline_add(s, &b->clocks[i], values->at[i]);
        }
    }
}

bool backfill_partition(const struct backfill *b, const struct model_partition *p,
                        const struct past_object *past, int step, struct past_partition *out)
{
    int64_t at_ms = MAX(b->at_ms[step], past_values_since_ms(past->offsets));
    const struct model_replica *leader = model_find_replica(p, p->leader);
    if (at_ms >= (step + 1 < b->step_count ? b->at_ms[step + 1] : p->sampled_ms) ||
        leader == nullptr || !model_known(p->high_watermark)) {
        return false;
    }
    *out = (struct past_partition){*p, *leader};
    struct model_partition *to = &out->partition;
    to->replicas = &out->leader;
    to->replica_count = 1;
    to->sampled_ms = at_ms;
    to->high_watermark = MIN(past_values_at(past->offsets, at_ms).value, p->high_watermark);
    /* The log end and the bytes serve only the current rates. */
    bool is_recent = p->sampled_ms - at_ms <= MODEL_RATE_WINDOW_MS + TICK_MS;
    out->leader.end_offset = is_recent && leader->end_offset >= p->high_watermark
                                 ? leader->end_offset - (p->high_watermark - to->high_watermark)
                                 : MODEL_UNKNOWN;
    to->bytes_in = is_recent ? past_values_at(past->bytes_in, at_ms).value : MODEL_UNKNOWN;
    to->bytes_out = is_recent ? past_values_at(past->bytes_out, at_ms).value : MODEL_UNKNOWN;
    return true;
}

/* The past of one of a group's partitions. */
struct offset_past {
    struct past_values commits;
    struct past_values watermarks;
};

/* A transaction's marker is lag until a Fetch shows what it is, and a poll makes only so many. A
 * group that has waited at a marker for four minutes must not be stalled in the meantime. */
static bool may_wait_at_markers(const struct model_offset *o, struct past_values commits,
                                int64_t now_ms)
{
    return o->lag > 0 && o->lag <= FEW_MARKERS && model_backlog_of(o)->record_ms == MODEL_UNKNOWN &&
           now_ms - past_values_changed_ms(commits) >= GROUP_MIN_STALL_MS;
}

static struct offset_past find_past(const struct backfill *b, const struct model_group *g,
                                    const struct model_offset *o, const struct model_partition *p)
{
    const struct past_object *commits = recent_samples_find_commits(b->samples, g, o);
    const struct past_object *partition = recent_samples_find_partition(b->samples, p);
    struct offset_past past = {};
    if (commits != nullptr && !may_wait_at_markers(o, commits->offsets, g->offsets_read_ms)) {
        past.commits = commits->offsets;
    }
    if (partition != nullptr && model_known(o->end_offset)) {
        past.watermarks = partition->offsets;
    }
    return past;
}

static void rewind_commit(struct model_offset *o, struct past_value commit)
{
    if (commit.value != o->committed) {
        o->backlog = nullptr;
        o->log_start_offset = MIN(o->log_start_offset, commit.value);
    }
    /* The reported interval is that of the last commit. It may also be the cadence of commits that
     * repeat an offset, which have no samples. */
    if (!commit.is_newest) {
        int64_t longest_ms = o->commit_interval_ms > 0 ? o->commit_interval_ms : INT32_MAX;
        o->commit_interval_ms = (int32_t)MIN(commit.gap_ms, longest_ms);
    }
    o->committed = commit.value;
    o->commit_ms = model_known(commit.value) ? commit.changed_ms : MODEL_UNKNOWN;
    o->unchanged_ms = 0;
}

/* Returns the offset as a poll at `at_ms` would have seen it. */
static struct model_offset rewind_offset(const struct model_offset *now, struct offset_past past,
                                         int64_t at_ms)
{
    struct model_offset o = *now;
    o.end_offset = MIN(past_values_at(past.watermarks, at_ms).value, now->end_offset);
    o.ends_read_ms = at_ms;
    if (now->committed != MODEL_NONE) {
        rewind_commit(&o, past_values_at(past.commits, at_ms));
        /* The two series come from different brokers, and both are interpolated. */
        o.end_offset = model_known(o.end_offset) && o.committed <= now->end_offset
                           ? MAX(o.end_offset, o.committed)
                           : o.end_offset;
        o.lag = model_lag_behind(o.end_offset, model_position(&o));
    }
    o.stable_offset = MIN(o.stable_offset, o.end_offset);
    /* No Fetch can show any more whether a single offset was a marker. */
    o.lag = o.lag == 1 && model_backlog_of(&o)->record_ms == MODEL_UNKNOWN ? 0 : o.lag;
    model_set_time_lag(&o, past_values_exceeded_ms(past.watermarks, model_position(&o)), at_ms);
    return o;
}

/* The brokers do not remember who had a partition before the last rebalance, so the rules start
 * after it. They also start after whatever they would have excused. */
static int64_t find_start_ms(const struct backfill *b, const struct model_group *g)
{
    const struct group_activity *a = group_activity_of(g);
    if (!a->is_reported || g->members_state != MODEL_READ) {
        return INT64_MAX;
    }
    int64_t changed_ms = MAX(group_activity_rebalanced_ms(g), a->empty_since_ms);
    int64_t excused_ms = MAX(g->in_outage ? 0 : g->outage_ms, b->resumed_ms);
    return MAX(MAX(changed_ms, a->restore_advanced_ms), excused_ms);
}

/* The two copies of a group that the steps use in turn, and what they are made from. */
struct group_backfill {
    const struct model_group *now;
    struct offset_past *pasts;
    struct model_group copies[2];
    struct model_group *last; /* The last step that the rules have evaluated, or NULL. */
    int64_t changed_ms;       /* The last change of any of its offsets or high watermarks. */
};

static struct group_backfill *begin_group(const struct backfill *b, const struct model *m,
                                          const struct model_group *g, struct arena *arena)
{
    size_t count = (size_t)g->offset_count;
    struct group_backfill *self = arena_alloc(arena, sizeof *self);
    self->now = g;
    self->pasts = arena_array(arena, count, sizeof *self->pasts);
    FOR_EACH_MUTABLE(copy, self->copies, 2) {
        *copy = *g;
        copy->offsets = arena_array(arena, count, sizeof *copy->offsets);
        copy->topology = nullptr; /* Its earlier tasks are unknown. */
    }
    const struct model_topic *topic = nullptr;
    for (size_t i = 0; i < count; i++) {
        const struct model_offset *o = &g->offsets[i];
        struct offset_past past = find_past(b, g, o, model_consumed_partition(m, o, &topic));
        self->changed_ms = MAX(self->changed_ms, MAX(past_values_changed_ms(past.commits),
                                                     past_values_changed_ms(past.watermarks)));
        self->pasts[i] = past;
    }
    return self;
}

static struct model_group *rewind_group(struct group_backfill *self, int64_t at_ms)
{
    struct model_group *g = &self->copies[self->last == self->copies];
    g->offsets_read_ms = g->members_read_ms = at_ms;
    for (int i = 0; i < g->offset_count; i++) {
        g->offsets[i] = rewind_offset(&self->now->offsets[i], self->pasts[i], at_ms);
        g->offsets[i].history = self->last != nullptr ? self->last->offsets[i].history : nullptr;
    }
    return g;
}

const struct model_group *backfill_group(const struct backfill *b, struct model *draft,
                                         struct model_group *g, struct arena *arena,
                                         struct step_values *lags)
{
    backfill_clear_values(b, lags);
    if (g->offset_count == 0 || g->reporter == MODEL_NO_BROKER ||
        group_type_of(g)->has_share_state) {
        return nullptr;
    }
    struct group_backfill *self = begin_group(b, draft, g, arena);
    int64_t start_ms = find_start_ms(b, g);
    struct step_values backlogs;
    for (int i = 0; i < b->step_count; i++) {
        bool is_evaluated = b->at_ms[i] >= start_ms;
        bool is_idle = i > 0 && self->changed_ms <= b->at_ms[0] && i + 1 < b->step_count &&
                       is_evaluated == (self->last != nullptr);
        if (is_idle) {
            lags->at[i] = lags->at[i - 1];
            backlogs.at[i] = backlogs.at[i - 1];
            continue;
        }
        struct model_group *past = rewind_group(self, b->at_ms[i]);
        if (is_evaluated) {
            group_progress_evaluate_offsets(draft, past, self->last);
            self->last = past;
        }
        lags->at[i] = model_group_lag(past);
        backlogs.at[i] = totals_group_backlog(past, lags->at[i]);
    }
    backfill_sparkline(b, &g->recent_lags, &backlogs);
    lag_history_fill(draft, g, backlogs.at, b->step_count);
    for (int i = 0; self->last != nullptr && i < g->offset_count; i++) {
        g->offsets[i].history = self->last->offsets[i].history;
    }
    return self->last;
}

void backfill_brokers(const struct backfill *b, struct model *draft)
{
    const struct recent_samples *all = b->samples;
    FOR_EACH(sync, all->syncs, all->sync_count) {
        struct model_broker *broker = model_find_broker(draft, sync->broker);
        /* A sync also looks slow if the process was stopped in the middle of it. */
        if (broker != nullptr &&
            broker_pauses_last_ms(broker, PAUSE_LONG_MS) < sync->at_ms - STEP_MS) {
            broker_add_sync_time(draft, broker, arena_strdup(&draft->arena, sync->dir),
                                 sync->sync_ms, sync->at_ms);
        }
    }
    broker_add_past_lags(draft, all->follower_lags, all->follower_lag_count);
}
