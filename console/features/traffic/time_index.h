/* Takes a topic's past from its records' timestamps, for as long as the brokers have not stored
 * enough of it, and on Apache Kafka. These functions do no I/O; polling.c sends the requests.
 *
 * A probe is one ListOffsets lookup of a time in all partitions. The offsets of two probes give a
 * rate, and the wait for the first record after a probe is a sample of the topic's pauses. Kafka
 * takes one time for each partition in a request, so each probe is a request. A few probes go
 * first, and end most lookups. */
#pragma once

#include "console/features/traffic/usual.h"

enum { TIME_INDEX_MAX_PROBES = 128 };

struct time_probe {
    int64_t at_ms;
    int window;        /* For a silence, its index in silence_evidence.windows. */
    int missing_count; /* The partitions that have not answered. */
    int64_t offset_sum;
    int64_t next_ms;   /* The earliest timestamp at or after at_ms, or INT64_MAX. */
    bool has_earlier;  /* A partition has an earlier record. */
    bool is_truncated; /* A partition has deleted all of its earlier records. */
};

enum time_lookup_purpose { LOOKUP_SILENCE, LOOKUP_RATE };

struct time_lookup {
    enum time_lookup_purpose purpose;
    int64_t planned_ms;
    int64_t event_ms;   /* The last write, or the start of the surge. */
    int64_t rate_milli; /* Of the surge. */
    int sent;           /* So many of the probes have been requested. */
    struct time_probe *probes;
    int probe_count;
};

/* These allocate the lookup in `arena`. */
struct time_lookup *time_index_plan_silence(struct arena *arena, const struct model_topic *t,
                                            int64_t last_write_ms, int64_t now_ms);
struct time_lookup *time_index_plan_rate(struct arena *arena, const struct model_topic *t,
                                         const struct surge *surge, int64_t now_ms);

/* Adds one partition's answer. A negative `offset` means that it has no such record. */
void time_index_add_answer(struct time_probe *probe, const struct model_partition *p,
                           int64_t offset, int64_t timestamp_ms);
/* Returns how many probes should have been sent by now. */
int time_index_count_wanted(const struct time_lookup *lookup);
/* Returns true if all wanted probes have been answered. */
bool time_index_is_done(const struct time_lookup *lookup);

/* These need a lookup that is done. The first fills in the windows that are not known yet. */
void time_index_read_silence(const struct time_lookup *lookup, struct silence_evidence *evidence);
void time_index_read_rate(const struct time_lookup *lookup, struct rate_evidence *out);
