/* Follows a broker through a stop and its return, so that the health panel tells them in one line
 * and does not judge each step as a new fault.
 *
 *   stopping -> down -> starting -> catching up -> back
 *
 * A crash begins with "down", and a poll may miss any step. Each step needs evidence, which Apache
 * Kafka gives too: a refused connection, and the node's fetches of the metadata log, which
 * DescribeQuorum lists for voters and observers. A step changes only how a problem is described,
 * never its severity. */
#pragma once

#include "console/core/snapshot/broker_status.h"

enum {
    /* The metadata and the broker's listener may disagree for this long, as when a broker is
     * unfenced just before it opens its port. After that, the disagreement is a fault. */
    RESTART_SETTLE_MS = 15000,
    /* A broker whose replicas get no closer to their leaders in this time is lagging. */
    RESTART_PROGRESS_MS = 30000
};

/* Sets `restart_step` and its two times in the broker's status. Call this once in each poll,
 * after model_derive() and before broker_pauses_update(). */
void broker_restart_update(struct model *draft, struct model_broker *b);
/* Returns how many records the broker's replicas outside the ISRs lack, or MODEL_UNKNOWN. */
int64_t broker_restart_sum_lag(const struct model *m, int32_t broker);
