/* Lays out and draws the action dialog. */

#include "console/core/engine/broker_load.h"
#include "console/core/engine/copy_progress.h"
#include "console/core/term/name_set.h"
#include "console/core/text/meter.h"
#include "console/core/ui/ui_internal.h"

enum { LABEL_CELLS = 11, MIN_VISIBLE_CHANGES = 3, AMPLE_CHANGES = 20 };
enum { MAX_SUFFIX_CELLS = 7, MAX_COMPARED_TOPICS = 256 };

/* Drawing state of the action dialog. `s` is NULL when only measuring its height. */
struct panel {
    struct screen *s;
    const struct action_panel *state;
    int row;
    int columns;
    bool brief; /* Omit the empty lines around the bars. */
    /* Wrap the description of each planned change instead of truncating it to one line. */
    bool wrap;
    int bars; /* The most brokers, or partitions being copied, to draw bars for. */
};

static void panel_row(struct panel *p, int indent, const char *text, enum style style)
{
    if (p->s != NULL) {
        screen_put(p->s, p->row, indent, style, text);
    }
    p->row++;
}

static void panel_text(struct panel *p, const char *label, const char *text, enum style style)
{
    int indent = label[0] == '\0' ? 0 : MAX(LABEL_CELLS, text_cells(label) + 1);
    if (p->s != NULL) {
        screen_put(p->s, p->row, 0, STYLE_DIM, label);
    }
    for (size_t size = 0; (size = text_line(text, p->columns - indent)) > 0; text += size) {
        panel_row(p, indent, TEXT_FORMAT("%.*s", (int)size, text), style);
    }
}

/* The visible preview lines, each a name and a description, such as "orders-3  leader 1 -> 2". */
struct changes {
    struct name_set names;
    int name_cells; /* The width of the longest name. */
    int rest_cells; /* The width of the longest description, with the gap before it. */
    /* Whole topics or groups lose data, so their names matter more than the descriptions. */
    bool prefers_names;
};

/* Returns the partition number that ends `name`, with its dash, or the end of the name. */
static char *partition_suffix(char *name)
{
    char *dash = strrchr(name, '-');
    return dash != NULL && dash[1 + strspn(dash + 1, "0123456789")] == '\0' &&
                   strlen(dash) <= MAX_SUFFIX_CELLS
               ? dash
               : name + strlen(name);
}

/* Measures the preview lines [from, to). The caller frees `names`. */
static struct changes measure_changes(const struct action *a, int from, int to)
{
    struct changes all = {0};
    char text[TEXT_MAX];
    for (int i = from; i < to; i++) {
        char *rest = strstr(action_row_text(a, i, text), "  ");
        if (rest != NULL) {
            all.rest_cells = MAX(all.rest_cells, text_cells(rest));
            *rest = '\0';
            all.name_cells = MAX(all.name_cells, text_cells(text));
            *partition_suffix(text) = '\0';
            name_set_add(&all.names, text);
        }
    }
    /* A name is shortened against the whole plan, so it is the same on each page and in each batch.
     */
    for (int i = 0, topics = 0; from < to && i < a->plan.row_count && topics < MAX_COMPARED_TOPICS;
         i += action_rows_of_topic(&a->plan, i), topics++) {
        const struct action_row *row = &a->plan.rows[i];
        name_set_add(&all.names, row->topic);
        all.prefers_names |= row->partition < 0 && row->consequence != NULL;
    }
    name_set_finish(&all.names);
    return all;
}

/* Aligns a preview line with the others, and shortens it to `cells` terminal columns. The name is
 * usually shortened first, so that the description of the change stays visible. */
static char *fit_change(const struct changes *all, const char *text, int cells, char out[TEXT_MAX])
{
    enum { MIN_NAME_CELLS = 16 };
    const char *rest = strstr(text, "  ");
    if (rest == NULL) {
        return text_fit(text, cells, TEXT_LEFT, out);
    }
    int available =
        MAX(cells - all->rest_cells, all->prefers_names ? cells * 2 / 3 : MIN_NAME_CELLS);
    char *name = TEXT_FORMAT("%.*s", (int)(rest - text), text);
    if (all->name_cells > available) {
        char *suffix = TEXT_FORMAT("%s", partition_suffix(name));
        *partition_suffix(name) = '\0';
        size_t size = strlen(name_set_fit(&all->names, name, available - text_cells(suffix), out));
        while (size > 0 && out[size - 1] == ' ') {
            size--;
        }
        text_fit(TEXT_FORMAT("%.*s%s", (int)size, out, suffix), available, TEXT_LEFT, out);
    } else {
        text_fit(name, MAX(all->name_cells, text_cells(name)), TEXT_LEFT, out);
    }
    char *line = TEXT_FORMAT("%s%s", out, rest);
    return text_fit(line, cells, TEXT_LEFT, out);
}

static void panel_change(struct panel *p, const char *text)
{
    int indent = 2;
    for (size_t size = 0; (size = text_line(text, p->columns - indent)) > 0; text += size) {
        panel_row(p, indent, TEXT_FORMAT("%.*s", (int)size, text), STYLE_NORMAL);
        indent = 4;
    }
}

/* Returns the width of the name that starts a preview line, or 0 if it has none. */
static int name_cells(const char *text)
{
    const char *rest = strstr(text, "  ");
    return rest == NULL ? 0 : text_cells(text) - text_cells(rest);
}

/* Pads the name in a preview line to `width`, unless the line would then exceed `cells`. */
static char *align_change(char text[TEXT_MAX], int width, int cells)
{
    char *rest = strstr(text, "  ");
    int pad = width - name_cells(text);
    if (rest != NULL && pad > 0 && text_cells(text) + pad <= cells &&
        strlen(text) + (size_t)pad < TEXT_MAX) {
        memmove(rest + pad, rest, strlen(rest) + 1);
        memset(rest, ' ', (size_t)pad);
    }
    return text;
}

/* Draws up to `available` entries of the list of planned changes, and a scroll hint if there are
 * more. */
static void panel_changes(struct panel *p, const struct action *a, int available)
{
    char text[TEXT_MAX];
    int count = action_row_count(a);
    int first = p->wrap ? 0 : p->state->row_top;
    struct changes all =
        measure_changes(a, first, p->s == NULL ? first : MIN(first + available, count));
    for (int i = 0; i < available; i++) {
        int row = p->state->row_top + i;
        /* Long entries are wrapped only if the whole list fits on screen, so the scroll position
         * can be ignored here. */
        if (p->wrap) {
            panel_change(p,
                         align_change(action_row_text(a, i, text), all.name_cells, p->columns - 2));
            continue;
        }
        if (p->s != NULL && row < count) {
            action_row_text(a, row, text);
            screen_put(p->s, p->row, 2, STYLE_NORMAL,
                       fit_change(&all, text, p->columns - 2, TEXT_BUFFER));
        }
        p->row++;
    }
    name_set_free(&all.names);
    if (available < count) {
        text_format(text, "rows %d to %d of %d; scroll: Down, Up, PgDn, PgUp, End",
                    p->state->row_top + 1, MIN(p->state->row_top + available, count), count);
        panel_text(p, "", text, STYLE_DIM);
    }
}

static void panel_brokers(struct panel *p, const struct action_plan *plan)
{
    char text[TEXT_MAX];
    if (plan->load_count == 0 || p->bars == 0) {
        return;
    }
    p->row += !p->brief;
    panel_row(p, 0, broker_load_line(plan, BROKER_LOAD_HEADING, p->columns, text), STYLE_HEADING);
    for (int i = 0; i < plan->load_count; i++) {
        if (plan->loads[i].rank < p->bars) {
            panel_row(p, 0, broker_load_line(plan, i, p->columns, text), STYLE_NORMAL);
        }
    }
    if (p->bars < plan->load_count) {
        snprintf(text, sizeof text, "The %d of %d brokers that change most are shown.", p->bars,
                 plan->load_count);
        panel_row(p, 0, text, STYLE_DIM);
    }
    p->row += !p->brief;
}

/* Draws the progress of the whole action, and of each partition in the current batch. */
static void panel_copies(struct panel *p, const struct action *a)
{
    char text[TEXT_MAX];
    panel_text(p, "progress", copy_progress_meter(a, p->columns - LABEL_CELLS - 6, text),
               STYLE_NORMAL);
    int cells = p->columns / 5;
    int left = p->bars;
    struct changes all = measure_changes(a, a->batch.from, MIN(a->batch.to, a->batch.from + left));
    /* The bar takes its room from the end of the description, not from the name. */
    all.rest_cells =
        MIN(all.rest_cells, MAX(all.rest_cells - cells - 5, text_cells("  1,2,3 -> 1,2,4; ")));
    p->row += !p->brief;
    for (int i = a->batch.from; i < a->batch.to && left > 0; i++) {
        const struct action_row *row = &a->plan.rows[i];
        /* A batch of directory moves can be long, so finished ones make way for the others. */
        bool hidden =
            action_copies_locally(a) && row->state == ACTION_ROW_DONE && a->batch.to - i > left;
        if (!hidden && action_row_changes(&a->plan, row)) {
            meter_with_percent(model_sum(row->copied_bytes, row->state == ACTION_ROW_DONE),
                               model_sum(action_row_copy_bytes(row), 1), cells, text);
            text_add(text, "  %s",
                     fit_change(&all, action_row_text(a, i, TEXT_BUFFER), p->columns - cells - 7,
                                TEXT_BUFFER));
            panel_row(p, 0, text, row->state == ACTION_ROW_DONE ? STYLE_DIM : STYLE_NORMAL);
            left--;
        }
    }
    name_set_free(&all.names);
    p->row += !p->brief;
}

static void panel_lines(struct panel *p, const struct action *a, int available)
{
    struct action_line lines[ACTION_MAX_LINES];
    int rows_at = 0;
    int count = action_panel_lines(p->state, a, lines, &rows_at);
    for (int i = 0; i < count; i++) {
        if (i == rows_at && (a->state == ACTION_PREVIEW || action_lists_results(a))) {
            panel_brokers(p, &a->plan);
            panel_changes(p, a, available);
        } else if (i == rows_at && action_is_running(a) && copy_progress_applies(a)) {
            panel_copies(p, a);
        }
        panel_text(p, lines[i].label, lines[i].text, lines[i].style);
    }
}

/* Returns the height in lines of the action dialog if it lists `available` planned changes, using
 * the width and wrapping options in `layout`. */
static int panel_height(const struct action *a, struct panel layout, int available)
{
    layout.s = NULL;
    layout.row = 0;
    panel_lines(&layout, a, available);
    return layout.row;
}

int action_panel_draw(struct ui *ui, struct screen *s, int top)
{
    const struct action *a = &ui->action;
    action_panel_update(&ui->panel, &ui->action);
    int rows = screen_rows(s);
    int count = action_row_count(a);
    /* Each planned change takes at least one line, so list no more than the screen height. */
    int available = MIN(count, rows);
    int min_changes = MIN(available, MIN_VISIBLE_CHANGES);
    struct panel p = {.s = s,
                      .state = &ui->panel,
                      .columns = screen_columns(s),
                      .wrap = count < rows,
                      .bars = rows};
    int height = panel_height(a, p, available);
    /* A list that has to scroll anyway gives up rows before the other lines are shortened. */
    int spare = rows - top - 1 - panel_height(a, p, 0);
    if (rows - height - 1 < top && spare < AMPLE_CHANGES) {
        p.brief = true;
        height = panel_height(a, p, available);
    }
    if (rows - height - 1 < top && p.wrap) {
        p.wrap = false;
        height = panel_height(a, p, available);
    }
    while (rows - height - 1 < top && available > min_changes) {
        height = panel_height(a, p, --available);
    }
    while (rows - height - 1 < top && p.bars > 0) {
        p.bars--;
        height = panel_height(a, p, available);
    }
    while (rows - height - 1 < 1 && available > 1) {
        height = panel_height(a, p, --available);
    }
    /* The user must not confirm a preview that is not fully visible. */
    if (rows - height - 1 < 1) {
        screen_put(s, rows - 2, 0, STYLE_WARNING, "The preview does not fit in this window.");
        screen_put(s, rows - 1, 0, STYLE_WARNING, "Enlarge the window, or press Esc.");
        action_panel_mark_drawn(&ui->panel, a, false, 0);
        return rows - 2;
    }
    action_panel_mark_drawn(&ui->panel, a, true, available);
    int at = rows - height;
    for (int i = 0; i < p.columns; i++) {
        screen_put(s, at - 1, i, STYLE_DIM, glyph(GLYPH_BAR));
    }
    p.row = at;
    panel_lines(&p, a, available);
    return at - 1;
}
