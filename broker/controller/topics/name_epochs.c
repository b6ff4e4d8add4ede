#include "broker/controller/topics/name_epochs.h"

#include "broker/metadata/release_level.h"
#include "broker/metadata/stored_tables.h"
#include "common/base/crc32c.h"

enum { EVERY_NAME = STORED_NAME_HASHES };
/* One restored or adopted topic must not use up the epochs of the other names of its row. */
enum { STORED_EPOCH_MAX = INT32_MAX / 4 };

struct deleted_name {
    int32_t hash;
    int32_t next_epoch;
};

DEFINE_ORDER(by_hash_and_highest_epoch, struct deleted_name, COMPARE(a->hash, b->hash),
             COMPARE(b->next_epoch, a->next_epoch))

/* Apache Kafka starts every partition at leader epoch 0, so its brokers never get another. */
static bool has_kafka_broker(const struct controller *controller)
{
    return release_level_find_kafka_broker(controller->image) >= 0;
}

static int32_t hash_name(const char *name)
{
    return (int32_t)(crc32c(name, strlen(name)) % STORED_NAME_HASHES);
}

static struct stored_key key_of_hash(int32_t hash)
{
    struct stored_key key;
    snprintf(key.text, sizeof key.text, "%" PRId32, hash);
    return key;
}

static int32_t stored_epoch(const struct image *image, int32_t hash)
{
    int64_t epoch = stored_table_number(image, STORED_NAME_EPOCHS, key_of_hash(hash).text);
    return (int32_t)MAX(epoch, 0);
}

int32_t name_epochs_after_deleted(const struct controller *controller, const char *name)
{
    int32_t epoch = MAX(stored_epoch(controller->image, hash_name(name)),
                        stored_epoch(controller->image, EVERY_NAME));
    return epoch > 0 && has_kafka_broker(controller) ? 0 : epoch;
}

int32_t name_epochs_first(const struct controller *controller, const char *name)
{
    const struct image_topic *topic = image_topic_by_name(controller->image, name);
    int32_t epoch = name_epochs_after_deleted(controller, name);
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        epoch = MAX(epoch, topic->partitions[i]->leader_epoch + 1);
    }
    return epoch;
}

void name_epochs_note_deletion(const struct controller *controller, struct deleted_names *names,
                               const char *name)
{
    int32_t epoch = name_epochs_first(controller, name);
    *MEM_PUSH(names->items, names->count, names->capacity) =
        (struct deleted_name){hash_name(name), MIN(epoch, STORED_EPOCH_MAX)};
}

void name_epochs_store(const struct controller *controller, struct deleted_names *names,
                       struct record_list *records, size_t max_count)
{
    if (names->count == 0 || has_kafka_broker(controller)) {
        return;
    }
    if (records->count + names->count > max_count) {
        FOR_EACH_MUTABLE(name, names->items, names->count) {
            name->hash = EVERY_NAME;
        }
    }
    ARRAY_SORT(names->items, names->count, by_hash_and_highest_epoch);
    FOR_EACH(name, names->items, names->count) {
        if ((name == names->items || name[-1].hash != name->hash) &&
            name->next_epoch > stored_epoch(controller->image, name->hash)) {
            stored_table_put_number(records, STORED_NAME_EPOCHS, key_of_hash(name->hash).text,
                                    name->next_epoch);
        }
    }
}
