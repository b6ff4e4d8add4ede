/* What one broker has seen of topics and groups in the last eight days: the writes that it has
 * acknowledged, and the progress of the groups that it coordinates. It does no I/O and reads no
 * clock; node_activity.h runs it in a node.
 *
 * Nothing is replicated. The console adds up the brokers' records, so a partition or a group that
 * moves leaves its past on one broker and continues on another.
 *
 * An object has a record from its first activity until eight days after its last. Each record
 * belongs to the principal that created it. When the budget is full, the principal with the most
 * bytes loses its least recently active record. A new object of that same principal is recorded
 * only if such a record has been idle for an hour, because otherwise the two would replace each
 * other in turns, and neither would have a past. Whatever is dropped or refused is marked.
 *
 * All times are on the store's clock (schema/activity.msg). An earlier time than one that the store
 * has seen counts as that one. */
#pragma once

#include "common/wire/activity.h"
#include "common/wire/messages/activity.h"

struct activity_store;

struct activity_store *activity_store_new(size_t max_bytes, int64_t now_ms);
void activity_store_free(struct activity_store *store); /* Accepts NULL. */
size_t activity_store_bytes(const struct activity_store *store);

/* A batch that was acknowledged to its producer for the first time. */
struct activity_write {
    struct uuid topic_id;
    int64_t records;
    int64_t bytes;
    int64_t owner;    /* Identifies the principal. */
    const char *user; /* NULL if the writer is unknown. */
    const char *host;
    const char *client_id;
};

void activity_store_add_write(struct activity_store *store, const struct activity_write *write,
                              int64_t now_ms);

struct activity_position {
    struct uuid topic_id;
    int32_t partition;
    int32_t commit_interval_ms; /* Between its last two commits; not positive if unknown. */
    int64_t offset;             /* Committed; for a share group, as if it had finished in order. */
    int64_t end_offset;         /* The high watermark, read after `offset`, or -1 if unknown. */
    int64_t unmoved_ms;         /* For how long `offset` has had its value, or -1 if unknown. */
    struct wire_str topic;
};

struct activity_group_sample {
    const char *group_id;
    int64_t owner;
    int64_t generation; /* Changes whenever the coordinator loads the group again. */
    int32_t member_count;
    int64_t loaded_run_ms; /* For how long it has had the members that the coordinator loaded. */
    int64_t rebalance_count;
    const struct activity_position *positions; /* Those of a topic are adjacent. */
    int32_t position_count;
};

/* Call this for each group once in ACTIVITY_SAMPLE_MS. group_stalls.h says what a stall is. */
void activity_store_add_sample(struct activity_store *store,
                               const struct activity_group_sample *sample, int64_t now_ms);
/* Returns true if the group has advanced in the last day, or is stalled. */
bool activity_store_follows_group(const struct activity_store *store, const char *group_id,
                                  int64_t now_ms);

/* Marks a period in which the store did not record, which must follow all earlier ones. */
void activity_store_add_gap(struct activity_store *store, struct activity_coverage_gap gap);
/* Marks that the broker has run, and acknowledged writes, during the last gap. */
void activity_store_mark_last_gap_lost(struct activity_store *store);
/* Marks that writes to any topic may be missing until now, because another broker's are gone. */
void activity_store_mark_topics_incomplete(struct activity_store *store, int64_t now_ms);
/* The gaps of the result are valid until the store changes. */
struct activity_coverage activity_store_coverage(const struct activity_store *store,
                                                 int64_t now_ms);

/* Each record has a slot, which it keeps. All slots are below the count. */
int32_t activity_store_slot_count(const struct activity_store *store);
/* These return -1 if the object has no record. */
int32_t activity_store_find_topic(const struct activity_store *store, const struct uuid *topic_id);
int32_t activity_store_find_group(const struct activity_store *store, struct wire_str group_id);
/* Returns NULL unless the slot has the record of a topic. */
const struct uuid *activity_store_topic_at(const struct activity_store *store, int32_t slot);
/* Fills in the record of a slot, with the series whose bits are set, or returns false if the slot
 * is free. The result refers to `arena` and to the store, and is valid until that changes. */
bool activity_store_describe(const struct activity_store *store, int32_t slot, int32_t series,
                             int64_t now_ms, struct arena *arena, struct activity_record *out);
/* Erases the record of a slot, which may be -1, without marking anything as missing. */
void activity_store_erase(struct activity_store *store, int32_t slot);
/* Erases the slot's record if it has been idle for ACTIVITY_KEPT_MS, and else its old parts. */
void activity_store_expire(struct activity_store *store, int32_t slot, int64_t now_ms);

/* The rest is for activity_file.c. File N has the slots from N * ACTIVITY_FILE_SLOTS on. */
enum { ACTIVITY_FILE_SLOTS = 1024, ACTIVITY_FILES_MAX = 32 };

/* Returns true once if a record of the file has changed since the last call. */
bool activity_store_take_change(struct activity_store *store, int32_t file);
/* Sets the coverage's saved_until_ms and broker_epoch. */
void activity_store_set_saved(struct activity_store *store, int64_t until_ms, int64_t broker_epoch);
/* Marks that records may be missing until the store's latest time. */
void activity_store_mark_dropped(struct activity_store *store);
/* Adds an untrusted record to a store that is being loaded, in the given file if it fits. */
void activity_store_restore(struct activity_store *store, const struct activity_record *record,
                            int32_t file);
/* Takes now_ms, begins_ms, dropped_until_ms and the gaps, which are untrusted too. */
void activity_store_restore_coverage(struct activity_store *store,
                                     const struct activity_coverage *coverage);
