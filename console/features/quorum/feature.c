#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/views/view.h"
#include "console/features/quorum/kinds.h"

static const struct command_noun nouns[] = {
    {"quorum", "the controllers", .position = 170},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"broker unregister --controller", "NODE",
     "remove the registration of a stopped controller, which would block feature upgrades",
     .action = &action_unregister_controller, .confirm = "NODE", .example = "4 --confirm 4",
     .position = 210},

    {"quorum describe", "", "show the voters and observers of the metadata quorum",
     .view = &view_quorum},
    {"quorum add-voter", "NODE NAME://HOST:PORT",
     "make a running observer a voter; give its controller listeners, separated by commas",
     .action = &action_add_voter, .example = "4 CONTROLLER://host4:9093"},
    {"quorum remove-voter", "NODE", "remove a voter from the quorum",
     .action = &action_remove_voter, .confirm = "NODE", .example = "4 --confirm 4"},
    {.name = nullptr},
};

static const struct action_ops *const actions[] = {
    &action_remove_voter,
    &action_unregister_controller,
    nullptr,
};

static const struct feature_grammar grammar = {.nouns = nouns, .commands = commands};

const struct feature feature_quorum = {
    .name = "quorum",
    .grammar = &grammar,
    .actions = actions,
};
