/* Command-line options. One table drives the parser, --help and the manual page. */
#ifndef CONSOLE_APP_OPTIONS_H
#define CONSOLE_APP_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "common/base/buf.h"
#include "common/base/err.h"
#include "console/cluster/config/cluster_context.h"
#include "console/model/command_table.h"
#include "console/ui/views/view.h"

enum output_format { FORMAT_TABLE, FORMAT_JSON, FORMAT_CSV };

enum { OPTIONS_MAX_WORDS = COMMANDS_MAX_WORDS - 1, OPTIONS_MAX_CONFIRM = 2 };

struct options {
    enum command_id command;
    const char *name; /* The first word of the command. */
    /* Arguments of the command or view; unused entries are "". */
    const char *words[OPTIONS_MAX_WORDS];
    int word_count;
    bool dry_run;
    struct target target;
    const char *confirm[OPTIONS_MAX_CONFIRM]; /* Values of --confirm; unused entries are NULL. */
    bool once;
    bool check;
    const char *replay; /* A recording's path or "last"; NULL to use a live cluster. */
    const char *mock;   /* Path of a mock cluster description, or NULL. */
    const char *script; /* Path of a key script, or NULL to use the terminal. */
    bool no_history;    /* Do not record snapshots. */
    bool redact;        /* Hash the names in recordings. */
    bool wait_healthy;  /* Implies `check`. */
    enum view_id view;  /* The view that --once prints. */
    enum output_format format;
    int64_t timeout_ms;
    int64_t interval_ms;
    bool version;
    bool help;
    bool man; /* Print the help as a manual page. */
};

/* Parses the command line. Strings in `out` point into `argv`. On failure, returns ERR_INVALID with
 * a message that names the offending argument. */
enum err options_parse(int argc, char **argv, struct options *out, struct err_text *text);
void options_help(FILE *to);
/* Appends the barnabas(1) manual page in roff format. */
void options_man(struct bytes *to);

#endif
