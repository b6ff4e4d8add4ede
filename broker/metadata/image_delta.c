/* Accumulates an image_delta while records are applied. */
#include "common/base/hash.h"

#include "broker/metadata/image_internal.h"

struct delta_topic {
    struct image_delta_topic pub;
    int32_t *partitions;
    size_t capacity;
    UT_hash_handle hh;
};

struct image_delta_state {
    struct delta_topic *by_id;
    const struct image_delta_topic **topics;
    size_t topics_capacity;
    int32_t *brokers;
    size_t brokers_capacity;
    const struct image_delta_configs **configs;
    size_t configs_capacity;
    /* the set of resources already listed in `configs`, to avoid duplicates */
    struct pmap configs_seen;
    struct image_entry_change *entries;
    size_t entries_capacity;
};

static struct image_delta_state *state_of(struct image_delta *delta)
{
    if (delta->state == NULL) {
        delta->state = mem_zalloc(sizeof *delta->state);
    }
    return delta->state;
}

static void topic_entry_free(struct delta_topic *topic)
{
    mem_free(topic->partitions);
    mem_free((void *)(uintptr_t)topic->pub.name);
    mem_free(topic);
}

void image_delta_clear(struct image_delta *delta)
{
    struct image_delta_state *state = delta->state;
    if (state != NULL) {
        HASH_CLEAR(hh, state->by_id);
        for (size_t i = 0; i < delta->topic_count; i++) {
            const char *pub = (const char *)delta->topics[i];
            /* The cast is valid because `pub` is the first member of struct delta_topic. */
            topic_entry_free((struct delta_topic *)(uintptr_t)pub);
        }
        for (size_t i = 0; i < delta->configs_count; i++) {
            mem_free((void *)(uintptr_t)delta->configs[i]->name);
            mem_free((void *)(uintptr_t)delta->configs[i]);
        }
        for (size_t i = 0; i < delta->entry_count; i++) {
            image_entry_unref(delta->entries[i].before);
            image_entry_unref(delta->entries[i].after);
        }
        mem_free(state->entries);
        pmap_clear(&state->configs_seen);
        mem_free(state->topics);
        mem_free(state->brokers);
        mem_free(state->configs);
        mem_free(state);
    }
    ASSERT(state != NULL || delta->topic_count == 0);
    *delta = (struct image_delta){0};
}

static struct delta_topic *topic_entry(struct image_delta *delta, const struct uuid *id,
                                       const char *name)
{
    ASSERT(name != NULL);
    struct image_delta_state *state = state_of(delta);
    struct delta_topic *topic = HASH_GET(state->by_id, id, sizeof *id);
    if (topic != NULL) {
        return topic;
    }
    topic = mem_zalloc(sizeof *topic);
    topic->pub.id = *id;
    topic->pub.name = mem_strdup(name);
    HASH_ADD(hh, state->by_id, pub.id, sizeof topic->pub.id, topic);
    *MEM_PUSH(state->topics, delta->topic_count, state->topics_capacity) = &topic->pub;
    delta->topics = state->topics;
    return topic;
}

void delta_topic_created(struct image_delta *delta, const struct uuid *id, const char *name)
{
    if (delta == NULL) {
        return;
    }
    struct delta_topic *topic = topic_entry(delta, id, name);
    if (topic->pub.deleted && strcmp(topic->pub.name, name) != 0) {
        /* The topic was undeleted under another name, so its deletion stays in the list. */
        HASH_DELETE(hh, delta->state->by_id, topic);
        topic = topic_entry(delta, id, name);
    }
    /* A topic that is deleted and recreated with the same id counts as changed, not created. */
    topic->pub.created = !topic->pub.deleted;
    topic->pub.deleted = false;
}

void delta_topic_deleted(struct image_delta *delta, const struct image_topic *deleted)
{
    if (delta == NULL) {
        return;
    }
    struct delta_topic *topic = topic_entry(delta, &deleted->id, deleted->name);
    topic->pub.partition_count = 0;
    topic->pub.deleted_count = deleted->partition_count;
    if (!topic->pub.created) {
        topic->pub.deleted = true;
        return;
    }
    struct image_delta_state *state = state_of(delta);
    HASH_DELETE(hh, state->by_id, topic);
    size_t at = 0;
    while (state->topics[at] != &topic->pub) {
        at++;
        ASSERT(at < delta->topic_count);
    }
    ARRAY_REMOVE(state->topics, delta->topic_count, at, 1);
    topic_entry_free(topic);
}

void delta_partition(struct image_delta *delta, const struct uuid *id, const char *name,
                     int32_t partition)
{
    if (delta == NULL) {
        return;
    }
    struct delta_topic *topic = topic_entry(delta, id, name);
    ASSERT(!topic->pub.deleted && partition >= 0);
    size_t low = BISECT(i, (size_t)topic->pub.partition_count, topic->partitions[i] < partition);
    size_t count = (size_t)topic->pub.partition_count;
    if (low < count && topic->partitions[low] == partition) {
        return;
    }
    *MEM_INSERT(topic->partitions, count, topic->capacity, low) = partition;
    topic->pub.partitions = topic->partitions;
    topic->pub.partition_count++;
}

void delta_broker(struct image_delta *delta, int32_t id)
{
    if (delta != NULL &&
        !ids_contain((struct image_ids){delta->brokers, (int32_t)delta->broker_count}, id)) {
        struct image_delta_state *state = state_of(delta);
        *MEM_PUSH(state->brokers, delta->broker_count, state->brokers_capacity) = id;
        delta->brokers = state->brokers;
    }
}

void delta_configs(struct image_delta *delta, enum image_resource type, const char *name)
{
    if (delta == NULL) {
        return;
    }
    struct image_delta_state *state = state_of(delta);
    LOCAL_BYTES(scratch);
    struct pmap_key key = configs_key(type, name, strlen(name), &scratch);
    if (pmap_get(&state->configs_seen, key) == NULL) {
        pmap_put(&state->configs_seen, key, MEM_NEW(struct pmap_value, 1, plain_node_free));
        *MEM_PUSH(state->configs, delta->configs_count, state->configs_capacity) =
            MEM_NEW(struct image_delta_configs, type, mem_strdup(name));
        delta->configs = state->configs;
    }
}

void delta_entry(struct image_delta *delta, const struct image_entry *before,
                 const struct image_entry *after)
{
    ASSERT(before != NULL || after != NULL);
    if (delta != NULL) {
        struct image_delta_state *state = state_of(delta);
        *MEM_PUSH(state->entries, delta->entry_count, state->entries_capacity) =
            (struct image_entry_change){before != NULL ? before->kind : after->kind,
                                        image_entry_ref(before), image_entry_ref(after)};
        delta->entries = state->entries;
    }
}
