/* The tab bar, which names the top-level screens and their keys. */
#include "console/term/screen.h"
#include "console/ui/ui_internal.h"
#include "console/ui/views/security.h"
#include "console/model/transactions.h"

/* To add a screen, add a row here and bind its input to any free key in key_bindings.c. */
static const struct tab {
    const char *label;
    enum input input;
    enum view_id view;
} tabs[] = {
    {"Overview", INPUT_VIEW_1, VIEW_OVERVIEW},
    {"Brokers", INPUT_VIEW_2, VIEW_BROKERS},
    {"Topics", INPUT_VIEW_3, VIEW_TOPICS},
    {"Partitions", INPUT_VIEW_4, VIEW_PARTITIONS},
    {"Groups", INPUT_VIEW_5, VIEW_GROUPS},
    {"Quorum", INPUT_VIEW_6, VIEW_QUORUM},
    {"Events", INPUT_VIEW_7, VIEW_EVENTS},
    {"Reassignments", INPUT_VIEW_8, VIEW_REASSIGNMENTS},
    {"Configs", INPUT_VIEW_9, VIEW_CONFIGS},
    {"Log dirs", INPUT_VIEW_0, VIEW_LOG_DIRS},
    {"Transactions", INPUT_TRANSACTIONS, VIEW_TRANSACTIONS},
    {"Security", INPUT_SECURITY, VIEW_USERS},
};
enum { TAB_COUNT = sizeof tabs / sizeof *tabs };

/* Returns the tab of the current view, or of the view from which the user opened it. */
static int active_tab(const struct ui *ui)
{
    for (int depth = ui->depth - 1; depth >= 0; depth--) {
        enum view_id id = ui->stack[depth]->id;
        id = security_is_view(id) ? VIEW_USERS : id;
        for (int i = 0; i < TAB_COUNT; i++) {
            if (tabs[i].view == (id == VIEW_GROUP         ? VIEW_GROUPS
                                 : id == VIEW_TRANSACTION ? VIEW_TRANSACTIONS
                                 : id == VIEW_DAMAGE      ? VIEW_LOG_DIRS
                                                          : id)) {
                return i;
            }
        }
    }
    return 0;
}

bool tab_bar_handle_key(struct ui *ui, enum input input)
{
    const struct model_transaction *blocking =
        input == INPUT_TRANSACTIONS ? view_blocking_transaction(ui_view(ui)) : NULL;
    if (blocking != NULL) {
        view_stack_push(ui, &(struct view_target){.id = VIEW_TRANSACTION,
                                                  .transaction = blocking->name,
                                                  .broker = MODEL_NO_BROKER});
        return true;
    }
    enum view_id current = ui_view(ui)->id;
    if ((input == INPUT_SECURITY || input == INPUT_NEXT_TAB) && current >= VIEW_USERS &&
        current < VIEW_CERTIFICATES) {
        view_stack_open(ui, current + 1);
        return true;
    }
    if (input == INPUT_NEXT_TAB || input == INPUT_PREVIOUS_TAB) {
        int step = input == INPUT_NEXT_TAB ? 1 : TAB_COUNT - 1;
        input = tabs[(active_tab(ui) + step) % TAB_COUNT].input;
    }
    for (int i = 0; i < TAB_COUNT; i++) {
        if (tabs[i].input == input) {
            view_stack_open(ui, tabs[i].view);
            return true;
        }
    }
    return false;
}

/* Sets *last to the last tab that shows its label. The tabs after it show only their key, unless
 * they are active. Returns the number of unused cells. */
static int fit_labels(int active, int columns, int *last)
{
    int spare = columns - 1;
    for (int i = 0; i < TAB_COUNT; i++) {
        spare -= text_cells(tabs[i].label) + 3;
    }
    for (*last = TAB_COUNT - 1; spare < 0 && *last >= 0; (*last)--) {
        spare += *last == active ? 0 : text_cells(tabs[*last].label) + 1;
    }
    return spare;
}

void tab_bar_draw(const struct ui *ui, struct screen *s, int row)
{
    enum view_id id = ui_view(ui)->id;
    int active = id == VIEW_HELP || id == VIEW_CONTEXTS ? -1 : active_tab(ui);
    int last = 0;
    int spare = fit_labels(active, screen_columns(s), &last);
    int gap = last < TAB_COUNT - 1 ? 1 : spare >= 2 * TAB_COUNT ? 3 : spare >= TAB_COUNT ? 2 : 1;
    for (int i = 0, at = 1; i < TAB_COUNT; i++, at += gap) {
        char key[16];
        int start = at;
        at = screen_put(s, row, at, STYLE_KEY, keys_name(keys_first(tabs[i].input), key));
        if (i <= last || i == active) {
            at = screen_put(s, row, at + 1, STYLE_NORMAL, tabs[i].label);
        }
        if (i == active) {
            screen_restyle(s, row, start - 1, at - start + 2, STYLE_ACTIVE_TAB);
        }
    }
}
