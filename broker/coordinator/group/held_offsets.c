/* Keeps the committed offsets of held topics (metadata/held_topics.h).
 *
 * Such an offset stays where it is, and its topic id hides it. If the group commits to a newer
 * topic of the same name, that batch first copies the offset to an alias, "!TOPIC_ID", which is not
 * a legal topic name and sorts before all of them. It moves back once the topic is undeleted.
 * If the topic is undeleted under another name, its offsets move there from either place.
 *
 * Known limit: the group offsets of a held topic expire as usual. Offsets that Kafka wrote
 * before 4.2, or that have their own expiry time, are not held. */
#include "broker/coordinator/group/held_offsets.h"

#include "broker/coordinator/group/group_internal.h"
#include "broker/coordinator/group/subscriptions.h"
#include "broker/metadata/held_topics.h"
#include "common/wire/messages/offset_commit_key.h"
#include "common/wire/messages/offset_commit_value.h"

static bool is_of_other_topic(const struct offset_value *value, const struct image_topic *current)
{
    const struct uuid *id = &value->topic_id;
    return !uuid_is_zero(id) && (current == NULL || !uuid_equal(id, &current->id));
}

bool held_offsets_is_hidden(const struct committed_offset *offset,
                            const struct image_topic *current)
{
    return is_of_other_topic(&offset->value, current);
}

int64_t held_offsets_latest_of(const struct committed_offset *offset,
                               const struct image_topic *current)
{
    const struct offset_value *latest = offset != NULL ? offset_latest_value(offset) : NULL;
    if (latest == NULL || (latest == &offset->value && !offset->has_value)) {
        return -1;
    }
    return is_of_other_topic(latest, current) ? -1 : latest->offset;
}

bool held_offsets_may_return(const struct image *image, const struct uuid *id,
                             const struct image_topic *current)
{
    const struct image_topic *live = image_topic_by_id(image, id);
    return live != NULL ? live != current : held_topic_exists(image, id);
}

bool held_offsets_are_renamed(const struct group *group)
{
    return group->restored_version == group->shard->service->rename_version;
}

static void copy_offset(struct coordinator_batch *batch, const struct group *group, const char *to,
                        const struct committed_offset *offset)
{
    const struct offset_value *from = offset_latest_value(offset);
    struct offset_commit_key key = {wire_str(group->id), wire_str(to), offset->partition};
    struct offset_commit_value value = {.offset = from->offset,
                                        .leader_epoch = from->leader_epoch,
                                        .metadata =
                                            wire_str(from->metadata != NULL ? from->metadata : ""),
                                        .commit_timestamp = from->commit_timestamp_ms,
                                        .expire_timestamp = -1,
                                        .topic_id = from->topic_id,
                                        .is_mirrored = from->is_mirrored};
    offset_record_add(batch, &key, &value);
}

const struct committed_offset *held_offsets_find(const struct group *group,
                                                 const struct image_topic *topic, int32_t partition)
{
    const struct image *image = group->shard->service->image;
    const struct committed_offset *offset =
        stored_table_count(image, STORED_HELD_TOPICS) > 0 || !held_offsets_are_renamed(group)
            ? offsets_find(&group->offsets, wire_str(topic->name), partition)
            : NULL;
    return offset != NULL &&
                   held_offsets_may_return(image, &offset_latest_value(offset)->topic_id, topic)
               ? offset
               : NULL;
}

void held_offsets_save(struct coordinator_batch *batch, const struct group *group,
                       const struct committed_offset *offset)
{
    char alias[1 + UUID_TEXT_BYTES] = {HELD_ALIAS_PREFIX};
    (void)uuid_format(&offset_latest_value(offset)->topic_id, alias + 1);
    copy_offset(batch, group, alias, offset);
}

/* Returns a live topic of another name that has an offset in `stored`, or NULL. */
static const struct image_topic *find_misplaced(const struct image *image,
                                                const struct topic_offsets *stored)
{
    FOR_EACH(offset, stored->partitions, stored->count) {
        const struct image_topic *topic = image_topic_by_id(image, offset_newest_topic_id(*offset));
        if (topic != NULL && strcmp(topic->name, stored->name) != 0) {
            return topic;
        }
        if (stored->name[0] == HELD_ALIAS_PREFIX) {
            break; /* All its offsets have the same topic. */
        }
    }
    return NULL;
}

/* Moves as many of the topic's offsets from `alias`, which may be a former name, as fit in a batch.
 * One with a pending commit is moved later. Returns false if nothing was appended. */
static bool restore_batch(struct group *group, const struct topic_offsets *alias,
                          const struct image_topic *topic)
{
    struct coordinator_batch batch = coordinator_batch_of(&group->shard->base);
    batch.account = group->offsets.charge.owned.account;
    int64_t end_offset = coordinator_end_offset(batch.shard);
    int64_t last_commit_ms = 0;
    for (int32_t i = alias->count - 1; i >= 0 && !coordinator_batch_is_full(&batch); i--) {
        const struct committed_offset *offset = alias->partitions[i];
        struct offset_commit_key key = {wire_str(group->id), wire_str(alias->name),
                                        offset->partition};
        const struct committed_offset *newer =
            offsets_find(&group->offsets, wire_str(topic->name), key.partition);
        if (offset->pending != NULL || !uuid_equal(&offset->value.topic_id, &topic->id)) {
            continue;
        }
        if (held_offsets_find(group, topic, key.partition) != NULL) {
            held_offsets_save(&batch, group, newer);
        }
        if (newer == NULL || !(uuid_equal(&offset_latest_value(newer)->topic_id, &topic->id) ||
                               uuid_equal(offset_newest_topic_id(newer), &topic->id))) {
            copy_offset(&batch, group, topic->name, offset);
        }
        offset_record_add(&batch, &key, NULL);
        last_commit_ms = MAX(last_commit_ms, offset->value.commit_timestamp_ms);
    }
    if (batch.builder.count > 0) {
        subscriptions_note_renamed_topic(&batch, group, wire_str(alias->name), last_commit_ms);
    }
    if (coordinator_append(&batch) != KAFKA_NONE ||
        coordinator_end_offset(&group->shard->base) == end_offset) {
        return false;
    }
    group->restored_end_offset = coordinator_end_offset(&group->shard->base);
    return true;
}

bool held_offsets_restore(struct group *group)
{
    const struct group_offsets *offsets = &group->offsets;
    const struct groups *service = group->shard->service;
    bool checks_all = !held_offsets_are_renamed(group);
    for (int32_t i = 0;
         i < offsets->count && (checks_all || offsets->topics[i]->name[0] == HELD_ALIAS_PREFIX);
         i++) {
        const struct image_topic *topic = find_misplaced(service->image, offsets->topics[i]);
        if (topic != NULL && !restore_batch(group, offsets->topics[i], topic)) {
            return false;
        }
        i = topic != NULL ? -1 : i; /* An append changes the array. */
    }
    group->restored_version = service->rename_version;
    return group->restored_end_offset <= replica_high_watermark(group->shard->base.replica);
}
