#include "console/core/text/harms.h"

#include "common/base/uninitialized.h"
#include "console/core/health/blocked_writes.h"
#include "console/core/health/client_failures.h"
#include "console/core/health/group_outage.h"
#include "console/core/health/health_conditions.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/cluster_series.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/commit_history.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/snapshot/groups/group_type.h"

enum {
    /* A harm can be noticed before its cause: a broker is fenced only when its session has expired.
     */
    DETECTION_MS = 30000,
    MIN_HARMFUL_LATENCY_US = 50000,
    MIN_HARMFUL_LOOP_DELAY_MS = 10,
    /* A group waits for its commits if it commits within this many times a write's latency. */
    COMMIT_WAIT_RATIO = 5
};

/* What a cause means for the partitions on its brokers. */
enum effect { EFFECT_NONE, EFFECT_DELAY, EFFECT_OUTAGE };

struct root {
    const struct model *model;
    const struct model_cause *cause;
    enum effect effect;
    int64_t began_ms; /* 0 if it began at an unknown time before the console started. */
    int64_t delay_ms; /* For EFFECT_DELAY, the worst measurement of its brokers. */
};

static enum effect effect_of(const struct model_cause *c)
{
    switch ((int)c->reason) {
    case MODEL_REASON_SLOW_BROKER:
    case MODEL_REASON_SLOW_DISK:
    case MODEL_REASON_SLOW_FOLLOWER:
    case MODEL_REASON_LOOP_FULL:
        return EFFECT_DELAY;
    case MODEL_REASON_DIR_FULL:
        return EFFECT_NONE;
    default:
        return health_condition_of(c->reason)->is_symptom && c->severity > MODEL_HEALTH_OK
                   ? EFFECT_OUTAGE
                   : EFFECT_NONE;
    }
}

static bool names_broker(const struct root *root, int32_t id)
{
    return cause_names(root->cause, CAUSE_BROKER, "", id);
}

static struct root root_of(const struct model *m, const struct model_cause *c,
                           const struct series_rise *latency)
{
    struct root root = {m, c, effect_of(c), c->since_ms > m->first_ms ? c->since_ms : 0, 0};
    FOR_EACH(b, m->brokers, root.effect == EFFECT_DELAY ? m->broker_count : 0) {
        const struct broker_status *s = broker_status_of(b);
        FOR_EACH(slowness, s->slowness, names_broker(&root, b->id) ? SLOWNESS_KINDS : 0) {
            root.delay_ms = MAX(root.delay_ms, slowness->is_reported ? slowness->worst_ms : 0);
        }
        if (c->reason == MODEL_REASON_LOOP_FULL && names_broker(&root, b->id)) {
            root.delay_ms = MAX(root.delay_ms, s->p99_us[LATENCY_LOOP] / 1000);
        }
    }
    /* A full loop may still answer promptly, and then does not explain why a client is slow. */
    if (c->reason == MODEL_REASON_LOOP_FULL && root.delay_ms < MIN_HARMFUL_LOOP_DELAY_MS) {
        root.effect = EFFECT_NONE;
    }
    /* The brokers' own series date a slowness that the console did not see begin. */
    if (root.effect == EFFECT_DELAY && root.began_ms == 0) {
        root.began_ms = latency->since_ms;
    }
    return root;
}

/* Returns true if a problem began more than 30 seconds before the cause, which then cannot explain
 * it. `at_ms` is 0 if it is unknown. */
static bool precedes(int64_t at_ms, const struct root *root)
{
    return at_ms > 0 && at_ms < root->began_ms - DETECTION_MS;
}

/* Returns true if a write to `p`, which may be NULL, waits for one of the cause's brokers, or lacks
 * its replica. */
static bool depends_on(const struct root *root, const struct model_partition *p)
{
    return p != NULL && ARRAY_ANY(r, p->replicas, p->replica_count,
                                  names_broker(root, r->broker) &&
                                      (r->in_sync || root->effect == EFFECT_OUTAGE));
}

static bool leads_dependent_partition(const struct root *root, int32_t leader,
                                      const struct model_topic *t)
{
    return ARRAY_ANY(p, t->partitions, t->partition_count,
                     (p->leader == leader || p->leader == MODEL_NO_BROKER) && depends_on(root, p));
}

/* The evidence for each kind of harm. */

static bool explains_outage(const struct root *root, UNUSED const struct model_cause *harm)
{
    const struct model *m = root->model;
    FOR_EACH(g, m->groups, root->effect != EFFECT_NONE ? m->group_count : 0) {
        if (!g->in_outage || g->muted) {
            continue;
        }
        const struct model_partition *p = group_find_blocking_partition(m, g);
        const struct model_broker *blocked = p != NULL ? blocked_writes_find_broker(m, p) : NULL;
        if (blocked != NULL && names_broker(root, blocked->id)) {
            return true;
        }
        bool has_brokers =
            ARRAY_ANY(o, root->cause->objects, root->cause->object_count, o->kind == CAUSE_BROKER);
        if (p == NULL ? names_broker(root, g->coordinator)
            : has_brokers
                ? ARRAY_ANY(r, p->replicas, p->replica_count,
                            names_broker(root, r->broker) &&
                                (!r->in_sync || r->offline || !model_broker_responds(m, r->broker)))
                : model_partition_fault(p) >= MODEL_UNDER_MIN_ISR) {
            return true;
        }
    }
    return false;
}

static bool explains_failed_writes(const struct root *root, const struct model_cause *harm)
{
    const struct model *m = root->model;
    const struct model_client_failure *f = client_failures_worst(m, harm->reason);
    if (f == NULL || f->object == NULL || root->effect == EFFECT_NONE ||
        precedes(f->first_ms, root) ||
        (f->kind != CLIENT_FAILURE_TIMED_OUT_WRITE && f->kind != CLIENT_FAILURE_FAILED_WRITE)) {
        return false;
    }
    const struct model_topic *t = model_find_topic(m, f->object);
    return t != NULL && leads_dependent_partition(root, f->broker, t);
}

/* A consumer reads from the leader alone, so a slow follower or disk delays it only through its
 * writes. Every acknowledgement of a share group is one. A consumer that commits every five seconds
 * is not slowed down by a commit of 400 ms, but one that commits every 600 ms is. */
static bool delays_partition(const struct root *root, const struct model_group *g,
                             const struct model_offset *o)
{
    const struct model *m = root->model;
    const struct model_partition *p = model_find_partition(m, o->topic, o->partition);
    if (p != NULL && root->cause->reason == MODEL_REASON_SLOW_BROKER &&
        names_broker(root, p->leader)) {
        return true;
    }
    if (group_type_of(g)->has_share_state) {
        return depends_on(root, model_share_state_partition(m, g, p));
    }
    return o->commit_interval_ms > 0 &&
           o->commit_interval_ms <= root->delay_ms * COMMIT_WAIT_RATIO &&
           depends_on(root, model_coordinator_partition(m, "__consumer_offsets", g->group));
}

/* A group falls behind after it last caught up, and before its oldest unread record is written. */
static bool fell_behind_earlier(const struct root *root, const struct model_offset *o)
{
    return (o->history != NULL && precedes(o->history->caught_up_ms, root)) ||
           (model_known(o->lag_ms) && precedes(model_now_ms(root->model) - o->lag_ms, root));
}

static bool explains_group(const struct root *root, const struct model_cause *harm)
{
    const struct model_group *g =
        harm->group == NULL ? NULL : model_find_group(root->model, harm->group);
    if (g == NULL) {
        return false;
    }
    const struct cause_subject *subject = &root->cause->subject;
    if (subject->name != NULL) {
        return g->manager != NULL && str_equal(g->manager->kind, subject->view) &&
               str_equal(g->manager_name, subject->name);
    }
    const struct model_offset *o = group_diagnosis_offset(g);
    if (o == NULL) {
        return false;
    }
    if (root->cause->reason == MODEL_REASON_HANGING) {
        return o->progress == MODEL_BLOCKED && model_backlog_of(o)->hanging &&
               cause_names(root->cause, CAUSE_PARTITION, o->topic, o->partition);
    }
    return root->effect == EFFECT_DELAY && group_diagnosis_blames_speed(g) &&
           !fell_behind_earlier(root, o) && delays_partition(root, g, o);
}

static bool explains_withheld_leaders(const struct root *root, const struct model_cause *harm)
{
    return root->effect != EFFECT_NONE && harm->object_count > 0 &&
           names_broker(root, (int32_t)harm->objects[0].number);
}

/* In the order in which the harms are shown. */
static const struct {
    enum model_reason_id reason;
    bool (*explains)(const struct root *root, const struct model_cause *harm);
} kinds[] = {
    {MODEL_REASON_WRITES_FAIL, explains_failed_writes},
    {MODEL_REASON_WRITES_TIME_OUT, explains_failed_writes},
    {MODEL_REASON_GROUP_OUTAGE, explains_outage},
    {MODEL_REASON_GROUP_BEHIND, explains_group},
    {MODEL_REASON_RECENT_FAILURES, explains_failed_writes},
    {MODEL_REASON_NOT_PREFERRED, explains_withheld_leaders},
};

/* Describes the latency of the writes that wait for the cause's brokers, if it is harmful. */
static bool describe_latency(const struct root *root, const struct series_rise *rise,
                             struct model_cause *out)
{
    const struct model *m = root->model;
    int64_t latency_us = 0;
    FOR_EACH(b, m->brokers, root->effect == EFFECT_DELAY ? m->broker_count : 0) {
        int64_t p99_us = broker_status_of(b)->p99_us[LATENCY_PRODUCE];
        if (p99_us > latency_us && model_broker_responds(m, b->id) &&
            ARRAY_ANY(t, m->topics, m->topic_count,
                      !t->is_idle && leads_dependent_partition(root, b->id, t))) {
            latency_us = p99_us;
        }
    }
    /* Without a past to compare it with, the latency must be about that of the slow broker. */
    bool has_risen = rise->since_ms != 0 ? !precedes(rise->since_ms, root)
                                         : latency_us / 1000 >= root->delay_ms / 2;
    if (latency_us < MIN_HARMFUL_LATENCY_US || !has_risen) {
        return false;
    }
    *out = (struct model_cause){.reason = root->cause->reason, .since_ms = rise->since_ms};
    text_add(out->what, "writes take up to %s", broker_latency_text(latency_us, TEXT_BUFFER));
    if (rise->since_ms != 0) {
        text_add(out->what, ", usually %s", broker_latency_text(rise->usual, TEXT_BUFFER));
    }
    return true;
}

/* Makes the last of `lines` a harm of the one at `root_index`. */
static void attach_last(const struct model *m, struct model_cause *lines, int count, int root_index)
{
    struct model_cause *harm = &lines[count - 1];
    const struct model_group *g =
        harm->reason == MODEL_REASON_GROUP_BEHIND ? model_find_group(m, harm->group) : NULL;
    harm->cause_distance = count - 1 - root_index;
    harm->severity = lines[root_index].severity;
    harm->remedy[0] = '\0';
    harm->action = (struct advice_action){0};
    if (g != NULL && group_diagnosis_blames_speed(g)) { /* Its consumers are not at fault. */
        harm->diagnosis = group_diagnosis_name(GROUP_CAUSE_FALLS_BEHIND);
        text_format(harm->what, "group %s is falling behind", g->group);
        group_diagnosis_disable_commands(harm->what);
    } else if (harm->reason == MODEL_REASON_WRITES_TIME_OUT) {
        client_failure_describe_harm(client_failures_worst(m, harm->reason), harm);
    }
}

/* Sets roots[i] to the index of the first cause that explains causes[i], or to -1. */
static void find_roots(const struct model *m, const struct model_cause *causes, int count,
                       const struct series_rise *latency, int *roots)
{
    for (int i = 0; i < count; i++) {
        roots[i] = -1;
    }
    for (int r = 0; r < count; r++) {
        struct root root = root_of(m, &causes[r], latency);
        FOR_EACH(kind, kinds, ARRAY_LENGTH(kinds)) {
            for (int i = 0; i < count; i++) {
                if (roots[i] < 0 && causes[i].reason == kind->reason &&
                    kind->explains(&root, &causes[i])) {
                    roots[i] = r;
                }
            }
        }
    }
}

int harms_arrange(const struct model *m, struct model_cause causes[MODEL_MAX_CAUSES], int count)
{
    ASSERT(count >= 0 && count <= MODEL_MAX_CAUSES);
    if (count == 0) {
        return 0;
    }
    struct series_rise latency = {0};
    if (ARRAY_ANY(c, causes, count, effect_of(c) == EFFECT_DELAY)) {
        latency = cluster_series_find_rise(m, SERIES_PRODUCE_LATENCY);
    }
    UNINITIALIZED int roots[MODEL_MAX_CAUSES];
    AUTO_FREE struct model_cause *flat = mem_array((size_t)count, sizeof *flat);
    memcpy(flat, causes, (size_t)count * sizeof *flat);
    find_roots(m, flat, count, &latency, roots);
    bool may_add_latency = count < MODEL_MAX_CAUSES;
    int placed = 0;
    for (int r = 0; r < count; r++) {
        if (roots[r] >= 0) {
            ASSERT(roots[roots[r]] < 0); /* No kind of harm has harms. */
            continue;
        }
        int root_index = placed;
        struct root root = root_of(m, &flat[r], &latency);
        causes[placed++] = flat[r];
        if (may_add_latency && describe_latency(&root, &latency, &causes[placed])) {
            may_add_latency = false;
            attach_last(m, causes, ++placed, root_index);
        }
        FOR_EACH(kind, kinds, ARRAY_LENGTH(kinds)) {
            for (int i = 0; i < count; i++) {
                if (roots[i] == r && flat[i].reason == kind->reason) {
                    causes[placed] = flat[i];
                    attach_last(m, causes, ++placed, root_index);
                }
            }
        }
    }
    return placed;
}

const char *harms_glyph(const struct model_cause *next)
{
    return glyph(next != NULL && next->cause_distance > 0 ? GLYPH_BRANCH : GLYPH_LAST_BRANCH);
}
