#include "console/core/app/command_table.h"

#include "console/core/app/commands.h"
#include "console/core/app/interactive/console_options.h"
#include "console/core/app/options.h"
#include "console/core/app/output/print_contexts.h"
#include "console/core/app/prompt_options.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/selection.h"
#include "console/core/feature.h"
#include "console/core/position.h"
#include "console/core/ui/commands.h"
#include "console/core/views/view.h"

#define DISPLAY_OPTIONS "interval theme no-mouse"

const struct command command_table_default = {"",
                                              "",
                                              "open the interactive console",
                                              .opens_console = true,
                                              .shared_parameters = console_options_parameters,
                                              .options = DISPLAY_OPTIONS " from redact"};

static enum err prepare_replay(struct options *o, UNUSED struct err_text *text)
{
    o->replay = o->words[0];
    return ERR_NONE;
}

/* The commands of the console itself, which belong to no feature. */
static const struct command commands[] = {
    {"cluster list", "", "list the clusters in console.ini with their health",
     .view = &view_contexts, .run = print_contexts_run, .formats = "csv", .position = 230},
    {"cluster replay", "FILE|last", "open the console on recorded cluster state",
     .opens_console = true, .prepare = prepare_replay,
     .shared_parameters = console_options_parameters, .access = COMMAND_LOCAL,
     .options = DISPLAY_OPTIONS, .example = "last", .position = 260},

    {"help", "[NOUN [VERB]]", "show help", .run = help_run, .prompt = prompt_commands_help,
     .prompt_view = &view_help, .access = COMMAND_STANDALONE, .example = "topic create",
     .position = 10},
    {"completion", "bash|zsh",
     "print a Tab completion script; load it with: source <(barnabas completion bash)",
     .run = shell_completion_run, .access = COMMAND_STANDALONE},
    {"at", "TIME", "show the cluster as it was at TIME, such as 02:40 or 20m (ago)",
     .prompt = prompt_commands_play_back, .position = 90},
    {"write", "FILE", "export the rows as text, .csv or .json", .prompt = prompt_commands_export},
    {"open", "", "open the selected row, such as a client, a directory, an incident or a record",
     .prompt = prompt_commands_open_selected},
    {"internal", "", "show or hide internal topics", .prompt = prompt_commands_toggle_internal,
     .position = 130},
    {"sort", "COLUMN", "sort by the column with this title", .prompt = prompt_commands_sort},
    {"theme", "dark|light|colour-blind|auto", "change the colours",
     .prompt = prompt_commands_set_theme},
    {"mouse", "on|off", "use the mouse, or leave it to the terminal for selecting text",
     .prompt = prompt_commands_set_mouse},
    {"refresh", "[SECONDS]", "refresh now, or set the refresh interval",
     .prompt = prompt_commands_refresh},
    {"refresh --pause", "", "pause or resume automatic refresh", .prompt = prompt_commands_pause},
    {"quit", "", "quit the console", .prompt = prompt_commands_quit},
    {.name = nullptr},
};

static const struct feature core = {
    .commands = commands,
    .aliases = ALIASES({"contexts", "cluster list", .position = 20},
                       {"ctx", "cluster list", .position = 30}, {"q", "quit", .position = 310}),
    .options = options_general,
};

enum { MAX_ROWS = 1000 };

/* The rows of all features, in the order of their positions. */
static struct {
    struct command_noun nouns[MAX_ROWS];
    struct command commands[MAX_ROWS];
    struct command_alias aliases[MAX_ROWS];
    struct parameter parameters[MAX_ROWS];
} all;

const struct parameter *command_table_parameters(const struct command *c)
{
    return c->parameters == nullptr && c->action != nullptr ? c->action->parameters : c->parameters;
}

static void collect(const struct feature *f)
{
    POSITION_MERGE(all.nouns, f->nouns);
    POSITION_MERGE(all.commands, f->commands);
    POSITION_MERGE(all.aliases, f->aliases);
    POSITION_MERGE(all.parameters, f->options);
    for (const struct command *c = f->commands; c != nullptr && c->name != nullptr; c++) {
        POSITION_MERGE(all.parameters, command_table_parameters(c));
        POSITION_MERGE(all.parameters, c->shared_parameters);
    }
}

/* Returns the placeholder for one of action_ops.arguments. */
static const char *placeholder_of(typeof(action_spec_set_topic) *set)
{
    static const struct {
        typeof(set) set;
        const char *placeholder;
    } setters[] = {{action_spec_set_topic, "TOPIC"},
                   {action_spec_set_partition, "TOPIC-PARTITION"},
                   {action_spec_set_group, "GROUP"},
                   {action_spec_set_broker, "BROKER"},
                   {selection_parse_brokers, "BROKER"}};
    auto found = ARRAY_FIND(setter, setters, ARRAY_LENGTH(setters), setter->set == set);
    ASSERT(found != nullptr); /* A command with any other must state its synopsis. */
    return found->placeholder;
}

static const char *derive_synopsis(const struct command *c)
{
    static struct arena synopses;
    char words[TEXT_MAX] = "";
    for (size_t i = 0; c->action != nullptr && i < ARRAY_LENGTH(c->action->arguments); i++) {
        if (c->action->arguments[i] != nullptr) {
            text_add(words, " %s", placeholder_of(c->action->arguments[i]));
        }
    }
    PARAMETERS_EACH(row, command_table_parameters(c)) {
        if (str_equal(row->name, PARAMETER_ARGUMENT)) {
            ASSERT(row->value != nullptr);
            text_add(words, " %s", row->value);
        }
    }
    return arena_strdup(&synopses, words + strspn(words, " "));
}

/* Copies the first option of each name. */
static void copy_options(struct parameter *to)
{
    struct parameter *end = to;
    PARAMETERS_EACH(row, all.parameters) {
        if (!str_equal(row->name, PARAMETER_ARGUMENT) && parameter_find(to, row->name) == nullptr) {
            *end++ = *row;
        }
    }
}

/* Copies the commands of `noun`, each followed by its forms, and returns the end of the copies.
 * If `noun` is NULL, it copies those whose name is one word. */
static struct command *copy_commands(struct command *to, const char *noun)
{
    for (const struct command *c = all.commands; c->name != nullptr; c++) {
        if (noun != nullptr ? command_verb(c, noun) == nullptr : strchr(c->name, ' ') != nullptr) {
            continue;
        }
        *to++ = *c;
        size_t size = strlen(c->name);
        for (const struct command *form = all.commands; form->name != nullptr; form++) {
            if (strncmp(form->name, c->name, size) == 0 && starts_with(form->name + size, " --")) {
                *to++ = *form;
            }
        }
    }
    return to;
}

static struct grammar build_grammar()
{
    static struct command by_noun[MAX_ROWS];
    static struct parameter options[MAX_ROWS];
    collect(&core);
    for (auto f = feature_all(); *f != nullptr; f++) {
        collect(*f);
    }
    for (struct command *c = all.commands; c->name != nullptr; c++) {
        if (c->synopsis == nullptr) {
            c->synopsis = derive_synopsis(c);
        }
    }
    struct command *end = by_noun;
    for (const struct command_noun *noun = all.nouns; noun->name != nullptr; noun++) {
        end = copy_commands(end, noun->name);
    }
    end = copy_commands(end, nullptr);
    /* Otherwise a command lacks its noun, a form lacks its command, or a name is used twice. */
    ASSERT(end - by_noun == FIND_INDEX(i, MAX_ROWS, all.commands[i].name == nullptr));
    copy_options(options);
    return (struct grammar){by_noun, all.nouns, all.aliases, options, prompt_options_run_action};
}

const struct grammar *command_table()
{
    static struct grammar grammar;
    if (grammar.commands == nullptr) {
        grammar = build_grammar();
    }
    return &grammar;
}
