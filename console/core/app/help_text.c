#include "common/base/manpage_generator.h"
#include "common/base/version.h"
#include "console/client/config/client_config.h"
#include "console/core/app/command_table.h"
#include "console/core/app/commands.h"
#include "console/core/app/options.h"
#include "console/core/app/reference/alert_reference.h"
#include "console/core/app/reference/json_reference.h"
#include "console/core/snapshot/parts.h"

static const char *help_of(const struct parameter *row)
{
    for (auto part = client_config_parts(); row->setting != NULL && *part != NULL; part++) {
        for (const struct setting_def *def = *part; def->name != NULL; def++) {
            if (strcmp(def->name, row->setting) == 0) {
                return def->doc;
            }
        }
    }
    return row->help;
}

static const struct status_row {
    const char *mode;
    const char *meaning;
} statuses[] = {
    {"the console, and commands that list or describe",
     "0: success; 1: terminal lost; 2: invalid arguments or no terminal; 3: no "
     "broker responded in time, the output is incomplete, or the named object does not exist"},
    {"checks", "0: ok; 1: warning; 2: critical; 3: unknown, or invalid arguments"},
    {"changes", "0: the change was applied, was not needed, or passed --dry-run; 1: not applied "
                "or partly applied; 2: invalid arguments; 3: outcome unknown; 4: cluster apply "
                "--dry-run found drift"},
};

static const char summary[] = "monitor and administer a Kafka-compatible cluster";
static const char commands_intro[] =
    "A change prints its plan, rechecks it against the cluster, then runs it.";

/* Formats an option's synopsis, such as "-b, --bootstrap-server HOST:PORT[,...]". */
static void option_text(const struct parameter *row, const char *no_letter, char out[80])
{
    char letter[8];
    snprintf(letter, sizeof letter, "-%c, ", row->letter);
    snprintf(out, 80, "%s--%s%s%s", row->letter == 0 ? no_letter : letter, row->name,
             row->value == NULL || row->value[0] == '[' ? "" : " ", text_or(row->value, ""));
}

static const char *help_of_command(const struct command *c, char out[TEXT_MAX])
{
    text_format(out, "%s%s%s", c->help, c->confirm == NULL ? "" : "; requires --confirm ",
                text_or(c->confirm, ""));
    command_append_aliases(command_table(), c, out);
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

/* Prints the general options, or else the others that `c` accepts. */
static void print_options(FILE *to, const struct command *c, bool general)
{
    static const char *const formats[] = {"table|json", "table|json|csv", "table|json|csv|raw"};
    PARAMETERS_EACH(row, command_table()->options) {
        char left[80];
        struct parameter shown = *row;
        if (strcmp(row->name, "format") == 0) {
            bool has_raw = options_format_applies(FORMAT_RAW, c);
            shown.value = formats[options_format_applies(FORMAT_CSV, c) + has_raw];
            shown.help = has_raw ? row->help : "the output format (default: table)";
        }
        if (row->is_general == general && option_applies(row, c)) {
            option_text(&shown, "    ", left);
            print_help_entry(to, left, help_of(&shown));
        }
    }
}

static void print_paragraph(FILE *to, const char *text)
{
    for (size_t size = 0; (size = text_line(text, HELP_COLUMNS)) > 0; text += size) {
        fprintf(to, "%.*s\n", (int)size - (text[size - 1] == ' '), text);
    }
}

/* Returns the first clause of the command's help. A full stop without a space is part of a name. */
static char *summarize(const struct command *c, char out[TEXT_MAX])
{
    const char *stop = strstr(c->help, ". ");
    size_t size = strcspn(c->help, ";");
    size = stop != NULL && stop < c->help + size ? (size_t)(stop - c->help) : size;
    text_format(out, "%.*s", (int)size, c->help);
    command_append_aliases(command_table(), c, out);
    return out;
}

static void print_forms(FILE *to, const struct command *c)
{
    fprintf(to, "\nOther forms (add --help to one for its options and an example):\n");
    for (const struct command *form = c; (form = command_next_form(form)) != NULL;) {
        print_help_entry(to, command_usage(form, TEXT_BUFFER) + strlen(c->name) + 1,
                         summarize(form, TEXT_BUFFER));
    }
}

static void print_command_help(FILE *to, const struct command *c)
{
    char help[TEXT_MAX];
    print_paragraph(to, TEXT_FORMAT("Usage: barnabas %s", command_usage(c, help)));
    if (c->file_synopsis != NULL) {
        fprintf(to, "   or: barnabas %s %s\n", c->name, c->file_synopsis);
    }
    help_of_command(c, help);
    help[0] = (char)toupper((unsigned char)help[0]);
    fputc('\n', to);
    print_paragraph(to, help);
    if (c->file_help != NULL) {
        fputc('\n', to);
        print_paragraph(to, c->file_help);
    }
    if (c->example != NULL) {
        /* The example of a form whose option has a value includes the option. */
        size_t size =
            strlen(c->name) - (c->option_has_value ? strlen(command_form_option(c)) + 1 : 0);
        fprintf(to, "\nExample:\n  barnabas %.*s %s\n", (int)size, c->name, c->example);
    }
    if (command_form_option(c) == NULL && command_next_form(c) != NULL) {
        print_forms(to, c);
    }
    if (c->access != COMMAND_STANDALONE || c->parameters != NULL) {
        fprintf(to, "\nOptions%s:\n",
                c->access == COMMAND_STANDALONE
                    ? ""
                    : " (for -b and the other general ones, see barnabas help options)");
        print_options(to, c, false);
    }
}

static void print_noun_help(FILE *to, const struct command_noun *noun)
{
    fprintf(to, "Usage: barnabas %s VERB [ARGUMENTS] [OPTIONS]\n\n", noun->name);
    for (const struct command *c = command_table()->commands; c->name != NULL; c++) {
        if (command_verb(c, noun->name) != NULL && command_is_available(c, COMMAND_IN_SHELL)) {
            char *help = summarize(c, TEXT_BUFFER);
            command_append_forms(c, COMMAND_IN_SHELL, help);
            print_help_entry(to, command_usage(c, TEXT_BUFFER) + strlen(noun->name) + 1, help);
        }
    }
    fprintf(to, "\nFor options and an example, see barnabas %s VERB --help.\n", noun->name);
}

static void print_options_help(FILE *to)
{
    fprintf(to, "Options of every command:\n");
    print_options(to, &command_table_default, true);
    fprintf(to, "\nOptions of the interactive console:\n");
    print_options(to, &command_table_default, false);
    fprintf(to, "\nExit status:\n");
    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++) {
        print_help_entry(to, statuses[i].mode, statuses[i].meaning);
    }
}

/* This page must fit a terminal of 24 lines together with the shell's prompt. */
static void print_program_help(FILE *to)
{
    fprintf(to, "Usage: barnabas NOUN VERB [OPTIONS], or barnabas [OPTIONS] to open the console\n");
    fprintf(to, "Common commands:\n");
    for (const struct command *c = command_table()->commands; c->name != NULL; c++) {
        if (c->common != NULL) {
            fprintf(to, "  %-23s%s\n", c->name, c->common);
        }
    }
    fprintf(to, "Nouns (the usual verbs are list, describe, create, alter and delete):\n");
    int count = 0;
    while (command_table()->nouns[count].name != NULL) {
        count++;
    }
    for (int left = 0, right = (count + 1) / 2; left < (count + 1) / 2; left++, right++) {
        const struct command_noun *n = command_table()->nouns;
        fprintf(to, "  %-11s%-*s", n[left].name, right < count ? 27 : 0, n[left].summary);
        fprintf(to, "%-*s%s\n", right < count ? 14 : 0, text_or(n[right].name, ""),
                text_or(n[right].summary, ""));
    }
    fprintf(to, "Options: -b HOST:PORT, -c CONTEXT, --command-config FILE, --format, --dry-run\n"
                "More: barnabas NOUN --help, barnabas help options|completion, man barnabas\n");
}

void help_print(const struct options *o, FILE *to)
{
    if (o->command == &command_table_default) {
        print_program_help(to);
    } else if (o->command != NULL) {
        print_command_help(to, o->command);
    } else if (strcmp(o->words[0], OPTIONS_HELP_PAGE) == 0) {
        print_options_help(to);
    } else {
        print_noun_help(to, command_noun_named(command_table(), o->words[0]));
    }
}

int help_run(const struct options *o)
{
    static void (*const append_page[])(struct bytes *to) = {[HELP_MAN] = help_append_manual,
                                                            [HELP_JSON] = json_reference_append,
                                                            [HELP_ALERTS] = alert_reference_append};
    if (o->help_page == HELP_USAGE) {
        help_print(o, stdout);
    } else {
        LOCAL_BYTES(page);
        append_page[o->help_page](&page);
        fwrite(page.data, 1, page.size, stdout);
    }
    return fflush(stdout) == 0 && !ferror(stdout) ? 0 : 1;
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
    FOR_EACH_VIEW(ops) {
        LOCAL_BYTES(needs);
        for (int part = 0; part < MODEL_PART_COUNT; part++) {
            if (((ops->parts | ops->optional_parts) >> part & 1) != 0) {
                bytes_printf(&needs, "%s%s", needs.size == 0 ? "" : "; ",
                             part_info_of((enum model_part_id)part)->required_acls);
            }
        }
        if (needs.size > 0) {
            man_term(to, ops->name, (const char *)needs.data);
        }
    }
}

static void man_settings(struct bytes *to)
{
    man_heading(to, "CONNECTING");
    man_text(
        to, "These connection settings go in a section of console.ini. Those that are Kafka client "
            "properties may also go in the file given by --command-config. If the settings contain "
            "no password, it is read from --password-file or BARNABAS_PASSWORD, or prompted for.");
    for (auto part = client_config_parts(); *part != NULL; part++) {
        for (const struct setting_def *def = *part; def->name != NULL; def++) {
            if (def->effect == EFFECT_IMPLEMENTED) {
                man_term(to, def->name, def->doc);
            }
        }
    }
}

static void man_keys_and_mouse(struct bytes *to)
{
    int keys = 0;
    const struct key_binding *table = keys_table(&keys);
    man_heading(to, "KEYS");
    for (int i = 0; i < keys; i++) {
        char left[TEXT_MAX] = "";
        for (int k = 0; k < 4 && table[i].keys[k] != 0; k++) {
            text_add(left, "%s%s", k == 0 ? "" : ", ", keys_name(table[i].keys[k], TEXT_BUFFER));
        }
        man_term(to, left, keys_help(&table[i]));
    }
    man_heading(to, "MOUSE");
    man_text(to, "A click selects a tab or a row, and a second click opens the row. A click on a "
                 "column title sorts by that column, and the wheel scrolls. A click never confirms "
                 "a change. To select text, hold Shift, type :mouse off, or pass --no-mouse.");
}

static void man_commands(struct bytes *to, bool in_shell)
{
    for (const struct command *c = command_table()->commands; c->name != NULL; c++) {
        char help[TEXT_MAX];
        const char *separator = ". Options: ";
        if (command_is_available(c, COMMAND_IN_SHELL) != in_shell) {
            continue;
        }
        help_of_command(c, help);
        PARAMETERS_EACH(row, command_table()->options) {
            if (in_shell && !row->is_general && option_applies(row, c)) {
                text_add(help, "%s--%s", separator, row->name);
                separator = ", ";
            }
        }
        man_term(to, command_usage(c, TEXT_BUFFER), help);
        if (c->file_help != NULL) {
            man_term(to, TEXT_FORMAT("%s %s", c->name, c->file_synopsis), c->file_help);
        }
    }
}

static void man_options(struct bytes *to, bool general)
{
    char left[80];
    PARAMETERS_EACH(row, command_table()->options) {
        if (row->is_general == general) {
            option_text(row, "", left);
            man_term(to, left, help_of(row));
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
        "host, old and new values (except those of connectors), and how to undo the change. "
        "Entries also go to syslog");
    man_term(to, "$XDG_STATE_HOME/barnabas/plans/",
             "the plan of each change, saved before it starts so that an interrupted change can be "
             "continued or undone");
    man_term(to, "$XDG_STATE_HOME/barnabas/muted-groups.json, muted-topics.json",
             "the groups and topics of each cluster that are muted on this machine only");
    man_term(to, "$XDG_STATE_HOME/barnabas/history/",
             "the cluster state recorded during the last hour, up to 64 MB, for playback; it "
             "contains no record keys, record values or configs");
}

void help_append_manual(struct bytes *to)
{
    man_begin(to, "barnabas", 1, version_release(), summary);
    man_heading(to, "SYNOPSIS");
    man_command(to, "barnabas [OPTIONS]");
    man_command(to, "barnabas NOUN VERB [ARGUMENTS] [OPTIONS]");
    man_heading(to, "DESCRIPTION");
    man_text(to, "The console shows the brokers, topics, partition leaders, follower lag, consumer "
                 "groups and metadata quorum of a Barnabas or Apache Kafka cluster, and performs "
                 "administrative changes. The interactive console previews every change and "
                 "applies it only after you press y.");
    man_heading(to, "COMMANDS");
    man_text(to, commands_intro);
    man_commands(to, true);
    man_heading(to, "OPTIONS");
    man_text(to, "Every command accepts these options:");
    man_options(to, true);
    man_text(to, "The following options apply only to the commands that list them, or to the "
                 "interactive console. Any other use is an error.");
    man_options(to, false);
    man_keys_and_mouse(to);
    man_heading(to, "INTERACTIVE COMMANDS");
    man_text(to, "Press : in the console to type a command with the same words as in the shell. A "
                 "list or describe command opens its screen. If you omit the partition, group or "
                 "broker of a change, the selected table row is used. "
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
             "base directory for the audit log, plans and recordings (default: ~/.local/state); in "
             "a shared directory such as /tmp, they are in barnabas-UID");
    man_term(to, "XDG_CONFIG_HOME", "base directory of barnabas/console.ini (default: ~/.config)");
    man_files(to);
    man_heading(to, "SEE ALSO");
    man_text(to, "barnabasd(8), and the manual in share/doc/barnabas, which begins with README.md");
}
