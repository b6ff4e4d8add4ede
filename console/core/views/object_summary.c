#include "console/core/views/object_summary.h"

#include "console/core/snapshot/topic_usage.h"
#include "console/features/groups/group_detail.h"

/* A field with the words around it. It is left out unless its value is positive. */
struct fact {
    const char *before;
    const char *key;
    const char *after;
};

/* Summarizes a row of the view `list`, so that the page and the list cannot disagree. */
static void summarize_row(const struct view_ops *list, const struct model *m, const struct row *row,
                          const struct fact *facts, struct object_summary *out)
{
    struct column state = view_column(list, "state", 0);
    column_fill(&state, m, row, &out->problem);
    if (out->problem.style != STYLE_WARNING && out->problem.style != STYLE_CRITICAL) {
        out->problem.text[0] = '\0';
    }
    for (const struct fact *f = facts; f->key != NULL; f++) {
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

void object_summary_of_topic(const struct view *v, struct object_summary *out)
{
    static const struct fact facts[] = {{"", "rate_milli", " rec/s"},
                                        {"last write ", "idle_ms", " ago"},
                                        {"", "size_bytes", ""},
                                        {"", "records", " records"},
                                        {"retention ", "retention_ms", ""},
                                        {"min ISR ", "min_insync_replicas", ""},
                                        {0}};
    const struct model_topic *t = model_find_topic(v->model, v->scope.topic);
    text_add(out->name, "%s", v->scope.topic);
    if (t == NULL || t->partition_count == 0) {
        cell_styled(&out->problem, STYLE_WARNING, t == NULL ? "not found" : t->error);
        return;
    }
    text_add(out->facts, "%s partition%s %s %d", TEXT_COUNT(t->partition_count),
             text_plural(t->partition_count), text_is_utf8() ? "\u00d7" : "x",
             model_replication_factor(t->partitions));
    struct row row = {.item = t, .owner = &(struct topic_readers){.m = v->model}};
    cell_sparkline(&out->trend, &t->recent_rates, 0);
    out->trend_label = "writes";
    summarize_row(&view_topics, v->model, &row, facts, out);
}

void object_summary_of_group(const struct view *v, struct object_summary *out)
{
    const struct model_group *g = group_detail_selected(v);
    text_add(out->name, "%s", v->scope.group);
    if (g != NULL) {
        group_detail_summarize(g, out->facts);
        view_show_backlog_trend(&out->trend, g);
        out->trend_label = "lag";
    }
}

void object_summary_of_broker(const struct view *v, struct object_summary *out)
{
    static const struct fact facts[] = {
        {"", "out_of_sync", " out of sync"},  {"", "bytes_in_per_second", " in"},
        {"", "bytes_out_per_second", " out"}, {"", "disk_usable_bytes", " free"},
        {"uptime ", "uptime_ms", ""},         {0}};
    const struct model_broker *b = model_find_broker(v->model, v->scope.broker);
    text_add(out->name, "Broker %d", (int)v->scope.broker);
    if (b == NULL) { /* A controller has events too. */
        return;
    }
    if (b->host != NULL) {
        text_add(out->name, " at %s:%d", b->host, (int)b->port);
    }
    text_add(out->facts, "leads %s of its %s partition%s", TEXT_COUNT(b->leaders),
             TEXT_COUNT(b->replicas), text_plural(b->replicas));
    cell_sparkline(&out->trend, &b->recent_rates, 0);
    out->trend_label = "writes";
    summarize_row(&view_brokers, v->model, &(struct row){.item = b, .owner = v->model}, facts, out);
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
