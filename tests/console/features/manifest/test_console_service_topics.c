/* Tests which topics `cluster apply --prune` spares. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "console/features/manifest/service_topics.h"
#include "tests/support/test_main.h"

static void names_and_groups_identify_owners(UNUSED void **state)
{
    static const struct {
        const char *name;
        bool is_compacted;
        enum service_evidence evidence;
        const char *owner; /* A part of the reason, or NULL if the topic is pruned. */
    } cases[] = {
        /* Kafka 4.4.0, StreamsResetter.matchesInternalTopicFormat. */
        {"app-counts-changelog", .owner = "Streams"},
        {"app-KSTREAM-AGGREGATE-STATE-STORE-0000000003-repartition", .owner = "Streams"},
        {"app-join-subscription-registration-topic", .owner = "Streams"},
        {"app-join-subscription-response-topic", .owner = "Streams"},
        {"app-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000006-topic", .owner = "Streams"},
        {"app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic", .owner = "Streams"},
        /* ReplicationPolicy as of KIP-1074 (Kafka 4.0); the separator is a setting. */
        {"mm2-offset-syncs.east.internal", .owner = "MirrorMaker"},
        {"mm2-configs.east.internal", .owner = "MirrorMaker"},
        {"east.checkpoints.internal", .owner = "MirrorMaker"},
        {"east_checkpoints_internal", .owner = "MirrorMaker"},
        {"heartbeats", .owner = "MirrorMaker"},
        {"east.heartbeats", .owner = "MirrorMaker"},
        /* ksqlDB at commit 902fec3d, ReservedInternalTopics and ProcessingLogConfig. */
        {"_confluent-ksql-default__command_topic", .owner = "ksqlDB"},
        {"default_ksql_processing_log", .owner = "ksqlDB"},
        /* The default kafkastore.topic of Confluent; Karapace at commit 3389c748, constants.py. */
        {"_schemas", .owner = "registry"},
        /* Apicurio Registry, KafkaSqlConfiguration: snapshots since 3.0.0, events since 3.0.1. */
        {"kafkasql-journal", .owner = "registry"},
        {"kafkasql-snapshots", .owner = "registry"},
        {"registry-events", .owner = "registry"},
        /* Kafka 4.4.0 has no default names for Connect, and requires compaction
         * (TopicAdmin.verifyTopicCleanupPolicyOnlyCompact). These are the customary names. */
        {"connect-configs", .owner = "Connect"},
        {"docker-connect-offsets", .owner = "Connect"},
        {"connect-cluster-status", .owner = "Connect"},
        {"my_connect_statuses", true, .owner = "Connect"},
        {"cdc.offset.storage", true, .owner = "Connect"},
        {"team-schemas", true, .owner = "registry"},
        {"_other", .owner = "leading _"},
        {"blue", true, SERVICE_CONNECT_GROUP, "Connect"},
        {"blue", true, SERVICE_REGISTRY_GROUP, "registry"},
        {"blue", true, SERVICE_GROUPS_UNKNOWN, "could be listed"},
        {"blue", true, SERVICE_NO_GROUP, NULL},
        {"order-status", false, SERVICE_CONNECT_GROUP, NULL},
        {"connection-status", .owner = NULL},
        {"changelog", .owner = NULL},
        {"app-changelog-archive", .owner = NULL},
        {"audit.internal", .owner = NULL},
        {"device-heartbeats", .owner = NULL},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        const char *reason = service_topics_explain(c->name, c->is_compacted, c->evidence);
        if (c->owner == NULL ? reason != NULL
                             : reason == NULL || strstr(reason, c->owner) == NULL) {
            fail_msg("%s: %s", c->name, reason != NULL ? reason : "pruned");
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(names_and_groups_identify_owners)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
