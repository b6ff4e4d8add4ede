/* The tab bar, which names the top-level screens and their keys. */

#include "console/ui/page.h"
#include "console/ui/ui_internal.h"

enum { LABEL_FORMS = 3 };

static const struct tab {
    const char *labels[LABEL_FORMS]; /* In full, for 80 columns, and for the narrowest window. */
    enum input input;
    enum view_id view;
} tabs[] = {
    {{"Overview", "Home", "Home"}, INPUT_VIEW_1, VIEW_OVERVIEW},
    {{"Brokers", "Brokers", "Brk"}, INPUT_VIEW_2, VIEW_BROKERS},
    {{"Topics", "Topics", "Top"}, INPUT_VIEW_3, VIEW_TOPICS},
    {{"Partitions", "Parts", "Part"}, INPUT_VIEW_4, VIEW_PARTITIONS},
    {{"Groups", "Groups", "Grp"}, INPUT_VIEW_5, VIEW_GROUPS},
    {{"Leaders", "Leaders", "Lead"}, INPUT_VIEW_6, VIEW_LEADERS},
    {{"Events", "Events", "Evt"}, INPUT_VIEW_7, VIEW_EVENTS},
    {{"Clients", "Clients", "Cli"}, INPUT_VIEW_8, VIEW_CLIENTS},
    {{"Cluster", "Cluster", "Clu"}, INPUT_VIEW_9, VIEW_QUORUM},
    {{"Security", "Auth", "Auth"}, INPUT_VIEW_0, VIEW_USERS},
    {{"Connect", "Connect", "Conn"}, INPUT_NONE, VIEW_CONNECTORS}, /* Last; see count_tabs(). */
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
    return TAB_COUNT - ((m == NULL || m->connect == NULL) && active_tab(ui) < TAB_COUNT - 1);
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

/* Shortens the labels, from the right, until the tabs fit. Returns the number of unused cells. */
static int fit_labels(int columns, int count, const char *labels[TAB_COUNT])
{
    int spare_cells = columns;
    for (int i = 0; i < count; i++) {
        labels[i] = tabs[i].labels[0];
        spare_cells -= 1 + (tabs[i].input != INPUT_NONE) + text_cells(labels[i]);
    }
    for (int form = 1; form < LABEL_FORMS; form++) {
        for (int i = count - 1; i >= 0 && spare_cells < 0; i--) {
            spare_cells += text_cells(labels[i]) - text_cells(tabs[i].labels[form]);
            labels[i] = tabs[i].labels[form];
        }
    }
    return spare_cells;
}

void tab_bar_draw(const struct ui *ui, struct screen *s, int row)
{
    enum view_source source = ui_view(ui)->ops->source;
    int active = source == SOURCE_GRAMMAR || source == SOURCE_CONTEXTS ? -1 : active_tab(ui);
    int count = count_tabs(ui);
    const char *labels[TAB_COUNT];
    int padding = MIN(fit_labels(screen_columns(s), count, labels) / count, 3);
    for (int i = 0, at = 1; i < count; i++, at += MAX(padding, 1)) {
        int start = at;
        if (tabs[i].input != INPUT_NONE) {
            const char *key = keys_name(keys_first(tabs[i].input), TEXT_BUFFER);
            at = screen_put(s, row, at, STYLE_KEY, key) + (padding > 0);
        }
        at = screen_put(s, row, at, STYLE_NORMAL, labels[i]);
        if (i == active) {
            screen_restyle(s, row, start - 1, at - start + 2, STYLE_SELECTED);
        }
        screen_add_target(s, (struct area){row, start, 1, at - start}, TARGET_VIEW, tabs[i].view);
    }
}
