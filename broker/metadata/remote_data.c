#include "broker/metadata/remote_data.h"

#include "broker/metadata/held_topics.h"
#include "common/wire/messages/stored_values.h"

enum { NEW_CLUSTER_HISTORY_MS = 7 * 24 * 3600 * 1000 };

int64_t remote_data_target_ms(const struct image_configs *configs, int64_t default_ms)
{
    const char *own = image_configs_value(configs, "remote.backup.target.ms");
    int64_t target_ms = own != NULL ? strtoll(own, NULL, 10) : default_ms;
    return target_ms > 0 ? target_ms : -1;
}

int64_t remote_data_default_target_ms(const struct image *image)
{
    return remote_data_target_ms(image_configs(image, IMAGE_RESOURCE_BROKER, ""), -1);
}

int64_t remote_data_backup_history_ms(const struct image *image,
                                      const struct image_configs *configs, int64_t default_ms)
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

int64_t remote_data_final_upload_offset(const struct image *image, const struct uuid *id)
{
    return image != NULL && stored_table_count(image, STORED_FINAL_UPLOADS) > 0
               ? stored_table_number(image, STORED_FINAL_UPLOADS, UUID_TEXT(id))
               : -1;
}

bool remote_data_is_kept(const struct image *image, const struct uuid *id)
{
    return held_topic_exists(image, id) ||
           (stored_table_count(image, STORED_DELETED_BACKUPS) > 0 &&
            stored_table_has(image, STORED_DELETED_BACKUPS, UUID_TEXT(id)));
}

/* Deleting a backed-up topic first uploads its newest records. If that failed, the topic is held
 * for as long as its restore points are kept, unless deleted.topic.retention.ms is 0. `cluster
 * check` warns if no complete copy of it is held. */
int64_t remote_data_incomplete_until_ms(const struct image *image, const struct uuid *id)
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

bool remote_data_shows_deletion(const struct image *image, const struct uuid *id)
{
    return held_topic_exists(image, id) || (remote_data_is_kept(image, id) && !is_lost(image, id));
}

bool remote_data_may_be_lost(const struct image *image, const struct uuid *id)
{
    return image_topic_by_id(image, id) == NULL && !held_topic_was_purged(image, id) &&
           !is_lost(image, id);
}
