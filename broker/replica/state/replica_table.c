/* Finds replicas by topic ID and partition. Each topic has an array, so consecutive lookups in one
 * topic need no hashing, and no step rehashes all replicas. */
#include <utlist.h>

#include "broker/replica/replica_internal.h"

struct topic_replicas {
    struct uuid id;
    struct replica **slots; /* By partition index; NULL if this broker has no such replica. */
    size_t slot_count;
    size_t slot_capacity;
    size_t replica_count;
    UT_hash_handle hh;
};

static struct topic_replicas *find_topic(struct replica_manager *manager, const struct uuid *id)
{
    if (manager->last_topic == NULL || !uuid_equal(&manager->last_topic->id, id)) {
        HASH_FIND(hh, manager->topics, id, sizeof *id, manager->last_topic);
    }
    return manager->last_topic;
}

struct replica *replicas_find(struct replica_manager *manager, const struct uuid *topic_id,
                              int32_t partition)
{
    const struct topic_replicas *topic = find_topic(manager, topic_id);
    return topic != NULL && (size_t)partition < topic->slot_count ? topic->slots[partition] : NULL;
}

uint64_t replicas_table_version(const struct replica_manager *manager)
{
    return manager->table_version;
}

void replica_table_add(struct replica_manager *manager, struct replica *replica)
{
    struct topic_replicas *topic = find_topic(manager, &replica->key.topic_id);
    if (topic == NULL) {
        topic = mem_zalloc(sizeof *topic);
        topic->id = replica->key.topic_id;
        HASH_ADD(hh, manager->topics, id, sizeof topic->id, topic);
    }
    while (topic->slot_count <= (size_t)replica->key.partition) {
        topic->slots = mem_grow(topic->slots, topic->slot_count, &topic->slot_capacity,
                                sizeof(struct replica *));
        topic->slots[topic->slot_count++] = NULL;
    }
    topic->slots[replica->key.partition] = replica;
    topic->replica_count++;
    DL_APPEND(manager->first, replica);
    manager->count++;
    manager->table_version++;
}

void replica_table_remove(struct replica_manager *manager, struct replica *replica)
{
    struct topic_replicas *topic = find_topic(manager, &replica->key.topic_id);
    ASSERT(topic != NULL && topic->slots[replica->key.partition] == replica);
    topic->slots[replica->key.partition] = NULL;
    DL_DELETE(manager->first, replica);
    manager->count--;
    manager->table_version++;
    if (--topic->replica_count == 0) {
        HASH_DEL(manager->topics, topic);
        manager->last_topic = NULL;
        mem_free(topic->slots);
        mem_free(topic);
    }
}
