/* The overview's broker, graph, topic, group and event panels. In their tables, a row's owner is
 * the snapshot, and its id.number is the value that fills its meter. */

#include "console/model/snapshot/freshness.h"
#include "console/model/snapshot/throughput.h"
#include "console/model/snapshot/timeline.h"
#include "console/model/snapshot/group_diagnosis.h"
#include "console/model/snapshot/totals.h"
#include "console/model/text/summary_fields.h"
#include "console/term/column.h"
#include "console/term/panel.h"
#include "console/ui/views/overview_internal.h"

struct list {
    const char *title;
    const char *if_empty;
    const struct overview_ranking *ranking;
    int64_t largest; /* The value that fills a meter. */
    unsigned parts;  /* The categories of data that the list depends on. */
    const struct column *columns;
    int column_count;
};

static void draw_list(const struct view *v, const struct list *list, struct screen *s,
                      struct area area, bool boxed)
{
    char note[TEXT_MAX] = "";
    struct table t;
    struct area inside = panel_inside(area, boxed);
    bool titled = boxed && list->columns[0].title[0] != '\0';
    bool complete = model_freshness_of(v->model, list->parts).complete;
    int shown = MIN(list->ranking->count, inside.rows - titled);
    if (!complete) {
        text_add(note, "%s", v->table.stale ? "stale" : "incomplete");
    } else if (shown < list->ranking->total) {
        text_add(note, "%d of %s", shown, TEXT_COUNT(list->ranking->total));
    }
    panel_draw(
        s, area,
        (struct panel_frame){list->title, note, complete ? STYLE_DIM : STYLE_WARNING, boxed});
    if (shown <= 0) {
        panel_draw_text(s, inside, STYLE_DIM, complete ? list->if_empty : "");
        return;
    }
    table_init(&t, list->columns, list->column_count);
    t.model = v->model;
    t.stale = v->table.stale;
    /* Rows that do not fit still tell the table which prefix the names share. */
    for (int i = 0; i < list->ranking->count; i++) {
        table_add(&t, (struct row){{"", list->largest}, list->ranking->top[i].item, v->model});
    }
    table_end(&t);
    table_draw_in(&t, s, inside, titled ? TABLE_PLAIN_TITLES : 0);
    table_free(&t);
}

DEFINE_CELL(broker_value, struct model_broker, text_add(c->text, "broker %d", (int)it->id))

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

void overview_draw_brokers(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    const struct overview *o = v->extra;
    int meter_cells = MAX((area.columns - 90) / 3, 8);
    const struct column titled[] = {
        {"id", 8, 0, TEXT_LEFT, 0, .value = broker_value},
        view_column(&view_brokers, "state", 0),
        view_column(&view_brokers, "rack", 9),
        {"leads", 5, 0, TEXT_RIGHT, 1, .value = leaders_value},
        view_column(&view_brokers, "bytes in", 0),
        {"", 5, meter_cells, TEXT_LEFT, 4, .value = traffic_meter},
        view_column(&view_brokers, "bytes out", 3),
        view_column(&view_brokers, "response", 2),
        {"disk", 4, 0, TEXT_RIGHT, 0, .value = disk_value},
        {"", 5, meter_cells, TEXT_LEFT, 5, .value = disk_meter},
        view_column(&view_brokers, "restart?", 8),
    };
    const struct column labelled[] = {
        {"id", 8, 0, TEXT_LEFT, 0, .value = broker_value},
        {FIELD(broker, "state"), 9, 0, TEXT_LEFT, 0, view_column(&view_brokers, "state", 0).value},
        {"leads", 9, 0, TEXT_RIGHT, 2, .value = labelled_leaders_value},
        {"in", 9, 0, TEXT_RIGHT, 1, .value = labelled_traffic_value},
        {"", 5, meter_cells, TEXT_LEFT, 4, .value = traffic_meter},
        {"disk", 8, 0, TEXT_RIGHT, 0, .value = labelled_disk_value},
        {"", 5, meter_cells, TEXT_LEFT, 5, .value = disk_meter},
    };
    int64_t most = 0;
    for (int i = 0; i < o->brokers.count; i++) {
        struct cell traffic = {0};
        traffic_value(&(struct row){.item = o->brokers.top[i].item, .owner = v->model}, &traffic);
        most = MAX(most, traffic.number);
    }
    struct list list = {"Brokers",
                        "No brokers",
                        &o->brokers,
                        most,
                        1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS,
                        VIEW_COLUMNS(titled)};
    if (!boxed) {
        list.columns = labelled;
        list.column_count = sizeof labelled / sizeof *labelled;
    }
    draw_list(v, &list, s, area, boxed);
}

static void draw_rate(const struct view *v, struct screen *s, struct area area, bool boxed,
                      bool bytes)
{
    enum { LONG_TITLE_COLUMNS = 54 };
    const struct overview *o = v->extra;
    const struct model *m = v->model;
    struct cell now = {0};
    struct graph graph = {.values = bytes ? m->spark_bytes : m->spark,
                          .times_ms = m->spark_ms,
                          .count = m->spark_count,
                          .now_ms = model_now_ms(m),
                          .unit = bytes ? 1024 : 1000,
                          .format = bytes ? text_size : text_rate,
                          .style = bytes ? STYLE_SECOND_GRAPH : STYLE_METER};
    cell_value(&now, bytes ? UNIT_BYTE_RATE : UNIT_RECORD_RATE,
               bytes ? o->throughput.bytes_in : o->throughput.rate_milli);
    cell_group_digits(&now);
    bool current = m->unreachable_ms == 0 && model_known(now.number);
    /* The list of the busiest topics omits the internal ones, so it does not add up to this rate.
     */
    char *title = TEXT_FORMAT("%s, %s", bytes ? "Bytes/s" : "Records/s",
                              area.columns >= LONG_TITLE_COLUMNS ? "including internal topics"
                                                                 : "all topics");
    struct panel_frame frame = {title, current ? now.text : "unknown",
                                current && !now.is_lower_bound ? STYLE_EMPHASIS : STYLE_WARNING,
                                boxed};
    if (text_cells(title) > panel_title_cells(area, frame)) {
        title[strcspn(title, ",")] = '\0';
    }
    graph.style = current ? graph.style : STYLE_BORDER;
    struct area inside = panel_draw(s, area, frame);
    inside.rows += boxed; /* The bottom border serves as the time axis. */
    panel_draw_graph(s, inside, &graph);
}

void overview_draw_record_rate(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    draw_rate(v, s, area, boxed, false);
}

void overview_draw_byte_rate(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    draw_rate(v, s, area, boxed, true);
}

DEFINE_CELL(topic_meter, void,
            cell_meter(c, model_topic_throughput(it).rate_milli.number, row->id.number))

void overview_draw_topics(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    const struct overview *o = v->extra;
    const struct column columns[] = {
        view_column(&view_topics, "topic", 0),
        view_column(&view_topics, "rec/s", 0),
        {"", 5, MAX(area.columns - 56, 14), TEXT_LEFT, 0, .value = topic_meter},
        view_column(&view_topics, "bytes/s", 7),
        view_column(&view_topics, "size", 8),
    };
    struct list list = {boxed ? "Busiest topics" : "Busiest topics, rec/s",
                        "No topics",
                        &o->topics,
                        o->topics.top[0].score,
                        1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS,
                        VIEW_COLUMNS(columns)};
    draw_list(v, &list, s, area, boxed);
}

static void group_meter(const struct row *row, struct cell *c)
{
    const struct model_group *g = row->item;
    cell_meter(c, model_group_lag(g), row->id.number);
    c->style = model_sample_is_stale(row->owner, g->offsets_read_ms) ? STYLE_DIM
               : group_diagnosis_is_problem(g)                       ? STYLE_NOTICE
                                                                     : STYLE_NORMAL;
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
        {"", 4, MAX(area.columns - 50, 14), TEXT_LEFT, 6, .value = group_meter},
        view_column(&view_groups, "behind", 5),
        {"status", 8, 0, TEXT_LEFT, 2, .value = group_status},
    };
    int64_t largest = 0;
    FOR_EACH(ranked, o->groups.top, o->groups.count) {
        const struct model_group *g = ranked->item;
        largest = g->muted ? largest : MAX(largest, totals_group_lag(g).number);
    }
    struct list list = {"Consumer lag",
                        v->model->group_count > 0 ? "No active groups" : "No groups",
                        &o->groups,
                        largest,
                        1u << MODEL_GROUPS | 1u << MODEL_MEMBERS,
                        VIEW_COLUMNS(columns)};
    draw_list(v, &list, s, area, boxed);
}

void overview_draw_events(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    int total = v->model->event_count + timeline_of(v->model)->incident_count;
    struct overview_ranking newest = {.count = MIN(total, OVERVIEW_MAX_RANKED), .total = total};
    struct timeline_cursor cursor = {0};
    struct column columns[] = {view_column(&view_events, "time", 0),
                               view_column(&view_events, "object", 0),
                               view_column(&view_events, "event", 0)};
    columns[0].title = ""; /* Events need no line of column titles. */
    for (int i = 0; i < newest.count; i++) {
        newest.top[i].item = timeline_next(v->model, &cursor);
    }
    struct list list = {"Recent events", "No changes seen since the console started", &newest,
                        VIEW_COLUMNS(columns)};
    draw_list(v, &list, s, area, boxed);
}
