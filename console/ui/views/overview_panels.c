/* The overview's broker, graph, topic, group and event panels. In their tables, a row's owner is
 * the snapshot, and its id.number is the value that fills its meter. */
#include <sys/param.h>

#include "console/model/freshness.h"
#include "console/term/panel.h"
#include "console/ui/views/overview_internal.h"

struct list {
    const char *title;
    const char *if_empty;
    const struct overview_ranking *ranking;
    int total;       /* The number of objects, of which the ranking may hold only some. */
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
    } else if (shown < list->total) {
        text_add(note, "%d of %d", shown, list->total);
    }
    panel_draw(
        s, area,
        (struct panel_frame){list->title, note, complete ? STYLE_DIM : STYLE_WARNING, boxed});
    if (shown <= 0) {
        panel_draw_text(s, inside, STYLE_DIM, complete ? list->if_empty : "");
        return;
    }
    table_init(&t, list->columns, list->column_count);
    t.stale = v->table.stale;
    for (int i = 0; i < shown; i++) {
        table_add(&t, (struct row){{"", list->largest}, list->ranking->top[i].item, v->model});
    }
    table_end(&t);
    table_draw_in(&t, s, inside, titled ? TABLE_PLAIN_TITLES : 0);
    table_free(&t);
}

static void broker_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    text_add(c->text, "broker %d", (int)b->id);
}

static void leaders_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    text_add(c->text, "leads %4lld", (long long)b->leaders);
    c->style = model_broker_responds(row->owner, b->id) ? STYLE_NORMAL : STYLE_DIM;
}

static void leaders_meter(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    cell_meter(c, b->leaders, row->id.number);
    c->style = model_broker_responds(row->owner, b->id) ? STYLE_NORMAL : STYLE_DIM;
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
        text_add(c->text, "disk %3d%%", (int)c->number);
    } else {
        text_add(c->text, "disk    %s", glyph(GLYPH_MISSING));
        c->style = STYLE_DIM;
    }
}

void overview_draw_brokers(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    const struct overview *o = v->extra;
    int meter_cells = MAX((area.columns - 140) / 3, 11);
    const struct column columns[] = {
        {"id", 8, 0, TEXT_LEFT, 0, broker_value},
        view_column(&view_brokers, "state", 0),
        view_column(&view_brokers, "address", 9),
        view_column(&view_brokers, "rack", 8),
        {"partitions", 10, 0, TEXT_RIGHT, 0, leaders_value},
        {"", 5, meter_cells, TEXT_LEFT, 0, leaders_meter},
        {"used", 9, 0, TEXT_RIGHT, 0, disk_value},
        {"", 5, meter_cells, TEXT_LEFT, 0, disk_meter},
        view_column(&view_brokers, "size", 5),
        /* The last two columns cannot be understood without their titles. */
        view_column(&view_brokers, "replicas", 7),
        view_column(&view_brokers, "restart?", 6),
    };
    int64_t most = 0;
    for (int i = 0; i < v->model->broker_count; i++) {
        most = MAX(most, v->model->brokers[i].leaders);
    }
    struct list list = {"Brokers",   "No brokers",
                        &o->brokers, v->model->broker_count,
                        most,        1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS,
                        columns,     (int)(sizeof columns / sizeof *columns) - (boxed ? 0 : 2)};
    draw_list(v, &list, s, area, boxed);
}

static void draw_rate(const struct view *v, struct screen *s, struct area area, bool boxed,
                      bool bytes)
{
    const struct overview *o = v->extra;
    const struct model *m = v->model;
    struct cell now = {0};
    struct graph graph =
        bytes ? (struct graph){m->spark_bytes, m->spark_count, 1024, text_size, STYLE_SECOND_GRAPH}
              : (struct graph){m->spark, m->spark_count, 1000, text_rate, STYLE_METER};
    (bytes ? view_byte_rate : view_record_rate)(&now, o->throughput);
    bool current = m->unreachable_ms == 0 && model_known(now.number);
    struct panel_frame frame = {bytes ? "Bytes/s" : "Records/s", current ? now.text : "unknown",
                                current && o->throughput.complete ? STYLE_TITLE : STYLE_WARNING,
                                boxed};
    graph.style = current ? graph.style : STYLE_BORDER;
    panel_draw_graph(s, panel_draw(s, area, frame), &graph);
}

void overview_draw_record_rate(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    draw_rate(v, s, area, boxed, false);
}

void overview_draw_byte_rate(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    draw_rate(v, s, area, boxed, true);
}

static void topic_meter(const struct row *row, struct cell *c)
{
    cell_meter(c, model_topic_throughput(row->item).rate_milli, row->id.number);
}

void overview_draw_topics(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    const struct overview *o = v->extra;
    const struct column columns[] = {
        view_column(&view_topics, "topic", 0),
        view_column(&view_topics, "rec/s", 0),
        {"", 5, MAX(area.columns - 56, 14), TEXT_LEFT, 0, topic_meter},
        view_column(&view_topics, "bytes/s", 5),
        view_column(&view_topics, "size", 6),
    };
    struct list list = {boxed ? "Busiest topics" : "Busiest topics, rec/s",
                        "No topics",
                        &o->topics,
                        v->model->topic_count,
                        o->topics.top[0].score,
                        1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS,
                        columns,
                        sizeof columns / sizeof *columns};
    draw_list(v, &list, s, area, boxed);
}

static void group_meter(const struct row *row, struct cell *c)
{
    const struct model_group *g = row->item;
    cell_meter(c, model_group_lag(g), row->id.number);
    c->style = model_sample_is_stale(row->owner, g->offsets_read_ms) ? STYLE_DIM
               : g->progress > MODEL_KEEPS_UP ? view_progress_style(g->progress)
                                              : STYLE_NORMAL;
}

void overview_draw_groups(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    const struct overview *o = v->extra;
    const struct column columns[] = {
        view_column(&view_groups, "group", 0),
        view_column(&view_groups, "lag", 0),
        {"", 4, MAX(area.columns - 50, 14), TEXT_LEFT, 2, group_meter},
        view_column(&view_groups, "behind", 5),
        view_column(&view_groups, "status", 1),
    };
    struct list list = {"Consumer lag",
                        "No groups",
                        &o->groups,
                        v->model->group_count,
                        o->groups.top[0].score,
                        1u << MODEL_GROUPS | 1u << MODEL_MEMBERS,
                        columns,
                        sizeof columns / sizeof *columns};
    draw_list(v, &list, s, area, boxed);
}

void overview_draw_events(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    struct overview_ranking newest = {.count = MIN(v->model->event_count, OVERVIEW_MAX_RANKED)};
    struct column columns[] = {view_column(&view_events, "time", 0),
                               view_column(&view_events, "object", 0),
                               view_column(&view_events, "what", 0)};
    columns[0].title = ""; /* Events need no line of column titles. */
    for (int i = 0; i < newest.count; i++) {
        newest.top[i].item = &v->model->events[i];
    }
    struct list list = {"Recent events",
                        "No changes seen since the console started",
                        &newest,
                        v->model->event_count,
                        0,
                        0,
                        columns,
                        sizeof columns / sizeof *columns};
    draw_list(v, &list, s, area, boxed);
}
