#include <string.h>

#include "common/base/mem.h"
#include "console/model/freshness.h"
#include "console/model/tiering.h"
#include "console/ui/views/view.h"

/* The groups that have committed offsets for a topic. This is the owner of the topic's row. */
struct consumers {
    const struct model *m;
    const struct model_group *slowest; /* The group with the most lag on this topic, or NULL. */
    int64_t lag;
    int count;
    bool partial; /* Some offsets are unknown, so the lag may be larger. */
};

static void name_value(const struct row *row, struct cell *c)
{
    const struct model_topic *t = row->item;
    cell_text(c, t->name);
    c->style = t->internal ? STYLE_DIM : STYLE_NORMAL;
}

static void partitions_value(const struct row *row, struct cell *c)
{
    const struct model_topic *t = row->item;
    cell_number(c, t->error == NULL ? t->partition_count
                   : t->denied      ? MODEL_DENIED
                                    : MODEL_UNKNOWN);
}

static void replication_value(const struct row *row, struct cell *c)
{
    const struct model_topic *t = row->item;
    cell_number(c, t->partition_count == 0 ? MODEL_UNKNOWN
                                           : model_replication_factor(&t->partitions[0]));
}

static void min_isr_value(const struct row *row, struct cell *c)
{
    const struct model_topic *t = row->item;
    cell_number(c, t->min_insync);
}

/* Returns the worst fault among the topic's partitions, and counts the faulty partitions. */
static enum model_fault worst_fault(const struct model_topic *t, int *faulty)
{
    enum model_fault worst = MODEL_HEALTHY;
    *faulty = 0;
    for (int i = 0; i < t->partition_count; i++) {
        enum model_fault fault = model_partition_fault(&t->partitions[i]);
        worst = fault > worst ? fault : worst;
        *faulty += fault != MODEL_HEALTHY;
    }
    return worst;
}

static int count_unresponsive_leaders(const struct row *row)
{
    const struct model_topic *t = row->item;
    const struct consumers *of = row->owner;
    int count = 0;
    for (int i = 0; i < t->partition_count; i++) {
        count += model_leader_is_unresponsive(of->m, &t->partitions[i]);
    }
    return count;
}

static void state_value(const struct row *row, struct cell *c)
{
    const struct consumers *of = row->owner;
    int unresponsive = count_unresponsive_leaders(row);
    const struct model_topic *t = row->item;
    int faulty = 0;
    enum model_fault worst = worst_fault(t, &faulty);
    if (t->error != NULL) {
        cell_text(c, t->error);
        c->style = STYLE_WARNING;
        return;
    }
    if (worst < MODEL_UNDER_MIN_ISR && unresponsive > 0) {
        cell_text(c, "leader silent");
        c->style = STYLE_WARNING;
        faulty = unresponsive;
    } else if (worst == MODEL_HEALTHY && model_quorum_is_lost(of->m)) {
        cell_text(c, "no controller");
        c->style = STYLE_WARNING;
    } else if (worst == MODEL_HEALTHY && tiering_totals_of(t).failing_count > 0) {
        cell_text(c, "tiering failing");
        c->style = STYLE_WARNING;
        faulty = tiering_totals_of(t).failing_count;
    } else {
        cell_text(c, view_fault_name(worst));
        c->style = view_fault_style(worst);
    }
    if (faulty > 0) {
        c->brief_bytes = strlen(c->text);
        text_add(c->text, " (%d)", faulty);
    }
}

static void size_value(const struct row *row, struct cell *c)
{
    const struct model_topic *t = row->item;
    int64_t sum = 0;
    int64_t placeholder = MODEL_UNKNOWN;
    bool any = false;
    bool all = true;
    for (int i = 0; i < t->partition_count; i++) {
        const struct model_partition *p = &t->partitions[i];
        for (int j = 0; j < p->replica_count; j++) {
            int64_t size = p->replicas[j].size_bytes;
            any |= model_known(size);
            all &= model_known(size);
            sum = model_sum(sum, model_known(size) ? size : 0);
            placeholder = size == MODEL_DENIED ? size : placeholder;
        }
    }
    cell_size(c, any ? sum : placeholder);
    if (any && !all) { /* Some replica sizes are unknown, so the sum is a lower bound. */
        view_mark_lower_bound(c);
    }
}

static void set_tiering_total(struct cell *c, int64_t bytes, bool is_complete)
{
    cell_size(c, bytes);
    if (!is_complete) {
        view_mark_lower_bound(c);
    }
}

static void remote_size_value(const struct row *row, struct cell *c)
{
    struct tiering_totals totals = tiering_totals_of(row->item);
    set_tiering_total(c, totals.remote_bytes, totals.is_complete);
}

static void copy_lag_value(const struct row *row, struct cell *c)
{
    struct tiering_totals totals = tiering_totals_of(row->item);
    set_tiering_total(c, totals.copy_lag_bytes, totals.is_complete);
}

static void rate_value(const struct row *row, struct cell *c)
{
    view_record_rate(c, model_topic_throughput(row->item));
}

static void byte_rate_value(const struct row *row, struct cell *c)
{
    view_byte_rate(c, model_topic_throughput(row->item));
}

static void bytes_out_value(const struct row *row, struct cell *c)
{
    view_byte_rate_out(c, model_topic_throughput(row->item));
}

static void consumer_lag_value(const struct row *row, struct cell *c)
{
    const struct consumers *of = row->owner;
    cell_number(c, of->slowest != NULL ? of->lag : of->partial ? MODEL_UNKNOWN : MODEL_NONE);
    if (of->partial) {
        view_mark_lower_bound(c);
    }
    if (of->slowest != NULL) {
        view_add_age(c, of->slowest->offsets_read_ms, of->m);
    }
}

static void groups_value(const struct row *row, struct cell *c)
{
    const struct consumers *of = row->owner;
    cell_text(c, of->slowest == NULL ? "" : of->slowest->group);
    if (of->count > 1) {
        text_add(c->text, " (of %d)", of->count);
    }
}

/* Shows the largest follower lag in the topic. */
static void lag_value(const struct row *row, struct cell *c)
{
    cell_number(c, model_worst_lag_of_topic(row->item));
}

/* Lists the topic's config overrides, such as "cleanup.policy=compact, retention.ms=3600000". */
static void overrides_value(const struct row *row, struct cell *c)
{
    const struct model_topic *t = row->item;
    const struct model_settings *s = t->overrides;
    int count = 0;
    if (s == NULL || s->read_ms == 0) {
        cell_text(c, NULL);
        c->style = STYLE_DIM;
        return;
    }
    for (int i = 0; i < s->count; i++) {
        if (s->settings[i].set) {
            text_add(c->text, "%s%s=%s", count++ == 0 ? "" : ", ", s->settings[i].name,
                     s->settings[i].value == NULL ? "" : s->settings[i].value);
        }
    }
    c->number = count;
    c->numeric = true;
}

static const struct column columns[] = {
    {"topic", 16, 0, TEXT_NAME, 0, name_value},
    {"partitions", 10, 0, TEXT_RIGHT, 0, partitions_value},
    {"replicas", 8, 0, TEXT_RIGHT, 5, replication_value},
    {"min ISR", 7, 0, TEXT_RIGHT, 8, min_isr_value},
    {"size", 9, 0, TEXT_RIGHT, 5, size_value},
    {"rec/s", 5, 0, TEXT_RIGHT, 2, rate_value},
    {"bytes/s", 12, 0, TEXT_RIGHT, 9, byte_rate_value},
    {"bytes out", 9, 0, TEXT_RIGHT, 10, bytes_out_value},
    {"follower lag", 12, 0, TEXT_RIGHT, 6, lag_value},
    {"consumer lag", 12, 0, TEXT_RIGHT, 1, consumer_lag_value},
    {"slowest group", 13, 32, TEXT_NAME, 7, groups_value},
    {"state", 8, 32, TEXT_LEFT, 0, state_value},
    {"overrides", 9, 24, TEXT_LEFT, 10, overrides_value},
};

static const struct column tiering_columns[] = {
    {"remote", 9, 0, TEXT_RIGHT, 4, remote_size_value},
    {"copy lag", 8, 0, TEXT_RIGHT, 5, copy_lag_value},
};

/* Adds the group to each topic that it reads. A group's offsets are sorted by topic. */
static void add_group(const struct model *m, const struct model_group *g,
                      struct consumers *by_topic)
{
    for (int i = 0; i < g->offset_count;) {
        const char *topic = g->offsets[i].topic;
        int64_t lag = MODEL_UNKNOWN;
        bool partial = false;
        for (; i < g->offset_count && strcmp(g->offsets[i].topic, topic) == 0; i++) {
            lag = model_sum(lag, g->offsets[i].lag);
            partial = partial || g->offsets[i].lag < MODEL_NONE;
        }
        const struct model_topic *t = model_find_topic(m, topic);
        if (t != NULL) {
            struct consumers *of = &by_topic[t - m->topics];
            of->count++;
            of->partial = of->partial || partial;
            if (of->slowest == NULL || lag > of->lag) {
                of->slowest = g;
                of->lag = lag;
            }
        }
    }
}

/* Returns an array with one entry per topic, which the caller frees. */
static struct consumers *find_consumers(const struct model *m)
{
    struct consumers *by_topic = mem_array((size_t)m->topic_count + 1, sizeof *by_topic);
    bool all_read = model_freshness_of(m, 1u << MODEL_GROUPS).complete;
    for (int i = 0; i < m->group_count; i++) {
        add_group(m, &m->groups[i], by_topic);
        all_read = all_read && m->groups[i].offsets_state == MODEL_READ;
    }
    for (int i = 0; i < m->topic_count; i++) {
        by_topic[i].m = m;
        by_topic[i].partial = by_topic[i].partial || !all_read;
    }
    return by_topic;
}

static void load(struct view *v)
{
    struct consumers *by_topic = find_consumers(v->model);
    v->extra = by_topic;
    if (tiering_is_used(v->model)) {
        view_insert_columns(v, "size", tiering_columns,
                            sizeof tiering_columns / sizeof *tiering_columns);
    }
    for (int i = 0; i < v->model->topic_count; i++) {
        const struct model_topic *t = &v->model->topics[i];
        if ((!t->internal || !v->hide_internal) && model_reason_of_topic(v->scope.reason, t)) {
            table_add(&v->table, (struct row){{t->name, 0}, t, &by_topic[i]});
        }
    }
}

static bool has_problem(const struct row *row)
{
    const struct model_topic *t = row->item;
    int faulty = 0;
    return worst_fault(t, &faulty) != MODEL_HEALTHY || t->error != NULL ||
           count_unresponsive_leaders(row) > 0 || tiering_totals_of(t).failing_count > 0;
}

const struct view_ops view_topics = {
    .name = "topics",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_LOG_DIRS |
             1u << MODEL_OFFSETS | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS,
    .elects = VIEW_ELECTS_TOPIC,
    .has_settings = true,
    .deletes = true,
    .load = load,
    .has_problem = has_problem,
    .open = view_open_topic,
};
