/* The grammar of commands, "NOUN VERB ARGUMENTS", which the shell and the `:` prompt share.
 *
 * This file defines the rows and the lookups. Each feature has its rows in its feature.c, and
 * console/core/app/command_table.h merges them.
 * console/core/position.h gives their order in the help. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/text/parameter.h"

struct action_ops;
struct command_call;
struct options;
struct ui;
struct view_ops;
struct view_section;
struct view_target;

enum { COMMANDS_MAX_WORDS = 24 }; /* The most words in a command, including its name. */

enum command_where { COMMAND_IN_SHELL = 1, COMMAND_AT_PROMPT = 2 };

/* What a command needs from the cluster. */
enum command_access {
    COMMAND_READS,
    COMMAND_WRITES,    /* Implied by `action`. */
    COMMAND_LOCAL,     /* It reads only local files, so no password is asked for. */
    COMMAND_STANDALONE /* It does not read console.ini either, and takes no general option. */
};

/* The exit statuses of a command that has `is_check`. */
enum { CHECK_OK = 0, CHECK_WARNING = 1, CHECK_CRITICAL = 2, CHECK_UNKNOWN = 3 };

struct command {
    /* "NOUN VERB", or one word. "NOUN VERB --OPTION" is a *form* of that command, which the option
     * selects wherever it stands among the arguments. */
    const char *name;
    /* The arguments, from which their allowed number follows: "[X]" is optional and "..." repeats.
     * Placeholders such as TOPIC select the candidates of Tab completion. If it is NULL, it follows
     * from the `arguments` of the command's action, and from its parameters. */
    const char *synopsis;
    const char *help;
    bool option_has_value; /* The value of the form's option is the last word of `synopsis`. */

    /* What the command does. `action` and `view` work both in the shell and at the prompt, unless
     * `run` (for the shell) or `prompt` replaces them. */
    const struct action_ops *action;
    /* These replace `action`, `synopsis` and `help` if the first argument is @FILE; they may be
     * NULL. */
    const struct action_ops *file_action;
    const char *file_synopsis;
    const char *file_help;
    const struct view_ops *view;
    const struct view_section *section; /* The rows of `view` that it shows, or NULL for all. */
    const struct view_target *target;   /* What else limits `view`, or NULL. Its `ops` is unused. */
    /* Limits the printed view by the command's options, or returns false and sets `text`. */
    bool (*limit_view)(const struct options *o, int64_t now_ms, struct view_target *to,
                       struct err_text *text);
    int (*run)(const struct options *o); /* Returns the exit status. */
    void (*prompt)(struct ui *ui, const struct command_call *call);
    const struct view_ops *prompt_view; /* The view that `prompt` opens, if `view` is NULL. */
    bool opens_console;                 /* In the shell, it starts the interactive console. */

    /* Its own options and arguments, whose values are then in options.own. May be NULL. Those of
     * an action are in its kind instead. */
    const struct parameter *parameters;
    /* A table of options that several commands share, and `options` selects from. May be NULL. */
    const struct parameter *shared_parameters;
    /* The names of its other options, separated by spaces, besides the general ones. An action
     * also accepts --dry-run, --confirm and --kafka-command, and a view --replay. */
    const char *options;
    const char *formats; /* Values of --format besides table and json. A view also has csv. */
    /* Checks that the options go together, and sets those whose default depends on others. May be
     * NULL. */
    enum err (*prepare)(struct options *o, struct err_text *text);
    enum command_access access;
    bool is_check; /* Exit status 2 means "critical", so invalid arguments exit with 3. */
    bool has_secrets; /* Its arguments may be secret, so the prompt's history omits it. */

    const char *confirm; /* For the help: the name that --confirm must repeat, or NULL. */
    const char *common;  /* For the few commands on the first page of the help, their line there. */
    const char *example; /* Example arguments, or NULL. */
    int position;        /* Among the commands of its noun. The most used come first. */
};

/* Parts of command.options that several features use. */
#define COMMAND_SAVE_OPTIONS  "save-plan save-rollback"
#define COMMAND_MOVE_OPTIONS  COMMAND_SAVE_OPTIONS " throttle"

struct command_noun {
    const char *name;
    const char *summary;
    const char *page_verb; /* It opens an object's page at the prompt. NULL means "describe". */
    /* Its commands ask for passwords. The prompt's history omits a rejected one with several
     * arguments, because a password may be among them. */
    bool takes_passwords;
    int position;
};

/* A short name of a command or of a form. */
struct command_alias {
    const char *name;
    const char *command;
    int position;
};

/* The rows of all features, in order. The forms of a command follow it. Each array ends with a row
 * whose name is NULL. */
struct grammar {
    const struct command *commands;
    const struct command_noun *nouns;
    const struct command_alias *aliases; /* Short forms: one word, which is not a noun. */
    const struct parameter *options;     /* Of all commands; each name occurs once. */
    /* Runs an action that was typed at the prompt. The UI cannot parse its options. */
    void (*run_action)(struct ui *ui, const struct command_call *call);
};

/* A command with its arguments. It borrows the strings from which it was resolved. */
struct command_call {
    const struct command *command;
    /* The arguments, without the command's name and the option of its form. */
    const char *words[COMMANDS_MAX_WORDS];
    int count;
    const char *text;    /* At the prompt, what was typed after the name. */
    int name_word_count; /* The number of words that the name took. */
};

/* Finds the command or short form that `words` starts with, wherever it is available.
 * Returns false if there is none. The number of arguments is not checked. */
bool command_resolve_name(const struct grammar *g, const char *const words[], int count,
                          struct command_call *out);
/* Like command_resolve_name(), for words that include options. The first of them that selects a
 * form is applied. */
bool command_resolve(const struct grammar *g, const char *const words[], int count,
                     struct command_call *out);
/* Returns the form of `c` that `option` selects, such as --members or --partitions=6, or NULL. */
const struct command *command_find_form(const struct command *c, const char *option);
/* words[*at] selects `form`. Returns the option's value or NULL, and moves *at to its last word. */
const char *command_take_form_value(const struct command *form, const char *const words[],
                                    int count, int *at);
/* Returns the form after `c`, which must be a row of the table and not a copy, or NULL. */
const struct command *command_next_form(const struct command *c);
/* Returns the option that selects `c`, such as "--members", or NULL if `c` is not a form. */
const char *command_form_option(const struct command *c);
/* These return NULL if there is no such name. They ignore aliases. */
const struct command *command_named(const struct grammar *g, const char *name);
const struct command_noun *command_noun_named(const struct grammar *g, const char *name);

/* Returns the row as it applies to these arguments, which may start with @FILE. */
struct command command_for_arguments(const struct command *c, const char *const words[], int count);
bool command_is_available(const struct command *c, enum command_where where);
bool command_is_action(const struct command *c);
/* Returns true if the command's selection consists of partitions, and not of topics or groups. */
bool command_selects_partitions(const struct command *c);
/* Returns the view that the command opens at the prompt, or NULL. */
const struct view_ops *command_view(const struct command *c);
/* Returns the command's verb if its noun is `noun` and it is not a form, otherwise NULL. */
const char *command_verb(const struct command *c, const char *noun);
/* Returns true if `word` is in `list`, which is separated by spaces and may be NULL. */
bool command_list_contains(const char *list, const char *word);

/* Returns true if `word` is an option, and not an argument such as the negative number -20. */
bool command_word_is_option(const char *word);

/* Formats the name and the synopsis, and returns `out`. */
char *command_usage(const struct command *c, char out[TEXT_MAX]);
/* Appends "; other forms: --members, --tasks" to `out` if the command has any. */
void command_append_forms(const struct command *c, enum command_where where, char out[TEXT_MAX]);
/* Appends "; short form: A or B" to `out` if the command has aliases. */
void command_append_aliases(const struct grammar *g, const struct command *c, char out[TEXT_MAX]);
/* Writes "usage: ..." to `text`. Returns true if the synopsis allows `count` arguments. */
bool command_check_count(const struct command *c, int count, struct err_text *text);
/* Parses a BROKER argument. Returns false and sets `text` if it is not a broker id. */
bool command_parse_broker(const char *word, int32_t *out, struct err_text *text);
/* Returns the number of typing mistakes that turn `name` into `typed`, or -1 if they differ too
 * much. An abbreviation counts as one mistake, and a negation such as "unpause" is no mistake. */
int command_typo_count(const char *typed, const char *name);
