/* Applies topic and partition records. */
#include "broker/metadata/image_internal.h"
#include "broker/metadata/topic_collisions.h"
#include "broker/metadata/topic_memory.h"
#include "common/wire/messages/clear_elr_record.h"
#include "common/wire/messages/partition_change_record.h"
#include "common/wire/messages/partition_record.h"
#include "common/wire/messages/remove_topic_record.h"
#include "common/wire/messages/topic_record.h"
#include "common/wire/topic_name.h"

enum { LEADER_UNCHANGED = -2, RECOVERY_UNCHANGED = -1 };

static enum err topic_not_found(const struct apply_ctx *ctx, const struct uuid *id)
{
    return ERR_FAIL(ctx->text, ERR_NOT_FOUND, "topic id %s does not exist", UUID_TEXT(id));
}

enum err apply_topic(struct apply_ctx *ctx, const void *msg)
{
    const struct topic_record *record = msg;
    struct image *image = ctx->image;
    if (record->name.size <= 0 || record->name.size > TOPIC_NAME_MAX_BYTES) {
        return ERR_FAIL(ctx->text, ERR_INVALID, "invalid topic name length: %" PRId32 " bytes",
                        record->name.size);
    }
    size_t size = (size_t)record->name.size;
    struct pmap_key name = KEY_TEXT(record->name.data, size);
    if (pmap_get(&image->names, name) != NULL ||
        pmap_get(&image->topics, KEY_UUID(&record->topic_id)) != NULL) {
        return ERR_FAIL(ctx->text, ERR_EXISTS,
                        "topic %.*s, or another topic with the same id, already exists", (int)size,
                        record->name.data);
    }
    struct topic_node *topic = topic_new(record->name.data, size, &record->topic_id);
    pmap_put(&image->topics, KEY_UUID(&record->topic_id), &topic->value);
    pmap_put(&image->names, name, name_new(&record->topic_id));
    image->topic_metadata_bytes += topic_memory_of_topic(topic->pub.name);
    topic_collisions_add(image, &topic->pub);
    delta_topic_created(ctx->delta, &record->topic_id, topic->pub.name);
    return ERR_NONE;
}

enum err apply_remove_topic(struct apply_ctx *ctx, const void *msg)
{
    const struct remove_topic_record *record = msg;
    struct image *image = ctx->image;
    const struct image_topic *topic = image_topic_by_id(image, &record->topic_id);
    if (topic == NULL) {
        return topic_not_found(ctx, &record->topic_id);
    }
    AUTO_FREE char *name = mem_strdup(topic->name);
    for (int32_t i = 0; i < topic->partition_count; i++) {
        if (topic->partitions[i] != NULL) {
            image->partition_count--;
            topic_memory_update(image, name, topic->partitions[i], NULL);
            broker_index_update(image, &topic->id, topic->partitions[i], NULL);
        }
    }
    image->topic_metadata_bytes -= topic_memory_of_topic(name);
    const struct image_configs *configs = image_configs(image, IMAGE_RESOURCE_TOPIC, name);
    for (int32_t i = 0; configs != NULL && i < configs->count; i++) {
        image->topic_metadata_bytes -= topic_memory_of_config(configs->items[i].value);
    }
    topic_collisions_remove(image, topic);
    delta_topic_deleted(ctx->delta, topic);
    pmap_remove(&image->topics, KEY_UUID(&record->topic_id));
    bool removed = pmap_remove(&image->names, KEY_TEXT(name, strlen(name)));
    ASSERT(removed);
    if (configs_remove(image, IMAGE_RESOURCE_TOPIC, name, strlen(name))) {
        delta_configs(ctx->delta, IMAGE_RESOURCE_TOPIC, name);
    }
    return ERR_NONE;
}

#define IDS_OF(array) ((struct image_ids){(array).items, (array).count < 0 ? 0 : (array).count})

static bool all_migrating(const struct uuid *directories, int32_t count)
{
    struct uuid migrating = uuid_from_number(DIRECTORY_MIGRATING);
    return ARRAY_ALL(directory, directories, count, uuid_equal(directory, &migrating));
}

/* Returns the log directory ids for a partition's `count` replicas (KIP-858). This is the record's
 * list, `given`, if it has one id per replica. If the record assigns no real directories, every
 * replica gets DIRECTORY_MIGRATING. Otherwise the record is invalid, and the result is NULL. */
static const struct uuid *directories_for(const struct apply_ctx *ctx, const struct uuid *given,
                                          int32_t given_count, int32_t count)
{
    if (given_count == count) {
        return given;
    }
    if (!all_migrating(given, given_count)) {
        return NULL;
    }
    struct uuid *directories = arena_array(ctx->arena, (size_t)count + 1, sizeof *directories);
    for (int32_t i = 0; i < count; i++) {
        directories[i] = uuid_from_number(DIRECTORY_MIGRATING);
    }
    return directories;
}

static enum err put_partition(struct apply_ctx *ctx, const struct uuid *topic_id,
                              const struct image_partition *partition)
{
    ASSERT(partition->replicas.count > 0 && partition->directories != NULL);
    struct topic_node *topic = topic_unshare(ctx->image, topic_id);
    if (topic == NULL) {
        return topic_not_found(ctx, topic_id);
    }
    int32_t at = partition->partition;
    topic_memory_update(ctx->image, topic->pub.name,
                        at < topic->pub.partition_count ? topic->partitions[at] : NULL, partition);
    topic_set_partition(ctx->image, topic, partition_new(partition));
    delta_partition(ctx->delta, topic_id, topic->pub.name, partition->partition);
    return ERR_NONE;
}

/* The controller of a later release gives up on a cause that this broker does not know. */
static enum handover_cause handover_of(int8_t value)
{
    return value > 0 && value < HANDOVER_CAUSES ? (enum handover_cause)value : HANDOVER_NONE;
}

enum err apply_partition(struct apply_ctx *ctx, const void *msg)
{
    const struct partition_record *record = msg;
    if (record->partition_id < 0 || record->partition_id >= IMAGE_PARTITIONS_MAX ||
        record->replicas.count <= 0) {
        return ERR_FAIL(ctx->text, ERR_INVALID,
                        "partition %" PRId32 " has an invalid id or replica count (%" PRId32 ")",
                        record->partition_id, record->replicas.count);
    }
    struct image_partition partition = {
        .partition = record->partition_id,
        .leader = record->leader,
        .leader_epoch = record->leader_epoch,
        .partition_epoch = record->partition_epoch,
        .clean_since_epoch =
            record->clean_since_epoch >= 0 ? record->clean_since_epoch : record->leader_epoch,
        .creation_epoch = record->creation_epoch,
        .birth_ms = record->birth_ms,
        .recovery = record->leader_recovery_state == 1 ? IMAGE_RECOVERING : IMAGE_RECOVERED,
        .handover = handover_of(record->handover),
        .replicas = IDS_OF(record->replicas),
        .isr = IDS_OF(record->isr),
        .elr = IDS_OF(record->eligible_leader_replicas),
        .last_known_elr = IDS_OF(record->last_known_elr),
        .adding = IDS_OF(record->adding_replicas),
        .removing = IDS_OF(record->removing_replicas),
        .directories = directories_for(ctx, record->directories.items, record->directories.count,
                                       record->replicas.count),
    };
    if (partition.directories == NULL) {
        return ERR_FAIL(ctx->text, ERR_INVALID,
                        "%" PRId32 " log directories are listed for %" PRId32 " replicas",
                        record->directories.count, record->replicas.count);
    }
    return put_partition(ctx, &record->topic_id, &partition);
}

/* Increments an epoch. Fails on overflow, because epochs must never decrease. */
static enum err increment_epoch(const struct apply_ctx *ctx, int32_t *epoch)
{
    if (*epoch == INT32_MAX) {
        return ERR_FAIL(ctx->text, ERR_INVALID,
                        "the partition or leader epoch has reached its maximum of %" PRId32,
                        *epoch);
    }
    (*epoch)++;
    return ERR_NONE;
}

static const struct uuid *directory_of(const struct image_partition *partition, int32_t id)
{
    int at = FIND_INDEX(i, partition->replicas.count, partition->replicas.ids[i] == id);
    return at >= 0 ? &partition->directories[at] : NULL;
}

/* Returns true if the change is an unclean election that an operator requested or configured. The
 * recovery state alone does not tell: it stays RECOVERING through later elections, and the
 * automatic election of the last known leader (KIP-966) sets it too. */
static bool accepts_data_loss(const struct partition_change_record *record,
                              const struct image_partition *before,
                              const struct image_partition *after)
{
    if (after->recovery != IMAGE_RECOVERING || after->isr.count == 0 ||
        after->leader_epoch == before->leader_epoch || record->elects_last_known_leader) {
        return false;
    }
    int32_t id = after->isr.ids[0];
    const struct uuid *old_directory = directory_of(before, id);
    const struct uuid *new_directory = directory_of(after, id);
    if (old_directory == NULL || new_directory == NULL ||
        !uuid_equal(old_directory, new_directory)) {
        return true;
    }
    if (ids_contain(before->isr, id) || ids_contain(before->elr, id)) {
        return before->recovery != IMAGE_RECOVERING;
    }
    return before->elr.count > 0 || !ids_contain(before->last_known_elr, id);
}

enum err apply_partition_change(struct apply_ctx *ctx, const void *msg)
{
    const struct partition_change_record *record = msg;
    const struct image_partition *old =
        image_partition_of(ctx->image, &record->topic_id, record->partition_id);
    if (old == NULL) {
        return ERR_FAIL(ctx->text, ERR_NOT_FOUND,
                        "partition %" PRId32 " of topic id %s does not exist", record->partition_id,
                        UUID_TEXT(&record->topic_id));
    }
    ASSERT(old->partition == record->partition_id);
    struct image_partition partition = *old;
    enum err error = increment_epoch(ctx, &partition.partition_epoch);
    if (error == ERR_NONE && record->leader != LEADER_UNCHANGED) {
        partition.leader = record->leader;
        error = increment_epoch(ctx, &partition.leader_epoch);
    }
    RETURN_IF_ERROR(error);
    if (record->leader_recovery_state != RECOVERY_UNCHANGED) {
        partition.recovery =
            record->leader_recovery_state == 1 ? IMAGE_RECOVERING : IMAGE_RECOVERED;
    }
    partition.handover = handover_of(record->handover);
#define CHANGE(field, array)                                                                       \
    if (record->array.count >= 0) {                                                                \
        partition.field = IDS_OF(record->array);                                                   \
    }
    CHANGE(replicas, replicas)
    CHANGE(isr, isr)
    CHANGE(adding, adding_replicas)
    CHANGE(removing, removing_replicas)
    CHANGE(elr, eligible_leader_replicas)
    CHANGE(last_known_elr, last_known_elr)
#undef CHANGE
    bool given = record->directories.count >= 0;
    partition.directories = directories_for(
        ctx, given ? record->directories.items : old->directories,
        given ? record->directories.count : old->replicas.count, partition.replicas.count);
    if (partition.replicas.count == 0 || partition.directories == NULL) {
        return ERR_FAIL(
            ctx->text, ERR_INVALID,
            "%" PRId32
            " replicas after a partition change; expected at least one, each with a log directory",
            partition.replicas.count);
    }
    if (accepts_data_loss(record, old, &partition)) {
        partition.clean_since_epoch = partition.leader_epoch;
    }
    if (ctx->delta != NULL && ctx->delta->observer != NULL) {
        const char *topic = image_topic_by_id(ctx->image, &record->topic_id)->name;
        ctx->delta->observer->partition(ctx->delta->observer, topic, old, &partition);
    }
    return put_partition(ctx, &record->topic_id, &partition);
}

static enum err clear_elr(struct apply_ctx *ctx, const struct image_topic *topic)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *old = topic->partitions[i];
        if (old == NULL || (old->elr.count == 0 && old->last_known_elr.count == 0)) {
            continue;
        }
        struct image_partition partition = *old;
        RETURN_IF_ERROR(increment_epoch(ctx, &partition.partition_epoch));
        partition.elr.count = 0;
        partition.last_known_elr.count = 0;
        struct topic_node *writable = topic_unshare(ctx->image, &topic->id);
        ASSERT(writable != NULL);
        /* The topic is copy-on-write and may just have been copied, so continue with the writable
         * version. */
        topic = &writable->pub;
        topic_set_partition(ctx->image, writable, partition_new(&partition));
        delta_partition(ctx->delta, &topic->id, topic->name, i);
    }
    return ERR_NONE;
}

/* ClearElrRecord (KIP-966) applies to one topic, or to all topics if its topic name is empty. */
enum err apply_clear_elr(struct apply_ctx *ctx, const void *msg)
{
    const struct clear_elr_record *record = msg;
    if (record->topic_name.size > 0) {
        const struct image_topic *topic = image_topic_by_text(ctx->image, record->topic_name.data,
                                                              (size_t)record->topic_name.size);
        if (topic == NULL) {
            return ERR_FAIL(ctx->text, ERR_NOT_FOUND, "topic %.*s does not exist",
                            (int)record->topic_name.size, record->topic_name.data);
        }
        return clear_elr(ctx, topic);
    }
    AUTO_FREE struct uuid *ids = mem_array(image_topic_count(ctx->image) + 1, sizeof *ids);
    size_t count = 0;
    FOR_EACH_TOPIC(topic, ctx->image) {
        ids[count++] = topic->id;
    }
    FOR_EACH(id, ids, count) {
        RETURN_IF_ERROR(clear_elr(ctx, image_topic_by_id(ctx->image, id)));
    }
    return ERR_NONE;
}
