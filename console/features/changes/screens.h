/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

struct command_call;

extern const struct view_ops view_changes, view_change;
extern const struct object_kind object_change;

/* Refills a view of changes from the change journal. The view owns the result. */
const struct change_list *changes_read(struct view *v);
extern const struct screen_task changes_task;
/* `change list` and `change describe` at the prompt. */
void changes_open_list(struct ui *ui, const struct command_call *call);
void changes_open_one(struct ui *ui, const struct command_call *call);
