/* The calls from the tier to broker/backup, which the tier does not depend on.
 *
 * The tier moves segments. The backup keeps a description of each partition in the store, which
 * names some of those segments, and gives topics an upload target. The tier mirrors such a topic
 * even if it is not tiered, and deletes no object that a description or a borrower needs.
 *
 * Every hook is required, and runs on the event loop unless its comment says otherwise. */
#pragma once

#include "broker/tier/plan/view.h"

struct tiered_key;

struct tier_hooks {
    /* The broker's life cycle. These two begin and end tier_apply(). `has_swept` is true for the
     * first image, and for one that may have released objects. */
    void (*before_apply)(struct tier *tier, const struct image_delta *delta);
    void (*after_apply)(struct tier *tier, bool has_swept);
    void (*dispatch)(struct tier *tier); /* Starts the jobs that a slice of reviews has queued. */
    void (*stop)(struct tier *tier); /* Cancels timers and requests. The tier awaits the jobs. */
    void (*free_state)(struct tier *tier); /* Runs after all tasks and partitions were freed. */

    /* A partition's life cycle. The tier allocates, zeroes and frees its hook_state. */
    size_t partition_state_bytes;
    void (*attached)(struct tiered_partition *partition);
    void (*detached)(struct tiered_partition *partition);
    void (*free_partition)(struct tiered_partition *partition);

    /* The steps of a review, in order. The leader's follows retention, and precedes the plan. */
    void (*begin_review)(struct tiered_partition *partition);
    void (*review_replica)(struct tiered_partition *partition);
    void (*review_leader)(struct tiered_partition *partition);
    /* Replaces those two without a replica. Returns true if the partition must not be freed yet. */
    bool (*review_detached)(struct tiered_partition *partition, bool has_hold_ended);

    /* What the tier may upload and delete. may_write guards every upload and deletion. */
    bool (*may_write)(const struct tier *tier);
    /* Returns the upload target of a topic, or -1. `configs` may be NULL. Any thread. */
    int64_t (*target_ms)(const struct tier *tier, const struct image_configs *configs);
    /* These two require a replica. Retention deletes no record from the returned offset on. */
    struct description_facts (*facts)(const struct tiered_partition *partition);
    int64_t (*retention_limit)(const struct tiered_partition *partition, int64_t high_watermark);
    struct lent_range (*lent_range)(const struct tiered_partition *partition);
    /* Returns a static reason and remedy if a purged topic's objects must stay, or else NULL. */
    const char *(*explain_need)(const struct tier *tier, const struct uuid *topic_id,
                                int32_t partition_count);

    /* Runs in the job of an upload, with the producer snapshot at the segment's exclusive end. */
    void (*uploading)(const struct tiered_partition *partition, const struct bytes *snapshot,
                      int64_t end_offset);
    /* Follows if the objects are stored. `clean_offset` is the log's highest at their export. */
    void (*uploaded)(struct tiered_partition *partition, const struct uuid *segment_id,
                     int64_t clean_offset, const struct log_export *files);
    /* Runs in a job before an orphan's segments are deleted. They stay if it fails. */
    enum err (*delete_description)(const struct tier *tier, struct env_fs *fs,
                                   struct tiered_key key, struct err_text *text);

    /* The first sets `description` and `foreign_owner`, and `store` unless it has failed. */
    void (*add_status)(const struct tier *tier, struct tier_status *status);
    struct tier_failure (*failure)(const struct tiered_partition *partition);
    /* Returns true if the status of a replica's backup has changed since the last call. */
    bool (*poll_status)(struct tiered_partition *partition);
};
