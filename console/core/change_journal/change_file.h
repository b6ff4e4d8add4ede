/* File access for the change journal. */
#pragma once

#include <jansson.h>

#include "console/base/state_directory.h"
#include "console/core/engine/change_entry.h"

enum { CHANGE_FILES_MAX = 1000 };

enum change_id_type {
    CHANGE_ID_LOCAL,
    CHANGE_ID_DIRECT,
    CHANGE_ID_SHARED /* It ends in random letters, since colleagues make ids in the same second. */
};

/* With a limit on the lines, the text is untrusted, and is read only up to `planned`. */
struct change_file_limits {
    size_t line_bytes; /* 0 for none. */
    int64_t rows;
};

/* Writes the journal's directory to `out`. Fails if neither XDG_STATE_HOME nor HOME is usable. */
enum err change_file_root(char out[STATE_PATH_BYTES], struct err_text *text);
/* Creates root/plans and any missing parent directories. */
enum err change_file_create_dirs(const char *root, struct err_text *text);
/* Appends one JSON line and syncs the file. Takes ownership of `line`. */
enum err change_file_append(int fd, json_t *line, const char *path, struct err_text *text);
/* Like change_file_append(), but without the fsync. */
enum err change_file_append_unsynced(int fd, json_t *line, const char *path, struct err_text *text);
/* Creates and locks the journal file for a new entry, and stores its id in `id`. The id sorts after
 * all earlier ones. The newest CHANGE_FILES_MAX direct writes are kept, and as many others. */
enum err change_file_create(const char *root, enum change_id_type type,
                            char id[ACTION_ENTRY_ID_BYTES], int *fd, struct err_text *text);
/* Returns true if `id` is that of a direct write; see change_journal_begin_direct(). */
bool change_file_is_direct(const char *id);
/* Opens and locks an existing plan file. Returns ERR_BUSY if another process holds the lock. */
enum err change_file_reopen(const char *root, const char *id, int *fd, struct err_text *text);
bool change_file_is_locked(const char *root, const char *id);
/* Returns the size of a plan file, or -1 if it does not exist. */
int64_t change_file_bytes(const char *root, const char *id);
/* Lists all plan ids, newest first, and returns their count. */
int change_file_list(const char *root, struct arena *arena, char ***ids);
/* Parses a plan file. Returns ERR_NOT_FOUND, or ERR_CORRUPT if the plan is incomplete. */
enum err change_file_read(const char *root, const char *id, struct change_entry **out,
                          struct err_text *text);
/* Parses the text of a plan file. Returns NULL if the plan is incomplete or exceeds a limit. */
struct change_entry *change_file_parse(const char *text, struct change_file_limits limits);
/* Returns an entry without rows, from a first line alone. */
struct change_entry *change_file_parse_head(const json_t *head);
/* Reads the first `max_count` ids of the member `name`. */
struct action_brokers change_file_read_brokers(struct arena *a, const json_t *o, const char *name,
                                               size_t max_count);

/* Returns the line of one of the plan's rows. */
json_t *change_file_row(const struct action_plan *plan, const struct action_row *row);
/* Returns true if an undo may skip the rows of `a` that have failed. */
bool change_file_lists_failures(const struct action *a);
/* Returns the name that journal files use for a request type, such as "replicas" or "leader". */
const char *change_file_phase_name(enum action_phase phase);
json_t *change_file_number(int64_t n);
json_t *change_file_omissions(const struct action_omission *omissions, int count);
json_t *change_file_brokers(struct action_brokers b);
void change_file_set(json_t *o, const char *name, json_t *value);
/* Adds the members "group" and "log_dirs" to `o`, if the row has them. */
void change_file_set_group_and_dirs(json_t *o, const struct action_row *row);
