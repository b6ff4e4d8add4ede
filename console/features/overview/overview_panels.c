/* The overview's broker and event panels. In their tables, a row's owner is the snapshot, and its
 * id.number is the value that fills its meter or, for an event, the number of similar ones. */

#include "console/core/health/broker_slowness.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/snapshot/totals.h"
#include "console/core/term/column.h"
#include "console/core/term/panel.h"
#include "console/core/text/summary_fields.h"
#include "console/features/brokers/brokers.h"
#include "console/features/overview/overview_internal.h"
#include "console/features/overview/screens.h"

enum { LIST_GAP_CELLS = 4 };

struct list {
    const char *title;
    const struct overview_ranking *ranking;
    int64_t largest; /* The value that fills a meter. */
    unsigned parts;  /* The categories of data that the list depends on. */
    const struct column *columns;
    int column_count;
    int side_by_side; /* The number of tables that share the rows, if there are several. */
};

static void draw_rows(const struct view *v, const struct list *list, int first, struct screen *s,
                      struct area area, bool titled)
{
    struct table t;
    table_init(&t, list->columns, list->column_count);
    t.model = v->model;
    t.stale = v->table.stale;
    /* Rows that do not fit still tell the table which prefix the names share. */
    for (int i = first; i < list->ranking->count; i++) {
        const struct overview_ranked *ranked = &list->ranking->top[i];
        table_add(&t, (struct row){
                          {"", MAX(list->largest, ranked->similar_count)}, ranked->item, v->model});
    }
    table_end(&t);
    table_draw_in(&t, s, area, titled ? TABLE_PLAIN_TITLES : 0);
    table_free(&t);
}

void overview_draw_frame(const struct view *v, struct screen *s, struct area area,
                         struct panel_frame frame, unsigned parts)
{
    if (!model_freshness_of(v->model, parts).complete) {
        frame.note = v->table.stale ? "stale" : "incomplete";
        frame.note_style = STYLE_WARNING;
    }
    panel_draw(s, area, frame);
}

static void draw_list(const struct view *v, const struct list *list, struct screen *s,
                      struct area area, bool boxed)
{
    char note[TEXT_MAX] = "";
    int lists = MAX(list->side_by_side, 1);
    struct area inside = panel_inside(area, boxed);
    bool titled = boxed && list->columns[0].title[0] != '\0';
    int shown = MIN(list->ranking->count, (inside.rows - titled) * lists);
    if (shown < list->ranking->total) {
        text_add(note, "%d of %s", shown, TEXT_COUNT(list->ranking->total));
    }
    overview_draw_frame(v, s, area, (struct panel_frame){list->title, note, STYLE_DIM, boxed},
                        list->parts);
    int rows = (shown + lists - 1) / lists;
    inside.columns = (inside.columns - (lists - 1) * LIST_GAP_CELLS) / lists;
    inside.rows = rows + titled;
    for (int first = 0; first < shown; first += rows) {
        draw_rows(v, list, first, s, inside, titled);
        inside.column += inside.columns + LIST_GAP_CELLS;
    }
}

DEFINE_CELL(broker_value, struct model_broker, text_add(c->text, "broker %d", (int)it->id))
DEFINE_CELL(id_value, struct model_broker, cell_id(c, it->id))

static void add_label(struct cell *c, const char *label, int cells)
{
    char value[TEXT_MAX];
    cell_group_digits(c);
    text_fit(c->text, MAX(cells, text_cells(c->text)), TEXT_RIGHT, value);
    c->numeric = false;
    text_format(c->text, "%s %s", label, value);
}

static void leaders_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    cell_number(c, b->leaders);
    c->style = model_broker_responds(row->owner, b->id) ? STYLE_NORMAL : STYLE_DIM;
}

static void labelled_leaders_value(const struct row *row, struct cell *c)
{
    leaders_value(row, c);
    add_label(c, "leads", 3);
}

/* Shows how far the broker is behind the leaders that it follows, as the leader map does. */
static void follower_lag_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    const struct pair_totals *t = &((const struct overview_broker *)b)->as_follower;
    if (b->out_of_sync > 0) {
        CELL_ADD(c, STYLE_WARNING, "%s out", TEXT_COUNT(b->out_of_sync));
        c->brief_bytes = strlen(c->text);
        text_add(c->text, " of sync");
    } else if (t->lag_ms.number >= SLOW_FOLLOWER_MS) {
        CELL_ADD(c, t->slow > 0 ? STYLE_WARNING : STYLE_NORMAL, "%s", TEXT_AGE(t->lag_ms.number));
    } else if (t->slow > 0) {
        cell_styled(c, STYLE_WARNING, "slow");
    } else {
        bool is_known = value_is_complete(t->lag_ms) && model_broker_responds(row->owner, b->id);
        cell_text(c, is_known ? "0" : t->lag_records.number > 0 ? "behind" : NULL);
    }
}

static void labelled_follower_lag_value(const struct row *row, struct cell *c)
{
    follower_lag_value(row, c);
    if (((const struct model_broker *)row->item)->out_of_sync == 0) {
        add_label(c, "lag", 1);
    }
}

static void traffic_value(const struct row *row, struct cell *c)
{
    struct column column = view_column(&view_brokers, "bytes in", 0);
    column_fill(&column, row->owner, row, c);
}

static void labelled_traffic_value(const struct row *row, struct cell *c)
{
    traffic_value(row, c);
    add_label(c, "in", 10);
}

static void traffic_meter(const struct row *row, struct cell *c)
{
    struct cell traffic = {0};
    traffic_value(row, &traffic);
    cell_meter(c, traffic.number, row->id.number);
}

/* Shows the fullest log directory, because one full directory is enough to stop writes. */
static void disk_meter(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    cell_meter(c, MODEL_UNKNOWN, 100);
    for (int i = 0; i < b->dir_count && model_broker_responds(row->owner, b->id); i++) {
        c->number = MAX(c->number, model_dir_used_percent(&b->dirs[i]));
        c->style =
            model_reason_of_dir(MODEL_REASON_DIR_FULL, &b->dirs[i]) ? STYLE_CRITICAL : c->style;
    }
}

static void disk_value(const struct row *row, struct cell *c)
{
    disk_meter(row, c);
    c->meter_total = 0;
    if (model_known(c->number)) {
        text_add(c->text, "%d%%", (int)c->number);
    } else {
        CELL_ADD(c, STYLE_DIM, "%s", glyph(GLYPH_MISSING));
    }
}

static void labelled_disk_value(const struct row *row, struct cell *c)
{
    disk_value(row, c);
    add_label(c, "disk", 4);
}

int overview_broker_lists(const struct overview *o, struct area area, bool boxed)
{
    enum { FEW_BROKERS = 3, LIST_CELLS = 40 };
    return !boxed && o->brokers.count > FEW_BROKERS && area.columns >= 2 * LIST_CELLS ? 2 : 1;
}

void overview_draw_brokers(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    const struct overview *o = v->extra;
    int meter_cells = MAX((area.columns - 90) / 3, 8);
    int lists = overview_broker_lists(o, area, boxed);
    struct column rack = view_column(&view_brokers, "rack", 9);
    if (ARRAY_ALL(b, v->model->brokers, v->model->broker_count, b->rack == NULL)) {
        rack.use = COLUMN_ON_REQUEST;
    }
    const struct column titled[] = {
        {"id", 8, 0, TEXT_LEFT, 0, .value = broker_value},
        view_column(&view_brokers, "state", 0),
        rack,
        {"leads", 5, 0, TEXT_RIGHT, 1, .value = leaders_value},
        {"follower lag", 12, 0, TEXT_RIGHT, 1, .value = follower_lag_value},
        view_column(&view_brokers, "bytes in", 0),
        {"", 5, meter_cells, TEXT_LEFT, 4, .value = traffic_meter},
        view_column(&view_brokers, "trend", 6),
        view_column(&view_brokers, "bytes out", 3),
        view_column(&view_brokers, "response", 2),
        {"disk", 4, 0, TEXT_RIGHT, 0, .value = disk_value},
        {"", 5, meter_cells, TEXT_LEFT, 5, .value = disk_meter},
    };
    const struct column labelled[] = {
        {"id", 1, 0, TEXT_LEFT, 0, .value = lists > 1 ? id_value : broker_value},
        {FIELD_AS("", broker, "state"), 4, 0, TEXT_LEFT, 0,
         view_column(&view_brokers, "state", 0).value},
        {"leads", 9, 0, TEXT_RIGHT, 1, .value = labelled_leaders_value},
        {"lag", 5, 0, TEXT_LEFT, 1, .value = labelled_follower_lag_value},
        {"in", 10, 0, TEXT_RIGHT, 4, .value = lists > 1 ? traffic_value : labelled_traffic_value},
        {"", 4, meter_cells, TEXT_LEFT, 5, .value = traffic_meter},
        {"disk", 8, 0, TEXT_RIGHT, 0, .value = labelled_disk_value},
        {"", 5, meter_cells, TEXT_LEFT, 6, .value = disk_meter},
    };
    int64_t most = 0;
    for (int i = 0; i < o->brokers.count; i++) {
        struct cell traffic = {0};
        traffic_value(&(struct row){.item = o->brokers.top[i].item, .owner = v->model}, &traffic);
        most = MAX(most, traffic.number);
    }
    struct list list = {"Brokers", &o->brokers, most, 1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS,
                        VIEW_COLUMNS(titled)};
    if (!boxed) {
        list.columns = labelled;
        list.column_count = (int)ARRAY_LENGTH(labelled) - (lists > 1 ? 2 : 0); /* The disk goes. */
        list.side_by_side = lists;
    }
    draw_list(v, &list, s, area, boxed);
}

DEFINE_ORDER(newest_first, struct overview_ranked,
             COMPARE(((const struct model_event *)b->item)->at_ms,
                     ((const struct model_event *)a->item)->at_ms),
             COMPARE(a->item, b->item));

DEFINE_CELL(similar_value, struct model_event,
            if (row->id.number > 0)
                CELL_ADD(c, STYLE_DIM, "+%s similar", TEXT_COUNT(row->id.number)))

void overview_draw_events(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    struct overview_ranking events = ((const struct overview *)v->extra)->events;
    struct column columns[] = {view_column(&view_events, "time", 0),
                               view_column(&view_events, "object", 0),
                               view_column(&view_events, "event", 0),
                               {"", 0, 0, TEXT_RIGHT, 0, similar_value, .is_graph = true}};
    columns[0].title = ""; /* Events need no line of column titles. */
    events.count = MIN(events.count, panel_inside(area, boxed).rows);
    ARRAY_SORT(events.top, events.count, newest_first);
    if (events.count == 0) {
        panel_draw_text(s,
                        panel_draw(s, area, (struct panel_frame){"Recent events", .boxed = boxed}),
                        STYLE_DIM, "Nothing has changed recently. Press 7 for the earlier events.");
        return;
    }
    draw_list(v, &(struct list){"Recent events", &events, VIEW_COLUMNS(columns)}, s, area, boxed);
}
