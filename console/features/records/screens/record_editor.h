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

struct record_editor;
struct record_session;

enum { RECORD_EDITOR_POLL_MS = 20 };

/* Returns the editor's shell command, or NULL if none is set. */
const char *record_editor_command(void);
/* Prepares to edit s->ui->editing. The caller must leave the terminal alone until it frees the
 * result. */
struct record_editor *record_editor_new(const struct record_session *s);
/* Returns true once the UI has the preview or a message. Until then, call it again after
 * RECORD_EDITOR_POLL_MS. */
bool record_editor_poll(struct record_editor *e);
/* Handles Ctrl+C: cancels at the next poll, unless the editor runs and so handles it. */
void record_editor_interrupt(struct record_editor *e);
/* Sends SIGTERM to an editor that still runs. Accepts NULL. */
void record_editor_free(struct record_editor *e);
