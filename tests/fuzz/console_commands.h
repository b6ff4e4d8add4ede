/* Runs the console's shell commands in the process, on the objects of fuzz_console_responses. Set
 * FUZZ_TRACE=1 to see their output. */
#pragma once

#include <stddef.h>

#include "common/wire/message_keys.h"

struct console_command {
    const char *line;
    enum wire_key key; /* Without edits, the command must get as far as this request. */
    /* NULL, or how the responses must differ from the usual ones for that: words such as
     * "Api.array.field=VALUE". The value of an array is its greatest length. */
    const char *conditions;
};

extern const struct console_command console_commands[];
extern const size_t console_commands_count;

/* Runs a command with an empty change journal. The simulated environment must have been started. */
void console_commands_run(size_t number);
/* Acts as Ctrl+C does on the running command. */
void console_commands_interrupt(void);
