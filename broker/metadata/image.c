#include "broker/metadata/image.h"

#include "broker/metadata/image_internal.h"

struct image *image_new(void)
{
    return MEM_NEW(struct image, .offset = -1, .epoch = -1, .timestamp_ms = -1);
}

struct image *image_clone(const struct image *image)
{
    ASSERT(image->names.count == image->topics.count);
    ASSERT(image->in_transaction || image->pending_count == 0);
    struct image *clone = mem_dup(image, sizeof *clone);
    clone->topics = pmap_clone(&image->topics);
    clone->names = pmap_clone(&image->names);
    clone->collisions = pmap_clone(&image->collisions);
    clone->brokers = pmap_clone(&image->brokers);
    clone->controllers = pmap_clone(&image->controllers);
    clone->configs = pmap_clone(&image->configs);
    clone->features = pmap_clone(&image->features);
    for (enum image_entry_kind kind = 0; kind < IMAGE_ENTRY_KINDS; kind++) {
        clone->entries[kind] = pmap_clone(&image->entries[kind]);
    }
    for (enum stored_table table = 0; table < STORED_TABLE_COUNT; table++) {
        clone->tables[table] = pmap_clone(&image->tables[table]);
        clone->unreadable_rows[table] = pmap_clone(&image->unreadable_rows[table]);
    }
    clone->acls_by_resource = pmap_clone(&image->acls_by_resource);
    clone->broker_index = pmap_clone(&image->broker_index);
    clone->replica_bytes = pmap_clone(&image->replica_bytes);
    clone->pending = NULL;
    clone->pending_count = 0;
    clone->pending_capacity = 0;
    for (size_t i = 0; i < image->pending_count; i++) {
        struct pending_record *to =
            MEM_PUSH(clone->pending, clone->pending_count, clone->pending_capacity);
        *to = image->pending[i];
        buf_ref(to->record);
    }
    return clone;
}

static void clear(struct image *image)
{
    pmap_clear(&image->topics);
    pmap_clear(&image->names);
    pmap_clear(&image->collisions);
    pmap_clear(&image->brokers);
    pmap_clear(&image->controllers);
    pmap_clear(&image->configs);
    pmap_clear(&image->features);
    for (enum image_entry_kind kind = 0; kind < IMAGE_ENTRY_KINDS; kind++) {
        pmap_clear(&image->entries[kind]);
    }
    for (enum stored_table table = 0; table < STORED_TABLE_COUNT; table++) {
        pmap_clear(&image->tables[table]);
        pmap_clear(&image->unreadable_rows[table]);
    }
    pmap_clear(&image->acls_by_resource);
    pmap_clear(&image->broker_index);
    pmap_clear(&image->replica_bytes);
    for (size_t i = 0; i < image->pending_count; i++) {
        buf_unref(image->pending[i].record);
    }
    mem_free(image->pending);
}

void image_free(struct image *image)
{
    if (image != NULL) {
        clear(image);
        mem_free(image);
    }
}

bool image_free_slice(struct image *image, int64_t *items_left)
{
    if (image == NULL) {
        return true;
    }
    struct pmap *large[] = {&image->topics,
                            &image->names,
                            &image->collisions,
                            &image->configs,
                            &image->broker_index,
                            &image->acls_by_resource,
                            &image->entries[IMAGE_ACL],
                            &image->entries[IMAGE_SCRAM],
                            &image->entries[IMAGE_TOKEN],
                            &image->entries[IMAGE_QUOTA]};
    for (size_t i = 0; i < sizeof large / sizeof(struct pmap *); i++) {
        if (!pmap_clear_slice(large[i], items_left)) {
            /* glibc merges small free blocks at the next large allocation, which takes longer than
             * freeing them. Each slice pays for its own. */
            mem_free(mem_alloc(4096));
            return false;
        }
    }
    image_free(image);
    return true;
}

void image_replace(struct image *to, struct image *from)
{
    ASSERT(to != from && to != NULL && from != NULL);
    clear(to);
    *to = *from;
    mem_free(from);
}

const struct image_topic *image_topic_by_text(const struct image *image, const char *name,
                                              size_t size)
{
    ASSERT(name != NULL || size == 0);
    struct pmap_value *value = pmap_get(&image->names, KEY_TEXT(name, size));
    return value == NULL ? NULL : image_topic_by_id(image, &NODE_OF(value, name_node)->id);
}

const struct image_topic *image_topic_by_name(const struct image *image, const char *name)
{
    return image_topic_by_text(image, name, strlen(name));
}

const struct image_topic *image_topic_by_id(const struct image *image, const struct uuid *id)
{
    struct pmap_value *value = pmap_get(&image->topics, KEY_UUID(id));
    ASSERT(value == NULL || uuid_equal(&NODE_OF(value, topic_node)->pub.id, id));
    return value == NULL ? NULL : &NODE_OF(value, topic_node)->pub;
}

const struct image_partition *image_partition_of(const struct image *image,
                                                 const struct uuid *topic_id, int32_t partition)
{
    const struct image_topic *topic = image_topic_by_id(image, topic_id);
    if (topic == NULL || partition < 0 || partition >= topic->partition_count) {
        return NULL;
    }
    ASSERT(topic->partitions[partition] == NULL ||
           topic->partitions[partition]->partition == partition);
    return topic->partitions[partition];
}

const struct image_broker *image_broker(const struct image *image, int32_t id)
{
    struct pmap_value *value = pmap_get(&image->brokers, KEY_ID(id));
    ASSERT(value == NULL || NODE_OF(value, broker_node)->pub.id == id);
    return value == NULL ? NULL : &NODE_OF(value, broker_node)->pub;
}

const struct image_controller *image_controller(const struct image *image, int32_t id)
{
    struct pmap_value *value = pmap_get(&image->controllers, KEY_ID(id));
    ASSERT(value == NULL || NODE_OF(value, controller_node)->pub.id == id);
    return value == NULL ? NULL : &NODE_OF(value, controller_node)->pub;
}

const struct image_endpoint *image_broker_endpoint(const struct image_broker *broker,
                                                   const char *listener)
{
    return ARRAY_FIND(endpoint, broker->endpoints, broker->endpoint_count,
                      strcmp(endpoint->listener, listener) == 0);
}

bool image_has_directory(const struct image_broker *broker, const struct uuid *directory)
{
    ASSERT(broker->log_dir_count >= 0);
    if (ARRAY_ANY(id, broker->log_dirs, broker->log_dir_count, uuid_equal(id, directory))) {
        return true;
    }
    struct uuid migrating = uuid_from_number(DIRECTORY_MIGRATING);
    struct uuid unassigned = uuid_from_number(DIRECTORY_UNASSIGNED);
    struct uuid lost = uuid_from_number(DIRECTORY_LOST);
    bool placed = !uuid_equal(directory, &migrating) && !uuid_equal(directory, &unassigned);
    /* A broker that registered before JBOD support (KIP-858) lists no log directories. */
    bool is_legacy = broker->log_dir_count == 0;
    return !placed || (is_legacy && !uuid_equal(directory, &lost));
}

const char *image_resource_type_name(int type)
{
    switch (type) {
    case IMAGE_RESOURCE_TOPIC:
        return "topics";
    case IMAGE_RESOURCE_BROKER:
        return "brokers";
    case IMAGE_RESOURCE_CLIENT_METRICS:
        return "client metrics";
    case IMAGE_RESOURCE_GROUP:
        return "groups";
    default:
        return "this resource type";
    }
}

const struct image_configs *image_configs(const struct image *image, enum image_resource type,
                                          const char *name)
{
    LOCAL_BYTES(scratch);
    struct pmap_value *value =
        pmap_get(&image->configs, configs_key(type, name, strlen(name), &scratch));
    ASSERT(value == NULL || NODE_OF(value, configs_node)->pub.count > 0);
    return value == NULL ? NULL : &NODE_OF(value, configs_node)->pub;
}

const char *image_config_value(const struct image *image, enum image_resource type,
                               const char *name, const char *key)
{
    return image_configs_value(image_configs(image, type, name), key);
}

const char *image_configs_value(const struct image_configs *configs, const char *key)
{
    bool found = false;
    int32_t at = configs == NULL ? 0 : configs_find(configs, key, strlen(key), &found);
    return found ? configs->items[at].value : NULL;
}

int16_t image_feature_level(const struct image *image, const char *name)
{
    struct pmap_value *value = pmap_get(&image->features, KEY_TEXT(name, strlen(name)));
    return value == NULL ? 0 : NODE_OF(value, feature_node)->pub.level;
}

int64_t image_next_producer_id(const struct image *image)
{
    return image->next_producer_id;
}

int32_t image_epoch(const struct image *image)
{
    return image->epoch;
}

int64_t image_offset(const struct image *image)
{
    return image->offset;
}

int64_t image_timestamp_ms(const struct image *image)
{
    return image->timestamp_ms;
}

bool image_in_transaction(const struct image *image)
{
    return image->in_transaction;
}

size_t image_partition_count(const struct image *image)
{
    return image->partition_count;
}

int32_t image_replica_count_bound(const struct image *image)
{
    return image->replica_count_bound;
}

size_t image_topic_count(const struct image *image)
{
    return image->topics.count;
}

size_t image_group_config_bytes(const struct image *image)
{
    return image->group_config_bytes;
}

size_t image_configs_count(const struct image *image)
{
    return image->configs.count;
}

size_t image_broker_count(const struct image *image)
{
    return image->brokers.count;
}

const void *image_next(struct image_iterator *iterator)
{
    struct pmap_value *value = pmap_next(&iterator->values);
    if (value == NULL ||
        (iterator->type != 0 && NODE_OF(value, configs_node)->pub.type != iterator->type)) {
        return NULL;
    }
    if (iterator->topics_of == NULL) {
        return (const char *)value + iterator->item_offset;
    }
    const struct image_topic *topic =
        image_topic_by_id(iterator->topics_of, &NODE_OF(value, name_node)->id);
    ASSERT(topic != NULL);
    return topic;
}

struct image_iterator image_iterate_topics(const struct image *image, const char *from)
{
    return (struct image_iterator){pmap_iterate(&image->names, KEY_TEXT(from, strlen(from))),
                                   .topics_of = image};
}

struct image_iterator image_iterate_configs(const struct image *image, enum image_resource type)
{
    LOCAL_BYTES(scratch);
    struct image_iterator iterator =
        ITERATOR_OF(&image->configs, configs_key(type, "", 0, &scratch), configs_node);
    iterator.type = type;
    return iterator;
}

struct image_iterator image_iterate_brokers(const struct image *image)
{
    return ITERATOR_OF(&image->brokers, KEY_TEXT("", 0), broker_node);
}

struct image_iterator image_iterate_controllers(const struct image *image)
{
    return ITERATOR_OF(&image->controllers, KEY_TEXT("", 0), controller_node);
}

struct image_iterator image_iterate_features(const struct image *image)
{
    return ITERATOR_OF(&image->features, KEY_TEXT("", 0), feature_node);
}
