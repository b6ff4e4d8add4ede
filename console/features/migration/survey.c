/* Happy path: features -> each broker's configs and groups -> the other controllers -> topics ->
 * group configs -> quotas -> ACLs -> self-healing, restores and held topics, if the broker is
 * Barnabas.
 *
 * Failure modes: Kafka filters some lists by the user's permissions without reporting an error, so
 * the survey also establishes that each such list is complete. */
#include "console/features/migration/survey.h"

#include <arpa/inet.h>

#include "common/acl/acl.h"
#include "common/wire/kafka_error.h"
#include "common/wire/restore.h"
#include "common/wire/self_healing.h"
#include "console/client/admin/private_apis.h"
#include "console/client/admin/security.h"
#include "console/client/admin/topics.h"
#include "console/client/config/cluster_context.h"
#include "console/features/migration/rules.h"
#include "console/features/migration/survey_internal.h"

/* Returns false, after reporting it, if the addresses of s->admin are malformed. */
static bool can_connect(const struct survey *s, const char *object)
{
    if (s->admin.invalid_address != NULL) {
        migration_report_add(s->report, MIGRATION_UNCHECKED, object,
                             "Give the address with -b HOST:PORT.", "Cannot connect: %s.",
                             s->admin.invalid_address);
    }
    return s->admin.invalid_address == NULL;
}

static void check_features(const struct survey *s, const struct admin_versions *versions)
{
    FOR_EACH_ITEM(feature, versions->finalized) {
        migration_check_feature(s->report, feature->name, feature->level);
    }
    if (versions->finalized.count <= 0) {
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
static char *check_node(struct survey *s, int32_t id)
{
    auto described =
        admin_describe_broker(survey_ask(s, survey_node_name(s, id), "configs"), id, NULL);
    if (!survey_check(s, &described->result)) {
        return NULL;
    }
    const struct admin_resource *configs = described->items;
    migration_check_configs(s->report, s->object, configs);
    if (strcmp(migration_config_value(s->report, configs, "zookeeper.metadata.migration.enable"),
               "true") == 0) {
        report_zookeeper(s, s->object);
    }
    return migration_config_value(s->report, configs, "controller.quorum.voters");
}

static const char *voter_address(const struct survey *s, const struct admin_node *voter,
                                 const char *static_voters)
{
    if (voter->host != NULL) {
        return arena_printf(s->admin.arena, strchr(voter->host, ':') != NULL ? "[%s]:%d" : "%s:%d",
                            voter->host, (int)voter->port);
    }
    for (char *rest = arena_strdup(s->admin.arena, static_voters); rest != NULL;) {
        char *end = NULL;
        if (strtol(strsep(&rest, ","), &end, 10) == voter->id && *end == '@') {
            return end + 1;
        }
    }
    return "";
}

/* Checks the voters that are not brokers, through their controller listeners (KIP-919). */
static void check_controllers(struct survey *s, const struct admin_cluster *cluster,
                              const char *static_voters)
{
    auto quorum = admin_describe_voters(survey_ask(s, "cluster", "list of controllers"));
    survey_check(s, &quorum->result);
    FOR_EACH_ITEM(voter, quorum->nodes) {
        bool is_broker =
            ARRAY_ANY(b, cluster->nodes.items, cluster->nodes.count, b->id == voter->id);
        if (is_broker) {
            continue;
        }
        struct target target = {.bootstrap = voter_address(s, voter, static_voters),
                                .connection = s->connection,
                                .read_only = true};
        LOCAL_ADMIN(admin, &target, s->admin.timeout_ms);
        struct survey direct = *s;
        direct.admin = admin;
        direct.remedy = "Repeat the check with -b set to a controller, and with the "
                        "--command-config that its listener needs.";
        if (can_connect(&direct, survey_node_name(s, voter->id))) {
            check_node(&direct, voter->id);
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

/* Reports the failure of a listing, unless it is the error `disabled`, with which a cluster says
 * that it lacks the feature. Returns the response. */
static const void *check_listing(const struct survey *s, const struct admin_result *result,
                                 enum kafka_error disabled)
{
    if (result->error != ERR_NONE || result->code != disabled) {
        survey_check(s, result);
    }
    return result->response;
}

static void check_quotas(struct survey *s)
{
    const struct admin_result *quotas = admin_list_ip_quotas(survey_ask(s, "cluster", "quotas"));
    survey_check(s, quotas);
    FOR_EACH_ITEM(address, quotas->entries) {
        if (!is_canonical_address(address->name)) {
            migration_report_add(
                s->report, MIGRATION_BLOCKER, survey_name(s, "ip", address->name),
                "Set the quota for the address with `barnabas quota alter`, and remove this one "
                "with `barnabas quota delete`.",
                "An IP quota is enforced only for a numeric address in its shortest form.");
        }
    }
}

static void check_acls(struct survey *s)
{
    const struct admin_acls *acls = admin_list_acls(survey_ask(s, "cluster", "ACLs"));
    check_listing(s, &acls->result, KAFKA_SECURITY_DISABLED);
    FOR_EACH_ITEM(acl, *acls) {
        if (strchr(acl->host, '/') != NULL && acl_network_parse(acl->host).size == 0) {
            migration_report_add(
                s->report, MIGRATION_BLOCKER, survey_name(s, "principal", acl->principal),
                "Create the ACL again without leading zeros in its range, and delete this one.",
                "An ACL for the range %s would deny every host and allow none.", acl->host);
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

static void check_self_healing(struct survey *s)
{
    const struct describe_self_healing_response *response = check_listing(
        s, admin_describe_self_healing(survey_ask(s, "cluster", "self-healing goals")),
        KAFKA_UNSUPPORTED_VERSION);
    FOR_EACH_ITEM(goal, response->goals) {
        check_goal(s, goal);
    }
}

static void check_restores(struct survey *s)
{
    const struct describe_restores_response *response =
        check_listing(s, admin_describe_restores(survey_ask(s, "cluster", "restores")), KAFKA_NONE);
    FOR_EACH_ITEM(t, response->topics) {
        bool depends =
            t->state != RESTORE_DONE ||
            ARRAY_ANY(p, t->partitions.items, t->partitions.count, p->borrowed_segment_count > 0);
        if (depends) {
            migration_report_add(
                s->report, MIGRATION_BLOCKER, survey_name(s, "topic", t->name.data),
                "Before going back, let the restore and `barnabas backup claim --borrowed` finish.",
                "Apache Kafka would misread or delete the objects borrowed from "
                "the key prefix '%s'.",
                t->key_prefix.data);
        }
    }
}

static void check_blocked_users(struct survey *s)
{
    const struct list_blocked_principals_response *response =
        check_listing(s, admin_list_blocked_users(survey_ask(s, "cluster", "blocked users")),
                      KAFKA_UNSUPPORTED_VERSION);
    FOR_EACH_ITEM(p, response->principals) {
        migration_report_add(
            s->report, MIGRATION_WARNING, survey_name(s, "principal", p->name.data),
            "Before going back, remove its credentials and tokens, or deny it everything with "
            "ACLs.",
            "Under Apache Kafka, a blocked user can log in again.");
    }
}

static void check_held_topics(struct survey *s)
{
    struct list_deleted_topics_request body = {WIRE_STR_NULL, .includes_backups = true};
    const struct list_deleted_topics_response *response = check_listing(
        s, admin_list_deleted_topics(survey_ask(s, "cluster", "deleted topics"), body),
        KAFKA_UNSUPPORTED_VERSION);
    FOR_EACH_ITEM(t, response->topics) {
        migration_report_add(
            s->report, MIGRATION_WARNING, survey_name(s, "topic", t->name.data),
            "Before going back, run `barnabas topic undelete` or `barnabas topic purge`.",
            "Under Apache Kafka, a deleted topic can no longer be undeleted or "
            "restored.");
    }
    if (response->renamed_tiered_count > 0) {
        migration_report_add(
            s->report, MIGRATION_WARNING, "cluster",
            "Before going back, delete each, and undelete it with --as and its first name.",
            "Apache Kafka cannot find the remote segments of a tiered topic that was undeleted "
            "under another name.");
    }
}

static void check_policies(struct survey *s)
{
    const struct describe_policies_response *response =
        check_listing(s, admin_describe_policies(survey_ask(s, "cluster", "policies")),
                      KAFKA_UNSUPPORTED_VERSION);
    if (response->rules.count > 0) {
        migration_report_add(
            s->report, MIGRATION_WARNING, "cluster",
            "Before going back, replace the rules in `barnabas policy list` with plug-ins or ACLs.",
            "Under Apache Kafka, tenant policies are kept but not enforced.");
    }
}

/* What the way back from Barnabas would lose, with the API that reveals it. */
static const struct {
    int16_t api_key;
    void (*check)(struct survey *s);
} private_checks[] = {
    {WIRE_DESCRIBE_SELF_HEALING, check_self_healing},    {WIRE_DESCRIBE_RESTORES, check_restores},
    {WIRE_LIST_BLOCKED_PRINCIPALS, check_blocked_users}, {WIRE_DESCRIBE_POLICIES, check_policies},
    {WIRE_LIST_DELETED_TOPICS, check_held_topics},
};

static void check_brokers(struct survey *s, const struct admin_cluster *cluster)
{
    const char *static_voters = "";
    FOR_EACH_ITEM(broker, cluster->nodes) {
        if (broker->is_fenced) {
            migration_report_add(
                s->report, MIGRATION_UNCHECKED, survey_node_name(s, broker->id),
                arena_printf(s->admin.arena,
                             "Start the broker, or remove it with `barnabas broker unregister %d`.",
                             (int)broker->id),
                "A fenced broker cannot be read.");
            continue;
        }
        const char *voters = check_node(s, broker->id);
        static_voters = voters != NULL ? voters : static_voters;
    }
    check_controllers(s, cluster, static_voters);
    const struct admin_metadata *metadata = admin_list_topics(survey_ask(s, "cluster", "topics"));
    if (survey_check(s, &metadata->result)) {
        survey_topics(s, metadata);
    }
    check_quotas(s);
    check_acls(s);
}

static void check_cluster(struct survey *s)
{
    auto versions = admin_describe_versions(survey_ask(s, "cluster", "feature levels"));
    if (!survey_check(s, &versions->result)) {
        return;
    }
    if (!admin_versions_offer(versions, WIRE_DESCRIBE_QUORUM, 0)) {
        report_zookeeper(s, "cluster");
        return;
    }
    check_features(s, versions);
    bool of_brokers = admin_versions_offer(versions, WIRE_METADATA, 0);
    struct admin_cluster_query query = {
        .of_controllers = !of_brokers,
        .with_fenced = of_brokers && admin_versions_offer(versions, WIRE_DESCRIBE_CLUSTER, 2)};
    auto cluster = admin_describe_cluster(survey_ask(s, "cluster", "list of nodes"), query);
    if (!survey_check(s, &cluster->result)) {
        return;
    }
    if (of_brokers) {
        check_brokers(s, cluster);
        FOR_EACH(row, private_checks, ARRAY_LENGTH(private_checks)) {
            if (admin_versions_offer(versions, row->api_key, 0)) {
                row->check(s);
            }
        }
    } else {
        FOR_EACH_ITEM(controller, cluster->nodes) {
            check_node(s, controller->id);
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
    struct target target = {.bootstrap = bootstrap, .connection = connection, .read_only = true};
    LOCAL_ADMIN(admin, &target, timeout_ms);
    struct survey s = {admin, connection, progress, .report = report};
    if (can_connect(&s, "cluster")) {
        check_cluster(&s);
    }
}
