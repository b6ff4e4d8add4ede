#include "console/features/traffic/usual.h"

#include <math.h>

enum {
    LAST_WEEK = USUAL_WINDOWS - 1,
    MIN_STEADY_DAYS = 4,
    PAUSE_RATIO = 3, /* Of an unusual silence to the longest usual pause. */
    /* Independent writers leave 20 times their mean gap once in 500 million records. */
    MEAN_GAPS = 20
};

/* A deployment that stops a writer before it starts the next one takes up to this long. */
constexpr int64_t RESTART_MS = 2 * USUAL_MINUTE_MS;

DEFINE_ORDER(by_value, int64_t, COMPARE(*a, *b));

/* Sorts the values, of which there is at least one. */
static int64_t find_median(int64_t *values, int count)
{
    ARRAY_SORT(values, count, by_value);
    return values[count / 2];
}

/* Silence. */

static bool is_steady(const struct write_window *w)
{
    return w->is_known && w->pause_ms < USUAL_STEADY_PAUSE_MS && w->rate_milli > 0;
}

/* A job that once ended at about this time may do so again. A shorter pause was an outage. */
static bool ends_within(const struct write_window *w)
{
    return w->is_known && !w->begins_idle && w->pause_ms >= USUAL_HOUR_MS;
}

/* With a week, the same weekday decides, so that a weekend does not hide a fault on Monday. */
static bool usually_continues(const struct write_window *days)
{
    const struct write_window *earlier = days + 1;
    int steady_count = ARRAY_SUM(int, w, earlier, LAST_WEEK, is_steady(w));
    int known_count = ARRAY_SUM(int, w, earlier, LAST_WEEK, w->is_known);
    bool has_ended = ARRAY_ANY(w, earlier, LAST_WEEK, ends_within(w));
    if (!days[LAST_WEEK].is_known) {
        return known_count > 0 && steady_count == known_count;
    }
    return is_steady(&days[LAST_WEEK]) && !has_ended &&
           steady_count >= MIN(known_count, MIN_STEADY_DAYS);
}

/* Returns true from Friday morning to Friday night in some time zone. */
static bool may_begin_weekend(int64_t at_ms)
{
    int64_t since_friday_ms =
        (at_ms - USUAL_DAY_MS) % USUAL_WEEK_MS; /* 1970 began on a Thursday. */
    return since_friday_ms < USUAL_DAY_MS + (USUAL_DAY_MS / 2);
}

/* If a producer often pauses for minutes, a longer pause was chance, and not an outage. */
static int64_t find_long_pause_ms(const struct silence_evidence *evidence)
{
    int64_t longest_ms = evidence->long_pause_ms;
    FOR_EACH(w, evidence->windows, USUAL_WINDOWS) {
        longest_ms = w->pause_ms < USUAL_HOUR_MS ? MAX(longest_ms, w->pause_ms) : longest_ms;
    }
    return longest_ms;
}

struct usual_silence usual_learn_silence(const struct silence_evidence *evidence)
{
    const struct write_window *days = evidence->windows;
    if (!is_steady(&days[0]) || !usually_continues(days)) {
        return (struct usual_silence){};
    }
    bool has_week = days[LAST_WEEK].is_known;
    int64_t pauses_ms[USUAL_WINDOWS] = {};
    int count = 0;
    int64_t pause_ms = 0;
    int64_t lowest_milli = INT64_MAX;
    for (int day = 0; day < USUAL_WINDOWS; day++) {
        if (!is_steady(&days[day])) {
            continue;
        }
        pauses_ms[count++] = days[day].pause_ms;
        if (day == 0 || day == LAST_WEEK || !has_week) {
            pause_ms = MAX(pause_ms, days[day].pause_ms);
            lowest_milli = MIN(lowest_milli, days[day].rate_milli);
        }
    }
    pause_ms = MAX(pause_ms, find_median(pauses_ms, count));
    struct usual_silence usual = {.paused_ms = MAX(PAUSE_RATIO * pause_ms, USUAL_MIN_SILENCE_MS),
                                  .rate_milli = days[0].rate_milli};
    if (has_week || !may_begin_weekend(evidence->last_write_ms)) {
        int64_t chance_ms = INT64_C(1'000'000) * MEAN_GAPS / lowest_milli;
        int64_t restart_ms = MAX(evidence->restart_ms * 3 / 2, RESTART_MS);
        int64_t random_ms =
            pause_ms >= USUAL_MINUTE_MS ? PAUSE_RATIO * find_long_pause_ms(evidence) : 0;
        usual.quiet_ms = MAX(MAX(usual.paused_ms, chance_ms), MAX(restart_ms, random_ms));
    }
    return usual;
}

/* After a day, the silence is what is usual. */
enum traffic_change usual_judge_silence(const struct usual_silence *usual, int64_t last_write_ms,
                                        int64_t observed_ms, int64_t now_ms)
{
    if (usual->paused_ms == 0 || observed_ms < usual->paused_ms ||
        now_ms - last_write_ms >= USUAL_DAY_MS) {
        return TRAFFIC_USUAL;
    }
    return usual->quiet_ms != 0 && observed_ms >= usual->quiet_ms ? TRAFFIC_QUIET : TRAFFIC_PAUSED;
}

/* Surges. */

/* Returns the records of an interval, or MODEL_UNKNOWN. */
static int64_t records_at(const struct rate_evidence *e, int64_t index)
{
    return index >= 0 && index < e->record_count ? e->records[index] : MODEL_UNKNOWN;
}

static int64_t index_at(const struct rate_evidence *e, int64_t at_ms)
{
    return at_ms < e->start_ms ? -1 : (at_ms - e->start_ms) / e->interval_ms;
}

constexpr int64_t NEAR_MS = 40 * USUAL_MINUTE_MS;

/* Returns the records of the busiest interval near a time, or MODEL_UNKNOWN if one is unknown. */
static int64_t find_busiest_near(const struct rate_evidence *e, int64_t at_ms)
{
    int64_t busiest = 0;
    for (int64_t i = index_at(e, at_ms - NEAR_MS); i <= index_at(e, at_ms + NEAR_MS); i++) {
        if (!model_known(records_at(e, i))) {
            return MODEL_UNKNOWN;
        }
        busiest = MAX(busiest, records_at(e, i));
    }
    return busiest;
}

/* If an office opened at 08:20 last week and at 07:35 today, the interval near this time last week
 * is nearly empty. So it is for a job that runs an hour longer than it did then. Returns the
 * records of the busiest known interval around both ends of the surge, a week earlier. */
static int64_t find_busiest_if_shifted(const struct rate_evidence *e)
{
    constexpr int64_t OVERRUN_MS = 3 * USUAL_HOUR_MS;
    int64_t from_ms = MAX(e->since_ms, e->now_ms - OVERRUN_MS) - USUAL_WEEK_MS;
    int64_t last = index_at(e, e->now_ms - USUAL_WEEK_MS + NEAR_MS) + 1;
    int64_t busiest = 0;
    for (int64_t i = index_at(e, from_ms); i <= last; i++) {
        busiest = MAX(busiest, records_at(e, i));
    }
    return busiest;
}

/* Returns the mean of the known intervals in [first, end), or MODEL_UNKNOWN. */
static int64_t find_mean(const struct rate_evidence *e, int first, int end)
{
    double sum = 0;
    int count = 0;
    for (int i = first; i < end; i++) {
        sum += (double)MAX(records_at(e, i), 0);
        count += model_known(records_at(e, i));
    }
    return count == 0 ? MODEL_UNKNOWN : model_from_double(sum / count);
}

/* Returns true if chance does not explain the difference between two counts of records. */
static bool exceeds(double records, double expected, double ratio)
{
    return records > (expected * ratio) + (4 * sqrt(expected)) + 4;
}

/* Returns by how much an interval exceeds those two hours away, or the same time on most days. */
static int64_t find_excess(const struct rate_evidence *e, int index)
{
    int step = (int)MAX(2 * USUAL_HOUR_MS / e->interval_ms, 1);
    int per_day = (int)(USUAL_DAY_MS / e->interval_ms);
    int64_t same_time[USUAL_MAX_INTERVALS];
    int count = 0;
    if (!model_known(e->records[index])) {
        return 0;
    }
    same_time[count++] = e->records[index];
    for (int i = index % per_day; i < e->record_count; i += per_day) {
        if (i != index && model_known(e->records[i])) {
            same_time[count++] = e->records[i];
        }
    }
    int64_t base = find_median(same_time, count) * 3 / 2;
    int64_t earlier = records_at(e, index - step);
    int64_t later = records_at(e, index + step);
    base = model_known(earlier) && model_known(later) ? MIN(base, MAX(earlier, later)) : base;
    return exceeds((double)e->records[index], (double)base, 1.2) ? e->records[index] - base : 0;
}

/* Returns the records of the week's second largest burst, because a single one was an incident. The
 * burst of a weekly job is single too, but it began at this time. */
static int64_t find_usual_burst(const struct rate_evidence *e)
{
    int64_t largest = 0;
    int64_t second = 0;
    int64_t weekly = 0;
    int64_t burst = 0;
    bool is_weekly = false;
    for (int i = 0; i <= e->record_count; i++) {
        int64_t excess = i < e->record_count ? find_excess(e, i) : 0;
        int64_t middle_ms = e->start_ms + (i * e->interval_ms) + (e->interval_ms / 2);
        if (excess > 0) {
            burst += excess;
            is_weekly |= llabs(middle_ms + USUAL_WEEK_MS - e->since_ms) <= 3 * USUAL_HOUR_MS;
        } else {
            second = MAX(second, MIN(largest, burst));
            largest = MAX(largest, burst);
            weekly = is_weekly ? MAX(weekly, burst) : weekly;
            burst = 0;
            is_weekly = false;
        }
    }
    return MAX(second, weekly);
}

/* A job that runs for five minutes in every hour makes no hour stand out. But if the hours have
 * 1,000 records and the minutes between the runs only 100 an hour, the other 900 come in bursts.
 * The same holds for a producer that sends what it could not send during an outage. */
static int64_t find_frequent_burst(const struct rate_evidence *e, int64_t usual_records)
{
    constexpr double BEFORE_MS = 10 * USUAL_MINUTE_MS;
    int64_t lately = find_mean(e, e->record_count - 3, e->record_count);
    double expected = (double)(model_known(lately) ? MIN(lately, usual_records) : usual_records);
    double before = (double)MAX(e->before_milli, 0) * (double)e->interval_ms / 1e6;
    double share = BEFORE_MS / (double)e->interval_ms;
    return exceeds(expected * share, before * share, 1.35) ? model_from_double(expected - before)
                                                           : 0;
}

struct usual_rate usual_learn_rate(const struct rate_evidence *evidence)
{
    const struct rate_evidence *e = evidence;
    int64_t last_week = find_busiest_near(e, e->now_ms - USUAL_WEEK_MS);
    if (!model_known(last_week) ||
        !model_known(find_busiest_near(e, e->since_ms - USUAL_WEEK_MS))) {
        return (struct usual_rate){};
    }
    /* Last week may have had a holiday, or an outage. With two holidays, most days are idle, so the
     * second busiest stands for a working day. */
    int64_t days[LAST_WEEK];
    for (int day = 1; day <= LAST_WEEK; day++) {
        days[day - 1] = MAX(find_busiest_near(e, e->now_ms - (day * USUAL_DAY_MS)), 0);
    }
    ARRAY_SORT(days, LAST_WEEK, by_value);
    int64_t busy_day = days[LAST_WEEK - 2];
    int64_t mean = find_mean(e, 0, e->record_count);
    int64_t usual = last_week > busy_day / 10 ? last_week : MAX(busy_day, mean);
    int64_t limit = MAX(USUAL_SURGE_RATIO * usual, 2 * MAX(busy_day, find_busiest_if_shifted(e)));
    int64_t burst = MAX(find_usual_burst(e), find_frequent_burst(e, usual));
    return (struct usual_rate){
        .rate_milli = MAX(usual_rate_milli_of(usual, e->interval_ms), 1),
        .surge_milli = MAX(usual_rate_milli_of(limit, e->interval_ms), USUAL_MIN_SURGE_MILLI),
        .burst_records = 3 * MAX(burst, e->short_burst_records)};
}

bool usual_is_surge(const struct usual_rate *usual, const struct surge *surge, bool is_reported,
                    int64_t now_ms)
{
    int64_t limit_milli = is_reported ? usual->surge_milli / 3 * 2 : usual->surge_milli;
    /* The stored day begins a little less than a day ago. */
    return usual->surge_milli != 0 && surge->rate_milli >= limit_milli &&
           (is_reported || surge->records > usual->burst_records) &&
           now_ms - surge->since_ms < USUAL_DAY_MS - USUAL_HOUR_MS;
}

/* Moves. */

static int64_t span_rate_milli(const struct write_span *span)
{
    return MAX(usual_rate_milli_of(span->records, span->last_ms - span->first_ms), 1);
}

/* A nightly job also stops writing to one topic, and then writes its report to another. So the
 * first topic's silence must be unusual, or the brokers must have seen a whole day of the writer's
 * records. A writer that fills a second topic beside the first has begun both together. */
bool usual_is_move(const struct move_evidence *evidence)
{
    constexpr int64_t MAX_OVERLAP_MS = 30 * USUAL_MINUTE_MS; /* A rolling deployment. */
    constexpr int64_t MAX_DELAY_MS = 5 * USUAL_MINUTE_MS;
    constexpr int64_t TOGETHER_MS = 5000;
    constexpr int64_t RATE_RATIO = 10;
    const struct write_span *from = &evidence->from;
    const struct write_span *to = &evidence->to;
    int64_t silent_ms = evidence->now_ms - from->last_ms;
    if (to->first_ms < MAX(from->last_ms - MAX_OVERLAP_MS, from->first_ms + TOGETHER_MS) ||
        to->first_ms > from->last_ms + MAX_DELAY_MS ||
        to->last_ms < MAX(from->last_ms, to->first_ms) + USUAL_MINUTE_MS ||
        evidence->now_ms - to->last_ms > USUAL_STEADY_PAUSE_MS || silent_ms >= USUAL_DAY_MS) {
        return false;
    }
    int64_t from_milli = span_rate_milli(from);
    int64_t to_milli = span_rate_milli(to);
    bool was_steady =
        evidence->change == TRAFFIC_PAUSED ||
        from->last_ms - MAX(from->first_ms, evidence->steady_since_ms) >= USUAL_DAY_MS;
    return evidence->change == TRAFFIC_QUIET ||
           (was_steady &&
            silent_ms >= MAX(RESTART_MS, INT64_C(1'000'000) * MEAN_GAPS / from_milli) &&
            to_milli / RATE_RATIO <= from_milli && from_milli / RATE_RATIO <= to_milli);
}
