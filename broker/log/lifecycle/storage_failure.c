/* Takes a log, or a log directory with all its logs, offline. */
#include "broker/log/cleaner/manager.h"
#include "broker/log/log_internal.h"

void log_fail_alone(struct log *log, enum err error, const struct err_text *text)
{
    ASSERT(error != ERR_NONE);
    if (log->failed) {
        return;
    }
    log->dir->close.unclean = true;
    cleaner_cancel(log);
    arbiter_wake(log);
    log->failed = true;
    log->error = error;
    log->error_text = mem_alloc(sizeof *log->error_text);
    *log->error_text = *text;
    write_queue_drop(log, -1);
    list_remove(&log_activate(log)->writer.file_wait_node);
    log->assigned = log->written;
    position_cache_truncate(&log->positions, log->written);
    (void)epochs_truncate_end(&log->epochs, log->written + 1);
    if (!producers_truncate(log_edit_producers(log), log->written)) {
        log->producers_loaded = false;
    }
    producer_memory_recount(log);
    group_commit_cancel(log);
    log_notify_owner(log, LOG_EVENT_FAILED);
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
    dir_stop_checkpoints(dir);
    disk_space_stop_polling(dir);
    cleaner_stop(dir);
    for (struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        struct log *log = entry->log;
        if (log != NULL) {
            log_open_step(log);
            log_fail(log, error, text);
            log_unblock_delete(log);
            log_schedule_close_step(log); /* Resume any pending close or deletion. */
        }
    }
}
