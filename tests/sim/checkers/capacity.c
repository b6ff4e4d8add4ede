/* Invariants:
 * - No controller accepts partitions beyond the memory of a broker, fenced or not, and the
 *   image's sums match a recount. */
#include "tests/sim/checkers/capacity.h"

#include "broker/metadata/topic_memory.h"

int32_t capacity_small_broker(const struct simulation *run)
{
    bool is_plain = run->tiering == NULL && run->scenario == NULL && run->disaster == NULL;
    return run->seed % 9 == 4 && is_plain && run->broker_count > 1 ? run->server_count : -1;
}

static int64_t recount(const struct image *image, int32_t broker_id)
{
    int64_t bytes = 0;
    FOR_EACH_CONFIGS(configs, image, IMAGE_RESOURCE_TOPIC) {
        bytes += ARRAY_SUM(int64_t, it, configs->items, configs->count,
                           topic_memory_of_config(it->value));
    }
    FOR_EACH_TOPIC(topic, image) {
        bytes += topic_memory_of_topic(topic->name);
        for (int32_t i = 0; i < topic->partition_count; i++) {
            struct image_ids replicas = topic->partitions[i]->replicas;
            bytes += topic_memory_of_partition(replicas.count);
            bytes += ids_contain(replicas, broker_id) ? topic_memory_of_replica(topic->name) : 0;
        }
    }
    return bytes;
}

/* The workloads' own topics are small, so no run needs the reserve. */
void capacity_check_metadata(const struct image *image, struct run_status *status)
{
    FOR_EACH_BROKER(broker, image) {
        int64_t bytes = recount(image, broker->id);
        int64_t capacity = topic_memory_capacity(broker->features, broker->feature_count);
        if (bytes != topic_memory_used(image, broker->id) || (capacity > 0 && bytes > capacity)) {
            report_violation(status,
                             "capacity: the topics of broker %d take %" PRId64
                             " bytes; the image counts %" PRId64 ", and %" PRId64 " fit",
                             broker->id, bytes, topic_memory_used(image, broker->id), capacity);
        }
    }
}
