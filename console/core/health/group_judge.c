/* group_progress.c has found each partition's symptom, and the rules here only explain it. They run
 * in the order of the table at the end, and the first that applies gives the cause. For example,
 * the partitions of a group that cannot finish a rebalance are stalled, but no record is at fault.
 * Such a cause still names the stalled partition, and judge_progress() reports a symptom that no
 * earlier rule explains. */
#include "console/core/health/group_judge.h"

#include <math.h>

#include "common/wire/kafka_error.h"
#include "console/core/health/group_outage.h"
#include "console/core/health/group_progress.h"
#include "console/core/health/group_runs.h"
#include "console/core/health/member_load.h"
#include "console/core/snapshot/groups/commit_history.h"
#include "console/core/snapshot/groups/deliveries.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/offset_jump.h"
#include "console/core/snapshot/topology.h"
#include "console/core/snapshot/totals.h"

enum {
    PEER_LAG_MS = 7500, /* A member with the default commit interval stays below this. */
    MIN_JOB_PAUSE_MS = 10000,
    MAX_JOB_DELAY_MS = 60000, /* A job that ends early has a longer pause. */
    LOOP_WINDOW_MS = 600000,  /* Earlier triggers are not part of the same loop. */
    REJOIN_WINDOW_MS = 120000,
    REJOIN_ROUND_MS = 5000, /* Within one heartbeat interval, all members may rejoin once. */
    MAX_COMMIT_INTERVAL_MS = 600000 /* Commits that are further apart are no series. */
};

static const double HOT_RATIO = 2;     /* Of a hot partition's writes to those of the others. */
static const double PEER_RATIO = 1.15; /* Of the reads of a member that keeps up to a slow one's. */
static const double LAGGING_PEER_RATIO = 2;
static const double HEADROOM_RATIO = 1.1; /* Consumers must also work off the backlog. */

struct facts {
    const struct model *model;
    const struct model_group *group;
    const struct group_activity *activity;
    int64_t now_ms;
};

const struct model_offset *model_worst_offset(const struct model_group *g, int *count)
{
    const struct model_offset *worst = NULL;
    *count = 0;
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o->progress == g->progress && !o->is_unsubscribed) {
            worst = worst == NULL || o->lag > worst->lag ? o : worst;
            ++*count;
        }
    }
    return worst;
}

/* Returns `cause`, or none if no partition has the group's status. */
static enum group_cause blame_worst_offset(const struct facts *f, struct group_diagnosis *d,
                                           enum group_cause cause)
{
    const struct model_offset *o = model_worst_offset(f->group, &d->count);
    d->offset = o == NULL ? -1 : (int)(o - f->group->offsets);
    return o == NULL ? GROUP_CAUSE_NONE : cause;
}

/* Names the oldest unread record among the partitions that have the group's status. */
static void blame_oldest_record(const struct model_group *g, struct group_diagnosis *d)
{
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o->progress == g->progress && !o->is_unsubscribed &&
            o->lag_ms > g->offsets[d->offset].lag_ms) {
            d->offset = (int)(o - g->offsets);
        }
    }
}

static bool is_stable(const struct facts *f)
{
    return !model_group_is_rebalancing(f->group) && f->group->members_behind == 0 &&
           f->now_ms - group_activity_rebalanced_ms(f->group) >= GROUP_RESTART_MS;
}

/* Rebalances. */

static enum group_cause judge_refusal(const struct facts *f, UNUSED struct group_diagnosis *d)
{
    const struct group_activity *a = f->activity;
    if (a->refused_ms == 0) {
        return GROUP_CAUSE_NONE;
    }
    /* Java's consumer exits on this error, so its group does not repeat the write. A write that
     * fails for another reason is usually repeated with success. */
    bool goes_on = f->group->member_count > 0 && !a->refused_commit;
    bool lasts =
        a->refused_error == KAFKA_MESSAGE_TOO_LARGE
            ? f->now_ms - a->refused_ms < (goes_on ? GROUP_DEFAULT_STALL_MS : GROUP_IDLE_MS)
            : f->now_ms - a->refused_ms < GROUP_DEFAULT_STALL_MS && !f->group->in_outage &&
                  f->group->progress == MODEL_STALLED;
    return lasts ? GROUP_CAUSE_WRITE_REFUSED : GROUP_CAUSE_NONE;
}

static enum group_cause judge_wait(const struct facts *f, struct group_diagnosis *d)
{
    const struct model_group *g = f->group;
    bool looks_stalled = g->progress == MODEL_STALLED || g->may_be_stalled;
    d->duration_ms = f->now_ms - f->activity->waiting_since_ms;
    /* A group also waits for a member that has gone without leaving, until its session expires.
     * That happens in each deployment of Kafka Streams, and in each round of a crash loop. */
    bool explains_stall = looks_stalled && !group_progress_outlasts_restarts(g);
    if (f->activity->waiting_since_ms == 0 ||
        d->duration_ms < (explains_stall ? GROUP_MIN_OBSERVED_MS : GROUP_DEAD_MEMBER_MS)) {
        return GROUP_CAUSE_NONE;
    }
    for (int i = 0; i < g->member_count; i++) {
        if (group_waits_for(g, &g->members[i]) && ++d->count == 1) {
            d->member = i;
        }
    }
    return d->count > 0 || !f->activity->is_reported ? GROUP_CAUSE_AWAITS_MEMBER : GROUP_CAUSE_NONE;
}

/* Only Java's classic consumer gives the reason. The others leave and return without a restart. */
static bool is_poll_timeout(const struct rebalance_trigger *t)
{
    /* A static member does not leave, but stops its heartbeats. After a long membership, that is
     * more likely a fault of the network. */
    bool is_brief =
        t->at_ms - t->joined_ms < 2 * (int64_t)t->rebalance_timeout_ms + GROUP_DEAD_MEMBER_MS;
    return trigger_is_departure(t->kind) && (t->kind != TRIGGER_SESSION_EXPIRED || is_brief) &&
           (strstr(t->reason, "poll timeout") != NULL ||
            (t->returned_ms != 0 && t->rebalance_timeout_ms > 0 &&
             t->at_ms - t->joined_ms >= (int64_t)t->rebalance_timeout_ms * 9 / 10));
}

static bool is_short_membership(const struct rebalance_trigger *t)
{
    int64_t dead_ms = t->kind == TRIGGER_SESSION_EXPIRED ? GROUP_DEAD_MEMBER_MS : 0;
    return trigger_is_departure(t->kind) && t->joined_ms != 0 &&
           (t->at_ms - t->joined_ms < GROUP_SHORT_MEMBERSHIP_MS + dead_ms || t->returned_ms != 0);
}

static bool is_rejoin(const struct rebalance_trigger *t)
{
    return t->kind == TRIGGER_REJOINED;
}

/* A deployment has any number of triggers, but only one round: no replacement leaves again. */
static const struct {
    bool (*matches)(const struct rebalance_trigger *t);
    int64_t window_ms;
    int min_count;
    int min_rounds;
} loops[] = {
    [LOOP_POLL_TIMEOUT] = {is_poll_timeout, LOOP_WINDOW_MS, 2, 1},
    [LOOP_SHORT_MEMBERSHIP] = {is_short_membership, LOOP_WINDOW_MS, 3, 3},
    [LOOP_REJOIN] = {is_rejoin, REJOIN_WINDOW_MS, TRIGGERS_KEPT, 4},
};

/* Kafka's APIs give no commit times, so the console relies on the changes that it has seen. */
static bool has_kept_up_since(const struct model_offset *o, int64_t since_ms)
{
    return model_known(o->commit_ms)
               ? o->commit_ms >= since_ms
               : o->history != NULL && o->history->unmoved_since_ms >= since_ms;
}

/* A share group's offsets cannot be read for a moment when its share coordinator moves. That is no
 * evidence, so the group stays what it was. */
static bool was_job_before_failed_read(const struct model_group *g)
{
    bool has_failed = g->offsets_state == MODEL_FAILED ||
                      ARRAY_ANY(o, g->offsets, g->offset_count,
                                o->committed == MODEL_UNKNOWN ||
                                    (model_known(o->committed) && o->lag == MODEL_UNKNOWN));
    return has_failed && group_diagnosis_of(g)->cause != GROUP_CAUSE_KEEPS_REBALANCING;
}

/* A job that runs alone, commits, leaves and then pauses disturbs no other member. A commit of one
 * partition does not excuse another that is stalled. */
static bool is_periodic_job(const struct model_group *g, const struct rebalance_trigger *t,
                            int64_t period_ms)
{
    return t->kind == TRIGGER_LEFT && t->returned_ms == 0 && g->member_count <= 1 &&
           g->progress != MODEL_STALLED &&
           period_ms - (t->at_ms - t->joined_ms) >= MIN_JOB_PAUSE_MS &&
           (model_group_lag(g) == 0 || was_job_before_failed_read(g) ||
            ARRAY_ANY(o, g->offsets, g->offset_count, has_kept_up_since(o, t->joined_ms)));
}

static bool find_loop(const struct facts *f, struct group_diagnosis *d)
{
    int64_t first_ms = 0;
    int64_t round_ms = 0;
    int64_t period_ms = 0;
    int rounds = 0;
    d->count = 0;
    FOR_EACH(t, f->activity->triggers, f->activity->trigger_count) {
        int64_t timeout_ms = d->loop == LOOP_POLL_TIMEOUT ? t->rebalance_timeout_ms : 0;
        if (!loops[d->loop].matches(t) ||
            f->now_ms - t->at_ms > loops[d->loop].window_ms + 2 * timeout_ms) {
            continue;
        }
        first_ms = d->count++ == 0 ? t->at_ms : first_ms;
        if (d->loop == LOOP_REJOIN ? t->at_ms - round_ms >= REJOIN_ROUND_MS
                                   : t->joined_ms >= round_ms) {
            period_ms = rounds++ == 0 ? timeout_ms : t->at_ms - round_ms;
            round_ms = t->at_ms;
        }
        d->trigger = (int)(t - f->activity->triggers);
    }
    d->duration_ms = f->now_ms - first_ms;
    /* In a large group, each round displaces the triggers of the one before. */
    rounds += d->count >= TRIGGERS_KEPT;
    if (d->count < loops[d->loop].min_count || rounds < loops[d->loop].min_rounds) {
        return false;
    }
    const struct rebalance_trigger *last = &f->activity->triggers[d->trigger];
    return f->now_ms - last->at_ms < MAX(period_ms * 5 / 2, GROUP_RESTART_MS) &&
           (d->loop != LOOP_SHORT_MEMBERSHIP || !is_periodic_job(f->group, last, period_ms));
}

static enum group_cause judge_loop(const struct facts *f, struct group_diagnosis *d)
{
    for (size_t i = 0; i < ARRAY_LENGTH(loops); i++) {
        d->loop = (enum rebalance_loop)i;
        if (find_loop(f, d)) {
            return GROUP_CAUSE_KEEPS_REBALANCING;
        }
    }
    return GROUP_CAUSE_NONE;
}

/* Groups without members. */

static enum group_cause judge_mirror(const struct facts *f, UNUSED struct group_diagnosis *d)
{
    const struct model_group *g = f->group;
    return g->member_count == 0 && g->offset_count > 0 &&
                   ARRAY_ALL(o, g->offsets, g->offset_count, o->is_mirrored)
               ? GROUP_CAUSE_MIRRORED
               : GROUP_CAUSE_NONE;
}

/* The last signs of a group's consumers. Each is 0 if it is unknown. */
struct last_activity {
    int64_t consumer_ms; /* A single commit is no such sign, because a reset makes one too. */
    int64_t commit_ms;
    int64_t interval_ms; /* Of consumers that assign partitions themselves. */
};

static struct last_activity find_last_activity(const struct facts *f)
{
    struct last_activity last = {.consumer_ms = f->activity->empty_since_ms};
    FOR_EACH(o, f->group->offsets, f->group->offset_count) {
        if (model_offset_is_copied(o)) {
            continue;
        }
        const struct commit_history *h = o->history;
        bool was_seen = !model_known(o->commit_ms) && h != NULL && h->has_committed;
        int64_t commit_ms = was_seen ? h->commit_ms : o->commit_ms;
        int64_t interval_ms = was_seen ? MAX(h->interval_ms, 1) : o->commit_interval_ms;
        last.commit_ms = MAX(last.commit_ms, commit_ms);
        if (interval_ms > 0 && interval_ms <= MAX_COMMIT_INTERVAL_MS &&
            commit_ms - interval_ms > f->activity->empty_since_ms && commit_ms > last.consumer_ms) {
            last.consumer_ms = commit_ms;
            last.interval_ms = interval_ms;
        }
    }
    return last;
}

static enum group_cause judge_absence(const struct facts *f, struct group_diagnosis *d)
{
    const struct model_group *g = f->group;
    if (g->member_count > 0 || g->members_state != MODEL_READ || g->progress == MODEL_REWOUND ||
        g->progress == MODEL_STALLED) {
        return GROUP_CAUSE_NONE;
    }
    struct last_activity last = find_last_activity(f);
    bool has_waiting_records = g->progress == MODEL_STOPPED;
    /* A group that a service runs is meant to consume. */
    bool is_missed = g->manager != NULL && has_waiting_records && g->lag_trend == MODEL_GROWING;
    if (last.consumer_ms == 0 || f->now_ms - last.consumer_ms >= GROUP_IDLE_MS) {
        int64_t last_ms = MAX(last.consumer_ms, last.commit_ms);
        d->duration_ms = last_ms == 0 ? 0 : MAX(f->now_ms - last_ms, 1);
        return is_missed ? GROUP_CAUSE_MEMBERS_LEFT : GROUP_CAUSE_IDLE;
    }
    if (!has_waiting_records) {
        return GROUP_CAUSE_NONE;
    }
    d->duration_ms = MAX(f->now_ms - last.consumer_ms, 1);
    for (int i = 0; i < f->activity->trigger_count && last.interval_ms == 0; i++) {
        d->trigger = trigger_is_departure(f->activity->triggers[i].kind) ? i : d->trigger;
    }
    bool has_expired =
        d->trigger >= 0 && f->activity->triggers[d->trigger].kind == TRIGGER_SESSION_EXPIRED;
    int64_t pause_ms = group_runs_usual_pause_ms(g);
    bool is_overdue =
        d->duration_ms >= MAX(pause_ms + MIN(pause_ms / 8, MAX_JOB_DELAY_MS) + GROUP_RESTART_MS,
                              last.interval_ms * 5 / 2);
    if (d->trigger >= 0 && is_poll_timeout(&f->activity->triggers[d->trigger])) {
        d->count = 1; /* The consumer still runs, so starting it is no remedy. */
        return GROUP_CAUSE_KEEPS_REBALANCING;
    }
    return blame_worst_offset(
        f, d, has_expired || is_overdue ? GROUP_CAUSE_MEMBERS_LEFT : GROUP_CAUSE_NO_MEMBER);
}

/* Share groups whose deliveries fail. Such a group may have no lag at all. */

/* One record that always fails is what the delivery limit is for, and a dead-letter topic is meant
 * to receive a few. A rejection is the application's own decision, unless it rejects most records.
 */
static const struct failure_rule {
    enum group_cause cause;
    enum delivery_event event;
    int64_t (*total)(const struct model_deliveries *d);
    int min_count;
    int min_percent;             /* Of `total`. */
    int min_dead_letter_percent; /* The same if the group has a dead-letter topic. */
} failure_rules[] = {
    {GROUP_CAUSE_DISCARDS_RECORDS, DELIVERY_DISCARDED, deliveries_recently_finished, 3, 0, 5},
    {GROUP_CAUSE_REJECTS_RECORDS, DELIVERY_REJECTED, deliveries_recently_finished, 10, 50, 50},
    {GROUP_CAUSE_LOCKS_EXPIRE, DELIVERY_EXPIRED, deliveries_recently_ended, 3, 10, 10},
};

/* Silence proves nothing, because a queue that has discarded all of its jobs is silent too. The
 * workers must have accepted a record since, and the next failure must be overdue. */
static bool has_recovered(const struct facts *f, const struct model_deliveries *d,
                          enum delivery_event event)
{
    enum { OVERDUE_GAPS = 5 };
    int64_t failed_ms = d->last_ms[event];
    int64_t gap_ms = MAX(failed_ms - d->recent_since_ms, 0) / d->recent[event];
    int64_t lock_ms = d->recent[DELIVERY_EXPIRED] > 0 ? d->lock_ms : 0;
    return d->last_ms[DELIVERY_ACCEPTED] > failed_ms &&
           f->now_ms - failed_ms >= MAX(OVERDUE_GAPS * gap_ms, GROUP_RESTART_MS) + lock_ms;
}

static bool is_failing(const struct facts *f, const struct model_deliveries *d,
                       const struct failure_rule *rule)
{
    /* Half of each limit keeps a diagnosis, so that it does not come and go near the limit. */
    int64_t count =
        d->recent[rule->event] * (group_diagnosis_of(f->group)->cause == rule->cause ? 2 : 1);
    int percent = d->has_dead_letters ? rule->min_dead_letter_percent : rule->min_percent;
    return count >= rule->min_count && count * 100 >= rule->total(d) * percent &&
           !has_recovered(f, d, rule->event);
}

static enum group_cause judge_deliveries(const struct facts *f, UNUSED struct group_diagnosis *d)
{
    const struct model_group *g = f->group;
    struct model_deliveries sum = deliveries_of_group(g).sum;
    /* Once the workers are gone and records wait, their absence is what needs attention. */
    if (g->member_count == 0 && g->progress == MODEL_STOPPED &&
        f->now_ms - deliveries_last_ms(&sum) >= GROUP_DEFAULT_STALL_MS) {
        return GROUP_CAUSE_NONE;
    }
    const struct failure_rule *rule =
        ARRAY_FIND(each, failure_rules, ARRAY_LENGTH(failure_rules), is_failing(f, &sum, each));
    return rule != NULL ? rule->cause : GROUP_CAUSE_NONE;
}

/* Groups that consume too slowly. */

/* A member that is much less behind than the slow one reads all that it receives. */
static bool keeps_up(const struct member_load *peer, const struct member_load *slow)
{
    double limit_ms = MAX(PEER_LAG_MS, slow->lag * 1e6 / slow->write_milli / 4);
    return peer->progress <= MODEL_KEEPS_UP && peer->lag * 1e6 <= peer->write_milli * limit_ms;
}

/* Returns what the peer reads if that is clearly more than the slow member does, and otherwise 0.
 */
static double find_faster_rate(const struct member_load *peer, const struct member_load *slow)
{
    bool is_current = keeps_up(peer, slow);
    double read_milli = is_current ? peer->write_milli : peer->read.milli;
    is_current |=
        peer->progress == MODEL_KEEPS_UP && read_milli * HEADROOM_RATIO >= peer->write_milli;
    return read_milli > slow->read.milli * (is_current ? PEER_RATIO : LAGGING_PEER_RATIO)
               ? read_milli
               : 0;
}

/* Partitions cannot be split, so the count follows from how many of them one member can read. */
static void count_needed_members(const struct member_load *slow, const struct member_load *total,
                                 int member_count, struct group_diagnosis *d)
{
    double each_milli = MAX(slow->write_milli / slow->active_partitions, 1);
    int fitting = MAX((int)(slow->read.milli / (each_milli * HEADROOM_RATIO)), 1);
    d->needed_members = MAX((total->active_partitions + fitting - 1) / fitting, member_count + 1);
    d->needs_faster_members = slow->read.milli <= each_milli;
}

static enum group_cause judge_capacity(const struct facts *f, struct group_diagnosis *d)
{
    const struct model_group *g = f->group;
    AUTO_FREE struct member_load *loads = member_load_sum(g);
    const struct member_load *slow = &loads[member_load_index(g, &g->offsets[d->offset])];
    if (slow == &loads[g->member_count] || slow->lacks_rates || slow->read.milli == 0 ||
        slow->write_milli <= slow->read.milli) {
        return GROUP_CAUSE_FALLS_BEHIND;
    }
    struct member_load total = {0};
    double peer_milli = 0;
    FOR_EACH(load, loads, g->member_count) {
        /* A member that has not committed yet is taken to be as fast as the slow one. */
        total.read.milli +=
            load->lacks_rates ? MIN(slow->read.milli, load->write_milli) : load->read.milli;
        total.write_milli += load->write_milli;
        total.active_partitions += load->active_partitions;
        peer_milli = MAX(peer_milli, find_faster_rate(load, slow));
    }
    double busiest_milli = (double)slow->busiest->write_milli;
    int siblings = -1;
    double sibling_milli = -busiest_milli;
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (strcmp(o->topic, slow->busiest->topic) == 0) {
            siblings++;
            sibling_milli += (double)MAX(o->write_milli, 0);
        }
    }
    bool is_hot = busiest_milli > MAX(slow->read.milli, peer_milli) &&
                  busiest_milli * siblings > sibling_milli * HOT_RATIO;
    const struct member_load *named = is_hot || peer_milli > 0 ? slow : &total;
    d->read_milli = model_from_double(named->read.milli);
    d->write_milli = model_from_double(named->write_milli);
    if (named == slow) {
        d->member = (int)(slow - loads);
        d->offset = is_hot ? (int)(slow->busiest - g->offsets) : d->offset;
        d->peer_read_milli = model_from_double(peer_milli);
        return is_hot ? GROUP_CAUSE_HOT_PARTITION : GROUP_CAUSE_SLOW_MEMBER;
    }
    if (slow->active_partitions == 1) {
        return GROUP_CAUSE_SLOW_CONSUMERS;
    }
    d->count = ARRAY_SUM(int, member, g->members, g->member_count, member->partition_count == 0);
    if (d->count > 0) {
        return GROUP_CAUSE_UNEVEN_ASSIGNMENT;
    }
    count_needed_members(slow, &total, g->member_count, d);
    return GROUP_CAUSE_TOO_FEW_CONSUMERS;
}

static enum group_cause judge_stall(const struct facts *f, struct group_diagnosis *d)
{
    const struct model_group *g = f->group;
    blame_oldest_record(g, d);
    int member = member_load_index(g, &g->offsets[d->offset]);
    d->member = member < g->member_count ? member : -1;
    for (int i = 0; i < f->activity->trigger_count; i++) {
        d->trigger = trigger_is_departure(f->activity->triggers[i].kind) ? i : d->trigger;
    }
    d->trigger = group_progress_outlasts_restarts(g) ? d->trigger : -1;
    return GROUP_CAUSE_STUCK;
}

static enum group_cause judge_rewind(const struct facts *f, struct group_diagnosis *d)
{
    const struct model_group *g = f->group;
    /* After one seek in all partitions, a consumer may fetch some of them only much later. */
    const struct model_offset *jumped = NULL;
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (o->jump != NULL && (jumped == NULL || o->jump->at_ms < jumped->jump->at_ms)) {
            jumped = o;
        }
    }
    if (jumped == NULL) {
        return GROUP_CAUSE_REWOUND;
    }
    int member = member_load_index(g, jumped);
    d->offset = (int)(jumped - g->offsets);
    d->member = member < g->member_count ? member : -1;
    d->count = ARRAY_SUM(int, o, g->offsets, g->offset_count, o->jump != NULL);
    return GROUP_CAUSE_JUMPED_BACK;
}

/* A symptom in a task that is running has another cause. */
static enum group_cause judge_restore(const struct facts *f, UNUSED struct group_diagnosis *d)
{
    const struct model_group *g = f->group;
    return g->restore != NULL && g->restore->restoring_count > 0 && !g->restore->is_stuck &&
                   g->progress <= MODEL_KEEPS_UP && !g->may_be_stalled
               ? GROUP_CAUSE_RESTORING
               : GROUP_CAUSE_NONE;
}

static enum group_cause judge_progress(const struct facts *f, struct group_diagnosis *d)
{
    const struct model_group *g = f->group;
    bool is_catching_up = g->eta_ms > 0 || g->lacks_eta;
    if (g->progress <= MODEL_KEEPS_UP && (is_catching_up || !g->may_be_stalled)) {
        return is_catching_up ? GROUP_CAUSE_CATCHING_UP : GROUP_CAUSE_NONE;
    }
    if (blame_worst_offset(f, d, GROUP_CAUSE_FALLS_BEHIND) == GROUP_CAUSE_NONE) {
        return GROUP_CAUSE_NONE;
    }
    switch ((int)g->progress) {
    case MODEL_BELOW_START:
        return GROUP_CAUSE_RECORDS_DELETED;
    case MODEL_BLOCKED:
        return GROUP_CAUSE_OPEN_TRANSACTION;
    case MODEL_STALLED:
        return judge_stall(f, d);
    case MODEL_REWOUND:
        return judge_rewind(f, d);
    case MODEL_FALLS_BEHIND:
        return judge_capacity(f, d);
    case MODEL_STOPPED:
        return is_stable(f) && g->lag_trend == MODEL_GROWING ? GROUP_CAUSE_UNASSIGNED
                                                             : GROUP_CAUSE_NO_MEMBER;
    default:
        blame_oldest_record(g, d);
        return GROUP_CAUSE_MAY_BE_STUCK;
    }
}

/* Finds the causes that lie in the cluster, and not in the consumers. */
static enum group_cause judge_cluster(const struct facts *f, struct group_diagnosis *d)
{
    const struct model_group *g = f->group;
    if (g->progress == MODEL_BEYOND_END) {
        return blame_worst_offset(f, d, GROUP_CAUSE_BEYOND_END);
    }
    if (g->in_outage && g->progress <= MODEL_STALLED) {
        d->offset = group_find_unreadable(f->model, g);
        return GROUP_CAUSE_UNAVAILABLE;
    }
    return g->progress == MODEL_NOT_READY ? GROUP_CAUSE_NOT_READY : GROUP_CAUSE_NONE;
}

/* Returns the time until the next unread record exceeds a retention limit, or INFINITY. The broker
 * may delete it later, because it deletes only whole segments. */
static double find_deletion_ms(const struct model_offset *o, const struct model_partition *p)
{
    double in_ms = (double)INFINITY;
    double write_milli =
        (double)MAX(model_known(o->write_milli) ? o->write_milli : p->rate_milli, 0);
    double read_milli = (double)MAX(o->rate_milli, 0);
    if (read_milli > 0 && read_milli >= write_milli) {
        return in_ms;
    }
    if (model_known(p->topic->retention_ms) && model_known(o->lag_ms)) {
        double ageing = read_milli > 0 ? 1 - read_milli / write_milli : 1;
        in_ms = (double)(p->topic->retention_ms - o->lag_ms) / ageing;
    }
    if (model_known(p->topic->retention_bytes) && p->record_bytes > 0 && write_milli > 0) {
        double spare_records = (double)p->topic->retention_bytes / p->record_bytes - (double)o->lag;
        in_ms = MIN(in_ms, spare_records * 1e6 / (write_milli - read_milli));
    }
    return MAX(in_ms, 0);
}

static int64_t find_first_deletion_ms(const struct model *m, const struct model_group *g)
{
    double first_ms = (double)INFINITY;
    const struct model_topic *topic = NULL;
    FOR_EACH(o, g->offsets, g->offset_count) {
        bool waits = o->lag > 0 && o->progress != MODEL_KEEPS_UP && !o->is_unsubscribed;
        const struct model_partition *p = waits ? model_consumed_partition(m, o, &topic) : NULL;
        double in_ms = p == NULL ? first_ms : find_deletion_ms(o, p);
        first_ms = MIN(first_ms, in_ms);
    }
    return isinf(first_ms) ? MODEL_NONE : model_from_double(first_ms);
}

/* Names the worst partition in a diagnosis whose cause concerns the whole group. */
static void add_symptom(const struct facts *f, struct group_diagnosis *d)
{
    const struct model_group *g = f->group;
    struct group_diagnosis symptom = group_diagnosis_new(GROUP_CAUSE_NONE);
    bool has_symptom = g->progress == MODEL_FALLS_BEHIND || g->progress >= MODEL_STALLED;
    if (has_symptom && blame_worst_offset(f, &symptom, d->cause) != GROUP_CAUSE_NONE) {
        blame_oldest_record(g, &symptom);
        d->offset = symptom.offset;
        d->symptom_count = symptom.count;
    }
}

/* A rule returns its cause and fills in the evidence, or returns GROUP_CAUSE_NONE. */
static enum group_cause (*const rules[])(const struct facts *f, struct group_diagnosis *d) = {
    judge_cluster, judge_mirror,  judge_deliveries, judge_refusal, judge_loop,
    judge_wait,    judge_absence, judge_restore,    judge_progress};

/* A pure function. It reads only the time and the partitions that the group uses from `m`.
 * The diagnosis that `g` already has lowers the limits for keeping it. */
static struct group_diagnosis group_judge(const struct model *m, const struct model_group *g)
{
    /* A group whose coordinator is silent is judged as of its last sample. */
    int64_t read_ms = MAX(g->offsets_read_ms, g->members_read_ms);
    const struct facts f = {m, g, group_activity_of(g), read_ms != 0 ? read_ms : model_now_ms(m)};
    for (size_t i = 0; i < ARRAY_LENGTH(rules); i++) {
        struct group_diagnosis d = group_diagnosis_new(GROUP_CAUSE_NONE);
        d.cause = rules[i](&f, &d);
        if (d.cause > GROUP_CAUSE_UNAVAILABLE && d.offset < 0) {
            add_symptom(&f, &d);
        }
        if (d.cause > GROUP_CAUSE_REWOUND && d.cause < GROUP_CAUSE_RECORDS_DELETED) {
            d.deletion_in_ms = find_first_deletion_ms(m, g);
        }
        if (d.cause != GROUP_CAUSE_NONE) {
            return d;
        }
    }
    return group_diagnosis_new(GROUP_CAUSE_NONE);
}

void group_judge_all(struct model *draft)
{
    FOR_EACH_MUTABLE(g, draft->groups, draft->group_count) {
        struct group_diagnosis d = group_judge(draft, g);
        if (d.cause == GROUP_CAUSE_NONE) {
            g->diagnosis = NULL;
            continue;
        }
        g->diagnosis = g->diagnosis != NULL ? g->diagnosis : arena_alloc(&draft->arena, sizeof d);
        *g->diagnosis = d;
    }
}

bool group_judge_needs_samples(const struct model_group *g)
{
    const struct group_diagnosis *d = group_diagnosis_of(g);
    /* Without the times of earlier commits, only the next one shows that a consumer assigns
     * partitions itself. */
    bool may_commit = d->cause == GROUP_CAUSE_IDLE && d->duration_ms == 0 && g->is_simple &&
                      g->lag_trend == MODEL_GROWING;
    return may_commit ||
           (!group_diagnosis_is_problem(g) && group_activity_of(g)->waiting_since_ms != 0);
}

bool group_judge_has_unexplained_backlog(const struct model_group *g)
{
    return group_diagnosis_of(g)->cause <= GROUP_CAUSE_MAY_BE_STUCK && g->eta_ms <= 0 &&
           !g->lacks_eta &&
           ARRAY_ANY(o, g->offsets, g->offset_count,
                     o->progress == MODEL_PROGRESS_UNKNOWN && o->history != NULL &&
                         o->history->was_busy &&
                         g->offsets_read_ms - o->history->commit_ms < GROUP_MIN_STALL_MS);
}
