/* The replication of the internal topics. */
#pragma once

#include "common/base/prelude.h"

struct broker;
struct image_delta;

/* Returns true if this node is the whole cluster. `ctx` is the struct broker. */
bool internal_topics_is_single_node(void *ctx);
/* Logs a warning for each internal topic that has fewer replicas than it is configured to have and
 * the registered brokers could hold. The same finding is logged once. */
void internal_topics_check_replication(struct broker *broker, const struct image_delta *delta);
