#include "console/core/app/output/sampling.h"

#include "console/core/app/output/listing.h"
#include "console/core/health/broker_slowness.h"
#include "console/core/health/group_judge.h"
#include "console/core/health/group_progress.h"
#include "console/core/health/group_readiness.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/commit_history.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_obstacle.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/totals.h"
#include "console/core/snapshot/transactions.h"
#include "console/core/views/command_target.h"

/* Returns true if more samples would give the group a status or, with `rates`, a consume rate. */
static bool needs_samples(const struct model *m, const struct model_group *g, bool rates)
{
    if (group_progress_suspects_crash_loop(m, g)) {
        return true;
    }
    /* These causes do not depend on the progress of the partitions. */
    enum group_cause cause = group_diagnosis_of(g)->cause;
    if (cause == GROUP_CAUSE_RESTORING ||
        (cause >= GROUP_CAUSE_KEEPS_REBALANCING && cause <= GROUP_CAUSE_WRITE_REFUSED)) {
        return false;
    }
    for (int i = 0;
         !g->in_outage && !model_sample_is_stale(m, g->offsets_read_ms) && i < g->offset_count;
         i++) {
        const struct model_offset *o = &g->offsets[i];
        if (model_known(o->lag) && !o->is_unsubscribed &&
            (o->progress == MODEL_PROGRESS_UNKNOWN ||
             (rates && o->member >= 0 && !model_known(o->rate_milli)))) {
            return true;
        }
    }
    return (rates && g->lacks_eta) || group_obstacle_is_undecided(g) ||
           (!g->in_outage && group_judge_needs_samples(g));
}

bool sampling_is_backfilled(const struct model *m, const struct model_group *g)
{
    return g->reporter != MODEL_NO_BROKER && !group_type_of(g)->has_share_state &&
           model_has_recent_samples(m);
}

/* After a change of leader or coordinator, the status of an old backlog takes a new observation.
 * After a rebalance nobody can know it yet, because the member has had no time to commit. */
static bool has_forgotten_backlog(const struct model_group *g)
{
    return group_progress_observed_ms(g) < GROUP_MIN_OBSERVED_MS &&
           g->offsets_read_ms - group_activity_rebalanced_ms(g) >= 2 * GROUP_MIN_OBSERVED_MS &&
           ARRAY_ANY(o, g->offsets, g->offset_count,
                     o->lag > 0 && o->progress == MODEL_PROGRESS_UNKNOWN &&
                         (!model_known(o->lag_ms) || o->lag_ms >= GROUP_MIN_OBSERVED_MS));
}

/* The screen calls a group ok for 35 s after its consumer has hung. A check must not answer so
 * while a commit is late, or just after one has left a backlog that may be growing. */
static bool may_have_begun_to_fail(const struct model *m, const struct model_group *g)
{
    bool is_new = model_now_ms(m) - m->first_ms < GROUP_MIN_OBSERVED_MS * 3 / 2 &&
                  g->lag_trend == MODEL_GROWING;
    return g->progress == MODEL_KEEPS_UP && !model_sample_is_stale(m, g->offsets_read_ms) &&
           ARRAY_ANY(
               o, g->offsets, g->offset_count,
               o->lag > 0 && o->history != NULL && !model_offset_is_copied(o) &&
                   ((is_new && o->history->was_busy) ||
                    g->offsets_read_ms - o->history->lag_since_ms > totals_usual_wait_ms(g, o)));
}

static bool awaits_group(const struct model *m, const struct model_group *g, bool rates,
                         bool needs_verdicts, bool is_backfilled)
{
    if (!is_backfilled || group_progress_suspects_crash_loop(m, g)) {
        return needs_samples(m, g, rates);
    }
    if (!needs_verdicts) {
        return has_forgotten_backlog(g) && needs_samples(m, g, false);
    }
    bool has_failed = g->progress > MODEL_KEEPS_UP && group_diagnosis_is_problem(g);
    return (needs_samples(m, g, rates) && (rates || !has_failed)) || may_have_begun_to_fail(m, g);
}

void sampling_explain_undecided_groups(const struct options *o, const struct model *m)
{
    int count =
        ARRAY_SUM(int, g, m->groups, m->group_count, !g->muted && needs_samples(m, g, false));
    if (count > 0 && o->replay == NULL && !o->list.watches && o->format == FORMAT_TABLE &&
        o->sample_ms < GROUP_MIN_OBSERVED_MS) {
        PRINT_ERROR("the status of %s group%s with lag takes %d s to observe; add --sample %d",
                    TEXT_COUNT(count), count == 1 ? "" : "s", GROUP_MIN_OBSERVED_MS / 1000,
                    GROUP_MIN_OBSERVED_MS * 3 / 2 / 1000);
    }
}

int64_t once_quorum_wait_ms(const struct options *o, const struct model *m)
{
    enum { LINK_WAIT_MS = 10000 };   /* A node confirms a failure within this time. */
    enum { WAIT_PER_NODE_MS = 200 }; /* A node starts its probes one after another. */
    int64_t link_ms = LINK_WAIT_MS + (int64_t)m->link_report_count * WAIT_PER_NODE_MS;
    return m->quorum.unanswered_ms != 0 && !m->quorum.lost ? o->timeout_ms
           : links_any_undecided(m)                        ? MIN(o->timeout_ms, link_ms)
                                                           : 0;
}

/* A slow consumer commits only after each batch, which can outlast the default sample. */
static int64_t group_sample_ms(const struct options *o, const struct model_group *g, bool rates)
{
    bool is_slow = group_judge_has_unexplained_backlog(g) || (rates && g->lacks_eta);
    return o->sample_ms * (o->has_default_sample && is_slow ? 2 : 1);
}

enum { GROWTH_SAMPLE_MS = 2000 };

/* Some partitions without a member are a problem only if their lag grows. */
static bool awaits_growth(const struct model_group *g, bool is_backfilled)
{
    return g->progress == MODEL_STOPPED && g->lag_trend != MODEL_GROWING &&
           (!is_backfilled ||
            (g->member_count > 0 && group_progress_observed_ms(g) < GROWTH_SAMPLE_MS));
}

int64_t once_sampling_ms(const struct options *o, const struct model *m, const char *group,
                         bool needs_verdicts)
{
    int64_t needed_ms = 0;
    if (m->quorum.unanswered_ms != 0) {
        return once_quorum_wait_ms(o, m);
    }
    const struct view_ops *view = o->command->view;
    bool shows_status = view == NULL || listing_of(view)->shows_group_status;
    bool lists_transactions = m->parts[MODEL_TRANSACTIONS].read_ms != 0;
    if ((shows_status || lists_transactions) && transactions_count(m, TRANSACTION_SUSPECT) > 0) {
        return o->sample_ms;
    }
    if (!shows_status) {
        return 0;
    }
    bool rates = group != NULL && !options_is_check(o);
    FOR_EACH(g, m->groups, m->group_count) {
        if (group == NULL ? g->muted : strcmp(group, g->group) != 0) {
            continue;
        }
        bool is_backfilled = sampling_is_backfilled(m, g);
        if (awaits_group(m, g, rates, needs_verdicts || !o->has_default_sample, is_backfilled)) {
            needed_ms = MAX(needed_ms, group_sample_ms(o, g, rates));
        }
        if (group == NULL && (view == NULL || view->object == &object_cluster) &&
            awaits_growth(g, is_backfilled)) {
            needed_ms = MAX(needed_ms, MIN(o->sample_ms, GROWTH_SAMPLE_MS));
        }
    }
    return needed_ms;
}

int64_t once_broker_sampling_ms(const struct options *o, const struct model *m, bool measures_all)
{
    FOR_EACH(b, m->brokers, m->broker_count) {
        /* The first poll only connects, and a broker that is often frozen may have passed it. */
        bool is_unmeasured =
            measures_all && m->taken_ms == m->first_ms && model_broker_responds(m, b->id);
        if (is_unmeasured || broker_needs_samples(m, b)) {
            return o->sample_ms;
        }
    }
    return 0;
}

static int64_t view_duration_ms(const struct options *o, const struct model *m)
{
    enum { CLIENT_SAMPLE_MS = 2000, FOLLOWER_SAMPLE_MS = 8000 };
    if (o->command->view->rows == &object_client) {
        bool has_rates = o->has_default_sample && model_has_recent_samples(m);
        return MAX(has_rates ? 0 : MIN(o->sample_ms, CLIENT_SAMPLE_MS),
                   listing_of(o->command->view)->shows_group_status
                       ? once_sampling_ms(o, m, NULL, false)
                       : 0);
    }
    enum cause_object_kind kind = o->command->view->cause_kind;
    if ((kind == CAUSE_PARTITION || kind == CAUSE_TOPIC || kind == CAUSE_LINK) &&
        broker_followers_need_samples(m)) {
        return MAX(MIN(o->sample_ms, FOLLOWER_SAMPLE_MS), once_sampling_ms(o, m, NULL, false));
    }
    if ((o->command->view->rows == &object_broker || o->command->view->object == &object_cluster) &&
        !model_quorum_is_lost(m) && once_broker_sampling_ms(o, m, true) > 0) {
        return MAX(o->sample_ms, once_sampling_ms(o, m, NULL, false));
    }
    return once_sampling_ms(o, m, o->command->view->object == &object_group ? o->words[0] : NULL,
                            false);
}

/* A group's rate needs two commits in each partition, which a slow consumer spaces widely. */
static bool awaits_group_rate(const struct options *o, const struct model *m)
{
    return o->command->view->rows == &object_group &&
           ARRAY_ANY(g, m->groups, m->group_count,
                     g->member_count > 0 && g->offset_count > 0 && g->rate_milli == MODEL_UNKNOWN);
}

/* While all brokers are up, a gap is usually brief: a new partition's leader or a coordinator is
 * still loading. */
int64_t sampling_listing_ms(const struct options *o, const struct model *m)
{
    enum { RETRY_MS = 2000, RATE_SAMPLE_MS = 5000 };
    struct command_target target;
    struct err_text text;
    /* The first poll ends before its probe shows whether a fenced broker is running. */
    bool awaits_probe = m->taken_ms == m->first_ms &&
                        ARRAY_ANY(b, m->brokers, m->broker_count,
                                  b->fenced && broker_status_of(b)->contact == CONTACT_SILENT);
    bool retries = !listing_of(o->command->view)->works_without_brokers &&
                   (model_count(m).brokers_missing == 0 || awaits_probe) &&
                   m->counted[MODEL_REASON_UNRESPONSIVE] == 0 &&
                   command_target_parse(&target, o->command, o->words, o->word_count, &text) &&
                   listing_find_gaps(m, &target.view, 0).counts[GAP_INCOMPLETE] > 0;
    int64_t duration_ms = view_duration_ms(o, m);
    if (!o->has_default_sample && (o->command->view->parts >> MODEL_OFFSETS & 1) != 0 &&
        options_is_list(o->command)) {
        duration_ms = MAX(duration_ms, awaits_group_rate(o, m) ? o->sample_ms
                                                               : MIN(o->sample_ms, RATE_SAMPLE_MS));
    }
    return retries ? MAX(duration_ms, MIN(o->sample_ms, RETRY_MS)) : duration_ms;
}
