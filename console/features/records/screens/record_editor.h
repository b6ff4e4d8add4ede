/* Lets the operator write a record in $VISUAL or $EDITOR, and then opens its preview.
 *
 * Happy path: the record goes into a private temporary file, as the JSON of `topic consume`, a
 * separator and the value. The editor has the terminal while the event loop keeps running, so polls
 * and changes continue. The saved record is encoded, and the file is removed.
 *
 * Failure modes: an invalid record returns to the editor, with the error on top. An unchanged file
 * or a failed editor cancels. */
#pragma once

struct object;
struct ui;

/* The menu's rows point at these. Without an editor, the first opens the prompt instead. */
void record_editor_edit_new(struct ui *ui, const struct object *o);
void record_editor_edit_copy(struct ui *ui, const struct object *o);
