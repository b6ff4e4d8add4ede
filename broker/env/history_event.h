/* Adds events to the node's history (broker/history), from any module. Event-loop thread only.
 *
 * Warnings, errors and audit lines are recorded without a call. Record a change of state, and not
 * each request that meets it. The history summarizes the events of a source that exceeds its rate.
 */
#pragma once

#include "broker/env/env.h"
#include "common/base/history_kinds.h"

/* The strings are copied. Only `kind` is required. */
struct history_event {
    enum history_kind kind;
    const int32_t *node_id; /* The node concerned. NULL selects the default of the kind. */
    enum history_object object_type;
    const char *name;         /* The topic or the group, which a reader must be able to DESCRIBE. */
    const int32_t *partition; /* May be NULL. */
    int64_t count;            /* 0 means 1. */
    const char *principal;    /* "PRINCIPAL" or "PRINCIPAL at ADDRESS", or NULL. */
    const int64_t *key;       /* Identifies an event that several nodes record, or NULL. */
    bool needs_unclean_election; /* Ignores the event unless the history has one of `partition`. */
};

struct history_recorder {
    void (*record)(struct history_recorder *recorder, const struct history_event *event,
                   const char *text);
};

/* Records an event at the current time, unless the node keeps no history. It never blocks or fails.
 * The text is truncated to 4 KiB, and must contain no secret. */
void history_record(struct env *env, const struct history_event *event, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
