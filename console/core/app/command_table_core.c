/* The commands of the console itself, which belong to no feature. */
#include "console/core/app/command_table.h"
#include "console/core/app/commands.h"
#include "console/core/app/interactive/console_options.h"
#include "console/core/app/options.h"
#include "console/core/app/output/print_contexts.h"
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

const struct feature_grammar command_table_core = {
    .commands = commands, .aliases = aliases, .options = options_general};
