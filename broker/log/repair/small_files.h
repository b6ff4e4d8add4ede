/* Checks the small files of an open log and of an open log directory, and rewrites damaged ones. */
#pragma once

#include "common/base/prelude.h"

struct log;
struct log_dir;
struct rebuilt_files;

/* Checks leader-epoch-checkpoint, partition.metadata, and the producer snapshots that are not named
 * after a segment. It reads no segment. */
void log_check_small_files(struct log *log);
/* Checks the offset checkpoints and meta.properties of an open log directory. */
void log_dir_check_small_files(struct log_dir *dir);

void dir_report_rebuilt_files(struct log_dir *dir, const struct rebuilt_files *files);
