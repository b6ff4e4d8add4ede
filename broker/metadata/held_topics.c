#include "broker/metadata/held_topics.h"

#include "common/wire/messages/stored_values.h"

enum { PART_BYTES = 512, NEW_CLUSTER_RETENTION_MS = 24 * 3600 * 1000 };

bool held_directory_is_unconfirmed(const struct uuid *directory)
{
    struct uuid held = uuid_from_number(DIRECTORY_HELD);
    return uuid_equal(directory, &held);
}

static const struct stored_row *get_by_id(const struct image *image, enum stored_table table,
                                          const struct uuid *id)
{
    return image == NULL || stored_table_count(image, table) == 0
               ? NULL
               : stored_table_find(image, table, UUID_TEXT(id));
}

bool held_topic_exists(const struct image *image, const struct uuid *id)
{
    return get_by_id(image, STORED_HELD_TOPICS, id) != NULL;
}

bool held_topic_was_undeleted(const struct image *image, const struct uuid *id)
{
    return get_by_id(image, STORED_UNDELETED, id) != NULL;
}

bool held_topic_was_adopted_after(const struct image *image, const struct uuid *id, int32_t epoch)
{
    const struct stored_row *row = get_by_id(image, STORED_UNDELETED, id);
    return row != NULL && epoch < (row->status == STORED_READABLE ? row->number : INT32_MAX);
}

bool held_topic_is_unknown(const struct image *image, const struct uuid *id)
{
    return image_topic_by_id(image, id) == NULL && !held_topic_exists(image, id) &&
           !held_topic_was_purged(image, id);
}

static const struct stored_row *find_first_name(const struct image *image, const struct uuid *id)
{
    return image == NULL || stored_table_count(image, STORED_FORMER_NAMES) == 0
               ? NULL
               : stored_table_find(image, STORED_FORMER_NAMES, stored_key_of_part(id, 0).text);
}

bool held_topic_was_renamed(const struct image *image, const struct uuid *id)
{
    return find_first_name(image, id) != NULL;
}

const char *held_topic_first_name(const struct image *image, const struct uuid *id,
                                  const char *name, struct arena *arena)
{
    struct held_topic first;
    return stored_row_read(find_first_name(image, id), arena, &first)
               ? wire_str_dup(arena, first.name)
               : name;
}

int64_t held_topic_default_retention_ms(const struct image *image)
{
    return stored_table_has(image, STORED_CLUSTER, STORED_KEY_NEW_CLUSTER)
               ? NEW_CLUSTER_RETENTION_MS
               : 0;
}

int held_topic_compare_age(const void *a, const void *b)
{
    const struct held_topic *x = a;
    const struct held_topic *y = b;
    int order = COMPARE(y->deleted_offset, x->deleted_offset);
    return order != 0 ? order : memcmp(&x->topic_id, &y->topic_id, sizeof x->topic_id);
}

bool held_topic_get(const struct image *image, const struct uuid *id, struct arena *arena,
                    struct held_topic *topic)
{
    return stored_row_read(get_by_id(image, STORED_HELD_TOPICS, id), arena, topic);
}

bool held_topic_get_state(const struct image *image, const struct held_topic *topic,
                          struct arena *arena, struct held_topic_state *state)
{
    LOCAL_ARENA(scratch);
    LOCAL_BYTES(joined);
    for (int32_t i = 0; i < topic->part_count; i++) {
        struct stored_key key = stored_key_of_part(&topic->topic_id, i);
        struct stored_part part;
        if (!stored_row_read(stored_table_find(image, STORED_HELD_PARTS, key.text), &scratch,
                             &part)) {
            return false;
        }
        bytes_append(&joined, part.data.data, (size_t)part.data.size);
    }
    struct wire_in in = wire_in_of(arena_dup(arena, joined.data, joined.size), joined.size);
    return wire_decode(&wire_held_topic_state, 0, &in, state, arena) == ERR_NONE;
}

bool held_topic_put(struct record_list *records, struct held_topic *topic,
                    const struct held_topic_state *state, int64_t parts_max)
{
    LOCAL_WIRE_OUT(out);
    bool is_encoded = wire_encode(&wire_held_topic_state, 0, state, &out) == ERR_NONE;
    size_t size = out.bytes.size;
    topic->part_count = (int32_t)howmany(size, PART_BYTES);
    if (!is_encoded || topic->part_count > MIN(parts_max, STORED_PARTS_MAX)) {
        return false;
    }
    stored_table_put(records, STORED_HELD_TOPICS, UUID_TEXT(&topic->topic_id), topic);
    for (size_t at = 0; at < size; at += PART_BYTES) {
        struct stored_part part = {{out.bytes.data + at, (int32_t)MIN(size - at, PART_BYTES)}};
        stored_table_put(records, STORED_HELD_PARTS,
                         stored_key_of_part(&topic->topic_id, (int32_t)(at / PART_BYTES)).text,
                         &part);
    }
    return true;
}

void held_topic_remove(struct record_list *records, const struct held_topic *topic)
{
    for (int32_t i = 0; i < topic->part_count; i++) {
        stored_table_delete(records, STORED_HELD_PARTS,
                            stored_key_of_part(&topic->topic_id, i).text);
    }
    stored_table_delete(records, STORED_HELD_TOPICS, UUID_TEXT(&topic->topic_id));
}

bool held_topic_was_purged(const struct image *image, const struct uuid *id)
{
    return !uuid_is_zero(id) &&
           stored_table_number(image, STORED_TOPIC_PURGES, UUID_TEXT(id)) >= 0 &&
           image_topic_by_id(image, id) == NULL && !held_topic_exists(image, id);
}
