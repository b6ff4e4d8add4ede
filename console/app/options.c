#include "console/app/options.h"

#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/manpage_generator.h"
#include "console/cluster/config/client_config.h"
#include "console/term/key_bindings.h"
#include "console/app/ui_script_runner.h"
#include "console/ui/ui.h"

static const char *parse_confirm(struct options *o, const char *value)
{
    int i = 0;
    while (i < OPTIONS_MAX_CONFIRM && o->confirm[i] != NULL) {
        i++;
    }
    if (i == OPTIONS_MAX_CONFIRM) {
        return "at most two --confirm options";
    }
    o->confirm[i] = value;
    return NULL;
}

static const char *parse_once(struct options *o, const char *value)
{
    o->once = true;
    return view_by_name(value, &o->view) || view_extra_by_name(value, &o->view)
               ? NULL
               : "overview, brokers, topics, partitions, groups, quorum, events, reassignments, "
                 "configs, log-dirs, group, messages or contexts";
}

static const char *parse_wait_healthy(struct options *o, const char *value)
{
    o->wait_healthy = true;
    o->check = true;
    (void)value;
    return NULL;
}

static const char *parse_format(struct options *o, const char *value)
{
    static const char *const names[] = {
        [FORMAT_TABLE] = "table", [FORMAT_JSON] = "json", [FORMAT_CSV] = "csv"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcmp(value, names[i]) == 0) {
            o->format = (enum output_format)i;
            return NULL;
        }
    }
    return "table, json or csv";
}

static bool parse_seconds(const char *value, double min, double max, int64_t *out_ms)
{
    char *end = NULL;
    double seconds = strtod(value, &end);
    if (end == value || *end != '\0' || !(seconds >= min && seconds <= max)) {
        return false;
    }
    *out_ms = (int64_t)(seconds * 1000);
    return true;
}

static const char *parse_timeout(struct options *o, const char *value)
{
    return parse_seconds(value, 0.1, 3600, &o->timeout_ms) ? NULL
                                                           : "a number of seconds from 0.1 to 3600";
}

static const char *parse_interval(struct options *o, const char *value)
{
    return parse_seconds(value, UI_MIN_INTERVAL_MS / 1000.0, UI_MAX_INTERVAL_MS / 1000.0,
                         &o->interval_ms)
               ? NULL
               : "a number of seconds from 0.5 to 600";
}

static const char *parse_help(struct options *o, const char *value)
{
    o->help = true;
    o->man = strcmp(value, "man") == 0;
    return value[0] == '\0' || o->man ? NULL : "--help or --help=man";
}

#define FIELD(member) .field_offset = offsetof(struct options, member)

/* The table of command-line options. Each option is handled in one of three ways: by its `parse`
 * function, as the client connection setting named in `setting`, or by storing its value at
 * `field_offset` in struct options (a string, or a bool for a flag). */
static const struct option_row {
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
} rows[] = {
    {"bootstrap-server", 'b', "HOST:PORT[,...]", "brokers to connect to (default: 127.0.0.1:9092)",
     FIELD(target.bootstrap)},
    {"context", 'c', "NAME", "connect to a cluster defined in ~/.config/barnabas/console.ini",
     FIELD(target.context)},
    {"command-config", 0, "FILE", .setting = "command.config"},
    {"password-file", 0, "FILE", .setting = "password.file"},
    {"socks5", 0, "HOST:PORT", .setting = "socks5"},
    {"map", 0, "FROM=TO[,...]", .setting = "map"},
    {"read-only", 0, NULL, "reject all changes to the cluster", FIELD(target.read_only)},
    {"once", 0, "VIEW",
     "print one view and exit: overview, brokers, topics, partitions [TOPIC], groups, quorum, "
     "events, reassignments, configs [TOPIC|BROKER], log-dirs, contexts, group NAME, messages "
     "TOPIC:PARTITION [earliest|latest|OFFSET|-N|TIME]",
     .parse = parse_once},
    {"replay", 0, "FILE|last",
     "play back recorded cluster state instead of connecting to a cluster; with --once, print the "
     "last recorded state",
     FIELD(replay)},
    {"mock", 0, "FILE", "use a simulated cluster described by FILE", FIELD(mock)},
    {"script", 0, "FILE", "run without a terminal, reading key presses from the script FILE",
     FIELD(script)},
    {"no-history", 0, NULL,
     "do not record cluster state for later playback (by default the last hour, up to 64 MB, is "
     "kept in $XDG_STATE_HOME/barnabas/history)",
     FIELD(no_history)},
    {"redact", 0, NULL, "hash the names of topics, groups, hosts and clients in recordings",
     FIELD(redact)},
    {"check", 0, NULL, "print the health of the cluster and report it in the exit status",
     FIELD(check)},
    {"wait-healthy", 0, NULL,
     "like --check, but first wait until the cluster is healthy or --timeout expires",
     .parse = parse_wait_healthy},
    {"dry-run", 0, NULL, "preview a command without changing anything", FIELD(dry_run)},
    {"confirm", 0, "NAME",
     "confirm a destructive command by repeating the name of its topic, group or broker. If "
     "console.ini marks the cluster as protected, first pass another --confirm with the cluster's "
     "name",
     .parse = parse_confirm},
    {"format", 0, "table|json|csv",
     "output format (default: table). CSV works with --once and prints raw numbers without units. "
     "The JSON format is described in console/docs/json.md",
     .parse = parse_format},
    {"timeout", 0, "SECONDS", "how long to wait for the cluster (default: 5)",
     .parse = parse_timeout},
    {"interval", 0, "SECONDS", "refresh interval (default: 2)", .parse = parse_interval},
    {"version", 0, NULL, "print the version and exit", FIELD(version)},
    {"help", 'h', "[=man]", "print this help, or the manual page, and exit", .parse = parse_help},
};
/* getopt_long returns FIRST_LONG_OPTION + i for the long form of rows[i]. */
enum { OPTION_COUNT = sizeof rows / sizeof *rows, FIRST_LONG_OPTION = 256 };

static const struct setting_def *setting_of(const struct option_row *row)
{
    const struct setting_def *def = client_config_defs;
    while (strcmp(def->name, row->setting) != 0) {
        def++;
    }
    return def;
}

static const char *help_of(const struct option_row *row)
{
    return row->setting != NULL ? setting_of(row)->doc : row->help;
}

/* Stores the value of a connection option such as --socks5. It is validated later, together with
 * the cluster's settings from console.ini. */
static const char *store_setting(struct options *o, const struct option_row *row, const char *value)
{
    if (o->target.set_count == TARGET_MAX_SET) {
        return "fewer connection options on the command line; move some to console.ini";
    }
    o->target.set[o->target.set_count++] = (struct target_option){row->name, row->setting, value};
    return value[0] == '\0' ? row->value : NULL;
}

/* Returns NULL if the value is valid, otherwise a description of the expected value. */
static const char *store_option(struct options *o, const struct option_row *row, const char *value)
{
    if (row->parse != NULL) {
        return row->parse(o, value);
    }
    if (row->setting != NULL) {
        return store_setting(o, row, value);
    }
    void *field = (char *)o + row->field_offset;
    if (row->value == NULL) {
        *(bool *)field = true;
        return NULL;
    }
    *(const char **)field = value;
    return value[0] == '\0' ? row->value : NULL;
}

/* Parses the option at argv[1] and leaves optind at the argument after it. */
static enum err parse_option(int argc, char **argv, struct options *o, struct err_text *text)
{
    struct option long_options[OPTION_COUNT + 1] = {{0}};
    for (int i = 0; i < OPTION_COUNT; i++) {
        int has_arg = rows[i].value == NULL     ? no_argument
                      : rows[i].value[0] == '[' ? optional_argument
                                                : required_argument;
        long_options[i] = (struct option){rows[i].name, has_arg, NULL, FIRST_LONG_OPTION + i};
    }
    optind = 0; /* Resets the internal state of getopt_long. */
    int result = getopt_long(argc, argv, "+:b:c:h::", long_options, NULL);
    int code = result == '?' || result == ':' ? optopt : result;
    const struct option_row *row = NULL;
    for (int i = 0; i < OPTION_COUNT; i++) {
        if (code == FIRST_LONG_OPTION + i || (code != 0 && code == rows[i].letter)) {
            row = &rows[i];
        }
    }
    if (row == NULL) {
        err_set(text, "unknown option %.80s; see --help", argv[1]);
    } else if (result == '?') {
        err_set(text, "--%s takes no value", row->name);
    } else if (result == ':') {
        err_set(text, "--%s needs a value: %s", row->name, row->value);
    } else {
        const char *value = optarg == NULL ? "" : optarg;
        const char *expected = store_option(o, row, value);
        if (expected == NULL) {
            return ERR_NONE;
        }
        err_set(text, "--%s %.80s: expected %s", row->name, value, expected);
    }
    return ERR_INVALID;
}

/* Reports an unknown command, with a hint if the word looks like a view name or a broker
 * address. */
static void report_unknown_command(const char *word, struct err_text *text)
{
    enum view_id view;
    if (view_by_name(word, &view) || view_extra_by_name(word, &view)) {
        err_set(text, "%.80s is a view, not a command; use --once %.80s", word, word);
    } else if (strchr(word, ':') != NULL) {
        err_set(text, "unknown command %.80s; to connect to a broker, use -b %.80s", word, word);
    } else {
        err_set(text, "unknown command %.80s; see --help", word);
    }
}

/* Parses the non-option arguments: a command, or the arguments of the --once view. */
static enum err parse_operands(struct options *o, char **words, int count, struct err_text *text)
{
    for (int i = 0; i < OPTIONS_MAX_WORDS; i++) {
        o->words[i] = i + 1 < count ? words[i + 1] : "";
    }
    if (count == 0 && o->dry_run) {
        err_set(text, "--dry-run requires a command; see --help");
        return ERR_INVALID;
    }
    if (count == 0) {
        return ERR_NONE;
    }
    /* With --once, the positional arguments belong to the view, as in "--once group NAME". */
    if (o->once) {
        for (int i = 0; i < OPTIONS_MAX_WORDS; i++) {
            o->words[i] = i < count ? words[i] : "";
        }
        o->word_count = count;
        return ERR_NONE;
    }
    const char *next = count > 1 ? words[1] : "";
    const struct command *c = commands_find(words[0], next);
    /* "topic NAME" opens a screen in the interactive console, but is not valid as a shell command.
     * There, NAME is probably a misspelled subcommand such as "create", so report a usage error. */
    if (c != NULL && c->id == COMMAND_OPEN) {
        c = NULL;
    }
    if (c == NULL ? !commands_usage(words[0], next, text) : !commands_in_shell(c)) {
        report_unknown_command(words[0], text);
        return ERR_INVALID;
    }
    if (c == NULL || count - 1 < c->min_args || count - 1 > c->max_args) {
        commands_usage(words[0], next, text);
        return ERR_INVALID;
    }
    o->command = c->id;
    o->name = words[0];
    o->word_count = count - 1;
    return ERR_NONE;
}

enum err options_parse(int argc, char **argv, struct options *out, struct err_text *text)
{
    *out = (struct options){.timeout_ms = 5000, .interval_ms = 2000};
    char *words[OPTIONS_MAX_WORDS + 2];
    int word_count = 0;
    for (int i = 1; i < argc;) {
        /* Collect positional arguments by hand, because getopt_long would mistake a negative number
         * (such as the offset shift -20) for an option. */
        const char *arg = argv[i];
        if (arg[0] != '-' || (arg[1] >= '0' && arg[1] <= '9')) {
            words[word_count] = argv[i++];
            word_count += word_count < OPTIONS_MAX_WORDS + 1;
        } else if (parse_option(argc - i + 1, argv + i - 1, out, text) == ERR_NONE) {
            i += optind - 1;
        } else {
            return ERR_INVALID;
        }
    }
    return parse_operands(out, words, word_count, text);
}

static const struct form {
    const char *line;
    const char *help;
} forms[] = {
    {"barnabas [-b HOST:PORT[,...]]", "start the console (? for help, q to quit)"},
    {"barnabas --once VIEW [--format json]", "print one view of the cluster and exit"},
    {"barnabas --check", "check the health of the cluster"},
    {"barnabas COMMAND ...", "make a change to the cluster"},
};

static const struct status_row {
    const char *mode;
    const char *meaning;
} statuses[] = {
    {"interactive, --once",
     "0: success; 1: terminal lost or script failed; 2: invalid arguments or no terminal; 3: no "
     "broker responded in time, or the named object does not exist"},
    {"--check, --wait-healthy",
     "0: ok; 1: warning; 2: critical; 3: health unknown, or invalid arguments"},
    {"commands", "0: the change was applied, was not needed, or passed --dry-run; 1: not applied "
                 "or partly applied; 2: invalid arguments; 3: outcome unknown"},
};

static const char summary[] = "monitor and administer a Kafka-compatible cluster";
static const char commands_intro[] =
    "Each command prints its plan, rechecks it against the cluster, then runs it.";

/* Formats an option's synopsis, such as "-b, --bootstrap-server HOST:PORT[,...]". */
static void option_text(const struct option_row *row, const char *no_letter, char out[80])
{
    char letter[8];
    snprintf(letter, sizeof letter, "-%c, ", row->letter);
    snprintf(out, 80, "%s--%s%s%s", row->letter == 0 ? no_letter : letter, row->name,
             row->value == NULL || row->value[0] == '[' ? "" : " ",
             row->value == NULL ? "" : row->value);
}

static const char *help_of_command(const struct command *c, char out[TEXT_MAX])
{
    out[0] = '\0';
    text_add(out, "%s%s%s", c->help, c->confirm == NULL ? "" : "; requires --confirm ",
             c->confirm == NULL ? "" : c->confirm);
    return out;
}

enum { HELP_COLUMNS = 80, HELP_INDENT = 32 };

/* Prints a term and its wrapped description. A long term gets a line of its own. */
static void print_help_entry(FILE *to, const char *term, const char *text)
{
    int column = fprintf(to, "  %s", term);
    if (column + 2 > HELP_INDENT) {
        fputc('\n', to);
        column = 0;
    }
    for (size_t size = 0; (size = text_line(text, HELP_COLUMNS - HELP_INDENT)) > 0; text += size) {
        int length = (int)size - (text[size - 1] == ' ');
        fprintf(to, "%*s%.*s\n", HELP_INDENT - column, "", length, text);
        column = 0;
    }
}

void options_help(FILE *to)
{
    char left[80];
    char help[TEXT_MAX];
    int count = 0;
    const struct command *commands = commands_table(&count);
    fprintf(to, "barnabas: %s\n\n", summary);
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        print_help_entry(to, forms[i].line, forms[i].help);
    }
    fprintf(to, "\nOptions:\n");
    for (size_t i = 0; i < OPTION_COUNT; i++) {
        option_text(&rows[i], "    ", left);
        print_help_entry(to, left, help_of(&rows[i]));
    }
    fprintf(to, "\nCommands:\n  %s\n\n", commands_intro);
    for (int i = 0; i < count; i++) {
        if (commands_in_shell(&commands[i])) {
            snprintf(left, sizeof left, "%s%s", commands[i].name, commands[i].synopsis);
            print_help_entry(to, left, help_of_command(&commands[i], help));
        }
    }
    fprintf(to, "\nExit status:\n");
    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++) {
        print_help_entry(to, statuses[i].mode, statuses[i].meaning);
    }
}

/* Documents the APIs and ACLs that each screen needs. */
static void man_screens(struct bytes *to)
{
    man_heading(to, "SCREENS");
    man_text(to,
             "Each screen uses the APIs below, which require the ACLs in parentheses. Data that "
             "the user may not read is marked as denied. Every screen also uses DescribeConfigs, "
             "DescribeQuorum and DescribeLogDirs for the health status. ListPartitionReassignments "
             "is sent along with Metadata and is skipped if it is denied.");
    for (int i = 0; i < VIEW_COUNT; i++) {
        const struct view_ops *ops = view_ops_of((enum view_id)i);
        struct bytes needs = {0};
        for (int part = 0; part < MODEL_PART_COUNT; part++) {
            if ((ops->parts >> part & 1) != 0) {
                bytes_printf(&needs, "%s%s", needs.size == 0 ? "" : "; ",
                             view_required_acls((enum model_part_id)part));
            }
        }
        if (needs.size > 0) {
            bytes_append(&needs, "", 1);
            man_term(to, ops->name, (const char *)needs.data);
        }
        bytes_free(&needs);
    }
}

static void man_settings(struct bytes *to)
{
    man_heading(to, "CONNECTING");
    man_text(
        to, "These connection settings go in a section of console.ini. Those that are Kafka client "
            "properties may also go in the file given by --command-config. If the settings contain "
            "no password, it is read from --password-file or BARNABAS_PASSWORD, or prompted for.");
    for (const struct setting_def *def = client_config_defs; def->name != NULL; def++) {
        if (def->effect == EFFECT_IMPLEMENTED) {
            man_term(to, def->name, def->doc);
        }
    }
}

static void man_keys(struct bytes *to)
{
    char left[80];
    int keys = 0;
    const struct key_binding *table = keys_table(&keys);
    man_heading(to, "KEYS");
    for (int i = 0; i < keys; i++) {
        char name[16];
        left[0] = '\0';
        for (int k = 0; k < 4 && table[i].keys[k] != 0; k++) {
            size_t used = strlen(left);
            snprintf(left + used, sizeof left - used, "%s%s", k == 0 ? "" : ", ",
                     keys_name(table[i].keys[k], name));
        }
        man_term(to, left, table[i].help);
    }
}

static void man_commands(struct bytes *to, bool in_shell)
{
    char left[80];
    char help[TEXT_MAX];
    int count = 0;
    const struct command *commands = commands_table(&count);
    for (int i = 0; i < count; i++) {
        if (commands_in_shell(&commands[i]) == in_shell) {
            snprintf(left, sizeof left, "%s%s", commands[i].name, commands[i].synopsis);
            man_term(to, left, help_of_command(&commands[i], help));
        }
    }
}

static void man_scripts(struct bytes *to)
{
    char left[80];
    man_heading(to, "SCRIPTS");
    man_text(to, "Each line of a --script file is one step. A step runs after all responses to the "
                 "previous step have been displayed, so scripts need no sleeps. With --mock, the "
                 "clock is frozen between steps.");
    for (const struct script_verb *v = script_verbs(); v->name != NULL; v++) {
        snprintf(left, sizeof left, "%s %s", v->name, v->words);
        man_term(to, left, v->help);
    }
}

void options_man(struct bytes *to)
{
    char left[80];
    man_begin(to, "barnabas", 1, BARNABAS_VERSION, summary);
    man_heading(to, "SYNOPSIS");
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        man_command(to, forms[i].line);
    }
    man_heading(to, "DESCRIPTION");
    man_text(to, "barnabas shows the brokers, topics, partition leaders, follower lag, consumer "
                 "groups and metadata quorum of a Barnabas or Apache Kafka cluster, and performs "
                 "administrative changes. The interactive console previews every change and "
                 "applies it only after you press y.");
    man_heading(to, "OPTIONS");
    for (size_t i = 0; i < OPTION_COUNT; i++) {
        option_text(&rows[i], "", left);
        man_term(to, left, help_of(&rows[i]));
    }
    man_heading(to, "COMMANDS");
    man_text(to, commands_intro);
    man_commands(to, true);
    man_keys(to);
    man_heading(to, "INTERACTIVE COMMANDS");
    man_text(to, "Press : in the console to type a command. Every command in the COMMANDS section "
                 "is accepted, except \"plans\". If you omit the partition or group (or the "
                 "broker, for \"evacuate\" and \"restore\"), the selected table row is used. "
                 "Typing a screen name such as \"topics\" opens that screen, and \"topics /REGEX\" "
                 "also filters it. These additional commands are available:");
    man_commands(to, false);
    man_screens(to);
    man_scripts(to);
    man_settings(to);
    man_heading(to, "EXIT STATUS");
    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++) {
        man_term(to, statuses[i].mode, statuses[i].meaning);
    }
    man_heading(to, "ENVIRONMENT");
    man_term(to, "BARNABAS_PASSWORD", "the password of the user in sasl.jaas.config");
    man_term(to, "NO_COLOR", "when set, no colours are used");
    man_term(to, "LC_ALL, LC_CTYPE, LANG",
             "a UTF-8 locale enables Unicode lines and symbols; other locales use ASCII");
    man_term(to, "XDG_STATE_HOME",
             "base directory for the audit log, plans and history (default: ~/.local/state)");
    man_term(to, "XDG_CONFIG_HOME", "base directory of barnabas/console.ini (default: ~/.config)");
    man_heading(to, "FILES");
    man_term(to, "~/.config/barnabas/console.ini",
             "one section per cluster, with bootstrap.servers = HOST:PORT[,...] and any settings "
             "from CONNECTING. Without -b or -c, the console uses the only section, or the section "
             "named default");
    man_term(
        to, "$XDG_STATE_HOME/barnabas/audit.jsonl",
        "the audit log, with a line before and after each request that changes the cluster: user, "
        "host, old and new values, and how to undo the change. Entries also go to syslog");
    man_term(to, "$XDG_STATE_HOME/barnabas/plans/",
             "the plan of each change, saved before it starts so that an interrupted change can be "
             "resumed or undone");
    man_term(to, "$XDG_STATE_HOME/barnabas/history/",
             "the cluster state recorded during the last hour, up to 64 MB, for playback; it "
             "contains no record keys, record values or configs");
    man_heading(to, "SEE ALSO");
    man_text(to, "barnabasd(8)");
}
