/* Sorting, and the picker that lists every column with a letter that sorts by it. */
#include "console/core/term/panel.h"
#include "console/core/ui/ui_internal.h"

enum { CHOICE_CELLS = 19, DEFAULT_ORDER_KEY = '-' };

static void show_sort_order(struct ui *ui)
{
    const struct table *t = &ui_view(ui)->table;
    UI_INFORM(ui, "sorted by %s%s",
              t->sort_column < 0 ? "the default order" : t->columns[t->sort_column].title,
              t->sort_column >= 0 && t->sort_descending ? ", largest first" : "");
}

/* The rows of the help and of a single record are lines of text. */
static bool check_sortable(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    if (v->ops->source == SOURCE_GRAMMAR || v->table.column_count < 2) {
        UI_INFORM(ui, "this screen cannot be sorted");
        return false;
    }
    return true;
}

void sort_by_column(struct ui *ui, int column)
{
    if (check_sortable(ui)) {
        /* The operator sorts to see the first rows, not to follow the selected one. */
        ui_view(ui)->table.moved = false;
        table_sort_by(&ui_view(ui)->table, column);
        show_sort_order(ui);
    }
}

void sort_by_title(struct ui *ui, const char *title)
{
    const struct table *t = &ui_view(ui)->table;
    for (int c = 0; c < t->column_count; c++) {
        if (strcasecmp(title, t->columns[c].title) == 0) {
            sort_by_column(ui, c);
            return;
        }
    }
    UI_WARN(ui, "no column is titled \"%.60s\"; press s for a list", title);
}

bool sort_handle_key(struct ui *ui, enum input input)
{
    struct table *t = &ui_view(ui)->table;
    if (input < INPUT_SORT || input > INPUT_SORT_BACK) {
        return false;
    }
    if (!check_sortable(ui)) {
        return true;
    }
    if (input == INPUT_SORT) {
        ui->sort_picker_open = true;
        ui->sort_choice = MAX(t->sort_column, 0);
        return true;
    }
    table_sort_step(t, input == INPUT_SORT_NEXT ? 1 : -1);
    show_sort_order(ui);
    return true;
}

/* Takes the first free key among `candidates`, or among their initials. Returns 0 if none is. */
static char take_key(char *free_keys, const char *candidates, bool initials)
{
    for (const char *c = candidates; *c != '\0'; c++) {
        char *key = strchr(free_keys, tolower((unsigned char)*c));
        if (key != NULL && (!initials || c == candidates || c[-1] == ' ')) {
            char taken = *key;
            memmove(key, key + 1, strlen(key));
            return taken;
        }
    }
    return '\0';
}

/* Gives each column an initial of its title, or else another letter of it, or else a digit. */
static void assign_keys(const struct table *t, char keys[TABLE_MAX_COLUMNS + 1])
{
    char free_keys[] = "123456789abcdefghilmnoprstuvwxyz"; /* j, k and q keep their meaning. */
    for (int c = 0; c < t->column_count; c++) {
        keys[c] = take_key(free_keys, t->columns[c].title, true);
    }
    for (int c = 0; c < t->column_count; c++) {
        if (keys[c] == '\0') {
            keys[c] = take_key(free_keys, t->columns[c].title, false);
        }
        if (keys[c] == '\0') {
            keys[c] = take_key(free_keys, free_keys, false);
        }
    }
    keys[t->column_count] = DEFAULT_ORDER_KEY;
}

void sort_picker_choose(struct ui *ui, int choice)
{
    ui->sort_picker_open = false;
    sort_by_column(ui, choice < ui_view(ui)->table.column_count ? choice : -1);
}

void sort_picker_handle_key(struct ui *ui, int key)
{
    const struct table *t = &ui_view(ui)->table;
    char keys[TABLE_MAX_COLUMNS + 1];
    int count = t->column_count + 1;
    enum input input = keys_lookup(key);
    assign_keys(t, keys);
    if (input == INPUT_DOWN || key == KEY_CODE_RIGHT || key == KEY_CODE_TAB) {
        ui->sort_choice = (ui->sort_choice + 1) % count;
    } else if (input == INPUT_UP || key == KEY_CODE_LEFT || key == KEY_CODE_BACKTAB) {
        ui->sort_choice = (ui->sort_choice + count - 1) % count;
    } else if (key == KEY_CODE_ENTER) {
        sort_picker_choose(ui, ui->sort_choice);
    } else if (input == INPUT_BACK || input == INPUT_QUIT) {
        ui->sort_picker_open = false;
    } else {
        for (int i = 0; i < count; i++) {
            if (keys[i] == key) {
                sort_picker_choose(ui, i);
            }
        }
    }
}

int sort_picker_draw(const struct ui *ui, struct screen *s, int row)
{
    const struct table *t = &ui_view(ui)->table;
    char keys[TABLE_MAX_COLUMNS + 1];
    int count = t->column_count + 1;
    int per_row = screen_columns(s) / CHOICE_CELLS;
    int rows = (count + per_row - 1) / per_row;
    struct panel_frame frame = {"Sort by", "choose a column again to reverse", STYLE_DIM, false};
    panel_draw(s, (struct area){row - rows, 0, rows + 1, screen_columns(s)}, frame);
    assign_keys(t, keys);
    for (int i = 0; i < count; i++) {
        struct area at = {row - rows + 1 + i % rows, i / rows * CHOICE_CELLS, 1, CHOICE_CELLS - 1};
        char *text = TEXT_FORMAT(
            "%s%s", i < t->column_count ? t->columns[i].title : "default order",
            i != t->sort_column ? "" : glyph(t->sort_descending ? GLYPH_DOWN : GLYPH_UP));
        screen_put(s, at.row, at.column + 1, STYLE_KEY, (char[]){keys[i], '\0'});
        screen_put(s, at.row, at.column + 3, STYLE_NORMAL,
                   text_fit(text, at.columns - 3, TEXT_LEFT, TEXT_BUFFER));
        if (i == ui->sort_choice) {
            screen_restyle(s, at.row, at.column, at.columns, STYLE_SELECTED);
        }
        screen_add_target(s, at, TARGET_CHOICE, (size_t)i);
    }
    return row - rows;
}
