/* Evens out the traffic of the brokers' leaders, without copying data. Each chosen leader also
 * becomes the preferred one, so that automatic leader rebalancing keeps the result. */
#include "console/core/engine/broker_load.h"
#include "console/core/engine/intent.h"
#include "console/core/prediction/leader_traffic.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/rebalance.h"

static bool is_healthy_leader(const struct model *m, const struct model_partition *p,
                              int64_t broker)
{
    const struct model_replica *r = p == NULL ? NULL : model_find_replica(p, (int32_t)broker);
    return r != NULL && leader_traffic_rank(m, p, r) == LEADER_HEALTHY;
}

/* Rates change constantly, so a preview stands for as long as its moves are valid. */
static bool reuse_preview(struct action_plan *plan, const struct model *m)
{
    return plan->previewed != NULL &&
           ARRAY_ALL(row, plan->previewed->rows, plan->previewed->row_count,
                     is_healthy_leader(m, model_find_partition(m, row->topic, row->partition),
                                       row->after)) &&
           rebalance_reuse(plan, m);
}

/* Returns true if the election of the preferred leaders would call for a new plan. */
static bool is_balance_temporary(const struct model *m, const struct leader_traffic *t)
{
    AUTO_FREE int64_t *loads = mem_array((size_t)m->broker_count + 1, sizeof *loads);
    for (int i = 0; i < t->cluster.partition_count; i++) {
        const struct model_partition *p = t->sources[i];
        bool returns = p->replica_count > 0 && is_healthy_leader(m, p, p->replicas[0].broker);
        loads[model_find_broker(m, returns ? p->replicas[0].broker : p->leader) - m->brokers] +=
            t->cluster.partitions[i].rate;
    }
    return ARRAY_ANY(load, loads, m->broker_count,
                     traffic_balance_worthwhile_limit(*load) >= t->peak);
}

static void add_rows(struct action_plan *plan, const struct model *m,
                     const struct leader_traffic *t, const int *leaders)
{
    plan->rows =
        arena_array(&plan->arena, (size_t)t->cluster.partition_count + 1, sizeof *plan->rows);
    for (int i = 0; i < t->cluster.partition_count; i++) {
        const struct model_partition *p = t->sources[i];
        int32_t to = m->brokers[leaders[i]].id;
        if (!is_healthy_leader(m, p, to) || model_is_reassigning(p)) {
            continue;
        }
        /* A preferred leader that is unavailable now gets its partition back later. */
        if (to != p->leader ||
            (!model_leader_is_preferred(p) && is_healthy_leader(m, p, p->replicas[0].broker))) {
            struct action_row *row = action_add_partition(plan, p);
            row->after = to;
            row->replicas = action_replicas_of(plan, p);
            row->to_replicas = action_reordered(plan, row->replicas, to, MODEL_NO_BROKER);
            row->data = arena_dup(&plan->arena, &t->cluster.partitions[i].rate, sizeof(int64_t));
            plan->change_count++;
        }
    }
}

static void add_chart(struct action_plan *plan, const struct model *m,
                      const struct leader_traffic *t, const int *leaders)
{
    broker_load_project(plan, m);
    plan->has_traffic = true;
    for (int i = 0; i < t->cluster.partition_count; i++) {
        const struct traffic_partition *p = &t->cluster.partitions[i];
        plan->loads[p->leader].before.bytes_per_s += p->rate;
        plan->loads[leaders[i]].after.bytes_per_s += p->rate;
    }
    broker_load_rank(plan);
}

static void describe_drawbacks(struct action_plan *plan, const struct model *m,
                               const struct leader_traffic *t)
{
    char text[TEXT_MAX] = "";
    for (int i = 0; i < m->broker_count; i++) {
        if (t->drawbacks[i] != LEADER_HEALTHY) {
            text_add(text, "%sbroker %d, which %s", text[0] == '\0' ? "" : "; ",
                     (int)m->brokers[i].id, leader_rank_text(t->drawbacks[i]));
        }
    }
    if (text[0] != '\0') {
        PLAN_DETAIL(plan, "avoids", "%s", text);
    }
}

/* If the result is far from even, names the busiest partition of the busiest broker. */
static void describe_obstacle(struct action_plan *plan, const struct model *m,
                              const struct leader_traffic *t, const struct traffic_plan *result)
{
    int64_t share = t->total / MAX(model_live_broker_count(m), 1);
    if (traffic_balance_worthwhile_limit(result->peak) < share) {
        return;
    }
    const struct traffic_partition *top = NULL;
    FOR_EACH(p, t->cluster.partitions, t->cluster.partition_count) {
        int leader = result->leaders[p - t->cluster.partitions];
        bool is_on_busiest = plan->loads[leader].after.bytes_per_s == result->peak;
        top = is_on_busiest && (top == NULL || p->rate > top->rate) ? p : top;
    }
    ASSERT(top != NULL);
    const struct model_partition *p = t->sources[top - t->cluster.partitions];
    PLAN_DETAIL(plan, "obstacle", "a broker's even share is %s/s, but %s-%d has %s/s%s",
                TEXT_SIZE(share), TEXT_SAFE(p->topic->name), (int)p->partition,
                TEXT_SIZE(top->rate),
                top->rate > share ? " alone; its view in the console lists its most frequent keys"
                : top->candidate_count == 0 ? ", and no other replica can lead it now"
                                            : ", and other leaders would be busier still");
}

static void plan_moves(struct action_plan *plan, const struct model *m,
                       const struct leader_traffic *t, struct arena *scratch)
{
    struct traffic_plan result = traffic_balance_plan(&t->cluster, scratch);
    plan->phases = 1u << ACTION_PHASE_REPLICAS | 1u << ACTION_PHASE_LEADERS;
    plan->needs_verification = true;
    if (result.move_count > 0 || is_balance_temporary(m, t)) {
        add_rows(plan, m, t, result.leaders);
    }
    add_chart(plan, m, t, result.leaders);
    PLAN_DETAIL(plan, "traffic", "%s over the last %" PRId64 " s",
                t->is_estimate ? "bytes produced, estimated from offsets and log sizes"
                               : "bytes produced and consumed",
                m->rate_window_ms / 1000);
    plan->possible = plan->change_count > 0;
    if (plan->possible) {
        PLAN_DETAIL(plan, "moves", "%d leader%s; no data is copied", result.move_count,
                    text_plural(result.move_count));
        PLAN_DETAIL(plan, "busiest", "%s/s -> %s/s", TEXT_SIZE(t->peak), TEXT_SIZE(result.peak));
    } else {
        PLAN_NOTHING_TO_DO(plan, "moving leaders would hardly relieve the busiest broker.");
    }
    describe_drawbacks(plan, m, t);
    describe_obstacle(plan, m, t, &result);
    action_warn_hidden_topics(plan, m);
}

static bool plan_balance(struct action_plan *plan, UNUSED const struct action_spec *spec,
                         const struct model *m, UNUSED struct err_text *text)
{
    if (reuse_preview(plan, m)) {
        return true;
    }
    text_add(plan->title, "Balance the leaders by traffic");
    if (m->rate_window_ms == 0) {
        PLAN_WAIT(plan, "Measuring the traffic, which takes %d s without a change of leader.",
                  MODEL_RATE_WINDOW_MS / 1000);
        return true;
    }
    LOCAL_ARENA(scratch);
    struct leader_traffic t = leader_traffic_of(m, &scratch);
    if (t.unmeasured != NULL) {
        PLAN_WAIT(plan,
                  "Waiting for the traffic of %s-%d. Broker %d must respond, and an estimate needs "
                  "the DESCRIBE permission on the cluster.",
                  TEXT_SAFE(t.unmeasured->topic->name), (int)t.unmeasured->partition,
                  (int)t.unmeasured->leader);
    } else if (!intent_awaits_controller(plan, m)) {
        plan_moves(plan, m, &t, &scratch);
    }
    return true;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    action_format_leader_row(row, out);
    if (row->data != NULL) { /* The change journal does not keep the rate. */
        text_add(out, "; %s/s", TEXT_SIZE(*(const int64_t *)row->data));
    }
}

/* Only the statistics have counted bytes. */
static void poll_statistics(UNUSED const struct action_spec *spec, struct poll_scope *scope)
{
    scope->standard_apis = false;
}

const struct action_ops action_balance_traffic = {
    .name = "balance-leaders",
    .reads.needs.parts = 1u << MODEL_OFFSETS | 1u << MODEL_LOG_DIRS,
    .reads.needs.everything = true,
    .reads.extra_timeout_ms = 3 * MODEL_RATE_WINDOW_MS,
    .reads.poll_scope = poll_statistics,
    .plan = plan_balance,
    .preview.row = format_row,
    .preview.confirm_hint = "y: balance",
    .verify = rebalance_verify,
    .outcome.state_label = "partitions",
    .outcome.done = rebalance_done,
    .outcome.failed = "Balancing failed",
    PARTITION_REPLAY_OPS,
};
