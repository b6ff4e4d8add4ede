/* The links view: a matrix of the links between the nodes, above a table with the broken links
 * first. A matrix that does not fit shows the page that has the selected link. */
#include "console/core/app/output/listing.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/links.h"
#include "console/core/term/panel.h"
#include "console/core/views/view.h"
#include "console/features/brokers/screens.h"

enum { LABEL_CELLS = 8, LINK_CELLS = 9, DETAIL_ROWS = 3 };

static enum style style_of(const struct model_link *link)
{
    return link->is_broken          ? STYLE_CRITICAL
           : link->is_slow          ? STYLE_WARNING
           : link->state == LINK_OK ? STYLE_GOOD
                                    : STYLE_DIM;
}

DEFINE_STYLE(style_state, struct model_link, style_of(it))
DEFINE_ROW_TEST(has_problem, struct model_link, it->is_broken || it->is_slow)

static const struct column columns[] = {
    {FIELD(link, "from"), 4, 0, TEXT_RIGHT, 0},
    {FIELD(link, "to"), 4, 0, TEXT_RIGHT, 0},
    {FIELD(link, "listener"), 10, 0, TEXT_LEFT, 0},
    {FIELD(link, "address"), 14, 48, TEXT_LEFT, 2},
    {FIELD(link, "state"), 7, 0, TEXT_LEFT, 0, style_state},
    {FIELD(link, "round_trip_us"), 10, 0, TEXT_RIGHT, 0},
    {FIELD(link, "clock_offset_ms"), 8, 0, TEXT_RIGHT, 1},
    {FIELD(link, "age_ms"), 4, 0, TEXT_RIGHT, 1},
    {FIELD(link, "error"), 5, 80, TEXT_LEFT, 7},
};

/* Identifies a column of the matrix. The brokers sort before the controllers. */
static int64_t target_of(const struct model_link *link)
{
    return (int64_t)link->is_controller << 32 | (uint32_t)link->to;
}

/* The sorted columns of the matrix. */
struct targets {
    int64_t *items;
    int count;
};

static int find_target(const struct targets *targets, const struct model_link *link)
{
    return BISECT(i, targets->count, targets->items[i] < target_of(link));
}

DEFINE_ORDER(compare_targets, int64_t, COMPARE(*a, *b));
DEFINE_ORDER(compare_links, struct model_link,
             COMPARE(2 * b->is_broken + b->is_slow, 2 * a->is_broken + a->is_slow),
             COMPARE(a->from, b->from), COMPARE(target_of(a), target_of(b)));

static void load(struct view *v)
{
    const struct model *m = v->model;
    size_t count = 0;
    size_t capacity = 1 + ARRAY_SUM(size_t, r, m->link_reports, m->link_report_count,
                                    (size_t)(r->problem_count + r->working_count));
    struct model_link *links = arena_array(&v->arena, capacity, sizeof *links);
    int64_t *all = arena_array(&v->arena, capacity, sizeof *all);
    FOR_EACH(r, m->link_reports, m->link_report_count) {
        for (int i = 0; i < r->problem_count + r->working_count; i++, count++) {
            links[count] = i < r->problem_count ? r->problems[i] : r->working[i - r->problem_count];
            all[count] = target_of(&links[count]);
        }
    }
    ARRAY_SORT(links, count, compare_links);
    FOR_EACH(link, links, count) {
        struct cause_object id = cause_object_of_link(link);
        table_add(&v->table, (struct row){{id.name, id.number}, link, m});
    }
    struct targets targets = {all, 0};
    ARRAY_SORT(all, count, compare_targets);
    FOR_EACH(target, all, count) {
        if (targets.count == 0 || all[targets.count - 1] != *target) {
            all[targets.count++] = *target;
        }
    }
    v->summary = arena_dup(&v->arena, &targets, sizeof targets);
}

static void draw_cell(struct screen *s, int row, int index, enum style style, const char *text)
{
    screen_put(s, row, LABEL_CELLS + index * LINK_CELLS + 1, style,
               text_fit(text, LINK_CELLS - 1, TEXT_RIGHT, TEXT_BUFFER));
}

static const char *brief_text(const struct model_link *link, char out[TEXT_MAX])
{
    if (model_known(link->round_trip_us) && !link->is_slow) {
        return broker_latency_text(link->round_trip_us, out);
    }
    const char *state = links_state_text(link);
    return strlen(state) < LINK_CELLS ? state : link->is_broken ? "cert" : "down";
}

/* Returns the number of rows that it has used. */
static int draw_matrix(const struct view *v, struct screen *s, struct area area,
                       const struct model_link *selected)
{
    const struct model *m = v->model;
    const struct targets *targets = v->summary;
    int height = MAX(MIN(area.rows - 1, m->link_report_count), 1);
    int width = MAX((area.columns - LABEL_CELLS) / LINK_CELLS, 1);
    int top =
        BISECT(i, m->link_report_count, m->link_reports[i].node < selected->from) / height * height;
    int left = find_target(targets, selected) / width * width;
    screen_put(s, area.row, 0, STYLE_DIM, "from\\to");
    if (targets->count > width || m->link_report_count > height) {
        screen_put(s, area.row + height + 1, 0, STYLE_DIM,
                   "more nodes: the matrix follows the selected link");
    }
    for (int x = 0; x < MIN(width, targets->count - left); x++) {
        int64_t target = targets->items[left + x];
        draw_cell(s, area.row, x, STYLE_TITLE,
                  TEXT_FORMAT("%s%d", target >> 32 != 0 ? "ctl " : "", (int)(int32_t)target));
    }
    for (int y = 0; y < MIN(height, m->link_report_count - top); y++) {
        const struct link_report *r = &m->link_reports[top + y];
        int row = area.row + 1 + y;
        screen_put(s, row, 0, STYLE_TITLE, TEXT_NUMBER(r->node));
        screen_put(s, row, LABEL_CELLS + 1, STYLE_DIM, text_or(links_gap_text(r), ""));
        for (int i = 0; i < r->problem_count + r->working_count; i++) {
            const struct model_link *link =
                i < r->problem_count ? &r->problems[i] : &r->working[i - r->problem_count];
            int x = find_target(targets, link) - left;
            if (x >= 0 && x < width) {
                draw_cell(s, row, x,
                          compare_links(link, selected) == 0 ? STYLE_SELECTED : style_of(link),
                          brief_text(link, TEXT_BUFFER));
            }
        }
    }
    return height + 1;
}

static void draw(struct view *v, struct screen *s, struct area area)
{
    const struct row *row = table_selected(&v->table);
    if (row == NULL) {
        panel_draw_text(s, area, STYLE_DIM,
                        "No links to show. A single node and Apache Kafka report none.");
        return;
    }
    const struct model_link *link = row->item;
    int used = 1 + draw_matrix(v, s, (struct area){area.row, 0, area.rows / 2, area.columns}, link);
    area.row += used;
    area.rows = MAX(area.rows - used, 0);
    if (link->is_broken && area.rows > DETAIL_ROWS + 1) {
        area.rows -= DETAIL_ROWS;
        panel_draw_text(
            s, (struct area){area.row + area.rows, 0, DETAIL_ROWS, area.columns}, STYLE_WARNING,
            TEXT_FORMAT("%s; %s", text_or(link->message, ""), link_state_remedy(link->state)));
    }
    table_draw_in(&v->table, s, area, TABLE_TITLES | TABLE_CURSOR | TABLE_TARGETS);
}

const struct view_ops view_links = {
    .name = "links",
    .position = 410,
    .tab = "brokers",
    .fields = &link_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_QUORUM | 1u << MODEL_LINKS,
    .rows_from = MODEL_LINKS,
    .load = load,
    .has_problem = has_problem,
    .cause_kind = CAUSE_LINK,
    .draw = draw,
    /* Follower lag reveals a slow link. */
    LISTING(.shell_parts = 1u << MODEL_OFFSETS),
};
