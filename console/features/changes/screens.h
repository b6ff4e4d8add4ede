/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

struct cluster_changes;
struct command_call;

extern const struct view_ops view_changes, view_change;
extern const struct object_kind object_change;

#define CHANGES_NOT_STORED "this cluster stores no changes, so colleagues do not see these"

/* Refills a view of changes from the change journal and from `cluster`, which may be NULL. The view
 * owns the result. */
const struct change_list *changes_read(struct view *v, struct cluster_changes *cluster);
extern const struct screen_task changes_task;

/* The commands at the prompt. Without an id, they take the selected change, or else the last. */
void change_dialogs_list(struct ui *ui, const struct command_call *call);
void change_dialogs_describe(struct ui *ui, const struct command_call *call);
void change_dialogs_preview(struct ui *ui, const struct command_call *call);
/* Shows the progress of the running change, if the command means that one. */
void change_dialogs_continue(struct ui *ui, const struct command_call *call);
void change_dialogs_forget(struct ui *ui, const struct command_call *call);
/* Returns the remote change whose plan a command is waiting for, or NULL. */
const char *change_dialogs_awaited(struct ui *ui);
/* Runs that command, or drops it if `error` is not empty. */
void change_dialogs_end_wait(struct ui *ui, const char *error);
bool change_dialogs_handle_key(struct ui *ui, int key);
