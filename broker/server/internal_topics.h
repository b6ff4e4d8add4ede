/* The replication of __consumer_offsets and __transaction_state. */
#ifndef BROKER_SERVER_INTERNAL_TOPICS_H
#define BROKER_SERVER_INTERNAL_TOPICS_H

#include "broker/metadata/image.h"

struct broker;

/* Returns the replication factor with which to create an internal topic: the value of the broker
 * setting `name`, or 1 if that is not set and this node is the whole cluster. */
int16_t internal_topics_replication_factor(const struct broker *broker, const char *name);
/* Logs a warning for each internal topic that has fewer replicas than it is configured to have and
 * the registered brokers could hold. The same finding is logged once. */
void internal_topics_check_replication(struct broker *broker, const struct image_delta *delta);

#endif
