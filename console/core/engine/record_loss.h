/* Computes which offsets a plan's effects remove; a part of the step in consequences.h. It does no
 * I/O. Counts are of offsets, so they include transaction markers and the gaps of compaction.
 *
 * Source of the retention rules: Kafka's UnifiedLog.deleteOldSegments, and KIP-405. */
#pragma once

#include "console/core/engine/action.h"

/* The topic configs that decide which records stay. */
enum retention_setting {
    RETENTION_MS,
    RETENTION_BYTES,
    RETENTION_POLICY,
    RETENTION_COMPACTION_LAG,
    RETENTION_TIERING,
    RETENTION_HOLD_MS,
    RETENTION_COPY, /* Any feature's struct copy_setting. */
    /* From here on, a stricter value keeps a copy of every record. */
    RETENTION_LOCAL_MS,
    RETENTION_LOCAL_BYTES,
    RETENTION_SETTINGS
};

/* Returns the setting that a change of a topic or broker config makes stricter, or else
 * RETENTION_SETTINGS. An unknown (NULL) value counts as the worst case. */
enum retention_setting record_loss_classify(const char *key, const char *from, const char *to);

struct copy_setting;
/* Returns true if the change that `e` declares loses the copy that `setting` keeps. `effects` are
 * all those of its plan. */
bool record_loss_ends_copy(const struct copy_setting *setting, const struct effect *e,
                           const struct effect *effects);

/* The offsets [from, to). Either may be MODEL_UNKNOWN. */
struct offset_range {
    int64_t from;
    int64_t to;
};

/* What a plan does to one topic. */
struct topic_loss {
    bool is_affected;
    const struct effect *changes[RETENTION_SETTINGS]; /* NULL where a setting stays. */
    struct offset_range *removed; /* One for each partition, or NULL if no record goes. */
    int64_t cutoff_ms;            /* The time that ListOffsets must look up, or 0. */
    bool lacks_settings;
};

/* A size is MODEL_UNKNOWN if that of one partition is. */
struct record_loss {
    struct topic_loss *topics; /* One for each topic of the snapshot. */
    int64_t records;           /* Without those of the unknown partitions. */
    int unknown_partitions;
    bool may_omit_topics; /* A default also applies to the topics that ACLs hide. */
    int64_t local_bytes;  /* Of all replicas. */
    int64_t remote_bytes;
    bool compacts; /* `records` includes all records of a topic that is compacted sooner. */
};

/* Allocates the result in `arena`. Retention is evaluated as of `now_ms`. */
struct record_loss record_loss_compute(const struct effect *effects, const struct model *m,
                                       int64_t now_ms, struct arena *arena);
/* Returns how many of the removed records the group has not read, or MODEL_NONE if it reads no
 * affected topic. A partition without a commit counts as unread if the group reads its topic. */
int64_t record_loss_count_unread(const struct record_loss *loss, const struct model *m,
                                 const struct model_group *g);
/* Adds two numbers. Unlike with model_sum(), the result is unknown if either is. */
int64_t record_loss_sum(int64_t a, int64_t b);
