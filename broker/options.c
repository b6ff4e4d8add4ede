#include "broker/options.h"

#include <getopt.h>

#include "common/base/manpage_generator.h"
#include "common/base/version.h"

enum option_id {
    OPT_STORE, /* Stores the argument, or true if there is none, at field_offset in the options. */
    OPT_STANDALONE,
    OPT_INITIAL_CONTROLLERS,
    OPT_NO_INITIAL_CONTROLLERS,
    OPT_ADD_SCRAM,
    OPT_CHECK_SCRAM,
    OPT_FEATURE,
    OPT_SET,
    OPT_TOPIC,
    OPT_USER,
    OPT_FILES,
    OPT_DECODER,
    OPT_MAX_BYTES,
    OPT_HELP
};

#define STORE(field) OPT_STORE, offsetof(struct options, field)

/* A table of options ends with a row whose name is NULL. */
struct option_row {
    const char *name;
    const char *argument; /* NULL if the option takes no argument. */
    enum option_id id;
    size_t field_offset;
    const char *help;
    enum dump_decoder decoder; /* for OPT_DECODER */
    char letter;               /* The short form that kafka-storage has, or 0. */
};

/* The options of every command that reads the node's settings. */
static const struct option_row settings_options[] = {
    {"--config", "FILE", STORE(config), .letter = 'c',
     .help = "read settings from an INI file, or from an Apache Kafka file whose name ends in "
             ".properties"},
    {"--data-dir", "DIR", STORE(data_dir),
     .help = "store data in DIR (default ./barnabas-data); short for --set log.dirs=DIR"},
    {"--set", "KEY=VALUE", OPT_SET,
     .help = "set the value of a setting, overriding the file and the KAFKA_* environment "
             "variables; may be repeated"},
    {"--cluster-id", "ID", STORE(cluster_id), .letter = 't',
     .help = "use this cluster id when formatting empty log directories; short for --set "
             "cluster.id=ID"},
    {0},
};

static const struct option_row server_options[] = {
    {"--check-config", NULL, STORE(check_config),
     .help = "report all mistakes and the memory plan, and exit"},
    {"--print-config", NULL, STORE(print_config),
     .help = "print the effective settings and their sources, with secrets hidden, and exit"},
    {"--check-scram", "LOGIN", OPT_CHECK_SCRAM,
     .help = "fail if the metadata has another password for a user"},
    {"--ready-message", "TEXT", STORE(ready_message),
     .help = "print TEXT once the node serves requests"},
    {"--verbose", NULL, STORE(verbose), .help = "log DEBUG messages"},
    {"--version", NULL, STORE(version), .help = "print the version and exit"},
    {"--help", "PAGE", OPT_HELP, .letter = 'h',
     .help = "print this help and exit; PAGE is settings, metrics or man (the manual page)"},
    {0},
};

static const struct option_row format_options[] = {
    {"--standalone", NULL, OPT_STANDALONE, .letter = 's',
     .help = "make this controller the only initial voter of the metadata quorum"},
    {"--initial-controllers", "LIST", OPT_INITIAL_CONTROLLERS, .letter = 'I',
     .help = "set the initial quorum voters, as ID@HOST:PORT:DIRECTORY-ID,...; use the same list "
             "on every node"},
    {"--no-initial-controllers", NULL, OPT_NO_INITIAL_CONTROLLERS, .letter = 'N',
     .help = "prepare this node to join an existing quorum; it can be added as a voter later"},
    {"--add-scram", "CREDENTIAL", OPT_ADD_SCRAM, .letter = 'S',
     .help = "create a user, as 'SCRAM-SHA-256=[name=NAME,password=PASSWORD]'; may be repeated; "
             "use the same users on every controller. @FILE reads the credential from a file or "
             "pipe, which hides the password from the process list"},
    {"--release-version", "VERSION", STORE(release), .letter = 'r',
     .help = "use the feature levels of this Apache Kafka release, such as 4.1"},
    {"--feature", "NAME=LEVEL", OPT_FEATURE, .letter = 'f',
     .help = "set the level of one feature; may be repeated"},
    {"--ignore-formatted", NULL, STORE(ignore_formatted), .letter = 'g',
     .help = "skip the directories that are already formatted"},
    {"--keep-partitions", NULL, STORE(keep_partitions),
     .help = "after the loss of every copy of the metadata, prepare this node for a new cluster, "
             "and keep its partitions for `barnabas topic undelete --strays`"},
    {0},
};

static const struct option_row dev_options[] = {
    {"--port", "PORT", STORE(dev.port),
     .help = "listen on this port of 127.0.0.1 (default 9092), and further nodes on the next "
             "ports; 0 picks free ports"},
    {"--nodes", "N", STORE(dev.nodes),
     .help = "start N brokers (default 1); topics get up to three replicas"},
    {"--topic", "NAME[:PARTITIONS]", OPT_TOPIC, .help = "create this topic; may be repeated"},
    {"--user", "NAME:PASSWORD", OPT_USER,
     .help = "add a secured port, after the plain ones, on which this user logs in with PLAIN, "
             "SCRAM-SHA-256 or SCRAM-SHA-512; may be repeated. To test ACLs, also set "
             "authorizer.class.name; the plain port keeps all rights"},
    {"--tls", NULL, STORE(dev.has_tls),
     .help = "use TLS on the secured port, with a new CA. The output names the CA's file, and "
             "settings files for clients"},
    {"--exit-with-parent", NULL, STORE(dev.exits_with_parent),
     .help = "end when the parent process ends, as well as on a signal"},
    {"--set", "KEY=VALUE", OPT_SET,
     .help = "override a setting on every node; may be repeated. The KAFKA_* environment variables "
             "are ignored"},
    {"--verbose", NULL, STORE(verbose), .help = "log all messages, not only warnings and errors"},
    {0},
};

static const struct option_row setup_options[] = {
    {"--prefix", "PATH", STORE(setup.prefix),
     .help = "only prepare PATH/broker.ini and the data, without root or systemd"},
    {"--new-disk", "DIR[,...]", STORE(setup.new_disks),
     .help = "format these empty log directories, although the node has had data in them"},
    {"--no-host-check", NULL, STORE(setup.skips_host_check),
     .help = "do not check this host's name, ports and limits"},
    {0},
};

static const struct option_row recovery_options[] = {
    {"--lost", "IDS", STORE(recovery.lost), .help = "the nodes whose disks are gone, such as 2,3"},
    {"--survivors", "DIR", STORE(recovery.survivors),
     .help = "a directory with one subdirectory for each other node, holding a copy of its "
             "meta.properties and __cluster_metadata-0"},
    {"--execute", NULL, STORE(recovery.execute), .help = "carry out the plan; requires --backup"},
    {"--backup", "DIR", STORE(recovery.copy_dir),
     .help = "first copy the metadata log to this new directory, outside log.dirs"},
    {0},
};

static const struct option_row dump_options[] = {
    {"--files", "FILE,...", OPT_FILES, .help = "name the files as kafka-dump-log requires"},
    {"--deep-iteration", NULL, STORE(dump.deep_iteration), .help = "print a line for each record"},
    {"--print-data-log", NULL, STORE(dump.print_data_log),
     .help = "also print keys and values as text"},
    {"--cluster-metadata-decoder", NULL, OPT_DECODER, .decoder = DUMP_CLUSTER_METADATA,
     .help = "decode metadata records, with secrets hidden"},
    {"--offsets-decoder", NULL, OPT_DECODER, .decoder = DUMP_OFFSETS,
     .help = "decode the records of __consumer_offsets"},
    {"--transaction-log-decoder", NULL, OPT_DECODER, .decoder = DUMP_TRANSACTION_LOG,
     .help = "decode the records of __transaction_state"},
    {"--share-group-state-decoder", NULL, OPT_DECODER, .decoder = DUMP_SHARE_GROUP_STATE,
     .help = "decode the records of __share_group_state"},
    {"--remote-log-metadata-decoder", NULL, OPT_DECODER, .decoder = DUMP_REMOTE_LOG_METADATA,
     .help = "decode the records of __remote_log_metadata"},
    {"--skip-record-metadata", NULL, STORE(dump.skip_record_metadata),
     .help = "print only the key and value of each record"},
    {"--max-bytes", "SIZE", OPT_MAX_BYTES,
     .help = "print only the batches within the first SIZE bytes"},
    {"--verify-index-only", NULL, STORE(dump.verify_index_only),
     .help = "compare indexes with their segments, but print no entries"},
    {"--index-sanity-check", NULL, STORE(dump.index_sanity_check),
     .help = "check only the structure of indexes"},
    {0},
};

static const struct option_row no_options[] = {{0}};

/* The first row is the server, which runs if no command is given. */
static const struct command_row {
    const char *name;
    const char *usage;
    const char *help;
    const struct option_row *options;
    const char *exit_codes; /* One digit for each. */
    size_t flag_offset;     /* The flag in struct options that selects the command. */
    const char *operand;    /* What its arguments are, or NULL if it has none. */
} commands[] = {
    {"", "barnabasd [--config FILE] [OPTION]...",
     "a message broker that speaks the Apache Kafka protocol", server_options, "0123", 0, NULL},
    {"dev", "barnabasd dev [OPTION]...",
     "run a temporary cluster for tests, and print its addresses", dev_options, "0123",
     offsetof(struct options, is_dev), NULL},
    {"setup", "barnabasd setup [OPTION]... DIR/HOST",
     "install, format and start the node that `barnabas cluster init` has prepared for this host",
     setup_options, "0123", offsetof(struct options, is_setup), "node directory"},
    {"format", "barnabasd format [--config FILE] [OPTION]...",
     "format empty log directories, as a first start does, and exit", format_options, "0123",
     offsetof(struct options, format), NULL},
    {"recover-quorum", "barnabasd recover-quorum [--config FILE] [OPTION]...",
     "after the permanent loss of most controllers, show a plan that makes this stopped controller "
     "the only voter",
     recovery_options, "0123", offsetof(struct options, recover_quorum), NULL},
    {"dump-log", "barnabasd dump-log [OPTION]... FILE...",
     "print .log, .index, .timeindex, .txnindex, .snapshot, .discarded and metadata .checkpoint "
     "files, as kafka-dump-log does",
     dump_options, "02567", offsetof(struct options, dump_log), "file"},
    {"verify", "barnabasd verify DIR...",
     "check a stopped node's log directories, without changing them", no_options, "024567",
     offsetof(struct options, verify), "log directory"},
};

enum { COMMANDS = ARRAY_LENGTH(commands), MAX_OPTIONS = 64 };
/* getopt_long returns POSITIONAL for a non-option, and FIRST_OPTION + i for option i. */
enum { POSITIONAL = 1, FIRST_OPTION = 256 };

/* An option may precede its command, so the parser knows the options of all commands. */
struct parser {
    struct known_option {
        const struct option_row *row;
        const struct command_row *command;
        bool is_used;
    } options[MAX_OPTIONS];
    int count;
    struct option long_options[MAX_OPTIONS + 1];
    char letters[2 * MAX_OPTIONS + 3];
};

/* Returns true if the command reads a node's settings, and so accepts the server's options. */
static bool reads_settings(const struct command_row *command)
{
    return command->operand == NULL && command->options != dev_options;
}

static bool has_option(const struct command_row *command, const char *name)
{
    const struct option_row *row = command->options;
    while (row->name != NULL && strcmp(row->name, name) != 0) {
        row++;
    }
    return row->name != NULL;
}

static enum err choose_voters(struct options *out, enum broker_format_voters voters,
                              struct err_text *text)
{
    if (out->format_voters != BROKER_FORMAT_FROM_CONFIG) {
        return ERR_FAIL(text, ERR_INVALID,
                        "--standalone, --initial-controllers and --no-initial-controllers are "
                        "mutually exclusive");
    }
    out->format_voters = voters;
    return ERR_NONE;
}

static enum err choose_decoder(struct options *out, enum dump_decoder decoder,
                               struct err_text *text)
{
    if (out->dump.decoder != DUMP_TEXT && out->dump.decoder != decoder) {
        return ERR_FAIL(text, ERR_INVALID,
                        "only one decoder can be used: dump each topic's files separately");
    }
    out->dump.decoder = decoder;
    return ERR_NONE;
}

static enum err parse_max_bytes(struct options *out, const char *value, struct err_text *text)
{
    char *end = NULL;
    out->dump.max_bytes = strtoll(value, &end, 10);
    if (end == value || *end != '\0' || out->dump.max_bytes < 0) {
        return ERR_FAIL(text, ERR_INVALID, "--max-bytes %.80s: expected a number of bytes", value);
    }
    return ERR_NONE;
}

static enum err choose_help(struct options *out, const char *value, struct err_text *text)
{
    static const char *const names[] = {
        [HELP_SETTINGS] = "settings", [HELP_METRICS] = "metrics", [HELP_MAN] = "man"};
    int page = value == NULL ? HELP_USAGE
                             : FIND_INDEX(i, ARRAY_LENGTH(names),
                                          i != HELP_USAGE && strcmp(value, names[i]) == 0);
    if (page < 0) {
        return ERR_FAIL(text, ERR_INVALID,
                        "--help=%.80s: unknown help topic; use --help=settings, --help=metrics or "
                        "--help=man",
                        value);
    }
    out->help = true;
    out->help_page = (enum help_page)page;
    return ERR_NONE;
}

static enum err append_value(const struct option_row *row, const char *value, const char **values,
                             int *count, int max, const char *remedy, struct err_text *text)
{
    if (*count == max) {
        return ERR_FAIL(text, ERR_INVALID, "at most %d %s arguments are allowed: %s", max,
                        row->name, remedy);
    }
    values[(*count)++] = value;
    return ERR_NONE;
}

static enum err apply(const struct option_row *row, const char *value, struct options *out,
                      struct err_text *text)
{
    void *field = (char *)out + row->field_offset;
    switch (row->id) {
    case OPT_STORE:
        if (row->argument != NULL) {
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
    case OPT_CHECK_SCRAM:
        out->checks_scram |= row->id == OPT_CHECK_SCRAM;
        return append_value(row, value, out->scram, &out->scram_count, OPTIONS_SCRAM_MAX,
                            "add other users later", text);
    case OPT_FEATURE:
        return append_value(row, value, out->features, &out->feature_count, OPTIONS_FEATURES_MAX,
                            "name each feature once", text);
    case OPT_SET:
        return append_value(row, value, out->sets, &out->set_count, OPTIONS_SETS_MAX,
                            "put the settings in a file and use --config", text);
    case OPT_TOPIC:
        return append_value(row, value, out->dev.topics, &out->dev.topic_count, DEV_TOPICS_MAX,
                            "create other topics later", text);
    case OPT_USER:
        return append_value(row, value, out->dev.users, &out->dev.user_count, DEV_USERS_MAX,
                            "create other users later", text);
    case OPT_FILES:
        if (out->dump_files != NULL) {
            return ERR_FAIL(text, ERR_INVALID,
                            "--files can be given only once: separate the files with commas");
        }
        out->dump_files = value;
        break;
    case OPT_DECODER:
        return choose_decoder(out, row->decoder, text);
    case OPT_MAX_BYTES:
        return parse_max_bytes(out, value, text);
    case OPT_HELP:
        return choose_help(out, value, text);
    }
    return ERR_NONE;
}

static void add_options(struct parser *p, const struct command_row *command,
                        const struct option_row *table)
{
    for (const struct option_row *row = table; row->name != NULL; row++) {
        if (ARRAY_ANY(known, p->options, p->count, strcmp(known->row->name, row->name) == 0)) {
            continue; /* Commands that share an option differ only in its help. */
        }
        ASSERT(p->count < MAX_OPTIONS);
        int has_arg = row->id == OPT_HELP     ? optional_argument
                      : row->argument != NULL ? required_argument
                                              : no_argument;
        p->long_options[p->count] =
            (struct option){row->name + 2, has_arg, NULL, FIRST_OPTION + p->count};
        p->options[p->count++] = (struct known_option){row, command, false};
        if (row->letter != 0) {
            snprintf(p->letters + strlen(p->letters), 3, "%c%s", row->letter,
                     has_arg == required_argument ? ":" : "");
        }
    }
}

/* Returns the option for a result of getopt_long, or NULL. */
static struct known_option *find_option(struct parser *p, int code)
{
    int at = FIND_INDEX(i, p->count, code == FIRST_OPTION + i || code == p->options[i].row->letter);
    return at >= 0 ? &p->options[at] : NULL;
}

static enum err reject_argument(const struct command_row *command, const char *argument,
                                struct err_text *text)
{
    /* The value is omitted, because it may contain a password. */
    return ERR_FAIL(text, ERR_INVALID, "unknown argument '%.*s%s': see barnabasd %s%s--help",
                    (int)strcspn(argument, "="), argument,
                    strchr(argument, '=') != NULL ? "=..." : "", command->name,
                    command == commands ? "" : " ");
}

static enum err apply_positional(char *argument, struct options *out, struct err_text *text)
{
    if (out->command->operand != NULL) {
        out->paths[out->path_count++] = argument; /* This overwrites a parsed argument. */
        return ERR_NONE;
    }
    for (const struct command_row *c = commands + 1; c < commands + COMMANDS; c++) {
        if (strcmp(argument, c->name) != 0) {
            continue;
        }
        if (out->command != commands && out->command != c) {
            return ERR_FAIL(text, ERR_INVALID, "%s and %s are mutually exclusive",
                            out->command->name, c->name);
        }
        out->command = c;
        *(bool *)((char *)out + c->flag_offset) = true;
        return ERR_NONE;
    }
    return reject_argument(out->command, argument, text);
}

static enum err check_command(const struct parser *p, const struct options *options,
                              struct err_text *text)
{
    const struct command_row *command = options->command;
    for (const struct known_option *o = p->options; o < p->options + p->count; o++) {
        if (!o->is_used || o->command == command || has_option(command, o->row->name)) {
            continue;
        }
        if (o->command != commands) {
            return ERR_FAIL(text, ERR_INVALID, "%s requires the %s command", o->row->name,
                            o->command->name);
        }
        if (!reads_settings(command)) {
            return ERR_FAIL(text, ERR_INVALID, "%s cannot be used with the %s command",
                            o->row->name, command->name);
        }
    }
    if (command->operand != NULL && options->path_count == 0 && options->dump_files == NULL) {
        return ERR_FAIL(text, ERR_INVALID, "%s requires at least one %s", command->name,
                        command->operand);
    }
    if (options->is_setup && options->path_count > 1) {
        return ERR_FAIL(text, ERR_INVALID, "setup takes only the directory of this host's node");
    }
    if (options->checks_scram && options->format) {
        return ERR_FAIL(text, ERR_INVALID, "--check-scram cannot be used with the format command");
    }
    if (options->recovery.execute && options->recovery.copy_dir == NULL) {
        return ERR_FAIL(text, ERR_INVALID, "--execute requires --backup DIR");
    }
    return ERR_NONE;
}

enum err options_parse(int argc, char **argv, struct options *out, struct err_text *text)
{
    struct parser p = {.letters = "-:"};
    add_options(&p, commands, settings_options);
    for (int i = 0; i < COMMANDS; i++) {
        add_options(&p, &commands[i], commands[i].options);
    }
    *out = (struct options){.command = commands, .dump.max_bytes = INT64_MAX, .paths = argv + 1};
    enum err e = ERR_NONE;
    for (optind = 1; e == ERR_NONE && optind < argc;) {
        char *argument = argv[optind];
        int code = getopt_long(argc, argv, p.letters, p.long_options, NULL);
        struct known_option *option = find_option(&p, code == ':' ? optopt : code);
        if (code == POSITIONAL) {
            e = apply_positional(argument, out, text);
        } else if (option == NULL) {
            e = reject_argument(out->command, argument, text);
        } else if (code == ':') {
            err_set(text, "option %s requires a value (%s)", argument, option->row->argument);
            e = ERR_INVALID;
        } else {
            option->is_used = true;
            e = apply(option->row, optarg, out, text);
        }
    }
    return e != ERR_NONE || out->help ? e : check_command(&p, out, text);
}

static const struct exit_row {
    const char *code;
    const char *meaning;
} exits[] = {
    {"0", "clean shutdown, or the command succeeded and found no problem"},
    {"1", "an error that may pass: a disk is missing, full or failing, an address is not assigned, "
          "or the controllers are unreachable"},
    {"2", "invalid arguments or settings"},
    {"3", "an operator must act: a port or directory is in use or inaccessible, the data belongs "
          "to another cluster or node, the metadata is corrupt or unsupported, or the controllers "
          "have lost some"},
    {"4", "verify found only an incomplete write, which the next start removes"},
    {"5", "verify or dump-log found a wrong index or other file that the node rebuilds"},
    {"6", "verify or dump-log found damaged records, or damage to a file that cannot be rebuilt"},
    {"7", "verify or dump-log could not read everything, or the directory is in use"},
};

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

static void print_options(const char *heading, const struct option_row *table)
{
    char left[60];
    int width = 0;
    for (const struct option_row *row = table; row->name != NULL; row++) {
        option_text(row, left);
        width = MAX(width, (int)strlen(left) + 1);
    }
    for (const struct option_row *row = table; row->name != NULL; row++) {
        if (row == table) {
            printf("\n%s:\n", heading);
        }
        option_text(row, left);
        print_entry(left, width, option_help(row, (char[400]){""}));
    }
}

void options_help(const struct command_row *command)
{
    printf("usage: %s\n\n", command->usage);
    print_entry("", 0, command->help);
    if (reads_settings(command)) {
        print_options("settings", settings_options);
    }
    print_options("options", command->options);
    if (command == commands) {
        printf("\ncommands (see barnabasd COMMAND --help):\n");
        for (int i = 1; i < COMMANDS; i++) {
            print_entry(commands[i].name, 15, commands[i].help);
        }
    }
    printf("\nexit codes:\n");
    for (size_t i = 0; i < ARRAY_LENGTH(exits); i++) {
        if (strstr(command->exit_codes, exits[i].code) != NULL) {
            print_entry(exits[i].code, 2, exits[i].meaning);
        }
    }
}

static void add_man_options(struct bytes *to, const struct option_row *table)
{
    char left[60];
    for (const struct option_row *row = table; row->name != NULL; row++) {
        option_text(row, left);
        man_term(to, left, option_help(row, (char[400]){""}));
    }
}

void options_man(struct bytes *to)
{
    man_begin(to, "barnabasd", 8, version_release(), commands->help);
    man_heading(to, "SYNOPSIS");
    for (int i = 0; i < COMMANDS; i++) {
        man_command(to, commands[i].usage);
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
    add_man_options(to, settings_options);
    add_man_options(to, server_options);
    for (int i = 1; i < COMMANDS; i++) {
        char heading[60];
        snprintf(heading, sizeof heading, "COMMAND %s", commands[i].name);
        man_heading(to, heading);
        man_term(to, commands[i].usage, commands[i].help);
        add_man_options(to, commands[i].options);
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
    man_term(to, "TMPDIR", "Where the dev command stores its data (default /tmp).");
    man_heading(to, "EXIT STATUS");
    for (size_t i = 0; i < ARRAY_LENGTH(exits); i++) {
        man_term(to, exits[i].code, exits[i].meaning);
    }
    man_heading(to, "SEE ALSO");
    man_text(to, "barnabas(1), and the manual in share/doc/barnabasd, which begins with README.md");
    man_heading(to, "SETTINGS");
    man_text(to, "Settings have the same names and meanings as in Apache Kafka. The section names "
                 "of an INI file are ignored. Each setting is listed with its default, "
                 "type and valid values.");
}
