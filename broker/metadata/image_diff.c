/* Computes the delta between two independent images, as needed after loading a snapshot. */
#include "broker/metadata/image_internal.h"

struct diff {
    const struct image *other;
    struct image_delta *delta;
};

static bool add_deleted_topic(void *ctx, const struct image_topic *topic)
{
    struct diff *diff = ctx;
    if (image_topic_by_id(diff->other, &topic->id) == NULL) {
        delta_topic_deleted(diff->delta, topic);
    }
    return true;
}

static bool add_deleted_broker(void *ctx, const struct image_broker *broker)
{
    struct diff *diff = ctx;
    if (image_broker(diff->other, broker->id) == NULL) {
        delta_broker(diff->delta, broker->id);
    }
    return true;
}

static bool add_deleted_controller(void *ctx, const struct image_controller *controller)
{
    struct diff *diff = ctx;
    if (image_controller(diff->other, controller->id) == NULL) {
        delta_controller(diff->delta, controller->id);
    }
    return true;
}

static bool add_deleted_configs(void *ctx, const struct image_configs *configs)
{
    struct diff *diff = ctx;
    if (image_configs(diff->other, configs->type, configs->name) == NULL) {
        delta_configs(diff->delta, configs->type, configs->name);
    }
    return true;
}

static bool add_current_topic(void *ctx, const struct image_topic *topic)
{
    struct diff *diff = ctx;
    const struct image_topic *before = image_topic_by_id(diff->other, &topic->id);
    if (before == NULL) {
        delta_topic_created(diff->delta, &topic->id, topic->name);
    }
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *new_state = topic->partitions[i];
        const struct image_partition *old_state =
            before != NULL && i < before->partition_count ? before->partitions[i] : NULL;
        if (new_state != NULL && (old_state == NULL || !partition_equal(new_state, old_state))) {
            delta_partition(diff->delta, &topic->id, topic->name, i);
        }
    }
    return true;
}

/* Brokers, controllers and configs are few, so all are reported as changed without comparing
 * them. */
static bool add_current_broker(void *ctx, const struct image_broker *broker)
{
    delta_broker(((struct diff *)ctx)->delta, broker->id);
    return true;
}

static bool add_current_controller(void *ctx, const struct image_controller *controller)
{
    delta_controller(((struct diff *)ctx)->delta, controller->id);
    return true;
}

static bool add_current_configs(void *ctx, const struct image_configs *configs)
{
    delta_configs(((struct diff *)ctx)->delta, configs->type, configs->name);
    return true;
}

static bool add_deleted_entry(void *ctx, const struct image_entry *entry)
{
    struct diff *diff = ctx;
    if (entry_find(diff->other, entry) == NULL) {
        delta_entry(diff->delta, entry, NULL);
    }
    return true;
}

static bool add_changed_entry(void *ctx, const struct image_entry *entry)
{
    struct diff *diff = ctx;
    const struct image_entry *before = entry_find(diff->other, entry);
    if (before == NULL || before->record.size != entry->record.size ||
        memcmp(before->record.data, entry->record.data, (size_t)entry->record.size) != 0) {
        delta_entry(diff->delta, before, entry);
    }
    return true;
}

void image_delta_between(struct image_delta *delta, const struct image *from,
                         const struct image *to)
{
    ASSERT(delta != NULL && from != to);
    struct diff deleted = {to, delta};
    struct diff current = {from, delta};
    /* List deletions first, because a new topic may reuse the name of a deleted one. */
    image_each_topic(from, add_deleted_topic, &deleted);
    image_each_broker(from, add_deleted_broker, &deleted);
    image_each_controller(from, add_deleted_controller, &deleted);
    image_each_configs(from, add_deleted_configs, &deleted);
    image_each_topic(to, add_current_topic, &current);
    image_each_broker(to, add_current_broker, &current);
    image_each_controller(to, add_current_controller, &current);
    image_each_configs(to, add_current_configs, &current);
    for (enum image_entry_kind kind = 0; kind < IMAGE_ENTRY_KINDS; kind++) {
        image_each_entry(from, kind, add_deleted_entry, &deleted);
        image_each_entry(to, kind, add_changed_entry, &current);
    }
    delta->features = true;
    delta->producer_ids = true;
    delta->released_topics = true;
}

void image_delta_all(struct image_delta *delta, const struct image *image)
{
    struct image *empty = image_new();
    image_delta_between(delta, empty, image);
    image_free(empty);
}
