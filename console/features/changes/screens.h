/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

struct command_call;

extern const struct view_ops view_changes, view_change;
extern const struct object_kind object_change;

/* Refills a view of changes from the change journal. The view owns the result. */
const struct change_list *changes_read(struct view *v);
extern const struct screen_task changes_task;

/* The commands at the prompt. Without an id, they take the selected change, or else the last. */
void change_dialogs_list(struct ui *ui, const struct command_call *call);
void change_dialogs_describe(struct ui *ui, const struct command_call *call);
void change_dialogs_preview(struct ui *ui, const struct command_call *call);
/* Shows the progress of the running change, if the command means that one. */
void change_dialogs_continue(struct ui *ui, const struct command_call *call);
void change_dialogs_forget(struct ui *ui, const struct command_call *call);
bool change_dialogs_handle_key(struct ui *ui, int key);
