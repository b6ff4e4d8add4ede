/* The keys and prompt commands that read, search and produce records. */
#pragma once

#include "console/features/records/screens/record_view.h"

/* The menu's rows point at these. */
const char *record_commands_find_obstacle(const struct object *o);
void record_commands_cancel(struct ui *ui, const struct object *o);
void record_commands_switch_format(struct ui *ui, const struct object *o);

/* Asks the operator to confirm producing a copy of `m`. */
void record_commands_preview(struct ui *ui, const char *topic, const struct message *m);
/* Returns the command for the list's columns or, at first, for the selected record's fields. */
const char *record_commands_format_columns(struct arena *arena, const struct object *o);

/* The command table points at these. They report errors on the message line. */
void record_commands_tail(struct ui *ui, const struct command_call *call);
void record_commands_show_schema(struct ui *ui, const struct command_call *call);
void record_commands_choose_columns(struct ui *ui, const struct command_call *call);
void record_commands_seek(struct ui *ui, const struct command_call *call);
void record_commands_search(struct ui *ui, const struct command_call *call);
void record_commands_produce(struct ui *ui, const struct command_call *call);
void record_commands_republish(struct ui *ui, const struct command_call *call);

/* Opens the records that "topic consume" would print. */
void record_commands_consume(struct ui *ui, const struct command_call *call);
