#include <string.h>

#include "console/ui/views/view.h"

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

static void state_value(const struct row *row, struct cell *c)
{
    const struct model_topic *t = row->item;
    int faulty = 0;
    enum model_fault worst = worst_fault(t, &faulty);
    if (t->error != NULL) {
        cell_text(c, t->error);
        c->style = STYLE_WARNING;
        return;
    }
    cell_text(c, view_fault_name(worst));
    c->style = view_fault_style(worst);
    if (faulty > 0) {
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
        char lower_bound[TEXT_MAX];
        c->text[0] = '\0';
        text_add(c->text, ">%s", text_size(sum, lower_bound));
        c->plain = false;
    }
}

static void rate_value(const struct row *row, struct cell *c)
{
    const struct model_topic *t = row->item;
    int64_t sum = MODEL_UNKNOWN;
    for (int i = 0; i < t->partition_count; i++) {
        sum = model_sum(sum, t->partitions[i].rate_milli);
    }
    cell_rate(c, sum);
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
    const struct model_settings *s = model_find_settings(row->owner, t->name, MODEL_NO_BROKER);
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
    {"replicas", 8, 0, TEXT_RIGHT, 1, replication_value},
    {"min ISR", 7, 0, TEXT_RIGHT, 6, min_isr_value},
    {"size", 9, 0, TEXT_RIGHT, 5, size_value},
    {"rec/s", 5, 0, TEXT_RIGHT, 2, rate_value},
    {"worst lag", 9, 0, TEXT_RIGHT, 3, lag_value},
    {"state", 8, 32, TEXT_LEFT, 0, state_value},
    {"overrides", 9, 80, TEXT_LEFT, 7, overrides_value},
};

static void load(struct view *v)
{
    for (int i = 0; i < v->model->topic_count; i++) {
        const struct model_topic *t = &v->model->topics[i];
        if ((!t->internal || !v->hide_internal) && model_reason_of_topic(v->scope.reason, t)) {
            table_add(&v->table, (struct row){{t->name, 0}, t, v->model});
        }
    }
}

static bool has_problem(const struct row *row)
{
    const struct model_topic *t = row->item;
    int faulty = 0;
    return worst_fault(t, &faulty) != MODEL_HEALTHY || t->error != NULL;
}

const struct view_ops view_topics = {
    .name = "topics",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_LOG_DIRS |
             1u << MODEL_OFFSETS | 1u << MODEL_SETTINGS,
    .elects = VIEW_ELECTS_TOPIC,
    .has_settings = true,
    .deletes = true,
    .load = load,
    .has_problem = has_problem,
    .open = view_open_topic,
};
