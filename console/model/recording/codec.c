/* One walk for both ways: every field is visited in the same order by the writer and the reader, so
 * that they cannot disagree. The reader trusts nothing: counts are bounded by the bytes that are
 * left and by what an item takes at least. */
#include "console/model/recording/codec.h"

#include <string.h>

#include "common/base/assert.h"

struct walk {
    struct bytes *out; /* NULL: reading */
    const uint8_t *at;
    const uint8_t *end;
    struct model *m; /* being read, or a view of the one being written */
    bool failed;
};

/* ---- values -------------------------------------------------------------------------------------
 */

static bool reading(const struct walk *w)
{
    return w->out == NULL;
}

static void put(struct walk *w, uint64_t value)
{
    enum { MOST = 10 };
    uint8_t *at = bytes_extend(w->out, MOST);
    size_t size = 0;
    do {
        at[size++] = (uint8_t)((value & 0x7f) | (value > 0x7f ? 0x80 : 0));
        value >>= 7;
    } while (value != 0);
    w->out->size -= MOST - size;
}

static uint64_t get(struct walk *w)
{
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && w->at < w->end; shift += 7) {
        uint8_t byte = *w->at++;
        value |= (uint64_t)(byte & 0x7f) << shift;
        if ((byte & 0x80) == 0) {
            return value;
        }
    }
    w->failed = true;
    return 0;
}

static uint64_t fold(int64_t value)
{
    return ((uint64_t)value << 1) ^ (value < 0 ? UINT64_MAX : 0);
}

static int64_t unfold(uint64_t value)
{
    return (int64_t)(value >> 1) ^ -(int64_t)(value & 1);
}

enum { MARKS = 3 };

/* The three marks come first: they are the smallest numbers there are, and the most frequent. */
static void number(struct walk *w, int64_t *value)
{
    if (reading(w)) {
        uint64_t got = get(w);
        *value = got < MARKS ? MODEL_UNKNOWN + (int64_t)got : unfold(got - MARKS);
    } else if (!model_known(*value)) {
        put(w, (uint64_t)(*value - MODEL_UNKNOWN));
    } else {
        uint64_t folded = fold(*value);
        put(w, folded > UINT64_MAX - MARKS ? UINT64_MAX : folded + MARKS);
    }
}

static void small(struct walk *w, int32_t *value)
{
    int64_t wide = *value;
    number(w, &wide);
    w->failed = w->failed || wide < INT32_MIN || wide > INT32_MAX;
    *value = w->failed ? 0 : (int32_t)wide;
}

/* No time and no age is longer, so that differences of them are numbers. */
#define MAX_MS (INT64_C(1) << 52)

static int64_t age_of(const struct walk *w, int64_t at_ms)
{
    int64_t age = 0;
    if (!model_known(at_ms)) {
        return at_ms;
    }
    bool sane =
        !__builtin_sub_overflow(w->m->taken_ms, at_ms, &age) && age <= MAX_MS && age >= -MAX_MS;
    return sane ? age : MODEL_UNKNOWN; /* a broker may say anything */
}

/* A time that may be a mark, as its age; 0 is "never". */
static void moment_or_mark(struct walk *w, int64_t *at_ms)
{
    if (reading(w)) {
        bool never = w->at < w->end && *w->at == 0;
        int64_t age = 0;
        if (never) {
            w->at++;
        } else {
            uint64_t got = get(w) - 1;
            age = got < MARKS ? MODEL_UNKNOWN + (int64_t)got : unfold(got - MARKS);
        }
        w->failed = w->failed || (model_known(age) && (age > MAX_MS || age < -MAX_MS));
        *at_ms = never || w->failed ? 0 : !model_known(age) ? age : w->m->taken_ms - age;
    } else if (*at_ms == 0) {
        put(w, 0);
    } else {
        int64_t age = age_of(w, *at_ms);
        put(w, 1 + (model_known(age) ? fold(age) + MARKS : (uint64_t)(age - MODEL_UNKNOWN)));
    }
}

static void moment(struct walk *w, int64_t *at_ms)
{
    moment_or_mark(w, at_ms);
    w->failed = w->failed || !model_known(*at_ms);
}

static void flag(struct walk *w, bool *value)
{
    if (reading(w)) {
        *value = get(w) != 0;
    } else {
        put(w, *value ? 1 : 0);
    }
}

/* An enum of `limit` values. */
static int choice(struct walk *w, int value, int limit)
{
    if (!reading(w)) {
        put(w, (uint64_t)value);
        return value;
    }
    uint64_t got = get(w);
    w->failed = w->failed || got >= (uint64_t)limit;
    return w->failed ? 0 : (int)got;
}

/* `item_bytes`: what an item takes at least. */
static int count_of(struct walk *w, int count, uint64_t item_bytes)
{
    if (!reading(w)) {
        put(w, (uint64_t)count);
        return count;
    }
    uint64_t got = get(w);
    w->failed = w->failed || got > (uint64_t)(w->end - w->at) / item_bytes;
    return w->failed ? 0 : (int)got;
}

/* NULL is not "". */
static void text(struct walk *w, const char **value)
{
    if (!reading(w)) {
        size_t size = *value == NULL ? 0 : strlen(*value);
        put(w, *value == NULL ? 0 : size + 1);
        bytes_append(w->out, *value == NULL ? "" : *value, size);
        return;
    }
    uint64_t size = get(w);
    *value = NULL;
    if (size == 0 || w->failed) {
        return;
    }
    if (size - 1 > (uint64_t)(w->end - w->at)) {
        w->failed = true;
        return;
    }
    char *copy = arena_alloc(&w->m->arena, (size_t)size);
    memcpy(copy, w->at, (size_t)size - 1);
    copy[size - 1] = '\0';
    w->at += size - 1;
    *value = copy;
}

/* A text that is never NULL in a model. */
static void name(struct walk *w, const char **value)
{
    text(w, value);
    if (reading(w) && *value == NULL) {
        *value = "";
    }
}

static void *array(struct walk *w, void *items, int count, size_t item_bytes)
{
    if (!reading(w)) {
        return items;
    }
    return count == 0 ? NULL : arena_array(&w->m->arena, (size_t)count, item_bytes);
}

/* ---- things -------------------------------------------------------------------------------------
 */

static void broker(struct walk *w, struct model_broker *b)
{
    small(w, &b->id);
    text(w, &b->host);
    small(w, &b->port);
    text(w, &b->rack);
    flag(w, &b->alive);
    flag(w, &b->fenced);
    moment(w, &b->silent_ms);
    number(w, &b->size_bytes);
    number(w, &b->total_bytes);
    number(w, &b->usable_bytes);
    b->dir_count = count_of(w, b->dir_count, 7);
    b->dirs = array(w, b->dirs, b->dir_count, sizeof *b->dirs);
    for (int i = 0; i < b->dir_count && !w->failed; i++) {
        struct model_dir *d = &b->dirs[i];
        name(w, &d->path);
        text(w, &d->error);
        number(w, &d->size_bytes);
        number(w, &d->total_bytes);
        number(w, &d->usable_bytes);
        number(w, &d->replicas);
        number(w, &d->future);
    }
}

static void pace(struct walk *w, struct model_replica *r)
{
    bool known = r->pace != NULL;
    flag(w, &known);
    if (known) {
        struct model_pace *p = reading(w) ? model_set_pace(w->m, r) : r->pace;
        number(w, &p->lag_ms);
        p->lag_trend = (enum model_trend)choice(w, (int)p->lag_trend, MODEL_SHRINKING + 1);
        moment(w, &p->size_ms);
        number(w, &p->size_rate);
    }
}

static void replica(struct walk *w, struct model_replica *r)
{
    small(w, &r->broker);
    flag(w, &r->in_sync);
    flag(w, &r->offline);
    flag(w, &r->adding);
    flag(w, &r->removing);
    flag(w, &r->eligible);
    flag(w, &r->end_is_least);
    number(w, &r->end_offset);
    moment(w, &r->sampled_ms);
    number(w, &r->size_bytes);
    pace(w, r);
}

static void partition(struct walk *w, struct model_partition *p)
{
    small(w, &p->partition);
    small(w, &p->leader);
    number(w, &p->leader_epoch);
    number(w, &p->log_start_offset);
    number(w, &p->high_watermark);
    number(w, &p->stable_offset);
    moment(w, &p->sampled_ms);
    number(w, &p->rate_milli);
    p->replica_count = count_of(w, p->replica_count, 11);
    p->replicas = array(w, p->replicas, p->replica_count, sizeof *p->replicas);
    for (int i = 0; i < p->replica_count && !w->failed; i++) {
        replica(w, &p->replicas[i]);
    }
}

static void topic(struct walk *w, struct model_topic *t)
{
    name(w, &t->name);
    for (size_t i = 0; i < sizeof t->id.bytes; i++) {
        t->id.bytes[i] = (uint8_t)choice(w, t->id.bytes[i], 256);
    }
    flag(w, &t->internal);
    text(w, &t->error);
    flag(w, &t->denied);
    number(w, &t->min_insync);
    flag(w, &t->throttled);
    t->partition_count = count_of(w, t->partition_count, 9);
    t->partitions = array(w, t->partitions, t->partition_count, sizeof *t->partitions);
    for (int i = 0; i < t->partition_count && !w->failed; i++) {
        t->partitions[i].topic = t;
        partition(w, &t->partitions[i]);
    }
}

static void member(struct walk *w, struct model_member *mb)
{
    name(w, &mb->member_id);
    name(w, &mb->client_id);
    name(w, &mb->host);
    mb->partition_count = count_of(w, mb->partition_count, 2);
    mb->partitions = array(w, mb->partitions, mb->partition_count, sizeof *mb->partitions);
    for (int i = 0; i < mb->partition_count && !w->failed; i++) {
        name(w, &mb->partitions[i].topic);
        small(w, &mb->partitions[i].partition);
    }
}

static void offset(struct walk *w, struct model_offset *o, int members)
{
    name(w, &o->topic);
    small(w, &o->partition);
    number(w, &o->committed);
    number(w, &o->end_offset);
    number(w, &o->log_start_offset);
    number(w, &o->stable_offset);
    moment(w, &o->ends_read_ms);
    o->member = choice(w, o->member + 1, members + 1) - 1;
    number(w, &o->rate_milli);
    number(w, &o->lag_ms);
    o->progress = (enum model_progress)choice(w, (int)o->progress, MODEL_BEYOND_END + 1);
    flag(w, &o->lag_read);
    number(w, &o->record_offset);
    number(w, &o->record_ms);
    flag(w, &o->record_marker);
}

static void group(struct walk *w, struct model_group *g)
{
    name(w, &g->group);
    text(w, &g->state);
    text(w, &g->type);
    text(w, &g->protocol);
    small(w, &g->epoch);
    small(w, &g->assigned_epoch);
    small(w, &g->coordinator);
    g->members_state = (enum model_state)choice(w, (int)g->members_state, MODEL_REFUSED + 1);
    g->offsets_state = (enum model_state)choice(w, (int)g->offsets_state, MODEL_REFUSED + 1);
    moment(w, &g->members_read_ms);
    moment(w, &g->offsets_read_ms);
    text(w, &g->error);
    number(w, &g->rate_milli);
    number(w, &g->lag_ms);
    number(w, &g->eta_ms);
    g->lag_trend = (enum model_trend)choice(w, (int)g->lag_trend, MODEL_SHRINKING + 1);
    g->progress = (enum model_progress)choice(w, (int)g->progress, MODEL_BEYOND_END + 1);
    g->member_count = count_of(w, g->member_count, 4);
    g->members = array(w, g->members, g->member_count, sizeof *g->members);
    for (int i = 0; i < g->member_count && !w->failed; i++) {
        member(w, &g->members[i]);
    }
    g->members_behind = choice(w, g->members_behind, g->member_count + 1);
    g->offset_count = count_of(w, g->offset_count, 15);
    g->offsets = array(w, g->offsets, g->offset_count, sizeof *g->offsets);
    for (int i = 0; i < g->offset_count && !w->failed; i++) {
        offset(w, &g->offsets[i], g->member_count);
    }
}

static void quorum(struct walk *w, struct model_quorum *q)
{
    small(w, &q->leader);
    number(w, &q->leader_epoch);
    number(w, &q->high_watermark);
    q->node_count = count_of(w, q->node_count, 5);
    q->nodes = array(w, q->nodes, q->node_count, sizeof *q->nodes);
    for (int i = 0; i < q->node_count && !w->failed; i++) {
        struct model_voter *v = &q->nodes[i];
        small(w, &v->node);
        flag(w, &v->voter);
        number(w, &v->end_offset);
        moment_or_mark(w, &v->last_fetch_ms);
        moment_or_mark(w, &v->last_caught_ms);
    }
}

static void trends(struct walk *w, struct model *m)
{
    number(w, &m->rate_milli);
    m->spark_count = choice(w, m->spark_count, MODEL_SPARK_POINTS + 1);
    for (int i = 0; i < m->spark_count; i++) {
        number(w, &m->spark[i]);
    }
    moment(w, &m->first_ms);
    for (int i = 0; i < MODEL_REASON_COUNT; i++) {
        moment(w, &m->since_ms[i]);
    }
    m->event_count = choice(w, m->event_count, MODEL_MAX_EVENTS + 1);
    m->events = array(w, m->events, m->event_count, sizeof *m->events);
    for (int i = 0; i < m->event_count && !w->failed; i++) {
        struct model_event *e = &m->events[i];
        moment(w, &e->at_ms);
        e->severity = (enum model_verdict)choice(w, (int)e->severity, MODEL_VERDICT_CRITICAL + 1);
        name(w, &e->object);
        name(w, &e->what);
    }
}

static void all(struct walk *w)
{
    struct model *m = w->m;
    number(w, &m->taken_ms);
    w->failed = w->failed || m->taken_ms < 0 || m->taken_ms > MAX_MS;
    text(w, &m->cluster_id);
    /* A part that came with a later version is not in older files. */
    int parts = choice(w, MODEL_PART_COUNT, MODEL_PART_COUNT + 1);
    for (int i = 0; i < parts && !w->failed; i++) {
        struct model_part *p = &m->parts[i];
        p->state = (enum model_state)choice(w, (int)p->state, MODEL_REFUSED + 1);
        moment(w, &p->read_ms);
        text(w, &p->error);
    }
    m->broker_count = count_of(w, m->broker_count, 11);
    m->brokers = array(w, m->brokers, m->broker_count, sizeof *m->brokers);
    for (int i = 0; i < m->broker_count && !w->failed; i++) {
        broker(w, &m->brokers[i]);
    }
    m->topic_count = count_of(w, m->topic_count, 23);
    m->topics = array(w, m->topics, m->topic_count, sizeof *m->topics);
    for (int i = 0; i < m->topic_count && !w->failed; i++) {
        topic(w, &m->topics[i]);
    }
    m->group_count = count_of(w, m->group_count, 17);
    m->groups = array(w, m->groups, m->group_count, sizeof *m->groups);
    for (int i = 0; i < m->group_count && !w->failed; i++) {
        group(w, &m->groups[i]);
    }
    if (!w->failed) {
        quorum(w, &m->quorum);
        trends(w, m);
    }
}

/* ---- both ways ----------------------------------------------------------------------------------
 */

void tape_encode(const struct model *m, struct bytes *out)
{
    ASSERT(m->frozen);
    union {
        const struct model *shared;
        struct model *own;
    } u = {.shared = m}; /* the writer changes nothing: every visit stores what it read */
    struct walk w = {.out = out, .m = u.own};
    all(&w);
    ASSERT(!w.failed);
}

enum err tape_decode(const uint8_t *data, size_t size, const struct model **out)
{
    struct walk w = {.at = data, .end = data + size, .m = model_new()};
    all(&w);
    if (w.failed || w.at != w.end) {
        model_unref(w.m);
        return ERR_CORRUPT;
    }
    model_sort(w.m);
    model_freeze(w.m);
    *out = w.m;
    return ERR_NONE;
}
