/* The committed facts that decide how long a backup's objects stay in the store.
 *
 * STORED_DELETED_BACKUPS has a row for each deleted topic whose restore points are kept,
 * STORED_BACKUP_PURGES the last purge of each existing topic, and STORED_RESTORES the topics that
 * may borrow segments. Threading is as in image.h. */
#pragma once

#include "broker/metadata/stored_tables.h"

/* Returns the cluster's remote.backup.target.ms, or -1. No node may have its own, because a topic
 * without a target can lose its backup. */
int64_t backups_default_target_ms(const struct image *image);
/* These return a topic's effective remote.backup.target.ms (-1 for none) and
 * remote.backup.history.ms. `configs` may be NULL. `default_ms` is the broker setting, or -1. */
int64_t backups_target_ms(const struct image_configs *configs, int64_t default_ms);
int64_t backups_history_ms(const struct image *image, const struct image_configs *configs,
                           int64_t default_ms);

enum { FINAL_UPLOAD_WAIT_MAX_MS = 10000 };
/* Returns the metadata offset since which a deletion has waited for the topic's backup, or -1. See
 * controller/topics/final_uploads.c. `image` may be NULL. */
int64_t backups_final_upload_offset(const struct image *image, const struct uuid *id);

/* Returns true if the topic is deleted, and a hold or its restore points still need its objects.
 */
bool backups_keep_deleted(const struct image *image, const struct uuid *id);
/* Returns the Unix time until which the points of a deleted topic are kept if they may lack its
 * newest records, and otherwise 0. The topic's hold lasts at least as long. */
int64_t backups_incomplete_until_ms(const struct image *image, const struct uuid *id);
/* A topic that was lost with metadata counts as deleted, with this expiry, until it is purged. */
#define BACKUP_LOST_EXPIRY_MS (INT64_MAX / 2)
/* Like backups_keep_deleted(), but false for such a topic, which can still be adopted. */
bool backups_record_deletion(const struct image *image, const struct uuid *id);
/* Returns true unless the topic exists, was purged, or is already recorded as lost. */
bool backups_may_be_lost(const struct image *image, const struct uuid *id);
/* Returns true if an existing topic is being restored from this one. Takes time linear in the
 * number of restored topics. */
bool backups_is_being_restored(const struct image *image, const struct uuid *id);

/* An index of the restored topics by their source. Start with a zeroed struct, and free `items`. */
struct restore_sources {
    struct restore_source {
        struct uuid source_id;
        struct uuid topic_id;
    } * items;
    size_t count;
    struct uuid digest; /* Of the ids of the indexed rows. */
};

/* Makes the index match the image. It decodes the rows only if a restore has begun or gone. */
void backups_index_sources(struct restore_sources *sources, const struct image *image);
/* Returns true if any topic was restored from this one. */
bool backups_is_source(const struct restore_sources *sources, const struct uuid *id);

/* A topic whose log or restore points may need a partition's segments within these offsets. */
struct borrower {
    struct uuid topic_id;
    int64_t start_offset;
    int64_t end_offset; /* Exclusive. */
};

/* Visits the borrowers of a partition, including those that were restored from a borrower. */
void backups_each_borrower(const struct restore_sources *sources, const struct image *image,
                           const struct uuid *id, int32_t partition,
                           void (*visit)(void *ctx, const struct borrower *borrower), void *ctx);
