/* Restores topics from the descriptions in the object store. Event-loop thread only. No callback
 * runs inside the call that causes it. Cancel or stop everything before tier_free(). */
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
