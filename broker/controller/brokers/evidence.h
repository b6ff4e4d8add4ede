/* The active controller's evidence that a broker, one of its disks or one of its links has failed,
 * and the one function that judges it. The detectors only add and withdraw reports. Evidence is not
 * stored in the metadata log; a new controller has it after one round of heartbeats.
 *
 * A broker whose process has died is fenced at once (broker/server/liveness_probe.c). Three
 * detectors act on other faults before Kafka's timeouts: unresponsive_brokers.c, reachability.c and
 * hung_disks.c. They remove replicas from an ISR only if min.insync.replicas members remain
 * (broker/metadata/min_isr.h), so a false alarm costs a leader change, but no committed record. A
 * partition's leader judges its silent and full followers itself, because that must also work under
 * an Apache Kafka controller. */
#pragma once

#include "broker/metadata/image.h"

enum fault_kind {
    FAULT_INACTIVE = 1 << 0,      /* unregistered, fenced or in controlled shutdown */
    FAULT_SILENT = 1 << 1,        /* probably failed, although no timeout may have expired yet */
    FAULT_UNRESPONSIVE = 1 << 2,  /* see unresponsive_brokers.c */
    FAULT_HUNG_METADATA = 1 << 3, /* see hung_disks.c */
    FAULT_HUNG_DIRECTORY = 1 << 4,
    FAULT_BROKEN_LINK = 1 << 5 /* cannot fetch from another broker; see reachability.c */
};

struct fault_report {
    enum fault_kind kind;
    int32_t reporter;      /* the node id of the broker itself, or of the controller */
    struct uuid directory; /* the subject of FAULT_HUNG_DIRECTORY */
    int32_t leader;        /* the subject of FAULT_BROKEN_LINK */
};

enum { EVIDENCE_SLOW_FOLLOWERS_MAX = 16 };

/* The evidence about one broker in one broker epoch. Times are from env_now_ms(). */
struct evidence {
    bool is_heard;             /* This controller has received a heartbeat. */
    bool connected;            /* The connection of that heartbeat is still open. */
    int64_t last_heartbeat_ms; /* also the time of the broker's own reports */
    int64_t stalled_ms;        /* how long this node did not run since then */
    int64_t last_ping_ms;      /* moved forward by this node's stalls */
    int32_t ping_timeout_ms;   /* the longer of the two nodes' timeouts; 0 before the first ping */
    struct fault_report *reports; /* at most one heartbeat's, and one from the controller */
    size_t report_count;
    size_t report_capacity;
    /* The ISR members that lag behind this broker. That is no fault, and only lowers their rank. */
    int32_t slow_followers[EVIDENCE_SLOW_FOLLOWERS_MAX];
    int32_t slow_follower_count;
};

/* The controller that judges. */
struct evidence_observer {
    int64_t now_ms;
    int64_t session_timeout_ms;
    int32_t unresponsive_timeout_ms;
    bool is_local;       /* The broker runs in the controller's process. */
    bool follows_outage; /* Another broker restarted while no controller was active. */
};

/* What the broker is needed for. Faults of its other directories and links do not count. */
struct evidence_scope {
    const struct uuid *directory; /* a replica's log directory, or NULL for all directories */
    int32_t leader;               /* the broker that it has to fetch from, or -1 */
};

void evidence_add(struct evidence *evidence, struct fault_report report);
/* Removes the reports of node `reporter`. Returns true if there were any. */
bool evidence_withdraw(struct evidence *evidence, int32_t reporter);

/* Returns the broker's faults as a set of enum fault_kind, so 0 means healthy. `evidence` is NULL
 * if the broker has no session, and `broker` is NULL if it is not registered. The function is pure.
 */
unsigned evidence_judge(const struct evidence *evidence, const struct image_broker *broker,
                        const struct evidence_observer *observer, struct evidence_scope scope);
