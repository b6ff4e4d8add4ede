/* Counts the keys and producers of a partition's most recent records. The console reads them with
 * Fetch, so this needs READ on the topic, works on any cluster and with any compression, and costs
 * the brokers nothing unless a partition is on screen. It does no I/O. */
#pragma once

#include "console/base/text_format.h"

struct message;

enum {
    /* A sample starts this many offsets before the end, and stops early after this many bytes. */
    KEY_SAMPLE_OFFSETS = 2000,
    KEY_SAMPLE_MAX_BYTES = 16 << 20,
    KEY_SAMPLE_TOP = 20,
    KEY_SAMPLE_LABEL_BYTES = 128
};

struct key_count {
    int64_t records;
    int64_t bytes;                      /* Of the keys and values, uncompressed. */
    int64_t producer_id;                /* For a producer: its id, or -1 if it is not idempotent. */
    bool is_null;                       /* For a key: the records have none. */
    char label[KEY_SAMPLE_LABEL_BYTES]; /* For a key: its start, formatted for a terminal. */
};

struct key_ranking {
    struct key_count top[KEY_SAMPLE_TOP]; /* The most frequent first. */
    int count;
    int64_t distinct; /* Including those that are not in `top`. */
};

struct key_summary {
    int64_t records;
    struct key_ranking keys;
    struct key_ranking producers;
    char problem[TEXT_MAX]; /* Why records are missing from the sample, or "". Not sanitized. */
};

/* A zeroed sample is empty. */
struct key_sample {
    struct key_tally *keys;
    struct key_tally *producers;
    int64_t records;
    int64_t bytes;
};

/* Counts a record, unless it is a marker or the sample is full. */
void key_sample_add(struct key_sample *s, const struct message *m);
bool key_sample_is_full(const struct key_sample *s);
/* Fills `out`, without a problem, and empties the sample. */
void key_sample_finish(struct key_sample *s, struct key_summary *out);
