/* The overview's panel of data flows: the busiest topics, with their writers on the left and their
 * readers on the right. A topic with unusual traffic comes first, however quiet it is.
 *
 *   storefront     110/s ┬▶ page-views ─▶ recommendations  ~48s
 *   price-crawler   80/s ┘
 *
 * A topic takes as many lines as it has writers or readers. In the panel's table, a row's owner is
 * the snapshot, and its id.number is the rate that fills its meter. */
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/snapshot/topic_usage.h"
#include "console/core/snapshot/totals.h"
#include "console/core/term/panel.h"
#include "console/features/groups/groups.h"
#include "console/features/overview/overview_internal.h"
#include "console/features/topics/topics.h"
#include "console/features/traffic/traffic.h"

enum {
    MAX_FLOW_LINES = 4,   /* Of one topic. Its page lists all writers and readers. */
    USUAL_FLOW_LINES = 2, /* A topic gets more only after all topics have got these. */
    MAX_LINES = OVERVIEW_MAX_RANKED * (MAX_FLOW_LINES + 1)
};

/* A writer or a reader. The clients that share a client id are one application. */
struct endpoint {
    const char *name;
    int64_t rate_milli;
    struct topic_progress progress; /* Its group is NULL for a client. */
    int64_t backlog_ms;
};

struct endpoints {
    struct endpoint *items; /* In the view's arena. */
    int count;
};

struct overview_flow {
    const struct model_topic *topic;
    int64_t rate_milli;
    struct endpoints writers; /* The busiest first. */
    struct endpoints readers; /* The one that is furthest behind first. */
    bool has_furthest_reader; /* No reader of any topic is further behind than its first. */
};

DEFINE_ORDER(by_name, struct endpoint, strcmp(a->name, b->name));
DEFINE_ORDER(by_rate, struct endpoint, COMPARE(b->rate_milli, a->rate_milli), by_name(a, b));

/* Returns how far a reader is behind, in ms. A reader that keeps up counts as 0, because its lag
 * rises and falls with every commit, and the order of the lines would change with it. */
static int64_t backlog_ms(const struct topic_progress *p)
{
    bool has_backlog = !p->keeps_up || p->group->backlog > 0;
    return has_backlog && p->lag.number > 0 ? MAX(p->lag_ms, 1) : 0;
}

DEFINE_ORDER(by_backlog, struct endpoint, COMPARE(b->backlog_ms, a->backlog_ms), by_name(a, b));

static bool is_live(const struct model_group *g)
{
    return !group_is_idle(g) && !g->muted && group_diagnosis_of(g)->cause != GROUP_CAUSE_MIRRORED;
}

/* Returns the client's rate in the topic, or MODEL_NONE if it has not used the topic lately. A job
 * that writes every few seconds thus keeps its line in between, with a rate of 0. */
static int64_t find_rate_milli(const struct model *m, const struct model_client *c,
                               const char *topic, enum client_measure measure)
{
    enum { RECENT_MS = 60000 };
    bool writes = measure == CLIENT_RECORDS_IN;
    /* A console that samples keys is no reader, but one that copies a topic is a writer. */
    bool is_listed = c->kind == CLIENT_APPLICATION || (writes && c->kind == CLIENT_CONSOLE);
    int64_t sum = MODEL_NONE;
    FOR_EACH(p, c->partitions, is_listed ? c->partition_count : 0) {
        bool is_recent =
            (writes ? p->has_written : p->has_read) && model_now_ms(m) - p->active_ms < RECENT_MS;
        if ((p->rates.milli[measure] > 0 || is_recent) && str_equal(p->topic, topic)) {
            sum = model_sum(MAX(sum, 0), MAX(p->rates.milli[measure], 0));
        }
    }
    return sum;
}

static struct endpoints find_clients(struct view *v, const char *topic, enum client_measure measure)
{
    const struct model_clients *clients = clients_of(v->model);
    AUTO_FREE struct endpoint *all = mem_array((size_t)clients->count + 1, sizeof *all);
    int count = 0;
    FOR_EACH(c, clients->items, clients->count) {
        int64_t rate_milli = find_rate_milli(v->model, c, topic, measure);
        if (rate_milli != MODEL_NONE) {
            all[count++] =
                (struct endpoint){arena_strdup(&v->arena, client_label(c->client_id, TEXT_BUFFER)),
                                  .rate_milli = rate_milli};
        }
    }
    ARRAY_SORT(all, count, by_name);
    struct endpoints merged = {.items = arena_array(&v->arena, (size_t)count + 1, sizeof *all)};
    FOR_EACH(e, all, count) {
        merged.count += e == all || by_name(e, e - 1) != 0;
        struct endpoint *application = &merged.items[merged.count - 1];
        application->name = e->name;
        application->rate_milli = model_sum(application->rate_milli, e->rate_milli);
    }
    ARRAY_SORT(merged.items, merged.count, by_rate);
    return merged;
}

/* A writer that has stopped keeps its line for as long as that is unusual. */
static struct endpoints find_writers(struct view *v, const struct model_topic *t)
{
    struct endpoints writers = find_clients(v, t->name, CLIENT_RECORDS_IN);
    const struct unusual_traffic *traffic = traffic_of(t);
    if (writers.count == 0 && traffic != NULL && traffic->client_id != NULL) {
        writers.items[writers.count++] = (struct endpoint){
            .name = arena_strdup(&v->arena, client_label(traffic->client_id, TEXT_BUFFER))};
    }
    return writers;
}

/* Without a group, the topic may still have readers that assign its partitions themselves. */
static struct endpoints find_readers(struct view *v, const char *topic)
{
    AUTO_FREE struct endpoint *all = NULL;
    size_t count = 0;
    size_t capacity = 0;
    FOR_EACH(g, v->model->groups, v->model->group_count) {
        if (!is_live(g)) {
            continue;
        }
        struct topic_progress p = topic_usage_of_group(v->model, g, topic);
        if (p.partition_count > 0 && !p.is_unsubscribed) {
            *MEM_PUSH(all, count, capacity) =
                (struct endpoint){g->group, p.rate_milli, p, backlog_ms(&p)};
        }
    }
    if (count == 0) {
        return find_clients(v, topic, CLIENT_RECORDS_OUT);
    }
    ARRAY_SORT(all, count, by_backlog);
    return (struct endpoints){arena_dup(&v->arena, all, count * sizeof *all), (int)count};
}

/* Returns the topic in which the group is furthest behind, or NULL. */
static const struct model_topic *find_worst_topic(const struct model *m,
                                                  const struct model_group *g)
{
    const struct model_offset *worst = NULL;
    bool has_backlog = g->backlog > 0;
    FOR_EACH(o, g->offsets, g->offset_count) {
        if (!o->is_unsubscribed &&
            (worst == NULL || (has_backlog ? o->lag_ms > worst->lag_ms
                                           : o->write_milli > 0 && worst->write_milli <= 0))) {
            worst = o;
        }
    }
    return worst == NULL ? NULL : model_find_topic(m, worst->topic);
}

/* Ranks the topics that are written, and one topic of every live group, which may be working off a
 * backlog in a quiet topic. Returns the topic of the group that is furthest behind, or NULL. */
static const struct model_topic *rank_topics(const struct model *m, struct overview_ranking *out)
{
    AUTO_FREE bool *is_read = mem_array((size_t)m->topic_count + 1, sizeof *is_read);
    const struct model_topic *furthest = NULL;
    int64_t furthest_ms = 0;
    FOR_EACH(g, m->groups, m->group_count) {
        const struct model_topic *t = is_live(g) ? find_worst_topic(m, g) : NULL;
        if (t != NULL) {
            struct topic_progress p = topic_usage_of_group(m, g, t->name);
            is_read[t - m->topics] = true;
            furthest = backlog_ms(&p) > furthest_ms ? t : furthest;
            furthest_ms = MAX(furthest_ms, backlog_ms(&p));
        }
    }
    FOR_EACH(t, m->topics, m->topic_count) {
        int64_t rate_milli = t->is_idle ? 0 : model_topic_throughput(t).rate_milli.number;
        /* A topic that is written in bursts keeps its line in between. */
        bool is_active =
            rate_milli > 0 || is_read[t - m->topics] || sparkline_is_active(&t->recent_rates);
        if (t == furthest || traffic_of(t) != NULL) {
            overview_rank(out, t, t == furthest ? INT64_MAX : INT64_MAX - 1);
        } else if (is_active && !t->internal) {
            overview_rank(out, t, MAX(rate_milli, 0));
        }
    }
    return furthest;
}

/* The filter searches this text, and an export has it. */
static void describe_flow(const struct overview_flow *f, char out[TEXT_MAX])
{
    text_add(out, "topic %s", f->topic->name);
    FOR_EACH(e, f->writers.items, MIN(f->writers.count, MAX_FLOW_LINES)) {
        text_add(out, "%s %s", e == f->writers.items ? ", written by" : ",", e->name);
    }
    FOR_EACH(e, f->readers.items, MIN(f->readers.count, MAX_FLOW_LINES)) {
        text_add(out, "%s %s", e == f->readers.items ? ", read by" : ",", e->name);
    }
}

DEFINE_RANK(rank_flow, struct overview_flow, traffic_of(it->topic) != NULL, MAX(it->rate_milli, 0))

void overview_load_flows(struct view *v, struct overview *o)
{
    struct overview_ranking topics = {0};
    struct row rows[OVERVIEW_MAX_RANKED];
    size_t order[OVERVIEW_MAX_RANKED];
    const struct model_topic *furthest = rank_topics(v->model, &topics);
    struct overview_flow *flows = arena_array(&v->arena, (size_t)topics.count + 1, sizeof *flows);
    for (int i = 0; i < topics.count; i++) {
        const struct model_topic *t = topics.top[i].item;
        flows[i] = (struct overview_flow){t, model_topic_throughput(t).rate_milli.number,
                                          find_writers(v, t),
                                          find_readers(v, t->name), t == furthest};
        rows[i] = (struct row){{t->name, 0}, &flows[i], v->model};
    }
    row_order_sort(v->pane_order, rows, (size_t)topics.count, rank_flow, v->model->taken_ms, order);
    o->flow_topic_count = topics.total;
    for (int i = 0; i < topics.count; i++) {
        struct overview_line *l = arena_alloc(&v->arena, sizeof *l);
        l->flow = &flows[order[i]];
        l->topic = l->flow->topic->name;
        l->opens = view_named("partition");
        describe_flow(l->flow, l->cause.what);
        table_add(&v->table, (struct row){{l->topic, OVERVIEW_FLOW_ROW}, l, v->model});
    }
}

/* One line of the panel. */
struct line {
    const struct overview_flow *flow; /* NULL for the blank line between two topics. */
    int index;                        /* Among the lines of its topic, */
    int count;                        /* of which there are so many. */
    bool is_selected;
};

/* Returns the writer or reader that the line shows, or NULL. */
static const struct endpoint *endpoint_of(const struct line *l, bool writes)
{
    const struct endpoints *all = l->flow == NULL ? NULL
                                  : writes        ? &l->flow->writers
                                                  : &l->flow->readers;
    return all != NULL && l->index < all->count ? &all->items[l->index] : NULL;
}

/* Returns the number of writers or readers after a topic's last line, for which it had no room. */
static int count_omitted(const struct line *l, bool writes)
{
    if (l->flow == NULL || l->index < l->count - 1) {
        return 0;
    }
    return MAX((writes ? l->flow->writers.count : l->flow->readers.count) - l->count, 0);
}

static void omitted_value(const struct line *l, bool writes, struct cell *c)
{
    if (count_omitted(l, writes) > 0) {
        CELL_ADD(c, STYLE_DIM, "+%d", count_omitted(l, writes));
    }
}

static void arrow_value(const struct line *l, bool writes, struct cell *c)
{
    enum { ONLY, FIRST, MIDDLE, LAST };
    static const char *const arrows[2][2][LAST + 1] = {
        {{"->", "+>", "+>", "+>"}, {"->", "+>", "+", "+"}},
        {{"\u2500\u25b6", "\u252c\u25b6", "\u251c\u25b6", "\u2514\u25b6"},
         {"\u2500\u25b6", "\u252c\u25b6", "\u2524", "\u2518"}}};
    if (endpoint_of(l, writes) != NULL) {
        int count = MIN(writes ? l->flow->writers.count : l->flow->readers.count, l->count);
        int place = count == 1             ? ONLY
                    : l->index == 0        ? FIRST
                    : l->index < count - 1 ? MIDDLE
                                           : LAST;
        cell_styled(c, STYLE_METER, arrows[text_is_utf8()][writes][place]);
    }
}

DEFINE_CELL(more_writers_value, struct line, omitted_value(it, true, c))
DEFINE_CELL(more_readers_value, struct line, omitted_value(it, false, c))
DEFINE_CELL(writer_arrow, struct line, arrow_value(it, true, c))
DEFINE_CELL(reader_arrow, struct line, arrow_value(it, false, c))
DEFINE_CELL(writer_value, struct line,
            if (endpoint_of(it, true) != NULL) cell_text(c, endpoint_of(it, true)->name))

/* Returns a line's rate, or MODEL_NONE. It includes that of the omitted writers, so that the lines
 * add up to the topic's. Kafka's APIs reveal no writers, so the rate is then the topic's. */
static int64_t rate_milli_of(const struct line *l)
{
    const struct endpoint *writer = endpoint_of(l, true);
    if (writer == NULL && (l->flow == NULL || l->index > 0)) {
        return MODEL_NONE;
    }
    if (MIN(l->flow->writers.count, l->count) <= 1) {
        return l->flow->rate_milli;
    }
    int64_t rate_milli = 0;
    FOR_EACH(e, writer, 1 + count_omitted(l, true)) {
        rate_milli = model_sum(rate_milli, e->rate_milli);
    }
    return rate_milli;
}

DEFINE_CELL(rate_meter, struct line,
            if (model_known(rate_milli_of(it))) cell_meter(c, rate_milli_of(it), row->id.number))

static void rate_value(const struct row *row, struct cell *c)
{
    int64_t rate_milli = rate_milli_of(row->item);
    if (rate_milli == MODEL_NONE) {
        return;
    }
    cell_value(c, UNIT_MILLI, value_number(rate_milli));
    cell_group_digits(c);
    c->numeric = false;
    text_add(c->text, "%s", model_known(rate_milli) ? "/s" : "");
    c->style = rate_milli > 0 ? STYLE_NORMAL : STYLE_DIM;
}

/* Fills a cell of a topic's first line as the list of topics does. */
static void fill_from_topic(const struct row *row, const char *title, struct cell *c)
{
    const struct line *l = row->item;
    if (l->flow != NULL && l->index == 0) {
        struct column column = view_column(&view_topics, title, 0);
        struct topic_readers parent = {.m = row->owner};
        column_fill(&column, row->owner, &(struct row){.item = l->flow->topic, .owner = &parent},
                    c);
    }
}

static void topic_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    if (l->flow != NULL && l->index == 0) {
        cell_styled(c, l->is_selected ? STYLE_SELECTED : STYLE_EMPHASIS, l->flow->topic->name);
    }
}

DEFINE_CELL(topic_trend, struct line, fill_from_topic(row, "trend", c))
DEFINE_CELL(topic_bytes, struct line, fill_from_topic(row, "bytes/s", c))

/* Returns the progress of the line's reader, or NULL unless that is a group. */
static const struct topic_progress *progress_of(const struct row *row)
{
    const struct endpoint *reader = endpoint_of(row->item, false);
    return reader != NULL && reader->progress.group != NULL ? &reader->progress : NULL;
}

static void reader_status(const struct row *row, struct cell *c)
{
    if (progress_of(row) != NULL) {
        group_detail_topic_status(c, row->owner, progress_of(row));
    }
    char *details = strstr(c->text, " by txn"); /* The health panel names the transaction. */
    if (details != NULL) {
        *details = '\0';
        c->brief_bytes = 0;
    } else if (starts_with(c->text, "no commit for")) {
        c->brief_bytes = strlen("no commit");
    }
}

static bool is_problem(const struct cell *status)
{
    return status->style >= STYLE_NOTICE && status->style <= STYLE_CRITICAL;
}

/* The readers of a dead topic are "ok", so its first line has its own status instead. */
static void status_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    const struct unusual_traffic *traffic =
        l->flow != NULL && l->index == 0 ? traffic_of(l->flow->topic) : NULL;
    reader_status(row, c);
    if (traffic != NULL && !is_problem(c)) {
        traffic_format_status(row->owner, traffic, c->text);
        c->brief_bytes = 0;
        c->style = traffic->change == TRAFFIC_PAUSED ? STYLE_NORMAL : STYLE_NOTICE;
    }
}

/* A problem also colours the reader's name. */
static void reader_value(const struct row *row, struct cell *c)
{
    const struct endpoint *reader = endpoint_of(row->item, false);
    if (reader != NULL) {
        struct cell status = {0};
        reader_status(row, &status);
        cell_styled(c, is_problem(&status) ? status.style : STYLE_NORMAL, reader->name);
    }
}

static void behind_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    if (progress_of(row) != NULL) {
        cell_estimate(c, progress_of(row)->lag_ms);
        c->style = l->flow->has_furthest_reader && l->index == 0 ? STYLE_EMPHASIS : c->style;
    }
}

DEFINE_CELL(lag_value, struct line,
            if (progress_of(row) != NULL) cell_value(c, UNIT_COUNT, progress_of(row)->lag))
DEFINE_CELL(backlog_trend, struct line,
            if (progress_of(row) != NULL) view_show_backlog_trend(c, progress_of(row)->group))

/* In a narrow window, the bars and trends give way before a status is cut. */
static const struct column columns[] = {
    {"writer", 6, 32, TEXT_NAME, 0, .value = writer_value},
    {"", 0, 0, TEXT_RIGHT, 0, more_writers_value, .is_graph = true},
    {"records", 7, 0, TEXT_RIGHT, 0, .value = rate_value},
    {"", 6, 20, TEXT_LEFT, 7, .value = rate_meter},
    {"", 0, 0, TEXT_LEFT, 1, writer_arrow, .is_graph = true},
    {"topic", 8, 48, TEXT_NAME, 0, .value = topic_value},
    TREND_COLUMN(6, topic_trend),
    {"bytes", 11, 0, TEXT_RIGHT, 7, .value = topic_bytes},
    {"", 0, 0, TEXT_LEFT, 1, reader_arrow, .is_graph = true},
    {"reader", 8, 40, TEXT_NAME, 0, .value = reader_value},
    {"", 0, 0, TEXT_RIGHT, 0, more_readers_value, .is_graph = true},
    {"lag", 6, 0, TEXT_RIGHT, 4, .value = lag_value},
    {"behind", 6, 0, TEXT_RIGHT, 0, .value = behind_value},
    TREND_COLUMN(5, backlog_trend),
    {"status", 6, 32, TEXT_LEFT, 1, .value = status_value},
};

/* The flows that pass the filter, and the lines that each gets. */
struct entries {
    struct entry {
        size_t index; /* Into the table's `shown`. */
        const struct overview_flow *flow;
        int line_count;
    } at[OVERVIEW_MAX_RANKED];
    int count;
};

static void list_entries(const struct table *t, struct entries *out)
{
    out->count = 0;
    for (size_t i = 0; i < t->shown_count; i++) {
        const struct overview_line *l = t->rows[t->shown[i]].item;
        if (l->flow != NULL) {
            ASSERT(out->count < OVERVIEW_MAX_RANKED);
            out->at[out->count++] = (struct entry){i, l->flow, 0};
        }
    }
}

static int wanted_lines(const struct overview_flow *f)
{
    return MIN(MAX(MAX(f->writers.count, f->readers.count), 1), MAX_FLOW_LINES);
}

struct overview_flow_rows overview_measure_flows(const struct view *v)
{
    struct entries e;
    list_entries(&v->table, &e);
    return (struct overview_flow_rows){
        e.count, ARRAY_SUM(int, entry, e.at, e.count, wanted_lines(entry->flow))};
}

/* Lets an entry have up to `count` lines, taken from *left. */
static void grant_lines(struct entry *e, int count, int *left)
{
    int more = MAX(MIN(MIN(count, wanted_lines(e->flow)) - e->line_count, *left), 0);
    e->line_count += more;
    *left -= more;
}

/* Returns the rows that remain. The selected topic, that of the reader that is furthest behind, and
 * those with unusual traffic are shown however quiet they are. */
static int share_lines(struct entries *e, size_t selected, int left)
{
    FOR_EACH_MUTABLE(entry, e->at, e->count) {
        grant_lines(entry, entry->index == selected, &left);
    }
    FOR_EACH_MUTABLE(entry, e->at, e->count) {
        grant_lines(entry, entry == e->at || entry->flow->has_furthest_reader, &left);
    }
    FOR_EACH_MUTABLE(entry, e->at, e->count) {
        grant_lines(entry, traffic_of(entry->flow->topic) != NULL, &left);
    }
    for (int count = USUAL_FLOW_LINES; count <= MAX_FLOW_LINES; count++) {
        FOR_EACH_MUTABLE(entry, e->at, e->count) {
            grant_lines(entry, count, &left);
        }
    }
    return left;
}

static void draw_frame(const struct view *v, int shown_count, struct screen *s, struct area area,
                       bool boxed)
{
    const struct overview *o = v->extra;
    const unsigned parts =
        1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS;
    char note[TEXT_MAX] = "";
    if (shown_count < o->flow_topic_count) {
        text_add(note, "%d of %s active topics", shown_count, TEXT_COUNT(o->flow_topic_count));
    }
    overview_draw_frame(v, s, area, (struct panel_frame){"Data flow", note, STYLE_DIM, boxed},
                        parts);
}

void overview_draw_flows(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    struct entries e;
    struct line lines[MAX_LINES];
    struct table t;
    struct area inside = panel_inside(area, boxed);
    list_entries(&v->table, &e);
    bool is_spaced = share_lines(&e, v->table.selected, inside.rows - 1) >= e.count - 1;
    int count = 0;
    table_init(&t, columns, ARRAY_LENGTH(columns));
    t.model = v->model;
    t.stale = v->table.stale;
    t.is_dense = area.columns < OVERVIEW_WIDE_COLUMNS;
    if (ARRAY_ALL(entry, e.at, e.count, entry->flow->writers.count == 0)) {
        t.columns[0].use = COLUMN_ON_REQUEST;
    }
    FOR_EACH(entry, e.at, e.count) {
        if (is_spaced && count > 0) {
            lines[count++] = (struct line){0};
        }
        screen_add_target(
            s,
            (struct area){inside.row + 1 + count, inside.column, entry->line_count, inside.columns},
            TARGET_ROW, entry->index);
        for (int i = 0; i < entry->line_count; i++) {
            lines[count++] =
                (struct line){entry->flow, i, entry->line_count, entry->index == v->table.selected};
        }
    }
    int64_t most_milli = 1;
    FOR_EACH(l, lines, count) {
        most_milli = MAX(most_milli, rate_milli_of(l));
    }
    FOR_EACH(l, lines, count) {
        table_add(&t, (struct row){{"", most_milli}, l, v->model});
    }
    table_end(&t);
    draw_frame(v, ARRAY_SUM(int, entry, e.at, e.count, entry->line_count > 0), s, area, boxed);
    table_draw_in(&t, s, inside, TABLE_PLAIN_TITLES);
    table_free(&t);
}
