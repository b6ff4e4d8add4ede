/* Serialises an image as records, in the order of Kafka's MetadataImage.write: features, brokers,
 * controllers, each topic with its partitions, configs, quotas, producer ids, ACLs and SCRAM
 * credentials. metadata.version comes first because it determines how the other records are read.
 */
#include "broker/metadata/image_internal.h"
#include "common/wire/messages.h"

/* The metadata.version levels that added fields to the records. */
enum { DIRECTORIES_SINCE = 17, ELR_SINCE = 23, CORDONED_SINCE = 30 };

static const char version_feature[] = "metadata.version";

int16_t image_broker_record_version(const struct image *image)
{
    int16_t level = image_feature_level(image, version_feature);
    return level >= CORDONED_SINCE ? 4 : level >= DIRECTORIES_SINCE ? 3 : 2;
}

int16_t image_partition_record_version(const struct image *image)
{
    int16_t level = image_feature_level(image, version_feature);
    return level >= ELR_SINCE ? 2 : level >= DIRECTORIES_SINCE ? 1 : 0;
}

struct writer {
    const struct image *image;
    struct record_list records; /* the buffer in which the current record is serialised */
    struct arena arena;         /* scratch memory for the current record */
    image_put_fn *put;
    void *ctx;
    enum err error;
    enum stored_table table; /* the table whose rows are being written */
};

static bool flush_record(struct writer *w)
{
    ASSERT(w->error == ERR_NONE && w->records.count == 1);
    struct wire_bytes record = record_list_at(&w->records, 0);
    w->error = record.size > 0 ? w->put(w->ctx, record.data, (size_t)record.size) : ERR_UNSUPPORTED;
    record_list_truncate(&w->records, 0);
    arena_free(&w->arena);
    return w->error == ERR_NONE;
}

static bool put(struct writer *w, enum record_key key, int16_t version, const void *msg)
{
    record_list_add(&w->records, key, version, msg);
    return flush_record(w);
}

static void *copy(struct writer *w, const void *items, int32_t count, size_t size)
{
    return count <= 0 ? NULL : arena_dup(&w->arena, items, (size_t)count * size);
}

static bool put_level(struct writer *w, const char *name, int16_t level)
{
    WIRE_MESSAGE(feature_level_record, record);
    record.name = wire_str(name);
    record.feature_level = level;
    return put(w, RECORD_FEATURE_LEVEL, 0, &record);
}

static bool write_feature(void *ctx, const struct image_feature *feature)
{
    return strcmp(feature->name, version_feature) == 0 ||
           put_level(ctx, feature->name, feature->level);
}

static void write_features(struct writer *w)
{
    int16_t level = image_feature_level(w->image, version_feature);
    if (level == 0 || put_level(w, version_feature, level)) {
        image_each_feature(w->image, write_feature, w);
    }
}

static bool write_broker(void *ctx, const struct image_broker *broker)
{
    struct writer *w = ctx;
    int16_t version = image_broker_record_version(w->image);
    WIRE_MESSAGE(register_broker_record, record);
    record.broker_id = broker->id;
    record.incarnation_id = broker->incarnation_id;
    record.broker_epoch = broker->epoch;
    record.rack = broker->rack == NULL ? WIRE_STR_NULL : wire_str(broker->rack);
    record.fenced = broker->fenced;
    record.in_controlled_shutdown = broker->in_controlled_shutdown;
    ITEMS_NEW_EXACT(&w->arena, record.end_points, broker->endpoint_count);
    for (int32_t i = 0; i < broker->endpoint_count; i++) {
        const struct image_endpoint *source = &broker->endpoints[i];
        record.end_points.items[i] = (struct register_broker_record_end_point){
            wire_str(source->listener), wire_str(source->host), source->port,
            source->security_protocol};
    }
    ITEMS_NEW_EXACT(&w->arena, record.features, broker->feature_count);
    for (int32_t i = 0; i < broker->feature_count; i++) {
        const struct image_feature_range *source = &broker->features[i];
        record.features.items[i] = (struct register_broker_record_feature){
            wire_str(source->name), source->min, source->max};
    }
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

static bool write_controller(void *ctx, const struct image_controller *controller)
{
    struct writer *w = ctx;
    WIRE_MESSAGE(register_controller_record, record);
    record.controller_id = controller->id;
    record.incarnation_id = controller->incarnation_id;
    ITEMS_NEW_EXACT(&w->arena, record.end_points, controller->endpoint_count);
    for (int32_t i = 0; i < controller->endpoint_count; i++) {
        const struct image_endpoint *source = &controller->endpoints[i];
        record.end_points.items[i] = (struct register_controller_record_end_point){
            wire_str(source->listener), wire_str(source->host), source->port,
            source->security_protocol};
    }
    ITEMS_NEW_EXACT(&w->arena, record.features, controller->feature_count);
    for (int32_t i = 0; i < controller->feature_count; i++) {
        const struct image_feature_range *source = &controller->features[i];
        record.features.items[i] = (struct register_controller_record_feature){
            wire_str(source->name), source->min, source->max};
    }
    return put(w, RECORD_REGISTER_CONTROLLER, 0, &record);
}

/* Copies broker ids into an array field of a record. */
#define PUT_IDS(field, source)                                                                     \
    do {                                                                                           \
        (field).items = copy(w, (source).ids, (source).count, sizeof(int32_t));                    \
        (field).count = (source).count;                                                            \
    } while (0)

static bool put_partition(struct writer *w, const struct uuid *topic_id,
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
    record.leader_epoch = partition->leader_epoch;
    record.partition_epoch = partition->partition_epoch;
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

static bool write_topic(void *ctx, const struct image_topic *topic)
{
    struct writer *w = ctx;
    WIRE_MESSAGE(topic_record, record);
    record.name = wire_str(topic->name);
    record.topic_id = topic->id;
    bool ok = put(w, RECORD_TOPIC, 0, &record);
    for (int32_t i = 0; ok && i < topic->partition_count; i++) {
        if (topic->partitions[i] != NULL) {
            ok = put_partition(w, &topic->id, topic->partitions[i]);
        }
    }
    return ok;
}

static bool write_configs(void *ctx, const struct image_configs *configs)
{
    struct writer *w = ctx;
    bool ok = true;
    for (int32_t i = 0; ok && i < configs->count; i++) {
        WIRE_MESSAGE(config_record, record);
        record.resource_type = (int8_t)configs->type;
        record.resource_name = wire_str(configs->name);
        record.name = wire_str(configs->items[i].key);
        record.value = wire_str(configs->items[i].value);
        ok = put(w, RECORD_CONFIG, 0, &record);
    }
    return ok;
}

static bool write_row(void *ctx, const struct stored_row *row)
{
    struct writer *w = ctx;
    stored_table_put(&w->records, w->table, row->key, row->value);
    return flush_record(w);
}

static void write_producer_ids(struct writer *w)
{
    if (w->image->next_producer_id <= 0) {
        return;
    }
    WIRE_MESSAGE(producer_ids_record, record);
    /* The image does not track which broker received the last block of producer ids. */
    record.broker_id = -1;
    record.broker_epoch = -1;
    record.next_producer_id = w->image->next_producer_id;
    (void)put(w, RECORD_PRODUCER_IDS, 0, &record);
}

static bool write_entry(void *ctx, const struct image_entry *entry)
{
    struct writer *w = ctx;
    if (w->error == ERR_NONE) {
        w->error = w->put(w->ctx, entry->record.data, (size_t)entry->record.size);
    }
    return w->error == ERR_NONE;
}

enum err image_write(const struct image *image, image_put_fn *each, void *ctx)
{
    ASSERT(!image->in_transaction && each != NULL);
    struct writer w = {.image = image, .put = each, .ctx = ctx, .error = ERR_NONE};
    write_features(&w);
    if (w.error == ERR_NONE) {
        image_each_broker(image, write_broker, &w);
    }
    if (w.error == ERR_NONE) {
        image_each_controller(image, write_controller, &w);
    }
    if (w.error == ERR_NONE) {
        image_each_topic(image, write_topic, &w);
    }
    if (w.error == ERR_NONE) {
        image_each_configs(image, write_configs, &w);
    }
    for (; w.error == ERR_NONE && w.table < STORED_TABLE_COUNT; w.table++) {
        stored_table_each(image, w.table, "", write_row, &w);
    }
    image_each_entry(image, IMAGE_QUOTA, write_entry, &w);
    if (w.error == ERR_NONE) {
        write_producer_ids(&w);
    }
    image_each_entry(image, IMAGE_ACL, write_entry, &w);
    image_each_entry(image, IMAGE_SCRAM, write_entry, &w);
    image_each_entry(image, IMAGE_TOKEN, write_entry, &w);
    record_list_free(&w.records);
    arena_free(&w.arena);
    return w.error;
}
