/* The facts from which plan.h decides. A view borrows everything that it points to, and is valid
 * until the log changes or control returns to the event loop. Offsets that end a range are
 * exclusive. */
#pragma once

#include "broker/log/log.h"
#include "broker/log/repair/damage.h"
#include "broker/log/trim/tiering.h"
#include "broker/tier/metadata/remote_metadata.h"
#include "broker/tier/plan/mode.h"
#include "broker/tier/tier.h"

enum {
    /* How long a request of another broker is assumed to remain in transit after that broker has
     * stopped sending. */
    TIER_TRANSIT_MS = 10000,
    /* A full store accepts no description until something is deleted. After this long, a
     * description that cannot be replaced protects only what its successor would. */
    TIER_PROTECTION_MAX_MS = 600000,
    /* The most segments that one deletion covers, and the most unfinished uploads that a partition
     * tracks. */
    TIER_BATCH_SEGMENTS = 100
};

struct chain_link {
    struct uuid id;
    int64_t start_offset;
    int64_t valid_end;
};

/* The remote segments that supply the offsets [start_offset, end_offset) to a restore. */
struct chain {
    struct chain_link *items;
    size_t count;
    size_t capacity;
    int64_t start_offset;
    int64_t end_offset;
    /* See these fields in the schema of a partition's description. */
    int64_t mapped_offset;
    int64_t clean_offset;
};

/* A replica's remote segments, as of the partition's last review. */
struct remote_summary {
    int64_t covered_end; /* The next offset to copy. */
    int64_t end_offset;  /* -1 if there is no segment. */
    int64_t bytes;
    int64_t segments;
    int64_t obsolete_bytes;
    int64_t obsolete_segments;
};

/* A segment in the state COPY_STARTED that this broker is not copying. */
struct unfinished_upload {
    struct uuid id;
    int64_t since_ms; /* The last time at which its uploader may have been at work. */
};

/* The offsets that lack an intact remote segment, as of the partition's last review. */
struct remote_damage {
    struct log_damage *ranges;
    size_t count;
    int64_t repair_offset;   /* The first one that the replica is to copy, or -1. */
    int64_t repair_after_ms; /* When a follower stops waiting for the leader to copy it. */
    /* Where and when the leader next tries to rebuild a segment from its log object. */
    int64_t rebuild_offset;
    int64_t rebuild_after_ms;
    int64_t source_until_ms; /* A follower does so until then, for its recovering leader. */
    bool checks_last_remote; /* The segment before the local log is due for a check. */
};

/* The replica's log. */
struct local_facts {
    const struct log_config *config;
    struct remote_lineage lineage; /* Its leader epochs and its end offset. */
    int64_t start;
    int64_t local_start;
    int64_t high_watermark;
    int64_t stable_offset;
    bool knows_transactions;  /* See log_knows_transactions(). */
    bool awaits_final_upload; /* The topic's deletion waits for its last upload. */
    /* See log_highest_clean_offset(), log_mapped_offset() and log_removed_offset(). */
    int64_t clean_offset;
    int64_t mapped_offset;
    int64_t removed_offset;
    /* Like mapped_offset, but includes the compactions in the source of a restore. */
    int64_t inherited_mapped_offset;
    bool is_disk_full;
    bool is_disk_nearly_full; /* Less than twice the reserved space was free at the last sample. */
    bool is_under_min_isr;
    bool may_lack_segments; /* See start_recovery_is_pending(). */
    bool is_discarding;     /* See tiered_partition_is_discarding(). */
    /* The segments are looked up, because a log may have many. These only read `segments`, and
     * behave like log_find_segment() and log_describe_segment(). */
    const void *segments;
    bool (*find)(const void *segments, int64_t offset, struct log_segment_info *info);
    bool (*describe)(const void *segments, int64_t offset, struct log_segment_info *info);
};

/* What the leader knows of the stored description. See these fields in description_state. */
struct description_facts {
    bool has_target; /* The topic has a remote_data_target_ms(). */
    bool is_tracked; /* The leader has that struct. If false, the fields below are zero. */
    bool is_written;
    bool is_in_doubt;
    struct chain stored;
    int64_t min_end_offset;
    int64_t current_ms;
    struct uuid partial_upload_id;
    int64_t partial_upload_bytes;
    int64_t upload_offset;
    bool knows_needed;
    bool is_unlisted; /* The store has denied the read of the description. */
    bool fits_log;    /* It has been read, and the log has all of its records. */
    int64_t log_start_offset;
    /* Returns true if a restore point needs the segment. It only reads `points`. */
    bool (*needs)(const void *points, const struct uuid *segment_id);
    const void *points;
};

/* The offsets that restored topics of this cluster may read from the partition's segments. */
struct lent_range {
    int64_t start_offset;
    int64_t end_offset;
};

enum tier_role {
    TIER_ROLE_FOLLOWER,
    TIER_ROLE_NEW_LEADER, /* It may not know every remote segment of its predecessors yet. */
    TIER_ROLE_LEADER      /* See tiered_partition_leads(). */
};

struct tier_view {
    enum tier_mode mode;
    const struct remote_log *remote;
    int32_t broker_id;
    int64_t now_ms;       /* The monotonic time. */
    int64_t expiry_ms;    /* See env_expiry_ms(). */
    int64_t timestamp_ms; /* See env_timestamp_ms(). */
    /* This broker is a leader with a session, or owns the orphan. Otherwise nothing is deleted. */
    bool may_delete;
    struct lent_range lent; /* Set if may_delete is. */
    const struct unfinished_upload *unfinished;
    size_t unfinished_count;
    int64_t committed_write_ms; /* See this field in struct tiered_partition. */

    /* The other fields are zero unless the mode has a replica. */
    enum tier_role role;
    int32_t leader_epoch;
    enum tier_mode reviewed_mode; /* At the last review with a replica. */
    int64_t attached_ms;
    struct topic_settings settings;
    struct local_facts log;
    struct remote_summary summary;
    struct remote_damage damage;
    struct description_facts description;
    bool is_uploading;          /* An upload is running, or waits for a slot. */
    bool is_taking_over;        /* The borrowed segments are to be copied. */
    bool has_too_many_segments; /* Their metadata is short of memory. */
    bool may_write;             /* See this function in struct tier_hooks. */
};

static inline bool view_find_local(const struct tier_view *view, int64_t offset,
                                   struct log_segment_info *info)
{
    return view->log.find(view->log.segments, offset, info);
}

static inline bool view_describe_local(const struct tier_view *view, int64_t offset,
                                       struct log_segment_info *info)
{
    return view->log.describe(view->log.segments, offset, info);
}
