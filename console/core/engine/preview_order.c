#include "console/core/engine/preview_order.h"

struct weight {
    int64_t rate_milli;
    int64_t record_count;
    int index;
};

DEFINE_ORDER(compare_weights, struct weight, COMPARE(b->rate_milli, a->rate_milli),
             COMPARE(b->record_count, a->record_count), COMPARE(a->index, b->index))

static struct weight weigh_row(const struct action_plan *plan, int index, const struct model *m)
{
    const struct action_row *row = &plan->rows[index];
    const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
    struct weight weight = {.index = index};
    if (p != NULL && model_known(p->rate_milli)) {
        weight.rate_milli = p->rate_milli;
    }
    if (p != NULL && model_known(p->log_start_offset) && model_known(p->high_watermark)) {
        weight.record_count = p->high_watermark - p->log_start_offset;
    }
    return weight;
}

/* A notice such as "2 partitions cannot move now" refers to rows that would otherwise be last. */
static void raise_skipped_rows(struct action_plan *plan)
{
    enum { MAX_RAISED = 3 };
    for (int i = 0, raised = 0; i < plan->listed_count && raised < MAX_RAISED; i++) {
        int index = plan->listed[i];
        if (plan->rows[index].skip_reason != NULL) {
            memmove(plan->listed + raised + 1, plan->listed + raised,
                    (size_t)(i - raised) * sizeof index);
            plan->listed[raised++] = index;
        }
    }
}

void preview_order_sort(struct action_plan *plan, const struct model *m)
{
    bool moves = (plan->phases & (1u << ACTION_PHASE_REPLICAS | 1u << ACTION_PHASE_LEADERS)) != 0;
    if (!moves || action_plan_is_mixed(plan)) {
        return;
    }
    int count = plan->listed != NULL ? plan->listed_count : plan->row_count;
    AUTO_FREE struct weight *weights = mem_array((size_t)count + 1, sizeof *weights);
    for (int i = 0; i < count; i++) {
        weights[i] = weigh_row(plan, plan->listed != NULL ? plan->listed[i] : i, m);
        plan->rows[weights[i].index].rate_milli = weights[i].rate_milli;
    }
    ARRAY_SORT(weights, count, compare_weights);
    plan->listed = arena_array(&plan->arena, (size_t)count + 1, sizeof *plan->listed);
    plan->listed_count = count;
    for (int i = 0; i < count; i++) {
        plan->listed[i] = weights[i].index;
    }
    if (plan->notice[0] != '\0') {
        raise_skipped_rows(plan);
    }
}
