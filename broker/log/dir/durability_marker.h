/* The file .barnabas-synced (FORMAT.md). log.h declares the functions for the event loop. */
#ifndef BROKER_LOG_DIR_DURABILITY_MARKER_H
#define BROKER_LOG_DIR_DURABILITY_MARKER_H

#include "broker/log/format/format.h"

/* Removes the marker durably. A missing marker is not an error. Worker threads only. */
enum err durability_marker_remove(struct env_fs *fs, const char *dir_path, struct err_text *text);

#endif
