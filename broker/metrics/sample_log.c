#include "broker/metrics/sample_log.h"

#include "common/base/uninitialized.h"

enum {
    MIN_PERIOD_MS = 2000,
    MAX_PERIOD_MS = 16000,
    FIRST_CAPACITY = 256,
    PACE_PARTS = 8, /* The period is chosen again whenever this part of the ring has been used. */
    /* The parts of stored_sample.packed. */
    GAP_BITS = 30,
    SPAN_BITS = 14,
    LINK_SHIFT = GAP_BITS + SPAN_BITS
};

static_assert(MAX_PERIOD_MS < 1 << SPAN_BITS);
static_assert(SAMPLE_LOG_MAX_BYTES / SAMPLE_BYTES < 1 << (64 - LINK_SHIFT));
static_assert(VALUE_SAMPLES_WINDOW_MS / MIN_PERIOD_MS + 3 <= VALUE_SAMPLES_MAX);

enum trail_state {
    TRAIL_EMPTY,
    TRAIL_STARTED, /* The newest sample is the start, which no change may move. */
    TRAIL_CHANGED
};

struct stored_sample {
    int64_t value;
    /* From the top: the distance to the trail's previous sample or 0, the span, and the time until
     * the first change of the next sample. */
    uint64_t packed;
};

static_assert(sizeof(struct stored_sample) == SAMPLE_BYTES);

void sample_log_init(struct sample_log *log, size_t max_bytes, int64_t window_ms)
{
    ASSERT(max_bytes >= (size_t)PACE_PARTS * SAMPLE_BYTES && max_bytes <= SAMPLE_LOG_MAX_BYTES);
    *log = (struct sample_log){.max_capacity = (uint32_t)(max_bytes / SAMPLE_BYTES),
                               .window_ms = window_ms,
                               .period_ms = MIN_PERIOD_MS};
}

void sample_log_free(struct sample_log *log)
{
    RELEASE_AND_NULL(mem_free, log->ring);
}

void sample_trail_start(struct sample_trail *trail, int64_t at_ms)
{
    *trail = (struct sample_trail){.last_ms = at_ms, .state = TRAIL_STARTED};
}

static void choose_period(struct sample_log *log, int64_t now_ms)
{
    int64_t elapsed_ms = now_ms - log->paced_ms;
    bool has_room = elapsed_ms >= 3 * log->window_ms / PACE_PARTS;
    if (!has_room && log->count - log->paced_count < log->max_capacity / PACE_PARTS) {
        return;
    }
    if (has_room) {
        log->period_ms = MAX(log->period_ms / 2, MIN_PERIOD_MS);
    } else if (elapsed_ms < log->window_ms / PACE_PARTS) {
        log->period_ms = MIN(log->period_ms * 2, MAX_PERIOD_MS);
    }
    log->paced_ms = now_ms;
    log->paced_count = log->count;
}

/* Returns how far before the ring's end the trail's newest stored sample is, or 0 if it is gone.
 * The test of the time keeps an old trail from finding another's sample once `stored` wraps. */
static uint32_t find_stored(const struct sample_log *log, const struct sample_trail *trail,
                            int64_t now_ms)
{
    uint32_t distance = (uint32_t)log->count - trail->stored;
    bool is_recent = now_ms - trail->last_ms <= log->window_ms;
    return trail->has_stored && is_recent && distance <= log->kept_count ? distance : 0;
}

static void grow_ring(struct sample_log *log)
{
    uint32_t capacity = MIN(MAX(2 * log->capacity, (uint32_t)FIRST_CAPACITY), log->max_capacity);
    struct stored_sample *ring = mem_alloc(capacity * sizeof *ring);
    ASSERT(log->capacity > 0 || log->kept_count == 0);
    for (uint32_t distance = log->kept_count; distance > 0; distance--) {
        uint64_t number = log->count - distance;
        ring[number % capacity] = log->ring[number % log->capacity];
    }
    mem_free(log->ring);
    log->ring = ring;
    log->capacity = capacity;
}

/* The ring is reviewed whenever half of it has been used. The next half overwrites only samples
 * from before the last review, so the ring must grow only if that review is within the window.
 * A further period keeps the newest sample from before the window. */
static void review_capacity(struct sample_log *log, int64_t now_ms)
{
    uint64_t used_count = log->count - log->reviewed_count;
    if (log->capacity == log->max_capacity || used_count < log->capacity / 2) {
        return;
    }
    if (log->capacity == 0 || now_ms - log->reviewed_ms <= log->window_ms + MAX_PERIOD_MS) {
        grow_ring(log);
    }
    log->reviewed_ms = now_ms;
    log->reviewed_count = log->count;
}

static void store_sample(struct sample_log *log, struct sample_trail *trail, int64_t value,
                         int64_t at_ms, int64_t now_ms)
{
    review_capacity(log, now_ms);
    uint64_t gap_ms = (uint64_t)MIN(at_ms - trail->last_ms, (1 << GAP_BITS) - 1);
    uint64_t link = find_stored(log, trail, now_ms);
    log->ring[log->count % log->capacity] = (struct stored_sample){
        value, link << LINK_SHIFT | (uint64_t)trail->span_ms << GAP_BITS | gap_ms};
    *trail = (struct sample_trail){at_ms, (uint32_t)log->count, 0, TRAIL_CHANGED, true};
    log->count++;
    log->kept_count = MIN(log->kept_count + 1, log->capacity);
    choose_period(log, now_ms);
}

void sample_log_note(struct sample_log *log, struct sample_trail *trail, int64_t old_value,
                     int64_t at_ms, int64_t now_ms)
{
    if (trail->state == TRAIL_EMPTY || old_value < 0 || now_ms - at_ms > log->window_ms) {
        sample_trail_start(trail, at_ms);
        return;
    }
    at_ms = MAX(at_ms, trail->last_ms);
    int64_t span_ms = at_ms - trail->last_ms + trail->span_ms;
    if (trail->state == TRAIL_CHANGED && span_ms < log->period_ms) {
        trail->last_ms = at_ms;
        trail->span_ms = (uint16_t)span_ms;
    } else {
        store_sample(log, trail, old_value, at_ms, now_ms);
    }
}

struct wire_bytes sample_log_encode(const struct sample_log *log, const struct sample_trail *trail,
                                    int64_t value, const struct sample_query *query)
{
    if (query->window_ms <= 0 || trail->state == TRAIL_EMPTY || value < 0) {
        return (struct wire_bytes){};
    }
    UNINITIALIZED struct value_sample samples[VALUE_SAMPLES_MAX];
    int64_t from_ms = query->now_ms - MIN(query->window_ms, log->window_ms) - query->epoch_ms;
    int64_t last_ms = trail->last_ms - query->epoch_ms;
    samples[0] = (struct value_sample){last_ms - trail->span_ms, last_ms, value};
    uint64_t link = find_stored(log, trail, query->now_ms);
    uint64_t distance = link;
    int count = 1;
    for (;
         link != 0 && distance <= log->kept_count && last_ms > from_ms && count < VALUE_SAMPLES_MAX;
         count++) {
        const struct stored_sample *s = &log->ring[(log->count - distance) % log->capacity];
        int64_t span_ms = (int64_t)(s->packed >> GAP_BITS & ((1U << SPAN_BITS) - 1));
        last_ms = samples[count - 1].first_ms - (int64_t)(s->packed & ((1U << GAP_BITS) - 1));
        samples[count] = (struct value_sample){last_ms - span_ms, last_ms, s->value};
        link = s->packed >> LINK_SHIFT;
        distance += link;
    }
    return value_samples_encode(samples, count, query->arena);
}
