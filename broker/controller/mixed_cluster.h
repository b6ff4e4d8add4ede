/* Finds the nodes that run Apache Kafka, and so lack Barnabas's own functions.
 *
 * A Barnabas node lists a private feature in its registration. Every kind of controller stores that
 * list, so it is known for a dead node and after a failover. The feature is never finalized,
 * because Kafka could then not join the cluster. See release_level_is_kafka() for what counts. */
#pragma once

#include "broker/controller/controller.h"
#include "broker/metadata/release_level.h"

/* Returns the id of a registered broker or of a voter that runs Kafka, or -1. Another voter that
 * has never registered counts as one. */
int32_t mixed_cluster_find_kafka_node(const struct controller *controller);
/* Returns 0 if there is no such node, and otherwise UNSUPPORTED_VERSION with the remedy. */
enum kafka_error mixed_cluster_check_no_kafka_node(const struct controller *controller,
                                                   struct err_text *text);
/* Returns true if that controller has registered, and runs Kafka. */
bool mixed_cluster_is_kafka_controller(const struct image *image, int32_t id);
/* Returns the id of a voter or a registered broker that last ran 0.13.0, or -1. */
int32_t mixed_cluster_find_previous_node(const struct controller *controller);
