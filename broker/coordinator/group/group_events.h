/* Why a group of any type has rebalanced, and its last refused write.
 *
 * The events are in memory only, so a new coordinator starts without them. Times are monotonic, and
 * 0 if they are unknown. */
#pragma once

#include "broker/coordinator/runtime/coordinator.h"
#include "common/wire/rebalance_trigger.h"

struct describe_statistics_response_activity;
struct group;

/* A zeroed string is empty. */
struct group_trigger {
    enum rebalance_trigger_kind kind;
    struct wire_str member_id;
    struct wire_str client_id;
    struct wire_str host;
    struct wire_str reason; /* The client's own (KIP-800). May be null. */
    int32_t port;           /* With `host`, it identifies the member's connection. 0 if unknown. */
    int32_t rebalance_timeout_ms;
    int64_t joined_ms;
};

enum group_write_kind { WRITE_MEMBERSHIP, WRITE_COMMIT };

struct refused_write {
    enum group_write_kind kind;
    enum kafka_error error; /* NONE if there is no such write. */
    int64_t bytes;
    int64_t at_ms;
};

/* Each has its own rate in the node's history, so that routine events cannot hide the others. */
enum group_event_class {
    GROUP_EVENT_ROUTINE,
    GROUP_EVENT_MEMBER_FAILURE,
    GROUP_EVENT_REFUSAL,
    GROUP_EVENT_CLASSES
};

struct group_events {
    int64_t changed_at; /* The change table's clock at the last change of the group's report. */
    int64_t rebalance_count;
    struct list triggers; /* Oldest first. */
    struct refused_write refused;
    int64_t restore_advanced_ms;
    /* Since when the log shows members without a break, or 0. A loaded member joined no earlier. */
    int64_t loaded_run_began_ms;
    int64_t next_history_ms[GROUP_EVENT_CLASSES];
};

/* Copies the trigger, and charges it to the group. It is dropped if the group's owner has no memory
 * left. */
void group_events_add(struct group *group, struct group_trigger trigger);
/* Notes a membership record with the Unix time `timestamp_ms` while the shard loads. Each time that
 * the group became empty yields a departure without a member. Otherwise a job that runs every five
 * minutes would seem to have lost its consumers in the three pauses after each rolling restart. */
void group_events_load_membership(struct group *group, bool has_members, int64_t timestamp_ms);
/* Records that a member of a streams group has reported progress in restoring its state. */
void group_events_note_restore(struct group *group);
/* Frees the triggers. */
void group_events_free(struct group *group);
/* Like coordinator_append, but logs and keeps a refusal, until a write of the same kind succeeds.
 * Oversized member metadata stays reported until the limit allows it. `group` is NULL if the batch
 * would create it. */
enum kafka_error group_events_append(struct coordinator_batch *batch, struct group *group,
                                     struct wire_str group_id, enum group_write_kind kind);
/* Treats the shard's last failed append as a refusal, if an operator can remedy its cause. */
void group_events_note_failed_append(struct coordinator_shard *shard, struct group *group,
                                     struct wire_str group_id, enum group_write_kind kind);
/* Logs and keeps a refusal, at the current time. `group` may be NULL. */
void group_events_refuse(struct coordinator_shard *shard, struct group *group,
                         struct wire_str group_id, struct refused_write write);
/* Returns "; client reason: REASON" in `arena`, or "" if the reason is null or empty. */
const char *group_events_format_reason(struct arena *arena, struct wire_str reason);

/* A group's activity in a DescribeStatistics response. */
struct activity_report {
    struct describe_statistics_response_activity *out;
    struct arena *arena; /* Receives the strings and arrays. */
    int64_t now_ms;
    size_t text_bytes; /* Of the strings so far. */
};

/* Fills in all but empty_age_ms. */
void group_events_report(const struct group *group, struct activity_report *report);
/* For group_type.report_awaited. */
void group_events_report_awaited(struct activity_report *report, const char *member_id,
                                 int64_t since_ms);
