/* The steps of opening, closing and going offline. Private to the log module. */
#pragma once

#include "broker/log/state/log_dir.h"

void log_activity_free(struct log *log);
void dir_init_active_logs(struct log_dir *dir);
/* Starts the job that loads the log's segments. Does nothing while an old partition of the same
 * name is still being renamed or removed from the offset checkpoint files, or while too many other
 * logs are loading. */
void log_open_step(struct log *log);
/* Makes a log without running jobs refer to `entry` in another log directory. */
void log_change_dir(struct log *log, struct log_dir *dir, struct dir_entry *entry);
void log_destroy(struct log *log);
/* Retries opening the logs that waited for an offset checkpoint write. */
void dir_resume_opening(struct log_dir *dir);
/* Continues a pending close or deletion if the log has no jobs in flight. */
void log_close_step(struct log *log);
/* The deferred step that write_queue_schedule() requests. */
void write_queue_run(struct env_post *post);
void dir_close_step(struct env_post *post);
void disk_space_stop_polling(struct log_dir *dir);

/* These implement members of struct log_hooks. */
void log_take_offline(struct log *log, enum err error, const struct err_text *text);
void dir_take_offline(struct log_dir *dir, enum err error, const struct err_text *text);
void dir_pause_writes(struct log_dir *dir, const struct err_text *text);
void log_repair_step(struct env_timer *timer);
struct log_activity *log_activity_new(struct log *log);
