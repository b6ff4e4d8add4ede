#include "console/core/app/output/listing.h"
#include "console/core/app/output/print_view_once.h"
#include "console/core/engine/action_ops.h"
#include "console/core/health/blocked_writes.h"
#include "console/core/health/group_causes.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/storage/tiering.h"
#include "console/core/term/column.h"
#include "console/core/views/view.h"
#include "console/features/partitions/replicas.h"
#include "console/features/partitions/screens.h"

enum { RATE_RANK = 5, KEPT_RATE_RANK = 3 };

DEFINE_STYLE(style_topic, struct model_partition, it->topic->internal ? STYLE_DIM : STYLE_NORMAL)

static void mark_leader(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    if (p->leader == MODEL_NO_BROKER) {
        c->style = STYLE_CRITICAL;
    } else if (!model_leader_is_preferred(p)) {
        if (p->replica_count > 0) {
            c->brief_bytes = strlen(c->text);
            text_add(c->text, " (preferred %d)", (int)p->replicas[0].broker);
        }
        c->style = STYLE_NOTICE;
    }
}

DEFINE_CELL(replicas_value, void, action_format_replicas(c->text, it))

static void isr_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    action_format_isr(c->text, p, glyph(GLYPH_NONE));
    /* Append the eligible leader replicas (KIP-966), as in "1,2; eligible 3". */
    const char *eligible = "; eligible ";
    for (int i = 0; i < p->replica_count; i++) {
        if (p->replicas[i].eligible && !p->replicas[i].in_sync) {
            text_add(c->text, "%s%d", eligible, (int)p->replicas[i].broker);
            eligible = ",";
        }
    }
    c->style = model_under_replicated(p) ? STYLE_WARNING : STYLE_NORMAL;
}

DEFINE_CELL(lag_value, void, replicas_summarize_lag(row->owner, it, c))
DEFINE_STYLE(style_stable, struct model_partition,
             model_known(it->stable_offset) && it->stable_offset < it->high_watermark
                 ? STYLE_WARNING
                 : c->style)

static void size_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    const struct model_replica *leader = model_find_replica(p, p->leader);
    cell_size(c, leader == NULL ? MODEL_UNKNOWN : leader->size_bytes);
}

static void state_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    enum model_fault fault = model_partition_fault(p);
    bool silent =
        fault < MODEL_UNDER_MIN_ISR && model_leader_is_unresponsive(row->owner, row->item);
    cell_text(c, silent ? "leader silent" : model_fault_name(fault));
    cell_sort_by(c, (int64_t)fault);
    c->style = silent ? STYLE_WARNING : view_fault_style(fault);
    const struct model_offset *blocked = model_blocked_offset(row->owner, p);
    if (!silent && blocked_writes_affect(row->owner, p)) {
        cell_styled(c, view_fault_style(MODEL_UNDER_MIN_ISR), "unwritable");
        cell_sort_by(c, MODEL_UNDER_MIN_ISR);
    } else if (fault == MODEL_HEALTHY && !silent && model_quorum_is_lost(row->owner)) {
        cell_styled(c, STYLE_WARNING, "no controller");
    } else if (fault == MODEL_HEALTHY && !silent && blocked != NULL) {
        cell_styled(c, STYLE_NOTICE, model_offset_status(blocked, TEXT_BUFFER));
        c->brief_bytes = strlen("blocked by txn");
    } else if (model_is_reassigning(p) && fault == MODEL_HEALTHY && !silent) {
        cell_styled(c, STYLE_WARNING, "moving");
    } else if (model_is_reassigning(p)) {
        c->brief_bytes = strlen(c->text);
        text_add(c->text, ", moving");
    } else if (fault == MODEL_HEALTHY && !silent && tiering_partition_is_failing(p)) {
        cell_styled(c, STYLE_WARNING, "tiering failing");
    }
}

DEFINE_CELL(trend_value, struct model_partition, cell_sparkline(c, &it->recent_rates, 0))

static const struct column columns[] = {
    {FIELD(partition, "topic"), 12, 0, TEXT_NAME, 0, style_topic},
    {FIELD(partition, "partition"), 4, 0, TEXT_RIGHT, 0},
    {FIELD(partition, "leader"), 6, 0, TEXT_LEFT, 0, mark_leader},
    {FIELD(partition, "leader_epoch"), 5, 0, TEXT_RIGHT, 9, .use = COLUMN_ON_REQUEST},
    {"replicas", 8, 24, TEXT_LEFT, 5, .value = replicas_value},
    {"ISR", 5, 24, TEXT_LEFT, 1, .value = isr_value},
    {"follower lag", 12, 48, TEXT_LEFT, 0, .value = lag_value},
    {FIELD(partition, "lag_bytes"), 9, 0, TEXT_RIGHT, 10},
    {FIELD(partition, "log_start_offset"), 9, 0, TEXT_RIGHT, 9},
    {FIELD(partition, "last_stable_offset"), 9, 0, TEXT_RIGHT, 11, style_stable,
     .use = COLUMN_ON_REQUEST},
    {FIELD(partition, "high_watermark"), 6, 0, TEXT_RIGHT, 4},
    {FIELD(partition, "rate_milli"), 5, 0, TEXT_RIGHT, RATE_RANK},
    TREND_COLUMN(5, trend_value),
    {FIELD(partition, "traffic_in"), 8, 0, TEXT_RIGHT, 6},
    {FIELD(partition, "traffic_out"), 9, 0, TEXT_RIGHT, 8, .use = COLUMN_BARNABAS},
    {"size", 9, 0, TEXT_RIGHT, 6, .value = size_value},
    {FIELD(partition, "age_ms"), 3, 0, TEXT_RIGHT, 10, .use = COLUMN_ON_REQUEST},
    {"state", 16, 16, TEXT_LEFT, 2, .value = state_value},
};

static const struct column tiering_columns[] = {
    {FIELD(partition, "tiering.remote_bytes"), 9, 0, TEXT_RIGHT, 6},
    {FIELD(partition, "tiering.copy_lag_bytes"), 8, 0, TEXT_RIGHT, 6},
    {FIELD(partition, "local_start"), 11, 0, TEXT_RIGHT, 9},
};

static bool in_scope(const struct view *v, const struct model_partition *p)
{
    const struct view_target *s = &v->scope;
    if (s->broker != MODEL_NO_BROKER && model_find_replica(p, s->broker) == NULL) {
        return false;
    }
    return (!s->has_pair || leader_map_selects(s->pair, p)) &&
           (!s->is_leader_only || p->leader == s->broker) &&
           (s->reason == MODEL_REASON_NONE || model_reason_of_partition(s->reason, p));
}

static bool needs_room_for_faults(const struct model *m)
{
    return m->counted[MODEL_REASON_NOT_PREFERRED] > 0 || m->counted[MODEL_REASON_REASSIGNING] > 0 ||
           m->counted[MODEL_REASON_SLOW_FOLLOWER] > 0 ||
           ARRAY_ANY(b, m->brokers, m->broker_count, b->out_of_sync > 0);
}

static void load(struct view *v)
{
    bool has_tiered_rows = false;
    /* The title already names a single topic. */
    v->table.columns[0].use = v->scope.topic != NULL ? COLUMN_ON_REQUEST : COLUMN_ALWAYS;
    /* The rows are ranked by their rate, so a narrow window keeps that column if it can. */
    int rate_rank =
        v->scope.is_leader_only || !needs_room_for_faults(v->model) ? KEPT_RATE_RANK : RATE_RANK;
    FOR_EACH_MUTABLE(c, v->table.columns, v->table.column_count) {
        c->rank = str_equal(c->key, "rate_milli") ? rate_rank : c->rank;
    }
    FOR_EACH(t, v->model->topics, v->model->topic_count) {
        bool hidden = t->internal && v->hide_internal;
        bool other = v->scope.topic != NULL && strcmp(v->scope.topic, t->name) != 0;
        /* Reading each idle partition from memory would take a tenth of a refresh. */
        bool is_uniform = t->is_idle && t->partitions[0].partition == 0 &&
                          t->partitions[t->partition_count - 1].partition == t->partition_count - 1;
        for (int j = 0; j < t->partition_count && !hidden && !other; j++) {
            const struct model_partition *p = &t->partitions[j];
            if (in_scope(v, p)) {
                table_add(&v->table,
                          (struct row){{t->name, is_uniform ? j : p->partition}, p, v->model});
                has_tiered_rows |= is_uniform && j > 0 ? t->is_tiered : tiering_applies(p);
            }
        }
    }
    if (has_tiered_rows) {
        view_insert_columns(v, "size", tiering_columns, ARRAY_LENGTH(tiering_columns));
    }
}

DEFINE_ROW_TEST(has_problem, void,
                model_partition_fault(it) != MODEL_HEALTHY ||
                    model_leader_is_unresponsive(row->owner, it) ||
                    blocked_writes_affect(row->owner, it) ||
                    model_blocked_offset(row->owner, it) != NULL ||
                    tiering_partition_is_failing(it))

static const struct model_offset *group_offset(const struct view *v, const struct row *row)
{
    return model_blocked_offset(v->model, row->item);
}

static struct row_rank rank_row(const struct row *row)
{
    const struct model_partition *p = row->item;
    const struct model *m = row->owner;
    if (p->topic->is_idle && m->counted[MODEL_REASON_UNRESPONSIVE] == 0 &&
        !blocked_writes_affect(m, p)) {
        return (struct row_rank){-p->topic->internal, ROW_NAME_IS_IDLE};
    }
    return (struct row_rank){has_problem(row) ? 1 + (int)model_partition_fault(p)
                                              : -p->topic->internal,
                             p->bytes_out_per_s > 0 ? MAX(p->rate_milli, 1) : p->rate_milli};
}

static void poll_overrides(struct view_poll *p)
{
    if (p->target->shows_details) {
        poll_scope_add_settings(p->scope, p->target->topic, p->target->broker);
    }
}

static void print_overrides(const struct model_settings *s, FILE *to)
{
    int count = 0;
    fprintf(to, "config overrides:");
    for (int i = 0; s != NULL && i < s->count; i++) {
        if (s->settings[i].set) {
            const char *value = s->settings[i].value;
            fprintf(to, "\n  %s=", TEXT_SAFE(s->settings[i].name));
            fputs(value == NULL ? "(hidden)" : TEXT_SAFE(value), to);
            count++;
        }
    }
    fprintf(to, "%s\n\n", s == NULL || s->read_ms == 0 ? " unknown" : count == 0 ? " none" : "");
}

static void print_partitions(struct view *v, FILE *to)
{
    if (v->scope.shows_details) {
        print_overrides(model_find_settings(v->model, v->scope.topic, MODEL_NO_BROKER), to);
    }
    print_view_table(v, to);
}

const struct view_ops view_partitions = {
    .name = "partitions",
    .position = 40,
    .is_kept = true,
    .rows = &object_partition,
    .pane = replicas_pane,
    .fields = &partition_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_OFFSETS | 1u << MODEL_LOG_DIRS,
    .load = load,
    .group_offset = group_offset,
    .has_problem = has_problem,
    .rank = rank_row,
    .cause_kind = CAUSE_PARTITION,
    .opens = "partition",
    /* Without a controller, the states of the partitions are out of date. */
    LISTING(.needs = NEEDS_LIVE_BROKERS | NEEDS_PARTITIONS, .shell_parts = 1u << MODEL_QUORUM,
            .polls_only_topic = true, .poll = poll_overrides, .print = print_partitions),
};
