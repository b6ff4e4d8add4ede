/* Keeps the rows of the stored tables in the metadata image.
 *
 * An unreadable row is kept unchanged, also in snapshots and backups. A block, maintenance, a pause
 * or a planned outage still applies, an evacuation or an intent moves nothing, and a drained broker
 * gets no replicas. A policy's rule, a purge and a final upload are ignored. A move is not
 * throttled, and a cancelled one stays out of rebalances. A topic with such a replication default
 * keeps its replicas and minimum ISR. A shared entry is not listed.
 *
 * A held topic with an unreadable row is not listed, but its data stays until a disk needs the
 * space. A deleted backup keeps its objects, and so does a former name, although they cannot be
 * read. After an unclean restart, the broker's replicas are not eligible leaders of an undeleted
 * topic. A restore counts as unfinished, and without the lease no broker changes an object. */
#include "broker/metadata/stored_tables.h"

#include "broker/metadata/image_internal.h"
#include "common/wire/messages/config_record.h"
#include "common/wire/messages/stored_values.h"

struct row_node {
    struct pmap_value value;
    struct stored_row pub;
    char text[]; /* the key and the value, each with its NUL */
};

const struct stored_row *stored_table_find(const struct image *image, enum stored_table table,
                                           const char *key)
{
    struct pmap_value *value = pmap_get(&image->tables[table], KEY_TEXT(key, strlen(key)));
    if (value == NULL && image->unreadable_rows[table].count > 0) {
        value = pmap_get(&image->unreadable_rows[table], KEY_TEXT(key, strlen(key)));
    }
    return value == NULL ? NULL : &NODE_OF(value, row_node)->pub;
}

bool stored_table_has(const struct image *image, enum stored_table table, const char *key)
{
    return stored_table_find(image, table, key) != NULL;
}

int64_t stored_table_number(const struct image *image, enum stored_table table, const char *key)
{
    const struct stored_row *row = stored_table_find(image, table, key);
    return row != NULL ? row->number : -1;
}

bool stored_table_holds(const struct image *image, enum stored_table table, const char *key,
                        const void *value)
{
    const struct stored_row *row = stored_table_find(image, table, key);
    if (row == NULL || value == NULL) {
        return row == NULL && value == NULL;
    }
    LOCAL_ARENA(arena);
    /* The row's own text may have tagged fields that this release does not know. */
    void *held = arena_alloc(&arena, wire_message_size(stored_table_defs[table].schema));
    return stored_row_read(row, &arena, held) &&
           strcmp(stored_row_encode(table, held, &arena),
                  stored_row_encode(table, value, &arena)) == 0;
}

size_t stored_table_count(const struct image *image, enum stored_table table)
{
    return image->tables[table].count + image->unreadable_rows[table].count;
}

size_t stored_table_room(const struct image *image, enum stored_table table)
{
    size_t rows_max = stored_table_defs[table].rows_max;
    return rows_max - MIN(stored_table_count(image, table), rows_max);
}

size_t stored_table_count_unreadable(const struct image *image)
{
    return ARRAY_SUM(size_t, rows, image->unreadable_rows, STORED_TABLE_COUNT, rows->count);
}

struct image_iterator stored_table_iterate(const struct image *image, enum stored_table table,
                                           bool is_readable, const char *from)
{
    const struct pmap *rows = is_readable ? &image->tables[table] : &image->unreadable_rows[table];
    return ITERATOR_OF(rows, KEY_TEXT(from, strlen(from)), row_node);
}

void stored_table_put_text(struct record_list *records, enum stored_table table, const char *key,
                           const char *text)
{
    WIRE_MESSAGE(config_record, record);
    record.resource_type = IMAGE_RESOURCE_BROKER;
    record.resource_name = wire_str(stored_table_defs[table].resource);
    record.name = wire_str(key);
    record.value = wire_str(text);
    record_list_add(records, RECORD_CONFIG, 0, &record);
}

void stored_table_delete(struct record_list *records, enum stored_table table, const char *key)
{
    stored_table_put_text(records, table, key, NULL);
}

void stored_table_put(struct record_list *records, enum stored_table table, const char *key,
                      const void *value)
{
    ASSERT(value != NULL);
    LOCAL_ARENA(arena);
    stored_table_put_text(records, table, key, stored_row_encode(table, value, &arena));
}

void stored_table_put_number(struct record_list *records, enum stored_table table, const char *key,
                             int64_t number)
{
    if (table == STORED_CLUSTER) {
        stored_table_put(records, table, key, &(struct stored_fact){.number = number});
    } else {
        ASSERT(stored_table_defs[table].schema == &wire_stored_number);
        stored_table_put(records, table, key, &(struct stored_number){number});
    }
}

bool stored_table_of_resource(int type, struct wire_str name, enum stored_table *table)
{
    *table = type == IMAGE_RESOURCE_BROKER ? stored_table_of(name) : STORED_TABLE_COUNT;
    return *table != STORED_TABLE_COUNT;
}

bool stored_table_has_drain(const struct image *image, int32_t broker_id)
{
    return stored_table_has(image, STORED_DRAINS, stored_key_of_broker(broker_id).text);
}

int64_t stored_table_blocks_offset(const struct image *image)
{
    return stored_table_number(image, STORED_CLUSTER, STORED_KEY_BLOCKS_OFFSET);
}

void stored_table_apply(struct image *image, enum stored_table table, const char *key,
                        const char *text)
{
    size_t key_size = strlen(key);
    const struct stored_row *old = stored_table_find(image, table, key);
    if (old != NULL) {
        pmap_remove(old->status == STORED_READABLE ? &image->tables[table]
                                                   : &image->unreadable_rows[table],
                    KEY_TEXT(key, key_size));
    }
    if (text == NULL) {
        return;
    }
    struct row_node *node = mem_alloc(sizeof *node + key_size + strlen(text) + 2);
    node->value = (struct pmap_value){1, plain_node_free};
    node->pub = stored_row_parse(table, memcpy(node->text, key, key_size + 1),
                                 memcpy(node->text + key_size + 1, text, strlen(text) + 1));
    pmap_put(node->pub.status == STORED_READABLE ? &image->tables[table]
                                                 : &image->unreadable_rows[table],
             KEY_TEXT(key, key_size), &node->value);
}
