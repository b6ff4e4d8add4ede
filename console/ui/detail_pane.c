/* The pane below a table, which shows the details of the selected row. */
#include "console/model/snapshot/groups/lag_history.h"
#include "console/term/chart.h"
#include "console/term/column.h"
#include "console/term/panel.h"
#include "console/ui/ui_internal.h"
#include "console/ui/views/broker_detail.h"
#include "console/ui/views/message_detail.h"
#include "console/ui/views/mirrors.h"
#include "console/ui/views/partition_detail.h"
#include "console/ui/views/replicas.h"
#include "console/ui/views/security.h"
#include "console/ui/views/short_names.h"
#include "console/ui/views/view.h"

enum { MIN_TABLE_ROWS = 5, MIN_PREVIEW_ROWS = 7, MAX_LINE_BLOCKS = 6 };

static struct area bottom_rows(struct area body, int rows)
{
    return (struct area){body.row + body.rows - rows, body.column, rows, body.columns};
}

/* Returns the top of the last `rows` rows of `body`, as high as a pane that needs `wanted` rows. */
static struct area fitted_rows(struct area body, int rows, int wanted)
{
    struct area area = bottom_rows(body, rows);
    area.rows = MIN(rows, wanted);
    return area;
}

/* Returns the rows that the table does not need, or a third of a tall window. */
static int spare_rows(const struct view *v, struct area body)
{
    int rows = MAX(body.rows - (int)v->table.row_count - 2, body.rows / 3);
    return rows < MIN_PREVIEW_ROWS ? 0 : rows;
}

/* Shows another view in the last `rows` rows. */
static int draw_preview(const struct view *v, const struct view_target *to, struct screen *s,
                        struct area body, int rows)
{
    char title[TEXT_MAX];
    char note[TEXT_MAX] = "";
    if (rows == 0) {
        return 0;
    }
    struct view *preview = view_new_pane(v, view_ops_of(to->id), to);
    bool boxed = body.rows >= VIEW_BOXED_ROWS;
    int visible = rows - 2 - boxed;
    if (preview->table.row_count > (size_t)visible) {
        text_add(note, "first %d of %s", visible, TEXT_COUNT(preview->table.row_count));
    }
    struct panel_frame frame = {view_title(preview, title), note, STYLE_DIM, boxed};
    title[0] = (char)toupper(title[0]);
    struct area area =
        fitted_rows(body, rows, (int)MIN(preview->table.row_count, (size_t)rows) + 2 + boxed);
    table_draw_in(&preview->table, s, short_names_draw_panel(v->model, s, area, frame),
                  TABLE_PLAIN_TITLES);
    view_free(preview);
    return rows;
}

static int draw_broker(const struct view *v, const struct model_broker *b, struct screen *s,
                       struct area body)
{
    bool boxed = body.rows >= VIEW_BOXED_ROWS;
    int rows = spare_rows(v, body);
    if (rows > 0) {
        broker_detail_draw(v->model, b, s, fitted_rows(body, rows, broker_detail_rows(b, boxed)),
                           boxed);
    }
    return rows;
}

/* Shows the selected group's lag history. */
static int draw_group(const struct view *v, const struct model_group *g, struct screen *s,
                      struct area body)
{
    enum { MIN_GRAPH_ROWS = 8 };
    const struct model *m = v->model;
    bool boxed = body.rows >= VIEW_BOXED_ROWS;
    int rows = spare_rows(v, body);
    int graph_rows = g->lag_history != NULL ? MIN(rows, MAX(body.rows / 3, MIN_GRAPH_ROWS)) : 0;
    if (graph_rows > 0) {
        int count = g->lag_history->count;
        int64_t milli[MODEL_SPARK_POINTS]; /* The axis of a graph counts in thousandths. */
        for (int i = 0; i < count; i++) {
            int64_t lag = g->lag_history->lags[i];
            milli[i] = lag > 0 ? MIN(lag, INT64_MAX / 1000) * 1000 : lag;
        }
        struct chart chart = {milli,
                              m->spark_ms + m->spark_count - count,
                              count,
                              model_now_ms(m),
                              .unit = 1000,
                              .format = text_rate,
                              .style = STYLE_METER};
        struct panel_frame frame = {TEXT_FORMAT("Lag of %s", g->group),
                                    "beyond one commit interval", STYLE_DIM, boxed};
        struct area inside = short_names_draw_panel(m, s, bottom_rows(body, graph_rows), frame);
        inside.rows += boxed; /* The bottom border serves as the time axis. */
        chart_draw(s, inside, &chart);
    }
    return graph_rows;
}

/* Consecutive lines of a record that are drawn below each other. */
struct line_block {
    size_t first;
    size_t end;
    int column; /* Relative to the pane. */
};

/* Places blocks of lines side by side, each as wide as its text, and returns their number. The line
 * `split` starts a block. The last block may be cut at the right, and lines may be left over. */
static int place_blocks(const struct message_lines *lines, size_t split, struct area area,
                        struct line_block blocks[MAX_LINE_BLOCKS])
{
    enum { GAP_CELLS = 4, MIN_BLOCK_CELLS = 24 };
    int count = 0;
    int column = 0;
    for (size_t at = 0; at < lines->count && count < MAX_LINE_BLOCKS &&
                        area.columns - column >= MIN_BLOCK_CELLS;) {
        size_t end = MIN(at + (size_t)area.rows, at < split ? split : lines->count);
        int cells = 0;
        blocks[count++] = (struct line_block){at, end, column};
        for (; at < end; at++) {
            cells = MAX(cells, text_cells(lines->items[at].text));
        }
        column += cells + GAP_CELLS;
    }
    return count;
}

static void draw_record_line(const struct message_line *line, struct screen *s, struct area area)
{
    const char *text =
        text_fit(line->text, MIN(text_cells(line->text), area.columns), TEXT_LEFT, TEXT_BUFFER);
    screen_put(s, area.row, area.column, line->style, text);
    if (line->is_json) {
        json_colours_apply(s, area.row, area.column, text, line->json_start);
    }
}

/* Shows the selected record. Its value is beside its key and headers if there is room for that. */
static int draw_record(const struct view *v, const struct message *m, struct screen *s,
                       struct area body)
{
    enum { MIN_CELLS = MESSAGE_LINE_CELLS + 2 };
    char title[TEXT_MAX] = "";
    int rows = spare_rows(v, body);
    if (rows == 0 || body.columns < MIN_CELLS) {
        return 0;
    }
    message_describe(m, title);
    struct panel_frame frame = {title, "", STYLE_DIM,
                                body.rows >= VIEW_BOXED_ROWS && body.columns >= MIN_CELLS + 4};
    struct area inside = panel_draw(s, bottom_rows(body, rows), frame);
    struct message_lines lines = {.limit = (size_t)inside.rows * MAX_LINE_BLOCKS};
    struct line_block blocks[MAX_LINE_BLOCKS];
    message_lines_add(&lines, m, v->format);
    int count = place_blocks(&lines, lines.value_index, inside, blocks);
    ASSERT(count > 0);
    const struct line_block *last = &blocks[count - 1];
    if (last->end < lines.count ||
        ARRAY_ANY(line, lines.items + last->first, last->end - last->first,
                  last->column + text_cells(line->text) > inside.columns)) {
        count = place_blocks(&lines, 0, inside, blocks);
    }
    if (blocks[count - 1].end < lines.count) {
        lines.items[blocks[count - 1].end - 1] =
            (struct message_line){.text = MESSAGE_REST_TEXT, .style = STYLE_DIM};
    }
    FOR_EACH(block, blocks, count) {
        for (size_t i = block->first; i < block->end; i++) {
            draw_record_line(&lines.items[i], s,
                             (struct area){inside.row + (int)(i - block->first),
                                           inside.column + block->column, 1,
                                           inside.columns - block->column});
        }
    }
    mem_free(lines.items);
    return rows;
}

/* Shows the selected help text or config value in full if its row is truncated. */
static int draw_full_value(const struct table *t, struct screen *s, struct area body)
{
    enum { ROWS = 5 };
    const struct row *row = table_selected(t);
    struct cell value = {0};
    table_get_cell(t, 1, row, &value);
    if (t->widths[1] == 0 || text_cells(value.text) <= t->widths[1] ||
        body.rows < ROWS + MIN_TABLE_ROWS) {
        return 0;
    }
    struct panel_frame frame = {.title = row->id.name};
    panel_draw_text(s, panel_draw(s, bottom_rows(body, ROWS), frame), STYLE_NORMAL, value.text);
    return ROWS;
}

/* Draws view_ops.details at the top of `area`, and returns the number of rows used. */
static int draw_lines(const struct view *v, const struct row *row, struct screen *s,
                      struct area area)
{
    struct view_head h = view_details_of(v, row);
    if (h.count == 0 || area.rows < 2) {
        return 0;
    }
    struct area rest = panel_draw(s, area, (struct panel_frame){.title = h.lines[0].text});
    for (int i = 1; i < h.count && rest.rows > 0; i++) {
        rest = bottom_rows(rest,
                           rest.rows - panel_draw_text(s, rest, h.lines[i].style, h.lines[i].text));
    }
    return area.rows - rest.rows;
}

static int draw_details(const struct view *v, const struct row *row, struct screen *s,
                        struct area body)
{
    if (v->ops->detail_rows > 0) {
        if (row == NULL || body.rows < v->ops->detail_rows + MIN_TABLE_ROWS) {
            return 0;
        }
        draw_lines(v, row, s, bottom_rows(body, v->ops->detail_rows));
        return v->ops->detail_rows;
    }
    int rows = MAX(body.rows - MAX((int)v->table.row_count, 1) - 2, body.rows / 2);
    int used = row == NULL ? 0 : draw_lines(v, row, s, fitted_rows(body, rows, rows - rows / 3));
    used += draw_lines(v, NULL, s, bottom_rows(body, rows - used));
    if (v->ops->pane == PANE_BROKER_LIST && rows - used >= MIN_TABLE_ROWS) {
        used += draw_preview(v, &VIEW_TARGET(VIEW_BROKERS), s, body, rows - used);
    }
    return used > 0 ? rows : 0;
}

/* `picked` is the replica under the cursor of the leader picker, or MODEL_NO_BROKER. */
static int draw_replicas(const struct view *v, const struct model_partition *p, int32_t picked,
                         struct screen *s, struct area body)
{
    bool boxed = body.rows >= VIEW_BOXED_ROWS;
    int wanted = MIN(MAX(p->replica_count, 3) + 2 + boxed, body.rows);
    if (picked == MODEL_NO_BROKER && body.rows - wanted < MIN_TABLE_ROWS) {
        return 0;
    }
    int rows = MAX(wanted, body.rows - (int)v->table.row_count - 2);
    replicas_draw(v->model, p, picked, s, fitted_rows(body, rows, wanted), boxed);
    return rows;
}

/* A mirror's message ends with the remedy, for which its column has no room. */
static int draw_mirror(const struct view *v, const struct row *row, struct screen *s,
                       struct area body)
{
    enum { ROWS = 8 };
    struct view_head h = {0};
    if (body.rows < ROWS + MIN_TABLE_ROWS) {
        return 0;
    }
    mirrors_describe_topic(v->model, row->item, &h);
    struct panel_frame frame = {.title = row->id.name};
    struct area rest = panel_draw(s, bottom_rows(body, ROWS), frame);
    for (int i = 0; i < h.count && rest.rows > 0; i++) {
        rest = bottom_rows(rest,
                           rest.rows - panel_draw_text(s, rest, h.lines[i].style, h.lines[i].text));
    }
    return ROWS;
}

static int draw_row_pane(const struct view *v, const struct row *row, struct screen *s,
                         struct area body)
{
    struct view_target to;
    int rows = spare_rows(v, body);
    switch (v->ops->pane) {
    case PANE_OPENED_VIEW:
        return view_open_row(v, row, &to) ? draw_preview(v, &to, s, body, rows) : 0;
    case PANE_FULL_VALUE:
        return draw_full_value(&v->table, s, body);
    case PANE_BROKER:
        return draw_broker(v, row->item, s, body);
    case PANE_GROUP:
        return draw_group(v, row->item, s, body);
    case PANE_RECORD:
        return draw_record(v, row->item, s, body);
    case PANE_REPLICAS:
        return draw_replicas(v, row->item, MODEL_NO_BROKER, s, body);
    case PANE_ACCESS:
        rows =
            security_view_explanation(v) == NULL && v->scope.topic == NULL && v->scope.group == NULL
                ? rows
                : 0;
        if (rows > 0) {
            security_draw_details(v, row, s, bottom_rows(body, rows), body.rows >= VIEW_BOXED_ROWS);
        }
        return rows;
    default:
        return 0;
    }
}

int detail_pane_draw(const struct ui *ui, struct screen *s, struct area body)
{
    const struct view *v = ui_view(ui);
    const struct row *row = table_selected(&v->table);
    const struct model_partition *picking = leader_picker_partition(ui);
    if (picking != NULL) {
        return draw_replicas(v, picking, ui->picker.broker, s, body);
    }
    if (ui->hide_details || ui->menu.open || action_panel_is_open(&ui->panel, &ui->action)) {
        return 0;
    }
    return v->ops->details != NULL          ? draw_details(v, row, s, body)
           : v->ops->pane == PANE_PARTITION ? partition_draw_details(v, s, body)
           : row == NULL                    ? 0
           : v->ops->rows == OBJECT_TOPIC && mirrors_are_listed(v) ? draw_mirror(v, row, s, body)
                                                                   : draw_row_pane(v, row, s, body);
}
