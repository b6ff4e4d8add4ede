#include "console/features/traffic/time_index.h"

enum {
    FIRST_PROBES = 3,
    /* Today, yesterday and the day a week ago get this many, and the other days only their ends. */
    WINDOW_PROBES = 10,
    BLOCK_COUNT = 85 /* They cover a week and a block. */
};

constexpr int64_t BLOCK_MS = 2 * USUAL_HOUR_MS;
constexpr int64_t BEFORE_SURGE_MS = 10 * USUAL_MINUTE_MS;

static struct time_lookup *new_lookup(struct arena *arena, struct time_lookup lookup)
{
    lookup.probes = arena_array(arena, TIME_INDEX_MAX_PROBES, sizeof *lookup.probes);
    return arena_dup(arena, &lookup, sizeof lookup);
}

static void add_probe(struct time_lookup *lookup, const struct model_topic *t, int window,
                      int64_t at_ms)
{
    ASSERT(lookup->probe_count < TIME_INDEX_MAX_PROBES);
    /* ListOffsets gives a negative time another meaning. */
    lookup->probes[lookup->probe_count++] = (struct time_probe){.at_ms = MAX(at_ms, 0),
                                                                .window = window,
                                                                .missing_count = t->partition_count,
                                                                .next_ms = INT64_MAX};
}

/* Evenly spaced probes could all meet the bursts of a job that runs every five minutes. */
static void spread_probes(struct time_lookup *lookup, const struct model_topic *t, int window,
                          int64_t from_ms, int64_t span_ms)
{
    constexpr double GOLDEN_RATIO = 0.6180339887;
    for (int i = 0; i < WINDOW_PROBES - 3; i++) {
        double turns = (lookup->probe_count * lookup->probe_count) * GOLDEN_RATIO;
        double place = (i + turns - (int)turns) / (WINDOW_PROBES - 3);
        add_probe(lookup, t, window, from_ms + (int64_t)(place * (double)span_ms));
    }
}

/* A pause that a schedule causes has also followed the same minute an hour ago, and a day ago. */
struct time_lookup *time_index_plan_silence(struct arena *arena, const struct model_topic *t,
                                            int64_t last_write_ms, int64_t now_ms)
{
    int64_t silent_ms = last_write_ms + (USUAL_MIN_SILENCE_MS / 2);
    struct time_lookup *lookup =
        new_lookup(arena, (struct time_lookup){LOOKUP_SILENCE, now_ms, .event_ms = last_write_ms});
    add_probe(lookup, t, 0, last_write_ms - USUAL_STEADY_MS);
    add_probe(lookup, t, 0, silent_ms - USUAL_HOUR_MS);
    add_probe(lookup, t, 0, last_write_ms - USUAL_STEADY_PAUSE_MS);
    spread_probes(lookup, t, 0, last_write_ms - USUAL_STEADY_MS, USUAL_STEADY_MS);
    for (int day = 1; day < USUAL_WINDOWS; day++) {
        int64_t at_ms = silent_ms - (day * USUAL_DAY_MS);
        add_probe(lookup, t, day, at_ms - USUAL_BEFORE_MS);
        add_probe(lookup, t, day, at_ms + USUAL_AFTER_MS);
        if (day == 1 || day == USUAL_WINDOWS - 1) {
            add_probe(lookup, t, day, at_ms);
            spread_probes(lookup, t, day, at_ms - USUAL_BEFORE_MS,
                          USUAL_BEFORE_MS + USUAL_AFTER_MS);
        }
    }
    return lookup;
}

/* The middle of the first block is a week before the surge began, and the last ends before it. */
static int64_t find_first_block_ms(const struct time_lookup *lookup)
{
    return lookup->event_ms - USUAL_WEEK_MS - (BLOCK_MS / 2);
}

/* The first probes are the oldest one and the two hours around this time last week. Then come the
 * minutes before the surge, and the ends of all blocks. */
struct time_lookup *time_index_plan_rate(struct arena *arena, const struct model_topic *t,
                                         const struct surge *surge, int64_t now_ms)
{
    struct time_lookup *lookup =
        new_lookup(arena, (struct time_lookup){LOOKUP_RATE, now_ms, surge->since_ms,
                                               .rate_milli = surge->rate_milli});
    int64_t before_ms = surge->since_ms - USUAL_MINUTE_MS;
    add_probe(lookup, t, 0, find_first_block_ms(lookup));
    add_probe(lookup, t, 0, now_ms - USUAL_WEEK_MS - (BLOCK_MS / 2));
    add_probe(lookup, t, 0, now_ms - USUAL_WEEK_MS + (BLOCK_MS / 2));
    add_probe(lookup, t, 0, before_ms - BEFORE_SURGE_MS);
    add_probe(lookup, t, 0, before_ms);
    add_probe(lookup, t, 0, surge->since_ms - USUAL_EARLIER_MS - (BEFORE_SURGE_MS / 2));
    add_probe(lookup, t, 0, surge->since_ms - USUAL_EARLIER_MS + (BEFORE_SURGE_MS / 2));
    for (int i = 0; i < BLOCK_COUNT; i++) {
        add_probe(lookup, t, 0, find_first_block_ms(lookup) + (i * BLOCK_MS));
    }
    return lookup;
}

void time_index_add_answer(struct time_probe *probe, const struct model_partition *p,
                           int64_t offset, int64_t timestamp_ms)
{
    if (!model_known(p->high_watermark) || !model_known(p->log_start_offset)) {
        return;
    }
    int64_t found = offset >= 0 ? offset : p->high_watermark;
    probe->missing_count--;
    probe->offset_sum = model_sum(probe->offset_sum, found);
    probe->has_earlier |= found > p->log_start_offset;
    probe->is_truncated |= found <= p->log_start_offset && p->log_start_offset > 0;
    if (offset >= 0) {
        probe->next_ms = MIN(probe->next_ms, MAX(timestamp_ms, probe->at_ms));
    }
}

/* A time before the log's first record tells nothing. */
static bool is_usable(const struct time_probe *probe)
{
    return probe->missing_count == 0 && probe->has_earlier && !probe->is_truncated;
}

static int64_t wait_ms_of(const struct time_probe *probe)
{
    return MIN(probe->next_ms - probe->at_ms, USUAL_DAY_MS);
}

/* Returns MODEL_UNKNOWN unless both are usable. */
static int64_t count_between(const struct time_probe *from, const struct time_probe *to)
{
    return is_usable(from) && is_usable(to)
               ? MIN(MAX(to->offset_sum - from->offset_sum, 0), INT64_C(1) << 50)
               : MODEL_UNKNOWN;
}

static int64_t find_rate_milli(const struct time_probe *from, const struct time_probe *to)
{
    int64_t records = count_between(from, to);
    return model_known(records) ? usual_rate_milli_of(records, to->at_ms - from->at_ms) : records;
}

int time_index_count_wanted(const struct time_lookup *lookup)
{
    const struct time_probe *first = lookup->probes;
    bool is_usable_so_far = ARRAY_ALL(probe, first, FIRST_PROBES, is_usable(probe));
    bool continues =
        lookup->purpose == LOOKUP_SILENCE
            ? ARRAY_ALL(probe, first, FIRST_PROBES, wait_ms_of(probe) < USUAL_STEADY_PAUSE_MS)
            : lookup->rate_milli / (USUAL_SURGE_RATIO / 2) >= find_rate_milli(&first[1], &first[2]);
    return is_usable_so_far && continues ? lookup->probe_count : FIRST_PROBES;
}

bool time_index_is_done(const struct time_lookup *lookup)
{
    return ARRAY_ALL(probe, lookup->probes, time_index_count_wanted(lookup),
                     probe->missing_count == 0);
}

/* An earlier day is known if the log has what followed the time of the last write. The longest of a
 * few waits is about half as long as the longest pause. */
static struct write_window read_window(const struct time_lookup *lookup, int index)
{
    const struct time_probe *first = nullptr;
    const struct time_probe *last = nullptr;
    int64_t wait_ms = 0;
    FOR_EACH(probe, lookup->probes, lookup->probe_count) {
        if (probe->window == index && is_usable(probe)) {
            first = first == nullptr || probe->at_ms < first->at_ms ? probe : first;
            last = last == nullptr || probe->at_ms > last->at_ms ? probe : last;
            wait_ms = MAX(wait_ms, wait_ms_of(probe));
        }
    }
    int64_t needed_ms = lookup->event_ms - (index * USUAL_DAY_MS) + USUAL_MIN_SILENCE_MS;
    if (first == nullptr || last == nullptr || first == last || first->at_ms > needed_ms) {
        return (struct write_window){};
    }
    return (struct write_window){.is_known = true,
                                 .begins_idle = wait_ms_of(first) >= USUAL_STEADY_PAUSE_MS,
                                 .pause_ms = 2 * wait_ms,
                                 .rate_milli = find_rate_milli(first, last)};
}

/* Timestamps need not be the times of the writes: a nightly job may load a whole day's events. So a
 * pause that the brokers have seen in a part of a window still counts. */
void time_index_read_silence(const struct time_lookup *lookup, struct silence_evidence *evidence)
{
    bool is_whole = time_index_count_wanted(lookup) == lookup->probe_count;
    for (int i = 0; is_whole && i < USUAL_WINDOWS; i++) {
        struct write_window *w = &evidence->windows[i];
        if (!w->is_known) {
            int64_t seen_ms = w->pause_ms >= USUAL_MIN_SILENCE_MS ? w->pause_ms : 0;
            *w = read_window(lookup, i);
            w->pause_ms = MAX(w->pause_ms, seen_ms);
        }
    }
}

void time_index_read_rate(const struct time_lookup *lookup, struct rate_evidence *out)
{
    const struct time_probe *before = &lookup->probes[FIRST_PROBES];
    const struct time_probe *ends = before + 4;
    int64_t before_milli =
        MIN(find_rate_milli(&before[0], &before[1]), find_rate_milli(&before[2], &before[3]));
    *out = (struct rate_evidence){.now_ms = lookup->planned_ms,
                                  .since_ms = lookup->event_ms,
                                  .before_milli = before_milli,
                                  .start_ms = find_first_block_ms(lookup),
                                  .interval_ms = BLOCK_MS,
                                  .record_count = BLOCK_COUNT - 1};
    for (int i = 0; i < out->record_count; i++) {
        out->records[i] = count_between(&ends[i], &ends[i + 1]);
    }
}
