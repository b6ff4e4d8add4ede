/* The tab bar, which names the top-level screens and their keys. */

#include "console/ui/ui_internal.h"

static const struct tab {
    const char *label;
    enum input input;
    enum view_id view;
    const char *short_label; /* Replaces `label` if that makes the tabs fit. May be NULL. */
    enum view_id last_list;  /* If set, Tab first steps through the views from `view` to this. */
} tabs[] = {
    {"Overview", INPUT_VIEW_1, .view = VIEW_OVERVIEW},
    {"Brokers", INPUT_VIEW_2, .view = VIEW_BROKERS},
    {"Topics", INPUT_VIEW_3, .view = VIEW_TOPICS},
    {"Partitions", INPUT_VIEW_4, .view = VIEW_PARTITIONS, .short_label = "Parts"},
    {"Groups", INPUT_VIEW_5, .view = VIEW_GROUPS},
    {"Quorum", INPUT_VIEW_6, .view = VIEW_QUORUM},
    {"Events", INPUT_VIEW_7, .view = VIEW_EVENTS},
    {"Reassignments", INPUT_VIEW_8, .view = VIEW_REASSIGNMENTS, .short_label = "Moves"},
    {"Configs", INPUT_VIEW_9, .view = VIEW_CONFIGS},
    {"Log dirs", INPUT_VIEW_0, .view = VIEW_LOG_DIRS, .short_label = "Dirs"},
    {"Clients", INPUT_NONE, .view = VIEW_CLIENTS},
    {"Transactions", INPUT_NONE, .view = VIEW_TRANSACTIONS, .short_label = "Txns"},
    {"Healing", INPUT_NONE, .view = VIEW_HEALING},
    {"Backups", INPUT_NONE, .view = VIEW_BACKUPS},
    {"Security", INPUT_NONE, .view = VIEW_USERS, .last_list = VIEW_CERTIFICATES},
    {"Changes", INPUT_NONE, .view = VIEW_CHANGES},
    {"Connect", INPUT_NONE, .view = VIEW_CONNECTORS}, /* Must be last; see count_tabs(). */
};
enum { TAB_COUNT = sizeof tabs / sizeof *tabs };

/* Returns the tab of the current view, or of the view from which the user opened it. */
static int active_tab(const struct ui *ui)
{
    for (int depth = ui->depth - 1; depth >= 0; depth--) {
        const struct view *v = ui->stack[depth];
        for (int i = 0; i < TAB_COUNT; i++) {
            if (tabs[i].view == (v->ops->tab != 0 ? v->ops->tab : v->id)) {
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
    int active = active_tab(ui);
    enum view_id current = ui_view(ui)->id;
    if (input == INPUT_NEXT_TAB && current >= tabs[active].view &&
        current < tabs[active].last_list) {
        view_stack_open(ui, current + 1);
        return true;
    }
    int to = FIND_INDEX(i, TAB_COUNT, input != INPUT_NONE && tabs[i].input == input);
    if (input == INPUT_NEXT_TAB || input == INPUT_PREVIOUS_TAB) {
        to = (active + (input == INPUT_NEXT_TAB ? 1 : count_tabs(ui) - 1)) % count_tabs(ui);
    }
    if (to >= 0) {
        view_stack_open(ui, tabs[to].view);
    }
    return to >= 0;
}

/* Returns the width of a tab with its key, if it has one, and the space after it. */
static int tab_cells(const struct tab *tab)
{
    return (tab->input != INPUT_NONE) + text_cells(tab->label) + 2;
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
    enum { BEFORE_CELLS = 2, AFTER_CELLS = 7 };
    struct page p = {.end = count, .spare_cells = columns - 1};
    for (int i = 0; i < count; i++) {
        p.labels[i] = tabs[i].label;
        p.spare_cells -= tab_cells(&tabs[i]);
    }
    struct page all = p;
    for (int i = count - 1; i >= 0 && all.spare_cells < 0; i--) {
        all.labels[i] = text_or(tabs[i].short_label, tabs[i].label);
        all.spare_cells += text_cells(p.labels[i]) - text_cells(all.labels[i]);
    }
    if (all.spare_cells >= 0) {
        return all;
    }
    p.spare_cells = 0;
    int used = 1;
    for (p.end = 0; p.end < count; p.end++) {
        int cells = tab_cells(&tabs[p.end]);
        if (used + cells + (p.end + 1 < count ? AFTER_CELLS : 0) > columns) {
            if (p.end > active) {
                break;
            }
            p.first = p.end;
            used = 1 + BEFORE_CELLS;
        }
        used += cells;
    }
    /* The last page fills its line with earlier tabs. */
    while (p.end == count && p.first > 0 && used + tab_cells(&tabs[p.first - 1]) <= columns) {
        used += tab_cells(&tabs[--p.first]);
    }
    return p;
}

/* Draws a link to the nearest tab of another page, and returns the column after it. */
static int draw_link(struct screen *s, int row, int at, const char *text, int tab)
{
    screen_add_target(s, (struct area){row, at, 1, text_cells(text)}, TARGET_VIEW, tabs[tab].view);
    return screen_put(s, row, at, STYLE_KEY, text);
}

void tab_bar_draw(const struct ui *ui, struct screen *s, int row)
{
    enum view_source source = ui_view(ui)->ops->source;
    int active = source == SOURCE_GRAMMAR || source == SOURCE_CONTEXTS ? -1 : active_tab(ui);
    struct page p = lay_out(screen_columns(s), active, count_tabs(ui));
    int gap = 1 + MIN(p.spare_cells / count_tabs(ui), 2);
    int at = p.first == 0 ? 1 : draw_link(s, row, 1, "<", p.first - 1) + 1;
    for (int i = p.first; i < p.end; i++, at += gap) {
        int start = at + (tabs[i].input == INPUT_NONE);
        if (tabs[i].input != INPUT_NONE) {
            at = screen_put(s, row, at, STYLE_KEY,
                            keys_name(keys_first(tabs[i].input), TEXT_BUFFER));
        }
        at = screen_put(s, row, at + 1, STYLE_NORMAL, p.labels[i]);
        if (i == active) {
            screen_restyle(s, row, start - 1, at - start + 2, STYLE_SELECTED);
        }
        screen_add_target(s, (struct area){row, start, 1, at - start}, TARGET_VIEW, tabs[i].view);
    }
    if (p.end < count_tabs(ui)) {
        draw_link(s, row, at + 1, "Tab >", p.end);
    }
}
