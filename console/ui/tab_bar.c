/* The tab bar, which names the top-level screens and their keys. */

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
    {"Connect", INPUT_CONNECTORS, VIEW_CONNECTORS}, /* Must be last; see count_tabs(). */
};
enum { TAB_COUNT = sizeof tabs / sizeof *tabs };

/* Returns the tab of the current view, or of the view from which the user opened it. */
static int active_tab(const struct ui *ui)
{
    for (int depth = ui->depth - 1; depth >= 0; depth--) {
        enum view_id id = ui->stack[depth]->id;
        id = security_is_view(id)                          ? VIEW_USERS
             : id == VIEW_CLIENT_FAILURES                  ? VIEW_CLIENTS
             : view_ops_of(id)->rows_from == MODEL_CONNECT ? VIEW_CONNECTORS
                                                           : id;
        for (int i = 0; i < TAB_COUNT; i++) {
            if (tabs[i].view == (view_is_of_group(id)     ? VIEW_GROUPS
                                 : id == VIEW_TRANSACTION ? VIEW_TRANSACTIONS
                                 : id == VIEW_WHAT_IF     ? VIEW_BROKERS
                                 : id == VIEW_LINKS       ? VIEW_BROKERS
                                 : id == VIEW_HEALING     ? VIEW_REASSIGNMENTS
                                 : id == VIEW_BACKUPS     ? VIEW_TOPICS
                                 : id == VIEW_SET_ASIDE   ? VIEW_LOG_DIRS
                                 : id == VIEW_DAMAGE      ? VIEW_LOG_DIRS
                                                          : id)) {
                return i;
            }
        }
    }
    return 0;
}

/* The last tab appears only if there is a Connect cluster, or while it is active. */
static int count_tabs(const struct ui *ui)
{
    const struct model *m = ui_view(ui)->model;
    return TAB_COUNT - ((m == NULL || m->connect == NULL) && active_tab(ui) < TAB_COUNT - 1);
}

bool tab_bar_handle_key(struct ui *ui, enum input input)
{
    const struct model_transaction *blocking =
        input == INPUT_TRANSACTIONS ? view_blocking_transaction(ui_view(ui)) : NULL;
    if (blocking != NULL) {
        view_stack_push(ui, &VIEW_TARGET(VIEW_TRANSACTION, .transaction = blocking->name));
        return true;
    }
    struct view_target events;
    if (input == INPUT_VIEW_7 && view_select_events(ui_view(ui), &events)) {
        view_stack_push(ui, &events);
        return true;
    }
    enum view_id current = ui_view(ui)->id;
    if ((input == INPUT_SECURITY || input == INPUT_NEXT_TAB) && current >= VIEW_USERS &&
        current < VIEW_CERTIFICATES) {
        view_stack_open(ui, current + 1);
        return true;
    }
    if (input == INPUT_NEXT_TAB || input == INPUT_PREVIOUS_TAB) {
        int step = input == INPUT_NEXT_TAB ? 1 : count_tabs(ui) - 1;
        input = tabs[(active_tab(ui) + step) % count_tabs(ui)].input;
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

/* The tabs [first, end), with one space between them, leave `spare_cells` unused. */
struct page {
    const char *labels[TAB_COUNT];
    int first;
    int end;
    int spare_cells;
};

/* Shows all tabs if short labels make them fit, and otherwise the page that has the active one. */
static struct page lay_out(int columns, int active, int count)
{
    enum { KEY_CELLS = 3, BEFORE_CELLS = 2, AFTER_CELLS = 7 };
    struct page p = {.end = count, .spare_cells = columns - 1};
    for (int i = 0; i < count; i++) {
        p.labels[i] = tabs[i].label;
        p.spare_cells -= text_cells(p.labels[i]) + KEY_CELLS;
    }
    struct page all = p;
    for (int i = count - 1; i >= 0 && all.spare_cells < 0; i--) {
        all.labels[i] = short_label(&tabs[i]);
        all.spare_cells += text_cells(p.labels[i]) - text_cells(all.labels[i]);
    }
    if (all.spare_cells >= 0) {
        return all;
    }
    p.spare_cells = 0;
    int used = 1;
    for (p.end = 0; p.end < count; p.end++) {
        int cells = text_cells(p.labels[p.end]) + KEY_CELLS;
        if (used + cells + (p.end + 1 < count ? AFTER_CELLS : 0) > columns) {
            if (p.end > active) {
                break;
            }
            p.first = p.end;
            used = 1 + BEFORE_CELLS;
        }
        used += cells;
    }
    return p;
}

/* Draws a link to the nearest tab of another page, and returns the column after it. */
static int draw_link(struct screen *s, int row, int at, const char *text, int tab)
{
    screen_add_target(s, (struct area){row, at, 1, text_cells(text)}, TARGET_VIEW, tabs[tab].view);
    return screen_put(s, row, at, STYLE_DIM, text);
}

void tab_bar_draw(const struct ui *ui, struct screen *s, int row)
{
    enum view_id id = ui_view(ui)->id;
    int active = id == VIEW_HELP || id == VIEW_CONTEXTS || ui_view(ui)->ops->shows_changes
                     ? -1
                     : active_tab(ui);
    struct page p = lay_out(screen_columns(s), active, count_tabs(ui));
    int gap = 1 + MIN(p.spare_cells / count_tabs(ui), 2);
    int at = p.first == 0 ? 1 : draw_link(s, row, 1, "<", p.first - 1) + 1;
    for (int i = p.first; i < p.end; i++, at += gap) {
        int start = at;
        at = screen_put(s, row, at, STYLE_KEY, keys_name(keys_first(tabs[i].input), TEXT_BUFFER));
        at = screen_put(s, row, at + 1, STYLE_NORMAL, p.labels[i]);
        if (i == active) {
            screen_restyle(s, row, start - 1, at - start + 2, STYLE_SELECTED);
        }
        screen_add_target(s, (struct area){row, start, 1, at - start}, TARGET_VIEW, tabs[i].view);
    }
    if (p.end < count_tabs(ui)) {
        draw_link(s, row, at + 1, "more >", p.end);
    }
}
