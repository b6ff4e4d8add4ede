/* Moves the leaders of a selection of partitions: to some brokers, off them, or evenly over all.
 *
 * Kafka elects only the first replica, so each new leader is first moved to the front of its
 * replica list. Automatic leader rebalancing therefore keeps the result. No data is copied. */
#include "console/core/engine/broker_load.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/selection.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/leader_targets.h"
#include "console/features/partitions/rebalance.h"

static enum err set_brokers(struct action_spec *spec, const char *word, struct err_text *text)
{
    struct leader_goal *goal = spec->data;
    if (!action_parse_brokers(spec, word, &goal->brokers)) {
        return ERR_FAIL(text, ERR_INVALID, "%.300s: expected a broker id, or several such as 2,3",
                        word);
    }
    return ERR_NONE;
}

static enum err set_sources(struct action_spec *spec, const char *word, struct err_text *text)
{
    ((struct leader_goal *)spec->data)->direction = LEADERS_OFF;
    return set_brokers(spec, word, text);
}

static enum err set_spread(struct action_spec *spec, UNUSED struct err_text *text)
{
    ((struct leader_goal *)spec->data)->direction = LEADERS_SPREAD;
    return ERR_NONE;
}

/* One partition with one destination has a preview of its own. */
static enum err resolve(struct action_spec *spec, const struct model *m,
                        UNUSED struct err_text *text)
{
    struct leader_goal goal = *(const struct leader_goal *)spec->data;
    if (action_spec_split_topic(spec, m) && !selection_is_many(spec) &&
        goal.direction == LEADERS_TO && goal.brokers.count == 1) {
        spec->broker = goal.brokers.ids[0];
        action_spec_set_kind(spec, &action_set_leader);
    }
    return ERR_NONE;
}

static enum err resolve_partition_first(struct action_spec *spec, const struct model *m,
                                        struct err_text *text)
{
    selection_prefer_partition(spec, m);
    return resolve(spec, m, text);
}

static void format_title(struct action_plan *plan, struct leader_goal goal,
                         const struct selection *s)
{
    text_add(plan->title, "%s the leaders of %s",
             goal.direction == LEADERS_SPREAD ? "Spread" : "Move",
             selection_describe(s, TEXT_BUFFER));
    if (goal.direction == LEADERS_SPREAD) {
        text_add(plan->title, " evenly");
        return;
    }
    text_add(plan->title, " %s broker%s ", goal.direction == LEADERS_TO ? "to" : "off",
             text_plural(goal.brokers.count));
    action_brokers_list(plan->title, goal.brokers);
}

static void add_row(struct action_plan *plan, struct leader_goal goal,
                    const struct model_partition *p, struct leader_target target)
{
    bool is_in_place = target.obstacle == nullptr && p->leader == target.broker &&
                       (p->replicas[0].broker == target.broker || model_is_reassigning(p));
    if (is_in_place || target.is_unaffected) {
        return;
    }
    struct action_row *row = action_add_partition(plan, p);
    row->replicas = row->to_replicas = action_replicas_of(plan, p);
    row->skip_reason = target.obstacle;
    if (target.obstacle != nullptr) {
        return;
    }
    row->after = target.broker;
    row->to_replicas = action_reordered(plan, row->replicas, target.broker, MODEL_NO_BROKER);
    /* After a failure, the controller elects the replicas in their order. */
    FOR_EACH(id, goal.brokers.ids, goal.direction == LEADERS_OFF ? goal.brokers.count : 0) {
        row->to_replicas = action_reordered(plan, row->to_replicas, target.broker, *id);
    }
    plan->change_count++;
}

/* Names the brokers whose leaders will receive more or fewer records. */
static void describe_traffic(struct action_plan *plan, const struct model *m)
{
    AUTO_FREE int64_t *changes = mem_array((size_t)m->broker_count + 1, sizeof *changes);
    FOR_EACH(row, plan->rows, plan->row_count) {
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        const struct model_broker *from = model_find_broker(m, (int32_t)row->before);
        const struct model_broker *to = model_find_broker(m, (int32_t)row->after);
        if (p != nullptr && p->rate_milli > 0 && from != nullptr && to != nullptr) {
            changes[from - m->brokers] -= p->rate_milli;
            changes[to - m->brokers] += p->rate_milli;
        }
    }
    char text[TEXT_MAX] = "";
    for (int i = 0; i < m->broker_count; i++) {
        if (changes[i] != 0) {
            text_add(text, "%sbroker %d %c%s", text[0] == '\0' ? "" : ", ", (int)m->brokers[i].id,
                     changes[i] > 0 ? '+' : '-', TEXT_RATE(llabs(changes[i])));
        }
    }
    if (text[0] != '\0') {
        PLAN_DETAIL(plan, "records/s", "%s", text);
    }
}

/* A reassignment or a dead broker often holds up many partitions for one reason. */
static void conclude(struct action_plan *plan, int selected_count)
{
    int skipped = plan->row_count - plan->change_count;
    const struct action_row *first =
        ARRAY_FIND(row, plan->rows, plan->row_count, row->skip_reason != nullptr);
    PLAN_DETAIL(plan, "partitions", "%d to change, %d already right, %d cannot move",
                plan->change_count, selected_count - plan->row_count, skipped);
    plan->possible = plan->change_count > 0;
    if (plan->row_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "the leaders are already there.");
    } else if (first != nullptr) {
        int alike = ARRAY_SUM(int, row, plan->rows, plan->row_count,
                              str_equal(row->skip_reason, first->skip_reason));
        text_add(plan->notice, "Cannot move %d leader%s: %s", alike, text_plural(alike),
                 first->skip_reason);
        text_add(plan->notice, "%s",
                 alike < skipped
                     ? TEXT_FORMAT(". The list gives the reasons for %d more.", skipped - alike)
                     : ".");
    }
}

static bool plan_moves(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    LOCAL_ARENA(scratch);
    struct leader_goal goal = *(const struct leader_goal *)spec->data;
    struct selection s;
    if (!selection_resolve(spec, m, &scratch, &s, text)) {
        return false;
    }
    FOR_EACH(id, goal.brokers.ids, goal.brokers.count) {
        if (model_find_broker(m, *id) == nullptr) {
            return ERR_FAIL(text, false, "broker %d: not found", (int)*id);
        }
    }
    /* Lag and traffic vary from poll to poll, and a plan that followed them could not be confirmed.
     */
    if (rebalance_reuse(plan, m)) {
        return true;
    }
    format_title(plan, goal, &s);
    if (intent_awaits_controller(plan, m)) { /* Only it knows which brokers are evacuated. */
        return true;
    }
    plan->phases = 1u << ACTION_PHASE_REPLICAS | 1u << ACTION_PHASE_LEADERS;
    plan->needs_verification = true;
    plan->rows = arena_array(&plan->arena, (size_t)s.partition_count + 1, sizeof *plan->rows);
    const struct leader_target *targets = leader_targets_choose(m, &s, goal, &plan->arena);
    for (int i = 0; i < s.partition_count; i++) {
        add_row(plan, goal, s.partitions[i], targets[i]);
    }
    conclude(plan, s.partition_count);
    if (plan->possible) {
        describe_traffic(plan, m);
        broker_load_project(plan, m);
    }
    return true;
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    int done = action_progress(a).done;
    text_add(headline, "Moved %d leader%s.", done, text_plural(done));
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        matching += row->skip_reason == nullptr && p != nullptr && p->leader == row->after;
    }
    text_add(now, "%d of %d on the chosen broker", matching, a->plan.change_count);
    return matching == a->plan.change_count;
}

#define MOVE_LEADERS_OPS                                                                           \
    .name = "move-leaders", .sharing = SHARES_PLAN, .data_size = sizeof(struct leader_goal),       \
    .plan = plan_moves, .preview.row = action_format_leader_row,                                   \
    .preview.confirm_hint = "y: move leaders", .verify = verify, .outcome.state_label = "leaders", \
    .outcome.done = format_success, .outcome.failed = "Moving the leaders failed",                 \
    PARTITION_REPLAY_OPS

const struct action_ops action_move_leaders_to = {
    .arguments = {action_spec_set_topic_or_partition, set_brokers},
    .resolve = resolve,
    MOVE_LEADERS_OPS,
};
const struct action_ops action_move_leaders_off = {
    .arguments = {action_spec_set_topic_or_partition, set_sources},
    .resolve = resolve,
    MOVE_LEADERS_OPS,
};
const struct action_ops action_spread_leaders = {
    .arguments = {action_spec_set_topic_or_partition},
    .parse = set_spread,
    .resolve = resolve,
    MOVE_LEADERS_OPS,
};
const struct action_ops action_elect_to = {
    .arguments = {action_spec_set_topic_or_partition, set_brokers},
    .resolve = resolve_partition_first,
    MOVE_LEADERS_OPS,
};
