/* The figures are the growth of a release build's resident memory, rounded up. They are those of a
 * node that is also the active controller, which keeps a second image, and of a leader that has
 * taken writes. tests/bench/topic_memory.py measures them. */
#include "broker/metadata/topic_memory.h"

#include "broker/metadata/image_internal.h"

struct replica_bytes_node {
    struct pmap_value value;
    int64_t bytes;
};

int64_t topic_memory_of_topic(const char *name)
{
    return 1536 + 4 * (int64_t)strlen(name);
}

int64_t topic_memory_of_partition(int32_t replica_count)
{
    return 384 + 64 * (int64_t)replica_count;
}

int64_t topic_memory_of_config(const char *value)
{
    return value != NULL ? 320 + 3 * (int64_t)strlen(value) : 0;
}

/* A replica takes about 3.7 KiB on its broker. Every node also needs about 1.5 KiB for each topic
 * of the cluster, and 0.6 KiB for each partition of three replicas. */
int64_t topic_memory_of_replica(const char *topic)
{
    return 3712 + 5 * (int64_t)strlen(topic);
}

int64_t topic_memory_of_held(int32_t name_bytes, int32_t part_count, int32_t replica_count)
{
    /* Only the last part can be short. */
    int64_t row_bytes = 896 + 2 * (int64_t)name_bytes + 1792 * ((int64_t)part_count - 1);
    return row_bytes + replica_count * (1280 + 2 * (int64_t)name_bytes);
}

static int64_t replica_bytes_of(const struct image *image, int32_t broker_id)
{
    struct pmap_value *value = pmap_get(&image->replica_bytes, KEY_ID(broker_id));
    return value != NULL ? NODE_OF(value, replica_bytes_node)->bytes : 0;
}

int64_t topic_memory_used(const struct image *image, int32_t node_id)
{
    return image->topic_metadata_bytes + replica_bytes_of(image, node_id);
}

int64_t topic_memory_capacity(const struct image_feature_range *features, int32_t count)
{
    int at = FIND_INDEX(i, count, strcmp(features[i].name, TOPIC_MEMORY_FEATURE) == 0);
    return at >= 0 && features[at].max > 0 ? (int64_t)features[at].max << 20 : 0;
}

static void count_partition(struct image *image, const char *topic, struct image_ids replicas,
                            int sign)
{
    image->topic_metadata_bytes += sign * topic_memory_of_partition(replicas.count);
    FOR_EACH(id, replicas.ids, replicas.count) {
        int64_t bytes = replica_bytes_of(image, *id) + sign * topic_memory_of_replica(topic);
        ASSERT(bytes >= 0);
        struct replica_bytes_node *node =
            MEM_NEW(struct replica_bytes_node, .value = {1, plain_node_free}, .bytes = bytes);
        pmap_put(&image->replica_bytes, KEY_ID(*id), &node->value);
    }
}

void topic_memory_update(struct image *image, const char *topic,
                         const struct image_partition *before, const struct image_partition *after)
{
    if (before != NULL && after != NULL && ids_equal(before->replicas, after->replicas)) {
        return;
    }
    if (before != NULL) {
        count_partition(image, topic, before->replicas, -1);
    }
    if (after != NULL) {
        count_partition(image, topic, after->replicas, 1);
    }
}
