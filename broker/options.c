#include "broker/options.h"

#include <stdio.h>
#include <string.h>

#include "common/base/manpage.h"

enum option_id {
    OPT_FORMAT,
    OPT_CLUSTER_ID,
    OPT_STANDALONE,
    OPT_INITIAL_CONTROLLERS,
    OPT_NO_INITIAL_CONTROLLERS,
    OPT_CONFIG,
    OPT_DATA_DIR,
    OPT_SET,
    OPT_CHECK,
    OPT_VERBOSE,
    OPT_VERSION,
    OPT_HELP
};

static const struct option_row {
    const char *name;
    const char *argument; /* NULL if the option takes no argument. */
    enum option_id id;
    const char *help;
} rows[] = {
    {"format", NULL, OPT_FORMAT,
     "format empty log directories and exit (a normal start also formats them)"},
    {"--cluster-id", "ID", OPT_CLUSTER_ID,
     "cluster id for empty log directories; short for --set cluster.id=ID"},
    {"--standalone", NULL, OPT_STANDALONE,
     "with format: make this controller the only initial voter"},
    {"--initial-controllers", "LIST", OPT_INITIAL_CONTROLLERS,
     "with format: set the initial voters, as ID@HOST:PORT:DIRECTORY-ID,...; use the same list on "
     "every node"},
    {"--no-initial-controllers", NULL, OPT_NO_INITIAL_CONTROLLERS,
     "with format: join an existing quorum; this node can be added as a voter later"},
    {"--config", "FILE", OPT_CONFIG,
     "read settings from an INI file that uses Apache Kafka's setting names"},
    {"--data-dir", "DIR", OPT_DATA_DIR,
     "store data in DIR (default ./barnabas-data); short for --set log.dirs=DIR"},
    {"--set", "KEY=VALUE", OPT_SET, "set one setting, overriding the file; may be repeated"},
    {"--check-config", NULL, OPT_CHECK, "validate the settings and exit"},
    {"--verbose", NULL, OPT_VERBOSE, "log DEBUG messages"},
    {"--version", NULL, OPT_VERSION, "print the version and exit"},
    {"--help", "settings|man", OPT_HELP,
     "print this help, the list of settings or the manual page, and exit"},
};

enum { ROWS = sizeof rows / sizeof rows[0] };

static enum err choose_voters(struct options *out, enum broker_format_voters voters,
                              struct err_text *text)
{
    if (out->format_voters != BROKER_FORMAT_FROM_CONFIG) {
        err_set(text, "--standalone, --initial-controllers and --no-initial-controllers are "
                      "mutually exclusive");
        return ERR_INVALID;
    }
    out->format_voters = voters;
    return ERR_NONE;
}

static enum err apply(const struct option_row *row, const char *value, struct options *out,
                      struct err_text *text)
{
    switch (row->id) {
    case OPT_FORMAT:
        out->format = true;
        break;
    case OPT_CLUSTER_ID:
        out->cluster_id = value;
        break;
    case OPT_STANDALONE:
        return choose_voters(out, BROKER_FORMAT_STANDALONE, text);
    case OPT_INITIAL_CONTROLLERS:
        out->initial_controllers = value;
        return choose_voters(out, BROKER_FORMAT_INITIAL, text);
    case OPT_NO_INITIAL_CONTROLLERS:
        return choose_voters(out, BROKER_FORMAT_NO_INITIAL, text);
    case OPT_CONFIG:
        out->config = value;
        break;
    case OPT_DATA_DIR:
        out->data_dir = value;
        break;
    case OPT_SET:
        if (out->set_count == OPTIONS_SETS_MAX) {
            err_set(text, "more than %d --set arguments: put them into a file", OPTIONS_SETS_MAX);
            return ERR_INVALID;
        }
        out->sets[out->set_count++] = value;
        break;
    case OPT_CHECK:
        out->check_config = true;
        break;
    case OPT_VERBOSE:
        out->verbose = true;
        break;
    case OPT_VERSION:
        out->version = true;
        break;
    case OPT_HELP:
        out->help = true;
        out->help_settings = value != NULL && strcmp(value, "settings") == 0;
        out->help_man = value != NULL && strcmp(value, "man") == 0;
        if (value != NULL && !out->help_settings && !out->help_man) {
            err_set(text, "--help=%.80s: expected settings or man", value);
            return ERR_INVALID;
        }
        break;
    }
    return ERR_NONE;
}

static const struct option_row *find(const char *argument, const char **value)
{
    for (int i = 0; i < ROWS; i++) {
        size_t size = strlen(rows[i].name);
        if (strncmp(argument, rows[i].name, size) != 0) {
            continue;
        }
        if (argument[size] == '\0' || (argument[size] == '=' && rows[i].argument != NULL)) {
            *value = argument[size] == '=' ? argument + size + 1 : NULL;
            return &rows[i];
        }
    }
    return NULL;
}

enum err options_parse(int argc, char **argv, struct options *out, struct err_text *text)
{
    *out = (struct options){0};
    for (int i = 1; i < argc; i++) {
        const char *value = NULL;
        const struct option_row *row = find(argv[i], &value);
        if (row == NULL) {
            err_set(text, "unknown argument '%s': barnabasd --help lists them", argv[i]);
            return ERR_INVALID;
        }
        if (row->argument != NULL && value == NULL && row->id != OPT_HELP) {
            if (i + 1 == argc) {
                err_set(text, "%s needs %s", row->name, row->argument);
                return ERR_INVALID;
            }
            value = argv[++i];
        }
        enum err error = apply(row, value, out, text);
        if (error != ERR_NONE) {
            return error;
        }
    }
    if (out->format_voters != BROKER_FORMAT_FROM_CONFIG && !out->format) {
        err_set(text, "--standalone, --initial-controllers and --no-initial-controllers require "
                      "the format command");
        return ERR_INVALID;
    }
    return ERR_NONE;
}

static const struct exit_row {
    const char *code;
    const char *means;
} exits[] = {
    {"0", "clean shutdown"},
    {"1", "fatal error while running"},
    {"2", "invalid arguments or settings"},
    {"3", "cannot start: a port or directory is unavailable, the data belongs to another cluster "
          "or node, or the metadata is unsupported"},
};

static const char summary[] = "a message broker that speaks the Apache Kafka protocol";
static const char usage[] =
    "barnabasd [format] [--config FILE] [--data-dir DIR] [--set KEY=VALUE]...";

static void option_text(const struct option_row *row, char out[60])
{
    bool optional = row->id == OPT_HELP;
    snprintf(out, 60, "%s%s%s%s", row->name,
             row->argument == NULL ? ""
             : optional            ? "[="
                                   : " ",
             row->argument == NULL ? "" : row->argument, optional ? "]" : "");
}

void options_help(void)
{
    char left[60];
    printf("barnabasd: %s\n\nusage: %s\n\n", summary, usage);
    for (int i = 0; i < ROWS; i++) {
        option_text(&rows[i], left);
        printf("  %-27s %s\n", left, rows[i].help);
    }
    printf("\nexit codes:\n");
    for (size_t i = 0; i < sizeof exits / sizeof exits[0]; i++) {
        printf("  %s %s\n", exits[i].code, exits[i].means);
    }
}

void options_man(struct bytes *to)
{
    char left[60];
    man_begin(to, "barnabasd", 8, BARNABAS_VERSION, summary);
    man_heading(to, "SYNOPSIS");
    man_command(to, usage);
    man_heading(to, "DESCRIPTION");
    man_text(to, "barnabasd stores topics as partitioned, replicated logs, on a single node or in "
                 "a cluster. It uses the Kafka protocol for clients, replication and the metadata "
                 "quorum (KRaft). Records are synced to disk before they are acknowledged, unless "
                 "log.flush.interval.messages is raised. Under systemd, barnabasd reports when it "
                 "is ready. SIGTERM starts a controlled shutdown, which moves partition leadership "
                 "to other brokers. A second SIGTERM stops the broker without waiting.");
    man_heading(to, "OPTIONS");
    for (int i = 0; i < ROWS; i++) {
        option_text(&rows[i], left);
        man_term(to, left, rows[i].help);
    }
    man_heading(to, "EXIT STATUS");
    for (size_t i = 0; i < sizeof exits / sizeof exits[0]; i++) {
        man_term(to, exits[i].code, exits[i].means);
    }
    man_heading(to, "SEE ALSO");
    man_text(to, "barnabas(1)");
    man_heading(to, "SETTINGS");
    man_text(to, "Settings have the same names and meanings as in Apache Kafka. The file is in INI "
                 "format, and section names are ignored. Each setting is listed with its default, "
                 "type and valid values.");
}
