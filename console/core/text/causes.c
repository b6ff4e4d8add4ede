/* Each broker has at most one fault, and the brokers with the same fault form one cause. An
 * unhealthy partition is a symptom of the most basic fault among its missing replicas, so it is
 * counted once. Conditions that no fault explains become causes of their own. */
#include "console/core/text/causes.h"

#include "common/base/runbooks.h"
#include "common/base/uninitialized.h"
#include "common/wire/node_conditions.h"
#include "console/base/advice.h"
#include "console/core/health/broker_restart.h"
#include "console/core/health/broker_slowness.h"
#include "console/core/health/follower_lag.h"
#include "console/core/health/health_conditions.h"
#include "console/core/health/voters.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/parts.h"
#include "console/core/snapshot/planned_outages.h"
#include "console/core/snapshot/security.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/text/broker_advice.h"
#include "console/core/text/cause_actions.h"
#include "console/core/text/harms.h"
#include "console/core/text/planned_work.h"

/* A fenced broker's directories are read every five seconds while it still responds. */
enum { CURRENT_DISK_MS = 10000 };

/* Broker faults, the most basic first. */
enum fault {
    DOWN_AND_FULL,
    FENCED_AND_HUNG,
    DOWN,
    SILENT,
    STOPPING,
    STARTING,
    NOT_SERVING,
    FENCED,
    MISROUTED,
    INACCESSIBLE,
    UNRESPONSIVE,
    DIR_FAILED,
    DISK_HUNG,
    DISK_FULL,
    PAUSED,
    SLOW,
    DISK_SLOW,
    DISK_LOW,
    LAGGING,
    CATCHING_UP,
    LEADERLESS,
    BACK,
    SLOW_IN_ISR,
    EVACUATED, /* This fault and those below are only notices. */
    EMPTY,
    NO_FAULT
};

static const struct {
    enum model_reason_id reason;
    const char *singular;
    const char *plural;
    const char *remedy;
} faults[NO_FAULT] = {
    [DOWN_AND_FULL] = {MODEL_REASON_DISK_FULL, "is down", "are down with full disks",
                       "free space on the disk, then start the broker if it has stopped"},
    [FENCED_AND_HUNG] = {MODEL_REASON_SLOW_DISK, "is fenced; its disk is hung",
                         "are fenced; their disks are hung",
                         "check the disk and the kernel log; the broker returns when it responds"},
    [DOWN] = {MODEL_REASON_FENCED, "is down", "are down", "start the broker, or check its log"},
    [SILENT] = {MODEL_REASON_FENCED, "is fenced and not responding",
                "are fenced and not responding",
                "check the host, the network and the broker's log"},
    [STOPPING] = {MODEL_REASON_OUT_OF_SYNC, "is stopping", "are stopping",
                  "wait for the controlled shutdown, and stop no other broker"},
    [STARTING] = {MODEL_REASON_FENCED, "is starting", "are starting",
                  "wait while the logs are opened; the broker's log shows the progress"},
    [NOT_SERVING] = {MODEL_REASON_FENCED, "is starting or stopping", "are starting or stopping",
                     "the process reaches the controller, but serves no clients; the broker's log "
                     "shows the progress"},
    [FENCED] =
        {MODEL_REASON_FENCED, "is running, but fenced", "are running, but fenced",
         "check the logs of the broker and the active controller, and the path between them"},
    [MISROUTED] = {MODEL_REASON_UNRESPONSIVE, "is not at its advertised address",
                   "are not at their advertised addresses",
                   "give each broker its own address in advertised.listeners, and check the load "
                   "balancer or port mapping"},
    [INACCESSIBLE] = {MODEL_REASON_UNRESPONSIVE, "is not accessible to this console",
                      "are not accessible to this console",
                      "check the certificate and the security settings of the broker's listener"},
    [UNRESPONSIVE] = {MODEL_REASON_UNRESPONSIVE, "is not responding", "are not responding",
                      "check the process, the network and advertised.listeners"},
    [DIR_FAILED] = {MODEL_REASON_DIR_FAILED, "has a failed log directory",
                    "have failed log directories",
                    "mount or repair the disk, then restart the broker; see " RUNBOOK_MISSING_DISK},
    [DISK_HUNG] = {MODEL_REASON_SLOW_DISK, "has a hung disk", "have hung disks",
                   "check the disk and the kernel log; the replicas return when it responds"},
    [DISK_FULL] = {MODEL_REASON_DISK_FULL, "has a full disk", "have full disks",
                   "free space or move replicas"},
    [PAUSED] = {MODEL_REASON_SLOW_BROKER, "was unresponsive for", "were unresponsive for up to",
                "check the broker for restarts, CPU limits, swapping and pauses of its machine"},
    [SLOW] = {MODEL_REASON_SLOW_BROKER, "answers in", "answer in up to",
              "check the broker's CPU, memory and network"},
    [DISK_SLOW] = {MODEL_REASON_SLOW_DISK, "has a slow disk", "have slow disks",
                   "check the disk and what else writes to it, or move replicas off it"},
    [DISK_LOW] = {MODEL_REASON_DIR_FULL, "is low on disk space", "are low on disk space",
                  "free space, lower retention or move replicas"},
    [LAGGING] = {MODEL_REASON_OUT_OF_SYNC, "has lagging replicas", "have lagging replicas",
                 "check the broker's disk and network, and any replication throttle"},
    [CATCHING_UP] = {MODEL_REASON_OUT_OF_SYNC, "is catching up", "are catching up",
                     "wait until the replicas are in sync, and stop no other broker"},
    [BACK] =
        {MODEL_REASON_SLOW_BROKER, "is back", "are back",
         "check the broker's log for the cause of the stop; this warning ends in a few seconds"},
    [LEADERLESS] = {MODEL_REASON_OUT_OF_SYNC, "waits for a leader", "wait for a leader",
                    "the replicas catch up once their partitions are online"},
    [SLOW_IN_ISR] = {MODEL_REASON_SLOW_FOLLOWER, "is a slow follower", "are slow followers",
                     "writes wait for it; check the broker's disk, network and replica "
                     "fetch settings"},
    [EVACUATED] = {MODEL_REASON_IDLE, "leads no replicated partitions",
                   "lead no replicated partitions",
                   "when it is ready to lead, run: barnabas cluster balance-leaders"},
    [EMPTY] = {MODEL_REASON_IDLE, "has no replicas", "have no replicas", ""},
};

struct diagnosis {
    const struct model *m;
    struct model_cause *causes;
    int count;
    int64_t partitions[NO_FAULT + 1][MODEL_OFFLINE + 1]; /* By broker fault and partition fault. */
    int64_t at_min_isr[NO_FAULT + 1];
};

static const struct model_dir *find_dir(const struct model_broker *b, enum model_reason_id reason)
{
    return ARRAY_FIND(dir, b->dirs, b->dir_count, model_reason_of_dir(reason, dir));
}

static enum fault fault_of_contact(enum broker_contact contact)
{
    return contact == CONTACT_DENIED      ? INACCESSIBLE
           : contact == CONTACT_MISROUTED ? MISROUTED
                                          : UNRESPONSIVE;
}

/* For a broker that is fenced, missing or unresponsive. */
static enum fault fault_of_absent(const struct model_broker *b)
{
    const struct broker_status *s = broker_status_of(b);
    if (!b->alive && broker_full_dir(b) != NULL) {
        return DOWN_AND_FULL;
    }
    if (!b->alive && broker_hung_dir(b) != NULL) {
        return FENCED_AND_HUNG;
    }
    switch ((int)s->restart_step) {
    case BROKER_STEP_STOPPING:
        return STOPPING;
    case BROKER_STEP_DOWN:
        return DOWN;
    case BROKER_STEP_STARTING:
        return STARTING;
    case BROKER_STEP_NOT_SERVING:
        return NOT_SERVING;
    default:
        return b->alive                          ? fault_of_contact(s->contact)
               : broker_is_fenced_but_running(b) ? FENCED
               : s->contact == CONTACT_SILENT    ? SILENT
                                                 : DOWN;
    }
}

/* For a broker that responds, and whose disks work. */
static enum fault fault_of_replicas(const struct model_broker *b)
{
    const struct broker_status *s = broker_status_of(b);
    if (b->out_of_sync > 0 && s->restart_step == BROKER_STEP_STOPPING) {
        return STOPPING;
    }
    if (b->out_of_sync > b->leaderless) {
        return s->restart_step == BROKER_STEP_CATCHING_UP ? CATCHING_UP : LAGGING;
    }
    return b->leaderless > 0                  ? LEADERLESS
           : broker_is_slow(b, SLOW_FOLLOWER) ? SLOW_IN_ISR
           : s->paused_ms > 0                 ? BACK
           : !b->idle                         ? NO_FAULT
           : b->replicas > 0                  ? EVACUATED
                                              : EMPTY;
}

static enum fault fault_of(const struct model_broker *b)
{
    if (b == NULL) {
        return NO_FAULT;
    }
    if (!b->alive || b->unresponsive_since_ms != 0) {
        return fault_of_absent(b);
    }
    const struct broker_status *s = broker_status_of(b);
    /* The pauses of a broker that has just returned are its outage, which has been told. */
    bool has_returned =
        s->restart_step == BROKER_STEP_CATCHING_UP || s->restart_step == BROKER_STEP_BACK;
    return find_dir(b, MODEL_REASON_DIR_FAILED) != NULL ? DIR_FAILED
           : s->hung_dir != NULL                        ? DISK_HUNG
           : broker_full_dir(b) != NULL                 ? DISK_FULL
           : s->paused_ms > 0 && !has_returned          ? PAUSED
           : s->slowness[SLOW_RESPONSES].is_reported    ? SLOW
           : broker_is_slow(b, SLOW_DISK)               ? DISK_SLOW
           : find_dir(b, MODEL_REASON_DIR_FULL) != NULL ? DISK_LOW
                                                        : fault_of_replicas(b);
}

static void attribute_partition(struct diagnosis *d, const struct model_partition *p)
{
    enum model_fault state = model_partition_fault(p);
    enum fault cause = NO_FAULT;
    if (state < MODEL_UNDER_REPLICATED) {
        return;
    }
    FOR_EACH(r, p->replicas, p->replica_count) {
        enum fault fault = fault_of(model_find_broker(d->m, r->broker));
        bool explains = state == MODEL_OFFLINE
                            ? fault < LAGGING
                            : fault <= CATCHING_UP && model_replica_is_missing(r);
        cause = explains && fault < cause ? fault : cause;
    }
    d->partitions[cause][state]++;
    d->at_min_isr[cause] += model_reason_of_partition(MODEL_REASON_AT_MIN_ISR, p);
}

static struct model_cause *add_cause(struct diagnosis *d, enum model_reason_id reason,
                                     enum model_health severity, const char *remedy)
{
    ASSERT(d->count < MODEL_MAX_CAUSES);
    struct model_cause *c = &d->causes[d->count++];
    *c = (struct model_cause){
        .reason = reason, .severity = severity, .since_ms = d->m->since_ms[reason]};
    text_add(c->remedy, "%s", remedy);
    return c;
}

static const char *separator(const char *list)
{
    return list[0] == '\0' ? "" : ", ";
}

static void add_partitions(char out[TEXT_MAX], int64_t count, const char *state)
{
    if (count > 0) {
        text_add(out, "%s%s partition%s %s", separator(out), TEXT_COUNT(count), text_plural(count),
                 state);
    }
}

static void add_partition_symptoms(const struct diagnosis *d, enum fault fault,
                                   struct model_cause *c, char out[TEXT_MAX])
{
    const int64_t *counts = d->partitions[fault];
    add_partitions(out, counts[MODEL_OFFLINE], "offline");
    add_partitions(out, counts[MODEL_UNDER_MIN_ISR], "under min ISR");
    add_partitions(out, counts[MODEL_UNDER_REPLICATED], "under-replicated");
    if (d->at_min_isr[fault] > 0) {
        text_add(out, " (%s at min ISR)", TEXT_COUNT(d->at_min_isr[fault]));
    }
    if (counts[MODEL_OFFLINE] + counts[MODEL_UNDER_MIN_ISR] > 0) {
        c->severity = MODEL_HEALTH_CRITICAL;
    }
}

/* Counts the unresponsive voters that are also brokers with this fault. */
static int count_lost_voters(const struct model *m, enum fault fault)
{
    int count = 0;
    for (int i = 0; fault <= UNRESPONSIVE && i < m->quorum.node_count; i++) {
        const struct model_voter *v = &m->quorum.nodes[i];
        count += model_reason_of_voter(MODEL_REASON_VOTER_UNRESPONSIVE, m, v) &&
                 fault_of(model_find_broker(m, v->node)) == fault;
    }
    return count;
}

/* Returns the measurement behind a fault, or 0 if the fault is no kind of slowness. */
static int64_t slowness_ms_of(const struct model_broker *b, enum fault fault)
{
    const struct slowness *s = broker_status_of(b)->slowness;
    return fault == SLOW          ? s[SLOW_RESPONSES].worst_ms
           : fault == PAUSED      ? broker_status_of(b)->paused_ms
           : fault == DISK_SLOW   ? s[SLOW_DISK].worst_ms
           : fault == SLOW_IN_ISR ? s[SLOW_FOLLOWER].worst_ms
                                  : 0;
}

/* Describes the slowest of the brokers that have the fault. */
static void add_slowness(const struct model_broker *b, enum fault fault, struct model_cause *c)
{
    const struct broker_status *s = broker_status_of(b);
    char time[TEXT_MAX];
    broker_latency_text(slowness_ms_of(b, fault) * 1000, time);
    if (fault == SLOW) {
        text_add(c->what, " %s", time);
    } else if (fault == PAUSED) {
        text_add(c->what, " %s of the last %d s", time, PAUSE_WINDOW_MS / 1000);
    } else if (fault == DISK_SLOW && s->slow_dir != NULL) {
        text_add(c->symptoms, "%sa write or fsync takes %s in %s", separator(c->symptoms), time,
                 s->slow_dir);
    } else if (fault == SLOW_IN_ISR && s->slow_topic != NULL) {
        text_add(c->symptoms, "still in the ISR, but up to %s behind in %s-%d", time, s->slow_topic,
                 (int)s->slow_partition);
        cause_add_partition(c, s->slow_topic, s->slow_partition);
    }
}

/* Replaces the remedy if another disk of the broker has ample space. */
static void advise_emptiest_dir(const struct model_broker *b, struct model_cause *c)
{
    enum { EMPTIER_DIR_PERCENT = 65 };
    const struct model_dir *emptiest = NULL;
    int64_t lowest_percent = EMPTIER_DIR_PERCENT + 1;
    FOR_EACH(dir, b->dirs, b->dir_count) {
        int64_t percent = model_dir_used_percent(dir);
        if (dir->error == NULL && !dir->cordoned && model_known(percent) &&
            percent < lowest_percent) {
            emptiest = dir;
            lowest_percent = percent;
        }
    }
    if (emptiest != NULL) {
        text_format(c->remedy, "move replicas: barnabas partition reassign PARTITION %d --dir %s",
                    (int)b->id, emptiest->path);
    }
}

/* Describes the disks of the only broker that has the fault. */
static void add_disk_state(const struct model *m, const struct model_broker *b, enum fault fault,
                           struct model_cause *c)
{
    const struct model_dir *failed = find_dir(b, MODEL_REASON_DIR_FAILED);
    const struct model_dir *low = find_dir(b, MODEL_REASON_DIR_FULL);
    const char *full = broker_full_dir(b);
    int64_t read_ms = MAX(MAX(b->dirs_read_ms, broker_status_of(b)->read_ms),
                          broker_status_of(b)->fenced_read_ms);
    if (fault == DOWN_AND_FULL) {
        text_format(c->what, "broker %d is %s; its disk ", (int)b->id,
                    b->fenced ? "fenced" : "down");
        if (model_age_ms(m, read_ms) > CURRENT_DISK_MS) {
            text_add(c->what, "was full %s ago", TEXT_AGE(model_age_ms(m, read_ms)));
        } else {
            text_add(c->what, "is full");
        }
    }
    if (fault == DIR_FAILED && failed != NULL) {
        text_add(c->symptoms, "%s%s is offline", separator(c->symptoms), failed->path);
    }
    if (broker_status_of(b)->hung_dir != NULL) {
        text_add(c->symptoms, "%s%s %s", separator(c->symptoms), broker_status_of(b)->hung_dir,
                 broker_hung_dir(b) != NULL ? "does not respond" : "was hung when last seen");
    }
    if (full != NULL) {
        text_add(c->symptoms, "%sno space in %s", separator(c->symptoms), full);
    } else if (low != NULL) {
        text_add(c->symptoms, "%s%lld%% used in %s", separator(c->symptoms),
                 (long long)model_dir_used_percent(low), low->path);
    }
}

/* A flood is only a notice, but it may be the reason why its broker is slow, lags or is full. */
static void add_flood(const struct model *m, const struct model_broker *b, enum fault fault,
                      struct model_cause *c)
{
    const struct client_flood *flood = clients_flooding(m, b->id);
    if (flood != NULL && fault < EVACUATED && fault != DIR_FAILED) {
        text_add(c->symptoms, "%sflooded by ", separator(c->symptoms));
        client_flood_name(flood, c->symptoms);
    }
}

/* Nodes that refuse each other only look down or unreachable. An unclean election or a drain would
 * act on metadata that may be the wrong one, so this replaces the remedy. */
static bool explain_diverged_metadata(const struct model *m, struct model_cause *c)
{
    if (!ARRAY_ANY(b, m->brokers, m->broker_count,
                   b->alive && broker_status_of(b)->sees_diverged_metadata)) {
        return false;
    }
    text_add(c->symptoms, "%snodes have diverged metadata", separator(c->symptoms));
    text_format(c->remedy, "stop the nodes that run without their disks or from old copies, and "
                           "mount their disks; see " RUNBOOK_LOST_QUORUM);
    return true;
}

/* Most stops are restarts, and the console knows only of those that it has seen begin. */
static bool may_be_restarting(const struct model *m, const struct model_cause *c)
{
    enum { RESTART_MS = 120000 };
    return c->since_ms > m->first_ms && model_age_ms(m, c->since_ms) < RESTART_MS &&
           c->severity < MODEL_HEALTH_CRITICAL;
}

static void advise_stopped_broker(const struct model *m, const struct model_broker *b,
                                  enum fault fault, struct model_cause *c)
{
    if (may_be_restarting(m, c)) {
        text_format(c->remedy, "wait if it is restarting; otherwise %s", faults[fault].remedy);
    }
    if (!explain_diverged_metadata(m, c) && !b->alive) {
        broker_advice_add_for_down(m, b, c->remedy);
    }
}

/* Without a mark, the broker's former leaders are not known, and the general remedy stays. */
static void advise_evacuated_broker(const struct model *m, struct model_cause *c)
{
    const struct model_broker *unmarked =
        ARRAY_FIND(b, m->brokers, m->broker_count,
                   fault_of(b) == EVACUATED && planned_outage_find(m, b->id) == NULL);
    ASSERT(unmarked != NULL);
    int32_t id = unmarked->id;
    bool is_in_maintenance = model_is_in_maintenance(m, id);
    if (planned_work_find(m) != NULL) {
        text_format(c->remedy, "wait, because ");
        planned_work_describe(planned_work_find(m), c->remedy);
    } else if (is_in_maintenance || model_is_evacuated(m, id)) {
        text_format(c->remedy, "%s, run: barnabas broker return-leaders %d",
                    is_in_maintenance ? "after maintenance" : "when it is ready to lead", (int)id);
    }
}

/* Returns the mark of a broker with this fault if all such brokers have one, and otherwise NULL. */
static const struct planned_outage *find_common_mark(const struct model *m, enum fault fault)
{
    const struct planned_outage *mark = NULL;
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (fault_of(b) == fault && (mark = planned_outage_find(m, b->id)) == NULL) {
            return NULL;
        }
    }
    return mark;
}

static bool is_restart_step(enum fault fault)
{
    return (fault >= DOWN && fault <= NOT_SERVING) || fault == UNRESPONSIVE ||
           fault == CATCHING_UP || fault == BACK;
}

/* Returns true if every restart causes this fault for a while. Advice to start the broker, to drain
 * it or to move its leaders would work against the restart. */
static bool is_part_of_restart(enum fault fault)
{
    return is_restart_step(fault) || fault == FENCED || fault == PAUSED || fault == LAGGING;
}

/* Replaces the remedy, and returns true, if a running restart explains the fault. */
static bool advise_waiting(const struct model *m, enum fault fault, struct model_cause *c)
{
    const struct planned_outage *mark = find_common_mark(m, fault);
    if (mark == NULL || planned_outage_is_abandoned(mark) || !is_part_of_restart(fault)) {
        return false;
    }
    text_format(c->remedy, "wait for the %s by %.100s", planned_outage_purpose(mark), mark->owner);
    return true;
}

/* Moving replicas helps only if another broker has room for them. */
static void advise_full_broker(const struct model *m, const struct model_broker *b,
                               struct model_cause *c)
{
    if (ARRAY_ANY(other, m->brokers, m->broker_count,
                  other->alive && broker_full_dir(other) == NULL &&
                      find_dir(other, MODEL_REASON_DIR_FULL) == NULL)) {
        text_add(c->remedy, ": barnabas cluster rebalance");
    } else {
        text_format(c->remedy, "free space, enlarge the disks or lower retention");
    }
    advise_emptiest_dir(b, c);
}

/* Completes the remedy with the command for `b`, which has the fault. */
static void add_command(const struct model *m, const struct model_broker *b, enum fault fault,
                        struct model_cause *c)
{
    if (fault == DOWN || fault == SILENT) {
        advise_stopped_broker(m, b, fault, c);
    } else if (fault == LAGGING || fault == SLOW_IN_ISR) {
        if (broker_is_slow(b, SLOW_FOLLOWER)) {
            follower_lag_advise(m, c);
        }
        links_explain_lag(m, b->id, c);
    } else if (fault == FENCED) {
        (void)explain_diverged_metadata(m, c);
    } else if (fault == EVACUATED) {
        advise_evacuated_broker(m, c);
    } else if (fault == EMPTY && b->is_drained && planned_work_find(m) != NULL) {
        /* A retirement marks its broker only after the drain. */
        text_format(c->remedy, "wait, because ");
        planned_work_describe(planned_work_find(m), c->remedy);
    } else if (fault == EMPTY) {
        broker_advice_add_for_empty(b, c->remedy);
    } else if (fault == PAUSED || fault == SLOW || fault == DISK_SLOW) {
        /* In maintenance, the broker would not be rebuilt if it failed for good. */
        cause_propose(c, ADVICE_TRANSFER_LEADERS, "; to move its leaders away",
                      TEXT_FORMAT("barnabas broker evacuate %d --no-maintenance", (int)b->id));
        c->action.broker = b->id;
    } else if (fault == DISK_FULL || fault == DISK_LOW) {
        advise_full_broker(m, b, c);
    }
    if (c->reason == MODEL_REASON_DISK_FULL) {
        advice_add(c->remedy, "; see " RUNBOOK_FULL_DISK);
    }
}

static void add_connect_error(const struct model_broker *b, enum fault fault, struct model_cause *c)
{
    const char *error = broker_status_of(b)->connect_error;
    if (error != NULL && fault == MISROUTED) {
        text_add(c->symptoms, "%s%s", separator(c->symptoms), error);
    } else if (error != NULL && fault >= FENCED && fault <= UNRESPONSIVE) {
        text_add(c->symptoms, "%sthe console cannot connect (%s)", separator(c->symptoms), error);
    }
}

/* The nodes' histories date an outage that began before the console was opened. */
static void date_earlier_outage(const struct model *m, const struct model_broker *b,
                                struct model_cause *c)
{
    const struct timeline *t = timeline_of(m);
    for (int i = t->event_count - 1; b->fenced && c->since_ms <= m->first_ms && i >= 0; i--) {
        const struct model_event *e = &t->events[i];
        bool is_fencing = e->kind == HISTORY_BROKER_FENCED;
        if (e->id != 0 && e->node == b->id && (is_fencing || e->kind == HISTORY_BROKER_UNFENCED)) {
            c->since_ms = is_fencing ? MIN(c->since_ms, e->at_ms) : c->since_ms;
            return;
        }
    }
}

/* Adds how far `b`, which has the fault, has come on its way back. */
static void add_restart_progress(const struct model *m, const struct model_broker *b,
                                 enum fault fault, struct model_cause *c)
{
    enum { USUAL_STEP_MS = 120000 };
    const struct broker_status *s = broker_status_of(b);
    int64_t step_ms =
        model_age_ms(m, fault == STOPPING ? s->outage_since_ms : s->starting_since_ms);
    int64_t lag = fault == CATCHING_UP ? broker_restart_sum_lag(m, b->id) : 0;
    int crashes = fault == CATCHING_UP || fault == BACK ? s->crash_count : 0;
    c->is_restart_step = is_restart_step(fault);
    c->since_ms = c->is_restart_step && s->outage_since_ms != 0 ? s->outage_since_ms : c->since_ms;
    if (lag > 0) {
        text_add(c->symptoms, "%s%s record%s behind", separator(c->symptoms), TEXT_COUNT(lag),
                 text_plural(lag));
    }
    if (crashes > 1) {
        text_add(c->symptoms, "%sdown %d times within minutes", separator(c->symptoms), crashes);
    }
    if (fault >= STOPPING && fault <= NOT_SERVING && step_ms > USUAL_STEP_MS) {
        text_format(c->remedy, "this has lasted %s; check the broker's log and its disks",
                    TEXT_AGE(step_ms));
    }
}

static bool has_unreachable_leaders(const struct model_broker *b, enum fault fault)
{
    return b->alive && b->unresponsive_since_ms != 0 && is_restart_step(fault);
}

/* Returns the condition that selects `b` in a view. A restart passes through several. */
static enum model_reason_id reason_of(const struct model_broker *b, enum fault fault)
{
    if (fault < DOWN || fault > NOT_SERVING) {
        return faults[fault].reason;
    }
    return b->fenced                       ? MODEL_REASON_FENCED
           : !b->alive                     ? MODEL_REASON_MISSING
           : b->unresponsive_since_ms != 0 ? MODEL_REASON_UNRESPONSIVE
                                           : faults[fault].reason;
}

static void add_broker_cause(struct diagnosis *d, enum fault fault)
{
    const struct model_broker *worst = NULL;
    char ids[TEXT_MAX] = "";
    int count = 0;
    int64_t unreachable = 0;
    int64_t unwritable = 0;
    enum { MAX_LISTED = 6 };
    FOR_EACH(b, d->m->brokers, d->m->broker_count) {
        if (fault_of(b) == fault) {
            worst = worst == NULL || slowness_ms_of(b, fault) > slowness_ms_of(worst, fault)
                        ? b
                        : worst;
            unreachable += has_unreachable_leaders(b, fault) ? b->leaders : 0;
            unwritable += broker_status_of(b)->unwritable;
            if (++count <= MAX_LISTED) {
                text_add(ids, "%s%d", separator(ids), (int)b->id);
            }
        }
    }
    /* The line of a planned outage explains why its broker is idle. */
    if (worst == NULL || (fault >= EVACUATED && find_common_mark(d->m, fault) != NULL)) {
        return;
    }
    if (count > MAX_LISTED) {
        text_add(ids, " and %d more", count - MAX_LISTED);
    }
    struct model_cause *c =
        add_cause(d, reason_of(worst, fault), health_condition_of(faults[fault].reason)->severity,
                  faults[fault].remedy);
    text_add(c->what, "broker%s %s %s", text_plural(count), ids,
             count == 1 ? faults[fault].singular : faults[fault].plural);
    FOR_EACH(b, d->m->brokers, d->m->broker_count) {
        if (fault_of(b) == fault) {
            cause_add_broker(c, b->id);
        }
    }
    add_partition_symptoms(d, fault, c, c->symptoms);
    add_partitions(c->symptoms, unreachable, "without a reachable leader");
    add_partitions(c->symptoms, unwritable, "unwritable");
    c->severity = unwritable > 0 ? MODEL_HEALTH_CRITICAL : c->severity;
    add_restart_progress(d->m, worst, fault, c);
    date_earlier_outage(d->m, worst, c);
    add_slowness(worst, fault, c);
    if (!advise_waiting(d->m, fault, c)) {
        add_command(d->m, worst, fault, c);
    }
    add_flood(d->m, worst, fault, c);
    if (count == 1) {
        add_disk_state(d->m, worst, fault, c);
    }
    if (count_lost_voters(d->m, fault) > 0) {
        struct model_voters n = model_count_voters(d->m);
        text_add(c->symptoms, "%s%d of %d voters up", separator(c->symptoms), n.active, n.all);
    }
    add_connect_error(worst, fault, c);
}

static void add_broker_causes(struct diagnosis *d)
{
    for (int i = 0; i < d->m->topic_count; i++) {
        for (int j = 0; j < model_active_count(&d->m->topics[i]); j++) {
            attribute_partition(d, &d->m->topics[i].partitions[j]);
        }
    }
    for (int fault = 0; fault < NO_FAULT; fault++) {
        add_broker_cause(d, (enum fault)fault);
    }
    const int64_t *rest = d->partitions[NO_FAULT];
    if (rest[MODEL_OFFLINE] + rest[MODEL_UNDER_MIN_ISR] + rest[MODEL_UNDER_REPLICATED] > 0) {
        struct model_cause *c = add_cause(
            d, rest[MODEL_OFFLINE] > 0 ? MODEL_REASON_OFFLINE : MODEL_REASON_UNDER_MIN_ISR,
            MODEL_HEALTH_WARNING, "check the replicas of these partitions");
        add_partition_symptoms(d, NO_FAULT, c, c->what);
        text_add(c->remedy, ": %s",
                 rest[MODEL_OFFLINE] > 0 ? "barnabas partition elect --unclean"
                                         : "barnabas partition list");
        (void)explain_diverged_metadata(d->m, c);
    }
}

static void add_quorum_cause(struct diagnosis *d)
{
    struct model_voters n = model_count_voters(d->m);
    struct model_cause *c = add_cause(d, MODEL_REASON_NO_QUORUM, MODEL_HEALTH_CRITICAL,
                                      "start or reconnect a majority of the controllers; if their "
                                      "disks are lost, see " RUNBOOK_LOST_QUORUM);
    text_add(c->what, "no controller");
    bool is_uncertain = broker_may_hide_controller(d->m);
    if (n.unreachable > 0) {
        text_add(c->symptoms, "%d of %d voters unreachable, ", n.unreachable, n.all);
    }
    if (is_uncertain) {
        text_add(c->symptoms, "the brokers that respond have none, but the others may");
        text_format(c->remedy, "check the network, and repeat this check on a controller's host; "
                               "start the controllers that have stopped; if most have lost their "
                               "disks, see " RUNBOOK_LOST_QUORUM);
    } else {
        text_add(c->symptoms, "the metadata quorum is lost");
    }
    /* Without a leader the voters may be unknown, so any broker may be one. */
    if (ARRAY_ANY(b, d->m->brokers, d->m->broker_count, broker_full_dir(b) != NULL)) {
        advice_add(c->remedy,
                   "; a controller with a full disk cannot vote, so first see " RUNBOOK_FULL_DISK);
    } else if (ARRAY_ANY(b, d->m->brokers, d->m->broker_count, broker_hung_dir(b) != NULL)) {
        text_format(c->remedy, "a controller with a hung disk cannot vote, so first check those "
                               "disks; the quorum returns when they respond");
    }
    (void)explain_diverged_metadata(d->m, c);
}

/* Returns true if the condition is a request that failed for lack of rights. */
static bool is_hidden(const struct model *m, const struct model_reason *r)
{
    return m->security.restricted &&
           ARRAY_ANY(part, m->parts, MODEL_PART_COUNT,
                     part->state == MODEL_UNAUTHORIZED && part->error == r->what);
}

static void add_hidden_cause(struct diagnosis *d)
{
    struct model_cause *c =
        add_cause(d, MODEL_REASON_UNREAD, MODEL_HEALTH_UNKNOWN,
                  "allow Describe and DescribeConfigs on the cluster, topics and groups");
    security_hidden(d->m, ~parts_private(), c->what);
    text_add(c->symptoms, "not checked");
}

/* A broker that owes responses makes several kinds of data incomplete. Returns true if `r` is the
 * error of a request to such a broker, and another cause already tells of that broker. */
static bool repeats_late_broker(const struct diagnosis *d, const struct model_reason *r)
{
    FOR_EACH(b, d->m->brokers, d->m->broker_count) {
        char name[32]; /* As the poller writes it into a request's error. */
        snprintf(name, sizeof name, ", broker %d: ", (int)b->id);
        bool has_line = broker_is_slow(b, SLOW_RESPONSES) || !model_broker_responds(d->m, b->id);
        if ((has_line || broker_status_of(b)->waiting_ms > 0) && strstr(r->what, name) != NULL) {
            return has_line || (d->count > 0 && strstr(d->causes[d->count - 1].what, name) != NULL);
        }
    }
    return false;
}

static bool explains_voter(enum fault fault, enum model_reason_id reason)
{
    return reason == MODEL_REASON_VOTER_UNRESPONSIVE
               ? fault <= UNRESPONSIVE
               : fault == STARTING || fault == CATCHING_UP || fault == FENCED_AND_HUNG;
}

/* Returns true if the condition is a symptom of a broker fault or of a lost quorum. */
static bool is_symptom(const struct diagnosis *d, const struct model_reason *r)
{
    const struct model *m = d->m;
    switch ((int)r->id) {
    case MODEL_REASON_VOTER_UNRESPONSIVE:
    case MODEL_REASON_VOTER_BEHIND:
        return ARRAY_ALL(v, m->quorum.nodes, m->quorum.node_count,
                         !model_reason_of_voter(r->id, m, v) ||
                             explains_voter(fault_of(model_find_broker(m, v->node)), r->id));
    case MODEL_REASON_METADATA_LAG: /* A full or hung disk cannot store metadata either. */
        return ARRAY_ALL(b, m->brokers, m->broker_count,
                         !broker_has_old_metadata(b) || fault_of(b) <= FENCED_AND_HUNG);
    case MODEL_REASON_UNREAD:
        return model_quorum_is_lost(m) || repeats_late_broker(d, r) ||
               (m->counted[MODEL_REASON_UNRESPONSIVE] > 0 &&
                model_evaluate_health(m) != MODEL_HEALTH_UNKNOWN);
    default:
        return health_condition_of(r->id)->is_symptom;
    }
}

/* Missing data ranks between warnings and notices. Among those, a failing application comes before
 * self-healing, whose proposals can stay for weeks. */
static int rank_of(const struct model_cause *c)
{
    if (c->severity != MODEL_HEALTH_OK) {
        return (int)c->severity;
    }
    bool is_of_application = c->reason == MODEL_REASON_GROUP_BEHIND ||
                             health_condition_of(c->reason)->application != NULL;
    return is_of_application || health_precedes(c->reason, MODEL_REASON_HEALING) ? -1 : -2;
}

/* Adds one cause for the nodes that report the condition, and returns their number. */
static int add_reported_cause(struct diagnosis *d, const struct model_reason *r)
{
    const struct health_report *first = NULL;
    int count = 0;
    FOR_EACH(report, d->m->reports, d->m->report_count) {
        if (health_report_applies(d->m, report, health_condition_of(r->id))) {
            first = first == NULL || report->node < first->node ? report : first;
            count++;
        }
    }
    if (first != NULL) {
        struct model_cause *c = add_cause(d, r->id, r->severity, r->advice);
        c->is_reported = true;
        text_add(c->what, "node %d %s", (int)first->node, node_condition_find(first->key)->text);
        text_add(c->symptoms, "%s%s", first->detail,
                 count > 1 ? TEXT_FORMAT(" (and %d more like this)", count - 1) : "");
        cause_add_broker(c, first->node);
        cause_add_quoted(c, d->m, first->detail);
    }
    return count;
}

/* Removes the reasons that only nodes report, and returns the number of the others. */
static int add_reported_causes(struct diagnosis *d, struct model_reason *reasons, int count)
{
    int kept = 0;
    FOR_EACH(r, reasons, count) {
        if (r->count == 0 || health_condition_of(r->id)->describes_reports ||
            add_reported_cause(d, r) < r->count) {
            reasons[kept++] = *r;
        }
    }
    return kept;
}

/* Leaves `reserved` entries free, so that many causes of one condition cannot hide another. */
static void add_each_cause(struct diagnosis *d, const struct model_reason *r, int reserved)
{
    struct model_cause causes[MODEL_MAX_CAUSES_EACH];
    /* The table of conditions lies below the ranking of leaders, so it cannot name this function.
     */
    int count = r->id == MODEL_REASON_NOT_PREFERRED
                    ? cause_actions_describe_elections(d->m, r, causes)
                    : health_condition_of(r->id)->describe_each(d->m, r, causes);
    ASSERT(count <= MODEL_MAX_CAUSES_EACH && d->count + reserved < MODEL_MAX_CAUSES);
    for (int i = 0; i < count && d->count + reserved < MODEL_MAX_CAUSES; i++) {
        d->causes[d->count++] = causes[i];
    }
}

int model_causes(const struct model *m, struct model_cause out[MODEL_MAX_CAUSES])
{
    struct diagnosis d = {.m = m, .causes = out};
    struct model_reason reasons[MODEL_MAX_REASONS];
    int count = model_reasons(m, reasons);
    bool any_hidden = false;
    if (m->unreachable_ms != 0) {
        count = 1; /* All other conditions come from data that predates the outage. */
    } else if (count > 0) {
        if (model_quorum_is_lost(m)) {
            add_quorum_cause(&d);
        }
        add_broker_causes(&d);
    }
    count = add_reported_causes(&d, reasons, count);
    FOR_EACH(r, reasons, count) {
        const struct health_condition *condition = health_condition_of(r->id);
        if (condition->describe_each != NULL || r->id == MODEL_REASON_NOT_PREFERRED) {
            add_each_cause(&d, r, (int)(reasons + count - r));
        } else if (condition->describe != NULL) {
            condition->describe(m, add_cause(&d, r->id, r->severity, r->advice));
        } else if (is_hidden(m, r)) {
            any_hidden = true;
        } else if (!is_symptom(&d, r)) {
            struct model_cause *c = add_cause(&d, r->id, r->severity, r->advice);
            c->since_ms = r->since_ms;
            if (r->count > 0 && r->named[0] == '\0') {
                text_add(c->what, "%s (%s)", r->what, TEXT_COUNT(r->count));
            } else {
                model_reason_text(r, c->what, sizeof c->what);
            }
            text_add(c->symptoms, "%s", r->cause);
            if (r->id == MODEL_REASON_VOTER_UNRESPONSIVE) {
                broker_advice_add_for_voter(m, c->remedy);
            }
        }
    }
    if (any_hidden) {
        add_hidden_cause(&d);
    }
    /* The sort must be stable, so that the most basic cause of each severity stays first. */
    for (int i = 1; i < d.count; i++) {
        for (int j = i; j > 0 && rank_of(&out[j]) > rank_of(&out[j - 1]); j--) {
            struct model_cause moved = out[j];
            out[j] = out[j - 1];
            out[j - 1] = moved;
        }
    }
    cause_actions_check(m, out, d.count);
    return harms_arrange(m, out, d.count);
}

bool model_explain_group(const struct model *m, const struct model_group *g,
                         struct model_cause *out)
{
    UNINITIALIZED struct model_cause causes[MODEL_MAX_CAUSES];
    int count = group_is_behind(g) ? model_causes(m, causes) : 0;
    const struct model_cause *harm = ARRAY_FIND(
        c, causes, count,
        c->cause_distance > 0 && c->reason == MODEL_REASON_GROUP_BEHIND && c->group == g->group);
    if (harm == NULL || !group_diagnosis_blames_speed(g)) {
        return model_group_cause(g, out);
    }
    *out = *harm;
    text_add(out->remedy, "its consumers wait because %s; see: barnabas cluster check",
             (harm - harm->cause_distance)->what);
    return true;
}

static void visit_selected(const struct model *m, const struct model_cause *c, cause_visitor *visit,
                           void *ctx)
{
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct model_voter *v = model_find_voter(m, b->id);
        if (fault_of(b) != NO_FAULT || model_reason_of_broker(c->reason, b) ||
            find_dir(b, c->reason) != NULL ||
            (v != NULL && model_reason_of_voter(c->reason, m, v))) {
            visit(ctx, (struct cause_object){CAUSE_BROKER, "", b->id});
        }
    }
    /* A notice only counts topics, such as those that a reassignment throttles. */
    FOR_EACH(t, m->topics, c->severity > MODEL_HEALTH_OK ? m->topic_count : 0) {
        if (model_reason_of_topic(c->reason, t)) {
            visit(ctx, (struct cause_object){CAUSE_TOPIC, t->name, 0});
        }
    }
    FOR_EACH(g, m->groups, m->group_count) {
        if (model_reason_of_group(c->reason, g)) {
            visit(ctx, (struct cause_object){CAUSE_GROUP, g->group, 0});
        }
    }
}

void model_visit_cause_objects(const struct model *m, cause_visitor *visit, void *ctx)
{
    UNINITIALIZED struct model_cause causes[MODEL_MAX_CAUSES];
    int count = model_causes(m, causes);
    FOR_EACH(c, causes, count) {
        visit_selected(m, c, visit, ctx);
        FOR_EACH(object, c->objects, c->object_count) {
            visit(ctx, *object);
        }
    }
}

char *model_cause_text(const struct model_cause *c, char out[TEXT_MAX])
{
    return text_format(out, "%s%s%s", c->what, c->symptoms[0] == '\0' ? "" : ": ", c->symptoms);
}
