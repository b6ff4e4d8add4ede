#include "broker/log/state/missing_logs.h"

#include "broker/log/log_internal.h"

struct missing_log {
    char *topic;
    int32_t partition;
    int64_t high_watermark;
    UT_hash_handle hh;
    char name[]; /* TOPIC-PARTITION */
};

void missing_logs_add(struct log_dir *dir, const struct dir_entry *entry)
{
    size_t length = strlen(entry->name);
    struct missing_log *log = mem_zalloc(sizeof *log + length + 1);
    ASSERT(!entry->on_disk && entry->high_watermark > 0);
    memcpy(log->name, entry->name, length);
    log->topic = mem_strdup(entry->topic);
    log->partition = entry->partition;
    log->high_watermark = entry->high_watermark;
    HASH_ADD_KEYPTR(hh, dir->missing, log->name, length, log);
}

static void remove_log(struct log_dir *dir, struct missing_log *log)
{
    HASH_DEL(dir->missing, log);
    mem_free(log->topic);
    mem_free(log);
}

bool missing_logs_remove(struct log_dir *dir, const char *name)
{
    struct missing_log *log = HASH_GET(dir->missing, name, strlen(name));
    if (log == NULL) {
        return false;
    }
    remove_log(dir, log);
    return true;
}

void missing_logs_add_offsets(const struct log_dir *dir, struct offset_checkpoint *high_watermarks)
{
    HASH_FOREACH(log, dir->missing) {
        offset_checkpoint_add(high_watermarks, log->topic, log->partition, log->high_watermark);
    }
}

void missing_logs_free(struct log_dir *dir)
{
    HASH_FOREACH(log, dir->missing) {
        remove_log(dir, log);
    }
}

bool log_dir_is_missing_partition(const struct log_dir *dir, const char *topic, int32_t partition)
{
    if (dir->missing == NULL) {
        return false;
    }
    char name[LOG_NAME_MAX];
    snprintf(name, sizeof name, "%s-%d", topic, (int)partition);
    return HASH_GET(dir->missing, name, strlen(name)) != NULL;
}

bool missing_logs_prune(struct log_dir *dir, log_awaited_fn *is_awaited, void *ctx)
{
    size_t count = HASH_COUNT(dir->missing);
    HASH_FOREACH(log, dir->missing) {
        if (!is_awaited(ctx, log->topic, log->partition)) {
            remove_log(dir, log);
        }
    }
    return HASH_COUNT(dir->missing) < count;
}
