/* Lets the operator write a record in $VISUAL or $EDITOR, and then opens its preview.
 *
 * Happy path: the record goes into a private temporary file, as the JSON of `topic consume`, a
 * separator and the value. The editor has the terminal while the event loop keeps running, so polls
 * and changes continue. The saved record is encoded, and the file is removed.
 *
 * Failure modes: an invalid record returns to the editor, with the error on top. An unchanged file
 * or a failed editor cancels. */
#pragma once

#include "common/base/prelude.h"

struct message;
struct terminal_job;

/* Returns the editor's shell command, or NULL if none is set. */
const char *record_editor_command(void);
/* Returns the job that edits a copy of `m`. It ends with the preview, or with a message. */
struct terminal_job *record_editor_new(const char *topic, const struct message *m);
