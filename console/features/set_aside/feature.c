#include "console/core/app/output/print_view_once.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/views/view.h"
#include "console/features/records/commands/record_options.h"
#include "console/features/set_aside/kinds.h"

static const struct command_noun nouns[] = {
    {"set-aside", "deleted and stray data", .position = 200},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"set-aside list", "[TOPIC]", "list the data that brokers keep apart from their live replicas",
     .view = &view_set_aside},
    {"set-aside consume", "ID [topic=TOPIC] [broker=BROKER]",
     "print an item's records; aborted ones, and those whose outcome is not in the item, are "
     "marked. Exits with 1 if part of it was not read",
     .run = print_item_records_run, .shared_parameters = record_options_parameters,
     .options = "limit committed no-decode " RECORD_PROTO_OPTIONS, .formats = "csv raw",
     .example = "5f0c21ab --format json"},
    {"set-aside purge", "ID|topic=TOPIC|broker=BROKER...",
     "erase these items, or all those of a topic or broker, and wait until they are gone",
     .action = &action_set_aside_purge,
     .confirm = "TOPIC, or cluster for several, if it may be the last copy",
     .example = "topic=orders broker=3 --dry-run"},
    {.name = nullptr},
};

static const struct action_ops *const actions[] = {
    &action_set_aside_purge,
    nullptr,
};

static const struct feature_grammar grammar = {.nouns = nouns, .commands = commands};

const struct feature feature_set_aside = {
    .name = "set_aside",
    .grammar = &grammar,
    .actions = actions,
};
