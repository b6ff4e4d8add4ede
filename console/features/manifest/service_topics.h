/* Recognizes the topics in which a service keeps its own state. Kafka does not flag them as
 * internal, and their owners create them, so a manifest rarely lists them. */
#pragma once

#include "common/base/prelude.h"

/* What the cluster's groups reveal, from the weakest evidence to the strongest. */
enum service_evidence {
    SERVICE_NO_GROUP,
    SERVICE_GROUPS_UNKNOWN,
    SERVICE_REGISTRY_GROUP,
    SERVICE_CONNECT_GROUP
};

/* Returns why pruning must spare the topic, as a static text, or NULL if it need not.
 * `may_be_compacted` is also true if the topic's cleanup.policy is unknown. */
const char *service_topics_explain(const char *name, bool may_be_compacted,
                                   enum service_evidence evidence);
