/* Creates, copies and frees the reference-counted objects in a metadata image: topics, partitions,
 * configs, registrations and features. */
#include "broker/metadata/image_internal.h"

struct id_key id_key_of(int32_t id)
{
    /* Flip the sign bit, so that comparing keys byte by byte sorts negative ids first. */
    uint32_t bits = (uint32_t)id ^ UINT32_C(0x80000000);
    return (struct id_key){
        {(uint8_t)(bits >> 24), (uint8_t)(bits >> 16), (uint8_t)(bits >> 8), (uint8_t)bits}};
}

/* A partition is a single allocation. Its directory and broker id arrays follow the struct. */
struct partition_node {
    uint32_t refs;
    struct image_partition pub;
    struct uuid directories[];
};

static struct partition_node *partition_node_of(const struct image_partition *partition)
{
    const char *at = (const char *)partition - offsetof(struct partition_node, pub);
    return (struct partition_node *)(uintptr_t)at;
}

static struct image_ids ids_copy(int32_t **at, struct image_ids source)
{
    ASSERT(source.count >= 0);
    struct image_ids copy = {*at, source.count};
    if (source.count > 0) {
        memcpy(*at, source.ids, (size_t)source.count * sizeof **at);
    }
    *at += source.count;
    return copy;
}

const struct image_partition *partition_new(const struct image_partition *source)
{
    ASSERT(source->partition >= 0 && source->partition < IMAGE_PARTITIONS_MAX);
    ASSERT(source->replicas.count > 0 && source->directories != NULL);
    size_t id_count = (size_t)source->replicas.count + (size_t)source->isr.count +
                      (size_t)source->elr.count + (size_t)source->last_known_elr.count +
                      (size_t)source->adding.count + (size_t)source->removing.count;
    size_t dir_bytes = (size_t)source->replicas.count * sizeof(struct uuid);
    struct partition_node *node = mem_alloc(sizeof *node + dir_bytes + id_count * sizeof(int32_t));
    node->refs = 1;
    node->pub = *source;
    memcpy(node->directories, source->directories, dir_bytes);
    node->pub.directories = node->directories;
    int32_t *at = (int32_t *)(void *)((char *)node->directories + dir_bytes);
    node->pub.replicas = ids_copy(&at, source->replicas);
    node->pub.isr = ids_copy(&at, source->isr);
    node->pub.elr = ids_copy(&at, source->elr);
    node->pub.last_known_elr = ids_copy(&at, source->last_known_elr);
    node->pub.adding = ids_copy(&at, source->adding);
    node->pub.removing = ids_copy(&at, source->removing);
    return &node->pub;
}

static const struct image_partition *partition_ref(const struct image_partition *partition)
{
    if (partition != NULL) {
        ASSERT(partition_node_of(partition)->refs > 0);
        partition_node_of(partition)->refs++;
    }
    return partition;
}

static void partition_unref(const struct image_partition *partition)
{
    if (partition != NULL) {
        struct partition_node *node = partition_node_of(partition);
        ASSERT(node->refs > 0);
        if (--node->refs == 0) {
            mem_free(node);
        }
    }
}

bool ids_contain(struct image_ids ids, int32_t id)
{
    return ARRAY_CONTAINS(ids.ids, ids.count, id);
}

struct ids_text ids_text(struct image_ids ids)
{
    struct ids_text out = {"none"};
    size_t used = 0;
    for (int32_t i = 0; i < ids.count && used < sizeof out.text; i++) {
        used += (size_t)snprintf(out.text + used, sizeof out.text - used, "%s%d", i == 0 ? "" : ",",
                                 ids.ids[i]);
    }
    return out;
}

bool ids_equal(struct image_ids a, struct image_ids b)
{
    return a.count == b.count &&
           (a.count == 0 || memcmp(a.ids, b.ids, (size_t)a.count * sizeof *a.ids) == 0);
}

bool partition_equal(const struct image_partition *a, const struct image_partition *b)
{
    return a->partition == b->partition && a->leader == b->leader &&
           a->leader_epoch == b->leader_epoch && a->partition_epoch == b->partition_epoch &&
           a->clean_since_epoch == b->clean_since_epoch && a->creation_epoch == b->creation_epoch &&
           a->birth_ms == b->birth_ms && a->recovery == b->recovery && a->handover == b->handover &&
           ids_equal(a->replicas, b->replicas) && ids_equal(a->isr, b->isr) &&
           ids_equal(a->elr, b->elr) && ids_equal(a->last_known_elr, b->last_known_elr) &&
           ids_equal(a->adding, b->adding) && ids_equal(a->removing, b->removing) &&
           (a->replicas.count == 0 ||
            memcmp(a->directories, b->directories,
                   (size_t)a->replicas.count * sizeof *a->directories) == 0);
}

static void topic_free(struct pmap_value *value)
{
    struct topic_node *node = NODE_OF(value, topic_node);
    for (int32_t i = 0; i < node->pub.partition_count; i++) {
        partition_unref(node->partitions[i]);
    }
    mem_free(node->partitions);
    mem_free((void *)(uintptr_t)node->pub.name);
    mem_free(node);
}

struct topic_node *topic_new(const char *name, size_t size, const struct uuid *id)
{
    ASSERT(size > 0 && id != NULL);
    return MEM_NEW(struct topic_node, .value = {1, topic_free},
                   .pub = {.name = str_from_bytes(name, size), .id = *id});
}

void plain_node_free(struct pmap_value *value)
{
    mem_free(value);
}

struct pmap_value *name_new(const struct uuid *id)
{
    return &MEM_NEW(struct name_node, .value = {1, plain_node_free}, .id = *id)->value;
}

struct topic_node *topic_unshare(struct image *image, const struct uuid *id)
{
    struct pmap_value **slot = pmap_unshare(&image->topics, KEY_UUID(id));
    if (slot == NULL) {
        return NULL;
    }
    struct topic_node *node = NODE_OF(*slot, topic_node);
    ASSERT(node->value.refs > 0 && uuid_equal(&node->pub.id, id));
    if (node->value.refs == 1) {
        return node;
    }
    struct topic_node *copy = topic_new(node->pub.name, strlen(node->pub.name), id);
    size_t count = (size_t)node->pub.partition_count;
    copy->partitions = mem_array(count + 1, sizeof(struct image_partition *));
    copy->capacity = count + 1;
    for (size_t i = 0; i < count; i++) {
        copy->partitions[i] = partition_ref(node->partitions[i]);
    }
    copy->pub.partitions = copy->partitions;
    copy->pub.partition_count = node->pub.partition_count;
    pmap_value_unref(*slot);
    *slot = &copy->value;
    return copy;
}

void topic_set_partition(struct image *image, struct topic_node *topic,
                         const struct image_partition *partition)
{
    ASSERT(topic->value.refs == 1);
    ASSERT(partition->partition >= 0 && partition->partition < IMAGE_PARTITIONS_MAX);
    int32_t at = partition->partition;
    while (topic->pub.partition_count <= at) {
        size_t count = (size_t)topic->pub.partition_count++;
        topic->partitions =
            mem_grow(topic->partitions, count, &topic->capacity, sizeof *topic->partitions);
        topic->partitions[count] = NULL;
    }
    topic->pub.partitions = topic->partitions;
    if (topic->partitions[at] == NULL) {
        image->partition_count++;
    }
    image->replica_count_bound = MAX(image->replica_count_bound, partition->replicas.count);
    broker_index_update(image, &topic->pub.id, topic->partitions[at], partition);
    partition_unref(topic->partitions[at]);
    topic->partitions[at] = partition;
}

struct pmap_key configs_key(enum image_resource type, const char *name, size_t size,
                            struct bytes *scratch)
{
    ASSERT(scratch->size == 0);
    uint8_t first = (uint8_t)type;
    bytes_append(scratch, &first, 1);
    bytes_append(scratch, name, size);
    return (struct pmap_key){scratch->data, scratch->size};
}

static void configs_free(struct pmap_value *value)
{
    struct configs_node *node = NODE_OF(value, configs_node);
    for (int32_t i = 0; i < node->pub.count; i++) {
        mem_free((void *)(uintptr_t)node->items[i].key);
        mem_free((void *)(uintptr_t)node->items[i].value);
    }
    mem_free(node->items);
    mem_free((void *)(uintptr_t)node->pub.name);
    mem_free(node);
}

struct configs_node *configs_new(enum image_resource type, const char *name, size_t size)
{
    return MEM_NEW(struct configs_node, .value = {1, configs_free},
                   .pub = {.type = type, .name = str_from_bytes(name, size)});
}

struct configs_node *configs_unshare(struct image *image, enum image_resource type,
                                     const char *name, size_t size)
{
    struct bytes scratch = {0};
    struct pmap_value **slot =
        pmap_unshare(&image->configs, configs_key(type, name, size, &scratch));
    bytes_free(&scratch);
    if (slot == NULL) {
        return NULL;
    }
    struct configs_node *node = NODE_OF(*slot, configs_node);
    ASSERT(node->value.refs > 0 && node->pub.type == type);
    if (node->value.refs == 1) {
        return node;
    }
    struct configs_node *copy = configs_new(type, name, size);
    FOR_EACH(item, node->items, node->pub.count) {
        configs_set(copy, item->key, strlen(item->key), item->value, strlen(item->value));
    }
    pmap_value_unref(*slot);
    *slot = &copy->value;
    return copy;
}

int32_t configs_find(const struct image_configs *configs, const char *key, size_t size, bool *found)
{
    const struct image_config *items = configs->items;
    int32_t at = BISECT(i, configs->count, strncmp(items[i].key, key, size) < 0);
    *found = at < configs->count && strncmp(items[at].key, key, size) == 0 &&
             items[at].key[size] == '\0';
    return at;
}

void configs_set(struct configs_node *node, const char *key, size_t key_size, const char *value,
                 size_t value_size)
{
    ASSERT(node->value.refs == 1);
    bool found = false;
    int32_t at = configs_find(&node->pub, key, key_size, &found);
    if (found) {
        mem_free((void *)(uintptr_t)node->items[at].value);
        node->items[at].value = str_from_bytes(value, value_size);
        return;
    }
    ASSERT(at >= 0 && at <= node->pub.count);
    size_t count = (size_t)node->pub.count;
    *MEM_INSERT(node->items, count, node->capacity, (size_t)at) =
        (struct image_config){str_from_bytes(key, key_size), str_from_bytes(value, value_size)};
    node->pub.items = node->items;
    node->pub.count++;
}

void configs_unset(struct configs_node *node, const char *key, size_t key_size)
{
    ASSERT(node->value.refs == 1);
    bool found = false;
    int32_t at = configs_find(&node->pub, key, key_size, &found);
    if (!found) {
        return;
    }
    mem_free((void *)(uintptr_t)node->items[at].key);
    mem_free((void *)(uintptr_t)node->items[at].value);
    ARRAY_REMOVE(node->items, node->pub.count, at, 1);
}

bool configs_remove(struct image *image, enum image_resource type, const char *name, size_t size)
{
    LOCAL_BYTES(scratch);
    return pmap_remove(&image->configs, configs_key(type, name, size, &scratch));
}

static void broker_free(struct pmap_value *value)
{
    struct broker_node *node = NODE_OF(value, broker_node);
    arena_free(&node->arena);
    mem_free(node);
}

struct broker_node *broker_new(void)
{
    return MEM_NEW(struct broker_node, .value = {1, broker_free});
}

static void controller_free_node(struct pmap_value *value)
{
    struct controller_node *node = NODE_OF(value, controller_node);
    arena_free(&node->arena);
    mem_free(node);
}

struct controller_node *controller_new_node(void)
{
    return MEM_NEW(struct controller_node, .value = {1, controller_free_node});
}

static void feature_free(struct pmap_value *value)
{
    struct feature_node *node = NODE_OF(value, feature_node);
    mem_free((void *)(uintptr_t)node->pub.name);
    mem_free(node);
}

struct feature_node *feature_new(const char *name, size_t size, int16_t level)
{
    ASSERT(level > 0);
    return MEM_NEW(struct feature_node, .value = {1, feature_free},
                   .pub = {.name = str_from_bytes(name, size), .level = level});
}
