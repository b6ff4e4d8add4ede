#include "broker/metadata/restores.h"

#include "broker/metadata/stored_tables.h"
#include "common/wire/restore.h"

enum { REQUEST_ROW_MAX_BYTES = 12000 }; /* Two merged rows still fit a ConfigRecord. */

static const struct stored_row *find_restore_row(const struct image *image, const struct uuid *id)
{
    return image == NULL || stored_table_count(image, STORED_RESTORES) == 0
               ? NULL
               : stored_table_find(image, STORED_RESTORES, UUID_TEXT(id));
}

int restores_state(const struct image *image, const struct uuid *id)
{
    const struct stored_row *row = find_restore_row(image, id);
    if (row == NULL) {
        return -1;
    }
    return row->status == STORED_READABLE ? (int)row->number : RESTORE_RECORDS;
}

bool restores_is_pending(const struct image *image, const struct uuid *id)
{
    int state = restores_state(image, id);
    return state >= 0 && state != RESTORE_DONE;
}

int64_t restores_min_producer_id(const struct image *image)
{
    int64_t id = stored_table_number(image, STORED_CLUSTER, STORED_KEY_MIN_PRODUCER_ID);
    return id >= 0 && id <= image_next_producer_id(image) ? id : 0;
}

static void *parse_request_row(enum stored_table table, const char *key, struct wire_str text,
                               struct arena *arena)
{
    if (text.size > REQUEST_ROW_MAX_BYTES) {
        return NULL;
    }
    struct stored_row row = stored_row_parse(table, key, wire_str_dup(arena, text));
    void *value = arena_alloc(arena, wire_message_size(stored_table_defs[table].schema));
    return stored_row_read(&row, arena, value) ? value : NULL;
}

restored_topic *restores_parse_topic(struct wire_str text, struct arena *arena)
{
    return parse_request_row(STORED_RESTORES, UUID_TEXT(&(struct uuid){0}), text, arena);
}

restored_partition *restores_parse_partition(struct wire_str text, struct arena *arena)
{
    return parse_request_row(STORED_RESTORED_PARTITIONS,
                             stored_key_of_partition(&(struct uuid){0}, 0).text, text, arena);
}

restored_topic *restores_get_topic(const struct image *image, const struct uuid *id,
                                   struct arena *arena)
{
    restored_topic row;
    if (!stored_row_read(find_restore_row(image, id), arena, &row)) {
        return NULL;
    }
    const struct image_topic *topic = image_topic_by_id(image, id);
    bool is_valid = topic != NULL && row.partition_count <= topic->partition_count;
    return is_valid ? arena_dup(arena, &row, sizeof row) : NULL;
}

restored_partition restores_get_partition(const struct image *image, const struct uuid *id,
                                          int32_t partition, struct arena *arena)
{
    struct stored_key key = stored_key_of_partition(id, partition);
    restored_partition row = {.partition = partition};
    (void)stored_row_read(stored_table_find(image, STORED_RESTORED_PARTITIONS, key.text), arena,
                          &row);
    return row;
}
