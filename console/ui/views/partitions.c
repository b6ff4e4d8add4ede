#include <stdio.h>
#include <string.h>

#include "console/model/causes.h"
#include "console/model/freshness.h"
#include "console/model/tiering.h"
#include "console/ui/views/replicas.h"

static void topic_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    cell_text(c, p->topic->name);
    c->style = p->topic->internal ? STYLE_DIM : STYLE_NORMAL;
}

static void partition_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    cell_id(c, p->partition);
}

static void leader_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    cell_id(c, p->leader == MODEL_NO_BROKER ? MODEL_NONE : p->leader);
    if (p->leader == MODEL_NO_BROKER) {
        c->style = STYLE_CRITICAL;
    } else if (!model_leader_is_preferred(p)) {
        if (p->replica_count > 0) {
            c->brief_bytes = strlen(c->text);
            text_add(c->text, " (preferred %d)", (int)p->replicas[0].broker);
        }
        c->style = STYLE_WARNING;
    }
}

static void epoch_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    cell_number(c, p->leader_epoch);
}

static void replicas_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    for (int i = 0; i < p->replica_count; i++) {
        const struct model_replica *r = &p->replicas[i];
        text_add(c->text, "%s%s%d", i == 0 ? "" : ",",
                 r->adding     ? "+"
                 : r->removing ? "-"
                               : "",
                 (int)r->broker);
    }
}

static void isr_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    const char *comma = "";
    for (int i = 0; i < p->replica_count; i++) {
        if (p->replicas[i].in_sync) {
            text_add(c->text, "%s%d", comma, (int)p->replicas[i].broker);
            comma = ",";
        }
    }
    if (comma[0] == '\0') {
        cell_text(c, glyph(GLYPH_NONE));
    }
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

static void lag_value(const struct row *row, struct cell *c)
{
    replicas_summarize_lag(row->owner, row->item, c);
}

/* Estimates the largest follower lag in bytes from the average record size. */
static void bytes_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    int64_t lag = model_worst_lag(p);
    bool is_estimate = model_known(lag) && lag != 0;
    cell_size(c, is_estimate ? tiering_bytes_of_offsets(p, lag) : lag);
    if (is_estimate && model_known(c->number)) {
        char size[TEXT_MAX];
        snprintf(size, sizeof size, "%s", c->text);
        snprintf(c->text, sizeof c->text, "~%.40s", size);
    }
}

static void stable_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    cell_number(c, p->stable_offset);
    c->style = model_known(p->stable_offset) && p->stable_offset < p->high_watermark ? STYLE_WARNING
                                                                                     : c->style;
}

static void start_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    cell_number(c, p->log_start_offset);
}

static void end_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    cell_number(c, p->high_watermark);
}

static void rate_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    cell_rate(c, p->rate_milli);
}

static void size_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    const struct model_replica *leader = model_find_replica(p, p->leader);
    cell_size(c, leader == NULL ? MODEL_UNKNOWN : leader->size_bytes);
}

static void remote_size_value(const struct row *row, struct cell *c)
{
    cell_size(c, tiering_applies(row->item) ? tiering_of(row->item)->remote_bytes : MODEL_NONE);
}

static void copy_lag_value(const struct row *row, struct cell *c)
{
    cell_size(c, tiering_applies(row->item) ? tiering_of(row->item)->copy_lag_bytes : MODEL_NONE);
}

static void local_start_value(const struct row *row, struct cell *c)
{
    cell_number(c, tiering_local_start(row->item));
}

static void bytes_in_value(const struct row *row, struct cell *c)
{
    view_byte_rate(c, model_partition_throughput(row->item));
}

static void bytes_out_value(const struct row *row, struct cell *c)
{
    view_byte_rate_out(c, model_partition_throughput(row->item));
}

static void age_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    const struct model *m = row->owner;
    int64_t age_ms = p->sampled_ms == 0 ? MODEL_UNKNOWN : model_now_ms(m) - p->sampled_ms;
    cell_number(c, age_ms);
    if (model_known(age_ms)) {
        text_age(age_ms, c->text);
    }
}

static void state_value(const struct row *row, struct cell *c)
{
    const struct model_partition *p = row->item;
    enum model_fault fault = model_partition_fault(p);
    bool silent =
        fault < MODEL_UNDER_MIN_ISR && model_leader_is_unresponsive(row->owner, row->item);
    cell_text(c, silent ? "leader silent" : view_fault_name(fault));
    c->number = (int64_t)fault;
    c->numeric = true;
    c->style = silent ? STYLE_WARNING : view_fault_style(fault);
    const struct model_offset *blocked = model_blocked_offset(row->owner, p);
    if (fault == MODEL_HEALTHY && !silent && model_quorum_is_lost(row->owner)) {
        cell_text(c, "no controller");
        c->style = STYLE_WARNING;
    } else if (fault == MODEL_HEALTHY && !silent && blocked != NULL) {
        char status[TEXT_MAX];
        cell_text(c, model_offset_status(blocked, status));
        c->style = STYLE_WARNING;
    } else if (model_is_reassigning(p) && fault == MODEL_HEALTHY && !silent) {
        cell_text(c, "moving");
        c->style = STYLE_WARNING;
    } else if (model_is_reassigning(p)) {
        c->brief_bytes = strlen(c->text);
        text_add(c->text, ", moving");
    } else if (fault == MODEL_HEALTHY && !silent && tiering_partition_is_failing(p)) {
        cell_text(c, "tiering failing");
        c->style = STYLE_WARNING;
    }
}

static const struct column columns[] = {
    {"topic", 12, 0, TEXT_NAME, 0, topic_value},
    {"part", 4, 0, TEXT_RIGHT, 0, partition_value},
    {"leader", 6, 0, TEXT_LEFT, 0, leader_value},
    {"epoch", 5, 0, TEXT_RIGHT, 9, epoch_value},
    {"replicas", 8, 24, TEXT_LEFT, 6, replicas_value},
    {"ISR", 5, 24, TEXT_LEFT, 1, isr_value},
    {"follower lag", 12, 48, TEXT_LEFT, 0, lag_value},
    {"lag bytes", 9, 0, TEXT_RIGHT, 10, bytes_value},
    {"log start", 9, 0, TEXT_RIGHT, 9, start_value},
    {"LSO", 9, 0, TEXT_RIGHT, 11, stable_value},
    {"HW", 6, 0, TEXT_RIGHT, 5, end_value},
    {"rec/s", 5, 0, TEXT_RIGHT, 5, rate_value},
    {"bytes in", 8, 0, TEXT_RIGHT, 6, bytes_in_value},
    {"bytes out", 9, 0, TEXT_RIGHT, 8, bytes_out_value},
    {"size", 9, 0, TEXT_RIGHT, 6, size_value},
    {"age", 3, 0, TEXT_RIGHT, 10, age_value},
    {"state", 16, 16, TEXT_LEFT, 3, state_value},
};

static const struct column tiering_columns[] = {
    {"remote", 9, 0, TEXT_RIGHT, 6, remote_size_value},
    {"copy lag", 8, 0, TEXT_RIGHT, 6, copy_lag_value},
    {"local start", 11, 0, TEXT_RIGHT, 9, local_start_value},
};

static bool in_scope(const struct view *v, const struct model_partition *p)
{
    const struct view_scope *s = &v->scope;
    if (s->broker != MODEL_NO_BROKER && model_find_replica(p, s->broker) == NULL) {
        return false;
    }
    return model_reason_of_partition(s->reason, p);
}

static void load(struct view *v)
{
    bool has_tiered_rows = false;
    for (int i = 0; i < v->model->topic_count; i++) {
        const struct model_topic *t = &v->model->topics[i];
        bool hidden = t->internal && v->hide_internal;
        bool other = v->scope.topic != NULL && strcmp(v->scope.topic, t->name) != 0;
        for (int j = 0; j < t->partition_count && !hidden && !other; j++) {
            const struct model_partition *p = &t->partitions[j];
            if (in_scope(v, p)) {
                table_add(&v->table, (struct row){{t->name, p->partition}, p, v->model});
                has_tiered_rows = has_tiered_rows || tiering_applies(p);
            }
        }
    }
    if (has_tiered_rows) {
        view_insert_columns(v, "size", tiering_columns,
                            sizeof tiering_columns / sizeof *tiering_columns);
    }
}

static bool has_problem(const struct row *row)
{
    return model_partition_fault(row->item) != MODEL_HEALTHY ||
           model_leader_is_unresponsive(row->owner, row->item) ||
           model_blocked_offset(row->owner, row->item) != NULL ||
           tiering_partition_is_failing(row->item);
}

static bool open_row(const struct view *v, const struct row *row, struct view_target *to)
{
    (void)v;
    to->id = VIEW_PARTITION;
    to->topic = row->id.name;
    to->partition = (int32_t)row->id.number;
    return true;
}

static const struct model_offset *group_offset(const struct view *v, const struct row *row)
{
    return model_blocked_offset(v->model, row->item);
}

const struct view_ops view_partitions = {
    .name = "partitions",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_OFFSETS | 1u << MODEL_LOG_DIRS,
    .row_partitions = true,
    .elects = VIEW_ELECTS_PARTITION,
    .has_settings = true,
    .load = load,
    .group_offset = group_offset,
    .has_problem = has_problem,
    .open = open_row,
};
