/* Keeps time series of offsets, lag and commits, and computes rates and trends from them.
 *
 * Happy path: each polled value is appended to its series, and the rate, trend and time lag are
 * stored in the new cluster snapshot. Partitions and groups that were not polled keep their
 * previous values. A partition has series only once it changes, since most are idle.
 * Failure modes: a series restarts when its log is truncated or recreated. The series of deleted
 * topics and groups expire after about an hour. While the series fill their budget, idle ones
 * expire after STALE_MS, and new objects have no trends. */
#include "console/core/model/rate_and_lag_trends.h"

#include "common/base/hash.h"
#include "common/base/uninitialized.h"
#include "console/base/time_series.h"
#include "console/core/health/broker_slowness.h"
#include "console/core/health/group_judge.h"
#include "console/core/health/group_progress.h"
#include "console/core/health/health.h"
#include "console/core/model/backfill.h"
#include "console/core/model/change_events.h"
#include "console/core/model/derive.h"
#include "console/core/model/observed_activity.h"
#include "console/core/model/uncommitted_fetches.h"
#include "console/core/prediction/leader_traffic.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/lag_history.h"
#include "console/core/snapshot/shared_topics.h"
#include "console/core/snapshot/storage/tiering.h"
#include "console/core/snapshot/throughput.h"
#include "console/core/snapshot/totals.h"

enum {
    TREND_WINDOW_MS = 30000,
    COPY_WINDOW_MS = 20000,
    TREND_POINTS = 4,
    SPARK_EVERY_MS = 900, /* Below a second, so that jitter skips no poll at --interval 1. */
    STALE_MS = 90000,
    SPARKLINE_STEP_MS = 3900, /* A sparkline then covers up to 8.5 minutes. */
    EXPIRY_MS = 4000000,
    SWEEP_EVERY = 512,
    ALL_POINTS = 400000,
    BUDGET_DIVISOR = 2 /* The series may use this part of a snapshot's budget. */
};

enum kind {
    KIND_HIGH_WATERMARK,
    KIND_BYTES_IN,
    KIND_BYTES_OUT,
    KIND_END,
    KIND_LAG,
    KIND_GROUP_SUM,
    KIND_SIZE
};

struct entry {
    UT_hash_handle hh;
    struct time_series series;
    /* For KIND_HIGH_WATERMARK: the log's size, and its high watermark when that size was read. */
    int64_t size_bytes;
    int64_t size_offset;
    int64_t size_ms;
    bool has_sized_window; /* An estimate has covered a whole rate window. */
    char key[];
};

struct trends {
    struct entry *entries;
    const struct model *last; /* A reference to the previous cluster snapshot, or NULL. */
    const struct backfill *backfill; /* Set during trends_update_with_samples(). */
    int64_t began_ms;                /* The first poll, or the first step of the backfill. */
    int64_t spark_ms;
    int64_t rates_since_ms; /* See model.rate_window_ms. */
    int64_t overloads_checked_ms;
    int64_t sparklines_ms;
    struct sparkline_clock sparkline_clock;
    uint64_t update_count;
    size_t bytes;
    size_t max_bytes;
};

struct trends *trends_new(void)
{
    return mem_zalloc(sizeof(struct trends));
}

static size_t entry_bytes(size_t key_bytes)
{
    return sizeof(struct entry) + key_bytes +
           TIME_SERIES_MIN_POINTS * sizeof(struct time_series_point);
}

size_t trends_bytes(const struct trends *h)
{
    return h->bytes;
}

static void drop(struct trends *h, struct entry *e)
{
    h->bytes -= entry_bytes(e->hh.keylen);
    HASH_DEL(h->entries, e);
    time_series_free(&e->series);
    mem_free(e);
}

void trends_free(struct trends *h)
{
    if (h == NULL) {
        return;
    }
    HASH_FOREACH(e, h->entries) {
        drop(h, e);
    }
    model_unref(h->last);
    mem_free(h);
}

void trends_keep_snapshot(struct trends *h, const struct model *m)
{
    const struct model *before = h->last;
    h->last = model_ref(m);
    model_unref(before);
}

/* Finds the time series of one metric for a partition, replica or group. If there is none, creates
 * it if `create` is true and the budget allows it, and otherwise returns NULL. */
static struct time_series *find_series(struct trends *h, enum kind kind, int32_t partition,
                                       int32_t broker, const char *first, const char *second,
                                       bool create)
{
    UNINITIALIZED char key[1024];
    unsigned char tag = (unsigned char)kind;
    size_t first_size = strlen(first) + 1;
    size_t second_size = strlen(second) + 1;
    size_t size = 1 + 2 * sizeof partition + first_size + second_size;
    ASSERT(size <= sizeof key); /* Callers check names with name_fits_key(). */
    memcpy(key, &tag, 1);
    memcpy(key + 1, &partition, sizeof partition);
    memcpy(key + 1 + sizeof partition, &broker, sizeof broker);
    memcpy(key + 1 + 2 * sizeof partition, first, first_size);
    memcpy(key + 1 + 2 * sizeof partition + first_size, second, second_size);
    struct entry *e = HASH_GET(h->entries, key, size);
    if (e == NULL && create && h->bytes < h->max_bytes) {
        h->bytes += entry_bytes(size);
        e = mem_zalloc(sizeof *e + size);
        memcpy(e->key, key, size);
        HASH_ADD_KEYPTR(hh, h->entries, e->key, size, e);
    }
    return e == NULL ? NULL : &e->series;
}

static struct time_series *get_series(struct trends *h, enum kind kind, int32_t partition,
                                      int32_t broker, const char *first, const char *second)
{
    return find_series(h, kind, partition, broker, first, second, true);
}

/* Returns the maximum number of samples to keep in each time series. The more series there are, the
 * lower the limit, which bounds memory use. */
static int point_limit(const struct trends *h)
{
    unsigned count = HASH_COUNT(h->entries);
    int limit = count == 0 ? TIME_SERIES_MAX_POINTS : (int)(ALL_POINTS / count);
    return MAX(MIN(limit, TIME_SERIES_MAX_POINTS), TIME_SERIES_MIN_POINTS);
}

/* Objects whose names are too long for a hash key get no time series. */
static bool name_fits_key(const char *name)
{
    return strlen(name) < 400;
}

/* Appends a sample. A decrease means that the log was truncated or recreated, so the series
 * restarts. */
static void add_monotonic(struct trends *h, struct time_series *t, int64_t at_ms, int64_t value)
{
    const struct time_series_point *last = time_series_last(t);
    if (last != NULL && value < last->value) {
        time_series_clear(t);
    }
    time_series_add(t, at_ms, value, point_limit(h));
}

static enum model_trend trend_of(const struct time_series *t, int64_t noise)
{
    if (t->count < TREND_POINTS) {
        return MODEL_STEADY;
    }
    int64_t from = t->points[time_series_window(t, TREND_WINDOW_MS, TREND_POINTS)].value;
    int64_t to = t->points[t->count - 1].value;
    int64_t larger = MAX(from, to);
    int64_t slack = larger / 20;
    slack = model_known(noise) && noise > slack ? noise : slack;
    if (to - from > slack) {
        return MODEL_GROWING;
    }
    return to < from - slack ? MODEL_SHRINKING : MODEL_STEADY;
}

/* Returns how long ago the follower had all of the leader's records. `ends` may be NULL. */
static int64_t time_lag_of(const struct model_replica *r, const struct time_series *ends)
{
    int64_t was_ms = r->progress->caught_up_ms;
    if (was_ms == 0) {
        bool exact = ends != NULL && !r->end_is_lower_bound;
        was_ms = exact ? time_series_time_of(ends, r->end_offset) : MODEL_UNKNOWN;
    }
    return !model_known(was_ms) ? was_ms : r->sampled_ms > was_ms ? r->sampled_ms - was_ms : 0;
}

static void update_follower(struct trends *h, struct model *draft, const struct model_partition *p,
                            struct model_replica *r, const struct time_series *ends)
{
    const struct model_lag lag = model_lag_of(p, r);
    r->caught_up = lag.records == 0 && lag.taken_ms != 0;
    if (!model_known(lag.records) || lag.taken_ms == 0) {
        if (r->progress != NULL) {
            r->progress->lag_ms = MODEL_UNKNOWN;
            r->progress->lag_trend = MODEL_STEADY;
        }
        return;
    }
    if (r->caught_up && r->progress == NULL) {
        return;
    }
    struct model_replica_progress *progress = model_set_replica_progress(draft, r);
    struct time_series *lags = get_series(h, KIND_LAG, p->partition, r->broker, p->topic->name, "");
    if (lags != NULL) {
        time_series_add(lags, lag.taken_ms, lag.records, point_limit(h));
    }
    progress->lag_trend = lags != NULL ? trend_of(lags, lag.noise) : MODEL_STEADY;
    progress->lag_ms = r->caught_up ? 0 : time_lag_of(r, ends);
    if (r->caught_up && progress->lag_trend == MODEL_STEADY && progress->size_ms == 0 &&
        progress->behind_ms == 0) {
        r->progress = NULL;
    }
}

/* Computes the copy rate of replicas that a reassignment is adding. */
static void update_copy_rates(struct trends *h, struct model_partition *p)
{
    FOR_EACH_MUTABLE(r, p->replicas, p->replica_count) {
        if (r->progress == NULL || r->progress->size_ms == 0) {
            continue;
        }
        if (!r->adding || !model_known(r->size_bytes)) {
            r->progress->size_ms = 0;
            r->progress->size_rate = MODEL_UNKNOWN;
            continue;
        }
        struct time_series *sizes =
            get_series(h, KIND_SIZE, p->partition, r->broker, p->topic->name, "");
        if (sizes == NULL) {
            continue;
        }
        add_monotonic(h, sizes, r->progress->size_ms, r->size_bytes);
        int64_t milli = time_series_rate_milli(sizes, COPY_WINDOW_MS);
        r->progress->size_rate = model_known(milli) ? milli / 1000 : milli;
    }
}

/* Returns the high watermark at `at_ms`, on the line through the two nearest samples. */
static int64_t estimate_watermark(const struct time_series *t, int64_t at_ms)
{
    ASSERT(t->count >= 2);
    const struct time_series_point *to = time_series_last(t);
    while (to - 1 > t->points && to[-1].at_ms >= at_ms) {
        to--;
    }
    double per_ms = (double)(to->value - to[-1].value) / (double)(to->at_ms - to[-1].at_ms);
    return model_from_double(MAX((double)to->value + per_ms * (double)(at_ms - to->at_ms), 0.0));
}

/* Estimates the stored bytes per offset. The growth between two size readings is preferred, because
 * the average over the whole log is too low after compaction. `samples` may be NULL. */
static void update_record_size(const struct trends *h, const struct model *m,
                               struct model_partition *p, struct entry *samples)
{
    const struct model_replica *leader = model_find_replica(p, p->leader);
    const struct model_broker *b = model_find_broker(m, p->leader);
    if (leader == NULL || b == NULL || leader->size_bytes <= 0) {
        return;
    }
    int64_t bytes = leader->size_bytes;
    int64_t offsets = 0;
    if (model_known(tiering_local_start(p)) && p->record_bytes == 0) {
        offsets = p->high_watermark - tiering_local_start(p);
    }
    if (samples != NULL && samples->series.count >= 2 && h->last != NULL &&
        b->dirs_read_ms > h->last->taken_ms) {
        /* Sizes and offsets are read at different moments, seconds apart on a slow broker. */
        int64_t watermark = estimate_watermark(&samples->series, b->dirs_read_ms);
        bool has_grown = samples->size_bytes > 0 && bytes > samples->size_bytes;
        bool ends_window = b->dirs_read_ms - samples->size_ms >= MODEL_RATE_WINDOW_MS;
        bool restarts = ends_window || bytes < samples->size_bytes || samples->size_bytes == 0;
        if (has_grown && (ends_window || !samples->has_sized_window)) {
            samples->has_sized_window = ends_window;
            bytes -= samples->size_bytes;
            offsets = watermark - samples->size_offset;
        }
        if (restarts) {
            samples->size_bytes = leader->size_bytes;
            samples->size_offset = watermark;
            samples->size_ms = b->dirs_read_ms;
        }
    }
    if (offsets > 0 && bytes / offsets < INT32_MAX) {
        p->record_bytes = (int32_t)(bytes / offsets);
    }
}

/* The last two samples of one of a partition's counters, such as its high watermark. */
struct counter {
    enum kind kind;
    int64_t before_ms; /* 0 if the earlier sample is missing or not comparable. */
    int64_t before;
    bool was_idle; /* The rate was 0 at the earlier sample. */
    int64_t value;
};

/* Returns the counter's rate in thousandths per second, and sets *series to its samples or NULL. */
static int64_t update_counter(struct trends *h, const struct model_partition *p, struct counter c,
                              struct time_series **series)
{
    struct time_series temporary = {0};
    *series = find_series(h, c.kind, p->partition, 0, p->topic->name, "", c.before_ms != 0);
    struct time_series *t = *series == NULL ? &temporary : *series;
    if (c.before_ms == 0) {
        time_series_clear(t);
    }
    if (c.before_ms != 0 && c.was_idle) {
        /* Idle samples are not stored. Without one at the start of the window, a single record
         * would count as if it arrived in every poll. */
        int64_t idle_ms = p->sampled_ms - MODEL_RATE_WINDOW_MS;
        idle_ms = MAX(idle_ms, h->began_ms);
        add_monotonic(h, t, MIN(idle_ms, c.before_ms), c.before);
    }
    if (c.before_ms != 0) {
        add_monotonic(h, t, c.before_ms, c.before);
    }
    add_monotonic(h, t, p->sampled_ms, c.value);
    int64_t rate_milli = time_series_rate_milli(t, MODEL_RATE_WINDOW_MS);
    time_series_free(&temporary);
    return rate_milli;
}

static int64_t byte_rate_of(struct trends *h, const struct model_partition *p, struct counter c,
                            int64_t last_rate)
{
    struct time_series *series;
    if (!model_partition_is_reported(p) || !model_known(c.value) || !model_known(c.before)) {
        return MODEL_UNKNOWN;
    }
    if (c.before_ms != 0 && c.value == c.before && last_rate <= 0) {
        return 0;
    }
    c.was_idle = last_rate == 0;
    int64_t rate_milli = update_counter(h, p, c, &series);
    return model_known(rate_milli) ? (rate_milli + 999) / 1000 : rate_milli;
}

/* Returns the leader's log end if it was read together with the high watermark. */
static int64_t reported_end_of(const struct model_partition *p)
{
    const struct model_replica *leader =
        model_partition_is_reported(p) ? model_find_replica(p, p->leader) : NULL;
    return leader == NULL ? MODEL_UNKNOWN : leader->end_offset;
}

static void update_rates(struct trends *h, const struct model *m, struct model_partition *p,
                         const struct model_partition *before)
{
    struct time_series *watermarks = NULL;
    struct time_series *ends;
    struct counter committed = {KIND_HIGH_WATERMARK, before->sampled_ms, before->high_watermark,
                                before->rate_milli == 0, p->high_watermark};
    struct counter written = {KIND_END, before->sampled_ms, reported_end_of(before),
                              before->rate_milli == 0, reported_end_of(p)};
    /* The log end is preferred, because a slow follower holds back the high watermark. */
    bool has_ends = model_known(written.before) && model_known(written.value);
    if (committed.value == committed.before && (!has_ends || written.value == written.before) &&
        before->rate_milli <= 0) {
        p->rate_milli = 0;
    } else {
        p->rate_milli = update_counter(h, p, committed, &watermarks);
        p->rate_milli = has_ends ? update_counter(h, p, written, &ends) : p->rate_milli;
    }
    if (watermarks != NULL) {
        update_record_size(h, m, p, CONTAINER_OF(watermarks, struct entry, series));
    } else if (p->record_bytes == 0 && p->high_watermark > 0) {
        update_record_size(h, m, p, NULL);
    }
    /* Each leader counts its own bytes. If the new leader reported before the metadata named it,
     * the samples still hold the old leader's counters. */
    bool same_leader = model_partition_is_reported(before) && before->reporter == p->reporter;
    int64_t before_ms = same_leader ? before->sampled_ms : 0;
    struct counter in = {KIND_BYTES_IN, before_ms, before->bytes_in, false, p->bytes_in};
    struct counter out = {KIND_BYTES_OUT, before_ms, before->bytes_out, false, p->bytes_out};
    p->bytes_in_per_s = byte_rate_of(h, p, in, before->bytes_in_per_s);
    p->bytes_out_per_s = byte_rate_of(h, p, out, before->bytes_out_per_s);
}

/* Returns the samples of the leader's log end, from which the followers' time lag is estimated.
 * Returns NULL if the leader reports that lag, or if the partition is idle and has none. */
static const struct time_series *update_log_ends(struct trends *h, const struct model_partition *p,
                                                 const struct model_replica *leader,
                                                 const struct model_partition *before)
{
    const struct model_replica *was =
        before == NULL ? NULL : model_find_replica(before, before->leader);
    bool has_history = was != NULL && was->sampled_ms != 0 && model_known(was->end_offset);
    bool moved = has_history && was->end_offset != leader->end_offset;
    if (model_partition_is_reported(p) || p->replica_count == 1 ||
        (!moved && model_worst_lag(p) <= 0)) {
        return NULL;
    }
    struct time_series *ends = get_series(h, KIND_END, p->partition, 0, p->topic->name, "");
    if (ends != NULL && has_history) {
        add_monotonic(h, ends, was->sampled_ms, was->end_offset);
    }
    if (ends != NULL) {
        add_monotonic(h, ends, leader->sampled_ms, leader->end_offset);
    }
    return ends;
}

/* `before` is the partition in the previous snapshot, or NULL. */
static void update_partition(struct trends *h, struct model *m, struct model_partition *p,
                             const struct model_partition *before)
{
    update_copy_rates(h, p);
    if (before != NULL && before->leader != p->leader &&
        (before->rate_milli != 0 || before->bytes_out_per_s > 0)) {
        h->rates_since_ms = m->taken_ms;
    }
    int64_t since_ms = h->last == NULL ? 0 : h->last->taken_ms;
    struct model_replica *leader = model_find_replica(p, p->leader);
    if (m->taken_ms - p->sampled_ms > STALE_MS + m->sweep_ms) {
        p->rate_milli = p->bytes_in_per_s = p->bytes_out_per_s = MODEL_UNKNOWN;
    } else if (before != NULL && before->sampled_ms != 0 && before->sampled_ms != p->sampled_ms &&
               model_known(before->high_watermark) && model_known(p->high_watermark)) {
        update_rates(h, m, p, before);
    }
    if (leader == NULL || leader->sampled_ms < since_ms || !model_known(leader->end_offset)) {
        return;
    }
    const struct time_series *ends = update_log_ends(h, p, leader, before);
    for (int i = 0; i < p->replica_count; i++) {
        if (&p->replicas[i] != leader) {
            update_follower(h, m, p, &p->replicas[i], ends);
        }
    }
}

/* Returns true if update_partition() has no further effect until the partition changes. */
static bool is_idle(const struct model_partition *p, const struct model_partition *before)
{
    bool idle = before != NULL && before->sampled_ms != p->sampled_ms && p->rate_milli == 0 &&
                p->bytes_in_per_s == 0 && p->bytes_out_per_s == 0 &&
                tiering_of(p)->failure.since_ms == 0 && !p->needs_attention &&
                model_known(p->stable_offset) && p->stable_offset == reported_end_of(p);
    FOR_EACH(r, p->replicas, p->replica_count) {
        idle = idle && r->reported && r->in_sync && !r->adding && !r->removing &&
               (r->broker == p->leader || (r->caught_up && r->progress == NULL));
    }
    return idle;
}

/* Gives the partition its rates, and stores those of the steps. Returns the time from which they
 * are known, or INT64_MAX. */
static int64_t backfill_rates(struct trends *h, const struct model *m, struct model_partition *p,
                              struct step_values *rates)
{
    const struct backfill *b = h->backfill;
    const struct past_object *past = recent_samples_find_partition(b->samples, p);
    backfill_clear_values(b, rates);
    if (past == NULL || !name_fits_key(p->topic->name)) {
        return INT64_MAX;
    }
    bool is_idle = MAX(past_values_changed_ms(past->offsets),
                       past_values_changed_ms(past->bytes_out)) <= b->at_ms[0];
    UNINITIALIZED struct past_partition steps[2];
    const struct model_partition *before = NULL;
    for (int i = 0; i < b->step_count; i++) {
        struct past_partition *step = &steps[before == &steps[0].partition];
        if (is_idle && i + 1 < b->step_count) {
            rates->at[i] = 0;
        } else if (backfill_partition(b, p, past, i, step)) {
            if (before != NULL) {
                update_rates(h, m, &step->partition, before);
            }
            rates->at[i] = is_idle ? 0 : step->partition.rate_milli;
            before = &step->partition;
        }
    }
    if (before != NULL) {
        update_rates(h, m, p, before);
    }
    if (!is_idle) {
        backfill_sparkline(b, &p->recent_rates, rates);
    }
    return past_values_since_ms(past->offsets);
}

static void backfill_topics(struct trends *h, struct model *draft)
{
    const struct backfill *b = h->backfill;
    /* The sums of the brokers, and after them that of the cluster. */
    AUTO_FREE struct step_values *led = mem_array((size_t)draft->broker_count + 1, sizeof *led);
    struct step_values *total = &led[draft->broker_count];
    FOR_EACH_MUTABLE(sum, led, draft->broker_count + 1) {
        backfill_clear_values(b, sum);
    }
    int64_t known_ms = b->at_ms[0];
    FOR_EACH_MUTABLE(t, draft->topics, draft->topic_count) {
        UNINITIALIZED struct step_values sum, rates;
        backfill_clear_values(b, &sum);
        FOR_EACH_MUTABLE(p, t->partitions, t->partition_count) {
            const struct model_broker *leader = model_find_broker(draft, p->leader);
            if (leader != NULL) {
                int64_t since_ms = backfill_rates(h, draft, p, &rates);
                known_ms = MAX(known_ms, since_ms);
                backfill_add_values(b, &sum, &rates);
                backfill_add_values(b, &led[leader - draft->brokers], &rates);
            }
        }
        backfill_sparkline(b, &t->recent_rates, &sum);
        backfill_add_values(b, total, &sum);
    }
    for (int i = 0; i < draft->broker_count; i++) {
        backfill_sparkline(b, &draft->brokers[i].recent_rates, &led[i]);
    }
    for (int i = 0; i < b->step_count; i++) {
        draft->spark_ms[i] = b->at_ms[i];
        draft->spark[i] = total->at[i];
        draft->spark_bytes[i] = MODEL_UNKNOWN;
    }
    draft->spark_count = b->step_count;
    h->rates_since_ms = h->overloads_checked_ms = MIN(known_ms, draft->taken_ms);
}

static void update_topics(struct trends *h, struct model *draft)
{
    FOR_EACH_MUTABLE(t, draft->topics, draft->topic_count) {
        if (t->is_idle) {
            continue;
        }
        ASSERT(!model_topic_is_shared(t));
        const struct model_topic *was = h->last == NULL ? NULL : model_find_topic(h->last, t->name);
        LOCAL_ARENA(scratch);
        if (was != NULL && model_topic_is_shared(was)) { /* Rates need its sample times. */
            struct model_topic *copy = arena_dup(&scratch, was, sizeof *was);
            model_copy_partitions(&scratch, h->last, copy);
            was = copy;
        }
        int count = name_fits_key(t->name) ? t->partition_count : 0;
        t->is_idle = count > 0;
        t->idle_not_preferred = 0;
        FOR_EACH_MUTABLE(p, t->partitions, count) {
            const struct model_partition *before =
                was == NULL ? NULL : model_partition_of(was, p->partition);
            update_partition(h, draft, p, before);
            t->is_idle = t->is_idle && is_idle(p, before);
            t->idle_not_preferred += !model_leader_is_preferred(p);
        }
        FOR_EACH_MUTABLE(p, t->partitions, t->is_idle ? count : 0) {
            p->recent_rates = (struct sparkline){0}; /* Snapshots will share the partition. */
        }
    }
    struct model_throughput sum = model_broker_throughput(draft, MODEL_NO_BROKER);
    int64_t rate_milli = value_unmarked(sum.rate_milli);
    int64_t bytes_per_s = value_unmarked(sum.bytes_in);
    draft->rate_milli = rate_milli;
    /* While no broker returns offsets, the graphs get a gap instead of repeating the last rate. */
    int64_t read_ms = draft->parts[MODEL_OFFSETS].read_ms;
    if (read_ms != 0 && draft->taken_ms - read_ms > MODEL_UNRESPONSIVE_MS) {
        rate_milli = bytes_per_s = MODEL_UNKNOWN;
    }
    bool started = draft->spark_count > 0 || model_known(rate_milli);
    if (!started || draft->taken_ms - h->spark_ms < SPARK_EVERY_MS) {
        return;
    }
    if (draft->spark_count == MODEL_SPARK_POINTS) {
        draft->spark_count--;
        memmove(draft->spark, draft->spark + 1, sizeof *draft->spark * (MODEL_SPARK_POINTS - 1));
        memmove(draft->spark_bytes, draft->spark_bytes + 1,
                sizeof *draft->spark_bytes * (MODEL_SPARK_POINTS - 1));
        memmove(draft->spark_ms, draft->spark_ms + 1,
                sizeof *draft->spark_ms * (MODEL_SPARK_POINTS - 1));
    }
    draft->spark_ms[draft->spark_count] = draft->taken_ms;
    draft->spark_bytes[draft->spark_count] = bytes_per_s;
    draft->spark[draft->spark_count++] = rate_milli;
    h->spark_ms = draft->taken_ms;
    lag_history_append(draft);
}

static void update_time_lag(struct trends *h, const struct model *m, struct model_offset *o)
{
    struct time_series *watermarks =
        o->lag > 0 && name_fits_key(o->topic)
            ? find_series(h, KIND_HIGH_WATERMARK, o->partition, 0, o->topic, "", false)
            : NULL;
    int64_t passed_ms =
        watermarks != NULL ? time_series_time_of(watermarks, model_position(o)) : MODEL_UNKNOWN;
    model_set_time_lag(o, passed_ms, m->taken_ms);
}

/* A group's lag rises between commits and drops at each commit. Returns the height of that swing,
 * or 0 if the lag has recently moved in only one direction. */
static int64_t commit_swing(const struct time_series *sums)
{
    int64_t rise = 0;
    int64_t fall = 0;
    for (int i = time_series_window(sums, TREND_WINDOW_MS, TREND_POINTS) + 1; i < sums->count;
         i++) {
        int64_t change = sums->points[i].value - sums->points[i - 1].value;
        rise = MAX(change, rise);
        fall = -change > fall ? -change : fall;
    }
    return rise > 0 && fall > 0 ? model_sum(rise, fall) : 0;
}

/* Returns the group as of the backfill's last step, in `arena`, or NULL. */
static const struct model_group *backfill_lags(struct trends *h, struct model *draft,
                                               struct model_group *g, struct arena *arena)
{
    const struct backfill *b = h->backfill;
    UNINITIALIZED struct step_values lags;
    const struct model_group *previous = backfill_group(b, draft, g, arena, &lags);
    struct time_series *sums = previous != NULL && name_fits_key(g->group)
                                   ? get_series(h, KIND_GROUP_SUM, 0, 0, g->group, "")
                                   : NULL;
    for (int i = 0; sums != NULL && i < b->step_count; i++) {
        if (model_known(lags.at[i]) && b->at_ms[i] >= g->offsets_read_ms - TREND_WINDOW_MS) {
            time_series_add(sums, b->at_ms[i], lags.at[i], point_limit(h));
        }
    }
    return previous;
}

static void update_group(struct trends *h, struct model *draft, struct model_group *g)
{
    const struct model_group *previous =
        h->last == NULL ? NULL : model_find_group(h->last, g->group);
    uncommitted_fetches_update(draft, g, previous);
    LOCAL_ARENA(scratch);
    previous = h->backfill != NULL ? backfill_lags(h, draft, g, &scratch) : previous;
    int64_t lag = model_group_lag(g);
    g->lag_ms = MODEL_UNKNOWN;
    g->lag_trend = MODEL_STEADY;
    const struct model_offset *largest = NULL;
    group_progress_update_positions(g, previous);
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        update_time_lag(h, draft, o);
        if (o->is_unsubscribed) {
            continue;
        }
        g->lag_ms = MAX(o->lag_ms, g->lag_ms);
        largest = largest == NULL || o->lag > largest->lag ? o : largest;
    }
    /* The other partitions say nothing about a backlog that is older than the samples. */
    if (largest != NULL && !model_known(largest->lag_ms)) {
        g->lag_ms = MODEL_UNKNOWN;
    }
    group_progress_update(draft, g, previous);
    g->backlog = totals_group_backlog(g, lag);
    struct time_series *sums = model_known(lag) && name_fits_key(g->group)
                                   ? get_series(h, KIND_GROUP_SUM, 0, 0, g->group, "")
                                   : NULL;
    if (sums != NULL) {
        time_series_add(sums, g->offsets_read_ms, lag, point_limit(h));
        g->lag_trend =
            g->eta_ms > 0 || g->lacks_eta ? MODEL_SHRINKING : trend_of(sums, commit_swing(sums));
    }
    if (g->progress == MODEL_STOPPED) {
        g->lag_trend = group_has_unconsumed_writes(g) ? MODEL_GROWING : MODEL_STEADY;
    }
}

static void update_groups(struct trends *h, struct model *draft)
{
    int64_t since_ms = h->last == NULL ? 0 : h->last->taken_ms;
    FOR_EACH_MUTABLE(g, draft->groups, draft->group_count) {
        observed_activity_update(draft, g, h->last);
        if ((g->offsets_state == MODEL_READ && g->offsets_read_ms >= since_ms) ||
            g->offset_count == 0) {
            update_group(h, draft, g);
        }
    }
}

static void sweep(struct trends *h, int64_t now_ms, int64_t expiry_ms)
{
    HASH_FOREACH(e, h->entries) {
        const struct time_series_point *last = time_series_last(&e->series);
        if (last == NULL || now_ms - last->at_ms > expiry_ms) {
            drop(h, e);
        }
    }
}

static void update_traffic(struct trends *h, struct model *draft)
{
    if (h->last == NULL ? h->backfill == NULL : draft->taken_ms < h->last->taken_ms) {
        h->rates_since_ms = h->overloads_checked_ms = draft->taken_ms;
    }
    int64_t gap_ms =
        h->last == NULL ? 0 : MAX(draft->taken_ms - h->last->taken_ms, draft->sweep_ms);
    bool is_measured = draft->taken_ms - h->rates_since_ms >= MODEL_RATE_WINDOW_MS;
    draft->rate_window_ms = is_measured ? MAX(gap_ms, MODEL_RATE_WINDOW_MS) : 0;
    if (draft->taken_ms - h->overloads_checked_ms >= MODEL_RATE_WINDOW_MS) {
        h->overloads_checked_ms = draft->taken_ms;
        leader_traffic_flag_overloads(draft);
    }
}

/* The `trend` column shows up to the last eight minutes, with a separate scale for each row. That
 * of a group counts the records that have waited for longer than one commit interval. */
static void update_sparklines(struct trends *h, struct model *draft)
{
    if (h->last == NULL || llabs(draft->taken_ms - h->sparklines_ms) < SPARKLINE_STEP_MS) {
        return;
    }
    h->sparklines_ms = draft->taken_ms;
    sparkline_tick(&h->sparkline_clock);
    AUTO_FREE int64_t *led = mem_array((size_t)draft->broker_count + 1, sizeof *led);
    FOR_EACH_MUTABLE(t, draft->topics, draft->topic_count) {
        int64_t sum = t->is_idle ? 0 : MODEL_UNKNOWN;
        FOR_EACH_MUTABLE(p, t->partitions, model_active_count(t)) {
            int64_t rate =
                model_sample_is_stale(draft, p->sampled_ms) ? MODEL_UNKNOWN : p->rate_milli;
            const struct model_broker *b = rate > 0 ? model_find_broker(draft, p->leader) : NULL;
            sparkline_add(&p->recent_rates, &h->sparkline_clock, rate);
            sum = rate < 0 ? sum : model_sum(MAX(sum, 0), rate);
            if (b != NULL) {
                led[b - draft->brokers] = model_sum(led[b - draft->brokers], rate);
            }
        }
        sparkline_add(&t->recent_rates, &h->sparkline_clock, sum);
    }
    FOR_EACH_MUTABLE(b, draft->brokers, draft->broker_count) {
        int64_t rate = led[b - draft->brokers];
        bool is_known =
            b->unresponsive_since_ms == 0 && (rate > 0 || model_known(draft->rate_milli));
        sparkline_add(&b->recent_rates, &h->sparkline_clock, is_known ? rate : MODEL_UNKNOWN);
    }
    FOR_EACH_MUTABLE(g, draft->groups, draft->group_count) {
        bool is_stale = model_sample_is_stale(draft, g->offsets_read_ms);
        sparkline_add(&g->recent_lags, &h->sparkline_clock, is_stale ? MODEL_UNKNOWN : g->backlog);
    }
}

/* Records when the console first saw each current health condition. */
static void update_reasons(struct model *draft)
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

void trends_update(struct trends *h, struct model *draft)
{
    ASSERT(!draft->frozen && draft->derived);
    h->max_bytes = draft->max_bytes / BUDGET_DIVISOR;
    h->began_ms = h->began_ms != 0 ? h->began_ms : draft->first_ms;
    if (h->bytes >= h->max_bytes) {
        sweep(h, draft->taken_ms, STALE_MS);
    }
    update_topics(h, draft);
    update_groups(h, draft);
    group_judge_all(draft);
    broker_status_update(draft, h->last);
    update_traffic(h, draft);
    update_sparklines(h, draft);
    update_reasons(draft);
    if (h->last != NULL) {
        events_compare(h->last, draft);
    }
    if (++h->update_count % SWEEP_EVERY == 0) {
        sweep(h, draft->taken_ms, EXPIRY_MS);
    }
}

void trends_update_with_samples(struct trends *h, struct model *draft,
                                struct recent_samples *samples)
{
    ASSERT(h->last == NULL);
    AUTO_FREE struct backfill *b = mem_alloc(sizeof *b);
    recent_samples_sort(samples);
    backfill_init(b, draft, samples);
    h->backfill = b;
    h->max_bytes = draft->max_bytes / BUDGET_DIVISOR;
    h->began_ms = b->at_ms[0];
    h->spark_ms = h->sparklines_ms = b->at_ms[b->step_count - 1];
    h->sparkline_clock = b->clocks[b->step_count - 1];
    backfill_topics(h, draft);
    backfill_brokers(b, draft);
    trends_update(h, draft);
    h->backfill = NULL;
}
