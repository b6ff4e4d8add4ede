/* options: the command line. One table feeds the parser, --help and the manual. */
#ifndef CONSOLE_APP_OPTIONS_H
#define CONSOLE_APP_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "common/base/buf.h"
#include "common/base/err.h"
#include "console/cluster/config/context.h"
#include "console/model/command_table.h"
#include "console/ui/views/view.h"

enum output_format { FORMAT_TABLE, FORMAT_JSON, FORMAT_CSV };

enum { OPTIONS_MAX_WORDS = COMMANDS_MAX_WORDS - 1, OPTIONS_MAX_CONFIRM = 2 };

struct options {
    enum command_id command;
    const char *name;                     /* of the command */
    const char *words[OPTIONS_MAX_WORDS]; /* of the command; "" where one was left out */
    int word_count;
    bool dry_run;
    struct target target;
    const char *confirm[OPTIONS_MAX_CONFIRM]; /* names that were typed in advance; NULL */
    bool once;
    bool check;
    const char *replay; /* a file, a folder or "last"; NULL: the cluster is asked. Borrowed */
    const char *mock;   /* a file that describes a cluster; NULL: a real one. Borrowed */
    const char *script; /* a file of keys; NULL: there is a terminal. Borrowed */
    bool no_history;    /* record nothing */
    bool redact;        /* record no names */
    bool wait_healthy;  /* implies check */
    enum view_id view;  /* of --once */
    enum output_format format;
    int64_t timeout_ms;
    int64_t interval_ms;
    bool version;
    bool help;
    bool man; /* of help: as a manual page */
};

/* ERR_INVALID with a text that names the argument and says what was expected. */
enum err options_parse(int argc, char **argv, struct options *out, struct err_text *text);
void options_help(FILE *to);
/* barnabas(1). */
void options_man(struct bytes *to);

#endif
