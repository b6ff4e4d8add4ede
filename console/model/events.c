/* What differs between two snapshots, in words.
 *
 * Brokers, topics, groups and the quorum by name; partitions by leader, ISR and replicas. A change
 * that befalls many partitions at once is told as one: the third and further of a kind for a topic
 * or a broker are counted, not listed, so that a restart does not push out the hour before. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/assert.h"
#include "console/model/trends.h"

enum { LISTED = 8 }; /* of one kind, in one comparison */

enum change { CHANGE_LEADER, CHANGE_ISR, CHANGE_MOVE, CHANGE_KINDS };

struct comparison {
    const struct model *before;
    struct model *after;
    int added;
    int counts[CHANGE_KINDS];
    enum model_verdict rest[CHANGE_KINDS]; /* the worst of those that are counted only */
};

static void add(struct comparison *c, enum model_verdict severity, const char *object,
                const char *fmt, ...) __attribute__((format(printf, 4, 5)));

static void add(struct comparison *c, enum model_verdict severity, const char *object,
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
    after -= m->event_count == MODEL_MAX_EVENTS; /* the oldest goes */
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

/* ---- brokers ------------------------------------------------------------------------------------
 */

static const char *broker_state(const struct model_broker *b)
{
    return b == NULL ? "not there" : model_broker_state(b);
}

static void compare_brokers(struct comparison *c)
{
    char name[32];
    for (int i = 0; i < c->after->broker_count; i++) {
        const struct model_broker *b = &c->after->brokers[i];
        const struct model_broker *was = model_find_broker(c->before, b->id);
        if (strcmp(broker_state(was), broker_state(b)) != 0) {
            snprintf(name, sizeof name, "broker %d", (int)b->id);
            add(c, b->alive && b->silent_ms == 0 ? MODEL_VERDICT_OK : MODEL_VERDICT_WARNING, name,
                "%s -> %s", broker_state(was), broker_state(b));
        }
    }
    for (int i = 0; i < c->before->broker_count; i++) {
        const struct model_broker *was = &c->before->brokers[i];
        if (model_find_broker(c->after, was->id) == NULL) {
            snprintf(name, sizeof name, "broker %d", (int)was->id);
            add(c, MODEL_VERDICT_WARNING, name, "%s -> gone", broker_state(was));
        }
    }
}

/* ---- partitions ---------------------------------------------------------------------------------
 */

static char *ids(const struct model_partition *p, bool in_sync_only, char out[64])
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
    int in_b = 0;
    for (int i = 0; i < b->replica_count; i++) {
        in_b += b->replicas[i].in_sync || !in_sync_only;
    }
    for (int i = 0; i < a->replica_count; i++) {
        const struct model_replica *r = &a->replicas[i];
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

static bool listed(struct comparison *c, enum change kind, enum model_verdict severity)
{
    if (c->counts[kind]++ < LISTED) {
        return true;
    }
    c->rest[kind] = severity > c->rest[kind] ? severity : c->rest[kind];
    return false;
}

static char *broker_name(int32_t id, char out[16])
{
    if (id == MODEL_NO_BROKER) {
        snprintf(out, 16, "none");
    } else {
        snprintf(out, 16, "%d", (int)id);
    }
    return out;
}

static void compare_leader(struct comparison *c, const struct model_partition *was,
                           const struct model_partition *p, const char *name)
{
    char from[16];
    char to[16];
    enum model_verdict severity =
        p->leader == MODEL_NO_BROKER ? MODEL_VERDICT_CRITICAL : MODEL_VERDICT_OK;
    if (was->leader != p->leader && listed(c, CHANGE_LEADER, severity)) {
        add(c, severity, name, "leader %s -> %s", broker_name(was->leader, from),
            broker_name(p->leader, to));
    }
}

/* As nearly all are, from one snapshot to the next. */
static bool unchanged(const struct model_partition *was, const struct model_partition *p)
{
    bool same = was->leader == p->leader && was->replica_count == p->replica_count;
    for (int i = 0; same && i < p->replica_count; i++) {
        same = was->replicas[i].broker == p->replicas[i].broker &&
               was->replicas[i].in_sync == p->replicas[i].in_sync;
    }
    return same;
}

static void compare_partition(struct comparison *c, const struct model_partition *was,
                              const struct model_partition *p)
{
    char name[320];
    char from[64];
    char to[64];
    snprintf(name, sizeof name, "%s/%d", p->topic->name, (int)p->partition);
    compare_leader(c, was, p, name);
    if (!same_ids(was, p, false) && listed(c, CHANGE_MOVE, MODEL_VERDICT_OK)) {
        add(c, MODEL_VERDICT_OK, name, "replicas %s -> %s", ids(was, false, from),
            ids(p, false, to));
    }
    bool shrank = model_in_sync_count(p) < model_in_sync_count(was);
    enum model_verdict severity = shrank ? MODEL_VERDICT_WARNING : MODEL_VERDICT_OK;
    if (!same_ids(was, p, true) && listed(c, CHANGE_ISR, severity)) {
        add(c, severity, name, "ISR %s -> %s", ids(was, true, from), ids(p, true, to));
    }
}

/* The topic of that name. Both lists are in one order, so that it mostly is the next one. */
static const struct model_topic *next_topic(const struct model *m, int *next, const char *name)
{
    const struct model_topic *t = *next < m->topic_count && strcmp(m->topics[*next].name, name) == 0
                                      ? &m->topics[*next]
                                      : model_find_topic(m, name);
    *next = t == NULL ? *next : (int)(t - m->topics) + 1;
    return t;
}

static void compare_topics(struct comparison *c)
{
    int next = 0;
    for (int i = 0; i < c->after->topic_count; i++) {
        const struct model_topic *t = &c->after->topics[i];
        const struct model_topic *was = next_topic(c->before, &next, t->name);
        if (was == NULL || !uuid_equal(&was->id, &t->id)) {
            add(c, MODEL_VERDICT_OK, t->name,
                was == NULL ? "created, %d partitions" : "deleted and created, %d partitions",
                t->partition_count);
            continue;
        }
        if (was->partition_count != t->partition_count && was->error == NULL && t->error == NULL) {
            add(c, MODEL_VERDICT_OK, t->name, "partitions %d -> %d", was->partition_count,
                t->partition_count);
        }
        for (int j = 0; j < t->partition_count; j++) {
            const struct model_partition *p = &t->partitions[j];
            const struct model_partition *old = model_partition_of(was, p->partition);
            if (old != NULL && !unchanged(old, p)) {
                compare_partition(c, old, p);
            }
        }
    }
    next = 0;
    for (int i = 0; i < c->before->topic_count; i++) {
        const char *name = c->before->topics[i].name;
        if (next_topic(c->after, &next, name) == NULL) {
            add(c, MODEL_VERDICT_OK, name, "deleted");
        }
    }
}

static void count_the_rest(struct comparison *c)
{
    static const char *const words[CHANGE_KINDS] = {"leaders", "ISRs", "replica lists"};
    for (int i = 0; i < CHANGE_KINDS; i++) {
        if (c->counts[i] > LISTED) {
            add(c, c->rest[i], "partitions", "%d more %s changed at the same time",
                c->counts[i] - LISTED, words[i]);
        }
    }
}

/* ---- groups, quorum -----------------------------------------------------------------------------
 */

static bool differ(const char *a, const char *b)
{
    return a != NULL && b != NULL && strcmp(a, b) != 0;
}

static void compare_groups(struct comparison *c)
{
    char name[320];
    for (int i = 0; i < c->after->group_count; i++) {
        const struct model_group *g = &c->after->groups[i];
        const struct model_group *was = model_find_group(c->before, g->group);
        snprintf(name, sizeof name, "group %s", g->group);
        if (was == NULL) {
            if (c->before->parts[MODEL_GROUPS].read_ms != 0) {
                add(c, MODEL_VERDICT_OK, name, "is there");
            }
            continue;
        }
        if (differ(was->state, g->state)) {
            add(c, MODEL_VERDICT_OK, name, "%s -> %s", was->state, g->state);
        }
        if (was->members_state == MODEL_READ && g->members_state == MODEL_READ &&
            was->member_count != g->member_count) {
            add(c, MODEL_VERDICT_OK, name, "members %d -> %d", was->member_count, g->member_count);
        }
        if (was->progress != g->progress && g->progress > MODEL_KEEPS_UP) {
            add(c, MODEL_VERDICT_WARNING, name, "%s", model_progress_name(g->progress));
        }
    }
    for (int i = 0; i < c->before->group_count; i++) {
        if (model_find_group(c->after, c->before->groups[i].group) == NULL) {
            snprintf(name, sizeof name, "group %s", c->before->groups[i].group);
            add(c, MODEL_VERDICT_OK, name, "gone");
        }
    }
}

static void compare_quorum(struct comparison *c)
{
    const struct model_quorum *was = &c->before->quorum;
    const struct model_quorum *q = &c->after->quorum;
    char from[16];
    char to[16];
    if (c->before->parts[MODEL_QUORUM].read_ms != 0 && was->leader != q->leader) {
        add(c, q->leader == MODEL_NO_BROKER ? MODEL_VERDICT_CRITICAL : MODEL_VERDICT_OK, "quorum",
            "leader %s -> %s", broker_name(was->leader, from), broker_name(q->leader, to));
    }
}

void events_compare(const struct model *before, struct model *draft)
{
    ASSERT(before->frozen && !draft->frozen);
    struct comparison c = {.before = before, .after = draft};
    if (before->parts[MODEL_CLUSTER].read_ms == 0 || draft->parts[MODEL_CLUSTER].read_ms == 0) {
        return;
    }
    compare_brokers(&c); /* the cause above what comes of it */
    compare_quorum(&c);
    compare_topics(&c);
    count_the_rest(&c);
    compare_groups(&c);
}
