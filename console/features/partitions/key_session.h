/* Samples the keys of the partition that the interactive console shows, and repeats that while the
 * partition stays on screen and receives records. */
#pragma once

#include "console/features/records/scan/key_sample.h"
#include "console/features/records/scan/query.h"

struct record_session;
struct target;

enum { KEY_SESSION_INTERVAL_MS = 10000 };

/* A zeroed session is idle. */
struct key_session {
    struct scanner *scanner; /* NULL between samples. */
    struct query query;
    struct key_sample sample;
    bool is_finished;
    int64_t started_ms;
    int64_t high_watermark; /* The partition's, when the sample started. */
};

/* These work on s->keys. The first starts and stops samples to match the UI. */
void key_session_update(struct record_session *s);
void key_session_stop(struct record_session *s);
/* Takes one sample on a loop of its own, for a shell command. `target` must have valid addresses.
 * The caller frees the result, in which a failure is the `problem`. */
struct key_summary *key_session_sample_once(const struct target *target, const char *topic,
                                            int32_t partition, int64_t timeout_ms);
