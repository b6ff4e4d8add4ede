/* The overview's broker, topic, group and event panels. In their tables, a row's owner is
 * the snapshot, and its id.number is the value that fills its meter. */

#include "console/model/snapshot/freshness.h"
#include "console/model/snapshot/groups/group_diagnosis.h"
#include "console/model/snapshot/timeline.h"
#include "console/model/snapshot/totals.h"
#include "console/model/text/summary_fields.h"
#include "console/term/column.h"
#include "console/term/panel.h"
#include "console/ui/views/overview_internal.h"

enum { LIST_GAP_CELLS = 4 };

struct list {
    const char *title;
    const char *note; /* May be "". */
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
        table_add(&t, (struct row){{"", list->largest}, list->ranking->top[i].item, v->model});
    }
    table_end(&t);
    table_draw_in(&t, s, area, titled ? TABLE_PLAIN_TITLES : 0);
    table_free(&t);
}

static void draw_list(const struct view *v, const struct list *list, struct screen *s,
                      struct area area, bool boxed)
{
    char note[TEXT_MAX] = "";
    int lists = MAX(list->side_by_side, 1);
    struct area inside = panel_inside(area, boxed);
    bool titled = boxed && list->columns[0].title[0] != '\0';
    bool complete = model_freshness_of(v->model, list->parts).complete;
    int shown = MIN(list->ranking->count, (inside.rows - titled) * lists);
    if (!complete) {
        text_add(note, "%s", v->table.stale ? "stale" : "incomplete");
    } else if (shown < list->ranking->total) {
        text_add(note, "%d of %s", shown, TEXT_COUNT(list->ranking->total));
    }
    if (complete && list->note[0] != '\0') {
        text_add(note, "%s%s", note[0] != '\0' ? ", " : "", list->note);
    }
    panel_draw(
        s, area,
        (struct panel_frame){list->title, note, complete ? STYLE_DIM : STYLE_WARNING, boxed});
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

static void traffic_value(const struct row *row, struct cell *c)
{
    struct column column = view_column(&view_brokers, "bytes in", 0);
    column_fill(&column, row->owner, row, c);
}

static void labelled_traffic_value(const struct row *row, struct cell *c)
{
    traffic_value(row, c);
    add_label(c, "in", 11);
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
    const struct column titled[] = {
        {"id", 8, 0, TEXT_LEFT, 0, .value = broker_value},
        view_column(&view_brokers, "state", 0),
        view_column(&view_brokers, "rack", 9),
        {"leads", 5, 0, TEXT_RIGHT, 1, .value = leaders_value},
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
        {"leads", 9, 0, TEXT_RIGHT, 2, .value = labelled_leaders_value},
        {"in", 10, 0, TEXT_RIGHT, 1, .value = lists > 1 ? traffic_value : labelled_traffic_value},
        {"", 4, meter_cells, TEXT_LEFT, 4, .value = traffic_meter},
        {"disk", 8, 0, TEXT_RIGHT, 0, .value = labelled_disk_value},
        {"", 5, meter_cells, TEXT_LEFT, 5, .value = disk_meter},
    };
    int64_t most = 0;
    for (int i = 0; i < o->brokers.count; i++) {
        struct cell traffic = {0};
        traffic_value(&(struct row){.item = o->brokers.top[i].item, .owner = v->model}, &traffic);
        most = MAX(most, traffic.number);
    }
    struct list list = {
        "Brokers",           "", &o->brokers, most, 1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS,
        VIEW_COLUMNS(titled)};
    if (!boxed) {
        list.columns = labelled;
        list.column_count = (int)ARRAY_LENGTH(labelled) - (lists > 1 ? 2 : 0); /* The disk goes. */
        list.side_by_side = lists;
    }
    draw_list(v, &list, s, area, boxed);
}

void overview_draw_topics(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    const struct overview *o = v->extra;
    const struct column columns[] = {
        view_column(&view_topics, "topic", 0), view_column(&view_topics, "rec/s", 0),
        view_column(&view_topics, "trend", 3), view_column(&view_topics, "bytes/s", 7),
        view_column(&view_topics, "size", 8),
    };
    struct list list = {boxed ? "Busiest topics" : "Busiest topics, rec/s", "", &o->topics,
                        .parts = 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS, VIEW_COLUMNS(columns)};
    draw_list(v, &list, s, area, boxed);
}

/* The health panel names the transaction that blocks a group. */
static void group_status(const struct row *row, struct cell *c)
{
    struct column column = view_column(&view_groups, "status", 0);
    column_fill(&column, row->owner, row, c);
    char *details = strstr(c->text, " by txn");
    if (details != NULL) {
        *details = '\0';
        c->brief_bytes = 0;
    } else if (starts_with(c->text, "no commit for")) {
        c->brief_bytes = strlen("no commit");
    }
}

void overview_draw_groups(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    const struct overview *o = v->extra;
    const struct column columns[] = {
        view_column(&view_groups, "group", 0),
        view_column(&view_groups, "lag", 0),
        view_column(&view_groups, "trend", 4),
        view_column(&view_groups, "behind", 5),
        {"status", 8, 0, TEXT_LEFT, 2, .value = group_status},
    };
    const char *idle =
        TEXT_FORMAT("%s idle group%s", TEXT_COUNT(o->idle_groups), text_plural(o->idle_groups));
    struct list list = {"Consumer lag", o->idle_groups > 0 ? idle : "", &o->groups,
                        .parts = 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS, VIEW_COLUMNS(columns)};
    draw_list(v, &list, s, area, boxed);
}

DEFINE_ORDER(newest_first, struct overview_ranked,
             COMPARE(((const struct model_event *)b->item)->at_ms,
                     ((const struct model_event *)a->item)->at_ms),
             COMPARE(a->item, b->item));

void overview_draw_events(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    struct overview_ranking events;
    struct column columns[] = {view_column(&view_events, "time", 0),
                               view_column(&view_events, "object", 0),
                               view_column(&view_events, "event", 0)};
    columns[0].title = ""; /* Events need no line of column titles. */
    overview_rank_events(v, overview_chart_span_ms(v), &events);
    events.count = MIN(events.count, panel_inside(area, boxed).rows);
    ARRAY_SORT(events.top, events.count, newest_first);
    draw_list(v, &(struct list){"Recent events", "", &events, VIEW_COLUMNS(columns)}, s, area,
              boxed);
}
