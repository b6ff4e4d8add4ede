/* The keys and prompt commands that read, search and produce records. */
#ifndef CONSOLE_UI_RECORD_COMMANDS_H
#define CONSOLE_UI_RECORD_COMMANDS_H

#include "console/ui/ui.h"

/* Returns false if the key should have its usual effect instead. */
bool record_commands_handle_key(struct ui *ui, int key);

/* Resolves TOPIC or TOPIC-PARTITION; a topic with exactly that name takes precedence. Returns false
 * after showing a message if there is neither. */
bool record_commands_resolve_name(struct ui *ui, const char *name, char topic[ACTION_TOPIC_BYTES],
                                  int32_t *partition);
/* Opens the records that match `query`, and takes over its memory. */
void record_commands_open_query(struct ui *ui, struct query *query);

/* The command table points at these. They report errors on the message line. */
void record_commands_tail(struct ui *ui, const struct command_call *call);
void record_commands_seek(struct ui *ui, const struct command_call *call);
void record_commands_search(struct ui *ui, const struct command_call *call);
void record_commands_produce(struct ui *ui, const struct command_call *call);
void record_commands_republish(struct ui *ui, const struct command_call *call);
void record_commands_confirm(struct ui *ui, const struct command_call *call);

#endif
