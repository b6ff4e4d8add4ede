#include "console/app/options.h"

#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/manpage.h"
#include "console/cluster/config/client_config.h"
#include "console/term/key_table.h"
#include "console/app/script.h"
#include "console/ui/ui.h"

static const char *take_confirm(struct options *o, const char *value)
{
    int i = 0;
    while (i < OPTIONS_MAX_CONFIRM && o->confirm[i] != NULL) {
        i++;
    }
    if (i == OPTIONS_MAX_CONFIRM) {
        return "two names at most";
    }
    o->confirm[i] = value;
    return NULL;
}

static const char *take_once(struct options *o, const char *value)
{
    o->once = true;
    return view_by_name(value, &o->view) || view_of_one(value, &o->view)
               ? NULL
               : "overview, brokers, topics, partitions, groups, quorum, events, reassignments, "
                 "configs, log-dirs, group, messages or contexts";
}

static const char *take_wait_healthy(struct options *o, const char *value)
{
    o->wait_healthy = true;
    o->check = true;
    (void)value;
    return NULL;
}

static const char *take_format(struct options *o, const char *value)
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

static bool seconds_of(const char *value, double min, double max, int64_t *out_ms)
{
    char *end = NULL;
    double seconds = strtod(value, &end);
    if (end == value || *end != '\0' || !(seconds >= min && seconds <= max)) {
        return false;
    }
    *out_ms = (int64_t)(seconds * 1000);
    return true;
}

static const char *take_timeout(struct options *o, const char *value)
{
    return seconds_of(value, 0.1, 3600, &o->timeout_ms) ? NULL : "seconds, 0.1 to 3600";
}

static const char *take_interval(struct options *o, const char *value)
{
    return seconds_of(value, UI_MIN_INTERVAL_MS / 1000.0, UI_MAX_INTERVAL_MS / 1000.0,
                      &o->interval_ms)
               ? NULL
               : "seconds, 0.5 to 600";
}

static const char *take_help(struct options *o, const char *value)
{
    o->help = true;
    o->man = strcmp(value, "man") == 0;
    return value[0] == '\0' || o->man ? NULL : "nothing, or man";
}

#define FIELD(member) .field_offset = offsetof(struct options, member)

/* An option has a parse function, or names a connection setting, or is stored directly in a field
 * of struct options: a string if the option takes a value, otherwise a bool. */
static const struct option_row {
    const char *name;
    char letter;       /* The short option, or 0. */
    const char *value; /* Placeholder for the value, in brackets if optional. NULL for a flag. */
    const char *help;
    /* Returns NULL if the value is valid, otherwise a description of the expected value. */
    const char *(*parse)(struct options *o, const char *value);
    const char *setting; /* A setting from client_config.h, which also supplies the help text. */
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
     .parse = take_once},
    {"replay", 0, "FILE|last",
     "play a recording instead of connecting to a cluster; with --once, print its last snapshot",
     FIELD(replay)},
    {"mock", 0, "FILE", "use a simulated cluster described by FILE", FIELD(mock)},
    {"script", 0, "FILE", "run the key script FILE without a terminal", FIELD(script)},
    {"no-history", 0, NULL,
     "do not record snapshots (by default the last hour, up to 64 MB, is kept in "
     "$XDG_STATE_HOME/barnabas/history)",
     FIELD(no_history)},
    {"redact", 0, NULL, "hash the names of topics, groups, hosts and clients in recordings",
     FIELD(redact)},
    {"check", 0, NULL, "print the health of the cluster and report it in the exit status",
     FIELD(check)},
    {"wait-healthy", 0, NULL,
     "like --check, but first wait until the cluster is healthy or --timeout expires",
     .parse = take_wait_healthy},
    {"dry-run", 0, NULL, "preview a command without changing anything", FIELD(dry_run)},
    {"confirm", 0, "NAME",
     "confirm a command by naming the target of a destructive change, or the protected cluster",
     .parse = take_confirm},
    {"format", 0, "table|json|csv",
     "output format (default: table); csv is for --once and uses raw bytes, milliseconds and "
     "records per second; for json see console/JSON.md",
     .parse = take_format},
    {"timeout", 0, "SECONDS", "how long to wait for the cluster (default: 5)",
     .parse = take_timeout},
    {"interval", 0, "SECONDS", "refresh interval (default: 2)", .parse = take_interval},
    {"version", 0, NULL, "print the version and exit", FIELD(version)},
    {"help", 'h', "[=man]", "print this help, or the manual page, and exit", .parse = take_help},
};
/* getopt_long returns FIRST_LONG_OPTION + i for the long form of rows[i]. */
enum { OPTION_COUNT = sizeof rows / sizeof *rows, FIRST_LONG_OPTION = 256 };

static const struct setting_def *setting_of(const struct option_row *row)
{
    const struct setting_def *def = way_rows;
    while (strcmp(def->name, row->setting) != 0) {
        def++;
    }
    return def;
}

static const char *help_of(const struct option_row *row)
{
    return row->setting != NULL ? setting_of(row)->doc : row->help;
}

/* Whether the value is right is seen when all are known. */
static const char *take_setting(struct options *o, const struct option_row *row, const char *value)
{
    if (o->target.set_count == TARGET_MAX_SET) {
        return "fewer of these";
    }
    o->target.set[o->target.set_count++] = (struct target_set){row->name, row->setting, value};
    return value[0] == '\0' ? row->value : NULL;
}

/* Returns NULL if the value is valid, otherwise a description of the expected value. */
static const char *store_option(struct options *o, const struct option_row *row, const char *value)
{
    if (row->parse != NULL) {
        return row->parse(o, value);
    }
    if (row->setting != NULL) {
        return take_setting(o, row, value);
    }
    void *field = (char *)o + row->field_offset;
    if (row->value == NULL) {
        *(bool *)field = true;
        return NULL;
    }
    *(const char **)field = value;
    return value[0] == '\0' ? row->value : NULL;
}

/* Parses the option at argv[optind] and advances optind past it. */
static enum err parse_option(int argc, char **argv, struct options *o, struct err_text *text)
{
    struct option long_options[OPTION_COUNT + 1] = {{0}};
    for (int i = 0; i < OPTION_COUNT; i++) {
        int has_arg = rows[i].value == NULL     ? no_argument
                      : rows[i].value[0] == '[' ? optional_argument
                                                : required_argument;
        long_options[i] = (struct option){rows[i].name, has_arg, NULL, FIRST_LONG_OPTION + i};
    }
    const char *arg = argv[optind];
    int result = getopt_long(argc, argv, "+:b:c:h::", long_options, NULL);
    int code = result == '?' || result == ':' ? optopt : result;
    const struct option_row *row = NULL;
    for (int i = 0; i < OPTION_COUNT; i++) {
        if (code == FIRST_LONG_OPTION + i || (code != 0 && code == rows[i].letter)) {
            row = &rows[i];
        }
    }
    if (row == NULL) {
        err_set(text, "unknown option %.80s; see --help", arg);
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

/* Who says no command may have meant a screen, or a broker. */
static void say_no_command(const char *word, struct err_text *text)
{
    enum view_id view;
    if (view_by_name(word, &view) || view_of_one(word, &view)) {
        err_set(text, "%.80s is no command but a screen: --once %.80s prints it", word, word);
    } else if (strchr(word, ':') != NULL) {
        err_set(text, "%.80s is no command; a broker is named by -b %.80s", word, word);
    } else {
        err_set(text, "%.80s is no command; --help lists them", word);
    }
}

/* What is left when the options are taken out. */
static enum err take_words(struct options *o, char **words, int count, struct err_text *text)
{
    for (int i = 0; i < OPTIONS_MAX_WORDS; i++) {
        o->words[i] = i + 1 < count ? words[i + 1] : "";
    }
    if (count == 0 && o->dry_run) {
        err_set(text, "--dry-run is of a command; --help lists them");
        return ERR_INVALID;
    }
    if (count == 0) {
        return ERR_NONE;
    }
    if (o->once) { /* of what */
        for (int i = 0; i < OPTIONS_MAX_WORDS; i++) {
            o->words[i] = i < count ? words[i] : "";
        }
        o->word_count = count;
        return ERR_NONE;
    }
    const char *next = count > 1 ? words[1] : "";
    const struct command *c = commands_find(words[0], next);
    if (c != NULL && c->id == COMMAND_OPEN) { /* --once does that: it may be a change misspelt */
        c = NULL;
    }
    if (c == NULL ? !commands_usage(words[0], next, text) : !commands_in_shell(c)) {
        say_no_command(words[0], text);
        return ERR_INVALID;
    }
    if (c == NULL || count - 1 < c->least || count - 1 > c->most) {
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
    optind = 1;
    while (optind < argc) {
        /* Operands are collected here because getopt_long would treat -20 as an option. */
        const char *arg = argv[optind];
        if (arg[0] != '-' || (arg[1] >= '0' && arg[1] <= '9')) {
            words[word_count] = argv[optind++];
            word_count += word_count < OPTIONS_MAX_WORDS + 1;
        } else if (parse_option(argc, argv, out, text) != ERR_NONE) {
            return ERR_INVALID;
        }
    }
    return take_words(out, words, word_count, text);
}

static const struct form {
    const char *line;
    const char *help;
} forms[] = {
    {"barnabas [-b HOST:PORT[,...]]", "live; ? shows the keys, q leaves"},
    {"barnabas --once VIEW [--format json]", "print one snapshot"},
    {"barnabas --check", "print whether all is well"},
    {"barnabas COMMAND ...", "change something"},
};

static const struct status_row {
    const char *of;
    const char *means;
} statuses[] = {
    {"screens, --once",
     "0 good, 1 the terminal was lost or a script failed, 2 wrong arguments or no terminal, 3 no "
     "broker answered in time, or there is nothing of the name given"},
    {"--check, --wait-healthy",
     "0 ok, 1 warning, 2 critical, 3 not enough could be learnt to judge, or wrong arguments"},
    {"commands", "0 done, or so already, or possible (--dry-run); 1 nothing or only a part was "
                 "changed; 2 wrong arguments; 3 it is not known"},
};

static const char what[] = "watch a cluster that speaks Kafka's protocol, and act on it";
static const char how_commands[] =
    "Each command prints its plan, rechecks it against the cluster, then runs it.";

/* "-b, --bootstrap-server HOST:PORT[,...]" */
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
    text_add(out, "%s%s%s", c->help, c->confirm == NULL ? "" : "; --confirm ",
             c->confirm == NULL ? "" : c->confirm);
    return out;
}

enum { HELP_COLUMNS = 80, HELP_INDENT = 32 };

/* Prints a term and its wrapped description. A long term gets a line of its own. */
static void print_line(FILE *to, const char *term, const char *text)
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
    fprintf(to, "barnabas: %s\n\n", what);
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        print_line(to, forms[i].line, forms[i].help);
    }
    fprintf(to, "\nOptions:\n");
    for (size_t i = 0; i < OPTION_COUNT; i++) {
        option_text(&rows[i], "    ", left);
        print_line(to, left, help_of(&rows[i]));
    }
    fprintf(to, "\nCommands:\n  %s\n\n", how_commands);
    for (int i = 0; i < count; i++) {
        if (commands_in_shell(&commands[i])) {
            snprintf(left, sizeof left, "%s%s", commands[i].name, commands[i].words);
            print_line(to, left, help_of_command(&commands[i], help));
        }
    }
    fprintf(to, "\nExit status:\n");
    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++) {
        print_line(to, statuses[i].of, statuses[i].means);
    }
}

/* Each screen, what it asks and which rights that takes. */
static void man_screens(struct bytes *to)
{
    man_heading(to, "SCREENS");
    man_text(to, "What each asks the cluster, and the rights (ACLs) that takes; what is refused is "
                 "marked as denied, and the rest is shown. The verdict above each rests on "
                 "DescribeConfigs, DescribeQuorum and DescribeLogDirs, which are asked on all. "
                 "ListPartitionReassignments is asked with Metadata, and passed over when it is "
                 "refused.");
    for (int i = 0; i < VIEW_COUNT; i++) {
        const struct view_ops *ops = view_ops_of((enum view_id)i);
        struct bytes needs = {0};
        for (int part = 0; part < MODEL_PART_COUNT; part++) {
            if ((ops->parts >> part & 1) != 0) {
                bytes_printf(&needs, "%s%s", needs.size == 0 ? "" : "; ",
                             view_part_needs((enum model_part_id)part));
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
    man_text(to, "What can be said of how a cluster is reached, by Kafka's names. It stands in a "
                 "section of console.ini or, but for the first few, in a file of Kafka's client "
                 "properties that --command-config names. A password that is not there is taken "
                 "from the file that --password-file names, from BARNABAS_PASSWORD, or asked for.");
    for (const struct setting_def *def = way_rows; def->name != NULL; def++) {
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
            snprintf(left, sizeof left, "%s%s", commands[i].name, commands[i].words);
            man_term(to, left, help_of_command(&commands[i], help));
        }
    }
}

static void man_scripts(struct bytes *to)
{
    char left[80];
    man_heading(to, "SCRIPTS");
    man_text(to,
             "A line of --script FILE is a step, taken when every answer to the one before is in "
             "and shown: a script needs no sleeps. On a --mock time stands still between them.");
    for (const struct script_verb *v = script_verbs(); v->name != NULL; v++) {
        snprintf(left, sizeof left, "%s %s", v->name, v->words);
        man_term(to, left, v->help);
    }
}

void options_man(struct bytes *to)
{
    char left[80];
    man_begin(to, "barnabas", 1, BARNABAS_VERSION, what);
    man_heading(to, "SYNOPSIS");
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        man_command(to, forms[i].line);
    }
    man_heading(to, "DESCRIPTION");
    man_text(to, "Shows brokers, topics, partition leaders, the lag of every follower, consumer "
                 "groups and the metadata quorum of a cluster, Barnabas or Apache Kafka, and lets "
                 "an operator act on it. Every change is shown before it is made: y alone agrees, "
                 "and what was said is what is done.");
    man_heading(to, "OPTIONS");
    for (size_t i = 0; i < OPTION_COUNT; i++) {
        option_text(&rows[i], "", left);
        man_term(to, left, help_of(&rows[i]));
    }
    man_heading(to, "COMMANDS");
    man_text(to, how_commands);
    man_commands(to, true);
    man_keys(to);
    man_heading(to, "TYPED ON THE SCREENS");
    man_text(to,
             "After : all COMMANDS but plans can be typed, too. A TOPIC:PARTITION, a GROUP and the "
             "BROKER of evacuate and restore may be left out: it is that of the row then. The name "
             "of a screen opens it, as topics; topics /RE keeps the rows that match. Besides:");
    man_commands(to, false);
    man_screens(to);
    man_scripts(to);
    man_settings(to);
    man_heading(to, "EXIT STATUS");
    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++) {
        man_term(to, statuses[i].of, statuses[i].means);
    }
    man_heading(to, "ENVIRONMENT");
    man_term(to, "BARNABAS_PASSWORD", "the password of the user in sasl.jaas.config");
    man_term(to, "NO_COLOR", "when set, no colours are used");
    man_term(to, "LC_ALL, LC_CTYPE, LANG", "a UTF-8 locale draws lines and marks, another ASCII");
    man_term(to, "XDG_STATE_HOME", "where what was changed is written down (~/.local/state)");
    man_term(to, "XDG_CONFIG_HOME", "where barnabas/console.ini is looked for (~/.config)");
    man_heading(to, "FILES");
    man_term(
        to, "~/.config/barnabas/console.ini",
        "a section for each cluster, with bootstrap.servers = HOST:PORT[,...] and whatever else is "
        "needed of what CONNECTING lists. The only section, or that named default, is used when "
        "neither -b nor -c is "
        "given");
    man_term(to, "$XDG_STATE_HOME/barnabas/audit.jsonl",
             "a line before each request that changes something, and one after: who, from where, "
             "the old and the new values, how to take it back; syslog has it too");
    man_term(to, "$XDG_STATE_HOME/barnabas/plans/",
             "each change with all its parts, written before the first of them is made; what was "
             "cut off can be resumed or taken back");
    man_term(
        to, "$XDG_STATE_HOME/barnabas/history/",
        "what was seen in the last hour, 64 MB at most; no keys, values or settings are in it");
    man_heading(to, "SEE ALSO");
    man_text(to, "barnabasd(8)");
}
