#include "console/core/engine/broker_load.h"

#include "console/core/prediction/planning.h"
#include "console/core/snapshot/storage/tiering.h"
#include "console/core/text/meter.h"

/* Returns the broker's entry. An unknown broker gets the spare entry after the last one. */
static struct broker_load *load_of(struct action_plan *plan, const struct model *m, int64_t id)
{
    const struct model_broker *b = id < 0 ? NULL : model_find_broker(m, (int32_t)id);
    return &plan->loads[b == NULL ? m->broker_count : b - m->brokers];
}

static void add_replica(struct broker_totals *to, int64_t bytes, int sign)
{
    to->bytes = model_sum(to->bytes, model_known(bytes) ? sign * bytes : 0);
    to->replicas += sign;
}

static void apply_row(struct action_plan *plan, const struct model *m, const struct action_row *row)
{
    const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
    for (int k = 0; k < p->replica_count; k++) {
        add_replica(&load_of(plan, m, p->replicas[k].broker)->after, row->size_bytes, -1);
    }
    for (int k = 0; k < row->to_replicas.count; k++) {
        struct broker_load *load = load_of(plan, m, row->to_replicas.ids[k]);
        add_replica(&load->after, row->size_bytes, 1);
        if (action_row_adds(row, load->broker)) {
            load->incoming_bytes = model_sum(load->incoming_bytes, row->size_bytes);
        }
    }
    bool stays = action_brokers_contain(row->to_replicas, (int32_t)row->after);
    load_of(plan, m, row->before)->after.leaders--;
    load_of(plan, m, stays ? row->after : row->to_replicas.ids[0])->after.leaders++;
}

static int64_t change_of(const struct broker_load *l)
{
    return abs(l->after.replicas - l->before.replicas) + abs(l->after.leaders - l->before.leaders) +
           llabs(l->after.bytes_per_s - l->before.bytes_per_s);
}

void broker_load_project(struct action_plan *plan, const struct model *m)
{
    plan->loads = arena_array(&plan->arena, (size_t)m->broker_count + 1, sizeof *plan->loads);
    plan->load_count = m->broker_count;
    FOR_EACH_PARTITION(p, m) {
        int64_t bytes = planning_partition_bytes(p);
        load_of(plan, m, p->leader)->before.leaders++;
        for (int k = 0; k < p->replica_count; k++) {
            add_replica(&load_of(plan, m, p->replicas[k].broker)->before, bytes, 1);
        }
    }
    for (int i = 0; i < plan->load_count; i++) {
        plan->loads[i].broker = m->brokers[i].id;
        plan->loads[i].after = plan->loads[i].before;
    }
    for (int i = 0; i < plan->row_count; i++) {
        if (action_row_changes(plan, &plan->rows[i])) {
            apply_row(plan, m, &plan->rows[i]);
        }
    }
    broker_load_rank(plan);
}

void broker_load_rank(struct action_plan *plan)
{
    for (int i = 0; i < plan->load_count; i++) {
        plan->loads[i].rank = 0;
        for (int k = 0; k < plan->load_count; k++) {
            int64_t difference = change_of(&plan->loads[k]) - change_of(&plan->loads[i]);
            plan->loads[i].rank += difference > 0 || (difference == 0 && k < i);
        }
    }
}

static void raise_to(struct broker_totals *most, const struct broker_totals *t)
{
    most->bytes = MAX(t->bytes, most->bytes);
    most->replicas = MAX(t->replicas, most->replicas);
    most->leaders = MAX(t->leaders, most->leaders);
    most->bytes_per_s = MAX(t->bytes_per_s, most->bytes_per_s);
}

static int64_t bar_value(const struct action_plan *plan, const struct broker_totals *t)
{
    return plan->has_traffic ? t->bytes_per_s : plan->copies_data ? t->bytes : t->leaders;
}

char *broker_load_line(const struct action_plan *plan, int index, int columns, char out[TEXT_MAX])
{
    enum { NAME_CELLS = 11, VALUE_CELLS = 13, MAX_BAR_CELLS = 50 };
    char bar[TEXT_MAX];
    char value[TEXT_MAX];
    struct broker_totals most = {.replicas = 10};
    for (int i = 0; i < plan->load_count; i++) {
        raise_to(&most, &plan->loads[i].before);
        raise_to(&most, &plan->loads[i].after);
    }
    bool bytes = plan->copies_data;
    int digits = snprintf(value, sizeof value, "%d", most.replicas);
    int count_cells = 2 * digits + 6;
    int cells = (columns - NAME_CELLS - (bytes ? 2 * count_cells - 1 : 0)) / 2 - VALUE_CELLS;
    cells = cells < 0 ? 0 : cells > MAX_BAR_CELLS ? MAX_BAR_CELLS : cells;
    out[0] = '\0';
    if (index == BROKER_LOAD_HEADING) {
        const char *measure = plan->has_traffic ? "traffic" : bytes ? "size" : "leaders";
        text_add(out, "%-*s%-*s%-*s", NAME_CELLS, "broker", cells + VALUE_CELLS,
                 TEXT_FORMAT("%s before", measure), bytes ? cells + VALUE_CELLS : 0,
                 TEXT_FORMAT("%s after", measure));
        if (bytes) {
            text_add(out, "%-*sleaders", count_cells, "replicas");
        }
        return out;
    }
    const struct broker_load *l = &plan->loads[index];
    text_add(out, "%-*d", NAME_CELLS, (int)l->broker);
    for (int side = 0; side < 2; side++) {
        const struct broker_totals *t = side == 0 ? &l->before : &l->after;
        meter_text(bar_value(plan, t), bar_value(plan, &most), cells, bar);
        text_add(out, "%s %-*s", bar, bytes || side == 0 ? VALUE_CELLS - 1 : 0,
                 plan->has_traffic ? TEXT_FORMAT("%s/s", TEXT_SIZE(t->bytes_per_s))
                 : bytes           ? text_size(t->bytes, value)
                                   : text_number(t->leaders, value));
    }
    if (bytes) {
        text_add(out, "%*d -> %-*d  %*d -> %d", digits, l->before.replicas, digits,
                 l->after.replicas, digits, l->before.leaders, l->after.leaders);
    }
    return out;
}

void broker_load_size_row(struct action_row *row, const struct model *m,
                          const struct model_partition *p)
{
    int64_t most_copied = MODEL_UNKNOWN;
    row->size_bytes = planning_partition_bytes(p);
    for (int i = 0; tiering_applies(p) && i < row->to_replicas.count; i++) {
        if (action_row_adds(row, row->to_replicas.ids[i])) {
            int64_t bytes = tiering_bytes_to_copy(m, p, row->to_replicas.ids[i]);
            most_copied = MAX(bytes, most_copied);
        }
    }
    row->skipped_bytes = most_copied >= 0 ? row->size_bytes - most_copied : 0;
}
