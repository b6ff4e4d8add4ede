/* The tab bar, which names the top-level screens and their keys. A tab has the same name at every
 * size: in a narrow window, the bar takes two rows. */

#include "console/core/ui/page.h"
#include "console/core/ui/ui_internal.h"

enum { TABS_PER_ROW = 5, GAP_CELLS = 2, MIN_WINDOW_ROWS = 20, MIN_FREE_ROWS = 10 };

/* The tabs on the screen, as indexes for page_tab_at(). */
struct shown_tabs {
    int items[PAGE_MAX_TABS];
    int count;
    int active; /* An index into `items`. */
};

/* Returns the tab of the current view, or of the view from which the user opened it. */
static int active_tab(const struct ui *ui)
{
    for (int depth = ui->depth - 1; depth >= 0; depth--) {
        const struct view_ops *home = page_find_home(ui->stack[depth]);
        for (int i = 0; page_tab_at(i) != NULL; i++) {
            if (page_tab_at(i)->view == home) {
                return i;
            }
        }
    }
    return 0;
}

/* A command can open a tab that is otherwise hidden. */
static struct shown_tabs list_tabs(const struct ui *ui)
{
    const struct model *m = ui_view(ui)->model;
    struct shown_tabs shown = {0};
    int active = active_tab(ui);
    for (int i = 0; page_tab_at(i) != NULL; i++) {
        const struct tab *tab = page_tab_at(i);
        shown.active = i == active ? shown.count : shown.active;
        if (i == active || tab->is_available == NULL || (m != NULL && tab->is_available(m))) {
            shown.items[shown.count++] = i;
        }
    }
    return shown;
}

bool tab_bar_handle_key(struct ui *ui, enum input input)
{
    int step = (input == INPUT_NEXT_TAB) - (input == INPUT_PREVIOUS_TAB);
    if (step != 0 && page_step(ui, step)) {
        return true;
    }
    struct shown_tabs shown = list_tabs(ui);
    int to = step != 0
                 ? (shown.active + step + shown.count) % shown.count
                 : FIND_INDEX(i, shown.count,
                              input != INPUT_NONE && page_tab_at(shown.items[i])->input == input);
    if (to >= 0) {
        view_stack_open(ui, page_tab_at(shown.items[to])->view);
    }
    return to >= 0;
}

static int tab_cells(int tab)
{
    return (page_tab_at(tab)->input != INPUT_NONE ? 2 : 0) + text_cells(page_tab_at(tab)->label);
}

static void draw_tab(struct screen *s, int row, int column, int tab, bool is_active)
{
    int at = column;
    if (page_tab_at(tab)->input != INPUT_NONE) {
        const char *key = keys_name(keys_first(page_tab_at(tab)->input), TEXT_BUFFER);
        at = screen_put(s, row, at, STYLE_KEY, key) + 1;
    }
    screen_put(s, row, at, STYLE_NORMAL, page_tab_at(tab)->label);
    if (is_active) {
        screen_restyle(s, row, column - 1, tab_cells(tab) + 2, STYLE_SELECTED);
    }
    screen_add_target(s, (struct area){row, column, 1, tab_cells(tab)}, TARGET_VIEW, (size_t)tab);
}

/* Draws the first (0) or the second (1) of two rows, whose tabs line up. */
static void draw_half(struct screen *s, int row, int half, const struct shown_tabs *shown)
{
    int end = half == 0 ? TABS_PER_ROW : shown->count;
    /* In the narrowest window, the sixth tab of a row fits only in place of the first. */
    bool is_shifted = half == 1 && shown->active == 2 * TABS_PER_ROW && screen_columns(s) < 80;
    for (int i = half * TABS_PER_ROW + is_shifted, at = 1; i < end; i++) {
        int other = shown->items[half == 0 ? i + TABS_PER_ROW : i - TABS_PER_ROW];
        draw_tab(s, row, at, shown->items[i], i == shown->active);
        at += MAX(tab_cells(shown->items[i]), tab_cells(other)) + GAP_CELLS;
    }
}

int tab_bar_draw(const struct ui *ui, struct screen *s, struct area area)
{
    enum view_source source = ui_view(ui)->ops->source;
    struct shown_tabs shown = list_tabs(ui);
    shown.active = source == SOURCE_GRAMMAR || source == SOURCE_CONTEXTS ? -1 : shown.active;
    int count = shown.count;
    int spare_cells = area.columns;
    for (int i = 0; i < count; i++) {
        spare_cells -= tab_cells(shown.items[i]) + GAP_CELLS;
    }
    if (spare_cells >= 0) {
        int gap_cells = GAP_CELLS + (spare_cells >= count);
        for (int i = 0, at = 1; i < count; at += tab_cells(shown.items[i++]) + gap_cells) {
            draw_tab(s, area.row, at, shown.items[i], i == shown.active);
        }
        return 1;
    }
    /* In a small window, or above a large dialog, the view needs the second row more. */
    if (area.rows < MIN_FREE_ROWS || screen_rows(s) < MIN_WINDOW_ROWS) {
        draw_half(s, area.row, shown.active >= TABS_PER_ROW, &shown);
        return 1;
    }
    draw_half(s, area.row, 0, &shown);
    draw_half(s, area.row + 1, 1, &shown);
    return 2;
}
