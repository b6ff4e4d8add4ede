/* The events that make a group rebalance, as DescribeStatistics reports them. */
#pragma once

#include "common/base/prelude.h"

/* These values are on the wire and in recordings. An unknown value is read as TRIGGER_OTHER. */
enum rebalance_trigger_kind {
    TRIGGER_OTHER,
    TRIGGER_TOPICS_CHANGED, /* A subscribed topic was created, deleted or given more partitions. */
    TRIGGER_JOINED,
    TRIGGER_REJOINED, /* A member asked for a rebalance, or changed its subscription. */
    /* The remaining kinds are departures. */
    TRIGGER_LEFT,
    TRIGGER_SESSION_EXPIRED,
    TRIGGER_REBALANCE_EXPIRED, /* It did not rejoin, sync or revoke within its rebalance timeout. */
    TRIGGER_KIND_COUNT
};

/* A coordinator keeps this many departures of a group, and as many other triggers. */
enum { TRIGGERS_KEPT = 8 };
/* The limits of a trigger's strings, and of the awaited members in a report. */
enum { TRIGGER_TEXT_MAX_BYTES = 255, AWAITED_MEMBERS_MAX = 256 };

static inline bool trigger_is_departure(enum rebalance_trigger_kind kind)
{
    return kind >= TRIGGER_LEFT;
}

/* Returns a static string, which is stable in JSON. */
static inline const char *trigger_kind_name(enum rebalance_trigger_kind kind)
{
    static const char *const names[TRIGGER_KIND_COUNT] = {
        "other", "topics changed",  "joined",           "rejoined",
        "left",  "session timeout", "rebalance timeout"};
    return names[kind];
}
