/* Lets consecutive snapshots share the partitions of idle topics, so that the cost of a refresh
 * follows the number of active partitions.
 *
 * Shared partitions belong to an earlier snapshot, model.base, which has the same topics in the
 * same order. They must not be written. Their `topic` is that of the base, and their sample times
 * are out of date: use model_topic_index() and model_sampled_ms(). */
#pragma once

#include "console/core/snapshot/model.h"

static inline bool model_topic_is_shared(const struct model_topic *t)
{
    return t->partition_count > 0 && t->partitions->topic != t;
}

/* Gives topic `t` of `m` partitions of its own in `arena`, with current sample times. `t` may be a
 * copy of the struct. */
void model_copy_partitions(struct arena *arena, const struct model *m, struct model_topic *t);

/* Returns the named topic, no longer idle and with writable partitions, or NULL if there is none or
 * `name` is NULL. */
struct model_topic *model_change_topic(struct model *draft, const char *name);
/* Makes all partitions writable. Pointers to the shared ones become invalid. */
void model_unshare_topics(struct model *draft);

static inline bool model_partition_is_shared(const struct model *m, const struct model_partition *p)
{
    return m->base != NULL && (uintptr_t)p->topic - (uintptr_t)m->base->topics <
                                  (size_t)m->topic_count * sizeof *m->topics;
}

/* Returns the position of the partition's topic in m->topics. */
static inline int model_topic_index(const struct model *m, const struct model_partition *p)
{
    return (int)(p->topic - (model_partition_is_shared(m, p) ? m->base : m)->topics);
}

/* Returns the Unix time at which a sample of `p` or of one of its replicas was last known to be
 * current. `stored_ms` is its sampled_ms. */
static inline int64_t model_sampled_ms(const struct model *m, const struct model_partition *p,
                                       int64_t stored_ms)
{
    return model_partition_is_shared(m, p) ? m->confirmed_ms : stored_ms;
}
