#include "broker/options.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/manpage_generator.h"
#include "common/base/version.h"

enum option_id {
    OPT_STORE, /* Stores the argument, or true if there is none, at field_offset in the options. */
    OPT_STANDALONE,
    OPT_INITIAL_CONTROLLERS,
    OPT_NO_INITIAL_CONTROLLERS,
    OPT_ADD_SCRAM,
    OPT_FEATURE,
    OPT_SET,
    OPT_FILES,
    OPT_DECODER,
    OPT_MAX_BYTES,
    OPT_HELP
};

#define STORE(field) OPT_STORE, offsetof(struct options, field)

static const struct option_row {
    const char *name;
    const char *argument; /* NULL if the option takes no argument. */
    enum option_id id;
    size_t field_offset;
    const char *help;
    bool for_dump;             /* The option belongs to dump-log. */
    enum dump_decoder decoder; /* for OPT_DECODER */
    bool for_format;           /* The option belongs to format. */
    char letter;               /* The short form that kafka-storage has, or 0. */
} rows[] = {
    {"format", NULL, STORE(format),
     .help = "format empty log directories and exit (a normal start also formats them)"},
    {"recover-quorum", NULL, STORE(recover_quorum),
     .help = "after the permanent loss of most controllers, show a plan that makes this stopped "
             "controller "
             "the only voter"},
    {"dump-log", "FILE...", STORE(dump_log),
     .help = "print .log, .index, .timeindex, .txnindex, .snapshot, .discarded and metadata "
             ".checkpoint files, as kafka-dump-log does"},
    {"verify", "DIR...", STORE(verify),
     .help = "check the files in the log directories of a stopped node, without changing any"},
    {"--files", "FILE,...", OPT_FILES, .for_dump = true,
     .help = "when dumping, name the files as kafka-dump-log requires"},
    {"--deep-iteration", NULL, STORE(dump.deep_iteration), .for_dump = true,
     .help = "when dumping, print a line for each record"},
    {"--print-data-log", NULL, STORE(dump.print_data_log), .for_dump = true,
     .help = "when dumping, also print keys and values as text"},
    {"--cluster-metadata-decoder", NULL, OPT_DECODER, .for_dump = true,
     .decoder = DUMP_CLUSTER_METADATA,
     .help = "when dumping, decode metadata records, with secrets hidden"},
    {"--offsets-decoder", NULL, OPT_DECODER, .for_dump = true, .decoder = DUMP_OFFSETS,
     .help = "when dumping, decode the records of __consumer_offsets"},
    {"--transaction-log-decoder", NULL, OPT_DECODER, .for_dump = true,
     .decoder = DUMP_TRANSACTION_LOG,
     .help = "when dumping, decode the records of __transaction_state"},
    {"--share-group-state-decoder", NULL, OPT_DECODER, .for_dump = true,
     .decoder = DUMP_SHARE_GROUP_STATE,
     .help = "when dumping, decode the records of __share_group_state"},
    {"--remote-log-metadata-decoder", NULL, OPT_DECODER, .for_dump = true,
     .decoder = DUMP_REMOTE_LOG_METADATA,
     .help = "when dumping, decode the records of __remote_log_metadata"},
    {"--skip-record-metadata", NULL, STORE(dump.skip_record_metadata), .for_dump = true,
     .help = "when dumping, print only the key and value of each record"},
    {"--max-bytes", "SIZE", OPT_MAX_BYTES, .for_dump = true,
     .help = "when dumping, print only the batches within the first SIZE bytes"},
    {"--verify-index-only", NULL, STORE(dump.verify_index_only), .for_dump = true,
     .help = "when dumping, compare indexes with their segments, but print no entries"},
    {"--index-sanity-check", NULL, STORE(dump.index_sanity_check), .for_dump = true,
     .help = "when dumping, check only the structure of indexes"},
    {"--lost", "IDS", STORE(recovery.lost),
     .help = "when recovering, the nodes whose disks are gone, such as 2,3"},
    {"--survivors", "DIR", STORE(recovery.survivors),
     .help = "when recovering, a directory with one subdirectory for each other node, holding a "
             "copy of "
             "its meta.properties and __cluster_metadata-0"},
    {"--execute", NULL, STORE(recovery.execute),
     .help = "when recovering, carry out the plan; requires --backup"},
    {"--backup", "DIR", STORE(recovery.backup),
     .help =
         "when recovering, first copy the metadata log to this new directory, outside log.dirs"},
    {"--cluster-id", "ID", STORE(cluster_id), .letter = 't',
     .help = "use this cluster id when formatting empty log directories; short for --set "
             "cluster.id=ID"},
    {"--standalone", NULL, OPT_STANDALONE, .for_format = true, .letter = 's',
     .help = "when formatting, make this controller the only initial voter of the metadata quorum"},
    {"--initial-controllers", "LIST", OPT_INITIAL_CONTROLLERS, .for_format = true, .letter = 'I',
     .help = "when formatting, set the initial quorum voters, as ID@HOST:PORT:DIRECTORY-ID,...; "
             "use the "
             "same list on every node"},
    {"--no-initial-controllers", NULL, OPT_NO_INITIAL_CONTROLLERS, .for_format = true,
     .letter = 'N',
     .help = "when formatting, prepare this node to join an existing quorum; it can be added as a "
             "voter "
             "later"},
    {"--add-scram", "CREDENTIAL", OPT_ADD_SCRAM, .for_format = true, .letter = 'S',
     .help =
         "when formatting, create a user, as 'SCRAM-SHA-256=[name=NAME,password=PASSWORD]'; may be "
         "repeated; use the same users on every controller. @FILE reads the credential from a file "
         "or "
         "pipe, which hides the password from the process list"},
    {"--release-version", "VERSION", STORE(release), .for_format = true, .letter = 'r',
     .help = "when formatting, use the feature levels of this Apache Kafka release, such as 4.1"},
    {"--feature", "NAME=LEVEL", OPT_FEATURE, .for_format = true, .letter = 'f',
     .help = "when formatting, set the level of one feature; may be repeated"},
    {"--ignore-formatted", NULL, STORE(ignore_formatted), .for_format = true, .letter = 'g',
     .help = "when formatting, skip the directories that are already formatted"},
    {"--config", "FILE", STORE(config), .letter = 'c',
     .help = "read settings from an INI file, or from an Apache Kafka file whose name ends in "
             ".properties"},
    {"--data-dir", "DIR", STORE(data_dir),
     .help = "store data in DIR (default ./barnabas-data); short for --set log.dirs=DIR"},
    {"--set", "KEY=VALUE", OPT_SET,
     .help = "set the value of a setting, overriding the file and the KAFKA_* environment "
             "variables; may "
             "be repeated"},
    {"--check-config", NULL, STORE(check_config),
     .help = "report every mistake in the settings and exit"},
    {"--print-config", NULL, STORE(print_config),
     .help = "print the effective settings and their sources, with secrets hidden, and exit"},
    {"--verbose", NULL, STORE(verbose), .help = "log DEBUG messages"},
    {"--version", NULL, STORE(version), .help = "print the version and exit"},
    {"--help", "settings|man", OPT_HELP,
     .help = "print this help, the list of settings or the manual page, and exit"},
};

/* The first COMMANDS rows are commands, and the others are options. */
enum { COMMANDS = 4, ROWS = sizeof rows / sizeof rows[0] };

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

static enum err choose_decoder(struct options *out, enum dump_decoder decoder,
                               struct err_text *text)
{
    if (out->dump.decoder != DUMP_TEXT && out->dump.decoder != decoder) {
        err_set(text, "only one decoder can be used: dump each topic's files separately");
        return ERR_INVALID;
    }
    out->dump.decoder = decoder;
    return ERR_NONE;
}

static enum err parse_max_bytes(struct options *out, const char *value, struct err_text *text)
{
    char *end = NULL;
    out->dump.max_bytes = strtoll(value, &end, 10);
    if (end == value || *end != '\0' || out->dump.max_bytes < 0) {
        err_set(text, "--max-bytes %.80s: expected a number of bytes", value);
        return ERR_INVALID;
    }
    return ERR_NONE;
}

static enum err apply(const struct option_row *row, const char *value, struct options *out,
                      struct err_text *text)
{
    void *field = (char *)out + row->field_offset;
    switch (row->id) {
    case OPT_STORE:
        if (row->argument != NULL && row >= rows + COMMANDS) {
            *(const char **)field = value;
        } else {
            *(bool *)field = true;
        }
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
    case OPT_FEATURE:
        if (out->feature_count == OPTIONS_FEATURES_MAX) {
            err_set(text, "at most %d --feature arguments are allowed: name each feature once",
                    OPTIONS_FEATURES_MAX);
            return ERR_INVALID;
        }
        out->features[out->feature_count++] = value;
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
    case OPT_FILES:
        if (out->dump_files != NULL) {
            err_set(text, "--files can be given only once: separate the files with commas");
            return ERR_INVALID;
        }
        out->dump_files = value;
        break;
    case OPT_DECODER:
        return choose_decoder(out, row->decoder, text);
    case OPT_MAX_BYTES:
        return parse_max_bytes(out, value, text);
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

static enum err check_recovery(const struct options *options, struct err_text *text)
{
    const struct quorum_recovery_options *r = &options->recovery;
    if (!options->recover_quorum &&
        (r->lost != NULL || r->survivors != NULL || r->execute || r->backup != NULL)) {
        err_set(text,
                "--lost, --survivors, --execute and --backup require the recover-quorum command");
    } else if (options->recover_quorum && options->format) {
        err_set(text, "format and recover-quorum are mutually exclusive");
    } else if (r->execute && r->backup == NULL) {
        err_set(text, "--execute requires --backup DIR");
    } else {
        return ERR_NONE;
    }
    return ERR_INVALID;
}

/* dump-log and verify read no settings, so they share no option with the other commands. */
static enum err check_inspection(const struct options *options, const bool used[ROWS],
                                 struct err_text *text)
{
    const char *command = options->dump_log ? "dump-log" : options->verify ? "verify" : NULL;
    if (options->help) {
        return ERR_NONE;
    }
    for (int i = 0; i < ROWS; i++) {
        if (used[i] && rows[i].for_dump && !options->dump_log) {
            err_set(text, "%s requires the dump-log command", rows[i].name);
            return ERR_INVALID;
        }
        if (used[i] && !rows[i].for_dump && command != NULL && strcmp(rows[i].name, command) != 0) {
            err_set(text, "%s cannot be used with the %s command", rows[i].name, command);
            return ERR_INVALID;
        }
    }
    if (command != NULL && options->path_count == 0 && options->dump_files == NULL) {
        err_set(text, "%s requires at least one %s", command,
                options->dump_log ? "file" : "log directory");
        return ERR_INVALID;
    }
    return ERR_NONE;
}

enum err options_parse(int argc, char **argv, struct options *out, struct err_text *text)
{
    /* getopt_long returns POSITIONAL for a non-option, and FIRST_ROW + i for rows[i]. */
    enum { POSITIONAL = 1, FIRST_ROW = 256 };
    struct option long_options[ROWS] = {{0}};
    char letters[2 * ROWS] = "-:";
    for (int i = COMMANDS; i < ROWS; i++) {
        int has_arg = rows[i].id == OPT_HELP     ? optional_argument
                      : rows[i].argument != NULL ? required_argument
                                                 : no_argument;
        long_options[i - COMMANDS] =
            (struct option){rows[i].name + 2, has_arg, NULL, FIRST_ROW + i};
        if (rows[i].letter != 0) {
            snprintf(letters + strlen(letters), 3, "%c%s", rows[i].letter, has_arg ? ":" : "");
        }
    }
    bool used[ROWS] = {false};
    *out = (struct options){.dump.max_bytes = INT64_MAX, .paths = argv + 1};
    for (optind = 1; optind < argc;) {
        char *argument = argv[optind];
        int code = getopt_long(argc, argv, letters, long_options, NULL);
        if (code == POSITIONAL && (out->dump_log || out->verify)) {
            out->paths[out->path_count++] = argument; /* This overwrites a parsed argument. */
            continue;
        }
        for (int i = 0; code == POSITIONAL && i < COMMANDS; i++) {
            code = strcmp(argument, rows[i].name) == 0 ? FIRST_ROW + i : code;
        }
        for (int i = COMMANDS; i < ROWS; i++) {
            if (code == ':' && (optopt == FIRST_ROW + i || optopt == rows[i].letter)) {
                err_set(text, "option %s requires a value (%s)", argument, rows[i].argument);
                return ERR_INVALID;
            }
            code = code == rows[i].letter ? FIRST_ROW + i : code;
        }
        if (code < FIRST_ROW) {
            /* The value is omitted, because it may contain a password. */
            err_set(text, "unknown argument '%.*s%s': see barnabasd --help",
                    (int)strcspn(argument, "="), argument,
                    strchr(argument, '=') != NULL ? "=..." : "");
            return ERR_INVALID;
        }
        used[code - FIRST_ROW] = true;
        if (apply(&rows[code - FIRST_ROW], optarg, out, text) != ERR_NONE) {
            return ERR_INVALID;
        }
    }
    for (int i = 0; i < ROWS && !out->format; i++) {
        if (used[i] && rows[i].for_format) {
            err_set(text, "%s requires the format command", rows[i].name);
            return ERR_INVALID;
        }
    }
    return check_inspection(out, used, text) != ERR_NONE ? ERR_INVALID : check_recovery(out, text);
}

static const struct exit_row {
    const char *code;
    const char *meaning;
} exits[] = {
    {"0", "clean shutdown; verify and dump-log found no problem"},
    {"1", "fatal error while running"},
    {"2", "invalid arguments or settings"},
    {"3", "cannot start: a port or directory is unavailable, the data belongs to another cluster "
          "or node, or the metadata is unsupported"},
    {"4", "verify found only an incomplete write, which the next start removes"},
    {"5", "verify or dump-log found a wrong index or other file that the node rebuilds"},
    {"6", "verify or dump-log found damaged records, or damage to a file that cannot be rebuilt"},
    {"7", "verify or dump-log could not read everything, or the directory is in use"},
};

static const char summary[] = "a message broker that speaks the Apache Kafka protocol";
static const char *const usages[] = {
    "barnabasd [format|recover-quorum] [--config FILE] [OPTION]...",
    "barnabasd dump-log [OPTION]... FILE...", "barnabasd verify DIR..."};

static void option_text(const struct option_row *row, char out[60])
{
    bool optional = row->id == OPT_HELP;
    snprintf(out, 60, "%s%s%s%s", row->name,
             row->argument == NULL ? ""
             : optional            ? "[="
                                   : " ",
             row->argument == NULL ? "" : row->argument, optional ? "]" : "");
}

static const char *option_help(const struct option_row *row, char out[400])
{
    snprintf(out, 400, "%s (also -%c)", row->help, row->letter);
    return row->letter != 0 ? out : row->help;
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
    printf("barnabasd: %s\n\n", summary);
    for (size_t i = 0; i < sizeof usages / sizeof usages[0]; i++) {
        printf("%-6s %s\n", i == 0 ? "usage:" : "", usages[i]);
    }
    printf("\n");
    for (int i = 0; i < ROWS; i++) {
        option_text(&rows[i], left);
        print_entry(left, 27, option_help(&rows[i], (char[400]){""}));
    }
    printf("\nexit codes:\n");
    for (size_t i = 0; i < sizeof exits / sizeof exits[0]; i++) {
        print_entry(exits[i].code, 2, exits[i].meaning);
    }
}

void options_man(struct bytes *to)
{
    char left[60];
    man_begin(to, "barnabasd", 8, version_release(), summary);
    man_heading(to, "SYNOPSIS");
    for (size_t i = 0; i < sizeof usages / sizeof usages[0]; i++) {
        man_command(to, usages[i]);
    }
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
        man_term(to, left, option_help(&rows[i], (char[400]){""}));
    }
    man_heading(to, "ENVIRONMENT");
    man_term(to, "KAFKA_NAME",
             "Overrides a setting of the file. Write its name in upper case, with _ for a dot, __ "
             "for an underscore and ___ for a hyphen, as in KAFKA_NODE_ID.");
    man_term(to, "CREDENTIALS_DIRECTORY",
             "The directory from which ${credential:NAME} in a value is read.");
    man_term(to, "BARNABAS_CORE_DUMPS",
             "If 1, a crash may write a core dump, which contains passwords and keys.");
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
