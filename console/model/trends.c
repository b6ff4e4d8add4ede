/* Trails of ends, lags and commits, and what is read off them.
 *
 * Happy path: for every partition and group sampled since the last snapshot, the sample goes into
 * its trails, and rate, trend and time behind are written into the draft; what was not sampled
 * keeps what it had. Failure modes: a log that was cut or made anew (its end goes back: the trails
 * begin again); things that are gone (their trails are dropped after an hour and more). */
#include "console/model/trends.h"

#include <string.h>

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "console/model/time_series.h"

enum {
    RATE_WINDOW_MS = 10000,
    TREND_WINDOW_MS = 30000,
    COPY_WINDOW_MS = 20000,
    TREND_POINTS = 4,
    PROGRESS_WINDOW_MS = 30000,
    PROGRESS_POINTS = 5,
    PROGRESS_MIN_MS = 8000, /* a window shorter than that says nothing about commits */
    SPARK_EVERY_MS = 1000,
    STALE_MS = 90000,
    FORGET_MS = 4000000,
    SWEEP_EVERY = 512,
    ALL_POINTS = 400000
};

enum kind { KIND_MARK, KIND_END, KIND_LAG, KIND_COMMIT, KIND_GROUP_LAG, KIND_GROUP_SUM, KIND_SIZE };

struct entry {
    UT_hash_handle hh;
    struct trail trail;
    char key[];
};

struct history {
    struct entry *entries;
    const struct model *last; /* a reference; NULL before the first */
    int64_t spark_ms;
    uint64_t notes;
};

struct history *history_new(void)
{
    return mem_zalloc(sizeof(struct history));
}

static void drop(struct history *h, struct entry *e)
{
    HASH_DEL(h->entries, e);
    trail_free(&e->trail);
    mem_free(e);
}

void history_free(struct history *h)
{
    if (h == NULL) {
        return;
    }
    struct entry *e;
    struct entry *next;
    HASH_ITER(hh, h->entries, e, next)
    {
        drop(h, e);
    }
    model_unref(h->last);
    mem_free(h);
}

void history_keep(struct history *h, const struct model *m)
{
    const struct model *before = h->last;
    h->last = model_ref(m);
    model_unref(before);
}

/* The trail of (kind, number, number, first, second). When it is not there it is made, or with
 * `made` false NULL. */
static struct trail *find_trail(struct history *h, enum kind kind, int32_t partition,
                                int32_t broker, const char *first, const char *second, bool made)
{
    char key[1024];
    unsigned char tag = (unsigned char)kind;
    size_t first_size = strlen(first) + 1;
    size_t second_size = strlen(second) + 1;
    size_t size = 1 + 2 * sizeof partition + first_size + second_size;
    ASSERT(size <= sizeof key); /* topics have 249 bytes, groups 255 by Kafka's rules; see below */
    memcpy(key, &tag, 1);
    memcpy(key + 1, &partition, sizeof partition);
    memcpy(key + 1 + sizeof partition, &broker, sizeof broker);
    memcpy(key + 1 + 2 * sizeof partition, first, first_size);
    memcpy(key + 1 + 2 * sizeof partition + first_size, second, second_size);
    struct entry *e = NULL;
    HASH_FIND(hh, h->entries, key, size, e);
    if (e == NULL && made) {
        e = mem_zalloc(sizeof *e + size);
        memcpy(e->key, key, size);
        HASH_ADD_KEYPTR(hh, h->entries, e->key, size, e);
    }
    return e == NULL ? NULL : &e->trail;
}

static struct trail *trail_of(struct history *h, enum kind kind, int32_t partition, int32_t broker,
                              const char *first, const char *second)
{
    return find_trail(h, kind, partition, broker, first, second, true);
}

/* However many things there are, their trails take some megabytes. */
static int most_points(const struct history *h)
{
    unsigned count = HASH_COUNT(h->entries);
    int most = count == 0 ? TRAIL_POINTS : (int)(ALL_POINTS / count);
    return most > TRAIL_POINTS ? TRAIL_POINTS : most < TRAIL_MIN_POINTS ? TRAIL_MIN_POINTS : most;
}

/* What the names of a cluster may come to in a key: a broker that sends longer ones is not Kafka.
 */
static bool fits(const char *name)
{
    return strlen(name) < 400;
}

/* A log's end that goes back is another log's. */
static void add_end(struct history *h, struct trail *t, int64_t at_ms, int64_t value)
{
    const struct trail_point *last = trail_last(t);
    if (last != NULL && value < last->value) {
        trail_clear(t);
    }
    trail_add(t, at_ms, value, most_points(h));
}

static enum model_trend trend_of(const struct trail *t, int64_t noise)
{
    if (t->count < TREND_POINTS) {
        return MODEL_STEADY;
    }
    int64_t from = t->points[trail_window(t, TREND_WINDOW_MS, TREND_POINTS)].value;
    int64_t to = t->points[t->count - 1].value;
    int64_t larger = from > to ? from : to;
    int64_t slack = larger / 20;
    slack = model_known(noise) && noise > slack ? noise : slack;
    if (to > from + slack) {
        return MODEL_GROWING;
    }
    return to < from - slack ? MODEL_SHRINKING : MODEL_STEADY;
}

/* ---- partitions ---------------------------------------------------------------------------------
 */

static void note_follower(struct history *h, struct model *draft, const struct model_partition *p,
                          struct model_replica *r, const struct trail *ends)
{
    const struct model_lag lag = model_lag_of(p, r);
    if (!model_known(lag.records) || lag.taken_ms == 0) {
        if (r->pace != NULL) {
            r->pace->lag_ms = MODEL_UNKNOWN;
            r->pace->lag_trend = MODEL_STEADY;
        }
        return;
    }
    struct model_pace *pace = model_set_pace(draft, r);
    struct trail *lags = trail_of(h, KIND_LAG, p->partition, r->broker, p->topic->name, "");
    trail_add(lags, lag.taken_ms, lag.records, most_points(h));
    pace->lag_trend = trend_of(lags, lag.noise);
    int64_t was_ms = trail_time_of(ends, r->end_offset);
    bool asked = model_known(was_ms) && !r->end_is_least;
    int64_t behind_ms = asked ? r->sampled_ms - was_ms : MODEL_UNKNOWN;
    pace->lag_ms = lag.records == 0 || (model_known(behind_ms) && behind_ms < 0) ? 0 : behind_ms;
}

/* How fast what is coming comes. */
static void note_sizes(struct history *h, struct model_partition *p)
{
    for (int i = 0; i < p->replica_count; i++) {
        struct model_replica *r = &p->replicas[i];
        if (r->pace == NULL || r->pace->size_ms == 0) {
            continue;
        }
        if (!r->adding || !model_known(r->size_bytes)) {
            r->pace->size_ms = 0;
            r->pace->size_rate = MODEL_UNKNOWN;
            continue;
        }
        struct trail *sizes = trail_of(h, KIND_SIZE, p->partition, r->broker, p->topic->name, "");
        add_end(h, sizes, r->pace->size_ms, r->size_bytes);
        int64_t milli = trail_rate_milli(sizes, COPY_WINDOW_MS);
        r->pace->size_rate = model_known(milli) ? milli / 1000 : milli;
    }
}

/* Of most partitions of a large cluster nobody wants to know more than how fast they grow, and they
 * are sampled once a minute: for that the sample before will do, which is in the last snapshot.
 * Those that are sampled all the time, or that a group reads (note_offset), have a trail. */
static void note_mark(struct history *h, struct model_partition *p)
{
    const struct model_partition *was =
        h->last == NULL ? NULL : model_find_partition(h->last, p->topic->name, p->partition);
    bool sampled = was != NULL && was->sampled_ms != 0 && model_known(was->high_watermark);
    if (sampled && was->sampled_ms == p->sampled_ms) {
        return; /* it is the sample of the last snapshot still */
    }
    bool often = sampled && p->sampled_ms - was->sampled_ms <= RATE_WINDOW_MS;
    struct trail *marks = find_trail(h, KIND_MARK, p->partition, 0, p->topic->name, "", often);
    struct trail two = {0};
    struct trail *t = marks == NULL ? &two : marks;
    if (t->count == 0 && sampled) {
        add_end(h, t, was->sampled_ms, was->high_watermark);
    }
    add_end(h, t, p->sampled_ms, p->high_watermark);
    p->rate_milli = trail_rate_milli(t, RATE_WINDOW_MS);
    trail_free(&two);
}

static void note_partition(struct history *h, struct model *m, struct model_partition *p)
{
    note_sizes(h, p);
    int64_t since_ms = h->last == NULL ? 0 : h->last->taken_ms;
    struct model_replica *leader = model_find_replica(p, p->leader);
    if (m->taken_ms - p->sampled_ms > STALE_MS) {
        p->rate_milli = MODEL_UNKNOWN;
    } else if (p->sampled_ms >= since_ms && model_known(p->high_watermark)) {
        note_mark(h, p);
    }
    if (leader == NULL || leader->sampled_ms < since_ms || !model_known(leader->end_offset)) {
        return;
    }
    struct trail *ends = trail_of(h, KIND_END, p->partition, 0, p->topic->name, "");
    add_end(h, ends, leader->sampled_ms, leader->end_offset);
    for (int i = 0; i < p->replica_count; i++) {
        if (&p->replicas[i] != leader) {
            note_follower(h, m, p, &p->replicas[i], ends);
        }
    }
}

static void note_topics(struct history *h, struct model *draft)
{
    int64_t sum = MODEL_UNKNOWN;
    for (int i = 0; i < draft->topic_count; i++) {
        struct model_topic *t = &draft->topics[i];
        for (int j = 0; fits(t->name) && j < t->partition_count; j++) {
            note_partition(h, draft, &t->partitions[j]);
            sum = model_sum(sum, t->partitions[j].rate_milli);
        }
    }
    draft->rate_milli = sum;
    if (!model_known(sum) || draft->taken_ms - h->spark_ms < SPARK_EVERY_MS) {
        return;
    }
    if (draft->spark_count == MODEL_SPARK_POINTS) {
        draft->spark_count--;
        memmove(draft->spark, draft->spark + 1, sizeof *draft->spark * (MODEL_SPARK_POINTS - 1));
    }
    draft->spark[draft->spark_count++] = sum;
    h->spark_ms = draft->taken_ms;
}

/* ---- groups -------------------------------------------------------------------------------------
 */

/* The window says: the lag was never nothing, and never less than the sample before. */
static bool grows_throughout(const struct trail *lags, int first)
{
    for (int i = first + 1; i < lags->count; i++) {
        if (lags->points[i].value < lags->points[i - 1].value) {
            return false;
        }
    }
    return lags->points[lags->count - 1].value > lags->points[first].value;
}

static bool was_nothing(const struct trail *lags, int first)
{
    for (int i = first; i < lags->count; i++) {
        if (lags->points[i].value == 0) {
            return true;
        }
    }
    return false;
}

static bool went_back(const struct trail *commits, int first)
{
    for (int i = first + 1; i < commits->count; i++) {
        if (commits->points[i].value < commits->points[i - 1].value) {
            return true;
        }
    }
    return false;
}

/* An end that was read a moment before the commit is smaller, too, but not for long; and that of a
 * partition without a leader may have been. */
static bool is_beyond_end(const struct model_group *g, const struct model_offset *o,
                          const struct trail *commits)
{
    const struct trail_point *last = trail_last(commits);
    if (!model_known(o->end_offset) || o->committed <= o->end_offset ||
        g->offsets_read_ms - o->ends_read_ms > MODEL_SILENT_MS || last == NULL) {
        return false;
    }
    const struct trail_point *first =
        &commits->points[trail_window(commits, PROGRESS_WINDOW_MS, PROGRESS_POINTS)];
    return first->value == o->committed && last->at_ms - first->at_ms >= PROGRESS_MIN_MS;
}

static enum model_progress judge(const struct model_group *g, const struct model_offset *o,
                                 const struct trail *commits, const struct trail *lags)
{
    if (is_beyond_end(g, o, commits)) {
        return MODEL_BEYOND_END;
    }
    if (o->lag == 0 || model_at_marker(o)) {
        return MODEL_KEEPS_UP;
    }
    int first = trail_window(lags, PROGRESS_WINDOW_MS, PROGRESS_POINTS);
    int first_commit = trail_window(commits, PROGRESS_WINDOW_MS, PROGRESS_POINTS);
    int last = lags->count - 1;
    if (lags->count - first < PROGRESS_POINTS || commits->count < PROGRESS_POINTS ||
        lags->points[last].at_ms - lags->points[first].at_ms < PROGRESS_MIN_MS) {
        return MODEL_PROGRESS_UNKNOWN;
    }
    if (went_back(commits, first_commit)) {
        return MODEL_REWOUND;
    }
    if (was_nothing(lags, first)) {
        return MODEL_KEEPS_UP;
    }
    if (commits->points[first_commit].value == o->committed) {
        /* Behind a transaction's marker, which nobody reads, a commit stays one short of the end.
         */
        if (o->lag == 1 && lags->points[first].value == 1) {
            return MODEL_KEEPS_UP;
        }
        bool nobody = o->member < 0 && !model_group_is_rebalancing(g);
        return nobody ? MODEL_STOPPED : MODEL_STALLED;
    }
    if (!grows_throughout(lags, first)) {
        return MODEL_KEEPS_UP;
    }
    /* Nobody has it, and what was committed last is some time ago: they may have left just now. */
    int lately = trail_window(commits, PROGRESS_MIN_MS / 2, 3);
    return o->member < 0 && commits->points[lately].value == o->committed ? MODEL_PROGRESS_UNKNOWN
                                                                          : MODEL_FALLS_BEHIND;
}

static void note_offset(struct history *h, const struct model *m, const struct model_group *g,
                        struct model_offset *o)
{
    if (!model_known(o->committed)) {
        return;
    }
    struct trail *commits = trail_of(h, KIND_COMMIT, o->partition, 0, g->group, o->topic);
    trail_add(commits, g->offsets_read_ms, o->committed, most_points(h));
    o->rate_milli = trail_rate_milli(commits, RATE_WINDOW_MS);
    const struct model_partition *p = model_find_partition(m, o->topic, o->partition);
    if (p == NULL || !model_known(o->lag)) {
        o->lag_ms = MODEL_UNKNOWN;
        o->progress = MODEL_PROGRESS_UNKNOWN;
        return;
    }
    struct trail *lags = trail_of(h, KIND_GROUP_LAG, o->partition, 0, g->group, o->topic);
    struct trail *marks = trail_of(h, KIND_MARK, o->partition, 0, o->topic, "");
    trail_add(lags, g->offsets_read_ms, o->lag, most_points(h));
    int64_t was_ms = trail_time_of(marks, o->committed);
    bool read = o->record_offset == o->committed && model_known(o->record_ms);
    o->lag_ms = o->lag == 0           ? 0
                : model_known(was_ms) ? m->taken_ms - was_ms
                : read                ? m->taken_ms - o->record_ms
                                      : MODEL_UNKNOWN;
    o->lag_ms = o->lag_ms < 0 && model_known(o->lag_ms) ? 0 : o->lag_ms;
    o->lag_read = o->lag != 0 && !model_known(was_ms) && read;
    o->progress = judge(g, o, commits, lags);
}

/* Until nothing is left, by how fast the sum shrank. */
static int64_t eta_of(const struct trail *sums)
{
    if (sums->count < TREND_POINTS) {
        return MODEL_UNKNOWN;
    }
    const struct trail_point *from = &sums->points[trail_window(sums, TREND_WINDOW_MS, 2)];
    const struct trail_point *to = trail_last(sums);
    if (to->value == 0) {
        return 0;
    }
    if (to->value >= from->value) {
        return MODEL_UNKNOWN;
    }
    double per_ms = (double)(from->value - to->value) / (double)(to->at_ms - from->at_ms);
    return (int64_t)((double)to->value / per_ms);
}

static void sum_group(struct history *h, struct model_group *g)
{
    int64_t lag = model_group_lag(g);
    g->rate_milli = g->lag_ms = g->eta_ms = MODEL_UNKNOWN;
    g->lag_trend = MODEL_STEADY;
    g->progress = MODEL_PROGRESS_UNKNOWN;
    for (int i = 0; i < g->offset_count; i++) {
        const struct model_offset *o = &g->offsets[i];
        g->lag_ms = o->lag_ms > g->lag_ms ? o->lag_ms : g->lag_ms;
        g->progress = o->progress > g->progress ? o->progress : g->progress;
        g->rate_milli = model_sum(g->rate_milli, o->rate_milli);
    }
    if (model_known(lag)) {
        struct trail *sums = trail_of(h, KIND_GROUP_SUM, 0, 0, g->group, "");
        trail_add(sums, g->offsets_read_ms, lag, most_points(h));
        g->eta_ms = eta_of(sums);
        g->lag_trend = trend_of(sums, MODEL_UNKNOWN);
    }
}

static void note_groups(struct history *h, struct model *draft)
{
    int64_t since_ms = h->last == NULL ? 0 : h->last->taken_ms;
    for (int i = 0; i < draft->group_count; i++) {
        struct model_group *g = &draft->groups[i];
        bool sampled = g->offsets_state == MODEL_READ && g->offsets_read_ms >= since_ms;
        for (int j = 0; sampled && fits(g->group) && j < g->offset_count; j++) {
            if (fits(g->offsets[j].topic)) {
                note_offset(h, draft, g, &g->offsets[j]);
            }
        }
        if (sampled && fits(g->group)) {
            sum_group(h, g);
        }
    }
}

/* ---- all of it ----------------------------------------------------------------------------------
 */

static void sweep(struct history *h, int64_t now_ms)
{
    struct entry *e;
    struct entry *next;
    HASH_ITER(hh, h->entries, e, next)
    {
        const struct trail_point *last = trail_last(&e->trail);
        if (last == NULL || now_ms - last->at_ms > FORGET_MS) {
            drop(h, e);
        }
    }
}

/* Since when each reason holds, as far as this console has seen. */
static void note_reasons(struct model *draft)
{
    struct model_reason reasons[MODEL_MAX_REASONS];
    bool holds[MODEL_REASON_COUNT] = {false};
    int count = model_reasons(draft, reasons);
    draft->first_ms = draft->first_ms == 0 ? draft->taken_ms : draft->first_ms;
    for (int i = 0; i < count; i++) {
        holds[reasons[i].id] = true;
    }
    for (int id = 0; id < MODEL_REASON_COUNT; id++) {
        int64_t since_ms = draft->since_ms[id] == 0 ? draft->taken_ms : draft->since_ms[id];
        draft->since_ms[id] = holds[id] ? since_ms : 0;
    }
}

void history_note(struct history *h, struct model *draft)
{
    ASSERT(!draft->frozen && draft->derived);
    note_topics(h, draft);
    note_groups(h, draft);
    note_reasons(draft);
    if (h->last != NULL) {
        events_compare(h->last, draft);
    }
    if (++h->notes % SWEEP_EVERY == 0) {
        sweep(h, draft->taken_ms);
    }
}
