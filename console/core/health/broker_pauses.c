#include "console/core/health/broker_pauses.h"

#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/planned_outages.h"
#include "console/core/snapshot/timeline.h"

enum {
    /* An unplanned outage counts at least this much: one is no warning, but two quick ones are. */
    OUTAGE_WEIGHT_MS = PAUSE_LIMIT_MS / 2,
    /* Its length counts only if clients were still sent to the broker, unlike after a clean stop,
       or if another outage has ended within this time before it. */
    REPEATED_OUTAGE_MS = 300000,
    /* After a pause of this length, a controller may have removed the broker from the ISR. */
    ISR_PAUSE_MS = 1000
};

struct summary {
    int64_t total_ms;
    int64_t weighted_ms;
    int64_t longest_ms; /* Without outages. */
    int64_t last_ended_ms;
    bool is_recent; /* The broker has not run for PAUSE_QUIET_MS since then. */
};

const struct broker_pauses *broker_pauses_of(const struct model_broker *b)
{
    static const struct broker_pauses none;
    return broker_status_of(b)->pauses == NULL ? &none : broker_status_of(b)->pauses;
}

struct broker_pauses *broker_pauses_set(struct model *draft, struct model_broker *b)
{
    struct broker_status *s = broker_status_set(draft, b);
    if (s->pauses == NULL) {
        s->pauses = arena_alloc(&draft->arena, sizeof *s->pauses);
    }
    return s->pauses;
}

struct broker_pause *broker_pauses_add(struct broker_pauses *p, int64_t ended_ms, int64_t length_ms)
{
    struct broker_pause *pause = &p->items[p->count++ % PAUSE_MAX_COUNT];
    *pause = (struct broker_pause){ended_ms, .length_ms = (int32_t)MIN(length_ms, PAUSE_WINDOW_MS)};
    return pause;
}

int64_t broker_pauses_sum_since(const struct model_broker *b, int64_t since_ms)
{
    const struct broker_pauses *p = broker_pauses_of(b);
    return ARRAY_SUM(
        int64_t, pause, p->items, MIN(p->count, PAUSE_MAX_COUNT),
        !pause->is_outage && pause->ended_ms - pause->length_ms > since_ms ? pause->length_ms : 0);
}

int64_t broker_pauses_last_ms(const struct model_broker *b, int64_t length_ms)
{
    const struct broker_pauses *p = broker_pauses_of(b);
    int64_t ended_ms = 0;
    FOR_EACH(pause, p->items, MIN(p->count, PAUSE_MAX_COUNT)) {
        ended_ms = pause->length_ms >= length_ms ? MAX(ended_ms, pause->ended_ms) : ended_ms;
    }
    return ended_ms;
}

static int count_crashes(const struct broker_pauses *p, int64_t until_ms)
{
    return ARRAY_SUM(int, pause, p->items, MIN(p->count, PAUSE_MAX_COUNT),
                     pause->is_outage && !pause->was_planned && pause->ended_ms <= until_ms &&
                         until_ms - pause->ended_ms < REPEATED_OUTAGE_MS);
}

static int64_t weigh_outage(const struct broker_pauses *p, const struct broker_pause *outage,
                            int64_t length_ms)
{
    if (outage->was_planned) {
        return 0;
    }
    bool is_repeated = count_crashes(p, outage->ended_ms) > 1;
    return MAX(is_repeated || outage->was_abrupt ? length_ms : 0, OUTAGE_WEIGHT_MS);
}

static struct summary summarize(const struct model *m, const struct model_broker *b)
{
    const struct broker_pauses *p = broker_pauses_of(b);
    /* A broker that owes a response may be in its next pause. */
    int64_t now_ms = m->taken_ms - broker_status_of(b)->waiting_ms;
    struct summary sum = {0};
    for (int64_t i = 0; i < MIN(p->count, PAUSE_MAX_COUNT); i++) {
        const struct broker_pause *pause = &p->items[i];
        int64_t length_ms = MIN(pause->length_ms, pause->ended_ms - (now_ms - PAUSE_WINDOW_MS));
        if (length_ms > 0) {
            sum.total_ms += length_ms;
            sum.weighted_ms += pause->is_outage            ? weigh_outage(p, pause, length_ms)
                               : length_ms < PAUSE_LONG_MS ? length_ms / 2
                                                           : length_ms;
            sum.longest_ms = MAX(sum.longest_ms, pause->is_outage ? 0 : length_ms);
            sum.last_ended_ms = MAX(sum.last_ended_ms, pause->ended_ms);
        }
    }
    sum.is_recent = sum.total_ms > 0 && now_ms - sum.last_ended_ms < PAUSE_QUIET_MS;
    return sum;
}

/* Returns true if the node has started after `since_ms`, and had stopped cleanly before that. */
static bool has_restarted_cleanly(const struct model *m, int32_t node, int64_t since_ms)
{
    const struct timeline *t = timeline_of(m);
    bool has_started = false;
    for (int i = t->event_count - 1; i >= 0 && t->events[i].at_ms > since_ms; i--) {
        const struct model_event *e = &t->events[i];
        if (e->id == 0 || e->node != node || e->kind > HISTORY_NODE_CRASHED) {
            continue;
        }
        if (has_started || e->kind != HISTORY_NODE_STARTED) {
            return has_started && e->kind == HISTORY_NODE_STOPPED;
        }
        has_started = true;
    }
    return false;
}

/* The controller fences a stopping broker that leads nothing at once, so the metadata shows no
 * controlled shutdown. Only the node's own history tells that stop from a crash, on its return. */
static void excuse_clean_stop(const struct model *m, int32_t node, struct broker_pauses *p)
{
    struct broker_pause *latest = NULL;
    int64_t since_ms = m->first_ms; /* The end of the outage before the latest. */
    for (int64_t i = MAX(0, p->count - PAUSE_MAX_COUNT); i < p->count; i++) {
        if (p->items[i % PAUSE_MAX_COUNT].is_outage) {
            since_ms = latest != NULL ? latest->ended_ms : since_ms;
            latest = &p->items[i % PAUSE_MAX_COUNT];
        }
    }
    if (latest != NULL && !latest->was_planned) {
        latest->was_planned = has_restarted_cleanly(m, node, since_ms);
    }
}

void broker_pauses_update(struct model *draft, struct model_broker *b)
{
    struct broker_pauses *p = broker_pauses_set(draft, b);
    enum broker_step step = broker_status_of(b)->restart_step;
    p->is_planned |= step == BROKER_STEP_STOPPING || planned_outage_find(draft, b->id) != NULL;
    if (!model_broker_responds(draft, b->id)) {
        p->down_since_ms = p->down_since_ms == 0 ? draft->taken_ms : p->down_since_ms;
        p->is_abrupt = p->is_abrupt || (b->alive && step != BROKER_STEP_STARTING);
    } else if (p->down_since_ms != 0) {
        /* A long pause looks like an outage while it lasts, and must not count twice. */
        int64_t began_ms = MAX(p->down_since_ms, summarize(draft, b).last_ended_ms);
        struct broker_pause *outage =
            broker_pauses_add(p, draft->taken_ms, draft->taken_ms - began_ms);
        outage->is_outage = true;
        outage->was_abrupt = p->is_abrupt;
        outage->was_planned = p->is_planned;
        p->down_since_ms = 0;
        p->is_abrupt = false;
    }
    p->is_planned &= p->down_since_ms != 0 || step == BROKER_STEP_STOPPING;
    if (step == BROKER_STEP_CATCHING_UP || step == BROKER_STEP_BACK) {
        excuse_clean_stop(draft, b->id, p);
    }
    broker_status_set(draft, b)->crash_count = count_crashes(p, draft->taken_ms);
    struct summary sum = summarize(draft, b);
    bool is_frequent = sum.is_recent && sum.weighted_ms >= PAUSE_LIMIT_MS;
    bool explains_isr = b->out_of_sync > b->leaderless && sum.longest_ms >= ISR_PAUSE_MS;
    broker_status_set(draft, b)->paused_ms =
        is_frequent || explains_isr ? MIN(sum.total_ms, PAUSE_WINDOW_MS) : 0;
    if (step == BROKER_STEP_BACK && !is_frequent) {
        /* The crash has been told. The new process's first short pause must not bring it back. */
        FOR_EACH_MUTABLE(pause, p->items, MIN(p->count, PAUSE_MAX_COUNT)) {
            pause->was_abrupt = false;
        }
    }
}

static int64_t known_ms_of(const struct model *m, const struct model_broker *b)
{
    int64_t since_ms = broker_pauses_of(b)->known_since_ms;
    return since_ms == 0 ? 0 : m->taken_ms - since_ms;
}

bool broker_pauses_need_samples(const struct model *m, const struct model_broker *b)
{
    struct summary sum = summarize(m, b);
    if (broker_pauses_of(b)->has_started_calmly && sum.weighted_ms < ISR_PAUSE_MS) {
        return false;
    }
    return known_ms_of(m, b) < (sum.is_recent ? PAUSE_WINDOW_MS : PAUSE_QUIET_MS);
}

bool broker_pauses_are_suspicious(const struct model *m, const struct model_broker *b)
{
    struct summary sum = summarize(m, b);
    int64_t known_ms = MAX(known_ms_of(m, b), PAUSE_QUIET_MS);
    /* A broker's own list of pauses has no gaps, unless the broker has been down. */
    bool is_complete = known_ms >= PAUSE_WINDOW_MS || (broker_pauses_of(b)->is_self_reported &&
                                                       sum.weighted_ms < OUTAGE_WEIGHT_MS);
    return !is_complete && sum.is_recent &&
           2 * sum.weighted_ms * PAUSE_WINDOW_MS >= PAUSE_LIMIT_MS * known_ms;
}
