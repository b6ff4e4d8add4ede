#include "console/model/model.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "console/model/broker_status.h"
#include "console/model/clients.h"
#include "console/model/damage.h"
#include "console/model/group_progress.h"
#include "console/model/security.h"
#include "console/model/transactions.h"

struct model *model_new(void)
{
    struct model *m = mem_zalloc(sizeof *m);
    m->refs = 1;
    m->max_bytes = MODEL_DEFAULT_MAX_BYTES;
    m->quorum.leader = MODEL_NO_BROKER;
    m->quorum.leader_epoch = MODEL_UNKNOWN;
    m->quorum.high_watermark = MODEL_UNKNOWN;
    m->rate_milli = MODEL_UNKNOWN;
    m->request_rate_milli = MODEL_UNKNOWN;
    return m;
}

const struct model *model_ref(const struct model *m)
{
    ASSERT(m->frozen && m->refs > 0);
    union {
        const struct model *shared;
        struct model *own;
        /* Cast away const to update the reference count, the only field that changes once a model
         * is shared. */
    } u = {.shared = m};
    u.own->refs++;
    return m;
}

void model_unref(const struct model *m)
{
    if (m == NULL) {
        return;
    }
    union {
        const struct model *shared;
        struct model *own;
    } u = {.shared = m};
    ASSERT(u.own->refs > 0);
    if (--u.own->refs == 0) {
        struct arena arena = u.own->arena;
        mem_free(u.own);
        arena_free(&arena);
    }
}

struct model_broker *model_set_brokers(struct model *draft, int count)
{
    ASSERT(!draft->frozen && count >= 0);
    draft->brokers = arena_array(&draft->arena, (size_t)count, sizeof *draft->brokers);
    draft->broker_count = count;
    for (int i = 0; i < count; i++) {
        draft->brokers[i].size_bytes = MODEL_UNKNOWN;
        draft->brokers[i].total_bytes = MODEL_UNKNOWN;
        draft->brokers[i].usable_bytes = MODEL_UNKNOWN;
    }
    return draft->brokers;
}

struct model_topic *model_set_topics(struct model *draft, int count)
{
    ASSERT(!draft->frozen && count >= 0);
    draft->topics = arena_array(&draft->arena, (size_t)count, sizeof *draft->topics);
    draft->topic_count = count;
    for (int i = 0; i < count; i++) {
        draft->topics[i].min_insync = MODEL_UNKNOWN;
    }
    return draft->topics;
}

struct model_partition *model_set_partitions(struct model *draft, struct model_topic *t, int count)
{
    ASSERT(!draft->frozen && count >= 0);
    t->partitions = arena_array(&draft->arena, (size_t)count, sizeof *t->partitions);
    t->partition_count = count;
    for (int i = 0; i < count; i++) {
        t->partitions[i].topic = t;
        t->partitions[i].leader = MODEL_NO_BROKER;
        t->partitions[i].leader_epoch = MODEL_UNKNOWN;
        t->partitions[i].log_start_offset = MODEL_UNKNOWN;
        t->partitions[i].high_watermark = MODEL_UNKNOWN;
        t->partitions[i].stable_offset = MODEL_UNKNOWN;
        t->partitions[i].rate_milli = MODEL_UNKNOWN;
        t->partitions[i].bytes_in_per_s = t->partitions[i].bytes_out_per_s = MODEL_UNKNOWN;
        t->partitions[i].bytes_in = t->partitions[i].bytes_out = MODEL_UNKNOWN;
        t->partitions[i].reporter = MODEL_NO_BROKER;
    }
    return t->partitions;
}

struct model_replica *model_set_replicas(struct model *draft, struct model_partition *p, int count)
{
    ASSERT(!draft->frozen && count >= 0);
    p->replicas = arena_array(&draft->arena, (size_t)count, sizeof *p->replicas);
    p->replica_count = count;
    for (int i = 0; i < count; i++) {
        p->replicas[i].broker = MODEL_NO_BROKER;
        p->replicas[i].end_offset = MODEL_UNKNOWN;
        p->replicas[i].size_bytes = MODEL_UNKNOWN;
    }
    return p->replicas;
}

static const struct model_replica_progress no_pace = {.lag_ms = MODEL_UNKNOWN,
                                                      .size_rate = MODEL_UNKNOWN};

const struct model_replica_progress *model_replica_progress_of(const struct model_replica *r)
{
    static const struct model_replica_progress no_lag = {.size_rate = MODEL_UNKNOWN};
    return r->progress != NULL ? r->progress : r->caught_up ? &no_lag : &no_pace;
}

struct model_replica_progress *model_set_replica_progress(struct model *draft,
                                                          struct model_replica *r)
{
    ASSERT(!draft->frozen);
    if (r->progress == NULL) {
        r->progress = arena_dup(&draft->arena, &no_pace, sizeof no_pace);
    }
    return r->progress;
}

struct model_group *model_set_groups(struct model *draft, int count)
{
    ASSERT(!draft->frozen && count >= 0);
    draft->groups = arena_array(&draft->arena, (size_t)count, sizeof *draft->groups);
    draft->group_count = count;
    for (int i = 0; i < count; i++) {
        draft->groups[i].coordinator = draft->groups[i].reporter = MODEL_NO_BROKER;
        draft->groups[i].rate_milli = MODEL_UNKNOWN;
        draft->groups[i].lag_ms = MODEL_UNKNOWN;
        draft->groups[i].eta_ms = MODEL_UNKNOWN;
    }
    return draft->groups;
}

struct model_offset model_offset_of(const char *topic, int32_t partition)
{
    return (struct model_offset){.topic = topic,
                                 .partition = partition,
                                 .committed = MODEL_UNKNOWN,
                                 .commit_ms = MODEL_UNKNOWN,
                                 .end_offset = MODEL_UNKNOWN,
                                 .lag = MODEL_UNKNOWN,
                                 .member = -1,
                                 .log_start_offset = MODEL_UNKNOWN,
                                 .stable_offset = MODEL_UNKNOWN,
                                 .rate_milli = MODEL_UNKNOWN,
                                 .lag_ms = MODEL_UNKNOWN};
}

static const struct model_backlog no_backlog = {
    .next_offset = MODEL_UNKNOWN, .record_ms = MODEL_UNKNOWN, .producer_id = MODEL_UNKNOWN};

const struct model_backlog *model_backlog_of(const struct model_offset *o)
{
    return o->backlog == NULL ? &no_backlog : o->backlog;
}

struct model_backlog *model_set_backlog(struct model *draft, struct model_offset *o)
{
    ASSERT(!draft->frozen);
    if (o->backlog == NULL) {
        o->backlog = arena_dup(&draft->arena, &no_backlog, sizeof no_backlog);
    }
    return o->backlog;
}

static const char *copy_text(struct arena *a, const char *s)
{
    return s == NULL ? NULL : arena_strdup(a, s);
}

const char *model_copy_name(struct arena *arena, const char **last, const char *name)
{
    if (*last == NULL || strcmp(*last, name) != 0) {
        *last = arena_strdup(arena, name);
    }
    return *last;
}

static void *copy_array(struct arena *a, const void *items, int count, size_t item_bytes)
{
    return count == 0 ? NULL : arena_dup(a, items, (size_t)count * item_bytes);
}

static void copy_settings(struct arena *a, struct model_settings *s)
{
    s->topic = copy_text(a, s->topic);
    s->error = copy_text(a, s->error);
    s->settings = copy_array(a, s->settings, s->count, sizeof *s->settings);
    for (int i = 0; i < s->count; i++) {
        struct model_setting *one = &s->settings[i];
        one->name = copy_text(a, one->name);
        one->value = copy_text(a, one->value);
        one->fallback = copy_text(a, one->fallback);
        one->cluster_value = copy_text(a, one->cluster_value);
        one->source = copy_text(a, one->source);
    }
}

static void copy_topics(struct model *to, const struct model *from)
{
    struct arena *a = &to->arena;
    to->topics = copy_array(a, from->topics, from->topic_count, sizeof *to->topics);
    to->topic_count = from->topic_count;
    for (int i = 0; i < to->topic_count; i++) {
        struct model_topic *t = &to->topics[i];
        t->name = copy_text(a, t->name);
        t->error = copy_text(a, t->error);
        t->throttled_replicas[0] = copy_text(a, t->throttled_replicas[0]);
        t->throttled_replicas[1] = copy_text(a, t->throttled_replicas[1]);
        if (t->overrides != NULL) {
            t->overrides = arena_dup(a, t->overrides, sizeof *t->overrides);
            copy_settings(a, t->overrides);
        }
        t->partitions = copy_array(a, t->partitions, t->partition_count, sizeof *t->partitions);
        for (int j = 0; j < t->partition_count; j++) {
            struct model_partition *p = &t->partitions[j];
            p->topic = t;
            p->replicas = copy_array(a, p->replicas, p->replica_count, sizeof *p->replicas);
            for (int k = 0; k < p->replica_count; k++) {
                struct model_replica_progress *pace = p->replicas[k].progress;
                p->replicas[k].progress = pace == NULL ? NULL : arena_dup(a, pace, sizeof *pace);
            }
        }
    }
}

static void copy_group(struct arena *a, struct model_group *g)
{
    const char *topic = NULL;
    g->group = copy_text(a, g->group);
    g->state = copy_text(a, g->state);
    g->type = copy_text(a, g->type);
    g->protocol = copy_text(a, g->protocol);
    g->error = copy_text(a, g->error);
    g->members = copy_array(a, g->members, g->member_count, sizeof *g->members);
    for (int i = 0; i < g->member_count; i++) {
        struct model_member *mb = &g->members[i];
        mb->member_id = copy_text(a, mb->member_id);
        mb->client_id = copy_text(a, mb->client_id);
        mb->host = copy_text(a, mb->host);
        mb->partitions = copy_array(a, mb->partitions, mb->partition_count, sizeof *mb->partitions);
        for (int j = 0; j < mb->partition_count; j++) {
            mb->partitions[j].topic = model_copy_name(a, &topic, mb->partitions[j].topic);
        }
    }
    g->offsets = copy_array(a, g->offsets, g->offset_count, sizeof *g->offsets);
    for (int i = 0; i < g->offset_count; i++) {
        struct model_offset *o = &g->offsets[i];
        o->topic = model_copy_name(a, &topic, o->topic);
        o->history = o->history == NULL ? NULL : arena_dup(a, o->history, sizeof *o->history);
        if (o->backlog != NULL) {
            o->backlog = arena_dup(a, o->backlog, sizeof *o->backlog);
            o->backlog->transactional_id = copy_text(a, o->backlog->transactional_id);
        }
    }
}

static struct dir_integrity *copy_integrity(struct arena *a, const struct dir_integrity *from)
{
    struct dir_integrity *to = arena_dup(a, from, sizeof *from);
    to->conflicts.topic = copy_text(a, from->conflicts.topic);
    to->ranges = copy_array(a, from->ranges, from->range_count, sizeof *to->ranges);
    for (int i = 0; i < to->range_count; i++) {
        to->ranges[i].topic = copy_text(a, to->ranges[i].topic);
    }
    return to;
}

static void copy_dirs(struct arena *a, struct model_broker *b)
{
    const char *topic = NULL;
    b->dirs = copy_array(a, b->dirs, b->dir_count, sizeof *b->dirs);
    for (int i = 0; i < b->dir_count; i++) {
        b->dirs[i].path = copy_text(a, b->dirs[i].path);
        b->dirs[i].error = copy_text(a, b->dirs[i].error);
        struct model_dir *d = &b->dirs[i];
        d->integrity = d->integrity == NULL ? NULL : copy_integrity(a, d->integrity);
        if (d->contents != NULL) {
            d->contents =
                arena_dup(a, d->contents, ((size_t)d->content_count + 1) * sizeof *d->contents);
            for (int k = 0; k < d->content_count; k++) {
                d->contents[k].topic = model_copy_name(a, &topic, d->contents[k].topic);
            }
        }
    }
}

struct model *model_copy(const struct model *from)
{
    struct model *to = model_new();
    struct arena *a = &to->arena;
    to->max_bytes = from->max_bytes;
    to->taken_ms = from->taken_ms;
    to->unreachable_ms = from->unreachable_ms;
    to->unreachable_error = copy_text(a, from->unreachable_error);
    to->mute_error = copy_text(a, from->mute_error);
    to->cluster_id = copy_text(a, from->cluster_id);
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        to->parts[i] = from->parts[i];
        to->parts[i].error = copy_text(a, from->parts[i].error);
    }
    to->brokers = copy_array(a, from->brokers, from->broker_count, sizeof *to->brokers);
    to->broker_count = from->broker_count;
    for (int i = 0; i < to->broker_count; i++) {
        to->brokers[i].host = copy_text(a, to->brokers[i].host);
        to->brokers[i].rack = copy_text(a, to->brokers[i].rack);
        copy_dirs(a, &to->brokers[i]);
        broker_status_copy(a, &to->brokers[i]);
    }
    copy_topics(to, from);
    to->groups = copy_array(a, from->groups, from->group_count, sizeof *to->groups);
    to->group_count = from->group_count;
    for (int i = 0; i < to->group_count; i++) {
        copy_group(a, &to->groups[i]);
    }
    to->settings = copy_array(a, from->settings, from->settings_count, sizeof *to->settings);
    to->settings_count = from->settings_count;
    for (int i = 0; i < to->settings_count; i++) {
        copy_settings(a, &to->settings[i]);
    }
    to->security = from->security;
    security_copy(a, &to->security);
    to->clients = clients_copy(a, from->clients, CLIENTS_MAX, CLIENT_PARTITIONS_MAX);
    to->transactions = from->transactions;
    transactions_copy(a, &to->transactions);
    to->quorum = from->quorum;
    to->quorum.nodes =
        copy_array(a, from->quorum.nodes, from->quorum.node_count, sizeof *to->quorum.nodes);
    to->rate_milli = from->rate_milli;
    to->sweep_ms = from->sweep_ms;
    to->request_rate_milli = from->request_rate_milli;
    memcpy(to->spark, from->spark, sizeof to->spark);
    memcpy(to->spark_bytes, from->spark_bytes, sizeof to->spark_bytes);
    memcpy(to->spark_ms, from->spark_ms, sizeof to->spark_ms);
    to->spark_count = from->spark_count;
    to->first_ms = from->first_ms;
    memcpy(to->since_ms, from->since_ms, sizeof to->since_ms);
    to->events = copy_array(a, from->events, from->event_count, sizeof *to->events);
    to->event_count = from->event_count;
    for (int i = 0; i < to->event_count; i++) {
        to->events[i].object = copy_text(a, to->events[i].object);
        to->events[i].what = copy_text(a, to->events[i].what);
    }
    return to;
}

static int by_topic(const void *a, const void *b)
{
    const struct model_topic *x = a;
    const struct model_topic *y = b;
    return x->internal != y->internal ? (x->internal ? 1 : -1) : strcmp(x->name, y->name);
}

static int by_broker(const void *a, const void *b)
{
    const struct model_broker *x = a;
    const struct model_broker *y = b;
    return (x->id > y->id) - (x->id < y->id);
}

static int by_partition(const void *a, const void *b)
{
    const struct model_partition *x = a;
    const struct model_partition *y = b;
    return (x->partition > y->partition) - (x->partition < y->partition);
}

static int by_group(const void *a, const void *b)
{
    const struct model_group *x = a;
    const struct model_group *y = b;
    return strcmp(x->group, y->group);
}

static int by_node(const void *a, const void *b)
{
    const struct model_voter *x = a;
    const struct model_voter *y = b;
    if (x->voter != y->voter) {
        return x->voter ? -1 : 1;
    }
    return (x->node > y->node) - (x->node < y->node);
}

static int by_offset(const void *a, const void *b)
{
    const struct model_offset *x = a;
    const struct model_offset *y = b;
    int names = strcmp(x->topic, y->topic);
    return names != 0 ? names : (x->partition > y->partition) - (x->partition < y->partition);
}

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
    sort(draft->topics, draft->topic_count, sizeof *draft->topics, by_topic);
    for (int i = 0; i < draft->topic_count; i++) {
        struct model_topic *t = &draft->topics[i];
        sort(t->partitions, t->partition_count, sizeof *t->partitions, by_partition);
        for (int j = 0; j < t->partition_count; j++) {
            /* Sorting moved the topics in memory, so update each partition's pointer to its
             * topic. */
            t->partitions[j].topic = t;
        }
    }
    sort(draft->groups, draft->group_count, sizeof *draft->groups, by_group);
    for (int i = 0; i < draft->group_count; i++) {
        model_sort_offsets(&draft->groups[i]);
    }
    sort(draft->quorum.nodes, draft->quorum.node_count, sizeof *draft->quorum.nodes, by_node);
}

void model_sort_offsets(struct model_group *g)
{
    sort(g->offsets, g->offset_count, sizeof *g->offsets, by_offset);
}

static void *find(const void *key, void *items, int count, size_t item_bytes,
                  int (*compare)(const void *, const void *))
{
    return count == 0 ? NULL : bsearch(key, items, (size_t)count, item_bytes, compare);
}

struct model_broker *model_find_broker(const struct model *m, int32_t id)
{
    struct model_broker key = {.id = id};
    return find(&key, m->brokers, m->broker_count, sizeof key, by_broker);
}

struct model_topic *model_find_topic(const struct model *m, const char *name)
{
    struct model_topic key = {.name = name};
    struct model_topic *t = find(&key, m->topics, m->topic_count, sizeof key, by_topic);
    key.internal = true;
    return t != NULL ? t : find(&key, m->topics, m->topic_count, sizeof key, by_topic);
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
                    : find(&key, t->partitions, t->partition_count, sizeof key, by_partition);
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
    for (int i = 0; i < p->replica_count; i++) {
        if (p->replicas[i].broker == broker) {
            return &p->replicas[i];
        }
    }
    return NULL;
}

struct model_group *model_find_group(const struct model *m, const char *group)
{
    struct model_group key = {.group = group};
    return find(&key, m->groups, m->group_count, sizeof key, by_group);
}

struct model_settings *model_find_settings(const struct model *m, const char *topic, int32_t broker)
{
    for (int i = 0; i < m->settings_count; i++) {
        struct model_settings *s = &m->settings[i];
        bool same = topic == NULL ? s->topic == NULL && s->broker == broker
                                  : s->topic != NULL && strcmp(s->topic, topic) == 0;
        if (same) {
            return s;
        }
    }
    return NULL;
}

static int by_setting(const void *a, const void *b)
{
    const struct model_setting *x = a;
    const struct model_setting *y = b;
    return strcmp(x->name, y->name);
}

void model_sort_settings(struct model_settings *s)
{
    sort(s->settings, s->count, sizeof *s->settings, by_setting);
}

struct model_setting *model_find_setting(const struct model_settings *s, const char *name)
{
    struct model_setting key = {.name = name};
    return find(&key, s->settings, s->count, sizeof key, by_setting);
}

struct model_offset *model_find_offset(const struct model_group *g, int count, const char *topic,
                                       int32_t partition)
{
    ASSERT(count <= g->offset_count);
    struct model_offset key = {.topic = topic, .partition = partition};
    return find(&key, g->offsets, count, sizeof key, by_offset);
}
