/* Compares two cluster snapshots and describes the differences as events.
 *
 * Brokers, topics, groups, the quorum, and each partition's leader, ISR and replicas are compared.
 * Partition changes beyond EVENTS_MAX_LISTED of one kind are summarized in a single event, so that
 * a broker restart does not evict all earlier events. */
#include "console/core/model/change_events.h"

#include "console/core/feature.h"
#include "console/core/health/health.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/facts.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/snapshot/timeline.h"

enum change { CHANGE_LEADER, CHANGE_ISR, CHANGE_MOVE, CHANGE_KINDS };

struct comparison {
    const struct model *before;
    struct model *after;
    int added;
    bool has_history;  /* A node reports the changes of brokers, leaders, ISRs and the quorum. */
    bool has_requests; /* Every node reports the requests that changed a topic. */
    int counts[CHANGE_KINDS];
    /* The severity of each summary event: the worst among the changes that it summarizes. */
    enum model_health unlisted_severity[CHANGE_KINDS];
};

void events_add(struct comparison *c, enum model_health severity, const char *object,
                const char *fmt, ...)
{
    struct model *m = c->after;
    char what[256];
    va_list args;
    va_start(args, fmt);
    vsnprintf(what, sizeof what, fmt, args);
    va_end(args);
    if (c->added == MODEL_MAX_EVENTS) {
        return;
    }
    int after = m->event_count - c->added;
    after -= m->event_count == MODEL_MAX_EVENTS; /* When full, evict the oldest event. */
    struct model_event *grown =
        arena_array(&m->arena, (size_t)(c->added + 1 + after), sizeof *grown);
    if (m->event_count > 0) {
        memcpy(grown, m->events, (size_t)c->added * sizeof *grown);
        memcpy(grown + c->added + 1, m->events + c->added, (size_t)after * sizeof *grown);
    }
    grown[c->added++] = (struct model_event){.at_ms = m->taken_ms,
                                             .severity = severity,
                                             .object = arena_strdup(&m->arena, object),
                                             .what = arena_strdup(&m->arena, what)};
    m->event_count = c->added + after;
    m->events = grown;
}

static const char *broker_state(const struct model_broker *b)
{
    return b == NULL ? "absent" : broker_state_label(b);
}

static bool is_in_outage(const struct model_broker *b)
{
    return !b->alive || broker_status_of(b)->restart_step != BROKER_STEP_NONE;
}

static void compare_brokers(struct comparison *c)
{
    FOR_EACH(b, c->after->brokers, c->after->broker_count) {
        const struct model_broker *previous = model_find_broker(c->before, b->id);
        bool is_reported =
            c->has_history && (previous == NULL || is_in_outage(previous) || is_in_outage(b));
        if (!is_reported && strcmp(broker_state(previous), broker_state(b)) != 0) {
            bool is_good = str_equal(broker_state(b), "up") ||
                           broker_status_of(b)->restart_step >= BROKER_STEP_STARTING;
            events_add(c, is_good ? MODEL_HEALTH_OK : MODEL_HEALTH_WARNING,
                       TEXT_FORMAT("broker %d", (int)b->id), "%s -> %s", broker_state(previous),
                       broker_state(b));
        }
    }
    FOR_EACH(previous, c->before->brokers, c->before->broker_count) {
        if (model_find_broker(c->after, previous->id) == NULL) {
            events_add(c, MODEL_HEALTH_WARNING, TEXT_FORMAT("broker %d", (int)previous->id),
                       "%s -> removed", broker_state(previous));
        }
    }
}

/* The other kinds of slowness are states of the broker. */
static void compare_slowness(struct comparison *c, const struct model_broker *b)
{
    const struct model_broker *previous = model_find_broker(c->before, b->id);
    bool is_slow = broker_is_slow(b, SLOW_DISK);
    if (previous != NULL && b->alive && is_slow != broker_is_slow(previous, SLOW_DISK)) {
        events_add(c, is_slow ? MODEL_HEALTH_WARNING : MODEL_HEALTH_OK,
                   TEXT_FORMAT("broker %d", (int)b->id), "disk is %s",
                   is_slow ? "slow" : "no longer slow");
    }
}

/* Most repairs end between two polls, so only the counters reveal them. */
static void compare_damage(struct comparison *c, const struct model_broker *b)
{
    const struct model_broker *previous = model_find_broker(c->before, b->id);
    char *name = TEXT_FORMAT("broker %d", (int)b->id);
    for (int i = 0; i < b->dir_count; i++) {
        const struct model_dir *dir = model_find_dir(previous, b->dirs[i].path);
        const struct dir_integrity *old = dir == NULL ? NULL : dir->integrity;
        const struct dir_integrity *now = b->dirs[i].integrity;
        if (old == NULL || now == NULL) {
            continue;
        }
        const struct {
            const char *label;
            int64_t old_count;
            int64_t new_count;
            enum model_health severity;
        } counters[] = {
            {"damaged ranges found", old->found_count, now->found_count, MODEL_HEALTH_WARNING},
            {"damaged ranges repaired", old->repaired_count, now->repaired_count, MODEL_HEALTH_OK},
            {"damaged ranges skipped", old->skipped_count, now->skipped_count,
             MODEL_HEALTH_WARNING},
            {"derived files rebuilt", old->rebuilt_files, now->rebuilt_files,
             MODEL_HEALTH_WARNING}};
        FOR_EACH(counter, counters, ARRAY_LENGTH(counters)) {
            if (model_known(counter->old_count) && counter->new_count > counter->old_count) {
                events_add(c, counter->severity, name, "%s: %s", counter->label,
                           TEXT_COUNT(counter->new_count - counter->old_count));
            }
        }
    }
}

static char *format_replica_ids(const struct model_partition *p, bool in_sync_only, char out[64])
{
    size_t at = 0;
    out[0] = '\0';
    for (int i = 0; i < p->replica_count && at < 52; i++) {
        if (p->replicas[i].in_sync || !in_sync_only) {
            at += (size_t)snprintf(out + at, 64 - at, "%s%d", at == 0 ? "" : ",",
                                   (int)p->replicas[i].broker);
        }
    }
    return out;
}

static bool same_ids(const struct model_partition *a, const struct model_partition *b,
                     bool in_sync_only)
{
    int in_a = 0;
    int in_b =
        ARRAY_SUM(int, replica, b->replicas, b->replica_count, replica->in_sync || !in_sync_only);
    FOR_EACH(r, a->replicas, a->replica_count) {
        if (r->in_sync || !in_sync_only) {
            const struct model_replica *other = model_find_replica(b, r->broker);
            if (other == NULL || (in_sync_only && !other->in_sync)) {
                return false;
            }
            in_a++;
        }
    }
    return in_a == in_b;
}

static bool should_list(struct comparison *c, enum change kind, enum model_health severity)
{
    if (c->has_history && kind != CHANGE_MOVE) {
        return false;
    }
    if (c->counts[kind]++ < EVENTS_MAX_LISTED) {
        return true;
    }
    c->unlisted_severity[kind] = MAX(severity, c->unlisted_severity[kind]);
    return false;
}

static enum model_health judge_leader(int32_t leader)
{
    return leader == MODEL_NO_BROKER ? MODEL_HEALTH_CRITICAL : MODEL_HEALTH_OK;
}

static void add_leader_event(struct comparison *c, const char *object, int32_t from, int32_t to)
{
    events_add(c, judge_leader(to), object, "leader %s -> %s",
               from == MODEL_NO_BROKER ? "none" : TEXT_NUMBER(from),
               to == MODEL_NO_BROKER ? "none" : TEXT_NUMBER(to));
}

/* Returns true if the partition's leader, replicas and ISR are the same as in the previous poll.
 * This is the common case, and it skips the detailed comparison. */
static bool unchanged(const struct model_partition *previous, const struct model_partition *p)
{
    bool same = previous->leader == p->leader && previous->replica_count == p->replica_count;
    for (int i = 0; same && i < p->replica_count; i++) {
        same = previous->replicas[i].broker == p->replicas[i].broker &&
               previous->replicas[i].in_sync == p->replicas[i].in_sync;
    }
    return same;
}

static void compare_partition(struct comparison *c, const struct model_partition *previous,
                              const struct model_partition *p)
{
    char name[320];
    char from[64];
    char to[64];
    snprintf(name, sizeof name, "%s-%d", p->topic->name, (int)p->partition);
    if (previous->leader != p->leader && should_list(c, CHANGE_LEADER, judge_leader(p->leader))) {
        add_leader_event(c, name, previous->leader, p->leader);
    }
    if (!same_ids(previous, p, false) && should_list(c, CHANGE_MOVE, MODEL_HEALTH_OK)) {
        events_add(c, MODEL_HEALTH_OK, name, "replicas %s -> %s",
                   format_replica_ids(previous, false, from), format_replica_ids(p, false, to));
    }
    bool shrank = model_in_sync_count(p) < model_in_sync_count(previous);
    enum model_health severity = shrank ? MODEL_HEALTH_WARNING : MODEL_HEALTH_OK;
    if (!same_ids(previous, p, true) && should_list(c, CHANGE_ISR, severity)) {
        events_add(c, severity, name, "ISR %s -> %s", format_replica_ids(previous, true, from),
                   format_replica_ids(p, true, to));
    }
}

/* Finds a topic by name. *next is a hint for its index, and is advanced for the following call.
 * Callers look topics up in sorted order, so the hint usually avoids a binary search. */
static const struct model_topic *next_topic(const struct model *m, int *next, const char *name)
{
    const struct model_topic *t = *next < m->topic_count && strcmp(m->topics[*next].name, name) == 0
                                      ? &m->topics[*next]
                                      : model_find_topic(m, name);
    *next = t == NULL ? *next : (int)(t - m->topics) + 1;
    return t;
}

static void add_topic_event(struct comparison *c, const char *topic, const char *what)
{
    if (!c->has_requests) {
        events_add(c, MODEL_HEALTH_OK, topic, "%s", what);
    }
}

static void compare_topics(struct comparison *c)
{
    int next = 0;
    FOR_EACH(t, c->after->topics, c->after->topic_count) {
        const struct model_topic *previous = next_topic(c->before, &next, t->name);
        if (previous == NULL || !uuid_equal(&previous->id, &t->id)) {
            add_topic_event(c, t->name,
                            TEXT_FORMAT("%s with partition count %s",
                                        previous == NULL ? "created" : "recreated",
                                        TEXT_COUNT(t->partition_count)));
            continue;
        }
        if (previous->partition_count != t->partition_count && previous->error == NULL &&
            t->error == NULL) {
            add_topic_event(c, t->name,
                            TEXT_FORMAT("partitions %s -> %s",
                                        TEXT_COUNT(previous->partition_count),
                                        TEXT_COUNT(t->partition_count)));
        }
        FOR_EACH(p, t->partitions, t->partition_count) {
            const struct model_partition *old = model_partition_of(previous, p->partition);
            if (old != NULL && !unchanged(old, p)) {
                compare_partition(c, old, p);
            }
        }
    }
    next = 0;
    for (int i = 0; i < c->before->topic_count; i++) {
        const char *name = c->before->topics[i].name;
        if (next_topic(c->after, &next, name) == NULL) {
            add_topic_event(c, name, "deleted");
        }
    }
}

static void summarize_unlisted(struct comparison *c)
{
    static const char *const labels[CHANGE_KINDS] = {"leader", "ISR", "replicas"};
    for (int i = 0; i < CHANGE_KINDS; i++) {
        if (c->counts[i] > EVENTS_MAX_LISTED) {
            events_add(c, c->unlisted_severity[i], "partitions",
                       "%s more partitions changed their %s",
                       TEXT_COUNT(c->counts[i] - EVENTS_MAX_LISTED), labels[i]);
        }
    }
}

/* Every rebalance passes through several states, so those are no events. A coordinator with a
 * history reports the rebalance itself, with the member that caused it. */
static void compare_members(struct comparison *c, const char *name,
                            const struct model_group *previous, const struct model_group *g)
{
    int from = previous->member_count;
    int to = g->member_count;
    if (previous->members_state != MODEL_READ || g->members_state != MODEL_READ || from == to) {
        return;
    }
    if (to == 0) {
        events_add(c, MODEL_HEALTH_OK, name, "has no members any more (it had %d)", from);
    } else if (!c->has_history) {
        events_add(c, MODEL_HEALTH_OK, name, "members %d -> %d", from, to);
    }
}

static void compare_groups(struct comparison *c)
{
    char name[320];
    FOR_EACH(g, c->after->groups, c->after->group_count) {
        const struct model_group *previous = model_find_group(c->before, g->group);
        snprintf(name, sizeof name, "group %s", g->group);
        if (previous == NULL) {
            if (c->before->parts[MODEL_GROUPS].read_ms != 0) {
                events_add(c, MODEL_HEALTH_OK, name, "appeared");
            }
            continue;
        }
        compare_members(c, name, previous, g);
        enum group_cause cause = group_diagnosis_of(g)->cause;
        if (group_diagnosis_of(previous)->cause != cause && cause != GROUP_CAUSE_MAY_BE_STUCK &&
            model_reason_of_group(MODEL_REASON_GROUP_BEHIND, g)) {
            events_add(c, MODEL_HEALTH_WARNING, name, "%s",
                       cause == GROUP_CAUSE_STUCK ? model_progress_name(g->progress)
                                                  : group_diagnosis_name(cause));
        }
    }
    for (int i = 0; i < c->before->group_count; i++) {
        if (model_find_group(c->after, c->before->groups[i].group) == NULL) {
            snprintf(name, sizeof name, "group %s", c->before->groups[i].group);
            events_add(c, MODEL_HEALTH_OK, name, "deleted");
        }
    }
}

static void compare_quorum(struct comparison *c)
{
    int32_t previous = c->before->quorum.leader;
    if (!c->has_history && c->before->parts[MODEL_QUORUM].read_ms != 0 &&
        previous != c->after->quorum.leader) {
        add_leader_event(c, "quorum", previous, c->after->quorum.leader);
    }
}

void events_compare(const struct model *before, struct model *draft)
{
    ASSERT(before->frozen && !draft->frozen);
    struct comparison c = {.before = before, .after = draft};
    c.has_history = timeline_count_sources(draft, HISTORY_READ) > 0;
    c.has_requests = c.has_history && timeline_count_sources(draft, HISTORY_NOT_OFFERED) == 0;
    if (before->parts[MODEL_CLUSTER].read_ms == 0 || draft->parts[MODEL_CLUSTER].read_ms == 0) {
        return;
    }
    compare_brokers(&c); /* Broker events come first, since they usually cause the others. */
    compare_quorum(&c);
    for (int i = 0; i < draft->broker_count; i++) {
        compare_slowness(&c, &draft->brokers[i]);
        compare_damage(&c, &draft->brokers[i]);
    }
    if (!draft->has_same_layout) {
        compare_topics(&c);
    }
    summarize_unlisted(&c);
    FEATURES_EACH(facts, facts) {
        if (facts->compare != NULL) {
            facts->compare(&c, before, draft);
        }
    }
    compare_groups(&c);
}
