/* The file in which a tiered log records the base offset of its first segment. It tells lost
 * segments from local retention while the remote log metadata is unavailable. Kafka and release
 * 0.9.0 do not keep it up to date, so its suffix makes them remove it. Worker threads only. */
#pragma once

#include "common/base/prelude.h"

struct env_fs;

#define LOCAL_START_FILE ".barnabas-local-start.deleted"

/* Returns the recorded offset, or -1 if the file is missing, unreadable or damaged. */
int64_t local_start_file_read(struct env_fs *fs, const char *log_path);
/* Durably records *offset. If the disk is full, it removes the file and sets *offset to -1. */
enum err local_start_file_write(struct env_fs *fs, const char *log_path, int64_t *offset,
                                struct err_text *text);
