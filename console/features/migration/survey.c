/* Happy path: features -> each broker's configs and groups -> the other controllers -> topics ->
 * group configs -> quotas -> ACLs -> self-healing, restores and held topics, if the broker is
 * Barnabas.
 *
 * Failure modes: Kafka filters some lists by the user's permissions without reporting an error, so
 * the survey also establishes that each such list is complete. */
#include "console/features/migration/survey.h"

#include <arpa/inet.h>

#include "common/acl/acl.h"
#include "common/base/version.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/describe_acls.h"
#include "common/wire/messages/describe_client_quotas.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_policies.h"
#include "common/wire/messages/describe_quorum.h"
#include "common/wire/messages/describe_restores.h"
#include "common/wire/messages/describe_self_healing.h"
#include "common/wire/messages/list_blocked_principals.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/reflection.h"
#include "common/wire/restore.h"
#include "common/wire/self_healing.h"
#include "console/client/admin_client.h"
#include "console/features/migration/rules.h"
#include "console/features/migration/survey_internal.h"

enum { ENDPOINT_BROKERS = 1, ENDPOINT_CONTROLLERS = 2, QUOTA_MATCH_ANY = 2 };

/* Opens s->session, which the caller closes if this succeeds. */
static bool open_session(const struct survey *s, const char *object, const char *addresses)
{
    struct err_text text;
    struct target target = {.bootstrap = addresses, .connection = s->connection};
    session_open(s->session, NULL, NULL);
    if (session_connect(s->session, &target, &text) != ERR_NONE) {
        migration_report_add(s->report, MIGRATION_UNCHECKED, object,
                             "Give the address with -b HOST:PORT.", "Cannot connect: %s.",
                             text.text);
        session_close(s->session);
        return false;
    }
    admin_client_set_read_only(s->session->client);
    return true;
}

static bool offers(const struct api_versions_response *versions, int16_t api_key, int16_t version)
{
    return ARRAY_ANY(api, versions->api_keys.items, versions->api_keys.count,
                     api->api_key == api_key && api->max_version >= version);
}

static void check_features(const struct survey *s, const struct api_versions_response *versions)
{
    FOR_EACH_ITEM(feature, versions->finalized_features) {
        migration_check_feature(s->report, wire_str_dup(s->arena, feature->name),
                                feature->max_version_level);
    }
    if (versions->finalized_features.count <= 0) {
        migration_report_add(s->report, MIGRATION_UNCHECKED, "cluster",
                             "Upgrade to Kafka 3.7 or later, and wait until the node has started.",
                             "The node reports no feature levels.");
    }
}

static void report_zookeeper(const struct survey *s, const char *object)
{
    migration_report_add(
        s->report, MIGRATION_BLOCKER, object,
        "Upgrade to Kafka 3.9, and finalize its migration from ZooKeeper to KRaft.",
        "ZooKeeper mode is not supported.");
}

/* Checks a node's configs, and returns its controller.quorum.voters or NULL. */
static char *check_node(const struct survey *s, int32_t id)
{
    struct describe_configs_request_resource resource = {
        .resource_type = MIGRATION_NODE,
        .resource_name = wire_str(arena_printf(s->arena, "%d", id)),
        .configuration_keys.count = -1};
    struct describe_configs_request body = {.resources = {.items = &resource, .count = 1}};
    struct describe_configs_response response;
    struct survey_request r = {survey_node_name(s, id), "configs", id, WIRE_DESCRIBE_CONFIGS,
                               .body = &body};
    if (!survey_call(s, &r, &response) ||
        !survey_succeeded(s, &r,
                          response.results.count == 1 ? response.results.items->error_code
                                                      : KAFKA_UNKNOWN_SERVER_ERROR)) {
        return NULL;
    }
    const struct describe_configs_response_result *configs = response.results.items;
    migration_check_configs(s->report, r.object, configs);
    if (strcmp(migration_config_value(s->report, configs, "zookeeper.metadata.migration.enable"),
               "true") == 0) {
        report_zookeeper(s, r.object);
    }
    return migration_config_value(s->report, configs, "controller.quorum.voters");
}

static const char *voter_address(const struct survey *s,
                                 const struct describe_quorum_response *quorum,
                                 const char *static_voters, int32_t id)
{
    FOR_EACH_ITEM(node, quorum->nodes) {
        if (node->node_id == id && node->listeners.count > 0) {
            const char *host = wire_str_dup(s->arena, node->listeners.items->host);
            return arena_printf(s->arena, strchr(host, ':') != NULL ? "[%s]:%d" : "%s:%d", host,
                                node->listeners.items->port);
        }
    }
    for (char *rest = arena_strdup(s->arena, static_voters); rest != NULL;) {
        char *end = NULL;
        if (strtol(strsep(&rest, ","), &end, 10) == id && *end == '@') {
            return end + 1;
        }
    }
    return "";
}

/* Checks the voters that are not brokers, through their controller listeners (KIP-919). */
static void check_controllers(const struct survey *s,
                              const struct describe_cluster_response *cluster,
                              const char *static_voters)
{
    struct describe_quorum_request_partition partition = {0};
    struct describe_quorum_request_topic topic = {.topic_name = wire_str("__cluster_metadata"),
                                                  .partitions = {.items = &partition, .count = 1}};
    struct describe_quorum_request body = {.topics = {.items = &topic, .count = 1}};
    struct describe_quorum_response response;
    struct survey_request r = {"cluster", "list of controllers", -1, WIRE_DESCRIBE_QUORUM,
                               .body = &body};
    if (!survey_call(s, &r, &response) || !survey_succeeded(s, &r, response.error_code)) {
        return;
    }
    if (response.topics.count != 1 || response.topics.items->partitions.count != 1) {
        survey_succeeded(s, &r, KAFKA_UNKNOWN_SERVER_ERROR);
        return;
    }
    const struct describe_quorum_response_partition *log = response.topics.items->partitions.items;
    survey_succeeded(s, &r, log->error_code);
    FOR_EACH_ITEM(voter, log->current_voters) {
        int32_t id = voter->replica_id;
        bool is_broker = ARRAY_ANY(broker, cluster->brokers.items, cluster->brokers.count,
                                   broker->broker_id == id);
        struct session session;
        struct survey direct = *s;
        direct.session = &session;
        direct.remedy = "Repeat the check with -b set to a controller, and with the "
                        "--command-config that its listener needs.";
        if (!is_broker && open_session(&direct, survey_node_name(s, id),
                                       voter_address(s, &response, static_voters, id))) {
            check_node(&direct, id);
            session_close(&session);
        }
    }
}

static bool is_canonical_address(const char *name)
{
    char canonical[INET6_ADDRSTRLEN];
    struct acl_network address = acl_network_parse(name);
    return address.size > 0 &&
           inet_ntop(address.size == 4 ? AF_INET : AF_INET6, address.bytes, canonical,
                     sizeof canonical) != NULL &&
           strcmp(name, canonical) == 0;
}

/* Reads a listing of the whole cluster, which is empty on failure. The failure is reported, unless
 * it is the error `disabled`, with which a cluster says that it lacks the feature. */
static void read_listing(const struct survey *s, const char *subject, int16_t api_key,
                         const void *body, enum kafka_error disabled, void *response)
{
    const struct wire_message *type = wire_api_of(api_key)->response;
    struct survey_request r = {"cluster", subject, -1, api_key, .body = body};
    const enum kafka_error *code =
        wire_value_field(wire_value_view(type, wire_message_max(type), response), "error_code").at;
    if (!survey_call(s, &r, response) || (*code != KAFKA_NONE && *code == disabled) ||
        !survey_succeeded(s, &r, *code)) {
        memset(response, 0, wire_message_size(type));
    }
}

static void check_quotas(const struct survey *s)
{
    struct describe_client_quotas_request_component filter = {
        .entity_type = wire_str("ip"), .match_type = QUOTA_MATCH_ANY, .match = WIRE_STR_NULL};
    struct describe_client_quotas_request body = {.components = {.items = &filter, .count = 1}};
    struct describe_client_quotas_response response;
    read_listing(s, "quotas", WIRE_DESCRIBE_CLIENT_QUOTAS, &body, KAFKA_NONE, &response);
    FOR_EACH_ITEM(entry, response.entries) {
        FOR_EACH_ITEM(entity, entry->entity) {
            if (entity->entity_name.size > 0 &&
                !is_canonical_address(wire_str_dup(s->arena, entity->entity_name))) {
                migration_report_add(
                    s->report, MIGRATION_BLOCKER, survey_name(s, "ip", entity->entity_name),
                    "Set the quota for the address with `barnabas quota alter`, and remove this "
                    "one "
                    "with `barnabas quota delete`.",
                    "An IP quota is enforced only for a numeric address in its shortest form.");
            }
        }
    }
}

static void check_acls(const struct survey *s)
{
    struct describe_acls_request body = {.resource_type_filter = ACL_ANY,
                                         .resource_name_filter = WIRE_STR_NULL,
                                         .pattern_type_filter = ACL_ANY,
                                         .principal_filter = WIRE_STR_NULL,
                                         .host_filter = WIRE_STR_NULL,
                                         .operation = ACL_ANY,
                                         .permission_type = ACL_ANY};
    struct describe_acls_response response;
    read_listing(s, "ACLs", WIRE_DESCRIBE_ACLS, &body, KAFKA_SECURITY_DISABLED, &response);
    FOR_EACH_ITEM(resource, response.resources) {
        FOR_EACH_ITEM(acl, resource->acls) {
            const char *host = wire_str_dup(s->arena, acl->host);
            if (strchr(host, '/') != NULL && acl_network_parse(host).size == 0) {
                migration_report_add(
                    s->report, MIGRATION_BLOCKER, survey_name(s, "principal", acl->principal),
                    "Create the ACL again without leading zeros in its range, and delete this one.",
                    "An ACL for the range %s would deny every host and allow none.", host);
            }
        }
    }
}

static void check_goal(const struct survey *s,
                       const struct describe_self_healing_response_goal *goal)
{
    const char *object = goal->broker_id >= 0 ? survey_node_name(s, goal->broker_id) : "cluster";
    if (goal->trigger == HEALING_DRAIN) {
        migration_report_add(
            s->report, MIGRATION_WARNING, object,
            "Before going back, let the drain finish and unregister the broker, or set its "
            "cordoned.log.dirs.",
            "Under Apache Kafka, a drained broker receives new replicas again.");
    }
    if (goal->moves_running > 0 || (goal->requested && goal->state != HEALING_GOAL_DONE)) {
        migration_report_add(
            s->report, MIGRATION_WARNING, object,
            "Before going back, let it finish or stop it with `barnabas healing cancel`.",
            "Under Apache Kafka, the %s goal starts no further moves, and its "
            "running moves lose their throttle.",
            healing_trigger_name(goal->trigger));
    }
}

/* Reports the stored work that the way back would lose. */
static void check_self_healing(const struct survey *s)
{
    struct describe_self_healing_request body = {0};
    struct describe_self_healing_response response;
    read_listing(s, "self-healing goals", WIRE_DESCRIBE_SELF_HEALING, &body,
                 KAFKA_UNSUPPORTED_VERSION, &response);
    FOR_EACH_ITEM(goal, response.goals) {
        check_goal(s, goal);
    }
}

static void check_restores(const struct survey *s)
{
    struct describe_restores_request body = {0};
    struct describe_restores_response response;
    read_listing(s, "restores", WIRE_DESCRIBE_RESTORES, &body, KAFKA_NONE, &response);
    FOR_EACH_ITEM(t, response.topics) {
        bool depends =
            t->state != RESTORE_DONE ||
            ARRAY_ANY(p, t->partitions.items, t->partitions.count, p->borrowed_segment_count > 0);
        if (depends) {
            migration_report_add(
                s->report, MIGRATION_BLOCKER, survey_name(s, "topic", t->name),
                "Before going back, let the restore and `barnabas backup claim --borrowed` finish.",
                "Apache Kafka would misread or delete the objects borrowed from "
                "the key prefix '%s'.",
                wire_str_dup(s->arena, t->key_prefix));
        }
    }
}

static void check_blocked_users(const struct survey *s)
{
    struct list_blocked_principals_request body = {0};
    struct list_blocked_principals_response response;
    read_listing(s, "blocked users", WIRE_LIST_BLOCKED_PRINCIPALS, &body, KAFKA_UNSUPPORTED_VERSION,
                 &response);
    FOR_EACH_ITEM(p, response.principals) {
        migration_report_add(
            s->report, MIGRATION_WARNING, survey_name(s, "principal", p->name),
            "Before going back, remove its credentials and tokens, or deny it everything with "
            "ACLs.",
            "Under Apache Kafka, a blocked user can log in again.");
    }
}

static void check_held_topics(const struct survey *s)
{
    struct list_deleted_topics_request body = {WIRE_STR_NULL, .includes_backups = true};
    struct list_deleted_topics_response response;
    read_listing(s, "deleted topics", WIRE_LIST_DELETED_TOPICS, &body, KAFKA_UNSUPPORTED_VERSION,
                 &response);
    FOR_EACH_ITEM(t, response.topics) {
        migration_report_add(
            s->report, MIGRATION_WARNING, survey_name(s, "topic", t->name),
            "Before going back, run `barnabas topic undelete` or `barnabas topic purge`.",
            "Under Apache Kafka, a deleted topic can no longer be undeleted or "
            "restored.");
    }
    if (response.renamed_tiered_count > 0) {
        migration_report_add(
            s->report, MIGRATION_WARNING, "cluster",
            "Before going back, delete each, and undelete it with --as and its first name.",
            "Apache Kafka cannot find the remote segments of a tiered topic that was undeleted "
            "under another name.");
    }
}

static void check_policies(const struct survey *s)
{
    struct describe_policies_request body = {0};
    struct describe_policies_response response;
    read_listing(s, "policies", WIRE_DESCRIBE_POLICIES, &body, KAFKA_UNSUPPORTED_VERSION,
                 &response);
    if (response.rules.count > 0) {
        migration_report_add(
            s->report, MIGRATION_WARNING, "cluster",
            "Before going back, replace the rules in `barnabas policy list` with plug-ins or ACLs.",
            "Under Apache Kafka, tenant policies are kept but not enforced.");
    }
}

static void check_brokers(const struct survey *s, const struct describe_cluster_response *cluster)
{
    const char *static_voters = "";
    FOR_EACH_ITEM(broker, cluster->brokers) {
        if (broker->is_fenced) {
            migration_report_add(
                s->report, MIGRATION_UNCHECKED, survey_node_name(s, broker->broker_id),
                arena_printf(s->arena,
                             "Start the broker, or remove it with `barnabas broker unregister %d`.",
                             (int)broker->broker_id),
                "A fenced broker cannot be read.");
            continue;
        }
        const char *voters = check_node(s, broker->broker_id);
        static_voters = voters != NULL ? voters : static_voters;
    }
    check_controllers(s, cluster, static_voters);
    struct metadata_request body = {.topics.count = -1};
    struct metadata_response metadata;
    struct survey_request r = {"cluster", "topics", -1, WIRE_METADATA, .body = &body};
    if (survey_call(s, &r, &metadata) && survey_succeeded(s, &r, metadata.error_code)) {
        survey_topics(s, &metadata);
    }
    check_quotas(s);
    check_acls(s);
}

static void check_cluster(const struct survey *s)
{
    struct api_versions_request hello;
    struct api_versions_response versions;
    wire_defaults(&wire_api_versions_request, &hello);
    hello.client_software_name = wire_str("barnabas");
    hello.client_software_version = wire_str(version_release());
    struct survey_request r = {"cluster", "feature levels", -1, WIRE_API_VERSIONS, .body = &hello};
    if (!survey_call(s, &r, &versions) || !survey_succeeded(s, &r, versions.error_code)) {
        return;
    }
    if (!offers(&versions, WIRE_DESCRIBE_QUORUM, 0)) {
        report_zookeeper(s, "cluster");
        return;
    }
    check_features(s, &versions);
    bool of_brokers = offers(&versions, WIRE_METADATA, 0);
    struct describe_cluster_request body = {
        .endpoint_type = of_brokers ? ENDPOINT_BROKERS : ENDPOINT_CONTROLLERS,
        .include_fenced_brokers = of_brokers && offers(&versions, WIRE_DESCRIBE_CLUSTER, 2)};
    struct describe_cluster_response cluster;
    r = (struct survey_request){"cluster", "list of nodes", -1, WIRE_DESCRIBE_CLUSTER,
                                .body = &body};
    if (!survey_call(s, &r, &cluster) || !survey_succeeded(s, &r, cluster.error_code)) {
        return;
    }
    if (of_brokers) {
        check_brokers(s, &cluster);
        if (offers(&versions, WIRE_DESCRIBE_SELF_HEALING, 0)) {
            check_self_healing(s);
        }
        if (offers(&versions, WIRE_DESCRIBE_RESTORES, 0)) {
            check_restores(s);
        }
        if (offers(&versions, WIRE_LIST_BLOCKED_PRINCIPALS, 0)) {
            check_blocked_users(s);
        }
        if (offers(&versions, WIRE_DESCRIBE_POLICIES, 0)) {
            check_policies(s);
        }
        if (offers(&versions, WIRE_LIST_DELETED_TOPICS, 0)) {
            check_held_topics(s);
        }
    } else {
        FOR_EACH_ITEM(controller, cluster.brokers) {
            check_node(s, controller->broker_id);
        }
        migration_report_add(s->report, MIGRATION_UNCHECKED, "cluster",
                             "Also run the check with -b set to a broker.",
                             "Brokers and topics cannot be read through a controller.");
    }
}

void migration_survey(const char *bootstrap, struct connection_options *connection,
                      int64_t timeout_ms, void (*progress)(const char *object),
                      struct migration_report *report)
{
    struct session session;
    struct survey s = {.session = &session,
                       .connection = connection,
                       .timeout_ms = timeout_ms,
                       .progress = progress,
                       .report = report,
                       .arena = &report->arena};
    if (open_session(&s, "cluster", bootstrap)) {
        check_cluster(&s);
        session_close(&session);
    }
}
