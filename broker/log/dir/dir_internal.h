/* A log directory's offset checkpoints and free space. Private to the log module. */
#pragma once

#include "broker/log/state/log_dir.h"

/* Updates the recovery point, high watermark and log start offset that will be checkpointed for a
 * partition from its log. Does nothing if the log is not open. */
void dir_entry_refresh(struct dir_entry *entry);
/* Requests a checkpoint of the log start offset, unless that offset is durable. */
void log_checkpoint_start_offset(struct log *log);
void offset_checkpoints_init(struct log_dir *dir);
void offset_checkpoints_start(struct log_dir *dir);
void offset_checkpoints_stop(struct log_dir *dir);
/* Collects the lines of the offset checkpoint files that `mask` selects, and remembers
 * which offsets are being written for each partition (the submitted_* fields of struct
 * dir_entry). */
void offset_checkpoints_collect(struct log_dir *dir, int mask,
                                struct offset_checkpoint lists[OFFSET_CHECKPOINTS]);
/* Replaces the offset checkpoint files in `mask`. Worker threads only. */
enum err offset_checkpoints_write(struct env_fs *fs, const char *dir_path,
                                  const struct offset_checkpoint lists[OFFSET_CHECKPOINTS],
                                  int mask, struct err_text *text);

/* Records a new sample of the volume's free space. */
void dir_record_space(struct log_dir *dir, int64_t free_bytes, int64_t total_bytes);
bool disk_space_may_use_reserve(const struct log *log);
/* Subtracts `bytes` from the free space estimate. Returns true if the write must measure the free
 * space first. */
bool disk_space_charge(struct log *log, int64_t bytes);
/* Measures the free space of an idle directory, whose disk other programs may fill or free. */
void disk_space_refresh(struct log_dir *dir);
/* Notifies the log's owner if queued batches are waiting for disk space. */
void disk_space_notify_blocked(struct log *log);

struct space_task {
    struct task task;
    int64_t free_bytes;
    int64_t total_bytes;
};

/* The `run` operation of a struct space_task. */
void disk_space_measure(struct task *task, struct env_fs *fs);
