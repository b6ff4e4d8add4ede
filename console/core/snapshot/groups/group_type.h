/* The table of group types. Other files read a row's properties, and do not test a type's name. */
#pragma once

#include "console/core/snapshot/model.h"

enum group_type_id { GROUP_CLASSIC, GROUP_CONSUMER, GROUP_SHARE, GROUP_STREAMS, GROUP_TYPE_COUNT };

struct group_type {
    enum group_type_id id;
    const char *name;        /* As ListGroups reports it. */
    const char *offset_name; /* Such as "committed offset". */
    const char *work_name;   /* What members are assigned: "partitions" or "tasks". */
    const char *stall_remedy;
    /* Kafka's tool for these groups, and its options that select one topic and all of them. */
    const char *tool;
    const char *topic_option;
    const char *all_topics_option;
    bool has_epochs; /* The group and its members have epochs, as in KIP-848. */
    /* The group has start offsets in the share coordinator (KIP-932) in place of committed offsets.
     * The broker computes its lag, and DescribeStatistics does not report its offsets. */
    bool has_share_state;
    /* A member's commit may include a batch that it has yet to process; see health/read_rate.h. */
    bool commits_ahead;
    bool has_topology;        /* The members run the tasks of a topology (KIP-1071). */
    bool accepts_leave_group; /* An operator can remove a member with LeaveGroup. */
};

extern const struct group_type group_types[GROUP_TYPE_COUNT];

/* Returns the classic type if the group's type is unknown or has not been read. */
const struct group_type *group_type_of(const struct model_group *g);
