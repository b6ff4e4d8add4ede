#include "console/core/app/command_table.h"

#include "console/core/app/commands.h"
#include "console/core/app/interactive/console_options.h"
#include "console/core/app/options.h"
#include "console/core/app/output/print_contexts.h"
#include "console/core/engine/action_ops.h"
#include "console/core/feature.h"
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

static const struct command_alias aliases[] = {
    {"contexts", "cluster list", .position = 20},
    {"ctx", "cluster list", .position = 30},
    {"q", "quit", .position = 310},
    {.name = nullptr},
};

static const struct feature_grammar core_grammar = {
    .commands = commands, .aliases = aliases, .options = options_general};

enum { MAX_ROWS = 1000 };

/* The rows of one type from all features, in the order of their positions. */
struct sorted_rows {
    struct sorted_row {
        const void *row;
        int position;
    } items[MAX_ROWS];
    int count;
};

static void insert_row(struct sorted_rows *rows, const void *row, int position)
{
    ASSERT(rows->count < MAX_ROWS);
    int at = rows->count++;
    for (; at > 0 && rows->items[at - 1].position > position; at--) {
        rows->items[at] = rows->items[at - 1];
    }
    rows->items[at] = (struct sorted_row){row, position};
}

/* A table whose first row has no position comes last. */
#define INSERT_TABLE(rows, table)                                                                  \
    do {                                                                                           \
        int position = INT_MAX;                                                                    \
        for (auto row = (table); row != nullptr && row->name != nullptr; row++) {                  \
            position = row->position != 0 ? row->position : position;                              \
            insert_row(rows, row, position);                                                       \
        }                                                                                          \
    } while (false)

struct collection {
    struct sorted_rows nouns;
    struct sorted_rows commands;
    struct sorted_rows aliases;
    struct sorted_rows options;
};

const struct parameter *command_table_parameters(const struct command *c)
{
    return c->parameters == nullptr && c->action != nullptr ? c->action->parameters : c->parameters;
}

static void collect(struct collection *all, const struct feature_grammar *g)
{
    INSERT_TABLE(&all->nouns, g->nouns);
    INSERT_TABLE(&all->commands, g->commands);
    INSERT_TABLE(&all->aliases, g->aliases);
    INSERT_TABLE(&all->options, g->options);
    for (const struct command *c = g->commands; c != nullptr && c->name != nullptr; c++) {
        INSERT_TABLE(&all->options, command_table_parameters(c));
        INSERT_TABLE(&all->options, c->shared_parameters);
    }
}

static void copy_options(struct parameter *to, const struct sorted_rows *all)
{
    struct parameter *end = to;
    FOR_EACH_ITEM(item, *all) {
        const struct parameter *row = item->row;
        if (!str_equal(row->name, PARAMETER_ARGUMENT) && parameter_find(to, row->name) == nullptr) {
            *end++ = *row;
        }
    }
}

/* Copies the commands of `noun`, each followed by its forms, and returns the end of the copies.
 * If `noun` is NULL, it copies those whose name is one word. */
static struct command *copy_commands(struct command *to, const struct sorted_rows *all,
                                     const char *noun)
{
    FOR_EACH_ITEM(item, *all) {
        const struct command *c = item->row;
        if (noun != nullptr ? command_verb(c, noun) == nullptr : strchr(c->name, ' ') != nullptr) {
            continue;
        }
        *to++ = *c;
        size_t size = strlen(c->name);
        FOR_EACH_ITEM(other, *all) {
            const struct command *form = other->row;
            if (strncmp(form->name, c->name, size) == 0 && starts_with(form->name + size, " --")) {
                *to++ = *form;
            }
        }
    }
    return to;
}

static struct grammar build_grammar()
{
    static struct command_noun nouns[MAX_ROWS + 1];
    static struct command all_commands[MAX_ROWS + 1];
    static struct command_alias all_aliases[MAX_ROWS + 1];
    static struct parameter options[MAX_ROWS + 1];
    struct collection all = {};
    collect(&all, &core_grammar);
    FEATURES_EACH(g, grammar) {
        collect(&all, g);
    }
    struct command *end = all_commands;
    for (int i = 0; i < all.nouns.count; i++) {
        nouns[i] = *(const struct command_noun *)all.nouns.items[i].row;
        end = copy_commands(end, &all.commands, nouns[i].name);
    }
    end = copy_commands(end, &all.commands, nullptr);
    /* Otherwise a command lacks its noun, a form lacks its command, or a name is used twice. */
    ASSERT(end - all_commands == all.commands.count);
    for (int i = 0; i < all.aliases.count; i++) {
        all_aliases[i] = *(const struct command_alias *)all.aliases.items[i].row;
    }
    copy_options(options, &all.options);
    return (struct grammar){all_commands, nouns, all_aliases, options, prompt_options_run_action};
}

const struct grammar *command_table()
{
    static struct grammar grammar;
    if (grammar.commands == nullptr) {
        grammar = build_grammar();
    }
    return &grammar;
}
