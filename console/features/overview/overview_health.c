/* The overview's health panel. Warnings and critical problems stay at the top whatever is selected;
 * only the notices below them scroll. The frame counts every cause that is not shown. */

#include "console/core/health/group_causes.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/shared_entries.h"
#include "console/core/snapshot/totals.h"
#include "console/core/term/column.h"
#include "console/core/term/panel.h"
#include "console/core/text/causes.h"
#include "console/core/text/harms.h"
#include "console/core/views/short_names.h"
#include "console/features/overview/overview_internal.h"

enum {
    SEVERITY_CELLS = 11,
    BRANCH_CELLS = 2,
    SINCE_CELLS = 6,
    KEY_GAP_CELLS = 2,
    MAX_TEXT_ROWS = 3,
    MAX_REMEDY_ROWS = 8,
    MAX_NOTE_ROWS = 2,
    USUAL_NOTICES = 6,
    BRIEF_NAME_CELLS = 30,
    TALL_VIEW_ROWS = 40 /* The first notice is shown in full even before the cursor moves. */
};

/* The causes that pass the filter, with the notices last. */
struct entries {
    struct entry {
        size_t index; /* Into the table's `shown`. */
        const struct model_cause *cause;
        int full_rows; /* With all symptoms and the remedy. */
        int rows;      /* 0 if the cause is not shown. */
    } at[MODEL_MAX_CAUSES + 3]; /* With the hand-over, the hot partition and a note. */
    int count;
    int problems; /* The number of entries before the first notice. */
    int selected; /* -1 if the cursor is not on a cause. */
};

bool overview_needs_action(const struct model_cause *c)
{
    return c->reason != MODEL_REASON_NONE && c->reason != MODEL_REASON_GROUP_CATCHING_UP;
}

/* A ">" prefix, as in ">3m", means that the problem already existed when the console started. */
void overview_since_value(const struct row *row, struct cell *c)
{
    const struct overview_line *l = row->item;
    const struct model *m = row->owner;
    bool before = l->cause.since_ms == m->first_ms && l->cause.reason != MODEL_REASON_UNREACHABLE;
    cell_sort_by(c, model_age_ms(m, l->cause.since_ms));
    if (model_known(c->number) &&
        (model_now_ms(m) > m->first_ms || l->cause.since_ms < m->first_ms)) {
        text_add(c->text, "%s%s", before ? ">" : "", TEXT_AGE(c->number));
    }
}

static const struct overview_line *shown_line(const struct table *t, size_t index)
{
    return t->rows[t->shown[index]].item;
}

static bool is_harm(const struct model_cause *c)
{
    return c->cause_distance > 0;
}

static struct area text_area(struct area entry, const struct model_cause *c)
{
    int indent = SEVERITY_CELLS + (is_harm(c) ? BRANCH_CELLS : 0);
    return (struct area){entry.row, entry.column + indent, MIN(entry.rows, MAX_TEXT_ROWS),
                         entry.columns - indent - SINCE_CELLS};
}

/* Formats a cause, with separators in its lag. Other numbers may be ids or offsets. */
static char *cause_text(const struct model_cause *c, char out[TEXT_MAX])
{
    char *at = strstr(model_cause_text(c, out), ", lag ");
    if (at != NULL) {
        at += strlen(", lag ");
        char *rest = at + strspn(at, "0123456789");
        char *lag = TEXT_FORMAT("%.*s", (int)(rest - at), at);
        text_add(text_group_digits(lag), "%s", rest);
        *at = '\0';
        text_add(out, "%s", lag);
    }
    return out;
}

/* Returns the cells that a text leaves in its last row, if it is wrapped in `area`. */
static int free_cells(const char *text, struct area area)
{
    text = TEXT_SAFE(text);
    for (int row = 1; row < area.rows && text[text_line(text, area.columns)] != '\0'; row++) {
        text += text_line(text, area.columns);
    }
    return MAX(area.columns - text_cells(text), 0);
}

/* Draws a key and its label so that they end before column `end`, and returns their start. */
static int draw_key(struct screen *s, int row, int end, enum input input, const char *label,
                    bool selected)
{
    const char *key = keys_name(keys_first(input), TEXT_BUFFER);
    int start = end - text_cells(label) - 1 - text_cells(key);
    if (s != NULL) {
        int at = screen_put(s, row, start, selected ? STYLE_KEY : STYLE_DIM, key);
        screen_put(s, row, at + 1, selected ? STYLE_NORMAL : STYLE_DIM, label);
    }
    return start - KEY_GAP_CELLS;
}

/* Draws the keys that open and remedy a problem, before column `end`. Returns their width. */
static int draw_keys(const struct overview_line *l, struct screen *s, int row, int end,
                     bool selected)
{
    int at = end;
    if (is_harm(&l->cause) && !selected) {
        return 0;
    }
    if (l->remedy.label[0] != '\0') {
        at = draw_key(s, row, at, INPUT_REMEDY, l->remedy.label, selected);
    }
    if (l->opens->object != &object_cluster) {
        at = draw_key(s, row, at, INPUT_OPEN, l->topic != NULL ? "topic" : l->opens->name,
                      selected);
    }
    return end - at;
}

/* Draws a problem's text, remedy and keys, and returns the number of rows. Only counts them if `s`
 * is NULL. */
static int draw_in_full(const struct model *m, const struct overview_line *l, struct screen *s,
                        struct area area, bool selected)
{
    char text[TEXT_MAX];
    struct area last = text_area(area, &l->cause);
    struct area remedy_area = last;
    remedy_area.columns += area.columns < OVERVIEW_WIDE_COLUMNS ? SINCE_CELLS : 0;
    const char *remedy = TEXT_FORMAT("%s %s", text_is_utf8() ? "\u2192" : "->", l->cause.remedy);
    bool has_remedy = l->cause.remedy[0] != '\0';
    if (selected && has_remedy) { /* In a small window, the symptoms are cut before the remedy. */
        last.rows = MAX(area.rows - panel_draw_text(NULL, remedy_area, STYLE_NORMAL, remedy), 1);
    }
    int rows = panel_draw_text(s, last, STYLE_NORMAL, cause_text(&l->cause, text));
    if (has_remedy && rows < area.rows) {
        last = (struct area){area.row + rows, last.column, area.rows - rows, remedy_area.columns};
        text_format(text, "%s", remedy);
        rows += panel_draw_text(s, last, selected ? STYLE_NORMAL : STYLE_DIM, text);
    }
    int cells = draw_keys(l, NULL, 0, 0, selected);
    rows += cells > free_cells(text, last);
    if (rows <= area.rows) {
        draw_keys(l, s, area.row + rows - 1, last.column + last.columns, selected);
    }
    if (l->note != NULL && rows < area.rows) {
        last = (struct area){area.row + rows, last.column, MIN(area.rows - rows, MAX_NOTE_ROWS),
                             remedy_area.columns};
        rows += panel_draw_text(s, last, STYLE_NORMAL,
                                shared_entry_text(l->note, model_now_ms(m), text));
    }
    return MIN(rows, area.rows);
}

static void replace_name(char text[TEXT_MAX], size_t from, const char *name, const char *brief)
{
    char replaced[TEXT_MAX] = "";
    const char *at = strlen(text) < from ? NULL : strstr(text + from, name);
    if (at != NULL) {
        text_add(replaced, "%.*s%s%s", (int)(at - text), text, brief, at + strlen(name));
        memcpy(text, replaced, sizeof replaced);
    }
}

/* Returns a line whose names have lost their shared prefix, unless its text fits in `cells`. */
static struct overview_line shorten_names(const struct model *m, struct overview_line l, int cells)
{
    char text[TEXT_MAX];
    int count;
    struct model_cause *c = &l.cause;
    const struct model_group *g = c->group == NULL ? NULL : model_find_group(m, c->group);
    const struct model_offset *worst = g == NULL ? NULL : model_worst_offset(g, &count);
    if (text_cells(cause_text(c, text)) <= cells || c->reason == MODEL_REASON_GROUP_OUTAGE) {
        return l;
    }
    if (l.partition != NULL) {
        const char *topic = l.partition->topic->name;
        replace_name(c->what, strlen("partition "), topic,
                     short_names_topic(m, topic, cells / 3, text));
    } else if (worst != NULL) {
        replace_name(c->what, strlen("group "), g->group,
                     short_names_group(m, g->group, BRIEF_NAME_CELLS, text));
        replace_name(c->symptoms, 0, worst->topic,
                     short_names_topic(m, worst->topic, BRIEF_NAME_CELLS, text));
    }
    return l;
}

/* Fits a line into one row. Of a group's symptoms only a few words or the lag remain, and of a hot
 * partition's only the first. */
static void shorten_symptoms(const struct model *m, struct overview_line *l, int cells)
{
    char text[TEXT_MAX];
    struct model_cause *c = &l->cause;
    const struct model_group *g = c->group == NULL ? NULL : model_find_group(m, c->group);
    if (text_cells(cause_text(c, text)) <= cells || c->reason == MODEL_REASON_GROUP_OUTAGE) {
        return;
    }
    if (l->partition != NULL) {
        c->symptoms[strcspn(c->symptoms, ",")] = '\0';
        return;
    }
    if (g == NULL ||
        (group_diagnosis_abridge(g, c->symptoms) && text_cells(cause_text(c, text)) <= cells)) {
        return;
    }
    if (model_group_lag(g) > 0) {
        text_format(c->symptoms, "lag %s%s", totals_group_lag(g).is_lower_bound ? ">=" : "",
                    text_count(model_group_lag(g), text));
    }
    c->symptoms[0] = text_cells(cause_text(c, text)) > cells ? '\0' : c->symptoms[0];
}

/* `next` is the cause in the following rows, or NULL. */
static void draw_entry(const struct view *v, const struct entry *e, const struct model_cause *next,
                       struct screen *s, struct area area)
{
    struct cell since = {0};
    struct area right = text_area(area, e->cause);
    struct overview_line l =
        shorten_names(v->model, *shown_line(&v->table, e->index), right.columns);
    const struct model_cause *c = &l.cause;
    enum style style = overview_needs_action(c) ? view_cause_style(c->severity) : STYLE_NORMAL;
    bool selected = e->index == v->table.selected;
    if (e->rows == 1) {
        shorten_symptoms(v->model, &l, right.columns);
    }
    screen_add_target(s, area, TARGET_ROW, e->index);
    /* A highlighted row would hide the colour of the severity, so the cursor is an arrow. */
    if (selected) {
        screen_put(s, area.row, area.column, STYLE_EMPHASIS, text_is_utf8() ? "\u25b8" : ">");
    }
    draw_in_full(v->model, &l, s, area, selected);
    if (is_harm(c)) {
        screen_put(s, area.row, area.column + SEVERITY_CELLS, style, harms_glyph(next));
    } else {
        screen_put(s, area.row, area.column + 2, style,
                   text_or(l.label, model_severity_name(c->severity)));
        screen_restyle(s, area.row, right.column, MIN(text_cells(c->what), right.columns), style);
    }
    overview_since_value(&v->table.rows[v->table.shown[e->index]], &since);
    screen_put(s, area.row, right.column + right.columns, STYLE_DIM,
               text_fit(since.text, SINCE_CELLS, TEXT_RIGHT, TEXT_BUFFER));
}

static void list_entries(const struct table *t, int columns, struct entries *out)
{
    struct area unlimited = {.rows = MAX_TEXT_ROWS + MAX_REMEDY_ROWS + MAX_NOTE_ROWS,
                             .columns = columns};
    out->count = 0;
    out->selected = -1;
    for (int notices = 0; notices < 2; notices++) {
        out->problems = out->count;
        for (size_t i = 0; i < t->shown_count; i++) {
            const struct overview_line *l = shown_line(t, i);
            const struct model_cause *c = &l->cause;
            if (!l->is_total && l->flow == NULL && (c->severity == MODEL_HEALTH_OK) == notices) {
                struct overview_line brief =
                    shorten_names(t->model, *l, text_area(unlimited, c).columns);
                out->selected = i == t->selected ? out->count : out->selected;
                out->at[out->count++] = (struct entry){
                    i, c, MAX(draw_in_full(t->model, &brief, NULL, unlimited, is_harm(c)), 1), 0};
            }
        }
    }
}

/* A harm takes one row unless it is selected. */
static int usual_rows(const struct entry *e)
{
    return is_harm(e->cause) ? 1 : e->full_rows;
}

/* Lets an entry have up to `rows` rows, taken from *left. */
static void grant_rows(struct entry *e, int rows, int *left)
{
    int more = MAX(MIN(rows - e->rows, *left), 0);
    e->rows += more;
    *left -= more;
}

static void share_rows(struct entries *e, int left, bool cursor_moved)
{
    struct entry *selected = e->selected < 0 ? NULL : &e->at[e->selected];
    bool expands = selected != NULL && (cursor_moved || overview_needs_action(selected->cause));
    if (expands) {
        grant_rows(selected, 1, &left);
    }
    /* The harms of one incident must not hide another incident. */
    for (int harms = 0; harms < 2; harms++) {
        for (int i = 0; i < e->problems; i++) {
            grant_rows(&e->at[i], is_harm(e->at[i].cause) == harms, &left);
        }
    }
    if (expands) {
        grant_rows(selected, selected->full_rows, &left);
    }
    /* The remedy of one problem must not hide that there is another. */
    int reserved = MIN(MIN(e->count - e->problems, USUAL_NOTICES), left);
    left -= reserved;
    for (int i = 0; i < e->problems; i++) {
        grant_rows(&e->at[i], usual_rows(&e->at[i]), &left);
    }
    left += reserved;
    /* The notices that are shown are consecutive, and include the selected one. */
    int has_rows = expands && e->selected >= e->problems;
    for (int i = MAX(e->problems, e->selected + 1 - left - has_rows); i < e->count; i++) {
        grant_rows(&e->at[i], 1, &left);
    }
    for (int i = e->problems; i < e->count; i++) {
        if (e->at[i].rows > 0 && usual_rows(&e->at[i]) - e->at[i].rows <= left) {
            grant_rows(&e->at[i], usual_rows(&e->at[i]), &left);
        }
    }
}

struct overview_health_rows overview_measure_health(const struct view *v, struct area area,
                                                    bool boxed)
{
    struct entries e;
    int problem_rows = 0;
    int problem_extra = 0;
    int notice_extra = 0;
    int fixed = boxed ? 2 : 1;
    list_entries(&v->table, panel_inside(area, boxed).columns, &e);
    if (e.count == 0 && ((const struct overview *)v->extra)->cause_count == 0) {
        return (struct overview_health_rows){0};
    }
    /* The largest cause decides, so that the panel keeps its size while the cursor moves among
     * the problems, or among the notices. */
    for (int i = 0; i < e.count; i++) {
        int *extra = i < e.problems ? &problem_extra : &notice_extra;
        *extra = MAX(*extra, e.at[i].full_rows - 1);
        problem_rows += i < e.problems ? usual_rows(&e.at[i]) : 0;
    }
    int notices = e.count - e.problems;
    /* Lines that need no action must not cost the only other line its remedy. */
    int actionable = ARRAY_SUM(int, entry, e.at, e.count, overview_needs_action(entry->cause));
    bool is_on_harm = e.selected >= 0 && e.selected < e.problems && is_harm(e.at[e.selected].cause);
    problem_rows += is_on_harm ? e.at[e.selected].full_rows - 1 : 0;
    int cursor_extra = v->table.moved && e.selected >= e.problems ? notice_extra : 0;
    bool is_browsing = v->table.moved && !v->table.has_jumped;
    if (!is_browsing && e.selected >= e.problems &&
        (v->table.has_jumped || overview_needs_action(e.at[e.selected].cause))) {
        /* The other panels give way only to the remedy of the selected notice. */
        cursor_extra = e.at[e.selected].full_rows - 1;
    }
    bool has_room = actionable <= 1 || area.rows >= TALL_VIEW_ROWS;
    int least = e.problems + MIN(notices, USUAL_NOTICES) + MAX(problem_extra, cursor_extra);
    return (struct overview_health_rows){
        .least = fixed + MAX(least, 1),
        .usual = fixed + problem_rows + MIN(notices, USUAL_NOTICES) + cursor_extra,
        .wanted = fixed + problem_rows + notices + (has_room ? notice_extra : cursor_extra)};
}

/* Writes a note such as "1 warning, 3 notices not shown", and returns the worst one's style. */
static enum style count_omitted(const struct overview *o, const struct entries *e,
                                char note[TEXT_MAX])
{
    static const enum model_health order[] = {MODEL_HEALTH_CRITICAL, MODEL_HEALTH_WARNING,
                                              MODEL_HEALTH_UNKNOWN, MODEL_HEALTH_OK};
    enum style style = STYLE_DIM;
    for (size_t k = 0; k < sizeof order / sizeof *order; k++) {
        int count =
            ARRAY_SUM(int, line, o->lines, o->cause_count, line->cause.severity == order[k]);
        for (int i = 0; i < e->count; i++) {
            count -= e->at[i].cause->severity == order[k] && e->at[i].rows > 0 &&
                     e->at[i].cause->reason != MODEL_REASON_NONE;
        }
        if (count > 0) {
            bool is_noun = order[k] == MODEL_HEALTH_WARNING || order[k] == MODEL_HEALTH_OK;
            style = note[0] == '\0' ? view_cause_style(order[k]) : style;
            text_add(note, "%s%d %s%s", note[0] == '\0' ? "" : ", ", count,
                     model_severity_name(order[k]), is_noun && count > 1 ? "s" : "");
        }
    }
    text_add(note, "%s", note[0] == '\0' ? "" : " not shown");
    return style;
}

void overview_draw_totals(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    const struct table *t = &v->table;
    struct area line = panel_inside(area, boxed);
    line.row = area.row;
    int at = line.column;
    for (size_t i = 0; i < t->shown_count && at < line.column + line.columns; i++) {
        char text[TEXT_MAX];
        if (!shown_line(t, i)->is_total) {
            continue;
        }
        enum style style = i == t->selected ? STYLE_SELECTED : t->stale ? STYLE_DIM : STYLE_NORMAL;
        int cells =
            text_cells(text_group_digits(text_sanitize(shown_line(t, i)->cause.what, text)));
        struct area total = {line.row, at, 1, MIN(cells, line.column + line.columns - at)};
        if (at > line.column) {
            screen_put(s, line.row, at - 2, STYLE_BORDER, glyph(GLYPH_DOT));
        }
        panel_draw_text(s, total, style, text);
        screen_add_target(s, total, TARGET_ROW, i);
        at += cells + 3;
    }
}

void overview_draw_health(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    const struct overview *o = v->extra;
    char note[TEXT_MAX] = "";
    struct entries e;
    struct area inside = panel_inside(area, boxed);
    if (inside.rows <= 0) {
        return;
    }
    list_entries(&v->table, inside.columns, &e);
    share_rows(&e, inside.rows, v->table.moved);
    struct area next = inside;
    for (int i = 0; i < e.count; next.row += e.at[i++].rows) {
        next.rows = e.at[i].rows;
        if (next.rows > 0) {
            draw_entry(v, &e.at[i], i + 1 < e.count ? e.at[i + 1].cause : NULL, s, next);
        }
    }
    panel_draw(s, area, (struct panel_frame){"Health", note, count_omitted(o, &e, note), boxed});
}
