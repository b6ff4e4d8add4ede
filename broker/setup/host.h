/* The facts about this host that `barnabasd setup` needs, and the programs that it runs. All calls
 * block. */
#pragma once

#include "broker/config/endpoints.h"
#include "broker/setup/dir_judge.h"
#include "common/secrets/protected_path.h"
#include "common/secrets/write_file.h"

struct env_fs;

/* Finds the ids of a user and of the group with the same name. Returns false if there are none. */
bool host_find_user(const char *name, struct file_access *out);

/* Returns true if `name` is this host's name, or resolves to one of its addresses. */
bool host_has_name(const char *name, struct err_text *why);
/* Returns ERR_IN_USE, or another error, if the node could not listen at `listener`. */
enum err host_check_port(const struct endpoint *listener, struct err_text *text);
/* Returns the highest number of files that this process and its children may open. */
int64_t host_open_files_max(void);

/* Fills in the facts that the file system has about dir->path. Strings are in `arena`. */
void host_survey_dir(struct env_fs *fs, struct arena *arena, struct dir_facts *dir);
struct host_volume {
    uint64_t id;
    int64_t free_bytes;
    bool is_in_memory;
};
/* Describes the file system of an existing directory. Returns false if it cannot be read. */
bool host_describe_volume(const char *path, struct host_volume *out);
/* Creates the directory if necessary, and gives it to access.owner. Its contents stay as they are.
 */
enum err host_claim_dir(const char *path, struct file_access access, struct err_text *text);

struct host_command {
    const char *const *arguments;   /* They end with NULL. The first is searched in PATH. */
    const struct file_access *user; /* NULL for this process's user */
    const char *input; /* The contents of /dev/stdin, which other users cannot read; or NULL. */
};
/* Runs a program without the variables that override a node's settings, and appends what it prints
 * to `output`, NUL-terminated and without the last newline. Returns true if it exits with 0. */
bool host_run(struct host_command command, struct bytes *output);
