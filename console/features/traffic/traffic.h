/* The topics whose traffic differs from what is usual for them. usual.h has the rules, judge.h
 * applies them to a snapshot, and conditions.c describes the results. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

/* Recordings store these numbers. */
enum traffic_change {
    TRAFFIC_USUAL,
    TRAFFIC_PAUSED, /* Silent for longer than usual, but a restart could explain it: no report. */
    TRAFFIC_QUIET,
    TRAFFIC_LEFT,   /* Its writer has moved to `other_topic`, which is TRAFFIC_UNREAD. */
    TRAFFIC_UNREAD, /* Its writer has come from `other_topic`, and nobody reads it. */
    TRAFFIC_SURGE,
    TRAFFIC_EXPIRED /* Its records are older than its retention when they arrive. */
};

struct unusual_traffic {
    enum traffic_change change ROW(1, FIELD_BOUNDED, .max = TRAFFIC_EXPIRED);
    int64_t since_ms ROW(2, FIELD_TIME);
    const char *client_id ROW(3, HASHED("client")); /* This and the host are NULL if unknown. */
    const char *host ROW(4, HASHED("host"));
    const char *other_topic ROW(5, FIELD_NAME, TOPIC);
    int64_t rate_milli ROW(6, FIELD_QUANTITY); /* Of a surge. */
    int64_t usual_milli ROW(7, FIELD_QUANTITY);
    const char *detail ROW(8); /* The broker's description of expired records, or NULL. */
};

/* Returns NULL if the topic's traffic is usual or unknown, or the topic is muted. */
const struct unusual_traffic *traffic_of(const struct model_topic *t);
/* Formats a few words for the topic's row, such as "quiet 3m", and returns `out`. */
char *traffic_format_status(const struct model *m, const struct unusual_traffic *traffic,
                            char out[TEXT_MAX]);
