#include "tests/console/mock/cluster_state.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/shared_entries.h"

enum { MAX_BROKERS = 64, MAX_TOPICS = 100000, MAX_PARTITIONS = 10000, MAX_GROUPS = 100000 };

struct parser {
    struct mock_cluster *c;
    const char *path;
    struct err_text *text;
    bool failed;
};

static void fail(struct parser *r, const char *what, size_t index, const char *message)
{
    if (!r->failed) {
        err_set(r->text, "%.200s: %s[%zu]: %s", r->path, what, index, message);
    }
    r->failed = true;
}

/* Returns the integer field `key`, or `fallback` if it is absent. Values outside 0..max are
 * errors. */
static int64_t get_int(struct parser *r, const json_t *o, const char *what, size_t index,
                       const char *key, int64_t fallback, int64_t max)
{
    const json_t *v = json_object_get(o, key);
    if (v == NULL) {
        return fallback;
    }
    if (!json_is_integer(v) || json_integer_value(v) < 0 || json_integer_value(v) > max) {
        char message[128];
        snprintf(message, sizeof message, "%s must be an integer from 0 to %lld", key,
                 (long long)max);
        fail(r, what, index, message);
        return fallback;
    }
    return json_integer_value(v);
}

static const char *get_string(struct parser *r, const json_t *o, const char *key,
                              const char *fallback)
{
    const char *s = json_string_value(json_object_get(o, key));
    return s == NULL ? fallback : arena_strdup(&r->c->arena, s);
}

static bool get_bool(const json_t *o, const char *key)
{
    return json_is_true(json_object_get(o, key));
}

static void read_brokers(struct parser *r, const json_t *root)
{
    const json_t *list = json_object_get(root, "brokers");
    size_t count = json_is_array(list)
                       ? json_array_size(list)
                       : (size_t)get_int(r, root, "file", 0, "brokers", 3, MAX_BROKERS);
    if (count == 0 || count > MAX_BROKERS) {
        fail(r, "brokers", 0, "expected the number of brokers or an array of brokers (1 to 64)");
        return;
    }
    r->c->brokers = arena_array(&r->c->arena, count, sizeof *r->c->brokers);
    r->c->broker_count = (int)count;
    for (size_t i = 0; i < count; i++) {
        const json_t *o = json_is_array(list) ? json_array_get(list, i) : NULL;
        struct mock_broker *b = &r->c->brokers[i];
        b->id = (int32_t)get_int(r, o, "brokers", i, "id", (int64_t)i + 1, INT32_MAX);
        b->rack = get_string(r, o, "rack", NULL);
        b->fenced = get_bool(o, "fenced");
        b->dead = get_bool(o, "dead");
    }
}

static void read_lagging(struct parser *r, const json_t *root)
{
    const json_t *list = json_object_get(root, "lagging");
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *o = json_array_get(list, i);
        struct mock_broker *b =
            mock_broker_of(r->c, (int32_t)get_int(r, o, "lagging", i, "broker", -1, INT32_MAX));
        if (b == NULL) {
            fail(r, "lagging", i, "\"broker\" must be the id of a broker defined in this file");
            return;
        }
        b->lag = get_int(r, o, "lagging", i, "records", 0, INT64_MAX / 2);
        b->out_of_sync = get_bool(o, "out_of_sync");
        b->back_after_ms = get_int(r, o, "lagging", i, "back_after_ms", 0, INT64_MAX / 2);
        b->growing = get_bool(o, "growing");
    }
}

/* Expands a name pattern: "bulk-%d" with 7 gives "bulk-7". Only %d is supported. */
static char *expand_name(struct parser *r, const char *pattern, size_t ordinal)
{
    const char *at = strstr(pattern, "%d");
    if (at == NULL) {
        return arena_strdup(&r->c->arena, pattern);
    }
    return arena_printf(&r->c->arena, "%.*s%zu%s", (int)(at - pattern), pattern, ordinal, at + 2);
}

static void assign_replicas(struct mock_cluster *c, struct mock_topic *t, size_t first,
                            int replicas)
{
    for (int i = 0; i < t->partition_count; i++) {
        struct mock_partition *p = &t->partitions[i];
        p->replica_count = replicas;
        p->leader = -1;
        for (int k = 0; k < replicas; k++) {
            size_t at = (first + (size_t)i + (size_t)k) % (size_t)c->broker_count;
            p->replicas[k] = c->brokers[at].id;
            bool eligible =
                !c->brokers[at].dead && !c->brokers[at].fenced && !c->brokers[at].out_of_sync;
            p->leader = p->leader < 0 && eligible ? c->brokers[at].id : p->leader;
        }
    }
}

static int by_topic(const void *a, const void *b)
{
    const struct mock_topic *x = a;
    const struct mock_topic *y = b;
    return strcmp(x->name, y->name);
}

static int by_group(const void *a, const void *b)
{
    const struct mock_group *x = a;
    const struct mock_group *y = b;
    return strcmp(x->name, y->name);
}

static void read_topic(struct parser *r, const json_t *o, size_t index, size_t ordinal,
                       struct mock_topic *t)
{
    int64_t replicas = get_int(r, o, "topics", index, "replicas",
                               r->c->broker_count < 3 ? r->c->broker_count : 3, MOCK_MAX_REPLICAS);
    t->name = expand_name(r, get_string(r, o, "name", "topic-%d"), ordinal);
    t->id = uuid_from_number(((uint64_t)index + 1) << 32 | (uint64_t)ordinal);
    t->partition_count = (int)get_int(r, o, "topics", index, "partitions", 1, MAX_PARTITIONS);
    t->min_insync = (int)get_int(r, o, "topics", index, "min_insync", 1, MOCK_MAX_REPLICAS);
    t->start = get_int(r, o, "topics", index, "start", 0, INT64_MAX / 4);
    t->end = get_int(r, o, "topics", index, "end", 1000, INT64_MAX / 4);
    t->error = (int16_t)get_int(r, o, "topics", index, "error", 0, INT16_MAX);
    t->rate = json_number_value(json_object_get(o, "rate"));
    if (replicas == 0 || replicas > r->c->broker_count || t->rate < 0 || t->end < t->start) {
        fail(r, "topics", index,
             "\"replicas\" must be between 1 and the number of brokers, \"rate\" must not be "
             "negative, and the \"end\" offset must not be below \"start\"");
        return;
    }
    t->partitions = arena_array(&r->c->arena, (size_t)t->partition_count, sizeof *t->partitions);
    assign_replicas(r->c, t, ordinal, (int)replicas);
}

static size_t total_of(struct parser *r, const json_t *list, const char *what, int64_t max)
{
    size_t total = 0;
    for (size_t i = 0; i < json_array_size(list); i++) {
        total += (size_t)get_int(r, json_array_get(list, i), what, i, "count", 1, max);
    }
    return total;
}

static void read_topics(struct parser *r, const json_t *root)
{
    const json_t *list = json_object_get(root, "topics");
    size_t total = total_of(r, list, "topics", MAX_TOPICS);
    if (total > MAX_TOPICS) {
        fail(r, "topics", 0,
             "too many topics or groups: the \"count\" fields must add up to at most 100000");
        return;
    }
    r->c->topics = arena_array(&r->c->arena, total + 1, sizeof *r->c->topics);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *o = json_array_get(list, i);
        int64_t count = get_int(r, o, "topics", i, "count", 1, MAX_TOPICS);
        for (int64_t k = 0; k < count && !r->failed; k++) {
            read_topic(r, o, i, (size_t)k, &r->c->topics[r->c->topic_count++]);
        }
    }
    if (r->c->topic_count > 1) {
        qsort(r->c->topics, (size_t)r->c->topic_count, sizeof *r->c->topics, by_topic);
    }
}

static void read_groups(struct parser *r, const json_t *root)
{
    const json_t *list = json_object_get(root, "groups");
    size_t total = total_of(r, list, "groups", MAX_GROUPS);
    if (total > MAX_GROUPS) {
        fail(r, "groups", 0,
             "too many topics or groups: the \"count\" fields must add up to at most 100000");
        return;
    }
    r->c->groups = arena_array(&r->c->arena, total + 1, sizeof *r->c->groups);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *o = json_array_get(list, i);
        int64_t count = get_int(r, o, "groups", i, "count", 1, MAX_GROUPS);
        const char *topic = get_string(r, o, "topic", "");
        for (int64_t k = 0; k < count && !r->failed; k++) {
            struct mock_group *g = &r->c->groups[r->c->group_count++];
            char *name = expand_name(r, topic, (size_t)k);
            g->name = expand_name(r, get_string(r, o, "name", "group-%d"), (size_t)k);
            g->topic = mock_topic_of(r->c, name, (int32_t)strlen(name));
            g->members = (int)get_int(r, o, "groups", i, "members", 1, 1000);
            g->state = get_string(r, o, "state", g->members > 0 ? "Stable" : "Empty");
            g->type = get_string(r, o, "type", "classic");
            g->lag = get_int(r, o, "groups", i, "lag", 0, INT64_MAX / 4);
            g->error = (int16_t)get_int(r, o, "groups", i, "error", 0, INT16_MAX);
            if (g->topic == NULL && topic[0] != '\0') {
                fail(r, "groups", i, "\"topic\" must be the name of a topic defined in this file");
            }
        }
    }
    if (r->c->group_count > 1) {
        qsort(r->c->groups, (size_t)r->c->group_count, sizeof *r->c->groups, by_group);
    }
}

static int16_t key_of(const char *name)
{
    size_t count = 0;
    const struct wire_api *all = wire_api_all(&count);
    for (size_t i = 0; i < count; i++) {
        if (strcmp(all[i].name, name) == 0) {
            return all[i].key;
        }
    }
    return -1;
}

static void read_faults(struct parser *r, const json_t *root)
{
    const json_t *list = json_object_get(root, "faults");
    size_t count = json_array_size(list);
    r->c->faults = arena_array(&r->c->arena, count + 1, sizeof *r->c->faults);
    r->c->fault_count = (int)count;
    for (size_t i = 0; i < count; i++) {
        const json_t *o = json_array_get(list, i);
        const char *api = json_string_value(json_object_get(o, "api"));
        struct mock_fault *f = &r->c->faults[i];
        f->api_key = api == NULL ? -1 : key_of(api);
        f->broker = json_object_get(o, "broker") == NULL
                        ? -1
                        : (int32_t)get_int(r, o, "faults", i, "broker", 0, INT32_MAX);
        f->delay_ms = get_int(r, o, "faults", i, "delay_ms", 0, 3600000);
        f->error = (int16_t)get_int(r, o, "faults", i, "error", 0, INT16_MAX);
        f->mute = get_bool(o, "mute");
        f->cut = get_bool(o, "cut");
        f->garbage = get_bool(o, "garbage");
        f->broker_configs = get_bool(o, "broker_configs");
        f->absent = get_bool(o, "absent");
        if (api != NULL && f->api_key < 0) {
            fail(r, "faults", i, "api must be a Kafka API name, such as ListOffsets");
        }
    }
}

enum err mock_cluster_read(struct mock_cluster *c, const char *path, struct err_text *text)
{
    json_error_t error;
    json_t *root = json_load_file(path, 0, &error);
    struct parser r = {.c = c, .path = path, .text = text};
    memset(c, 0, sizeof *c);
    /* The file could not be opened, and Jansson's message already includes the path. */
    if (root == NULL && error.line < 1) {
        err_set(text, "%s", error.text);
        return ERR_INVALID;
    }
    if (!json_is_object(root)) {
        err_set(text, "%.200s: %s, line %d", path,
                root == NULL ? error.text : "the top-level JSON value must be an object",
                root == NULL ? error.line : 1);
        json_decref(root);
        return ERR_INVALID;
    }
    c->cluster_id = get_string(&r, root, "cluster_id", "mock");
    c->has_entries = get_bool(root, "shared_entries");
    c->lease_ms = get_int(&r, root, "cluster", 0, "lease_ms", SHARED_LEASE_MS, INT32_MAX);
    read_brokers(&r, root);
    void (*const parts[])(struct parser *, const json_t *) = {read_lagging, read_topics,
                                                              read_groups, read_faults};
    for (size_t i = 0; i < sizeof parts / sizeof *parts && !r.failed; i++) {
        parts[i](&r, root);
    }
    json_decref(root);
    if (r.failed) {
        mock_cluster_free(c);
        return ERR_INVALID;
    }
    return ERR_NONE;
}

void mock_cluster_free(struct mock_cluster *c)
{
    for (int i = 0; i < c->group_count; i++) {
        mem_free(c->groups[i].committed);
    }
    arena_free(&c->arena);
    memset(c, 0, sizeof *c);
}

struct mock_broker *mock_broker_of(const struct mock_cluster *c, int32_t id)
{
    for (int i = 0; i < c->broker_count; i++) {
        if (c->brokers[i].id == id) {
            return &c->brokers[i];
        }
    }
    return NULL;
}

struct mock_topic *mock_topic_of(const struct mock_cluster *c, const char *name, int32_t size)
{
    struct arena scratch = {0};
    struct mock_topic key = {.name = arena_printf(&scratch, "%.*s", (int)size, name)};
    struct mock_topic *found =
        c->topic_count == 0
            ? NULL
            : bsearch(&key, c->topics, (size_t)c->topic_count, sizeof key, by_topic);
    arena_free(&scratch);
    return found;
}

struct mock_group *mock_group_of(const struct mock_cluster *c, const char *name, int32_t size)
{
    struct arena scratch = {0};
    struct mock_group key = {.name = arena_printf(&scratch, "%.*s", (int)size, name)};
    struct mock_group *found =
        c->group_count == 0
            ? NULL
            : bsearch(&key, c->groups, (size_t)c->group_count, sizeof key, by_group);
    arena_free(&scratch);
    return found;
}

bool mock_in_sync(const struct mock_cluster *c, const struct mock_partition *p, int32_t broker)
{
    const struct mock_broker *b = mock_broker_of(c, broker);
    if (b == NULL) {
        return false;
    }
    bool back = b->back_after_ms > 0 && c->now_ms - c->began_ms >= b->back_after_ms;
    return broker == p->leader || (!b->dead && !b->fenced && (!b->out_of_sync || back));
}

/* Returns the leader's current log end offset. */
static int64_t leader_end_offset(const struct mock_cluster *c, const struct mock_topic *t)
{
    return t->end + (int64_t)(t->rate * (double)(c->now_ms - c->began_ms) / 1000);
}

int64_t mock_replica_end(const struct mock_cluster *c, const struct mock_topic *t,
                         const struct mock_partition *p, int32_t broker)
{
    const struct mock_broker *b = mock_broker_of(c, broker);
    int64_t end = broker == p->leader || b == NULL ? leader_end_offset(c, t)
                  : b->growing                     ? t->end - b->lag
                                                   : leader_end_offset(c, t) - b->lag;
    return (end < t->start ? t->start : end) + p->appended;
}

int64_t mock_high_watermark(const struct mock_cluster *c, const struct mock_topic *t,
                            const struct mock_partition *p)
{
    int64_t lowest = leader_end_offset(c, t) + p->appended;
    for (int i = 0; i < p->replica_count; i++) {
        int64_t end = mock_replica_end(c, t, p, p->replicas[i]);
        lowest = mock_in_sync(c, p, p->replicas[i]) && end < lowest ? end : lowest;
    }
    return lowest;
}

int64_t mock_committed(const struct mock_cluster *c, const struct mock_group *g, int partition)
{
    ASSERT(g->topic != NULL && partition < g->topic->partition_count);
    if (g->committed != NULL && g->committed[partition] != -1) {
        return g->committed[partition] == MOCK_NO_COMMIT ? -1 : g->committed[partition];
    }
    int64_t at = mock_high_watermark(c, g->topic, &g->topic->partitions[partition]) - g->lag;
    return at < g->topic->start ? g->topic->start : at;
}

int32_t mock_coordinator(const struct mock_cluster *c, const struct mock_group *g)
{
    int live = 0;
    for (int i = 0; i < c->broker_count; i++) {
        live += !c->brokers[i].dead && !c->brokers[i].fenced;
    }
    int ordinal = live == 0 ? -1 : (int)((g - c->groups) % live);
    for (int i = 0; i < c->broker_count; i++) {
        if (!c->brokers[i].dead && !c->brokers[i].fenced && ordinal-- == 0) {
            return c->brokers[i].id;
        }
    }
    return -1;
}
