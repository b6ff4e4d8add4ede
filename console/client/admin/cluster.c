#include "console/client/admin/cluster.h"

#include "common/base/version.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/messages/add_raft_voter.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/describe_quorum.h"
#include "common/wire/messages/remove_raft_voter.h"
#include "common/wire/messages/unregister_broker.h"
#include "common/wire/messages/unregister_controller.h"
#include "common/wire/messages/update_features.h"
#include "console/client/admin/call.h"

static void read_cluster(struct admin_result *result, struct arena *arena)
{
    struct admin_cluster *cluster = (struct admin_cluster *)result;
    const struct describe_cluster_response *from = result->response;
    cluster->id = from->cluster_id.data;
    cluster->authorized_operations = from->cluster_authorized_operations;
    FOR_EACH_ITEM(b, from->brokers) {
        *PUSH_ITEM(arena, cluster->nodes) =
            (struct admin_node){b->broker_id, b->host.data, b->port, b->rack.data, b->is_fenced};
    }
}

const struct admin_cluster *admin_describe_cluster(struct admin admin,
                                                   struct admin_cluster_query query)
{
    struct describe_cluster_request body = {
        .include_cluster_authorized_operations = query.with_operations,
        .endpoint_type = query.of_controllers ? ENDPOINT_CONTROLLERS : ENDPOINT_BROKERS,
        .include_fenced_brokers = query.with_fenced};
    return ADMIN_CALL(admin, describe_cluster, &body, ADMIN_READS(admin_cluster, read_cluster));
}

static void read_voters(struct admin_result *result, struct arena *arena)
{
    struct admin_cluster *quorum = (struct admin_cluster *)result;
    const struct describe_quorum_response *from = result->response;
    result->code = admin_entry_at(result, 0).code;
    if (result->code != KAFKA_NONE || from->topics.items->partitions.count <= 0) {
        return;
    }
    FOR_EACH_ITEM(voter, from->topics.items->partitions.items->current_voters) {
        struct admin_node *node = PUSH_ITEM(arena, quorum->nodes);
        node->id = voter->replica_id;
        FOR_EACH_ITEM(listed, from->nodes) {
            if (listed->node_id == node->id && listed->listeners.count > 0) {
                node->host = listed->listeners.items->host.data;
                node->port = listed->listeners.items->port;
            }
        }
    }
}

const struct admin_cluster *admin_describe_voters(struct admin admin)
{
    struct describe_quorum_request_partition partition = {};
    struct describe_quorum_request_topic topic = {wire_str("__cluster_metadata"), {&partition, 1}};
    struct describe_quorum_request body = {.topics = {&topic, 1}};
    return ADMIN_CALL(admin, describe_quorum, &body, .entries = "topics.partitions",
                      ADMIN_READS(admin_cluster, read_voters));
}

static void read_versions(struct admin_result *result, struct arena *arena)
{
    struct admin_versions *versions = (struct admin_versions *)result;
    const struct api_versions_response *from = result->response;
    FOR_EACH_ITEM(api, from->api_keys) {
        *PUSH_ITEM(arena, versions->apis) =
            (struct admin_api){api->api_key, api->min_version, api->max_version};
    }
    FOR_EACH_ITEM(f, from->supported_features) {
        *PUSH_ITEM(arena, versions->supported) =
            (struct admin_feature){f->name.data, f->max_version};
    }
    FOR_EACH_ITEM(f, from->finalized_features) {
        *PUSH_ITEM(arena, versions->finalized) =
            (struct admin_feature){f->name.data, f->max_version_level};
    }
}

const struct admin_versions *admin_describe_versions(struct admin admin)
{
    WIRE_MESSAGE(api_versions_request, body);
    body.client_software_name = wire_str("barnabas");
    body.client_software_version = wire_str(version_release());
    return ADMIN_CALL(admin, api_versions, &body, ADMIN_READS(admin_versions, read_versions));
}

bool admin_versions_offer(const struct admin_versions *versions, int16_t api_key, int16_t version)
{
    return ARRAY_ANY(api, versions->apis.items, versions->apis.count,
                     api->key == api_key && api->max_version >= version);
}

static void read_updates(struct admin_result *result, UNUSED struct arena *arena)
{
    result->has_entries = result->entries.count > 0;
}

const struct admin_result *admin_update_features(struct admin admin, struct admin_features features,
                                                 bool upgrades)
{
    enum { UPGRADE = 1, SAFE_DOWNGRADE = 2 };
    struct update_features_request body = {.timeout_ms = ADMIN_TIMEOUT_MS,
                                           .validate_only = admin.validate_only};
    FOR_EACH_ITEM(f, features) {
        *PUSH_ITEM(admin.arena, body.feature_updates) =
            (struct update_features_request_feature_update){
                .feature = wire_str(f->name),
                .max_version_level = f->level,
                .upgrade_type = upgrades ? UPGRADE : SAFE_DOWNGRADE};
    }
    return ADMIN_CALL(admin, update_features, &body, .entries = "results", .read = read_updates);
}

const struct admin_result *admin_unregister_broker(struct admin admin, int32_t id)
{
    struct unregister_broker_request body = {.broker_id = id};
    return ADMIN_CALL(admin, unregister_broker, &body);
}

const struct admin_result *admin_unregister_controller(struct admin admin, int32_t id)
{
    struct unregister_controller_request body = {.controller_id = id};
    return ADMIN_CALL(admin, unregister_controller, &body);
}

const struct admin_result *admin_add_voter(struct admin admin, struct admin_voter voter,
                                           const struct admin_listener *listeners, int count)
{
    struct add_raft_voter_request body = {.cluster_id = wire_str(voter.cluster_id),
                                          .timeout_ms = ADMIN_TIMEOUT_MS,
                                          .voter_id = voter.id,
                                          .voter_directory_id = voter.directory_id,
                                          .ack_when_committed = true};
    FOR_EACH(l, listeners, count) {
        *PUSH_ITEM(admin.arena, body.listeners) =
            (struct add_raft_voter_request_listener){wire_str(l->name), wire_str(l->host), l->port};
    }
    return ADMIN_CALL(admin, add_raft_voter, &body);
}

const struct admin_result *admin_remove_voter(struct admin admin, struct admin_voter voter)
{
    struct remove_raft_voter_request body = {wire_str(voter.cluster_id), voter.id,
                                             voter.directory_id};
    return ADMIN_CALL(admin, remove_raft_voter, &body);
}
