#include "console/features/settings/confirmed_time.h"

#include "common/wire/node_conditions.h"
#include "console/base/clock.h"
#include "console/base/config_value.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/broker_status.h"

#define CONFIRMED_TIME "clock.confirmed.time.ms"

void confirmed_time_poll_scope(const struct config_list *list, struct poll_scope *scope)
{
    bool is_set =
        ARRAY_ANY(change, list->items, list->count, str_equal(change->key, CONFIRMED_TIME));
    if (is_set) {
        /* The conditions of brokers and controllers arrive with the statistics of these parts. */
        scope->parts |= 1u << MODEL_LOG_DIRS | 1u << MODEL_QUORUM;
        scope->standard_apis = false;
    }
}

/* The value is not refused, because the console's own clock may be the wrong one. */
void confirmed_time_review(struct action_plan *plan)
{
    enum { TOLERANCE_MS = 60000 };
    const struct action_row *row =
        ARRAY_FIND(one, plan->rows, plan->row_count, str_equal(one->topic, CONFIRMED_TIME));
    int64_t time_ms = row != NULL ? config_value_number(row->to_text) : -1;
    if (time_ms <= 0) {
        return;
    }
    plan->needs_verification = true;
    plan->irreversible = "a node keeps a time that it has accepted";
    int64_t ahead_ms = time_ms - clock_ms();
    if (llabs(ahead_ms) > TOLERANCE_MS) {
        PLAN_NOTE(plan,
                  "This time is %s %s the console's clock, so it probably confirms nothing; "
                  "use $(date +%%s000).",
                  text_age(llabs(ahead_ms), TEXT_BUFFER), ahead_ms < 0 ? "behind" : "ahead of");
    }
    PLAN_NOTE(plan,
              "Each node whose clock is within a minute of this time deletes what has expired. "
              "It has no effect on any other node.");
}

/* Returns a node that doubts its time, or MODEL_NO_BROKER. Considers only `target`, unless that is
 * MODEL_NO_BROKER. */
static int32_t find_unconfirmed_node(const struct model *m, int32_t target)
{
    FOR_EACH(report, m->reports, m->report_count) {
        if ((target == MODEL_NO_BROKER || target == report->node) &&
            (str_equal(report->key, node_condition_rules[NODE_CLOCK_LEAP].key) ||
             str_equal(report->key, node_condition_rules[NODE_EXPIRY_DELAYED].key))) {
            return report->node;
        }
    }
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct broker_status *status = broker_status_of(b);
        FOR_EACH(id, status->doubted_clocks, b->alive ? status->doubted_clock_count : 0) {
            if (target == MODEL_NO_BROKER || target == *id) {
                return *id;
            }
        }
    }
    return MODEL_NO_BROKER;
}

/* Only a confirmed time needs verification, because the cluster also stores one that it ignores. */
enum batch_step confirmed_time_await(struct action *a, const struct model *m,
                                     UNUSED char why[TEXT_MAX])
{
    enum { TIMEOUT_MS = 15000 }; /* A node updates its conditions every five seconds. */
    int32_t node = find_unconfirmed_node(m, a->spec.broker);
    batch_mark_rows(a, ACTION_ROW_DONE);
    if (node != MODEL_NO_BROKER) {
        if (m->taken_ms - a->response_ms < TIMEOUT_MS) {
            return BATCH_STEP_WAIT;
        }
        action_leave_out(&a->plan, TEXT_FORMAT("node %d", (int)node), -1,
                         "it has not accepted the time; compare its clock with this value, and run "
                         "`barnabas cluster check` for the other nodes");
    }
    return BATCH_STEP_END;
}
