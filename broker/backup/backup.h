/* Keeps the object store restorable without any broker's disk. README.md has the design.
 * Event-loop thread only. */
#pragma once

#include "broker/replica/restore_hooks.h"
#include "common/wire/backup.h"

struct arena;
struct broker_heartbeat_request;
struct broker_heartbeat_response;
struct replica;
struct replica_manager;

extern const struct restore_hooks backup_restore_hooks;

struct backup_config {
    /* See quorum_epoch_checksum() and quorum_contradicts(). */
    int64_t (*epoch_checksum)(void *ctx, int32_t epoch);
    bool (*is_contradicted)(void *ctx, int64_t offset, int32_t epoch, int64_t epoch_checksum);
    void (*send_heartbeat)(void *ctx); /* As soon as possible, if the broker is registered. */
    void *ctx;
};

/* Calls tier_new(), and adds the backup unless the result is NULL. The tier stops and frees it. */
struct tier *backup_new_tier(struct env *env, const struct tier_config *tier_config,
                             const struct backup_config *config);

/* Remembers the checksums of committed metadata batches, before they are applied to the image.
 * The calls are in log order, and may skip what a snapshot has replaced. `tier` may be NULL. */
void divergence_note_batches(struct tier *tier, const uint8_t *batches, size_t size_bytes);
/* Adds the topics that only the store has, for the controller to record. `tier` may be NULL. */
void cluster_description_fill_heartbeat(const struct tier *tier,
                                        struct broker_heartbeat_request *request,
                                        struct arena *arena);

/* These carry the lease of broker/metadata/store_lease.h. `tier` may be NULL. The second takes
 * every response, also one with an error, and the monotonic time at which its request was sent. */
void lease_fill_heartbeat(struct tier *tier, struct broker_heartbeat_request *request,
                          struct arena *arena);
void lease_on_heartbeat(struct tier *tier, const struct broker_heartbeat_request *request,
                        const struct broker_heartbeat_response *response, int64_t sent_ms);

/* Returns true if the deletion of a topic waits for the leaders to finish its backup. */
bool final_upload_report_is_due(const struct image *image);
/* Starts those uploads for the partitions that this broker leads, and adds the finished ones. */
void final_upload_report_fill(const struct image *image, struct replica_manager *replicas,
                              struct broker_heartbeat_request *request, struct arena *arena);
/* Lets a leader's records below *offset reach the backup before DeleteRecords removes them.
 * Returns true if they are being uploaded, so that the caller should wait and ask again. For a
 * repartition topic of Kafka Streams, lowers *offset to the end of the backup instead. */
bool backup_target_prepare_deletion(struct tiered_partition *partition, int64_t *offset);

struct backup_status {
    int64_t end_offset; /* A restore reaches this offset. -1 until this leader has confirmed one. */
    bool is_exposed;    /* The log has later records. */
    int64_t exposed_since_ms; /* They arrived after this monotonic time, which may be negative. */
};

/* Only a leader's result is meaningful. */
struct backup_status backup_status(const struct tiered_partition *partition);

/* See these fields in common/wire/schema/describe_statistics.msg. */
struct backup_health {
    enum backup_check_state state;
    int64_t checked_ms;  /* A monotonic time, or -1. */
    const char *message; /* May be NULL. Valid until the callback returns. */
    int64_t purge_before_ms;
    int32_t unknown_objects;
    int64_t loss_point_ms;
    int64_t loss_start_offset;
    int64_t loss_end_offset;
    bool is_history_at_risk;
};

/* Returns what the leader's checks of the store have found. `partition` may be NULL. */
struct backup_health backup_health(const struct tiered_partition *partition);

struct backup_report {
    bool is_enabled;   /* The topic is tiered, or has a target. */
    int64_t target_ms; /* -1 without one. */
    struct backup_status status;
    struct tier_failure failure;
    struct backup_health health;
};

/* Describes the backup of an online leader. */
struct backup_report backup_report(const struct replica *replica);
