/* The replication settings that an operator has put into a node's configuration.
 *
 * A dedicated controller often lacks them, so each broker reports its own in every heartbeat.
 * Event-loop thread only. */
#pragma once

#include "broker/metadata/internal_topics.h"

struct broker_heartbeat_request;
struct settings;

enum { CONFIGURED_DEFAULT_FACTOR = BROKER_TOPIC_COUNT, CONFIGURED_FACTOR_COUNT };

/* Each value is 0 if its setting is not set. */
struct configured_replication {
    int32_t min_isr; /* The static min.insync.replicas, whatever overrides it. */
    /* Those of the topics of broker_topic_at(), and then default.replication.factor. The order is
     * a part of the protocol. */
    int32_t factors[CONFIGURED_FACTOR_COUNT];
};

/* Returns the name of the setting for an index of `factors`. */
const char *configured_replication_factor_setting(int index);
struct configured_replication configured_replication_of(const struct settings *values);
/* `request` borrows from `configured`. */
void configured_replication_report(struct configured_replication *configured,
                                   struct broker_heartbeat_request *request);
/* A value that is out of range counts as not set. Kafka and 0.13.0 report none. */
struct configured_replication
configured_replication_read(const struct broker_heartbeat_request *request);
/* Raises each value of `all` to that of `node`, so the safer one applies if nodes disagree. */
void configured_replication_merge(struct configured_replication *all,
                                  const struct configured_replication *node);
