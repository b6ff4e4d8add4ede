/* Share groups (KIP-932), whose members consume partitions together. Private to the group
 * coordinator.
 *
 * The group's progress is in the share coordinator (share/persister.h). The group only records for
 * which partitions such state exists, and assigns a partition once its state is initialized. */
#pragma once

#include "broker/coordinator/group/modern/modern_group.h"
#include "broker/env/audit.h"

/* The lists of a ShareGroupStatePartitionMetadata record. */
enum share_partition_status {
    SHARE_INITIALIZING, /* The share coordinator may or may not have the partition's state. */
    SHARE_INITIALIZED,
    SHARE_DELETING, /* Applies to a whole topic, whose only entry then has partition -1. */
};

struct share_group {
    struct modern_group base;
    /* The `epoch` of each entry holds an enum share_partition_status. */
    struct partition_set partitions;
    int32_t replay_epoch; /* coordinator_shard.replay_epoch of the record of `partitions`. */
    struct partition_set unadopted; /* The topics that await adoption, with partition -1. */
    bool targets_checked;           /* The targets are known to cover the initialized partitions. */
    /* groups.topics_version and the group epoch when all subscribed partitions were initialized. */
    uint64_t initialized_version;
    int32_t initialized_epoch;
    struct share_change *change; /* NULL unless the share coordinator's state is being changed. */
};

static inline struct share_group *share_group_of(const struct modern_group *group)
{
    return group->base->membership;
}

/* share_group.c */

extern const struct modern_protocol share_protocol;

/* Returns NULL if share groups are enabled, and otherwise a static message with the remedy. */
const char *share_protocol_disabled_reason(const struct groups *service);
/* Returns the shard of a group. Otherwise returns NULL, with UNSUPPORTED_VERSION and a *message, or
 * with an error of groups_find_shard_strict. */
struct group_shard *share_find_shard(struct groups *service, struct wire_str group_id,
                                     enum kafka_error *error, struct wire_str *message);

/* records.c */

/* Returns the memory of `count` entries of a group, with their state in the share coordinator. */
int64_t share_partitions_bytes(struct wire_str group_id, size_t count);
/* Like partition_set_by_topic, for the entries with this status. */
int32_t share_list_partitions(const struct partition_set *partitions,
                              enum share_partition_status status, struct arena *arena,
                              struct topic_slice **slices);
/* Returns true if the group's state for this topic predates a loss of the metadata, and the group
 * has written no record since the topic was adopted. A missing topic then proves no deletion. */
bool share_topic_is_inherited(const struct modern_group *group, const struct uuid *topic_id);
/* Returns true if the topic is inherited, and may yet be adopted. */
bool share_topic_awaits_adoption(const struct modern_group *group, const struct uuid *topic_id);
/* Adds the record that replaces share_group.partitions. It leaves out deleted topics. */
void share_write_partitions(struct modern_batch *batch, const struct partition_set *partitions);
/* Functions of share_protocol. */
void share_apply_partitions(struct modern_group *group, struct wire_str name, void *value,
                            struct arena *arena);
const void *share_current_value(const struct modern_group *group,
                                const struct current_assignment *current, struct arena *arena);
struct current_assignment share_read_current(struct modern_group *group, const void *value);

/* state_change.c */

/* A request to initialize or delete the state of partitions. */
struct share_change_request {
    int16_t api_key; /* WIRE_INITIALIZE_SHARE_GROUP_STATE or WIRE_DELETE_SHARE_GROUP_STATE. */
    /* Not empty. A deletion lists whole topics. The change takes the set over. */
    struct partition_set partitions;
    const int64_t *start_offsets; /* One for each partition. NULL selects the defaults. */
    /* Resumed with the first error. Its result is the struct share_change, unless the group could
     * not store the outcome. May be NULL. */
    struct group_wait *wait;
    struct audit_batch audit;
};

/* Starts a change of a group that has none in progress, and creates the group if necessary. `batch`
 * is an empty one from modern_batch_for. On an error nothing has
 * changed, and `wait` is not resumed. Without memory, the error is GROUP_NO_MEMORY_FOR_MEMBER. */
enum kafka_error share_change_start(struct modern_batch *batch,
                                    struct share_change_request *request);
/* Returns true if a change is in progress. `wait` is then resumed after it, without a result. */
bool share_change_defers(const struct modern_group *group, struct group_wait *wait);
/* Returns true if an administrator's change, which needs an empty group, is in progress. */
bool share_change_excludes_members(const struct modern_group *group);
/* Returns the outcome for a partition, or with -1 the first error of a topic. One that is not in
 * the change has no error. */
enum kafka_error share_change_error(const struct share_change *change, struct partition_id id);
/* Abandons the change in progress, if any, and fails the requests that wait for it. */
void share_change_cancel(struct share_group *group, enum kafka_error error);
/* Starts to initialize the subscribed partitions that have no state yet, unless a change is in
 * progress. `account` pays for them. */
enum kafka_error share_group_initialize_partitions(struct modern_group *group,
                                                   struct memory_account *account);
/* Returns true if the share coordinator may have state of the topic. */
bool share_group_has_topic(const struct modern_group *group, const struct uuid *topic_id);
/* Functions of share_protocol. */
bool share_group_prepare_deletion(struct group *base, struct group_wait *wait);
void share_group_drop_deleted_topics(struct group *base);

/* assignment.c */

/* Raises the group epoch if the targets lack a partition that has been initialized. */
enum kafka_error share_group_check_targets(struct modern_group *group);
/* Functions of share_protocol. */
void share_prepare_plan(struct assignment_plan *plan, struct modern_group *group);
void share_compute_plan(struct assignment_plan *plan);

/* The handlers of the APIs. */

void share_group_heartbeat(struct groups *service, struct coordinator_call *call);
void share_group_describe(struct groups *service, struct coordinator_call *call);
void share_group_describe_offsets(struct groups *service, struct coordinator_call *call);
void share_group_alter_offsets(struct groups *service, struct coordinator_call *call);
void share_group_delete_offsets(struct groups *service, struct coordinator_call *call);
void share_group_restore_offsets(struct groups *service, struct coordinator_call *call);
