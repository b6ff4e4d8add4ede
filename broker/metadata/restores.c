/* A row is the digit of a state, and then a DescribeRestores response with one entry, with each
 * byte as two letters. */
#include "broker/metadata/restores.h"

#include "broker/metadata/owned_moves.h"
#include "common/wire/restore.h"

enum { RESTORE_ROW_MAX_BYTES = 12000 }; /* Two merged rows still fit a ConfigRecord. */

static const char *find_restore_row(const struct image *image, const struct uuid *id)
{
    return image == NULL || stored_table_count(image, STORED_RESTORES) == 0
               ? NULL
               : stored_table_get(image, STORED_RESTORES, UUID_TEXT(id));
}

int restores_state(const struct image *image, const struct uuid *id)
{
    const char *row = find_restore_row(image, id);
    return row != NULL && row[0] >= '0' && row[0] <= '0' + RESTORE_DONE ? row[0] - '0' : -1;
}

bool restores_is_pending(const struct image *image, const struct uuid *id)
{
    int state = restores_state(image, id);
    return state >= 0 && state != RESTORE_DONE;
}

int64_t restores_min_producer_id(const struct image *image)
{
    const char *row = stored_table_get(image, STORED_CLUSTER, STORED_KEY_MIN_PRODUCER_ID);
    int64_t id = row != NULL ? strtoll(row, NULL, 10) : 0;
    return id <= image_next_producer_id(image) ? id : 0;
}

const char *restores_format_topic(restored_topic topic, struct arena *arena)
{
    struct describe_restores_response message = {.topics = {&topic, 1}};
    struct wire_out out = {0};
    bool is_valid = wire_encode(&wire_describe_restores_response, 0, &message, &out) == ERR_NONE;
    char *row = arena_alloc(arena, 2 * out.bytes.size + 2);
    row[0] = (char)('0' + topic.state);
    for (size_t i = 0; is_valid && i < out.bytes.size; i++) {
        row[2 * i + 1] = (char)('a' + out.bytes.data[i] / 16);
        row[2 * i + 2] = (char)('a' + out.bytes.data[i] % 16);
    }
    wire_out_free(&out);
    return row;
}

const char *restores_format_partition(restored_partition partition, struct arena *arena)
{
    return restores_format_topic((restored_topic){.partitions = {&partition, 1}}, arena);
}

restored_topic *restores_parse_topic(const char *row, struct arena *arena)
{
    size_t length = row != NULL ? strlen(row) : 0;
    if (length % 2 == 0 || length > RESTORE_ROW_MAX_BYTES) {
        return NULL;
    }
    uint8_t *data = arena_alloc(arena, length / 2 + 1);
    for (size_t i = 0; i < length / 2; i++) {
        data[i] = (uint8_t)((row[2 * i + 1] - 'a') * 16 + row[2 * i + 2] - 'a');
    }
    struct describe_restores_response message;
    struct wire_in in = wire_in_of(data, length / 2);
    enum err error = wire_decode(&wire_describe_restores_response, 0, &in, &message, arena);
    return error == ERR_NONE && message.topics.count == 1 ? message.topics.items : NULL;
}

restored_partition *restores_parse_partition(const char *row, struct arena *arena)
{
    restored_topic *topic = restores_parse_topic(row, arena);
    return topic != NULL && topic->partitions.count == 1 ? topic->partitions.items : NULL;
}

restored_topic *restores_get_topic(const struct image *image, const struct uuid *id,
                                   struct arena *arena)
{
    restored_topic *row = restores_parse_topic(find_restore_row(image, id), arena);
    const struct image_topic *topic = row != NULL ? image_topic_by_id(image, id) : NULL;
    bool is_valid =
        topic != NULL && row->partition_count > 0 && row->partition_count <= topic->partition_count;
    return is_valid ? row : NULL;
}

restored_partition restores_get_partition(const struct image *image, const struct uuid *id,
                                          int32_t partition, struct arena *arena)
{
    const restored_partition *row = restores_parse_partition(
        stored_table_get(image, STORED_RESTORED_PARTITIONS, owned_move_key(id, partition).text),
        arena);
    return row != NULL ? *row : (restored_partition){.partition = partition};
}
