#include "console/core/snapshot/draft.h"

#include "console/core/snapshot/fields.h"
#include "console/core/snapshot/shared_topics.h"

struct model *model_new(void)
{
    return memcpy(mem_alloc(sizeof(struct model)), fields_initial(&model_fields),
                  sizeof(struct model));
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

struct model_broker *model_set_brokers(struct model *draft, int count)
{
    ASSERT(!draft->frozen);
    draft->broker_count = count;
    return draft->brokers = fields_new(&draft->arena, &model_broker_fields, count);
}

struct model_topic *model_set_topics(struct model *draft, int count)
{
    ASSERT(!draft->frozen && draft->base == NULL);
    draft->topic_count = count;
    return draft->topics = fields_new(&draft->arena, &topic_fields, count);
}

struct model_partition *model_set_partitions(struct model *draft, struct model_topic *t, int count)
{
    ASSERT(!draft->frozen);
    t->partition_count = count;
    t->partitions = fields_new(&draft->arena, &partition_fields, count);
    FOR_EACH_MUTABLE(p, t->partitions, count) {
        p->topic = t;
    }
    return t->partitions;
}

struct model_replica *model_set_replicas(struct model *draft, struct model_partition *p, int count)
{
    ASSERT(!draft->frozen);
    p->replica_count = count;
    return p->replicas = fields_new(&draft->arena, &replica_fields, count);
}

struct model_replica_progress *model_set_replica_progress(struct model *draft,
                                                          struct model_replica *r)
{
    ASSERT(!draft->frozen);
    if (r->progress == NULL) {
        r->progress = fields_new(&draft->arena, &progress_fields, 1);
    }
    return r->progress;
}

struct model_group *model_set_groups(struct model *draft, int count)
{
    ASSERT(!draft->frozen);
    draft->group_count = count;
    return draft->groups = fields_new(&draft->arena, &group_fields, count);
}

struct model_offset model_offset_of(const char *topic, int32_t partition)
{
    struct model_offset o = *(const struct model_offset *)fields_initial(&offset_fields);
    o.topic = topic;
    o.partition = partition;
    return o;
}

struct model_backlog *model_set_backlog(struct model *draft, struct model_offset *o)
{
    ASSERT(!draft->frozen);
    if (o->backlog == NULL) {
        o->backlog = fields_new(&draft->arena, &backlog_fields, 1);
    }
    return o->backlog;
}

void *draft_reserve(struct model *draft, const void *items, size_t count, size_t capacity,
                    size_t item_bytes)
{
    ASSERT(!draft->frozen && count <= capacity);
    void *larger = arena_array(&draft->arena, capacity, item_bytes);
    return count > 0 ? memcpy(larger, items, count * item_bytes) : larger;
}
