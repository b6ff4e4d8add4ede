#include "console/app/help_text.h"

#include <ctype.h>
#include <string.h>

#include "common/base/manpage_generator.h"
#include "console/cluster/config/client_config.h"
#include "console/term/key_bindings.h"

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

static const struct form {
    const char *line;
    const char *help;
} forms[] = {
    {"barnabas [-b HOST:PORT[,...]]", "start the console (? for help, q to quit)"},
    {"barnabas COMMAND ...", "inspect or change the cluster"},
    {"barnabas COMMAND --help", "show a command's options and an example"},
    {"barnabas [--once] VIEW", "print one view of the cluster and exit"},
    {"barnabas --check", "check the health of the cluster"},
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
    {"migration-check",
     "0: ready; 1: only warnings; 2: blockers; 3: something is unchecked, or invalid arguments"},
    {"commands", "0: the change was applied, was not needed, or passed --dry-run; 1: not applied "
                 "or partly applied; 2: invalid arguments; 3: outcome unknown"},
};

static const char summary[] = "monitor and administer a Kafka-compatible cluster";
static const char commands_intro[] =
    "A change prints its plan, rechecks it against the cluster, then runs it.";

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

static void print_option(FILE *to, const struct option_row *row)
{
    char left[80];
    option_text(row, "    ", left);
    print_help_entry(to, left, help_of(row));
}

/* Lists the shell commands that start with `word`, or all of them if it is NULL. */
static void print_commands(FILE *to, const char *word)
{
    char left[80];
    char help[TEXT_MAX];
    int count = 0;
    const struct command *commands = commands_table(&count);
    for (const struct command *c = commands; c < commands + count; c++) {
        if (commands_in_shell(c) && (word == NULL || commands_starts_with(c, word))) {
            snprintf(left, sizeof left, "%s%s", c->name, c->synopsis);
            print_help_entry(to, left, help_of_command(c, help));
        }
    }
}

/* Selects the options for a command's help: its own, and the most used general ones. */
static bool is_worth_listing(const struct option_row *row, const struct command *c)
{
    if (row->commands != NULL) {
        return option_belongs_to(row, c);
    }
    if (strcmp(row->name, "dry-run") == 0 || strcmp(row->name, "confirm") == 0) {
        return commands_is_action(c) && c->id != COMMAND_FORGET;
    }
    return row->letter == 'b' || row->letter == 'c' || strcmp(row->name, "format") == 0;
}

static void print_command_help(FILE *to, const struct command *c)
{
    char help[TEXT_MAX];
    const char *text = help_of_command(c, help);
    help[0] = (char)toupper((unsigned char)help[0]);
    fprintf(to, "Usage: barnabas %s%s\n\n", c->name, c->synopsis);
    for (size_t size = 0; (size = text_line(text, HELP_COLUMNS)) > 0; text += size) {
        fprintf(to, "%.*s\n", (int)size - (text[size - 1] == ' '), text);
    }
    if (c->example != NULL) {
        fprintf(to, "\nExample:\n  barnabas %s%s%s\n", c->name, c->synopsis[0] == '\0' ? " " : "",
                c->example);
    }
    fprintf(to, "\nOptions (for the others, see barnabas --help):\n");
    for (const struct option_row *row = options_table(); row->name != NULL; row++) {
        if (is_worth_listing(row, c)) {
            print_option(to, row);
        }
    }
}

static void print_program_help(FILE *to)
{
    fprintf(to, "barnabas: %s\n\n", summary);
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        print_help_entry(to, forms[i].line, forms[i].help);
    }
    fprintf(to, "\nCommands:\n  %s\n\n", commands_intro);
    print_commands(to, NULL);
    fprintf(to, "\nOptions:\n");
    for (const struct option_row *row = options_table(); row->name != NULL; row++) {
        if (row->commands == NULL) {
            print_option(to, row);
        }
    }
    fprintf(to, "\nExit status:\n");
    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++) {
        print_help_entry(to, statuses[i].mode, statuses[i].meaning);
    }
}

void help_print(const struct options *o, FILE *to)
{
    const struct command *c = o->name == NULL ? NULL : commands_find(o->name, o->words[0]);
    if (c != NULL && commands_in_shell(c)) {
        print_command_help(to, c);
    } else if (o->name != NULL) {
        fprintf(to, "Commands (for details, see barnabas %s COMMAND --help):\n", o->name);
        print_commands(to, o->name);
    } else {
        print_program_help(to);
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
             "is sent along with Metadata and is skipped if it is denied. The clients, client and "
             "partition screens also use "
             "DescribeStatistics of barnabasd (DESCRIBE on the cluster and on topics), and a "
             "partition's keys are read with Fetch (READ on the topic).");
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

static void man_keys_and_mouse(struct bytes *to)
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
    man_heading(to, "MOUSE");
    man_text(to, "A click selects a tab or a row, and a second click opens the row. A click on a "
                 "column title sorts by that column, and the wheel scrolls. A click never confirms "
                 "a change. To select text, hold Shift, type :mouse off, or pass --no-mouse.");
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

static void man_files(struct bytes *to)
{
    man_heading(to, "FILES");
    man_term(to, "~/.config/barnabas/console.ini",
             "one section per cluster, with bootstrap.servers = HOST:PORT[,...] and any settings "
             "from CONNECTING. Without -b or -c, the console uses the only section, or the section "
             "named default. Before the first section, theme = NAME and mouse = true|false set "
             "the defaults of --theme and --no-mouse");
    man_term(
        to, "$XDG_STATE_HOME/barnabas/audit.jsonl",
        "the audit log, with a line before and after each request that changes the cluster: user, "
        "host, old and new values, and how to undo the change. Entries also go to syslog");
    man_term(to, "$XDG_STATE_HOME/barnabas/plans/",
             "the plan of each change, saved before it starts so that an interrupted change can be "
             "resumed or undone");
    man_term(to, "$XDG_STATE_HOME/barnabas/muted-groups.json", "the muted groups of each cluster");
    man_term(to, "$XDG_STATE_HOME/barnabas/history/",
             "the cluster state recorded during the last hour, up to 64 MB, for playback; it "
             "contains no record keys, record values or configs");
}

void help_append_manual(struct bytes *to)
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
    for (const struct option_row *row = options_table(); row->name != NULL; row++) {
        char help[TEXT_MAX] = "";
        if (row->commands != NULL) {
            text_add(help, "(%s) ", row->commands);
        }
        text_add(help, "%s", help_of(row));
        option_text(row, "", left);
        man_term(to, left, help);
    }
    man_heading(to, "COMMANDS");
    man_text(to, commands_intro);
    man_commands(to, true);
    man_keys_and_mouse(to);
    man_heading(to, "INTERACTIVE COMMANDS");
    man_text(to, "Press : in the console to type a command. The changes in the COMMANDS section "
                 "are all accepted. If you omit the partition or group (or the "
                 "broker, for \"evacuate\" and \"restore\"), the selected table row is used. "
                 "Typing a screen name such as \"topics\" opens that screen, and \"topics /REGEX\" "
                 "also filters it. These additional commands are available:");
    man_commands(to, false);
    man_screens(to);
    man_settings(to);
    man_heading(to, "EXIT STATUS");
    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++) {
        man_term(to, statuses[i].mode, statuses[i].meaning);
    }
    man_heading(to, "ENVIRONMENT");
    man_term(to, "BARNABAS_PASSWORD", "the password of the user in sasl.jaas.config");
    man_term(to, "BARNABAS_CORE_DUMPS",
             "if 1, a crash may write a core dump, which contains passwords and keys");
    man_term(to, "NO_COLOR", "when set, no colours are used");
    man_term(to, "LC_ALL, LC_CTYPE, LANG",
             "a UTF-8 locale enables Unicode lines and symbols; other locales use ASCII");
    man_term(to, "XDG_STATE_HOME",
             "base directory for the audit log, plans and history (default: ~/.local/state)");
    man_term(to, "XDG_CONFIG_HOME", "base directory of barnabas/console.ini (default: ~/.config)");
    man_files(to);
    man_heading(to, "SEE ALSO");
    man_text(to, "barnabasd(8)");
}
