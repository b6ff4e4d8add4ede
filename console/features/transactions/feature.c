#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/snapshot/transactions.h"
#include "console/core/text/command.h"
#include "console/core/text/command_completion.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/transactions/kinds.h"
#include "console/features/transactions/screens.h"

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

/* Returns the open transaction that blocks the selected row, or NULL. */
static const struct model_transaction *find_blocking(const struct view *v)
{
    const struct row *row = v->ops->group_offset == NULL ? NULL : table_selected(&v->table);
    const struct model_offset *o = row == NULL ? NULL : v->ops->group_offset(v, row);
    return o != NULL && o->progress == MODEL_BLOCKED ? transaction_blocking(v->model, o) : NULL;
}

static const char *require_blocked(const struct object *o)
{
    return find_blocking(o->view) != NULL ? NULL : "no transaction blocks it";
}

static void open_blocking_transaction(struct ui *ui, const struct object *o)
{
    const struct model_transaction *t = find_blocking(o->view);
    ASSERT(t != NULL);
    view_stack_push(ui, &VIEW_TARGET(&view_transaction, .name = t->name));
}

static const struct row_action menu[] = {
    {KINDS(&object_group, &object_partition), "open the blocking transaction",
     .run = open_blocking_transaction, .find_obstacle = require_blocked, .position = 540},

    {KINDS(&object_transaction), "abort the transaction", "transaction abort {id}",
     .input = INPUT_CANCEL, .hint = "abort", .position = 600},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"transaction list",
     "An array, with problems first. `transaction describe TXN` selects one element. The list "
     "exits with 3 if a coordinator is unavailable.",
     .view = &view_transactions},
    {},
};

const struct feature feature_transactions = {
    .nouns = NOUNS({"transaction", "open and hanging ones", .position = 130}),
    .commands = commands,
    .aliases = ALIASES({"transactions", "transaction list", .position = 210}),
    .placeholders = placeholders,
    .actions = ACTIONS(&action_abort_transaction),
    .views = VIEWS(&view_transactions, &view_transaction),
    .subtabs = SUBTABS({"Cluster", 70, "Transactions", .view = &view_transactions}),
    .menu = menu,
    .bundle = BUNDLE_LISTINGS({"transactions.json", "transaction list", false}),
    .json_sections = json_sections,
};
