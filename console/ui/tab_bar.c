/* The tab bar, which names the top-level screens and their keys. */
#include <sys/param.h>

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
    {"Clients", INPUT_CLIENTS, VIEW_CLIENTS},
    {"Transactions", INPUT_TRANSACTIONS, VIEW_TRANSACTIONS},
    {"Security", INPUT_SECURITY, VIEW_USERS},
};
enum { TAB_COUNT = sizeof tabs / sizeof *tabs, TWO_LINES_MIN_ROWS = 20 };

/* Returns the tab of the current view, or of the view from which the user opened it. */
static int active_tab(const struct ui *ui)
{
    for (int depth = ui->depth - 1; depth >= 0; depth--) {
        enum view_id id = ui->stack[depth]->id;
        id = security_is_view(id) ? VIEW_USERS : id;
        for (int i = 0; i < TAB_COUNT; i++) {
            if (tabs[i].view == (view_is_of_group(id)     ? VIEW_GROUPS
                                 : id == VIEW_TRANSACTION ? VIEW_TRANSACTIONS
                                 : id == VIEW_WHAT_IF     ? VIEW_BROKERS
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

/* The labels that replace long ones if that makes the tabs fit. */
static const char *short_label(const struct tab *tab)
{
    return tab->view == VIEW_PARTITIONS      ? "Parts"
           : tab->view == VIEW_REASSIGNMENTS ? "Moves"
           : tab->view == VIEW_LOG_DIRS      ? "Dirs"
           : tab->view == VIEW_TRANSACTIONS  ? "Txns"
                                             : tab->label;
}

struct layout {
    const char *labels[TAB_COUNT]; /* NULL for a tab that shows only its key. */
    int second_row;                /* The first tab of the second line, or TAB_COUNT. */
};

/* Returns the cells that the tabs [first, end) leave unused if one space separates them. */
static int spare_cells(const struct layout *l, int first, int end, int columns)
{
    for (int i = first; i < end; i++) {
        columns -= l->labels[i] == NULL ? 2 : text_cells(l->labels[i]) + 3;
    }
    return columns - 1;
}

/* Prefers one line with some short labels, then two lines. A window that is too small for those
 * shows only the keys of the last tabs, unless they are active. */
static struct layout lay_out(const struct screen *s, int active)
{
    int columns = screen_columns(s);
    struct layout full = {.second_row = TAB_COUNT};
    for (int i = 0; i < TAB_COUNT; i++) {
        full.labels[i] = tabs[i].label;
    }
    struct layout l = full;
    for (int i = TAB_COUNT - 1; i >= 0 && spare_cells(&l, 0, TAB_COUNT, columns) < 0; i--) {
        l.labels[i] = short_label(&tabs[i]);
    }
    if (spare_cells(&l, 0, TAB_COUNT, columns) >= 0) {
        return l;
    }
    full.second_row = (TAB_COUNT + 1) / 2;
    while (spare_cells(&full, full.second_row, TAB_COUNT, columns) < 0) {
        full.second_row++;
    }
    if (screen_rows(s) >= TWO_LINES_MIN_ROWS &&
        spare_cells(&full, 0, full.second_row, columns) >= 0) {
        return full;
    }
    for (int i = TAB_COUNT - 1; i >= 0 && spare_cells(&l, 0, TAB_COUNT, columns) < 0; i--) {
        l.labels[i] = i == active ? tabs[i].label : NULL;
    }
    return l;
}

int tab_bar_rows(const struct screen *s)
{
    return lay_out(s, -1).second_row < TAB_COUNT ? 2 : 1;
}

static void draw_line(const struct layout *l, int first, int end, int active, struct screen *s,
                      int row)
{
    int gap = 1 + MIN(MAX(spare_cells(l, first, end, screen_columns(s)), 0) / (end - first),
                      l->second_row < TAB_COUNT ? 1 : 2);
    for (int i = first, at = 1; i < end; i++, at += gap) {
        char key[16];
        int start = at;
        at = screen_put(s, row, at, STYLE_KEY, keys_name(keys_first(tabs[i].input), key));
        if (l->labels[i] != NULL) {
            at = screen_put(s, row, at + 1, STYLE_NORMAL, l->labels[i]);
        }
        if (i == active) {
            screen_restyle(s, row, start - 1, at - start + 2, STYLE_SELECTED);
        }
        screen_add_target(s, (struct area){row, start, 1, at - start}, TARGET_VIEW, tabs[i].view);
    }
}

void tab_bar_draw(const struct ui *ui, struct screen *s, int row, int bottom)
{
    enum view_id id = ui_view(ui)->id;
    int active = id == VIEW_HELP || id == VIEW_CONTEXTS || ui_view(ui)->ops->shows_changes
                     ? -1
                     : active_tab(ui);
    struct layout l = lay_out(s, active);
    if (row < bottom) {
        draw_line(&l, 0, l.second_row, active, s, row);
    }
    if (row + 1 < bottom && l.second_row < TAB_COUNT) {
        draw_line(&l, l.second_row, TAB_COUNT, active, s, row + 1);
    }
}
