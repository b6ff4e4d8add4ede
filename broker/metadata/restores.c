#include "broker/metadata/restores.h"

#include "broker/metadata/remote_data.h"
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

static struct uuid source_of_row(const struct stored_row *row)
{
    LOCAL_ARENA(arena);
    restored_topic topic;
    bool is_readable = stored_row_read(row, &arena, &topic);
    ASSERT(is_readable);
    return topic.source_topic_id;
}

bool restores_is_reading(const struct image *image, const struct uuid *id)
{
    FOR_EACH_ROW(row, image, STORED_RESTORES, "") {
        if (row->number != RESTORE_DONE && image_topic_by_id(image, &row->parts.topic_id) != NULL) {
            struct uuid source_id = source_of_row(row);
            if (uuid_equal(&source_id, id)) {
                return true;
            }
        }
    }
    return false;
}

DEFINE_ORDER(by_source_id, struct restore_source, memcmp(a, b, sizeof *a))

void restores_index_sources(struct restore_sources *sources, const struct image *image)
{
    struct uuid digest = {0}; /* Topic ids are random, and a row's source never changes. */
    FOR_EACH_ROW(row, image, STORED_RESTORES, "") {
        for (size_t i = 0; i < sizeof digest.bytes; i++) {
            digest.bytes[i] ^= row->parts.topic_id.bytes[i];
        }
    }
    if (uuid_equal(&digest, &sources->digest)) {
        return;
    }
    mem_free(sources->items);
    *sources = (struct restore_sources){
        mem_array(stored_table_count(image, STORED_RESTORES) + 1, sizeof *sources->items),
        .digest = digest};
    FOR_EACH_ROW(row, image, STORED_RESTORES, "") {
        sources->items[sources->count++] =
            (struct restore_source){source_of_row(row), row->parts.topic_id};
    }
    ARRAY_SORT(sources->items, sources->count, by_source_id);
}

static size_t find_first_restore(const struct restore_sources *sources, const struct uuid *id)
{
    return BISECT(i, sources->count, memcmp(&sources->items[i].source_id, id, sizeof *id) < 0);
}

static bool has_source_at(const struct restore_sources *sources, size_t at, const struct uuid *id)
{
    return at < sources->count && uuid_equal(&sources->items[at].source_id, id);
}

bool restores_is_source(const struct restore_sources *sources, const struct uuid *id)
{
    return has_source_at(sources, find_first_restore(sources, id), id);
}

/* An unfinished restore has not reported its offsets yet, and also needs what it downloads. */
static bool describe_borrower(const struct image *image, int32_t partition, struct borrower *out)
{
    const struct uuid *id = &out->topic_id;
    if (image_topic_by_id(image, id) == NULL && !remote_data_is_kept(image, id)) {
        return false;
    }
    LOCAL_ARENA(arena);
    bool is_pending = restores_is_pending(image, id);
    restored_partition row = restores_get_partition(image, id, partition, &arena);
    out->start_offset = is_pending ? 0 : row.start_offset;
    out->end_offset = is_pending ? INT64_MAX : row.end_offset;
    return is_pending || row.borrowed_segment_count > 0;
}

void restores_each_borrower(const struct restore_sources *sources, const struct image *image,
                            const struct uuid *id, int32_t partition,
                            void (*visit)(void *ctx, const struct borrower *borrower), void *ctx)
{
    if (!restores_is_source(sources, id)) {
        return;
    }
    /* Each topic has one source, so it is queued once, unless forged rows form a cycle. */
    AUTO_FREE struct uuid *queue = mem_array(sources->count + 1, sizeof *queue);
    size_t count = 0;
    queue[count++] = *id;
    for (size_t next = 0; next < count; next++) {
        for (size_t at = find_first_restore(sources, &queue[next]);
             has_source_at(sources, at, &queue[next]) && count <= sources->count; at++) {
            struct borrower borrower = {.topic_id = sources->items[at].topic_id};
            queue[count++] = borrower.topic_id;
            if (describe_borrower(image, partition, &borrower)) {
                visit(ctx, &borrower);
            }
        }
    }
}
