#include "console/core/snapshot/model.h"

#include <fnmatch.h>

#include "common/base/utf8.h"
#include "console/core/feature.h"
#include "console/core/snapshot/facts.h"
#include "console/core/snapshot/fields.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/past.h"
#include "console/core/snapshot/timeline.h"

/* The reference count is the only field that changes once a model is shared. */
static struct model *for_counting(const struct model *m)
{
    ASSERT(m->refs > 0);
    return (struct model *)(uintptr_t)m;
}

const struct model *model_ref(const struct model *m)
{
    ASSERT(m->frozen);
    for_counting(m)->refs++;
    return m;
}

void model_unref(const struct model *m)
{
    struct model *own = m == NULL ? NULL : for_counting(m);
    if (own != NULL && --own->refs == 0) {
        model_unref(own->base);
        timeline_unref(own->timeline);
        past_unref(own->past);
        past_unref(own->past_details);
        arena_free(&own->arena);
        mem_free(own);
    }
}

const struct model_replica_progress *model_replica_progress_of(const struct model_replica *r)
{
    static const struct model_replica_progress no_lag = {.size_rate = MODEL_UNKNOWN};
    return r->progress != NULL ? r->progress
           : r->caught_up      ? &no_lag
                               : fields_initial(&progress_fields);
}

const struct model_backlog *model_backlog_of(const struct model_offset *o)
{
    return o->backlog == NULL ? fields_initial(&backlog_fields) : o->backlog;
}

DEFINE_ORDER(by_topic, struct model_topic, COMPARE(a->internal, b->internal),
             strcmp(a->name, b->name));
DEFINE_ORDER(by_broker, struct model_broker, COMPARE(a->id, b->id));
DEFINE_ORDER(by_partition, struct model_partition, COMPARE(a->partition, b->partition));
DEFINE_ORDER(by_group, struct model_group, strcmp(a->group, b->group));
DEFINE_ORDER(by_node, struct model_voter, COMPARE(b->voter, a->voter), COMPARE(a->node, b->node));
DEFINE_ORDER(by_offset, struct model_offset, strcmp(a->topic, b->topic),
             COMPARE(a->partition, b->partition));

static void sort(void *items, int count, size_t item_bytes,
                 int (*compare)(const void *, const void *))
{
    /* Most arrays are sorted already, and a large cluster has many. */
    const char *at = items;
    int sorted = 1;
    for (; sorted < count && compare(at, at + item_bytes) <= 0; sorted++) {
        at += item_bytes;
    }
    if (sorted < count) {
        qsort(items, (size_t)count, item_bytes, compare);
    }
}

void model_sort(struct model *draft)
{
    ASSERT(!draft->frozen);
    sort(draft->brokers, draft->broker_count, sizeof *draft->brokers, by_broker);
    /* A draft with a base has that snapshot's topics, which are sorted. */
    int unsorted_count = draft->base == NULL ? draft->topic_count : 0;
    sort(draft->topics, unsorted_count, sizeof *draft->topics, by_topic);
    FOR_EACH_MUTABLE(t, draft->topics, unsorted_count) {
        sort(t->partitions, t->partition_count, sizeof *t->partitions, by_partition);
        FOR_EACH_MUTABLE(p, t->partitions, t->partition_count) {
            p->topic = t; /* Sorting has moved the topic. */
        }
    }
    sort(draft->groups, draft->group_count, sizeof *draft->groups, by_group);
    for (int i = 0; i < draft->group_count; i++) {
        model_sort_offsets(&draft->groups[i]);
    }
    model_sort_quorum(draft);
    FEATURES_EACH(facts, facts) {
        if (facts->sort != NULL) {
            facts->sort(draft);
        }
    }
}

void model_sort_quorum(struct model *draft)
{
    sort(draft->quorum.nodes, draft->quorum.node_count, sizeof *draft->quorum.nodes, by_node);
}

void model_sort_offsets(struct model_group *g)
{
    sort(g->offsets, g->offset_count, sizeof *g->offsets, by_offset);
}

struct model_broker *model_find_broker(const struct model *m, int32_t id)
{
    struct model_broker key = {.id = id};
    return ARRAY_SEARCH(&key, m->brokers, m->broker_count, by_broker);
}

const struct model_voter *model_find_voter(const struct model *m, int32_t node)
{
    return ARRAY_FIND(item, m->quorum.nodes, m->quorum.node_count,
                      item->voter && item->node == node);
}

struct model_partition *model_coordinator_partition(const struct model *m, const char *topic,
                                                    const char *key)
{
    const struct model_topic *t = model_find_topic(m, topic);
    if (t == NULL || t->partition_count == 0) {
        return NULL;
    }
    return model_partition_of(t, utf8_java_hash_abs(key, strlen(key)) % t->partition_count);
}

struct model_partition *model_share_state_partition(const struct model *m,
                                                    const struct model_group *g,
                                                    const struct model_partition *p)
{
    LOCAL_ARENA(scratch);
    if (p == NULL || !group_type_of(g)->has_share_state) {
        return NULL;
    }
    const char *key =
        arena_printf(&scratch, "%s:%s:%d", g->group, UUID_TEXT(&p->topic->id), (int)p->partition);
    return model_coordinator_partition(m, "__share_group_state", key);
}

struct model_topic *model_find_topic(const struct model *m, const char *name)
{
    struct model_topic key = {.name = name};
    struct model_topic *t = ARRAY_SEARCH(&key, m->topics, m->topic_count, by_topic);
    key.internal = true;
    return t != NULL ? t : ARRAY_SEARCH(&key, m->topics, m->topic_count, by_topic);
}

bool model_topic_matches(const struct model_topic *t, const char *pattern)
{
    bool has_wildcards = strpbrk(pattern, "*?[\\") != NULL;
    return has_wildcards ? !t->internal && fnmatch(pattern, t->name, 0) == 0
                         : strcmp(pattern, t->name) == 0;
}

bool model_topic_is_internal(const struct model *m, const char *name)
{
    const struct model_topic *t = model_find_topic(m, name);
    return t != NULL && t->internal;
}

struct model_partition *model_partition_of(const struct model_topic *t, int32_t partition)
{
    struct model_partition key = {.partition = partition};
    bool in_place = partition >= 0 && partition < t->partition_count &&
                    t->partitions[partition].partition == partition;
    /* Fast path: the array index is the partition id. */
    return in_place ? &t->partitions[partition]
                    : ARRAY_SEARCH(&key, t->partitions, t->partition_count, by_partition);
}

struct model_partition *model_find_partition(const struct model *m, const char *topic,
                                             int32_t partition)
{
    const struct model_topic *t = model_find_topic(m, topic);
    return t == NULL ? NULL : model_partition_of(t, partition);
}

struct model_partition *model_consumed_partition(const struct model *m,
                                                 const struct model_offset *o,
                                                 const struct model_topic **topic)
{
    if (*topic == NULL || strcmp((*topic)->name, o->topic) != 0) {
        *topic = model_find_topic(m, o->topic);
    }
    return *topic == NULL ? NULL : model_partition_of(*topic, o->partition);
}

struct model_replica *model_find_replica(const struct model_partition *p, int32_t broker)
{
    return ARRAY_FIND(replica, p->replicas, p->replica_count, replica->broker == broker);
}

struct model_group *model_find_group(const struct model *m, const char *group)
{
    struct model_group key = {.group = group};
    return ARRAY_SEARCH(&key, m->groups, m->group_count, by_group);
}

struct model_settings *model_find_settings_of(const struct model *m,
                                              const struct model_settings *key)
{
    return ARRAY_FIND(s, m->settings, m->settings_count,
                      str_equal(s->topic, key->topic) && str_equal(s->group, key->group) &&
                          s->loggers == key->loggers && s->subscription == key->subscription &&
                          (key->topic != NULL || key->group != NULL || s->broker == key->broker));
}

struct model_settings *model_find_settings(const struct model *m, const char *topic, int32_t broker)
{
    return model_find_settings_of(m, &(struct model_settings){.topic = topic, .broker = broker});
}

const struct model_feature *model_find_feature(const struct model *m, const char *name)
{
    return ARRAY_FIND(feature, m->features, m->feature_count, strcmp(feature->name, name) == 0);
}

DEFINE_ORDER(by_setting, struct model_setting, strcmp(a->name, b->name));

void model_sort_settings(struct model_settings *s)
{
    sort(s->settings, s->count, sizeof *s->settings, by_setting);
}

struct model_setting *model_find_setting(const struct model_settings *s, const char *name)
{
    struct model_setting key = {.name = name};
    return ARRAY_SEARCH(&key, s->settings, s->count, by_setting);
}

struct model_offset *model_find_offset(const struct model_group *g, int count, const char *topic,
                                       int32_t partition)
{
    ASSERT(count <= g->offset_count);
    struct model_offset key = {.topic = topic, .partition = partition};
    return ARRAY_SEARCH(&key, g->offsets, count, by_offset);
}

bool model_broker_is_alive(const struct model *m, int32_t id)
{
    const struct model_broker *b = model_find_broker(m, id);
    return b != NULL && b->alive;
}

const struct model_setting *model_broker_setting(const struct model *m, int32_t id,
                                                 const char *name)
{
    const struct model_settings *all = model_find_settings(m, NULL, id);
    return all == NULL ? NULL : model_find_setting(all, name);
}

int model_live_broker_count(const struct model *m)
{
    return ARRAY_SUM(int, broker, m->brokers, m->broker_count, broker->alive);
}

int64_t model_now_ms(const struct model *m)
{
    return m->unreachable_ms != 0 ? m->unreachable_ms : m->taken_ms;
}

bool model_quorum_is_lost(const struct model *m)
{
    return m->quorum.lost ||
           (m->parts[MODEL_QUORUM].read_ms != 0 && m->quorum.leader == MODEL_NO_BROKER);
}

const char *model_health_name(enum model_health v)
{
    return v == MODEL_HEALTH_OK         ? "ok"
           : v == MODEL_HEALTH_WARNING  ? "warning"
           : v == MODEL_HEALTH_CRITICAL ? "critical"
                                        : "unknown";
}

const char *model_severity_name(enum model_health severity)
{
    return severity == MODEL_HEALTH_OK ? "notice" : model_health_name(severity);
}
