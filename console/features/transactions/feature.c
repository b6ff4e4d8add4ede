#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/views/view.h"
#include "console/features/transactions/kinds.h"

static const struct command_noun nouns[] = {
    {"transaction", "open and hanging ones", .position = 130},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"transaction list", "", "list the transactions and find hanging ones",
     .view = &view_transactions},
    {"transaction describe", "TXN",
     "show a transaction's partitions; TXN is a transactional id or producer:ID",
     .view = &view_transaction, .example = "payments-1"},
    {"transaction abort", "TXN",
     "abort a hanging transaction with markers, or an open one by fencing its producer",
     .action = &action_abort_transaction, .confirm = "TXN", .example = "payments-1 --dry-run"},
    {.name = nullptr},
};

static const struct command_alias aliases[] = {
    {"transactions", "transaction list", .position = 210},
    {.name = nullptr},
};

static const struct action_ops *const actions[] = {
    &action_abort_transaction,
    nullptr,
};

const struct feature feature_transactions = {
    .name = "transactions",
    .grammar =
        &(const struct feature_grammar){.nouns = nouns, .commands = commands, .aliases = aliases},
    .actions = actions,
};
