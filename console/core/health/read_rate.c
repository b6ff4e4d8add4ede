#include "console/core/health/read_rate.h"

#include <math.h>

#include "console/core/snapshot/model.h"

enum {
    BATCH_RECORDS = 500, /* The default of max.poll.records. */
    /* One commit is kept of each such period, so that frequent commits cover enough time. */
    PERIOD_MS = 4000,
    /* A batch hardly matters in a series that covers both of these. */
    ENOUGH_RECORDS = 10 * BATCH_RECORDS,
    ENOUGH_MS = 30000,
    /* Commits are evenly spaced if their times fit a constant rate to within this. */
    JITTER_MS = 500,
    LONGEST_WAIT_MS = 45000, /* A verdict waits no longer for closer bounds. */
    MAX_PAIRS = COMMIT_SERIES_MAX * (COMMIT_SERIES_MAX - 1) / 2
};

void read_rate_add_commit(struct commit_series *series, int64_t at_ms, int64_t offset)
{
    ASSERT(series->count == 0 || at_ms > series->commits[0].at_ms);
    if (series->count == 0 || at_ms / PERIOD_MS != series->commits[0].at_ms / PERIOD_MS) {
        series->count = MIN(series->count + 1, COMMIT_SERIES_MAX);
        memmove(series->commits + 1, series->commits,
                (size_t)(series->count - 1) * sizeof *series->commits);
    }
    series->commits[0] = (struct timed_offset){at_ms, offset};
}

void read_rate_add_partition(struct commit_series *sum, const struct commit_series *partition)
{
    if (partition->count == 0) {
        return;
    }
    bool is_longer = partition->count > sum->count;
    const struct commit_series *longer = is_longer ? partition : sum;
    const struct commit_series *shorter = is_longer ? sum : partition;
    struct commit_series total = *longer;
    for (int i = 0; shorter->count > 0 && i < total.count; i++) {
        int64_t offset = shorter->commits[MIN(i, shorter->count - 1)].offset;
        total.commits[i].offset = model_sum(total.commits[i].offset, offset);
    }
    *sum = total;
}

DEFINE_ORDER(by_value, double, COMPARE(*a, *b));

/* Sorts the values. */
static double find_median(double *values, int count)
{
    ASSERT(count > 0);
    ARRAY_SORT(values, count, by_value);
    return (values[(count - 1) / 2] + values[count / 2]) / 2;
}

static bool covers_enough(const struct timed_offset *latest, const struct timed_offset *oldest)
{
    return latest->at_ms - oldest->at_ms >= ENOUGH_MS &&
           latest->offset - oldest->offset >= ENOUGH_RECORDS;
}

/* The difference between two commits. */
struct pair {
    double records;
    double span_ms;
};

/* Returns the number of pairs. Omits the commits that would only delay the news of a changed rate.
 */
static int list_pairs(const struct commit_series *series, struct pair pairs[MAX_PAIRS])
{
    const struct timed_offset *c = series->commits;
    int count = 0;
    for (int older = 1; older < series->count && !covers_enough(&c[0], &c[older - 1]); older++) {
        for (int newer = 0; newer < older; newer++) {
            pairs[count++] = (struct pair){(double)(c[newer].offset - c[older].offset),
                                           (double)(c[newer].at_ms - c[older].at_ms)};
        }
    }
    return count;
}

/* A member that never advances by the default batch has a smaller one. One step may be short. */
static double find_batch_records(const struct commit_series *series)
{
    int64_t largest = series->count == 2 ? BATCH_RECORDS : 0;
    for (int i = 1; i < series->count; i++) {
        largest = MAX(largest, series->commits[i - 1].offset - series->commits[i].offset);
    }
    return (double)MIN(largest, BATCH_RECORDS);
}

static bool has_whole_batches(const struct pair *p)
{
    return p->records > 0 && (int64_t)p->records % BATCH_RECORDS == 0;
}

/* Returns true if the commits fit a constant rate, so that all are equally far ahead. Three commits
 * may do so by chance: a consumer of 79 records/s can advance by 315 in 6.3 s and by 500 in 10.3 s,
 * if its commits are 500, 315 and 0 records ahead. */
static bool has_even_steps(const struct pair *pairs, int count, double milli)
{
    enum { PAIRS_OF_THREE = 3 };
    bool suffices = count > PAIRS_OF_THREE ||
                    (count == PAIRS_OF_THREE && !ARRAY_ANY(p, pairs, count, !has_whole_batches(p)));
    return suffices && !ARRAY_ANY(p, pairs, count,
                                  fabs(p->records * 1e6 - milli * p->span_ms) > milli * JITTER_MS);
}

struct read_rate read_rate_estimate(const struct commit_series *series)
{
    ASSERT(series->count >= 2);
    struct pair pairs[MAX_PAIRS];
    double rates[MAX_PAIRS];
    int count = list_pairs(series, pairs);
    double batch = find_batch_records(series);
    double min_milli = 0;
    double max_milli = (double)INFINITY;
    for (int i = 0; i < count; i++) {
        rates[i] = pairs[i].records * 1e6 / pairs[i].span_ms;
        min_milli = MAX(min_milli, rates[i] - batch * 1e6 / pairs[i].span_ms);
        max_milli = MIN(max_milli, rates[i] + batch * 1e6 / pairs[i].span_ms);
    }
    double milli = MAX(find_median(rates, count), 0.0);
    bool is_exact = has_even_steps(pairs, count, milli);
    /* Steps of whole batches are Java's. Its automatic commits are ahead and its manual ones are
     * not, but nothing tells them apart. */
    bool may_be_ahead = !is_exact || ARRAY_ANY(p, pairs, count, has_whole_batches(p));
    int64_t span_ms = series->commits[0].at_ms - series->commits[series->count - 1].at_ms;
    return (struct read_rate){.milli = milli,
                              .min_milli = is_exact ? milli : MIN(min_milli, milli),
                              .max_milli = is_exact ? milli : MAX(max_milli, milli),
                              .ahead_records = may_be_ahead ? batch : 0,
                              .is_tentative = series->count == 2,
                              .is_final =
                                  series->count == COMMIT_SERIES_MAX || span_ms >= LONGEST_WAIT_MS};
}
