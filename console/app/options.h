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
    /* --replay: the path of recorded cluster history, or "last" for the newest. NULL if not
     * given. */
    const char *replay;
    const char *mock; /* Path of a mock cluster description, or NULL. */
    /* Path of a script of key presses (--script), or NULL to read from the terminal. */
    const char *script;
    bool no_history; /* --no-history: do not save poll results to disk for later playback. */
    bool redact;     /* --redact: hash topic, group, host and client names in the saved history. */
    /* --wait-healthy: wait for the cluster to become healthy. Also sets `check`. */
    bool wait_healthy;
    enum view_id view; /* The view that --once prints. */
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
