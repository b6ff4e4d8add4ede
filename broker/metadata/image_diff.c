/* Computes the delta between two independent images, as needed after loading a snapshot. */
#include "broker/metadata/image_internal.h"

/* A topic that was undeleted under another name counts as deleted and created. */
static const struct image_topic *find_same_topic(const struct image *image,
                                                 const struct image_topic *topic)
{
    const struct image_topic *found = image_topic_by_id(image, &topic->id);
    return found != NULL && strcmp(found->name, topic->name) == 0 ? found : NULL;
}

void image_delta_between(struct image_delta *delta, const struct image *from,
                         const struct image *to)
{
    ASSERT(delta != NULL && from != to);
    /* List deletions first, because a new topic may reuse the name of a deleted one. */
    FOR_EACH_TOPIC(topic, from) {
        if (find_same_topic(to, topic) == NULL) {
            delta_topic_deleted(delta, topic);
        }
    }
    FOR_EACH_BROKER(broker, from) {
        if (image_broker(to, broker->id) == NULL) {
            delta_broker(delta, broker->id);
        }
    }
    FOR_EACH_CONFIGS(configs, from, 0) {
        if (image_configs(to, configs->type, configs->name) == NULL) {
            delta_configs(delta, configs->type, configs->name);
        }
    }
    FOR_EACH_TOPIC(topic, to) {
        const struct image_topic *before = find_same_topic(from, topic);
        if (before == NULL) {
            delta_topic_created(delta, &topic->id, topic->name);
        }
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct image_partition *new_state = topic->partitions[i];
            const struct image_partition *old_state =
                before != NULL && i < before->partition_count ? before->partitions[i] : NULL;
            if (new_state != NULL &&
                (old_state == NULL || !partition_equal(new_state, old_state))) {
                delta_partition(delta, &topic->id, topic->name, i);
            }
        }
    }
    /* Brokers and configs are few, so all are reported as changed without comparing
     * them. */
    FOR_EACH_BROKER(broker, to) {
        delta_broker(delta, broker->id);
    }
    FOR_EACH_CONFIGS(configs, to, 0) {
        delta_configs(delta, configs->type, configs->name);
    }
    for (enum image_entry_kind kind = 0; kind < IMAGE_ENTRY_KINDS; kind++) {
        FOR_EACH_ENTRY(entry, from, kind) {
            if (entry_find(to, entry) == NULL) {
                delta_entry(delta, entry, NULL);
            }
        }
        FOR_EACH_ENTRY(entry, to, kind) {
            const struct image_entry *before = entry_find(from, entry);
            if (before == NULL || before->record.size != entry->record.size ||
                memcmp(before->record.data, entry->record.data, (size_t)entry->record.size) != 0) {
                delta_entry(delta, before, entry);
            }
        }
    }
    delta->features = true;
    delta->released_topics = true;
}

void image_delta_all(struct image_delta *delta, const struct image *image)
{
    struct image *empty = image_new();
    image_delta_between(delta, empty, image);
    image_free(empty);
}
