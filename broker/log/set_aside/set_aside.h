/* The list of the data that a log directory keeps outside its logs (common/docs/repair.md).
 *
 * The files' names are the only durable state, and the list is rebuilt from them at each start.
 * This module finds, measures and erases the items. Its reviewer, which has the cluster's metadata,
 * decides how long each directory stays. Event-loop thread only. A pointer to an item is valid
 * until the current callback of the event loop returns. */
#pragma once

#include "common/base/hash.h"
#include "common/base/list.h"
#include "common/base/prelude.h"
#include "common/base/uuid.h"
#include "common/wire/set_aside.h"

struct log;
struct log_dir;

struct set_aside_key {
    struct uuid topic_id;
    int32_t partition;
};

/* The position of the metadata image that had a hold. A field is -1 if it is unknown. */
struct held_mark {
    int64_t offset;
    int64_t epoch;
    int64_t epoch_checksum; /* See quorum_epoch_checksum(). */
};

/* What the files of a directory show. */
struct set_aside_content {
    int32_t file_count;       /* -1 if the directory has not been read completely */
    bool has_discarded_files; /* including those of skipped bytes */
    int64_t min_end_offset;   /* The last segment with records begins just below this offset. */
    int64_t undeleted_offset; /* A metadata offset after which the log was undeleted, or -1. */
};

/* What the reviewer has learned since the broker started. Only the reviewer writes it. */
struct set_aside_evidence {
    bool was_explained;   /* The metadata has had the item's topic, live or held. */
    bool is_contradicted; /* The item has records that the metadata or the leader does not know. */
    /* The partition epoch in which the leader showed that it has the records, or -1. */
    int32_t confirmed_epoch;
    int64_t confirmed_ms; /* Unix time */
};

/* Times are Unix times. Unknown times, offsets and epochs are -1. */
struct set_aside_item {
    char *path;       /* absolute; see set_aside_is_directory() */
    const char *name; /* the part of `path` after the log directory, which identifies the item */
    enum set_aside_kind kind;
    enum set_aside_state state;
    const char *topic;    /* "" for a journal */
    struct uuid topic_id; /* zero if unknown */
    int32_t partition;
    const char *owner;  /* the principal that deleted the topic, and its policy prefix; may be "" */
    const char *reason; /* a static phrase that explains the state to an operator */
    int64_t bytes;
    int64_t since_ms;
    int64_t expires_ms; /* -1 if it does not expire in its current state */
    int64_t kept_ms;    /* See set_aside_start_retention(). */
    bool is_measured;
    bool may_return;    /* log_open() with its topic id takes the directory back. */
    int32_t last_epoch; /* of a stray, by its leader-epoch-checkpoint */
    /* The offsets that the offset checkpoint files had for a directory. */
    int64_t start_offset;
    int64_t high_watermark;
    int64_t recovery_point;
    int64_t first_dirty_offset;
    struct held_mark mark;
    struct set_aside_content content;
    struct set_aside_evidence evidence;

    /* The remaining fields are private to the log module. */
    struct set_aside_key key; /* set if may_return */
    uint64_t checkpoint;      /* Once it is being taken back, the write that has its offsets. */
    struct log *log;          /* the log in whose directory the file is, or NULL */
    struct set_aside_item *next_in_log;
    char *erased_path; /* the name under which it is removed */
    bool has_failed_erasure;
    struct list survey_node;
    struct list reclaim_node;
    UT_hash_handle hh;
    UT_hash_handle by_key;
};

struct set_aside_totals {
    int64_t count[SET_ASIDE_KINDS];
    int64_t bytes_of[SET_ASIDE_KINDS];
    int64_t bytes;
    int64_t reclaimable_bytes; /* a part of `bytes`, with the items that are being erased */
    int64_t unexplained_count;
    int64_t unexplained_bytes;
    int64_t erased_count; /* since the broker started */
    int64_t erased_bytes;
};

const struct set_aside_totals *set_aside_totals(const struct log_dir *dir);
/* Returns the first item if `previous` is NULL, and NULL after the last one. */
struct set_aside_item *set_aside_next(const struct log_dir *dir,
                                      const struct set_aside_item *previous);
#define FOR_EACH_SET_ASIDE(item, dir)                                                              \
    for (struct set_aside_item *item = set_aside_next(dir, NULL); item != NULL;                    \
         item = set_aside_next(dir, item))
/* Returns NULL if no item has this name. */
struct set_aside_item *set_aside_find(const struct log_dir *dir, const char *name);
bool set_aside_is_directory(const struct set_aside_item *item);
/* Returns true if every item has been found, and an attempt has been made to read it. */
bool set_aside_is_measured(const struct log_dir *dir);
/* Returns true if a replica is taking the item back, or is copying it to another log directory. */
bool set_aside_is_in_use(const struct log_dir *dir, const struct set_aside_item *item);

/* Starts erasing the item, and writes an audit line that ends with `cause`. The item stays listed
 * as SET_ASIDE_ERASING until its removal is durable, and a failed removal is repeated. Returns
 * false, and does nothing, if the item is in use or the log directory is offline or closing. */
bool set_aside_erase(struct log_dir *dir, struct set_aside_item *item, const char *cause);
/* Starts erasing reclaimable items in all attached directories, for as long as their volume has
 * less free space than `bytes` and the margin. */
void set_aside_reclaim(struct log_dir *dir, int64_t bytes);
/* Call this after ERR_NO_SPACE. It starts erasing at least one reclaimable item on the directory's
 * volume, because the free space does not show a lack of inodes or quota. */
void set_aside_on_failed_write(struct log_dir *dir);
bool set_aside_is_reclaiming(const struct log_dir *dir);
/* Returns the free space below which reclaimable items are erased. */
int64_t set_aside_margin_bytes(int64_t total_bytes);

/* The rest is for the reviewer. */

struct set_aside_reviewer {
    /* Returns true if a replica waits for this directory. */
    bool (*is_needed)(void *ctx, const struct log_dir *dir, const struct set_aside_item *item);
    /* Brings the item's state up to date, or erases it. It is also called when an item has been
     * measured, and just before one is reclaimed. */
    void (*review)(void *ctx, struct log_dir *dir, struct set_aside_item *item);
    void *ctx;
    struct log_dir **dirs; /* the node's directories, any of which may share a volume */
    int dir_count;
};

/* A zeroed `reviewer` ends the use of the previous one. */
void set_aside_attach(struct log_dir *dir, struct set_aside_reviewer reviewer);
/* Reviews up to *items_left items, and subtracts their number. Returns true after the last item;
 * the next call then starts with the first. */
bool set_aside_review_next(struct log_dir *dir, int *items_left);
/* Sets what the item shows. Both strings are copied. */
void set_aside_classify(struct log_dir *dir, struct set_aside_item *item,
                        enum set_aside_state state, const char *topic, const char *owner);
/* Sets a stray's kept_ms to the current time unless it is set, and stores it in the directory. */
void set_aside_start_retention(struct log_dir *dir, struct set_aside_item *item);
/* Measures a few items again, because an operator may have removed them. Call it periodically. */
void set_aside_refresh(struct log_dir *dir);
