/* Any layer reports a storage error or a full disk here. The hooks then stop the affected work. */
#include "broker/log/log_internal.h"

void log_fail_alone(struct log *log, enum err error, const struct err_text *text)
{
    ASSERT(error != ERR_NONE);
    if (log->failed) {
        return;
    }
    log->dir->close.unclean = true;
    log->dir->hooks->on_log_failure(log, error, text);
}

void log_fail(struct log *log, enum err error, const struct err_text *text)
{
    if (log->failed) {
        return;
    }
    log_fail_alone(log, error, text);
    if (error != ERR_CORRUPT && error != ERR_UNSUPPORTED) {
        dir_fail(log->dir, error, text);
        return;
    }
    log_report(log, LOGGER_ERROR,
               "%s is corrupt and now returns KAFKA_STORAGE_ERROR; its files are unchanged. "
               "Restore the damaged file and restart the broker, or move leadership and delete "
               "this replica. Cause: %s",
               log->name, text->text);
}

void dir_fail(struct log_dir *dir, enum err error, const struct err_text *text)
{
    ASSERT(error != ERR_NONE);
    if (dir->failed) {
        return;
    }
    dir->failed = true;
    dir->error = error;
    dir->text = *text;
    env_error(dir->env,
              "log directory %s is offline; its partitions return KAFKA_STORAGE_ERROR. Check the "
              "disk and restart the broker: %s",
              dir->path, text->text);
    dir->hooks->on_dir_failure(dir, error, text);
}

void disk_space_mark_full(struct log_dir *dir, const struct err_text *text)
{
    if (dir->space.full || dir->failed || dir->close.state != DIR_CLOSE_NONE) {
        return;
    }
    dir->space.full = true;
    dir->hooks->on_disk_full(dir, text);
}
