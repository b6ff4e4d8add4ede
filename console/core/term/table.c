#include "console/core/term/table.h"

#include "console/core/snapshot/model.h"
#include "console/core/term/column_layout.h"
#include "console/core/term/filter.h"

/* The cursor follows its row when the order changes. If the user has never moved it and its row
 * leaves the first page, it returns to the top, and no key acts on the new row for REACTION_MS. */
enum { WHEEL_ROWS = 3, REACTION_MS = 700 };

void table_init(struct table *t, const struct column *columns, int column_count)
{
    *t = (struct table){.sort_column = -1, .gap_cells = LAYOUT_GAP_CELLS};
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

void table_free(struct table *t)
{
    row_selection_clear(&t->also_kept);
    row_selection_clear(&t->marks);
    row_order_clear(&t->order);
    table_release_rows(t);
    mem_free(t->selected_name);
    memset(t, 0, sizeof *t);
}

void table_get_cell(const struct table *t, int column, const struct row *row, struct cell *cell)
{
    *cell = (struct cell){.style = STYLE_NORMAL};
    column_fill(&t->columns[column], t->model, row, cell);
}

struct sort_item {
    size_t row;
    int64_t number;
    char *text; /* NULL for a numeric cell. */
    bool is_descending;
};

static int compare_items(const void *a, const void *b)
{
    const struct sort_item *x = a;
    const struct sort_item *y = b;
    int order = x->text != NULL && y->text != NULL ? strcasecmp(x->text, y->text)
                                                   : COMPARE(x->number, y->number);
    return order == 0 ? COMPARE(x->row, y->row) : x->is_descending ? -order : order;
}

static struct sort_item read_sort_item(const struct table *t, const struct column *column,
                                       size_t row)
{
    enum field_unit unit =
        column->value == NULL && column->field != NULL ? column->field->unit : UNIT_TEXT;
    if (unit >= UNIT_COUNT && unit < UNIT_VALUES) { /* A number need not be formatted. */
        LOCAL_ARENA(arena);
        return (struct sort_item){
            .row = row,
            .number = column_read(column, t->model, &t->rows[row], &arena, &unit).number};
    }
    struct cell cell = {0};
    column_fill(column, t->model, &t->rows[row], &cell);
    return (struct sort_item){
        .row = row, .number = cell.number, .text = cell.numeric ? NULL : mem_strdup(cell.text)};
}

static void sort_indexes(const struct table *t, size_t *indexes, size_t count,
                         const struct column *column, bool is_descending)
{
    AUTO_FREE struct sort_item *items = mem_array(count + 1, sizeof *items);
    for (size_t i = 0; i < count; i++) {
        items[i] = read_sort_item(t, column, indexes[i]);
        items[i].is_descending = is_descending;
    }
    qsort(items, count, sizeof *items, compare_items);
    for (size_t i = 0; i < count; i++) {
        indexes[i] = items[i].row;
        mem_free(items[i].text);
    }
}

void table_sort_shown(struct table *t, const struct column *column, bool is_descending)
{
    sort_indexes(t, t->shown, t->shown_count, column, is_descending);
}

static void sort_rows(struct table *t)
{
    t->sorted = mem_realloc(t->sorted, (t->row_count + 1) * sizeof *t->sorted);
    for (size_t i = 0; i < t->row_count; i++) {
        t->sorted[i] = i;
    }
    if (t->sort_column >= 0) {
        sort_indexes(t, t->sorted, t->row_count, &t->columns[t->sort_column], t->sort_descending);
    } else if (t->rank != NULL && t->model != NULL) {
        row_order_sort(&t->order, t->rows, t->row_count, t->rank, t->model->taken_ms, t->sorted);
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

/* Returns the index of the remembered row in `shown`, or SIZE_MAX. */
static size_t find_remembered(const struct table *t)
{
    for (size_t i = 0; t->selected_name != NULL && i < t->shown_count; i++) {
        const struct row_id *id = &t->rows[t->shown[i]].id;
        if (id->number == t->selected_number && strcmp(id->name, t->selected_name) == 0) {
            return i;
        }
    }
    return SIZE_MAX;
}

static void find_selected(struct table *t)
{
    if (!t->moved && (t->rank == NULL || !t->is_cursor_drawn)) {
        t->selected = t->at_end && t->shown_count > 0 ? t->shown_count - 1 : 0;
        return;
    }
    size_t index = find_remembered(t);
    if (!t->moved) { /* Following the row any further would scroll the problems out of view. */
        t->selected = index < (size_t)t->page_rows ? index : 0;
        t->is_displaced |= index != t->selected && index != SIZE_MAX;
        return;
    }
    if (index != SIZE_MAX) {
        /* The row keeps its line, unless that would hide a new first row. */
        size_t line = t->selected - MIN(t->top, t->selected);
        t->top = t->top == 0 ? 0 : index - MIN(line, index);
        t->selected = index;
        return;
    }
    t->selection_lost = t->selection_lost || t->selected_name != NULL;
    if (t->has_jumped) { /* The user has not chosen this position. */
        t->moved = t->has_jumped = false;
        t->selected = 0;
    }
    if (t->selected >= t->shown_count) {
        t->selected = t->shown_count == 0 ? 0 : t->shown_count - 1;
    }
}

static void filter_rows(struct table *t)
{
    AUTO_FREE bool *is_match = mem_array(t->row_count + 1, sizeof *is_match);
    t->shown = mem_realloc(t->shown, (t->row_count + 1) * sizeof *t->shown);
    t->shown_count = t->undecided_count = 0;
    /* A view may have changed its columns, so the filter is compiled each time. */
    struct filter *filter = filter_new(t, t->filter, &t->filter_error);
    bool shows_all = t->filter[0] == '\0' && t->keep == NULL;
    for (size_t i = 0; filter != NULL && !shows_all && i < t->row_count; i++) {
        const struct row *row = &t->rows[i];
        bool is_kept = t->keep == NULL || t->keep(row) ||
                       row_selection_has(&t->also_kept, row->id.name, row->id.number);
        enum filter_result result = is_kept ? filter_test(filter, row) : FILTER_REJECTED;
        t->undecided_count += result == FILTER_UNDECIDED;
        is_match[i] = result == FILTER_MATCHED;
    }
    for (int c = 0; c < t->column_count; c++) {
        t->is_compared[c] = filter != NULL && filter_names_column(filter, &t->columns[c]);
    }
    t->filter_note[0] = '\0';
    if (filter != NULL) {
        filter_describe_omitted(filter, t->filter_note);
    }
    filter_free(filter);
    FOR_EACH(index, t->sorted, t->row_count) {
        if (shows_all || is_match[*index]) {
            t->shown[t->shown_count++] = *index;
        }
    }
}

static void refresh_shown(struct table *t)
{
    filter_rows(t);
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
    sort_rows(t);
    refresh_shown(t);
}

void table_release_rows(struct table *t)
{
    MEM_FREE_AND_NULL(t->rows);
    MEM_FREE_AND_NULL(t->sorted);
    MEM_FREE_AND_NULL(t->shown);
    t->row_count = t->row_capacity = t->shown_count = 0;
}

enum err table_filter(struct table *t, const char *expression, struct err_text *text)
{
    snprintf(t->filter, sizeof t->filter, "%s", expression);
    memset(t->content, 0, sizeof t->content);
    t->is_cursor_drawn = false;
    filter_rows(t);
    /* Otherwise the cursor would follow a row that a half-typed filter happened to match. */
    if (t->rank != NULL && t->shown_count > 0 && find_remembered(t) == SIZE_MAX) {
        t->moved = false;
    }
    find_selected(t);
    remember_selected(t);
    if (t->filter_error.text[0] != '\0') {
        return ERR_FAIL(text, ERR_INVALID, "filter, at character %zu: %s",
                        t->filter_error.offset + 1, t->filter_error.text);
    }
    if (t->filter[0] != '\0') {
        memcpy(t->search, t->filter, sizeof t->search);
    }
    return ERR_NONE;
}

bool table_holds_quantities(const struct table *t, const struct column *column)
{
    struct cell cell = {.numeric = false};
    if (t->row_count > 0) {
        column_fill(column, t->model, &t->rows[0], &cell);
    }
    return cell.numeric && !cell.names;
}

void table_sort_by(struct table *t, int column)
{
    ASSERT(column >= -1 && column < t->column_count);
    t->sort_descending =
        column >= 0 && (column == t->sort_column ? !t->sort_descending
                                                 : table_holds_quantities(t, &t->columns[column]));
    t->sort_column = column;
    t->is_cursor_drawn = false;
    row_order_clear(&t->order);
    sort_rows(t);
    refresh_shown(t);
}

void table_sort_step(struct table *t, int step)
{
    int to = t->sort_column;
    /* Column widths are all 0 until the table is first drawn. After that, width 0 means hidden. */
    bool drawn = ARRAY_ANY(width, t->widths, t->column_count, *width > 0);
    do {
        to += step;
        to = to >= t->column_count ? -1 : to < -1 ? t->column_count - 1 : to;
    } while (drawn && to >= 0 && t->widths[to] == 0);
    table_sort_by(t, to);
}

bool table_cursor_has_jumped(const struct table *t, int64_t now_ms)
{
    return t->is_displaced ||
           (t->displaced_ms != 0 && llabs(now_ms - t->displaced_ms) < REACTION_MS);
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
    t->is_displaced = t->has_jumped = false;
    t->displaced_ms = 0;
    t->selected = index < t->shown_count ? index : t->shown_count - (t->shown_count > 0);
    remember_selected(t);
}

void table_jump(struct table *t, size_t index)
{
    table_select(t, index);
    t->is_displaced = t->has_jumped = true;
}

void table_mark_drawn(struct table *t)
{
    t->displaced_ms = t->is_displaced ? t->now_ms : t->displaced_ms;
    t->is_displaced = false;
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
    struct filter_error error;
    struct filter *filter = t->search[0] != '\0' ? filter_new(t, t->search, &error) : NULL;
    for (size_t i = 1; filter != NULL && i <= t->shown_count; i++) {
        size_t at = (t->selected + i * step) % t->shown_count;
        if (filter_test(filter, &t->rows[t->shown[at]]) == FILTER_MATCHED) {
            table_select(t, at);
            break;
        }
    }
    filter_free(filter);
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

/* Returns the width of the widest cell, except for cells that are far wider than the median. Any
 * client can choose such a name, and it must not push every other row off the terminal. */
int table_printed_width(const struct table *t, int column)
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
        widths[c] = table_printed_width(t, c);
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
