#include "console/features/traffic/stored_past.h"

#include "console/core/snapshot/past.h"

static int64_t start_of(const struct past_series *s, int index)
{
    return s->start_ms + (index * s->interval_ms);
}

bool stored_past_is_unusual_pause(const struct model *m, const struct model_topic *t,
                                  int64_t silent_ms)
{
    const struct past_series *recent = past_topic_series(m, t, ACTIVITY_RECORDS_RECENT);
    int written = -1;
    int long_pauses = 0;
    for (int i = 0; i < recent->count; i++) {
        if (past_point(recent, i).amount > 0) {
            long_pauses += written >= 0 && 2 * (i - written - 1) * recent->interval_ms > silent_ms;
            written = i;
        }
    }
    return long_pauses < 2;
}

/* Moves the start of a surge back through the intervals that begin before it, to where the rate
 * was last below half of the surge's. One slow interval is no such point. Returns true if the surge
 * may be older than the series. */
static bool extend_surge(struct surge *surge, const struct past_series *s)
{
    double full = (double)surge->rate_milli * (double)s->interval_ms / 1e6;
    double score = 0;
    double best = 0;
    int64_t records = surge->records;
    int64_t end_ms = surge->since_ms;
    for (int i = s->count - 1; i >= 0; i--) {
        struct past_value value = past_point(s, i);
        if (start_of(s, i) >= end_ms) {
            continue;
        }
        score += MIN((double)value.amount, full) - (full / 2);
        records = model_sum(records, value.amount);
        if (score > best) {
            best = score;
            *surge = (struct surge){start_of(s, i), surge->rate_milli, records};
        } else if (score < best - full) {
            return false;
        }
    }
    return s->count > 0;
}

struct surge stored_past_find_surge(const struct model *m, const struct model_topic *t)
{
    const struct past_series *recent = past_topic_series(m, t, ACTIVITY_RECORDS_RECENT);
    if (recent->count == 0) {
        return (struct surge){};
    }
    int64_t end_ms = start_of(recent, recent->count - 1);
    struct surge surge = {.since_ms = end_ms, .rate_milli = INT64_MAX};
    for (int64_t ms = end_ms - USUAL_MIN_SURGE_MS; ms < end_ms; ms += USUAL_MINUTE_MS) {
        /* A lower bound is enough, so a broker that is down does not end a report. */
        int64_t records = past_sum(recent, ms, ms + USUAL_MINUTE_MS).amount;
        surge.rate_milli = MIN(surge.rate_milli, usual_rate_milli_of(records, USUAL_MINUTE_MS));
    }
    if (surge.rate_milli < USUAL_MIN_SURGE_MILLI / 2) {
        return (struct surge){};
    }
    if (extend_surge(&surge, recent)) {
        (void)extend_surge(&surge, past_topic_series(m, t, ACTIVITY_RECORDS_DAY));
    }
    return surge;
}

bool stored_past_has_details(const struct model *m, const struct model_topic *t)
{
    return past_topic_series(m, t, ACTIVITY_RECORDS_WEEK)->count > 0;
}

/* A pause is stored in the hour in which it ended, so an empty hour stands for a longer one. */
static struct write_window read_window(const struct model *m, const struct model_topic *t,
                                       int64_t from_ms, int64_t until_ms)
{
    const struct past_series *records = past_topic_series(m, t, ACTIVITY_RECORDS_WEEK);
    const struct past_series *pauses = past_topic_series(m, t, ACTIVITY_PAUSE_WEEK);
    struct write_window w = {.is_known = true};
    int64_t first_ms = from_ms - (from_ms - records->start_ms) % records->interval_ms;
    int64_t sum = 0;
    int64_t ms = first_ms;
    for (; ms <= until_ms; ms += records->interval_ms) {
        struct past_value written = past_value_at(records, ms);
        struct past_value pause = past_value_at(pauses, ms);
        bool is_empty = written.is_complete && written.amount == 0;
        int64_t pause_ms = is_empty ? records->interval_ms : pause.amount;
        w.is_known &= written.is_complete && pause.is_complete;
        w.begins_idle |= ms == first_ms && pause_ms >= USUAL_STEADY_PAUSE_MS;
        w.pause_ms = MAX(w.pause_ms, pause_ms);
        sum = model_sum(sum, written.amount);
    }
    w.rate_milli = usual_rate_milli_of(sum, MIN(ms, past_of_topic(m, t)->last_write_ms) - first_ms);
    return w;
}

/* Returns the second longest pause below a limit that is far too long for the rate of its hour. */
static int64_t find_recurring_pause_ms(const struct model *m, const struct model_topic *t,
                                       int64_t limit_ms)
{
    enum { MEAN_GAPS = 30 };
    const struct past_series *records = past_topic_series(m, t, ACTIVITY_RECORDS_WEEK);
    const struct past_series *pauses = past_topic_series(m, t, ACTIVITY_PAUSE_WEEK);
    int64_t longest_ms = 0;
    int64_t second_ms = 0;
    for (int i = 0; i < pauses->count; i++) {
        int64_t pause_ms = past_point(pauses, i).amount;
        int64_t written = past_value_at(records, start_of(pauses, i)).amount;
        if (pause_ms < limit_ms && written > 0 &&
            pause_ms > MEAN_GAPS * pauses->interval_ms / written) {
            second_ms = MAX(second_ms, MIN(longest_ms, pause_ms));
            longest_ms = MAX(longest_ms, pause_ms);
        }
    }
    return second_ms;
}

struct silence_evidence stored_past_read_silence(const struct model *m, const struct model_topic *t,
                                                 int64_t last_write_ms)
{
    struct silence_evidence e = {.last_write_ms = last_write_ms};
    if (!stored_past_has_details(m, t) || past_of_topic(m, t) == nullptr) {
        return e;
    }
    e.windows[0] = read_window(m, t, last_write_ms - USUAL_STEADY_MS, last_write_ms);
    for (int day = 1; day < USUAL_WINDOWS; day++) {
        int64_t at_ms = last_write_ms - (day * USUAL_DAY_MS);
        e.windows[day] = read_window(m, t, at_ms - USUAL_BEFORE_MS, at_ms + USUAL_AFTER_MS);
    }
    e.restart_ms = find_recurring_pause_ms(m, t, USUAL_STEADY_PAUSE_MS);
    e.long_pause_ms = find_recurring_pause_ms(m, t, USUAL_HOUR_MS);
    return e;
}

DEFINE_ORDER(by_descending_value, int64_t, COMPARE(*b, *a));

/* Three minutes at seven times the rate add only 30 % to an hour, but nearly triple an interval of
 * ten minutes. One incident can make up to three such intervals stand out. */
int64_t stored_past_find_short_burst(const struct model *m, const struct model_topic *t,
                                     int64_t since_ms)
{
    enum { APART = 2, INCIDENT_INTERVALS = 3 };
    const struct past_series *day = past_topic_series(m, t, ACTIVITY_RECORDS_DAY);
    int64_t excesses[ACTIVITY_POINTS_MAX];
    int count = 0;
    for (int i = APART; i + APART < day->count && start_of(day, i + APART + 1) <= since_ms; i++) {
        struct past_value earlier = past_point(day, i - APART);
        struct past_value later = past_point(day, i + APART);
        if (earlier.is_complete && later.is_complete) {
            excesses[count++] = past_point(day, i).amount - MAX(earlier.amount, later.amount);
        }
    }
    ARRAY_SORT(excesses, count, by_descending_value);
    return count > INCIDENT_INTERVALS ? MAX(excesses[INCIDENT_INTERVALS], 0) : 0;
}

static int64_t amount_if_complete(struct past_value value)
{
    return value.is_complete ? value.amount : MODEL_UNKNOWN;
}

void stored_past_read_rate(const struct model *m, const struct model_topic *t, int64_t since_ms,
                           struct rate_evidence *out)
{
    const struct past_series *week = past_topic_series(m, t, ACTIVITY_RECORDS_WEEK);
    const struct past_series *day = past_topic_series(m, t, ACTIVITY_RECORDS_DAY);
    const struct past_series *recent = past_topic_series(m, t, ACTIVITY_RECORDS_RECENT);
    const struct topic_past *past = past_of_topic(m, t);
    int64_t span_ms = day->interval_ms;
    int64_t end_ms = since_ms - recent->interval_ms;
    struct past_value before = past_sum(recent, end_ms - span_ms, end_ms);
    before = before.is_complete ? before : past_value_at(day, end_ms - span_ms);
    struct past_value earlier = past_value_at(day, since_ms - USUAL_EARLIER_MS);
    before = earlier.is_complete && earlier.amount < before.amount ? earlier : before;
    *out = (struct rate_evidence){.now_ms = model_now_ms(m),
                                  .since_ms = since_ms,
                                  .before_milli = before.is_complete
                                                      ? usual_rate_milli_of(before.amount, span_ms)
                                                      : MODEL_UNKNOWN,
                                  .start_ms = week->start_ms,
                                  .interval_ms = week->interval_ms};
    out->short_burst_records = stored_past_find_short_burst(m, t, since_ms);
    /* The hours before a topic's first write say nothing about its rate. A broker that is down may
     * have led it all week, even if it has been drained since. */
    bool is_whole = m->past_details != nullptr && m->past_details->silent_broker_count == 0;
    int64_t first_ms = past != nullptr && is_whole ? past->first_write_ms : INT64_MAX;
    for (int i = 0; i < MIN(week->count, USUAL_MAX_INTERVALS) && start_of(week, i + 1) <= since_ms;
         i++) {
        out->records[out->record_count++] =
            start_of(week, i) < first_ms ? MODEL_UNKNOWN : amount_if_complete(past_point(week, i));
    }
}
