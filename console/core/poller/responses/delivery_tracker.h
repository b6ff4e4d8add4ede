/* Keeps the deliveries section of each broker's DescribeStatistics, which is untrusted and lists
 * only what has changed, and adds it to the offsets of share groups.
 *
 * The brokers compute the recent counts, so the console never subtracts two counters. After a
 * change of leader, the counts of both leaders are added. A restarted broker starts a new list. */
#pragma once

#include "common/wire/messages/describe_statistics.h"
#include "console/core/snapshot/model.h"

/* A zeroed struct is empty. */
struct delivery_tracker {
    struct delivery_source *sources; /* A hash table keyed by broker id. */
    size_t used_bytes;
};

void delivery_tracker_free(struct delivery_tracker *t);
/* Applies one page. A broker whose entries take the tracker beyond `max_bytes` counts as one that
 * does not report any, until its next full list. */
void delivery_tracker_apply(struct delivery_tracker *t, int32_t broker,
                            const struct describe_statistics_response *r, int64_t now_ms,
                            size_t max_bytes);
/* Notes that the broker has stopped reporting. Its counts stay, but not its unfinished records. */
void delivery_tracker_interrupt(struct delivery_tracker *t, int32_t broker);
/* Sets `deliveries` in every offset of a share group, and forgets the brokers that have left. */
void delivery_tracker_publish(struct delivery_tracker *t, struct model *draft, int64_t now_ms);
