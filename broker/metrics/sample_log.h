/* The recent values of many offsets or counters, in a fixed amount of memory. A console that has
 * just started reads them in place of watching the cluster. Event-loop thread only.
 *
 * The owner of a value keeps a trail, and reports each change. Changes within one period share a
 * sample, so most of them only update the trail. A finished sample goes into a ring that all trails
 * share, with a link to the trail's sample before it. An idle value thus takes no room in the ring,
 * and a trail needs no cleanup.
 *
 * The period grows from 2 to 16 seconds while the ring would not cover its window. Beyond that,
 * trails get shorter. A trail never has a gap: a sample that is overwritten ends it. */
#pragma once

#include "common/wire/value_samples.h"

enum {
    SAMPLE_BYTES = 16,
    SAMPLE_LOG_MAX_BYTES = 8 << 20,
    SAMPLE_BYTES_PER_ENTRY = 128 /* Encoded samples count towards the size limit of a response. */
};

/* A zeroed trail has no samples. The fields are private. */
struct sample_trail {
    int64_t last_ms;
    uint32_t stored; /* The low bits of the number of the newest sample in the ring. */
    uint16_t span_ms;
    uint8_t state;
    bool has_stored;
};

/* The fields are private. */
struct sample_log {
    struct stored_sample *ring;
    uint32_t capacity;
    uint32_t max_capacity;
    uint32_t kept_count; /* Of the samples in the ring. */
    uint64_t count;      /* Of all samples ever stored. */
    int64_t reviewed_ms; /* When the capacity was last reviewed, and `count` at that time. */
    uint64_t reviewed_count;
    int64_t window_ms;
    int64_t period_ms;
    int64_t paced_ms; /* When the period was last chosen, and `count` at that time. */
    uint64_t paced_count;
};

/* The log enlarges its ring until that covers the window, up to `max_bytes`. Times are
 * monotonic. */
void sample_log_init(struct sample_log *log, size_t max_bytes, int64_t window_ms);
void sample_log_free(struct sample_log *log);

/* Forgets the trail's samples. The value has not changed since `at_ms`. */
void sample_trail_start(struct sample_trail *trail, int64_t at_ms);
/* Notes that the value, which was `old_value`, changed at `at_ms`. That is at most `now_ms`. A
 * zeroed trail starts there, and so does one whose old value is negative. */
void sample_log_note(struct sample_log *log, struct sample_trail *trail, int64_t old_value,
                     int64_t at_ms, int64_t now_ms);

/* Selects the samples of a response. */
struct sample_query {
    int64_t now_ms;
    int64_t window_ms; /* 0 for none. The newest sample that is older is included too. */
    int64_t epoch_ms;  /* The encoded times count from here. */
    struct arena *arena;
};

/* Encodes the trail of a value that is now `value`. */
struct wire_bytes sample_log_encode(const struct sample_log *log, const struct sample_trail *trail,
                                    int64_t value, const struct sample_query *query);
