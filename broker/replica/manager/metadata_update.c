/* Brings the replicas up to date with a new metadata image, in slices.
 *
 * A replica that an update has not reached yet still sees the previous image. It behaves as on a
 * broker whose metadata lags, so every replica's state matches the metadata that it reads. */
#include "broker/metadata/held_topics.h"
#include "broker/replica/manager/held_replicas.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/kafka_error.h"

enum change_kind { CHANGE_DELETE, CHANGE_CONFIG, CHANGE_PARTITION };

struct replica_change {
    struct replica_key key;
    enum change_kind kind;
};

static void add_change(struct replica_manager *manager, enum change_kind kind,
                       const struct uuid *topic_id, int32_t partition)
{
    struct metadata_update *update = &manager->update;
    *MEM_PUSH(update->changes, update->count, update->capacity) =
        (struct replica_change){{*topic_id, partition}, kind};
    struct replica *replica =
        kind != CHANGE_CONFIG ? replicas_find(manager, topic_id, partition) : NULL;
    if (replica != NULL) {
        replica->awaits_update = true;
    }
}

static bool applies_to_broker(const struct image_delta_configs *configs, int32_t broker_id)
{
    char id[16];
    snprintf(id, sizeof id, "%" PRId32, broker_id);
    return configs->type == IMAGE_RESOURCE_BROKER &&
           (configs->name[0] == '\0' || strcmp(configs->name, id) == 0);
}

static void add_config_changes(struct replica_manager *manager, const struct image *image,
                               const struct image_delta *delta)
{
    bool has_broker_change = false;
    for (size_t i = 0; i < delta->configs_count; i++) {
        const struct image_topic *topic = delta->configs[i]->type == IMAGE_RESOURCE_TOPIC
                                              ? image_topic_by_name(image, delta->configs[i]->name)
                                              : NULL;
        for (int32_t j = 0; topic != NULL && j < topic->partition_count; j++) {
            add_change(manager, CHANGE_CONFIG, &topic->id, j);
        }
        has_broker_change |= applies_to_broker(delta->configs[i], manager->config.broker_id);
    }
    if (has_broker_change) { /* Topics inherit the broker's defaults. */
        throttle_load_rates(manager);
        for (struct replica *each = manager->first; each != NULL; each = each->next) {
            add_change(manager, CHANGE_CONFIG, &each->key.topic_id, each->key.partition);
        }
    }
}

void replicas_begin_update(struct replica_manager *manager, const struct image *image,
                           const struct image_delta *delta)
{
    ASSERT(manager->update.image == NULL);
    manager->update.image = image_clone(image);
    if (manager->config.rpc != NULL) {
        manager->update.previous = manager->image;
        manager->image = image_clone(image);
    }
    if (manager->update.previous == NULL ||
        (delta->released_topics && stored_table_count(image, STORED_FORMER_NAMES) > 0)) {
        held_replicas_catch_up(manager);
    }
    manager->is_review_due = delta->released_topics || manager->update.previous == NULL;
    /* Deletions come first, because a recreated topic reuses the directory names. */
    for (size_t i = 0; i < delta->topic_count; i++) {
        const struct image_delta_topic *topic = delta->topics[i];
        for (int32_t j = 0; topic->deleted && j < topic->deleted_count; j++) {
            add_change(manager, CHANGE_DELETE, &topic->id, j);
        }
    }
    /* Configs come before roles, so that a new leader does not advance its high watermark under an
     * outdated min.insync.replicas. */
    add_config_changes(manager, image, delta);
    for (size_t i = 0; i < delta->topic_count; i++) {
        const struct image_delta_topic *topic = delta->topics[i];
        for (int32_t j = 0; j < topic->partition_count; j++) {
            add_change(manager, CHANGE_PARTITION, &topic->id, topic->partitions[j]);
        }
    }
}

static void apply_change(struct replica_manager *manager, const struct replica_change *change,
                         struct config_cache *cache)
{
    const struct replica_key *key = &change->key;
    struct replica *replica = replicas_find(manager, &key->topic_id, key->partition);
    if (replica != NULL && change->kind != CHANGE_CONFIG) {
        /* The high watermark could not advance while awaits_update was set, so try again. */
        replica->awaits_update = false;
        env_post(manager->env, &replica->advance_post);
    }
    const struct image_topic *topic = image_topic_by_id(manager->update.image, &key->topic_id);
    if (change->kind == CHANGE_DELETE) {
        if (replica != NULL) {
            /* A topic that still exists was undeleted under another name. */
            replica->is_held = topic != NULL || held_topic_exists(manager->image, &key->topic_id);
            replica_drop(replica, ROLE_TOPIC_DELETED);
        }
        return;
    }
    if (topic != NULL && change->kind == CHANGE_PARTITION) {
        ASSERT(key->partition < topic->partition_count);
        replicas_apply_partition(manager, topic, topic->partitions[key->partition], cache);
    } else if (topic != NULL && replica != NULL) {
        replica_reload_config(replica, topic->name, cache);
    }
}

void metadata_update_free(struct metadata_update *update)
{
    image_free(update->image);
    image_free(update->previous);
    mem_free(update->changes);
    *update = (struct metadata_update){0};
}

bool replicas_continue_update(struct replica_manager *manager, int64_t *items_left)
{
    struct metadata_update *update = &manager->update;
    struct config_cache cache = {0};
    for (; *items_left > 0 && update->next < update->count; --*items_left) {
        apply_change(manager, &update->changes[update->next++], &cache);
    }
    config_cache_free(&cache);
    if (update->next < update->count) {
        return false;
    }
    metadata_update_free(update);
    if (manager->is_review_due) {
        set_aside_review_run(manager);
    }
    return true;
}
