/* What the leader of a share partition counts (KIP-932). The values are positions in the `events`
 * of DescribeStatistics and in recordings, so a new one goes at the end. */
#pragma once

enum delivery_event {
    DELIVERY_STARTED,  /* A member acquired the record. */
    DELIVERY_REPEATED, /* Such a delivery was not the record's first. */
    /* Each delivery ends in one of the next five ways. */
    DELIVERY_ACCEPTED,
    DELIVERY_REJECTED,
    DELIVERY_RELEASED,
    DELIVERY_EXPIRED,   /* The acquisition lock expired. */
    DELIVERY_ABANDONED, /* The member's share session ended, as when its process crashes. */
    /* One of the last three ended the last delivery that share.delivery.count.limit allows. */
    DELIVERY_DISCARDED,
    DELIVERY_EVENTS
};

/* Whether a member holds an unfinished record, and has renewed its lock (KIP-1222). */
enum delivery_lock { DELIVERY_UNLOCKED, DELIVERY_LOCKED, DELIVERY_RENEWED };

/* Recent counts cover one or two such periods, or longer if few records are finished. They end
 * once a share partition has had no event for DELIVERY_QUIET_MS. */
enum { DELIVERY_PERIOD_MS = 60000, DELIVERY_QUIET_MS = 600000 };

/* Returns the event's name in the metrics and in the console's JSON. */
static inline const char *delivery_event_name(enum delivery_event event)
{
    static const char *const names[DELIVERY_EVENTS] = {"delivered", "redelivered", "accepted",
                                                       "rejected",  "released",    "expired",
                                                       "abandoned", "discarded"};
    return names[event];
}
