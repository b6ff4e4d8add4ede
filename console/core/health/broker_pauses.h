/* Detects a broker that is unresponsive for much of the time, although no request times out. A
 * Barnabas broker reports its own pauses, and the console measures those of other brokers with
 * frequent probes. The result depends only on the last PAUSE_WINDOW_MS, so a new console soon
 * agrees with an old one. All times are Unix times by the console's clock. */
#pragma once

#include "console/core/snapshot/broker_status.h"

enum {
    PAUSE_LIMIT_MS = 5000, /* Pauses of this total length in the window are a warning. */
    PAUSE_QUIET_MS = 5000, /* This much time without a pause ends the warning. */
    /* A busy machine or network also causes shorter delays. They count half if the broker reports
     * them, and not at all if the console measures them. */
    PAUSE_LONG_MS = 400
};

/* Returns the broker's pauses, or an empty placeholder. Never returns NULL. */
const struct broker_pauses *broker_pauses_of(const struct model_broker *b);
/* Returns the broker's writable pauses, allocating them on first use. */
struct broker_pauses *broker_pauses_set(struct model *draft, struct model_broker *b);
/* Adds a pause. Returns its entry, which later calls may overwrite. */
struct broker_pause *broker_pauses_add(struct broker_pauses *p, int64_t ended_ms,
                                       int64_t length_ms);
/* Returns the total length of the pauses that began after `since_ms`, without outages. */
int64_t broker_pauses_sum_since(const struct model_broker *b, int64_t since_ms);
/* Returns the end of the last pause of at least `length_ms`, or 0. */
int64_t broker_pauses_last_ms(const struct model_broker *b, int64_t length_ms);
/* Notes an outage, and sets paused_ms and crash_count of the broker's status. Call this once in
 * each poll. */
void broker_pauses_update(struct model *draft, struct model_broker *b);

/* Returns true until the broker has been seen to run for PAUSE_QUIET_MS, or a whole window is
 * known. A broker that has just started calmly, and has hardly paused, needs neither. */
bool broker_pauses_need_samples(const struct model *m, const struct model_broker *b);
/* Returns true if the pauses of a partial window may well amount to a warning in a whole one. */
bool broker_pauses_are_suspicious(const struct model *m, const struct model_broker *b);
