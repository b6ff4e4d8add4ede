#include <fnmatch.h>

#include "console/core/app/output/listing.h"
#include "console/core/health/blocked_writes.h"
#include "console/core/health/health.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/storage/tiering.h"
#include "console/core/snapshot/throughput.h"
#include "console/core/snapshot/topic_usage.h"
#include "console/core/term/column.h"
#include "console/core/views/object_summary.h"
#include "console/core/views/pane.h"
#include "console/core/views/view.h"
#include "console/features/topics/screens.h"

DEFINE_STYLE(style_topic, struct model_topic, it->internal ? STYLE_DIM : STYLE_NORMAL)

static int count_unresponsive_leaders(const struct row *row)
{
    const struct model_topic *t = row->item;
    const struct topic_readers *of = row->owner;
    if (ARRAY_ALL(b, of->m->brokers, of->m->broker_count, b->unresponsive_since_ms == 0) &&
        of->m->unreachable_ms == 0) {
        return 0;
    }
    return ARRAY_SUM(int, partition, t->partitions, t->partition_count,
                     model_leader_is_unresponsive(of->m, partition));
}

static int count_unwritable(const struct row *row)
{
    const struct model *m = ((const struct topic_readers *)row->owner)->m;
    const struct model_topic *t = row->item;
    int count = m->counted[MODEL_REASON_WRITES_BLOCKED] > 0 ? t->partition_count : 0;
    return ARRAY_SUM(int, p, t->partitions, count, blocked_writes_affect(m, p));
}

static bool has_uneven_replicas(const struct model_topic *t)
{
    return ARRAY_ANY(p, t->partitions, t->partition_count,
                     model_replication_factor(p) != model_replication_factor(t->partitions));
}

static void state_value(const struct row *row, struct cell *c)
{
    const struct topic_readers *of = row->owner;
    int unresponsive = count_unresponsive_leaders(row);
    const struct model_topic *t = row->item;
    int faulty = 0;
    char other[TEXT_MAX] = "";
    enum model_fault worst = model_worst_fault(t, &faulty);
    if (t->error != NULL) {
        cell_styled(c, STYLE_WARNING, t->error);
        return;
    }
    if (worst < MODEL_UNDER_MIN_ISR && count_unwritable(row) > 0) {
        cell_styled(c, view_fault_style(MODEL_UNDER_MIN_ISR), "unwritable");
        faulty = count_unwritable(row);
    } else if (worst < MODEL_UNDER_MIN_ISR && unresponsive > 0) {
        cell_styled(c, STYLE_WARNING, "leader silent");
        faulty = unresponsive;
    } else if (worst == MODEL_HEALTHY && model_quorum_is_lost(of->m)) {
        cell_styled(c, STYLE_WARNING, "no controller");
    } else if (worst == MODEL_HEALTHY && tiering_totals_of(t).failing_count > 0) {
        cell_styled(c, STYLE_WARNING, "tiering failing");
        faulty = tiering_totals_of(t).failing_count;
    } else if (worst == MODEL_HEALTHY && view_find_problem(&view_topics, row, false, other)) {
        cell_styled(c, STYLE_WARNING, other);
    } else if (worst == MODEL_HEALTHY && has_uneven_replicas(t)) {
        cell_styled(c, STYLE_WARNING, "uneven replicas");
    } else {
        cell_styled(c, view_fault_style(worst), model_fault_name(worst));
    }
    if (faulty > 0) {
        c->brief_bytes = strlen(c->text);
        text_add(c->text, " (%d)", faulty);
    }
}

static void groups_value(const struct row *row, struct cell *c)
{
    const struct topic_readers *of = row->owner;
    cell_text(c, of->slowest == NULL ? "" : of->slowest->group);
    if (of->slowest == NULL && of->count.number > 0) {
        cell_styled(c, STYLE_DIM, TEXT_FORMAT("(%d inactive)", (int)of->count.number));
    } else if (of->count.number > 1) {
        text_add(c->text, " (of %d)", (int)of->count.number);
    }
}

DEFINE_CELL(trend_value, struct model_topic, cell_sparkline(c, &it->recent_rates, 0))

static const struct column columns[] = {
    {FIELD(topic, "topic"), 16, 0, TEXT_NAME, 0, style_topic},
    {FIELD(topic, "partitions"), 10, 0, TEXT_RIGHT, 0},
    {FIELD(topic, "replication_factor"), 8, 0, TEXT_RIGHT, 5},
    {FIELD(topic, "min_insync_replicas"), 7, 0, TEXT_RIGHT, 8},
    {FIELD(topic, "size_bytes"), 9, 0, TEXT_RIGHT, 4},
    {FIELD(topic, "rate_milli"), 5, 0, TEXT_RIGHT, 2},
    TREND_COLUMN(3, trend_value),
    {FIELD(topic, "traffic_in"), 12, 0, TEXT_RIGHT, 9},
    {FIELD(topic, "traffic_out"), 9, 0, TEXT_RIGHT, 10, .use = COLUMN_BARNABAS},
    {FIELD(topic, "worst_lag"), 12, 0, TEXT_RIGHT, 6},
    {FIELD(topic, "consumer_lag"), 12, 0, TEXT_RIGHT, 1},
    {"slowest group", 13, 32, TEXT_NAME, 7, .value = groups_value},
    {FIELD(topic, "readers"), 7, 0, TEXT_RIGHT, 9},
    {FIELD(topic, "records"), 7, 0, TEXT_RIGHT, 9},
    {FIELD(topic, "idle_ms"), 4, 0, TEXT_RIGHT, 7},
    {FIELD(topic, "retention_ms"), 9, 0, TEXT_RIGHT, 10},
    {FIELD(topic, "state"), 8, 32, TEXT_LEFT, 0, state_value},
    {FIELD(topic, "overrides"), 9, 24, TEXT_LEFT, 10},
};

static const struct column tiering_columns[] = {
    {FIELD(topic, "tiering.remote_bytes"), 9, 0, TEXT_RIGHT, 4},
    {FIELD(topic, "tiering.copy_lag_bytes"), 8, 0, TEXT_RIGHT, 5},
};

static void load(struct view *v)
{
    struct topic_readers *by_topic = topic_usage_find_readers(v->model);
    v->extra = by_topic;
    if (v->table.declared == columns && tiering_is_used(v->model)) {
        view_insert_columns(v, "size", tiering_columns, ARRAY_LENGTH(tiering_columns));
    }
    for (int i = 0; i < v->model->topic_count; i++) {
        const struct model_topic *t = &v->model->topics[i];
        if ((!t->internal || !v->hide_internal) && model_reason_of_topic(v->scope.reason, t) &&
            (v->scope.word_count == 0 || fnmatch(v->scope.words[0], t->name, 0) == 0)) {
            table_add(&v->table, (struct row){{t->name, 0}, t, &by_topic[i]});
        }
    }
}

static bool has_problem(const struct row *row)
{
    const struct model_topic *t = row->item;
    int faulty = 0;
    return model_worst_fault(t, &faulty) != MODEL_HEALTHY || t->error != NULL ||
           count_unresponsive_leaders(row) > 0 || tiering_totals_of(t).failing_count > 0 ||
           count_unwritable(row) > 0 || view_find_problem(&view_topics, row, false, NULL);
}

static struct row_rank rank_row(const struct row *row)
{
    const struct model_topic *t = row->item;
    struct model_throughput sum = model_topic_throughput(t);
    bool is_quiet = t->is_idle && count_unresponsive_leaders(row) == 0 &&
                    count_unwritable(row) == 0 &&
                    !view_find_problem(&view_topics, row, true, NULL);
    return (struct row_rank){
        !is_quiet && has_problem(row) ? 1 + (int)model_worst_fault(t, &(int){0}) : -t->internal,
        sum.bytes_out.number > 0 ? MAX(sum.rate_milli.number, 1) : sum.rate_milli.number};
}

const struct view_ops view_topics = {
    .name = "topics",
    .position = 30,
    .is_kept = true,
    .rows = &object_topic,
    .pane = pane_opened_view,
    .fields = &topic_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_LOG_DIRS |
             1u << MODEL_OFFSETS | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS,
    .load = load,
    .has_problem = has_problem,
    .rank = rank_row,
    .cause_kind = CAUSE_TOPIC,
    .opens = "partition",
    /* Without a controller, the states of the topics are out of date. */
    LISTING(.needs = NEEDS_REPLICAS | NEEDS_PARTITIONS | NEEDS_GROUPS,
            .shell_parts = 1u << MODEL_QUORUM, .polls_topic_settings = true),
};

void topics_summarize(const struct view *v, struct object_summary *out)
{
    static const struct summary_fact facts[] = {{"", "rate_milli", " rec/s"},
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
    object_summary_add_row(&view_topics, v->model, &row, facts, out);
}
