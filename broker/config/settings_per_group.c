/* Settings of an individual group. Each overrides the broker setting whose name has the prefix
 * "group.", if there is one. Sorted by name. */
#include "broker/config/settings_tables.h"

#include "broker/config/settings_table_macros.h"

#define ASSIGNMENT_INTERVAL_DOC                                                                    \
    "The minimum time between two computations of this group's target assignment."
#define OFFLOAD_DOC                                                                                \
    "Controls whether the assignment of this group is computed on a background thread."
#define HEARTBEAT_INTERVAL_DOC "The interval at which this group's members send heartbeats."
#define SESSION_TIMEOUT_DOC                                                                        \
    "Specifies how long the coordinator waits for a heartbeat before it removes a member from "    \
    "this group."

const struct setting_def table_per_group[] = {
    NUMBER("consumer.assignment.interval.ms", INT, "1000", 0, INT32_MAX, "ms", IMPLEMENTED, 0,
           ASSIGNMENT_INTERVAL_DOC),
    TEXT("consumer.assignor.offload.enable", BOOL, "true", IGNORED, HIDDEN, OFFLOAD_DOC),
    NUMBER("consumer.heartbeat.interval.ms", INT, "5000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           HEARTBEAT_INTERVAL_DOC),
    NUMBER("consumer.session.timeout.ms", INT, "45000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           SESSION_TIMEOUT_DOC),
    TEXT("errors.deadletterqueue.copy.record.enable", BOOL, "false", IMPLEMENTED, 0,
         "Controls whether a dead letter contains the key and the value of the original record."),
    TEXT("errors.deadletterqueue.topic.name", STRING, "", IMPLEMENTED, 0,
         "The topic that receives a dead letter for each record that this share group rejects or "
         "fails to process within the delivery limit (KIP-1191)."),
    NUMBER("share.assignment.interval.ms", INT, "1000", 0, INT32_MAX, "ms", IMPLEMENTED, 0,
           ASSIGNMENT_INTERVAL_DOC),
    TEXT("share.assignor.offload.enable", BOOL, "true", IGNORED, HIDDEN, OFFLOAD_DOC),
    TEXT("share.auto.offset.reset", STRING, "latest", IMPLEMENTED, 0,
         "Specifies where this share group starts in a partition that it has not read before: "
         "latest, earliest, or a time ago such as by_duration:PT2H."),
    NUMBER("share.delivery.count.limit", INT, "5", 2, INT32_MAX, "", IMPLEMENTED, 0,
           "The maximum number of times that a record is delivered to this share group."),
    NUMBER("share.heartbeat.interval.ms", INT, "5000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           HEARTBEAT_INTERVAL_DOC),
    CHOICE("share.isolation.level", STRING, "read_uncommitted", "read_committed|read_uncommitted",
           IMPLEMENTED, 0,
           "Controls whether this share group receives the records of open and aborted "
           "transactions."),
    NUMBER("share.partition.max.record.locks", INT, "2000", 100, INT32_MAX, "", IMPLEMENTED, 0,
           "The maximum number of records in one partition that this share group may have in "
           "flight."),
    NUMBER("share.record.lock.duration.ms", INT, "30000", 1000, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long a member may hold a record before the record can be delivered "
           "again."),
    TEXT("share.renew.acknowledge.enable", BOOL, "true", IMPLEMENTED, 0,
         "Controls whether the members of this share group may extend their locks (KIP-1222)."),
    NUMBER("share.session.timeout.ms", INT, "45000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           SESSION_TIMEOUT_DOC),
    NUMBER("streams.acceptable.recovery.lag", LONG, "10000", 0, INT64_MAX, "", IMPLEMENTED, HIDDEN,
           "The changelog lag, in offsets, up to which a member counts as caught up."),
    NUMBER("streams.assignment.interval.ms", INT, "1000", 0, INT32_MAX, "ms", IMPLEMENTED, 0,
           ASSIGNMENT_INTERVAL_DOC),
    CHOICE("streams.assignor.name", STRING, NULL, "sticky", IMPLEMENTED, 0,
           "The task assignor of this streams group."),
    TEXT("streams.assignor.offload.enable", BOOL, "true", IGNORED, HIDDEN, OFFLOAD_DOC),
    NUMBER("streams.heartbeat.interval.ms", INT, "5000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           HEARTBEAT_INTERVAL_DOC),
    NUMBER(
        "streams.initial.rebalance.delay.ms", INT, "3000", 0, INT32_MAX, "ms", IMPLEMENTED, 0,
        "Specifies how long the coordinator waits for more members before the first assignment."),
    NUMBER("streams.num.standby.replicas", INT, "0", 0, INT32_MAX, "", IMPLEMENTED, 0,
           "The number of standby replicas of each stateful task."),
    NUMBER("streams.num.warmup.replicas", INT, "2", 0, INT32_MAX, "", IGNORED, HIDDEN,
           "The maximum number of warm-up tasks. Kafka 4.4.0 assigns none either."),
    TEXT("streams.rack.aware.assignment.tags", LIST, "", IMPLEMENTED, 0,
         "The client tags, such as a rack or zone, that every member is expected to have."),
    NUMBER("streams.session.timeout.ms", INT, "45000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           SESSION_TIMEOUT_DOC),
    NUMBER("streams.task.offset.interval.ms", INT, "60000", 1, INT32_MAX, "ms", IMPLEMENTED, HIDDEN,
           "Specifies how often the members report their changelog offsets."),
    END_OF_TABLE,
};
