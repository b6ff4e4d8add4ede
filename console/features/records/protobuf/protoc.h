/* Compiles .proto files to a FileDescriptorSet by running protoc, without blocking.
 *
 * Input and output are anonymous files, so no name from a registry becomes a path on disk, and
 * nothing is left behind. The process has no environment, a deadline and, on Linux, limited memory.
 */
#pragma once

#include "common/wire/wire.h"

enum { PROTOC_MAX_TEXTS = 256 };

struct protoc_input {
    /* Files in memory, by the names under which they are imported. */
    const struct protoc_text {
        const char *name;
        const char *text;
    } * texts;
    size_t text_count;
    /* Directories that are searched if there are no `texts`. */
    const char *const *directories;
    size_t directory_count;
    /* A FileDescriptorSet that is searched next, before the built-in imports. It may be empty. */
    struct wire_bytes descriptors;
    /* The files to compile: import names, or paths in `directories`. */
    const char *const *files;
    size_t file_count;
};

struct protoc;

/* Copies what it needs from `input`. Returns NULL, and sets `error`, if protoc cannot be started or
 * a name is not a plain relative path. */
struct protoc *protoc_start(const struct protoc_input *input, int64_t now_ms,
                            struct err_text *error);
/* Returns ERR_BUSY while protoc runs. Then it either appends the files and their imports to `set`,
 * imports first, or returns an error with protoc's first complaint. Do not call it again then. */
enum err protoc_poll(struct protoc *p, int64_t now_ms, struct bytes *set, struct err_text *error);
/* Kills the process if it is still running. Accepts NULL. */
void protoc_free(struct protoc *p);
