/* Draws the prompt, and above it the command's usage and the choices for the current word. */

#include "console/model/connect.h"
#include "console/model/connector_secrets.h"
#include "console/term/panel.h"
#include "console/ui/ui_internal.h"

enum { MAX_HELP_ROWS = 3 };

/* Returns the input with asterisks for each value that has a secret or replaces a masked one. */
static char *mask_input(struct arena *arena, const struct ui *ui, const struct command_words *w)
{
    const struct view *v = ui_view(ui);
    const struct model_connector *c = v->model == NULL || v->scope.connector == NULL
                                          ? NULL
                                          : connector_find(v->model, v->scope.connector);
    char *text = arena_strdup(arena, ui->prompt.text);
    for (int i = 1; i < w->count && strstr(text, "connector") != NULL; i++) {
        char *value = arena_strdup(arena, w->words[i]);
        const char *key = strsep(&value, "=");
        char *equals = strchr(text + (w->words[i] - w->copy), '=');
        size_t end = i + 1 < w->count ? (size_t)(w->words[i + 1] - w->copy) - 1 : strlen(text);
        if (value != NULL && equals != NULL &&
            (w->is_truncated || connector_secret_mask(arena, key, value, NULL) != value ||
             (c != NULL &&
              ARRAY_ANY(s, c->config, c->config_count,
                        str_equal(s->name, key) && str_equal(s->value, CONNECTOR_SECRET_MASK))))) {
            memset(equals + 1, '*', end - MIN(end, (size_t)(equals + 1 - text)));
        }
    }
    return text;
}

/* Draws the input, scrolled so that the cursor is visible. */
static void draw_input(const struct ui *ui, const struct command_words *w, struct screen *s,
                       int row)
{
    LOCAL_ARENA(arena);
    const struct prompt *p = &ui->prompt;
    const char *text = mask_input(&arena, ui, w);
    const char *before = arena_printf(&arena, "%.*s", (int)p->cursor, text);
    const char *visible = text_suffix(before, screen_columns(s) - 4);
    int at = screen_put(s, row, 0, STYLE_KEY, (char[]){p->lead, '\0'});
    at = screen_put(s, row, at, STYLE_DIM, visible == before ? "" : glyph(GLYPH_ELLIPSIS));
    at = screen_put(s, row, at, STYLE_NORMAL, TEXT_SAFE(visible));
    screen_put(s, row, at, STYLE_NORMAL, TEXT_SAFE(text + p->cursor));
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
    draw_input(ui, &w, s, row);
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
