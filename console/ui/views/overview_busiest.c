/* Finds and draws the overview's hot partition and top client. */

#include "console/term/column.h"
#include "console/term/panel.h"
#include "console/ui/views/overview_internal.h"
#include "console/ui/views/short_names.h"

enum { LABEL_CELLS = 11, MAX_DETAILS = 2 };

/* Internal topics are left out, because their traffic only reflects that of the groups. */
static const struct model_partition *find_hot_partition(const struct model *m)
{
    const struct model_partition *hot = NULL;
    FOR_EACH(t, m->topics, m->topic_count) {
        for (int j = 0; !t->internal && j < model_active_count(t); j++) {
            if (t->partitions[j].rate_milli > (hot == NULL ? 0 : hot->rate_milli)) {
                hot = &t->partitions[j];
            }
        }
    }
    return hot;
}

static void consider_writer(struct overview_busiest *b, const struct model_client *client)
{
    for (int i = 0; b->partition != NULL && i < client->partition_count; i++) {
        const struct client_partition *p = &client->partitions[i];
        if (p->rates.milli[CLIENT_RECORDS_IN] > b->writer_rate_milli &&
            p->partition == b->partition->partition &&
            strcmp(p->topic, b->partition->topic->name) == 0) {
            b->writer = client;
            b->writer_rate_milli = p->rates.milli[CLIENT_RECORDS_IN];
        }
    }
}

void overview_load_busiest(struct view *v, struct overview_busiest *b)
{
    const struct model_clients *clients = clients_of(v->model);
    b->partition = find_hot_partition(v->model);
    FOR_EACH(client, clients->items, clients->count) {
        if (client->kind == CLIENT_APPLICATION && client_load(&client->rates) > 0) {
            b->client = b->client == NULL ? client : b->client;
            consider_writer(b, client);
        }
    }
    if (b->partition != NULL) {
        b->partition_line.opens = VIEW_PARTITION;
        text_add(b->partition_line.cause.what, "hot partition %s-%d: %s records/s",
                 b->partition->topic->name, (int)b->partition->partition,
                 text_group_digits(TEXT_RATE(b->partition->rate_milli)));
        table_add(&v->table, (struct row){{"hot partition", 0}, &b->partition_line, v->model});
    }
    if (b->client != NULL) {
        b->client_line.opens = VIEW_CLIENT;
        text_add(b->client_line.cause.what, "top client %s",
                 client_label(b->client->client_id, TEXT_BUFFER));
        table_add(&v->table, (struct row){{"top client", 0}, &b->client_line, v->model});
    }
}

/* What a panel says about the partition or the client. */
struct summary {
    const struct overview_line *line; /* NULL if `name` only says why there is none. */
    char name[TEXT_MAX];
    char rate[TEXT_MAX]; /* For a single row. */
    char details[MAX_DETAILS][TEXT_MAX];
};

static int percent_of(int64_t part, int64_t whole)
{
    return part >= whole ? 100 : (int)(100 * (double)part / (double)whole + 0.5);
}

static void summarize_partition(const struct view *v, int name_cells, struct summary *out)
{
    const struct overview *o = v->extra;
    const struct overview_busiest *b = &o->busiest;
    const struct model_partition *p = b->partition;
    const char *dot = glyph(GLYPH_DOT);
    if (p == NULL) {
        text_add(out->name, "%s",
                 value_is_complete(o->throughput.rate_milli) ? "no traffic" : "unknown");
        return;
    }
    out->line = &b->partition_line;
    char *number = TEXT_FORMAT("-%d", (int)p->partition);
    text_add(
        out->name, "%s%s",
        short_names_topic(v->model, p->topic->name, name_cells - text_cells(number), TEXT_BUFFER),
        number);
    text_add(out->rate, "%s rec/s", text_group_digits(TEXT_RATE(p->rate_milli)));
    text_add(out->details[0], "%s %s %d%% %s broker %d", out->rate, dot,
             percent_of(p->rate_milli, o->throughput.rate_milli.number), dot, (int)p->leader);
    if (b->writer != NULL) {
        text_add(out->details[1], "%d%% from %s", percent_of(b->writer_rate_milli, p->rate_milli),
                 client_label(b->writer->client_id, TEXT_BUFFER));
    }
}

static char *byte_rate(const struct model_client *c, enum client_measure measure,
                       char out[TEXT_MAX])
{
    text_size(MAX(c->rates.milli[measure], 0) / 1000, out);
    text_add(out, "/s");
    return out;
}

static void summarize_client(const struct view *v, int name_cells, struct summary *out)
{
    const struct overview *o = v->extra;
    const struct model_client *c = o->busiest.client;
    const char *dot = glyph(GLYPH_DOT);
    if (c == NULL) {
        bool reported = ARRAY_ANY(broker, v->model->brokers, v->model->broker_count,
                                  broker->reports_statistics);
        text_add(out->name, "%s", reported ? "none seen" : "not reported");
        text_add(out->details[0], "%s", reported ? "" : "only barnabasd reports clients");
        return;
    }
    bool reads = c->rates.milli[CLIENT_BYTES_OUT] > c->rates.milli[CLIENT_BYTES_IN];
    out->line = &o->busiest.client_line;
    short_names_client(v->model, c, name_cells, out->name);
    byte_rate(c, reads ? CLIENT_BYTES_OUT : CLIENT_BYTES_IN, out->rate);
    text_add(out->details[0], "%s %s %s %s req/s", reads ? "reads" : "writes", out->rate, dot,
             text_group_digits(TEXT_RATE(c->rates.milli[CLIENT_REQUESTS])));
    text_add(out->details[1], "%s at %s", TEXT_SAFE(c->user), TEXT_SAFE(c->host));
}

/* Draws a label and a name in the first row of `area`, then the rate if it fits, or the details in
 * the other rows. */
static void draw_summary(const struct table *t, struct screen *s, struct area area,
                         const char *label, int label_cells, const struct summary *summary)
{
    enum style style = summary->line == NULL || t->stale ? STYLE_DIM : STYLE_EMPHASIS;
    for (size_t i = 0; i < t->shown_count; i++) {
        if (t->rows[t->shown[i]].item == summary->line) {
            style = i == t->selected ? STYLE_SELECTED : style;
            screen_add_target(s, area, TARGET_ROW, i);
        }
    }
    struct area row = {area.row, area.column + label_cells, 1, area.columns - label_cells};
    int used = text_cells(summary->name) + 2;
    screen_put(s, area.row, area.column, area.rows == 1 ? STYLE_TITLE : STYLE_DIM, label);
    panel_draw_text(s, row, style, summary->name);
    if (area.rows == 1 && used + text_cells(summary->rate) <= row.columns) {
        screen_put(s, row.row, row.column + used, t->stale ? STYLE_DIM : STYLE_NORMAL,
                   summary->rate);
    }
    for (int i = 0; i < MIN(area.rows - 1, MAX_DETAILS); i++) {
        row.row++;
        panel_draw_text(s, row, summary->line == NULL || t->stale ? STYLE_DIM : STYLE_NORMAL,
                        summary->details[i]);
    }
}

void overview_draw_busiest(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    struct summary partition = {0};
    struct summary client = {0};
    struct area half = panel_draw(
        s, area, (struct panel_frame){.title = "Hot partition and top client", .boxed = boxed});
    half.rows = MIN(half.rows / 2, 1 + MAX_DETAILS);
    summarize_partition(v, half.columns - LABEL_CELLS, &partition);
    summarize_client(v, half.columns - LABEL_CELLS, &client);
    draw_summary(&v->table, s, half, "partition", LABEL_CELLS, &partition);
    half.row += half.rows;
    draw_summary(&v->table, s, half, "client", LABEL_CELLS, &client);
}

void overview_draw_busiest_line(const struct view *v, struct screen *s, struct area area,
                                bool boxed)
{
    enum { PARTITION_LABEL_CELLS = 14, CLIENT_LABEL_CELLS = 11, RATE_CELLS = 13 };
    struct summary partition = {0};
    struct summary client = {0};
    int margin = boxed ? 2 : 0;
    int split = area.columns * OVERVIEW_BROKERS_PERCENT / 100;
    struct area left = {area.row, area.column + margin, 1, split - 2 - margin};
    struct area right = {area.row, area.column + split, 1, area.columns - split - margin};
    summarize_partition(v, MAX(left.columns - PARTITION_LABEL_CELLS - RATE_CELLS, 21), &partition);
    summarize_client(v, right.columns - CLIENT_LABEL_CELLS, &client);
    draw_summary(&v->table, s, left, "Hot partition", PARTITION_LABEL_CELLS, &partition);
    draw_summary(&v->table, s, right, "Top client", CLIENT_LABEL_CELLS, &client);
}
