#include "broker/metadata/stored_tables.h"

#include "broker/metadata/image_internal.h"
#include "common/wire/messages/config_record.h"

/* The broker ids are part of the metadata log's format. Kafka requires that they fit an int32. */
static const struct {
    const char *broker_id;
    size_t rows_max;
} tables[STORED_TABLE_COUNT] = {
    [STORED_CLUSTER] = {"-1000", 64},
    [STORED_MOVES] = {"-1001", 4096},
    [STORED_DRAINS] = {"-1002", 4096},
    [STORED_INTENTS] = {"-1003", 4096},
    [STORED_MAINTENANCE] = {"-1004", 4096},
    [STORED_CANCELLED_MOVES] = {"-1006", 16384},
    [STORED_POLICIES] = {"-1030", 8192},
    [STORED_BLOCKED_PRINCIPALS] = {"-1040", 4096},
    [STORED_NODE_PRINCIPALS] = {"-1041", 16384},
    [STORED_HELD_TOPICS] = {"-1020", 8192},
    [STORED_HELD_PARTS] = {"-1021", 32768},
    [STORED_UNDELETED] = {"-1022", 65536},
    [STORED_RESTORES] = {"-1010", 16384},
    [STORED_RESTORED_PARTITIONS] = {"-1011", 200000},
    [STORED_GROUP_CONFIG_RESERVE] = {"-1050", 4096},
};

struct row_node {
    struct pmap_value value;
    struct stored_row pub;
    char text[]; /* the key and the value, each with its NUL */
};

const char *stored_table_get(const struct image *image, enum stored_table table, const char *key)
{
    struct pmap_value *value = pmap_get(&image->tables[table], KEY_TEXT(key, strlen(key)));
    return value == NULL ? NULL : NODE_OF(value, row_node)->pub.value;
}

size_t stored_table_count(const struct image *image, enum stored_table table)
{
    return image->tables[table].count;
}

size_t stored_table_room(const struct image *image, enum stored_table table)
{
    size_t count = stored_table_count(image, table);
    return count < tables[table].rows_max ? tables[table].rows_max - count : 0;
}

struct image_iterator stored_table_iterate(const struct image *image, enum stored_table table,
                                           const char *from)
{
    return ITERATOR_OF(&image->tables[table], KEY_TEXT(from, strlen(from)), row_node);
}

void stored_table_put(struct record_list *records, enum stored_table table, const char *key,
                      const char *value)
{
    WIRE_MESSAGE(config_record, record);
    record.resource_type = IMAGE_RESOURCE_BROKER;
    record.resource_name = wire_str(tables[table].broker_id);
    record.name = wire_str(key);
    record.value = value == NULL ? WIRE_STR_NULL : wire_str(value);
    record_list_add(records, RECORD_CONFIG, 0, &record);
}

bool stored_table_of_resource(int type, struct wire_str name, enum stored_table *table)
{
    for (*table = 0; type == IMAGE_RESOURCE_BROKER && *table < STORED_TABLE_COUNT; ++*table) {
        if (wire_str_is(name, tables[*table].broker_id)) {
            return true;
        }
    }
    return false;
}

bool stored_table_has_drain(const struct image *image, int32_t broker_id)
{
    char key[16];
    snprintf(key, sizeof key, "%" PRId32, broker_id);
    return stored_table_get(image, STORED_DRAINS, key) != NULL;
}

int64_t stored_table_blocks_offset(const struct image *image)
{
    const char *offset = stored_table_get(image, STORED_CLUSTER, STORED_KEY_BLOCKS_OFFSET);
    return offset != NULL ? strtoll(offset, NULL, 10) : -1;
}

void stored_table_apply(struct image *image, enum stored_table table, const char *key,
                        const char *value)
{
    size_t key_size = strlen(key);
    if (value == NULL) {
        pmap_remove(&image->tables[table], KEY_TEXT(key, key_size));
        return;
    }
    struct row_node *node = mem_alloc(sizeof *node + key_size + strlen(value) + 2);
    node->value = (struct pmap_value){1, plain_node_free};
    node->pub.key = memcpy(node->text, key, key_size + 1);
    node->pub.value = memcpy(node->text + key_size + 1, value, strlen(value) + 1);
    pmap_put(&image->tables[table], KEY_TEXT(key, key_size), &node->value);
}
