/* The tab bar, which names the top-level screens and their keys. A tab has the same name at every
 * size: in a narrow window, the bar takes two rows. */

#include "console/core/ui/page.h"
#include "console/core/ui/ui_internal.h"
#include "console/features/connect/facts.h"

enum { TABS_PER_ROW = 5, GAP_CELLS = 2, MIN_WINDOW_ROWS = 20, MIN_FREE_ROWS = 10 };

static const struct tab {
    const char *label;
    enum input input;
    enum view_id view;
} tabs[] = {
    {"Overview", INPUT_VIEW_1, VIEW_OVERVIEW}, {"Brokers", INPUT_VIEW_2, VIEW_BROKERS},
    {"Topics", INPUT_VIEW_3, VIEW_TOPICS},     {"Partitions", INPUT_VIEW_4, VIEW_PARTITIONS},
    {"Groups", INPUT_VIEW_5, VIEW_GROUPS},     {"Leaders", INPUT_VIEW_6, VIEW_LEADERS},
    {"Events", INPUT_VIEW_7, VIEW_EVENTS},     {"Clients", INPUT_VIEW_8, VIEW_CLIENTS},
    {"Cluster", INPUT_VIEW_9, VIEW_QUORUM},    {"Security", INPUT_VIEW_0, VIEW_USERS},
    {"Connect", INPUT_NONE, VIEW_CONNECTORS}, /* Last; see count_tabs(). */
};
enum { TAB_COUNT = sizeof tabs / sizeof *tabs };

/* Returns the tab of the current view, or of the view from which the user opened it. */
static int active_tab(const struct ui *ui)
{
    for (int depth = ui->depth - 1; depth >= 0; depth--) {
        const struct view *v = ui->stack[depth];
        for (int i = 0; i < TAB_COUNT; i++) {
            if (tabs[i].view == page_find_home(v)) {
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
    return TAB_COUNT - ((m == NULL || !connect_is_polled(m)) && active_tab(ui) < TAB_COUNT - 1);
}

bool tab_bar_handle_key(struct ui *ui, enum input input)
{
    int step = (input == INPUT_NEXT_TAB) - (input == INPUT_PREVIOUS_TAB);
    if (step != 0 && page_step(ui, step)) {
        return true;
    }
    int to = step != 0 ? (active_tab(ui) + step + count_tabs(ui)) % count_tabs(ui)
                       : FIND_INDEX(i, TAB_COUNT, input != INPUT_NONE && tabs[i].input == input);
    if (to >= 0) {
        view_stack_open(ui, tabs[to].view);
    }
    return to >= 0;
}

static int tab_cells(int tab)
{
    return (tabs[tab].input != INPUT_NONE ? 2 : 0) + text_cells(tabs[tab].label);
}

static void draw_tab(struct screen *s, int row, int column, int tab, bool is_active)
{
    int at = column;
    if (tabs[tab].input != INPUT_NONE) {
        const char *key = keys_name(keys_first(tabs[tab].input), TEXT_BUFFER);
        at = screen_put(s, row, at, STYLE_KEY, key) + 1;
    }
    screen_put(s, row, at, STYLE_NORMAL, tabs[tab].label);
    if (is_active) {
        screen_restyle(s, row, column - 1, tab_cells(tab) + 2, STYLE_SELECTED);
    }
    screen_add_target(s, (struct area){row, column, 1, tab_cells(tab)}, TARGET_VIEW,
                      tabs[tab].view);
}

/* Draws the first (0) or the second (1) of two rows, whose tabs line up. */
static void draw_half(struct screen *s, int row, int half, int count, int active)
{
    int end = half == 0 ? TABS_PER_ROW : count;
    /* In the narrowest window, the sixth tab of a row fits only in place of the first. */
    bool is_shifted = half == 1 && active == 2 * TABS_PER_ROW && screen_columns(s) < 80;
    for (int i = half * TABS_PER_ROW + is_shifted, at = 1; i < end; i++) {
        draw_tab(s, row, at, i, i == active);
        at += MAX(tab_cells(i), tab_cells(half == 0 ? i + TABS_PER_ROW : i - TABS_PER_ROW)) +
              GAP_CELLS;
    }
}

int tab_bar_draw(const struct ui *ui, struct screen *s, struct area area)
{
    enum view_source source = ui_view(ui)->ops->source;
    int active = source == SOURCE_GRAMMAR || source == SOURCE_CONTEXTS ? -1 : active_tab(ui);
    int count = count_tabs(ui);
    int spare_cells = area.columns;
    for (int i = 0; i < count; i++) {
        spare_cells -= tab_cells(i) + GAP_CELLS;
    }
    if (spare_cells >= 0) {
        int gap_cells = GAP_CELLS + (spare_cells >= count);
        for (int i = 0, at = 1; i < count; at += tab_cells(i++) + gap_cells) {
            draw_tab(s, area.row, at, i, i == active);
        }
        return 1;
    }
    /* In a small window, or above a large dialog, the view needs the second row more. */
    if (area.rows < MIN_FREE_ROWS || screen_rows(s) < MIN_WINDOW_ROWS) {
        draw_half(s, area.row, active >= TABS_PER_ROW, count, active);
        return 1;
    }
    draw_half(s, area.row, 0, count, active);
    draw_half(s, area.row + 1, 1, count, active);
    return 2;
}
