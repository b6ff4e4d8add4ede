#include "console/term/table.h"

#include "console/model/snapshot/model.h"

enum { WHEEL_ROWS = 3 };

void table_init(struct table *t, const struct column *columns, int column_count)
{
    *t = (struct table){.sort_column = -1};
    table_set_columns(t, columns, column_count);
}

void table_set_columns(struct table *t, const struct column *columns, int column_count)
{
    ASSERT(column_count > 0 && column_count <= TABLE_MAX_COLUMNS);
    t->declared = columns;
    t->column_count = column_count;
    for (int i = 0; i < column_count; i++) {
        t->columns[i] = column_bind(columns[i]);
    }
}

static void clear_search(struct table *t)
{
    if (t->has_search) {
        regfree(&t->search);
    }
    t->has_search = false;
}

void table_free(struct table *t)
{
    row_selection_clear(&t->also_kept);
    clear_search(t);
    row_selection_clear(&t->marks);
    mem_free(t->rows);
    mem_free(t->shown);
    mem_free(t->selected_name);
    memset(t, 0, sizeof *t);
}

void table_get_cell(const struct table *t, int column, const struct row *row, struct cell *cell)
{
    *cell = (struct cell){.style = STYLE_NORMAL};
    column_fill(&t->columns[column], t->model, row, cell);
}

/* In UTF-8, REG_ICASE is several times slower than matching text in lower case. */
static char *lower_ascii(char *text)
{
    for (char *c = text; *c != '\0'; c++) {
        *c = (char)(*c >= 'A' && *c <= 'Z' ? *c - 'A' + 'a' : *c);
    }
    return text;
}

/* Returns true if the filter matches the end of a row's "NAME-NUMBER" or "NAME:NUMBER", the forms
 * in which events and commands name a partition. "orders-3" must not match orders-30. */
static bool matches_partition(const struct table *t, const struct row *row)
{
    struct cell name;
    struct cell number;
    regmatch_t match;
    if (t->column_count < 2 || t->columns[0].align != TEXT_NAME) {
        return false;
    }
    table_get_cell(t, 1, row, &number);
    if (!number.names) {
        return false;
    }
    table_get_cell(t, 0, row, &name);
    size_t separator = strlen(name.text);
    text_add(name.text, "%c%s", t->search_separator, number.text);
    /* A filter that is still being typed ends at the separator. */
    return regexec(&t->search, lower_ascii(name.text), 1, &match, 0) == 0 &&
           (size_t)match.rm_so <= separator &&
           (name.text[match.rm_eo] == '\0' || (size_t)match.rm_eo == separator + 1);
}

/* Matches the text of the row's cells, with numbers as they are drawn if `grouped` is set. */
static bool matches_cells(const struct table *t, const struct row *row, bool grouped)
{
    char line[TABLE_MAX_COLUMNS * 64] = "";
    size_t at = 0;
    struct cell cell;
    for (int c = 0; c < t->column_count && at < sizeof line - 2; c++) {
        table_get_cell(t, c, row, &cell);
        if (grouped) {
            cell_group_digits(&cell);
        }
        size_t size = strnlen(cell.text, sizeof line - 2 - at);
        memcpy(line + at, cell.text, size);
        at += size;
        line[at++] = ' ';
    }
    line[at] = '\0';
    return regexec(&t->search, lower_ascii(line), 0, NULL, 0) == 0;
}

static bool matches(const struct table *t, const struct row *row)
{
    bool found = matches_cells(t, row, false) ||
                 (t->search_has_comma && matches_cells(t, row, true)) ||
                 (t->search_separator != '\0' && matches_partition(t, row));
    return found != t->search_inverse;
}

struct sort_item {
    size_t row;
    int64_t number;
    char *text; /* NULL for a numeric cell. */
};

static int compare_items(const void *a, const void *b, void *is_descending)
{
    const struct sort_item *x = a;
    const struct sort_item *y = b;
    int order = x->text != NULL && y->text != NULL ? strcasecmp(x->text, y->text)
                                                   : COMPARE(x->number, y->number);
    return order == 0 ? COMPARE(x->row, y->row) : *(bool *)is_descending ? -order : order;
}

static void sort_shown(struct table *t)
{
    if (t->sort_column < 0 || t->shown_count < 2) {
        return;
    }
    AUTO_FREE struct sort_item *items = mem_array(t->shown_count, sizeof *items);
    struct cell cell;
    for (size_t i = 0; i < t->shown_count; i++) {
        table_get_cell(t, t->sort_column, &t->rows[t->shown[i]], &cell);
        items[i] = (struct sort_item){t->shown[i], cell.number,
                                      cell.numeric ? NULL : mem_strdup(cell.text)};
    }
    qsort_r(items, t->shown_count, sizeof *items, compare_items, &t->sort_descending);
    for (size_t i = 0; i < t->shown_count; i++) {
        t->shown[i] = items[i].row;
        mem_free(items[i].text);
    }
}

static void remember_selected(struct table *t)
{
    const struct row *row = table_selected(t);
    if (row == NULL) {
        return;
    }
    if (t->selected_name == NULL || strcmp(t->selected_name, row->id.name) != 0) {
        mem_free(t->selected_name);
        t->selected_name = mem_strdup(row->id.name);
    }
    t->selected_number = row->id.number;
}

static void find_selected(struct table *t)
{
    if (!t->moved) {
        t->selected = t->at_end && t->shown_count > 0 ? t->shown_count - 1 : 0;
        return;
    }
    for (size_t i = 0; t->selected_name != NULL && i < t->shown_count; i++) {
        const struct row_id *id = &t->rows[t->shown[i]].id;
        if (id->number == t->selected_number && strcmp(id->name, t->selected_name) == 0) {
            t->selected = i;
            return;
        }
    }
    t->selection_lost = t->selection_lost || t->selected_name != NULL;
    if (t->selected >= t->shown_count) {
        t->selected = t->shown_count == 0 ? 0 : t->shown_count - 1;
    }
}

static void refresh_shown(struct table *t)
{
    mem_free(t->shown);
    t->shown = mem_array(t->row_count + 1, sizeof *t->shown);
    t->shown_count = 0;
    for (size_t i = 0; i < t->row_count; i++) {
        const struct row *row = &t->rows[i];
        bool is_kept = t->keep == NULL || t->keep(row) ||
                       row_selection_has(&t->also_kept, row->id.name, row->id.number);
        if (is_kept && (t->filter[0] == '\0' || matches(t, row))) {
            t->shown[t->shown_count++] = i;
        }
    }
    sort_shown(t);
    find_selected(t);
    remember_selected(t);
}

void table_begin(struct table *t)
{
    t->row_count = 0;
    t->shown_count = 0;
}

void table_add(struct table *t, struct row row)
{
    ASSERT(row.id.name != NULL);
    *MEM_PUSH(t->rows, t->row_count, t->row_capacity) = row;
}

static void prune_marks(struct table *t)
{
    if (row_selection_count(&t->marks) == 0) {
        return;
    }
    row_selection_begin(&t->marks);
    for (size_t i = 0; i < t->row_count; i++) {
        row_selection_keep(&t->marks, t->rows[i].id.name, t->rows[i].id.number);
    }
    row_selection_end(&t->marks);
    /* A command for the marked rows must not pass to the row under the cursor. */
    t->selection_lost |= row_selection_count(&t->marks) == 0;
}

void table_end(struct table *t)
{
    prune_marks(t);
    refresh_shown(t);
}

void table_release_rows(struct table *t)
{
    mem_free(t->rows);
    mem_free(t->shown);
    t->rows = NULL;
    t->shown = NULL;
    t->row_count = t->row_capacity = t->shown_count = 0;
}

enum err table_filter(struct table *t, const char *expression, struct err_text *text)
{
    regex_t regex;
    bool inverse = expression[0] == '!';
    const char *pattern = expression + (inverse ? 1 : 0);
    if (pattern[0] != '\0') {
        bool needs_flag =
            ARRAY_ANY(c, pattern, strlen(pattern), (uint8_t)*c > '~' || *c == '[' || *c == '\\');
        int status = needs_flag
                         ? regcomp(&regex, pattern, REG_EXTENDED | REG_ICASE)
                         : regcomp(&regex, lower_ascii(TEXT_FORMAT("%s", pattern)), REG_EXTENDED);
        if (status != 0) {
            char why[100];
            regerror(status, &regex, why, sizeof why);
            return ERR_FAIL(text, ERR_INVALID, "filter %s: %s", pattern, why);
        }
        const char *separator = strchr(pattern, strchr(pattern, ':') != NULL ? ':' : '-');
        clear_search(t);
        t->search = regex;
        t->has_search = true;
        t->search_inverse = inverse;
        t->search_has_comma = strchr(pattern, ',') != NULL;
        t->search_separator = *(separator == NULL ? "" : separator);
    }
    snprintf(t->filter, sizeof t->filter, "%s", pattern[0] == '\0' ? "" : expression);
    memset(t->content, 0, sizeof t->content);
    refresh_shown(t);
    return ERR_NONE;
}

/* Returns true if the column holds quantities, which sort in descending order by default. */
static bool holds_quantities(const struct table *t, int column)
{
    struct cell cell = {.numeric = false};
    if (t->row_count > 0) {
        table_get_cell(t, column, &t->rows[0], &cell);
    }
    return cell.numeric && !cell.names;
}

void table_sort_by(struct table *t, int column)
{
    ASSERT(column >= -1 && column < t->column_count);
    t->sort_descending = column >= 0 && (column == t->sort_column ? !t->sort_descending
                                                                  : holds_quantities(t, column));
    t->sort_column = column;
    refresh_shown(t);
}

void table_sort_step(struct table *t, int step)
{
    int to = t->sort_column;
    /* Column widths are all 0 until the table is first drawn. After that, width 0 means hidden. */
    bool drawn = t->widths[0] > 0;
    do {
        to += step;
        to = to >= t->column_count ? -1 : to < -1 ? t->column_count - 1 : to;
    } while (drawn && to >= 0 && t->widths[to] == 0);
    table_sort_by(t, to);
}

const struct row *table_selected(const struct table *t)
{
    return t->selected < t->shown_count ? &t->rows[t->shown[t->selected]] : NULL;
}

bool table_move(struct table *t, enum input input, int page)
{
    size_t step = page > 0 ? (size_t)page : 1;
    size_t last = t->shown_count == 0 ? 0 : t->shown_count - 1;
    size_t to = t->selected;
    switch ((int)input) {
    case INPUT_UP:
        to = to > 0 ? to - 1 : 0;
        break;
    case INPUT_DOWN:
        to++;
        break;
    case INPUT_PAGE_UP:
        to = to > step ? to - step : 0;
        t->top = t->top > step ? t->top - step : 0;
        break;
    case INPUT_PAGE_DOWN:
        to += step;
        t->top = t->top + 2 * step < t->shown_count ? t->top + step
                 : t->shown_count > step            ? t->shown_count - step
                                                    : 0;
        break;
    case INPUT_FIRST:
        to = 0;
        break;
    case INPUT_LAST:
        to = last;
        break;
    default:
        return false;
    }
    table_select(t, to);
    return true;
}

void table_select(struct table *t, size_t index)
{
    t->moved = true;
    t->selected = index < t->shown_count ? index : t->shown_count - (t->shown_count > 0);
    remember_selected(t);
}

void table_scroll(struct table *t, int direction)
{
    bool scrolls = t->page_rows > 0 && t->shown_count > (size_t)t->page_rows;
    size_t step = scrolls ? WHEEL_ROWS : 1;
    t->top = direction > 0 ? t->top + step : t->top - MIN(t->top, step);
    table_select(t, direction > 0 ? t->selected + step : t->selected - MIN(t->selected, step));
}

static bool is_marked(const struct table *t, size_t index)
{
    const struct row_id *id = &t->rows[t->shown[index]].id;
    return row_selection_has(&t->marks, id->name, id->number);
}

/* Selects a range of rows, like Shift+click: marks every row from the nearest marked row above the
 * cursor to the cursor. If there is none above, uses the nearest one below. */
void table_mark_range(struct table *t)
{
    if (table_selected(t) == NULL) {
        return;
    }
    size_t from = t->selected;
    size_t to = t->selected;
    while (from > 0 && !is_marked(t, from)) {
        from--;
    }
    if (!is_marked(t, from)) {
        from = t->selected;
        while (to < t->shown_count - 1 && !is_marked(t, to)) {
            to++;
        }
        to = is_marked(t, to) ? to : t->selected;
    }
    for (size_t i = from; i <= to; i++) {
        const struct row_id *id = &t->rows[t->shown[i]].id;
        row_selection_set(&t->marks, id->name, id->number, true);
    }
}

static void go_to_match(struct table *t, size_t step)
{
    for (size_t i = 1; t->has_search && i <= t->shown_count; i++) {
        size_t at = (t->selected + i * step) % t->shown_count;
        if (matches(t, &t->rows[t->shown[at]])) {
            table_select(t, at);
            return;
        }
    }
}

bool table_mark(struct table *t, enum input input)
{
    const struct row *row = table_selected(t);
    switch ((int)input) {
    case INPUT_MARK:
        if (row != NULL) {
            row_selection_set(&t->marks, row->id.name, row->id.number, !is_marked(t, t->selected));
            table_move(t, INPUT_DOWN, 1);
        }
        return true;
    case INPUT_UNMARK:
        row_selection_clear(&t->marks);
        return true;
    case INPUT_NEXT_MATCH:
        go_to_match(t, 1);
        return true;
    case INPUT_PREVIOUS_MATCH:
        go_to_match(t, t->shown_count - 1);
        return true;
    default:
        return false;
    }
}

/* Returns true if a spreadsheet would evaluate the cell (CWE-1236). A number or a sign is safe. */
static bool is_formula(const char *text)
{
    text += strspn(text, " \t\r\n");
    bool has_sign = *text == '+' || *text == '-';
    return *text == '=' || *text == '@' ||
           (has_sign && text[1 + strspn(text + 1, "0123456789.")] != '\0');
}

void table_print_csv_field(FILE *to, const char *text)
{
    /* Some locales separate cells by semicolons, after which a formula could begin. */
    if (strpbrk(text, ",;\"\t\r\n") == NULL) {
        fprintf(to, "%s%s", is_formula(text) ? "'" : "", text);
        return;
    }
    fputs(is_formula(text) ? "\"'" : "\"", to);
    for (; *text != '\0'; text++) {
        fputs(*text == '"' ? "\"\"" : (char[]){*text, '\0'}, to);
    }
    fputc('"', to);
}

/* Returns the width of the widest cell, except for cells that are far wider than the median. Any
 * client can choose such a name, and it must not push every other row off the terminal. */
static int printed_width(struct table *t, int column)
{
    enum { ALWAYS_ALIGNED_CELLS = 64 };
    struct cell cell;
    size_t counts[TEXT_MAX] = {0};
    for (size_t i = 0; i < t->shown_count; i++) {
        table_get_cell(t, column, &t->rows[t->shown[i]], &cell);
        counts[MIN(text_cells(cell.text), TEXT_MAX - 1)]++;
    }
    int median = 0;
    for (size_t rows = counts[0]; 2 * rows < t->shown_count; rows += counts[median]) {
        median++;
    }
    int width = MIN(MAX(2 * median, ALWAYS_ALIGNED_CELLS), TEXT_MAX - 1);
    while (width > 0 && counts[width] == 0) {
        width--;
    }
    return MAX(width, MAX(text_cells(t->columns[column].title), t->columns[column].min_cells));
}

void table_print(struct table *t, FILE *to)
{
    struct cell cell;
    char fitted[TEXT_MAX];
    char line[TABLE_MAX_COLUMNS * TEXT_MAX];
    int widths[TABLE_MAX_COLUMNS] = {0};
    for (int c = 0; c < t->column_count; c++) {
        widths[c] = printed_width(t, c);
    }
    for (size_t i = 0; i <= t->shown_count; i++) {
        size_t at = 0;
        for (int c = 0; c < t->column_count; c++) {
            if (i == 0) {
                cell_text(&cell, t->columns[c].title);
            } else {
                table_get_cell(t, c, &t->rows[t->shown[i - 1]], &cell);
            }
            text_fit(cell.text, MAX(widths[c], text_cells(cell.text)), t->columns[c].align, fitted);
            at += (size_t)snprintf(line + at, sizeof line - at, "%s%s", c == 0 ? "" : "  ", fitted);
            ASSERT(at < sizeof line);
        }
        while (at > 0 && line[at - 1] == ' ') {
            at--;
        }
        fprintf(to, "%.*s\n", (int)at, line);
    }
}

void cell_text(struct cell *c, const char *text)
{
    text = text == NULL ? glyph(GLYPH_MISSING) : text;
    *(char *)mempcpy(c->text, text, strnlen(text, sizeof c->text - 1)) = '\0';
}

void cell_number(struct cell *c, int64_t number)
{
    text_number(number, c->text);
    cell_sort_by(c, number);
    if (!model_known(number)) {
        c->style = STYLE_DIM;
    }
}

void cell_id(struct cell *c, int64_t id)
{
    cell_number(c, id);
    c->names = true;
}

void cell_size(struct cell *c, int64_t bytes)
{
    cell_number(c, bytes);
    text_size(bytes, c->text);
}

void cell_meter(struct cell *c, int64_t value, int64_t total)
{
    cell_sort_by(c, value);
    c->meter_total = total > 0 ? total : 1;
}

void cell_group_digits(struct cell *c)
{
    if (c->numeric && !c->names) {
        text_group_digits(c->text);
    }
}

void cell_estimate(struct cell *c, int64_t time_ms)
{
    cell_number(c, time_ms);
    if (model_known(time_ms)) {
        text_format(c->text, "%s%s", time_ms == 0 ? "" : "~", TEXT_AGE(time_ms));
    }
}
