/* Locates the directory for the console's journal, recordings and muted groups. */
#ifndef CONSOLE_MODEL_STATE_DIRECTORY_H
#define CONSOLE_MODEL_STATE_DIRECTORY_H

#include <stdbool.h>

enum { STATE_PATH_BYTES = 4096 };

/* Writes the path, which may not exist yet, leaving room for 64 more bytes. Returns false and
 * writes "" if neither XDG_STATE_HOME nor HOME is usable. */
bool state_directory(char out[STATE_PATH_BYTES]);

#endif
