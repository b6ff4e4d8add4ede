#include "broker/metadata/remote_data.h"

#include "broker/metadata/held_topics.h"
#include "broker/metadata/restores.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/restore.h"

enum { NEW_CLUSTER_HISTORY_MS = 7 * 24 * 3600 * 1000 };

int64_t backups_target_ms(const struct image_configs *configs, int64_t default_ms)
{
    const char *own = image_configs_value(configs, "remote.backup.target.ms");
    int64_t target_ms = own != NULL ? strtoll(own, NULL, 10) : default_ms;
    return target_ms > 0 ? target_ms : -1;
}

int64_t backups_default_target_ms(const struct image *image)
{
    return backups_target_ms(image_configs(image, IMAGE_RESOURCE_BROKER, ""), -1);
}

int64_t backups_history_ms(const struct image *image, const struct image_configs *configs,
                           int64_t default_ms)
{
    const char *own = image_configs_value(configs, "remote.backup.history.ms");
    if (own != NULL) {
        char *end = NULL;
        int64_t history_ms = strtoll(own, &end, 10);
        /* A value that only other software can read must not erase anything. */
        bool is_valid = end != own && end[strspn(end, " \t\r\n")] == '\0' && history_ms >= 0;
        return MIN(is_valid ? history_ms : INT64_MAX, INT64_MAX / 4);
    }
    if (default_ms >= 0) {
        return default_ms;
    }
    return stored_table_has(image, STORED_CLUSTER, STORED_KEY_BACKUP_HISTORY)
               ? NEW_CLUSTER_HISTORY_MS
               : 0;
}

int64_t backups_final_upload_offset(const struct image *image, const struct uuid *id)
{
    return image != NULL && stored_table_count(image, STORED_FINAL_UPLOADS) > 0
               ? stored_table_number(image, STORED_FINAL_UPLOADS, UUID_TEXT(id))
               : -1;
}

bool backups_keep_deleted(const struct image *image, const struct uuid *id)
{
    return held_topic_exists(image, id) ||
           (stored_table_count(image, STORED_DELETED_BACKUPS) > 0 &&
            stored_table_has(image, STORED_DELETED_BACKUPS, UUID_TEXT(id)));
}

int64_t backups_incomplete_until_ms(const struct image *image, const struct uuid *id)
{
    LOCAL_ARENA(arena);
    struct stored_deleted_backup row;
    bool is_kept = stored_row_read(stored_table_find(image, STORED_DELETED_BACKUPS, UUID_TEXT(id)),
                                   &arena, &row);
    return is_kept && row.incomplete_partition_count > 0 ? row.expires_ms : 0;
}

static bool is_lost(const struct image *image, const struct uuid *id)
{
    return stored_table_number(image, STORED_DELETED_BACKUPS, UUID_TEXT(id)) ==
           BACKUP_LOST_EXPIRY_MS;
}

bool backups_record_deletion(const struct image *image, const struct uuid *id)
{
    return held_topic_exists(image, id) || (backups_keep_deleted(image, id) && !is_lost(image, id));
}

bool backups_may_be_lost(const struct image *image, const struct uuid *id)
{
    return image_topic_by_id(image, id) == NULL && !held_topic_was_purged(image, id) &&
           !is_lost(image, id);
}

static struct uuid source_of_row(const struct stored_row *row)
{
    LOCAL_ARENA(arena);
    restored_topic topic;
    bool is_readable = stored_row_read(row, &arena, &topic);
    ASSERT(is_readable);
    return topic.source_topic_id;
}

bool backups_is_being_restored(const struct image *image, const struct uuid *id)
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

void backups_index_sources(struct restore_sources *sources, const struct image *image)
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

bool backups_is_source(const struct restore_sources *sources, const struct uuid *id)
{
    return has_source_at(sources, find_first_restore(sources, id), id);
}

/* An unfinished restore has not reported its offsets yet, and also needs what it downloads. */
static bool describe_borrower(const struct image *image, int32_t partition, struct borrower *out)
{
    const struct uuid *id = &out->topic_id;
    if (image_topic_by_id(image, id) == NULL && !backups_keep_deleted(image, id)) {
        return false;
    }
    LOCAL_ARENA(arena);
    bool is_pending = restores_is_pending(image, id);
    restored_partition row = restores_get_partition(image, id, partition, &arena);
    out->start_offset = is_pending ? 0 : row.start_offset;
    out->end_offset = is_pending ? INT64_MAX : row.end_offset;
    return is_pending || row.borrowed_segment_count > 0;
}

void backups_each_borrower(const struct restore_sources *sources, const struct image *image,
                           const struct uuid *id, int32_t partition,
                           void (*visit)(void *ctx, const struct borrower *borrower), void *ctx)
{
    if (!backups_is_source(sources, id)) {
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
