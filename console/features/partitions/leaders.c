/* The leader map. Each row of the view's table is one cell of the map, so filters, the mouse and
 * the shell work as in any list. The table starts with the worst cell, where the cursor begins.
 * The first cell of each line of the map stands for all partitions of that leader. */
#include "console/core/app/output/listing.h"
#include "console/core/health/broker_slowness.h"
#include "console/core/health/follower_lag.h"
#include "console/core/snapshot/links.h"
#include "console/core/term/panel.h"
#include "console/core/text/meter.h"
#include "console/core/views/view.h"
#include "console/features/partitions/screens.h"

enum {
    MAX_UNRANKED_BROKERS = 5, /* These fit in 80 columns, so they keep the order of their ids. */
    PROBLEM_WEIGHT = 10000,
    TOTALS_CELLS = 21, /* The cursor, the leader count and the traffic. */
    MIN_BAR_CELLS = 10,
    MAX_BAR_CELLS = 40,
    RACK_CELLS = 15,
    HEADING_ROWS = 2,
    EXPLANATION_ROWS = 3
};

static bool is_problem(const struct pair_totals *t)
{
    return t->state >= PAIR_OVERLOADED;
}

static bool has_follower(const struct pair_totals *t)
{
    return t->pair.follower != MODEL_NO_BROKER;
}

static enum style style_of(const struct pair_totals *t)
{
    return t->state >= PAIR_UNRESPONSIVE ? STYLE_CRITICAL
           : t->state == PAIR_OVERLOADED ? STYLE_NOTICE
           : is_problem(t)               ? STYLE_WARNING
                                         : STYLE_NORMAL;
}

DEFINE_ROW_TEST(has_problem, struct pair_totals, is_problem(it))
DEFINE_CELL(name_all, struct pair_totals, has_follower(it) ? NULL : text_format(c->text, "all"))

static const struct column columns[] = {
    {FIELD(pair, "leader"), 6, 0, TEXT_RIGHT, 0},
    {FIELD(pair, "follower"), 8, 0, TEXT_RIGHT, 0, name_all},
    {FIELD(pair, "state"), 5, 0, TEXT_LEFT, 0},
    {FIELD(pair, "partitions"), 10, 0, TEXT_RIGHT, 0},
    {FIELD(pair, "bytes_in_per_second"), 8, 0, TEXT_RIGHT, 1},
    {FIELD(pair, "lag"), 3, 0, TEXT_RIGHT, 0},
    {FIELD(pair, "lag_ms"), 8, 0, TEXT_RIGHT, 0},
    {FIELD(pair, "slow"), 4, 0, TEXT_RIGHT, 2},
    {FIELD(pair, "out_of_sync"), 11, 0, TEXT_RIGHT, 1},
};

struct summary {
    const struct pair_totals **leaders; /* In the order of the snapshot's brokers. */
    int64_t max_bytes_in;
    int64_t sum_bytes_in;
    struct model_cause lag; /* Its remedy says what the slow replicas have in common. */
};

static int find_broker_index(const struct model *m, int32_t id)
{
    return BISECT(i, m->broker_count, m->brokers[i].id < id);
}

DEFINE_ORDER(compare_ids, struct broker_pair, COMPARE(a->leader, b->leader),
             COMPARE(a->follower, b->follower));
DEFINE_ORDER(compare_cells, struct pair_totals, COMPARE(b->state, a->state),
             is_problem(a) ? COMPARE(b->lag_ms.number, a->lag_ms.number) : 0,
             compare_ids(&a->pair, &b->pair));

static void add_row(struct view *v, const struct pair_totals *t)
{
    const char *name = has_follower(t) ? arena_printf(&v->arena, "leader %d, follower %d",
                                                      (int)t->pair.leader, (int)t->pair.follower)
                                       : arena_printf(&v->arena, "leader %d", (int)t->pair.leader);
    table_add(&v->table, (struct row){{name, t->pair.leader}, t, v->model});
}

static void load(struct view *v)
{
    const struct model *m = v->model;
    size_t count = 0;
    struct pair_totals *cells = v->extra = leader_map_build(m, v->hide_internal, &count);
    struct summary *sum = arena_alloc(&v->arena, sizeof *sum);
    sum->leaders = arena_array(&v->arena, (size_t)m->broker_count + 1, sizeof *sum->leaders);
    follower_lag_advise(m, &sum->lag);
    ARRAY_SORT(cells, count, compare_cells);
    /* A map that is opened on a broker starts on its worst cell, as a leader or as a follower. */
    const struct pair_totals *first =
        ARRAY_FIND(t, cells, count,
                   t->pair.leader == v->scope.broker ||
                       (has_follower(t) && is_problem(t) && t->pair.follower == v->scope.broker));
    if (first != NULL) {
        add_row(v, first);
    }
    FOR_EACH(t, cells, count) {
        if (t != first) {
            add_row(v, t);
        }
        if (!has_follower(t)) {
            sum->leaders[find_broker_index(m, t->pair.leader)] = t;
            sum->max_bytes_in = MAX(sum->max_bytes_in, t->bytes_in.number);
            sum->sum_bytes_in = model_sum(sum->sum_bytes_in, t->bytes_in.number);
        }
    }
    v->summary = sum;
}

/* A broker as a row or as a column of the map. */
struct line {
    int broker; /* An index into the snapshot's brokers. */
    int problems;
    int64_t weight; /* 0 if the filter leaves no cell in the line. */
};

struct axis {
    struct line *lines; /* In the order of the screen. */
    int count;
    int *positions; /* Of each broker in `lines`. */
    int first;      /* draw() sets this and the next to the lines that fit. */
    int visible;
};

struct grid {
    const struct view *view;
    struct axis leaders;
    struct axis followers;
    int id_cells; /* draw() sets the widths. */
    int rack_cells;
    int bar_cells;
    int label_cells; /* All that precedes the followers. */
    int follower_cells;
};

struct place {
    int y;
    int x; /* -1 for a cell without a follower. */
};

static const struct pair_totals *shown_cell(const struct view *v, size_t index)
{
    return v->table.rows[v->table.shown[index]].item;
}

DEFINE_ORDER(compare_lines, struct line, COMPARE(b->weight, a->weight),
             COMPARE(a->broker, b->broker));

static struct axis order_axis(struct arena *arena, struct line *lines, int count)
{
    struct axis a = {lines, .positions = arena_array(arena, (size_t)count + 1, sizeof(int))};
    for (int i = 0; i < count; i++) {
        lines[i].broker = i;
        if (lines[i].weight > 0) {
            lines[a.count++] = lines[i];
        }
    }
    if (a.count > MAX_UNRANKED_BROKERS) {
        ARRAY_SORT(lines, a.count, compare_lines);
    }
    for (int i = 0; i < a.count; i++) {
        a.positions[lines[i].broker] = i;
    }
    return a;
}

/* A failed follower puts a problem in every row. Those rows share its weight, so that they do not
 * displace the one row that has a bad link, or twice the average traffic. Columns do the same. */
static struct grid lay_out(struct arena *arena, const struct view *v)
{
    const struct model *m = v->model;
    const struct summary *sum = v->summary;
    struct line *ys = arena_array(arena, (size_t)m->broker_count + 1, sizeof *ys);
    struct line *xs = arena_array(arena, (size_t)m->broker_count + 1, sizeof *xs);
    for (size_t i = 0; i < v->table.shown_count; i++) {
        const struct pair_totals *t = shown_cell(v, i);
        struct line *y = &ys[find_broker_index(m, t->pair.leader)];
        y->weight = 1;
        if (has_follower(t)) {
            struct line *x = &xs[find_broker_index(m, t->pair.follower)];
            x->weight = 1;
            x->problems += is_problem(t);
            y->problems += is_problem(t);
        }
    }
    for (size_t i = 0; i < v->table.shown_count; i++) {
        const struct pair_totals *t = shown_cell(v, i);
        struct line *y = &ys[find_broker_index(m, t->pair.leader)];
        if (!has_follower(t)) {
            bool is_hot = t->bytes_in.number / 2 > sum->sum_bytes_in / m->broker_count;
            y->weight += is_problem(t) ? PROBLEM_WEIGHT : is_hot ? PROBLEM_WEIGHT / 8 : 0;
        } else if (is_problem(t)) {
            struct line *x = &xs[find_broker_index(m, t->pair.follower)];
            y->weight += PROBLEM_WEIGHT / x->problems;
            x->weight += PROBLEM_WEIGHT / y->problems;
        }
    }
    return (struct grid){v, order_axis(arena, ys, m->broker_count),
                         .followers = order_axis(arena, xs, m->broker_count)};
}

static struct place find_place(const struct grid *g, size_t index)
{
    const struct model *m = g->view->model;
    const struct pair_totals *t = shown_cell(g->view, index);
    return (struct place){
        g->leaders.positions[find_broker_index(m, t->pair.leader)],
        has_follower(t) ? g->followers.positions[find_broker_index(m, t->pair.follower)] : -1};
}

/* Selects the cell in the key's direction that is nearest to where the key aims. */
static bool move_cursor(UNUSED struct ui *ui, struct view *v, int key)
{
    struct table *t = &v->table;
    const int steps[INPUT_COUNT] = {[INPUT_DOWN] = 1,
                                    [INPUT_UP] = -1,
                                    [INPUT_PAGE_DOWN] = t->page_rows,
                                    [INPUT_PAGE_UP] = -t->page_rows,
                                    [INPUT_LAST] = (int)t->shown_count,
                                    [INPUT_FIRST] = -(int)t->shown_count};
    int64_t dy = steps[keys_lookup(key)];
    int dx = (key == KEY_CODE_RIGHT) - (key == KEY_CODE_LEFT);
    if ((dx == 0 && dy == 0) || t->shown_count == 0) {
        return false;
    }
    LOCAL_ARENA(arena);
    struct grid g = lay_out(&arena, v);
    struct place from = find_place(&g, t->selected);
    size_t best = t->selected;
    int64_t best_distance = INT64_MAX;
    for (size_t i = 0; i < t->shown_count; i++) {
        struct place to = find_place(&g, i);
        bool is_ahead = (to.y - from.y) * dy > 0 || (to.y == from.y && (to.x - from.x) * dx > 0);
        int64_t distance = llabs(to.x - from.x) * g.leaders.count + llabs(to.y - from.y - dy);
        if (is_ahead && distance < best_distance) {
            best = i;
            best_distance = distance;
        }
    }
    table_select(t, best);
    return true;
}

static const char *format_cell(const struct pair_totals *t, char out[TEXT_MAX])
{
    static const char *const words[] = {
        [PAIR_COPYING] = "copy",    [PAIR_SLOW_DISK] = "disk",      [PAIR_SLOW] = "slow",
        [PAIR_LINK_BROKEN] = "cut", [PAIR_UNRESPONSIVE] = "silent", [PAIR_DOWN] = "down"};
    if (t->state == PAIR_OUT_OF_SYNC) {
        return t->out_of_sync > 99 ? "out" : text_format(out, "%d out", (int)t->out_of_sync);
    }
    if (t->state <= PAIR_SLOW && t->lag_ms.number >= SLOW_FOLLOWER_MS) {
        return text_age(t->lag_ms.number, out);
    }
    /* With Kafka's APIs, the age of a lag is unknown at first. */
    return t->state != PAIR_OK            ? words[t->state]
           : value_is_complete(t->lag_ms) ? "0"
           : t->lag_records.number > 0    ? "behind"
                                          : glyph(GLYPH_MISSING);
}

static void explain_leader(const struct summary *sum, const struct pair_totals *t, char *out)
{
    text_add(out, "Broker %d%s leads %s partition%s", (int)t->pair.leader,
             is_problem(t) ? TEXT_FORMAT(" (%s)", leader_map_state_name(t->state)) : "",
             TEXT_COUNT(t->partitions), text_plural(t->partitions));
    if (t->bytes_in.number > 0) {
        text_add(out, ", with %.0f%% of the cluster's writes",
                 100.0 * (double)t->bytes_in.number / (double)sum->sum_bytes_in);
    }
    if (t->slow + t->out_of_sync > 0) {
        text_add(out, ". Their replicas: %s slow, %s out of sync", TEXT_COUNT(t->slow),
                 TEXT_COUNT(t->out_of_sync));
    }
}

/* Returns what to check about the follower, or "". */
static const char *find_advice(const struct view *v, const struct pair_totals *t, char *out)
{
    const struct summary *sum = v->summary;
    const struct model_broker *b = model_find_broker(v->model, t->pair.follower);
    if (b == NULL || !is_problem(t)) {
        return "";
    }
    if (t->state >= PAIR_UNRESPONSIVE) {
        return text_format(out, "it is %s", broker_absence_text(b, TEXT_BUFFER));
    }
    const struct model_link *link = links_find_broken(v->model, b->id, t->pair.leader, false);
    if (link != NULL) {
        return text_format(out, "it cannot connect to the leader; %s",
                           link_state_remedy(link->state));
    }
    return ARRAY_ANY(d, b->dirs, b->dir_count, d->error != NULL) ? "it has a failed log directory"
           : broker_full_dir(b) != NULL                          ? "it has a full log directory"
           : broker_is_slow(b, SLOW_RESPONSES)                   ? "it responds slowly"
           : broker_is_slow(b, SLOW_DISK)                        ? "its disk is slow"
           : t->slow > 0                                         ? sum->lag.remedy
                                                                 : "";
}

static void explain_follower(const struct view *v, const struct pair_totals *t, char *out)
{
    bool is_behind = t->lag_ms.number >= SLOW_FOLLOWER_MS;
    int64_t affected = t->out_of_sync > 0 ? t->out_of_sync : t->slow > 0 ? t->slow : t->copying;
    const char *verb = t->out_of_sync > 0 ? "is out of sync with"
                       : t->slow > 0      ? "lags behind"
                       : t->copying > 0   ? "copies new replicas from"
                       : t->state == PAIR_OK && !is_behind && value_is_complete(t->lag_ms)
                           ? "keeps up with"
                           : "follows";
    text_add(out, "Broker %d %s leader %d on %s%s partition%s", (int)t->pair.follower, verb,
             (int)t->pair.leader, affected > 0 ? TEXT_FORMAT("%s of ", TEXT_COUNT(affected)) : "",
             TEXT_COUNT(t->partitions), text_plural(t->partitions));
    if (t->lag_records.number > 0) {
        text_add(out, ", and lacks up to %s record%s%s", TEXT_COUNT(t->lag_records.number),
                 text_plural(t->lag_records.number),
                 is_behind ? TEXT_FORMAT(" (%s)", TEXT_AGE(t->lag_ms.number)) : "");
    }
    const char *advice = find_advice(v, t, TEXT_BUFFER);
    if (advice[0] != '\0') {
        text_add(out, ". %c%s", toupper((unsigned char)advice[0]), advice + 1);
    }
}

static int put_right(struct screen *s, int row, int at, int cells, enum style style,
                     const char *text)
{
    return screen_put(s, row, at, style, text_fit(text, cells, TEXT_RIGHT, TEXT_BUFFER));
}

static void draw_leader(const struct grid *g, struct screen *s, int row, int broker)
{
    const struct summary *sum = g->view->summary;
    const struct pair_totals *t = sum->leaders[broker];
    const char *rack = text_or(g->view->model->brokers[broker].rack, "");
    struct cell traffic = {0};
    cell_value(&traffic, UNIT_BYTE_RATE, t->bytes_in);
    int at = put_right(s, row, 1, g->id_cells, is_problem(t) ? style_of(t) : STYLE_TITLE,
                       TEXT_NUMBER(t->pair.leader));
    at = put_right(s, row, at, g->rack_cells, STYLE_DIM, text_suffix(rack, RACK_CELLS - 1));
    at = put_right(s, row, at, 7, STYLE_NORMAL, TEXT_COUNT(t->partitions));
    at = put_right(s, row, at, 13, traffic.style, traffic.text);
    screen_put(s, row, at + 1, style_of(t),
               t->state > PAIR_OVERLOADED
                   ? TEXT_FORMAT("%s!", leader_map_state_name(t->state))
                   : meter_text(t->bytes_in.number, sum->max_bytes_in, g->bar_cells, TEXT_BUFFER));
    screen_put(s, row, g->label_cells - 1, style_of(t), t->state == PAIR_OVERLOADED ? "!" : "");
}

static const char *format_range(const struct axis *a, char out[TEXT_MAX])
{
    return a->visible == a->count
               ? ""
               : text_format(out, "%d-%d of %d", a->first + 1, a->first + a->visible, a->count);
}

static void draw_headings(const struct grid *g, struct screen *s, int row)
{
    int split = g->label_cells + 2;
    panel_draw(s, (struct area){row, 0, HEADING_ROWS, split - 2},
               (struct panel_frame){"Leaders", format_range(&g->leaders, TEXT_BUFFER),
                                    .note_style = STYLE_DIM});
    panel_draw(s, (struct area){row, split, HEADING_ROWS, screen_columns(s) - split},
               (struct panel_frame){"Lag of followers", format_range(&g->followers, TEXT_BUFFER),
                                    .note_style = STYLE_DIM});
    screen_put(s, ++row, 1, STYLE_HEADING,
               TEXT_FORMAT("%*s%*s%7s%13s", g->id_cells, "broker", g->rack_cells,
                           g->rack_cells > 0 ? "rack" : "", "leads", "bytes in"));
    for (int x = 0; x < g->followers.visible; x++) {
        int broker = g->followers.lines[g->followers.first + x].broker;
        put_right(s, row, g->label_cells + x * g->follower_cells, g->follower_cells - 1,
                  STYLE_HEADING, TEXT_NUMBER(g->view->model->brokers[broker].id));
    }
    screen_restyle(s, row, 0, -1, STYLE_HEADING);
}

static void draw_cell(const struct grid *g, struct screen *s, int top, size_t index)
{
    const struct pair_totals *t = shown_cell(g->view, index);
    struct place at = find_place(g, index);
    int y = at.y - g->leaders.first;
    int x = at.x - g->followers.first;
    if (y < 0 || y >= g->leaders.visible || (at.x >= 0 && (x < 0 || x >= g->followers.visible))) {
        return;
    }
    struct area cell = {top + y, 0, 1, g->id_cells + g->rack_cells + TOTALS_CELLS};
    if (has_follower(t)) {
        const char *text = format_cell(t, TEXT_BUFFER);
        cell.column = g->label_cells + x * g->follower_cells;
        cell.columns = g->follower_cells;
        put_right(s, cell.row, cell.column, cell.columns,
                  str_equal(text, "0") ? STYLE_DIM : style_of(t),
                  TEXT_FORMAT("%s%c", text, is_problem(t) ? '!' : ' '));
    }
    if (index == g->view->table.selected) {
        screen_put(s, cell.row, 0, STYLE_NORMAL, text_is_utf8() ? "\u25b8" : ">");
        screen_restyle(s, cell.row, cell.column, cell.columns, style_selected(style_of(t)));
    }
    screen_add_target(s, cell, TARGET_ROW, index);
}

/* Shows the page of `room` lines that has the cursor. */
static void choose_page(struct axis *a, int cursor, int room)
{
    room = MAX(room, 1);
    a->visible = MIN(room, a->count);
    a->first = MIN(MAX(cursor, 0) / room * room, a->count - a->visible);
}

/* The followers get the width first, then the racks, and then the bars. */
static void fit_grid(struct grid *g, struct area area)
{
    const struct model *m = g->view->model;
    struct place cursor = find_place(g, g->view->table.selected);
    g->id_cells = MAX(text_cells(TEXT_NUMBER(m->brokers[m->broker_count - 1].id)), 6);
    g->follower_cells = g->id_cells + 2;
    int fixed_cells = g->id_cells + TOTALS_CELLS + 2;
    int spare = area.columns - fixed_cells - MIN_BAR_CELLS;
    choose_page(&g->followers, cursor.x, spare / g->follower_cells);
    choose_page(&g->leaders, cursor.y, area.rows - HEADING_ROWS - 1 - EXPLANATION_ROWS);
    spare -= g->followers.visible * g->follower_cells;
    bool has_racks = ARRAY_ANY(b, m->brokers, m->broker_count, b->rack != NULL);
    g->rack_cells = has_racks && spare >= RACK_CELLS ? RACK_CELLS : 0;
    spare = g->followers.visible < g->followers.count ? 0 : spare - g->rack_cells;
    g->bar_cells = MIN(MIN_BAR_CELLS + spare / 2, MAX_BAR_CELLS);
    g->label_cells = fixed_cells + g->rack_cells + g->bar_cells;
}

static bool open_cell(UNUSED const struct view *v, const struct row *row, struct view_target *to)
{
    const struct pair_totals *t = row->item;
    *to = has_follower(t) ? VIEW_TARGET(&view_partitions, .has_pair = true, .pair = t->pair)
                          : (struct view_target){&view_partitions, .broker = t->pair.leader,
                                                 .is_leader_only = true};
    return true;
}

static void draw_partitions(const struct view *v, struct screen *s, struct area area)
{
    struct view_target to;
    open_cell(v, table_selected(&v->table), &to);
    struct view *list = view_new_pane(v, &to);
    table_draw_in(&list->table, s, area, TABLE_PLAIN_TITLES);
    view_free(list);
}

/* The bottom line of a narrow window has no room for the keys, so the frame names them. */
static void draw_selection(const struct view *v, struct screen *s, struct area area)
{
    const struct row *row = table_selected(&v->table);
    const struct pair_totals *t = row->item;
    char *text = TEXT_FORMAT("%s", v->table.stale ? "Last known state: " : "");
    if (has_follower(t)) {
        explain_follower(v, t, text);
    } else {
        explain_leader(v->summary, t, text);
    }
    char *keys =
        TEXT_FORMAT("%c move  %c evacuate %d  %c balance", keys_first(INPUT_MOVE),
                    keys_first(INPUT_PICK_LEADER), (int)t->pair.leader, keys_first(INPUT_EDIT));
    struct panel_frame frame = {TEXT_FORMAT("L%s", row->id.name + 1),
                                v->model->is_recorded ? NULL : keys, STYLE_KEY,
                                area.rows >= VIEW_BOXED_ROWS};
    area = panel_draw(s, area, frame);
    int used = 1 + panel_draw_text(s, area, STYLE_NORMAL, TEXT_FORMAT("%s.", text));
    if (area.rows > used + 1 && t->partitions > 0) {
        draw_partitions(
            v, s, (struct area){area.row + used, area.column, area.rows - used, area.columns});
    }
}

static void draw(struct view *v, struct screen *s, struct area area)
{
    if (v->table.shown_count == 0 || area.rows <= HEADING_ROWS) {
        panel_draw_text(s, area, STYLE_DIM, v->problems_only ? "(no problems)" : "(no leaders)");
        return;
    }
    LOCAL_ARENA(arena);
    const struct pair_totals *selected = shown_cell(v, v->table.selected);
    struct grid g = lay_out(&arena, v);
    fit_grid(&g, area);
    v->table.page_rows = g.leaders.visible;
    v->table.moved |= is_problem(selected); /* Another cell may be the worst after each poll. */
    draw_headings(&g, s, area.row);
    int row = area.row + HEADING_ROWS;
    for (int y = 0; y < g.leaders.visible; y++) {
        draw_leader(&g, s, row + y, g.leaders.lines[g.leaders.first + y].broker);
    }
    for (size_t i = 0; i < v->table.shown_count; i++) {
        draw_cell(&g, s, row, i);
    }
    row += g.leaders.visible;
    row += area.row + area.rows - row > EXPLANATION_ROWS + 1;
    if (row < area.row + area.rows) {
        draw_selection(v, s, (struct area){row, 0, area.row + area.rows - row, area.columns});
    }
}

/* Its name is a description, and its number the leader. The row has its pair_totals. */
const struct object_kind object_broker_pair = {};

const struct view_ops view_leaders = {
    .name = "leaders",
    .position = 400,
    .rows = &object_broker_pair,
    .fields = &pair_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_OFFSETS | 1u << MODEL_LOG_DIRS,
    .load = load,
    .has_problem = has_problem,
    .cause_kind = CAUSE_LINK,
    .open = open_cell,
    .handle_key = move_cursor,
    .draw = draw,
    LISTING(.needs = NEEDS_LIVE_BROKERS | NEEDS_PARTITIONS, .shell_parts = 1u << MODEL_QUORUM),
};
