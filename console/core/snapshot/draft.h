/* Creates drafts, which are snapshots that can still change, and the objects in them. Every field
 * starts with the initial value of its row in fields/. derive.h turns a draft into a snapshot. */
#pragma once

#include "console/core/snapshot/model.h"

/* Returns an empty, mutable cluster snapshot. Release it with model_unref(). */
struct model *model_new(void);
/* Returns a mutable deep copy of `from`. */
struct model *model_copy(const struct model *from);
/* Returns the draft for the poll after the frozen snapshot `m`. Unlike model_copy(), it may share
 * partitions with `m` (shared_topics.h). Release it with model_unref(). */
struct model *model_next_draft(const struct model *m);

/* Each function allocates `count` new brokers, topics, partitions, replicas or groups in place of
 * the existing ones, and returns the array. Offsets, sizes and rates start as MODEL_UNKNOWN. */
struct model_broker *model_set_brokers(struct model *draft, int count);
struct model_topic *model_set_topics(struct model *draft, int count);
struct model_partition *model_set_partitions(struct model *draft, struct model_topic *t, int count);
struct model_replica *model_set_replicas(struct model *draft, struct model_partition *p, int count);
struct model_group *model_set_groups(struct model *draft, int count);

/* Returns a group offset entry whose values are all unknown. `topic` is borrowed. */
struct model_offset model_offset_of(const char *topic, int32_t partition);
/* Returns the offset's writable backlog, allocating it on first use. */
struct model_backlog *model_set_backlog(struct model *draft, struct model_offset *o);
/* Returns the replica's writable progress, allocating it on first use. */
struct model_replica_progress *model_set_replica_progress(struct model *draft,
                                                          struct model_replica *r);

/* Moves the `count` items of a list to a new array with room for `capacity`. The rest is zeroed,
 * and the old array stays valid. */
#define DRAFT_RESERVE(draft, items, count, capacity)                                               \
    ((items) = draft_reserve(draft, items, (size_t)(count), (size_t)(capacity), sizeof *(items)))
void *draft_reserve(struct model *draft, const void *items, size_t count, size_t capacity,
                    size_t item_bytes);
