/* Parses a command line into the options that all features share, and the command's own struct
 * (console/core/text/parameter.h). */
#pragma once

#include "console/base/print_error.h"
#include "console/client/config/cluster_context.h"
#include "console/core/text/command.h"
#include "console/core/ui/ui.h"

enum output_format { FORMAT_TABLE, FORMAT_JSON, FORMAT_CSV, FORMAT_RAW };

enum { OPTIONS_MAX_WORDS = COMMANDS_MAX_WORDS - 1, OPTIONS_MAX_CONFIRM = 2 };

/* "barnabas help options" lists the general options. */
#define OPTIONS_HELP_PAGE "options"

/* The options of the list commands. Strings are NULL unless given. */
struct list_options {
    const char *filter;
    const char *sort;
    const char *columns;
    bool watches;
    bool has_details; /* The view also prints the details of its objects. */
};

struct options {
    /* The command to run. With `help`, it is NULL if words[0] is a noun or
     * OPTIONS_HELP_PAGE. */
    const struct command *command;
    /* The arguments after the command's name; unused entries are "". */
    const char *words[OPTIONS_MAX_WORDS];
    int word_count;
    void *own;   /* The struct that the command's parameters fill, or NULL if it has none. */
    char **argv; /* The shell's command line. */
    int argc;
    struct target target;
    enum output_format format;
    struct list_options list;
    int64_t timeout_ms;
    bool has_timeout;  /* --timeout was given. */
    int64_t sample_ms; /* --sample: the longest time to observe groups. */
    bool has_default_sample;
    int64_t interval_ms;
    /* --replay: the path of a recording, or "last" for the newest. NULL if not given. */
    const char *replay;
    bool no_recording; /* --no-recording: do not save poll results to disk for later playback. */

    bool dry_run;
    bool prints_kafka_command;
    const char *confirm[OPTIONS_MAX_CONFIRM]; /* Values of --confirm; unused entries are NULL. */
    struct action_copy_options copy;
    const char *plan_path;         /* --save-plan, or NULL. */
    const char *rollback_path;     /* --save-rollback, or NULL. */
    const char *new_password_file; /* For an action that needs a password; may be NULL. */

    bool version;
    bool help;
    enum help_page { HELP_USAGE, HELP_MAN, HELP_JSON, HELP_ALERTS } help_page;
};

/* Parses the command line. Strings in `out` point into `argv` or `arena`. On failure, returns
 * ERR_INVALID with a message that names the offending argument; out->command, if there is one, and
 * the connection options are set even then. */
enum err options_parse(int argc, char **argv, struct arena *arena, struct options *out,
                       struct err_text *text);

/* Like options_parse(), for a command typed at the prompt. */
enum err options_parse_prompt(const struct command_call *call, struct arena *arena,
                              struct options *out, struct err_text *text);

/* Returns true if the exit status is a verdict; see command.is_check. */
static inline bool options_is_check(const struct options *o)
{
    return o->command != NULL && o->command->is_check;
}

/* Returns true if the command takes the options of struct list_options. A verb that starts with
 * "list" implies them if the command has a view. */
static inline bool options_is_list(const struct command *c)
{
    return (command_view(c) != NULL && strstr(c->name, " list") != NULL) ||
           command_list_contains(c->options, "filter");
}

/* Returns how long a stage of a poll waits for a slow broker in a shell command. */
static inline int64_t options_stage_ms(const struct options *o)
{
    /* A poll has up to four slow stages. One slow broker must not use up the whole timeout, or the
     * other brokers' data would be lost too. */
    return o->timeout_ms / 4;
}

/* The options that are stored in struct options. */
extern const struct parameter options_general[];
extern const char *const options_format_names[FORMAT_RAW + 1];

/* Returns true if `command` accepts the option. */
bool option_applies(const struct parameter *row, const struct command *command);
bool options_format_applies(enum output_format format, const struct command *c);

#define PRINT_ERROR(...) print_error_line(__VA_ARGS__)
