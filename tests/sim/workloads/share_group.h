/* The share group workload: members that consume one topic, or the transactions' topics with
 * read_committed, and an administrator that configures the group and follows its progress. */
#pragma once

#include "tests/sim/checkers/share_delivery.h"
#include "tests/sim/workloads/transactions.h"

#define SHARE_GROUP       "queue"
#define SHARE_STATE_TOPIC "__share_group_state"

enum { SHARE_MEMBERS = 3, SHARE_STATE_PARTITIONS = 2, SHARE_REQUEST_TIMEOUT_MS = 2000 };

struct share_workload {
    struct share_history *history;
    struct txn_part parts[SHARE_PARTS_MAX];
    int part_count;
    int64_t lock_duration_ms;
    int delivery_limit;
    bool has_delivered;
    /* The successful fetches of each partition that were sent after the final crash. */
    int final_fetches[SHARE_PARTS_MAX];
};

/* Chooses the partitions and the group's settings. Call this after the topics are planned. */
struct share_workload *share_workload_new(struct simulation *run);
void share_workload_free(struct share_workload *workload); /* `workload` may be NULL. */
struct actor *share_admin_new(struct simulation *run);
struct actor *share_member_new(struct simulation *run, int index);

/* Returns true if the server is running and knows the group's configs. */
bool share_group_is_configured(const struct server *server);
/* Reports a violation unless the group can do without the offset: a marker, or an aborted or
 * compacted record. `how` completes the message. */
void share_group_check_skipped(struct simulation *run, int part, int64_t offset, const char *how);
