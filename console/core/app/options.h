/* Command-line options. One table drives the parser, --help and the manual page. */
#pragma once

#include "console/base/print_error.h"
#include "console/client/config/cluster_context.h"
#include "console/core/text/command.h"
#include "console/core/ui/ui.h"
#include "console/features/provision/cluster_layout.h"

enum output_format { FORMAT_TABLE, FORMAT_JSON, FORMAT_CSV, FORMAT_RAW };

enum { OPTIONS_MAX_WORDS = COMMANDS_MAX_WORDS - 1, OPTIONS_MAX_CONFIRM = 2 };

/* "barnabas help options" lists the general options. */
#define OPTIONS_HELP_PAGE "options"

/* The options of "topic consume", "topic produce" and "topic copy". Strings are NULL unless given.
 */
struct record_options {
    const char *from;
    const char *to;
    const char *partition;
    const char *key;
    const char *key_separator;
    const char *value;
    const char *jq;
    const char *headers[QUERY_MAX_TERMS];
    int header_count;
    const char *texts[QUERY_MAX_TERMS];
    int text_count;
    const char *input_format;
    const char *key_schema;
    const char *value_schema;
    const char *to_context;
    const char *resume;
    const char *partitioner;
    const char *group; /* --as-group */
    int64_t rate;      /* Records or bytes per second; 0 for no limit. */
    bool rate_is_bytes;
    bool keep_partitions;
    bool new_timestamps;
    bool no_decode;
    bool no_validate;
    bool has_protobuf_option; /* On the command line, rather than in console.ini. */
    bool read_only;           /* --read-only itself, which also applies to --to-context. */
    int64_t limit;            /* 0 for no limit. */
    int64_t idle_timeout_ms;  /* 0 for no limit. */
    bool follow;
    bool committed;
    bool uncommitted;
    bool tombstone;
    bool tail; /* The command is "topic tail". */
};

/* The options of the list commands. Strings are NULL unless given. */
struct list_options {
    const char *filter;
    const char *sort;
    const char *columns;
    bool watches;
};

struct options {
    /* The command to run. With `help`, it is NULL if words[0] is a noun or
     * OPTIONS_HELP_PAGE. */
    const struct command *command;
    /* The arguments after the command's name; unused entries are "". */
    const char *words[OPTIONS_MAX_WORDS];
    int word_count;
    /* The options of "topic create". The parser merges them into `words`. */
    struct {
        const char *partitions;
        const char *replicas;
        const char *configs[OPTIONS_MAX_WORDS];
        int config_count;
    } new_topic;
    struct record_options records;
    struct list_options list;
    /* The options of "cluster init". Its --config is in new_topic. */
    struct {
        struct layout_request layout;
        const char *certificates;
        const char *recovered_from; /* --recover */
        const char *context_name;
        bool renews;
    } init;
    const char *out_dir; /* --out, or NULL. */
    char **argv;         /* The shell's command line. */
    int argc;
    /* options_parse(), for a command that runs other commands. */
    enum err (*parse)(int argc, char **argv, struct options *out, struct err_text *text);
    bool wants_new_password;
    bool reuses_password;
    const char *new_password_file; /* May be NULL. */
    struct {
        const char *command; /* --exec, or NULL. */
        int64_t timeout_ms;  /* --node-timeout, or 0. */
        bool allows_outage;
    } restart;
    /* The options of "mirror run" and "mirror promote". Each is NULL unless given. */
    struct {
        const char *source;
        const char *source_config;
        const char *excluded;
    } mirror;
    bool dry_run;
    bool prints_kafka_command;
    const char *measure;     /* --by, or NULL. */
    const char *dead_letter; /* --dead-letter, or NULL. */
    bool prune;
    const char *prefix;   /* --prefix, or NULL. */
    const char *sections; /* --only, or NULL. */
    struct action_copy_options copy;
    struct restore_options restore;
    const char *plan_path;     /* --save-plan, or NULL. */
    const char *rollback_path; /* --save-rollback, or NULL. */
    struct target target;
    const char *confirm[OPTIONS_MAX_CONFIRM]; /* Values of --confirm; unused entries are NULL. */
    bool details;                             /* A view also prints the details of its objects. */
    bool check;                               /* The command's `is_check`. */
    int32_t check_broker;    /* The subject of "broker check", or MODEL_NO_BROKER. */
    const char *check_group; /* The subject of "group check", or NULL. */
    const char *brokers;     /* --broker, or NULL. */
    const char *topic;       /* --topic, or NULL. */
    const char *group;       /* --group, or NULL. */
    const char *user;        /* --user, or NULL. */
    const char *rack;        /* --rack, or NULL. */
    bool prints_commands;    /* --commands */
    int64_t sample_ms;       /* --sample: the longest time to observe groups. */
    bool has_default_sample;
    /* --replay: the path of a recording, or "last" for the newest. NULL if not given. */
    const char *replay;
    bool no_recording; /* --no-recording: do not save poll results to disk for later playback. */
    bool redact;       /* --redact: hash topic, group, host and client names in the recording. */
    bool wait_healthy; /* --wait */
    bool counts_applications; /* --applications */
    enum view_id view;        /* The command's view, if it has one. */
    enum output_format format;
    int64_t timeout_ms;
    bool has_timeout; /* --timeout was given. */
    int64_t interval_ms;
    /* Set by --theme and --no-mouse, and completed from console.ini by options_load_display. */
    struct ui_display display;
    bool theme_is_set;
    bool mouse_is_set;
    bool version;
    bool help;
    bool man; /* Print the help as a manual page. */
};

/* Parses the command line. Strings in `out` point into `argv`. On failure, returns ERR_INVALID with
 * a message that names the offending argument; out->check and the connection options are set even
 * then. */
enum err options_parse(int argc, char **argv, struct options *out, struct err_text *text);

/* Like options_parse(), for a command typed at the prompt. */
enum err options_parse_prompt(const struct command_call *call, struct options *out,
                              struct err_text *text);

/* Functions for a command's `prepare`. */
/* Rewrites the options of "topic create" as the positional arguments that the prompt also uses. */
enum err options_merge_new_topic(struct options *o, struct err_text *text);
/* Rewrites --prune as a second argument, which is the prefix and may be empty. */
enum err options_merge_prune(struct options *o, struct err_text *text);
/* Rewrites --by as the only argument. */
enum err options_merge_measure(struct options *o, struct err_text *text);
/* Rewrites --dead-letter as the fourth argument. */
enum err options_merge_dead_letter(struct options *o, struct err_text *text);
/* Treats the command's argument as the value of --replay. */
enum err options_take_replay_argument(struct options *o, struct err_text *text);
enum err options_require_dry_run_for_csv(struct options *o, struct err_text *text);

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

/* Reads the display settings that no option has set from console.ini. Returns ERR_INVALID, with the
 * line in `text`, if one has an unknown value. */
enum err options_load_display(struct options *o, struct err_text *text);

/* A command-line option. It is handled in one of three ways: by its `parse`
 * function, as the client connection setting named in `setting`, or by storing its value at
 * `field_offset` in struct options (a string, or a bool for a flag). */
struct option_row {
    const char *name;
    char letter;       /* The short option, or 0. */
    const char *value; /* Placeholder for the value, in brackets if optional. NULL for a flag. */
    const char *help;
    /* Returns NULL if the value is valid, otherwise a description of the expected value. */
    const char *(*parse)(struct options *o, const char *value);
    /* The client setting (see client_config.h) that this option sets, or NULL. The setting's
     * documentation is used as the option's help text. */
    const char *setting;
    size_t field_offset;
    bool is_general; /* Every command accepts it. Any other option is listed in a command's row. */
    bool at_prompt;  /* It also works at the `:` prompt. */
};

/* Returns all options. The last row's name is NULL. */
const struct option_row *options_table(void);
/* Returns true if `command` accepts the option. */
bool option_applies(const struct option_row *row, const struct command *command);
bool options_format_applies(enum output_format format, const struct command *c);

#define PRINT_ERROR(...) print_error_line(__VA_ARGS__)
