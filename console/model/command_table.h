/* The commands that can be typed at the console's `:` prompt or passed on the command line. This
 * table drives parsing, Tab completion, the help screen, --help and the manual page. */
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
    COMMAND_LEAD,
    COMMAND_RESOURCE, /* The topic, config, group and unregister commands. */
    COMMAND_SECURITY, /* The user, acl and quota commands that make changes. */
    COMMAND_ABORT,
    COMMAND_UNCLEAN,
    COMMAND_THROTTLE,
    COMMAND_MOVE_DIR,
    COMMAND_EMPTY_DIR,
    COMMAND_CORDON,
    COMMAND_UNCORDON,
    COMMAND_SKIP_DAMAGE,
    COMMAND_REBALANCE, /* The drain, spread and balance commands. */
    COMMAND_PLANS,     /* This and the following commands are not actions. */
    COMMAND_SHOW,      /* Prints a view, as --once does. */
    COMMAND_COMPLETION,
    COMMAND_MIGRATION_CHECK,
    COMMAND_TOPIC_CONSUME,
    COMMAND_TOPIC_PRODUCE,
    COMMAND_MUTE,
    COMMAND_UNMUTE,
    COMMAND_MESSAGES,
    COMMAND_SEARCH,
    COMMAND_PRODUCE,
    COMMAND_REPUBLISH,
    COMMAND_CONFIRM,
    COMMAND_FROM,
    COMMAND_OPEN, /* Opens a topic, broker or group by name. */
    COMMAND_AT,
    COMMAND_WRITE,
    COMMAND_URP,
    COMMAND_INTERNAL,
    COMMAND_INTERVAL,
    COMMAND_SORT,
    COMMAND_THEME,
    COMMAND_MOUSE,
    COMMAND_PAUSE,
    COMMAND_REFRESH,
    COMMAND_CONTEXTS,
    COMMAND_HELP,
    COMMAND_QUIT
};

enum command_where { COMMAND_ANYWHERE, COMMAND_SHELL_ONLY, COMMAND_PROMPT_ONLY };

struct command {
    /* The command name (one or two words). It ends with a space if the command takes arguments. */
    const char *name;
    enum command_id id;
    /* The minimum number of arguments. A subcommand, such as "create" in "topic create", counts as
     * one. */
    int min_args;
    int max_args;
    const char *synopsis; /* Argument synopsis; optional arguments are in brackets. */
    const char *help;
    /* Help text that says which name must be passed to --confirm. NULL unless the command is
     * destructive. */
    const char *confirm;
    const char *example; /* Example arguments for the command's help, or NULL. */
    const char *view;    /* The name of the view that a COMMAND_SHOW command prints. */
    enum command_where where;
};

enum { COMMANDS_MAX_WORDS = 24 }; /* Maximum words in a command, including its name. */

const struct command *commands_table(int *count);
/* These report whether a command is available at the `:` prompt and in the shell, respectively. */
bool commands_in_prompt(const struct command *c);
bool commands_in_shell(const struct command *c);
/* Returns true if the command starts, resumes or dismisses a change that has a preview. */
bool commands_is_action(const struct command *c);
/* Returns true if `word` is the first word of the command's name. */
bool commands_starts_with(const struct command *c, const char *word);
/* Finds a command by its first two words; `next` is "" if there is only one. Returns NULL if none
 * matches. */
const struct command *commands_find(const char *word, const char *next);
/* Writes the usage message of the matching command to `text`. If `next` matches no subcommand,
 * lists all commands that start with `word`. Returns false if there are none. */
bool commands_usage(const char *word, const char *next, struct err_text *text);

#endif
