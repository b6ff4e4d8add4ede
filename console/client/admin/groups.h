/* Questions and changes about groups and their offsets. A request about one group goes to its
 * coordinator. See admin.h for the rules. */
#pragma once

#include "console/client/admin/partitions.h"

struct admin_listed_group {
    const char *name;
    const char *protocol_type;
};

struct admin_groups {
    struct admin_result result;
    struct admin_listed_group *items;
    int count;
};

/* Lists the groups that one broker coordinates. */
const struct admin_groups *admin_list_groups(struct admin admin, int32_t broker);

enum admin_group_protocol { ADMIN_CLASSIC_GROUP, ADMIN_CONSUMER_GROUP, ADMIN_STREAMS_GROUP };

struct admin_group {
    struct admin_result result; /* Its only entry has the group's error. */
    int member_count;
    int32_t authorized_operations; /* Only the second function sets it. Negative if unknown. */
};

const struct admin_group *admin_describe_group(struct admin admin, const char *group,
                                               enum admin_group_protocol protocol);
/* Works for a group of any protocol, and for one that does not exist. */
const struct admin_group *admin_describe_group_operations(struct admin admin, const char *group);
const struct admin_result *admin_delete_group(struct admin admin, const char *group);

struct admin_member {
    const char *id;
    const char *instance_id; /* May be NULL. */
};

/* The entries are named by the members' ids. */
const struct admin_result *admin_remove_members(struct admin admin, const char *group,
                                                const struct admin_member *members, int count);

/* Sets the `offset` and `metadata` of an entry for each partition that has a committed offset. */
const struct admin_result *admin_fetch_offsets(struct admin admin, const char *group);
/* Does the same for these partitions. Where the coordinator can, it returns UNSTABLE_OFFSET_COMMIT
 * for one in which an open transaction has a commit (KIP-447). */
const struct admin_result *admin_fetch_stable_offsets(struct admin admin, const char *group,
                                                      struct admin_partitions partitions);
/* Commits each `offset`, which a group with members refuses. `topic_id` may be NULL or zero.
 * Otherwise it is that of all the partitions, and from Kafka 4.2 on keeps the offsets from a new
 * topic of the same name. */
const struct admin_result *admin_commit_offsets(struct admin admin, const char *group,
                                                struct admin_partitions partitions,
                                                const struct uuid *topic_id);
const struct admin_result *admin_delete_offsets(struct admin admin, const char *group,
                                                struct admin_partitions partitions);
/* Sets the start offsets of a share group to each `offset`, which may be -1 for none. */
const struct admin_result *admin_alter_share_offsets(struct admin admin, const char *group,
                                                     struct admin_partitions partitions);
/* Deletes a share group's state of the partitions' whole topics. Each topic has one entry. */
const struct admin_result *admin_delete_share_offsets(struct admin admin, const char *group,
                                                      struct admin_partitions partitions);
