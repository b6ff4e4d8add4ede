#include "console/model/snapshot/shared_topics.h"

#include "console/model/snapshot/fields.h"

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

/* Copies `from`, except for the idle partitions that belong to `base`, which may be NULL. */
static struct model *copy_model(const struct model *from, const struct model *base)
{
    struct arena arena = {0};
    struct model *to = memcpy(mem_alloc(sizeof *to), from, sizeof *to);
    to->topics = NULL;
    fields_copy(&arena, &model_fields, to);
    to->topics = arena_dup(&arena, from->topics, (size_t)from->topic_count * sizeof *to->topics);
    for (int i = 0; i < to->topic_count; i++) {
        struct model_topic *t = &to->topics[i];
        t->partitions = NULL;
        fields_copy(&arena, &topic_fields, t);
        t->partitions = from->topics[i].partitions;
        if (base == NULL || !t->is_idle || t->partitions != base->topics[i].partitions) {
            model_copy_partitions(&arena, from, t);
        }
    }
    to->arena = arena;
    to->base = base == NULL ? NULL : model_ref(base);
    return to;
}

struct model *model_copy(const struct model *from)
{
    return copy_model(from, NULL);
}

struct model *model_next_draft(const struct model *m)
{
    const struct model *base = m->base != NULL ? m->base : m;
    ASSERT(m->frozen && base->base == NULL && base->topic_count == m->topic_count);
    int64_t total = 0;
    int64_t idle = 0;
    int64_t sharable = 0;
    FOR_EACH(t, m->topics, m->topic_count) {
        total += t->partition_count;
        idle += t->is_idle ? t->partition_count : 0;
        sharable += t->is_idle && (base == m || model_topic_is_shared(t)) ? t->partition_count : 0;
    }
    /* The base stays in memory, which pays only if most of it is used. Once enough further topics
     * have become idle, a full copy is made, and becomes the next base. */
    bool is_worthwhile = sharable > total / 2 && sharable >= idle - idle / 8;
    bool is_steady = m->has_same_layout && m->confirmed_ms != 0;
    return copy_model(m, is_steady && is_worthwhile ? base : NULL);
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
    model_unref(draft->base);
    draft->base = NULL;
}
