#include "broker/coordinator/group/modern/metadata_hash.h"

#include <xxhash.h>

#include "broker/coordinator/group/modern/modern_group.h"

static void put_number(struct wire_out *out, uint64_t value, size_t size)
{
    uint8_t bytes[8];
    for (size_t i = 0; i < size; i++) {
        bytes[i] = (uint8_t)(value >> (8 * i));
    }
    wire_put_raw(out, bytes, size);
}

/* Kafka hashes UTF-16. A rack name outside ASCII hashes differently here, which costs one epoch. */
static void put_text(struct wire_out *out, struct wire_str text)
{
    for (int32_t i = 0; i < text.size; i++) {
        put_number(out, (uint8_t)text.data[i], 2);
    }
    put_number(out, (uint64_t)text.size, 4);
}

static void put_racks(struct wire_out *out, const struct image *image, struct image_ids replicas)
{
    AUTO_FREE struct wire_str *racks = NULL;
    size_t count = 0;
    size_t capacity = 0;
    for (int32_t i = 0; i < replicas.count; i++) {
        const struct image_broker *broker = image_broker(image, replicas.ids[i]);
        if (broker != NULL && broker->rack != NULL) {
            *MEM_PUSH(racks, count, capacity) = wire_str(broker->rack);
        }
    }
    ARRAY_SORT(racks, count, topic_names_compare);
    for (size_t i = 0; i < count; i++) {
        put_number(out, (uint64_t)racks[i].size, 4);
        put_text(out, racks[i]);
    }
}

static uint64_t hash_topic(const struct image *image, const struct image_topic *topic)
{
    LOCAL_WIRE_OUT(out);
    struct wire_in id = wire_in_of(topic->id.bytes, sizeof topic->id.bytes);
    put_number(&out, 0, 1); /* The version of the hash. */
    put_number(&out, (uint64_t)wire_get_i64(&id), 8);
    put_number(&out, (uint64_t)wire_get_i64(&id), 8);
    put_text(&out, wire_str(topic->name));
    put_number(&out, (uint64_t)topic->partition_count, 4);
    for (int32_t i = 0; i < topic->partition_count; i++) {
        put_number(&out, (uint64_t)i, 4);
        if (topic->partitions[i] != NULL) {
            put_racks(&out, image, topic->partitions[i]->replicas);
        }
    }
    return XXH3_64bits(out.bytes.data, out.bytes.size);
}

DEFINE_ORDER(compare_topics, const struct image_topic *, strcmp((*a)->name, (*b)->name))

int64_t metadata_hash_of(const struct image *image, const struct image_topic **topics, size_t count)
{
    if (count == 0) {
        return 0;
    }
    LOCAL_WIRE_OUT(out);
    qsort(topics, count, sizeof(const struct image_topic *), compare_topics);
    for (size_t i = 0; i < count; i++) {
        put_number(&out, hash_topic(image, topics[i]), 8);
    }
    uint64_t hash = XXH3_64bits(out.bytes.data, out.bytes.size);
    return (int64_t)hash;
}
