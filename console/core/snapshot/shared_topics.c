#include "console/core/snapshot/shared_topics.h"

#include "console/core/snapshot/fields.h"

void model_copy_partitions(struct arena *arena, const struct model *m, struct model_topic *t)
{
    t->partitions =
        arena_dup(arena, t->partitions, (size_t)t->partition_count * sizeof *t->partitions);
    FOR_EACH_MUTABLE(p, t->partitions, t->partition_count) {
        bool was_shared = model_partition_is_shared(m, p);
        fields_copy(arena, &partition_fields, p);
        p->topic = t;
        p->sampled_ms = was_shared ? m->confirmed_ms : p->sampled_ms;
        FOR_EACH_MUTABLE(r, p->replicas, was_shared ? p->replica_count : 0) {
            r->sampled_ms = m->confirmed_ms;
        }
    }
}

static void unshare_topic(struct model *draft, struct model_topic *t)
{
    ASSERT(!draft->frozen);
    if (draft->base != NULL && model_topic_is_shared(t)) {
        model_copy_partitions(&draft->arena, draft, t);
    }
}

struct model_topic *model_change_topic(struct model *draft, const char *name)
{
    struct model_topic *t = name == NULL ? NULL : model_find_topic(draft, name);
    if (t != NULL) {
        unshare_topic(draft, t);
        t->is_idle = false;
    }
    return t;
}

void model_unshare_topics(struct model *draft)
{
    FOR_EACH_MUTABLE(t, draft->topics, draft->base != NULL ? draft->topic_count : 0) {
        unshare_topic(draft, t);
    }
    RELEASE_AND_NULL(model_unref, draft->base);
}
