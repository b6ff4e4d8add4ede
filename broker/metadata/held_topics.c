#include "broker/metadata/held_topics.h"

enum { PART_BYTES = 512, PART_KEY_BYTES = UUID_TEXT_BYTES + 12 };

static const char hex_digits[] = "0123456789abcdef";

bool held_directory_is_unconfirmed(const struct uuid *directory)
{
    struct uuid held = uuid_from_number(DIRECTORY_HELD);
    return uuid_equal(directory, &held);
}

static const char *get_by_id(const struct image *image, enum stored_table table,
                             const struct uuid *id)
{
    return image == NULL || stored_table_count(image, table) == 0
               ? NULL
               : stored_table_get(image, table, UUID_TEXT(id));
}

bool held_topic_exists(const struct image *image, const struct uuid *id)
{
    return get_by_id(image, STORED_HELD_TOPICS, id) != NULL;
}

int32_t held_topic_undelete_epoch(const struct image *image, const struct uuid *id)
{
    const char *value = get_by_id(image, STORED_UNDELETED, id);
    return value != NULL ? (int32_t)strtol(value, NULL, 10) : -1;
}

int held_topic_compare_age(const void *a, const void *b)
{
    const struct held_topic *x = a;
    const struct held_topic *y = b;
    int order = COMPARE(y->deleted_offset, x->deleted_offset);
    return order != 0 ? order : memcmp(&x->topic_id, &y->topic_id, sizeof x->topic_id);
}

static const char *part_key(const struct held_topic *topic, int32_t index, char key[PART_KEY_BYTES])
{
    snprintf(key, PART_KEY_BYTES, "%s/%d", UUID_TEXT(&topic->topic_id), (int)index);
    return key;
}

static bool decode_hex(const struct wire_message *type, const char *hex, struct arena *arena,
                       void *message)
{
    size_t size = strspn(hex, hex_digits) / 2;
    uint8_t *data = arena_alloc(arena, size + 1);
    for (size_t i = 0; i < 2 * size; i++) {
        data[i / 2] = (uint8_t)(data[i / 2] << 4 | (hex[i] - (hex[i] < 'a' ? '0' : 'a' - 10)));
    }
    struct wire_in in = wire_in_of(data, size);
    return wire_decode(type, 0, &in, message, arena) == ERR_NONE;
}

bool held_topic_parse(const struct stored_row *row, struct arena *arena, struct held_topic *topic)
{
    return row->value != NULL && decode_hex(&wire_held_topic, row->value, arena, topic) &&
           topic->part_count <= HELD_PARTS_MAX;
}

bool held_topic_get(const struct image *image, const struct uuid *id, struct arena *arena,
                    struct held_topic *topic)
{
    struct stored_row row = {.value = get_by_id(image, STORED_HELD_TOPICS, id)};
    return held_topic_parse(&row, arena, topic);
}

bool held_topic_get_state(const struct image *image, const struct held_topic *topic,
                          struct arena *arena, struct held_topic_state *state)
{
    LOCAL_BYTES(hex);
    for (int32_t i = 0; i < topic->part_count; i++) {
        char key[PART_KEY_BYTES];
        const char *part = stored_table_get(image, STORED_HELD_PARTS, part_key(topic, i, key));
        bytes_printf(&hex, "%s", part != NULL ? part : "-");
    }
    return hex.size > 0 && decode_hex(&wire_held_topic_state, (const char *)hex.data, arena, state);
}

static void put_hex(struct record_list *records, enum stored_table table, const char *key,
                    const uint8_t *data, size_t size)
{
    AUTO_FREE char *hex = mem_zalloc(2 * size + 1);
    for (size_t i = 0; i < 2 * size; i++) {
        hex[i] = hex_digits[i % 2 == 0 ? data[i / 2] >> 4 : data[i / 2] & 15];
    }
    stored_table_put(records, table, key, hex);
}

bool held_topic_put(struct record_list *records, struct held_topic *topic,
                    const struct held_topic_state *state, int64_t parts_max)
{
    char key[PART_KEY_BYTES];
    LOCAL_WIRE_OUT(out);
    bool fits = wire_encode(&wire_held_topic_state, 0, state, &out) == ERR_NONE;
    size_t size = out.bytes.size;
    topic->part_count = (int32_t)howmany(size, PART_BYTES);
    fits = fits && topic->part_count <= MIN(parts_max, HELD_PARTS_MAX) &&
           wire_encode(&wire_held_topic, 0, topic, &out) == ERR_NONE;
    if (fits) {
        put_hex(records, STORED_HELD_TOPICS, uuid_format(&topic->topic_id, key),
                out.bytes.data + size, out.bytes.size - size);
    }
    for (size_t at = 0; fits && at < size; at += PART_BYTES) {
        put_hex(records, STORED_HELD_PARTS, part_key(topic, (int32_t)(at / PART_BYTES), key),
                out.bytes.data + at, MIN(size - at, PART_BYTES));
    }
    return fits;
}

void held_topic_remove(struct record_list *records, const struct held_topic *topic)
{
    char key[PART_KEY_BYTES];
    for (int32_t i = 0; i < topic->part_count; i++) {
        stored_table_put(records, STORED_HELD_PARTS, part_key(topic, i, key), NULL);
    }
    stored_table_put(records, STORED_HELD_TOPICS, uuid_format(&topic->topic_id, key), NULL);
}
