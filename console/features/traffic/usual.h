/* What is usual for a topic, and what is not. These are pure functions of facts, which come from
 * the brokers' stored past (stored_past.h) or from the log's time index (time_index.h).
 *
 * Rates are in thousandths of a record per second, and times are Unix times. */
#pragma once

#include "console/features/traffic/traffic.h"

constexpr int64_t USUAL_MINUTE_MS = 60'000;
constexpr int64_t USUAL_HOUR_MS = 60 * USUAL_MINUTE_MS;
constexpr int64_t USUAL_DAY_MS = 24 * USUAL_HOUR_MS;
constexpr int64_t USUAL_WEEK_MS = 7 * USUAL_DAY_MS;

/* Silence.
 *
 * Only the beginning of a silence is judged. A topic that stops at 18:00 as on every day is usual
 * for as long as it stays silent, so a night, a weekend and a holiday need no calendar. */

constexpr int64_t USUAL_MIN_SILENCE_MS = 30'000;
/* A steady topic has had no pause of this length for this long. */
constexpr int64_t USUAL_STEADY_PAUSE_MS = 10 * USUAL_MINUTE_MS;
constexpr int64_t USUAL_STEADY_MS = 2 * USUAL_HOUR_MS;
/* The window of an earlier day extends this far around the time of the last write. */
constexpr int64_t USUAL_BEFORE_MS = USUAL_HOUR_MS;
constexpr int64_t USUAL_AFTER_MS = 2 * USUAL_HOUR_MS;
enum { USUAL_WINDOWS = 8 };

struct write_window {
    bool is_known;
    bool begins_idle; /* The topic was not being written at its start. */
    int64_t pause_ms; /* The longest time without a write; a lower bound unless is_known. */
    int64_t rate_milli;
};

struct silence_evidence {
    int64_t last_write_ms;
    /* The first is USUAL_STEADY_MS before the last write, and each further one a day earlier. */
    struct write_window windows[USUAL_WINDOWS];
    /* A pause that has interrupted the writes repeatedly in the week, as deployments do, or 0. */
    int64_t restart_ms;
    int64_t long_pause_ms; /* Likewise, but of up to an hour instead of USUAL_STEADY_PAUSE_MS. */
};

/* A zeroed struct makes every silence usual. */
struct usual_silence {
    int64_t paused_ms; /* The silence that makes the topic TRAFFIC_PAUSED, or 0 if none does. */
    int64_t quiet_ms;  /* The same for TRAFFIC_QUIET. */
    int64_t rate_milli;
};

struct usual_silence usual_learn_silence(const struct silence_evidence *evidence);
/* `observed_ms` is the part of the silence in which a write would have succeeded and been seen. */
enum traffic_change usual_judge_silence(const struct usual_silence *usual, int64_t last_write_ms,
                                        int64_t observed_ms, int64_t now_ms);

/* Surges. */

constexpr int64_t USUAL_MIN_SURGE_MS = 3 * USUAL_MINUTE_MS;
constexpr int64_t USUAL_EARLIER_MS = 25 * USUAL_MINUTE_MS;
constexpr int64_t USUAL_MIN_SURGE_MILLI = 500;
enum { USUAL_SURGE_RATIO = 6, USUAL_MAX_INTERVALS = 200 };

struct surge {
    int64_t since_ms;
    int64_t rate_milli; /* Of the slowest of the last three minutes. */
    int64_t records;    /* Since it began. */
};

struct rate_evidence {
    int64_t now_ms;
    int64_t since_ms; /* When the surge began. */
    /* The lower of the rates in the ten minutes before that, and in those around USUAL_EARLIER_MS
     * before it, or MODEL_UNKNOWN. The first is misleading if a burst was interrupted. */
    int64_t before_milli;
    int64_t short_burst_records; /* Of a burst that has recurred in the last day, or 0. */
    /* The intervals that ended before then, oldest first. Each may be MODEL_UNKNOWN. */
    int64_t start_ms;
    int64_t interval_ms;
    int64_t records[USUAL_MAX_INTERVALS];
    int record_count;
};

/* A zeroed struct makes every rate usual. */
struct usual_rate {
    int64_t rate_milli;    /* At this time of the week. */
    int64_t surge_milli;   /* A surge has at least this rate, */
    int64_t burst_records; /* and more records than this. */
};

struct usual_rate usual_learn_rate(const struct rate_evidence *evidence);
/* A surge that is already reported stays so down to two thirds of the limit. */
bool usual_is_surge(const struct usual_rate *usual, const struct surge *surge, bool is_reported,
                    int64_t now_ms);

/* Moves. */

/* The writes of one user and client id to one topic. */
struct write_span {
    int64_t first_ms;
    int64_t last_ms;
    int64_t records;
};

struct move_evidence {
    int64_t now_ms;
    struct write_span from;     /* A topic with live readers. */
    struct write_span to;       /* A topic that nobody reads. */
    enum traffic_change change; /* Of the first topic. */
    /* Since when the brokers have seen it written without a pause of USUAL_STEADY_PAUSE_MS. */
    int64_t steady_since_ms;
};

bool usual_is_move(const struct move_evidence *evidence);

static inline int64_t usual_rate_milli_of(int64_t records, int64_t span_ms)
{
    return model_from_double((double)records * 1e6 / (double)MAX(span_ms, 1));
}
