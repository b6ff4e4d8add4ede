/* The commands that mute, unmute, and add or delete notes. Each command's name says what to edit.
 */
#pragma once

#include "console/core/app/interactive/screen_tasks.h"
#include "console/core/app/options.h"

int note_commands_run(const struct options *o);
/* Leaves the edit to the task. */
void note_commands_prompt(struct ui *ui, const struct command_call *call);
extern const struct screen_task note_commands_task;
