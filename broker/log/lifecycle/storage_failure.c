/* Takes a log, or a log directory with all its logs, offline after an error (state/failure.c). */
#include "broker/log/cleaner/manager.h"
#include "broker/log/log_internal.h"

void log_take_offline(struct log *log, enum err error, const struct err_text *text)
{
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

void dir_take_offline(struct log_dir *dir, enum err error, const struct err_text *text)
{
    offset_checkpoints_stop(dir);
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
