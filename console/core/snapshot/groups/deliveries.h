/* What has become of the records that a share group was given. Barnabas leaders report it; Apache
 * Kafka's APIs do not. Times are Unix times on the console's clock, and 0 if there is none. */
#pragma once

#include "common/wire/delivery_events.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

/* Of one partition, summed over its present and former leaders, or of a whole group. */
struct model_deliveries {
    /* Records, by enum delivery_event. A broker that restarts takes its part of a total with it. */
    int64_t totals[DELIVERY_EVENTS] ROW(1, FIELD_QUANTITY);
    int64_t recent[DELIVERY_EVENTS] ROW(2, FIELD_QUANTITY);
    int64_t last_ms[DELIVERY_EVENTS] ROW(4, FIELD_QUANTITY);
    int64_t recent_since_ms ROW(3, FIELD_TIME);
    int64_t discarded_offset ROW(5, MODEL_NONE); /* The last one, or MODEL_NONE. */
    /* The group's settings at the last event; 0 before the first. */
    int32_t count_limit ROW(6, FIELD_BOUNDED, .max = INT32_MAX);
    int32_t lock_ms ROW(7, FIELD_BOUNDED, .max = INT32_MAX);
    bool has_dead_letters ROW(8);
    int64_t acquired_count ROW(9, FIELD_QUANTITY); /* The records that members hold now. */
    /* The oldest record that was delivered and is not finished, or MODEL_NONE. */
    int64_t oldest_offset ROW(10, MODEL_NONE);
    int64_t oldest_ms ROW(11, FIELD_TIME); /* Its first delivery by the present leader. */
    int32_t oldest_delivery_count ROW(12, FIELD_BOUNDED, .max = INT16_MAX);
    enum delivery_lock oldest_lock ROW(13, FIELD_BOUNDED, .max = DELIVERY_RENEWED);
};

struct group_deliveries {
    struct model_deliveries sum;
    /* The partitions of sum.discarded_offset and sum.oldest_offset, or NULL. */
    const struct model_offset *discarded_in;
    const struct model_offset *oldest_in;
    bool is_known;    /* Some partition has counts. */
    bool is_complete; /* All have. */
};

extern const struct model_deliveries deliveries_none;

/* Returns the time of the latest event of any kind. */
int64_t deliveries_last_ms(const struct model_deliveries *d);
/* Returns the recent records that were accepted, rejected or discarded. */
int64_t deliveries_recently_finished(const struct model_deliveries *d);
/* Returns the recent deliveries that have ended in any way. */
int64_t deliveries_recently_ended(const struct model_deliveries *d);
/* Adds `part` to `sum`, which starts as deliveries_none. */
void deliveries_add(struct model_deliveries *sum, const struct model_deliveries *part);
struct group_deliveries deliveries_of_group(const struct model_group *g);
/* Returns "locked", "renewed" or "available", or NULL if there is no unfinished record. */
const char *deliveries_oldest_state(const struct model_deliveries *d);
/* Appends a phrase such as "delivered 2 times in 4m, under a renewed lock". */
void deliveries_describe_oldest(const struct model_deliveries *d, int64_t now_ms,
                                char out[TEXT_MAX]);
