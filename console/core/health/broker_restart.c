/* Happy path: a broker announces its stop or leaves all ISRs at once, refuses connections, and
 * stops fetching metadata. Later it fetches again, serves clients, and rejoins the ISRs.
 *
 * Failure modes: the step becomes BROKER_STEP_NONE, and the broker's fault is named as usual, if
 * - it does not reach the controller after its start, because then it never fetches;
 * - it answers but stays fenced, or is unfenced but does not answer, for RESTART_SETTLE_MS;
 * - its replicas make no progress, one of its links is broken, or it pauses after its return. */
#include "console/core/health/broker_restart.h"

#include "console/core/health/broker_pauses.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/timeline.h"

enum {
    /* A running node fetches metadata at least every 500 ms. */
    FETCH_GAP_MS = 2000,
    /* The quorum is read shortly before the console notices a crash, so a fetch just after that
     * reading may still be the old process's. */
    FETCH_MARGIN_MS = 500,
    STOP_LIMIT_MS = 60000
};

/* What the quorum's leader has seen of a node since its broker stopped serving. */
enum fetching { FETCHING_UNKNOWN, FETCHING_UNDECIDED, FETCHING_ACTIVE, FETCHING_STOPPED };

static enum fetching observe_fetches(const struct model *m, int32_t node, struct restart_watch *w)
{
    const struct model_voter *leader = model_find_voter(m, m->quorum.leader);
    if (leader == nullptr || !model_known(leader->last_fetch_ms) ||
        model_is_stale(m, m->parts[MODEL_QUORUM].read_ms)) {
        return FETCHING_UNKNOWN;
    }
    /* A node with a new metadata directory is listed twice. */
    int64_t last_fetch_ms = 0;
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        last_fetch_ms = v->node == node ? MAX(last_fetch_ms, v->last_fetch_ms) : last_fetch_ms;
    }
    if (w->absent_quorum_ms == 0) {
        w->absent_quorum_ms = leader->last_fetch_ms;
    }
    if (leader->last_fetch_ms - last_fetch_ms > FETCH_GAP_MS) {
        return FETCHING_STOPPED;
    }
    return last_fetch_ms - w->absent_quorum_ms > FETCH_MARGIN_MS ? FETCHING_ACTIVE
                                                                 : FETCHING_UNDECIDED;
}

/* Returns the event with which the broker's process has recently begun a controlled shutdown, or
 * NULL. */
static const struct model_event *find_shutdown(const struct model *m, const struct model_broker *b)
{
    const struct timeline *t = timeline_of(m);
    int64_t from_ms = MAX(m->taken_ms - STOP_LIMIT_MS, broker_status_of(b)->started_ms);
    for (int i = t->event_count - 1; i >= 0 && t->events[i].at_ms > from_ms; i--) {
        const struct model_event *e = &t->events[i];
        if (e->node == b->id &&
            (e->kind == HISTORY_BROKER_SHUTTING_DOWN || e->kind == HISTORY_BROKER_UNFENCED)) {
            return e->kind == HISTORY_BROKER_SHUTTING_DOWN ? e : nullptr;
        }
    }
    return nullptr;
}

static bool has_history(const struct model *m)
{
    return timeline_count_sources(m, HISTORY_READ) > 0;
}

/* Apache Kafka announces nothing. There, only a controlled shutdown takes all leaderships from a
 * broker that responds and also removes it from ISRs, between two polls. */
static bool begins_to_stop(const struct model *m, const struct model_broker *b,
                           struct restart_watch *w)
{
    const struct model_event *shutdown = find_shutdown(m, b);
    if (shutdown != nullptr && shutdown->id != w->shutdown_event_id) {
        w->shutdown_event_id = shutdown->id;
        return true;
    }
    return !has_history(m) && w->was_leading && b->leaders == 0 && b->out_of_sync > 0 &&
           model_broker_responds(m, b->id) && broker_status_of(b)->read_ms == 0;
}

/* Returns true while the metadata and the broker's listener may still come to agree. */
static bool may_settle(const struct model *m, const struct model_broker *b, struct restart_watch *w)
{
    bool disagrees = b->alive || broker_is_fenced_but_running(b);
    if (!disagrees || w->disagrees_since_ms == 0) {
        w->disagrees_since_ms = disagrees ? m->taken_ms : 0;
    }
    return !disagrees || m->taken_ms - w->disagrees_since_ms < RESTART_SETTLE_MS;
}

/* Judges a fenced broker that fetches metadata, and whose stop the console has not confirmed. */
static enum broker_step judge_unconfirmed(const struct model *m, const struct model_broker *b)
{
    const struct restart_watch *w = broker_status_of(b)->restart_watch;
    if (!w->has_served) {
        return BROKER_STEP_NOT_SERVING;
    }
    if (!w->has_refused) {
        return BROKER_STEP_NONE;
    }
    /* A Barnabas node can return before its missing fetches show, and would have announced a stop.
     * A stopping Apache Kafka closes its port long before it exits, but only once it is fenced: a
     * broker that failed while it was still listed has crashed. */
    return has_history(m) || broker_pauses_of(b)->is_abrupt ? BROKER_STEP_STARTING
                                                            : BROKER_STEP_STOPPING;
}

/* Without the quorum's view, only the broker itself shows that it has not exited: a host that is
 * switched off after the shutdown refuses nothing. */
static bool may_still_run(const struct model_broker *b, enum fetching fetching)
{
    return fetching == FETCHING_UNKNOWN ? b->alive || broker_is_fenced_but_running(b)
                                        : fetching != FETCHING_STOPPED;
}

/* A restart can fall between two probes, so that the console sees no refused connection. */
static bool reports_new_process(const struct model *m, const struct model_broker *b)
{
    const struct link_report *report = links_find_report(m, b->id);
    int64_t read_ms = broker_status_of(b)->read_ms; /* 0 if this console has seen no process. */
    return report != nullptr && read_ms != 0 && report->started_ms > read_ms &&
           m->taken_ms - report->started_ms < RESTART_PROGRESS_MS;
}

/* Judges a broker that is fenced, missing or unresponsive. */
static enum broker_step judge_absent(const struct model *m, const struct model_broker *b,
                                     struct broker_status *s)
{
    struct restart_watch *w = s->restart_watch;
    enum fetching fetching = observe_fetches(m, b->id, w);
    bool refuses = s->contact == CONTACT_REFUSED;
    bool answers = broker_is_fenced_but_running(b);
    /* A firewall may refuse only the console, so the cluster must miss the broker too. */
    bool is_down =
        refuses && (fetching == FETCHING_STOPPED || (fetching == FETCHING_UNKNOWN && !b->alive));
    w->has_refused |= refuses && !b->alive;
    w->has_stopped |= is_down || (answers && reports_new_process(m, b));
    if (is_down) {
        w->disagrees_since_ms = 0;
        return BROKER_STEP_DOWN;
    }
    if (!may_settle(m, b, w) || s->contact == CONTACT_DENIED || s->contact == CONTACT_MISROUTED) {
        return BROKER_STEP_NONE;
    }
    if (w->has_stopped) {
        return fetching == FETCHING_ACTIVE || answers || b->alive ? BROKER_STEP_STARTING
                                                                  : BROKER_STEP_NONE;
    }
    if (s->restart_step == BROKER_STEP_STOPPING && may_still_run(b, fetching)) {
        return BROKER_STEP_STOPPING;
    }
    return fetching == FETCHING_ACTIVE && !b->alive && !answers ? judge_unconfirmed(m, b)
                                                                : BROKER_STEP_NONE;
}

int64_t broker_restart_sum_lag(const struct model *m, int32_t broker)
{
    int64_t sum = 0;
    FOR_EACH(t, m->topics, m->topic_count) {
        FOR_EACH(p, t->partitions, model_active_count(t)) {
            const struct model_replica *r = model_find_replica(p, broker);
            if (r != nullptr && model_replica_is_missing(r) && p->leader != MODEL_NO_BROKER) {
                int64_t lag = model_lag_of(p, r).records;
                sum = model_known(sum) && model_known(lag) ? model_sum(sum, lag) : MODEL_UNKNOWN;
            }
        }
    }
    return sum;
}

/* Compares the broker's replicas with their state RESTART_PROGRESS_MS ago. */
static bool makes_progress(const struct model *m, const struct model_broker *b,
                           struct restart_watch *w)
{
    int64_t lag = broker_restart_sum_lag(m, b->id);
    if (w->checked_ms != 0 && m->taken_ms - w->checked_ms < RESTART_PROGRESS_MS) {
        w->checked_lag = model_known(w->checked_lag) ? w->checked_lag : lag;
        return true;
    }
    bool has_progressed = w->checked_ms == 0 || b->out_of_sync < w->checked_out_of_sync ||
                          (model_known(lag) && lag < w->checked_lag);
    w->checked_ms = m->taken_ms;
    w->checked_out_of_sync = b->out_of_sync;
    w->checked_lag = lag;
    return has_progressed;
}

static bool has_fault_since_return(const struct model *m, const struct model_broker *b)
{
    FOR_EACH_LINK_PROBLEM(link, m) {
        if (link->is_broken && link->from == b->id) {
            return true;
        }
    }
    int64_t returned_ms = broker_status_of(b)->restart_watch->returned_ms;
    return broker_pauses_sum_since(b, returned_ms) >= PAUSE_LIMIT_MS / 2;
}

/* Judges a broker that is unfenced and responds. */
static enum broker_step judge_serving(const struct model *m, const struct model_broker *b,
                                      struct broker_status *s)
{
    struct restart_watch *w = s->restart_watch;
    bool is_new_process =
        s->started_ms != w->started_ms && m->taken_ms - s->started_ms < RESTART_PROGRESS_MS;
    bool has_returned = w->has_stopped || w->has_refused || is_new_process;
    if (has_returned) {
        w->returned_ms = m->taken_ms;
        w->checked_ms = 0;
    } else if (s->restart_step == BROKER_STEP_STOPPING) {
        return may_settle(m, b, w) ? BROKER_STEP_STOPPING : BROKER_STEP_NONE;
    } else if (s->restart_step != BROKER_STEP_CATCHING_UP && s->restart_step != BROKER_STEP_BACK) {
        return BROKER_STEP_NONE;
    }
    if (has_fault_since_return(m, b)) {
        return BROKER_STEP_NONE;
    }
    if (b->out_of_sync > b->leaderless) {
        bool continues = has_returned || s->restart_step == BROKER_STEP_CATCHING_UP;
        return continues && makes_progress(m, b, w) ? BROKER_STEP_CATCHING_UP : BROKER_STEP_NONE;
    }
    /* The warning that an outage leaves behind ends with the next poll after that time. */
    bool is_recent = m->taken_ms - w->returned_ms < PAUSE_QUIET_MS || s->paused_ms > 0;
    bool has_seen_outage = w->has_served || s->outage_since_ms != 0;
    return is_recent && has_seen_outage ? BROKER_STEP_BACK : BROKER_STEP_NONE;
}

/* A start that fails keeps its time, so that a loop of short attempts counts as one long start. */
static void time_start(struct broker_status *s, enum broker_step previous, bool serves,
                       int64_t now_ms)
{
    if (s->restart_step == BROKER_STEP_STARTING || s->restart_step == BROKER_STEP_NOT_SERVING) {
        s->starting_since_ms = s->starting_since_ms != 0 ? s->starting_since_ms : now_ms;
    } else if (serves || previous == BROKER_STEP_NOT_SERVING) {
        s->starting_since_ms = 0;
    }
}

void broker_restart_update(struct model *draft, struct model_broker *b)
{
    struct broker_status *s = broker_status_set(draft, b);
    if (s->restart_watch == nullptr) {
        s->restart_watch = arena_alloc(&draft->arena, sizeof *s->restart_watch);
    }
    struct restart_watch *w = s->restart_watch;
    bool serves = model_broker_responds(draft, b->id);
    enum broker_step previous = s->restart_step;
    if ((!serves || b->out_of_sync > 0) && !w->has_stopped && begins_to_stop(draft, b, w)) {
        s->outage_since_ms = serves && previous != BROKER_STEP_STOPPING ? 0 : s->outage_since_ms;
        s->restart_step = BROKER_STEP_STOPPING;
        broker_pauses_set(draft, b)->is_planned = true;
    }
    s->restart_step = serves ? judge_serving(draft, b, s) : judge_absent(draft, b, s);
    if (serves) {
        w->has_served = true;
        w->has_stopped = w->has_refused = false;
        w->absent_quorum_ms = 0;
        w->disagrees_since_ms = s->restart_step == BROKER_STEP_STOPPING ? w->disagrees_since_ms : 0;
        w->started_ms = s->started_ms;
    }
    w->was_leading = serves && b->leaders > 0;
    if (serves && s->restart_step == BROKER_STEP_NONE) {
        s->outage_since_ms = 0;
    } else if (s->outage_since_ms == 0) {
        s->outage_since_ms = draft->taken_ms;
    }
    time_start(s, previous, serves, draft->taken_ms);
}
