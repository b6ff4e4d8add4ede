#include "console/core/engine/action_plan.h"

int action_rows_of_topic(const struct action_plan *plan, int first)
{
    int count = 0;
    while (first + count < plan->row_count &&
           strcmp(plan->rows[first + count].topic, plan->rows[first].topic) == 0) {
        count++;
    }
    return count;
}

bool action_brokers_contain(struct action_brokers b, int32_t broker)
{
    return ARRAY_CONTAINS(b.ids, b.count, broker);
}

bool action_row_adds(const struct action_row *row, int32_t broker)
{
    return row->skip_reason == NULL && action_brokers_contain(row->to_replicas, broker) &&
           !action_brokers_contain(row->replicas, broker);
}

int action_row_copies(const struct action_row *row)
{
    return ARRAY_SUM(int, id, row->to_replicas.ids, row->to_replicas.count,
                     action_row_adds(row, *id));
}

int64_t action_row_copy_bytes(const struct action_row *row)
{
    int64_t bytes = 0;
    for (int i = action_row_copies(row) + row->copies_to_dir; i > 0; i--) {
        bytes = model_sum(bytes, row->size_bytes - row->skipped_bytes);
    }
    return bytes;
}

bool action_brokers_equal(struct action_brokers a, struct action_brokers b)
{
    bool same = a.count == b.count;
    for (int i = 0; same && i < a.count; i++) {
        same = a.ids[i] == b.ids[i];
    }
    return same;
}

struct action_brokers action_row_assignment(const struct action_row *row, enum action_phase phase)
{
    return phase < ACTION_PHASE_ORDER && row->interim.count > 0 ? row->interim : row->to_replicas;
}

bool action_plan_is_mixed(const struct action_plan *plan)
{
    const unsigned both = 1u << ACTION_PHASE_REPLICAS | 1u << ACTION_PHASE_RESOURCE;
    return (plan->phases & both) == both;
}

bool action_row_needs(const struct action_plan *plan, const struct action_row *row,
                      enum action_phase phase)
{
    if (row->skip_reason != NULL || (plan->phases >> phase & 1) == 0) {
        return false;
    }
    if (phase == ACTION_PHASE_RESOURCE) {
        return !action_plan_is_mixed(plan) || row->partition < 0;
    }
    if (phase == ACTION_PHASE_DIRS) {
        return row->sets_dirs;
    }
    if (phase == ACTION_PHASE_REPLICAS) {
        return row->refusal_count == 0 && /* The reassignment has preceded the election. */
               !action_brokers_equal(row->replicas, action_row_assignment(row, phase));
    }
    return phase == ACTION_PHASE_ORDER ? row->interim.count > 0
                                       : row->before != row->after || row->rewrites;
}

bool action_row_changes(const struct action_plan *plan, const struct action_row *row)
{
    bool any = false;
    for (int phase = 0; phase < ACTION_PHASE_COUNT; phase++) {
        any = any || action_row_needs(plan, row, (enum action_phase)phase);
    }
    return any;
}
