#include "console/app/options.h"

#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/ini.h"
#include "console/model/group_progress.h"
#include "console/model/units.h"

/* A check of one group must outlast the time after which any group is stalled by default. */
enum { DEFAULT_SAMPLE_MS = 15000, GROUP_SAMPLE_MS = GROUP_DEFAULT_STALL_MS + 5000 };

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
                 "configs, log-dirs, damage, clients, transactions, transaction, users, acls, "
                 "quotas, "
                 "certificates, "
                 "group, messages or "
                 "contexts";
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
    static const char *const names[] = {[FORMAT_TABLE] = "table",
                                        [FORMAT_JSON] = "json",
                                        [FORMAT_CSV] = "csv",
                                        [FORMAT_RAW] = "raw"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcmp(value, names[i]) == 0) {
            o->format = (enum output_format)i;
            return NULL;
        }
    }
    return "table, json, csv or raw";
}

static bool parse_seconds(const char *value, double min, double max, int64_t *out_ms)
{
    char *end = NULL;
    int64_t duration_ms = 0;
    bool has_unit = text_parse_duration(value, &duration_ms);
    double seconds = has_unit ? (double)duration_ms / 1000 : strtod(value, &end);
    if ((!has_unit && *end != '\0') || !(seconds >= min && seconds <= max)) {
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

static const char *parse_sample(struct options *o, const char *value)
{
    return value[0] != '\0' && parse_seconds(value, 0, 3600, &o->sample_ms)
               ? NULL
               : "a number of seconds from 0 to 3600";
}

static const char *parse_check_broker(struct options *o, const char *value)
{
    char *end = NULL;
    long long id = strtoll(value, &end, 10);
    o->check_broker = (int32_t)id;
    return end != value && *end == '\0' && id >= 0 && id <= INT32_MAX ? NULL : "a broker id";
}

static const char *parse_interval(struct options *o, const char *value)
{
    return parse_seconds(value, UI_MIN_INTERVAL_MS / 1000.0, UI_MAX_INTERVAL_MS / 1000.0,
                         &o->interval_ms)
               ? NULL
               : "a number of seconds from 0.5 to 600";
}

static const char *parse_theme(struct options *o, const char *value)
{
    o->theme_is_set = true;
    return theme_by_name(value, &o->display.theme) ? NULL : THEME_NAMES;
}

static const char *parse_no_mouse(struct options *o, const char *value)
{
    (void)value;
    o->mouse_is_set = true;
    o->display.no_mouse = true;
    return NULL;
}

static const char *parse_help(struct options *o, const char *value)
{
    o->help = true;
    o->man = strcmp(value, "man") == 0;
    return value[0] == '\0' || o->man ? NULL : "--help or --help=man";
}

static const char *parse_config(struct options *o, const char *value)
{
    if (o->new_topic.config_count == OPTIONS_MAX_WORDS) {
        return "fewer --config options";
    }
    o->new_topic.configs[o->new_topic.config_count++] = value;
    return strchr(value, '=') == NULL ? "KEY=VALUE" : NULL;
}

static const char *parse_header(struct options *o, const char *value)
{
    if (o->records.header_count == QUERY_MAX_TERMS) {
        return "fewer --header options";
    }
    o->records.headers[o->records.header_count++] = value;
    return value[0] == '\0' ? "NAME[=VALUE]" : NULL;
}

static const char *parse_limit(struct options *o, const char *value)
{
    char *end = NULL;
    o->records.limit = strtoll(value, &end, 10);
    return *end == '\0' && o->records.limit > 0 ? NULL : "a positive number of records";
}

#define FIELD(member) .field_offset = offsetof(struct options, member)

static const struct option_row rows[] = {
    {"bootstrap-server", 'b', "HOST:PORT[,...]", "brokers to connect to (default: 127.0.0.1:9092)",
     FIELD(target.bootstrap)},
    {"context", 'c', "NAME", "connect to a cluster defined in ~/.config/barnabas/console.ini",
     FIELD(target.context)},
    {"command-config", 0, "FILE", .setting = "command.config"},
    {"password-file", 0, "FILE", .setting = "password.file"},
    {"socks5", 0, "HOST:PORT", .setting = "socks5"},
    {"map", 0, "FROM=TO[,...]", .setting = "map"},
    {"schema-registry", 0, "URL", .setting = "schema.registry.url"},
    {"read-only", 0, NULL, "reject all changes to the cluster", FIELD(target.read_only)},
    {"standard-apis", 0, NULL, "poll only with Kafka's APIs, as on Apache Kafka",
     FIELD(target.standard_apis)},
    {"once", 0, "VIEW",
     "print one view and exit: overview, brokers, topics, partitions [TOPIC], groups, quorum, "
     "events, reassignments, configs [TOPIC|BROKER], log-dirs, damage, users, acls, quotas, "
     "certificates, "
     "contexts, group NAME, messages "
     "TOPIC[-PARTITION] [earliest|latest|OFFSET|-N|TIME]",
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
    {"broker", 0, "BROKER",
     "with --check or --wait-healthy: test whether this broker is safe to restart (exit status 0 "
     "yes, 2 no, 3 unknown)",
     .parse = parse_check_broker},
    {"group", 0, "GROUP",
     "with --check or --wait-healthy: test whether this group is keeping up (exit status 0 yes, 1 "
     "no, 3 unknown)",
     FIELD(check_group)},
    {"sample", 0, "SECONDS",
     "how long --once and --check may observe groups and brokers to determine their status "
     "(default: "
     "15, or 80 with --group; 0 does not wait)",
     .parse = parse_sample},
    {"dry-run", 0, NULL,
     "preview a change without making it; the broker validates new topics, partitions, settings "
     "and quotas",
     FIELD(dry_run)},
    {"confirm", 0, "NAME",
     "confirm a destructive command by repeating the name of its topic, group or broker. If "
     "console.ini marks the cluster as protected, first pass another --confirm with the cluster's "
     "name",
     .parse = parse_confirm},
    {"format", 0, "table|json|csv|raw",
     "output format (default: table). CSV works with --once and prints raw numbers without units. "
     "With topic consume, raw prints only the values of committed records. "
     "The JSON format is described in console/docs/json.md",
     .parse = parse_format},
    {"timeout", 0, "SECONDS", "how long to wait for the cluster (default: 5)",
     .parse = parse_timeout},
    {"interval", 0, "SECONDS", "refresh interval (default: 2)", .parse = parse_interval},
    {"theme", 0, "dark|light|colour-blind", "the colours of the console (default: dark)",
     .parse = parse_theme},
    {"no-mouse", 0, NULL, "leave the mouse to the terminal, so that it selects text",
     .parse = parse_no_mouse},
    {"version", 0, NULL, "print the version and exit", FIELD(version)},
    {"help", 'h', "[=man]", "print this help, or the manual page, and exit", .parse = parse_help},
    {"partitions", 'p', "COUNT", "the number of partitions", FIELD(new_topic.partitions),
     .commands = "topic create"},
    {"replication-factor", 'r', "COUNT", "the number of replicas of each partition",
     FIELD(new_topic.replicas), .commands = "topic create"},
    {"config", 0, "KEY=VALUE", "a topic setting; may be repeated", .parse = parse_config,
     .commands = "topic create"},
    {"new-password-file", 0, "FILE", "read the password to set from the first line of FILE",
     FIELD(new_password_file), .commands = "user create|user password"},
    {"from", 0, "FROM", "where to start in each partition (default: earliest): " POSITION_USAGE,
     FIELD(records.from), .commands = "topic consume"},
    {"to", 0, "END", "the last offset or time to include (default: latest)", FIELD(records.to),
     .commands = "topic consume"},
    {"partition", 'p', "NUMBER", "use only this partition", FIELD(records.partition),
     .commands = "topic consume|topic produce"},
    {"key", 'k', "KEY", "the whole key to search for or to produce", FIELD(records.key),
     .commands = "topic consume|topic produce"},
    {"value", 0, "TEXT", "text to search for in the value, or the value to produce",
     FIELD(records.value), .commands = "topic consume|topic produce"},
    {"header", 'H', "NAME[=VALUE]", "a header to search for or to produce; may be repeated",
     .parse = parse_header, .commands = "topic consume|topic produce"},
    {"follow", 'f', NULL, "keep printing new records; --from defaults to -10",
     FIELD(records.follow), .commands = "topic consume"},
    {"limit", 'n', "COUNT", "stop after printing this many records", .parse = parse_limit,
     .commands = "topic consume"},
    {"committed", 0, NULL, "omit aborted and uncommitted records instead of marking them",
     FIELD(records.committed), .commands = "topic consume"},
    {"key-separator", 0, "TEXT", "split each record into key and value at the first TEXT",
     FIELD(records.key_separator), .commands = "topic produce"},
    {"tombstone", 0, NULL, "produce a null value, which deletes --key from a compacted topic",
     FIELD(records.tombstone), .commands = "topic produce"},
    {.name = NULL},
};
/* getopt_long returns FIRST_LONG_OPTION + i for the long form of rows[i]. */
enum { OPTION_COUNT = sizeof rows / sizeof *rows - 1, FIRST_LONG_OPTION = 256 };

const struct option_row *options_table(void)
{
    return rows;
}

bool option_belongs_to(const struct option_row *row, const struct command *command)
{
    for (const char *name = row->commands; command != NULL && name != NULL && *name != '\0';) {
        size_t size = strcspn(name, "|");
        if (strncmp(command->name, name, size) == 0 && strcspn(command->name + size, " ") == 0) {
            return true;
        }
        name += size + (name[size] == '|');
    }
    return false;
}

bool options_is_operand(const char *word)
{
    return word[0] != '-' || (word[1] >= '0' && word[1] <= '9');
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

/* Parses the option at argv[1] and leaves optind at the argument after it. Sets the option's
 * element of `seen`. If options share a letter, that of `command` (which may be NULL) is used. */
static enum err parse_option(int argc, char **argv, const struct command *command,
                             struct options *o, bool seen[OPTION_COUNT], struct err_text *text)
{
    char letters[TEXT_MAX] = "+:";
    struct option long_options[OPTION_COUNT + 1] = {{0}};
    for (int i = 0; i < OPTION_COUNT; i++) {
        int has_arg = rows[i].value == NULL     ? no_argument
                      : rows[i].value[0] == '[' ? optional_argument
                                                : required_argument;
        long_options[i] = (struct option){rows[i].name, has_arg, NULL, FIRST_LONG_OPTION + i};
        if (rows[i].letter != 0) {
            text_add(letters, "%c%.*s", rows[i].letter, has_arg, "::");
        }
    }
    optind = 0; /* Resets the internal state of getopt_long. */
    int result = getopt_long(argc, argv, letters, long_options, NULL);
    int code = result == '?' || result == ':' ? optopt : result;
    const struct option_row *row = NULL;
    for (int i = 0; i < OPTION_COUNT; i++) {
        if (code == FIRST_LONG_OPTION + i || (code != 0 && code == rows[i].letter &&
                                              (row == NULL || !option_belongs_to(row, command)))) {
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
        seen[row - rows] = true;
        const char *value = optarg == NULL ? "" : optarg;
        const char *expected = store_option(o, row, value);
        if (expected == NULL) {
            return ERR_NONE;
        }
        err_set(text, "--%s %.80s: expected %s", row->name, value, expected);
    }
    return ERR_INVALID;
}

static enum err report_unknown_command(const char *word, struct err_text *text)
{
    if (strchr(word, ':') != NULL) {
        err_set(text, "unknown command %.80s; to connect to a broker, use -b %.80s", word, word);
    } else {
        err_set(text, "unknown command %.80s; see --help", word);
    }
    return ERR_INVALID;
}

static void set_words(struct options *o, const char *const words[], int count)
{
    for (int i = 0; i < OPTIONS_MAX_WORDS; i++) {
        o->words[i] = i < count ? words[i] : "";
    }
    o->word_count = count;
}

/* Returns the shell command that `words` starts with, or NULL. */
static const struct command *find_command(const char *const words[], int count)
{
    const struct command *c =
        count == 0 ? NULL : commands_find(words[0], count > 1 ? words[1] : "");
    return c != NULL && commands_in_shell(c) ? c : NULL;
}

/* Returns true if `word`, such as "topic", is the first word of a shell command. */
static bool starts_command(const char *word)
{
    int count = 0;
    const struct command *table = commands_table(&count);
    for (int i = 0; i < count; i++) {
        if (commands_in_shell(&table[i]) && commands_starts_with(&table[i], word)) {
            return true;
        }
    }
    return false;
}

/* Rewrites the options of "topic create" as the positional arguments that the prompt also uses. */
static enum err merge_new_topic_options(struct options *o, struct err_text *text)
{
    const char *words[2 * OPTIONS_MAX_WORDS + 2] = {o->words[0], o->words[1]};
    const char *counts[] = {o->new_topic.partitions, o->new_topic.replicas};
    int count = 2;
    int next = 2;
    for (int i = 0; i < 2; i++) {
        bool positional = next < o->word_count && strchr(o->words[next], '=') == NULL;
        if (positional && counts[i] != NULL) {
            err_set(text, "topic create: the number of %s is given twice",
                    i == 0 ? "partitions" : "replicas");
            return ERR_INVALID;
        }
        words[count++] = positional ? o->words[next++] : counts[i] != NULL ? counts[i] : "-1";
    }
    while (next < o->word_count) {
        words[count++] = o->words[next++];
    }
    for (int i = 0; i < o->new_topic.config_count; i++) {
        words[count++] = o->new_topic.configs[i];
    }
    if (count >= OPTIONS_MAX_WORDS) {
        err_set(text, "topic create: too many settings; add the others with `config topic`");
        return ERR_INVALID;
    }
    set_words(o, words, count);
    return ERR_NONE;
}

/* Parses the non-option arguments: a command, a view, or the arguments of the --once view. */
static enum err parse_operands(struct options *o, const char *const words[], int count,
                               struct err_text *text)
{
    set_words(o, words, count);
    if (count == 0 || o->once) {
        return ERR_NONE;
    }
    const struct command *c = find_command(words, count);
    set_words(o, words + 1, count - 1);
    if (!starts_command(words[0])) {
        /* The name of a view is short for --once VIEW. */
        return parse_once(o, words[0]) == NULL ? ERR_NONE : report_unknown_command(words[0], text);
    }
    o->name = words[0];
    if (o->help) {
        return ERR_NONE;
    }
    if (c == NULL || o->word_count < c->min_args || o->word_count > c->max_args) {
        commands_usage(words[0], o->words[0], text);
        return ERR_INVALID;
    }
    if (c->id == COMMAND_SHOW) {
        parse_once(o, c->view);
        set_words(o, words + 2, count - 2);
        return ERR_NONE;
    }
    o->command = c->id;
    return c == commands_find("topic", "create") ? merge_new_topic_options(o, text) : ERR_NONE;
}

/* Rejects options that the command `c`, which may be NULL, would otherwise ignore. */
static enum err check_options_apply(const struct options *o, const struct command *c,
                                    const bool seen[OPTION_COUNT], struct err_text *text)
{
    for (int i = 0; i < OPTION_COUNT; i++) {
        if (seen[i] && rows[i].commands != NULL && !option_belongs_to(&rows[i], c)) {
            err_set(text, "--%s applies only to: %s", rows[i].name, rows[i].commands);
            return ERR_INVALID;
        }
    }
    int subjects = (o->check_broker != MODEL_NO_BROKER) + (o->check_group != NULL);
    if (subjects > (o->check ? 1 : 0)) {
        err_set(text,
                "--broker and --group require --check or --wait-healthy, and exclude each other");
        return ERR_INVALID;
    }
    if (o->dry_run && (o->command == COMMAND_NONE || o->command == COMMAND_FORGET ||
                       o->command == COMMAND_MUTE || o->command == COMMAND_UNMUTE)) {
        err_set(text, "--dry-run requires a command that changes the cluster; see --help");
        return ERR_INVALID;
    }
    return ERR_NONE;
}

enum err options_parse(int argc, char **argv, struct options *out, struct err_text *text)
{
    *out = (struct options){
        .timeout_ms = 5000, .interval_ms = 2000, .sample_ms = -1, .check_broker = MODEL_NO_BROKER};
    const char *words[COMMANDS_MAX_WORDS] = {NULL};
    bool seen[OPTION_COUNT] = {false};
    bool options_ended = false;
    int count = 0;
    /* Collect positional arguments by hand, because getopt_long would mistake a negative number
     * (such as the offset shift -20) for an option. */
    for (int i = 1; i < argc; i++) {
        if (!options_ended && strcmp(argv[i], "--") == 0) {
            options_ended = true;
        } else if (!options_ended && !options_is_operand(argv[i])) {
            if (parse_option(argc - i + 1, argv + i - 1, find_command(words, count), out, seen,
                             text) != ERR_NONE) {
                return ERR_INVALID;
            }
            i += optind - 2;
        } else if (count == 0 && !out->once && strcmp(argv[i], "help") == 0) {
            out->help = true;
        } else if (count < OPTIONS_MAX_WORDS) {
            words[count++] = argv[i];
        } else {
            err_set(text, "too many arguments: a command has at most %d words", OPTIONS_MAX_WORDS);
            return ERR_INVALID;
        }
    }
    if (out->sample_ms < 0) {
        out->sample_ms = out->check_group == NULL ? DEFAULT_SAMPLE_MS : GROUP_SAMPLE_MS;
    }
    enum err e = parse_operands(out, words, count, text);
    return e != ERR_NONE || out->help
               ? e
               : check_options_apply(out, find_command(words, count), seen, text);
}

static enum err apply_display_setting(void *ctx, const struct ini_entry *e, struct err_text *text)
{
    struct options *o = ctx;
    struct ui_display unused;
    bool is_theme = strcmp(e->key, "theme") == 0;
    struct ui_display *to = (is_theme ? o->theme_is_set : o->mouse_is_set) ? &unused : &o->display;
    if (is_theme ? !theme_by_name(e->value, &to->theme)
                 : strcmp(e->value, "true") != 0 && strcmp(e->value, "false") != 0) {
        err_set(text, "%.300s:%d: %s = %.60s: expected %s", e->file, e->line, e->key, e->value,
                is_theme ? THEME_NAMES : "true or false");
        return ERR_INVALID;
    }
    to->no_mouse = is_theme ? o->display.no_mouse : strcmp(e->value, "false") == 0;
    return ERR_NONE;
}

enum err options_load_display(struct options *o, struct err_text *text)
{
    return context_read_display_settings(apply_display_setting, o, text);
}
