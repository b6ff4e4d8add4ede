/* The table of the controller's APIs. task.c runs their handlers. */
#include "broker/controller/brokers/broker_failover.h"
#include "broker/controller/healing/healing.h"
#include "broker/controller/security/policies.h"
#include "broker/controller/shared/alter_entry.h"
#include "broker/controller/topics/adopt_topic.h"
#include "broker/controller/topics/deleted_topics.h"
#include "broker/controller/topics/restore_points.h"

/* A config change may have enabled unclean leader election. */
static void elect_after_config_change(struct controller *controller,
                                      const struct api_call *call UNUSED)
{
    (void)failover_elect_leaderless(controller); /* A failed append is logged. */
}

#define API(key, name) .api_key = (key), .handle = name##_handle, .reject = name##_reject
#define POLICIES       .uses_policies = true
#define FROM_NODE      .is_from_node = true, .may_span_batches = true

static const struct controller_api apis[] = {
    {API(WIRE_CREATE_TOPICS, create_topics), POLICIES},
    {API(WIRE_DELETE_TOPICS, delete_topics), POLICIES, .appended = deleted_topics_on_appended},
    {API(WIRE_LIST_DELETED_TOPICS, list_deleted_topics)},
    {API(WIRE_ALTER_DELETED_TOPIC, alter_deleted_topic), POLICIES},
    {API(WIRE_ADOPT_TOPIC, adopt_topic), POLICIES},
    {API(WIRE_BLOCK_PRINCIPAL, block_principal)},
    {API(WIRE_LIST_BLOCKED_PRINCIPALS, list_blocked_principals)},
    {API(WIRE_CREATE_ACLS, create_acls)},
    {API(WIRE_DELETE_ACLS, delete_acls)},
    {API(WIRE_ALTER_CONFIGS, alter_configs), POLICIES, .appended = elect_after_config_change},
    {API(WIRE_CREATE_PARTITIONS, create_partitions), POLICIES},
    {API(WIRE_CREATE_DELEGATION_TOKEN, create_delegation_token)},
    {API(WIRE_RENEW_DELEGATION_TOKEN, renew_delegation_token)},
    {API(WIRE_EXPIRE_DELEGATION_TOKEN, expire_delegation_token)},
    {API(WIRE_ALTER_CLIENT_QUOTAS, alter_client_quotas)},
    {API(WIRE_ELECT_LEADERS, elect_leaders), .may_span_batches = true},
    {API(WIRE_INCREMENTAL_ALTER_CONFIGS, incremental_alter_configs), POLICIES,
     .appended = elect_after_config_change},
    {API(WIRE_ALTER_PARTITION_REASSIGNMENTS, alter_partition_reassignments), POLICIES},
    {API(WIRE_LIST_PARTITION_REASSIGNMENTS, list_partition_reassignments)},
    {API(WIRE_ALTER_USER_SCRAM_CREDENTIALS, alter_user_scram_credentials)},
    {API(WIRE_ALTER_PARTITION, alter_partition), FROM_NODE},
    {API(WIRE_UPDATE_FEATURES, update_features)},
    {API(WIRE_BROKER_REGISTRATION, broker_registration), FROM_NODE},
    {API(WIRE_BROKER_HEARTBEAT, broker_heartbeat), FROM_NODE,
     .is_committed = broker_heartbeat_is_committed},
    {API(WIRE_UNREGISTER_BROKER, unregister_broker), FROM_NODE},
    {API(WIRE_ALLOCATE_PRODUCER_IDS, allocate_producer_ids), FROM_NODE},
    {API(WIRE_CONTROLLER_REGISTRATION, controller_registration), FROM_NODE},
    {API(WIRE_ASSIGN_REPLICAS_TO_DIRS, assign_replicas_to_dirs), FROM_NODE},
    {API(WIRE_UNREGISTER_CONTROLLER, unregister_controller)},
    {API(WIRE_UPDATE_RESTORE, update_restore), POLICIES, .appended = deleted_topics_on_appended},
    {API(WIRE_TAKE_OVER_TOPIC, take_over_topic)},
    {API(WIRE_PURGE_BACKUP, purge_backup)},
    {API(WIRE_DESCRIBE_POLICIES, describe_policies), POLICIES},
    {API(WIRE_ALTER_POLICIES, alter_policies), .may_span_batches = true},
    {API(WIRE_DESCRIBE_SELF_HEALING, describe_self_healing)},
    {API(WIRE_ALTER_SELF_HEALING, alter_self_healing)},
    {API(WIRE_ALTER_SHARED_ENTRY, alter_shared_entry)},
};

static const struct controller_api *api_of(int16_t api_key)
{
    return ARRAY_FIND(api, apis, ARRAY_LENGTH(apis), api->api_key == api_key);
}

bool controller_handles(int16_t api_key)
{
    return api_of(api_key) != NULL;
}

void controller_submit(struct controller *controller, struct api_call *call)
{
    tasks_enqueue(controller, api_of(call->api_key), call);
}

void controller_reject(struct api_call *call, enum kafka_error error, const char *message)
{
    call_set_error(api_of(call->api_key), call, error, message);
}

void calls_reject_waiting(struct controller *controller)
{
    ASSERT(controller->epoch == -1);
    LIST_DRAIN(call, &controller->waiting, struct api_call, node) {
        call_reject_inactive(controller, api_of(call->api_key), call);
    }
    tasks_reject(controller);
}
