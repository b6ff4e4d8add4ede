#include "console/core/app/output/list_options.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include "console/base/clock.h"
#include "console/base/time_format.h"
#include "console/core/term/column_layout.h"
#include "console/core/term/filter.h"

bool list_options_are_given(const struct options *o)
{
    return o->list.filter != NULL || o->list.sort != NULL || o->list.columns != NULL;
}

bool list_options_filter(struct table *t, const char *expression)
{
    if (table_filter(t, expression, NULL) != ERR_NONE) {
        int cells = text_cells(TEXT_FORMAT("%.*s", (int)t->filter_error.offset, expression));
        PRINT_ERROR("--filter: %s\n  %s\n  %*s^", t->filter_error.text, TEXT_SAFE(expression),
                    cells, "");
        return false;
    }
    if (t->filter_note[0] != '\0') {
        PRINT_ERROR("--filter %s", t->filter_note);
    }
    if (t->undecided_count > 0) {
        PRINT_ERROR("--filter omits %zu row%s whose value is unknown (rates need --sample)",
                    t->undecided_count, text_plural((int64_t)t->undecided_count));
    }
    return true;
}

static bool sort_rows(struct table *t, const char *argument)
{
    char why[TEXT_MAX] = "the order after the colon must be asc or desc";
    char *order = TEXT_FORMAT("%s", argument);
    struct column column;
    if (!filter_find_column(t, strsep(&order, ":"), &column, why) ||
        (order != NULL && !command_list_contains("asc desc", order))) {
        PRINT_ERROR("--sort: %s", why);
        return false;
    }
    table_sort_shown(t, &column,
                     order != NULL ? str_equal(order, "desc") : table_holds_quantities(t, &column));
    return true;
}

static bool choose_columns(struct table *t, const char *names)
{
    struct column chosen[TABLE_MAX_COLUMNS];
    int count = 0;
    char *why = TEXT_FORMAT("a table has at most %d columns", TABLE_MAX_COLUMNS);
    AUTO_FREE char *copy = mem_strdup(names);
    for (char *rest = copy; rest != NULL; count++) {
        if (count == TABLE_MAX_COLUMNS ||
            !filter_find_column(t, strsep(&rest, ","), &chosen[count], why)) {
            PRINT_ERROR("--columns: %s", why);
            return false;
        }
    }
    memcpy(t->columns, chosen, (size_t)count * sizeof *chosen);
    t->column_count = count;
    return true;
}

/* Removes the least important columns. Unlike on the screen, names stay whole, to be copied. */
static void fit_columns(struct table *t, int terminal_cells)
{
    /* A sentence at the end of a row wraps instead of displacing all other columns. */
    enum { MAX_SENTENCE_CELLS = 40 };
    int count = t->column_count;
    for (int i = 0; i < count; i++) {
        t->columns[i].min_cells = 1;
        t->widths[i] = layout_is_default_column(t, i) ? table_printed_width(t, i) : 0;
    }
    int wanted = ARRAY_SUM(int, width, t->widths, count, *width > 0);
    if (t->columns[count - 1].rank == 0) {
        t->widths[count - 1] = MIN(t->widths[count - 1], MAX_SENTENCE_CELLS);
    }
    layout_hide_columns(t, terminal_cells, 1);
    t->column_count = 0;
    for (int i = 0; i < count; i++) {
        if (t->widths[i] > 0) {
            t->columns[t->column_count++] = t->columns[i];
        }
    }
    if (t->column_count < wanted) {
        PRINT_ERROR("%d of %d columns fit the terminal; see --columns", t->column_count, wanted);
    }
}

bool list_options_apply(const struct options *o, struct table *t)
{
    const struct list_options *l = &o->list;
    struct winsize terminal;
    if ((l->filter != NULL && !list_options_filter(t, l->filter)) ||
        (l->sort != NULL && !sort_rows(t, l->sort))) {
        return false;
    }
    t->exports_columns |= l->columns != NULL || (t->fields == NULL && list_options_are_given(o));
    if (l->columns != NULL) {
        return str_equal(l->columns, "all") || choose_columns(t, l->columns);
    }
    if (o->format == FORMAT_TABLE && options_is_list(o->command) &&
        ioctl(STDOUT_FILENO, TIOCGWINSZ, &terminal) == 0 && terminal.ws_col > 0) {
        fit_columns(t, terminal.ws_col);
    }
    return true;
}

void list_options_begin_output(const struct options *o)
{
    if (o->list.watches && o->format == FORMAT_TABLE) {
        printf("%s%s at %s\n", isatty(STDOUT_FILENO) ? "\033[H\033[2J" : "\n", o->command->name,
               time_format_local(clock_ms(), TEXT_BUFFER));
    }
}
