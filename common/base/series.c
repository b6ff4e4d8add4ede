#include "common/base/series.h"

/* Far above any measurement, and low enough for sums and weighted means not to overflow. */
static const int64_t MAX_VALUE = INT64_C(1) << 46;

bool series_is_rate(enum series_kind kind)
{
    return kind != SERIES_PRODUCE_LATENCY && kind != SERIES_UNDER_REPLICATED;
}

int64_t series_interval_ms(enum series_resolution resolution)
{
    return resolution == SERIES_FINE ? 2000 : 60000;
}

int series_interval_count(enum series_resolution resolution)
{
    return resolution == SERIES_FINE ? SERIES_FINE_INTERVALS : SERIES_COARSE_INTERVALS;
}

static int64_t interval_at(enum series_resolution resolution, int64_t at_ms)
{
    return at_ms / series_interval_ms(resolution);
}

static int64_t index_of(enum series_resolution resolution, int64_t interval)
{
    return (resolution == SERIES_FINE ? 0 : SERIES_FINE_INTERVALS) +
           interval % series_interval_count(resolution);
}

static bool is_kept(const struct series *s, enum series_resolution resolution, int64_t at_ms)
{
    int64_t age = interval_at(resolution, s->ended_ms) - interval_at(resolution, at_ms);
    return at_ms >= 0 && age >= 0 && age < series_interval_count(resolution);
}

void series_init(struct series *s, int64_t now_ms)
{
    ASSERT(now_ms >= 0);
    s->started_ms = s->ended_ms = now_ms;
    memset(s->measured_ms, 0, sizeof s->measured_ms);
    memset(s->values, SERIES_UNKNOWN, sizeof s->values);
}

static void record_kind(struct series *s, enum series_resolution resolution, enum series_kind kind,
                        int64_t now_ms, int64_t value)
{
    int64_t length_ms = series_interval_ms(resolution);
    int64_t open = interval_at(resolution, s->ended_ms);
    int64_t last = interval_at(resolution, now_ms);
    int64_t *measured_ms = &s->measured_ms[resolution][kind];
    for (int64_t i = MAX(open, last - series_interval_count(resolution) + 1); i <= last; i++) {
        int64_t *kept = &s->values[index_of(resolution, i)][kind];
        if (i != open) {
            *kept = SERIES_UNKNOWN;
            *measured_ms = 0;
        }
        int64_t added_ms = MIN(now_ms, (i + 1) * length_ms) - MAX(s->ended_ms, i * length_ms);
        if (value >= 0 && added_ms > 0) {
            *kept = series_is_rate(kind)
                        ? (*kept * *measured_ms + value * added_ms) / (*measured_ms + added_ms)
                        : MAX(*kept, value);
            *measured_ms += added_ms;
        }
    }
}

void series_record(struct series *s, int64_t now_ms, const int64_t values[SERIES_KINDS])
{
    ASSERT(now_ms >= s->ended_ms);
    for (enum series_resolution resolution = 0; resolution < SERIES_RESOLUTIONS; resolution++) {
        for (enum series_kind kind = 0; kind < SERIES_KINDS; kind++) {
            record_kind(s, resolution, kind, now_ms,
                        values == NULL ? SERIES_UNKNOWN : MIN(values[kind], MAX_VALUE));
        }
    }
    s->ended_ms = now_ms;
}

int64_t series_value(const struct series *s, enum series_resolution resolution,
                     enum series_kind kind, int64_t at_ms)
{
    return is_kept(s, resolution, at_ms)
               ? s->values[index_of(resolution, interval_at(resolution, at_ms))][kind]
               : SERIES_UNKNOWN;
}

void series_backfill(struct series *s, enum series_resolution resolution, enum series_kind kind,
                     int64_t at_ms, int64_t value)
{
    int64_t interval = interval_at(resolution, at_ms);
    if (value < 0 || !is_kept(s, resolution, at_ms) ||
        interval >= interval_at(resolution, s->started_ms)) {
        return;
    }
    int64_t *kept = &s->values[index_of(resolution, interval)][kind];
    value = MIN(value, MAX_VALUE);
    *kept = series_is_rate(kind) ? MIN(MAX(*kept, 0) + value, MAX_VALUE) : MAX(*kept, value);
}
