#include "broker/coordinator/group/subscriptions.h"

#include "broker/coordinator/group/held_offsets.h"
#include "common/wire/topic_name.h"

/* A group with this many entries gets no further one for a topic that does not exist. */
enum { MISSING_TOPIC_ENTRIES_MAX = 1000 };

/* A classic member sends its names as opaque bytes. One that the codec changes would return from
 * its record as another name, and its tombstone would have another key. */
static bool is_plausible_name(struct wire_str name)
{
    return name.size > 0 && name.size <= TOPIC_NAME_MAX_BYTES &&
           ARRAY_ALL(c, name.data, name.size, *c > ' ' && *c <= '~');
}

static int64_t birth_ms(const struct image_topic *topic, int32_t partition)
{
    bool exists = topic != NULL && partition >= 0 && partition < topic->partition_count &&
                  topic->partitions[partition] != NULL;
    return exists ? topic->partitions[partition]->birth_ms : 0;
}

/* The partitions with which a topic was created share their time of birth, which may be 0. */
static bool was_added(const struct image_topic *topic, int32_t partition)
{
    return birth_ms(topic, partition) != birth_ms(topic, 0);
}

/* Returns the ID of the topic to which the group has committed under this name, or NULL. Without an
 * entry, all those offsets have the same ID. It is zero in records of old versions of Kafka. */
static const struct uuid *committed_topic_id(const struct group *group, struct wire_str name)
{
    struct wire_str found = name;
    const struct committed_offset *offset =
        group != NULL ? offsets_after(&group->offsets, &found, INT32_MIN) : NULL;
    return offset != NULL && wire_str_equal(found, name) ? offset_newest_topic_id(offset) : NULL;
}

bool subscriptions_precede(const struct group *group, const struct image_topic *topic)
{
    const struct subscription *entry = subscription_store_find(group, wire_str(topic->name));
    if (entry != NULL) {
        return !uuid_equal(&entry->stored.first_topic_id, &topic->id);
    }
    const struct uuid *id = committed_topic_id(group, wire_str(topic->name));
    return id != NULL && !uuid_is_zero(id) && !uuid_equal(id, &topic->id);
}

bool subscriptions_is_newborn(const struct group *group, const struct image_topic *topic,
                              int32_t partition)
{
    if (birth_ms(topic, partition) == 0) {
        return false;
    }
    if (subscriptions_precede(group, topic)) {
        return true;
    }
    const struct subscription *entry = subscription_store_find(group, wire_str(topic->name));
    return entry != NULL ? partition >= entry->stored.first_partition_count
                         : was_added(topic, partition) &&
                               committed_topic_id(group, wire_str(topic->name)) != NULL;
}

static int32_t known_partition_count(const struct group *group, struct wire_str name)
{
    const struct image_topic *topic = groups_find_topic(group->shard->service, name);
    return topic != NULL ? topic->partition_count : 0;
}

void subscriptions_note_assigned(struct group *group, struct wire_str name,
                                 const int32_t *partitions, int32_t count)
{
    struct subscription *entry = subscription_store_find(group, name);
    int32_t known_count = known_partition_count(group, name);
    for (int32_t i = 0; entry != NULL && i < count; i++) {
        if (partitions[i] >= known_count && partitions[i] < IMAGE_PARTITIONS_MAX) {
            entry->assigned_count = MAX(entry->assigned_count, partitions[i] + 1);
        }
    }
}

bool subscriptions_is_ahead_of_image(const struct group *group, struct wire_str name,
                                     int32_t partition)
{
    const struct subscription *entry = subscription_store_find(group, name);
    return entry != NULL && partition < entry->assigned_count &&
           partition >= known_partition_count(group, name);
}

/* Returns the entry for a name that has none, with what the group's offsets imply. Without offsets,
 * the group subscribes from now on. `group` and `topic` may be NULL. */
static struct group_subscription_value first_entry(const struct groups *service,
                                                   const struct group *group, struct wire_str name,
                                                   const struct image_topic *topic)
{
    struct group_subscription_value value = {.since_ms = image_timestamp_ms(service->image)};
    if (topic == NULL || subscriptions_precede(group, topic)) {
        return value;
    }
    value.first_topic_id = topic->id;
    value.first_partition_count = topic->partition_count;
    if (committed_topic_id(group, name) != NULL) {
        while (was_added(topic, value.first_partition_count - 1)) {
            value.first_partition_count--;
        }
    }
    return value;
}

static bool is_picked_up(const struct group *group, const struct image_topic *topic)
{
    int64_t born_ms = birth_ms(topic, 0);
    return born_ms > group->subscriptions.running_since_ms &&
           born_ms >= env_timestamp_ms(group->shard->service->env) - SUBSCRIPTION_PICK_UP_MS;
}

static struct coordinator_batch batch_of(const struct group *group)
{
    struct coordinator_batch batch = coordinator_batch_of(&group->shard->base);
    batch.account = group->charge.owned.account;
    return batch;
}

struct update {
    struct group *group;
    struct coordinator_batch batch;
    int64_t admitted_bytes;
    size_t entry_count; /* Including the new ones in `batch`. */
};

static bool admit_entry(struct update *update, struct wire_str name, bool exists)
{
    struct group *group = update->group;
    if (!is_plausible_name(name) || (!exists && update->entry_count >= MISSING_TOPIC_ENTRIES_MAX)) {
        return false;
    }
    int64_t bytes = update->admitted_bytes + subscription_store_bytes(name);
    if (!coordinator_admit(&group->charge, &group->shard->base, NULL, bytes,
                           exists ? ADMIT_GROWTH : ADMIT_NEW)) {
        return false;
    }
    update->admitted_bytes = bytes;
    update->entry_count++;
    return true;
}

static void update_entry(struct update *update, struct wire_str name)
{
    const struct group *group = update->group;
    const struct groups *service = group->shard->service;
    const struct image_topic *topic = groups_find_topic(service, name);
    const struct subscription *entry = subscription_store_find(group, name);
    struct group_subscription_value value;
    if (entry != NULL && topic != NULL && uuid_is_zero(&entry->stored.assigned_topic_id)) {
        value = entry->stored;
    } else if (entry == NULL && admit_entry(update, name, topic != NULL)) {
        value = first_entry(service, group, name, is_picked_up(group, topic) ? NULL : topic);
    } else {
        return;
    }
    value.assigned_topic_id = topic != NULL ? topic->id : uuid_zero();
    subscription_store_write(&update->batch, wire_str(group->id), name, &value);
}

enum kafka_error subscriptions_update(struct group *group, const struct string_set *subscribed)
{
    const struct groups *service = group->shard->service;
    if (group->subscriptions.running_since_ms == 0) {
        group->subscriptions.running_since_ms = MAX(image_timestamp_ms(service->image), 1);
    }
    struct update update = {.group = group,
                            .batch = batch_of(group),
                            .entry_count = HASH_COUNT(group->subscriptions.entries)};
    const struct string_set_entry *next = subscribed->entries;
    while (next != NULL && !coordinator_batch_is_full(&update.batch)) {
        update_entry(&update, string_set_next(&next));
    }
    RETURN_IF_ERROR(coordinator_append(&update.batch));
    group->subscriptions.updated_version = next == NULL ? service->creation_version : 0;
    return KAFKA_NONE;
}

enum kafka_error subscriptions_require(struct group *group, const struct string_set *names)
{
    const struct groups *service = group->shard->service;
    struct update update = {.group = group, .batch = batch_of(group)};
    for (const struct string_set_entry *next = names->entries; next != NULL;) {
        struct wire_str name = string_set_next(&next);
        if (subscription_store_find(group, name) != NULL) {
            continue;
        }
        if (!admit_entry(&update, name, true)) {
            coordinator_batch_discard(&update.batch);
            return KAFKA_INVALID_COMMIT_OFFSET_SIZE;
        }
        struct group_subscription_value value =
            first_entry(service, group, name, groups_find_topic(service, name));
        subscription_store_write(&update.batch, wire_str(group->id), name, &value);
        if (coordinator_batch_is_full(&update.batch)) {
            RETURN_IF_ERROR(coordinator_append(&update.batch));
        }
    }
    return coordinator_append(&update.batch);
}

void subscriptions_end_run(struct group *group)
{
    HASH_FOREACH(entry, group->subscriptions.entries) {
        entry->assigned_count = 0;
    }
    group->subscriptions.running_since_ms = 0;
    group->subscriptions.updated_version = 0;
}

void subscriptions_note_commit(struct coordinator_batch *batch, const struct group *group,
                               struct wire_str group_id, const struct image_topic *topic)
{
    struct wire_str name = wire_str(topic->name);
    if (subscription_store_find(group, name) != NULL) {
        return;
    }
    /* After the commit, the offsets alone would make exactly the added partitions newborn. */
    bool is_first = committed_topic_id(group, name) == NULL;
    if (is_first ? was_added(topic, topic->partition_count - 1)
                 : subscriptions_precede(group, topic)) {
        struct group_subscription_value value =
            first_entry(group_shard_of(batch->shard)->service, group, name, topic);
        subscription_store_write(batch, group_id, name, &value);
    }
}

/* Returns false if the entry needs no change. */
static bool write_last_commit(struct coordinator_batch *batch, const struct group *group,
                              struct wire_str name, int64_t commit_ms,
                              struct group_subscription_value *value)
{
    const struct subscription *entry = subscription_store_find(group, name);
    if (name.size <= 0 || name.data[0] == HELD_ALIAS_PREFIX ||
        (entry != NULL && entry->stored.last_commit_ms >= commit_ms)) {
        return false;
    }
    *value = entry != NULL ? entry->stored : first_entry(group->shard->service, group, name, NULL);
    value->last_commit_ms = commit_ms;
    subscription_store_write(batch, wire_str(group->id), name, value);
    return true;
}

void subscriptions_note_deleted_topic(struct coordinator_batch *batch, struct group *group,
                                      struct wire_str name, const struct committed_offset *offset)
{
    struct group_subscription_value value;
    if (write_last_commit(batch, group, name, offset_latest_value(offset)->commit_timestamp_ms,
                          &value)) {
        subscription_store_apply(group, name, &value);
    }
}

void subscriptions_note_renamed_topic(struct coordinator_batch *batch, const struct group *group,
                                      struct wire_str name, int64_t commit_ms)
{
    struct group_subscription_value value;
    (void)write_last_commit(batch, group, name, commit_ms, &value);
}

void subscriptions_forget_births(struct coordinator_batch *batch, const struct group *group,
                                 const struct image_topic *topic)
{
    struct wire_str name = wire_str(topic->name);
    const struct subscription *entry = subscription_store_find(group, name);
    struct group_subscription_value value =
        entry != NULL ? entry->stored : first_entry(group->shard->service, group, name, NULL);
    value.first_topic_id = topic->id;
    value.first_partition_count = topic->partition_count;
    subscription_store_write(batch, wire_str(group->id), name, &value);
}

enum kafka_error subscriptions_expire(struct group *group, const struct string_set *subscribed,
                                      int64_t cutoff_ms)
{
    struct coordinator_batch batch = batch_of(group);
    HASH_FOREACH(entry, group->subscriptions.entries) {
        struct wire_str name = {entry->topic, (int32_t)entry->hh.keylen};
        if ((subscribed == NULL || !string_set_contains(subscribed, name)) &&
            entry->stored.last_commit_ms <= cutoff_ms && committed_topic_id(group, name) == NULL) {
            subscription_store_write(&batch, wire_str(group->id), name, NULL);
        }
        if (coordinator_batch_is_full(&batch)) {
            RETURN_IF_ERROR(coordinator_append(&batch));
        }
    }
    return coordinator_append(&batch);
}

bool subscriptions_await_topic(const struct group *group, int64_t cutoff_ms)
{
    HASH_FOREACH(entry, group->subscriptions.entries) {
        if (entry->stored.last_commit_ms > MAX(cutoff_ms, 0)) {
            return true;
        }
    }
    return false;
}
