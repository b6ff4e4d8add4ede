#include "console/core/app/options.h"

#include <getopt.h>

#include "console/core/app/command_table.h"
#include "console/core/engine/marked.h"
#include "console/core/text/command_phrases.h"
#include "console/core/text/command_suggestions.h"

enum { DEFAULT_SAMPLE_MS = 15000, MAX_GIVEN_OPTIONS = 128 };

/* getopt_long returns FIRST_LONG_OPTION + i for the long form of option i of the grammar. */
enum { FIRST_LONG_OPTION = 256 };

bool option_applies(const struct parameter *row, const struct command *command)
{
    /* What a command implies unless its row names a function of its own. */
    const char *implied = command->run != NULL         ? NULL
                          : command->view != NULL      ? "replay"
                          : command_is_action(command) ? "dry-run confirm kafka-command"
                                                       : NULL;
    if (parameter_find(command_table_parameters(command), row->name) != NULL ||
        (row->in_console && command == &command_table_default)) {
        return true;
    }
    if (command->access == COMMAND_STANDALONE) {
        return str_equal(row->name, "help") || command_list_contains(command->options, row->name);
    }
    return row->is_general || (str_equal(row->name, "format") && !command->opens_console) ||
           command_list_contains(command->options, row->name) ||
           (options_is_list(command) && !command_is_action(command) &&
            command_list_contains("filter sort columns watch interval", row->name)) ||
           command_list_contains(implied, row->name);
}

/* Stores the value of a connection option such as --socks5. It is validated later, together with
 * the cluster's settings from console.ini. */
static enum err store_setting(struct target *t, const struct parameter *row, const char *value,
                              struct err_text *text)
{
    const char *expected = NULL;
    if (t->set_count == TARGET_MAX_SET) {
        expected = "fewer connection options on the command line; move some to console.ini";
    } else if (ARRAY_ANY(item, t->set, t->set_count,
                         item->name == row->setting && strstr(row->value, "[,...]") != NULL)) {
        expected = "one list, separated by commas, instead of a repeated option";
    } else {
        t->set[t->set_count++] = (struct target_option){row->name, row->setting, value};
        expected = value[0] == '\0' ? row->value : NULL;
    }
    return expected == NULL
               ? ERR_NONE
               : ERR_FAIL(text, ERR_INVALID, "--%s %.80s: expected %s", row->name, value, expected);
}

struct given_option {
    const struct parameter *row;
    const char *value; /* "" for a flag. */
    bool by_letter;
};

/* The command line, split into options and other words. */
struct arguments {
    struct given_option options[MAX_GIVEN_OPTIONS];
    int option_count;
    const char *words[COMMANDS_MAX_WORDS];
    int word_count;
    const struct command *command; /* The command whose forms an option may select, or NULL. */
    /* The form that an option has selected, or NULL, and the option's value if it has one. */
    const struct command *form;
    const char *form_value;
};

static void report_unknown_option(const char *word, struct err_text *text)
{
    const char *nearest = NULL;
    int fewest = INT_MAX;
    char *name = TEXT_FORMAT("%.*s", (int)strcspn(word, "="), word);
    const char *bare = name + strspn(name, "-");
    char *first_word = TEXT_FORMAT("%.*s", (int)strcspn(bare, "-"), bare);
    PARAMETERS_EACH(row, command_table()->options) {
        int count = command_typo_count(bare, row->name);
        /* The first word may be an option, as in --timeout-ms. */
        count = count < 0 && strcmp(first_word, row->name) == 0 ? 1 : count;
        if (count >= 0 && count < fewest) {
            fewest = count;
            nearest = row->name;
        }
    }
    const char *command = command_suggestions_find_for_option(command_table(), name);
    struct phrase_match phrase =
        command_phrases_match(command_table(), COMMAND_IN_SHELL, (const char *[]){name}, 1);
    if (strstr(bare, "-json-file") != NULL || strcmp(bare, "from-file") == 0) {
        err_set(text, "unknown option %.80s; pass the file as @FILE, and see --help", name);
    } else if (nearest != NULL) {
        err_set(text, "unknown option %.80s; did you mean --%s?", name, nearest);
    } else if (command != NULL) {
        err_set(text, "unknown option %.80s; did you mean the command \"%s\"?", name, command);
    } else if (phrase.term_count > 0) {
        err_set(text, "unknown option %.80s; did you mean the command %s?", name, phrase.commands);
    } else {
        err_set(text, "unknown option %.80s; see --help", name);
    }
}

/* Reads the option at argv[1] and leaves optind at the argument after it. */
static enum err read_option(int argc, char **argv, struct given_option *out, struct err_text *text)
{
    char letters[TEXT_MAX] = "+:";
    const struct parameter *rows = command_table()->options;
    int count = 0;
    while (rows[count].name != NULL) {
        count++;
    }
    LOCAL_ARENA(arena);
    struct option *long_options = arena_array(&arena, (size_t)count + 1, sizeof *long_options);
    for (int i = 0; i < count; i++) {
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
    const struct parameter *row = rows;
    while (row->name != NULL && code != FIRST_LONG_OPTION + (row - rows) &&
           (code == 0 || code != row->letter)) {
        row++;
    }
    if (row->name == NULL || (optind < 2 && result != '?')) {
        report_unknown_option(argv[1], text);
    } else if (result == '?') {
        err_set(text, "--%s takes no value", row->name);
    } else if (result == ':') {
        err_set(text, "--%s needs a value: %s", row->name, row->value);
    } else {
        *out = (struct given_option){row, text_or(optarg, ""), code < FIRST_LONG_OPTION};
        return ERR_NONE;
    }
    return ERR_INVALID;
}

static const struct command *find_form(const struct arguments *a, const char *option)
{
    return a->command == NULL ? NULL : command_find_form(a->command, option);
}

static enum err select_form(struct arguments *a, const struct command *form, const char *value,
                            struct err_text *text)
{
    const char *option = command_form_option(form);
    if (a->form == form) {
        return ERR_FAIL(text, ERR_INVALID, "%s is given twice", option);
    }
    if (a->form != NULL) {
        return ERR_FAIL(text, ERR_INVALID, "%s and %s cannot be combined; run two commands",
                        command_form_option(a->form), option);
    }
    a->form = form;
    a->form_value = value;
    return ERR_NONE;
}

/* Reads the option at argv[*at], and moves *at to its last word. */
static enum err take_option(int argc, char **argv, int *at, struct arguments *a,
                            struct err_text *text)
{
    const struct command *form = find_form(a, argv[*at]);
    if (form != NULL) {
        const char *value = command_take_form_value(form, (const char *const *)argv, argc, at);
        return select_form(a, form, value, text);
    }
    struct given_option *g = &a->options[a->option_count];
    RETURN_IF_ERROR(read_option(argc - *at + 1, argv + *at - 1, g, text));
    *at += optind - 2;
    /* A form's option may also be in the table, and then has its letter, as -p for --partitions. */
    form = find_form(a, TEXT_FORMAT("--%s=", g->row->name));
    a->option_count += form == NULL;
    return form == NULL ? ERR_NONE : select_form(a, form, g->value, text);
}

/* Reports the first error, but reads on, because the command decides the exit status. */
static enum err split_arguments(int argc, char **argv, struct arguments *out, struct err_text *text)
{
    bool options_ended = false;
    enum err e = ERR_NONE;
    /* Collect positional arguments by hand, because getopt_long would mistake a negative number
     * (such as the offset shift -20) for an option. */
    for (int i = 1; i < argc; i++) {
        struct err_text *first_error = e == ERR_NONE ? text : NULL;
        /* After a command's name, "-" stands for standard input. */
        bool is_word = options_ended || !command_word_is_option(argv[i]) ||
                       (out->word_count > 0 && strcmp(argv[i], "-") == 0);
        if (out->option_count == MAX_GIVEN_OPTIONS ||
            (out->word_count == OPTIONS_MAX_WORDS && is_word)) {
            return ERR_FAIL(first_error, ERR_INVALID,
                            "too many arguments: a command has at most %d words and %d options",
                            OPTIONS_MAX_WORDS, MAX_GIVEN_OPTIONS);
        }
        if (is_word) {
            out->words[out->word_count++] = argv[i];
        } else if (strcmp(argv[i], "--") == 0) {
            options_ended = true;
        } else if (take_option(argc, argv, &i, out, first_error) != ERR_NONE) {
            e = ERR_INVALID;
        }
    }
    return e;
}

/* The option of a form may precede the command's name, so a first pass looks only for that. */
static const struct command *find_named_command(int argc, char **argv)
{
    struct arguments a = {0};
    struct command_call call;
    (void)split_arguments(argc, argv, &a, NULL);
    int first = a.word_count > 0 && str_equal(a.words[0], "help");
    return command_resolve_name(command_table(), a.words + first, a.word_count - first, &call)
               ? call.command
               : NULL;
}

/* Finds the command. Returns false if there is none. */
static bool resolve_command(const struct arguments *a, struct command_call *call)
{
    if (a->word_count == 0) {
        *call = (struct command_call){.command = &command_table_default};
        return true;
    }
    if (!command_resolve_name(command_table(), a->words, a->word_count, call)) {
        return false;
    }
    call->command = a->form != NULL ? a->form : call->command;
    if (a->form_value != NULL) {
        call->words[call->count++] = a->form_value;
    }
    return command_is_available(call->command, COMMAND_IN_SHELL);
}

static void report_unknown_command(const struct arguments *a, struct err_text *text)
{
    const char *word = a->words[0];
    if (strchr(word, ':') != NULL) {
        err_set(text, "unknown command %.80s; to connect to a broker, use -b %.80s", word, word);
    } else {
        command_suggestions_explain(command_table(), COMMAND_IN_SHELL, a->words, a->word_count,
                                    text);
    }
}

/* Kafka's scripts have their verb in an option, as in `kafka-topics.sh --list`. Sets `text` if one
 * of the options makes a phrase of the words, or a longer one. */
static void suggest_by_option(const struct arguments *a, int argc, char **argv,
                              struct err_text *text)
{
    const struct grammar *g = command_table();
    const char *words[COMMANDS_MAX_WORDS + 1];
    struct phrase_match best = command_phrases_match(g, COMMAND_IN_SHELL, a->words, a->word_count);
    memcpy(words + 1, a->words, sizeof a->words);
    for (int i = 1; i < argc; i++) {
        words[0] = argv[i];
        if (!starts_with(argv[i], "--")) {
            continue;
        }
        struct phrase_match match =
            command_phrases_match(g, COMMAND_IN_SHELL, words, a->word_count + 1);
        bool uses_words =
            match.term_count > command_phrases_match(g, COMMAND_IN_SHELL, words, 1).term_count;
        best = uses_words && match.term_count > best.term_count ? match : best;
    }
    if (best.term_count > 0) {
        bool has_verb = a->word_count > 1 && command_noun_named(g, a->words[0]) != NULL;
        err_set(text, "unknown command %.60s%s%.60s; did you mean %s?", a->words[0],
                has_verb ? " " : "", has_verb ? a->words[1] : "", best.commands);
    }
}

/* Returns the row that `g` means for the command. Options may share a letter, and each command
 * stores an option in a struct of its own. */
static const struct parameter *row_for(const struct given_option *g, const struct command *c)
{
    const struct parameter *meant = g->row;
    PARAMETERS_EACH(row, g->by_letter ? command_table()->options : NULL) {
        if (row->letter == g->row->letter && option_applies(row, c)) {
            meant = row;
            break;
        }
    }
    const struct parameter *own = parameter_find(command_table_parameters(c), meant->name);
    const struct parameter *shared = parameter_find(c->shared_parameters, meant->name);
    return own != NULL ? own : shared != NULL ? shared : meant;
}

/* Returns true if the option would silently replace the value of an earlier one. A general option
 * may, so that a command line can override a shell alias. */
static bool replaces_value(const struct arguments *a, const struct given_option *g,
                           const struct parameter *row)
{
    return !row->is_general && row->parse == NULL && row->member.type != PARAMETER_LIST &&
           ARRAY_ANY(earlier, a->options, g - a->options,
                     strcmp(earlier->row->name, g->row->name) == 0 &&
                         strcmp(earlier->value, g->value) != 0);
}

/* Stores the options that the command accepts, and reports the first that it would have to ignore.
 */
static enum err store_options(struct options *o, const struct arguments *a, struct arena *arena,
                              struct err_text *text)
{
    const struct command *c = o->command;
    size_t size = MAX(parameter_struct_size(command_table_parameters(c)),
                      parameter_struct_size(c->shared_parameters));
    o->own = size == 0 ? NULL : arena_alloc(arena, size);
    FOR_EACH(g, a->options, a->option_count) {
        const struct parameter *row = row_for(g, c);
        if (!option_applies(row, c)) {
            if (c->name[0] == '\0') {
                err_set(text, "--%s needs a command; see --help", row->name);
            } else {
                err_set(text, "--%s does not apply to %s; see barnabas %s --help", row->name,
                        c->name, c->name);
            }
            return ERR_INVALID;
        }
        if (replaces_value(a, g, row)) {
            return ERR_FAIL(text, ERR_INVALID, "--%s is given twice; use it once, as --%s %s",
                            row->name, row->name, row->value);
        }
        void *to = row->member.struct_size > 0 ? o->own : o;
        RETURN_IF_ERROR(row->setting != NULL
                            ? store_setting(&o->target, row, g->value, text)
                            : parameter_store_option(row, g->value, to, arena, text));
    }
    return ERR_NONE;
}

static void set_words(struct options *o, const char *const words[], int count)
{
    for (int i = 0; i < OPTIONS_MAX_WORDS; i++) {
        o->words[i] = i < count ? words[i] : "";
    }
    o->word_count = count;
}

bool options_format_applies(enum output_format format, const struct command *c)
{
    return format == FORMAT_TABLE || format == FORMAT_JSON ||
           (format == FORMAT_CSV && c->view != NULL) ||
           command_list_contains(c->formats, options_format_names[format]);
}

static enum err prepare_command(struct options *o, struct arena *arena, struct err_text *text)
{
    const struct command *c = o->command;
    if (command_is_action(c) && o->list.filter != NULL) {
        if (o->word_count == OPTIONS_MAX_WORDS ||
            (o->word_count > 0 && strchr(c->synopsis, ' ') == NULL)) {
            return ERR_FAIL(text, ERR_INVALID, "%s takes either a name or --filter", c->name);
        }
        /* An unset shell variable must not select everything. */
        if (o->list.filter[strspn(o->list.filter, " ")] == '\0') {
            return ERR_FAIL(text, ERR_INVALID, "--filter is empty; to select all, use --filter .");
        }
        memmove(o->words + 1, o->words, (size_t)o->word_count++ * sizeof *o->words);
        o->words[0] = MARKED_ARGUMENT;
    }
    struct command form = command_for_arguments(c, o->words, o->word_count);
    if (!command_check_count(&form, o->word_count, text)) {
        return ERR_INVALID;
    }
    if (!options_format_applies(o->format, c)) {
        return ERR_FAIL(text, ERR_INVALID, "--format %s does not apply to %s; use table or json",
                        options_format_names[o->format], c->name);
    }
    if (o->list.watches && o->replay != NULL) {
        return ERR_FAIL(text, ERR_INVALID, "--watch needs a live cluster; omit --replay");
    }
    const char *const *words = o->words;
    int count = o->word_count;
    RETURN_IF_ERROR(parameter_store_arguments(c->parameters, &words, &count, o->own, arena, text));
    enum err e = c->prepare == NULL ? ERR_NONE : c->prepare(o, text);
    o->has_default_sample = o->sample_ms < 0;
    o->sample_ms = o->sample_ms < 0 ? DEFAULT_SAMPLE_MS : o->sample_ms;
    return e;
}

/* Returns true if the words select a page of help that is not a command's. */
static bool names_help_page(const struct arguments *a)
{
    return a->word_count == 1 && (command_noun_named(command_table(), a->words[0]) != NULL ||
                                  strcmp(a->words[0], OPTIONS_HELP_PAGE) == 0);
}

enum err options_parse(int argc, char **argv, struct arena *arena, struct options *out,
                       struct err_text *text)
{
    *out = (struct options){
        .timeout_ms = 5000, .interval_ms = 2000, .sample_ms = -1, .argv = argv, .argc = argc};
    struct arguments a = {.command = find_named_command(argc, argv)};
    struct command_call call = {0};
    enum err e = split_arguments(argc, argv, &a, text);
    if (a.word_count > 0 && strcmp(a.words[0], "help") == 0) {
        memmove(a.words, a.words + 1, (size_t)--a.word_count * sizeof *a.words);
        out->help = true;
    }
    out->help =
        out->help || ARRAY_ANY(g, a.options, a.option_count, str_equal(g->row->name, "help"));
    if (e == ERR_NONE && out->help && names_help_page(&a)) {
        set_words(out, a.words, 1);
        return ERR_NONE;
    }
    if (!resolve_command(&a, &call)) {
        report_unknown_command(&a, e == ERR_NONE ? text : NULL);
        suggest_by_option(&a, argc, argv, text);
        return ERR_INVALID;
    }
    out->command = call.command;
    set_words(out, call.words, call.count);
    if (e == ERR_NONE) {
        e = store_options(out, &a, arena, text);
    }
    return e != ERR_NONE || out->help || out->version ? e : prepare_command(out, arena, text);
}

enum err options_parse_prompt(const struct command_call *call, struct arena *arena,
                              struct options *out, struct err_text *text)
{
    struct arguments a = {0};
    /* getopt_long does not modify the strings, and "+" keeps it from reordering them. */
    union {
        const char *words[COMMANDS_MAX_WORDS + 2];
        char *argv[COMMANDS_MAX_WORDS + 2];
    } line = {{""}};
    memcpy(line.words + 1, call->words, (size_t)call->count * sizeof *call->words);
    *out = (struct options){.command = call->command};
    if (split_arguments(call->count + 1, line.argv, &a, text) != ERR_NONE) {
        return ERR_INVALID;
    }
    for (int i = 0; i < a.option_count; i++) {
        const struct parameter *row = row_for(&a.options[i], call->command);
        if (!row->at_prompt) {
            return ERR_FAIL(text, ERR_INVALID, "--%s works only in a shell", row->name);
        }
    }
    set_words(out, a.words, a.word_count);
    RETURN_IF_ERROR(store_options(out, &a, arena, text));
    return prepare_command(out, arena, text);
}
