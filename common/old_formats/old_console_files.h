/* Converts the JSON files that earlier consoles wrote. Each function changes a parsed document in
 * place, and accepts any JSON value or NULL: the caller's decoder rejects a damaged file. */
#pragma once

struct json_t;

/* One file can have lines of several releases, because an undo appends to it. */
void old_console_files_convert_journal_line(struct json_t *line);
void old_console_files_convert_copy_state(struct json_t *state);
/* The result still describes the credentials that the cluster's hosts have. Those of a cluster that
 * 0.11.0 created lack a revocation list and a password for the metrics until a rotation. */
void old_console_files_convert_cluster_layout(struct json_t *layout);
