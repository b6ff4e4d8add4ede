#include "broker/options.h"

#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "common/base/manpage_generator.h"

enum option_id {
    OPT_FORMAT,
    OPT_CLUSTER_ID,
    OPT_STANDALONE,
    OPT_INITIAL_CONTROLLERS,
    OPT_NO_INITIAL_CONTROLLERS,
    OPT_ADD_SCRAM,
    OPT_CONFIG,
    OPT_DATA_DIR,
    OPT_SET,
    OPT_CHECK,
    OPT_PRINT_CONFIG,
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
     "use this cluster id when formatting empty log directories; short for --set cluster.id=ID"},
    {"--standalone", NULL, OPT_STANDALONE,
     "when formatting, make this controller the only initial voter of the metadata quorum"},
    {"--initial-controllers", "LIST", OPT_INITIAL_CONTROLLERS,
     "when formatting, set the initial quorum voters, as ID@HOST:PORT:DIRECTORY-ID,...; use the "
     "same list on every node"},
    {"--no-initial-controllers", NULL, OPT_NO_INITIAL_CONTROLLERS,
     "when formatting, prepare this node to join an existing quorum; it can be added as a voter "
     "later"},
    {"--add-scram", "CREDENTIAL", OPT_ADD_SCRAM,
     "when formatting, create a user, as 'SCRAM-SHA-256=[name=NAME,password=PASSWORD]'; may be "
     "repeated; use the same users on every controller. @FILE reads the credential from a file or "
     "pipe, which hides the password from the process list"},
    {"--config", "FILE", OPT_CONFIG,
     "read settings from an INI file, or from an Apache Kafka file whose name ends in .properties"},
    {"--data-dir", "DIR", OPT_DATA_DIR,
     "store data in DIR (default ./barnabas-data); short for --set log.dirs=DIR"},
    {"--set", "KEY=VALUE", OPT_SET,
     "set the value of a setting, overriding the file and the KAFKA_* environment variables; may "
     "be repeated"},
    {"--check-config", NULL, OPT_CHECK, "report every mistake in the settings and exit"},
    {"--print-config", NULL, OPT_PRINT_CONFIG,
     "print the effective settings and their sources, with secrets hidden, and exit"},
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
    case OPT_ADD_SCRAM:
        if (out->scram_count == OPTIONS_SCRAM_MAX) {
            err_set(text, "at most %d --add-scram arguments are allowed: add other users later",
                    OPTIONS_SCRAM_MAX);
            return ERR_INVALID;
        }
        out->scram[out->scram_count++] = value;
        break;
    case OPT_CONFIG:
        out->config = value;
        break;
    case OPT_DATA_DIR:
        out->data_dir = value;
        break;
    case OPT_SET:
        if (out->set_count == OPTIONS_SETS_MAX) {
            err_set(text,
                    "at most %d --set arguments are allowed: put the settings in a file and use "
                    "--config",
                    OPTIONS_SETS_MAX);
            return ERR_INVALID;
        }
        out->sets[out->set_count++] = value;
        break;
    case OPT_CHECK:
        out->check_config = true;
        break;
    case OPT_PRINT_CONFIG:
        out->print_config = true;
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
            err_set(text, "--help=%.80s: unknown help topic; use --help=settings or --help=man",
                    value);
            return ERR_INVALID;
        }
        break;
    }
    return ERR_NONE;
}

enum err options_parse(int argc, char **argv, struct options *out, struct err_text *text)
{
    /* getopt_long returns POSITIONAL for a non-option, and FIRST_ROW + i for rows[i]. */
    enum { POSITIONAL = 1, FIRST_ROW = 256 };
    struct option long_options[ROWS] = {{0}};
    /* Skip rows[0], which is the `format` command and not an option. */
    for (int i = 1; i < ROWS; i++) {
        int has_arg = rows[i].id == OPT_HELP     ? optional_argument
                      : rows[i].argument != NULL ? required_argument
                                                 : no_argument;
        long_options[i - 1] = (struct option){rows[i].name + 2, has_arg, NULL, FIRST_ROW + i};
    }
    *out = (struct options){0};
    for (optind = 1; optind < argc;) {
        const char *argument = argv[optind];
        int code = getopt_long(argc, argv, "-:", long_options, NULL);
        if (code == POSITIONAL && strcmp(argument, rows[0].name) == 0) {
            code = FIRST_ROW;
        }
        if (code == ':') {
            err_set(text, "option %s requires a value (%s)", argument,
                    rows[optopt - FIRST_ROW].argument);
            return ERR_INVALID;
        }
        if (code < FIRST_ROW) {
            /* The value is omitted, because it may contain a password. */
            err_set(text, "unknown argument '%.*s%s': see barnabasd --help",
                    (int)strcspn(argument, "="), argument,
                    strchr(argument, '=') != NULL ? "=..." : "");
            return ERR_INVALID;
        }
        if (apply(&rows[code - FIRST_ROW], optarg, out, text) != ERR_NONE) {
            return ERR_INVALID;
        }
    }
    if (out->scram_count > 0 && !out->format) {
        err_set(text, "--add-scram requires the format command");
        return ERR_INVALID;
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
    const char *meaning;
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

/* Prints `term` in a column of `width` characters, and `text` beside it, wrapped at 80 columns. */
static void print_entry(const char *term, int width, const char *text)
{
    for (; *text != '\0'; term = "") {
        size_t length = help_line_length(text, (size_t)(HELP_COLUMNS - width - 3));
        printf("  %-*s %.*s\n", width, term, (int)length, text);
        text += length + strspn(text + length, " ");
    }
}

void options_help(void)
{
    char left[60];
    printf("barnabasd: %s\n\nusage: %s\n\n", summary, usage);
    for (int i = 0; i < ROWS; i++) {
        option_text(&rows[i], left);
        print_entry(left, 27, rows[i].help);
    }
    printf("\nexit codes:\n");
    for (size_t i = 0; i < sizeof exits / sizeof exits[0]; i++) {
        print_entry(exits[i].code, 2, exits[i].meaning);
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
                 "to other brokers. A second SIGTERM stops the broker without waiting. SIGHUP "
                 "reloads the TLS certificates and the logger settings.");
    man_heading(to, "OPTIONS");
    for (int i = 0; i < ROWS; i++) {
        option_text(&rows[i], left);
        man_term(to, left, rows[i].help);
    }
    man_heading(to, "ENVIRONMENT");
    man_term(to, "KAFKA_NAME",
             "Overrides a setting of the file. Write its name in upper case, with _ for a dot, __ "
             "for an underscore and ___ for a hyphen, as in KAFKA_NODE_ID.");
    man_term(to, "CREDENTIALS_DIRECTORY",
             "The directory from which ${credential:NAME} in a value is read.");
    man_term(to, "STATE_DIRECTORY", "The default log directory.");
    man_heading(to, "EXIT STATUS");
    for (size_t i = 0; i < sizeof exits / sizeof exits[0]; i++) {
        man_term(to, exits[i].code, exits[i].meaning);
    }
    man_heading(to, "SEE ALSO");
    man_text(to, "barnabas(1)");
    man_heading(to, "SETTINGS");
    man_text(to, "Settings have the same names and meanings as in Apache Kafka. The section names "
                 "of an INI file are ignored. Each setting is listed with its default, "
                 "type and valid values.");
}
