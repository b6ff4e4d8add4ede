/* Draws the prompt, and above it the search results, or the command's usage and arguments. */

#include "console/core/feature.h"
#include "console/core/term/panel.h"
#include "console/core/text/secret_text.h"
#include "console/core/ui/ui_internal.h"

enum { MAX_HELP_ROWS = 3, MAX_ARGUMENT_ROWS = 4, KIND_CELLS = 10, MIN_NAME_CELLS = 20 };

/* Draws the input, scrolled so that the cursor is visible. */
static void draw_input(const struct ui *ui, struct screen *s, int row)
{
    LOCAL_ARENA(arena);
    const struct prompt *p = &ui->prompt;
    char *text = arena_strdup(&arena, p->text);
    struct command_words w;
    command_split(p->text, &w);
    FEATURES_EACH(mask, mask_prompt) {
        mask(ui_view(ui), &w, text);
    }
    const char *before = arena_printf(&arena, "%.*s", (int)p->cursor, text);
    const char *visible = text_suffix(before, screen_columns(s) - 4);
    int at = screen_put(s, row, 0, STYLE_KEY, (char[]){p->lead, '\0'});
    at = screen_put(s, row, at, STYLE_DIM, visible == before ? "" : glyph(GLYPH_ELLIPSIS));
    at = screen_put(s, row, at, STYLE_NORMAL, TEXT_SAFE(visible));
    screen_put(s, row, at, STYLE_NORMAL, TEXT_SAFE(text + p->cursor));
    screen_cursor(s, row, at);
}

/* Draws the page of choices that contains the current one. */
static void draw_choices(const struct prompt *p, struct screen *s, struct area area)
{
    const struct prompt_choices *c = &p->choices;
    int selected = prompt_selected(p);
    int first = MAX(selected, 0) / MAX(area.rows, 1) * area.rows;
    int count = MIN(area.rows, c->count - first);
    int cells = MIN_NAME_CELLS;
    FOR_EACH(item, c->items + first, count) {
        cells = MAX(cells, text_cells(item->name));
    }
    cells = MIN(cells, area.columns * 2 / 3);
    for (int i = 0; i < count; i++) {
        const struct prompt_choice *item = &c->items[first + i];
        int row = area.row + i;
        screen_put(s, row, 1, STYLE_DIM, item->kind);
        int at = screen_put(s, row, c->is_search ? 1 + KIND_CELLS : 1, STYLE_NORMAL,
                            text_fit(item->name, cells, TEXT_NAME, TEXT_BUFFER)) +
                 2;
        screen_put(s, row, at, STYLE_DIM,
                   text_fit(item->help, area.columns - at, TEXT_LEFT, TEXT_BUFFER));
        if (first + i == selected) {
            screen_restyle(s, row, 0, -1, STYLE_SELECTED);
        }
    }
}

/* Draws the completions once Tab has been pressed, or else points at the filter's mistake. */
static int draw_filter_help(const struct ui *ui, struct screen *s, int row)
{
    const struct prompt *p = &ui->prompt;
    const struct filter_error *error = &ui_view(ui)->table.filter_error;
    int columns = screen_columns(s);
    if (p->choice >= 0) {
        int rows = MIN(p->choices.count, MAX_ARGUMENT_ROWS);
        panel_draw(
            s, (struct area){row - rows - 1, 0, rows + 1, columns},
            (struct panel_frame){.title = "PATTERN, or NAME with = != < <= > >= ~ and a value"});
        draw_choices(p, s, (struct area){row - rows, 0, rows, columns});
        return row - rows - 1;
    }
    if (p->text[0] == '\0' && ui_view(ui)->table.fields != NULL) {
        screen_put(s, row, 2, STYLE_DIM,
                   TEXT_FORMAT("a pattern, or %s; Tab lists the columns",
                               ui_view(ui)->ops->rows == &object_topic
                                   ? "terms such as idle>30d size>1GB"
                                   : "COLUMN>VALUE"));
    }
    if (error->text[0] == '\0' || p->text[0] == '\0') {
        return row;
    }
    screen_put(s, row - 2, 0, STYLE_WARNING,
               text_fit(error->text, columns, TEXT_LEFT, TEXT_BUFFER));
    if (text_cells(p->text) <= columns - 4) { /* A longer input may have scrolled. */
        int cells = text_cells(TEXT_FORMAT("%.*s", (int)error->offset, p->text));
        screen_put(s, row - 1, 1 + cells, STYLE_WARNING, glyph(GLYPH_DOWN));
    }
    return row - 2;
}

int prompt_draw(const struct ui *ui, struct screen *s, int row)
{
    const struct prompt *p = &ui->prompt;
    const struct prompt_choices *choices = &p->choices;
    char title[TEXT_MAX] = "Find a view, action, topic, group or broker";
    char help[TEXT_MAX] = "";
    draw_input(ui, s, row);
    if (p->lead != ':') {
        return draw_filter_help(ui, s, row);
    }
    const struct command *c = command_of_line(ui, p->text);
    if (c != NULL) {
        command_usage(c, title);
    }
    if (c != NULL && (!choices->is_search || choices->count == 0)) {
        /* Most options work only in a shell. */
        bool has_example = c->example != NULL && strstr(c->example, "--") == NULL;
        text_add(help, "%s", c->help);
        if (command_form_option(c) == NULL) {
            command_append_forms(c, COMMAND_AT_PROMPT, help);
        }
        text_add(help, "%s", has_example ? TEXT_FORMAT(". Example: %s", c->example) : "");
    } else if (choices->count == 0) {
        text_add(help, "nothing matches");
    }
    struct area area = {.rows = MAX_HELP_ROWS, .columns = screen_columns(s)};
    int help_rows = panel_draw_text(NULL, area, STYLE_NORMAL, help);
    int list_rows = MIN(choices->count, choices->is_search ? row / 2 : MAX_ARGUMENT_ROWS);
    const char *total = TEXT_FORMAT("%d%s found", choices->count, choices->truncated ? "+" : "");
    area.rows = 1 + help_rows + list_rows;
    area.row = row - area.rows;
    struct area inside = panel_draw(
        s, area,
        (struct panel_frame){.title = title, .note = list_rows < choices->count ? total : NULL});
    inside.rows = help_rows;
    panel_draw_text(s, inside, STYLE_NORMAL, help);
    draw_choices(p, s, (struct area){row - list_rows, 0, list_rows, area.columns});
    return area.row;
}
