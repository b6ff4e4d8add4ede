/* Restores topics from the descriptions in the object store. Event-loop thread only. No callback
 * runs inside the call that causes it. Cancel or stop everything before tier_free().
 *
 * 1. A broker checks every partition's description and objects (request.c). The controller creates
 *    the topic with a new id, with leader epochs and producer ids above the source's, and stores
 *    the restore as rows (broker/metadata/restores.h).
 * 2. Before its epoch begins, each leader borrows or downloads the segments, and ends the open
 *    transactions (load.c).
 * 3. The leader serves only followers, and reports the partition as done when they have the log
 *    (partition.c).
 * 4. After the last report, the leader of partition 0 sends the committed offsets to the
 *    coordinators (offsets.c). Until it has finished, Produce, Fetch and OffsetFetch get retriable
 *    errors, and the tier neither copies, deletes nor describes the partitions. */
#pragma once

#include "broker/replica/restore_hooks.h"
#include "common/wire/messages/restore_topic.h"

/* `change` is the text for the audit log, or NULL. Both are valid until the callback returns. */
typedef void restore_request_done(void *ctx, const void *response, const char *change);

/* Copies and handles a RestoreTopic request. Returns NULL if the broker is too busy or is stopping.
 */
struct restore_request *restore_request_start(struct tier *tier,
                                              const struct restore_topic_request *body,
                                              restore_request_done *done, void *ctx);
/* Ensures that `done` never runs. The request may still take effect. */
void restore_request_cancel(struct restore_request *request);

/* These implement struct restore_hooks. */
struct partition_restore *
partition_restore_start(struct tier *tier, const struct restore_target *target, bool *must_load);
struct partition_restore *store_recovery_start(struct tier *tier, const char *topic,
                                               const struct restore_target *target);
void store_recovery_finish(struct partition_restore *restore);
void partition_restore_stop(struct partition_restore *restore);
