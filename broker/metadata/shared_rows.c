#include "broker/metadata/shared_rows.h"

enum {
    PART_BYTES = 8192, /* A row must stay below 32 KiB in hexadecimal. */
    OBJECT_OVERHEAD_BYTES = 8,
    ROW_OVERHEAD_BYTES = 160, /* Its key and its place in the image. */
    /* An entry has at least two rows, so the limit on bytes also limits the rows. */
    ROW_MIN_BYTES = SHARED_STORE_MAX_BYTES / SHARED_ENTRIES_MAX / 2
};

int64_t shared_rows_version(const struct image *image)
{
    return MAX(stored_table_number(image, STORED_CLUSTER, STORED_KEY_SHARED_OFFSET), 0);
}

int64_t shared_rows_total_bytes(const struct image *image)
{
    int64_t total = 0;
    FOR_EACH_ROW(row, image, STORED_SHARED_ENTRIES, "") {
        total += row->number;
    }
    return total;
}

int32_t shared_rows_size_of(const char *text)
{
    return MAX((int32_t)strlen(text) + ROW_OVERHEAD_BYTES, ROW_MIN_BYTES);
}

bool shared_rows_read_part(const struct image *image, const char *id, int32_t index,
                           struct arena *arena, struct stored_shared_part *part)
{
    struct stored_key key = stored_key_of_entry_part(id, index);
    return stored_row_read(stored_table_find(image, STORED_SHARED_PARTS, key.text), arena, part);
}

static int32_t put_part(struct record_list *records, const char *id,
                        const struct stored_shared_part *part, struct stored_shared_entry *entry)
{
    LOCAL_ARENA(arena);
    const char *text = stored_row_encode(STORED_SHARED_PARTS, part, &arena);
    stored_table_put_text(records, STORED_SHARED_PARTS,
                          stored_key_of_entry_part(id, entry->part_count++).text, text);
    return shared_rows_size_of(text);
}

int64_t shared_rows_put_parts(struct record_list *records, const char *id,
                              const struct stored_shared_part *content,
                              struct stored_shared_entry *entry)
{
    int64_t size_bytes = 0;
    entry->part_count = 0;
    entry->object_count = content->objects.count;
    for (int32_t at = 0; at < content->objects.count;) {
        struct stored_shared_part part = {.objects = {&content->objects.items[at], 0}};
        for (int32_t bytes = 0; at < content->objects.count && bytes < PART_BYTES; at++) {
            bytes += content->objects.items[at].name.size + OBJECT_OVERHEAD_BYTES;
            part.objects.count++;
        }
        size_bytes += put_part(records, id, &part, entry);
    }
    entry->object_part_count = entry->part_count;
    for (int32_t at = 0; at < content->body.size; at += PART_BYTES) {
        struct stored_shared_part part = {
            .body = {content->body.data + at, MIN(content->body.size - at, PART_BYTES)}};
        size_bytes += put_part(records, id, &part, entry);
    }
    return size_bytes;
}

void shared_rows_delete_parts(const struct image *image, struct record_list *records,
                              const char *id)
{
    char prefix[SHARED_ID_MAX_BYTES + sizeof "/"];
    snprintf(prefix, sizeof prefix, "%s/", id);
    for (int pass = 0; pass < 2; pass++) {
        IMAGE_LOOP(stored_row, row,
                   stored_table_iterate(image, STORED_SHARED_PARTS, pass == 0, prefix))
        {
            if (!starts_with(row->key, prefix)) {
                break;
            }
            stored_table_delete(records, STORED_SHARED_PARTS, row->key);
        }
    }
}

void shared_rows_delete(const struct image *image, struct record_list *records, const char *id)
{
    stored_table_delete(records, STORED_SHARED_ENTRIES, id);
    shared_rows_delete_parts(image, records, id);
}
