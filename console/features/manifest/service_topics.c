#include "console/features/manifest/service_topics.h"

#include <fnmatch.h>

/* Names also identify the topics of a stopped service, whose group may have expired. The first
 * match counts. tests/console/features/manifest/test_console_service_topics.c gives the sources. */
static const struct naming_rule {
    const char *reason;
    bool needs_compaction;
    const char *patterns[5]; /* Ended by NULL. */
} rules[] = {
    {"named like a topic of ksqlDB", false, {"_confluent-ksql-*", "*ksql_processing_log"}},
    {"named like a topic of Kafka Streams",
     false,
     {"?*-changelog", "?*-repartition", "?*-subscription-registration*-topic",
      "?*-subscription-response*-topic"}},
    {"named like a topic of MirrorMaker",
     false,
     {"mm2*internal", "*checkpoints?internal", "heartbeats", "*.heartbeats"}},
    {"named like a topic of a schema registry",
     false,
     {"_schemas", "*kafkasql-journal", "*kafkasql-snapshots", "registry-events"}},
    {"named like a topic of Kafka Connect",
     false,
     {"*connect[-._]*configs", "*connect[-._]*offsets", "*connect[-._]*status"}},
    {"a leading _ marks the state of a service", false, {"_*"}},
    {"compacted, and named like a topic of Kafka Connect",
     true,
     {"*config*", "*offset*", "*status*"}},
    {"compacted, and named like a topic of a schema registry", true, {"*schema*"}},
};

const char *service_topics_explain(const char *name, bool may_be_compacted,
                                   enum service_evidence evidence)
{
    /* These services accept any name, and reveal it through no API, but they require compaction. */
    static const char *const doubts[] = {
        [SERVICE_GROUPS_UNKNOWN] =
            "it may store a service's state, and not all groups could be listed",
        [SERVICE_REGISTRY_GROUP] =
            "a schema registry uses this cluster, and may own any compacted topic",
        [SERVICE_CONNECT_GROUP] =
            "Kafka Connect uses this cluster, and may own any compacted topic"};
    FOR_EACH(rule, rules, ARRAY_LENGTH(rules)) {
        for (const char *const *pattern = rule->patterns; *pattern != NULL; pattern++) {
            if ((may_be_compacted || !rule->needs_compaction) &&
                fnmatch(*pattern, name, FNM_CASEFOLD) == 0) {
                return rule->reason;
            }
        }
    }
    return may_be_compacted ? doubts[evidence] : NULL;
}
