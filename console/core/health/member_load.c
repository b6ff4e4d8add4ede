#include "console/core/health/member_load.h"

#include <math.h>

#include "console/core/health/group_progress.h"
#include "console/core/snapshot/groups/commit_history.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/totals.h"

enum {
    BACKLOG_MS = 3000, /* A commit that leaves less work shows that the member keeps up. */
    /* A burst that is older has left the window of the partition's current rate. */
    OLD_BACKLOG_MS = MODEL_RATE_WINDOW_MS + 2000,
    MIN_ETA_MS = 1000,
    MIN_STABLE_MS = 30000 /* A trend needs this time since the last rebalance. */
};

/* Rates that are closer than this ratio may be equal. */
static const double CLEAR_RATIO = 1.1;
/* The time left is given only if its bounds are within this ratio, which makes it right to 23 %. */
static const double MAX_ETA_RATIO = 1.6;

/* A member's state at its last commit. */
struct backlog {
    int64_t commit_ms;
    int64_t interval_ms;  /* The time between its commits. */
    int64_t age_ms;       /* Of the oldest record that the commit left. */
    bool is_working;      /* It left a backlog also in a partition in which it advanced. */
    double steady_milli;  /* The writes that arrive continuously. */
    double lasting_milli; /* The writes without a single burst that has ended. */
    enum model_trend trend;
    bool awaits_rate; /* The bounds of the consume rate leave the trend open. */
};

/* The time until a member has caught up. It is 0 without a backlog. */
struct time_left {
    bool is_finite; /* The member has no backlog, or clearly gains. */
    double min_ms;
    double max_ms; /* May be INFINITY. */
};

int member_load_index(const struct model_group *g, const struct model_offset *o)
{
    bool has_member = o->member >= 0 && o->member < g->member_count;
    return has_member && !group_type_of(g)->has_share_state ? o->member : g->member_count;
}

static bool is_active(const struct model_offset *o)
{
    return !o->is_unsubscribed && o->progress != MODEL_STOPPED &&
           (o->lag > 0 || o->write_milli > 0 || o->rate_milli > 0);
}

/* Replaces the consume rate of each member that has committed twice with a backlog. */
static void estimate_read_rates(const struct model_group *g, struct member_load *loads)
{
    AUTO_FREE struct commit_series *sums = mem_array((size_t)g->member_count + 1, sizeof *sums);
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o->history != NULL) {
            read_rate_add_partition(&sums[member_load_index(g, o)], &o->history->busy_commits);
        }
    }
    for (int i = 0; i < g->member_count; i++) {
        struct read_rate *read = &loads[i].read;
        if (sums[i].count >= 2 && read->milli > 0) {
            *read = read_rate_estimate(&sums[i]);
        } else if (sums[i].count == 1 && read->milli > loads[i].write_milli) {
            /* The first commit that is ahead makes the member seem faster than it is. */
            read->min_milli = 0;
            read->is_tentative = true;
        }
    }
}

struct member_load *member_load_sum(const struct model_group *g)
{
    struct member_load *loads = mem_array((size_t)g->member_count + 1, sizeof *loads);
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (!is_active(o)) {
            continue;
        }
        struct member_load *load = &loads[member_load_index(g, o)];
        load->lacks_rates |= !model_known(o->rate_milli) || !model_known(o->write_milli);
        load->read.milli += (double)MAX(o->rate_milli, 0);
        load->read.min_milli = load->read.max_milli = load->read.milli;
        load->write_milli += (double)MAX(o->write_milli, 0);
        load->lag += (double)MAX(o->lag, 0);
        load->active_partitions++;
        load->progress = MAX(load->progress, o->progress);
        if (load->busiest == NULL || o->write_milli > load->busiest->write_milli) {
            load->busiest = o;
        }
    }
    if (group_type_of(g)->commits_ahead) {
        estimate_read_rates(g, loads);
    }
    return loads;
}

static int64_t age_at_commit_ms(const struct model_group *g, const struct model_offset *o)
{
    int64_t commit_ms = o->history->reads.latest.at_ms;
    if (!model_known(o->lag_ms)) { /* The next record is older than the observation. */
        return commit_ms - o->history->first_ms;
    }
    return o->lag_ms - (commit_ms == 0 ? 0 : g->offsets_read_ms - commit_ms);
}

static void add_partition(struct backlog *b, const struct model_group *g,
                          const struct model_offset *o, const struct model_partition *p)
{
    const struct commit_history *h = o->history;
    int64_t age_ms = age_at_commit_ms(g, o);
    double average = (double)MAX(o->write_milli, 0);
    double current = p != NULL && model_known(p->rate_milli) ? (double)p->rate_milli : average;
    b->commit_ms = MAX(b->commit_ms, o->lag > 0 ? h->reads.latest.at_ms : 0);
    /* A partition that waited for its turn has a longer interval than its member. */
    int64_t interval_ms = MAX(h->interval_ms, h->last_gap_ms);
    if (interval_ms > 0 && (b->interval_ms == 0 || interval_ms < b->interval_ms)) {
        b->interval_ms = interval_ms;
    }
    b->age_ms = MAX(b->age_ms, age_ms);
    b->is_working |= h->has_committed && h->commit_ms > h->reads.latest.at_ms - BACKLOG_MS &&
                     age_ms >= OLD_BACKLOG_MS / 2;
    b->steady_milli += h->has_bursts ? 0 : MIN(average, current);
    b->lasting_milli += !h->has_bursts && current < average * 0.7 ? current : average;
}

static double find_time_left_ms(const struct backlog *b, double lag, double read_milli,
                                double since_ms)
{
    /* The committed lag is a sawtooth. The records read since the commit remove its teeth. */
    double unread = lag - read_milli * since_ms / 1e6;
    double gain_milli = read_milli - b->lasting_milli;
    return gain_milli > 0 ? MAX(unread * 1e6 / gain_milli, MIN_ETA_MS) : (double)INFINITY;
}

/* Sets b->trend and b->awaits_rate. */
static struct time_left evaluate_backlog(struct backlog *b, const struct member_load *load,
                                         int64_t now_ms)
{
    const struct read_rate *read = &load->read;
    if (b->age_ms < BACKLOG_MS || load->lag == 0) {
        return (struct time_left){.is_finite = true};
    }
    if (load->lacks_rates || read->milli == 0 || load->progress > MODEL_REWOUND) {
        return (struct time_left){0};
    }
    double since_ms = (double)(now_ms - b->commit_ms);
    double work_ms = (load->lag * 1e6 - b->lasting_milli * since_ms) / read->milli;
    /* Bursts that the member cannot work off make its backlog old. */
    double write_milli = b->age_ms < GROUP_BURST_TREND_MS ? b->lasting_milli : load->write_milli;
    bool gains = read->milli > b->lasting_milli * CLEAR_RATIO;
    b->awaits_rate = read->min_milli < b->lasting_milli && b->lasting_milli < read->max_milli &&
                     !read->is_final && (read->is_tentative || !gains);
    if (b->awaits_rate) {
        return (struct time_left){0};
    }
    if (read->milli > write_milli * CLEAR_RATIO) {
        b->trend = MODEL_SHRINKING;
    } else if (b->steady_milli > read->milli * CLEAR_RATIO && b->is_working &&
               b->age_ms >= OLD_BACKLOG_MS && work_ms >= OLD_BACKLOG_MS) {
        b->trend = MODEL_GROWING;
    }
    if (!gains || work_ms < MIN_ETA_MS) {
        return (struct time_left){.is_finite = work_ms < BACKLOG_MS};
    }
    return (struct time_left){
        true, find_time_left_ms(b, load->lag, read->max_milli, since_ms),
        find_time_left_ms(b, load->lag + read->ahead_records, read->min_milli, since_ms)};
}

/* A rare commit may fall into a burst, and a deployment or the pause of a periodic job leaves a
 * backlog too. */
static bool is_premature(const struct model_group *g, const struct backlog *b,
                         const struct member_load *load)
{
    int64_t stable_ms = g->offsets_read_ms - group_activity_rebalanced_ms(g);
    return b->age_ms < MIN(b->interval_ms, GROUP_BURST_TREND_MS) ||
           (load->lacks_rates && b->age_ms < GROUP_BURST_TREND_MS) ||
           stable_ms < (load->lacks_rates ? 2 * GROUP_BURST_TREND_MS : MIN_STABLE_MS);
}

static void apply_trend(const struct model_group *g, struct model_offset *o,
                        const struct backlog *b, const struct member_load *load)
{
    o->history->awaits_rate = b->awaits_rate && b->is_working;
    if (b->awaits_rate) {
        bool is_trend =
            o->progress == MODEL_FALLS_BEHIND || (o->progress == MODEL_KEEPS_UP && o->lag > 0);
        o->progress = is_trend ? MODEL_PROGRESS_UNKNOWN : o->progress;
    } else if (b->trend == MODEL_SHRINKING || is_premature(g, b, load)) {
        o->progress = o->progress == MODEL_FALLS_BEHIND ? MODEL_PROGRESS_UNKNOWN : o->progress;
    } else if (b->trend == MODEL_GROWING && o->progress <= MODEL_KEEPS_UP &&
               age_at_commit_ms(g, o) >= BACKLOG_MS) {
        o->progress = MODEL_FALLS_BEHIND;
    }
}

void member_load_update_trends(const struct model *m, struct model_group *g)
{
    g->eta_ms = model_group_lag(g) == 0 ? 0 : MODEL_UNKNOWN;
    g->lacks_eta = false;
    if (g->eta_ms == 0) {
        return;
    }
    AUTO_FREE struct member_load *loads = member_load_sum(g);
    AUTO_FREE struct backlog *backlogs = mem_array((size_t)g->member_count + 1, sizeof *backlogs);
    const struct model_topic *topic = NULL;
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (is_active(o) && o->history != NULL) {
            add_partition(&backlogs[member_load_index(g, o)], g, o,
                          model_consumed_partition(m, o, &topic));
        }
    }
    struct time_left all = {.is_finite = true};
    for (int i = 0; i <= g->member_count; i++) {
        struct time_left left = evaluate_backlog(&backlogs[i], &loads[i], g->offsets_read_ms);
        all = (struct time_left){all.is_finite && left.is_finite, MAX(all.min_ms, left.min_ms),
                                 MAX(all.max_ms, left.max_ms)};
    }
    if (all.is_finite && all.max_ms > all.min_ms * MAX_ETA_RATIO) {
        g->lacks_eta = true;
    } else if (all.is_finite && all.max_ms > 0) {
        /* The harmonic mean has the same relative error at both bounds. */
        g->eta_ms = model_from_double(2 * all.min_ms * all.max_ms / (all.min_ms + all.max_ms));
    }
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        if (is_active(o) && o->history != NULL) {
            int i = member_load_index(g, o);
            apply_trend(g, o, &backlogs[i], &loads[i]);
        }
    }
}
