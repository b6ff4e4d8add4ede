#include "console/core/feature.h"
#include "console/core/snapshot/transactions.h"
#include "console/core/text/command.h"
#include "console/core/text/command_completion.h"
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

static void offer_transactions(const struct completion *c, const struct model *m)
{
    for (int i = 0; i < m->transactions.count; i++) {
        completion_offer_name(c, m->transactions.items[i].name);
    }
}

static const struct placeholder placeholders[] = {
    {"TXN", .offer = offer_transactions, .shell_parts = 1u << MODEL_TRANSACTIONS},
    {.names = nullptr},
};

static const struct feature_grammar grammar = {
    .nouns = nouns, .commands = commands, .aliases = aliases, .placeholders = placeholders};

const struct feature feature_transactions = {
    .name = "transactions",
    .grammar = &grammar,
    .actions = actions,
};
