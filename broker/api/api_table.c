/* The supported APIs, the listeners that serve them, their authorization checks (access.h), which
 * are those of Kafka 4.4.0, and their order on a connection. ApiVersions advertises exactly these
 * APIs, but the private ones at the end only to the console. */
#include "broker/api/handlers.h"

/* The checks with an operation take optional fields of struct access_check as further arguments. */
/* clang-format off */
#define CHECK(kind_, operation_, type, ...) \
    {.kind = (kind_), .operation = ACL_##operation_, .resource_type = ACL_##type, __VA_ARGS__}
#define PUBLIC                       {.kind = ACCESS_PUBLIC}
#define IN_HANDLER                   {.kind = ACCESS_HANDLER}
#define CLUSTER(op, ...)             CHECK(ACCESS_WHOLE, op, CLUSTER, __VA_ARGS__)
#define WHOLE(op, type, name, ...)   CHECK(ACCESS_WHOLE, op, type, .field = (name), __VA_ARGS__)
#define EACH(op, type, in, out, ...) \
    CHECK(ACCESS_EACH, op, type, .field = (in), .results = (out), __VA_ARGS__)
#define RESPONSE(function)           {.kind = ACCESS_RESPONSE, .edit = (function)}

static const struct api_row rows[] = {
    {WIRE_PRODUCE, API_BROKER, API_PIPELINED, api_produce, {IN_HANDLER}},
    {WIRE_FETCH, API_BROKER | API_CONTROLLER, API_SERIAL, api_fetch,
     {CLUSTER(CLUSTER_ACTION, .controller_only = true), IN_HANDLER}},
    {WIRE_LIST_OFFSETS, API_BROKER, API_SERIAL, api_list_offsets,
     {EACH(DESCRIBE, TOPIC, "topics", "topics")}},
    {WIRE_METADATA, API_BROKER, API_SERIAL, api_metadata, {IN_HANDLER}},
    {WIRE_OFFSET_COMMIT, API_BROKER, API_PIPELINED, api_group_call,
     {WHOLE(READ, GROUP, "group_id"), EACH(READ, TOPIC, "topics", "topics")}},
    {WIRE_OFFSET_FETCH, API_BROKER, API_SERIAL, api_group_call_with_topics,
     {WHOLE(DESCRIBE, GROUP, "group_id"),
      EACH(DESCRIBE, GROUP, "groups", "groups"),
      IN_HANDLER}},
    {WIRE_FIND_COORDINATOR, API_BROKER, API_SERIAL, api_find_coordinator, {IN_HANDLER}},
    {WIRE_JOIN_GROUP, API_BROKER, API_SERIAL, api_group_call, {WHOLE(READ, GROUP, "group_id")}},
    {WIRE_HEARTBEAT, API_BROKER, API_SERIAL, api_group_call, {WHOLE(READ, GROUP, "group_id")}},
    {WIRE_LEAVE_GROUP, API_BROKER, API_SERIAL, api_group_call, {WHOLE(READ, GROUP, "group_id")}},
    {WIRE_SYNC_GROUP, API_BROKER, API_SERIAL, api_group_call, {WHOLE(READ, GROUP, "group_id")}},
    {WIRE_DESCRIBE_GROUPS, API_BROKER, API_SERIAL, api_group_call,
     {EACH(DESCRIBE, GROUP, "groups", "groups"), RESPONSE(access_group_operations)}},
    {WIRE_LIST_GROUPS, API_BROKER, API_SERIAL, api_list_groups, {IN_HANDLER}},
    {WIRE_SASL_HANDSHAKE, API_BROKER | API_CONTROLLER, API_SERIAL, api_authenticate, {PUBLIC}},
    {WIRE_API_VERSIONS, API_BROKER | API_CONTROLLER, API_SERIAL, api_api_versions, {PUBLIC}},
    {WIRE_CREATE_TOPICS, API_FORWARDED, API_SERIAL, api_controller_call,
     {EACH(CREATE, TOPIC, "topics", "topics", .or_cluster = ACL_CREATE, .audit = true),
      RESPONSE(access_hide_topic_configs)}},
    {WIRE_DELETE_TOPICS, API_FORWARDED, API_SERIAL, api_controller_call,
     {EACH(DELETE, TOPIC, "topic_names", "responses", .or_cluster = ACL_DELETE,
           .decide = access_delete_topic_name, .audit = true),
      EACH(DELETE, TOPIC, "topics", "responses", .or_cluster = ACL_DELETE,
           .decide = access_delete_topic)}},
    {WIRE_DELETE_RECORDS, API_BROKER, API_SERIAL, api_delete_records,
     {EACH(DELETE, TOPIC, "topics", "topics", .audit = true)}},
    {WIRE_INIT_PRODUCER_ID, API_BROKER, API_SERIAL, api_init_producer_id, {IN_HANDLER}},
    {WIRE_OFFSET_FOR_LEADER_EPOCH, API_BROKER, API_SERIAL, api_offset_for_leader_epoch,
     {EACH(DESCRIBE, TOPIC, "topics", "topics", .or_cluster = ACL_CLUSTER_ACTION)}},
    {WIRE_ADD_PARTITIONS_TO_TXN, API_BROKER, API_SERIAL, api_add_partitions_to_txn, {IN_HANDLER}},
    {WIRE_ADD_OFFSETS_TO_TXN, API_BROKER, API_SERIAL, api_transaction_call,
     {WHOLE(WRITE, TRANSACTIONAL_ID, "transactional_id"), WHOLE(READ, GROUP, "group_id")}},
    {WIRE_END_TXN, API_BROKER, API_SERIAL, api_transaction_call,
     {WHOLE(WRITE, TRANSACTIONAL_ID, "transactional_id")}},
    {WIRE_WRITE_TXN_MARKERS, API_BROKER, API_SERIAL, api_write_txn_markers,
     {CLUSTER(CLUSTER_ACTION, .or_cluster = ACL_ALTER)}},
    {WIRE_TXN_OFFSET_COMMIT, API_BROKER, API_SERIAL, api_txn_offset_commit,
     {WHOLE(WRITE, TRANSACTIONAL_ID, "transactional_id"),
      WHOLE(READ, GROUP, "group_id"),
      EACH(READ, TOPIC, "topics", "topics")}},
    {WIRE_DESCRIBE_ACLS, API_BROKER | API_CONTROLLER, API_SERIAL, api_describe_acls,
     {CLUSTER(DESCRIBE)}},
    {WIRE_CREATE_ACLS, API_FORWARDED, API_SERIAL, api_controller_call,
     {CLUSTER(ALTER, .audit = true)}},
    {WIRE_DELETE_ACLS, API_FORWARDED, API_SERIAL, api_controller_call,
     {CLUSTER(ALTER, .audit = true)}},
    {WIRE_DESCRIBE_CONFIGS, API_BROKER | API_CONTROLLER, API_SERIAL, api_describe_configs,
     {EACH(DESCRIBE_CONFIGS, TOPIC, "resources", "results", .decide = access_describe_config)}},
    {WIRE_ALTER_CONFIGS, API_FORWARDED, API_SERIAL, api_alter_configs,
     {EACH(ALTER_CONFIGS, TOPIC, "resources", "responses", .decide = access_replace_config,
           .audit = true)}},
    {WIRE_ALTER_REPLICA_LOG_DIRS, API_BROKER, API_SERIAL, api_alter_replica_log_dirs, {IN_HANDLER}},
    {WIRE_DESCRIBE_LOG_DIRS, API_BROKER, API_SERIAL, api_describe_log_dirs, {CLUSTER(DESCRIBE)}},
    {WIRE_SASL_AUTHENTICATE, API_BROKER | API_CONTROLLER, API_SERIAL, api_authenticate, {PUBLIC}},
    {WIRE_CREATE_PARTITIONS, API_FORWARDED, API_SERIAL, api_controller_call,
     {EACH(ALTER, TOPIC, "topics", "results", .audit = true)}},
    {WIRE_DELETE_GROUPS, API_BROKER, API_SERIAL, api_group_deletion_call,
     {EACH(DELETE, GROUP, "groups_names", "results", .audit = true)}},
    {WIRE_ELECT_LEADERS, API_FORWARDED, API_SERIAL, api_controller_call,
     {CLUSTER(ALTER, .audit = true)}},
    {WIRE_INCREMENTAL_ALTER_CONFIGS, API_FORWARDED, API_SERIAL, api_incremental_alter_configs,
     {EACH(ALTER_CONFIGS, TOPIC, "resources", "responses", .decide = access_alter_config,
           .audit = true)}},
    {WIRE_ALTER_PARTITION_REASSIGNMENTS, API_FORWARDED, API_SERIAL, api_controller_call,
     {CLUSTER(ALTER, .audit = true)}},
    {WIRE_LIST_PARTITION_REASSIGNMENTS, API_FORWARDED, API_SERIAL, api_controller_call,
     {CLUSTER(DESCRIBE)}},
    {WIRE_OFFSET_DELETE, API_BROKER, API_SERIAL, api_group_deletion_call,
     {WHOLE(DELETE, GROUP, "group_id", .audit = true), EACH(READ, TOPIC, "topics", "topics")}},
    {WIRE_DESCRIBE_CLIENT_QUOTAS, API_BROKER, API_SERIAL, api_describe_client_quotas,
     {CLUSTER(DESCRIBE_CONFIGS)}},
    {WIRE_ALTER_CLIENT_QUOTAS, API_FORWARDED, API_SERIAL, api_controller_call,
     {CLUSTER(ALTER_CONFIGS, .audit = true)}},
    {WIRE_DESCRIBE_USER_SCRAM_CREDENTIALS, API_BROKER | API_CONTROLLER, API_SERIAL,
     api_describe_user_scram_credentials, {CLUSTER(DESCRIBE)}},
    {WIRE_ALTER_USER_SCRAM_CREDENTIALS, API_FORWARDED, API_SERIAL, api_controller_call,
     {CLUSTER(ALTER, .audit = true)}},
    {WIRE_VOTE, API_CONTROLLER, API_INDEPENDENT, api_quorum_call, {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_BEGIN_QUORUM_EPOCH, API_CONTROLLER, API_INDEPENDENT, api_quorum_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_END_QUORUM_EPOCH, API_CONTROLLER, API_INDEPENDENT, api_quorum_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_DESCRIBE_QUORUM, API_FORWARDED, API_SERIAL, api_describe_quorum, {CLUSTER(DESCRIBE)}},
    {WIRE_ALTER_PARTITION, API_CONTROLLER, API_INDEPENDENT, api_controller_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_UPDATE_FEATURES, API_FORWARDED, API_SERIAL, api_controller_call,
     {CLUSTER(ALTER, .audit = true)}},
    {WIRE_ENVELOPE, API_CONTROLLER, API_INDEPENDENT, api_envelope, {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_FETCH_SNAPSHOT, API_CONTROLLER, API_INDEPENDENT, api_quorum_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_DESCRIBE_CLUSTER, API_BROKER | API_CONTROLLER, API_SERIAL, api_describe_cluster,
     {CLUSTER(ALTER, .controller_only = true)}},
    {WIRE_BROKER_REGISTRATION, API_CONTROLLER, API_INDEPENDENT, api_controller_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_BROKER_HEARTBEAT, API_CONTROLLER, API_INDEPENDENT, api_controller_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_DESCRIBE_PRODUCERS, API_BROKER, API_SERIAL, api_describe_producers,
     {EACH(READ, TOPIC, "topics", "topics")}},
    {WIRE_UNREGISTER_BROKER, API_FORWARDED, API_SERIAL, api_controller_call,
     {CLUSTER(ALTER, .audit = true)}},
    {WIRE_DESCRIBE_TRANSACTIONS, API_BROKER, API_SERIAL, api_transaction_call,
     {EACH(DESCRIBE, TRANSACTIONAL_ID, "transactional_ids", "transaction_states"),
      IN_HANDLER}},
    {WIRE_LIST_TRANSACTIONS, API_BROKER, API_SERIAL, api_transaction_call, {IN_HANDLER}},
    {WIRE_ALLOCATE_PRODUCER_IDS, API_CONTROLLER, API_INDEPENDENT, api_controller_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_CONTROLLER_REGISTRATION, API_CONTROLLER, API_INDEPENDENT, api_controller_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_ASSIGN_REPLICAS_TO_DIRS, API_CONTROLLER, API_INDEPENDENT, api_controller_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_CONSUMER_GROUP_HEARTBEAT, API_BROKER, API_SERIAL, api_group_call,
     {WHOLE(READ, GROUP, "group_id"), WHOLE(DESCRIBE, TOPIC, "subscribed_topic_names")}},
    {WIRE_CONSUMER_GROUP_DESCRIBE, API_BROKER, API_SERIAL, api_group_call_with_topics,
     {EACH(DESCRIBE, GROUP, "group_ids", "groups"), IN_HANDLER,
      RESPONSE(access_consumer_group_operations)}},
    {WIRE_LIST_CONFIG_RESOURCES, API_BROKER, API_SERIAL, api_list_config_resources,
     {CLUSTER(DESCRIBE_CONFIGS)}},
    {WIRE_DESCRIBE_TOPIC_PARTITIONS, API_BROKER, API_SERIAL, api_describe_topic_partitions,
     {IN_HANDLER}},
    {WIRE_SHARE_FETCH, API_BROKER, API_SERIAL, api_share_fetch,
     {WHOLE(READ, GROUP, "group_id"), IN_HANDLER}},
    {WIRE_SHARE_ACKNOWLEDGE, API_BROKER, API_SERIAL, api_share_acknowledge,
     {WHOLE(READ, GROUP, "group_id"), IN_HANDLER}},
    {WIRE_ADD_RAFT_VOTER, API_FORWARDED, API_SERIAL, api_voter_call,
     {CLUSTER(ALTER, .audit = true)}},
    {WIRE_REMOVE_RAFT_VOTER, API_FORWARDED, API_SERIAL, api_voter_call,
     {CLUSTER(ALTER, .audit = true)}},
    {WIRE_UPDATE_RAFT_VOTER, API_CONTROLLER, API_INDEPENDENT, api_quorum_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_INITIALIZE_SHARE_GROUP_STATE, API_BROKER, API_SERIAL, api_share_state_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_READ_SHARE_GROUP_STATE, API_BROKER, API_SERIAL, api_share_state_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_WRITE_SHARE_GROUP_STATE, API_BROKER, API_PIPELINED, api_share_state_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_DELETE_SHARE_GROUP_STATE, API_BROKER, API_SERIAL, api_share_state_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_READ_SHARE_GROUP_STATE_SUMMARY, API_BROKER, API_SERIAL, api_share_state_call,
     {CLUSTER(CLUSTER_ACTION)}},
    {WIRE_UNREGISTER_CONTROLLER, API_FORWARDED, API_SERIAL, api_controller_call,
     {CLUSTER(ALTER, .audit = true)}},
    {WIRE_SKIP_DAMAGE, API_BROKER, API_SERIAL, api_skip_damage,
     {WHOLE(DELETE, TOPIC, "topic", .audit = true)}},
    {WIRE_DESCRIBE_STATISTICS, API_BROKER, API_SERIAL, api_describe_statistics, {IN_HANDLER}},
    {WIRE_PING, API_CONTROLLER, API_INDEPENDENT, api_ping, {CLUSTER(CLUSTER_ACTION)}},
};
/* clang-format on */

enum { ROW_COUNT = sizeof rows / sizeof rows[0] };

const struct api_row *api_table(int *count)
{
    *count = ROW_COUNT;
    return rows;
}

const struct api_row *api_row_of(int16_t key)
{
    for (int i = 0; i < ROW_COUNT; i++) {
        if (rows[i].key == key) {
            return &rows[i];
        }
    }
    return NULL;
}
