/* The pane below the list of records, which shows the selected one. */
#include "console/core/term/panel.h"
#include "console/core/views/pane.h"
#include "console/features/records/screens.h"
#include "console/features/records/screens/message_detail.h"
#include "console/features/records/screens/record_view.h"

enum { MAX_LINE_BLOCKS = 6 };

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
int message_pane(const struct view *v, const struct row *row, struct screen *s, struct area body)
{
    enum { MIN_CELLS = MESSAGE_LINE_CELLS + 2 };
    if (row == NULL) {
        return 0;
    }
    const struct message *m = row->item;
    char title[TEXT_MAX] = "";
    int rows = pane_spare_rows(v, body);
    if (rows == 0 || body.columns < MIN_CELLS) {
        return 0;
    }
    message_describe(m, title);
    struct panel_frame frame = {title, "", STYLE_DIM,
                                body.rows >= VIEW_BOXED_ROWS && body.columns >= MIN_CELLS + 4};
    struct area inside = panel_draw(s, pane_bottom_rows(body, rows), frame);
    struct message_lines lines = {.limit = (size_t)inside.rows * MAX_LINE_BLOCKS};
    struct line_block blocks[MAX_LINE_BLOCKS];
    message_lines_add(&lines, m, ((const struct record_view *)v->state)->format);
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
