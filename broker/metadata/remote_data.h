/* The committed facts that decide how long a topic's objects stay in the store.
 *
 * STORED_DELETED_BACKUPS has a row for each deleted topic whose restore points are kept, and
 * STORED_BACKUP_PURGES the last purge of each existing topic. restores.h has the topics that
 * may borrow segments. Threading is as in image.h. */
#pragma once

#include "broker/metadata/stored_tables.h"

/* Returns the cluster's remote.backup.target.ms, or -1. No node may have its own, because a topic
 * without a target can lose its backup. */
int64_t remote_data_default_target_ms(const struct image *image);
/* These return a topic's effective remote.backup.target.ms (-1 for none) and
 * remote.backup.history.ms. `configs` may be NULL. `default_ms` is the broker setting, or -1. */
int64_t remote_data_target_ms(const struct image_configs *configs, int64_t default_ms);
int64_t remote_data_backup_history_ms(const struct image *image,
                                      const struct image_configs *configs, int64_t default_ms);

enum { FINAL_UPLOAD_WAIT_MAX_MS = 10000 };
/* Returns the metadata offset since which a deletion has waited for the topic's backup, or -1. See
 * controller/topics/final_uploads.c. `image` may be NULL. */
int64_t remote_data_final_upload_offset(const struct image *image, const struct uuid *id);

/* Returns true if the topic is deleted, and a hold or its restore points still need its objects.
 */
bool remote_data_is_kept(const struct image *image, const struct uuid *id);
/* Returns the Unix time until which the points of a deleted topic are kept if they may lack its
 * newest records, and otherwise 0. The topic's hold lasts at least as long. */
int64_t remote_data_incomplete_until_ms(const struct image *image, const struct uuid *id);
/* A topic that was lost with metadata counts as deleted, with this expiry, until it is purged. */
#define BACKUP_LOST_EXPIRY_MS (INT64_MAX / 2)
/* Like remote_data_is_kept(), but false for such a topic, which can still be adopted. */
bool remote_data_shows_deletion(const struct image *image, const struct uuid *id);
/* Returns true unless the topic exists, was purged, or is already recorded as lost. */
bool remote_data_may_be_lost(const struct image *image, const struct uuid *id);
