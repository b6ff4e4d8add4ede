#include "console/core/views/object_summary.h"

void object_summary_add_row(const struct view_ops *list, const struct model *m,
                            const struct row *row, const struct summary_fact *facts,
                            struct object_summary *out)
{
    struct column state = view_column(list, "state", 0);
    column_fill(&state, m, row, &out->problem);
    if (out->problem.style != STYLE_WARNING && out->problem.style != STYLE_CRITICAL) {
        out->problem.text[0] = '\0';
    }
    for (const struct summary_fact *f = facts; f->key != NULL; f++) {
        struct column column = column_bind((struct column){.of = list->fields, .key = f->key});
        struct cell c = {0};
        column_fill(&column, m, row, &c);
        cell_group_digits(&c);
        if (c.number > 0) {
            bool is_singular = c.number == 1 && str_equal(f->after, " records");
            text_add(out->facts, ", %s%s%s", f->before, c.text, is_singular ? " record" : f->after);
        }
    }
}

int object_summary_draw(const struct object_summary *summary, struct screen *s, int row)
{
    int columns = screen_columns(s);
    const char *problem = TEXT_SAFE(summary->problem.text);
    int cells = MIN(text_cells(summary->name), MAX(columns - text_cells(problem) - 2, columns / 2));
    int at = screen_put(s, row, 0, STYLE_EMPHASIS,
                        text_fit(summary->name, cells, TEXT_NAME, TEXT_BUFFER));
    if (problem[0] != '\0') {
        at = screen_put(s, row, at + 2, summary->problem.style, problem);
    }
    const char *trend = summary->trend.text[0] == '\0'
                            ? ""
                            : TEXT_FORMAT(" %s %s", summary->trend_label, summary->trend.text);
    while (++at < columns - text_cells(trend)) {
        screen_put(s, row, at, STYLE_BORDER, glyph(GLYPH_BAR));
    }
    if (at + text_cells(trend) <= columns) {
        screen_put(s, row, at, STYLE_DIM, trend);
        screen_put(s, row, columns - text_cells(summary->trend.text), STYLE_METER,
                   summary->trend.text);
    }
    char *facts = TEXT_SAFE(summary->facts);
    for (size_t end = strlen(facts); end > 0 && text_cells(facts) > columns; end--) {
        facts[end] = starts_with(facts + end, ", ") ? '\0' : facts[end];
    }
    screen_put(s, row + 1, 0, STYLE_DIM, facts);
    return row + 2;
}
