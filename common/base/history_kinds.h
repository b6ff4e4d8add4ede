/* The kinds of events in a node's history (common/docs/monitoring.md). The numbers are stored and
 * sent, so new kinds go at the end. */
#pragma once

enum history_severity { HISTORY_INFO, HISTORY_WARNING, HISTORY_CRITICAL };

enum history_object {
    HISTORY_OBJECT_NONE,
    HISTORY_OBJECT_TOPIC,
    HISTORY_OBJECT_GROUP,
    HISTORY_OBJECT_NODE /* Never in a stored event, which has a node id instead. */
};

/* Each class has its own budget. */
enum history_class {
    HISTORY_CLASS_NODES,
    HISTORY_CLASS_PARTITIONS,
    HISTORY_CLASS_LOSSES,
    HISTORY_CLASS_CHANGES,
    HISTORY_CLASS_LOG,
    HISTORY_CLASS_CLIENTS,
    HISTORY_CLASS_ACCESS, /* A node returns these only to a request that selects a principal. */
    HISTORY_CLASSES
};

/* Unless a comment says otherwise, an event's node is the one that recorded it, and its count is
 * the number of occurrences that it summarizes. */
enum history_kind {
    HISTORY_NODE_STARTED,
    HISTORY_NODE_STOPPED,
    HISTORY_NODE_FAILED,  /* It stopped itself because of an error. */
    HISTORY_NODE_CRASHED, /* Recorded at the next start, with the time when it was last alive. */
    HISTORY_BROKER_SHUTTING_DOWN, /* For these three, the node is the broker. */
    HISTORY_BROKER_FENCED,
    HISTORY_BROKER_UNFENCED,
    HISTORY_QUORUM_LEADER, /* The node is the leader. It also ends HISTORY_QUORUM_LOST. */
    HISTORY_QUORUM_LOST,   /* The recording node has known no leader for several seconds. */

    /* These count the partitions in one metadata batch. */
    HISTORY_LEADERS_MOVED,      /* The node is the previous leader. */
    HISTORY_PARTITIONS_OFFLINE, /* The node is the previous leader. */
    HISTORY_PARTITIONS_ONLINE,  /* The node is the new leader. */
    HISTORY_ISR_SHRANK,         /* The node has left the ISR, and is still a replica. */
    HISTORY_ISR_EXPANDED,       /* The node has joined the ISR. */
    HISTORY_IN_SYNC,            /* The node is in the ISR of all its partitions again. Count: 1. */

    HISTORY_UNCLEAN_ELECTION, /* Counts partitions. The node is the new leader. */
    HISTORY_RECORDS_LOST,     /* Counts offsets. Several replicas can report the same ones. */

    HISTORY_CHANGE,        /* A line of the audit log. */
    HISTORY_CONFIG_CHANGE, /* Likewise, with the old and the new values. */
    HISTORY_HEALING,       /* A decision of self-healing. These three have no default node. */
    HISTORY_LOG_WARNING,
    HISTORY_LOG_ERROR,
    HISTORY_LINK_FAILED, /* For these two, the node is the peer. */
    HISTORY_LINK_RESTORED,
    HISTORY_CLIENT_PROBLEM,
    HISTORY_REPLICAS_REPLACED, /* The node's last replica outside an ISR was reassigned. */
    HISTORY_UNREADABLE,        /* The history's file, and any reports of losses in it. */
    HISTORY_GROUP_REBALANCED,
    HISTORY_RECOVERY_LOGIN,

    /* The count is the number of events of one day that this one stands for. */
    HISTORY_LOGIN,
    HISTORY_LOGIN_FAILED,
    HISTORY_DENIAL,
    HISTORY_READ_TOPIC,
    HISTORY_WROTE_TOPIC,
    HISTORY_KINDS
};

/* An event of HISTORY_CLASS_ACCESS also stands for the equal ones of up to this much later. Of the
 * equal events of one day (UTC), a history keeps the first and the last. */
enum { HISTORY_ACCESS_PERIOD_MS = 60 * 60 * 1000, HISTORY_DAY_MS = 24 * 60 * 60 * 1000 };

struct history_kind_info {
    const char *name; /* Such as "node_crashed". */
    enum history_class event_class;
    enum history_severity severity;
};

/* Returns a static row. A kind of a later release is named "unknown". */
const struct history_kind_info *history_kind_info(int kind);
