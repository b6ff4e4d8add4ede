/* Draws the prompt, and above it the command's usage and the choices for the current word. */

#include "console/model/connector_secrets.h"
#include "console/term/panel.h"
#include "console/ui/ui_internal.h"

enum { MAX_HELP_ROWS = 3 };

/* Draws the input, scrolled so that the cursor is visible. */
static void draw_input(const struct prompt *p, struct screen *s, int row)
{
    LOCAL_ARENA(arena);
    const char *before = arena_printf(&arena, "%.*s", (int)p->cursor, p->text);
    const char *after = p->text + p->cursor;
    if (strstr(p->text, "connector create ") != NULL ||
        strstr(p->text, "connector alter-config ") != NULL) {
        /* Both parts come from the masked line, because half of a secret may not be recognized. */
        const char *whole = connector_secret_mask(&arena, "", p->text, false);
        size_t cursor =
            whole == p->text ? p->cursor : strlen(connector_secret_mask(&arena, "", before, false));
        before = arena_printf(&arena, "%.*s", (int)cursor, whole);
        after = whole + strlen(before);
    }
    const char *visible = text_suffix(before, screen_columns(s) - 4);
    int at = screen_put(s, row, 0, STYLE_KEY, (char[]){p->lead, '\0'});
    at = screen_put(s, row, at, STYLE_DIM, visible == before ? "" : glyph(GLYPH_ELLIPSIS));
    at = screen_put(s, row, at, STYLE_NORMAL, TEXT_SAFE(visible));
    screen_put(s, row, at, STYLE_NORMAL, TEXT_SAFE(after));
    screen_cursor(s, row, at);
}

/* Draws the page of choices that contains the current one. */
static void draw_choices(const struct prompt *p, struct screen *s, int row)
{
    const struct prompt_choices *c = &p->choices;
    int start = screen_put(s, row, 0, STYLE_DIM, "Tab: ");
    int limit = screen_columns(s) - 3;
    int first = 0;
    for (int i = 0, at = start; i <= p->choice; i++) {
        if (at + text_cells(c->items[i]) > limit) {
            first = i;
            at = start;
        }
        at += text_cells(c->items[i]) + 2;
    }
    int at = start;
    int i = first;
    for (; i < c->count && (i == first || at + text_cells(c->items[i]) <= limit); i++) {
        at =
            screen_put(s, row, at, i == p->choice ? STYLE_SELECTED : STYLE_NORMAL, c->items[i]) + 2;
    }
    if (i < c->count || c->truncated) {
        screen_put(s, row, at, STYLE_DIM, glyph(GLYPH_ELLIPSIS));
    }
}

int prompt_draw(const struct ui *ui, struct screen *s, int row)
{
    const struct prompt *p = &ui->prompt;
    char usage[TEXT_MAX] = "Command";
    struct command_call call;
    struct command_words w;
    command_split(p->text, &w);
    const struct command *c =
        command_resolve(ui->grammar, w.words, w.count, &call) ? call.command : NULL;
    const char *help = c == NULL ? "" : c->help;
    struct area area = {.rows = MAX_HELP_ROWS, .columns = screen_columns(s)};
    int help_rows = panel_draw_text(NULL, area, STYLE_NORMAL, help);
    draw_input(p, s, row);
    if (p->lead != ':') {
        return row;
    }
    area.rows = help_rows + 2;
    area.row = row - area.rows;
    if (c != NULL) {
        command_usage(c, usage);
    }
    struct area inside = panel_draw(s, area, (struct panel_frame){.title = usage});
    inside.rows = help_rows;
    panel_draw_text(s, inside, STYLE_NORMAL, help);
    if (p->choices.count > 0) {
        draw_choices(p, s, row - 1);
    }
    return area.row;
}
