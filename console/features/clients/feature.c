#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/views/view.h"

static const struct command_noun nouns[] = {
    {"client", "traffic and failures", .position = 60},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"client list", "", "list the clients with their traffic, the busiest first",
     .view = &view_clients},
    {"client list --failures", "",
     "list the rejected writes, failed logins and other failures of the last ten minutes",
     .view = &view_client_failures},
    {.name = nullptr},
};

static const struct command_alias aliases[] = {
    {"clients", "client list", .position = 180},
    {"failures", "client list --failures", .position = 190},
    {.name = nullptr},
};

static const struct feature_grammar grammar = {
    .nouns = nouns, .commands = commands, .aliases = aliases};

const struct feature feature_clients = {
    .name = "clients",
    .grammar = &grammar,
};
