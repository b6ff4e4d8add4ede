/* Serialises an image as records, in the order of Kafka's MetadataImage.write: features, brokers,
 * controllers, each topic with its partitions, configs, quotas, producer ids, ACLs and SCRAM
 * credentials. metadata.version comes first because it determines how the other records are read.
 */
#include "broker/metadata/image_internal.h"
#include "common/wire/features.h"
#include "common/wire/messages/config_record.h"
#include "common/wire/messages/feature_level_record.h"
#include "common/wire/messages/partition_record.h"
#include "common/wire/messages/producer_ids_record.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/register_controller_record.h"
#include "common/wire/messages/topic_record.h"

static const char version_feature[] = "metadata.version";

int16_t image_broker_record_version(const struct image *image)
{
    int16_t level = image_feature_level(image, version_feature);
    return level >= METADATA_VERSION_4_3_IV0 ? 4 : level >= METADATA_VERSION_3_7_IV2 ? 3 : 2;
}

int16_t image_partition_record_version(const struct image *image)
{
    int16_t level = image_feature_level(image, version_feature);
    return level >= METADATA_VERSION_4_0_IV1 ? 2 : level >= METADATA_VERSION_3_7_IV2 ? 1 : 0;
}

struct writer {
    const struct image *image;
    struct record_list records; /* the buffer in which the current record is serialised */
    struct arena arena;         /* scratch memory for the current record */
    image_put_fn *put;
    void *ctx;
};

static enum err flush_record(struct writer *w)
{
    ASSERT(w->records.count == 1);
    struct wire_bytes record = record_list_at(&w->records, 0);
    enum err error =
        record.size > 0 ? w->put(w->ctx, record.data, (size_t)record.size) : ERR_UNSUPPORTED;
    record_list_truncate(&w->records, 0);
    arena_free(&w->arena);
    return error;
}

static enum err put(struct writer *w, enum record_key key, int16_t version, const void *msg)
{
    record_list_add(&w->records, key, version, msg);
    return flush_record(w);
}

static void *copy(struct writer *w, const void *items, int32_t count, size_t size)
{
    return count <= 0 ? NULL : arena_dup(&w->arena, items, (size_t)count * size);
}

static enum err put_level(struct writer *w, const char *name, int16_t level)
{
    struct feature_level_record record = {.name = wire_str(name), .feature_level = level};
    return put(w, RECORD_FEATURE_LEVEL, 0, &record);
}

#define PUT_ENDPOINTS_AND_FEATURES(record, node)                                                   \
    do {                                                                                           \
        __auto_type endpoint = ITEMS_NEW(&w->arena, (record).end_points, (node)->endpoint_count);  \
        FOR_EACH(in, (node)->endpoints, (node)->endpoint_count) {                                  \
            *endpoint++ = (__typeof__(*endpoint)){wire_str(in->listener), wire_str(in->host),      \
                                                  in->port, in->security_protocol};                \
        }                                                                                          \
        __auto_type feature = ITEMS_NEW(&w->arena, (record).features, (node)->feature_count);      \
        FOR_EACH(in, (node)->features, (node)->feature_count) {                                    \
            *feature++ = (__typeof__(*feature)){wire_str(in->name), in->min, in->max};             \
        }                                                                                          \
    } while (0)

static enum err write_broker(struct writer *w, const struct image_broker *broker)
{
    int16_t version = image_broker_record_version(w->image);
    WIRE_MESSAGE(register_broker_record, record);
    record.broker_id = broker->id;
    record.incarnation_id = broker->incarnation_id;
    record.broker_epoch = broker->epoch;
    record.rack = broker->rack == NULL ? WIRE_STR_NULL : wire_str(broker->rack);
    record.fenced = broker->fenced;
    record.in_controlled_shutdown = broker->in_controlled_shutdown;
    PUT_ENDPOINTS_AND_FEATURES(record, broker);
    if (version >= 3 && broker->log_dir_count > 0) {
        record.log_dirs.items =
            copy(w, broker->log_dirs, broker->log_dir_count, sizeof(struct uuid));
        record.log_dirs.count = broker->log_dir_count;
    }
    if (version >= 4 && broker->cordoned_log_dir_count > 0) {
        record.cordoned_log_dirs.items =
            copy(w, broker->cordoned_log_dirs, broker->cordoned_log_dir_count, sizeof(struct uuid));
        record.cordoned_log_dirs.count = broker->cordoned_log_dir_count;
    }
    return put(w, RECORD_REGISTER_BROKER, version, &record);
}

static enum err write_controller(struct writer *w, const struct image_controller *controller)
{
    WIRE_MESSAGE(register_controller_record, record);
    record.controller_id = controller->id;
    record.incarnation_id = controller->incarnation_id;
    PUT_ENDPOINTS_AND_FEATURES(record, controller);
    return put(w, RECORD_REGISTER_CONTROLLER, 0, &record);
}

/* Copies broker ids into an array field of a record. */
#define PUT_IDS(field, source)                                                                     \
    do {                                                                                           \
        (field).items = copy(w, (source).ids, (source).count, sizeof(int32_t));                    \
        (field).count = (source).count;                                                            \
    } while (0)

static enum err put_partition(struct writer *w, const struct uuid *topic_id,
                              const struct image_partition *partition)
{
    int16_t version = image_partition_record_version(w->image);
    WIRE_MESSAGE(partition_record, record);
    record.partition_id = partition->partition;
    record.topic_id = *topic_id;
    PUT_IDS(record.replicas, partition->replicas);
    PUT_IDS(record.isr, partition->isr);
    PUT_IDS(record.removing_replicas, partition->removing);
    PUT_IDS(record.adding_replicas, partition->adding);
    record.leader = partition->leader;
    record.leader_recovery_state = (int8_t)partition->recovery;
    record.handover = (int8_t)partition->handover;
    record.leader_epoch = partition->leader_epoch;
    record.partition_epoch = partition->partition_epoch;
    record.creation_epoch = partition->creation_epoch;
    record.birth_ms = partition->birth_ms;
    if (partition->clean_since_epoch != partition->leader_epoch) {
        record.clean_since_epoch = partition->clean_since_epoch;
    }
    if (version >= 1) {
        int32_t count = partition->replicas.count;
        record.directories.items = copy(w, partition->directories, count, sizeof(struct uuid));
        record.directories.count = count;
    }
    if (version >= 2 && partition->elr.count > 0) {
        PUT_IDS(record.eligible_leader_replicas, partition->elr);
    }
    if (version >= 2 && partition->last_known_elr.count > 0) {
        PUT_IDS(record.last_known_elr, partition->last_known_elr);
    }
    return put(w, RECORD_PARTITION, version, &record);
}

static enum err write_records(struct writer *w)
{
    const struct image *image = w->image;
    int16_t level = image_feature_level(image, version_feature);
    if (level != 0) {
        RETURN_IF_ERROR(put_level(w, version_feature, level));
    }
    FOR_EACH_FEATURE(feature, image) {
        if (strcmp(feature->name, version_feature) != 0) {
            RETURN_IF_ERROR(put_level(w, feature->name, feature->level));
        }
    }
    FOR_EACH_BROKER(broker, image) {
        RETURN_IF_ERROR(write_broker(w, broker));
    }
    FOR_EACH_CONTROLLER(controller, image) {
        RETURN_IF_ERROR(write_controller(w, controller));
    }
    FOR_EACH_TOPIC(topic, image) {
        struct topic_record record = {.name = wire_str(topic->name), .topic_id = topic->id};
        RETURN_IF_ERROR(put(w, RECORD_TOPIC, 0, &record));
        for (int32_t i = 0; i < topic->partition_count; i++) {
            if (topic->partitions[i] != NULL) {
                RETURN_IF_ERROR(put_partition(w, &topic->id, topic->partitions[i]));
            }
        }
    }
    FOR_EACH_CONFIGS(configs, image, 0) {
        FOR_EACH_ITEM(config, *configs) {
            struct config_record record = {.resource_type = (int8_t)configs->type,
                                           .resource_name = wire_str(configs->name),
                                           .name = wire_str(config->key),
                                           .value = wire_str(config->value)};
            RETURN_IF_ERROR(put(w, RECORD_CONFIG, 0, &record));
        }
    }
    for (enum stored_table table = 0; table < STORED_TABLE_COUNT; table++) {
        FOR_EACH_ROW_OF_ANY_STATUS(row, image, table) {
            stored_table_put_text(&w->records, table, row->key, row->text);
            RETURN_IF_ERROR(flush_record(w));
        }
    }
    for (enum image_entry_kind kind = 0; kind < IMAGE_ENTRY_KINDS; kind++) {
        FOR_EACH_ENTRY(entry, image, kind) {
            RETURN_IF_ERROR(w->put(w->ctx, entry->record.data, (size_t)entry->record.size));
        }
        if (kind == IMAGE_QUOTA && image->next_producer_id > 0) {
            /* The image does not track which broker received the last block of producer ids. */
            struct producer_ids_record record = {
                .broker_id = -1, .broker_epoch = -1, .next_producer_id = image->next_producer_id};
            RETURN_IF_ERROR(put(w, RECORD_PRODUCER_IDS, 0, &record));
        }
    }
    return ERR_NONE;
}

enum err image_write(const struct image *image, image_put_fn *each, void *ctx)
{
    ASSERT(!image->in_transaction && each != NULL);
    struct writer w = {.image = image, .put = each, .ctx = ctx};
    enum err error = write_records(&w);
    record_list_free(&w.records);
    arena_free(&w.arena);
    return error;
}
