/* commands: one table of what can be typed, after `:` on the screens and behind barnabas in a
 * shell: from it both are read, and Tab, `?`, --help and the manual are made. */
#ifndef CONSOLE_MODEL_COMMAND_TABLE_H
#define CONSOLE_MODEL_COMMAND_TABLE_H

#include <stdbool.h>

#include "common/base/err.h"

enum command_id {
    COMMAND_NONE,
    COMMAND_ELECT,
    COMMAND_REASSIGN,
    COMMAND_RESET,
    COMMAND_EVACUATE,
    COMMAND_RESTORE,
    COMMAND_UNDO,
    COMMAND_RESUME,
    COMMAND_FORGET,
    COMMAND_PLANS,
    COMMAND_LEAD,
    COMMAND_OBJECT, /* topic, config, group, unregister */
    COMMAND_UNCLEAN,
    COMMAND_THROTTLE,
    COMMAND_PLACE,    /* drain, spread, balance */
    COMMAND_MESSAGES, /* from here on they are of the screens */
    COMMAND_FROM,
    COMMAND_OPEN, /* topic, broker, group: what they are called */
    COMMAND_AT,
    COMMAND_WRITE,
    COMMAND_URP,
    COMMAND_INTERNAL,
    COMMAND_INTERVAL,
    COMMAND_PAUSE,
    COMMAND_REFRESH,
    COMMAND_CONTEXTS,
    COMMAND_HELP,
    COMMAND_QUIT
};

struct command {
    const char *name; /* a word or two; a blank ends it where more may follow */
    enum command_id id;
    int least; /* words after the first */
    int most;
    const char *words; /* what they are; in [] what may be left out */
    const char *help;
    const char *confirm; /* what a shell has to type in advance; NULL: nothing */
};

enum { COMMANDS_MAX_WORDS = 13 }; /* of any of them, the first one too */

const struct command *commands_table(int *count);
/* It can be typed after `:`, or in a shell. */
bool commands_on_screens(const struct command *c);
bool commands_in_shell(const struct command *c);
/* NULL: there is none. `next` is the word after it, or "": "topic" alone is no command. */
const struct command *commands_find(const char *word, const char *next);
/* "say: topic create NAME PARTITIONS [REPLICAS]"; with `next` of none of them, all that begin with
 * the word. False: none does. */
bool commands_usage(const char *word, const char *next, struct err_text *text);

#endif
